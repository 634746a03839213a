/* SPDX-License-Identifier: Apache-2.0
 *
 * The labels and titles in a backup (CT2): how the manifest holds them, and which logs they bring
 * along. A manifest that was written below feature level 4 has none. It then gets those that the
 * cluster's own conversion gives.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"

static void uuid_put(cJSON *object, const char *name, const struct leat_uuid *uuid)
{
    char text[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(uuid, text);
    cJSON_AddStringToObject(object, name, text);
}

void backup_label_put(cJSON *object, const struct backup_log *log)
{
    if (!log->has_label)
        return;
    cJSON *label = cJSON_AddObjectToObject(object, "label");
    uuid_put(label, "uuid", &log->label.uuid);
    uuid_put(label, "parent", &log->label.parent);
    cli_add_number(label, "role", log->label.role);
    cli_add_number(label, "index", log->label.index);
    cli_add_number(label, "flags", log->label.flags);
    char history[24];
    (void)snprintf(history, sizeof(history), "%016" PRIx64, log->history);
    cJSON_AddStringToObject(label, "history", history);
    if (log->is_rewritten)
        cJSON_AddTrueToObject(label, "rewritten");
    cJSON_AddStringToObject(label, "title", log->title.name);
    cJSON *settings = cJSON_AddArrayToObject(label, "settings");
    for (unsigned i = 0; i < LEAT_TITLE_SETTINGS; i++) {
        if (log->title.keys[i] == LEAT_SETTING_NONE)
            continue;
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(settings, one);
        cli_add_number(one, "key", log->title.keys[i]);
        cli_add_number(one, "value", log->title.values[i]);
    }
}

bool backup_label_take(struct backup_log *log, const cJSON *object)
{
    const cJSON *label = cJSON_GetObjectItemCaseSensitive(object, "label"), *item;
    log->has_label = label != NULL;
    if (!label)
        return true;
    log->label = (struct leat_label_row){.role = (uint16_t)cli_json_number(label, "role"),
                                         .index = (uint32_t)cli_json_number(label, "index"),
                                         .flags = (uint16_t)cli_json_number(label, "flags")};
    log->history = strtoull(cli_json_string(label, "history"), NULL, 16);
    log->is_rewritten = cJSON_HasObjectItem(label, "rewritten");
    (void)snprintf(log->title.name, sizeof(log->title.name), "%s", cli_json_string(label, "title"));
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(label, "settings"))
    {
        if (!leat_title_set(&log->title, (uint16_t)cli_json_number(item, "key"),
                            cli_json_number(item, "value")))
            return false;
    }
    return leat_uuid_parse(cli_json_string(label, "uuid"), &log->label.uuid) == LEAT_OK &&
           leat_uuid_parse(cli_json_string(label, "parent"), &log->label.parent) == LEAT_OK &&
           leat_label_is_sane(&log->label);
}

bool backup_lacks_label(const struct backup_log *log)
{
    char stem[LEAT_NAME_BYTES], name[LEAT_NAME_BYTES];
    uint32_t count = topic_of_marker(&log->entry, stem);
    if (log->has_label || count == 0 || log->end_offset != 0)
        return false;
    leat_name_marker(stem, count, true, name);
    return strcmp(name, log->entry.name) == 0;
}

/* An unselected log counts unless a selected one has its name, or it was deleted. */
static bool takes_part(const struct backup *backup, const struct backup_log *log)
{
    for (size_t i = 0; i < backup->log_count && !log->selected; i++) {
        if (backup->logs[i].selected && strcmp(backup->logs[i].entry.name, log->entry.name) == 0)
            return false;
    }
    return log->selected || !log->deleted;
}

void backup_labels_derive(struct backup *backup)
{
    struct leat_catalogue_row *rows = backup_grow(NULL, backup->log_count * sizeof(*rows));
    struct leat_label_row *labels = backup_grow(NULL, backup->log_count * sizeof(*labels));
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct leat_log_entry *entry = &backup->logs[i].entry;
        rows[i] = (struct leat_catalogue_row){
            .log_id = entry->log,
            .flags = takes_part(backup, &backup->logs[i]) ? 0 : LEAT_CATALOGUE_DELETED,
            .entry_bytes_max = entry->entry_bytes_max,
            .segment_bytes = entry->segment_bytes,
            .created_ns = entry->created_ns,
            .access.owner_uid = entry->owner_uid};
        memcpy(rows[i].name, entry->name, sizeof(rows[i].name));
    }
    leat_labels_convert(&(struct leat_labelled_rows){rows, labels, (uint32_t)backup->log_count},
                        &(struct leat_uuid){{0}});
    for (size_t i = 0; i < backup->log_count; i++) {
        if (!backup->logs[i].has_label)
            backup->logs[i].label = labels[i];
    }
    free(rows);
    free(labels);
}

/* ---- relations ---- */

struct backup_log *backup_parent(const struct backup *backup, const struct backup_log *child)
{
    for (size_t i = backup->log_count; i-- > 0 && !leat_uuid_is_zero(&child->label.parent);) {
        struct backup_log *log = &backup->logs[i];
        if (log->selected && leat_uuid_equal(&log->label.uuid, &child->label.parent))
            return log;
    }
    return NULL;
}

struct backup_log *backup_image(const struct backup *backup, const struct backup_log *partition)
{
    struct backup_log *found = NULL;
    for (size_t i = 0; i < backup->log_count && backup_is_compacted(partition); i++) {
        struct backup_log *log = &backup->logs[i];
        if (log->label.role == LEAT_LABEL_IMAGE &&
            leat_uuid_equal(&log->label.parent, &partition->label.uuid) &&
            (!found || !found->selected || log->selected))
            found = log;
    }
    return found;
}

void backup_select_images(struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        struct backup_log *image = log->selected ? backup_image(backup, log) : NULL;
        if (image && !image->selected && (!image->deleted || log->deleted)) {
            image->selected = image->is_implied = true;
            image->skipped = NULL;
        }
        bool is_child = log->label.role == LEAT_LABEL_GROUP || log->label.role == LEAT_LABEL_IMAGE;
        if (is_child && log->is_implied && !backup_parent(backup, log))
            log->selected = false;
    }
}
