/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a producer's batch.
 */
#include <isa-l/crc.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "base/layout/compressed.h"
#include "protocol/batch.h"
#include "protocol/numbers.h"

#define PREFIX_BYTES 20u /* of a message with a time (leat/topic.h, leat/stream.h) */
#define HEADER_BYTES 9u  /* two lengths, and the mark of a null value */
#define MAGIC_AT     16u
#define SCRATCH_BYTES                                                                              \
    (4u << 20) /* a larger batch is decompressed again, into memory of its own                     \
                */
#define LZ4_MAGIC       0x184D2204u
#define LZ4_HEAD_BYTES  7u /* without its optional fields */
#define LZ4_FLAGS_AT    4u
#define LZ4_INDEPENDENT 0x20u
#define LZ4_BLOCK_SUMS  0x10u
#define LZ4_HAS_SIZE    0x08u
#define LZ4_HAS_SUM     0x04u
#define LZ4_DICTIONARY  0x01u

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

size_t compressed_bytes(const struct batch *batch)
{
    return PREFIX_BYTES + LEAT_STAMP_BYTES + sizeof(struct leat_compressed_head) +
           batch->compressed.length;
}

static struct leat_header headers[LEAT_MESSAGE_HEADERS];

void batch_next(struct batch *batch, struct leat_envelope *envelope)
{
    struct leat_kafka_record record;
    (void)leat_kafka_record_read(&batch->records, batch->base_ms, headers, &record);
    *envelope = record.envelope;
}

struct batch batch_divide(struct batch *rest, size_t bytes_max, size_t extra_bytes)
{
    struct batch part = *rest;
    part.count = 0;
    part.stored_bytes = 0;
    for (; rest->count > 0 && part.count < (int32_t)LEAT_BATCH_RECORDS; rest->count--) {
        struct leat_envelope envelope;
        const struct leat_kafka_input before = rest->records;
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
    struct leat_kafka_input rest = batch->records;
    for (int32_t i = 0; i < batch->count; i++) {
        struct leat_kafka_record record;
        int rc = leat_kafka_record_read(&rest, batch->base_ms, headers, &record);
        if (rc != LEAT_OK)
            return rc == LEAT_ETOOBIG ? KAFKA_INVALID_TIMESTAMP : KAFKA_INVALID_RECORD;
        size_t header_count = record.envelope.header_count;
        size_t bytes =
            PREFIX_BYTES + LEAT_STAMP_BYTES + header_count * HEADER_BYTES + record.field_bytes;
        batch->stored_bytes += bytes;
        batch->largest_bytes = MAX(batch->largest_bytes, bytes);
        batch->lacks_key |= !record.envelope.key;
        batch->is_misnumbered |= record.index != i;
        for (size_t k = 0; k < header_count; k++)
            batch->has_reserved_header |=
                headers[k].name_length == 4 && memcmp(headers[k].name, "leat", 4) == 0;
        if (record.time_ms != -1) /* it has no timestamp */
            batch->lowest_ms = MIN(batch->lowest_ms, record.time_ms);
        batch->highest_ms = MAX(batch->highest_ms, record.time_ms);
    }
    /* Kafka renumbers the records of a compressed batch. */
    return rest.at != rest.end || (batch->is_misnumbered && batch->codec == CODEC_NONE)
               ? KAFKA_INVALID_RECORD
               : KAFKA_OK;
}

/* Little-endian; 0 beyond the end. */
static uint32_t word_at(struct blob data, size_t at)
{
    uint32_t word = 0;
    if (at < data.length && data.length - at >= sizeof(word))
        memcpy(&word, data.bytes + at, sizeof(word));
    return word;
}

/* Java's client reads only independent blocks. */
static bool lz4_suits_consumers(struct blob data)
{
    uint32_t flags = word_at(data, LZ4_FLAGS_AT);
    if (word_at(data, 0) != LZ4_MAGIC || !(flags & LZ4_INDEPENDENT) || (flags & LZ4_DICTIONARY))
        return false;
    size_t at = LZ4_HEAD_BYTES + (flags & LZ4_HAS_SIZE ? 8 : 0);
    while (word_at(data, at) != 0)
        at += (word_at(data, at) & INT32_MAX) + (flags & LZ4_BLOCK_SUMS ? 8 : 4);
    return at + (flags & LZ4_HAS_SUM ? 8 : 4) == data.length;
}

/* Some clients read only a codec's first frame, and then skip the other records or stop. */
static bool suits_consumers(enum codec codec, struct blob data, size_t plain_bytes)
{
    if (codec == CODEC_GZIP) /* each frame ends with its own expanded size */
        return word_at(data, data.length - 4) == plain_bytes;
    if (codec == CODEC_ZSTD)
        return ZSTD_findFrameCompressedSize(data.bytes, data.length) == data.length;
    return codec != CODEC_LZ4 || lz4_suits_consumers(data);
}

static enum kafka_error records_decompress(struct batch *batch, size_t bytes_max, struct pool *pool)
{
    static struct leat_decompressor decompressor;
    static uint8_t scratch[SCRATCH_BYTES];
    const struct blob given = {batch->records.at, (size_t)(batch->records.end - batch->records.at)};
    uint8_t *large = NULL;
    size_t length = MIN(bytes_max, sizeof(scratch));
    if (batch->codec > CODEC_ZSTD)
        return KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    int rc =
        leat_decompress(&decompressor, batch->codec, given.bytes, given.length, scratch, &length);
    if (rc == LEAT_ETOOBIG && bytes_max > sizeof(scratch) && (large = malloc(bytes_max))) {
        length = bytes_max;
        rc =
            leat_decompress(&decompressor, batch->codec, given.bytes, given.length, large, &length);
    }
    if (rc == LEAT_OK) {
        const uint8_t *plain = pool_copy(pool, large ? large : scratch, length);
        batch->records = (struct leat_kafka_input){plain, plain + length};
        if (suits_consumers(batch->codec, given, length))
            batch->compressed = given;
    }
    free(large);
    return rc == LEAT_OK           ? KAFKA_OK
           : rc == LEAT_EMALFORMED ? KAFKA_INVALID_RECORD
                                   : KAFKA_MESSAGE_TOO_LARGE;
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
    batch->records = (struct leat_kafka_input){in.at, in.at + in.left};
    if (batch->count < 1 || last_index != batch->count - 1 || (attributes & BATCH_CONTROL) ||
        (batch->producer < 0 ? batch->is_transactional : batch->sequence < 0 || batch->epoch < 0))
        return KAFKA_INVALID_RECORD;
    enum kafka_error error =
        batch->codec != CODEC_NONE ? records_decompress(batch, plain_bytes_max, pool) : KAFKA_OK;
    return error ? error : records_check(batch);
}
