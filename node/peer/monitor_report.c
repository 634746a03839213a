/* SPDX-License-Identifier: Apache-2.0
 *
 * FITNESS messages. Each worker sends one on each of its links at every tick. See monitor.h.
 */
#include "peers.h"

#define REPORT_NS      2000000000u /* for which a report counts */
#define LOSS_SAMPLE_NS 250000000u

static const struct monitor_route usual_route = {.cost = 1, .hops = 1};

const struct monitor_report *monitor_report_of(const struct peer_table *peers,
                                               const struct node_peer *peer)
{
    const struct monitor_report *report = &peer->monitor.report;
    bool is_current = report->heard_ns != 0 && !(peer->monitor.inbound & LEAT_TROUBLE_CUT) &&
                      peers->env->now_ns - report->heard_ns < REPORT_NS;
    return is_current ? report : NULL;
}

/* ---- sending ---- */

/* FT5: the receiver is offered no route that leads through itself. */
static struct leat_wire_route route_for(const struct node_peer *peer, unsigned receiver)
{
    const struct monitor_peer *monitor = &peer->monitor;
    bool is_offered =
        peer->via != 0 ? peer->via != receiver + 1 : !(monitor->both & LEAT_TROUBLE_NO_RELAY);
    return (struct leat_wire_route){.node_id = peer->node_id,
                                    .inbound = monitor->inbound,
                                    .both = monitor->both,
                                    .cost = is_offered ? monitor->cost : LEAT_ROUTE_NONE,
                                    .hops = monitor->hops};
}

void monitor_send_reports(struct peer_table *peers, unsigned index, uint32_t train_bytes)
{
    const struct node_peer *receiver = &peers->all[index];
    struct leat_wire_route routes[LEAT_PORT_PEERS_MAX];
    struct leat_wire_fitness body = peers->monitor.own;
    uint32_t count = 0, room = (path_datagram_bytes(peers, index) -
                                (uint32_t)(sizeof(struct leat_wire_header) + sizeof(body))) /
                               (uint32_t)sizeof(routes[0]);
    for (unsigned i = 0; i < peers->count; i++) {
        if (peers->all[i].node_id == 0 || peers->all[i].monitor.both == 0)
            continue;
        routes[count] = route_for(&peers->all[i], index);
        if (i == index) { /* it comes first, so that it always fits */
            const struct leat_wire_route first = routes[0];
            routes[0] = routes[count];
            routes[count] = first;
        }
        count++;
    }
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
        header.version = LEAT_WIRE_VERSION_FITNESS;
        peers_send_link(peers, index, other, &header, &body, sizeof(body), routes,
                        (count < room ? count : room) * (uint32_t)sizeof(routes[0]));
    }
}

/* ---- receiving ---- */

static void report_store(const struct peer_table *peers, struct monitor_report *report,
                         const struct leat_wire_view *view)
{
    const struct leat_wire_route *routes = (const void *)view->payload;
    report->heard_ns = peers->env->now_ns;
    report->figures = *(const struct leat_wire_fitness *)view->body;
    report->avoided = 0;
    for (unsigned member = 0; member < LEAT_NODES_MAX; member++)
        report->routes[member] = usual_route;
    for (uint32_t i = 0; i < view->payload_bytes / sizeof(*routes); i++) {
        int member = routes[i].node_id != 0 ? peers_member_of(peers, routes[i].node_id) : -1;
        if (member < 0)
            continue;
        report->routes[member] = (struct monitor_route){routes[i].inbound, routes[i].both,
                                                        routes[i].cost, routes[i].hops};
        if (routes[i].both & LEAT_TROUBLE_AVOID)
            report->avoided |= leat_member_bit((unsigned)member);
    }
}

/* A report travels behind the heartbeats that it counts. A late one counts fewer than the last. */
static void report_count_loss(struct peer_table *peers, struct monitor_peer *monitor,
                              uint32_t sent_total, uint32_t heard_total)
{
    int32_t sent = (int32_t)(sent_total - monitor->counted_sent);
    if (monitor->counted_ns != 0) {
        if (sent < (int32_t)LEAT_LOSS_SAMPLE_MIN ||
            peers->env->now_ns - monitor->counted_ns < LOSS_SAMPLE_NS)
            return;
        leat_health_take_loss(&monitor->health, (uint32_t)sent,
                              heard_total - monitor->counted_heard,
                              peers->monitor.loss_reference_ppm);
    }
    monitor->counted_ns = peers->env->now_ns;
    monitor->counted_sent = sent_total;
    monitor->counted_heard = heard_total;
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
    if (body->train_bytes != 0)
        monitor_send_train(peers, index, other, body);
    if (other != monitor_worker(peers, peer))
        return;
    report_store(peers, &peer->monitor.report, view);
    report_count_loss(peers, &peer->monitor, body->heartbeats, link->heartbeats_heard);
}
