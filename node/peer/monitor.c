/* SPDX-License-Identifier: Apache-2.0
 *
 * The monitor's tick: what this worker's figures are, what the cluster's best are, and what follows
 * for its links and its disk. See monitor.h.
 */
#include <string.h>

#include "base/assert.h"
#include "base/compare.h"
#include "transport.h"

#define TICK_NS_MIN    25000000u
#define TICK_NS_MAX    250000000u
#define FRESH_TICKS    2u
#define WRITE_FRESH_NS 2000000000u
#define DISTANT_NS     1000000u /* of round trip */
#define RELAPSE_NS     600000000000u
#define RELAPSES_MAX   3u

uint64_t monitor_tick_ns(const struct peer_table *peers)
{
    const struct leat_config *config = peers->env->config;
    return larger(least(config->election_max_ns, TICK_NS_MAX), TICK_NS_MIN);
}

void monitor_forget(struct peer_table *peers, unsigned index)
{
    struct monitor_peer *monitor = &peers->all[index].monitor;
    monitor->health = (struct leat_link_health){0};
    monitor->hold = (struct monitor_hold){0};
    monitor->counted_ns = monitor->report.heard_ns = 0;
}

/* Loss is counted on heartbeats. Those that take a relay leave a short message to the link. */
void monitor_count_heartbeat(struct peer_table *peers, unsigned index, unsigned other)
{
    struct node_peer *peer = &peers->all[index];
    peer->links[other].heartbeats_sent++;
    if (peer->via != 0 && peer->wire_version >= LEAT_WIRE_VERSION_FITNESS)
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
        uint64_t key = (uint64_t)(by_loss ? health->loss_ppm : health->most_ns) << 8 | i;
        unsigned at = count++;
        for (; at > 0 && sorted[at - 1] > key; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = key;
    }
    *ret_figure = count > 0 ? (uint32_t)(sorted[(count - 1) / 2] >> 8) : 0;
    return count > 0 ? (uint8_t)sorted[(count - 1) / 2] : -1;
}

/* The mean of this tick's writes, or the age of the oldest one in flight. */
static void measure_disk(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    const struct node_env *env = peers->env;
    const struct leat_histogram *latency = leat_storage_latency(env->storage);
    uint64_t floor_ns = env->config->election_min_ns;
    uint64_t count = latency->count - monitor->write_count;
    uint64_t write_ns = larger(count > 0 ? (latency->sum_ns - monitor->write_sum_ns) / count : 0,
                               leat_storage_oldest_write_ns(env->storage, env->now_ns));
    monitor->write_count = latency->count;
    monitor->write_sum_ns = latency->sum_ns;
    if (count > 0 || write_ns >= floor_ns) {
        monitor->written_ns = env->now_ns;
        monitor->own.write_us = (uint32_t)least(write_ns / 1000 + 1, UINT32_MAX);
        leat_rating_compare(&monitor->slow_disk, monitor->own.write_us,
                            (uint32_t)least(floor_ns / 1000, UINT32_MAX), monitor->write_reference);
    } else if (env->now_ns - monitor->written_ns > WRITE_FRESH_NS) {
        monitor->own.write_us = 0;
        monitor->slow_disk = (struct leat_rating){0}; /* an idle disk delays nothing */
    }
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
    monitor->train_reference = monitor->write_reference = (struct leat_reference){0};
    monitor->loss_reference_ppm = monitor->own.loss_ppm;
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
        reference_add(&monitor->write_reference, figures->write_us, true);
        monitor->loss_reference_ppm =
            (uint32_t)least(monitor->loss_reference_ppm, figures->loss_ppm);
    }
    return flags;
}

/* ---- the links ---- */

/* Ticks are counted, so that a stall of this worker is not its peers' silence. */
static bool link_is_silent(struct peer_table *peers, struct monitor_peer *monitor)
{
    if (monitor->was_heard) {
        monitor->was_heard = false;
        monitor->silent_ticks = 0;
        monitor->direct_ns = peers->env->now_ns;
    } else if (monitor->silent_ticks < MONITOR_SILENT_TICKS) {
        monitor->silent_ticks++;
    }
    return monitor->silent_ticks == MONITOR_SILENT_TICKS &&
           peers->env->now_ns - monitor->direct_ns >= 2 * peers->env->config->election_max_ns;
}

/* Nothing has come from it lately, by any way. */
static bool peer_is_dead(const struct peer_table *peers, const struct node_peer *peer,
                         unsigned inbound)
{
    return (inbound & LEAT_TROUBLE_CUT) &&
           peers_silent_ns(peers, peer) > 2 * peers->env->config->heartbeat_ns;
}

/* FT10. A link that loses only under load looks sound as soon as it is avoided. So if it fails
 * again soon after it was trusted, it keeps counting as lossy for a while. Returns its troubles. */
static unsigned link_hold(const struct peer_table *peers, struct node_peer *peer, unsigned inbound)
{
    const unsigned lossy = LEAT_TROUBLE_LOSSY | LEAT_TROUBLE_AVOID;
    struct monitor_hold *hold = &peer->monitor.hold;
    uint64_t now_ns = peers->env->now_ns, after_ns = peers->env->config->placement.balance_after_ns;
    /* A rate limit drops long datagrams first, so it can also look like a small MTU. */
    if (!(inbound & (LEAT_TROUBLE_CUT | LEAT_TROUBLE_SMALL_MTU)) && (inbound & lossy) != lossy) {
        hold->is_failing = false;
        return now_ns < hold->until_ns ? inbound | lossy : inbound;
    }
    if (peer_is_dead(peers, peer, inbound))
        return inbound;
    if (!hold->is_failing) {
        bool is_soon = hold->until_ns != 0 && now_ns < hold->until_ns + after_ns;
        hold->relapses = is_soon ? (uint8_t)least(hold->relapses + 1u, RELAPSES_MAX) : 0;
    }
    LEAT_ASSERT(hold->relapses <= RELAPSES_MAX);
    hold->is_failing = true;
    hold->until_ns = now_ns + (after_ns << hold->relapses) - after_ns;
    return inbound;
}

static void link_judge(struct peer_table *peers, unsigned index)
{
    const unsigned cut = LEAT_TROUBLE_CUT | LEAT_TROUBLE_AVOID | LEAT_TROUBLE_CONFIRMED;
    struct node_peer *peer = &peers->all[index];
    struct monitor_peer *monitor = &peer->monitor;
    const struct monitor_report *report = monitor_report_of(peers, peer);
    bool is_distant = transport_min_rtt_ns(&peer->links[monitor_worker(peers, peer)]) > DISTANT_NS;
    unsigned inbound =
        leat_health_troubles(&monitor->health, is_distant || peer->is_client || peers->is_client);
    if (link_is_silent(peers, monitor))
        inbound = cut;
    inbound = link_hold(peers, peer, inbound);
    if (!relay_is_possible(peers, index))
        inbound |= LEAT_TROUBLE_NO_RELAY;
    unsigned outbound = report ? report->routes[peers->env->self].inbound : 0;
    /* A peer that has never heard this node cannot report that. It still takes a relay. */
    if (!report && monitor->relayed_ns != 0 &&
        peers->env->now_ns - monitor->relayed_ns < 2ULL * MONITOR_SILENT_TICKS * TICK_NS_MAX)
        outbound = cut;
    monitor->inbound = (uint8_t)inbound;
    monitor->both = (uint8_t)(inbound | outbound);
}

static const char *trouble_text(unsigned troubles)
{
    return troubles & LEAT_TROUBLE_CUT         ? "is cut"
           : troubles & LEAT_TROUBLE_SMALL_MTU ? "loses long datagrams: check the path's MTU"
           : troubles & LEAT_TROUBLE_SLOW      ? "is much slower than the cluster's other links"
                                               : "loses many datagrams";
}

/* A dead node has no link to speak of. */
static void link_log_change(struct peer_table *peers, struct node_peer *peer)
{
    uint8_t named = peer->monitor.both & LEAT_TROUBLE_NAMED;
    bool is_dead = peer_is_dead(peers, peer, peer->monitor.inbound);
    if (peers->env->number != 0 || is_dead || named == peer->monitor.logged)
        return;
    peer->monitor.logged = named;
    if (named == 0)
        logger_line(peers->env->out, LEAT_LOG_INFO, "the link to node %u works again",
                    peer->node_id);
    else if (peer->via != 0)
        logger_line(peers->env->out, LEAT_LOG_WARNING,
                    "the link to node %u %s; sending through node %u", peer->node_id,
                    trouble_text(named), peers->all[peer->via - 1].node_id);
    else
        logger_line(peers->env->out, LEAT_LOG_WARNING, "the link to node %u %s", peer->node_id,
                    trouble_text(named));
}

/* Returns true if a rating is in doubt. */
static bool links_judge(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    bool is_in_doubt = false;
    monitor->avoided = monitor->confirmed = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (!peer_is_watched(peers, peer))
            continue;
        link_judge(peers, i);
        if (peer->monitor.both & LEAT_TROUBLE_AVOID)
            monitor->avoided |= leat_member_bit(peer->member);
        if (peer->monitor.both & LEAT_TROUBLE_CONFIRMED)
            monitor->confirmed |= leat_member_bit(peer->member);
        is_in_doubt |= !(peer->monitor.both & LEAT_TROUBLE_CUT) &&
                       leat_health_is_in_doubt(&peer->monitor.health);
    }
    return is_in_doubt;
}

/* ---- the tick ---- */

/* Its disk is bad, or most of its links are. */
static bool worker_is_sick(const struct peer_table *peers)
{
    unsigned links = 0, bad = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        if (peer->node_id == 0 || peer->is_client)
            continue;
        links++;
        bad += (peer->monitor.both & LEAT_TROUBLE_AVOID) != 0;
    }
    return 2 * bad > links || (peers->monitor.own.flags & LEAT_FITNESS_DISK_TROUBLES);
}

/* FT7. A fault that returns before the balancer could have acted is still the same one. */
static void relapses_count(struct peer_table *peers)
{
    struct node_monitor *monitor = &peers->monitor;
    uint64_t now_ns = peers->env->now_ns, after_ns = peers->env->config->placement.balance_after_ns;
    uint64_t well_ns = now_ns - monitor->sick_ns;
    if (worker_is_sick(peers)) {
        if (monitor->sick_ns == 0 || well_ns > RELAPSE_NS + (after_ns << RELAPSES_MAX))
            monitor->relapses = 0;
        else if (well_ns >= after_ns && monitor->relapses < RELAPSES_MAX)
            monitor->relapses++;
        monitor->sick_ns = now_ns;
        monitor->relapsed_until_ns = now_ns + (after_ns << monitor->relapses) - after_ns;
    }
    if (now_ns < monitor->relapsed_until_ns)
        monitor->own.flags |= LEAT_FITNESS_RELAPSED;
}

static void disk_log_change(struct peer_table *peers, uint32_t former_flags)
{
    static _Thread_local struct logger_rate rate;
    if (peers->monitor.own.flags & ~former_flags & LEAT_FITNESS_DISK_SLOW)
        logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                       "a write to this node's disk takes %u ms, and another node's takes %u ms",
                       peers->monitor.own.write_us / 1000,
                       peers->monitor.write_reference.value / 1000);
}

/* The reports that take one relay would share a long datagram with the relay's own. If that link's
 * MTU is small too, none would ever arrive. So they leave one by one while any takes a relay. */
static void reports_send(struct peer_table *peers, uint64_t trains)
{
    bool are_apart = false;
    for (unsigned i = 0; i < peers->count; i++)
        are_apart |= peers->all[i].node_id != 0 && peers->all[i].via != 0;
    if (are_apart)
        monitor_flush(peers);
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (!peer_is_watched(peers, peer) || peer->wire_version < LEAT_WIRE_VERSION_FITNESS)
            continue;
        monitor_send_reports(
            peers, i,
            trains >> i & 1 ? leat_train_ask(&peer->monitor.health, peers->env->now_ns) : 0);
        if (are_apart)
            monitor_flush(peers);
    }
}

__attribute__((noinline)) void monitor_tick(struct peer_table *peers, uint32_t disk_flags)
{
    struct node_monitor *monitor = &peers->monitor;
    uint64_t now_ns = peers->env->now_ns, tick_ns = monitor_tick_ns(peers);
    uint32_t former_flags = monitor->own.flags;
    monitor->due_ns = now_ns + tick_ns;
    monitor->trains_sent = 0;
    if (peers->env->draining) /* a node that stops no longer takes every message */
        return;
    measure_disk(peers);
    (void)median_link(peers, true, &monitor->own.loss_ppm);
    int median = median_link(peers, false, &monitor->own.train_ns);
    bool is_fresh = median >= 0 &&
                    now_ns - peers->all[median].monitor.health.measured_ns <= FRESH_TICKS * tick_ns;
    monitor->own.flags = disk_flags | (links_judge(peers) ? LEAT_FITNESS_TESTING : 0u) |
                         (is_fresh ? LEAT_FITNESS_FRESH : 0u) |
                         (monitor->slow_disk.is_bad ? LEAT_FITNESS_DISK_SLOW : 0u);
    relapses_count(peers);
    disk_log_change(peers, former_flags);
    bool anyone_tests = references_gather(peers) & LEAT_FITNESS_TESTING;
    for (unsigned i = 0; i < peers->count; i++) {
        if (!peer_is_watched(peers, &peers->all[i]))
            continue;
        relay_choose_route(peers, i);
        link_log_change(peers, &peers->all[i]);
    }
    reports_send(peers, monitor_choose_trains(peers, median, anyone_tests));
}
