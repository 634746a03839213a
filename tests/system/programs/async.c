/* SPDX-License-Identifier: Apache-2.0
 *
 * A non-blocking client against a real node, for test_async.py. Usage: async SOCKET NODE_PID CASE
 *
 * It is linked with wrappers that fail if the library sleeps. It waits only on the descriptor, and
 * without a timeout of its own, so a lost wake-up fails too.
 */
#include <leat/admin.h>
#include <leat/bulk.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LONG_NS  120000000000ull
#define SHORT_NS 20000000ull
#define STUCK_MS 60000

#define SAME(got, expected) same((long long)(got), (long long)(expected), #got, __LINE__)
/* Repeats a call as the header's loop does. */
#define AGAIN(rc, call)                                                                            \
    while (((rc) = (call)) == LEAT_EAGAIN || (rc) == LEAT_EPENDING || (rc) == LEAT_ENONODE)        \
    pump()

static struct leat_client *client;
static const char *socket_path;
static int descriptor;
static pid_t node;
static bool may_sleep = true;
static struct leat_result last_result;
static unsigned result_count;

static void same(long long got, long long expected, const char *what, int line)
{
    if (got == expected)
        return;
    (void)fprintf(stderr, "async.c:%d: %s is %lld, expected %lld\n", line, what, got, expected);
    (void)kill(node, SIGCONT);
    exit(1);
}

int __real_poll(struct pollfd *, nfds_t, int);
int __wrap_poll(struct pollfd *, nfds_t, int);
int __real_ppoll(struct pollfd *, nfds_t, const struct timespec *, const sigset_t *);
int __wrap_ppoll(struct pollfd *, nfds_t, const struct timespec *, const sigset_t *);
int __real_nanosleep(const struct timespec *, struct timespec *);
int __wrap_nanosleep(const struct timespec *, struct timespec *);

int __wrap_poll(struct pollfd *looks, nfds_t count, int timeout_ms)
{
    SAME(may_sleep || timeout_ms == 0, true);
    return __real_poll(looks, count, timeout_ms);
}

int __wrap_ppoll(struct pollfd *looks, nfds_t count, const struct timespec *timeout,
                 const sigset_t *mask)
{
    SAME(may_sleep, true);
    return __real_ppoll(looks, count, timeout, mask);
}

int __wrap_nanosleep(const struct timespec *time, struct timespec *left)
{
    SAME(may_sleep, true);
    return __real_nanosleep(time, left);
}

static void take_results(void)
{
    struct leat_result results[64];
    for (int count; (count = leat_poll(client, results, 64)) > 0; result_count += (unsigned)count) {
        last_result = results[count - 1];
        for (int i = 0; i < count; i++)
            SAME(results[i].user != 0, true); /* a call's appends have none, and must not show */
    }
}

static void pump(void)
{
    SAME(__real_poll(&(struct pollfd){.fd = descriptor, .events = POLLIN}, 1, STUCK_MS), 1);
    take_results();
}

static void await_results(unsigned count)
{
    for (take_results(); result_count < count;)
        pump();
}

static struct leat_answer finish(struct leat_call *call)
{
    struct leat_answer answer = {.size = sizeof(answer)};
    while (leat_call_poll(call, &answer) == 0)
        pump();
    return answer;
}

/* Its items and explanation are gone. */
static struct leat_answer finish_and_close(struct leat_call *call)
{
    struct leat_answer answer = finish(call);
    leat_call_close(call);
    return answer;
}

static struct leat_call *admin(enum leat_admin_operation operation, const char *name,
                               uint32_t partitions, uint64_t timeout_ns)
{
    struct leat_call *call = NULL;
    struct leat_resource resource = {
        .size = sizeof(resource), .partitions = partitions, .segment_bytes = 1 << 20};
    (void)snprintf(resource.name, sizeof(resource.name), "%s", name);
    SAME(leat_admin_start(client, operation, &resource, timeout_ns, &call), LEAT_OK);
    return call;
}

static uint32_t log_create(const char *name)
{
    struct leat_call *call = admin(LEAT_ADMIN_LOG_CREATE, name, 0, LONG_NS);
    struct leat_answer answer = finish(call);
    SAME(answer.error, LEAT_OK);
    SAME(answer.item_count, 1);
    uint32_t log = ((const struct leat_resource *)answer.items)->log;
    leat_call_close(call);
    return log;
}

static struct leat_feed *feed_open(struct leat_feed_options options)
{
    struct leat_call *call = NULL;
    options.size = sizeof(options);
    SAME(leat_feed_open_start(client, &options, LONG_NS, &call), LEAT_OK);
    struct leat_answer answer = finish_and_close(call);
    SAME(answer.error, LEAT_OK);
    return answer.handle;
}

static int feed_read(struct leat_feed *feed, unsigned max, const struct leat_flat **ret_first)
{
    const void *records = NULL;
    size_t bytes;
    int count;
    while ((count = leat_feed_read(feed, max, &records, &bytes)) == 0)
        pump();
    *ret_first = records;
    return count;
}

struct small {
    struct leat_flat head;
    char bytes[16];
};

static struct small small(uint32_t log, uint32_t flags)
{
    return (struct small){{.size = sizeof(struct leat_flat),
                           .bytes = sizeof(struct small),
                           .flags = flags,
                           .log = log,
                           .value_length = 2,
                           .key_length = flags & LEAT_FLAT_KEY ? 1 : 0,
                           .user = 1},
                          "hik"};
}

static void fill(uint32_t log, unsigned count)
{
    static const char value[1000];
    unsigned goal = result_count + count;
    for (unsigned i = 0; i < count; i++) {
        int rc;
        while ((rc = leat_append_start(client, log, value, sizeof(value), LEAT_ACK_DURABLE, LONG_NS,
                                       1, NULL)) == LEAT_EAGAIN)
            pump();
        SAME(rc, LEAT_OK);
    }
    await_results(goal);
    SAME(last_result.error, LEAT_OK);
}

static void node_pause(void)
{
    char path[64], state = 0;
    SAME(kill(node, SIGSTOP), 0);
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)node);
    while (state != 'T') {
        FILE *file = fopen(path, "r");
        SAME(file && fscanf(file, "%*d %*s %c", &state) == 1, true);
        (void)fclose(file);
    }
}

/* ---- the cases ---- */

static int list_logs(void *count)
{
    int rc = leat_logs(socket_path, NULL, 0, count);
    return rc == LEAT_OK ? 7 : rc;
}

static void silent_node(void)
{
    struct leat_reader *reader = NULL;
    struct leat_record record = {0};
    struct leat_call *listing = NULL, *end = NULL;
    struct leat_answer answer = {.size = sizeof(answer)};
    size_t count = 0;
    int rc;
    uint32_t old = log_create("old"), unused = log_create("unused");
    fill(old, 5000); /* its first records are in files only */
    node_pause();
    SAME(leat_append_start(client, unused, "a", 1, LEAT_ACK_DURABLE, LONG_NS, 1, NULL),
         LEAT_EAGAIN);
    SAME(leat_reader_open(client, old, LEAT_FROM_OFFSET, 1500, LEAT_ACK_DURABLE, &reader), LEAT_OK);
    SAME(leat_reader_next(reader, &record), LEAT_EPENDING);
    SAME(leat_call_start(client, list_logs, &count, LONG_NS, &listing), LEAT_OK);
    SAME(leat_log_end_start(client, old, LEAT_ACK_DURABLE, SHORT_NS, &end), LEAT_OK);
    SAME(finish_and_close(end).error, LEAT_EAGAIN);
    answer = finish_and_close(admin(LEAT_ADMIN_LOG_CREATE, "perhaps", 0, SHORT_NS));
    SAME(answer.error, LEAT_EDEADLINE);
    SAME(answer.outcome, LEAT_END_UNKNOWN);
    SAME(finish_and_close(admin(LEAT_ADMIN_LOG_DELETE, "old", 0, SHORT_NS)).outcome, LEAT_END_NO);
    SAME(leat_call_poll(listing, &answer), 0);
    SAME(kill(node, SIGCONT), 0);
    SAME(finish_and_close(listing).value, 7);
    SAME(count >= 4, true);
    AGAIN(rc, leat_txn_begin(client));
    SAME(rc, LEAT_OK);
    fill(unused, 1);
    for (uint64_t offset = 1500; offset < 5000; offset++) {
        AGAIN(rc, leat_reader_next(reader, &record));
        SAME(rc, LEAT_OK);
        SAME(record.offset, offset);
    }
    SAME(leat_reader_next(reader, &record), LEAT_EAGAIN);
    leat_reader_close(reader);
    AGAIN(rc, leat_append_start(client, 999, "a", 1, LEAT_ACK_DURABLE, LONG_NS, 1, NULL));
    SAME(rc, LEAT_ENOLOG);
}

/* The reply that a closed reader leaves behind must not be taken for the next request's. */
static void stopped_requests(void)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct leat_log_info info = {0};
    int rc;
    uint32_t first = log_create("first"), second = log_create("second");
    fill(first, 1);
    node_pause();
    SAME(leat_reader_open(client, first, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader), LEAT_OK);
    SAME(leat_reader_next(reader, &record), LEAT_EPENDING);
    SAME(leat_log_info(client, second, &info), LEAT_EAGAIN);
    leat_reader_close(reader);
    leat_call_close(admin(LEAT_ADMIN_TOPIC_CREATE, "dropped", 2, LONG_NS));
    SAME(kill(node, SIGCONT), 0);
    AGAIN(rc, leat_log_info(client, second, &info));
    SAME(rc, LEAT_OK);
    SAME(info.log, second);
}

static int append_twice(void *log)
{
    struct leat_result result;
    int rc = leat_append(client, *(uint32_t *)log, "a", 1, LEAT_ACK_DURABLE, LONG_NS, &result);
    return rc != LEAT_OK
               ? rc
               : leat_append(client, *(uint32_t *)log, "b", 1, LEAT_ACK_DURABLE, LONG_NS, &result);
}

static void calls_beside_appends(void)
{
    struct leat_call *calls[64] = {0}, *end = NULL;
    struct leat_result result;
    struct leat_topic *topic;
    struct leat_reader *reader;
    uint32_t log = log_create("mixed");
    struct small record = small(log, LEAT_FLAT_KEY);
    SAME(leat_append(client, log, "a", 1, LEAT_ACK_DURABLE, LONG_NS, &result), LEAT_EBLOCKS);
    SAME(leat_append_if(client, log, 0, "a", 1, LEAT_ACK_DURABLE, 1, &result), LEAT_EBLOCKS);
    SAME(leat_outcome(result.error), LEAT_END_NO);
    SAME(leat_tail(client, log, LEAT_ACK_DURABLE, NULL, NULL), LEAT_EBLOCKS);
    SAME(leat_flush(client, LONG_NS), LEAT_EBLOCKS);
    SAME(leat_topic_open(client, "none", &topic), LEAT_EBLOCKS);
    SAME(leat_reader_open(client, log, LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &reader), LEAT_EBLOCKS);
    for (unsigned i = 0; i < 64; i++) {
        SAME(i % 2 ? leat_call_start(client, append_twice, &log, LONG_NS, &calls[i])
                   : leat_bulk_commit_start(client, &record, sizeof(record), NULL,
                                            LEAT_COMMIT_LOCATE, LONG_NS, &calls[i]),
             LEAT_OK);
        if (i % 8 == 0)
            fill(log, 10);
    }
    for (unsigned i = 0; i < 64; i++) {
        struct leat_answer answer = finish(calls[i]);
        SAME(answer.error, LEAT_OK);
        SAME(answer.item_count, i % 2 ? 0 : 1);
        SAME(i % 2 || ((const struct leat_txn_part *)answer.items)->offset < 176, true);
    }
    SAME(result_count, 80);
    SAME(leat_log_end_start(client, log, LEAT_ACK_DURABLE, LONG_NS, &end), LEAT_OK);
    SAME(finish(end).value, 80 + 32 * 2 + 32); /* leat_detach closes the calls */
}

static int bulk(const void *records, size_t bytes, size_t *used)
{
    int rc;
    AGAIN(rc, leat_bulk_append(client, records, bytes, LEAT_ACK_DURABLE, LONG_NS, used));
    return rc;
}

static void flat_records(void)
{
    const struct leat_flat *read;
    size_t used = 0;
    uint32_t log = log_create("flat");
    struct small bad[10], good[] = {small(log, LEAT_FLAT_JOINED | LEAT_FLAT_AT),
                                    small(log, LEAT_FLAT_KEY), small(log, 0), small(log, 1u << 20)};
    for (unsigned i = 0; i < 10; i++)
        bad[i] = small(log, 0);
    bad[0].head.size = 8;
    bad[1].head.bytes = 0;
    bad[2].head.bytes += 8;
    bad[3].head.value_length = UINT32_MAX;
    bad[4].head.key_length = 1;
    bad[5].head.header_count = 1;
    bad[6].head.flags = LEAT_FLAT_NULL;
    bad[7].head.flags = LEAT_FLAT_JOINED;
    bad[8].head.flags = LEAT_FLAT_FENCE;
    bad[9].head.flags = LEAT_FLAT_EXPECT;
    for (unsigned i = 0; i < 10; i++)
        SAME(bulk(&bad[i], sizeof(bad[i]), &used), LEAT_EINVAL);
    SAME(bulk((char *)good + 4, sizeof(good[0]), &used), LEAT_EINVAL);
    SAME(bulk(good, sizeof(good), &used), 2);
    SAME(used, 3 * sizeof(good[0]));
    await_results(2);
    SAME(last_result.offset, 2);
    SAME(leat_fence_start(client, log, 9, LONG_NS, 1, NULL), LEAT_OK);
    await_results(3);
    SAME(last_result.record_count + (unsigned)last_result.error, 0);
    struct leat_feed *feed = feed_open((struct leat_feed_options){.log = log, .value = 1});
    SAME(feed_read(feed, 1, &read), 1);
    SAME(read->flags == LEAT_FLAT_KEY && read->offset == 1 && memcmp(read + 1, "hik", 3) == 0,
         true);
    SAME(feed_read(feed, 9, &read), 1);
    SAME(feed_read(feed, 9, &read), LEAT_EEND);
    SAME(leat_feed_rewind(feed), LEAT_EINVAL);
}

static void group_and_fork(void)
{
    const struct leat_flat *read;
    const void *records;
    struct leat_call *call = NULL;
    struct leat_answer answer = {.size = sizeof(answer)};
    struct small three[] = {small(0, LEAT_FLAT_KEY), small(0, 0), small(0, 0)};
    const struct leat_feed_options member = {
        .topic = "jobs", .group = "crew", .from = LEAT_FROM_START, .lease_ns = LONG_NS};
    size_t used;
    int status;
    SAME(finish_and_close(admin(LEAT_ADMIN_TOPIC_CREATE, "jobs", 1, LONG_NS)).error, LEAT_OK);
    SAME(leat_topic_open_start(client, "jobs", LONG_NS, &call), LEAT_OK);
    SAME(leat_bulk_route(finish_and_close(call).handle, three, sizeof(three)), LEAT_OK);
    SAME(bulk(three, sizeof(three), &used), 3);
    await_results(3);
    struct leat_feed *feed = feed_open(member);
    SAME(feed_read(feed, 1, &read), 1);
    SAME(leat_feed_commit_start(feed, LONG_NS, &call), LEAT_OK);
    SAME(finish_and_close(call).error, LEAT_OK);
    SAME(feed_read(feed, 1, &read), 1);
    node_pause();
    SAME(leat_feed_commit_start(feed, LONG_NS, &call), LEAT_OK);
    SAME(leat_feed_commit_start(feed, LONG_NS, &(struct leat_call *){NULL}), LEAT_EAGAIN);
    SAME(leat_feed_read(feed, 1, &records, &used), 0);
    pid_t child = fork();
    if (child == 0) {
        bool is_refused = leat_call_poll(call, &answer) == LEAT_EFORK &&
                          leat_feed_read(feed, 1, &records, &used) == LEAT_EFORK;
        leat_detach(client);
        _exit(!is_refused);
    }
    SAME(waitpid(child, &status, 0) == child && status == 0, true);
    SAME(kill(node, SIGCONT), 0);
    SAME(finish_and_close(call).error, LEAT_OK);
    leat_feed_close(feed);
    feed = feed_open(member); /* it gets the partition only because the other one has left */
    SAME(feed_read(feed, 9, &read), 1);
    SAME(read->offset, 2);
}

static void placements(void)
{
    struct {
        struct leat_placement placement;
        uint64_t later_field;
    } rows[2] = {{.placement.size = sizeof(rows[0])}};
    size_t count = 0;
    log_create("third");
    may_sleep = true;
    SAME(leat_placements(socket_path, &rows[0].placement, 2, &count), LEAT_OK);
    const struct leat_placement *row = &rows[1].placement;
    SAME(count, 3);
    SAME(strcmp(row->name, "default") == 0 && row->log == 1 && row->size == sizeof(rows[0]), true);
    SAME(row->leader_node == 1 && row->replica_count == 1 && row->replicas[0] == 1, true);
    rows[0].placement.size = 8;
    SAME(leat_placements(socket_path, &rows[0].placement, 2, &count), LEAT_EINVAL);
    struct leat_answer answer = {.size = sizeof(answer)};
    SAME(leat_call_wait(admin(LEAT_ADMIN_PLACEMENTS, "", 0, LONG_NS), &answer), LEAT_OK);
    SAME(answer.item_count, 3);
    puts(leat_version());
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"silent", silent_node},         {"stopped", stopped_requests},
                 {"calls", calls_beside_appends}, {"flat", flat_records},
                 {"group", group_and_fork},       {"placements", placements}};
    for (unsigned i = 0; argc == 4 && i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strcmp(argv[3], cases[i].name) != 0)
            continue;
        socket_path = argv[1];
        node = (pid_t)strtol(argv[2], NULL, 10);
        SAME(leat_attach(&(struct leat_options){.socket = socket_path}, &client), LEAT_OK);
        SAME(leat_call_start(client, list_logs, NULL, 1, &(struct leat_call *){NULL}), LEAT_EINVAL);
        may_sleep = false;
        descriptor = leat_nonblocking(client);
        cases[i].run();
        may_sleep = true;
        leat_detach(client);
        return 0;
    }
    return 2;
}
