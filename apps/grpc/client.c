/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection, whose HTTP/2 nghttp2 reads and writes. Until it has a login, the connection keeps
 * HTTP/2's first window of 64 KiB. Afterwards only the windows of its streams hold a client back,
 * so that one stream does not delay another.
 *
 * Frames that cost work and achieve nothing are offences. They are forgiven at a fixed rate, and
 * too many end the connection.
 *
 * A client repeats the streams above a GOAWAY's number, so none of those may be served (SN4).
 * nghttp2 queues GOAWAYs of its own too, and accepts new streams until it has sent them. It then
 * closes those streams. So client_input sends all queued frames before any new stream is served.
 */
#include <stdlib.h>
#include <sys/mman.h>

#include "grpc.h"

#define PAGE_BYTES          4096u
#define STREAMS_MAX         256u
#define CONNECTION_WINDOW   (16 << 20)
#define CONTINUATIONS_MAX   8u  /* of one block of headers */
#define SETTINGS_MAX        32u /* of one frame */
#define OFFENCES_MAX        1000u
#define OFFENCES_PER_SECOND 300u
#define LARGE_HEAD_COST     100u  /* in offences */
#define MOVING_BYTES        1024u /* less input at a time is a trickle */

static nghttp2_session_callbacks *callbacks;
static nghttp2_option *options;

static struct stream *stream_of(const struct client *client, int32_t id)
{
    return nghttp2_session_get_stream_user_data(client->http, id);
}

static void stream_free(struct stream *stream)
{
    stream_release(stream);
    login_drop(stream->login);
    DL_DELETE(stream->client->streams, stream);
    grpc.counters.streams--;
    gateway_buffer_release(&stream->output);
    free(stream->text);
    free(stream);
}

/* Returns what a callback returns. */
static int offence_add(struct client *client, unsigned count)
{
    client->offences += count;
    return client->offences > OFFENCES_MAX ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

/* ---- nghttp2's callbacks ---- */

static int on_frame_begin(nghttp2_session *http, const nghttp2_frame_hd *frame, void *user)
{
    (void)http;
    return offence_add(user, frame->type == NGHTTP2_PRIORITY || frame->type == NGHTTP2_SETTINGS);
}

static int on_headers_begin(nghttp2_session *http, const nghttp2_frame *frame, void *user)
{
    struct client *client = user;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    struct stream *stream = calloc(1, sizeof(*stream));
    if (!stream)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    stream->client = client;
    stream->id = frame->hd.stream_id;
    stream->deadline_ms = stream->patience_ms = NEVER;
    stream->moved_ms = now_ms();
    DL_APPEND(client->streams, stream);
    grpc.counters.streams++;
    grpc.counters.requests++;
    return nghttp2_session_set_stream_user_data(http, stream->id, stream);
}

static int on_header(nghttp2_session *http, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_bytes, const uint8_t *value, size_t value_bytes, uint8_t flags,
                     void *user)
{
    struct stream *stream = stream_of(user, frame->hd.stream_id);
    (void)http, (void)flags;
    if (!stream || stream->has_head)
        return offence_add(user, 1); /* a request has no trailers */
    size_t before = stream->head.bytes;
    head_add(&stream->head, name, name_bytes, value, value_bytes);
    return offence_add(user, LARGE_HEAD_COST *
                                 (unsigned)(stream->head.bytes / HEAD_BYTES - before / HEAD_BYTES));
}

static void head_end(struct stream *stream)
{
    struct problem problem = head_problem(&stream->head);
    stream->has_head = true;
    stream->patience_ms = now_ms() + grpc.timeout_ms;
    if (stream->head.has_timeout)
        stream->deadline_ms = now_ms() + stream->head.timeout_ms;
    if (problem.status != STATUS_OK)
        stream_fail(stream, problem.status,
                    problem.status == STATUS_UNAUTHENTICATED ? LEAT_EPERM : LEAT_OK, "%s",
                    problem.text);
}

static int on_frame(nghttp2_session *http, const nghttp2_frame *frame, void *user)
{
    struct stream *stream = stream_of(user, frame->hd.stream_id);
    if (!stream || nghttp2_session_get_stream_local_close(http, stream->id) == 1)
        return 0;
    if (frame->hd.type == NGHTTP2_RST_STREAM) /* a call that has been appended was real work */
        return offence_add(user, stream->number == 0);
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
        return 0;
    if (!stream->has_head)
        head_end(stream);
    stream->is_at_eof |= (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    stream->heard_ms = now_ms();
    if (stream->queue && stream->numbering.session) /* its requests wait, but the caller lives */
        session_hear(stream->numbering.session);
    if ((!stream->queue || stream->shared) && !stream->ignores_input)
        stream_park(stream, &grpc.due);
    return 0;
}

/* nghttp2 gives INTERNAL_ERROR as the reason for too many resets. */
static int on_frame_sent(nghttp2_session *http, const nghttp2_frame *frame, void *user)
{
    (void)http, (void)user;
    grpc.counters.floods += frame->hd.type == NGHTTP2_GOAWAY &&
                            (frame->goaway.error_code == NGHTTP2_ENHANCE_YOUR_CALM ||
                             frame->goaway.error_code == NGHTTP2_INTERNAL_ERROR);
    return 0;
}

static int on_invalid_frame(nghttp2_session *http, const nghttp2_frame *frame, int error,
                            void *user)
{
    (void)http, (void)frame, (void)error;
    return offence_add(user, 1);
}

static int on_data(nghttp2_session *http, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t length, void *user)
{
    struct client *client = user;
    struct stream *stream = stream_of(client, id);
    (void)flags;
    if (client->is_wide)
        (void)nghttp2_session_consume_connection(http, length);
    else
        client->withheld_bytes += length;
    if (!stream || stream->ignores_input)
        return 0;
    gateway_buffer_add(&stream->input, data, length);
    if (stream->input.has_failed) {
        stream_refuse(stream, LEAT_ENOMEM, NULL);
        return 0;
    }
    client->input_bytes += length;
    if (length >= MOVING_BYTES)
        client->moved_ms = now_ms();
    return 0;
}

static int on_stream_closed(nghttp2_session *http, int32_t id, uint32_t error, void *user)
{
    struct stream *stream = stream_of(user, id);
    (void)error;
    if (stream) {
        (void)nghttp2_session_set_stream_user_data(http, id, NULL);
        stream_free(stream);
    }
    return 0;
}

bool clients_start(void)
{
    if (nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&options) != 0)
        return false;
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, on_frame_begin);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_headers_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(callbacks, on_invalid_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    nghttp2_option_set_max_continuations(options, CONTINUATIONS_MAX);
    nghttp2_option_set_max_settings(options, SETTINGS_MAX);
    nghttp2_option_set_max_outbound_ack(options, OFFENCES_MAX);
    /* nghttp2 counts every reset, and forgives only once a second. So it needs that much more. */
    nghttp2_option_set_stream_reset_rate_limit(options, OFFENCES_MAX + OFFENCES_PER_SECOND,
                                               OFFENCES_PER_SECOND);
    return true;
}

void clients_stop(void)
{
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(options);
}

/* ---- nghttp2's memory ---- */

static void *memory_malloc(size_t bytes, void *user)
{
    (void)user;
    return malloc(bytes);
}

static void memory_free(void *memory, void *user)
{
    (void)user;
    free(memory);
}

static void *memory_calloc(size_t count, size_t bytes, void *user)
{
    (void)user;
    return calloc(count, bytes);
}

/* A quiet connection uses little of its buffer for frames, but the buffer gets the pages that a TLS
 * handshake has just used. They go back to the system. */
static void *memory_realloc(void *old, size_t bytes, void *user)
{
    (void)user;
    if (old || bytes < 4 * PAGE_BYTES)
        return realloc(old, bytes);
    uint8_t *memory = malloc(bytes);
    size_t skipped = -(uintptr_t)memory % PAGE_BYTES;
    if (memory)
        (void)madvise(memory + skipped, (bytes - skipped) / PAGE_BYTES * PAGE_BYTES, MADV_DONTNEED);
    return memory;
}

/* ---- the connection ---- */

void *client_open(struct gateway_connection *connection)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HEAD_BYTES},
    };
    static nghttp2_mem memory = {NULL, memory_malloc, memory_free, memory_calloc, memory_realloc};
    struct client *client = grpc.is_stopping ? NULL : calloc(1, sizeof(*client));
    if (!client ||
        nghttp2_session_server_new3(&client->http, callbacks, client, options, &memory) != 0) {
        free(client);
        return NULL;
    }
    client->connection = connection;
    DL_APPEND(grpc.clients, client);
    if (nghttp2_submit_settings(client->http, NGHTTP2_FLAG_NONE, settings,
                                sizeof(settings) / sizeof(settings[0])) != 0)
        gateway_abort(connection);
    client_touch(client);
    return client;
}

static void window_update(struct client *client)
{
    if (client->is_wide)
        return;
    client->is_wide = logins_are_valid(client);
    if (client->is_wide)
        (void)nghttp2_session_set_local_window_size(client->http, NGHTTP2_FLAG_NONE, 0,
                                                    CONNECTION_WINDOW);
    size_t kept = client->is_wide ? 0 : lesser(client->input_bytes, client->withheld_bytes);
    if (client->withheld_bytes > kept)
        (void)nghttp2_session_consume_connection(client->http, client->withheld_bytes - kept);
    client->withheld_bytes = kept;
}

/* False: nghttp2 has nothing to send. */
static bool frame_send(struct client *client)
{
    const uint8_t *data;
    ssize_t length = nghttp2_session_mem_send(client->http, &data);
    if (length < 0)
        gateway_abort(client->connection);
    if (length > 0)
        gateway_write(client->connection, data, (size_t)length);
    return length > 0;
}

static void client_send(struct client *client)
{
    window_update(client);
    while (!gateway_is_congested(client->connection) && frame_send(client))
        continue;
    if (!nghttp2_session_want_read(client->http) && !nghttp2_session_want_write(client->http))
        gateway_close(client->connection);
}

size_t client_input(void *session, const uint8_t *data, size_t length)
{
    struct client *client = session;
    ssize_t rc = nghttp2_session_mem_recv(client->http, data, length);
    if (rc < 0) {
        bool is_flood = client->offences > OFFENCES_MAX || rc == NGHTTP2_ERR_FLOODED ||
                        rc == NGHTTP2_ERR_TOO_MANY_CONTINUATIONS;
        (void)nghttp2_session_terminate_session(client->http, is_flood ? NGHTTP2_ENHANCE_YOUR_CALM
                                                                       : NGHTTP2_PROTOCOL_ERROR);
    }
    /* The queue has no DATA, and input stops at `spare_bytes`. So this is bounded. */
    while (nghttp2_session_get_outbound_queue_size(client->http) > 0 && frame_send(client))
        continue;
    if (rc < 0)
        gateway_close(client->connection);
    client_touch(client);
    return length;
}

void clients_send(void)
{
    while (grpc.due_clients) {
        struct client *client = grpc.due_clients;
        grpc.due_clients = client->next_due;
        client->is_due = false;
        client_send(client);
    }
}

void client_drained(void *session)
{
    client_touch(session);
}

bool client_has_login(void *session)
{
    return logins_are_valid(session);
}

size_t client_held_bytes(void *session)
{
    const struct client *client = session;
    const struct stream *stream;
    size_t bytes = client->input_bytes;
    DL_FOREACH (client->streams, stream)
        bytes += sizeof(*stream) + stream->output.length + stream->numbering.backlog.length +
                 (stream->shared ? shared_held_bytes(stream->shared) : 0);
    return bytes;
}

void client_tick(struct client *client)
{
    client->offences -= (unsigned)lesser(client->offences, OFFENCES_PER_SECOND * TICK_MS / 1000);
    requests_tick(client);
    calls_review(client, false);
}

void client_closed(void *session)
{
    struct client *client = session;
    struct stream *stream, *next;
    DL_FOREACH_SAFE (client->streams, stream, next)
        stream_free(stream);
    calls_review(client, true);
    logins_free(client);
    nghttp2_session_del(client->http);
    DL_DELETE(grpc.clients, client);
    if (client->is_due)
        LL_DELETE2(grpc.due_clients, client, next_due);
    free(client);
}
