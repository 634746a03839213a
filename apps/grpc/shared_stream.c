/* SPDX-License-Identifier: Apache-2.0
 *
 * The requests of the method Sessions. See shared.h. Each input is taken where it lies, as soon as
 * it is complete. So a request may be larger than the window of a connection without a login.
 *
 * An input that must wait stays in the buffer, and holds the stream back. The client's signs of
 * life then wait too, so the sessions count as heard.
 */
#include <stdlib.h>

#include "shared.h"

/* Of the output, at which an attach waits. Only refusals that are not read can add up to it. */
#define REFUSALS_BYTES (4 * UNREAD_BYTES)

enum progress {
    GOES_ON,
    NEEDS_INPUT,
    NEEDS_ROOM, /* for a call */
    NEEDS_NEWS, /* of a slot, a login or the output, each of which wakes the stream */
    HAS_ENDED,
};

/* ---- inputs ---- */

static enum progress malformed(struct stream *stream)
{
    stream_refuse(stream, LEAT_EINVAL, "the message is not what leat.proto defines");
    return HAS_ENDED;
}

__attribute__((noinline)) static void call_refuse(struct slot *slot, int error, uint64_t number,
                                                  size_t bytes)
{
    char why[WHY_BYTES];
    session_explain(slot->session, error, number, bytes, why);
    slot_close(slot, error, why);
}

static enum progress call_take(struct slot *slot, const struct input_entry *input)
{
    struct session *session = slot->session;
    if (session && session->is_closing)
        return GOES_ON;
    if (!session || !slot->is_open)
        return NEEDS_NEWS;
    uint64_t sent = session->sent, number = input->number != 0 ? input->number : sent + 1;
    int rc = session_call(session, number, input->body, input->deadline_ns);
    if (rc == LEAT_EAGAIN)
        return NEEDS_ROOM;
    if (rc != LEAT_OK)
        call_refuse(slot, rc, number, input->body.length);
    grpc.counters.calls += session->sent - sent;
    session->target->is_due = true;
    return GOES_ON;
}

static enum progress attach_take(struct stream *stream, const struct input_entry *input)
{
    if (logins_are_busy(stream->client) || stream_unsent_bytes(stream) >= REFUSALS_BYTES)
        return NEEDS_NEWS;
    slot_attach(stream, (uint32_t)input->slot, input->body);
    return stream->has_ended ? HAS_ENDED : GOES_ON;
}

static enum progress input_serve(struct stream *stream, const struct input_entry *input)
{
    struct slot *slot = slot_find(stream->shared, input->slot);
    if (input->kind == INPUT_CALL && slot)
        return call_take(slot, input);
    if (input->slot >= ENTRY_SLOTS || (input->kind == INPUT_ATTACH && slot)) {
        stream_fail(stream, STATUS_INVALID_ARGUMENT, LEAT_EINVAL, "slot %llu %s",
                    (unsigned long long)input->slot,
                    slot ? "is in use until its closed" : "is not below 4,096");
        return HAS_ENDED;
    }
    if (input->kind == INPUT_ATTACH)
        return attach_take(stream, input);
    if (slot && input->kind == INPUT_WINDOW)
        slot_widen(slot, input->number);
    else if (slot && input->kind == INPUT_CLOSE)
        slot_close(slot, LEAT_OK, NULL);
    return GOES_ON;
}

/* ---- requests ---- */

static enum progress request_begin(struct stream *stream)
{
    size_t left = stream->input.length - stream->taken_bytes, bytes;
    if (left < PREFIX_BYTES)
        return NEEDS_INPUT;
    const uint8_t *at = stream->input.bytes + stream->taken_bytes;
    struct problem problem = message_measure(at, left, MESSAGE_BYTES, &bytes);
    if (problem.status != STATUS_OK) {
        stream_reject(stream, problem);
        return HAS_ENDED;
    }
    stream->taken_bytes += PREFIX_BYTES;
    stream->shared->message_left = message_length(at);
    if (stream->shared->message_left == 0)
        output_positions(stream);
    return GOES_ON;
}

static void bytes_take(struct stream *stream, size_t bytes)
{
    stream->taken_bytes += bytes;
    stream->shared->message_left -= bytes;
}

/* The rest of a request has no valid input at its front. Skips unknown fields, and tells an input
 * that is incomplete from one that is malformed. */
static enum progress rest_judge(struct stream *stream, struct wire rest, bool is_complete)
{
    struct wire_field field;
    for (const uint8_t *begin = rest.at; rest.at < rest.end; begin = rest.at) {
        if (!wire_take_field(&rest, &field))
            return is_complete ? malformed(stream) : NEEDS_INPUT;
        if (field.tag == WIRE_TAG(1, WIRE_BYTES))
            return malformed(stream);
        bytes_take(stream, (size_t)(rest.at - begin));
    }
    return GOES_ON;
}

static enum progress request_continue(struct stream *stream)
{
    size_t bytes = lesser(stream->input.length - stream->taken_bytes, stream->shared->message_left);
    if (bytes == 0)
        return NEEDS_INPUT;
    struct wire rest = wire_of((struct span){stream->input.bytes + stream->taken_bytes, bytes});
    const bool is_complete = bytes == stream->shared->message_left;
    for (;;) {
        const uint8_t *begin = rest.at;
        struct input_entry input;
        if (input_take(&rest, &input) != 1)
            return rest_judge(stream, (struct wire){begin, rest.end}, is_complete);
        enum progress progress = input_serve(stream, &input);
        if (progress != GOES_ON)
            return progress;
        bytes_take(stream, (size_t)(rest.at - begin));
    }
}

/* The client can raise no window any more, so it gets the rest without one. */
static void input_end(struct stream *stream)
{
    const struct shared *shared = stream->shared;
    struct slot *slot;
    bool is_done = !shared->attaching;
    if (shared->message_left > 0 || stream->taken_bytes < stream->input.length) {
        stream_refuse(stream, LEAT_EINVAL, UNFINISHED);
        return;
    }
    DL_FOREACH (shared->carried, slot) {
        const struct session *session = slot->session;
        proxy_widen(session->carried, UINT64_MAX);
        is_done &= slot->is_open && !session->is_closing && session->answered == session->sent &&
                   !proxy_is_behind(session->carried);
    }
    if (is_done)
        stream_succeed(stream);
}

static bool shared_begin(struct stream *stream)
{
    stream->shared = calloc(1, sizeof(*stream->shared));
    if (!stream->shared) {
        stream_refuse(stream, LEAT_ENOMEM, NULL);
        return false;
    }
    stream->patience_ms = NEVER;
    stream->release = slots_release;
    stream->drained = output_drained;
    stream->refused = slots_lose_target;
    return true;
}

void shared_serve(struct stream *stream)
{
    if (!stream->shared && !shared_begin(stream))
        return;
    struct shared *shared = stream->shared;
    const size_t begin_bytes = stream->taken_bytes;
    enum progress progress = GOES_ON;
    shared->is_held = false;
    if (shared->owes_positions)
        output_positions(stream);
    (void)slots_advance(stream); /* before the calls take the room */
    while (!stream->has_ended && progress == GOES_ON)
        progress = shared->message_left > 0 ? request_continue(stream) : request_begin(stream);
    if (stream->has_ended)
        return;
    const bool has_progressed = stream->taken_bytes > begin_bytes;
    shared->is_held = progress != NEEDS_INPUT;
    struct streams *queue = slots_advance(stream);
    if (stream->has_ended || stream->queue)
        return; /* a slot has ended, and the stream is due again */
    if (progress == NEEDS_ROOM)
        queue = has_progressed ? &stream->target->blocked : &stream->target->starved;
    stream_park(stream, queue);
    if (progress == NEEDS_INPUT && stream->is_at_eof)
        input_end(stream);
    else if (progress == NEEDS_INPUT)
        shared->is_held = !stream_invite(stream, greater(shared->message_left, PREFIX_BYTES));
}

void shared_tick(struct stream *stream)
{
    struct shared *shared = stream->shared;
    const struct slot *slot;
    shared->has_lost &= stream_unsent_bytes(stream) > 0;
    if (shared->has_lost && stream_is_stuck(stream)) {
        stream_refuse(stream, LEAT_EAGAIN, "the gateway has lost sessions: resume them");
        return;
    }
    if (shared->is_held) {
        stream->heard_ms = now_ms();
        if (stream_unsent_bytes(stream) == 0)
            output_empty(stream);
    }
    if (shared->rights_version != gateway_rights_version())
        slots_review(stream);
    if (stream->heard_ms >= shared->ticked_ms) {
        DL_FOREACH (shared->carried, slot)
            session_hear(slot->session);
    }
    shared->rights_version = gateway_rights_version();
    shared->ticked_ms = now_ms();
    if (shared->attaching || stream->is_at_eof) /* it waits in one queue, but for several things */
        stream_park(stream, &grpc.due);
}
