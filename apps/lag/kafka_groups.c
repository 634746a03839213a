/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's groups, from a replay of kafka-state. It needs no gateway. See lag.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/system/now.h"
#include "lag/lag.h"
#include "state/replay.h"

#define ATTEMPTS 3 /* a gateway may trim the log during a replay */

struct source {
    struct leat_client *client;
    uint32_t log;
    uint64_t end, deadline_ns;
};

static uint64_t time_left(const struct source *source)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    return source->deadline_ns > now_ns ? source->deadline_ns - now_ns : 0;
}

static int records_pass(void *context, enum leat_from from, uint64_t offset,
                        struct state_replay *replay)
{
    const struct source *source = context;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = leat_reader_open(source->client, source->log, from, offset, LEAT_ACK_DURABLE, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < source->end) {
        uint64_t left_ns = time_left(source);
        rc = left_ns > 0 ? leat_reader_wait(reader, left_ns, &record) : LEAT_EDEADLINE;
        if (rc == LEAT_OK && record.offset < source->end)
            rc = state_replay_take(replay, &record);
    }
    leat_reader_close(reader);
    return rc;
}

static int state_read(struct source *source, struct state *state)
{
    struct leat_topic *topic = NULL;
    int rc = leat_topic_open_log(source->client, source->log, &topic);
    if (rc == LEAT_OK)
        rc = leat_topic_offset(topic, 0, LEAT_FROM_END, 0, time_left(source), &source->end);
    leat_topic_close(topic);
    return rc == LEAT_OK ? state_replay(state, records_pass, source) : rc;
}

static int uuid_compare(const void *left, const void *right)
{
    return strcmp(((const struct leat_topic_info *)left)->uuid,
                  ((const struct leat_topic_info *)right)->uuid);
}

struct walk {
    struct leat_topic_info *topics; /* in the order of their UUIDs */
    size_t topic_count;
    void (*visit)(void *context, const struct lag_kafka_group *group);
    void *context;
};

/* A partition's key is TOPIC-UUID/INDEX. NULL: the topic was deleted. */
static const struct leat_topic_info *topic_of(const struct walk *walk, const char *key,
                                              unsigned long *ret_index)
{
    struct leat_topic_info wanted;
    const char *slash = strchr(key, '/');
    if (!slash || (*ret_index = strtoul(slash + 1, NULL, 10)) >= LEAT_TOPIC_PARTITIONS_MAX)
        return NULL;
    (void)snprintf(wanted.uuid, sizeof(wanted.uuid), "%.*s", (int)(slash - key), key);
    return bsearch(&wanted, walk->topics, walk->topic_count, sizeof(wanted), uuid_compare);
}

/* The offsets are in the order of their keys, so those of a topic are adjacent. */
static void group_walk(const struct walk *walk, const struct group_row *row,
                       const struct offsets_row *stored)
{
    struct lag_kafka_group group = {.row = row, .topic = ""};
    lag_printable(row->key, group.name);
    for (size_t i = 0; stored && i < stored->offsets_count; i++) {
        unsigned long index = 0;
        const struct leat_topic_info *topic = topic_of(walk, stored->offsets[i].partition, &index);
        if (!topic || stored->offsets[i].offset < 0)
            continue;
        if (group.topic != topic->name) {
            if (group.topic[0])
                walk->visit(walk->context, &group);
            group.topic = topic->name;
            for (size_t k = 0; k < LEAT_TOPIC_PARTITIONS_MAX; k++)
                group.offsets[k] = LAG_NO_OFFSET;
        }
        group.offsets[index] = (uint64_t)stored->offsets[i].offset;
    }
    walk->visit(walk->context, &group);
}

static int groups_walk(const char *socket, const struct state *state, struct walk *walk)
{
    size_t most = leat_limits()->logs_max;
    if (!(walk->topics = calloc(most, sizeof(*walk->topics))))
        return LEAT_ENOMEM;
    walk->topics->size = sizeof(*walk->topics);
    int rc = leat_topic_list(socket, walk->topics, most, &walk->topic_count);
    if (rc == LEAT_OK) {
        qsort(walk->topics, walk->topic_count, sizeof(*walk->topics), uuid_compare);
        TABLE_EACH (state, TABLE_GROUPS, group_row, row)
            group_walk(walk, row, table_find(state, TABLE_OFFSETS, row->key));
    }
    free(walk->topics);
    return rc;
}

int lag_kafka_groups(const char *socket, struct leat_client *client, uint32_t log,
                     uint64_t timeout_ns,
                     void (*visit)(void *context, const struct lag_kafka_group *group),
                     void *context)
{
    struct source source = {client, log, 0, leat_now_ns(CLOCK_MONOTONIC) + timeout_ns};
    int rc = LEAT_ETRIMMED;
    for (int i = 0; i < ATTEMPTS && (rc == LEAT_ETRIMMED || rc == LEAT_ECORRUPT); i++) {
        struct state state = {0};
        rc = state_read(&source, &state);
        if (rc == LEAT_OK)
            rc = groups_walk(socket, &state, &(struct walk){.visit = visit, .context = context});
        state_release(&state);
    }
    return rc == LEAT_ENOTFOUND ? LEAT_OK : rc;
}
