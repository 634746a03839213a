/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup's cut and its holds (docs/internals/cut.md), on the control socket and between nodes.
 */
#ifndef LEAT_BASE_CUT_H
#define LEAT_BASE_CUT_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_CUT_PAUSE_NS_MAX 2000000000u
#define LEAT_HOLD_NS          UINT64_C(60000000000) /* unless it is renewed */
#define LEAT_HOLD_WORDS       32u

/* One log at the cut. */
struct leat_cut_row {
    uint32_t log_id;
    uint32_t term;
    uint64_t start_pos; /* all below was trimmed */
    uint64_t end_pos;
    uint64_t end_offset;
    uint64_t time_ns;   /* the log time at end_pos */
    uint64_t parts_pos; /* of the PREPARE frame of its oldest row; UINT64_MAX: it has none */
    uint64_t fence_epoch;
};
_Static_assert(sizeof(struct leat_cut_row) == 56, "no padding");

/* What a backup has yet to read. Logs can share a bit, so it may cover more. */
struct leat_hold {
    uint64_t logs[LEAT_HOLD_WORDS];
    uint64_t position; /* `log_id` is held from here on, and the others whole */
    uint32_t log_id;
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_hold) == 272, "no padding");

static inline void leat_hold_add(struct leat_hold *hold, uint32_t log_id)
{
    hold->logs[log_id / 64 % LEAT_HOLD_WORDS] |= UINT64_C(1) << log_id % 64;
}

static inline bool leat_hold_has(const struct leat_hold *hold, uint32_t log_id)
{
    return hold->logs[log_id / 64 % LEAT_HOLD_WORDS] >> log_id % 64 & 1;
}

struct leat_cut_request {
    uint64_t backup_id; /* random; names the backup's hold */
    uint32_t attempt;   /* from 1 on; it holds all logs. 0: only replace the hold by `hold` */
    uint32_t pause_ns;  /* the longest that commits may wait */
    struct leat_hold hold;
};
_Static_assert(sizeof(struct leat_cut_request) == 288, "no padding");

#endif
