/* SPDX-License-Identifier: Apache-2.0
 *
 * Describes the topics, consumers and groups in the catalogue (topic_private.h). Any thread.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/admin.h"
#include "topic/topic_private.h"

#define DEFAULT_LAG_NS       (CLIENT_MS * 1000 * 60 * 15)
#define DEFAULT_TOMBSTONE_NS (CLIENT_MS * 1000 * 60 * 60 * 24)

/* ---- topics ---- */

void leat_topic_info_init(struct leat_topic_info *info, size_t size)
{
    memset(info, 0, size);
    if (size < sizeof(*info))
        return;
    info->size = (uint32_t)size;
    info->compact_lag_ns = DEFAULT_LAG_NS;
    info->tombstone_ns = DEFAULT_TOMBSTONE_NS;
}

static const struct leat_log_entry *first_log(const struct topic_catalogue *catalogue)
{
    for (uint32_t i = 0; i < catalogue->partitions; i++) {
        if (catalogue->parts[i])
            return catalogue->parts[i];
    }
    return catalogue->marker;
}

void topic_info_fill(const struct topic_catalogue *catalogue, struct leat_topic_info *info)
{
    const struct leat_label_row *label = topic_label_of(catalogue, catalogue->marker);
    const struct leat_title_row *title =
        client_catalogue_title(&catalogue->all, catalogue->marker->log);
    leat_topic_info_init(info, info->size);
    (void)snprintf(info->name, sizeof(info->name), "%s", topic_selected_name(catalogue));
    leat_uuid_format(&label->uuid, info->uuid);
    info->partitions = catalogue->partitions;
    info->missing = catalogue->missing;
    info->settings = *first_log(catalogue);
    info->flags = (label->flags & LEAT_LABEL_OF_SERVICE) >> LEAT_LABEL_SERVICE_SHIFT;
    if (!(label->flags & LEAT_LABEL_COMPACTED))
        return;
    info->flags = LEAT_TOPIC_COMPACTED;
    info->compact_lag_ns = leat_title_setting(title, LEAT_SETTING_COMPACT_LAG_NS, DEFAULT_LAG_NS);
    info->tombstone_ns = leat_title_setting(title, LEAT_SETTING_TOMBSTONE_NS, DEFAULT_TOMBSTONE_NS);
    info->compact_within_s = (uint32_t)leat_title_setting(title, LEAT_SETTING_COMPACT_WITHIN_S, 0);
    info->settings.retention_bytes = leat_title_setting(title, LEAT_SETTING_EXPIRE_BYTES, 0);
    info->settings.retention_ns = leat_title_setting(title, LEAT_SETTING_EXPIRE_NS, 0);
}

static struct leat_topic_entry topic_entry(const struct topic_catalogue *catalogue)
{
    struct leat_topic_info info = {.size = sizeof(info)};
    topic_info_fill(catalogue, &info);
    struct leat_topic_entry entry = {
        .partitions = info.partitions, .missing = info.missing, .settings = info.settings};
    memcpy(entry.name, catalogue->stem, sizeof(entry.name));
    return entry;
}

int leat_topic_list(const char *socket, struct leat_topic_info *infos, size_t max,
                    size_t *ret_count)
{
    if (max > 0 && infos->size < sizeof(*infos))
        return LEAT_EINVAL;
    struct topic_catalogue *catalogue = NULL;
    size_t count = 0;
    int rc = topic_catalogue_read(socket, &catalogue);
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->all.count; i++) {
        if (!topic_select_row(catalogue, i) || count++ >= max)
            continue;
        struct leat_topic_info *info = (void *)((char *)infos + (count - 1) * infos->size);
        info->size = infos->size;
        topic_info_fill(catalogue, info);
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}

static int topic_find(const char *socket, const char *name, struct leat_topic_entry *entry,
                      struct leat_topic_info *info, uint32_t *logs, size_t max)
{
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_catalogue_find(socket, name, &catalogue);
    if (rc == LEAT_OK && entry)
        *entry = topic_entry(catalogue);
    if (rc == LEAT_OK && info)
        topic_info_fill(catalogue, info);
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->partitions && i < max; i++)
        logs[i] = catalogue->parts[i] ? catalogue->parts[i]->log : 0;
    free(catalogue);
    return rc;
}

int leat_topic_find(const char *socket, const char *name, struct leat_topic_entry *ret_entry,
                    uint32_t *logs, size_t max)
{
    return topic_find(socket, name, ret_entry, NULL, logs, max);
}

int leat_topic_describe(const char *socket, const char *name, struct leat_topic_info *info,
                        uint32_t *logs, size_t max)
{
    return info->size < sizeof(*info) ? LEAT_EINVAL
                                      : topic_find(socket, name, NULL, info, logs, max);
}

int leat_topic_describe_within(const char *socket, const char *name, uint64_t timeout_ns,
                               struct leat_topic_info *info, uint32_t *logs, size_t max)
{
    CLIENT_KEEP_DEADLINE(client_deadline(client_now_ns(), timeout_ns));
    return leat_topic_describe(socket, name, info, logs, max);
}

/* ---- consumers and groups ---- */

static uint32_t parent_of(struct topic_catalogue *catalogue, uint32_t row)
{
    const struct leat_labelled_rows table = client_labelled(&catalogue->all);
    return leat_labels_find(&table, &catalogue->all.labels[row].parent);
}

static struct leat_consumer_entry consumer_entry(struct topic_catalogue *catalogue, uint32_t row,
                                                 const char *name)
{
    const struct leat_log_entry *log = &catalogue->all.entries[row];
    struct leat_consumer_entry entry = {.log = log->log, .owner_uid = log->owner_uid};
    uint32_t parent = parent_of(catalogue, row);
    (void)snprintf(entry.name, sizeof(entry.name), "%s", name);
    if (parent == LEAT_NO_ROW)
        return entry;
    const struct leat_log_entry *source = &catalogue->all.entries[parent];
    if (!consumer_name_of(log, source->name, true)) {
        (void)topic_of_marker(source, entry.source);
        return entry;
    }
    memcpy(entry.source, source->name, sizeof(entry.source));
    entry.source_log = source->log;
    return entry;
}

int leat_consumers(const char *socket, struct leat_consumer_entry *entries, size_t max,
                   size_t *ret_count)
{
    struct topic_catalogue *catalogue = NULL;
    size_t count = 0;
    int rc = topic_catalogue_read(socket, &catalogue);
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->all.count; i++) {
        const char *name = consumer_name_in(&catalogue->all.entries[i]);
        if (name && catalogue->all.labels[i].role == LEAT_LABEL_CONSUMER && count++ < max)
            entries[count - 1] = consumer_entry(catalogue, i, name);
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}

static void group_entry_fill(struct topic_catalogue *catalogue, uint32_t row,
                             struct leat_group_entry *entry)
{
    const struct leat_log_entry *log = &catalogue->all.entries[row];
    const struct leat_title_row *title = client_catalogue_title(&catalogue->all, log->log);
    uint32_t parent = parent_of(catalogue, row);
    *entry = (struct leat_group_entry){.log = log->log, .owner_uid = log->owner_uid};
    (void)snprintf(entry->name, sizeof(entry->name), "%s", title ? title->name : log->name);
    if (parent != LEAT_NO_ROW && topic_select_row(catalogue, parent))
        (void)snprintf(entry->topic, sizeof(entry->topic), "%s", topic_selected_name(catalogue));
}

int leat_groups(const char *socket, struct leat_group_entry *entries, size_t max, size_t *ret_count)
{
    struct topic_catalogue *catalogue = NULL;
    size_t count = 0;
    int rc = topic_catalogue_read(socket, &catalogue);
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->all.count; i++) {
        if (catalogue->all.labels[i].role == LEAT_LABEL_GROUP && count++ < max)
            group_entry_fill(catalogue, i, &entries[count - 1]);
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}
