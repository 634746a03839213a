/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of topics and partitions.
 */
#include "server/topics.h"

#define NAME_LENGTH_MAX 249u

struct cluster cluster;

struct topic *topic_find(const char *name)
{
    struct topic *topic;
    HASH_FIND_STR(cluster.topics, name, topic);
    return topic;
}

struct partition *partition_find(const char *key)
{
    struct partition *partition;
    HASH_FIND_STR(cluster.partitions, key, partition);
    return partition;
}

struct partition *partition_of_log(uint32_t log)
{
    struct partition *partition;
    HASH_FIND_BYHASHVALUE(by_log, cluster.partitions_by_log, &log, sizeof(log), log, partition);
    return partition;
}

struct topic *topic_add(const struct leat_topic_info *info)
{
    struct topic *topic = memory_take(sizeof(*topic));
    topic->info = *info;
    topic->references = 1;
    HASH_ADD_STR(cluster.topics, info.name, topic);
    return topic;
}

void topic_extend(struct topic *topic)
{
    uint32_t count = topic->handle ? leat_topic_partitions(topic->handle) : 0;
    if (count <= topic->count)
        return;
    struct partition **all = memory_take(count * sizeof(void *));
    for (uint32_t i = 0; i < topic->count; i++)
        all[i] = topic->partitions[i];
    free(topic->partitions);
    for (topic->partitions = all; topic->count < count; topic->count++) {
        struct partition *partition = memory_take(sizeof(*partition));
        (void)snprintf(partition->key, sizeof(partition->key), "%s/%u", topic->info.uuid,
                       topic->count);
        (void)snprintf(partition->epochs_key, sizeof(partition->epochs_key), "%s/%u" EPOCHS_SUFFIX,
                       topic->info.uuid, topic->count);
        partition->topic = topic;
        partition->index = topic->count;
        partition->log = leat_topic_log(topic->handle, topic->count);
        partition->owned_ms = kafka.now_ms;
        topic->partitions[topic->count] = partition;
        HASH_ADD_STR(cluster.partitions, key, partition);
        HASH_ADD_BYHASHVALUE(by_log, cluster.partitions_by_log, log, sizeof(partition->log),
                             partition->log, partition);
    }
}

void topic_remove(struct topic *topic)
{
    for (uint32_t i = 0; i < topic->count && cluster.partitions && cluster.partitions_by_log; i++) {
        HASH_DELETE(hh, cluster.partitions, topic->partitions[i]);
        HASH_DELETE(by_log, cluster.partitions_by_log, topic->partitions[i]);
    }
    HASH_DEL(cluster.topics, topic);
    topic->is_gone = true;
    topic_release(topic);
}

void topic_release(struct topic *topic)
{
    if (--topic->references > 0)
        return;
    for (uint32_t i = 0; i < topic->count; i++)
        free(topic->partitions[i]);
    free(topic->partitions);
    leat_topic_close(topic->handle);
    free(topic);
}

bool topic_name_is_legal(const char *name)
{
    size_t length =
        strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");
    return length > 0 && length <= NAME_LENGTH_MAX && !name[length] && !is_same(name, ".") &&
           !is_same(name, "..");
}

const struct gateway_row *partition_gateway(const struct partition *partition)
{
    return state_gateway(&kafka.state, state_partition(&kafka.state, partition->key).owner);
}
