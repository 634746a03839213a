/* SPDX-License-Identifier: Apache-2.0
 *
 * Verifies a segment that came from another node or from an object store. Pure; any thread.
 */
#ifndef LEAT_BASE_SEGMENT_CHECK_H
#define LEAT_BASE_SEGMENT_CHECK_H

#include "base/layout/frame.h"

struct leat_segment_check {
    struct leat_log_shape shape;
    const uint8_t *bytes; /* from the segment's base on */
    uint64_t base_pos, end_pos;
    struct leat_chain chain; /* as far as it is verified; zero at first */
};

/* Goes on until the chain has reached or passed until_pos, which lies above the base. False: a
 * frame is wrong, or reaches beyond end_pos. */
bool leat_segment_check_to(struct leat_segment_check *check, uint64_t until_pos);

#endif
