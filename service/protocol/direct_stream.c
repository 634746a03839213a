/* SPDX-License-Identifier: Apache-2.0
 *
 * See direct_stream.h. Tests: tests/service_sim, tests/fuzz/reply_ring.c.
 */
#include "protocol/direct_stream.h"

#include <inttypes.h>
#include <stdio.h>

void stream_join_ring(struct direct_stream *stream, uint64_t ring, uint64_t last_number)
{
    route_move(&stream->route, ROUTE_JOINING);
    stream->bytes.head_pos = stream->bytes.tail_pos = 0;
    stream->read = (struct acknowledgement){.ring = ring, .number = last_number};
    stream->ring_number = last_number;
}

void stream_leave_ring(struct direct_stream *stream)
{
    route_move(&stream->route, ROUTE_LEAVING);
    stream->bytes.tail_pos = stream->bytes.head_pos; /* no hash covers a part of an item */
}

void stream_doubt(struct direct_stream *stream, uint64_t checked_number)
{
    static const char cause[] = "the process that gave its direct replies differs from the log";
    if (stream->failure)
        return;
    if (checked_number < stream->read.number)
        snprintf(stream->doubt, sizeof(stream->doubt),
                 "%s. The replies and events of calls %" PRIu64 " to %" PRIu64 " may be wrong",
                 cause, checked_number + 1, stream->read.number);
    else
        snprintf(stream->doubt, sizeof(stream->doubt),
                 "%s. The events after call %" PRIu64 " may be wrong", cause, stream->read.number);
    stream->failure = stream->doubt;
}

/* The log repeats what the caller has read from the ring but not acknowledged. */
static void take_ring_bytes(struct direct_stream *stream, uint64_t position, struct span piece)
{
    const struct acknowledgement *read = &stream->read;
    const uint8_t *bytes = piece.data;
    uint64_t end_pos = position + piece.length, held_pos = stream->bytes.tail_pos;
    if (position > held_pos || (position | end_pos) % sizeof(read->hash) != 0) {
        stream->failure = "replies were lost";
    } else if (position < read->position && read->position <= end_pos &&
               memcmp(bytes + (read->position - position) - sizeof(read->hash), &read->hash,
                      sizeof(read->hash)) != 0) {
        stream_doubt(stream, stream->ring_number);
    } else if (end_pos > held_pos) {
        void *to = queue_add(&stream->bytes, end_pos - held_pos);
        if (to)
            memcpy(to, bytes + (held_pos - position), end_pos - held_pos);
        else
            stream->failure = "out of memory";
    }
}

bool stream_take_output(struct direct_stream *stream, const struct output *output, uint64_t offset)
{
    const struct tag *tag = &output->head.tag;
    if (stream->route == ROUTE_RING && (tag->kind == TAG_RING_BYTES || tag->kind == TAG_RING_END))
        stream_leave_ring(stream); /* the service has ended it, and a shared ring does not tell */
    if (stream->route == ROUTE_JOINING && tag->kind == TAG_RING_BEGIN &&
        tag->number == stream->read.ring) {
        route_move(&stream->route, ROUTE_RING);
        stream->ring_offset = offset;
    } else if (stream->route == ROUTE_LEAVING && tag->kind == TAG_RING_BYTES) {
        take_ring_bytes(stream, tag->number, output->value);
    } else if (stream->route == ROUTE_LEAVING && tag->kind == TAG_RING_END) {
        route_move(&stream->route, ROUTE_LOG);
        if (tag->number != stream->read.position)
            stream_doubt(stream, stream->ring_number);
    } else if (tag->kind == TAG_CLOSED && tag->error == LEAT_EDIFFERS) {
        stream_doubt(stream, tag->number);
    } else {
        /* Until the TAG_RING_END, the stream has this event too (SD3). */
        return tag->kind == TAG_EVENT && stream->route >= ROUTE_RING;
    }
    return true;
}
