/* SPDX-License-Identifier: Apache-2.0
 *
 * The background thread's half of storage/sparse.h. Blocks.
 * Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include <string.h>
#include <unistd.h>

#include "../disk/files.h"
#include "../segments/store.h"
#include "background.h"

#define COMPARE_BYTES (256u << 10) /* in one step */

/* The worker may overwrite the arena meanwhile, which only makes the bytes differ. */
static bool file_equals_arena(struct leat_storage *storage, const struct log *log,
                              uint64_t position, uint64_t bytes)
{
    uint64_t base_pos = leat_segment_base(&log->shape, position);
    if (!storage->background.compared)
        storage->background.compared = leat_block_alloc(COMPARE_BYTES);
    uint8_t *buffer = storage->background.compared;
    int fd = buffer ? segment_open_for_read(storage, log, base_pos) : -1;
    if (fd < 0)
        return false;
    int rc = leat_file_read(fd, buffer, bytes, position - base_pos);
    close(fd);
    uint64_t ring_bytes = (uint64_t)log->rest.ring_blocks * LEAT_BLOCK_BYTES;
    return rc == LEAT_OK && memcmp(buffer, log->rest.ring + position % ring_bytes, bytes) == 0;
}

bool rest_compare(struct leat_storage *storage, struct log *log)
{
    struct log_rest *rest = &log->rest;
    /* acquire: pairs with leat_storage_read_back() */
    uint64_t end_pos = atomic_load_explicit(&rest->compare_end, memory_order_acquire);
    if (end_pos == 0)
        return false;
    uint64_t bytes = min_u64(min_u64(end_pos - rest->compared_pos, COMPARE_BYTES),
                             leat_segment_room(&log->shape, rest->compared_pos));
    bool is_equal = file_equals_arena(storage, log, rest->compared_pos, bytes);
    rest->compared_pos += is_equal ? bytes : 0;
    if (!is_equal || rest->compared_pos == end_pos)
        atomic_store_explicit(&rest->compare_end, 0, memory_order_release);
    return true;
}

bool rest_retract(struct leat_storage *storage, struct log *log)
{
    /* acquire: pairs with leat_storage_rest() */
    uint64_t from_pos = atomic_load_explicit(&log->rest.retract_pos, memory_order_acquire);
    if (from_pos == 0)
        return false;
    if (log->background.preparing_fd >= 0)
        close(log->background.preparing_fd);
    log->background.preparing_fd = -1;
    for (unsigned i = 0; i < READY_SLOTS; i++) {
        if (atomic_load_explicit(&log->helper.ready[i], memory_order_relaxed) > from_pos)
            atomic_store_explicit(&log->helper.ready[i], 0, memory_order_relaxed);
    }
    for (unsigned i = AHEAD_MAX; i-- > 0;)
        (void)segment_remove(storage, log, from_pos + i * log->shape.segment_bytes, false);
    /* release: pairs with segment_ready_below() */
    atomic_store_explicit(&log->rest.retract_pos, 0, memory_order_release);
    return true;
}
