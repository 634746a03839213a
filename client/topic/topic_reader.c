/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows all partitions of a topic, with one reader for each. The partitions take turns, so a busy
 * or failing one starves no other. Tests: tests/system/test_topics.py.
 */
#include <stdlib.h>

#include "read/reader_private.h"
#include "topic/topic_private.h"

#define TURN_RECORDS 64u

struct leat_topic_reader {
    const struct leat_topic *topic;
    enum leat_ack level;
    uint64_t follows;    /* leat_ring_log_bit() of all partitions */
    uint32_t turn;       /* the partition that is read */
    uint32_t turn_given; /* its records in this turn */
    struct leat_reader *readers[];
};

/* `offsets` replaces `value` unless it is NULL. */
static int readers_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
                        const uint64_t *offsets, enum leat_ack level,
                        struct leat_topic_reader **ret_reader)
{
    struct leat_topic_reader *reader =
        calloc(1, sizeof(*reader) + topic->count * sizeof(struct leat_reader *));
    if (!reader)
        return LEAT_ENOMEM;
    reader->topic = topic;
    reader->level = level;
    for (uint32_t i = 0; i < topic->count; i++) {
        int rc = leat_reader_open(topic->client, topic->logs[i], from, offsets ? offsets[i] : value,
                                  level, &reader->readers[i]);
        if (rc != LEAT_OK) {
            leat_topic_reader_close(reader);
            return rc;
        }
        reader->follows |= leat_ring_log_bit(topic->logs[i]);
    }
    *ret_reader = reader;
    return LEAT_OK;
}

int leat_topic_reader_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
                           enum leat_ack level, struct leat_topic_reader **ret_reader)
{
    return readers_open(topic, from, value, NULL, level, ret_reader);
}

int topic_reader_open_at(struct leat_topic *topic, const uint64_t *offsets,
                         struct leat_topic_reader **ret_reader)
{
    return readers_open(topic, LEAT_FROM_OFFSET, 0, offsets, LEAT_ACK_DURABLE, ret_reader);
}

void leat_topic_reader_close(struct leat_topic_reader *reader)
{
    for (uint32_t i = 0; reader && i < reader->topic->count; i++)
        leat_reader_close(reader->readers[i]);
    free(reader);
}

struct leat_reader *leat_topic_reader_of(const struct leat_topic_reader *reader, uint32_t partition)
{
    return partition < reader->topic->count ? reader->readers[partition] : NULL;
}

int leat_topic_reader_seek(struct leat_topic_reader *reader, uint32_t partition, uint64_t offset)
{
    const struct leat_topic *topic = reader->topic;
    struct leat_reader *moved;
    if (partition >= topic->count)
        return LEAT_EINVAL;
    int rc = leat_reader_open(topic->client, topic->logs[partition], LEAT_FROM_OFFSET, offset,
                              reader->level, &moved);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_close(reader->readers[partition]);
    reader->readers[partition] = moved;
    return LEAT_OK;
}

int leat_topic_reader_next(struct leat_topic_reader *reader, struct leat_record *ret_record,
                           uint32_t *partition)
{
    uint32_t unused;
    int later = LEAT_EAGAIN;
    partition = partition ? partition : &unused;
    *partition = reader->turn;
    for (uint32_t i = 0; i < reader->topic->count; i++) {
        uint32_t turn = reader->turn;
        int rc = leat_reader_next(reader->readers[turn], ret_record);
        if (rc != LEAT_OK || ++reader->turn_given == TURN_RECORDS) {
            reader->turn = (turn + 1) % reader->topic->count;
            reader->turn_given = 0;
        }
        if (rc == LEAT_EAGAIN)
            continue;
        *partition = turn;
        if (rc != LEAT_ENONODE && rc != LEAT_EVERIFYING)
            return rc;
        later = rc;
    }
    return later;
}

static bool all_at_end(const struct leat_topic_reader *reader)
{
    for (uint32_t i = 0; i < reader->topic->count; i++) {
        if (!reader->readers[i]->is_at_end)
            return false;
    }
    return true;
}

int leat_topic_reader_wait(struct leat_topic_reader *reader, uint64_t timeout_ns,
                           struct leat_record *ret_record, uint32_t *partition)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    struct client_pace pace = {0};
    for (;;) {
        int rc = leat_topic_reader_next(reader, ret_record, partition);
        if (rc != LEAT_EAGAIN && rc != LEAT_ENONODE && rc != LEAT_EVERIFYING)
            return rc;
        if (client_now_ns() >= deadline_ns)
            return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
        if (all_at_end(reader))
            client_await(reader->topic->client, &pace, reader->follows, deadline_ns);
        else
            client_pause(&pace);
    }
}
