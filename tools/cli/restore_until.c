/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore --until: which logs existed at a point in time, and which records they had.
 */
#include <stdlib.h>
#include <string.h>

#include "backup.h"

/* How well a log fits the time. Of the logs with one name, the best is restored. */
enum fit {
    FIT_UNWANTED,
    FIT_LATER,    /* it was created later, and has no earlier record */
    FIT_DELETED,  /* a backup had found it deleted by then */
    FIT_RESTORED, /* a later restore created it, with earlier records */
    FIT_EXISTED,
};

int restore_time_at(struct backup *backup, const struct backup_log *log, uint64_t offset,
                    uint64_t *ret_time_ns)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = offset};
    struct leat_record record;
    int exit_code = chunk_read(&reader, &record);
    if (exit_code == CLI_OK)
        *ret_time_ns = record.time_ns;
    chunk_reader_end(&reader);
    return exit_code;
}

static bool have_one_name(const struct backup_log *log, const struct backup_log *other)
{
    return strcmp(log->entry.name, other->entry.name) == 0;
}

/* A name stands for every log that has had it. A number stands for one log. */
static bool is_named(const struct backup *backup, const struct backup_log *log)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *other = &backup->logs[i];
        if (other->selected && !other->selected_by_id && have_one_name(log, other))
            return true;
    }
    return log->selected;
}

static int log_fit(struct backup *backup, const struct backup_log *log, uint64_t until_ns,
                   enum fit *ret_fit)
{
    uint64_t first_ns = UINT64_MAX;
    if (log->entry.created_ns <= until_ns) {
        *ret_fit = log->deleted_ns != 0 && log->deleted_ns <= until_ns ? FIT_DELETED : FIT_EXISTED;
        return CLI_OK;
    }
    int exit_code = log->end_offset > log->first_offset
                        ? restore_time_at(backup, log, log->first_offset, &first_ns)
                        : CLI_OK;
    if (exit_code == CLI_OK)
        *ret_fit = first_ns <= until_ns ? FIT_RESTORED : FIT_LATER;
    return exit_code;
}

/* Between equal fits the newer log wins: the older one was deleted before it was created. */
static bool is_best(const struct backup *backup, const enum fit *fits, size_t index)
{
    const struct backup_log *log = &backup->logs[index];
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *other = &backup->logs[i];
        if (have_one_name(log, other) &&
            (fits[i] > fits[index] ||
             (fits[i] == fits[index] && other->entry.created_ns > log->entry.created_ns)))
            return false;
    }
    return true;
}

int restore_select_at(struct backup *backup, bool has_names, uint64_t until_ns)
{
    enum fit *fits = backup_grow(NULL, backup->log_count * sizeof(*fits));
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count; i++) {
        fits[i] = FIT_UNWANTED;
        if (exit_code == CLI_OK && (!has_names || is_named(backup, &backup->logs[i])))
            exit_code = log_fit(backup, &backup->logs[i], until_ns, &fits[i]);
    }
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (fits[i] == FIT_UNWANTED)
            continue;
        bool has_name = is_best(backup, fits, i);
        if (fits[i] == FIT_LATER && has_name && has_names)
            exit_code = cli_fail(CLI_FAILED, LEAT_ENOLOG,
                                 "restore: log '%s' was created after --until: give a later time",
                                 log->entry.name);
        else if (fits[i] == FIT_LATER)
            log->skipped = "it was created after --until";
        else if (!has_name)
            log->skipped = "another log had its name at --until";
        else if (fits[i] == FIT_DELETED && !has_names)
            log->skipped = "it was deleted before --until";
        log->selected = !log->skipped;
    }
    free(fits);
    return exit_code;
}

/* Records that the cluster trimmed later still existed then, so all of the backup counts. */
int restore_cut(struct backup *backup, struct backup_log *log, uint64_t until_ns)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->first_offset};
    struct leat_record record;
    int exit_code = CLI_OK;
    char date[32];
    log->oldest_offset = log->first_offset;
    if (log->copied_ns < until_ns)
        cli_warn(backup->common, "the backup of log '%s' ends at %s, before --until",
                 log->entry.name, cli_date_text(log->copied_ns, date));
    while (log->last_time_ns > until_ns && reader.offset < log->end_offset && exit_code == CLI_OK) {
        exit_code = chunk_read(&reader, &record);
        if (exit_code == CLI_OK && record.time_ns > until_ns)
            log->end_offset = record.offset;
    }
    chunk_reader_end(&reader);
    if (exit_code == CLI_OK && log->first_offset > 0 && log->end_offset == log->first_offset)
        cli_warn(backup->common, "the backup of log '%s' has no record before --until",
                 log->entry.name);
    return exit_code;
}
