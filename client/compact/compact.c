/* SPDX-License-Identifier: Apache-2.0
 *
 * One compaction of a partition (compact_private.h): fence the image log, choose a cut, append the
 * next image and its manifest, and trim both logs. The local clock only says whether a compaction
 * is due. The log time of the compaction's BEGIN decides what is compacted and dropped.
 */
#include <endian.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/system/now.h"
#include "base/layout/trim.h"
#include "compact/compact_private.h"
#include "include/client/inspect.h"
#include "include/client/stamp.h"
#include "leat/admin.h"
#include "leat/owner.h"

#define SECOND_NS     (1000 * CLIENT_MS)
#define MEMORY_BYTES  (384 * TOPIC_MIB)
#define UNFINISHED_NS (30 * SECOND_NS) /* without a record; then another may take over */
#define DROP_SHARE                                                                                 \
    4u /* of the time that records stay, between two compactions that only drop some */
#define LATE_SHARE     16u /* of the longest lag, between two compactions that it makes due */
#define EXCESS_SHARE   4u  /* of an image, beyond its size limit, makes a compaction due */
#define FENCE_ATTEMPTS 4u
#define RECORDS_MOST                                                                               \
    (UINT64_C(1) << 28) /* in one compaction, because each takes a bit of memory                   \
                         */

/* A record's place, or the log's end. */
struct place {
    uint64_t offset, position, time_ns;
};

static uint64_t deadline_of(const struct compaction *compaction)
{
    return client_deadline(client_now_ns(), compaction->patience_ns);
}

/* ---- grown topics (CP6) ---- */

/* A UUID ends with the id that its log was created with, also after a restore (CT2). */
static uint32_t original_id(const struct topic_catalogue *catalogue,
                            const struct leat_log_entry *log)
{
    uint32_t id;
    memcpy(&id, topic_label_of(catalogue, log)->uuid.bytes + sizeof(struct leat_uuid) - sizeof(id),
           sizeof(id));
    return be32toh(id);
}

/* A TOPIC frame numbers its partitions and then their images. So the distance between the two is
 * the number of partitions that were created together. */
static bool has_grown(const struct topic_catalogue *catalogue)
{
    for (uint32_t i = 0; i < catalogue->partitions; i++) {
        if (catalogue->parts[i] && catalogue->images[i])
            return original_id(catalogue, catalogue->images[i]) -
                       original_id(catalogue, catalogue->parts[i]) !=
                   catalogue->partitions;
    }
    return false;
}

int topic_keeps_tombstones(const char *socket, const char *name)
{
    struct topic_catalogue *catalogue = NULL;
    int rc = leat_logs_sync(socket);
    if (rc == LEAT_OK)
        rc = topic_catalogue_find(socket, name, &catalogue);
    if (rc == LEAT_OK)
        rc = has_grown(catalogue);
    free(catalogue);
    return rc;
}

/* ---- looking ---- */

/* The first record that the partition holds at `from` and `value`, if that is below `end`. */
static int place_find(const struct compaction *compaction, enum leat_from from, uint64_t value,
                      const struct place *end, struct place *ret_place)
{
    struct leat_reader *reader = NULL;
    struct leat_record record = {0};
    uint64_t deadline_ns = deadline_of(compaction);
    int rc = leat_reader_open(compaction->client, compaction->log, from, value, CLIENT_READ_RAW,
                              &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_expect(reader, compaction->end_position);
    do
        rc = leat_reader_next(reader, &record);
    while (rc == LEAT_ETRIMMED ||
           (rc != LEAT_EAGAIN && topic_retries(compaction->client, rc, deadline_ns)));
    leat_reader_close(reader);
    *ret_place = rc == LEAT_OK && record.offset < end->offset
                     ? (struct place){record.offset, record.position, record.time_ns}
                     : *end;
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

static int position_of(const struct compaction *compaction, uint32_t log, uint64_t offset,
                       uint64_t *ret_position)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc =
        image_record_at(compaction->client, log, offset, deadline_of(compaction), &reader, &record);
    if (rc != LEAT_OK)
        return rc;
    *ret_position = record.position;
    leat_reader_close(reader);
    return LEAT_OK;
}

/* Loads the view, and finds the records that it does not stand for. ETRIMMED: some are lost. */
static int survey(struct compaction *compaction, struct place *ret_first, struct place *ret_end)
{
    struct image_view *view = &compaction->view;
    uint64_t unused;
    *ret_end = (struct place){.time_ns = UINT64_MAX};
    int rc = image_view_load(compaction->client, compaction->writer.log, compaction->partition,
                             deadline_of(compaction), view);
    if (rc == LEAT_OK && view->manifest_offset != IMAGE_NO_MANIFEST)
        rc = position_of(compaction, compaction->writer.log, view->manifest.begin, &unused);
    if (rc == LEAT_ETRIMMED) {
        view->manifest_offset = IMAGE_NO_MANIFEST;
        view->manifest = (struct image_manifest){.cut = 0};
    } else if (rc != LEAT_OK) {
        return rc;
    }
    rc = topic_log_end(compaction->client, compaction->log, deadline_of(compaction),
                       &ret_end->position, &ret_end->offset);
    compaction->end_position = ret_end->position;
    if (rc == LEAT_OK)
        rc = place_find(compaction, LEAT_FROM_OFFSET, view->manifest.cut, ret_end, ret_first);
    if (rc != LEAT_OK)
        return rc;
    compaction->first = compaction->job->cut = ret_first->offset;
    compaction->job->young_records = ret_end->offset - ret_first->offset;
    if (ret_end->offset < view->manifest.cut)
        return LEAT_ECORRUPT;
    return ret_first->offset > view->manifest.cut &&
                   !(compaction->job->flags & LEAT_COMPACT_ACCEPT_LOSS)
               ? LEAT_ETRIMMED
               : LEAT_OK;
}

/* Then a compaction could only write the same image again, and it would meet any error too. */
static bool lacks_verdict(const struct compaction *compaction, uint64_t offset)
{
    struct leat_reader *reader;
    struct leat_record record;
    if (leat_reader_open(compaction->client, compaction->log, LEAT_FROM_OFFSET, offset,
                         CLIENT_READ_RAW, &reader) != LEAT_OK)
        return false;
    reader_heed_verdicts(reader, 0);
    bool lacks = leat_reader_next(reader, &record) == LEAT_EAGAIN &&
                 reader_awaits_verdict(reader) && leat_reader_offset(reader) == offset;
    leat_reader_close(reader);
    return lacks;
}

/* CP2: the first record that is younger than the lag at `now_ns`. */
static int cut_find(const struct compaction *compaction, uint64_t now_ns, const struct place *first,
                    const struct place *end, struct place *ret_cut)
{
    uint64_t lag_ns = compaction->settings.compact_lag_ns;
    int rc = LEAT_OK;
    *ret_cut = lag_ns == 0 ? *end : *first;
    if (lag_ns != 0 && lag_ns < now_ns)
        rc = place_find(compaction, LEAT_FROM_TIME, now_ns - lag_ns + 1, end, ret_cut);
    if (rc == LEAT_OK &&
        (ret_cut->offset <= first->offset || lacks_verdict(compaction, first->offset)))
        *ret_cut = *first;
    return rc;
}

/* When the previous image has something to drop; 0: its settings were others. */
static uint64_t first_drop_ns(const struct compaction *compaction)
{
    const struct image_manifest *manifest = &compaction->view.manifest;
    if (manifest->record_count == 0)
        return UINT64_MAX;
    return manifest->tombstone_ns == compaction_tombstone_ns(compaction) &&
                   manifest->expire_ns == compaction->settings.settings.retention_ns
               ? manifest->first_drop_ns
               : 0;
}

/* Of the previous image, beyond retention_bytes. Like any log, it may keep two segments. The limit
 * counts records as they were compressed. */
static uint64_t excess_bytes(const struct compaction *compaction)
{
    const struct leat_log_entry *log = &compaction->settings.settings;
    uint64_t image_bytes = compaction->view.manifest.chunk_bytes, least = 2 * log->segment_bytes;
    uint64_t limit = log->retention_bytes > least ? log->retention_bytes : least;
    if (limit < image_bytes)
        limit += limit / 100 * compaction->view.manifest.expansion_percent;
    return log->retention_bytes != 0 && image_bytes > limit ? image_bytes - limit : 0;
}

/* A compaction up to `cut` would free the segment of a record that is older than compact_within_s.
 */
static bool is_late(const struct compaction *compaction, const struct place *cut, uint64_t now_ns)
{
    uint64_t pause_ns = compaction->settings.compact_within_s * SECOND_NS / LATE_SHARE;
    return compaction->late_end_position != 0 && cut->position >= compaction->late_end_position &&
           now_ns >= client_deadline(compaction->view.manifest.made_ns, pause_ns);
}

static bool has_work(const struct compaction *compaction, uint64_t cut, uint64_t now_ns)
{
    return cut > compaction->view.manifest.cut || first_drop_ns(compaction) <= now_ns ||
           excess_bytes(compaction) >
               compaction->spared_bytes + compaction->settings.settings.segment_bytes / 2;
}

static uint64_t due_bytes(const struct compaction *compaction)
{
    return compaction_due_bytes(compaction->settings.settings.segment_bytes,
                                compaction->view.manifest.chunk_bytes);
}

/* Returns 1, 0 or an error. */
static int is_due(const struct compaction *compaction, const struct place *first,
                  const struct place *end)
{
    const struct image_view *view = &compaction->view;
    const struct leat_log_entry *log = &compaction->settings.settings;
    uint64_t now_ns = leat_now_ns(CLOCK_REALTIME), stay_ns = compaction->settings.tombstone_ns;
    struct place cut;
    if (view->is_unfinished && now_ns < client_deadline(view->last_time_ns, UNFINISHED_NS))
        return 0;
    int rc = cut_find(compaction, now_ns, first, end, &cut);
    if (rc != LEAT_OK)
        return rc;
    if (cut.position - first->position > due_bytes(compaction))
        return 1;
    if (excess_bytes(compaction) >
            compaction->spared_bytes + view->manifest.chunk_bytes / EXCESS_SHARE ||
        (cut.offset > first->offset && is_late(compaction, &cut, now_ns)))
        return 1;
    if (log->retention_ns != 0 && log->retention_ns < stay_ns)
        stay_ns = log->retention_ns;
    bool has_expired = log->retention_ns != 0 && cut.offset > first->offset &&
                       client_deadline(first->time_ns, log->retention_ns) <= now_ns;
    return (has_expired || first_drop_ns(compaction) <= now_ns) &&
           now_ns >= client_deadline(view->manifest.made_ns, stay_ns / DROP_SHARE);
}

/* ---- the steps ---- */

/* CP1: no earlier compaction appends from here on. */
static int fence(const struct compaction *compaction)
{
    struct leat_result result = {.detail = 0};
    int rc = LEAT_EFENCEDOUT;
    for (unsigned i = 0; i < FENCE_ATTEMPTS && rc == LEAT_EFENCEDOUT; i++)
        rc = leat_fence64(compaction->client, compaction->writer.log, result.detail + 1,
                          compaction->patience_ns, &result);
    return leat_outcome(rc) == LEAT_END_OK ? LEAT_OK : rc;
}

static int trim_ask(const struct compaction *compaction, uint32_t log, uint64_t position)
{
    uint64_t deadline_ns = deadline_of(compaction);
    int rc;
    do
        rc = leat_trim(compaction->client->path, log, position, NULL, 0);
    while ((rc == LEAT_ENOTLEADER || rc == LEAT_EDEADLINE || rc == LEAT_EAGAIN) &&
           topic_pause(deadline_ns));
    return rc == LEAT_ENOTLEADER ? LEAT_ENOLEADER : rc;
}

/* A full disk must not keep a compaction from making room. */
static int segment_close(const struct compaction *compaction, uint32_t log, uint64_t position)
{
    int rc = trim_ask(compaction, log, position | LEAT_TRIM_CLOSES);
    return rc == LEAT_ENOSPACE ? LEAT_OK : rc;
}

/* Readers get an overwritten record until its segment is trimmed. So the segment of a record that
 * is older than compact_within_s is closed, then compacted, and then trimmed whole. CP1: the view's
 * image stands for all below `first`. */
static int oldest_retire(struct compaction *compaction, const struct place *first,
                         const struct place *end)
{
    uint64_t within_ns = compaction->settings.compact_within_s * SECOND_NS;
    uint64_t segment_bytes = compaction->settings.settings.segment_bytes;
    struct place oldest = *end;
    int rc = within_ns != 0 ? place_find(compaction, LEAT_FROM_START, 0, end, &oldest) : LEAT_OK;
    if (rc != LEAT_OK || leat_now_ns(CLOCK_REALTIME) < client_deadline(oldest.time_ns, within_ns))
        return rc;
    uint64_t end_position = (oldest.position / segment_bytes + 1) * segment_bytes;
    if (end->position <= end_position)
        return segment_close(compaction, compaction->log, oldest.position);
    if (first->position >= end_position)
        return trim_ask(compaction, compaction->log, end_position);
    compaction->late_end_position = end_position;
    return LEAT_OK;
}

/* With compact_within_s, the next image shares no segment with the values that it replaces. */
static int image_segment_close(const struct compaction *compaction)
{
    uint64_t position = 0, offset = 0;
    int rc = compaction->settings.compact_within_s == 0
                 ? LEAT_OK
                 : topic_log_end(compaction->client, compaction->writer.log,
                                 deadline_of(compaction), &position, &offset);
    return rc == LEAT_OK && offset > 0
               ? segment_close(compaction, compaction->writer.log, position - 1)
               : rc;
}

static int trim_below(const struct compaction *compaction, uint32_t log, uint64_t offset)
{
    struct leat_log_info info;
    uint64_t position = 0;
    int rc = position_of(compaction, log, offset, &position);
    if (rc == LEAT_OK)
        rc = leat_log_info(compaction->client, log, &info);
    if (rc != LEAT_OK || position < info.begin_position + info.segment_bytes)
        return rc == LEAT_ETRIMMED ? LEAT_OK : rc;
    return trim_ask(compaction, log, position);
}

/* CP1: `manifest` is durable. */
static int trim(const struct compaction *compaction, const struct image_manifest *manifest)
{
    if (manifest->cut == 0)
        return LEAT_OK;
    int rc = trim_below(compaction, compaction->log, manifest->cut - 1);
    return rc == LEAT_OK ? trim_below(compaction, compaction->writer.log, manifest->begin) : rc;
}

/* CR2. The records on both sides of a cut can have the same time. */
static int whole_time_find(const struct compaction *compaction, uint64_t *whole_ns)
{
    const struct place none = {UINT64_MAX, UINT64_MAX, UINT64_MAX};
    struct place last, next;
    int rc = place_find(compaction, LEAT_FROM_OFFSET, compaction->cut - 1, &none, &last);
    if (rc == LEAT_OK)
        rc = place_find(compaction, LEAT_FROM_OFFSET, compaction->cut, &none, &next);
    if (rc == LEAT_OK && last.offset < compaction->cut)
        *whole_ns = last.time_ns - (last.time_ns == next.time_ns);
    return rc;
}

static int image_make(struct compaction *compaction, const struct place *first,
                      const struct place *cut)
{
    struct leat_compaction *job = compaction->job;
    struct image_manifest *manifest = &compaction->writer.manifest;
    struct leat_log_info info;
    compaction->cut =
        cut->offset - first->offset < RECORDS_MOST ? cut->offset : first->offset + RECORDS_MOST;
    compaction->excess_bytes = excess_bytes(compaction);
    compaction->spared_bytes = 0;
    if (leat_log_info(compaction->client, compaction->log, &info) == LEAT_OK)
        compaction->start_offset = info.start_offset;
    job->total_bytes = compaction->view.manifest.chunk_bytes +
                       16 * compaction->view.manifest.record_count +
                       2 * (cut->position - first->position);
    bool checks_expiry =
        compaction->keeps_tombstones &&
        (compaction->excess_bytes > 0 || compaction->settings.settings.retention_ns != 0);
    uint64_t table_bytes =
        (job->memory_bytes != 0 ? job->memory_bytes : MEMORY_BYTES) / (checks_expiry ? 2 : 1);
    int rc = key_table_open(&compaction->keys, cut->offset - first->offset, table_bytes);
    if (rc == LEAT_OK)
        rc = merge_survey(compaction);
    if (rc == LEAT_OK && checks_expiry)
        rc = merge_find_expiring(compaction, table_bytes);
    if (rc == LEAT_OK)
        rc = merge_write(compaction);
    if (rc == LEAT_OK && compaction->cut > 0)
        rc = whole_time_find(compaction, &manifest->whole_ns);
    manifest->partition = *compaction->partition;
    LEAT_ASSERT(compaction->view.manifest.cut <= compaction->cut); /* a cut never goes back */
    /* The image stays below the records that are too young or have no verdict (CP2). */
    LEAT_ASSERT(compaction->cut <= cut->offset);
    manifest->cut = compaction->cut;
    manifest->compact_lag_ns = compaction->settings.compact_lag_ns;
    manifest->tombstone_ns = compaction_tombstone_ns(compaction);
    manifest->expire_ns = compaction->settings.settings.retention_ns;
    if (rc == LEAT_OK)
        rc = image_writer_finish(&compaction->writer);
    if (rc != LEAT_OK)
        return rc;
    /* Only a durable manifest permits a trim (CP1). */
    LEAT_ASSERT(manifest->head.kind == IMAGE_MANIFEST);
    job->cut = compaction->cut;
    job->due_records = compaction->is_held ? 0 : cut->offset - compaction->cut;
    job->young_records -= compaction->cut + job->due_records - first->offset;
    job->dropped_records = compaction->view.manifest.record_count +
                           (compaction->cut - first->offset) - job->kept_records;
    return trim(compaction, manifest);
}

static int compact_fenced(struct compaction *compaction)
{
    struct place first, end, cut;
    int rc = survey(compaction, &first, &end);
    if (rc == LEAT_OK)
        rc = image_segment_close(compaction);
    if (rc == LEAT_OK)
        rc = image_writer_begin(&compaction->writer, &compaction->view);
    uint64_t now_ns = compaction->writer.manifest.made_ns;
    if (rc == LEAT_OK)
        rc = cut_find(compaction, now_ns, &first, &end, &cut);
    if (rc != LEAT_OK)
        return rc;
    /* CP6: this node's catalogue may be older than the image. In doubt the tombstones stay. */
    if (!compaction->keeps_tombstones &&
        (first_drop_ns(compaction) <= now_ns || excess_bytes(compaction) > 0))
        compaction->keeps_tombstones =
            topic_keeps_tombstones(compaction->client->path, compaction->settings.name) != 0;
    if (!has_work(compaction, cut.offset, now_ns))
        return trim(compaction, &compaction->view.manifest);
    if (compaction->job->flags & LEAT_COMPACT_GENTLY)
        compaction->hurry_position =
            first.position + 2 * due_bytes(compaction) + (end.position - cut.position);
    rc = image_make(compaction, &first, &cut);
    return rc == LEAT_OK ? 1 : rc;
}

/* Another compaction's trim looks like a loss, but it moves the image log. */
static bool was_overtaken(struct compaction *compaction)
{
    uint64_t own_end = compaction->view.end_offset, end = 0;
    if (own_end < compaction->writer.next_offset)
        own_end = compaction->writer.next_offset;
    return topic_log_end(compaction->client, compaction->writer.log, deadline_of(compaction), NULL,
                         &end) != LEAT_OK ||
           end != own_end || compaction->writer.next_offset != 0;
}

static int compact(struct compaction *compaction)
{
    struct place first, end;
    int rc = survey(compaction, &first, &end);
    if (rc == LEAT_OK)
        rc = oldest_retire(compaction, &first, &end);
    if (rc == LEAT_OK)
        rc = compaction->job->flags & LEAT_COMPACT_IF_DUE
                 ? is_due(compaction, &first, &end)
                 : has_work(compaction, end.offset, UINT64_MAX - 1);
    if (rc == 0) /* a compaction may have died before its trims */
        return trim(compaction, &compaction->view.manifest);
    if (rc == 1)
        rc = fence(compaction);
    if (rc == LEAT_OK)
        rc = compact_fenced(compaction);
    return rc == LEAT_ECONDITION || (rc == LEAT_ETRIMMED && was_overtaken(compaction))
               ? LEAT_EFENCEDOUT
               : rc;
}

/* Reads the settings. CP4: ends the wait of a partition after a forced recovery. */
static int prepare(struct compaction *compaction, struct leat_topic *topic, uint32_t partition)
{
    struct topic_catalogue *catalogue = NULL;
    uint64_t version = 0;
    int rc = leat_logs_version(topic->client->path, &version, NULL);
    if (rc != LEAT_OK || (version != 0 && version == topic->prepared_versions[partition])) {
        compaction->settings = topic->settings;
        return rc;
    }
    rc = topic_catalogue_of(topic, &catalogue);
    const struct leat_log_entry *part = rc == LEAT_OK ? catalogue->parts[partition] : NULL;
    const struct leat_log_entry *image = rc == LEAT_OK ? catalogue->images[partition] : NULL;
    if (!part || !image) {
        free(catalogue);
        return rc == LEAT_OK ? LEAT_ENOLOG : rc;
    }
    topic_info_fill(catalogue, &compaction->settings);
    topic->has_grown = has_grown(catalogue);
    if (topic_label_of(catalogue, part)->flags & LEAT_LABEL_SHORTENED) {
        rc = image_refill(topic->client, part->log, image->log, compaction->partition,
                          compaction->patience_ns);
        if (rc == LEAT_OK)
            rc = leat_log_configure(topic->client->path, part->log, 0, 0, NULL, 0);
    } else if (part->retention_ns != 0 || image->retention_ns != 0) {
        rc = LEAT_EAGAIN;
    } else {
        topic->settings = compaction->settings;
        topic->prepared_versions[partition] = version;
    }
    free(catalogue);
    return rc == LEAT_ECONDITION ? LEAT_EFENCEDOUT : rc;
}

int leat_topic_compact(struct leat_topic *topic, uint32_t partition, struct leat_compaction *job,
                       uint64_t patience_ns)
{
    struct leat_result ended[32];
    if (client_check_wait(topic->client) != LEAT_OK)
        return client_check_wait(topic->client);
    if (job->size < sizeof(*job) || partition >= topic->count || topic->images[partition] == 0 ||
        (job->flags &
         ~(uint32_t)(LEAT_COMPACT_IF_DUE | LEAT_COMPACT_ACCEPT_LOSS | LEAT_COMPACT_GENTLY)) ||
        leat_in_flight(topic->client) > 0)
        return LEAT_EINVAL;
    memset(&job->read_bytes, 0, sizeof(*job) - offsetof(struct leat_compaction, read_bytes));
    struct compaction compaction = {.client = topic->client,
                                    .job = job,
                                    .log = topic->logs[partition],
                                    .partition = &topic->uuids[partition],
                                    .patience_ns = patience_ns,
                                    .settings.size = sizeof(compaction.settings),
                                    .writer = {.client = topic->client,
                                               .log = topic->images[partition],
                                               .patience_ns = patience_ns},
                                    .began_ns = client_now_ns()};
    int rc = prepare(&compaction, topic, partition);
    compaction.keeps_tombstones = topic->has_grown;
    compaction.spared_bytes = topic->spared_bytes[partition];
    if (rc == LEAT_OK)
        rc = compact(&compaction);
    topic->spared_bytes[partition] = compaction.spared_bytes;
    key_table_close(&compaction.keys);
    key_table_close(&compaction.expiring.keys);
    free(compaction.newest);
    image_writer_close(&compaction.writer);
    while (leat_in_flight(topic->client) > 0) /* each ends by its own deadline */
        (void)leat_wait(topic->client, ended, 32, patience_ns);
    while (leat_poll(topic->client, ended, 32) > 0)
        continue;
    return rc;
}
