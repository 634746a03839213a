/* SPDX-License-Identifier: Apache-2.0
 *
 * Which series of write times make health warn of a disk whose verdict is good.
 */
#include "../unit_test.h"
#include "symptoms.h"

#define MS      UINT64_C(1000000)
#define TICK_MS 250u

static struct leat_config config;
static struct node_env env;
static struct disk_symptoms symptoms;
static uint32_t flags, stale_us;

static int set_up(void **state)
{
    (void)state;
    stale_us = 0;
    env = (struct node_env){.config = &config, .now_ns = 1000 * MS};
    symptoms = (struct disk_symptoms){0};
    return 0;
}

/* A time of 0 is an idle disk's. One peer's figure scatters. The other only repeats an old one. */
static void tick(uint32_t write_ms, uint32_t other_ms)
{
    env.now_ns += TICK_MS * MS;
    env.disk.write_us = write_ms * 1000;
    env.disk.written_ns = write_ms != 0 ? env.now_ns : env.disk.written_ns;
    const uint32_t others_us[] = {other_ms ? other_ms * 1000 + (uint32_t)(env.now_ns / MS % 7) : 0,
                                  stale_us};
    flags = symptoms_take(&symptoms, &env, others_us, 2);
}

static void write_for(unsigned seconds, uint32_t write_ms, uint32_t other_ms)
{
    for (unsigned i = 0; i < seconds * 1000 / TICK_MS; i++)
        tick(write_ms, other_ms);
}

static void stall(uint32_t verdict, uint32_t other_ms)
{
    env.disk.flags = verdict;
    tick(1500, other_ms);
    env.disk.flags = 0;
    write_for(2, 1, 1);
}

static void a_disk_lags_only_behind_another_one(void **state)
{
    (void)state;
    write_for(5, 1, 1);
    write_for(5, 100, 60);
    assert_int_equal(flags, 0);
    write_for(5, 100, 0);
    assert_int_equal(flags, 0);
    write_for(5, 20, 1);
    assert_int_equal(flags, 0);
    write_for(1, 100, 1);
    assert_int_equal(flags, LEAT_DISK_LAGS);
    write_for(1, 1, 1);
    assert_int_equal(flags, 0);
}

static void rare_writes_count_until_they_are_forgotten(void **state)
{
    (void)state;
    for (unsigned i = 0; i < LEAT_FITNESS_SAMPLES; i++) {
        assert_int_equal(flags, 0);
        tick(100, 1);
        write_for(10, 0, 0);
    }
    assert_int_equal(flags, LEAT_DISK_LAGS);
    write_for(21, 0, 0);
    assert_int_equal(flags, 0);
}

static void the_second_stall_is_remembered(void **state)
{
    (void)state;
    stall(LEAT_FITNESS_DISK_SLOW, 1);
    write_for(31, 1, 1);
    stall(LEAT_FITNESS_DISK_SLOW, 1);
    assert_int_equal(flags, 0);
    stall(LEAT_FITNESS_DISK_SLOW, 1);
    write_for(25, 1, 1);
    assert_int_equal(flags, LEAT_DISK_STALLS);
    write_for(60, 1, 1);
    assert_int_equal(flags, 0);
}

static void a_shared_disk_stalls_only_if_it_is_stuck(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++)
        stall(LEAT_FITNESS_DISK_SLOW, 1250);
    assert_int_equal(flags, 0);
    for (unsigned i = 0; i < 2; i++)
        stall(LEAT_FITNESS_DISK_STUCK, 1250);
    assert_int_equal(flags, LEAT_DISK_STALLS);
}

static void an_idle_peer_is_no_reference(void **state)
{
    (void)state;
    stale_us = 1000;
    write_for(10, 100, 60);
    assert_int_equal(flags, 0);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_disk_lags_only_behind_another_one), TEST(rare_writes_count_until_they_are_forgotten),
        TEST(the_second_stall_is_remembered),      TEST(a_shared_disk_stalls_only_if_it_is_stuck),
        TEST(an_idle_peer_is_no_reference),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
