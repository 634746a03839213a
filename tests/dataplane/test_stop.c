/* SPDX-License-Identifier: Apache-2.0
 *
 * leat_dataplane_stop frees DPDK's memory only after DPDK's interrupt thread has left DPDK's code.
 * The test keeps that thread in an alarm that runs directly behind the stop's own alarm.
 * The stop must sleep meanwhile. DPDK's cleanup would spin instead, until the test's time limit.
 */
#include <stdatomic.h>

#include <sched.h>

#include "../unit_test.h"
#include "port_dpdk.h"

static atomic_bool stopped, ran_after_stop, alarms_done;

static void wait_until_main_thread_sleeps_or_stopped(void)
{
    for (bool sleeps = false; !sleeps && !atomic_load(&stopped); sched_yield()) {
        char line[256] = "";
        FILE *file = fopen("/proc/self/stat", "r");
        if (file == NULL || fgets(line, sizeof(line), file) == NULL)
            abort();
        fclose(file);
        sleeps = strstr(line, ") S ") != NULL;
    }
}

static void last_alarm(void *unused)
{
    (void)unused;
    wait_until_main_thread_sleeps_or_stopped();
    atomic_store(&ran_after_stop, atomic_load(&stopped));
    atomic_store(&alarms_done, true);
}

static void first_alarm(void *unused)
{
    (void)unused;
    wait_until_main_thread_sleeps_or_stopped(); /* it has set its own alarm */
    rte_eal_alarm_set(1, last_alarm, NULL);
    usleep(1); /* until both are due */
}

static void stop_waits_for_the_interrupt_thread(void **state)
{
    (void)state;
    char error[256];
    if (leat_dataplane_start(&(struct leat_dataplane_config){0}, error, sizeof(error)) != 0)
        fail_msg("%s", error);
    assert_int_equal(rte_eal_alarm_set(1, first_alarm, NULL), 0);
    leat_dataplane_stop();
    atomic_store(&stopped, true);
    while (!atomic_load(&alarms_done))
        sched_yield();
    assert_false(atomic_load(&ran_after_stop));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(stop_waits_for_the_interrupt_thread)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
