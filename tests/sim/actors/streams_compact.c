/* SPDX-License-Identifier: Apache-2.0
 *
 * Keepers that compete for the compacted topic, and readers that build its table
 * (streams_private.h).
 */
#include <string.h>

#include "streams_private.h"

#define WAIT_NS   (50 * SIM_MS)
#define FEW_KEYS  6u /* in a keeper's table, so that it overflows */
#define KEY_BYTES 32u
#define COMPACTED UINT64_MAX /* a record's position */

/* ---- keepers ---- */

static int keeper_rest(const struct leat_compaction *run, void *context)
{
    (void)run, (void)context;
    if (stream_any(4) == 0)
        thread_sleep(stream_any(200 * SIM_MS));
    return stream_any(16) == 0;
}

void stream_keeper_live(struct stream_life *life)
{
    for (unsigned runs = 0; runs < 4 && streams.phase == STREAMS_RUNNING; runs++) {
        struct leat_compaction run = {
            .size = sizeof(run),
            .flags = (uint32_t)stream_any(2) * LEAT_COMPACT_GENTLY,
            .memory_bytes = KEY_BYTES * (stream_any(4) == 0 ? FEW_KEYS : 4 * STREAM_KEYS),
            .progress = keeper_rest};
        uint32_t partition =
            (uint32_t)stream_any(1 + stream_any(leat_topic_partitions(life->topic)));
        int rc = leat_topic_compact(life->topic, partition, &run, STREAM_CALL_NS);
        world_trace("partition %u is compacted to %lu: %s", partition, (unsigned long)run.cut,
                    rc < 0 ? leat_error_name(rc) : "done");
        reached.compactions += rc == 1;
        reached.full_keys += run.due_records > 0;
        reached.keepers_fenced += rc == LEAT_EFENCEDOUT;
        if (rc == LEAT_ETRIMMED || (rc == LEAT_ECORRUPT && !sim_current->process->host->hurt))
            world_fail("CP1", "a keeper of partition %u gets %s", partition, leat_error_name(rc));
        thread_sleep(stream_any(300 * SIM_MS));
    }
}

/* ---- readers ---- */

/* Each holds a key's newest offset plus one, or 0. The last one counts the records without a key.
 */
struct table {
    uint64_t read[STREAM_KEYS + 1], model[STREAM_KEYS + 1];
    uint64_t next_offset;
};

static void table_put(uint64_t *table, uint32_t partition, uint64_t offset)
{
    struct stream_content content =
        stream_content_at((struct stream_place){partition, offset}, true);
    if (content.key == STREAM_KEYS)
        table[STREAM_KEYS]++;
    else
        table[content.key] = content.is_tombstone ? 0 : offset + 1;
}

/* CP3 promises a deletion only to a reader that takes less than the tombstones' time. */
static void table_look(const struct table *table, uint32_t partition, uint64_t began_ns)
{
    bool is_slow = world.now_ns - began_ns > streams.tombstone_ns / 2 || draw.realtime_ms > 0;
    for (uint32_t key = 0; key <= STREAM_KEYS; key++) {
        bool is_deleted = key < STREAM_KEYS && table->model[key] == 0;
        if (table->read[key] != table->model[key] && !(is_deleted && is_slow))
            world_fail(is_deleted ? "CP3" : "CP4",
                       "below offset %lu of partition %u a reader has %lu for key %u, expected %lu",
                       (unsigned long)table->next_offset, partition,
                       (unsigned long)table->read[key], key, (unsigned long)table->model[key]);
    }
}

/* CP2. A clock that jumps moves log time only a little, but more than this margin. */
static void age_look(const struct leat_record *record)
{
    if (draw.realtime_ms == 0 && record->time_ns + streams.lag_ns / 2 > world_realtime_ns() &&
        streams.lag_ns > 0)
        world_fail("CP2", "offset %lu is compacted before half of the lag has passed",
                   (unsigned long)record->offset);
}

static int table_read(struct leat_topic_reader *reader, struct table *tables, uint64_t began_ns)
{
    struct leat_record record;
    uint32_t partition = 0;
    int rc = leat_topic_reader_wait(reader, WAIT_NS, &record, &partition);
    if (rc == LEAT_ETRIMMED || (rc == LEAT_ECORRUPT && !sim_current->process->host->hurt))
        world_fail("CP1", "a reader of partition %u gets %s", partition, leat_error_name(rc));
    if (rc != LEAT_OK)
        return rc;
    struct table *table = &tables[partition];
    stream_record_check(leat_topic_reader_of(reader, partition), &record, partition, true);
    if (record.offset < table->next_offset)
        world_fail("CP4", "partition %u gives offset %lu after %lu", partition,
                   (unsigned long)record.offset, (unsigned long)table->next_offset - 1);
    table_put(table->read, partition, record.offset);
    for (; table->next_offset <= record.offset; table->next_offset++)
        table_put(table->model, partition, table->next_offset);
    reached.compacted_reads += record.position == COMPACTED;
    if (record.position == COMPACTED)
        age_look(&record);
    else
        table_look(table, partition, began_ns);
    return LEAT_OK;
}

void stream_table_live(struct stream_life *life)
{
    struct table tables[STREAM_PARTITIONS_MAX] = {0};
    struct leat_topic_reader *reader;
    uint64_t began_ns = world.now_ns, rest_ns = stream_any(2) * stream_any(streams.tombstone_ns);
    if (leat_topic_reader_open(life->topic, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader) !=
        LEAT_OK)
        return;
    for (uint64_t left = stream_any(200); left > 0 && streams.phase == STREAMS_RUNNING; left--) {
        int rc = table_read(reader, tables, began_ns);
        if (rc != LEAT_OK && !stream_may_repeat(rc))
            break;
        if (stream_any(16) == 0) /* so that a trim overtakes it */
            thread_sleep(rest_ns);
    }
    leat_topic_reader_close(reader);
}

static bool partition_audit(struct leat_topic *topic, struct leat_topic_reader *reader,
                            struct table *tables, uint32_t partition, uint64_t began_ns)
{
    struct table *table = &tables[partition];
    uint64_t end;
    int rc = leat_topic_offset(topic, partition, LEAT_FROM_END, 0, STREAM_CALL_NS, &end);
    while (rc == LEAT_OK && leat_reader_offset(leat_topic_reader_of(reader, partition)) < end)
        rc = table_read(reader, tables, began_ns);
    if (rc != LEAT_OK && !(rc == LEAT_EDEADLINE &&
                           leat_reader_offset(leat_topic_reader_of(reader, partition)) >= end))
        return false;
    for (; table->next_offset < end; table->next_offset++)
        table_put(table->model, partition, table->next_offset);
    table_look(table, partition, began_ns);
    return true;
}

bool stream_table_audit(struct stream_life *life)
{
    struct table tables[STREAM_PARTITIONS_MAX] = {0};
    struct leat_topic_reader *reader = NULL;
    struct leat_topic *topic = NULL;
    uint64_t began_ns = world.now_ns;
    streams.awaited = "the compacted topic cannot be read";
    bool is_read =
        leat_topic_open(life->client, STREAM_TABLE, &topic) == LEAT_OK &&
        leat_topic_reader_open(topic, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader) == LEAT_OK;
    for (uint32_t i = 0; is_read && i < leat_topic_partitions(topic); i++)
        is_read = partition_audit(topic, reader, tables, i, began_ns);
    leat_topic_reader_close(reader);
    leat_topic_close(topic);
    return is_read;
}
