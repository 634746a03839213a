/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: chooses the logs, copies them and finishes the manifest. A trim can leave nothing of
 * use below a log's planned end. The run then makes another pass, with later ends for all logs.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "common/leat_view.h"

#define PLAN_ATTEMPTS 4u
#define PASSES_MAX    8u

static const char help[] =
    "usage: leat backup [--verify] DEST [--log LOG]... [--topic TOPIC]... [--database NAME]...\n"
    "                   [--key-file FILE]\n"
    "\n"
    "Copies the durable records and the settings of logs from a running cluster to the directory\n"
    "DEST. A later run with the same DEST copies only the new records. leat restore reads DEST.\n"
    "The logs of one run hold each transaction wholly or not at all.\n"
    "\n" BACKUP_NAMES_HELP
    "  --verify         copy nothing: check every checksum of DEST, and that each service's log\n"
    "                   has a complete snapshot; needs no cluster\n"
    "  --key-file FILE  encrypt DEST with the secret in FILE, made by 'openssl rand -hex 32'\n"
    "\n"
    "examples:\n"
    "  leat backup /mnt/backup/leat\n"
    "  leat backup --verify /mnt/backup/leat\n";

/* A topic's marker changes its name when the topic grows. */
static bool is_same_log(const struct leat_log_entry *entry, const struct leat_log_entry *other)
{
    char stem[LEAT_LOG_NAME_BYTES];
    return entry->created_ns == other->created_ns &&
           (strcmp(entry->name, other->name) == 0 ||
            (topic_of_marker(entry, stem) > 0 && topic_marker_count(other, stem) > 0));
}

/* Within one history, a log's id is never given again and the highest id never falls. Otherwise the
 * logs of the backup would pass for deleted ones. A node of release 0.2.0 has no last_log_id. */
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
            (is_taken ? !is_same_log(stored, &entries[at]) : last_id != 0 && stored->log > last_id);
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
    log->has_label = catalogue->has_labels;
    log->is_sparse = (catalogue->rows[row].flags & LEAT_BASE_SPARSE) != 0;
    log->label = catalogue->labels[row];
    log->title = title ? *title : (struct leat_title_row){0};
    log->deleted = false;
    log->deleted_ns = 0;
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

static int catalogue_take(struct backup *backup, const cJSON *view)
{
    const char *cluster = cli_json_string(view, "cluster");
    if (backup->cluster[0] && strcmp(backup->cluster, cluster) != 0)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "backup: %s holds a backup of cluster %s, and this is cluster %s: name a "
                        "new directory",
                        backup->path, backup->cluster, cluster);
    (void)snprintf(backup->cluster, sizeof(backup->cluster), "%s", cluster);
    struct client_catalogue *catalogue = backup_grow(NULL, sizeof(*catalogue));
    int rc = client_catalogue_read(backup->common->socket, catalogue);
    int exit_code = rc == LEAT_OK
                        ? history_check(backup, catalogue->entries, catalogue->count, view)
                        : cli_fail_look(backup->common, rc);
    if (exit_code == CLI_OK)
        catalogue_take_logs(backup, catalogue, view);
    free(catalogue);
    return exit_code;
}

/* A finished manifest lists no log that was neither chosen nor copied. */
static void drop_unchosen(struct backup *backup)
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

/* A log that failed in one pass is not tried in the next. */
static int log_copy(struct backup *backup, struct backup_log *log, bool is_last_pass)
{
    int exit_code = log->plan.exit_code == CLI_OK ? backup_copy(backup, log) : log->plan.exit_code;
    if (exit_code == BACKUP_AGAIN && is_last_pass)
        exit_code = cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                             "backup: log '%s': the copy lacks %s, after %u attempts: check the "
                             "log's retention and the speed of %s",
                             log->entry.name, log->lack, PASSES_MAX, backup->path);
    if (exit_code != BACKUP_AGAIN)
        log->plan.exit_code = exit_code;
    return exit_code;
}

/* CP4: a compaction between the copies of a partition and of its image needs another pass. */
static int images_join(struct backup *backup, bool is_last_pass)
{
    int result = CLI_OK;
    for (size_t i = 0; i < backup->log_count && !cli_interrupted; i++) {
        struct backup_log *log = &backup->logs[i];
        const char *lack = NULL;
        if (!log->selected || log->plan.exit_code != CLI_OK)
            continue;
        log->plan.exit_code = backup_join_image(backup, log, true, &lack);
        if (lack && is_last_pass)
            log->plan.exit_code =
                cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                         "backup: log '%s': the copy lacks %s, after %u attempts: see leat topic "
                         "compact --accept-loss, and check the speed of %s",
                         log->entry.name, lack, PASSES_MAX, backup->path);
        else if (lack)
            result = BACKUP_AGAIN;
    }
    return result;
}

/* Logs that the last pass could not copy come first. A log that fails does not stop the others. */
static int logs_copy(struct backup *backup, bool is_last_pass)
{
    int result = CLI_OK;
    for (size_t i = 0; i < backup->log_count; i++)
        backup->logs[i].is_urgent = backup->logs[i].lack != NULL;
    for (size_t i = 0; i < 2 * backup->log_count && !cli_interrupted; i++) {
        struct backup_log *log = &backup->logs[i % backup->log_count];
        if (!log->selected || log->is_urgent != (i < backup->log_count))
            continue;
        int exit_code = log_copy(backup, log, is_last_pass);
        if (exit_code == CLI_UNREACHABLE || backup->has_other_history)
            return exit_code;
        result = exit_code == BACKUP_AGAIN ? exit_code : result;
    }
    cli_about_log = -1;
    if (result == CLI_OK)
        result = images_join(backup, is_last_pass);
    return cli_interrupted ? cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED,
                                      "backup: interrupted: run the command again to continue")
                           : result;
}

static void warn_of_gap(const struct backup *backup, const struct backup_log *log)
{
    if (log->missed_records > 0 && !log->is_service && !backup_holds_offsets(log) &&
        !backup_is_compacted(log) && log->label.role != LEAT_LABEL_IMAGE)
        cli_warn(backup->common,
                 "log '%s': %" PRIu64 " records were trimmed before they were copied: the backup "
                 "continues at offset %" PRIu64,
                 log->entry.name, log->missed_records, log->first_offset);
}

/* A log that failed keeps the state of its last whole copy, or is left out, and the manifest names
 * it until it is copied. A first backup finishes only if it has every log. */
static int backup_finish(struct backup *backup)
{
    int failure = CLI_OK;
    bool is_whole = true;
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        if (!log->selected)
            continue;
        failure = failure == CLI_OK ? log->plan.exit_code : failure;
        backup_set_failed(backup, &log->entry, log->plan.exit_code != CLI_OK);
        is_whole &= log->copied_ns != 0;
        log->selected = log->copied_ns != 0;
        if (log->plan.exit_code != CLI_OK)
            cli_say(log->plan.exit_code, "backup: log '%s' was not copied", log->entry.name);
        warn_of_gap(backup, log);
    }
    if (!is_whole && backup->finished_ns == 0)
        return cli_say(failure, "backup: the backup is incomplete: run the command again, or "
                                "choose logs with --log");
    drop_unchosen(backup);
    backup->finished_ns = backup_now_ns();
    int exit_code = backup_save(backup, BACKUP_PARTIAL);
    if (exit_code == CLI_OK &&
        (renameat(backup->directory, BACKUP_PARTIAL, backup->directory, BACKUP_MANIFEST) != 0 ||
         fsync(backup->directory) != 0))
        exit_code = backup_fail_file(backup, "write", BACKUP_MANIFEST);
    return exit_code == CLI_OK ? failure : exit_code;
}

static int logs_choose(struct backup *backup, const struct backup_names *names)
{
    cJSON *view = NULL;
    int exit_code = cli_view_refresh(backup->common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(backup->common, &view);
    if (exit_code == CLI_OK && backup->directory < 0)
        exit_code = backup_open(backup, true);
    if (exit_code == CLI_OK)
        exit_code = catalogue_take(backup, view);
    cJSON_Delete(view);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, names, BACKUP_OF_CLUSTER);
    if (exit_code != CLI_OK)
        return exit_code;
    drop_unchosen(backup);
    return backup_save(backup, BACKUP_PARTIAL);
}

/* An error is left to the copy, which meets it too. */
static bool cluster_has_newer_log(const struct backup *backup)
{
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_log_entry *entries = backup_grow(NULL, most * sizeof(*entries));
    uint32_t newest = backup->log_count > 0 ? backup->logs[backup->log_count - 1].entry.log : 0;
    bool is_newer = cli_view_refresh(backup->common) == CLI_OK &&
                    leat_logs(backup->common->socket, entries, most, &count) == LEAT_OK &&
                    count > 0 && count <= most && entries[count - 1].log > newest;
    free(entries);
    return is_newer;
}

/* A log that is created while the ends are chosen may share a transaction with an older log. */
static int logs_plan(struct backup *backup, const struct backup_names *names)
{
    for (unsigned attempt = 1;; attempt++) {
        int exit_code = logs_choose(backup, names);
        if (exit_code != CLI_OK)
            return exit_code;
        backup_plan(backup, !backup_has_names(names));
        if (backup_has_names(names) || cli_interrupted || !cluster_has_newer_log(backup))
            return CLI_OK;
        if (attempt == PLAN_ATTEMPTS) {
            cli_warn(backup->common, "logs are being created: this backup lacks the newest, and "
                                     "their records of any transaction");
            return CLI_OK;
        }
    }
}

/* A run adds to the files of earlier runs, and is of no use without them. */
static int files_look(struct backup *backup, const struct backup_names *names)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected || !backup_has_names(names))
            exit_code = chunks_look(backup, &backup->logs[i]);
    }
    if (exit_code != CLI_DAMAGE)
        return exit_code;
    return cli_say(exit_code, "backup: the new records were copied, but the backup is damaged: put "
                              "that file back, or name a new directory");
}

static int backup_make(struct backup *backup, const struct backup_names *names)
{
    char summary[96];
    char bytes[32];
    int exit_code = BACKUP_AGAIN;
    for (unsigned pass = 1; exit_code == BACKUP_AGAIN; pass++) {
        exit_code = logs_plan(backup, names);
        if (exit_code == CLI_OK)
            exit_code = logs_copy(backup, pass == PASSES_MAX);
    }
    /* Nothing of the other history stays. The chunks that this run wrote are listed nowhere. */
    if (backup->has_other_history && backup->finished_ns != 0)
        (void)unlinkat(backup->directory, BACKUP_PARTIAL, 0);
    if (exit_code == CLI_OK)
        exit_code = backup_finish(backup);
    if (exit_code == CLI_OK)
        exit_code = files_look(backup, names);
    (void)snprintf(summary, sizeof(summary), "%s; %s were copied",
                   backup->failure_count == 0 ? "the backup is complete"
                                              : "the backup lacks other logs",
                   cli_about_bytes(backup->moved_bytes, bytes));
    return exit_code == CLI_OK ? backup_report(backup, false, summary) : exit_code;
}

static int backup_check(struct backup *backup, const struct backup_names *names)
{
    int exit_code = backup_open(backup, false);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, names, BACKUP_OF_DIRECTORY);
    for (size_t i = 0; i < backup->log_count && !backup_has_names(names); i++)
        backup->logs[i].selected = true;
    if (exit_code == CLI_OK)
        exit_code = backup_verify(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_require_usable(backup);
    if (exit_code != CLI_OK)
        return exit_code;
    return backup_report(backup, !backup_has_names(names) || backup_selection_has_failed(backup),
                         !backup_has_names(names) ? "the backup is intact"
                                                  : "these logs are intact");
}

int cli_backup(int count, char **arguments)
{
    struct cli_common common = {.name = "backup", .help = help};
    struct backup_names names = {.logs.count = 0};
    bool verify = false;
    const char *key_file = NULL;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &names.logs, NULL},           {"topic", CLI_LIST, &names.topics, NULL},
        {"database", CLI_LIST, &names.databases, NULL}, {"verify", CLI_FLAG, &verify, NULL},
        {"key-file", CLI_TEXT, &key_file, NULL},
    };
    int exit_code = cli_read(&common, options, 5, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DEST is missing, expected a directory");
    exit_code = cli_operands_at_most(&common, 1, "one DEST; choose logs with --log");
    if (exit_code != CLI_OK)
        return exit_code;
    struct backup backup = {.common = &common, .path = common.operands[0], .directory = -1};
    exit_code = backup_key_load(&backup, key_file);
    if (exit_code == CLI_OK)
        exit_code = verify ? backup_check(&backup, &names) : backup_make(&backup, &names);
    backup_close(&backup);
    return exit_code;
}
