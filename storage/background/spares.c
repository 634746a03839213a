/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of trimmed segments. A log keeps as many as it has used in about a second, and renames
 * them for its next segments. Deleting a file stalls the disk, and a write into new space waits for
 * the file system (ADR 0070). The spares lie between unlinked_pos and unlink_below. Background
 * thread. Tests: tests/storage/test_reuse.c.
 */
#include "../segments/store.h"
#include "background.h"
#include "../segments/segments.h"

#define UNLINKS_PER_STEP 64u
#define SPARES_MAX       LEAT_TABLE_SIZE(32u, 2u)
#define SHORT_SHARE      20u /* space is short when less than this part of the disk is free */

static uint64_t spares_end(const struct log *log)
{
    /* acquire: pairs with segment_leave_below() */
    return atomic_load_explicit(&log->helper.unlink_below, memory_order_acquire);
}

static uint64_t spares_wanted_bytes(const struct leat_storage *storage, const struct log *log)
{
    uint64_t used = max_u64(log->background.prepared_now, log->background.prepared_before);
    uint64_t most = storage->config.spares_max != 0 ? storage->config.spares_max : SPARES_MAX;
    if (leat_storage_is_full(storage) || storage->background.space_is_short ||
        atomic_load_explicit(&log->rest.is_resting, memory_order_relaxed))
        return 0;
    return max_u64(min_u64(used, most), storage->config.segments_ahead) * log->shape.segment_bytes;
}

/* H3: a reader never sees another segment through a descriptor that it was given. */
static bool spare_is_usable(const struct leat_storage *storage, struct log *log, uint64_t base_pos)
{
    bool may_be_open =
        base_pos < atomic_load_explicit(&log->helper.held_below, memory_order_relaxed);
    if (segment_is_unshared(storage, log, base_pos, may_be_open))
        return true;
    log->background.give_below =
        max_u64(log->background.give_below, base_pos + log->shape.segment_bytes);
    return false;
}

/* What lies beside a trimmed segment goes, and the scrub lets go of it. */
static void spare_leave(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    const struct log *log = &storage->logs[index];
    segment_index_remove(storage, log, base_pos);
    segment_repair_remove(storage, log, base_pos);
    scrub_leave(storage, index, base_pos);
}

/* The file need not be written with zeros: none of its frames verifies at another position. */
bool spares_reuse(struct leat_storage *storage, uint32_t index, uint64_t to)
{
    struct log *log = &storage->logs[index];
    uint64_t base_pos = log->background.unlinked_pos;
    if (base_pos >= spares_end(log))
        return false;
    spare_leave(storage, index, base_pos);
    if (!spare_is_usable(storage, log, base_pos) || !segment_recycle(storage, log, base_pos, to)) {
        helper_look_at(storage, index);
        return false;
    }
    log->background.unlinked_pos += log->shape.segment_bytes;
    atomic_fetch_add_explicit(&storage->shared.recycled, 1, memory_order_relaxed);
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
    return true;
}

/* A file that is still open at its trim goes at once, with the spares below it. */
static void spares_inspect_new(struct leat_storage *storage, uint32_t index, uint64_t begin_pos,
                               uint64_t end_pos)
{
    struct log *log = &storage->logs[index];
    for (uint64_t base_pos = max_u64(begin_pos, log->background.inspected_pos); base_pos < end_pos;
         base_pos += log->shape.segment_bytes) {
        spare_leave(storage, index, base_pos);
        (void)spare_is_usable(storage, log, base_pos);
    }
    log->background.inspected_pos = end_pos;
}

enum spares_left spares_shrink(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    struct log_background *own = &log->background;
    uint64_t end_pos = spares_end(log);
    uint64_t kept_pos = end_pos - min_u64(end_pos, spares_wanted_bytes(storage, log));
    spares_inspect_new(storage, index, max_u64(kept_pos, own->unlinked_pos), end_pos);
    bool is_needed = leat_storage_is_full(storage) || own->unlinked_pos < own->give_below;
    uint64_t passed_pos = atomic_load_explicit(&log->helper.passed_below, memory_order_relaxed);
    kept_pos = max_u64(kept_pos, min_u64(own->give_below, end_pos));
    for (unsigned i = 0; i < UNLINKS_PER_STEP && own->unlinked_pos < kept_pos; i++) {
        uint64_t base_pos = own->unlinked_pos;
        spare_leave(storage, index, base_pos);
        own->unlinked_pos += log->shape.segment_bytes;
        if (segment_remove(storage, log, base_pos, base_pos < passed_pos))
            return is_needed ? SPARES_LEFT_FOR_SPACE : SPARES_LEFT;
    }
    return own->unlinked_pos < kept_pos ? SPARES_LEFT : SPARES_NONE_LEFT;
}

/* The room that storage reports includes the spares, but other programs cannot use them. */
static bool spares_space_is_short(const struct leat_storage *storage)
{
    uint64_t wanted_bytes = leat_storage_disk_bytes(storage) / SHORT_SHARE;
    for (uint32_t i = 0; i <= storage->background.known_last; i++) {
        const struct log *log = &storage->logs[i];
        if (log->background.known && spares_end(log) > log->background.unlinked_pos)
            wanted_bytes += spares_end(log) - log->background.unlinked_pos;
    }
    return leat_storage_room_bytes(storage) < wanted_bytes;
}

void spares_review(struct leat_storage *storage)
{
    storage->background.space_is_short = spares_space_is_short(storage);
    for (uint32_t i = 0; i <= storage->background.known_last; i++) {
        struct log *log = &storage->logs[i];
        if (!log->background.known)
            continue;
        log->background.prepared_before = log->background.prepared_now;
        log->background.prepared_now = 0;
        if (spares_end(log) > log->background.unlinked_pos + spares_wanted_bytes(storage, log))
            helper_look_at(storage, i);
    }
}
