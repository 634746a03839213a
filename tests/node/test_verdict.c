/* SPDX-License-Identifier: Apache-2.0
 *
 * Which series of write times make a disk slow for leat health. This test is the worker's storage.
 */
#include "../unit_test.h"
#include "env.h"

#define MS UINT64_C(1000000)

static struct leat_config config;
static struct node_env env;
static struct leat_histogram latency;
static uint64_t oldest_ns, tick_ms;
static bool was_slow; /* since the test's start */

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* clang-format off */
/* NOLINTBEGIN(misc-unused-parameters) */
const struct leat_histogram *leat_storage_latency(const struct leat_storage *storage) { return &latency; }
uint64_t leat_storage_oldest_write_ns(const struct leat_storage *storage, uint64_t now_ns) { return oldest_ns; }
uint64_t leat_storage_room_bytes(const struct leat_storage *storage) { return 0; }
bool leat_storage_is_full(const struct leat_storage *storage) { return false; }
void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...) {}
/* NOLINTEND(misc-unused-parameters) */
/* clang-format on */

static int set_up(void **state)
{
    (void)state;
    config.election_min_ns = 150 * MS;
    tick_ms = 250;
    env = (struct node_env){.config = &config, .now_ns = 100000 * MS};
    latency = (struct leat_histogram){0};
    was_slow = false;
    return 0;
}

static bool is_slow(void)
{
    return verdict_delays_last(&env.disk.delays, env.now_ns);
}

static void tick(uint32_t other_ms)
{
    env.now_ns += tick_ms * MS;
    verdict_take_writes(&env, other_ms * 1000);
    was_slow |= is_slow();
}

/* One write after the other. A time of 0 is an idle disk's. */
static void write_for(uint64_t total_ms, uint64_t write_ms, uint32_t other_ms)
{
    for (uint64_t at_ms = tick_ms; at_ms <= total_ms; at_ms += tick_ms) {
        uint64_t count = write_ms ? at_ms / write_ms - (at_ms - tick_ms) / write_ms : 0;
        latency.count += count;
        latency.sum_ns += count * write_ms * MS;
        oldest_ns = write_ms ? at_ms % write_ms * MS : 0;
        tick(other_ms);
    }
}

static void a_disk_is_slow_beside_a_faster_one_until_it_recovers(void **state)
{
    (void)state;
    write_for(5000, 1, 1);
    write_for(4000, 60, 1);
    assert_false(was_slow);
    write_for(3000, 60, 1);
    assert_true(is_slow());
    write_for(600000, 60, 1);
    write_for(10250, 1, 1);
    assert_false(is_slow());
}

static void disks_that_were_always_slow_are_slow(void **state)
{
    (void)state;
    write_for(8000, 600, 600);
    assert_true(is_slow());
    assert_int_equal(env.disk.flags, 0); /* no other node would be a better leader */
}

static void a_shared_busy_disk_is_not_slow(void **state)
{
    (void)state;
    write_for(5000, 1, 1);
    write_for(60000, 300, 200);
    write_for(60000, 300, 0);
    assert_false(was_slow);
}

static void an_ordinary_disk_is_not_slow_with_the_timers_of_a_rack(void **state)
{
    (void)state;
    config.election_min_ns = 5 * MS;
    tick_ms = 25;
    for (unsigned i = 0; i < 100; i++) {
        write_for(3000, 1, 1);
        write_for(200, 100, 1);
        write_for(2000, 40, 1);
        assert_int_equal(env.disk.flags, LEAT_FITNESS_DISK_SLOW);
    }
    assert_false(was_slow);
}

static void one_stall_is_no_slowness_but_many_are(void **state)
{
    (void)state;
    write_for(60000, 60000, 1);
    write_for(60000, 1, 1);
    assert_false(was_slow);
    for (unsigned i = 0; i < 6; i++) {
        write_for(2000, 2000, 1);
        write_for(8000, 1, 1);
    }
    assert_true(is_slow());
}

static void rare_writes_count_too(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        write_for(10000, 0, 0);
        write_for(1000, 1000, 0);
    }
    assert_true(is_slow());
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_disk_is_slow_beside_a_faster_one_until_it_recovers),
        TEST(disks_that_were_always_slow_are_slow),
        TEST(a_shared_busy_disk_is_not_slow),
        TEST(an_ordinary_disk_is_not_slow_with_the_timers_of_a_rack),
        TEST(one_stall_is_no_slowness_but_many_are),
        TEST(rare_writes_count_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
