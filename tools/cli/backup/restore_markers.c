/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: BK7. Ends every Kafka transaction and batch that is open at a restored log's end.
 * A producer's transactions follow each other, so their decisions order them.
 * Tests: tests/apps/kafka/test_cut.py.
 */
#include <search.h>
#include <stdlib.h>

#include "backup/backup.h"

/* What a producer has in one log, or with `log` NULL in all. */
struct producer {
    int64_t id;
    struct backup_log *log;
    struct producer *next;

    bool is_open;             /* at the restored end */
    struct leat_stamp ending; /* the marker of that transaction; flags 0: it has none */
    uint64_t omitted_ns;      /* of the first left-out record since its last marker; 0: none */

    uint64_t decided_end; /* of all: the decisions below were made in the restored time */
    uint64_t whole_end;   /* of all: the transactions below lack no record */
};

struct closing {
    struct backup *backup;
    uint64_t until_ns;
    uint64_t least_end, most_end; /* for the log of the decisions */
    void *tree;
    struct producer *producers;
    bool has_open_batch; /* in the log that is read */
};

static int by_key(const void *left, const void *right)
{
    return memcmp(left, right, offsetof(struct producer, next));
}

static struct producer *producer_of(struct closing *closing, int64_t id, struct backup_log *log)
{
    const struct producer key = {id, log, closing->producers, .whole_end = UINT64_MAX};
    struct producer **found = tsearch(&key, &closing->tree, by_key);
    if (!found)
        exit(cli_fail(CLI_FAILED, LEAT_ENOMEM, "restore: out of memory"));
    if (*found == &key)
        *found = closing->producers = memcpy(backup_grow(NULL, sizeof(key)), &key, sizeof(key));
    return *found;
}

/* ---- what the backup knows ---- */

static void note_decided(struct closing *closing, const struct leat_stamp *marker)
{
    struct producer *all = producer_of(closing, marker->producer, NULL);
    if (all->decided_end <= marker->decision)
        all->decided_end = marker->decision + 1;
}

static void note_restored(void *context, struct backup_log *log, const struct leat_record *record,
                          const struct leat_stamp *stamp)
{
    struct closing *closing = context;
    if (stamp->flags & (LEAT_STAMP_SPLIT | LEAT_STAMP_VOID))
        closing->has_open_batch = !(stamp->flags & (LEAT_STAMP_LAST | LEAT_STAMP_VOID));
    if (!(stamp->flags & (LEAT_STAMP_TXN | STAMP_ENDS_TXN)))
        return;
    struct producer *here = producer_of(closing, stamp->producer, log);
    here->is_open = (stamp->flags & LEAT_STAMP_TXN) != 0;
    if (stamp->flags & LEAT_STAMP_FIRST)
        here->ending.epoch = stamp->epoch;
    if (stamp->flags != LEAT_STAMP_COMMIT)
        return;
    note_decided(closing, stamp);
    if (record->time_ns + RESTORE_SKEW_NS > closing->until_ns &&
        closing->least_end <= stamp->decision)
        closing->least_end = stamp->decision + 1;
}

static void note_later_marker(struct closing *closing, struct backup_log *log,
                              const struct leat_stamp *marker)
{
    struct producer *here = producer_of(closing, marker->producer, log);
    struct producer *all = producer_of(closing, marker->producer, NULL);
    if (here->ending.flags == 0) {
        here->ending.flags = marker->flags;
        here->ending.decision = marker->decision;
    }
    if (here->omitted_ns != 0 && marker->flags == LEAT_STAMP_COMMIT) {
        if (all->whole_end > marker->decision)
            all->whole_end = marker->decision;
        if (here->omitted_ns - RESTORE_SKEW_NS < closing->until_ns &&
            closing->most_end > marker->decision)
            closing->most_end = marker->decision;
    }
    here->omitted_ns = 0;
}

static void note_omitted(void *context, struct backup_log *log, const struct leat_record *record,
                         const struct leat_stamp *stamp)
{
    if (stamp->flags & STAMP_ENDS_TXN)
        note_later_marker(context, log, stamp);
    if (!(stamp->flags & LEAT_STAMP_TXN))
        return;
    struct producer *here = producer_of(context, stamp->producer, log);
    here->omitted_ns = here->omitted_ns != 0 ? here->omitted_ns : record->time_ns;
}

static void marker_add(struct backup_log *log, struct leat_stamp stamp)
{
    struct backup_markers *markers = &log->markers;
    markers->all = backup_grow(markers->all, (markers->count + 1) * sizeof(stamp));
    markers->all[markers->count++] = stamp;
    markers->first_offset = log->end_offset;
}

static int log_survey(struct closing *closing, struct backup_log *log, bool knows_outcomes)
{
    uint64_t end = restore_unshifted_end(log);
    closing->has_open_batch = false;
    int exit_code =
        restore_stamps_visit(closing->backup, log, log->first_offset, end, note_restored, closing);
    if (closing->has_open_batch)
        marker_add(log, (struct leat_stamp){.flags = LEAT_STAMP_VOID});
    if (exit_code != CLI_OK || !knows_outcomes)
        return exit_code;
    exit_code =
        restore_stamps_visit(closing->backup, log, end, log->settled_offset, note_omitted, closing);
    for (size_t i = 0; i < log->decisions.count; i++) {
        note_later_marker(closing, log, &log->decisions.commits[i]);
        if (closing->until_ns >= log->copied_ns)
            note_decided(closing, &log->decisions.commits[i]);
    }
    return exit_code;
}

/* ---- the verdicts ---- */

/* The leaders' clocks differ. The groups' offsets in the decisions must follow the markers. */
static void decisions_fit(const struct closing *closing, struct backup_log *log)
{
    if (log->end_offset < closing->least_end && closing->least_end <= log->settled_offset)
        log->end_offset = closing->least_end;
    if (log->end_offset > closing->most_end && closing->most_end >= log->oldest_offset)
        log->end_offset = closing->most_end;
}

static void judge_marker(void *context, struct backup_log *log, const struct leat_record *record,
                         const struct leat_stamp *stamp)
{
    if (stamp->flags == LEAT_STAMP_COMMIT &&
        stamp->decision >= producer_of(context, stamp->producer, NULL)->whole_end)
        restore_abort_add(log, record->offset);
}

/* True if some restored COMMIT marker may lack a record. */
static bool markers_choose(struct closing *closing, const struct backup_log *decisions)
{
    bool has_divided = false;
    for (const struct producer *here = closing->producers; here; here = here->next) {
        has_divided |= here->decided_end > here->whole_end;
        if (!here->is_open)
            continue;
        const struct producer *all = producer_of(closing, here->id, NULL);
        uint64_t decision = here->ending.decision;
        bool commits =
            here->ending.flags == LEAT_STAMP_COMMIT && decision < all->whole_end &&
            (decision < all->decided_end || (decisions && decision < decisions->end_offset));
        marker_add(here->log,
                   (struct leat_stamp){.flags = commits ? LEAT_STAMP_COMMIT : LEAT_STAMP_ABORT,
                                       .producer = here->id,
                                       .epoch = here->ending.epoch,
                                       .decision = commits ? decision : 0});
    }
    return has_divided;
}

/* The markers get the last record's timestamp, so that a repeated restore makes the same ones. */
static int log_close(struct closing *closing, struct backup_log *log, bool has_divided)
{
    struct backup *backup = closing->backup;
    int exit_code = CLI_OK;
    if (has_divided) {
        exit_code = restore_stamps_visit(backup, log, log->first_offset, restore_unshifted_end(log),
                                         judge_marker, closing);
        restore_warn_of_aborts(backup, log, "--until leaves out one of its records");
    }
    if (exit_code == CLI_OK && log->markers.count > 0)
        exit_code = restore_time_at(backup, log, log->end_offset - 1, &log->markers.time_ns);
    log->end_offset += log->markers.count;
    return exit_code;
}

static bool has_kafka(const struct client_catalogue *catalogue)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (strcmp(catalogue->entries[i].name, LEAT_DECISIONS_LOG) == 0)
            return true;
    }
    return false;
}

/* Unknown outcomes are left to the first gateway, unless the cluster keeps producers of its own. */
int restore_end_transactions(struct backup *backup, const struct client_catalogue *target,
                             const uint64_t *until_ns)
{
    struct closing closing = {backup, until_ns ? *until_ns : UINT64_MAX, .most_end = UINT64_MAX};
    struct backup_log *decisions = NULL, *end = backup->logs + backup->log_count;
    bool knows_outcomes = true;
    for (struct backup_log *log = backup->logs; log < end; log++)
        decisions = log->selected && backup_holds_decisions(log) ? log : decisions;
    for (const struct backup_log *log = backup->logs; log < end; log++)
        knows_outcomes &=
            !restore_has_stamps(log) ||
            (log->decisions.are_known && (!decisions || decisions->copied_ns == log->copied_ns));
    bool leaves_open = !knows_outcomes && (decisions || !has_kafka(target));
    int exit_code =
        knows_outcomes ? CLI_OK : restore_settle_verdicts(backup, until_ns, leaves_open);
    if (leaves_open)
        return exit_code;
    for (struct backup_log *log = backup->logs; log < end && exit_code == CLI_OK; log++)
        exit_code = restore_has_stamps(log) ? log_survey(&closing, log, knows_outcomes) : CLI_OK;
    if (decisions)
        decisions_fit(&closing, decisions);
    bool has_divided = markers_choose(&closing, decisions);
    for (struct backup_log *log = backup->logs; log < end && exit_code == CLI_OK; log++)
        exit_code = restore_has_stamps(log) ? log_close(&closing, log, has_divided) : CLI_OK;
    tdestroy(closing.tree, free);
    return exit_code;
}
