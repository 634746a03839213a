/* SPDX-License-Identifier: Apache-2.0
 *
 * leat_tail without waiting. The node answers one request at a time on a connection, so each query
 * that is out has a connection of its own. A later query of any log uses that again.
 * Tests: tests/apps/test_service.py.
 */
#include <sys/epoll.h>
#include <unistd.h>

#include "client_private.h"

void client_tail_close(struct leat_client *client, struct client_log *log)
{
    if (log->tail.is_connected && client->wake >= 0 && !client_is_forked(client))
        (void)epoll_ctl(client->wake, EPOLL_CTL_DEL, log->tail.socket, NULL);
    if (log->tail.is_connected)
        close(log->tail.socket);
    log->tail = (struct client_tail){0};
}

void leat_tail_cancel(struct leat_client *client, uint32_t log_id)
{
    struct client_log *log = client_log_find(client, log_id);
    if (log)
        client_tail_close(client, log);
}

/* A node takes few connections, and a client may ask about thousands of logs. */
static void tail_adopt_idle(struct leat_client *client, struct client_log *log)
{
    for (uint32_t i = 0; i < client->log_count && !log->tail.is_connected; i++) {
        struct client_tail *idle = &client->logs[i].tail;
        if (idle->is_connected && idle->deadline_ns == 0) {
            log->tail = *idle;
            *idle = (struct client_tail){0};
        }
    }
}

static int tail_send(struct leat_client *client, struct client_log *log, enum leat_ack level)
{
    struct leat_control_request request = client_request(LEAT_CONTROL_TAIL, log->log_id);
    request.node_id = (uint32_t)level;
    tail_adopt_idle(client, log);
    if (log->tail.is_connected && client_send(log->tail.socket, &request) == LEAT_OK)
        return LEAT_OK;
    client_tail_close(client, log);
    int descriptor = client_connect(client->path);
    if (descriptor < 0)
        return descriptor;
    log->tail = (struct client_tail){.is_connected = true, .socket = descriptor};
    return client_send(descriptor, &request);
}

int leat_tail_start(struct leat_client *client, uint32_t log_id, enum leat_ack level)
{
    uint32_t place;
    if (level != LEAT_ACK_DURABLE && level != LEAT_ACK_REPLICATED)
        return LEAT_EINVAL;
    int rc = client_log(client, log_id, &place);
    if (rc != LEAT_OK)
        return rc;
    if (client->state != CLIENT_UP) /* a restored node is noticed only by attaching */
        return LEAT_EAGAIN;
    struct client_log *log = &client->logs[place];
    if (log->tail.deadline_ns != 0) /* its answer would be taken for this query's */
        client_tail_close(client, log);
    rc = tail_send(client, log, level);
    struct epoll_event event = {.events = EPOLLIN};
    if (rc == LEAT_OK && client->wake >= 0 &&
        epoll_ctl(client->wake, EPOLL_CTL_ADD, log->tail.socket, &event) != 0)
        rc = LEAT_ESYSTEM;
    if (rc != LEAT_OK) {
        client_tail_close(client, log);
        return rc;
    }
    log->tail.deadline_ns = client_now_ns() + CLIENT_TAIL_NS;
    if (client->is_nonblocking)
        client_remind(client, log->tail.deadline_ns);
    return LEAT_OK;
}

int leat_tail_poll(struct leat_client *client, uint32_t log_id, uint64_t *ret_position,
                   uint64_t *ret_offset)
{
    struct client_reply reply;
    if (client_is_forked(client))
        return LEAT_EFORK;
    struct client_log *log = client_log_find(client, log_id);
    if (!log || log->tail.deadline_ns == 0)
        return LEAT_EINVAL;
    int rc = client_receive(log->tail.socket, LEAT_CONTROL_TAIL, &reply, NULL);
    if (rc == LEAT_EAGAIN && client_now_ns() < log->tail.deadline_ns)
        return 0;
    if (rc != LEAT_OK) {
        client_tail_close(client, log);
        return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
    }
    if (client->wake >= 0) /* or it would stay readable once the node closes it */
        (void)epoll_ctl(client->wake, EPOLL_CTL_DEL, log->tail.socket, NULL);
    log->tail.deadline_ns = 0;
    if (reply.head.error != LEAT_OK)
        return reply.head.error;
    if (ret_position)
        *ret_position = reply.head.position;
    if (ret_offset)
        *ret_offset = reply.head.offset;
    return 1;
}
