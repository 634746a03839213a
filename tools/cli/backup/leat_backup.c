/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: chooses the logs, copies them and finishes the manifest. If a trim or a deletion
 * takes records away first, the backup makes another pass, with later ends for all logs (BK2).
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "backup/backup_gaps.h"
#include "backup/backup_plan.h"
#include "common/leat_view.h"

#define PLAN_ATTEMPTS 4u
#define PASSES_MAX    8u
#define MAX_PAUSE_NS  (CLI_SECOND_NS / 4)

static const char help[] =
    "usage: leat backup [--verify] DEST [--log LOG]... [--topic TOPIC]... [--database NAME]...\n"
    "                   [--service NAME]... [--key-file FILE] [--max-pause TIME]\n"
    "\n"
    "Copies the durable records and the settings of logs from a running cluster to the directory\n"
    "DEST. A later backup with the same DEST copies only the new records. leat restore reads "
    "DEST.\n"
    "A backup holds its logs as they all were at one instant.\n"
    "It exits with 5 if records were trimmed before they were copied.\n"
    "\n" BACKUP_NAMES_HELP
    "  --verify         copy nothing: check every checksum of DEST, and that each service's log\n"
    "                   has a complete snapshot; lists the backups; needs no cluster\n"
    "  --key-file FILE  encrypt DEST with the secret in FILE, made by 'openssl rand -hex 32'\n"
    "  --max-pause TIME the longest that commits may wait while that instant is fixed [250ms]\n"
    "\n"
    "examples:\n"
    "  leat backup /mnt/backup/leat\n"
    "  leat backup --verify /mnt/backup/leat\n";

/* A log that failed in one pass is not tried in the next. */
static int log_copy(struct backup *backup, struct backup_log *log, bool is_last_pass)
{
    int exit_code = log->plan.exit_code == CLI_OK ? backup_copy(backup, log) : log->plan.exit_code;
    if (exit_code == BACKUP_AGAIN && is_last_pass)
        exit_code = cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                             "backup: log '%s': the copy lacks %s, after %u attempts: check the "
                             "nodes' free disk space, the log's retention and the speed of %s",
                             log->entry.name, log->lack, PASSES_MAX, backup->path);
    log->plan.exit_code = exit_code == BACKUP_AGAIN ? CLI_OK : exit_code;
    return exit_code;
}

/* CP4: without a cut, a compaction between the copies of a partition and of its image needs another
 * pass. So does a service's trim. */
static int images_join(struct backup *backup, bool is_last_pass)
{
    int result = CLI_OK;
    for (size_t i = 0; i < backup->log_count && !cli_interrupted; i++) {
        struct backup_log *log = &backup->logs[i];
        const char *lack = NULL;
        if (!log->selected || log->plan.exit_code != CLI_OK)
            continue;
        log->plan.exit_code = backup_join_image(backup, log, true, &lack);
        if (backup_service_flag(log))
            log->plan.exit_code = backup_join_service(backup, log, false, &lack);
        if (lack && is_last_pass)
            log->plan.exit_code =
                cli_fail(CLI_FAILED, LEAT_ETRIMMED, "backup: log '%s': the copy lacks %s: %s",
                         log->entry.name, lack,
                         backup_service_flag(log) ? "run the backup as the node's user or root"
                                                  : "see leat topic compact --accept-loss");
        else if (lack)
            result = BACKUP_AGAIN;
    }
    return result;
}

static int cut_accept(struct backup *backup, bool is_last_pass)
{
    int exit_code = backup_read_decisions(backup, is_last_pass);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].plan.is_copied)
            backup->logs[i].plan.exit_code = backup_accept(backup, &backup->logs[i]);
    }
    return exit_code == CLI_OK ? images_join(backup, true) : exit_code;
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
    if (result == CLI_OK && !cli_interrupted)
        result = (backup->lacks_cut ? images_join : cut_accept)(backup, is_last_pass);
    return cli_interrupted ? cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED,
                                      "backup: interrupted: run the command again to continue")
                           : result;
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
    }
    if (!is_whole && backup->finished_ns == 0)
        return cli_say(failure, "backup: the backup is incomplete: run the command again, or "
                                "choose logs with --log");
    backup_drop_unchosen(backup);
    backup->finished_ns = backup_now_ns();
    int exit_code = backup_number_add(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_save(backup, BACKUP_PARTIAL);
    if (exit_code == CLI_OK &&
        (renameat(backup->directory, BACKUP_PARTIAL, backup->directory, BACKUP_MANIFEST) != 0 ||
         fsync(backup->directory) != 0))
        exit_code = backup_fail_file(backup, "write", BACKUP_MANIFEST);
    return exit_code == CLI_OK ? failure : exit_code;
}

static int logs_choose(struct backup *backup, const struct backup_names *names)
{
    int exit_code = cli_view_refresh(backup->common);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = client_catalogue_read(backup->common->socket, backup->cut.catalogue);
    return rc == LEAT_OK ? backup_choose(backup, backup->cut.catalogue, names)
                         : cli_fail_look(backup->common, rc);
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

/* A backup adds to the files of earlier backups, and is of no use without them. */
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

static int passes_make(struct backup *backup, const struct backup_names *names)
{
    int exit_code = BACKUP_AGAIN;
    backup->cut =
        (struct client_cut){.socket = backup->common->socket,
                            .catalogue = backup_grow(NULL, sizeof(*backup->cut.catalogue)),
                            .patience_ns = BACKUP_PATIENCE_NS};
    for (unsigned pass = 1; exit_code == BACKUP_AGAIN; pass++) {
        exit_code = backup->lacks_cut ? CLI_OK : backup_cut(backup, names);
        if (exit_code == CLI_OK && backup->lacks_cut)
            exit_code = logs_plan(backup, names);
        if (exit_code == CLI_OK)
            exit_code = logs_copy(backup, pass == PASSES_MAX);
    }
    cut_release(&backup->cut);
    free(backup->cut.catalogue);
    size_t count = 0;
    for (size_t i = 0; i < backup->log_count; i++)
        count += backup->logs[i].selected;
    if (exit_code == CLI_OK && backup->lacks_cut && count > 1)
        cli_warn(backup->common,
                 "this backup does not hold its logs as of one instant, because %s: it may have an "
                 "output without its input",
                 backup->lacks_cut);
    return exit_code;
}

static int backup_make(struct backup *backup, const struct backup_names *names)
{
    char summary[96];
    char bytes[32];
    int exit_code = cli_view_refresh(backup->common);
    if (exit_code == CLI_OK)
        exit_code = backup_open(backup, true);
    if (exit_code == CLI_OK)
        exit_code = passes_make(backup, names);
    /* Nothing of the other history stays. The chunks that this backup wrote are listed nowhere. */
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
    if (exit_code == CLI_OK)
        return backup_report(backup, false, summary);
    (void)backup_gaps_report(backup);
    return exit_code;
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
    if (exit_code == CLI_OK && !backup_has_names(names))
        exit_code = backup_earlier_verify(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_require_usable(backup);
    if (exit_code != CLI_OK)
        return exit_code;
    backup_gaps_count_all(backup);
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
    uint64_t max_pause_ns = MAX_PAUSE_NS;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &names.logs, NULL},
        {"topic", CLI_LIST, &names.topics, NULL},
        {"database", CLI_LIST, &names.databases, NULL},
        {"service", CLI_LIST, &names.services, NULL},
        {"verify", CLI_FLAG, &verify, NULL},
        {"key-file", CLI_TEXT, &key_file, NULL},
        {"max-pause", CLI_SECONDS, &max_pause_ns, NULL},
    };
    int exit_code = cli_read(&common, options, 7, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DEST is missing, expected a directory");
    exit_code = cli_operands_at_most(&common, 1, "one DEST; choose logs with --log");
    if (exit_code != CLI_OK)
        return exit_code;
    if (max_pause_ns < CLI_SECOND_NS / 1000 || max_pause_ns > LEAT_CUT_PAUSE_NS_MAX)
        return cli_usage(&common, "--max-pause is %gs, expected 1ms to 2s",
                         (double)max_pause_ns / 1e9);
    struct backup backup = {.common = &common,
                            .path = common.operands[0],
                            .directory = -1,
                            .max_pause_ns = max_pause_ns};
    exit_code = backup_key_load(&backup, key_file);
    if (exit_code == CLI_OK)
        exit_code = verify ? backup_check(&backup, &names) : backup_make(&backup, &names);
    backup_close(&backup);
    return exit_code;
}
