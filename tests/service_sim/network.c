/* SPDX-License-Identifier: Apache-2.0
 *
 * The caller's end of a connection. Bytes arrive in pieces of any size. See network.h.
 */
#include "network.h"

#include <stdlib.h>

#include "remote/http.h"

struct network network;

/* ---- gateways.h ---- */

bool gateways_resolve(const struct gateways *list, struct endpoints *ret_endpoints, char *why)
{
    why[0] = 0;
    world_sleep(random_below(SECOND / 10));
    ret_endpoints->count = list->name_count;
    for (unsigned i = 0; i < list->name_count; i++) {
        unsigned node = ((unsigned)(list->names[i].text[0] - '0') + network.moved_by) % NODES;
        ret_endpoints->items[i] = (struct endpoint){.name = &list->names[i], .address_bytes = node};
    }
    return true;
}

int gateways_init(struct gateways *list, const struct leat_caller_remote_options *options,
                  char *why)
{
    list->name_count = (unsigned)strlen(options->gateways);
    list->names = calloc(list->name_count, sizeof(*list->names));
    for (unsigned i = 0; i < list->name_count; i++)
        list->names[i].text[0] = options->gateways[i];
    return gateways_resolve(list, &list->endpoints, why) ? LEAT_OK : LEAT_ENONODE;
}

void gateways_release(struct gateways *list)
{
    free(list->names);
}

int login_init(struct login *login, const char *user, const char *password, char *why)
{
    why[0] = 0;
    if (user)
        *login = (struct login){strdup(user), strdup(password), strdup(user)};
    return LEAT_OK;
}

void secret_free(char *secret)
{
    free(secret);
}

void login_release(struct login *login)
{
    free(login->user);
    free(login->password);
    free(login->authorization);
}

/* ---- http.h ---- */

static struct connection *connection_of(const struct uplink *link)
{
    return (struct connection *)link->http;
}

static size_t bytes_move(struct queue *from, struct queue *to, size_t most)
{
    size_t bytes = lesser(queue_bytes(from), most);
    if (bytes > 0)
        memcpy(queue_add_exactly(to, bytes), queue_at(from, from->head_pos), bytes);
    from->head_pos += bytes;
    return bytes;
}

int http_open(struct uplink *link, const struct endpoint *endpoint, char *why)
{
    struct gateway *gateway = gateways[endpoint->address_bytes];
    struct connection *connection = malloc(sizeof(*connection));
    *connection = (struct connection){.gateway = gateway,
                                      .descriptor = world_pair(&gateway->program),
                                      .window_bytes = HTTP_WINDOW_BYTES};
    link->http = (struct nghttp2_session *)connection;
    if (gateway->program.is_dead)
        return remote_explain(why, LEAT_ENONODE, "Connection refused");
    connection->next = gateway->connections;
    gateway->connections = connection;
    link->transport.descriptor = connection->descriptor;
    network.connections++;
    return http_ping(link) ? LEAT_OK : LEAT_ENOMEM;
}

void http_close(struct uplink *link)
{
    struct connection *connection = connection_of(link);
    if (connection) {
        connection->is_closed = true;
        connection->is_lost |= one_in(4);      /* the gateway does not learn of it */
        system_signal(connection->descriptor); /* as a shutdown wakes whoever polls it */
        system_signal(connection->gateway->wake);
    }
    link->http = NULL;
    link->transport = (struct transport){.descriptor = -1};
}

bool http_ping(struct uplink *link)
{
    struct connection *connection = connection_of(link);
    *(network.has_proxy ? &connection->has_pong : &connection->has_ping) = true;
    system_signal(network.has_proxy ? connection->descriptor : connection->gateway->wake);
    return true;
}

void http_read(struct uplink *link)
{
    struct connection *connection = connection_of(link);
    struct uplink_stream *stream = connection->stream;
    world_clear(connection->descriptor);
    link->has_more = false;
    if (connection->gateway->program.is_dead)
        uplink_fail(link, LEAT_ENONODE, "it has closed the connection");
    if (connection->is_lost || link->error != LEAT_OK)
        return;
    size_t most = lesser(connection->window_bytes, one_in(4) ? random_between(1, 60) : SIZE_MAX);
    size_t bytes = stream ? bytes_move(&connection->responses, &stream->received, most) : 0;
    connection->window_bytes -= bytes;
    link->transport.has_progressed |= bytes > 0 || connection->has_pong;
    link->has_settings |= connection->has_pong;
    link->has_more = queue_bytes(&connection->responses) > 0 && connection->window_bytes > 0;
    connection->has_pong = false;
    paths_reached[PATH_remote_window_closed] += connection->window_bytes == 0;
    /* A gateway resets a stream whose failure would wait behind a closed window. */
    if (!stream || !connection->has_ended || link->has_more ||
        (queue_bytes(&connection->responses) > 0 && connection->status == 0))
        return;
    stream->has_ended = true;
    stream->status = connection->status;
    stream->error = connection->error;
}

void http_flush(struct uplink *link)
{
    struct connection *connection = connection_of(link);
    size_t room = HTTP_WINDOW_BYTES - lesser(queue_bytes(&connection->requests), HTTP_WINDOW_BYTES);
    if (connection->stream &&
        bytes_move(&connection->stream->unsent, &connection->requests, room) > 0)
        system_signal(connection->gateway->wake);
}

void http_start(struct uplink *link, struct uplink_stream *stream, const struct http_head *head)
{
    struct connection *connection = connection_of(link);
    REQUIRE(!connection->stream && !stream->is_unary, "model", "a connection has one stream");
    stream->id = 1;
    connection->stream = stream;
    connection->is_shared = strcmp(head->path, "/leat.v1.Services/Sessions") == 0;
    connection->user = head->authorization ? (uint32_t)strtoul(head->authorization, NULL, 10) : 0;
    connection->token = head->token ? strtoull(head->token, NULL, 10) : 0;
}

void http_resume(struct uplink *link, const struct uplink_stream *stream)
{
    (void)link, (void)stream;
}

void http_credit(struct uplink *link, const struct uplink_stream *stream, size_t bytes)
{
    struct connection *connection = connection_of(link);
    (void)stream;
    connection->window_bytes += bytes;
    if (queue_bytes(&connection->responses) > 0)
        system_signal(connection->descriptor);
}
