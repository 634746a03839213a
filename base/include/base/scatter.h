/* SPDX-License-Identifier: Apache-2.0
 *
 * A payload that lies in several buffers. Any thread. Tests: tests/unit/test_scatter.c.
 */
#ifndef LEAT_BASE_SCATTER_H
#define LEAT_BASE_SCATTER_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* It begins where the previous piece ends. */
struct leat_scatter_piece {
    const uint8_t *bytes;
    uint32_t end_byte; /* in the payload */
};

struct leat_scatter {
    struct leat_scatter_piece *pieces;
    uint32_t count;
};

/* Copies the bytes from offset `at` of the payload, which must have them. */
void leat_scatter_copy(const struct leat_scatter *scatter, uint64_t at, void *to, uint64_t bytes);

/* The same for a payload that is `scatter`, or the contiguous `payload` if `scatter` is NULL. */
static inline void leat_payload_copy(const void *payload, const struct leat_scatter *scatter,
                                     uint64_t at, void *to, uint64_t bytes)
{
    if (scatter)
        leat_scatter_copy(scatter, at, to, bytes);
    else
        memcpy(to, (const uint8_t *)payload + at, bytes);
}

/* leat_batch_parse() and leat_part_parse() for a scattered payload. */
struct leat_part_view;
uint32_t leat_batch_parse_scattered(const struct leat_scatter *scatter, uint32_t payload_bytes,
                                    uint32_t *lengths);
bool leat_part_parse_scattered(const struct leat_scatter *scatter, uint32_t payload_bytes,
                               struct leat_part_view *ret_view);

#endif
