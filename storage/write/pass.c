/* SPDX-License-Identifier: Apache-2.0
 *
 * The pass: what the worker asks for (write, cut, reset, trim), submit, and poll. Nothing here
 * blocks but pass_drain(). Completions may come in any order; batches are reported in theirs.
 */
#include "../state.h"
#include "../segments/segments.h"
#include "write.h"
#include "../votes/votes.h"
#include "positions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_NS      50000u
#define FULL_RETRY_NS 4000000u /* the background thread wakes the worker when it finds space */

/* ---- completions ---- */

static const char *operation_name(const struct operation *operation)
{
    static const char *const names[] = {"a journal write", "a segment write", "a vote write",
                                        "a read"};
    return names[operation->kind];
}

static void operation_finish(struct leat_storage *storage, struct operation *operation,
                             uint64_t now_ns)
{
    struct batch *batch = operation->batch;
    switch (operation->kind) {
    case OPERATION_RECORD:
        if (storage->serving)
            leat_histogram_record(&storage->latency, now_ns - batch->issued_ns);
        batch->operations--;
        break;
    case OPERATION_PLACE:
        LEAT_ASSERT(batch ? batch->operations > 0 : operation->is_behind);
        if (batch)
            batch->operations--;
        break;
    case OPERATION_VOTE:
        break;
    case OPERATION_READ:
        operation->read->finished = true;
        break;
    }
    enum operation_kind kind = operation->kind;
    uint32_t behind_index = operation->is_behind ? operation->segment->log_index : NO_LOG;
    operation_give(storage, operation);
    if (kind == OPERATION_VOTE)
        votes_written(storage);
    if (behind_index != NO_LOG)
        behind_done(storage, behind_index);
}

/* A read that fails is halved down to the block that cannot be read, which is damage. */
static void operation_read_completed(struct leat_storage *storage, struct operation *operation,
                                     int64_t result, uint64_t now_ns)
{
    struct read_request *read = operation->read;
    if (result < 0 && operation->left_bytes > LEAT_BLOCK_BYTES) {
        uint32_t half = (uint32_t)block_end(operation->left_bytes / 2);
        operation->rest_bytes += operation->left_bytes - half;
        operation->left_bytes = half;
        operation_issue(storage, operation);
        return;
    }
    read->result += result > 0 ? result : 0;
    if (result == (int64_t)operation->left_bytes && operation->rest_bytes > 0) {
        operation->bytes += operation->left_bytes;
        operation->offset += operation->left_bytes;
        operation->left_bytes = operation->rest_bytes;
        operation->rest_bytes = 0;
        operation_issue(storage, operation);
        return;
    }
    if (result < (int64_t)operation->left_bytes)
        read_damaged(storage, read, operation->offset);
    operation_finish(storage, operation, now_ns);
}

/* A read that fails is the reader's; a write that fails is the node's end. */
static void operation_completed(struct leat_storage *storage, struct operation *operation,
                                int64_t result, uint64_t now_ns)
{
    bool again = result == -EAGAIN || result == -EINTR;
    if (storage->fenced) { /* nothing is begun any more, not even the rest of a write */
        operation_give(storage, operation);
        return;
    }
    if (operation->kind == OPERATION_READ && !again) {
        operation_read_completed(storage, operation, result, now_ns);
        return;
    }
    if ((result <= 0 && !again) || ++operation->tries > TRIES_MAX) {
        storage_fence(storage, operation_name(operation), result < 0 ? (int)-result : EIO);
        operation_give(storage, operation);
        return;
    }
    uint32_t done = again ? 0 : (uint32_t)result;
    LEAT_ASSERT(done <= operation->left_bytes);
    if (done == operation->left_bytes) {
        operation_finish(storage, operation, now_ns);
        return;
    }
    done = (uint32_t)block_of(done); /* what was begun of a block is written again */
    operation->bytes += done;
    operation->offset += done;
    operation->left_bytes -= done;
    storage->counters.resubmitted++;
    operation_issue(storage, operation);
}

void pass_reap(struct leat_storage *storage, uint64_t now_ns)
{
    struct leat_disk_done done[32];
    unsigned count;
    do {
        count = leat_disk_reap(storage->disk, done, 32);
        for (unsigned i = 0; i < count; i++) {
            LEAT_ASSERT(done[i].tag < OPERATIONS_MAX);
            operation_completed(storage, &storage->io.operations[done[i].tag], done[i].result,
                                now_ns);
        }
    } while (count == 32);
}

void pass_reap_and_drop(struct leat_storage *storage)
{
    struct leat_disk_done done[32];
    unsigned count = leat_disk_reap(storage->disk, done, 32);
    for (unsigned i = 0; i < count; i++) {
        LEAT_ASSERT(done[i].tag < OPERATIONS_MAX);
        operation_give(storage, &storage->io.operations[done[i].tag]);
    }
    LEAT_ASSERT(storage->io.operations_free <= OPERATIONS_MAX);
}

/* ---- what is asked for ---- */

static void write_want(struct leat_storage *storage, uint32_t index, uint64_t write_seq,
                       const struct leat_chain *end, bool lazy)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    uint64_t end_pos = end->position;
    if (storage->fenced)
        return;
    LEAT_ASSERT(log->state == LOG_LIVE);
    LEAT_ASSERT(log->begun && end_pos >= log->want.end && end_pos % LEAT_FRAME_ALIGN == 0);
    LEAT_ASSERT((!log->want.cut && log->cuts_flying == 0) || end_pos <= log->want.cut_pos); /* V1 */
    LEAT_ASSERT(end_pos - log->placed_done <= log->arena_bytes);
    storage->queues.lazy_bytes += lazy ? end_pos - log->want.end : 0;
    positions_want(log, end);
    log->want.seq = write_seq;
    log->want.report = true;
    segment_want(storage, index, end_pos);
    if (lazy && end_pos - log->issued_end <= log->arena_bytes / 8)
        log_queue_lazily(storage, index);
    else
        log_queue(storage, index);
    if (lazy && storage->queues.lazy_since_ns == 0)
        storage->queues.lazy_since_ns = storage->seen_ns;
}

void leat_storage_write(struct leat_storage *storage, uint32_t index, uint64_t write_seq,
                        const struct leat_chain *end)
{
    write_want(storage, index, write_seq, end, false);
}

void leat_storage_write_lazily(struct leat_storage *storage, uint32_t index, uint64_t write_seq,
                               const struct leat_chain *end)
{
    write_want(storage, index, write_seq, end, true);
}

/* Else no further base is committed, whatever else became durable or went in place. */
static bool log_may_seal_more(const struct log *log)
{
    return log->segments.noted_base == UINT64_MAX ||
           log->commit_d > log->segments.noted_base + log->shape.segment_bytes;
}

void leat_storage_commit(struct leat_storage *storage, uint32_t index, uint64_t commit_d)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    if (commit_d <= log->commit_d)
        return;
    positions_commit(log, commit_d);
    if (commit_d >= log->behind.look_pos)
        behind_consider(storage, index);
    if (log_may_seal_more(log))
        life_publish_sealed(storage, index);
}

/* An installing log has nothing on record above its new base: there is nothing to cut. */
void leat_storage_cut(struct leat_storage *storage, uint32_t index, const struct leat_chain *end,
                      uint64_t cut_epoch)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    uint64_t position = end->position;
    if (storage->fenced)
        return;
    LEAT_ASSERT(log->begun && cut_epoch > log->cut_epoch);
    LEAT_ASSERT(position > log->start_pos && position >= log->commit_d);
    LEAT_ASSERT(log->want.end <= block_of(position) + log->arena_bytes); /* its tail is there */
    drafts_note_truncation(log);
    batch_clamp(storage, index, position, end->crc);
    positions_new_epoch(log, cut_epoch, position);
    log->want.cut = true;
    positions_cut(log, end);
    log->want.whole = true;
    if (!log->installing)
        log->installed_flag = false;
    atomic_store_explicit(&log->helper.was_cut, true, memory_order_relaxed);
    atomic_fetch_add_explicit(&log->helper.sealed_epoch, 1, memory_order_release);
    log_say(storage, index);
}

/* What the journal is to say until the new base is in place: the log that was, up to there. */
static void reset_freeze(struct log *log, uint64_t position)
{
    uint64_t end_pos = max_u64(log->start_pos, min_u64(log->issued_end, position));
    uint32_t flags = LEAT_JOURNAL_WHOLE | (log->amnesiac ? LEAT_JOURNAL_AMNESIAC : 0u) |
                     (log->claims ? LEAT_JOURNAL_DAMAGED : 0u) | log->standing_flags;
    journal_entry_fill(log, end_pos, min_u64(log->durable_pos, end_pos), log->placed_done,
                       (uint32_t)(end_pos % LEAT_BLOCK_BYTES), flags, &log->frozen.entry);
    if (log->durable_pos > end_pos)
        log->frozen.entry.floor_crc = 0;
    log->frozen.place_end = block_of(end_pos);
    log->frozen.place_pos = min_u64(log->placed_pos, log->frozen.place_end);
    log->frozen.claim = log->claim;
    memcpy(log->frozen.tail, log->arena + block_of(end_pos) % log->ring_bytes,
           log->frozen.entry.tail_bytes);
}

/* A second install before the first was written: the old log ends no higher than it begins. */
static void reset_refreeze(struct log *log, uint64_t position)
{
    struct leat_journal_entry *entry = &log->frozen.entry;
    LEAT_ASSERT(log->installing);
    entry->cut_epoch = log->cut_epoch;
    if (entry->end_pos <= position || position < entry->start_pos)
        return;
    entry->end_pos = position;
    entry->tail_bytes = 0;
    entry->placed_pos = min_u64(entry->placed_pos, position);
    log->frozen.place_end = min_u64(log->frozen.place_end, position);
    log->frozen.place_pos = min_u64(log->frozen.place_pos, position);
    if (entry->base_pos >= position) {
        entry->flags &= ~(uint32_t)LEAT_JOURNAL_BASE;
        entry->base_pos = entry->base_crc = 0;
    }
    entry->floor_crc = entry->floor_pos <= position ? entry->floor_crc : 0;
    entry->floor_pos = min_u64(entry->floor_pos, position);
    entry->commit_d = min_u64(entry->commit_d, entry->floor_pos);
}

void leat_storage_reset(struct leat_storage *storage, uint32_t index, uint64_t position,
                        uint64_t cut_epoch)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    if (storage->fenced)
        return;
    LEAT_ASSERT(log->begun && cut_epoch > log->cut_epoch);
    LEAT_ASSERT(position % log->shape.segment_bytes == 0);
    if (!log->frozen.tail)
        log->frozen.tail = malloc(LEAT_BLOCK_BYTES);
    if (!log->frozen.tail) {
        storage_fence(storage, "installing a log's new base", ENOMEM);
        return;
    }
    drafts_note_truncation(log);
    drafts_abandon(log);
    batch_clamp(storage, index, position, 0);
    positions_new_epoch(log, cut_epoch, position);
    if (!log->installing)
        reset_freeze(log, position);
    else
        reset_refreeze(log, position);
    log->installing = true;
    log->installed_flag = true;
    log->want.cut = true;
    positions_reset(log, position);
    log->rest.freed_pos = 0;
    log->segments.noted_base = UINT64_MAX;
    log->segments.noted_crc = 0;
    log->want.whole = true;
    log->segments.ready_end = position;
    log->segments.want_ready = 0;
    atomic_store_explicit(&log->helper.want_begin, position, memory_order_relaxed);
    atomic_store_explicit(&log->helper.was_cut, true, memory_order_relaxed);
    atomic_fetch_add_explicit(&log->helper.sealed_epoch, 1, memory_order_release);
    life_publish_sealed(storage, index);
    segment_want(storage, index, position);
    log_say(storage, index);
}

void leat_storage_trim(struct leat_storage *storage, uint32_t index, uint64_t trim_pos)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(trim_pos % log->shape.segment_bytes == 0);
    LEAT_ASSERT(trim_pos <= log->commit_d && trim_pos < log->durable_pos);
    if (storage->fenced || trim_pos <= log->start_pos)
        return;
    positions_trim(log, trim_pos);
    log->want.trim = true;
    /* What is below goes in place before its file goes away, and so does the new first block. */
    log->want.whole = log->want.whole || log->placed_done <= trim_pos;
    log_say(storage, index);
}

/* ---- submit ---- */

static bool floors_are_due(const struct leat_storage *storage, uint64_t now_ns)
{
    return storage->queues.floor_head != NO_LOG && storage->journal.batch_count == 0 &&
           storage->queues.queue_head == NO_LOG &&
           now_ns - storage->journal.active_ns >= IDLE_FLOOR_NS;
}

void leat_storage_hurry(struct leat_storage *storage)
{
    storage->queues.urgent = storage->queues.urgent || storage->queues.queue_head != NO_LOG;
}

/* By how much a queue of many logs may wait longer, and for more bytes. */
static uint64_t queue_lazy_times(const struct leat_storage *storage)
{
    return 1 + (storage->queues.queue_length - 1) / LEAT_STORAGE_LAZY_LOGS;
}

/* More than a journal entry holds costs a segment write too, so it waits for the longest time. */
static uint64_t queue_lazy_ns(const struct leat_storage *storage)
{
    if (storage->config.is_paced)
        return LEAT_STORAGE_PACED_NS;
    if (storage->queues.lazy_bytes > LEAT_JOURNAL_TAIL_BYTES_MAX)
        return (uint64_t)LEAT_STORAGE_LAZY_MOST * LEAT_STORAGE_LAZY_NS;
    return min_u64(queue_lazy_times(storage), LEAT_STORAGE_LAZY_MOST) * LEAT_STORAGE_LAZY_NS;
}

static bool queue_is_due(const struct leat_storage *storage, uint64_t now_ns)
{
    LEAT_ASSERT((storage->queues.queue_length > 0) == (storage->queues.queue_head != NO_LOG));
    if (storage->queues.queue_length == 0)
        return false;
    if (storage->queues.urgent)
        return true;
    uint64_t times =
        max_u64(queue_lazy_times(storage),
                storage->config.is_paced ? LEAT_STORAGE_PACED_TIMES : LEAT_STORAGE_LAZY_MOST);
    return storage->queues.lazy_bytes >= times * LEAT_STORAGE_LAZY_BYTES ||
           now_ns - storage->queues.lazy_since_ns >= queue_lazy_ns(storage);
}

static void queue_was_built(struct leat_storage *storage)
{
    storage->queues.urgent =
        storage->queues.queue_head != NO_LOG; /* what did not fit waits no longer */
    storage->queues.lazy_since_ns = 0;
    storage->queues.lazy_bytes = 0;
}

void leat_storage_submit(struct leat_storage *storage, uint64_t now_ns)
{
    bool floors = floors_are_due(storage, now_ns);
    storage->seen_ns = now_ns;
    if (storage->fenced)
        return;
    if (storage->votes.wanted > 0 || storage->votes.pins_changed ||
        now_ns >= storage->witness.due_ns)
        votes_issue(storage, now_ns);
    if ((floors || queue_is_due(storage, now_ns)) &&
        storage->journal.batch_count < storage->journal.batch_max && !storage->journal.exclusive) {
        bool built = batch_build(storage, now_ns, floors);
        queue_was_built(storage);
        storage->counters.floor_records += built && floors;
    }
    if (storage->journal.batch_count > 0)
        batch_issue(storage);
    if (storage->behind.due_count > 0)
        behind_issue(storage);
    if (storage->io.operations_free == OPERATIONS_MAX)
        return;
    storage->counters.submits += storage->io.unsubmitted;
    storage->io.unsubmitted = false;
    int rc = leat_disk_submit(storage->disk);
    if (rc < 0)
        storage_fence(storage, "submitting to the disk", -rc);
}

/* ---- poll ---- */

static void item_settle(struct leat_storage *storage, const struct batch *batch,
                        const struct batch_item *item)
{
    struct log *log = &storage->logs[item->log_index];
    if (item->renews &&
        item->cut_epoch == log->cut_epoch) { /* a cut since may have left blocks out */
        log->journal.live_at = batch->at;
        log->recovery.lost_record = false;
    }
    if (item->report_cut) {
        LEAT_ASSERT(log->cuts_flying > 0);
        log->cuts_flying--;
    }
    if (item->frozen)
        return;
    positions_durable(log, item->end_pos, item->end_crc);
    if (item->whole)
        positions_placed(log, min_u64(item->place_end, block_of(item->end_pos)));
    LEAT_ASSERT(log->durable_pos <= log->issued_end);
    if (log->recorded_floor < log->durable_pos)
        log_floor_queue(storage, item->log_index);
    if (item->end_pos >= log->behind.look_pos)
        behind_consider(storage, item->log_index);
    if (item->start_moved && !log->installing) {
        positions_start_recorded(log, item->start_pos);
        segment_leave_below(storage, item->log_index, item->start_pos);
    }
    if (item->start_moved || log_may_seal_more(log))
        life_publish_sealed(storage, item->log_index);
}

static unsigned item_report(struct leat_storage *storage, const struct batch *batch,
                            const struct batch_item *item, struct leat_storage_event *events)
{
    unsigned count = 0;
    struct log *log = &storage->logs[item->log_index];
    bool told = log->state == LOG_LIVE; /* nothing is said of one that is being deleted */
    item_settle(storage, batch, item);
    LEAT_ASSERT(log->flying > 0);
    log->flying--;
    life_settle(storage, item->log_index);
    if (item->report_write && told)
        events[count++] = (struct leat_storage_event){.kind = LEAT_STORAGE_WRITTEN,
                                                      .log_index = item->log_index,
                                                      .sequence = item->write_seq};
    if (item->report_cut && told)
        events[count++] = (struct leat_storage_event){.kind = LEAT_STORAGE_CUT_DONE,
                                                      .log_index = item->log_index,
                                                      .sequence = item->cut_epoch};
    return count;
}

unsigned pass_report(struct leat_storage *storage, uint64_t now_ns,
                     struct leat_storage_event *events, unsigned max)
{
    unsigned count = 0;
    while (storage->journal.batch_count > 0) {
        struct batch *batch = &storage->journal.batches[storage->journal.batch_first];
        if (!batch_is_complete(batch))
            break;
        unsigned before = count;
        while (batch->reporting < batch->item_count && count + 2 <= max)
            count += item_report(storage, batch, &batch->items[batch->reporting++], events + count);
        if (count > before && storage->config.witness_rounds) {
            storage->witness.acknowledged = batch->sequence;
            witness_schedule(&storage->witness, now_ns);
        }
        if (batch->reporting < batch->item_count)
            return count;
        storage->journal.batch_first =
            (storage->journal.batch_first + 1) % storage->journal.batch_max;
        storage->journal.batch_count--;
        storage->journal.exclusive = storage->journal.exclusive && storage->journal.batch_count > 0;
        storage->journal.active_ns = now_ns;
    }
    if (storage->votes.to_report > 0)
        count += votes_report(storage, events + count, max - count);
    if (storage->io.reads_busy > 0)
        count += reads_report(storage, events + count, max - count);
    /* acquire: pairs with the helper's release after what it did */
    if (atomic_load_explicit(&storage->shared.attention, memory_order_acquire) ||
        storage->damage_count > 0)
        count += life_report(storage, events + count, max - count);
    return count;
}

int leat_storage_poll(struct leat_storage *storage, uint64_t now_ns,
                      struct leat_storage_event *events, unsigned max)
{
    LEAT_ASSERT(max >= 2);
    if (storage->fenced)
        return LEAT_EFENCED;
    if (storage->io.operations_free == OPERATIONS_MAX && storage->journal.batch_count == 0 &&
        storage->votes.to_report == 0 && storage->io.reads_busy == 0 &&
        storage->damage_count == 0 &&
        !atomic_load_explicit(&storage->shared.attention, memory_order_relaxed))
        return 0;
    pass_reap(storage, now_ns);
    if (storage->fenced)
        return LEAT_EFENCED;
    int count = (int)pass_report(storage, now_ns, events, max);
    return storage->fenced ? LEAT_EFENCED : count;
}

uint64_t leat_storage_oldest_write_ns(const struct leat_storage *storage, uint64_t now_ns)
{
    uint64_t oldest_ns = now_ns;
    LEAT_ASSERT(storage->journal.batch_count <= storage->journal.batch_max);
    if (storage->journal.batch_count > 0)
        oldest_ns =
            min_u64(oldest_ns, storage->journal.batches[storage->journal.batch_first].issued_ns);
    if (storage->votes.stage != 0)
        oldest_ns = min_u64(oldest_ns, storage->votes.issued_ns);
    return now_ns - oldest_ns;
}

static bool pass_is_idle(const struct leat_storage *storage)
{
    return storage->io.operations_free == OPERATIONS_MAX && storage->journal.batch_count == 0;
}

int pass_drain(struct leat_storage *storage)
{
    struct leat_storage_event events[16];
    leat_storage_hurry(storage);
    for (;;) {
        bool was_idle = pass_is_idle(storage);
        leat_storage_submit(storage, storage->seen_ns);
        if (was_idle && pass_is_idle(storage)) /* what is queued waits for a segment */
            return storage->fenced ? LEAT_EFENCED : LEAT_OK;
        int rc = storage->io.operations_free < OPERATIONS_MAX
                     ? leat_disk_wait(storage->disk, LEAT_DISK_FOREVER)
                     : 0;
        if (rc < 0)
            storage_fence(storage, "waiting for the disk", -rc);
        pass_reap(storage, storage->seen_ns);
        while (!storage->fenced && pass_report(storage, storage->seen_ns, events, 16) > 0)
            ;
        if (storage->fenced)
            return LEAT_EFENCED;
    }
}

bool leat_storage_wait(struct leat_storage *storage, uint64_t longest_ns)
{
    if (storage->fenced || storage->io.operations_free == OPERATIONS_MAX)
        return false;
    int rc = leat_disk_wait(storage->disk, longest_ns);
    if (rc == -ENOSYS)
        return false;
    if (rc < 0)
        storage_fence(storage, "waiting for the disk", -rc);
    return true;
}

/* ---- for a worker that sleeps ---- */

int leat_storage_wait_fd(const struct leat_storage *storage)
{
    return leat_disk_wait_fd(storage->disk);
}

bool leat_storage_is_writing(const struct leat_storage *storage)
{
    return storage->journal.batch_count == storage->journal.batch_max;
}

static uint64_t journal_deadline_ns(const struct leat_storage *storage)
{
    if (leat_storage_is_writing(storage) || storage->journal.exclusive)
        return UINT64_MAX; /* a completion comes first */
    if (storage->queues.queue_length > 0)
        return storage->queues.urgent ? 0 : storage->queues.lazy_since_ns + queue_lazy_ns(storage);
    if (storage->queues.floor_head != NO_LOG && storage->journal.batch_count == 0)
        return storage->journal.active_ns + IDLE_FLOOR_NS;
    return UINT64_MAX;
}

uint64_t leat_storage_deadline_ns(const struct leat_storage *storage)
{
    uint64_t due_ns = journal_deadline_ns(storage);
    if (storage->votes.stage == 0)
        due_ns = min_u64(due_ns, storage->votes.wanted > 0
                                     ? storage->votes.issued_ns + votes_pace_ns(storage)
                                     : storage->witness.due_ns);
    if (storage->votes.stage == 0 && storage->votes.pins_changed)
        due_ns = min_u64(due_ns, storage->votes.pins_changed_ns + PIN_WRITE_NS);
    if (storage->votes.to_report > 0 || storage->damage_count > 0 ||
        atomic_load_explicit(&storage->shared.attention, memory_order_relaxed))
        due_ns = 0;
    /* What was due at the last submit waits for something else, such as a segment. */
    return max_u64(due_ns,
                   storage->seen_ns + (leat_storage_is_full(storage) ? FULL_RETRY_NS : RETRY_NS));
}

const char *leat_storage_fence_reason(const struct leat_storage *storage)
{
    return storage->fenced ? storage->fence_reason : "not fenced";
}
