/* SPDX-License-Identifier: Apache-2.0
 *
 * The checks that keep a request from ending a log's quorum or overfilling a node. A node counts
 * for a quorum if it is heard, can write, and has a valid certificate. changes.c calls them. Each
 * returns 0, or an error that the change's `why` explains. Tests: tests/node/test_placement.c.
 */
#ifndef LEAT_NODE_GUARDS_H
#define LEAT_NODE_GUARDS_H

#include "placement.h"

struct change {
    const struct node_catalogue *catalogue;
    const struct node_health *health;
    const struct leat_cluster_request *request;
    struct leat_cluster_payload *payload;
    char *why;
    unsigned why_bytes;
};

/* Writes `why`, and returns the error. */
__attribute__((format(printf, 3, 4))) int change_refuse(const struct change *change, int error,
                                                        const char *format, ...);

/* Each log of a node that leaves needs a quorum now, and in the best set that it can move to. */
int guard_departure(const struct change *change, unsigned node, bool has_successor);
/* Each of its replicas that is still wanted needs room on another node. */
int guard_departure_room(const struct change *change, unsigned node);
/* A revocation must leave each log a quorum. */
int guard_revocation(const struct change *change, unsigned node, uint64_t serial_min);
/* A move needs a quorum of the present replicas, and one of the target. */
int guard_target(const struct change *change, const struct leat_placement_row *row,
                 uint64_t target);
/* A node needs memory and disk space for a new replica of the log in that row of the catalogue. */
int guard_arrival(const struct change *change, const struct node_loads *loads, uint32_t index,
                  unsigned node);
int guard_refuse_memory(const struct change *change, const struct node_loads *loads, unsigned node,
                        uint64_t arena_bytes);

/* Each of the nodes can hold this log beside its others. */
int guard_places(const struct change *change, const struct node_loads *loads, uint64_t nodes,
                 uint32_t log_id);

#endif
