/* SPDX-License-Identifier: Apache-2.0
 *
 * A client that attaches again checks that the node still has the history that the client knew
 * (rule U3). After a restore or a new format it has not: offsets name other records, and
 * acknowledged appends are gone. Tests: tests/system/backup/test_restore.py.
 */
#include "client_private.h"

static bool stamps_are_contained(const struct leat_client *client,
                                 const struct leat_node_lineage *lineage)
{
    struct leat_lineage_stamp attached = {.incarnation = client->node_incarnation};
    if (!leat_lineage_contains(&lineage->workers[0], attached))
        return false;
    for (uint32_t i = 0; i < client->log_count; i++) {
        const struct client_log *log = &client->logs[i];
        /* The running incarnation's own stamp is not in the lineage that it found at its start. */
        struct leat_lineage_stamp stamp =
            log->header ? leat_stamp_load(&log->header->stamp) : log->released_stamp;
        if (stamp.incarnation != lineage->incarnation &&
            !leat_lineage_contains(&lineage->workers[log->log_id % lineage->worker_count], stamp))
            return false;
    }
    return true;
}

int client_check_lineage(struct leat_client *client, const struct leat_node_lineage *lineage)
{
    if (lineage->incarnation != 0 &&
        (lineage->worker_count == 0 || lineage->worker_count > LEAT_LINEAGE_WORKERS))
        return LEAT_EPROTO;
    bool restarted = client->node_incarnation != 0 && lineage->incarnation != 0 &&
                     client->node_incarnation != lineage->incarnation;
    if (restarted &&
        (!leat_uuid_equal(&client->node, &lineage->node) || !stamps_are_contained(client, lineage)))
        return LEAT_ERESTORED;
    if (client->has_used_cache && client->node_recovery != lineage->recovery)
        return LEAT_ERESTORED;
    client->node_recovery = lineage->recovery;
    client->node = lineage->node;
    client->node_incarnation = lineage->incarnation;
    return LEAT_OK;
}
