/* SPDX-License-Identifier: Apache-2.0
 *
 * Restores the records of one timestamp as a batch (CB6), for leat restore.
 * Tests: tests/apps/kafka/test_compressed.py, tests/sim/.
 */
#ifndef LEAT_CLIENT_RESTORE_H
#define LEAT_CLIENT_RESTORE_H

#include <stdbool.h>

#include "leat/leat.h"

/* For leat_reader_keep_compressed: every batch and run, as it is stored. */
#define RESTORE_KEEPS (2 * LEAT_KEEP_RUNS - 1)

/* leat_batch_add for the bytes of leat_reader_stored. An error leaves the batch as it was. */
int client_batch_add_stored(struct leat_client *client, const struct leat_record *record,
                            bool is_keyed, bool is_compressed);
/* `offset` is the one that its first record must get. */
int client_batch_commit_restored(struct leat_client *client, uint64_t offset, uint64_t time_ns,
                                 uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);

#endif
