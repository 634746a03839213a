/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/scatter.h.
 */
#include "base/scatter.h"

#include "base/assert.h"

/* The first piece that ends beyond `at`. */
static uint32_t scatter_find(const struct leat_scatter *scatter, uint64_t at)
{
    uint32_t low = 0;
    uint32_t high = scatter->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (scatter->pieces[middle].end_byte <= at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void leat_scatter_copy(const struct leat_scatter *scatter, uint64_t at, void *to, uint64_t bytes)
{
    uint8_t *next = to;
    uint64_t end = at + bytes;
    for (uint32_t i = scatter_find(scatter, at); at < end; i++) {
        LEAT_ASSERT(i < scatter->count);
        const struct leat_scatter_piece *piece = &scatter->pieces[i];
        uint32_t begin = i > 0 ? scatter->pieces[i - 1].end_byte : 0;
        uint64_t length = (piece->end_byte < end ? piece->end_byte : end) - at;
        memcpy(next, piece->bytes + (at - begin), length);
        next += length;
        at += length;
    }
}
