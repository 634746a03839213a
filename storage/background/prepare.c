/* SPDX-License-Identifier: Apache-2.0
 *
 * The helper's steps: makes segments to come of trimmed ones (ADR 0070) or anew, unlinks what has
 * left a log, and calls the rest of what it does (making.c, repair.c, scrub.c). Runs on any one
 * thread beside the worker's, with its own descriptors and blocking I/O; the two meet only in the
 * words of struct log_helper and the bits of `work`, so that a thousand idle logs are not looked
 * at. A file counts as ready when it has its full size and both it and its directory were flushed;
 * one left short by a crash is filled up again. No space is a state that passes; a failed write or
 * flush, or a file that is no more what was opened, is the node's end.
 */
#include "background.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#define UNLINKS_PER_STEP 64u
#define CHECKS_PER_STEP  16u /* logs whose active segment is looked at, each CHECK_NS */

enum prepared {
    PREPARED_NOTHING,
    PREPARED_MORE,  /* something was done */
    PREPARED_AHEAD, /* something was done that nobody waits for */
    PREPARED_WAITS,
};

_Alignas(LEAT_BLOCK_BYTES) uint8_t helper_zeros[HELPER_WRITE_BYTES];

uint64_t helper_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000ull + (uint64_t)now.tv_nsec;
}

void helper_know(struct leat_storage *storage, struct log *log)
{
    log->helper.known = true;
    storage->known_last = (uint32_t)max_u64(storage->known_last, (uint64_t)(log - storage->logs));
}

void helper_fence(struct leat_storage *storage, const char *what, int error_number)
{
    LEAT_ASSERT(what && error_number > 0);
    if (atomic_load_explicit(&storage->helper_errno, memory_order_relaxed) != 0)
        return;
    storage->helper_what = what;
    /* release: pairs with life_report() */
    atomic_store_explicit(&storage->helper_errno, error_number, memory_order_release);
    atomic_store_explicit(&storage->attention, 1, memory_order_release);
}

/* Of trimmed files that wait to be used again. */
static uint64_t helper_spare_bytes(const struct log_helper *helper)
{
    uint64_t below = atomic_load_explicit(&helper->unlink_below, memory_order_relaxed);
    return helper->known && below > helper->unlinked_pos ? below - helper->unlinked_pos : 0;
}

/* Trimmed files that wait to be used again give back their space, those of idle logs too. */
static void helper_give_back(struct leat_storage *storage)
{
    for (uint32_t i = 0; i <= storage->known_last; i++) {
        struct log_helper *helper = &storage->logs[i].helper;
        if (helper_spare_bytes(helper) == 0)
            continue;
        helper->give_below = atomic_load_explicit(&helper->unlink_below, memory_order_relaxed);
        helper_look_at(storage, i);
    }
}

bool helper_wants_room(struct leat_storage *storage, int error_number)
{
    if (error_number != ENOSPC && error_number != EDQUOT && error_number != EMFILE &&
        error_number != ENFILE && error_number != ENOMEM)
        return false;
    helper_give_back(storage);
    return true;
}

bool helper_has_no_space(struct leat_storage *storage, int error_number)
{
    if (!helper_wants_room(storage, error_number))
        return false;
    atomic_store_explicit(&storage->full, true, memory_order_relaxed);
    atomic_fetch_add_explicit(&storage->full_waits, 1, memory_order_relaxed);
    storage->full_since_ns = helper_now_ns();
    atomic_store_explicit(&storage->attention, 1, memory_order_release);
    return true;
}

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
    int rc = fsync(log->helper.preparing_fd) == 0 ? 0 : -errno;
    close(log->helper.preparing_fd);
    log->helper.preparing_fd = -1;
    if (rc == 0 && leat_path_flush(directory) != LEAT_OK)
        rc = -errno;
    if (rc != 0) {
        helper_fence(storage, "a flush", -rc);
        return PREPARED_WAITS;
    }
    uint64_t base_pos = log->helper.preparing_pos;
    unsigned slot = (unsigned)(base_pos / log->shape.segment_bytes % READY_SLOTS);
    /* release: pairs with segment_ready_below() */
    atomic_store_explicit(&log->helper.ready[slot], base_pos + 1, memory_order_release);
    atomic_store_explicit(&storage->full, false, memory_order_relaxed);
    if (scrub_is_behind(log))
        helper_owe(storage, (uint32_t)(log - storage->logs));
    return PREPARED_MORE;
}

/* Space that does not suffice for a segment is given back: others may need less. */
static enum prepared prepare_failed(struct leat_storage *storage, struct log *log, const char *path)
{
    int error_number = errno;
    if (log->helper.preparing_fd >= 0) {
        close(log->helper.preparing_fd);
        unlink(path);
    }
    log->helper.preparing_fd = -1;
    if (!helper_has_no_space(storage, error_number))
        helper_fence(storage, "preparing a segment", error_number);
    return PREPARED_WAITS;
}

/* What lies beside the lowest segment that has left goes, and the helper's hands off it. */
static void leave_lowest(struct leat_storage *storage, uint32_t index, char path[LEAT_PATH_BYTES])
{
    const struct log *log = &storage->logs[index];
    uint64_t base_pos = log->helper.unlinked_pos;
    segment_index_path(storage, log, base_pos, path);
    unlink(path);
    segment_repair_path(storage, log, base_pos, path);
    unlink(path);
    scrub_leave(storage, index, base_pos);
    segment_path(storage, log, base_pos, path);
}

/* The lowest trimmed segment's file becomes the one at `to`, and need not be written with zeros: of
 * what it holds nothing verifies at another position (ADR 0070). False: there is none that nobody
 * else may have open. */
static bool prepare_reuse(struct leat_storage *storage, uint32_t index, const char *to)
{
    struct log_helper *helper = &storage->logs[index].helper;
    uint64_t segment_bytes = storage->logs[index].shape.segment_bytes;
    char path[LEAT_PATH_BYTES];
    /* acquire: pairs with segment_leave_below() */
    if (helper->unlinked_pos >= atomic_load_explicit(&helper->unlink_below, memory_order_acquire) ||
        helper->unlinked_pos < atomic_load_explicit(&helper->held_below, memory_order_relaxed))
        return false;
    leave_lowest(storage, index, path);
    if (leat_path_size(path) != (int64_t)segment_bytes || rename(path, to) != 0)
        return false;
    helper->unlinked_pos += segment_bytes;
    return true;
}

static enum prepared prepare_open(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    struct log *log = &storage->logs[index];
    struct log_helper *helper = &log->helper;
    int64_t segment_bytes = (int64_t)log->shape.segment_bytes;
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    int64_t bytes = leat_path_size(path);
    bool whole = bytes >= segment_bytes || (bytes < 0 && prepare_reuse(storage, index, path));
    if (!whole && leat_storage_is_full(storage) &&
        helper_now_ns() - storage->full_since_ns < FULL_RETRY_NS)
        return PREPARED_WAITS;
    helper->preparing_fd = leat_file_create(path);
    if (helper->preparing_fd < 0)
        return prepare_failed(storage, log, path);
    helper->preparing_pos = base_pos;
    helper->preparing_done = log->shape.segment_bytes;
    if (!whole && !segment_reserve(storage, log))
        return prepare_failed(storage, log, path);
    return PREPARED_MORE;
}

static enum prepared prepare_segment(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    struct log_helper *helper = &log->helper;
    uint64_t base_pos;
    char path[LEAT_PATH_BYTES];
    if (helper->preparing_fd < 0)
        return prepare_find(log, &base_pos) ? prepare_open(storage, index, base_pos)
                                            : PREPARED_NOTHING;
    if (helper->preparing_done == log->shape.segment_bytes)
        return prepare_publish(storage, log);
    LEAT_ASSERT(log->shape.segment_bytes % HELPER_WRITE_BYTES == 0);
    segment_path(storage, log, helper->preparing_pos, path);
    if (leat_file_write(helper->preparing_fd, helper_zeros, HELPER_WRITE_BYTES,
                        helper->preparing_done) != LEAT_OK)
        return prepare_failed(storage, log, path);
    helper->preparing_done += HELPER_WRITE_BYTES;
    /* zeros that pile up in the disk's cache are waited for by the next flush, a vote's too */
    if (helper->preparing_done < log->shape.segment_bytes && fsync(helper->preparing_fd) != 0)
        return prepare_failed(storage, log, path);
    return PREPARED_MORE;
}

/* The next segment, of those wanted because the active one is over half full, is needed soon. */
static bool prepare_is_ahead(const struct leat_storage *storage, const struct log *log)
{
    uint64_t ahead_bytes = storage->config.segments_ahead * log->shape.segment_bytes;
    return log->helper.preparing_pos + ahead_bytes >
           atomic_load_explicit(&log->helper.want_end, memory_order_relaxed);
}

/* Of a file whose descriptor a reader was given: who keeps that is not to keep its bytes on the
 * disk. Empty after its name is gone, so that no start finds a short one; and not if it has another
 * name, which is somebody's backup. */
static bool unlink_and_empty(const char *path)
{
    struct stat st;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool gone = unlink(path) == 0;
    if (gone && fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 0)
        gone = ftruncate(fd, 0) == 0;
    if (fd >= 0)
        close(fd);
    return gone;
}

/* Trimmed segments go, but for some that wait to be used again. */
static enum prepared prepare_leave(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    struct log_helper *helper = &log->helper;
    bool full = leat_storage_is_full(storage) || helper->unlinked_pos < helper->give_below;
    uint64_t spare_bytes = full ? 0 : storage->config.segments_ahead * log->shape.segment_bytes;
    char path[LEAT_PATH_BYTES];
    /* acquire: pairs with segment_leave_below() */
    uint64_t below = atomic_load_explicit(&helper->unlink_below, memory_order_acquire);
    uint64_t held = atomic_load_explicit(&helper->held_below, memory_order_relaxed);
    uint64_t passed = atomic_load_explicit(&helper->passed_below, memory_order_relaxed);
    uint64_t unlink_end = below > spare_bytes ? max_u64(below - spare_bytes, min_u64(held, below))
                                              : min_u64(held, below);
    for (unsigned i = 0; i < UNLINKS_PER_STEP && helper->unlinked_pos < unlink_end; i++) {
        leave_lowest(storage, index, path);
        bool may_be_open = helper->unlinked_pos < passed;
        helper->unlinked_pos += log->shape.segment_bytes;
        if (may_be_open ? unlink_and_empty(path) : unlink(path) == 0)
            return full ? PREPARED_MORE : PREPARED_AHEAD;
    }
    return helper->unlinked_pos < unlink_end ? PREPARED_AHEAD : PREPARED_NOTHING;
}

static enum prepared prepare_log(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    /* acquire: pairs with life_ask() */
    if (atomic_load_explicit(&log->helper.task, memory_order_acquire) != TASK_NONE ||
        !log->helper.known)
        return PREPARED_NOTHING; /* what is asked for is pressing_look()'s */
    enum prepared left = prepare_leave(storage, index);
    if (left != PREPARED_NOTHING)
        return left;
    enum prepared segment = prepare_segment(storage, index);
    if (segment == PREPARED_MORE)
        return prepare_is_ahead(storage, log) ? PREPARED_AHEAD : PREPARED_MORE;
    if (scrub_wants_index(storage, index))
        return PREPARED_WAITS;
    return segment;
}

/* ---- are the files still what was opened? ---- */

static void check_file(struct leat_storage *storage, int fd, const char *name, int64_t bytes,
                       const char *what)
{
    char path[LEAT_PATH_BYTES + 16];
    struct stat held, named;
    snprintf(path, sizeof(path), "%s/%s", storage->worker_path, name);
    if (fstat(fd, &held) != 0 || held.st_size != bytes || stat(path, &named) != 0 ||
        named.st_ino != held.st_ino || named.st_dev != held.st_dev)
        helper_fence(storage, what, ESTALE);
}

/* The lowest segment that is not sealed: bytes are being written there, if it was opened for it. */
static void check_active(struct leat_storage *storage, struct log *log)
{
    struct log_helper *helper = &log->helper;
    char path[LEAT_PATH_BYTES];
    struct stat st = {0};
    uint64_t opened = atomic_load(&helper->opened);
    uint64_t inode = atomic_load(&helper->opened_inode);
    uint64_t base_pos = atomic_load_explicit(&helper->sealed_end, memory_order_acquire);
    uint64_t epoch = atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire);
    uint64_t ready_end = atomic_load_explicit(&helper->want_begin, memory_order_acquire);
    segment_path(storage, log, base_pos, path);
    bool there = stat(path, &st) == 0 && st.st_size >= (int64_t)log->shape.segment_bytes;
    bool same = opened != base_pos + 1 || inode == (uint64_t)st.st_ino;
    if (ready_end <= base_pos || opened != atomic_load(&helper->opened) ||
        base_pos < atomic_load_explicit(&helper->sealed_begin, memory_order_acquire) ||
        base_pos != atomic_load_explicit(&helper->sealed_end, memory_order_acquire) ||
        epoch != atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire))
        return;
    if (!there || !same)
        helper_fence(storage, "looking at a segment (truncated, deleted or replaced)", ESTALE);
}

/* What waits to be used again counts: it goes as soon as somebody lacks room. */
static void helper_tell_room(struct leat_storage *storage)
{
    uint64_t room_bytes = storage_room(storage);
    for (uint32_t i = 0; i <= storage->known_last; i++)
        room_bytes += helper_spare_bytes(&storage->logs[i].helper);
    atomic_store_explicit(&storage->room_bytes, room_bytes | 1, memory_order_relaxed);
}

static void helper_check(struct leat_storage *storage)
{
    struct statvfs fs;
    uint64_t now_ns = helper_now_ns();
    if (now_ns - storage->checked_ns < CHECK_NS)
        return;
    storage->checked_ns = now_ns;
    check_file(storage, storage->journal_fd, "journal", storage->ring_bytes,
               "looking at the journal (truncated, deleted or replaced)");
    check_file(storage, storage->votes_fd, "votes", 2 * LEAT_VOTE_SLOT_BYTES,
               "looking at the votes (truncated, deleted or replaced)");
    if (statvfs(storage->worker_path, &fs) == 0 && (fs.f_flag & ST_RDONLY))
        helper_fence(storage, "writing", EROFS);
    helper_tell_room(storage);
    for (unsigned i = 0, looked = 0; i <= storage->known_last && looked < CHECKS_PER_STEP; i++) {
        struct log *log = &storage->logs[storage->checked_log];
        if (log->helper.known) {
            check_active(storage, log);
            missing_check(storage, storage->checked_log);
            looked++;
        }
        storage->checked_log = (storage->checked_log + 1) % (storage->known_last + 1);
    }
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
    atomic_fetch_and_explicit(&storage->pressing[index / 64], ~bit, memory_order_acq_rel);
    if (atomic_load_explicit(&log->helper.task, memory_order_acquire) != TASK_NONE) {
        if (making_step(storage, index)) /* the log is the worker's again */
            return true;
        worked = true;
    } else if (log_waits(log) && log->helper.known) {
        worked = prepare_segment(storage, index) == PREPARED_MORE;
    }
    if (log_is_pressing(log))
        atomic_fetch_or_explicit(&storage->pressing[index / 64], bit, memory_order_relaxed);
    return worked;
}

static bool pressing_step(struct leat_storage *storage)
{
    for (uint32_t word = 0; word < LOG_WORDS; word++) {
        uint64_t bits = atomic_load_explicit(&storage->pressing[word], memory_order_relaxed);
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
    atomic_fetch_and_explicit(&storage->work[index / 64], ~bit, memory_order_acq_rel);
    enum prepared prepared = prepare_log(storage, index);
    if (prepared != PREPARED_NOTHING)
        atomic_fetch_or_explicit(&storage->work[index / 64], bit, memory_order_relaxed);
    return prepared == PREPARED_AHEAD  ? LEAT_STORAGE_AHEAD
           : prepared == PREPARED_MORE ? LEAT_STORAGE_WORKED
                                       : LEAT_STORAGE_IDLE;
}

int helper_go_round(struct leat_storage *storage, _Atomic uint64_t *bits, uint32_t *io_from,
                    int (*look)(struct leat_storage *, uint32_t))
{
    uint32_t from = *io_from;
    for (uint32_t i = 0; i <= LOG_WORDS; i++) {
        uint32_t word = (from / 64 + i) % LOG_WORDS;
        /* acquire: pairs with helper_look_at() and helper_owe() */
        uint64_t left = atomic_load_explicit(&bits[word], memory_order_acquire);
        if (i == 0)
            left &= ~0ull << from % 64;
        for (; left != 0; left &= left - 1) {
            uint32_t index = word * 64 + (uint32_t)__builtin_ctzll(left);
            int done = look(storage, index);
            *io_from = (index + 1) % LEAT_LOGS_MAX;
            if (done != 0)
                return done;
        }
    }
    return 0;
}

/* ---- the step ---- */

enum turn { TURN_PRESSING, TURN_OWED, TURN_REPAIR, TURN_NEXT, TURNS };

static enum leat_storage_step turn_take(struct leat_storage *storage, enum turn turn)
{
    if (turn == TURN_NEXT)
        return (enum leat_storage_step)helper_go_round(storage, storage->work, &storage->helper_log,
                                                       prepare_look);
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
    helper_check(storage);
    for (unsigned i = 0; i < TURNS; i++) {
        enum turn turn = (storage->helper_turn + i) % TURNS;
        enum leat_storage_step step = turn_take(storage, turn);
        if (step == LEAT_STORAGE_IDLE)
            continue;
        storage->helper_turn = turn + 1;
        return leat_storage_is_pressed(storage) ? LEAT_STORAGE_WORKED : step;
    }
    return scrub_step(storage);
}
