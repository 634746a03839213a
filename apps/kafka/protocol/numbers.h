/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's integers: big-endian ones, and varints with the low seven bits first.
 */
#ifndef LEAT_KAFKA_NUMBERS_H
#define LEAT_KAFKA_NUMBERS_H

#include "gateway/cursor.h"

#define VARINT_BYTES_MAX 10u

static inline int64_t number_read(struct cursor *in, unsigned bytes)
{
    return (int64_t)__builtin_bswap64(cursor_number(in, bytes)) >> (64 - 8 * bytes);
}

static inline uint8_t *number_write(uint8_t *to, int64_t value, unsigned bytes)
{
    while (bytes-- > 0)
        *to++ = (uint8_t)((uint64_t)value >> (8 * bytes));
    return to;
}

static inline uint64_t varint_read(struct cursor *in)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && in->left > 0; shift += 7) {
        uint8_t byte = *in->at++;
        in->left--;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
    in->is_bad = true;
    return 0;
}

static inline uint8_t *varint_write(uint8_t *to, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *to++ = (uint8_t)(value | 0x80);
    *to++ = (uint8_t)value;
    return to;
}

/* A signed varint has its sign in the lowest bit. */
static inline uint64_t zigzag(int64_t value)
{
    return (uint64_t)value << 1 ^ (uint64_t)(value >> 63);
}

static inline int64_t zigzag_read(struct cursor *in)
{
    uint64_t value = varint_read(in);
    return (int64_t)(value >> 1 ^ -(value & 1));
}

static inline size_t zigzag_bytes(int64_t value)
{
    return (size_t)(63 - __builtin_clzll(zigzag(value) | 1)) / 7 + 1;
}

#endif
