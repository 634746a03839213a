/* SPDX-License-Identifier: Apache-2.0
 *
 * See calls.h. Tests: tests/service_sim, tests/apps/service/test_service_sessions.py.
 */
#include "protocol/calls.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "machine/sessions.h"

bool calls_owe_close(const struct calls *calls)
{
    return calls->state == CALLER_OPENING || calls->state == CALLER_OPEN ||
           calls->state == CALLER_FAILED;
}

void calls_fail(struct calls *calls, int error, const char *why)
{
    assert(error != LEAT_OK);
    if (calls->error != LEAT_OK)
        return;
    calls->error = error;
    calls->why = why;
    caller_move(&calls->state, calls_owe_close(calls) ? CALLER_FAILED : CALLER_CLOSED);
}

void calls_note_close(struct calls *calls)
{
    caller_move(&calls->state, calls->error == LEAT_OK ? CALLER_CLOSING : CALLER_CLOSED);
}

bool calls_need_keepalive(const struct calls *calls, uint64_t silent_ns, uint64_t timeout_ns)
{
    return (calls->state == CALLER_OPENING || calls->state == CALLER_OPEN) &&
           silent_ns >= timeout_ns / SESSION_KEEPALIVE_SHARE;
}

/* ---- rings ---- */

void calls_join_ring(struct calls *calls, uint64_t ring)
{
    route_move(&calls->route, ROUTE_JOINING);
    calls->stream.head_pos = calls->stream.tail_pos = 0;
    calls->read = (struct acknowledgement){.ring = ring, .number = calls->sent};
    calls->ring_number = calls->sent;
}

void calls_leave_ring(struct calls *calls, uint64_t output_offset)
{
    route_move(&calls->route, ROUTE_LEAVING);
    calls->stream.tail_pos = calls->stream.head_pos; /* no hash covers a part of an item */
    calls->output_offset = greater(calls->output_offset, output_offset);
}

void calls_doubt(struct calls *calls, uint64_t checked_number)
{
    static const char cause[] = "the process that gave its direct replies differs from the log";
    if (calls->error != LEAT_OK)
        return;
    if (checked_number < calls->read.number)
        snprintf(calls->doubt, sizeof(calls->doubt),
                 "%s. The replies and events of calls %" PRIu64 " to %" PRIu64 " may be wrong",
                 cause, checked_number + 1, calls->read.number);
    else
        snprintf(calls->doubt, sizeof(calls->doubt),
                 "%s. The events after call %" PRIu64 " may be wrong", cause, calls->read.number);
    calls_fail(calls, LEAT_ENOSESSION, calls->doubt);
}

/* The log repeats what the caller has read from the ring but not acknowledged. */
static void take_ring_bytes(struct calls *calls, uint64_t position, struct span piece)
{
    const struct acknowledgement *read = &calls->read;
    const uint8_t *bytes = piece.data;
    uint64_t end_pos = position + piece.length, held_pos = calls->stream.tail_pos;
    if (position > held_pos || (position | end_pos) % sizeof(read->hash) != 0) {
        calls_fail(calls, LEAT_ENOSESSION, "replies were lost");
    } else if (position < read->position && read->position <= end_pos &&
               memcmp(bytes + (read->position - position) - sizeof(read->hash), &read->hash,
                      sizeof(read->hash)) != 0) {
        calls_doubt(calls, calls->ring_number);
    } else if (end_pos > held_pos) {
        void *to = queue_add(&calls->stream, end_pos - held_pos);
        if (to)
            memcpy(to, bytes + (held_pos - position), end_pos - held_pos);
        else
            calls_fail(calls, LEAT_ENOMEM, "out of memory");
    }
}

/* For a new output of this session. */
static void take_route(struct calls *calls, const struct output *output, uint64_t offset)
{
    const struct tag *tag = &output->head.tag;
    if (calls->route == ROUTE_JOINING && tag->kind == TAG_RING_BEGIN &&
        tag->number == calls->read.ring) {
        route_move(&calls->route, ROUTE_RING);
        calls->ring_offset = offset;
    } else if (calls->route == ROUTE_LEAVING && tag->kind == TAG_RING_BYTES) {
        take_ring_bytes(calls, tag->number, output->value);
    } else if (calls->route == ROUTE_LEAVING && tag->kind == TAG_RING_END) {
        route_move(&calls->route, ROUTE_LOG);
        if (tag->number != calls->read.position)
            calls_doubt(calls, calls->ring_number);
    }
}

/* ---- the log ---- */

struct closure closure_of(const struct tag *tag)
{
    if (tag->error == LEAT_ESESSIONS)
        return (struct closure){tag->error,
                                tag->number == REFUSED_FOR_USER
                                    ? "this user has too many remote sessions in the service"
                                    : "the service has too many sessions"};
    if (tag->error == LEAT_EREJECTED)
        return (struct closure){tag->error, "an operator has skipped it"};
    if (tag->error == LEAT_EDEADLINE)
        return (struct closure){LEAT_ENOSESSION,
                                "it expired, because the service heard nothing for its timeout"};
    if (tag->error == LEAT_ECLOSED)
        return (struct closure){LEAT_ENOSESSION, tag->number == LEAT_CLOSED_BY_OPERATOR
                                                     ? "an operator has closed it"
                                                     : "the service has closed it"};
    return (struct closure){LEAT_ENOSESSION, "the service has lost it, or some of its calls"};
}

static void take_closed(struct calls *calls, const struct tag *tag)
{
    const struct closure closure = closure_of(tag);
    if (tag->error == LEAT_EDIFFERS)
        calls_doubt(calls, tag->number);
    else
        calls_fail(calls, closure.error, closure.why);
    if (calls->state == CALLER_FAILED)
        calls_note_close(calls);
}

static enum delivery take_tag(struct calls *calls, const struct tag *tag)
{
    if (tag->kind == TAG_VOID && calls->format != 0)
        calls_fail(calls, LEAT_ENOSESSION, "an operator has accepted a loss");
    if (tag->kind == TAG_FORMAT && calls->format != 0)
        calls->format = tag->number;
    if (tag->session != calls->session)
        return DELIVER_NOTHING;
    if (tag->kind == TAG_REPLY)
        return calls_take_reply(calls, tag->number);
    if (tag->kind == TAG_OPENED && calls->state == CALLER_OPENING) {
        caller_move(&calls->state, CALLER_OPEN);
        calls->format = greater(tag->number, 1);
    } else if (tag->kind == TAG_CLOSED) {
        take_closed(calls, tag);
    }
    /* Until the TAG_RING_END, the stream has this event too (SD3). */
    return tag->kind == TAG_EVENT && calls->route != ROUTE_LEAVING ? DELIVER_EVENT
                                                                   : DELIVER_NOTHING;
}

enum delivery calls_take_output(struct calls *calls, const struct output *output, uint64_t offset)
{
    bool is_new = offset >= calls->output_offset;
    assert(calls->error == LEAT_OK && calls->ended <= calls->sent);
    /* After a forced recovery, other output can lie at a known offset. */
    enum delivery delivery = is_new || output->head.tag.kind != TAG_EVENT
                                 ? take_tag(calls, &output->head.tag)
                                 : DELIVER_NOTHING;
    if (is_new) {
        if (calls->route != ROUTE_LOG && output->head.tag.session == calls->session)
            take_route(calls, output, offset);
        calls->output_offset = offset + 1;
        calls->command_hash = output->head.command_hash;
    } else if (offset + 1 == calls->output_offset && calls->format != 0 &&
               output->head.command_hash != calls->command_hash) {
        calls_fail(calls, LEAT_ENOSESSION, "the service has lost commands");
    }
    return delivery;
}
