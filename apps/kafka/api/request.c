/* SPDX-License-Identifier: Apache-2.0
 *
 * What handlers ask of a request: rights, topics, partitions and commands.
 */
#include "api/request.h"

#define REPLY_BYTES_MAX (64u << 20)

struct held_topic {
    struct held_topic *next;
    struct topic *topic;
};

void request_free(struct request *request)
{
    struct pool pool = request->pool;
    for (const struct held_topic *held = request->topics; held; held = held->next)
        topic_release(held->topic);
    pool_release(&pool);
}

bool request_wait(struct request *request, condition *holds, void *argument, int64_t deadline_ms)
{
    return wait_for(holds, argument, deadline_ms, &request->session->is_closing);
}

bool request_barrier(struct request *request)
{
    if (!request->has_passed_barrier && !request->session->is_closing &&
        kafka.now_ms < request->deadline_ms)
        request->has_passed_barrier = barrier_pass();
    return request->has_passed_barrier;
}

bool request_sync(struct request *request)
{
    if (!request->has_synced && kafka.now_ms < request->deadline_ms)
        request->has_synced = topics_sync(&request->session->is_closing);
    return request->has_synced;
}

bool request_has_room(struct request *request)
{
    if (request->pool.held_bytes <= request->bytes.length + REPLY_BYTES_MAX)
        return true;
    if (request->response && request->session->connection)
        gateway_overflow(request->session->connection, "the reply to its request exceeds 64 MiB");
    request->response = NULL;
    request->session->is_closing = true;
    return false;
}

struct owner *request_tail(struct request *request, struct partition *partition, uint64_t ticket)
{
    return tail_await(partition, ticket, request->deadline_ms, &request->session->is_closing)
               ? owner_of(partition)
               : NULL;
}

/* ---- rights ---- */

uint32_t request_uid(const struct request *request)
{
    return request->session->connection ? gateway_uid(request->session->connection) : UINT32_MAX;
}

bool request_may(const struct request *request, uint32_t log, enum leat_may may)
{
    const struct gateway_connection *connection = request->session->connection;
    if (connection && may == MAY_DESCRIBE)
        return gateway_may(connection, log, LEAT_MAY_READ) ||
               gateway_may(connection, kafka.log, LEAT_MAY_READ);
    return connection && gateway_may(connection, log, may);
}

bool request_is_monitor(const struct request *request)
{
    return request_may(request, kafka.log, LEAT_MAY_READ);
}

bool request_is_operator(const struct request *request)
{
    return request_may(request, kafka.log, LEAT_MAY_ADMIN);
}

bool request_may_use(const struct request *request, int64_t uid)
{
    return request_uid(request) == uid || request_is_operator(request);
}

enum kafka_error request_deny(const struct request *request, enum kafka_error error,
                              const char *name)
{
    gateway_refused(request->session->connection, request->api->name, name);
    return error;
}

struct action {
    const struct gateway_actor *actor;
    int (*function)(void *context);
    void *context;
};

static int action_run(void *context)
{
    const struct action *action = context;
    return gateway_act(action->actor, action->function, action->context);
}

int request_call(const struct request *request, int (*function)(void *context), void *context)
{
    return wait_for_call(action_run, &(struct action){&request->actor, function, context});
}

/* ---- the state ---- */

struct outcome request_command(struct request *request, enum command_kind kind, const void *body)
{
    return request_run_command(request, request_command_head(request, kind), body);
}

struct command_head request_command_head(const struct request *request, enum command_kind kind)
{
    return (struct command_head){(int8_t)kind,
                                 kafka.node,
                                 request->session->incarnation,
                                 request_uid(request),
                                 request_is_operator(request),
                                 false};
}

struct outcome request_run_command(struct request *request, struct command_head head,
                                   const void *body)
{
    const struct session *session = request->session;
    /* A producer that has given up may already be in its next transaction (KF15). */
    bool is_of_txn = head.kind >= COMMAND_TXN_INIT && head.kind <= COMMAND_TXN_END;
    if (session->is_closing || (session->is_at_end && is_of_txn))
        return (struct outcome){KAFKA_NOT_COORDINATOR, -1, -1};
    const struct outcome outcome = command_run(head, body);
    if (outcome.error == KAFKA_GROUP_AUTHORIZATION_FAILED ||
        outcome.error == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        (void)request_deny(request, outcome.error, NULL);
    return outcome;
}

enum kafka_error request_coordinator(struct request *request, const char *key)
{
    bool coordinates =
        kafka_coordinates(key) || (request_barrier(request) && kafka_coordinates(key));
    return coordinates && !request->session->is_closing ? KAFKA_OK : KAFKA_NOT_COORDINATOR;
}

/* ---- topics ---- */

/* KF5: a topic or partition is unknown only after the catalogue was synchronized. */
static enum kafka_error topic_hold(struct request *request, const char *name, int32_t index,
                                   struct topic **ret_topic)
{
    struct topic *topic = topic_find(name);
    if (!topic || index >= (int32_t)topic->count || !topics_are_current()) {
        (void)request_sync(request);
        topic = topic_find(name);
    }
    if (!topic || index >= (int32_t)topic->info.partitions)
        return request->has_synced ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_LEADER_NOT_AVAILABLE;
    if (!request->topics || request->topics->topic != topic) {
        struct held_topic *held = POOL_NEW(&request->pool, struct held_topic, 1);
        *held = (struct held_topic){request->topics, topic};
        request->topics = held;
        topic->references++;
    }
    *ret_topic = topic;
    return KAFKA_OK;
}

/* A log that is gone grants nothing, but its user must not be told that access is denied. */
static enum kafka_error access_check(struct request *request, const struct topic *topic,
                                     uint32_t log, enum leat_may may)
{
    if (!request_may(request, log, may) && !request_sync(request))
        return KAFKA_LEADER_NOT_AVAILABLE;
    return topic->is_gone ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
           : request_may(request, log, may)
               ? KAFKA_OK
               : request_deny(request, KAFKA_TOPIC_AUTHORIZATION_FAILED, topic->info.name);
}

enum kafka_error request_topic(struct request *request, const char *name, enum leat_may may,
                               struct topic **ret_topic)
{
    struct topic *topic;
    enum kafka_error error = topic_hold(request, name, 0, &topic);
    if (!error && !(error = access_check(request, topic, topic->info.settings.log, may)))
        *ret_topic = topic;
    return error;
}

enum kafka_error request_partition(struct request *request, const char *name, int32_t index,
                                   enum leat_may may, struct partition **ret_partition)
{
    struct topic *topic;
    enum kafka_error error =
        index < 0 ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : topic_hold(request, name, index, &topic);
    if (!error && index >= (int32_t)topic->count)
        error = KAFKA_LEADER_NOT_AVAILABLE;
    if (!error && !(error = access_check(request, topic, topic->partitions[index]->log, may)))
        *ret_partition = topic->partitions[index];
    return error;
}

static bool partition_is_settled(void *argument)
{
    const struct partition *partition = argument;
    return owner_of(partition) || partition->topic->is_gone || partition->placement.is_restoring ||
           state_partition(&kafka.state, partition->key).owner != kafka.node;
}

enum kafka_error request_owned(struct request *request, const char *name, int32_t index,
                               enum leat_may may, struct partition **ret_partition)
{
    struct partition *partition;
    enum kafka_error error = request_partition(request, name, index, may, &partition);
    if (error)
        return error == KAFKA_LEADER_NOT_AVAILABLE ? KAFKA_NOT_LEADER_OR_FOLLOWER : error;
    if (partition->owner)
        owner_rouse(partition->owner);
    if (!owner_of(partition) && request_barrier(request))
        (void)request_wait(request, partition_is_settled, partition,
                           request->deadline_ms - kafka.timeout_ms * 3 / 4);
    if (!owner_of(partition))
        return partition->topic->is_gone ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                         : KAFKA_NOT_LEADER_OR_FOLLOWER;
    *ret_partition = partition;
    return KAFKA_OK;
}

struct listing request_list(struct request *request, const struct topic_indexes *topics,
                            size_t count, enum leat_may may, struct topic_errors *errors)
{
    struct listing listing = {0};
    for (size_t i = 0; i < count; i++)
        listing.count += topics[i].partitions_count;
    struct listed *item = POOL_ROOM(&request->pool, listing.items, listing.count);
    for (size_t i = 0; i < count; i++) {
        errors[i].name = topics[i].name;
        POOL_ARRAY(&request->pool, errors[i].partitions, topics[i].partitions_count);
        for (size_t k = 0; k < topics[i].partitions_count; k++, item++) {
            enum kafka_error error = request_partition(
                request, topics[i].name, topics[i].partitions[k], may, &item->partition);
            errors[i].partitions[k] = (struct partition_error){
                topics[i].partitions[k],
                error == KAFKA_LEADER_NOT_AVAILABLE ? KAFKA_COORDINATOR_NOT_AVAILABLE : error};
            item->error = &errors[i].partitions[k].error;
            listing.has_errors |= error != KAFKA_OK;
        }
    }
    return listing;
}

void listing_end(const struct listing *listing, enum kafka_error error)
{
    for (size_t i = 0; i < listing->count; i++) {
        if (*listing->items[i].error == KAFKA_OK)
            *listing->items[i].error = error;
    }
}
