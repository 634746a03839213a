/* SPDX-License-Identifier: Apache-2.0
 *
 * What a large cluster costs. `grow` measures one log on three nodes, adds idle nodes and measures
 * it again; each run has a new cluster. `idle` measures the traffic, CPU time and memory of nodes
 * that hold many logs without clients.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cpu.h"
#include "dataplane/clock.h"
#include "leat/leat.h"
#include "members.h"
#include "parts.h"

#define IDLE_CREATE_NS 60000000000u
#define MIB            1048576.0

/* ---- grow ---- */

static int grow_rate(const struct bench_options *options, const struct bench_cluster *cluster,
                     double *ret_rate, uint64_t *errors)
{
    static const uint32_t founders[] = {1, 2, 3};
    static struct bench_result result;
    if (members_await(cluster, 0, founders, 10000) || members_lead(cluster, 1))
        return 1;
    int failed = load_run(options, cluster, &result);
    free(result.timeline);
    *ret_rate = (double)result.appends / result.seconds;
    *errors += result.errors;
    return failed;
}

static void grow_report(const struct bench_options *options, double *small, double *large,
                        double *ratios, uint64_t errors)
{
    unsigned runs = options->runs;
    double before = members_median(small, runs), after = members_median(large, runs);
    double ratio = members_median(ratios, runs);
    progress_clear();
    cJSON *object = run_json(options, "grow");
    cJSON_AddNumberToObject(object, "runs", runs);
    cJSON_AddNumberToObject(object, "errors", (double)errors);
    cJSON_AddNumberToObject(object, "three_nodes_appends_per_s", before);
    cJSON_AddNumberToObject(object, "appends_per_s", after);
    cJSON_AddNumberToObject(object, "ratio", ratio);
    cJSON_AddItemToObject(object, "ratios", cJSON_CreateDoubleArray(ratios, (int)runs));
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (options->json)
        return;
    printf("grow  a log of 3 replicas, %s, %u B, %u in flight, medians of %u runs\n"
           "  in a cluster of  3 nodes  %10.0f appends/s\n"
           "  in a cluster of %2u nodes  %10.0f appends/s\n"
           "  ratio                     %10.2f (%.2f to %.2f)\n",
           options->replicated ? "replicated" : "durable", options->size_bytes, options->in_flight,
           runs, before, options->nodes, after, ratio, ratios[0], ratios[runs - 1]);
    if (errors > 0)
        printf("  %lu appends failed\n", (unsigned long)errors);
}

int grow_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    uint64_t errors = 0;
    double *small = calloc(3 * (size_t)options->runs, sizeof(*small));
    if (!small)
        return 1;
    double *large = small + options->runs, *ratios = large + options->runs;
    int failed = 0;
    for (unsigned run = 0; run < options->runs && !failed; run++) {
        failed = members_start(options, cluster) ||
                 grow_rate(options, cluster, &small[run], &errors) ||
                 members_grow(options, cluster, options->nodes) ||
                 grow_rate(options, cluster, &large[run], &errors) || bench_interrupted;
        members_stop(cluster);
        ratios[run] = failed ? 0 : large[run] / small[run];
    }
    if (!failed)
        grow_report(options, small, large, ratios, errors);
    free(small);
    return failed;
}

/* ---- idle ---- */

/* Sums over all nodes. */
struct idle_totals {
    double datagrams, messages, bytes, cpu_seconds, private_bytes, shared_bytes, replicas;
    double elections;
    uint64_t at_ns;
};

static double json_number(const cJSON *object, const char *part, const char *name)
{
    return cJSON_GetNumberValue(cJSON_GetObjectItem(cJSON_GetObjectItem(object, part), name));
}

static int idle_look(const struct bench_cluster *cluster, struct idle_totals *ret_totals)
{
    struct idle_totals totals = {.at_ns = leat_clock_monotonic_ns()};
    for (unsigned i = 0; i < cluster->count; i++) {
        cJSON *status = cluster_status(cluster, i), *log;
        if (!status) {
            fprintf(stderr, "logbench: node %u does not answer\n", i + 1);
            return 1;
        }
        totals.datagrams += json_number(status, "port", "tx_packets");
        totals.messages +=
            json_number(status, "port", "tx_packets") + json_number(status, "port", "tx_bundled");
        totals.bytes += json_number(status, "port", "tx_bytes");
        cJSON_ArrayForEach(log, cJSON_GetObjectItem(status, "logs"))
        {
            totals.replicas++;
            totals.elections += json_number(log, "counters", "elections");
        }
        cJSON_Delete(status);
        totals.cpu_seconds += cpu_seconds_of(cluster->pids[i]);
        totals.private_bytes += cluster_memory_bytes(cluster, i, "RssAnon");
        totals.shared_bytes += cluster_memory_bytes(cluster, i, "RssShmem");
    }
    /* the nodes are asked one after the other */
    totals.at_ns += (leat_clock_monotonic_ns() - totals.at_ns) / 2;
    *ret_totals = totals;
    return 0;
}

static int idle_make_logs(const struct bench_options *options, const struct bench_cluster *cluster)
{
    for (uint32_t made = 1; made < options->logs && !bench_interrupted; made++) {
        char why[256] = "";
        uint32_t log_id;
        struct leat_log_entry settings = {.segment_bytes = LEAT_SEGMENT_BYTES_MIN};
        snprintf(settings.name, sizeof(settings.name), "bench-%u", made);
        progress(options, "making log %u of %u", made + 1, options->logs);
        int rc = leat_log_create_replicas(cluster->sockets[0], &settings, MEMBERS_REPLICAS,
                                          IDLE_CREATE_NS, &log_id, why, sizeof(why));
        if (rc != LEAT_OK) {
            fprintf(stderr, "logbench: log %s: %s %s\n", settings.name, leat_error_text(rc), why);
            return 1;
        }
    }
    return members_settle(options, cluster);
}

static void idle_report(const struct bench_options *options, const struct idle_totals *first,
                        const struct idle_totals *last)
{
    double nodes = options->nodes,
           node_seconds = nodes * (double)(last->at_ns - first->at_ns) / 1e9;
    const struct {
        const char *field, *text;
        double value;
    } rows[] = {
        {"copies", "replicas and mirrors", last->replicas / nodes},
        {"messages_per_s", "messages sent a second",
         (last->messages - first->messages) / node_seconds},
        {"datagrams_per_s", "datagrams sent a second",
         (last->datagrams - first->datagrams) / node_seconds},
        {"payload_bytes_per_s", "their UDP payload, bytes a second",
         (last->bytes - first->bytes) / node_seconds},
        {"cpu_percent", "CPU time, percent of a core",
         100 * (last->cpu_seconds - first->cpu_seconds) / node_seconds},
        {"private_mib", "resident private memory, MiB", last->private_bytes / nodes / MIB},
        {"shared_mib", "resident arenas, MiB", last->shared_bytes / nodes / MIB},
        {"elections", "elections", (last->elections - first->elections) / nodes},
    };
    progress_clear();
    cJSON *object = run_json(options, "idle");
    if (!options->json)
        printf("idle  %u nodes, %u logs of 3 replicas, %s profile; the mean of a node\n",
               options->nodes, options->logs, options->profile);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        cJSON_AddNumberToObject(object, rows[i].field, rows[i].value);
        if (!options->json)
            printf("  %-36s %10.1f\n", rows[i].text, rows[i].value);
    }
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
}

int idle_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    struct idle_totals first, last;
    int failed = members_start(options, cluster) ||
                 members_grow(options, cluster, options->nodes) ||
                 idle_make_logs(options, cluster) || idle_look(cluster, &first);
    if (!failed)
        load_sleep_until(options, leat_clock_monotonic_ns() + (uint64_t)(options->seconds * 1e9),
                         "measuring");
    failed = failed || bench_interrupted || idle_look(cluster, &last);
    members_stop(cluster);
    if (!failed)
        idle_report(options, &first, &last);
    return failed;
}
