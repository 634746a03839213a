/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands about groups: the members of the last complete rebalance, and offsets.
 */
#include <stdlib.h>

#include "state/change.h"

#define UNUSED_GROUP_MS 600000 /* without members and offsets */
#define DISMISSAL_STEP  1000   /* of the generation; a coordinator can be ahead of the stored one */

static enum kafka_error group_find(struct change *change, const char *name,
                                   const struct group_row **group)
{
    *group = table_find(change->state, TABLE_GROUPS, name);
    if (!change_coordinates(change, name))
        return KAFKA_NOT_COORDINATOR;
    if (change->head.is_guest || (*group && (*group)->uid == NO_OWNER))
        return KAFKA_OK; /* the gateway has checked the grants */
    return *group && !change_may_use(change, (*group)->uid) ? KAFKA_GROUP_AUTHORIZATION_FAILED
                                                            : KAFKA_OK;
}

static bool groups_have_room(const struct state *state)
{
    return state->bytes < STATE_BYTES_MAX && table_count(state, TABLE_GROUPS) < GROUPS_MAX;
}

enum kafka_error apply_group(struct change *change, const struct group_row *command)
{
    const struct group_row *present;
    struct group_row row = *command;
    enum kafka_error error = group_find(change, row.key, &present);
    if (error)
        return error;
    if (present && row.generation < present->generation)
        return KAFKA_NOT_COORDINATOR;
    if (!present && !groups_have_room(change->state))
        return KAFKA_POLICY_VIOLATION;
    row.uid = present && present->uid != NO_OWNER ? present->uid : row.uid;
    row.changed_ms = change->time_ms;
    table_put(change->state, TABLE_GROUPS, &row);
    return KAFKA_OK;
}

static bool group_is_in_txn(const struct state *state, const char *name)
{
    TABLE_EACH (state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        for (size_t i = 0; i < txn->groups_count; i++) {
            if (is_same(txn->groups[i].key, name) && txn->groups[i].offsets_count > 0)
                return true;
        }
    }
    return false;
}

static enum kafka_error group_remove(struct state *state, const struct group_row *group)
{
    if (group->members_count > 0 || group_is_in_txn(state, group->key))
        return KAFKA_NON_EMPTY_GROUP;
    table_remove(state, TABLE_OFFSETS, group->key);
    table_remove(state, TABLE_GROUPS, group->key);
    return KAFKA_OK;
}

enum kafka_error apply_delete_group(struct change *change, const struct name_command *command)
{
    const struct group_row *group;
    enum kafka_error error = group_find(change, command->name, &group);
    return error ? error : group ? group_remove(change->state, group) : KAFKA_GROUP_ID_NOT_FOUND;
}

void groups_sweep(struct change *change)
{
    TABLE_EACH (change->state, TABLE_GROUPS, group_row, group) {
        const struct offsets_row *offsets = table_find(change->state, TABLE_OFFSETS, group->key);
        int64_t until_ms = offsets && offsets->offsets_count > 0
                               ? MAX(group->changed_ms, offsets->changed_ms) + IDLE_ROW_MS
                               : group->changed_ms + UNUSED_GROUP_MS;
        if (change->time_ms > until_ms)
            (void)group_remove(change->state, group);
    }
}

/* KF17. The members must join again, and then continue at the stored offsets. */
void group_dismiss(struct change *change, const char *name)
{
    const struct group_row *present = table_find(change->state, TABLE_GROUPS, name);
    if (!present || present->members_count == 0)
        return;
    struct group_row row = *present;
    row.members_count = 0;
    row.generation = MIN(row.generation, INT32_MAX - DISMISSAL_STEP) + DISMISSAL_STEP;
    row.changed_ms = change->time_ms;
    table_put(change->state, TABLE_GROUPS, &row);
}

/* ---- offsets ---- */

bool offsets_merge(struct change *change, struct offsets_row *row,
                   const struct stored_offset *offsets, size_t count)
{
    size_t total = row->offsets_count;
    struct stored_offset *all = POOL_NEW(&change->pool, struct stored_offset, total + count);
    for (size_t i = 0; i < total; i++) {
        all[i] = row->offsets[i];
        all[i].committed_ms = offset_committed_ms(&all[i], row->changed_ms);
    }
    for (size_t i = 0; i < count; i++) {
        size_t low = 0;
        for (size_t high = total; low < high;) {
            size_t middle = (low + high) / 2;
            if (key_compare(&all[middle], &offsets[i]) < 0)
                low = middle + 1;
            else
                high = middle;
        }
        if (low == total || key_compare(&all[low], &offsets[i]) != 0)
            memmove(&all[low + 1], &all[low], (total++ - low) * sizeof(*all));
        all[low] = offsets[i];
        all[low].committed_ms = offset_committed_ms(&offsets[i], change->time_ms);
        if (total > ROW_PARTITIONS_MAX)
            return false;
    }
    *row = (struct offsets_row){row->key, change->time_ms, all, total};
    return true;
}

bool offsets_store(struct change *change, const char *group, const struct stored_offset *offsets,
                   size_t count)
{
    const struct offsets_row *present = table_find(change->state, TABLE_OFFSETS, group);
    struct offsets_row row = present ? *present : (struct offsets_row){.key = group};
    bool fits = offsets_merge(change, &row, offsets, count);
    if (fits && count > 0)
        table_put(change->state, TABLE_OFFSETS, &row);
    return fits;
}

/* In a full state, a commit may only replace offsets, by ones that are no larger. */
static bool commit_fits(const struct state *state, const struct offsets_command *command)
{
    for (size_t i = 0; state->bytes >= STATE_BYTES_MAX && i < command->offsets_count; i++) {
        const struct stored_offset *present = offsets_find(
            table_find(state, TABLE_OFFSETS, command->group), command->offsets[i].partition);
        if (!present || present->metadata.length < command->offsets[i].metadata.length)
            return false;
    }
    return true;
}

enum kafka_error commit_admit(struct change *change, const struct offsets_command *command)
{
    const struct group_row *group;
    enum kafka_error error = group_find(change, command->group, &group);
    if (error)
        return error;
    if (!commit_fits(change->state, command))
        return KAFKA_POLICY_VIOLATION;
    if (!group)
        return apply_group(change, &(struct group_row){
                                       .key = command->group,
                                       .uid = change->head.is_guest ? NO_OWNER : change->head.uid});
    if (group->uid == NO_OWNER && !change->head.is_guest && !change->head.is_operator) {
        struct group_row claimed = *group;
        claimed.uid = change->head.uid;
        table_put(change->state, TABLE_GROUPS, &claimed);
    }
    /* Refuse a member of an earlier generation, which would overwrite newer offsets (KF7). */
    if (command->generation >= 0)
        return command->generation < group->generation ? KAFKA_ILLEGAL_GENERATION : KAFKA_OK;
    return group->members_count > 0 && !command->transaction ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_OK;
}

enum kafka_error apply_commit(struct change *change, const struct offsets_command *command)
{
    enum kafka_error error = commit_admit(change, command);
    if (!error && !offsets_store(change, command->group, command->offsets, command->offsets_count))
        return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
    if (!error)
        txns_drop_offsets(change, command);
    return error;
}

bool offsets_drop(struct change *change, struct offsets_row *row,
                  const struct offsets_command *command)
{
    const struct offsets_row before = *row;
    struct offsets_row named = {0};
    if (!offsets_merge(change, &named, command->offsets, command->offsets_count))
        return false;
    POOL_ROOM(&change->pool, row->offsets, before.offsets_count);
    row->offsets_count = 0;
    for (size_t i = 0; i < before.offsets_count; i++) {
        if (!offsets_find(&named, before.offsets[i].partition))
            row->offsets[row->offsets_count++] = before.offsets[i];
    }
    return true;
}

enum kafka_error apply_delete_offsets(struct change *change, const struct offsets_command *command)
{
    const struct group_row *group;
    const struct offsets_row *present = table_find(change->state, TABLE_OFFSETS, command->group);
    struct offsets_row row = present ? *present : (struct offsets_row){0};
    enum kafka_error error = group_find(change, command->group, &group);
    if (error)
        return error;
    if (!offsets_drop(change, &row, command))
        return KAFKA_INVALID_REQUEST;
    if (present)
        table_put(change->state, TABLE_OFFSETS, &row);
    txns_drop_offsets(change, command);
    return KAFKA_OK;
}

void offsets_rewind(struct change *change, const char *partition, int64_t end)
{
    TABLE_EACH (change->state, TABLE_OFFSETS, offsets_row, row) {
        const struct stored_offset *stored = offsets_find(row, partition);
        if (stored)
            group_dismiss(change, row->key);
        if (stored && stored->offset > end)
            (void)offsets_store(
                change, row->key,
                &(struct stored_offset){partition, end, stored->metadata, stored->leader_epoch, 0},
                1);
    }
}

void offsets_drop_topic(struct change *change, struct offsets_row *row, const char *topic)
{
    const struct offsets_row before = *row;
    POOL_ROOM(&change->pool, row->offsets, before.offsets_count);
    row->offsets_count = 0;
    for (size_t i = 0; i < before.offsets_count; i++) {
        if (!key_is_of(before.offsets[i].partition, topic))
            row->offsets[row->offsets_count++] = before.offsets[i];
    }
}
