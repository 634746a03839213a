/* SPDX-License-Identifier: Apache-2.0
 *
 * How a client node leaves the history from before a forced recovery (CN4). It stops, and stores
 * its new disk's id and its join token in the file `rejoin`. The next start formats the data
 * directory again, and removes that file before it sends anything. No worker runs meanwhile.
 * Tests: tests/system/changes/test_client_nodes.py, tests/sim/.
 */
#ifndef LEAT_NODE_REJOIN_H
#define LEAT_NODE_REJOIN_H

#include "worker.h"

/* After a stop, for each worker. If the node was given a new disk, it ends the readers and stores
 * the file. Logs its error. */
int rejoin_prepare(struct node_worker *worker);
/* Before a start. Does nothing without the file. Logs its error. */
int rejoin_finish(const struct leat_config *config, struct node_logger *out);

#endif
