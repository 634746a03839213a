/* SPDX-License-Identifier: Apache-2.0
 *
 * The first append from a new node to a long log, and what it takes of that node's disk. The log
 * has one replica, so that the run writes it only once.
 */
#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "members.h"
#include "topics.h"

#define NEWCOMER 3u       /* an index */
#define COPY_US  2000000u /* in which a node that copied the log would show */

struct cache_figures {
    double first_seconds, replica_first_seconds, disk_bytes, read_bytes_s;
};

static double counted_bytes;

static int count_file(const char *path, const struct stat *status, int kind)
{
    (void)path;
    counted_bytes += kind == FTW_F ? 512.0 * (double)status->st_blocks : 0;
    return 0;
}

static double disk_bytes(const struct bench_cluster *cluster, unsigned index)
{
    char path[BENCH_PATH_BYTES + 32];
    (void)snprintf(path, sizeof(path), "%s/data%u", cluster->directory, index + 1);
    counted_bytes = 0;
    (void)ftw(path, count_file, 8);
    return counted_bytes;
}

/* The time includes the attach. */
static int append_first(const struct bench_cluster *cluster, unsigned index, double *ret_seconds,
                        double *ret_disk_bytes)
{
    struct leat_client *client = NULL;
    struct leat_result result;
    double before_bytes = disk_bytes(cluster, index);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    int rc = leat_attach(&(struct leat_options){.socket = cluster->sockets[index]}, &client);
    if (rc == LEAT_OK)
        rc = leat_append(client, cluster->log_ids[0], "x", 1, LEAT_ACK_DURABLE, TOPICS_TIMEOUT_NS,
                         &result);
    *ret_seconds = (double)(leat_clock_monotonic_ns() - begin_ns) / 1e9;
    if (ret_disk_bytes) {
        usleep(COPY_US);
        *ret_disk_bytes = disk_bytes(cluster, index) - before_bytes;
    }
    leat_detach(client);
    return rc == LEAT_OK ? 0 : bench_fail("the first append", rc);
}

int cache_read(const struct bench_cluster *cluster, unsigned index, uint64_t end_pos,
               double *ret_bytes_s)
{
    struct leat_client *client = NULL;
    struct leat_reader *reader = NULL;
    struct leat_record record = {0};
    int rc = leat_attach(&(struct leat_options){.socket = cluster->sockets[index]}, &client);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    if (rc == LEAT_OK)
        rc = leat_reader_open(client, cluster->log_ids[0], LEAT_FROM_START, 0, LEAT_ACK_DURABLE,
                              &reader);
    while (rc == LEAT_OK && record.position < end_pos && !bench_interrupted)
        rc = leat_reader_wait(reader, TOPICS_TIMEOUT_NS, &record);
    *ret_bytes_s = (double)record.position * 1e9 / (double)(leat_clock_monotonic_ns() - begin_ns);
    leat_reader_close(reader);
    leat_detach(client);
    return rc == LEAT_OK ? bench_interrupted : bench_fail("reading the log", rc);
}

static void cache_report(const struct bench_options *options, uint32_t gib,
                         const struct cache_figures *figures)
{
    progress_clear();
    cJSON *object = run_json(options, "cache");
    cJSON_AddNumberToObject(object, "log_gib", gib);
    cJSON_AddNumberToObject(object, "first_append_s", figures->first_seconds);
    cJSON_AddNumberToObject(object, "replica_first_append_s", figures->replica_first_seconds);
    cJSON_AddNumberToObject(object, "disk_bytes", figures->disk_bytes);
    cJSON_AddNumberToObject(object, "read_bytes_per_s", figures->read_bytes_s);
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (!options->json)
        printf("cache  a log of %u GiB\n  first append on its replica  %8.1f ms\n"
               "  first append on a new node   %8.1f ms\n  that node's disk grows by    %8.1f MiB\n"
               "  a reader there gets          %8.1f MB/s\n",
               gib, figures->replica_first_seconds * 1e3, figures->first_seconds * 1e3,
               figures->disk_bytes / (1 << 20), figures->read_bytes_s / 1e6);
}

static int keep_one_replica(const struct bench_options *options,
                            const struct bench_cluster *cluster)
{
    int rc = leat_log_move(cluster->sockets[0], cluster->log_ids[0], &(uint32_t){1}, 1, NULL, 0);
    return rc == LEAT_OK ? members_settle(options, cluster) : bench_fail("moving the log", rc);
}

/* The log ends late in a segment, all of which a new cache has to receive. */
int cache_run(const struct bench_options *options, uint32_t length_gib,
              struct bench_cluster *cluster)
{
    struct cache_figures figures = {0};
    struct bench_options alone = *options;
    alone.nodes = 1;
    int failed = !length_has_room(&alone, length_gib) || members_start(options, cluster) ||
                 keep_one_replica(options, cluster) ||
                 length_fill(options, cluster, ((uint64_t)length_gib << 30) + (8u << 20)) ||
                 members_grow(options, cluster, NEWCOMER + 1) ||
                 append_first(cluster, 0, &figures.replica_first_seconds, NULL) ||
                 append_first(cluster, NEWCOMER, &figures.first_seconds, &figures.disk_bytes) ||
                 cache_read(cluster, NEWCOMER, 1u << 30, &figures.read_bytes_s);
    members_stop(cluster);
    if (!failed)
        cache_report(options, length_gib, &figures);
    return failed;
}
