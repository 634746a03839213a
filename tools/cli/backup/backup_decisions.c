/* SPDX-License-Identifier: Apache-2.0
 *
 * BK7: replays kafka-state up to the cut with leat-kafka's own state machine, and gives each
 * partition the commits that may lack their marker there. Tests: tests/apps/kafka/test_cut.py.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/backup.h"
#include "state/replay.h"

static int records_pass(void *context, enum leat_from from, uint64_t offset,
                        struct state_replay *replay)
{
    const struct backup *backup = context;
    const struct leat_cut_row *row = &backup->decisions->row;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = cut_reader_open(backup->client, row->log_id, row->start_pos, from, offset, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < row->end_offset) {
        rc = backup_reader_next(reader, &record);
        if (rc == LEAT_OK && record.offset < row->end_offset)
            rc = state_replay_take(replay, &record);
    }
    leat_reader_close(reader);
    return rc;
}

/* LEAT_ENOTFOUND: the log is not leat-kafka's. */
static int replay_run(struct backup *backup, struct state *state)
{
    int rc = cut_await(&backup->cut, backup->client, backup->decisions);
    return rc == LEAT_OK ? state_replay(state, records_pass, backup) : rc;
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
    struct state state = {0};
    bool are_needed = false;
    for (size_t i = 0; i < backup->log_count; i++)
        are_needed |= needs_decisions(&backup->logs[i]);
    if (!are_needed || !backup->decisions)
        return CLI_OK;
    int exit_code = backup_client_begin(backup);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = backup->decisions->has_row ? replay_run(backup, &state) : LEAT_ENOLEADER;
    for (size_t i = 0; i < backup->log_count && rc == LEAT_OK; i++) {
        if (needs_decisions(&backup->logs[i]))
            commits_find(&state, &backup->logs[i]);
    }
    state_release(&state);
    if ((rc == LEAT_ETRIMMED || rc == LEAT_ENOLOG) && !is_last_pass)
        return BACKUP_AGAIN;
    if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
        cli_warn(backup->common,
                 "cannot read the log '" LEAT_DECISIONS_LOG
                 "' (%s): a restore of this backup may abort "
                 "each Kafka producer's last transaction",
                 leat_error_text(rc));
    return CLI_OK;
}
