/* SPDX-License-Identifier: Apache-2.0
 *
 * Everything that uses libleat and libleat-service: the appending client, the idle ones, and an
 * echo service with its caller. All are attached to the leader. What blocks runs on a thread of its
 * own, beside the nodes' passes.
 */
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "latency.h"
#include "leat/caller.h"
#include "leat/leat.h"
#include "leat/server.h"
#include "leat/topic.h"

#define SERVICE        "echo"
#define TIMEOUT_NS     (600000 * MS)
#define TOPIC_LOGS_MAX 1000u
#define DIRECT_TRIES   2000u

static const uint8_t payload[PAYLOAD_BYTES];
static struct leat_client *appender, *idle_clients[IDLE_CLIENTS];
static unsigned idle_count;
static struct leat_server *_Atomic server;
static struct leat_caller *caller;

static void append_once(uint32_t log_id)
{
    struct leat_result result;
    must(leat_append(appender, log_id, payload, sizeof(payload), LEAT_ACK_DURABLE, TIMEOUT_NS,
                     &result),
         "a log's first append failed");
}

static void open_appender(void *unused)
{
    struct leat_options options = {.socket = cluster_socket(), .attach_timeout_ns = TIMEOUT_NS};
    (void)unused;
    must(leat_attach(&options, &appender), "cannot attach");
    append_once(DEFAULT_LOG);
}

void users_open(void)
{
    cluster_run_beside(open_appender, NULL);
}

static void set_idle_count(void *wanted)
{
    struct leat_options options = {.socket = cluster_socket(),
                                   .ring_bytes = 65536,
                                   .in_flight_max = 64,
                                   .attach_timeout_ns = TIMEOUT_NS};
    while (idle_count < *(unsigned *)wanted)
        must(leat_attach(&options, &idle_clients[idle_count++]), "cannot attach an idle client");
    while (idle_count > *(unsigned *)wanted)
        leat_detach(idle_clients[--idle_count]);
}

void users_keep_idle(unsigned count)
{
    cluster_run_beside(set_idle_count, &count);
}

static void create_logs(void *count)
{
    for (unsigned left = *(unsigned *)count; left > 0;) {
        char why[512] = "cannot create a topic";
        unsigned partitions = left < TOPIC_LOGS_MAX ? left : TOPIC_LOGS_MAX;
        struct leat_log_entry settings = {.segment_bytes = 1u << 20, .arena_bytes = 2u << 20};
        snprintf(settings.name, sizeof(settings.name), "idle-%u", left);
        must(leat_topic_create(cluster_socket(), &settings, partitions, 0, TIMEOUT_NS, why,
                               sizeof(why)),
             why);
        left -= partitions;
    }
}

void users_create_logs(unsigned count)
{
    cluster_run_beside(create_logs, &count);
}

static void append_to_each(void *log_ids)
{
    for (const uint32_t *id = log_ids; *id != 0; id++)
        append_once(*id);
}

void users_append_to_each(uint32_t *log_ids)
{
    cluster_run_beside(append_to_each, log_ids);
}

/* A refusal is normal just after an election. cluster_lead() looks at the result, and asks again.
 */
static void transfer(void *log_id)
{
    char why[256];
    (void)leat_transfer(cluster_socket(), *(uint32_t *)log_id, LEADER + 1, why, sizeof(why));
}

void users_transfer(uint32_t log_id)
{
    cluster_run_beside(transfer, &log_id);
}

/* The libraries have no function that creates a service. */
static void create_service(void *ret_log_id)
{
    const char *words[] = {LATENCY_LEAT, "service",  "create",         SERVICE, "--segment",
                           "4MiB",       "--socket", cluster_socket(), NULL};
    posix_spawn_file_actions_t actions;
    struct leat_log_entry entry;
    pid_t child;
    int status;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    int error = posix_spawn(&child, words[0], &actions, NULL, (char **)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (error != 0)
        fail("cannot run %s: %s; build it first", words[0], strerror(error));
    if (waitpid(child, &status, 0) != child || status != 0)
        fail("leat service create failed");
    must(leat_log_find(cluster_socket(), SERVICE ".in.0", &entry), "the service's log");
    *(uint32_t *)ret_log_id = entry.log;
}

static bool is_direct(const struct leat_reply *reply)
{
    return reply->offset == UINT64_MAX;
}

static void open_service(void *unused)
{
    struct leat_server_options server_options = {.size = sizeof(server_options),
                                                 .flags = LEAT_SERVER_NO_SNAPSHOTS,
                                                 .socket = cluster_socket(),
                                                 .name = SERVICE};
    struct leat_caller_options caller_options = {.size = sizeof(caller_options),
                                                 .flags = LEAT_CALLER_DIRECT,
                                                 .socket = cluster_socket(),
                                                 .name = SERVICE,
                                                 .timeout_ns = TIMEOUT_NS,
                                                 .session_timeout_ns = TIMEOUT_NS};
    struct leat_server *opened;
    struct leat_reply reply;
    (void)unused;
    must(leat_server_open(&server_options, &opened), "cannot open the service's process");
    server = opened;
    must(leat_caller_open(&caller_options, &caller, NULL), "cannot open a caller");
    for (unsigned i = 0; i < DIRECT_TRIES; i++, usleep(10000)) {
        must(leat_caller_call(caller, payload, sizeof(payload), &reply), "a call failed");
        if (is_direct(&reply))
            return;
    }
    fail("the service's replies did not become direct");
}

uint32_t users_open_service(void)
{
    uint32_t log_id;
    cluster_run_beside(create_service, &log_id);
    cluster_lead(log_id);
    cluster_run_beside(open_service, NULL);
    return log_id;
}

UNCOUNTED void users_start(enum request request)
{
    enum leat_ack ack = request == REQUEST_DURABLE ? LEAT_ACK_DURABLE : LEAT_ACK_REPLICATED;
    if (request == REQUEST_CALL) {
        int64_t number = leat_caller_offer(caller, payload, sizeof(payload));
        must(number < 0 ? (int)number : LEAT_OK, "cannot start a call");
        return;
    }
    must(leat_append_start(appender, DEFAULT_LOG, payload, sizeof(payload), ack, TIMEOUT_NS, 0,
                           NULL),
         "cannot start an append");
}

UNCOUNTED enum outcome users_poll(enum request request)
{
    struct leat_result results[8];
    struct leat_reply replies[8];
    bool calls = request == REQUEST_CALL;
    int count = calls ? leat_caller_poll(caller, replies, COUNT_OF(replies), 0)
                      : leat_poll(appender, results, COUNT_OF(results));
    must(count, "cannot poll");
    if (count == 0)
        return OUTCOME_PENDING;
    must(calls ? replies[0].error : results[0].error, "a request failed");
    return calls && !is_direct(&replies[0]) ? OUTCOME_LOGGED_REPLY : OUTCOME_DONE;
}

bool users_serve(void)
{
    struct leat_input input;
    bool has_replied = false;
    int rc = 0;
    while (server && (rc = leat_server_next(server, 0, &input)) > 0) {
        if (input.kind != LEAT_INPUT_COMMAND)
            continue;
        events_note(LEADER, POINT_COMMAND);
        struct leat_action reply = {
            .kind = LEAT_ACT_REPLY, .data = input.data, .length = input.length};
        must(leat_server_act(server, &reply), "cannot reply");
        has_replied = true;
    }
    must(rc, "the service's process has stopped");
    return has_replied;
}
