/* SPDX-License-Identifier: Apache-2.0
 *
 * leat lock: runs a command while it holds a lock of leat-kv. The lease counts from the moment
 * before the request that granted or renewed it was sent, so it ends here no later than in the log.
 * Tests: tests/apps/test_kv.py.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lock_link.h"

#define MS_NS         1000000ull
#define REPLY_NS      (15 * CLI_SECOND_NS) /* beyond the time that a request may wait */
#define WAIT_SLICE_NS (10 * CLI_SECOND_NS) /* of one request, so that a dead gateway is noticed */
#define RETRY_NS      (50 * MS_NS)
#define KILL_NS       (5 * CLI_SECOND_NS)
#define NAME_BYTES    1024u
#define EXIT_NOT_HELD 75 /* EX_TEMPFAIL */

static const char help[] =
    "usage: leat lock [OPTION...] NAME -- COMMAND [ARGUMENT...]\n"
    "\n"
    "Waits for the lock NAME of leat-kv, runs COMMAND, renews the lease while it runs, and\n"
    "releases the lock. COMMAND finds the fencing token in $LEAT_LOCK_TOKEN. If the lease is\n"
    "lost, COMMAND gets SIGTERM, and SIGKILL after 5 s. The exit code is COMMAND's, or 75 if\n"
    "the lock was not acquired or was lost.\n"
    "\n"
    "  --server HOST:PORT  the gateway (default: $LEAT_KV, then 127.0.0.1:6379)\n"
    "  --lease TIME        how long the lock outlives a dead holder (default: 10s)\n"
    "  --wait TIME         give up after this time; 0 tries once (default: no limit)\n"
    "  --user NAME         log in, with the password in $LEAT_KV_PASSWORD\n"
    "  --tls               use TLS, and trust the system's certificates\n"
    "  --tls-ca FILE       use TLS, and trust the certificates in FILE\n"
    "\n"
    "examples:\n"
    "  leat lock nightly -- ./report.sh\n"
    "  leat lock --wait 0 writer -- sh -c 'leat fence orders $LEAT_LOCK_TOKEN'\n";

struct lock {
    struct lock_link link;
    const char *name;
    uint64_t lease_ns;
    uint64_t since_ns; /* the lease began no earlier */
    char token[24], lease_ms[24];
};

static bool reply_is_passing(const char *line)
{
    return strncmp(line, "-TRYAGAIN", 9) == 0 || strncmp(line, "-UNKNOWN", 8) == 0;
}

/* 1: renewed; 0: the lock is lost; -1: not known. */
static int lock_renew(struct lock *lock, uint64_t deadline_ns)
{
    const char *const words[] = {"LEAT.RENEW", lock->name, lock->token, lock->lease_ms};
    uint64_t asked_ns = lock_now_ns();
    if (!lock_link_ask(&lock->link, words, 4, deadline_ns) || lock->link.line[0] != ':')
        return -1;
    if (strcmp(lock->link.line, ":1") != 0)
        return 0;
    lock->since_ns = asked_ns;
    return 1;
}

static int lock_acquire(struct lock *lock, uint64_t wait_ns)
{
    const char *line = lock->link.line;
    char wait_ms[24];
    const char *const words[] = {"LEAT.LOCK", lock->name, lock->lease_ms, "WAIT", wait_ms};
    for (uint64_t began_ns = lock_now_ns(), waited_ns = 0; waited_ns <= wait_ns;
         waited_ns = lock_now_ns() - began_ns) {
        uint64_t slice_ns =
            wait_ns - waited_ns < WAIT_SLICE_NS ? wait_ns - waited_ns : WAIT_SLICE_NS;
        (void)snprintf(wait_ms, sizeof(wait_ms), "%" PRIu64, (uint64_t)(slice_ns / MS_NS));
        lock->since_ns = lock_now_ns();
        bool is_answered =
            lock_link_ask(&lock->link, words, 5, lock->since_ns + slice_ns + REPLY_NS);
        if (cli_interrupted)
            return CLI_INTERRUPTED;
        if (!is_answered)
            return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE, "lock: no answer from leat-kv at %s: %s",
                            lock->link.server, line);
        if (line[0] == ':') {
            (void)snprintf(lock->token, sizeof(lock->token), "%.20s", line + 1);
            /* After a wait, only a renewal tells when the lease began. */
            if (lock_now_ns() - lock->since_ns < lock->lease_ns / 3 ||
                lock_renew(lock, lock_now_ns() + lock->lease_ns) == 1)
                return CLI_OK;
        } else if (reply_is_passing(line)) {
            usleep(RETRY_NS / 1000);
        } else if (strcmp(line, "$-1") != 0) {
            return cli_fail(CLI_FAILED, LEAT_EPROTO, "lock: %s answers: %s", lock->link.server,
                            line + (line[0] == '-'));
        }
    }
    return cli_fail(EXIT_NOT_HELD, LEAT_EDEADLINE, "lock: could not acquire %s within --wait",
                    lock->name);
}

static void child_run(const struct lock *lock, char **command, const sigset_t *mask, pid_t parent)
{
    /* Without this process nothing renews the lease. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        _exit(EXIT_NOT_HELD);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)unsetenv("LEAT_KV_PASSWORD");
    if (setenv("LEAT_LOCK_TOKEN", lock->token, 1) == 0 &&
        setenv("LEAT_LOCK_NAME", lock->name, 1) == 0)
        execvp(command[0], command);
    int error = errno;
    _exit(cli_say(error == ENOENT ? 127 : 126, "lock: cannot run %s: %s", command[0],
                  strerror(error)));
}

/* Sleeps until the time or a signal, and passes on the signals that processes sent. A terminal's
 * signals reach the child by themselves. */
static void child_await(pid_t child, const sigset_t *signals, uint64_t until_ns)
{
    siginfo_t info;
    uint64_t now_ns = lock_now_ns(), wait_ns = until_ns > now_ns ? until_ns - now_ns : 0;
    struct timespec wait = {.tv_nsec = wait_ns < CLI_SECOND_NS ? (long)wait_ns : 999999999};
    int number = sigtimedwait(signals, &info, &wait);
    if (number > 0 && number != SIGCHLD && info.si_code != SI_KERNEL)
        (void)kill(child, number);
}

static int child_end(const struct lock *lock, pid_t child, const sigset_t *signals)
{
    uint64_t kill_ns = lock_now_ns() + KILL_NS;
    (void)kill(child, SIGTERM);
    while (waitpid(child, NULL, WNOHANG) == 0) {
        if (lock_now_ns() >= kill_ns) {
            (void)kill(child, SIGKILL);
            kill_ns += KILL_NS;
        }
        child_await(child, signals, kill_ns);
    }
    return cli_fail(EXIT_NOT_HELD, LEAT_EFENCEDOUT,
                    "lock: the lease of %s was lost, so the command was stopped", lock->name);
}

static int child_supervise(struct lock *lock, pid_t child, const sigset_t *signals)
{
    uint64_t renew_ns = lock->since_ns + lock->lease_ns / 3;
    int status = 0;
    for (;;) {
        uint64_t end_ns = lock->since_ns + lock->lease_ns;
        child_await(child, signals, renew_ns < end_ns ? renew_ns : end_ns);
        uint64_t now_ns = lock_now_ns();
        if (now_ns >= end_ns)
            return child_end(lock, child, signals);
        if (waitpid(child, &status, WNOHANG) == child)
            return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        if (now_ns < renew_ns)
            continue;
        int renewed = lock_renew(lock, end_ns);
        if (renewed == 0)
            return child_end(lock, child, signals);
        renew_ns = renewed == 1 ? lock->since_ns + lock->lease_ns / 3 : lock_now_ns() + RETRY_NS;
    }
}

static int lock_hold(struct lock *lock, char **command)
{
    static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGQUIT};
    const char *const release[] = {"LEAT.UNLOCK", lock->name, lock->token};
    sigset_t signals, former;
    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        sigaddset(&signals, numbers[i]);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &signals, &former);
    pid_t parent = getpid(), child = cli_interrupted ? -1 : fork();
    if (child == 0)
        child_run(lock, command, &former, parent);
    int exit_code = child > 0         ? child_supervise(lock, child, &signals)
                    : cli_interrupted ? CLI_INTERRUPTED
                                      : cli_fail(CLI_FAILED, LEAT_ESYSTEM, "lock: cannot fork");
    (void)sigprocmask(SIG_SETMASK, &former, NULL);
    uint64_t end_ns = lock->since_ns + lock->lease_ns;
    if (lock_now_ns() < end_ns &&
        (!lock_link_ask(&lock->link, release, 3, end_ns) || lock->link.line[0] != ':'))
        cli_say(CLI_OK, "warning: lock: %s stays held until its lease ends: %s", lock->name,
                lock->link.line);
    return exit_code;
}

int cli_lock(int count, char **arguments)
{
    struct cli_common common = {.name = "lock", .help = help, .local = true};
    struct lock lock = {.lease_ns = 10 * CLI_SECOND_NS, .link.server = getenv("LEAT_KV")};
    uint64_t wait_ns = UINT64_MAX;
    const struct cli_option options[] = {
        {"server", CLI_TEXT, &lock.link.server, NULL},
        {"lease", CLI_SECONDS, &lock.lease_ns, NULL},
        {"wait", CLI_SECONDS, &wait_ns, NULL},
        {"user", CLI_TEXT, &lock.link.user, NULL},
        {"tls", CLI_FLAG, &lock.link.uses_tls, NULL},
        {"tls-ca", CLI_TEXT, &lock.link.authority, NULL},
    };
    int own = 0;
    while (own < count && strcmp(arguments[own], "--") != 0)
        own++;
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), own, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 1 || own + 1 >= count)
        return cli_usage(&common, "expected NAME -- COMMAND");
    lock.name = common.operands[0];
    if (strlen(lock.name) > NAME_BYTES)
        return cli_usage(&common, "NAME has more than %u bytes", NAME_BYTES);
    if (lock.lease_ns < 100 * MS_NS || lock.lease_ns > 86400 * CLI_SECOND_NS)
        return cli_usage(&common, "--lease must be from 100ms to 24h");
    lock.link.password = getenv("LEAT_KV_PASSWORD");
    if (lock.link.user && !lock.link.password)
        return cli_usage(&common, "--user needs the password in $LEAT_KV_PASSWORD");
    if (!lock.link.user)
        lock.link.user = "default";
    if (!lock.link.server || !lock.link.server[0])
        lock.link.server = "127.0.0.1:6379";
    lock.link.uses_tls |= lock.link.authority != NULL;
    (void)snprintf(lock.lease_ms, sizeof(lock.lease_ms), "%" PRIu64,
                   (uint64_t)(lock.lease_ns / MS_NS + 2)); /* the log rounds its time down */
    exit_code = lock_acquire(&lock, wait_ns);
    if (exit_code == CLI_OK)
        exit_code = lock_hold(&lock, arguments + own + 1);
    lock_link_close(&lock.link);
    return exit_code;
}
