/* SPDX-License-Identifier: Apache-2.0
 *
 * Readers for Fetch and ListOffsets. A consumer asks for the offset at which its last answer ended,
 * so an owner keeps its readers, and finds one again by its offset. libleat leaves out markers and
 * aborted and voided records (KF14), and reads a compacted partition's image.
 */
#include "partition/owner.h"

#define READINGS_MAX     256u /* of a partition */
#define EXPANDED_DIVISOR 4u   /* of --client-memory, for the expanded batches of all readers */

struct reading {
    struct reading *prev, *next;
    struct leat_topic_reader *reader;
    struct scan_mode mode;
    int64_t gap_offset, offset; /* no record lies between the two */
    int64_t held_offset;        /* of a record that the reader gave and nobody took, or NO_OFFSET */
    int64_t used_ms;
    struct owner *owner;
    size_t expanded_bytes; /* above 0 while it is in `expanded` */
    struct reading *older, *newer;
};

/* The readers of all partitions that hold an expanded batch, the last used last. */
static struct reading *expanded;
static size_t expanded_bytes;

static void reading_count(struct reading *reading, size_t bytes)
{
    assert(expanded_bytes >= reading->expanded_bytes);
    if (reading->expanded_bytes > 0)
        DL_DELETE2(expanded, reading, older, newer);
    if (bytes > 0)
        DL_APPEND2(expanded, reading, older, newer);
    expanded_bytes += bytes - reading->expanded_bytes;
    reading->expanded_bytes = bytes;
}

static void reading_close(struct owner *owner, struct reading *reading)
{
    DL_DELETE(owner->readings, reading);
    reading_count(reading, 0);
    leat_topic_reader_close(reading->reader);
    free(reading);
}

void readings_close(struct owner *owner, int64_t unused_since_ms)
{
    struct reading *reading, *next;
    DL_FOREACH_SAFE (owner->readings, reading, next) {
        if (reading->used_ms < unused_since_ms)
            reading_close(owner, reading);
    }
}

/* The consumer of a closed reader gets a new one, which expands its batch again. */
static void readings_limit(struct reading *used, uint32_t partition)
{
    reading_count(used, leat_reader_expanded_bytes(leat_topic_reader_of(used->reader, partition)));
    while (expanded != used && expanded_bytes > kafka.options.client_bytes / EXPANDED_DIVISOR)
        reading_close(expanded->owner, expanded);
}

static bool reading_serves(const struct reading *reading, struct scan_mode mode, int64_t offset)
{
    return reading->gap_offset <= offset && offset <= reading->offset &&
           reading->mode.is_committed == mode.is_committed && reading->mode.keeps == mode.keeps;
}

/* Makes it the first one. */
static int reading_select(struct owner *owner, struct scan_mode mode, int64_t offset)
{
    struct reading *reading = owner->readings;
    unsigned count = 0;
    for (; reading && !reading_serves(reading, mode, offset); count++)
        reading = reading->next;
    if (reading) {
        DL_DELETE(owner->readings, reading);
    } else {
        struct leat_topic_reader *reader;
        uint32_t index = owner->partition->index;
        int rc =
            leat_partition_reader_open(owner->partition->topic->handle, index, (uint64_t)offset,
                                       mode.is_committed ? 0 : LEAT_PARTITION_UNCOMMITTED, &reader);
        if (rc != LEAT_OK)
            return rc;
        leat_reader_keep_compressed(leat_topic_reader_of(reader, index), mode.keeps);
        if (count >= READINGS_MAX)
            reading_close(owner, owner->readings->prev);
        reading = memory_take(sizeof(*reading));
        *reading = (struct reading){.reader = reader,
                                    .owner = owner,
                                    .mode = mode,
                                    .gap_offset = offset,
                                    .offset = offset,
                                    .held_offset = NO_OFFSET};
    }
    reading->used_ms = kafka.now_ms;
    DL_PREPEND(owner->readings, reading);
    return LEAT_OK;
}

/* LEAT_OK: it has reached the limit, or a record was refused. */
static int reading_run(struct reading *reading, uint32_t partition, int64_t limit,
                       record_taker *take, void *context)
{
    static struct leat_header headers[LEAT_MESSAGE_HEADERS];
    const struct leat_reader *reader = leat_topic_reader_of(reading->reader, partition);
    while (reading->offset < limit) {
        struct leat_envelope envelope = {.size = sizeof(envelope)};
        struct leat_record record = {.offset = (uint64_t)reading->held_offset};
        int rc = reading->held_offset == NO_OFFSET
                     ? leat_topic_reader_next(reading->reader, &record, NULL)
                     : LEAT_OK;
        if (rc == LEAT_EAGAIN || rc == LEAT_ETRIMMED)
            reading->offset = MAX(reading->offset, MIN(limit, (int64_t)leat_reader_offset(reader)));
        if (rc != LEAT_OK)
            return rc;
        reading->held_offset = (int64_t)record.offset;
        reading->offset = MIN(limit, reading->held_offset);
        if (reading->offset == limit || (rc = leat_reader_envelope(reader, &envelope)) != LEAT_OK)
            return rc;
        envelope.headers = headers;
        if (envelope.header_count > 0)
            (void)leat_reader_nullable_headers(reader, headers, LEAT_MESSAGE_HEADERS);
        struct leat_stamp stamp = {.size = sizeof(stamp)};
        (void)leat_reader_stamp(reader, &stamp);
        bool is_compressed = stamp.flags & LEAT_STAMP_COMPRESSED;
        if (is_compressed && envelope.key_length != sizeof(struct leat_compressed_head))
            return LEAT_EMALFORMED;
        if (!take(context, reading->offset, &envelope, &stamp))
            break;
        reading->held_offset = NO_OFFSET;
        reading->offset = is_compressed ? (int64_t)leat_reader_offset(reader) : reading->offset + 1;
        reading->gap_offset = reading->offset;
    }
    return LEAT_OK;
}

bool read_is_for_later(int error)
{
    return error == LEAT_EAGAIN || error == LEAT_EPENDING || error == LEAT_ENONODE ||
           error == LEAT_EVERIFYING;
}

enum scan_end owner_scan(struct owner *owner, struct scan_mode mode, int64_t *offset,
                         record_taker *take, void *context)
{
    int64_t limit = ledger_limit(owner->ledger, mode.is_committed);
    owner_wake(owner);
    if (*offset >= limit)
        return SCAN_AT_LIMIT;
    int rc = reading_select(owner, mode, *offset);
    if (rc != LEAT_OK)
        return read_is_for_later(rc) ? SCAN_LATER : SCAN_FAILED;
    struct reading *reading = owner->readings;
    rc = reading_run(reading, owner->partition->index, limit, take, context);
    readings_limit(reading, owner->partition->index);
    if (rc == LEAT_ETRIMMED) {
        owner->trimmed = MAX(owner->trimmed, reading->offset);
        reading->gap_offset = reading->offset;
        return SCAN_TRIMMED;
    }
    /* The reader has missed a purged tombstone (CR2). Kafka's consumers just read on, and would
     * take an error as a reason to skip to the end. A new reader continues at the same offset. */
    if (rc == LEAT_ESTALE) {
        *offset = reading->offset;
        reading_close(owner, reading);
        kafka.has_worked = true;
        return SCAN_LATER;
    }
    if (rc != LEAT_OK && !read_is_for_later(rc)) {
        reading_close(owner, reading);
        return rc == LEAT_ECORRUPT || rc == LEAT_EMALFORMED ? SCAN_CORRUPT : SCAN_FAILED;
    }
    *offset = reading->offset;
    return *offset >= limit ? SCAN_AT_LIMIT : rc == LEAT_OK ? SCAN_REFUSED : SCAN_LATER;
}
