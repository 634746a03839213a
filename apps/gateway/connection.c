/* SPDX-License-Identifier: Apache-2.0
 *
 * TCP connections. libuv's callbacks only store bytes and mark a connection as due. The loop's turn
 * (main.c) then gives input to the program and sends the output, with one write for each.
 *
 * A closing connection sends its output and a FIN, and discards input until the peer closes too.
 * Otherwise a reset could destroy the last reply. If the peer closes first, a program with
 * `is_working` still gets the remaining input, and its replies are sent for as long as they can be.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gateway_private.h"

#define READ_BYTES   (64u << 10) /* also the input limit while paused, and before a login */
#define TURN_BYTES   (1u << 20)  /* of a connection's input in one turn */
#define DIRECT_BYTES (64u << 10) /* of output that is worth a write of its own */
#define CLOSE_MS     5000u
#define REFUSALS_MAX 64u /* refused connections that linger */
#define KEEPALIVE_S  60u
#define WARNING_MS   60000u /* between two lines about --max-connections */
#define BACKLOG      1024

static uv_tcp_t listener;
static bool has_listener, is_stopping;
static struct gateway_connection *all, *due;
static uint64_t handle_count, last_id;
static bool needs_turn;

void connection_touch(struct gateway_connection *connection)
{
    needs_turn = true;
    if (connection->is_due || uv_is_closing((uv_handle_t *)&connection->tcp))
        return;
    connection->is_due = true;
    connection->next_due = due;
    due = connection;
}

bool connections_are_due(void)
{
    return needs_turn;
}

/* ---- closing ---- */

void gateway_close(struct gateway_connection *connection)
{
    if (!connection->is_closing)
        connection->deadline_ms = uv_now(gateway_loop()) + CLOSE_MS;
    connection->is_closing = true;
    connection_touch(connection);
}

void gateway_abort(struct gateway_connection *connection)
{
    connection->is_broken = true;
    gateway_close(connection);
}

/* The peer takes no more output. */
static void peer_lose(struct gateway_connection *connection)
{
    connection->is_deaf = true;
    connection_touch(connection);
    if (!gateway_program->is_working || connection->is_closing)
        gateway_abort(connection);
}

/* The peer has closed, and nothing is left to do for it. */
static bool is_finished(const struct gateway_connection *connection)
{
    if (!connection->is_at_eof)
        return false;
    return !connection->session || !gateway_program->is_working ||
           !(connection->login || (connection->has_input && !connection->is_paused) ||
             gateway_program->is_working(connection->session));
}

void gateway_review(struct gateway_connection *connection)
{
    if (connection->is_at_eof)
        connection_touch(connection);
}

static void session_end(struct gateway_connection *connection)
{
    void *session = connection->session;
    login_forget(connection);
    if (!session)
        return;
    connection->session = NULL;
    gateway_counters.connections--;
    gateway_program->closed(session);
}

static void on_closed(uv_handle_t *handle)
{
    struct gateway_connection *connection = handle->data;
    tls_close(connection);
    gateway_buffer_release(&connection->input);
    gateway_buffer_release(&connection->output);
    gateway_buffer_release(&connection->wire);
    gateway_buffer_release(&connection->flying);
    free(connection);
}

/* The connection has no session and is not in the list of due ones. */
static void connection_destroy(struct gateway_connection *connection)
{
    *connection->link = connection->next;
    if (connection->next)
        connection->next->link = connection->link;
    handle_count--;
    uv_close((uv_handle_t *)&connection->tcp, on_closed);
}

/* ---- input ---- */

size_t gateway_unsent_bytes(const struct gateway_connection *connection)
{
    return connection->output.length + connection->wire.length + connection->flying.length;
}

bool gateway_is_congested(const struct gateway_connection *connection)
{
    size_t bytes = gateway_unsent_bytes(connection);
    return bytes >= GATEWAY_OUTPUT_BYTES &&
           (bytes >= gateway_program->output_bytes || !gateway_is_logged_in(connection));
}

static size_t unread_bytes(const struct gateway_connection *connection)
{
    return connection->input.length - connection->consumed;
}

/* Its peer may be unable to read before it has written everything. */
static bool reads_ahead(const struct gateway_connection *connection)
{
    return gateway_program->ahead_bytes > 0 && gateway_is_congested(connection) &&
           gateway_is_logged_in(connection);
}

static bool takes_input(const struct gateway_connection *connection)
{
    return !connection->is_paused && !connection->login && !connection->is_closing &&
           (!gateway_is_congested(connection) ||
            gateway_unsent_bytes(connection) < GATEWAY_OUTPUT_BYTES + gateway_program->spare_bytes);
}

static void on_allocate(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    static char bytes[READ_BYTES];
    (void)handle, (void)suggested;
    *buffer = uv_buf_init(bytes, sizeof(bytes));
}

static void on_read(uv_stream_t *stream, ssize_t length, const uv_buf_t *buffer)
{
    struct gateway_connection *connection = stream->data;
    if (length == 0)
        return;
    connection_touch(connection);
    if (length < 0) {
        connection->is_at_eof = true;
        connection->is_reading = false;
        uv_read_stop(stream);
        if (length != UV_EOF)
            peer_lose(connection);
        return;
    }
    gateway_counters.received_bytes += (uint64_t)length;
    if (connection->is_closing)
        return;
    connection->has_input = true;
    if (!connection->tls)
        gateway_buffer_add(&connection->input, buffer->base, (size_t)length);
    else if (!tls_decrypt(connection, buffer->base, (size_t)length))
        gateway_close(connection);
    if (connection->input.has_failed)
        gateway_abort(connection);
    if (unread_bytes(connection) >= READ_BYTES) { /* the turn decides whether to read on */
        connection->is_reading = false;
        uv_read_stop(stream);
    }
}

static void reading_update(struct gateway_connection *connection)
{
    bool reads =
        !connection->is_at_eof &&
        (connection->is_closing || unread_bytes(connection) < READ_BYTES ||
         (reads_ahead(connection) && unread_bytes(connection) < gateway_program->ahead_bytes) ||
         (takes_input(connection) && !connection->has_input));
    if (reads == connection->is_reading)
        return;
    connection->is_reading = reads;
    if (!reads)
        uv_read_stop((uv_stream_t *)&connection->tcp);
    else if (uv_read_start((uv_stream_t *)&connection->tcp, on_allocate, on_read) != 0)
        gateway_abort(connection);
}

static void tls_begin(struct gateway_connection *connection)
{
    struct gateway_buffer early = connection->input;
    connection->wants_tls = false;
    connection->input = (struct gateway_buffer){0};
    if (!tls_open(connection) || !tls_decrypt(connection, early.bytes + connection->consumed,
                                              early.length - connection->consumed))
        gateway_close(connection);
    connection->consumed = 0;
    gateway_buffer_release(&early);
}

static void input_give(struct gateway_connection *connection)
{
    struct gateway_buffer *input = &connection->input;
    for (size_t given = 0;
         given < TURN_BYTES && connection->has_input && takes_input(connection);) {
        size_t length = unread_bytes(connection);
        size_t used = length == 0
                          ? 0
                          : gateway_program->input(connection->session,
                                                   input->bytes + connection->consumed, length);
        connection->consumed += used;
        given += used;
        if (connection->wants_tls)
            tls_begin(connection);
        else if (used == 0 && takes_input(connection))
            connection->has_input = false;
    }
    if (connection->consumed >=
        unread_bytes(connection)) { /* so that a byte moves once, on average */
        gateway_buffer_drop(input, connection->consumed);
        connection->consumed = 0;
    }
    if (!connection->has_input &&
        unread_bytes(connection) >=
            (gateway_is_logged_in(connection) ? *gateway_program->input_bytes : READ_BYTES))
        gateway_close(connection);
}

void connections_serve(void)
{
    for (struct gateway_connection *connection = due; connection;
         connection = connection->next_due) {
        if (connection->session && connection->was_congested && !connection->is_closing &&
            gateway_unsent_bytes(connection) == 0) {
            connection->was_congested = false;
            if (gateway_program->drained)
                gateway_program->drained(connection->session);
        }
        if (connection->session && connection->has_input)
            input_give(connection);
        if (is_finished(connection))
            gateway_close(connection);
        if (connection->is_closing)
            session_end(connection);
    }
}

void gateway_pause(struct gateway_connection *connection, bool paused)
{
    if (connection->is_paused && !paused) {
        connection->has_input = true;
        connection_touch(connection);
    }
    connection->is_paused = paused;
}

void gateway_start_tls(struct gateway_connection *connection)
{
    connection->wants_tls = true;
    gateway_buffer_add(&connection->wire, connection->output.bytes, connection->output.length);
    connection->output.length = 0;
}

/* ---- output ---- */

void gateway_write(struct gateway_connection *connection, const void *data, size_t length)
{
    if (connection->is_closing || connection->is_deaf)
        return;
    gateway_buffer_add(&connection->output, data, length);
    connection->was_congested |= gateway_is_congested(connection);
    if (!connection->is_due)
        connection_touch(connection);
}

void gateway_write_pieces(struct gateway_connection *connection, const uv_buf_t *pieces,
                          unsigned count)
{
    size_t bytes = 0, sent = 0;
    if (connection->is_closing || connection->is_deaf)
        return;
    for (unsigned i = 0; i < count; i++)
        bytes += pieces[i].len;
    if (bytes >= DIRECT_BYTES && !connection->tls && !connection->wants_tls &&
        !connection->output.has_failed && gateway_unsent_bytes(connection) == 0) {
        int rc = uv_try_write((uv_stream_t *)&connection->tcp, pieces, count);
        sent = rc > 0 ? (size_t)rc : 0; /* output_send meets an error again */
        gateway_counters.sent_bytes += sent;
    }
    (void)gateway_buffer_reserve(&connection->output, bytes - sent);
    for (unsigned i = 0; i < count; i++) {
        size_t skipped = sent < pieces[i].len ? sent : pieces[i].len;
        gateway_write(connection, pieces[i].base + skipped, pieces[i].len - skipped);
        sent -= skipped;
    }
}

static void on_written(uv_write_t *write, int status)
{
    struct gateway_connection *connection = write->handle->data;
    gateway_buffer_drop(&connection->flying, connection->flying.length);
    if (status != 0)
        peer_lose(connection);
    connection_touch(connection);
}

static bool output_send(struct gateway_connection *connection)
{
    uv_stream_t *stream = (uv_stream_t *)&connection->tcp;
    if (connection->output.has_failed || (connection->tls && !tls_encrypt(connection)) ||
        connection->wire.has_failed)
        return false;
    struct gateway_buffer *source = connection->tls ? &connection->wire : &connection->output;
    if (source->length == 0 || connection->flying.length > 0)
        return true;
    gateway_counters.sent_bytes += source->length;
    uv_buf_t rest = {.base = (char *)source->bytes, .len = source->length};
    int sent = uv_try_write(stream, &rest, 1);
    if (sent < 0 && sent != UV_EAGAIN) {
        peer_lose(connection);
        return true;
    }
    if (sent > 0 && (size_t)sent == source->length) {
        gateway_buffer_drop(source, source->length);
        return true;
    }
    rest.base += sent > 0 ? sent : 0;
    rest.len -= sent > 0 ? (size_t)sent : 0;
    struct gateway_buffer spare = connection->flying;
    connection->flying = *source;
    *source = spare;
    return uv_write(&connection->write, stream, &rest, 1, on_written) == 0;
}

/* Whether connections_serve has something to do for it. */
static bool needs_serving(const struct gateway_connection *connection)
{
    return connection->session &&
           (connection->is_closing || is_finished(connection) ||
            (connection->has_input && takes_input(connection)) ||
            (connection->was_congested && gateway_unsent_bytes(connection) == 0));
}

static void connection_send(struct gateway_connection *connection)
{
    if (!connection->is_broken && !connection->is_shut && !connection->is_deaf &&
        !output_send(connection))
        connection->is_broken = connection->is_closing = true;
    if (connection->is_deaf) {
        gateway_buffer_release(&connection->output);
        gateway_buffer_release(&connection->wire);
        connection->is_broken |= connection->is_closing;
    }
    bool is_sent = connection->wire.length + connection->flying.length == 0 &&
                   (connection->tls || connection->output.length == 0);
    if (!connection->session && !connection->is_due &&
        (connection->is_broken || (is_sent && connection->is_at_eof))) {
        connection_destroy(connection);
        return;
    }
    if (!connection->session && is_sent && !connection->is_shut) {
        connection->is_shut = true;
        (void)uv_shutdown(&connection->shutdown, (uv_stream_t *)&connection->tcp, NULL);
    }
    reading_update(connection);
    if (needs_serving(connection))
        connection_touch(connection);
}

void connections_send(void)
{
    struct gateway_connection *list = due;
    due = NULL;
    needs_turn = false;
    while (list) {
        struct gateway_connection *connection = list;
        list = connection->next_due;
        connection->is_due = false;
        connection_send(connection);
    }
}

/* ---- accepting ---- */

static void refusal_note(const struct gateway_connection *connection)
{
    static uint64_t warned_ms;
    if (gateway_counters.refused++ > 0 && uv_now(gateway_loop()) - warned_ms < WARNING_MS)
        return;
    warned_ms = uv_now(gateway_loop());
    gateway_say("refused a connection from %s: all %llu of --max-connections are in use",
                connection->peer, (unsigned long long)gateway_settings.connections_max);
}

static void connection_greet(struct gateway_connection *connection)
{
    struct sockaddr_storage peer;
    int peer_bytes = sizeof(peer);
    (void)uv_tcp_nodelay(&connection->tcp, 1);
    (void)uv_tcp_keepalive(&connection->tcp, 1, KEEPALIVE_S);
    if (uv_tcp_getpeername(&connection->tcp, (struct sockaddr *)&peer, &peer_bytes) == 0)
        (void)uv_ip_name((struct sockaddr *)&peer, connection->peer, sizeof(connection->peer));
    connection->id = ++last_id;
    connection->deadline_ms = uv_now(gateway_loop()) + gateway_settings.timeout_ms;
    bool is_tls = gateway_has_tls() && !gateway_program->starts_tls;
    if (gateway_counters.connections >= gateway_settings.connections_max) {
        refusal_note(connection);
        if (!is_tls)
            gateway_write(connection, gateway_program->busy, gateway_program->busy_bytes);
        connection->is_at_eof = handle_count > gateway_settings.connections_max + REFUSALS_MAX;
    } else if (!is_tls || tls_open(connection)) {
        login_greet(connection);
        connection->session = gateway_program->opened(connection);
    }
    gateway_counters.connections += connection->session != NULL;
    gateway_counters.accepted += connection->session != NULL;
    if (!connection->session)
        gateway_close(connection);
    connection_touch(connection);
}

static void on_connection(uv_stream_t *server, int status)
{
    if (status != 0 || is_stopping)
        return;
    struct gateway_connection *connection = calloc(1, sizeof(*connection));
    if (!connection) {
        gateway_fail("out of memory for a connection");
        return;
    }
    (void)uv_tcp_init(gateway_loop(), &connection->tcp);
    connection->tcp.data = connection;
    connection->next = all;
    connection->link = &all;
    if (all)
        all->link = &connection->next;
    all = connection;
    handle_count++;
    if (uv_accept(server, (uv_stream_t *)&connection->tcp) == 0)
        connection_greet(connection);
    else
        gateway_abort(connection);
}

static bool listen_failed(const char *reason)
{
    gateway_say("cannot listen at %s: %s; give --listen a free port at an address of this host",
                gateway_settings.listen, reason);
    return false;
}

/* libuv would report a port that is in use only at uv_listen, after the log is replayed. */
bool connections_bind(void)
{
    const struct sockaddr_storage *address = &gateway_settings.address;
    const int yes = 1;
    int descriptor = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return listen_failed(strerror(errno));
    (void)uv_tcp_init(gateway_loop(), &listener);
    has_listener = true;
    if (uv_tcp_open(&listener, descriptor) != 0 ||
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) != 0 ||
        bind(descriptor, (const struct sockaddr *)address, sizeof(*address)) != 0)
        return listen_failed(strerror(errno));
    return true;
}

bool connections_listen(void)
{
    int rc = uv_listen((uv_stream_t *)&listener, BACKLOG, on_connection);
    return rc == 0 || listen_failed(uv_strerror(rc));
}

struct gateway_address gateway_local_address(const struct gateway_connection *connection)
{
    struct gateway_address local = {0};
    struct sockaddr_storage address = {0};
    int bytes = sizeof(address);
    if (uv_tcp_getsockname(connection ? &connection->tcp : &listener, (struct sockaddr *)&address,
                           &bytes) != 0)
        return local;
    const struct in6_addr *ipv6 = &((struct sockaddr_in6 *)&address)->sin6_addr;
    if (address.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(ipv6)) /* an IPv4 client of [::] */
        (void)uv_inet_ntop(AF_INET, ipv6->s6_addr + 12, local.host, sizeof(local.host));
    else
        (void)uv_ip_name((struct sockaddr *)&address, local.host, sizeof(local.host));
    local.port = ntohs(((struct sockaddr_in *)&address)->sin_port);
    return local;
}

/* ---- limits of time and memory ---- */

void gateway_overflow(struct gateway_connection *connection, const char *reason)
{
    if (connection->is_broken)
        return;
    gateway_say("closed the connection from %s: %s", connection->peer, reason);
    gateway_counters.overflows++;
    gateway_abort(connection);
}

static void memory_sweep(uint64_t limit_bytes)
{
    for (;;) {
        struct gateway_connection *largest = NULL;
        uint64_t total_bytes = 0, largest_bytes = 0;
        for (struct gateway_connection *each = all; each; each = each->next) {
            if (each->is_broken)
                continue;
            uint64_t bytes = each->input.length + gateway_unsent_bytes(each);
            if (each->session && gateway_program->held_bytes)
                bytes += gateway_program->held_bytes(each->session);
            total_bytes += bytes;
            if (bytes > largest_bytes) {
                largest = each;
                largest_bytes = bytes;
            }
        }
        if (!largest || total_bytes <= limit_bytes)
            return;
        gateway_overflow(largest, "all connections together exceed --client-memory");
    }
}

static void progress_sweep(struct gateway_connection *connection, uint64_t now_ms)
{
    size_t left_bytes = gateway_unsent_bytes(connection) - connection->flying.length +
                        uv_stream_get_write_queue_size((uv_stream_t *)&connection->tcp);
    if (connection->is_closing && left_bytes != connection->left_bytes)
        connection->deadline_ms = now_ms + CLOSE_MS;
    if (left_bytes != connection->left_bytes || connection->is_reading)
        connection->moved_ms = now_ms;
    connection->left_bytes = left_bytes;
    if (!connection->is_closing && reads_ahead(connection) &&
        unread_bytes(connection) >= gateway_program->ahead_bytes &&
        now_ms - connection->moved_ms >= gateway_settings.timeout_ms)
        gateway_overflow(connection, "its buffers are full, and it reads no replies");
}

void connections_sweep(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    for (struct gateway_connection *connection = all; connection; connection = connection->next) {
        progress_sweep(connection, now_ms);
        if (!connection->is_closing &&
            (gateway_is_logged_in(connection) || connection->login || connection->checks > 0))
            connection->deadline_ms = now_ms + gateway_settings.timeout_ms;
        else if (now_ms >= connection->deadline_ms)
            gateway_abort(connection);
    }
    if (gateway_program->memory_bytes)
        memory_sweep(*gateway_program->memory_bytes);
}

void connections_stop(void)
{
    is_stopping = true;
    if (has_listener)
        uv_close((uv_handle_t *)&listener, NULL);
    for (struct gateway_connection *connection = all; connection; connection = connection->next)
        session_end(connection);
    while (all) {
        if (!all->is_broken && !all->is_shut && !all->is_deaf)
            (void)output_send(all);
        connection_destroy(all);
    }
    due = NULL;
}

bool gateway_is_tls(const struct gateway_connection *connection)
{
    return connection->tls != NULL;
}

uint64_t gateway_connection_id(const struct gateway_connection *connection)
{
    return connection->id;
}

const char *gateway_peer(const struct gateway_connection *connection)
{
    return connection->peer;
}
