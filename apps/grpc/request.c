/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes a stream through its checks to its method. The login, the right and the deadline are
 * checked each time that a stream goes on, and at each tick.
 */
#include "grpc.h"

static bool needs_cluster(const struct stream *stream)
{
    return stream->head.method < METHOD_CHECK;
}

/* The method Sessions has a login for each session instead. */
static bool needs_login(const struct stream *stream)
{
    return needs_cluster(stream) && stream->head.method != METHOD_SESSIONS;
}

/* SQ6: flow control uses up none of a unary request's patience. One with a deadline of its own
 * waits for room until then. Another waits while the requests before it move. */
static void patience_renew(struct stream *stream)
{
    const struct target *target = stream->target;
    if (!stream_is_unary(stream) || !stream->is_admitted || stream->has_appended)
        return;
    bool is_arriving = stream->message_bytes == 0 && !stream->ignores_input;
    bool awaits_room = is_arriving || (target && stream->queue == &target->starved);
    uint64_t moved_ms = awaits_room && stream->head.has_timeout ? now_ms()
                        : is_arriving                           ? stream->client->moved_ms
                        : target                                ? target->answered_ms
                                                                : 0;
    stream->patience_ms = greater(stream->patience_ms, moved_ms + grpc.timeout_ms);
}

static bool deadline_holds(struct stream *stream)
{
    patience_renew(stream);
    if (now_ms() >= stream->deadline_ms)
        stream_fail(stream, STATUS_DEADLINE_EXCEEDED, LEAT_EDEADLINE, "grpc-timeout has passed");
    else if (now_ms() >= stream->patience_ms && !stream->queue && !stream->has_appended)
        stream_fail(stream, STATUS_DEADLINE_EXCEEDED, LEAT_EDEADLINE,
                    "the request was not complete within the gateway's --timeout-ms");
    else if (now_ms() >= stream->patience_ms)
        stream_fail(
            stream, STATUS_UNAVAILABLE, LEAT_EDEADLINE,
            "no answer within the gateway's --timeout-ms: does a process serve the service?");
    return !stream->has_ended;
}

static bool request_admit(struct stream *stream)
{
    if (grpc.is_stopping)
        stream_refuse(stream, LEAT_ECLOSED, "the gateway stops");
    else if (needs_cluster(stream) && !gateway_is_healthy())
        stream_refuse(stream, LEAT_ENOLEADER, GATEWAY_UNHEALTHY);
    else
        stream->is_admitted = !needs_login(stream) || login_find(stream);
    return stream->is_admitted;
}

void requests_serve(void)
{
    static void (*const methods[METHOD_COUNT])(struct stream *stream) = {
        [METHOD_CALL] = call_serve,
        [METHOD_QUERY] = query_serve,
        [METHOD_SESSION] = session_stream_serve,
        [METHOD_SESSIONS] = shared_serve,
        [METHOD_CHECK] = health_serve,
        [METHOD_WATCH] = health_serve,
        [METHOD_REFLECT] = reflection_serve,
        [METHOD_REFLECT_ALPHA] = reflection_serve,
    };
    while (grpc.due.first) {
        struct stream *stream = grpc.due.first;
        if (!deadline_holds(stream))
            continue;
        stream_park(stream, NULL);
        if ((stream->is_admitted || request_admit(stream)) &&
            (!needs_login(stream) || login_holds(stream)))
            methods[stream->head.method](stream);
    }
}

/* A client whose input is held back cannot give signs of life. */
static bool is_silent(const struct stream *stream)
{
    return !stream->queue && now_ms() - stream->heard_ms >= stream->silence_ms;
}

/* Resets an ended stream that its client keeps open. Some clients drop their unread responses at a
 * reset, so it comes only after the timeout, or when the client waits for a window to send more.
 * A client that must resume elsewhere cannot wait until it has read its output. An answer stays
 * until the request's own deadline. */
static void ended_stream_tick(struct stream *stream, bool is_stalled)
{
    nghttp2_session *http = stream->client->http;
    bool has_status = nghttp2_session_get_stream_local_close(http, stream->id) == 1;
    bool is_blocked = nghttp2_session_get_stream_local_window_size(http, stream->id) == 0;
    bool must_resume = stream->status == STATUS_ABORTED && !has_status && stream_is_stuck(stream);
    bool may_be_read =
        stream_is_unary(stream) && stream->head.has_timeout && now_ms() < stream->deadline_ms;
    is_stalled &= has_status || (is_silent(stream) && !may_be_read);
    if (!is_stalled && !must_resume && !(has_status && is_blocked))
        return;
    stream->moved_ms = now_ms();
    /* If the status waits behind unread output, the reset reads as CANCELLED, or else as
     * RESOURCE_EXHAUSTED. */
    (void)nghttp2_submit_rst_stream(http, NGHTTP2_FLAG_NONE, stream->id,
                                    has_status    ? NGHTTP2_NO_ERROR
                                    : must_resume ? NGHTTP2_CANCEL
                                                  : NGHTTP2_ENHANCE_YOUR_CALM);
    client_touch(stream->client);
}

void requests_tick(struct client *client)
{
    struct stream *stream;
    DL_FOREACH (client->streams, stream) {
        bool is_stalled = stream->has_responded && now_ms() - stream->moved_ms >= grpc.timeout_ms;
        if (stream->has_ended)
            ended_stream_tick(stream, is_stalled);
        else if (!deadline_holds(stream) ||
                 (stream->is_admitted && needs_login(stream) && !login_holds(stream)))
            continue;
        else if (is_stalled && stream->is_paused && is_silent(stream)) {
            stream_refuse(stream, LEAT_EQUOTA,
                          "the client has read none of 1 MiB of replies within the gateway's "
                          "--timeout-ms, and gives no sign of life: resume the session");
            stream->moved_ms = now_ms();
        } else if (stream->numbering.session) {
            session_stream_tick(stream);
        } else if (stream->shared) {
            shared_tick(stream);
        }
    }
}

void requests_end(const char *why, bool spares_unary)
{
    struct client *client;
    struct stream *stream;
    DL_FOREACH (grpc.clients, client) {
        DL_FOREACH (client->streams, stream) {
            if (stream->has_head && needs_cluster(stream) &&
                (!spares_unary || stream_has_sessions(stream)))
                stream_refuse(stream, grpc.is_stopping ? LEAT_ECLOSED : LEAT_ENOLEADER, why);
        }
    }
}
