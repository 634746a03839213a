/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes the samples of one link, and judges it from both ends' findings. See monitor.h.
 */
#include "base/compare.h"
#include "transport.h"

#define DISTANT_US 1000u /* of round trip */

static struct leat_meter_limits meter_limits(const struct peer_table *peers)
{
    return (struct leat_meter_limits){.now_ns = peers->env->now_ns,
                                      .memory_ns = worker_fault_memory_ns(peers->env),
                                      .noise_us = monitor_noise_us(peers)};
}

static uint32_t microseconds(uint64_t nanoseconds)
{
    return (uint32_t)least(nanoseconds / 1000, LEAT_ESTIMATE_UNKNOWN);
}

/* ---- samples ---- */

/* FT12: the queue is reckoned at the link's rate, and at most at the rate that is never slow. */
void monitor_take_round_trip(struct peer_table *peers, struct node_peer *peer,
                             uint64_t round_trip_ns, uint32_t peer_in_flight_bytes)
{
    const struct leat_meter_limits limits = meter_limits(peers);
    uint64_t unit_ns = larger(peer->monitor.health.least_ns, limits.noise_us * UINT64_C(1000));
    uint64_t bytes = (uint64_t)peers->monitor.in_flight_bytes + peer_in_flight_bytes;
    leat_meter_take_round_trip(
        &peer->monitor.meter, microseconds(round_trip_ns),
        microseconds(bytes / 1024 * unit_ns / (LEAT_TRAIN_UNIT_BYTES / 1024)), &limits);
}

/* A report travels behind the heartbeats that it counts. A late one counts fewer than the last.
 * FT13: a silence is an outage only if heartbeats were lost in it. A host that stalls loses none.
 */
void monitor_take_counts(struct peer_table *peers, struct monitor_peer *monitor,
                         uint32_t sent_total, uint32_t heard_total)
{
    const struct leat_config *config = peers->env->config;
    const struct leat_meter_limits limits = meter_limits(peers);
    int32_t sent = (int32_t)(sent_total - monitor->counted_sent);
    int32_t heard = (int32_t)(heard_total - monitor->counted_heard);
    if (monitor->is_counted && sent < 0)
        return;
    uint32_t lost = heard >= 0 && heard < sent ? (uint32_t)(sent - heard) : 0;
    monitor_hear_heartbeat(monitor, limits.now_ns);
    if (monitor->is_counted && monitor->silence_ns >= config->election_min_ns &&
        ((uint64_t)lost + 1) * config->heartbeat_ns >= config->election_min_ns)
        leat_meter_take_outage(&monitor->meter, monitor->silence_ns, &limits);
    else if (monitor->is_counted)
        leat_meter_take_heartbeats(&monitor->meter, (uint32_t)sent, lost, &limits);
    /* Heartbeats that have overtaken this report count for the next one. */
    monitor->counted_heard =
        monitor->is_counted ? monitor->counted_heard + (uint32_t)sent - lost : heard_total;
    monitor->is_counted = true;
    monitor->silence_ns = 0;
    monitor->counted_sent = sent_total;
}

/* For how long the window has held messages back, but no longer than a unit takes at this rate. */
static uint64_t link_lag_ns(const struct peer_table *peers, const struct leat_link *layer,
                            uint64_t delivered)
{
    const struct leat_link_sender *out = &layer->out;
    if (out->floor == out->next || out->limited_end - out->floor - 1 >= out->next - out->floor)
        return 0;
    return least(peers->env->now_ns - out->busy_ns,
                 monitor_tick_ns(peers) * LEAT_TRAIN_UNIT_BYTES /
                     (larger(delivered, 1) * layer->config.datagram_bytes));
}

/* FT20. All links of a port may be busy, so each has only its share of what the trains show. */
static bool link_is_light(const struct peer_table *peers, const struct node_peer *peer,
                          const struct leat_link *layer, uint64_t delivered)
{
    uint64_t share_ns =
        (uint64_t)peer->monitor.health.least_ns * LEAT_FITNESS_TIMES * peers->cluster_size;
    uint64_t unit_us = larger(share_ns / 1000, MONITOR_NOISE_SHARED_US);
    uint64_t busy_us = delivered * layer->config.datagram_bytes * unit_us / LEAT_TRAIN_UNIT_BYTES;
    return busy_us < monitor_tick_ns(peers) / 1000;
}

/* FT12: losses behind a wide window, and lag on a sound link, come from this worker's own load. */
static void link_take_traffic(struct peer_table *peers, struct node_peer *peer)
{
    struct monitor_peer *monitor = &peer->monitor;
    const struct leat_meter_limits limits = meter_limits(peers);
    const struct leat_link *layer = peer->links[monitor_worker(peers, peer)].layer;
    if (!layer)
        return;
    uint32_t sent = (uint32_t)layer->sent_total - monitor->layer_sent;
    uint32_t lost = (uint32_t)least((uint32_t)layer->lost_total - monitor->layer_lost, sent);
    bool is_direct = peer->via == 0 && monitor->was_direct && monitor->silent_ticks == 0;
    bool is_troubled =
        monitor->both & (LEAT_TROUBLE_SLOW | LEAT_TROUBLE_LOSSY | LEAT_TROUBLE_LIMITED);
    monitor->layer_sent = (uint32_t)layer->sent_total;
    monitor->layer_lost = (uint32_t)layer->lost_total;
    monitor->was_direct = peer->via == 0 && monitor->silent_ticks == 0;
    bool is_relayed = peer->via != 0 && peer->via == monitor->counted_via;
    monitor->counted_via = peer->via;
    uint32_t lag_us = microseconds(link_lag_ns(peers, layer, sent - lost));
    if ((is_direct || is_relayed) && link_is_light(peers, peer, layer, sent - lost))
        leat_meter_take_light_traffic(is_direct ? &monitor->meter : &monitor->detour, sent, lost,
                                      &limits);
    lost = layer->window.bytes <= LEAT_HARMLESS_BYTES ? lost : 0;
    leat_meter_take_traffic(&monitor->meter, is_direct ? sent : 0, is_direct ? lost : 0,
                            is_direct && is_troubled ? lag_us : 0, &limits);
    /* FT15: a relay's links looked sound while they were idle, and may have the same limit. */
    is_troubled = leat_memory_holds(&monitor->detour.loss, limits.now_ns);
    leat_meter_take_traffic(&monitor->detour, is_relayed ? sent : 0, is_relayed ? lost : 0,
                            is_relayed && is_troubled ? lag_us : 0, &limits);
}

/* ---- judging ---- */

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

static unsigned link_inbound(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    struct monitor_peer *monitor = &peer->monitor;
    unsigned troubles = relay_is_possible(peers, index) ? 0 : LEAT_TROUBLE_NO_RELAY;
    bool is_silent = link_is_silent(peers, monitor);
    link_take_traffic(peers, peer);
    if (is_silent)
        return troubles | LEAT_TROUBLE_CUT | LEAT_TROUBLE_AVOID;
    bool may_be_slower = monitor->meter.best_us > DISTANT_US || peer->is_client || peers->is_client;
    return troubles | leat_health_troubles(&monitor->health, may_be_slower) |
           leat_meter_troubles(&monitor->meter, peers->env->now_ns);
}

void monitor_judge_link(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    struct monitor_peer *monitor = &peer->monitor;
    const struct monitor_report *report = monitor_report_of(peers, peer);
    unsigned inbound = link_inbound(peers, index);
    unsigned outbound = report ? report->routes[peers->env->self].inbound : 0;
    /* A peer that has never heard this node cannot report that. It still takes a relay. */
    if (!report && monitor->relayed_ns != 0 &&
        peers->env->now_ns - monitor->relayed_ns < MONITOR_REPORT_NS)
        outbound = LEAT_TROUBLE_CUT | LEAT_TROUBLE_AVOID;
    monitor->inbound = (uint16_t)inbound;
    monitor->both = (uint16_t)(inbound | outbound);
    monitor->measured = leat_meter_estimate(&monitor->meter, &monitor->health, peers->env->now_ns);
    monitor->link =
        report ? leat_estimate_worse(monitor->measured, report->link) : monitor->measured;
    /* FT17. A round trip includes a wait that the other end has timed. If their clocks differ in
     * rate, as while one is slewed, it is too long at one end and too short at the other. */
    if (report) {
        monitor->both &= (uint16_t)((inbound & outbound) | ~(unsigned)LEAT_TROUBLE_LATE);
        if (!(monitor->both & LEAT_TROUBLE_AVOID))
            monitor->link.least_us =
                (uint32_t)least(monitor->measured.least_us, report->link.least_us);
    }
    monitor->link.is_troubled = monitor->both & LEAT_TROUBLE_AVOID;
    if (monitor->link.is_troubled)
        monitor->both &= (uint16_t)~LEAT_TROUBLE_SUSPECT;
    if (monitor->both & LEAT_TROUBLE_CUT)
        monitor->link = LEAT_NO_WAY;
    else
        monitor->uncut_ns = peers->env->now_ns;
}

/* ---- the log for people ---- */

static const char *trouble_text(unsigned troubles)
{
    return troubles & LEAT_TROUBLE_CUT         ? "is cut"
           : troubles & LEAT_TROUBLE_SMALL_MTU ? "loses long datagrams: check the path's MTU"
           : troubles & LEAT_TROUBLE_SLOW      ? "is much slower than the cluster's other links"
           : troubles & LEAT_TROUBLE_LOSSY     ? "loses many datagrams"
           : troubles & LEAT_TROUBLE_FLAPPING  ? "goes down again and again"
           : troubles & LEAT_TROUBLE_LIMITED   ? "loses datagrams under load"
                                               : "has a much longer round trip than it had";
}

/* A dead node has no link to speak of. */
void monitor_log_link(struct peer_table *peers, struct node_peer *peer)
{
    uint16_t named = peer->monitor.both & (LEAT_TROUBLE_NAMED | LEAT_TROUBLE_WARNED);
    bool is_dead = (peer->monitor.inbound & LEAT_TROUBLE_CUT) &&
                   peers_silent_ns(peers, peer) > 2 * peers->env->config->heartbeat_ns;
    if (peers->env->number != 0 || is_dead ||
        (named == peer->monitor.logged && (named == 0 || peer->via == peer->monitor.logged_via)))
        return;
    peer->monitor.logged = named;
    peer->monitor.logged_via = peer->via;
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
