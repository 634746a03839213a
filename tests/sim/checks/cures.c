/* SPDX-License-Identifier: Apache-2.0
 *
 * The profile "cures" (drawn_sickness.h). One client keeps appends in flight to one log. Faults
 * begin once the leaders have settled, and five seconds later the run counts the rate and the
 * median latency. `cures` says what the nodes may do, so that test_cures.py can compare the runs of
 * one seed, which are equal until the first handover or relay.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/compare.h"
#include "check_private.h"
#include "drawn_sickness.h"
#include "faults.h"
#include "fitness.h"
#include "client.h"
#include "sickness.h"

#define SETTLE_NS   (4 * SIM_S) /* for every link's first train, and the balancer */
#define LEFT_OUT_NS (5 * SIM_S)
/* Fewer batches would let chance decide the comparison, so a slow run is counted for longer. */
#define COUNTED_BATCHES 400u
#define COUNTED_APPENDS 4000u
#define COUNTED_NS_MAX  (12 * SIM_S)

enum { CURES_ON, CURES_OFF, CURES_DEAD_REMOTE, CURES_DEAD_LOCAL };

static struct {
    bool are_off, has_faults;
    bool was_due;                     /* a handover or a relay, since the faults began */
    uint32_t terms[SICK_LOG + 1];     /* of each log's last handover */
    uint32_t handovers[SICK_LOG + 1]; /* those that have failed too */
} cures;

/* ---- the switch ---- */

/* A replica draws a timeout at each heartbeat that it hears, from a generator of its own. */
static void shift_election_timeouts(const struct node_log *log)
{
    if (log)
        ((struct node_log *)log)->core.random++;
}

/* A cure sends other datagrams, so it also changes which get lost later, and who wins an election.
 * `cures_shift` has that effect alone. */
static void note_due(void)
{
    for (uint64_t i = 0; cures.has_faults && !cures.was_due && i < draw.cures_shift; i++) {
        (void)world_draw(STREAM_NETWORK, 2);
        (void)world_draw(STREAM_DISK, 2);
        for (unsigned node = 0; node < DRAWN_NODES; node++)
            shift_election_timeouts(check_log_of(node, SICK_LOG));
    }
    cures.was_due = true;
}

/* It times the wait before a change of route, or before a handover. */
static bool is_wait_for_cure(const uint64_t *since_ns)
{
    for (unsigned node = 0; node < DRAWN_NODES; node++) {
        const struct node_worker *worker = check_workers[node][0];
        for (unsigned i = 0; worker && i < worker->peers.count; i++) {
            if (since_ns == &worker->peers.all[i].monitor.rerouted_ns)
                return true;
        }
        for (uint32_t id = 0; id <= SICK_LOG; id++) {
            const struct node_log *log = check_log_of(node, id);
            if (log && since_ns == &log->leading.unfit_ns)
                return true;
        }
    }
    return false;
}

/* What a leader knows when it hands over. */
static void trace_estimates(const struct node_log *log, int successor)
{
    const uint32_t *ids = log->peers->node_ids;
    for (unsigned from = 0; from < DRAWN_NODES; from++) {
        for (unsigned to = 0; to < DRAWN_NODES; to++) {
            struct leat_estimate estimate =
                from == to ? fitness_of(log, from).commit : monitor_way(log->peers, from, to);
            world_trace("log %u goes to node %u: %s %u-%u takes %u to %u us%s", log->id,
                        ids[successor], from == to ? "commit" : "way", ids[from], ids[to],
                        estimate.least_us, estimate.most_us,
                        estimate.is_troubled ? ", troubled" : "");
        }
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier) */
bool __real_leat_has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns);
bool __wrap_leat_has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns);
void __real_log_transfer(struct node_log *log, int member);
void __wrap_log_transfer(struct node_log *log, int member);

/* With cures off, the nodes plan none after the first that was due. Plans cost packet trains. */
bool __wrap_leat_has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns)
{
    if (!holds || draw.counts_sickness != 2 || !is_wait_for_cure(since_ns))
        return __real_leat_has_lasted(since_ns, holds, now_ns, wanted_ns);
    bool is_due =
        __real_leat_has_lasted(since_ns, !(cures.are_off && cures.was_due), now_ns, wanted_ns);
    if (is_due)
        note_due();
    return is_due && !cures.are_off;
}

void __wrap_log_transfer(struct node_log *log, int member)
{
    note_due();
    if (cures.are_off && !sick_load.is_placing)
        return;
    if (log->id <= SICK_LOG && cures.terms[log->id] != log->core.term) {
        cures.terms[log->id] = log->core.term;
        cures.handovers[log->id]++;
    }
    if (world.trace && draw.counts_sickness == 2)
        trace_estimates(log, member);
    __real_log_transfer(log, member);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static uint64_t most_handovers(void)
{
    uint64_t most = 0;
    for (uint32_t id = 0; id <= SICK_LOG; id++)
        most = larger(most, cures.handovers[id]);
    return most;
}

/* ---- the run ---- */

void cures_draw(void)
{
    static const uint64_t in_flight[] = {1, 8, 32};
    recovery_rate_draw();
    draw.counts_sickness = 2;
    draw.balance_after_ms = 200;
    draw.rack_timers = world_draw(STREAM_SICKNESS, 2);
    draw.in_flight = in_flight[world_draw(STREAM_SICKNESS, 3)];
}

/* A lighter load costs the simulator less. A limit that drops shows only under a load above it, so
 * that is twice the limit. */
static uint64_t left_out_gap_ns(const struct drawn_sickness *sickness)
{
    uint64_t gap_ns = 2 * SIM_MS, batch_bits = draw.in_flight * SICK_RECORD_BYTES * 8;
    for (unsigned i = 0; i < sickness->count; i++) {
        if (sickness->faults[i].kind == DRAWN_POLICER)
            gap_ns = least(gap_ns, batch_bits * SIM_MS / sickness->faults[i].amount / 2);
    }
    return larger(gap_ns, 100 * SIM_US);
}

/* A limit that drops cannot be seen without load, so a node gets its logs back for a new attempt
 * after this time. Such runs have the default, and all others a time that they reach. */
static void set_balance_after(const struct drawn_sickness *sickness)
{
    uint64_t after_ns = 3 * SIM_S;
    for (unsigned i = 0; i < sickness->count; i++)
        after_ns = sickness->faults[i].kind == DRAWN_POLICER ? 30 * SIM_S : after_ns;
    for (unsigned node = 0; node < DRAWN_NODES; node++) {
        cluster.nodes[node].config.placement.balance_after_ns = after_ns;
        cluster.nodes[node].started_with.placement.balance_after_ns = after_ns;
    }
}

/* A client on the leader's host is faster, so the dead node's run gets the leader that is asked
 * for. */
static void kill_and_place(unsigned sick, unsigned host)
{
    unsigned wanted = draw.cures == CURES_DEAD_LOCAL ? host : DRAWN_NODES - sick - host;
    sickness_begin(SICK_DEAD, sick, sick);
    sick_load.is_placing = true;
    process_start(&cluster.nodes[host].host, sick_placer_main, &cluster.nodes[wanted]);
    for (uint64_t until_ns = world.now_ns + SICK_WAIT_NS; !world.ending && sick_load.is_placing;) {
        if (world.now_ns > until_ns)
            world_fail("L1", "node %u does not come to lead", wanted + 1);
        (void)sick_run_for(100 * SIM_MS, draw.in_flight, 8 * SIM_MS);
    }
    (void)sick_run_for(SIM_S, draw.in_flight, 8 * SIM_MS);
}

static int time_order(const void *one, const void *other)
{
    uint32_t first = *(const uint32_t *)one, second = *(const uint32_t *)other;
    return (first > second) - (first < second);
}

/* Whole periods of a flapping link, and enough appends for a steady figure on three sites. Beside
 * a second fault, each outage can cause an election, and one period would count its winner's luck.
 */
static uint64_t counted_ns(const struct drawn_sickness *sickness, unsigned host)
{
    uint64_t span_ns = sickness->far_us[0] != 0 ? 4 * SIM_S : SIM_S / 2, period_ns = 1;
    for (unsigned i = 0; i < sickness->count; i++) {
        if (sickness->faults[i].kind == DRAWN_FLAPPING)
            period_ns = larger(period_ns, sickness->faults[i].period_us * SIM_US);
        if (sickness->faults[i].kind == DRAWN_FLAPPING && sickness->count == 2)
            span_ns = larger(span_ns, 4 * SIM_S);
        if (sickness->faults[i].kind == DRAWN_SLOW_DISK &&
            (sickness->count == 2 || sickness->faults[i].node == host)) /* its appends stall */
            span_ns = 4 * SIM_S + 8 * sickness->faults[i].amount * SIM_US;
    }
    return (span_ns + period_ns - 1) / period_ns * period_ns;
}

static uint64_t relayed_count(void)
{
    uint64_t count = 0;
    for (unsigned node = 0; node < DRAWN_NODES; node++)
        count += check_workers[node][0] ? check_workers[node][0]->peers.monitor.relayed : 0;
    return count;
}

/* The client sends nothing while its appends wait, so a stall counts as one batch, however long it
 * is. This median gives each append the weight of its time, as a steady load would. */
static uint32_t weighted_median_us(void)
{
    uint64_t waiting_us = (world.now_ns - sick_load.ended_ns) / SIM_US;
    uint64_t total_us = waiting_us * draw.in_flight, below_us = 0;
    for (size_t i = 0; i < sick_load.time_count; i++)
        total_us += sick_load.times_us[i];
    for (size_t i = 0; i < sick_load.time_count; i++) {
        below_us += sick_load.times_us[i];
        if (2 * below_us >= total_us)
            return sick_load.times_us[i];
    }
    return (uint32_t)waiting_us;
}

static void count_and_print(const struct drawn_sickness *sickness, unsigned first, unsigned host)
{
    uint64_t step_ns = counted_ns(sickness, host), span_ns = 0, appends = 0;
    (void)sick_run_for(100 * SIM_MS, draw.in_flight, 100 * SIM_US);
    sick_load.time_count = 0;
    do {
        appends += sick_run_for(step_ns, draw.in_flight, 100 * SIM_US);
        span_ns += step_ns;
    } while (span_ns < COUNTED_NS_MAX &&
             (appends < COUNTED_BATCHES * draw.in_flight || appends < COUNTED_APPENDS));
    qsort(sick_load.times_us, sick_load.time_count, sizeof(sick_load.times_us[0]), time_order);
    printf("cures: {\"rate\": %" PRIu64 ", \"median_us\": %u, \"changes\": %" PRIu64
           ", \"first_leader\": %u, \"leader\": %d, \"host\": %u, \"rack_timers\": %" PRIu64
           ", \"in_flight\": %" PRIu64 ", ",
           (uint64_t)(appends * SIM_S / span_ns),
           sick_load.time_count > 0 ? sick_load.times_us[sick_load.time_count / 2] : UINT32_MAX,
           sick_most_changes(), first, sick_leader(SICK_LOG), host, draw.rack_timers,
           draw.in_flight);
    printf("\"weighted_us\": %u, \"handovers\": %" PRIu64 ", \"was_due\": %s, ",
           weighted_median_us(), most_handovers(), cures.was_due ? "true" : "false");
    printf("\"relayed\": %" PRIu64 ", ", relayed_count());
    drawn_print(sickness);
    printf("}\n");
    (void)fflush(stdout);
}

void cures_run(void)
{
    faults_begin(); /* none is drawn, but this gives the links and disks their times */
    struct drawn_sickness sickness = drawn_sites();
    unsigned host = (unsigned)world_draw(STREAM_SICKNESS, DRAWN_NODES);
    operators_begin();
    process_start(&cluster.nodes[0].host, sick_creator_main, NULL);
    while (!world.ending && !(sick_load.is_created && sick_leader(SICK_LOG) >= 0)) {
        if (world.now_ns > 2 * SICK_WAIT_NS)
            world_fail("L1", "the log is not created");
        (void)sick_run_for(100 * SIM_MS, 1, 10 * SIM_MS);
    }
    process_start(&cluster.nodes[host].host, sick_client_main, &cluster.nodes[host]);
    (void)sick_run_for(SETTLE_NS, 1, 10 * SIM_MS);
    (void)sick_run_for(300 * SIM_MS, draw.in_flight, 2 * SIM_MS);
    int first = sick_leader(SICK_LOG);
    if (first < 0) {
        world_fail("L1", "nobody leads before the first fault");
        return;
    }
    drawn_faults(&sickness, (unsigned)first);
    set_balance_after(&sickness);
    (void)sick_most_changes();
    memset(&cures, 0, sizeof(cures));
    cures.has_faults = true;
    cures.are_off = draw.cures != CURES_ON;
    if (draw.cures >= CURES_DEAD_REMOTE) {
        kill_and_place(sickness.faults[0].node, host);
    } else {
        drawn_begin(&sickness);
        (void)sick_run_for(LEFT_OUT_NS - 100 * SIM_MS, draw.in_flight, left_out_gap_ns(&sickness));
    }
    count_and_print(&sickness, (unsigned)first, host);
}
