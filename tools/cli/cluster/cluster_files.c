/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates and deletes the files of a local cluster. Creation refuses a directory that already has
 * one of the names that it uses, so deletion by those names removes only what creation made.
 * Deletion never takes a path from a configuration and never follows a link. See cluster.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "setup/leat_cert.h"
#include "node/node.h"

static const char *const gateway_suffixes[] = {
    ".sql",        ".sql.pid",    ".sql.log",    ".sql.old",     ".kv",
    ".kv.pid",     ".kv.log",     ".kv.old",     ".kafka",       ".kafka.pid",
    ".kafka.log",  ".kafka.old",  ".grpc.pid",   ".grpc.log",    ".grpc.old",
    ".keeper.pid", ".keeper.log", ".keeper.old", ".standby.pid", ".standby.log"};
#define GATEWAY_SUFFIX_COUNT (sizeof(gateway_suffixes) / sizeof(gateway_suffixes[0]))
static const char *const node_suffixes[] = {".log", ".pid",  ".sock", CLIENT_SOCKET_NOTE,
                                            ".new", ".yaml", ".crt",  ".key"};
static const char *const authority_names[] = {"ca.crt", "ca.key"};

/* The last two belong to an encrypted cluster only. */
static size_t suffix_count(const struct cluster *cluster)
{
    return sizeof(node_suffixes) / sizeof(node_suffixes[0]) - (cluster->encrypted ? 0 : 2);
}

static const char *authority_path(const struct cluster *cluster, unsigned which,
                                  char path[CLUSTER_PATH_BYTES])
{
    snprintf(path, CLUSTER_PATH_BYTES, "%s/%.8s", cluster->dir, authority_names[which]);
    return path;
}

static int files_fail(const struct cluster *cluster, const char *action, const char *path)
{
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot %s %s: %s", cluster->command, action,
                    path, strerror(errno));
}

/* ---- the runtime directory ---- */

const char *cluster_runtime_path(const struct cluster *cluster, char path[CLUSTER_RUNTIME_BYTES])
{
    char uuid[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&cluster->uuid, uuid);
    snprintf(path, CLUSTER_RUNTIME_BYTES, "/dev/shm/leat-cluster-%s", uuid);
    return path;
}

static bool runtime_is_private(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid();
}

/* A copy of DIR names the same runtime directory, and two clusters must not share arenas. The link
 * "owner" names the DIR that uses it. Returns true if that is another DIR that may still exist. */
static bool runtime_has_other_owner(const struct cluster *cluster, char owner[CLUSTER_DIR_BYTES])
{
    char runtime[CLUSTER_RUNTIME_BYTES], path[CLUSTER_PATH_BYTES];
    struct stat own, other;
    snprintf(path, sizeof(path), "%s/owner", cluster_runtime_path(cluster, runtime));
    ssize_t length = readlink(path, owner, CLUSTER_DIR_BYTES - 1);
    if (length <= 0)
        return false;
    owner[length] = 0;
    snprintf(path, sizeof(path), "%s/cluster.json", owner);
    if (access(path, F_OK) != 0)
        return errno != ENOENT && errno != ENOTDIR;
    return stat(owner, &other) != 0 || stat(cluster->dir, &own) != 0 ||
           own.st_dev != other.st_dev || own.st_ino != other.st_ino;
}

int cluster_prepare_runtime(const struct cluster *cluster)
{
    char runtime[CLUSTER_RUNTIME_BYTES], owner[CLUSTER_DIR_BYTES], link[CLUSTER_PATH_BYTES];
    if (mkdir(cluster_runtime_path(cluster, runtime), 0700) != 0 && errno != EEXIST)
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

static int remove_tree(const struct cluster *cluster, const char *path)
{
    return launch_remove_tree(path) ? CLI_OK : files_fail(cluster, "remove", path);
}

static int remove_file(const struct cluster *cluster, const char *path)
{
    return unlink(path) == 0 || errno == ENOENT ? CLI_OK : files_fail(cluster, "remove", path);
}

static int remove_node(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    int exit_code = remove_tree(cluster, cluster_data_path(cluster, index, path));
    for (size_t i = 0; i < GATEWAY_SUFFIX_COUNT && exit_code == CLI_OK; i++)
        exit_code =
            remove_tree(cluster, cluster_node_path(cluster, index, gateway_suffixes[i], path));
    for (size_t i = 0; i < suffix_count(cluster) && exit_code == CLI_OK; i++)
        exit_code = remove_file(cluster, cluster_node_path(cluster, index, node_suffixes[i], path));
    return exit_code;
}

int cluster_remove_node(const struct cluster *cluster, unsigned index)
{
    char runtime[CLUSTER_RUNTIME_BYTES];
    char owner[CLUSTER_DIR_BYTES];
    char path[CLUSTER_PATH_BYTES];
    int exit_code = CLI_OK;
    (void)snprintf(path, sizeof(path), "%s/node%" PRIu32, cluster_runtime_path(cluster, runtime),
                   cluster->node_ids[index]);
    if (runtime_is_private(runtime) && !runtime_has_other_owner(cluster, owner))
        exit_code = remove_tree(cluster, path);
    return exit_code == CLI_OK ? remove_node(cluster, index) : exit_code;
}

int cluster_remove_files(const struct cluster *cluster)
{
    char runtime[CLUSTER_RUNTIME_BYTES], owner[CLUSTER_DIR_BYTES], path[CLUSTER_PATH_BYTES];
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = remove_node(cluster, i);
    for (unsigned i = 0; i < 2 && cluster->encrypted && exit_code == CLI_OK; i++)
        exit_code = remove_file(cluster, authority_path(cluster, i, path));
    if (exit_code == CLI_OK && runtime_is_private(cluster_runtime_path(cluster, runtime)) &&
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

int cluster_check_names(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    struct stat status;
    bool taken = lstat(cluster_data_path(cluster, index, path), &status) == 0;
    for (size_t i = 0; i < suffix_count(cluster) && !taken; i++)
        taken = lstat(cluster_node_path(cluster, index, node_suffixes[i], path), &status) == 0;
    for (unsigned i = 0; i < 2 && cluster->encrypted && !cluster->complete && !taken; i++)
        taken = lstat(authority_path(cluster, i, path), &status) == 0;
    for (size_t i = 0; i < GATEWAY_SUFFIX_COUNT && !taken; i++)
        taken = lstat(cluster_node_path(cluster, index, gateway_suffixes[i], path), &status) == 0;
    if (!taken)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EINUSE,
                    "%s: %s exists and leat cluster up did not make it: move it or give another "
                    "--dir",
                    cluster->command, path);
}

bool cluster_is_formatted(const struct cluster *cluster, unsigned index)
{
    char data[CLUSTER_PATH_BYTES];
    char path[CLUSTER_PATH_BYTES + 16];
    (void)snprintf(path, sizeof(path), "%s/identity", cluster_data_path(cluster, index, data));
    return access(path, F_OK) == 0;
}

int cluster_format_node(const struct cluster *cluster, unsigned index, const char *token)
{
    char error[512] = "";
    struct leat_config config;
    int exit_code = cluster_config_read(cluster, index, &config);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_node_check(&config, config.path, error, sizeof(error));
    const struct leat_new_cluster founding = {.small_arenas = cluster->small_arenas};
    if (rc == LEAT_OK)
        rc = token ? leat_node_format_join(&config, token, error, sizeof(error))
                   : leat_node_format(&config, founding, error, sizeof(error));
    if (rc != LEAT_OK)
        return cli_fail(CLI_FAILED, rc, "%s: %s", cluster->command,
                        error[0] ? error : leat_error_text(rc));
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted", cluster->command);
    return CLI_OK;
}

static int create_node(const struct cluster *cluster, unsigned index)
{
    int exit_code = cluster_config_create(cluster, index, NULL);
    return exit_code == CLI_OK ? cluster_format_node(cluster, index, NULL) : exit_code;
}

int cluster_create(struct cluster *cluster)
{
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = cluster_check_names(cluster, i);
    if (exit_code != CLI_OK)
        return exit_code;
    if (leat_uuid_random(&cluster->uuid) != LEAT_OK)
        return files_fail(cluster, "draw", "a random UUID");
    cluster->complete = false;
    exit_code = cluster_save(cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = cluster_prepare_runtime(cluster);
    if (exit_code == CLI_OK && cluster->encrypted)
        exit_code = cert_create_authority(cluster->command, cluster->dir, &cluster->uuid);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++)
        exit_code = create_node(cluster, i);
    cluster->complete = exit_code == CLI_OK;
    if (cluster->complete)
        exit_code = cluster_save(cluster);
    if (exit_code != CLI_OK)
        cluster_remove_files(cluster);
    return exit_code;
}
