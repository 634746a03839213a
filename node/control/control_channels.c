/* SPDX-License-Identifier: Apache-2.0
 *
 * Sets up channels (leat/channel.h, SD5). A listener is one end of a pair of sockets, and the node
 * keeps the other. It keeps nothing of a channel. A worker reports the rights of the user who asks,
 * and then those of the chosen listener, which may have been revoked.
 * Control thread. Tests: tests/apps/test_service_channels.py.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "control_private.h"
#include "leat/channel.h"
#include "open_files.h"

/* Descriptors that wait in a socket count against the sender's RLIMIT_NOFILE. With a send buffer of
 * this size, a stopped listener holds about a twelfth of the limit. */
#define BACKLOG_BYTES_PER_FILE 16u
#define BACKLOG_FILES_MAX      12288u

/* ---- listeners ---- */

static void listener_drop(struct node_control *control, struct channel_listener *listener)
{
    LEAT_ASSERT(listener < control->listeners + control->listener_count);
    close(listener->descriptor);
    *listener = control->listeners[--control->listener_count];
}

void channels_prune(struct node_control *control)
{
    for (uint32_t i = control->listener_count; i-- > 0;) {
        struct pollfd state = {.fd = control->listeners[i].descriptor};
        if (control->stopping || poll(&state, 1, 0) > 0)
            listener_drop(control, &control->listeners[i]);
    }
}

static bool listener_fits(const struct node_control *control, const struct node_user *user)
{
    uint32_t own = 0, left = CONTROL_LISTENERS_MAX - control->listener_count;
    for (uint32_t i = 0; i < control->listener_count; i++)
        own += control->listeners[i].user.uid == user->uid;
    return user->operates ? left > 0
                          : own < CONTROL_LISTENERS_PER_UID_MAX && left > CONTROL_LISTENERS_KEPT;
}

static int listener_add(struct node_control *control, const struct control_connection *connection,
                        struct reply *reply)
{
    uint32_t files = open_files_budget(control->config).limit;
    if (files == 0 || files > BACKLOG_FILES_MAX)
        files = BACKLOG_FILES_MAX;
    const int backlog_bytes = (int)(files * BACKLOG_BYTES_PER_FILE);
    int pair[2];
    channels_prune(control);
    if (!listener_fits(control, &connection->user) || !limit_allows_listener(control) ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0)
        return LEAT_EQUOTA;
    (void)shutdown(pair[0], SHUT_RD);
    (void)setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &backlog_bytes, sizeof(backlog_bytes));
    LEAT_ASSERT(control->listener_count < CONTROL_LISTENERS_MAX);
    control->listeners[control->listener_count++] =
        (struct channel_listener){.descriptor = pair[0],
                                  .log_id = connection->request.head.log_id,
                                  .id = ++control->listener_clock,
                                  .user = connection->user};
    reply->descriptors[reply->descriptor_count++] = pair[1];
    return LEAT_OK;
}

/* Finds the log's listener whose turn it is. */
static int listener_choose(struct node_control *control,
                           const struct control_connection *connection,
                           struct channel_listener **ret_listener)
{
    struct channel_listener *next = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < control->listener_count; i++) {
        struct channel_listener *listener = &control->listeners[i];
        if (listener->log_id != connection->request.head.log_id)
            continue;
        count++;
        if (!next || listener->turn < next->turn)
            next = listener;
    }
    if (!next)
        return LEAT_ENOTFOUND;
    if (connection->full_listeners >= count)
        return LEAT_EQUOTA;
    *ret_listener = next;
    return LEAT_OK;
}

static struct channel_listener *listener_find(struct node_control *control, uint64_t id)
{
    for (uint32_t i = 0; i < control->listener_count; i++) {
        if (control->listeners[i].id == id)
            return &control->listeners[i];
    }
    return NULL;
}

/* ---- channels ---- */

static int channel_memory(uint64_t bytes)
{
    int memory = memfd_create("leat-channel", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (memory < 0 || (ftruncate(memory, (off_t)bytes) == 0 &&
                       fcntl(memory, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0))
        return memory;
    close(memory);
    return -1;
}

/* Sends one side to the listener, and puts the other into `reply`. LEAT_ECLOSED: the listener has
 * gone. LEAT_EQUOTA: it has no room, or the node has no descriptors. */
static int channel_offer(const struct node_control *control,
                         const struct control_connection *connection, int listener,
                         struct reply *reply)
{
    const struct leat_control_request *request = &connection->request.head;
    int pair[2], memory = channel_memory(request->ring_bytes);
    if (memory < 0)
        return LEAT_EQUOTA;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        close(memory);
        return LEAT_EQUOTA;
    }
    struct reply side = {.position = request->ring_bytes,
                         .offset = connection->user.operates ? 0 : connection->user.uid,
                         .text = (const char *)&request->client,
                         .text_bytes = sizeof(request->client),
                         .descriptors = {memory, pair[0]},
                         .descriptor_count = 2};
    int error = reply_send_to(control, listener, LEAT_CONTROL_CONNECT, &side);
    close(pair[0]);
    side.descriptors[1] = pair[1];
    if (error == 0) {
        *reply = side;
        return LEAT_OK;
    }
    close(memory);
    close(pair[1]);
    return error == EPIPE || error == ECONNRESET ? LEAT_ECLOSED : LEAT_EQUOTA;
}

/* Returns whether the chosen listener has got the channel. */
static bool chosen_takes(struct node_control *control, struct control_connection *connection,
                         bool may_listen, struct reply *reply)
{
    struct channel_listener *listener = listener_find(control, connection->chosen.id);
    if (!listener)
        return false;
    int rc =
        may_listen ? channel_offer(control, connection, listener->descriptor, reply) : LEAT_ECLOSED;
    if (rc == LEAT_ECLOSED)
        listener_drop(control, listener);
    connection->full_listeners += rc == LEAT_EQUOTA;
    return rc == LEAT_OK;
}

/* ---- requests ---- */

static int rights_ask(struct node_control *control, struct control_connection *connection,
                      const struct node_user *user)
{
    uint32_t log_id = connection->request.head.log_id;
    LEAT_ASSERT(!connection->queued);
    connection->command =
        (struct node_command){.kind = NODE_COMMAND_LOG,
                              .log_id = log_id,
                              .uid = user->operates ? NODE_ADMIN_OPERATOR : user->uid,
                              .user = user,
                              .descriptor = -1,
                              .text = connection->line,
                              .text_bytes = sizeof(connection->line)};
    connection->queued = node_commands_push(control->queues[log_id % control->config->worker_count],
                                            &connection->command);
    if (!connection->queued)
        return LEAT_EAGAIN;
    connection->state = CONTROL_BUSY;
    return LEAT_OK;
}

static int rights_check(const struct node_command *command, enum leat_access_verb verb)
{
    return command->error != LEAT_OK || (command->ret_offset & verb) ? command->error
                                                                     : LEAT_EACCESS;
}

bool channel_serve(struct node_control *control, struct control_connection *connection)
{
    uint64_t bytes = connection->request.head.ring_bytes;
    connection->full_listeners = 0;
    int rc = connection->kind == LEAT_CONTROL_CONNECT && (bytes == 0 || bytes > LEAT_CHANNEL_BYTES)
                 ? LEAT_EINVAL
                 : rights_ask(control, connection, &connection->user);
    control->refused_requests += rc == LEAT_EINVAL;
    return rc == LEAT_OK || reply_send(control, connection, &(struct reply){.error = rc});
}

static int channel_step(struct node_control *control, struct control_connection *connection,
                        struct reply *reply)
{
    const struct node_command *command = &connection->command;
    bool listens = connection->kind == LEAT_CONTROL_LISTEN;
    int rc;
    if (command->user == &connection->user) {
        rc = rights_check(command, listens ? LEAT_ACCESS_ADMIN : LEAT_ACCESS_APPEND);
        audit_request(control, connection, rc, 0);
        if (rc != LEAT_OK)
            return rc;
        if (listens)
            return listener_add(control, connection, reply);
    } else {
        rc = rights_check(command, LEAT_ACCESS_ADMIN);
        if (rc != LEAT_OK && rc != LEAT_EACCESS)
            return rc;
        if (chosen_takes(control, connection, rc == LEAT_OK, reply))
            return LEAT_OK;
    }
    struct channel_listener *next = NULL;
    rc = listener_choose(control, connection, &next);
    if (rc != LEAT_OK)
        return rc;
    connection->chosen = *next;
    rc = rights_ask(control, connection, &connection->chosen.user);
    if (rc == LEAT_OK) /* a caller that must try again does not use up the listener's turn */
        next->turn = ++control->listener_clock;
    return rc;
}

bool channel_done(struct node_control *control, struct control_connection *connection)
{
    struct reply reply = {0};
    if (connection->command.descriptor >= 0) /* of the log's arena */
        close(connection->command.descriptor);
    if (connection->hung_up)
        return false;
    reply.error = channel_step(control, connection, &reply);
    bool stays = connection->queued || reply_send(control, connection, &reply);
    for (uint32_t i = 0; i < reply.descriptor_count; i++)
        close(reply.descriptors[i]);
    return stays;
}
