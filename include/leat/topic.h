/* SPDX-License-Identifier: Apache-2.0
 *
 * Records with keys and headers. leat/leat.h includes this header.
 */
#ifndef LEAT_TOPIC_H
#define LEAT_TOPIC_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- keys and headers ----
 *
 * A message is a record with a key, headers or both. Any log takes messages. A reader's
 * leat_record.data is the value alone. A message counts towards the log's largest entry with its
 * key, its headers, 12 bytes, and 8 bytes for each header. Messages need feature level 3: the
 * first one after an attach waits and fails as leat_txn_begin does. */

#define LEAT_MESSAGE_HEADERS 65535u

struct leat_header {
    const char *name; /* not terminated; names may repeat */
    size_t name_length;
    const void *value;
    size_t value_length;
};

struct leat_message {
    const void *key; /* NULL: none, which differs from an empty key */
    size_t key_length;
    const void *value;
    size_t value_length;
    const struct leat_header *headers;
    size_t header_count;
};

/* leat_append_start, leat_append and leat_txn_add for a message. One without a key and headers is
 * stored as a plain record. */
LEAT_API int leat_message_start(struct leat_client *client, uint32_t log,
                                const struct leat_message *message, enum leat_ack ack,
                                uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
LEAT_API int leat_message_append(struct leat_client *client, uint32_t log,
                                 const struct leat_message *message, enum leat_ack ack,
                                 uint64_t timeout_ns, struct leat_result *result);
LEAT_API int leat_txn_add_message(struct leat_client *client, uint32_t log,
                                  const struct leat_message *message);

/* leat_batch_add for a message. A batch is filled either by this call alone or without it
 * (EINVAL). A batch of one message is how a message gets a condition. */
LEAT_API int leat_batch_add_message(struct leat_client *client, const struct leat_message *message);

/* The next three calls describe the record that the reader's last leat_reader_next or
 * leat_reader_wait gave (EINVAL: it gave none). Their pointers are valid as long as the record. */

/* Returns 1, or 0 and writes nothing if the record has no key. */
LEAT_API int leat_reader_key(const struct leat_reader *reader, const void **ret_key,
                             size_t *ret_length);

/* Writes up to `max` headers in their order, and returns how many there are. */
LEAT_API int leat_reader_headers(const struct leat_reader *reader, struct leat_header *headers,
                                 unsigned max);

/* For backups: the bytes as the log holds them. Returns 1 if they begin with a key and headers, and
 * 0 if they are the value alone. */
LEAT_API int leat_reader_stored(const struct leat_reader *reader, const void **ret_data,
                                size_t *ret_length);

/* leat_restore_append for a record whose `data` and `length` are from leat_reader_stored. `keyed`
 * is what that call returned. */
LEAT_API int leat_restore_append_stored(struct leat_client *client, uint32_t log,
                                        const struct leat_record *record, int keyed,
                                        uint64_t timeout_ns);

#ifdef __cplusplus
}
#endif

#endif
