/* SPDX-License-Identifier: Apache-2.0
 *
 * Encodes a message as a keyed record (base/layout/keyed.h). Any thread.
 */
#ifndef LEAT_CLIENT_ENCODE_H
#define LEAT_CLIENT_ENCODE_H

#include "base/layout/keyed.h"
#include "include/client/stamp.h"

_Static_assert((int)LEAT_KEYED_NULL == LEAT_ENVELOPE_NULL << 1 &&
                   (int)LEAT_KEYED_TIMED == LEAT_ENVELOPE_TIMED << 1,
               "one order of flags");

#define SHARED_FLAGS (LEAT_ENVELOPE_NULL | LEAT_ENVELOPE_TIMED)

/* What it takes beside its fields and its stamp. */
static inline uint64_t message_overhead(const struct leat_envelope *message)
{
    uint64_t bytes =
        sizeof(struct leat_keyed_prefix) + message->header_count * sizeof(struct leat_keyed_header);
    bytes += message->flags & LEAT_ENVELOPE_TIMED ? sizeof(message->create_time_ns) : 0;
    bytes += message->flags & LEAT_ENVELOPE_NULL_HEADERS ? (message->header_count + 7) / 8 : 0;
    return bytes;
}

static inline uint8_t *put(uint8_t *to, const void *bytes, size_t length)
{
    if (length > 0 && bytes)
        memcpy(to, bytes, length);
    return to + length;
}

/* `stamp` may be NULL. */
static inline void message_encode(const struct leat_envelope *message,
                                  const struct leat_stamp *stamp, size_t bytes, uint8_t *to)
{
    const struct leat_keyed_prefix prefix = {
        .value_at = (uint32_t)(bytes - message->value_length),
        .flags =
            (uint16_t)((message->key ? LEAT_KEYED_HAS_KEY : 0) |
                       (message->flags & SHARED_FLAGS) << 1 |
                       (message->flags & LEAT_ENVELOPE_NULL_HEADERS ? LEAT_KEYED_NULL_HEADERS : 0) |
                       (stamp ? stamp->flags << LEAT_KEYED_STAMP_SHIFT |
                                    (uint32_t)stamp->codec << LEAT_KEYED_CODEC_SHIFT
                              : 0)),
        .header_count = (uint16_t)message->header_count,
        .key_bytes = (uint32_t)message->key_length,
    };
    to = put(to, &prefix, sizeof(prefix));
    to = put(to, message->key, message->key_length);
    for (size_t i = 0; i < message->header_count; i++) {
        const struct leat_header *header = &message->headers[i];
        const struct leat_keyed_header lengths = {(uint32_t)header->name_length,
                                                  (uint32_t)header->value_length};
        to = put(to, &lengths, sizeof(lengths));
        to = put(to, header->name, header->name_length);
        to = put(to, header->value, header->value_length);
    }
    if (prefix.flags & LEAT_KEYED_NULL_HEADERS) {
        memset(to, 0, leat_keyed_null_bytes(&prefix));
        for (size_t i = 0; i < message->header_count; i++)
            to[i / 8] |= (uint8_t)(!message->headers[i].value << i % 8);
        to += leat_keyed_null_bytes(&prefix);
    }
    if (stamp && stamp->flags != 0) {
        stamp_encode(stamp, to);
        to += stamp_bytes(stamp->flags);
    }
    if (message->flags & LEAT_ENVELOPE_TIMED)
        to = put(to, &message->create_time_ns, sizeof(message->create_time_ns));
    put(to, message->value, message->value_length);
}

#endif
