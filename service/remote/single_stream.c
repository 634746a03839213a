/* SPDX-License-Identifier: Apache-2.0
 *
 * The messages of the method Session, for a caller with one session. Its window is that of HTTP/2:
 * remote.c takes no message while it is full. Tests: tests/service_sim,
 * tests/apps/grpc/test_remote_caller.py.
 */
#include <assert.h>

#include "remote/remote_private.h"

#define BATCH_CALLS 1024u
#define ARENA_BYTES (512u << 10)

/* ---- requests ---- */

static void single_start(struct remote_link *remote, const struct remote_session *session)
{
    const struct http_head head = {"/leat.v1.Services/Session",
                                   session_login(session)->authorization, session->token, 0};
    uplink_start(&remote->link, &remote->stream, &head);
}

static void single_attach(struct remote_session *session, Leat__V1__Open *open)
{
    Leat__V1__SessionRequest request = LEAT__V1__SESSION_REQUEST__INIT;
    request.open = open;
    uplink_send(&session->remote->link, &session->remote->stream, &request.base);
}

static void single_send(struct remote_session *session)
{
    Leat__V1__SessionRequest request = LEAT__V1__SESSION_REQUEST__INIT;
    ProtobufCBinaryData values[BATCH_CALLS];
    uint64_t end_pos = lesser(session->calls.tail_pos, session->unsent_pos + BATCH_BYTES);
    if (session->state != ATTACHMENT_OPEN)
        return;
    request.first_number = session->sent + 1;
    request.calls = values;
    while (session->owner && session->unsent_pos < end_pos && request.n_calls < BATCH_CALLS) {
        struct kept_call *call = queue_at(&session->calls, session->unsent_pos);
        if (request.n_calls > 0 && call->deadline_ns != request.deadline_ns)
            break;
        request.deadline_ns = call->deadline_ns;
        values[request.n_calls++] = (ProtobufCBinaryData){call->length, (uint8_t *)(call + 1)};
        session->unsent_pos += call_extent(call);
    }
    session->sent += request.n_calls;
    assert((session->sent == session->offered) == (session->unsent_pos == session->calls.tail_pos));
    request.close = session_owes_close(session);
    session->has_sent_close |= request.close;
    if (request.n_calls > 0 || request.close)
        uplink_send(&session->remote->link, &session->remote->stream, &request.base);
}

/* ---- responses ---- */

static void take_replies(struct remote_session *session, const Leat__V1__Replies *replies)
{
    int error = error_of_outcome(replies->outcome);
    for (size_t i = 0; i < replies->n_data; i++) {
        if (!remote_session_take_reply(session, replies->first_number + i,
                                       replies->first_offset + i, error,
                                       (struct span){replies->data[i].data, replies->data[i].len}))
            return;
    }
}

static void take_event(struct remote_session *session, const Leat__V1__Event *event)
{
    const struct span key = {event->key.data ? event->key.data : (const uint8_t *)"",
                             event->key.len};
    remote_session_take_event(session, event->offset, event->has_key ? key : (struct span){0},
                              (struct span){event->data.data, event->data.len});
}

static void take_response(struct remote_session *session, const Leat__V1__SessionResponse *response)
{
    if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_OPENED) {
        remote_session_take_opened(session, response->opened, response->position);
    } else if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_CLOSED) {
        remote_session_take_closed(session, response->closed);
    } else if (session->state == ATTACHMENT_OPEN) {
        session->remote->link.failures = 0;
        if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_REPLIES)
            take_replies(session, response->replies);
        else if (response->kind_case == LEAT__V1__SESSION_RESPONSE__KIND_EVENT)
            take_event(session, response->event);
        else
            session->position = greater(session->position, response->position);
    }
}

/* protobuf-c allocates for each reply. Only a large message needs more than the arena. */
static void *arena_take(void *context, size_t bytes)
{
    struct remote_link *remote = context;
    if (!remote->arena || bytes >= ARENA_BYTES - remote->arena_used)
        return malloc(bytes);
    remote->arena_used += queue_extent(bytes);
    return remote->arena + remote->arena_used - queue_extent(bytes);
}

static void arena_give(void *context, void *room)
{
    const struct remote_link *remote = context;
    if (!remote->arena || (uintptr_t)room - (uintptr_t)remote->arena >= ARENA_BYTES)
        free(room);
}

static void single_take(struct remote_link *remote, struct span message)
{
    ProtobufCAllocator allocator = {arena_take, arena_give, remote};
    if (!remote->arena)
        remote->arena = malloc(ARENA_BYTES);
    remote->arena_used = 0;
    Leat__V1__SessionResponse *response =
        leat__v1__session_response__unpack(&allocator, message.length, message.data);
    if (!response) {
        remote_session_conclude(remote->slots[0], LEAT_EPROTO,
                                "a gateway has sent a malformed message");
        return;
    }
    take_response(remote->slots[0], response);
    leat__v1__session_response__free_unpacked(response, &allocator);
}

const struct method single_stream = {single_start, single_attach, single_send, single_take};
