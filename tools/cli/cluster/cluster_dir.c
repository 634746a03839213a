/* SPDX-License-Identifier: Apache-2.0
 *
 * A local cluster's directory: where it is, its lock, and cluster.json. Also how other commands
 * find a node of the default cluster. See cluster.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/json.h"
#include "cluster/cluster.h"

#define STATE_VERSION   1u
#define STATE_BYTES_MAX 4096u

/* ---- nodes ---- */

bool cluster_uses_udp(const struct cluster *cluster)
{
    return strcmp(cluster->net, "udp") == 0;
}

int cluster_node_index(const struct cluster *cluster, uint32_t id)
{
    for (unsigned i = 0; i < cluster->node_count; i++) {
        if (cluster->node_ids[i] == id)
            return (int)i;
    }
    return -1;
}

uint64_t cluster_node_set(const struct cluster *cluster, uint32_t id)
{
    int index = cluster_node_index(cluster, id);
    return index < 0 ? 0 : UINT64_C(1) << index;
}

/* ---- paths ---- */

const char *cluster_node_path(const struct cluster *cluster, unsigned index, const char *suffix,
                              char path[CLUSTER_PATH_BYTES])
{
    snprintf(path, CLUSTER_PATH_BYTES, "%s/node%" PRIu32 "%.12s", cluster->dir,
             cluster->node_ids[index], suffix);
    return path;
}

const char *cluster_data_path(const struct cluster *cluster, unsigned index,
                              char path[CLUSTER_PATH_BYTES])
{
    snprintf(path, CLUSTER_PATH_BYTES, "%s/data%" PRIu32, cluster->dir, cluster->node_ids[index]);
    return path;
}

const char *cluster_state_path(const struct cluster *cluster, char path[CLUSTER_PATH_BYTES])
{
    snprintf(path, CLUSTER_PATH_BYTES, "%s/cluster.json", cluster->dir);
    return path;
}

const char *cluster_socket(const struct cluster *cluster, unsigned index,
                           char path[CLUSTER_PATH_BYTES])
{
    struct leat_config config;
    char error[512];
    int rc = leat_config_read(cluster_node_path(cluster, index, ".yaml", path), &config, error,
                              sizeof(error));
    snprintf(path, CLUSTER_PATH_BYTES, "%s", rc == LEAT_OK ? config.socket : "");
    return path;
}

static bool dir_default(char path[PATH_MAX])
{
    if (client_local_dir(NULL, path, PATH_MAX))
        return true;
    const struct passwd *user = getpwuid(geteuid());
    return user && client_local_dir(user->pw_dir, path, PATH_MAX);
}

/* Makes `given` absolute, and canonical if it exists. False: errno says why. */
static bool dir_absolute(const char *given, char path[PATH_MAX])
{
    char current[PATH_MAX] = "";
    if (realpath(given, path))
        return true;
    if (given[0] != '/' && !getcwd(current, sizeof(current)))
        return false;
    int length = snprintf(path, PATH_MAX, "%s%s%s", current, current[0] ? "/" : "", given);
    errno = ENAMETOOLONG;
    if (length >= PATH_MAX)
        return false;
    while (length > 1 && path[length - 1] == '/')
        path[--length] = 0;
    return true;
}

int cluster_locate(struct cluster *cluster, const char *given)
{
    char usual[PATH_MAX], usual_absolute[PATH_MAX], path[PATH_MAX];
    bool has_default = dir_default(usual) && dir_absolute(usual, usual_absolute);
    if (!given && !has_default)
        return cli_fail(CLI_USAGE, LEAT_EINVAL,
                        "%s: this user has no home directory: give --dir or set XDG_STATE_HOME",
                        cluster->command);
    if (given && (given[0] == 0 || given[0] == '~'))
        return cli_fail(CLI_USAGE, LEAT_EINVAL,
                        "%s: --dir is '%s', expected a directory's path (~ is not expanded here)",
                        cluster->command, given);
    if (!dir_absolute(given ? given : usual, path))
        return cli_fail(CLI_USAGE, LEAT_EINVAL, "%s: --dir: %s", cluster->command, strerror(errno));
    size_t length = strlen(path);
    if (length >= sizeof(cluster->dir))
        return cli_fail(CLI_USAGE, LEAT_EINVAL,
                        "%s: the directory's absolute path has %zu bytes, expected at most %zu: "
                        "give a shorter --dir",
                        cluster->command, length, sizeof(cluster->dir) - 1);
    memcpy(cluster->dir, path, length + 1);
    cluster->is_default = has_default && strcmp(path, usual_absolute) == 0;
    return CLI_OK;
}

int cluster_lock(struct cluster *cluster)
{
    int fd = open(cluster->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cluster->lock = fd;
    if (fd >= 0 && flock(fd, LOCK_EX) == 0)
        return CLI_OK;
    return cli_fail(cli_interrupted ? CLI_INTERRUPTED : CLI_FAILED, LEAT_ESYSTEM,
                    "%s: cannot lock %s: %s", cluster->command, cluster->dir, strerror(errno));
}

void cluster_unlock(struct cluster *cluster)
{
    if (cluster->lock > 0)
        close(cluster->lock);
    cluster->lock = 0;
}

/* ---- cluster.json ---- */

bool cluster_exists(const struct cluster *cluster)
{
    char path[CLUSTER_PATH_BYTES];
    return access(cluster_state_path(cluster, path), F_OK) == 0 || errno == EACCES;
}

static bool change_parse(struct cluster *cluster, const cJSON *object)
{
    struct cluster_change *change = &cluster->change;
    *change =
        (struct cluster_change){.joining = (uint32_t)cli_json_number(object, "joining"),
                                .replaces = (uint32_t)cli_json_number(object, "replaces"),
                                .restarting = (uint32_t)cli_json_number(object, "restarting")};
    change->is_client = cli_json_number(object, "client") != 0;
    (void)snprintf(change->rack, sizeof(change->rack), "%s", cli_json_string(object, "rack"));
    return change->joining == 0 || cluster_node_index(cluster, change->joining) >= 0;
}

static bool state_parse(struct cluster *cluster, const cJSON *root)
{
    const cJSON *nodes = cJSON_GetObjectItemCaseSensitive(root, "nodes");
    const cJSON *node;
    if (cli_json_number(root, "version") != STATE_VERSION || !cJSON_IsArray(nodes) ||
        leat_uuid_parse(cli_json_string(root, "cluster"), &cluster->uuid) != LEAT_OK)
        return false;
    cluster->node_count = 0;
    cJSON_ArrayForEach(node, nodes)
    {
        uint64_t id;
        if (cluster->node_count == LEAT_NODES_MAX || !leat_json_integer(node, &id) || id == 0 ||
            id >= UINT32_MAX)
            return false;
        cluster->node_ids[cluster->node_count++] = (uint32_t)id;
    }
    snprintf(cluster->net, sizeof(cluster->net), "%s", cli_json_string(root, "net"));
    cluster->replicated = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "replicated"));
    cluster->encrypted = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "encrypted"));
    cluster->has_standby = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "standby"));
    cluster->small_arenas = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "small_arenas"));
    cluster->made_dir = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "made_dir"));
    cluster->complete = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(root, "complete"));
    cluster->grow_to = (unsigned)cli_json_number(root, "grow_to");
    cluster_gateways_parse(cluster, root);
    return cluster->node_count > 0 &&
           change_parse(cluster, cJSON_GetObjectItemCaseSensitive(root, "change"));
}

/* NULL, or why the file cannot be used. Another user's file is refused, because it says what to
 * run and what to delete. */
static const char *state_read(struct cluster *cluster)
{
    char path[CLUSTER_PATH_BYTES], text[STATE_BYTES_MAX];
    struct stat status;
    int fd = open(cluster_state_path(cluster, path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return strerror(errno);
    bool own = fstat(fd, &status) == 0 && status.st_uid == geteuid();
    ssize_t bytes = read(fd, text, sizeof(text) - 1);
    close(fd);
    if (!own)
        return "it belongs to another user: run the command as that user";
    text[bytes > 0 ? bytes : 0] = 0;
    cJSON *root = leat_json_parse(text);
    bool valid = root && state_parse(cluster, root);
    cJSON_Delete(root);
    return valid ? NULL : "this version of leat cluster up did not write it: give another --dir";
}

int cluster_load(struct cluster *cluster)
{
    if (!cluster_exists(cluster))
        return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE,
                        "%s: no cluster in %s: create one with leat cluster up, or give its --dir",
                        cluster->command, cluster->dir);
    const char *why = state_read(cluster);
    if (why)
        return cli_fail(CLI_FAILED, LEAT_ECONFIG, "%s: %s/cluster.json: %s", cluster->command,
                        cluster->dir, why);
    return CLI_OK;
}

static char *state_print(const struct cluster *cluster)
{
    char uuid[LEAT_UUID_TEXT_BYTES];
    cJSON *root = cJSON_CreateObject();
    leat_uuid_format(&cluster->uuid, uuid);
    cli_add_number(root, "version", STATE_VERSION);
    cJSON_AddStringToObject(root, "cluster", uuid);
    cJSON *nodes = cJSON_AddArrayToObject(root, "nodes");
    for (unsigned i = 0; i < cluster->node_count; i++)
        cJSON_AddItemToArray(nodes, cJSON_CreateNumber(cluster->node_ids[i]));
    cJSON_AddStringToObject(root, "net", cluster->net);
    cJSON_AddBoolToObject(root, "replicated", cluster->replicated);
    cJSON_AddBoolToObject(root, "encrypted", cluster->encrypted);
    cJSON_AddBoolToObject(root, "standby", cluster->has_standby);
    cJSON_AddBoolToObject(root, "small_arenas", cluster->small_arenas);
    cJSON_AddBoolToObject(root, "made_dir", cluster->made_dir);
    cJSON_AddBoolToObject(root, "complete", cluster->complete);
    cli_add_number(root, "grow_to", cluster->grow_to);
    cJSON *change = cJSON_AddObjectToObject(root, "change");
    cli_add_number(change, "joining", cluster->change.joining);
    cli_add_number(change, "replaces", cluster->change.replaces);
    cli_add_number(change, "restarting", cluster->change.restarting);
    cJSON_AddBoolToObject(change, "client", cluster->change.is_client);
    cJSON_AddStringToObject(change, "rack", cluster->change.rack);
    cluster_gateways_print(cluster, root);
    char *text = leat_json_print(root);
    cJSON_Delete(root);
    return text;
}

static bool dir_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return synced;
}

/* Durable before a node starts: the next `up` formats an incomplete cluster again. */
int cluster_save(const struct cluster *cluster)
{
    char path[CLUSTER_PATH_BYTES], draft[CLUSTER_PATH_BYTES];
    char *text = state_print(cluster);
    snprintf(draft, sizeof(draft), "%s/.cluster.json.XXXXXX", cluster->dir);
    int fd = text ? mkostemp(draft, O_CLOEXEC) : -1;
    bool saved = fd >= 0 && dprintf(fd, "%s\n", text) > 0 && fsync(fd) == 0 &&
                 rename(draft, cluster_state_path(cluster, path)) == 0 && dir_sync(cluster->dir);
    int reason = errno;
    free(text);
    if (fd >= 0)
        close(fd);
    if (saved)
        return CLI_OK;
    if (fd >= 0)
        unlink(draft);
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot write to %s: %s: give another --dir",
                    cluster->command, cluster->dir, strerror(reason));
}

/* ---- the default cluster, for other commands ---- */

int cluster_note_socket(const struct cluster *cluster, unsigned index, bool is_starting)
{
    char note[CLUSTER_PATH_BYTES], socket[CLUSTER_PATH_BYTES], usual[CLUSTER_PATH_BYTES];
    cluster_node_path(cluster, index, CLIENT_SOCKET_NOTE, note);
    cluster_socket(cluster, index, socket);
    if (is_starting)
        unlink(note);
    else if (access(note, F_OK) == 0 || access(socket, F_OK) != 0)
        return CLI_OK; /* the configuration may have changed since the node's start */
    if (strcmp(socket, cluster_node_path(cluster, index, ".sock", usual)) == 0)
        return CLI_OK;
    int fd = open(note, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 && dprintf(fd, "%s", socket) >= 0;
    if (fd >= 0 && close(fd) == 0 && is_written)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot write %s: %s", cluster->command, note,
                    strerror(errno));
}

bool cli_cluster_socket(char path[256])
{
    char dir[PATH_MAX];
    return client_local_is_sought() && dir_default(dir) && client_local_socket(dir, path);
}
