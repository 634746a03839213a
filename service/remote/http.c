/* SPDX-License-Identifier: Apache-2.0
 *
 * See http.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/http.h"

#include <ctype.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>

#define READ_BYTES     (64u << 10)
#define UNSENT_BYTES   (256u << 10) /* at which further frames wait in their streams */
#define WINDOW_BYTES   (8 << 20)
#define TLS_ALERT_BYTE 21
#define TIMEOUT_MS_MAX 99999999u /* gRPC allows eight digits */
#define CLOSED_AT_ONCE "it has closed the connection at once: is it at its --max-connections"

/* ---- what nghttp2 calls ---- */

static char *percent_decode(const char *text)
{
    char *decoded = malloc(strlen(text) + 1), *to = decoded;
    for (; decoded && *text; text++) {
        if (text[0] == '%' && isxdigit((uint8_t)text[1]) && isxdigit((uint8_t)text[2])) {
            *to++ = (char)strtoul((char[]){text[1], text[2], 0}, NULL, 16);
            text += 2;
        } else {
            *to++ = *text;
        }
    }
    if (decoded)
        *to = 0;
    return decoded;
}

static int on_header(nghttp2_session *http, const nghttp2_frame *frame, const uint8_t *name_bytes,
                     size_t name_length, const uint8_t *value_bytes, size_t value_length,
                     uint8_t flags, void *context)
{
    struct uplink_stream *stream = nghttp2_session_get_stream_user_data(http, frame->hd.stream_id);
    const char *name = (const char *)name_bytes, *value = (const char *)value_bytes;
    (void)name_length, (void)value_length, (void)flags, (void)context;
    if (!stream)
        return 0;
    if (strcmp(name, "grpc-status") == 0)
        stream->status = (int)lesser(strtoul(value, NULL, 10), INT16_MAX);
    else if (strcmp(name, "leat-error") == 0 && value[0] == '-')
        stream->error = -(int)lesser(strtoul(value + 1, NULL, 10), INT16_MAX);
    else if (strcmp(name, ":status") == 0 && strcmp(value, "200") != 0 && !stream->message &&
             asprintf(&stream->message, "it answers with HTTP's status %.8s", value) < 0)
        stream->message = NULL;
    else if (strcmp(name, "grpc-message") == 0 && !stream->message)
        stream->message = percent_decode(value);
    return 0;
}

static int on_data(nghttp2_session *http, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t length, void *context)
{
    struct uplink_stream *stream = nghttp2_session_get_stream_user_data(http, id);
    (void)flags, (void)context;
    (void)nghttp2_session_consume_connection(http, length); /* no stream holds another back */
    if (!stream || length == 0)
        return 0;
    uint8_t *room = queue_bytes(&stream->received) <= UPLINK_MESSAGE_BYTES + WINDOW_BYTES
                        ? queue_add_exactly(&stream->received, length)
                        : NULL;
    if (room)
        memcpy(room, data, length);
    return room ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *http, const nghttp2_frame *frame, void *context)
{
    struct uplink *link = context;
    int32_t id = frame->hd.stream_id;
    link->has_settings |= frame->hd.type == NGHTTP2_SETTINGS;
    link->is_retired |= frame->hd.type == NGHTTP2_GOAWAY;
    if (frame->hd.type != NGHTTP2_HEADERS || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        return 0;
    struct uplink_stream *stream = nghttp2_session_get_stream_user_data(http, id);
    if (stream)
        stream->has_ended = true;
    nghttp2_session_set_stream_user_data(http, id, NULL);
    return nghttp2_session_get_stream_local_close(http, id) == 0
               ? nghttp2_submit_rst_stream(http, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR)
               : 0;
}

static int on_close(nghttp2_session *http, int32_t id, uint32_t error, void *context)
{
    struct uplink_stream *stream = nghttp2_session_get_stream_user_data(http, id);
    (void)context;
    if (stream) {
        stream->has_ended = true;
        stream->was_ignored = error == NGHTTP2_REFUSED_STREAM;
    }
    return 0;
}

static ssize_t give_data(nghttp2_session *http, int32_t id, uint8_t *bytes, size_t capacity,
                         uint32_t *flags, nghttp2_data_source *source, void *context)
{
    struct uplink_stream *stream = nghttp2_session_get_stream_user_data(http, id);
    (void)source, (void)context;
    if (!stream || queue_bytes(&stream->unsent) == 0)
        return NGHTTP2_ERR_DEFERRED;
    struct queue *unsent = &stream->unsent;
    size_t length = lesser(queue_bytes(unsent), capacity);
    memcpy(bytes, queue_at(unsent, unsent->head_pos), length);
    unsent->head_pos += length;
    if (stream->is_unary && queue_bytes(unsent) == 0)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)length;
}

/* ---- the connection ---- */

static int session_new(struct uplink *link)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return NGHTTP2_ERR_NOMEM;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    int rc = nghttp2_option_new(&options);
    if (rc == 0) {
        nghttp2_option_set_no_auto_window_update(options, 1);
        rc = nghttp2_session_client_new2(&link->http, callbacks, link, options);
        nghttp2_option_del(options);
    }
    nghttp2_session_callbacks_del(callbacks);
    return rc;
}

int http_open(struct uplink *link, const struct endpoint *endpoint, char *why)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
    if (session_new(link) != 0) {
        link->http = NULL;
        return LEAT_ENOMEM;
    }
    if (nghttp2_submit_settings(link->http, NGHTTP2_FLAG_NONE, settings, 2) != 0 ||
        nghttp2_session_set_local_window_size(link->http, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES) != 0)
        return LEAT_ENOMEM;
    return transport_open(&link->transport, endpoint, gateways_tls(link->gateways, endpoint), why);
}

void http_close(struct uplink *link)
{
    nghttp2_session_del(link->http);
    transport_close(&link->transport);
    link->http = NULL;
}

bool http_ping(struct uplink *link)
{
    return nghttp2_submit_ping(link->http, NGHTTP2_FLAG_NONE, NULL) == 0;
}

void http_read(struct uplink *link)
{
    uint8_t bytes[READ_BYTES / 2];
    char why[REMOTE_WHY_BYTES];
    link->has_more = true;
    for (size_t total = 0; total < READ_BYTES && link->has_more; total += sizeof(bytes)) {
        why[0] = 0;
        ssize_t length = transport_read(&link->transport, bytes, sizeof(bytes), why);
        link->has_more = length == (ssize_t)sizeof(bytes);
        if (length == LEAT_ENONODE && !link->has_settings &&
            (strstr(why, "closed") || strstr(why, "reset")))
            uplink_fail(link, LEAT_ENONODE,
                        link->transport.tls ? CLOSED_AT_ONCE "?"
                                            : CLOSED_AT_ONCE ", or does it expect TLS?");
        else if (length < 0)
            uplink_fail(link, (int)length, why);
        else if (length > 0 && !link->has_settings && bytes[0] == TLS_ALERT_BYTE)
            uplink_fail(link, LEAT_EPROTO, "it expects TLS");
        else if (length > 0 && nghttp2_session_mem_recv(link->http, bytes, (size_t)length) < 0)
            uplink_fail(link, LEAT_EPROTO, "it does not speak gRPC");
    }
}

void http_flush(struct uplink *link)
{
    struct transport *transport = &link->transport;
    char why[REMOTE_WHY_BYTES];
    for (bool has_more = true; has_more && link->error == LEAT_OK;) {
        int rc = LEAT_OK;
        has_more = transport->is_ready;
        while (has_more && rc == LEAT_OK && queue_bytes(&transport->unsent) < UNSENT_BYTES) {
            const uint8_t *bytes;
            ssize_t length = nghttp2_session_mem_send(link->http, &bytes);
            has_more = length > 0;
            if (length != 0)
                rc = length < 0 ? LEAT_ENOMEM
                                : transport_write(transport, (struct span){bytes, (size_t)length});
        }
        why[0] = 0;
        if (rc != LEAT_OK || (rc = transport_flush(transport, why)) != LEAT_OK)
            uplink_fail(link, rc, why);
        if (!nghttp2_session_want_read(link->http)) {
            uplink_heed_retirement(link);
            uplink_fail(link, LEAT_EPROTO, "it does not speak gRPC");
        }
        has_more &= !transport->is_blocked;
    }
}

/* ---- streams ---- */

static nghttp2_nv header_of(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        value ? strlen(value) : 0, NGHTTP2_NV_FLAG_NONE};
}

void http_start(struct uplink *link, struct uplink_stream *stream, const struct http_head *head)
{
    const nghttp2_data_provider provider = {.read_callback = give_data};
    char timeout[sizeof("99999999m")];
    nghttp2_nv headers[9] = {header_of(":method", "POST"),
                             header_of(":scheme", link->transport.tls ? "https" : "http"),
                             header_of(":path", head->path),
                             header_of(":authority", link->name->text),
                             header_of("content-type", "application/grpc"),
                             header_of("te", "trailers")};
    size_t count = 6;
    if (head->authorization)
        headers[count++] = header_of("authorization", head->authorization);
    if (head->authorization && head->token)
        headers[count++] = header_of("leat-token", head->token);
    if (head->timeout_ns != 0) {
        (void)snprintf(timeout, sizeof(timeout), "%um",
                       (unsigned)lesser(head->timeout_ns / MILLISECOND + 1, TIMEOUT_MS_MAX));
        headers[count] = header_of("grpc-timeout", timeout);
        headers[count++].flags = NGHTTP2_NV_FLAG_NO_INDEX; /* it would push the others out */
    }
    stream->id = nghttp2_submit_request(link->http, NULL, headers, count, &provider, stream);
    if (stream->id < 0)
        uplink_fail(link, LEAT_ENONODE, nghttp2_strerror(stream->id));
    link->is_retired |= stream->id == INT32_MAX; /* the last one (RFC 9113, 5.1.1) */
}

void http_resume(struct uplink *link, const struct uplink_stream *stream)
{
    (void)nghttp2_session_resume_data(link->http, stream->id); /* it fails unless deferred */
}

void http_credit(struct uplink *link, const struct uplink_stream *stream, size_t bytes)
{
    if (nghttp2_session_consume_stream(link->http, stream->id, bytes) != 0)
        uplink_fail(link, LEAT_ENOMEM, "");
}
