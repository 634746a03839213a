/* SPDX-License-Identifier: Apache-2.0
 *
 * FITNESS messages. Each worker sends one on each of its links at every tick. See monitor.h.
 */
#include <string.h>

#include "base/compare.h"
#include "peers.h"

struct report_payload {
    struct leat_wire_times times;
    struct leat_wire_way ways[LEAT_PORT_PEERS_MAX];
};

/* ---- sending ---- */

/* FT5: the receiver is offered no route that leads through itself. */
static struct leat_wire_way way_for(const struct node_peer *peer, unsigned receiver)
{
    const struct monitor_peer *monitor = &peer->monitor;
    bool is_offered =
        !leat_estimate_is_never(monitor->way) &&
        (peer->via != 0 ? peer->via != receiver + 1 : !(monitor->both & LEAT_TROUBLE_NO_RELAY));
    return (struct leat_wire_way){.route = {.node_id = peer->node_id,
                                            .inbound = (uint8_t)monitor->inbound,
                                            .both = (uint8_t)monitor->both,
                                            .cost = is_offered ? monitor->hops : LEAT_ROUTE_NONE,
                                            .hops = monitor->hops},
                                  .least_us = monitor->way.least_us,
                                  .most_us = monitor->told_most_us,
                                  .inbound = (uint8_t)(monitor->inbound >> 8),
                                  .both = (uint8_t)(monitor->both >> 8),
                                  .is_troubled = monitor->way.is_troubled};
}

/* Returns the number of ways. That to the receiver comes first, so that it always fits. */
static uint32_t ways_list(const struct peer_table *peers, unsigned receiver,
                          struct report_payload *payload)
{
    uint32_t count = 0;
    for (unsigned turn = 0; turn < peers->count; turn++) {
        const struct node_peer *peer = &peers->all[(receiver + turn) % peers->count];
        const struct monitor_peer *monitor = &peer->monitor;
        if (peer->node_id == 0)
            continue;
        if (monitor->both == 0 && peer->via == 0 &&
            monitor->told_most_us <= monitor_noise_us(peers))
            payload->times.usual_us =
                (uint32_t)larger(payload->times.usual_us, monitor->told_most_us);
        else
            payload->ways[count++] = way_for(peer, receiver);
    }
    return count;
}

static struct leat_wire_times times_for(const struct peer_table *peers,
                                        const struct monitor_peer *monitor)
{
    const struct monitor_report *report = &monitor->report;
    uint64_t held_ns = peers->env->now_ns - report->heard_ns;
    bool is_recent = report->heard_ns != 0 && held_ns < MONITOR_REPORT_NS;
    return (struct leat_wire_times){.echo_ns = is_recent ? report->figures.sent_ns + held_ns : 0,
                                    .least_us = monitor->measured.least_us,
                                    .most_us = monitor->measured.most_us,
                                    .in_flight_bytes = peers->monitor.in_flight_bytes};
}

void monitor_send_reports(struct peer_table *peers, unsigned index, uint32_t train_bytes)
{
    const struct node_peer *receiver = &peers->all[index];
    struct leat_wire_fitness body = peers->monitor.own;
    struct report_payload payload;
    payload.times = times_for(peers, &receiver->monitor);
    uint32_t count = ways_list(peers, index, &payload);
    const uint32_t head_bytes = sizeof(payload.times), entry_bytes = sizeof(payload.ways[0]);
    uint32_t room = (path_datagram_bytes(peers, index) - head_bytes -
                     (uint32_t)(sizeof(struct leat_wire_header) + sizeof(body))) /
                    entry_bytes;
    body.sent_ns = peers->env->now_ns;
    body.flags |= count > room ? LEAT_FITNESS_INCOMPLETE : 0u;
    for (unsigned other = 0; other < receiver->worker_count; other++) {
        const struct node_link *link = &receiver->links[other];
        struct leat_wire_header header;
        if (!link->known || !link_is_needed(peers, receiver, other))
            continue;
        body.to_incarnation = link->incarnation;
        body.heartbeats = link->heartbeats_sent;
        body.train_bytes = other == monitor_worker(peers, receiver) ? train_bytes : 0;
        peers_header(peers, index, LEAT_WIRE_FITNESS, &header);
        header.version = LEAT_WIRE_VERSION_TIMES;
        peers_send_link(peers, index, other, &header, &body, sizeof(body), &payload,
                        head_bytes + (count < room ? count : room) * entry_bytes);
    }
}

/* ---- receiving ---- */

static void report_store_way(const struct peer_table *peers, struct monitor_report *report,
                             const struct leat_wire_way *way)
{
    int member = way->route.node_id != 0 ? peers_member_of(peers, way->route.node_id) : -1;
    if (member < 0)
        return;
    report->routes[member] = (struct monitor_route){
        .way = {way->least_us, (uint32_t)larger(way->least_us, way->most_us), way->is_troubled},
        .inbound = (uint16_t)(way->route.inbound | way->inbound << 8),
        .both = (uint16_t)(way->route.both | way->both << 8),
        .hops = way->route.hops,
        .is_offered = way->route.cost != LEAT_ROUTE_NONE};
}

static struct leat_wire_times report_store(const struct peer_table *peers,
                                           struct monitor_report *report,
                                           const struct leat_wire_view *view)
{
    struct leat_wire_times times;
    memcpy(&times, view->payload, sizeof(times));
    report->heard_ns = peers->env->now_ns;
    report->figures = *(const struct leat_wire_fitness *)view->body;
    report->link = (struct leat_estimate){.least_us = times.least_us, .most_us = times.most_us};
    for (unsigned member = 0; member < LEAT_NODES_MAX; member++)
        report->routes[member] = (struct monitor_route){
            .way = {.most_us = times.usual_us}, .hops = 1, .is_offered = true};
    struct leat_wire_way way;
    for (size_t at = sizeof(times); at < view->payload_bytes; at += sizeof(way)) {
        memcpy(&way, view->payload + at, sizeof(way));
        report_store_way(peers, report, &way);
    }
    return times;
}

void monitor_take_report(struct peer_table *peers, unsigned index,
                         const struct leat_wire_view *view)
{
    const struct leat_wire_fitness *body = view->body;
    struct node_peer *peer = &peers->all[index];
    unsigned other = view->header->worker;
    struct node_link *link = &peer->links[other];
    if (body->to_incarnation != peers->env->incarnation) {
        peers->env->drops[LEAT_WIRE_DROP_INCARNATION]++;
        return;
    }
    if (!peers_take_once(peers, link, view->header))
        return;
    peer->monitor.was_heard = true;
    link->fitness_flags = body->flags;
    link->write_us = (uint32_t)least(body->write_us, LEAT_ESTIMATE_UNKNOWN);
    if (body->train_bytes != 0)
        monitor_send_train(peers, index, other, body);
    if (other != monitor_worker(peers, peer))
        return;
    struct leat_wire_times times = report_store(peers, &peer->monitor.report, view);
    /* FT17: at the end whose clock is slow, the peer's wait can exceed the whole round trip. */
    if (times.echo_ns != 0)
        monitor_take_round_trip(peers, peer,
                                peers->env->now_ns - least(times.echo_ns, peers->env->now_ns),
                                times.in_flight_bytes);
    monitor_take_counts(peers, &peer->monitor, body->heartbeats, link->heartbeats_heard);
}
