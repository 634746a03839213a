/* SPDX-License-Identifier: Apache-2.0
 *
 * The background thread's side of a repair (../segments/repair.c): it provides the buffer, verifies
 * the peer's bytes and replaces the segment's file. Tests: test_scrub.c.
 */
#include "background.h"
#include "../disk/files.h"
#include "../segments/segments.h"
#include "../segments/store.h"

#include <errno.h>
#include <unistd.h>

static int repair_verify(struct leat_storage *storage, struct log *log)
{
    const struct repair *repair = &storage->shared.repair;
    uint64_t end_pos = repair->base_pos + log->shape.segment_bytes, extent;
    struct leat_chain chain;
    uint32_t next_crc = repair->next_crc;
    int rc = leat_chain_at_base(&log->shape, repair->base_pos, repair->bytes,
                                log->shape.segment_bytes, &chain);
    while (rc == LEAT_OK && chain.position < end_pos)
        rc = leat_frame_check(&log->shape, &chain,
                              repair->bytes + (chain.position - repair->base_pos),
                              end_pos - chain.position, &extent);
    if (rc != LEAT_OK)
        return LEAT_ECHAIN;
    if (!repair->next_is_known && !prove_next_crc(storage, log, repair->base_pos, &next_crc)) {
        rc = prove_read_base(storage, log, end_pos, &next_crc);
        if (rc != LEAT_OK) { /* that one is to be repaired first */
            scrub_doubt(storage, repair->log_index, end_pos);
            return rc;
        }
    }
    return chain.crc == next_crc ? LEAT_OK : LEAT_ECHAIN;
}

static int repair_write(struct leat_storage *storage, const struct log *log)
{
    char directory[LEAT_PATH_BYTES];
    const struct repair *repair = &storage->shared.repair;
    making_path(storage, log, "log", directory);
    segment_repair_remove(storage, log, repair->base_pos); /* of a repair that a crash ended */
    int fd = segment_repair_create(storage, log, repair->base_pos);
    bool done = fd >= 0 &&
                leat_file_write(fd, repair->bytes, log->shape.segment_bytes, 0) == LEAT_OK &&
                fsync(fd) == 0 && segment_repair_install(storage, log, repair->base_pos);
    int error_number = errno;
    if (fd >= 0)
        close(fd);
    if (done && leat_path_flush(directory) == LEAT_OK)
        return LEAT_OK;
    segment_repair_remove(storage, log, repair->base_pos);
    if (!done && helper_has_no_space(storage, error_number))
        return LEAT_ENOSPACE;
    helper_fence(storage, "repairing a segment", done ? errno : error_number);
    return LEAT_ESYSTEM;
}

static void repair_finish(struct leat_storage *storage, int result)
{
    struct repair *repair = &storage->shared.repair;
    leat_block_free(repair->bytes);
    repair->bytes = NULL;
    repair->result = result;
    repair_move(storage, REPAIR_DONE);
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
}

void repair_drop(struct leat_storage *storage, uint32_t index)
{
    struct repair *repair = &storage->shared.repair;
    int state = repair_state(storage);
    if (state == REPAIR_IDLE || state == REPAIR_DONE || repair->log_index != index)
        return;
    leat_block_free(repair->bytes);
    repair->bytes = NULL;
    repair_move(storage, REPAIR_IDLE);
}

bool repair_step(struct leat_storage *storage)
{
    struct repair *repair = &storage->shared.repair;
    int state = repair_state(storage);
    if (state == REPAIR_IDLE || state == REPAIR_READY || state == REPAIR_DONE)
        return false;
    struct log *log = &storage->logs[repair->log_index];
    if (state == REPAIR_ABANDONED) {
        leat_block_free(repair->bytes);
        repair->bytes = NULL;
        repair_move(storage, REPAIR_IDLE);
        return true;
    }
    LEAT_ASSERT(log->background.known); /* or it was dropped */
    if (state == REPAIR_ASKED) {
        int asked = REPAIR_ASKED;
        repair->bytes = leat_block_alloc(log->shape.segment_bytes);
        if (!repair->bytes)
            repair_finish(storage, LEAT_ENOMEM);
        else
            atomic_compare_exchange_strong(&repair->state, &asked, REPAIR_READY);
        return true;
    }
    /* acquire: pairs with segment_leave_below() */
    bool left =
        repair->base_pos < atomic_load_explicit(&log->helper.unlink_below, memory_order_acquire);
    int rc = left ? LEAT_ETRIMMED : repair_verify(storage, log);
    if (rc == LEAT_OK)
        rc = repair_write(storage, log);
    repair_finish(storage, rc);
    if (rc == LEAT_OK) {
        uint64_t below_pos = /* it may have waited for this one */
            repair->base_pos > 0 ? repair->base_pos - log->shape.segment_bytes : 0;
        log->background.indexed_pos = min_u64(log->background.indexed_pos, below_pos);
        log->background.failed = log->background.rest_until_ns = 0;
        helper_look_at(storage, repair->log_index);
    }
    return true;
}
