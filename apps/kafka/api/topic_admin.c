/* SPDX-License-Identifier: Apache-2.0
 *
 * CreateTopics, DeleteTopics and CreatePartitions.
 */
#include "api/topic_admin.h"
#include "partition/epochs.h"

#include <inttypes.h>

#define DEFAULT_REPLICAS 3
#define FALLBACK_BYTES   (7 << 20)
#define NO_ASSIGNMENTS   "Leat places the replicas itself; move them with leat log move"

static bool is_idle = true;

enum kafka_error topic_change_refuse(struct topic_change *change, enum kafka_error error,
                                     const char *message)
{
    change->message = pool_string(&change->request->pool, message);
    return error;
}

enum kafka_error topic_change_run(struct topic_change *change, topic_changer *changer,
                                  const void *asked)
{
    struct request *request = change->request;
    if (request->session->is_closing ||
        !request_wait(request, flag_is_set, &is_idle, kafka.now_ms + 3 * kafka.timeout_ms))
        return KAFKA_REQUEST_TIMED_OUT;
    is_idle = false;
    request->deadline_ms = kafka_deadline();
    enum kafka_error error = request_barrier(request) && request_sync(request)
                                 ? changer(change, asked)
                                 : KAFKA_REQUEST_TIMED_OUT;
    is_idle = true;
    return error;
}

static enum kafka_error error_of(int error)
{
    switch (error) {
    case LEAT_EEXISTS:
        return KAFKA_TOPIC_ALREADY_EXISTS;
    case LEAT_ENOTFOUND:
    case LEAT_ENOLOG:
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    case LEAT_EINVAL:
        return KAFKA_INVALID_REQUEST;
    case LEAT_EBUDGET:
    case LEAT_EQUOTA:
        return KAFKA_POLICY_VIOLATION;
    case LEAT_ENOSPACE:
        return KAFKA_STORAGE_ERROR;
    default:
        return KAFKA_REQUEST_TIMED_OUT;
    }
}

/* It goes on when the client has left, so that no topic stays without its settings. */
static bool change_announce(struct topic_change *change, bool has_settings)
{
    struct topic *topic = topics_sync(NULL) ? topic_find(change->info.name) : NULL;
    if (!has_settings || !topic) {
        (void)command_run(command_head(COMMAND_TOPICS_CHANGED),
                          &(struct name_command){change->info.name});
        return !has_settings;
    }
    const struct topic_row row =
        settings_row(&change->settings, topic->info.uuid, &change->request->pool);
    return !command_run(command_head(COMMAND_SETTINGS), &row).error;
}

enum kafka_error topic_change_make(struct topic_change *change, int (*call)(void *change),
                                   bool has_settings)
{
    struct request *request = change->request;
    struct topic *topic;
    int rc;
    if (change->only_validates)
        return KAFKA_OK;
    while ((rc = request_call(request, call, change)) == LEAT_EAGAIN &&
           kafka.now_ms < request->deadline_ms && !request->session->is_closing)
        wait_ms(TICK_MS / 10, NULL); /* the catalogue takes one change at a time */
    if (rc != LEAT_OK)
        return topic_change_refuse(change, error_of(rc),
                                   change->explanation[0] ? change->explanation
                                                          : leat_error_text(rc));
    if (!change_announce(change, has_settings))
        return topic_change_refuse(
            change, KAFKA_UNKNOWN_SERVER_ERROR,
            "only the topic's retention and compaction are stored; set its other settings again");
    if (!request_topic(request, change->info.name, LEAT_MAY_READ, &topic))
        (void)request_wait(request, topic_is_served, topic, kafka.now_ms + kafka.timeout_ms / 2);
    return KAFKA_OK;
}

/* Checks a new number of partitions against the limits of a topic and of its user (KF13). */
static enum kafka_error partitions_check(struct topic_change *change, int64_t wanted,
                                         uint32_t present)
{
    struct pool *pool = &change->request->pool;
    if (wanted <= present || wanted > LEAT_TOPIC_PARTITIONS_MAX)
        return topic_change_refuse(
            change, KAFKA_INVALID_PARTITIONS,
            pool_print(pool, "the number of partitions is %" PRId64 ", expected %u to %u", wanted,
                       present + 1, LEAT_TOPIC_PARTITIONS_MAX));
    uint64_t total = (uint64_t)wanted - present;
    change->info.partitions = (uint32_t)wanted;
    HASH_EACH (cluster.topics, topic)
        total += topic->info.settings.owner_uid == change->info.settings.owner_uid
                     ? topic->info.partitions
                     : 0;
    if (total <= kafka.options.user_partitions || request_is_operator(change->request))
        return KAFKA_OK;
    return topic_change_refuse(
        change, KAFKA_POLICY_VIOLATION,
        pool_print(pool,
                   "this user would have %" PRIu64
                   " partitions, and the gateway's --user-partitions is %" PRIu64,
                   total, kafka.options.user_partitions));
}

/* ---- creating ---- */

/* A topic for large messages gets the largest entries that it needs and raft.window allows. */
static int define_call(void *context)
{
    struct topic_change *change = context;
    struct leat_topic_info *info = &change->info;
    for (int64_t most_bytes = FALLBACK_BYTES;; most_bytes /= 2) {
        int rc = leat_topic_define_for(gateway_socket(), info, 2 * kafka_timeout_ns(),
                                       change->explanation, sizeof(change->explanation));
        if (rc != LEAT_EINVAL || info->settings.entry_bytes_max == 0)
            return rc;
        settings_size(&change->settings, most_bytes, &info->settings);
        (void)settings_apply(&change->settings, info->replicas, info);
    }
}

const char *topic_change_warn(const struct topic_change *change, const char *text)
{
    if (!text || is_same(kafka.options.strict, "yes"))
        return text;
    gateway_say("warning: topic %s: %s", change->info.name, text);
    return NULL;
}

static enum kafka_error replicas_check(struct topic_change *change, int wanted)
{
    int most = (MIN(cluster.node_count, (int)LEAT_REPLICAS_MAX) - 1) | 1;
    most -= most > cluster.node_count ? 2 : 0;
    wanted = wanted == -1 ? MIN(DEFAULT_REPLICAS, most) : wanted;
    change->info.replicas = (uint32_t)wanted | 1;
    struct pool *pool = &change->request->pool;
    if (wanted < 1 || wanted > most)
        change->message =
            pool_print(pool, "the replication factor is %d, expected -1, or 1 to %d", wanted, most);
    else if (wanted % 2 == 0)
        change->message =
            topic_change_warn(change, pool_print(pool,
                                                 "the replication factor is %d, but a log needs an "
                                                 "odd number of replicas, which is %d here",
                                                 wanted, wanted | 1));
    return change->message ? KAFKA_INVALID_REPLICATION_FACTOR : KAFKA_OK;
}

/* Such as a plain log with the name that a partition needs. */
static bool log_is_named_after(const char *topic)
{
    size_t count, length = strlen(topic);
    const struct leat_log_entry *logs = gateway_logs(&count);
    for (size_t i = 0; i < count; i++) {
        const char *dot = strrchr(logs[i].name, '.');
        if (dot && (size_t)(dot - logs[i].name) == length &&
            strncmp(logs[i].name, topic, length) == 0)
            return true;
    }
    return false;
}

static enum kafka_error topic_create(struct topic_change *change, const void *argument)
{
    const struct new_topic *asked = argument;
    struct pool *pool = &change->request->pool;
    if (!topic_name_is_legal(asked->name))
        return topic_change_refuse(change, KAFKA_INVALID_TOPIC,
                                   "a topic's name has 1 to 249 letters, digits, '.', '_' or '-'");
    if (topic_find(asked->name))
        return topic_change_refuse(change, KAFKA_TOPIC_ALREADY_EXISTS,
                                   pool_print(pool, "the topic '%s' already exists", asked->name));
    if (asked->assignments_count > 0)
        return topic_change_refuse(change, KAFKA_INVALID_REPLICA_ASSIGNMENT, NO_ASSIGNMENTS);
    leat_topic_info_init(&change->info, sizeof(change->info));
    memcpy(change->info.name, asked->name, strlen(asked->name) + 1);
    change->info.settings.owner_uid = request_uid(change->request);
    enum kafka_error error = partitions_check(
        change, asked->partitions == -1 ? (int64_t)kafka.options.partitions : asked->partitions, 0);
    if (error || (error = replicas_check(change, asked->replicas)))
        return error;
    for (size_t i = 0; i < asked->settings_count && !change->message; i++) {
        const struct setting *setting = &asked->settings[i];
        change->message = settings_set(&change->settings, setting->name,
                                       setting->value ? setting->value : "null", pool);
    }
    settings_size(&change->settings, INT64_MAX, &change->info.settings);
    if (change->message ||
        (change->message = settings_apply(&change->settings, change->info.replicas, &change->info)))
        return KAFKA_INVALID_CONFIG;
    error = topic_change_make(change, define_call, asked->settings_count > 0);
    /* A missing topic alone proves nothing: another gateway's creation may not be committed yet. */
    return error == KAFKA_TOPIC_ALREADY_EXISTS && topics_sync(NULL) && !topic_find(asked->name) &&
                   log_is_named_after(asked->name)
               ? KAFKA_INVALID_TOPIC
               : error;
}

/* KF19. MirrorMaker only logs a failed creation, and then produces. This goes on when the client
 * has left. */
static void creation_note(struct request *request, const char *name, enum kafka_error error)
{
    bool is_refused = error && error != KAFKA_TOPIC_ALREADY_EXISTS;
    struct command_head head = command_head(is_refused ? COMMAND_REFUSE : COMMAND_FORGET_REFUSAL);
    head.uid = request_uid(request);
    if (!topic_name_is_legal(name) ||
        is_refused == (table_find(&kafka.state, TABLE_REFUSALS, name) != NULL))
        return;
    enum kafka_error failure = command_run(head, &(struct name_command){name}).error;
    if (is_refused && failure && failure != KAFKA_UNSUPPORTED_VERSION) {
        request->response = NULL; /* the client asks again */
        request->session->is_closing = true;
    }
}

/* KF19. The topics are created one at a time, and MirrorMaker produces without waiting for the
 * reply. So each counts as refused until its turn. */
static void creations_reserve(struct request *request, const struct create_topics_request *asked)
{
    if (asked->topics_count < 2 || asked->only_validates ||
        !is_same(kafka.options.auto_create, "yes"))
        return;
    for (size_t i = 0; i < asked->topics_count && !request->session->is_closing; i++) {
        if (!topic_find(asked->topics[i].name))
            creation_note(request, asked->topics[i].name, KAFKA_REQUEST_TIMED_OUT);
    }
}

static enum kafka_error topic_create_unasked(struct topic_change *change, const void *name)
{
    if (state_refuses(&kafka.state, name) && !topic_find(name))
        return topic_change_refuse(
            change, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
            table_find(&kafka.state, TABLE_REFUSALS, name)
                ? "its CreateTopics was refused, or is still running"
                : "too many CreateTopics were refused, so none is created automatically");
    return topic_create(change, &(struct new_topic){name, -1, .replicas = -1});
}

enum kafka_error topic_create_default(struct request *request, const char *name)
{
    struct topic_change change = {.request = request};
    enum kafka_error error = topic_change_run(&change, topic_create_unasked, name);
    /* Metadata cannot tell the client the reason. */
    if (change.message && error != KAFKA_TOPIC_ALREADY_EXISTS && kafka_may_complain())
        gateway_say("cannot create the topic %s: %s", name, change.message);
    return error;
}

void handle_create_topics(struct request *request, const struct create_topics_request *asked,
                          struct create_topics_response *answer)
{
    creations_reserve(request, asked);
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct topic_change change = {request, .only_validates = asked->only_validates};
        struct created_topic *created = &answer->topics[i];
        enum kafka_error error = topic_change_run(&change, topic_create, &asked->topics[i]);
        if (!asked->only_validates)
            creation_note(request, asked->topics[i].name, error);
        *created = (struct created_topic){asked->topics[i].name, error, change.message, -1,
                                          .replicas = -1};
        if (error)
            continue;
        created->partitions = (int32_t)change.info.partitions;
        created->replicas = (int16_t)change.info.replicas;
        created->settings =
            settings_describe(&change.settings, &request->pool, &created->settings_count);
    }
}

/* ---- deleting and growing ---- */

enum kafka_error topic_change_select(struct topic_change *change, const char *name)
{
    struct topic *topic;
    enum kafka_error error = request_topic(change->request, name, LEAT_MAY_ADMIN, &topic);
    if (error)
        return error;
    change->info = topic->info;
    change->info.replicas =
        topic->count > 0 ? (uint32_t)topic->partitions[0]->placement.replica_count : 0;
    return KAFKA_OK;
}

static int delete_call(void *context)
{
    struct topic_change *change = context;
    return leat_topic_delete(gateway_socket(), change->info.name, change->explanation,
                             sizeof(change->explanation));
}

static enum kafka_error topic_delete(struct topic_change *change, const void *name)
{
    enum kafka_error error = topic_change_select(change, name);
    if (table_find(&kafka.state, TABLE_REFUSALS, name))
        (void)request_command(change->request, COMMAND_FORGET_REFUSAL,
                              &(struct name_command){name});
    return error ? error : topic_change_make(change, delete_call, false);
}

void handle_delete_topics(struct request *request, const struct delete_topics_request *asked,
                          struct delete_topics_response *answer)
{
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count + asked->identities_count);
    for (size_t i = 0; i < answer->topics_count; i++) {
        struct topic_change change = {.request = request};
        const struct topic_identity topic = asked->identities_count > 0
                                                ? asked->identities[i]
                                                : (struct topic_identity){.name = asked->topics[i]};
        bool has_id = topic.id_high || topic.id_low; /* no topic has one */
        enum kafka_error error = has_id == (topic.name != NULL) ? KAFKA_INVALID_REQUEST
                                 : has_id ? KAFKA_UNKNOWN_TOPIC_ID
                                          : topic_change_run(&change, topic_delete, topic.name);
        answer->topics[i] = (struct deleted_topic){topic.name, topic.id_high, topic.id_low, error};
    }
}

static int grow_call(void *context)
{
    struct topic_change *change = context;
    return leat_topic_grow(gateway_socket(), change->info.name, change->info.partitions,
                           2 * kafka_timeout_ns(), change->explanation,
                           sizeof(change->explanation));
}

static enum kafka_error topic_grow(struct topic_change *change, const void *argument)
{
    const struct grow_topic *asked = argument;
    enum kafka_error error = topic_change_select(change, asked->name);
    if (error || (error = partitions_check(change, asked->partitions, change->info.partitions)))
        return error;
    if (asked->assignments_count > 0)
        return topic_change_refuse(change, KAFKA_INVALID_REPLICA_ASSIGNMENT, NO_ASSIGNMENTS);
    error = topic_change_make(change, grow_call, false);
    return error == KAFKA_TOPIC_ALREADY_EXISTS ? KAFKA_INVALID_PARTITIONS : error;
}

void handle_create_partitions(struct request *request,
                              const struct create_partitions_request *asked,
                              struct create_partitions_response *answer)
{
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct topic_change change = {request, .only_validates = asked->only_validates};
        enum kafka_error error = topic_change_run(&change, topic_grow, &asked->topics[i]);
        answer->topics[i] = (struct grown_topic){asked->topics[i].name, error, change.message};
    }
}
