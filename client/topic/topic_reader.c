/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows the partitions of a topic, with one lane for each. The partitions take turns, so a busy
 * or failing one starves no other. Tests: tests/system/test_topics.py.
 */
#include <stdlib.h>

#include "include/client/stamp.h"
#include "read/reader_private.h"
#include "topic/topic_private.h"

#define TURN_RECORDS 64u
#define SEARCH_NS    (10000 * CLIENT_MS) /* for a time in the image of one partition */

static int lane_open(struct leat_topic_reader *reader, uint32_t partition, enum leat_from from,
                     uint64_t value)
{
    struct leat_topic *topic = reader->topic;
    int rc = LEAT_OK;
    if (from == LEAT_FROM_TIME && topic->images[partition] != 0) {
        rc = leat_topic_offset(topic, partition, from, value, SEARCH_NS, &value);
        from = LEAT_FROM_OFFSET;
    }
    if (rc == LEAT_OK)
        rc = topic_lane_open(&reader->lanes[partition], topic, partition, from, value,
                             reader->level);
    if (rc == LEAT_OK) {
        reader->follows |= leat_ring_log_bit(topic->logs[partition]);
        reader_heed_verdicts(reader->lanes[partition].reader, reader->flags);
    }
    return rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc;
}

struct leat_topic_reader *topic_reader_new(struct leat_topic *topic)
{
    struct leat_topic_reader *reader = calloc(1, sizeof(*reader));
    if (!reader)
        return NULL;
    reader->topic = topic;
    reader->level = LEAT_ACK_DURABLE;
    reader->count = topic->count;
    return reader;
}

int leat_topic_reader_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
                           enum leat_ack level, struct leat_topic_reader **ret_reader)
{
    static const uint64_t beginnings[LEAT_TOPIC_PARTITIONS_MAX];
    struct leat_topic_reader *reader = topic_reader_new(topic);
    if (!reader)
        return LEAT_ENOMEM;
    reader->level = level;
    reader->added_offsets = beginnings;
    for (uint32_t i = 0; i < topic->count; i++) {
        int rc = lane_open(reader, i, from, value);
        if (rc != LEAT_OK) {
            leat_topic_reader_close(reader);
            return rc;
        }
    }
    *ret_reader = reader;
    return LEAT_OK;
}

int leat_partition_reader_open(struct leat_topic *topic, uint32_t partition, uint64_t offset,
                               uint32_t flags, struct leat_topic_reader **ret_reader)
{
    if (partition >= topic->count || (flags & ~(uint32_t)LEAT_PARTITION_UNCOMMITTED))
        return LEAT_EINVAL;
    struct leat_topic_reader *reader = topic_reader_new(topic);
    if (!reader)
        return LEAT_ENOMEM;
    reader->is_single = true;
    reader->turn = partition;
    reader->flags = flags;
    int rc = lane_open(reader, partition, LEAT_FROM_OFFSET, offset);
    if (rc == LEAT_OK)
        *ret_reader = reader;
    else
        leat_topic_reader_close(reader);
    return rc;
}

void leat_topic_reader_close(struct leat_topic_reader *reader)
{
    for (uint32_t i = 0; reader && i < reader->topic->count; i++)
        topic_lane_close(&reader->lanes[i]);
    free(reader);
}

struct leat_reader *leat_topic_reader_of(const struct leat_topic_reader *reader, uint32_t partition)
{
    return partition < reader->topic->count ? reader->lanes[partition].reader : NULL;
}

int leat_topic_reader_seek(struct leat_topic_reader *reader, uint32_t partition, uint64_t offset)
{
    if (reader->is_single && partition != reader->turn)
        return LEAT_EINVAL;
    return partition < reader->topic->count ? lane_open(reader, partition, LEAT_FROM_OFFSET, offset)
                                            : LEAT_EINVAL;
}

/* CG3: added partitions are read from their beginning, or from what a consumer has stored. */
static int lanes_add(struct leat_topic_reader *reader, uint32_t *partition)
{
    for (; reader->count < reader->topic->count; reader->count++) {
        int rc = !reader->added_offsets || reader->lanes[reader->count].reader
                     ? LEAT_OK
                     : lane_open(reader, reader->count, LEAT_FROM_OFFSET,
                                 reader->added_offsets[reader->count]);
        if (rc != LEAT_OK) {
            *partition = reader->count;
            return rc == LEAT_EAGAIN ? LEAT_ENONODE : rc;
        }
    }
    return LEAT_EAGAIN;
}

static int lane_next(struct topic_lane *lane, struct leat_record *ret_record)
{
    if (!lane->reader || lane->is_paused)
        return LEAT_EAGAIN;
    return lane->image_log != 0 ? topic_lane_next(lane, ret_record)
                                : leat_reader_next(lane->reader, ret_record);
}

/* While a partition waits for a segment, which an object store may not send for hours, none keeps
 * the others waiting for its own. */
static int lane_take_turn(struct leat_topic_reader *reader, struct topic_lane *lane,
                          struct leat_record *ret_record)
{
    if (reader->hurried_until_ns != 0 && client_is_late(reader->hurried_until_ns))
        reader->hurried_until_ns = 0;
    if (lane->reader)
        lane->reader->is_hurried = reader->hurried_until_ns != 0;
    int rc = lane_next(lane, ret_record);
    if (lane->reader)
        lane->reader->is_hurried = false;
    if (rc == LEAT_EVERIFYING)
        reader->hurried_until_ns = client_now_ns() + READER_PATIENCE_NS;
    return rc;
}

int leat_topic_reader_next(struct leat_topic_reader *reader, struct leat_record *ret_record,
                           uint32_t *partition)
{
    uint32_t unused;
    partition = partition ? partition : &unused;
    *partition = reader->turn;
    int later = lanes_add(reader, partition);
    if (later != LEAT_EAGAIN && later != LEAT_ENONODE)
        return later;
    if (reader->is_single)
        return lane_next(&reader->lanes[reader->turn], ret_record);
    for (uint32_t i = 0; i < reader->count; i++) {
        uint32_t turn = reader->turn;
        int rc = lane_take_turn(reader, &reader->lanes[turn], ret_record);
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
