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

static void rebalance_make(struct plan *plan, const struct exchange *exchange)
{
    plan->has_change =
        exchange->gain != 0 && plan_retarget(plan, exchange->index,
                                             rebalance_target(plan, exchange->index) ^
                                                 node_bit(exchange->from) ^ node_bit(exchange->to),
                                             &plan->change.placement);
}

/* ---- racks ---- */

static bool racks_begin(struct plan *plan)
{
    plan->rebalance.is_wanted =
        !plan->many_silent && plan->health->space && plan->health->steady != 0;
    return plan->rebalance.is_wanted;
}

static void racks_visit(struct plan *plan, uint32_t index)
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
    rebalance_make(plan, &best);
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

static bool rebalance_is_quiet(const struct plan *plan)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (plan->loads.incoming[i] != 0)
            return false;
    }
    return true;
}

static bool relief_begin(struct plan *plan)
{
    struct rebalance *state = &plan->rebalance;
    state->is_wanted = state->is_wanted && plan->health->balances && rebalance_is_quiet(plan);
    state->best.gain = 0;
    state->low = state->is_wanted ? relief_low_nodes(plan) : 0;
    state->undrained = rebalance_undrained(plan);
    return state->low != 0;
}

/* The largest log goes first. */
static void relief_visit(struct plan *plan, uint32_t index)
{
    struct rebalance *state = &plan->rebalance;
    uint64_t target = rebalance_target(plan, index);
    uint64_t sources = target & state->low;
    uint64_t gain = plan->health->space->log_bytes[index] + 1;
    if (index == 0 || sources == 0 || gain <= state->best.gain)
        return;
    for (uint64_t receivers = rebalance_receivers(plan, index, state->undrained, 2);
         sources != 0;) {
        unsigned from = node_take(&sources);
        uint64_t kept = target & ~node_bit(from);
        uint64_t chosen =
            planner_choose(plan->catalogue, &plan->loads, kept, receivers, node_set_count(target)) &
            ~kept;
        unsigned to = chosen != 0 ? node_take(&chosen) : from;
        if (to != from && rebalance_keeps_spread(plan, target, from, to))
            state->best = (struct exchange){index, from, to, gain};
    }
}

/* Makes the relief, if there is one. */
static bool weights_begin(struct plan *plan)
{
    struct rebalance *state = &plan->rebalance;
    rebalance_make(plan, &state->best);
    state->best.gain = state->highest_load = 0;
    memset(state->loads, 0, sizeof(state->loads));
    return state->is_wanted;
}

/* Log 0 and the logs that are on every node would hide the differences. */
static void weights_visit(struct plan *plan, uint32_t index)
{
    struct rebalance *state = &plan->rebalance;
    uint64_t target = rebalance_target(plan, index);
    uint64_t weight = planner_weight(plan->catalogue, plan->health->space, index);
    for (uint64_t left = index != 0 && (plan->staying & ~target) != 0 ? target : 0; left != 0;) {
        uint64_t *load = &state->loads[node_take(&left)];
        *load += weight;
        state->highest_load = *load > state->highest_load ? *load : state->highest_load;
    }
}

static bool balance_is_light(uint64_t load, uint64_t than)
{
    return load < than - than / 4;
}

static bool balance_choose_light(struct plan *plan)
{
    struct rebalance *state = &plan->rebalance;
    state->light = 0;
    for (uint64_t left = state->undrained; left != 0;) {
        unsigned node = node_take(&left);
        state->light |=
            balance_is_light(state->loads[node], state->highest_load) ? node_bit(node) : 0;
    }
    return state->light != 0;
}

/* The largest difference goes first, so a new node takes from all of the others in turn. */
static void balance_consider(struct plan *plan, uint32_t index)
{
    struct rebalance *state = &plan->rebalance;
    /* An operator may have moved it under release 0.2.0. */
    if (index == 0 ||
        placement_chooser(&plan->catalogue->placements[index]) != LEAT_CHOOSER_PLANNER)
        return;
    uint64_t target = rebalance_target(plan, index);
    uint64_t weight = planner_weight(plan->catalogue, plan->health->space, index);
    for (uint64_t receivers = rebalance_receivers(plan, index, state->light, 2); receivers != 0;) {
        unsigned to = node_take(&receivers);
        for (uint64_t left = target; left != 0;) {
            unsigned from = node_take(&left);
            uint64_t high = state->loads[from];
            uint64_t low = state->loads[to];
            if (balance_is_light(low, high) && low + 2 * weight <= high &&
                high - low + weight > state->best.gain &&
                rebalance_keeps_spread(plan, target, from, to))
                state->best = (struct exchange){index, from, to, high - low + weight};
        }
    }
}

static bool balance_end(struct plan *plan)
{
    rebalance_make(plan, &plan->rebalance.best);
    return false;
}

const struct plan_stage rebalance_stages[REBALANCE_STAGES] = {
    {racks_begin, racks_visit},     {relief_begin, relief_visit},
    {weights_begin, weights_visit}, {balance_choose_light, balance_consider},
    {.begin = balance_end},
};
