/* SPDX-License-Identifier: Apache-2.0
 *
 * The control socket's listener and its file: bound at the start, created again when the file is
 * removed under the running node, removed at the stop.
 * Tests: tests/client/test_control.c, tests/system/tools/test_environment.py.
 */
#include <errno.h>
#include <libgen.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/assert.h"
#include "control_private.h"
#include "directories.h"
#include "leat/error.h"

#define SOCKET_CHECK_NS 1000000000u

static bool socket_is_stale(const struct sockaddr_un *address)
{
    struct stat status;
    if (lstat(address->sun_path, &status) != 0 || !S_ISSOCK(status.st_mode))
        return false;
    int probe = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (probe < 0)
        return false;
    int rc = connect(probe, (const struct sockaddr *)address, sizeof(*address));
    bool stale = rc != 0 && errno == ECONNREFUSED;
    close(probe);
    return stale;
}

static struct sockaddr_un socket_address(const struct leat_config *config)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    LEAT_ASSERT(strlen(config->socket) < sizeof(address.sun_path));
    memcpy(address.sun_path, config->socket, strlen(config->socket));
    return address;
}

static int socket_refused(const struct leat_config *config, int reason, char *error,
                          unsigned error_bytes)
{
    (void)snprintf(error, error_bytes, "socket: %s: %s", config->socket,
                   reason == EADDRINUSE
                       ? "another node is listening on this path, or it is not a socket"
                       : strerror(reason));
    return reason == EADDRINUSE ? LEAT_EINUSE : LEAT_ESYSTEM;
}

int node_control_look(const struct leat_config *config, char *error, unsigned error_bytes)
{
    struct sockaddr_un address = socket_address(config);
    char directory[LEAT_CONFIG_TEXT_BYTES];
    if (access(config->socket, F_OK) == 0 && !socket_is_stale(&address))
        return socket_refused(config, EADDRINUSE, error, error_bytes);
    (void)snprintf(directory, sizeof(directory), "%s", config->socket);
    const char *parent = dirname(directory);
    bool fits =
        access(parent, F_OK) == 0 ? access(parent, W_OK | X_OK) == 0 : directory_could_be(parent);
    return fits ? LEAT_OK : socket_refused(config, errno, error, error_bytes);
}

/* The file gets the descriptor's mode less the umask, which must not keep out a client until a
 * chmod. No other thread creates files at the start; later this one needs a umask of its own. */
static int bind_unmasked(const struct node_control *control, int listener,
                         const struct sockaddr_un *address)
{
    bool may_unmask = control->listener < 0 || unshare(CLONE_FS) == 0;
    mode_t mask = may_unmask ? umask(0) : 0;
    int rc = bind(listener, (const struct sockaddr *)address, sizeof(*address));
    if (may_unmask)
        umask(mask);
    return rc;
}

static int socket_bind(struct node_control *control, int listener, char *error,
                       unsigned error_bytes)
{
    const struct leat_config *config = control->config;
    struct sockaddr_un address = socket_address(config);
    mode_t mode = config->client.uid_count + config->client.gid_count > 0 ? 0666 : 0600;
    (void)directory_make_parent(config->socket); /* /run is new */
    fchmod(listener, mode);
    int rc = bind_unmasked(control, listener, &address);
    if (rc != 0 && errno == EADDRINUSE && socket_is_stale(&address)) {
        unlink(config->socket);
        rc = bind_unmasked(control, listener, &address);
    }
    if (rc != 0)
        return socket_refused(config, errno, error, error_bytes);
    struct stat status = {0};
    if (lstat(config->socket, &status) == 0) {
        control->socket_device = status.st_dev;
        control->socket_inode = status.st_ino;
    }
    if (((status.st_mode & 0777) != mode && chmod(config->socket, mode) != 0) ||
        listen(listener, SOMAXCONN) != 0) {
        (void)snprintf(error, error_bytes, "%s: %s", config->socket, strerror(errno));
        unlink(config->socket);
        return LEAT_ESYSTEM;
    }
    return LEAT_OK;
}

/* Replaces the listener that there was. */
int socket_open(struct node_control *control, char *error, unsigned error_bytes)
{
    int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (listener < 0)
        return socket_refused(control->config, errno, error, error_bytes);
    int rc = socket_bind(control, listener, error, error_bytes);
    if (rc != LEAT_OK) {
        close(listener);
        return rc;
    }
    if (control->listener >= 0)
        close(control->listener);
    control->listener = listener;
    return LEAT_OK;
}

static bool socket_is_ours(const struct node_control *control)
{
    struct stat status;
    return lstat(control->socket, &status) == 0 && status.st_dev == control->socket_device &&
           status.st_ino == control->socket_inode;
}

static void socket_restore(struct node_control *control)
{
    char error[LEAT_CONFIG_TEXT_BYTES + 128], line[CONTROL_LINE_BYTES];
    bool restored = socket_open(control, error, sizeof(error)) == LEAT_OK;
    if (restored)
        (void)snprintf(line, sizeof(line),
                       "control socket %s was removed and has been created again. New clients "
                       "could not connect meanwhile: keep cleanup jobs out of its directory",
                       control->socket);
    else
        (void)snprintf(line, sizeof(line),
                       "the control socket was removed or replaced and cannot be created again "
                       "(%s). New clients cannot connect: free the path; the node retries every "
                       "second",
                       error);
    if (restored || !control->socket_warned)
        control_warn(control, line);
    control->socket_warned = !restored;
}

void socket_check(struct node_control *control)
{
    if (control->now_ns - control->socket_checked_ns < SOCKET_CHECK_NS)
        return;
    control->socket_checked_ns = control->now_ns;
    pthread_mutex_lock(&control->socket_lock);
    if (!control->socket_ended && !socket_is_ours(control))
        socket_restore(control);
    pthread_mutex_unlock(&control->socket_lock);
}

void socket_remove(struct node_control *control)
{
    pthread_mutex_lock(&control->socket_lock);
    if (socket_is_ours(control))
        unlink(control->socket);
    control->socket_ended = true;
    pthread_mutex_unlock(&control->socket_lock);
}
