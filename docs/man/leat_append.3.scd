leat_append(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_append - append records to a log

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_append(struct leat_client *client, uint32_t log, const void *data, size_t length,
        enum leat_ack ack, uint64_t timeout_ns, struct leat_result *result);
int leat_append_start(struct leat_client *client, uint32_t log, const void *data, size_t length,
        enum leat_ack ack, uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
int leat_append_if(struct leat_client *client, uint32_t log, uint64_t offset, const void *data,
        size_t length, enum leat_ack ack, uint64_t timeout_ns, struct leat_result *result);
int leat_append_at(struct leat_client *client, uint32_t log, uint64_t offset, const void *data,
        size_t length, enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
        uint64_t *ret_sequence);
int leat_claim(struct leat_client *client, uint32_t log, size_t length, void **ret_bytes);
int leat_publish(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
        uint64_t user, uint64_t *ret_sequence);
void leat_claim_abort(struct leat_client *client);
int leat_poll(struct leat_client *client, struct leat_result *results, unsigned max);
int leat_wait(struct leat_client *client, struct leat_result *results, unsigned max,
        uint64_t timeout_ns);
int leat_flush(struct leat_client *client, uint64_t timeout_ns);
unsigned leat_in_flight(const struct leat_client *client);
enum leat_end leat_outcome(int error);
```

# DESCRIPTION

An append has one of three outcomes within its deadline: ok (in the log), no (certainly not in the
log) or unknown. *leat_outcome* maps an error to its outcome. A record is in the log at most once.

The result has the record's position and offset. If the leader changed while several appends were in
flight, both can be UINT64_MAX: the record is in the log, at an unknown place. They are always known
for an append that was the only one in flight.

*leat_append* blocks and returns its own result. The results of other appends stay queued.

*leat_append_start* does not block. *leat_poll* and *leat_wait* return results, in order for each
log. *leat_flush* waits until every append has completed, and leaves the results queued.
*leat_in_flight* returns the number of pending appends.

*leat_claim* reserves space in the ring for a record. *leat_publish* submits the record, and
*leat_claim_abort* releases the space.

*leat_append_if* and *leat_append_at* are the conditional forms of *leat_append* and
*leat_append_start*. The record is appended only if it gets _offset_. Otherwise the error is
LEAT_ECONDITION, and _detail_ is the log's next offset.

With LEAT_CHAINED added to _offset_, a pipeline stops at its first failed condition. The client's
previous append to the log must have had a condition too, and must have stored the record before
_offset_. Batches and flat records take the flag as well.

# BURSTS

With more than 256 appends to one log under way, the node may wait for further durable appends to
that log, and write them together. It does so for less than a millisecond, and only while they keep
coming quickly. The wait ends when the client waits. If the program stops calling instead, its last
append waits up to 200 microseconds longer. No call is needed to send it.

Only a log's leader with *worker.idle: block* waits. It never waits for a bulk append, or for a
client that uses *leat_poll_fd*(3).

# LINGER

If *linger_ns* in the options of *leat_attach* is not 0, the client holds messages back and gathers
them by log. That applies to single records with a key, headers, a null value or a timestamp, without
a condition, and of at most an eighth of the ring. Each keeps its own result, and its order in its
log. With a linger, *in_flight_max* defaults to 32768.

The node gets all held messages at the first of these events:

- One has waited for *linger_ns*, or for half of its timeout.
- They take half of *in_flight_max*, or half of the ring.
- The client starts another kind of append, a claim or a batch, or commits a transaction.
- The client blocks in an append, in *leat_flush* or in a request to the node.
- The client attaches again, closes or detaches.
- The program calls *leat_bulk_append* without records. That call does not wait.

The library has no thread. It checks the time in each start and *leat_poll*, and while it waits for
results or records. *leat_poll_fd*(3) becomes readable when the time is up. A program that turns to
other work must end the linger first.

# ERRORS

*leat_append_start*, *leat_append_at*, *leat_claim* and *leat_publish* append nothing if they fail:

LEAT_EAGAIN
	The ring or the table of appends is full. Or the node is unavailable and the log was not used
	before. Or the client must take a new identity because its session ended. Call *leat_poll* and
	try again.

LEAT_EACCESS
	The log's owner has not allowed this user to append (*leat_log_allow*(3)). A result has this
	error if access was revoked meanwhile. The record was not appended.

LEAT_ETOOBIG
	The record is larger than the log's largest entry.

LEAT_ENOLOG
	There is no such log.

LEAT_ELEVEL
	The log does not accept replicated appends.

LEAT_EINVAL
	An argument is invalid, or a claim or a batch is open.

LEAT_EBUDGET, LEAT_EREMOVED
	This node has no room for a tail cache of the log, or was removed from the cluster. Use
	another node.

A result can also have these errors:

LEAT_ECONDITION, LEAT_EFENCEDOUT
	The record was not appended. _detail_ is the log's next offset or its fence epoch.

LEAT_EDEADLINE, LEAT_ECLOSED, LEAT_ESESSION, LEAT_ENOSESSION, LEAT_ESESSIONS, LEAT_ENOSPACE, LEAT_EDELETED, LEAT_ENOLEADER, LEAT_EPROTO, LEAT_ERESTORED, LEAT_EDIVERGED, LEAT_ESTRANDED
	The outcome is unknown. LEAT_ESESSION also means that the acknowledged appends of this session
	and log with a sequence above _last_sequence_ are lost. No others are.

*leat_wait* and *leat_flush* return LEAT_EDEADLINE if they time out. In a child after *fork*(2), all
functions return LEAT_EFORK.

# SEE ALSO

*leat_batch*(3), *leat_fence*(3), *leat_poll_fd*(3)
