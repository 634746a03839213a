/* SPDX-License-Identifier: Apache-2.0
 *
 * What a keeper and its node say to each other on the control socket (docs/internals/tiering.md).
 */
#ifndef LEAT_BASE_TIER_CONTROL_H
#define LEAT_BASE_TIER_CONTROL_H

#include "base/layout/base_frame.h"

enum leat_tier_operation {
    LEAT_TIER_STATE = 1,   /* only asks. The others are for the leader's node */
    LEAT_TIER_STORED = 2,  /* the segment at `position` is stored under the history id `value` */
    LEAT_TIER_AGED = 3,    /* the BASE frame at `position` has the offset `value`, and time_ns */
    LEAT_TIER_AUDITED = 4, /* the store lacks `value` segments */
    LEAT_TIER_CHECKED = 5, /* the object of the segment at `position` is whole at this moment */
};

struct leat_tier_request {
    uint32_t operation;   /* enum leat_tier_operation */
    uint32_t checks;      /* 0: a keeper of an earlier release, which never sends CHECKED */
    uint64_t incarnation; /* of the state that the keeper acts on */
    uint64_t position;
    uint64_t value;
    uint64_t time_ns;
};
_Static_assert(sizeof(struct leat_tier_request) == 40, "no padding");

/* The text of a reply to TIER. */
struct leat_tier_state {
    struct leat_uuid cluster;
    struct leat_log_shape shape;
    uint64_t incarnation;
    uint64_t time_ns; /* cluster time; 0: not set */
    uint64_t leads;
    uint64_t last_log_id; /* in the state of log 0 */
    uint64_t trim_pos;    /* committed, like `tier` */
    uint64_t files_pos;   /* this replica has no files below it */
    uint64_t active_pos;  /* the base of the last committed segment */
    uint64_t upload_pos;  /* of the next segment to store; UINT64_MAX: none is wanted */
    uint64_t aged_pos;    /* of the BASE frame whose time retention needs; 0: none */
    struct leat_tier_payload tier;
    /* A node of an earlier release ends here. The rest then counts as zeros. */
    uint64_t check_pos;     /* of the segment that the replicas drop once its object is checked */
    uint64_t check_history; /* of that object; 0: no check is wanted */
    /* In the state of log 0: the UUID of the deleted log whose id is the request's `value`, if the
     * node remembers it. */
    struct leat_uuid deleted;
};

/* The text of a reply to SUPPLY: the first `bytes` of a stored segment are wanted. */
struct leat_tier_order {
    struct leat_uuid cluster;
    uint64_t log_id, history, base_pos, bytes;
};

/* As much of a segment as holds any BASE frame. */
#define LEAT_SEGMENT_HEAD_BYTES (LEAT_SEGMENT_BYTES_MIN / 4)

/* In a catalogue row's flags: the log has or had a local budget, which the bits from
 * LEAT_ROW_LOCAL_SHIFT on give in MiB. A change without this flag keeps the budget. */
#define LEAT_ROW_TIERED        4u
#define LEAT_ROW_LOCAL_SHIFT   8u
#define LEAT_ROW_LOCAL_MIB_MAX 0x7fffffu
#define LEAT_ROW_TIER_FLAGS    (LEAT_ROW_TIERED | LEAT_ROW_LOCAL_MIB_MAX << LEAT_ROW_LOCAL_SHIFT)

static inline uint64_t leat_row_local_bytes(const struct leat_catalogue_row *row)
{
    return (uint64_t)(row->flags >> LEAT_ROW_LOCAL_SHIFT & LEAT_ROW_LOCAL_MIB_MAX) << 20;
}

static inline void leat_row_take_tier(struct leat_catalogue_row *row, uint32_t flags)
{
    if (flags & LEAT_ROW_TIERED)
        row->flags = (row->flags & ~LEAT_ROW_TIER_FLAGS) | (flags & LEAT_ROW_TIER_FLAGS);
}

#endif
