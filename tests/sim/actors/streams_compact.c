/* SPDX-License-Identifier: Apache-2.0
 *
 * Keepers that compete for the compacted topic, and readers that build its table
 * (streams_private.h).
 */
#include <string.h>

#include "streams_private.h"
#include "topic/image_private.h"

#define WAIT_NS   (50 * SIM_MS)
#define FEW_KEYS  6u /* in a keeper's table, so that it overflows */
#define KEY_BYTES 32u
#define COMPACTED UINT64_MAX /* a record's position */

/* False also if the clocks jump, because times then prove nothing. */
static bool manifest_load(struct leat_topic *topic, uint32_t partition,
                          struct image_manifest *ret_manifest)
{
    struct image_view view;
    if (draw.realtime_ms > 0 ||
        image_view_load(topic->client, topic->images[partition], &topic->uuids[partition],
                        client_now_ns() + STREAM_CALL_NS, &view) != LEAT_OK)
        return false;
    *ret_manifest = view.manifest;
    return true;
}

/* ---- keepers ---- */

static void purge_look(struct leat_topic *topic, uint32_t partition)
{
    struct image_manifest manifest;
    if (manifest_load(topic, partition, &manifest) &&
        manifest.purged_ns + (streams.lag_ns + streams.tombstone_ns) / 2 > manifest.made_ns)
        world_fail("CP3", "the tombstone at offset %lu is dropped before half of its time",
                   (unsigned long)manifest.purged_end - 1);
}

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
        if (rc == 1)
            purge_look(life->topic, partition);
        thread_sleep(stream_any(300 * SIM_MS));
    }
}

/* ---- readers ---- */

static void table_put(uint64_t *table, uint32_t partition, uint64_t offset)
{
    struct stream_content content =
        stream_content_at((struct stream_place){partition, offset}, true);
    if (content.key == STREAM_KEYS)
        table[STREAM_KEYS]++;
    else
        table[content.key] = content.is_tombstone ? 0 : offset + 1;
}

static void model_advance(struct stream_table *table, uint32_t partition, uint64_t end)
{
    for (; table->next_offset < end; table->next_offset++)
        table_put(table->model, partition, table->next_offset);
}

void stream_table_take(struct stream_table *table, uint32_t partition, uint64_t offset)
{
    if (offset < table->next_offset)
        world_fail("CP4", "partition %u gives offset %lu after %lu", partition,
                   (unsigned long)offset, (unsigned long)table->next_offset - 1);
    table_put(table->read, partition, offset);
    model_advance(table, partition, offset + 1);
}

/* Purged tombstones and their keys may follow the last record. One without a key is never dropped.
 */
void stream_table_end(struct stream_table *table, uint32_t partition, uint64_t end)
{
    model_advance(table, partition, end);
    while (table->model[STREAM_KEYS] == table->read[STREAM_KEYS]) {
        if (memcmp(table->read, table->model, sizeof(table->read)) == 0)
            return;
        model_advance(table, partition, table->next_offset + 1);
    }
    world_fail("CR1", "a reader ends with a table that partition %u never had from offset %lu on",
               partition, (unsigned long)end);
}

static void table_look(const struct stream_table *table, uint32_t partition)
{
    for (uint32_t key = 0; key <= STREAM_KEYS; key++) {
        bool is_deleted = key < STREAM_KEYS && table->model[key] == 0;
        if (table->read[key] != table->model[key])
            world_fail(is_deleted ? "CR2" : "CP4",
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

static void stale_look(struct leat_topic *topic, const struct stream_table *table,
                       uint32_t partition)
{
    struct image_manifest manifest;
    reached.stale_readers++;
    if (manifest_load(topic, partition, &manifest) &&
        (table->next_offset == 0 || manifest.purged_end <= table->next_offset ||
         manifest.purged_end <= table->first_cut))
        world_fail("CR2", "a reader of partition %u must start over, and has missed no deletion",
                   partition);
}

static int table_read(struct leat_topic_reader *reader, struct stream_table *tables)
{
    struct leat_record record;
    uint32_t partition = 0;
    int rc = leat_topic_reader_wait(reader, WAIT_NS, &record, &partition);
    if (rc == LEAT_ETRIMMED || (rc == LEAT_ECORRUPT && !sim_current->process->host->hurt))
        world_fail("CP1", "a reader of partition %u gets %s", partition, leat_error_name(rc));
    if (rc == LEAT_ESTALE)
        stale_look(reader->topic, &tables[partition], partition);
    if (rc != LEAT_OK)
        return rc;
    struct stream_table *table = &tables[partition];
    stream_record_check(leat_topic_reader_of(reader, partition), &record, partition, true);
    if (table->next_offset == 0 && record.position == COMPACTED)
        table->first_cut = reader->lanes[partition].image->cut;
    stream_table_take(table, partition, record.offset);
    reached.compacted_reads += record.position == COMPACTED;
    if (record.position == COMPACTED)
        age_look(&record);
    else
        table_look(table, partition);
    return LEAT_OK;
}

void stream_table_live(struct stream_life *life)
{
    struct stream_table tables[STREAM_PARTITIONS_MAX] = {0};
    struct leat_topic_reader *reader;
    uint64_t rest_ns = stream_any(3) * stream_any(SIM_S + streams.tombstone_ns);
    if (leat_topic_reader_open(life->topic, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader) !=
        LEAT_OK)
        return;
    if (leat_reader_offset(leat_topic_reader_of(reader, 0)) != 0)
        world_fail("CP4",
                   "a new reader reports an offset beyond the image that it has yet to read");
    for (uint64_t left = stream_any(200); left > 0 && streams.phase == STREAMS_RUNNING; left--) {
        int rc = table_read(reader, tables);
        if (rc != LEAT_OK && !stream_may_repeat(rc))
            break;
        if (stream_any(16) == 0) /* so that a trim overtakes it */
            thread_sleep(rest_ns);
    }
    leat_topic_reader_close(reader);
}

static bool partition_audit(struct leat_topic *topic, struct leat_topic_reader *reader,
                            struct stream_table *tables, uint32_t partition)
{
    struct stream_table *table = &tables[partition];
    uint64_t end;
    int rc = leat_topic_offset(topic, partition, LEAT_FROM_END, 0, STREAM_CALL_NS, &end);
    while (rc == LEAT_OK && leat_reader_offset(leat_topic_reader_of(reader, partition)) < end)
        rc = table_read(reader, tables);
    if (rc != LEAT_OK && !(rc == LEAT_EDEADLINE &&
                           leat_reader_offset(leat_topic_reader_of(reader, partition)) >= end))
        return false;
    model_advance(table, partition, end);
    table_look(table, partition);
    return true;
}

bool stream_table_audit(struct stream_life *life)
{
    struct stream_table tables[STREAM_PARTITIONS_MAX] = {0};
    struct leat_topic_reader *reader = NULL;
    struct leat_topic *topic = NULL;
    streams.awaited = "the compacted topic cannot be read";
    bool is_read =
        leat_topic_open(life->client, STREAM_TABLE, &topic) == LEAT_OK &&
        leat_topic_reader_open(topic, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader) == LEAT_OK;
    for (uint32_t i = 0; is_read && i < leat_topic_partitions(topic); i++)
        is_read = partition_audit(topic, reader, tables, i);
    leat_topic_reader_close(reader);
    leat_topic_close(topic);
    return is_read;
}
