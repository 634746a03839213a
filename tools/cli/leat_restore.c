/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore. It verifies the backup and the cluster before it changes anything. A log gets its
 * fence, retention and grants after its records: until then only its owner can use it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup.h"
#include "leat_view.h"

static const char help[] =
    "usage: leat restore DEST [--log LOG]... [--until TIME] [--replicas N] [--no-retention]\n"
    "\n"
    "Restores a backup of leat backup into a running cluster that does not have its records.\n"
    "Offsets, timestamps, settings, owners, grants and fences are kept. Run the command again to\n"
    "continue an interrupted restore.\n"
    "\n"
    "  --log LOG     only this log; may be repeated, or list several with commas [all logs]\n"
    "  --until TIME  only the records stamped at or before TIME, such as '2026-11-24 15:50'\n"
    "  --replicas N  replicas of each log that is created: 1, 3, 5 or 7 [as in the backup]\n"
    "  --no-retention  give the logs no retention, so that old records are not trimmed\n"
    "\n"
    "examples:\n"
    "  leat restore /mnt/backup/leat\n"
    "  leat restore /mnt/backup/leat --log orders --until '1h ago'\n";

struct restore {
    struct backup backup;
    struct cli_list names;
    uint64_t until_ns;
    uint64_t replicas;
    bool has_until;
    bool no_retention;
    unsigned node_count;
};

static int fail_change(const struct backup_log *log, int rc, const char *why)
{
    return cli_fail(cli_exit_for(rc), rc, "restore: log '%s': %s", log->entry.name,
                    why[0] ? why : leat_error_text(rc));
}

/* ---- a point in time ---- */

/* Records that the cluster trimmed later still existed then, so all of the backup counts. */
static int log_cut(struct restore *restore, struct backup_log *log)
{
    struct chunk_reader reader = {
        .backup = &restore->backup, .log = log, .offset = log->first_offset};
    struct leat_record record;
    int exit_code = CLI_OK;
    char date[32];
    log->oldest_offset = log->first_offset;
    if (log->copied_ns < restore->until_ns)
        cli_warn(restore->backup.common, "the backup of log '%s' ends at %s, before --until",
                 log->entry.name, cli_date_text(log->copied_ns, date));
    while (log->last_time_ns > restore->until_ns && reader.offset < log->end_offset &&
           exit_code == CLI_OK) {
        exit_code = chunk_read(&reader, &record);
        if (exit_code == CLI_OK && record.time_ns > restore->until_ns)
            log->end_offset = record.offset;
    }
    chunk_reader_end(&reader);
    if (exit_code == CLI_OK && log->first_offset > 0 && log->end_offset == log->first_offset)
        cli_warn(restore->backup.common, "the backup of log '%s' has no record before --until",
                 log->entry.name);
    return exit_code;
}

/* ---- before anything changes ---- */

static int log_find(struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    struct leat_log_entry found;
    for (const struct backup_log *other = restore->backup.logs; other < log; other++) {
        if (other->selected && strcmp(other->entry.name, log->entry.name) == 0)
            return cli_usage(common, "logs %" PRIu32 " and %" PRIu32 " are both named '%s'",
                             other->entry.log, log->entry.log, log->entry.name);
    }
    int rc = leat_log_find(common->socket, log->entry.name, &found);
    if (rc == LEAT_ENOLOG)
        return CLI_OK;
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    if (found.entry_bytes_max < log->entry.entry_bytes_max)
        return cli_fail(CLI_FAILED, LEAT_ETOOBIG,
                        "restore: log '%s' takes records of %" PRIu32
                        " bytes, and that of the backup took %" PRIu32 ": %s",
                        found.name, found.entry_bytes_max, log->entry.entry_bytes_max,
                        found.log == LEAT_DEFAULT_LOG
                            ? "format the cluster with the old cluster's default_log settings"
                            : "delete the log");
    if (found.accepts_replicated != log->entry.accepts_replicated ||
        found.segment_bytes != log->entry.segment_bytes ||
        found.arena_bytes != log->entry.arena_bytes || found.owner_uid != log->entry.owner_uid)
        cli_warn(
            common,
            "log '%s' exists and keeps its sizes, owner and levels, which differ from the backup's",
            found.name);
    log->restored_id = found.log;
    return restore_check(&restore->backup, log, restore->no_retention);
}

/* The node decides, but only when the first record arrives. Its user owns the socket. */
static bool may_restore(const struct cli_common *common)
{
    struct stat status;
    return geteuid() == 0 || stat(cli_socket_path(common), &status) != 0 ||
           status.st_uid == geteuid();
}

static int restore_prepare(struct restore *restore)
{
    struct backup *backup = &restore->backup;
    cJSON *view = NULL;
    if (!may_restore(backup->common))
        return cli_fail(CLI_FAILED, LEAT_EPERM, RESTORE_DENIED);
    int exit_code = backup_open(backup, false);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, &restore->names, true);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(backup->common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(backup->common, &view);
    restore->node_count = cli_view_ids(view, "active").count;
    cJSON_Delete(view);
    if (exit_code == CLI_OK && restore->replicas > restore->node_count)
        return cli_usage(backup->common, "--replicas is %" PRIu64 ", and the cluster has %u node%s",
                         restore->replicas, restore->node_count,
                         restore->node_count == 1 ? "" : "s");
    if (exit_code == CLI_OK)
        exit_code = backup_verify(backup);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (restore->has_until && restore->names.count == 0 &&
            log->entry.created_ns > restore->until_ns)
            log->selected = false;
        if (log->selected && restore->has_until)
            exit_code = log_cut(restore, log);
        if (log->selected && exit_code == CLI_OK)
            exit_code = log_find(restore, log);
    }
    return exit_code;
}

/* ---- one log ---- */

/* 0 is the default: every node, up to seven. */
static uint32_t log_replicas(const struct restore *restore, const struct backup_log *log)
{
    if (restore->replicas != 0)
        return (uint32_t)restore->replicas;
    if (log->replication_factor == LEAT_REPLICAS_MAX)
        return 0;
    uint32_t odd = log->replication_factor | 1;
    if (odd != log->replication_factor && odd <= restore->node_count)
        cli_warn(restore->backup.common, "log '%s' had %" PRIu32 " replicas: it gets %" PRIu32,
                 log->entry.name, log->replication_factor, odd);
    if (odd <= restore->node_count)
        return odd;
    cli_warn(restore->backup.common, "log '%s' had %" PRIu32 " replicas: it gets one on every node",
             log->entry.name, log->replication_factor);
    return 0;
}

static int log_create(const struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    struct leat_log_entry settings = log->entry;
    char why[512] = "";
    settings.retention_bytes = settings.retention_ns = 0;
    memset(settings.grants, 0, sizeof(settings.grants));
    int rc = leat_restore_create(common->socket, &settings, log_replicas(restore, log),
                                 BACKUP_PATIENCE_NS, &log->restored_id, why, sizeof(why));
    if (rc != LEAT_OK)
        return fail_change(log, rc, why);
    if (log->restored_id != log->entry.log)
        cli_warn(common, "log '%s' was number %" PRIu32 " and is now number %" PRIu32,
                 log->entry.name, log->entry.log, log->restored_id);
    return CLI_OK;
}

/* The epoch is the backup's, also with --until: a higher one only shuts out more old writers. */
static int log_fence(const struct cli_common *common, const struct backup_log *log)
{
    struct leat_client *client = NULL;
    struct leat_result result;
    int exit_code = cli_attach(common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_fence(client, log->restored_id, log->fence_epoch, BACKUP_PATIENCE_NS, &result);
    leat_detach(client);
    /* LEAT_EFENCEDOUT: the log has this epoch already, or a higher one. */
    return rc == LEAT_OK || rc == LEAT_EFENCEDOUT ? CLI_OK : cli_fail_append(common, rc);
}

static int log_settle(const struct cli_common *common, const struct backup_log *log)
{
    const struct leat_log_entry *entry = &log->entry;
    char why[512] = "";
    int exit_code = log->fence_epoch != 0 ? log_fence(common, log) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_log_configure(common->socket, log->restored_id, entry->retention_bytes,
                                entry->retention_ns, why, sizeof(why));
    if (rc == LEAT_OK)
        rc = leat_log_allow(common->socket, log->restored_id, entry->grants, LEAT_LOG_GRANTS, why,
                            sizeof(why));
    if (rc == LEAT_OK && entry->retention_ns != 0 && log->end_offset > log->oldest_offset &&
        log->last_time_ns + entry->retention_ns < backup_now_ns())
        cli_warn(
            common,
            "all records of log '%s' are older than its retention and will be trimmed: to keep "
            "them, delete the log and restore it with --no-retention",
            entry->name);
    return rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
}

static int log_restore(struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    char why[512] = "";
    int exit_code = CLI_OK;
    if (log->restored_id == 0) {
        exit_code = log_create(restore, log);
    } else { /* its retention would trim the old records as they arrive */
        int rc = leat_log_configure(common->socket, log->restored_id, 0, 0, why, sizeof(why));
        exit_code = rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
    }
    if (exit_code == CLI_OK)
        exit_code = restore_records(&restore->backup, log);
    if (restore->no_retention)
        log->entry.retention_bytes = log->entry.retention_ns = 0;
    return exit_code == CLI_OK ? log_settle(common, log) : exit_code;
}

static int restore_run(struct restore *restore)
{
    struct backup *backup = &restore->backup;
    int exit_code = restore_prepare(restore);
    if (exit_code != CLI_OK)
        return exit_code;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected)
            exit_code = cli_interrupted ? CLI_INTERRUPTED : log_restore(restore, &backup->logs[i]);
    }
    if (exit_code != CLI_OK)
        return cli_say(exit_code, "restore: the restore is incomplete: run the command again to "
                                  "continue");
    backup_report(backup, "the restore is complete");
    return CLI_OK;
}

int cli_restore(int count, char **arguments)
{
    struct cli_common common = {.name = "restore", .help = help, .changes_catalogue = true};
    struct restore restore = {.backup = {.common = &common, .directory = -1}};
    const char *until = NULL;
    bool has_replicas = false;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &restore.names, NULL},
        {"until", CLI_TEXT, &until, &restore.has_until},
        {"replicas", CLI_NUMBER, &restore.replicas, &has_replicas},
        {"no-retention", CLI_FLAG, &restore.no_retention, NULL},
    };
    int exit_code = cli_read(&common, options, 4, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DEST is missing, expected the directory of a backup");
    exit_code = cli_operands_at_most(&common, 1, "one DEST; choose logs with --log");
    if (exit_code != CLI_OK)
        return exit_code;
    if (has_replicas && (restore.replicas % 2 == 0 || restore.replicas > LEAT_REPLICAS_MAX))
        return cli_usage(&common, "--replicas is %" PRIu64 ", expected 1, 3, 5 or 7",
                         restore.replicas);
    enum leat_parse parsed = until ? cli_instant(&common, until, &restore.until_ns) : LEAT_PARSED;
    if (parsed != LEAT_PARSED)
        return cli_usage(
            &common,
            "--until: '%s' is not a time like '2026-11-24 15:50' (UTC), -10m, '1h ago' "
            "or 1795535400 (Unix time)%s",
            until, leat_parse_reason(parsed));
    restore.backup.path = common.operands[0];
    exit_code = restore_run(&restore);
    backup_close(&restore.backup);
    return exit_code;
}
