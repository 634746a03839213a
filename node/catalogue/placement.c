/* SPDX-License-Identifier: Apache-2.0
 *
 * See placement.h. Tests: tests/node/test_placement.c.
 */
#include "placement.h"

#include <string.h>

#include "base/assert.h"

#define CATALOGUE_VOTERS 5u /* of log 0, unless more nodes founded the cluster */

int catalogue_node(const struct node_catalogue *catalogue, uint32_t node_id)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX && node_id != 0; i++) {
        if (catalogue->nodes[i].node_id == node_id)
            return (int)i;
    }
    return -1;
}

uint64_t catalogue_nodes_in(const struct node_catalogue *catalogue, enum leat_node_state state)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        nodes |= catalogue->nodes[i].state == state ? node_bit(i) : 0;
    return nodes;
}

uint64_t catalogue_client_nodes(const struct node_catalogue *catalogue)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        nodes |= leat_node_is_client(&catalogue->nodes[i]) ? node_bit(i) : 0;
    return nodes;
}

const struct leat_placement_row *catalogue_placement(const struct node_catalogue *catalogue,
                                                     uint32_t log_id)
{
    const struct leat_catalogue_row *row = catalogue_find(catalogue, log_id);
    return row && catalogue_has_nodes(catalogue) ? &catalogue->placements[row - catalogue->rows]
                                                 : NULL;
}

/* ---- one placement ---- */

uint64_t placement_nodes(const struct leat_placement_row *row, uint16_t mask)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < row->holder_count; i++)
        nodes |= mask >> i & 1 ? node_bit(row->rows[i]) : 0;
    return nodes;
}

enum leat_chooser placement_chooser(const struct leat_placement_row *row)
{
    uint32_t stored = row->holder_count < LEAT_HOLDERS_MAX ? row->names[LEAT_HOLDERS_MAX - 1] : 0;
    if (stored == LEAT_CHOOSER_PLANNER || stored == LEAT_CHOOSER_OPERATOR)
        return (enum leat_chooser)stored;
    return row->version == 0 ? LEAT_CHOOSER_PLANNER : LEAT_CHOOSER_UNKNOWN;
}

void placement_set_chooser(struct leat_placement_row *row, enum leat_chooser chooser)
{
    if (row->holder_count < LEAT_HOLDERS_MAX)
        row->names[LEAT_HOLDERS_MAX - 1] = chooser;
}

/* Present holders keep their names. New ones are named by the row's version (MB6). */
static void placement_list(struct leat_placement_row *row, uint64_t holders, uint64_t target,
                           uint64_t settled)
{
    const struct leat_placement_row before = *row;
    LEAT_ASSERT(node_set_count(holders) <= LEAT_HOLDERS_MAX);
    memset(row->rows, 0, sizeof(row->rows));
    memset(row->names, 0, sizeof(row->names));
    row->holder_count = 0;
    row->target = row->settled = 0;
    for (unsigned node = 0; node < LEAT_NODES_MAX; node++) {
        if (!(holders & node_bit(node)))
            continue;
        unsigned at = row->holder_count++;
        row->rows[at] = (uint8_t)node;
        row->names[at] = row->version;
        for (unsigned i = 0; i < before.holder_count; i++) {
            if (before.rows[i] == node)
                row->names[at] = before.names[i];
        }
        row->target |= (uint16_t)((target >> node & 1) << at);
        row->settled |= (uint16_t)((settled >> node & 1) << at);
    }
}

struct leat_placement_row placement_found(const struct node_catalogue *catalogue, uint32_t log_id,
                                          uint64_t founders, unsigned factor)
{
    struct leat_placement_row row = {.log_id = log_id, .factor = (uint8_t)factor};
    LEAT_ASSERT(founders != 0 && node_set_count(founders) <= LEAT_MEMBERS_MAX);
    placement_list(&row, founders, founders, founders);
    for (unsigned i = 0; i < row.holder_count; i++) {
        uint32_t node_id = catalogue->nodes[row.rows[i]].node_id;
        unsigned at = row.founder_count++;
        for (; at > 0 && row.founders[at - 1] > node_id; at--)
            row.founders[at] = row.founders[at - 1];
        row.founders[at] = node_id;
    }
    return row;
}

bool placement_retarget(struct leat_placement_row *row, uint64_t target)
{
    uint64_t holders = placement_nodes(row, UINT16_MAX) | target;
    if (node_set_count(holders) > LEAT_HOLDERS_MAX || row->version + 1 == LEAT_NAME_MIRROR)
        return false;
    row->version++;
    row->moving = 1;
    placement_list(row, holders, target, placement_nodes(row, row->settled));
    return true;
}

void placement_settle(struct leat_placement_row *row)
{
    uint64_t target = placement_nodes(row, row->target);
    enum leat_chooser chooser = placement_chooser(row);
    placement_list(row, target, target, target);
    placement_set_chooser(row, chooser);
    row->moving = 0;
    row->former_factor = 0;
}

struct log_placement placement_resolve(const struct node_catalogue *catalogue,
                                       const struct leat_placement_row *row)
{
    struct log_placement placement = {.version = row->version,
                                      .leader_id = row->leader_id,
                                      .target = row->target,
                                      .count = row->holder_count,
                                      .moving = row->moving != 0};
    for (unsigned i = 0; i < row->holder_count; i++)
        placement.holders[i] =
            (struct leat_replica){catalogue->nodes[row->rows[i]].node_id, row->names[i]};
    return placement;
}

uint32_t placement_name(const struct log_placement *placement, uint32_t node_id)
{
    for (unsigned i = 0; i < placement->count; i++) {
        if (placement->holders[i].node_id == node_id)
            return placement->holders[i].name;
    }
    return LEAT_NAME_MIRROR;
}

/* ---- applying ---- */

static bool node_holds_replicas(const struct node_catalogue *catalogue, unsigned node)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (placement_nodes(&catalogue->placements[i], UINT16_MAX) & node_bit(node))
            return true;
    }
    return false;
}

/* A successor makes its predecessor leave. The predecessor stays if the successor is cancelled. */
static void apply_succession(struct node_catalogue *catalogue, const struct leat_node_row *before,
                             const struct leat_node_row *after)
{
    int leaves = before->state == LEAT_NODE_FREE ? catalogue_node(catalogue, after->replaces) : -1;
    int stays = before->state == LEAT_NODE_JOINING && after->state == LEAT_NODE_FREE
                    ? catalogue_node(catalogue, before->replaces)
                    : -1;
    if (leaves >= 0)
        catalogue->nodes[leaves].state = LEAT_NODE_LEAVING;
    if (stays >= 0)
        catalogue->nodes[stays].state = LEAT_NODE_ACTIVE;
}

static void node_set_preferred(struct leat_node_row *row, bool is_preferred)
{
    row->flags &= (uint8_t)~LEAT_NODE_PREFERRED;
    row->flags |= is_preferred ? LEAT_NODE_PREFERRED : 0;
}

static int apply_prefer(struct node_catalogue *catalogue, const struct leat_node_row *asked)
{
    uint64_t nodes = racks_named(catalogue, asked->rack);
    if (catalogue->feature_level < LEAT_FEATURE_LEVEL_PREFERRED_RACKS || nodes == 0)
        return LEAT_ECORRUPT;
    while (nodes != 0)
        node_set_preferred(&catalogue->nodes[node_take(&nodes)], leat_node_is_preferred(asked));
    return LEAT_OK;
}

static int apply_node(struct node_catalogue *catalogue, unsigned index,
                      const struct leat_node_row *row)
{
    if (index >= LEAT_NODES_MAX || !leat_node_row_is_sane(row))
        return LEAT_ECORRUPT;
    const struct leat_node_row before = catalogue->nodes[index];
    bool is_new = before.state == LEAT_NODE_FREE;
    /* A node id is never reused, so a new row needs a higher one than any before (MB10). */
    if (is_new                         ? row->node_id <= catalogue->last_node_id
        : row->state == LEAT_NODE_FREE ? node_holds_replicas(catalogue, index)
                                       : row->node_id != before.node_id)
        return LEAT_ECORRUPT;
    if (is_new
            ? leat_node_is_client(row) && catalogue->feature_level < LEAT_FEATURE_LEVEL_CLIENT_NODES
            : row->state != LEAT_NODE_FREE &&
                  leat_node_is_client(row) != leat_node_is_client(&before))
        return LEAT_ECORRUPT;
    apply_succession(catalogue, &before, row);
    /* PL5: the preference belongs to the rack, so a node that joins or moves takes its rack's. */
    bool is_preferred = (racks_named(catalogue, row->rack) & racks_preferred(catalogue)) != 0;
    catalogue->nodes[index] = *row;
    node_set_preferred(&catalogue->nodes[index], is_preferred);
    if (is_new)
        catalogue->last_node_id = row->node_id;
    return LEAT_OK;
}

/* Until here every log was on every founder. */
static int apply_level(struct node_catalogue *catalogue, uint32_t level,
                       const struct leat_uuid *random)
{
    const struct leat_labelled_rows table = {catalogue->rows, catalogue->labels, catalogue->count};
    uint64_t founders = catalogue_nodes_in(catalogue, LEAT_NODE_ACTIVE);
    unsigned count = node_set_count(founders);
    if (level < LEAT_FEATURE_LEVEL_MEMBERSHIP || level > LEAT_FEATURE_LEVEL_MAX)
        return LEAT_ECORRUPT;
    if (catalogue_has_nodes(catalogue)) {
        if (level >= LEAT_FEATURE_LEVEL_TOPICS && !catalogue_has_labels(catalogue))
            leat_labels_convert(&table, random);
        if (level > catalogue->feature_level)
            catalogue->feature_level = level;
        return LEAT_OK;
    }
    if (count == 0 || count > LEAT_MEMBERS_MAX || level >= LEAT_FEATURE_LEVEL_TOPICS)
        return LEAT_ECORRUPT;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        uint32_t log_id = catalogue->rows[i].log_id;
        unsigned factor =
            log_id == 0 && count <= CATALOGUE_VOTERS ? CATALOGUE_VOTERS : LEAT_MEMBERS_MAX;
        struct leat_placement_row *row = &catalogue->placements[i];
        if (catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED)
            continue;
        *row = placement_found(catalogue, log_id, founders, factor);
        row->leader_id = row->founders[log_id % count];
    }
    catalogue->feature_level = level;
    return LEAT_OK;
}

/* CT4: a forced recovery may reuse positions. CP4: a compacted partition then takes no appends
 * until the keeper has compared it with its image. */
static void apply_recovery(struct node_catalogue *catalogue, size_t index,
                           const struct leat_cluster_payload *payload)
{
    struct leat_label_row *label = &catalogue->labels[index];
    struct leat_uuid random = {{0}};
    memcpy(random.bytes, &payload->result, sizeof(payload->result));
    label->history = leat_history_next(&random, label->history);
    if ((payload->index & LEAT_PLACE_SHORTENED) && label->role == LEAT_LABEL_PARTITION &&
        (label->flags & LEAT_LABEL_COMPACTED) && catalogue->rows[index].retention_ns == 0) {
        label->flags |= LEAT_LABEL_SHORTENED;
        catalogue->rows[index].retention_ns = LEAT_ROW_RESTORING;
    }
}

static int apply_placement(struct node_catalogue *catalogue,
                           const struct leat_cluster_payload *payload)
{
    const struct leat_placement_row *row = &payload->placement;
    const struct leat_placement_row *known = catalogue_placement(catalogue, row->log_id);
    if (!known || row->version < known->version || !leat_placement_is_sane(row, catalogue->nodes))
        return LEAT_ECORRUPT;
    catalogue->placements[known - catalogue->placements] = *row;
    if (catalogue_has_labels(catalogue) && (payload->index & LEAT_PLACE_RECOVERED))
        apply_recovery(catalogue, (size_t)(known - catalogue->placements), payload);
    return LEAT_OK;
}

static int apply_create(struct node_catalogue *catalogue,
                        const struct leat_cluster_payload *payload)
{
    if (!catalogue_has_nodes(catalogue) || payload->placement.log_id != payload->row.log_id ||
        payload->row.name[LEAT_CATALOGUE_NAME_BYTES - 1] != 0 ||
        !leat_placement_is_sane(&payload->placement, catalogue->nodes))
        return LEAT_ECORRUPT;
    int rc = catalogue_add(catalogue, &payload->row, &payload->placement);
    if (rc != LEAT_OK || !catalogue_has_labels(catalogue))
        return rc;
    const struct leat_labelled_rows table = {catalogue->rows, catalogue->labels, catalogue->count};
    table.labels[table.count - 1] = leat_label_new(&payload->row, &payload->request);
    leat_labels_adopt(&table, table.count - 1);
    return LEAT_OK;
}

int catalogue_apply_cluster(struct node_catalogue *catalogue,
                            const struct leat_cluster_payload *payload)
{
    switch (payload->effect) {
    case LEAT_EFFECT_NODE:
        return apply_node(catalogue, payload->index, &payload->node);
    case LEAT_EFFECT_LEVEL:
        return apply_level(catalogue, payload->result, &payload->request);
    case LEAT_EFFECT_PLACE:
        return apply_placement(catalogue, payload);
    case LEAT_EFFECT_CREATE:
        return apply_create(catalogue, payload);
    case LEAT_EFFECT_PREFER:
        return apply_prefer(catalogue, &payload->node);
    default:
        return LEAT_ECORRUPT;
    }
}
