/* SPDX-License-Identifier: Apache-2.0
 *
 * See guards.h.
 */
#include "guards.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

int change_refuse(const struct change *change, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(change->why, change->why_bytes, format, arguments);
    va_end(arguments);
    return error;
}

/* ---- quorums ---- */

/* For a message that counts the nodes that are up. */
static const char *uncounted(const struct node_health *health, uint64_t nodes)
{
    if (nodes & health->live & health->unwritable)
        return " (not counting nodes whose disk is full or stuck)";
    return nodes & health->live & health->locked_out ? " (not counting revoked nodes)" : "";
}

int guard_departure(const struct change *change, unsigned node, bool has_successor)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint64_t live = change->health->live;
    uint64_t usable = health_usable(change->health);
    uint64_t others = planner_staying(catalogue) & ~node_bit(node);
    uint32_t node_id = catalogue->nodes[node].node_id;
    if (others == 0 && !has_successor)
        return change_refuse(change, LEAT_EINVAL,
                             "node %" PRIu32 " is the last node: add another one first", node_id);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_placement_row *row = &catalogue->placements[i];
        uint64_t voters = placement_nodes(row, row->settled);
        if (!(placement_nodes(row, UINT16_MAX) & node_bit(node)))
            continue;
        if (!node_set_has_majority(voters, live))
            return change_refuse(
                change, LEAT_EINVAL,
                "log %s has no quorum: %u of its %u replicas are up; start the others, or "
                "run 'leat recover' if they are lost",
                catalogue->rows[i].name, node_set_count(voters & live), node_set_count(voters));
        unsigned size = node_set_count(others) + has_successor;
        size = size < row->factor ? size : row->factor;
        unsigned down = node_set_count(placement_nodes(row, row->target) & others & ~usable);
        unsigned up = node_set_count(others & usable) + has_successor;
        up = up + down > size ? size - (down < size ? down : size) : up;
        if (2 * up <= size)
            return change_refuse(
                change, LEAT_EINVAL,
                "without node %" PRIu32 ", log %s would lose its quorum: %u of its %u "
                "replicas would be up%s; first start or remove the nodes that are down",
                node_id, catalogue->rows[i].name, up, size, uncounted(change->health, others));
    }
    return LEAT_OK;
}

/* A quorum that has ended already is no reason to keep a stolen key valid. Unlike a move, a
 * revocation does not wait for intact replicas, so no node with a damaged one counts. */
static bool revocation_ends_quorum(const struct node_health *health, uint64_t voters, unsigned node)
{
    return (voters & node_bit(node)) &&
           node_set_has_majority(voters, health->live & ~health->locked_out) &&
           !node_set_has_majority(voters,
                                  health_usable(health) & ~health->damaged & ~node_bit(node));
}

int guard_revocation(const struct change *change, unsigned node, uint64_t serial_min)
{
    const struct node_catalogue *catalogue = change->catalogue;
    const struct node_health *health = change->health;
    uint64_t others = ~catalogue_nodes_in(catalogue, LEAT_NODE_FREE) & ~node_bit(node);
    uint64_t serial = health->serials[node];
    if (serial == 0 || serial >= serial_min || others == 0 ||
        !(health->live & ~health->locked_out & node_bit(node)))
        return LEAT_OK;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_placement_row *row = &catalogue->placements[i];
        if (revocation_ends_quorum(health, placement_nodes(row, row->settled), node) ||
            revocation_ends_quorum(health, placement_nodes(row, row->target), node))
            return change_refuse(change, LEAT_EINVAL,
                                 "node %" PRIu32 " uses certificate %" PRIu64
                                 ", and log %s would lose its quorum without that node: first give "
                                 "it a newer certificate, and check with 'leat cert ls'",
                                 catalogue->nodes[node].node_id, serial, catalogue->rows[i].name);
    }
    return LEAT_OK;
}

int guard_target(const struct change *change, const struct leat_placement_row *row, uint64_t target)
{
    uint64_t live = change->health->live;
    uint64_t voters = placement_nodes(row, row->settled);
    /* A return to the present replicas takes nothing from the log. */
    uint64_t usable = target == voters ? live : health_usable(change->health);
    if (node_set_has_majority(voters, live) && node_set_has_majority(target, usable))
        return LEAT_OK;
    return change_refuse(
        change, LEAT_EINVAL,
        "the log would have no quorum: %u of its %u present replicas and %u of the %u "
        "new ones are up%s",
        node_set_count(voters & live), node_set_count(voters), node_set_count(target & usable),
        node_set_count(target), uncounted(change->health, target));
}

/* ---- room ---- */

int guard_refuse_memory(const struct change *change, const struct node_loads *loads, unsigned node,
                        uint64_t arena_bytes)
{
    return change_refuse(change, LEAT_EBUDGET,
                         "node %" PRIu32 " has %" PRIu64
                         " MiB of memory.budget left, and the log's arena takes %" PRIu64
                         " MiB: delete or move a log, or use a smaller --arena or fewer --replicas",
                         change->catalogue->nodes[node].node_id,
                         planner_room(change->catalogue, loads, node) >> 20, arena_bytes >> 20);
}

int guard_places(const struct change *change, const struct node_loads *loads, uint64_t nodes,
                 uint32_t log_id)
{
    while (nodes != 0) {
        unsigned node = node_take(&nodes);
        const struct leat_node_row *row = &change->catalogue->nodes[node];
        if (!planner_has_place(change->catalogue, loads, node, log_id))
            return change_refuse(change, LEAT_EBUDGET,
                                 "a worker of node %" PRIu32 " would exceed the maximum of %" PRIu32
                                 " logs: add nodes, or replace it by one with a larger "
                                 "storage.journal or worker.count",
                                 row->node_id, node_worker_logs(row));
    }
    return LEAT_OK;
}

int guard_arrival(const struct change *change, const struct node_loads *loads, uint32_t index,
                  unsigned node)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint64_t arena_bytes = leat_row_memory_bytes(&catalogue->rows[index]);
    if (planner_fitting(catalogue, loads, index, node_bit(node), 0) != 0)
        return LEAT_OK;
    if (index != 0 &&
        guard_places(change, loads, node_bit(node), catalogue->rows[index].log_id) != LEAT_OK)
        return LEAT_EBUDGET;
    if (loads->full & node_bit(node))
        return change_refuse(change, LEAT_ENOSPACE,
                             "the disk of node %" PRIu32 " is full: free some space, or choose "
                             "another node",
                             catalogue->nodes[node].node_id);
    if (planner_room(catalogue, loads, node) < arena_bytes)
        return guard_refuse_memory(change, loads, node, arena_bytes);
    return change_refuse(change, LEAT_ENOSPACE,
                         "node %" PRIu32 " has %" PRIu64 " MiB of disk space left, and the log "
                         "needs %" PRIu64 " MiB: free some space, trim the log, or choose another "
                         "node",
                         catalogue->nodes[node].node_id, loads->disk_room[node] >> 20,
                         planner_disk_need(catalogue, loads, index, node) >> 20);
}

static int refuse_departure_room(const struct change *change, const struct node_loads *loads,
                                 uint32_t index, uint64_t candidates)
{
    const struct node_catalogue *catalogue = change->catalogue;
    const struct leat_catalogue_row *log = &catalogue->rows[index];
    while (candidates != 0) {
        unsigned node = node_take(&candidates);
        if (guard_places(change, loads, node_bit(node), log->log_id) != LEAT_OK)
            return LEAT_EBUDGET;
        if (planner_room(catalogue, loads, node) >= leat_row_memory_bytes(log))
            return change_refuse(change, LEAT_ENOSPACE,
                                 "no other node has %" PRIu64 " MiB of disk space left for log %s: "
                                 "add a node, replace this one, or trim the log",
                                 planner_disk_need(catalogue, loads, index, node) >> 20, log->name);
    }
    return change_refuse(change, LEAT_EBUDGET,
                         "no other node has %" PRIu64 " MiB of memory.budget left for log %s: add "
                         "a node, replace this one, or delete a log",
                         log->arena_bytes >> 20, log->name);
}

int guard_departure_room(const struct change *change, unsigned node)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint64_t others = planner_staying(catalogue) & ~node_bit(node);
    struct node_loads loads;
    planner_loads(catalogue, change->health, &loads);
    for (uint32_t i = 1; i < catalogue->count; i++) { /* every node has a copy of log 0 */
        const struct leat_placement_row *row = &catalogue->placements[i];
        uint64_t target = placement_nodes(row, row->target);
        uint64_t kept = target & ~node_bit(node);
        if (kept == target || (others & ~target) == 0)
            continue;
        uint64_t chosen = planner_choose_fitting(catalogue, &loads, i, kept, others & ~target,
                                                 node_set_count(target)) &
                          ~kept;
        if (chosen == 0)
            return refuse_departure_room(change, &loads, i, others & ~target);
        planner_charge(catalogue, &loads, i, node_take(&chosen));
    }
    return LEAT_OK;
}
