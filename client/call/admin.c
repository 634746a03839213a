/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls on logs and topics by name (call_private.h). One function for each operation.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "call/call_private.h"
#include "leat/admin.h"

#define WHY(call) (call)->explanation, sizeof((call)->explanation)

struct admin_arguments {
    enum leat_admin_operation operation;
    struct leat_resource resource;
};

static struct leat_resource resource_of(const struct leat_log_entry *entry)
{
    struct leat_resource resource = {.size = sizeof(resource),
                                     .flags =
                                         entry->accepts_replicated ? LEAT_RESOURCE_REPLICATED : 0,
                                     .log = entry->log,
                                     .entry_bytes_max = entry->entry_bytes_max,
                                     .segment_bytes = entry->segment_bytes,
                                     .arena_bytes = entry->arena_bytes,
                                     .retention_bytes = entry->retention_bytes,
                                     .retention_ns = entry->retention_ns,
                                     .created_ns = entry->created_ns};
    memcpy(resource.name, entry->name, sizeof(entry->name));
    return resource;
}

static struct leat_log_entry settings_of(const struct leat_resource *resource)
{
    return (struct leat_log_entry){.entry_bytes_max = resource->entry_bytes_max,
                                   .segment_bytes = resource->segment_bytes,
                                   .arena_bytes = resource->arena_bytes,
                                   .retention_bytes = resource->retention_bytes,
                                   .retention_ns = resource->retention_ns,
                                   .accepts_replicated =
                                       (resource->flags & LEAT_RESOURCE_REPLICATED) != 0};
}

/* ---- logs ---- */

/* Nothing has changed when this fails. */
static int log_find(struct leat_call *call, const char *name, struct leat_log_entry *ret_entry)
{
    int rc = leat_log_find(call->client->path, name, ret_entry);
    if (rc == LEAT_ENOLOG) { /* it may have been created through another node */
        client_logs_refresh(call->client->path);
        rc = leat_log_find(call->client->path, name, ret_entry);
    }
    if (rc == LEAT_ENOLOG)
        (void)snprintf(WHY(call), "no log is named '%s'", name);
    return rc == LEAT_EDEADLINE || rc == LEAT_ECLOSED ? LEAT_EAGAIN : rc;
}

static int log_answer(struct leat_call *call, const struct leat_log_entry *entry)
{
    struct leat_resource *item = call_items(call, 1, sizeof(*item));
    if (item)
        *item = resource_of(entry);
    return item ? LEAT_OK : LEAT_ENOMEM;
}

static int log_open(struct leat_call *call, const struct leat_resource *resource)
{
    struct leat_log_entry entry;
    uint32_t place;
    int rc = log_find(call, resource->name, &entry);
    if (rc != LEAT_OK)
        return rc;
    rc = client_log(call->client, entry.log, &place);
    if (rc == LEAT_ENOLOG && entry.log != 0) /* a node lists a log before it has made its replica */
        return LEAT_EAGAIN;
    return rc == LEAT_OK ? log_answer(call, &entry) : rc;
}

static int log_list(struct leat_call *call, const struct leat_resource *unused)
{
    struct topic_catalogue *catalogue = NULL;
    (void)unused;
    int rc = topic_catalogue_read(call->client->path, &catalogue);
    struct leat_resource *items =
        rc == LEAT_OK ? call_items(call, catalogue->all.count, sizeof(*items)) : NULL;
    call->answer.item_count = 0;
    for (uint32_t i = 0; items && i < catalogue->all.count; i++) {
        if (catalogue->all.entries[i].log != 0)
            items[call->answer.item_count++] = resource_of(&catalogue->all.entries[i]);
    }
    free(catalogue);
    return rc == LEAT_OK && !items ? LEAT_ENOMEM : rc;
}

static int log_create(struct leat_call *call, const struct leat_resource *resource)
{
    struct leat_log_entry entry = settings_of(resource);
    if (strlen(resource->name) >= sizeof(entry.name))
        return client_invalid(WHY(call), "the name has %zu bytes, expected at most %zu",
                              strlen(resource->name), sizeof(entry.name) - 1);
    if ((resource->flags & LEAT_RESOURCE_COMPACTED) || resource->partitions != 0)
        return client_invalid(WHY(call), "only a topic has partitions or compaction");
    memcpy(entry.name, resource->name, sizeof(entry.name));
    int rc = leat_log_create_replicas(call->client->path, &entry, resource->replicas,
                                      topic_time_left(call->deadline_ns), &entry.log, WHY(call));
    if (rc != LEAT_OK)
        return rc;
    (void)leat_log_find(call->client->path, resource->name, &entry); /* for the defaults */
    return log_answer(call, &entry) == LEAT_OK ? LEAT_OK : LEAT_ECLOSED;
}

static int log_delete(struct leat_call *call, const struct leat_resource *resource)
{
    struct leat_log_entry entry;
    int rc = log_find(call, resource->name, &entry);
    return rc == LEAT_OK ? leat_log_delete(call->client->path, entry.log, WHY(call)) : rc;
}

static int log_retain(struct leat_call *call, const struct leat_resource *resource)
{
    struct leat_log_entry entry;
    int rc = log_find(call, resource->name, &entry);
    return rc == LEAT_OK
               ? leat_log_configure(call->client->path, entry.log, resource->retention_bytes,
                                    resource->retention_ns, WHY(call))
               : rc;
}

static int placements_list(struct leat_call *call, const struct leat_resource *unused)
{
    size_t count = 0;
    struct leat_placement *items = call_items(call, LEAT_LOGS_MAX, sizeof(*items));
    (void)unused;
    if (!items)
        return LEAT_ENOMEM;
    items->size = sizeof(*items);
    int rc = leat_placements(call->client->path, items, LEAT_LOGS_MAX, &count);
    call->answer.item_count = (uint32_t)(count < LEAT_LOGS_MAX ? count : LEAT_LOGS_MAX);
    return rc;
}

/* ---- topics ---- */

static struct leat_resource resource_of_topic(const struct topic_catalogue *catalogue)
{
    struct leat_topic_info info = {.size = sizeof(info)};
    topic_info_fill(catalogue, &info);
    struct leat_resource resource = resource_of(&info.settings);
    memcpy(resource.name, info.name, sizeof(resource.name));
    resource.log = 0;
    resource.partitions = info.partitions;
    if (info.flags & LEAT_TOPIC_COMPACTED) {
        resource.flags |= LEAT_RESOURCE_COMPACTED;
        resource.compact_lag_ns = info.compact_lag_ns;
        resource.tombstone_ns = info.tombstone_ns;
    }
    return resource;
}

static int topic_list(struct leat_call *call, const struct leat_resource *unused)
{
    struct topic_catalogue *catalogue = NULL;
    (void)unused;
    int rc = topic_catalogue_read(call->client->path, &catalogue);
    struct leat_resource *items =
        rc == LEAT_OK ? call_items(call, catalogue->all.count, sizeof(*items)) : NULL;
    call->answer.item_count = 0;
    for (uint32_t i = 0; items && i < catalogue->all.count; i++) {
        if (topic_select_row(catalogue, i))
            items[call->answer.item_count++] = resource_of_topic(catalogue);
    }
    free(catalogue);
    return rc == LEAT_OK && !items ? LEAT_ENOMEM : rc;
}

static int topic_create(struct leat_call *call, const struct leat_resource *resource)
{
    struct leat_topic_info info;
    leat_topic_info_init(&info, sizeof(info));
    memcpy(info.name, resource->name, sizeof(info.name));
    info.flags = resource->flags & LEAT_RESOURCE_COMPACTED ? LEAT_TOPIC_COMPACTED : 0;
    info.partitions = resource->partitions;
    info.replicas = resource->replicas;
    info.settings = settings_of(resource);
    info.compact_lag_ns = resource->compact_lag_ns ? resource->compact_lag_ns : info.compact_lag_ns;
    info.tombstone_ns = resource->tombstone_ns ? resource->tombstone_ns : info.tombstone_ns;
    return leat_topic_define(call->client->path, &info, topic_time_left(call->deadline_ns),
                             WHY(call));
}

static int topic_delete(struct leat_call *call, const struct leat_resource *resource)
{
    return leat_topic_delete(call->client->path, resource->name, WHY(call));
}

static int topic_retain(struct leat_call *call, const struct leat_resource *resource)
{
    return leat_topic_configure(call->client->path, resource->name, resource->retention_bytes,
                                resource->retention_ns, WHY(call));
}

static int topic_grow(struct leat_call *call, const struct leat_resource *resource)
{
    return leat_topic_grow(call->client->path, resource->name, resource->partitions,
                           topic_time_left(call->deadline_ns), WHY(call));
}

/* ---- the call ---- */

static const struct {
    int (*run)(struct leat_call *call, const struct leat_resource *resource);
    enum call_effect effect;
    bool is_named;
} operations[] = {
    [LEAT_ADMIN_LOG_OPEN] = {log_open, CALL_LOOKS, true},
    [LEAT_ADMIN_LOG_LIST] = {log_list, CALL_LOOKS, false},
    [LEAT_ADMIN_LOG_CREATE] = {log_create, CALL_CHANGES, true},
    [LEAT_ADMIN_LOG_DELETE] = {log_delete, CALL_CHANGES, true},
    [LEAT_ADMIN_LOG_RETAIN] = {log_retain, CALL_CHANGES, true},
    [LEAT_ADMIN_TOPIC_LIST] = {topic_list, CALL_LOOKS, false},
    [LEAT_ADMIN_TOPIC_CREATE] = {topic_create, CALL_CHANGES, true},
    [LEAT_ADMIN_TOPIC_DELETE] = {topic_delete, CALL_CHANGES, true},
    [LEAT_ADMIN_TOPIC_RETAIN] = {topic_retain, CALL_CHANGES, true},
    [LEAT_ADMIN_TOPIC_GROW] = {topic_grow, CALL_CHANGES, true},
    [LEAT_ADMIN_PLACEMENTS] = {placements_list, CALL_LOOKS, false},
};

/* A node's explanations name the options of the leat tool. */
static const struct {
    const char *option, *field;
} fields[] = {
    {"--replicas", "replicas"},
    {"--segment", "segment_bytes"},
    {"--arena", "arena_bytes"},
    {"--largest-entry", "entry_bytes_max"},
    {"--retention-bytes", "retention_bytes"},
    {"--retention-age", "retention_ns"},
    {"--compact-lag", "compact_lag_ns"},
};

static void name_fields(struct leat_call *call)
{
    char *text = call->explanation, rest[sizeof(call->explanation)];
    for (size_t at = 0; text[at] != 0; at++) {
        for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
            size_t length = strlen(fields[i].option);
            if ((at > 0 && text[at - 1] != ' ') ||
                strncmp(text + at, fields[i].option, length) != 0)
                continue;
            (void)snprintf(rest, sizeof(rest), "%s", text + at + length);
            (void)client_invalid(text + at, sizeof(rest) - at, "`%s`%s", fields[i].field, rest);
        }
    }
}

static int admin_run(void *argument)
{
    struct leat_call *call = argument;
    const struct admin_arguments *given = call_arguments(call);
    int rc;
    do
        rc = operations[given->operation].run(call, &given->resource);
    while (call_retries(call, rc));
    name_fields(call);
    return rc;
}

static bool resource_is_legal(const struct leat_resource *resource)
{
    return resource && resource->size >= sizeof(*resource) &&
           !(resource->flags & ~(uint32_t)(LEAT_RESOURCE_REPLICATED | LEAT_RESOURCE_COMPACTED)) &&
           memchr(resource->name, 0, sizeof(resource->name));
}

int leat_admin_start(struct leat_client *client, enum leat_admin_operation operation,
                     const struct leat_resource *resource, uint64_t timeout_ns,
                     struct leat_call **ret_call)
{
    struct leat_call *call;
    if ((unsigned)operation >= sizeof(operations) / sizeof(operations[0]) ||
        !operations[operation].run ||
        (operations[operation].is_named && !resource_is_legal(resource)))
        return LEAT_EINVAL;
    int rc = call_new(client, operations[operation].effect, sizeof(struct admin_arguments), &call);
    if (rc != LEAT_OK)
        return rc;
    struct admin_arguments *arguments = call_arguments(call);
    arguments->operation = operation;
    if (operations[operation].is_named)
        arguments->resource = *resource;
    return call_begin(call, admin_run, timeout_ns, ret_call);
}
