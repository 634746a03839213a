/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection's rings and its end. attach.c makes connections; any part of the library may find
 * that one has ended. Nothing here blocks.
 *
 * The end is noticed by the socket (looked at every CLIENT_LOOK_NS, no oftener: a system call) or
 * by the `closed` word.
 */
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client_private.h"

/* ---- mappings ---- */

static size_t client_region_bytes(const struct leat_client *client)
{
    return LEAT_RING_HEADER_BYTES + client->ring_bytes;
}

static size_t node_region_bytes(const struct leat_client *client)
{
    return LEAT_RING_HEADER_BYTES + client->table_count * sizeof(struct leat_completion);
}

void client_rings_unmap(const struct leat_client *client, struct client_rings *rings)
{
    if (rings->shared)
        munmap(rings->shared, client_region_bytes(client));
    if (rings->answers)
        munmap((void *)rings->answers, node_region_bytes(client));
    if (rings->doorbells.are_open) {
        close(rings->doorbells.worker_fd);
        close(rings->doorbells.own_fd);
    }
    memset(rings, 0, sizeof(*rings));
}

static size_t file_bytes(int descriptor)
{
    struct stat status;
    return descriptor >= 0 && fstat(descriptor, &status) == 0 ? (size_t)status.st_size : 0;
}

static void *map_region(int descriptor, size_t bytes, int protection)
{
    void *map = mmap(NULL, bytes, protection, MAP_SHARED | MAP_POPULATE, descriptor, 0);
    return map == MAP_FAILED ? NULL : map;
}

int client_rings_map(const struct leat_client *client, const int descriptors[2],
                     struct client_rings *ret_rings)
{
    /* A ring on demand is mapped beyond its file's end, which keeps the extension's place. */
    size_t bytes = file_bytes(descriptors[0]);
    bool is_on_demand = client->is_on_demand && bytes < client_region_bytes(client) &&
                        bytes == LEAT_RING_HEADER_BYTES + LEAT_RING_RESIDENT_BYTES;
    struct client_rings rings = {
        .extension = {.wrap_bytes = is_on_demand ? EXTENSION_WRAP_BYTES : client->ring_bytes,
                      .due_ns = UINT64_MAX}};
    if ((!is_on_demand && bytes != client_region_bytes(client)) ||
        file_bytes(descriptors[1]) != node_region_bytes(client))
        return LEAT_EPROTO;
    rings.shared = map_region(descriptors[0], client_region_bytes(client), PROT_READ | PROT_WRITE);
    rings.answers = map_region(descriptors[1], node_region_bytes(client), PROT_READ);
    if (!rings.shared || !rings.answers || rings.answers->ring_bytes != client->ring_bytes ||
        rings.answers->completion_count != client->table_count) {
        client_rings_unmap(client, &rings);
        return LEAT_EPROTO;
    }
    rings.records = (uint8_t *)rings.shared + LEAT_RING_HEADER_BYTES;
    rings.completions = (const void *)((const uint8_t *)rings.answers + LEAT_RING_HEADER_BYTES);
    *ret_rings = rings;
    return LEAT_OK;
}

/* ---- the end of a connection ---- */

static bool is_final(int error)
{
    return error == LEAT_EPROTO || error == LEAT_EPERM || error == LEAT_EVERSION ||
           error == LEAT_EINVAL || error == LEAT_ERESTORED;
}

/* A child that lives on holds the descriptor too, so closing ours is no end: the node would keep
 * this client's place, and the epoll set would stay readable. In the child it is the parent's
 * connection. */
void client_socket_close(struct leat_client *client)
{
    if (client->socket >= 0 && !client_is_forked(client)) {
        if (client->wake >= 0)
            (void)epoll_ctl(client->wake, EPOLL_CTL_DEL, client->socket, NULL);
        (void)shutdown(client->socket, SHUT_RDWR);
    }
    if (client->socket >= 0)
        close(client->socket);
    client->socket = -1;
}

void client_disconnect(struct leat_client *client)
{
    client_socket_close(client);
    client_rings_unmap(client, &client->fresh);
    client->state = CLIENT_DOWN;
}

void client_hang_up(struct leat_client *client, int error, uint64_t now_ns)
{
    if (client->state == CLIENT_FAILED)
        return;
    client_disconnect(client);
    client->error = error;
    client->refusal[0] = 0;
    client->backoff_ns = client->backoff_ns == 0 ? CLIENT_BACKOFF_FIRST_NS : 2 * client->backoff_ns;
    if (client->backoff_ns > CLIENT_BACKOFF_LAST_NS)
        client->backoff_ns = CLIENT_BACKOFF_LAST_NS;
    client->retry_ns = now_ns + client->backoff_ns;
    if (is_final(error)) {
        client->state = CLIENT_FAILED;
        client_end_all(client, error, now_ns);
    }
}

bool client_node_is_gone(const struct leat_client *client)
{
    struct pollfd look = {.fd = client->socket, .events = POLLRDHUP};
    return poll(&look, 1, 0) > 0 && (look.revents & (POLLRDHUP | POLLHUP | POLLERR));
}

void client_look(struct leat_client *client, uint64_t now_ns)
{
    int64_t closed = (int64_t)client_load(&client->rings.answers->closed.value);
    if (closed < 0) {
        client_hang_up(client, (int)closed, now_ns);
        return;
    }
    if (now_ns - client->looked_ns < CLIENT_LOOK_NS)
        return;
    client->looked_ns = now_ns;
    if (client_node_is_gone(client))
        client_hang_up(client, LEAT_ECLOSED, now_ns);
}

void client_check_expiry(struct leat_client *client, uint64_t now_ns)
{
    uint64_t unseen_ns = now_ns - client->looked_ns; /* since the connection was last seen up */
    /* only the old session can tell that appends acknowledged from memory were lost */
    if (unseen_ns < CLIENT_LOOK_NS || client->identity != CLIENT_ID_GOOD ||
        client->acked_replicated || client->claimed)
        return;
    if (client->rings.answers && client_load(&client->rings.answers->session_closed) != 0) {
        client->identity = CLIENT_ID_SPENT;
        return;
    }
    if (client->expire_ns == 0 || unseen_ns < client->expire_ns)
        return;
    if (client->state == CLIENT_UP)
        client_look(client, now_ns);
    for (uint32_t i = 0; client->state != CLIENT_UP && i < client->log_count; i++) {
        if (client->logs[i].next_sequence > 1)
            client->identity = CLIENT_ID_SPENT;
    }
}
