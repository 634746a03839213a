/* SPDX-License-Identifier: Apache-2.0
 *
 * Which pages a sparse arena has (docs/internals/scale.md). They form one range of positions.
 * pages.c extends it ahead of the log's end (LG4), and pages_free.c shortens it when the log is
 * idle or memory is short (LG3). The pager thread makes the system calls. Worker's thread.
 */
#ifndef LEAT_NODE_PAGES_H
#define LEAT_NODE_PAGES_H

#include "env.h"

#define PAGES_SPARE_BYTES                                                                          \
    LEAT_TABLE_SIZE(LEAT_BLOCK_BYTES, 0u) /* behind an idle log's last block */

struct log_table;
struct node_log;
struct pager_job;

enum fold_state {
    FOLD_FLAT,
    FOLD_ENTERING, /* the pager reserves one segment's place, and frees the rest */
    FOLD_FOLDED,   /* all segments use that place */
    FOLD_LEAVING,  /* the pager reserves the own places of the bytes in use */
    FOLD_LEFT,     /* they were copied there. Writes and packets may still read the old place */
};

struct log_pages {
    bool is_sparse;
    bool has_holes; /* only [begin_pos, end_pos) may be written */
    bool is_frozen; /* nothing may be written, and the pager gets no job (revocation.h) */
    bool has_job;   /* in the pager's queue */
    bool owes_term; /* a new leader's TERM frame waits for pages */
    bool is_busy;   /* pages_share.c */
    uint8_t fold;   /* enum fold_state */
    uint64_t begin_pos, end_pos;
    uint64_t ask_pos;           /* a write beyond it asks for more */
    uint64_t refused_pos;       /* the end of the furthest write that waits; 0: none does */
    uint64_t admitted_pos;      /* of the last one that waited */
    uint64_t awaited_pos;       /* the log's end when that one got its pages */
    uint64_t padded_pos;        /* the end of the sweep's last PAD frame */
    uint64_t retry_ns;          /* after a reservation has failed */
    uint64_t lacks_ns;          /* since when a write waits for memory; 0: none does */
    uint64_t moved_ns;          /* folded: when the range last moved, or had room */
    uint64_t flat_until_ns;     /* it does not fold before */
    uint64_t charged_bytes;     /* to the node's account */
    uint64_t charged_before;    /* the reservation in flight */
    uint64_t rested_pos;        /* the log's end when it was last idle */
    uint64_t seen_pos, seen_ns; /* its end, and since when the sweep has seen that */
};

struct pages_table {
    uint64_t due_ns; /* for pages_tick() */
    uint64_t sweep_ns;
    uint32_t next_index; /* where the sweep goes on */
    uint32_t sweep_left; /* logs of the present sweep */
    uint32_t watched_count;
    uint64_t watched[NODE_LOGS_MAX / 64]; /* by index: logs that may have pages to give back */
};

/* ---- pages.c ---- */

/* Before the log serves, on any thread: reserves a range, frees the rest, and charges the node for
 * the arena. Blocks. False: memory.arena_dir is full. */
bool pages_open(struct node_log *log, uint64_t begin_pos, uint64_t end_pos);
void pages_close(struct node_log *log);
/* The rare part of log_has_pages(). */
bool pages_admit(struct node_log *log, uint64_t end_pos);
/* The log begins anew at `position`. */
void pages_reset(struct node_log *log, uint64_t position);
/* The sweep looks at the log until it rests. */
void pages_watch(struct node_log *log);
/* False: the pager cannot take a job of this log now. */
bool pages_can_ask(const struct node_log *log);
/* Gives up all pages outside a part of the present range. */
void pages_keep_only(struct node_log *log, uint64_t begin_pos, uint64_t end_pos);
/* The next job that is done, until another is asked for; NULL: none. */
const struct pager_job *pages_take_done(struct log_table *logs);
void pages_set(struct node_log *log, uint64_t begin_pos, uint64_t end_pos);
/* Asks for a reservation, after which the arena holds `charge_bytes` at most. */
void pages_reserve(const struct pager_job *job, uint64_t charge_bytes);

/* ---- pages_share.c ---- */

/* What sparse arenas may take together. One of them can always fill, so that all make progress. */
uint64_t pages_allowance(const struct node_log *log);
void pages_set_busy(struct node_log *log, bool is_busy);
uint64_t pages_left_bytes(const struct node_log *log);
void pages_set_fold(struct node_log *log, enum fold_state state);
/* The busy logs' rings do not fit, and a segment for this one does. */
bool pages_favour_fold(const struct node_log *log);
/* What a flat log may hold while memory is short. UINT64_MAX: its whole ring. */
uint64_t pages_share(const struct node_log *log);

/* ---- pages_fold.c. written_pos is the end of all bytes in the arena, verified or not ---- */

bool fold_is_wanted(const struct node_log *log);
/* False: not now. */
bool fold_enter(struct node_log *log, uint64_t written_pos);
/* For the sweep, after it has raised the horizon of a log that is not flat. */
void fold_step(struct node_log *log, uint64_t written_pos);
void fold_take_job(const struct pager_job *job);
/* Recovery needs a flat arena. Blocks. False: memory.arena_dir is full. */
bool fold_recover(struct node_log *log, bool is_valid);

/* ---- pages_free.c ---- */

/* pages_open() after recovery. A log that was read from the disk keeps only its last frames. */
bool pages_open_recovered(struct node_log *log, struct leat_recovered *recovered);
/* A follower asks again for what it had no pages for. */
void pages_resume(struct node_log *log);
void pages_tick(struct log_table *logs);

#endif
