/* SPDX-License-Identifier: Apache-2.0
 *
 * What each node holds, and which nodes suit a log's replicas and its leader. Requests and the plan
 * (plan.h) choose by it. Tests: tests/node/test_placement.c.
 */
#include <string.h>

#include "plan.h"

#define PLANNER_WORKERS     16u
#define PLANNER_SIZE_STEP   (256ull << 20) /* smaller changes of a log's size move nothing */
#define PLANNER_RESERVE_MAX (64ull << 30)  /* of a disk; it is a tenth of a smaller one */

static unsigned worker_of(const struct node_catalogue *catalogue, unsigned node, uint32_t log_id)
{
    unsigned count = catalogue->nodes[node].worker_count;
    return count > 1 && count <= PLANNER_WORKERS ? log_id % count : 0;
}

static bool is_drained(const struct node_catalogue *catalogue, unsigned node)
{
    return (catalogue->nodes[node].flags & LEAT_NODE_DRAINED) != 0;
}

uint64_t planner_weight(const struct node_catalogue *catalogue, const struct node_space *space,
                        uint32_t index)
{
    uint64_t bytes = space ? space->log_bytes[index] : 0;
    return catalogue->rows[index].arena_bytes + bytes - bytes % PLANNER_SIZE_STEP;
}

/* The log's files and the next segment. A mirror becomes the replica, and keeps its files. */
uint64_t planner_disk_need(const struct node_catalogue *catalogue, const struct node_loads *loads,
                           uint32_t index, unsigned row)
{
    const struct node_space *space = loads->space;
    uint64_t segment_bytes = catalogue->rows[index].segment_bytes;
    if (!space || space->log_bytes[index] == 0)
        return catalogue->rows[index].flags & LEAT_BASE_SPARSE ? segment_bytes : 2 * segment_bytes;
    return segment_bytes + space->log_bytes[index] -
           (space->mirrors[index] & node_bit(row) ? space->mirrored_bytes[index] : 0);
}

static void loads_charge_disk(const struct node_catalogue *catalogue, struct node_loads *loads,
                              uint32_t index, unsigned row)
{
    uint64_t need = planner_disk_need(catalogue, loads, index, row);
    if (loads->disk_room[row] != UINT64_MAX)
        loads->disk_room[row] -= need < loads->disk_room[row] ? need : loads->disk_room[row];
}

void planner_charge(const struct node_catalogue *catalogue, struct node_loads *loads,
                    uint32_t index, unsigned row)
{
    loads->arena_bytes[row] += leat_row_memory_bytes(&catalogue->rows[index]);
    loads->worker_replicas[row][worker_of(catalogue, row, catalogue->rows[index].log_id)]++;
    loads->weight[row] += planner_weight(catalogue, loads->space, index);
    loads_charge_disk(catalogue, loads, index, row);
}

void planner_loads_begin(const struct node_catalogue *catalogue, const struct node_health *health,
                         struct node_loads *loads)
{
    const struct node_space *space = health->space;
    memset(loads, 0, sizeof(*loads));
    loads->space = space;
    loads->full = health->full;
    racks_of(catalogue, &loads->racks);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        bool is_known = space && (space->known & node_bit(i));
        uint64_t tenth = is_known ? space->total_bytes[i] / 10 : 0;
        loads->disk_room[i] = is_known ? space->free_bytes[i] : UINT64_MAX;
        loads->disk_reserve[i] = tenth < PLANNER_RESERVE_MAX ? tenth : PLANNER_RESERVE_MAX;
    }
}

void planner_add_load(const struct node_catalogue *catalogue, const struct node_health *health,
                      uint32_t index, struct node_loads *loads)
{
    const struct leat_placement_row *row = &catalogue->placements[index];
    /* a move that cannot advance holds up no other */
    bool advances =
        row->moving && node_set_has_majority(placement_nodes(row, row->settled), health->live) &&
        (placement_nodes(row, row->target & ~row->settled) & ~health_usable(health)) == 0;
    bool is_small = (catalogue->rows[index].flags & LEAT_BASE_SPARSE) && health->space &&
                    health->space->log_bytes[index] == 0;
    uint64_t weight = planner_weight(catalogue, health->space, index);
    for (unsigned h = 0; h < row->holder_count; h++) {
        unsigned node = row->rows[h], worker = worker_of(catalogue, node, row->log_id);
        loads->arena_bytes[node] += leat_row_memory_bytes(&catalogue->rows[index]);
        loads->weight[node] += weight;
        if ((row->target & ~row->settled) >> h & 1) {
            loads_charge_disk(catalogue, loads, index, node);
            loads->incoming[node] += advances;
            loads->incoming_small[node] += advances && is_small;
        }
        loads->replicas[node]++;
        loads->worker_replicas[node][worker] += index != 0;
        /* An output follows its commands. If it counted, it would drive them away. */
        if (catalogue->nodes[node].node_id != row->leader_id ||
            catalogue_service_flag(catalogue, index) == LEAT_LABEL_OUTPUT)
            continue;
        loads->leaders[node]++;
        loads->worker_leaders[node][worker]++;
    }
}

void planner_loads(const struct node_catalogue *catalogue, const struct node_health *health,
                   struct node_loads *ret_loads)
{
    planner_loads_begin(catalogue, health, ret_loads);
    for (uint32_t i = 0; i < catalogue->count; i++)
        planner_add_load(catalogue, health, i, ret_loads);
}

/* Every node has a copy of log 0. */
bool planner_has_place(const struct node_catalogue *catalogue, const struct node_loads *loads,
                       unsigned row, uint32_t log_id)
{
    unsigned worker = worker_of(catalogue, row, log_id);
    return loads->worker_replicas[row][worker] + (worker == 0 ? 1u : 0u) <
           node_worker_logs(&catalogue->nodes[row]);
}

uint64_t planner_staying_with_clients(const struct node_catalogue *catalogue)
{
    uint64_t staying = catalogue_nodes_in(catalogue, LEAT_NODE_ACTIVE);
    for (uint64_t left = catalogue_nodes_in(catalogue, LEAT_NODE_JOINING); left != 0;) {
        int awaits = catalogue_node(catalogue, catalogue->nodes[node_take(&left)].replaces);
        staying |= awaits >= 0 ? node_bit((unsigned)awaits) : 0;
    }
    return staying;
}

uint64_t planner_staying(const struct node_catalogue *catalogue)
{
    return planner_staying_with_clients(catalogue) & ~catalogue_client_nodes(catalogue);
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

uint64_t planner_fitting(const struct node_catalogue *catalogue, const struct node_loads *loads,
                         uint32_t index, uint64_t nodes, unsigned reserves)
{
    uint64_t fitting = 0;
    if (index == 0) /* every node has a copy of log 0 anyway */
        return nodes & ~loads->full;
    for (uint64_t left = nodes & ~loads->full; left != 0;) {
        unsigned node = node_take(&left);
        if (planner_room(catalogue, loads, node) >=
                leat_row_memory_bytes(&catalogue->rows[index]) &&
            planner_has_place(catalogue, loads, node, catalogue->rows[index].log_id) &&
            loads->disk_room[node] >= planner_disk_need(catalogue, loads, index, node) +
                                          reserves * loads->disk_reserve[node])
            fitting |= node_bit(node);
    }
    return fitting;
}

/* The disks of the nodes in `tight` would be low afterwards. */
static uint64_t choose(const struct node_catalogue *catalogue, const struct node_loads *loads,
                       uint64_t chosen, uint64_t candidates, uint64_t tight, unsigned want)
{
    while (node_set_count(chosen) < want && (candidates & ~chosen) != 0) {
        uint64_t best_cost = UINT64_MAX;
        unsigned best = 0;
        for (uint64_t left = candidates & ~chosen; left != 0;) {
            unsigned node = node_take(&left);
            uint64_t cost = (uint64_t)racks_count(&loads->racks, chosen, node) << 58 |
                            (tight >> node & 1) << 57 |
                            (uint64_t)is_drained(catalogue, node) << 56 | loads->weight[node];
            if (cost < best_cost) {
                best_cost = cost;
                best = node;
            }
        }
        chosen |= node_bit(best);
    }
    return chosen;
}

uint64_t planner_choose(const struct node_catalogue *catalogue, const struct node_loads *loads,
                        uint64_t chosen, uint64_t candidates, unsigned want)
{
    uint64_t low = 0;
    for (uint64_t left = candidates; left != 0;) {
        unsigned node = node_take(&left);
        low |= loads->disk_room[node] < loads->disk_reserve[node] ? node_bit(node) : 0;
    }
    return choose(catalogue, loads, chosen, candidates, low, want);
}

uint64_t planner_choose_fitting(const struct node_catalogue *catalogue,
                                const struct node_loads *loads, uint32_t index, uint64_t chosen,
                                uint64_t candidates, unsigned want)
{
    uint64_t fitting = planner_fitting(catalogue, loads, index, candidates, 0);
    uint64_t roomy = planner_fitting(catalogue, loads, index, fitting, 1);
    return choose(catalogue, loads, chosen, fitting, ~roomy, want);
}

/* ---- leaders ---- */

/* PL6: other racks lead only while no node of a preferred one can. */
uint64_t planner_may_lead(const struct node_catalogue *catalogue, const struct node_health *health,
                          uint64_t nodes)
{
    uint64_t result = 0, preferred = 0;
    for (uint64_t left = nodes & ~health->dead; left != 0;) {
        unsigned node = node_take(&left);
        bool leaves = catalogue->nodes[node].state != LEAT_NODE_ACTIVE;
        result |= is_drained(catalogue, node) || leaves ? 0 : node_bit(node);
        preferred |= leat_node_is_preferred(&catalogue->nodes[node]) ? result & node_bit(node) : 0;
    }
    return (preferred & health->live) != 0 ? preferred : result;
}

/* Each such step evens out the workers, or else the nodes, so the steps end. */
static bool leads_less(const struct node_catalogue *catalogue, const struct node_loads *loads,
                       uint32_t log_id, unsigned node, unsigned than, unsigned margin)
{
    unsigned own = loads->worker_leaders[node][worker_of(catalogue, node, log_id)] + margin;
    unsigned other = loads->worker_leaders[than][worker_of(catalogue, than, log_id)];
    return own < other || (own == other && loads->leaders[node] + margin < loads->leaders[than]);
}

const struct leat_placement_row *planner_commands_of(const struct node_catalogue *catalogue,
                                                     const struct leat_label_row *label,
                                                     uint32_t index)
{
    if (!catalogue_has_labels(catalogue) || label->role != LEAT_LABEL_PARTITION ||
        !(label->flags & LEAT_LABEL_OUTPUT))
        return NULL;
    while (index-- > 0) {
        if (catalogue->labels[index].role == LEAT_LABEL_PARTITION &&
            (catalogue->labels[index].flags & LEAT_LABEL_COMMANDS))
            return &catalogue->placements[index];
    }
    return NULL;
}

void planner_prefer(const struct node_catalogue *catalogue, const struct node_health *health,
                    const struct node_loads *loads, struct leat_placement_row *row)
{
    uint64_t target = placement_nodes(row, row->target);
    uint64_t eligible = planner_may_lead(catalogue, health, target);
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
