/* SPDX-License-Identifier: Apache-2.0
 *
 * Every CONFIG frame that any replica of a log has held, and the simulator's own quorum arithmetic.
 * A set of replicas is a mask with a bit for each entry of a configuration.
 */
#ifndef LEAT_SIM_CONFIGS_H
#define LEAT_SIM_CONFIGS_H

#include "base/layout/frame.h"
#include "base/layout/membership.h"

struct node_log;

/* A CONFIG frame at `position` is in a replica's memory. Checks MB2, MB3 and MB9. */
void configs_seen(unsigned node, const struct node_log *log, uint64_t position,
                  const struct leat_frame *frame);
/* Each committed frame, in order. Checks MB11. */
void configs_commit(unsigned node, const struct node_log *log, uint64_t position,
                    const struct leat_frame *frame);
/* After a pass: the configuration that the replica must use. Checks MB1. */
const struct leat_log_config *configs_check(unsigned node, const struct node_log *log);

/* The newest that any replica has committed. */
const struct leat_log_config *configs_committed(uint32_t log);
/* That one for index 0, then those that may still follow it, then NULL. */
const struct leat_log_config *configs_in_play(uint32_t log, unsigned index);

/* The node's entry, or -1. */
int configs_find(const struct leat_log_config *config, unsigned node);
bool configs_votes(const struct leat_log_config *config, unsigned node);

static inline unsigned configs_host(const struct leat_log_config *config, unsigned entry)
{
    return config->replicas[entry].node_id - 1;
}

static inline bool configs_is_majority(unsigned half, unsigned set)
{
    return 2 * __builtin_popcount(set & half) > __builtin_popcount(half);
}

/* MB2: a majority of each half. */
static inline bool configs_is_quorum(const struct leat_log_config *config, unsigned set)
{
    return configs_is_majority(config->voters, set) &&
           (config->old_voters == 0 || configs_is_majority(config->old_voters, set));
}

/* For messages, such as "1 2* 4(learner)" with a star for each entry in `set`. Valid until the next
 * call. */
const char *configs_text(const struct leat_log_config *config, unsigned set);

#endif
