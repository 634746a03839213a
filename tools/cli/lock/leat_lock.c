/* SPDX-License-Identifier: Apache-2.0
 *
 * leat lock: runs a command while it holds a lock of leat-kv. The lease counts from the moment
 * before the request that granted or renewed it was sent, so it ends here no later than in the log.
 * Tests: tests/apps/test_kv.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lock/lock_keeper.h"

#define MS_NS         1000000ull
#define REPLY_NS      (15 * CLI_SECOND_NS) /* beyond the time that a request may wait */
#define WAIT_SLICE_NS (10 * CLI_SECOND_NS) /* of one request, so that a dead gateway is noticed */
#define ATTEMPT_SHARE 8u /* of the lease, after which a silent server is left for the next */
#define PING_NS       CLI_SECOND_NS
#define RETRY_NS      (50 * MS_NS)
#define NAME_BYTES    1024u

static const char help[] =
    "usage: leat lock [OPTION...] NAME -- COMMAND [ARGUMENT...]\n"
    "\n"
    "Waits for the lock NAME of leat-kv, runs COMMAND, renews the lease while it runs, and\n"
    "releases the lock. COMMAND finds the fencing token in $LEAT_LOCK_TOKEN. If renewals fail,\n"
    "COMMAND and its descendants get SIGTERM, and SIGKILL before the lease ends. The exit code\n"
    "is COMMAND's, or 75 if the lock was not acquired or was lost.\n"
    "\n"
    "  --server HOST:PORT  the gateway, or several separated by commas, which are tried in turn\n"
    "                      (default: $LEAT_KV, then 127.0.0.1:6379)\n"
    "  --lease TIME        how long the lock outlives a dead holder (default: 10s)\n"
    "  --wait TIME         give up after this time; 0 tries once (default: no limit)\n"
    "  --user NAME         log in, with the password in $LEAT_KV_PASSWORD\n"
    "  --tls               use TLS, and trust the system's certificates; beyond loopback, that is\n"
    "                      the default\n"
    "  --tls-ca FILE       use TLS, and trust the certificates in FILE\n"
    "  --allow-insecure    send the password and all else in the clear, also beyond loopback\n"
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

/* For a command that may be repeated. Tries each server once, and returns whether one answered
 * with a number. The link then stays with that server. */
static bool lock_ask_any(struct lock *lock, const char *const *words, unsigned count,
                         uint64_t deadline_ns, uint64_t *ret_asked_ns)
{
    struct lock_link *link = &lock->link;
    for (unsigned i = 0; i < link->server_count && lock_now_ns() < deadline_ns; i++) {
        uint64_t asked_ns = lock_now_ns(), until_ns = asked_ns + lock->lease_ns / ATTEMPT_SHARE;
        if (until_ns > asked_ns + REPLY_NS)
            until_ns = asked_ns + REPLY_NS;
        if (link->server_count == 1 || until_ns > deadline_ns)
            until_ns = deadline_ns;
        if (lock_link_ask(link, words, count, until_ns) && link->line[0] == ':') {
            *ret_asked_ns = asked_ns;
            return true;
        }
        if (link->server_count > 1)
            lock_link_move(link);
    }
    return false;
}

/* 1: renewed; 0: the lock is lost; -1: not known. */
static int lock_renew(struct lock *lock, uint64_t deadline_ns)
{
    const char *const words[] = {"LEAT.RENEW", lock->name, lock->token, lock->lease_ms};
    uint64_t asked_ns;
    if (!lock_ask_any(lock, words, 4, deadline_ns, &asked_ns))
        return -1;
    if (strcmp(lock->link.line, ":1") != 0)
        return 0;
    lock->since_ns = asked_ns;
    return 1;
}

/* Moves to the first server that answers a PING and is healthy, or else back to the present one.
 * A stalled gateway would hold a request for the lock, and later grant it to nobody. */
static void lock_choose_server(struct lock_link *link)
{
    static const char *const ping[] = {"PING"};
    for (unsigned i = 0; i < link->server_count && !cli_interrupted; i++) {
        if (lock_link_ask(link, ping, 1, lock_now_ns() + PING_NS) &&
            strncmp(link->line, "-MASTERDOWN", 11) != 0 && !reply_is_passing(link->line))
            return;
        lock_link_move(link);
    }
}

static int lock_acquire(struct lock *lock, uint64_t wait_ns)
{
    const char *line = lock->link.line;
    char wait_ms[24];
    const char *const words[] = {"LEAT.LOCK", lock->name, lock->lease_ms, "WAIT", wait_ms};
    unsigned failed = 0, silent = 0; /* servers in a row; even --wait 0 gets to try each */
    for (uint64_t began_ns = lock_now_ns(), waited_ns = 0;
         waited_ns <= wait_ns || (failed > 0 && failed < lock->link.server_count);
         waited_ns = lock_now_ns() - began_ns) {
        if (lock->link.server_count > 1)
            lock_choose_server(&lock->link);
        if (cli_interrupted)
            return CLI_INTERRUPTED;
        waited_ns = lock_now_ns() - began_ns;
        uint64_t slice_ns = waited_ns < wait_ns ? wait_ns - waited_ns : 0;
        slice_ns = slice_ns < WAIT_SLICE_NS ? slice_ns : WAIT_SLICE_NS;
        (void)snprintf(wait_ms, sizeof(wait_ms), "%" PRIu64, (uint64_t)(slice_ns / MS_NS));
        lock->since_ns = lock_now_ns();
        bool is_answered =
            lock_link_ask(&lock->link, words, 5, lock->since_ns + slice_ns + REPLY_NS);
        if (cli_interrupted)
            return CLI_INTERRUPTED;
        silent = is_answered ? 0 : silent + 1;
        failed = is_answered && !reply_is_passing(line) ? 0 : failed + 1;
        if (silent == lock->link.server_count)
            return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE, "lock: no answer from leat-kv at %s: %s",
                            lock->link.servers, line);
        if (failed > 0) {
            lock_link_move(&lock->link);
            usleep(RETRY_NS / 1000);
        } else if (line[0] == ':') {
            (void)snprintf(lock->token, sizeof(lock->token), "%.20s", line + 1);
            /* After a wait, only a renewal tells when the lease began. */
            if (lock_now_ns() - lock->since_ns < lock->lease_ns / 3 ||
                lock_renew(lock, lock_now_ns() + lock->lease_ns) == 1)
                return CLI_OK;
        } else if (strcmp(line, "$-1") != 0) {
            return cli_fail(CLI_FAILED, LEAT_EPROTO, "lock: %s answers: %s", lock->link.server,
                            line + (line[0] == '-'));
        }
    }
    return cli_fail(LOCK_EXIT_NOT_HELD, LEAT_EDEADLINE, "lock: could not acquire %s within --wait",
                    lock->name);
}

/* Renews the lease until the keeper ends, and returns its wait status. Signals that processes sent
 * are passed on. A terminal's signals reach the command by themselves. */
static int keeper_supervise(struct lock *lock, const struct lock_keeper *keeper, pid_t pid)
{
    uint64_t renew_ns = lock->since_ns + lock->lease_ns / 3;
    int status = 0;
    for (;;) {
        siginfo_t info;
        int number = lock_signal_await(&keeper->signals, renew_ns, &info);
        if (number != 0 && number != SIGCHLD && info.si_code != SI_KERNEL)
            (void)kill(pid, number);
        if (waitpid(pid, &status, WNOHANG) == pid)
            return status;
        if (lock_now_ns() < renew_ns)
            continue;
        uint64_t end_ns = lock->since_ns + lock->lease_ns;
        int renewed = lock_now_ns() < end_ns ? lock_renew(lock, end_ns) : 0;
        if (renewed == 1) {
            atomic_store(keeper->end_ns, lock->since_ns + lock->lease_ns);
            renew_ns = lock->since_ns + lock->lease_ns / 3;
        } else if (renewed == 0) {
            atomic_store(keeper->end_ns, 0);
            (void)kill(pid, SIGCHLD); /* wakes it */
            renew_ns = UINT64_MAX;
        } else {
            renew_ns = lock_now_ns() + RETRY_NS;
        }
    }
}

static int lock_hold(struct lock *lock, char **command)
{
    static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    const char *const release[] = {"LEAT.UNLOCK", lock->name, lock->token};
    struct lock_keeper keeper = {.name = lock->name,
                                 .token = lock->token,
                                 .command = command,
                                 .lease_ns = lock->lease_ns,
                                 .parent = getpid()};
    keeper.end_ns =
        mmap(NULL, sizeof(uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (keeper.end_ns == MAP_FAILED)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "lock: out of memory");
    atomic_store(keeper.end_ns, lock->since_ns + lock->lease_ns);
    sigemptyset(&keeper.signals);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        sigaddset(&keeper.signals, numbers[i]);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &keeper.signals, &keeper.former);
    pid_t pid = cli_interrupted ? -1 : fork();
    if (pid == 0) {
        int code = lock_keeper_run(&keeper);
        (void)fflush(NULL);
        _exit(code);
    }
    int status = pid > 0 ? keeper_supervise(lock, &keeper, pid) : 0;
    if (WIFSIGNALED(status)) /* the command's children may still run, so the lock stays held */
        return 128 + WTERMSIG(status);
    int exit_code = pid > 0           ? WEXITSTATUS(status)
                    : cli_interrupted ? CLI_INTERRUPTED
                                      : cli_fail(CLI_FAILED, LEAT_ESYSTEM, "lock: cannot fork");
    (void)sigprocmask(SIG_SETMASK, &keeper.former, NULL);
    uint64_t end_ns = lock->since_ns + lock->lease_ns, asked_ns;
    if (lock_now_ns() < end_ns && !lock_ask_any(lock, release, 3, end_ns, &asked_ns))
        cli_say(CLI_OK, "warning: lock: %s stays held until its lease ends: %s", lock->name,
                lock->link.line);
    return exit_code;
}

int cli_lock(int count, char **arguments)
{
    struct cli_common common = {.name = "lock", .help = help, .local = true};
    struct lock lock = {.lease_ns = 10 * CLI_SECOND_NS, .link.servers = getenv("LEAT_KV")};
    uint64_t wait_ns = UINT64_MAX;
    const struct cli_option options[] = {
        {"server", CLI_TEXT, &lock.link.servers, NULL},
        {"lease", CLI_SECONDS, &lock.lease_ns, NULL},
        {"wait", CLI_SECONDS, &wait_ns, NULL},
        {"user", CLI_TEXT, &lock.link.user, NULL},
        {"tls", CLI_FLAG, &lock.link.uses_tls, NULL},
        {"tls-ca", CLI_TEXT, &lock.link.authority, NULL},
        {"allow-insecure", CLI_FLAG, &lock.link.allows_insecure, NULL},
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
    if (!lock.link.servers || !lock.link.servers[0])
        lock.link.servers = "127.0.0.1:6379";
    if (!lock_link_open(&lock.link))
        return cli_usage(&common, "--server is '%s', expected HOST:PORT[,HOST:PORT...]",
                         lock.link.servers);
    lock.link.uses_tls |= lock.link.authority != NULL;
    if (lock.link.uses_tls && lock.link.allows_insecure)
        return cli_usage(&common, "give --allow-insecure, or --tls or --tls-ca, but not both");
    (void)snprintf(lock.lease_ms, sizeof(lock.lease_ms), "%" PRIu64,
                   (uint64_t)(lock.lease_ns / MS_NS + 2)); /* the log rounds its time down */
    exit_code = lock_acquire(&lock, wait_ns);
    if (exit_code == CLI_OK)
        exit_code = lock_hold(&lock, arguments + own + 1);
    lock_link_close(&lock.link);
    return exit_code;
}
