/* SPDX-License-Identifier: Apache-2.0
 *
 * Where replicas and leaders should go. The planner keeps no state: each call compares the
 * placements with the node table and returns one change. Any leader of log 0 can therefore continue
 * another's work. Tests: tests/node/test_placement.c.
 */
#include <string.h>

#include "placement.h"

#define PLANNER_INCOMING_MAX 2u /* replicas that one node receives at a time */
#define PLANNER_WORKERS      16u

static unsigned worker_of(const struct node_catalogue *catalogue, unsigned node, uint32_t log_id)
{
    unsigned count = catalogue->nodes[node].worker_count;
    return count > 1 && count <= PLANNER_WORKERS ? log_id % count : 0;
}

static bool is_drained(const struct node_catalogue *catalogue, unsigned node)
{
    return (catalogue->nodes[node].flags & LEAT_NODE_DRAINED) != 0;
}

void planner_loads(const struct node_catalogue *catalogue, const struct node_health *health,
                   struct node_loads *ret_loads)
{
    memset(ret_loads, 0, sizeof(*ret_loads));
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_placement_row *row = &catalogue->placements[i];
        /* a move that cannot advance holds up no other */
        bool advances = row->moving &&
                        node_set_has_majority(placement_nodes(row, row->settled), health->live) &&
                        (placement_nodes(row, row->target & ~row->settled) & ~health->live) == 0;
        for (unsigned h = 0; h < row->holder_count; h++) {
            unsigned node = row->rows[h];
            ret_loads->arena_bytes[node] += catalogue->rows[i].arena_bytes;
            ret_loads->replicas[node]++;
            ret_loads->incoming[node] += advances && ((row->target & ~row->settled) >> h & 1);
            if (catalogue->nodes[node].node_id != row->leader_id)
                continue;
            ret_loads->leaders[node]++;
            ret_loads->worker_leaders[node][worker_of(catalogue, node, row->log_id)]++;
        }
    }
}

uint64_t planner_staying(const struct node_catalogue *catalogue)
{
    uint64_t staying = catalogue_nodes_in(catalogue, LEAT_NODE_ACTIVE);
    for (uint64_t left = catalogue_nodes_in(catalogue, LEAT_NODE_JOINING); left != 0;) {
        int awaits = catalogue_node(catalogue, catalogue->nodes[node_take(&left)].replaces);
        staying |= awaits >= 0 ? node_bit((unsigned)awaits) : 0;
    }
    return staying;
}

uint64_t planner_room(const struct node_catalogue *catalogue, const struct node_loads *loads,
                      unsigned row)
{
    uint64_t budget = (uint64_t)catalogue->nodes[row].budget_mib << 20;
    if (budget == 0)
        return LEAT_ARENA_BYTES_MAX;
    return budget > loads->arena_bytes[row] ? budget - loads->arena_bytes[row] : 0;
}

/* ---- choosing nodes ---- */

static unsigned rack_mates(const struct node_catalogue *catalogue, uint64_t chosen, unsigned node)
{
    const char *rack = catalogue->nodes[node].rack;
    unsigned count = 0;
    while (chosen != 0 && rack[0] != 0)
        count += strncmp(rack, catalogue->nodes[node_take(&chosen)].rack, LEAT_RACK_BYTES) == 0;
    return count;
}

uint64_t planner_choose(const struct node_catalogue *catalogue, const struct node_loads *loads,
                        uint64_t chosen, uint64_t candidates, unsigned want)
{
    while (node_set_count(chosen) < want && (candidates & ~chosen) != 0) {
        uint64_t best_cost = UINT64_MAX;
        unsigned best = 0;
        for (uint64_t left = candidates & ~chosen; left != 0;) {
            unsigned node = node_take(&left);
            uint64_t cost = (uint64_t)rack_mates(catalogue, chosen, node) << 56 |
                            (uint64_t)is_drained(catalogue, node) << 55 | loads->arena_bytes[node];
            if (cost < best_cost) {
                best_cost = cost;
                best = node;
            }
        }
        chosen |= node_bit(best);
    }
    return chosen;
}

/* ---- leaders ---- */

static uint64_t may_lead(const struct node_catalogue *catalogue, const struct node_health *health,
                         uint64_t nodes)
{
    uint64_t result = 0;
    for (uint64_t left = nodes & ~health->dead; left != 0;) {
        unsigned node = node_take(&left);
        bool leaves = catalogue->nodes[node].state != LEAT_NODE_ACTIVE;
        result |= is_drained(catalogue, node) || leaves ? 0 : node_bit(node);
    }
    return result;
}

/* Each such step evens out the workers, or else the nodes, so the steps end. */
static bool leads_less(const struct node_catalogue *catalogue, const struct node_loads *loads,
                       uint32_t log_id, unsigned node, unsigned than, unsigned margin)
{
    unsigned own = loads->worker_leaders[node][worker_of(catalogue, node, log_id)] + margin;
    unsigned other = loads->worker_leaders[than][worker_of(catalogue, than, log_id)];
    return own < other || (own == other && loads->leaders[node] + margin < loads->leaders[than]);
}

void planner_prefer(const struct node_catalogue *catalogue, const struct node_health *health,
                    const struct node_loads *loads, struct leat_placement_row *row)
{
    uint64_t target = placement_nodes(row, row->target);
    uint64_t eligible = may_lead(catalogue, health, target);
    int present = -1, best = -1;
    for (uint64_t left = target; left != 0;) {
        unsigned node = node_take(&left);
        if (catalogue->nodes[node].node_id == row->leader_id)
            present = (int)node;
        if ((eligible & health->live & node_bit(node)) &&
            (best < 0 || leads_less(catalogue, loads, row->log_id, node, (unsigned)best, 0)))
            best = (int)node;
    }
    if (present >= 0 && (best < 0 || ((eligible & node_bit((unsigned)present)) &&
                                      !leads_less(catalogue, loads, row->log_id, (unsigned)best,
                                                  (unsigned)present, 1))))
        return;
    row->leader_id = catalogue->nodes[best >= 0 ? (unsigned)best : node_take(&target)].node_id;
}

/* ---- moves ---- */

struct plan {
    const struct node_catalogue *catalogue;
    const struct node_health *health;
    uint64_t staying;
    uint64_t receivers; /* active and live */
    uint64_t dead;      /* nobody while too many nodes are silent */
    struct node_loads loads;
};

/* The successors of `gone`. */
static uint64_t plan_successors(const struct plan *plan, uint64_t gone)
{
    uint64_t successors = 0;
    for (uint64_t left = gone != 0 ? plan->receivers : 0; left != 0;) {
        unsigned node = node_take(&left);
        int before = catalogue_node(plan->catalogue, plan->catalogue->nodes[node].replaces);
        successors |= before >= 0 && (gone & node_bit((unsigned)before)) ? node_bit(node) : 0;
    }
    return successors;
}

/* A dead or leaving node stays in the target until another node can take its place. */
static uint64_t plan_target(const struct plan *plan, uint32_t index)
{
    const struct node_catalogue *catalogue = plan->catalogue;
    const struct leat_placement_row *row = &catalogue->placements[index];
    uint64_t target = placement_nodes(row, row->target), fitting = 0;
    uint64_t next = target & plan->staying & ~plan->dead;
    unsigned want = node_set_count(plan->staying);
    want = want < row->factor ? want : row->factor;
    if (next == target && node_set_count(next) >= want)
        return target;
    for (uint64_t left = plan->receivers; left != 0;) {
        unsigned node = node_take(&left);
        if (row->log_id == 0 || /* every node has its arena anyway */
            planner_room(catalogue, &plan->loads, node) >= catalogue->rows[index].arena_bytes)
            fitting |= node_bit(node);
    }
    const uint64_t choices[] = {
        placement_nodes(row, row->settled) & plan->receivers, /* they still have the data */
        plan_successors(plan, target & ~next) & fitting,
        fitting,
        target & plan->staying,
        target,
    };
    for (unsigned i = 0; i < sizeof(choices) / sizeof(choices[0]); i++)
        next = planner_choose(catalogue, &plan->loads, next, choices[i], want);
    return next;
}

static bool plan_may_begin(const struct plan *plan, const struct leat_placement_row *row,
                           uint64_t target)
{
    uint64_t live = plan->health->live;
    if (!node_set_has_majority(placement_nodes(row, row->settled), live) ||
        !node_set_has_majority(target, live))
        return false;
    for (uint64_t left = target & ~placement_nodes(row, UINT16_MAX);
         left != 0 && row->log_id != 0;) {
        if (plan->loads.incoming[node_take(&left)] >= PLANNER_INCOMING_MAX)
            return false;
    }
    return true;
}

static bool plan_move(const struct plan *plan, struct leat_placement_row *ret_row)
{
    for (uint32_t i = 0; i < plan->catalogue->count; i++) {
        const struct leat_placement_row *row = &plan->catalogue->placements[i];
        if (row->holder_count == 0)
            continue;
        uint64_t target = plan_target(plan, i);
        if (target == placement_nodes(row, row->target) || !plan_may_begin(plan, row, target))
            continue;
        *ret_row = *row;
        if (!placement_retarget(ret_row, target))
            continue;
        planner_prefer(plan->catalogue, plan->health, &plan->loads, ret_row);
        return true;
    }
    return false;
}

static bool plan_leader(const struct plan *plan, struct leat_placement_row *ret_row)
{
    for (uint32_t i = 0; i < plan->catalogue->count; i++) {
        *ret_row = plan->catalogue->placements[i];
        if (ret_row->holder_count == 0)
            continue;
        planner_prefer(plan->catalogue, plan->health, &plan->loads, ret_row);
        if (ret_row->leader_id != plan->catalogue->placements[i].leader_id)
            return true;
    }
    return false;
}

bool planner_next(const struct node_catalogue *catalogue, const struct node_health *health,
                  struct leat_cluster_payload *ret_payload)
{
    uint64_t active = catalogue_nodes_in(catalogue, LEAT_NODE_ACTIVE);
    uint64_t leaving = catalogue_nodes_in(catalogue, LEAT_NODE_LEAVING);
    bool many_silent = 3 * node_set_count(active & ~health->live) > node_set_count(active);
    struct plan plan = {.catalogue = catalogue,
                        .health = health,
                        .staying = planner_staying(catalogue),
                        .receivers = active & health->live,
                        .dead = many_silent ? 0 : health->dead};
    planner_loads(catalogue, health, &plan.loads);
    for (uint64_t left = leaving & ~plan.staying; left != 0;) {
        unsigned node = node_take(&left);
        if (plan.loads.replicas[node] != 0)
            continue;
        *ret_payload =
            (struct leat_cluster_payload){.effect = LEAT_EFFECT_NODE, .index = (uint16_t)node};
        return true;
    }
    *ret_payload = (struct leat_cluster_payload){.effect = LEAT_EFFECT_PLACE};
    return plan_move(&plan, &ret_payload->placement) || plan_leader(&plan, &ret_payload->placement);
}
