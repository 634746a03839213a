/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses where a backup ends in each log, so that it divides no transaction
 * (docs/internals/backup.md). A round takes the tail of each log. A tail waits for every part that
 * was prepared before it, so a round covers the whole of each transaction that an earlier one saw.
 */
#include <stdlib.h>
#include <string.h>

#include "client/inspect.h"
#include "backup/backup.h"
#include "backup/backup_plan.h"
#include "common/leat_view.h"

#define PLAN_NS (2 * CLI_SECOND_NS) /* then the ends stay open */

/* The arrays have an element for each of the backup's logs. */
struct plan {
    struct backup *backup;
    struct backup_marks marks; /* from the first round's tails on */
    uint64_t *tails;           /* the newest */
    uint64_t *covered;         /* the tails before the current round */
    uint64_t *ends;
    bool *is_named; /* by a marked transaction */
};

static bool is_planned(const struct backup_log *log)
{
    return log->selected && log->plan.exit_code == CLI_OK;
}

static int log_by_id(const void *id, const void *log)
{
    uint32_t wanted = *(const uint32_t *)id;
    uint32_t found = ((const struct backup_log *)log)->entry.log;
    return (wanted > found) - (wanted < found);
}

static void plan_mark(struct plan *plan, size_t index, const struct leat_record *record,
                      const struct leat_txn_info *info)
{
    const struct backup *backup = plan->backup;
    struct backup_part part = {.record_count = info->record_count};
    memcpy(part.id, info->id, sizeof(part.id));
    marks_add(&plan->marks, &part, index, record);
    for (uint32_t i = 0; i < info->log_count; i++) {
        const struct backup_log *log = bsearch(&info->logs[i], backup->logs, backup->log_count,
                                               sizeof(*backup->logs), log_by_id);
        if (log)
            plan->is_named[log - backup->logs] = true;
    }
}

/* What was trimmed needs no mark: the copy reports it or begins behind it. */
static int log_scan(struct plan *plan, size_t index, struct leat_client *client, uint64_t end)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct leat_txn_info info = {0};
    uint64_t part_end = 0;
    int rc = leat_reader_open(client, plan->backup->logs[index].entry.log, LEAT_FROM_OFFSET,
                              plan->tails[index], CLIENT_READ_RAW, &reader);
    if (rc == LEAT_OK)
        leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    while (rc >= 0 && leat_reader_offset(reader) < end && !cli_interrupted) {
        rc = backup_reader_next(reader, &record);
        if (rc == LEAT_OK && record.offset >= part_end && record.offset < end)
            rc = backup_reader_txn(reader, &info);
        if (rc == 1) {
            part_end = info.first_offset + info.record_count;
            plan_mark(plan, index, &record, &info);
        }
        rc = rc == LEAT_ETRIMMED ? LEAT_OK : rc;
    }
    leat_reader_close(reader);
    return rc < 0 ? rc : LEAT_OK;
}

static int log_visit(struct plan *plan, size_t index, bool scans)
{
    const struct cli_common *common = plan->backup->common;
    uint32_t log = plan->backup->logs[index].entry.log;
    uint64_t end = 0;
    cli_about_log = log;
    int exit_code = backup_client_begin(plan->backup);
    struct leat_client *client = plan->backup->client;
    if (exit_code == CLI_OK)
        exit_code = cli_mirror_await(common, client, log);
    if (exit_code == CLI_OK) {
        int rc = cli_ask_end(client, log, LEAT_ACK_DURABLE, NULL, &end);
        if (rc == LEAT_OK && scans && end > plan->tails[index])
            rc = log_scan(plan, index, client, end);
        exit_code = rc == LEAT_OK ? CLI_OK : cli_fail_error(common, rc);
    }
    if (exit_code == CLI_OK)
        plan->tails[index] = end;
    backup_client_end(plan->backup, &plan->backup->logs[index], exit_code);
    return exit_code;
}

/* KF16: an image keeps its end of round 0. The decisions get theirs between rounds 0 and 1. */
static bool is_visited(const struct plan *plan, size_t index, unsigned round)
{
    const struct backup_log *log = &plan->backup->logs[index];
    bool has_end = log->label.role == LEAT_LABEL_IMAGE || backup_holds_decisions(log);
    return is_planned(log) && (round == 0 || (round == 1 && !has_end) || plan->is_named[index]);
}

/* Round 0 visits every log. From round 2 on, only those that a mark names. Newer logs come first,
 * because they may hold offsets into older ones, as a consumer's log does. */
static void plan_round(struct plan *plan, unsigned round)
{
    struct backup *backup = plan->backup;
    int exit_code = CLI_OK;
    memcpy(plan->covered, plan->tails, backup->log_count * sizeof(*plan->tails));
    for (size_t i = backup->log_count; i-- > 0 && !cli_interrupted;) {
        if (!is_visited(plan, i, round))
            continue;
        if (exit_code != CLI_UNREACHABLE)
            exit_code = log_visit(plan, i, round > 0);
        backup->logs[i].plan.exit_code = exit_code;
    }
}

/* The ends are final when all transactions below them are known whole. */
static bool plan_is_closed(struct plan *plan)
{
    marks_link(&plan->marks);
    marks_raise(&plan->marks, plan->ends, plan->backup->log_count);
    for (size_t i = 0; i < plan->backup->log_count; i++) {
        if (plan->ends[i] > plan->covered[i])
            return false;
    }
    return true;
}

static void plan_make(struct plan *plan)
{
    struct backup *backup = plan->backup;
    uint64_t began_ns = backup_now_ns();
    unsigned round = 0;
    bool is_closed = false;
    plan_round(plan, round++);
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        log->plan.settled_offset = plan->tails[i];
        if (is_planned(log) && backup_holds_decisions(log))
            log->plan.exit_code = log_visit(plan, i, true);
    }
    plan_round(plan, round++);
    for (size_t i = 0; i < backup->log_count; i++)
        plan->ends[i] = backup->logs[i].plan.end_offset = plan->tails[i];
    uint64_t search_ns = backup_now_ns();
    do {
        plan_round(plan, round++);
        is_closed = plan_is_closed(plan);
    } while (!is_closed && backup_now_ns() - search_ns < PLAN_NS && !cli_interrupted);
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        log->plan.began_ns = began_ns;
        log->plan.has_open_end = !is_closed;
        log->plan.next_offset = is_closed ? plan->ends[i] : plan->tails[i];
        if (is_closed)
            log->plan.end_offset = plan->ends[i];
    }
}

static void *zeroed(size_t bytes)
{
    return memset(backup_grow(NULL, bytes), 0, bytes);
}

void backup_plan(struct backup *backup, bool is_full)
{
    size_t count = 0;
    for (size_t i = 0; i < backup->log_count; i++) {
        count += is_planned(&backup->logs[i]);
        backup->logs[i].plan.began_ns = 0;
        backup->logs[i].plan.has_open_end = false;
    }
    if (count < (is_full ? 1 : 2)) /* a new log may join a full backup's only one */
        return;
    struct plan plan = {.backup = backup,
                        .tails = zeroed(backup->log_count * sizeof(*plan.tails)),
                        .covered = zeroed(backup->log_count * sizeof(*plan.covered)),
                        .ends = zeroed(backup->log_count * sizeof(*plan.ends)),
                        .is_named = zeroed(backup->log_count * sizeof(*plan.is_named))};
    plan_make(&plan);
    free(plan.marks.all);
    free(plan.tails);
    free(plan.covered);
    free(plan.ends);
    free(plan.is_named);
}
