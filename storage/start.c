/* SPDX-License-Identifier: Apache-2.0
 *
 * Into service and out of it: begin, the first record of an incarnation, the clean stop.
 */
#include "recovery/flush_all.h"
#include "recovery/rebuild.h"
#include "segments/store.h"
#include "write/positions.h"
#include "state.h"
#include "disk/files.h"
#include "segments/segments.h"
#include "write/write.h"
#include "votes/votes.h"

#include "base/rng.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- what open found ---- */

uint32_t leat_storage_log_count(const struct leat_storage *storage)
{
    return storage->log_count;
}

uint32_t leat_storage_logs_max(const struct leat_storage *storage)
{
    return storage->logs_max;
}

int leat_storage_log_info(const struct leat_storage *storage, uint32_t index,
                          struct leat_storage_log_info *ret_info)
{
    if (!leat_storage_log_exists(storage, index))
        return LEAT_ENOLOG;
    const struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->arena_bytes % log->shape.segment_bytes == 0);
    *ret_info = (struct leat_storage_log_info){
        .log_id = log->log_id,
        .generation = log->generation,
        .log = log->uuid,
        .shape = log->shape,
        .arena_bytes = log->arena_bytes,
        .accepts_replicated = log->accepts_replicated,
        .is_sparse = log->is_sparse,
        .entry = log->recovery.found,
        .vote_term = log->vote.term,
        .voted_for = log->vote.voted_for,
        .replica = log->vote.replica,
    };
    return LEAT_OK;
}

struct leat_disk_choice leat_storage_disk_choice(const struct leat_storage *storage)
{
    return storage->disk_choice;
}

bool leat_storage_buffers_registered(const struct leat_storage *storage)
{
    return storage->buffers_registered;
}

int leat_storage_buffers_errno(const struct leat_storage *storage)
{
    return storage->buffers_errno;
}

const struct leat_storage_counters *leat_storage_counters(const struct leat_storage *storage)
{
    return &storage->counters;
}

const struct leat_histogram *leat_storage_latency(const struct leat_storage *storage)
{
    return &storage->latency;
}

/* ---- begin ---- */

int leat_storage_begin(struct leat_storage *storage, uint32_t index,
                       const struct leat_recovered *recovered, const struct leat_uuid *arena,
                       const struct leat_uuid *boot, bool amnesiac)
{
    LEAT_ASSERT(index < storage->log_count && !storage->serving);
    struct log *log = &storage->logs[index];
    if (log->begun || !log->arena)
        return LEAT_EINVAL;
    LEAT_ASSERT(recovered->durable_pos <= recovered->chain.position);
    log->begun = true;
    log->amnesiac = amnesiac;
    log->standing_flags = (recovered->uncertain ? LEAT_JOURNAL_UNCERTAIN : 0u) |
                          (recovered->diverged ? LEAT_JOURNAL_DIVERGED : 0u);
    log->arena_id = *arena;
    log->boot = *boot;
    positions_begin(log, recovered, log->recovery.recovered_placed_pos);
    atomic_store_explicit(&log->helper.was_cut, log->cut_epoch != 0, memory_order_relaxed);
    drafts_begin(log);
    log_note_base(log, recovered->start_pos, recovered->start_crc);
    if (log->recovery.freed_base_pos != 0) /* the arena no longer has that frame */
        log_note_base(log, log->recovery.freed_base_pos, log->recovery.freed_base_crc);
    log->rest.rested_pos = recovered->durable_pos;
    log->want.whole = true;
    log->installed_flag = log->recovery.found.cut_epoch == recovered->cut_epoch &&
                          (log->recovery.found.flags & LEAT_JOURNAL_INSTALLED);
    log->claims = recovered->damaged;
    log->claim = (struct leat_journal_claim){recovered->claim_end, recovered->claim_term, 0};
    log->segments.ready_end = leat_segment_base(&log->shape, log->placed_pos);
    return LEAT_OK;
}

/* The segment that is being filled exists already; the helper only prepares those to come. */
static void begin_segments(struct leat_storage *storage, uint32_t index, bool is_flushed)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->segments.ready_end % log->shape.segment_bytes == 0);
    for (;;) {
        if (segment_size(storage, log, log->segments.ready_end) < (int64_t)log->shape.segment_bytes)
            break;
        /* to try again proves nothing (V4) */
        if (!is_flushed && segment_flush(storage, log, log->segments.ready_end) != LEAT_OK) {
            storage_fence(storage, "a flush at the start", errno != 0 ? errno : EIO);
            break;
        }
        log->segments.ready_end += log->shape.segment_bytes;
    }
    atomic_store_explicit(&log->helper.want_begin, log->segments.ready_end, memory_order_relaxed);
    helper_know(storage, log); /* no helper is running yet */
    log->background.indexed_pos = log->base_pos;
    segment_want(storage, index, log->want.end);
    life_publish_sealed(storage, index);
    helper_look_at(storage, index);
    /* A lost file whose blocks are all in the journal is made again. */
    while (!storage->fenced && !segment_ready_below(log, block_of(log->durable_pos)) &&
           leat_storage_prepare_step(storage) != LEAT_STORAGE_IDLE)
        ;
}

/* After the first record. An index above a damaged log's end describes frames that may be replaced
 * by others, if the operator accepts the loss. */
static void begin_serving(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    segment_leave_below(storage, index, log->start_pos);
    for (uint64_t base_pos = leat_segment_base(&log->shape, log->durable_pos);
         log->claims && base_pos <= log->recovery.highest_pos; base_pos += log->shape.segment_bytes)
        segment_index_remove(storage, log, base_pos);
    if (!(log->standing_flags & LEAT_JOURNAL_DIVERGED))
        rebuild_forget_request(storage, log);
    missing_note_all(storage, index);
}

/* Before Linux 6.12, registering huge pages takes time quadratic in their number, and no buffer may
 * exceed 1 GiB. Arenas that do not fit the limit are written unregistered. */
static void register_buffers(struct leat_storage *storage)
{
    struct iovec *buffers = calloc(ARENA_BUFFERS + storage->log_count, sizeof(*buffers));
    unsigned count = ARENA_BUFFERS;
    if (!buffers)
        return;
    buffers[RECORD_BUFFERS] =
        (struct iovec){storage->journal.batches[0].record,
                       (size_t)storage->journal.batch_max * LEAT_JOURNAL_RECORD_BYTES_MAX};
    uint64_t left_bytes = REGISTERED_BYTES_MAX;
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        if (!log->begun || log->arena_bytes > left_bytes || log->is_sparse) /* LG2 */
            continue;
        left_bytes -= log->arena_bytes;
        log->arena_buffer = (int)count;
        buffers[count++] = (struct iovec){log->arena, log->arena_bytes};
    }
    storage->buffers_registered =
        leat_disk_register_buffers(storage->disk, buffers, count) == LEAT_OK;
    storage->buffers_errno = storage->buffers_registered ? 0 : errno;
    for (uint32_t i = 0; i < storage->log_count && !storage->buffers_registered; i++)
        storage->logs[i].arena_buffer = LEAT_DISK_NO_BUFFER;
    free(buffers);
}

static int commit_votes(struct leat_storage *storage)
{
    LEAT_ASSERT(storage->votes.stage == 0);
    storage->votes.pins_changed = true; /* a round without a vote */
    storage->votes.pins_changed_ns = storage->votes.issued_ns = 0;
    votes_issue(storage, PIN_WRITE_NS);
    return pass_drain(storage);
}

int leat_storage_commit_begin(struct leat_storage *storage, uint64_t *io_incarnation)
{
    LEAT_ASSERT(!storage->serving);
    for (uint32_t i = 0; i < storage->log_count; i++) {
        if (!storage->logs[i].begun) /* its bytes would be overwritten in the journal */
            return LEAT_EINVAL;
    }
    struct leat_rng random;
    if (leat_rng_seed_from_system(&random) != LEAT_OK)
        return LEAT_ESYSTEM;
    if (*io_incarnation != 0 && *io_incarnation <= storage->incarnation)
        return LEAT_ECORRUPT; /* the workers' directories are of different times */
    storage->incarnation = *io_incarnation
                               ? *io_incarnation
                               : ((storage->incarnation >> LEAT_INCARNATION_RANDOM_BITS) + 1)
                                         << LEAT_INCARNATION_RANDOM_BITS |
                                     leat_rng_below(&random, 1ull << LEAT_INCARNATION_RANDOM_BITS);
    register_buffers(storage);
    enum flush_all_result flushed = flush_all(storage); /* again: recovery may have made files */
    if (flushed == FLUSH_ALL_FAILED) {
        storage_fence(storage, "a flush at the start", errno);
        return LEAT_EFENCED;
    }
    for (uint32_t i = 0; i < storage->log_count; i++) {
        if (storage->logs[i].begun)
            begin_segments(storage, i, flushed == FLUSH_ALL_DONE);
    }
    if (commit_votes(storage) != LEAT_OK) /* the incarnation before anything speaks in its name */
        return LEAT_EFENCED;
    /* the oldest first: a start that dies, and the next one, do not write over what others wait
     * with */
    for (uint32_t i = storage->queues.oldest; i != NO_LOG; i = storage->logs[i].journal.younger) {
        storage->logs[i].want.say = true;
        log_queue(storage, i);
    }
    if (pass_drain(storage) != LEAT_OK)
        return LEAT_EFENCED;
    for (uint32_t i = 0; i < storage->log_count; i++)
        begin_serving(storage, i);
    storage->background.checked_ns = helper_now_ns();
    leat_block_free(storage->image.bytes);
    free(storage->image.rows);
    free(storage->image.links);
    leat_block_free(storage->segment_buffer);
    storage->image = (struct journal_image){0};
    storage->segment_buffer = NULL;
    storage->serving = true;
    *io_incarnation = storage->incarnation;
    return LEAT_OK;
}

/* ---- clean stop ---- */

int leat_storage_clean_stop(struct leat_storage *storage)
{
    if (storage->fenced || pass_drain(storage) != LEAT_OK)
        return LEAT_EFENCED;
    if (storage->witness.due_ns != UINT64_MAX && commit_votes(storage) != LEAT_OK)
        return LEAT_EFENCED;
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        if (log->begun && log->durable_pos != log->want.end)
            return LEAT_EAGAIN; /* it waits for a segment: nothing is written for any log */
    }
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        LEAT_ASSERT(!log_waits(log));
        if (!life_has_record(log->state))
            continue;
        log->clean = log->begun && !log->claims && !log->installing;
        log->want.whole = true; /* what is stopped lies in its segments, where it is scrubbed */
        log->want.say = true;
        log_queue(storage, i);
    }
    return pass_drain(storage);
}
