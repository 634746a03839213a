/* SPDX-License-Identifier: Apache-2.0
 *
 * Doorbells, the wait set and the spin before a sleep, with real threads. Each wait's deadline is
 * an hour away, so a lost wake-up shows as a test that does not end.
 */
#include <pthread.h>
#include <sys/eventfd.h>

#include "../unit_test.h"
#include "base/local/spin.h"
#include "dataplane/clock.h"
#include "dataplane/doorbell.h"
#include "dataplane/idle.h"
#include "dataplane/waitset.h"

#define HOUR_NS 3600000000000ull
#define MS      1000000ull
#define ROUNDS  20000u

struct side {
    _Atomic uint32_t state;
    struct leat_doorbell bell;
    struct leat_waitset *set;
    atomic_uint received;
    struct side *other;
};

static void side_open(struct side *side, struct side *other)
{
    side->other = other;
    side->bell = (struct leat_doorbell){.state = &side->state, .fd = eventfd(0, EFD_NONBLOCK)};
    assert_int_equal(leat_waitset_open(&side->set), 0);
    assert_int_equal(leat_waitset_add(side->set, side->bell.fd, LEAT_WAIT_WRITTEN), 0);
}

static void side_close(struct side *side)
{
    leat_waitset_close(side->set);
    close(side->bell.fd);
}

static uint64_t writes_to(const struct side *side)
{
    uint64_t count = 0;
    return read(side->bell.fd, &count, sizeof(count)) > 0 ? count : 0;
}

static void *side_run(void *context)
{
    struct side *side = context;
    for (unsigned round = 1; round <= ROUNDS; round++) {
        atomic_store_explicit(&side->other->received, round, memory_order_relaxed);
        leat_doorbell_ring(&side->other->bell);
        while (atomic_load_explicit(&side->received, memory_order_relaxed) < round) {
            if (!leat_doorbell_sleep_begin(&side->bell))
                continue;
            uint64_t now_ns = leat_clock_monotonic_ns();
            leat_waitset_wait(side->set, now_ns, now_ns + HOUR_NS);
            (void)leat_doorbell_sleep_end(&side->bell);
        }
    }
    return NULL;
}

static void two_threads_lose_no_wakeup(void **state)
{
    static struct side left, right;
    pthread_t thread;
    (void)state;
    side_open(&left, &right);
    side_open(&right, &left);
    assert_int_equal(pthread_create(&thread, NULL, side_run, &right), 0);
    side_run(&left);
    pthread_join(thread, NULL);
    assert_int_equal(atomic_load(&right.received), ROUNDS);
    side_close(&left);
    side_close(&right);
}

static void only_a_sleeper_costs_a_write(void **state)
{
    static struct side side;
    (void)state;
    side_open(&side, NULL);
    leat_doorbell_ring(&side.bell);
    assert_int_equal(writes_to(&side), 0);
    assert_false(leat_doorbell_sleep_begin(&side.bell));
    assert_true(leat_doorbell_sleep_begin(&side.bell));
    leat_doorbell_ring(&side.bell);
    leat_doorbell_ring(&side.bell);
    assert_int_equal(writes_to(&side), 1);
    assert_true(leat_doorbell_sleep_end(&side.bell));
    assert_false(leat_doorbell_sleep_end(&side.bell));
    side_close(&side);
}

static void an_earlier_deadline_moves_the_timer(void **state)
{
    static struct side side;
    (void)state;
    side_open(&side, NULL);
    assert_true(leat_doorbell_sleep_begin(&side.bell));
    leat_doorbell_ring(&side.bell);
    uint64_t now_ns = leat_clock_monotonic_ns();
    leat_waitset_wait(side.set, now_ns, now_ns + HOUR_NS);
    for (unsigned i = 0; i < 3; i++) {
        now_ns = leat_clock_monotonic_ns();
        leat_waitset_wait(side.set, now_ns, now_ns + MS);
        assert_true(leat_clock_monotonic_ns() >= now_ns + MS);
    }
    side_close(&side);
}

static void slow_yields_pause_the_spin(void **state)
{
    struct leat_spin spin = {0};
    uint64_t now_ns = HOUR_NS;
    (void)state;
    leat_spin_note_yield(&spin, now_ns - LEAT_SPIN_SLOW_NS / 2, now_ns);
    assert_true(leat_spin_goes_on(&spin, now_ns, now_ns));
    assert_false(leat_spin_goes_on(&spin, now_ns - LEAT_SPIN_NS, now_ns));
    for (uint64_t pause_ns = LEAT_SPIN_PAUSE_MIN_NS; pause_ns <= LEAT_SPIN_PAUSE_MAX_NS;
         pause_ns *= 2) {
        leat_spin_note_yield(&spin, now_ns, now_ns + 3 * MS);
        now_ns += 3 * MS + pause_ns;
        assert_false(leat_spin_goes_on(&spin, now_ns - 1, now_ns - 1));
        assert_true(leat_spin_goes_on(&spin, now_ns, now_ns));
    }
    now_ns += HOUR_NS; /* the busy task has been gone for long */
    leat_spin_note_yield(&spin, now_ns, now_ns + 3 * MS);
    assert_int_equal(spin.pause_ns, LEAT_SPIN_PAUSE_MIN_NS);
}

static bool spins_after(unsigned quick_yields, unsigned slow_yields)
{
    struct leat_spin spin = {0};
    uint64_t now_ns = HOUR_NS;
    for (unsigned i = 0; i < quick_yields; i++)
        leat_spin_note_yield(&spin, now_ns, now_ns);
    for (unsigned i = 0; i < slow_yields; i++, now_ns += 3 * MS)
        leat_spin_note_yield(&spin, now_ns, now_ns + 3 * MS);
    return leat_spin_goes_on(&spin, now_ns, now_ns);
}

static void quick_yields_excuse_one_slow_yield(void **state)
{
    (void)state;
    assert_true(spins_after(LEAT_SPIN_QUICK_YIELDS, 1));
    assert_true(spins_after(10 * LEAT_SPIN_QUICK_YIELDS, 1));
    assert_false(spins_after(LEAT_SPIN_QUICK_YIELDS - 1, 1));
    assert_false(spins_after(10 * LEAT_SPIN_QUICK_YIELDS, 2));
}

static void a_blocking_worker_gives_way_unless_its_spin_is_paused(void **state)
{
    struct leat_idle idle;
    (void)state;
    leat_idle_init(&idle, LEAT_IDLE_BLOCK, 1, 1);
    assert_false(leat_idle_blocks(&idle, HOUR_NS, 1, 0, true));
    leat_idle_give_way(&idle);
    assert_int_equal(idle.yields, 1);
    assert_false(leat_idle_blocks(&idle, HOUR_NS + 3 * MS, 1, 0, true)); /* that yield was slow */
    leat_idle_give_way(&idle);
    assert_int_equal(idle.yields, 1);
}

/* Eight turns of three passes. */
static uint64_t yields_while_busy(uint64_t yield_ns, bool may_spin)
{
    struct leat_idle idle;
    leat_idle_init(&idle, LEAT_IDLE_BLOCK, 1, 1);
    for (uint64_t pass = 0; pass < 24; pass++) {
        uint64_t now_ns = HOUR_NS + pass * LEAT_IDLE_TURN_NS / 2 + idle.yields * yield_ns;
        assert_false(leat_idle_blocks(&idle, now_ns, 1, 0, may_spin));
    }
    return idle.yields;
}

static void a_busy_worker_takes_turns(void **state)
{
    (void)state;
    assert_int_equal(yields_while_busy(0, true), 8);
    assert_int_equal(yields_while_busy(3 * MS, true), 1); /* a CPU-bound task shares the core */
    assert_int_equal(yields_while_busy(0, false), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_threads_lose_no_wakeup),
        cmocka_unit_test(only_a_sleeper_costs_a_write),
        cmocka_unit_test(an_earlier_deadline_moves_the_timer),
        cmocka_unit_test(slow_yields_pause_the_spin),
        cmocka_unit_test(quick_yields_excuse_one_slow_yield),
        cmocka_unit_test(a_blocking_worker_gives_way_unless_its_spin_is_paused),
        cmocka_unit_test(a_busy_worker_takes_turns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
