/* SPDX-License-Identifier: Apache-2.0
 *
 * Rebuilding a replica from its peers, and what that needs of recovery.
 */
#ifndef LEAT_STORAGE_REBUILD_H
#define LEAT_STORAGE_REBUILD_H

#include "../state.h"

#define CLAIM_UNKNOWN ((struct leat_journal_claim){UINT64_MAX, LEAT_TERM_MAX, 0})

/* recover.c */
bool recover_has_start(struct leat_storage *storage, struct log *log);
/* The most that the replica can have acknowledged, by its journal entry. */
struct leat_journal_claim recover_claim(const struct log *log);

/* rebuild.c */
/* Leaves a marker for the next start. Returns 0, or LEAT_ESYSTEM with errno set. */
int rebuild_request(const struct leat_storage *storage, const struct log *log);
void rebuild_forget_request(struct leat_storage *storage, const struct log *log);
/* True if the replica is to be rebuilt. The log then looks as if open had found it empty. */
bool rebuild_plan(struct leat_storage *storage, struct log *log, bool has_shape);
int rebuild_move_files(struct leat_storage *storage, char *error, unsigned error_bytes);

#endif
