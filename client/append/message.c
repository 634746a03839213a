/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes and reads the key, headers and marks of a record (base/layout/keyed.h). A message is
 * encoded straight into the ring, the batch or the transaction. Tests:
 * tests/system/topics/test_topics.py.
 */
#include <string.h>

#include "append/encode.h"
#include "read/reader_private.h"

/* ---- writing ---- */

static bool message_is_plain(const struct leat_envelope *message)
{
    return !message->key && message->key_length == 0 && message->header_count == 0 &&
           message->flags == 0;
}

/* Each length is checked before it is added, so the total cannot wrap. */
static int measure_field(const void *bytes, size_t length, uint64_t *total_bytes)
{
    if (length > 0 && !bytes)
        return LEAT_EINVAL;
    if (length > UINT32_MAX || *total_bytes + length > UINT32_MAX)
        return LEAT_ETOOBIG;
    *total_bytes += length;
    return LEAT_OK;
}

static int message_admit(const struct leat_envelope *message, size_t *ret_bytes)
{
    if ((message->flags & ~(uint32_t)(SHARED_FLAGS | LEAT_ENVELOPE_NULL_HEADERS)) ||
        ((message->flags & LEAT_ENVELOPE_NULL) && message->value_length > 0))
        return LEAT_EINVAL;
    if (message->header_count > LEAT_MESSAGE_HEADERS)
        return LEAT_ETOOBIG;
    if (message->header_count > 0 && !message->headers)
        return LEAT_EINVAL;
    uint64_t bytes = message_overhead(message);
    int rc = measure_field(message->key, message->key_length, &bytes);
    if (rc == LEAT_OK)
        rc = measure_field(message->value, message->value_length, &bytes);
    for (size_t i = 0; i < message->header_count && rc == LEAT_OK; i++) {
        const struct leat_header *header = &message->headers[i];
        rc = measure_field(header->name, header->name_length, &bytes);
        if (rc == LEAT_OK)
            rc = measure_field(header->value, header->value_length, &bytes);
    }
    if (rc == LEAT_OK)
        *ret_bytes = bytes;
    return rc;
}

/* A client_starter whose `data` is a struct leat_envelope. */
static int message_start(struct leat_client *client, uint32_t log, const void *data, size_t unused,
                         const struct client_wish *wish, uint64_t *ret_sequence)
{
    const struct leat_envelope *message = data;
    struct client_wish keyed = *wish;
    size_t bytes;
    (void)unused;
    if (message->size < sizeof(*message))
        return LEAT_EINVAL;
    if (message_is_plain(message))
        return client_start(client, log, message->value, message->value_length, wish, ret_sequence);
    int rc = message_admit(message, &bytes);
    keyed.keyed = true;
    if (rc == LEAT_OK && client_may_hold(client, bytes)) {
        uint8_t *to;
        rc = client_hold(client, log, bytes, &keyed, &to, ret_sequence);
        if (rc == LEAT_OK)
            message_encode(message, NULL, bytes, to);
        client_linger_check(client, 0);
        return rc;
    }
    if (rc == LEAT_OK)
        rc = client_claim(client, log, bytes);
    if (rc != LEAT_OK)
        return rc;
    message_encode(message, NULL, bytes, client_claimed(client));
    rc = client_publish(client, &keyed, ret_sequence);
    if (rc != LEAT_OK)
        leat_claim_abort(client);
    return rc;
}

int leat_envelope_start(struct leat_client *client, uint32_t log,
                        const struct leat_envelope *envelope, enum leat_ack ack,
                        uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, user);
    return message_start(client, log, envelope, 0, &wish, ret_sequence);
}

int leat_envelope_append(struct leat_client *client, uint32_t log,
                         const struct leat_envelope *envelope, enum leat_ack ack,
                         uint64_t timeout_ns, struct leat_result *result)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, 0);
    return client_run(client, message_start, log, envelope, 0, &wish, result);
}

int leat_batch_add_envelope(struct leat_client *client, const struct leat_envelope *envelope)
{
    size_t bytes;
    void *to;
    int rc = envelope->size < sizeof(*envelope) ? LEAT_EINVAL : message_admit(envelope, &bytes);
    if (rc == LEAT_OK)
        rc = client_batch_reserve(client, bytes, true, &to);
    if (rc == LEAT_OK)
        message_encode(envelope, NULL, bytes, to);
    return rc;
}

static int compressed_add(struct leat_client *client, const struct leat_envelope *envelope,
                          struct leat_stamp stamp)
{
    struct leat_compressed_head head;
    size_t bytes;
    void *to;
    stamp.flags &= ~(uint32_t)LEAT_STAMP_COMPRESSED;
    if ((stamp.flags & ~(uint32_t)STAMP_OF_COMPRESSED) || stamp.codec < LEAT_CODEC_GZIP ||
        stamp.codec > LEAT_CODEC_ZSTD || !envelope->key || envelope->key_length != sizeof(head))
        return LEAT_EINVAL;
    memcpy(&head, envelope->key, sizeof(head));
    int rc = head.encoding != 0                            ? LEAT_EINVAL
             : head.expanded_bytes > LEAT_COMPRESSED_BYTES ? LEAT_ETOOBIG
                                                           : message_admit(envelope, &bytes);
    if (rc != LEAT_OK)
        return rc;
    bytes += stamp_bytes(stamp.flags);
    rc = client_batch_reserve_compressed(client, bytes, &to);
    if (rc != LEAT_OK)
        return rc;
    message_encode(envelope, &stamp, bytes, to);
    client->batch_provisional = (stamp.flags & LEAT_STAMP_TXN) != 0;
    return LEAT_OK;
}

int leat_batch_add_stamped(struct leat_client *client, const struct leat_envelope *envelope,
                           const struct leat_stamp *stamp)
{
    size_t bytes;
    void *to;
    if (envelope->size < sizeof(*envelope) || stamp->size < sizeof(*stamp))
        return LEAT_EINVAL;
    if (stamp->flags == 0 && stamp->codec == 0)
        return leat_batch_add_envelope(client, envelope);
    if (stamp->flags & LEAT_STAMP_COMPRESSED)
        return compressed_add(client, envelope, *stamp);
    if (!stamp_flags_are_legal(stamp->flags) || stamp->codec > LEAT_KEYED_CODEC_MAX)
        return LEAT_EINVAL;
    int rc = message_admit(envelope, &bytes);
    if (rc != LEAT_OK)
        return rc;
    bytes += stamp_bytes(stamp->flags);
    rc = client_batch_reserve(client, bytes, true, &to);
    if (rc != LEAT_OK)
        return rc;
    message_encode(envelope, stamp, bytes, to);
    client->batch_provisional += (stamp->flags & STAMP_PROVISIONAL) != 0;
    client->batch_markers += (stamp->flags & STAMP_MARKER) != 0;
    return LEAT_OK;
}

int leat_txn_add_envelope(struct leat_client *client, uint32_t log,
                          const struct leat_envelope *envelope)
{
    size_t bytes;
    void *to;
    if (envelope->size < sizeof(*envelope))
        return client_txn_fail(client, log, LEAT_EINVAL);
    if (message_is_plain(envelope))
        return leat_txn_add(client, log, envelope->value, envelope->value_length);
    int rc = message_admit(envelope, &bytes);
    if (rc != LEAT_OK)
        return client_txn_fail(client, log, rc);
    rc = client_txn_reserve(client, log, bytes, true, &to);
    if (rc == LEAT_OK)
        message_encode(envelope, NULL, bytes, to);
    return rc;
}

static struct leat_envelope envelope_of(const struct leat_message *message)
{
    return (struct leat_envelope){.size = sizeof(struct leat_envelope),
                                  .key = message->key,
                                  .key_length = message->key_length,
                                  .value = message->value,
                                  .value_length = message->value_length,
                                  .headers = message->headers,
                                  .header_count = message->header_count};
}

int leat_message_start(struct leat_client *client, uint32_t log, const struct leat_message *message,
                       enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                       uint64_t *ret_sequence)
{
    const struct leat_envelope envelope = envelope_of(message);
    return leat_envelope_start(client, log, &envelope, ack, timeout_ns, user, ret_sequence);
}

int leat_message_append(struct leat_client *client, uint32_t log,
                        const struct leat_message *message, enum leat_ack ack, uint64_t timeout_ns,
                        struct leat_result *result)
{
    const struct leat_envelope envelope = envelope_of(message);
    return leat_envelope_append(client, log, &envelope, ack, timeout_ns, result);
}

int leat_batch_add_message(struct leat_client *client, const struct leat_message *message)
{
    const struct leat_envelope envelope = envelope_of(message);
    return leat_batch_add_envelope(client, &envelope);
}

int leat_txn_add_message(struct leat_client *client, uint32_t log,
                         const struct leat_message *message)
{
    const struct leat_envelope envelope = envelope_of(message);
    return leat_txn_add_envelope(client, log, &envelope);
}

/* ---- reading ---- */

int leat_reader_stored(const struct leat_reader *reader, const void **ret_data, size_t *ret_length)
{
    if (!reader->stored.bytes)
        return LEAT_EINVAL;
    *ret_data = reader->stored.bytes;
    *ret_length = reader->stored.length_bytes;
    return reader_gave_run(reader) ? LEAT_READ_RUN : reader->is_keyed;
}

int leat_reader_key(const struct leat_reader *reader, const void **ret_key, size_t *ret_length)
{
    if (!reader->stored.bytes)
        return LEAT_EINVAL;
    if (!reader->is_keyed || !(reader->prefix.flags & LEAT_KEYED_HAS_KEY))
        return 0;
    *ret_key = (const uint8_t *)reader->stored.bytes + sizeof(reader->prefix);
    *ret_length = reader->prefix.key_bytes;
    return 1;
}

int leat_reader_headers(const struct leat_reader *reader, struct leat_header *headers, unsigned max)
{
    if (!reader->stored.bytes)
        return LEAT_EINVAL;
    if (!reader->is_keyed || reader->prefix.header_count == 0)
        return 0;
    const char *at =
        (const char *)reader->stored.bytes + sizeof(reader->prefix) + reader->prefix.key_bytes;
    for (unsigned i = 0; i < reader->prefix.header_count && i < max; i++) {
        struct leat_keyed_header lengths;
        memcpy(&lengths, at, sizeof(lengths));
        at += sizeof(lengths);
        headers[i] = (struct leat_header){at, lengths.name_bytes, at + lengths.name_bytes,
                                          lengths.value_bytes};
        at += (size_t)lengths.name_bytes + lengths.value_bytes;
    }
    return reader->prefix.header_count;
}

int leat_reader_nullable_headers(const struct leat_reader *reader, struct leat_header *headers,
                                 unsigned max)
{
    int count = leat_reader_headers(reader, headers, max);
    if (count <= 0 || !(reader->prefix.flags & LEAT_KEYED_NULL_HEADERS))
        return count;
    const uint8_t *record = reader->stored.bytes;
    const uint8_t *nulls = record + leat_keyed_headers_end(record, &reader->prefix);
    for (unsigned i = 0; i < (unsigned)count && i < max; i++) {
        if (headers[i].value_length == 0 && (nulls[i / 8] >> i % 8 & 1))
            headers[i].value = NULL;
    }
    return count;
}

int leat_reader_envelope(const struct leat_reader *reader, struct leat_envelope *envelope)
{
    if (!reader->stored.bytes || envelope->size < sizeof(*envelope))
        return LEAT_EINVAL;
    const struct leat_keyed_prefix prefix =
        reader->is_keyed ? reader->prefix : (struct leat_keyed_prefix){0};
    const uint8_t *value = (const uint8_t *)reader->stored.bytes + prefix.value_at;
    *envelope =
        (struct leat_envelope){.size = envelope->size,
                               .flags = prefix.flags >> 1 & SHARED_FLAGS,
                               .value = value,
                               .value_length = reader->stored.length_bytes - prefix.value_at,
                               .header_count = prefix.header_count,
                               .create_time_ns = (int64_t)reader->last_given.time_ns};
    (void)leat_reader_key(reader, &envelope->key, &envelope->key_length);
    if (prefix.flags & LEAT_KEYED_TIMED)
        memcpy(&envelope->create_time_ns, value - sizeof(int64_t), sizeof(int64_t));
    return LEAT_OK;
}

int leat_reader_stamp(const struct leat_reader *reader, struct leat_stamp *stamp)
{
    uint32_t size = stamp->size;
    if (!reader->stored.bytes || size < sizeof(*stamp))
        return LEAT_EINVAL;
    *stamp = reader->is_keyed && (reader->prefix.flags & LEAT_KEYED_STAMP_MASK)
                 ? stamp_parse(reader->stored.bytes, reader->stored.length_bytes)
                 : (struct leat_stamp){0};
    stamp->size = size;
    if (reader->keeps_batch && !reader->is_in_image && !reader->is_run)
        stamp->flags |= LEAT_STAMP_COMPRESSED;
    if (reader->is_keyed)
        stamp->codec = reader->prefix.flags >> LEAT_KEYED_CODEC_SHIFT & LEAT_KEYED_CODEC_MAX;
    return LEAT_OK;
}
