/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster view as JSON: the node table, and where each log lives (leat_cluster(3)). Control
 * thread. Tests: tests/node/test_view.c.
 */
#include <arpa/inet.h>
#include <cjson/cJSON.h>
#include <stdlib.h>

#include "conflicts.h"
#include "base/text/json.h"
#include "base/local/tier_control.h"
#include "forced.h"
#include "placement.h"
#include "replication/fitness.h"
#include "status.h"
#include "storage/join.h"

/* By row of the node table. */
struct view_counts {
    struct node_racks racks;
    uint64_t staying;
    uint32_t replicas[LEAT_NODES_MAX];
    uint32_t leaders[LEAT_NODES_MAX];
};

static void add(cJSON *object, const char *name, uint64_t value)
{
    leat_json_add_integer(object, name, value);
}

static bool row_is_log(const struct leat_catalogue_row *row)
{
    return (row->flags & LEAT_CATALOGUE_DELETED) == 0;
}

/* Feature level 1 has no node table and no placements: every log is on all founders. */
static void view_derive_from_founders(struct node_status *status)
{
    struct node_catalogue *catalogue = &status->catalogue;
    struct leat_placement_row placement = {.factor = LEAT_MEMBERS_MAX};
    memset(catalogue->nodes, 0, sizeof(catalogue->nodes));
    for (uint32_t row = 0; row < status->founder_count; row++) {
        catalogue->nodes[row] =
            (struct leat_node_row){.node_id = status->founders[row], .state = LEAT_NODE_ACTIVE};
        placement.rows[placement.holder_count++] = (uint8_t)row;
        catalogue->last_node_id = status->founders[row];
    }
    placement.target = placement.settled = (uint16_t)((1u << placement.holder_count) - 1);
    for (uint32_t i = 0; i < catalogue->count; i++)
        catalogue->placements[i] = placement;
}

/* ---- logs ---- */

static int by_id(const void *a, const void *b)
{
    const uint32_t *first = a, *second = b;
    return (*first > *second) - (*first < *second);
}

/* Ascending. Rows are reused, so their order is not that of the ids. */
static unsigned view_ids(const struct node_catalogue *catalogue, uint64_t rows,
                         uint32_t ret_ids[LEAT_NODES_MAX])
{
    unsigned count = 0;
    for (; rows != 0; rows &= rows - 1)
        ret_ids[count++] = catalogue->nodes[__builtin_ctzll(rows)].node_id;
    qsort(ret_ids, count, sizeof(ret_ids[0]), by_id);
    return count;
}

static void add_ids(cJSON *object, const char *name, const struct node_catalogue *catalogue,
                    uint64_t rows)
{
    uint32_t ids[LEAT_NODES_MAX];
    cJSON *array = cJSON_AddArrayToObject(object, name);
    for (unsigned i = 0, count = view_ids(catalogue, rows, ids); i < count; i++)
        cJSON_AddItemToArray(array, cJSON_CreateNumber(ids[i]));
}

/* The nodes of which that flag is reported. */
static uint64_t view_flagged(const struct node_status *status, const struct node_view_log *log,
                             uint32_t flag)
{
    uint64_t rows = 0;
    for (unsigned i = 0; i < log->report_count; i++) {
        int row = catalogue_node(&status->catalogue, log->reports[i].node_id);
        if (row >= 0 && (log->reports[i].flags & flag) != 0)
            rows |= node_bit((unsigned)row);
    }
    return rows;
}

/* The placement says who is being rebuilt. A newcomer without a report has done nothing yet. */
static void add_rebuilding(cJSON *object, const struct node_status *status,
                           const struct node_view_log *log, uint64_t newcomers)
{
    uint32_t ids[LEAT_NODES_MAX];
    cJSON *array = cJSON_AddArrayToObject(object, "rebuilding");
    for (unsigned i = 0, count = view_ids(&status->catalogue, newcomers, ids); i < count; i++) {
        struct leat_wire_replica progress = {.node_id = ids[i]};
        for (unsigned j = 0; j < log->report_count; j++) {
            if (log->reports[j].node_id == ids[i])
                progress = log->reports[j];
        }
        cJSON *one = cJSON_CreateObject();
        add(one, "node", ids[i]);
        add(one, "done_bytes", progress.done_bytes);
        add(one, "total_bytes", progress.total_bytes);
        cJSON_AddItemToArray(array, one);
    }
}

static struct node_disk view_disk(const struct node_status *status, uint32_t node_id)
{
    for (uint32_t i = 0; i < status->peer_count; i++) {
        if (status->peers[i].node_id == node_id)
            return status->peers[i].disk;
    }
    return node_id == status->node_id ? status->disk : (struct node_disk){0};
}

/* A node lists only the copies that have more than one segment. 0: no replica has reported. */
static uint64_t view_log_bytes(const struct node_status *status, uint32_t index, uint64_t replicas)
{
    if (status->space.log_bytes[index] != 0)
        return status->space.log_bytes[index];
    while (replicas != 0) {
        if (view_disk(status, status->catalogue.nodes[node_take(&replicas)].node_id).is_known)
            return status->catalogue.rows[index].segment_bytes;
    }
    return 0;
}

/* USAGE has the verdict on the disk, for all of a node's workers. */
static void view_complete_speeds(struct node_status *status)
{
    struct status_speeds *speeds = &status->speeds;
    for (struct status_speed *node = speeds->nodes; node < speeds->nodes + speeds->count; node++) {
        struct node_disk disk = view_disk(status, node->node_id);
        node->can_write = disk_is_writable(disk);
        node->is_slow = (disk.flags & LEAT_DISK_SYMPTOMS) != 0;
        speeds->has_faults |= node->is_slow;
    }
}

/* Ascending. A disk has the same node twice. */
static void add_ends(cJSON *object, uint32_t one, uint32_t other)
{
    cJSON *ids = cJSON_AddArrayToObject(object, "nodes");
    cJSON_AddItemToArray(ids, cJSON_CreateNumber(one < other ? one : other));
    if (one != other)
        cJSON_AddItemToArray(ids, cJSON_CreateNumber(one < other ? other : one));
}

/* A leader that `has_measured` slow commits need not know their cause. */
static void add_slow_commits(cJSON *object, const struct node_status *status, uint32_t leader,
                             uint64_t voters, bool has_measured)
{
    uint32_t ids[LEAT_NODES_MAX];
    struct status_delay delay = {.commit_us = VERDICT_SLOW_NS / 1000, .node_id = leader};
    unsigned count = view_ids(&status->catalogue, voters, ids);
    bool has_cause = status_speeds_find_delay(&status->speeds, leader, ids, count, &delay);
    if (!has_cause && !has_measured)
        return;
    cJSON *slow = cJSON_AddObjectToObject(object, "slow_commits");
    add(slow, "commit_ns", delay.commit_us * UINT64_C(1000));
    cJSON_AddBoolToObject(slow, "steady", delay.is_steady);
    cJSON_AddStringToObject(slow, "cause",
                            !has_cause      ? "unknown"
                            : delay.is_disk ? "disk"
                                            : "link");
    add_ends(slow, delay.node_id, delay.is_disk ? delay.node_id : leader);
}

static cJSON *view_log_json(const struct node_status *status, uint32_t index,
                            struct view_counts *counts)
{
    const struct node_catalogue *catalogue = &status->catalogue;
    const struct leat_placement_row *placement = &catalogue->placements[index];
    const struct node_view_log *log = &status->view[index];
    uint64_t settled = placement_nodes(placement, placement->settled);
    uint64_t target = placement_nodes(placement, placement->target);
    uint64_t holders = placement_nodes(placement, UINT16_MAX);
    int leader = log->leader != 0 ? catalogue_node(catalogue, log->leader) : -1;
    if (leader >= 0)
        counts->leaders[leader]++;
    for (unsigned i = 0; i < placement->holder_count; i++)
        counts->replicas[placement->rows[i]]++;

    cJSON *object = cJSON_CreateObject();
    add(object, "id", catalogue->rows[index].log_id);
    cJSON_AddStringToObject(object, "name", catalogue->rows[index].name);
    add(object, "replication_factor", placement->factor);
    add(object, "version", placement->version);
    add_ids(object, "replicas", catalogue, settled);
    add_ids(object, "target", catalogue, target);
    cJSON_AddBoolToObject(object, "moving", placement->moving);
    cJSON_AddBoolToObject(object, "restoring",
                          catalogue->rows[index].retention_ns == LEAT_ROW_RESTORING);
    add(object, "leader", log->leader);
    add(object, "preferred_leader", placement->leader_id);
    add_ids(object, "damaged", catalogue,
            view_flagged(status, log, LEAT_REPLICA_DAMAGED) & holders);
    add_ids(object, "uncertain", catalogue,
            view_flagged(status, log, LEAT_REPLICA_UNCERTAIN) & holders);
    add_ids(object, "behind", catalogue, view_flagged(status, log, LEAT_REPLICA_BEHIND) & holders);
    uint64_t leads = leader >= 0 ? node_bit((unsigned)leader) : 0;
    cJSON_AddBoolToObject(object, "stalled",
                          (view_flagged(status, log, LEAT_REPLICA_STALLED) & leads) != 0);
    cJSON_AddBoolToObject(object, "blocked",
                          (view_flagged(status, log, LEAT_REPLICA_LOCKED) & leads) != 0);
    cJSON_AddBoolToObject(object, "sparse", (catalogue->rows[index].flags & LEAT_BASE_SPARSE) != 0);
    cJSON_AddBoolToObject(object, "tiered", (catalogue->rows[index].flags & LEAT_ROW_TIERED) != 0);
    add(object, "local_bytes", leat_row_local_bytes(&catalogue->rows[index]));
    cJSON_AddBoolToObject(object, "backlog",
                          (view_flagged(status, log, LEAT_REPLICA_UNSTORED) & leads) != 0);
    cJSON_AddBoolToObject(object, "objects_lost",
                          (view_flagged(status, log, LEAT_REPLICA_OBJECTS_LOST) & leads) != 0);
    cJSON_AddBoolToObject(object, "crowded",
                          racks_are_crowded(&counts->racks, settled, counts->staying));
    cJSON_AddBoolToObject(object, "pinned", placement_chooser(placement) == LEAT_CHOOSER_OPERATOR);
    add(object, "disk_bytes", view_log_bytes(status, index, settled));
    add_rebuilding(object, status, log, target & ~settled);
    add_slow_commits(object, status, log->leader, settled,
                     (view_flagged(status, log, LEAT_REPLICA_SLOW) & leads) != 0);
    return object;
}

/* ---- nodes ---- */

/* This node's file stands in for a row that has no address. */
static void add_address(cJSON *object, const struct leat_config *config,
                        const struct leat_node_row *row)
{
    char text[INET_ADDRSTRLEN] = "";
    const char *host = row->address.host, *rack = row->rack;
    uint32_t ipv4 = row->address.ipv4, port = row->address.port;
    int index = leat_config_node_index(config, row->node_id);
    if (ipv4 == 0 && host[0] == 0 && index >= 0) {
        host = config->nodes[index].host;
        rack = config->nodes[index].rack;
        ipv4 = config->nodes[index].ipv4;
        port = leat_config_node_port(config, (uint32_t)index);
    }
    if (ipv4 != 0)
        inet_ntop(AF_INET, &(struct in_addr){htonl(ipv4)}, text, sizeof(text));
    cJSON_AddStringToObject(object, "address", host[0] ? host : text);
    add(object, "port", port);
    cJSON_AddStringToObject(object, "rack", rack);
}

/* Without an intact genesis frame on this node there is none; another node has it. */
static void add_token(cJSON *object, const struct leat_config *config, uint32_t node_id)
{
    struct leat_format_config founding;
    char token[LEAT_JOIN_TOKEN_BYTES];
    if (leat_join_read_founding(config->data_dir, &founding) != LEAT_OK)
        return;
    leat_join_token_write(&founding, node_id, token);
    cJSON_AddStringToObject(object, "token", token);
}

static void add_disk(cJSON *object, struct node_disk disk)
{
    cJSON_AddBoolToObject(object, "disk_full", (disk.flags & LEAT_DISK_FULL) != 0);
    cJSON_AddBoolToObject(object, "disk_stuck", (disk.flags & LEAT_DISK_STUCK) != 0);
    add(object, "disk_bytes", disk.is_known ? disk.total_bytes : 0);
    add(object, "disk_free_bytes", disk.is_known ? disk.free_bytes : 0);
    cJSON_AddBoolToObject(object, "unreported", disk.is_awaited);
}

static void add_disk_speed(cJSON *object, const struct status_speeds *speeds, uint32_t node_id)
{
    int place = status_speeds_place(speeds, node_id);
    const struct status_speed speed = place >= 0 ? speeds->nodes[place] : (struct status_speed){0};
    cJSON_AddBoolToObject(object, "disk_slow", speed.is_slow);
    cJSON_AddBoolToObject(object, "disk_stalls", speed.is_slow && !status_speed_is_steady(&speed));
    cJSON_AddBoolToObject(object, "disk_steady", status_speed_is_steady(&speed));
    add(object, "disk_write_ns", speed.write_us * UINT64_C(1000));
}

static cJSON *view_node_json(const struct node_status *status, unsigned index,
                             const struct view_counts *counts)
{
    static const char *const states[] = {[LEAT_NODE_JOINING] = "joining",
                                         [LEAT_NODE_ACTIVE] = "active",
                                         [LEAT_NODE_LEAVING] = "leaving"};
    const struct leat_node_row *row = &status->catalogue.nodes[index];
    bool up = row->node_id == status->node_id;
    uint32_t feature_level = up ? LEAT_FEATURE_LEVEL_MAX : 0;
    uint64_t known_ns = up ? status->uptime_ns : 0;
    bool is_too_old = false;
    for (uint32_t i = 0; i < status->peer_count; i++) {
        if (status->peers[i].node_id != row->node_id)
            continue;
        up = status->peers[i].heard;
        known_ns = status->peers[i].known_ns;
        feature_level = status->peers[i].feature_level;
        is_too_old = status->peers[i].is_too_old;
    }
    cJSON *object = cJSON_CreateObject();
    add(object, "id", row->node_id);
    cJSON_AddStringToObject(object, "state", states[row->state]);
    cJSON_AddBoolToObject(object, "client", leat_node_is_client(row));
    cJSON_AddBoolToObject(object, "drained", (row->flags & LEAT_NODE_DRAINED) != 0);
    cJSON_AddBoolToObject(object, "preferred", leat_node_is_preferred(row));
    cJSON_AddBoolToObject(object, "up", up);
    add_address(object, status->config, row);
    add(object, "feature_level", feature_level);
    cJSON_AddBoolToObject(object, "too_old", is_too_old);
    add(object, "serial_min", row->serial_min);
    add(object, "replaces", row->replaces);
    add(object, "replicas", counts->replicas[index]);
    add(object, "leaders", counts->leaders[index]);
    add_disk(object, view_disk(status, row->node_id));
    add_disk_speed(object, &status->speeds, row->node_id);
    add(object, "known_ns", known_ns);
    if (row->state == LEAT_NODE_JOINING)
        add_token(object, status->config, row->node_id);
    return object;
}

static void add_conflicts(cJSON *root, const struct node_status *status)
{
    cJSON_AddStringToObject(root, "expelled", conflict_name(status->expelled));
    cJSON_AddStringToObject(root, "expelled_text", conflict_expulsion_text(status->expelled));
    cJSON *conflicts = cJSON_AddArrayToObject(root, "conflicts");
    for (uint32_t i = 0; i < status->conflict_count; i++) {
        const struct node_conflict *conflict = &status->conflicts[i];
        char address[INET_ADDRSTRLEN] = "";
        cJSON *object = cJSON_CreateObject();
        if (conflict->ipv4 != 0)
            inet_ntop(AF_INET, &(struct in_addr){htonl(conflict->ipv4)}, address, sizeof(address));
        add(object, "node", conflict->node_id);
        cJSON_AddStringToObject(object, "address", address);
        cJSON_AddStringToObject(object, "found", conflict_name(conflict->found));
        cJSON_AddStringToObject(object, "said", conflict_name(conflict->said));
        cJSON_AddBoolToObject(object, "stopped", conflict->expelled != 0);
        cJSON_AddStringToObject(object, "text", conflict_text(conflict));
        cJSON_AddItemToArray(conflicts, object);
    }
}

static void add_refusals(cJSON *root, const struct node_status *status)
{
    static const char *const causes[] = {[KEYRING_UNTRUSTED] = "untrusted",
                                         [KEYRING_REVOKED] = "revoked",
                                         [KEYRING_REJECTED] = "rejected"};
    cJSON *refusals = cJSON_AddArrayToObject(root, "refusals");
    for (uint32_t i = 0; i < status->peer_count; i++) {
        if (status->peers[i].heard || status->peers[i].refusal == KEYRING_NO_REFUSAL)
            continue;
        cJSON *object = cJSON_CreateObject();
        add(object, "node", status->peers[i].node_id);
        cJSON_AddStringToObject(object, "cause", causes[status->peers[i].refusal]);
        cJSON_AddItemToArray(refusals, object);
    }
}

static void add_bad_links(cJSON *root, const struct node_status *status)
{
    cJSON *links = cJSON_AddArrayToObject(root, "bad_links");
    for (uint32_t i = 0; i < status->bad_link_count; i++) {
        const struct node_status_bad_link *link = &status->bad_links[i];
        cJSON *object = cJSON_CreateObject(), *ids = cJSON_AddArrayToObject(object, "nodes");
        for (unsigned end = 0; end < 2; end++)
            cJSON_AddItemToArray(ids, cJSON_CreateNumber(link->node_ids[end]));
        cJSON_AddBoolToObject(object, "cut", (link->troubles & LEAT_TROUBLE_CUT) != 0);
        cJSON_AddBoolToObject(object, "slow", (link->troubles & LEAT_TROUBLE_SLOW) != 0);
        cJSON_AddBoolToObject(object, "lossy", (link->troubles & LEAT_TROUBLE_LOSSY) != 0);
        cJSON_AddBoolToObject(object, "small_mtu", (link->troubles & LEAT_TROUBLE_SMALL_MTU) != 0);
        cJSON_AddItemToArray(links, object);
    }
}

static void add_degraded_links(cJSON *root, const struct status_speeds *speeds)
{
    cJSON *links = cJSON_AddArrayToObject(root, "degraded_links");
    for (unsigned one = 0; one < speeds->count; one++) {
        for (unsigned other = one + 1; other < speeds->count; other++) {
            unsigned troubles = status_speeds_way(speeds, one, other).troubles;
            if (!(troubles & LEAT_TROUBLE_WARNED))
                continue;
            cJSON *object = cJSON_CreateObject();
            add_ends(object, speeds->nodes[one].node_id, speeds->nodes[other].node_id);
            cJSON_AddBoolToObject(object, "late", (troubles & LEAT_TROUBLE_LATE) != 0);
            cJSON_AddBoolToObject(object, "flapping", (troubles & LEAT_TROUBLE_FLAPPING) != 0);
            cJSON_AddBoolToObject(object, "limited", (troubles & LEAT_TROUBLE_LIMITED) != 0);
            cJSON_AddItemToArray(links, object);
        }
    }
}

static void add_recovering(cJSON *root, const struct node_status *status)
{
    cJSON *ids = cJSON_AddArrayToObject(root, "recovering");
    if (recovery_is_applied(status->recovery, &status->catalogue))
        return;
    for (uint32_t i = 0; i < status->recovery->survivor_count; i++)
        cJSON_AddItemToArray(ids, cJSON_CreateNumber(status->recovery->survivors[i].node_id));
}

static uint64_t digest_add(uint64_t digest, uint64_t value)
{
    digest = (digest ^ value) * 0x9e3779b97f4a7c15u;
    return digest ^ digest >> 32;
}

uint64_t status_cluster_digest(const struct node_status *status)
{
    uint64_t digest = UINT64_MAX;
    for (uint32_t i = 0; i < status->peer_count; i++)
        digest = digest_add(digest, status->peers[i].heard ? status->peers[i].node_id : 0);
    for (uint32_t i = 0; i < status->catalogue.count; i++) {
        digest = digest_add(digest, status->view[i].leader);
        digest = digest_add(digest, view_flagged(status, &status->view[i], LEAT_REPLICA_BEHIND));
    }
    return digest;
}

char *status_cluster_json(struct node_status *status)
{
    const struct node_catalogue *catalogue = &status->catalogue;
    struct view_counts counts = {.replicas = {0}};
    uint32_t ids[LEAT_NODES_MAX];
    bool has_nodes = catalogue_has_nodes(catalogue);
    if (!has_nodes)
        view_derive_from_founders(status);
    view_complete_speeds(status);
    racks_of(catalogue, &counts.racks);
    counts.staying = planner_staying(catalogue);
    char cluster[LEAT_UUID_TEXT_BYTES];
    cJSON *root = cJSON_CreateObject();
    leat_uuid_format(&status->config->cluster, cluster);
    cJSON_AddStringToObject(root, "cluster", cluster);
    add(root, "node_id", status->node_id);
    add(root, "feature_level", has_nodes ? catalogue->feature_level : LEAT_FEATURE_LEVEL_FIRST);
    if (catalogue->feature_level < LEAT_FEATURE_LEVEL_FLOOR)
        cJSON_AddTrueToObject(root, "founding");
    add(root, "last_node_id", catalogue->last_node_id);
    add(root, "last_log_id", catalogue_last_id(catalogue));
    cJSON *nodes = cJSON_AddArrayToObject(root, "nodes");
    cJSON *logs = cJSON_AddArrayToObject(root, "logs");
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (row_is_log(&catalogue->rows[i]))
            cJSON_AddItemToArray(logs, view_log_json(status, i, &counts));
    }
    uint64_t rows = ~catalogue_nodes_in(catalogue, LEAT_NODE_FREE);
    for (unsigned i = 0, count = view_ids(catalogue, rows, ids); i < count; i++)
        cJSON_AddItemToArray(
            nodes, view_node_json(status, (unsigned)catalogue_node(catalogue, ids[i]), &counts));
    add_conflicts(root, status);
    add_refusals(root, status);
    add_bad_links(root, status);
    add_degraded_links(root, &status->speeds);
    add_recovering(root, status);
    char *text = leat_json_print(root);
    cJSON_Delete(root);
    return text;
}
