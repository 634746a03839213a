/* SPDX-License-Identifier: Apache-2.0
 *
 * BK3: no record of a cut was started after a record outside of it had been committed.
 * BK5: a cut has all that was committed before it, and nothing that is not durable.
 * BK6: it has a committed transaction exactly if it has the votes of all selected logs.
 */
#include "check_cut.h"

#include "check.h"
#include "storage/blocks.h"
#include "transact.h"

#define LAST_RECORDS 64u /* of a log, among which the one that was started last is sought */

/* NULL: there is none, or it is the dishonest client's. */
static const struct ledger_append *append_at(uint32_t log, uint64_t offset)
{
    const struct ledger_log *truth = &ledger.logs[log];
    return offset < truth->record_count && truth->records[offset] != LEDGER_NOWHERE
               ? &ledger.appends[truth->records[offset]]
               : NULL;
}

static void end_look(const struct leat_cut_row *row, uint64_t committed_pos)
{
    const struct ledger_append *last = append_at(row->log_id, row->end_offset - 1);
    const struct ledger_append *next = append_at(row->log_id, row->end_offset);
    if (row->end_pos < committed_pos || row->end_pos > check_committed_end(row->log_id))
        world_fail("BK5", "a cut ends log %u at %lu; it was committed to %lu, and is to %lu",
                   row->log_id, (unsigned long)row->end_pos, (unsigned long)committed_pos,
                   (unsigned long)check_committed_end(row->log_id));
    if ((last && last->found > row->end_pos) || (next && next->found_begin < row->end_pos))
        world_fail("BK5", "a cut ends log %u at %lu, which is not at its offset %lu", row->log_id,
                   (unsigned long)row->end_pos, (unsigned long)row->end_offset);
}

void check_cut_rows(const struct sim_backup *backup)
{
    uint64_t started_ns = 0, committed_ns = UINT64_MAX;
    for (uint32_t i = 0; i < backup->cut.count; i++) {
        const struct leat_cut_row *row = &backup->cut.logs[i].row;
        if (!backup->cut.logs[i].has_row || !ledger_follows(row->log_id))
            continue;
        end_look(row, backup->committed_pos[row->log_id]);
        const struct ledger_append *next = append_at(row->log_id, row->end_offset);
        committed_ns = next ? min_u64(committed_ns, next->committed_ns) : committed_ns;
        for (uint64_t back = 1; back <= LAST_RECORDS; back++) {
            const struct ledger_append *append = append_at(row->log_id, row->end_offset - back);
            started_ns = append ? max_u64(started_ns, append->started_ns) : started_ns;
        }
    }
    if (started_ns > committed_ns)
        world_fail(
            "BK3",
            "a cut has a record that was started %lu ns after the commit of one that it lacks",
            (unsigned long)(started_ns - committed_ns));
}

/* ---- transactions ---- */

/* NULL: the part's log is not selected. */
static const struct leat_cut_row *row_of(const struct sim_backup *backup,
                                         const struct sim_part *part)
{
    const struct cut_log *log = cut_find(&backup->cut, part->log);
    return log && log->is_selected ? &log->row : NULL;
}

static uint64_t records_copied(const struct sim_backup *backup, const struct sim_part *part)
{
    uint64_t count =
        part->published && part->offset < row_of(backup, part)->end_offset ? part->records : 0;
    for (uint64_t i = 0; i < backup->completion_count; i++)
        count += backup->completions[i] - part->number < part->records;
    return count;
}

static void txn_look(const struct sim_backup *backup, const struct sim_txn *txn, uint64_t index)
{
    bool belongs = txn->visible_ns != 0;
    for (const struct sim_part *part = txn->parts; part < txn->parts + txn->count; part++) {
        const struct leat_cut_row *row = row_of(backup, part);
        if (!cut_find(&backup->cut, part->log))
            return; /* that log was deleted */
        belongs &= !row || (part->prepared && part->prepared_pos < row->end_pos);
    }
    for (const struct sim_part *part = txn->parts; part < txn->parts + txn->count; part++) {
        if (row_of(backup, part) && records_copied(backup, part) != (belongs ? part->records : 0))
            world_fail("BK6",
                       "transaction %lu is %s a cut, which has %lu of its %u records in log %u",
                       (unsigned long)index, belongs ? "inside" : "outside",
                       (unsigned long)records_copied(backup, part), part->records, part->log);
    }
}

void check_cut_transactions(const struct sim_backup *backup)
{
    const struct sim_txn *txn;
    for (uint64_t index = 0; !ledger.is_closed && (txn = check_txn_at(index)); index++)
        txn_look(backup, txn, index);
}
