/* SPDX-License-Identifier: Apache-2.0
 *
 * Idle transactional ids make room for new ones. The user with the most of them loses its oldest,
 * so that a program that never reuses an id does not end other users' producers.
 */
#include <stdlib.h>

#include "state/change.h"

#define EVICTED_MAX 1000u /* by one command, so that few commands sort all ids */

struct idle_id {
    int64_t uid, changed_ms;
    const char *key;
};

bool txns_have_room(const struct state *state)
{
    return state->bytes < STATE_BYTES_MAX &&
           table_count(state, TABLE_IDLE_TXNS) + table_count(state, TABLE_ACTIVE_TXNS) <
               TXN_IDS_MAX;
}

static int idle_compare(const void *one, const void *other)
{
    const struct idle_id *left = one, *right = other;
    if (left->uid != right->uid)
        return left->uid < right->uid ? -1 : 1;
    if (left->changed_ms != right->changed_ms)
        return left->changed_ms < right->changed_ms ? -1 : 1;
    return strcmp(left->key, right->key);
}

/* If other rows fill the state, the last few ids stay. */
enum kafka_error apply_txn_evict(struct change *change, const struct name_command *command)
{
    size_t count = table_count(change->state, TABLE_IDLE_TXNS), filled = 0, first = 0, most = 0;
    (void)command;
    if (txns_have_room(change->state))
        return KAFKA_OK;
    if (count <= EVICTED_MAX)
        return KAFKA_POLICY_VIOLATION;
    struct idle_id *ids = POOL_NEW(&change->pool, struct idle_id, count);
    TABLE_EACH (change->state, TABLE_IDLE_TXNS, txn_row, txn)
        ids[filled++] = (struct idle_id){txn->uid, txn->changed_ms, txn->key};
    qsort(ids, count, sizeof(*ids), idle_compare);
    for (size_t i = 0, begin = 0; i < count; i++) {
        begin = ids[i].uid == ids[begin].uid ? begin : i;
        if (i - begin + 1 > most) {
            most = i - begin + 1;
            first = begin;
        }
    }
    for (size_t i = 0; i < MIN(EVICTED_MAX, (most + 1) / 2); i++)
        table_remove(change->state, TABLE_IDLE_TXNS, ids[first + i].key);
    return KAFKA_OK;
}
