/* SPDX-License-Identifier: Apache-2.0
 *
 * --count --logs N: the longest passes in which a timer is due, on one node with many idle logs.
 */
#include <stdlib.h>
#include <string.h>

#include "latency.h"

#define SETTLE_NS   (3000 * MS) /* the new logs elect their leader, and go to sleep */
#define MEASURED_NS (260 * MS)  /* more than the interval between probes */
#define STRIDE_USES 24u

/* The passes in which one set of timers was due. */
static struct timer_set {
    uint64_t pass_count, stepped_count, next_stepped;
} sets[1u << CAUSE_TIMERS];

static struct longest {
    size_t count;
    uintptr_t *addresses;
} longest[CAUSE_TIMERS];

UNCOUNTED static void step(unsigned node)
{
    cluster_step(node);
}

/* Stepping every pass takes minutes. Rare sets are stepped each time, and frequent ones at growing
 * strides. Those are odd, so that they do not keep in step with a walk in powers of two. */
static bool is_sampled(struct timer_set *set, bool steps_all)
{
    if (set->pass_count++ < set->next_stepped)
        return false;
    set->next_stepped += steps_all ? 1 : 1ull << (set->stepped_count / STRIDE_USES) | 1;
    set->stepped_count++;
    return true;
}

static void trace_pass(struct longest *of_cause)
{
    static const enum point whole_call[] = {POINT_NONE};
    tracer_begin(whole_call);
    tracer_run(step, LEADER);
    const struct trace *trace = tracer_trace();
    if (trace->count <= of_cause->count)
        return;
    free(of_cause->addresses);
    of_cause->count = trace->count;
    of_cause->addresses = malloc(trace->count * sizeof(uintptr_t));
    if (!of_cause->addresses)
        fail("out of memory");
    memcpy(of_cause->addresses, trace->addresses, trace->count * sizeof(uintptr_t));
}

static void report(void)
{
    uint64_t pass_count = 0, stepped_count = 0;
    size_t most = 0;
    report_section("timer_pass",
                   "Instructions of the longest pass, by the rarest timer that is due");
    for (enum cause cause = 0; cause < CAUSE_TIMERS; cause++) {
        if (longest[cause].count == 0)
            continue;
        report_row(cause_names[cause], (double)longest[cause].count);
        profile_write(cause_names[cause], longest[cause].addresses, longest[cause].count);
        most = longest[cause].count > most ? longest[cause].count : most;
    }
    report_row("longest", (double)most);
    for (size_t i = 0; i < COUNT_OF(sets); i++) {
        pass_count += sets[i].pass_count;
        stepped_count += sets[i].stepped_count;
    }
    report_section("timer_passes", "Passes in which a timer was due");
    report_row("all", (double)pass_count);
    report_row("counted", (double)stepped_count);
}

void count_timers(const struct options *options)
{
    cluster_start(options, 1);
    users_open();
    users_create_logs(options->log_count - 2); /* beside log 0 and the default log */
    cluster_run(SETTLE_NS);
    clock_freeze();
    for (uint64_t end_ns = clock_now_ns() + MEASURED_NS; clock_now_ns() < end_ns;)
        cluster_step_all(); /* catches up with what the naps have delayed */
    for (uint64_t end_ns = clock_now_ns() + MEASURED_NS; clock_now_ns() < end_ns;) {
        clock_advance(FROZEN_PASS_NS);
        unsigned due = causes_due(clock_now_ns());
        if (due != 0 && is_sampled(&sets[due], options->steps_all))
            trace_pass(&longest[causes_first(due)]);
        else
            cluster_step(LEADER);
    }
    report();
}
