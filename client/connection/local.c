/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the socket for a caller that names none (client/local.h). tools/cli/cluster/cluster.h
 * describes the files of a local cluster. Any thread.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/scanner.h"
#include "client_private.h"
#include "leat/admin.h"
#include "leat/cluster.h"

#define SYSTEM_DIR  "/run/leat" /* of LEAT_DEFAULT_SOCKET */
#define DIR_BYTES   256u
#define PATH_BYTES  (DIR_BYTES + 32u)
#define STATE_BYTES 4096u

/* The XDG base directory rules: a relative path is ignored. */
bool client_local_dir(const char *home, char *ret_dir, size_t dir_bytes)
{
    const char *state = getenv("XDG_STATE_HOME"), *named = getenv("HOME");
    if (state && state[0] == '/')
        return (size_t)snprintf(ret_dir, dir_bytes, "%s/leat/cluster", state) < dir_bytes;
    if (named && named[0] == '/')
        home = named;
    return home &&
           (size_t)snprintf(ret_dir, dir_bytes, "%s/.local/state/leat/cluster", home) < dir_bytes;
}

bool client_node_was_removed(const char *socket)
{
    char *view;
    if (leat_cluster_status(socket, &view) != LEAT_OK)
        return false;
    const char *expelled = scan_member(view, "\"expelled\":\"");
    const char *nodes = scan_member(view, "\"nodes\":");
    uint32_t id = scan_number(scan_member(view, "\"node_id\":"));
    bool has_left = nodes && id <= scan_number(scan_member(view, "\"last_node_id\":"));
    for (const char *node = scan_first(nodes); node; node = scan_next(node))
        has_left &= scan_number(scan_member(node, "\"id\":")) != id;
    has_left |= expelled && *expelled != '"';
    free(view);
    return has_left;
}

/* Reads cluster.json without its white space. Another user's file is ignored. */
static bool state_read(const char *dir, char text[STATE_BYTES])
{
    char path[PATH_BYTES];
    struct stat status;
    size_t length = 0;
    (void)snprintf(path, sizeof(path), "%s/cluster.json", dir);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_own = fstat(fd, &status) == 0 && status.st_uid == geteuid();
    ssize_t bytes = is_own ? read(fd, text, STATE_BYTES - 1) : 0;
    close(fd);
    for (ssize_t i = 0; i < bytes; i++) {
        if (text[i] > ' ')
            text[length++] = text[i];
    }
    text[length] = 0;
    return length > 0;
}

static bool node_runs(const char *dir, uint32_t id)
{
    char path[PATH_BYTES];
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    (void)snprintf(path, sizeof(path), "%s/node%u.pid", dir, id);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    close(fd);
    return is_held;
}

static bool node_socket(const char *dir, uint32_t id, char path[CLIENT_SOCKET_BYTES])
{
    char note[PATH_BYTES];
    (void)snprintf(note, sizeof(note), "%s/node%u" CLIENT_SOCKET_NOTE, dir, id);
    int fd = open(note, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    ssize_t length = fd >= 0 ? read(fd, path, CLIENT_SOCKET_BYTES)
                             : snprintf(path, CLIENT_SOCKET_BYTES, "%s/node%u.sock", dir, id);
    if (fd >= 0)
        close(fd);
    if (length <= 0 || length >= (ssize_t)CLIENT_SOCKET_BYTES)
        return false;
    path[length] = 0;
    return true;
}

static bool node_serves(const char *dir, uint32_t id, char path[CLIENT_SOCKET_BYTES])
{
    struct stat status;
    if (!node_runs(dir, id) || !node_socket(dir, id, path) || lstat(path, &status) != 0 ||
        status.st_uid != geteuid())
        return false;
    int descriptor = client_connect(path);
    if (descriptor >= 0)
        close(descriptor);
    return (descriptor >= 0 || descriptor == LEAT_EAGAIN) && !client_node_was_removed(path);
}

/* A process stays with its node, so that each call sees the effects of the previous one. */
bool client_local_socket(const char *dir, char path[CLIENT_SOCKET_BYTES])
{
    static _Atomic uint32_t last_id;
    char state[STATE_BYTES];
    if (strlen(dir) >= DIR_BYTES || !state_read(dir, state))
        return false;
    uint32_t id = atomic_load(&last_id);
    if (id != 0 && node_serves(dir, id, path))
        return true;
    for (const char *at = scan_first(scan_member(state, "\"nodes\":")); at; at = scan_next(at)) {
        if (node_serves(dir, scan_number(at), path)) {
            atomic_store(&last_id, scan_number(at));
            return true;
        }
    }
    return false;
}

static const char *socket_variable(void)
{
    const char *path = getenv("LEAT_SOCKET");
    return path && path[0] ? path : NULL;
}

/* An attach waits for a system node whose socket is absent during a restart, so its directory is
 * enough to take precedence. A setuid program does not trust its caller's $HOME. */
CLIENT_READS_ERRNO bool client_local_is_sought(void)
{
    return !socket_variable() && getuid() == geteuid() && access(SYSTEM_DIR, F_OK) != 0 &&
           errno == ENOENT;
}

const char *client_socket_path(const char *socket, char buffer[CLIENT_SOCKET_BYTES])
{
    char dir[DIR_BYTES];
    if (socket)
        return socket;
    if (client_local_is_sought() && client_local_dir(NULL, dir, sizeof(dir)) &&
        client_local_socket(dir, buffer))
        return buffer;
    socket = socket_variable();
    return socket ? socket : LEAT_DEFAULT_SOCKET;
}

int client_connect_node(const char *socket)
{
    char buffer[CLIENT_SOCKET_BYTES];
    return client_connect(client_socket_path(socket, buffer));
}

int leat_default_socket(char *ret_path, size_t path_bytes)
{
    char buffer[CLIENT_SOCKET_BYTES];
    const char *path = client_socket_path(NULL, buffer);
    if (strlen(path) >= path_bytes)
        return LEAT_EINVAL;
    memcpy(ret_path, path, strlen(path) + 1);
    return LEAT_OK;
}
