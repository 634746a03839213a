leat_txn(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_txn - append to several logs atomically

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_txn_begin(struct leat_client *client);
int leat_txn_add(struct leat_client *client, uint32_t log, const void *data,
        size_t length);
int leat_txn_expect(struct leat_client *client, uint32_t log, uint64_t offset);
int leat_txn_commit(struct leat_client *client, uint64_t timeout_ns,
        struct leat_result *result);
int leat_txn_commit_start(struct leat_client *client, uint64_t timeout_ns, uint64_t user);
void leat_txn_abort(struct leat_client *client);
int leat_txn_wait(struct leat_client *client, uint64_t timeout_ns,
        struct leat_txn_part *parts, unsigned max);
int leat_reader_txn(struct leat_reader *reader, struct leat_txn_info *ret_info);
int leat_log_delete_forced(const char *socket, uint32_t log, char *explanation,
        size_t explanation_bytes);
```

# DESCRIPTION

A client builds one transaction at a time. It has up to LEAT_TXN_LOGS logs, and up to
LEAT_TXN_RECORDS records for each. It ends like an append, as ok, no or unknown: see
*leat_outcome*(3). docs/develop/topics.md states the guarantees.

*leat_txn_begin* opens a transaction.

*leat_txn_add* adds a copy of a record. The records for one log must fit its largest entry. Count 56
bytes for each record, and 48 plus 16 for each log of the transaction. *leat_txn_expect* makes the
transaction depend on the log's next offset being _offset_. It needs the right to append, also
without records. After any error of these two calls but LEAT_EAGAIN, the commit fails with that
error.

*leat_txn_commit* commits and waits for the outcome. It always writes the result and closes the
transaction. *leat_txn_commit_start* does not wait: *leat_poll*(3) gives one result. After
LEAT_EAGAIN from it, the transaction stays open. *leat_txn_abort* discards the open transaction.

*leat_txn_wait* follows a successful *leat_txn_commit*. It waits until readers on this node see all
the records, writes up to _max_ parts with their first offsets, and returns the number of parts.

*leat_reader_txn* describes the transaction of the record that the reader gave last. It returns 1,
or 0 if no transaction appended that record.

*leat_log_delete_forced* deletes a log without waiting until its transactions are decided. Such a
transaction may then commit in only some of its other logs. It is for the node's user and root.

# ERRORS

LEAT_ECONDITION
	A condition failed. The result's _log_ says which, and _detail_ is that log's next offset.

LEAT_ECONFLICT
	Another transaction was in the way, or this one reached a log too late. Retry after a random
	pause.

LEAT_ETOOBIG
	There are too many logs, records or bytes, or the transaction is larger than the client's ring.

LEAT_ENOLOG, LEAT_EACCESS, LEAT_EFENCEDOUT
	A log does not exist, or does not let this client append.

LEAT_EINVAL
	The transaction is empty, none is open, or one is open already.

All of these mean that nothing was appended. After LEAT_EDEADLINE from a commit the outcome is
unknown. After LEAT_EDEADLINE from *leat_txn_wait* the transaction is committed, and the call can be
repeated.

# SEE ALSO

*leat_append*(3), *leat_message*(3), *leat_consumer*(3)
