/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader goes while a client at another node appends: killed, stopped, or asked to hand over.
 * How long does that client wait? Each run begins with all nodes level and ends so.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "bench.h"
#include "dataplane/clock.h"
#include "dataplane/idle.h"
#include "leat/leat.h"

#define FAILOVER_WARM_NS    300000000u
#define FAILOVER_TIMEOUT_NS 60000000000u
#define FAILOVER_SLEEP_NS   50000u
#define FAILOVER_BATCH      256u
#define FAILOVER_TRIES      10u /* per run that counts */

struct failover {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    struct bench_failover *all;
    uint64_t line_ns; /* when the time line would have begun, had there been no mending */
    unsigned leader;
    _Atomic uint64_t fault_ns; /* when it was done; 0: not yet */
    uint64_t moved_ns;         /* when the client's node knew of another leader */
    uint64_t first_ns;        /* acknowledged by then: the first that was started after the fault */
    uint64_t last_ns, gap_ns; /* of acknowledgements, until one of another leader */
    bool over;
    /* Not counted: leadership moved before the fault, nothing was acknowledged by then (a gap
     * without a beginning), or the transfer was refused before it began. */
    _Atomic bool spoiled;
    _Atomic bool stayed; /* the transfer began, held appends up, and failed */
    uint8_t *bytes;
};

static void failover_transfer(struct failover *run)
{
    int rc = leat_transfer(run->cluster->sockets[run->leader], BENCH_LOG, 0, NULL, 0);
    if (rc == LEAT_EINVAL)
        run->spoiled = true; /* no follower is ready: another time */
    else if (rc != LEAT_OK)
        run->stayed = true;
}

/* Beside the client: a transfer waits for its answer. */
static void *failover_fault(void *context)
{
    struct failover *run = context;
    pid_t pid = run->cluster->pids[run->leader];
    run->fault_ns = leat_clock_monotonic_ns();
    if (run->options->fault == BENCH_KILL)
        kill(pid, SIGKILL);
    else if (run->options->fault == BENCH_PAUSE)
        kill(pid, SIGSTOP);
    else
        failover_transfer(run);
    return NULL;
}

/* Adds `seen` to the time line, at `now_ns`. */
static void failover_note(struct failover *run, uint64_t now_ns, struct bench_interval seen)
{
    uint64_t at = (now_ns - run->line_ns) / BENCH_INTERVAL_NS;
    if (at >= BENCH_FAILOVER_INTERVALS)
        return;
    struct bench_interval *interval = &run->all->timeline[at];
    interval->appends += seen.appends;
    interval->marks |= seen.marks;
    if (interval->max_ns < seen.max_ns)
        interval->max_ns = seen.max_ns;
    run->all->interval_count = (unsigned)at; /* that are whole: the next try goes on in this one */
}

static void failover_take(struct failover *run, const struct leat_result *result, uint64_t now_ns)
{
    uint64_t fault_ns = atomic_load(&run->fault_ns);
    if (result->error != LEAT_OK) {
        run->all->errors++;
        return;
    }
    failover_note(run, now_ns,
                  (struct bench_interval){.appends = 1, .max_ns = now_ns - result->user});
    if (fault_ns != 0 && !run->over && run->last_ns != 0 && now_ns - run->last_ns > run->gap_ns)
        run->gap_ns = now_ns - run->last_ns;
    run->last_ns = now_ns;
    /* one that the old leader still acknowledged came before anybody knew of another */
    if (run->moved_ns != 0 && run->first_ns == 0 && result->user > fault_ns)
        run->first_ns = now_ns;
    run->over |= run->moved_ns != 0 && result->user > run->moved_ns;
}

static void failover_look(struct failover *run, struct leat_client *client)
{
    struct leat_log_info info;
    if (run->moved_ns == 0 && atomic_load(&run->fault_ns) != 0 &&
        leat_log_info(client, BENCH_LOG, &info) == LEAT_OK && info.leader_node != 0 &&
        info.leader_node != run->leader + 1) {
        run->moved_ns = leat_clock_monotonic_ns();
        failover_note(run, run->moved_ns, (struct bench_interval){.marks = BENCH_MARK_ELECTION});
    }
}

static int failover_start(struct failover *run, struct leat_client *client)
{
    const struct bench_options *options = run->options;
    enum leat_ack ack = options->replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    uint64_t sequence;
    while (leat_in_flight(client) < options->in_flight) {
        int rc = leat_append_start(client, BENCH_LOG, run->bytes, options->size_bytes, ack,
                                   FAILOVER_TIMEOUT_NS, leat_clock_monotonic_ns(), &sequence);
        if (rc != LEAT_OK)
            return rc == LEAT_EAGAIN ? LEAT_OK : rc;
    }
    return LEAT_OK;
}

/* Appends until end_ns; or, where that is 0, until one that was started under another leader is
 * acknowledged. */
static int failover_append(struct failover *run, struct leat_client *client, uint64_t end_ns)
{
    struct leat_result results[FAILOVER_BATCH];
    struct leat_idle idle;
    uint64_t begin_ns = leat_clock_monotonic_ns(), now_ns = begin_ns;
    leat_idle_init(&idle, LEAT_IDLE_YIELD, FAILOVER_SLEEP_NS, FAILOVER_SLEEP_NS);
    while (end_ns ? now_ns < end_ns : !run->over && !run->spoiled && !run->stayed) {
        int rc = failover_start(run, client);
        if (rc != LEAT_OK || bench_interrupted)
            return rc;
        int count = leat_poll(client, results, FAILOVER_BATCH);
        failover_look(run, client);
        now_ns = leat_clock_monotonic_ns();
        for (int i = 0; i < count; i++)
            failover_take(run, &results[i], now_ns);
        failover_note(
            run, now_ns,
            (struct bench_interval){.max_ns = now_ns - (run->last_ns ? run->last_ns : begin_ns)});
        if (now_ns - begin_ns > FAILOVER_TIMEOUT_NS)
            return LEAT_EDEADLINE;
        leat_idle_step(&idle, now_ns, count > 0, 0);
    }
    return LEAT_OK;
}

static int failover_load(struct failover *run, struct leat_client *client)
{
    pthread_t thread;
    uint64_t begin_ns = leat_clock_monotonic_ns();
    run->line_ns = begin_ns - (uint64_t)run->all->interval_count * BENCH_INTERVAL_NS;
    int rc = failover_append(run, client, begin_ns + FAILOVER_WARM_NS);
    struct leat_log_info info;
    run->spoiled = rc == LEAT_OK && (leat_log_info(client, BENCH_LOG, &info) != LEAT_OK ||
                                     info.leader_node != run->leader + 1 || run->last_ns == 0);
    if (run->spoiled)
        return load_flush(client, FAILOVER_TIMEOUT_NS);
    if (rc != LEAT_OK || pthread_create(&thread, NULL, failover_fault, run) != 0)
        return rc ? rc : LEAT_ENOMEM;
    rc = failover_append(run, client, 0);
    uint64_t intervals = (leat_clock_monotonic_ns() - begin_ns) / BENCH_INTERVAL_NS + 2;
    if (rc == LEAT_OK) /* a whole one under the new leader */
        rc = failover_append(run, client, begin_ns + intervals * BENCH_INTERVAL_NS);
    pthread_join(thread, NULL);
    return rc == LEAT_OK ? load_flush(client, FAILOVER_TIMEOUT_NS) : rc;
}

static int failover_mend(struct failover *run)
{
    pid_t *pid = &run->cluster->pids[run->leader];
    if (run->options->fault == BENCH_PAUSE)
        kill(*pid, SIGCONT);
    if (bench_interrupted)
        return 1;
    if (run->options->fault == BENCH_KILL && run->fault_ns != 0) {
        waitpid(*pid, NULL, 0);
        *pid = 0;
        if (cluster_start_node(run->cluster, run->leader))
            return 1;
    }
    return cluster_level(run->cluster);
}

static int failover_once(struct failover *run)
{
    unsigned home = (run->leader + 1) % run->cluster->count;
    struct leat_options attach = {.socket = run->cluster->sockets[home]};
    struct leat_client *client;
    int rc = leat_attach(&attach, &client);
    if (rc == LEAT_OK) {
        rc = failover_load(run, client);
        leat_detach(client);
    }
    int failed = failover_mend(run);
    if (rc != LEAT_OK && !bench_interrupted)
        fprintf(stderr, "logbench: %s\n", leat_error_text(rc));
    return rc != LEAT_OK || failed;
}

int failover_run(const struct bench_options *options, struct bench_cluster *cluster,
                 struct bench_failover *ret_failover)
{
    uint8_t *bytes = calloc(1, options->size_bytes + 1);
    int failed = bytes == NULL || cluster_level(cluster);
    memset(ret_failover, 0, sizeof(*ret_failover));
    for (unsigned tries = 0; ret_failover->runs < options->runs && !failed; tries++) {
        struct failover run = {.options = options,
                               .cluster = cluster,
                               .all = ret_failover,
                               .leader = cluster->leader,
                               .bytes = bytes};
        progress(options, "run %u of %u", ret_failover->runs + 1, options->runs);
        failed = failover_once(&run);
        if (failed || bench_interrupted || tries > FAILOVER_TRIES * options->runs)
            break;
        ret_failover->spoiled += run.spoiled;
        if (run.spoiled)
            continue;
        if (options->fault != BENCH_TRANSFER)
            leat_histogram_record(&ret_failover->first, run.first_ns - run.fault_ns);
        leat_histogram_record(&ret_failover->gap, run.gap_ns);
        ret_failover->stayed += run.stayed;
        ret_failover->runs++;
    }
    free(bytes);
    if (!failed && !bench_interrupted && ret_failover->runs < options->runs) {
        fprintf(stderr, "logbench: leadership moves by itself too often here: %u of %u runs\n",
                ret_failover->runs, options->runs);
        failed = 1;
    }
    return failed;
}
