/* SPDX-License-Identifier: Apache-2.0
 *
 * Are the records below a consumer's offset still those that it consumed? A forced recovery or a
 * restore can give their offsets to new records. Log time never goes back and a restore keeps it,
 * so the new records are those that are later than the consumer's stamp. In doubt a consumer
 * repeats records. Tests: tests/system/topics/test_consumers.py, test_readers.py.
 */
#include "include/client/adopt.h"
#include "leat/owner.h"
#include "read/reader_private.h"
#include "topic/consumer_private.h"
#include "topic/image_private.h"

#define SKEW_NS (1000 * CLIENT_MS) /* between the times of two logs */

enum sight_kind { SIGHT_RECORD, SIGHT_TRIMMED, SIGHT_END };

struct sight {
    enum sight_kind kind;
    uint64_t offset, time_ns; /* SIGHT_RECORD */
};

/* A partition, and how long a look at it may take. */
struct source {
    struct leat_client *client;
    uint32_t log, image_log;
    const struct leat_uuid *uuid;
    uint64_t deadline_ns, store_until_ns;
    uint64_t end_position; /* from a tail query, or 0 */
};

static struct source source_of(const struct leat_topic *topic, uint32_t partition,
                               uint64_t deadline_ns, uint64_t store_until_ns)
{
    return (struct source){.client = topic->client,
                           .log = topic->logs[partition],
                           .image_log = topic->images[partition],
                           .uuid = &topic->uuids[partition],
                           .deadline_ns = deadline_ns,
                           .store_until_ns = store_until_ns};
}

/* The first record of this node's copy at `from` and `value`. */
static int look_once(const struct source *source, enum leat_from from, uint64_t value,
                     struct sight *ret_sight)
{
    struct leat_reader *reader;
    struct leat_record record = {0};
    int rc = reader_open(source->client, source->log, from, value,
                         LEAT_ACK_DURABLE | LEAT_READ_UNCOMMITTED | LEAT_READ_UNCHECKED,
                         source->store_until_ns, &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_expect(reader, source->end_position);
    do
        rc = leat_reader_next(reader, &record);
    while (rc == LEAT_ETRIMMED && from != LEAT_FROM_OFFSET);
    uint64_t offset = rc == LEAT_OK ? record.offset : leat_reader_offset(reader);
    leat_reader_close(reader);
    if (rc != LEAT_OK && rc != LEAT_ETRIMMED && rc != LEAT_EAGAIN)
        return rc;
    *ret_sight = (struct sight){rc == LEAT_OK       ? SIGHT_RECORD
                                : rc == LEAT_EAGAIN ? SIGHT_END
                                                    : SIGHT_TRIMMED,
                                offset, record.time_ns};
    return LEAT_OK;
}

/* Only a patient look waits for a segment until the deadline. Another gives LEAT_EVERIFYING. */
static int look(const struct source *source, enum leat_from from, uint64_t value,
                struct sight *ret_sight)
{
    int rc;
    do {
        rc = look_once(source, from, value, ret_sight);
        if (rc == LEAT_EVERIFYING && source->store_until_ns != READER_STORE_PATIENT)
            return rc;
    } while (topic_retries(source->client, rc, source->deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE ? LEAT_EDEADLINE : rc;
}

/* ---- stamps ---- */

static bool stamp_has_time(uint64_t stamp)
{
    return stamp != STAMP_UNKNOWN && stamp != STAMP_AHEAD;
}

static bool stamp_is_exact(uint64_t stamp)
{
    return stamp != STAMP_UNKNOWN && !(stamp & STAMP_IMAGE);
}

/* `whole_ns` stands in for a compacted record. With 0 the consumer has no keys yet, and the newest
 * image's does. A record that the partition holds gets its own time, which release 0.3.0 compares.
 */
static uint64_t stamp_find(const struct source *source, uint64_t offset, uint64_t whole_ns)
{
    struct sight sight = {.kind = SIGHT_TRIMMED};
    struct image_view view;
    if (offset == 0)
        return STAMP_UNKNOWN;
    if (look_once(source, LEAT_FROM_OFFSET, offset - 1, &sight) == LEAT_OK &&
        sight.kind == SIGHT_RECORD)
        return sight.time_ns;
    if (source->image_log != 0 && whole_ns == 0 && sight.kind == SIGHT_TRIMMED &&
        image_view_load(source->client, source->image_log, source->uuid, source->deadline_ns,
                        &view) == LEAT_OK &&
        offset <= view.manifest.cut)
        whole_ns = view.manifest.whole_ns;
    if (source->image_log != 0 && whole_ns != 0)
        return STAMP_IMAGE | whole_ns;
    return sight.kind == SIGHT_END ? STAMP_AHEAD : STAMP_UNKNOWN;
}

uint64_t history_stamp(const struct leat_topic *topic, uint32_t partition, uint64_t offset)
{
    const struct source source =
        source_of(topic, partition, client_now_ns() + READER_PATIENCE_NS, READER_STORE_PATIENT);
    return stamp_find(&source, offset, 0);
}

int history_start(struct leat_topic *topic, uint32_t partition, enum leat_from from, uint64_t value,
                  uint64_t deadline_ns, uint64_t *ret_offset)
{
    uint64_t offset = 0, end = UINT64_MAX;
    int rc =
        leat_topic_offset(topic, partition, from, value, topic_time_left(deadline_ns), &offset);
    if (rc == LEAT_OK && from == LEAT_FROM_OFFSET && offset > 0)
        rc = topic_log_end(topic->client, topic->logs[partition], deadline_ns, NULL, &end);
    if (rc == LEAT_OK)
        *ret_offset = offset < end ? offset : end;
    return rc;
}

int history_begin(struct leat_topic *topic, enum leat_from from, uint64_t value,
                  uint64_t deadline_ns, struct consumer_places *places)
{
    uint64_t store_until_ns = client_now_ns() + TOPIC_STORE_NS;
    for (uint32_t i = 0; i < topic->count; i++) {
        const struct source source = source_of(topic, i, deadline_ns, store_until_ns);
        struct sight first = {.offset = 0};
        int rc = from == LEAT_FROM_START && source.image_log == 0
                     ? look(&source, from, 0, &first)
                     : history_start(topic, i, from, value, deadline_ns, &first.offset);
        if (rc != LEAT_OK && rc != LEAT_EVERIFYING)
            return rc;
        places->offsets[i] = first.offset;
        places->stamps[i] = rc == LEAT_OK ? stamp_find(&source, first.offset, 0) : STAMP_AHEAD;
    }
    return LEAT_OK;
}

/* ---- resuming ---- */

/* No consumed record is later than this. Without a stamp, the time of the commit stands in. */
static uint64_t consumed_until_ns(const struct consumer_place *place)
{
    if (place->stamp == STAMP_UNKNOWN)
        return place->stored_ns + SKEW_NS;
    return place->stamp == STAMP_AHEAD ? UINT64_MAX : place->stamp & ~STAMP_IMAGE;
}

/* Where a consumer goes back to, once it has found a later record below its offset. */
static uint64_t repeat_from_ns(const struct consumer_place *place)
{
    return place->stamp == STAMP_UNKNOWN && place->stored_ns > SKEW_NS
               ? place->stored_ns - SKEW_NS
               : consumed_until_ns(place) + 1;
}

/* Lowers the offset to the first record that is later than the consumed ones. */
static int resume_by_time(const struct source *source, const struct consumer_place *place,
                          struct consumer_resume *resume)
{
    struct sight later = {.kind = SIGHT_END};
    int rc = resume->stamp == STAMP_AHEAD
                 ? look(source, LEAT_FROM_END, 0, &later)
                 : look(source, LEAT_FROM_TIME, resume->limit_ns + 1, &later);
    resume->local_end = later.offset;
    if (rc != LEAT_OK || resume->stamp == STAMP_AHEAD || later.kind != SIGHT_RECORD ||
        later.offset >= resume->offset)
        return rc;
    if (resume->stamp == STAMP_UNKNOWN)
        rc = look(source, LEAT_FROM_TIME, repeat_from_ns(place), &later);
    resume->offset = later.offset;
    return rc;
}

/* From the chunk that holds the offset `near` on, finds the first entry that reaches `offset` or
 * `time_ns`. Returns 0, IMAGE_END or an error. */
static int entry_find(const struct source *source, const struct image_view *view, uint64_t near,
                      uint64_t offset, uint64_t time_ns, struct image_entry *ret_entry)
{
    struct image_cursor *cursor;
    int rc = image_cursor_open(source->client, source->image_log, view, near, source->deadline_ns,
                               &cursor);
    if (rc != LEAT_OK)
        return rc;
    rc = image_cursor_find(source->client, cursor, offset, time_ns, source->deadline_ns, ret_entry);
    image_cursor_close(cursor);
    return rc;
}

/* Times rise with the offsets, so one chunk shows whether the offset must go back. */
static int resume_in_view(const struct source *source, const struct image_view *view,
                          const struct consumer_place *place, struct consumer_resume *resume)
{
    struct image_entry entry;
    uint64_t last = resume->offset - 1;
    int rc = entry_find(source, view, last, last, resume->limit_ns + 1, &entry);
    if (rc == LEAT_OK && entry.offset <= last && entry.time_ns > resume->limit_ns) {
        rc = entry_find(source, view, 0, entry.offset, repeat_from_ns(place), &entry);
        resume->offset = rc == LEAT_OK ? entry.offset : resume->offset;
    } else if (rc == LEAT_OK && stamp_is_exact(place->stamp) && entry.offset + 1 >= place->offset &&
               entry.time_ns < place->stamp) {
        resume->offset = 0; /* an earlier history */
    }
    return rc == IMAGE_END ? LEAT_OK : rc;
}

/* CR3: the same for the records that only the image holds. The lane reports an image that is lost.
 */
static int resume_in_image(const struct source *source, const struct consumer_place *place,
                           struct consumer_resume *resume)
{
    struct image_view view = {.manifest_offset = IMAGE_NO_MANIFEST};
    int rc = LEAT_ETRIMMED;
    if (source->client->is_nonblocking && source->store_until_ns == READER_STORE_NEVER)
        return LEAT_EVERIFYING; /* the lane's own task is to wait for the image's leader */
    while (rc == LEAT_ETRIMMED) {
        uint64_t trimmed = view.manifest_offset;
        rc = image_view_load(source->client, source->image_log, source->uuid, source->deadline_ns,
                             &view);
        if (rc == LEAT_OK && view.manifest_offset != IMAGE_NO_MANIFEST &&
            view.manifest_offset != trimmed)
            rc = resume_in_view(source, &view, place, resume);
    }
    return rc;
}

/* The record before the offset. `end` (may be NULL) receives the leader's end if it is missing. A
 * compaction would hide records from a lane that checks them as they arrive, so a compacted
 * partition needs the leader's answer. */
static int last_find(const struct source *source, uint64_t offset, uint64_t *end,
                     struct sight *last)
{
    int rc = look(source, LEAT_FROM_OFFSET, offset - 1, last);
    if (rc != LEAT_OK || last->kind != SIGHT_END || !end)
        return rc;
    if (source->image_log != 0)
        rc = topic_log_end(source->client, source->log, source->deadline_ns, NULL, end);
    else if (leat_tail(source->client, source->log, LEAT_ACK_DURABLE, NULL, end) != LEAT_OK)
        return LEAT_OK;
    return rc == LEAT_OK ? look(source, LEAT_FROM_OFFSET, offset - 1, last) : rc;
}

/* For an offset above 0. */
static int resume_lower(const struct source *source, const struct consumer_place *place,
                        bool asks_leader, struct consumer_resume *resume)
{
    struct sight last;
    uint64_t end = UINT64_MAX;
    int rc = last_find(source, place->offset, asks_leader ? &end : NULL, &last);
    if (rc != LEAT_OK)
        return rc;
    if (last.kind == SIGHT_END || (last.kind == SIGHT_RECORD && last.time_ns > resume->limit_ns)) {
        rc = resume_by_time(source, place, resume);
        resume->offset = end < resume->offset ? end : resume->offset;
        resume->is_unchecked =
            resume->offset == place->offset && last.kind == SIGHT_END && source->image_log == 0;
    } else if (last.kind == SIGHT_RECORD && stamp_is_exact(place->stamp) &&
               last.time_ns != place->stamp) {
        rc = look(source, LEAT_FROM_START, 0, &last); /* an earlier history */
        resume->offset = source->image_log != 0 ? 0 : last.offset;
    } else if (last.kind == SIGHT_RECORD) {
        resume->stamp = stamp_has_time(place->stamp) ? place->stamp : last.time_ns;
        return LEAT_OK;
    }
    if (rc == LEAT_OK && source->image_log != 0 && resume->offset > 0 &&
        place->stamp != STAMP_AHEAD)
        rc = resume_in_image(source, place, resume);
    return rc;
}

static int resume_find(const struct source *source, const struct consumer_place *place,
                       bool asks_leader, struct consumer_resume *ret_resume)
{
    struct consumer_resume resume = {place->offset, place->stamp,
                                     .limit_ns = consumed_until_ns(place)};
    struct sight first = {.offset = 0};
    int rc = LEAT_OK;
    if (place->offset > 0) {
        rc = resume_lower(source, place, asks_leader, &resume);
    } else if (place->stamp == STAMP_AHEAD) {
        rc = look(source, LEAT_FROM_START, 0, &first);
        resume = (struct consumer_resume){.offset = first.offset};
    }
    if (rc != LEAT_OK)
        return rc;
    if (resume.offset < place->offset)
        resume.stamp =
            stamp_find(source, resume.offset, stamp_has_time(place->stamp) ? resume.limit_ns : 0);
    resume.has_gone_back = resume.offset < place->offset && place->stamp != STAMP_AHEAD;
    *ret_resume = resume;
    return LEAT_OK;
}

void client_topic_trust_offsets(struct leat_topic *topic)
{
    topic->trusts_offsets = true;
}

int history_resume(const struct leat_topic *topic, const struct consumer_stored *stored,
                   uint32_t partition, bool asks_leader, uint64_t deadline_ns,
                   uint64_t store_until_ns, struct consumer_resume *ret_resume)
{
    const struct source source = source_of(topic, partition, deadline_ns, store_until_ns);
    const struct consumer_place place = {stored->places.offsets[partition],
                                         stored->places.stamps[partition], stored->time_ns};
    if (!topic->trusts_offsets) {
        int rc = resume_find(&source, &place, asks_leader, ret_resume);
        if (rc != LEAT_EVERIFYING || store_until_ns == READER_STORE_PATIENT)
            return rc;
    }
    *ret_resume = (struct consumer_resume){place.offset, place.stamp, .is_deferred = true,
                                           .stored_ns = place.stored_ns};
    return LEAT_OK;
}

/* ---- restored topics ---- */

/* Only a restore gives a log records that are older than the log. */
static int topic_is_restored(const struct leat_topic *topic, uint64_t deadline_ns)
{
    for (uint32_t i = 0; i < topic->count; i++) {
        struct source source = source_of(topic, i, deadline_ns, READER_STORE_PATIENT);
        struct sight first;
        int rc =
            topic_log_end(topic->client, topic->logs[i], deadline_ns, &source.end_position, NULL);
        if (rc == LEAT_OK)
            rc = look(&source, LEAT_FROM_START, 0, &first);
        if (rc != LEAT_OK)
            return rc;
        if (first.kind == SIGHT_RECORD && first.time_ns < topic->created_ns)
            return 1;
    }
    return 0;
}

static bool is_child(const struct leat_topic *topic, const struct leat_label_row *label)
{
    return leat_uuid_equal(&label->parent, &topic->label.uuid) &&
           !(label->flags & LEAT_LABEL_UNPROVEN);
}

/* CT1: the label decides. Only what is older than the labels needs its records compared. */
int history_is_shared(const struct leat_topic *topic, uint32_t log,
                      const struct leat_label_row *label, uint64_t deadline_ns)
{
    struct consumer_stored stored = {0};
    if (is_child(topic, label))
        return 1;
    if (!((label->flags | topic->label.flags) & LEAT_LABEL_CONVERTED))
        return 0;
    int rc = stored_load(topic, log, deadline_ns, &stored);
    if (rc == LEAT_ECORRUPT || rc == LEAT_ETRIMMED || (rc == LEAT_OK && stored.version == 0))
        return 0;
    if (rc != LEAT_OK)
        return rc;
    return stored.source_ns == topic->created_ns ? 1 : topic_is_restored(topic, deadline_ns);
}

int history_relink(const struct leat_topic *topic, uint32_t log, const struct leat_label_row *label)
{
    const struct leat_topic_request request = {.operation = LEAT_TOPIC_RELINK,
                                               .label.parent = topic->label.uuid};
    if (is_child(topic, label))
        return LEAT_OK;
    return client_topic_ask(topic->client->path, &(struct leat_catalogue_row){.log_id = log},
                            &request, TOPIC_CHANGE_NS, NULL, NULL, 0);
}

/* The new commit's time cannot stand in for a missing stamp, so such an offset is checked now. */
static int adopt_once(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns)
{
    struct consumer_stored stored = {0};
    int rc = stored_load(topic, log, deadline_ns, &stored);
    if (rc != LEAT_OK || stored.version == 0 || stored.source_ns == topic->created_ns)
        return rc == LEAT_ECORRUPT || rc == LEAT_ETRIMMED ? LEAT_OK : rc;
    struct consumer_places places = stored.places;
    for (uint32_t i = 0; i < topic->count; i++) {
        struct consumer_resume resume;
        if (places.stamps[i] != STAMP_UNKNOWN)
            continue;
        rc = history_resume(topic, &stored, i, true, deadline_ns, READER_STORE_PATIENT, &resume);
        if (rc != LEAT_OK)
            return rc;
        places.offsets[i] = resume.offset;
        places.stamps[i] = resume.stamp;
    }
    return stored_append(topic, log, &stored, &places, topic_time_left(deadline_ns));
}

int consumer_adopt(const struct leat_topic *topic, uint32_t log, const struct leat_label_row *label,
                   uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    int rc;
    do
        rc = adopt_once(topic, log, deadline_ns);
    while (rc == LEAT_ECONDITION && topic_pause(deadline_ns));
    return rc == LEAT_OK ? history_relink(topic, log, label) : rc;
}

/* ---- lanes ---- */

static uint64_t resume_begin(const struct consumer_resume *resume)
{
    return resume->is_unchecked && resume->local_end < resume->offset ? resume->local_end
                                                                      : resume->offset;
}

/* Tells a lane what its consumer has read before. */
static void lane_resume(struct topic_lane *lane, const struct consumer_resume *resume)
{
    lane->is_deferred = resume->is_deferred;
    lane->has_gone_back = lane->image_log != 0 && resume->has_gone_back;
    lane->place = (struct consumer_place){resume->offset, resume->stamp, resume->stored_ns};
    if (resume->is_unchecked)
        lane->reader->known = (struct reader_given){resume->offset, resume->limit_ns};
    if (lane->image_log == 0 || resume->is_deferred || !stamp_has_time(resume->stamp))
        return;
    lane->has_keys = true;
    if (stamp_is_exact(resume->stamp)) {
        lane->reader->last_given = (struct reader_given){resume->offset, resume->stamp};
    } else {
        lane->whole_ns = resume->stamp & ~STAMP_IMAGE;
        lane->reader->is_in_image = true;
    }
}

int history_seek(struct leat_topic_reader *reader, uint32_t partition,
                 const struct consumer_resume *resume)
{
    int rc = topic_reader_place(reader, partition, resume_begin(resume));
    if (rc == LEAT_OK)
        lane_resume(&reader->lanes[partition], resume);
    return rc;
}

static int deferred_run(void *argument)
{
    struct topic_lane *lane = argument;
    const struct leat_reader *reader = lane->reader;
    uint64_t now_ns = client_now_ns();
    const struct source source = {reader->client,
                                  reader->log_id,
                                  lane->image_log,
                                  lane->partition,
                                  now_ns,
                                  reader->store_until_ns != READER_STORE_PATIENT
                                      ? reader->store_until_ns
                                      : now_ns + READER_PATIENCE_NS,
                                  .end_position = 0};
    struct consumer_resume resume;
    int rc = resume_find(&source, &lane->place, true, &resume);
    if (rc != LEAT_OK)
        return rc;
    topic_lane_move(lane, resume_begin(&resume));
    lane_resume(lane, &resume);
    lane->is_deferred = true; /* until the task's result is taken */
    return LEAT_OK;
}

int history_check_deferred(struct topic_lane *lane)
{
    int rc = topic_lane_run(lane, deferred_run);
    lane->is_deferred = rc != LEAT_OK;
    return rc;
}

uint64_t history_offset(const struct leat_reader *reader)
{
    if (reader->pending != LEAT_ETRIMMED || reader->is_in_image)
        return leat_reader_offset(reader);
    return reader->value > reader->known.end_offset ? reader->value : reader->known.end_offset;
}

bool history_place(const struct leat_topic_reader *reader, uint32_t partition,
                   const struct consumer_places *stored, struct consumer_places *places)
{
    const struct leat_reader *lane = /* the stored place stays until its consumer has been told */
        reader->lanes[partition].has_gone_back ? NULL : reader->lanes[partition].reader;
    const uint64_t stored_offset = stored->offsets[partition];
    const uint64_t stored_stamp = stored->stamps[partition];
    uint64_t offset = lane ? history_offset(lane) : stored_offset, stamp = stored_stamp;
    uint64_t whole_ns = reader->lanes[partition].whole_ns;
    if (lane && offset > 0 && offset == lane->last_given.end_offset &&
        lane->last_given.time_ns > whole_ns) {
        stamp = lane->last_given.time_ns;
    } else if (offset != stored_offset ||
               (lane && whole_ns != 0 && (stamp & ~STAMP_IMAGE) < lane->last_given.time_ns)) {
        const struct source source = source_of(
            reader->topic, partition, client_now_ns() + READER_PATIENCE_NS, READER_STORE_ONCE);
        stamp = stamp_find(&source, offset, whole_ns);
    }
    places->offsets[partition] = offset;
    places->stamps[partition] = stamp;
    return offset != stored_offset || (stamp != stored_stamp && stored_stamp != STAMP_UNKNOWN);
}
