/* SPDX-License-Identifier: Apache-2.0
 *
 * The method Session. Calls go from the unpacked request straight to the proxy. Only those that
 * must wait, for the open or for room, are copied. Consecutive replies are gathered into one
 * message. While a stream has UNREAD_BYTES of output, the rest waits in the log.
 */
#include "grpc.h"

#define BATCH_REPLIES 4096u
#define BATCH_BYTES   (256u << 10)

static struct streams awaiting_open;

/* Empty outside of a proxy's step. */
static struct {
    struct stream *stream;
    Leat__V1__Replies replies;
    ProtobufCBinaryData data[BATCH_REPLIES];
    uint8_t bytes[BATCH_BYTES];
    size_t used_bytes;
} batch;

/* ---- responses ---- */

static void response_send(struct stream *stream, Leat__V1__SessionResponse *response,
                          uint64_t position)
{
    struct numbering *numbering = &stream->numbering;
    response->position = numbering->position = position;
    numbering->responded_ms = now_ms();
    stream_send(stream, &response->base);
    if (numbering->session && !stream->is_paused && stream_unsent_bytes(stream) >= UNREAD_BYTES) {
        stream->is_paused = true;
        proxy_pause(numbering->session->carried, true);
    }
}

static void on_drained(struct stream *stream)
{
    struct numbering *numbering = &stream->numbering;
    if (!stream->is_paused)
        return;
    stream->is_paused = false;
    proxy_pause(numbering->session->carried, false);
    stream->target->is_due = true;
    gateway_wake();
}

void replies_send(void)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    struct stream *stream = batch.stream;
    if (!stream)
        return;
    batch.stream = NULL;
    response.kind_case = LEAT__V1__SESSION_RESPONSE__KIND_REPLIES;
    response.replies = &batch.replies;
    response_send(stream, &response, batch.replies.first_offset + batch.replies.n_data);
    if (stream->is_at_eof && !stream->queue)
        stream_park(stream, &grpc.due);
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    Leat__V1__Replies *replies = &batch.replies;
    struct stream *stream = owner;
    Leat__V1__Outcome outcome = error == LEAT_OK        ? LEAT__V1__OUTCOME__APPLIED
                                : error == LEAT_ETOOBIG ? LEAT__V1__OUTCOME__REPLY_TOO_LARGE
                                                        : LEAT__V1__OUTCOME__REJECTED;
    if (batch.stream != stream || number != replies->first_number + replies->n_data ||
        offset != replies->first_offset + replies->n_data || outcome != replies->outcome ||
        replies->n_data == BATCH_REPLIES || value.length > BATCH_BYTES - batch.used_bytes) {
        replies_send();
        leat__v1__replies__init(replies);
        replies->first_number = number;
        replies->first_offset = offset;
        replies->outcome = outcome;
        replies->data = batch.data;
        batch.stream = stream;
        batch.used_bytes = 0;
    }
    stream->numbering.answered = greater(stream->numbering.answered, number);
    if (value.length > BATCH_BYTES) {
        batch.data[replies->n_data++] = (ProtobufCBinaryData){value.length, (uint8_t *)value.data};
        replies_send();
        return;
    }
    uint8_t *copy = batch.bytes + batch.used_bytes;
    (void)span_put(copy, value);
    batch.used_bytes += value.length;
    batch.data[replies->n_data++] = (ProtobufCBinaryData){value.length, copy};
}

static void on_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    Leat__V1__Event event = LEAT__V1__EVENT__INIT;
    replies_send();
    event.offset = offset;
    event.has_key = key.data != NULL;
    event.key = (ProtobufCBinaryData){key.length, (uint8_t *)key.data};
    event.data = (ProtobufCBinaryData){value.length, (uint8_t *)value.data};
    response.kind_case = LEAT__V1__SESSION_RESPONSE__KIND_EVENT;
    response.event = &event;
    response_send(owner, &response, offset + 1);
}

static void on_opened(void *owner, uint64_t id, uint64_t last_number)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    struct stream *stream = owner;
    struct numbering *numbering = &stream->numbering;
    char token[TOKEN_TEXT_BYTES];
    Leat__V1__Opened opened = session_opened(numbering->session, token);
    (void)id;
    numbering->sent = numbering->answered = last_number;
    response.kind_case = LEAT__V1__SESSION_RESPONSE__KIND_OPENED;
    response.opened = &opened;
    response_send(stream, &response, proxy_position(numbering->session->carried));
    stream->patience_ms = NEVER;
    stream_park(stream, &grpc.due);
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    Leat__V1__Closed closed = LEAT__V1__CLOSED__INIT;
    struct stream *stream = owner;
    stream->numbering.session = NULL;
    replies_send();
    if (is_resumable) {
        stream_fail(stream, STATUS_ABORTED, error, "%s", why[0] ? why : leat_error_text(error));
        return;
    }
    closed.error = error;
    closed.reason = (char *)why;
    response.kind_case = LEAT__V1__SESSION_RESPONSE__KIND_CLOSED;
    response.closed = &closed;
    response_send(stream, &response, stream->numbering.position);
    stream_succeed(stream);
}

static void on_release(struct stream *stream)
{
    struct numbering *numbering = &stream->numbering;
    struct session *session = numbering->session;
    LEAT_ASSERT(batch.stream != stream);
    gateway_buffer_release(&numbering->backlog);
    numbering->session = NULL;
    if (!session)
        return;
    if (!session->is_open && !numbering->is_resumed)
        session_close(session); /* nobody knows its id */
    session_leave(session);
}

/* ---- requests ---- */

/* It also shows the caller that this gateway lives. */
static void position_send(struct stream *stream)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    const struct session *session = stream->numbering.session;
    if (!stream->is_paused)
        response_send(stream, &response,
                      session->is_open ? proxy_position(session->carried)
                                       : stream->numbering.position);
}

/* False: the call must wait, or the stream has ended. */
static bool call_send(struct stream *stream, struct span data, bool has_progressed)
{
    struct numbering *numbering = &stream->numbering;
    int rc = session_call(numbering->session, numbering->number, data, numbering->deadline_ns);
    if (rc == LEAT_OK) {
        grpc.counters.calls += numbering->number > numbering->sent;
        numbering->sent = greater(numbering->sent, numbering->number++);
        stream->target->is_due = true;
    } else if (rc == LEAT_EAGAIN) {
        if (now_ms() - numbering->responded_ms >= HELD_MS) /* its empty requests wait too */
            position_send(stream);
        stream_park(stream, has_progressed ? &stream->target->blocked : &stream->target->starved);
    } else {
        char why[WHY_BYTES];
        session_explain(numbering->session, rc, numbering->number, data.length, why);
        stream_refuse(stream, rc, why);
    }
    return rc == LEAT_OK;
}

static void backlog_fill(struct stream *stream, const Leat__V1__SessionRequest *request,
                         size_t first)
{
    struct gateway_buffer *backlog = &stream->numbering.backlog;
    for (size_t i = first; i < request->n_calls; i++) {
        const uint32_t length = (uint32_t)request->calls[i].len;
        gateway_buffer_add(backlog, &length, sizeof(length));
        gateway_buffer_add(backlog, request->calls[i].data, length);
    }
    if (backlog->has_failed)
        stream_refuse(stream, LEAT_ENOMEM, NULL);
}

/* Sends what is left of a request. False: the stream takes no more input now. */
static bool request_finish(struct stream *stream)
{
    struct numbering *numbering = &stream->numbering;
    struct gateway_buffer *backlog = &numbering->backlog;
    if (numbering->number == 0)
        numbering->number = numbering->sent + 1;
    for (size_t begin = numbering->backlog_taken; numbering->backlog_taken < backlog->length;) {
        const uint8_t *at = backlog->bytes + numbering->backlog_taken;
        uint32_t length;
        memcpy(&length, at, sizeof(length));
        if (!call_send(stream, (struct span){at + sizeof(length), length},
                       numbering->backlog_taken > begin))
            return false;
        numbering->backlog_taken += sizeof(length) + length;
    }
    gateway_buffer_release(backlog);
    numbering->backlog_taken = 0;
    numbering->has_request = false;
    if (numbering->wants_close) {
        session_close(numbering->session);
        stream_ignore_input(stream);
    }
    return !numbering->wants_close;
}

static void request_begin(struct stream *stream, const Leat__V1__SessionRequest *request)
{
    struct numbering *numbering = &stream->numbering;
    numbering->has_request = true;
    numbering->number = request->first_number;
    numbering->deadline_ns = request->deadline_ns;
    numbering->wants_close = request->close;
    stream_take(stream);
}

static bool request_serve(struct stream *stream, const Leat__V1__SessionRequest *request)
{
    struct numbering *numbering = &stream->numbering;
    if (request->open) {
        stream_refuse(stream, LEAT_EINVAL, "only the first request of a stream may have an open");
        return false;
    }
    request_begin(stream, request);
    session_hear(numbering->session);
    if (request->n_calls == 0 && !request->close)
        position_send(stream);
    if (numbering->number == 0)
        numbering->number = numbering->sent + 1;
    for (size_t i = 0; i < request->n_calls; i++) {
        if (call_send(stream, (struct span){request->calls[i].data, request->calls[i].len}, i > 0))
            continue;
        if (!stream->has_ended)
            backlog_fill(stream, request, i);
        return false;
    }
    return request_finish(stream);
}

/* A token proves nothing for another session, so the password must then be checked. */
static bool token_fits(struct stream *stream, const Leat__V1__Open *open)
{
    if (!stream->login || !stream->login->is_by_token || stream->head.token.id == open->session)
        return true;
    login_drop(stream->login);
    stream->login = NULL;
    stream->head.token.id = 0;
    stream->is_admitted = false;
    stream_park(stream, &grpc.due);
    return false;
}

static void open_serve(struct stream *stream)
{
    static const struct proxy_handlers handlers = {on_opened, on_reply, on_event, on_ended, NULL};
    struct numbering *numbering = &stream->numbering;
    const Leat__V1__SessionRequest *request =
        stream_peek(stream, &leat__v1__session_request__descriptor);
    if (!request)
        return;
    const Leat__V1__Open *open = request->open;
    const char *problem =
        open ? open_problem(open) : "the first request of a stream must have an open";
    if (problem) {
        stream_refuse(stream, LEAT_EINVAL, problem);
        return;
    }
    if (open->session != 0) /* another attempt would only wait longer behind the same calls */
        stream->patience_ms = NEVER;
    if (!token_fits(stream, open) || !target_find(stream, &session_target, open->service))
        return;
    numbering->session = session_open(stream, open_take(stream, open), &handlers, stream);
    if (!numbering->session)
        return;
    stream->has_appended = true;
    stream->release = on_release;
    stream->drained = on_drained;
    numbering->is_resumed = open->session != 0;
    numbering->position = open->position;
    numbering->answers_early = open->answers_early;
    request_begin(stream, request);
    stream_park(stream, open->answers_early ? &grpc.due : &awaiting_open);
    backlog_fill(stream, request, 0);
}

/* Before `opened`. Any request but an empty one holds the stream back. */
static void early_serve(struct stream *stream)
{
    const Leat__V1__SessionRequest *request;
    while ((request = stream_peek(stream, &leat__v1__session_request__descriptor))) {
        if (request->open || request->n_calls > 0 || request->close) {
            stream_park(stream, &awaiting_open);
            return;
        }
        stream_take(stream);
        session_hear(stream->numbering.session);
        position_send(stream);
    }
}

void session_stream_tick(struct stream *stream)
{
    struct numbering *numbering = &stream->numbering;
    if (stream->queue == &stream->client->awaiting_window)
        session_hear(numbering->session); /* its client cannot send */
    if (stream->queue && (numbering->session->is_open || numbering->answers_early) &&
        now_ms() - numbering->responded_ms >= HELD_MS && stream->queue != &grpc.due)
        position_send(stream);
    if (stream->is_at_eof && !stream->queue)
        stream_park(stream, &grpc.due); /* it may have caught up */
}

void session_stream_serve(struct stream *stream)
{
    struct numbering *numbering = &stream->numbering;
    const Leat__V1__SessionRequest *request;
    if (!numbering->session) {
        open_serve(stream);
        return;
    }
    if (!numbering->session->is_open) {
        early_serve(stream);
        return;
    }
    if (numbering->session->is_closing || (numbering->has_request && !request_finish(stream)))
        return;
    while ((request = stream_peek(stream, &leat__v1__session_request__descriptor))) {
        if (!request_serve(stream, request))
            return;
    }
    if (!stream->has_ended && stream->is_at_eof && numbering->answered >= numbering->sent &&
        !proxy_is_behind(numbering->session->carried))
        stream_succeed(stream);
}
