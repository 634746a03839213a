/* SPDX-License-Identifier: Apache-2.0 */
#include "run.h"

#include <stdio.h>
#include <string.h>

#include "check.h"
#include "configs.h"
#include "client.h"
#include "cluster.h"
#include "costs.h"
#include "digests.h"
#include "disaster.h"
#include "expulsion.h"
#include "ledger.h"
#include "network.h"
#include "notes.h"
#include "passing.h"
#include "reader.h"
#include "reshape.h"
#include "roster.h"
#include "drawn_sickness.h"
#include "sickness.h"
#include "stand_ins.h"
#include "streams.h"
#include "stuck.h"
#include "backups.h"
#include "tiers.h"
#include "transact.h"
#include "traffic.h"
#include "watchers.h"

#define START_NS    (20 * SIM_S) /* for all nodes to be formatted and up, before any fault */
#define CONVERGE_NS (60 * SIM_S) /* after the healing */
#define READ_NS     (20 * SIM_S)
#define STOP_NS     (20 * SIM_S)
#define STEP_NS     (10 * SIM_MS)
#define QUIET       8u /* least election timeouts */

/* True: it came to be within `most_ns`. */
static bool run_until(bool (*done)(const char **ret_why), uint64_t most_ns, const char **ret_why)
{
    uint64_t until_ns = world.now_ns + most_ns;
    while (!world.ending && world.now_ns < until_ns) {
        if (done(ret_why))
            return true;
        world_run(world.now_ns + STEP_NS);
    }
    return false;
}

static bool converged(const char **ret_why)
{
    check_leaderless();
    bool is_mended = reshape_has_mended(ret_why);
    if (is_mended)
        *ret_why = "appends have not ended";
    return is_mended && clients_are_done() && passing_is_over() && streams_are_over(ret_why) &&
           check_converged(ret_why) && check_tiers_are_stored(ret_why) &&
           check_txn_rows_are_gone(ret_why);
}

static bool all_listen(const char **ret_why)
{
    *ret_why = "a node does not start";
    for (unsigned i = 0; i < cluster.count; i++) {
        if (!cluster_socket(i))
            return false;
    }
    return true;
}

static unsigned stuck_node;
static uint32_t stuck_names[LEDGER_LOGS_MAX]; /* of its replicas, when its disk got stuck */

static void stay_stuck(void)
{
    check_leaderless();
    cluster.nodes[stuck_node].host.stuck_until_ns = world.now_ns + 2 * STEP_NS;
}

static bool has_handed_over(const char **ret_why)
{
    (void)ret_why;
    stay_stuck();
    return stuck_has_handed_over();
}

static bool answered_all_the_same(const char **ret_why)
{
    stay_stuck();
    *ret_why = clients_are_done() ? "the others do not commit" : "appends have not ended";
    return clients_are_done() && stuck_writes_are_committed();
}

/* A stuck disk cannot create a mirror, or a replica that the node was given only afterwards. */
static bool needs_stuck_disk(unsigned node, uint32_t log)
{
    uint32_t name = roster_name(log, node);
    return node == stuck_node && (name == LEAT_NAME_MIRROR ||
                                  (name != stuck_names[log] && !check_has_full_copy(node, log)));
}

/* L4: a leader's disk is stuck, and all else is well: others lead soon, and appends end meanwhile.
 * It hands over when a write takes longer than four of the longest elections. */
static void run_stuck(void)
{
    uint64_t begun_ns = world.now_ns, handed_ns = 16 * draw.election_ms * SIM_MS;
    const char *why = "";
    if (!check_leader(1, &stuck_node) || !check_may_be_stuck(stuck_node))
        return;
    stuck_begin(stuck_node);
    fault_counts.stuck++;
    for (uint32_t id = 0; id <= draw.logs; id++)
        stuck_names[id] = check_log_exists(id) ? roster_name(id, stuck_node) : LEAT_NAME_MIRROR;
    cluster.nodes[stuck_node].host.stuck_until_ns = begun_ns + SIM_S + handed_ns;
    clients_close(needs_stuck_disk);
    world_run(begun_ns + SIM_S - SIM_MS);
    stuck_note_writes();
    world_run(begun_ns + SIM_S + handed_ns - SIM_MS);
    uint64_t grace_ns = stuck_note_deadline();
    if (!stuck_has_handed_over() && !run_until(has_handed_over, grace_ns, &why) && !world.failed)
        world_fail("L4", "node %u leads on, and its disk is stuck; the others are well",
                   stuck_node + 1);
    if (!run_until(answered_all_the_same, CONVERGE_NS, &why) && !world.failed) {
        clients_trace();
        world_fail("L4", "the disk of node %u is stuck, and %s; the others are well",
                   stuck_node + 1, why);
    }
    if (!run_until(converged, CONVERGE_NS, &why) && !world.failed)
        world_fail("L1", "a cluster whose stuck disk goes on does not converge: %s", why);
}

/* A node without a replica fetches the log, which takes seconds for each segment on a long link. So
 * READ_NS limits only the time without any record. */
static bool readers_finish(const char **ret_why)
{
    uint64_t records;
    do {
        records = readers_records();
        if (run_until(readers_are_done, READ_NS, ret_why))
            return true;
    } while (readers_records() != records && !world.failed);
    return false;
}

/* Half of the runs cut one node off meanwhile, for longer than it waits before it seeks votes. */
static void run_quiet(void)
{
    uint64_t quiet_ns = QUIET * draw.election_ms * SIM_MS;
    unsigned cut_off = (unsigned)world_draw(STREAM_FAULTS, 2 * cluster.count);
    const char *why = "";
    world_run(world.now_ns + quiet_ns); /* candidacies, transfers end */
    check_quiet_begin();
    if (cut_off < cluster.count && check_may_be_stuck(cut_off)) {
        network_cut_off(cut_off);
        world_run(world.now_ns + quiet_ns);
        network_join();
    } else {
        cut_off = SIM_HOSTS_MAX;
    }
    world_run(world.now_ns + quiet_ns);
    check_quiet_end(cut_off);
    if (!run_until(converged, CONVERGE_NS, &why) && !world.failed)
        world_fail("L1", "a node was cut off for a while, and the cluster does not converge: %s",
                   why);
}

/* PR6: in half of the runs a minority stays away, and the others have to converge without it. */
static void send_minority_away(void)
{
    if (draw_minority() == 0)
        return;
    uint64_t wanted = world_between(STREAM_LATER, 1, draw_minority());
    if ((world_draw(STREAM_LATER, 2) && !draw.late_topics) || draw.beyond)
        return;
    for (unsigned tries = 0; tries < 4 * cluster.count && wanted > 0; tries++) {
        struct sim_node *node = &cluster.nodes[world_draw(STREAM_LATER, cluster.count)];
        if (node->away || cluster_is_out(node) || !check_may_be_stuck(node->host.number))
            continue;
        fault_counts.minority++;
        cluster_send_away(node);
        wanted--;
    }
}

static void create_logs(void)
{
    unsigned node = 0;
    while (cluster.nodes[node].away || cluster_is_out(&cluster.nodes[node]))
        node++;
    if (draw.logs > 1)
        operator_wish(OPERATOR_CREATE_LOGS, node, 0, 0);
}

static bool halted;

static bool converges(const char *which)
{
    const char *why = "";
    bool has_converged = run_until(converged, CONVERGE_NS, &why);
    /* The time begins again when the operator restarts a node or accepts a loss. */
    uint64_t helped_ns =
        cluster.refiled_ns > cluster.accepted_ns ? cluster.refiled_ns : cluster.accepted_ns;
    if (!has_converged && !world.failed && helped_ns != 0 && helped_ns + CONVERGE_NS > world.now_ns)
        has_converged = run_until(converged, helped_ns + CONVERGE_NS - world.now_ns, &why);
    if (has_converged || world.failed || check_awaits_the_others())
        return true;
    /* Eight failed leaders in a row are likely, and 64 are not. */
    halted = LEAT_TABLE_SIZE(false, true) && check_runs_block_a_log();
    if (halted)
        return false;
    clients_trace();
    check_trace();
    roster_trace();
    world_fail("L1", "%s does not converge within %lu s: %s", which,
               (unsigned long)(CONVERGE_NS / SIM_S), why);
    return false;
}

static void run_detours(void)
{
    const char *why = "";
    if (!detours_begin())
        return;
    if (!run_until(detours_are_over, 2 * CONVERGE_NS, &why) && !world.failed) {
        check_trace();
        world_fail("TX12", "some links are cut, every log has a majority, and %s", why);
    }
    network_join();
    (void)converges("a cluster whose links are back");
}

/* L5: one node's port or link stays bad. Appends end, and sound nodes lead. */
static void run_sick(void)
{
    const char *why = "";
    if (world.failed || !sickness_phase_begin())
        return;
    if (!run_until(sickness_is_handled, CONVERGE_NS, &why) && !world.failed) {
        clients_trace();
        check_trace();
        world_fail("L5", "one node is sick, and %s", why);
    }
    sickness_phase_watch();
    sickness_end();
    if (!run_until(converged, CONVERGE_NS, &why) && !world.failed)
        world_fail("L1", "a cluster whose sick node has recovered does not converge: %s", why);
}

static void run_start(void)
{
    const char *why = "";
    cluster_begin();
    if (!run_until(all_listen, START_NS, &why))
        world_fail("L1", "a new cluster does not start: %s", why);
    if (!run_until(reshape_has_grown, START_NS + (draw.joiners + draw.client_nodes) * SIM_S,
                   &why)) {
        check_trace();
        world_fail("L1", "a new cluster does not grow: %s", why);
    }
}

/* The run's own logs take the lowest ids. */
static bool is_filled(const char **ret_why)
{
    *ret_why = "the logs of the run are not created";
    return operators_are_done() && reshape_has_filled(ret_why) && check_all_logs_serve(ret_why);
}

static void run_fill(void)
{
    const char *why = "";
    if (!run_until(is_filled, START_NS + draw.idle_logs * SIM_S / 10, &why))
        world_fail("L1", "a new cluster does not fill with logs: %s", why);
    if (!draw.counts)
        footprint_measure();
}

/* In the other runs the topics are created during the faults. */
static void run_founding(void)
{
    const char *why = "";
    streams_begin();
    if (draw.stream_ms > 0 && world_draw(STREAM_TOPICS, 4) != 0)
        (void)run_until(streams_are_founded, START_NS, &why);
}

/* After a restart, the majority knows nothing of the others. */
static void run_late_founding(void)
{
    for (unsigned i = 0; i < cluster.count; i++)
        cluster_kill(&cluster.nodes[i]);
    streams_begin();
}

static void run_disaster(void)
{
    const char *why = "";
    if (run_until(disaster_has_struck, CONVERGE_NS, &why) &&
        run_until(disaster_has_stopped, CONVERGE_NS, &why) &&
        run_until(disaster_is_planned, CONVERGE_NS, &why) &&
        run_until(disaster_is_over, CONVERGE_NS, &why) &&
        run_until(tiers_are_recovered, 2 * CONVERGE_NS, &why) &&
        run_until(expulsion_is_complete, CONVERGE_NS, &why))
        return;
    check_trace();
    world_fail("L1", "a forced recovery does not end: %s", why);
}

static bool load_is_ready(const char **ret_why)
{
    return is_filled(ret_why) && costs_leaders_are_spread(ret_why);
}

static bool load_is_over(const char **ret_why)
{
    *ret_why = "appends have not ended";
    return clients_are_done() && check_txn_rows_are_gone(ret_why);
}

static void run_until_load(bool (*done)(const char **ret_why))
{
    const char *why = "";
    if (!run_until(done, START_NS, &why) && !world.failed) {
        check_trace();
        world_fail("L1", "a cluster with a counted load stands still: %s", why);
    }
}

static void run_counted(void)
{
    if (draw.outage != OUTAGE_NONE)
        costs_begin_outage();
    if (draw.outage == OUTAGE_ONE || draw.outage == OUTAGE_RESTART)
        run_until_load(costs_logs_are_led);
    world_run(world.now_ns + draw.safety_ms * SIM_MS);
    if (draw.outage != OUTAGE_TWO)
        run_until_load(load_is_over);
    costs_print();
}

static void run_load(void)
{
    if (draw.counts) {
        run_until_load(load_is_ready);
        world_run(world.now_ns + 200 * SIM_MS); /* the founding's probes and queries are no load */
        costs_begin();
    }
    clients_begin();
    followers_begin();
    tiers_begin();
    faults_begin();
    backups_begin();
    watchers_begin();
    if (draw.counts)
        run_counted();
    else
        world_run(world.now_ns + draw.safety_ms * SIM_MS);
}

/* Convergence does not wait for these logs, whose election may need the operator. */
static bool passing_logs_are_audited(const char **ret_why)
{
    check_leaderless();
    return passing_is_audited(ret_why);
}

static void run_phases(void)
{
    const char *why = "";
    halted = false;
    run_start();
    if (draw.streams > 0) {
        traffic_run();
        return;
    }
    if (draw.counts_sickness) {
        (draw.counts_sickness == 1 ? recovery_rate_run : cures_run)();
        return;
    }
    operators_begin();
    passing_begin();
    create_logs();
    if (draw.idle_logs > 0)
        run_fill();
    if (!draw.late_topics)
        run_founding();
    run_load();
    if (draw.disaster && !world.failed)
        run_disaster();
    if (draw.disaster || draw.counts || world.failed)
        return;
    faults_heal();
    if (draw.too_old)
        cluster_kill(&cluster.nodes[0]);
    check_healed();
    cluster_start_all();
    send_minority_away();
    if (draw.late_topics)
        run_late_founding();
    clients_hurry();
    streams_finish();
    create_logs();
    if (draw.beyond && !run_until(converged, CONVERGE_NS, &why) && check_told_of_damage()) {
        clients_stop(); /* it halted; what it said until then was right */
        followers_stop();
        halted = true;
        readers_begin(false); /* and what can be read still is */
        run_until(readers_are_done, READ_NS, &why);
        return;
    }
    if (fault_counts.minority > 0 && converges("a majority, without the others,"))
        cluster_all_back();
    if (world.failed || !converges("a healed cluster"))
        return;
    if (watchers_last_begin() && !run_until(watchers_have_seen_all, CONVERGE_NS, &why) &&
        !world.failed)
        world_fail("FG3", "a healed cluster is watched, and %s", why);
    run_detours();
    if (halted)
        return;
    clients_close(NULL);
    if (!run_until(converged, CONVERGE_NS, &why) && !world.failed)
        world_fail("L3", "a healed cluster does not take each client's last append: %s", why);
    run_stuck();
    run_sick();
    if (stand_ins_run())
        (void)converges("a cluster whose sick disk works again");
    clients_stop();
    followers_stop();
    if (world.failed)
        return;
    ledger_audit();
    check_txn_audit();
    run_quiet();
    readers_begin(true);
    if (!readers_finish(&why) && !world.failed)
        world_fail("L1", "the logs of a healed cluster cannot be read: %s", why);
    passing_audit_begin();
    if (!run_until(passing_logs_are_audited, CONVERGE_NS, &why) && !world.failed)
        world_fail("L1", "a healed cluster is asked for its logs, and %s", why);
    if (!run_until(expulsion_is_complete, READ_NS, &why) && !world.failed)
        world_fail("MB15", "%s", why);
    if (world.failed)
        return;
    digests_begin();
    if (!run_until(digests_are_done, STOP_NS, &why) && !world.failed)
        world_fail("L1", "a healed cluster is stopped, and does not end: %s", why);
}

static void result_fill(struct sim_result *result)
{
    memset(result, 0, sizeof(*result));
    result->failed = world.failed;
    result->halted = halted;
    snprintf(result->failure, sizeof(result->failure), "%s", world.failure);
    snprintf(result->sentence, sizeof(result->sentence), "%s", world.sentence);
    result->hash = world.hash;
    memcpy(result->events, world.events, sizeof(result->events));
    result->virtual_ns = world.now_ns;
    result->appends = ledger.started;
    result->acked = ledger.acked;
    result->refused = ledger.refused;
    result->unknown = ledger.unknown;
    result->replicated_lost = ledger.replicated_lost;
    result->starts = cluster.starts;
    result->fences = cluster.fences;
    result->packets = network.sent;
    result->lost = network.lost;
    result->faults = fault_counts;
    check_end();
    result->reached = reached;
    result->footprint = footprint;
}

void run_seed(uint64_t seed, const struct sim_overrides *overrides, struct sim_result *ret_result)
{
    world_begin(seed);
    draw_make(overrides);
    ledger_begin();
    roster_begin();
    check_begin();
    run_phases();
    result_fill(ret_result);
}
