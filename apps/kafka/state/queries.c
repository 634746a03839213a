/* SPDX-License-Identifier: Apache-2.0
 *
 * Questions to the state.
 */
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "state/change.h"

struct cluster_row state_cluster(const struct state *state)
{
    const struct cluster_row *row = table_next(state, TABLE_CLUSTER, NULL);
    return row ? *row : (struct cluster_row){.key = ""};
}

const struct gateway_row *state_gateway(const struct state *state, int32_t node)
{
    TABLE_EACH (state, TABLE_GATEWAYS, gateway_row, gateway) {
        if (gateway->node == node)
            return gateway;
    }
    return NULL;
}

const struct gateway_row *state_coordinator(const struct state *state, const char *key)
{
    const struct gateway_row *best = NULL;
    uint64_t highest = 0;
    TABLE_EACH (state, TABLE_GATEWAYS, gateway_row, gateway) {
        uint64_t hash = XXH64(key, strlen(key), (uint64_t)gateway->node);
        if (hash >= highest) {
            highest = hash;
            best = gateway;
        }
    }
    return best;
}

struct partition_row state_partition(const struct state *state, const char *key)
{
    const struct partition_row *row = table_find(state, TABLE_PARTITIONS, key);
    return row ? *row : (struct partition_row){.key = key};
}

const struct txn_row *state_txn(const struct state *state, const char *name)
{
    const struct txn_row *row = table_find(state, TABLE_ACTIVE_TXNS, name);
    return row ? row : table_find(state, TABLE_IDLE_TXNS, name);
}

int key_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

bool key_is_of(const char *partition, const char *topic)
{
    return strncmp(partition, topic, strlen(topic)) == 0 && partition[strlen(topic)] == '/';
}

bool txn_has_partition(const struct txn_row *txn, const char *key)
{
    return bsearch(&key, txn->partitions, txn->partitions_count, sizeof(key), key_compare);
}

const struct stored_offset *offsets_find(const struct offsets_row *row, const char *key)
{
    return row ? bsearch(&key, row->offsets, row->offsets_count, sizeof(*row->offsets), key_compare)
               : NULL;
}

bool state_offset_is_pending(const struct state *state, const char *group, const char *key)
{
    TABLE_EACH (state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        for (size_t i = 0; i < txn->groups_count; i++) {
            if (is_same(txn->groups[i].key, group) && offsets_find(&txn->groups[i], key))
                return true;
        }
    }
    return false;
}

bool key_is_of_epochs(const char *key)
{
    return is_same(strrchr(key, '/'), EPOCHS_SUFFIX);
}

bool state_refuses(const struct state *state, const char *topic)
{
    return table_find(state, TABLE_REFUSALS, topic) || table_find(state, TABLE_REFUSALS, ANY_NAME);
}

bool change_is_leased(const struct change *change)
{
    const struct gateway_row *gateway = state_gateway(change->state, change->head.node);
    return gateway && gateway->incarnation == change->head.incarnation;
}

bool change_coordinates(const struct change *change, const char *key)
{
    const struct gateway_row *coordinator = state_coordinator(change->state, key);
    return coordinator && coordinator->node == change->head.node;
}

bool change_may_use(const struct change *change, int64_t uid)
{
    return change->head.is_operator || change->head.uid == uid;
}
