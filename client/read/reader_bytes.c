/* SPDX-License-Identifier: Apache-2.0
 *
 * A reader's two sources (rule H3). The arena is written while we look: copy out, fence, and trust
 * the copy only if the horizon has not passed it and no cut was made. What is behind the horizon
 * lies in segment files, whose passed part is never written again.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "read/reader_private.h"

/* The largest frame with its padding; a BASE frame may be larger than any record. */
static uint64_t frame_bytes_max(const struct leat_log_shape *shape)
{
    uint64_t payload = shape->entry_bytes_max > LEAT_BASE_PAYLOAD_BYTES_MAX
                           ? shape->entry_bytes_max
                           : LEAT_BASE_PAYLOAD_BYTES_MAX;
    return LEAT_FRAME_HEADER_BYTES + payload + LEAT_TERM_FRAME_BYTES + 2 * LEAT_FRAME_ALIGN;
}

void reader_forget_segment(struct leat_reader *reader)
{
    if (reader->segment >= 0)
        close(reader->segment);
    reader->segment = -1;
    reader->segment_base = READER_NO_SEGMENT;
    reader->piece_begin = reader->piece_end = 0;
}

void reader_leave_files(struct leat_reader *reader)
{
    reader_forget_segment(reader);
    if (reader->piece)
        munmap(reader->piece, READER_PIECE_BYTES);
    reader->piece = NULL;
}

void reader_unmap(struct leat_reader *reader)
{
    if (reader->arena)
        munmap((void *)reader->arena, reader->map_bytes);
    reader->arena = NULL;
    reader_leave_files(reader);
}

static bool same_log(const struct leat_reader *reader, const struct leat_arena_header *arena)
{
    return reader->shape.segment_bytes == 0 ||
           (reader->shape.salt == leat_frame_salt(&arena->log, arena->generation) &&
            reader->shape.segment_bytes == arena->segment_bytes);
}

int reader_map(struct leat_reader *reader)
{
    const struct leat_arena_header *arena;
    size_t bytes;
    unsigned verbs;
    struct leat_client *client = reader->client;
    if (reader->arena && (client->state != CLIENT_UP ||
                          client_arena_is_current(client, reader->arena, reader->attach_count)))
        return LEAT_OK; /* while the node is away the old mapping tells what it holds */
    int rc = client_map_arena(client, reader->log_id, 0, &arena, &bytes, &verbs);
    if (rc == LEAT_EAGAIN && reader->arena)
        return LEAT_OK; /* the old one still, until it can be had */
    if (rc != LEAT_OK)
        return rc;
    if (!same_log(reader, arena)) { /* another log under the same number */
        munmap((void *)arena, bytes);
        return LEAT_ENOLOG;
    }
    reader_unmap(reader);
    reader->arena = arena;
    reader->map_bytes = bytes;
    reader->bytes = (const uint8_t *)arena + LEAT_ARENA_HEADER_BYTES;
    reader->arena_bytes = arena->arena_bytes;
    reader->attach_count = client->attach_count;
    reader->epoch = client_load(&arena->epoch.value);
    reader->instance = client_load(&arena->instance.value);
    reader->shape = (struct leat_log_shape){
        .salt = leat_frame_salt(&arena->log, arena->generation),
        .entry_bytes_max = arena->entry_bytes_max,
        .segment_bytes = arena->segment_bytes,
    };
    if (reader->buffer)
        return LEAT_OK;
    reader->buffer_bytes = frame_bytes_max(&reader->shape);
    reader->buffer = malloc(reader->buffer_bytes);
    if (reader->buffer)
        return LEAT_OK;
    reader_unmap(reader);
    return LEAT_ENOMEM;
}

uint64_t reader_commit(const struct leat_reader *reader)
{
    return client_load(reader->level == LEAT_ACK_DURABLE ? &reader->arena->commit_d.value
                                                         : &reader->arena->commit_r.value);
}

/* ---- the arena ---- */

bool reader_in_arena(const struct leat_reader *reader, uint64_t position)
{
    return client_load(&reader->arena->horizon.value) <= position;
}

/* False: it was overwritten or cut while we copied. */
static bool arena_copy(const struct leat_reader *reader, uint64_t position, uint64_t length,
                       void *to)
{
    uint64_t epoch = client_load(&reader->arena->epoch.value), fold;
    do {
        fold = client_load(&reader->arena->fold.value);
        uint64_t at =
            leat_arena_place(reader->arena_bytes, reader->shape.segment_bytes, fold, position);
        LEAT_ASSERT(at + length <= reader->arena_bytes); /* no frame wraps: whole segments */
        reader_memory(to, reader->bytes + at, length);
        /* pairs with the writer's fence before it overwrites */
        __atomic_thread_fence(__ATOMIC_ACQUIRE);
    } while (__atomic_load_n(&reader->arena->fold.value, __ATOMIC_RELAXED) != fold);
    return __atomic_load_n(&reader->arena->horizon.value, __ATOMIC_RELAXED) <= position &&
           __atomic_load_n(&reader->arena->epoch.value, __ATOMIC_RELAXED) == epoch;
}

/* ---- segment files ---- */

bool reader_is_in_store(const struct leat_reader *reader)
{
    return reader->arena && reader->file_pos < client_load(&reader->arena->local_pos.value);
}

/* A node reads a segment through before it gives it away, mostly when it was sealed; until it has,
 * LEAT_EVERIFYING: the reader's caller is told after a while. One that is away, silent or busy is
 * LEAT_ENONODE: LEAT_EAGAIN would pass for the log's end. */
static int segment_ask(struct leat_reader *reader, const struct leat_control_request *request,
                       struct client_reply *ret_reply)
{
    struct client_pace pace = {0};
    uint64_t deadline_ns = client_now_ns() + READER_PATIENCE_NS; /* mostly it is done */
    int rc;
    if (reader->store_until_ns != READER_STORE_PATIENT && reader_is_in_store(reader)) {
        if (client_is_late(reader->store_until_ns))
            return LEAT_EVERIFYING;
        deadline_ns = reader->store_until_ns == READER_STORE_ONCE ? 0 : reader->store_until_ns;
    }
    rc = client_ask(reader->client, request, ret_reply);
    while (rc == LEAT_EVERIFYING && !reader->is_hurried &&
           !client_is_late(client_wait_end_ns(deadline_ns))) {
        client_pause(&pace);
        rc = client_ask(reader->client, request, ret_reply);
        if (rc == LEAT_EAGAIN && client_is_late(client_wait_end_ns(UINT64_MAX)))
            return LEAT_EVERIFYING; /* the call's timeout has ended that request */
    }
    return rc == LEAT_EAGAIN ? LEAT_ENONODE : rc;
}

static int segment_open(struct leat_reader *reader, uint64_t position)
{
    struct client_reply reply;
    uint64_t base = leat_segment_base(&reader->shape, position);
    if (reader->segment_base == base && position < reader->segment_end)
        return LEAT_OK;
    reader_forget_segment(reader);
    struct leat_control_request request = client_request(LEAT_CONTROL_SEGMENT, reader->log_id);
    request.position = position;
    request.node_id = reader->wants_head ? LEAT_CONTROL_HEAD : 0;
    request.ring_bytes = reader->is_held ? LEAT_CONTROL_HELD : 0;
    int rc = segment_ask(reader, &request, &reply);
    if (rc != LEAT_OK)
        return rc;
    if (reply.descriptors[1] >= 0)
        close(reply.descriptors[1]);
    if (reply.descriptors[0] < 0 || reply.head.position != base) {
        if (reply.descriptors[0] >= 0)
            close(reply.descriptors[0]);
        return LEAT_EPROTO;
    }
    reader->segment = reply.descriptors[0];
    reader->segment_base = base;
    reader->segment_end = base + reader->shape.segment_bytes;
    if (reply.head.offset > position && reply.head.offset < reader->segment_end)
        reader->segment_end = reply.head.offset; /* LG3: a frame's end in the active segment */
    return LEAT_OK;
}

CLIENT_READS_ERRNO static int segment_read(const struct leat_reader *reader, uint64_t position,
                                           uint64_t length, uint8_t *to)
{
    while (length > 0) {
        ssize_t bytes =
            pread(reader->segment, to, length, (off_t)(position - reader->segment_base));
        if (bytes < 0 && errno == EINTR)
            continue;
        if (bytes <= 0)
            return LEAT_EIO;
        to += bytes;
        position += (uint64_t)bytes;
        length -= (uint64_t)bytes;
    }
    return LEAT_OK;
}

/* Not from malloc, which would keep the pages of every reader that has been closed. */
static bool piece_map(struct leat_reader *reader)
{
    void *map =
        mmap(NULL, READER_PIECE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    reader->piece = map == MAP_FAILED ? NULL : map;
    return reader->piece != NULL;
}

/* The read-ahead doubles while reads are sequential, so a seek's probes read little. */
static uint64_t piece_bytes(const struct leat_reader *reader, uint64_t position, uint64_t length)
{
    uint64_t bytes = length + READER_AHEAD_BYTES, left = reader->segment_end - position;
    if (position >= reader->piece_begin && position <= reader->piece_end)
        bytes += 2 * (reader->piece_end - reader->piece_begin);
    bytes = bytes < READER_PIECE_BYTES ? bytes : READER_PIECE_BYTES;
    return bytes < left ? bytes : left;
}

static int segment_copy(struct leat_reader *reader, uint64_t position, uint64_t length, void *to)
{
    int rc = segment_open(reader, position);
    if (rc != LEAT_OK)
        return rc;
    if (length > READER_PIECE_BYTES || position + length > reader->segment_end ||
        (!reader->piece && !piece_map(reader)))
        return segment_read(reader, position, length, to);
    if (position < reader->piece_begin || position + length > reader->piece_end) {
        uint64_t bytes = piece_bytes(reader, position, length);
        reader->piece_begin = reader->piece_end = 0;
        rc = segment_read(reader, position, bytes, reader->piece);
        if (rc != LEAT_OK)
            return rc;
        reader->piece_begin = position;
        reader->piece_end = position + bytes;
    }
    memcpy(to, reader->piece + (position - reader->piece_begin), length);
    return LEAT_OK;
}

/* A node empties the file of a segment that leaves its disk or its segment cache. */
static bool segment_is_emptied(const struct leat_reader *reader)
{
    struct stat status;
    return reader->segment >= 0 && fstat(reader->segment, &status) == 0 && status.st_size == 0 &&
           status.st_nlink == 0;
}

bool reader_tell_damage(struct leat_reader *reader)
{
    struct client_reply reply;
    if (reader->file_pos == READER_NO_SEGMENT)
        return false;
    struct leat_control_request request = client_request(LEAT_CONTROL_SEGMENT, reader->log_id);
    request.position = reader->file_pos;
    request.node_id = LEAT_CONTROL_DOUBT;
    if (client_ask(reader->client, &request, &reply) == LEAT_OK)
        client_reply_close(&reply);
    return true;
}

int reader_copy(struct leat_reader *reader, uint64_t position, uint64_t length, void *to)
{
    LEAT_ASSERT(length <= leat_segment_room(&reader->shape, position));
    reader->file_pos = READER_NO_SEGMENT;
    if (position < client_load(&reader->arena->base_pos.value) && !reader->is_held)
        return LEAT_ETRIMMED;
    if (reader_in_arena(reader, position) && arena_copy(reader, position, length, to))
        return LEAT_OK;
    if (reader_in_arena(reader, position))
        return LEAT_EAGAIN; /* a cut: look again */
    reader->file_pos = position;
    int rc = segment_copy(reader, position, length, to);
    if (rc == LEAT_EIO &&
        segment_is_emptied(reader)) { /* the node has it elsewhere now, or trimmed */
        reader_forget_segment(reader);
        rc = segment_copy(reader, position, length, to);
        rc = rc == LEAT_EIO && segment_is_emptied(reader) ? LEAT_EVERIFYING : rc;
    }
    if (reader_is_damage(rc) && position < client_load(&reader->arena->base_pos.value))
        return LEAT_ETRIMMED; /* while it was read: the file is empty now */
    return rc;
}
