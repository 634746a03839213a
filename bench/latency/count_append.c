/* SPDX-License-Identifier: Apache-2.0
 *
 * --count: the instructions on the path of a lone `replicated` append, and those of an idle pass.
 * One thread runs whoever is next on the path. What a pass does after its part of the path is run,
 * but not counted.
 */
#include <string.h>

#include "latency.h"
#include "worker.h"

#define WARM_UP_APPENDS   2500u /* more than a lap of memif's rings */
#define SAMPLES           15u
#define PASSES_MAX        1000u /* for one hop */
#define PART_MAX          65536u
#define IDLE_SEARCH_LIMIT 1000000u

enum part { SUBMIT, INTAKE, ACKNOWLEDGE, COMPLETE, RETURN, DRIVER, PARTS };

static const char *const part_names[PARTS] = {
    [SUBMIT] = "client submits",
    [INTAKE] = "leader, intake to first transmit",
    [ACKNOWLEDGE] = "follower, receive to acknowledgement",
    [COMPLETE] = "leader, acknowledgements to completion",
    [RETURN] = "client sees it and returns",
    [DRIVER] = "memif driver, two hops",
};

static struct path {
    size_t counts[PARTS];
    uintptr_t addresses[PARTS][PART_MAX];
} paths[SAMPLES];

static const enum point whole_call[] = {POINT_NONE};
static enum outcome outcome;

UNCOUNTED static void step(unsigned node)
{
    cluster_step(node);
}

UNCOUNTED static void start(unsigned request)
{
    users_start(request);
}

UNCOUNTED static void poll_once(unsigned request)
{
    outcome = users_poll(request);
}

static void path_add(struct path *path, enum part part, size_t begin, size_t end)
{
    if (path->counts[part] + (end - begin) > PART_MAX)
        fail("%s: more than %u instructions", part_names[part], PART_MAX);
    memcpy(path->addresses[part] + path->counts[part], tracer_trace()->addresses + begin,
           (end - begin) * sizeof(uintptr_t));
    path->counts[part] += end - begin;
}

static void trace_client(struct path *path, enum part part, void (*call)(unsigned))
{
    tracer_begin(whole_call);
    tracer_run(call, REQUEST_REPLICATED);
    path_add(path, part, 0, tracer_trace()->count);
}

/* Steps a node until it has passed the points. Returns the trace's position at each. */
static const size_t *trace_node(unsigned node, enum part part, const enum point *points)
{
    tracer_begin(points);
    for (unsigned i = 0; i < PASSES_MAX; i++) {
        clock_advance(FROZEN_PASS_NS);
        if (tracer_run(step, node))
            return tracer_trace()->reached;
    }
    fail("%s: not done after %u passes", part_names[part], PASSES_MAX);
}

static const struct node_rings *appender_rings(void)
{
    const struct client_table *clients = &cluster_worker(LEADER)->clients;
    for (uint32_t i = 0; i < clients->high; i++) {
        if (clients->all[i].rings && clients->all[i].taken > 0)
            return clients->all[i].rings;
    }
    fail("the leader does not know the client");
}

static void trace_append(struct path *path)
{
    static const enum point intake[] = {POINT_INTAKE, POINT_TX_BEGIN, POINT_TX_END, POINT_NONE};
    static const enum point acknowledge[] = {POINT_RX_BEGIN, POINT_RX_END, POINT_TX_BEGIN,
                                             POINT_TX_END, POINT_NONE};
    static const enum point complete[] = {POINT_RX_BEGIN, POINT_RX_END, POINT_COMPLETION,
                                          POINT_NONE};
    const struct node_rings *rings = appender_rings();
    trace_client(path, SUBMIT, start);

    tracer_await_load(rings->shared->tail.value);
    const size_t *at = trace_node(LEADER, INTAKE, intake);
    path_add(path, INTAKE, at[0], at[1]);
    path_add(path, DRIVER, at[1], at[2]);

    unsigned first = wire_traced_receiver();
    at = trace_node(first, ACKNOWLEDGE, acknowledge);
    path_add(path, DRIVER, at[0], at[1]);
    path_add(path, ACKNOWLEDGE, at[1], at[2]);
    path_add(path, DRIVER, at[2], at[3]);
    cluster_step(first == FOLLOWER ? SECOND_FOLLOWER : FOLLOWER); /* both acknowledgements wait */

    tracer_await_store(&rings->answers->completion_tail.value);
    at = trace_node(LEADER, COMPLETE, complete);
    path_add(path, DRIVER, at[0], at[1]);
    path_add(path, COMPLETE, at[1], at[2]);

    trace_client(path, RETURN, poll_once);
    if (outcome != OUTCOME_DONE)
        fail("the client did not find its completion");
}

static void pause_between_appends(void)
{
    for (unsigned i = 0; i < PAUSE_NS / FROZEN_PASS_NS; i++)
        cluster_step_all();
}

static void warm_up(void)
{
    for (unsigned i = 0; i < WARM_UP_APPENDS; i++) {
        users_start(REQUEST_REPLICATED);
        while (users_poll(REQUEST_REPLICATED) == OUTCOME_PENDING)
            cluster_step_all();
        pause_between_appends();
    }
}

static uint64_t path_total(const struct path *path)
{
    uint64_t total = 0;
    for (enum part part = 0; part < PARTS; part++)
        total += path->counts[part];
    return total;
}

/* A timer falls into some appends, so the median append is reported. */
static void report_path(void)
{
    uint64_t totals[SAMPLES];
    for (unsigned i = 0; i < SAMPLES; i++) {
        trace_append(&paths[i]);
        totals[i] = path_total(&paths[i]);
        pause_between_appends();
    }
    uint64_t total = median(totals, SAMPLES);
    const struct path *path = paths;
    while (path_total(path) != total)
        path++;
    report_section("append", "Instructions on the path of a lone replicated append");
    for (enum part part = 0; part < PARTS; part++) {
        report_row(part_names[part], (double)path->counts[part]);
        profile_write(part_names[part], path->addresses[part], path->counts[part]);
    }
    report_row("total", (double)total);
}

/* One pass of the leader, which is stepped unless a timer is due. Returns its instructions, or 0 if
 * it was not idle. */
static uint64_t trace_idle_pass(void)
{
    cluster_step_all();
    clock_advance(FROZEN_PASS_NS);
    if (causes_due(clock_now_ns()) != 0)
        return 0;
    events_take_points();
    tracer_begin(whole_call);
    tracer_run(step, LEADER);
    return events_take_points() == 0 ? tracer_trace()->count : 0;
}

static void report_idle_pass(const char *name)
{
    uint64_t counts[SAMPLES];
    cluster_run(20 * MS); /* until the log is written and sleeps */
    for (unsigned found = 0, tries = 0; found < SAMPLES; tries++) {
        if (tries == IDLE_SEARCH_LIMIT)
            fail("the leader has no idle pass");
        counts[found] = trace_idle_pass();
        found += counts[found] > 0;
    }
    report_row(name, (double)median(counts, SAMPLES));
    profile_write(name, tracer_trace()->addresses, tracer_trace()->count);
}

void count_append(const struct options *options)
{
    cluster_start(options, NODES_MAX);
    users_open();
    clock_freeze();
    cluster_lead(DEFAULT_LOG);
    wire_watch(true);
    warm_up();
    report_path();
    report_section("idle_pass", "Instructions of the leader's idle pass");
    report_idle_pass("1 client");
    users_keep_idle(IDLE_CLIENTS - 1);
    report_idle_pass("100 clients");
}
