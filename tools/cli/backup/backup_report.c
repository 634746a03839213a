/* SPDX-License-Identifier: Apache-2.0
 *
 * What leat backup and leat restore share: checksums, progress and the result.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "backup/backup_gaps.h"

/* ---- verifying ---- */

static int log_verify(struct backup *backup, const struct backup_log *log)
{
    struct chunk_reader reader = {.backup = backup, .log = log};
    struct leat_record record;
    int exit_code = CLI_OK;
    for (size_t i = 0; i < log->chunk_count && exit_code == CLI_OK && !cli_interrupted; i++) {
        reader.offset = log->chunks[i].first_offset;
        reader.at = reader.size; /* the next read loads the chunk and checks all of it */
        backup_progress(backup, "verifying", log, reader.offset, log->next_offset);
        exit_code = chunk_read(&reader, &record);
    }
    chunk_reader_end(&reader);
    return exit_code;
}

int backup_verify(struct backup *backup)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        const struct backup_log completion = {
            .entry = log->entry, .chunks = &log->completion, .chunk_count = 1};
        int result = log->selected ? log_verify(backup, log) : CLI_OK;
        if (result == CLI_OK && log->selected && log->completion.count > 0)
            result = log_verify(backup, &completion);
        exit_code = exit_code == CLI_OK ? result : exit_code;
    }
    if (exit_code == CLI_OK && cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted", backup->common->name);
    return exit_code;
}

/* ---- telling ---- */

void backup_progress(struct backup *backup, const char *verb, const struct backup_log *log,
                     uint64_t offset, uint64_t end_offset)
{
    uint64_t now_ns = backup_now_ns();
    if (now_ns - backup->progress_ns < CLI_SECOND_NS)
        return;
    backup->progress_ns = now_ns;
    cli_say(CLI_OK, "%s '%s': offset %" PRIu64 " of %" PRIu64, verb, log->entry.name, offset,
            end_offset);
}

static cJSON *add_named(cJSON *array, uint32_t id, const char *name)
{
    cJSON *one = cJSON_CreateObject();
    cli_add_number(one, "log", id);
    cJSON_AddStringToObject(one, "name", name);
    cJSON_AddItemToArray(array, one);
    return one;
}

/* `failure` is empty if the command succeeds. */
static void report_json(const struct backup *backup, int error, const char *failure)
{
    cJSON *root = cJSON_CreateObject();
    cJSON_AddStringToObject(root, "path", backup->path);
    cJSON_AddStringToObject(root, "cluster", backup->cluster);
    cli_add_number(root, "finished_ns", backup->finished_ns);
    cli_add_number(root, "copied_bytes", backup->moved_bytes);
    cli_add_number(root, "run", backup->number);
    if (backup->earlier)
        cJSON_AddItemReferenceToObject(root, "runs", backup->earlier);
    cJSON *logs = cJSON_AddArrayToObject(root, "logs");
    cJSON *skipped = cJSON_AddArrayToObject(root, "skipped_logs");
    cJSON *failed = cJSON_AddArrayToObject(root, "failed_logs");
    for (size_t i = 0; i < backup->failure_count; i++)
        (void)add_named(failed, backup->failures[i].log, backup->failures[i].name);
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->skipped)
            cJSON_AddStringToObject(add_named(skipped, log->entry.log, log->entry.name), "reason",
                                    log->skipped);
        if (!log->selected)
            continue;
        cJSON *one = add_named(logs, log->restored_id != 0 ? log->restored_id : log->entry.log,
                               log->entry.name);
        cli_add_number(one, "first_offset", log->oldest_offset);
        cli_add_number(one, "next_offset", log->end_offset);
        cli_add_number(one, "copied_records", log->moved_records);
        cli_add_number(one, "missed_records", log->missed_records);
        cli_add_number(one, "backup_ns", log->copied_ns);
        cJSON_AddBoolToObject(one, "deleted", log->deleted);
        cJSON_AddBoolToObject(one, "settings_kept", log->keeps_settings);
    }
    if (failure[0])
        cli_add_failure(root, error, failure);
    cli_put_json(root);
}

static void report_table(const struct backup *backup)
{
    char date[32];
    const cJSON *earlier;
    cJSON_ArrayForEach(earlier, backup->earlier)
    {
        uint64_t count = cli_json_number(earlier, "copied_logs");
        printf("run %" PRIu64 ": %" PRIu64 " log%s as of %s%s\n", cli_json_number(earlier, "run"),
               count, count == 1 ? "" : "s",
               cli_date_text(cli_json_number(earlier, "backup_ns"), date),
               cli_json_number(earlier, "failed_logs") > 0 ? " (incomplete)" : "");
    }
    printf("%-5s %-20s %12s %12s %12s  %s\n", "log", "name", "first offset", "next offset",
           "copied", "backed up");
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected)
            printf("%-5" PRIu32 " %-20s %12" PRIu64 " %12" PRIu64 " %12" PRIu64 "  %s%s\n",
                   log->restored_id != 0 ? log->restored_id : log->entry.log, log->entry.name,
                   log->oldest_offset, log->end_offset, log->moved_records,
                   cli_date_text(log->copied_ns, date), log->deleted ? " (deleted since)" : "");
    }
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->skipped)
            printf("%-5" PRIu32 " %-20s skipped: %s\n", log->entry.log, log->entry.name,
                   log->skipped);
    }
}

int backup_report(const struct backup *backup, bool needs_all, const char *summary)
{
    char failure[512] = "";
    bool has_restored = backup->common->changes_catalogue;
    bool lacks_logs = needs_all && backup->failure_count > 0;
    cli_about_log = -1;
    for (size_t i = 0; i < backup->failure_count; i++)
        cli_warn(backup->common, "leat backup could not copy log '%s': it is older or missing",
                 backup->failures[i].name);
    size_t gap_count = backup_gaps_report(backup);
    if (lacks_logs)
        (void)snprintf(
            failure, sizeof(failure),
            "%s: %s is incomplete: leat backup could not copy %zu of its logs; the others are %s",
            backup->common->name, backup->path, backup->failure_count,
            has_restored ? "restored" : "intact");
    else if (gap_count > 0)
        (void)snprintf(failure, sizeof(failure), "%s: %s has a gap in %zu of its logs; %s",
                       backup->common->name, backup->path, gap_count,
                       has_restored ? "the records behind it are restored, and --run or --until "
                                      "restores those before it"
                                    : "its other records can be restored: back up more often or "
                                      "raise the retention, and start a new directory");
    if (backup->common->json)
        report_json(backup, lacks_logs ? LEAT_ENOLOG : LEAT_ETRIMMED, failure);
    else
        report_table(backup);
    if (failure[0])
        return cli_say(CLI_DAMAGE, "%s", failure);
    if (!backup->common->json)
        printf("%s: %s\n", backup->path, summary);
    return CLI_OK;
}
