/* SPDX-License-Identifier: Apache-2.0
 *
 * One request of a control connection: checked, answered here or by the worker, replied to. What
 * comes in is hostile until checked; every refusal is a reply of constant size and is counted. A
 * packet that is not a request at all also ends the connection. Replies never wait: a client that
 * does not take them is hung up on.
 * Control thread. Tests: tests/client/test_control.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/local/control_version.h"
#include "catalogue.h"
#include "control_private.h"
#include "leat/error.h"
#include "open_files.h"
#include "status.h"
#include "touch.h"

int reply_send_to(const struct node_control *control, int socket, uint16_t kind,
                  const struct reply *reply)
{
    struct leat_control_reply head = {
        .magic = LEAT_CONTROL_MAGIC,
        .version = LEAT_CONTROL_VERSION,
        .kind = kind,
        .error = reply->error,
        .node_id = control->config->node_id,
        .instance = control->instance,
        .position = reply->position,
        .offset = reply->offset,
        .text_bytes = reply->text_bytes,
        .descriptor_count = reply->descriptor_count,
    };
    struct iovec parts[2] = {{&head, sizeof(head)}, {(void *)reply->text, reply->text_bytes}};
    union {
        struct cmsghdr align;
        char bytes[CMSG_SPACE(2 * sizeof(int))];
    } ancillary;
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = reply->text_bytes ? 2 : 1};
    memset(&ancillary, 0, sizeof(ancillary));
    if (reply->descriptor_count > 0) {
        LEAT_ASSERT(reply->descriptor_count <= 2);
        size_t bytes = reply->descriptor_count * sizeof(int);
        message.msg_control = ancillary.bytes;
        message.msg_controllen = CMSG_SPACE(bytes);
        struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
        rights->cmsg_level = SOL_SOCKET;
        rights->cmsg_type = SCM_RIGHTS;
        rights->cmsg_len = CMSG_LEN(bytes);
        memcpy(CMSG_DATA(rights), reply->descriptors, bytes);
    }
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? errno : 0;
}

bool reply_send(struct node_control *control, struct control_connection *connection,
                const struct reply *reply)
{
    int error = reply_send_to(control, connection->descriptor, connection->kind, reply);
    control->dropped_slow += error == EAGAIN;
    return error == 0;
}

bool reply_error(struct node_control *control, struct control_connection *connection, int error,
                 const char *text)
{
    struct reply reply = {.error = error, .text = text, .text_bytes = (uint32_t)strlen(text)};
    return reply_send(control, connection, &reply);
}

bool reply_refusal(struct node_control *control, struct control_connection *connection, int error,
                   const char *text)
{
    control->refused_requests++;
    if (error == LEAT_EPERM)
        audit_request(control, connection, error, 0);
    return reply_error(control, connection, error, text);
}

bool reply_old_library(struct node_control *control, struct control_connection *connection)
{
    static const char why[] = "its libleat is older than 0.5: restart or relink this program";
    if (control->now_ns >= control->old_quiet_ns) { /* the oldest libraries do not show a text */
        char line[CONTROL_LINE_BYTES];
        control->old_quiet_ns = control->now_ns + CONTROL_WARNING_NS;
        (void)snprintf(line, sizeof(line), "refusing process %d: %s", (int)connection->pid, why);
        control_warn(control, line);
    }
    return reply_refusal(control, connection, LEAT_EVERSION, why);
}

/* ---- commands ---- */

/* Logs lie on workers by id; the catalogue's are worker 0's; a client's rings stay where they are.
 */
static uint32_t worker_of(const struct node_control *control,
                          const struct control_connection *connection, enum node_command_kind kind,
                          uint32_t log_id)
{
    if (kind == NODE_COMMAND_ATTACH)
        return connection->worker;
    if (kind == NODE_COMMAND_CHANGE || kind == NODE_COMMAND_CATALOGUE ||
        kind == NODE_COMMAND_PARTITIONS)
        return 0;
    return log_id % control->config->worker_count;
}

static bool push_command(struct node_control *control, struct control_connection *connection,
                         enum node_command_kind kind, const struct leat_control_request *request)
{
    struct node_command *command = &connection->command;
    /* A change needs no attach, and an old library's empty grant would become `invoke`. */
    if (kind == NODE_COMMAND_CHANGE && request->node_id != LEAT_CONTROL_KNOWS_INVOKE)
        return reply_old_library(control, connection);
    memset(command, 0, sizeof(*command));
    command->kind = kind;
    command->log_id = request->log_id;
    command->node_id = request->node_id;
    command->position = request->position;
    command->follows_arena = request->completion_count == LEAT_CONTROL_FOLLOWS_ARENA;
    command->reads_held = connection->user.operates && request->ring_bytes == LEAT_CONTROL_HELD;
    command->rings = connection->attached || kind == NODE_COMMAND_ATTACH ? connection->rings : NULL;
    command->change = request->change;
    if (request->kind == LEAT_CONTROL_CLUSTER)
        command->cluster = connection->request.of_cluster.cluster;
    if (request->kind == LEAT_CONTROL_TOPIC)
        command->topic = connection->request.of_topic.topic;
    command->tier = connection->request.of_tier.tier;
    command->client = request->client;
    command->uid = connection->user.operates ? NODE_ADMIN_OPERATOR : connection->user.uid;
    command->user = &connection->user;
    command->descriptor = -1;
    connection->line[0] = '\0';
    command->text = connection->line;
    command->text_bytes = sizeof(connection->line);
    command->catalogue = connection->catalogue;
    uint32_t worker = worker_of(control, connection, kind, request->log_id);
    if (!node_commands_push(control->queues[worker], command))
        return reply_error(control, connection, LEAT_EAGAIN, "the node is busy");
    connection->queued = true;
    connection->state = CONTROL_BUSY;
    return true;
}

static bool serve_ready(struct node_control *control, struct control_connection *connection,
                        const struct leat_control_request *request)
{
    if (!connection->rings || connection->attached)
        return reply_refusal(control, connection, LEAT_EINVAL, "no attach is in progress");
    if (connection->client_region >= 0) {
        int rc = rings_seal(connection->rings, connection->client_region);
        if (rc != LEAT_OK)
            return reply_error(control, connection, rc, "the rings could not be sealed");
        close(connection->client_region);
        connection->client_region = -1;
    }
    if (request->position == LEAT_CONTROL_DOORBELLS && !connection->rings->has_doorbells &&
        rings_make_doorbells(connection->rings, &connection->client_doorbell) != LEAT_OK)
        return reply_error(control, connection, LEAT_EAGAIN, "the doorbells could not be created");
    return push_command(control, connection, NODE_COMMAND_ATTACH, request);
}

static bool push_status(struct node_control *control, struct control_connection *connection,
                        uint32_t worker)
{
    struct node_command *command = &connection->command;
    memset(command, 0, sizeof(*command));
    command->kind = NODE_COMMAND_STATUS;
    command->status = connection->status;
    command->descriptor = -1;
    connection->queued = node_commands_push(control->queues[worker], command);
    return connection->queued;
}

static bool serve_status(struct node_control *control, struct control_connection *connection,
                         const struct leat_control_request *request)
{
    uint32_t worker;
    connection->status = node_status_new(request->position, request->log_id);
    connection->status_is_view = request->position == LEAT_CONTROL_STATUS_CLUSTER;
    if (!connection->status)
        return reply_error(control, connection, LEAT_ENOMEM, "");
    if (!node_status_next(connection->status, control->config->worker_count, &worker) ||
        !push_status(control, connection, worker)) {
        node_status_free(connection->status);
        connection->status = NULL;
        return reply_error(control, connection, LEAT_EAGAIN, "the node is busy");
    }
    connection->state = CONTROL_BUSY;
    return true;
}

static bool serve_logs(struct node_control *control, struct control_connection *connection,
                       const struct leat_control_request *request)
{
    connection->catalogue = calloc(1, sizeof(*connection->catalogue));
    if (!connection->catalogue)
        return reply_error(control, connection, LEAT_ENOMEM, "");
    catalogue_touch(connection->catalogue, 0, control->catalogue_rows + STATUS_LOGS_PER_PASS);
    bool pushed = push_command(control, connection, NODE_COMMAND_CATALOGUE, request);
    if (connection->state == CONTROL_BUSY)
        return pushed;
    free(connection->catalogue);
    connection->catalogue = NULL;
    return pushed;
}

/* DESCRIBE and MOVED are the nodes' own operations. */
static bool serve_cluster(struct node_control *control, struct control_connection *connection,
                          const struct leat_control_cluster *request)
{
    uint32_t operation = request->cluster.operation;
    bool creates = operation == LEAT_CLUSTER_CREATE;
    if (operation == 0 || operation > LEAT_CLUSTER_OPERATION_LAST ||
        operation == LEAT_CLUSTER_DESCRIBE || operation == LEAT_CLUSTER_MOVED ||
        leat_uuid_is_zero(&request->head.change.request) ||
        request->head.change.operation != (creates ? LEAT_CATALOGUE_CREATE : 0))
        return reply_refusal(control, connection, LEAT_EINVAL, "unknown cluster operation");
    if (!creates && operation != LEAT_CLUSTER_UPGRADE && !connection->user.operates)
        return reply_refusal(control, connection, LEAT_EPERM,
                             "only the node's user or root may do this");
    if (operation == LEAT_CLUSTER_ADD && control->is_drill) /* SB10 */
        return reply_refusal(control, connection, LEAT_EINVAL,
                             "a drill takes no new node, whose keeper could change the main "
                             "site's object store: end the drill, and make a new one");
    return push_command(control, connection, NODE_COMMAND_CHANGE, &request->head);
}

static bool serve_topic(struct node_control *control, struct control_connection *connection,
                        const struct leat_control_topic *request)
{
    if (request->topic.operation == 0 || request->topic.operation > LEAT_TOPIC_OPERATION_LAST ||
        leat_uuid_is_zero(&request->head.change.request) || request->head.change.operation != 0)
        return reply_refusal(control, connection, LEAT_EINVAL, "unknown topic operation");
    return push_command(control, connection, NODE_COMMAND_CHANGE, &request->head);
}

bool serve_order(struct node_control *control, struct control_connection *connection)
{
    struct leat_tier_order order;
    struct reply reply = {
        .text = (const char *)&order, .text_bytes = sizeof(order), .descriptor_count = 1};
    reply.descriptors[0] = segments_order(control, connection, &order);
    connection->awaits_order = reply.descriptors[0] < 0;
    return connection->awaits_order || reply_send(control, connection, &reply);
}

/* The connection ends, and its peer may try again. */
static bool refuse_place(struct node_control *control, struct control_connection *connection)
{
    _Static_assert(CONTROL_CONNECTIONS_MAX == 256 && CONTROL_CONNECTIONS_KEPT == 16 &&
                       CONTROL_CONNECTIONS_PER_UID_MAX == 64,
                   "the texts");
    control->refused_full++;
    if (connection->kind == LEAT_CONTROL_ATTACH && limit_is_reached(control, &connection->user))
        (void)reply_error(
            control, connection, LEAT_ECLOSED,
            connection->user.operates
                ? "the node has reached its limit of 256 clients: detach one, or use another node"
                : "the node has too many clients: the limit is 256, less 16 for operators, and a "
                  "user gets at most 64");
    return false;
}

static bool serve_tier(struct node_control *control, struct control_connection *connection,
                       const struct leat_control_tier *request)
{
    if (control->is_drill && request->tier.operation != LEAT_TIER_STATE)
        return reply_error(control, connection, LEAT_ENOTLEADER, "this node is a drill");
    return push_command(control, connection, NODE_COMMAND_TIER, &request->head);
}

static bool serve_checked(struct node_control *control, struct control_connection *connection,
                          const struct leat_control_request *request)
{
    if (!connection->allowed) {
        control->refused_user++;
        audit_request(control, connection, LEAT_EPERM, 0);
        reply_error(control, connection, LEAT_EPERM, "");
        return false;
    }
    if (connection->is_reserve &&
        (request->kind == LEAT_CONTROL_ATTACH || request->kind == LEAT_CONTROL_SUPPLY))
        return refuse_place(control, connection);
    switch (request->kind) {
    case LEAT_CONTROL_ATTACH:
        return serve_attach(control, connection, request);
    case LEAT_CONTROL_READY:
        return serve_ready(control, connection, request);
    case LEAT_CONTROL_EXTENSION:
        return serve_extension(control, connection, request);
    case LEAT_CONTROL_LOG:
        return push_command(control, connection, NODE_COMMAND_LOG, request);
    case LEAT_CONTROL_SEGMENT:
        return push_command(control, connection, NODE_COMMAND_SEGMENT, request);
    case LEAT_CONTROL_INDEX:
        return push_command(control, connection, NODE_COMMAND_INDEX, request);
    case LEAT_CONTROL_LOGS:
        return serve_logs(control, connection, request);
    case LEAT_CONTROL_TAIL:
        return push_command(control, connection, NODE_COMMAND_TAIL, request);
    case LEAT_CONTROL_CHANGE: /* whose log it may be, the leader judges */
        return push_command(control, connection, NODE_COMMAND_CHANGE, request);
    case LEAT_CONTROL_CLUSTER:
        return serve_cluster(control, connection, &connection->request.of_cluster);
    case LEAT_CONTROL_TOPIC:
        return serve_topic(control, connection, &connection->request.of_topic);
    case LEAT_CONTROL_PARTITIONS:
        return push_command(control, connection, NODE_COMMAND_PARTITIONS, request);
    case LEAT_CONTROL_SESSION_CLOSE: /* the worker checks access */
        return push_command(control, connection, NODE_COMMAND_SESSION_CLOSE, request);
    case LEAT_CONTROL_LISTEN:
    case LEAT_CONTROL_CONNECT:
        return channel_serve(control, connection);
    case LEAT_CONTROL_STATUS:
        return serve_status(control, connection, request);
    default:
        break;
    }
    if (request->kind == LEAT_CONTROL_TRIM) /* a log's owner may as well */
        return push_command(control, connection, NODE_COMMAND_TRIM, request);
    if (!connection->user.operates)
        return reply_refusal(control, connection, LEAT_EPERM,
                             "only the node's user or root may do this");
    if (request->kind == LEAT_CONTROL_ACTOR) {
        audit_actor(control, connection);
        return reply_error(control, connection, LEAT_OK, "");
    }
    if (request->kind == LEAT_CONTROL_TIER)
        return serve_tier(control, connection, &connection->request.of_tier);
    if (request->kind == LEAT_CONTROL_CUT) {
        int rc = control_cut_begin(control, connection);
        return rc == LEAT_OK || reply_refusal(control, connection, rc, "");
    }
    if (request->kind == LEAT_CONTROL_SUPPLY) {
        connection->is_keeper = connection->awaits_order = true;
        segments_supplied(control, connection, (int)request->node_id);
        return true;
    }
    if (request->kind == LEAT_CONTROL_TRANSFER)
        return push_command(control, connection, NODE_COMMAND_TRANSFER, request);
    if (request->kind == LEAT_CONTROL_AMNESIA_ACCEPT)
        return push_command(control, connection, NODE_COMMAND_AMNESIA_ACCEPT, request);
    LEAT_ASSERT(request->kind == LEAT_CONTROL_DAMAGE_ACCEPT);
    return push_command(control, connection, NODE_COMMAND_DAMAGE_ACCEPT, request);
}

bool serve_request(struct node_control *control, struct control_connection *connection)
{
    struct {
        union leat_control_packet request;
        char more; /* a packet that reaches it is too long */
    } packet;
    LEAT_ASSERT(connection->state == CONTROL_IDLE);
    memset(&packet, 0, sizeof(packet));
    /* Without room for ancillary data the kernel closes descriptors that were sent to us. */
    ssize_t length = recv(connection->descriptor, &packet, sizeof(packet), MSG_DONTWAIT);
    if (length < 0)
        return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR;
    if (length == 0)
        return false;
    connection->heard_ns = control->now_ns;
    connection->awaits_order = false;
    const struct leat_control_request *request = &packet.request.head;
    bool whole = length == (ssize_t)leat_control_bytes(request->kind) &&
                 request->magic == LEAT_CONTROL_MAGIC;
    connection->kind = whole ? request->kind : 0;
    if (!whole) {
        reply_refusal(control, connection, LEAT_EPROTO, "malformed request");
        return false;
    }
    if (request->version != LEAT_CONTROL_VERSION) {
        reply_refusal(control, connection, LEAT_EVERSION, "");
        return false;
    }
    if (request->kind == 0 || request->kind == LEAT_CONTROL_UNUSED ||
        request->kind > LEAT_CONTROL_KIND_LAST)
        return reply_refusal(control, connection, LEAT_EINVAL, "unknown request kind");
    connection->request = packet.request;
    return serve_checked(control, connection, request);
}

/* ---- what the worker answered ---- */

/* Adds what this thread counts to the workers' JSON object. Takes `text` over; NULL: no memory. */
static char *add_counters(const struct node_control *control, char *text)
{
    size_t length = text ? strlen(text) : 0;
    unsigned open_count = 0, attached = 0;
    for (uint32_t i = 0; i < control->connections_high; i++) {
        open_count += control->connections[i].state != CONTROL_FREE;
        attached += control->connections[i].attached;
    }
    char more[768], cache[256];
    segments_describe(control, cache, sizeof(cache));
    int bytes = snprintf(
        more, sizeof(more),
        ",\"control\":{\"connections\":%u,\"attached\":%u,\"accepted\":%" PRIu64
        ",\"refused_full\":%" PRIu64 ",\"refused_user\":%" PRIu64 ",\"refused_requests\":%" PRIu64
        ",\"dropped_slow\":%" PRIu64 ",\"refused_open_files\":%" PRIu64
        ",\"catalogue_reads\":%" PRIu64 ",\"open_files_limit\":%" PRIu32 "},\"segment_cache\":%s"
        ",\"drill\":%s}",
        open_count, attached, control->accepted, control->refused_full, control->refused_user,
        control->refused_requests, control->dropped_slow, control->refused_open_files,
        control->catalogue_reads, open_files_budget(control->config).limit, cache,
        control->is_drill ? "true" : "false");
    char *longer = length > 2 ? realloc(text, length + (size_t)bytes + 1) : NULL;
    if (!longer) {
        free(text);
        return NULL;
    }
    LEAT_ASSERT(longer[length - 1] == '}');
    memcpy(longer + length - 1, more, (size_t)bytes + 1);
    return longer;
}

static bool reply_status(struct node_control *control, struct control_connection *connection)
{
    if (connection->status_is_view) {
        uint64_t digest = status_cluster_digest(connection->status);
        control->view_version += digest != control->view_digest;
        control->view_digest = digest;
        if (connection->request.head.node_id == LEAT_CONTROL_NO_TEXT)
            return reply_send(control, connection,
                              &(struct reply){.offset = control->view_version});
        control->catalogue_reads++;
    }
    char *text = node_status_json(connection->status);
    if (!connection->status_is_view)
        text = add_counters(control, text);
    if (!text)
        return reply_error(control, connection, LEAT_ENOMEM, "");
    size_t length = strlen(text);
    struct reply reply = {.position = length};
    if (length < LEAT_CONTROL_TEXT_BYTES_MAX) {
        reply.text = text;
        reply.text_bytes = (uint32_t)length;
    } else {
        reply.descriptors[0] = control_memfd(&(struct iovec){text, length}, 1);
        reply.descriptor_count = reply.descriptors[0] >= 0;
        reply.error = reply.descriptor_count ? LEAT_OK : LEAT_ENOMEM;
    }
    bool sent = reply_send(control, connection, &reply);
    if (reply.descriptor_count > 0)
        close(reply.descriptors[0]);
    free(text);
    return sent;
}

static bool logs_done(struct node_control *control, struct control_connection *connection)
{
    struct node_catalogue *catalogue = connection->catalogue;
    struct reply reply = {.error = connection->command.error,
                          .position = catalogue->count,
                          .offset = catalogue->feature_level};
    const struct iovec tables[] = {
        {catalogue->rows, catalogue->count * sizeof(catalogue->rows[0])},
        {catalogue->labels, catalogue->count * sizeof(catalogue->labels[0])},
        {catalogue->titles, catalogue->title_count * sizeof(catalogue->titles[0])}};
    connection->catalogue = NULL;
    if (reply.error == LEAT_OK) {
        control->catalogue_reads++;
        control->catalogue_rows = catalogue->count;
        reply.descriptors[0] = control_memfd(tables, catalogue_has_labels(catalogue) ? 3 : 1);
        reply.descriptor_count = reply.descriptors[0] >= 0;
        reply.error = reply.descriptor_count ? LEAT_OK : LEAT_ENOMEM;
    }
    free(catalogue);
    bool sent = !connection->hung_up && reply_send(control, connection, &reply);
    if (reply.descriptor_count > 0)
        close(reply.descriptors[0]);
    return sent;
}

/* One worker filled a part: it goes on, or the next does, or all is told. */
static bool status_done(struct node_control *control, struct control_connection *connection)
{
    uint32_t worker;
    bool stays = true;
    bool more = node_status_next(connection->status, control->config->worker_count, &worker);
    if (!connection->hung_up && more)
        stays = push_status(control, connection, worker) ||
                reply_error(control, connection, LEAT_EAGAIN, "the node is busy");
    else if (!connection->hung_up)
        stays = reply_status(control, connection);
    if (!connection->queued) {
        node_status_free(connection->status);
        connection->status = NULL;
    }
    return stays;
}

static bool ready_done(struct node_control *control, struct control_connection *connection)
{
    struct reply reply = {.offset = connection->command.ret_offset};
    connection->attached = true;
    if (connection->client_doorbell >= 0) {
        reply.descriptors[reply.descriptor_count++] = connection->rings->ring_fd;
        reply.descriptors[reply.descriptor_count++] = connection->client_doorbell;
    }
    bool sent = !connection->hung_up && reply_send(control, connection, &reply);
    if (connection->client_doorbell >= 0)
        close(connection->client_doorbell);
    connection->client_doorbell = -1;
    return sent;
}

bool serve_done(struct node_control *control, struct control_connection *connection)
{
    struct node_command *command = &connection->command;
    LEAT_ASSERT(connection->state == CONTROL_BUSY);
    if (connection->kind == LEAT_CONTROL_LISTEN || connection->kind == LEAT_CONTROL_CONNECT)
        return channel_done(control, connection);
    if (command->kind == NODE_COMMAND_CUT)
        control_cut_end(command);
    bool may_not_append = connection->kind == LEAT_CONTROL_LOG && command->error == LEAT_OK &&
                          connection->request.head.node_id == LEAT_CONTROL_TO_APPEND &&
                          !(command->ret_offset & LEAT_ACCESS_APPEND);
    audit_request(control, connection, may_not_append ? LEAT_EACCESS : command->error,
                  command->ret_position);
    if (command->kind == NODE_COMMAND_STATUS)
        return status_done(control, connection);
    if (command->kind == NODE_COMMAND_CATALOGUE)
        return logs_done(control, connection);
    if (command->kind == NODE_COMMAND_ATTACH && command->error == LEAT_OK)
        return ready_done(control, connection);
    struct reply reply = {
        .error = command->error, .position = command->ret_position, .offset = command->ret_offset};
    if (command->descriptor >= 0) {
        reply.descriptors[0] = control_read_only(command->descriptor);
        reply.descriptor_count = reply.descriptors[0] >= 0;
        if (reply.descriptor_count == 0)
            reply.error = LEAT_ESYSTEM;
    }
    reply.text = connection->line;
    reply.text_bytes = (uint32_t)strnlen(connection->line, sizeof(connection->line));
    if (command->kind == NODE_COMMAND_TIER && command->error == LEAT_OK) {
        reply.text_bytes = sizeof(struct leat_tier_state);
        if (control->is_drill) /* SB10: only the keeper of a leader changes the store */
            memset(connection->line + offsetof(struct leat_tier_state, leads), 0, sizeof(uint64_t));
    }
    bool sent = !connection->hung_up && reply_send(control, connection, &reply);
    if (reply.descriptor_count > 0)
        close(reply.descriptors[0]);
    return sent;
}
