/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of the shared scenarios for services in C (bindings/README.md).
 */
#include <leat/caller.h>
#include <leat/output.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tally.h"

#define MS       1000000ull
#define GROUP_NS (300000 * MS)

static char *line, why[1024];
static bool is_unknown;
static uint64_t detail;
static FILE *answer;

static const char *word(void)
{
    return line ? strsep(&line, " ") : "";
}

static uint64_t number(void)
{
    return strtoull(word(), NULL, 10);
}

static int explain(int error, const void *text, size_t length)
{
    snprintf(why, sizeof(why), "%.*s", (int)length, (const char *)text);
    return error;
}

/* ---- serving ---- */

static struct {
    struct leat_server *server;
    pthread_t thread;
    atomic_int role, is_up;
    sem_t has_read;
    struct leat_input input;
    int error, read_error;
    long total;
} serving;

static void *serve_loop(void *unused)
{
    struct tally tally = {0};
    struct leat_input *input = &serving.input;
    while ((serving.error = leat_server_next(serving.server, UINT64_MAX, input)) >= 0) {
        tally_take(serving.server, &tally, input);
        if (input->kind == LEAT_INPUT_ROLE)
            serving.role = input->code;
        if (input->kind == LEAT_INPUT_CONNECTION)
            serving.is_up = input->code;
        if (input->kind == LEAT_INPUT_READ) {
            serving.total = tally.total;
            serving.read_error = input->code == LEAT_EDEADLINE ? LEAT_EAGAIN : input->code;
            sem_post(&serving.has_read);
        }
    }
    return unused;
}

static int serve_at(const char *socket, const char *name, uint64_t version)
{
    const char *fault = getenv("TALLY_FAULT");
    uint32_t flags = fault && strcmp(fault, "unasked") == 0 ? 0 : LEAT_SERVER_QUERIES;
    const struct leat_server_options options = {sizeof(options), flags, socket, name,
                                                version,         0,     why,    sizeof(why)};
    serving.role = serving.is_up = 0;
    int rc = leat_server_open(&options, &serving.server);
    return rc == LEAT_OK ? -pthread_create(&serving.thread, NULL, serve_loop, NULL) : rc;
}

static int serve(void)
{
    const char *socket = word(), *name = word();
    return serve_at(socket, name, number());
}

static int role(void)
{
    static const char *const names[] = {"loading", "standby", "publisher", "halted"};
    return fprintf(answer, " %s %s", names[serving.role], serving.is_up ? "up" : "down");
}

static int read_total(void)
{
    int rc = leat_server_ask(serving.server, LEAT_ASK_READ, 0, number() * MS);
    while (rc == LEAT_OK && sem_wait(&serving.has_read) != 0)
        continue;
    fprintf(answer, " %ld", serving.total);
    return rc == LEAT_OK ? serving.read_error : rc;
}

static int ended(void)
{
    pthread_join(serving.thread, NULL);
    explain(0, serving.input.data, serving.input.length);
    leat_server_close(serving.server);
    serving.server = NULL;
    return serving.error == LEAT_EEND ? LEAT_OK : serving.error;
}

static int stop(void)
{
    leat_server_ask(serving.server, LEAT_ASK_STOP, 0, 0);
    return ended();
}

/* ---- calling ---- */

static struct leat_caller *caller;

static int close_caller(void)
{
    leat_caller_close(caller);
    caller = NULL;
    return LEAT_OK;
}

static void take_options(struct leat_caller_remote_options *remote)
{
    while (line) {
        char *value = strsep(&line, " ");
        const char *name = strsep(&value, "=");
        remote->base.flags |= strcmp(name, "direct") == 0    ? LEAT_CALLER_DIRECT
                              : strcmp(name, "queries") == 0 ? LEAT_CALLER_QUERIES_ONLY
                              : strcmp(name, "tls") == 0     ? LEAT_CALLER_TLS
                                                             : 0;
        remote->gateways = strcmp(name, "gateways") == 0 ? value : remote->gateways;
        remote->user = strcmp(name, "user") == 0 ? value : remote->user;
        remote->password = strcmp(name, "password") == 0 ? value : remote->password;
        remote->ca_file = strcmp(name, "ca") == 0 ? value : remote->ca_file;
    }
}

static int open_caller(void)
{
    uint64_t session = 0;
    struct leat_caller_options options = {.size = sizeof(struct leat_caller_remote_options),
                                          .flags = LEAT_CALLER_EVENTS,
                                          .in_flight_max = 256,
                                          .explanation = why,
                                          .explanation_bytes = sizeof(why)};
    options.socket = word();
    options.name = word();
    options.label = word();
    options.timeout_ns = number() * MS;
    options.session_timeout_ns = number() * MS;
    struct leat_caller_remote_options remote = {.base = options};
    take_options(&remote);
    close_caller();
    int rc = leat_caller_open(&remote.base, &caller, &session);
    fprintf(answer, " %lu", session);
    return rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc;
}

static int take_reply(const struct leat_reply *reply)
{
    is_unknown = reply->number != 0 && reply->error != LEAT_OK && reply->error != LEAT_EREJECTED;
    fprintf(answer, " %.*s", (int)reply->length, (const char *)reply->data);
    return reply->error != LEAT_OK ? explain(reply->error, reply->data, reply->length) : LEAT_OK;
}

static int call(void)
{
    struct leat_reply reply;
    if (!caller)
        return LEAT_ECLOSED;
    leat_caller_call(caller, line, line ? strlen(line) : 0, &reply);
    return take_reply(&reply);
}

static int64_t offer(bool in_place)
{
    void *room;
    size_t length = strlen(line);
    if (!in_place)
        return leat_caller_offer(caller, line, length);
    int rc = leat_caller_claim(caller, length, &room);
    /* NOLINTNEXTLINE(bugprone-not-null-terminated-result) */
    return rc == LEAT_OK ? leat_caller_offer(caller, memcpy(room, line, length), length) : rc;
}

static void *offer_all(void *count)
{
    for (uint64_t left = *(uint64_t *)count; left > 0; sched_yield())
        left -= offer(false) != LEAT_EAGAIN;
    return NULL;
}

static int collect(uint64_t count, uint64_t unsent)
{
    struct leat_reply replies[64];
    int error = LEAT_OK;
    while (count > 0) {
        while (unsent > 0 && offer(unsent % 100 < 3) > 0)
            unsent--;
        int got = leat_caller_poll(caller, replies, 64, 10 * MS);
        if (got < 0)
            return error != LEAT_OK ? error : got;
        for (int i = 0; i < got; i++) {
            count -= replies[i].kind == LEAT_REPLY_CALL;
            if (replies[i].kind == LEAT_REPLY_CALL && error == LEAT_OK)
                error = take_reply(&replies[i]);
        }
    }
    return error;
}

static int pipeline(void)
{
    uint64_t count = number();
    return collect(count, count);
}

static int together(void)
{
    pthread_t other;
    uint64_t count = number(), half = count / 2;
    pthread_create(&other, NULL, offer_all, &half);
    int rc = collect(count, count - half);
    pthread_join(other, NULL);
    return rc;
}

static int before(void)
{
    struct leat_reply reply;
    struct leat_request request = {.size = sizeof(request), .deadline_ns = number()};
    bool waits = strcmp(word(), "call") == 0;
    request.data = line;
    request.length = strlen(line);
    int64_t rc = leat_caller_submit(caller, &request, waits ? &reply : NULL);
    return waits ? take_reply(&reply) : rc < 0 ? (int)rc : collect(1, 0);
}

static int take_answer(const struct leat_reply *reply)
{
    int rc = take_reply(reply);
    is_unknown = false;
    return rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc;
}

static int64_t submit_query(struct leat_reply *reply)
{
    const struct leat_request request = {.size = sizeof(request),
                                         .flags = LEAT_REQUEST_QUERY,
                                         .data = line,
                                         .length = line ? strlen(line) : 0};
    return leat_caller_submit(caller, &request, reply);
}

static int query(void)
{
    struct leat_reply reply;
    submit_query(&reply);
    return take_answer(&reply);
}

static int queries(void)
{
    struct leat_reply replies[64];
    uint64_t count = number(), unsent = count;
    int error = LEAT_OK;
    word(); /* C has only offers */
    while (count > 0) {
        while (unsent > 0 && submit_query(NULL) > 0)
            unsent--;
        int got = leat_caller_poll(caller, replies, 64, 10 * MS);
        if (got < 0)
            return got;
        for (int i = 0; i < got; i++) {
            count -= replies[i].kind == LEAT_REPLY_QUERY;
            if (replies[i].kind == LEAT_REPLY_QUERY && error == LEAT_OK)
                error = take_answer(&replies[i]);
        }
    }
    return error;
}

static int hear(void)
{
    struct leat_reply reply;
    int rc;
    while ((rc = leat_caller_poll(caller, &reply, 1, UINT64_MAX)) == 0)
        continue;
    if (rc < 0 || reply.kind == LEAT_REPLY_CONNECTION)
        return fputs(rc < 0 ? " ended" : reply.error != LEAT_OK ? " down" : " up", answer);
    return fprintf(answer, " %.*s=%.*s", (int)reply.key_length, (const char *)reply.key,
                   (int)reply.length, (const char *)reply.data);
}

/* ---- reading events ---- */

static struct {
    struct leat_client *client;
    struct leat_reader *reader;
    uint64_t next_offset, end_offset;
} reading;

/* Returns as leat_output_decode. */
static int describe(const struct leat_reader *reader, const struct leat_record *record)
{
    struct leat_header header = {0};
    struct leat_output output = {.size = sizeof(output)};
    const void *key = "-";
    size_t key_length = 1;
    leat_reader_headers(reader, &header, 1);
    leat_reader_key(reader, &key, &key_length);
    int rc = leat_output_decode(&header, &output);
    detail = output.void_offset;
    if (rc == 1)
        fprintf(answer, " %lu/%lu/%lu/%lu/%.*s=%.*s", record->offset, record->time_ns,
                output.session, output.command_offset, (int)key_length, (const char *)key,
                (int)record->length, (const char *)record->data);
    return rc;
}

static void close_events(void)
{
    leat_reader_close(reading.reader);
    leat_detach(reading.client);
    memset(&reading, 0, sizeof(reading));
}

static int events(void)
{
    char topic[LEAT_LONG_NAME_BYTES];
    struct leat_topic_info info = {.size = sizeof(info)};
    const struct leat_options options = {.socket = word()};
    uint32_t log;
    snprintf(topic, sizeof(topic), "%s.out", word());
    const char *start = word();
    close_events();
    int rc = leat_topic_describe(options.socket, topic, &info, &log, 1);
    if (rc != LEAT_OK || (rc = leat_attach(&options, &reading.client)) != LEAT_OK ||
        (rc = leat_tail(reading.client, log, LEAT_ACK_DURABLE, NULL, &reading.end_offset)) != 0)
        return rc;
    reading.next_offset = start[0] == 'e' ? reading.end_offset : strtoull(start, NULL, 10);
    reading.end_offset = strcmp(word(), "follow") == 0 ? UINT64_MAX : reading.end_offset;
    fprintf(answer, " %lu", reading.next_offset);
    return leat_reader_open(reading.client, log,
                            start[0] == 'f' ? LEAT_FROM_START : LEAT_FROM_OFFSET,
                            reading.next_offset, LEAT_ACK_DURABLE, &reading.reader);
}

static int take(void)
{
    struct leat_record record;
    for (uint64_t left = number(); left > 0 && reading.next_offset < reading.end_offset;) {
        int rc = leat_reader_wait(reading.reader, UINT64_MAX, &record);
        if (rc != LEAT_OK)
            return rc;
        reading.next_offset = record.offset + 1;
        if ((rc = describe(reading.reader, &record)) < 0)
            return rc;
        left -= (unsigned)rc;
    }
    return fprintf(answer, " %lu", reading.next_offset);
}

static int take_in_group(void)
{
    char name[LEAT_LONG_NAME_BYTES];
    const struct leat_group_options options = {.size = sizeof(options), .from = LEAT_FROM_START};
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    struct leat_group *group = NULL;
    struct leat_record record;
    int rc = leat_attach(&(struct leat_options){.socket = word()}, &client);
    snprintf(name, sizeof(name), "%s.out", word());
    if (rc == LEAT_OK && (rc = leat_topic_open(client, name, &topic)) == LEAT_OK)
        rc = leat_group_join(topic, word(), &options, GROUP_NS, &group, why, sizeof(why));
    for (uint64_t left = number(); rc >= 0 && left > 0; left -= rc == 1) {
        uint32_t partition;
        if ((rc = leat_group_wait(group, GROUP_NS, &record, &partition)) == LEAT_OK)
            rc = describe(leat_group_reader_of(group, partition), &record);
    }
    if (rc >= 0)
        rc = leat_group_commit(group, GROUP_NS);
    leat_group_leave(group);
    leat_topic_close(topic);
    leat_detach(client);
    return rc;
}

/* ---- testing ---- */

static struct {
    struct leat_server *server;
    struct tally tallies[2];
    uint64_t time_ns, sessions;
    char events[1 << 16];
} harness;

static int settle(void)
{
    struct leat_input in;
    int rc, error = LEAT_OK;
    while ((rc = leat_server_next(harness.server, 0, &in)) > 0) {
        size_t used = strlen(harness.events);
        tally_take(harness.server, &harness.tallies[in.instance], &in);
        if (in.kind == LEAT_INPUT_REPLY)
            error = take_reply(&(struct leat_reply){
                .error = in.code, .number = 1, .data = in.data, .length = in.length});
        if (in.kind == LEAT_INPUT_EVENT)
            snprintf(harness.events + used, sizeof(harness.events) - used, " %.*s=%.*s",
                     (int)in.key_length, (const char *)in.key, (int)in.length,
                     (const char *)in.data);
    }
    return rc < 0 ? explain(rc, in.data, in.length) : error;
}

static int feed(struct leat_input input)
{
    input.time_ns = harness.time_ns;
    input.length = input.data ? strlen(input.data) : 0;
    int rc = leat_server_feed(harness.server, &input);
    return rc == LEAT_OK ? settle() : rc;
}

static int test(void)
{
    const struct leat_server_options options = {
        .size = sizeof(options), .flags = LEAT_SERVER_TEST | LEAT_SERVER_QUERIES, .version = 2};
    leat_server_close(harness.server);
    memset(&harness, 0, sizeof(harness));
    harness.time_ns = number();
    int rc = leat_server_open(&options, &harness.server);
    return rc == LEAT_OK ? settle() : rc;
}

static int test_call(void)
{
    uint64_t session = number();
    return feed((struct leat_input){.kind = LEAT_INPUT_COMMAND, .session = session, .data = line});
}

static int test_query(void)
{
    uint32_t user = (uint32_t)number();
    int rc = feed((struct leat_input){.kind = LEAT_INPUT_QUERY, .user = user, .data = line});
    is_unknown = false;
    return rc;
}

static int test_before(void)
{
    uint64_t deadline_ns = number(), session = number();
    return feed((struct leat_input){
        .kind = LEAT_INPUT_COMMAND, .session = session, .data = line, .deadline_ns = deadline_ns});
}

static int test_advance(void)
{
    harness.time_ns += number() * MS;
    return feed((struct leat_input){.kind = LEAT_INPUT_TIMER});
}

static int test_open(void)
{
    const char *label = word();
    fprintf(answer, " %lu", ++harness.sessions);
    return feed((struct leat_input){.kind = LEAT_INPUT_SESSION_OPEN,
                                    .session = harness.sessions,
                                    .data = label,
                                    .user = (uint32_t)number()});
}

static int test_close(void)
{
    uint64_t session = number();
    const char *how = word();
    int code = how[0] == 'o'   ? LEAT_CLOSED_BY_OPERATOR
               : how[0] == 'e' ? LEAT_CLOSED_EXPIRED
                               : LEAT_CLOSED_BY_CALLER;
    return feed(
        (struct leat_input){.kind = LEAT_INPUT_SESSION_CLOSE, .session = session, .code = code});
}

static int test_upgrade(void)
{
    return feed((struct leat_input){.kind = LEAT_INPUT_VERSION, .version = number()});
}

static int test_events(void)
{
    fputs(harness.events, answer);
    harness.events[0] = 0;
    return LEAT_OK;
}

static void run_line(void)
{
    static const struct {
        const char *name;
        int (*run)(void);
    } commands[] = {{"serve", serve},
                    {"role", role},
                    {"read", read_total},
                    {"ended", ended},
                    {"stop", stop},
                    {"open", open_caller},
                    {"call", call},
                    {"pipeline", pipeline},
                    {"together", together},
                    {"query", query},
                    {"queries", queries},
                    {"test-query", test_query},
                    {"hear", hear},
                    {"close", close_caller},
                    {"before", before},
                    {"events", events},
                    {"take", take},
                    {"take-in-group", take_in_group},
                    {"test", test},
                    {"test-before", test_before},
                    {"test-call", test_call},
                    {"test-advance", test_advance},
                    {"test-open", test_open},
                    {"test-close", test_close},
                    {"test-upgrade", test_upgrade},
                    {"test-events", test_events}};
    const char *name = word();
    char *words;
    size_t length;
    int rc = LEAT_EINVAL;
    answer = open_memstream(&words, &length);
    why[0] = 0;
    is_unknown = false;
    detail = 0;
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (strcmp(name, commands[i].name) == 0)
            rc = commands[i].run();
    }
    fclose(answer);
    if (rc >= 0)
        printf("ok%s\n", words);
    else
        printf("error %s %s %lu %s\n", leat_error_name(rc), is_unknown ? "unknown" : "no", detail,
               why);
    fflush(stdout);
    free(words);
}

int main(int argc, char **argv)
{
    char *text = NULL;
    size_t capacity = 0;
    sem_init(&serving.has_read, 0, 0);
    if (argc == 2)
        return puts("usage: tally [NAME VERSION]") < 0;
    if (argc == 3) {
        if (serve_at(NULL, argv[1], strtoull(argv[2], NULL, 10)) == LEAT_OK && ended() == LEAT_OK)
            return 0;
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    while (getline(&text, &capacity, stdin) > 0) {
        text[strcspn(text, "\n")] = 0;
        line = text;
        run_line();
    }
    free(text);
    close_caller();
    close_events();
    leat_server_close(harness.server);
    return serving.server && stop() != LEAT_OK;
}
