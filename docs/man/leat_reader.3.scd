leat_reader(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_reader - read and follow a log

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_reader_open(struct leat_client *client, uint32_t log, enum leat_from from,
        uint64_t value, enum leat_ack level, struct leat_reader **ret_reader);
int leat_reader_next(struct leat_reader *reader, struct leat_record *ret_record);
int leat_reader_wait(struct leat_reader *reader, uint64_t timeout_ns,
        struct leat_record *ret_record);
uint64_t leat_reader_offset(const struct leat_reader *reader);
void leat_reader_close(struct leat_reader *reader);
int leat_wait_position(struct leat_client *client, uint32_t log, uint64_t position,
        enum leat_ack level, uint64_t timeout_ns);
int leat_tail(struct leat_client *client, uint32_t log, enum leat_ack level,
        uint64_t *ret_position, uint64_t *ret_offset);
int leat_tail_start(struct leat_client *client, uint32_t log,
        enum leat_ack level);
int leat_tail_poll(struct leat_client *client, uint32_t log,
        uint64_t *ret_position, uint64_t *ret_offset);
void leat_tail_cancel(struct leat_client *client, uint32_t log);
```

# DESCRIPTION

A reader returns the records that are committed at _level_, in order and without gaps. It starts at
LEAT_FROM_START, LEAT_FROM_END, LEAT_FROM_OFFSET or LEAT_FROM_TIME. With LEAT_FROM_TIME, _value_ is
in nanoseconds since 1970, and the reader starts at the first record with that log time or a later
one. Seeking is a binary search.

A reader reports a start that would skip records:

- A trimmed offset gives LEAT_ETRIMMED. So does a time, if a trimmed record may be that new.
- An offset beyond the end, as after a restore, gives LEAT_EROLLBACK once the leader has confirmed that
  end. The reader goes on at offset 0, because it is not known which records are left. A program that
  validates its offset itself adds LEAT_READ_UNCHECKED of leat/owner.h to _level_. Its reader waits for
  that offset.

A reader waits out a restart of its node and a move of the log, also if it is opened meanwhile.

*leat_reader_next* returns the next record. *leat_reader_wait* blocks until there is one.
*leat_reader_offset* returns the offset of the next record. Call *leat_reader_close* before
*leat_detach*. To resume later, store a bookmark (*leat_bookmark*(3)) instead of that offset.

*leat_wait_position* waits until this node knows that the record at _position_ is committed. Readers
on this node then see it.

*leat_tail* returns the end of the log, confirmed by the leader and a majority. The result covers
every append that was acknowledged before the call. It waits for up to 5 s. The client's open
readers do not give LEAT_EAGAIN before they have reached a durable result.

*leat_tail_start* starts the same query without waiting. A client has one query for each log, and a
new one replaces it. *leat_tail_poll* returns 1 with the answer, 0 while there is none, or the
query's error. After LEAT_ECLOSED, start the query again. The answer makes *leat_poll_fd*(3)
readable, if that function was called before. *leat_tail_cancel* ends a query without its answer.

# ERRORS

LEAT_EAGAIN
	From *leat_reader_next*: the reader is at the end. From *leat_tail*, and from *leat_reader_open* at
	LEAT_FROM_END after 5 s: the node is unavailable or slow. Call *leat_poll* and try again.

LEAT_ENONODE
	There may be more records, but the node is unavailable, or no leader confirms the reader's offset.
	A later call continues.

LEAT_EREMOVED
	The node has left the cluster, and gets no more records. Continue at another node.

LEAT_EVERIFYING
	There are more records, but the node has been fetching or verifying their segment for over two
	seconds, or a timeout ended the wait for that or for a repair. Call again.

LEAT_ETRIMMED, LEAT_EROLLBACK
	The next records were trimmed, or records were lost that were read at the replicated level or
	before the reader's bookmark or offset. This is reported once. *leat_reader_offset* says where the reader
	continues.

LEAT_ECORRUPT, LEAT_EIO
	The node's copy is corrupt and was not repaired within two seconds. A later call continues when
	it has been repaired.

LEAT_EDEADLINE
	The call timed out.

LEAT_EACCESS
	The log's owner has not allowed this user to read (*leat_log_allow*(3)).

LEAT_ENOLEADER
	*leat_tail* found no leader in time.

LEAT_ENOLOG, LEAT_EINVAL, LEAT_ENOMEM
	The log does not exist, an argument is invalid, or memory ran out.

# SEE ALSO

*leat_append*(3), *leat_bookmark*(3), *leat_log*(3)
