/* SPDX-License-Identifier: Apache-2.0
 *
 * Drafts of segment indexes. The worker collects their rows from committed frames in memory, and
 * the background thread writes them when their segments are sealed. So nothing is read back.
 *
 * An index is also evidence that its segment holds no stale frames (ADR 0073). A segment that a
 * truncation or an unclean stop may have touched therefore gets no draft, and is read. So is one
 * for which no draft was free.
 */
#ifndef LEAT_STORAGE_SEGMENTS_DRAFTS_H
#define LEAT_STORAGE_SEGMENTS_DRAFTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/layout/segment_index.h"

#define DRAFTS_MAX LEAT_TABLE_SIZE(8u, 1u)

struct log;

struct draft {
    _Atomic uint64_t complete; /* the worker sets the base + 1; the background thread resets it */
    uint64_t end_offset;
    uint32_t row_count;
    struct leat_index_row *rows;
};

struct log_drafts {
    struct draft *all;    /* DRAFTS_MAX, and their rows behind them; NULL: there was no memory */
    struct draft *open;   /* that collects rows; NULL: none */
    uint64_t next_pos;    /* the next row is the first frame from here on */
    uint64_t stale_below; /* frames of an earlier epoch may be on disk below */
};

/* While no other thread has the log in hand. */
void drafts_make(struct log *log);
void drafts_free(struct log *log);
/* Recovery has found the log's epoch. */
void drafts_begin(struct log *log);

/* The worker, before it lowers the log's end. */
void drafts_note_truncation(struct log *log);
/* The worker: the next frame will not continue the last one. */
void drafts_abandon(struct log *log);

/* The background thread: a complete draft of a segment below end_pos, or NULL. */
struct draft *drafts_find(const struct log *log, uint64_t end_pos, uint64_t *ret_base_pos);
void drafts_release(struct draft *draft);

#endif
