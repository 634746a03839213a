/* SPDX-License-Identifier: Apache-2.0
 *
 * See positions.h. Link-time optimization inlines these functions into the append path.
 */
#include "positions.h"

#include "../state.h"

/* ---- a log comes and goes ---- */

void positions_open(struct log *log, uint64_t start_pos)
{
    log->start_pos = start_pos;
    log->base_pos = start_pos; /* a missing file is corruption, never a trim */
}

static void positions_end_at(struct log *log, uint64_t end_pos, uint32_t crc)
{
    log->recorded_floor = log->durable_pos = log->issued_end = log->want.end = end_pos;
    log->durable_crc = log->issued_crc = log->want.crc = crc;
}

void positions_begin(struct log *log, const struct leat_recovered *recovered, uint64_t placed_pos)
{
    positions_end_at(log, recovered->durable_pos, recovered->durable_crc);
    log->placed_pos = log->placed_done = placed_pos;
    log->commit_d = recovered->commit_d;
    log->cut_epoch = recovered->cut_epoch;
    log->last_term = recovered->chain.term;
}

void positions_create(struct log *log, uint64_t end_pos, uint32_t crc)
{
    positions_end_at(log, end_pos, crc);
    log->commit_d = end_pos;
}

void positions_lend(struct log *log)
{
    log->placed_pos = log->placed_done = log->commit_d = UINT64_MAX;
}

void positions_abandon(struct log *log)
{
    log->want.end = log->issued_end;
}

/* ---- an append, in order ---- */

void positions_want(struct log *log, const struct leat_chain *end)
{
    log->want.end = end->position;
    log->want.crc = end->crc;
    log->last_term = end->term;
}

void positions_issue(struct log *log, const struct leat_journal_entry *entry, uint64_t placed_pos)
{
    if (entry->end_pos == log->want.end)
        log->issued_crc = log->want.crc;
    log->issued_end = entry->end_pos;
    log->placed_pos = placed_pos;
    log->recorded_floor = entry->floor_pos;
}

void positions_issue_behind(struct log *log, uint64_t placed_pos)
{
    LEAT_ASSERT(placed_pos > log->placed_pos && placed_pos <= log->commit_d);
    log->placed_pos = placed_pos;
}

void positions_durable(struct log *log, uint64_t end_pos, uint32_t crc)
{
    if (log->durable_pos >= end_pos)
        return;
    log->durable_pos = end_pos;
    log->durable_crc = crc;
}

void positions_placed(struct log *log, uint64_t placed_pos)
{
    log->placed_done = max_u64(log->placed_done, placed_pos);
}

void positions_commit(struct log *log, uint64_t commit_d)
{
    log->commit_d = commit_d;
}

/* ---- truncations, installs and trims ---- */

void positions_new_epoch(struct log *log, uint64_t cut_epoch, uint64_t cut_pos)
{
    log->cut_epoch = cut_epoch;
    log->want.cut_pos = cut_pos;
}

static void cut_end(const struct leat_chain *end, uint64_t *io_pos, uint32_t *io_crc)
{
    if (*io_pos <= end->position)
        return;
    *io_pos = end->position;
    *io_crc = end->crc;
}

void positions_cut(struct log *log, const struct leat_chain *end)
{
    cut_end(end, &log->want.end, &log->want.crc);
    cut_end(end, &log->issued_end, &log->issued_crc);
    cut_end(end, &log->durable_pos, &log->durable_crc);
    log->placed_pos = min_u64(log->placed_pos, block_of(end->position));
    log->placed_done = min_u64(log->placed_done, block_of(end->position));
}

void positions_reset(struct log *log, uint64_t position)
{
    positions_end_at(log, position, 0);
    log->start_pos = log->commit_d = log->placed_pos = log->placed_done = position;
}

void positions_trim(struct log *log, uint64_t start_pos)
{
    log->start_pos = start_pos;
}

void positions_start_recorded(struct log *log, uint64_t start_pos)
{
    log->base_pos = max_u64(log->base_pos, start_pos);
}
