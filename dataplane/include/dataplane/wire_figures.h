/* SPDX-License-Identifier: Apache-2.0
 *
 * FIGURES: a worker asks another for the figures of the logs that it leads, one datagram at a time
 * (node/status_leaders.c). It has version 18. A reply's payload is a struct leat_wire_figure for
 * each log.
 */
#ifndef LEAT_DATAPLANE_WIRE_FIGURES_H
#define LEAT_DATAPLANE_WIRE_FIGURES_H

#include "dataplane/wire.h"

#define LEAT_FIGURES_END   UINT32_MAX
#define LEAT_FIGURE_NO_LAG UINT64_MAX /* a follower has not answered this leader */

struct leat_wire_figures {
    uint64_t request; /* the asker's number; a reply repeats it, and `first` */
    uint32_t first;   /* a place in the leader's own table of logs */
    uint32_t next;    /* 0 in a question; the place to ask for next, or LEAT_FIGURES_END */
};
_Static_assert(sizeof(struct leat_wire_figures) == 16, "no padding");

struct leat_wire_figure {
    uint32_t log_id;
    uint32_t term;
    uint64_t next_offset;
    uint64_t commit_r;
    uint64_t commits_timed; /* by this node, since its start */
    uint64_t commits_timed_ns;
    uint64_t lag_bytes; /* from the slowest follower's disk to commitD, or LEAT_FIGURE_NO_LAG */
};
_Static_assert(sizeof(struct leat_wire_figure) == 48, "no padding");

#endif
