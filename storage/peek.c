/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/peek.h"

#include "segments/store.h"
#include "state.h"
#include "votes/votes.h"
#include "write/write.h"

struct leat_peek leat_peek(const struct leat_storage *storage)
{
    const struct journal_image *image = &storage->image;
    return (struct leat_peek){
        .disk = storage->disk,
        .journal_fd = storage->journal_fd,
        .log_count = storage->log_count,
        .read_only = storage->read_only,
        .serving = storage->serving,
        .ring_head = storage->journal.ring_head,
        .witnessed_sequence = storage->witness.acknowledged,
        .newest_sequence = image->row_count > 0 ? image->rows[image->row_count - 1].sequence : 0,
        .gap_sequence = image->gap_sequence,
    };
}

const struct log *leat_peek_log_at(const struct leat_storage *storage, uint32_t index)
{
    return &storage->logs[index];
}

static uint64_t behind_pos(const struct log *log)
{
    const struct operation *operation = log->behind.operation;
    return operation && log->behind.cut_epoch == log->cut_epoch
               ? operation->segment->base_pos + operation->offset
               : UINT64_MAX;
}

struct leat_peek_log leat_peek_log(const struct log *log)
{
    return (struct leat_peek_log){
        .log_id = log->log_id,
        .begun = log->begun,
        .shape = log->shape,
        .arena_bytes = log->arena_bytes,
        .start_pos = log->start_pos,
        .commit_d = log->commit_d,
        .recorded_floor = log->recorded_floor,
        .durable_pos = log->durable_pos,
        .placed_done = log->placed_done,
        .placed_pos = log->placed_pos,
        .behind_pos = behind_pos(log),
        .cut_epoch = log->cut_epoch,
        .cut_pos = log->want.cut_pos,
        .noted_base = log->segments.noted_base,
        .sealed_end = log->segments.sealed_end,
        .vote_term = log->vote.term,
        .voted_for = log->vote.voted_for,
        .vote_is_pending = log->vote.wanted || log->vote.flying,
        .found = &log->recovery.found,
        .found_claim = &log->frozen.claim,
    };
}

struct leat_peek_request leat_peek_request(const struct leat_storage *storage, uint64_t tag)
{
    const struct operation *operation = &storage->io.operations[tag];
    struct leat_peek_request request = {0};
    if (operation->kind == OPERATION_RECORD)
        request.record_end_at = operation->batch->at + operation->batch->record_bytes;
    if (operation->kind == OPERATION_PLACE) {
        request.placed = &storage->logs[operation->segment->log_index];
        request.begin_pos = operation->segment->base_pos + operation->offset;
        request.end_pos = request.begin_pos + operation->left_bytes;
    }
    return request;
}

void leat_peek_segment_path(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos, char path[LEAT_PATH_BYTES])
{
    segment_describe(storage, log, base_pos, path);
}

void leat_peek_index_path(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos, char path[LEAT_PATH_BYTES])
{
    segment_index_describe(storage, log, base_pos, path);
}

uint32_t leat_peek_entries(const struct leat_storage *storage, const struct log *log,
                           struct leat_peek_entry *entries, uint32_t most)
{
    const struct journal_image *image = &storage->image;
    uint32_t count = 0;
    for (uint32_t link = log->recovery.newest_link; link != NO_LINK;
         link = image->links[link].older, count++) {
        struct journal_cursor cursor;
        if (count >= most)
            continue;
        journal_entry_at(image, link, &cursor);
        const uint8_t *record = journal_record_at(image, image->links[link].row);
        entries[count] = (struct leat_peek_entry){
            cursor.entry, cursor.row->at, (uint64_t)((const uint8_t *)cursor.entry - record)};
    }
    return count;
}

uint32_t leat_peek_entry_bytes(const struct leat_journal_entry *entry)
{
    return journal_entry_bytes(entry);
}

bool leat_peek_slot_is_valid(const uint8_t *bytes, uint32_t slot, const struct leat_uuid *node)
{
    static struct vote_state state;
    return votes_decode(bytes, slot, node, &state);
}
