/* SPDX-License-Identifier: Apache-2.0
 *
 * The helper's share of a log's life (life.c is the worker's): files made under a name that is no
 * log's, the name, and their removal. Blocks. Tests: test_life.c.
 */
#include "background.h"
#include "../disk/files.h"
#include "../segments/segments.h"
#include "../recovery/recovery.h"
#include "../segments/store.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAKING_MORE 1

static int making_begin(const struct leat_storage *storage, struct log *log, const char *directory)
{
    LEAT_ASSERT(log->background.preparing_fd < 0);
    if (making_remove(directory) != LEAT_OK || mkdir(directory, 0700) != 0)
        return -errno;
    if (log->is_sparse) /* the journal holds its first block */
        return 0;
    log->background.preparing_fd = segment_create_first(directory);
    if (log->background.preparing_fd < 0)
        return -errno;
    return segment_reserve(storage, log) ? MAKING_MORE : -errno;
}

static int making_end(struct leat_storage *storage, struct log *log, const char *directory)
{
    const struct leat_frame *genesis = (const void *)log->arena; /* sealed by life.c */
    int rc = 0;
    if (log->background.preparing_fd >= 0) {
        rc = fsync(log->background.preparing_fd) == 0 ? 0 : -errno;
        close(log->background.preparing_fd);
    }
    log->background.preparing_fd = -1;
    if (rc == 0 &&
        genesis_write(directory, genesis,
                      leat_frame_extent(&log->shape, 0, genesis->length_bytes)) != LEAT_OK)
        rc = -errno;
    if (rc == 0 &&
        (leat_path_flush(directory) != LEAT_OK || leat_path_flush(storage->worker_path) != LEAT_OK))
        rc = -errno;
    return rc;
}

/* 0, MAKING_MORE, or a negative errno value. */
static int making_files(struct leat_storage *storage, struct log *log)
{
    char directory[LEAT_PATH_BYTES];
    making_path(storage, log, "new", directory);
    if (log->background.preparing_fd < 0) {
        int rc = making_begin(storage, log, directory);
        return rc != 0 ? rc : making_end(storage, log, directory);
    }
    if (log->background.preparing_done == log->shape.segment_bytes)
        return making_end(storage, log, directory);
    if (leat_file_write(log->background.preparing_fd, helper_zeros, HELPER_WRITE_BYTES,
                        log->background.preparing_done) != LEAT_OK)
        return -errno;
    log->background.preparing_done += HELPER_WRITE_BYTES;
    return MAKING_MORE;
}

/* What was begun is taken back: a log that cannot be made leaves nothing. */
static int making_give_up(struct leat_storage *storage, struct log *log, int error_number)
{
    char directory[LEAT_PATH_BYTES];
    making_path(storage, log, "new", directory);
    if (log->background.preparing_fd >= 0)
        close(log->background.preparing_fd);
    log->background.preparing_fd = -1;
    if (error_number == EIO || error_number == EROFS || making_remove(directory) != LEAT_OK)
        helper_fence(storage, "creating a log", error_number);
    return helper_wants_room(storage, error_number) ? LEAT_ENOSPACE : LEAT_ESYSTEM;
}

static void making_place(struct leat_storage *storage, struct log *log)
{
    char from[LEAT_PATH_BYTES], to[LEAT_PATH_BYTES];
    making_path(storage, log, "new", from);
    making_path(storage, log, "log", to);
    if (rename(from, to) != 0 || leat_path_flush(storage->worker_path) != LEAT_OK)
        helper_fence(storage, "renaming a log's directory", errno);
    drafts_make(log);
    helper_know(storage, log);
}

static void making_unmake(struct leat_storage *storage, struct log *log, uint32_t index)
{
    char directory[LEAT_PATH_BYTES];
    making_path(storage, log, "log", directory);
    if (log->background.preparing_fd >= 0)
        close(log->background.preparing_fd);
    log->background.preparing_fd = -1;
    log->background.known = false;
    scrub_drop(storage, index);
    repair_drop(storage, index);
    drafts_free(log);
    if (making_remove(directory) != LEAT_OK || leat_path_flush(storage->worker_path) != LEAT_OK)
        helper_fence(storage, "removing a log", errno);
}

/* One step of the log's task; true when it is done and the log is the worker's again. */
bool making_step(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    int result = LEAT_OK;
    /* acquire: pairs with life_ask() */
    int task = atomic_load_explicit(&log->helper.task, memory_order_acquire);
    LEAT_ASSERT(task != TASK_NONE);
    if (task == TASK_MAKE) {
        int rc = making_files(storage, log);
        if (rc == MAKING_MORE)
            return false;
        result = rc < 0 ? making_give_up(storage, log, -rc) : LEAT_OK;
    } else if (task == TASK_PLACE) {
        making_place(storage, log);
    } else {
        making_unmake(storage, log, index);
    }
    atomic_store_explicit(&log->helper.task_result, result, memory_order_relaxed);
    atomic_store_explicit(&log->helper.task, TASK_NONE, memory_order_relaxed);
    /* release: pairs with life_report_tasks() */
    atomic_fetch_or_explicit(&storage->shared.done[index / 64], 1ull << index % 64,
                             memory_order_release);
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
    return true;
}
