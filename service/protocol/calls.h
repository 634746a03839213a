/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller's session as the caller sees it: which outputs are its own, and when it has ended (SV7,
 * SV8). Output that is rolled back comes again at the same offsets.
 */
#ifndef LEAT_SERVICE_CALLS_H
#define LEAT_SERVICE_CALLS_H

#include "leat/server.h"
#include "machine/stream.h"
#include "protocol/states.h"

struct calls {
    enum caller_state state;
    uint64_t session;
    uint64_t format;        /* of the service; 0: the session has never been open */
    uint64_t sent, ended;   /* counts of calls */
    uint64_t output_offset; /* everything below it was seen, and is not given again */
    uint64_t command_hash;  /* of the last output */
    int error;              /* the session has ended */
    const char *why;        /* a static text, or `doubt` */
    char doubt[192];

    enum route_state route;
    struct queue stream;         /* the ring's bytes that are not parsed yet */
    struct acknowledgement read; /* what is parsed */
    uint64_t ring_offset;        /* of the TAG_RING_BEGIN */
    uint64_t ring_number;        /* of the last call before it */
};

enum delivery {
    DELIVER_NOTHING,
    DELIVER_REPLY, /* it ends the call `ended` + 1 */
    DELIVER_EVENT,
};

struct closure {
    int error;
    const char *why;
};

/* What a TAG_CLOSED means to a caller that has not asked for it. */
struct closure closure_of(const struct tag *tag);
/* Says what the output is to this caller. The session may end with it. */
enum delivery calls_take_output(struct calls *calls, const struct output *output, uint64_t offset);
/* Ends the session, unless it has ended already. */
void calls_fail(struct calls *calls, int error, const char *why);
/* True if the service has yet to learn that the caller closes or has failed. */
bool calls_owe_close(const struct calls *calls);
void calls_note_close(struct calls *calls);
/* For a caller that has sent nothing for `silent_ns`. */
bool calls_need_keepalive(const struct calls *calls, uint64_t silent_ns, uint64_t timeout_ns);

/* The caller has sent its TAG_USE_RING. */
void calls_join_ring(struct calls *calls, uint64_t ring);
/* It finds the rest of the stream in the log, at or behind `output_offset`. */
void calls_leave_ring(struct calls *calls, uint64_t output_offset);
/* Ends the session, because what it has got after this call's reply may be wrong (SD4). */
void calls_doubt(struct calls *calls, uint64_t checked_number);

static inline enum delivery calls_take_reply(struct calls *calls, uint64_t number)
{
    if (number == calls->ended + 1 && number <= calls->sent)
        return DELIVER_REPLY;
    if (number > calls->ended)
        calls_fail(calls, LEAT_ENOSESSION, "replies were lost");
    return DELIVER_NOTHING;
}

/* Takes the stream's next item. NULL: it is not complete yet, or the session has ended. */
static inline const struct stream_item *calls_take_item(struct calls *calls,
                                                        enum delivery *ret_delivery)
{
    struct queue *stream = &calls->stream;
    if (queue_bytes(stream) < sizeof(struct stream_item) || calls->error != LEAT_OK)
        return NULL;
    const struct stream_item *item = queue_at(stream, stream->head_pos);
    if (item->value_bytes > LEAT_OUTPUT_BYTES || item->key_bytes > LEAT_OUTPUT_BYTES ||
        (item->kind != TAG_REPLY && item->kind != TAG_EVENT)) {
        calls_fail(calls, LEAT_ENOSESSION, "its direct replies are malformed");
        return NULL;
    }
    if (queue_bytes(stream) < stream_item_extent(item))
        return NULL;
    calls->read.position = stream->head_pos += stream_item_extent(item);
    calls->read.hash = ((const uint64_t *)queue_at(stream, stream->head_pos))[-1];
    if (item->kind == TAG_REPLY)
        calls->read.number = item->number;
    *ret_delivery = item->kind == TAG_REPLY ? calls_take_reply(calls, item->number) : DELIVER_EVENT;
    return item;
}

#endif
