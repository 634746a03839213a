/* SPDX-License-Identifier: Apache-2.0
 *
 * Sealed segments whose file is missing or truncated. Only the journal moves a log's start, so such
 * a segment is corrupt: it is reported like any other damage, and a peer repairs it. It is found at
 * the start, by a read that needs it, or by the background thread's periodic check.
 *
 * Segments are reported from the top down, because a repair is verified against the next segment.
 * Tests: tests/storage/test_missing.c, tests/system/test_lost_files.py.
 */
#include "background/background.h"

#include <errno.h>
#include <stdio.h>

#define MISSING_CHECKS 64u /* files of one log in one periodic check */

bool missing_segment(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    int64_t bytes = leat_path_size(path);
    return bytes < 0 ? errno == ENOENT : bytes < (int64_t)log->shape.segment_bytes;
}

static struct helper_report missing_report(const struct leat_storage *storage, uint32_t index,
                                           uint64_t base_pos)
{
    const struct log *log = &storage->logs[index];
    return (struct helper_report){
        .log_index = index,
        .epoch = atomic_load_explicit(&log->helper.sealed_epoch, memory_order_acquire),
        .base_pos = base_pos,
        .begin_pos = base_pos,
        .end_pos = base_pos + log->shape.segment_bytes,
    };
}

/* ---- the worker's side ---- */

bool missing_note(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    const struct log *log = &storage->logs[index];
    if (base_pos < log->sealed_begin || base_pos >= log->sealed_end ||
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
    for (uint64_t end_pos = log->sealed_end;
         log->lacks_files && end_pos > log->sealed_begin && count < DAMAGES_MAX;
         end_pos -= log->shape.segment_bytes)
        count += missing_note(storage, index, end_pos - log->shape.segment_bytes);
}

bool leat_storage_segment_is_missing(const struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos, char *path, unsigned path_bytes)
{
    char whole[LEAT_PATH_BYTES];
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    segment_path(storage, &storage->logs[index], base_pos, whole);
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

/* ---- the background thread's side ---- */

void missing_check(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    struct log_helper *helper = &log->helper;
    /* The epoch first: the worker drops a report that an install has overtaken. */
    uint64_t epoch = atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire);
    uint64_t end_pos = atomic_load_explicit(&helper->sealed_end, memory_order_acquire);
    uint64_t begin_pos = max_u64(atomic_load_explicit(&helper->sealed_begin, memory_order_relaxed),
                                 atomic_load_explicit(&helper->unlink_below, memory_order_acquire));
    if (helper->checked_pos <= begin_pos || helper->checked_pos > end_pos)
        helper->checked_pos = end_pos;
    for (unsigned i = 0; i < MISSING_CHECKS && helper->checked_pos > begin_pos; i++) {
        helper->checked_pos -= log->shape.segment_bytes;
        if (!missing_segment(storage, log, helper->checked_pos))
            continue;
        struct helper_report report = missing_report(storage, index, helper->checked_pos);
        report.epoch = epoch;
        scrub_report(storage, &report);
    }
}
