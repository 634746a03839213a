/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows the partitions of a topic, with one lane for each. The partitions take turns, so a busy
 * or failing one starves no other. The node holds each request for a segment in the object store
 * for some milliseconds. So a blocking client's lanes never ask for one in their turns, and one of
 * them at a time is probed instead. Tests: tests/system/topics/test_topics.py, test_readers.py.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "include/client/stamp.h"
#include "read/reader_private.h"
#include "topic/consumer_private.h"

#define TURN_RECORDS 64u
#define PROBE_NS     (50 * CLIENT_MS)    /* between two probes, while other lanes have records */
#define SEARCH_NS    (10000 * CLIENT_MS) /* for a time in the image of one partition */

const uint64_t topic_beginnings[LEAT_TOPIC_PARTITIONS_MAX];

static int lane_open(struct leat_topic_reader *reader, uint32_t partition, enum leat_from from,
                     uint64_t value, uint32_t flags, uint64_t store_until_ns)
{
    struct leat_topic *topic = reader->topic;
    int rc = LEAT_OK;
    if (from == LEAT_FROM_TIME && topic->images[partition] != 0) {
        rc = leat_topic_offset(topic, partition, from, value, SEARCH_NS, &value);
        from = LEAT_FROM_OFFSET;
    }
    if (rc == LEAT_OK)
        rc = topic_lane_open(&reader->lanes[partition], topic, partition, from, value,
                             reader->level | flags, store_until_ns);
    if (rc == LEAT_OK) {
        reader->follows |= leat_ring_log_bit(topic->logs[partition]);
        reader_heed_verdicts(reader->lanes[partition].reader,
                             reader->flags & LEAT_PARTITION_UNCOMMITTED);
    }
    return rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc;
}

struct leat_topic_reader *topic_reader_new(struct leat_topic *topic)
{
    struct leat_topic_reader *reader = calloc(1, sizeof(*reader));
    if (!reader)
        return NULL;
    reader->topic = topic;
    topic->client->topic_readers++;
    reader->level = LEAT_ACK_DURABLE;
    reader->count = topic->count;
    reader->refresh_ns = topic->opened_ns + TOPIC_REFRESH_NS;
    reader->probe_ns = UINT64_MAX;
    reader->patience_ns = READER_PATIENCE_NS;
    return reader;
}

int leat_topic_reader_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
                           enum leat_ack level, struct leat_topic_reader **ret_reader)
{
    int rc = topic_check_restored(topic);
    if (rc != LEAT_OK)
        return rc;
    struct leat_topic_reader *reader = topic_reader_new(topic);
    if (!reader)
        return LEAT_ENOMEM;
    reader->level = level;
    reader->added_offsets = topic_beginnings;
    uint64_t store_until_ns = client_now_ns() + TOPIC_STORE_NS;
    for (uint32_t i = 0; i < topic->count; i++) {
        rc = lane_open(reader, i, from, value, 0, store_until_ns);
        if (rc != LEAT_OK) {
            leat_topic_reader_close(reader);
            return rc;
        }
        reader->lanes[i].may_have_keys = from == LEAT_FROM_OFFSET && value > 0;
    }
    *ret_reader = reader;
    return LEAT_OK;
}

int leat_partition_reader_open(struct leat_topic *topic, uint32_t partition, uint64_t offset,
                               uint32_t flags, struct leat_topic_reader **ret_reader)
{
    if (partition >= topic->count ||
        (flags & ~(uint32_t)(LEAT_PARTITION_UNCOMMITTED | LEAT_PARTITION_RESUMES)))
        return LEAT_EINVAL;
    struct leat_topic_reader *reader = topic_reader_new(topic);
    if (!reader)
        return LEAT_ENOMEM;
    reader->is_single = true;
    reader->turn = partition;
    reader->flags = flags;
    int rc = leat_topic_reader_seek(reader, partition, offset);
    if (rc == LEAT_OK)
        *ret_reader = reader;
    else
        leat_topic_reader_close(reader);
    return rc;
}

void leat_topic_reader_close(struct leat_topic_reader *reader)
{
    if (!reader)
        return;
    client_task_drop(&reader->refresh);
    reader->topic->client->topic_readers--;
    for (uint32_t i = 0; i < reader->topic->count; i++)
        topic_lane_close(&reader->lanes[i]);
    free(reader->lost);
    free(reader);
}

struct leat_reader *leat_topic_reader_of(const struct leat_topic_reader *reader, uint32_t partition)
{
    return partition < reader->topic->count ? reader->lanes[partition].reader : NULL;
}

int topic_reader_place(struct leat_topic_reader *reader, uint32_t partition, uint64_t offset)
{
    return partition < reader->topic->count ? lane_open(reader, partition, LEAT_FROM_OFFSET, offset,
                                                        LEAT_READ_UNCHECKED, READER_STORE_NEVER)
                                            : LEAT_EINVAL;
}

/* CR2. After a seek back, the caller has only keys that this lane has given. */
int leat_topic_reader_seek(struct leat_topic_reader *reader, uint32_t partition, uint64_t offset)
{
    if (partition >= reader->topic->count || (reader->is_single && partition != reader->turn))
        return LEAT_EINVAL;
    struct topic_lane *lane = &reader->lanes[partition];
    uint64_t began_ns = lane->reader && offset <= lane->reader->image_offset ? lane->began_ns : 0;
    int rc = lane_open(reader, partition, LEAT_FROM_OFFSET, offset, 0, READER_STORE_NEVER);
    if (rc != LEAT_OK || offset == 0)
        return rc;
    lane->began_ns = began_ns;
    lane->may_have_keys = !reader->is_single;
    if (reader->flags & LEAT_PARTITION_RESUMES) {
        lane->has_keys = true;
        lane->whole_ns = began_ns;
        lane->reader->last_given.time_ns = UINT64_MAX; /* the offset decides */
    }
    return LEAT_OK;
}

static int refresh_run(void *topic)
{
    int rc = leat_topic_refresh(topic);
    return rc < 0 ? rc : LEAT_OK;
}

/* Looks for added partitions if that is due. The next look makes up for one that fails. An event
 * loop is woken for it by wake.c. True: the topic has partitions without a lane. */
static bool lanes_refresh(struct leat_topic_reader *reader)
{
    struct leat_topic *topic = reader->topic;
    if (!reader->added_offsets || reader->is_bounded || topic->is_log ||
        client_now_ns() < reader->refresh_ns || client_is_forked(topic->client))
        return false;
    if (reader_run_task(topic->client, &reader->refresh, refresh_run, topic) != LEAT_EPENDING)
        reader->refresh_ns = client_now_ns() + TOPIC_REFRESH_NS;
    return reader->count < topic->count;
}

/* CG3: added partitions are read from their beginning, or from what a consumer has stored. */
static int lanes_add(struct leat_topic_reader *reader, uint32_t *partition)
{
    for (; reader->count < reader->topic->count; reader->count++) {
        int rc =
            !reader->added_offsets || reader->lanes[reader->count].reader
                ? LEAT_OK
                : topic_reader_place(reader, reader->count, reader->added_offsets[reader->count]);
        if (rc != LEAT_OK) {
            *partition = reader->count;
            return rc == LEAT_EAGAIN ? LEAT_ENONODE : rc;
        }
    }
    return LEAT_EAGAIN;
}

/* HI6: each partition that was read and no longer exists gives LEAT_EROLLBACK. */
static bool lost_take(struct leat_topic_reader *reader, uint32_t *partition)
{
    for (uint32_t i = reader->count; i < reader->lost_end; i++) {
        if (reader->lost[i].offset == 0)
            continue;
        reader->lost[i] = (struct leat_bookmark){0};
        *partition = i;
        return true;
    }
    free(reader->lost);
    reader->lost = NULL;
    return false;
}

static int lane_next(struct topic_lane *lane, struct leat_record *ret_record)
{
    int rc = lane->is_deferred ? history_check_deferred(lane) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    return lane->image_log != 0 ? topic_lane_next(lane, ret_record)
                                : leat_reader_next(lane->reader, ret_record);
}

/* While a partition waits for a segment, none keeps the others waiting for its own. */
static int lane_take_turn(struct leat_topic_reader *reader, struct topic_lane *lane,
                          uint64_t store_until_ns, struct leat_record *ret_record)
{
    if (!lane->reader || lane->is_paused)
        return LEAT_EAGAIN;
    if (lane->awaits_store && store_until_ns == READER_STORE_NEVER)
        return LEAT_EVERIFYING;
    if (reader->hurried_until_ns != 0 && client_is_late(reader->hurried_until_ns))
        reader->hurried_until_ns = 0;
    lane->reader->is_hurried = reader->hurried_until_ns != 0;
    lane->reader->store_until_ns = store_until_ns;
    int rc = lane_next(lane, ret_record);
    lane->reader->is_hurried = false;
    lane->reader->store_until_ns = READER_STORE_PATIENT;
    lane->awaits_store = rc == LEAT_EVERIFYING && (lane->is_deferred || lane->reader->resume ||
                                                   reader_is_in_store(lane->reader));
    if (lane->awaits_store && reader->probe_ns == UINT64_MAX)
        reader->probe_ns = 0;
    if (rc == LEAT_EVERIFYING && !lane->awaits_store)
        reader->hurried_until_ns = client_now_ns() + READER_PATIENCE_NS;
    return rc;
}

static int lanes_take_turns(struct leat_topic_reader *reader, uint64_t store_until_ns,
                            struct leat_record *ret_record, uint32_t *partition)
{
    int later = LEAT_EAGAIN;
    for (uint32_t i = 0; i < reader->count; i++) {
        uint32_t turn = reader->turn;
        int rc = lane_take_turn(reader, &reader->lanes[turn], store_until_ns, ret_record);
        LEAT_DASSERT(turn < reader->count && reader->turn_given < TURN_RECORDS);
        if (rc != LEAT_OK || ++reader->turn_given == TURN_RECORDS) {
            reader->turn = (turn + 1) % reader->count;
            reader->turn_given = 0;
        }
        if (rc == LEAT_EAGAIN)
            continue;
        *partition = turn;
        if (!reader_is_for_later(rc))
            return rc;
        later = rc;
    }
    return later;
}

static bool store_is_overdue(const struct leat_topic_reader *reader)
{
    return client_is_late(reader->stalled_ns != 0 ? reader->stalled_ns + reader->patience_ns
                                                  : UINT64_MAX);
}

/* It stays with one lane while the store is not overdue, because the node may have room for only
 * one segment. */
static int store_probe(struct leat_topic_reader *reader, struct leat_record *ret_record,
                       uint32_t *partition)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        uint32_t at = (reader->probed + i) % reader->count;
        struct topic_lane *lane = &reader->lanes[at];
        lane->awaits_store &= !lane->is_paused;
        if (!lane->awaits_store)
            continue;
        int rc = lane_take_turn(reader, lane, READER_STORE_ONCE, ret_record);
        bool has_failed = reader_is_for_later(rc) && rc != LEAT_EAGAIN;
        uint64_t now_ns = client_now_ns();
        if (!has_failed || reader->stalled_ns == 0)
            reader->stalled_ns = has_failed ? now_ns : 0;
        reader->probe_ns = has_failed ? now_ns + PROBE_NS : 0;
        reader->probed = at + (!has_failed || store_is_overdue(reader));
        *partition = at;
        return rc;
    }
    reader->probe_ns = UINT64_MAX;
    reader->stalled_ns = 0;
    return LEAT_EAGAIN;
}

static int lanes_next_blocking(struct leat_topic_reader *reader, struct leat_record *ret_record,
                               uint32_t *partition)
{
    bool probes = reader->probe_ns != UINT64_MAX && client_is_late(reader->probe_ns);
    for (struct client_pace pace = {0};; probes = true, client_pause(&pace)) {
        int rc = probes ? store_probe(reader, ret_record, partition) : LEAT_EAGAIN;
        if (reader_is_for_later(rc))
            rc = lanes_take_turns(reader, READER_STORE_NEVER, ret_record, partition);
        if (rc != LEAT_EVERIFYING || reader->probe_ns == UINT64_MAX ||
            (probes &&
             (store_is_overdue(reader) || client_is_late(client_wait_end_ns(UINT64_MAX)))))
            return rc;
    }
}

static int lanes_next(struct leat_topic_reader *reader, struct leat_record *ret_record,
                      uint32_t *partition)
{
    *partition = reader->turn;
    if (reader->lost && lost_take(reader, partition))
        return LEAT_EROLLBACK;
    int later = lanes_add(reader, partition);
    if (later != LEAT_EAGAIN && later != LEAT_ENONODE)
        return later;
    if (reader->is_single)
        return lane_next(&reader->lanes[reader->turn], ret_record);
    int rc = client_may_wait(reader->topic->client)
                 ? lanes_next_blocking(reader, ret_record, partition)
                 : lanes_take_turns(reader, READER_STORE_PATIENT, ret_record, partition);
    return rc == LEAT_EAGAIN ? later : rc;
}

/* A busy reader reads the clock only between two turns. */
int leat_topic_reader_next(struct leat_topic_reader *reader, struct leat_record *ret_record,
                           uint32_t *partition)
{
    uint32_t unused;
    partition = partition ? partition : &unused;
    bool is_within_turn = reader->turn_given != 0;
    if (!is_within_turn)
        (void)lanes_refresh(reader);
    int rc = lanes_next(reader, ret_record, partition);
    return rc == LEAT_EAGAIN && is_within_turn && lanes_refresh(reader)
               ? lanes_next(reader, ret_record, partition)
               : rc;
}

static bool all_at_end(const struct leat_topic_reader *reader)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        const struct topic_lane *lane = &reader->lanes[i];
        if (lane->reader && !lane->is_paused && !lane->reader->is_at_end)
            return false;
    }
    return reader->count == reader->topic->count;
}

void topic_reader_await(struct leat_topic_reader *reader, struct client_pace *pace,
                        uint64_t also_follows, uint64_t until_ns)
{
    if (all_at_end(reader))
        client_await(reader->topic->client, pace, reader->follows | also_follows, until_ns);
    else
        client_pause(pace);
}

int leat_topic_reader_wait(struct leat_topic_reader *reader, uint64_t timeout_ns,
                           struct leat_record *ret_record, uint32_t *partition)
{
    if (!client_may_wait(reader->topic->client))
        return LEAT_EBLOCKS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct client_pace pace = {0};
    for (;;) {
        int rc = leat_topic_reader_next(reader, ret_record, partition);
        if (!reader_is_for_later(rc))
            return rc;
        if (client_is_late(deadline_ns))
            return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
        topic_reader_await(reader, &pace, 0, deadline_ns);
    }
}
