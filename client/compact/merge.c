/* SPDX-License-Identifier: Apache-2.0
 *
 * The two passes of a compaction (compact_private.h). The first finds each new key's newest record.
 * The second keeps the previous image's entries whose keys are not new, and then those records.
 * Between them, a grown topic with a retention checks which values may expire (CP7).
 */
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/compare.h"
#include "compact/compact_private.h"
#include "include/client/stamp.h"
#include "read/reader_private.h"

#define LOOK_BYTES   (256u << 10) /* between two looks at the clock */
#define RECORD_BYTES 16u          /* so that empty records count too */
#define TELL_NS      (100 * CLIENT_MS)
#define REST_SHARE   9u /* times as long as it has worked */
#define REST_NS_MAX  (200 * CLIENT_MS)
#define HIDES_OLDER  1u /* in the place of an expiring value's time */

/* Leaves most of the disk and the processor to appends, unless the partition outgrows the
 * compaction. The time of its work includes that of the nodes, so it first waits for its own
 * appends. */
static int rest(struct compaction *compaction)
{
    struct leat_log_info info;
    if (compaction->hurry_position == 0 ||
        leat_log_info(compaction->client, compaction->log, &info) != LEAT_OK ||
        info.commit_durable >= compaction->hurry_position)
        return LEAT_OK;
    int rc = appends_await(compaction->client, 0, compaction->patience_ns);
    uint64_t rest_ns = REST_SHARE * (client_now_ns() - compaction->rested_ns);
    if (rc == LEAT_OK)
        client_sleep(rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX);
    compaction->rested_ns = client_now_ns();
    return rc;
}

/* Keeps the pace, and tells the progress. */
static int count_read(struct compaction *compaction, size_t bytes)
{
    struct leat_compaction *job = compaction->job;
    job->read_bytes += bytes + RECORD_BYTES;
    if (job->read_bytes - compaction->looked_bytes < LOOK_BYTES)
        return LEAT_OK;
    compaction->looked_bytes = job->read_bytes;
    int rc = rest(compaction);
    if (rc != LEAT_OK)
        return rc;
    for (;;) {
        uint64_t now_ns = client_now_ns();
        if (job->progress && now_ns - compaction->told_ns >= TELL_NS) {
            compaction->told_ns = now_ns;
            if (job->progress(job, job->context) != 0)
                return LEAT_ECLOSED;
        }
        if (job->bytes_per_s == 0 || (double)(now_ns - compaction->began_ns) >=
                                         1e9 * (double)job->read_bytes / (double)job->bytes_per_s)
            return LEAT_OK;
        client_sleep(CLIENT_MS);
    }
}

/* False: the record has no key. */
static bool key_of(const struct image_entry *entry, struct leat_keyed_prefix *ret_prefix,
                   const uint8_t **ret_key)
{
    *ret_prefix = entry->flags & IMAGE_ENTRY_KEYED ? leat_keyed_parse(entry->bytes, entry->length)
                                                   : (struct leat_keyed_prefix){0};
    *ret_key = entry->bytes + sizeof(*ret_prefix);
    return ret_prefix->flags & LEAT_KEYED_HAS_KEY;
}

/* ---- the partition's new records ---- */

/* Returns 0 to go on, IMAGE_END to stop before this record, or an error. */
typedef int entry_visit(struct compaction *compaction, struct image_entry *entry);

/* The next record below the cut that counts. IMAGE_END: there is none. CP2: the survey lowers the
 * cut to a record without a verdict. */
static int record_next(struct compaction *compaction, struct leat_reader *reader,
                       struct leat_record *ret_record)
{
    uint64_t deadline_ns = 0;
    for (;;) {
        int rc = leat_reader_next(reader, ret_record);
        if (rc == LEAT_OK)
            return ret_record->offset < compaction->cut ? LEAT_OK : IMAGE_END;
        if (rc == LEAT_EMALFORMED) /* no reader has had its records */
            continue;
        if (!reader_is_for_later(rc))
            return rc;
        if (leat_reader_offset(reader) >= compaction->cut)
            return IMAGE_END;
        if (reader_awaits_verdict(reader) && !compaction->newest) {
            compaction->cut = leat_reader_offset(reader);
            compaction->is_held = true;
            return IMAGE_END;
        }
        if (deadline_ns == 0)
            deadline_ns = client_deadline(client_now_ns(), compaction->patience_ns);
        if (!topic_pause(deadline_ns))
            return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
    }
}

/* Without its stamp. The record lies in the reader's own buffer. */
static struct image_entry entry_of(const struct leat_reader *reader,
                                   const struct leat_record *record)
{
    uint8_t *bytes = (uint8_t *)reader->stored.bytes;
    size_t length = reader->stored.length_bytes;
    size_t stripped = reader->is_keyed && (reader->prefix.flags & LEAT_KEYED_STAMP_MASK)
                          ? stamp_strip(bytes, length)
                          : 0;
    return (struct image_entry){.offset = record->offset,
                                .time_ns = record->time_ns,
                                .flags = reader->is_keyed ? IMAGE_ENTRY_KEYED : 0,
                                .bytes = bytes + stripped,
                                .length = length - stripped};
}

static int records_visit(struct compaction *compaction, entry_visit *visit)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = leat_reader_open(compaction->client, compaction->log, LEAT_FROM_OFFSET,
                              compaction->first, CLIENT_READ_RAW, &reader);
    if (rc == LEAT_OK)
        reader_heed_verdicts(reader, 0);
    while (rc == LEAT_OK && (rc = record_next(compaction, reader, &record)) == LEAT_OK) {
        struct image_entry entry = entry_of(reader, &record);
        if (!compaction->newest) {
            compaction->new_bytes += entry.length;
            compaction->new_frame_bytes +=
                reader->records.given == 1 ? reader->records.payload_bytes : 0;
        }
        rc = visit(compaction, &entry);
        if (rc == IMAGE_END)
            compaction->cut = record.offset;
        else if (rc == LEAT_OK)
            rc = count_read(compaction, entry.length);
    }
    leat_reader_close(reader);
    return rc == IMAGE_END ? LEAT_OK : rc;
}

static int note_key(struct compaction *compaction, struct image_entry *entry)
{
    struct leat_keyed_prefix prefix;
    const uint8_t *key;
    return !key_of(entry, &prefix, &key) ||
                   key_table_put(&compaction->keys, key, prefix.key_bytes, entry->offset)
               ? LEAT_OK
               : IMAGE_END;
}

int merge_survey(struct compaction *compaction)
{
    int rc = records_visit(compaction, note_key);
    if (rc != LEAT_OK)
        return rc;
    LEAT_ASSERT(!compaction->newest && compaction->first <= compaction->cut);
    compaction->newest = calloc((compaction->cut - compaction->first) / 64 + 1, sizeof(uint64_t));
    if (!compaction->newest)
        return LEAT_ENOMEM;
    key_table_finish(&compaction->keys, compaction->first, compaction->newest);
    return LEAT_OK;
}

/* ---- the next image ---- */

/* When the entry may go although it is its key's newest; UINT64_MAX: never. CP3: a tombstone's time
 * counts from the first image that held it. */
static uint64_t drop_time(const struct compaction *compaction, const struct image_entry *entry)
{
    uint64_t expire_ns = compaction->settings.settings.retention_ns;
    if (entry->flags & IMAGE_ENTRY_TOMBSTONE)
        return client_deadline(entry->held_since_ns, compaction_tombstone_ns(compaction));
    return expire_ns != 0 ? client_deadline(entry->time_ns, expire_ns) : UINT64_MAX;
}

static bool is_overwritten(const struct compaction *compaction, uint64_t offset, const uint8_t *key,
                           size_t key_bytes)
{
    uint64_t bit = offset - compaction->first;
    return offset < compaction->first ? key_table_has(&compaction->keys, key, key_bytes)
                                      /* Such an offset has a bit. */
                                      /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
                                      : !(compaction->newest[bit / 64] >> bit % 64 & 1);
}

/* The entry is among the previous image's oldest, which exceed retention_bytes. */
static bool excess_takes(struct compaction *compaction, const struct image_entry *entry)
{
    uint64_t bytes = entry->length + RECORD_BYTES;
    bool takes = entry->offset < compaction->first && bytes <= compaction->excess_bytes;
    compaction->excess_bytes = takes ? compaction->excess_bytes - bytes : 0;
    return takes;
}

/* CP6, CP7: the entry stays, but counts as given up, so that no newer record goes in its place. */
static int excess_spare(struct compaction *compaction, const struct image_entry *entry)
{
    struct image_writer *writer = &compaction->writer;
    uint64_t before_bytes = writer->manifest.chunk_bytes + writer->chunk_bytes;
    int rc = image_writer_add(writer, entry);
    uint64_t bytes = least(writer->manifest.chunk_bytes + writer->chunk_bytes - before_bytes,
                           compaction->excess_bytes);
    compaction->excess_bytes -= bytes;
    compaction->spared_bytes += bytes;
    return rc;
}

static bool may_expire(struct compaction *compaction, const struct image_entry *entry,
                       const uint8_t *key, size_t key_bytes)
{
    LEAT_ASSERT(compaction->expiring.keys.slots);
    const uint64_t *end_ns = key_table_find(&compaction->expiring.keys, key, key_bytes);
    return end_ns && *end_ns == entry->time_ns + 1;
}

static int keep_newest(struct compaction *compaction, struct image_entry *entry)
{
    struct image_manifest *manifest = &compaction->writer.manifest;
    struct leat_keyed_prefix prefix;
    const uint8_t *key;
    bool has_key = key_of(entry, &prefix, &key);
    bool is_new_tombstone =
        has_key && (prefix.flags & LEAT_KEYED_NULL) && !(entry->flags & IMAGE_ENTRY_TOMBSTONE);
    if (is_new_tombstone) {
        entry->flags |= IMAGE_ENTRY_TOMBSTONE;
        entry->held_since_ns = manifest->made_ns;
    }
    uint64_t drop_ns = drop_time(compaction, entry);
    bool is_due = drop_ns <= manifest->made_ns && !is_new_tombstone;
    bool is_newest = !has_key || !is_overwritten(compaction, entry->offset, key, prefix.key_bytes);
    bool must_stay =
        compaction->keeps_tombstones && is_newest && (entry->flags & IMAGE_ENTRY_TOMBSTONE);
    uint64_t excess_bytes = compaction->excess_bytes;
    is_due |= !must_stay && excess_takes(compaction, entry);
    /* A topic that has grown drops no key's last tombstone (CP6). */
    LEAT_ASSERT(!(must_stay && is_due));
    /* Keep a value while a reader would get an older one from another partition (CP7). */
    if (is_due && is_newest && has_key && compaction->keeps_tombstones &&
        !may_expire(compaction, entry, key, prefix.key_bytes)) {
        compaction->excess_bytes = excess_bytes;
        must_stay = true;
        is_due = false;
    }
    /* Note the last purged tombstone, so that a reader that missed it gets LEAT_ESTALE (CR2). */
    if (is_due && is_newest && (entry->flags & IMAGE_ENTRY_TOMBSTONE) &&
        entry->offset >= manifest->purged_end) {
        manifest->purged_end = entry->offset + 1;
        manifest->purged_ns = entry->time_ns;
    }
    if ((prefix.flags & LEAT_KEYED_FILLER) || is_due || !is_newest ||
        entry->offset < compaction->start_offset) {
        compaction->job->dropped_records++;
        return LEAT_OK;
    }
    if (drop_ns < manifest->first_drop_ns)
        manifest->first_drop_ns = drop_ns;
    compaction->job->kept_records++;
    compaction->job->kept_bytes += entry->length;
    return must_stay ? excess_spare(compaction, entry)
                     : image_writer_add(&compaction->writer, entry);
}

static int previous_visit(struct compaction *compaction, entry_visit *visit)
{
    if (compaction->view.manifest_offset == IMAGE_NO_MANIFEST)
        return LEAT_OK;
    struct image_cursor *cursor = NULL;
    struct image_entry entry;
    uint64_t deadline_ns = client_deadline(client_now_ns(), compaction->patience_ns);
    int rc = image_cursor_open(compaction->client, compaction->writer.log, &compaction->view, 0,
                               deadline_ns, &cursor);
    while (rc == LEAT_OK) {
        rc = image_cursor_next(cursor, &entry);
        if (rc < 0)
            deadline_ns = client_deadline(client_now_ns(), compaction->patience_ns);
        while (rc < 0 && topic_retries(compaction->client, rc, deadline_ns))
            rc = image_cursor_next(cursor, &entry);
        if (rc == LEAT_OK)
            rc = visit(compaction, &entry);
        if (rc == LEAT_OK)
            rc = count_read(compaction, entry.length);
    }
    if (rc == IMAGE_END)
        rc = cursor && cursor->crc == compaction->view.manifest.crc ? LEAT_OK : LEAT_ECORRUPT;
    image_cursor_close(cursor);
    return rc;
}

/* `old_bytes` of the kept records come from the previous image. */
static uint32_t expansion_percent(const struct compaction *compaction, uint64_t old_bytes)
{
    double kept = (double)compaction->job->kept_bytes, fresh = kept - (double)old_bytes;
    if (compaction->new_frame_bytes > 0 && compaction->new_frame_bytes < compaction->new_bytes)
        fresh *= (double)compaction->new_frame_bytes / (double)compaction->new_bytes;
    double packed =
        fresh + (double)old_bytes / (1 + compaction->view.manifest.expansion_percent / 100.0);
    return packed > 0 ? (uint32_t)(100 * kept / packed - 99.5) : 0;
}

int merge_write(struct compaction *compaction)
{
    LEAT_ASSERT(compaction->newest && compaction->keys.put_count == compaction->keys.stored_count);
    int rc = previous_visit(compaction, keep_newest);
    uint64_t old_bytes = compaction->job->kept_bytes;
    if (rc == LEAT_OK)
        rc = records_visit(compaction, keep_newest);
    compaction->writer.manifest.expansion_percent = expansion_percent(compaction, old_bytes);
    return rc;
}

/* ---- values that expire in a grown topic (CP7) ---- */

#define EXPIRING_END (IMAGE_END + 1) /* ends a visit, and leaves the cut as it is */

/* Entries come oldest first. It counts fewer bytes than keep_newest(), so it misses none. */
static int note_expiring(struct compaction *compaction, struct image_entry *entry)
{
    struct leat_keyed_prefix prefix;
    const uint8_t *key;
    compaction->expiring.bytes += entry->length;
    if (!key_of(entry, &prefix, &key) || (prefix.flags & LEAT_KEYED_NULL))
        return LEAT_OK;
    if (compaction->expiring.bytes > compaction->excess_bytes &&
        drop_time(compaction, entry) > compaction->writer.manifest.made_ns)
        return EXPIRING_END;
    if (is_overwritten(compaction, entry->offset, key, prefix.key_bytes))
        return LEAT_OK;
    if (!key_table_put(&compaction->expiring.keys, key, prefix.key_bytes, entry->time_ns))
        return EXPIRING_END;
    compaction->expiring.last_ns = entry->time_ns;
    return LEAT_OK;
}

static int note_older(struct compaction *compaction, const struct leat_reader *reader,
                      const struct leat_record *record)
{
    const void *key = NULL;
    size_t key_bytes = 0;
    if (record->time_ns >= compaction->expiring.last_ns)
        return EXPIRING_END;
    if (leat_reader_key(reader, &key, &key_bytes) == 1 &&
        !(reader->prefix.flags & LEAT_KEYED_NULL)) {
        uint64_t *end_ns = key_table_find(&compaction->expiring.keys, key, key_bytes);
        if (end_ns && record->time_ns + 1 < *end_ns)
            *end_ns = HIDES_OLDER;
    }
    return count_read(compaction, key_bytes + record->length);
}

/* Reads as a new reader does, which also gets dropped records until their segment is trimmed. */
static int older_find(struct compaction *compaction, struct leat_topic *topic, uint32_t partition)
{
    struct leat_topic_reader *reader = NULL;
    struct leat_record record;
    uint64_t end = 0, deadline_ns = client_deadline(client_now_ns(), compaction->patience_ns);
    int rc = topic_log_end(compaction->client, topic->logs[partition], deadline_ns, NULL, &end);
    if (rc == LEAT_OK)
        rc = leat_partition_reader_open(topic, partition, 0, LEAT_PARTITION_UNCOMMITTED, &reader);
    for (deadline_ns = 0; rc == LEAT_OK;) {
        const struct leat_reader *lane = leat_topic_reader_of(reader, partition);
        rc = leat_topic_reader_next(reader, &record, NULL);
        if (rc == LEAT_OK) {
            deadline_ns = 0;
            rc = note_older(compaction, lane, &record);
            continue;
        }
        if (deadline_ns == 0)
            deadline_ns = client_deadline(client_now_ns(), compaction->patience_ns);
        if (rc == LEAT_EAGAIN && leat_reader_offset(lane) >= end)
            rc = EXPIRING_END;
        else if (rc == LEAT_ETRIMMED || rc == LEAT_EMALFORMED || /* no reader gets those records */
                 topic_retries(compaction->client, rc, deadline_ns))
            rc = LEAT_OK;
    }
    leat_topic_reader_close(reader);
    return rc == EXPIRING_END ? LEAT_OK : rc;
}

int merge_find_expiring(struct compaction *compaction, uint64_t bytes_max)
{
    struct leat_topic *topic = NULL; /* the caller's handle may lack added partitions */
    uint64_t keys = compaction->view.manifest.record_count + compaction->cut - compaction->first;
    uint64_t read_bytes = compaction->job->read_bytes;
    LEAT_ASSERT(compaction->newest && compaction->keeps_tombstones);
    int rc = key_table_open(&compaction->expiring.keys, keys, bytes_max);
    if (rc == LEAT_OK)
        rc = previous_visit(compaction, note_expiring);
    if (rc == LEAT_OK)
        rc = records_visit(compaction, note_expiring);
    rc = rc == EXPIRING_END ? LEAT_OK : rc;
    if (rc == LEAT_OK && compaction->expiring.last_ns != 0)
        rc = leat_topic_open(compaction->client, compaction->settings.name, &topic);
    for (uint32_t i = 0; rc == LEAT_OK && topic && i < topic->count; i++)
        rc = topic->logs[i] != compaction->log ? older_find(compaction, topic, i) : LEAT_OK;
    leat_topic_close(topic);
    compaction->job->total_bytes += compaction->job->read_bytes - read_bytes;
    return rc;
}
