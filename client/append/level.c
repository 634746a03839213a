/* SPDX-License-Identifier: Apache-2.0
 *
 * Raises the cluster's feature level before the first record of an attach that needs it.
 * Tests: tests/system/topics/test_txn.py.
 */
#include "client_private.h"

#define LEVEL_NS (12000 * CLIENT_MS) /* the node gives up after ten seconds */

/* `level` is 0 for feature level 3. */
static int level_raise(struct leat_client *client, uint32_t level)
{
    uint64_t attach_count = client->attach_count;
    uint32_t reached = 0;
    struct leat_control_cluster request = {client_request(LEAT_CONTROL_CLUSTER, 0),
                                           {.operation = LEAT_CLUSTER_UPGRADE, .version = level}};
    int rc = client_cluster_ask(client->path, &request.head, LEVEL_NS, &reached, NULL, 0);
    if (rc == LEAT_OK) {
        client->level_attach_count = attach_count;
        client->has_owners = reached >= LEAT_FEATURE_LEVEL_TOPICS;
        return reached >= level ? LEAT_OK : LEAT_EVERSION; /* release 0.2.0 ignores `level` */
    }
    if (rc == LEAT_EINVAL || rc == LEAT_EPROTO) /* release 0.1.0 calls the request malformed */
        return LEAT_EVERSION;
    if (rc == LEAT_ECLOSED)
        return LEAT_EAGAIN;
    return rc == LEAT_EDEADLINE ? LEAT_ENOLEADER : rc;
}

static int level_attempt(void *argument)
{
    const struct client_task *task = argument;
    return level_raise(task->client,
                       task->key == CLIENT_ATTEMPT_OWNERS ? LEAT_FEATURE_LEVEL_TOPICS : 0);
}

static int level_require(struct leat_client *client, uint32_t level)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->state == CLIENT_FAILED)
        return client->error;
    if (client->level_attach_count == client->attach_count && (level == 0 || client->has_owners))
        return LEAT_OK;
    if (client->state != CLIENT_UP)
        return LEAT_EAGAIN;
    if (client_may_wait(client))
        return level_raise(client, level);
    return client_task_attempt(client, level == 0 ? CLIENT_ATTEMPT_LEVEL : CLIENT_ATTEMPT_OWNERS,
                               level_attempt);
}

int client_require_level(struct leat_client *client)
{
    return level_require(client, 0);
}

int client_require_owners(struct leat_client *client)
{
    return level_require(client, LEAT_FEATURE_LEVEL_TOPICS);
}

int client_wish_stored(struct leat_client *client, struct client_wish *wish)
{
    wish->ack &= ~LEAT_STORED;
    wish->keyed = true;
    return client_require_level(client);
}
