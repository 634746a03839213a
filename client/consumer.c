/* SPDX-License-Identifier: Apache-2.0
 *
 * Named consumers (topic_private.h). Each record of a consumer's log is one line of decimal
 * offsets, one for each partition. Only the last record counts, so size retention bounds the log. A
 * commit is conditional on the log's next offset, the consumer's version. Tests:
 * tests/system/test_topics.py.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "reader_private.h"
#include "topic_private.h"
#include "txn_private.h"

#define RETENTION_BYTES (4 * TOPIC_MIB)
/* Aborted transactions also fill the log. The last record is written again when it is this far from
 * the end, long before retention could trim it. */
#define RENEW_BYTES TOPIC_MIB
#define LINE_BYTES  (LEAT_TOPIC_PARTITIONS * sizeof("18446744073709551615") + 1)

_Static_assert(LINE_BYTES + 4096 <= CONSUMER_ENTRY_BYTES, "a line fits a transaction's part");

struct stored {
    uint64_t version;      /* the log's next offset; 0: it has no record yet */
    uint64_t behind_bytes; /* from the last record to the log's end */
    uint64_t offsets[LEAT_TOPIC_PARTITIONS];
};

struct leat_consumer {
    struct leat_topic *topic;
    struct leat_topic_reader *reader;
    uint32_t log;
    bool needs_rewind; /* `stored` may not be what the log has */
    struct stored stored;
    /* Logs that have published all output of the consumer's other instances. */
    uint32_t settled_logs[LEAT_LOGS_MAX];
    uint32_t settled_count;
    struct leat_uuid settled_as; /* the client's identity then */
};

/* ---- the log's records ---- */

static size_t line_format(const uint64_t *offsets, uint32_t count, char line[LINE_BYTES])
{
    size_t length = 0;
    for (uint32_t i = 0; i < count; i++)
        length += (size_t)snprintf(line + length, LINE_BYTES - length, "%" PRIu64 "%c", offsets[i],
                                   i + 1 < count ? ' ' : '\n');
    return length;
}

static int line_parse(const struct leat_record *record, uint32_t count, uint64_t *offsets)
{
    char line[LINE_BYTES], *at = line;
    if (record->length >= sizeof(line))
        return LEAT_ECORRUPT;
    memcpy(line, record->data, record->length);
    line[record->length] = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (*at < '0' || *at > '9')
            return LEAT_ECORRUPT;
        errno = 0;
        offsets[i] = strtoull(at, &at, 10);
        if (errno != 0 || *at++ != (i + 1 < count ? ' ' : '\n'))
            return LEAT_ECORRUPT;
    }
    return at == line + record->length ? LEAT_OK : LEAT_ECORRUPT;
}

static int stored_read(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns,
                       struct stored *stored)
{
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t end_pos;
    int rc = topic_log_end(topic->client, log, deadline_ns, &end_pos, &stored->version);
    if (rc != LEAT_OK || stored->version == 0)
        return rc;
    rc = leat_reader_open(topic->client, log, LEAT_FROM_OFFSET, stored->version - 1,
                          LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_reader_wait(reader, topic_time_left(deadline_ns), &record);
    if (rc == LEAT_OK) {
        stored->behind_bytes = end_pos - record.position;
        rc = line_parse(&record, topic->count, stored->offsets);
    }
    leat_reader_close(reader);
    return rc;
}

static int stored_load(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns,
                       struct stored *stored)
{
    int rc;
    do
        rc = stored_read(topic, log, deadline_ns, stored);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE ? LEAT_EDEADLINE : rc;
}

static void stored_advance(struct leat_consumer *consumer, const uint64_t *offsets)
{
    memmove(consumer->stored.offsets, offsets, consumer->topic->count * sizeof(*offsets));
    consumer->stored.version++;
    consumer->stored.behind_bytes = 0;
}

static int stored_append(struct leat_consumer *consumer, const uint64_t *offsets,
                         uint64_t timeout_ns)
{
    char line[LINE_BYTES];
    struct leat_result result;
    size_t length = line_format(offsets, consumer->topic->count, line);
    int rc = leat_append_if(consumer->topic->client, consumer->log, consumer->stored.version, line,
                            length, LEAT_ACK_DURABLE, timeout_ns, &result);
    if (leat_outcome(rc) != LEAT_END_OK)
        return rc;
    stored_advance(consumer, offsets);
    return LEAT_OK;
}

/* Loads the offsets, and renews their record if it is due. */
static int consumer_load(struct leat_consumer *consumer, uint64_t deadline_ns)
{
    struct stored *stored = &consumer->stored;
    int rc;
    do {
        rc = stored_load(consumer->topic, consumer->log, deadline_ns, stored);
        if (rc == LEAT_OK && stored->version > 0 && stored->behind_bytes > RENEW_BYTES)
            rc = stored_append(consumer, stored->offsets, topic_time_left(deadline_ns));
    } while (rc == LEAT_ECONDITION);
    return rc;
}

/* ---- finding and creating the log ---- */

/* ENOTFOUND: the name is free. EEXISTS: an ordinary log has it. */
static int consumer_find(const struct leat_topic *topic, const char *name,
                         struct leat_log_entry *ret_entry)
{
    char log_name[LEAT_LOG_NAME_BYTES];
    consumer_log_name(topic->name, topic->is_log, name, log_name);
    int rc = leat_log_find(topic->client->path, log_name, ret_entry);
    if (rc != LEAT_OK)
        return rc == LEAT_ENOLOG ? LEAT_ENOTFOUND : rc;
    return consumer_name_of(ret_entry, topic->name, topic->is_log) ? LEAT_OK : LEAT_EEXISTS;
}

/* The topic's owner may administer the log, to see the lag and to delete the topic. */
static int consumer_create(const struct leat_topic *topic, const char *name, uint64_t deadline_ns,
                           uint32_t *ret_log, const struct topic_why *why)
{
    struct leat_log_entry log = {.segment_bytes = CONSUMER_SEGMENT_BYTES,
                                 .entry_bytes_max = CONSUMER_ENTRY_BYTES,
                                 .retention_bytes = RETENTION_BYTES};
    consumer_log_name(topic->name, topic->is_log, name, log.name);
    if (topic->owner_uid != 0 && topic->owner_uid != geteuid())
        log.grants[0] =
            (struct leat_grant){LEAT_GRANT_USER, topic->owner_uid, LEAT_MAY_READ | LEAT_MAY_ADMIN};
    return leat_log_create(topic->client->path, &log, topic_time_left(deadline_ns), ret_log,
                           why->text, why->bytes);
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

/* A log that is older than a partition has the offsets of a deleted one. It is replaced. */
static int consumer_log_get(const struct leat_topic *topic, const char *name, uint64_t deadline_ns,
                            uint32_t *ret_log, const struct topic_why *why)
{
    do {
        struct leat_log_entry entry;
        int rc = consumer_find(topic, name, &entry);
        if (rc == LEAT_EEXISTS)
            return topic_explain(why, rc, "the log '%s' is not a consumer's: choose another name",
                                 entry.name);
        if (rc == LEAT_OK)
            rc = consumer_check_owner(topic, &entry, why);
        if (rc == LEAT_OK && entry.log > topic->newest_log) {
            *ret_log = entry.log;
            return LEAT_OK;
        }
        if (rc == LEAT_OK)
            rc = topic_log_delete(topic->client->path, entry.log, why);
        if (rc == LEAT_OK || rc == LEAT_ENOTFOUND)
            rc = consumer_create(topic, name, deadline_ns, ret_log, why);
        if (rc != LEAT_EEXISTS && rc != LEAT_EAGAIN)
            return rc;
    } while (topic_pause(deadline_ns));
    return LEAT_EDEADLINE;
}

/* ---- opening ---- */

/* The local copy's end is known without a leader, but may lag. */
static bool is_beyond_local_end(struct leat_client *client, uint32_t log, uint64_t offset)
{
    struct leat_reader *reader;
    if (leat_reader_open(client, log, LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &reader) != LEAT_OK)
        return false;
    bool is_beyond = offset > leat_reader_offset(reader);
    leat_reader_close(reader);
    return is_beyond;
}

/* After a restore, an offset can lie beyond its partition's end. The consumer would then skip the
 * next records, so it goes back to the end. */
static int consumer_clamp(struct leat_consumer *consumer, uint64_t deadline_ns)
{
    const struct leat_topic *topic = consumer->topic;
    uint64_t offsets[LEAT_TOPIC_PARTITIONS];
    bool has_moved = false;
    for (uint32_t i = 0; i < topic->count; i++) {
        uint64_t end = UINT64_MAX;
        offsets[i] = consumer->stored.offsets[i];
        if (offsets[i] > 0 && is_beyond_local_end(topic->client, topic->logs[i], offsets[i]))
            (void)leat_tail(topic->client, topic->logs[i], LEAT_ACK_DURABLE, NULL, &end);
        has_moved |= end < offsets[i];
        offsets[i] = end < offsets[i] ? end : offsets[i];
    }
    int rc = has_moved ? stored_append(consumer, offsets, topic_time_left(deadline_ns)) : LEAT_OK;
    return rc == LEAT_ECONDITION ? consumer_load(consumer, deadline_ns) : rc;
}

/* Returns 1 if this call stored the first offsets, and 0 if there were some. */
static int consumer_begin(struct leat_consumer *consumer, enum leat_from from, uint64_t value,
                          uint64_t deadline_ns)
{
    uint64_t offsets[LEAT_TOPIC_PARTITIONS];
    int rc = consumer_load(consumer, deadline_ns);
    if (rc != LEAT_OK)
        return rc;
    if (consumer->stored.version > 0)
        return consumer_clamp(consumer, deadline_ns);
    for (uint32_t i = 0; i < consumer->topic->count && rc == LEAT_OK; i++)
        rc = leat_topic_offset(consumer->topic, i, from, value, topic_time_left(deadline_ns),
                               &offsets[i]);
    if (rc == LEAT_OK)
        rc = stored_append(consumer, offsets, topic_time_left(deadline_ns));
    if (rc == LEAT_ECONDITION)
        return consumer_load(consumer, deadline_ns);
    return rc == LEAT_OK ? 1 : rc;
}

/* Before a log is created, so that a refused call leaves none behind. */
static int consumer_check(struct leat_topic *topic, const char *name, enum leat_from from,
                          uint64_t deadline_ns, const struct topic_why *why)
{
    struct leat_log_info info;
    int rc;
    if (!topic_name_is_legal(name, LEAT_CONSUMER_NAME_BYTES, "-_"))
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
    const struct topic_why why = {explanation, explanation_bytes};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    uint32_t log = 0;
    topic_explain(&why, LEAT_OK, "%s", "");
    int rc = consumer_check(topic, name, from, deadline_ns, &why);
    if (rc == LEAT_OK)
        rc = consumer_log_get(topic, name, deadline_ns, &log, &why);
    if (rc != LEAT_OK)
        return rc;
    topic_explain(&why, LEAT_OK, "%s", "");
    struct leat_consumer *consumer = calloc(1, sizeof(*consumer));
    if (!consumer)
        return LEAT_ENOMEM;
    consumer->topic = topic;
    consumer->log = log;
    int is_new = consumer_begin(consumer, from, value, deadline_ns);
    rc = is_new < 0 ? is_new
                    : topic_reader_open_at(topic, consumer->stored.offsets, &consumer->reader);
    if (is_new == LEAT_ECORRUPT || is_new == LEAT_ETRIMMED)
        topic_explain(&why, rc, "log %" PRIu32 " does not end with offsets: delete the consumer",
                      log);
    if (rc != LEAT_OK) {
        free(consumer);
        return rc;
    }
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

int leat_consumer_offsets(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
                          uint64_t *ret_offsets)
{
    struct leat_log_entry entry;
    struct stored stored;
    if (!topic_name_is_legal(name, LEAT_CONSUMER_NAME_BYTES, "-_"))
        return LEAT_ENOTFOUND;
    int rc = consumer_find(topic, name, &entry);
    if (rc == LEAT_EEXISTS || (rc == LEAT_OK && entry.log < topic->newest_log))
        return LEAT_ENOTFOUND;
    if (rc == LEAT_OK)
        rc = stored_load(topic, entry.log, client_deadline(client_now_ns(), timeout_ns), &stored);
    if (rc != LEAT_OK)
        return rc;
    if (stored.version == 0)
        return LEAT_ENOTFOUND;
    memcpy(ret_offsets, stored.offsets, topic->count * sizeof(*ret_offsets));
    return LEAT_OK;
}

/* ---- committing ---- */

/* A reader that has not yet reported trimmed records keeps its offset, so that a later one does. */
static uint64_t reader_offset(const struct leat_consumer *consumer, uint32_t partition)
{
    const struct leat_reader *reader = leat_topic_reader_of(consumer->reader, partition);
    return reader->pending == LEAT_ETRIMMED ? reader->value : leat_reader_offset(reader);
}

/* Returns whether they differ from the stored ones. */
static bool reader_offsets(const struct leat_consumer *consumer, uint64_t *offsets)
{
    bool have_moved = false;
    for (uint32_t i = 0; i < consumer->topic->count; i++) {
        offsets[i] = reader_offset(consumer, i);
        have_moved |= offsets[i] != consumer->stored.offsets[i];
    }
    return have_moved;
}

int leat_consumer_commit(struct leat_consumer *consumer, uint64_t timeout_ns)
{
    uint64_t offsets[LEAT_TOPIC_PARTITIONS];
    if (consumer->needs_rewind)
        return LEAT_EINVAL;
    if (!reader_offsets(consumer, offsets))
        return LEAT_OK;
    int rc = stored_append(consumer, offsets, timeout_ns);
    consumer->needs_rewind = rc != LEAT_OK;
    return rc;
}

static bool is_settled(const struct leat_consumer *consumer, uint32_t log)
{
    for (uint32_t i = 0; i < consumer->settled_count; i++) {
        if (consumer->settled_logs[i] == log)
            return true;
    }
    return false;
}

/* Another instance's transaction may be committed while one of its logs has not yet published it.
 * This client's records could overtake it there. A tail waits for it. */
static int outputs_settle(struct leat_consumer *consumer, uint64_t deadline_ns)
{
    struct leat_client *client = consumer->topic->client;
    const struct client_txn *txn = client->txn;
    if (!leat_uuid_equal(&consumer->settled_as, &client->id))
        consumer->settled_count = 0; /* logs keep the order of one identity only */
    consumer->settled_as = client->id;
    for (unsigned i = 0; txn && txn->state == TXN_OPEN && txn->error == LEAT_OK && i < txn->count;
         i++) {
        uint32_t log = client->logs[txn->parts[i].place].log_id;
        if (txn->parts[i].record_count == 0 || is_settled(consumer, log))
            continue;
        int rc = topic_log_end(client, log, deadline_ns, NULL, NULL);
        if (rc != LEAT_OK) /* nothing was sent, so the outcome is "no" */
            return rc == LEAT_EDEADLINE || rc == LEAT_ECLOSED ? LEAT_EAGAIN : rc;
        consumer->settled_count %= LEAT_LOGS_MAX;
        consumer->settled_logs[consumer->settled_count++] = log;
    }
    return LEAT_OK;
}

int leat_consumer_commit_txn(struct leat_consumer *consumer, uint64_t timeout_ns,
                             struct leat_result *result)
{
    struct leat_client *client = consumer->topic->client;
    uint64_t offsets[LEAT_TOPIC_PARTITIONS];
    char line[LINE_BYTES];
    (void)reader_offsets(consumer, offsets);
    size_t length = line_format(offsets, consumer->topic->count, line);
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    int rc = consumer->needs_rewind ? LEAT_EINVAL : outputs_settle(consumer, deadline_ns);
    if (rc == LEAT_OK)
        rc = leat_txn_expect(client, consumer->log, consumer->stored.version);
    if (rc == LEAT_OK)
        rc = leat_txn_add(client, consumer->log, line, length);
    if (rc == LEAT_OK) {
        rc = leat_txn_commit(client, topic_time_left(deadline_ns), result);
    } else {
        leat_txn_abort(client);
        client_result_begin(result, consumer->log, &(struct client_wish){.ack = LEAT_ACK_DURABLE});
        result->error = rc;
    }
    consumer->needs_rewind = rc != LEAT_OK;
    if (rc == LEAT_OK)
        stored_advance(consumer, offsets);
    return rc;
}

int leat_consumer_rewind(struct leat_consumer *consumer, uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    const uint64_t *offsets = consumer->stored.offsets;
    uint64_t version = consumer->stored.version;
    int rc = consumer_load(consumer, deadline_ns);
    if (consumer->stored.version != version)
        consumer->settled_count = 0;
    for (uint32_t i = 0; i < consumer->topic->count && rc == LEAT_OK; i++) {
        if (reader_offset(consumer, i) == offsets[i])
            continue;
        do
            rc = leat_topic_reader_seek(consumer->reader, i, offsets[i]);
        while (topic_retries(consumer->topic->client, rc, deadline_ns));
    }
    consumer->needs_rewind = rc != LEAT_OK;
    return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
}
