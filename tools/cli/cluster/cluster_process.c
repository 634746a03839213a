/* SPDX-License-Identifier: Apache-2.0
 *
 * The processes of a local cluster's nodes.
 *
 * A node's process takes a POSIX record lock on nodeN.pid before it executes leatd, and the kernel
 * releases that lock when the process ends. The lock's holder is the node; the number in the file
 * is only for people. Signals go through a pidfd that was checked against the lock after it was
 * opened. A stale file or a reused process id therefore never leads to another process.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "storage/storage.h"

#define STOP_WAIT_MS 30000
#define STARTED_FD   3 /* in the child, until the exec */

/* ---- finding ---- */

static struct cluster_process node_process(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process = {0};
    (void)snprintf(process.name, sizeof(process.name), "node %" PRIu32, cluster->node_ids[index]);
    cluster_node_path(cluster, index, ".pid", process.pid_path);
    cluster_node_path(cluster, index, ".log", process.log_path);
    return process;
}

pid_t cluster_process_pid(const struct cluster_process *process)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open(process->pid_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return 0;
    bool held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    close(fd);
    if (!held)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

pid_t cluster_pid(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process = node_process(cluster, index);
    return cluster_process_pid(&process);
}

bool cluster_is_unmanaged(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    pid_t pid = cluster_pid(cluster, index);
    return pid < 0 || (pid == 0 && leat_storage_is_in_use(cluster_data_path(cluster, index, path)));
}

uint64_t cluster_running(const struct cluster *cluster)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < cluster->node_count; i++) {
        if (cluster_pid(cluster, i) != 0 || cluster_is_unmanaged(cluster, i))
            nodes |= UINT64_C(1) << i;
    }
    return nodes;
}

/* ---- starting ---- */

/* $LEAT_LEATD, else the leatd beside this program, else the one on $PATH. */
static const char *spawn_program(char path[PATH_MAX])
{
    const char *named = getenv("LEAT_LEATD");
    if (named && named[0]) {
        if (!strchr(named, '/') || !realpath(named, path))
            (void)snprintf(path, PATH_MAX, "%s", named); /* the child changes its environment */
        return path;
    }
    ssize_t length = readlink("/proc/self/exe", path, PATH_MAX - sizeof("leatd"));
    path[length > 0 ? length : 0] = 0;
    char *slash = strrchr(path, '/');
    if (!slash)
        return "leatd";
    memcpy(slash + 1, "leatd", sizeof("leatd"));
    return access(path, X_OK) == 0 ? path : "leatd";
}

/* The node inherits no descriptor of the caller: it would keep the caller's pipes open. */
static bool spawn_detach(int log)
{
    int null = open("/dev/null", O_RDONLY);
    if (null < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(log, STDOUT_FILENO) < 0 ||
        dup2(log, STDERR_FILENO) < 0 || setsid() < 0 || chdir("/") != 0)
        return false;
    return signal(SIGTERM, SIG_DFL) != SIG_ERR && signal(SIGINT, SIG_DFL) != SIG_ERR;
}

static bool spawn_lock(const char *pid_path)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open(pid_path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600);
    return fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0 && ftruncate(fd, 0) == 0 &&
           dprintf(fd, "%ld\n", (long)getpid()) > 0;
}

/* In the child. `started` closes at the exec; an error goes to the node's log. */
static _Noreturn void spawn_child(const struct cluster_process *process, const char *const *words,
                                  const char *remedy, int log, int started)
{
    const char *pid_path = process->pid_path;
    if (!process->is_keeper) {
        unsetenv("AWS_ACCESS_KEY_ID");
        unsetenv("AWS_SECRET_ACCESS_KEY");
        unsetenv("AWS_SESSION_TOKEN");
    }
    if (!spawn_detach(log) || dup2(started, STARTED_FD) < 0 ||
        fcntl(STARTED_FD, F_SETFD, FD_CLOEXEC) != 0) {
        dprintf(log, "cannot detach the process: %s\n", strerror(errno));
        _exit(1);
    }
    closefrom(STARTED_FD + 1);
    if (!spawn_lock(pid_path)) {
        dprintf(STDERR_FILENO, "cannot lock %s: %s\n", pid_path, strerror(errno));
        _exit(1);
    }
    execvp(words[0], (char *const *)words);
    dprintf(STDERR_FILENO, "cannot run %s: %s: %s\n", words[0], strerror(errno), remedy);
    _exit(1);
}

int cluster_process_spawn(const struct cluster *cluster, const struct cluster_process *process,
                          const char *const *words, const char *remedy)
{
    const char *path = process->log_path;
    char byte;
    int started[2] = {-1, -1};
    int log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (log < 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot open %s: %s", cluster->command, path,
                        strerror(errno));
    dprintf(log, "leat %s: starting %s\n", cluster->command, process->name);
    pid_t child = pipe2(started, O_CLOEXEC) == 0 ? fork() : -1;
    if (child == 0)
        spawn_child(process, words, remedy, log, started[1]);
    int reason = errno;
    close(log);
    if (started[0] >= 0) {
        close(started[1]);
        while (read(started[0], &byte, 1) < 0 && errno == EINTR)
            continue; /* from here on the child holds the lock or has ended */
        close(started[0]);
    }
    if (child < 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot start a process: %s",
                        cluster->command, strerror(reason));
    return CLI_OK;
}

int cluster_spawn(const struct cluster *cluster, unsigned index)
{
    char config[CLUSTER_PATH_BYTES], program[PATH_MAX];
    struct cluster_process process = node_process(cluster, index);
    const char *const words[] = {spawn_program(program), "--config",
                                 cluster_node_path(cluster, index, ".yaml", config), NULL};
    return cluster_process_spawn(cluster, &process, words,
                                 "install leatd beside leat, or set LEAT_LEATD");
}

static const char *log_last_line(const char *path, char *text, size_t text_bytes)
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
    const char *newline = strrchr(text, '\n');
    return newline ? newline + 1 : text;
}

int cluster_process_fail_start(const struct cluster *cluster, const struct cluster_process *process)
{
    char text[700];
    return cli_fail(CLI_FAILED, LEAT_ENONODE, "%s: %s did not start: %s (from %s)",
                    cluster->command, process->name,
                    log_last_line(process->log_path, text, sizeof(text)), process->log_path);
}

int cluster_fail_start(const struct cluster *cluster, unsigned index)
{
    struct cluster_process process = node_process(cluster, index);
    return cluster_process_fail_start(cluster, &process);
}

/* ---- stopping ---- */

static void process_signal(int pidfd, int signal_number)
{
    (void)syscall(SYS_pidfd_send_signal, pidfd, signal_number, NULL, 0); /* the wait tells */
}

/* A pidfd of the process. -1 with errno ESRCH: it does not run. */
static int process_open(const struct cluster_process *process)
{
    pid_t pid = cluster_process_pid(process);
    errno = ESRCH;
    int pidfd = pid > 0 ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    if (pidfd < 0 || cluster_process_pid(process) == pid)
        return pidfd;
    close(pidfd);
    errno = ESRCH;
    return -1;
}

static bool process_ends(int pidfd)
{
    struct pollfd ended = {.fd = pidfd, .events = POLLIN};
    int ready;
    do
        ready = poll(&ended, 1, STOP_WAIT_MS);
    while (ready < 0 && errno == EINTR && !cli_interrupted);
    return ready > 0;
}

static int process_wait(const struct cluster *cluster, const char *name, int pidfd)
{
    if (process_ends(pidfd))
        return CLI_OK;
    process_signal(pidfd, SIGKILL);
    cli_say(CLI_OK, "%s: %s did not stop in time and was killed", cluster->command, name);
    if (process_ends(pidfd))
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EDEADLINE,
                    "%s: %s has not ended after SIGKILL: check the disk of %s", cluster->command,
                    name, cluster->dir);
}

/* Stops one kind of program, or with CLUSTER_PROGRAM_KINDS the nodes themselves. */
static int processes_stop(const struct cluster *cluster, uint64_t nodes, unsigned kind,
                          int signal_number)
{
    struct cluster_process processes[LEAT_NODES_MAX];
    int pidfds[LEAT_NODES_MAX], exit_code = CLI_OK;
    unsigned count = cluster->node_count;
    for (unsigned i = 0; i < count; i++) {
        bool chosen = (nodes >> i & 1) != 0;
        if (kind == CLUSTER_PROGRAM_KINDS)
            processes[i] = node_process(cluster, i);
        else
            cluster_gateway_process(cluster, i, kind, &processes[i]);
        pidfds[i] = chosen ? process_open(&processes[i]) : -1;
        if (pidfds[i] >= 0) {
            process_signal(pidfds[i], signal_number);
            process_signal(pidfds[i], SIGCONT);
        } else if (chosen && errno != ESRCH) {
            exit_code = cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: %s: pidfd_open: %s",
                                 cluster->command, processes[i].name, strerror(errno));
        }
    }
    for (unsigned i = 0; i < count; i++) {
        if (pidfds[i] < 0)
            continue;
        int waited = process_wait(cluster, processes[i].name, pidfds[i]);
        exit_code = exit_code == CLI_OK ? waited : exit_code;
        close(pidfds[i]);
    }
    return exit_code;
}

int cluster_stop(const struct cluster *cluster, uint64_t nodes, int signal_number)
{
    int exit_code = CLI_OK;
    for (unsigned kind = 0; kind <= CLUSTER_PROGRAM_KINDS; kind++) {
        int stopped = processes_stop(cluster, nodes, kind, signal_number);
        exit_code = exit_code == CLI_OK ? stopped : exit_code;
    }
    return exit_code;
}
