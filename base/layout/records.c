/* SPDX-License-Identifier: Apache-2.0
 *
 * Tests: tests/unit/test_records.c.
 */
#include "base/layout/records.h"

#include <string.h>

#include "base/assert.h"
#include "base/local/copied.h"

#define LINE_BYTES  64u
#define AHEAD_BYTES 4096u

static uint32_t record_length(const uint8_t *payload, uint32_t index)
{
    uint16_t length;
    memcpy(&length, payload + index * sizeof(length), sizeof(length));
    return length;
}

/* The last word is zero before the bytes come: so is what they leave of it. */
static void lay_padded(uint8_t *to, const void *bytes, uint32_t length_bytes)
{
    uint32_t extent = leat_record_extent(length_bytes);
    if (extent != length_bytes)
        memset(to + extent - 8, 0, 8);
    memcpy(to, bytes, length_bytes);
}

/* An arena is larger than the caches, so the following frames would wait for memory line by line.
 * A prefetch beyond the buffer does not fault. Returns the address at which to go on. */
static uintptr_t prefetch_until(uintptr_t address, const uint8_t *end)
{
    for (; address < (uintptr_t)end + AHEAD_BYTES; address += LINE_BYTES)
        __builtin_prefetch((const void *)address, 1);
    return address;
}

uint32_t leat_records_lay(void *payload, const struct leat_part *records, uint32_t count)
{
    uint16_t lengths[LEAT_RECORDS_MAX];
    uint8_t *to = (uint8_t *)payload + leat_records_head_bytes(count);
    uintptr_t prefetched = (uintptr_t)payload + AHEAD_BYTES;
    LEAT_ASSERT(count >= 2 && count <= LEAT_RECORDS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        LEAT_DASSERT(records[i].length_bytes <= UINT16_MAX);
        lengths[i] = (uint16_t)records[i].length_bytes;
        lay_padded(to, records[i].bytes, records[i].length_bytes);
        to += leat_record_extent(records[i].length_bytes);
        prefetched = prefetch_until(prefetched, to);
    }
    lay_padded(payload, lengths, count * (uint32_t)sizeof(lengths[0]));
    leat_copied(payload);
    return (uint32_t)(to - (uint8_t *)payload);
}

static bool padding_is_zero(const uint8_t *bytes, uint32_t length_bytes)
{
    uint64_t last;
    if (length_bytes % 8 == 0)
        return true;
    memcpy(&last, bytes + (length_bytes & ~7u), sizeof(last));
    return last >> 8 * (length_bytes % 8) == 0; /* little-endian */
}

/* Adds four lengths at a time. `ret_bits` gets the bits that any of them has, in some lane. */
static inline uint32_t lengths_sum(const uint8_t *payload, uint32_t count, uint64_t *ret_bits)
{
    const uint64_t even = 0x0000ffff0000ffffu;
    uint64_t sums = 0;
    *ret_bits = 0;
    for (size_t at = 0; at < count * sizeof(uint16_t); at += sizeof(uint64_t)) {
        uint64_t lengths;
        memcpy(&lengths, payload + at, sizeof(lengths));
        *ret_bits |= lengths;
        sums += (lengths & even) + (lengths >> 16 & even);
    }
    return (uint32_t)(sums + (sums >> 32));
}

uint32_t leat_records_sum(const void *payload, uint32_t count)
{
    uint64_t bits;
    return lengths_sum(payload, count, &bits);
}

bool leat_records_are_sound(const struct leat_frame *frame, const void *payload)
{
    uint32_t count = 1 + leat_frame_more(frame), at = leat_records_head_bytes(count);
    uint32_t payload_bytes = frame->length_bytes - LEAT_FRAME_HEADER_BYTES;
    if (count == 1)
        return true;
    if (at > payload_bytes || !padding_is_zero(payload, count * (uint32_t)sizeof(uint16_t)))
        return false;
    uint64_t bits;
    uint32_t sum = lengths_sum(payload, count, &bits);
    if ((bits & 0x0007000700070007u) == 0) /* no record has padding */
        return at + sum == payload_bytes;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t length = record_length(payload, i);
        if (leat_record_extent(length) > payload_bytes - at ||
            !padding_is_zero((const uint8_t *)payload + at, length))
            return false;
        at += leat_record_extent(length);
    }
    return at == payload_bytes;
}

void leat_records_begin(struct leat_records *records, const struct leat_frame *frame,
                        const void *payload)
{
    uint32_t count =
        frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED ? 1 : 1 + leat_frame_more(frame);
    *records = (struct leat_records){
        .payload = payload,
        .payload_bytes = frame->length_bytes - LEAT_FRAME_HEADER_BYTES,
        .count = count,
        .at = count == 1 ? 0 : leat_records_head_bytes(count),
    };
}

bool leat_records_next(struct leat_records *records, struct leat_part *ret_record)
{
    if (records->given >= records->count)
        return false;
    ret_record->bytes = records->payload + records->at;
    ret_record->length_bytes = records->count == 1
                                   ? records->payload_bytes
                                   : record_length(records->payload, records->given);
    records->at += leat_record_extent(ret_record->length_bytes);
    records->given++;
    return true;
}
