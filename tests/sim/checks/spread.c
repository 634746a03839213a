/* SPDX-License-Identifier: Apache-2.0 */
#include "spread.h"

#include <string.h>

#include "check.h"
#include "cluster.h"
#include "draw.h"
#include "roster.h"

#define QUIET_NS (3 * SIM_S) /* a new leader of log 0 waits for two seconds */

static struct {
    bool pinned[ROSTER_LOGS_MAX]; /* the operator chose its present target */
    uint64_t quiet_since_ns;
} all;

static uint64_t rows_of(const struct leat_placement_row *placement)
{
    uint64_t rows = 0;
    for (unsigned i = 0; i < placement->holder_count; i++)
        rows |= (uint64_t)(placement->target >> i & 1) << placement->rows[i];
    return rows;
}

static uint64_t active_rows(void)
{
    uint64_t rows = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        rows |= (uint64_t)(roster.nodes[i].state == LEAT_NODE_ACTIVE &&
                           !leat_node_is_client(&roster.nodes[i]))
                << i;
    return rows;
}

/* How many pairs of these nodes share a rack. */
static unsigned rack_pairs(uint64_t rows)
{
    unsigned pairs = 0;
    for (; rows != 0; rows &= rows - 1) {
        const char *rack = roster.nodes[__builtin_ctzll(rows)].rack;
        for (uint64_t left = rows & (rows - 1); left != 0 && rack[0] != 0; left &= left - 1)
            pairs += strcmp(rack, roster.nodes[__builtin_ctzll(left)].rack) == 0;
    }
    return pairs;
}

static bool is_chosen_by(const struct leat_placement_row *placement, enum leat_chooser chooser)
{
    return placement->holder_count < LEAT_HOLDERS_MAX &&
           placement->names[LEAT_HOLDERS_MAX - 1] == chooser;
}

/* ---- each move ---- */

/* Without self-healing, the planner has no other reason to drop an active node. */
static void exchange_look(const struct leat_placement_row *before,
                          const struct leat_placement_row *placement)
{
    uint64_t old = rows_of(before);
    uint64_t new = rows_of(placement);
    if (draw.dead_after_ms != 0 || draw.disaster || before->moving ||
        (old & ~new & active_rows()) == 0)
        return;
    reached.moves_voluntary++;
    if (all.pinned[before->log_id])
        world_fail("PL1", "the planner moves log %u, which the operator has placed",
                   before->log_id);
    if (rack_pairs(new) > rack_pairs(old))
        world_fail("PL2", "the planner moves log %u into fewer racks", before->log_id);
}

void spread_commit(const struct leat_cluster_payload *payload)
{
    const struct leat_placement_row *placement = &payload->placement;
    const struct leat_placement_row *before = &roster.placements[placement->log_id];
    bool was_asked = !leat_uuid_is_zero(&payload->request);
    bool *pinned = &all.pinned[placement->log_id];
    if (before->holder_count == 0)
        return;
    if (placement->version == before->version) {
        if (was_asked && placement->moving == before->moving) /* only the pin changes */
            *pinned = is_chosen_by(placement, LEAT_CHOOSER_OPERATOR);
        return;
    }
    if (!was_asked)
        exchange_look(before, placement);
    *pinned = was_asked && placement->holder_count < LEAT_HOLDERS_MAX;
    all.quiet_since_ns = 0;
}

/* ---- at the end ---- */

static bool could_be_wider(uint64_t rows)
{
    unsigned pairs = rack_pairs(rows);
    for (uint64_t from = pairs > 0 ? rows : 0; from != 0; from &= from - 1) {
        for (uint64_t to = active_rows() & ~rows; to != 0; to &= to - 1) {
            if (rack_pairs(rows ^ (from & -from) ^ (to & -to)) < pairs)
                return true;
        }
    }
    return false;
}

/* A node has none of the logs that could be elsewhere, and another has two that the planner may
 * move. With several racks that may be right. */
static bool a_node_is_left_empty(void)
{
    uint64_t empty = active_rows();
    uint64_t once = 0;
    uint64_t twice = 0;
    for (uint32_t id = 1; id <= roster.last_log_id; id++) {
        const struct leat_placement_row *placement = &roster.placements[id];
        uint64_t rows = rows_of(placement) != active_rows() ? rows_of(placement) : 0;
        empty &= ~rows;
        if (is_chosen_by(placement, LEAT_CHOOSER_PLANNER) ||
            (placement->version == 0 && is_chosen_by(placement, LEAT_CHOOSER_UNKNOWN))) {
            twice |= once & rows;
            once |= rows;
        }
    }
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        empty &= ~((uint64_t)(roster.nodes[i].flags & LEAT_NODE_DRAINED) << i);
    return draw.racks <= 1 && empty != 0 && twice != 0;
}

bool spread_is_settled(const char **ret_why)
{
    bool may_move = false;
    *ret_why = "PL3: a log that is not pinned could be in more racks";
    for (uint32_t id = 0; id <= roster.last_log_id; id++) {
        const struct leat_placement_row *placement = &roster.placements[id];
        if (placement->holder_count == 0 || is_chosen_by(placement, LEAT_CHOOSER_OPERATOR))
            continue;
        if (could_be_wider(rows_of(placement)))
            return false;
        may_move |= id != 0 && rows_of(placement) != active_rows();
    }
    if (draw.balance_after_ms == 0 || !may_move)
        return true;
    if (all.quiet_since_ns == 0)
        all.quiet_since_ns = world.now_ns;
    *ret_why = "PL4: the planner leaves a node empty, or does not come to rest";
    return !a_node_is_left_empty() &&
           world.now_ns - all.quiet_since_ns > draw.balance_after_ms * SIM_MS + QUIET_NS;
}
