/* SPDX-License-Identifier: Apache-2.0
 *
 * The helper's steps: makes segments to come of trimmed ones (ADR 0070) or anew, unlinks what has
 * left a log, and calls the rest of what it does (check.c, making.c, repair.c, scrub.c). Runs on
 * any one thread beside the worker's, with its own descriptors and blocking I/O; the two meet only
 * in the words of shared.h, such as the bits of `work`, so that a thousand idle logs are not looked
 * at. A file counts as ready when it has its full size and both it and its directory were flushed;
 * one left short by a crash is filled up again. No space is a state that passes; a failed write or
 * flush, or a file that is no more what was opened, is the node's end.
 */
#include "background.h"
#include "../disk/files.h"
#include "../segments/segments.h"
#include "../segments/store.h"

#include <errno.h>
#include <unistd.h>

enum prepared {
    PREPARED_NOTHING,
    PREPARED_MORE,  /* something was done */
    PREPARED_AHEAD, /* something was done that nobody waits for */
    PREPARED_WAITS,
};

static bool prepare_is_ready(const struct log *log, uint64_t base_pos)
{
    unsigned slot = (unsigned)(base_pos / log->shape.segment_bytes % READY_SLOTS);
    return atomic_load_explicit(&log->helper.ready[slot], memory_order_relaxed) == base_pos + 1;
}

/* The first base that the worker wants and that is not ready. */
static bool prepare_find(struct log *log, uint64_t *ret_base_pos)
{
    uint64_t end = atomic_load_explicit(&log->helper.want_end, memory_order_acquire);
    uint64_t begin = atomic_load_explicit(&log->helper.want_begin, memory_order_relaxed);
    uint64_t limit = begin + READY_SLOTS * log->shape.segment_bytes;
    for (uint64_t base = begin; base < min_u64(end, limit); base += log->shape.segment_bytes) {
        if (!prepare_is_ready(log, base)) {
            *ret_base_pos = base;
            return true;
        }
    }
    return false;
}

static enum prepared prepare_publish(struct leat_storage *storage, struct log *log)
{
    char directory[LEAT_PATH_BYTES];
    making_path(storage, log, "log", directory);
    int rc = fsync(log->background.preparing_fd) == 0 ? 0 : -errno;
    close(log->background.preparing_fd);
    log->background.preparing_fd = -1;
    if (rc == 0 && leat_path_flush(directory) != LEAT_OK)
        rc = -errno;
    if (rc != 0) {
        helper_fence(storage, "a flush", -rc);
        return PREPARED_WAITS;
    }
    helper_publish(storage, log, log->background.preparing_pos);
    if (scrub_is_behind(log))
        helper_owe(storage, (uint32_t)(log - storage->logs));
    return PREPARED_MORE;
}

/* Space that does not suffice for a segment is given back: others may need less. */
static enum prepared prepare_failed(struct leat_storage *storage, struct log *log)
{
    int error_number = errno;
    if (log->background.preparing_fd >= 0) {
        close(log->background.preparing_fd);
        segment_remove(storage, log, log->background.preparing_pos, false);
    }
    log->background.preparing_fd = -1;
    if (!helper_has_no_space(storage, error_number))
        helper_fence(storage, "preparing a segment", error_number);
    return PREPARED_WAITS;
}

/* The logs beyond the first 1,024 share one descriptor (node/config/open_files.c). */
static bool prepare_takes_turn(struct leat_storage *storage, uint32_t index)
{
    uint32_t last = storage->background.preparing_log;
    if (index < LEAT_LOGS_FEW)
        return true;
    if (last != 0 && storage->logs[last].background.known &&
        storage->logs[last].background.preparing_fd >= 0)
        return false;
    storage->background.preparing_log = index;
    return true;
}

static enum prepared prepare_open(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    if (!prepare_takes_turn(storage, index))
        return PREPARED_WAITS;
    struct log *log = &storage->logs[index];
    int64_t segment_bytes = (int64_t)log->shape.segment_bytes;
    int64_t bytes = segment_size(storage, log, base_pos);
    bool is_recycled = bytes < 0 && spares_reuse(storage, index, base_pos);
    bool whole = bytes >= segment_bytes || is_recycled;
    atomic_store_explicit(&log->helper.recycled[base_pos / log->shape.segment_bytes % READY_SLOTS],
                          is_recycled, memory_order_relaxed);
    if (!whole && leat_storage_is_full(storage) &&
        helper_now_ns() - storage->background.full_since_ns < FULL_RETRY_NS)
        return PREPARED_WAITS;
    log->background.preparing_fd = segment_create(storage, log, base_pos);
    if (log->background.preparing_fd < 0)
        return prepare_failed(storage, log);
    log->background.preparing_pos = base_pos;
    log->background.preparing_done = log->shape.segment_bytes;
    if (!whole && !segment_reserve(storage, log))
        return prepare_failed(storage, log);
    return PREPARED_MORE;
}

static enum prepared prepare_segment(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    uint64_t base_pos;
    if (rest_retract(storage, log) || first_prepare(storage, log))
        return PREPARED_MORE;
    if (log->background.preparing_fd < 0)
        return prepare_find(log, &base_pos) ? prepare_open(storage, index, base_pos)
                                            : PREPARED_NOTHING;
    if (log->background.preparing_done == log->shape.segment_bytes)
        return prepare_publish(storage, log);
    LEAT_ASSERT(log->shape.segment_bytes % HELPER_WRITE_BYTES == 0);
    if (leat_file_write(log->background.preparing_fd, helper_zeros, HELPER_WRITE_BYTES,
                        log->background.preparing_done) != LEAT_OK)
        return prepare_failed(storage, log);
    log->background.preparing_done += HELPER_WRITE_BYTES;
    /* zeros that pile up in the disk's cache are waited for by the next flush, a vote's too */
    if (log->background.preparing_done < log->shape.segment_bytes &&
        fsync(log->background.preparing_fd) != 0)
        return prepare_failed(storage, log);
    return PREPARED_MORE;
}

/* The next segment, of those wanted because the active one is over half full, is needed soon. */
static bool prepare_is_ahead(const struct leat_storage *storage, const struct log *log)
{
    uint64_t ahead_bytes = storage->config.segments_ahead * log->shape.segment_bytes;
    return log->background.preparing_pos > 0 &&
           log->background.preparing_pos + ahead_bytes >
               atomic_load_explicit(&log->helper.want_end, memory_order_relaxed);
}

static enum prepared prepare_log(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    /* acquire: pairs with life_ask() */
    if (atomic_load_explicit(&log->helper.task, memory_order_acquire) != TASK_NONE ||
        !log->background.known)
        return PREPARED_NOTHING; /* what is asked for is pressing_look()'s */
    enum spares_left left = spares_shrink(storage, index);
    if (left != SPARES_NONE_LEFT)
        return left == SPARES_LEFT_FOR_SPACE ? PREPARED_MORE : PREPARED_AHEAD;
    enum prepared segment = prepare_segment(storage, index);
    if (segment == PREPARED_MORE)
        return prepare_is_ahead(storage, log) ? PREPARED_AHEAD : PREPARED_MORE;
    if (rest_compare(storage, log))
        return PREPARED_MORE;
    if (scrub_wants_index(storage, index))
        return PREPARED_WAITS;
    return segment;
}

/* ---- what somebody waits for ---- */

static bool log_is_pressing(const struct log *log)
{
    return log_waits(log) ||
           atomic_load_explicit(&log->helper.task, memory_order_relaxed) != TASK_NONE;
}

/* A log that waits for its segment, or for its making or removal. True: something was done. */
static bool pressing_look(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    uint64_t bit = 1ull << index % 64;
    bool worked = false;
    /* acquire: pairs with helper_press() */
    atomic_fetch_and_explicit(&storage->shared.pressing[index / 64], ~bit, memory_order_acq_rel);
    if (atomic_load_explicit(&log->helper.task, memory_order_acquire) != TASK_NONE) {
        if (making_step(storage, index)) /* the log is the worker's again */
            return true;
        worked = true;
    } else if (log_waits(log) && log->background.known) {
        worked = prepare_segment(storage, index) == PREPARED_MORE;
    }
    if (log_is_pressing(log))
        atomic_fetch_or_explicit(&storage->shared.pressing[index / 64], bit, memory_order_relaxed);
    return worked;
}

static bool pressing_step(struct leat_storage *storage)
{
    for (uint32_t word = 0; word < LOG_WORDS; word++) {
        uint64_t bits = atomic_load_explicit(&storage->shared.pressing[word], memory_order_relaxed);
        for (; bits != 0; bits &= bits - 1) {
            if (pressing_look(storage, word * 64 + (uint32_t)__builtin_ctzll(bits)))
                return true;
        }
    }
    return false;
}

/* An enum leat_storage_step. */
static int prepare_look(struct leat_storage *storage, uint32_t index)
{
    uint64_t bit = 1ull << index % 64;
    atomic_fetch_and_explicit(&storage->shared.work[index / 64], ~bit, memory_order_acq_rel);
    enum prepared prepared = prepare_log(storage, index);
    if (prepared != PREPARED_NOTHING)
        atomic_fetch_or_explicit(&storage->shared.work[index / 64], bit, memory_order_relaxed);
    return prepared == PREPARED_AHEAD  ? LEAT_STORAGE_AHEAD
           : prepared == PREPARED_MORE ? LEAT_STORAGE_WORKED
                                       : LEAT_STORAGE_IDLE;
}

/* The log that found no space may have been deleted since, or it was a repair. */
static void prepare_forget_full(struct leat_storage *storage)
{
    uint64_t base_pos;
    if (!leat_storage_is_full(storage) ||
        helper_now_ns() - storage->background.full_since_ns < 2 * CHECK_NS)
        return;
    for (uint32_t i = 0; i <= storage->background.known_last; i++) {
        if (storage->logs[i].background.known && prepare_find(&storage->logs[i], &base_pos))
            return;
    }
    atomic_store_explicit(&storage->shared.full, false, memory_order_relaxed);
}

/* ---- the step ---- */

enum turn { TURN_PRESSING, TURN_OWED, TURN_REPAIR, TURN_NEXT, TURNS };

static enum leat_storage_step turn_take(struct leat_storage *storage, enum turn turn)
{
    if (turn == TURN_NEXT)
        return (enum leat_storage_step)helper_go_round(
            storage, storage->shared.work, &storage->background.helper_log, prepare_look);
    bool worked = turn == TURN_PRESSING ? pressing_step(storage)
                  : turn == TURN_OWED   ? scrub_owed_step(storage)
                                        : repair_step(storage);
    return worked ? LEAT_STORAGE_WORKED : LEAT_STORAGE_IDLE;
}

/* In turns: who needs a segment proved or repaired does not wait until a log under load has all
 * that it wants, nor does space that can be given back (ADR 0085). */
enum leat_storage_step leat_storage_prepare_step(struct leat_storage *storage)
{
    LEAT_ASSERT(storage);
    uint32_t reports = atomic_load_explicit(&storage->shared.report_tail, memory_order_relaxed);
    segment_do_fd_tasks(storage); /* first: a trimmed file is closed before it is used again */
    helper_check(storage);
    if (reports != atomic_load_explicit(&storage->shared.report_tail, memory_order_relaxed))
        return LEAT_STORAGE_WORKED; /* WK4: the caller wakes the worker */
    prepare_forget_full(storage);
    for (unsigned i = 0; i < TURNS; i++) {
        enum turn turn = (storage->background.helper_turn + i) % TURNS;
        enum leat_storage_step step = turn_take(storage, turn);
        if (step == LEAT_STORAGE_IDLE)
            continue;
        storage->background.helper_turn = turn + 1;
        return leat_storage_is_pressed(storage) ? LEAT_STORAGE_WORKED : step;
    }
    return scrub_step(storage);
}
