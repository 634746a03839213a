leat_batch(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_batch - records that are appended all or not at all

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

Up to LEAT_BATCH_RECORDS records with consecutive offsets, built in the client's own ring, handed over by
commit under one sequence: one result, the last record's. With 48 bytes for each record a batch is at most
one largest entry and 48 bytes. It takes at most a quarter of the ring, unless _bytes_max_ is given
and fits the ring.

*leat_batch_begin* opens one, *leat_batch_add* copies a record into it, *leat_batch_reserve* gives room for one to be
written, *leat_batch_commit* hands the batch over, *leat_batch_commit_at* under the condition that its first record
gets _offset_. *leat_batch_abort* gives it back.

# ERRORS

As of *leat_append_start*(3); and

LEAT_ETOOBIG
	The record does not fit: the batch is as it was.

LEAT_EINVAL
	A batch without a record, or none is open, or another claim is.

# SEE ALSO

*leat_append*(3)
