/* SPDX-License-Identifier: Apache-2.0
 *
 * See session.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/session.h"

#include <assert.h>

#include "leat.pb-c.h"
#include "leat/server.h"
#include "machine/sessions.h"

#define KEPT_BYTES   (64u << 20) /* of calls that are not applied yet */
#define STREAM_BYTES (1u << 20)  /* that wait in the stream, at which no more calls are encoded */
#define ANSWER_SHARE 3           /* of the session's timeout, for a response that is due at once */
#define BATCH_CALLS  1024u
#define ARENA_BYTES  (512u << 10)

/* Its bytes follow. */
struct kept_call {
    uint64_t length, deadline_ns;
};

static size_t call_extent(const struct kept_call *call)
{
    return queue_extent(sizeof(*call) + call->length);
}

int remote_session_add(struct remote_session *session, struct span value, uint64_t deadline_ns,
                       uint64_t count_max)
{
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (session->offered - session->applied >= count_max ||
        queue_bytes(&session->calls) > KEPT_BYTES)
        return LEAT_EAGAIN;
    struct kept_call *call = queue_add(&session->calls, sizeof(*call) + value.length);
    if (!call)
        return LEAT_ENOMEM;
    *call = (struct kept_call){value.length, deadline_ns};
    span_put((uint8_t *)(call + 1), value);
    session->offered++;
    return LEAT_OK;
}

static void session_end(struct remote_session *session, int error, const char *why)
{
    if (session->has_ended)
        return;
    session->has_ended = true;
    session->link.is_wanted = false;
    session->error = remote_explain(session->why, error, "%s", why);
}

/* ---- responses ---- */

static void forget_applied(struct remote_session *session, uint64_t number)
{
    struct queue *calls = &session->calls;
    assert(number <= session->offered);
    for (; session->applied < number; session->applied++)
        calls->head_pos += call_extent(queue_at(calls, calls->head_pos));
    assert((session->applied == session->offered) == (queue_bytes(calls) == 0));
}

static void take_opened(struct remote_session *session, const Leat__V1__Opened *opened)
{
    if (session->is_open || opened->session == 0 || opened->last_number > session->offered ||
        (session->id != 0 && opened->session != session->id)) {
        session_end(session, LEAT_EPROTO, "a gateway has answered for another session");
    } else if (opened->last_number < session->applied) {
        session_end(session, LEAT_ENOSESSION, "the service has lost some of its calls");
    } else {
        forget_applied(session, opened->last_number);
        session->id = opened->session;
        session->sent = opened->last_number;
        session->unsent_pos = session->calls.head_pos;
        session->is_open = true;
        session->was_refused = false;
    }
}

static void take_replies(struct remote_session *session, const Leat__V1__Replies *replies)
{
    int error = replies->outcome == LEAT__V1__OUTCOME__APPLIED           ? LEAT_OK
                : replies->outcome == LEAT__V1__OUTCOME__REPLY_TOO_LARGE ? LEAT_ETOOBIG
                                                                         : LEAT_EREJECTED;
    if (replies->first_number != session->answered + 1 ||
        replies->n_data > session->sent - session->answered) {
        session_end(session, LEAT_ENOSESSION, "replies were lost");
        return;
    }
    for (size_t i = 0; i < replies->n_data; i++)
        session->reply(session->owner, ++session->answered, error, replies->first_offset + i,
                       (struct span){replies->data[i].data, replies->data[i].len});
    forget_applied(session, session->answered);
}

static void take_event(struct remote_session *session, const Leat__V1__Event *event)
{
    const struct span key = {event->key.data ? event->key.data : (const uint8_t *)"",
                             event->key.len};
    session->event(session->owner, event->offset, event->has_key ? key : (struct span){0},
                   (struct span){event->data.data, event->data.len});
}

static void take_response(struct remote_session *session, const Leat__V1__SessionResponse *response)
{
    if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_OPENED)
        take_opened(session, response->opened);
    else if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_CLOSED)
        session_end(session, response->closed->error, response->closed->reason);
    else if (!session->is_open)
        return;
    else if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_REPLIES)
        take_replies(session, response->replies);
    else if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_EVENT)
        take_event(session, response->event);
    session->position = response->position;
    if (response->kind_case != LEAT__V1__SESSION_RESPONSE__KIND_OPENED)
        session->link.failures = 0;
}

/* protobuf-c allocates for each reply. Only a large message needs more than the arena. */
static void *arena_take(void *context, size_t bytes)
{
    struct remote_session *session = context;
    if (!session->arena || bytes >= ARENA_BYTES - session->arena_used)
        return malloc(bytes);
    session->arena_used += queue_extent(bytes);
    return session->arena + session->arena_used - queue_extent(bytes);
}

static void arena_give(void *context, void *room)
{
    const struct remote_session *session = context;
    if (!session->arena || (uintptr_t)room - (uintptr_t)session->arena >= ARENA_BYTES)
        free(room);
}

static void take_message(struct remote_session *session, struct span message)
{
    ProtobufCAllocator allocator = {arena_take, arena_give, session};
    if (!session->arena)
        session->arena = malloc(ARENA_BYTES);
    session->arena_used = 0;
    Leat__V1__SessionResponse *response =
        leat__v1__session_response__unpack(&allocator, message.length, message.data);
    if (!response) {
        session_end(session, LEAT_EPROTO, "a gateway has sent a malformed message");
        return;
    }
    take_response(session, response);
    leat__v1__session_response__free_unpacked(response, &allocator);
}

/* An open session tries for ever, since only the service can say that it has expired. */
static void leave_gateway(struct remote_session *session, uint64_t now_ns)
{
    struct uplink *link = &session->link;
    bool is_lasting = link->error == LEAT_EPERM || link->error == LEAT_EPROTO ||
                      link->error == LEAT_EQUOTA || link->error == LEAT_ESESSIONS;
    if (!session->has_ended && (is_lasting || !session->was_refused))
        session->error = remote_explain(session->why, link->error, "%s", link->why);
    session->was_refused |= is_lasting;
    session->is_open = session->has_sent_close = false;
    session->asked_ns = 0;
    uplink_drop(link, now_ns);
    uplink_stream_release(&session->stream);
    if (session->id == 0 && session->was_refused && uplink_has_tried_all(link) &&
        !link->was_silent) {
        session->has_ended = true;
        link->is_wanted = false;
    }
}

/* A first open may take longer, because a second attempt would make a second session. */
static uint64_t answer_due_ns(const struct remote_session *session)
{
    return session->asked_ns != 0 && session->id != 0
               ? session->asked_ns + session->timeout_ns / ANSWER_SHARE
               : UINT64_MAX;
}

void remote_session_receive(struct remote_session *session, uint64_t now_ns)
{
    struct uplink *link = &session->link;
    struct uplink_stream *stream = &session->stream;
    uint64_t received_pos = stream->received.tail_pos;
    struct span message;
    link->is_waiting = !session->is_open || session->answered < session->offered ||
                       session->sent_ns >= link->heard_ns; /* a sign of life must arrive too */
    uplink_receive(link, now_ns);
    uplink_heed_retirement(link);
    while (!session->has_ended && uplink_take(link, stream, &message)) {
        session->heard_ns = now_ns;
        take_message(session, message);
    }
    if (stream->received.tail_pos != received_pos)
        session->asked_ns = 0;
    if (now_ns >= answer_due_ns(session)) /* a proxy answers the PINGs for a gateway that hangs */
        uplink_fail(link, LEAT_ENONODE, "it does not answer");
    if (stream->has_ended && uplink_stream_is_refused(stream))
        session_end(session, uplink_stream_error(stream), uplink_stream_why(stream));
    if (stream->has_ended || (session->has_ended && link->http))
        uplink_fail(link, uplink_stream_error(stream), uplink_stream_why(stream));
    if (link->error != LEAT_OK)
        leave_gateway(session, now_ns);
}

/* ---- requests ---- */

static void send_request(struct remote_session *session, const Leat__V1__SessionRequest *request,
                         uint64_t now_ns)
{
    uplink_send(&session->link, &session->stream, &request->base);
    session->sent_ns = now_ns;
    session->link.is_waiting = true;
    if (request->n_calls > 0 || request->close)
        return;
    session->heard_ns = now_ns;
    session->asked_ns = session->asked_ns != 0 ? session->asked_ns : now_ns;
}

static void send_open(struct remote_session *session, uint64_t now_ns)
{
    Leat__V1__SessionRequest request = LEAT__V1__SESSION_REQUEST__INIT;
    Leat__V1__Open open = LEAT__V1__OPEN__INIT;
    assert(!session->is_open && !session->has_sent_close);
    open.service = session->service;
    open.label = session->label;
    open.timeout_ns = session->timeout_ns;
    open.events = session->wants_events;
    open.session = session->id;
    open.position = session->id != 0 ? session->position : 0;
    request.open = &open;
    uplink_start(&session->link, &session->stream, "/leat.v1.Services/Session");
    send_request(session, &request, now_ns);
    session->was_reached = true;
}

static void send_calls(struct remote_session *session, uint64_t now_ns)
{
    Leat__V1__SessionRequest request = LEAT__V1__SESSION_REQUEST__INIT;
    ProtobufCBinaryData values[BATCH_CALLS];
    uint64_t end_pos = lesser(session->calls.tail_pos, session->unsent_pos + REMOTE_BATCH_BYTES);
    assert(session->answered <= session->applied && session->applied <= session->sent);
    request.first_number = session->sent + 1;
    request.calls = values;
    while (session->unsent_pos < end_pos && request.n_calls < BATCH_CALLS) {
        struct kept_call *call = queue_at(&session->calls, session->unsent_pos);
        if (request.n_calls > 0 && call->deadline_ns != request.deadline_ns)
            break;
        request.deadline_ns = call->deadline_ns;
        values[request.n_calls++] = (ProtobufCBinaryData){call->length, (uint8_t *)(call + 1)};
        session->unsent_pos += call_extent(call);
    }
    session->sent += request.n_calls;
    assert((session->sent == session->offered) == (session->unsent_pos == session->calls.tail_pos));
    send_request(session, &request, now_ns);
}

static bool may_send_calls(const struct remote_session *session)
{
    return session->is_open && session->sent < session->offered &&
           queue_bytes(&session->stream.unsent) < STREAM_BYTES && session->link.error == LEAT_OK;
}

static uint64_t keepalive_ns(const struct remote_session *session)
{
    return lesser(session->sent_ns, session->heard_ns) +
           session->timeout_ns / SESSION_KEEPALIVE_SHARE;
}

void remote_session_send(struct remote_session *session, uint64_t now_ns)
{
    Leat__V1__SessionRequest request = LEAT__V1__SESSION_REQUEST__INIT;
    if (uplink_is_up(&session->link) && !session->has_ended && !session->has_sent_close) {
        if (session->stream.id == 0)
            send_open(session, now_ns);
        while (may_send_calls(session))
            send_calls(session, now_ns);
        request.close = session->has_sent_close =
            session->wants_close && session->is_open && session->sent == session->offered;
        if (request.close || now_ns >= keepalive_ns(session))
            send_request(session, &request, now_ns);
    }
    uplink_flush(&session->link);
}

uint64_t remote_session_wait(const struct remote_session *session, struct pollfd *ret_wait)
{
    uint64_t due_ns = uplink_wait(&session->link, ret_wait);
    if (!uplink_is_up(&session->link) || session->has_sent_close)
        return due_ns;
    return may_send_calls(session) ? 0 : lesser(due_ns, keepalive_ns(session));
}

void remote_session_release(struct remote_session *session)
{
    uplink_close(&session->link);
    uplink_stream_release(&session->stream);
    free(session->calls.bytes);
    free(session->arena);
}
