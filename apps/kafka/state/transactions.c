/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands about producers and transactions. One command decides a transaction and stores its
 * offsets (KF11). The next transaction begins only when each partition has its marker (KF9).
 */
#include <stdlib.h>

#include "state/change.h"

#define OFFSET_BITS   40        /* of a producer id */
#define EPOCH_RETIRED INT16_MAX /* no producer has it: the next one gets a new id */

/* An offset can recur in another history of the log (CT4), so the high bits tell those apart. */
static int64_t producer_new(const struct change *change)
{
    uint64_t mixed =
        (uint64_t)(state_cluster(change->state).history ^ change->time_ms) * 0x9e3779b97f4a7c15u;
    return (int64_t)(mixed >> (OFFSET_BITS + 1) << OFFSET_BITS) ^ change->offset;
}

static bool txn_is_active(const struct txn_row *txn)
{
    return txn->status == TXN_OPEN || txn->partitions_count > 0;
}

static void txn_put(struct change *change, const struct txn_row *txn)
{
    bool is_active = txn_is_active(txn);
    table_put(change->state, is_active ? TABLE_ACTIVE_TXNS : TABLE_IDLE_TXNS, txn);
    table_remove(change->state, is_active ? TABLE_IDLE_TXNS : TABLE_ACTIVE_TXNS, txn->key);
}

static void txn_decide(struct change *change, struct txn_row *txn, enum txn_status status)
{
    for (size_t i = 0; status == TXN_COMMITTED && i < txn->groups_count; i++)
        (void)offsets_store(change, txn->groups[i].key, txn->groups[i].offsets,
                            txn->groups[i].offsets_count);
    txn->groups_count = 0;
    txn->status = (int8_t)status;
    txn->decision = change->offset;
    txn->changed_ms = change->time_ms;
}

/* Aborts an open transaction behind its producer's back. With `may_resume`, that producer can get
 * the new epoch from InitProducerId. */
static void txn_fence(struct change *change, struct txn_row txn, bool may_resume)
{
    txn.last_producer = may_resume ? txn.producer : -1;
    txn.last_epoch = txn.epoch++;
    txn_decide(change, &txn, TXN_ABORTED);
    txn_put(change, &txn);
}

static enum kafka_error txn_reopen(struct change *change, const struct txn_command *command,
                                   struct txn_row *txn)
{
    bool resumes = command->producer >= 0;
    bool repeats =
        resumes && command->producer == txn->last_producer && command->epoch == txn->last_epoch;
    if (!change_may_use(change, txn->uid))
        return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (resumes && !repeats && (command->producer != txn->producer || command->epoch != txn->epoch))
        return KAFKA_PRODUCER_FENCED;
    if (txn->status == TXN_OPEN)
        txn_fence(change, *txn, resumes);
    if (txn_is_active(txn))
        return KAFKA_CONCURRENT_TRANSACTIONS;
    if (txn->epoch + !repeats >= EPOCH_RETIRED) {
        txn->producer = producer_new(change);
        txn->epoch = 0;
    } else if (!repeats) {
        txn->epoch++;
    }
    return KAFKA_OK;
}

enum kafka_error apply_txn_init(struct change *change, const struct txn_command *command)
{
    struct txn_row txn = {
        .key = command->transaction, .uid = change->head.uid, .producer = producer_new(change)};
    if (command->transaction) {
        const struct txn_row *present = state_txn(change->state, txn.key);
        if (!change_coordinates(change, txn.key))
            return KAFKA_NOT_COORDINATOR;
        if (!present && command->producer >= 0 && change->state->format >= STATE_FORMAT_GRANTS)
            return KAFKA_PRODUCER_FENCED; /* KF20: it may have been fenced before the id went */
        if (!present && !txns_have_room(change->state))
            return KAFKA_POLICY_VIOLATION;
        txn = present ? *present : txn;
        enum kafka_error error = present ? txn_reopen(change, command, &txn) : KAFKA_OK;
        if (error)
            return error;
        txn.last_producer = command->producer;
        txn.last_epoch = command->epoch;
        txn.status = TXN_NONE;
        txn.timeout_ms = command->timeout_ms;
        txn.changed_ms = change->time_ms;
        txn_put(change, &txn);
    }
    change->outcome->producer = txn.producer;
    change->outcome->epoch = txn.epoch;
    return KAFKA_OK;
}

static enum kafka_error txn_load(struct change *change, const char *name, int64_t producer,
                                 int16_t epoch, struct txn_row *ret_txn)
{
    const struct txn_row *txn = name ? state_txn(change->state, name) : NULL;
    if (txn && !change_may_use(change, txn->uid))
        return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (!txn || txn->producer != producer)
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    /* Refuse a producer that a later epoch has replaced (KF7). */
    if (txn->epoch != epoch || epoch == EPOCH_RETIRED)
        return KAFKA_PRODUCER_FENCED;
    *ret_txn = *txn;
    return KAFKA_OK;
}

static enum kafka_error txn_load_coordinated(struct change *change,
                                             const struct txn_command *command,
                                             struct txn_row *ret_txn)
{
    if (command->transaction && !change_coordinates(change, command->transaction))
        return KAFKA_NOT_COORDINATOR;
    return txn_load(change, command->transaction, command->producer, command->epoch, ret_txn);
}

static void txn_add_partitions(struct change *change, struct txn_row *txn,
                               const struct txn_command *command)
{
    size_t count = txn->partitions_count + command->partitions_count;
    const char **all = POOL_NEW(&change->pool, const char *, count);
    memcpy(mempcpy(all, txn->partitions, txn->partitions_count * sizeof(*all)), command->partitions,
           command->partitions_count * sizeof(*all));
    qsort(all, count, sizeof(*all), key_compare);
    txn->partitions = all;
    txn->partitions_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || !is_same(all[i], all[i + 1]))
            all[txn->partitions_count++] = all[i];
    }
    /* The row is how gateways notice that a partition's topic is deleted. */
    for (size_t i = 0; i < command->partitions_count; i++) {
        if (!table_find(change->state, TABLE_PARTITIONS, command->partitions[i]))
            table_put(change->state, TABLE_PARTITIONS,
                      &(struct partition_row){.key = command->partitions[i]});
    }
}

/* Makes the groups writable, with room for one more. Returns the one of that name, or NULL. */
static struct offsets_row *txn_edit_groups(struct change *change, struct txn_row *txn,
                                           const char *name)
{
    struct offsets_row *groups = POOL_NEW(&change->pool, struct offsets_row, txn->groups_count + 1);
    txn->groups = memcpy(groups, txn->groups, txn->groups_count * sizeof(*groups));
    for (size_t i = 0; i < txn->groups_count; i++) {
        if (is_same(groups[i].key, name))
            return &groups[i];
    }
    return NULL;
}

enum kafka_error apply_txn_add(struct change *change, const struct txn_command *command)
{
    struct txn_row txn;
    enum kafka_error error = txn_load_coordinated(change, command, &txn);
    if (error)
        return error;
    if (txn.status != TXN_OPEN && txn_is_active(&txn))
        return KAFKA_CONCURRENT_TRANSACTIONS;
    if (txn.status != TXN_OPEN)
        txn.changed_ms = change->time_ms;
    txn.status = TXN_OPEN;
    txn.last_producer = -1; /* the new epoch has reached its producer */
    txn_add_partitions(change, &txn, command);
    if (command->group && !txn_edit_groups(change, &txn, command->group))
        txn.groups[txn.groups_count++].key = command->group;
    if (txn.groups_count > TXN_GROUPS_MAX || txn.partitions_count > ROW_PARTITIONS_MAX)
        return KAFKA_POLICY_VIOLATION;
    txn_put(change, &txn);
    return KAFKA_OK;
}

enum kafka_error apply_txn_offsets(struct change *change, const struct offsets_command *command)
{
    struct txn_row txn;
    enum kafka_error error =
        txn_load(change, command->transaction, command->producer, command->epoch, &txn);
    if (error)
        return error == KAFKA_PRODUCER_FENCED ? KAFKA_INVALID_PRODUCER_EPOCH : error;
    struct offsets_row *group = txn_edit_groups(change, &txn, command->group);
    if (!group)
        return KAFKA_INVALID_TXN_STATE;
    if ((error = commit_admit(change, command)))
        return error;
    if (!offsets_merge(change, group, command->offsets, command->offsets_count))
        return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
    txn_put(change, &txn);
    return KAFKA_OK;
}

enum kafka_error apply_txn_end(struct change *change, const struct txn_command *command)
{
    struct txn_row txn;
    enum txn_status wanted = command->commits ? TXN_COMMITTED : TXN_ABORTED;
    enum kafka_error error = txn_load_coordinated(change, command, &txn);
    if (error)
        return error;
    if (txn.status != TXN_OPEN)
        return txn.status == (int8_t)wanted ? KAFKA_OK : KAFKA_INVALID_TXN_STATE;
    txn_decide(change, &txn, wanted);
    txn_put(change, &txn);
    return KAFKA_OK;
}

static void txn_drop_partitions(struct change *change, struct txn_row *txn,
                                bool (*matches)(const char *, const char *), const char *name)
{
    const struct txn_row before = *txn;
    POOL_ROOM(&change->pool, txn->partitions, before.partitions_count);
    txn->partitions_count = 0;
    for (size_t i = 0; i < before.partitions_count; i++) {
        if (!matches(before.partitions[i], name))
            txn->partitions[txn->partitions_count++] = before.partitions[i];
    }
}

enum kafka_error apply_marked(struct change *change, const struct marked_command *command)
{
    for (size_t i = 0; i < command->markers_count;) {
        const char *name = command->markers[i].transaction;
        const struct txn_row *present = table_find(change->state, TABLE_ACTIVE_TXNS, name);
        struct txn_row txn = present ? *present : (struct txn_row){0};
        for (; i < command->markers_count && is_same(command->markers[i].transaction, name); i++) {
            if (txn.status != TXN_OPEN && txn.decision == command->markers[i].decision)
                txn_drop_partitions(change, &txn, is_same, command->markers[i].partition);
        }
        if (present)
            txn_put(change, &txn);
    }
    return KAFKA_OK;
}

/* ---- for other commands ---- */

void txns_expire(struct change *change)
{
    TABLE_EACH (change->state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        if (txn->status == TXN_OPEN && change->time_ms > txn->changed_ms + txn->timeout_ms)
            txn_fence(change, *txn, true);
    }
}

void txns_sweep(struct change *change)
{
    TABLE_EACH (change->state, TABLE_IDLE_TXNS, txn_row, txn) {
        if (change->time_ms > txn->changed_ms + IDLE_ROW_MS)
            table_remove(change->state, TABLE_IDLE_TXNS, txn->key);
    }
}

void txns_abort_in(struct change *change, const char *partition)
{
    TABLE_EACH (change->state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        if (txn->status == TXN_OPEN && txn_has_partition(txn, partition))
            txn_fence(change, *txn, true);
    }
}

/* Partitions may know these producers' epochs and decisions from the other history (KF16). */
void txns_retire_producers(struct change *change)
{
    for (enum table table = TABLE_ACTIVE_TXNS; table <= TABLE_IDLE_TXNS; table++) {
        TABLE_EACH (change->state, table, txn_row, present) {
            struct txn_row txn = *present;
            if (txn.status == TXN_OPEN)
                txn_decide(change, &txn, TXN_ABORTED);
            txn.epoch = EPOCH_RETIRED;
            txn.last_producer = -1;
            txn_put(change, &txn);
        }
    }
}

/* A later commit or deletion wins over the offsets of an open transaction. */
void txns_drop_offsets(struct change *change, const struct offsets_command *command)
{
    TABLE_EACH (change->state, TABLE_ACTIVE_TXNS, txn_row, present) {
        struct txn_row txn = *present;
        struct offsets_row *group =
            txn.groups_count > 0 ? txn_edit_groups(change, &txn, command->group) : NULL;
        if (group && offsets_drop(change, group, command))
            txn_put(change, &txn);
    }
}

void txns_forget_topic(struct change *change, const char *topic)
{
    TABLE_EACH (change->state, TABLE_ACTIVE_TXNS, txn_row, present) {
        struct txn_row txn = *present;
        txn_drop_partitions(change, &txn, key_is_of, topic);
        (void)txn_edit_groups(change, &txn, NULL);
        for (size_t i = 0; i < txn.groups_count; i++)
            offsets_drop_topic(change, &txn.groups[i], topic);
        txn_put(change, &txn);
    }
}
