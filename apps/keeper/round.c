/* SPDX-License-Identifier: Apache-2.0
 *
 * One pass over the compacted topics (keeper.h). A partition that fails does not stop the others.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/json.h"
#include "base/system/now.h"
#include "keeper.h"
#include "leat/admin.h"

#define SECOND_NS   1000000000ull
#define PATIENCE_NS (10 * SECOND_NS)
#define SAY_NS      (60 * SECOND_NS) /* between two rounds that report their failures */

struct kept_topic {
    struct kept_topic *next;
    struct leat_topic *handle; /* NULL: not open */
    struct leat_topic_info info;
    uint32_t logs[LEAT_TOPIC_PARTITIONS_MAX];
};

struct round {
    struct keeper *keeper;
    cJSON *status;
    bool says_failures;
    bool needs_attach;
    uint64_t partitions, lost, failing;
};

static bool is_led_here(const struct round *round, uint32_t log)
{
    const cJSON *row = leat_json_row(round->status, "logs", "log", log);
    return strcmp(leat_json_string(row, "role"), "leader") == 0;
}

static int is_stopped(const struct leat_compaction *job, void *context)
{
    const struct keeper *keeper = context;
    (void)job;
    return *keeper->stops;
}

/* A takeover, a restore and a deletion are no failures. */
static void note_failure(struct round *round, const char *topic, uint32_t partition, int error)
{
    if (error == LEAT_EFENCEDOUT || error == LEAT_EAGAIN || error == LEAT_EDELETED ||
        error == LEAT_ENOTFOUND || *round->keeper->stops)
        return;
    round->keeper->counters.failures++;
    round->lost += error == LEAT_ETRIMMED;
    round->failing++;
    round->needs_attach = true; /* some errors end a client */
    if (!round->says_failures)
        return;
    round->keeper->said_ns = leat_now_ns(CLOCK_MONOTONIC);
    keeper_say("topic %s, partition %" PRIu32 ": %s", topic, partition,
               error == LEAT_ETRIMMED
                   ? "records were trimmed or lost before they were compacted: restore the topic, "
                     "or run leat topic compact --accept-loss"
                   : leat_error_text(error));
}

static int partition_keep(struct keeper *keeper, struct leat_topic *topic, const char *name,
                          uint32_t partition)
{
    struct leat_compaction job = {.size = sizeof(job),
                                  .flags = LEAT_COMPACT_IF_DUE | LEAT_COMPACT_GENTLY,
                                  .memory_bytes = keeper->memory_bytes,
                                  .bytes_per_s = keeper->bytes_per_s,
                                  .progress = is_stopped,
                                  .context = keeper};
    uint64_t began_ns = leat_now_ns(CLOCK_MONOTONIC);
    int rc = leat_topic_compact(topic, partition, &job, PATIENCE_NS);
    keeper->counters.read_bytes += job.read_bytes;
    if (rc != 1)
        return rc;
    keeper->counters.compactions++;
    keeper->counters.kept_bytes += job.kept_bytes;
    keeper->counters.dropped_records += job.dropped_records;
    keeper_say("topic %s, partition %" PRIu32 ": compacted below offset %" PRIu64 " in %" PRIu64
               " ms: kept %" PRIu64 " records, dropped %" PRIu64,
               name, partition, job.cut, (leat_now_ns(CLOCK_MONOTONIC) - began_ns) / 1000000,
               job.kept_records, job.dropped_records);
    return LEAT_OK;
}

static int topic_keep(struct round *round, struct kept_topic *topic)
{
    struct keeper *keeper = round->keeper;
    /* For each topic, because the last one may have taken long. */
    int rc = leat_json_ask(leat_status, keeper->socket, &round->status);
    if (rc != LEAT_OK)
        return rc;
    for (uint32_t i = 0; i < topic->info.partitions && !*keeper->stops; i++) {
        if (!is_led_here(round, topic->logs[i]) || topic->logs[i] == 0)
            continue;
        round->partitions++;
        rc = keeper->client
                 ? LEAT_OK
                 : leat_attach(&(struct leat_options){.socket = keeper->socket}, &keeper->client);
        if (rc == LEAT_OK && !topic->handle)
            rc = leat_topic_open(keeper->client, topic->info.name, &topic->handle);
        if (rc == LEAT_OK && i < leat_topic_partitions(topic->handle))
            rc = partition_keep(keeper, topic->handle, topic->info.name, i);
        if (rc != LEAT_OK)
            note_failure(round, topic->info.name, i, rc);
    }
    cJSON_Delete(round->status);
    return LEAT_OK;
}

static int topic_add(struct keeper *keeper, const struct leat_topic_info *info)
{
    struct kept_topic *topic = malloc(sizeof(*topic));
    if (!topic)
        return LEAT_ENOMEM;
    *topic = (struct kept_topic){.next = keeper->topics, .info = *info};
    keeper->topics = topic;
    return leat_topic_describe(keeper->socket, info->name, &topic->info, topic->logs,
                               LEAT_TOPIC_PARTITIONS_MAX);
}

static int topics_refresh(struct keeper *keeper)
{
    uint64_t version = 0;
    size_t count = 0, most = leat_limits()->logs_max;
    int rc = leat_logs_version(keeper->socket, &version, NULL);
    if (rc != LEAT_OK || (version != 0 && version == keeper->catalogue_version))
        return rc;
    struct leat_topic_info *infos = malloc(most * sizeof(*infos));
    if (!infos)
        return LEAT_ENOMEM;
    for (struct kept_topic *topic; (topic = keeper->topics); free(topic)) {
        keeper->topics = topic->next;
        leat_topic_close(topic->handle);
    }
    infos->size = sizeof(*infos);
    rc = leat_topic_list(keeper->socket, infos, most, &count);
    while (rc == LEAT_OK && count-- > 0) {
        if (infos[count].flags & (LEAT_TOPIC_COMMANDS | LEAT_TOPIC_CONTROL))
            keeper->has_services = true;
        if ((infos[count].flags & LEAT_TOPIC_COMPACTED) &&
            topic_add(keeper, &infos[count]) != LEAT_OK)
            version = 0;
    }
    keeper->catalogue_version = rc == LEAT_OK ? version : 0;
    free(infos);
    return rc;
}

void keeper_detach(struct keeper *keeper)
{
    for (struct kept_topic *topic = keeper->topics; topic; topic = topic->next) {
        leat_topic_close(topic->handle);
        topic->handle = NULL;
    }
    leat_detach(keeper->client);
    keeper->client = NULL;
}

void keeper_round(struct keeper *keeper)
{
    struct round round = {.keeper = keeper,
                          .says_failures =
                              keeper->said_ns == 0 ||
                              leat_now_ns(CLOCK_MONOTONIC) - keeper->said_ns >= SAY_NS};
    int rc = topics_refresh(keeper);
    for (struct kept_topic *at = keeper->topics; at && rc == LEAT_OK && !*keeper->stops;
         at = at->next)
        rc = topic_keep(&round, at);
    if (rc != keeper->said_error)
        keeper_say("%s", rc == LEAT_OK ? "the node answers again" : leat_error_text(rc));
    keeper->said_error = rc;
    keeper->counters.has_node = rc == LEAT_OK;
    keeper->counters.partitions = round.partitions;
    keeper->counters.lost_partitions = round.lost;
    keeper->counters.failing_partitions = round.failing;
    if (round.partitions == 0 || round.needs_attach || rc != LEAT_OK)
        keeper_detach(keeper);
}
