leat_message(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_message - records with a key and headers

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_message_start(struct leat_client *client, uint32_t log,
        const struct leat_message *message, enum leat_ack ack, uint64_t timeout_ns,
        uint64_t user, uint64_t *ret_sequence);
int leat_message_append(struct leat_client *client, uint32_t log,
        const struct leat_message *message, enum leat_ack ack, uint64_t timeout_ns,
        struct leat_result *result);
int leat_txn_add_message(struct leat_client *client, uint32_t log,
        const struct leat_message *message);
int leat_batch_add_message(struct leat_client *client, const struct leat_message *message);
int leat_reader_key(const struct leat_reader *reader, const void **ret_key,
        size_t *ret_length);
int leat_reader_headers(const struct leat_reader *reader, struct leat_header *headers,
        unsigned max);
int leat_reader_stored(const struct leat_reader *reader, const void **ret_data,
        size_t *ret_length);
int leat_restore_append_stored(struct leat_client *client, uint32_t log,
        const struct leat_record *record, int keyed, uint64_t timeout_ns);
```

# DESCRIPTION

A message is a record with a key, headers or both. Any log takes messages. A reader's _data_ is the
value alone. A NULL key means none, which differs from an empty key. Header names may repeat. A
message counts towards the log's largest entry with its key, its headers, 12 bytes, and 8 bytes for
each header.

*leat_message_start*, *leat_message_append*, *leat_txn_add_message* and *leat_batch_add_message* are
*leat_append_start*(3), *leat_append*(3), *leat_txn_add*(3) and *leat_batch_add*(3) for a message. A
batch holds either messages or plain records. To give a message a condition, commit it as a batch of
one.

The next three calls describe the record that the reader gave last. Their pointers are valid as long
as that record. *leat_reader_key* returns 1, or 0 if there is no key. *leat_reader_headers* writes
up to _max_ headers and returns how many there are.

*leat_reader_stored* gives the bytes as the log holds them. It returns 1 if they begin with a key
and headers, else 0. *leat_restore_append_stored* restores such bytes, with that return value as
_keyed_: see *leat_restore*(3).

# ERRORS

The errors of the calls for plain records, those of *leat_txn_begin*(3), and:

LEAT_EINVAL
	A pointer is NULL and its length is not 0, the batch holds plain records, or the reader's last
	call gave no record.

LEAT_ETOOBIG
	The message is too large, or has more than LEAT_MESSAGE_HEADERS headers.

# SEE ALSO

*leat_reader*(3), *leat_topic*(3)
