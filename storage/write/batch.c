/* SPDX-License-Identifier: Apache-2.0
 *
 * A batch: one journal record and blocks in place. Built from the logs that have something to say,
 * after those whose oldest needed record is reemit_bytes() behind (re-emission, before the ring
 * comes round). A small round goes into the record, and behind.c places its blocks later. A large
 * one goes in place with the record, straight from the arena (ADR 0025, ADR 0118).
 */
#include "../state.h"
#include "../segments/segments.h"
#include "entry.h"
#include "place.h"
#include "write.h"
#include "positions.h"

#include <string.h>

#define ROUND_BYTES_SMALL                                                                          \
    (64u << 10)                       /* new bytes of all logs; more would halve the disk's rate   \
                                       */
#define SATURATED_ROUNDS 4u           /* that follow a large one */
#define COVER_BYTES_MAX  (256u << 10) /* that an entry repeats and adds */

enum add_result { ADDED, NO_ROOM, NOTHING_TO_SAY, NOT_YET };
enum add_why { HAS_NEWS, FLOOR_IS_BEHIND, IS_OLD, IS_TOO_OLD };

enum entry_form {
    ENTRY_CONTINUES, /* has the bytes since the log's previous entry */
    ENTRY_COVERS,    /* has all bytes that are not in place */
    ENTRY_WHOLE,     /* has the partial block, and its batch places the full ones */
};

static uint32_t log_flags(const struct log *log)
{
    return log->standing_flags | (log->amnesiac ? LEAT_JOURNAL_AMNESIAC : 0u) |
           (log->installed_flag ? LEAT_JOURNAL_INSTALLED : 0u) |
           (log->claims ? LEAT_JOURNAL_DAMAGED : 0u) | (log->clean ? LEAT_JOURNAL_CLEAN : 0u);
}

/* How far the log can go now: all that is wanted, or nothing while a segment is missing. */
static uint64_t log_reach(struct leat_storage *storage, struct log *log)
{
    LEAT_ASSERT(log->issued_end <= log->want.end);
    bool waited = log_waits(log);
    bool waits =
        log->want.end != log->issued_end && !segment_ready_below(log, block_of(log->want.end));
    if (waits != waited)
        atomic_store_explicit(&log->helper.waited_for, waits, memory_order_relaxed);
    if (waits && !waited) {
        storage->counters.segment_waits++;
        helper_press(storage, (uint32_t)(log - storage->logs));
    }
    return waits ? log->issued_end : log->want.end;
}

/* Between an install's cut and its first write the journal goes on saying what the old log was. */
static bool log_is_frozen(const struct log *log, uint64_t reach)
{
    return !log->begun || (log->installing && reach == log->start_pos);
}

static void batch_lay_frozen(const struct log *log, uint8_t *to)
{
    const struct frozen_entry *frozen = &log->frozen;
    LEAT_ASSERT(frozen->entry.tail_bytes <= LEAT_BLOCK_BYTES);
    uint32_t tail_room = (frozen->entry.tail_bytes + 7u) & ~7u;
    memcpy(to, &frozen->entry, sizeof(frozen->entry));
    memset(to + sizeof(frozen->entry), 0, tail_room);
    if (frozen->entry.tail_bytes > 0)
        memcpy(to + sizeof(frozen->entry), frozen->tail, frozen->entry.tail_bytes);
    if (frozen->entry.flags & LEAT_JOURNAL_DAMAGED)
        memcpy(to + sizeof(frozen->entry) + tail_room, &frozen->claim, sizeof(frozen->claim));
}

static bool tail_fits_a_record(uint64_t tail_bytes)
{
    return BATCH_HEAD_BYTES + entry_room_bytes(tail_bytes) <= LEAT_JOURNAL_RECORD_BYTES_MAX;
}

static bool segment_is_recycled(const struct log *log, uint64_t position)
{
    return atomic_load_explicit(
        &log->helper.recycled[position / log->shape.segment_bytes % READY_SLOTS],
        memory_order_relaxed);
}

/* The disk's rate then limits the log, and a write in place waits for no file system commit. */
static bool log_saturates_written_space(const struct log *log, uint64_t reach)
{
    return log->journal.saturated_rounds > 0 && segment_is_recycled(log, log->placed_done) &&
           segment_is_recycled(log, reach);
}

/* Whether all full blocks have to go in place with this record, and the partial one into it. */
static bool log_has_to_begin_anew(const struct leat_storage *storage, const struct batch *batch,
                                  const struct log *log, uint64_t reach)
{
    LEAT_ASSERT(log->placed_pos <= block_of(reach) && log->issued_end <= reach);
    uint64_t new_bytes = reach - log->issued_end;
    if (log->issued_end < log->start_pos + LEAT_BLOCK_BYTES)
        return true; /* without its only BASE frame there is no log: it is in each record, then in
                        place */
    if (log->want.whole || block_of(reach) - log->placed_pos >= log->arena_bytes / 4)
        return true;
    /* Bytes that nobody waits for are written once. */
    return new_bytes > LEAT_JOURNAL_TAIL_BYTES_MAX &&
           (!storage->queues.urgent || batch->new_bytes + new_bytes > ROUND_BYTES_SMALL ||
            !tail_fits_a_record(new_bytes) || log_saturates_written_space(log, reach));
}

/* For a log whose records are old. If nothing is to be placed, a whole entry waits for nothing. */
__attribute__((noinline)) static enum entry_form log_renewal_form(struct leat_storage *storage,
                                                                  uint32_t index, uint64_t reach)
{
    const struct log *log = &storage->logs[index];
    uint64_t bytes = reach - log->placed_done;
    if (log->placed_done == block_of(reach))
        return ENTRY_WHOLE;
    if (log->behind.renewal != RENEWAL_COVER)
        return ENTRY_CONTINUES;
    if (bytes <= COVER_BYTES_MAX && tail_fits_a_record(bytes) && log->start_pos <= log->placed_done)
        return ENTRY_COVERS;
    behind_renew(storage, index);
    return ENTRY_CONTINUES;
}

static enum entry_form log_entry_form(struct leat_storage *storage, const struct batch *batch,
                                      uint32_t index, uint64_t reach, enum add_why why)
{
    const struct log *log = &storage->logs[index];
    if (why == IS_TOO_OLD || log_has_to_begin_anew(storage, batch, log, reach))
        return ENTRY_WHOLE;
    if (log->behind.renewal == RENEWAL_NONE && why != IS_OLD)
        return ENTRY_CONTINUES;
    enum entry_form form = log_renewal_form(storage, index, reach);
    return form == ENTRY_CONTINUES && why == IS_OLD && !behind_is_busy(storage, index) ? ENTRY_WHOLE
                                                                                       : form;
}

static void batch_item_fill(struct log *log, uint32_t index, bool frozen, enum entry_form form,
                            const struct leat_journal_entry *entry, struct batch_item *item)
{
    bool whole = form == ENTRY_WHOLE;
    *item = (struct batch_item){
        .log_index = index,
        .frozen = frozen,
        .whole = whole,
        .renews = form != ENTRY_CONTINUES,
        .report_cut = log->want.cut,
        .cut_epoch = log->cut_epoch,
        .end_pos = entry->end_pos,
        .floor_pos = entry->floor_pos,
        .start_pos = entry->start_pos,
    };
    if (log->want.cut)
        log->cuts_flying++;
    log->want.cut = false;
    log->want.say = false;
    log->flying++;
    if (frozen) {
        item->place_pos = log->frozen.place_pos;
        item->place_end = log->frozen.place_end;
        log->frozen.place_pos = log->frozen.place_end;
        return;
    }
    LEAT_ASSERT(entry->end_pos == log->want.end || !log->want.report || log_waits(log));
    item->start_moved = log->want.trim || log->installing;
    item->report_write = log->want.report && entry->end_pos == log->want.end;
    item->write_seq = log->want.seq;
    item->place_pos = log->placed_pos;
    item->place_end = whole ? block_of(entry->end_pos) : log->placed_pos;
    positions_issue(log, entry, item->place_end);
    item->end_crc = log->issued_crc;
    log->want.whole = log->want.whole && !whole;
    log->want.report = log->want.report && !item->report_write;
    log->want.trim = false;
}

void log_note_base(struct log *log, uint64_t base_pos, uint32_t crc)
{
    uint64_t number = base_pos / log->shape.segment_bytes;
    log->segments.noted_base = base_pos;
    log->segments.noted_crc = crc;
    /* release: pairs with scrub_next_crc() */
    atomic_store_explicit(&log->helper.bases[number % BASE_SLOTS], number << 32 | crc,
                          memory_order_release);
}

/* Where recovery may begin: the journal remembers what that BASE frame continues, since a disk that
 * lost a write may show another there (ADR 0073). One that has left memory is not noted. */
void log_look_for_base(struct log *log, uint64_t reach)
{
    struct leat_chain chain;
    uint64_t whole_pos = min_u64(min_u64(log->durable_pos, log->commit_d), log->placed_done);
    uint64_t base_pos =
        whole_pos > log->start_pos ? leat_segment_base(&log->shape, whole_pos - 1) : log->start_pos;
    bool none = log->segments.noted_base == UINT64_MAX;
    if ((!none && base_pos <= log->segments.noted_base) || base_pos >= reach ||
        reach - base_pos > log->arena_bytes || base_pos < block_of(log->rest.freed_pos))
        return;
    if (leat_chain_at_base(&log->shape, base_pos, log->arena + base_pos % log->ring_bytes,
                           log->shape.segment_bytes, &chain) != LEAT_OK)
        return; /* memory went on over it */
    log_note_base(log, base_pos, chain.crc);
}

static void log_entry_fill(struct log *log, uint64_t reach, enum entry_form form,
                           uint64_t placed_pos, struct leat_journal_entry *ret_entry)
{
    bool whole = form == ENTRY_WHOLE;
    uint64_t tail_bytes = whole ? reach % LEAT_BLOCK_BYTES : reach - log->issued_end;
    if (form == ENTRY_COVERS)
        tail_bytes = reach - log->placed_done;
    uint32_t flags = log_flags(log) | (whole ? LEAT_JOURNAL_WHOLE : 0u);
    if (log->segments.noted_base == UINT64_MAX)
        log_look_for_base(log, reach);
    journal_entry_fill(log, reach, log->durable_pos, placed_pos, (uint32_t)tail_bytes, flags,
                       ret_entry);
}

/* When this record is complete, the log needs no older one. */
static void log_renew(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    log->journal.issued_at = storage->journal.ring_head;
    log->behind.renewal = RENEWAL_NONE;
    log->behind.look_pos = 0; /* a truncation has lowered placed_pos, perhaps */
    log_age_touch(storage, index);
}

static enum add_result batch_add(struct leat_storage *storage, struct batch *batch, uint32_t index,
                                 uint32_t *used_bytes, enum add_why why)
{
    struct log *log = &storage->logs[index];
    struct leat_journal_entry entry;

    if (log->journal.in_batch == batch->sequence || !life_has_record(log->state))
        return NOTHING_TO_SAY;
    uint64_t reach = log->begun ? log_reach(storage, log) : 0;
    bool frozen = log_is_frozen(log, reach);
    if (why == HAS_NEWS && !log->want.say &&
        (frozen || (reach == log->issued_end && !(log->want.report && reach == log->want.end))))
        return NOTHING_TO_SAY;
    enum entry_form form = frozen ? ENTRY_WHOLE : log_entry_form(storage, batch, index, reach, why);
    if (why == IS_OLD && form == ENTRY_CONTINUES)
        return NOT_YET;
    /* then the record is issued when its blocks are in place */
    bool first = !storage->serving || (log->installing && !frozen);
    if (frozen)
        entry = log->frozen.entry;
    else
        log_entry_fill(log, reach, form, first && form == ENTRY_WHOLE ? reach : log->placed_done,
                       &entry);
    if (*used_bytes + entry_room_bytes(entry.tail_bytes) > LEAT_JOURNAL_RECORD_BYTES_MAX)
        return NO_ROOM;
    if (frozen) {
        batch_lay_frozen(log, batch->record + *used_bytes);
        *used_bytes += journal_entry_bytes(&entry);
    } else {
        *used_bytes += entry_lay(log, &entry, batch->record + *used_bytes);
        batch->new_bytes += reach - log->issued_end;
        if (reach - log->issued_end > ROUND_BYTES_SMALL)
            log->journal.saturated_rounds = SATURATED_ROUNDS;
        else if (log->journal.saturated_rounds > 0)
            log->journal.saturated_rounds--;
    }
    batch->entry_count += entry_parts(entry.tail_bytes);
    if (!log->recovery.lost_record)
        batch->oldest_live_at = min_u64(batch->oldest_live_at, log->journal.live_at);
    batch->place_first |= first;
    LEAT_ASSERT(batch->item_count < storage->log_count);
    batch_item_fill(log, index, frozen, form, &entry, &batch->items[batch->item_count++]);
    log->installing = log->installing && frozen;
    log->journal.in_batch = batch->sequence;
    if (form == ENTRY_WHOLE)
        behind_join(log, batch);
    if (form != ENTRY_CONTINUES)
        log_renew(storage, index);
    return ADDED;
}

/* A log's newest whole entry may be this old before there is another: what is left of the ring
 * holds everybody's turn and once more that of a start, the records in flight, one that died with a
 * start, and one skipped at the ring's end each time. */
static uint64_t reemit_bytes(const struct leat_storage *storage)
{
    return storage->journal.ring_bytes -
           2 * JOURNAL_STATE_BYTES * (storage->logs_max / LEAT_LOGS_FEW) -
           (IN_FLIGHT_MAX + 3) * LEAT_JOURNAL_RECORD_BYTES_MAX;
}

/* A log places its blocks behind the rounds well before its records are due. */
static void batch_renew_ageing(struct leat_storage *storage)
{
    uint32_t index;
    while ((index = storage->queues.ageing) != NO_LOG &&
           storage->journal.ring_head - storage->logs[index].journal.issued_at >
               reemit_bytes(storage) / 2) {
        storage->queues.ageing = storage->logs[index].journal.younger;
        behind_renew(storage, index);
    }
}

/* Before anything else: a log must not be caught up by the ring's head. Some take their turn early,
 * so that not all are due in one record. */
static void batch_add_oldest(struct leat_storage *storage, struct batch *batch,
                             uint32_t *used_bytes)
{
    for (unsigned added = 0; storage->queues.oldest != NO_LOG; added++) {
        uint32_t index = storage->queues.oldest;
        uint64_t age = storage->journal.ring_head - storage->logs[index].journal.issued_at;
        enum add_why why = age > reemit_bytes(storage) ? IS_TOO_OLD : IS_OLD;
        if (why == IS_OLD && (age <= reemit_bytes(storage) / 4 * 3 || added >= WHOLE_PER_RECORD))
            return;
        if (batch_add(storage, batch, index, used_bytes, why) != ADDED)
            return;
        storage->counters.reemitted_logs++;
    }
}

static void batch_add_queued(struct leat_storage *storage, struct batch *batch,
                             uint32_t *used_bytes)
{
    uint32_t last = storage->queues.queue_tail, index;
    while ((index = storage->queues.queue_head) != NO_LOG) {
        if (batch_add(storage, batch, index, used_bytes, HAS_NEWS) == NO_ROOM)
            return;
        log_unqueue(storage);
        if (log_waits(&storage->logs[index]))
            log_queue(storage, index); /* for a segment */
        if (index == last)
            return;
    }
}

static void batch_add_floors(struct leat_storage *storage, struct batch *batch,
                             uint32_t *used_bytes)
{
    uint32_t index;
    while ((index = storage->queues.floor_head) != NO_LOG) {
        const struct log *log = &storage->logs[index];
        if (log->begun && log->recorded_floor < log->durable_pos &&
            batch_add(storage, batch, index, used_bytes, FLOOR_IS_BEHIND) == NO_ROOM)
            return;
        log_floor_unqueue(storage);
    }
}

/* No region that holds what a log needs is ever overwritten. But where a disk hurt a log's newest
 * entry at the last start, what is left of it may lie a ring behind, right here: that log counts as
 * damaged (V6) and gets from its peers what it misses, until it has a whole entry again. */
static void batch_assert_room(const struct leat_storage *storage, const struct batch *batch)
{
    uint32_t index = storage->queues.oldest;
    while (index != NO_LOG && storage->logs[index].recovery.lost_record)
        index = storage->logs[index].journal.younger;
    uint64_t oldest = batch->oldest_live_at;
    if (index != NO_LOG)
        oldest = min_u64(oldest, storage->logs[index].journal.live_at);
    for (unsigned i = 0; i < storage->journal.batch_count; i++) {
        const struct batch *flying =
            &storage->journal
                 .batches[(storage->journal.batch_first + i) % storage->journal.batch_max];
        oldest = min_u64(oldest, flying->oldest_live_at);
    }
    LEAT_ASSERT(oldest == UINT64_MAX ||
                batch->at + batch->record_bytes <= oldest + storage->journal.ring_bytes);
}

static void batch_seal(struct leat_storage *storage, struct batch *batch, uint32_t used_bytes,
                       uint64_t now_ns)
{
    batch->record_bytes = (uint32_t)block_end(used_bytes);
    uint64_t left = storage->journal.ring_bytes -
                    (storage->journal.ring_head & (storage->journal.ring_bytes - 1));
    if (left < batch->record_bytes)
        storage->journal.ring_head += left; /* a record does not wrap */
    batch->at = storage->journal.ring_head;
    batch->issued_ns = now_ns;
    batch_assert_room(storage, batch);
    bool places = batch->operations > 0;
    for (unsigned i = 0; i < batch->item_count; i++) {
        const struct batch_item *item = &batch->items[i];
        if (item->renews)
            storage->logs[item->log_index].journal.issued_at = batch->at;
        places = places || item->place_pos < item->place_end;
    }
    storage->counters.placing_rounds += places;
    journal_record_seal(storage, batch, used_bytes);
    storage->journal.ring_head += batch->record_bytes;
    storage->journal.record_sequence++;
    storage->journal.batch_count++;
    storage->journal.exclusive = batch->place_first;
    storage->journal.active_ns = now_ns;
    storage->counters.journal_writes++;
    storage->counters.journal_bytes += batch->record_bytes;
}

bool batch_build(struct leat_storage *storage, uint64_t now_ns, bool floors)
{
    LEAT_ASSERT(storage->journal.batch_count < storage->journal.batch_max &&
                !storage->journal.exclusive);
    unsigned slot =
        (storage->journal.batch_first + storage->journal.batch_count) % storage->journal.batch_max;
    struct batch *batch = &storage->journal.batches[slot];
    uint32_t used_bytes = (uint32_t)BATCH_HEAD_BYTES;

    *batch = (struct batch){
        .record = batch->record,
        .items = batch->items,
        .sequence = storage->journal.record_sequence,
        .oldest_live_at = UINT64_MAX,
    };
    batch_renew_ageing(storage);
    batch_add_oldest(storage, batch, &used_bytes);
    batch_add_queued(storage, batch, &used_bytes);
    if (floors)
        batch_add_floors(storage, batch, &used_bytes);
    if (batch->item_count == 0)
        return false;
    batch_seal(storage, batch, used_bytes, now_ns);
    return true;
}

/* ---- issue ---- */

static void batch_issue_record(struct leat_storage *storage, struct batch *batch)
{
    struct operation *operation = operation_take(storage, OPERATION_RECORD);
    LEAT_ASSERT(!batch->record_issued);
    operation->file = (struct leat_disk_file){storage->journal_fd, SLOT_JOURNAL};
    operation->bytes = batch->record;
    operation->left_bytes = batch->record_bytes;
    operation->offset = batch->at & (storage->journal.ring_bytes - 1);
    operation->buffer = RECORD_BUFFERS;
    operation->batch = batch;
    batch->record_issued = true;
    batch->operations++;
    operation_issue(storage, operation);
}

static bool batch_issue_piece(struct leat_storage *storage, struct batch *batch,
                              struct batch_item *item)
{
    struct operation *operation =
        place_issue(storage, item->log_index, &item->place_pos, item->place_end);
    if (!operation)
        return false;
    operation->batch = batch;
    batch->operations++;
    return true;
}

static void batch_issue_one(struct leat_storage *storage, struct batch *batch, unsigned *pieces)
{
    /* one request is kept back so that votes always get through */
    if (!batch->record_issued && !batch->place_first && storage->io.operations_free > 1)
        batch_issue_record(storage, batch);
    while (batch->placing < batch->item_count) {
        struct batch_item *item = &batch->items[batch->placing];
        if (item->place_pos >= item->place_end)
            batch->placing++;
        else if (*pieces == 0 || storage->io.operations_free <= 1 ||
                 !batch_issue_piece(storage, batch, item))
            return;
        else
            (*pieces)--;
    }
    if (!batch->record_issued && batch->operations == 0 && storage->io.operations_free > 1)
        batch_issue_record(storage, batch);
}

void batch_issue(struct leat_storage *storage)
{
    unsigned pieces = PIECES_PER_SUBMIT;
    LEAT_ASSERT(storage->journal.batch_count <= storage->journal.batch_max);
    for (unsigned i = 0; i < storage->journal.batch_count && !storage->fenced; i++)
        batch_issue_one(storage,
                        &storage->journal.batches[(storage->journal.batch_first + i) %
                                                  storage->journal.batch_max],
                        &pieces);
}

bool batch_is_complete(const struct batch *batch)
{
    return batch->record_issued && batch->operations == 0 && batch->placing == batch->item_count;
}

/* A cut: what is in flight says no more than `position`, and blocks above are not begun. */
void batch_clamp(struct leat_storage *storage, uint32_t index, uint64_t position, uint32_t crc)
{
    LEAT_ASSERT(index < storage->log_count);
    for (unsigned i = 0; i < storage->journal.batch_count; i++) {
        struct batch *batch =
            &storage->journal
                 .batches[(storage->journal.batch_first + i) % storage->journal.batch_max];
        for (unsigned j = 0; j < batch->item_count; j++) {
            struct batch_item *item = &batch->items[j];
            if (item->log_index != index)
                continue;
            item->end_crc = item->end_pos > position ? crc : item->end_crc;
            item->end_pos = min_u64(item->end_pos, position);
            item->place_end =
                max_u64(item->place_pos, min_u64(item->place_end, block_of(position)));
        }
    }
}
