/* SPDX-License-Identifier: Apache-2.0
 *
 * Builds the state from the records of kafka-state, for a program that is no gateway. The caller
 * reads the log. Tests: tests/apps/kafka/test_cut.py and test_lag.py.
 */
#ifndef LEAT_KAFKA_REPLAY_H
#define LEAT_KAFKA_REPLAY_H

#include "leat/leat.h"
#include "state/state.h"

struct state_replay;

/* One pass: gives state_replay_take each record from `from` and `offset` on, up to the same end in
 * every pass. Returns the first error. */
typedef int replay_pass(void *context, enum leat_from from, uint64_t offset,
                        struct state_replay *replay);

int state_replay_take(struct state_replay *replay, const struct leat_record *record);
/* Into an empty state, which the caller releases. LEAT_ENOTFOUND: the log is not leat-kafka's. */
int state_replay(struct state *state, replay_pass *pass, void *context);

#endif
