/* SPDX-License-Identifier: Apache-2.0
 *
 * DescribeLogDirs, and the reassignment requests, which are `leat log move`.
 * Tests: tests/apps/kafka/test_admin.py.
 */
#include <cjson/cJSON.h>

#include "api/request.h"

#define IMAGE_NAME_BYTES (2 * (size_t)LEAT_LOG_NAME_BYTES)

/* The compacted records of the log STEM.K are in the log STEM.image-K. False: there is none. */
static bool image_name(const struct partition *partition, char ret_name[IMAGE_NAME_BYTES])
{
    const struct leat_topic_info *info = &partition->topic->info;
    const char *first = info->settings.name, *dot = strrchr(first, '.');
    return dot && (info->flags & LEAT_TOPIC_COMPACTED) &&
           snprintf(ret_name, IMAGE_NAME_BYTES, "%.*s.image-%u", (int)(dot - first), first,
                    partition->index) > 0;
}

/* ---- what a request selects: everything, if it names no topics ---- */

struct selection {
    bool is_all;
    uint32_t *logs; /* sorted */
    size_t count;
};

static int log_compare(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static struct selection selection_of(struct request *request, const struct topic_indexes *topics,
                                     size_t count)
{
    const struct listing listing = request_list(
        request, topics, count, MAY_DESCRIBE, POOL_NEW(&request->pool, struct topic_errors, count));
    struct selection selection = {!topics, POOL_NEW(&request->pool, uint32_t, listing.count), 0};
    for (size_t i = 0; i < listing.count; i++) {
        if (listing.items[i].partition)
            selection.logs[selection.count++] = listing.items[i].partition->log;
    }
    qsort(selection.logs, selection.count, sizeof(uint32_t), log_compare);
    return selection;
}

static bool is_selected(const struct request *request, const struct selection *selection,
                        const struct partition *partition)
{
    if (selection->is_all)
        return request_may(request, partition->log, MAY_DESCRIBE);
    return bsearch(&partition->log, selection->logs, selection->count, sizeof(uint32_t),
                   log_compare);
}

static bool has_node(const int32_t *nodes, size_t count, int32_t node)
{
    while (count > 0 && nodes[count - 1] != node)
        count--;
    return count > 0;
}

/* ---- sizes ---- */

struct local_log {
    const char *name;
    uint32_t log;
    int64_t bytes;
    UT_hash_handle hh, by_name;
};

struct local_logs {
    struct local_log *by_id, *by_name;
};

static int status_read(void *ret_text)
{
    return leat_status(gateway_socket(), ret_text);
}

static int64_t number_in(const cJSON *object, const char *name)
{
    const cJSON *member = cJSON_GetObjectItem(object, name);
    return member ? (int64_t)member->valuedouble : 0;
}

static bool local_logs_read(struct pool *pool, struct local_logs *logs)
{
    char *text = NULL;
    const cJSON *each;
    cJSON *status = wait_for_call(status_read, &text) == LEAT_OK ? cJSON_Parse(text) : NULL;
    free(text);
    if (!status)
        return false;
    cJSON_ArrayForEach(each, cJSON_GetObjectItem(status, "logs"))
    {
        struct local_log *log = POOL_NEW(pool, struct local_log, 1);
        const char *name = cJSON_GetStringValue(cJSON_GetObjectItem(each, "name"));
        log->name = pool_string(pool, name ? name : "");
        log->log = (uint32_t)number_in(each, "log");
        log->bytes = MAX(number_in(each, "durable") - number_in(each, "base"), 0);
        HASH_ADD(hh, logs->by_id, log, sizeof(log->log), log);
        HASH_ADD_KEYPTR(by_name, logs->by_name, log->name, strlen(log->name), log);
    }
    cJSON_Delete(status);
    return true;
}

static int64_t partition_bytes(const struct local_logs *logs, const struct partition *partition)
{
    char name[IMAGE_NAME_BYTES];
    struct local_log *log, *image = NULL;
    HASH_FIND(hh, logs->by_id, &partition->log, sizeof(partition->log), log);
    if (image_name(partition, name))
        HASH_FIND(by_name, logs->by_name, name, strlen(name), image);
    return (log ? log->bytes : 0) + (image ? image->bytes : 0);
}

void handle_describe_log_dirs(struct request *request,
                              const struct describe_log_dirs_request *asked,
                              struct describe_log_dirs_response *answer)
{
    const struct selection selection = selection_of(request, asked->topics, asked->topics_count);
    struct log_dir *dir = POOL_ARRAY(&request->pool, answer->dirs, 1);
    struct local_logs logs = {0};
    dir->path = "leat";
    if (!request_sync(request) || !local_logs_read(&request->pool, &logs)) {
        dir->error = KAFKA_REQUEST_TIMED_OUT;
        return;
    }
    POOL_ROOM(&request->pool, dir->topics, HASH_COUNT(cluster.topics));
    HASH_EACH (cluster.topics, topic) {
        struct sized_topic sized = {.name = pool_string(&request->pool, topic->info.name)};
        POOL_ROOM(&request->pool, sized.partitions, topic->count);
        for (uint32_t i = 0; i < topic->count; i++) {
            const struct partition *partition = topic->partitions[i];
            const struct placement *placement = &partition->placement;
            if (has_node(placement->replicas, placement->replica_count, kafka.node) &&
                is_selected(request, &selection, partition))
                sized.partitions[sized.partitions_count++] =
                    (struct sized_partition){(int32_t)i, partition_bytes(&logs, partition)};
        }
        if (sized.partitions_count > 0)
            dir->topics[dir->topics_count++] = sized;
    }
    HASH_CLEAR(by_name, logs.by_name);
    HASH_CLEAR(hh, logs.by_id);
}

/* ---- reassignments ---- */

static struct moving_partition move_describe(struct pool *pool, const struct partition *partition)
{
    const struct placement *now = &partition->placement;
    struct moving_partition moving = {.index = (int32_t)partition->index};
    POOL_ROOM(pool, moving.replicas, now->target_count + now->replica_count);
    POOL_ROOM(pool, moving.adding, now->target_count);
    POOL_ROOM(pool, moving.removing, now->replica_count);
    for (size_t i = 0; i < now->target_count; i++) {
        moving.replicas[moving.replicas_count++] = now->targets[i];
        if (!has_node(now->replicas, now->replica_count, now->targets[i]))
            moving.adding[moving.adding_count++] = now->targets[i];
    }
    for (size_t i = 0; i < now->replica_count; i++) {
        if (!has_node(now->targets, now->target_count, now->replicas[i]))
            moving.replicas[moving.replicas_count++] = moving.removing[moving.removing_count++] =
                now->replicas[i];
    }
    return moving;
}

void handle_list_reassignments(struct request *request,
                               const struct list_reassignments_request *asked,
                               struct list_reassignments_response *answer)
{
    const struct selection selection = selection_of(request, asked->topics, asked->topics_count);
    if (!request_sync(request)) {
        answer->error = KAFKA_REQUEST_TIMED_OUT;
        return;
    }
    POOL_ROOM(&request->pool, answer->topics, HASH_COUNT(cluster.topics));
    HASH_EACH (cluster.topics, topic) {
        struct moving_topic moving = {.name = pool_string(&request->pool, topic->info.name)};
        POOL_ROOM(&request->pool, moving.partitions, topic->count);
        for (uint32_t i = 0; i < topic->count; i++) {
            const struct partition *partition = topic->partitions[i];
            if (partition->placement.target_count > 0 &&
                is_selected(request, &selection, partition))
                moving.partitions[moving.partitions_count++] =
                    move_describe(&request->pool, partition);
        }
        if (moving.partitions_count > 0)
            answer->topics[answer->topics_count++] = moving;
    }
}

struct move {
    const struct reassign_partition *asked;
    uint32_t log;
    char image[IMAGE_NAME_BYTES]; /* if it is set, that log moves instead */
    char explanation[512];
};

static int move_call(void *context)
{
    struct move *move = context;
    struct leat_log_entry entry = {.log = move->log};
    int rc = move->image[0] ? leat_log_find(gateway_socket(), move->image, &entry) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    if (!move->asked->nodes)
        return leat_log_move_cancel(gateway_socket(), entry.log, move->explanation,
                                    sizeof(move->explanation));
    return leat_log_move(gateway_socket(), entry.log, (const uint32_t *)move->asked->nodes,
                         (unsigned)move->asked->nodes_count, move->explanation,
                         sizeof(move->explanation));
}

static int move_run(struct request *request, struct move *move)
{
    int rc;
    while ((rc = request_call(request, move_call, move)) == LEAT_EAGAIN &&
           kafka.now_ms < request->deadline_ms && !request->session->is_closing)
        wait_ms(TICK_MS / 10, NULL); /* the catalogue takes one change at a time */
    return rc;
}

static enum kafka_error partition_move(struct request *request, const char *topic,
                                       struct move *move)
{
    struct partition *partition;
    request->deadline_ms = kafka_deadline();
    if (!request_sync(request))
        return KAFKA_REQUEST_TIMED_OUT;
    enum kafka_error error =
        request_partition(request, topic, move->asked->index, LEAT_MAY_ADMIN, &partition);
    if (error || (!move->asked->nodes && partition->placement.target_count == 0))
        return error ? error : KAFKA_NO_REASSIGNMENT_IN_PROGRESS;
    move->log = partition->log;
    int rc = move_run(request, move);
    if (rc == LEAT_OK && image_name(partition, move->image)) {
        int image_rc = move_run(request, move);
        rc = move->asked->nodes ? image_rc : LEAT_OK; /* the image may have arrived already */
    }
    if (rc == LEAT_OK)
        return KAFKA_OK;
    return rc == LEAT_EAGAIN || rc == LEAT_EDEADLINE || rc == LEAT_ECLOSED || rc == LEAT_ENONODE
               ? KAFKA_REQUEST_TIMED_OUT
           : rc == LEAT_EPERM ? KAFKA_CLUSTER_AUTHORIZATION_FAILED
                              : KAFKA_INVALID_REPLICA_ASSIGNMENT;
}

void handle_alter_reassignments(struct request *request,
                                const struct alter_reassignments_request *asked,
                                struct alter_reassignments_response *answer)
{
    if (!request_is_operator(request)) {
        answer->error = request_deny(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, NULL);
        return;
    }
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct topic_outcomes *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++) {
            struct move move = {.asked = &asked->topics[i].partitions[k]};
            enum kafka_error error = partition_move(request, topic->name, &move);
            topic->partitions[k] = (struct partition_outcome){
                move.asked->index, error,
                error && move.explanation[0] ? pool_string(&request->pool, move.explanation)
                                             : NULL};
        }
    }
}
