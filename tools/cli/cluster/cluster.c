/* SPDX-License-Identifier: Apache-2.0
 *
 * leat cluster up, status, start, stop, kill and down. See cluster.h.
 */
#include "cluster/cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define TIMEOUT_NS 60000000000u
/* A node's part of /dev/shm with the usual sizes: 34 MiB for logs 0 and 1, 32 each for three
 * further logs or gateways, and 64 for a service. */
#define USUAL_ARENAS_MIB 194u

#define TIMEOUT_HELP                                                                               \
    "  --timeout TIME  how long to wait for the nodes, and then for a leader [60s]\n"

static const char up_help[] =
    "usage: leat cluster up [--nodes N] [--dir DIR] [--net memif|udp] [--replicated] [--no-start]\n"
    "                       [--encrypt] [--sql] [--kv] [--kafka] [--grpc] [--standby]\n"
    "                       [--timeout TIME] [--json]\n"
    "\n"
    "Creates a cluster on this host, starts its nodes in the background and waits for a leader.\n"
    "Needs no root. If DIR already holds a cluster, starts those of its nodes that are stopped.\n"
    "With the default DIR, other leat commands and libleat find the cluster without options.\n"
    "\n"
    "  --nodes N       1, 3, 5 or 7; with udp also 8 to 64 [3]\n" CLUSTER_DIR_HELP
    "  --net KIND      memif: DPDK over shared memory; udp: kernel sockets on loopback\n"
    "                  [memif, or udp for more than 7 nodes]\n"
    "  --replicated    let the default log accept appends with --ack replicated\n"
    "  --encrypt       encrypt the links, with a CA and certificates in DIR\n"
    "  --sql, --kv     run leat-sql (MySQL protocol) or leat-kv (Redis protocol) beside each node\n"
    "  --kafka         run leat-kafka (Kafka protocol) beside each node\n"
    "  --grpc          run leat-grpc (gRPC, for services) beside each node\n"
    "  --sql-port N, --kv-port N, --kafka-port N, --grpc-port N\n"
    "                  of node 1; each next node takes the next; 0: any [3306, 6379, 9092, 50051]\n"
    "  --standby       keep a standby, DIR/node101.yaml, to try leat standby; implies --encrypt\n"
    "  --no-start      only write and format the nodes, so that you can edit DIR/nodeN.yaml;\n"
    "                  worker.count, storage.journal and default_log are fixed by "
    "then\n" TIMEOUT_HELP "\n"
    "example:\n"
    "  leat cluster up && echo hello | leat append && leat tail\n";

static const char status_help[] =
    "usage: leat cluster status [--dir DIR] [--json]\n"
    "\n"
    "Lists the nodes of a local cluster: state, process, role in the default log and socket.\n"
    "Exit code 0 if the default log has a leader, else 3.\n"
    "\n" CLUSTER_DIR_HELP "\n"
    "example:\n"
    "  leat cluster status --json\n";

static const char start_help[] =
    "usage: leat cluster start NODE [--dir DIR] [--timeout TIME] [--json]\n"
    "\n"
    "Starts one node of a local cluster. If a majority then runs, waits until there is a leader\n"
    "and the node has caught up.\n"
    "\n" CLUSTER_DIR_HELP TIMEOUT_HELP "\n"
    "example:\n"
    "  leat cluster start 2\n";

static const char stop_help[] =
    "usage: leat cluster stop NODE [--dir DIR] [--json]\n"
    "\n"
    "Stops one node of a local cluster with SIGTERM and waits until it has ended. The node first\n"
    "transfers its leadership. It is killed if it takes more than 30 seconds.\n"
    "\n" CLUSTER_DIR_HELP "\n"
    "example:\n"
    "  leat cluster stop 2\n";

static const char kill_help[] =
    "usage: leat cluster kill NODE [--dir DIR] [--json]\n"
    "\n"
    "Ends one node of a local cluster with SIGKILL, to try out a crash.\n"
    "\n" CLUSTER_DIR_HELP "\n"
    "example:\n"
    "  leat cluster kill 1 && echo still here | leat append && leat cluster start 1\n";

static const char down_help[] =
    "usage: leat cluster down [--purge] [--dir DIR] [--json]\n"
    "\n"
    "Stops all nodes of a local cluster. The records are kept, and leat cluster up restarts it.\n"
    "\n"
    "  --purge         also delete all records, and every file that leat cluster up "
    "made\n" CLUSTER_DIR_HELP "\n"
    "example:\n"
    "  leat cluster down --purge\n";

/* ---- what the commands share ---- */

int cluster_request_read(struct cluster_request *request, const struct cli_option *options,
                         size_t option_count, int operand_count, int count, char **arguments)
{
    struct cli_common *common = &request->common;
    request->timeout_ns = TIMEOUT_NS;
    request->cluster.command = common->name;
    common->local = true;
    int exit_code = cli_read(common, options, option_count, count, arguments);
    if (common->done)
        return exit_code;
    if (common->socket || common->config)
        exit_code = cli_usage(common, "--socket and --config do not name a cluster: use --dir");
    else if (common->operand_count > operand_count)
        exit_code = cli_usage(common, "unexpected operand '%s'", common->operands[operand_count]);
    else if (common->operand_count < operand_count)
        exit_code = cli_usage(common, "NODE is missing: give the node's number");
    else
        exit_code = cluster_locate(&request->cluster, request->dir);
    common->done = exit_code != CLI_OK;
    return exit_code;
}

int cluster_request_open(struct cluster_request *request)
{
    struct cluster *cluster = &request->cluster;
    int exit_code = cluster_exists(cluster) ? cluster_lock(cluster) : CLI_OK;
    return exit_code == CLI_OK ? cluster_load(cluster) : exit_code;
}

int cluster_request_open_node(struct cluster_request *request, unsigned *ret_index)
{
    const struct cluster *cluster = &request->cluster;
    const char *text = request->common.operands[0];
    char ids[LEAT_NODES_MAX * 12 + 1] = "";
    size_t length = 0;
    uint64_t id = 0;
    int exit_code = cluster_request_open(request);
    if (exit_code != CLI_OK)
        return exit_code;
    bool is_number = cli_number(strncmp(text, "node", 4) == 0 ? text + 4 : text, UINT32_MAX, &id);
    for (unsigned i = 0; i < cluster->node_count; i++) {
        *ret_index = i;
        if (is_number && cluster->node_ids[i] == id)
            return CLI_OK;
        length += (size_t)snprintf(ids + length, sizeof(ids) - length, "%s%" PRIu32, i ? ", " : "",
                                   cluster->node_ids[i]);
    }
    return cli_usage(&request->common, "no node '%s', expected one of %s", text, ids);
}

int cluster_request_start(const struct cluster_request *request, uint64_t nodes)
{
    const struct cluster *cluster = &request->cluster;
    nodes &= ~cluster_running(cluster);
    int exit_code = cluster_standby_refuse_start(cluster);
    if (exit_code == CLI_OK)
        exit_code = cluster_prepare_runtime(cluster);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++) {
        exit_code = cluster_note_socket(cluster, i, nodes >> i & 1);
        if (exit_code == CLI_OK && (nodes >> i & 1))
            exit_code = cluster_spawn(cluster, i);
    }
    if (exit_code == CLI_OK)
        exit_code = cluster_wait_started(cluster, nodes, request->timeout_ns);
    if (exit_code != CLI_OK) {
        cluster_stop(cluster, nodes, SIGTERM);
        return exit_code;
    }
    return cluster_wait_serving(cluster, request->timeout_ns);
}

static int put_node_result(const struct cluster_request *request, unsigned index,
                           const char *result)
{
    char text[64];
    snprintf(text, sizeof(text), "node %" PRIu32 " %s", request->cluster.node_ids[index], result);
    return cli_operated(&request->common, LEAT_OK, text);
}

static int sites_remove(const struct cluster *cluster)
{
    int exit_code = cluster_standby_remove(cluster);
    return exit_code == CLI_OK ? cluster_remove_files(cluster) : exit_code;
}

/* ---- up ---- */

/* What the options ask of the cluster; 0, NULL or false where one was not given. */
struct wish {
    uint64_t node_count;
    bool node_count_given;
    const char *net;
    bool replicated;
    bool encrypt;
    bool standby;
};

static int wish_check(const struct cli_common *common, const struct wish *wish)
{
    bool is_large = wish->node_count > LEAT_MEMBERS_MAX;
    if (wish->node_count_given &&
        (is_large ? wish->node_count > LEAT_NODES_MAX : wish->node_count % 2 == 0))
        return cli_usage(common, "--nodes is %" PRIu64 ", expected 1, 3, 5 or 7, or 8 to %u",
                         wish->node_count, LEAT_NODES_MAX);
    if (is_large && wish->net && strcasecmp(wish->net, "memif") == 0)
        return cli_usage(
            common, "--nodes is %" PRIu64 ", expected at most 7 with --net memif: use --net udp",
            wish->node_count);
    if (wish->net && strcasecmp(wish->net, "memif") != 0 && strcasecmp(wish->net, "udp") != 0)
        return cli_usage(common, "--net is '%s', expected memif or udp", wish->net);
    return CLI_OK;
}

static int wish_compare(const struct cluster *cluster, const struct wish *wish)
{
    char made[48] = "";
    unsigned node_count = cluster->grow_to != 0 ? cluster->grow_to : cluster->node_count;
    if (wish->node_count_given && wish->node_count != node_count)
        snprintf(made, sizeof(made), "with --nodes %u", node_count);
    else if (wish->net && strcasecmp(wish->net, cluster->net) != 0)
        snprintf(made, sizeof(made), "with --net %s", cluster->net);
    else if (wish->replicated && !cluster->replicated)
        snprintf(made, sizeof(made), "without --replicated");
    else if ((wish->encrypt || wish->standby) && !cluster->encrypted)
        snprintf(made, sizeof(made), "without --encrypt");
    if (!made[0])
        return CLI_OK;
    return cli_fail(CLI_USAGE, LEAT_EINVAL,
                    "%s: the cluster in %s was set up %s: omit the option, give another --dir, or "
                    "delete the cluster with leat cluster down --purge --dir '%s'",
                    cluster->command, cluster->dir, made, cluster->dir);
}

static int up_create(struct cluster *cluster, const struct wish *wish)
{
    unsigned count = wish->node_count_given ? (unsigned)wish->node_count : 3;
    bool is_large = count > LEAT_MEMBERS_MAX;
    cluster->node_count = is_large ? LEAT_MEMBERS_MAX : count;
    cluster->grow_to = is_large ? count : 0;
    cluster->change = (struct cluster_change){.joining = 0};
    for (unsigned i = 0; i < cluster->node_count; i++)
        cluster->node_ids[i] = i + 1;
    snprintf(cluster->net, sizeof(cluster->net), "%s",
             is_large || (wish->net && strcasecmp(wish->net, "udp") == 0) ? "udp" : "memif");
    cluster->replicated = wish->replicated;
    cluster->encrypted = wish->encrypt || wish->standby;
    cluster->has_standby = false;
    cluster->small_arenas = launch_memory_share(cluster->node_count).free_mib < USUAL_ARENAS_MIB;
    int exit_code = cluster_create(cluster);
    if (exit_code != CLI_OK && cluster->made_dir)
        rmdir(cluster->dir);
    return exit_code;
}

static int up_open(struct cluster_request *request, const struct wish *wish)
{
    struct cluster *cluster = &request->cluster;
    int exit_code = cluster_make_dir(cluster);
    if (exit_code == CLI_OK) /* canonical, now that it exists */
        exit_code = cluster_locate(cluster, request->dir);
    if (exit_code == CLI_OK)
        exit_code = cluster_lock(cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!cluster_exists(cluster))
        return up_create(cluster, wish);
    exit_code = cluster_load(cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cluster->complete)
        return wish_compare(cluster, wish);
    exit_code =
        cluster_guard_deletion(cluster, cluster_all(cluster)); /* an earlier up or purge died */
    if (exit_code == CLI_OK)
        exit_code = sites_remove(cluster);
    return exit_code == CLI_OK ? up_create(cluster, wish) : exit_code;
}

/* Seven nodes found a larger cluster, and the others join it. A node whose join was interrupted
 * is left to the command that resumes the join. */
static int up_start(struct cluster_request *request)
{
    struct cluster *cluster = &request->cluster;
    int joining = cluster_node_index(cluster, cluster->change.joining);
    uint64_t nodes = cluster_all(cluster);
    uint32_t id;
    if (joining >= 0 && !cluster_is_formatted(cluster, (unsigned)joining))
        nodes &= ~(UINT64_C(1) << joining);
    int exit_code = cluster_request_start(request, nodes);
    if (cluster->grow_to == 0)
        return exit_code;
    while (exit_code == CLI_OK &&
           (cluster->node_count < cluster->grow_to || cluster->change.joining != 0))
        exit_code =
            cluster_join(request, cluster->change.replaces, cluster->change.is_client, NULL, &id);
    if (exit_code != CLI_OK)
        return exit_code;
    cluster->grow_to = 0;
    return cluster_save(cluster);
}

/* Quoted for a shell where needed. */
static void put_word(const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";
    if (value[strspn(value, plain)] == 0) {
        printf("%s", value);
        return;
    }
    putchar('\'');
    for (const char *at = value; *at; at++) {
        if (*at == '\'')
            fputs("'\\''", stdout);
        else
            putchar(*at);
    }
    putchar('\'');
}

static void put_command(const char *command, const char *option, const char *value)
{
    printf("  %s", command);
    if (value) {
        printf(" %s ", option);
        put_word(value);
    }
    putchar('\n');
}

static void up_put_next(const struct cluster *cluster, bool started)
{
    char path[CLUSTER_PATH_BYTES];
    bool found = cluster->is_default && client_local_is_sought();
    const char *socket = found ? NULL : cluster_socket(cluster, 0, path);
    const char *dir = cluster->is_default ? NULL : cluster->dir;
    if (cluster->small_arenas)
        printf(
            "\nThis cluster uses small arenas, because /dev/shm had less than %u MiB free for each "
            "node.\n",
            USUAL_ARENAS_MIB);
    if (started && !found) {
        printf("\nFor your programs:\n  export LEAT_SOCKET=");
        put_word(cluster_socket(cluster, 0, path));
        putchar('\n');
    }
    puts("\nTry:");
    if (!started) {
        put_command("leat cluster up", "--dir", dir);
        return;
    }
    put_command("echo hello | leat append", "--socket", socket);
    put_command("leat tail", "--socket", socket);
    cluster_gateways_put_next(cluster);
    if (cluster->has_standby)
        put_command("leat standby status", "--config", cluster_standby_config(cluster, path));
    put_command("leat cluster status", "--dir", dir);
    put_command("leat cluster down", "--dir", dir);
}

int cli_cluster_up(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster up", .help = up_help}};
    struct wish wish = {.net = NULL};
    struct gateway_wish gateways[CLUSTER_GATEWAY_KINDS] = {{.port = 0}};
    bool no_start = false;
    const struct cli_option options[] = {
        {"dir", CLI_TEXT, &request.dir, NULL},
        {"nodes", CLI_NUMBER, &wish.node_count, &wish.node_count_given},
        {"net", CLI_TEXT, &wish.net, NULL},
        {"replicated", CLI_FLAG, &wish.replicated, NULL},
        {"encrypt", CLI_FLAG, &wish.encrypt, NULL},
        {"standby", CLI_FLAG, &wish.standby, NULL},
        {"sql", CLI_FLAG, &gateways[CLUSTER_SQL].is_on, NULL},
        {"kv", CLI_FLAG, &gateways[CLUSTER_KV].is_on, NULL},
        {"sql-port", CLI_NUMBER, &gateways[CLUSTER_SQL].port, &gateways[CLUSTER_SQL].has_port},
        {"kv-port", CLI_NUMBER, &gateways[CLUSTER_KV].port, &gateways[CLUSTER_KV].has_port},
        {"kafka", CLI_FLAG, &gateways[CLUSTER_KAFKA].is_on, NULL},
        {"kafka-port", CLI_NUMBER, &gateways[CLUSTER_KAFKA].port,
         &gateways[CLUSTER_KAFKA].has_port},
        {"grpc", CLI_FLAG, &gateways[CLUSTER_GRPC].is_on, NULL},
        {"grpc-port", CLI_NUMBER, &gateways[CLUSTER_GRPC].port, &gateways[CLUSTER_GRPC].has_port},
        {"no-start", CLI_FLAG, &no_start, NULL},
        {"timeout", CLI_SECONDS, &request.timeout_ns, NULL},
    };
    int exit_code = cluster_request_read(&request, options, sizeof(options) / sizeof(options[0]), 0,
                                         count, arguments);
    if (request.common.done)
        return exit_code;
    exit_code = wish_check(&request.common, &wish);
    if (exit_code == CLI_OK)
        exit_code = cluster_gateways_check(&request.common, gateways);
    if (exit_code == CLI_OK)
        exit_code = up_open(&request, &wish);
    if (exit_code == CLI_OK)
        exit_code = cluster_gateways_adopt(&request.cluster, gateways);
    if (exit_code == CLI_OK && (wish.standby || request.cluster.has_standby))
        exit_code = cluster_standby_adopt(&request.cluster);
    if (exit_code == CLI_OK && !no_start)
        exit_code = up_start(&request);
    if (exit_code == CLI_OK && !no_start)
        exit_code = cluster_gateways_start(&request.cluster, request.timeout_ns);
    if (exit_code == CLI_OK && !no_start)
        exit_code = cluster_standby_start(&request.cluster, request.timeout_ns);
    if (exit_code != CLI_OK)
        return exit_code;
    cluster_put_status(&request.cluster, cluster_standby_status(&request.cluster),
                       request.common.json);
    if (!request.common.json)
        up_put_next(&request.cluster, !no_start);
    return CLI_OK;
}

/* ---- the other commands ---- */

int cli_cluster_status(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster status", .help = status_help}};
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request.dir, NULL}};
    int exit_code = cluster_request_read(&request, options, 1, 0, count, arguments);
    if (request.common.done)
        return exit_code;
    exit_code = cluster_load(&request.cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    return cluster_put_status(&request.cluster, cluster_standby_status(&request.cluster),
                              request.common.json)
               ? CLI_OK
               : CLI_UNREACHABLE;
}

int cli_cluster_start(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster start", .help = start_help}};
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request.dir, NULL},
                                         {"timeout", CLI_SECONDS, &request.timeout_ns, NULL}};
    unsigned index = 0;
    int exit_code = cluster_request_read(&request, options, 2, 1, count, arguments);
    if (request.common.done)
        return exit_code;
    exit_code = cluster_request_open_node(&request, &index);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!request.cluster.complete)
        return cli_fail(
            CLI_FAILED, LEAT_ECONFIG,
            "cluster start: the cluster in %s is incomplete: run leat cluster up with this --dir",
            request.cluster.dir);
    bool runs = cluster_running(&request.cluster) >> index & 1;
    exit_code = runs ? CLI_OK : cluster_request_start(&request, UINT64_C(1) << index);
    if (exit_code == CLI_OK)
        exit_code = cluster_gateways_start(&request.cluster, request.timeout_ns);
    if (exit_code == CLI_OK)
        exit_code = cluster_standby_start(&request.cluster, request.timeout_ns);
    if (exit_code != CLI_OK)
        return exit_code;
    return put_node_result(&request, index, runs ? "is already running" : "started");
}

static int node_end(struct cluster_request *request, int signal_number, int count, char **arguments)
{
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request->dir, NULL}};
    unsigned index = 0;
    int exit_code = cluster_request_read(request, options, 1, 1, count, arguments);
    if (request->common.done)
        return exit_code;
    exit_code = cluster_request_open_node(request, &index);
    if (exit_code == CLI_OK)
        exit_code = cluster_refuse_unmanaged(&request->cluster, UINT64_C(1) << index);
    if (exit_code != CLI_OK)
        return exit_code;
    bool runs = cluster_pid(&request->cluster, index) != 0;
    exit_code = cluster_stop(&request->cluster, UINT64_C(1) << index, signal_number);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!runs)
        return put_node_result(request, index, "is already stopped");
    return put_node_result(request, index, signal_number == SIGKILL ? "killed" : "stopped");
}

int cli_cluster_stop(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster stop", .help = stop_help}};
    return node_end(&request, SIGTERM, count, arguments);
}

int cli_cluster_kill(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster kill", .help = kill_help}};
    return node_end(&request, SIGKILL, count, arguments);
}

/* Marks the cluster incomplete first, so that `up` never starts a half-deleted one. */
static int down_purge(struct cluster *cluster)
{
    cluster->complete = false;
    (void)cluster_save(cluster); /* on a full disk, deleting must still work */
    int exit_code = sites_remove(cluster);
    if (exit_code == CLI_OK && cluster->made_dir && rmdir(cluster->dir) != 0)
        cli_say(CLI_OK, "%s: kept %s: %s", cluster->command, cluster->dir,
                errno == ENOTEMPTY ? "it holds other files" : strerror(errno));
    return exit_code;
}

int cli_cluster_down(int count, char **arguments)
{
    struct cluster_request request = {.common = {.name = "cluster down", .help = down_help}};
    struct cluster *cluster = &request.cluster;
    char text[CLUSTER_DIR_BYTES + 64];
    bool purge = false;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &request.dir, NULL},
                                         {"purge", CLI_FLAG, &purge, NULL}};
    int exit_code = cluster_request_read(&request, options, 2, 0, count, arguments);
    if (request.common.done)
        return exit_code;
    exit_code = cluster_request_open(&request);
    if (exit_code == CLI_OK)
        exit_code = (purge ? cluster_guard_deletion
                           : cluster_refuse_unmanaged)(cluster, cluster_all(cluster));
    if (exit_code == CLI_OK)
        exit_code = cluster_standby_stop(cluster, purge);
    if (exit_code == CLI_OK)
        exit_code = cluster_stop(cluster, cluster_all(cluster), purge ? SIGKILL : SIGTERM);
    if (exit_code == CLI_OK && purge)
        exit_code = down_purge(cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    snprintf(text, sizeof(text), purge ? "deleted the cluster in %s" : "stopped the cluster in %s",
             cluster->dir);
    return cli_operated(&request.common, LEAT_OK, text);
}
