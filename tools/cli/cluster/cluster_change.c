/* SPDX-License-Identifier: Apache-2.0
 *
 * leat cluster add, replace and remove. cluster.json records a join before it begins, and every
 * step first looks whether it is done. The same command therefore resumes after an interruption.
 *
 *   join:   record -> register -> write and format -> update the others -> start -> wait -> finish
 *   remove: request -> wait -> stop -> delete its files -> update the others
 *
 * The directory is unlocked during the wait, so that other commands can stop and start nodes.
 * See cluster.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/catalogue.h"
#include "cluster/cluster.h"
#include "common/leat_view.h"

#define RESUME_HELP "After an interruption, the same command resumes the change.\n"
#define RACK_HELP   "  --rack NAME     the new node's rack\n"
#define CLIENT_HELP "  --client        a client node, which holds no replicas\n"
#define TIMEOUT_HELP                                                                               \
    "  --timeout TIME  stop waiting for the data after TIME, with exit code 4 [no limit]\n"

static const char add_help[] =
    "usage: leat cluster add [--client] [--rack NAME] [--dir DIR] [--timeout TIME] [--json]\n"
    "\n"
    "Adds a node to a running local cluster, and returns when it holds its replicas. With memif\n"
    "the other nodes are restarted one at a time, and the limit is 7 nodes. With udp it is "
    "64.\n" RESUME_HELP "\n" CLIENT_HELP RACK_HELP CLUSTER_DIR_HELP TIMEOUT_HELP "\n"
    "example:\n"
    "  leat cluster up --nodes 1 && leat cluster add && leat cluster add\n";

static const char replace_help[] =
    "usage: leat cluster replace NODE [--rack NAME] [--dir DIR] [--timeout TIME] [--json]\n"
    "\n"
    "Adds a node with a new number that takes over the replicas of NODE. Then stops NODE and\n"
    "deletes its files. NODE may be stopped, and its data may be lost. With memif the other nodes\n"
    "are restarted one at a time. " RESUME_HELP "\n" RACK_HELP CLUSTER_DIR_HELP TIMEOUT_HELP "\n"
    "example:\n"
    "  leat cluster kill 3 && leat cluster replace 3\n";

static const char remove_help[] =
    "usage: leat cluster remove NODE [--fewer-replicas] [--dir DIR] [--timeout TIME] [--json]\n"
    "\n"
    "Moves the replicas of NODE to the other nodes. Then stops NODE and deletes its files. Also\n"
    "cancels an unfinished leat cluster add or replace, if NODE is its new node.\n" RESUME_HELP
    "\n" CLI_FEWER_HELP CLUSTER_DIR_HELP TIMEOUT_HELP "\n"
    "example:\n"
    "  leat cluster remove 4\n";

/* ---- asking the cluster ---- */

/* The socket of the first node of a set that has not left the cluster, or NULL. */
static const char *member_socket(const struct cluster *cluster, uint64_t nodes,
                                 char path[CLUSTER_PATH_BYTES])
{
    for (unsigned i = 0; i < cluster->node_count; i++) {
        if ((nodes >> i & 1) && !client_node_was_removed(cluster_socket(cluster, i, path)))
            return path;
    }
    return NULL;
}

/* Selects a running node and reads its view, which is current. A node that stays is preferred. */
static int view_open(struct cluster_request *request, uint32_t leaving, cJSON **ret_view)
{
    const struct cluster *cluster = &request->cluster;
    uint64_t running = cluster_running(cluster);
    uint64_t staying = running & ~cluster_node_set(cluster, leaving);
    uint64_t settled = staying & ~cluster_node_set(cluster, cluster->change.joining);
    const uint64_t choices[] = {settled, staying, running};
    request->common.socket = NULL;
    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]) && !request->common.socket; i++)
        request->common.socket = member_socket(cluster, choices[i], request->common.buffer);
    if (!request->common.socket)
        return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE,
                        "%s: no node of the cluster in %s runs: start it with leat cluster up",
                        cluster->command, cluster->dir);
    request->common.changes_catalogue = true;
    int exit_code = cli_view_refresh(&request->common);
    return exit_code == CLI_OK ? cli_view(&request->common, ret_view) : exit_code;
}

/* Waits without the lock, and loads cluster.json again afterwards. */
static int goal_await(struct cluster_request *request, enum cli_goal_kind kind, uint32_t id,
                      uint32_t leaving)
{
    struct cli_goal goal = {.kind = kind, .node = id, .timeout_ns = request->data_timeout_ns};
    cJSON *view = NULL;
    int exit_code = view_open(request, leaving, &view);
    cJSON_Delete(view);
    if (exit_code != CLI_OK)
        return exit_code;
    cluster_unlock(&request->cluster);
    exit_code = cli_wait(&request->common, &goal);
    return exit_code == CLI_OK ? cluster_request_open(request) : exit_code;
}

/* ---- forgetting a node ---- */

static void list_without(struct cluster *cluster, unsigned index)
{
    if (cluster->change.joining == cluster->node_ids[index])
        cluster->change = (struct cluster_change){.joining = 0};
    cluster->node_count--;
    memmove(&cluster->node_ids[index], &cluster->node_ids[index + 1],
            (cluster->node_count - index) * sizeof(cluster->node_ids[0]));
}

/* Stops a node that has left, and deletes its files. */
static int node_forget(struct cluster *cluster, uint32_t id)
{
    int index = cluster_node_index(cluster, id);
    if (index < 0)
        return cluster_save(cluster);
    int exit_code = cluster_guard_deletion(cluster, cluster_node_set(cluster, id));
    if (exit_code == CLI_OK)
        exit_code = cluster_stop(cluster, cluster_node_set(cluster, id), SIGKILL);
    if (exit_code == CLI_OK)
        exit_code = cluster_remove_node(cluster, (unsigned)index);
    if (exit_code != CLI_OK)
        return exit_code;
    list_without(cluster, (unsigned)index);
    exit_code = cluster_save(cluster);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++) {
        if (cluster_is_formatted(cluster, i))
            exit_code = cluster_config_update(cluster, i);
    }
    return exit_code;
}

/* ---- joining ---- */

static int join_check_room(const struct cluster *cluster, uint32_t replaces)
{
    /* A memif node has room for seven peers, so a replacement can be the eighth node. */
    unsigned most = cluster_uses_udp(cluster) ? LEAT_NODES_MAX : LEAT_MEMBERS_MAX + (replaces != 0);
    if (cluster->node_count < most)
        return CLI_OK;
    return cli_fail(
        CLI_FAILED, LEAT_EINVAL, "%s: the cluster has %u nodes, the most for --net %s: %s",
        cluster->command, cluster->node_count, cluster->net,
        cluster_uses_udp(cluster) ? "remove one first" : "create a larger one with --net udp");
}

static int join_record(struct cluster *cluster, const cJSON *view, uint32_t replaces,
                       bool is_client, const char *rack)
{
    struct cli_ids all = cli_view_ids(view, NULL);
    uint32_t last_id = (uint32_t)cli_json_number(view, "last_node_id");
    cli_ids_add(&all, last_id);
    int exit_code = join_check_room(cluster, replaces);
    if (exit_code != CLI_OK)
        return exit_code;
    rack = rack ? rack : cli_json_string(cli_view_node(view, replaces), "rack");
    if (strlen(rack) >= LEAT_RACK_BYTES)
        return cli_fail(CLI_USAGE, LEAT_EINVAL, "%s: --rack has %zu bytes, expected at most %u",
                        cluster->command, strlen(rack), LEAT_RACK_BYTES - 1);
    cluster->change = (struct cluster_change){
        .joining = all.ids[all.count - 1] + 1, .replaces = replaces, .is_client = is_client};
    memcpy(cluster->change.rack, rack, strlen(rack));
    cluster->node_ids[cluster->node_count++] = cluster->change.joining;
    exit_code = cluster_check_names(cluster, cluster->node_count - 1);
    return exit_code == CLI_OK ? cluster_save(cluster) : exit_code;
}

/* A refusal takes the record back. After a timeout the record stays for the next run. */
static int join_register(struct cluster_request *request, const cJSON *view)
{
    struct cluster *cluster = &request->cluster;
    const struct cluster_change change = cluster->change;
    const cJSON *asked = cli_view_node(view, cli_json_number(view, "node_id"));
    char address[CLUSTER_ADDRESS_BYTES];
    char explanation[512] = "";
    struct leat_new_node node = {.address = cluster_address(cluster, change.joining, address),
                                 .rack = change.rack,
                                 .node = change.joining,
                                 .replaces = change.replaces,
                                 .flags = change.is_client ? LEAT_NEW_NODE_CLIENT : 0,
                                 .port = (uint16_t)cli_json_number(asked, "port")};
    if (cli_view_node(view, change.joining))
        return CLI_OK;
    int rc =
        leat_cluster_add(request->common.socket, &node, NULL, explanation, sizeof(explanation));
    int exit_code = cli_changed(&request->common, rc, explanation);
    if (exit_code == CLI_FAILED)
        (void)node_forget(cluster, change.joining);
    return exit_code;
}

/* The new node's file takes its settings from the node that was asked. */
static int join_format(struct cluster_request *request)
{
    const struct cluster *cluster = &request->cluster;
    unsigned index = (unsigned)cluster_node_index(cluster, cluster->change.joining);
    struct leat_config model;
    cJSON *view = NULL;
    if (cluster_is_formatted(cluster, index))
        return CLI_OK;
    int exit_code = view_open(request, cluster->change.replaces, &view);
    int asked = cluster_node_index(cluster, (uint32_t)cli_json_number(view, "node_id"));
    if (exit_code == CLI_OK)
        exit_code = cluster_config_read(cluster, asked < 0 ? 0 : (unsigned)asked, &model);
    if (exit_code == CLI_OK)
        exit_code = cluster_remove_node(cluster, index); /* what an interrupted format left */
    if (exit_code == CLI_OK)
        exit_code = cluster_config_create(cluster, index, &model);
    if (exit_code == CLI_OK)
        exit_code = cluster_format_node(
            cluster, index, cli_json_string(cli_view_node(view, cluster->change.joining), "token"));
    cJSON_Delete(view);
    return exit_code;
}

/* A memif node links only to the nodes that its file listed at its start. */
static int join_announce(struct cluster_request *request, unsigned index)
{
    struct cluster *cluster = &request->cluster;
    struct cluster_change *change = &cluster->change;
    uint32_t id = cluster->node_ids[index];
    uint64_t node = cluster_node_set(cluster, id);
    struct leat_config config;
    int exit_code = cluster_config_read(cluster, index, &config);
    if (exit_code != CLI_OK)
        return exit_code;
    bool is_unaware = leat_config_node_index(&config, change->joining) < 0;
    if (change->restarting != id &&
        (cluster_uses_udp(cluster) || !is_unaware || !(cluster_running(cluster) & node)))
        return cluster_config_update(cluster, index);
    change->restarting = id;
    exit_code = cluster_refuse_unmanaged(cluster, node);
    if (exit_code == CLI_OK)
        exit_code = cluster_save(cluster);
    if (exit_code == CLI_OK)
        exit_code = cluster_config_update(cluster, index);
    if (exit_code == CLI_OK)
        exit_code = cluster_stop(cluster, node, SIGTERM);
    if (exit_code == CLI_OK && (id != change->replaces || cluster_is_formatted(cluster, index)))
        exit_code = cluster_request_start(request, node);
    if (exit_code != CLI_OK && (id != change->replaces || cli_interrupted))
        return exit_code;
    change->restarting = 0; /* the node that is replaced may have lost its data */
    return cluster_save(cluster);
}

static int join_start(struct cluster_request *request)
{
    const struct cluster *cluster = &request->cluster;
    int exit_code = join_format(request);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = join_announce(request, i);
    if (exit_code != CLI_OK)
        return exit_code;
    return cluster_request_start(request, cluster_node_set(cluster, cluster->change.joining));
}

static int join_refuse_other(const struct cluster *cluster)
{
    char command[32] = "add";
    if (cluster->change.replaces != 0)
        (void)snprintf(command, sizeof(command), "replace %" PRIu32, cluster->change.replaces);
    return cli_fail(CLI_FAILED, LEAT_EINUSE,
                    "%s: node %" PRIu32 " is still joining: finish with leat cluster %s, or cancel "
                    "with leat cluster remove %" PRIu32,
                    cluster->command, cluster->change.joining,
                    cluster->change.is_client ? "add --client" : command, cluster->change.joining);
}

int cluster_join(struct cluster_request *request, uint32_t replaces, bool is_client,
                 const char *rack, uint32_t *ret_id)
{
    struct cluster *cluster = &request->cluster;
    cJSON *view = NULL;
    if (cluster->change.joining != 0 &&
        (cluster->change.replaces != replaces || cluster->change.is_client != is_client))
        return join_refuse_other(cluster);
    int restarting = cluster_node_index(cluster, cluster->change.restarting);
    int exit_code = restarting >= 0 ? join_announce(request, (unsigned)restarting) : CLI_OK;
    if (exit_code == CLI_OK)
        exit_code = view_open(request, replaces, &view);
    if (exit_code == CLI_OK && cluster->change.joining == 0)
        exit_code = join_record(cluster, view, replaces, is_client, rack);
    uint32_t id = cluster->change.joining;
    if (exit_code == CLI_OK)
        exit_code = join_register(request, view);
    cJSON_Delete(view);
    if (exit_code == CLI_OK)
        exit_code = join_start(request);
    if (exit_code == CLI_OK)
        exit_code = goal_await(request, CLI_GOAL_JOINED, id, replaces);
    if (exit_code == CLI_OK && replaces != 0)
        exit_code = goal_await(request, CLI_GOAL_REMOVED, replaces, replaces);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cluster->change.joining == id)
        cluster->change = (struct cluster_change){.joining = 0};
    *ret_id = id;
    return node_forget(cluster, replaces);
}

/* ---- the commands ---- */

static int change_tell(const struct cluster_request *request, uint32_t id, const char *text)
{
    if (!request->common.json)
        return cli_operated(&request->common, LEAT_OK, text);
    cJSON *object = cJSON_CreateObject();
    cJSON_AddBoolToObject(object, "done", true);
    cJSON_AddStringToObject(object, "text", text);
    cli_add_number(object, "node", id);
    cli_put_json(object);
    return CLI_OK;
}

static int join_command(struct cluster_request *request, bool replaces, int count, char **arguments)
{
    const char *rack = NULL;
    bool is_client = false;
    char text[96];
    unsigned index = 0;
    uint32_t id = 0;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request->dir, NULL},
                                         {"rack", CLI_TEXT, &rack, NULL},
                                         {"timeout", CLI_SECONDS, &request->data_timeout_ns, NULL},
                                         {"client", CLI_FLAG, &is_client, NULL}};
    int exit_code =
        cluster_request_read(request, options, replaces ? 3 : 4, replaces, count, arguments);
    if (request->common.done)
        return exit_code;
    exit_code =
        replaces ? cluster_request_open_node(request, &index) : cluster_request_open(request);
    if (exit_code != CLI_OK)
        return exit_code;
    uint32_t old_id = replaces ? request->cluster.node_ids[index] : 0;
    exit_code =
        cluster_guard_deletion(&request->cluster, cluster_node_set(&request->cluster, old_id));
    if (exit_code == CLI_OK)
        exit_code = cluster_join(request, old_id, is_client, rack, &id);
    if (exit_code == CLI_OK)
        exit_code = cluster_gateways_start(&request->cluster, request->timeout_ns);
    if (exit_code == CLI_OK)
        exit_code = cluster_standby_start(&request->cluster, request->timeout_ns);
    if (exit_code != CLI_OK)
        return exit_code;
    if (replaces)
        (void)snprintf(text, sizeof(text), "node %" PRIu32 " replaced node %" PRIu32, id, old_id);
    else
        (void)snprintf(text, sizeof(text), "%snode %" PRIu32 " added", is_client ? "client " : "",
                       id);
    return change_tell(request, id, text);
}

int cli_cluster_add(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster add", .help = add_help}};
    return join_command(&request, false, count, arguments);
}

int cli_cluster_replace(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster replace", .help = replace_help}};
    return join_command(&request, true, count, arguments);
}

/* Cancelling a join also lets the node stay that it was to replace. */
static int remove_request(struct cluster_request *request, uint32_t id, bool allows_fewer)
{
    const struct cluster_change *change = &request->cluster.change;
    char explanation[512] = "";
    cJSON *view = NULL;
    int exit_code = view_open(request, id, &view);
    if (exit_code == CLI_OK && !allows_fewer && id != change->joining)
        exit_code = cli_guard_removal(&request->common, view, id);
    if (exit_code != CLI_OK) {
        cJSON_Delete(view);
        return exit_code;
    }
    const char *socket = request->common.socket;
    const cJSON *node = cli_view_node(view, id);
    int rc = LEAT_OK;
    if (cli_node_is(node, "active") && id == change->joining &&
        cli_node_is(cli_view_node(view, change->replaces), "leaving"))
        rc = leat_cluster_cancel(socket, change->replaces, explanation, sizeof(explanation));
    if (cli_node_is(node, "joining"))
        rc = leat_cluster_cancel(socket, id, explanation, sizeof(explanation));
    else if (rc == LEAT_OK && cli_node_is(node, "active"))
        rc = leat_cluster_remove(socket, id, explanation, sizeof(explanation));
    cJSON_Delete(view);
    return cli_changed(&request->common, rc, explanation);
}

int cli_cluster_remove(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster remove", .help = remove_help}};
    struct cluster *cluster = &request.cluster;
    char text[48];
    unsigned index = 0;
    bool allows_fewer = false;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request.dir, NULL},
                                         {"fewer-replicas", CLI_FLAG, &allows_fewer, NULL},
                                         {"timeout", CLI_SECONDS, &request.data_timeout_ns, NULL}};
    int exit_code = cluster_request_read(&request, options, 3, 1, count, arguments);
    if (request.common.done)
        return exit_code;
    exit_code = cluster_request_open_node(&request, &index);
    if (exit_code != CLI_OK)
        return exit_code;
    uint32_t id = cluster->node_ids[index];
    exit_code = cluster_guard_deletion(cluster, cluster_node_set(cluster, id));
    if (exit_code == CLI_OK)
        exit_code = remove_request(&request, id, allows_fewer);
    if (exit_code == CLI_OK)
        exit_code = goal_await(&request, CLI_GOAL_REMOVED, id, id);
    if (exit_code != CLI_OK)
        return exit_code;
    cluster->grow_to = 0;
    exit_code = node_forget(cluster, id);
    (void)snprintf(text, sizeof(text), "node %" PRIu32 " removed", id);
    return exit_code == CLI_OK ? change_tell(&request, id, text) : exit_code;
}
