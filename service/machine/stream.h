/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's replies and events while it uses a ring: one stream of bytes, which starts at
 * position 0 for each ring (SD3). Every machine produces the same stream. The caller gets it from
 * the ring, and the rest of it from the log (docs/internals/service-format.md).
 */
#ifndef LEAT_SERVICE_STREAM_H
#define LEAT_SERVICE_STREAM_H

#include "machine/queue.h"
#include "machine/record.h"

/* The key and the value follow, then zeros up to a multiple of 8, and then a hash of the stream so
 * far and of its commands. */
struct stream_item {
    uint8_t kind; /* TAG_REPLY or TAG_EVENT */
    uint8_t has_key;
    int16_t error;
    uint32_t key_bytes;
    uint64_t value_bytes;
    uint64_t number; /* of the call. Of an event: how far it lies behind the TAG_RING_BEGIN */
};

/* The value of TAG_ACK and TAG_USE_LOG: how far the caller has read. */
struct acknowledgement {
    uint64_t ring;
    uint64_t position, hash; /* the hash is the 8 bytes before the position */
    uint64_t number;         /* of the last reply */
};

_Static_assert(sizeof(struct stream_item) == 24 && sizeof(struct acknowledgement) == 32,
               "stored formats");

static inline size_t stream_item_extent(const struct stream_item *item)
{
    return sizeof(*item) + queue_extent(item->key_bytes + item->value_bytes) + sizeof(uint64_t);
}

#endif
