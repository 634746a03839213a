/* SPDX-License-Identifier: Apache-2.0
 *
 * See drafts.h. Tests: tests/storage/test_drafts.c, tests/sim/.
 */
#include "drafts.h"

#include <stdlib.h>

#include "../state.h"

static uint64_t rows_max(const struct log *log)
{
    return log->shape.segment_bytes / LEAT_INDEX_STEP_BYTES;
}

void drafts_make(struct log *log)
{
    struct draft *all =
        malloc(DRAFTS_MAX * (sizeof(*all) + rows_max(log) * sizeof(struct leat_index_row)));
    for (unsigned i = 0; all && i < DRAFTS_MAX; i++) {
        atomic_init(&all[i].complete, 0);
        all[i].rows = (struct leat_index_row *)(void *)(all + DRAFTS_MAX) + i * rows_max(log);
    }
    log->drafts.all = all;
}

void drafts_free(struct log *log)
{
    free(log->drafts.all);
    log->drafts.all = log->drafts.open = NULL;
}

/* No record says how far an earlier epoch wrote, so every file that exists may have its frames. */
void drafts_begin(struct log *log)
{
    if (log->cut_epoch == 0)
        return;
    log->drafts.stale_below = log->recovery.highest_pos + log->shape.segment_bytes;
    drafts_abandon(log);
    for (unsigned i = 0; log->drafts.all && i < DRAFTS_MAX; i++)
        drafts_release(&log->drafts.all[i]);
}

void drafts_note_truncation(struct log *log)
{
    log->drafts.stale_below = max_u64(log->drafts.stale_below, log->want.end);
}

void drafts_abandon(struct log *log)
{
    log->drafts.open = NULL;
}

static void draft_close(struct log *log, uint64_t end_pos, uint64_t end_offset)
{
    struct draft *draft = log->drafts.open;
    uint64_t base_pos = draft->rows[0].position;
    if (base_pos + log->shape.segment_bytes != end_pos || base_pos < log->drafts.stale_below)
        return;
    draft->end_offset = end_offset;
    /* release: pairs with drafts_find() */
    atomic_store_explicit(&draft->complete, base_pos + 1, memory_order_release);
}

static struct draft *draft_take(const struct log *log)
{
    for (unsigned i = 0; log->drafts.all && i < DRAFTS_MAX; i++) {
        struct draft *draft = &log->drafts.all[i];
        /* acquire: pairs with drafts_release() */
        if (atomic_load_explicit(&draft->complete, memory_order_acquire) == 0) {
            draft->row_count = 0;
            return draft;
        }
    }
    return NULL;
}

uint64_t leat_storage_index_frame(struct leat_storage *storage, uint32_t index, uint64_t position,
                                  const struct leat_frame *frame)
{
    struct log *log = &storage->logs[index];
    struct log_drafts *drafts = &log->drafts;
    if (position == leat_segment_base(&log->shape, position)) {
        if (drafts->open)
            draft_close(log, position, frame->offset);
        drafts->open = draft_take(log);
    } else if (position < drafts->next_pos) {
        return drafts->next_pos;
    }
    if (drafts->open) {
        LEAT_ASSERT(drafts->open->row_count < rows_max(log));
        drafts->open->rows[drafts->open->row_count++] =
            (struct leat_index_row){position, frame->offset, frame->time_ns};
    }
    drafts->next_pos = (position / LEAT_INDEX_STEP_BYTES + 1) * LEAT_INDEX_STEP_BYTES;
    return drafts->next_pos;
}

struct draft *drafts_find(const struct log *log, uint64_t end_pos, uint64_t *ret_base_pos)
{
    for (unsigned i = 0; log->drafts.all && i < DRAFTS_MAX; i++) {
        struct draft *draft = &log->drafts.all[i];
        uint64_t complete = atomic_load_explicit(&draft->complete, memory_order_acquire);
        if (complete != 0 && complete - 1 < end_pos) {
            *ret_base_pos = complete - 1;
            return draft;
        }
    }
    return NULL;
}

void drafts_release(struct draft *draft)
{
    atomic_store_explicit(&draft->complete, 0, memory_order_release);
}
