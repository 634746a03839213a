/* SPDX-License-Identifier: Apache-2.0
 *
 * Tests: tests/unit/test_tier.c, tests/sim/.
 */
#include "base/layout/segment_check.h"

bool leat_segment_check_to(struct leat_segment_check *check, uint64_t until_pos)
{
    struct leat_chain *chain = &check->chain;
    if (chain->position == 0 &&
        leat_chain_at_base(&check->shape, check->base_pos, check->bytes,
                           check->end_pos - check->base_pos, chain) != LEAT_OK)
        return false;
    while (chain->position < until_pos && chain->position < check->end_pos) {
        uint64_t extent;
        if (leat_frame_check(&check->shape, chain,
                             check->bytes + (chain->position - check->base_pos),
                             check->end_pos - chain->position, &extent) != LEAT_OK)
            return false;
    }
    return true;
}
