/* SPDX-License-Identifier: Apache-2.0
 *
 * The method Call. The calls of one connection and login to one service share a session, which
 * lives as long as the connection uses it.
 *
 * A call's response headers are sent when it is appended. A client that has them no longer retries
 * by itself, even if the gateway then dies (SN4).
 */
#include <stdlib.h>

#include "grpc.h"

#define IDLE_MS 60000u

struct unary_session {
    struct unary_session *prev, *next;
    struct client *client;
    struct session *session;
    struct streams awaiting_open;
    struct streams appended; /* in the order of their numbers */
    uint64_t last_number, used_ms;
};

static void on_opened(void *owner, uint64_t id, uint64_t last_number)
{
    struct unary_session *unary = owner;
    (void)id, (void)last_number;
    streams_wake(&unary->awaiting_open);
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    Leat__V1__CallResponse response = LEAT__V1__CALL_RESPONSE__INIT;
    const struct unary_session *unary = owner;
    struct stream *stream = unary->appended.first;
    (void)offset;
    if (!stream || stream->number != number)
        return; /* its stream has ended */
    stream->number = 0;
    if (error == LEAT_OK) {
        response.data = (ProtobufCBinaryData){value.length, (uint8_t *)value.data};
        stream_send(stream, &response.base);
        stream_succeed(stream);
    } else if (error == LEAT_ETOOBIG) {
        stream_fail(stream, STATUS_INTERNAL, error,
                    "the call was applied, but its reply was too large to publish");
    } else {
        stream_fail(stream, STATUS_FAILED_PRECONDITION, error, "%.*s", (int)value.length,
                    value.length > 0 ? (const char *)value.data : "");
    }
}

static void unary_free(struct unary_session *unary, int error, const char *why)
{
    struct stream *stream;
    DL_FOREACH (unary->client->streams, stream) {
        if (stream->awaited == unary && !stream->has_appended)
            stream_refuse(stream, error, why); /* it would open one session after another */
    }
    while (unary->appended.first)
        stream_fail(unary->appended.first, STATUS_UNAVAILABLE, error, "%s",
                    why[0] ? why : leat_error_text(error));
    DL_DELETE(unary->client->unary_sessions, unary);
    free(unary);
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    (void)is_resumable;
    unary_free(owner, error, why);
}

/* NULL: the stream waits, or has ended. */
static struct unary_session *unary_find(struct stream *stream)
{
    static const struct proxy_handlers handlers = {on_opened, on_reply, NULL, on_ended, NULL};
    struct client *client = stream->client;
    struct unary_session *unary;
    char label[INET6_ADDRSTRLEN + sizeof("grpc ")];
    DL_FOREACH (client->unary_sessions, unary) {
        if (unary->session->target == stream->target &&
            unary->session->identity.version == stream->identity.version)
            return unary;
    }
    unary = calloc(1, sizeof(*unary));
    if (!unary) {
        stream_refuse(stream, LEAT_ENOMEM, NULL);
        return NULL;
    }
    (void)snprintf(label, sizeof(label), "grpc %s", gateway_peer(client->connection));
    const struct proxy_request wish = {.label = {label, strlen(label)},
                                       .timeout_ns = SESSION_TIMEOUT_NS};
    unary->client = client;
    unary->session = session_open(stream, wish, &handlers, unary);
    if (!unary->session) {
        free(unary);
        return NULL;
    }
    DL_APPEND(client->unary_sessions, unary);
    return unary;
}

static void call_append(struct unary_session *unary, struct stream *stream,
                        const Leat__V1__CallRequest *request)
{
    int rc =
        session_call(unary->session, unary->last_number + 1,
                     (struct span){request->data.data, request->data.len}, request->deadline_ns);
    if (rc == LEAT_EAGAIN) {
        stream_park(stream, &stream->target->starved);
    } else if (rc != LEAT_OK) {
        stream_refuse(stream, rc,
                      rc == LEAT_ETOOBIG ? "the command is larger than the service takes" : NULL);
    } else {
        grpc.counters.calls++;
        stream->number = ++unary->last_number;
        stream->has_appended = stream->target->is_due = true;
        if (stream->head.has_timeout)
            stream->patience_ms = NEVER;
        stream_ignore_input(stream);
        stream_park(stream, &unary->appended);
        stream_respond(stream);
    }
}

void call_serve(struct stream *stream)
{
    const Leat__V1__CallRequest *request = stream_peek(stream, &leat__v1__call_request__descriptor);
    if (!request || !target_find(stream, &session_target, request->service))
        return;
    struct unary_session *unary = unary_find(stream);
    if (!unary)
        return;
    unary->used_ms = now_ms();
    if (unary->session->is_open) {
        call_append(unary, stream, request);
    } else {
        stream->awaited = unary;
        stream_park(stream, &unary->awaiting_open);
    }
}

void calls_review(struct client *client, bool closes_all)
{
    struct unary_session *unary, *next;
    DL_FOREACH_SAFE (client->unary_sessions, unary, next) {
        struct session *session = unary->session;
        if (unary->awaiting_open.first || unary->appended.first)
            unary->used_ms = now_ms();
        bool is_revoked =
            !gateway_identity_may(&session->identity, session->target->log, LEAT_MAY_INVOKE);
        grpc.counters.revoked_sessions += is_revoked;
        if (closes_all || is_revoked || now_ms() - unary->used_ms >= IDLE_MS) {
            session_close(session);
            session_leave(session);
            unary_free(unary, LEAT_ECLOSED, "the gateway has closed the session");
        } else if (session->is_open) {
            session_hear(session);
        }
    }
}
