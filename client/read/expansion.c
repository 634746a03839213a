/* SPDX-License-Identifier: Apache-2.0
 *
 * See client/expansion.h. Any thread.
 */
#include "include/client/expansion.h"

#include <stdlib.h>
#include <sys/param.h>

#include "append/encode.h"
#include "base/assert.h"
#include "base/layout/kafka_record.h"
#include "base/layout/run.h"

_Static_assert(sizeof(struct leat_compressed_head) == 16 &&
                   offsetof(struct leat_compressed_head, last_index) == 0,
               "a stored format");

struct place {
    struct leat_kafka_input rest;
    struct leat_stamp stamp; /* of the next record */
    int64_t base_time_ms;
    bool is_timed;
};

struct expansion {
    struct leat_run_reader run; /* `at` NULL: a batch. A run's record is built in `plain` */
    struct place place;
    struct leat_header *headers; /* `record` lies in the same block */
    uint8_t *record;
    size_t held_bytes;
    uint8_t plain[];
};

/* ---- runs ---- */

/* A record of a run has this one header. Its value is the tag, and a command's deadline if any. */
struct tag_header {
    struct leat_keyed_header lengths;
    char name[4];
};

#define RUN_RECORD_OVERHEAD                                                                        \
    (sizeof(struct leat_keyed_prefix) + sizeof(struct tag_header) + sizeof(struct leat_run_tag))

static int run_open(const struct leat_run_reader *run, struct expansion **ret_expansion)
{
    size_t most_bytes =
        RUN_RECORD_OVERHEAD + MIN((size_t)(run->end - run->at), 2 * (size_t)LEAT_RUN_FIELD_BYTES);
    struct expansion *expansion = malloc(sizeof(*expansion) + most_bytes);
    if (!expansion)
        return LEAT_ENOMEM;
    *expansion = (struct expansion){.run = *run, .held_bytes = most_bytes};
    *ret_expansion = expansion;
    return LEAT_OK;
}

/* Gives a run's next record as the single record that an ordinary reader expects (SR1). */
LEAT_RUN_INLINE struct leat_part run_next(struct expansion *expansion,
                                          enum leat_run_encoding encoding)
{
    const struct leat_run_record record = leat_run_next(&expansion->run, encoding);
    const uint32_t tag_bytes = encoding == LEAT_RUN_OF_OUTPUT
                                   ? sizeof(record.tag)
                                   : offsetof(struct leat_run_tag, command_offset);
    const uint32_t deadline_bytes = record.deadline_ns != 0 ? sizeof(record.deadline_ns) : 0;
    const struct tag_header header = {{4, tag_bytes + deadline_bytes}, {'l', 'e', 'a', 't'}};
    const struct leat_keyed_prefix prefix = {
        .value_at = (uint32_t)(sizeof(prefix) + record.key_bytes + sizeof(header) +
                               header.lengths.value_bytes),
        .flags = record.key ? LEAT_KEYED_HAS_KEY : 0,
        .header_count = 1,
        .key_bytes = (uint32_t)record.key_bytes};
    LEAT_DASSERT(prefix.value_at + record.value_bytes <= expansion->held_bytes);
    uint8_t *to = leat_run_put(expansion->plain, &prefix, sizeof(prefix));
    if (record.key)
        to = leat_run_put(to, record.key, record.key_bytes);
    to = leat_run_put(to, &header, sizeof(header));
    to = leat_run_put(to, &record.tag, tag_bytes);
    to = leat_run_put(to, &record.deadline_ns, deadline_bytes);
    to = leat_run_put(to, record.value, record.value_bytes);
    return (struct leat_part){expansion->plain, (uint32_t)(to - expansion->plain)};
}

/* ---- Kafka's batches ---- */

/* Returns its length as a keyed record, or SIZE_MAX if it is malformed. */
static size_t record_read(struct place *place, struct leat_header *headers,
                          struct leat_kafka_record *record)
{
    if (leat_kafka_record_read(&place->rest, place->base_time_ms, headers, record) != LEAT_OK)
        return SIZE_MAX;
    if (!place->is_timed)
        record->envelope.flags &= ~(uint32_t)LEAT_ENVELOPE_TIMED;
    return message_overhead(&record->envelope) + record->field_bytes +
           stamp_bytes(place->stamp.flags);
}

/* CB4. It also makes room for the largest record. */
static int records_check(struct expansion *expansion, uint32_t count, uint32_t record_bytes_max)
{
    struct place place = expansion->place;
    size_t most_bytes = sizeof(struct leat_keyed_prefix), most_headers = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct leat_kafka_record record;
        size_t bytes = record_read(&place, NULL, &record);
        if (bytes > record_bytes_max || record.index != i)
            return LEAT_EMALFORMED;
        most_bytes = MAX(most_bytes, bytes);
        most_headers = MAX(most_headers, record.envelope.header_count);
        place.stamp.flags &= LEAT_STAMP_TXN;
    }
    if (place.rest.at != place.rest.end)
        return LEAT_EMALFORMED;
    most_bytes += most_headers * sizeof(struct leat_header);
    expansion->held_bytes += most_bytes;
    expansion->headers = malloc(most_bytes);
    if (!expansion->headers)
        return LEAT_ENOMEM;
    expansion->record = (uint8_t *)(expansion->headers + most_headers);
    return LEAT_OK;
}

/* ---- both ---- */

int expansion_open(struct leat_decompressor *decompressor, const struct leat_frame *frame,
                   const void *payload, uint32_t record_bytes_max, struct expansion **ret_expansion)
{
    const uint8_t *bytes = payload;
    size_t length = frame->length_bytes - LEAT_FRAME_HEADER_BYTES;
    struct leat_run_reader run;
    if (leat_run_open(&run, bytes, length) > 0)
        return run_open(&run, ret_expansion);
    const struct leat_keyed_prefix prefix = leat_keyed_parse(bytes, length);
    struct leat_stamp stamp = stamp_parse(bytes, length);
    struct leat_compressed_head head;
    if (prefix.key_bytes != sizeof(head) || (stamp.flags & ~(uint32_t)STAMP_OF_COMPRESSED))
        return LEAT_EMALFORMED;
    memcpy(&head, bytes + sizeof(prefix), sizeof(head));
    if (head.encoding != 0 || head.expanded_bytes > LEAT_COMPRESSED_BYTES)
        return LEAT_EMALFORMED;
    size_t plain_bytes = head.expanded_bytes;
    struct expansion *expansion = malloc(sizeof(*expansion) + plain_bytes);
    if (!expansion)
        return LEAT_ENOMEM;
    expansion->run.at = NULL;
    expansion->held_bytes = plain_bytes;
    stamp.codec = prefix.flags >> LEAT_KEYED_CODEC_SHIFT & LEAT_KEYED_CODEC_MAX;
    expansion->place = (struct place){{expansion->plain, expansion->plain + plain_bytes},
                                      stamp,
                                      head.base_time_ms,
                                      prefix.flags & LEAT_KEYED_TIMED};
    int rc = leat_decompress(decompressor, stamp.codec, bytes + prefix.value_at,
                             length - prefix.value_at, expansion->plain, &plain_bytes);
    if (rc == LEAT_ETOOBIG || (rc == LEAT_OK && plain_bytes != head.expanded_bytes))
        rc = LEAT_EMALFORMED;
    if (rc == LEAT_OK)
        rc = records_check(expansion, leat_frame_records(frame), record_bytes_max);
    if (rc == LEAT_OK)
        *ret_expansion = expansion;
    else
        free(expansion);
    return rc;
}

struct leat_part expansion_next(struct expansion *expansion)
{
    struct leat_kafka_record record;
    if (expansion->run.at)
        return expansion->run.head.encoding == LEAT_RUN_OF_OUTPUT
                   ? run_next(expansion, LEAT_RUN_OF_OUTPUT)
                   : run_next(expansion, LEAT_RUN_OF_COMMANDS);
    size_t bytes = record_read(&expansion->place, expansion->headers, &record);
    LEAT_ASSERT(bytes != SIZE_MAX);
    message_encode(&record.envelope, &expansion->place.stamp, bytes, expansion->record);
    expansion->place.stamp.flags &= LEAT_STAMP_TXN;
    return (struct leat_part){expansion->record, (uint32_t)bytes};
}

size_t expansion_bytes(const struct expansion *expansion)
{
    return expansion->held_bytes;
}

void expansion_close(struct expansion *expansion)
{
    if (expansion)
        free(expansion->headers);
    free(expansion);
}
