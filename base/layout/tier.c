/* SPDX-License-Identifier: Apache-2.0
 *
 * Tests: tests/unit/test_tier.c.
 */
#include "base/layout/tier.h"

#include <string.h>

static bool ranges_are_sane(const struct leat_tier_payload *tier, uint64_t segment_bytes)
{
    uint64_t end_pos = tier->stored_end_pos;
    for (uint32_t i = LEAT_TIER_RANGES; i-- > 0;) {
        const struct leat_tier_range *range = &tier->ranges[i];
        if (i >= tier->range_count) {
            if (range->begin_pos != 0 || range->history != 0)
                return false;
            continue;
        }
        if (range->history == 0 || range->begin_pos >= end_pos ||
            range->begin_pos % segment_bytes != 0)
            return false;
        end_pos = range->begin_pos;
    }
    return true;
}

bool leat_tier_is_sane(const struct leat_tier_payload *tier, uint64_t segment_bytes,
                       uint64_t position)
{
    return tier->reserved == 0 && tier->range_count <= LEAT_TIER_RANGES &&
           (tier->range_count == 0) == (tier->stored_end_pos == 0) &&
           tier->stored_end_pos <= position && tier->stored_end_pos % segment_bytes == 0 &&
           tier->local_start_pos <= tier->stored_end_pos &&
           tier->local_start_pos % segment_bytes == 0 && ranges_are_sane(tier, segment_bytes);
}

uint64_t leat_tier_history(const struct leat_tier_payload *tier, uint64_t base_pos)
{
    for (uint32_t i = 0; i < tier->range_count; i++) {
        if (base_pos >= tier->ranges[i].begin_pos && base_pos < leat_tier_range_end(tier, i))
            return tier->ranges[i].history;
    }
    return 0;
}

bool leat_tier_extend(struct leat_tier_payload *tier, uint64_t begin_pos, uint64_t end_pos,
                      uint64_t history, uint64_t trim_pos)
{
    bool is_new = tier->range_count == 0 || tier->ranges[tier->range_count - 1].history != history;
    if (is_new && tier->range_count == LEAT_TIER_RANGES) {
        if (leat_tier_range_end(tier, 0) > trim_pos)
            return false;
        memmove(tier->ranges, tier->ranges + 1, --tier->range_count * sizeof(tier->ranges[0]));
    }
    /* The range before must not grow over trimmed positions, where it may have abandoned objects.
     */
    if (is_new) {
        tier->ranges[tier->range_count] = (struct leat_tier_range){
            tier->range_count == 0 ? begin_pos : tier->stored_end_pos, history};
        tier->range_count++;
    }
    tier->stored_end_pos = end_pos;
    return true;
}

bool leat_tier_apply(struct leat_tier_payload *tier, const struct leat_tier_payload *next)
{
    if (next->stored_end_pos < tier->stored_end_pos ||
        next->local_start_pos < tier->local_start_pos)
        return false;
    *tier = *next;
    return true;
}
