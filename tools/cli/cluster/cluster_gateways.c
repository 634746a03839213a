/* SPDX-License-Identifier: Apache-2.0
 *
 * The gateways and leat-keeper beside the nodes of a local cluster. Each stops with its node.
 * A gateway starts when its node runs and the cluster has a quorum. See cluster.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/endpoint.h"
#include "cluster/cluster.h"
#include "dataplane/clock.h"

#define ADDRESS_BYTES  64u
#define LOG_HEAD_BYTES 16384
#define READY_WORDS    ": ready at "

static const struct {
    const char *name;
    unsigned port;
    const char *client; /* a command, up to the port's number, or NULL */
} kinds[CLUSTER_PROGRAM_KINDS] = {
    [CLUSTER_SQL] = {"sql", 3306, "mariadb -h 127.0.0.1 -P "},
    [CLUSTER_KV] = {"kv", 6379, "redis-cli -p "},
    [CLUSTER_KAFKA] = {"kafka", 9092, "kcat -L -b 127.0.0.1:"},
    [CLUSTER_GRPC] = {"grpc", 50051, NULL},
    [CLUSTER_KEEPER] = {"keeper", 0, NULL},
    [CLUSTER_STANDBY_SERVER] = {"standby", 0, NULL},
};

static const char *gateway_path(const struct cluster *cluster, unsigned index, unsigned kind,
                                const char *ending, char path[CLUSTER_PATH_BYTES])
{
    char suffix[16];
    (void)snprintf(suffix, sizeof(suffix), ".%s%s", kinds[kind].name, ending);
    return cluster_node_path(cluster, index, suffix, path);
}

void cluster_gateway_process(const struct cluster *cluster, unsigned index, unsigned kind,
                             struct cluster_process *ret_process)
{
    (void)snprintf(ret_process->name, sizeof(ret_process->name), "leat%c%s of node %" PRIu32,
                   kind == CLUSTER_STANDBY_SERVER ? ' ' : '-', kinds[kind].name,
                   cluster->node_ids[index]);
    gateway_path(cluster, index, kind, ".pid", ret_process->pid_path);
    gateway_path(cluster, index, kind, ".log", ret_process->log_path);
    ret_process->is_keeper = kind == CLUSTER_KEEPER;
}

/* ---- options and cluster.json ---- */

int cluster_gateways_check(const struct cli_common *common, const struct gateway_wish *wishes)
{
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        if (wishes[kind].has_port && wishes[kind].port > UINT16_MAX - LEAT_NODES_MAX)
            return cli_usage(common, "--%s-port is %" PRIu64 ", expected 0 to %u", kinds[kind].name,
                             wishes[kind].port, UINT16_MAX - LEAT_NODES_MAX);
    }
    return CLI_OK;
}

int cluster_gateways_adopt(struct cluster *cluster, const struct gateway_wish *wishes)
{
    bool has_changed = false;
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        struct cluster_gateway *gateway = &cluster->gateways[kind];
        if (!wishes[kind].has_port && (!wishes[kind].is_on || gateway->is_on))
            continue;
        gateway->is_on = true;
        gateway->port = wishes[kind].has_port ? (unsigned)wishes[kind].port : kinds[kind].port;
        has_changed = true;
    }
    return has_changed ? cluster_save(cluster) : CLI_OK;
}

void cluster_gateways_parse(struct cluster *cluster, const cJSON *root)
{
    const cJSON *ports = cJSON_GetObjectItemCaseSensitive(root, "gateways");
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++)
        cluster->gateways[kind] =
            (struct cluster_gateway){.is_on = cJSON_HasObjectItem(ports, kinds[kind].name),
                                     .port = (unsigned)cli_json_number(ports, kinds[kind].name)};
}

void cluster_gateways_print(const struct cluster *cluster, cJSON *root)
{
    cJSON *ports = cJSON_AddObjectToObject(root, "gateways");
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        if (cluster->gateways[kind].is_on)
            cli_add_number(ports, kinds[kind].name, cluster->gateways[kind].port);
    }
}

/* ---- starting ---- */

/* The log file holds one start, so that its beginning says where the gateway listens. */
static int gateway_spawn(const struct cluster *cluster, unsigned index, unsigned kind)
{
    struct cluster_process process;
    char program[16], config[CLUSTER_PATH_BYTES], dir[CLUSTER_PATH_BYTES];
    char old[CLUSTER_PATH_BYTES], listen[ADDRESS_BYTES];
    unsigned port = cluster->gateways[kind].port;
    cluster_gateway_process(cluster, index, kind, &process);
    if (cluster_process_pid(&process) != 0)
        return CLI_OK;
    (void)rename(process.log_path, gateway_path(cluster, index, kind, ".old", old));
    (void)snprintf(listen, sizeof(listen), "127.0.0.1:%u",
                   port == 0 ? 0 : port + cluster->node_ids[index] - 1);
    (void)snprintf(program, sizeof(program), "leat-%s", kinds[kind].name);
    const char *words[] = {
        program, "--config", cluster_node_path(cluster, index, ".yaml", config), "--listen",
        listen,  "--dir",    gateway_path(cluster, index, kind, "", dir),        NULL};
    return cluster_process_spawn(cluster, &process, words, "install it beside leat");
}

static int keeper_spawn(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process;
    char socket[CLUSTER_PATH_BYTES], old[CLUSTER_PATH_BYTES];
    cluster_gateway_process(cluster, index, CLUSTER_KEEPER, &process);
    if (cluster_process_pid(&process) != 0)
        return CLI_OK;
    (void)rename(process.log_path, gateway_path(cluster, index, CLUSTER_KEEPER, ".old", old));
    const char *words[] = {"leat-keeper", "--socket", cluster_socket(cluster, index, socket), NULL};
    return cluster_process_spawn(cluster, &process, words, "install it beside leat");
}

/* Where a process that runs has logged these words, in a whole line; else NULL. */
static const char *process_said(const struct cluster_process *process, const char *words,
                                char text[LOG_HEAD_BYTES])
{
    int log =
        cluster_process_pid(process) != 0 ? open(process->log_path, O_RDONLY | O_CLOEXEC) : -1;
    if (log < 0)
        return NULL;
    ssize_t bytes = read(log, text, LOG_HEAD_BYTES - 1);
    close(log);
    text[bytes > 0 ? bytes : 0] = 0;
    const char *found = strstr(text, words);
    return found && strchr(found, '\n') ? found : NULL;
}

/* A keeper ends at once if $LEAT_STORE or its credentials are not valid. */
static int keeper_await(const struct cluster *cluster, unsigned index, uint64_t deadline_ns)
{
    struct cluster_process process;
    char text[LOG_HEAD_BYTES];
    const char *store = getenv("LEAT_STORE");
    int exit_code = CLI_OK;
    cluster_gateway_process(cluster, index, CLUSTER_KEEPER, &process);
    while (exit_code == CLI_OK && store && store[0] && !process_said(&process, ": started", text))
        exit_code = cluster_process_pid(&process) == 0 || leat_clock_monotonic_ns() > deadline_ns
                        ? cluster_process_fail_start(cluster, &process)
                        : cluster_wait_step(cluster);
    return exit_code;
}

/* False: the gateway does not run, or is not ready yet. */
static bool gateway_address(const struct cluster *cluster, unsigned index, unsigned kind,
                            char ret_address[ADDRESS_BYTES])
{
    struct cluster_process process;
    char text[LOG_HEAD_BYTES];
    cluster_gateway_process(cluster, index, kind, &process);
    const char *ready = process_said(&process, READY_WORDS, text);
    if (!ready)
        return false;
    ready += strlen(READY_WORDS);
    (void)snprintf(ret_address, ADDRESS_BYTES, "%.*s", (int)strcspn(ready, "\n"), ready);
    return true;
}

static int gateway_await(const struct cluster *cluster, unsigned index, unsigned kind,
                         uint64_t deadline_ns)
{
    struct cluster_process process;
    char address[ADDRESS_BYTES];
    int exit_code = CLI_OK;
    cluster_gateway_process(cluster, index, kind, &process);
    while (exit_code == CLI_OK && !gateway_address(cluster, index, kind, address)) {
        if (cluster_process_pid(&process) == 0) {
            exit_code = cluster_process_fail_start(cluster, &process);
            cli_say(exit_code, "%s: the nodes keep running; --%s-port chooses other ports",
                    cluster->command, kinds[kind].name);
        } else if (leat_clock_monotonic_ns() > deadline_ns) {
            exit_code = cli_fail(CLI_FAILED, LEAT_EDEADLINE,
                                 "%s: %s was not ready in time: see %s, or raise --timeout",
                                 cluster->command, process.name, process.log_path);
        } else {
            exit_code = cluster_wait_step(cluster);
        }
    }
    return exit_code;
}

int cluster_gateways_start(const struct cluster *cluster, uint64_t timeout_ns)
{
    uint64_t deadline_ns = leat_clock_monotonic_ns() + timeout_ns;
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = cluster_pid(cluster, i) > 0 ? keeper_spawn(cluster, i) : CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = cluster_pid(cluster, i) > 0 ? keeper_await(cluster, i, deadline_ns) : CLI_OK;
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS && exit_code == CLI_OK; kind++) {
        uint64_t nodes = cluster->gateways[kind].is_on ? cluster_serving(cluster) : 0;
        for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
            exit_code = nodes >> i & 1 ? gateway_spawn(cluster, i, kind) : CLI_OK;
        for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
            exit_code = nodes >> i & 1 ? gateway_await(cluster, i, kind, deadline_ns) : CLI_OK;
    }
    return exit_code;
}

/* ---- printing ---- */

void cluster_gateways_add_status(const struct cluster *cluster, unsigned index, cJSON *row)
{
    char address[ADDRESS_BYTES];
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        if (gateway_address(cluster, index, kind, address))
            cJSON_AddStringToObject(row, kinds[kind].name, address);
    }
}

void cluster_gateways_put_status(const struct cluster *cluster)
{
    char address[ADDRESS_BYTES];
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        if (!cluster->gateways[kind].is_on)
            continue;
        printf("\nleat-%s:", kinds[kind].name);
        for (unsigned i = 0; i < cluster->node_count; i++)
            printf("%s node %" PRIu32 " %s", i > 0 ? "," : "", cluster->node_ids[i],
                   gateway_address(cluster, i, kind, address) ? address : "stopped");
        putchar('\n');
    }
}

void cluster_gateways_put_next(const struct cluster *cluster)
{
    struct leat_endpoint given;
    char address[ADDRESS_BYTES];
    for (unsigned kind = 0; kind < CLUSTER_GATEWAY_KINDS; kind++) {
        if (kinds[kind].client && gateway_address(cluster, 0, kind, address) &&
            leat_parse_server(address, 0, &given))
            printf("  %s%u\n", kinds[kind].client, given.port);
    }
}
