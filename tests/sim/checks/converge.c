/* SPDX-License-Identifier: Apache-2.0
 *
 * Have all replicas the same? And what runs reached, and what nodes know when they do not converge.
 */
#include <stdio.h>

#include "check_private.h"
#include "client.h"
#include "network.h"
#include "storage/peek.h"
#include "spread.h"

struct sim_reached reached;

void check_log_reached(const struct node_log *log)
{
    const struct leat_core_counters *core = &log->core.counters;
    const struct node_log_counters *counters = &log->counters;
    if (cluster.ends)
        return; /* it was counted before the end */
    reached.elections_won += core->elections_won;
    reached.won_by_amnesiacs += core->won_by_amnesiacs;
    reached.amnesia_cleared += core->amnesia_cleared;
    reached.stepped_down_quorum += core->stepped_down_quorum;
    reached.transfers += core->transfers;
    reached.cuts += core->cuts;
    reached.resets += core->resets;
    reached.naks += core->naks;
    reached.rollbacks += counters->rollbacks;
    reached.catchup_reads += counters->catchup_reads;
    reached.txn_reads += counters->part_reads;
    reached.forwards_in += counters->forwards_in;
    reached.items += counters->items_in;
    reached.packs += counters->packs_in;
    reached.packs_split += counters->packs_split;
    reached.damages += counters->damages;
    reached.repairs += counters->repairs;
}

void check_end(void)
{
    reached.combined_recoveries = reached.combined && reached.recoveries > 0;
    reached.combined_restores = reached.combined && reached.restored > 0;
    for (unsigned node = 0; node < cluster.count && !cluster.ends; node++) {
        for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
            const struct node_log *log = check_replicas[node][id].log;
            if (!log)
                continue;
            check_log_reached(log);
            reached.segments += log->core.memory_pos / log->shape.segment_bytes;
            reached.trimmed += log->core.base_pos / log->shape.segment_bytes;
            if (log->env->number == id)
                reached.recycled += leat_storage_counters(log->env->storage)->recycled_segments;
            if (log->env->number == id) /* once a worker */
                reached.ring_rounds +=
                    leat_peek(log->env->storage).ring_head / draw_journal_bytes();
        }
    }
}

/* ---- the end ---- */

static void worker_trace(const struct node_worker *worker)
{
    for (unsigned drop = 0; drop < LEAT_WIRE_DROP_COUNT; drop++) {
        if (worker->env.drops[drop] > 0)
            world_trace("  %lu datagrams dropped: %s", (unsigned long)worker->env.drops[drop],
                        leat_wire_drop_name((enum leat_wire_drop)drop));
    }
    for (unsigned peer = 0; peer < worker->peers.count; peer++) {
        for (unsigned i = 0; i < draw.workers && worker->peers.all[peer].node_id != 0; i++) {
            const struct node_link *link = &worker->peers.all[peer].links[i];
            world_trace("  node %u worker %u: %s, incarnation %lu, heard %.1f ms ago, holds %u of "
                        "%u led logs",
                        worker->peers.all[peer].node_id, i, link->known ? "known" : "not known",
                        (unsigned long)link->incarnation,
                        (double)(worker->env.now_ns - link->heard_ns) / 1e6, link->set_filled,
                        link->set_count);
        }
    }
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log)
            world_trace(
                "  log %u: name %d, role %d, leader %u, term %u, M %lu, D %lu, commit %lu, "
                "%s%s%s%s %s",
                log->id, (int)log->core.name, log->core.role,
                check_host_of(log, log->core.leader) + 1, log->core.term,
                (unsigned long)log->core.memory_pos, (unsigned long)log->core.durable_pos,
                (unsigned long)log->core.commit_d, log->core.reconciled ? "reconciled " : "",
                log->core.cut_settling ? "settling " : "", log->core.damaged ? "damaged " : "",
                log->core.amnesiac ? "amnesiac" : "", configs_text(&log->group.config, 0));
    }
}

void check_trace(void)
{
    for (unsigned node = 0; node < cluster.count; node++) {
        for (unsigned i = 0; i < LEAT_WORKERS_MAX; i++) {
            if (!check_workers[node][i])
                continue;
            world_trace("node %u worker %u, incarnation %lu:", node + 1, i,
                        (unsigned long)check_workers[node][i]->env.incarnation);
            worker_trace(check_workers[node][i]);
        }
    }
}

/* What a replaced disk had is gone, and what a damaged one refuses to start with; the others make a
 * majority. */
static bool is_excused(unsigned node)
{
    return cluster_is_out(&cluster.nodes[node]) ||
           (cluster.nodes[node].host.hurt && !cluster.nodes[node].process);
}

/* A move may need that node. Only the operator of a run that reshapes replaces one. */
static bool lacks_a_node(void)
{
    bool is_lost = false;
    for (unsigned i = 0; i < cluster.count && !draw_reshapes(); i++)
        is_lost |= is_excused(i);
    return is_lost || cluster_anyone_is_away();
}

bool check_commands_wait(unsigned node)
{
    for (unsigned i = 0; i < draw.workers; i++) {
        const struct node_worker *worker = check_workers[node][i];
        if (worker &&
            worker->commands[NODE_QUEUE_CONTROL].head != worker->commands[NODE_QUEUE_CONTROL].tail)
            return true;
    }
    return false;
}

bool check_log_exists(uint32_t log)
{
    return log <= 1 || check_truths[log].end.position > 0;
}

/* Of those who believe so the one of the oldest term: what a deposed leader says is what matters.
 */
bool check_leader(uint32_t log, unsigned *ret_node)
{
    bool found = false;
    uint32_t term = 0;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *replica = &check_replicas[i][log];
        if (!replica->log || replica->role != LEAT_LEADER || (found && replica->term >= term))
            continue;
        *ret_node = i;
        term = replica->term;
        found = true;
    }
    return found;
}

uint64_t check_committed_end(uint32_t log)
{
    return check_truths[log].end.position;
}

/* ---- idle ---- */

static struct {
    bool led;
    unsigned node;
    uint32_t term;
    uint32_t version;
    uint64_t transfers;
} reigns[LEDGER_LOGS_MAX];

void check_quiet_begin(void)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        reigns[id].led = check_leader(id, &reigns[id].node);
        reigns[id].term = reigns[id].led ? check_replicas[reigns[id].node][id].term : 0;
        reigns[id].version = roster.placements[id].version;
        if (reigns[id].led)
            reigns[id].transfers = check_replicas[reigns[id].node][id].log->core.counters.transfers;
    }
}

/* L2: in a cluster that is whole and idle who leads goes on leading, and whoever comes back after a
 * while disturbs nobody (pre-vote; Ongaro's thesis, 9.6). The planner may move a log or its leader.
 */
void check_quiet_end(unsigned cut_off)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        const struct replica *replica = &check_replicas[reigns[id].node][id];
        bool is_planned = roster.placements[id].version != reigns[id].version ||
                          (roster.is_on && replica->log &&
                           replica->log->core.counters.transfers != reigns[id].transfers);
        if (reigns[id].led && reigns[id].node != cut_off && !is_planned &&
            (replica->role != LEAT_LEADER || replica->term != reigns[id].term))
            world_fail("L2", "log %u of a healed, idle cluster is not led on by node %u in term %u",
                       id, reigns[id].node + 1, reigns[id].term);
    }
}

/* A replica here had so many leaders in a row who committed nothing that it may not lead any more
 * (G3; docs/internals/consensus.md). */
static bool has_full_runs(const struct node_log *log)
{
    return log->core.run_count == LEAT_RUNS_MAX &&
           log->core.runs[1].first_pos >= log->core.commit_d;
}

bool check_runs_are_full(uint32_t id)
{
    bool full = false;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct node_log *log = cluster.nodes[i].away ? NULL : check_replicas[i][id].log;
        full |= log && has_full_runs(log);
    }
    return full;
}

/* A topic's logs are not in check_replicas. NULL: the node runs no replica. */
static const struct node_log *replica_log(unsigned node, uint32_t id)
{
    if (id <= draw.logs)
        return check_replicas[node][id].log;
    const struct node_log *log = NULL;
    for (unsigned i = 0; i < draw.workers && !log; i++)
        log = check_workers[node][i] ? worker_log(&check_workers[node][i]->logs, id) : NULL;
    return log;
}

/* The voters whose logs are no newer than the candidate's. One that does not run counts too. */
static unsigned votes_for(const struct node_log *candidate)
{
    const struct leat_core *own = &candidate->core;
    const struct leat_log_config *config = &candidate->group.config;
    uint32_t own_term = own->runs[own->run_count - 1].term;
    unsigned votes = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct node_log *voter = replica_log(configs_host(config, i), candidate->id);
        uint32_t term = voter ? voter->core.runs[voter->core.run_count - 1].term : 0;
        votes |= (unsigned)(!voter || term < own_term ||
                            (term == own_term && voter->core.memory_pos <= own->memory_pos))
                 << i;
    }
    return votes;
}

static bool anyone_can_lead(uint32_t id)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct node_log *log = replica_log(i, id);
        if (log && log->core.role == LEAT_LEADER)
            return true;
        if (log && !has_full_runs(log) && configs_votes(&log->group.config, i) &&
            configs_is_quorum(&log->group.config, votes_for(log)))
            return true;
    }
    return false;
}

bool check_runs_block_a_log(void)
{
    for (unsigned i = 0; i < cluster.count * draw.workers; i++) {
        const struct node_worker *worker = check_workers[i / draw.workers][i % draw.workers];
        if (!worker || cluster.nodes[i / draw.workers].away)
            continue;
        for (uint32_t j = 0; j < worker->logs.count; j++) {
            const struct node_log *log = worker->logs.all[j];
            if (log && has_full_runs(log) && !anyone_can_lead(log->id))
                return true;
        }
    }
    return false;
}

bool check_awaits_the_others(void)
{
    bool full = false;
    for (uint32_t id = 0; id <= draw.logs; id++)
        full |= check_runs_are_full(id);
    return full && cluster_anyone_is_away();
}

bool check_may_be_stuck(unsigned node)
{
    unsigned missing = 0;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct sim_node *other = &cluster.nodes[i];
        missing += !other->removed &&
                   (i == node || !other->process || other->lost || other->host.hurt || other->away);
    }
    return missing <= draw_minority();
}

/* ---- convergence ---- */

/* The node has to have all of the log: it votes, or its mirror runs. */
static bool is_owed(unsigned node, uint32_t id)
{
    bool is_mirror =
        check_replicas[node][id].log && check_replicas[node][id].name == LEAT_NAME_MIRROR;
    return !cluster.nodes[node].away && !is_excused(node) &&
           (configs_votes(configs_committed(id), node) || is_mirror ||
            (id == 0 && !cluster_anyone_is_away()));
}

/* The log votes by its placement, and no other node keeps a name in it. */
static bool log_is_placed(uint32_t id, unsigned leader)
{
    const struct leat_log_config *config = configs_committed(id);
    bool placed = config->old_voters == 0 && config->voters + 1u == 1u << config->count &&
                  config->count == roster.placements[id].holder_count &&
                  configs_votes(config, leader);
    for (unsigned i = 0; i < config->count; i++)
        placed &= roster_name(id, configs_host(config, i)) == config->replicas[i].name;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *replica = &check_replicas[i][id];
        placed &= !replica->log || is_excused(i) || replica->name == roster_name(id, i);
    }
    return placed;
}

static bool is_drained(unsigned node)
{
    return roster_row(node) && roster_row(node)->flags & LEAT_NODE_DRAINED;
}

/* PL6: the planner chooses a leader in a preferred rack, if the log has a voter there. */
static bool log_follows_racks(uint32_t id)
{
    const struct leat_log_config *config = configs_committed(id);
    if (leat_node_is_preferred(roster_row(roster.placements[id].leader_id - 1)))
        return true;
    for (unsigned i = 0; i < config->count; i++) {
        unsigned node = configs_host(config, i);
        if (leat_node_is_preferred(roster_row(node)) && roster_state(node) == LEAT_NODE_ACTIVE &&
            !is_drained(node) && !is_excused(node))
            return false;
    }
    return true;
}

/* FT16. A run's delay begins after the first round trips have been measured, and outlasts the other
 * faults. To the nodes that have seen it begin, it is a lasting fault. */
static bool is_held_for_late_link(const struct node_log *log)
{
    const struct node_peer *peer = peers_other(log->peers, log->leading.predecessor_id);
    return peer && (peer->monitor.both & LEAT_TROUBLE_LATE) &&
           peer->monitor.meter.usual_us < network.delay_ns / SIM_US;
}

/* A drained node leads only if every voter is drained. With balance, the preferred node leads. */
static bool log_is_led_well(uint32_t id, unsigned leader)
{
    const struct leat_log_config *config = configs_committed(id);
    unsigned preferred = roster.placements[id].leader_id - 1;
    for (unsigned i = 0; i < config->count && is_drained(leader); i++) {
        if (!is_drained(configs_host(config, i)) && !is_excused(configs_host(config, i)))
            return false;
    }
    return draw.balance_after_ms == 0 || leader == preferred || preferred >= cluster.count ||
           is_drained(preferred) || is_excused(preferred) ||
           is_held_for_late_link(check_replicas[leader][id].log);
}

/* Returns false. */
static bool explain(const char **ret_why, uint32_t id, unsigned node, const char *what)
{
    static char text[160];
    snprintf(text, sizeof(text), "log %u, node %u: %s", id, node + 1, what);
    *ret_why = text;
    return false;
}

/* `can_move`: the cluster has what it needs to move replicas and leaders to their places. */
static bool log_converged(uint32_t id, bool can_move, const char **ret_why)
{
    unsigned leading = 0, leader = 0;
    if (!check_log_exists(id))
        return true; /* it was never made */
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *replica = &check_replicas[i][id];
        if (cluster.nodes[i].away || (!is_owed(i, id) && replica->role != LEAT_LEADER))
            continue;
        if (!cluster.nodes[i].process || !replica->log || cluster.nodes[i].stopping)
            return explain(ret_why, id, i, "the node or its replica does not run");
        if (replica->role == LEAT_LEADER) {
            leading++;
            leader = i;
        }
    }
    if (leading != 1)
        return explain(ret_why, id, leader, leading ? "another node leads too" : "no node leads");
    uint64_t end = check_replicas[leader][id].memory_pos;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *replica = &check_replicas[i][id];
        if (is_owed(i, id) && (replica->memory_pos != end || replica->durable_pos != end ||
                               replica->commit_d != end || check_truths[id].end.position != end))
            return explain(ret_why, id, i, "the replica is behind");
    }
    if (!can_move)
        return true;
    if (!log_is_placed(id, leader))
        return explain(ret_why, id, leader, "the voters or the names differ from the placement");
    if (!log_follows_racks(id))
        return explain(ret_why, id, leader, "the placement's leader is in no preferred rack");
    return log_is_led_well(id, leader) ||
           explain(ret_why, id, leader, "it leads, and is drained or not preferred");
}

bool check_all_logs_serve(const char **ret_why)
{
    *ret_why = "a log without clients is missing on a holder, or has no leader";
    for (uint32_t id = (uint32_t)draw.logs + 1; id <= roster.last_log_id; id++) {
        const struct leat_placement_row *placement = &roster.placements[id];
        bool is_led = placement->holder_count == 0;
        for (unsigned i = 0; i < placement->holder_count; i++) {
            const struct node_log *log = check_log_of(roster_holder(placement, i), id);
            if (!log || log->core.name != placement->names[i])
                return false;
            is_led |= log->core.role == LEAT_LEADER;
        }
        if (!is_led)
            return false;
    }
    return true;
}

static bool addresses_are_known(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        if (roster_row(i) && roster_row(i)->address.ipv4 != cluster.nodes[i].ipv4)
            return false;
    }
    return true;
}

bool check_converged(const char **ret_why)
{
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (!log_converged(id, !lacks_a_node(), ret_why))
            return false;
    }
    if (lacks_a_node())
        return true;
    *ret_why = "the node table lacks a node's new address";
    return addresses_are_known() && roster_is_settled(ret_why) && check_all_logs_serve(ret_why) &&
           spread_is_settled(ret_why);
}

static bool awaits_repair(const struct node_log *log)
{
    const struct node_repair *repair = &log->table->repair;
    bool awaits = log->core.damaged;
    for (uint32_t i = 0; i < repair->count; i++)
        awaits |= repair->queue[i].log_id == log->id;
    return awaits;
}

/* A node has damage in this log that is not repaired, or no majority starts for what its disks are.
 */
static bool damage_is_told(uint32_t id)
{
    unsigned left = 0;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct node_log *log = check_replicas[i][id].log;
        left += !cluster.nodes[i].host.hurt || cluster_socket(i);
        if (log && awaits_repair(log))
            return true;
    }
    return left <= cluster.count / 2;
}

bool check_told_of_damage(void)
{
    const char *why;
    bool any = false;
    bool can_move = !lacks_a_node() && !damage_is_told(0); /* log 0 holds the placements */
    for (uint32_t id = 0; id <= draw.logs; id++) {
        bool told = damage_is_told(id) || (id > 1 && damage_is_told(0)); /* which makes it */
        if (!told && !log_converged(id, can_move, &why))
            return false;
        any |= told;
    }
    return any;
}
