/* SPDX-License-Identifier: Apache-2.0
 *
 * V1: no write ever targets a sector that holds the only copy of a byte that was acknowledged as
 * durable. Copies are what completed journal records have of a log, and its blocks in place. So a
 * block is written in place only while complete records hold all that is acknowledged of it, and a
 * record is written over only when newer ones or the segments hold what it had.
 * A start that repairs a corrupt record or block is exempt (docs/internals/recovery.md).
 */
#ifndef LEAT_SIM_COPIES_H
#define LEAT_SIM_COPIES_H

#include "files.h"
#include "storage/peek.h"

void copies_begin(void);
/* The node has deleted its copy of the log. */
void copies_forget(unsigned node, uint32_t log);
/* A start reads a log: what its journal holds of it. */
void copies_found(unsigned node, const struct leat_storage *storage, const struct log *log);
/* The newest cut of the log that a complete record of its journal names. */
uint64_t copies_cut_epoch(unsigned node, uint32_t log);
/* Where the record lies that has the log's newest entry but so many newer ones, in a ring that
 * never ends; UINT64_MAX: there is none. */
uint64_t copies_entry_at(unsigned node, uint32_t log, uint32_t newer);
/* disk.c: the storage whose requests the disk has. */
void disk_serves(struct leat_disk *disk, const struct leat_storage *storage);
/* A write of the storage's request `tag` is handed over. */
void copies_look(unsigned node, const struct leat_storage *storage, uint64_t tag);
/* Bytes of a journal up to here are on the medium; perhaps they are the last of a record. */
void copies_recorded(unsigned node, struct sim_inode *journal, uint64_t end);

#endif
