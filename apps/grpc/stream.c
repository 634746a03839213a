/* SPDX-License-Identifier: Apache-2.0
 *
 * A stream's messages in both directions, and its status.
 *
 * The gateway takes every byte that it has invited, so windows bound its memory. Each stream has
 * HTTP/2's first window, which it gets back only when it needs more input. More than that is
 * granted from an amount that the connection's streams share. A grant covers a whole message, so
 * every stream that has one can go on. Half of the amount may go to wider windows for sessions.
 */
#include <stdarg.h>
#include <stdlib.h>

#include "grpc.h"

#define SMALL_MESSAGE_BYTES 1024u /* of the methods that need no login */
#define FIRST_WINDOW        ((size_t)NGHTTP2_INITIAL_WINDOW_SIZE)
#define SESSION_WINDOW      (2u << 20)
#define GRANTED_BYTES_MAX   (32u << 20) /* of all streams of a connection */

struct grpc grpc;

void client_touch(struct client *client)
{
    if (client->is_due)
        return;
    client->is_due = true;
    LL_PREPEND2(grpc.due_clients, client, next_due);
}

void client_dismiss(struct client *client)
{
    if (client->is_dismissed)
        return;
    client->is_dismissed = true;
    (void)nghttp2_submit_goaway(client->http, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(client->http),
                                NGHTTP2_NO_ERROR, NULL, 0);
    client_touch(client);
}

void stream_park(struct stream *stream, struct streams *queue)
{
    LEAT_ASSERT(!queue || !stream->has_ended);
    if (stream->queue) {
        LEAT_ASSERT(stream != stream->queue->first || stream->queue_prev == stream ||
                    stream->queue_next);
        DL_DELETE2(stream->queue->first, stream, queue_prev, queue_next);
    }
    stream->queue = queue;
    if (queue)
        DL_APPEND2(queue->first, stream, queue_prev, queue_next);
}

void streams_wake(struct streams *queue)
{
    while (queue->first)
        stream_park(queue->first, &grpc.due);
}

/* ---- input ---- */

static void input_drop(struct stream *stream)
{
    gateway_buffer_drop(&stream->input, stream->taken_bytes);
    stream->client->input_bytes -= stream->taken_bytes;
    stream->taken_bytes = 0;
}

static void grant_set(struct stream *stream, size_t bytes)
{
    struct client *client = stream->client;
    bool is_lower = bytes < stream->granted_bytes;
    client->granted_bytes = client->granted_bytes - stream->granted_bytes + bytes;
    stream->granted_bytes = bytes;
    LEAT_ASSERT(client->granted_bytes <= GRANTED_BYTES_MAX);
    if (!is_lower)
        return;
    client->moved_ms = now_ms();
    streams_wake(&client->awaiting_window);
}

bool stream_invite(struct stream *stream, size_t needed_bytes)
{
    struct client *client = stream->client;
    input_drop(stream);
    if (!client->is_wide)
        client_touch(client);
    int32_t window = nghttp2_session_get_stream_local_window_size(client->http, stream->id);
    size_t invited = stream->input.length + (window > 0 ? (size_t)window : 0);
    size_t others = client->granted_bytes - stream->granted_bytes;
    bool is_wide = stream_has_sessions(stream) && others + SESSION_WINDOW <= GRANTED_BYTES_MAX / 2;
    size_t wanted = greater(needed_bytes, is_wide ? SESSION_WINDOW : FIRST_WINDOW);
    if (invited >= needed_bytes && invited > wanted / 2)
        wanted = invited; /* which is not worth a frame */
    size_t grant = greater(wanted, FIRST_WINDOW) - FIRST_WINDOW;
    if (wanted == invited)
        grant = lesser(grant, stream->granted_bytes);
    if (others + grant > GRANTED_BYTES_MAX) {
        stream_park(stream, &client->awaiting_window);
        return false;
    }
    grant_set(stream, grant);
    if (wanted > invited) {
        if (nghttp2_submit_window_update(client->http, NGHTTP2_FLAG_NONE, stream->id,
                                         (int32_t)(wanted - invited)) != 0)
            gateway_abort(client->connection);
        client_touch(client);
    }
    return true;
}

void stream_reject(struct stream *stream, struct problem problem)
{
    stream_fail(stream, problem.status,
                problem.status == STATUS_RESOURCE_EXHAUSTED ? LEAT_ETOOBIG : LEAT_EINVAL, "%s",
                problem.text);
}

void *stream_peek(struct stream *stream, const ProtobufCMessageDescriptor *type)
{
    size_t left = stream->input.length - stream->taken_bytes;
    const uint8_t *at = left > 0 ? stream->input.bytes + stream->taken_bytes : NULL;
    void *message = NULL;
    struct problem problem = message_measure(
        at, left, stream->head.method >= METHOD_CHECK ? SMALL_MESSAGE_BYTES : MESSAGE_BYTES,
        &stream->message_bytes);
    if (stream->message_bytes > 0)
        problem =
            /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): no bytes make no message */
            message_unpack(type, at + PREFIX_BYTES, stream->message_bytes - PREFIX_BYTES, &message);
    if (problem.status != STATUS_OK)
        stream_reject(stream, problem);
    else if (!message && !stream->is_at_eof)
        (void)stream_invite(stream, PREFIX_BYTES + (left >= PREFIX_BYTES ? message_length(at) : 0));
    else if (!message && (left > 0 || !stream->has_appended))
        stream_refuse(stream, LEAT_EINVAL, UNFINISHED);
    return message;
}

void stream_take(struct stream *stream)
{
    stream->taken_bytes += stream->message_bytes;
    stream->message_bytes = 0;
}

void stream_ignore_input(struct stream *stream)
{
    stream->ignores_input = true;
    stream->client->input_bytes -= stream->input.length;
    stream->taken_bytes = stream->message_bytes = 0;
    gateway_buffer_release(&stream->input);
    grant_set(stream, 0);
}

/* ---- output ---- */

struct headers {
    nghttp2_nv list[6];
    size_t count;
    char status[12], error[12], text[3 * TEXT_BYTES];
};

static void header_add(struct headers *headers, const char *name, const char *value)
{
    headers->list[headers->count++] = (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name),
                                                   strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static void headers_begin(struct headers *headers, const struct stream *stream)
{
    headers->count = 0;
    header_add(headers, ":status",
               stream->head.is_grpc || stream->head.problem.status != STATUS_OK ? "200" : "415");
    header_add(headers, "content-type", "application/grpc");
    header_add(headers, "grpc-accept-encoding", "identity");
}

static void headers_add_status(struct headers *headers, const struct stream *stream)
{
    (void)snprintf(headers->status, sizeof(headers->status), "%d", (int)stream->status);
    header_add(headers, "grpc-status", headers->status);
    if (stream->text) {
        status_text_encode(stream->text, headers->text, sizeof(headers->text));
        header_add(headers, "grpc-message", headers->text);
    }
    if (stream->error != LEAT_OK) {
        (void)snprintf(headers->error, sizeof(headers->error), "%d", stream->error);
        header_add(headers, "leat-error", headers->error);
    }
}

bool stream_is_stuck(const struct stream *stream)
{
    nghttp2_session *http = stream->client->http;
    return now_ms() - stream->moved_ms >= TICK_MS &&
           (nghttp2_session_get_stream_remote_window_size(http, stream->id) <= 0 ||
            nghttp2_session_get_remote_window_size(http) <= 0);
}

static size_t output_take(struct stream *stream, uint8_t *to, size_t room)
{
    size_t bytes = lesser(room, stream_unsent_bytes(stream));
    if (bytes == 0)
        return 0;
    memcpy(to, stream->output.bytes + stream->sent_bytes, bytes);
    stream->sent_bytes += bytes;
    stream->open_bytes = 0;
    stream->moved_ms = now_ms();
    if (stream->sent_bytes >= stream_unsent_bytes(stream)) {
        gateway_buffer_drop(&stream->output, stream->sent_bytes);
        stream->sent_bytes = 0;
    }
    if (stream->drained && stream_unsent_bytes(stream) < UNREAD_BYTES / 2)
        stream->drained(stream);
    return bytes;
}

static ssize_t on_data_wanted(nghttp2_session *http, int32_t id, uint8_t *to, size_t room,
                              uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct stream *stream = source->ptr;
    (void)user;
    if (stream->output.has_failed)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    size_t bytes = output_take(stream, to, room);
    if (stream->has_ended && stream_unsent_bytes(stream) == 0) {
        struct headers trailers;
        trailers.count = 0;
        headers_add_status(&trailers, stream);
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (nghttp2_submit_trailer(http, id, trailers.list, trailers.count) != 0)
            return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    } else if (bytes == 0) {
        stream->is_deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    return (ssize_t)bytes;
}

/* A stream that has ended gets its status with the headers. */
static void response_submit(struct stream *stream)
{
    const nghttp2_data_provider body = {.source.ptr = stream, .read_callback = on_data_wanted};
    struct headers headers;
    headers_begin(&headers, stream);
    if (stream->has_ended)
        headers_add_status(&headers, stream);
    if (nghttp2_submit_response(stream->client->http, stream->id, headers.list, headers.count,
                                stream->has_ended ? NULL : &body) != 0)
        gateway_abort(stream->client->connection);
}

void stream_respond(struct stream *stream)
{
    if (!stream->has_responded)
        response_submit(stream);
    else if (stream->is_deferred)
        (void)nghttp2_session_resume_data(stream->client->http, stream->id);
    stream->has_responded = true;
    stream->is_deferred = false;
    if (stream_unsent_bytes(stream) == 0)
        stream->moved_ms = now_ms();
    client_touch(stream->client);
}

void stream_send(struct stream *stream, const ProtobufCMessage *message)
{
    LEAT_ASSERT(!stream->has_ended);
    stream_respond(stream);
    message_pack(&stream->output, message);
}

/* ---- the end ---- */

void stream_release(struct stream *stream)
{
    void (*release)(struct stream *stream) = stream->release;
    stream->release = stream->drained = NULL;
    if (release)
        release(stream);
    stream_park(stream, NULL);
    stream_ignore_input(stream);
    explicit_bzero(&stream->head.credentials, sizeof(stream->head.credentials));
    explicit_bzero(&stream->head.token, sizeof(stream->head.token));
    if (stream->target)
        stream->target->users--;
    stream->target = NULL;
}

void stream_succeed(struct stream *stream)
{
    LEAT_ASSERT(!stream->has_ended);
    stream_release(stream);
    stream->has_ended = true;
    stream_respond(stream);
}

/* SN4: clients repeat a request that ends with UNAVAILABLE. */
static enum status status_after_append(const struct stream *stream, int error)
{
    if (stream_has_sessions(stream))
        return STATUS_ABORTED;
    return error == LEAT_EDEADLINE ? STATUS_DEADLINE_EXCEEDED : STATUS_UNKNOWN;
}

void stream_fail(struct stream *stream, enum status status, int error, const char *format, ...)
{
    static const char doubt[] = "; the outcome of the call is unknown";
    char text[TEXT_BYTES];
    va_list arguments;
    if (stream->has_ended)
        return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text) - strlen(doubt), format, arguments);
    va_end(arguments);
    if (stream->has_appended && status == STATUS_UNAVAILABLE)
        status = status_after_append(stream, error);
    if (stream->number != 0)
        memcpy(text + strlen(text), doubt, sizeof(doubt));
    stream->status = status;
    stream->error = error;
    stream->text = strdup(text);
    grpc.counters.failed_requests++;
    grpc.counters.exhausted_requests += status == STATUS_RESOURCE_EXHAUSTED;
    stream_succeed(stream);
}

static enum status status_of(const struct stream *stream, int error)
{
    switch (error) {
    case LEAT_ENOTFOUND:
    case LEAT_ENOLOG:
    case LEAT_EDELETED:
        return STATUS_NOT_FOUND;
    case LEAT_EINVAL:
        return STATUS_INVALID_ARGUMENT;
    case LEAT_EACCESS:
    case LEAT_EPERM:
        return STATUS_PERMISSION_DENIED;
    case LEAT_EVERSION:
        return stream->head.method == METHOD_QUERY ? STATUS_UNIMPLEMENTED
                                                   : STATUS_FAILED_PRECONDITION;
    case LEAT_EREJECTED:
        return STATUS_FAILED_PRECONDITION;
    case LEAT_ETOOBIG:
    case LEAT_ENOMEM:
    case LEAT_ESESSIONS:
    case LEAT_EQUOTA:
    case LEAT_ENOSPACE:
        return STATUS_RESOURCE_EXHAUSTED;
    default:
        return STATUS_UNAVAILABLE;
    }
}

void stream_refuse(struct stream *stream, int error, const char *why)
{
    stream_fail(stream, status_of(stream, error), error, "%s",
                why && why[0] ? why : leat_error_text(error));
}
