/* SPDX-License-Identifier: Apache-2.0
 *
 * --count --logs N: the longest passes in which a timer is due, on one node with many idle logs.
 */
#include <stdlib.h>
#include <string.h>

#include "latency.h"
#include "worker.h"

#define SETTLE_NS   (1000 * MS) /* the logs go to sleep */
#define MEASURED_NS (1050 * MS) /* each log's deadline comes once, and the probe four times */
/* A set's stride grows fourfold after both this many counted passes and this many instructions. */
#define STRIDE_PASSES       6u
#define STRIDE_INSTRUCTIONS 200000u

#define SCAN_PLACES 64u

/* The passes in which one set of timers was due, and the planner was at one place. */
static struct timer_set {
    uint64_t pass_count, stepped_count, next_stepped, instruction_count;
} sets[SCAN_PLACES << CAUSE_TIMERS];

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
    uint64_t by_passes = set->stepped_count / STRIDE_PASSES;
    uint64_t by_instructions = set->instruction_count / STRIDE_INSTRUCTIONS;
    uint64_t growths = by_passes < by_instructions ? by_passes : by_instructions;
    set->next_stepped += steps_all ? 1 : 1ull << 2 * growths | 1;
    set->stepped_count++;
    return true;
}

static struct timer_set *set_of(unsigned due)
{
    const struct node_scan *scan = &cluster_worker(LEADER)->requests.admin->scan;
    unsigned place = scan->stage != SCAN_LOGS
                         ? scan->stage
                         : SCAN_LOGS + 2 * scan->plan.stage + scan->plan.is_visiting;
    LEAT_ASSERT(place < SCAN_PLACES);
    return &sets[place << CAUSE_TIMERS | due];
}

static void trace_pass(struct timer_set *set, unsigned due)
{
    struct longest *of_cause = &longest[causes_first(due)];
    static const enum point whole_call[] = {POINT_NONE};
    tracer_begin(whole_call);
    tracer_run(step, LEADER);
    const struct trace *trace = tracer_trace();
    set->instruction_count += trace->count;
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

/* A log that was used has a session to look after. */
static void use_each_log(void)
{
    static uint32_t log_ids[NODE_LOGS_MAX];
    const struct log_table *logs = &cluster_worker(LEADER)->logs;
    for (uint32_t i = 0, count = 0; i < logs->count; i++) {
        if (logs->all[i] && logs->all[i]->id != 0)
            log_ids[count++] = logs->all[i]->id;
    }
    users_append_to_each(log_ids);
}

/* As after a restart. One small record does not make the sweep look at a log. */
static void watch_all_pages(void)
{
    const struct log_table *logs = &cluster_worker(LEADER)->logs;
    for (uint32_t i = 0; i < logs->count; i++) {
        if (logs->all[i] && logs->all[i]->pages.is_sparse)
            pages_watch(logs->all[i]);
    }
}

void count_timers(const struct options *options)
{
    cluster_start(options, 1);
    users_open();
    users_create_logs(options->log_count - 2); /* beside log 0 and the default log */
    use_each_log();
    cluster_run(SETTLE_NS);
    clock_freeze();
    for (uint64_t end_ns = clock_now_ns() + MEASURED_NS; clock_now_ns() < end_ns;)
        cluster_step_all(); /* catches up with what the naps have delayed */
    watch_all_pages();
    for (uint64_t end_ns = clock_now_ns() + MEASURED_NS; clock_now_ns() < end_ns;) {
        clock_advance(FROZEN_PASS_NS);
        unsigned due = causes_due(clock_now_ns());
        struct timer_set *set = set_of(due);
        if (due != 0 && is_sampled(set, options->steps_all))
            trace_pass(set, due);
        else
            cluster_step(LEADER);
    }
    report();
}
