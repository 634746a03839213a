/* SPDX-License-Identifier: Apache-2.0
 *
 * A conflict with a node of another history (peer/conflict.h), and its words for the node's log and
 * the cluster view. Any thread.
 */
#ifndef LEAT_NODE_CONFLICTS_H
#define LEAT_NODE_CONFLICTS_H

#include <stdint.h>

#include "dataplane/wire.h"

struct node_conflict {
    uint32_t node_id; /* 0: a free row */
    uint32_t ipv4;    /* of an outsider; else 0 */
    uint8_t found;    /* enum leat_conflict: what this node holds against it, */
    uint8_t said;     /* what it holds against this node, */
    uint8_t expelled; /* and why it has stopped serving */
    uint64_t heard_ns;
};

/* For JSON; empty for LEAT_CONFLICT_NONE. */
const char *conflict_name(enum leat_conflict conflict);
/* What follows "node 3" in a sentence about the other node. */
const char *conflict_text(const struct node_conflict *conflict);
/* What follows "this node" in a sentence about why it has stopped serving. */
const char *conflict_expulsion_text(enum leat_conflict cause);

#endif
