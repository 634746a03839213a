/* SPDX-License-Identifier: Apache-2.0
 *
 * Metadata, DescribeCluster and FindCoordinator. A broker's id is its node's, and a partition's
 * leader is its owner.
 */
#include "api/topic_admin.h"
#include "partition/epochs.h"

#define KEY_TYPES 2 /* groups and transactions */

static void partition_describe(struct pool *pool, const struct partition *partition,
                               struct partition_metadata *described)
{
    const struct placement *placement = &partition->placement;
    const struct gateway_row *gateway =
        placement->is_restoring ? NULL : partition_leader(partition);
    described->error = gateway ? KAFKA_OK : KAFKA_LEADER_NOT_AVAILABLE;
    described->leader = gateway ? gateway->node : -1;
    /* librdkafka checks no position if it first sees a new epoch without a leader. */
    described->leader_epoch = gateway ? epoch_stored(partition).number : NO_EPOCH;
    POOL_ARRAY(pool, described->replicas, placement->replica_count);
    POOL_ROOM(pool, described->in_sync, placement->replica_count);
    POOL_ROOM(pool, described->offline, placement->replica_count);
    for (size_t i = 0; i < placement->replica_count; i++) {
        described->replicas[i] = placement->replicas[i];
        if (placement->is_down[i])
            described->offline[described->offline_count++] = placement->replicas[i];
        else if (!placement->is_behind[i])
            described->in_sync[described->in_sync_count++] = placement->replicas[i];
    }
}

/* It always has all partitions, or a client would map keys to the wrong ones. */
static void topic_describe(struct pool *pool, const struct topic *topic,
                           struct topic_metadata *described)
{
    described->name = pool_string(pool, topic->info.name);
    POOL_ARRAY(pool, described->partitions, topic->info.partitions);
    for (uint32_t i = 0; i < topic->info.partitions; i++) {
        described->partitions[i] = (struct partition_metadata){
            KAFKA_LEADER_NOT_AVAILABLE, (int32_t)i, .leader = -1, .leader_epoch = NO_EPOCH};
        if (i < topic->count)
            partition_describe(pool, topic->partitions[i], &described->partitions[i]);
    }
}

static enum kafka_error topic_obtain(struct request *request, const char *name, bool may_create,
                                     struct topic **ret_topic)
{
    enum kafka_error error = topic_name_is_legal(name)
                                 ? request_topic(request, name, MAY_DESCRIBE, ret_topic)
                                 : KAFKA_INVALID_TOPIC;
    if (error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION || !may_create ||
        !is_same(kafka.options.auto_create, "yes"))
        return error;
    error = kafka.now_ms < request->deadline_ms ? topic_create_default(request, name)
                                                : KAFKA_REQUEST_TIMED_OUT;
    if (error == KAFKA_TOPIC_ALREADY_EXISTS || error == KAFKA_REQUEST_TIMED_OUT)
        return KAFKA_LEADER_NOT_AVAILABLE;
    return error ? error : request_topic(request, name, MAY_DESCRIBE, ret_topic);
}

static void topics_describe_named(struct request *request, const struct metadata_request *asked,
                                  struct metadata_response *answer)
{
    struct found {
        struct topic *topic;
    } *found = POOL_NEW(&request->pool, struct found, asked->topics_count);
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        answer->topics[i].name = asked->topics[i].name;
        answer->topics[i].error =
            topic_obtain(request, asked->topics[i].name, asked->may_create, &found[i].topic);
    }
    /* After the last wait, so that every leader is among the brokers. */
    for (size_t i = 0; i < asked->topics_count && request_has_room(request); i++) {
        if (found[i].topic)
            topic_describe(&request->pool, found[i].topic, &answer->topics[i]);
    }
}

static void topics_describe_all(struct request *request, struct metadata_response *answer)
{
    (void)request_sync(request);
    POOL_ROOM(&request->pool, answer->topics, HASH_COUNT(cluster.topics));
    HASH_EACH (cluster.topics, topic) {
        if (request_may(request, topic->info.settings.log, MAY_DESCRIBE))
            topic_describe(&request->pool, topic, &answer->topics[answer->topics_count++]);
    }
}

static int broker_compare(const void *left, const void *right)
{
    return ((const struct broker *)left)->node - ((const struct broker *)right)->node;
}

static struct describe_cluster_response cluster_describe(struct pool *pool)
{
    const struct gateway_row *controller = state_coordinator(&kafka.state, "");
    struct describe_cluster_response described = {.cluster = cluster.uuid,
                                                  .controller = controller ? controller->node : -1};
    POOL_ROOM(pool, described.brokers, table_count(&kafka.state, TABLE_GATEWAYS));
    TABLE_EACH (&kafka.state, TABLE_GATEWAYS, gateway_row, gateway)
        described.brokers[described.brokers_count++] =
            (struct broker){gateway->node, pool_string(pool, gateway->host), gateway->port};
    qsort(described.brokers, described.brokers_count, sizeof(*described.brokers), broker_compare);
    return described;
}

void handle_metadata(struct request *request, const struct metadata_request *asked,
                     struct metadata_response *answer)
{
    (void)request_barrier(request);
    if (!asked->topics || (request->head.version == 0 && asked->topics_count == 0))
        topics_describe_all(request, answer);
    else
        topics_describe_named(request, asked, answer);
    const struct describe_cluster_response described = cluster_describe(&request->pool);
    answer->controller = described.controller;
    answer->cluster = described.cluster;
    answer->brokers = described.brokers;
    answer->brokers_count = described.brokers_count;
}

void handle_describe_cluster(struct request *request, const struct describe_cluster_request *asked,
                             struct describe_cluster_response *answer)
{
    (void)asked;
    (void)request_barrier(request);
    *answer = cluster_describe(&request->pool);
}

static struct found_coordinator coordinator_find(struct request *request, bool is_current,
                                                 int8_t type, const char *key)
{
    const struct gateway_row *gateway =
        is_current && request_has_room(request) ? state_coordinator(&kafka.state, key) : NULL;
    if (!gateway || (uint8_t)type >= KEY_TYPES)
        return (struct found_coordinator){
            key, -1, "", -1, gateway ? KAFKA_INVALID_REQUEST : KAFKA_COORDINATOR_NOT_AVAILABLE};
    return (struct found_coordinator){
        key, gateway->node, pool_string(&request->pool, gateway->host), gateway->port, KAFKA_OK};
}

void handle_find_coordinator(struct request *request, const struct find_coordinator_request *asked,
                             struct find_coordinator_response *answer)
{
    bool is_current = request_barrier(request);
    if (!asked->keys) {
        struct found_coordinator one =
            coordinator_find(request, is_current, asked->type, asked->key);
        *answer =
            (struct find_coordinator_response){one.error, one.node, one.host, .port = one.port};
        return;
    }
    POOL_ARRAY(&request->pool, answer->coordinators, asked->keys_count);
    for (size_t i = 0; i < asked->keys_count; i++)
        answer->coordinators[i] =
            coordinator_find(request, is_current, asked->type, asked->keys[i]);
}
