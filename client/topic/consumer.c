/* SPDX-License-Identifier: Apache-2.0
 *
 * Named consumers (consumer_private.h). A commit is conditional on the next offset of the
 * consumer's log, its version. Tests: tests/system/topics/test_topics.py and test_consumers.py.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "leat/admin.h"
#include "topic/consumer_private.h"

#define RETENTION_BYTES (4 * TOPIC_MIB)
/* Aborted transactions also fill the log. The last record is written again when it is this far from
 * the end, long before retention could trim it. */
#define RENEW_BYTES TOPIC_MIB

struct leat_consumer {
    struct leat_topic *topic;
    struct leat_topic_reader *reader;
    uint32_t log;
    bool needs_rewind; /* `stored` may not be what the log has */
    struct consumer_stored stored;
    struct consumer_resume resumes[LEAT_TOPIC_PARTITIONS_MAX]; /* while its readers are placed */
    struct topic_outputs outputs;
};

static int consumer_store(struct leat_consumer *consumer, const struct consumer_places *places,
                          uint64_t timeout_ns)
{
    return stored_append(consumer->topic, consumer->log, &consumer->stored, places, timeout_ns);
}

/* ---- finding and creating the log ---- */

/* ENOTFOUND: the name is free. EEXISTS: an ordinary log has it. */
static int consumer_find(const struct leat_topic *topic, const char *name,
                         struct leat_log_entry *ret_entry, struct leat_label_row *ret_label)
{
    struct topic_catalogue *catalogue = NULL;
    char log_name[LEAT_LOG_NAME_BYTES];
    leat_name_consumer(topic->name, topic->is_log, name, log_name);
    int rc = topic_catalogue_read(topic->client->path, &catalogue);
    const struct leat_log_entry *entry =
        rc == LEAT_OK ? topic_catalogue_named(catalogue, log_name) : NULL;
    if (entry) {
        *ret_entry = *entry;
        *ret_label = *topic_label_of(catalogue, entry);
        rc = ret_label->role == LEAT_LABEL_CONSUMER ? LEAT_OK : LEAT_EEXISTS;
    }
    free(catalogue);
    return rc == LEAT_OK && !entry ? LEAT_ENOTFOUND : rc;
}

/* The topic's owner may administer the log, to see the lag and to delete the topic. */
static int consumer_create(const struct leat_topic *topic, const char *name, uint64_t deadline_ns,
                           uint32_t *ret_log, const struct topic_why *why)
{
    struct leat_log_entry log = {.segment_bytes = LEAT_CONSUMER_SEGMENT_BYTES,
                                 .entry_bytes_max = topic->count > LEAT_PARTITIONS_FEW
                                                        ? LEAT_CONSUMER_WIDE_BYTES
                                                        : LEAT_CONSUMER_ENTRY_BYTES,
                                 .retention_bytes = RETENTION_BYTES};
    leat_name_consumer(topic->name, topic->is_log, name, log.name);
    if (topic->owner_uid != 0 && topic->owner_uid != geteuid())
        log.grants[0] =
            (struct leat_grant){LEAT_GRANT_USER, topic->owner_uid, LEAT_MAY_READ | LEAT_MAY_ADMIN};
    const struct leat_topic_request request = {
        .label = {.role = LEAT_LABEL_CONSUMER, .parent = topic->label.uuid}};
    return client_log_create_labelled(topic->client->path, &log, true, &request,
                                      topic_time_left(deadline_ns), ret_log, why->text, why->bytes);
}

/* A stranger's log could make the consumer skip or repeat records, so it is never used. */
static int consumer_check_owner(const struct leat_topic *topic, const struct leat_log_entry *entry,
                                const struct topic_why *why)
{
    uint32_t owner = entry->owner_uid;
    if (owner == 0 || owner == geteuid() || owner == topic->owner_uid)
        return LEAT_OK;
    return topic_explain(why, LEAT_EPERM,
                         "the consumer's log '%s' belongs to user %" PRIu32 ": choose another name",
                         entry->name, owner);
}

/* A consumer must not judge its offsets by half of a log, nor take the name of a log that the
 * restore is about to create. */
static int consumer_await_restore(const struct leat_topic *topic, const char *name,
                                  uint64_t deadline_ns, const struct topic_why *why)
{
    struct topic_catalogue *catalogue = NULL;
    char log_name[LEAT_LOG_NAME_BYTES];
    int rc;
    leat_name_consumer(topic->name, topic->is_log, name, log_name);
    do {
        rc = topic_catalogue_read(topic->client->path, &catalogue);
        for (size_t i = 0; rc == LEAT_OK && i < catalogue->all.count; i++) {
            const struct leat_log_entry *entry = &catalogue->all.entries[i];
            if (!leat_is_restoring(entry->retention_ns))
                continue;
            bool is_needed = strcmp(entry->name, log_name) == 0;
            for (uint32_t j = 0; j < topic->count; j++)
                is_needed |= topic->logs[j] == entry->log;
            if (is_needed)
                rc = topic_explain(why, LEAT_EAGAIN, "leat restore has not finished the log '%s'",
                                   entry->name);
        }
    } while (rc == LEAT_EAGAIN && topic_pause(deadline_ns));
    free(catalogue);
    return rc;
}

/* By another instance, while this one read the log. */
static bool consumer_was_replaced(const struct leat_topic *topic, const char *name, uint32_t log)
{
    struct leat_log_entry entry;
    struct leat_label_row label;
    int rc = consumer_find(topic, name, &entry, &label);
    return rc == LEAT_ENOTFOUND || (rc == LEAT_OK && entry.log != log);
}

/* An open topic may have been deleted. It must not discard the offsets of its successor. */
static int source_check(const struct leat_topic *topic)
{
    struct leat_log_label label = {.size = sizeof(label)};
    return leat_log_label(topic->client->path, topic->log, &label);
}

struct consumer_log {
    uint32_t log;
    uint64_t created_ns; /* 0: this call created it */
    bool is_replacement;
};

/* A log with the offsets of a deleted topic is replaced. */
static int consumer_log_get(const struct leat_topic *topic, const char *name, uint64_t deadline_ns,
                            struct consumer_log *got, const struct topic_why *why)
{
    do {
        struct leat_log_entry entry = {0};
        struct leat_label_row label;
        int rc = consumer_find(topic, name, &entry, &label);
        if (rc == LEAT_EEXISTS)
            return topic_explain(why, rc, "the log '%s' is not a consumer's: choose another name",
                                 entry.name);
        if (rc == LEAT_OK)
            rc = consumer_check_owner(topic, &entry, why);
        if (rc == LEAT_OK)
            rc = history_is_shared(topic, entry.log, &label, deadline_ns);
        if (rc == 1) {
            (void)history_relink(topic, entry.log, &label); /* or the next one compares again */
            got->log = entry.log;
            got->created_ns = entry.created_ns;
            return LEAT_OK;
        }
        if (rc == 0 && (rc = source_check(topic)) != LEAT_OK)
            return rc;
        got->is_replacement |= rc == 0;
        if (rc == 0)
            rc = topic_log_delete(topic->client->path, entry.log, why);
        if (rc == LEAT_OK || rc == LEAT_ENOTFOUND)
            rc = consumer_create(topic, name, deadline_ns, &got->log, why);
        if (rc == LEAT_ENOLOG && entry.log != 0 && consumer_was_replaced(topic, name, entry.log))
            continue;
        if (rc != LEAT_EEXISTS && rc != LEAT_EAGAIN)
            return rc;
    } while (topic_pause(deadline_ns));
    return LEAT_EDEADLINE;
}

/* ---- opening ---- */

static bool reader_is_at_stored(const struct leat_consumer *consumer, uint32_t partition)
{
    const struct leat_reader *lane =
        consumer->reader ? leat_topic_reader_of(consumer->reader, partition) : NULL;
    return lane && history_offset(lane) == consumer->stored.places.offsets[partition];
}

/* Sets `resumes`. Stores them if an offset goes back, or if the last record is due for renewal.
 * `why` is told of an offset that goes back. */
static int consumer_check_offsets(struct leat_consumer *consumer, uint64_t deadline_ns,
                                  const struct topic_why *why)
{
    const struct leat_topic *topic = consumer->topic;
    struct consumer_stored *stored = &consumer->stored;
    struct consumer_places places;
    uint64_t store_until_ns = client_now_ns() + TOPIC_STORE_NS;
    bool is_due = stored->behind_bytes > RENEW_BYTES ||
                  (consumer->log < topic->oldest_log && stored->source_ns != topic->created_ns);
    for (uint32_t i = 0; i < topic->count; i++) {
        struct consumer_resume *resume = &consumer->resumes[i];
        *resume = (struct consumer_resume){.offset = stored->places.offsets[i],
                                           .stamp = stored->places.stamps[i]};
        int rc = reader_is_at_stored(consumer, i)
                     ? LEAT_OK
                     : history_resume(topic, stored, i, true, deadline_ns, store_until_ns, resume);
        if (rc != LEAT_OK)
            return rc;
        is_due |= resume->offset != stored->places.offsets[i];
        if (resume->offset < stored->places.offsets[i]) {
            topic_explain(why, LEAT_OK,
                          "log %" PRIu32 " no longer has the records that were consumed up to "
                          "offset %" PRIu64 ": the consumer goes back to offset %" PRIu64,
                          topic->logs[i], stored->places.offsets[i], resume->offset);
        }
        places.offsets[i] = resume->offset;
        places.stamps[i] = resume->stamp;
    }
    if (is_due)
        return consumer_store(consumer, &places, topic_time_left(deadline_ns));
    memcpy(stored->places.stamps, places.stamps, topic->count * sizeof(places.stamps[0]));
    return LEAT_OK;
}

/* Loads the offsets and sets `resumes`, unless the log is empty. */
static int consumer_load(struct leat_consumer *consumer, uint64_t deadline_ns,
                         const struct topic_why *why)
{
    int rc;
    do {
        rc = stored_load(consumer->topic, consumer->log, deadline_ns, &consumer->stored);
        if (rc == LEAT_ECORRUPT || rc == LEAT_ETRIMMED)
            topic_explain(why, rc, "log %" PRIu32 " does not end with offsets: delete the consumer",
                          consumer->log);
        if (rc == LEAT_OK && consumer->stored.version > 0)
            rc = consumer_check_offsets(consumer, deadline_ns, why);
    } while (rc == LEAT_ECONDITION);
    return rc;
}

/* Returns 1 if this call stored the first offsets, and 0 if there were some. */
static int consumer_begin(struct leat_consumer *consumer, enum leat_from from, uint64_t value,
                          uint64_t deadline_ns, const struct topic_why *why)
{
    struct consumer_places places;
    int rc = consumer_load(consumer, deadline_ns, why);
    if (rc != LEAT_OK || consumer->stored.version > 0)
        return rc;
    rc = history_begin(consumer->topic, from, value, deadline_ns, &places);
    if (rc != LEAT_OK)
        return rc;
    for (uint32_t i = 0; i < consumer->topic->count; i++) {
        if (from == LEAT_FROM_OFFSET && places.offsets[i] < value)
            topic_explain(why, LEAT_OK,
                          "offset %" PRIu64 " is beyond the end of log %" PRIu32
                          ": the consumer begins at offset %" PRIu64,
                          value, consumer->topic->logs[i], places.offsets[i]);
        consumer->resumes[i] = (struct consumer_resume){
            .offset = places.offsets[i],
            .stamp = places.stamps[i],
            .is_deferred = places.offsets[i] == 0 && places.stamps[i] == STAMP_AHEAD};
    }
    rc = consumer_store(consumer, &places, topic_time_left(deadline_ns));
    if (rc == LEAT_ECONDITION)
        return consumer_load(consumer, deadline_ns, why);
    return rc == LEAT_OK ? 1 : rc;
}

static int consumer_open_reader(struct leat_consumer *consumer)
{
    consumer->reader = topic_reader_new(consumer->topic);
    int rc = consumer->reader ? LEAT_OK : LEAT_ENOMEM;
    for (uint32_t i = 0; i < consumer->topic->count && rc == LEAT_OK; i++)
        rc = history_seek(consumer->reader, i, &consumer->resumes[i]);
    return rc;
}

/* Before a log is created, so that a refused call leaves none behind. */
static int consumer_check(struct leat_topic *topic, const char *name, enum leat_from from,
                          uint64_t deadline_ns, const struct topic_why *why)
{
    struct leat_log_info info;
    int rc;
    if (!leat_name_is_legal(name, LEAT_CONSUMER_NAME_BYTES, "-_"))
        return topic_explain(why, LEAT_EINVAL,
                             "the consumer's name is '%.64s', expected a letter, then letters, "
                             "digits, '-' or '_', at most %u in all",
                             name, LEAT_CONSUMER_NAME_BYTES - 1);
    if ((unsigned)from > LEAT_FROM_TIME)
        return LEAT_EINVAL;
    do
        rc = leat_log_info(topic->client, topic->logs[0], &info);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc;
}

int leat_consumer_open(struct leat_topic *topic, const char *name, enum leat_from from,
                       uint64_t value, uint64_t timeout_ns, struct leat_consumer **ret_consumer,
                       char *explanation, size_t explanation_bytes)
{
    if (!client_may_wait(topic->client))
        return LEAT_EBLOCKS;
    const struct topic_why why = {explanation, explanation_bytes};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct consumer_log got = {0};
    topic_explain(&why, LEAT_OK, "%s", "");
    int rc = consumer_check(topic, name, from, deadline_ns, &why);
    if (rc == LEAT_OK)
        rc = consumer_await_restore(topic, name, deadline_ns, &why);
    if (rc == LEAT_OK)
        rc = consumer_log_get(topic, name, deadline_ns, &got, &why);
    if (rc != LEAT_OK)
        return rc;
    topic_explain(&why, LEAT_OK, "%s", "");
    struct leat_consumer *consumer = calloc(1, sizeof(*consumer));
    if (!consumer)
        return LEAT_ENOMEM;
    consumer->topic = topic;
    consumer->log = got.log;
    if (from == LEAT_FROM_END && got.created_ns != 0) {
        /* If the log is empty, a forced recovery may have lost its offsets. */
        from = LEAT_FROM_TIME;
        value = got.created_ns;
    }
    int is_new = consumer_begin(consumer, from, value, deadline_ns, &why);
    rc = is_new < 0 ? is_new : consumer_open_reader(consumer);
    if (rc == LEAT_OK && got.is_replacement)
        topic_explain(&why, rc, "the stored offsets were those of a deleted %s: they are discarded",
                      topic->is_log ? "log" : "topic");
    if (rc != LEAT_OK) {
        leat_consumer_close(consumer);
        return rc;
    }
    consumer->reader->added_offsets = consumer->stored.places.offsets;
    *ret_consumer = consumer;
    return is_new;
}

void leat_consumer_close(struct leat_consumer *consumer)
{
    if (consumer)
        leat_topic_reader_close(consumer->reader);
    free(consumer);
}

struct leat_topic_reader *leat_consumer_reader(struct leat_consumer *consumer)
{
    return consumer->reader;
}

int leat_consumer_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
                           uint64_t *ret_offsets, size_t max)
{
    if (!client_may_wait(topic->client))
        return LEAT_EBLOCKS;
    struct leat_log_entry entry;
    struct leat_label_row label;
    struct consumer_stored stored = {0};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    if (!leat_name_is_legal(name, LEAT_CONSUMER_NAME_BYTES, "-_"))
        return LEAT_ENOTFOUND;
    int rc = consumer_find(topic, name, &entry, &label);
    if (rc != LEAT_OK)
        return rc == LEAT_EEXISTS ? LEAT_ENOTFOUND : rc;
    rc = history_is_shared(topic, entry.log, &label, deadline_ns);
    if (rc <= 0)
        return rc == 0 ? LEAT_ENOTFOUND : rc;
    rc = stored_load(topic, entry.log, deadline_ns, &stored);
    if (rc != LEAT_OK || stored.version == 0)
        return rc == LEAT_OK ? LEAT_ENOTFOUND : rc;
    uint64_t store_until_ns = client_now_ns() + TOPIC_STORE_NS;
    for (uint32_t i = 0; i < topic->count && i < max; i++) {
        /* A partition that cannot be read now leaves its offset as it is stored. */
        struct consumer_resume resume = {.offset = stored.places.offsets[i]};
        rc = history_resume(topic, &stored, i, false, client_now_ns(), store_until_ns, &resume);
        if (rc < 0 && client_is_late(client_wait_end_ns(UINT64_MAX)))
            return LEAT_EDEADLINE;
        ret_offsets[i] = resume.offset;
    }
    return LEAT_OK;
}

/* ---- committing ---- */

/* Returns whether they differ from the stored ones. */
static bool reader_places(const struct leat_consumer *consumer, struct consumer_places *places)
{
    bool have_moved = false;
    for (uint32_t i = 0; i < consumer->topic->count; i++)
        have_moved |= history_place(consumer->reader, i, &consumer->stored.places, places);
    return have_moved;
}

int leat_consumer_commit(struct leat_consumer *consumer, uint64_t timeout_ns)
{
    CLIENT_KEEP_DEADLINE(client_deadline(client_now_ns(), timeout_ns));
    if (!client_may_wait(consumer->topic->client))
        return LEAT_EBLOCKS;
    struct consumer_places places;
    if (consumer->needs_rewind)
        return LEAT_EINVAL;
    if (!reader_places(consumer, &places))
        return LEAT_OK;
    int rc = consumer_store(consumer, &places, timeout_ns);
    consumer->needs_rewind = rc != LEAT_OK;
    return rc;
}

int leat_consumer_commit_txn(struct leat_consumer *consumer, uint64_t timeout_ns,
                             struct leat_result *result)
{
    if (!client_may_wait(consumer->topic->client))
        return result->error = LEAT_EBLOCKS;
    struct leat_client *client = consumer->topic->client;
    struct consumer_places places;
    (void)reader_places(consumer, &places);
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = consumer->needs_rewind ? LEAT_EINVAL
                                    : topic_outputs_settle(&consumer->outputs, client, deadline_ns);
    if (rc == LEAT_OK)
        rc = stored_add(consumer->topic, consumer->log, &consumer->stored, &places);
    if (rc == LEAT_OK) {
        rc = leat_txn_commit(client, topic_time_left(deadline_ns), result);
    } else {
        leat_txn_abort(client);
        client_result_begin(result, consumer->log, &(struct client_wish){.ack = LEAT_ACK_DURABLE});
        result->error = rc;
    }
    consumer->needs_rewind = rc != LEAT_OK;
    if (rc == LEAT_OK)
        stored_advance(consumer->topic, &consumer->stored, &places);
    return rc;
}

int leat_consumer_rewind(struct leat_consumer *consumer, uint64_t timeout_ns)
{
    if (!client_may_wait(consumer->topic->client))
        return LEAT_EBLOCKS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    uint64_t version = consumer->stored.version;
    int rc = consumer_load(consumer, deadline_ns, &(struct topic_why){0});
    if (rc == LEAT_OK && consumer->stored.version == 0)
        rc = LEAT_ETRIMMED; /* a forced recovery has emptied the log */
    if (consumer->stored.version != version)
        consumer->outputs.count = 0;
    for (uint32_t i = 0; i < consumer->topic->count && rc == LEAT_OK; i++) {
        if (reader_is_at_stored(consumer, i))
            continue;
        do
            rc = history_seek(consumer->reader, i, &consumer->resumes[i]);
        while (topic_retries(consumer->topic->client, rc, deadline_ns));
    }
    consumer->needs_rewind = rc != LEAT_OK;
    return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
}
