/* SPDX-License-Identifier: Apache-2.0
 *
 * See transport.h.
 */
#include "transport.h"

#include <string.h>

void transport_open(struct peer_table *peers, struct transport_memory *memory)
{
    uint32_t buffer_bytes = (peers->env->config->mtu_bytes + 63u) & ~63u;
    peers->transport.memory = memory;
    if (peers->env->number == 0)
        peers->transport.port = &peers->transport.own_port;
    peers->transport.port->workers[peers->env->number] = &peers->transport.live;
    peers->transport.pool =
        (struct leat_link_pool){.bytes = memory->pool,
                                .buffer_bytes = buffer_bytes,
                                .free_count = (uint16_t)(TRANSPORT_POOL_BYTES / buffer_bytes)};
}

void transport_reset(struct peer_table *peers, unsigned peer, unsigned other)
{
    struct node_link *link = &peers->all[peer].links[other];
    const struct leat_config *node = peers->env->config;
    const struct leat_link_config config = {.pool = &peers->transport.pool,
                                            .datagram_bytes = node->mtu_bytes,
                                            .heartbeat_ns = node->heartbeat_ns,
                                            .queue_ns = node->election_min_ns / 4};
    if (!link->layer) {
        link->layer = &peers->transport.memory->links[peer][other];
        link->layer->sent_total = link->layer->lost_total = 0;
    }
    link->peer_bit = 1ULL << peer;
    link->is_reliable = link->is_timed = false;
    leat_link_reset(link->layer, &config, (uint32_t)peers->all[peer].sent_count);
}

/* ---- sending ---- */

struct leat_link_trailer *transport_stamp(struct node_link *link, struct leat_wire_header *header)
{
    struct leat_link_trailer *trailer = (void *)((uint8_t *)(header + 1) + header->body_bytes);
    header->version = LEAT_WIRE_VERSION_LINK;
    header->body_bytes += sizeof(*trailer);
    leat_link_stamp(link->layer, trailer);
    return trailer;
}

struct leat_link_entry *transport_track(struct peer_table *peers, struct node_link *link,
                                        struct leat_wire_header *header, enum leat_link_share share)
{
    struct leat_link_trailer *trailer = transport_stamp(link, header);
    if (!link->is_timed) {
        link->is_timed = true;
        transport_wake(peers, link, 0);
    }
    if (share == LEAT_LINK_BULK)
        transport_charge_bulk(peers, transport_bytes(header));
    return leat_link_track(link->layer, peers->env->now_ns, (uint32_t)header->number,
                           transport_bytes(header), share, trailer);
}

static void message_copy(uint8_t *to, const struct leat_wire_header *header, const void *payload)
{
    size_t head_bytes = sizeof(*header) + header->body_bytes;
    memcpy(to, header, head_bytes);
    if (header->payload_bytes > 0)
        memcpy(to + head_bytes, payload, header->payload_bytes);
}

__attribute__((noinline)) void transport_keep(struct peer_table *peers, struct node_link *link,
                                              struct leat_wire_header *header, const void *payload,
                                              enum leat_link_share share)
{
    struct leat_link_entry *entry = transport_track(peers, link, header, share);
    if (!entry)
        return;
    entry->copy = leat_link_buffer_take(link->layer, transport_bytes(header));
    if (entry->copy != 0)
        message_copy(leat_link_buffer(link->layer, entry->copy), header, payload);
}

/* ---- receiving ---- */

struct leat_wire_view transport_view(const struct node_link *link, uint16_t buffer)
{
    const struct leat_wire_header *header = (const void *)leat_link_buffer(link->layer, buffer);
    return (struct leat_wire_view){.header = header,
                                   .body = header + 1,
                                   .payload = (const uint8_t *)(header + 1) + header->body_bytes,
                                   .payload_bytes = header->payload_bytes};
}

__attribute__((noinline)) static void transport_hold(struct leat_link *layer, uint32_t sequence,
                                                     const struct leat_wire_view *view)
{
    uint8_t *room = leat_link_hold(layer, sequence, transport_bytes(view->header));
    if (room)
        message_copy(room, view->header, view->payload);
}

bool transport_take(struct peer_table *peers, struct node_link *link,
                    const struct leat_wire_view *view)
{
    const struct leat_link_trailer *trailer = leat_wire_trailer(view->header);
    struct leat_link *layer = link->layer;
    link->is_reliable = true;
    if (trailer->flags & LEAT_LINK_ACKS) {
        bool was_awaiting = layer->out.is_awaiting;
        leat_link_take_ack(layer, peers->env->now_ns, trailer->acked);
        if (peers->env->waitset && was_awaiting && !layer->out.is_awaiting)
            transport_wake(peers, link, peers->env->now_ns); /* a stale timer would end a sleep */
        if (view->header->kind == LEAT_WIRE_LINK && !(trailer->flags & LEAT_LINK_RELIABLE)) {
            leat_link_take_report(layer, peers->env->now_ns, trailer->acked, view->body,
                                  (const void *)view->payload, view->payload_bytes / 8);
            transport_wake(peers, link, 0);
        }
    }
    enum leat_link_verdict verdict =
        leat_link_receive(layer, trailer, view->header->number == link->taken.newest);
    if ((layer->in.owes | layer->out.lost_count) != 0)
        transport_wake(peers, link, 0);
    if (verdict == LEAT_LINK_EARLY)
        transport_hold(layer, trailer->sequence, view);
    return verdict == LEAT_LINK_TAKE;
}
