/* SPDX-License-Identifier: Apache-2.0
 *
 * The operator of the topics (streams_private.h). It also creates and deletes one topic again and
 * again, under the same name.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/membership.h"
#include "streams_private.h"

#define PASSING "a-topic-whose-name-is-too-long-for-the-names-of-its-logs"
#define LIVES   8u

static struct {
    /* Of each life of the passing topic, in the order in which they were seen. */
    char uuids[LIVES][LEAT_UUID_BYTES];
    bool had_group[LIVES]; /* or may have */
    unsigned count, created;
} passing;

void stream_operator_begin(void)
{
    memset(&passing, 0, sizeof(passing));
}

static bool define(const char *socket, const char *name, uint32_t partitions, uint32_t flags)
{
    struct leat_topic_info info;
    char why[256];
    leat_topic_info_init(&info, sizeof(info));
    snprintf(info.name, sizeof(info.name), "%s", name);
    info.partitions = partitions;
    info.flags = flags;
    info.replicas = draw.voters_least > 3 ? (uint32_t)draw.voters_least : 0;
    info.compact_lag_ns = streams.lag_ns;
    info.compact_within_s = streams.tombstone_ns / SIM_MS % 3 == 0; /* in a third of the runs */
    info.tombstone_ns = streams.tombstone_ns;
    info.settings = (struct leat_log_entry){
        .segment_bytes = 1u << 20, .arena_bytes = 2u << 20, .entry_bytes_max = 41u << 10};
    int rc = leat_topic_define(socket, &info, STREAM_CALL_NS, why, sizeof(why));
    world_trace("the topic '%s' is defined: %s %s", name, leat_error_name(rc), why);
    return rc == LEAT_OK || rc == LEAT_EEXISTS;
}

/* CT3: no node shows half a topic. CT1: each partition names its topic. */
static bool describe(const char *socket, const char *name, struct leat_topic_info *ret_info)
{
    struct leat_log_label label = {.size = sizeof(label)};
    uint32_t logs[STREAM_PARTITIONS_MAX];
    ret_info->size = sizeof(*ret_info);
    if (leat_topic_describe(socket, name, ret_info, logs, STREAM_PARTITIONS_MAX) != LEAT_OK)
        return false;
    if (ret_info->missing != 0)
        world_fail("CT3", "the topic '%s' lacks %u logs", name, ret_info->missing);
    uint32_t partition = (uint32_t)stream_any(ret_info->partitions);
    if (leat_log_label(socket, logs[partition], &label) == LEAT_OK &&
        (label.role != LEAT_LOG_PARTITION || label.index != partition ||
         strcmp(label.parent, ret_info->uuid) != 0))
        world_fail("CT1", "partition %u of '%s' has another label", partition, name);
    return true;
}

static void grow(const char *socket, const char *name)
{
    struct leat_topic_info info;
    if (describe(socket, name, &info) && info.partitions < STREAM_PARTITIONS_MAX)
        reached.topics_grown +=
            leat_topic_grow(socket, name, info.partitions + 1, STREAM_CALL_NS, NULL, 0) == LEAT_OK;
}

/* CT1: a topic has neither the group of its predecessor nor that of another topic. */
static void group_create(struct stream_life *life, unsigned topic_life)
{
    struct leat_group *group;
    bool had_group = passing.had_group[topic_life];
    passing.had_group[topic_life] = true;
    int rc = leat_group_join(life->topic, STREAM_GROUP, NULL, STREAM_CALL_NS, &group, NULL, 0);
    if (rc >= 0)
        leat_group_leave(group);
    if (rc == 0 && !had_group)
        world_fail("CT1", "a new topic has a group already");
}

/* The topic was opened between two descriptions with one UUID, so it is that one. */
static void passing_use(struct stream_life *life, const struct leat_topic_info *info)
{
    struct leat_topic_info again;
    unsigned at = 0;
    while (at < passing.count && strcmp(passing.uuids[at], info->uuid) != 0)
        at++;
    if (at == passing.count)
        memcpy(passing.uuids[passing.count++], info->uuid, sizeof(info->uuid));
    if (leat_topic_open(life->client, PASSING, &life->topic) != LEAT_OK)
        return;
    if (describe(life->socket, PASSING, &again) && strcmp(again.uuid, info->uuid) == 0)
        group_create(life, at);
    leat_topic_close(life->topic);
    life->topic = NULL;
}

/* CT3: a deletion leaves no log behind. */
static void remains_look(const char *socket)
{
    struct leat_log_entry entries[128];
    struct leat_log_label label = {.size = sizeof(label)};
    size_t count = 0;
    if (leat_logs(socket, entries, 128, &count) != LEAT_OK)
        return;
    for (size_t i = 0; i < count && i < 128; i++) {
        if (leat_log_label(socket, entries[i].log, &label) == LEAT_OK && label.parent[0] != 0 &&
            label.parent_log == 0)
            world_fail("CT3", "the log '%s' outlives its parent", entries[i].name);
    }
}

static void passing_step(struct stream_life *life)
{
    struct leat_topic_info info;
    if (!describe(life->socket, PASSING, &info)) {
        if (passing.created < LIVES && ++passing.created)
            (void)define(life->socket, PASSING, 1 + (uint32_t)stream_any(2),
                         (uint32_t)stream_any(2) * LEAT_TOPIC_COMPACTED);
        return;
    }
    passing_use(life, &info);
    if (stream_any(4) == 0)
        grow(life->socket, PASSING);
    if (leat_topic_delete(life->socket, PASSING, NULL, 0) != LEAT_OK)
        return;
    reached.topics_deleted++;
    remains_look(life->socket);
}

void stream_operator_live(struct stream_life *life)
{
    if (streams.phase == STREAMS_FOUNDING) {
        if (define(life->socket, STREAM_COPIES, 1, 0) && define(life->socket, STREAM_WORK, 3, 0) &&
            define(life->socket, STREAM_TABLE, 1, LEAT_TOPIC_COMPACTED))
            streams.phase = STREAMS_RUNNING;
        return;
    }
    thread_sleep(stream_any(SIM_S));
    if (streams.phase != STREAMS_RUNNING)
        return;
    if (stream_any(3) == 0)
        grow(life->socket, stream_any(3) == 0 ? STREAM_TABLE : STREAM_WORK);
    else
        passing_step(life);
}
