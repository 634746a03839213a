/* SPDX-License-Identifier: Apache-2.0
 *
 * See deployed.h.
 */
#include "deployed.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/leat.h"

#define SETUP_STEP_US 20000u

int deployed_fail(const char *what, int rc, const char *why)
{
    (void)fprintf(stderr, "logbench: %s: %s%s%s\n", what, leat_error_text(rc), why[0] ? ": " : "",
                  why);
    return 1;
}

static uint32_t own_node(const char *socket)
{
    cJSON *status;
    (void)leat_json_ask(leat_status, socket, &status);
    uint32_t id = (uint32_t)leat_json_number(status, "node");
    cJSON_Delete(status);
    return id;
}

int deployed_lead_here(const char *socket, uint32_t log)
{
    struct leat_options attach = {.socket = socket};
    struct leat_client *client = NULL;
    struct leat_log_info info = {.leader_node = 0};
    char why[256] = "";
    uint32_t node = own_node(socket);
    uint64_t end_ns = leat_clock_monotonic_ns() + DEPLOYED_SETUP_NS;
    int rc = leat_attach(&attach, &client);
    while (client && rc != LEAT_EINVAL && !bench_interrupted &&
           leat_clock_monotonic_ns() < end_ns) {
        rc = leat_log_info(client, log, &info);
        if (rc == LEAT_OK && info.leader_node == node)
            break;
        if (rc == LEAT_OK && info.leader_node != 0)
            rc = leat_transfer(socket, log, node, why, sizeof(why));
        usleep(SETUP_STEP_US);
    }
    leat_detach(client);
    if (node != 0 && info.leader_node == node)
        return 0;
    if (bench_interrupted)
        return 1;
    return deployed_fail(
        "this node cannot lead the benchmark's log; run on a node that has a replica",
        rc == LEAT_OK ? LEAT_EDEADLINE : rc, why);
}

void deployed_name(char name[DEPLOYED_NAME_BYTES])
{
    (void)snprintf(name, DEPLOYED_NAME_BYTES, "logbench-%08x%04x", arc4random(),
                   arc4random() & 0xffff);
}

void deployed_hold_signals(bool holds)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGHUP);
    sigprocmask(holds ? SIG_BLOCK : SIG_UNBLOCK, &signals, NULL);
}

/* Ignoring a signal also discards one that came before setsid(). */
static bool leave_terminal(const void *unused)
{
    (void)unused;
    if (setsid() < 0)
        return false;
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    return true;
}

static char *output_read(int descriptor)
{
    off_t length = lseek(descriptor, 0, SEEK_END);
    char *text = length > 0 ? calloc(1, (size_t)length + 1) : NULL;
    if (text && pread(descriptor, text, (size_t)length, 0) == length)
        return text;
    free(text);
    return NULL;
}

int deployed_run_leat(const char **words, char **ret_output)
{
    const struct launch launch = {.words = words,
                                  .remedy = "install it beside logbench",
                                  .output = memfd_create("leat", MFD_CLOEXEC),
                                  .prepare = leave_terminal};
    int status = 1;
    *ret_output = NULL;
    if (launch.output < 0)
        return status;
    deployed_hold_signals(true);
    pid_t pid = launch_spawn(&launch);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    deployed_hold_signals(false);
    *ret_output = output_read(launch.output);
    close(launch.output);
    return status;
}
