/* SPDX-License-Identifier: Apache-2.0
 *
 * See storage/sparse.h. Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include "../state.h"
#include "../write/write.h"
#include "segments.h"
#include "storage/sparse.h"
#include "store.h"

uint64_t leat_storage_read_back(struct leat_storage *storage, uint32_t index, uint64_t horizon_pos,
                                bool *ret_is_final)
{
    struct log *log = &storage->logs[index];
    struct log_rest *rest = &log->rest;
    uint64_t goal_pos = block_of(min_u64(log->durable_pos, log->commit_d));
    *ret_is_final = false;
    /* acquire: pairs with rest_compare() */
    if (log->installing || atomic_load_explicit(&rest->compare_end, memory_order_acquire) != 0)
        return 0;
    if (rest->asked_epoch != log->cut_epoch)
        rest->compared_pos = rest->asked_pos = 0;
    bool differs = rest->compared_pos < rest->asked_pos;
    uint64_t known_pos =
        max_u64(max_u64(rest->compared_pos, log->segments.sealed_end), block_of(horizon_pos));
    uint64_t placed_pos = min_u64(log->placed_done, goal_pos);
    rest->asked_pos = 0;
    *ret_is_final = differs || known_pos >= goal_pos;
    if (placed_pos < goal_pos)
        behind_renew(storage, index);
    if (!differs && known_pos < placed_pos) {
        rest->compared_pos = known_pos;
        rest->asked_pos = placed_pos;
        rest->ring = log->arena;
        rest->ring_blocks = (uint32_t)(log->ring_bytes / LEAT_BLOCK_BYTES);
        rest->asked_epoch = log->cut_epoch;
        atomic_store_explicit(&rest->compare_end, placed_pos, memory_order_release);
        helper_look_at(storage, index);
    }
    return min_u64(known_pos, placed_pos);
}

void leat_storage_free_below(struct leat_storage *storage, uint32_t index, uint64_t position)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->is_sparse);
    log_look_for_base(log, log->issued_end); /* while the arena has that frame */
    log->rest.freed_pos = position;
}

void leat_storage_move_ring(struct leat_storage *storage, uint32_t index, uint8_t *bytes,
                            uint64_t ring_bytes)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(ring_bytes % log->shape.segment_bytes == 0);
    LEAT_ASSERT(log->is_sparse || !leat_storage_reads_arena(storage, index));
    if (log->arena_buffer != LEAT_DISK_NO_BUFFER)
        leat_disk_release_buffer(storage->disk, log->arena_buffer);
    log->arena_buffer = LEAT_DISK_NO_BUFFER;
    log->arena = bytes;
    log->ring_bytes = ring_bytes;
}

bool leat_storage_reads_arena(const struct leat_storage *storage, uint32_t index)
{
    const struct log *log = &storage->logs[index];
    /* acquire: pairs with rest_compare() */
    return log->flying > 0 ||
           atomic_load_explicit(&log->rest.compare_end, memory_order_acquire) != 0;
}

int leat_storage_active_fd(struct leat_storage *storage, uint32_t index, uint64_t position,
                           uint64_t *ret_end_pos)
{
    struct log *log = &storage->logs[index];
    uint64_t base_pos = leat_segment_base(&log->shape, position);
    if (position >= log->rest.freed_pos)
        return LEAT_EAGAIN;
    /* A restart places the horizon's block again, if that differs from the journal's copy. */
    uint64_t end_pos = min_u64(log->rest.freed_pos, log->placed_done);
    if (position >= end_pos) {
        behind_renew(storage, index);
        return LEAT_EVERIFYING;
    }
    int fd = segment_open_active_for_client(storage, log, base_pos);
    if (fd < 0)
        return LEAT_ESYSTEM;
    segment_pass_below(log, base_pos + log->shape.segment_bytes);
    *ret_end_pos = end_pos;
    return fd;
}

/* Until the background thread has removed them, no further segment counts as ready. */
static void retract_segments(struct log *log, uint64_t from_pos)
{
    log->segments.ready_end = min_u64(log->segments.ready_end, from_pos);
    log->segments.want_ready = from_pos;
    atomic_store_explicit(&log->helper.want_begin, log->segments.ready_end, memory_order_relaxed);
    atomic_store_explicit(&log->helper.want_end, from_pos, memory_order_relaxed);
    /* release: pairs with rest_retract() */
    atomic_store_explicit(&log->rest.retract_pos, from_pos, memory_order_release);
}

bool leat_storage_rest(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    uint64_t next_pos = leat_segment_base(&log->shape, log->want.end) + log->shape.segment_bytes;
    if (log->flying > 0 || log->want.end != log->durable_pos || log->want.cut || log->installing ||
        atomic_load_explicit(&log->rest.retract_pos, memory_order_relaxed) != 0)
        return false;
    segment_close_of(storage, index);
    log->rest.rested_pos = log->want.end;
    atomic_store_explicit(&log->rest.is_resting, true, memory_order_relaxed);
    /* A damaged log's later files hold records. */
    if (!log->claims && log->standing_flags == 0 &&
        max_u64(log->segments.want_ready, log->segments.ready_end) > next_pos)
        retract_segments(log, next_pos);
    helper_look_at(storage, index);
    return true;
}
