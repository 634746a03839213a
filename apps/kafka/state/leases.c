/* SPDX-License-Identifier: Apache-2.0
 *
 * The gateways' leases. Renewals also carry the time that ends transactions and unused rows.
 */
#include "state/change.h"

#define SWEEP_MS 600000

/* A time in which nobody could renew counts against nobody. */
static void leases_expire(struct change *change, int64_t stalled_ms)
{
    TABLE_EACH (change->state, TABLE_GATEWAYS, gateway_row, gateway) {
        struct gateway_row row = *gateway;
        row.expires_ms += stalled_ms;
        if (row.expires_ms < change->time_ms && row.node != change->head.node)
            table_remove(change->state, TABLE_GATEWAYS, row.key);
        else if (stalled_ms > 0)
            table_put(change->state, TABLE_GATEWAYS, &row);
    }
}

static void time_pass(struct change *change, const struct lease_command *command)
{
    struct cluster_row cluster = state_cluster(change->state);
    if (cluster.history != command->history) {
        TABLE_EACH (change->state, TABLE_GATEWAYS, gateway_row, gateway)
            table_remove(change->state, TABLE_GATEWAYS, gateway->key);
        TABLE_EACH (change->state, TABLE_GROUPS, group_row, group)
            group_dismiss(change, group->key);
        txns_retire_producers(change);
    }
    leases_expire(change, MAX(0, change->time_ms - cluster.leased_ms - command->lease_ms / 3));
    txns_expire(change);
    if (change->time_ms - cluster.swept_ms >= SWEEP_MS) {
        cluster.swept_ms = change->time_ms;
        txns_sweep(change);
        groups_sweep(change);
    }
    cluster.history = command->history;
    cluster.leased_ms = change->time_ms;
    table_put(change->state, TABLE_CLUSTER, &cluster);
}

enum kafka_error apply_lease(struct change *change, const struct lease_command *command)
{
    const struct gateway_row *present = state_gateway(change->state, change->head.node);
    struct gateway_row row = {.key = pool_print(&change->pool, "%d", change->head.node),
                              .node = change->head.node,
                              .host = command->host,
                              .port = command->port,
                              .process = command->process,
                              .incarnation = change->offset + 1,
                              .expires_ms = change->time_ms + command->lease_ms};
    if (!command->is_first && present && present->process != command->process)
        return KAFKA_FENCED_INSTANCE_ID;
    /* Only a gateway that has just asked the catalogue can change the history. */
    if (!command->is_first && command->history != state_cluster(change->state).history)
        return KAFKA_NOT_COORDINATOR;
    if (command->lease_ms <= 0) {
        table_remove(change->state, TABLE_GATEWAYS, row.key);
        return KAFKA_OK;
    }
    time_pass(change, command);
    if (present && !command->is_first)
        row.incarnation = present->incarnation;
    table_put(change->state, TABLE_GATEWAYS, &row);
    return KAFKA_OK;
}
