/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: refuses to restore records that their log's retention would delete at once.
 */
#include <inttypes.h>

#include "backup/backup.h"
#include "base/compare.h"

#define CHOICE "add --no-retention to keep them, or --apply-retention to let them go"

/* A compacted topic's age limit is a setting of the topic, and the keeper applies it. */
static uint64_t age_limit_ns(const struct backup *backup, const struct backup_log *log)
{
    const struct backup_log *topic =
        log->label.role == LEAT_LABEL_IMAGE ? backup_parent(backup, log) : log;
    if (!topic || !backup_is_compacted(topic))
        return log->entry.retention_ns;
    topic = backup_parent(backup, topic);
    return topic ? leat_title_setting(&topic->title, LEAT_SETTING_EXPIRE_NS, 0) : 0;
}

/* Of the records' data from `first` on. It reads them only if their chunks exceed `limit_bytes`. */
static int exceeds(struct backup *backup, const struct backup_log *log, uint64_t first,
                   uint64_t limit_bytes, bool *ret_exceeds)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = first};
    struct leat_record record;
    uint64_t most_bytes = 0, bytes = 0;
    int exit_code = CLI_OK;
    for (const struct backup_chunk *at = log->chunks; at < log->chunks + log->chunk_count; at++) {
        if (at->first_offset + at->count > first && at->first_offset < log->end_offset)
            most_bytes += at->bytes;
    }
    while (most_bytes > limit_bytes && bytes <= limit_bytes && reader.offset < log->end_offset) {
        exit_code = cli_interrupted ? CLI_INTERRUPTED : chunk_read(&reader, &record);
        if (exit_code != CLI_OK)
            break;
        bytes += record.length;
    }
    chunk_reader_end(&reader);
    *ret_exceeds = bytes > limit_bytes;
    return exit_code;
}

static int log_check(struct backup *backup, const struct backup_log *log)
{
    const struct leat_log_entry *entry = &log->entry;
    const uint64_t first = larger(log->oldest_offset, log->found.next_offset);
    const uint64_t age_ns = age_limit_ns(backup, log), now_ns = backup_now_ns();
    char limit[LEAT_AMOUNT_BYTES], date[32];
    uint64_t first_ns = now_ns;
    bool is_large = false;
    if (first >= log->end_offset)
        return CLI_OK;
    int exit_code = age_ns != 0 ? restore_time_at(backup, log, first, &first_ns) : CLI_OK;
    if (exit_code == CLI_OK && first_ns < now_ns && now_ns - first_ns > age_ns)
        return cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                        "restore: log '%s' has records from %s, which are past its retention of "
                        "%s and would be deleted at once: " CHOICE,
                        entry->name, cli_date_text(first_ns, date),
                        leat_duration_text(age_ns, limit));
    /* A log may exceed its retention_bytes by less than a segment. */
    if (exit_code == CLI_OK && entry->retention_bytes != 0)
        exit_code = exceeds(
            backup, log, first,
            larger(entry->retention_bytes, entry->retention_bytes + entry->segment_bytes - 1),
            &is_large);
    if (exit_code != CLI_OK || !is_large)
        return exit_code;
    return cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                    "restore: the oldest records of log '%s' are past its retention of %s, and "
                    "would be deleted at once: " CHOICE,
                    entry->name, leat_size_text(entry->retention_bytes, limit));
}

int restore_check_retention(struct backup *backup)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        const struct backup_log *log = &backup->logs[i];
        /* These keep what their state needs. */
        bool trims_itself =
            backup_holds_offsets(log) || (backup_service_flag(log) & ~(unsigned)LEAT_LABEL_OUTPUT);
        if (log->selected && !log->keeps_settings && !trims_itself)
            exit_code = log_check(backup, log);
    }
    return exit_code;
}
