/* SPDX-License-Identifier: Apache-2.0
 *
 * The fork of a log: where a forced recovery or a restore has continued an earlier history (HI3,
 * docs/internals/bookmarks.md). The frame of log 0 that gives the log its new history id carries it
 * in a catalogue row that the frame does not otherwise use. Earlier releases ignore that row, and
 * write zeros there. Pure; any thread. Tests: tests/node/test_forks.c.
 */
#ifndef LEAT_BASE_FORK_H
#define LEAT_BASE_FORK_H

#include "base/layout/base_frame.h"

#define LEAT_FORK_UNKNOWN UINT64_MAX

struct leat_fork {
    uint64_t previous; /* the history id that the records below `offset` had; 0: not known */
    uint64_t offset;   /* or LEAT_FORK_UNKNOWN */
    /* A restore has changed a transaction's verdict in this log, and kept the records behind it. */
    bool is_rewritten;
};

static inline void leat_fork_put(const struct leat_fork *fork, struct leat_catalogue_row *row)
{
    row->retention_bytes = fork->offset + 1;
    row->retention_ns = fork->previous;
    row->generation = fork->is_rewritten;
}

static inline struct leat_fork leat_fork_of(const struct leat_catalogue_row *row)
{
    return (struct leat_fork){row->retention_ns, row->retention_bytes - 1, row->generation != 0};
}

#endif
