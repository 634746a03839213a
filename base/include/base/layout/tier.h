/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a TIER frame: which segments of a log lie in an object store
 * (docs/internals/format.md). Nodes check it and repeat it in BASE frames.
 * Tests: tests/unit/test_tier.c.
 */
#ifndef LEAT_BASE_TIER_H
#define LEAT_BASE_TIER_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_TIER_RANGES 16u

/* Segments that are stored under one history id. It ends where the next range begins. */
struct leat_tier_range {
    uint64_t begin_pos;
    uint64_t history;
};
_Static_assert(sizeof(struct leat_tier_range) == 16, "no padding");

/* Every position is a segment boundary. All zeros: the log is not tiered. */
struct leat_tier_payload {
    uint64_t stored_end_pos;
    uint64_t local_start_pos; /* replicas need no files below it */
    uint64_t local_bytes;     /* that a replica should keep; 0: all */
    uint32_t range_count;
    uint32_t reserved;
    struct leat_tier_range ranges[LEAT_TIER_RANGES];
};
_Static_assert(sizeof(struct leat_tier_payload) == 288, "no padding");

/* For a frame at `position`. */
bool leat_tier_is_sane(const struct leat_tier_payload *tier, uint64_t segment_bytes,
                       uint64_t position);

/* False: a position would go back, and `tier` is unchanged. */
bool leat_tier_apply(struct leat_tier_payload *tier, const struct leat_tier_payload *next);

/* The history id under which a segment is stored; 0: it is not. */
uint64_t leat_tier_history(const struct leat_tier_payload *tier, uint64_t base_pos);
/* Adds stored segments at the end. A full table drops its first range if that is trimmed. False: it
 * is not. */
bool leat_tier_extend(struct leat_tier_payload *tier, uint64_t begin_pos, uint64_t end_pos,
                      uint64_t history, uint64_t trim_pos);

static inline uint64_t leat_tier_range_end(const struct leat_tier_payload *tier, uint32_t index)
{
    return index + 1 < tier->range_count ? tier->ranges[index + 1].begin_pos : tier->stored_end_pos;
}

static inline bool leat_tier_is_used(const struct leat_tier_payload *tier)
{
    return tier->stored_end_pos != 0 || tier->local_bytes != 0;
}

#endif
