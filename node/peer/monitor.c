/* SPDX-License-Identifier: Apache-2.0
 *
 * The monitor's tick: what this worker's figures are, what the cluster's best are, and what follows
 * for its links and its disk. See monitor.h.
 */
#include <string.h>

#include "base/assert.h"
#include "base/compare.h"
#include "transport.h"

#define FRESH_TICKS 2u

void monitor_forget(struct peer_table *peers, unsigned index)
{
    struct monitor_peer *monitor = &peers->all[index].monitor;
    monitor->health = (struct leat_link_health){0};
    monitor->meter = monitor->detour = (struct leat_link_meter){0};
    monitor->is_counted = monitor->was_direct = false;
    monitor->report.heard_ns = 0;
}

/* Loss is counted on heartbeats. Those that take a relay leave a short message to the link. */
void monitor_count_heartbeat(struct peer_table *peers, unsigned index, unsigned other)
{
    struct node_peer *peer = &peers->all[index];
    peer->links[other].heartbeats_sent++;
    if (peer->via != 0)
        monitor_send_short(peers, index, other);
}

/* ---- this worker's figures ---- */

static bool peer_is_watched(const struct peer_table *peers, const struct node_peer *peer)
{
    return peer->node_id != 0 && !(peer->is_client && peers->is_client);
}

/* The lower median among the links to nodes that hold replicas. Returns its index, or -1. */
static int median_link(const struct peer_table *peers, bool by_loss, uint32_t *ret_figure)
{
    uint64_t sorted[LEAT_PORT_PEERS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        const struct leat_link_health *health = &peer->monitor.health;
        if (!monitor_report_of(peers, peer) || peer->is_client || (!by_loss && !health->most_ns))
            continue;
        uint32_t figure = by_loss ? leat_meter_loss_ppm(&peer->monitor.meter) : health->most_ns;
        uint64_t key = (uint64_t)figure << 8 | i;
        unsigned at = count++;
        for (; at > 0 && sorted[at - 1] > key; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = key;
    }
    *ret_figure = count > 0 ? (uint32_t)(sorted[(count - 1) / 2] >> 8) : 0;
    return count > 0 ? (uint8_t)sorted[(count - 1) / 2] : -1;
}

static uint32_t bytes_in_flight(const struct peer_table *peers)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        for (unsigned other = 0; other < peer->worker_count; other++) {
            if (peer->links[other].layer && !(peer->monitor.both & LEAT_TROUBLE_CUT))
                bytes += peer->links[other].layer->out.bytes_in_flight;
        }
    }
    return (uint32_t)least(bytes, UINT32_MAX);
}

/* ---- the references ---- */

static void reference_add(struct leat_reference *reference, uint32_t value, bool is_fresh)
{
    if (value != 0 && (reference->value == 0 || value < reference->value))
        reference->value = value;
    if (value != 0 && is_fresh && (reference->fresh == 0 || value < reference->fresh))
        reference->fresh = value;
}

/* Returns the flags of all reports together. */
static uint32_t references_gather(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    uint32_t flags = monitor->own.flags;
    struct leat_reference writes = {0};
    monitor->train_reference = (struct leat_reference){0};
    reference_add(&monitor->train_reference, monitor->own.train_ns, flags & LEAT_FITNESS_FRESH);
    for (unsigned i = 0; i < peers->count; i++) {
        const struct monitor_report *report = monitor_report_of(peers, &peers->all[i]);
        if (!report)
            continue;
        const struct leat_wire_fitness *figures = &report->figures;
        flags |= figures->flags;
        if (peers->all[i].is_client)
            continue;
        reference_add(&monitor->train_reference, figures->train_ns,
                      figures->flags & LEAT_FITNESS_FRESH);
        reference_add(&writes, figures->write_us, false);
    }
    monitor->others_write_us = writes.value;
    return flags;
}

/* ---- the ways ---- */

/* A peer that has sent no probe yet has reported nothing, and is taken to be sound. */
struct leat_estimate monitor_way(const struct peer_table *peers, unsigned from, unsigned to)
{
    if (from == to)
        return (struct leat_estimate){0};
    const struct node_peer *peer =
        &peers->all[peers->of_member[from == peers->env->self ? to : from]];
    if (from == peers->env->self)
        return peer->monitor.way;
    const struct monitor_report *report = monitor_report_of(peers, peer);
    if (report && !(report->figures.flags & LEAT_FITNESS_INCOMPLETE))
        return report->routes[to].way;
    return (struct leat_estimate){.most_us = LEAT_ESTIMATE_UNKNOWN,
                                  .is_troubled = peer->feature_level != 0};
}

struct leat_estimate monitor_told_way(const struct peer_table *peers, unsigned from, unsigned to)
{
    struct leat_estimate way = monitor_way(peers, from, to);
    if (from == peers->env->self && from != to)
        way.most_us = peers->all[peers->of_member[to]].monitor.told_most_us;
    way.least_us = 0;
    return way.most_us < LEAT_ESTIMATE_UNKNOWN ? way : (struct leat_estimate){0};
}

/* A client node watches a listed peer until the node table says that it is one too. */
static void link_forget(struct node_peer *peer)
{
    if (peer->node_id == 0 || (peer->monitor.both == 0 && peer->via == 0))
        return;
    peer->monitor = (struct monitor_peer){0};
    peer->via = 0;
}

/* Returns true if a rating is in doubt. */
static bool links_judge(struct peer_table *peers)
{
    bool is_in_doubt = false;
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (!peer_is_watched(peers, peer)) {
            link_forget(peer);
            continue;
        }
        monitor_judge_link(peers, i);
        is_in_doubt |= !(peer->monitor.both & LEAT_TROUBLE_CUT) &&
                       leat_health_is_in_doubt(&peer->monitor.health);
    }
    return is_in_doubt;
}

/* Returns true if most links to the other voters are troubled. */
static bool routes_choose(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    unsigned links = 0, troubled = 0;
    monitor->is_sound = peers->env->disk.flags == 0;
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (!peer_is_watched(peers, peer))
            continue;
        relay_choose_route(peers, i);
        monitor_log_link(peers, peer);
        if (peer->is_client)
            continue;
        links++;
        troubled += peer->monitor.link.is_troubled;
        monitor->is_sound &= !peer->monitor.link.is_troubled &&
                             !leat_estimate_is_better((struct leat_estimate){0}, peer->monitor.way,
                                                      monitor_noise_us(peers));
    }
    return 2 * troubled > links;
}

/* ---- the tick ---- */

/* FT7. The balancer adds its own wait to the time for which the flag is set. */
static uint32_t relapse_flag(struct peer_table *peers, bool is_sick)
{
    uint64_t now_ns = peers->env->now_ns, after_ns = peers->env->config->placement.balance_after_ns;
    if (is_sick)
        leat_memory_note(&peers->monitor.sickness, now_ns, after_ns);
    return leat_memory_holds(&peers->monitor.sickness, now_ns + after_ns) ? LEAT_FITNESS_RELAPSED
                                                                          : 0;
}

static void reports_send(struct peer_table *peers, uint64_t trains)
{
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (!peer_is_watched(peers, peer) || peer->feature_level == 0)
            continue;
        monitor_send_reports(
            peers, i,
            trains >> i & 1 ? leat_train_ask(&peer->monitor.health, peers->env->now_ns) : 0);
    }
}

__attribute__((noinline)) void monitor_tick(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    const struct node_verdict *disk = &peers->env->disk;
    uint64_t now_ns = peers->env->now_ns, tick_ns = monitor_tick_ns(peers);
    monitor->due_ns = now_ns + tick_ns;
    monitor->trains_sent = 0;
    if (peers->env->draining) /* a node that stops no longer takes every message */
        return;
    verdict_take_writes(peers->env, monitor->others_write_us);
    monitor->own.write_us = disk->write_us;
    monitor->in_flight_bytes = bytes_in_flight(peers);
    (void)median_link(peers, true, &monitor->own.loss_ppm);
    int median = median_link(peers, false, &monitor->own.train_ns);
    bool is_fresh = median >= 0 &&
                    now_ns - peers->all[median].monitor.health.measured_ns <= FRESH_TICKS * tick_ns;
    monitor->own.flags = disk->flags | (links_judge(peers) ? LEAT_FITNESS_TESTING : 0u) |
                         (is_fresh ? LEAT_FITNESS_FRESH : 0u);
    monitor->own.flags |= relapse_flag(peers, routes_choose(peers) || disk->flags != 0);
    monitor->own.flags |= monitor->plans_remedy ? LEAT_FITNESS_TESTING : 0u;
    monitor->plans_remedy = false;
    bool anyone_tests = references_gather(peers) & LEAT_FITNESS_TESTING;
    reports_send(peers, monitor_choose_trains(peers, median, anyone_tests));
}
