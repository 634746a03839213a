/* SPDX-License-Identifier: Apache-2.0
 *
 * What a journal's or a vote slot's place on the disk held before it was last written. A disk that
 * loses such a write shows that again, and nobody looks before the next start: so it is put back
 * later, when the write is none of the last, whose loss a replica alone cannot see
 * (docs/internals/recovery.md, row J2).
 */
#ifndef LEAT_SIM_FORMER_H
#define LEAT_SIM_FORMER_H

#include "files.h"

/* A write of a journal is about to land; now and then it will have been lost. */
void former_journal(struct sim_host *host, struct sim_inode *journal, uint64_t offset,
                    const void *bytes, uint32_t length_bytes);
/* And is complete. */
void former_recorded(struct sim_inode *journal);
/* Did any of the host's journals lose a record so far? */
bool former_lost(struct sim_host *host);
/* One of a vote slot is about to land. */
void former_votes(struct sim_inode *votes, uint64_t offset);
/* The slot's last write was lost. False: it was never written. */
bool former_vote_shows(struct sim_inode *votes, uint64_t offset);
/* The host lost its power: what was to be lost of its journals was not. */
void former_power_cut(struct sim_host *host);

/* Where the oldest of a journal's last SIM_RECORDS_LAST records begins, in a ring that never ends.
 */
uint64_t journal_settled_end(const struct sim_inode *journal);

#endif
