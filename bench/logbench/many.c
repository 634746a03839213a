/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench many: what idle logs cost. One cluster is measured with none, with a tenth of
 * --idle-logs, and with all of them. Each has taken one append.
 * Tests: tests/bench/test_members.py.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/topic.h"
#include "members.h"
#include "topics.h"

#define TOPIC_LOGS 1000u /* with its marker */
#define WAIT_NS    UINT64_C(300000000000)
#define RUNS_MAX   32u
#define VICTIM     2u /* an index */

struct outage {
    unsigned leaders; /* that the node had */
    double failover_s, restart_s;
};

struct many {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    uint32_t first_id, count; /* of the idle logs, whose ids follow each other */
    double alone_per_s, beside_per_s, replica_bytes;
    struct outage few, all;
};

static double seconds_since(uint64_t begin_ns)
{
    return (double)(leat_clock_monotonic_ns() - begin_ns) / 1e9;
}

static int attach(const struct many *many, unsigned index, struct leat_client **ret_client)
{
    const struct leat_options options = {
        .socket = many->cluster->sockets[index], .in_flight_max = 64, .attach_timeout_ns = WAIT_NS};
    int rc = leat_attach(&options, ret_client);
    return rc == LEAT_OK ? 0 : bench_fail("attaching", rc);
}

static int touch_from(const struct many *many, uint32_t first)
{
    struct leat_client *client;
    struct leat_result result;
    int rc = LEAT_OK;
    if (attach(many, 0, &client))
        return 1;
    for (uint32_t i = first; i < many->count && rc == LEAT_OK && !bench_interrupted; i++)
        rc = leat_append(client, many->first_id + i, &i, sizeof(i), LEAT_ACK_DURABLE, WAIT_NS,
                         &result);
    leat_detach(client);
    return rc == LEAT_OK ? bench_interrupted : bench_fail("appending to each log", rc);
}

static int grow_to(struct many *many, uint32_t count)
{
    uint32_t before = many->count;
    while (many->count + 2 <= count && !bench_interrupted) {
        char why[256] = "";
        struct leat_log_entry settings = {.segment_bytes = 1u << 20, .arena_bytes = 2u << 20};
        uint32_t logs = count - many->count < TOPIC_LOGS ? count - many->count : TOPIC_LOGS;
        progress(many->options, "making logs: %u of %u", many->count, count);
        (void)snprintf(settings.name, sizeof(settings.name), "idle-%u", many->count);
        int rc = leat_topic_create(many->cluster->sockets[0], &settings, logs - 1, 0, WAIT_NS, why,
                                   sizeof(why));
        if (rc != LEAT_OK)
            return bench_fail(why, rc);
        many->count += logs;
    }
    return touch_from(many, before);
}

static int measure_rate(const struct many *many, double *ret_per_s)
{
    static struct bench_result result;
    double rates[RUNS_MAX];
    unsigned runs = many->options->runs < RUNS_MAX ? many->options->runs : RUNS_MAX;
    if (members_lead(many->cluster, 1))
        return 1;
    for (unsigned i = 0; i < runs; i++) {
        int failed = load_run(many->options, many->cluster, &result);
        free(result.timeline);
        if (failed || result.errors > 0)
            return bench_fail("appending", LEAT_EUNKNOWN);
        rates[i] = (double)result.appends / result.seconds;
    }
    *ret_per_s = members_median(rates, runs);
    return 0;
}

/* Until the client's node knows a leader of each log, and not `dead_id`. Counts the victim's. */
static int await_leaders(const struct many *many, struct leat_client *client, uint32_t dead_id,
                         unsigned *ret_led)
{
    uint64_t end_ns = leat_clock_monotonic_ns() + WAIT_NS;
    *ret_led = 0;
    for (uint32_t i = 0; i < many->count;) {
        struct leat_log_info info;
        if (leat_log_info(client, many->first_id + i, &info) == LEAT_OK && info.leader_node != 0 &&
            info.leader_node != dead_id) {
            *ret_led += info.leader_node == VICTIM + 1;
            i++;
        } else if (bench_interrupted || leat_clock_monotonic_ns() > end_ns) {
            return bench_fail("waiting for leaders", LEAT_EDEADLINE);
        } else {
            (void)leat_poll(client, NULL, 0);
            usleep(2000);
        }
    }
    return 0;
}

static int measure_outage(const struct many *many, struct outage *outage)
{
    struct leat_client *client;
    unsigned led;
    progress(many->options, "killing a node with %u logs", many->count);
    if (attach(many, 0, &client))
        return 1;
    int failed = await_leaders(many, client, 0, &outage->leaders);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    topics_kill(many->cluster->pids[VICTIM]);
    many->cluster->pids[VICTIM] = 0;
    failed = failed || await_leaders(many, client, VICTIM + 1, &led);
    outage->failover_s = seconds_since(begin_ns);
    leat_detach(client);
    begin_ns = leat_clock_monotonic_ns();
    if (failed || cluster_start_node(many->cluster, VICTIM) || attach(many, VICTIM, &client))
        return 1;
    failed = await_leaders(many, client, 0, &led);
    outage->restart_s = seconds_since(begin_ns);
    leat_detach(client);
    return failed;
}

/* Of node 2, which has no clients and is never killed. */
static double memory_bytes(const struct many *many)
{
    return cluster_memory_bytes(many->cluster, 1, "VmRSS");
}

static int measure(struct many *many)
{
    many->first_id = many->cluster->log_ids[0] + 1;
    if (measure_rate(many, &many->alone_per_s))
        return 1;
    double before_bytes = memory_bytes(many);
    if (grow_to(many, many->options->idle_logs / 10) || measure_outage(many, &many->few) ||
        grow_to(many, many->options->idle_logs))
        return 1;
    many->replica_bytes = (memory_bytes(many) - before_bytes) / many->count;
    return measure_rate(many, &many->beside_per_s) || measure_outage(many, &many->all);
}

static void add_outage(cJSON *object, const char *name, const struct outage *outage)
{
    cJSON *one = cJSON_AddObjectToObject(object, name);
    cJSON_AddNumberToObject(one, "leaders", outage->leaders);
    cJSON_AddNumberToObject(one, "failover_s", outage->failover_s);
    cJSON_AddNumberToObject(one, "restart_s", outage->restart_s);
}

static void report(const struct many *many)
{
    const struct outage *few = &many->few, *all = &many->all;
    progress_clear();
    cJSON *object = run_json(many->options, "many");
    cJSON_AddNumberToObject(object, "idle_logs", many->count);
    cJSON_AddNumberToObject(object, "replica_bytes", many->replica_bytes);
    cJSON_AddNumberToObject(object, "appends_alone_per_s", many->alone_per_s);
    cJSON_AddNumberToObject(object, "appends_beside_per_s", many->beside_per_s);
    cJSON_AddNumberToObject(object, "beside_ratio", many->beside_per_s / many->alone_per_s);
    add_outage(object, "tenth", few);
    add_outage(object, "all", all);
    cJSON_AddNumberToObject(object, "failover_ratio", all->failover_s / few->failover_s);
    cJSON_AddNumberToObject(object, "restart_ratio", all->restart_s / few->restart_s);
    cJSON_AddItemToObject(object, "host", host_json(many->options));
    emit(many->options, object);
    if (many->options->json)
        return;
    printf("many    %u idle logs, %.1f KiB for each replica\n", many->count,
           many->replica_bytes / 1024);
    printf("  appends a second: %.0f alone and %.0f beside them, ratio %.2f\n", many->alone_per_s,
           many->beside_per_s, many->beside_per_s / many->alone_per_s);
    printf("  failover: %.2f s for %u leaders and %.2f s for %u, ratio %.1f\n", few->failover_s,
           few->leaders, all->failover_s, all->leaders, all->failover_s / few->failover_s);
    printf("  restart: %.2f s with a tenth of the logs and %.2f s with all, ratio %.1f\n",
           few->restart_s, all->restart_s, all->restart_s / few->restart_s);
}

int many_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    struct many many = {.options = options, .cluster = cluster};
    int failed = members_start(options, cluster) || measure(&many);
    if (!failed && !bench_interrupted)
        report(&many);
    members_stop(cluster);
    return failed;
}
