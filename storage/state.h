/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of one worker's storage, private to storage/. Everything belongs to the worker's
 * thread but what it shares with the background thread (shared.h) and that thread's own state
 * (background/thread.h). The background thread also reads what does not change while it has a log
 * in hand: configuration, paths, descriptors, and the log's names and sizes.
 *
 * Each folder declares its own state and its own functions. These two structs only embed the state.
 */
#ifndef LEAT_STORAGE_STATE_H
#define LEAT_STORAGE_STATE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "background/thread.h"
#include "base/assert.h"
#include "disk/io.h"
#include "life.h"
#include "recovery/recovery_state.h"
#include "segments/segments_state.h"
#include "storage/blocks.h"
#include "shared.h"
#include "recovery/image.h"
#include "storage/storage.h"
#include "votes/votes_state.h"
#include "votes/witness.h"
#include "write/behind.h"
#include "segments/drafts.h"
#include "segments/rest.h"
#include "write/write_state.h"

#define HELPER_WRITE_BYTES (1u << 20)
#define REASON_BYTES       256u

struct log {
    enum log_state state;
    unsigned flying; /* items in batches that are not reported */
    unsigned reads_flying;
    uint32_t log_id;
    uint32_t generation;
    struct leat_uuid uuid;
    struct leat_log_shape shape;
    uint64_t arena_bytes;
    bool accepts_replicated;
    bool is_sparse;
    char directory[64]; /* relative to the worker's */

    uint8_t *arena;
    uint64_t ring_bytes; /* arena_bytes, or a segment while the arena is folded */
    int arena_buffer;    /* registered buffer, or none */
    struct leat_uuid arena_id;
    struct leat_uuid boot;

    bool begun;
    bool clean;      /* the clean-stop record is being written */
    bool installing; /* reset, and no record of the new base issued yet */
    bool amnesiac;
    uint32_t standing_flags; /* LEAT_JOURNAL_UNCERTAIN and LEAT_JOURNAL_DIVERGED */
    bool installed_flag;
    bool claims;
    struct leat_journal_claim claim;

    uint64_t base_pos; /* the start, as of the newest complete record */
    uint64_t start_pos;
    uint64_t cut_epoch;
    uint64_t durable_pos;
    uint64_t issued_end;
    uint32_t durable_crc; /* of the last frame below each of the two; 0: not known */
    uint32_t issued_crc;
    uint64_t placed_pos;  /* blocks below are in place or in an issued batch */
    uint64_t placed_done; /* blocks below are in place */
    uint64_t commit_d;
    uint64_t recorded_floor;
    uint32_t last_term;
    unsigned cuts_flying;

    struct leat_lineage_stamp *stamp; /* leat_storage_stamp_at(); NULL: none */

    struct log_want want;
    struct log_journal journal;
    struct log_behind behind;
    struct log_segments segments;
    struct log_drafts drafts;
    struct log_vote vote;
    struct log_recovery recovery;
    struct frozen_entry frozen;
    struct log_rest rest;

    struct log_helper helper;         /* shared with the background thread */
    struct log_background background; /* that thread's own */
};

struct leat_storage {
    char path[LEAT_PATH_BYTES]; /* the data directory */
    char worker_path[LEAT_PATH_BYTES];
    struct leat_storage_config config;
    struct leat_identity identity;
    uint32_t founding_level;
    uint64_t doubt_again_ns; /* the worker's: no reader's doubt is passed on before */
    int lock_fd;
    int journal_fd;
    int votes_fd;
    struct leat_disk *disk;
    struct leat_disk_choice disk_choice;
    bool buffers_registered;
    int buffers_errno;
    bool read_only; /* inspection: not even the lock is signed */
    bool serving;   /* commit_begin is done */
    bool fenced;
    char fence_reason[REASON_BYTES];

    struct log *logs;   /* logs_max */
    uint32_t logs_max;  /* that the journal and the vote slots hold */
    uint32_t log_count; /* the high-water mark */
    uint64_t *deleted;  /* until open is done: keys of logs that the journal says are deleted */
    uint32_t deleted_count;
    struct segment_fd segment_fds[SEGMENT_FDS_MAX];
    uint64_t segment_uses;
    uint64_t incarnation;
    struct journal_image image;
    uint8_t *segment_buffer; /* of the largest segment, two if read_only; until commit_begin */
    uint64_t segment_buffer_bytes;

    struct storage_io io;
    struct storage_journal journal;
    struct storage_queues queues;
    struct storage_behind behind;
    struct storage_votes votes;
    uint64_t seen_ns; /* the clock of the last submit */

    struct witness witness;

    struct damage damages[DAMAGES_MAX]; /* known: reported, or to be */
    unsigned damage_count;              /* to be reported */

    struct storage_shared shared;         /* with the background thread */
    struct storage_background background; /* that thread's own */

    struct leat_storage_counters counters;
    struct leat_histogram latency;
};

#endif
