/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a reader begins: at an offset, at a log time, at the start, at the end.
 *
 * Every segment begins with a BASE frame that carries the next offset and the last time, so the
 * segment is found by halving those that are held. Within it a sparse index is halved: the arena's
 * hints (base/local/arena.h), or behind its horizon the segment's own
 * (base/layout/segment_index.h). An index is believed in nothing but where to look: the frame that
 * it leads to is checked like any other, and what it says of itself decides. Without an index the
 * segment is walked from its beginning. Tests: tests/client/test_seek.c.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/layout/segment_index.h"
#include "read/reader_private.h"

/* What is sought: the first record of this offset, or of this log time, or above. */
struct seek {
    bool by_time;
    uint64_t value;
};

/* Is all that is sought behind a place with this next offset and last time? */
static bool seek_is_behind(const struct seek *seek, uint64_t next_offset, uint64_t last_time_ns)
{
    return seek->by_time ? last_time_ns < seek->value : next_offset <= seek->value;
}

/* The chain before the frame in `buffer`, from its header alone. */
static int header_chain(struct leat_reader *reader, uint64_t position, uint64_t extent,
                        struct leat_chain *ret_chain)
{
    struct leat_frame frame;
    memcpy(&frame, reader->buffer, sizeof(frame));
    struct leat_chain chain = {
        .position = position,
        .next_offset = frame.offset,
        .last_time_ns = frame.time_ns,
        .run_first_pos = READER_RUN_UNKNOWN,
        .term = frame.term,
        .crc = frame.previous_crc,
    };
    struct leat_chain probe = chain;
    int rc = reader_check(reader, &probe, extent);
    if (rc < 0)
        return rc == LEAT_EAGAIN ? LEAT_ECHAIN : rc;
    *ret_chain = chain;
    return LEAT_OK;
}

/* The chain at a segment's beginning. ECHAIN: there is no BASE frame that says so. */
static int base_chain(struct leat_reader *reader, uint64_t base, struct leat_chain *ret_chain)
{
    struct leat_frame frame;
    reader->wants_head = true;
    int rc = reader_copy(reader, base, sizeof(frame), &frame);
    reader->wants_head = false;
    if (rc != LEAT_OK)
        return rc;
    if (leat_frame_type(&frame) != LEAT_FRAME_BASE || frame.length_bytes < sizeof(frame) ||
        frame.length_bytes > LEAT_FRAME_HEADER_BYTES + LEAT_BASE_PAYLOAD_BYTES_MAX)
        return LEAT_ECHAIN;
    uint64_t extent = leat_frame_extent(&reader->shape, base, frame.length_bytes);
    if (extent > reader->buffer_bytes)
        return LEAT_ECHAIN;
    rc = reader_copy(reader, base, extent, reader->buffer);
    if (rc != LEAT_OK)
        return rc;
    struct leat_base parsed;
    rc = leat_chain_at_base(&reader->shape, base, reader->buffer, extent, ret_chain);
    if (rc == LEAT_EVERSION ||
        (rc == LEAT_ECHAIN &&
         leat_base_parse(reader->buffer + sizeof(frame),
                         frame.length_bytes - LEAT_FRAME_HEADER_BYTES, &parsed) == LEAT_EVERSION))
        return header_chain(reader, base, extent, ret_chain); /* a later storage format */
    return rc;
}

/* ---- the segment ---- */

/* Where to look next in (first, last]. The arena and the replicas come before the object store, so
 * that a seek to a recent record does not need what lies further away. */
static uint64_t seek_middle(const struct leat_reader *reader, uint64_t first, uint64_t last)
{
    uint64_t step = reader->shape.segment_bytes;
    uint64_t in_arena =
        leat_segment_base(&reader->shape, client_load(&reader->arena->horizon.value) + step - 1);
    uint64_t on_replicas =
        leat_segment_base(&reader->shape, client_load(&reader->arena->local_pos.value));
    if (in_arena > first && in_arena <= last)
        return in_arena;
    if (on_replicas > first && on_replicas <= last)
        return on_replicas;
    return first + ((last - first) / step + 1) / 2 * step;
}

/* The last segment behind whose beginning all lies that is sought; the first held, if none is. A
 * lost object is passed by only if a later segment begins before what is sought. Otherwise the
 * reader comes to it. */
static int seek_segment(struct leat_reader *reader, uint64_t first, uint64_t last,
                        const struct seek *seek, struct leat_chain *ret_chain)
{
    uint64_t step = reader->shape.segment_bytes, oldest = first;
    struct leat_chain best = {0}, chain;
    int rc = LEAT_OK;
    while (first < last) {
        uint64_t middle = seek_middle(reader, first, last), probe = middle;
        while (probe <= last && (rc = base_chain(reader, probe, &chain)) == LEAT_ECORRUPT &&
               probe < client_load(&reader->arena->local_pos.value))
            probe += step;
        if (probe <= last && rc != LEAT_OK)
            return rc;
        if (probe <= last && seek_is_behind(seek, chain.next_offset, chain.last_time_ns)) {
            first = probe;
            best = chain;
        } else {
            last = middle - step;
        }
    }
    if (first == oldest && (rc = base_chain(reader, first, &best)) != LEAT_OK)
        return rc;
    if (best.next_offset > 0 && !seek_is_behind(seek, best.next_offset, best.last_time_ns))
        reader->pending = LEAT_ETRIMMED;
    *ret_chain = best;
    return LEAT_OK;
}

/* ---- within it ---- */

/* The chain at a frame that an index leads to, taken from the frame: its CRC is checked, its link
 * to the frame before cannot be. ECHAIN: there is none, or one that cannot be begun at. */
static int frame_chain(struct leat_reader *reader, uint64_t position, struct leat_chain *ret_chain)
{
    struct leat_frame frame;
    int rc = reader_copy(reader, position, sizeof(frame), &frame);
    if (rc != LEAT_OK)
        return rc;
    unsigned type = leat_frame_type(&frame);
    if (type == LEAT_FRAME_PAD || type == LEAT_FRAME_BASE || type == LEAT_FRAME_TERM ||
        frame.length_bytes < sizeof(frame) ||
        frame.length_bytes > leat_segment_room(&reader->shape, position))
        return LEAT_ECHAIN;
    uint64_t extent = leat_frame_extent(&reader->shape, position, frame.length_bytes);
    if (extent > reader->buffer_bytes)
        return LEAT_ECHAIN;
    rc = reader_copy(reader, position, extent, reader->buffer);
    return rc == LEAT_OK ? header_chain(reader, position, extent, ret_chain) : rc;
}

enum seek_side { SEEK_BEFORE, SEEK_BEHIND, SEEK_UNUSABLE };

/* Where is what is sought, seen from the frame at `position`? Before it, the reader may begin
 * there: then *io_chain is that place. */
static enum seek_side seek_try(struct leat_reader *reader, const struct seek *seek,
                               uint64_t position, struct leat_chain *io_chain)
{
    struct leat_chain chain;
    if (frame_chain(reader, position, &chain) != LEAT_OK)
        return SEEK_UNUSABLE;
    if (!seek_is_behind(seek, chain.next_offset, chain.last_time_ns))
        return SEEK_BEHIND;
    *io_chain = chain;
    return SEEK_BEFORE;
}

static uint64_t hint_at(const struct leat_reader *reader, uint64_t piece)
{
    const uint64_t *hints = (const void *)(reader->bytes + reader->arena_bytes);
    uint64_t at = piece & (leat_arena_hint_count(reader->arena_bytes) - 1);
    uint64_t position = __atomic_load_n(&hints[at], __ATOMIC_RELAXED);
    return position / LEAT_ARENA_HINT_STEP_BYTES == piece && position % LEAT_FRAME_ALIGN == 0
               ? position
               : READER_NO_SEGMENT;
}

/* The nearest hint at or before `piece`, behind `first`, that leads to a frame decides. */
static enum seek_side seek_piece(struct leat_reader *reader, const struct seek *seek,
                                 uint64_t first, uint64_t piece, uint64_t end,
                                 struct leat_chain *io_chain)
{
    for (; piece > first; piece--) {
        uint64_t position = hint_at(reader, piece);
        if (position == READER_NO_SEGMENT || position >= end)
            continue;
        enum seek_side side = seek_try(reader, seek, position, io_chain);
        if (side != SEEK_UNUSABLE)
            return side;
    }
    return SEEK_UNUSABLE;
}

/* Halves the pieces of the arena behind the chain's and below `end`. */
static void seek_in_arena(struct leat_reader *reader, const struct seek *seek, uint64_t end,
                          struct leat_chain *io_chain)
{
    uint64_t first = io_chain->position / LEAT_ARENA_HINT_STEP_BYTES;
    uint64_t last = (end - 1) / LEAT_ARENA_HINT_STEP_BYTES;
    while (first < last) {
        uint64_t middle = first + (last - first + 1) / 2;
        if (seek_piece(reader, seek, first, middle, end, io_chain) == SEEK_BEHIND)
            last = middle - 1;
        else
            first = middle; /* nothing between is of use, if none was found */
    }
}

/* ---- the index of a sealed segment ---- */

static bool index_is_sound(const struct leat_reader *reader, struct leat_index_head *head,
                           uint64_t bytes, uint64_t base)
{
    uint32_t crc = head->crc;
    if (bytes < sizeof(*head) || head->magic != LEAT_INDEX_MAGIC ||
        head->version != LEAT_INDEX_VERSION || head->base_pos != base ||
        head->segment_bytes != reader->shape.segment_bytes || head->row_count == 0 ||
        bytes != sizeof(*head) + (uint64_t)head->row_count * sizeof(struct leat_index_row) ||
        leat_frame_salt(&head->log, head->generation) != reader->shape.salt)
        return false;
    head->crc = 0;
    bool sound = leat_crc32c(0, head, bytes) == crc;
    head->crc = crc;
    return sound;
}

/* NULL: none, or not a sound one. */
static struct leat_index_head *index_read(struct leat_reader *reader, uint64_t base)
{
    uint64_t most = sizeof(struct leat_index_head) + reader->shape.segment_bytes /
                                                         LEAT_INDEX_STEP_BYTES *
                                                         sizeof(struct leat_index_row);
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_INDEX, reader->log_id);
    request.position = base;
    if (client_ask(reader->client, &request, &reply) != LEAT_OK)
        return NULL;
    struct leat_index_head *head = malloc(most);
    ssize_t bytes =
        head && reply.descriptors[0] >= 0 ? pread(reply.descriptors[0], head, most, 0) : -1;
    for (unsigned i = 0; i < 2; i++) {
        if (reply.descriptors[i] >= 0)
            close(reply.descriptors[i]);
    }
    if (bytes > 0 && index_is_sound(reader, head, (uint64_t)bytes, base))
        return head;
    free(head);
    return NULL;
}

static void seek_in_file(struct leat_reader *reader, const struct seek *seek, uint64_t end,
                         struct leat_chain *io_chain)
{
    struct leat_index_head *head = index_read(reader, io_chain->position);
    if (!head)
        return;
    const struct leat_index_row *rows = (const void *)(head + 1);
    uint32_t first = 0, last = head->row_count - 1;
    while (first < last) {
        uint32_t middle = first + (last - first + 1) / 2;
        if (seek_is_behind(seek, rows[middle].offset, rows[middle].time_ns))
            first = middle;
        else
            last = middle - 1;
    }
    for (; first > 0; first--) { /* it may be a frame that cannot be begun at */
        uint64_t position = rows[first].position;
        if (position > io_chain->position && position < end &&
            leat_segment_base(&reader->shape, position) == head->base_pos &&
            seek_try(reader, seek, position, io_chain) == SEEK_BEFORE)
            break;
    }
    free(head);
}

/* Frames up to `end`, or to what is sought. At the tail it stands as near as can be: the records
 * before are passed over when they come. */
static int walk(struct leat_reader *reader, const struct seek *seek, uint64_t end)
{
    struct leat_frame frame;
    while (reader->chain.position < end &&
           (seek->by_time || reader->chain.next_offset < seek->value)) {
        struct leat_chain before = reader->chain;
        int rc = reader_step(reader, &frame);
        if (rc != LEAT_OK)
            return rc;
        bool holds = seek->by_time ? leat_frame_type(&frame) == LEAT_FRAME_RECORD &&
                                         frame.time_ns >= seek->value
                                   : reader->chain.next_offset > seek->value;
        if (holds) {
            reader->chain = before;
            return LEAT_OK;
        }
    }
    return LEAT_OK;
}

static int seek_run(struct leat_reader *reader, const struct seek *seek, uint64_t first,
                    uint64_t commit)
{
    uint64_t last = leat_segment_base(&reader->shape, commit - 1);
    int rc = seek_segment(reader, first, last, seek, &reader->chain);
    if (rc != LEAT_OK)
        return rc;
    uint64_t end = reader->chain.position + reader->shape.segment_bytes;
    if (end > commit)
        end = commit;
    /* A sparse arena keeps the hints of the pages that it has freed. */
    bool has_hints = reader_in_arena(reader, reader->chain.position) ||
                     ((reader->arena->flags & LEAT_ARENA_SPARSE) && reader->chain.position == last);
    if (reader->pending == LEAT_OK && has_hints)
        seek_in_arena(reader, seek, end, &reader->chain);
    else if (reader->pending == LEAT_OK)
        seek_in_file(reader, seek, end, &reader->chain);
    return walk(reader, seek, commit);
}

/* A restored log's offsets begin at its ORIGIN frame, which precedes its first record. The reader
 * stays where it is, so it meets any error again. */
static void origin_look(struct leat_reader *reader, uint64_t commit_d)
{
    const struct leat_chain start = reader->chain;
    struct leat_frame frame;
    while (reader->chain.next_offset == 0 && reader->chain.position < commit_d &&
           reader->chain.position - start.position < READER_PIECE_BYTES &&
           reader_step(reader, &frame) == LEAT_OK) {
        if (leat_frame_type(&frame) == LEAT_FRAME_ORIGIN)
            reader->value = frame.offset;
    }
    reader->chain = start;
}

/* TR1. The oldest record lies no lower than the start offset. */
static int deleted_pass(struct leat_reader *reader, uint64_t first, uint64_t commit)
{
    const struct seek seek = {.value = reader_start_offset(reader)};
    if (reader->chain.next_offset >= seek.value)
        return LEAT_OK;
    if (reader->value < seek.value)
        reader->value = seek.value;
    return seek_run(reader, &seek, first, commit);
}

/* EAGAIN, ETRIMMED: it moved while we looked. */
static int locate_in(struct leat_reader *reader, const struct seek *seek, uint64_t first,
                     uint64_t commit)
{
    uint64_t commit_d = client_load(&reader->arena->commit_d.value); /* before the place is found */
    int rc = reader->from != LEAT_FROM_START ? seek_run(reader, seek, first, commit)
             : first % reader->shape.segment_bytes == 0
                 ? base_chain(reader, first, &reader->chain)
                 : frame_chain(reader, first, &reader->chain);
    if (rc == LEAT_OK && reader->from != LEAT_FROM_OFFSET && !seek->by_time)
        rc = deleted_pass(reader, first, commit);
    /* Only an ORIGIN frame lies before it, and the records that it stands for have no time. */
    if (rc == LEAT_OK && seek->by_time && reader->chain.next_offset > 0 &&
        reader->chain.last_time_ns == 0)
        reader->pending = LEAT_ETRIMMED;
    if (rc == LEAT_ECHAIN)
        reader_forget_segment(reader); /* what is repaired is another file */
    if (rc != LEAT_OK)
        return rc == LEAT_ECHAIN ? LEAT_ECORRUPT : rc;
    if (reader->from == LEAT_FROM_START && first == 0 && reader->value == 0)
        origin_look(reader, commit_d);
    reader->durable = reader->sure = reader->chain;
    reader->later.position = 0;
    if (reader->chain.position >= reader->given.position)
        reader->given.position = 0;
    reader->durable_is_known = reader->chain.position <= commit_d;
    reader->is_proved = reader->placed = true;
    if (reader->from == LEAT_FROM_END)
        reader->value = reader->chain.next_offset;
    reader->placed_offset =
        reader->from == LEAT_FROM_OFFSET ? reader->value : reader->chain.next_offset;
    if (reader->from != LEAT_FROM_OFFSET && reader->placed_offset < reader_start_offset(reader) &&
        reader->placed_offset < reader->value)
        reader->placed_offset = reader->value;
    if (!reader->has_begun && !(seek->by_time && reader->pending == LEAT_ETRIMMED))
        reader->begin_offset = reader->placed_offset;
    reader->has_begun = true;
    return LEAT_OK;
}

static int locate_once(struct leat_reader *reader)
{
    uint64_t commit = reader_commit(reader);
    uint64_t first = reader_first_pos(reader);
    struct seek seek = {.by_time = reader->from == LEAT_FROM_TIME, .value = reader->value};
    if (commit == 0 || commit <= first) {
        if (reader->from == LEAT_FROM_END && commit == 0) {
            reader->from = LEAT_FROM_OFFSET; /* what comes next is the first of all */
            reader->value = 0;
        }
        return commit < reader->committed ? LEAT_ENONODE : LEAT_EAGAIN;
    }
    if (seek.by_time)
        seek.value = reader->time_from_ns;
    else if (reader->from == LEAT_FROM_END)
        seek.value = UINT64_MAX;
    int rc = locate_in(reader, &seek, first, commit);
    return rc == LEAT_EAGAIN ? LEAT_ETRIMMED : rc;
}

int reader_locate(struct leat_reader *reader)
{
    reader->records.count = 0;
    for (unsigned looks = 0; looks < READER_LOOKS; looks++) {
        int rc = locate_once(reader);
        if (rc != LEAT_ETRIMMED || reader->is_held) /* else from the new beginning */
            return rc;
    }
    return LEAT_ENONODE;
}
