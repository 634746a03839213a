/* SPDX-License-Identifier: Apache-2.0
 *
 * See restore_start.h.
 */
#include "backup/restore_start.h"

/* A compacted partition must begin where its image ends. */
int restore_omit_deleted(struct backup *backup)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        uint64_t end = log->markers.count > 0 ? log->markers.first_offset : log->end_offset;
        if (log->start_offset > end)
            log->start_offset = end;
        if (!log->selected || log->start_offset <= log->oldest_offset || backup_is_compacted(log))
            continue;
        if (log->start_offset == end)
            log->oldest_offset = end;
        else
            exit_code = backup_begin_at(backup, log, log->start_offset);
    }
    return exit_code;
}

int restore_start_offset(const struct backup *backup, const struct backup_log *log)
{
    char why[256] = "";
    if (log->start_offset == 0 || log->found.has_other_commits)
        return CLI_OK;
    int rc = leat_trim(backup->common->socket, log->restored_id,
                       log->start_offset | LEAT_TRIM_OFFSET, why, sizeof(why));
    return rc == LEAT_OK ? CLI_OK
                         : cli_fail(cli_exit_for(rc), rc, "restore: cannot trim log '%s': %s",
                                    log->entry.name, why[0] ? why : leat_error_text(rc));
}
