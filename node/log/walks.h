/* SPDX-License-Identifier: Apache-2.0
 *
 * Housekeeping that concerns all logs of a worker. A walk goes over them in order of index, and a
 * pass takes one step of one walk (LG6). Logs may come and go between two steps. Worker's thread.
 * Tests: tests/node/test_view.c, tests/sim/.
 */
#ifndef LEAT_NODE_WALKS_H
#define LEAT_NODE_WALKS_H

#include "log.h"

#define NODE_STEP_LOGS LEAT_TABLE_SIZE(64u, 2u) /* that a step of housekeeping visits at most */

enum walk_kind {
    WALK_SURVEY,  /* with each round of probes: reports, usage, balance, holds and log time */
    WALK_HISTORY, /* history.h */
    WALK_KINDS,
};

struct walk_cursor {
    bool is_wanted; /* another walk begins at wanted_ns, or when this one has ended */
    uint64_t wanted_ns;
    uint32_t next_index; /* 0: no walk is under way */
};

struct walk_table {
    uint64_t due_ns; /* for walks_step() */
    uint32_t turn;
    struct walk_cursor cursors[WALK_KINDS];
    uint32_t sample_index;   /* the survey measures a range of logs that begins here */
    uint32_t transfers_left; /* for balance, in this survey */
    bool balances;
    uint64_t newest_time_ns; /* of the logs that it has passed */
};

/* A walk begins at due_ns, unless one is wanted earlier. */
static inline void walks_want(struct walk_table *walks, enum walk_kind kind, uint64_t due_ns)
{
    struct walk_cursor *cursor = &walks->cursors[kind];
    if (!cursor->is_wanted || due_ns < cursor->wanted_ns)
        cursor->wanted_ns = due_ns;
    cursor->is_wanted = true;
    if (due_ns < walks->due_ns)
        walks->due_ns = due_ns;
}

void walks_step(struct log_table *logs);

#endif
