/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests about nodes and placements, as the leader of log 0 judges them. Each becomes one CLUSTER
 * frame or a refusal with its reason. The planner does the rest of the work.
 * Tests: tests/node/test_placement.c.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "guards.h"
#include "tally.h"

#define DEFAULT_FACTOR_LARGE 3u /* in a cluster with more nodes than a log can have voters */
#define NODE_ID_MAX          (UINT32_MAX - 2) /* vote records reserve the two above */

static int refuse_node(const struct change *change, uint32_t node_id)
{
    return change_refuse(change, LEAT_EINVAL,
                         "there is no node %" PRIu32 " in the cluster: see 'leat node ls'",
                         node_id);
}

/* The payload now rewrites that row as it is. */
static struct leat_node_row *change_node(const struct change *change, int index)
{
    change->payload->effect = LEAT_EFFECT_NODE;
    change->payload->index = (uint16_t)index;
    change->payload->node = change->catalogue->nodes[index];
    change->payload->result = change->payload->node.node_id;
    return &change->payload->node;
}

/* ---- nodes that leave ---- */

/* The newest one: the successor of a replacement that was cancelled keeps its `replaces`. */
static int successor_of(const struct node_catalogue *catalogue, uint32_t node_id)
{
    int newest = -1;
    for (unsigned i = 0; i < LEAT_NODES_MAX && node_id != 0; i++) {
        const struct leat_node_row *row = &catalogue->nodes[i];
        if (row->replaces == node_id && row->state != LEAT_NODE_LEAVING &&
            (newest < 0 || row->node_id > catalogue->nodes[newest].node_id))
            newest = (int)i;
    }
    return newest;
}

static int judge_remove(const struct change *change)
{
    int index = catalogue_node(change->catalogue, change->request->node.node_id);
    if (index < 0)
        return refuse_node(change, change->request->node.node_id);
    struct leat_node_row *row = change_node(change, index);
    if (row->state == LEAT_NODE_JOINING) {
        memset(row, 0, sizeof(*row));
        return LEAT_OK;
    }
    if (row->state == LEAT_NODE_LEAVING)
        return LEAT_OK;
    row->state = LEAT_NODE_LEAVING;
    int rc = guard_departure(change, (unsigned)index, false);
    return rc == LEAT_OK ? guard_departure_room(change, (unsigned)index) : rc;
}

static int judge_cancel_node(const struct change *change)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint32_t node_id = change->request->node.node_id;
    int index = catalogue_node(catalogue, node_id), successor = successor_of(catalogue, node_id);
    if (index < 0)
        return refuse_node(change, node_id);
    if (successor >= 0 && catalogue->nodes[successor].state == LEAT_NODE_JOINING)
        index = successor;
    struct leat_node_row *row = change_node(change, index);
    if (row->state == LEAT_NODE_ACTIVE)
        return change_refuse(change, LEAT_EINVAL,
                             "node %" PRIu32
                             " is neither joining nor leaving; 'leat node remove' removes it",
                             node_id);
    if (row->state == LEAT_NODE_JOINING)
        memset(row, 0, sizeof(*row));
    else
        row->state = LEAT_NODE_ACTIVE;
    return LEAT_OK;
}

static int judge_drain(const struct change *change)
{
    int index = catalogue_node(change->catalogue, change->request->node.node_id);
    if (index < 0)
        return refuse_node(change, change->request->node.node_id);
    struct leat_node_row *row = change_node(change, index);
    row->flags =
        (row->flags & LEAT_NODE_CLIENT) | (change->request->node.flags & LEAT_NODE_DRAINED);
    return LEAT_OK;
}

/* A revocation is never undone. */
static int judge_revoke(const struct change *change)
{
    const struct leat_node_row *asked = &change->request->node;
    int index = catalogue_node(change->catalogue, asked->node_id);
    if (index < 0)
        return refuse_node(change, asked->node_id);
    struct leat_node_row *row = change_node(change, index);
    if (asked->serial_min > row->serial_min)
        row->serial_min = asked->serial_min;
    return guard_revocation(change, (unsigned)index, row->serial_min);
}

/* ---- racks that should lead ---- */

/* Each rack's name once, as far as there is room. */
static const char *racks_text(const struct node_catalogue *catalogue, char *text, size_t bytes)
{
    size_t used = 0;
    for (uint64_t left = UINT64_MAX; left != 0 && used < bytes;) {
        const char *rack = catalogue->nodes[node_take(&left)].rack;
        left &= ~racks_named(catalogue, rack);
        if (rack[0] != 0)
            used += (size_t)snprintf(text + used, bytes - used, "%s%s", used ? ", " : "", rack);
    }
    return used > 0 ? text : "none: set 'rack' in each node's own entry of its configuration";
}

static int validate_prefer(const struct change *change)
{
    const struct node_catalogue *catalogue = change->catalogue;
    const struct leat_node_row *asked = &change->request->node;
    uint64_t nodes = racks_named(catalogue, asked->rack);
    char racks[128];
    if (nodes == 0)
        return change_refuse(change, LEAT_EINVAL, "no node is in rack '%.*s'; the racks are %s",
                             (int)LEAT_RACK_BYTES, asked->rack,
                             racks_text(catalogue, racks, sizeof(racks)));
    if (leat_node_is_preferred(asked) && (nodes & ~catalogue_client_nodes(catalogue)) == 0)
        return change_refuse(change, LEAT_EINVAL,
                             "rack '%s' has only client nodes, which never lead: choose another",
                             asked->rack);
    change->payload->effect = LEAT_EFFECT_PREFER;
    change->payload->node.flags = asked->flags & LEAT_NODE_PREFERRED;
    memcpy(change->payload->node.rack, catalogue->nodes[node_take(&nodes)].rack, LEAT_RACK_BYTES);
    return LEAT_OK;
}

/* ---- nodes that join ---- */

static bool addresses_overlap(const struct leat_node_row *one, const struct leat_node_row *other)
{
    const struct leat_node_address *a = &one->address, *b = &other->address;
    unsigned a_end = a->port + (one->worker_count ? one->worker_count : 1u);
    unsigned b_end = b->port + (other->worker_count ? other->worker_count : 1u);
    return a->ipv4 == b->ipv4 && strncasecmp(a->host, b->host, LEAT_HOST_BYTES) == 0 &&
           a->port < b_end && b->port < a_end;
}

static int check_description(const struct change *change, const struct leat_node_row *row)
{
    if (!leat_node_row_is_sane(row) || (row->address.ipv4 == 0) == (row->address.host[0] == 0) ||
        row->address.port == 0 || row->worker_count > 16 ||
        row->address.port + row->worker_count > 65536)
        return change_refuse(
            change, LEAT_EINVAL,
            "a node needs an address or a host name of at most %u bytes, a port, at most 16 "
            "workers, and a rack name of at most %u bytes",
            LEAT_HOST_BYTES - 1, LEAT_RACK_BYTES - 1);
    return LEAT_OK;
}

/* A new node may take the address of the node that it replaces, once that one is down. */
static int check_address(const struct change *change, const struct leat_node_row *row)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        const struct leat_node_row *other = &change->catalogue->nodes[i];
        bool goes = other->node_id == row->replaces || other->state == LEAT_NODE_LEAVING;
        if (other->state == LEAT_NODE_FREE || !addresses_overlap(row, other) ||
            (goes && !(change->health->live & node_bit(i))))
            continue;
        return change_refuse(change, LEAT_EEXISTS, "node %" PRIu32 " %s that address and port: %s",
                             other->node_id, goes ? "is running at" : "has",
                             goes ? "stop it first, or give the new node another address"
                                  : "give the new node another");
    }
    return LEAT_OK;
}

/* What the request leaves open is as for the node that is replaced, or for any node. */
static struct leat_node_row joining_row(const struct change *change, int replaced)
{
    const struct node_catalogue *catalogue = change->catalogue;
    const struct leat_node_row *asked = &change->request->node;
    uint64_t nodes = ~catalogue_nodes_in(catalogue, LEAT_NODE_FREE);
    const struct leat_node_row *like =
        &catalogue->nodes[replaced >= 0 ? replaced : __builtin_ctzll(nodes)];
    struct leat_node_row row = {
        .node_id = asked->node_id != 0 ? asked->node_id : catalogue->last_node_id + 1,
        .state = LEAT_NODE_JOINING,
        .flags = (replaced >= 0 ? like : asked)->flags & LEAT_NODE_CLIENT,
        .worker_count = asked->worker_count,
        .replaces = asked->replaces,
        .address = asked->address,
    };
    if (replaced >= 0 && row.address.ipv4 == 0 && row.address.host[0] == 0) {
        row.address = like->address;
        memset(row.address.mac, 0, sizeof(row.address.mac));
        row.address.port = asked->address.port;
    }
    if (row.address.port == 0)
        row.address.port = like->address.port;
    memcpy(row.rack, replaced >= 0 && asked->rack[0] == 0 ? like->rack : asked->rack,
           LEAT_RACK_BYTES);
    return row;
}

static int check_client_node(const struct change *change, int replaced)
{
    const struct node_catalogue *catalogue = change->catalogue;
    if (replaced >= 0 && !leat_node_is_client(&catalogue->nodes[replaced]))
        return change_refuse(change, LEAT_EINVAL,
                             "a client node cannot take the replicas of node %" PRIu32
                             ": add the one, and remove the other",
                             catalogue->nodes[replaced].node_id);
    return LEAT_OK;
}

static int judge_add(const struct change *change)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint32_t replaces = change->request->node.replaces;
    int replaced = catalogue_node(catalogue, replaces),
        successor = successor_of(catalogue, replaces);
    uint64_t free_rows = catalogue_nodes_in(catalogue, LEAT_NODE_FREE);
    if (replaces != 0 && replaced < 0)
        return refuse_node(change, replaces);
    if (leat_node_is_client(&change->request->node) &&
        check_client_node(change, replaced) != LEAT_OK)
        return LEAT_EINVAL;
    if (successor >= 0 && catalogue->nodes[replaced].state == LEAT_NODE_LEAVING) {
        change_node(change, successor); /* the replacement has begun already */
        return LEAT_OK;
    }
    if (replaced >= 0 && catalogue->nodes[replaced].state == LEAT_NODE_JOINING)
        return change_refuse(change, LEAT_EINVAL,
                             "node %" PRIu32 " has not joined yet: cancel it instead", replaces);
    if (free_rows == 0)
        return change_refuse(change, LEAT_EBUDGET,
                             "the cluster has the maximum of %u nodes: remove one first",
                             LEAT_NODES_MAX);
    struct leat_node_row row = joining_row(change, replaced);
    if (row.node_id <= catalogue->last_node_id || row.node_id > NODE_ID_MAX)
        return change_refuse(
            change, LEAT_EINVAL,
            "node id %" PRIu32
            " is not available: ids are never reused, so choose one above %" PRIu32,
            row.node_id, catalogue->last_node_id);
    int rc = check_description(change, &row);
    if (rc == LEAT_OK)
        rc = check_address(change, &row);
    if (rc == LEAT_OK && replaced >= 0)
        rc = guard_departure(change, (unsigned)replaced, true);
    *change_node(change, __builtin_ctzll(free_rows)) = row;
    change->payload->result = row.node_id;
    return rc;
}

/* MB10: the first disk that speaks for a node is that node for good. */
static int judge_describe(const struct change *change)
{
    const struct leat_node_row *said = &change->request->node;
    int index = catalogue_node(change->catalogue, said->node_id);
    if (index < 0)
        return refuse_node(change, said->node_id);
    struct leat_node_row *row = change_node(change, index);
    if (!leat_uuid_is_zero(&row->disk) && !leat_uuid_equal(&row->disk, &said->disk))
        return change_refuse(change, LEAT_ENODE, "node %" PRIu32 " has another data directory",
                             said->node_id);
    if (row->state == LEAT_NODE_JOINING)
        row->state = LEAT_NODE_ACTIVE;
    row->disk = said->disk;
    row->worker_count = said->worker_count;
    row->budget_mib = said->budget_mib;
    row->worker_logs = said->worker_logs;
    row->address = said->address;
    memcpy(row->rack, said->rack, LEAT_RACK_BYTES);
    return leat_node_row_is_sane(row) ? LEAT_OK
                                      : change_refuse(change, LEAT_EINVAL, "malformed description");
}

/* ---- moves ---- */

static struct leat_placement_row *change_placement(const struct change *change)
{
    const struct leat_placement_row *row =
        catalogue_placement(change->catalogue, change->request->log_id);
    if (!row) {
        change_refuse(change, LEAT_ENOLOG, "there is no log %" PRIu32, change->request->log_id);
        return NULL;
    }
    change->payload->effect = LEAT_EFFECT_PLACE;
    change->payload->placement = *row;
    change->payload->result = row->version;
    return &change->payload->placement;
}

/* The operator's choice pins the log. */
static int change_target(const struct change *change, const struct node_loads *loads,
                         struct leat_placement_row *row, uint64_t target)
{
    if (target == placement_nodes(row, row->target)) {
        placement_set_chooser(row, LEAT_CHOOSER_OPERATOR);
        return LEAT_OK;
    }
    int rc = guard_target(change, row, target);
    if (rc != LEAT_OK)
        return rc;
    if (!placement_retarget(row, target))
        return change_refuse(
            change, LEAT_EINVAL,
            "the log would be on more than %u nodes while it moves: move fewer replicas at a time",
            LEAT_HOLDERS_MAX);
    placement_set_chooser(row, LEAT_CHOOSER_OPERATOR);
    planner_prefer(change->catalogue, change->health, loads, row);
    change->payload->result = row->version;
    return LEAT_OK;
}

static int check_receiver(const struct change *change, const struct node_loads *loads,
                          const struct leat_placement_row *row, unsigned node)
{
    const struct leat_node_row *to = &change->catalogue->nodes[node];
    const struct leat_catalogue_row *log = catalogue_find(change->catalogue, row->log_id);
    if (leat_node_is_client(to))
        return change_refuse(change, LEAT_EINVAL,
                             "node %" PRIu32
                             " is a client node, which holds no replicas: choose another node",
                             to->node_id);
    if (to->state != LEAT_NODE_ACTIVE)
        return change_refuse(change, LEAT_EINVAL, "node %" PRIu32 " is %s: choose an active node",
                             to->node_id,
                             to->state == LEAT_NODE_JOINING ? "still joining" : "leaving");
    if (placement_nodes(row, UINT16_MAX) & node_bit(node))
        return LEAT_OK;
    if (!(change->health->live & node_bit(node)))
        return change_refuse(change, LEAT_EINVAL,
                             "node %" PRIu32 " is down: start it, or choose another node",
                             to->node_id);
    return guard_arrival(change, loads, (uint32_t)(log - change->catalogue->rows), node);
}

static int judge_move(const struct change *change)
{
    const struct leat_cluster_request *request = change->request;
    struct leat_placement_row *row = change_placement(change);
    struct node_loads loads;
    uint64_t target = 0;
    if (!row)
        return LEAT_ENOLOG;
    if (request->count == 0 || request->count > LEAT_MEMBERS_MAX)
        return change_refuse(change, LEAT_EINVAL, "%" PRIu32 " nodes were given, expected 1 to %u",
                             request->count, LEAT_MEMBERS_MAX);
    planner_loads(change->catalogue, change->health, &loads);
    for (unsigned i = 0; i < request->count; i++) {
        int node = catalogue_node(change->catalogue, request->node_ids[i]);
        if (node < 0)
            return refuse_node(change, request->node_ids[i]);
        if (target & node_bit((unsigned)node))
            return change_refuse(change, LEAT_EINVAL, "node %" PRIu32 " was given twice",
                                 request->node_ids[i]);
        int rc = check_receiver(change, &loads, row, (unsigned)node);
        if (rc != LEAT_OK)
            return rc;
        target |= node_bit((unsigned)node);
    }
    if (request->count != node_set_count(placement_nodes(row, row->target))) {
        if (row->former_factor == 0)
            row->former_factor = row->factor;
        row->factor = (uint8_t)request->count;
    }
    return change_target(change, &loads, row, target);
}

static int judge_cancel_move(const struct change *change)
{
    struct leat_placement_row *row = change_placement(change);
    struct node_loads loads;
    if (!row)
        return LEAT_ENOLOG;
    if (!row->moving)
        return change_refuse(change, LEAT_EINVAL, "log %" PRIu32 " is not moving", row->log_id);
    if (row->former_factor == 0 &&
        __builtin_popcount(row->target) > __builtin_popcount(row->settled))
        return change_refuse(change, LEAT_EINVAL,
                             "log %" PRIu32
                             " is growing to its replication factor of %u, and would begin "
                             "again: use 'leat log move --to' to keep it on fewer nodes",
                             row->log_id, row->factor);
    if (row->former_factor != 0)
        row->factor = (uint8_t)row->former_factor;
    row->former_factor = 0;
    planner_loads(change->catalogue, change->health, &loads);
    return change_target(change, &loads, row, placement_nodes(row, row->settled));
}

static int judge_unpin(const struct change *change)
{
    struct leat_placement_row *row = change_placement(change);
    if (!row)
        return LEAT_ENOLOG;
    placement_set_chooser(row, LEAT_CHOOSER_PLANNER);
    return LEAT_OK;
}

static int judge_moved(const struct change *change)
{
    struct leat_placement_row *row = change_placement(change);
    if (!row)
        return LEAT_ENOLOG;
    /* Only the configuration of the current placement may shrink the holders (MB9). */
    if (!row->moving || row->version != change->request->version)
        return change_refuse(change, LEAT_EINVAL, "log %" PRIu32 " has another placement",
                             row->log_id);
    placement_settle(row);
    return LEAT_OK;
}

int changes_judge(const struct node_catalogue *catalogue, const struct node_health *health,
                  const struct leat_cluster_request *request,
                  struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes)
{
    const struct change change = {catalogue, health, request, ret_payload, why, why_bytes};
    *ret_payload = (struct leat_cluster_payload){0};
    switch (request->operation) {
    case LEAT_CLUSTER_UPGRADE:
        ret_payload->effect = LEAT_EFFECT_LEVEL;
        ret_payload->result = leat_upgrade_level(request);
        return LEAT_OK;
    case LEAT_CLUSTER_ADD:
        return judge_add(&change);
    case LEAT_CLUSTER_REMOVE:
        return judge_remove(&change);
    case LEAT_CLUSTER_CANCEL:
        return request->node.node_id != 0 ? judge_cancel_node(&change) : judge_cancel_move(&change);
    case LEAT_CLUSTER_DRAIN:
        return judge_drain(&change);
    case LEAT_CLUSTER_PREFER:
        return validate_prefer(&change);
    case LEAT_CLUSTER_REVOKE:
        return judge_revoke(&change);
    case LEAT_CLUSTER_MOVE:
        return judge_move(&change);
    case LEAT_CLUSTER_UNPIN:
        return judge_unpin(&change);
    case LEAT_CLUSTER_DESCRIBE:
        return judge_describe(&change);
    case LEAT_CLUSTER_MOVED:
        return judge_moved(&change);
    default:
        return change_refuse(&change, LEAT_EINVAL, "unknown operation %" PRIu32,
                             request->operation);
    }
}

/* ---- new logs ---- */

/* Live nodes with room come first. Returns the chosen node with the least room in *ret_fullest. */
static uint64_t choose_founders(const struct change *change, const struct node_loads *loads,
                                const struct leat_catalogue_row *log, unsigned want,
                                uint64_t preferred, unsigned *ret_fullest)
{
    const struct node_catalogue *catalogue = change->catalogue;
    uint64_t staying = planner_staying(catalogue), fitting = 0, founders = 0, least = UINT64_MAX;
    uint64_t active = catalogue_nodes_in(catalogue, LEAT_NODE_ACTIVE), live = change->health->live;
    uint64_t usable = health_usable(change->health);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        fitting |= planner_room(catalogue, loads, i) >= log->arena_bytes &&
                           planner_has_place(catalogue, loads, i, catalogue_last_id(catalogue) + 1)
                       ? node_bit(i) & staying
                       : 0;
        usable &= loads->disk_room[i] / 2 >= log->segment_bytes ? UINT64_MAX : ~node_bit(i);
    }
    const uint64_t choices[] = {fitting & usable & preferred,
                                fitting & usable & active,
                                fitting & usable,
                                fitting & live,
                                fitting,
                                staying};
    for (unsigned i = 0; i < sizeof(choices) / sizeof(choices[0]); i++)
        founders = planner_choose(catalogue, loads, founders, choices[i], want);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (!(founders & node_bit(i)) || planner_room(catalogue, loads, i) >= least)
            continue;
        least = planner_room(catalogue, loads, i);
        *ret_fullest = i;
    }
    return founders;
}

/* The free disk space that a majority of the founders has; 0: not known. */
static uint64_t founders_disk_room(const struct node_loads *loads, uint64_t founders)
{
    uint64_t best = 0;
    for (uint64_t left = founders; left != 0;) {
        uint64_t room = loads->disk_room[node_take(&left)], as_much = 0;
        for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
            as_much |= loads->disk_room[i] >= room ? node_bit(i) : 0;
        if (room > best && node_set_has_majority(founders, as_much))
            best = room;
    }
    return best == UINT64_MAX ? 0 : best | 1;
}

int changes_judge_create(const struct node_catalogue *catalogue, const struct node_health *health,
                         const struct node_catalogue_limits *limits, uint64_t log_time_ns,
                         struct leat_catalogue_payload *create, uint32_t factor,
                         struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes)
{
    const struct change change = {catalogue, health, NULL, ret_payload, why, why_bytes};
    struct node_catalogue_limits placed = *limits;
    struct node_loads loads;
    unsigned size = node_set_count(planner_staying(catalogue)), fullest = 0;
    if (size == 0 ||
        (factor != 0 && (factor % 2 == 0 || factor > LEAT_MEMBERS_MAX || factor > size)))
        return change_refuse(&change, LEAT_EINVAL,
                             "--replicas is %" PRIu32
                             ", expected 1, 3, 5 or 7, and at most the cluster's %u node%s%s",
                             factor, size, size == 1 ? "" : "s",
                             catalogue_client_nodes(catalogue) ? " (client nodes do not count)"
                                                               : "");
    if (factor == 0)
        factor = size > LEAT_MEMBERS_MAX ? DEFAULT_FACTOR_LARGE : LEAT_MEMBERS_MAX;
    if (limits->loads)
        loads = *limits->loads;
    else
        planner_loads(catalogue, health, &loads);
    uint64_t arena_bytes = create->row.arena_bytes;
    uint64_t founders =
        choose_founders(&change, &loads, &create->row, factor, limits->preferred_nodes, &fullest);
    uint64_t room = planner_room(catalogue, &loads, fullest);
    placed.disk_room_bytes = founders_disk_room(&loads, founders);
    /* The catalogue sums all arenas. Only the fullest founder's room limits this one. */
    placed.arena_budget_bytes = room >= arena_bytes ? room : UINT64_MAX / 2;
    const struct catalogue_sums sums = catalogue_sums(catalogue, limits);
    placed.sums = &sums;
    placed.arena_budget_bytes += sums.memory_bytes;
    int rc = catalogue_judge(catalogue, &placed, log_time_ns, create, why, why_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (room < arena_bytes)
        return guard_refuse_memory(&change, &loads, fullest, arena_bytes);
    rc = guard_places(&change, &loads, founders, create->row.log_id);
    if (rc != LEAT_OK)
        return rc;
    *ret_payload = (struct leat_cluster_payload){
        .effect = LEAT_EFFECT_CREATE,
        .result = create->row.log_id,
        .row = create->row,
        .placement = placement_found(catalogue, create->row.log_id, founders, factor),
    };
    planner_prefer(catalogue, health, &loads, &ret_payload->placement);
    return LEAT_OK;
}
