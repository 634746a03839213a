/* SPDX-License-Identifier: Apache-2.0
 *
 * Divides the records of a batch or of a transaction's part into frames (ADR 0123). Any thread.
 * Tests: tests/client/test_verdicts.c, tests/system/clients/test_packing.py, tests/sim/.
 */
#ifndef LEAT_BASE_PACK_H
#define LEAT_BASE_PACK_H

#include "base/scatter.h"

#define LEAT_PACK_BYTES_MAX 16384u /* of the records that share a frame */

/* The records that are in no frame yet. Each lies behind an item header of 8 bytes. The payload may
 * be in a client's memory and change meanwhile, so only `lengths` bounds a copy. */
struct leat_pack {
    const void *payload;
    const struct leat_scatter *scatter; /* if not NULL, it is the payload */
    uint64_t at;                        /* of the next item header */
    const uint32_t *lengths;
    uint32_t count;
};

/* How many records the next frame takes: from 1 to `most`. */
uint32_t leat_pack_count(const struct leat_pack *pack, uint32_t most, bool is_provisional);
/* The length of the payload that holds the next `count` records. */
uint32_t leat_pack_bytes(const struct leat_pack *pack, uint32_t count);
/* Writes that payload, and moves `pack` behind those records. Returns the sum of their lengths. */
uint32_t leat_pack_take(struct leat_pack *pack, uint32_t count, void *to);

#endif
