/* SPDX-License-Identifier: Apache-2.0
 *
 * See backup_gaps.h.
 */
#include "backup/backup_gaps.h"

#include <inttypes.h>

/* The records between the span that begins at `first_offset` and the one before it. */
static uint64_t gap_before(const struct backup_log *log, uint64_t first_offset)
{
    for (size_t i = log->earlier_count; i-- > 0;) {
        const struct backup_span *span = &log->earlier[i];
        if (span->first_offset < first_offset && span->end_offset <= first_offset)
            return first_offset - span->end_offset;
    }
    return 0;
}

void backup_gaps_count_all(struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        log->missed_records = gap_before(log, log->first_offset);
        for (size_t j = 1; j < log->earlier_count; j++)
            log->missed_records += gap_before(log, log->earlier[j].first_offset);
    }
}

void backup_gaps_count_restored(struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        if (!log->keeps_settings && log->oldest_offset == log->first_offset)
            log->missed_records = gap_before(log, log->first_offset);
    }
}

/* Later records stand for the trimmed ones: a snapshot, a commit or an image. */
static bool is_superseded(const struct backup_log *log)
{
    return log->is_service || (log->label.flags & LEAT_LABEL_COMMANDS) || backup_holds_state(log) ||
           backup_holds_offsets(log) || backup_is_compacted(log) ||
           log->label.role == LEAT_LABEL_IMAGE;
}

size_t backup_gaps_report(const struct backup *backup)
{
    size_t count = 0;
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (!log->selected || log->missed_records == 0 || is_superseded(log))
            continue;
        count++;
        cli_warn(backup->common,
                 "log '%s': %" PRIu64 " records were trimmed before they were copied: the backup "
                 "continues at offset %" PRIu64,
                 log->entry.name, log->missed_records, log->first_offset);
    }
    return count;
}
