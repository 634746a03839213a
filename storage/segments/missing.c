/* SPDX-License-Identifier: Apache-2.0
 *
 * Sealed segments whose file is missing or truncated. Only the journal moves a log's start, so such
 * a segment is corrupt: it is reported like any other damage, and a peer repairs it. It is found at
 * the start, by a read that needs it, or by the background thread's periodic check
 * (background/check.c).
 *
 * Segments are reported from the top down, because a repair is verified against the next segment.
 * Tests: tests/storage/test_missing.c, tests/system/storage/test_lost_files.py.
 */
#include "../state.h"
#include "segments.h"
#include "store.h"

#include <stdio.h>

bool missing_note(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    const struct log *log = &storage->logs[index];
    if (base_pos < log->segments.sealed_begin || base_pos >= log->segments.sealed_end ||
        !missing_segment(storage, log, base_pos))
        return false;
    struct helper_report report = missing_report(storage, index, base_pos);
    life_damage(storage, &report);
    return true;
}

void missing_note_all(struct leat_storage *storage, uint32_t index)
{
    const struct log *log = &storage->logs[index];
    unsigned count = 0;
    for (uint64_t end_pos = log->segments.sealed_end;
         log->recovery.lacks_files && end_pos > log->segments.sealed_begin && count < DAMAGES_MAX;
         end_pos -= log->shape.segment_bytes)
        count += missing_note(storage, index, end_pos - log->shape.segment_bytes);
}

bool leat_storage_segment_is_missing(const struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos, char *path, unsigned path_bytes)
{
    char whole[LEAT_PATH_BYTES];
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    segment_describe(storage, &storage->logs[index], base_pos, whole);
    snprintf(path, path_bytes, "%s", whole);
    return missing_segment(storage, &storage->logs[index], base_pos);
}

uint32_t leat_storage_damaged_segments(const struct leat_storage *storage, uint32_t index)
{
    uint32_t count = 0;
    for (unsigned i = 0; i < DAMAGES_MAX; i++) {
        const struct damage *damage = &storage->damages[i];
        count += damage->known && damage->log_index == index &&
                 damage->base_pos >= storage->logs[index].base_pos;
    }
    return count;
}
