/* SPDX-License-Identifier: Apache-2.0
 *
 * Collects the short messages of a pass's logs into one LOGS message for each peer, so that a
 * journal record is acknowledged once, whatever number of logs it holds. Nothing is kept beyond the
 * pass. Worker's thread. Tests: tests/node/test_items.c, tests/sim/.
 */
#include <string.h>

#include "base/assert.h"
#include "transport.h"

/* A longer payload costs more to copy and checksum than a header of its own does. */
#define ITEM_PAYLOAD_BYTES_MAX 1536u

struct logs_head {
    struct leat_wire_header header;
    struct leat_wire_logs body;
    struct leat_link_trailer trailer;
};

__attribute__((noinline)) static void items_send(struct peer_table *peers, unsigned index)
{
    struct node_items *items = &peers->all[index].items;
    struct logs_head head = {.body = {.to_incarnation = items->to_incarnation}};
    LEAT_ASSERT(items->used_bytes > 0);
    peers_header(peers, index, LEAT_WIRE_LOGS, &head.header);
    head.header.version = LEAT_WIRE_VERSION_RELAY;
    head.header.body_bytes = sizeof(head.body);
    head.header.payload_bytes = items->used_bytes;
    struct node_link *link = &peers->all[index].links[items->worker];
    if (link->is_reliable && items->has_appends)
        transport_keep(peers, link, &head.header, items->bytes, LEAT_LINK_LOG);
    else if (link->is_reliable)
        (void)transport_stamp(link, &head.header);
    if (link->is_reliable && items->has_records)
        transport_sent_records(peers, link, &head.header);
    items->has_appends = items->has_records = false;
    peers_transmit(peers, index, items->worker, &head.header, items->bytes, LEAT_PORT_NO_ARENA, 0);
    items->used_bytes = items->room_bytes = 0;
    peers->has_items &= ~(1ULL << index);
}

/* Sends what was collected. False: not even an empty message would hold so many bytes. */
__attribute__((noinline)) static bool items_begin(struct peer_table *peers, unsigned index,
                                                  unsigned worker, uint64_t to_incarnation,
                                                  uint32_t item_bytes)
{
    struct node_items *items = &peers->all[index].items;
    if (items->used_bytes > 0)
        items_send(peers, index);
    uint32_t room_bytes = path_datagram_bytes(peers, index) - (uint32_t)sizeof(struct logs_head);
    if (room_bytes > sizeof(items->bytes))
        room_bytes = sizeof(items->bytes);
    if (item_bytes > room_bytes)
        return false;
    items->room_bytes = room_bytes;
    items->worker = worker;
    items->to_incarnation = to_incarnation;
    peers->has_items |= 1ULL << index;
    return true;
}

void items_make_way(struct peer_table *peers, unsigned index, uint32_t log_id)
{
    const struct node_items *items = &peers->all[index].items;
    if (items->used_bytes > 0 && items->last_log_id == log_id)
        items_send(peers, index);
}

bool items_add(struct peer_table *peers, unsigned index, uint32_t log_id, uint32_t log_generation,
               const struct leat_message *message, const void *payload)
{
    struct node_peer *peer = &peers->all[index];
    struct node_items *items = &peer->items;
    uint64_t payload_bytes = message->end_pos - message->begin_pos;
    if (!leat_wire_item_can_hold(message) || payload_bytes > ITEM_PAYLOAD_BYTES_MAX) {
        items_make_way(peers, index, log_id);
        return false;
    }
    unsigned worker = peers_worker_of(peer, log_id);
    uint32_t item_bytes = (uint32_t)(sizeof(struct leat_wire_item) + payload_bytes);
    bool fits = items->used_bytes + item_bytes <= items->room_bytes && items->worker == worker &&
                items->to_incarnation == message->to_incarnation;
    if (!fits && !items_begin(peers, index, worker, message->to_incarnation, item_bytes))
        return false;
    struct leat_wire_item *item = (void *)(items->bytes + items->used_bytes);
    leat_wire_item_fill(message, log_id, log_generation, item);
    if (payload_bytes > 0)
        memcpy(item + 1, payload, payload_bytes);
    items->used_bytes += item_bytes;
    items->last_log_id = log_id;
    items->has_appends |= message->kind == LEAT_MESSAGE_APPEND;
    items->has_records |= message->kind == LEAT_MESSAGE_APPEND && payload_bytes > 0;
    return true;
}

void items_flush(struct peer_table *peers)
{
    while (peers->has_items != 0)
        items_send(peers, (unsigned)__builtin_ctzll(peers->has_items));
    peers->collects_items = false;
}
