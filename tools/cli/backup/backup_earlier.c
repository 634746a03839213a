/* SPDX-License-Identifier: Apache-2.0
 *
 * The numbered backups in a directory. Each keeps a copy of its manifest, without the lists of
 * chunks.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup/restore_start.h"

static const char *earlier_name(uint64_t number, char name[BACKUP_NAME_BYTES])
{
    (void)snprintf(name, BACKUP_NAME_BYTES, BACKUP_NUMBER_FORMAT, number);
    return name;
}

/* ---- the backups' files ---- */

int backup_number_add(struct backup *backup)
{
    char name[BACKUP_NAME_BYTES];
    backup->number++;
    return backup_save(backup, earlier_name(backup->number, name));
}

/* Call backup_free_logs() in either case. */
static int earlier_load(const struct backup *backup, uint32_t number, struct backup *ret_earlier)
{
    char name[BACKUP_NAME_BYTES];
    *ret_earlier = *backup;
    ret_earlier->logs = NULL;
    ret_earlier->failures = NULL;
    ret_earlier->log_count = ret_earlier->failure_count = 0;
    int exit_code = backup_load(ret_earlier, earlier_name(number, name), backup);
    if (exit_code == CLI_OK &&
        (ret_earlier->number != number || strcmp(ret_earlier->cluster, backup->cluster) != 0))
        return cli_fail(CLI_DAMAGE, LEAT_ECORRUPT, "%s: %s/%s belongs to another run",
                        backup->common->name, backup->path, name);
    return exit_code;
}

int backup_earlier_choose(struct backup *backup, uint64_t number)
{
    struct backup earlier;
    if (backup->number == 0)
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                        "%s: --run: an older release wrote %s, and kept only its last run",
                        backup->common->name, backup->path);
    if (number == 0 || number > backup->number)
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                        "%s: --run is %" PRIu64 ", and %s has the runs 1 to %" PRIu32,
                        backup->common->name, number, backup->path, backup->number);
    int exit_code = earlier_load(backup, (uint32_t)number, &earlier);
    backup_free_logs(backup);
    *backup = earlier;
    return exit_code;
}

int backup_earlier_starts(struct backup *backup, uint64_t until_ns)
{
    struct backup_log *end = backup->logs + backup->log_count;
    bool has_starts = false;
    for (struct backup_log *log = backup->logs; log < end; log++) {
        has_starts |= log->start_offset != 0;
        log->start_offset = log->copied_ns <= until_ns ? log->start_offset : 0;
    }
    int exit_code = CLI_OK;
    for (uint32_t number = 1; has_starts && number <= backup->number && exit_code == CLI_OK;
         number++) {
        struct backup earlier;
        exit_code = earlier_load(backup, number, &earlier);
        for (struct backup_log *log = backup->logs; log < end && exit_code == CLI_OK; log++) {
            const struct backup_log *then = backup_log_at(&earlier, log->entry.log);
            if (then->copied_ns <= until_ns && then->start_offset > log->start_offset)
                log->start_offset = then->start_offset;
        }
        backup_free_logs(&earlier);
    }
    return exit_code;
}

/* ---- completions ---- */

void backup_complete_logs(struct backup *backup)
{
    for (struct backup_log *log = backup->logs; log < backup->logs + backup->log_count; log++) {
        if (log->completion.count == 0)
            continue;
        while (log->chunk_count > 0 && /* of an open end, or of a later copy that failed */
               log->chunks[log->chunk_count - 1].first_offset >= log->end_offset)
            log->chunk_count--;
        backup_log_add_chunk(log, &log->completion);
        log->end_offset = log->next_offset;
        log->has_open_end = false;
        log->last_time_ns = UINT64_MAX;
    }
}

static int earlier_verify(struct backup *earlier, cJSON *list)
{
    cJSON *one = cJSON_CreateObject();
    uint64_t time_ns = earlier->finished_ns, count = 0;
    for (struct backup_log *log = earlier->logs; log < earlier->logs + earlier->log_count; log++) {
        log->selected = log->backup_number == earlier->number;
        log->chunk_count = 0; /* the newest backup has those too */
        count += log->selected;
        time_ns = log->selected ? log->copied_ns : time_ns;
    }
    cli_add_number(one, "run", earlier->number);
    cli_add_number(one, "backup_ns", time_ns);
    cli_add_number(one, "copied_logs", count);
    cli_add_number(one, "failed_logs", earlier->failure_count);
    cJSON_AddItemToArray(list, one);
    return backup_verify(earlier);
}

int backup_earlier_verify(struct backup *backup)
{
    int exit_code = CLI_OK;
    backup->earlier = cJSON_CreateArray();
    for (uint32_t number = 1; number <= backup->number && exit_code == CLI_OK; number++) {
        struct backup earlier;
        exit_code = earlier_load(backup, number, &earlier);
        if (exit_code == CLI_OK)
            exit_code = earlier_verify(&earlier, backup->earlier);
        backup_free_logs(&earlier);
    }
    return exit_code;
}
