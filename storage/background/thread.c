/* SPDX-License-Identifier: Apache-2.0
 *
 * What all jobs of the background thread use: its list of logs, its way to fail, and its handling
 * of disk space.
 */
#include "background.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

_Alignas(LEAT_BLOCK_BYTES) uint8_t helper_zeros[HELPER_WRITE_BYTES];

void helper_know(struct leat_storage *storage, struct log *log)
{
    log->background.known = true;
    storage->background.known_last =
        (uint32_t)max_u64(storage->background.known_last, (uint64_t)(log - storage->logs));
}

void helper_fence(struct leat_storage *storage, const char *what, int error_number)
{
    LEAT_ASSERT(what && error_number > 0);
    if (atomic_load_explicit(&storage->shared.helper_errno, memory_order_relaxed) != 0)
        return;
    storage->shared.helper_what = what;
    /* release: pairs with life_report() */
    atomic_store_explicit(&storage->shared.helper_errno, error_number, memory_order_release);
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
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

/* ---- disk space ---- */

/* Of trimmed files that wait to be used again. */
static uint64_t helper_spare_bytes(const struct log *log)
{
    uint64_t below = atomic_load_explicit(&log->helper.unlink_below, memory_order_relaxed);
    return log->background.known && below > log->background.unlinked_pos
               ? below - log->background.unlinked_pos
               : 0;
}

/* Trimmed files that wait to be used again give back their space, those of idle logs too. */
static void helper_give_back(struct leat_storage *storage)
{
    for (uint32_t i = 0; i <= storage->background.known_last; i++) {
        struct log *log = &storage->logs[i];
        if (helper_spare_bytes(log) == 0)
            continue;
        log->background.give_below =
            atomic_load_explicit(&log->helper.unlink_below, memory_order_relaxed);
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
    atomic_store_explicit(&storage->shared.full, true, memory_order_relaxed);
    atomic_fetch_add_explicit(&storage->shared.full_waits, 1, memory_order_relaxed);
    storage->background.full_since_ns = helper_now_ns();
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
    return true;
}

/* What the disk has free for this process, in bytes; INT64_MAX: it does not say. */
static uint64_t storage_room(const struct leat_storage *storage)
{
    struct statvfs fs;
    if (statvfs(storage->worker_path, &fs) != 0)
        return INT64_MAX;
    return (uint64_t)(geteuid() == 0 ? fs.f_bfree : fs.f_bavail) * fs.f_frsize;
}

/* What waits to be used again counts: it goes as soon as somebody lacks room. */
void helper_tell_room(struct leat_storage *storage)
{
    uint64_t room_bytes = storage_room(storage);
    for (uint32_t i = 0; i <= storage->background.known_last; i++)
        room_bytes += helper_spare_bytes(&storage->logs[i]);
    atomic_store_explicit(&storage->shared.room_bytes, room_bytes | 1, memory_order_relaxed);
}

bool segment_reserve(const struct leat_storage *storage, struct log *log)
{
    bool zeros = storage->config.zero_segments;
    LEAT_ASSERT(log->background.preparing_fd >= 0);
    if (storage_room(storage) < log->shape.segment_bytes) { /* or it fills the disk for a moment */
        errno = ENOSPC;
        return false;
    }
    bool reserved = fallocate(log->background.preparing_fd, zeros ? FALLOC_FL_KEEP_SIZE : 0, 0,
                              (off_t)log->shape.segment_bytes) == 0;
    log->background.preparing_done = reserved && !zeros ? log->shape.segment_bytes : 0;
    return reserved || errno == EOPNOTSUPP;
}

bool segment_reserve_unwritten(const struct leat_storage *storage, const struct log *log, int fd)
{
    return storage_room(storage) >= log->shape.segment_bytes &&
           fallocate(fd, 0, 0, (off_t)log->shape.segment_bytes) == 0;
}

void helper_publish(struct leat_storage *storage, struct log *log, uint64_t base_pos)
{
    log->background.prepared_now++;
    unsigned slot = (unsigned)(base_pos / log->shape.segment_bytes % READY_SLOTS);
    /* release: pairs with segment_ready_below() */
    atomic_store_explicit(&log->helper.ready[slot], base_pos + 1, memory_order_release);
    atomic_store_explicit(&storage->shared.full, false, memory_order_relaxed);
}
