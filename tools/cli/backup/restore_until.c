/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore --until: which logs existed at a point in time, and which records they had.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"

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

enum wish { WISH_NONE, WISH_IMPLIED, WISH_NAMED };

/* A name stands for every log that has had it. A number stands for one log. */
static enum wish wish_for(const struct backup *backup, const struct backup_log *log)
{
    enum wish wish = WISH_NONE;
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *other = &backup->logs[i];
        if (!other->selected ||
            (other != log && (other->selected_by_id || !have_one_name(log, other))))
            continue;
        if (!other->is_implied)
            return WISH_NAMED;
        wish = WISH_IMPLIED;
    }
    return wish;
}

static int log_fit(struct backup *backup, const struct backup_log *log, uint64_t until_ns,
                   enum fit *ret_fit)
{
    uint64_t first_ns = UINT64_MAX;
    if (log->entry.created_ns <= until_ns) {
        *ret_fit = log->deleted_ns != 0 && log->deleted_ns <= until_ns ? FIT_DELETED : FIT_EXISTED;
        return CLI_OK;
    }
    int exit_code = log->chunk_count > 0
                        ? restore_time_at(backup, log, log->chunks[0].first_offset, &first_ns)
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

/* ---- topics ---- */

static struct backup_log *marker_selected(struct backup *backup, const char *topic)
{
    for (size_t i = backup->log_count; i-- > 0;) {
        if (backup->logs[i].selected && topic_marker_count(&backup->logs[i].entry, topic) > 0)
            return &backup->logs[i];
    }
    return NULL;
}

/* A restore created this marker after the time, and it has no record to show an earlier origin. Its
 * partitions do. The marker and any empty partition are selected with them. */
static void topic_revive(struct backup *backup, const enum fit *fits, size_t marker,
                         const char *topic, uint32_t count)
{
    size_t end = marker + 1;
    bool is_restored = false;
    for (; end < backup->log_count && topic_marker_count(&backup->logs[end].entry, topic) == 0;
         end++)
        is_restored |= backup->logs[end].selected && fits[end] == FIT_RESTORED &&
                       leat_partition_parse(backup->logs[end].entry.name, topic) < count;
    for (size_t i = marker; i < end && is_restored; i++) {
        struct backup_log *log = &backup->logs[i];
        if (i == marker || (fits[i] == FIT_LATER && is_best(backup, fits, i) &&
                            leat_partition_parse(log->entry.name, topic) < count)) {
            log->selected = true;
            log->skipped = NULL;
        }
    }
}

/* Leaves one marker for the topic of logs[index], and only that marker's partitions. */
static int topic_fit(struct backup *backup, const enum fit *fits, size_t index)
{
    struct backup_log *log = &backup->logs[index];
    char topic[LEAT_LOG_NAME_BYTES];
    if (fits[index] == FIT_UNWANTED || topic_of_marker(&log->entry, topic) == 0)
        return CLI_OK;
    for (size_t i = backup->log_count; i-- > 0 && !marker_selected(backup, topic);) {
        uint32_t count = topic_marker_count(&backup->logs[i].entry, topic);
        if (fits[i] == FIT_LATER && count > 0)
            topic_revive(backup, fits, i, topic, count);
    }
    const struct backup_log *newest = marker_selected(backup, topic);
    if (!newest)
        return log->is_implied ? cli_fail(CLI_FAILED, LEAT_ENOLOG,
                                          "restore: topic '%s' did not exist at --until", topic)
                               : CLI_OK;
    if (log->selected && log != newest && log->deleted) {
        log->selected = false;
        log->skipped = "another topic had its name at --until";
    }
    uint32_t count = topic_marker_count(&newest->entry, topic);
    for (size_t i = 0; i < backup->log_count; i++) {
        uint32_t number = leat_partition_parse(backup->logs[i].entry.name, topic);
        if (backup->logs[i].is_implied && number >= count && number != UINT32_MAX)
            backup->logs[i].selected = false;
    }
    return CLI_OK;
}

/* A topic that has grown since the time keeps its number of partitions. The added ones are empty.
 */
static void added_partitions_select(struct backup *backup, const enum fit *fits)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        const struct backup_log *topic = backup_parent(backup, log);
        if (fits[i] != FIT_LATER || log->selected || log->label.role != LEAT_LABEL_PARTITION ||
            !topic || !is_best(backup, fits, i))
            continue;
        struct backup_log *image = backup_image(backup, log);
        log->selected = log->is_added_later = true;
        log->skipped = NULL;
        if (image)
            image->is_added_later = true;
    }
}

/* A restored service's other logs need not have a record from before the time. */
static void service_fit(const struct backup *backup, enum fit *fits, size_t commands)
{
    const struct backup_log *marker = &backup->logs[commands - 1];
    char topic[LEAT_TITLE_BYTES], stem[LEAT_NAME_BYTES];
    unsigned part = 1;
    for (size_t i = commands; i < backup->log_count && backup_service_topic(marker, part, topic);
         i++) {
        leat_name_stem(topic, stem);
        if (leat_partition_parse(backup->logs[i].entry.name, stem) != 0)
            continue;
        fits[i] = fits[i] == FIT_LATER ? FIT_RESTORED : fits[i];
        part++;
    }
}

int restore_select_at(struct backup *backup, bool has_names, uint64_t until_ns)
{
    enum fit *fits = backup_grow(NULL, backup->log_count * sizeof(*fits));
    enum wish *wishes = backup_grow(NULL, backup->log_count * sizeof(*wishes));
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count; i++) {
        fits[i] = FIT_UNWANTED;
        wishes[i] = has_names ? wish_for(backup, &backup->logs[i]) : WISH_IMPLIED;
        if (exit_code == CLI_OK && wishes[i] != WISH_NONE)
            exit_code = log_fit(backup, &backup->logs[i], until_ns, &fits[i]);
    }
    for (size_t i = 1; i < backup->log_count; i++) {
        if (fits[i] >= FIT_RESTORED &&
            backup_service_flag(&backup->logs[i]) == LEAT_LABEL_COMMANDS &&
            backup->logs[i].label.role == LEAT_LABEL_PARTITION)
            service_fit(backup, fits, i);
    }
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (fits[i] == FIT_UNWANTED)
            continue;
        bool has_name = is_best(backup, fits, i);
        if (fits[i] == FIT_LATER && has_name && wishes[i] == WISH_NAMED)
            exit_code = cli_fail(CLI_FAILED, LEAT_ENOLOG,
                                 "restore: log '%s' was created after --until: give a later time",
                                 log->entry.name);
        else if (fits[i] == FIT_LATER)
            log->skipped = "it was created after --until";
        else if (!has_name)
            log->skipped = "another log had its name at --until";
        else if (fits[i] == FIT_DELETED && wishes[i] != WISH_NAMED)
            log->skipped = "it was deleted before --until";
        log->selected = !log->skipped;
    }
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++)
        exit_code = topic_fit(backup, fits, i);
    added_partitions_select(backup, fits);
    backup_select_images(backup);
    free(wishes);
    free(fits);
    return exit_code;
}

/* ---- records ---- */

/* The earliest time whose state the span holds. */
static int span_begin(struct backup *backup, const struct backup_log *log,
                      const struct backup_span *span, uint64_t *ret_time_ns)
{
    if (span->first_offset < span->end_offset)
        return restore_time_at(backup, log, span->first_offset, ret_time_ns);
    *ret_time_ns = span->copied_ns;
    return CLI_OK;
}

/* Goes back to the span that holds the time. Older offsets only make a consumer repeat records,
 * unless they were committed with its output. */
static int span_choose(struct backup *backup, struct backup_log *log, uint64_t until_ns)
{
    struct backup_span span = {log->first_offset, log->end_offset, log->copied_ns};
    char dates[2][32];
    for (size_t left = log->earlier_count; left > 0; left--) {
        uint64_t begin_ns = 0;
        int exit_code = span_begin(backup, log, &span, &begin_ns);
        if (exit_code != CLI_OK || begin_ns <= until_ns)
            return exit_code;
        span = log->earlier[left - 1];
        if (span.copied_ns < until_ns && (log->has_parts || !backup_holds_offsets(log)))
            return cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                            "restore: log '%s': the records between %s and %s were trimmed before "
                            "they were copied: give another --until, or choose other logs",
                            log->entry.name, cli_date_text(span.copied_ns, dates[0]),
                            cli_date_text(begin_ns, dates[1]));
        log->first_offset = span.first_offset;
        log->end_offset = span.end_offset;
        log->copied_ns = span.copied_ns;
        log->next_offset = backup_log_reach(log, span.first_offset);
        log->last_time_ns = UINT64_MAX;
        log->decisions.are_known = false;
    }
    return CLI_OK;
}

/* Records that the cluster trimmed later still existed then, so all of the backup counts. */
int restore_cut(struct backup *backup, struct backup_log *log, uint64_t until_ns)
{
    if (log->is_added_later) {
        log->first_offset = log->oldest_offset = log->end_offset = 0;
        return CLI_OK;
    }
    int exit_code = span_choose(backup, log, until_ns);
    if (exit_code != CLI_OK)
        return exit_code;
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->first_offset};
    struct leat_record record;
    char date[32];
    uint64_t copied_end = log->end_offset;
    log->oldest_offset = log->first_offset;
    while (log->last_time_ns > until_ns && reader.offset < log->end_offset && exit_code == CLI_OK) {
        exit_code = chunk_read(&reader, &record);
        if (exit_code == CLI_OK && record.time_ns > until_ns)
            log->end_offset = record.offset;
    }
    chunk_reader_end(&reader);
    /* A copy may hold records of after copied_ns, which is when its backup began. */
    if (log->copied_ns < until_ns && log->end_offset == copied_end)
        cli_warn(backup->common, "the backup of log '%s' ends at %s, before --until",
                 log->entry.name, cli_date_text(log->copied_ns, date));
    if (exit_code == CLI_OK && log->first_offset > 0 && log->end_offset == log->first_offset)
        cli_warn(backup->common, "the backup of log '%s' has no record before --until",
                 log->entry.name);
    return exit_code;
}
