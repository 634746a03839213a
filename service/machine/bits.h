/* SPDX-License-Identifier: Apache-2.0
 *
 * A set of small numbers, with one bit for each.
 */
#ifndef LEAT_SERVICE_BITS_H
#define LEAT_SERVICE_BITS_H

#include <stdbool.h>
#include <stdint.h>

#define BITS_WORDS(count) (((count) + 63) / 64)

static inline bool bits_have(const uint64_t *words, uint32_t number)
{
    return words[number / 64] >> number % 64 & 1;
}

static inline void bits_set(uint64_t *words, uint32_t number)
{
    words[number / 64] |= 1ull << number % 64;
}

static inline void bits_clear(uint64_t *words, uint32_t number)
{
    words[number / 64] &= ~(1ull << number % 64);
}

/* The lowest member from `begin` on, or `end` if none is below that. */
static inline uint32_t bits_next(const uint64_t *words, uint32_t begin, uint32_t end)
{
    for (; begin < end; begin = (begin | 63) + 1) {
        uint64_t word = words[begin / 64] >> begin % 64;
        if (word != 0) {
            begin += (uint32_t)__builtin_ctzll(word);
            break;
        }
    }
    return begin < end ? begin : end;
}

#endif
