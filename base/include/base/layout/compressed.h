/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a COMPRESSED frame: one keyed record, as leat/owner.h describes it (ADR 0127).
 * Nodes call only leat_compressed_count(). Any thread. Tests: tests/fuzz/compressed.c.
 */
#ifndef LEAT_BASE_COMPRESSED_H
#define LEAT_BASE_COMPRESSED_H

#include "base/layout/keyed.h"

#define LEAT_COMPRESSED_RECORDS (UINT16_MAX + 1u)

enum leat_codec { LEAT_CODEC_GZIP = 1, LEAT_CODEC_SNAPPY, LEAT_CODEC_LZ4, LEAT_CODEC_ZSTD };

/* CB2: the offsets that it takes, whatever its bytes are. */
static inline uint32_t leat_compressed_count(const void *payload, size_t payload_bytes)
{
    uint16_t last_index = 0;
    if (payload_bytes >= sizeof(struct leat_keyed_prefix) + sizeof(last_index))
        memcpy(&last_index, (const uint8_t *)payload + sizeof(struct leat_keyed_prefix),
               sizeof(last_index));
    return last_index + 1u;
}

/* It keeps what is costly to set up. All zeros is a new one. */
struct leat_decompressor {
    void *zstd;
};

/* *to_bytes is the room at `to`, below 4 GiB, and becomes the length. Errors: LEAT_ETOOBIG,
 * LEAT_EMALFORMED, LEAT_ENOMEM. */
int leat_decompress(struct leat_decompressor *decompressor, unsigned codec, const uint8_t *from,
                    size_t from_bytes, uint8_t *to, size_t *to_bytes);
void leat_decompressor_release(struct leat_decompressor *decompressor);

#endif
