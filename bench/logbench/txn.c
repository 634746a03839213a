/* SPDX-License-Identifier: Apache-2.0
 *
 * Transactions over two logs, beside plain durable appends to the first of them. The client's node
 * leads the first log, and the next node leads the second. Both kinds run with one in flight, and
 * pipelined. Then the client's node is killed under the pipelined load, again and again.
 *
 * Tests: tests/bench/test_txn.py.
 */
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/idle.h"
#include "leat/leat.h"
#include "parts.h"

#define TXN_LOGS       2u
#define TXN_TIMEOUT_NS 60000000000u
#define TXN_WAIT_NS    10000000u
#define TXN_SLEEP_NS   50000u
#define TXN_KILL_NS    100000000u /* of load before a kill */
#define TXN_LOOK_US    1000u
#define TXN_BATCH      256u

struct txn_figures {
    struct leat_histogram latency;
    double per_s;
};

struct txn_bench {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    uint8_t *bytes;
    struct txn_figures plain_alone, plain_pipelined, alone, pipelined;
    struct leat_histogram resolved; /* after a kill */
    uint64_t undecided;             /* parts that the other nodes held at the kills */
    uint64_t errors;
};

/* ---- the logs ---- */

static int logs_create(struct bench_cluster *cluster)
{
    cluster->log_ids = calloc(TXN_LOGS, sizeof(*cluster->log_ids));
    int rc = cluster->log_ids ? LEAT_OK : LEAT_ENOMEM;
    for (unsigned i = 0; i < TXN_LOGS && rc == LEAT_OK; i++) {
        struct leat_log_entry settings = {0};
        (void)snprintf(settings.name, sizeof(settings.name), "bench-%u", i);
        rc = leat_log_create(cluster->sockets[0], &settings, TXN_TIMEOUT_NS, &cluster->log_ids[i],
                             NULL, 0);
    }
    return rc == LEAT_OK ? 0 : bench_fail("creating a log", rc);
}

/* Node 1 leads the first log and node 2 the second. A node that was killed first catches up. */
static int leaders_place(struct bench_cluster *cluster)
{
    uint64_t end_ns = leat_clock_monotonic_ns() + TXN_TIMEOUT_NS;
    cluster->leader = 0;
    for (unsigned i = 0; i < TXN_LOGS; i++) {
        uint32_t log = cluster->log_ids[i];
        while (cluster_log_number(cluster, i, log, "leader") != i + 1) {
            if (bench_interrupted || leat_clock_monotonic_ns() > end_ns)
                return bench_fail("placing the leaders", LEAT_ENOLEADER);
            (void)leat_transfer(cluster->sockets[i], log, i + 1, NULL, 0);
            usleep(5 * TXN_LOOK_US);
        }
    }
    return 0;
}

/* ---- the load ---- */

static int txns_start(const struct txn_bench *bench, struct leat_client *client, uint32_t in_flight,
                      uint64_t now_ns)
{
    int rc = LEAT_OK;
    for (unsigned n = 0; n < TXN_BATCH && rc == LEAT_OK && leat_in_flight(client) < in_flight;
         n++) {
        rc = leat_txn_begin(client);
        for (unsigned i = 0; i < TXN_LOGS && rc == LEAT_OK; i++)
            rc = leat_txn_add(client, bench->cluster->log_ids[i], bench->bytes,
                              bench->options->size_bytes);
        if (rc == LEAT_OK)
            rc = leat_txn_commit_start(client, TXN_TIMEOUT_NS, now_ns);
        leat_txn_abort(client);
    }
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

/* Keeps `in_flight` transactions going for `seconds`, and waits for results as load.c does.
 * `figures` may be NULL. */
static int txns_run(struct txn_bench *bench, struct leat_client *client, uint32_t in_flight,
                    double seconds, struct txn_figures *figures)
{
    struct leat_result results[TXN_BATCH];
    struct leat_idle idle;
    bool blocks = strcmp(place_idle(bench->options), "block") == 0;
    uint64_t began_ns = leat_clock_monotonic_ns();
    uint64_t now_ns = began_ns;
    uint64_t committed = 0;
    leat_idle_init(&idle, LEAT_IDLE_YIELD, TXN_SLEEP_NS, TXN_SLEEP_NS);
    while (!bench_interrupted &&
           ((double)(now_ns - began_ns) < seconds * 1e9 || (committed == 0 && !bench->errors))) {
        int rc = txns_start(bench, client, in_flight, leat_clock_monotonic_ns());
        if (rc != LEAT_OK)
            return bench_fail("starting a transaction", rc);
        bool waits = blocks && leat_in_flight(client) >= in_flight;
        int count = waits ? leat_wait(client, results, TXN_BATCH, TXN_WAIT_NS)
                          : leat_poll(client, results, TXN_BATCH);
        now_ns = leat_clock_monotonic_ns();
        for (int i = 0; i < count; i++) {
            committed += results[i].error == LEAT_OK;
            bench->errors += results[i].error != LEAT_OK;
            if (figures && results[i].error == LEAT_OK)
                leat_histogram_record(&figures->latency, now_ns - results[i].user);
        }
        if (!waits)
            leat_idle_step(&idle, now_ns, count > 0, 0);
    }
    if (figures)
        figures->per_s = (double)committed * 1e9 / (double)(now_ns - began_ns);
    return bench_interrupted;
}

static int client_attach(const struct txn_bench *bench, unsigned index,
                         struct leat_client **ret_client)
{
    struct leat_options attach = {.socket = bench->cluster->sockets[index]};
    while (attach.in_flight_max < 2 * TXN_LOGS * bench->options->in_flight)
        attach.in_flight_max += 4096;
    int rc = leat_attach(&attach, ret_client);
    return rc == LEAT_OK ? 0 : bench_fail("attaching", rc);
}

static int txns_measure(struct txn_bench *bench, uint32_t in_flight, struct txn_figures *figures)
{
    const struct bench_options *options = bench->options;
    struct leat_client *client = NULL;
    cpu_set_t cores;
    if (leaders_place(bench->cluster) || client_attach(bench, 0, &client) ||
        sched_getaffinity(0, sizeof(cores), &cores) != 0) {
        leat_detach(client);
        return 1;
    }
    progress(options, "transactions, %u in flight", in_flight);
    place_pin_this_thread(place_client(options, 0));
    int failed = txns_run(bench, client, in_flight, options->warm_seconds, NULL) ||
                 txns_run(bench, client, in_flight, options->seconds, figures);
    int rc = failed ? LEAT_OK : load_flush(client, TXN_TIMEOUT_NS);
    leat_detach(client);
    (void)sched_setaffinity(0, sizeof(cores), &cores); /* nodes are started from this thread */
    return rc == LEAT_OK ? failed : bench_fail("waiting for the last transactions", rc);
}

static int plain_measure(struct txn_bench *bench, uint32_t in_flight, struct txn_figures *figures)
{
    static struct bench_result result;
    struct bench_options options = *bench->options;
    options.in_flight = in_flight;
    options.logs = 1;
    if (leaders_place(bench->cluster))
        return 1;
    int failed = load_run_patiently(&options, bench->cluster, &result);
    free(result.timeline);
    figures->latency = result.latency;
    figures->per_s = (double)result.appends / result.seconds;
    bench->errors += result.errors;
    return failed;
}

/* ---- kills ---- */

/* A tail waits for the log's leader, and for the decision of every part that was prepared. */
static int resolution_await(const struct txn_bench *bench, struct leat_client *watcher)
{
    uint64_t end_ns = leat_clock_monotonic_ns() + TXN_TIMEOUT_NS;
    for (unsigned i = 0; i < TXN_LOGS;) {
        int rc = leat_tail(watcher, bench->cluster->log_ids[i], LEAT_ACK_DURABLE, NULL, NULL);
        i += rc == LEAT_OK;
        if (rc != LEAT_OK && ((rc != LEAT_ENOLEADER && rc != LEAT_EDEADLINE) || bench_interrupted ||
                              leat_clock_monotonic_ns() > end_ns))
            return bench_fail("waiting for the undecided transactions", rc);
    }
    return 0;
}

static int kill_once(struct txn_bench *bench, struct leat_client *watcher)
{
    struct bench_cluster *cluster = bench->cluster;
    struct leat_client *client = NULL;
    if (leaders_place(cluster) || client_attach(bench, 0, &client))
        return 1;
    if (txns_run(bench, client, bench->options->in_flight, TXN_KILL_NS / 1e9, NULL)) {
        leat_detach(client);
        return 1;
    }
    uint64_t killed_ns = leat_clock_monotonic_ns();
    kill(cluster->pids[0], SIGKILL);
    waitpid(cluster->pids[0], NULL, 0);
    cluster->pids[0] = 0;
    for (unsigned i = 0; i < TXN_LOGS; i++) {
        double count =
            cluster_log_number(cluster, 1, cluster->log_ids[i], "undecided_transactions");
        bench->undecided += count > 0 ? (uint64_t)count : 0;
    }
    int failed = resolution_await(bench, watcher);
    leat_histogram_record(&bench->resolved, leat_clock_monotonic_ns() - killed_ns);
    leat_detach(client); /* before its node is back, so that it sends nothing again */
    return failed || cluster_start_node(cluster, 0) || cluster_level(cluster);
}

static int kills_measure(struct txn_bench *bench)
{
    struct leat_client *watcher = NULL;
    int failed = client_attach(bench, 1, &watcher) || resolution_await(bench, watcher);
    for (unsigned run = 0; run < bench->options->runs && !failed; run++) {
        progress(bench->options, "kill %u of %u", run + 1, bench->options->runs);
        failed = kill_once(bench, watcher);
    }
    leat_detach(watcher);
    return failed;
}

/* ---- the report ---- */

static double p50_us(const struct leat_histogram *latency)
{
    return us(leat_histogram_at(latency, 0.5));
}

static void txn_report(const struct txn_bench *bench)
{
    const struct bench_options *options = bench->options;
    double latency_ratio = p50_us(&bench->alone.latency) / p50_us(&bench->plain_alone.latency);
    double rate_ratio = bench->pipelined.per_s / bench->plain_pipelined.per_s;
    double timeouts_p50 = p50_us(&bench->resolved) / (options->election_ms * 1e3);
    double timeouts_max = us(bench->resolved.max_ns) / (options->election_ms * 1e3);
    progress_clear();
    cJSON *object = run_json(options, "txn");
    add_latency(object, "append_us", &bench->plain_alone.latency);
    add_latency(object, "transaction_us", &bench->alone.latency);
    cJSON_AddNumberToObject(object, "latency_ratio", latency_ratio);
    cJSON_AddNumberToObject(object, "appends_per_s", bench->plain_pipelined.per_s);
    cJSON_AddNumberToObject(object, "transactions_per_s", bench->pipelined.per_s);
    cJSON_AddNumberToObject(object, "rate_ratio", rate_ratio);
    cJSON_AddNumberToObject(object, "runs", options->runs);
    cJSON_AddNumberToObject(object, "undecided_parts", (double)bench->undecided);
    cJSON_AddNumberToObject(object, "election_timeout_ms", options->election_ms);
    add_latency(object, "resolved_us", &bench->resolved);
    cJSON_AddNumberToObject(object, "resolved_p50_timeouts", timeouts_p50);
    cJSON_AddNumberToObject(object, "resolved_max_timeouts", timeouts_max);
    cJSON_AddNumberToObject(object, "errors", (double)bench->errors);
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (options->json)
        return;
    printf("txn  two logs with different leaders, %u nodes, parts of %u B\n"
           "  %-28s %12s %12s %7s\n",
           options->nodes, options->size_bytes, "", "append", "transaction", "ratio");
    printf("  %-28s %12.1f %12.1f %7.2f\n", "p50 us, one in flight",
           p50_us(&bench->plain_alone.latency), p50_us(&bench->alone.latency), latency_ratio);
    printf("  a second, %5u in flight    %12.0f %12.0f %7.3f\n", options->in_flight,
           bench->plain_pipelined.per_s, bench->pipelined.per_s, rate_ratio);
    printf("  %u kills of the client's node left %lu parts undecided\n"
           "  resolved after %.2f (p50) and %.2f (max) election timeouts of %u ms\n",
           options->runs, (unsigned long)bench->undecided, timeouts_p50, timeouts_max,
           options->election_ms);
    if (bench->errors > 0)
        printf("  %lu appends and transactions failed\n", (unsigned long)bench->errors);
}

int txn_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    static struct txn_bench bench;
    bench.options = options;
    bench.cluster = cluster;
    bench.bytes = calloc(1, options->size_bytes + 1);
    int failed =
        !bench.bytes || cluster_start(options, cluster) || logs_create(cluster) ||
        plain_measure(&bench, 1, &bench.plain_alone) || txns_measure(&bench, 1, &bench.alone) ||
        plain_measure(&bench, options->in_flight, &bench.plain_pipelined) ||
        txns_measure(&bench, options->in_flight, &bench.pipelined) || kills_measure(&bench);
    cluster_stop(cluster);
    free(cluster->log_ids);
    free(bench.bytes);
    if (!failed && !bench_interrupted)
        txn_report(&bench);
    return failed;
}
