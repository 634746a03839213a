/* SPDX-License-Identifier: Apache-2.0
 *
 * See uplink.h. Tests: tests/service_sim, tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/uplink.h"

#include <assert.h>
#include <endian.h>
#include <stdarg.h>
#include <stdio.h>

#include "remote/http.h"

#define BUSY_PING_NS  (100 * MILLISECOND)
#define IDLE_PING_NS  (30 * SECOND)
#define PAUSE_NS      (10 * MILLISECOND) /* after a round of failures, at first */
#define DOUBLINGS_MAX 5u                 /* of that pause and of the patience */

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

int remote_explain(char *why, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, REMOTE_WHY_BYTES, format, arguments);
    va_end(arguments);
    return error;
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

static void uplink_connect(struct uplink *link, uint64_t now_ns)
{
    const struct endpoints *endpoints = &link->gateways->endpoints;
    const struct endpoint *endpoint = &endpoints->items[link->endpoint % endpoints->count];
    char why[REMOTE_WHY_BYTES] = "";
    link->name = endpoint->name;
    link->was_silent &= link->failures % endpoints->count != 0;
    link->heard_ns = link->asked_ns = now_ns;
    link->connections++;
    int rc = http_open(link, endpoint, why);
    if (rc != LEAT_OK)
        uplink_fail(link, rc, why);
}

unsigned uplink_doublings(const struct uplink *link)
{
    return (unsigned)lesser(link->failures / link->gateways->endpoints.count, DOUBLINGS_MAX);
}

bool uplink_has_tried_all(const struct uplink *link)
{
    return link->failures > 0 && link->failures % link->gateways->endpoints.count == 0;
}

void uplink_close(struct uplink *link)
{
    http_close(link);
    link->has_settings = link->has_more = link->is_retired = false;
    link->error = LEAT_OK;
}

void uplink_drop(struct uplink *link, uint64_t now_ns)
{
    uplink_close(link);
    link->endpoint++;
    link->failures++;
    link->retry_ns = now_ns + (uplink_has_tried_all(link) ? PAUSE_NS << uplink_doublings(link) : 0);
}

static uint64_t watch_due_ns(const struct uplink *link)
{
    if (link->asked_ns != 0)
        return link->asked_ns + (link->patience_ns << uplink_doublings(link));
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
    else if (!http_ping(link))
        uplink_fail(link, LEAT_ENOMEM, "");
    link->asked_ns = now_ns;
}

void uplink_receive(struct uplink *link, uint64_t now_ns)
{
    if (link->error != LEAT_OK)
        return;
    if (link->http) {
        http_read(link);
        uplink_watch(link, now_ns);
    } else if (link->is_wanted && now_ns >= link->retry_ns) {
        uplink_connect(link, now_ns);
    }
}

void uplink_flush(struct uplink *link)
{
    if (link->http)
        http_flush(link);
}

void uplink_wait(const struct uplink *link, unsigned place, struct system_wait *wait)
{
    const struct transport *transport = &link->transport;
    uint64_t due_ns = link->has_more || link->error != LEAT_OK ? 0
                      : link->http                             ? watch_due_ns(link)
                      : link->is_wanted                        ? link->retry_ns
                                                               : UINT64_MAX;
    wait->descriptors[place] = (struct pollfd){
        transport->descriptor, (short)(POLLIN | (transport->is_blocked ? POLLOUT : 0)), 0};
    wait->generation += link->connections;
    wait->due_ns = lesser(wait->due_ns, due_ns);
    wait->is_blocked |= transport->is_blocked;
    wait->needs_watching |= link->is_wanted && (link->is_waiting || transport->is_blocked);
}

/* ---- streams ---- */

void uplink_start(struct uplink *link, struct uplink_stream *stream, const struct http_head *head)
{
    assert(link->has_settings && stream->id == 0);
    stream->status = -1;
    http_start(link, stream, head);
}

uint8_t *uplink_reserve(struct uplink *link, struct uplink_stream *stream, size_t bytes)
{
    size_t prefix_bytes = stream->message_bytes == 0 ? PREFIX_BYTES : 0;
    uint8_t *room = queue_add_exactly(&stream->unsent, prefix_bytes + bytes);
    if (!room) {
        uplink_fail(link, LEAT_ENOMEM, "");
        return NULL;
    }
    stream->unsent.tail_pos -= bytes;
    stream->message_bytes += prefix_bytes;
    return room + prefix_bytes;
}

void uplink_end_message(struct uplink *link, struct uplink_stream *stream)
{
    if (!uplink_reserve(link, stream, 0))
        return;
    uint8_t *prefix = queue_at(&stream->unsent, stream->unsent.tail_pos - stream->message_bytes);
    uint32_t stored_length = htobe32((uint32_t)(stream->message_bytes - PREFIX_BYTES));
    prefix[0] = 0;
    memcpy(prefix + 1, &stored_length, sizeof(stored_length));
    stream->message_bytes = 0;
    http_resume(link, stream);
}

void uplink_send(struct uplink *link, struct uplink_stream *stream, const ProtobufCMessage *message)
{
    uint8_t *room = uplink_reserve(link, stream, protobuf_c_message_get_packed_size(message));
    if (!room)
        return;
    uplink_commit(stream, protobuf_c_message_pack(message, room));
    uplink_end_message(link, stream);
}

/* The gateway gets its window back only when all messages are taken. */
static bool await_more(struct uplink *link, struct uplink_stream *stream)
{
    if (stream->credited_pos < stream->received.tail_pos && !stream->has_ended)
        http_credit(link, stream, stream->received.tail_pos - stream->credited_pos);
    stream->credited_pos = stream->received.tail_pos;
    return false;
}

bool uplink_take(struct uplink *link, struct uplink_stream *stream, struct span *ret_message)
{
    struct queue *received = &stream->received;
    uint32_t length;
    if (queue_bytes(received) < PREFIX_BYTES)
        return await_more(link, stream);
    const uint8_t *prefix = queue_at(received, received->head_pos);
    memcpy(&length, prefix + 1, sizeof(length));
    length = be32toh(length);
    if (prefix[0] != 0 || length > UPLINK_MESSAGE_BYTES) {
        uplink_fail(link, LEAT_EPROTO, "it does not speak gRPC");
        return false;
    }
    if (queue_bytes(received) < PREFIX_BYTES + length)
        return await_more(link, stream);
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
