/* SPDX-License-Identifier: Apache-2.0
 *
 * What leat backup and leat restore share: choosing logs, progress and the result.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "backup.h"

uint64_t backup_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * CLI_SECOND_NS + (uint64_t)now.tv_nsec;
}

/* ---- choosing ---- */

/* A name selects the log that has it now. If there is none, it selects the newest deleted one. */
static struct backup_log *log_named(struct backup *backup, const char *word)
{
    struct backup_log *found = NULL;
    uint64_t id;
    bool is_number = cli_number(word, UINT32_MAX, &id);
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        if (is_number ? log->entry.log == id : strcmp(log->entry.name, word) == 0)
            found = log;
    }
    return found;
}

int backup_select(struct backup *backup, const struct cli_list *names, bool with_deleted)
{
    for (size_t i = 0; i < backup->log_count; i++)
        backup->logs[i].selected = names->count == 0 && !backup->logs[i].deleted;
    for (unsigned i = 0; i < names->count; i++) {
        const char *rest = names->items[i];
        do {
            char word[BACKUP_NAME_BYTES];
            size_t length = strcspn(rest, ",");
            (void)snprintf(word, sizeof(word), "%.*s", (int)length, rest);
            struct backup_log *log = log_named(backup, word);
            if (!log || (log->deleted && !with_deleted))
                return cli_fail(CLI_FAILED, LEAT_ENOLOG, "%s: --log: %s has no log '%s'",
                                backup->common->name, with_deleted ? backup->path : "the cluster",
                                word);
            log->selected = true;
            rest += length;
        } while (*rest++ == ',');
    }
    return CLI_OK;
}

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
        int result = backup->logs[i].selected ? log_verify(backup, &backup->logs[i]) : CLI_OK;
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

static void report_json(const struct backup *backup)
{
    cJSON *root = cJSON_CreateObject();
    cJSON_AddStringToObject(root, "path", backup->path);
    cJSON_AddStringToObject(root, "cluster", backup->cluster);
    cli_add_number(root, "finished_ns", backup->finished_ns);
    cli_add_number(root, "copied_bytes", backup->moved_bytes);
    cJSON *logs = cJSON_AddArrayToObject(root, "logs");
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (!log->selected)
            continue;
        cJSON *one = cJSON_CreateObject();
        cli_add_number(one, "log", log->restored_id != 0 ? log->restored_id : log->entry.log);
        cJSON_AddStringToObject(one, "name", log->entry.name);
        cli_add_number(one, "first_offset", log->oldest_offset);
        cli_add_number(one, "next_offset", log->end_offset);
        cli_add_number(one, "copied_records", log->moved_records);
        cli_add_number(one, "backup_ns", log->copied_ns);
        cJSON_AddBoolToObject(one, "deleted", log->deleted);
        cJSON_AddItemToArray(logs, one);
    }
    cli_put_json(root);
}

void backup_report(const struct backup *backup, const char *summary)
{
    char date[32];
    if (backup->common->json) {
        report_json(backup);
        return;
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
    printf("%s: %s\n", backup->path, summary);
}
