/* SPDX-License-Identifier: Apache-2.0
 *
 * What a user's rings count against the quotas, and the extension of a ring on demand (ADR 0128).
 * Such a ring counts in full from its attach, so no other client can take its extension away. An
 * extension that was released and is still mapped counts again, as the rings of a client that left.
 * Control thread. Tests: tests/client/test_on_demand.c.
 */
#include <fcntl.h>
#include <unistd.h>

#include "control_private.h"
#include "leat/error.h"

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

const char *quota_refusal(struct node_control *control, const struct node_user *user,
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
    int rc = rings_extension_make(connection->rings, &connection->client_region);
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

int extension_step(struct node_control *control, struct control_connection *connection,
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
