/* SPDX-License-Identifier: Apache-2.0
 *
 * Following a log: the next record, proved by the chain before it is given out. Control frames are
 * passed over; trim, rollback and a restart of the node move the reader to where it can go on and
 * are told once.
 * Tests: tests/client/test_reader.c.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "read/reader_private.h"
#include "read/void_marker.h"

/* ---- one frame ---- */

/* A PAD's body is zeros by rule and not hashed: its header is all there is to check. */
static int step_pad(struct leat_reader *reader, const struct leat_frame *frame)
{
    struct leat_chain *chain = &reader->chain;
    if (frame->previous_crc != chain->crc || frame->offset != chain->next_offset ||
        frame->term != chain->term || frame->time_ns < chain->last_time_ns ||
        leat_frame_crc(&reader->shape, chain->position, frame, NULL) != frame->crc)
        return LEAT_ECHAIN;
    leat_chain_advance(chain, frame,
                       leat_frame_extent(&reader->shape, chain->position, frame->length_bytes));
    return LEAT_OK;
}

/* Only a RECORD holds records. A count or a record's flag on another type says that it does too. */
static bool may_hold_records(const struct leat_frame *frame)
{
    const uint32_t flags = LEAT_FRAME_FLAG_CONDITIONAL | LEAT_FRAME_FLAG_TRANSACTION |
                           LEAT_FRAME_FLAG_ENCRYPTED | LEAT_FRAME_FLAG_KEYED;
    return leat_frame_records(frame) > 0 || (frame->type_flags & flags) != 0;
}

int reader_check(const struct leat_reader *reader, struct leat_chain *chain, uint64_t extent)
{
    struct leat_frame frame;
    int rc = leat_frame_check(&reader->shape, chain, reader->buffer, extent, &extent);
    if (rc != LEAT_EVERSION)
        return rc;
    memcpy(&frame, reader->buffer, sizeof(frame)); /* its link and its CRC are correct */
    if (may_hold_records(&frame) || frame.offset != chain->next_offset ||
        frame.time_ns < chain->last_time_ns)
        return LEAT_EVERSION;
    leat_chain_advance(chain, &frame, extent);
    return READER_UNKNOWN;
}

/* The frame in `buffer`. A chain that was begun within a run learns where that began from the TERM
 * frame that ends it. */
static int step_frame(struct leat_reader *reader, const struct leat_frame *frame, uint64_t extent)
{
    struct leat_chain chain = reader->chain;
    if (chain.run_first_pos == READER_RUN_UNKNOWN && leat_frame_type(frame) == LEAT_FRAME_TERM &&
        frame->length_bytes == LEAT_FRAME_HEADER_BYTES + LEAT_TERM_PAYLOAD_BYTES) {
        struct leat_term_payload term;
        memcpy(&term, reader->buffer + LEAT_FRAME_HEADER_BYTES, sizeof(term));
        chain.run_first_pos = term.previous_first_pos;
    }
    int rc = reader_check(reader, &chain, extent);
    if (rc < 0)
        return rc;
    if (rc == READER_UNKNOWN)
        reader->unknown_end = chain.position;
    reader->chain = chain;
    reader->is_proved = true;
    return LEAT_OK;
}

/* How far may be read. A node that starts again says less of what is committed at first; who is
 * inside a batch reads it to its end all the same, as far as the node has it. What is durable is
 * loaded first: both grow meanwhile, and at the tail nothing may seem to follow. */
static uint64_t step_limit(struct leat_reader *reader)
{
    uint64_t durable = client_load(&reader->arena->commit_d.value);
    uint64_t commit = reader_commit(reader);
    if (reader->committed < durable && durable <= commit)
        reader->committed = durable;
    if (!leat_chain_in_batch(&reader->chain))
        reader->batch_end = commit;
    if (reader->chain.position < commit)
        return commit;
    uint64_t held = client_load(&reader->arena->published_end.value);
    return held < reader->batch_end ? held : reader->batch_end;
}

/* Below the limit. EAGAIN: cut while it was copied. */
static int step_copied(struct leat_reader *reader, struct leat_frame *ret_frame)
{
    uint64_t position = reader->chain.position;
    struct leat_frame frame;
    uint64_t extent;
    int rc = reader_copy(reader, position, sizeof(frame), &frame);
    if (rc != LEAT_OK)
        return rc;
    if (frame.length_bytes < sizeof(frame) ||
        frame.length_bytes > leat_segment_room(&reader->shape, position))
        return LEAT_ECHAIN;
    if (leat_frame_type(&frame) == LEAT_FRAME_PAD) {
        rc = step_pad(reader, &frame);
    } else {
        extent = leat_frame_extent(&reader->shape, position, frame.length_bytes);
        if (extent > reader->buffer_bytes)
            return LEAT_ECHAIN;
        rc = reader_copy(reader, position, extent, reader->buffer);
        if (rc != LEAT_OK)
            return rc;
        memcpy(&frame, reader->buffer, sizeof(frame)); /* the copy is what is checked and used */
        rc = step_frame(reader, &frame, extent);
        if (rc == LEAT_EAGAIN)
            rc = LEAT_ECHAIN; /* between two copies its length changed */
    }
    if (rc == LEAT_ECHAIN && position != 0 && position == reader->unknown_end &&
        frame.previous_crc == reader->chain.crc && frame.offset > reader->chain.next_offset)
        return LEAT_EVERSION; /* the unknown frame took offsets */
    if (rc == LEAT_OK)
        *ret_frame = frame;
    return rc;
}

int reader_step(struct leat_reader *reader, struct leat_frame *ret_frame)
{
    for (unsigned looks = 0; looks < READER_LOOKS; looks++) {
        if (reader->chain.position >= step_limit(reader))
            return reader->chain.position < reader->committed ? LEAT_ENONODE : LEAT_EAGAIN;
        int rc = step_copied(reader, ret_frame);
        if (rc != LEAT_EAGAIN)
            return rc;
    }
    return LEAT_ENONODE;
}

/* ---- what moves a reader ---- */

/* Since it was looked at, when this call began. */
static bool was_cut_meanwhile(const struct leat_reader *reader)
{
    return client_load(&reader->arena->epoch.value) != reader->epoch ||
           client_load(&reader->arena->instance.value) != reader->instance;
}

static void note_durable(struct leat_reader *reader)
{
    if (!reader->is_proved)
        return;
    uint64_t commit_d = client_load(&reader->arena->commit_d.value);
    if (was_cut_meanwhile(reader)) /* what is durable there may be another branch */
        return;
    if (reader->later.position == 0 || reader->chain.position <= commit_d)
        reader->later = reader->chain;
    if (reader->later.position > commit_d)
        return;
    reader->durable = reader->later;
    reader->durable_is_known = true;
    reader->later.position = 0;
}

static int roll_back(struct leat_reader *reader)
{
    reader->records.count = 0;
    reader->checks_offset = false;
    if (reader->given.position != 0)
        reader->durable = reader->sure;
    reader->given.position = reader->later.position = 0;
    if (!reader->durable_is_known) {
        reader->placed = false;
        reader->from = LEAT_FROM_OFFSET;
        reader->value = reader->placed_offset;
        return LEAT_EROLLBACK;
    }
    LEAT_ASSERT(reader->durable.position <= reader->chain.position);
    reader->chain = reader->durable;
    reader->is_proved = true;
    reader->value = reader->chain.next_offset > reader->placed_offset ? reader->chain.next_offset
                                                                      : reader->placed_offset;
    return LEAT_EROLLBACK;
}

/* Goes on from `chain`, before what was given: `value` passes over that, if it is still there. */
static void read_again(struct leat_reader *reader, const struct leat_chain *chain)
{
    if (reader->given.position == 0) {
        reader->given = reader->chain;
        if (reader_is_within_frame(reader)) /* not all that ends there */
            reader->given.next_offset = reader->value;
        reader->sure = reader->durable;
    }
    reader->chain = *chain;
    reader->records.count = 0;
}

/* Something was cut: who is within a frame looks whether that is still what the log has. */
static void read_frame_again(struct leat_reader *reader)
{
    if (reader_is_within_frame(reader))
        read_again(reader, &reader->begin);
}

/* The node began another life: its log may have been cut meanwhile, or lost with its memory. */
static void walk_again(struct leat_reader *reader)
{
    reader->later.position = 0;
    reader->is_proved = reader->level == LEAT_ACK_DURABLE;
    if (reader->level == LEAT_ACK_DURABLE || !reader->placed)
        return;
    if (reader->durable_is_known && reader->chain.position > reader->durable.position)
        read_again(reader, &reader->durable);
    else
        read_frame_again(reader);
}

/* The same, and the client has not heard of it yet. A node that started twice may have forgotten
 * how far readers were told, and count no cut below. */
static void look_for_start(struct leat_reader *reader)
{
    uint64_t instance = client_load(&reader->arena->instance.value);
    if (instance == reader->instance)
        return;
    reader->instance = instance;
    if (reader->level == LEAT_ACK_DURABLE)
        return;
    reader->is_proved = false;
    read_frame_again(reader);
}

/* A later term's frame before the place where it ended replaces what was there. */
static bool given_is_lost(struct leat_reader *reader)
{
    const struct leat_chain *now = &reader->chain, *given = &reader->given;
    if (given->position == 0 || (now->position < given->position && now->term <= given->term &&
                                 now->next_offset <= given->next_offset))
        return false;
    if (now->position != given->position || now->crc != given->crc)
        return true;
    reader->given.position = 0;
    return false;
}

/* Cuts below a published commit_r since the last look (W6). */
static int look_for_cut(struct leat_reader *reader)
{
    uint64_t epoch = client_load(&reader->arena->epoch.value);
    if (epoch == reader->epoch)
        return LEAT_OK;
    reader->epoch = epoch;
    reader->is_proved = reader->level == LEAT_ACK_DURABLE;
    if (reader->level == LEAT_ACK_DURABLE)
        return LEAT_OK;
    if (reader->chain.position > client_load(&reader->arena->commit_r.value))
        return roll_back(reader);
    read_frame_again(reader);
    return LEAT_OK; /* below the cut; if not, the chain shows it */
}

/* The node may have gone: a reader that waits sees to it that its client attaches again. */
static void look_after_node(struct leat_reader *reader)
{
    if (reader->client->is_nonblocking)
        return; /* leat_poll does */
    client_drive(reader->client, client_now_ns());
    if (!reader->is_counted)
        (void)reader_count(reader);
    client_arm(reader->client, client_now_ns());
}

static uint64_t next_offset(const struct leat_reader *reader)
{
    return reader->placed && !reader_is_within_frame(reader) &&
                   reader->chain.next_offset > reader->value
               ? reader->chain.next_offset
               : reader->value;
}

/* TR1 */
static bool stands_at_deleted(const struct leat_reader *reader)
{
    uint64_t start = reader_start_offset(reader);
    return reader->value < start && next_offset(reader) < start;
}

/* What it stood at is gone. One that waits for a later record has missed nothing. */
static int move_to_oldest(struct leat_reader *reader)
{
    if (stands_at_deleted(reader) && reader->chain.position >= reader_first_pos(reader)) {
        reader->records.count = 0;
        reader->placed = false;
        reader->from = LEAT_FROM_OFFSET;
        reader->value = reader_start_offset(reader);
        return LEAT_ETRIMMED;
    }
    uint64_t wanted = reader->value, placed_offset = reader->placed_offset;
    struct leat_chain stood = reader->chain;
    reader->placed = false;
    reader->from = LEAT_FROM_START;
    int rc = reader_locate(reader);
    if (reader_is_for_later(rc) && stood.position < client_load(&reader->arena->base_pos.value) &&
        !client_log_is_deleted(reader->arena)) { /* the next call comes here again */
        reader->placed = true;
        reader->chain = stood;
        look_after_node(reader);
        return LEAT_ENONODE;
    }
    if (reader->placed_offset < placed_offset)
        reader->placed_offset = placed_offset;
    if (rc == LEAT_OK && next_offset(reader) <= wanted)
        return LEAT_OK;
    if (rc == LEAT_OK)
        reader->value = next_offset(reader);
    return LEAT_ETRIMMED;
}

/* Something may have been cut, and what would show whether that was given is trimmed. */
static bool is_unprovable(const struct leat_reader *reader)
{
    if (reader->level == LEAT_ACK_DURABLE || reader->value <= reader->placed_offset)
        return false; /* it was given nothing yet */
    if (reader->given.position != 0)
        return client_load(&reader->arena->base_pos.value) >= reader->given.position;
    return (!reader->is_proved || was_cut_meanwhile(reader)) &&
           (!reader->durable_is_known || reader->chain.position > reader->durable.position);
}

static int told(struct leat_reader *reader, int rc)
{
    if (rc == LEAT_ETRIMMED && !reader->is_held)
        return is_unprovable(reader) ? roll_back(reader) : move_to_oldest(reader);
    if (rc == LEAT_EIO)
        reader_forget_segment(reader);
    if (rc != LEAT_ECHAIN)
        return rc;
    note_durable(reader); /* else damage behind it would pass for a cut */
    if (reader->level == LEAT_ACK_REPLICATED &&
        (!reader->durable_is_known || reader->chain.position > reader->durable.position))
        return roll_back(reader);
    reader_forget_segment(reader);
    return LEAT_ECORRUPT;
}

/* ---- the interface ---- */

/* The mapping is right, the reader placed, nothing to be told. */
static int reader_ready(struct leat_reader *reader)
{
    if (client_is_forked(reader->client))
        return LEAT_EFORK;
    if (reader->client->state == CLIENT_FAILED)
        return reader->client->error;
    int refusal = reader->arena ? client_arena_refusal(reader->arena) : LEAT_OK;
    if (refusal != LEAT_OK)
        return refusal;
    const struct leat_arena_header *arena = reader->arena;
    int rc = reader_map(reader);
    if (reader->arena != arena)
        walk_again(reader);
    if (rc == LEAT_OK && !reader->placed)
        rc = reader_locate(reader);
    if (rc == LEAT_OK && reader->pending != LEAT_OK) {
        rc = reader->pending;
        reader->pending = LEAT_OK;
        return rc;
    }
    if (rc != LEAT_OK)
        return rc;
    look_for_start(reader);
    rc = look_for_cut(reader);
    return rc == LEAT_OK && stands_at_deleted(reader) ? LEAT_ETRIMMED : rc;
}

/* The next record that is wanted of the frame in `buffer`. Passed is the frame with its last one: a
 * reader that has to go back meanwhile reads it again. */
static bool give_record(struct leat_reader *reader, struct leat_record *ret_record)
{
    struct leat_part part;
    while (reader_next_part(reader, &part)) {
        *ret_record = reader->next;
        reader->next.offset++;
        if (ret_record->offset < reader->value)
            continue;
        if (reader->records.given == reader->records.count) {
            note_durable(reader);
            if (reader->keeps_batch)
                reader->next.offset = reader->chain.next_offset;
        }
        if (ret_record->offset < reader->known.end_offset &&
            ret_record->time_ns <= reader->known.time_ns)
            continue;
        reader->known.end_offset = 0;
        ret_record->data = part.bytes;
        ret_record->length = part.length_bytes;
        reader->stored = part;
        reader->last_given = (struct reader_given){reader->next.offset, ret_record->time_ns};
        if (reader->is_keyed) {
            reader->prefix = leat_keyed_parse(part.bytes, part.length_bytes);
            ret_record->data = (const uint8_t *)part.bytes + reader->prefix.value_at;
            ret_record->length -= reader->prefix.value_at;
        }
        reader->value = reader->next.offset;
        return true;
    }
    return false;
}

bool reader_give(struct leat_reader *reader, struct leat_record *ret_record)
{
    return give_record(reader, ret_record);
}

/* KF14, for the PROVISIONAL frame that was just passed. Returns as scout_judge(). Until it has the
 * verdict, the reader stands before the frame. Only a durable frame gets one. */
__attribute__((noinline)) static int judge_frame(struct leat_reader *reader,
                                                 const struct leat_frame *frame,
                                                 const struct leat_chain *begin)
{
    const struct leat_chain behind = reader->chain;
    uint64_t known_end = frame->time_ns <= reader->known.time_ns ? reader->known.end_offset : 0;
    if (reader->heeded == 0 || behind.next_offset <= known_end)
        return 1;
    if (reader->value < known_end) /* it lies within the frame */
        reader->value = known_end;
    reader->known.end_offset = 0;
    reader->chain = *begin;
    if (reader->level == LEAT_ACK_REPLICATED &&
        (client_load(&reader->arena->commit_d.value) < behind.position ||
         was_cut_meanwhile(reader)))
        return LEAT_EAGAIN;
    int rc = scout_judge(reader, &behind);
    if (rc >= 0)
        reader->chain = behind;
    if (rc == 0) {
        reader->value = reader->image_offset = behind.next_offset;
        reader->last_given = (struct reader_given){behind.next_offset, frame->time_ns};
        note_durable(reader);
    }
    return rc;
}

static int reader_next(struct leat_reader *reader, struct leat_record *ret_record)
{
    struct leat_frame frame;
    reader->is_at_end = false;
    reader->stored.bytes = NULL;
    int rc = reader_ready(reader);
    bool deleted = reader->arena && client_log_is_deleted(reader->arena); /* before the commit */
    while (rc == LEAT_OK) {
        if (ret_record ? give_record(reader, ret_record) : reader_is_within_frame(reader))
            return LEAT_OK;
        struct leat_chain begin = reader->chain;
        reader->searched_pos = 0;
        reader_leave_frame(reader);
        rc = reader_step(reader, &frame);
        if (rc != LEAT_OK)
            break;
        if (given_is_lost(reader))
            return roll_back(reader);
        if (reader->observer)
            reader->observer(reader->observer_context, begin.position, &frame,
                             reader->buffer + LEAT_FRAME_HEADER_BYTES);
        if (leat_frame_type(&frame) != LEAT_FRAME_RECORD || frame.time_ns < reader->time_from_ns ||
            frame.offset + leat_frame_more(&frame) < reader->value) {
            note_durable(reader); /* or damage behind it would pass for a cut */
            if (leat_frame_type(&frame) == LEAT_FRAME_ORIGIN && reader->value < frame.offset &&
                reader->from == LEAT_FROM_OFFSET) {
                reader->value = frame.offset;
                return LEAT_ETRIMMED; /* the log was restored without the wanted record */
            }
            continue;
        }
        int verdict = frame.type_flags & LEAT_FRAME_FLAG_PROVISIONAL
                          ? judge_frame(reader, &frame, &begin)
                          : 1;
        if (verdict != 1) {
            rc = verdict;
            continue;
        }
        leat_records_begin(&reader->records, &frame, reader->buffer + LEAT_FRAME_HEADER_BYTES);
        reader->next = (struct leat_record){
            .offset = frame.offset, .position = begin.position, .time_ns = frame.time_ns};
        reader->begin = begin;
        if (!ret_record && reader->value < frame.offset)
            reader->value = frame.offset; /* for leat_reader_offset */
        reader->is_keyed = frame.type_flags & LEAT_FRAME_FLAG_KEYED;
        reader_note_void(reader, &frame);
        if (frame.type_flags & LEAT_FRAME_FLAG_COMPRESSED)
            rc = reader_enter_compressed(reader, &frame);
    }
    if (rc == LEAT_EAGAIN && deleted)
        return LEAT_ENOLOG; /* all that it held was given */
    if (rc == LEAT_EAGAIN && !reader->arena)
        rc = LEAT_ENONODE;
    if (rc == LEAT_EAGAIN && reader->checks_offset && (rc = reader_check_offset(reader)) == LEAT_OK)
        return reader_next(reader, ret_record);
    if (rc == LEAT_EAGAIN || rc == LEAT_ENONODE) {
        if (reader->placed)
            note_durable(reader);
        reader->is_at_end =
            rc == LEAT_EAGAIN && reader->arena &&
            client_arena_is_current(reader->client, reader->arena, reader->attach_count);
        if (reader->is_at_end && reader->piece && reader_in_arena(reader, reader->chain.position))
            reader_leave_files(reader);
        look_after_node(reader);
    }
    if (!reader->arena)
        return rc;
    rc = told(reader, rc);
    return rc == LEAT_OK ? reader_next(reader, ret_record) : rc;
}

int reader_advance(struct leat_reader *reader, struct leat_record *ret_record)
{
    int rc = reader_next(reader, ret_record);
    while (rc == LEAT_ETRIMMED && reader->known.end_offset != 0 &&
           next_offset(reader) <= reader->known.end_offset)
        rc = reader_next(reader, ret_record); /* it would have passed over those records */
    return rc;
}

uint64_t leat_reader_offset(const struct leat_reader *reader)
{
    if (reader->is_in_image || (reader->has_image && reader->pending == LEAT_ETRIMMED))
        return reader->image_offset;
    if (reader->task) /* it may have met a trim, which is not told yet */
        return reader->task_offset;
    uint64_t offset = next_offset(reader);
    return offset > reader->known.end_offset ? offset : reader->known.end_offset;
}
