leat_batch(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_batch - append several records atomically

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_batch_begin(struct leat_client *client, uint32_t log, uint32_t records_max,
        size_t bytes_max);
int leat_batch_add(struct leat_client *client, const void *data, size_t length);
int leat_batch_reserve(struct leat_client *client, size_t length, void **ret_bytes);
int leat_batch_commit(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
        uint64_t user, uint64_t *ret_sequence);
int leat_batch_commit_at(struct leat_client *client, uint64_t offset, enum leat_ack ack,
        uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
void leat_batch_abort(struct leat_client *client);
```

# DESCRIPTION

A batch is up to LEAT_BATCH_RECORDS records that get consecutive offsets. All of them are appended,
or none. A batch has one sequence and one result, which describes its last record.

Counting 48 bytes for each record, a batch is at most the log's largest entry plus 48 bytes. It
takes at most a quarter of the client's ring, unless _bytes_max_ is given and fits the ring.

*leat_batch_begin* opens a batch in the ring. *leat_batch_add* copies a record into it.
*leat_batch_reserve* adds a record and returns the space to write it into.

*leat_batch_commit* submits the batch. *leat_batch_commit_at* submits it on the condition that its
first record gets _offset_. *leat_batch_abort* discards it.

# ERRORS

The errors of *leat_append_start*(3), and:

LEAT_ETOOBIG
	The record does not fit. The batch is unchanged.

LEAT_EINVAL
	The batch is empty, no batch is open, or another claim is open.

# SEE ALSO

*leat_append*(3)
