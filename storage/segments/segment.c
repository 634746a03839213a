/* SPDX-License-Identifier: Apache-2.0
 *
 * Segment files: what the worker knows of their readiness. A segment is ready
 * when all of its space is its own, reserved, written with zeros (ADR 0086) or that of a segment
 * which was trimmed since, and flushed, file first, then directory (background/prepare.c).
 */
#include "../state.h"
#include "segments.h"
#include "store.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/layout/segment_index.h"

struct helper_report missing_report(const struct leat_storage *storage, uint32_t index,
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

void segment_hold_below(struct log *log, uint64_t end_pos)
{
    /* relaxed: unlink_below is released later */
    if (atomic_load_explicit(&log->helper.held_below, memory_order_relaxed) < end_pos)
        atomic_store_explicit(&log->helper.held_below, end_pos, memory_order_relaxed);
}

void segment_pass_below(struct log *log, uint64_t end_pos)
{
    if (atomic_load_explicit(&log->helper.passed_below, memory_order_relaxed) < end_pos)
        atomic_store_explicit(&log->helper.passed_below, end_pos, memory_order_relaxed);
    segment_hold_below(log, end_pos);
}

/* A descriptor that is kept would keep an unlinked file's space, and a close that frees it would be
 * the worker's. What a request names still is not used again. */
void segment_leave_below(struct leat_storage *storage, uint32_t index, uint64_t end_pos)
{
    struct log *log = &storage->logs[index];
    bool is_in_use = segment_close_range(storage, index, 0, end_pos);
    if (is_in_use || log->reads_flying > 0)
        segment_hold_below(log, end_pos);
    /* release: pairs with prepare_leave() */
    atomic_store_explicit(&log->helper.unlink_below, end_pos, memory_order_release);
    helper_look_at(storage, index);
}

bool segment_ready_below(struct log *log, uint64_t end_pos)
{
    uint64_t segment_bytes = log->shape.segment_bytes;
    LEAT_ASSERT(log->segments.ready_end % segment_bytes == 0);
    if (log->segments.ready_end >= end_pos)
        return true;
    /* acquire: pairs with rest_retract() */
    if (atomic_load_explicit(&log->rest.retract_pos, memory_order_acquire) != 0)
        return false;
    uint64_t before = log->segments.ready_end;
    for (;;) {
        unsigned slot = (unsigned)(log->segments.ready_end / segment_bytes % READY_SLOTS);
        /* acquire: pairs with the helper's release after its flushes */
        uint64_t ready = atomic_load_explicit(&log->helper.ready[slot], memory_order_acquire);
        if (ready != log->segments.ready_end + 1)
            break;
        log->segments.ready_end += segment_bytes;
    }
    if (log->segments.ready_end != before)
        atomic_store_explicit(&log->helper.want_begin, log->segments.ready_end,
                              memory_order_relaxed);
    return log->segments.ready_end >= end_pos;
}

/* Segments ahead only when the active one is over half full: a thousand idle logs hold one each. */
void segment_want(struct leat_storage *storage, uint32_t index, uint64_t end_pos)
{
    struct log *log = &storage->logs[index];
    uint64_t segment_bytes = log->shape.segment_bytes;
    uint64_t base_pos = leat_segment_base(&log->shape, end_pos);
    bool ahead = end_pos - base_pos > segment_bytes / 2;
    uint64_t want = base_pos + (1 + (ahead ? storage->config.segments_ahead : 0)) * segment_bytes;
    LEAT_ASSERT(storage->config.segments_ahead <= AHEAD_MAX);
    if (want <= log->segments.want_ready) {
        if (ahead && log->segments.opened_ahead_pos != base_pos + segment_bytes)
            segment_open_ahead(storage, index, base_pos + segment_bytes);
        return;
    }
    if (log->is_sparse &&
        end_pos < log->rest.rested_pos + REST_BUSY_BYTES) { /* elections take none */
        want = end_pos < LEAT_BLOCK_BYTES / 2 ? 0 : base_pos + segment_bytes;
        if (want <= log->segments.want_ready)
            return;
    } else {
        atomic_store_explicit(&log->rest.is_resting, false, memory_order_relaxed);
    }
    log->segments.want_ready = want;
    atomic_store_explicit(&log->helper.want_end, want, memory_order_release);
    helper_look_at(storage, index);
}

bool segment_index_holds(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos)
{
    uint64_t rows_max = log->shape.segment_bytes / LEAT_INDEX_STEP_BYTES;
    uint64_t room = sizeof(struct leat_index_head) + rows_max * sizeof(struct leat_index_row);
    int fd = segment_index_open(storage, log, base_pos);
    struct leat_index_head *head = fd >= 0 ? calloc(1, room) : NULL;
    bool holds = false;
    ssize_t got = head ? pread(fd, head, room, 0) : -1;
    if (got >= (ssize_t)sizeof(*head) && head->magic == LEAT_INDEX_MAGIC &&
        head->version == LEAT_INDEX_VERSION && head->row_count >= 1 &&
        head->row_count <= rows_max && head->base_pos == base_pos &&
        leat_uuid_equal(&head->log, &log->uuid) && head->generation == log->generation) {
        uint64_t used = sizeof(*head) + head->row_count * sizeof(struct leat_index_row);
        uint32_t crc = head->crc;
        head->crc = 0;
        holds = got >= (ssize_t)used && leat_crc32c(0, head, used) == crc;
    }
    free(head);
    if (fd >= 0)
        close(fd);
    return holds;
}
