/* SPDX-License-Identifier: Apache-2.0
 *
 * The offset that a start means in a partition. The client's thread.
 * Tests: tests/system/topics/test_topics.py, test_compaction.py.
 */
#include "leat/owner.h"
#include "read/reader_private.h"
#include "topic/topic_private.h"

struct found {
    uint64_t offset;
    uint64_t gap_end; /* wanted records before this offset may be gone; 0: none are */
};

static int offset_search(struct leat_client *client, uint32_t log, enum leat_from from,
                         uint64_t value, uint64_t end_position, struct found *found)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = leat_reader_open(client, log, from, value, LEAT_ACK_DURABLE | LEAT_READ_UNCOMMITTED,
                              &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_expect(reader, end_position);
    while ((rc = leat_reader_next(reader, &record)) == LEAT_ETRIMMED)
        found->gap_end = leat_reader_offset(reader);
    if (rc == LEAT_OK || rc == LEAT_EAGAIN)
        found->offset = rc == LEAT_OK ? record.offset : leat_reader_offset(reader);
    leat_reader_close(reader);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

/* The time lies at or before the partition's oldest record, so the image is read up to it. */
static int image_search(struct leat_topic *topic, uint32_t partition, uint64_t time_ns,
                        uint64_t deadline_ns, struct found *found)
{
    struct topic_lane lane = {0};
    struct leat_record record = {0};
    int rc = topic_lane_open(&lane, topic, partition, LEAT_FROM_START, 0, LEAT_ACK_DURABLE,
                             READER_STORE_PATIENT);
    if (rc != LEAT_OK)
        return rc;
    uint64_t gap_end = 0;
    bool has_older = false;
    do {
        lane.has_keys = false; /* it builds no table */
        rc = topic_lane_next(&lane, &record);
        if (rc == LEAT_ETRIMMED)
            gap_end = leat_reader_offset(lane.reader);
        if (rc == LEAT_OK && record.time_ns < time_ns) {
            has_older = true;
            gap_end = 0;
        }
    } while (rc == LEAT_OK
                 ? record.time_ns < time_ns
                 : rc == LEAT_ETRIMMED ||
                       (rc != LEAT_EAGAIN && topic_retries(topic->client, rc, deadline_ns)));
    if (rc == LEAT_OK && record.offset < found->offset)
        found->offset = record.offset;
    if (gap_end == 0 && !has_older && lane.reader->arena)
        gap_end = reader_start_offset(lane.reader);
    if (found->gap_end != 0) /* the image stands for what a compaction has trimmed */
        found->gap_end = gap_end;
    topic_lane_close(&lane);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

static int offset_find(struct leat_topic *topic, uint32_t partition, enum leat_from from,
                       uint64_t value, uint64_t end_position, uint64_t deadline_ns,
                       uint64_t *ret_offset)
{
    uint32_t log = topic->logs[partition];
    struct found found = {0}, oldest = {0};
    int rc = offset_search(topic->client, log, from, value, end_position, &found);
    if (rc == LEAT_OK && topic->images[partition] != 0)
        rc = offset_search(topic->client, log, LEAT_FROM_START, 0, end_position, &oldest);
    if (rc == LEAT_OK && oldest.offset > 0 && found.offset <= oldest.offset)
        rc = image_search(topic, partition, value, deadline_ns, &found);
    /* A reader or a consumer that begins at the last trimmed offset is told of the gap. */
    if (rc == LEAT_OK)
        *ret_offset =
            from == LEAT_FROM_TIME && found.gap_end != 0 ? found.gap_end - 1 : found.offset;
    return rc;
}

int leat_topic_offset(struct leat_topic *topic, uint32_t partition, enum leat_from from,
                      uint64_t value, uint64_t timeout_ns, uint64_t *ret_offset)
{
    if (!client_may_wait(topic->client))
        return LEAT_EBLOCKS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = LEAT_OK;
    if (partition >= topic->count)
        return LEAT_EINVAL;
    uint32_t log = topic->logs[partition];
    if (from == LEAT_FROM_OFFSET || (from == LEAT_FROM_START && topic->images[partition] != 0)) {
        *ret_offset = from == LEAT_FROM_OFFSET ? value : 0;
        return LEAT_OK;
    }
    if (from == LEAT_FROM_END)
        return topic_log_end(topic->client, log, deadline_ns, NULL, ret_offset);
    uint64_t end_position = 0;
    if (from == LEAT_FROM_TIME) /* a copy that lags would give its own end */
        rc = topic_log_end(topic->client, log, deadline_ns, &end_position, NULL);
    if (rc != LEAT_OK)
        return rc;
    do
        rc = offset_find(topic, partition, from, value, end_position, deadline_ns, ret_offset);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING ? LEAT_EDEADLINE : rc;
}
