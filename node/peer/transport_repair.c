/* SPDX-License-Identifier: Apache-2.0
 *
 * What the link layer sends by itself. See transport.h.
 */
#include "base/compare.h"
#include "transport.h"

#include <string.h>

#include "base/assert.h"

/* LK6: a padded probe takes the place of a message that was lost so often. If the probe is lost
 * until the second count, the path is short. */
#define LOSSES_UNTIL_PROBE 8u
#define LOSSES_UNTIL_SHORT 16u
#define REPAIR_RETRY_NS    50000u /* in front of a full port */

struct link_head {
    struct leat_wire_header header;
    struct leat_link_report report;
    struct leat_link_trailer trailer;
};

static const uint8_t padding[LEAT_PORT_MTU_MAX];

/* ---- repairs, pings and reports ---- */

static uint32_t probe_bytes(struct peer_table *peers, unsigned peer)
{
    return path_datagram_bytes(peers, peer) - (uint32_t)sizeof(struct link_head);
}

/* A message that cannot be sent again leaves its sequence to an empty one. */
static void transport_repair(struct peer_table *peers, unsigned peer, unsigned other,
                             uint32_t sequence, transport_rebuild *rebuild, void *context)
{
    struct node_link *link = &peers->all[peer].links[other];
    struct leat_link_entry *entry = leat_link_entry(link->layer, sequence);
    struct transport_head head = {0};
    const void *payload = NULL;
    if (entry->losses >= LOSSES_UNTIL_SHORT && sequence == link->layer->out.floor)
        path_shorten(peers, peer);
    peers_header(peers, peer, LEAT_WIRE_LINK, &head.header);
    uint64_t number = head.header.number;
    bool is_probe = entry->losses >= LOSSES_UNTIL_PROBE && !peers->all[peer].is_short;
    bool may_repeat =
        entry->losses < LOSSES_UNTIL_PROBE && entry->bytes <= path_datagram_bytes(peers, peer);
    if (may_repeat && entry->copy != 0) {
        struct leat_wire_view view = transport_view(link, entry->copy);
        LEAT_ASSERT(sizeof(head.header) + view.header->body_bytes <= sizeof(head));
        memcpy(&head, view.header, sizeof(head.header) + view.header->body_bytes);
        payload = view.payload;
    } else if (may_repeat && entry->term != 0) {
        payload = rebuild(context, peer, entry, &head);
    }
    if (!payload) {
        if (entry->copy != 0)
            leat_link_buffer_give(link->layer, entry->copy);
        entry->term = entry->copy = 0;
        head.header.body_bytes = sizeof(struct link_head) - sizeof(head.header);
        head.header.payload_bytes = is_probe ? probe_bytes(peers, peer) : 0;
        payload = padding;
    }
    head.header.version = LEAT_WIRE_VERSION_LINK;
    head.header.number = number;
    struct leat_link_trailer trailer;
    leat_link_repair(link->layer, peers->env->now_ns, sequence, (uint32_t)number,
                     transport_bytes(&head.header), &trailer);
    memcpy((uint8_t *)&head + sizeof(head.header) + head.header.body_bytes - sizeof(trailer),
           &trailer, sizeof(trailer));
    peers_transmit(peers, peer, other, &head.header, payload, LEAT_PORT_NO_ARENA, 0);
}

static void transport_report(struct peer_table *peers, unsigned peer, unsigned other, bool pings)
{
    struct node_link *link = &peers->all[peer].links[other];
    uint64_t words[LEAT_LINK_REPORT_WORDS];
    struct link_head head;
    peers_header(peers, peer, LEAT_WIRE_LINK, &head.header);
    head.header.body_bytes = sizeof(head.report);
    head.header.payload_bytes =
        8 * leat_link_report(link->layer, (uint32_t)link->taken.newest, &head.report, words);
    transport_stamp(link, &head.header)->flags |= pings ? LEAT_LINK_PING : 0;
    peers_transmit(peers, peer, other, &head.header, words, LEAT_PORT_NO_ARENA, 0);
}

static void transport_tick_link(struct peer_table *peers, unsigned peer, unsigned other,
                                bool ends_pass, transport_rebuild *rebuild, void *context)
{
    struct node_link *link = &peers->all[peer].links[other];
    struct leat_link *layer = link->layer;
    uint64_t now_ns = peers->env->now_ns;
    enum leat_link_timeout timeout = ends_pass ? leat_link_tick(layer, now_ns) : LEAT_LINK_WAITS;
    if (!link->known) {
        transport_reset(peers, peer, other);
        return;
    }
    for (uint32_t sequence = layer->out.floor; leat_link_next_lost(layer, now_ns, &sequence);) {
        if (leat_port_is_full(peers->env->port, peers_next_hop(peers, peer))) {
            transport_wake(peers, link, now_ns + REPAIR_RETRY_NS);
            break;
        }
        transport_repair(peers, peer, other, sequence, rebuild, context);
    }
    if (!ends_pass)
        return;
    if (layer->in.owes != 0 || timeout == LEAT_LINK_PROBES)
        transport_report(peers, peer, other, timeout == LEAT_LINK_PROBES);
    uint64_t due_ns = leat_link_deadline_ns(layer, now_ns);
    link->is_timed = due_ns != UINT64_MAX;
    if (link->is_timed)
        transport_wake(peers, link, due_ns);
}

void transport_tick(struct peer_table *peers, bool ends_pass, transport_rebuild *rebuild,
                    void *context)
{
    uint64_t left = peers->transport.busy;
    if (ends_pass) {
        peers->transport.busy = 0;
        peers->transport.due_ns = UINT64_MAX;
    }
    while (left != 0) {
        unsigned peer = leat_member_take(&left);
        for (unsigned other = 0; other < peers->all[peer].worker_count; other++) {
            const struct node_link *link = &peers->all[peer].links[other];
            if (link->is_reliable && (ends_pass || link->layer->out.lost_count > 0))
                transport_tick_link(peers, peer, other, ends_pass, rebuild, context);
        }
    }
}

/* ---- the path ---- */

void transport_doubt_path(struct peer_table *peers, unsigned peer, unsigned other)
{
    struct node_link *link = &peers->all[peer].links[other];
    struct link_head head = {0};
    if (!link->is_reliable || peers->all[peer].is_short ||
        !transport_has_passed(link, link->probe_mark))
        return;
    peers_header(peers, peer, LEAT_WIRE_LINK, &head.header);
    head.header.body_bytes = sizeof(head.report);
    head.header.payload_bytes = probe_bytes(peers, peer);
    transport_keep(peers, link, &head.header, padding, LEAT_LINK_REQUEST);
    link->probe_mark = transport_mark(link);
    if (head.trailer.flags & LEAT_LINK_RELIABLE)
        peers_transmit(peers, peer, other, &head.header, padding, LEAT_PORT_NO_ARENA, 0);
}

uint64_t transport_majority_rtt_ns(const struct peer_table *peers)
{
    uint64_t sorted[LEAT_NODES_MAX] = {0}; /* this node is the first */
    unsigned count = 1;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        const struct node_link *link = &peer->links[peers_worker_of(peer, peers->env->number)];
        if (!link->known || !link->layer || peer->is_client || !peers_is_live(peers, peer) ||
            (link->fitness_flags & LEAT_FITNESS_DISK_TROUBLES)) /* its vote would come late */
            continue;
        /* The link layer's minimum learns late that a path has become longer. */
        uint64_t trip_ns =
            larger(link->layer->window.rtt.min_ns, monitor_wait_ns(peer->monitor.way));
        unsigned at = count++;
        for (; at > 1 && sorted[at - 1] > trip_ns; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = trip_ns;
    }
    return sorted[peers->cluster_size / 2 < count ? peers->cluster_size / 2 : count - 1];
}
