/* SPDX-License-Identifier: Apache-2.0
 *
 * Each kind of fault is a row: how often on average, and what it does. Its next time is drawn when
 * it has happened.
 */
#include "faults.h"

#include <string.h>

#include "aim.h"
#include "check.h"
#include "client.h"
#include "cluster.h"
#include "draw.h"
#include "files.h"
#include "ledger.h"
#include "garble.h"
#include "hurt.h"
#include "network.h"
#include "notes.h"
#include "passing.h"
#include "reshape.h"
#include "streams.h"
#include "tiers.h"
#include "starts.h"
#include "leat/leat.h"

/* A write that takes longer counts as stuck, and its leader goes: no disk that healed does that. */
#define HEALED_JITTER_NS (200 * SIM_MS)

struct sim_fault_counts fault_counts;
static bool on;
static unsigned partition_number;

struct sim_node *any_node(void)
{
    struct sim_node *node;
    do
        node = &cluster.nodes[world_draw(STREAM_FAULTS, cluster.count)];
    while (node->gone);
    return node;
}

/* As often as not one that leads: what befalls a leader has more to it. */
static struct sim_node *any_target(void)
{
    unsigned leader;
    uint32_t log = (uint32_t)world_draw(STREAM_FAULTS, draw.logs + 1);
    struct sim_node *node = any_node();
    if (world_chance(STREAM_FAULTS, 500000) && check_leader(log, &leader))
        node = &cluster.nodes[leader];
    return node;
}

static uint64_t until(uint64_t most_ms)
{
    return world.now_ns + world_log_uniform(STREAM_FAULTS, SIM_MS, most_ms * SIM_MS + SIM_MS);
}

/* ---- processes ---- */

static void do_crash(void)
{
    struct sim_node *node = any_target();
    if (!node->process)
        return;
    if (world_chance(STREAM_FAULTS, draw.mid_pass_ppm))
        cluster_kill_soon(node); /* counted when it dies */
    else
        fault_counts.crash += cluster_kill(node);
}

/* All hosts are in it, or just a majority. */
static bool cut_rack(void)
{
    bool any = false;
    unsigned first = (unsigned)world_draw(STREAM_FAULTS, cluster.count);
    unsigned hosts = world_chance(STREAM_FAULTS, 500000) ? cluster.count : cluster.count / 2 + 1;
    for (unsigned i = 0; i < hosts; i++)
        any |= cluster_power_cut(&cluster.nodes[(first + i) % cluster.count]);
    return any;
}

static void do_power(void)
{
    bool rack = world_chance(STREAM_FAULTS, draw.rack_ppm);
    fault_counts.power += rack ? cut_rack() : cluster_power_cut(any_target());
}

/* Within this life of the node. */
static void befalls_soon(struct sim_node *node, void (*event)(void *context, uint64_t life))
{
    world_at(world.now_ns + world_log_uniform(STREAM_AMBUSH, 20 * SIM_US, 40 * SIM_MS), event, node,
             node->life);
}

static void ambush_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (!on || node->life != life)
        return;
    world.events[EVENT_ACTION]++;
    fault_counts.ambush++;
    if (world_chance(STREAM_AMBUSH, 700000))
        cluster_power_cut(node);
    else
        cluster_kill(node);
}

void faults_ambush(unsigned number)
{
    struct sim_node *node = &cluster.nodes[number];
    if (on && world_chance(STREAM_AMBUSH, draw.ambush_ppm))
        befalls_soon(node, ambush_event);
}

static void deserted_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (!on || node->life != life)
        return;
    world.events[EVENT_ACTION]++;
    fault_counts.desert++;
    node->absent_until_ns = world.now_ns + world_draw(STREAM_AMBUSH, 3 * SIM_S);
    cluster_kill(node);
}

void faults_desert(unsigned number)
{
    struct sim_node *node = &cluster.nodes[number];
    if (on && world_chance(STREAM_AMBUSH, draw.desert_ppm))
        befalls_soon(node, deserted_event);
}

void faults_install(unsigned number, unsigned leader)
{
    struct sim_node *node = &cluster.nodes[leader];
    if (!on || !world_chance(STREAM_AMBUSH, draw.ambush_ppm))
        return;
    if (world_draw(STREAM_AMBUSH, 2)) {
        befalls_soon(&cluster.nodes[number], ambush_event);
        return;
    }
    if (world_draw(STREAM_AMBUSH, 2))
        cluster.nodes[number].host.stuck_until_ns = until(1000);
    world_at(world.now_ns + world_draw(STREAM_AMBUSH, SIM_MS), deserted_event, node, node->life);
}

void faults_begun_anew(unsigned number, unsigned leader)
{
    if (!on || leader >= cluster.count || !world_chance(STREAM_AMBUSH, draw.ambush_ppm))
        return;
    struct sim_node *node = &cluster.nodes[leader];
    cluster.nodes[number].host.stuck_until_ns =
        world.now_ns + world_between(STREAM_AMBUSH, 300, 1500) * SIM_MS;
    world_at(world.now_ns + world_draw(STREAM_AMBUSH, SIM_MS), deserted_event, node, node->life);
}

static void do_absent(void)
{
    struct sim_node *node = any_target();
    node->absent_until_ns =
        world.now_ns +
        world_between(STREAM_FAULTS, draw.absent_most_ms / 4, draw.absent_most_ms) * SIM_MS;
    fault_counts.absent += cluster_kill(node);
}

static void do_stop(void)
{
    fault_counts.stop += cluster_stop_node(any_node());
}

static void do_pause(void)
{
    struct sim_node *node = any_target();
    if (!node->process || node->process->paused_until_ns > world.now_ns)
        return;
    fault_counts.pause++;
    process_pause(node->process, until(draw.pause_most_ms));
    world_trace("node %u pauses for %.1f ms", node->host.number + 1,
                (double)(node->process->paused_until_ns - world.now_ns) / 1e6);
}

static void do_stall(void)
{
    struct sim_node *node = any_target();
    if (!node->process || !process_stall(node->process, until(draw.pause_most_ms)))
        return;
    fault_counts.stall++;
    world_trace("a worker of node %u stands for %.1f ms", node->host.number + 1,
                (double)(node->process->stood_until_ns - world.now_ns) / 1e6);
}

/* ---- the network ---- */

static void partition_end(void *context, uint64_t number)
{
    (void)context;
    if (number != partition_number)
        return;
    world.events[EVENT_ACTION]++;
    network_join();
    world_trace("the partition ends");
}

/* False: nothing goes that way. */
static bool cut(unsigned from, unsigned to)
{
    return network.links[from][to].cut = from != to;
}

/* Symmetric or of one direction: one node, any two halves, one pair, any links. */
static void do_partition(void)
{
    unsigned kind = (unsigned)world_draw(STREAM_FAULTS, 4);
    unsigned one = any_target()->host.number;
    if (cluster.count == 1)
        return;
    unsigned other =
        (one + 1 + (unsigned)world_draw(STREAM_FAULTS, cluster.count - 1)) % cluster.count;
    uint64_t half = world_draw(STREAM_FAULTS, 1ull << (cluster.count < 63 ? cluster.count : 63));
    bool both = world_chance(STREAM_FAULTS, 600000), any = false;
    network_join();
    for (unsigned i = 0; i < cluster.count; i++) {
        for (unsigned j = 0; j < cluster.count; j++) {
            bool cuts = kind == 0   ? i == one
                        : kind == 1 ? (half >> i % 63 & 1) && !(half >> j % 63 & 1)
                        : kind == 2 ? i == one && j == other
                                    : world_chance(STREAM_FAULTS, 400000);
            any |= cuts && cut(i, j);
            if (cuts && both)
                cut(j, i);
        }
    }
    uint32_t *count = !both      ? &fault_counts.one_way
                      : kind < 2 ? &fault_counts.partition
                                 : &fault_counts.partial;
    *count += any;
    world_trace("a partition of kind %u%s begins, node %u", kind, both ? ", both ways," : "",
                one + 1);
    world_at(until(draw.partition_most_ms), partition_end, NULL, ++partition_number);
}

void faults_split(const bool hosts[SIM_HOSTS_MAX], uint64_t until_ns)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        for (unsigned j = 0; j < cluster.count; j++)
            network.links[i][j].cut = hosts[i] != hosts[j];
    }
    world_at(until_ns, partition_end, NULL, ++partition_number);
}

static void small_set(unsigned node, uint32_t bytes_max)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        network.links[node][i].bytes_max = bytes_max;
        network.links[i][node].bytes_max = bytes_max;
    }
}

static void small_end(void *context, uint64_t node)
{
    (void)context;
    if (fault_counts.sick == 0) /* or it would mend a link of the sick node */
        small_set((unsigned)node, 0);
}

/* Of UDP; the least that every path carries is 548. */
static void do_small(void)
{
    unsigned node = any_target()->host.number;
    uint32_t bytes_max = (uint32_t)world_between(STREAM_FAULTS, 548, 1400);
    fault_counts.small++;
    small_set(node, bytes_max);
    world_trace("datagrams of more than %u bytes are lost at node %u", bytes_max, node + 1);
    world_at(until(8000), small_end, NULL, node);
}

static void do_clog(void)
{
    unsigned from = any_target()->host.number, to = any_node()->host.number;
    if (to == from)
        to = (to + 1) % cluster.count;
    fault_counts.clog++;
    network.links[from][to].clogged_until_ns = until(draw.clog_most_ms);
}

static void lag_deaf(void *context, uint64_t lag_ns)
{
    struct sim_node *node = context;
    if (!on)
        return;
    world.events[EVENT_ACTION]++;
    fault_counts.one_way++;
    for (unsigned i = 0; i < cluster.count; i++)
        cut(node->host.number, i);
    world_trace("nobody hears node %u", node->host.number + 1);
    world_at(world.now_ns + lag_ns, partition_end, NULL, ++partition_number);
}

/* Then, most often, it is heard no more: it goes on hearing what the others said before. */
static void do_lag(void)
{
    struct sim_node *node = any_target();
    uint64_t lag_ns = until(draw.lag_most_ms) - world.now_ns;
    fault_counts.lag++;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct sim_link *link = &network.links[i][node->host.number];
        link->lag_from_ns = world.now_ns;
        link->lag_to_ns = world.now_ns + 3 * lag_ns;
        link->lag_ns = lag_ns;
    }
    world_trace("the ways to node %u become longer by %.1f ms", node->host.number + 1,
                (double)lag_ns / 1e6);
    if (world_chance(STREAM_FAULTS, 700000))
        world_at(world.now_ns + lag_ns, lag_deaf, node, lag_ns);
}

/* ---- disks and clocks ---- */

static void do_stuck(void)
{
    fault_counts.stuck++;
    any_target()->host.stuck_until_ns = until(draw.stuck_most_ms);
}

/* One way only: what goes back is as good as ever. */
static void do_bad_link(void)
{
    unsigned from = (unsigned)world_draw(STREAM_LINKS, cluster.count);
    unsigned to = (unsigned)world_draw(STREAM_LINKS, cluster.count);
    struct sim_link *link = &network.links[from][to];
    link->loss_ppm = world_log_uniform(STREAM_LINKS, 10000, 1000000);
    link->bad_until_ns = world.now_ns + world_log_uniform(STREAM_LINKS, SIM_MS, 3 * SIM_S);
}

static void full_end(void *context, uint64_t argument)
{
    struct sim_node *node = context;
    (void)argument;
    node->host.disk_full = false;
}

static void do_full(void)
{
    struct sim_node *node = any_node();
    if (!node->process || !node->formatted)
        return;
    fault_counts.full++;
    node->host.disk_full = true;
    world_at(until(2000), full_end, node, 0);
}

static void do_realtime(void)
{
    unsigned count = draw.all_clocks ? cluster.count : draw_minority();
    if (count == 0)
        return;
    fault_counts.realtime++;
    struct sim_host *host = &cluster.nodes[world_draw(STREAM_FAULTS, count)].host;
    int64_t jump_ns = (int64_t)world_log_uniform(STREAM_FAULTS, SIM_MS, SIM_S * 86400 * 365);
    uint64_t way = world_draw(STREAM_FAULTS, 5);
    host->realtime_offset_ns = way == 0 ? 0 : way % 2 ? jump_ns : -jump_ns;
}

/* ---- operators and clients ---- */

static void do_transfer(void)
{
    operator_wish(OPERATOR_TRANSFER, any_node()->host.number,
                  (uint32_t)world_draw(STREAM_FAULTS, draw.logs + 1),
                  1 + world_draw(STREAM_FAULTS, cluster.count));
}

static void do_trim(void)
{
    uint32_t log = 1 + (uint32_t)world_draw(STREAM_FAULTS, draw.logs);
    unsigned leader = any_node()->host.number;
    (void)check_leader(log, &leader);
    uint64_t position = world_draw(STREAM_FAULTS, ledger.logs[log].acked_pos + 1);
    if (draw.txn_ppm > 0 && world_chance(STREAM_TXN, 500000))
        position = ledger.logs[log].acked_pos; /* TX10: rows lie near the end */
    if (world_chance(STREAM_READS, 333333))
        position = world_draw(STREAM_READS, ledger.logs[log].record_count + 1) | LEAT_TRIM_OFFSET;
    operator_wish(OPERATOR_TRIM, leader, log, position);
}

static void do_close(void)
{
    uint32_t log = 1 + (uint32_t)world_draw(STREAM_FAULTS, draw.logs);
    uint64_t which = world_draw(STREAM_FAULTS, UINT32_MAX);
    operator_wish(OPERATOR_CLOSE_SESSION, any_node()->host.number, log, which);
}

static void do_passing(void)
{
    fault_counts.passing += passing_one((unsigned)world_draw(STREAM_PASSING, cluster.count));
}

static void do_client_death(void)
{
    fault_counts.client_death += clients_kill_one();
}

static void do_client_switch(void)
{
    fault_counts.client_switch += clients_switch_one();
}

static void do_client_rest(void)
{
    uint64_t until_ns = world.now_ns + world_draw(STREAM_FAULTS, 3 * SIM_S);
    fault_counts.client_rest += clients_rest_one(until_ns);
}

static void do_rush(void)
{
    fault_counts.rush++;
    clients_rush(world.now_ns + world_log_uniform(STREAM_RUSH, 10 * SIM_MS, SIM_S));
}

static void do_fence(void)
{
    fault_counts.fence += clients_fence_one();
}

static void do_scribble(void)
{
    fault_counts.scribble += clients_scribble_one();
}

static void do_tail(void)
{
    uint32_t log = 1 + (uint32_t)world_draw(STREAM_FAULTS, draw.logs);
    unsigned node = any_node()->host.number;
    if (world_chance(STREAM_FAULTS, 700000))
        (void)check_leader(log, &node); /* or who believes so */
    operator_wish(OPERATOR_TAIL, node, log, 0);
}

/* ---- the table ---- */

static const struct fault {
    void (*run)(void);
    enum sim_parameter mean_ms;
} faults[] = {
    {do_crash, SIM_crash_ms},
    {do_power, SIM_power_ms},
    {do_stop, SIM_stop_ms},
    {do_absent, SIM_absent_ms},
    {do_pause, SIM_pause_ms},
    {do_stall, SIM_stall_ms},
    {do_partition, SIM_partition_ms},
    {do_small, SIM_small_ms},
    {do_clog, SIM_clog_ms},
    {do_lag, SIM_lag_ms},
    {do_stuck, SIM_stuck_ms},
    {do_full, SIM_full_ms},
    {do_realtime, SIM_realtime_ms},
    {do_transfer, SIM_transfer_ms},
    {do_trim, SIM_trim_ms},
    {do_client_death, SIM_client_death_ms},
    {do_client_switch, SIM_client_switch_ms},
    {do_client_rest, SIM_client_rest_ms},
    {do_fence, SIM_fence_ms},
    {do_scribble, SIM_scribble_ms},
    {hurt_by_rot, SIM_rot_ms},
    {hurt_by_wipe, SIM_wipe_ms},
    {hurt_by_rollback, SIM_rollback_ms},
    {hurt_by_clone, SIM_clone_ms},
    {do_bad_link, SIM_bad_link_ms},
    {notes_lose_parts, SIM_lost_parts_ms},
    {do_passing, SIM_passing_ms},
    {do_tail, SIM_tail_ms},
    {do_rush, SIM_rush_ms},
    {do_close, SIM_close_ms},
    {garble_somebody, SIM_garble_ms},
    {reshape_once, SIM_reshape_ms},
    {hurt_by_destruction, SIM_destroy_ms},
    {streams_disturb, SIM_stream_ms},
    {tiers_disturb, SIM_tier_ms},
    {aim_at_leading_victim, SIM_strand_ms},
};

static void fault_event(void *context, uint64_t argument);

static void fault_plan(const struct fault *fault)
{
    uint64_t mean_ns = draw_value(fault->mean_ms) * SIM_MS;
    if (mean_ns > 0)
        world_at(world.now_ns + world_exponential(STREAM_FAULTS, mean_ns) + 1, fault_event,
                 (void *)(uintptr_t)fault, 0);
}

static void fault_event(void *context, uint64_t argument)
{
    const struct fault *fault = context;
    (void)argument;
    if (!on)
        return;
    world.events[EVENT_ACTION]++;
    world_note(fault->mean_ms);
    fault->run();
    fault_plan(fault);
}

static void network_begin(void)
{
    network_clear();
    network.delay_ns = draw.delay_us * SIM_US;
    network.jitter_ns = draw.jitter_us * SIM_US;
    network.loss_ppm = draw.loss_ppm;
    network.burst_ppm = draw.burst_ppm;
    network.burst_ns = draw.burst_ms * SIM_MS;
    network.twice_ppm = draw.twice_ppm;
    network.replay_ppm = draw.replay_ppm;
    network.replay_ns = draw.replay_ms * SIM_MS;
    network.reorder_ppm = draw.reorder_ppm;
    network.reorder_ns = draw.reorder_ms * SIM_MS;
    network.damage_ppm = draw.damage_ppm;
    network.bytes_per_ms = draw.bandwidth_kib_ms << 10;
    network.mtu_ppm = draw.mtu_ppm;
    network.full_ppm = draw.ring_full_ppm;
    network.stray_ppm = draw.stray_ppm;
    network.card_ns = draw.card_us * SIM_US;
}

static void disks_begin(void)
{
    disk_faults = (struct sim_disk_faults){
        .write_ns = draw.write_us * SIM_US,
        .jitter_ns = draw.write_jitter_us * SIM_US,
        .slow_ppm = draw.slow_ppm,
        .slow_ns = draw.slow_ms * SIM_MS,
        .short_ppm = draw.short_ppm,
        .again_ppm = draw.again_ppm,
        .error_ppm = draw.write_error_ppm,
        .garbage_ppm = draw.garbage_ppm,
    };
}

void faults_meet(struct sim_node *node)
{
    struct sim_host *host = &node->host;
    if (!on)
        return;
    host->flush_error_ppm = (uint32_t)draw.flush_error_ppm;
    host->misdirect_ppm = node->victim ? (uint32_t)draw.misdirect_ppm : 0;
    host->rewrite_ppm = node->victim ? (uint32_t)draw.rewrite_ppm : 0;
    host->forsakes = node->victim; /* its next start cannot know */
    host->rewrite_run_ppm = host->rewrite_ppm > 0 ? (uint32_t)draw.rewrite_run_ppm : 0;
    host->read_error_ppm = node->victim ? (uint32_t)draw.read_error_ppm : 0;
    fault_counts.drift += draw.drift_ppm > 0;
    if (draw.drift_ppm > 0)
        host_set_rate(host, (int64_t)world_draw(STREAM_FAULTS, 2 * draw.drift_ppm + 1) -
                                (int64_t)draw.drift_ppm);
}

void faults_begin(void)
{
    memset(&fault_counts, 0, sizeof(fault_counts));
    on = true;
    hurt_choose_victims();
    network_begin();
    disks_begin();
    for (unsigned i = 0; i < cluster.count; i++)
        faults_meet(&cluster.nodes[i]);
    if (draw.realtime_ms > 0) /* a clock may be wrong from the start */
        do_realtime();
    for (unsigned i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
        fault_plan(&faults[i]);
}

void faults_heal(void)
{
    on = false;
    partition_number++; /* who is cut off from now on is not joined by an end of before */
    network_heal();
    disk_faults.slow_ppm = disk_faults.short_ppm = disk_faults.again_ppm = 0;
    disk_faults.error_ppm = disk_faults.garbage_ppm = 0;
    disk_faults.jitter_most_ns = HEALED_JITTER_NS;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        node->host.flush_error_ppm = node->host.misdirect_ppm = node->host.read_error_ppm = 0;
        node->host.rewrite_ppm = 0;
        node->host.stuck_until_ns = 0;
        node->host.disk_full = false;
        starts_mend(node);
        cluster_spare(node); /* or it dies after the cluster was found whole */
        if (node->process && node->process->paused_until_ns > world.now_ns)
            process_pause(node->process, world.now_ns);
    }
    cluster_clone_end();
    world_trace("everything heals");
}

bool faults_are_on(void)
{
    return on;
}
