/* SPDX-License-Identifier: Apache-2.0
 *
 * A partition's ledger, and its checkpoint.
 */
#include "partition/ledger.h"

#include <assert.h>
#include <utlist.h>

#include "state/state.h"

#define PRODUCER_IDLE_MS (86400 * 1000ll)
#define MARK_BYTES       (1u << 20)

/* ---- producers ---- */

static struct producer *producer_find(const struct ledger *ledger, int64_t id)
{
    struct producer *producer;
    HASH_FIND_BYHASHVALUE(hh, ledger->producers, &id, sizeof(id), (unsigned)(id ^ id >> 40),
                          producer);
    return producer;
}

const struct producer *ledger_producer(const struct ledger *ledger, int64_t id)
{
    return producer_find(ledger, id);
}

static void producer_forget_oldest(struct ledger *ledger, int64_t now_ms)
{
    struct producer *oldest = ledger->producers;
    while (oldest && oldest->row.open_offset != NO_OFFSET)
        oldest = oldest->hh.next;
    if (!oldest || (HASH_COUNT(ledger->producers) < LEDGER_PRODUCERS &&
                    oldest->row.seen_ms > now_ms - PRODUCER_IDLE_MS))
        return;
    assert(ledger->open != oldest);
    HASH_DEL(ledger->producers, oldest);
    assert(ledger->producers != oldest);
    free(oldest);
}

/* Finds or adds it, and moves it to the end of the order. */
static struct producer *producer_touch(struct ledger *ledger, int64_t id, int64_t now_ms)
{
    struct producer *producer = producer_find(ledger, id);
    bool is_last = producer && !producer->hh.next;
    if (!producer) {
        producer_forget_oldest(ledger, now_ms);
        producer = memory_take(sizeof(*producer));
        producer->row = (struct producer_row){.id = id,
                                              .open_offset = NO_OFFSET,
                                              .decision = NO_OFFSET,
                                              .batches = producer->batches};
    } else if (!is_last) {
        HASH_DEL(ledger->producers, producer);
    }
    if (!is_last)
        HASH_ADD_BYHASHVALUE(hh, ledger->producers, row.id, sizeof(id), (unsigned)(id ^ id >> 40),
                             producer);
    assert(!producer->hh.next && producer->row.batches == producer->batches);
    producer->row.seen_ms = now_ms;
    return producer;
}

static struct producer *producer_in_epoch(struct ledger *ledger, const struct leat_stamp *stamp,
                                          int64_t now_ms)
{
    struct producer *producer = producer_touch(ledger, stamp->producer, now_ms);
    if (stamp->epoch > producer->row.epoch) {
        producer->row.epoch = stamp->epoch;
        producer->row.batches_count = 0;
    }
    return producer;
}

int32_t sequence_after(int32_t sequence, int32_t count)
{
    return (int32_t)(((uint32_t)sequence + (uint32_t)count) & INT32_MAX);
}

enum kafka_error ledger_judge(const struct ledger *ledger, const struct batch *batch,
                              const struct batch_row **duplicate)
{
    const struct producer *producer = producer_find(ledger, batch->producer);
    *duplicate = NULL;
    if (producer && batch->epoch < producer->row.epoch)
        return KAFKA_INVALID_PRODUCER_EPOCH;
    if (!producer || producer->row.batches_count == 0)
        return KAFKA_OK;
    if (batch->epoch > producer->row.epoch)
        return batch->sequence == 0 ? KAFKA_OK : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
    const struct batch_row *batches = producer->batches;
    for (size_t i = 0; i < producer->row.batches_count; i++) {
        if (batches[i].sequence == batch->sequence && batches[i].count == batch->count)
            *duplicate = &batches[i];
    }
    return *duplicate || batch->sequence == sequence_after(batches->sequence, batches->count)
               ? KAFKA_OK
               : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

bool ledger_has_passed(const struct ledger *ledger, const struct batch *batch)
{
    const struct producer *producer = producer_find(ledger, batch->producer);
    if (!producer || producer->row.batches_count == 0 || batch->epoch != producer->row.epoch)
        return false;
    int32_t next = sequence_after(producer->batches->sequence, producer->batches->count);
    return sequence_after(next, -sequence_after(batch->sequence, batch->count)) < INT32_MAX / 2;
}

/* ---- create times ---- */

/* A full index gives up the mark whose neighbours are closest. */
static void mark_add(struct ledger *ledger)
{
    struct time_mark *marks = ledger->marks;
    if (ledger->mark_count == LEDGER_MARKS) {
        size_t least = 1;
        for (size_t i = 2; i + 1 < LEDGER_MARKS; i++) {
            if (marks[i + 1].offset - marks[i - 1].offset <
                marks[least + 1].offset - marks[least - 1].offset)
                least = i;
        }
        memmove(&marks[least], &marks[least + 1], (--ledger->mark_count - least) * sizeof(*marks));
    }
    assert(ledger->mark_count < LEDGER_MARKS);
    marks[ledger->mark_count++] = (struct time_mark){ledger->end, ledger->highest_ms};
    ledger->unmarked_bytes = 0;
}

void ledger_drop_marks(struct ledger *ledger, int64_t start)
{
    size_t count = 0;
    while (count < ledger->mark_count && ledger->marks[count].offset < start)
        count++;
    ledger->mark_count -= count;
    memmove(ledger->marks, ledger->marks + count, ledger->mark_count * sizeof(*ledger->marks));
}

int64_t ledger_seek(const struct ledger *ledger, int64_t offset, int64_t time_ms)
{
    if (offset < ledger->indexed_from)
        return offset;
    for (size_t i = 0; i < ledger->mark_count && ledger->marks[i].highest_ms < time_ms; i++)
        offset = MAX(offset, ledger->marks[i].offset);
    return ledger->highest_ms < time_ms ? MAX(offset, ledger->end) : offset;
}

/* ---- records ---- */

static void marker_add(struct ledger *ledger, const struct ledger_record *record)
{
    ledger->first = record->stamp;
    if (record->stamp.flags & LEAT_STAMP_VOID) {
        ledger->split_offset = NO_OFFSET;
        return;
    }
    struct producer *producer = producer_in_epoch(ledger, &record->stamp, record->append_ms);
    if (producer->row.open_offset != NO_OFFSET)
        DL_DELETE(ledger->open, producer);
    producer->row.open_offset = NO_OFFSET;
    assert(ledger->open != producer); /* KF10: it no longer holds the stable offset */
    producer->row.decision = MAX(producer->row.decision, (int64_t)record->stamp.decision);
}

static void batch_complete(struct ledger *ledger, int64_t now_ms)
{
    ledger->split_offset = NO_OFFSET;
    if (!(ledger->first.flags & LEAT_STAMP_FIRST) || ledger->first.producer < 0)
        return;
    struct producer *producer = producer_in_epoch(ledger, &ledger->first, now_ms);
    memmove(producer->batches + 1, producer->batches,
            sizeof(producer->batches) - sizeof(*producer->batches));
    producer->batches[0] = ledger->newest;
    producer->row.batches_count += producer->row.batches_count < LEDGER_BATCHES;
    assert(producer->row.batches_count <= LEDGER_BATCHES);
}

bool ledger_add(struct ledger *ledger, const struct ledger_record *record)
{
    const struct leat_stamp *stamp = &record->stamp;
    ledger->end = record->offset + record->more + 1;
    ledger->unsaved_bytes += record->bytes;
    if (stamp->flags & (LEAT_STAMP_COMMIT | LEAT_STAMP_ABORT | LEAT_STAMP_VOID)) {
        marker_add(ledger, record);
        return true;
    }
    ledger->highest_ms = MAX(ledger->highest_ms, record->create_ms);
    if ((ledger->unmarked_bytes += record->bytes) >= MARK_BYTES)
        mark_add(ledger);
    if (stamp->flags & LEAT_STAMP_TXN) {
        struct producer *producer = producer_touch(ledger, stamp->producer, record->append_ms);
        if (producer->row.open_offset == NO_OFFSET) {
            producer->row.open_offset = record->offset;
            DL_APPEND(ledger->open, producer);
        }
    }
    if (stamp->flags & LEAT_STAMP_FIRST) {
        ledger->first = *stamp;
        ledger->newest = (struct batch_row){stamp->sequence, (int32_t)stamp->count, record->offset,
                                            record->append_ms};
    }
    if ((stamp->flags & LEAT_STAMP_SPLIT) && ledger->split_offset == NO_OFFSET)
        ledger->split_offset = record->offset;
    if (!(stamp->flags & (stamp->flags & LEAT_STAMP_SPLIT ? LEAT_STAMP_LAST : LEAT_STAMP_FIRST)))
        return false;
    batch_complete(ledger, record->append_ms);
    return true;
}

/* The producers may have sent batches meanwhile, so they may go on at any sequence. */
void ledger_skip(struct ledger *ledger, int64_t offset)
{
    ledger->end = ledger->indexed_from = offset;
    ledger->split_offset = NO_OFFSET;
    ledger->first.flags = 0;
    for (struct producer *producer = ledger->producers; producer; producer = producer->hh.next) {
        producer->row.batches_count = 0;
        producer->row.open_offset = NO_OFFSET;
    }
    ledger->open = NULL;
}

int64_t ledger_limit(const struct ledger *ledger, bool is_committed)
{
    int64_t limit = ledger->split_offset == NO_OFFSET ? ledger->end : ledger->split_offset;
    return is_committed && ledger->open ? MIN(limit, ledger->open->row.open_offset) : limit;
}

/* ---- checkpoints ---- */

void ledger_save(struct ledger *ledger, struct gateway_buffer *out)
{
    struct pool pool = {0};
    struct checkpoint saved = {.end = ledger->end,
                               .indexed_from = ledger->indexed_from,
                               .highest_ms = ledger->highest_ms,
                               .marks = ledger->marks,
                               .marks_count = ledger->mark_count};
    assert(ledger->split_offset == NO_OFFSET); /* a checkpoint has no field for it */
    POOL_ROOM(&pool, saved.producers, HASH_COUNT(ledger->producers));
    for (const struct producer *producer = ledger->producers; producer;
         producer = producer->hh.next)
        saved.producers[saved.producers_count++] = producer->row;
    codec_write(&checkpoint_layout, STATE_DIALECT, &saved, out);
    pool_release(&pool);
    ledger->unsaved_bytes = 0;
    ledger->saved_end = ledger->end;
}

static int open_compare(const struct producer *left, const struct producer *right)
{
    return (left->row.open_offset > right->row.open_offset) -
           (left->row.open_offset < right->row.open_offset);
}

static void producer_load(struct ledger *ledger, const struct producer_row *row)
{
    if (row->seen_ms < 0 || producer_find(ledger, row->id))
        return;
    struct producer *producer = producer_touch(ledger, row->id, 0);
    producer->row = *row;
    producer->row.batches_count = MIN(row->batches_count, LEDGER_BATCHES);
    producer->row.batches = memcpy(producer->batches, row->batches,
                                   producer->row.batches_count * sizeof(*row->batches));
    if (row->open_offset != NO_OFFSET)
        DL_INSERT_INORDER(ledger->open, producer, open_compare);
}

struct ledger *ledger_load(struct blob checkpoint)
{
    struct pool pool = {0};
    struct cursor in = {checkpoint.bytes, checkpoint.length, false};
    const struct checkpoint *saved = codec_read(&checkpoint_layout, STATE_DIALECT, &in, &pool);
    struct ledger *ledger = memory_take(sizeof(*ledger));
    ledger->split_offset = NO_OFFSET;
    ledger->highest_ms = INT64_MIN;
    if (saved && saved->end >= 0 && saved->marks_count <= LEDGER_MARKS) {
        ledger->end = ledger->saved_end = saved->end;
        ledger->indexed_from = saved->indexed_from;
        ledger->highest_ms = saved->highest_ms;
        ledger->mark_count = saved->marks_count;
        memcpy(ledger->marks, saved->marks, saved->marks_count * sizeof(*saved->marks));
        for (size_t i = 0; i < saved->producers_count; i++)
            producer_load(ledger, &saved->producers[i]);
    }
    pool_release(&pool);
    return ledger;
}

void ledger_free(struct ledger *ledger)
{
    struct producer *producer = ledger->producers;
    HASH_CLEAR(hh, ledger->producers);
    for (struct producer *next; producer; producer = next) {
        next = producer->hh.next;
        free(producer);
    }
    free(ledger);
}
