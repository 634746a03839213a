/* SPDX-License-Identifier: Apache-2.0
 *
 * A consumer's log (consumer_private.h). A commit is a batch of two records: the stamps, and then
 * one line of decimal offsets. Release 0.2.0 reads and writes only the line. Only the last commit
 * counts, so size retention bounds the log. Tests: tests/system/topics/test_consumers.py.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "include/client/adopt.h"
#include "topic/consumer_private.h"

#define STAMPS_MAGIC   0x3173434cu /* "LCs1" */
#define COMMIT_RECORDS 2u
#define LINE_BYTES     (LEAT_TOPIC_PARTITIONS_MAX * sizeof("18446744073709551615") + 1)

struct stamps_head {
    uint32_t magic;
    uint32_t count;
    uint64_t source_ns;
};
_Static_assert(sizeof(struct stamps_head) == 16, "no padding");

struct commit {
    struct {
        struct stamps_head head;
        uint64_t stamps[LEAT_TOPIC_PARTITIONS_MAX];
    } first;
    char line[LINE_BYTES];
    size_t first_bytes, line_bytes;
};
_Static_assert(sizeof(struct commit) + (56 * COMMIT_RECORDS + 48 + 16 * LEAT_TXN_LOGS) <=
                   LEAT_CONSUMER_WIDE_BYTES,
               "a commit fits a transaction's part");

/* ---- reading ---- */

static int line_parse(const struct leat_record *record, struct consumer_stored *stored)
{
    char line[LINE_BYTES], *at = line;
    if (record->length >= sizeof(line))
        return LEAT_ECORRUPT;
    memcpy(line, record->data, record->length);
    line[record->length] = 0;
    memset(stored->places.offsets, 0, sizeof(stored->places.offsets));
    stored->count = 0;
    do {
        if (*at < '0' || *at > '9' || stored->count == LEAT_TOPIC_PARTITIONS_MAX)
            return LEAT_ECORRUPT;
        errno = 0;
        stored->places.offsets[stored->count++] = strtoull(at, &at, 10);
        if (errno != 0)
            return LEAT_ECORRUPT;
    } while (*at++ == ' ');
    return at[-1] == '\n' && at == line + record->length ? LEAT_OK : LEAT_ECORRUPT;
}

bool consumer_offsets_parse(const struct leat_record *record,
                            uint64_t ret_offsets[LEAT_PARTITIONS_MAX])
{
    struct consumer_stored stored;
    if (line_parse(record, &stored) != LEAT_OK)
        return false;
    memcpy(ret_offsets, stored.places.offsets, sizeof(stored.places.offsets));
    return true;
}

static bool is_stamps(const struct leat_record *record)
{
    struct stamps_head head;
    if (record->length < sizeof(head))
        return false;
    memcpy(&head, record->data, sizeof(head));
    return head.magic == STAMPS_MAGIC && head.count <= LEAT_TOPIC_PARTITIONS_MAX &&
           record->length == sizeof(head) + head.count * sizeof(uint64_t);
}

/* Takes the last line, and the stamps if they directly precede it. The log can end with stamps
 * after a restore that failed. */
static int records_take(const struct leat_topic *topic, struct leat_reader *reader,
                        uint64_t end_pos, uint64_t deadline_ns, struct consumer_stored *stored)
{
    struct commit before = {0};
    int verdict = LEAT_ETRIMMED;
    while (leat_reader_offset(reader) < stored->version) {
        struct leat_record record;
        int rc = leat_reader_wait(reader, topic_time_left(deadline_ns), &record);
        if (rc == LEAT_ETRIMMED)
            continue;
        if (rc != LEAT_OK)
            return rc;
        if (record.offset >= stored->version)
            return LEAT_EAGAIN; /* later commits have trimmed the wanted one */
        if (is_stamps(&record)) {
            memcpy(&before.first, record.data, record.length);
            continue;
        }
        verdict = line_parse(&record, stored);
        if (verdict == LEAT_OK && topic->is_log && stored->count != 1)
            verdict = LEAT_ECORRUPT;
        stored->behind_bytes = end_pos - record.position;
        stored->time_ns = record.time_ns;
        stored->source_ns = before.first.head.source_ns;
        memcpy(stored->places.stamps, before.first.stamps, sizeof(stored->places.stamps));
        memset(&before.first, 0, sizeof(before.first));
    }
    return verdict;
}

static int stored_read(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns,
                       struct consumer_stored *stored)
{
    struct leat_reader *reader;
    uint64_t end_pos;
    int rc = topic_log_end(topic->client, log, deadline_ns, &end_pos, &stored->version);
    if (rc != LEAT_OK || stored->version == 0)
        return rc;
    uint64_t first = stored->version > COMMIT_RECORDS ? stored->version - COMMIT_RECORDS - 1 : 0;
    rc = leat_reader_open(topic->client, log, LEAT_FROM_OFFSET, first, LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
    rc = records_take(topic, reader, end_pos, deadline_ns, stored);
    leat_reader_close(reader);
    return rc;
}

int stored_load(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns,
                struct consumer_stored *stored)
{
    int rc;
    do
        rc = stored_read(topic, log, deadline_ns, stored);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE ? LEAT_EDEADLINE : rc;
}

/* ---- writing ---- */

/* `places` has the topic's partitions. Those that it does not know yet keep their offsets. */
static void commit_format(const struct leat_topic *topic, const struct consumer_stored *stored,
                          const struct consumer_places *places, struct commit *commit)
{
    uint32_t count = stored_width(topic, stored);
    commit->first.head = (struct stamps_head){STAMPS_MAGIC, count, topic->created_ns};
    commit->first_bytes = sizeof(commit->first.head) + count * sizeof(uint64_t);
    commit->line_bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct consumer_places *from = i < topic->count ? places : &stored->places;
        commit->first.stamps[i] = from->stamps[i];
        commit->line_bytes +=
            (size_t)snprintf(commit->line + commit->line_bytes, LINE_BYTES - commit->line_bytes,
                             "%" PRIu64 "%c", from->offsets[i], i + 1 < count ? ' ' : '\n');
    }
}

/* A client_starter whose data is a struct commit. */
static int commit_start(struct leat_client *client, uint32_t log, const void *data, size_t length,
                        const struct client_wish *wish, uint64_t *ret_sequence)
{
    const struct commit *commit = data;
    int rc = leat_batch_begin(client, log, COMMIT_RECORDS, length);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_batch_add(client, &commit->first, commit->first_bytes);
    if (rc == LEAT_OK)
        rc = leat_batch_add(client, commit->line, commit->line_bytes);
    if (rc == LEAT_OK)
        rc = leat_batch_commit_at(client, wish->condition, wish->ack, wish->timeout_ns, wish->user,
                                  ret_sequence);
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    return rc;
}

void stored_advance(const struct leat_topic *topic, struct consumer_stored *stored,
                    const struct consumer_places *places)
{
    memmove(stored->places.offsets, places->offsets, topic->count * sizeof(uint64_t));
    memmove(stored->places.stamps, places->stamps, topic->count * sizeof(uint64_t));
    stored->count = stored_width(topic, stored);
    stored->version += COMMIT_RECORDS;
    stored->behind_bytes = 0;
    stored->source_ns = topic->created_ns;
}

int stored_append(const struct leat_topic *topic, uint32_t log, struct consumer_stored *stored,
                  const struct consumer_places *places, uint64_t timeout_ns)
{
    struct commit commit;
    struct leat_result result;
    const struct client_wish wish = {
        .condition = stored->version, .ack = LEAT_ACK_DURABLE, .timeout_ns = timeout_ns};
    commit_format(topic, stored, places, &commit);
    int rc = client_run(topic->client, commit_start, log, &commit,
                        commit.first_bytes + commit.line_bytes, &wish, &result);
    if (leat_outcome(rc) != LEAT_END_OK)
        return rc;
    stored_advance(topic, stored, places);
    return LEAT_OK;
}

int stored_add(const struct leat_topic *topic, uint32_t log, const struct consumer_stored *stored,
               const struct consumer_places *places)
{
    struct commit commit;
    commit_format(topic, stored, places, &commit);
    int rc = leat_txn_expect(topic->client, log, stored->version);
    if (rc == LEAT_OK)
        rc = leat_txn_add(topic->client, log, &commit.first, commit.first_bytes);
    return rc == LEAT_OK ? leat_txn_add(topic->client, log, commit.line, commit.line_bytes) : rc;
}
