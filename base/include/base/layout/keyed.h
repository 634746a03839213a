/* SPDX-License-Identifier: Apache-2.0
 *
 * The prefix of a record in a frame with LEAT_FRAME_FLAG_KEYED (docs/internals/format.md). Clients
 * write it and nodes never check it, so every reader treats it as untrusted input.
 * Tests: tests/system/topics/test_topics.py.
 */
#ifndef LEAT_BASE_KEYED_H
#define LEAT_BASE_KEYED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum leat_keyed_flag {
    LEAT_KEYED_HAS_KEY = 1, /* the key may still be empty */
    LEAT_KEYED_NULL = 2,    /* there is no value */
    LEAT_KEYED_TIMED = 4,   /* the producer's time, an int64_t, directly precedes the value */
    LEAT_KEYED_FILLER = 8,  /* it only takes an offset, and topic readers skip it (CP4) */
    /* A bit for each header, set if its value is null, directly follows the headers. */
    LEAT_KEYED_NULL_HEADERS = 1u << 11,
};

/* Bits 4 to 10 are enum leat_stamp_flag. The fields that they name precede the time. */
#define LEAT_KEYED_STAMP_SHIFT 4u
#define LEAT_KEYED_STAMP_MASK  (0x7fu << LEAT_KEYED_STAMP_SHIFT)

/* Bits 12 to 14 are the stamp's codec. A compaction keeps them. */
#define LEAT_KEYED_CODEC_SHIFT 12u
#define LEAT_KEYED_CODEC_MAX   7u

/* The key follows, then the headers, then the value. Nothing is aligned. */
struct leat_keyed_prefix {
    uint32_t value_at; /* from the record's first byte */
    uint16_t flags;    /* readers ignore unknown ones */
    uint16_t header_count;
    uint32_t key_bytes;
};

/* The name follows, then the value. */
struct leat_keyed_header {
    uint32_t name_bytes;
    uint32_t value_bytes;
};

_Static_assert(sizeof(struct leat_keyed_prefix) == 12, "no padding");
_Static_assert(sizeof(struct leat_keyed_header) == 8, "no padding");

static inline size_t leat_keyed_null_bytes(const struct leat_keyed_prefix *prefix)
{
    return prefix->flags & LEAT_KEYED_NULL_HEADERS ? (prefix->header_count + 7u) / 8 : 0;
}

/* A malformed prefix is returned as zeros: the whole record is then its value. */
static inline struct leat_keyed_prefix leat_keyed_parse(const uint8_t *record, size_t record_bytes)
{
    const struct leat_keyed_prefix none = {0};
    struct leat_keyed_prefix prefix;
    struct leat_keyed_header header;
    if (record_bytes < sizeof(prefix))
        return none;
    memcpy(&prefix, record, sizeof(prefix));
    if (prefix.value_at > record_bytes)
        return none;
    uint64_t at = sizeof(prefix) + (uint64_t)prefix.key_bytes;
    for (unsigned i = 0; i < prefix.header_count; i++) {
        if (at + sizeof(header) > prefix.value_at)
            return none;
        memcpy(&header, record + at, sizeof(header));
        at += sizeof(header) + (uint64_t)header.name_bytes + header.value_bytes;
    }
    at += leat_keyed_null_bytes(&prefix);
    at += prefix.flags & LEAT_KEYED_TIMED ? sizeof(int64_t) : 0;
    return at <= prefix.value_at ? prefix : none;
}

/* `prefix` is the record's, from leat_keyed_parse. */
static inline size_t leat_keyed_headers_end(const uint8_t *record,
                                            const struct leat_keyed_prefix *prefix)
{
    size_t end = sizeof(*prefix) + prefix->key_bytes;
    for (unsigned i = 0; i < prefix->header_count; i++) {
        struct leat_keyed_header header;
        memcpy(&header, record + end, sizeof(header));
        end += sizeof(header) + (size_t)header.name_bytes + header.value_bytes;
    }
    return end;
}

#endif
