/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows one partition. Where a compacted partition is trimmed, the lane takes the newest image,
 * gives its records in the place of the partition's reader, and goes on in the partition at the cut
 * (CP4). The reader's image_offset is the next offset to give in both states.
 * Tests: tests/system/topics/test_compaction.py, test_readers.py, tests/sim/.
 */
#include "base/assert.h"
#include "base/compare.h"
#include "bookmark/bookmark_private.h"
#include "topic/image_private.h"

int topic_lane_open(struct topic_lane *lane, const struct leat_topic *topic, uint32_t partition,
                    enum leat_from from, uint64_t value, enum leat_ack level,
                    uint64_t store_until_ns)
{
    struct leat_reader *reader;
    if (topic->images[partition] != 0 && from == LEAT_FROM_START) {
        from = LEAT_FROM_OFFSET;
        value = 0;
    }
    int rc = reader_open(topic->client, topic->logs[partition], from, value, level, store_until_ns,
                         &reader);
    if (rc != LEAT_OK)
        return rc;
    reader->image_offset = from == LEAT_FROM_OFFSET ? value : leat_reader_offset(reader);
    reader->has_image = topic->images[partition] != 0;
    reader->store_until_ns = READER_STORE_PATIENT;
    reader->lane = lane;
    topic_lane_close(lane);
    *lane = (struct topic_lane){.reader = reader,
                                .image_log = topic->images[partition],
                                .partition = &topic->uuids[partition]};
    return LEAT_OK;
}

void topic_lane_move(struct topic_lane *lane, uint64_t offset)
{
    LEAT_ASSERT(!lane->has_keys && !lane->image);
    reader_move(lane->reader, offset);
}

void topic_lane_close(struct topic_lane *lane)
{
    client_task_drop(&lane->task);
    image_cursor_close(lane->image);
    leat_reader_close(lane->reader);
    *lane = (struct topic_lane){0};
}

int topic_lane_run(struct topic_lane *lane, int (*run)(void *lane))
{
    return reader_run_task(lane->reader->client, &lane->task, run, lane);
}

/* The image has stood for all below `cut`. LEAT_ETRIMMED: the partition begins above that. */
static int lane_leave_image(struct topic_lane *lane, uint64_t cut)
{
    struct leat_reader *reader = lane->reader;
    image_cursor_close(lane->image);
    lane->image = NULL;
    reader->is_in_image = false;
    if (reader->image_offset < cut)
        reader->image_offset = cut;
    if (reader->image_offset < lane->log_start) {
        reader->image_offset = lane->log_start;
        return LEAT_ETRIMMED;
    }
    reader->value = reader->placed_offset = reader->image_offset;
    return LEAT_OK;
}

/* CR2. Records can share a time, and a forced recovery can reuse offsets, so both are compared. */
static bool lane_misses_deletion(const struct topic_lane *lane,
                                 const struct image_manifest *manifest)
{
    return lane->has_keys && manifest->purged_ns > lane->whole_ns &&
           (manifest->purged_end > lane->reader->image_offset ||
            manifest->purged_ns > lane->reader->last_given.time_ns);
}

/* CR2. Only the caller knows whether it has keys from before its offset, so it is told once. */
static bool lane_may_miss_deletion(const struct topic_lane *lane,
                                   const struct image_manifest *manifest)
{
    return lane->may_have_keys && manifest->purged_ns > lane->began_ns &&
           manifest->purged_end > lane->reader->image_offset;
}

static int lane_open_image(void *argument)
{
    struct topic_lane *lane = argument;
    struct leat_reader *reader = lane->reader;
    struct image_view view;
    uint64_t deadline_ns = client_now_ns() + READER_PATIENCE_NS, end = 0;
    LEAT_ASSERT(!lane->image);
    int rc = image_view_load(reader->client, lane->image_log, lane->partition, deadline_ns, &view);
    if (rc != LEAT_OK)
        return rc;
    lane->is_stale = lane_misses_deletion(lane, &view.manifest);
    if (lane->is_stale || lane_may_miss_deletion(lane, &view.manifest)) {
        lane->may_have_keys = false;
        return LEAT_ESTALE;
    }
    if (view.manifest.cut <= reader->image_offset ||
        view.manifest_offset + 1 == lane->trimmed_manifest)
        return lane_leave_image(lane, 0);
    /* HI1: the compaction has relied on verdicts beyond its cut, and they lie below this end. */
    rc = topic_log_end(reader->client, reader->log_id, deadline_ns, NULL, &end);
    if (rc == LEAT_OK)
        rc = image_cursor_open(reader->client, lane->image_log, &view, reader->image_offset,
                               deadline_ns, &lane->image);
    if (rc == LEAT_OK)
        reader->relied_end = larger(reader->relied_end, larger(end, view.manifest.cut));
    if (rc == LEAT_ETRIMMED)
        lane->trimmed_manifest = view.manifest_offset + 1;
    return rc == LEAT_ETRIMMED ? LEAT_OK : rc;
}

static void lane_give(struct leat_reader *reader, const struct image_entry *entry,
                      struct leat_record *ret_record)
{
    reader->stored = (struct leat_part){.bytes = entry->bytes};
    reader->stored.length_bytes = (uint32_t)entry->length;
    reader->is_keyed = entry->flags & IMAGE_ENTRY_KEYED;
    reader->prefix = reader->is_keyed ? leat_keyed_parse(entry->bytes, entry->length)
                                      : (struct leat_keyed_prefix){0};
    reader->last_given = (struct reader_given){entry->offset + 1, entry->time_ns};
    reader->image_offset = entry->offset + 1;
    if (entry->offset + 1 == reader->relied_end) /* the partition no longer has this witness */
        reader->witness =
            (struct reader_witness){entry->offset + 1, entry->time_ns,
                                    witness_hash(entry->bytes, entry->length, reader->is_keyed)};
    *ret_record = (struct leat_record){.data = entry->bytes + reader->prefix.value_at,
                                       .length = entry->length - reader->prefix.value_at,
                                       .offset = entry->offset,
                                       .position = UINT64_MAX,
                                       .time_ns = entry->time_ns};
}

/* Returns 1 with a record, 0 to be called again, or an error. */
static int lane_step_image(struct topic_lane *lane, struct leat_record *ret_record)
{
    struct image_entry entry;
    lane->reader->stored.bytes = NULL;
    if (lane->is_stale)
        return LEAT_ESTALE;
    if (!lane->image || lane->task)
        return topic_lane_run(lane, lane_open_image);
    lane->image->wanted = lane->reader->image_offset;
    int rc = image_cursor_next(lane->image, &entry);
    if (rc == IMAGE_END || (rc == LEAT_OK && !lane->has_keys))
        lane->whole_ns = lane->image->whole_ns;
    if (rc == LEAT_OK) {
        if (!lane->has_keys && !lane->may_have_keys)
            lane->began_ns = lane->image->whole_ns;
        lane->has_keys = true;
        lane_give(lane->reader, &entry, ret_record);
        return 1;
    }
    if (rc == IMAGE_END)
        return lane_leave_image(lane, lane->image->cut);
    if (reader_is_for_later(rc))
        return rc;
    if (rc == LEAT_ETRIMMED)
        lane->trimmed_manifest = lane->image->manifest_offset + 1;
    image_cursor_close(lane->image); /* the next call begins with the newest one */
    lane->image = NULL;
    return rc == LEAT_ETRIMMED ? 0 : rc;
}

static int lane_step_log(struct topic_lane *lane, struct leat_record *ret_record)
{
    struct leat_reader *reader = lane->reader;
    int rc = leat_reader_next(reader, ret_record);
    if (rc == LEAT_OK) {
        reader->image_offset = reader->last_given.end_offset;
        lane->has_keys = true;
        lane->whole_ns = 0;
        return !reader->is_keyed || !(reader->prefix.flags & LEAT_KEYED_FILLER);
    }
    if (rc == LEAT_EROLLBACK)
        reader->image_offset = leat_reader_offset(reader);
    if (rc != LEAT_ETRIMMED)
        return rc;
    lane->log_start = leat_reader_offset(reader);
    reader->is_in_image = lane->log_start > reader->image_offset || !reader->placed;
    return 0;
}

/* TR1 holds for the image too. Offset 0 stands for the oldest record. Returns 0 or LEAT_ETRIMMED.
 */
static int lane_pass_deleted(struct topic_lane *lane)
{
    struct leat_reader *reader = lane->reader;
    uint64_t stood = reader->image_offset;
    if (!reader->is_in_image || lane->task || !reader->arena ||
        stood >= reader_start_offset(reader))
        return 0;
    reader->image_offset = reader_start_offset(reader);
    return stood == 0 ? 0 : LEAT_ETRIMMED;
}

int topic_lane_next(struct topic_lane *lane, struct leat_record *ret_record)
{
    int rc;
    if (lane->has_gone_back) {
        lane->has_gone_back = false;
        return LEAT_EROLLBACK;
    }
    do {
        rc = lane_pass_deleted(lane);
        if (rc == 0)
            rc = lane->reader->is_in_image || lane->task ? lane_step_image(lane, ret_record)
                                                         : lane_step_log(lane, ret_record);
    } while (rc == 0);
    return rc == 1 ? LEAT_OK : rc;
}
