/* SPDX-License-Identifier: Apache-2.0 */
#include "compressed.h"

#include "answers.h"
#include "base/layout/compressed.h"
#include "base/layout/kafka_record.h"
#include "client.h"
#include "draw.h"
#include "leat/owner.h"
#include "ledger.h"

#define PLAIN_BYTES    (48u << 10)
#define NUMBER_BYTES   3u
#define RECORD_BYTES   (4 * NUMBER_BYTES + 3) /* beside its value */
#define SNAPPY_LITERAL (61u << 2)             /* its length follows in two bytes */
#define SNAPPY_BYTES   (NUMBER_BYTES + 3)

/* A varint, padded to NUMBER_BYTES. */
static uint8_t *number_put(uint8_t *to, uint32_t value)
{
    for (unsigned i = 1; i <= NUMBER_BYTES; i++, value >>= 7)
        *to++ = (uint8_t)((value & 0x7f) | (i < NUMBER_BYTES ? 0x80 : 0));
    return to;
}

/* As one literal, so that a seed does not depend on the compressor's version. */
static unsigned compressed_add(struct leat_client *client, uint64_t number, const uint32_t *bytes,
                               unsigned count)
{
    uint8_t packed[SNAPPY_BYTES + PLAIN_BYTES], *to = packed + SNAPPY_BYTES;
    uint32_t plain_bytes = 0, added = 0;
    for (; added < count && plain_bytes + RECORD_BYTES + bytes[added] <= PLAIN_BYTES; added++) {
        to = number_put(to, 2 * (RECORD_BYTES - NUMBER_BYTES + bytes[added]));
        *to++ = 0; /* attributes */
        to = number_put(number_put(to, 0), 2 * added);
        *to++ = 1; /* no key */
        to = number_put(to, 2 * bytes[added]);
        ledger_payload(number + added, to, bytes[added]);
        to += bytes[added];
        *to++ = 0; /* headers */
        plain_bytes += RECORD_BYTES + bytes[added];
    }
    const uint8_t literal[] = {SNAPPY_LITERAL, (uint8_t)(plain_bytes - 1),
                               (uint8_t)((plain_bytes - 1) >> 8)};
    memcpy(number_put(packed, plain_bytes), literal, sizeof(literal));
    const struct leat_compressed_head head = {(uint16_t)(added - 1), .expanded_bytes = plain_bytes};
    const struct leat_envelope envelope = {.size = sizeof(envelope),
                                           .key = &head,
                                           .key_length = sizeof(head),
                                           .value = packed,
                                           .value_length = SNAPPY_BYTES + plain_bytes};
    const struct leat_stamp stamp = {
        .size = sizeof(stamp), .flags = LEAT_STAMP_COMPRESSED, .codec = LEAT_CODEC_SNAPPY};
    return added > 0 && leat_batch_add_stamped(client, &envelope, &stamp) == LEAT_OK ? added : 0;
}

unsigned batch_fill(const struct sim_client *self, uint64_t number, const uint32_t *bytes,
                    unsigned count)
{
    bool compresses = number % 2 == 0 && !self->dishonest;
    unsigned added = compresses ? compressed_add(self->client, number, bytes, count) : 0;
    if (added > 0)
        return added;
    for (void *to; added < count && leat_batch_reserve(self->client, bytes[added], &to) == LEAT_OK;
         added++)
        ledger_payload(number + added, to, bytes[added]);
    return added;
}

void frame_values_begin(struct frame_values *values, const struct leat_frame *frame)
{
    const size_t at =
        sizeof(struct leat_keyed_prefix) + sizeof(struct leat_compressed_head) + SNAPPY_BYTES;
    const struct leat_records *records = &values->records;
    leat_records_begin(&values->records, frame, frame + 1);
    bool is_compressed =
        (frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED) && records->payload_bytes >= at;
    values->expanded = is_compressed ? records->payload + at : NULL;
}

bool frame_values_next(struct frame_values *values, struct leat_part *ret_value)
{
    struct leat_kafka_input in = {values->expanded,
                                  values->records.payload + values->records.payload_bytes};
    struct leat_kafka_record record;
    if (!in.at)
        return leat_records_next(&values->records, ret_value);
    if (leat_kafka_record_read(&in, 0, NULL, &record) != LEAT_OK)
        return false;
    values->expanded = in.at;
    *ret_value = (struct leat_part){record.envelope.value, (uint32_t)record.envelope.value_length};
    return true;
}
