/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands about topics and partitions: owners, checkpoints, start offsets and settings.
 */
#include "state/change.h"

enum kafka_error apply_own(struct change *change, const struct own_command *command)
{
    for (size_t i = 0; i < command->changes_count; i++) {
        struct partition_row row = state_partition(change->state, command->changes[i].partition);
        if (row.owner != command->changes[i].from)
            continue;
        row.owner = command->changes[i].to;
        table_put(change->state, TABLE_PARTITIONS, &row);
    }
    return KAFKA_OK;
}

/* The partition may have lost the records from `offset` on, and will give their offsets to others.
 */
enum kafka_error apply_history(struct change *change, const struct partition_command *command)
{
    struct partition_row row = state_partition(change->state, command->partition);
    if (row.owner != change->head.node)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (row.history == command->history)
        return KAFKA_OK;
    if (row.history != 0) {
        txns_abort_in(change, row.key);
        offsets_rewind(change, row.key, command->offset);
    }
    row.history = command->history;
    row.start = MIN(row.start, command->offset);
    row.checkpoint = (struct blob){0};
    table_put(change->state, TABLE_PARTITIONS, &row);
    return KAFKA_OK;
}

enum kafka_error apply_checkpoint(struct change *change, const struct partition_command *command)
{
    struct partition_row row = state_partition(change->state, command->partition);
    if (row.owner != change->head.node || row.history != command->history)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    row.checkpoint = command->checkpoint;
    table_put(change->state, TABLE_PARTITIONS, &row);
    return KAFKA_OK;
}

enum kafka_error apply_start(struct change *change, const struct partition_command *command)
{
    struct partition_row row = state_partition(change->state, command->partition);
    if (row.history != command->history)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    row.start = MAX(row.start, command->offset);
    table_put(change->state, TABLE_PARTITIONS, &row);
    return KAFKA_OK;
}

/* Every gateway then reads the catalogue again. */
enum kafka_error apply_topics_changed(struct change *change, const struct name_command *command)
{
    struct cluster_row cluster = state_cluster(change->state);
    (void)command;
    cluster.topics_version++;
    table_put(change->state, TABLE_CLUSTER, &cluster);
    return KAFKA_OK;
}

enum kafka_error apply_settings(struct change *change, const struct topic_row *command)
{
    table_put(change->state, TABLE_TOPICS, command);
    return apply_topics_changed(change, NULL);
}

enum kafka_error apply_forget_topic(struct change *change, const struct name_command *command)
{
    table_remove(change->state, TABLE_TOPICS, command->name);
    TABLE_EACH (change->state, TABLE_PARTITIONS, partition_row, partition) {
        if (key_is_of(partition->key, command->name))
            table_remove(change->state, TABLE_PARTITIONS, partition->key);
    }
    TABLE_EACH (change->state, TABLE_OFFSETS, offsets_row, offsets) {
        struct offsets_row row = *offsets;
        offsets_drop_topic(change, &row, command->name);
        if (row.offsets_count != offsets->offsets_count)
            table_put(change->state, TABLE_OFFSETS, &row);
    }
    txns_forget_topic(change, command->name);
    return apply_topics_changed(change, NULL);
}

/* KF19. No refusal expires, so one that does not fit ends all automatic creation. */
enum kafka_error apply_refuse(struct change *change, const struct name_command *command)
{
    bool fits = table_count(change->state, TABLE_REFUSALS) < REFUSALS_MAX;
    const struct refusal_row row = {fits ? command->name : ANY_NAME,
                                    fits ? change->head.uid : NO_OWNER};
    if (!table_find(change->state, TABLE_REFUSALS, command->name))
        table_put(change->state, TABLE_REFUSALS, &row);
    return KAFKA_OK;
}

enum kafka_error apply_forget_refusal(struct change *change, const struct name_command *command)
{
    TABLE_EACH (change->state, TABLE_REFUSALS, refusal_row, row) {
        if ((is_same(command->name, row->key) || is_same(command->name, ANY_NAME)) &&
            change_may_use(change, row->uid))
            table_remove(change->state, TABLE_REFUSALS, row->key);
    }
    return KAFKA_OK;
}
