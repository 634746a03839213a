/* SPDX-License-Identifier: Apache-2.0
 *
 * The state that the worker shares with the background thread. Each field names the thread that
 * writes it.
 */
#ifndef LEAT_STORAGE_SHARED_H
#define LEAT_STORAGE_SHARED_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "segments/damage.h"
#include "storage/storage.h"

#define LOG_WORDS   (LEAT_LOGS_MAX / 64)
#define READY_SLOTS 16u
#define BASE_SLOTS  64u
#define WHOLE_SLOTS 8u

enum helper_task { TASK_NONE, TASK_MAKE, TASK_PLACE, TASK_REMOVE };

/* Of one log. */
struct log_helper {
    _Atomic uint64_t want_begin;         /* worker writes: the first base not known to be ready */
    _Atomic uint64_t want_end;           /* worker writes: prepare the bases below */
    _Atomic uint64_t held_below;         /* worker writes, before unlink_below: may be open (H3) */
    _Atomic uint64_t passed_below;       /* worker writes, likewise: clients may have these open */
    _Atomic uint64_t unlink_below;       /* worker writes, after the start record is durable */
    _Atomic bool waited_for;             /* worker writes: a write waits for a segment */
    _Atomic uint64_t ready[READY_SLOTS]; /* helper writes: base + 1, by (base / segment) % slots */
    _Atomic bool recycled[READY_SLOTS];  /* helper writes, before ready: no space in it is new */
    _Atomic int task;                    /* worker writes: enum helper_task; helper: TASK_NONE */
    _Atomic int task_result;             /* helper writes, before TASK_NONE */
    _Atomic uint64_t sealed_begin;       /* worker writes: the lowest base held */
    _Atomic uint64_t sealed_end;         /* worker writes: below, whole, durable and committed */
    _Atomic uint64_t sealed_epoch;       /* worker writes: counts cuts and installs */
    _Atomic uint64_t suspect; /* worker writes, where it is 0: base + 1 of bytes in doubt */
    _Atomic uint64_t asked;   /* worker writes: base + 1 that somebody waits for; helper: 0 */
    _Atomic uint64_t bases[BASE_SLOTS];  /* worker writes: a base's number << 32 | CRC below it */
    _Atomic uint64_t whole[WHOLE_SLOTS]; /* helper writes: segments that hold, without an index */
    _Atomic bool was_cut;                /* worker writes, before sealed_epoch: in any life */
    _Atomic uint64_t opened;       /* worker writes: base + 1 of what it opened last to write */
    _Atomic uint64_t opened_inode; /* worker writes, while that is 0 */
};

/* Of all the worker's logs. The first four have a bit for each log. */
struct storage_shared {
    _Atomic uint64_t work[LOG_WORDS];     /* worker sets, helper takes: look at this log */
    _Atomic uint64_t pressing[LOG_WORDS]; /* the same: something waits for it */
    _Atomic uint64_t owed[LOG_WORDS];     /* both set: a segment has to be read, for who waits */
    _Atomic uint64_t done[LOG_WORDS];     /* helper sets, worker takes: its task is done */
    _Atomic bool has_fd_tasks;            /* worker sets, helper takes: enum segment_fd_task */
    _Atomic uint32_t attention;           /* helper raises: something is done, or it fences */
    _Atomic int helper_errno;             /* helper writes after helper_what: fence */
    const char *helper_what;              /* helper writes */
    _Atomic bool full;                    /* helper writes, as it does the next six */
    _Atomic uint64_t full_waits;
    _Atomic uint64_t room_bytes; /* free on the disk when the helper looked last; 0: it did not */
    _Atomic uint64_t disk_bytes; /* its size, likewise */
    _Atomic uint64_t scrubbed_bytes;
    _Atomic uint64_t indexed_bytes;
    _Atomic uint64_t recycled;
    struct helper_report reports[REPORTS_MAX]; /* helper writes, worker reads */
    _Atomic uint32_t report_head;              /* worker writes */
    _Atomic uint32_t report_tail;              /* helper writes */
    struct repair repair;                      /* changes hands: enum repair_state */
};

struct log;

/* shared.c */
uint64_t helper_now_ns(void);
void helper_look_at(struct leat_storage *storage, uint32_t index);
void helper_press(struct leat_storage *storage, uint32_t index);
void helper_owe(struct leat_storage *storage, uint32_t index);
bool log_waits(const struct log *log); /* for a segment */
int repair_state(const struct leat_storage *storage);
void repair_move(struct leat_storage *storage, enum repair_state state);

#endif
