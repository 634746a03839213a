/* SPDX-License-Identifier: Apache-2.0
 *
 * Encodes and parses stamps (client/stamp.h). Any thread.
 */
#include "include/client/stamp.h"

#include "base/layout/keyed.h"

#define FIELD(name, flags)                                                                         \
    {offsetof(struct leat_stamp, name), sizeof((struct leat_stamp){0}.name), flags}

/* In the stored order, each with the flags that name it. */
static const struct field {
    uint8_t at, bytes, flags;
} fields[] = {
    FIELD(producer, LEAT_STAMP_FIRST | LEAT_STAMP_TXN | STAMP_ENDS_TXN),
    FIELD(epoch, LEAT_STAMP_FIRST | STAMP_ENDS_TXN),
    FIELD(sequence, LEAT_STAMP_FIRST),
    FIELD(count, LEAT_STAMP_FIRST),
    FIELD(decision, STAMP_ENDS_TXN),
};

#define FIELD_COUNT (sizeof(fields) / sizeof(fields[0]))

bool stamp_flags_are_legal(uint32_t flags)
{
    return flags < LEAT_STAMP_COMMIT || flags == LEAT_STAMP_COMMIT || flags == LEAT_STAMP_ABORT ||
           flags == LEAT_STAMP_VOID;
}

size_t stamp_bytes(uint32_t flags)
{
    size_t bytes = 0;
#pragma GCC unroll 5
    for (size_t i = 0; i < FIELD_COUNT; i++)
        bytes += flags & fields[i].flags ? fields[i].bytes : 0;
    return bytes;
}

void stamp_encode(const struct leat_stamp *stamp, uint8_t *to)
{
#pragma GCC unroll 5
    for (size_t i = 0; i < FIELD_COUNT; i++) {
        if (!(stamp->flags & fields[i].flags))
            continue;
        memcpy(to, (const uint8_t *)stamp + fields[i].at, fields[i].bytes);
        to += fields[i].bytes;
    }
}

/* Returns the stamp's flags. Unless they are 0, it also writes where the fields begin. */
static uint32_t stamp_find(const uint8_t *record, const struct leat_keyed_prefix *prefix,
                           size_t *ret_at)
{
    uint32_t flags = (prefix->flags & LEAT_KEYED_STAMP_MASK) >> LEAT_KEYED_STAMP_SHIFT;
    if (flags == 0 || !stamp_flags_are_legal(flags))
        return 0;
    size_t headers_end = leat_keyed_headers_end(record, prefix);
    size_t bytes = stamp_bytes(flags) + (prefix->flags & LEAT_KEYED_TIMED ? sizeof(int64_t) : 0);
    if (headers_end + leat_keyed_null_bytes(prefix) + bytes > prefix->value_at)
        return 0;
    *ret_at = prefix->value_at - bytes;
    return flags;
}

struct leat_stamp stamp_parse(const uint8_t *record, size_t record_bytes)
{
    const struct leat_keyed_prefix prefix = leat_keyed_parse(record, record_bytes);
    size_t at = 0;
    struct leat_stamp stamp = {.size = sizeof(stamp), .flags = stamp_find(record, &prefix, &at)};
#pragma GCC unroll 5
    for (size_t i = 0; i < FIELD_COUNT; i++) {
        if (!(stamp.flags & fields[i].flags))
            continue;
        memcpy((uint8_t *)&stamp + fields[i].at, record + at, fields[i].bytes);
        at += fields[i].bytes;
    }
    return stamp;
}

size_t stamp_strip(uint8_t *record, size_t record_bytes)
{
    struct leat_keyed_prefix prefix = leat_keyed_parse(record, record_bytes);
    size_t at = 0;
    uint32_t flags = stamp_find(record, &prefix, &at);
    if (flags == 0)
        return 0;
    size_t bytes = stamp_bytes(flags);
    prefix.flags &= (uint16_t)~LEAT_KEYED_STAMP_MASK;
    prefix.value_at -= (uint32_t)bytes;
    memcpy(record, &prefix, sizeof(prefix));
    memmove(record + bytes, record, at);
    return bytes;
}

void stamp_abort(uint8_t *record)
{
    struct leat_keyed_prefix prefix;
    memcpy(&prefix, record, sizeof(prefix));
    prefix.flags &= (uint16_t)~LEAT_KEYED_STAMP_MASK;
    prefix.flags |= LEAT_STAMP_ABORT << LEAT_KEYED_STAMP_SHIFT;
    memcpy(record, &prefix, sizeof(prefix));
}
