/* SPDX-License-Identifier: Apache-2.0
 *
 * A long log moves one replica from node 3 to node 4. One cluster rebuilds it at full speed without
 * clients, for comparison with the disk's sequential writes. Another rebuilds it at
 * placement.rebuild_rate under load, for comparison with the same load just before.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "members.h"
#include "parts.h"

#define REBUILD_LOOK_US        10000u
#define REBUILD_INDEX_NS       600000000000u
#define REBUILD_UNSEALED_BYTES (32u << 20) /* two segments */
#define REBUILD_WRITE_BYTES    (4u << 20)
#define MIB                    1048576.0

static const uint32_t rebuild_target[] = {1, 2, 4};

enum {
    DISK,
    NEW_FILE,
    FULL,
    FULL_RATIO,
    NEW_FILE_RATIO,
    ALONE,
    BESIDE,
    BESIDE_RATIO,
    PACED,
    FIGURES
};

struct rebuild {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    uint64_t length_bytes;
    uint64_t errors;
    unsigned run;
    double *figures[FIGURES]; /* each has a value for every run */
};

/* A rebuild of old data does not share the disk with the indexing of the founders' segments. */
static int rebuild_await_indexes(const struct rebuild *rebuild)
{
    uint64_t end_ns = leat_clock_monotonic_ns() + REBUILD_INDEX_NS;
    progress(rebuild->options, "waiting for the indexes");
    for (unsigned i = 0; i < MEMBERS_FOUNDERS && !bench_interrupted; usleep(REBUILD_LOOK_US)) {
        i += cluster_disk_number(rebuild->cluster, i, "indexed_bytes") + REBUILD_UNSEALED_BYTES >=
             (double)rebuild->length_bytes;
        if (leat_clock_monotonic_ns() > end_ns) {
            fprintf(stderr, "logbench: node %u does not index its segments\n", i + 1);
            return 1;
        }
    }
    return bench_interrupted;
}

static int rebuild_prepare(const struct rebuild *rebuild, const struct bench_options *options)
{
    struct bench_cluster *cluster = rebuild->cluster;
    return members_start(options, cluster) || members_grow(options, cluster, options->nodes) ||
           members_lead(cluster, 1) || length_fill(options, cluster, rebuild->length_bytes) ||
           rebuild_await_indexes(rebuild);
}

/* limits.c overwrites a small file, which a virtual disk's host may keep in its cache. This writes
 * as much new data as the rebuild does, and flushes once. */
static int rebuild_write_new_file(const struct rebuild *rebuild, double *ret_bytes_per_s)
{
    char path[BENCH_PATH_BYTES + 32];
    snprintf(path, sizeof(path), "%s/sequential", rebuild->cluster->directory);
    uint8_t *bytes = aligned_alloc(4096, REBUILD_WRITE_BYTES);
    int fd = bytes ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_DIRECT | O_CLOEXEC, 0600) : -1;
    bool good = fd >= 0 && fallocate(fd, 0, 0, (off_t)rebuild->length_bytes) == 0;
    if (good)
        memset(bytes, 0x5a, REBUILD_WRITE_BYTES);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    for (uint64_t at = 0; good && at < rebuild->length_bytes && !bench_interrupted;
         at += REBUILD_WRITE_BYTES)
        good = pwrite(fd, bytes, REBUILD_WRITE_BYTES, (off_t)at) == REBUILD_WRITE_BYTES;
    good = good && fdatasync(fd) == 0;
    *ret_bytes_per_s =
        (double)rebuild->length_bytes * 1e9 / (double)(leat_clock_monotonic_ns() - begin_ns);
    if (!good)
        fprintf(stderr, "logbench: cannot write %s: %s\n", path, strerror(errno));
    if (fd >= 0)
        close(fd); /* it goes with the cluster, so that no discard runs beside the rebuild */
    free(bytes);
    return !good;
}

/* The time runs from the request until the new replica votes and log 0 says so. */
static int rebuild_at_full_speed(struct rebuild *rebuild)
{
    struct bench_options options = *rebuild->options, one_writer = options;
    struct bench_limits limits;
    options.throttle_mib = 0;
    one_writer.nodes = 1;
    int failed = limits_measure(&one_writer, BENCH_LIMIT_BANDWIDTH, &limits) ||
                 rebuild_prepare(rebuild, &options) ||
                 rebuild_write_new_file(rebuild, &rebuild->figures[NEW_FILE][rebuild->run]);
    progress(&options, "rebuilding at full speed");
    uint64_t begin_ns = leat_clock_monotonic_ns();
    failed = failed || members_move(rebuild->cluster, rebuild_target) ||
             members_await(rebuild->cluster, 1, rebuild_target, REBUILD_LOOK_US);
    double rate =
        (double)rebuild->length_bytes * 1e9 / (double)(leat_clock_monotonic_ns() - begin_ns);
    members_stop(rebuild->cluster);
    if (failed)
        return 1;
    rebuild->figures[DISK][rebuild->run] = limits.disk_write_large_bytes_s;
    rebuild->figures[FULL][rebuild->run] = rate;
    rebuild->figures[FULL_RATIO][rebuild->run] = rate / limits.disk_write_large_bytes_s;
    rebuild->figures[NEW_FILE_RATIO][rebuild->run] =
        rate / rebuild->figures[NEW_FILE][rebuild->run];
    return 0;
}

static int rebuild_load(struct rebuild *rebuild, unsigned figure)
{
    static struct bench_result result;
    int failed = load_run(rebuild->options, rebuild->cluster, &result);
    free(result.timeline);
    rebuild->figures[figure][rebuild->run] = (double)result.appends / result.seconds;
    rebuild->errors += result.errors;
    return failed;
}

static int rebuild_under_load(struct rebuild *rebuild)
{
    struct members_log log = {0};
    double **figures = rebuild->figures;
    int failed = rebuild_prepare(rebuild, rebuild->options) || rebuild_load(rebuild, ALONE);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    failed = failed || members_move(rebuild->cluster, rebuild_target) ||
             rebuild_load(rebuild, BESIDE) || members_look(rebuild->cluster, 0, &log);
    figures[PACED][rebuild->run] =
        (double)log.done_bytes * 1e9 / (double)(leat_clock_monotonic_ns() - begin_ns);
    members_stop(rebuild->cluster);
    if (failed || bench_interrupted)
        return 1;
    if (!log.moving) {
        fprintf(stderr, "logbench: the rebuild ended before the load did: raise --length, or lower "
                        "--seconds or --throttle\n");
        return 1;
    }
    figures[BESIDE_RATIO][rebuild->run] =
        figures[BESIDE][rebuild->run] / figures[ALONE][rebuild->run];
    return 0;
}

static void rebuild_report(const struct rebuild *rebuild)
{
    static const struct {
        const char *field, *text;
        double unit;
    } rows[FIGURES] = {
        [DISK] = {"disk_write_bytes_per_s", "the disk overwrites a file, MiB/s", MIB},
        [NEW_FILE] = {"disk_new_file_bytes_per_s", "the disk writes a new file, MiB/s", MIB},
        [FULL] = {"rebuild_bytes_per_s", "a rebuild at full speed, MiB/s", MIB},
        [FULL_RATIO] = {"rebuild_ratio", "  ratio to overwriting", 1},
        [NEW_FILE_RATIO] = {"rebuild_new_file_ratio", "  ratio to the new file", 1},
        [ALONE] = {"appends_per_s", "appends/s before a throttled rebuild", 1},
        [BESIDE] = {"rebuilding_appends_per_s", "appends/s during it", 1},
        [BESIDE_RATIO] = {"appends_ratio", "  ratio", 1},
        [PACED] = {"throttled_bytes_per_s", "the throttled rebuild, MiB/s", MIB},
    };
    const struct bench_options *options = rebuild->options;
    progress_clear();
    cJSON *object = run_json(options, "rebuild");
    if (!options->json)
        printf("rebuild  %.0f MiB, throttled to %u MiB/s; %u B, %u in flight; medians of %u runs\n",
               (double)rebuild->length_bytes / MIB, options->throttle_mib, options->size_bytes,
               options->in_flight, options->runs);
    for (unsigned i = 0; i < FIGURES; i++) {
        double *values = rebuild->figures[i], median = members_median(values, options->runs);
        int digits = i == FULL_RATIO || i == NEW_FILE_RATIO || i == BESIDE_RATIO ? 2 : 0;
        cJSON_AddNumberToObject(object, rows[i].field, median);
        if (!options->json)
            printf("  %-38s %10.*f (%.*f to %.*f)\n", rows[i].text, digits, median / rows[i].unit,
                   digits, values[0] / rows[i].unit, digits,
                   values[options->runs - 1] / rows[i].unit);
    }
    cJSON_AddNumberToObject(object, "log_bytes", (double)rebuild->length_bytes);
    cJSON_AddNumberToObject(object, "throttle_bytes_per_s", options->throttle_mib * MIB);
    cJSON_AddNumberToObject(object, "runs", options->runs);
    cJSON_AddNumberToObject(object, "errors", (double)rebuild->errors);
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (!options->json && rebuild->errors > 0)
        printf("  %lu appends failed\n", (unsigned long)rebuild->errors);
}

int rebuild_run(const struct bench_options *options, uint32_t length_gib,
                struct bench_cluster *cluster)
{
    struct rebuild rebuild = {
        .options = options, .cluster = cluster, .length_bytes = (uint64_t)length_gib << 30};
    double *values = calloc((size_t)FIGURES * options->runs, sizeof(*values));
    int failed = !values || !length_has_room(options, length_gib);
    for (unsigned i = 0; i < FIGURES && !failed; i++)
        rebuild.figures[i] = values + (size_t)i * options->runs;
    for (; rebuild.run < options->runs && !failed; rebuild.run++)
        failed = rebuild_at_full_speed(&rebuild) || rebuild_under_load(&rebuild);
    if (!failed)
        rebuild_report(&rebuild);
    free(values);
    return failed;
}
