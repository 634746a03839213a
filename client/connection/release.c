/* SPDX-License-Identifier: Apache-2.0
 *
 * Releases what a client holds for arenas that its node has deleted. The node keeps a descriptor
 * for each while anyone maps it. The log may live on at other nodes, so the client keeps its
 * sequence and its writer epoch, and asks the node again at the next use. Tests:
 * tests/system/clients/test_logs.py.
 */
#include <stdlib.h>

#include "append/txn_private.h"
#include "client_private.h"

/* A sweep reads every mapped header, so sweeps get rarer with their number. */
#define MAPS_BETWEEN_SWEEPS_MIN 4u
#define SWEEP_SHARE             8u

static bool is_in_transaction(const struct leat_client *client, uint32_t place)
{
    const struct client_txn *txn = client->txn;
    for (unsigned i = 0; txn && txn->state == TXN_OPEN && i < txn->count; i++) {
        if (txn->parts[i].place == place)
            return true;
    }
    return false;
}

static bool is_in_use(const struct leat_client *client, uint32_t place)
{
    const struct client_log *log = &client->logs[place];
    return log->held > 0 || log->watched || log->readers > 0 ||
           (client->claimed && client->claim_log == place) || is_in_transaction(client, place);
}

void client_release_if_deleted(struct leat_client *client, uint32_t place)
{
    struct client_log *log = &client->logs[place];
    if (!log->header || !client_arena_is_deleted(log->header) || is_in_use(client, place))
        return;
    log->released_stamp = leat_stamp_load(&log->header->stamp);
    client_log_unmap(log);
    free(log->places);
    log->places = NULL;
    log->places_mask = 0;
    log->attach_count = 0;
}

void client_release_deleted(struct leat_client *client)
{
    uint32_t mapped = 0;
    if (client->maps_until_sweep > 0) {
        client->maps_until_sweep--;
        return;
    }
    for (uint32_t place = 0; place < client->log_count; place++) {
        client_release_if_deleted(client, place);
        mapped += client->logs[place].header != NULL;
    }
    client->maps_until_sweep = MAPS_BETWEEN_SWEEPS_MIN + mapped / SWEEP_SHARE;
}
