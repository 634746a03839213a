/* SPDX-License-Identifier: Apache-2.0
 *
 * An echo service and its load, for the counts of test_service_counts.py.
 *
 *     echo serve NAME single|runs
 *     echo call NAME logged|direct|query CALLERS IN_FLIGHT CALLS BYTES [events]
 *     echo fork NAME
 *
 * A process prints a line when it serves, and ends at SIGTERM. Each caller is a thread that makes
 * CALLS calls, or queries, and checks every reply. With "events", a call also emits its bytes, with
 * a key of 8. "fork" checks that a child cannot add calls to the run that its parent has begun.
 */
#include <leat/caller.h>
#include <leat/server.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define CALLERS_MAX 240u
#define REPLIES     256u
#define SECOND      1000000000ull

struct request {
    uint64_t number;
    uint64_t wants_event;
};

static void require(bool holds, const char *why)
{
    if (holds)
        return;
    fprintf(stderr, "echo: %.300s\n", why);
    exit(1);
}

/* ---- serving ---- */

static struct leat_server *server;
static struct leat_server_run run;
static struct leat_run_caller callers[LEAT_RUN_COMMANDS];

static void stop(int number)
{
    (void)number;
    /* NOLINTNEXTLINE(bugprone-signal-handler,cert-sig30-c): leat/server.h allows it */
    leat_server_ask(server, LEAT_ASK_STOP, 0, 0);
}

static void act(const struct leat_action *action)
{
    const struct leat_run_action head = {run.index, action->kind, (uint32_t)action->length,
                                         action->key_length > 0 ? 8 : LEAT_RUN_NO_KEY, action->id};
    size_t bytes = (sizeof(head) + action->key_length + action->length + 7) & ~7ul;
    char *to = (char *)run.actions + run.action_bytes;
    if (run.count == 0 || bytes > sizeof(run.actions) - run.action_bytes) {
        require(leat_server_act(server, action) == LEAT_OK, "an action is refused");
        return;
    }
    memcpy(to, &head, sizeof(head));
    if (action->key_length > 0)
        memcpy(to + sizeof(head), action->key, action->key_length);
    memcpy(to + sizeof(head) + action->key_length, action->data, action->length);
    run.action_bytes += (uint32_t)bytes;
}

static void apply(const char *data, size_t length, uint64_t session)
{
    if (length >= sizeof(struct request) && data[offsetof(struct request, wants_event)])
        act(&(struct leat_action){LEAT_ACT_EMIT, 0, data, length, data, 8, session, 0});
    act(&(struct leat_action){.kind = LEAT_ACT_REPLY, .data = data, .length = length});
}

static void serve(const char *name, bool takes_runs)
{
    const struct leat_server_mixed_options options = {
        {{.size = sizeof(options), .flags = LEAT_SERVER_QUERIES, .name = name},
         takes_runs ? &run : NULL},
        callers};
    struct leat_input input;
    bool serves = false;
    int rc = leat_server_open(&options.runs.base, &server);
    require(rc == LEAT_OK, leat_error_text(rc));
    signal(SIGTERM, stop);
    while ((rc = leat_server_next(server, UINT64_MAX, &input)) >= 0) {
        for (uint32_t i = 0; i < run.count; i++) {
            run.index = i;
            apply((const char *)input.data + run.commands[i].at, run.commands[i].length,
                  input.kind == LEAT_INPUT_COMMAND ? callers[i].session : 0);
        }
        if ((input.kind == LEAT_INPUT_COMMAND || input.kind == LEAT_INPUT_QUERY) && !takes_runs)
            apply(input.data, input.length, input.session);
        if (input.kind != LEAT_INPUT_ROLE)
            continue;
        /* A process may be the publisher before it has been told that it stands by. */
        bool has_served = serves;
        serves = input.code == LEAT_SERVER_STANDBY || input.code == LEAT_SERVER_PUBLISHER;
        if (serves && !has_served)
            puts("serves");
    }
    require(rc == LEAT_EEND, input.data);
    leat_server_close(server);
}

/* ---- calling ---- */

static struct {
    struct leat_caller_options options;
    uint64_t calls;
    size_t bytes;
    bool wants_events;
    pthread_barrier_t barrier;
    atomic_ulong logged;
} load;

static void make_calls(struct leat_caller *caller, struct request *request)
{
    struct leat_reply replies[REPLIES];
    const struct leat_request query = {sizeof(query), LEAT_REQUEST_QUERY, request, load.bytes, 0};
    bool asks = load.options.flags & LEAT_CALLER_QUERIES_ONLY;
    uint64_t sent = 0, ended = 0, events = 0, logged = 0;
    while (ended < load.calls) {
        while (sent < load.calls && sent - ended < load.options.in_flight_max) {
            *request = (struct request){sent + 1, load.wants_events};
            if ((asks ? leat_caller_submit(caller, &query, NULL)
                      : leat_caller_offer(caller, request, load.bytes)) < 0)
                break;
            sent++;
        }
        int count =
            leat_caller_poll(caller, replies, REPLIES, sent > ended ? SECOND : SECOND / 1000);
        require(count >= 0, count < 0 ? replies[0].data : "");
        for (const struct leat_reply *reply = replies; reply < replies + count; reply++) {
            if (reply->kind == LEAT_REPLY_CONNECTION)
                continue;
            uint64_t number = reply->kind != LEAT_REPLY_EVENT ? ++ended : ++events;
            require(reply->error == LEAT_OK, reply->data);
            require(reply->length == load.bytes && memcmp(reply->data, &number, 8) == 0 &&
                        (!load.wants_events || events - ended <= 1),
                    "a reply or an event is wrong, or out of order");
            logged += reply->kind == LEAT_REPLY_CALL && reply->offset != UINT64_MAX;
        }
    }
    load.logged += logged;
}

static void *call(void *unused)
{
    struct leat_caller *caller;
    struct request *request = calloc(1, load.bytes);
    int rc = leat_caller_open(&load.options, &caller, NULL);
    require(request && rc == LEAT_OK, leat_error_text(rc));
    pthread_barrier_wait(&load.barrier);
    make_calls(caller, request);
    pthread_barrier_wait(&load.barrier);
    leat_caller_close(caller);
    free(request);
    return unused;
}

/* All callers have reached the barrier. Returns the time, and the sleeps of all threads. */
static double meet(long *ret_sleeps)
{
    struct timespec now;
    struct rusage usage;
    pthread_barrier_wait(&load.barrier);
    clock_gettime(CLOCK_MONOTONIC, &now);
    getrusage(RUSAGE_SELF, &usage);
    *ret_sleeps = usage.ru_nvcsw;
    return (double)now.tv_sec + (double)now.tv_nsec / SECOND;
}

static void call_from_threads(char **words, bool wants_events)
{
    pthread_t threads[CALLERS_MAX];
    unsigned count = (unsigned)strtoul(words[2], NULL, 10);
    long before, after;
    load.options = (struct leat_caller_options){
        .size = sizeof(load.options),
        .flags = (strcmp(words[1], "direct") == 0 ? LEAT_CALLER_DIRECT : 0) |
                 (strcmp(words[1], "query") == 0 ? LEAT_CALLER_QUERIES_ONLY : 0) |
                 (wants_events ? LEAT_CALLER_EVENTS : 0),
        .name = words[0],
        .timeout_ns = 120 * SECOND,
        .session_timeout_ns = 120 * SECOND,
        .in_flight_max = (uint32_t)strtoul(words[3], NULL, 10)};
    load.calls = strtoull(words[4], NULL, 10);
    load.bytes = strtoul(words[5], NULL, 10);
    load.wants_events = wants_events;
    require(count <= CALLERS_MAX && load.bytes >= sizeof(struct request), "a number is wrong");
    pthread_barrier_init(&load.barrier, NULL, count + 1);
    for (unsigned i = 0; i < count; i++)
        require(pthread_create(&threads[i], NULL, call, NULL) == 0, "no thread");
    double began = meet(&before), seconds = meet(&after) - began;
    for (unsigned i = 0; i < count; i++)
        pthread_join(threads[i], NULL);
    printf("{\"logged\": %lu, \"sleeps\": %ld, \"seconds\": %f}\n", load.logged, after - before,
           seconds);
}

/* The caller's own thread may send a run before the fork, so there are several rounds. */
static void call_from_children(const char *name)
{
    const struct leat_caller_options options = {.size = sizeof(options), .name = name};
    const struct request request = {0};
    struct leat_caller *caller;
    require(leat_caller_open(&options, &caller, NULL) == LEAT_OK, "the session does not open");
    for (unsigned round = 0; round < 10; round++) {
        for (unsigned i = 0; i < 100; i++)
            require(leat_caller_offer(caller, &request, sizeof(request)) > 0, "a call is refused");
        int status;
        pid_t child = fork();
        if (child == 0)
            _exit(leat_caller_offer(caller, &request, sizeof(request)) != LEAT_EFORK);
        require(waitpid(child, &status, 0) == child && status == 0, "a child did not get EFORK");
    }
    leat_caller_close(caller);
}

int main(int argc, char **argv)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    require(argc == 3 || argc == 4 || argc == 8 || argc == 9, "see the head of echo.c");
    if (argc == 3)
        call_from_children(argv[2]);
    else if (argc == 4)
        serve(argv[2], strcmp(argv[3], "runs") == 0);
    else
        call_from_threads(argv + 2, argc == 9);
    return 0;
}
