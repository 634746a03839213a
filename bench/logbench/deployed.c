/* SPDX-License-Identifier: Apache-2.0
 *
 * See deployed.h.
 */
#include "deployed.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/leat.h"

#define SETUP_STEP_US   20000u
#define RETENTION_BYTES (1ull << 30)

static char own_name[DEPLOYED_NAME_BYTES]; /* of the log or the topic to delete; empty: none */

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

bool deployed_has_replica(const char *socket, uint32_t log)
{
    cJSON *view;
    const cJSON *id;
    bool is_here = false;
    (void)leat_json_ask(leat_cluster_status, socket, &view);
    cJSON_ArrayForEach(id, cJSON_GetObjectItem(leat_json_row(view, "logs", "id", log), "replicas"))
    {
        is_here |= id->valuedouble == (double)leat_json_number(view, "node_id");
    }
    cJSON_Delete(view);
    return is_here;
}

/* A transfer to a replica is refused until that has caught up. */
int deployed_lead_here(const char *socket, uint32_t log)
{
    struct leat_options attach = {.socket = socket};
    struct leat_client *client = NULL;
    struct leat_log_info info = {.leader_node = 0};
    char why[256] = "";
    uint32_t node = own_node(socket);
    uint64_t end_ns = leat_clock_monotonic_ns() + DEPLOYED_SETUP_NS;
    int rc = leat_attach(&attach, &client);
    while (client && (rc != LEAT_EINVAL || deployed_has_replica(socket, log)) &&
           !bench_interrupted && leat_clock_monotonic_ns() < end_ns) {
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
        deployed_has_replica(socket, log)
            ? "this node's replica has not taken over the benchmark's log"
            : "this node cannot lead the benchmark's log; run on a node that has a replica",
        rc == LEAT_OK ? LEAT_EDEADLINE : rc, why);
}

int deployed_find(const char *socket, const char *name, uint32_t partitions, uint32_t *ret_logs)
{
    struct leat_topic_entry topic = {0};
    struct leat_log_entry entry = {0};
    int rc = partitions > 0 ? leat_topic_find(socket, name, &topic, ret_logs, partitions)
                            : leat_log_find(socket, name, &entry);
    if (rc != LEAT_OK) {
        (void)fprintf(stderr, "logbench: the %s %s: %s\n", partitions > 0 ? "topic" : "log", name,
                      leat_error_text(rc));
        return 1;
    }
    if (topic.partitions - topic.missing != partitions) {
        (void)fprintf(stderr, "logbench: the topic %s has %u partitions, but --partitions is %u\n",
                      name, topic.partitions - topic.missing, partitions);
        return 1;
    }
    if (partitions == 0)
        ret_logs[0] = entry.log;
    return 0;
}

int deployed_logs_open(const struct bench_options *options, uint32_t *ret_logs)
{
    const char *socket = options->attach;
    const uint32_t partitions = options->partitions;
    struct leat_log_entry settings = {.retention_bytes =
                                          partitions > 0 || options->replays ? 0 : RETENTION_BYTES,
                                      .accepts_replicated = options->replicated};
    char why[256] = "";
    if (options->target)
        return deployed_find(socket, options->target, partitions, ret_logs);
    deployed_name(own_name);
    memcpy(settings.name, own_name, sizeof(own_name));
    deployed_hold_signals(true);
    int rc = partitions > 0 ? leat_topic_create(socket, &settings, partitions, 0, DEPLOYED_SETUP_NS,
                                                why, sizeof(why))
                            : leat_log_create(socket, &settings, DEPLOYED_SETUP_NS, ret_logs, why,
                                              sizeof(why));
    deployed_hold_signals(false);
    if (rc != LEAT_OK)
        return deployed_fail("cannot create the benchmark's log", rc, why);
    if (partitions > 0)
        return deployed_find(socket, own_name, partitions, ret_logs);
    return deployed_has_replica(socket, ret_logs[0]) && deployed_lead_here(socket, ret_logs[0]);
}

/* The log may exist although its creation has failed, so its name says what to delete. */
int deployed_logs_close(const struct bench_options *options)
{
    const char *socket = options->attach, *kind = options->partitions > 0 ? "topic" : "log";
    struct leat_log_entry entry;
    if (!own_name[0])
        return 0;
    deployed_hold_signals(true);
    int rc = options->partitions > 0 ? leat_topic_delete(socket, own_name, NULL, 0)
                                     : leat_log_find(socket, own_name, &entry);
    if (rc == LEAT_OK && options->partitions == 0)
        rc = leat_log_delete(socket, entry.log, NULL, 0);
    deployed_hold_signals(false);
    const bool is_left = rc != LEAT_OK && rc != LEAT_ENOTFOUND;
    if (is_left)
        (void)fprintf(stderr, "logbench: the %s %s may be left (%s): run leat %s rm %s\n", kind,
                      own_name, leat_error_text(rc), kind, own_name);
    own_name[0] = 0;
    return is_left;
}

void deployed_name(char name[DEPLOYED_NAME_BYTES])
{
    (void)snprintf(name, DEPLOYED_NAME_BYTES, "logbench-%08x%04x", arc4random(),
                   arc4random() & 0xffff);
}

bool deployed_is_name(const char *name)
{
    return strncmp(name, "logbench-", strlen("logbench-")) == 0;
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
