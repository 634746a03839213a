/* SPDX-License-Identifier: Apache-2.0
 *
 * A plan compares the placements with the node table, and finds one change that the leader of log 0
 * makes by itself. No plan depends on an earlier one, so any leader can continue another's work.
 * It has stages, each of which visits every log, and it can pause between any two logs (LG6). Pure.
 * Tests: tests/node/test_placement.c.
 */
#ifndef LEAT_NODE_PLAN_H
#define LEAT_NODE_PLAN_H

#include "placement.h"

/* A move of one replica. */
struct exchange {
    uint32_t index;
    unsigned from, to;
    uint64_t gain; /* the highest is made first; 0: there is none */
};

/* What rebalance.c keeps between two logs. */
struct rebalance {
    bool is_wanted;
    uint64_t undrained; /* of the receivers */
    uint64_t low;       /* the nodes whose disk is low */
    uint64_t light;     /* those whose load is far below the highest */
    uint64_t highest_load;
    uint64_t loads[LEAT_NODES_MAX]; /* by row: the weights of the logs that could be elsewhere */
    struct exchange best;
};

struct plan {
    const struct node_catalogue *catalogue;
    const struct node_health *health;
    uint32_t stage, next_index;
    bool is_visiting; /* the stage has begun */
    bool has_change;  /* that ends the plan */
    struct leat_cluster_payload change;
    uint64_t staying;
    uint64_t receivers; /* active and live */
    bool many_silent;   /* more than a third of the nodes */
    uint64_t dead;      /* nobody then */
    struct node_loads loads;
    struct rebalance rebalance;
};

void plan_begin(struct plan *plan, const struct node_catalogue *catalogue,
                const struct node_health *health);
/* Visits about so many logs. True: the plan has ended, with or without a change. */
bool plan_step(struct plan *plan, uint32_t rows);

/* ---- for plan.c, planner.c and rebalance.c ---- */

struct plan_stage {
    bool (*begin)(struct plan *plan); /* false: no log is visited */
    void (*visit)(struct plan *plan, uint32_t index);
};

/* They move logs that have all of their replicas. */
#define REBALANCE_STAGES 5u
extern const struct plan_stage rebalance_stages[REBALANCE_STAGES];

/* The log's placement with this target. False: the move cannot begin now. */
bool plan_retarget(const struct plan *plan, uint32_t index, uint64_t target,
                   struct leat_placement_row *ret_row);

/* The loads without any log. */
void planner_loads_begin(const struct node_catalogue *catalogue, const struct node_health *health,
                         struct node_loads *loads);
uint64_t planner_staying_with_clients(const struct node_catalogue *catalogue);
/* Those of `nodes` that may be a log's preferred leader. */
uint64_t planner_may_lead(const struct node_catalogue *catalogue, const struct node_health *health,
                          uint64_t nodes);

#endif
