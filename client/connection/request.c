/* SPDX-License-Identifier: Apache-2.0
 *
 * One request and its reply on the node's control socket (base/local/control.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include "client_private.h"

CLIENT_READS_ERRNO int client_connect(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(path);
    if (length >= sizeof(address.sun_path))
        return LEAT_EINVAL;
    memcpy(address.sun_path, path, length);
    int descriptor = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0)
        return LEAT_ESYSTEM;
    if (connect(descriptor, (struct sockaddr *)&address, sizeof(address)) == 0)
        return descriptor;
    int error = errno;
    close(descriptor);
    if (error == EACCES || error == EPERM)
        return LEAT_EPERM;
    return error == EAGAIN ? LEAT_EAGAIN : LEAT_ENONODE;
}

CLIENT_READS_ERRNO static int send_packet(int descriptor, const void *packet, size_t bytes)
{
    ssize_t sent = send(descriptor, packet, bytes, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent == (ssize_t)bytes)
        return LEAT_OK;
    return sent < 0 && (errno == EAGAIN || errno == EINTR) ? LEAT_EAGAIN : LEAT_ECLOSED;
}

int client_send(int descriptor, const struct leat_control_request *request)
{
    return send_packet(descriptor, request, leat_control_bytes(request->kind));
}

/* Takes the descriptors out of a message; more than expected are closed. */
static unsigned take_descriptors(struct msghdr *message, int descriptors[2])
{
    unsigned count = 0;
    for (struct cmsghdr *part = CMSG_FIRSTHDR(message); part; part = CMSG_NXTHDR(message, part)) {
        if (part->cmsg_level != SOL_SOCKET || part->cmsg_type != SCM_RIGHTS)
            continue;
        size_t present = (part->cmsg_len - CMSG_LEN(0)) / sizeof(int);
        for (size_t i = 0; i < present; i++) {
            int descriptor;
            memcpy(&descriptor, CMSG_DATA(part) + i * sizeof(int), sizeof(int));
            if (count < 2)
                descriptors[count++] = descriptor;
            else
                close(descriptor);
        }
    }
    return count;
}

static bool reply_is_whole(const struct leat_control_reply *head, size_t bytes, unsigned kind,
                           unsigned descriptor_count)
{
    return bytes >= sizeof(*head) && head->magic == LEAT_CONTROL_MAGIC && head->kind == kind &&
           head->text_bytes <= LEAT_CONTROL_TEXT_BYTES_MAX &&
           bytes == sizeof(*head) + head->text_bytes && head->error <= 0 &&
           head->descriptor_count == descriptor_count;
}

CLIENT_READS_ERRNO int client_receive(int descriptor, unsigned kind, struct client_reply *ret_reply,
                                      char *text)
{
    struct client_reply reply = {.descriptors = {-1, -1}, .text = text};
    struct iovec parts[2] = {
        {&reply.head, sizeof(reply.head)},
        {text ? text : reply.brief, text ? LEAT_CONTROL_TEXT_BYTES_MAX : sizeof(reply.brief) - 1}};
    union {
        struct cmsghdr align;
        char bytes[CMSG_SPACE(4 * sizeof(int))];
    } ancillary;
    struct msghdr message = {.msg_iov = parts,
                             .msg_iovlen = 2,
                             .msg_control = ancillary.bytes,
                             .msg_controllen = sizeof(ancillary.bytes)};
    ssize_t bytes = recvmsg(descriptor, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC | MSG_TRUNC);
    if (bytes < 0)
        return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR ? LEAT_EAGAIN
                                                                         : LEAT_ECLOSED;
    if (bytes == 0)
        return LEAT_ECLOSED;
    unsigned count = take_descriptors(&message, reply.descriptors);
    if (reply_is_whole(&reply.head, (size_t)bytes, kind, count)) {
        if (text)
            text[reply.head.text_bytes] = 0;
        *ret_reply = reply;
        return LEAT_OK;
    }
    for (unsigned i = 0; i < count; i++)
        close(reply.descriptors[i]);
    /* The kernel drops descriptors when this process is at its limit of open files. */
    return message.msg_flags & MSG_CTRUNC && count < 2 ? LEAT_ESYSTEM : LEAT_EPROTO;
}

static int reply_await(int descriptor, unsigned kind, struct client_reply *ret_reply, char *text,
                       uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_wait_end_ns(client_deadline(client_now_ns(), timeout_ns));
    for (;;) {
        int rc = client_receive(descriptor, kind, ret_reply, text);
        if (rc != LEAT_EAGAIN)
            return rc;
        uint64_t now_ns = client_now_ns();
        if (now_ns >= deadline_ns || client_is_late(UINT64_MAX))
            return LEAT_EDEADLINE;
        struct pollfd wait = {.fd = descriptor, .events = POLLIN};
        if (client_task_current())
            client_task_wait(
                (struct client_wait){.until_ns = deadline_ns, .descriptor = descriptor});
        else
            (void)poll(&wait, 1, (int)((deadline_ns - now_ns) / CLIENT_MS) + 1);
    }
}

int client_exchange(int descriptor, const struct leat_control_request *request,
                    struct client_reply *ret_reply, char *text, uint64_t timeout_ns)
{
    int rc = client_is_late(UINT64_MAX) ? LEAT_EDEADLINE : client_send(descriptor, request);
    return rc != LEAT_OK ? rc : reply_await(descriptor, request->kind, ret_reply, text, timeout_ns);
}

struct leat_control_request client_request(enum leat_control_kind kind, uint32_t log_id)
{
    bool is_change =
        kind == LEAT_CONTROL_CHANGE || kind == LEAT_CONTROL_CLUSTER || kind == LEAT_CONTROL_TOPIC;
    return (struct leat_control_request){
        .magic = LEAT_CONTROL_MAGIC,
        .version = LEAT_CONTROL_VERSION,
        .kind = (uint16_t)kind,
        .log_id = log_id,
        .node_id = is_change ? LEAT_CONTROL_KNOWS_INVOKE : 0,
    };
}

void client_reply_close(struct client_reply *reply)
{
    for (unsigned i = 0; i < 2; i++) {
        if (reply->descriptors[i] >= 0)
            close(reply->descriptors[i]);
    }
}

/* Has the task's or the call's deadline ended a wait that could have lasted until `until_ns`? */
static bool is_cut_short(int rc, uint64_t until_ns)
{
    return rc == LEAT_EDEADLINE && (client_is_late(UINT64_MAX) || client_now_ns() < until_ns);
}

/* A wait that is cut short leaves its reply to the next request, which discards it. */
static int attached_exchange(struct leat_client *client, int socket,
                             const struct leat_control_request *request, uint64_t timeout_ns,
                             struct client_reply *ret_reply)
{
    struct client_tasks *tasks = &client->tasks;
    if (tasks->owed_kind != 0 && tasks->owed_attach_count == client->attach_count) {
        int rc = reply_await(socket, tasks->owed_kind, ret_reply, NULL, CLIENT_REQUEST_NS);
        if (rc != LEAT_OK)
            return rc;
        client_reply_close(ret_reply);
    }
    tasks->owed_kind = 0;
    int rc = client_send(socket, request);
    if (rc != LEAT_OK)
        return rc;
    tasks->owed_kind = request->kind;
    tasks->owed_attach_count = client->attach_count;
    rc = reply_await(socket, request->kind, ret_reply, NULL, timeout_ns);
    if (rc == LEAT_OK)
        tasks->owed_kind = 0;
    return rc;
}

/* The client may hang up and attach again meanwhile, so the task waits on a copy of the socket. */
static int task_ask(struct leat_client *client, const struct leat_control_request *request,
                    struct client_reply *ret_reply)
{
    struct client_tasks *tasks = &client->tasks;
    tasks->is_wanted = !tasks->running;
    while (tasks->running && !tasks->socket_is_free && !client_is_late(UINT64_MAX))
        client_task_wait((struct client_wait){
            .until_ns = UINT64_MAX, .descriptor = -1, .condition = &tasks->socket_is_free});
    if (!tasks->running || client->state != CLIENT_UP || client_is_late(UINT64_MAX))
        return LEAT_EAGAIN;
    uint64_t attach_count = client->attach_count;
    int socket = fcntl(client->socket, F_DUPFD_CLOEXEC, 0);
    if (socket < 0)
        return LEAT_ESYSTEM;
    tasks->socket_is_free = false;
    uint64_t until_ns = client_now_ns() + CLIENT_REQUEST_NS;
    int rc = attached_exchange(client, socket, request, CLIENT_REQUEST_NS, ret_reply);
    tasks->socket_is_free = true;
    close(socket);
    bool is_same = client->state == CLIENT_UP && client->attach_count == attach_count;
    if (rc == LEAT_OK && is_same)
        return LEAT_OK;
    if (rc == LEAT_OK) {
        client_reply_close(ret_reply);
    } else if (is_same && !is_cut_short(rc, until_ns)) {
        client_hang_up(client, LEAT_ECLOSED, client_now_ns());
        client_remind(client, 0);
    }
    return LEAT_EAGAIN;
}

static int blocking_ask(struct leat_client *client, const struct leat_control_request *request,
                        struct client_reply *ret_reply)
{
    uint64_t timeout_ns = request->kind == LEAT_CONTROL_TAIL ? CLIENT_TAIL_NS : CLIENT_REQUEST_NS;
    client_linger_end(client);
    uint64_t until_ns = client_now_ns() + CLIENT_REQUEST_NS;
    int rc = attached_exchange(client, client->socket, request, timeout_ns, ret_reply);
    if (rc != LEAT_OK && !is_cut_short(rc, until_ns))
        client_hang_up(client, LEAT_ECLOSED, client_now_ns());
    return rc == LEAT_OK ? LEAT_OK : LEAT_EAGAIN;
}

int client_ask(struct leat_client *client, const struct leat_control_request *request,
               struct client_reply *ret_reply)
{
    struct client_reply reply;
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->state == CLIENT_FAILED)
        return client->error;
    if (client->state != CLIENT_UP)
        return LEAT_EAGAIN;
    int rc = (client->is_nonblocking ? task_ask : blocking_ask)(client, request, &reply);
    if (rc != LEAT_OK)
        return rc;
    if (reply.head.error != LEAT_OK) {
        client_reply_close(&reply);
        return reply.head.error;
    }
    *ret_reply = reply;
    return LEAT_OK;
}
