/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a producer's batch.
 */
#include <isa-l/crc.h>
#include <string.h>

#include "leat/owner.h"
#include "protocol/batch.h"
#include "protocol/numbers.h"

#define PREFIX_BYTES 20u /* of a message with a time (leat/topic.h, leat/stream.h) */
#define HEADER_BYTES 9u  /* two lengths, and the mark of a null value */
#define MAGIC_AT     16u

uint32_t batch_checksum(const uint8_t *batch, size_t length)
{
    return ~crc32_iscsi((uint8_t *)batch + BATCH_CHECKED_AT, (int)(length - BATCH_CHECKED_AT), ~0u);
}

size_t envelope_bytes(const struct leat_envelope *envelope)
{
    size_t bytes = PREFIX_BYTES + LEAT_STAMP_BYTES + envelope->key_length + envelope->value_length;
    for (size_t i = 0; i < envelope->header_count; i++)
        bytes +=
            HEADER_BYTES + envelope->headers[i].name_length + envelope->headers[i].value_length;
    return bytes;
}

/* NULL: null, or malformed. */
static inline const void *bytes_read(struct cursor *in, size_t *length)
{
    int64_t given = zigzag_read(in);
    in->is_bad |= given < -1 || given > (int64_t)in->left;
    *length = 0;
    if (in->is_bad || given < 0)
        return NULL;
    *length = (size_t)given;
    in->at += given;
    in->left -= *length;
    return in->at - given;
}

static enum kafka_error record_read(struct batch *batch, struct leat_envelope *envelope,
                                    int64_t *index)
{
    static struct leat_header headers[LEAT_MESSAGE_HEADERS];
    size_t length;
    int64_t time_ms;
    const uint8_t *bytes = bytes_read(&batch->records, &length);
    *envelope = (struct leat_envelope){
        .size = sizeof(*envelope), .flags = LEAT_ENVELOPE_TIMED, .headers = headers};
    if (!bytes || length == 0)
        return KAFKA_INVALID_RECORD;
    struct cursor in = {bytes + 1, length - 1, false}; /* a record's attributes are unused */
    if (__builtin_add_overflow(batch->base_ms, zigzag_read(&in), &time_ms) ||
        __builtin_mul_overflow(time_ms, MILLISECOND_NS, &envelope->create_time_ns))
        return KAFKA_INVALID_TIMESTAMP;
    *index = zigzag_read(&in);
    envelope->key = bytes_read(&in, &envelope->key_length);
    envelope->value = bytes_read(&in, &envelope->value_length);
    envelope->flags |= envelope->value ? 0 : LEAT_ENVELOPE_NULL;
    envelope->header_count = (size_t)zigzag_read(&in);
    in.is_bad |= envelope->header_count > LEAT_MESSAGE_HEADERS;
    for (size_t i = 0; i < envelope->header_count && !in.is_bad; i++) {
        headers[i].name = bytes_read(&in, &headers[i].name_length);
        headers[i].value = bytes_read(&in, &headers[i].value_length);
        envelope->flags |= headers[i].value ? 0 : LEAT_ENVELOPE_NULL_HEADERS;
        in.is_bad |= !headers[i].name;
    }
    return in.is_bad || in.left > 0 ? KAFKA_INVALID_RECORD : KAFKA_OK;
}

void batch_next(struct batch *batch, struct leat_envelope *envelope)
{
    int64_t index;
    (void)record_read(batch, envelope, &index);
}

struct batch batch_divide(struct batch *rest, size_t bytes_max, size_t extra_bytes)
{
    struct batch part = *rest;
    part.count = 0;
    part.stored_bytes = 0;
    for (; rest->count > 0 && part.count < (int32_t)LEAT_BATCH_RECORDS; rest->count--) {
        struct leat_envelope envelope;
        const struct cursor before = rest->records;
        batch_next(rest, &envelope);
        size_t bytes = part.stored_bytes + envelope_bytes(&envelope);
        if (part.count > 0 && bytes + (size_t)(part.count + 1) * extra_bytes > bytes_max) {
            rest->records = before;
            break;
        }
        part.stored_bytes = bytes;
        part.count++;
    }
    return part;
}

static enum kafka_error records_check(struct batch *batch)
{
    struct batch rest = *batch;
    for (int32_t i = 0; i < batch->count; i++) {
        struct leat_envelope envelope;
        int64_t index;
        enum kafka_error error = record_read(&rest, &envelope, &index);
        if (error || index != i)
            return error ? error : KAFKA_INVALID_RECORD;
        size_t bytes = envelope_bytes(&envelope);
        int64_t time_ms = envelope.create_time_ns / MILLISECOND_NS;
        batch->stored_bytes += bytes;
        batch->largest_bytes = MAX(batch->largest_bytes, bytes);
        batch->lacks_key |= !envelope.key;
        for (size_t k = 0; k < envelope.header_count; k++)
            batch->has_reserved_header |= envelope.headers[k].name_length == 4 &&
                                          memcmp(envelope.headers[k].name, "leat", 4) == 0;
        if (time_ms != -1) /* it has no timestamp */
            batch->lowest_ms = MIN(batch->lowest_ms, time_ms);
        batch->highest_ms = MAX(batch->highest_ms, time_ms);
    }
    return rest.records.left > 0 ? KAFKA_INVALID_RECORD : KAFKA_OK;
}

static enum kafka_error records_decompress(struct cursor *records, unsigned codec, size_t bytes_max,
                                           struct pool *pool)
{
    struct gateway_buffer plain = {0};
    enum kafka_error error =
        decompress(codec, (struct blob){records->at, records->left}, bytes_max, &plain);
    if (!error)
        *records = (struct cursor){pool_copy(pool, plain.bytes, plain.length), plain.length, false};
    gateway_buffer_release(&plain);
    return error;
}

enum kafka_error batch_read(struct blob data, size_t plain_bytes_max, struct pool *pool,
                            struct batch *batch)
{
    struct cursor in = {data.bytes, data.length, false};
    *batch = (struct batch){.producer = -1, .lowest_ms = INT64_MAX, .highest_ms = INT64_MIN};
    if (data.length < BATCH_HEAD_BYTES || data.bytes[MAGIC_AT] != BATCH_MAGIC)
        return KAFKA_INVALID_RECORD;
    (void)cursor_take(&in, 8); /* the base offset */
    int64_t length = number_read(&in, 4);
    if (length != (int64_t)in.left)
        return KAFKA_INVALID_RECORD;
    (void)cursor_take(&in, 5); /* the leader epoch and the magic */
    if ((uint32_t)number_read(&in, 4) != batch_checksum(data.bytes, data.length))
        return KAFKA_CORRUPT_MESSAGE;
    unsigned attributes = (unsigned)number_read(&in, 2);
    int64_t last_index = number_read(&in, 4);
    batch->base_ms = number_read(&in, 8);
    (void)cursor_take(&in, 8); /* the highest time, which some clients leave out */
    batch->producer = number_read(&in, 8);
    batch->epoch = (int16_t)number_read(&in, 2);
    batch->sequence = (int32_t)number_read(&in, 4);
    batch->count = (int32_t)number_read(&in, 4);
    batch->is_transactional = attributes & BATCH_TRANSACTIONAL;
    batch->codec = attributes & BATCH_CODEC;
    batch->records = in;
    if (batch->count < 1 || last_index != batch->count - 1 || (attributes & BATCH_CONTROL) ||
        (batch->producer < 0 ? batch->is_transactional : batch->sequence < 0 || batch->epoch < 0))
        return KAFKA_INVALID_RECORD;
    enum kafka_error error =
        batch->codec != CODEC_NONE
            ? records_decompress(&batch->records, batch->codec, plain_bytes_max, pool)
            : KAFKA_OK;
    return error ? error : records_check(batch);
}
