/* SPDX-License-Identifier: Apache-2.0
 *
 * See topics.h: the run and its report.
 */
#include "topics.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define MIB 1048576.0

int topics_open(const char *socket, const char *name, struct leat_client **ret_client,
                struct leat_topic **ret_topic)
{
    int rc = leat_attach(&(struct leat_options){.socket = socket}, ret_client);
    if (rc == LEAT_OK)
        rc = leat_logs_sync(socket);
    return rc == LEAT_OK ? leat_topic_open(*ret_client, name, ret_topic) : rc;
}

pid_t topics_fork(void)
{
    pid_t child = launch_fork(SIGKILL);
    if (child < 0)
        perror("logbench: fork");
    return child;
}

void topics_kill(pid_t child)
{
    if (child > 0 && kill(child, SIGKILL) == 0)
        (void)waitpid(child, NULL, 0);
}

static void topics_report(const struct bench_options *options, double disk_bytes_per_s,
                          const struct group_figures *group, const struct compact_figures *compact)
{
    double bytes_per_s = compact->log_bytes / compact->seconds;
    double beside_ratio = compact->appends_beside_per_s / compact->appends_alone_per_s;
    progress_clear();
    cJSON *object = run_json(options, "topics");
    cJSON_AddNumberToObject(object, "lease_us", us(TOPICS_LEASE_NS));
    cJSON_AddNumberToObject(object, "orphaned_pause_us", us(group->orphaned_ns));
    cJSON_AddNumberToObject(object, "other_pause_us", us(group->others_ns));
    cJSON_AddNumberToObject(object, "keys", options->keys);
    cJSON_AddNumberToObject(object, "compaction_bytes_per_s", bytes_per_s);
    cJSON_AddNumberToObject(object, "disk_bytes_per_s", disk_bytes_per_s);
    cJSON_AddNumberToObject(object, "compaction_ratio", bytes_per_s / disk_bytes_per_s);
    cJSON_AddNumberToObject(object, "keeper_resident_bytes", compact->resident_bytes);
    cJSON_AddNumberToObject(object, "appends_alone_per_s", compact->appends_alone_per_s);
    cJSON_AddNumberToObject(object, "appends_beside_per_s", compact->appends_beside_per_s);
    cJSON_AddNumberToObject(object, "beside_ratio", beside_ratio);
    cJSON_AddItemToObject(object, "host", host_json(options));
    emit(options, object);
    if (options->json)
        return;
    printf("topics  %u nodes\n"
           "  a killed member's partitions pause for %.0f ms, with a lease of %.0f ms; the others "
           "for %.0f ms\n",
           options->nodes, us(group->orphaned_ns) / 1e3, us(TOPICS_LEASE_NS) / 1e3,
           us(group->others_ns) / 1e3);
    printf("  %u keys with two values of %u B each compact at %.0f MiB/s, %.2f of the disk's "
           "writes, in %.0f MiB of memory\n",
           options->keys, options->size_bytes, bytes_per_s / MIB, bytes_per_s / disk_bytes_per_s,
           compact->resident_bytes / MIB);
    printf("  appends a second: %.0f alone and %.0f during a compaction, ratio %.2f\n",
           compact->appends_alone_per_s, compact->appends_beside_per_s, beside_ratio);
}

int topics_run(const struct bench_options *options, struct bench_cluster *cluster)
{
    struct bench_options one_writer = *options;
    struct bench_limits limits = {0};
    struct group_figures group = {0};
    struct compact_figures compact = {0};
    one_writer.nodes = 1;
    int failed = limits_measure(&one_writer, BENCH_LIMIT_BANDWIDTH, &limits) ||
                 cluster_start(options, cluster) || logs_make(options, cluster) ||
                 group_measure(options, cluster, &group) ||
                 compact_measure(options, cluster, &compact);
    cluster_stop(cluster);
    free(cluster->log_ids);
    if (!failed && !bench_interrupted)
        topics_report(options, limits.disk_write_large_bytes_s, &group, &compact);
    return failed;
}
