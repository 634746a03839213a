/* SPDX-License-Identifier: Apache-2.0
 *
 * The body of a CUT message (docs/internals/cut.md). The coordinator repeats a PAUSE or a COLLECT
 * until it has the answer.
 */
#ifndef LEAT_DATAPLANE_WIRE_CUT_H
#define LEAT_DATAPLANE_WIRE_CUT_H

#include "base/local/cut.h"

enum leat_cut_step {
    LEAT_CUT_HOLD = 1, /* payload: a struct leat_hold. It has no answer */
    LEAT_CUT_PAUSE = 2,
    LEAT_CUT_PAUSED = 3,
    LEAT_CUT_COLLECT = 4, /* the first one ends the pause */
    LEAT_CUT_ROWS = 5,    /* payload: struct leat_cut_row each */
};

#define LEAT_CUT_END UINT32_MAX

struct leat_wire_cut {
    uint64_t backup_id;
    uint64_t serial; /* of the answering worker's notes; from PAUSED on */
    uint32_t attempt;
    uint32_t step; /* enum leat_cut_step */
    uint32_t pause_ns;
    uint32_t cursor;      /* COLLECT, ROWS: the first note that is asked for */
    uint32_t next_cursor; /* ROWS: `cursor` while none is settled; LEAT_CUT_END: none is left */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_cut) == 40, "no padding");

static inline bool leat_wire_cut_is_valid(const struct leat_wire_cut *cut, uint32_t payload_bytes)
{
    if (cut->step < LEAT_CUT_HOLD || cut->step > LEAT_CUT_ROWS || cut->reserved != 0 ||
        cut->pause_ns > LEAT_CUT_PAUSE_NS_MAX)
        return false;
    return cut->step == LEAT_CUT_ROWS
               ? payload_bytes % sizeof(struct leat_cut_row) == 0
               : payload_bytes == (cut->step == LEAT_CUT_HOLD ? sizeof(struct leat_hold) : 0);
}

#endif
