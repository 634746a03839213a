/* SPDX-License-Identifier: Apache-2.0
 *
 * service/server/meter.h and protocol/figures.h, under a clock that the test moves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>

#include "server/meter.h"

#define EPOCH_NS (1800000000 * SECOND) /* log time, less the monotonic clock */
#define MS       MILLISECOND

static struct machine machine;
static struct meter meter;
static struct member member;
static uint64_t now_ns, wall_error_ns;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name */
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    uint64_t ns = now_ns + (clock == CLOCK_REALTIME ? EPOCH_NS + wall_error_ns : 0);
    *now = (struct timespec){(time_t)(ns / SECOND), (long)(ns % SECOND)};
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int start(void **state)
{
    (void)state;
    memset(&meter, 0, sizeof(meter));
    machine.commands = machine.rejections = wall_error_ns = 0;
    member = (struct member){.id = 1, .role = LEAT_SERVER_PUBLISHER};
    now_ns = 1000 * SECOND;
    meter_set_clock(&meter, 0, 0);
    meter_describe(&meter, &member, false);
    return 0;
}

/* Its commands have waited for so long, and the thread rests afterwards. */
static void slice(uint64_t count, uint64_t waited_ns, uint64_t took_ns)
{
    machine.progress.time_ns = EPOCH_NS + now_ns - waited_ns;
    meter_begin(&meter, machine.progress.time_ns);
    machine.commands += count;
    now_ns += took_ns;
    meter_pass(&meter, &machine, now_ns, SLICE_AWAITED, false);
    meter_rest(&meter, now_ns, false);
}

static const struct figures *after(uint64_t span_ns)
{
    now_ns += span_ns;
    meter_describe(&meter, &member, false);
    return &member.figures;
}

static void assert_about(uint64_t found, uint64_t wanted)
{
    assert_in_range(found, wanted - wanted / 30, wanted + wanted / 30);
}

static void figures_cover_ten_seconds(void **state)
{
    (void)state;
    slice(980, 1 * MS, 99 * MS);
    machine.rejections = 3;
    slice(19, 100 * MS, 100 * MS);
    slice(1, 400 * MS, 301 * MS);
    const struct figures *figures = after(500 * MS);
    assert_about(figures->p50_us, 100000);
    assert_about(figures->p99_us, 200000);
    assert_about(figures->max_us, 701000);
    assert_int_equal(figures->handler_ns, 500000);
    assert_int_equal(figures->busy_permille, 500);
    assert_int_equal(figures->command_rate, 10000);
    assert_int_equal(figures->rejection_rate, 30);
    for (unsigned second = 2; second < 10; second++)
        after(SECOND);
    assert_int_equal(after(SECOND)->busy_permille, 50);
    const struct figures idle = {.commands = 1000, .rejections = 3, .flags = FIGURES_MEASURED};
    assert_memory_equal(after(SECOND), &idle, sizeof(idle));
}

static void every_latency_has_its_bucket(void **state)
{
    for (uint64_t us = 1; us < 1ull << 34; us += us / 7 + 1) {
        start(state);
        slice(1, us * 1000, 0);
        assert_about(after(SECOND)->max_us, lesser(us, UINT32_MAX));
    }
}

static void a_backlog_spreads_over_its_log_time(void **state)
{
    (void)state;
    meter_begin(&meter, EPOCH_NS + now_ns - 400 * MS);
    machine.progress.time_ns = EPOCH_NS + now_ns - 100 * MS;
    machine.commands = 400;
    meter_pass(&meter, &machine, now_ns, SLICE_AWAITED, true);
    assert_int_equal(meter_lag_ns(&meter), 100 * MS);
    assert_about(after(SECOND)->p50_us, 200000);
    assert_about(member.figures.max_us, 400000);
}

static void a_handler_that_hangs_is_busy_and_lags(void **state)
{
    (void)state;
    assert_int_equal(meter_lag_ns(&meter), 0);
    meter_begin(&meter, EPOCH_NS + now_ns - 5 * MS);
    assert_int_equal(after(3 * SECOND)->busy_permille, 1000);
    assert_int_equal(meter_lag_ns(&meter), 3005 * MS);
}

static void a_load_does_not_count(void **state)
{
    (void)state;
    meter_begin(&meter, EPOCH_NS);
    machine.commands = machine.rejections = 7;
    meter_pass(&meter, &machine, now_ns, SLICE_OLD, false);
    slice(1, MS, 0);
    assert_int_equal(after(SECOND)->commands, 1);
    assert_int_equal(member.figures.rejections, 0);
    assert_about(member.figures.max_us, 1000);
}

static void the_first_figures_have_what_waited_for_the_load(void **state)
{
    (void)state;
    meter.reading_count = 0;
    member.role = LEAT_SERVER_LOADING;
    assert_int_equal(after(SECOND)->flags, 0);
    slice(4, 3 * SECOND, SECOND);
    member.role = LEAT_SERVER_PUBLISHER;
    assert_about(after(0)->max_us, 4000000);
    assert_int_equal(member.figures.busy_permille, 0);
    assert_int_equal(after(2 * SECOND)->command_rate, 20);
}

/* The only process loads each of its snapshots. */
static void a_later_load_keeps_the_figures(void **state)
{
    (void)state;
    slice(1, 0, SECOND);
    member.role = LEAT_SERVER_LOADING;
    assert_int_equal(after(0)->flags, 0);
    member.role = LEAT_SERVER_STANDBY;
    assert_about(after(SECOND)->max_us, 1000000);
    assert_int_equal(member.figures.busy_permille, 500);
}

static void a_wrong_wall_clock_gives_way_to_log_time(void **state)
{
    const uint64_t errors_ns[] = {3600 * SECOND, 0 - 3600 * SECOND};
    for (unsigned i = 0; i < 2; i++) {
        start(state);
        wall_error_ns = errors_ns[i];
        meter_set_clock(&meter, EPOCH_NS + now_ns - MS, now_ns - 2 * MS);
        slice(1, 20 * MS, 0);
        assert_about(after(SECOND)->max_us, 20000);
    }
}

static void only_processes_that_answer_give_the_latency(void **state)
{
    static struct control control;
    const bool runs[CONTROL_MEMBERS] = {true, true};
    struct member *publisher = &control.members[0], *standby = &control.members[1];
    (void)state;
    *publisher = *standby = control.members[2] = member;
    standby->role = LEAT_SERVER_STANDBY;
    for (unsigned i = 0; i < 3; i++)
        control.members[i].figures.p99_us = control.members[i].figures.busy_permille = 10 + i;
    assert_int_equal(service_figures(&control, runs).p99_us, 10);
    standby->figures.flags |= FIGURES_HAS_RINGS;
    assert_int_equal(service_figures(&control, runs).p99_us, 11);
    standby->figures.flags = FIGURES_MEASURED;
    publisher->figures = (struct figures){0}; /* of release 0.5 */
    assert_int_equal(service_figures(&control, runs).p99_us, 0);
    assert_int_equal(service_figures(&control, runs).busy_permille, 11);
    publisher->role = LEAT_SERVER_STANDBY;
    assert_int_equal(service_figures(&control, runs).p99_us, 11);
    standby->figures = (struct figures){0};
    assert_int_equal(service_figures(&control, runs).flags, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(figures_cover_ten_seconds, start),
        cmocka_unit_test(every_latency_has_its_bucket),
        cmocka_unit_test_setup(a_backlog_spreads_over_its_log_time, start),
        cmocka_unit_test_setup(a_handler_that_hangs_is_busy_and_lags, start),
        cmocka_unit_test_setup(a_load_does_not_count, start),
        cmocka_unit_test_setup(the_first_figures_have_what_waited_for_the_load, start),
        cmocka_unit_test_setup(a_later_load_keeps_the_figures, start),
        cmocka_unit_test(a_wrong_wall_clock_gives_way_to_log_time),
        cmocka_unit_test_setup(only_processes_that_answer_give_the_latency, start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
