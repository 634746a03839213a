/* SPDX-License-Identifier: Apache-2.0
 *
 * What the worker knows of its segment files.
 */
#ifndef LEAT_STORAGE_SEGMENTS_SEGMENTS_STATE_H
#define LEAT_STORAGE_SEGMENTS_SEGMENTS_STATE_H

#include <stdatomic.h>

#include "storage/disk.h"
#include "storage/storage.h"

#define SEGMENT_FDS_MAX (LEAT_DISK_DEPTH + 64u) /* more than requests: one is always free to go */
#define AHEAD_MAX       8u

/* With a task, `fd` and `inode` are the background thread's (descriptors.c). */
enum segment_fd_task { SEGMENT_FD_NO_TASK, SEGMENT_FD_OPEN, SEGMENT_FD_CLOSE };

/* A descriptor for writing, one of SEGMENT_FDS_MAX for all logs. */
struct segment_fd {
    uint64_t base_pos;
    uint64_t used_at; /* by a count of uses */
    uint32_t log_index;
    unsigned users; /* requests that name it */
    int fd;         /* -1: none */
    uint64_t inode;
    bool was_used;
    _Atomic int task;
};

/* What the worker knows of the log's segment files. */
struct log_segments {
    uint64_t noted_base;   /* the highest known to be committed and in place; UINT64_MAX: none */
    uint32_t noted_crc;    /* of the last frame below it */
    uint64_t sealed_begin; /* both as published to the helper */
    uint64_t sealed_end;
    uint64_t ready_end; /* worker: segments below are ready */
    uint64_t want_ready;
    uint64_t opened_ahead_pos; /* the newest base that the background thread was to open */
    unsigned hint;             /* where its descriptor was last */
};

#endif
