/* SPDX-License-Identifier: Apache-2.0
 *
 * Counts the work of leat-kv's commands. The scripts' steps and results are those of release 0.4.0.
 * They must never change within a version of the keyspace, or replicas would differ.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "commands/commands.h"

#define RUN(code, ...) run(code, (const char *[]){__VA_ARGS__, NULL})
/* Lua gives all these texts the same hash. */
#define JOB "local function job(i) return string.format('%05d', i) .. ('x'):rep(251) end "

static struct store *store;
static struct reply reply;
static uint64_t steps, comparisons; /* of the last command */
static bool has_failed;

int __real_memcmp(const void *left, const void *right, size_t bytes);
int __wrap_memcmp(const void *left, const void *right, size_t bytes);

__attribute__((used)) int __wrap_memcmp(const void *left, const void *right, size_t bytes)
{
    comparisons++;
    return __real_memcmp(left, right, bytes);
}

static void run(enum code code, const char **words)
{
    struct text arguments[8];
    struct call call = {
        .store = store, .reply = &reply, .code = code, .arguments = arguments, .is_logged = true};
    for (; words[call.count]; call.count++)
        arguments[call.count] = text_of(words[call.count]);
    reply.buffer.length = store->steps = comparisons = 0;
    command_run(&call);
    steps = store->steps;
}

static void expect(const char *what, const char *wanted, bool holds)
{
    holds &= text_is((struct text){reply.buffer.bytes, reply.buffer.length}, wanted);
    has_failed |= !holds;
    printf("%s %s: %" PRIu64 " steps, %" PRIu64 " comparisons, %.*s", holds ? "ok" : "FAILED", what,
           steps, comparisons, (int)reply.buffer.length, reply.buffer.bytes);
}

static void sets_check(void)
{
    RUN(CODE_EVAL, "for i = 1, 2000 do redis.call('sadd', 'large', i) end", "0");
    RUN(CODE_SADD, "small", "7", "x");
    RUN(CODE_SINTER, "large", "large", "small");
    expect("SINTER", "*1\r\n$1\r\n7\r\n", steps < 2000);
    RUN(CODE_SINTERSTORE, "to", "large", "none", "small");
    expect("SINTERSTORE", ":0\r\n", steps < 2000);
    RUN(CODE_SDIFFSTORE, "to", "large", "small", "none");
    expect("SDIFFSTORE", ":1999\r\n", steps < 2000);
    RUN(CODE_SUNIONSTORE, "to", "small", "large");
    expect("SUNIONSTORE", ":2001\r\n", steps < 2000);
    RUN(CODE_EVAL,
        "return #redis.call('sinter', 'large', 'small') + #redis.call('sdiff', 'large', 'small') + "
        "#redis.call('sunion', 'small', 'large')",
        "0");
    expect("sets in a script", ":4001\r\n", steps == 739397);
}

static void strings_check(void)
{
    RUN(CODE_EVAL,
        JOB "local jobs = {} for i = 1, 4000 do jobs[i] = job(i) end "
            "for i = 1, 4000 do assert(jobs[i] == job(i)) end return #jobs",
        "0");
    expect("similar strings", ":4000\r\n", steps == 975827 && comparisons < 100000);
    /* The order of `seen` shows the strings' hashes, and the addresses that collections free. */
    RUN(CODE_EVAL,
        JOB "local kept, seen, sum = {}, {}, 0 for i = 1, 30000 do "
            "  kept[i % 700] = job(i * i % 1999) kept[-(i % 3000)] = ('y'):rep(30) .. i "
            "  if i % 50 == 0 then seen[{}] = i seen[job(i % 1999)] = i end end "
            "for _, i in pairs(seen) do sum = (sum * 31 + i) % 1000000007 end return sum",
        "0");
    expect("similar strings and collections", ":465423007\r\n", steps == 4502203);
    RUN(CODE_EVAL,
        JOB "local jobs = {} for i = 1, 99 do jobs[i] = job(i) end "
            "while true do jobs[#jobs + 1] = ('z'):rep(1e6) .. #jobs end",
        "0");
    RUN(CODE_EVAL, JOB "return #job(5)", "0");
    expect("a script after one that met a limit", ":256\r\n", true);
}

int main(void)
{
    store = store_new();
    LEAT_ASSERT(store);
    RUN(CODE_UPGRADE, "3", "a secret of 16 B");
    sets_check();
    strings_check();
    gateway_buffer_release(&reply.buffer);
    store_free(store);
    return has_failed;
}
