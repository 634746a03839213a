/* SPDX-License-Identifier: Apache-2.0
 *
 * The keeper is a subreaper, so the command's orphans remain its descendants. The command stays in
 * the caller's process group, and so keeps the terminal. Tests: tests/apps/test_kv.py.
 */
#include "lock/lock_keeper.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define TERM_SHARE      5u  /* SIGTERM comes when one such part of the lease remains */
#define KILL_SHARE      20u /* likewise SIGKILL */
#define GRACE_NS        (5 * CLI_SECOND_NS)
#define KILL_AGAIN_NS   (CLI_SECOND_NS / 50)
#define DEPTH_MAX       1024u
#define DESCENDANTS_MAX 32768u /* signalled at a time */

int lock_signal_await(const sigset_t *signals, uint64_t until_ns, siginfo_t *ret_info)
{
    uint64_t now_ns = lock_now_ns(), wait_ns = until_ns > now_ns ? until_ns - now_ns : 0;
    struct timespec wait = {.tv_nsec = wait_ns < CLI_SECOND_NS ? (long)wait_ns : 999999999};
    int number = sigtimedwait(signals, ret_info, &wait);
    return number > 0 ? number : 0;
}

/* ---- descendants ---- */

/* 0: there is no such process. */
static pid_t parent_of(pid_t pid)
{
    char path[32], text[256];
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return 0;
    ssize_t length = read(file, text, sizeof(text) - 1);
    close(file);
    text[length > 0 ? length : 0] = 0;
    const char *rest = strrchr(text, ')'); /* ") STATE PARENT" */
    return rest && strlen(rest) > 4 ? (pid_t)strtol(rest + 4, NULL, 10) : 0;
}

static bool descends_from(pid_t pid, pid_t ancestor)
{
    for (unsigned depth = 0; pid > 1 && depth < DEPTH_MAX; depth++) {
        pid = parent_of(pid);
        if (pid == ancestor)
            return true;
    }
    return false;
}

/* A /proc of another PID namespace would name other processes. */
static bool proc_is_own(void)
{
    char text[16] = "";
    return readlink("/proc/self", text, sizeof(text) - 1) > 0 && strtol(text, NULL, 10) == getpid();
}

/* All are listed first, so a process that a signal handler starts is spared. `child` may be 0. */
static void descendants_signal(pid_t child, int number)
{
    static pid_t pids[DESCENDANTS_MAX];
    size_t count = 0;
    pid_t own = getpid();
    DIR *proc = proc_is_own() ? opendir("/proc") : NULL;
    for (const struct dirent *entry; proc && count < DESCENDANTS_MAX && (entry = readdir(proc));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid != child && descends_from(pid, own))
            pids[count++] = pid;
    }
    if (proc)
        closedir(proc);
    if (child > 0)
        (void)kill(child, number);
    for (size_t i = 0; i < count; i++)
        (void)kill(pids[i], number);
}

/* Sets *child to 0 when the command has ended. False: no descendant is left. */
static bool descendants_reap(pid_t *child, int *ret_status)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == *child) {
            *child = 0;
            *ret_status = status;
        }
    }
    return pid == 0;
}

/* ---- the command ---- */

/* The time at which one `share` of the lease remains. */
static uint64_t lease_remains_ns(const struct lock_keeper *keeper, unsigned share)
{
    uint64_t end_ns = atomic_load(keeper->end_ns);
    return end_ns == 0 ? 0 : end_ns - keeper->lease_ns / share;
}

static void command_stop(const struct lock_keeper *keeper, pid_t child)
{
    uint64_t grace_ns = lock_now_ns() + GRACE_NS;
    siginfo_t info;
    int status;
    for (bool is_warned = false; descendants_reap(&child, &status); is_warned = true) {
        uint64_t kill_ns = lease_remains_ns(keeper, KILL_SHARE);
        kill_ns = kill_ns < grace_ns ? kill_ns : grace_ns;
        if (lock_now_ns() >= kill_ns) {
            descendants_signal(child, SIGKILL);
            kill_ns = lock_now_ns() + KILL_AGAIN_NS;
        } else if (!is_warned) {
            descendants_signal(child, SIGTERM);
        }
        (void)lock_signal_await(&keeper->signals, kill_ns, &info);
    }
}

static void command_run(const struct lock_keeper *keeper, pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        _exit(LOCK_EXIT_NOT_HELD);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)sigprocmask(SIG_SETMASK, &keeper->former, NULL);
    (void)unsetenv("LEAT_KV_PASSWORD");
    if (setenv("LEAT_LOCK_TOKEN", keeper->token, 1) == 0 &&
        setenv("LEAT_LOCK_NAME", keeper->name, 1) == 0)
        execvp(keeper->command[0], keeper->command);
    int error = errno;
    _exit(cli_say(error == ENOENT ? 127 : 126, "lock: cannot run %s: %s", keeper->command[0],
                  strerror(error)));
}

int lock_keeper_run(const struct lock_keeper *keeper)
{
    pid_t own = getpid(), child = -1;
    int status = 0;
    bool was_signalled = false;
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 && prctl(PR_SET_PDEATHSIG, SIGCHLD) == 0)
        child = fork();
    if (child < 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "lock: cannot fork");
    if (child == 0)
        command_run(keeper, own);
    while (child != 0) {
        siginfo_t info;
        int number =
            lock_signal_await(&keeper->signals, lease_remains_ns(keeper, TERM_SHARE), &info);
        if (number != 0 && number != SIGCHLD) {
            was_signalled = true;
            if (info.si_code == SI_USER && info.si_pid == keeper->parent)
                (void)kill(child, number);
        }
        if (getppid() != keeper->parent || lock_now_ns() >= lease_remains_ns(keeper, TERM_SHARE)) {
            command_stop(keeper, child);
            return cli_fail(LOCK_EXIT_NOT_HELD, LEAT_EFENCEDOUT,
                            "lock: the lease of %s was not renewed, so the command was stopped",
                            keeper->name);
        }
        (void)descendants_reap(&child, &status);
    }
    if (was_signalled || !WIFEXITED(status)) /* a shell leaves its running child behind */
        command_stop(keeper, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
