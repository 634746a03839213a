/* SPDX-License-Identifier: Apache-2.0
 *
 * A child process compacts one partition, with leat-keeper's memory and priority. It first does so
 * alone and at full speed. It then does so beside appends to the default log, and rests as the
 * keeper does (topics.h).
 */
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "topics.h"

#define TOPIC          "bench-table"
#define VALUES_PER_KEY 2u
#define BATCH_BYTES    (32u << 10)
#define KEYED_BYTES    32u /* beside the value, at most */
#define NICENESS       10

static int results_take(struct leat_client *client)
{
    struct leat_result results[64];
    int count = leat_wait(client, results, 64, TOPICS_TIMEOUT_NS);
    for (int i = 0; i < count; i++) {
        if (results[i].error != LEAT_OK)
            return results[i].error;
    }
    return count < 0 ? count : LEAT_OK;
}

/* Appends the records with the numbers below `count`. */
static int fill(const struct bench_options *options, struct leat_client *client, uint32_t log,
                uint64_t count)
{
    uint32_t most = BATCH_BYTES / (KEYED_BYTES + options->size_bytes) + 1;
    uint64_t key = 0;
    void *value = calloc(1, options->size_bytes + 1);
    const struct leat_message message = {.key = &key,
                                         .key_length = sizeof(key),
                                         .value = value,
                                         .value_length = options->size_bytes};
    int rc = value ? LEAT_OK : LEAT_ENOMEM;
    for (uint64_t number = 0; number < count && rc == LEAT_OK && !bench_interrupted;) {
        rc =
            leat_batch_begin(client, log, most, (size_t)most * (KEYED_BYTES + options->size_bytes));
        for (uint32_t i = 0; i < most && number < count && rc == LEAT_OK; i++) {
            key = number++ % options->keys;
            rc = leat_batch_add_message(client, &message);
        }
        if (rc == LEAT_OK)
            rc = leat_batch_commit(client, LEAT_ACK_DURABLE, TOPICS_TIMEOUT_NS, 0, NULL);
        else if (rc == LEAT_EAGAIN)
            rc = leat_in_flight(client) > 0 ? results_take(client) : LEAT_OK;
    }
    while (rc == LEAT_OK && leat_in_flight(client) > 0)
        rc = results_take(client);
    free(value);
    return rc;
}

/* With `ready`, it writes a byte there and goes on for ever. One new record rewrites the image. */
static int keeper_main(const struct bench_options *options, const char *socket, int ready)
{
    struct leat_compaction run = {.size = sizeof(run),
                                  .flags = ready >= 0 ? LEAT_COMPACT_GENTLY : 0};
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    int rc = topics_open(socket, TOPIC, &client, &topic);
    if (ready >= 0 && write(ready, "", 1) != 1)
        return 1;
    while (rc >= 0) {
        rc = ready >= 0 ? fill(options, client, leat_topic_log(topic, 0), 1) : LEAT_OK;
        if (rc == LEAT_OK)
            rc = leat_topic_compact(topic, 0, &run, TOPICS_TIMEOUT_NS);
        if (rc >= 0 && ready < 0 && run.due_records == 0)
            return run.kept_records != options->keys && bench_fail("compacting", LEAT_ECORRUPT);
    }
    return bench_fail("compacting", rc);
}

static int table_fill(const struct bench_options *options, const char *socket, double *ret_bytes)
{
    struct leat_topic_info info;
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    uint64_t position = 0, offset = 0;
    leat_topic_info_init(&info, sizeof(info));
    memcpy(info.name, TOPIC, sizeof(TOPIC));
    info.partitions = 1;
    info.flags = LEAT_TOPIC_COMPACTED;
    info.compact_lag_ns = 0;
    progress(options, "appending %u keys", options->keys);
    int rc = leat_topic_define(socket, &info, TOPICS_TIMEOUT_NS, NULL, 0);
    if (rc == LEAT_OK)
        rc = topics_open(socket, TOPIC, &client, &topic);
    if (rc == LEAT_OK)
        rc = fill(options, client, leat_topic_log(topic, 0),
                  (uint64_t)VALUES_PER_KEY * options->keys);
    if (rc == LEAT_OK)
        rc = leat_tail(client, leat_topic_log(topic, 0), LEAT_ACK_DURABLE, &position, &offset);
    *ret_bytes = (double)position;
    leat_topic_close(topic);
    leat_detach(client);
    return rc != LEAT_OK ? bench_fail("filling a topic", rc) : bench_interrupted;
}

static int alone_measure(const struct bench_options *options, const char *socket,
                         struct compact_figures *figures)
{
    struct rusage usage;
    int status = 0;
    progress(options, "compacting");
    uint64_t began_ns = leat_clock_monotonic_ns();
    pid_t child = topics_fork();
    if (child == 0)
        _exit(keeper_main(options, socket, -1));
    if (child < 0 || wait4(child, &status, 0, &usage) != child) {
        topics_kill(child);
        return 1;
    }
    figures->seconds = (double)(leat_clock_monotonic_ns() - began_ns) / 1e9;
    figures->resident_bytes = 1024.0 * (double)usage.ru_maxrss;
    return status != 0;
}

static int appends_measure(const struct bench_options *options, const struct bench_cluster *cluster,
                           double *ret_per_s)
{
    static struct bench_result result;
    int failed = load_run_patiently(options, cluster, &result);
    free(result.timeline);
    *ret_per_s = (double)result.appends / result.seconds;
    return failed || (result.errors > 0 && bench_fail("appending", LEAT_EDEADLINE));
}

static int beside_measure(const struct bench_options *options, const struct bench_cluster *cluster,
                          double *ret_per_s)
{
    int ready[2];
    char byte;
    if (pipe(ready) != 0)
        return bench_fail("making a pipe", LEAT_ESYSTEM);
    pid_t child = topics_fork();
    if (child == 0)
        _exit(keeper_main(options, cluster->sockets[0], ready[1]));
    (void)close(ready[1]);
    int failed = read(ready[0], &byte, 1) != 1 || appends_measure(options, cluster, ret_per_s);
    (void)close(ready[0]);
    if (child > 0 && waitpid(child, NULL, WNOHANG) == child)
        return 1; /* it has said why */
    topics_kill(child);
    return failed;
}

int compact_measure(const struct bench_options *options, struct bench_cluster *cluster,
                    struct compact_figures *ret_figures)
{
    const char *socket = cluster->sockets[0];
    return table_fill(options, socket, &ret_figures->log_bytes) ||
           alone_measure(options, socket, ret_figures) ||
           appends_measure(options, cluster, &ret_figures->appends_alone_per_s) ||
           beside_measure(options, cluster, &ret_figures->appends_beside_per_s);
}
