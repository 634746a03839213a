/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts that cannot go well: the configuration has a mistake in it (row O1), or memory is short
 * (row P5). The next one may be as it should be.
 */
#ifndef LEAT_SIM_STARTS_H
#define LEAT_SIM_STARTS_H

#include "cluster.h"

/* What the node is started with, `started_with`: its configuration, or one with a mistake. */
void starts_configure(struct sim_node *node);
/* One of its allocations may fail. */
void starts_shorten(struct sim_process *process);
/* Does a node that is started so have to refuse, and with which error? LEAT_OK: it runs. */
int starts_refusal(const struct sim_node *node);
/* A file with too few nodes is no mistake if the cluster may have changed. */
bool starts_may_run(const struct sim_node *node, bool may_have_changed);
/* The node sends a datagram for `to_id` to `host`. Returns that host, or the host of `to_id` if the
 * node was started with those two addresses swapped. */
unsigned starts_intended_host(const struct sim_node *node, uint32_t to_id, unsigned host);
/* Who runs with a mistake that it cannot know dies, to be started as it should be. */
void starts_mend(struct sim_node *node);

#endif
