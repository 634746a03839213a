/* SPDX-License-Identifier: Apache-2.0
 *
 * The state that a log shares with the background thread. Each field names the thread that writes
 * it.
 */
#ifndef LEAT_STORAGE_HELPER_H
#define LEAT_STORAGE_HELPER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define READY_SLOTS 16u
#define BASE_SLOTS  64u
#define WHOLE_SLOTS 8u

enum helper_task { TASK_NONE, TASK_MAKE, TASK_PLACE, TASK_REMOVE };

/* Words shared with the helper. */
struct log_helper {
    _Atomic uint64_t want_begin;   /* worker writes: the first base not known to be ready */
    _Atomic uint64_t want_end;     /* worker writes: prepare the bases below */
    _Atomic uint64_t held_below;   /* worker writes, before unlink_below: not used again (H3) */
    _Atomic uint64_t passed_below; /* worker writes, likewise: clients may have these open */
    _Atomic uint64_t unlink_below; /* worker writes, after the start record is durable */
    _Atomic bool waited_for;       /* worker writes: a write waits for a segment */
    _Atomic uint64_t ready[READY_SLOTS]; /* helper writes: base + 1, by (base / segment) % slots */
    uint64_t unlinked_pos;               /* the helper's: files below are gone */
    uint64_t give_below;                 /* the helper's: none below waits to be used again */
    uint64_t preparing_pos;              /* the helper's: base, when preparing_fd >= 0 */
    uint64_t preparing_done;
    int preparing_fd;
    _Atomic int task;              /* worker writes: enum helper_task; helper: TASK_NONE */
    _Atomic int task_result;       /* helper writes, before TASK_NONE */
    _Atomic uint64_t sealed_begin; /* worker writes: the lowest base held */
    _Atomic uint64_t sealed_end;   /* worker writes: below, whole, durable and committed */
    _Atomic uint64_t sealed_epoch; /* worker writes: counts cuts and installs */
    _Atomic uint64_t suspect;      /* worker writes, where it is 0: base + 1 of bytes in doubt */
    _Atomic uint64_t asked;        /* worker writes: base + 1 that somebody waits for; helper: 0 */
    bool known;                    /* the helper's: the log is in service */
    uint64_t indexed_pos; /* the helper's: of segments below it made the index, or saw it */
    _Atomic uint64_t bases[BASE_SLOTS];  /* worker writes: a base's number << 32 | CRC below it */
    _Atomic uint64_t whole[WHOLE_SLOTS]; /* helper writes: segments that hold, without an index */
    _Atomic bool was_cut;                /* worker writes, before sealed_epoch: in any life */
    uint64_t doubted;    /* the helper's: base + 1 to be read for its own sake; 0: none */
    uint64_t sought;     /* the helper's: base + 1 of the lowest that somebody asks for; 0: none */
    uint64_t proved_pos; /* the helper's: the last that held and ended as it must */
    uint64_t proved_epoch;
    uint32_t proved_crc;     /* what the BASE frame at proved_pos continues */
    uint64_t failed;         /* the helper's: base + 1 of the last that was read in vain; 0: none */
    uint64_t rest_until_ns;  /* who asks for anything meanwhile asks again */
    uint64_t checked_pos;    /* the helper's: missing_check() continues below it */
    _Atomic uint64_t opened; /* worker writes: base + 1 of what it opened last to write */
    _Atomic uint64_t opened_inode; /* worker writes, while that is 0 */
};

#endif
