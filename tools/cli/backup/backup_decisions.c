/* SPDX-License-Identifier: Apache-2.0
 *
 * BK7: replays kafka-state up to the cut with leat-kafka's own state machine, and gives each
 * partition the commits that may lack their marker there. Tests: tests/apps/kafka/test_cut.py.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/backup.h"
#include "backup/service_records.h"
#include "state/state.h"

struct replay {
    struct backup *backup;
    uint64_t first_offset;
    bool is_service;
    struct service_manifest manifest; /* its seals follow the replay */
    struct gateway_buffer snapshot;
    struct state state;
};

static int records_visit(struct replay *replay, enum leat_from from,
                         int (*visit)(struct replay *, const struct leat_record *))
{
    const struct leat_cut_row *row = &replay->backup->decisions->row;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = cut_reader_open(replay->backup->client, row->log_id, row->start_pos, from,
                             replay->manifest.offset, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < row->end_offset) {
        rc = backup_reader_next(reader, &record);
        if (rc == LEAT_OK && record.offset < row->end_offset)
            rc = visit(replay, &record);
    }
    leat_reader_close(reader);
    return rc;
}

static struct blob body_of(const struct leat_record *record)
{
    return (struct blob){(const uint8_t *)record->data + sizeof(struct service_head),
                         record->length - sizeof(struct service_head)};
}

static int visit_manifest(struct replay *replay, const struct leat_record *record)
{
    if (replay->first_offset > record->offset)
        replay->first_offset = record->offset;
    replay->is_service |= backup_is_service_record(record);
    service_manifest_note(record, replay->first_offset, &replay->manifest);
    return LEAT_OK;
}

static int visit_chunk(struct replay *replay, const struct leat_record *record)
{
    const struct service_head head = service_head_of(record);
    if (head.kind == SERVICE_CHUNK && head.writer == replay->manifest.head.writer &&
        head.snapshot == replay->manifest.head.snapshot)
        buffer_put(&replay->snapshot, body_of(record).bytes, body_of(record).length);
    return LEAT_OK;
}

static int visit_command(struct replay *replay, const struct leat_record *record)
{
    const struct service_head head = service_head_of(record);
    struct service_manifest *known = &replay->manifest;
    struct outcome outcome;
    if (head.kind == SERVICE_SEAL)
        known->seals[known->seal_count++ % SERVICE_SEALS] = head.writer;
    bool counts =
        head.kind == SERVICE_COMMAND && known->seal_count - head.snapshot <= SERVICE_SEALS;
    for (uint64_t i = head.snapshot; counts && i < known->seal_count; i++)
        counts = known->seals[i % SERVICE_SEALS] != head.writer;
    return counts ? state_apply(&replay->state, body_of(record), (int64_t)record->offset,
                                (int64_t)(record->time_ns / 1000000), &outcome)
                  : LEAT_OK;
}

/* LEAT_ENOTFOUND: the log is not leat-kafka's. */
static int replay_run(struct replay *replay)
{
    const struct backup *backup = replay->backup;
    int rc = cut_await(&backup->cut, backup->client, backup->decisions);
    if (rc == LEAT_OK)
        rc = records_visit(replay, LEAT_FROM_START, visit_manifest);
    if (rc != LEAT_OK || !replay->is_service)
        return rc == LEAT_OK ? LEAT_ENOTFOUND : rc;
    if (replay->manifest.head.kind == 0)
        rc = replay->first_offset == 0 ? LEAT_OK : LEAT_ECORRUPT;
    else if ((rc = records_visit(replay, LEAT_FROM_OFFSET, visit_chunk)) == LEAT_OK)
        rc = state_load(&replay->state,
                        (struct blob){replay->snapshot.bytes, replay->snapshot.length});
    return rc == LEAT_OK ? records_visit(replay, LEAT_FROM_OFFSET, visit_command) : rc;
}

static void commits_find(const struct state *state, struct backup_log *log)
{
    char topic[LEAT_UUID_TEXT_BYTES], key[LEAT_UUID_TEXT_BYTES + 16];
    leat_uuid_format(&log->label.parent, topic);
    (void)snprintf(key, sizeof(key), "%s/%u", topic, log->label.index);
    log->plan.decisions.are_known = true;
    TABLE_EACH (state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        if (txn->status == TXN_COMMITTED && txn_has_partition(txn, key))
            backup_add_commit(&log->plan.decisions, txn->producer, txn->epoch,
                              (uint64_t)txn->decision);
    }
}

static bool needs_decisions(const struct backup_log *log)
{
    return log->plan.is_copied && log->has_verdicts;
}

int backup_read_decisions(struct backup *backup, bool is_last_pass)
{
    struct replay replay = {.backup = backup, .first_offset = UINT64_MAX};
    bool are_needed = false;
    for (size_t i = 0; i < backup->log_count; i++)
        are_needed |= needs_decisions(&backup->logs[i]);
    if (!are_needed || !backup->decisions)
        return CLI_OK;
    int exit_code = backup_client_begin(backup);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = backup->decisions->has_row ? replay_run(&replay) : LEAT_ENOLEADER;
    for (size_t i = 0; i < backup->log_count && rc == LEAT_OK; i++) {
        if (needs_decisions(&backup->logs[i]))
            commits_find(&replay.state, &backup->logs[i]);
    }
    state_release(&replay.state);
    gateway_buffer_release(&replay.snapshot);
    if ((rc == LEAT_ETRIMMED || rc == LEAT_ENOLOG) && !is_last_pass)
        return BACKUP_AGAIN;
    if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
        cli_warn(backup->common,
                 "cannot read the log '" LEAT_DECISIONS_LOG
                 "' (%s): a restore of this run may abort "
                 "each Kafka producer's last transaction",
                 leat_error_text(rc));
    return CLI_OK;
}
