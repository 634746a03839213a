/* SPDX-License-Identifier: Apache-2.0 */
#include "stand_ins.h"

#include "check_private.h"
#include "client.h"
#include "network.h"
#include "replication/quorum.h"
#include "storage/blocks.h"
#include "witness.h"

#define STEP_NS (10 * SIM_MS)

enum { DISK_STUCK = 1, DISK_FULL };
enum {
    END_DISK_WORKS = 1,
    END_KILL,
    END_STOP,
    END_NEW_LEADER,
    END_NO_MAJORITY,
    END_TRIM,
    END_HEALED
};

static struct {
    unsigned node;
    bool is_sick;
    uint64_t trim_pos, works_ns;
    uint64_t served_pos;  /* by the cache when the disk recovered, */
    uint32_t served_term; /* and its term then; 0: there was none */
    bool was_used[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
} all;

/* Only a cluster with a node table has tail caches. */
void stand_ins_draw(bool is_allowed)
{
    draw.sick_end = world_between(STREAM_STAND_INS, END_DISK_WORKS, END_HEALED);
    if (draw_reshapes() && is_allowed && world_draw(STREAM_STAND_INS, 3) == 0)
        draw.sick_disk = world_between(STREAM_STAND_INS, DISK_STUCK, DISK_FULL);
}

/* ---- checks ---- */

/* A new term may have needed the replica's vote. */
static void check_return(unsigned node, const struct node_log *replica)
{
    if (all.served_term == 0 || node != all.node || replica->id != WITNESS_LOG)
        return;
    if (replica->core.memory_pos < all.served_pos &&
        replica->core.name_wanted != LEAT_NAME_MIRROR &&
        replica->stand_in.cache->core.term == all.served_term)
        world_fail("TC11", "node %u gives up its cache of log %u before its replica has caught up",
                   node + 1, replica->id);
}

void stand_ins_check(unsigned node, const struct node_log *cache)
{
    const struct leat_core *replica = &cache->stand_in.replica->core;
    reached.stand_ins += !all.was_used[node][cache->id];
    all.was_used[node][cache->id] = true;
    if (cache->core.name != LEAT_NAME_MIRROR || cache->core.role != LEAT_FOLLOWER)
        world_fail("TC5", "node %u has a name or a role with its cache of log %u", node + 1,
                   cache->id);
    if (replica->role != LEAT_FOLLOWER)
        world_fail("TC6", "node %u takes part in log %u with two copies", node + 1, cache->id);
    if (!cache->stand_in.replica->stand_in.is_wanted)
        check_return(node, cache->stand_in.replica);
    if (!cache->installing)
        check_commit(node, cache);
}

bool stand_ins_were_used(unsigned node, uint32_t log)
{
    return all.was_used[node][log];
}

/* ---- the episode ---- */

static const struct node_log *sick_replica(void)
{
    return check_replicas[all.node][WITNESS_LOG].log;
}

static void disk_set(bool is_sick)
{
    struct sim_host *host = &cluster.nodes[all.node].host;
    all.is_sick = is_sick;
    if (draw.sick_disk == DISK_FULL)
        host->disk_full = is_sick;
    else if (is_sick)
        host->stuck_until_ns = world.now_ns + 2 * STEP_NS;
}

static void await(bool (*is_done)(void), const char *rule, const char *failure)
{
    uint64_t until_ns = world.now_ns + WITNESS_PATIENCE_NS +
                        (is_done == witness_is_served ? witness_delay_ns() : 0);
    while (!world.ending && !is_done()) {
        if (world.now_ns >= until_ns) {
            check_trace();
            world_fail(rule, "the disk of node %u %s %s, and %s", all.node + 1,
                       all.is_sick ? "is" : "was", draw.sick_disk == DISK_FULL ? "full" : "stuck",
                       failure);
            return;
        }
        disk_set(all.is_sick);
        world_run(world.now_ns + STEP_NS);
    }
}

static bool replica_serves(void)
{
    return sick_replica() && !sick_replica()->stand_in.cache;
}

static bool replica_has_trimmed(void)
{
    return replica_serves() || sick_replica()->core.base_pos >= all.trim_pos;
}

static bool is_time_to_work(void)
{
    return world.now_ns >= all.works_ns;
}

static bool node_has_stopped(void)
{
    return !cluster.nodes[all.node].stopping;
}

static void serve(uint64_t bytes)
{
    witness_ask(bytes);
    await(witness_is_served, "L4",
          "the appends, the reader or the tail query of its host stand still");
}

static bool is_voter(unsigned node)
{
    const struct node_log *log = check_replicas[node][WITNESS_LOG].log;
    return log && log->core.is_voter && log->core.voters.count >= 3 &&
           !cluster.nodes[node].removed; /* it may still run, with the voters that it knew */
}

/* The leader, the sick node and too few others are left. */
static void end_without_majority(unsigned leader)
{
    unsigned kept = leat_quorum_size(sick_replica()->core.voters.count) - 2;
    for (unsigned i = 0; i < cluster.count; i++) {
        if (i == leader || i == all.node || !is_voter(i))
            continue;
        if (kept > 0)
            kept--;
        else
            cluster_send_away(&cluster.nodes[i]);
    }
    await(replica_serves, "TC7", "its replica stays away from a log that has no majority");
    cluster_all_back();
}

static void end_with_trim(unsigned leader)
{
    const struct node_log *log = sick_replica();
    if (draw.sick_disk != DISK_FULL || draw.tier_ms > 0 || log->installing)
        return;
    all.trim_pos =
        leat_segment_base(&log->shape, min_u64(log->core.durable_pos, log->applied.position) - 1);
    operator_wish(OPERATOR_TRIM, leader, WITNESS_LOG, all.trim_pos);
    await(replica_has_trimmed, "TC8", "its replica keeps what was trimmed");
}

static bool is_movable(const struct leat_placement_row *placement)
{
    return placement->holder_count >= 3 && placement->holder_count < roster_count(LEAT_NODE_ACTIVE);
}

static bool is_healed(void)
{
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (roster_name(id, all.node) != LEAT_NAME_MIRROR &&
            (roster.placements[id].moving || is_movable(&roster.placements[id])))
            return false;
    }
    return true;
}

static void end_with_healing(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        if (!cluster.nodes[i].removed && cluster.nodes[i].host.hurt)
            return;
    }
    if (draw.sick_disk != DISK_STUCK || draw.dead_after_ms == 0)
        return;
    await(is_healed, "PL7", "a replica stays on it although another node could take it");
    serve(draw.segment_kib << 10);
}

static void episode_end(void)
{
    struct sim_node *node = &cluster.nodes[all.node];
    unsigned leader;
    if (world.ending || replica_serves() || !check_leader(WITNESS_LOG, &leader))
        return;
    if (draw.sick_end == END_KILL) {
        cluster_kill(node);
    } else if (draw.sick_end == END_STOP) {
        cluster_stop_node(node); /* a thread that is in a call to the disk ends only with it */
        all.works_ns = world.now_ns + world_between(STREAM_STAND_INS, 1, 15) * SIM_S;
        await(is_time_to_work, "SIM", "the time does not pass");
        disk_set(false);
        await(node_has_stopped, "STOP", "the node does not stop");
    } else if (draw.sick_end == END_NEW_LEADER) {
        cluster_kill(&cluster.nodes[leader]);
        serve(draw.segment_kib << 10);
    } else if (draw.sick_end == END_NO_MAJORITY) {
        end_without_majority(leader);
    } else if (draw.sick_end == END_TRIM) {
        end_with_trim(leader);
    } else if (draw.sick_end == END_HEALED) {
        end_with_healing();
    }
}

/* The replica needs several seconds for what it lacks. */
static void serve_over_slow_port(void)
{
    uint64_t end_pos = check_committed_end(WITNESS_LOG);
    network.ports[all.node][1].mbit = draw.sick_return_mbit;
    all.works_ns = world.now_ns + SIM_S;
    await(is_time_to_work, "SIM", "the time does not pass");
    serve(1);
    if (!world.ending && sick_replica() && sick_replica()->core.memory_pos >= end_pos)
        world_fail("TC11", "the programs on node %u wait until its replica has caught up",
                   all.node + 1);
    network.ports[all.node][1].mbit = 0;
}

/* The host appends while its replica catches up. */
static void episode_recover(void)
{
    const struct node_log *cache = sick_replica() ? sick_replica()->stand_in.cache : NULL;
    if (cache && cache->core.reconciled && sick_replica()->core.name_wanted != LEAT_NAME_MIRROR &&
        draw.sick_end == END_DISK_WORKS) {
        all.served_pos = cache->core.commit_d;
        all.served_term = cache->core.term;
    }
    disk_set(false);
    if (draw.sick_return_mbit > 0)
        serve_over_slow_port();
    witness_ask(draw.segment_kib << 10);
    await(replica_serves, "TC7", "its replica does not return");
    serve(1);
}

static bool choose_node(unsigned *ret_node)
{
    *ret_node = (unsigned)world_draw(STREAM_STAND_INS, cluster.count);
    if (!draw.sick_mirror)
        return is_voter(*ret_node) || (check_leader(WITNESS_LOG, ret_node) && is_voter(*ret_node));
    for (*ret_node = 0; *ret_node < cluster.count; ++*ret_node) {
        if (!cluster.nodes[*ret_node].removed &&
            roster_name(WITNESS_LOG, *ret_node) == LEAT_NAME_MIRROR)
            return true;
    }
    return false;
}

bool stand_ins_run(void)
{
    unsigned node;
    const struct ledger_log *log = &ledger.logs[WITNESS_LOG];
    if (draw.sick_disk == 0 || world.failed || !roster.is_on || log->fence_epoch != 0 ||
        !choose_node(&node) || !check_may_be_stuck(node))
        return false;
    all.node = node;
    witness_begin(node);
    serve(1);
    disk_set(true);
    serve((2 * draw.arena_kib + 2 * draw.segment_kib) << 10);
    episode_end();
    episode_recover();
    witness_stop();
    return true;
}
