/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore. It verifies the backup and the cluster before it changes anything. A log gets its
 * fence, grants and retention after its records: until then only its owner can use a new log.
 * A log of the cluster that needs no records keeps its settings.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup.h"
#include "leat_view.h"

/* The retention of a log while it is restored: 100 years and 1 ns. It trims nothing, and it tells
 * the next run that the log still lacks its settings. */
#define UNFINISHED_NS (36500ull * 86400 * CLI_SECOND_NS + 1)

static const char help[] =
    "usage: leat restore DEST [--log LOG]... [--until TIME] [--replicas N] [--no-retention]\n"
    "                         [--key-file FILE]\n"
    "\n"
    "Restores a backup of leat backup into a running cluster that does not have its records.\n"
    "Offsets, timestamps, settings, owners, grants and fences are kept. Run the command again to\n"
    "continue an interrupted restore. A log that has all its records already is not changed.\n"
    "\n"
    "  --log LOG     only this log; may be repeated, or list several with commas [all logs]\n"
    "  --until TIME  only the records stamped at or before TIME, such as '2026-11-24 15:50'\n"
    "  --replicas N  replicas of each log that is created: 1, 3, 5 or 7 [as in the backup]\n"
    "  --no-retention  give the logs no retention, so that old records are not trimmed\n"
    "  --key-file FILE  the secret of an encrypted backup\n"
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
    bool is_other_cluster;
    unsigned node_count;
};

static int fail_change(const struct backup_log *log, int rc, const char *why)
{
    return cli_fail(cli_exit_for(rc), rc, "restore: log '%s': %s", log->entry.name,
                    why[0] ? why : leat_error_text(rc));
}

/* ---- before anything changes ---- */

static bool grants_include(const struct leat_log_entry *whole, const struct leat_log_entry *part)
{
    for (unsigned i = 0; i < LEAT_LOG_GRANTS; i++) {
        const struct leat_grant *want = &part->grants[i];
        bool is_found = want->grantee == LEAT_GRANT_NOBODY;
        for (unsigned j = 0; j < LEAT_LOG_GRANTS; j++) {
            const struct leat_grant *have = &whole->grants[j];
            is_found |=
                have->grantee == want->grantee && have->id == want->id && have->may == want->may;
        }
        if (!is_found)
            return false;
    }
    return true;
}

/* Which of the settings that a restore changes differ; NULL: none. */
static const char *settings_differ(const struct leat_log_entry *entry,
                                   const struct leat_log_entry *other)
{
    bool same_grants = grants_include(entry, other) && grants_include(other, entry);
    if (entry->retention_bytes == other->retention_bytes &&
        entry->retention_ns == other->retention_ns)
        return same_grants ? NULL : "grants";
    return same_grants ? "retention" : "retention and grants";
}

/* Decides whether the restore changes a log that the cluster has. A new cluster's default log is
 * never created, so it takes the backup's settings even if there are no records. */
static int log_judge(const struct restore *restore, struct backup_log *log,
                     const struct leat_log_entry *found, uint64_t next_offset)
{
    const struct cli_common *common = restore->backup.common;
    const char *difference = settings_differ(found, &log->entry);
    bool is_default = found->log == LEAT_DEFAULT_LOG;
    bool is_unfinished = found->retention_ns == UNFINISHED_NS;
    log->keeps_settings = !is_unfinished && next_offset == log->end_offset &&
                          !(is_default && next_offset == 0 && restore->is_other_cluster);
    if (!log->keeps_settings && !is_default && found->owner_uid != log->entry.owner_uid)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: log '%s' belongs to user %" PRIu32
                        ", and that of the backup to user %" PRIu32
                        ": delete the log, or choose other logs with --log",
                        found->name, found->owner_uid, log->entry.owner_uid);
    if (found->accepts_replicated != log->entry.accepts_replicated ||
        found->segment_bytes != log->entry.segment_bytes ||
        found->arena_bytes != log->entry.arena_bytes || found->owner_uid != log->entry.owner_uid)
        cli_warn(
            common,
            "log '%s' exists and keeps its sizes, owner and levels, which differ from the backup's",
            found->name);
    if (difference && log->keeps_settings)
        cli_warn(common, "log '%s' needs no records and keeps its own %s, not the backup's",
                 found->name, difference);
    else if (difference && !is_unfinished)
        cli_warn(common, "log '%s' exists, and the restore replaces its %s", found->name,
                 difference);
    return CLI_OK;
}

static int log_find(struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    struct leat_log_entry found;
    uint64_t next_offset = 0;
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
    log->restored_id = found.log;
    int exit_code = restore_check(&restore->backup, log, restore->no_retention, &next_offset);
    return exit_code == CLI_OK ? log_judge(restore, log, &found, next_offset) : exit_code;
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
    restore->is_other_cluster = strcmp(cli_json_string(view, "cluster"), backup->cluster) != 0;
    cJSON_Delete(view);
    if (exit_code == CLI_OK && restore->replicas > restore->node_count)
        return cli_usage(backup->common, "--replicas is %" PRIu64 ", and the cluster has %u node%s",
                         restore->replicas, restore->node_count,
                         restore->node_count == 1 ? "" : "s");
    if (exit_code == CLI_OK && restore->has_until)
        exit_code = restore_select_at(backup, restore->names.count > 0, restore->until_ns);
    if (exit_code == CLI_OK)
        exit_code = backup_verify(backup);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (!restore->has_until && restore->names.count == 0 && log->deleted)
            log->skipped = "it was deleted before the last backup";
        if (restore->no_retention)
            log->entry.retention_bytes = log->entry.retention_ns = 0;
        if (log->selected && restore->has_until)
            exit_code = restore_cut(backup, log, restore->until_ns);
    }
    if (exit_code == CLI_OK)
        exit_code = restore_keep_whole(backup, restore->has_until ? &restore->until_ns : NULL);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected)
            exit_code = log_find(restore, &backup->logs[i]);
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
    settings.retention_bytes = 0;
    settings.retention_ns = UNFINISHED_NS;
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
    int rc = leat_fence64(client, log->restored_id, log->fence_epoch, BACKUP_PATIENCE_NS, &result);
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
    int rc = leat_log_allow(common->socket, log->restored_id, entry->grants, LEAT_LOG_GRANTS, why,
                            sizeof(why));
    if (rc == LEAT_OK) /* last, because it ends UNFINISHED_NS */
        rc = leat_log_configure(common->socket, log->restored_id, entry->retention_bytes,
                                entry->retention_ns, why, sizeof(why));
    return rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
}

/* A log may exceed its retention_bytes by less than a segment. */
static int log_warn_of_retention(struct backup *backup, const struct backup_log *log,
                                 uint64_t restored_bytes)
{
    const struct leat_log_entry *entry = &log->entry;
    uint64_t now_ns = backup_now_ns();
    uint64_t first_ns = now_ns;
    int exit_code = entry->retention_ns != 0 && log->end_offset > log->oldest_offset
                        ? restore_time_at(backup, log, log->oldest_offset, &first_ns)
                        : CLI_OK;
    bool is_old = first_ns < now_ns && now_ns - first_ns > entry->retention_ns;
    bool is_large = entry->retention_bytes != 0 && restored_bytes > entry->retention_bytes &&
                    restored_bytes - entry->retention_bytes >= entry->segment_bytes;
    if (is_old || is_large)
        cli_warn(
            backup->common,
            "the first records of log '%s' are past its retention and will be trimmed: to keep "
            "them, delete the log and restore it with --no-retention",
            entry->name);
    return exit_code;
}

static int log_restore(struct restore *restore, struct backup_log *log)
{
    struct backup *backup = &restore->backup;
    uint64_t before_bytes = backup->moved_bytes;
    char why[512] = "";
    int exit_code = CLI_OK;
    if (log->restored_id == 0) {
        exit_code = log_create(restore, log);
    } else { /* its retention would trim the old records as they arrive */
        int rc = leat_log_configure(backup->common->socket, log->restored_id, 0, UNFINISHED_NS, why,
                                    sizeof(why));
        exit_code = rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
    }
    if (exit_code == CLI_OK)
        exit_code = restore_records(backup, log);
    if (exit_code == CLI_OK)
        exit_code = log_warn_of_retention(backup, log, backup->moved_bytes - before_bytes);
    return exit_code == CLI_OK ? log_settle(backup->common, log) : exit_code;
}

static int restore_run(struct restore *restore)
{
    struct backup *backup = &restore->backup;
    int exit_code = restore_prepare(restore);
    if (exit_code != CLI_OK)
        return exit_code;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected && !backup->logs[i].keeps_settings)
            exit_code = cli_interrupted ? CLI_INTERRUPTED : log_restore(restore, &backup->logs[i]);
    }
    if (exit_code != CLI_OK)
        return cli_say(exit_code, "restore: the restore is incomplete: run the command again to "
                                  "continue");
    return backup_report(backup, restore->names.count == 0, "the restore is complete");
}

int cli_restore(int count, char **arguments)
{
    struct cli_common common = {.name = "restore", .help = help, .changes_catalogue = true};
    struct restore restore = {.backup = {.common = &common, .directory = -1}};
    const char *until = NULL;
    const char *key_file = NULL;
    bool has_replicas = false;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &restore.names, NULL},
        {"until", CLI_TEXT, &until, &restore.has_until},
        {"replicas", CLI_NUMBER, &restore.replicas, &has_replicas},
        {"no-retention", CLI_FLAG, &restore.no_retention, NULL},
        {"key-file", CLI_TEXT, &key_file, NULL},
    };
    int exit_code = cli_read(&common, options, 5, count, arguments);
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
    exit_code = backup_key_load(&restore.backup, key_file);
    if (exit_code == CLI_OK)
        exit_code = restore_run(&restore);
    backup_close(&restore.backup);
    return exit_code;
}
