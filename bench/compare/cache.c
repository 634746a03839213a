/* SPDX-License-Identifier: Apache-2.0
 *
 * The load client of Redis and leat-kv. The modes:
 *
 *   set          each of 50 connections sends its share of the window as one pipeline of SET
 *   script       each of 50 connections takes its own lock by a script, and releases it by another
 *   MODE-wait    the same, and WAIT 1 follows each pipeline or script
 *   lock         one connection takes a lock and releases it
 */
#include <hiredis/hiredis.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/endpoint.h"
#include "load.h"

#define CONNECTIONS  50u
#define PIPELINE_MAX 1024u
#define KEYS         100000u
#define POLL_MS      10

struct connection {
    redisContext *context;
    uint32_t sets, replies_left;
    bool has_failed, holds_lock;
    uint64_t stamps[PIPELINE_MAX];
};

static struct load_options options;
static struct connection connections[CONNECTIONS];
static bool waits, runs_scripts;
static char *value;

static const char *const scripts[] = {
    "return redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', 600000) and 1 or 0",
    "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"};
static char script_names[2][41];

static _Noreturn void die(const char *why)
{
    (void)fprintf(stderr, "cache: %s: %s\n", options.address, why);
    exit(1);
}

static redisContext *connect_one(void)
{
    struct leat_endpoint server;
    if (!leat_parse_server(options.address, 0, &server))
        die("expected HOST:PORT");
    redisContext *context = redisConnect(server.host, server.port);
    if (!context || context->err)
        die(context ? context->errstr : "out of memory");
    return context;
}

/* Frees the reply. Returns 0 for anything but a number. */
static long long number_of(redisReply *reply)
{
    long long number = reply && reply->type == REDIS_REPLY_INTEGER ? reply->integer : 0;
    freeReplyObject(reply);
    return number;
}

static void run_locks(void)
{
    redisContext *context = connect_one();
    while (!load_is_over()) {
        uint64_t stamp = load_start();
        long long token = number_of(redisCommand(context, "LEAT.LOCK bench 600000"));
        load_end(stamp, token > 0 &&
                            number_of(redisCommand(context, "LEAT.UNLOCK bench %lld", token)) == 1);
    }
}

static void scripts_load(redisContext *context)
{
    for (unsigned i = 0; i < 2; i++) {
        redisReply *reply = redisCommand(context, "SCRIPT LOAD %s", scripts[i]);
        if (!reply || reply->type != REDIS_REPLY_STRING)
            die("SCRIPT LOAD failed");
        (void)snprintf(script_names[i], sizeof(script_names[i]), "%s", reply->str);
        freeReplyObject(reply);
    }
}

/* Both scripts together count as one request. Returns the number of commands. */
static uint32_t script_append(struct connection *connection)
{
    if (!connection->holds_lock) {
        connection->sets = load_may_start();
        connection->has_failed = false;
        if (connection->sets == 0)
            return 0;
        connection->stamps[0] = load_start();
    }
    redisAppendCommand(connection->context, "EVALSHA %s 1 lock:%d %b",
                       script_names[connection->holds_lock], (int)(connection - connections), value,
                       (size_t)options.size_bytes);
    connection->holds_lock = !connection->holds_lock;
    return 1;
}

static uint32_t sets_append(struct connection *connection)
{
    static uint32_t key;
    connection->sets = 0;
    connection->has_failed = false;
    while (connection->sets < options.in_flight / CONNECTIONS && load_may_start()) {
        char name[24];
        key = (key + 7919) % KEYS;
        const char *words[] = {"SET", name, value};
        const size_t sizes[] = {3, (size_t)snprintf(name, sizeof(name), "key:%u", key),
                                options.size_bytes};
        connection->stamps[connection->sets++] = load_start();
        redisAppendCommandArgv(connection->context, 3, words, sizes);
    }
    return connection->sets;
}

static void pipeline_send(struct connection *connection)
{
    connection->replies_left = runs_scripts ? script_append(connection) : sets_append(connection);
    if (waits && connection->replies_left > 0) {
        redisAppendCommand(connection->context, "WAIT 1 10000");
        connection->replies_left++;
    }
    for (int is_done = 0; !is_done;) {
        if (redisBufferWrite(connection->context, &is_done) != REDIS_OK)
            die(connection->context->errstr);
    }
}

/* True: the pipeline has ended. */
static bool pipeline_receive(struct connection *connection)
{
    void *next = NULL;
    if (redisBufferRead(connection->context) != REDIS_OK)
        die(connection->context->errstr);
    while (redisGetReplyFromReader(connection->context, &next) == REDIS_OK && next) {
        const redisReply *reply = next;
        connection->has_failed |= reply->type == REDIS_REPLY_INTEGER
                                      ? reply->integer < 1
                                      : reply->type != REDIS_REPLY_STATUS;
        connection->replies_left--;
        freeReplyObject(next);
    }
    bool has_ended = connection->replies_left == 0 && !connection->holds_lock;
    for (uint32_t i = 0; has_ended && i < connection->sets; i++)
        load_end(connection->stamps[i], !connection->has_failed);
    return connection->replies_left == 0;
}

static void run_pipelines(void)
{
    struct pollfd polls[CONNECTIONS];
    value = calloc(1, options.size_bytes);
    if (!value || options.in_flight < CONNECTIONS || options.in_flight > CONNECTIONS * PIPELINE_MAX)
        die("expected --inflight from 50 to 51200");
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        connections[i].context = connect_one();
        if (runs_scripts && i == 0)
            scripts_load(connections[i].context);
        polls[i] = (struct pollfd){.fd = connections[i].context->fd, .events = POLLIN};
        pipeline_send(&connections[i]);
    }
    while (!load_is_over()) {
        int ready = poll(polls, CONNECTIONS, POLL_MS);
        for (unsigned i = 0; i < CONNECTIONS && ready > 0; i++) {
            if (polls[i].revents && pipeline_receive(&connections[i]))
                pipeline_send(&connections[i]);
        }
    }
    free(value);
}

int main(int argc, char **argv)
{
    load_begin(argc, argv, &options);
    waits = strstr(options.mode, "-wait") != NULL;
    runs_scripts = strncmp(options.mode, "script", strlen("script")) == 0;
    if (strcmp(options.mode, "lock") == 0)
        run_locks();
    else
        run_pipelines();
    return load_report();
}
