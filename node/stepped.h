/* SPDX-License-Identifier: Apache-2.0
 *
 * Nodes whose first worker is run by the caller, one pass at a time. The latency benchmark runs
 * three of them in one process. Such a node is never stopped: the caller ends the process.
 */
#ifndef LEAT_NODE_STEPPED_H
#define LEAT_NODE_STEPPED_H

#include "node/config.h"

struct node;
struct node_worker;

/* Starts the node and its background threads. The caller has started the dataplane. Blocks the
 * signals that stop a node in the calling thread. A failure is explained in the node's log. */
int node_start_stepped(const struct leat_config *config, struct node **ret_node);
struct node_worker *node_first_worker(struct node *node);
/* One pass of worker 0, and the wait behind it. Returns the work done. */
unsigned node_step(struct node *node);

#endif
