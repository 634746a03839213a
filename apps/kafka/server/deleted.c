/* SPDX-License-Identifier: Apache-2.0
 *
 * The state remembers the topics that were deleted last, because a restore can bring one back with
 * its UUID (KF22). Their partitions have a negative owner, which is lower for each later deletion.
 * Tests: tests/apps/kafka/test_forks.py.
 */
#include "server/topics.h"

#define REMEMBERED_MAX LEAT_TOPIC_PARTITIONS_MAX /* partitions, so any topic fits */

bool partition_is_deleted(const char *key)
{
    return !partition_find(key) && state_partition(&kafka.state, key).owner < 0;
}

static bool uuid_is_listed(const char *uuid)
{
    HASH_EACH (cluster.topics, topic) {
        if (is_same(topic->info.uuid, uuid))
            return true;
    }
    return false;
}

/* False: the copy has the partition's topic, and `deletion` is unchanged. */
static bool deletion_take(struct deletion *deletion, const char *key, bool forgets)
{
    struct deletion found = {.forgets = forgets};
    (void)snprintf(found.uuid, sizeof(found.uuid), "%.*s", (int)strcspn(key, "/"), key);
    if (uuid_is_listed(found.uuid))
        return false;
    *deletion = found;
    return true;
}

bool deletion_find(struct deletion *ret_deletion)
{
    size_t remembered = 0;
    int32_t oldest = INT32_MIN;
    if (!kafka_coordinates(""))
        return false;
    TABLE_EACH (&kafka.state, TABLE_PARTITIONS, partition_row, row) {
        if (key_is_of_epochs(row->key) || partition_find(row->key))
            continue;
        if (row->owner >= 0 && deletion_take(ret_deletion, row->key, false))
            return true;
        remembered += row->owner < 0;
    }
    if (remembered <= REMEMBERED_MAX)
        return false;
    TABLE_EACH (&kafka.state, TABLE_PARTITIONS, partition_row, row) {
        if (row->owner < 0 && row->owner > oldest && deletion_take(ret_deletion, row->key, true))
            oldest = row->owner;
    }
    return oldest != INT32_MIN;
}

static void topic_remember(const char *uuid)
{
    static struct owner_change changes[LEAT_TOPIC_PARTITIONS_MAX];
    struct own_command command = {changes, 0};
    int32_t newest = 0;
    TABLE_EACH (&kafka.state, TABLE_PARTITIONS, partition_row, row)
        newest = MIN(newest, row->owner);
    TABLE_EACH (&kafka.state, TABLE_PARTITIONS, partition_row, row) {
        if (key_is_of(row->key, uuid) && !key_is_of_epochs(row->key) &&
            command.changes_count < COUNT_OF(changes))
            changes[command.changes_count++] =
                (struct owner_change){row->key, row->owner, MAX(newest, -INT32_MAX + 1) - 1};
    }
    command_start(command_head(COMMAND_OWN), &command, NULL);
}

void deletion_store(const struct deletion *deletion)
{
    if (uuid_is_listed(deletion->uuid))
        return;
    if (!deletion->forgets)
        topic_remember(deletion->uuid);
    command_start(command_head(deletion->forgets ? COMMAND_FORGET_TOPIC : COMMAND_TOPICS_CHANGED),
                  &(struct name_command){deletion->uuid}, NULL);
}
