/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks the nodes of a local cluster for their state: for `leat cluster status`, and to wait until
 * they serve. See cluster.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cluster/cluster.h"
#include "dataplane/clock.h"
#include "common/leat_view.h"

#define POLL_NS         10000000
#define GOAL_MAX_AGE_NS 1000000000u /* a new leader may drop the end that an old one had */

/* Each node's status; NULL where it did not answer. */
struct snapshot {
    cJSON *nodes[LEAT_NODES_MAX];
};

static cJSON *status_ask(const struct cluster *cluster, unsigned index)
{
    char socket[CLUSTER_PATH_BYTES];
    cJSON *root = NULL;
    if (cluster_socket(cluster, index, socket)[0])
        (void)leat_json_ask(leat_status, socket, &root);
    return root;
}

static void snapshot_take(struct snapshot *snapshot, const struct cluster *cluster, uint64_t nodes)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        snapshot->nodes[i] = nodes >> i & 1 ? status_ask(cluster, i) : NULL;
}

static void snapshot_clear(struct snapshot *snapshot)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        cJSON_Delete(snapshot->nodes[i]);
        snapshot->nodes[i] = NULL;
    }
}

static const cJSON *status_log(const cJSON *node, uint64_t id)
{
    return leat_json_row(node, "logs", "log", id);
}

/* The log's state on its leader; NULL if no node leads it. */
static const cJSON *snapshot_leader(const struct snapshot *snapshot, uint64_t id)
{
    const cJSON *leader = NULL;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        const cJSON *log = status_log(snapshot->nodes[i], id);
        if (log && strcmp(cli_json_string(log, "role"), "leader") == 0 &&
            (!leader || cli_json_number(log, "term") > cli_json_number(leader, "term")))
            leader = log;
    }
    return leader;
}

/* The cluster view of the node that has committed most of log 0. NULL if no node has one. */
static cJSON *snapshot_view(const struct snapshot *snapshot, const struct cluster *cluster)
{
    char socket[CLUSTER_PATH_BYTES];
    const cJSON *newest = NULL;
    unsigned index = 0;
    for (unsigned i = 0; i < cluster->node_count; i++) {
        const cJSON *log = status_log(snapshot->nodes[i], 0);
        if (log && (!newest || cli_json_number(log, "commit_durable") >
                                   cli_json_number(newest, "commit_durable"))) {
            newest = log;
            index = i;
        }
    }
    return newest ? cli_view_try(cluster_socket(cluster, index, socket)) : NULL;
}

static uint64_t listed_set(const struct cluster *cluster, struct cli_ids listed)
{
    uint64_t set = 0;
    for (unsigned i = 0; i < listed.count; i++)
        set |= cluster_node_set(cluster, listed.ids[i]);
    return set;
}

/* The nodes with a replica of the log. Without a view, that is every node. */
static uint64_t replica_set(const struct cluster *cluster, const cJSON *view, uint64_t log)
{
    struct cli_ids replicas = cli_ids_of(cli_view_log(view, log), "replicas");
    return replicas.count > 0 ? listed_set(cluster, replicas) : cluster_all(cluster);
}

static unsigned majority_of(uint64_t replicas)
{
    return (unsigned)__builtin_popcountll(replicas) / 2 + 1;
}

static bool majority_runs(uint64_t replicas, uint64_t running)
{
    return (unsigned)__builtin_popcountll(replicas & running) >= majority_of(replicas);
}

/* ---- waiting ---- */

int cluster_wait_step(const struct cluster *cluster)
{
    const struct timespec pause = {.tv_nsec = POLL_NS};
    nanosleep(&pause, NULL);
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted", cluster->command);
    return CLI_OK;
}

int cluster_wait_started(const struct cluster *cluster, uint64_t nodes, uint64_t timeout_ns)
{
    uint64_t begin_ns = leat_clock_monotonic_ns();
    int exit_code = CLI_OK;
    while (exit_code == CLI_OK) {
        for (unsigned i = 0; i < cluster->node_count; i++) {
            if (!(nodes >> i & 1))
                continue;
            cJSON *status = status_ask(cluster, i);
            if (status)
                nodes &= ~(UINT64_C(1) << i);
            cJSON_Delete(status);
            if (cluster_pid(cluster, i) == 0)
                return cluster_fail_start(cluster, i);
        }
        if (nodes == 0)
            return CLI_OK;
        if (leat_clock_monotonic_ns() - begin_ns > timeout_ns) {
            char path[CLUSTER_PATH_BYTES];
            unsigned late = (unsigned)__builtin_ctzll(nodes);
            return cli_fail(CLI_FAILED, LEAT_EDEADLINE,
                            "%s: node %" PRIu32 " did not answer in time: see %s, or raise "
                            "--timeout",
                            cluster->command, cluster->node_ids[late],
                            cluster_node_path(cluster, late, ".log", path));
        }
        exit_code = cluster_wait_step(cluster);
    }
    return exit_code;
}

/* Has this copy committed all that the log's leader held at `goal`? */
static bool copy_reached(const cJSON *copy, const struct snapshot *goal)
{
    const cJSON *leader = copy ? snapshot_leader(goal, cli_json_number(copy, "log")) : NULL;
    return leader && cli_json_number(copy, "leader") != 0 &&
           cli_json_number(copy, "commit_durable") >= cli_json_number(leader, "memory");
}

/* Log 0 counts on every node that is in the cluster. Other logs count where they have a replica. */
static bool node_serves(const struct cluster *cluster, unsigned index, uint64_t running,
                        const cJSON *view, const struct snapshot *now, const struct snapshot *goal)
{
    const cJSON *copy;
    if (cli_view_has_left(view, cluster->node_ids[index]))
        return true;
    cJSON_ArrayForEach(copy, cli_view_logs(now->nodes[index]))
    {
        uint64_t id = cli_json_number(copy, "log");
        uint64_t replicas = replica_set(cluster, view, id);
        bool counts = id == 0 || ((replicas >> index & 1) && majority_runs(replicas, running));
        if (counts && !copy_reached(copy, now) && !copy_reached(copy, goal))
            return false;
    }
    return now->nodes[index] != NULL;
}

static bool snapshot_has_leaders(const struct snapshot *snapshot)
{
    return snapshot_leader(snapshot, 0) && snapshot_leader(snapshot, LEAT_DEFAULT_LOG);
}

/* A busy log's end keeps moving, so the nodes are compared with an earlier snapshot too. */
static bool cluster_serves(const struct cluster *cluster, struct snapshot *goal)
{
    struct snapshot now;
    uint64_t running = cluster_running(cluster);
    bool serves = running != 0;
    snapshot_take(&now, cluster, running);
    cJSON *view = snapshot_view(&now, cluster);
    uint64_t survivors = listed_set(cluster, cli_ids_of(view, "recovering"));
    if (survivors != 0 && (survivors & ~running) == 0)
        serves = false; /* the view's placements are about to change */
    bool has_quorum =
        snapshot_leader(&now, 0) || majority_runs(replica_set(cluster, view, 0), running);
    if (has_quorum && cli_json_number(view, "founding"))
        serves = false;
    for (unsigned i = 0; i < cluster->node_count && serves && has_quorum; i++)
        serves = !(running >> i & 1) || node_serves(cluster, i, running, view, &now, goal);
    cJSON_Delete(view);
    if (snapshot_has_leaders(goal)) {
        snapshot_clear(&now);
    } else {
        snapshot_clear(goal);
        *goal = now;
    }
    return serves;
}

int cluster_wait_serving(const struct cluster *cluster, uint64_t timeout_ns)
{
    struct snapshot goal = {{NULL}};
    uint64_t begin_ns = leat_clock_monotonic_ns(), goal_ns = begin_ns;
    int exit_code = CLI_OK;
    while (exit_code == CLI_OK && !cluster_serves(cluster, &goal)) {
        uint64_t now_ns = leat_clock_monotonic_ns();
        if (now_ns - goal_ns > GOAL_MAX_AGE_NS) {
            snapshot_clear(&goal);
            goal_ns = now_ns;
        }
        if (now_ns - begin_ns > timeout_ns)
            exit_code = cli_fail(CLI_FAILED, LEAT_ENOLEADER,
                                 "%s: a log has no leader or a node has not caught up. The nodes "
                                 "keep running: see leat status and %s/node*.log",
                                 cluster->command, cluster->dir);
        else
            exit_code = cluster_wait_step(cluster);
    }
    snapshot_clear(&goal);
    return exit_code;
}

uint64_t cluster_serving(const struct cluster *cluster)
{
    struct snapshot now;
    uint64_t running = cluster_running(cluster), nodes = 0;
    snapshot_take(&now, cluster, running);
    cJSON *view = snapshot_view(&now, cluster);
    for (unsigned i = 0; i < cluster->node_count; i++) {
        uint32_t id = cluster->node_ids[i];
        if (now.nodes[i] && !cli_view_has_left(view, id) && id != cluster->change.joining)
            nodes |= UINT64_C(1) << i;
    }
    bool has_quorum = majority_runs(replica_set(cluster, view, 0), running);
    cJSON_Delete(view);
    snapshot_clear(&now);
    return has_quorum ? nodes : 0;
}

/* ---- printing ---- */

static cJSON *status_row(const struct cluster *cluster, unsigned index, bool runs,
                         const cJSON *status, const cJSON *view)
{
    char path[CLUSTER_PATH_BYTES];
    const cJSON *log = status_log(status, LEAT_DEFAULT_LOG);
    pid_t pid = cluster_pid(cluster, index);
    cJSON *row = cJSON_CreateObject();
    cli_add_number(row, "node", cluster->node_ids[index]);
    cJSON_AddStringToObject(row, "state", status ? "running" : runs ? "unresponsive" : "stopped");
    if (pid > 0)
        cli_add_number(row, "pid", (uint64_t)pid);
    if (log) {
        cJSON_AddStringToObject(row, "role", cli_role(log));
        cli_add_number(row, "next_offset", cli_json_number(log, "next_offset"));
    }
    const cJSON *member = cli_view_node(view, cluster->node_ids[index]);
    if (member) {
        cJSON_AddStringToObject(row, "membership", cli_json_string(member, "state"));
        cJSON_AddBoolToObject(row, "client", cli_json_number(member, "client") != 0);
        cli_add_number(row, "replicas", cli_json_number(member, "replicas"));
    } else if (cli_view_has_left(view, cluster->node_ids[index])) {
        cJSON_AddStringToObject(row, "membership", "removed");
    }
    cJSON_AddStringToObject(row, "socket", cluster_socket(cluster, index, path));
    cJSON_AddStringToObject(row, "config", cluster_node_path(cluster, index, ".yaml", path));
    cJSON_AddStringToObject(row, "log_file", cluster_node_path(cluster, index, ".log", path));
    cluster_gateways_add_status(cluster, index, row);
    return row;
}

static const char *row_number(const cJSON *row, const char *name, char text[24])
{
    if (!cJSON_HasObjectItem(row, name))
        return "-";
    snprintf(text, 24, "%" PRIu64, cli_json_number(row, name));
    return text;
}

static void status_put_table(const cJSON *root)
{
    const cJSON *row;
    char pid[24], offset[24];
    printf("%-5s %-12s %-8s %-13s %-11s %s\n", "NODE", "STATE", "PID", "ROLE", "NEXT OFFSET",
           "SOCKET");
    cJSON_ArrayForEach(row, cJSON_GetObjectItemCaseSensitive(root, "nodes"))
    {
        const char *role = cli_json_string(row, "role");
        const char *membership = cli_json_string(row, "membership");
        bool changes = membership[0] && strcmp(membership, "active") != 0;
        printf("%-5" PRIu64 " %-12s %-8s %-13s %-11s %s%s%s%s\n", cli_json_number(row, "node"),
               cli_json_string(row, "state"), row_number(row, "pid", pid), role[0] ? role : "-",
               row_number(row, "next_offset", offset), cli_json_string(row, "socket"),
               cli_json_number(row, "client") ? "  client" : "", changes ? "  " : "",
               changes ? membership : "");
    }
}

static bool snapshot_has_disk_threads(const struct snapshot *snapshot)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (strcmp(cli_json_string(snapshot->nodes[i], "storage_io"), "threads") == 0)
            return true;
    }
    return false;
}

bool cluster_put_status(const struct cluster *cluster, cJSON *standby, bool json)
{
    struct snapshot now;
    uint64_t running = cluster_running(cluster);
    snapshot_take(&now, cluster, running);
    const cJSON *led = snapshot_leader(&now, LEAT_DEFAULT_LOG);
    uint64_t leader = led ? cli_json_number(led, "leader") : 0;
    unsigned count = (unsigned)__builtin_popcountll(running);
    cJSON *view = snapshot_view(&now, cluster);
    uint64_t replicas = replica_set(cluster, view, LEAT_DEFAULT_LOG);
    if (!majority_runs(replicas, running))
        leader = 0; /* it has not noticed yet that it lost its majority */
    cJSON *root = cJSON_CreateObject();
    cJSON_AddStringToObject(root, "dir", cluster->dir);
    cli_add_number(root, "leader", leader);
    cJSON *rows = cJSON_AddArrayToObject(root, "nodes");
    for (unsigned i = 0; i < cluster->node_count; i++)
        cJSON_AddItemToArray(rows, status_row(cluster, i, running >> i & 1, now.nodes[i], view));
    cJSON_Delete(view);
    if (standby)
        cJSON_AddItemToObject(root, "standby", standby);
    bool has_disk_threads = snapshot_has_disk_threads(&now);
    snapshot_clear(&now);
    if (json) {
        cli_put_json(root);
        return leader != 0;
    }
    printf("Cluster in %s: %u of %u nodes running, ", cluster->dir, count, cluster->node_count);
    if (leader != 0)
        printf("node %" PRIu64 " leads the default log.\n\n", leader);
    else if (replicas == cluster_all(cluster) && !majority_runs(replicas, running))
        printf("no quorum (%u needed).\n\n", majority_of(replicas));
    else if (!majority_runs(replicas, running))
        printf("no quorum (the default log needs %u of its %d replicas).\n\n",
               majority_of(replicas), __builtin_popcountll(replicas));
    else
        printf("no leader.\n\n");
    status_put_table(root);
    cluster_gateways_put_status(cluster);
    if (standby)
        printf("\nstandby: node %" PRIu64 ", %s\n", cli_json_number(standby, "node"),
               cli_json_string(standby, "state"));
    if (has_disk_threads)
        puts("\nDisk writes use threads instead of io_uring: equally durable, but may be slower.");
    cJSON_Delete(root);
    return leader != 0;
}
