/* SPDX-License-Identifier: Apache-2.0
 *
 * Arithmetic of positions and blocks.
 */
#ifndef LEAT_STORAGE_BLOCKS_H
#define LEAT_STORAGE_BLOCKS_H

#include <stdint.h>

#include "base/layout/frame.h"

static inline uint64_t block_of(uint64_t position)
{
    return position & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
}

static inline uint64_t block_end(uint64_t position)
{
    return block_of(position + LEAT_BLOCK_BYTES - 1);
}

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
