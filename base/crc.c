/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crc.h"

#include <immintrin.h>
#include <isa-l.h>
#include <stdbool.h>
#include <string.h>

#include "base/local/copied.h"

/* ISA-L takes an int length and neither inverts at the start nor at the end. */
#define CRC_CALL_BYTES_MAX   (1u << 30)
#define CRC_COPY_PIECE_BYTES 4096u
#define CRC_SHORT_BYTES      256u /* below it, the CPU's instruction in a row is faster (ADR 0017) */

static bool crc_is_short(size_t length_bytes)
{
    return length_bytes < CRC_SHORT_BYTES && __builtin_cpu_supports("sse4.2");
}

static uint64_t crc_word(const unsigned char *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

__attribute__((target("sse4.2"))) static uint32_t crc_short(uint32_t crc, const unsigned char *at,
                                                            size_t length_bytes)
{
    uint64_t running = crc;
    if (length_bytes >= 32) {
        /* With a counter instead of `end`, gcc computes `at` again behind the loop. */
        const unsigned char *end = at + (length_bytes & ~(size_t)31);
        do {
            running = _mm_crc32_u64(running, crc_word(at));
            running = _mm_crc32_u64(running, crc_word(at + 8));
            running = _mm_crc32_u64(running, crc_word(at + 16));
            running = _mm_crc32_u64(running, crc_word(at + 24));
            at += 32;
        } while (at != end);
    }
    if (length_bytes & 16) {
        running = _mm_crc32_u64(running, crc_word(at));
        running = _mm_crc32_u64(running, crc_word(at + 8));
        at += 16;
    }
    if (length_bytes & 8) {
        running = _mm_crc32_u64(running, crc_word(at));
        at += 8;
    }
    crc = (uint32_t)running;
    for (length_bytes &= 7; length_bytes > 0; length_bytes--)
        crc = _mm_crc32_u8(crc, *at++);
    return crc;
}

__attribute__((noinline)) static uint32_t crc_long(uint32_t crc, const unsigned char *at,
                                                   size_t length_bytes)
{
    while (length_bytes > 0) {
        size_t piece = length_bytes < CRC_CALL_BYTES_MAX ? length_bytes : CRC_CALL_BYTES_MAX;
        crc = crc32_iscsi((unsigned char *)(uintptr_t)at, (int)piece, crc);
        at += piece;
        length_bytes -= piece;
    }
    return crc;
}

uint32_t leat_crc32c(uint32_t crc, const void *bytes, size_t length_bytes)
{
    if (crc_is_short(length_bytes))
        return ~crc_short(~crc, bytes, length_bytes);
    if (length_bytes > CRC_CALL_BYTES_MAX)
        return ~crc_long(~crc, bytes, length_bytes);
    return ~crc32_iscsi((unsigned char *)(uintptr_t)bytes, (int)length_bytes, ~crc);
}

#define CRC_HEAD_BYTES 72u
#define CRC_LOG_BYTES  192u /* the commonest message */

__attribute__((target("sse4.2"))) static uint32_t crc_message(const unsigned char *at,
                                                              size_t length_bytes)
{
    uint64_t running = _mm_crc32_u64(UINT32_MAX, crc_word(at));
    running = _mm_crc32_u64(running, crc_word(at + 8) >> 32 << 32);
#pragma GCC unroll 16
    for (size_t i = 16; i < CRC_HEAD_BYTES; i += 8)
        running = _mm_crc32_u64(running, crc_word(at + i));
    if (length_bytes != CRC_LOG_BYTES)
        return crc_short((uint32_t)running, at + CRC_HEAD_BYTES, length_bytes - CRC_HEAD_BYTES);
#pragma GCC unroll 16
    for (size_t i = CRC_HEAD_BYTES; i < CRC_LOG_BYTES; i += 8)
        running = _mm_crc32_u64(running, crc_word(at + i));
    return (uint32_t)running;
}

uint32_t leat_crc32c_message(const void *bytes, size_t length_bytes)
{
    static const unsigned char zeros[4];
    const unsigned char *at = bytes;
    if (__builtin_cpu_supports("sse4.2"))
        return ~crc_message(at, length_bytes);
    return ~crc_long(crc_long(crc_long(UINT32_MAX, at, 8), zeros, 4), at + 12, length_bytes - 12);
}

uint32_t leat_crc32c_copy(uint32_t crc, void *to, const void *from, size_t length_bytes)
{
    char *dst = to;
    const char *src = from;
    while (length_bytes > 0) {
        size_t piece = length_bytes < CRC_COPY_PIECE_BYTES ? length_bytes : CRC_COPY_PIECE_BYTES;
        memcpy(dst, src, piece);
        leat_copied(dst);
        crc = leat_crc32c(crc, dst, piece);
        dst += piece;
        src += piece;
        length_bytes -= piece;
    }
    return crc;
}
