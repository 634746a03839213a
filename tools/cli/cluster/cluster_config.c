/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes the configuration files of a local cluster's nodes. The user may have edited a file, so a
 * change replaces whole top-level keys and copies every other line. See cluster.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "setup/leat_cert.h"

/* The smallest sizes that take entries of 1 MiB. */
#define SMALL_SIZES ", segment: 4MiB, arena: 16MiB"
/* A third of 64 MiB: log 0, one full arena, and 3 MiB for idle logs. */
#define SMALL_BUDGET_MIB_MIN 21u
#define SMALL_BUDGET_MIB_MAX 4096u /* the default */

static const char *ipv4_text(uint32_t ipv4, char text[CLUSTER_ADDRESS_BYTES])
{
    (void)snprintf(text, CLUSTER_ADDRESS_BYTES, "%u.%u.%u.%u", ipv4 >> 24, ipv4 >> 16 & 255u,
                   ipv4 >> 8 & 255u, ipv4 & 255u);
    return text;
}

const char *cluster_address(const struct cluster *cluster, uint32_t id,
                            char text[CLUSTER_ADDRESS_BYTES])
{
    return ipv4_text(launch_ipv4(&cluster->uuid, cluster_uses_udp(cluster), id), text);
}

/* ---- the keys that leat cluster owns ---- */

static void put_entry(FILE *file, const struct leat_config_node *node)
{
    static const uint8_t no_mac[6];
    char address[CLUSTER_ADDRESS_BYTES];
    const uint8_t *mac = node->mac;
    (void)fprintf(file, "  - {id: %" PRIu32 ", %s: %s", node->id, node->host[0] ? "host" : "ip",
                  node->host[0] ? node->host : ipv4_text(node->ipv4, address));
    if (node->udp_port_base != 0)
        (void)fprintf(file, ", port: %u", node->udp_port_base);
    if (memcmp(mac, no_mac, sizeof(no_mac)) != 0)
        (void)fprintf(file, ", mac: \"%02x:%02x:%02x:%02x:%02x:%02x\"", mac[0], mac[1], mac[2],
                      mac[3], mac[4], mac[5]);
    if (node->worker_count != 0)
        (void)fprintf(file, ", workers: %u", node->worker_count);
    if (node->rack[0])
        (void)fprintf(file, ", rack: \"%s\"", node->rack);
    (void)fputs("}\n", file);
}

/* The cluster's nodes. An entry that `old` has keeps its fields. `old` may be NULL. */
static void put_nodes(FILE *file, const struct cluster *cluster, const struct leat_config *old)
{
    (void)fputs("nodes:\n", file);
    for (unsigned i = 0; i < cluster->node_count; i++) {
        uint32_t id = cluster->node_ids[i];
        struct leat_config_node fresh = {
            .id = id, .ipv4 = launch_ipv4(&cluster->uuid, cluster_uses_udp(cluster), id)};
        int known = old ? leat_config_node_index(old, id) : -1;
        if (id == cluster->change.joining)
            memcpy(fresh.rack, cluster->change.rack, sizeof(fresh.rack));
        put_entry(file, known >= 0 ? &old->nodes[known] : &fresh);
    }
}

/* Nodes with small arenas divide /dev/shm, so that each frees its pages before that is full.
 * 0: the default. */
static uint64_t budget_of(const struct cluster *cluster, const struct leat_config *model)
{
    if (model)
        return model->arena_budget_bytes;
    uint64_t mib = launch_memory_share(cluster->node_count).total_mib;
    if (!cluster->small_arenas || mib > SMALL_BUDGET_MIB_MAX)
        return 0;
    return (mib > SMALL_BUDGET_MIB_MIN ? mib : SMALL_BUDGET_MIB_MIN) << 20;
}

/* Paths in DIR are relative, so they need no quoting and DIR can be moved. */
static void put_own_keys(FILE *file, const struct cluster *cluster, unsigned index,
                         const struct leat_config *model)
{
    char uuid[LEAT_UUID_TEXT_BYTES];
    char runtime[CLUSTER_RUNTIME_BYTES];
    char socket[CLUSTER_PATH_BYTES];
    char budget[LEAT_AMOUNT_BYTES];
    struct sockaddr_un address;
    uint32_t id = cluster->node_ids[index];
    uint64_t budget_bytes = budget_of(cluster, model);
    leat_uuid_format(&cluster->uuid, uuid);
    cluster_runtime_path(cluster, runtime);
    (void)fprintf(file,
                  "# Written by leat cluster. leat.yaml(5) explains the keys.\n"
                  "# A change takes effect at the node's next start.\n"
                  "cluster: %s\nnode: %" PRIu32 "\n",
                  uuid, id);
    put_nodes(file, cluster, model);
    if (strlen(cluster_node_path(cluster, index, ".sock", socket)) < sizeof(address.sun_path))
        (void)fprintf(file, "socket: node%" PRIu32 ".sock\n", id);
    else
        (void)fprintf(file, "socket: %s/node%" PRIu32 ".sock\n", runtime, id);
    (void)fprintf(file, "storage: {data_dir: data%" PRIu32 "}\n", id);
    (void)fprintf(file, "memory: {arena_dir: %s/node%" PRIu32 "%s%s}\n", runtime, id,
                  budget_bytes ? ", budget: " : "",
                  budget_bytes ? leat_size_text(budget_bytes, budget) : "");
}

/* The user may have turned encryption on in a cluster that was made without it. */
static bool needs_certificate(const struct cluster *cluster, const struct leat_config *model)
{
    return model ? leat_config_is_secure(model) : cluster->encrypted;
}

static void put_security(FILE *file, uint32_t id, const struct leat_config *model)
{
    (void)fprintf(
        file, "security: {ca: ca.crt, certificate: node%" PRIu32 ".crt, key: node%" PRIu32 ".key",
        id, id);
    if (model)
        (void)fprintf(file, ", rekey: %llus", model->security.rekey_ns / CLI_SECOND_NS);
    (void)fputs("}\n", file);
}

static void put_defaults(FILE *file, const struct cluster *cluster)
{
    char runtime[CLUSTER_RUNTIME_BYTES];
    cluster_runtime_path(cluster, runtime);
    if (cluster_uses_udp(cluster))
        (void)fputs("net: {kind: udp}\n", file);
    else
        (void)fprintf(file, "net: {kind: memif, memif_dir: %s/memif}\n", runtime);
    (void)fprintf(file, "default_log: {replicated: %s%s}\n", cluster->replicated ? "true" : "false",
                  cluster->small_arenas ? SMALL_SIZES : "");
}

/* ---- copying the user's keys ---- */

static bool begins_key(const char *line)
{
    return strchr(" \t\r\n#-]}", line[0]) == NULL;
}

static bool is_key(const char *line, const char *key)
{
    size_t length = strlen(key);
    return strncmp(line, key, length) == 0 && line[length + strspn(line + length, " ")] == ':';
}

static bool is_own_key(const char *line)
{
    static const char *const keys[] = {"cluster", "node",   "nodes", "socket",
                                       "storage", "memory", "log",   "security"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (is_key(line, keys[i]))
            return true;
    }
    return false;
}

/* For a new node, copies the keys that are not the model's own. Otherwise copies everything and
 * replaces `nodes`. False: errno says why. */
static bool copy_keys(FILE *to, const struct cluster *cluster, const struct leat_config *from,
                      bool for_new_node)
{
    char *line = NULL;
    size_t line_bytes = 0;
    bool skipping = for_new_node;
    FILE *file = fopen(from->path, "re");
    if (!file)
        return false;
    while (getline(&line, &line_bytes, file) >= 0) {
        if (begins_key(line))
            skipping = for_new_node ? is_own_key(line) : is_key(line, "nodes");
        if (!for_new_node && is_key(line, "nodes"))
            put_nodes(to, cluster, from);
        if (!skipping || (!for_new_node && (line[0] == '#' || line[0] == '\n')))
            (void)fputs(line, to);
    }
    bool copied = !ferror(file);
    free(line);
    (void)fclose(file);
    return copied;
}

/* ---- files ---- */

int cluster_config_read(const struct cluster *cluster, unsigned index,
                        struct leat_config *ret_config)
{
    char path[CLUSTER_PATH_BYTES];
    char error[512] = "";
    int rc = leat_config_read(cluster_node_path(cluster, index, ".yaml", path), ret_config, error,
                              sizeof(error));
    return rc == LEAT_OK ? CLI_OK : cli_fail(CLI_FAILED, rc, "%s: %s", cluster->command, error);
}

static bool lists_the_nodes(const struct cluster *cluster, const struct leat_config *config)
{
    bool equal = config->node_count == cluster->node_count;
    for (unsigned i = 0; i < cluster->node_count && equal; i++)
        equal = leat_config_node_index(config, cluster->node_ids[i]) >= 0;
    return equal;
}

/* Closes the draft, and renames it to the node's file if it is a valid configuration. */
static int draft_commit(const struct cluster *cluster, unsigned index, FILE *file, bool written)
{
    char draft[CLUSTER_PATH_BYTES];
    char path[CLUSTER_PATH_BYTES];
    char error[512] = "`nodes:` must begin a line";
    struct leat_config config;
    cluster_node_path(cluster, index, ".new", draft);
    cluster_node_path(cluster, index, ".yaml", path);
    written = written && fflush(file) == 0 && fsync(fileno(file)) == 0;
    written = fclose(file) == 0 && written;
    bool valid = written && leat_config_read(draft, &config, error, sizeof(error)) == LEAT_OK &&
                 lists_the_nodes(cluster, &config);
    if (valid && rename(draft, path) == 0)
        return CLI_OK;
    const char *reason = written && !valid ? error : strerror(errno);
    unlink(draft);
    return cli_fail(CLI_FAILED, written ? LEAT_ECONFIG : LEAT_ESYSTEM, "%s: cannot write %s: %s",
                    cluster->command, path, reason);
}

static int draft_open(const struct cluster *cluster, unsigned index, FILE **ret_file)
{
    char path[CLUSTER_PATH_BYTES];
    unlink(cluster_node_path(cluster, index, ".new", path));
    *ret_file = fopen(path, "wxe");
    return *ret_file ? CLI_OK
                     : cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot create %s: %s",
                                cluster->command, path, strerror(errno));
}

int cluster_config_create(const struct cluster *cluster, unsigned index,
                          const struct leat_config *model)
{
    FILE *file;
    uint32_t id = cluster->node_ids[index];
    bool is_secure = needs_certificate(cluster, model);
    int exit_code =
        is_secure ? cert_issue_node(cluster->command, cluster->dir, &cluster->uuid, id) : CLI_OK;
    if (exit_code == CLI_OK)
        exit_code = draft_open(cluster, index, &file);
    if (exit_code != CLI_OK)
        return exit_code;
    put_own_keys(file, cluster, index, model);
    if (is_secure)
        put_security(file, id, model);
    if (!model)
        put_defaults(file, cluster);
    return draft_commit(cluster, index, file, !model || copy_keys(file, cluster, model, true));
}

int cluster_config_update(const struct cluster *cluster, unsigned index)
{
    struct leat_config old;
    FILE *file;
    int exit_code = cluster_config_read(cluster, index, &old);
    if (exit_code != CLI_OK || lists_the_nodes(cluster, &old))
        return exit_code;
    exit_code = draft_open(cluster, index, &file);
    if (exit_code != CLI_OK)
        return exit_code;
    return draft_commit(cluster, index, file, copy_keys(file, cluster, &old, false));
}
