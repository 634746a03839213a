/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's direct replies and events as its caller sees them. They form one stream, which comes
 * from a ring and is completed by the log (SD2, SD3).
 */
#ifndef LEAT_SERVICE_DIRECT_STREAM_H
#define LEAT_SERVICE_DIRECT_STREAM_H

#include "leat/server.h"
#include "machine/stream.h"
#include "protocol/states.h"

struct direct_stream {
    enum route_state route;
    struct queue bytes;          /* that are not parsed yet */
    struct acknowledgement read; /* what is parsed */
    uint64_t ring_offset;        /* of the TAG_RING_BEGIN */
    uint64_t ring_number;        /* of the last call before it */
    const char *failure;         /* why the session must end: a static text, or `doubt` */
    char doubt[192];
};

/* The caller has sent its TAG_USE_RING, behind this call. */
void stream_join_ring(struct direct_stream *stream, uint64_t ring, uint64_t last_number);
/* It finds the rest of the stream in the log. */
void stream_leave_ring(struct direct_stream *stream);
/* Fails, because what the caller has got after this call's reply may be wrong (SD4). */
void stream_doubt(struct direct_stream *stream, uint64_t checked_number);
/* For each new output of the session. False: it does not concern the stream. */
bool stream_take_output(struct direct_stream *stream, const struct output *output, uint64_t offset);

/* Takes the next item of `bytes`, which are stream->bytes or else continue the stream. NULL: it is
 * not complete yet, or the stream has failed. */
static inline const struct stream_item *stream_take_item(struct direct_stream *stream,
                                                         struct queue *bytes)
{
    if (queue_bytes(bytes) < sizeof(struct stream_item) || stream->failure)
        return NULL;
    const struct stream_item *item = queue_at(bytes, bytes->head_pos);
    if (item->value_bytes > LEAT_OUTPUT_BYTES || item->key_bytes > LEAT_OUTPUT_BYTES ||
        (item->kind != TAG_REPLY && item->kind != TAG_EVENT)) {
        stream->failure = "its direct replies are malformed";
        return NULL;
    }
    if (queue_bytes(bytes) < stream_item_extent(item))
        return NULL;
    stream->read.position = bytes->head_pos += stream_item_extent(item);
    stream->read.hash = ((const uint64_t *)queue_at(bytes, bytes->head_pos))[-1];
    if (item->kind == TAG_REPLY)
        stream->read.number = item->number;
    return item;
}

#endif
