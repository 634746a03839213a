/* SPDX-License-Identifier: Apache-2.0
 *
 * timeouts SOCKET SERVICE: calls each function that waits with a timeout of 100 ms, for
 * test_service_timeouts.py. It prints "ready" once each call has handles of its own, and goes on at
 * the end of stdin. It then prints each call's milliseconds, its result and its source text.
 *
 * timeouts SOCKET: a group's member makes one call for each line of stdin, "renew" or "wait".
 *
 * timeouts SOCKET SERVICE serve: serves until the end of stdin, and prints its longest call.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "leat/admin.h"
#include "leat/bookmark.h"
#include "leat/caller.h"
#include "leat/channel.h"
#include "leat/group.h"
#include "leat/server.h"
#include "leat/stream.h"
#include "leat/topic.h"
#include "leat/txn.h"

#define MS      1000000ull
#define TIMEOUT (100 * MS)
#define AMPLE   (60000 * MS)
#define DURABLE LEAT_ACK_DURABLE

static const char *path, *service;
static struct leat_result result;
static struct leat_record record;
static struct leat_reply reply;
static uint64_t number;
static uint32_t log_id;
static struct leat_group_member member;
static struct leat_group_partition partition;
static struct leat_txn_part part;
static struct leat_channel channel = {.size = sizeof(channel), .bytes = 4096};
static struct leat_topic_info described = {.size = sizeof(described)};
static const struct leat_log_entry settings = {.name = "new"};
static const struct leat_topic_info info = {
    .size = sizeof(info), .name = "new-topic", .partitions = 1};
static const struct leat_message keyed = {.key = "k", .key_length = 1, .value = ""};

struct handles {
    struct leat_client *client;
    struct leat_topic *topic;
    uint32_t log;
    struct leat_reader *reader;
    struct leat_topic_reader *topic_reader;
    struct leat_consumer *consumer;
    struct leat_group *group;
    struct leat_caller *caller;
};

static void must(int rc, const char *what)
{
    if (rc >= 0)
        return;
    (void)fprintf(stderr, "%s: %s\n", what, leat_error_name(rc));
    exit(1);
}

static int caller_open(uint32_t flags, struct leat_caller **ret_caller)
{
    const struct leat_caller_options options = {.size = sizeof(options),
                                                .flags = flags,
                                                .socket = path,
                                                .name = service,
                                                .timeout_ns = TIMEOUT};
    return leat_caller_open(&options, ret_caller, NULL);
}

/* ---- what a call needs beside its client and topic ---- */

static void nothing(struct handles *own)
{
    (void)own;
}

static void readers(struct handles *own)
{
    must(leat_reader_open(own->client, own->log, LEAT_FROM_END, 0, DURABLE, &own->reader),
         "reader");
    must(leat_topic_reader_open(own->topic, LEAT_FROM_END, 0, DURABLE, &own->topic_reader),
         "topic reader");
}

/* Only the leader can tell whether such a bookmark is ahead of this copy, or was rolled back. */
static void far_readers(struct handles *own)
{
    const struct leat_bookmark far = {.offset = 1000};
    must(leat_reader_open_at(own->client, own->log, &far, &own->reader), "reader");
    must(leat_topic_reader_open_at(own->topic, &far, 1, &own->topic_reader), "topic reader");
}

static void open_txn(struct handles *own)
{
    must(leat_txn_begin(own->client), "begin");
    must(leat_txn_add(own->client, LEAT_DEFAULT_LOG, "x", 1), "add");
}

static void done_txn(struct handles *own)
{
    open_txn(own);
    must(leat_txn_commit(own->client, AMPLE, &result), "commit");
}

static void appended(struct handles *own)
{
    must(leat_append(own->client, LEAT_DEFAULT_LOG, "x", 1, DURABLE, AMPLE, &result), "append");
}

static struct leat_client *in_flight(struct handles *own)
{
    must(leat_append_start(own->client, LEAT_DEFAULT_LOG, "x", 1, DURABLE, AMPLE, 0, NULL),
         "start");
    return own->client;
}

/* It has read a record, so it has something to commit. */
static void consumer(struct handles *own)
{
    must(leat_consumer_open(own->topic, "c", LEAT_FROM_START, 0, AMPLE, &own->consumer, NULL, 0),
         "consumer");
    must(leat_topic_reader_wait(leat_consumer_reader(own->consumer), AMPLE, &record, NULL), "read");
    open_txn(own);
}

/* Likewise, and its lease is soon due for a renewal. */
static void group(struct handles *own)
{
    static const struct leat_group_options options = {
        .size = sizeof(options), .from = LEAT_FROM_START, .lease_ns = 1000 * MS};
    static unsigned count;
    char name[16];
    (void)snprintf(name, sizeof(name), "g%u", count++);
    must(leat_group_join(own->topic, name, &options, AMPLE, &own->group, NULL, 0), "join");
    must(leat_group_wait(own->group, AMPLE, &record, NULL), "read");
    open_txn(own);
}

static void caller(struct handles *own)
{
    int rc = LEAT_EDEADLINE;
    for (uint64_t spent = 0; rc < 0 && spent < AMPLE; spent += TIMEOUT)
        rc = caller_open(0, &own->caller);
    must(rc, "caller");
}

/* ---- the calls ---- */

#define CALLS(X)                                                                                   \
    X(nothing, leat_topic_offset(own->topic, 0, LEAT_FROM_END, 0, TIMEOUT, &number))               \
    X(nothing, leat_topic_offset(own->topic, 0, LEAT_FROM_TIME, 1, TIMEOUT, &number))              \
    X(nothing, leat_topic_offset(own->topic, 0, LEAT_FROM_START, 0, TIMEOUT, &number))             \
    X(nothing, leat_append(own->client, 1, "x", 1, DURABLE, TIMEOUT, &result))                     \
    X(nothing, leat_append_if(own->client, 1, 0, "x", 1, DURABLE, TIMEOUT, &result))               \
    X(nothing, leat_message_append(own->client, 1, &keyed, DURABLE, TIMEOUT, &result))             \
    X(nothing, leat_fence(own->client, 1, 1, TIMEOUT, &result))                                    \
    X(nothing, leat_restore_origin(own->client, 1, 1, TIMEOUT, &result))                           \
    X(nothing, leat_wait_position(own->client, 1, 1u << 30, DURABLE, TIMEOUT))                     \
    X(nothing, leat_wait(own->client, &result, 1, TIMEOUT))                                        \
    X(appended, leat_flush(in_flight(own), TIMEOUT))                                               \
    X(appended, (int)leat_close(in_flight(own), TIMEOUT, &result, 1))                              \
    X(open_txn, leat_txn_commit(own->client, TIMEOUT, &result))                                    \
    X(done_txn, leat_txn_wait(own->client, TIMEOUT, &part, 1))                                     \
    X(readers, leat_reader_wait(own->reader, TIMEOUT, &record))                                    \
    X(readers, leat_topic_reader_wait(own->topic_reader, TIMEOUT, &record, NULL))                  \
    X(far_readers, leat_reader_wait(own->reader, TIMEOUT, &record))                                \
    X(far_readers, leat_topic_reader_wait(own->topic_reader, TIMEOUT, &record, NULL))              \
    X(consumer, leat_consumer_commit(own->consumer, TIMEOUT))                                      \
    X(consumer, leat_consumer_commit_txn(own->consumer, TIMEOUT, &result))                         \
    X(consumer, leat_consumer_rewind(own->consumer, TIMEOUT))                                      \
    X(nothing,                                                                                     \
      leat_consumer_open(own->topic, "c", LEAT_FROM_END, 0, TIMEOUT, &own->consumer, NULL, 0))     \
    X(nothing,                                                                                     \
      leat_consumer_open(own->topic, "d", LEAT_FROM_END, 0, TIMEOUT, &own->consumer, NULL, 0))     \
    X(nothing, leat_consumer_describe(own->topic, "c", TIMEOUT, &number, 1))                       \
    X(group, leat_group_wait(own->group, TIMEOUT, &record, NULL))                                  \
    X(group, leat_group_commit(own->group, TIMEOUT))                                               \
    X(group, leat_group_commit_txn(own->group, TIMEOUT, &result))                                  \
    X(group, leat_group_renew(own->group, TIMEOUT))                                                \
    X(nothing, leat_group_join(own->topic, "g0", NULL, TIMEOUT, &own->group, NULL, 0))             \
    X(nothing, leat_group_join(own->topic, "new", NULL, TIMEOUT, &own->group, NULL, 0))            \
    X(nothing, leat_group_describe(own->topic, "g0", TIMEOUT, &member, 1, &partition))             \
    X(nothing, leat_group_reset(own->topic, "g0", LEAT_FROM_END, 0, TIMEOUT))                      \
    X(nothing, leat_log_create(path, &settings, TIMEOUT, &log_id, NULL, 0))                        \
    X(nothing, leat_log_create_replicas(path, &settings, 3, TIMEOUT, &log_id, NULL, 0))            \
    X(nothing, leat_log_create_sparse(path, &settings, 0, TIMEOUT, &log_id, NULL, 0))              \
    X(nothing, leat_topic_create(path, &settings, 1, 0, TIMEOUT, NULL, 0))                         \
    X(nothing, leat_topic_define(path, &info, TIMEOUT, NULL, 0))                                   \
    X(nothing, leat_topic_grow(path, "t", 2, TIMEOUT, NULL, 0))                                    \
    X(nothing, leat_topic_describe_within(path, "t", TIMEOUT, &described, NULL, 0))                \
    X(nothing, leat_channel_listen(path, own->log, TIMEOUT))                                       \
    X(nothing, leat_channel_connect(path, own->log, TIMEOUT, &channel))                            \
    X(nothing, caller_open(0, &own->caller))                                                       \
    X(nothing, caller_open(LEAT_CALLER_QUERIES_ONLY, &own->caller))                                \
    X(caller, leat_caller_call(own->caller, "add 1", 5, &reply))                                   \
    X(caller, (int)leat_caller_submit(own->caller, &query, &reply))                                \
    X(caller, leat_caller_poll(own->caller, &reply, 1, TIMEOUT))

static const struct leat_request query = {
    .size = sizeof(query), .flags = LEAT_REQUEST_QUERY, .data = "total", .length = 5};

#define PREPARATION(prepare, call) prepare,
static void (*const preparations[])(struct handles *own) = {CALLS(PREPARATION)};
#define CALL_COUNT (sizeof(preparations) / sizeof(preparations[0]))

static uint64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / MS;
}

/* The call began when the one before it was reported. */
static void report(int rc, const char *call, uint64_t *io_began_ms)
{
    printf("%u %s %s\n", (unsigned)(now_ms() - *io_began_ms), leat_error_name(rc < 0 ? rc : 0),
           call);
    *io_began_ms = now_ms();
}

static void attach(struct handles *own)
{
    const struct leat_options options = {
        .socket = path, .ring_bytes = 1u << 20, .attach_timeout_ns = AMPLE};
    must(leat_attach(&options, &own->client), "attach");
    must(leat_topic_open(own->client, "t", &own->topic), "topic");
    own->log = leat_topic_log(own->topic, 0);
}

static int member_run(struct handles *own)
{
    static const struct leat_group_options options = {
        .size = sizeof(options), .from = LEAT_FROM_START, .lease_ns = 60 * AMPLE};
    char line[16];
    attach(own);
    must(leat_group_join(own->topic, "slow", &options, AMPLE, &own->group, NULL, 0), "join");
    int rc = leat_group_wait(own->group, AMPLE, &record, NULL);
    while (puts(leat_error_name(rc)) >= 0 && fflush(stdout) == 0 &&
           fgets(line, sizeof(line), stdin))
        rc = line[0] == 'r' ? leat_group_renew(own->group, TIMEOUT)
                            : leat_group_wait(own->group, TIMEOUT, &record, NULL);
    return 0;
}

static int server_run(void)
{
    const struct leat_server_options options = {.size = sizeof(options),
                                                .flags = LEAT_SERVER_NO_SNAPSHOTS,
                                                .socket = path,
                                                .name = service};
    struct leat_server *server;
    struct leat_input input;
    uint64_t longest_ms = 0;
    must(leat_server_open(&options, &server), "server");
    while (poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, 0) == 0) {
        uint64_t began_ms = now_ms();
        must(leat_server_next(server, TIMEOUT, &input), "next");
        uint64_t took_ms = now_ms() - began_ms;
        longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
    }
    printf("%u leat_server_next\n", (unsigned)longest_ms);
    leat_server_close(server);
    return 0;
}

int main(int count, char **arguments)
{
    static struct handles all[CALL_COUNT];
    if (count < 2 || count > 4)
        return 2;
    path = arguments[1];
    service = arguments[2];
    if (!service)
        return member_run(all);
    if (count == 4)
        return server_run();
    for (size_t i = 0; i < CALL_COUNT; i++) {
        attach(&all[i]);
        preparations[i](&all[i]);
    }
    puts("ready");
    (void)fflush(stdout);
    while (getchar() != EOF)
        continue;
    struct handles *own = all;
    uint64_t began_ms = now_ms();
#define RUN(prepare, call)                                                                         \
    report(call, #call, &began_ms);                                                                \
    own++;
    CALLS(RUN)
    return 0;
}
