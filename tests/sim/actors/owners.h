/* SPDX-License-Identifier: Apache-2.0
 *
 * Clients that claim logs and append owned batches (KF1).
 * The ledger checks each committed batch against the claim before it.
 */
#ifndef LEAT_SIM_OWNERS_H
#define LEAT_SIM_OWNERS_H

#include "answers.h"

/* Is the client's next append an owned batch? It may start a claim first. */
bool owners_draw(struct sim_client *self, uint32_t log, uint32_t (*identity)(struct sim_client *));
/* Commits the open batch with self->owner_epoch. */
int owners_commit(struct sim_client *self, uint32_t log, uint64_t timeout_ns, uint64_t user,
                  uint64_t *ret_sequence);
/* Checks a result. True: it is a claim's. */
bool owners_take(const struct leat_result *result);

#endif
