/* SPDX-License-Identifier: Apache-2.0
 *
 * The write positions of a log. Any file may read them from struct log, but only positions.c
 * assigns them (tests/style/storage.py). Worker's thread.
 *
 *   base_pos        the start, as of the newest complete journal record
 *   start_pos       the start, as of the newest trim or install
 *   commit_d        a majority has the log on disk up to here
 *   recorded_floor  durable_pos, as of the newest issued record
 *   durable_pos     the end, as of the newest complete batch
 *   issued_end      the end, as of the newest issued batch
 *   want.end        the end that the caller has asked for
 *   placed_done     the blocks below are in their segments
 *   placed_pos      the blocks below are in their segments or on their way there
 *   want.cut_pos    where the newest truncation or install happened; cut_epoch counts them
 *
 * Each of the three ends has the CRC of the frame below it. last_term is the term of the newest
 * write. Once a log has begun:
 *
 *   start_pos <= durable_pos <= issued_end <= want.end
 *   placed_done <= placed_pos <= block_of(issued_end)
 */
#ifndef LEAT_STORAGE_WRITE_POSITIONS_H
#define LEAT_STORAGE_WRITE_POSITIONS_H

#include <stdint.h>

#include "storage/storage.h"

struct log;

/* ---- a log comes and goes ---- */

/* Open has found the log's start. */
void positions_open(struct log *log, uint64_t start_pos);
/* Recovery has found the rest. */
void positions_begin(struct log *log, const struct leat_recovered *recovered, uint64_t placed_pos);
/* A new log holds its genesis frame. */
void positions_create(struct log *log, uint64_t end_pos, uint32_t crc);
/* The log is being deleted: what is in no batch will not be written. */
void positions_abandon(struct log *log);
/* A copy without files needs nothing kept in its arena, and no commit is news. */
void positions_lend(struct log *log);

/* ---- an append, in order ---- */

void positions_want(struct log *log, const struct leat_chain *end);
/* A batch has this entry, and places the blocks below placed_pos. */
void positions_issue(struct log *log, const struct leat_journal_entry *entry, uint64_t placed_pos);
/* A write outside any batch places the committed blocks below placed_pos. */
void positions_issue_behind(struct log *log, uint64_t placed_pos);
/* The oldest batch is complete. These two never lower a position. */
void positions_durable(struct log *log, uint64_t end_pos, uint32_t crc);
void positions_placed(struct log *log, uint64_t placed_pos);
void positions_commit(struct log *log, uint64_t commit_d);

/* ---- truncations, installs and trims ---- */

/* Precedes positions_cut() and positions_reset(). */
void positions_new_epoch(struct log *log, uint64_t cut_epoch, uint64_t cut_pos);
/* Lowers whatever lies above `end`. */
void positions_cut(struct log *log, const struct leat_chain *end);
/* The log is empty, and begins at `position`. */
void positions_reset(struct log *log, uint64_t position);
void positions_trim(struct log *log, uint64_t start_pos);
/* A record with this start is complete. */
void positions_start_recorded(struct log *log, uint64_t start_pos);

#endif
