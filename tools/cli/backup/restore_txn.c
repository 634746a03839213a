/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: keeps each transaction whole where --until or an open end divides it
 * (docs/internals/backup.md).
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"

#define PROGRESS_RECORDS 1024u
#define GIVE_UP_NS       CLI_SECOND_NS /* the most history that --until drops to keep the offsets */

static int log_scan(struct backup *backup, size_t index, struct backup_marks *marks)
{
    const struct backup_log *log = &backup->logs[index];
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->first_offset};
    struct leat_record record;
    int exit_code = CLI_OK;
    while (reader.offset < log->next_offset && exit_code == CLI_OK) {
        if (reader.offset % PROGRESS_RECORDS == 0)
            backup_progress(backup, "finding transactions in", log, reader.offset,
                            log->next_offset);
        exit_code = cli_interrupted ? CLI_INTERRUPTED : chunk_read(&reader, &record);
        /* A failed copy may have ended within a part. */
        if (exit_code == CLI_OK && reader.traits.part.record_count > 0 &&
            reader.traits.part.record_count <= log->next_offset - record.offset)
            marks_add(marks, &reader.traits.part, index, &record);
    }
    chunk_reader_end(&reader);
    return exit_code;
}

/* Leaves the divided transactions out. False, and no change: that would drop too much. */
static bool ends_lower(struct backup *backup, const struct backup_marks *marks, uint64_t *ends,
                       uint64_t until_ns)
{
    marks_lower(marks, ends, backup->log_count);
    for (size_t i = 0; i < marks->count; i++) {
        const struct backup_mark *mark = &marks->all[i];
        if (mark->offset >= ends[mark->log_index] &&
            mark->offset < backup->logs[mark->log_index].end_offset &&
            mark->time_ns + GIVE_UP_NS < until_ns)
            return false;
    }
    for (size_t i = 0; i < backup->log_count; i++)
        backup->logs[i].end_offset = ends[i];
    return true;
}

static void log_extend(struct backup_log *log, const struct backup_mark *mark)
{
    if (mark->offset != log->end_offset) {
        log->shifts = backup_grow(log->shifts, (log->shift_count + 1) * sizeof(*log->shifts));
        log->shifts[log->shift_count++] = (struct backup_shift){log->end_offset, mark->offset};
    }
    log->end_offset += mark->part.record_count;
}

/* Appends the missing parts of the divided transactions behind each log's end. */
static void ends_complete(struct backup *backup, const struct backup_marks *marks, uint64_t *ends)
{
    for (size_t i = 0; i < backup->log_count; i++)
        ends[i] = backup->logs[i].end_offset;
    for (size_t i = 0; i < marks->count; i++) {
        const struct backup_mark *mark = &marks->all[i];
        if (mark->offset >= ends[mark->log_index] && marks_reach_below(marks, i, ends))
            log_extend(&backup->logs[mark->log_index], mark);
    }
}

static void warn_of_shifts(const struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        uint64_t first = log->shift_count > 0         ? log->shifts[0].restored_offset
                         : log->completion.is_shifted ? log->completion.first_offset
                                                      : UINT64_MAX;
        if (log->selected && first < log->end_offset)
            cli_warn(backup->common,
                     "log '%s': the last %" PRIu64 " records complete transactions of other logs, "
                     "and get lower offsets than they had",
                     log->entry.name, log->end_offset - first);
    }
}

/* A backup that copied only some of the logs has transactions whose other parts were never copied.
 */
static void warn_of_older_logs(const struct backup *backup, const uint64_t *until_ns)
{
    const struct backup_log *newest = NULL;
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected && (!newest || log->copied_ns > newest->copied_ns))
            newest = log;
    }
    for (size_t i = 0; newest && i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected && log->copied_ns < newest->copied_ns &&
            (!until_ns || log->copied_ns < *until_ns))
            cli_warn(backup->common,
                     "log '%s' was copied before log '%s', and may lack its part of later "
                     "transactions, or the input of later records",
                     log->entry.name, newest->entry.name);
    }
}

static int ends_fit(struct backup *backup, const uint64_t *until_ns)
{
    struct backup_marks marks = {0};
    size_t count = 0;
    bool is_divided = until_ns != NULL;
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count; i++) {
        count += backup->logs[i].selected && backup->logs[i].has_parts;
        is_divided |= backup->logs[i].selected && backup->logs[i].has_open_end;
    }
    if (count < 2 || !is_divided)
        return CLI_OK;
    uint64_t *ends = backup_grow(NULL, backup->log_count * sizeof(*ends));
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        ends[i] = backup->logs[i].end_offset;
        if (backup->logs[i].selected && backup->logs[i].has_parts)
            exit_code = log_scan(backup, i, &marks);
    }
    if (exit_code == CLI_OK) {
        marks_link(&marks);
        if (!until_ns || !ends_lower(backup, &marks, ends, *until_ns))
            ends_complete(backup, &marks, ends);
    }
    free(ends);
    free(marks.all);
    return exit_code;
}

int restore_keep_whole(struct backup *backup, const uint64_t *until_ns)
{
    warn_of_older_logs(backup, until_ns);
    int exit_code = ends_fit(backup, until_ns);
    warn_of_shifts(backup);
    return exit_code;
}
