/* SPDX-License-Identifier: Apache-2.0
 *
 * See plan.h.
 */
#include "plan.h"

#include "base/assert.h"

#define PLANNER_INCOMING_MAX 2u /* replicas that one node receives at a time, */
#define PLANNER_SMALL_AS_ONE LEAT_TABLE_SIZE(128u, 2u) /* where so many small ones count as one */
#define PLAN_BEGIN_ROWS      8u /* beginning a stage costs about as much as visiting so many logs */

/* ---- moves ---- */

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

/* The newcomers whose disks filled up during the move, unless the operator chose them. */
static uint64_t plan_overfull(const struct plan *plan, const struct leat_placement_row *row)
{
    if (!row->moving || placement_chooser(row) == LEAT_CHOOSER_OPERATOR)
        return 0;
    return placement_nodes(row, row->target & ~row->settled) & plan->health->full;
}

/* PL7: a move needs a majority that can write. Until it has one, the disk may yet recover. */
static uint64_t plan_dead(const struct plan *plan, const struct leat_placement_row *row)
{
    const struct node_health *health = plan->health;
    bool keeps_stuck =
        (plan->dead & health->stuck) != 0 &&
        !node_set_has_majority(placement_nodes(row, row->settled), health_usable(health));
    return keeps_stuck ? plan->dead & ~health->stuck : plan->dead;
}

/* A dead, leaving or overfull node stays in the target until another node can take its place. */
static uint64_t plan_target(const struct plan *plan, uint32_t index)
{
    const struct node_catalogue *catalogue = plan->catalogue;
    const struct node_loads *loads = &plan->loads;
    const struct leat_placement_row *row = &catalogue->placements[index];
    uint64_t target = placement_nodes(row, row->target);
    uint64_t dead = plan_dead(plan, row);
    uint64_t next = target & plan->staying & ~dead & ~plan_overfull(plan, row);
    uint64_t usable = plan->receivers & health_usable(plan->health);
    uint64_t successors = plan_successors(plan, target & ~next);
    unsigned want = node_set_count(plan->staying);
    want = want < row->factor ? want : row->factor;
    if (next == target && node_set_count(next) >= want)
        return target;
    /* the nodes that still have the data come first */
    next = planner_choose(catalogue, loads, next,
                          placement_nodes(row, row->settled) & plan->receivers & ~dead, want);
    next = planner_choose_fitting(catalogue, loads, index, next, successors & usable, want);
    next = planner_choose_fitting(catalogue, loads, index, next, usable, want);
    next = planner_choose(catalogue, loads, next, target & plan->staying, want);
    return planner_choose(catalogue, loads, next, target, want);
}

static bool plan_may_begin(const struct plan *plan, const struct leat_placement_row *row,
                           uint64_t target)
{
    uint64_t live = plan->health->live;
    if (!node_set_has_majority(placement_nodes(row, row->settled), live) ||
        !node_set_has_majority(target, health_usable(plan->health)))
        return false;
    for (uint64_t left = target & ~placement_nodes(row, UINT16_MAX);
         left != 0 && row->log_id != 0;) {
        unsigned node = node_take(&left), small = plan->loads.incoming_small[node];
        if (plan->loads.incoming[node] - small + small / PLANNER_SMALL_AS_ONE >=
            PLANNER_INCOMING_MAX)
            return false;
    }
    return true;
}

/* A pin outlasts the replacement of a node, but no choice of the planner's own. */
bool plan_retarget(const struct plan *plan, uint32_t index, uint64_t target,
                   struct leat_placement_row *ret_row)
{
    const struct leat_placement_row *row = &plan->catalogue->placements[index];
    uint64_t before = placement_nodes(row, row->target);
    uint64_t chosen = target & ~before & ~plan_successors(plan, before & ~target);
    if (target == before || !plan_may_begin(plan, row, target))
        return false;
    *ret_row = *row;
    if (!placement_retarget(ret_row, target))
        return false;
    placement_set_chooser(ret_row, chosen != 0 ? LEAT_CHOOSER_PLANNER : placement_chooser(row));
    planner_prefer(plan->catalogue, plan->health, &plan->loads, ret_row);
    return true;
}

static void plan_move(struct plan *plan, uint32_t index)
{
    plan->has_change =
        plan->catalogue->placements[index].holder_count != 0 &&
        plan_retarget(plan, index, plan_target(plan, index), &plan->change.placement);
}

/* ---- leaders ---- */

static void plan_follow_commands(const struct plan *plan, uint32_t index,
                                 struct leat_placement_row *row)
{
    const struct node_catalogue *catalogue = plan->catalogue;
    const struct leat_placement_row *commands =
        planner_commands_of(catalogue, &catalogue->labels[index], index);
    int node = commands ? catalogue_node(catalogue, commands->leader_id) : -1;
    if (node >= 0 && (planner_may_lead(catalogue, plan->health, placement_nodes(row, row->target)) &
                      node_bit((unsigned)node)))
        row->leader_id = commands->leader_id;
}

static void plan_leader(struct plan *plan, uint32_t index)
{
    struct leat_placement_row *row = &plan->change.placement;
    *row = plan->catalogue->placements[index];
    if (row->holder_count == 0)
        return;
    planner_prefer(plan->catalogue, plan->health, &plan->loads, row);
    plan_follow_commands(plan, index, row);
    plan->has_change = row->leader_id != plan->catalogue->placements[index].leader_id;
}

/* ---- nodes ---- */

static bool are_many(uint64_t nodes, uint64_t among)
{
    return 3 * node_set_count(nodes & among) > node_set_count(among);
}

/* PL7: disks that hang together have a common cause. They hold up no silent node's healing. */
static bool plan_sort_nodes(struct plan *plan)
{
    const struct node_health *health = plan->health;
    plan->staying = planner_staying(plan->catalogue);
    uint64_t active = catalogue_nodes_in(plan->catalogue, LEAT_NODE_ACTIVE) & plan->staying;
    plan->many_silent = are_many(~health->live, active);
    plan->receivers = active & health->live;
    plan->dead = plan->many_silent ? 0 : health->dead;
    if (are_many(~health->live | health->stuck, active))
        plan->dead &= ~health->stuck;
    return false;
}

static bool plan_begin_loads(struct plan *plan)
{
    planner_loads_begin(plan->catalogue, plan->health, &plan->loads);
    return true;
}

static void plan_add_load(struct plan *plan, uint32_t index)
{
    planner_add_load(plan->catalogue, plan->health, index, &plan->loads);
}

/* A leaving node that holds nothing loses its row. */
static bool plan_departure(struct plan *plan)
{
    uint64_t left = catalogue_nodes_in(plan->catalogue, LEAT_NODE_LEAVING);
    left &= left != 0 ? ~planner_staying_with_clients(plan->catalogue) : 0;
    while (left != 0 && !plan->has_change) {
        unsigned node = node_take(&left);
        plan->has_change = plan->loads.replicas[node] == 0;
        if (plan->has_change)
            plan->change =
                (struct leat_cluster_payload){.effect = LEAT_EFFECT_NODE, .index = (uint16_t)node};
    }
    return false;
}

/* ---- the stages ---- */

static const struct plan_stage stages[] = {
    {.begin = plan_sort_nodes}, {plan_begin_loads, plan_add_load},
    {.begin = plan_departure},  {.visit = plan_move},
    {.visit = plan_leader},
};

#define OWN_STAGES (sizeof(stages) / sizeof(stages[0]))

void plan_begin(struct plan *plan, const struct node_catalogue *catalogue,
                const struct node_health *health)
{
    plan->catalogue = catalogue;
    plan->health = health;
    plan->stage = 0;
    plan->is_visiting = plan->has_change = false;
    plan->change = (struct leat_cluster_payload){.effect = LEAT_EFFECT_PLACE};
}

static bool plan_has_ended(const struct plan *plan)
{
    return plan->has_change || plan->stage == OWN_STAGES + REBALANCE_STAGES;
}

bool plan_step(struct plan *plan, uint32_t rows)
{
    LEAT_ASSERT(rows > 0 && !plan_has_ended(plan));
    for (uint32_t cost = 0; cost < rows && !plan_has_ended(plan);) {
        const struct plan_stage *stage = plan->stage < OWN_STAGES
                                             ? &stages[plan->stage]
                                             : &rebalance_stages[plan->stage - OWN_STAGES];
        if (!plan->is_visiting) {
            if (cost > 0 && rows - cost < PLAN_BEGIN_ROWS)
                break;
            plan->is_visiting = !stage->begin || stage->begin(plan);
            plan->next_index = 0;
            cost += PLAN_BEGIN_ROWS;
        } else if (plan->next_index < plan->catalogue->count) {
            stage->visit(plan, plan->next_index++);
            cost++;
        } else {
            plan->is_visiting = false;
        }
        plan->stage += !plan->is_visiting;
    }
    return plan_has_ended(plan);
}

bool planner_next(const struct node_catalogue *catalogue, const struct node_health *health,
                  struct leat_cluster_payload *ret_payload)
{
    struct plan plan;
    plan_begin(&plan, catalogue, health);
    (void)plan_step(&plan, UINT32_MAX);
    *ret_payload = plan.change;
    return plan.has_change;
}
