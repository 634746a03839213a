/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes a node of a standby's cut, and checks beforehand whether that would work
 * (docs/internals/promotion.md). Any thread; blocks. Tests: tests/system/standby/test_promote.py.
 */
#ifndef LEAT_NODE_PROMOTE_H
#define LEAT_NODE_PROMOTE_H

#include "node/config.h"
#include "storage/adopt.h"

/* The main site's nodes as of the cut, with its client nodes. */
struct leat_old_nodes {
    uint32_t count;
    uint32_t ids[LEAT_NODES_MAX]; /* ascending */
};

/* SB13: could this node run the cut? It reads only log 0, does not look at the disk's space, and
 * changes nothing. Returns 0, or an error and one line that says what to change. */
int leat_node_check_promotion(const struct leat_config *config, const struct leat_adoption *cut,
                              char *error, unsigned error_bytes);

/* Makes that check and the data directory. The node starts only after a forced recovery. Succeeds
 * without a change if this promotion has finished before, and the node has not run. */
int leat_node_promote(const struct leat_config *config, const struct leat_adoption *cut,
                      struct leat_old_nodes *ret_old, char *error, unsigned error_bytes);

/* The standby's directory from which this node was promoted. False: it was not. */
bool leat_node_origin(const struct leat_config *config, char ret_path[LEAT_PATH_BYTES]);

#endif
