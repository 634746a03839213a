/* SPDX-License-Identifier: Apache-2.0
 *
 * Two ends of a link, with the network in the test's hands. Sequences wrap in every test.
 */
#include "../unit_test.h"
#include "base/rng.h"
#include "replication/link.h"

#define BYTES   1500u
#define BUFFERS 8000u
#define FIRST   (UINT32_MAX - 2)
#define MS      1000000ULL

struct message {
    struct leat_link_trailer trailer;
    uint32_t number;
};

static struct {
    struct leat_link from, to;
    struct leat_link_pool pool;
    uint8_t buffers[BUFFERS][8];
    uint64_t now_ns;
    uint32_t number, newest, taken;
} rig;

static const struct leat_link_config config = {&rig.pool, BYTES, MS, MS};

static int setup(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof(rig));
    rig.pool = (struct leat_link_pool){
        .bytes = &rig.buffers[0][0], .buffer_bytes = 8, .free_count = BUFFERS};
    rig.now_ns = 1000 * MS;
    rig.taken = FIRST;
    leat_link_reset(&rig.from, &config, FIRST);
    leat_link_reset(&rig.to, &config, 0);
    return 0;
}

static struct message send_new(enum leat_link_share share)
{
    struct message message = {.number = ++rig.number};
    leat_link_stamp(&rig.from, &message.trailer);
    assert_non_null(
        leat_link_track(&rig.from, rig.now_ns, message.number, BYTES, share, &message.trailer));
    return message;
}

static bool send_repair(struct message *ret_message)
{
    uint32_t sequence = rig.from.out.floor;
    if (!leat_link_next_lost(&rig.from, rig.now_ns, &sequence))
        return false;
    ret_message->number = ++rig.number;
    leat_link_repair(&rig.from, rig.now_ns, sequence, rig.number, BYTES, &ret_message->trailer);
    return true;
}

/* LK1: whatever is taken is the next one. */
static void arrive(struct message message)
{
    uint32_t sequence = message.trailer.sequence;
    rig.newest = message.number > rig.newest ? message.number : rig.newest;
    enum leat_link_verdict verdict =
        leat_link_receive(&rig.to, &message.trailer, rig.newest == message.number);
    if (verdict == LEAT_LINK_EARLY)
        memcpy(leat_link_hold(&rig.to, sequence, 4), &sequence, 4);
    if (verdict == LEAT_LINK_TAKE && (message.trailer.flags & LEAT_LINK_RELIABLE))
        assert_int_equal(sequence, rig.taken++);
    for (uint16_t buffer; (buffer = leat_link_release(&rig.to)) != 0; rig.taken++) {
        assert_memory_equal(leat_link_buffer(&rig.to, buffer), &rig.taken, 4);
        leat_link_buffer_give(&rig.to, buffer);
    }
}

static void report(void)
{
    struct leat_link_report body;
    uint64_t words[LEAT_LINK_REPORT_WORDS];
    uint32_t count = leat_link_report(&rig.to, rig.newest, &body, words);
    rig.now_ns += MS / 10;
    leat_link_take_ack(&rig.from, rig.now_ns, rig.to.in.next);
    leat_link_take_report(&rig.from, rig.now_ns, rig.to.in.next, &body, words, count);
}

static void ping(void)
{
    struct message message = {.number = ++rig.number};
    leat_link_stamp(&rig.from, &message.trailer);
    message.trailer.flags |= LEAT_LINK_PING;
    arrive(message);
    assert_true(rig.to.in.owes & LEAT_LINK_OWES_REPORT);
    report();
}

/* Returns how many messages the network lost. */
static uint64_t stream(unsigned rounds, unsigned loss_percent)
{
    struct leat_rng rng = {1};
    struct message message;
    uint64_t lost = 0;
    for (unsigned round = 0; round < rounds || rig.from.out.floor != rig.from.out.next; round++) {
        assert_true(round < rounds + 1000);
        for (;;) {
            bool repairs = send_repair(&message);
            if (!repairs &&
                (round >= rounds || !leat_link_may_send(&rig.from, rig.now_ns, LEAT_LINK_LOG)))
                break;
            message = repairs ? message : send_new(LEAT_LINK_LOG);
            if (leat_rng_next(&rng) % 100 < loss_percent)
                lost++;
            else
                arrive(message);
        }
        ping();
    }
    assert_int_equal(rig.taken, rig.from.out.next);
    assert_int_equal(rig.pool.free_count, BUFFERS);
    return lost;
}

static void test_light_loss_keeps_the_window_open(void **state)
{
    (void)state;
    uint64_t lost = stream(300, 1);
    assert_int_equal(rig.from.lost_total, lost);
    assert_true(rig.from.window.bytes > 200 * BYTES);
}

static void test_heavy_loss_closes_it(void **state)
{
    (void)state;
    uint64_t lost = stream(300, 30);
    assert_int_equal(rig.from.lost_total, lost);
    assert_true(rig.from.window.bytes < 8 * BYTES);
}

/* LK13. Without the pauses, these eight losses would take less than a millisecond. */
static void test_lost_repairs_pause_the_link(void **state)
{
    (void)state;
    struct message message;
    uint64_t begin_ns = rig.now_ns;
    arrive(send_new(LEAT_LINK_LOG));
    (void)send_new(LEAT_LINK_LOG);
    for (unsigned losses = 0; losses < 8; losses++) {
        ping();
        while (!send_repair(&message)) {
            assert_false(leat_link_may_send(&rig.from, rig.now_ns, LEAT_LINK_LOG));
            assert_true(leat_link_deadline_ns(&rig.from, rig.now_ns) > rig.now_ns);
            rig.now_ns = leat_link_deadline_ns(&rig.from, rig.now_ns);
        }
    }
    assert_in_range(rig.now_ns - begin_ns, 3 * MS, 4 * MS);
    arrive(message);
    (void)stream(100, 0);
    assert_true(rig.from.out.backoff_ns < LEAT_LINK_GRANULARITY_NS);
}

static void test_delay_loses_nothing(void **state)
{
    (void)state;
    arrive(send_new(LEAT_LINK_LOG));
    (void)send_new(LEAT_LINK_LOG);
    report();
    for (unsigned i = 0; i < 100; i++) {
        rig.now_ns = leat_link_deadline_ns(&rig.from, rig.now_ns);
        assert_int_equal(leat_link_tick(&rig.from, rig.now_ns - 1), LEAT_LINK_WAITS);
        assert_int_equal(leat_link_tick(&rig.from, rig.now_ns), LEAT_LINK_PROBES);
    }
    assert_int_equal(rig.from.lost_total, 0);
    assert_int_equal(leat_link_tick(&rig.from, rig.now_ns + 1000 * MS), LEAT_LINK_IS_SILENT);
    assert_int_equal(rig.from.window.bytes, 2 * BYTES);
    /* What a stopped peer has missed is no loss, also when it answers again. */
    rig.taken++;
    assert_int_equal(stream(20, 0), 0);
    assert_int_equal(rig.from.lost_total, 0);
}

static void test_jitter_does_not_close_the_window(void **state)
{
    struct leat_window *window = &rig.from.window;
    (void)state;
    for (unsigned i = 0; i < 100; i++) {
        rig.now_ns += 10 * MS;
        leat_window_update_rtt(window, rig.now_ns, i % 10 == 0 ? MS : 8 * MS, window->bytes);
        leat_window_on_acked(window, rig.now_ns - MS, window->bytes / 8, true);
    }
    assert_true(window->bytes > 1u << 20);
}

static void test_reordering_is_learned(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 10; i++) {
        struct message late = send_new(LEAT_LINK_LOG), repair;
        arrive(send_new(LEAT_LINK_LOG));
        report();
        arrive(late);
        if (send_repair(&repair))
            arrive(repair);
        report();
    }
    assert_int_equal(rig.from.lost_total, 1);
}

static void test_the_receiver_skips_what_is_given_up(void **state)
{
    (void)state;
    struct message late = send_new(LEAT_LINK_LOG);
    arrive(send_new(LEAT_LINK_LOG));
    leat_link_give_up(&rig.from);
    rig.taken += 2;
    arrive(send_new(LEAT_LINK_LOG));
    assert_int_equal(rig.taken, FIRST + 3);
    assert_int_equal(stream(20, 0), 0);
    arrive(late);
    assert_int_equal(rig.to.in.next, rig.from.out.next);
}

static void test_bulk_data_yields_and_does_not_starve(void **state)
{
    (void)state;
    while (leat_link_may_send(&rig.from, rig.now_ns, LEAT_LINK_BULK))
        (void)send_new(LEAT_LINK_BULK);
    assert_true(rig.from.out.bytes_in_flight < rig.from.window.bytes / 4 * 3 + BYTES);
    leat_link_give_up(&rig.from);
    while (leat_link_may_send(&rig.from, rig.now_ns, LEAT_LINK_LOG))
        (void)send_new(LEAT_LINK_LOG);
    assert_true(leat_link_may_send(&rig.from, rig.now_ns, LEAT_LINK_BULK));
}

static void test_a_wrong_report_changes_nothing_outside_the_flight(void **state)
{
    uint64_t words[2 * LEAT_LINK_RING / 64];
    (void)state;
    memset(words, 0xff, sizeof(words));
    arrive(send_new(LEAT_LINK_LOG));
    leat_link_take_ack(&rig.from, rig.now_ns, FIRST + 2);
    assert_int_equal(rig.from.out.floor, FIRST);
    leat_link_take_report(&rig.from, rig.now_ns, FIRST, &(struct leat_link_report){0}, words,
                          sizeof(words) / 8);
    assert_true(stream(20, 5) > 0);
}

/* Of a quarter of the window. */
static unsigned count_questions(void)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < rig.from.window.bytes / 4 / BYTES; i++)
        count += (send_new(LEAT_LINK_LOG).trailer.flags & LEAT_LINK_ASKS) != 0;
    leat_link_give_up(&rig.from);
    return count;
}

static void test_old_congestion_causes_no_questions(void **state)
{
    (void)state;
    leat_link_reset(&rig.from, &config, 0);
    rig.from.window.bytes = 200 * BYTES;
    rig.from.window.recovery_start_ns = rig.now_ns;
    assert_int_equal(count_questions(), 2);
    rig.now_ns += 10000 * MS;
    assert_int_equal(count_questions(), 0);
}

/* Bulk data fills the window, and returns after `rtt_ns`. */
static void bulk_round(uint64_t rtt_ns)
{
    struct leat_bulk_window *window = &rig.from.bulk;
    rig.now_ns += rtt_ns;
    leat_bulk_window_on_acked(window, rig.now_ns, rig.now_ns - rtt_ns, window->bytes,
                              window->bytes);
}

static void test_bulk_data_drains_a_queue_and_outlasts_a_stall(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 12; i++)
        bulk_round(MS);
    uint32_t open_bytes = rig.from.bulk.bytes;
    assert_true(open_bytes > 100 * BYTES);
    bulk_round(50 * MS);
    assert_int_equal(rig.from.bulk.bytes, open_bytes);
    bulk_round(2 * MS);
    bulk_round(2 * MS);
    assert_in_range(rig.from.bulk.bytes, open_bytes / 3, open_bytes / 2);
    for (unsigned i = 0; i < 100; i++)
        bulk_round(2 * MS);
    assert_int_equal(rig.from.bulk.bytes, 2 * BYTES);
}

/* One message, which the peer answers after `delay_ns`. Returns the probes that it caused. */
static unsigned answer_after(uint64_t delay_ns)
{
    uint64_t answer_ns = rig.now_ns + delay_ns;
    unsigned probes = 0;
    arrive(send_new(LEAT_LINK_LOG));
    leat_link_await_answer(&rig.from, rig.now_ns);
    while (leat_link_deadline_ns(&rig.from, rig.now_ns) < answer_ns) {
        rig.now_ns = leat_link_deadline_ns(&rig.from, rig.now_ns);
        probes += leat_link_tick(&rig.from, rig.now_ns) == LEAT_LINK_PROBES;
    }
    rig.now_ns = answer_ns;
    leat_link_take_ack(&rig.from, rig.now_ns, rig.to.in.next);
    return probes;
}

static void test_the_first_probe_follows_the_answers(void **state)
{
    unsigned probes = 0;
    (void)state;
    for (unsigned i = 0; i < 1000; i++)
        probes += answer_after(i % 3 == 0 ? MS / 4 : MS / 200);
    assert_in_range(probes, 1, 5);
    for (unsigned i = 0; i < 200; i++)
        assert_int_equal(answer_after(MS / 200), 0);
    assert_int_equal(answer_after(MS / 20), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_light_loss_keeps_the_window_open, setup),
        cmocka_unit_test_setup(test_heavy_loss_closes_it, setup),
        cmocka_unit_test_setup(test_old_congestion_causes_no_questions, setup),
        cmocka_unit_test_setup(test_lost_repairs_pause_the_link, setup),
        cmocka_unit_test_setup(test_delay_loses_nothing, setup),
        cmocka_unit_test_setup(test_jitter_does_not_close_the_window, setup),
        cmocka_unit_test_setup(test_reordering_is_learned, setup),
        cmocka_unit_test_setup(test_the_receiver_skips_what_is_given_up, setup),
        cmocka_unit_test_setup(test_bulk_data_yields_and_does_not_starve, setup),
        cmocka_unit_test_setup(test_bulk_data_drains_a_queue_and_outlasts_a_stall, setup),
        cmocka_unit_test_setup(test_the_first_probe_follows_the_answers, setup),
        cmocka_unit_test_setup(test_a_wrong_report_changes_nothing_outside_the_flight, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
