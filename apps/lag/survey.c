/* SPDX-License-Identifier: Apache-2.0
 *
 * The lag of every consumer and group. See lag.h.
 */
#include <inttypes.h>
#include <leat/cluster.h>
#include <leat/owner.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/compare.h"
#include "base/system/now.h"
#include "base/text/json.h"
#include "base/text/printable.h"
#include "lag/lag.h"

#define QUESTION_SHARE 4u  /* of the timeout, so that one log without a leader does not take all */
#define HASH_BYTES     18u /* "~", 16 digits and the terminator */

const char *const lag_kinds[3] = {"consumer", "group", "kafka"};

struct surveyor {
    const char *socket;
    const struct lag_limits *limits;
    struct lag_survey *survey;
    struct leat_client *client; /* NULL until a reader is found */
    uint64_t deadline_ns, question_ns;
    uint32_t *leaderless; /* the logs that had no leader when the client attached, in order */
    size_t leaderless_count;
};

void lag_printable(const char *name, char text[LAG_NAME_BYTES])
{
    size_t total = strlen(name), at = 0;
    for (size_t length; at < total && (length = leat_printable_length(name + at, total - at));)
        at += length;
    if (at == total && total < LAG_NAME_BYTES) {
        memcpy(text, name, total + 1);
        return;
    }
    for (at = 0; at < total && at < LAG_NAME_BYTES - HASH_BYTES; at++)
        text[at] = (char)(name[at] >= ' ' && name[at] < 0x7f ? name[at] : '?');
    (void)snprintf(text + at, HASH_BYTES, "~%016" PRIx64, (uint64_t)XXH64(name, total, 0));
}

struct lag lag_of_partition(struct leat_topic *topic, uint32_t partition, uint64_t offset,
                            uint64_t end)
{
    struct leat_topic_reader *reader;
    struct leat_record record;
    uint64_t kept = offset, next = offset;
    if (offset >= end)
        return (struct lag){0};
    if (leat_partition_reader_open(topic, partition, offset, 0, &reader) == LEAT_OK) {
        const struct leat_reader *lane = leat_topic_reader_of(reader, partition);
        int rc;
        while ((rc = leat_topic_reader_next(reader, &record, NULL)) == LEAT_ETRIMMED)
            next = kept = leat_reader_offset(lane);
        if (rc == LEAT_OK || rc == LEAT_EAGAIN)
            next = rc == LEAT_OK ? record.offset : leat_reader_offset(lane);
        leat_topic_reader_close(reader);
    }
    return (struct lag){.left = end - least(next, end), .trimmed = least(kept, end) - offset};
}

static bool is_late(const struct surveyor *surveyor)
{
    return leat_now_ns(CLOCK_MONOTONIC) >= surveyor->deadline_ns;
}

static int log_compare(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

/* A question about such a log would wait for seconds, and leave no time for the other readers. */
static void leaderless_find(struct surveyor *surveyor)
{
    cJSON *view = NULL;
    (void)leat_json_ask(leat_cluster_status, surveyor->socket, &view);
    const cJSON *logs = cJSON_GetObjectItemCaseSensitive(view, "logs");
    surveyor->leaderless =
        calloc((size_t)cJSON_GetArraySize(logs) + 1, sizeof(*surveyor->leaderless));
    for (const cJSON *log = logs ? logs->child : NULL; log && surveyor->leaderless;
         log = log->next) {
        if (leat_json_number(log, "leader") == 0)
            surveyor->leaderless[surveyor->leaderless_count++] =
                (uint32_t)leat_json_number(log, "id");
    }
    cJSON_Delete(view);
}

static bool lacks_leader(const struct surveyor *surveyor, uint32_t log)
{
    return surveyor->leaderless_count > 0 &&
           bsearch(&log, surveyor->leaderless, surveyor->leaderless_count, sizeof(log),
                   log_compare);
}

static int attach(struct surveyor *surveyor)
{
    if (surveyor->client)
        return LEAT_OK;
    int rc = leat_attach(&(struct leat_options){.socket = surveyor->socket}, &surveyor->client);
    if (rc == LEAT_OK)
        leaderless_find(surveyor);
    return rc;
}

/* When the time is up nobody is asked, and the reader counts as omitted. */
static bool is_wanted(const struct surveyor *surveyor, uint32_t log)
{
    return !surveyor->limits->wants || is_late(surveyor) ||
           surveyor->limits->wants(surveyor->socket, log);
}

/* NULL: it is beyond the limits. */
static struct lag_row *row_add(struct surveyor *surveyor, enum lag_kind kind, const char *name,
                               const char *topic)
{
    struct lag_survey *survey = surveyor->survey;
    if (survey->count == surveyor->limits->rows_max || is_late(surveyor)) {
        survey->omitted++;
        return NULL;
    }
    struct lag_row *row = &survey->rows[survey->count++];
    *row = (struct lag_row){.kind = kind, .error = attach(surveyor)};
    lag_printable(name, row->name);
    lag_printable(topic, row->topic);
    return row;
}

static int row_sum(const struct surveyor *surveyor, struct lag_row *row, struct leat_topic *topic,
                   const uint64_t *offsets)
{
    for (uint32_t i = 0; i < leat_topic_partitions(topic); i++) {
        uint64_t end = 0;
        if (offsets[i] == LAG_NO_OFFSET)
            continue;
        if (lacks_leader(surveyor, leat_topic_log(topic, i)))
            return LEAT_ENOLEADER;
        int rc = is_late(surveyor)
                     ? LEAT_EDEADLINE
                     : leat_topic_offset(topic, i, LEAT_FROM_END, 0, surveyor->question_ns, &end);
        if (rc != LEAT_OK)
            return rc;
        lag_add(&row->lag, lag_of_partition(topic, i, offsets[i], end));
    }
    return LEAT_OK;
}

static int consumer_measure(const struct surveyor *surveyor,
                            const struct leat_consumer_entry *consumer, struct lag_row *row)
{
    struct leat_topic *topic = NULL;
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
    int rc = consumer->source_log
                 ? leat_topic_open_log(surveyor->client, consumer->source_log, &topic)
                 : leat_topic_open(surveyor->client, consumer->source, &topic);
    if (rc == LEAT_OK)
        rc = leat_consumer_describe(topic, consumer->name, surveyor->question_ns, offsets,
                                    LEAT_TOPIC_PARTITIONS_MAX);
    if (rc == LEAT_OK)
        rc = row_sum(surveyor, row, topic, offsets);
    leat_topic_close(topic);
    return rc;
}

static int consumers_survey(struct surveyor *surveyor)
{
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_consumer_entry *all = calloc(most, sizeof(*all));
    int rc = all ? leat_consumers(surveyor->socket, all, most, &count) : LEAT_ENOMEM;
    for (size_t i = 0; rc == LEAT_OK && i < count; i++) {
        struct lag_row *row = all[i].source[0] && is_wanted(surveyor, all[i].log)
                                  ? row_add(surveyor, LAG_CONSUMER, all[i].name, all[i].source)
                                  : NULL;
        if (row)
            row->is_of_log = all[i].source_log != 0;
        if (row && row->error == LEAT_OK)
            row->error = consumer_measure(surveyor, &all[i], row);
    }
    free(all);
    return rc;
}

static int group_measure(const struct surveyor *surveyor, const struct leat_group_entry *group,
                         struct lag_row *row)
{
    struct leat_topic *topic = NULL;
    struct leat_group_member members[LEAT_GROUP_MEMBERS];
    struct leat_group_partition partitions[LEAT_TOPIC_PARTITIONS_MAX] = {0};
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX] = {0};
    int rc = leat_topic_open(surveyor->client, group->topic, &topic);
    if (rc == LEAT_OK)
        rc = leat_group_describe(topic, group->name, surveyor->question_ns, members,
                                 LEAT_GROUP_MEMBERS, partitions);
    for (uint32_t i = 0; rc >= 0 && i < leat_topic_partitions(topic); i++)
        offsets[i] = partitions[i].offset;
    if (rc >= 0)
        rc = row_sum(surveyor, row, topic, offsets);
    leat_topic_close(topic);
    return rc;
}

static int groups_survey(struct surveyor *surveyor)
{
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_group_entry *all = calloc(most, sizeof(*all));
    int rc = all ? leat_groups(surveyor->socket, all, most, &count) : LEAT_ENOMEM;
    for (size_t i = 0; rc == LEAT_OK && i < count; i++) {
        struct lag_row *row = all[i].topic[0] && is_wanted(surveyor, all[i].log)
                                  ? row_add(surveyor, LAG_GROUP, all[i].name, all[i].topic)
                                  : NULL;
        if (row && row->error == LEAT_OK)
            row->error = group_measure(surveyor, &all[i], row);
    }
    free(all);
    return rc;
}

static void kafka_measure(void *context, const struct lag_kafka_group *group)
{
    struct surveyor *surveyor = context;
    struct leat_topic *topic = NULL;
    struct lag_row *row =
        group->topic[0] ? row_add(surveyor, LAG_KAFKA, group->name, group->topic) : NULL;
    if (row && (row->error = leat_topic_open(surveyor->client, group->topic, &topic)) == LEAT_OK)
        row->error = row_sum(surveyor, row, topic, group->offsets);
    leat_topic_close(topic);
}

static int kafka_survey(struct surveyor *surveyor)
{
    struct leat_log_entry entry;
    int rc = leat_log_find(surveyor->socket, LEAT_DECISIONS_LOG, &entry);
    if (rc == LEAT_ENOTFOUND || rc == LEAT_ENOLOG ||
        (rc == LEAT_OK && !is_wanted(surveyor, entry.log)))
        return LEAT_OK;
    if (rc == LEAT_OK)
        rc = is_late(surveyor) ? LEAT_EDEADLINE : attach(surveyor);
    return rc != LEAT_OK ? rc
                         : lag_kafka_groups(surveyor->socket, surveyor->client, entry.log,
                                            2 * surveyor->question_ns, kafka_measure, surveyor);
}

int lag_survey(const char *socket, const struct lag_limits *limits, struct lag_survey *survey)
{
    struct surveyor surveyor = {.socket = socket,
                                .limits = limits,
                                .survey = survey,
                                .deadline_ns = leat_now_ns(CLOCK_MONOTONIC) + limits->timeout_ns,
                                .question_ns = limits->timeout_ns / QUESTION_SHARE};
    *survey = (struct lag_survey){.rows = calloc(limits->rows_max + 1, sizeof(*survey->rows))};
    int rc = survey->rows ? groups_survey(&surveyor) : LEAT_ENOMEM;
    if (rc == LEAT_OK)
        rc = consumers_survey(&surveyor);
    if (rc == LEAT_OK)
        survey->kafka_error = kafka_survey(&surveyor);
    leat_detach(surveyor.client);
    free(surveyor.leaderless);
    return rc;
}
