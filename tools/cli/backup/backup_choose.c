/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: compares the backup's logs with the cluster's catalogue, and takes their settings.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup/backup.h"
#include "common/leat_view.h"

/* A topic's marker changes its name when the topic grows. */
static bool is_same_log(const struct leat_log_entry *entry, const struct leat_log_entry *other)
{
    char stem[LEAT_LOG_NAME_BYTES];
    return entry->created_ns == other->created_ns &&
           (strcmp(entry->name, other->name) == 0 ||
            (topic_of_marker(entry, stem) > 0 && topic_marker_count(other, stem) > 0));
}

/* Within one history, a log's id is never given again and the highest id never falls. Otherwise the
 * logs of the backup would pass for deleted ones. */
static int history_check(struct backup *backup, const struct leat_log_entry *entries, size_t count,
                         const cJSON *view)
{
    uint64_t last_id = cli_json_number(view, "last_log_id");
    for (size_t i = 0, at = 0; i < backup->log_count; i++) {
        const struct leat_log_entry *stored = &backup->logs[i].entry;
        while (at < count && entries[at].log < stored->log)
            at++;
        bool is_taken = at < count && entries[at].log == stored->log;
        backup->has_other_history =
            backup->logs[i].copied_ns != 0 &&
            (is_taken ? !is_same_log(stored, &entries[at]) : stored->log > last_id);
        if (backup->has_other_history && is_taken)
            return cli_fail(CLI_FAILED, LEAT_EDIVERGED,
                            "backup: log '%s' has number %" PRIu32
                            ", under which %s holds an earlier log '%s'" BACKUP_OTHER_HISTORY,
                            entries[at].name, stored->log, backup->path, stored->name);
        if (backup->has_other_history)
            return cli_fail(CLI_FAILED, LEAT_EDIVERGED,
                            "backup: %s holds log '%s' with number %" PRIu32
                            ", which the cluster has never had" BACKUP_OTHER_HISTORY,
                            backup->path, stored->name, stored->log);
    }
    return CLI_OK;
}

static void catalogue_take_log(struct backup *backup, const struct client_catalogue *catalogue,
                               uint32_t row, const cJSON *placement, uint32_t node_id)
{
    const struct leat_log_entry *entry = &catalogue->entries[row];
    const struct leat_title_row *title = client_catalogue_title(catalogue, entry->log);
    struct backup_log *log = backup_log_at(backup, entry->log);
    if (!is_same_log(&log->entry, entry)) {
        log->chunk_count = 0;
        log->is_service = false;
    }
    log->entry = *entry;
    log->has_label = true;
    log->is_sparse = (catalogue->rows[row].flags & LEAT_BASE_SPARSE) != 0;
    log->label = catalogue->labels[row];
    log->title = title ? *title : (struct leat_title_row){0};
    log->deleted = false;
    log->deleted_ns = 0;
    if (!placement) /* it was deleted after the catalogue was read */
        return;
    const struct cli_ids replicas = cli_ids_of(placement, "replicas");
    log->is_local = cli_ids_has(&replicas, node_id);
    log->local_bytes = cli_json_number(placement, "local_bytes");
    log->replication_factor = (uint32_t)cli_json_number(placement, "replication_factor");
}

/* A log that was deleted can never be copied, and a restore would leave it out. */
static void failures_prune(struct backup *backup, const struct leat_log_entry *entries,
                           size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->failure_count; i++) {
        const struct backup_failure *failure = &backup->failures[i];
        bool exists = false;
        for (size_t j = 0; j < count; j++)
            exists |=
                entries[j].log == failure->log && entries[j].created_ns == failure->created_ns;
        if (exists)
            backup->failures[kept++] = *failure;
        else
            cli_warn(backup->common, "log '%s' was deleted before it could be copied",
                     failure->name);
    }
    backup->failure_count = kept;
}

static void catalogue_take_logs(struct backup *backup, const struct client_catalogue *catalogue,
                                const cJSON *view)
{
    const cJSON *at = NULL;
    uint64_t now_ns = backup_now_ns();
    for (size_t i = 0; i < backup->log_count; i++)
        backup->logs[i].deleted = true;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->entries[i].log != 0)
            catalogue_take_log(backup, catalogue, i,
                               cli_view_seek(view, catalogue->entries[i].log, &at),
                               (uint32_t)cli_json_number(view, "node_id"));
    }
    for (size_t i = 0; i < backup->log_count; i++) {
        if (backup->logs[i].deleted && backup->logs[i].deleted_ns == 0)
            backup->logs[i].deleted_ns = now_ns;
    }
    failures_prune(backup, catalogue->entries, catalogue->count);
}

static int catalogue_take(struct backup *backup, const struct client_catalogue *catalogue,
                          const cJSON *view)
{
    const char *cluster = cli_json_string(view, "cluster");
    if (backup->cluster[0] && strcmp(backup->cluster, cluster) != 0)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "backup: %s holds a backup of cluster %s, and this is cluster %s: name a "
                        "new directory",
                        backup->path, backup->cluster, cluster);
    (void)snprintf(backup->cluster, sizeof(backup->cluster), "%s", cluster);
    int exit_code = history_check(backup, catalogue->entries, catalogue->count, view);
    if (exit_code == CLI_OK)
        catalogue_take_logs(backup, catalogue, view);
    return exit_code;
}

void backup_drop_unchosen(struct backup *backup)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->log_count; i++) {
        if (backup->logs[i].selected || backup->logs[i].copied_ns != 0)
            backup->logs[kept++] = backup->logs[i];
        else
            free(backup->logs[i].chunks);
    }
    backup->log_count = kept;
}

int backup_choose(struct backup *backup, const struct client_catalogue *catalogue,
                  const struct backup_names *names)
{
    cJSON *view = NULL;
    int exit_code = cli_view(backup->common, &view);
    if (exit_code == CLI_OK)
        exit_code = catalogue_take(backup, catalogue, view);
    cJSON_Delete(view);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, names, BACKUP_OF_CLUSTER);
    if (exit_code != CLI_OK)
        return exit_code;
    backup_drop_unchosen(backup);
    return backup_save(backup, BACKUP_PARTIAL);
}
