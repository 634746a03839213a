/* SPDX-License-Identifier: Apache-2.0
 *
 * Are the records below a consumer's offset still those that it consumed? A forced recovery or a
 * restore can give their offsets to new records. Log time never goes back and a restore keeps it,
 * so the new records are those that are later than the consumer's stamp. In doubt a consumer
 * repeats records. Tests: tests/system/test_consumers.py.
 */
#include "include/client/adopt.h"
#include "read/reader_private.h"
#include "topic/consumer_private.h"

#define SKEW_NS (1000 * CLIENT_MS) /* between the times of two logs */

enum sight_kind { SIGHT_RECORD, SIGHT_TRIMMED, SIGHT_END };

struct sight {
    enum sight_kind kind;
    uint64_t offset, time_ns; /* SIGHT_RECORD */
};

/* The first record of this node's copy at `from` and `value`. */
static int look_once(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                     struct sight *ret_sight)
{
    struct leat_reader *reader;
    struct leat_record record = {0};
    int rc = leat_reader_open(client, log, from, value, LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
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

static int look(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                uint64_t deadline_ns, struct sight *ret_sight)
{
    int rc;
    do
        rc = look_once(client, log, from, value, ret_sight);
    while (topic_retries(client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE ? LEAT_EDEADLINE : rc;
}

uint64_t history_stamp(const struct leat_topic *topic, uint32_t partition, uint64_t offset)
{
    struct sight sight;
    if (offset == 0 ||
        look_once(topic->client, topic->logs[partition], LEAT_FROM_OFFSET, offset - 1, &sight) !=
            LEAT_OK ||
        sight.kind == SIGHT_TRIMMED)
        return STAMP_UNKNOWN;
    return sight.kind == SIGHT_RECORD ? sight.time_ns : STAMP_AHEAD;
}

/* No consumed record is later than this. Without a stamp, the time of the commit stands in. */
static uint64_t consumed_until_ns(const struct consumer_stored *stored, uint64_t stamp)
{
    return stamp != STAMP_UNKNOWN ? stamp : stored->time_ns + SKEW_NS;
}

/* Lowers the offset to the first record that is later than the consumed ones. */
static int resume_by_time(struct leat_client *client, uint32_t log,
                          const struct consumer_stored *stored, uint64_t deadline_ns,
                          struct consumer_resume *resume)
{
    struct sight later = {.kind = SIGHT_END};
    int rc = resume->stamp == STAMP_AHEAD
                 ? look(client, log, LEAT_FROM_END, 0, deadline_ns, &later)
                 : look(client, log, LEAT_FROM_TIME, resume->limit_ns + 1, deadline_ns, &later);
    resume->local_end = later.offset;
    if (rc != LEAT_OK || resume->stamp == STAMP_AHEAD || later.kind != SIGHT_RECORD ||
        later.offset >= resume->offset)
        return rc;
    if (resume->stamp == STAMP_UNKNOWN && stored->time_ns > SKEW_NS)
        rc = look(client, log, LEAT_FROM_TIME, stored->time_ns - SKEW_NS, deadline_ns, &later);
    resume->offset = later.offset;
    return rc;
}

int history_resume(const struct leat_topic *topic, const struct consumer_stored *stored,
                   uint32_t partition, bool asks_leader, uint64_t deadline_ns,
                   struct consumer_resume *ret_resume)
{
    struct leat_client *client = topic->client;
    const uint32_t log = topic->logs[partition];
    const uint64_t offset = stored->places.offsets[partition];
    const uint64_t stamp = stored->places.stamps[partition];
    struct consumer_resume resume = {offset, stamp, .limit_ns = consumed_until_ns(stored, stamp)};
    struct sight last = {.kind = SIGHT_TRIMMED};
    uint64_t end = UINT64_MAX;
    int rc = offset > 0 ? look(client, log, LEAT_FROM_OFFSET, offset - 1, deadline_ns, &last) : 0;
    if (rc == LEAT_OK && last.kind == SIGHT_END && asks_leader &&
        leat_tail(client, log, LEAT_ACK_DURABLE, NULL, &end) == LEAT_OK)
        rc = look(client, log, LEAT_FROM_OFFSET, offset - 1, deadline_ns, &last);
    if (rc != LEAT_OK)
        return rc;
    bool is_exact = stamp != STAMP_UNKNOWN && stamp != STAMP_AHEAD;
    if (last.kind == SIGHT_END || (last.kind == SIGHT_RECORD && last.time_ns > resume.limit_ns)) {
        rc = resume_by_time(client, log, stored, deadline_ns, &resume);
        resume.offset = end < resume.offset ? end : resume.offset;
        resume.is_unchecked = resume.offset == offset && last.kind == SIGHT_END;
    } else if (last.kind == SIGHT_RECORD && is_exact && last.time_ns != stamp) {
        rc = look(client, log, LEAT_FROM_START, 0, deadline_ns, &last); /* an earlier history */
        resume.offset = last.offset;
    } else if (last.kind == SIGHT_RECORD) {
        resume.stamp = last.time_ns;
    }
    if (resume.offset != offset)
        resume.stamp = history_stamp(topic, partition, resume.offset);
    if (rc == LEAT_OK)
        *ret_resume = resume;
    return rc;
}

/* Only a restore gives a log records that are older than the log. */
static int topic_is_restored(const struct leat_topic *topic, uint64_t deadline_ns)
{
    for (uint32_t i = 0; i < topic->count; i++) {
        struct sight first;
        int rc = topic_log_end(topic->client, topic->logs[i], deadline_ns, NULL, NULL);
        if (rc == LEAT_OK)
            rc = look(topic->client, topic->logs[i], LEAT_FROM_START, 0, deadline_ns, &first);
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
    if (!topic->has_labels || is_child(topic, label))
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
        rc = history_resume(topic, &stored, i, true, deadline_ns, &resume);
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

int history_seek(struct leat_topic_reader *reader, uint32_t partition,
                 const struct consumer_resume *resume)
{
    bool begins_earlier = resume->is_unchecked && resume->local_end < resume->offset;
    int rc = leat_topic_reader_seek(reader, partition,
                                    begins_earlier ? resume->local_end : resume->offset);
    if (rc == LEAT_OK && resume->is_unchecked)
        reader->lanes[partition].reader->known =
            (struct reader_given){resume->offset, resume->limit_ns};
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
    const struct leat_reader *lane = reader->lanes[partition].reader;
    const uint64_t stored_offset = stored->offsets[partition];
    const uint64_t stored_stamp = stored->stamps[partition];
    uint64_t offset = lane ? history_offset(lane) : stored_offset, stamp = stored_stamp;
    if (lane && offset > 0 && offset == lane->last_given.end_offset)
        stamp = lane->last_given.time_ns;
    else if (offset != stored_offset)
        stamp = history_stamp(reader->topic, partition, offset);
    places->offsets[partition] = offset;
    places->stamps[partition] = stamp;
    return offset != stored_offset || (stamp != stored_stamp && stored_stamp != STAMP_UNKNOWN);
}
