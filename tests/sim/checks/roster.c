/* SPDX-License-Identifier: Apache-2.0 */
#include "roster.h"

#include <stdio.h>
#include <string.h>

#include "base/layout/label.h"
#include "check.h"
#include "cluster.h"
#include "configs.h"
#include "draw.h"
#include "ledger.h"
#include "spread.h"

struct sim_roster roster;

/* ---- questions ---- */

const struct leat_node_row *roster_row(unsigned node)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (roster.nodes[i].node_id == node + 1)
            return &roster.nodes[i];
    }
    return NULL;
}

enum leat_node_state roster_state(unsigned node)
{
    if (!roster.is_on)
        return node < draw.nodes ? LEAT_NODE_ACTIVE : LEAT_NODE_FREE;
    const struct leat_node_row *row = roster_row(node);
    return row ? row->state : LEAT_NODE_FREE;
}

unsigned roster_count(enum leat_node_state state)
{
    unsigned count = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        count += roster.nodes[i].state == state &&
                 !(state == LEAT_NODE_ACTIVE && leat_node_is_client(&roster.nodes[i]));
    return roster.is_on ? count : state == LEAT_NODE_ACTIVE ? (unsigned)draw.nodes : 0;
}

unsigned roster_holder(const struct leat_placement_row *placement, unsigned holder)
{
    return roster.nodes[placement->rows[holder]].node_id - 1;
}

uint32_t roster_name(uint32_t log, unsigned node)
{
    const struct leat_placement_row *placement = &roster.placements[log];
    if (!roster.is_on)
        return node < draw.nodes ? LEAT_NAME_FOUNDER : LEAT_NAME_MIRROR;
    for (unsigned i = 0; i < placement->holder_count; i++) {
        if (roster_holder(placement, i) == node)
            return placement->names[i];
    }
    return LEAT_NAME_MIRROR;
}

bool roster_is_settled(const char **ret_why)
{
    unsigned active = roster_count(LEAT_NODE_ACTIVE);
    *ret_why = "a node still joins or leaves";
    if (roster_count(LEAT_NODE_JOINING) + roster_count(LEAT_NODE_LEAVING) > 0)
        return false;
    for (uint32_t id = 0; roster.is_on && id <= roster.last_log_id; id++) {
        const struct leat_placement_row *placement = &roster.placements[id];
        unsigned wanted = placement->factor < active ? placement->factor : active;
        *ret_why = placement->moving ? "a log still moves" : "a log has the wrong replica count";
        if (placement->moving || placement->holder_count != wanted)
            return false;
    }
    return true;
}

/* ---- traces ---- */

static void row_trace(const struct leat_node_row *row)
{
    static const char *const states[] = {"free", "joining", "active", "leaving"};
    world_trace("table: node %u is %s%s, replaces %u, address %x, disk %02x%02x", row->node_id,
                states[row->state], row->flags & LEAT_NODE_DRAINED ? " and drained" : "",
                row->replaces, row->address.ipv4, row->disk.bytes[0], row->disk.bytes[1]);
}

static void placement_trace(const struct leat_placement_row *placement)
{
    char text[LEAT_HOLDERS_MAX * 32] = "";
    for (unsigned i = 0, at = 0; i < placement->holder_count && world.trace; i++)
        at += (unsigned)snprintf(text + at, sizeof(text) - at, " %u/%u%s",
                                 roster_holder(placement, i) + 1, placement->names[i],
                                 placement->target >> i & 1 ? "" : "(drop)");
    world_trace("placement: log %u, version %u, factor %u, leader %u%s:%s", placement->log_id,
                placement->version, placement->factor, placement->leader_id,
                placement->moving ? ", moving" : "", text);
}

void roster_trace(void)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (roster.nodes[i].node_id != 0)
            row_trace(&roster.nodes[i]);
    }
    for (uint32_t id = 0; roster.is_on && id <= roster.last_log_id; id++) {
        if (roster.placements[id].holder_count > 0)
            placement_trace(&roster.placements[id]);
    }
}

/* ---- nodes ---- */

/* MB10: a new row has a new id, and a row keeps its disk. */
static void node_look(const struct leat_node_row *before, const struct leat_node_row *row)
{
    if (row->node_id != before->node_id && row->node_id <= roster.last_node_id)
        world_fail("MB10", "node id %u is given out, and the ids up to %u were before",
                   row->node_id, roster.last_node_id);
    if (row->node_id == before->node_id && !leat_uuid_is_zero(&before->disk) &&
        !leat_uuid_equal(&before->disk, &row->disk))
        world_fail("MB10", "the node table pins another disk for node %u", row->node_id);
    if (row->replaces != 0 &&
        leat_node_is_client(row) != cluster.nodes[row->replaces - 1].is_client)
        world_fail("CN1", "node %u replaces a node of another kind", row->node_id);
}

/* PL5 */
static uint8_t rack_preference(const char *rack)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX && rack[0] != 0; i++) {
        if (strcmp(rack, roster.nodes[i].rack) == 0)
            return roster.nodes[i].flags & LEAT_NODE_PREFERRED;
    }
    return 0;
}

static void prefer_commit(const struct leat_node_row *asked)
{
    world_trace("table: %s has preference %u", asked->rack, leat_node_is_preferred(asked));
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        struct leat_node_row *row = &roster.nodes[i];
        if (strcmp(asked->rack, row->rack) == 0)
            row->flags = (row->flags & ~LEAT_NODE_PREFERRED) | asked->flags;
    }
}

static void node_free(unsigned index)
{
    unsigned node = roster.nodes[index].node_id - 1;
    for (uint32_t id = 0; id <= roster.last_log_id; id++) {
        if (roster_name(id, node) != LEAT_NAME_MIRROR)
            world_fail("MB9", "node %u leaves the node table while it holds log %u", node + 1, id);
    }
    world_trace("table: node %u is removed", node + 1);
    reached.nodes_removed++;
    cluster_remove(&cluster.nodes[node]);
}

/* A successor's row makes its predecessor leave. Cancelling the successor ends that. */
static void succession_commit(const struct leat_node_row *before, const struct leat_node_row *row)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        struct leat_node_row *other = &roster.nodes[i];
        if (other->node_id == 0)
            continue;
        if (before->state == LEAT_NODE_FREE && other->node_id == row->replaces)
            other->state = LEAT_NODE_LEAVING;
        if (before->state == LEAT_NODE_JOINING && row->state == LEAT_NODE_FREE &&
            other->node_id == before->replaces)
            other->state = LEAT_NODE_ACTIVE;
    }
}

static void node_commit(unsigned index, const struct leat_node_row *row)
{
    if (roster.is_on && row->node_id != 0)
        node_look(&roster.nodes[index], row);
    if (roster.is_on && row->node_id == 0)
        node_free(index);
    reached.nodes_joined +=
        roster.nodes[index].state == LEAT_NODE_JOINING && row->state == LEAT_NODE_ACTIVE;
    succession_commit(&roster.nodes[index], row);
    uint8_t preferred = rack_preference(row->rack);
    roster.nodes[index] = *row;
    roster.nodes[index].flags = (row->flags & ~LEAT_NODE_PREFERRED) | preferred;
    if (row->node_id != 0)
        row_trace(row);
    if (row->node_id <= roster.last_node_id)
        return;
    roster.last_node_id = row->node_id;
    cluster_add(row);
}

/* ---- placements ---- */

static void place_on_founders(uint32_t log)
{
    struct leat_placement_row *placement = &roster.placements[log];
    uint16_t all = (uint16_t)((1u << draw.nodes) - 1);
    *placement =
        (struct leat_placement_row){.log_id = log,
                                    .target = all,
                                    .settled = all,
                                    .leader_id = (uint32_t)(log % draw.nodes + 1),
                                    .factor = log == 0 && draw.nodes <= 5 ? 5 : LEAT_MEMBERS_MAX,
                                    .founder_count = (uint8_t)draw.nodes,
                                    .holder_count = (uint8_t)draw.nodes};
    for (unsigned i = 0; i < draw.nodes; i++) {
        placement->founders[i] = i + 1u;
        placement->rows[i] = (uint8_t)i;
    }
}

static int holder_find(const struct leat_placement_row *placement, uint8_t row)
{
    for (int i = 0; i < placement->holder_count; i++) {
        if (placement->rows[i] == row)
            return i;
    }
    return -1;
}

/* MB9: a holder goes only when the log has committed the final configuration of this version. */
static void drops_look(const struct leat_placement_row *before,
                       const struct leat_placement_row *placement)
{
    for (unsigned i = 0; i < before->holder_count && ledger_follows(before->log_id); i++) {
        const struct leat_log_config *config = configs_committed(before->log_id);
        int now = holder_find(placement, before->rows[i]);
        if (now >= 0 && placement->names[now] == before->names[i])
            continue;
        if (config->version != before->version || config->old_voters != 0 ||
            configs_find(config, roster_holder(before, i)) >= 0)
            world_fail("MB9",
                       "version %u of log %u's placement drops node %u, and the log has committed "
                       "a %s configuration of version %u",
                       before->version, before->log_id, roster_holder(before, i) + 1,
                       config->old_voters ? "joint" : "plain", config->version);
    }
}

/* MB6: a new holder's name is the new version. MB11: the founders stay. */
static void change_look(const struct leat_placement_row *before,
                        const struct leat_placement_row *placement)
{
    for (unsigned i = 0; i < placement->holder_count; i++) {
        if (holder_find(before, placement->rows[i]) < 0 && placement->names[i] <= before->version)
            world_fail("MB6", "node %u gets log %u under the name %u after version %u",
                       roster_holder(placement, i) + 1, before->log_id, placement->names[i],
                       before->version);
    }
    if (memcmp(before->founders, placement->founders, sizeof(before->founders)) != 0)
        world_fail("MB11", "a placement changes the founders of log %u", before->log_id);
    drops_look(before, placement);
    reached.moves += before->moving && !placement->moving;
    reached.moves_redirected += before->moving && placement->version != before->version;
}

static void placement_commit(const struct leat_placement_row *placement)
{
    struct leat_placement_row *before = &roster.placements[placement->log_id];
    unsigned voters = (unsigned)__builtin_popcount(placement->target);
    placement_trace(placement);
    for (unsigned i = 0; i < placement->holder_count; i++) {
        roster.was_placed[placement->log_id][roster_holder(placement, i)] = true;
        if (cluster.nodes[roster_holder(placement, i)].is_client)
            world_fail("CN1", "client node %u gets a replica of log %u",
                       roster_holder(placement, i) + 1, placement->log_id);
    }
    if (before->holder_count == 0)
        roster.created_ns[placement->log_id] = world.now_ns;
    if (before->holder_count > 0)
        change_look(before, placement);
    if (voters < draw.voters_least)
        world_fail("PLAN", "log %u is to have %u voters, and nobody asked for fewer than %lu",
                   placement->log_id, voters, (unsigned long)draw.voters_least);
    *before = *placement;
    if (roster.last_log_id < placement->log_id)
        roster.last_log_id = placement->log_id;
}

/* ---- frames ---- */

void roster_begin(void)
{
    roster.last_node_id = (uint32_t)draw.nodes;
    roster.last_log_id = 1;
    place_on_founders(0);
    place_on_founders(1);
}

static void catalogue_commit(const struct leat_catalogue_payload *payload)
{
    uint32_t log = payload->row.log_id;
    if (payload->operation == LEAT_CATALOGUE_DELETE)
        memset(&roster.placements[log], 0, sizeof(roster.placements[log]));
    if (payload->operation != LEAT_CATALOGUE_CREATE)
        return;
    if (roster.is_on)
        world_fail("PLAN", "log %u is created without a placement", log);
    place_on_founders(log);
    roster.last_log_id = log;
}

static void level_commit(uint32_t level)
{
    bool is_upgrade = draw.upgrade_ms > 1 && 2 * draw.new_founders <= draw.nodes;
    if (level == LEAT_FEATURE_LEVEL_MAX && is_upgrade && world.now_ns < draw.upgrade_ms * SIM_MS)
        world_fail("FL1", "the previous release's cluster gets the newest level unasked");
    if (level != LEAT_FEATURE_LEVEL_MEMBERSHIP && level < LEAT_FEATURE_LEVEL_MAX &&
        (draw.upgrade_ms <= 1 || level != LEAT_FEATURE_LEVEL_FLOOR))
        world_fail("FL1", "the cluster is raised only to level %u", level);
    roster.level = level;
}

static void cluster_commit(const struct leat_cluster_payload *payload)
{
    if (payload->effect == LEAT_EFFECT_PLACE)
        spread_commit(payload);
    if (payload->effect == LEAT_EFFECT_LEVEL)
        level_commit(payload->result);
    if (payload->effect == LEAT_EFFECT_NODE)
        node_commit(payload->index, &payload->node);
    else if (payload->effect == LEAT_EFFECT_LEVEL)
        roster.is_on = true;
    else if (payload->effect == LEAT_EFFECT_PREFER)
        prefer_commit(&payload->node);
    else
        placement_commit(&payload->placement);
}

/* ---- topics ---- */

static void founding_commit(uint32_t log, const struct leat_founding *founding)
{
    struct leat_placement_row placement = {
        .log_id = log, .leader_id = founding->leader_id, .factor = (uint8_t)founding->factor};
    for (unsigned row = 0; row < LEAT_NODES_MAX; row++) {
        if (founding->nodes >> row & 1)
            placement.rows[placement.holder_count++] = (uint8_t)row;
    }
    for (uint32_t id = 1; id <= roster.last_node_id; id++) {
        const struct leat_node_row *row = roster_row(id - 1);
        if (row && founding->nodes >> (row - roster.nodes) & 1)
            placement.founders[placement.founder_count++] = id;
    }
    placement.target = placement.settled = (uint16_t)((1u << placement.holder_count) - 1);
    placement_commit(&placement);
}

/* The marker of the topic to which a new log belongs; 0: none. */
static uint32_t topic_of(const struct leat_topic_payload *payload)
{
    if (payload->change.operation != LEAT_TOPIC_CREATE_LOG)
        return payload->result;
    for (uint32_t id = 1; id <= roster.last_log_id; id++) {
        if (roster.topics[id] == id &&
            leat_uuid_equal(&roster.uuids[id], &payload->change.label.parent))
            return id;
    }
    return 0;
}

static void topic_commit(const struct leat_topic_payload *payload)
{
    const struct leat_founding *foundings = (const void *)(payload + 1);
    for (uint32_t i = 0; i < payload->founding_count; i++) {
        uint32_t log = payload->row.log_id + i;
        founding_commit(log, &foundings[i]);
        roster.topics[log] = topic_of(payload);
    }
    if (payload->change.operation == LEAT_TOPIC_CREATE)
        roster.uuids[payload->result] = leat_label_new(&payload->row, &payload->request).uuid;
    for (uint32_t id = 1; id <= roster.last_log_id; id++) {
        if (payload->change.operation == LEAT_TOPIC_DELETE && roster.topics[id] == payload->result)
            memset(&roster.placements[id], 0, sizeof(roster.placements[id]));
    }
}

/* T2: log 0's BASE frame repeats the node table and the placements. */
static void base_look(const struct leat_base *base)
{
    bool same = base->nodes && base->head->last_node_id == roster.last_node_id &&
                memcmp(base->nodes, roster.nodes, sizeof(roster.nodes)) == 0;
    for (uint32_t i = 0; same && i < base->head->catalogue_count; i++) {
        const struct leat_placement_row *row = &base->placements[i];
        const struct leat_placement_row *own = &roster.placements[base->catalogue[i].log_id];
        same =
            own->holder_count == 0 || (row->version == own->version && row->target == own->target &&
                                       memcmp(row->rows, own->rows, sizeof(row->rows)) == 0 &&
                                       memcmp(row->names, own->names, sizeof(row->names)) == 0);
    }
    if (!same)
        world_fail("T2", "a BASE frame of log 0 has other nodes or placements than its prefix");
}

void roster_commit(const struct leat_frame *frame)
{
    const void *payload = frame + 1;
    unsigned type = leat_frame_type(frame);
    if (type == LEAT_FRAME_CATALOGUE)
        catalogue_commit(payload);
    if (type == LEAT_FRAME_CLUSTER)
        cluster_commit(payload);
    if (type == LEAT_FRAME_TOPIC)
        topic_commit(payload);
    if (type == LEAT_FRAME_BASE && roster.is_on) {
        struct leat_base base = leat_base_parts(payload);
        base_look(&base);
    }
}
