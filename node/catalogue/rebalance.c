/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves of a log that has all of its replicas. Each exchanges one node, for one of three reasons:
 *
 *   racks    another rack has at least two replicas fewer
 *   relief   the node's disk is low, and another has twice that reserve with the log on it
 *   balance  another node has less than three quarters of the load, and is no fuller afterwards
 *
 * The moves end. None narrows a log's spread over racks, each of the third kind lowers the sum of
 * the squared loads, and none goes to a node that the second kind would take it from. A pinned log
 * stays, and no move is made on a guess: the sizes of the log and of the receiver's disk are known.
 * Tests: tests/node/test_placement.c, tests/sim/.
 */
#include <string.h>

#include "plan.h"

struct exchange {
    uint32_t index;
    unsigned from, to;
    uint64_t gain; /* the highest is made first; 0: there is none */
};

/* By row: the weights of the logs that could be elsewhere. */
struct movable_loads {
    uint64_t bytes[LEAT_NODES_MAX];
};

static uint64_t rebalance_target(const struct plan *plan, uint32_t index)
{
    const struct leat_placement_row *row = &plan->catalogue->placements[index];
    return placement_nodes(row, row->target);
}

/* The nodes that could receive the log and keep `reserves` times their reserve; none if it must
 * stay as it is. */
static uint64_t rebalance_receivers(const struct plan *plan, uint32_t index, uint64_t among,
                                    unsigned reserves)
{
    const struct leat_placement_row *row = &plan->catalogue->placements[index];
    const struct node_health *health = plan->health;
    uint64_t target = rebalance_target(plan, index);
    if (row->moving || placement_chooser(row) == LEAT_CHOOSER_OPERATOR ||
        (target & ~(health->live & plan->staying)) != 0 || (target & health->space->known) == 0)
        return 0;
    among &= plan->receivers & health->steady & health->space->known & ~target;
    return planner_fitting(plan->catalogue, &plan->loads, index, among, reserves);
}

static bool rebalance_make(const struct plan *plan, const struct exchange *exchange,
                           struct leat_placement_row *ret_row)
{
    return exchange->gain != 0 &&
           plan_retarget(plan, exchange->index,
                         rebalance_target(plan, exchange->index) ^ node_bit(exchange->from) ^
                             node_bit(exchange->to),
                         ret_row);
}

/* ---- racks ---- */

static bool rebalance_racks(const struct plan *plan, uint32_t index,
                            struct leat_placement_row *ret_row)
{
    const struct node_loads *loads = &plan->loads;
    uint64_t target = rebalance_target(plan, index);
    struct exchange best = {.index = index};
    for (uint64_t left = target; left != 0;) {
        unsigned from = node_take(&left);
        uint64_t wider = racks_wider(&loads->racks, target, from, plan->receivers);
        uint64_t receivers = wider != 0 ? rebalance_receivers(plan, index, wider, 1) : 0;
        uint64_t gain =
            (uint64_t)racks_count(&loads->racks, target, from) << 56 | loads->weight[from];
        if (receivers == 0 || gain <= best.gain)
            continue;
        uint64_t kept = target & ~node_bit(from);
        uint64_t chosen =
            planner_choose(plan->catalogue, loads, kept, receivers, node_set_count(target)) & ~kept;
        best = (struct exchange){index, from, node_take(&chosen), gain};
    }
    return rebalance_make(plan, &best, ret_row);
}

/* ---- relief and balance ---- */

static bool rebalance_keeps_spread(const struct plan *plan, uint64_t target, unsigned from,
                                   unsigned to)
{
    uint64_t kept = target & ~node_bit(from);
    return racks_count(&plan->loads.racks, kept, to) <= racks_count(&plan->loads.racks, kept, from);
}

static uint64_t rebalance_undrained(const struct plan *plan)
{
    uint64_t nodes = 0;
    for (uint64_t left = plan->receivers; left != 0;) {
        unsigned node = node_take(&left);
        nodes |= plan->catalogue->nodes[node].flags & LEAT_NODE_DRAINED ? 0 : node_bit(node);
    }
    return nodes;
}

/* A replica that has left stays as a mirror for a while, so mirrors count as free here. */
static uint64_t relief_low_nodes(const struct plan *plan)
{
    const struct node_space *space = plan->health->space;
    uint64_t low = 0;
    for (uint64_t left = space->known; left != 0;) {
        unsigned node = node_take(&left);
        if (space->free_bytes[node] + space->mirror_bytes[node] < plan->loads.disk_reserve[node])
            low |= node_bit(node);
    }
    return low;
}

/* The largest log goes first. */
static struct exchange rebalance_relief(const struct plan *plan)
{
    struct exchange best = {0};
    uint64_t low = relief_low_nodes(plan);
    uint64_t among = rebalance_undrained(plan);
    for (uint32_t i = 1; i < plan->catalogue->count && low != 0; i++) {
        uint64_t target = rebalance_target(plan, i);
        uint64_t sources = target & low;
        uint64_t gain = plan->health->space->log_bytes[i] + 1;
        if (sources == 0 || gain <= best.gain)
            continue;
        for (uint64_t receivers = rebalance_receivers(plan, i, among, 2); sources != 0;) {
            unsigned from = node_take(&sources);
            uint64_t kept = target & ~node_bit(from);
            uint64_t chosen = planner_choose(plan->catalogue, &plan->loads, kept, receivers,
                                             node_set_count(target)) &
                              ~kept;
            unsigned to = chosen != 0 ? node_take(&chosen) : from;
            if (to != from && rebalance_keeps_spread(plan, target, from, to))
                best = (struct exchange){i, from, to, gain};
        }
    }
    return best;
}

/* Returns the highest. Log 0 and the logs that are on every node would hide the differences. */
static uint64_t balance_loads(const struct plan *plan, struct movable_loads *ret_loads)
{
    uint64_t highest = 0;
    memset(ret_loads, 0, sizeof(*ret_loads));
    for (uint32_t i = 1; i < plan->catalogue->count; i++) {
        uint64_t target = rebalance_target(plan, i);
        uint64_t weight = planner_weight(plan->catalogue, plan->health->space, i);
        for (uint64_t left = (plan->staying & ~target) != 0 ? target : 0; left != 0;) {
            uint64_t *load = &ret_loads->bytes[node_take(&left)];
            *load += weight;
            highest = *load > highest ? *load : highest;
        }
    }
    return highest;
}

static bool balance_is_light(uint64_t load, uint64_t than)
{
    return load < than - than / 4;
}

/* The largest difference goes first, so a new node takes from all of the others in turn. */
static void balance_consider(const struct plan *plan, const struct movable_loads *loads,
                             uint32_t index, uint64_t light, struct exchange *best)
{
    uint64_t target = rebalance_target(plan, index);
    uint64_t weight = planner_weight(plan->catalogue, plan->health->space, index);
    for (uint64_t receivers = rebalance_receivers(plan, index, light, 2); receivers != 0;) {
        unsigned to = node_take(&receivers);
        for (uint64_t left = target; left != 0;) {
            unsigned from = node_take(&left);
            uint64_t high = loads->bytes[from];
            uint64_t low = loads->bytes[to];
            if (balance_is_light(low, high) && low + 2 * weight <= high &&
                high - low + weight > best->gain && rebalance_keeps_spread(plan, target, from, to))
                *best = (struct exchange){index, from, to, high - low + weight};
        }
    }
}

static struct exchange rebalance_balance(const struct plan *plan)
{
    struct movable_loads loads;
    struct exchange best = {0};
    uint64_t highest = balance_loads(plan, &loads);
    uint64_t light = 0;
    for (uint64_t left = rebalance_undrained(plan); left != 0;) {
        unsigned node = node_take(&left);
        light |= balance_is_light(loads.bytes[node], highest) ? node_bit(node) : 0;
    }
    for (uint32_t i = 1; i < plan->catalogue->count && light != 0; i++) {
        /* An operator may have moved it under release 0.2.0. */
        if (placement_chooser(&plan->catalogue->placements[i]) == LEAT_CHOOSER_PLANNER)
            balance_consider(plan, &loads, i, light, &best);
    }
    return best;
}

static bool rebalance_is_quiet(const struct plan *plan)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (plan->loads.incoming[i] != 0)
            return false;
    }
    return true;
}

bool rebalance_next(const struct plan *plan, struct leat_placement_row *ret_row)
{
    if (!plan->health->space || plan->health->steady == 0)
        return false;
    for (uint32_t i = 0; i < plan->catalogue->count; i++) {
        if (rebalance_racks(plan, i, ret_row))
            return true;
    }
    if (!plan->health->balances || !rebalance_is_quiet(plan))
        return false;
    struct exchange exchange = rebalance_relief(plan);
    if (rebalance_make(plan, &exchange, ret_row))
        return true;
    exchange = rebalance_balance(plan);
    return rebalance_make(plan, &exchange, ret_row);
}
