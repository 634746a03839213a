/* SPDX-License-Identifier: Apache-2.0
 *
 * The thread that has the leader's core during a timed window. Between the windows it sleeps, and
 * the first thread steps all nodes.
 */
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "latency.h"

#define SAMPLES_MAX   4096u /* the latest passes of each cause */
#define LOOK_AHEAD_NS 150u  /* the pass reads the clock later than the look at its timers */

static struct {
    _Alignas(128) atomic_bool runs; /* on a cache line that a window does not write */
    enum leader_task task;
    int cpu;
    sem_t begins, has_begun, has_ended;
} leader;

static struct pass_times {
    uint64_t count, longest_ns, samples_ns[SAMPLES_MAX];
} pass_times[CAUSES];

static unsigned cause_if(unsigned points, enum point point, enum cause cause)
{
    return (points >> point & 1) << cause;
}

static void time_pass(void)
{
    unsigned causes = causes_due(clock_now_ns() + LOOK_AHEAD_NS);
    uint64_t start_ns = clock_now_ns();
    cluster_step(LEADER);
    uint64_t took_ns = clock_now_ns() - start_ns;
    unsigned points = events_take_points();
    causes |= cause_if(points, POINT_DISK_SUBMIT, CAUSE_DISK_SUBMIT) |
              cause_if(points, POINT_DISK_REAP, CAUSE_DISK_REAP) |
              cause_if(points, POINT_RX_END, CAUSE_RECEIVE) |
              cause_if(points, POINT_TX_BEGIN, CAUSE_SEND);
    struct pass_times *times = &pass_times[causes_first(causes)];
    times->samples_ns[times->count++ % SAMPLES_MAX] = took_ns;
    times->longest_ns = took_ns > times->longest_ns ? took_ns : times->longest_ns;
}

void pin_thread(int cpu, int other_cpu)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET((unsigned)cpu, &set);
    CPU_SET((unsigned)other_cpu, &set);
    if (sched_setaffinity(0, sizeof(set), &set) != 0)
        fail("cannot run on CPU %d: %m", cpu);
}

static void await(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0)
        continue;
}

static void *leader_run(void *unused)
{
    (void)unused;
    pin_thread(leader.cpu, leader.cpu);
    cluster_enter_thread();
    for (;;) {
        await(&leader.begins);
        sem_post(&leader.has_begun);
        events_take_points();
        while (atomic_load_explicit(&leader.runs, memory_order_relaxed)) {
            if (leader.task == LEADER_STEPS)
                cluster_step(LEADER);
            else if (leader.task == LEADER_TIMES_PASSES)
                time_pass();
            else
                floor_lead_once();
        }
        sem_post(&leader.has_ended);
    }
    return NULL;
}

void leader_thread_start(int cpu)
{
    pthread_t thread;
    leader.cpu = cpu;
    sem_init(&leader.begins, 0, 0);
    sem_init(&leader.has_begun, 0, 0);
    sem_init(&leader.has_ended, 0, 0);
    if (pthread_create(&thread, NULL, leader_run, NULL) != 0)
        fail("cannot start a thread");
}

void leader_thread_begin(enum leader_task task)
{
    leader.task = task;
    leader.runs = true;
    sem_post(&leader.begins);
    await(&leader.has_begun);
}

void leader_thread_end(void)
{
    leader.runs = false;
    await(&leader.has_ended);
}

void leader_thread_report_passes(void)
{
    report_section("pass_median_ns", "The leader's passes by cause, median ns");
    for (enum cause cause = 0; cause < CAUSES; cause++) {
        struct pass_times *times = &pass_times[cause];
        size_t kept = times->count < SAMPLES_MAX ? times->count : SAMPLES_MAX;
        if (kept > 0)
            report_row(cause_names[cause], (double)median(times->samples_ns, kept));
    }
    report_section("pass_longest_ns", "The longest of them, ns, with the machine's interruptions");
    for (enum cause cause = 0; cause < CAUSES; cause++) {
        if (pass_times[cause].count > 0)
            report_row(cause_names[cause], (double)pass_times[cause].longest_ns);
    }
}
