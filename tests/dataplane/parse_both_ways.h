/* SPDX-License-Identifier: Apache-2.0
 *
 * leat_wire_parse(), with a check that an unaligned copy of the message has the same result.
 */
#ifndef LEAT_TESTS_PARSE_BOTH_WAYS_H
#define LEAT_TESTS_PARSE_BOTH_WAYS_H

#include "../unit_test.h"
#include "dataplane/wire.h"

static inline int parse_both_ways(const void *bytes, uint32_t length,
                                  const struct leat_uuid *cluster, uint32_t self_node,
                                  struct leat_wire_view *view)
{
    static struct leat_wire_room room;
    static unsigned turn;
    struct leat_wire_view other;
    unsigned shift = 1 + turn++ % 7;
    uint8_t *shifted = malloc(shift + length);
    assert_non_null(shifted);
    memcpy(shifted + shift, bytes, length);
    int drop = leat_wire_parse(bytes, length, cluster, self_node, view);
    assert_int_equal(
        leat_wire_parse_unaligned(shifted + shift, length, cluster, self_node, &room, &other),
        drop);
    assert_int_equal(other.extent_bytes, view->extent_bytes);
    if (drop < 0) {
        size_t head_bytes = sizeof(*view->header) + view->header->body_bytes;
        unsigned kind = view->header->kind;
        bool stays = kind == LEAT_WIRE_LOG
                         ? ((const struct leat_message *)view->body)->kind == LEAT_MESSAGE_APPEND
                         : kind == LEAT_WIRE_LOGS || kind == LEAT_WIRE_FORWARD ||
                               kind == LEAT_WIRE_REPAIR_DATA;
        assert_memory_equal(other.header, view->header, head_bytes);
        assert_ptr_equal(other.body, other.header + 1);
        assert_ptr_equal(other.payload, (stays ? shifted + shift : room.bytes) + head_bytes);
        assert_int_equal(other.payload_bytes, view->payload_bytes);
        assert_memory_equal(other.payload, view->payload, view->payload_bytes);
    }
    free(shifted);
    return drop;
}

#endif
