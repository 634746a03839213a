/* SPDX-License-Identifier: Apache-2.0
 *
 * See restore_namesake.h.
 */
#include "backup/restore_namesake.h"

#include <stdlib.h>
#include <string.h>

#include "leat/owner.h"

static bool has_kafka(const struct backup *backup, const struct client_catalogue *catalogue)
{
    bool has = false;
    for (uint32_t i = 0; i < catalogue->count; i++)
        has |= strcmp(catalogue->entries[i].name, LEAT_DECISIONS_LOG) == 0;
    for (size_t i = 0; i < backup->log_count; i++)
        has |= backup->logs[i].selected && backup_holds_decisions(&backup->logs[i]);
    return has;
}

/* The label of the marker's namesake, or NULL. `stem` gets their name. */
static const struct leat_label_row *namesake_find(const struct backup *backup,
                                                  const struct client_catalogue *catalogue,
                                                  const struct backup_log *marker,
                                                  char stem[LEAT_LOG_NAME_BYTES])
{
    char other[LEAT_LOG_NAME_BYTES];
    if (!marker->selected || !marker->has_label || marker->label.role != LEAT_LABEL_TOPIC ||
        topic_of_marker(&marker->entry, stem) == 0)
        return NULL;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_label_row *label = &catalogue->labels[i];
        if (label->role == LEAT_LABEL_TOPIC && !(label->flags & LEAT_LABEL_OF_SERVICE) &&
            topic_of_marker(&catalogue->entries[i], other) > 0 && strcmp(stem, other) == 0)
            return !leat_uuid_equal(&label->uuid, &marker->label.uuid) &&
                           has_kafka(backup, catalogue)
                       ? label
                       : NULL;
    }
    return NULL;
}

/* With `fences`, no partition takes a record afterwards. */
static int namesake_is_empty(const struct backup *backup, const struct client_catalogue *catalogue,
                             const struct leat_label_row *topic, bool fences, bool *ret_is_empty)
{
    struct leat_client *client = NULL;
    struct leat_result result;
    uint64_t oldest = 0, end = 0;
    int exit_code = cli_attach(backup->common, &client);
    for (uint32_t i = 0; i < catalogue->count && exit_code == CLI_OK && end == 0; i++) {
        const struct leat_label_row *label = &catalogue->labels[i];
        uint32_t log = catalogue->entries[i].log;
        if (label->role != LEAT_LABEL_PARTITION || !leat_uuid_equal(&label->parent, &topic->uuid))
            continue;
        int rc =
            fences ? leat_fence64(client, log, INT64_MAX, BACKUP_PATIENCE_NS, &result) : LEAT_OK;
        exit_code = rc == LEAT_OK || rc == LEAT_EFENCEDOUT
                        ? backup_log_range(backup->common, client, log, &oldest, &end)
                        : cli_fail_append(backup->common, rc);
    }
    leat_detach(client);
    *ret_is_empty = exit_code == CLI_OK && end == 0;
    return exit_code;
}

/* The topic's marker, its children, and its partitions' images. */
static void namesake_overlook(struct client_catalogue *catalogue, struct leat_uuid topic)
{
    const struct leat_labelled_rows table = client_labelled(catalogue);
    bool *goes = backup_grow(NULL, catalogue->count * sizeof(*goes));
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_label_row *label = &catalogue->labels[i];
        uint32_t row =
            label->role == LEAT_LABEL_IMAGE ? leat_labels_find(&table, &label->parent) : i;
        goes[i] = leat_uuid_equal(&label->uuid, &topic) ||
                  (row != LEAT_NO_ROW && leat_uuid_equal(&catalogue->labels[row].parent, &topic));
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        catalogue->entries[kept] = catalogue->entries[i];
        catalogue->rows[kept] = catalogue->rows[i];
        catalogue->labels[kept] = catalogue->labels[i];
        kept += !goes[i];
    }
    catalogue->count = kept;
    free(goes);
}

int restore_overlook_namesakes(const struct backup *backup, struct client_catalogue *catalogue)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        char stem[LEAT_LOG_NAME_BYTES];
        bool is_empty = false;
        const struct leat_label_row *topic =
            namesake_find(backup, catalogue, &backup->logs[i], stem);
        if (topic)
            exit_code = namesake_is_empty(backup, catalogue, topic, false, &is_empty);
        if (is_empty)
            namesake_overlook(catalogue, topic->uuid);
        else if (topic && exit_code == CLI_OK)
            cli_warn(backup->common,
                     "topic '%s' is not the backup's, and has records: stop its Kafka producers "
                     "before you delete it, or they create it again",
                     stem);
    }
    return exit_code;
}

static int namesake_delete(const struct backup *backup, const struct client_catalogue *catalogue,
                           const struct leat_label_row *topic, const char *stem)
{
    char why[256] = "";
    bool is_empty = false;
    int exit_code = namesake_is_empty(backup, catalogue, topic, false, &is_empty);
    if (is_empty)
        exit_code = namesake_is_empty(backup, catalogue, topic, true, &is_empty);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!is_empty)
        return cli_fail(
            CLI_FAILED, LEAT_EEXISTS,
            "restore: a new topic '%s' has got records meanwhile, and may take no more: stop its "
            "producers, save the records, delete it, and restore again",
            stem);
    int rc = leat_topic_delete(backup->common->socket, stem, why, sizeof(why));
    if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
        return cli_fail(cli_exit_for(rc), rc, "restore: cannot delete the empty topic '%s': %s",
                        stem, why[0] ? why : leat_error_text(rc));
    cli_warn(backup->common, "the backup's topic '%s' replaces an empty one of that name", stem);
    return CLI_OK;
}

int restore_delete_namesake(const struct backup *backup, const struct backup_log *log)
{
    char stem[LEAT_LOG_NAME_BYTES];
    if (log->label.role != LEAT_LABEL_TOPIC)
        return CLI_OK;
    struct client_catalogue *catalogue = backup_grow(NULL, sizeof(*catalogue));
    int rc = client_catalogue_read(backup->common->socket, catalogue);
    const struct leat_label_row *topic =
        rc == LEAT_OK ? namesake_find(backup, catalogue, log, stem) : NULL;
    int exit_code = rc != LEAT_OK ? cli_fail_look(backup->common, rc)
                    : topic       ? namesake_delete(backup, catalogue, topic, stem)
                                  : CLI_OK;
    free(catalogue);
    return exit_code;
}
