/* SPDX-License-Identifier: Apache-2.0
 *
 * A log that keeps little: its segments roll, are trimmed, unlinked and made anew while clients
 * append at full speed, or at a share of the top rate that is measured first. What it takes for
 * long, and how long the longest append waited.
 */
#include <cjson/cJSON.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/layout/frame.h"
#include "bench.h"
#include "dataplane/clock.h"
#include "dataplane/idle.h"
#include "leat/leat.h"
#include "storage/probe.h"

#define SUSTAIN_TOP_SECONDS 5.0
#define SUSTAIN_AHEAD_MAX   8u /* the most that `storage: segments_ahead` may be */
#define WATCH_PAUSE_NS      1000000
#define WATCH_SLEEP_NS      50000u
#define WATCH_SECONDS_MAX   1e6 /* it is stopped before */
#define MIB                 (1u << 20)

/* What the nodes have counted since they started. */
struct node_counts {
    uint64_t campaigns;
    uint64_t away_ns_max;
    uint64_t placed_bytes[BENCH_NODES_MAX]; /* written into segments; no zeros, no journal */
};

/* False, after a line: one does not say. */
static bool count_nodes(const struct bench_cluster *cluster, struct node_counts *counts)
{
    *counts = (struct node_counts){0};
    for (unsigned i = 0; i < cluster->count; i++) {
        cJSON *root = cluster_status(cluster, i), *log;
        if (!root) {
            fprintf(stderr, "logbench: node %u says nothing of its counters\n", i + 1);
            return false;
        }
        if (leat_json_number(root, "absence_max_ns") > counts->away_ns_max)
            counts->away_ns_max = leat_json_number(root, "absence_max_ns");
        counts->placed_bytes[i] =
            leat_json_number(cJSON_GetObjectItem(root, "disk"), "segment_bytes");
        cJSON_ArrayForEach(log, cJSON_GetObjectItem(root, "logs"))
        {
            counts->campaigns +=
                leat_json_number(cJSON_GetObjectItem(log, "counters"), "elections");
        }
        cJSON_Delete(root);
    }
    return true;
}

/* A majority commits, and trims what the others never wrote: those count by what they did write. */
static double copies_written(const struct node_counts *before, const struct node_counts *after,
                             unsigned count)
{
    uint64_t all_bytes = 0, most_bytes = 0;
    for (unsigned i = 0; i < count; i++) {
        uint64_t bytes = after->placed_bytes[i] - before->placed_bytes[i];
        all_bytes += bytes;
        most_bytes = bytes > most_bytes ? bytes : most_bytes;
    }
    return most_bytes > 0 ? (double)all_bytes / (double)most_bytes : 0;
}

/* A wait from `since_ns` until now, which is returned. One that ended in the warming excuses no
 * append that is measured. */
static uint64_t watch_note(uint64_t since_ns, uint64_t *longest_ns)
{
    uint64_t now_ns = leat_clock_monotonic_ns(), began_ns = load_began_ns;
    if (began_ns != 0 && now_ns > began_ns && now_ns - since_ns > *longest_ns)
        *longest_ns = now_ns - since_ns;
    return now_ns;
}

/* ---- the core beside the load ---- */

struct core_watch {
    int core;
    atomic_bool stop;
    uint64_t hiccup_ns_max;
};

static void *watch_core(void *context)
{
    struct core_watch *watch = context;
    struct leat_idle idle;
    place_pin_this_thread(watch->core);
    leat_idle_init(&idle, LEAT_IDLE_YIELD, WATCH_SLEEP_NS, WATCH_SLEEP_NS);
    for (uint64_t last_ns = leat_clock_monotonic_ns(); !atomic_load(&watch->stop);) {
        leat_idle_step(&idle, last_ns, 0, 0);
        last_ns = watch_note(last_ns, &watch->hiccup_ns_max);
    }
    return NULL;
}

/* Beside an open loop only: a closed one would lose what the thread takes. */
static int load_beside_spinner(const struct bench_options *options,
                               const struct bench_cluster *cluster, struct bench_result *load,
                               struct bench_sustain *sustain)
{
    struct core_watch watch = {.core = place_client(options, 0)};
    pthread_t thread;
    if (options->rate == 0)
        return load_run(options, cluster, load);
    if (pthread_create(&thread, NULL, watch_core, &watch) != 0) {
        fprintf(stderr, "logbench: no thread to watch the core\n");
        return 1;
    }
    int failed = load_run(options, cluster, load);
    atomic_store(&watch.stop, true);
    pthread_join(thread, NULL);
    sustain->hiccup_ns_max = watch.hiccup_ns_max;
    return failed;
}

/* ---- the disk beside the load ---- */

/* One small durable write after another, not by the nodes: what holds a worker up is none of the
 * disk's time. */
struct disk_watch {
    pthread_t thread;
    char path[BENCH_PATH_BYTES + 32];
    atomic_bool stop;
    uint64_t started_ns; /* of the last write; 0: there was none */
    uint64_t write_ns_max;
    int rc;
};

/* Between two writes. */
static void watch_rest(void *context)
{
    struct disk_watch *watch = context;
    if (watch->started_ns != 0)
        watch_note(watch->started_ns, &watch->write_ns_max);
    nanosleep(&(struct timespec){.tv_nsec = WATCH_PAUSE_NS}, NULL);
    watch->started_ns = leat_clock_monotonic_ns();
}

static void *watch_disk(void *context)
{
    struct disk_watch *watch = context;
    struct leat_probe_result with_warming;
    const struct leat_probe probe = {.wait = LEAT_PROBE_BLOCK,
                                     .block_bytes = LEAT_BLOCK_BYTES,
                                     .in_flight = 1,
                                     .file_bytes = MIB,
                                     .seconds = WATCH_SECONDS_MAX,
                                     .stop = &watch->stop,
                                     .starts = watch_rest,
                                     .context = watch};
    watch->rc = leat_disk_probe(watch->path, &probe, &with_warming);
    return NULL;
}

static int watched_load(const struct bench_options *options, const struct bench_cluster *cluster,
                        struct bench_result *load, struct bench_sustain *sustain)
{
    struct disk_watch watch = {0};
    load_began_ns = 0; /* that of the top rate */
    snprintf(watch.path, sizeof(watch.path), "%s/watch", cluster->directory);
    if (pthread_create(&watch.thread, NULL, watch_disk, &watch) != 0) {
        fprintf(stderr, "logbench: no thread to watch the disk\n");
        return 1;
    }
    int failed = load_beside_spinner(options, cluster, load, sustain);
    atomic_store(&watch.stop, true);
    pthread_join(watch.thread, NULL);
    sustain->disk_write_ns_max = watch.write_ns_max;
    if (watch.rc != LEAT_OK)
        fprintf(stderr, "logbench: watching the disk: %s\n", leat_error_text(watch.rc));
    return failed || watch.rc != LEAT_OK;
}

/* Why there was an election only the nodes' logs say, and these go with the cluster. */
static int counted_load(const struct bench_options *options, const struct bench_cluster *cluster,
                        struct bench_result *load, struct bench_sustain *sustain)
{
    struct node_counts before, after;
    long said_bytes[LEAT_MEMBERS_MAX] = {0};
    for (unsigned i = 0; i < cluster->count; i++)
        said_bytes[i] = cluster_said_bytes(cluster, i);
    if (!count_nodes(cluster, &before) || watched_load(options, cluster, load, sustain) ||
        !count_nodes(cluster, &after))
        return 1;
    sustain->campaigns = after.campaigns - before.campaigns;
    sustain->worker_away_ns_max = after.away_ns_max;
    sustain->copies = copies_written(&before, &after, cluster->count);
    if (sustain->campaigns == 0)
        return 0;
    fprintf(stderr, "logbench: there were campaigns; the nodes said:\n");
    for (unsigned i = 0; i < cluster->count; i++)
        cluster_say_roles(cluster, i, said_bytes[i]);
    return 0;
}

/* ---- the log ---- */

static void count_marks(const struct bench_result *load, struct bench_sustain *sustain)
{
    for (unsigned i = 0; i < load->interval_count; i++) {
        sustain->rolls += (load->timeline[i].marks & BENCH_MARK_ROLL) != 0;
        sustain->trims += (load->timeline[i].marks & BENCH_MARK_TRIM) != 0;
        sustain->elections += (load->timeline[i].marks & BENCH_MARK_ELECTION) != 0;
    }
}

/* What the window lets, for a share of it. */
static int top_rate(const struct bench_options *options, const struct bench_cluster *cluster,
                    uint64_t *ret_rate)
{
    struct bench_options closed = *options;
    struct bench_result result;
    closed.rate = 0;
    closed.seconds = SUSTAIN_TOP_SECONDS;
    progress(options, "the top rate");
    int failed = load_run(&closed, cluster, &result);
    if (!failed)
        *ret_rate = (uint64_t)((double)result.appends / result.seconds);
    free(result.timeline);
    return failed;
}

int sustain_run(const struct bench_options *options, struct bench_cluster *cluster,
                struct bench_result *load, struct bench_sustain *ret_sustain)
{
    struct bench_options offered = *options;
    char why[256] = "";
    *ret_sustain = (struct bench_sustain){0};
    int rc = leat_log_configure(cluster->sockets[cluster->leader], BENCH_LOG,
                                (uint64_t)options->retain_mib * MIB, 0, why, sizeof(why));
    if (rc != LEAT_OK) {
        fprintf(stderr, "logbench: --retain %u: %s\n", options->retain_mib,
                why[0] ? why : leat_error_text(rc));
        return 1;
    }
    if (options->share > 0) {
        uint64_t begin_ns; /* anew: the nodes' largest waits are of what comes, not of what was */
        if (top_rate(options, cluster, &ret_sustain->top_rate) ||
            cluster_restart(options, cluster, &begin_ns) || cluster_level(cluster))
            return 1;
        offered.rate = (unsigned)(ret_sustain->top_rate * options->share / 100);
        offered.rate = offered.rate > 0 ? offered.rate : 1;
    }
    if (counted_load(&offered, cluster, load, ret_sustain))
        return 1;
    ret_sustain->offered_rate = offered.rate;
    count_marks(load, ret_sustain);
    ret_sustain->prepared_bytes = SUSTAIN_AHEAD_MAX * load->segment_bytes;
    if (load->log_bytes < 3 * ret_sustain->prepared_bytes)
        fprintf(stderr,
                "logbench: the log grew by %lu MiB; to go three times over what may be prepared "
                "(%lu MiB) takes more --seconds\n",
                (unsigned long)(load->log_bytes / MIB),
                (unsigned long)(ret_sustain->prepared_bytes / MIB));
    return 0;
}
