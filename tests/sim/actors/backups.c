/* SPDX-License-Identifier: Apache-2.0
 *
 * See backups.h.
 */
#include "backups.h"

#include "check.h"
#include "check_cut.h"
#include "client_private.h"
#include "cluster.h"
#include "faults.h"
#include "scenes.h"

#define BACKUPS_MAX  3u /* one more than small tables have holds */
#define LOOK_NS      (50 * SIM_MS)
#define READ_RECORDS 200u /* from a log's start */

static struct runner {
    struct sim_process *process;
    struct sim_backup backup;
    struct client_catalogue *catalogue;
} runners[BACKUPS_MAX];

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_BACKUPS, bound);
}

void backups_draw(void)
{
    draw.backups = any(3) != 0 ? 0 : 1 + any(BACKUPS_MAX);
    draw.backup_ms = world_log_uniform(STREAM_BACKUPS, 20, 500);
    if (draw.safety_ms >= SCENE_LONG_MS)
        draw.backup_ms *= 20;
}

/* Records soon leave the arena, and some nodes have no replica. */
void backups_draw_holds(void)
{
    draw.backups = draw.holds_last = 1;
    draw.backup_ms = 200;
    draw.trim_ms = 50;
    draw.safety_ms = 3000;
    draw.nodes = 3;
    draw.joiners = any(3);
    draw.reshape_ms = draw.dead_after_ms = draw.balance_after_ms = draw.no_pages_ppm = 0;
    draw.logs = 2;
    draw.appends = 1000;
    draw.payload_bytes = LEDGER_BYTES_MAX;
    draw.entry_kib = 65;
    draw.window_kib = 400;
    draw.segment_kib = LEAT_SEGMENT_BYTES_MIN >> 10;
    draw.arena_kib = 4 * draw.segment_kib;
}

static int completion_note(void *context, struct leat_reader *reader, struct leat_record *record)
{
    struct sim_backup *backup = context;
    (void)reader;
    if (backup->completion_count == BACKUP_COMPLETIONS_MAX)
        return LEAT_ENOMEM;
    backup->completions[backup->completion_count++] =
        ledger_record_number(record->data, record->length);
    reached.backup_completions++;
    return LEAT_OK;
}

/* BK2: the reader gives every record from the start on, or an error. */
static void record_look(const struct leat_cut_row *row, const struct leat_record *record,
                        uint64_t previous)
{
    const struct ledger_log *truth = &ledger.logs[row->log_id];
    if (!ledger_follows(row->log_id))
        return;
    if (!ledger_is_record(row->log_id, record->offset, record->data, record->length))
        world_fail("BK2", "a backup reads a wrong record at offset %lu of log %u",
                   (unsigned long)record->offset, row->log_id);
    uint64_t before = record->offset > 0 ? truth->records[record->offset - 1] : LEDGER_NOWHERE;
    if (record->offset != previous + 1 && before != LEDGER_NOWHERE &&
        ledger.appends[before].found_begin >= row->start_pos)
        world_fail("BK2", "a backup skips the record before offset %lu of log %u",
                   (unsigned long)record->offset, row->log_id);
}

static int records_read(struct leat_client *client, const struct leat_cut_row *row)
{
    struct leat_reader *reader = NULL;
    struct leat_record record = {.offset = UINT64_MAX};
    int rc = cut_reader_open(client, row->log_id, row->start_pos, LEAT_FROM_START, 0, &reader);
    for (unsigned i = 0;
         i < READ_RECORDS && rc == LEAT_OK && leat_reader_offset(reader) < row->end_offset; i++) {
        uint64_t previous = record.offset;
        if ((rc = leat_reader_wait(reader, SIM_S, &record)) == LEAT_OK)
            record_look(row, &record, previous);
    }
    leat_reader_close(reader);
    return rc;
}

static int logs_read(struct sim_backup *backup, struct leat_client *client, bool holds)
{
    struct client_cut *cut = &backup->cut;
    struct cut_log *end = cut->logs + cut->count;
    struct leat_hold hold = {0};
    int rc = LEAT_OK;
    backup->completion_count = 0;
    for (struct cut_log *log = cut->logs + 1; log < end; log++) {
        log->is_selected = log->has_row && ledger_follows(log->row.log_id) && any(8) != 0;
        if (log->is_selected && holds)
            leat_hold_add(&hold, log->row.log_id);
    }
    cut_hold(cut, &hold);
    thread_sleep(any(2) * any(4 * draw.backup_ms * SIM_MS + 1)); /* for trims to pass the cut */
    for (struct cut_log *log = cut->logs; log < end && rc == LEAT_OK; log++)
        rc = log->is_selected ? cut_votes_read(cut, client, log) : LEAT_OK;
    for (struct cut_log *log = cut->logs; log < end && rc == LEAT_OK; log++)
        rc = log->is_selected ? cut_complete(cut, client, log, completion_note, backup) : LEAT_OK;
    if (rc == LEAT_OK)
        check_cut_transactions(backup);
    for (struct cut_log *log = cut->logs; log < end && rc == LEAT_OK; log++) {
        if (log->is_selected && (rc = cut_await(cut, client, log)) == LEAT_OK)
            rc = records_read(client, &log->row);
    }
    return rc;
}

static void backup_make(struct sim_backup *backup)
{
    const struct leat_options options = {
        .socket = backup->cut.socket, .ring_bytes = 64u << 10, .in_flight_max = 16};
    struct leat_client *client;
    for (uint32_t log = 0; log <= draw.logs; log++)
        backup->committed_pos[log] = check_committed_end(log);
    uint64_t pause_ns =
        draw.holds_last ? 200 * SIM_MS : world_log_uniform(STREAM_BACKUPS, SIM_MS / 4, 50 * SIM_MS);
    int rc = cut_take(&backup->cut, (uint32_t)pause_ns);
    if (rc == LEAT_EPROTO && backup->cut.count > 0)
        world_fail("BK5", "two leaders of one log confirm their notes");
    if (rc != LEAT_OK)
        return;
    reached.backup_cuts++;
    check_cut_rows(backup);
    for (uint32_t i = 0; i < backup->cut.count && draw.holds_last; i++) {
        uint32_t log = backup->cut.logs[i].row.log_id;
        if (!backup->cut.logs[i].has_row && ledger_follows(log) &&
            ledger.logs[log].record_count > 0 && backup->cut.attempt > 1)
            world_fail("BK3", "a cut without faults lacks log %u", log);
    }
    if ((!draw.holds_last && any(2) == 0) || leat_attach(&options, &client) != LEAT_OK)
        return;
    bool holds = any(4) != 0;
    rc = logs_read(backup, client, holds);
    reached.holds_broken += rc == LEAT_ETRIMMED;
    if (rc == LEAT_ETRIMMED && holds && draw.holds_last)
        world_fail("BK1", "a trim overtakes a backup, and no fault has broken its hold");
    leat_detach(client);
}

static void *runner_main(void *context)
{
    struct runner *runner = context;
    struct client_cut *cut = &runner->backup.cut;
    *cut = (struct client_cut){cluster_socket(sim_current->process->host->number),
                               runner->catalogue, .patience_ns = SIM_S};
    for (uint64_t left = 1 + any(8); left > 0 && cut->socket; left--) {
        thread_sleep(world_exponential(STREAM_BACKUPS, (draw.backup_ms + 1) * SIM_MS));
        backup_make(&runner->backup);
    }
    if (draw.holds_last || any(8) != 0) /* else the hold runs out, as after a kill */
        cut_release(cut);
    return NULL;
}

static void runner_killed(struct sim_process *process)
{
    ((struct runner *)process->owner)->process = NULL;
}

static void runner_ended(struct sim_process *process, void *result)
{
    (void)result;
    runner_killed(process);
}

static void runner_start(struct runner *runner, unsigned node)
{
    if (!cluster_socket(node))
        return;
    if (!runner->catalogue)
        runner->catalogue = sim_new(sizeof(*runner->catalogue));
    runner->process = process_start(&cluster.nodes[node].host, runner_main, runner);
    runner->process->owner = runner;
    runner->process->ended = runner_ended;
    runner->process->killed = runner_killed;
}

static void runners_look(void *context, uint64_t argument)
{
    bool go_on = faults_are_on() && !ledger.is_closed;
    for (unsigned i = 0; i < draw.backups && i < BACKUPS_MAX; i++) {
        if (runners[i].process && !go_on)
            process_kill(runners[i].process);
        else if (!runners[i].process && go_on)
            runner_start(&runners[i], (unsigned)any(cluster.count));
    }
    if (go_on)
        world_at(world.now_ns + LOOK_NS, runners_look, context, argument);
}

void backups_begin(void)
{
    if (draw.backups == 0)
        return;
    if (client_process() == 0) /* so that no simulated process owns its page */
        world_fail("SIM", "libleat cannot mark its process");
    runners_look(NULL, 0);
}

void backups_power_cut(const struct sim_host *host)
{
    for (unsigned i = 0; i < BACKUPS_MAX; i++) {
        if (runners[i].process && runners[i].process->host == host)
            process_kill(runners[i].process);
    }
}
