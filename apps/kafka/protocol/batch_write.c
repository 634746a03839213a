/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes batches for a consumer. They name no producer, because the gateway has
 * already left out what the consumer must not see (KF10).
 */
#include <string.h>

#include "protocol/batch.h"
#include "protocol/numbers.h"

#define LENGTH_END 12u /* a batch's length counts from here */

static void head_write(struct batch_writer *writer, int16_t attributes)
{
    uint8_t *head = writer->out.bytes + writer->begin;
    size_t length = writer->out.length - writer->begin;
    uint8_t *to = number_write(head, writer->base_offset, 8);
    to = number_write(to, (int64_t)(length - LENGTH_END), 4);
    to = number_write(to, writer->leader_epoch, 4);
    uint8_t *checksum = number_write(to, BATCH_MAGIC, 1);
    to = number_write(checksum + 4, attributes, 2);
    to = number_write(to, writer->end_offset - 1 - writer->base_offset, 4);
    to = number_write(to, writer->base_ms, 8);
    to = number_write(to, writer->highest_ms, 8);
    to = number_write(to, -1, 8); /* the producer */
    to = number_write(to, -1, 6); /* its epoch and sequence */
    number_write(to, writer->count, 4);
    number_write(checksum, batch_checksum(head, length), 4);
    writer->count = 0;
}

void batch_end(struct batch_writer *writer)
{
    if (writer->count == 0)
        return;
    int16_t attributes = writer->attributes;
    if (!compress_tail(attributes & BATCH_CODEC, &writer->out, writer->begin + BATCH_HEAD_BYTES))
        attributes &= ~BATCH_CODEC;
    head_write(writer, attributes);
}

static int16_t attributes_of(const struct leat_envelope *envelope, enum codec codec)
{
    return (int16_t)(codec | (envelope->flags & LEAT_ENVELOPE_TIMED ? 0 : BATCH_APPEND_TIME));
}

bool batch_add_compressed(struct batch_writer *writer, int64_t offset,
                          const struct leat_envelope *envelope, enum codec codec, size_t bytes_max)
{
    struct leat_compressed_head head;
    size_t extent = BATCH_HEAD_BYTES + envelope->value_length;
    if (writer->plain_bytes + extent > bytes_max)
        return false;
    batch_end(writer);
    memcpy(&head, envelope->key, sizeof(head));
    memcpy(buffer_room(&writer->out, extent) + BATCH_HEAD_BYTES, envelope->value,
           envelope->value_length);
    writer->begin = writer->out.length;
    writer->out.length += extent;
    writer->plain_bytes += extent;
    writer->count = head.last_index + 1;
    writer->base_offset = offset;
    writer->end_offset = offset + writer->count;
    writer->highest_ms = milliseconds_of(envelope->create_time_ns);
    writer->base_ms =
        envelope->flags & LEAT_ENVELOPE_TIMED ? head.base_time_ms : writer->highest_ms;
    head_write(writer, attributes_of(envelope, codec));
    return true;
}

static size_t bytes_extent(size_t length)
{
    return zigzag_bytes((int64_t)length) + length;
}

static uint8_t *bytes_write(uint8_t *to, const void *bytes, size_t length)
{
    to = varint_write(to, zigzag(bytes ? (int64_t)length : -1));
    return bytes ? mempcpy(to, bytes, length) : to;
}

static bool record_add(struct batch_writer *writer, int64_t offset,
                       const struct leat_envelope *envelope, int16_t attributes, size_t bytes_max)
{
    const struct leat_header *headers = envelope->headers;
    int64_t time_ms = milliseconds_of(envelope->create_time_ns);
    if (attributes != writer->attributes || offset - writer->base_offset >= INT32_MAX ||
        ((attributes & BATCH_APPEND_TIME) && time_ms != writer->base_ms))
        batch_end(writer);
    size_t head_bytes = writer->count == 0 ? BATCH_HEAD_BYTES : 0;
    if (writer->count == 0) {
        writer->begin = writer->out.length;
        writer->attributes = attributes;
        writer->base_offset = offset;
        writer->base_ms = writer->highest_ms = time_ms;
    }
    size_t length = 1 + zigzag_bytes(time_ms - writer->base_ms) +
                    zigzag_bytes(offset - writer->base_offset) +
                    bytes_extent(envelope->key_length) + bytes_extent(envelope->value_length) +
                    zigzag_bytes((int64_t)envelope->header_count);
    for (size_t i = 0; i < envelope->header_count; i++)
        length += bytes_extent(headers[i].name_length) + bytes_extent(headers[i].value_length);
    size_t extent = head_bytes + bytes_extent(length);
    if (writer->plain_bytes + extent > bytes_max)
        return false;
    uint8_t *to =
        varint_write(buffer_room(&writer->out, extent) + head_bytes, zigzag((int64_t)length));
    *to++ = 0;
    to = varint_write(to, zigzag(time_ms - writer->base_ms));
    to = varint_write(to, zigzag(offset - writer->base_offset));
    to = bytes_write(to, envelope->key, envelope->key_length);
    to = bytes_write(to, envelope->flags & LEAT_ENVELOPE_NULL ? NULL : envelope->value,
                     envelope->value_length);
    to = varint_write(to, zigzag((int64_t)envelope->header_count));
    for (size_t i = 0; i < envelope->header_count; i++) {
        to = bytes_write(to, headers[i].name, headers[i].name_length);
        to = bytes_write(to, headers[i].value, headers[i].value_length);
    }
    writer->out.length += extent;
    writer->plain_bytes += extent;
    writer->count++;
    writer->highest_ms = MAX(writer->highest_ms, time_ms);
    writer->end_offset = offset + 1;
    return true;
}

bool batch_add(struct batch_writer *writer, int64_t offset, const struct leat_envelope *envelope,
               enum codec codec, size_t bytes_max)
{
    return record_add(writer, offset, envelope, attributes_of(envelope, codec), bytes_max);
}

/* An empty batch would do for most clients, but kafkajs fetches it again and again. */
void batch_add_gap(struct batch_writer *writer, int64_t offset, int64_t end_offset)
{
    static const uint8_t commit[4] = {0, 0, 0, 1}, coordinator_epoch[6];
    const struct leat_envelope marker = {.key = commit,
                                         .key_length = sizeof(commit),
                                         .value = coordinator_epoch,
                                         .value_length = sizeof(coordinator_epoch)};
    (void)record_add(writer, offset, &marker, BATCH_TRANSACTIONAL | BATCH_CONTROL, SIZE_MAX);
    writer->end_offset = MIN(end_offset, offset + INT32_MAX);
}
