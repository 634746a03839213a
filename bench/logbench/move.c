/* SPDX-License-Identifier: Apache-2.0
 *
 * The longest gap between acknowledgements while a log moves. The log is on nodes 2, 3 and one of
 * 1 and 4. The client appends at node 2 all the time. Each run measures three windows:
 *
 *   transfer     leadership goes from node 3 to the replica that will leave
 *   move         that replica, the leader, moves to the free node; this includes a transfer
 *   undisturbed  nothing happens for as long as the move took
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/leat.h"
#include "members.h"
#include "parts.h"

#define MOVE_HOME       1u /* the index of the client's node */
#define MOVE_TIMEOUT_NS 60000000000u
#define MOVE_BATCH      256u
#define MOVE_LOOK_US    20000u
#define MOVE_REST_US    300000u /* before each window; also ends the idle mirror of the last run */
#define MOVE_AFTER_US   20000u  /* of each window, behind its event */

enum { TRANSFER, MOVE, UNDISTURBED, DURATION, FIGURES };

struct move {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    atomic_bool stop, failed;
    _Atomic uint64_t gap_ns;          /* the client raises it; the main thread takes it */
    _Atomic uint64_t acknowledged_ns; /* the newest */
    uint64_t errors;
    struct leat_histogram figures[FIGURES];
};

/* ---- the client's thread ---- */

static void move_take(struct move *move, const struct leat_result *results, int count)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    int good = 0;
    for (int i = 0; i < count; i++)
        good += results[i].error == LEAT_OK;
    move->errors += (uint64_t)(count - good);
    if (good == 0)
        return;
    uint64_t gap_ns = now_ns - move->acknowledged_ns, longest_ns = move->gap_ns;
    while (gap_ns > longest_ns && !atomic_compare_exchange_weak(&move->gap_ns, &longest_ns, gap_ns))
        ;
    move->acknowledged_ns = now_ns;
}

static int move_append(struct move *move, struct leat_client *client, const uint8_t *bytes)
{
    const struct bench_options *options = move->options;
    enum leat_ack ack = options->replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    struct leat_result results[MOVE_BATCH];
    uint64_t sequence;
    while (!move->stop && !bench_interrupted) {
        int rc = LEAT_OK;
        while (rc == LEAT_OK && leat_in_flight(client) < options->in_flight)
            rc = leat_append_start(client, move->cluster->log_ids[0], bytes, options->size_bytes,
                                   ack, MOVE_TIMEOUT_NS, 0, &sequence);
        if (rc != LEAT_OK && rc != LEAT_EAGAIN)
            return rc;
        int count = leat_wait(client, results, MOVE_BATCH, BENCH_LOOK_NS);
        if (count < 0 && count != LEAT_EDEADLINE)
            return count;
        move_take(move, results, count > 0 ? count : 0);
    }
    return load_flush(client, MOVE_TIMEOUT_NS);
}

static void *move_client(void *context)
{
    struct move *move = context;
    struct leat_options attach = {.socket = move->cluster->sockets[MOVE_HOME]};
    struct leat_client *client;
    uint8_t *bytes = calloc(1, move->options->size_bytes + 1);
    int rc = bytes ? leat_attach(&attach, &client) : LEAT_ENOMEM;
    if (rc == LEAT_OK) {
        rc = move_append(move, client, bytes);
        leat_detach(client);
    }
    if (rc != LEAT_OK && !bench_interrupted)
        fprintf(stderr, "logbench: client: %s\n", leat_error_text(rc));
    move->failed = rc != LEAT_OK;
    free(bytes);
    return NULL;
}

/* ---- the main thread ---- */

/* Waits for the next acknowledgement, so that a gap that has begun is counted whole. */
static uint64_t move_take_gap(struct move *move)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    while (move->acknowledged_ns < now_ns && !move->failed && !bench_interrupted)
        usleep(1000);
    return atomic_exchange(&move->gap_ns, 0);
}

static uint64_t window_begin(struct move *move)
{
    usleep(MOVE_REST_US);
    (void)move_take_gap(move);
    return leat_clock_monotonic_ns();
}

static void window_end(struct move *move, unsigned figure)
{
    usleep(MOVE_AFTER_US);
    leat_histogram_record(&move->figures[figure], move_take_gap(move));
}

static int move_once(struct move *move, uint32_t leaving, uint32_t coming)
{
    const uint32_t target[] = {2, 3, coming};
    if (members_lead(move->cluster, 3))
        return 1;
    window_begin(move);
    if (members_lead(move->cluster, leaving))
        return 1;
    window_end(move, TRANSFER);

    uint64_t begin_ns = window_begin(move);
    if (members_move(move->cluster, target) ||
        members_await(move->cluster, MOVE_HOME, target, MOVE_LOOK_US))
        return 1;
    uint64_t took_ns = leat_clock_monotonic_ns() - begin_ns;
    window_end(move, MOVE);
    leat_histogram_record(&move->figures[DURATION], took_ns);

    if (members_lead(move->cluster, 3))
        return 1;
    load_sleep_until(move->options, window_begin(move) + took_ns, "undisturbed");
    window_end(move, UNDISTURBED);
    return move->failed || bench_interrupted;
}

static void move_report(const struct move *move)
{
    static const char *const rows[FIGURES][2] = {
        [TRANSFER] = {"transfer_gap_us", "longest gap in a leadership transfer"},
        [MOVE] = {"move_gap_us", "longest gap in a move of the leader's replica"},
        [UNDISTURBED] = {"undisturbed_gap_us", "longest gap in as long without either"},
        [DURATION] = {"move_us", "duration of the move"},
    };
    const struct bench_options *options = move->options;
    double ratio = (double)leat_histogram_at(&move->figures[MOVE], 0.5) /
                   (double)leat_histogram_at(&move->figures[TRANSFER], 0.5);
    progress_clear();
    cJSON *object = run_json(options, "move");
    cJSON_AddNumberToObject(object, "runs", options->runs);
    cJSON_AddNumberToObject(object, "errors", (double)move->errors);
    for (unsigned i = 0; i < FIGURES; i++)
        add_latency(object, rows[i][0], &move->figures[i]);
    cJSON_AddNumberToObject(object, "ratio", ratio);
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (options->json)
        return;
    printf("move  %u runs, %s, %u in flight, client at another node\n  %-46s %9s %9s %9s\n",
           options->runs, options->replicated ? "replicated" : "durable", options->in_flight, "",
           "p50 ms", "p90 ms", "max ms");
    for (unsigned i = 0; i < FIGURES; i++)
        print_times(rows[i][1], &move->figures[i]);
    printf("  the move's gap is %.2f times the transfer's\n", ratio);
    if (move->errors > 0)
        printf("  %lu appends failed\n", (unsigned long)move->errors);
}

int move_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    static struct move move;
    pthread_t thread;
    move.options = options;
    move.cluster = cluster;
    int failed = members_start(options, cluster) ||
                 members_grow(options, cluster, options->nodes) ||
                 pthread_create(&thread, NULL, move_client, &move) != 0;
    if (!failed) {
        for (unsigned run = 0; run < options->runs && !failed; run++) {
            progress(options, "run %u of %u", run + 1, options->runs);
            failed = run % 2 == 0 ? move_once(&move, 1, 4) : move_once(&move, 4, 1);
        }
        move.stop = true;
        pthread_join(thread, NULL);
    }
    members_stop(cluster);
    if (!failed && !move.failed)
        move_report(&move);
    return failed || move.failed;
}
