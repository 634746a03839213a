/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a record of a Kafka batch. leat-kafka and libleat share this parser, so a reader accepts
 * what the gateway has checked. Tests: tests/fuzz/compressed.c, tests/fuzz/kafka.c.
 */
#ifndef LEAT_BASE_KAFKA_RECORD_H
#define LEAT_BASE_KAFKA_RECORD_H

#include <stdbool.h>

#include "leat/leat.h"

struct leat_kafka_input {
    const uint8_t *at, *end;
};

struct leat_kafka_record {
    struct leat_envelope envelope;
    int64_t index, time_ms;
    size_t field_bytes; /* of its key, its value, and its headers' names and values */
};

/* A signed varint of at most `bytes_max` bytes. INT64_MIN, which no field allows: malformed. */
__attribute__((always_inline)) static inline int64_t leat_kafka_number(struct leat_kafka_input *in,
                                                                       unsigned bytes_max)
{
    if (in->at == in->end)
        return INT64_MIN;
    uint64_t byte = *in->at++, value = byte & 0x7f;
    for (unsigned shift = 7; byte >= 0x80; shift += 7) {
        if (in->at == in->end || shift == 7 * bytes_max)
            return INT64_MIN;
        byte = *in->at++;
        value |= (byte & 0x7f) << shift;
    }
    return (int64_t)(value >> 1 ^ -(value & 1));
}

/* False: malformed. A null field gives NULL. */
__attribute__((always_inline)) static inline bool
leat_kafka_field(struct leat_kafka_input *in, const void **bytes, size_t *length)
{
    int64_t given = leat_kafka_number(in, 5);
    if ((uint64_t)given > (size_t)(in->end - in->at)) {
        *bytes = NULL;
        *length = 0;
        return given == -1;
    }
    *bytes = in->at;
    *length = (size_t)given;
    in->at += given;
    return true;
}

/* `headers` has room for all of them, or is NULL. Errors: LEAT_EMALFORMED; LEAT_ETOOBIG for a time
 * that overflows. */
__attribute__((always_inline)) static inline int
leat_kafka_record_read(struct leat_kafka_input *records, int64_t base_ms,
                       struct leat_header *headers, struct leat_kafka_record *record)
{
    struct leat_envelope *envelope = &record->envelope;
    const void *bytes;
    size_t length;
    *record = (struct leat_kafka_record){
        .envelope = {.size = sizeof(*envelope), .flags = LEAT_ENVELOPE_TIMED, .headers = headers}};
    if (!leat_kafka_field(records, &bytes, &length) || length == 0)
        return LEAT_EMALFORMED;
    struct leat_kafka_input in = {(const uint8_t *)bytes + 1,
                                  records->at}; /* behind unused attributes */
    int64_t delta_ms = leat_kafka_number(&in, 10);
    record->index = leat_kafka_number(&in, 5);
    if (delta_ms == INT64_MIN || record->index == INT64_MIN ||
        !leat_kafka_field(&in, &envelope->key, &envelope->key_length) ||
        !leat_kafka_field(&in, &envelope->value, &envelope->value_length))
        return LEAT_EMALFORMED;
    if (__builtin_add_overflow(base_ms, delta_ms, &record->time_ms) ||
        __builtin_mul_overflow(record->time_ms, 1000000, &envelope->create_time_ns))
        return LEAT_ETOOBIG;
    envelope->flags |= envelope->value ? 0 : LEAT_ENVELOPE_NULL;
    envelope->header_count = (size_t)leat_kafka_number(&in, 5);
    if (envelope->header_count > LEAT_MESSAGE_HEADERS)
        return LEAT_EMALFORMED;
    record->field_bytes = envelope->key_length + envelope->value_length;
    for (size_t i = 0; i < envelope->header_count; i++) {
        struct leat_header header;
        if (!leat_kafka_field(&in, &bytes, &header.name_length) || !bytes ||
            !leat_kafka_field(&in, &header.value, &header.value_length))
            return LEAT_EMALFORMED;
        header.name = bytes;
        envelope->flags |= header.value ? 0 : LEAT_ENVELOPE_NULL_HEADERS;
        record->field_bytes += header.name_length + header.value_length;
        if (headers)
            headers[i] = header;
    }
    return in.at == in.end ? LEAT_OK : LEAT_EMALFORMED;
}

#endif
