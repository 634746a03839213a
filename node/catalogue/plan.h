/* SPDX-License-Identifier: Apache-2.0
 *
 * What planner.c and rebalance.c share during one call of planner_next().
 */
#ifndef LEAT_NODE_PLAN_H
#define LEAT_NODE_PLAN_H

#include "placement.h"

struct plan {
    const struct node_catalogue *catalogue;
    const struct node_health *health;
    uint64_t staying;
    uint64_t receivers; /* active and live */
    uint64_t dead;      /* nobody while too many nodes are silent */
    struct node_loads loads;
};

/* The log's placement with this target. False: the move cannot begin now. */
bool plan_retarget(const struct plan *plan, uint32_t index, uint64_t target,
                   struct leat_placement_row *ret_row);

/* The next move of a log that has all of its replicas. False: there is none. */
bool rebalance_next(const struct plan *plan, struct leat_placement_row *ret_row);

#endif
