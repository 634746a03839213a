/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a LOGS message: short APPENDs and acknowledgements of several logs, which share
 * one header and its checks. Each item is followed by its bytes of the log. Pure functions.
 * Tests: tests/dataplane/test_wire.c.
 */
#ifndef LEAT_DATAPLANE_WIRE_ITEMS_H
#define LEAT_DATAPLANE_WIRE_ITEMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/message.h"
#include "dataplane/wire.h"

/* Packed, because it is read where it lies in a datagram, at any address. */
struct __attribute__((packed)) leat_wire_item {
    uint32_t log_id;
    uint32_t log_generation;
    uint32_t term;
    uint8_t kind;           /* LEAT_MESSAGE_APPEND or LEAT_MESSAGE_APPEND_ACK */
    uint8_t flags;          /* enum leat_message_flag */
    uint16_t payload_bytes; /* a multiple of LEAT_WIRE_ALIGN; 0 in an acknowledgement */
    uint32_t from_name;
    uint32_t to_name;
    uint64_t position;    /* APPEND: begin_pos. Acknowledgement: memory_pos */
    uint64_t durable_pos; /* 0 in an APPEND */
    uint64_t commit_r;
    uint64_t commit_d;
    uint64_t round;
};
_Static_assert(sizeof(struct leat_wire_item) == 64, "no padding");

/* An item has no place for a request number. */
static inline bool leat_wire_item_can_hold(const struct leat_message *message)
{
    return message->kind == LEAT_MESSAGE_APPEND_ACK ||
           (message->kind == LEAT_MESSAGE_APPEND && message->request == 0);
}

static inline void leat_wire_item_fill(const struct leat_message *message, uint32_t log_id,
                                       uint32_t log_generation, struct leat_wire_item *ret_item)
{
    bool is_append = message->kind == LEAT_MESSAGE_APPEND;
    *ret_item = (struct leat_wire_item){
        .log_id = log_id,
        .log_generation = log_generation,
        .term = message->term,
        .kind = message->kind,
        .flags = message->flags,
        .payload_bytes = (uint16_t)(message->end_pos - message->begin_pos),
        .from_name = message->from_name,
        .to_name = message->to_name,
        .position = is_append ? message->begin_pos : message->memory_pos,
        .durable_pos = is_append ? 0 : message->durable_pos,
        .commit_r = message->commit_r,
        .commit_d = message->commit_d,
        .round = message->round,
    };
}

/* All but the members' indexes and incarnations, which are the same for every item. */
static inline void leat_wire_item_expand(const struct leat_wire_item *item,
                                         struct leat_message *message)
{
    bool is_append = item->kind == LEAT_MESSAGE_APPEND;
    message->kind = item->kind;
    message->flags = item->flags;
    message->term = item->term;
    message->from_name = item->from_name;
    message->to_name = item->to_name;
    message->begin_pos = is_append ? item->position : 0;
    message->end_pos = message->begin_pos + item->payload_bytes;
    message->memory_pos = is_append ? 0 : item->position;
    message->durable_pos = item->durable_pos;
    message->commit_r = item->commit_r;
    message->commit_d = item->commit_d;
    message->round = item->round;
}

static inline uint32_t leat_wire_item_extent(const struct leat_wire_item *item)
{
    return (uint32_t)sizeof(*item) + item->payload_bytes;
}

/* `at` is 0, or the sum of the extents of the items before. */
static inline const struct leat_wire_item *leat_wire_item_at(const void *payload, uint32_t at)
{
    return (const void *)((const uint8_t *)payload + at);
}

#endif
