/* SPDX-License-Identifier: Apache-2.0
 *
 * See uplink.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/uplink.h"

#include <assert.h>
#include <ctype.h>
#include <endian.h>
#include <stdio.h>

#define PREFIX_BYTES   5u /* of a message: 1 if it is compressed, and its length */
#define READ_BYTES     (64u << 10)
#define UNSENT_BYTES   (256u << 10) /* at which further frames wait in their streams */
#define WINDOW_BYTES   (8 << 20)
#define BUSY_PING_NS   (100 * MILLISECOND)
#define IDLE_PING_NS   (30 * SECOND)
#define PAUSE_NS       (10 * MILLISECOND) /* after a round of failures, at first */
#define DOUBLINGS_MAX  5u                 /* of that pause and of the patience */
#define TLS_ALERT_BYTE 21

enum {
    GRPC_OK = 0,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_NOT_FOUND = 5,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_UNAUTHENTICATED = 16,
};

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
    if (!stream || length == 0)
        return 0;
    uint8_t *room = queue_bytes(&stream->received) <= UPLINK_MESSAGE_BYTES + READ_BYTES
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

void uplink_init(struct uplink *link, const struct gateways *gateways, uint64_t patience_ns)
{
    *link = (struct uplink){.gateways = gateways, .patience_ns = patience_ns};
    link->transport.descriptor = -1;
}

void uplink_fail(struct uplink *link, int error, const char *why)
{
    assert(error < 0 && link->name);
    if (link->error == LEAT_OK)
        link->error = remote_explain(link->why, error, "%.64s: %s", link->name->text,
                                     why[0] ? why : leat_error_text(error));
}

void uplink_heed_retirement(struct uplink *link)
{
    if (link->is_retired)
        uplink_fail(link, LEAT_ENONODE, "it is closing the connection");
}

static bool http_begin(struct uplink *link)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
    nghttp2_session_callbacks *callbacks;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return false;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    int rc = nghttp2_session_client_new(&link->http, callbacks, link);
    nghttp2_session_callbacks_del(callbacks);
    if (rc != 0)
        link->http = NULL;
    return rc == 0 && nghttp2_submit_settings(link->http, NGHTTP2_FLAG_NONE, settings, 2) == 0 &&
           nghttp2_session_set_local_window_size(link->http, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES) ==
               0;
}

static void uplink_connect(struct uplink *link, uint64_t now_ns)
{
    const struct endpoints *endpoints = &link->gateways->endpoints;
    const struct endpoint *endpoint = &endpoints->items[link->endpoint % endpoints->count];
    char why[REMOTE_WHY_BYTES] = "";
    link->name = endpoint->name;
    link->was_silent &= link->failures % endpoints->count != 0;
    link->heard_ns = link->asked_ns = now_ns;
    int rc = http_begin(link) ? transport_open(&link->transport, endpoint, link->gateways->tls, why)
                              : LEAT_ENOMEM;
    if (rc != LEAT_OK)
        uplink_fail(link, rc, why);
}

static unsigned doublings(const struct uplink *link)
{
    return (unsigned)lesser(link->failures / link->gateways->endpoints.count, DOUBLINGS_MAX);
}

bool uplink_has_tried_all(const struct uplink *link)
{
    return link->failures > 0 && link->failures % link->gateways->endpoints.count == 0;
}

void uplink_close(struct uplink *link)
{
    nghttp2_session_del(link->http);
    transport_close(&link->transport);
    link->http = NULL;
}

void uplink_drop(struct uplink *link, uint64_t now_ns)
{
    uplink_close(link);
    link->has_settings = link->has_more = link->is_retired = false;
    link->error = LEAT_OK;
    link->endpoint++;
    link->failures++;
    link->retry_ns = now_ns + (uplink_has_tried_all(link) ? PAUSE_NS << doublings(link) : 0);
}

static void uplink_read(struct uplink *link)
{
    uint8_t bytes[READ_BYTES / 2];
    char why[REMOTE_WHY_BYTES];
    link->has_more = true;
    for (size_t total = 0; total < READ_BYTES && link->has_more; total += sizeof(bytes)) {
        why[0] = 0;
        ssize_t length = transport_read(&link->transport, bytes, sizeof(bytes), why);
        link->has_more = length == (ssize_t)sizeof(bytes);
        if (length == LEAT_ENONODE && !link->has_settings && !link->gateways->tls &&
            strstr(why, "closed"))
            uplink_fail(link, LEAT_ENONODE, "it has closed the connection; does it expect TLS?");
        else if (length < 0)
            uplink_fail(link, (int)length, why);
        else if (length > 0 && !link->has_settings && bytes[0] == TLS_ALERT_BYTE)
            uplink_fail(link, LEAT_EPROTO, "it expects TLS");
        else if (length > 0 && nghttp2_session_mem_recv(link->http, bytes, (size_t)length) < 0)
            uplink_fail(link, LEAT_EPROTO, "it does not speak gRPC");
    }
}

static uint64_t watch_due_ns(const struct uplink *link)
{
    if (link->asked_ns != 0)
        return link->asked_ns + (link->patience_ns << doublings(link));
    return link->heard_ns + (link->is_waiting ? BUSY_PING_NS : IDLE_PING_NS);
}

/* The gateway's kernel keeps a connection open while its process hangs, so only a PING tells. */
static void uplink_watch(struct uplink *link, uint64_t now_ns)
{
    if (link->transport.has_progressed) {
        link->heard_ns = now_ns;
        link->asked_ns = link->has_settings ? 0 : now_ns;
    }
    link->transport.has_progressed = false;
    if (now_ns < watch_due_ns(link))
        return;
    link->was_silent |= link->asked_ns != 0;
    if (link->asked_ns != 0)
        uplink_fail(link, LEAT_ENONODE, "it does not answer");
    else if (nghttp2_submit_ping(link->http, NGHTTP2_FLAG_NONE, NULL) != 0)
        uplink_fail(link, LEAT_ENOMEM, "");
    link->asked_ns = now_ns;
}

void uplink_receive(struct uplink *link, uint64_t now_ns)
{
    if (link->error != LEAT_OK)
        return;
    if (link->http) {
        uplink_read(link);
        uplink_watch(link, now_ns);
    } else if (link->is_wanted && now_ns >= link->retry_ns) {
        uplink_connect(link, now_ns);
    }
}

void uplink_flush(struct uplink *link)
{
    struct transport *transport = &link->transport;
    char why[REMOTE_WHY_BYTES];
    for (bool has_more = link->http != NULL; has_more && link->error == LEAT_OK;) {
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

uint64_t uplink_wait(const struct uplink *link, struct pollfd *ret_wait)
{
    *ret_wait = (struct pollfd){link->transport.descriptor,
                                (short)(POLLIN | (link->transport.is_blocked ? POLLOUT : 0)), 0};
    if (link->has_more || link->error != LEAT_OK)
        return 0;
    if (!link->http)
        return link->is_wanted ? link->retry_ns : UINT64_MAX;
    return watch_due_ns(link);
}

/* ---- streams ---- */

static nghttp2_nv header_of(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        value ? strlen(value) : 0, NGHTTP2_NV_FLAG_NONE};
}

void uplink_start(struct uplink *link, struct uplink_stream *stream, const char *path)
{
    const nghttp2_data_provider provider = {.read_callback = give_data};
    const char *login = link->gateways->authorization;
    const nghttp2_nv headers[] = {header_of(":method", "POST"),
                                  header_of(":scheme", link->gateways->tls ? "https" : "http"),
                                  header_of(":path", path),
                                  header_of(":authority", link->name->text),
                                  header_of("content-type", "application/grpc"),
                                  header_of("te", "trailers"),
                                  header_of("authorization", login)};
    assert(link->has_settings && stream->id == 0);
    stream->status = -1;
    stream->id = nghttp2_submit_request(
        link->http, NULL, headers, sizeof(headers) / sizeof(*headers) - !login, &provider, stream);
    if (stream->id < 0)
        uplink_fail(link, LEAT_ENONODE, nghttp2_strerror(stream->id));
}

void uplink_send(struct uplink *link, struct uplink_stream *stream, const ProtobufCMessage *message)
{
    size_t length = protobuf_c_message_get_packed_size(message);
    uint32_t stored_length = htobe32((uint32_t)length);
    uint8_t *room = queue_add_exactly(&stream->unsent, PREFIX_BYTES + length);
    if (!room) {
        uplink_fail(link, LEAT_ENOMEM, "");
        return;
    }
    room[0] = 0;
    memcpy(room + 1, &stored_length, sizeof(stored_length));
    protobuf_c_message_pack(message, room + PREFIX_BYTES);
    (void)nghttp2_session_resume_data(link->http, stream->id); /* it fails unless deferred */
}

bool uplink_take(struct uplink *link, struct uplink_stream *stream, struct span *ret_message)
{
    struct queue *received = &stream->received;
    uint32_t length;
    if (queue_bytes(received) < PREFIX_BYTES)
        return false;
    const uint8_t *prefix = queue_at(received, received->head_pos);
    memcpy(&length, prefix + 1, sizeof(length));
    length = be32toh(length);
    if (prefix[0] != 0 || length > UPLINK_MESSAGE_BYTES) {
        uplink_fail(link, LEAT_EPROTO, "it does not speak gRPC");
        return false;
    }
    if (queue_bytes(received) < PREFIX_BYTES + length)
        return false;
    *ret_message = (struct span){prefix + PREFIX_BYTES, length};
    received->head_pos += PREFIX_BYTES + length;
    return true;
}

static int refusal_of(int status)
{
    switch (status) {
    case GRPC_INVALID_ARGUMENT:
        return LEAT_EINVAL;
    case GRPC_NOT_FOUND:
        return LEAT_ENOTFOUND;
    case GRPC_PERMISSION_DENIED:
        return LEAT_EACCESS;
    case GRPC_FAILED_PRECONDITION:
        return LEAT_EREJECTED;
    case GRPC_UNIMPLEMENTED:
        return LEAT_EVERSION;
    case GRPC_UNAUTHENTICATED:
        return LEAT_EPERM;
    default:
        return LEAT_OK;
    }
}

bool uplink_stream_is_refused(const struct uplink_stream *stream)
{
    return refusal_of(stream->status) != LEAT_OK || stream->error == LEAT_ETOOBIG;
}

int uplink_stream_error(const struct uplink_stream *stream)
{
    if (stream->error != LEAT_OK)
        return stream->error;
    if (stream->status == GRPC_RESOURCE_EXHAUSTED)
        return LEAT_EQUOTA;
    return refusal_of(stream->status) != LEAT_OK ? refusal_of(stream->status) : LEAT_ENONODE;
}

const char *uplink_stream_why(const struct uplink_stream *stream)
{
    return stream->message ? stream->message : "the stream has ended without a reason";
}

void uplink_stream_release(struct uplink_stream *stream)
{
    free(stream->unsent.bytes);
    free(stream->received.bytes);
    free(stream->message);
    *stream = (struct uplink_stream){0};
}
