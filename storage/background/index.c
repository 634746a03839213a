/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a sealed segment's index, from the rows that scrub.c has read or from the worker's draft.
 * Tests: tests/storage/test_scrub.c, tests/storage/test_drafts.c.
 */
#include <string.h>

#include "../segments/store.h"
#include "background.h"
#include "../disk/files.h"
#include "base/crc.h"

bool index_write(struct leat_storage *storage, const struct log *log, struct leat_index_head *head)
{
    uint64_t used = sizeof(*head) + head->row_count * sizeof(struct leat_index_row);
    LEAT_ASSERT(head->row_count >= 1);
    head->magic = LEAT_INDEX_MAGIC;
    head->version = LEAT_INDEX_VERSION;
    head->log = log->uuid;
    head->generation = log->generation;
    head->segment_bytes = log->shape.segment_bytes;
    head->crc = 0;
    head->crc = leat_crc32c(0, head, used);
    if (!segment_index_write(storage, log, head->base_pos, head, block_end(used)))
        return false;
    atomic_fetch_add_explicit(&storage->shared.indexed_bytes, log->shape.segment_bytes,
                              memory_order_relaxed);
    atomic_store_explicit(&storage->shared.attention, 1, memory_order_release);
    return true;
}

static bool index_write_rows(struct leat_storage *storage, const struct log *log,
                             const struct draft *draft)
{
    uint64_t rows_bytes = draft->row_count * sizeof(draft->rows[0]);
    struct leat_index_head *head = leat_block_alloc(block_end(sizeof(*head) + rows_bytes));
    if (!head)
        return false;
    *head = (struct leat_index_head){.row_count = draft->row_count,
                                     .base_pos = draft->rows[0].position,
                                     .end_offset = draft->end_offset};
    memcpy(head + 1, draft->rows, rows_bytes);
    bool is_written = index_write(storage, log, head);
    leat_block_free(head);
    return is_written;
}

bool index_write_draft(struct leat_storage *storage, struct log *log, uint64_t *ret_base_pos)
{
    uint64_t end_pos = atomic_load_explicit(&log->helper.sealed_end, memory_order_acquire);
    uint64_t begin_pos =
        max_u64(atomic_load_explicit(&log->helper.sealed_begin, memory_order_relaxed),
                log->background.unlinked_pos);
    struct draft *draft;
    while ((draft = drafts_find(log, end_pos, ret_base_pos))) {
        bool is_written = *ret_base_pos >= begin_pos && index_write_rows(storage, log, draft);
        drafts_release(draft);
        if (is_written)
            return true;
    }
    return false;
}
