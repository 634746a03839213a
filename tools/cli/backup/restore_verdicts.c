/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: KF16. Finds the COMMIT markers whose transactions the restored logs may hold only
 * in part, if no cut has stored their decisions (docs/internals/backup.md).
 * Tests: tests/system/backup/test_backup_verdicts.py.
 */
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>

#include "backup/backup.h"

#define PROGRESS_RECORDS 1024u

/* What a producer has in one log, or with `log` NULL in all logs of one backup. */
struct producer {
    int64_t id;
    uint64_t copied_ns;
    const struct backup_log *log;
    uint64_t
        decided; /* 1 + the decision of its last marker; of a backup: of its last settled one */
    uint64_t time_ns; /* of its open transaction's last record, or 0; of a backup: of that marker */
    bool is_doubtful; /* of a backup: that transaction may lack its marker in some log */
    struct producer *next;
};

struct settlement {
    struct backup *backup;
    struct backup_log *decisions; /* NULL: they are not restored */
    uint64_t settled_ns;          /* no later marker is settled */
    bool leaves_open;
    void *tree;
    struct producer *producers;
    bool has_open_batch; /* in the log that is read */
};

static uint64_t skew_before(uint64_t time_ns)
{
    return time_ns > RESTORE_SKEW_NS ? time_ns - RESTORE_SKEW_NS : 0;
}

static void settled_lower(struct settlement *settlement, uint64_t time_ns)
{
    if (settlement->settled_ns > skew_before(time_ns))
        settlement->settled_ns = skew_before(time_ns);
}

bool restore_has_stamps(const struct backup_log *log)
{
    return log->selected && log->has_verdicts && !log->is_added_later;
}

/* Only records of Leat's own transactions lie behind a shift. */
uint64_t restore_unshifted_end(const struct backup_log *log)
{
    return log->shift_count > 0 ? log->shifts[0].restored_offset : log->end_offset;
}

int restore_stamps_visit(struct backup *backup, struct backup_log *log, uint64_t begin,
                         uint64_t end, restore_stamp_visit *visit, void *context)
{
    struct backup_log stored = *log;
    struct chunk_reader reader = {.backup = backup, .log = &stored, .offset = begin};
    struct leat_record record;
    int exit_code = CLI_OK;
    stored.shift_count = stored.abort_count = stored.markers.count = 0;
    while (reader.offset < end && exit_code == CLI_OK) {
        if (reader.offset % PROGRESS_RECORDS == 0)
            backup_progress(reader.backup, "finding transactions in", log, reader.offset, end);
        exit_code = cli_interrupted ? CLI_INTERRUPTED : chunk_read(&reader, &record);
        if (exit_code != CLI_OK || !reader.traits.is_keyed)
            continue;
        const struct leat_stamp stamp = stamp_parse(record.data, record.length);
        if (stamp.flags & STAMP_PROVISIONAL)
            visit(context, log, &record, &stamp);
    }
    chunk_reader_end(&reader);
    return exit_code;
}

/* ---- how far the decisions are settled ---- */

static void note_omitted(void *settlement, struct backup_log *log, const struct leat_record *record,
                         const struct leat_stamp *stamp)
{
    (void)log;
    (void)stamp;
    settled_lower(settlement, record->time_ns);
}

/* The decisions and the images end safely before the first stamp that --until leaves out. */
static int ends_lower(struct settlement *settlement, uint64_t until_ns)
{
    struct backup *backup = settlement->backup;
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (!restore_has_stamps(log))
            continue;
        if (log->next_offset < log->settled_offset) /* an earlier span */
            settled_lower(settlement, until_ns);
        exit_code = restore_stamps_visit(settlement->backup, log, restore_unshifted_end(log),
                                         log->next_offset, note_omitted, settlement);
    }
    for (size_t i = 0;
         i < backup->log_count && exit_code == CLI_OK && settlement->settled_ns < until_ns; i++) {
        struct backup_log *log = &backup->logs[i];
        const struct backup_log *partition = log->selected && log->label.role == LEAT_LABEL_IMAGE
                                                 ? backup_parent(backup, log)
                                                 : NULL;
        if (log == settlement->decisions || (partition && restore_has_stamps(partition)))
            exit_code = restore_cut(backup, log, settlement->settled_ns);
    }
    return exit_code;
}

/* For decisions that end before a partition's backup did. */
static int settle_by_decisions(struct settlement *settlement)
{
    const struct backup_log *log = settlement->decisions;
    uint64_t time_ns = log->entry.created_ns;
    int exit_code = log->end_offset > log->first_offset
                        ? restore_time_at(settlement->backup, log, log->end_offset - 1, &time_ns)
                        : CLI_OK;
    settled_lower(settlement, time_ns);
    return exit_code;
}

static bool is_settled(const struct settlement *settlement, const struct backup_log *log,
                       const struct leat_record *marker)
{
    return marker->offset < log->settled_offset && marker->time_ns <= settlement->settled_ns;
}

/* ---- producers ---- */

static int by_key(const void *left, const void *right)
{
    return memcmp(left, right, offsetof(struct producer, decided));
}

static struct producer *producer_of(struct settlement *settlement, int64_t id,
                                    const struct backup_log *log, bool of_backup)
{
    const struct producer key = {id, log->copied_ns, of_backup ? NULL : log,
                                 .next = settlement->producers};
    struct producer **found = tsearch(&key, &settlement->tree, by_key);
    if (!found)
        exit(cli_fail(CLI_FAILED, LEAT_ENOMEM, "restore: out of memory"));
    if (*found == &key)
        *found = settlement->producers = memcpy(backup_grow(NULL, sizeof(key)), &key, sizeof(key));
    return *found;
}

static void note_stamp(void *context, struct backup_log *log, const struct leat_record *record,
                       const struct leat_stamp *stamp)
{
    struct settlement *settlement = context;
    if (stamp->flags & (LEAT_STAMP_SPLIT | LEAT_STAMP_VOID))
        settlement->has_open_batch = !(stamp->flags & (LEAT_STAMP_LAST | LEAT_STAMP_VOID));
    if (stamp->flags & LEAT_STAMP_TXN)
        producer_of(settlement, stamp->producer, log, false)->time_ns = record->time_ns;
    if (!(stamp->flags & STAMP_ENDS_TXN))
        return;
    struct producer *here = producer_of(settlement, stamp->producer, log, false);
    struct producer *all = producer_of(settlement, stamp->producer, log, true);
    here->decided = stamp->decision + 1;
    here->time_ns = 0;
    if (is_settled(settlement, log, record) && here->decided > all->decided) {
        all->decided = here->decided;
        all->time_ns = record->time_ns;
    }
}

static int log_survey(struct settlement *settlement, struct backup_log *log)
{
    const struct producer *of_earlier_logs = settlement->producers;
    settlement->has_open_batch = false;
    int exit_code = restore_stamps_visit(settlement->backup, log, log->first_offset,
                                         restore_unshifted_end(log), note_stamp, settlement);
    bool is_open = settlement->has_open_batch;
    for (const struct producer *here = settlement->producers; here != of_earlier_logs;
         here = here->next)
        is_open |= here->log && here->time_ns != 0;
    if (exit_code == CLI_OK && is_open && settlement->leaves_open)
        cli_warn(settlement->backup->common,
                 "log '%s' ends within a Kafka transaction or batch: its readers wait there until "
                 "leat-kafka runs",
                 log->entry.name);
    return exit_code;
}

/* An open transaction is a later one if its log has the marker, or if it went on after that. */
static void doubts_find(struct settlement *settlement)
{
    for (const struct producer *here = settlement->producers; here; here = here->next) {
        if (!here->log || here->time_ns == 0)
            continue;
        struct producer *all = producer_of(settlement, here->id, here->log, true);
        all->is_doubtful |=
            here->decided < all->decided && skew_before(here->time_ns) <= all->time_ns;
    }
}

/* ---- the markers ---- */

static bool commit_stands(struct settlement *settlement, const struct backup_log *log,
                          const struct leat_record *record, const struct leat_stamp *stamp)
{
    /* A settled marker with a higher decision is from an earlier history of that log. */
    if (settlement->decisions)
        return stamp->decision < settlement->decisions->end_offset ||
               is_settled(settlement, log, record);
    const struct producer *all = producer_of(settlement, stamp->producer, log, true);
    return stamp->decision < all->decided - all->is_doubtful;
}

void restore_abort_add(struct backup_log *log, uint64_t offset)
{
    size_t count = log->abort_count;
    if ((count & (count + 1)) == 0)
        log->aborts = backup_grow(log->aborts, (2 * count + 1) * sizeof(*log->aborts));
    log->aborts[log->abort_count++] = offset;
}

void restore_warn_of_aborts(const struct backup *backup, const struct backup_log *log,
                            const char *why)
{
    if (log->abort_count > 0)
        cli_warn(backup->common,
                 "log '%s': %zu Kafka transaction%s restored as aborted, from the marker at offset "
                 "%" PRIu64 " on: %s",
                 log->entry.name, log->abort_count, log->abort_count == 1 ? " is" : "s are",
                 log->aborts[0], why);
}

static void judge_marker(void *settlement, struct backup_log *log, const struct leat_record *record,
                         const struct leat_stamp *stamp)
{
    if (stamp->flags == LEAT_STAMP_COMMIT && !commit_stands(settlement, log, record, stamp))
        restore_abort_add(log, record->offset);
}

static int log_judge(struct settlement *settlement, struct backup_log *log)
{
    int exit_code = restore_stamps_visit(settlement->backup, log, log->first_offset,
                                         restore_unshifted_end(log), judge_marker, settlement);
    if (exit_code == CLI_OK)
        restore_warn_of_aborts(settlement->backup, log,
                               settlement->decisions ? "the copy of '" LEAT_DECISIONS_LOG
                                                       "' ends before the commit"
                                                     : "other logs may lack the commit");
    return exit_code;
}

static int logs_each(struct settlement *settlement,
                     int (*step)(struct settlement *, struct backup_log *))
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < settlement->backup->log_count && exit_code == CLI_OK; i++) {
        if (restore_has_stamps(&settlement->backup->logs[i]))
            exit_code = step(settlement, &settlement->backup->logs[i]);
    }
    return exit_code;
}

int restore_settle_verdicts(struct backup *backup, const uint64_t *until_ns, bool leaves_open)
{
    struct settlement settlement = {
        .backup = backup, .settled_ns = UINT64_MAX, .leaves_open = leaves_open};
    uint64_t newest_ns = 0;
    size_t sharers = 0; /* logs that a transaction may span */
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        if (log->selected && backup_holds_decisions(log))
            settlement.decisions = log;
        if (restore_has_stamps(log) && newest_ns < log->copied_ns)
            newest_ns = log->copied_ns;
        sharers += restore_has_stamps(log) || log == settlement.decisions ||
                   (log->selected && log->label.role == LEAT_LABEL_PARTITION);
    }
    if (newest_ns == 0)
        return CLI_OK;
    int exit_code = until_ns && sharers > 1 ? ends_lower(&settlement, *until_ns) : CLI_OK;
    if (exit_code == CLI_OK && settlement.decisions &&
        (until_ns || settlement.decisions->copied_ns < newest_ns))
        exit_code = settle_by_decisions(&settlement);
    if (exit_code == CLI_OK)
        exit_code = logs_each(&settlement, log_survey);
    doubts_find(&settlement);
    if (exit_code == CLI_OK && sharers > 1)
        exit_code = logs_each(&settlement, log_judge);
    tdestroy(settlement.tree, free);
    return exit_code;
}
