/* SPDX-License-Identifier: Apache-2.0
 *
 * See launch.h.
 */
#include "launch.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define STARTED_FD    3           /* in the child, until the exec */
#define MEMIF_NETWORK 0x0a4d0000u /* 10.77.0.0 */

/* $LEAT_LEATD for leatd. Else beside this program, in its build tree, or on $PATH. */
static const char *program_find(const char *name, char path[PATH_MAX])
{
    char own[PATH_MAX - 64] = "";
    const char *named = strcmp(name, "leatd") == 0 ? getenv("LEAT_LEATD") : NULL;
    if (named && named[0])
        return strchr(named, '/') && realpath(named, path) ? path : named;
    if (readlink("/proc/self/exe", own, sizeof(own) - 1) <= 0)
        return name;
    const char *folder = dirname(own), *dash = strchr(name, '-');
    (void)snprintf(path, PATH_MAX, "%s/%s", folder, name);
    if (access(path, X_OK) != 0)
        (void)snprintf(path, PATH_MAX, "%s/../%s%s/%s", folder, dash ? "apps/" : "tools",
                       dash ? dash + 1 : "", name);
    return access(path, X_OK) == 0 ? path : name;
}

/* Signals wait until the child has dropped the handlers, which would swallow them. */
pid_t launch_fork(int death_signal)
{
    static const int handled[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid_t pid = fork();
    for (size_t i = 0; pid == 0 && i < sizeof(handled) / sizeof(handled[0]); i++)
        (void)signal(handled[i], SIG_DFL);
    if (pid == 0)
        (void)prctl(PR_SET_PDEATHSIG, death_signal);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return pid;
}

static bool spawn_lock(const char *pid_path)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open(pid_path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600);
    return fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0 && ftruncate(fd, 0) == 0 &&
           dprintf(fd, "%ld\n", (long)getpid()) > 0;
}

/* The child inherits no descriptor of the caller: it would keep the caller's pipes open. */
static _Noreturn void spawn_child(const struct launch *launch, int started)
{
    char path[PATH_MAX];
    launch->words[0] = program_find(launch->words[0], path);
    int null = open("/dev/null", O_RDONLY);
    if (dup2(launch->output, STDOUT_FILENO) < 0 || dup2(launch->output, STDERR_FILENO) < 0 ||
        null < 0 || dup2(null, STDIN_FILENO) < 0 ||
        (launch->prepare && !launch->prepare(launch->context)) || dup2(started, STARTED_FD) < 0 ||
        fcntl(STARTED_FD, F_SETFD, FD_CLOEXEC) != 0 ||
        (launch->pid_path ? setsid() < 0 || chdir("/") != 0
                          : prctl(PR_SET_PDEATHSIG, launch->death_signal) != 0)) {
        dprintf(STDERR_FILENO, "cannot prepare the process: %s\n", strerror(errno));
        _exit(1);
    }
    closefrom(STARTED_FD + 1);
    if (launch->pid_path && !spawn_lock(launch->pid_path)) {
        dprintf(STDERR_FILENO, "cannot lock %s: %s\n", launch->pid_path, strerror(errno));
        _exit(1);
    }
    execvp(launch->words[0], (char *const *)launch->words);
    dprintf(STDERR_FILENO, "cannot run %s: %s: %s\n", launch->words[0], strerror(errno),
            launch->remedy);
    _exit(1);
}

pid_t launch_spawn(const struct launch *launch)
{
    char byte;
    int started[2];
    if (pipe2(started, O_CLOEXEC) != 0)
        return -1;
    pid_t child = launch_fork(0); /* a change of user namespace would clear the signal */
    if (child == 0)
        spawn_child(launch, started[1]);
    close(started[1]);
    while (read(started[0], &byte, 1) < 0 && errno == EINTR)
        continue;
    close(started[0]);
    return child;
}

const char *launch_last_line(const char *path, char *text, size_t text_bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return strerror(errno);
    off_t begin = lseek(fd, 0, SEEK_END) - (off_t)(text_bytes - 1);
    ssize_t length = pread(fd, text, text_bytes - 1, begin > 0 ? begin : 0);
    close(fd);
    while (length > 0 && text[length - 1] == '\n')
        length--;
    text[length > 0 ? length : 0] = 0;
    char *newline = strrchr(text, '\n');
    /* DPDK's memif driver may complain while a failed node closes its port. */
    while (newline && strncmp(newline + 1, "memif_", 6) == 0) {
        *newline = 0;
        newline = strrchr(text, '\n');
    }
    return newline ? newline + 1 : text;
}

uint32_t launch_ipv4(const struct leat_uuid *cluster, bool uses_udp, uint32_t node_id)
{
    const uint8_t *random = cluster->bytes;
    if (!uses_udp)
        return MEMIF_NETWORK + node_id;
    return (127u << 24 | (1u + random[0] % 254u) << 16 | (uint32_t)random[1] << 8) +
           random[2] % 15u * 16u + node_id;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

bool launch_remove_tree(const char *path)
{
    return nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT;
}

struct launch_memory launch_memory_share(unsigned node_count)
{
    struct statvfs fs;
    if (node_count == 0 || statvfs("/dev/shm", &fs) != 0 || fs.f_blocks == 0)
        return (struct launch_memory){UINT64_MAX, UINT64_MAX};
    return (struct launch_memory){.total_mib = (fs.f_blocks * fs.f_frsize >> 20) / node_count,
                                  .free_mib = (fs.f_bavail * fs.f_frsize >> 20) / node_count};
}
