/* SPDX-License-Identifier: Apache-2.0
 *
 * Restoring under faults (draw.restore_ppm). Several clients restore into a log at once, between
 * ordinary appends. Even logs get an origin first.
 *
 * RESTORE: only a log without records changes its next offset. A restored record has its timestamp,
 * unless the log's was later. A leader takes no ordinary append into a log that is marked as being
 * restored.
 */
#ifndef LEAT_SIM_RESTORE_H
#define LEAT_SIM_RESTORE_H

#include "base/layout/frame.h"

struct leat_client;

/* Is the next single append a restored one? */
bool restore_is_drawn(void);
/* Chooses the timestamp of a restored append, or of a batch that begins with it. */
uint64_t restore_time(uint64_t number);
/* The log takes no records until its origin is committed. */
bool restore_awaits_origin(uint32_t log);
/* Asks for an origin, now and then also of a log that has records. Returns its sequence, or 0. */
uint64_t restore_origin(struct leat_client *client, uint32_t log);
/* leat_restore_append_stored() for the ledger's append `number`. */
int restore_start(struct leat_client *client, uint32_t log, uint64_t number, uint64_t offset,
                  const void *payload, uint32_t bytes, uint64_t timeout_ns, uint64_t *ret_sequence);

/* Does this RECORD frame hold restored records? */
bool restore_made(const struct leat_frame *frame);
/* Each committed frame, in order; `before` is the chain before it. */
void restore_commit(uint32_t log, const struct leat_chain *before, const struct leat_frame *frame);

#endif
