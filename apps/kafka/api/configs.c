/* SPDX-License-Identifier: Apache-2.0
 *
 * DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. A broker's settings are read-only.
 */
#include <inttypes.h>

#include "api/topic_admin.h"
#include "leat/admin.h"

enum resource_type { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4 };
enum operation { OPERATION_SET, OPERATION_DELETE, OPERATION_APPEND, OPERATION_SUBTRACT };

/* ---- describing ---- */

static void broker_describe(struct pool *pool, struct described_resource *described)
{
    const struct settings defaults = {0};
    const struct setting all[] = {
        {"auto.create.topics.enable", is_same(kafka.options.auto_create, "yes") ? "true" : "false"},
        {"broker.id", described->name},
        {"default.replication.factor", cluster.node_count < 3 ? "1" : "3"},
        {"delete.topic.enable", "true"},
        {"group.initial.rebalance.delay.ms",
         pool_print(pool, "%" PRIu64, kafka.options.rebalance_delay_ms)},
        {"log.cleanup.policy", settings_get(&defaults, "cleanup.policy")},
        {"log.retention.ms", settings_get(&defaults, "retention.ms")},
        {"message.max.bytes", settings_get(&defaults, "max.message.bytes")},
        {"num.partitions", pool_print(pool, "%" PRIu64, kafka.options.partitions)},
        {"socket.request.max.bytes", pool_print(pool, "%" PRIu64, kafka.options.request_bytes)},
        {"transaction.max.timeout.ms", pool_print(pool, "%" PRIu64, kafka.options.txn_timeout_ms)},
    };
    POOL_ARRAY(pool, described->settings, described->name[0] ? COUNT_OF(all) : 0);
    for (size_t i = 0; i < described->settings_count; i++)
        described->settings[i] =
            (struct described_setting){all[i].name, all[i].value, true, false, SOURCE_OPTION};
}

static enum kafka_error topic_describe(struct request *request,
                                       struct described_resource *described)
{
    struct topic *topic;
    if (!topic_name_is_legal(described->name))
        return KAFKA_INVALID_TOPIC;
    enum kafka_error error = request_barrier(request) && request_sync(request)
                                 ? request_topic(request, described->name, MAY_DESCRIBE, &topic)
                                 : KAFKA_REQUEST_TIMED_OUT;
    if (error)
        return error;
    const struct settings settings = settings_of(&topic->info, &request->pool);
    described->settings = settings_describe(&settings, &request->pool, &described->settings_count);
    return KAFKA_OK;
}

static void settings_filter(const struct describe_resource *asked,
                            struct described_resource *described)
{
    size_t kept = 0;
    for (size_t i = 0; i < described->settings_count; i++) {
        bool is_wanted = asked->keys_count == 0;
        for (size_t k = 0; k < asked->keys_count; k++)
            is_wanted |= is_same(asked->keys[k], described->settings[i].name);
        if (is_wanted)
            described->settings[kept++] = described->settings[i];
    }
    described->settings_count = kept;
}

void handle_describe_configs(struct request *request, const struct describe_configs_request *asked,
                             struct describe_configs_response *answer)
{
    POOL_ARRAY(&request->pool, answer->resources, asked->resources_count);
    for (size_t i = 0; i < asked->resources_count && request_has_room(request); i++) {
        struct described_resource *described = &answer->resources[i];
        described->type = asked->resources[i].type;
        described->name = asked->resources[i].name;
        if (described->type == RESOURCE_BROKER) {
            broker_describe(&request->pool, described);
        } else if (described->type == RESOURCE_TOPIC) {
            described->error = topic_describe(request, described);
        } else {
            described->error = KAFKA_INVALID_REQUEST;
            described->message = "only topics and brokers have settings";
        }
        settings_filter(&asked->resources[i], described);
    }
}

/* ---- altering ---- */

struct alteration {
    struct change_resource resource;
    bool replaces; /* the settings that it does not name get their defaults */
};

/* The items of `list` that `other` lacks, each behind a comma. */
static const char *list_without(const char *list, const char *other, struct pool *pool)
{
    const char *others = pool_print(pool, ",%s,", other);
    char *kept = pool_take(pool, strlen(list) + 2), *end = kept;
    for (const char *at = list[0] ? pool_print(pool, ",%s,", list) : ","; at[1];) {
        size_t length = 1 + strcspn(at + 1, ",");
        if (!memmem(others, strlen(others), at, length + 1))
            end = mempcpy(end, at, length);
        at += length;
    }
    return kept;
}

static const char *list_combine(const char *present, const char *given, bool appends,
                                struct pool *pool)
{
    const char *list = appends
                           ? pool_print(pool, "%s%s", present, list_without(given, present, pool))
                           : list_without(present, given, pool);
    return list + (list[0] == ',');
}

static const char *setting_change(struct settings *settings, const struct setting_change *asked,
                                  struct pool *pool)
{
    const char *present = settings_get(settings, asked->name),
               *given = asked->value ? asked->value : "null";
    const char *why = settings_set(settings, asked->name,
                                   asked->operation == OPERATION_DELETE ? NULL : given, pool);
    if (why || asked->operation == OPERATION_SET || asked->operation == OPERATION_DELETE)
        return why;
    if ((uint8_t)asked->operation > OPERATION_SUBTRACT || !setting_is_list(asked->name))
        return pool_print(pool, "%s can only be set or deleted", asked->name);
    return settings_set(settings, asked->name,
                        list_combine(present, settings_get(settings, asked->name),
                                     asked->operation == OPERATION_APPEND, pool),
                        pool);
}

static int alter_call(void *context)
{
    struct topic_change *change = context;
    return leat_topic_alter(gateway_socket(), &change->info, change->explanation,
                            sizeof(change->explanation));
}

static enum kafka_error topic_alter(struct topic_change *change, const void *argument)
{
    const struct alteration *alteration = argument;
    const struct change_resource *asked = &alteration->resource;
    struct pool *pool = &change->request->pool;
    if (asked->type != RESOURCE_TOPIC)
        return topic_change_refuse(change, KAFKA_INVALID_REQUEST,
                                   "only a topic's settings can be changed");
    enum kafka_error error = topic_change_select(change, asked->name);
    if (error)
        return error;
    uint32_t flags = change->info.flags;
    if (leat_is_restoring(change->info.settings.retention_ns))
        return topic_change_refuse(change, KAFKA_POLICY_VIOLATION, "the topic is being restored");
    const struct settings present = settings_of(&change->info, pool);
    if (!alteration->replaces)
        change->settings = present;
    for (size_t i = 0; i < asked->changes_count && !change->message; i++)
        change->message = setting_change(&change->settings, &asked->changes[i], pool);
    if (change->message ||
        (change->message =
             topic_change_warn(change, settings_fit(&change->settings, &change->info, pool))) ||
        (change->message = settings_apply(&change->settings, change->info.replicas, &change->info)))
        return KAFKA_INVALID_CONFIG;
    if ((change->info.flags ^ flags) & LEAT_TOPIC_COMPACTED)
        return topic_change_refuse(
            change, KAFKA_INVALID_CONFIG,
            "cleanup.policy cannot gain or lose 'compact' after the topic is created");
    if (settings_are_same(&present, &change->settings))
        return KAFKA_OK; /* MirrorMaker repeats the settings of all topics */
    return topic_change_make(change, alter_call, true);
}

static struct altered_resource resource_alter(struct request *request, struct alteration alteration,
                                              bool only_validates)
{
    struct topic_change change = {request, .only_validates = only_validates};
    enum kafka_error error = topic_change_run(&change, topic_alter, &alteration);
    return (struct altered_resource){error, change.message, alteration.resource.type,
                                     alteration.resource.name};
}

void handle_incremental_alter_configs(struct request *request,
                                      const struct incremental_alter_configs_request *asked,
                                      struct incremental_alter_configs_response *answer)
{
    POOL_ARRAY(&request->pool, answer->resources, asked->resources_count);
    for (size_t i = 0; i < asked->resources_count; i++)
        answer->resources[i] = resource_alter(
            request, (struct alteration){asked->resources[i], false}, asked->only_validates);
}

void handle_alter_configs(struct request *request, const struct alter_configs_request *asked,
                          struct alter_configs_response *answer)
{
    POOL_ARRAY(&request->pool, answer->resources, asked->resources_count);
    for (size_t i = 0; i < asked->resources_count; i++) {
        const struct replace_resource *given = &asked->resources[i];
        struct change_resource resource = {given->type, .name = given->name};
        POOL_ARRAY(&request->pool, resource.changes, given->settings_count);
        for (size_t k = 0; k < given->settings_count; k++)
            resource.changes[k] = (struct setting_change){given->settings[k].name, OPERATION_SET,
                                                          given->settings[k].value};
        answer->resources[i] =
            resource_alter(request, (struct alteration){resource, true}, asked->only_validates);
    }
}
