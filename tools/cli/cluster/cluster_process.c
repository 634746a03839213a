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
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "storage/storage.h"

#define STOP_WAIT_MS 30000
#define LOCK_WAIT_MS 5000u
#define LOCK_LOOK_MS 10u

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
    if (fd < 0) /* leat cluster makes no link there */
        return errno == ENOENT || errno == ELOOP ? 0 : -1;
    bool is_free = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type == F_UNLCK;
    close(fd);
    if (is_free)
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

static int fail_unmanaged(const struct cluster *cluster, unsigned index)
{
    char path[CLUSTER_PATH_BYTES];
    return cli_fail(CLI_FAILED, LEAT_EINUSE,
                    "%s: %s is used by a process that leat cluster did not start here: "
                    "stop that process yourself",
                    cluster->command, cluster_data_path(cluster, index, path));
}

int cluster_refuse_unmanaged(const struct cluster *cluster, uint64_t nodes)
{
    for (unsigned i = 0; i < cluster->node_count; i++) {
        if ((nodes >> i & 1) && cluster_is_unmanaged(cluster, i))
            return fail_unmanaged(cluster, i);
    }
    return CLI_OK;
}

/* A killed node keeps its lock until its last writes have ended. A lock that stays belongs to a
 * process that this one cannot see, as in another container. */
static bool stays_locked(const char *data_path)
{
    for (unsigned ms = 0; leat_storage_is_locked(data_path); ms += LOCK_LOOK_MS) {
        if (ms >= LOCK_WAIT_MS || cli_interrupted)
            return true;
        usleep(LOCK_LOOK_MS * 1000);
    }
    return false;
}

int cluster_guard_deletion(const struct cluster *cluster, uint64_t nodes)
{
    char path[CLUSTER_PATH_BYTES];
    int exit_code = cluster_refuse_unmanaged(cluster, nodes);
    for (unsigned i = 0; i < cluster->node_count && exit_code == CLI_OK; i++) {
        if ((nodes >> i & 1) && cluster_pid(cluster, i) == 0 &&
            stays_locked(cluster_data_path(cluster, i, path)))
            exit_code = fail_unmanaged(cluster, i);
    }
    return exit_code;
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

static bool drop_credentials(const void *context)
{
    (void)context;
    return unsetenv("AWS_ACCESS_KEY_ID") == 0 && unsetenv("AWS_SECRET_ACCESS_KEY") == 0 &&
           unsetenv("AWS_SESSION_TOKEN") == 0;
}

int cluster_process_spawn(const struct cluster *cluster, const struct cluster_process *process,
                          const char **words, const char *remedy)
{
    const char *path = process->log_path;
    int log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (log < 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot open %s: %s", cluster->command, path,
                        strerror(errno));
    dprintf(log, "leat %s: starting %s\n", cluster->command, process->name);
    const struct launch launch = {.words = words,
                                  .remedy = remedy,
                                  .output = log,
                                  .pid_path = process->pid_path,
                                  .prepare = process->is_keeper ? NULL : drop_credentials};
    pid_t child = launch_spawn(&launch);
    int reason = errno;
    close(log);
    if (child < 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot start a process: %s",
                        cluster->command, strerror(reason));
    return CLI_OK;
}

int cluster_spawn(const struct cluster *cluster, unsigned index)
{
    char config[CLUSTER_PATH_BYTES];
    struct cluster_process process = node_process(cluster, index);
    const char *words[] = {"leatd", "--config", cluster_node_path(cluster, index, ".yaml", config),
                           NULL};
    return cluster_process_spawn(cluster, &process, words,
                                 "install leatd beside leat, or set LEAT_LEATD");
}

int cluster_process_fail_start(const struct cluster *cluster, const struct cluster_process *process)
{
    char text[700];
    return cli_fail(CLI_FAILED, LEAT_ENONODE, "%s: %s did not start: %s (from %s)",
                    cluster->command, process->name,
                    launch_last_line(process->log_path, text, sizeof(text)), process->log_path);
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
    errno = pid < 0 ? EPERM : ESRCH;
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

int cluster_process_stop(const struct cluster *cluster, const struct cluster_process *process)
{
    int pidfd = process_open(process);
    if (pidfd < 0)
        return errno == ESRCH ? CLI_OK
                              : cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: %s: pidfd_open: %s",
                                         cluster->command, process->name, strerror(errno));
    process_signal(pidfd, SIGTERM);
    process_signal(pidfd, SIGCONT);
    int exit_code = process_wait(cluster, process->name, pidfd);
    close(pidfd);
    return exit_code;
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
