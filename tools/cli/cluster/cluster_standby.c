/* SPDX-License-Identifier: Apache-2.0
 *
 * The standby of a local cluster: a server beside each node, and one follower. The follower's files
 * are those of a cluster that has only node STANDBY_ID, in the same directory. See cluster.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/now.h"
#include "cluster/cluster.h"
#include "standby/directory.h"

#define STANDBY_ID   101u
#define ALLOWED      "101:1"
#define SERVER_BYTES 24u

static struct cluster site_of(const struct cluster *cluster)
{
    struct cluster site = *cluster;
    site.node_count = 1;
    site.node_ids[0] = STANDBY_ID;
    site.change = (struct cluster_change){.joining = 0};
    (void)snprintf(site.net, sizeof(site.net), "udp");
    return site;
}

static const char *site_path(const struct cluster *cluster, const char *suffix,
                             char path[CLUSTER_PATH_BYTES])
{
    const struct cluster site = site_of(cluster);
    return cluster_node_path(&site, 0, suffix, path);
}

static const char *copy_path(const struct cluster *cluster, char path[STANDBY_PATH_BYTES])
{
    const struct cluster site = site_of(cluster);
    char data[CLUSTER_PATH_BYTES];
    standby_default_path(cluster_data_path(&site, 0, data), path);
    return path;
}

static struct cluster_process follower_of(const struct cluster *cluster)
{
    struct cluster_process process = {.name = "the standby's follower"};
    site_path(cluster, ".pid", process.pid_path);
    site_path(cluster, ".log", process.log_path);
    return process;
}

/* The user deletes the standby's directory after a promotion, so the data directory counts too. */
static bool is_promoted(const struct cluster *cluster)
{
    const struct cluster site = site_of(cluster);
    struct standby_directory directory;
    char path[STANDBY_PATH_BYTES];
    bool has_ended = standby_open(&directory, copy_path(cluster, path), false) == LEAT_OK &&
                     standby_is_promoted(&directory);
    standby_close(&directory);
    return has_ended || cluster_is_formatted(&site, 0);
}

/* 0: no cut is stored. */
static uint64_t cut_time_ns(const struct cluster *cluster)
{
    struct standby_directory directory;
    struct standby_cut *cut = NULL;
    char path[STANDBY_PATH_BYTES];
    bool is_loaded = standby_open(&directory, copy_path(cluster, path), false) == LEAT_OK &&
                     standby_load(&directory, &cut) == LEAT_OK;
    uint64_t time_ns = is_loaded ? cut->time_ns : 0;
    free(cut);
    standby_close(&directory);
    return time_ns;
}

/* ---- files ---- */

int cluster_standby_adopt(struct cluster *cluster)
{
    const struct cluster site = site_of(cluster);
    char path[STANDBY_PATH_BYTES];
    int exit_code = CLI_OK;
    if (!cluster->has_standby) {
        exit_code = cluster_check_names(&site, 0);
        if (exit_code == CLI_OK && access(copy_path(cluster, path), F_OK) == 0)
            return cli_fail(CLI_FAILED, LEAT_EINUSE,
                            "%s: %s exists and leat cluster up did not make it: move it",
                            cluster->command, path);
        cluster->has_standby = exit_code == CLI_OK;
        if (exit_code == CLI_OK)
            exit_code = cluster_save(cluster);
    }
    if (exit_code == CLI_OK && access(site_path(cluster, ".yaml", path), F_OK) != 0)
        exit_code = cluster_config_create(&site, 0, NULL);
    return exit_code;
}

int cluster_standby_remove(const struct cluster *cluster)
{
    const struct cluster site = site_of(cluster);
    char path[STANDBY_PATH_BYTES];
    if (!cluster->has_standby)
        return CLI_OK;
    if (!launch_remove_tree(copy_path(cluster, path)))
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot remove %s: %m", cluster->command,
                        path);
    return cluster_remove_node(&site, 0);
}

/* ---- starting and stopping ---- */

int cluster_standby_refuse_start(const struct cluster *cluster)
{
    char path[CLUSTER_PATH_BYTES];
    if (!cluster->has_standby || !is_promoted(cluster))
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EREMOVED,
                    "%s: the standby was promoted, so these nodes must stay off: run leatd "
                    "--config %s, or delete both sites with leat cluster down --purge",
                    cluster->command, site_path(cluster, ".yaml", path));
}

/* Each node has a loopback address of its own, also with memif. */
static const char *server_address(const struct cluster *cluster, unsigned index,
                                  char text[SERVER_BYTES])
{
    const struct cluster site = site_of(cluster);
    char host[CLUSTER_ADDRESS_BYTES];
    (void)snprintf(text, SERVER_BYTES, "%s:7500",
                   cluster_address(&site, cluster->node_ids[index], host));
    return text;
}

static bool needs_server(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process;
    cluster_gateway_process(cluster, index, CLUSTER_STANDBY_SERVER, &process);
    return cluster_pid(cluster, index) > 0 && cluster_process_pid(&process) == 0;
}

static int server_spawn(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process;
    char config[CLUSTER_PATH_BYTES], listen[SERVER_BYTES];
    cluster_gateway_process(cluster, index, CLUSTER_STANDBY_SERVER, &process);
    cluster_node_path(cluster, index, ".yaml", config);
    server_address(cluster, index, listen);
    const char *words[] = {"leat",     "standby", "serve",   "--config", config,
                           "--listen", listen,    "--allow", ALLOWED,    NULL};
    return cluster_process_spawn(cluster, &process, words, "install it as leat");
}

static int follower_spawn(const struct cluster *cluster)
{
    const struct cluster_process process = follower_of(cluster);
    char config[CLUSTER_PATH_BYTES], server[SERVER_BYTES], from[LEAT_NODES_MAX * SERVER_BYTES];
    size_t length = 0;
    for (unsigned i = 0; i < cluster->node_count; i++)
        length += (size_t)snprintf(from + length, sizeof(from) - length, "%s%s", i > 0 ? "," : "",
                                   server_address(cluster, i, server));
    site_path(cluster, ".yaml", config);
    const char *words[] = {"leat", "standby", "follow", "--config", config, "--from", from, NULL};
    return cluster_process_spawn(cluster, &process, words, "install it as leat");
}

static int cut_await(const struct cluster *cluster, uint64_t since_ns, uint64_t timeout_ns)
{
    struct cluster_process process;
    const struct cluster_process follower = follower_of(cluster);
    uint64_t began_ns = leat_now_ns(CLOCK_MONOTONIC);
    int exit_code = CLI_OK;
    while (exit_code == CLI_OK && cut_time_ns(cluster) < since_ns) {
        for (unsigned i = 0; i < cluster->node_count; i++) {
            cluster_gateway_process(cluster, i, CLUSTER_STANDBY_SERVER, &process);
            if (needs_server(cluster, i))
                return cluster_process_fail_start(cluster, &process);
        }
        if (cluster_process_pid(&follower) == 0)
            return cluster_process_fail_start(cluster, &follower);
        if (leat_now_ns(CLOCK_MONOTONIC) - began_ns > timeout_ns)
            return cli_fail(CLI_FAILED, LEAT_EDEADLINE,
                            "%s: the standby has stored no cut in time: see %s, or raise --timeout",
                            cluster->command, follower.log_path);
        exit_code = cluster_wait_step(cluster);
    }
    return exit_code;
}

int cluster_standby_start(const struct cluster *cluster, uint64_t timeout_ns)
{
    const struct cluster_process follower = follower_of(cluster);
    uint64_t since_ns = leat_now_ns(CLOCK_REALTIME);
    int exit_code = CLI_OK;
    if (!cluster->has_standby)
        return CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++) {
        if (!needs_server(cluster, i))
            continue;
        exit_code = cluster_process_stop(cluster, &follower); /* it may not list this server */
        if (exit_code == CLI_OK)
            exit_code = server_spawn(cluster, i);
    }
    if (exit_code == CLI_OK && cluster_process_pid(&follower) == 0)
        exit_code = follower_spawn(cluster);
    /* A cut needs a leader for every log. */
    return exit_code == CLI_OK && cluster_running(cluster) == cluster_all(cluster)
               ? cut_await(cluster, since_ns, timeout_ns)
               : exit_code;
}

int cluster_standby_stop(const struct cluster *cluster, bool purges)
{
    const struct cluster site = site_of(cluster);
    const struct cluster_process follower = follower_of(cluster);
    int exit_code = cluster->has_standby ? cluster_process_stop(cluster, &follower) : CLI_OK;
    return exit_code == CLI_OK && cluster->has_standby && purges
               ? cluster_guard_deletion(&site, cluster_all(&site))
               : exit_code;
}

/* ---- printing ---- */

static const char *standby_state(const struct cluster *cluster)
{
    const struct cluster_process follower = follower_of(cluster);
    if (is_promoted(cluster))
        return "promoted";
    return cluster_process_pid(&follower) != 0 ? "following" : "stopped";
}

const char *cluster_standby_config(const struct cluster *cluster, char path[CLUSTER_PATH_BYTES])
{
    return site_path(cluster, ".yaml", path);
}

cJSON *cluster_standby_status(const struct cluster *cluster)
{
    char path[CLUSTER_PATH_BYTES];
    if (!cluster->has_standby)
        return NULL;
    cJSON *standby = cJSON_CreateObject();
    cli_add_number(standby, "node", STANDBY_ID);
    cJSON_AddStringToObject(standby, "state", standby_state(cluster));
    cJSON_AddStringToObject(standby, "config", site_path(cluster, ".yaml", path));
    cJSON_AddStringToObject(standby, "log_file", site_path(cluster, ".log", path));
    return standby;
}
