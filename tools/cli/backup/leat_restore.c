/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore. It verifies the backup and the cluster before it changes anything. It then creates
 * or marks all logs, restores their records, and last gives them their fences, grants and
 * retention. A marked log (LEAT_RETENTION_RESTORING) trims nothing and holds other writers back. If
 * a step fails, the logs that the cluster had get their settings back, and new ones stay marked.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "leat/admin.h"
#include "leat/cluster.h"
#include "log/leat_tier.h"
#include "backup/backup_gaps.h"
#include "backup/restore_namesake.h"
#include "backup/restore_start.h"
#include "client/history.h"
#include "base/compare.h"
#include "base/layout/small_arenas.h"
#include "client/grants.h"
#include "common/leat_view.h"

#define CREATE_TRIES 8u /* against clients that create a namesake */

static const char help[] =
    "usage: leat restore DEST [--log LOG]... [--topic TOPIC]... [--database NAME]...\n"
    "                         [--run N] [--until TIME] [--replicas N] [--service NAME]...\n"
    "                         [--no-retention | --apply-retention] [--arena SIZE] [--key-file "
    "FILE]\n"
    "\n"
    "Restores a backup of leat backup into a running cluster that does not have its records.\n"
    "Offsets, timestamps, settings, owners, grants and fences are kept. Run the command again to\n"
    "continue an interrupted restore. A log that has all its records already is not changed.\n"
    "\n" BACKUP_NAMES_HELP "  --run N          the state after the Nth backup; leat backup "
    "--verify lists them [the last]\n"
    "  --until TIME     only the records stamped at or before TIME, such as '2026-11-24 15:50'\n"
    "  --replicas N     replicas of each log that is created: 1, 3, 5 or 7 [as in the backup]\n"
    "  --arena SIZE     the largest arena of a log that is created; its segments shrink to fit\n"
    "                   [as in the backup, or the default log's in a cluster with small arenas]\n"
    "  --no-retention   give the logs no retention, so that old records are not trimmed\n"
    "  --apply-retention  also restore a log whose retention will delete records at once\n"
    "  --key-file FILE  the secret of an encrypted backup\n"
    "\n"
    "examples:\n"
    "  leat restore /mnt/backup/leat\n"
    "  leat restore /mnt/backup/leat --topic events --database shop\n"
    "  leat restore /mnt/backup/leat --log orders --until '1h ago'\n";

struct restore {
    struct backup backup;
    struct backup_names names;
    uint64_t until_ns;
    uint64_t replicas;
    uint64_t arena_bytes; /* 0: not given */
    uint64_t backup_number;
    bool has_until, has_backup_number;
    bool no_retention, applies_retention;
    struct restore_target target;
    unsigned node_count;
    uint64_t feature_level;
};

static int fail_change(const struct backup_log *log, int rc, const char *why)
{
    return cli_fail(cli_exit_for(rc), rc, "restore: log '%s': %s", log->entry.name,
                    why[0] ? why : leat_error_text(rc));
}

/* ---- before anything changes ---- */

/* The node decides, but only when the first record arrives. Its user owns the socket. */
static bool may_restore(const struct cli_common *common)
{
    struct stat status;
    return geteuid() == 0 || stat(cli_socket_path(common), &status) != 0 ||
           status.st_uid == geteuid();
}

static int cluster_look(struct restore *restore)
{
    const struct backup *backup = &restore->backup;
    cJSON *view = NULL;
    int exit_code = cli_view_refresh(backup->common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(backup->common, &view);
    restore->node_count = cli_view_holder_count(view);
    restore->feature_level = cli_json_number(view, "feature_level");
    restore->target = (struct restore_target){
        .catalogue = backup_grow(NULL, sizeof(*restore->target.catalogue)),
        .is_other_cluster = strcmp(cli_json_string(view, "cluster"), backup->cluster) != 0,
        .wants_all = restore->no_retention};
    cJSON_Delete(view);
    int rc = exit_code == CLI_OK
                 ? client_catalogue_read(backup->common->socket, restore->target.catalogue)
                 : LEAT_OK;
    if (rc != LEAT_OK)
        return cli_fail_look(backup->common, rc);
    if (exit_code == CLI_OK && restore->replicas > restore->node_count)
        return cli_usage(backup->common, "--replicas is %" PRIu64 ", and the cluster has %u node%s",
                         restore->replicas, restore->node_count,
                         restore->node_count == 1 ? "" : "s");
    return exit_code;
}

/* Sets the records and the retention that a log is to get. */
static int log_shape(struct restore *restore, struct backup_log *log)
{
    struct backup *backup = &restore->backup;
    uint64_t reach = backup_log_reach(log, log->first_offset);
    if (reach != log->next_offset) /* a failed copy has left chunks behind a gap */
        log->last_time_ns = UINT64_MAX;
    log->next_offset = reach;
    if (!restore->has_until && !backup_has_names(&restore->names) && log->deleted)
        log->skipped = "it was deleted before the last backup";
    if (log->selected && leat_is_restoring(log->entry.retention_ns)) {
        cli_warn(backup->common,
                 "log '%s' was copied while it was being restored: it may lack "
                 "records, and gets no retention",
                 log->entry.name);
        log->entry.retention_ns = 0;
    }
    return log->selected && restore->has_until && !backup_holds_state(log)
               ? restore_cut(backup, log, restore->until_ns)
               : CLI_OK;
}

static int restore_prepare(struct restore *restore)
{
    struct backup *backup = &restore->backup;
    if (!may_restore(backup->common))
        return cli_fail(CLI_FAILED, LEAT_EPERM, RESTORE_DENIED);
    int exit_code = backup_open(backup, false);
    if (exit_code == CLI_OK && restore->has_backup_number)
        exit_code = backup_earlier_choose(backup, restore->backup_number);
    if (exit_code == CLI_OK)
        backup_complete_logs(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, &restore->names,
                                  restore->has_until ? BACKUP_OF_ANY_TIME : BACKUP_OF_DIRECTORY);
    if (exit_code == CLI_OK)
        exit_code = cluster_look(restore);
    if (exit_code == CLI_OK && restore->has_until)
        exit_code = restore_select_at(backup, backup_has_names(&restore->names), restore->until_ns);
    if (exit_code == CLI_OK && restore->has_until)
        exit_code = backup_earlier_starts(backup, restore->until_ns);
    backup_labels_derive(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_verify(backup);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++)
        exit_code = log_shape(restore, &backup->logs[i]);
    if (exit_code == CLI_OK)
        exit_code = restore_overlook_namesakes(backup, restore->target.catalogue);
    if (exit_code == CLI_OK)
        exit_code = restore_keep_whole(backup, restore->has_until ? &restore->until_ns : NULL);
    if (exit_code == CLI_OK)
        exit_code = restore_end_transactions(backup, restore->target.catalogue,
                                             restore->has_until ? &restore->until_ns : NULL);
    if (exit_code == CLI_OK)
        exit_code = restore_omit_deleted(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_require_usable(backup);
    for (size_t i = 0; i < backup->log_count && restore->no_retention; i++) {
        struct leat_log_entry *entry = &backup->logs[i].entry;
        if (leat_title_setting(&backup->logs[i].title, LEAT_SETTING_EXPIRE_NS, 0) != 0)
            (void)leat_title_set(&backup->logs[i].title, LEAT_SETTING_EXPIRE_NS, 0);
        if (leat_title_setting(&backup->logs[i].title, LEAT_SETTING_EXPIRE_BYTES, 0) != 0)
            (void)leat_title_set(&backup->logs[i].title, LEAT_SETTING_EXPIRE_BYTES, 0);
        if (!backup_holds_offsets(&backup->logs[i]) &&
            backup_service_flag(&backup->logs[i]) != LEAT_LABEL_CONTROL)
            entry->retention_bytes = entry->retention_ns = 0;
    }
    if (exit_code == CLI_OK)
        exit_code = restore_survey(backup, &restore->target);
    return exit_code == CLI_OK && !restore->applies_retention ? restore_check_retention(backup)
                                                              : exit_code;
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

/* A partition that is restored alone fills its place in the topic that has its name now. */
static void partition_place(const struct client_catalogue *catalogue, const struct backup_log *log,
                            struct leat_label_row *label)
{
    char stem[LEAT_LOG_NAME_BYTES];
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_label_row *topic = &catalogue->labels[i];
        if (topic->role == LEAT_LABEL_TOPIC &&
            !(topic->flags & (LEAT_LABEL_COMPACTED | LEAT_LABEL_OF_SERVICE)) &&
            topic_of_marker(&catalogue->entries[i], stem) > label->index &&
            leat_partition_parse(log->entry.name, stem) == label->index &&
            catalogue->entries[i].owner_uid == log->entry.owner_uid)
            label->parent = topic->uuid;
    }
}

/* CT2: the log keeps its label. A parent that the cluster has already may have another UUID. */
static struct leat_topic_request log_request(const struct restore *restore,
                                             const struct backup_log *log)
{
    const struct leat_labelled_rows table = client_labelled(restore->target.catalogue);
    const struct backup_log *parent = backup_parent(&restore->backup, log);
    struct leat_topic_request request = {
        .replicas = log_replicas(restore, log), .label = log->label, .title = log->title};
    request.label.flags &= (uint16_t)~LEAT_LABEL_SHORTENED;
    if (parent && parent->found.entry.log != 0)
        request.label.parent = parent->found.uuid;
    if (!parent && log->label.role == LEAT_LABEL_PARTITION && !backup_is_compacted(log) &&
        leat_labels_find(&table, &log->label.parent) == LEAT_NO_ROW)
        partition_place(restore->target.catalogue, log, &request.label);
    return request;
}

/* Before the records, which may not fit on the nodes. */
static int log_tier(const struct restore *restore, const struct backup_log *log)
{
    return log->local_bytes == 0 || log->keeps_settings
               ? CLI_OK
               : cli_tier_set(restore->backup.common, log->restored_id, NULL, log->local_bytes);
}

/* The log keeps its largest entry. A quarter of the arena must hold two of those and a BASE frame.
 */
static void log_shrink(const struct restore *restore, struct leat_log_entry *log)
{
    const struct client_catalogue *catalogue = restore->target.catalogue;
    const struct leat_catalogue_row *small = leat_small_arenas(catalogue->rows, catalogue->count);
    uint64_t limit_bytes =
        restore->arena_bytes == 0 && small ? small->arena_bytes : restore->arena_bytes;
    uint64_t needed_bytes = 4 * (2 * (uint64_t)log->entry_bytes_max + LEAT_BASE_WINDOW_BYTES);
    char arena[LEAT_AMOUNT_BYTES], segment[LEAT_AMOUNT_BYTES];
    if (limit_bytes == 0 || log->arena_bytes <= limit_bytes)
        return;
    while (log->arena_bytes > limit_bytes && log->arena_bytes / 2 >= needed_bytes)
        log->arena_bytes /= 2;
    bool takes_quarter =
        leat_log_sizes_are_legal(log->arena_bytes / 4, log->arena_bytes, log->entry_bytes_max);
    log->segment_bytes = least(log->segment_bytes, log->arena_bytes / (takes_quarter ? 4 : 2));
    cli_warn(restore->backup.common, "log '%s' gets segments of %s and an arena of %s%s", log->name,
             leat_size_text(log->segment_bytes, segment), leat_size_text(log->arena_bytes, arena),
             log->arena_bytes > limit_bytes ? ": its largest entry fits no smaller one" : "");
}

static int log_create(struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    struct leat_log_entry settings = log->entry;
    char why[512] = "";
    if (log->restored_id != 0)
        return log_tier(restore, log);
    log_shrink(restore, &settings);
    settings.retention_bytes = 0;
    settings.retention_ns = LEAT_RETENTION_RESTORING;
    memset(settings.grants, 0, sizeof(settings.grants));
    const struct leat_topic_request labelled = log_request(restore, log);
    int rc = LEAT_EEXISTS;
    for (unsigned i = 0; i < CREATE_TRIES && rc == LEAT_EEXISTS; i++) {
        int exit_code = restore_delete_namesake(&restore->backup, log);
        if (exit_code != CLI_OK)
            return exit_code;
        rc = client_log_create_labelled(common->socket, &settings, log->is_sparse != 0, &labelled,
                                        BACKUP_PATIENCE_NS, &log->restored_id, why, sizeof(why));
    }
    if (rc != LEAT_OK)
        return fail_change(log, rc, why);
    if (log->restored_id != log->entry.log)
        cli_warn(common, "log '%s' was number %" PRIu32 " and is now number %" PRIu32,
                 log->entry.name, log->entry.log, log->restored_id);
    return log_tier(restore, log);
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

static int log_allow(const char *socket, uint32_t log, const struct leat_log_entry *entry,
                     const struct leat_title_row *title, char *why, size_t why_bytes)
{
    struct leat_grant grants[LEAT_ALLOW_GRANTS];
    unsigned count = client_grants_of(entry, title, grants);
    return leat_log_allow(socket, log, grants, count, why, why_bytes);
}

/* A log that keeps its settings still gets a fence that it has lost. */
static int log_settle(struct restore *restore, struct backup_log *log)
{
    const struct cli_common *common = restore->backup.common;
    const struct leat_log_entry *entry = &log->entry;
    char why[512] = "";
    int exit_code = log->fence_epoch > log->found.fence_epoch ? log_fence(common, log) : CLI_OK;
    if (exit_code != CLI_OK || log->keeps_settings)
        return exit_code;
    int rc = log_allow(common->socket, log->restored_id, entry, &log->title, why, sizeof(why));
    if (rc == LEAT_OK) /* last, because it ends LEAT_RETENTION_RESTORING */
        rc = leat_log_configure(common->socket, log->restored_id, entry->retention_bytes,
                                entry->retention_ns, why, sizeof(why));
    return rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
}

static int log_settle_consumer(struct restore *restore, struct backup_log *log)
{
    return backup_holds_offsets(log) ? log_settle(restore, log) : CLI_OK;
}

static int log_settle_other(struct restore *restore, struct backup_log *log)
{
    return backup_holds_offsets(log) ? CLI_OK : log_settle(restore, log);
}

static int log_mark(struct restore *restore, struct backup_log *log)
{
    char why[512] = "";
    if (log->found.entry.log == 0 || log->keeps_settings)
        return CLI_OK;
    log->found.is_changed = true;
    int rc = leat_log_configure(restore->backup.common->socket, log->restored_id, 0,
                                LEAT_RETENTION_RESTORING, why, sizeof(why));
    return rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
}

static int log_fill(struct restore *restore, struct backup_log *log)
{
    return log->keeps_settings ? CLI_OK : restore_records(&restore->backup, log);
}

/* The first offset at which the restore appends anything but the log's own record. */
static uint64_t log_fork_offset(const struct backup_log *log)
{
    uint64_t offset = log->end_offset;
    if (log->markers.count > 0)
        offset = least(offset, log->markers.first_offset);
    if (log->completion.count > 0)
        offset = least(offset, log->completion.first_offset);
    if (log->shift_count > 0)
        offset = least(offset, log->shifts[0].restored_offset);
    return log->abort_count > 0 ? least(offset, log->aborts[0]) : offset;
}

/* HI3. Only after the records: a log whose restore is given up must not claim them. */
static int log_fork(struct restore *restore, struct backup_log *log)
{
    char why[512] = "";
    const struct leat_fork fork = {log->history, log_fork_offset(log),
                                   log->is_rewritten || log->abort_count > 0};
    bool has_readers = log->label.role == LEAT_LABEL_PLAIN ||
                       log->label.role == LEAT_LABEL_PARTITION ||
                       log->label.role == LEAT_LABEL_SERVICE;
    if (log->keeps_settings || !has_readers)
        return CLI_OK;
    int rc =
        client_log_fork(restore->backup.common->socket, log->restored_id, &fork, why, sizeof(why));
    return rc == LEAT_OK ? CLI_OK : fail_change(log, rc, why);
}

/* ---- all logs ---- */

static int logs_each(struct restore *restore, int (*step)(struct restore *, struct backup_log *))
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < restore->backup.log_count && exit_code == CLI_OK; i++) {
        if (restore->backup.logs[i].selected)
            exit_code = cli_interrupted ? CLI_INTERRUPTED : step(restore, &restore->backup.logs[i]);
    }
    return exit_code;
}

static int level_raise(const struct restore *restore)
{
    const struct backup *backup = &restore->backup;
    char why[512] = "";
    uint32_t level = (uint32_t)restore->feature_level;
    bool has_start = false;
    for (size_t i = 0; i < backup->log_count; i++)
        has_start |= backup->logs[i].selected && backup->logs[i].start_offset != 0;
    if (!has_start || level >= LEAT_FEATURE_LEVEL_START_OFFSET)
        return CLI_OK;
    int rc = leat_cluster_upgrade(backup->common->socket, &level, why, sizeof(why));
    if (rc == LEAT_OK && level < LEAT_FEATURE_LEVEL_START_OFFSET)
        rc = LEAT_EINVAL;
    return rc == LEAT_OK
               ? CLI_OK
               : cli_fail(cli_exit_for(rc), rc, "restore: cannot raise the feature level: %s",
                          why[0] ? why : leat_error_text(rc));
}

static int log_refill(struct restore *restore, struct backup_log *log)
{
    int exit_code = restore_refill(&restore->backup, log);
    return exit_code == CLI_OK ? restore_start_offset(&restore->backup, log) : exit_code;
}

/* Puts the settings of the cluster's own logs back. With `removes_new`, the new logs are still
 * empty and are deleted. After the first error it only says what is left. */
static void restore_undo(const struct backup *backup, bool removes_new)
{
    const char *socket = backup->common->socket;
    int rc = LEAT_OK;
    for (size_t i = backup->log_count; i-- > 0;) {
        const struct backup_log *log = &backup->logs[i];
        const struct leat_log_entry *old = &log->found.entry;
        if (removes_new && log->restored_id != 0 && old->log == 0 && rc == LEAT_OK)
            rc = (backup_service_flag(log) ? leat_log_delete_forced
                                           : leat_log_delete)(socket, log->restored_id, NULL, 0);
        if (!log->found.is_changed)
            continue;
        if (rc == LEAT_OK || rc == LEAT_ENOLOG)
            rc = log_allow(socket, old->log, old, &log->found.title, NULL, 0);
        if (rc == LEAT_OK)
            rc = leat_log_configure(socket, old->log, old->retention_bytes, old->retention_ns, NULL,
                                    0);
        if (rc != LEAT_OK && rc != LEAT_ENOLOG)
            cli_warn(backup->common,
                     "cannot put the settings of log '%s' back (%s): it takes no appends until a "
                     "restore completes, or leat log configure sets its retention",
                     old->name, leat_error_text(rc));
    }
}

static int restore_run(struct restore *restore)
{
    struct backup *backup = &restore->backup;
    int exit_code = restore_prepare(restore);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = level_raise(restore);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_create);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_mark);
    bool is_refused = exit_code == CLI_FAILED;
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_fill);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_refill);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_fork);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_settle_consumer);
    if (exit_code == CLI_OK)
        exit_code = restore_adopt_consumers(backup);
    if (exit_code == CLI_OK)
        exit_code = logs_each(restore, log_settle_other);
    if (exit_code != CLI_OK) {
        restore_undo(backup, is_refused);
        return cli_say(exit_code, "restore: %s",
                       is_refused ? "nothing was restored"
                                  : "the restore is incomplete, and its new logs take no appends: "
                                    "run the command again to continue");
    }
    bool needs_all = !backup_has_names(&restore->names) || backup_selection_has_failed(backup);
    backup_gaps_count_restored(backup);
    return backup_report(backup, needs_all, "the restore is complete");
}

int cli_restore(int count, char **arguments)
{
    struct cli_common common = {.name = "restore", .help = help, .changes_catalogue = true};
    struct restore restore = {.backup = {.common = &common, .directory = -1}};
    const char *until = NULL;
    const char *key_file = NULL;
    bool has_replicas = false, has_arena = false;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &restore.names.logs, NULL},
        {"topic", CLI_LIST, &restore.names.topics, NULL},
        {"database", CLI_LIST, &restore.names.databases, NULL},
        {"service", CLI_LIST, &restore.names.services, NULL},
        {"until", CLI_TEXT, &until, &restore.has_until},
        {"run", CLI_NUMBER, &restore.backup_number, &restore.has_backup_number},
        {"replicas", CLI_NUMBER, &restore.replicas, &has_replicas},
        {"arena", CLI_SIZE, &restore.arena_bytes, &has_arena},
        {"no-retention", CLI_FLAG, &restore.no_retention, NULL},
        {"apply-retention", CLI_FLAG, &restore.applies_retention, NULL},
        {"key-file", CLI_TEXT, &key_file, NULL},
    };
    int exit_code = cli_read(&common, options, 11, count, arguments);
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
    if (restore.no_retention && restore.applies_retention)
        return cli_usage(&common, "expected at most one of --no-retention and --apply-retention");
    if (has_arena && restore.arena_bytes < LEAT_ARENA_BYTES_MIN)
        return cli_usage(&common, "--arena is %" PRIu64 " bytes, expected at least 2MiB",
                         restore.arena_bytes);
    enum leat_parse parsed = until ? cli_instant(&common, until, &restore.until_ns) : LEAT_PARSED;
    if (parsed != LEAT_PARSED)
        return cli_usage(
            &common,
            "--until: '%s' is not a time like '2026-11-24 15:50' (UTC), -10m, '1h ago' "
            "or 1795535400 (Unix time)%s",
            until, leat_parse_reason(parsed));
    restore.backup.has_until = restore.has_until;
    restore.backup.path = common.operands[0];
    exit_code = backup_key_load(&restore.backup, key_file);
    if (exit_code == CLI_OK)
        exit_code = restore_run(&restore);
    backup_close(&restore.backup);
    free(restore.target.catalogue);
    return exit_code;
}
