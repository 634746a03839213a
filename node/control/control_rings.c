/* SPDX-License-Identifier: Apache-2.0
 *
 * Making a client's rings, what they count against the quotas, and the extension of a ring on
 * demand (ADR 0128). Such a ring counts in full from its attach, so no other client can take its
 * extension away. An extension that was released and is still mapped counts again, as the rings of
 * a client that left. Control thread. Tests: tests/client/test_on_demand.c.
 */
#include <fcntl.h>
#include <unistd.h>

#include "control_private.h"
#include "leat/error.h"
#include "locality.h"

static uint64_t ring_memory_of(const struct node_control *control, uint32_t uid)
{
    uint32_t unused;
    uint64_t bytes = left_bytes(&control->left, uid, &unused);
    for (uint32_t i = 0; i < control->connections_high; i++) {
        if (control->connections[i].state != CONTROL_FREE &&
            control->connections[i].user.uid == uid)
            bytes += control->connections[i].ring_memory_bytes;
    }
    return bytes;
}

static uint32_t sessions_of(const struct node_control *control, uint32_t uid)
{
    uint32_t count;
    (void)left_bytes(&control->left, uid, &count);
    for (uint32_t i = 0; i < control->connections_high; i++)
        count += control->connections[i].state != CONTROL_FREE && control->connections[i].rings &&
                 control->connections[i].user.uid == uid;
    return count;
}

/* Why the user's quotas do not allow `clients` more clients with `bytes` of rings; NULL: they do.
 */
static const char *quota_refusal(struct node_control *control, const struct node_user *user,
                                 uint32_t clients, uint64_t bytes)
{
    left_look_now(&control->left);
    bytes += ring_memory_of(control, user->uid);
    if (user->operates)
        return bytes > CONTROL_RING_BYTES_PER_UID_MAX
                   ? "an operator's rings are limited to 4 GiB in total: detach clients that have "
                     "a large ring_bytes or in_flight_max"
                   : NULL;
    if (bytes > control->config->quota.memory_bytes)
        return "this user's rings would take more memory than quotas.memory allows";
    if (sessions_of(control, user->uid) + clients > control->config->quota.sessions)
        return "this user has the most sessions that quotas.sessions allows: each client and each "
               "caller of a service has one";
    return NULL;
}

static void extension_release(struct node_control *control, struct control_connection *connection)
{
    const struct left_rings left = {.regions = {-1, -1, connection->watched[LEFT_EXTENSION]},
                                    .uid = connection->user.uid,
                                    .bytes = rings_extension_bytes(connection->rings)};
    /* If this fails, the old pages stay mapped until the next step or the detach. */
    (void)rings_extension_release(connection->rings);
    if (connection->client_region >= 0)
        close(connection->client_region);
    connection->client_region = connection->watched[LEFT_EXTENSION] = -1;
    left_keep(&control->left, &left);
}

static int extension_create(struct node_control *control, struct control_connection *connection,
                            int *ret_descriptor)
{
    extension_release(control, connection);
    if (quota_refusal(control, &connection->user, 0, 0))
        return LEAT_EQUOTA;
    if (!limit_allows_extension(control))
        return LEAT_EAGAIN;
    locality_enter(control->config, connection->worker);
    int rc = rings_extension_make(connection->rings, &connection->client_region);
    locality_leave();
    if (rc != LEAT_OK)
        return rc;
    int given = left_reopen(connection->client_region, O_RDWR);
    if (given >= 0)
        connection->watched[LEFT_EXTENSION] = left_reopen(connection->client_region, O_RDWR);
    else
        given = fcntl(connection->client_region, F_DUPFD_CLOEXEC, 0);
    if (given < 0) {
        extension_release(control, connection);
        return LEAT_ESYSTEM;
    }
    *ret_descriptor = given;
    return LEAT_OK;
}

static int extension_use(struct node_control *control, struct control_connection *connection)
{
    if (connection->client_region < 0)
        return LEAT_EINVAL;
    int rc = rings_extension_use(connection->rings, connection->client_region);
    close(connection->client_region);
    connection->client_region = -1;
    if (rc != LEAT_OK)
        extension_release(control, connection);
    return rc;
}

static int extension_step(struct node_control *control, struct control_connection *connection,
                          uint64_t step, int *ret_descriptor)
{
    if (!connection->attached || !connection->rings->is_on_demand)
        return LEAT_EINVAL;
    switch (step) {
    case LEAT_EXTENSION_CREATE:
        return extension_create(control, connection, ret_descriptor);
    case LEAT_EXTENSION_USE:
        return extension_use(control, connection);
    case LEAT_EXTENSION_RELEASE:
        extension_release(control, connection);
        return LEAT_OK;
    default:
        return LEAT_EINVAL;
    }
}

/* ---- requests ---- */

/* The client gets files of its own, where these can be had: only so it can be told when it has let
 * go of them. */
static bool send_rings(struct node_control *control, struct control_connection *connection,
                       const struct rings_descriptors *descriptors)
{
    const int regions[2] = {descriptors->client_region, descriptors->node_region};
    const int given[2] = {left_reopen(regions[0], O_RDWR), left_reopen(regions[1], O_RDONLY)};
    struct reply reply = {.position = control->config->worker_count, .descriptor_count = 2};
    for (unsigned i = 0; i < 2; i++) {
        reply.descriptors[i] = given[i] >= 0 ? given[i] : regions[i];
        connection->watched[i] = given[i] >= 0 ? left_reopen(regions[i], O_RDWR) : -1;
    }
    bool sent = reply_send(control, connection, &reply);
    for (unsigned i = 0; i < 2; i++) {
        if (given[i] >= 0)
            close(given[i]);
    }
    return sent;
}

bool serve_attach(struct node_control *control, struct control_connection *connection,
                  const struct leat_control_request *request)
{
    uint64_t memory = rings_memory_bytes(request->ring_bytes, request->completion_count,
                                         control->config->worker_count);
    bool limited = !connection->user.operates;
    /* Rings are costly. A slow node would serve only attempts that have timed out, for ever. */
    if (connection->hung_up)
        return false;
    if (connection->rings)
        return reply_refusal(control, connection, LEAT_EEXISTS,
                             "this connection is already attached");
    if (request->position < LEAT_FEATURE_LEVEL_FLOOR)
        return reply_old_library(control, connection);
    if (leat_uuid_is_zero(&request->client))
        return reply_refusal(control, connection, LEAT_EINVAL, "the client id is zero");
    if (memory == 0)
        return reply_refusal(control, connection, LEAT_EINVAL,
                             "ring sizes must be powers of two within the limits");
    const char *refusal = quota_refusal(control, &connection->user, 1, memory);
    if (refusal)
        return reply_refusal(control, connection, LEAT_EQUOTA, refusal);
    if (!limit_allows_rings(control))
        return reply_error(control, connection, LEAT_EAGAIN,
                           "the node's limit of open files (RLIMIT_NOFILE) allows no more clients");
    struct rings_descriptors descriptors;
    struct node_rings *rings;
    struct leat_uuid client = request->client;
    node_client_stamp(&client, limited ? connection->user.uid : NODE_ADMIN_OPERATOR);
    connection->worker = request->log_id % control->config->worker_count;
    locality_enter(control->config, connection->worker);
    int rc = rings_make(&client, &connection->user, &control->instance, request->ring_bytes,
                        request->completion_count, control->config->worker_count,
                        request->node_id == LEAT_CONTROL_ON_DEMAND, &rings, &descriptors);
    locality_leave();
    if (rc != LEAT_OK)
        return reply_error(control, connection, rc, "the rings could not be created");
    connection->rings = rings;
    connection->rings->connection = (uint32_t)(connection - control->connections);
    connection->client_region = descriptors.client_region;
    connection->ring_memory_bytes = memory;
    bool sent = send_rings(control, connection, &descriptors);
    close(descriptors.node_region);
    return sent;
}

bool serve_extension(struct node_control *control, struct control_connection *connection,
                     const struct leat_control_request *request)
{
    struct reply reply = {.descriptors = {-1}};
    int rc = extension_step(control, connection, request->position, &reply.descriptors[0]);
    if (rc != LEAT_OK)
        return reply_refusal(control, connection, rc, "");
    reply.descriptor_count = reply.descriptors[0] >= 0;
    bool sent = reply_send(control, connection, &reply);
    if (reply.descriptor_count > 0)
        close(reply.descriptors[0]);
    return sent;
}
