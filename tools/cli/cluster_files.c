/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates and deletes the files of a local cluster. Creation refuses a directory that already has
 * one of the names that it uses, so deletion by those names removes only what creation made.
 * Deletion never takes a path from a configuration and never follows a link. See cluster.h.
 */
#include <errno.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cluster.h"
#include "node/node.h"

#define RUNTIME_BYTES 64u

static const char *const node_suffixes[] = {".yaml", ".log", ".pid", ".sock"};
#define NODE_SUFFIX_COUNT (sizeof(node_suffixes) / sizeof(node_suffixes[0]))

static int files_fail(const struct cluster *cluster, const char *action, const char *path)
{
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot %s %s: %s", cluster->command, action,
                    path, strerror(errno));
}

/* ---- the runtime directory ---- */

static const char *runtime_path(const struct cluster *cluster, char path[RUNTIME_BYTES])
{
    char uuid[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&cluster->uuid, uuid);
    snprintf(path, RUNTIME_BYTES, "/dev/shm/leat-cluster-%s", uuid);
    return path;
}

static bool runtime_is_private(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid();
}

/* A copy of DIR names the same runtime directory, and two clusters must not share arenas. The link
 * "owner" names the DIR that uses it. Returns true if that is another DIR that still exists. */
static bool runtime_has_other_owner(const struct cluster *cluster, char owner[CLUSTER_DIR_BYTES])
{
    char runtime[RUNTIME_BYTES], path[CLUSTER_PATH_BYTES];
    struct stat own, other;
    snprintf(path, sizeof(path), "%s/owner", runtime_path(cluster, runtime));
    ssize_t length = readlink(path, owner, CLUSTER_DIR_BYTES - 1);
    if (length <= 0)
        return false;
    owner[length] = 0;
    snprintf(path, sizeof(path), "%s/cluster.json", owner);
    return access(path, F_OK) == 0 && stat(owner, &other) == 0 && stat(cluster->dir, &own) == 0 &&
           (own.st_dev != other.st_dev || own.st_ino != other.st_ino);
}

int cluster_prepare_runtime(const struct cluster *cluster)
{
    char runtime[RUNTIME_BYTES], owner[CLUSTER_DIR_BYTES], link[CLUSTER_PATH_BYTES];
    if (mkdir(runtime_path(cluster, runtime), 0700) != 0 && errno != EEXIST)
        return files_fail(cluster, "create", runtime);
    if (!runtime_is_private(runtime))
        return cli_fail(CLI_FAILED, LEAT_EPERM, "%s: %s is not this user's directory: remove it",
                        cluster->command, runtime);
    if (runtime_has_other_owner(cluster, owner))
        return cli_fail(CLI_FAILED, LEAT_EINUSE,
                        "%s: %s is a copy of the cluster in %s, and only one of them can be used: "
                        "first stop that one and remove %s",
                        cluster->command, cluster->dir, owner, runtime);
    snprintf(link, sizeof(link), "%s/owner", runtime);
    unlink(link);
    return symlink(cluster->dir, link) == 0 ? CLI_OK : files_fail(cluster, "create", link);
}

/* ---- deleting ---- */

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static int remove_tree(const struct cluster *cluster, const char *path)
{
    if (nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT)
        return CLI_OK;
    return files_fail(cluster, "remove", path);
}

static int remove_file(const struct cluster *cluster, const char *path)
{
    return unlink(path) == 0 || errno == ENOENT ? CLI_OK : files_fail(cluster, "remove", path);
}

static int remove_node(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    int exit_code = remove_tree(cluster, cluster_data_path(cluster, index, path));
    for (size_t i = 0; i < NODE_SUFFIX_COUNT && exit_code == CLI_OK; i++)
        exit_code = remove_file(cluster, cluster_node_path(cluster, index, node_suffixes[i], path));
    return exit_code;
}

int cluster_remove_files(const struct cluster *cluster)
{
    char runtime[RUNTIME_BYTES], owner[CLUSTER_DIR_BYTES], path[CLUSTER_PATH_BYTES];
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = remove_node(cluster, i);
    if (exit_code == CLI_OK && runtime_is_private(runtime_path(cluster, runtime)) &&
        !runtime_has_other_owner(cluster, owner))
        exit_code = remove_tree(cluster, runtime);
    if (exit_code == CLI_OK)
        exit_code = remove_file(cluster, cluster_state_path(cluster, path));
    return exit_code;
}

/* ---- creating ---- */

int cluster_make_dir(struct cluster *cluster)
{
    char path[CLUSTER_DIR_BYTES];
    memcpy(path, cluster->dir, sizeof(path));
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            break; /* the last mkdir says why */
        *slash = '/';
    }
    cluster->made_dir = mkdir(path, 0700) == 0;
    if (cluster->made_dir || errno == EEXIST)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot create %s: %s: give another --dir",
                    cluster->command, path, strerror(errno));
}

static int create_check_names(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    struct stat status;
    bool taken = lstat(cluster_data_path(cluster, index, path), &status) == 0;
    for (size_t i = 0; i < NODE_SUFFIX_COUNT && !taken; i++)
        taken = lstat(cluster_node_path(cluster, index, node_suffixes[i], path), &status) == 0;
    if (!taken)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EINUSE,
                    "%s: %s exists and leat cluster up did not make it: move it or give another "
                    "--dir",
                    cluster->command, path);
}

/* With udp each cluster has its own loopback addresses, taken from its UUID. Two clusters
 * therefore need no agreement on ports, even if one of them is stopped when the other is made. */
static void config_put_nodes(FILE *file, const struct cluster *cluster)
{
    const uint8_t *random = cluster->uuid.bytes;
    fputs("nodes:\n", file);
    for (unsigned i = 0; i < cluster->node_count; i++) {
        uint32_t id = cluster->node_ids[i];
        if (strcmp(cluster->net, "udp") == 0)
            fprintf(file, "  - {id: %" PRIu32 ", ip: 127.%u.%u.%" PRIu32 "}\n", id,
                    1u + random[0] % 254u, random[1], random[2] % 15u * 16u + id);
        else
            fprintf(file, "  - {id: %" PRIu32 ", ip: 10.77.0.%" PRIu32 "}\n", id, id);
    }
}

/* Paths in DIR are relative, so they need no quoting and DIR can be moved. */
static void config_put(FILE *file, const struct cluster *cluster, unsigned index)
{
    char uuid[LEAT_UUID_TEXT_BYTES], runtime[RUNTIME_BYTES], socket[CLUSTER_PATH_BYTES];
    struct sockaddr_un address;
    uint32_t id = cluster->node_ids[index];
    leat_uuid_format(&cluster->uuid, uuid);
    runtime_path(cluster, runtime);
    fputs("# Written by leat cluster up. leat.yaml(5) explains the keys.\n"
          "# A change takes effect at the node's next start.\n",
          file);
    fprintf(file, "cluster: %s\nnode: %" PRIu32 "\n", uuid, id);
    config_put_nodes(file, cluster);
    if (strlen(cluster_node_path(cluster, index, ".sock", socket)) < sizeof(address.sun_path))
        fprintf(file, "socket: node%" PRIu32 ".sock\n", id);
    else
        fprintf(file, "socket: %s/node%" PRIu32 ".sock\n", runtime, id);
    if (strcmp(cluster->net, "udp") == 0)
        fputs("net: {kind: udp}\n", file);
    else
        fprintf(file, "net: {kind: memif, memif_dir: %s/memif}\n", runtime);
    fprintf(file, "storage: {data_dir: data%" PRIu32 "}\n", id);
    fprintf(file, "memory: {arena_dir: %s}\n", runtime);
    fprintf(file, "default_log: {replicated: %s}\n", cluster->replicated ? "true" : "false");
}

static int create_node(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES], error[512] = "";
    struct leat_config config;
    FILE *file = fopen(cluster_node_path(cluster, index, ".yaml", path), "wxe");
    if (!file)
        return files_fail(cluster, "create", path);
    config_put(file, cluster, index);
    bool written = fflush(file) == 0 && fsync(fileno(file)) == 0;
    if (fclose(file) != 0 || !written)
        return files_fail(cluster, "write", path);
    int rc = leat_config_read(path, &config, error, sizeof(error));
    if (rc == LEAT_OK)
        rc = leat_node_check(&config, path, error, sizeof(error));
    if (rc == LEAT_OK)
        rc = leat_node_format(&config, error, sizeof(error));
    if (rc != LEAT_OK)
        return cli_fail(CLI_FAILED, rc, "%s: %s", cluster->command,
                        error[0] ? error : leat_error_text(rc));
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted", cluster->command);
    return CLI_OK;
}

int cluster_create(struct cluster *cluster)
{
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = create_check_names(cluster, i);
    if (exit_code != CLI_OK)
        return exit_code;
    if (leat_uuid_random(&cluster->uuid) != LEAT_OK)
        return files_fail(cluster, "draw", "a random UUID");
    cluster->complete = false;
    exit_code = cluster_save(cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = cluster_prepare_runtime(cluster);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = create_node(cluster, i);
    cluster->complete = exit_code == CLI_OK;
    if (cluster->complete)
        exit_code = cluster_save(cluster);
    if (exit_code != CLI_OK)
        cluster_remove_files(cluster);
    return exit_code;
}
