/* SPDX-License-Identifier: Apache-2.0
 *
 * See forced.h. Tests: tests/node/test_forced.c, tests/system/changes/test_recover.py.
 */
#include "forced.h"

#include <string.h>

#include "base/layout/fork.h"

bool recovery_order_is_sane(const struct recovery_order *order)
{
    if (order->lost_count > LEAT_NODES_MAX || order->survivor_count == 0 ||
        order->survivor_count > LEAT_NODES_MAX || order->log_count == 0 ||
        order->log_count > LEAT_LOGS_MAX)
        return false;
    for (uint32_t i = 0; i < order->log_count; i++) {
        if (!leat_log_config_is_sane(&order->logs[i].config) ||
            order->logs[i].founder_count > LEAT_MEMBERS_MAX)
            return false;
    }
    return true;
}

bool recovery_bans(const struct recovery_order *order, uint32_t node_id)
{
    for (uint32_t i = 0; order && i < order->lost_count; i++) {
        if (order->lost[i] == node_id)
            return true;
    }
    return false;
}

bool recovery_has_survivor(const struct recovery_order *order, uint32_t node_id)
{
    for (uint32_t i = 0; order && i < order->survivor_count; i++) {
        if (order->survivors[i].node_id == node_id)
            return true;
    }
    return false;
}

uint32_t recovery_id(const struct recovery_order *order)
{
    return order ? order->file.crc | 1 : 0;
}

const struct recovery_log *recovery_find(const struct recovery_order *order, uint32_t log_id)
{
    uint32_t low = 0, high = order ? order->log_count : 0;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (order->logs[middle].row.log_id == log_id)
            return &order->logs[middle];
        if (order->logs[middle].row.log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

uint32_t recovery_name(const struct recovery_order *order, uint32_t log_id, uint32_t node_id)
{
    const struct recovery_log *log = recovery_find(order, log_id);
    for (unsigned i = 0; log && i < log->config.count; i++) {
        if (log->config.replicas[i].node_id == node_id)
            return order->version;
    }
    return LEAT_NAME_MIRROR;
}

/* ---- the disks of client nodes (CN4) ---- */

/* The id of such a disk. The last two words tell it from a random id. */
struct client_disk {
    uint32_t version, reports_crc, magic, node_id;
};
_Static_assert(sizeof(struct client_disk) == sizeof(struct leat_uuid), "no padding");

struct leat_uuid recovery_make_disk(const struct recovery_order *order, uint32_t node_id)
{
    const struct client_disk words = {order->version, order->reports_crc, RECOVERY_ORDER_MAGIC,
                                      node_id};
    struct leat_uuid disk;
    memcpy(&disk, &words, sizeof(disk));
    return disk;
}

uint32_t recovery_disk_version(const struct leat_uuid *disk, uint32_t node_id)
{
    struct client_disk words = {0};
    if (disk)
        memcpy(&words, disk, sizeof(words));
    return words.magic == RECOVERY_ORDER_MAGIC && words.node_id == node_id ? words.version : 0;
}

const struct leat_uuid *recovery_client_disk(const struct recovery_order *order, uint32_t node_id)
{
    for (uint32_t i = 0; order && i < LEAT_NODES_MAX; i++) {
        if (order->survivors[i].node_id == node_id && leat_node_is_client(&order->survivors[i]))
            return &order->survivors[i].disk;
    }
    return NULL;
}

/* ---- bringing the catalogue to the order ---- */

/* The lost nodes go last, so their absence shows that all else is done. */
bool recovery_is_applied(const struct recovery_order *order, const struct node_catalogue *catalogue)
{
    if (!order)
        return true;
    const struct leat_placement_row *first = catalogue_placement(catalogue, 0);
    if (!first || first->version < order->version || catalogue->last_node_id < order->last_node_id)
        return false;
    for (uint32_t i = 0; i < order->lost_count; i++) {
        if (catalogue_node(catalogue, order->lost[i]) >= 0)
            return false;
    }
    return true;
}

static bool add_row(const struct node_catalogue *catalogue, const struct leat_node_row *row,
                    struct leat_cluster_payload *ret_payload)
{
    uint64_t free_rows = catalogue_nodes_in(catalogue, LEAT_NODE_FREE);
    *ret_payload = (struct leat_cluster_payload){.effect = LEAT_EFFECT_NODE, .node = *row};
    if (free_rows != 0)
        ret_payload->index = (uint16_t)__builtin_ctzll(free_rows);
    return free_rows != 0; /* recovery_plan() has counted them */
}

/* Survivors that the recovered catalogue does not know yet, or only as joining. */
static bool next_survivor(const struct recovery_order *order,
                          const struct node_catalogue *catalogue,
                          struct leat_cluster_payload *ret_payload)
{
    for (uint32_t i = 0; i < order->survivor_count; i++) {
        int index = catalogue_node(catalogue, order->survivors[i].node_id);
        if (index < 0)
            return add_row(catalogue, &order->survivors[i], ret_payload);
        const struct leat_node_row *row = &catalogue->nodes[index];
        if (row->state == LEAT_NODE_ACTIVE && !leat_uuid_is_zero(&row->disk))
            continue;
        *ret_payload = (struct leat_cluster_payload){
            .effect = LEAT_EFFECT_NODE, .index = (uint16_t)index, .node = *row};
        ret_payload->node.state = LEAT_NODE_ACTIVE;
        ret_payload->node.disk = order->survivors[i].disk;
        return true;
    }
    return false;
}

static bool next_client(const struct recovery_order *order, const struct node_catalogue *catalogue,
                        struct leat_cluster_payload *ret_payload)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        const struct leat_node_row *row = &catalogue->nodes[i];
        const struct leat_uuid *disk = recovery_client_disk(order, row->node_id);
        if (!disk || leat_uuid_equal(disk, &row->disk))
            continue;
        *ret_payload = (struct leat_cluster_payload){
            .effect = LEAT_EFFECT_NODE, .index = (uint16_t)i, .node = *row};
        ret_payload->node.disk = *disk;
        return true;
    }
    return false;
}

static struct leat_placement_row order_placement(const struct recovery_order *order,
                                                 const struct recovery_log *log,
                                                 const struct node_catalogue *catalogue)
{
    uint64_t voters = 0;
    for (unsigned i = 0; i < log->config.count; i++) {
        int index = catalogue_node(catalogue, log->config.replicas[i].node_id);
        voters |= index >= 0 ? node_bit((unsigned)index) : 0;
    }
    struct leat_placement_row row =
        placement_found(catalogue, log->row.log_id, voters, log->factor);
    row.version = order->version;
    row.leader_id = log->chosen_id;
    row.founder_count = (uint8_t)log->founder_count;
    memcpy(row.founders, log->founders, sizeof(row.founders));
    for (unsigned i = 0; i < row.holder_count; i++)
        row.names[i] = order->version;
    return row;
}

/* Log 0 comes last. */
static bool next_placement(const struct recovery_order *order,
                           const struct node_catalogue *catalogue,
                           struct leat_cluster_payload *ret_payload)
{
    for (uint32_t i = 1; i <= order->log_count; i++) {
        const struct recovery_log *log = &order->logs[i % order->log_count];
        const struct leat_placement_row *known = catalogue_placement(catalogue, log->row.log_id);
        if (known ? known->version >= order->version
                  : log->row.log_id <= catalogue_last_id(catalogue))
            continue;
        *ret_payload =
            (struct leat_cluster_payload){.effect = known ? LEAT_EFFECT_PLACE : LEAT_EFFECT_CREATE,
                                          .placement = order_placement(order, log, catalogue)};
        if (!known)
            ret_payload->row = log->row;
        if (known && catalogue_has_labels(catalogue)) {
            ret_payload->result = recovery_id(order);
            ret_payload->index = log->outcome == RECOVERY_WHOLE
                                     ? LEAT_PLACE_RECOVERED
                                     : LEAT_PLACE_RECOVERED | LEAT_PLACE_SHORTENED;
            if (order->forks.count == order->log_count)
                leat_fork_put(
                    &(struct leat_fork){.offset = order->forks.offsets[log - order->logs]},
                    &ret_payload->row);
        }
        return true;
    }
    return false;
}

/* MB14: the highest id is entered and freed again, so that no later node gets a lost one's id. */
static bool next_lost(const struct recovery_order *order, const struct node_catalogue *catalogue,
                      struct leat_cluster_payload *ret_payload)
{
    for (uint32_t i = 0; i < order->lost_count; i++) {
        int index = catalogue_node(catalogue, order->lost[i]);
        *ret_payload =
            (struct leat_cluster_payload){.effect = LEAT_EFFECT_NODE, .index = (uint16_t)index};
        if (index >= 0)
            return true;
    }
    const struct leat_node_row highest = {.node_id = order->last_node_id,
                                          .state = LEAT_NODE_LEAVING};
    return catalogue->last_node_id < order->last_node_id &&
           add_row(catalogue, &highest, ret_payload);
}

bool recovery_next(const struct recovery_order *order, const struct node_catalogue *catalogue,
                   struct leat_cluster_payload *ret_payload)
{
    return !recovery_is_applied(order, catalogue) &&
           (next_survivor(order, catalogue, ret_payload) ||
            next_client(order, catalogue, ret_payload) ||
            next_placement(order, catalogue, ret_payload) ||
            next_lost(order, catalogue, ret_payload));
}
