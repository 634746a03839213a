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

An append ends in one of three ways within its deadline: ok, in the log; no, certainly not in the log;
unknown. *leat_outcome* tells which an error is. A record is in the log at most once.

The result has position and offset. When a leader changed while several appends were on their way, all that is
learned of one may be that it is in the log: both are UINT64_MAX then. Those of an append that was alone on its way are known.

*leat_append* waits, and gives its own result; those of others stay to be taken. *leat_append_start* does not
wait; *leat_poll* and *leat_wait* give results, in order per log. *leat_flush* waits until every append has
ended, and leaves the results; *leat_in_flight* says how many have not ended. *leat_claim* gives room in the
ring to write into, *leat_publish* hands it over, *leat_claim_abort* gives it back.

*leat_append_if* and *leat_append_at* are *leat_append* and *leat_append_start* under a condition: the record is
appended only if it gets that _offset_; else LEAT_ECONDITION, and _detail_ is the next offset.

# ERRORS

Of a start (*leat_append_start*, *leat_append_at*, *leat_claim*, *leat_publish*), which then appended nothing:

LEAT_EAGAIN
	The ring or the table of appends is full, the node is away and the log was not used before, or a new identity
	is due after a session's end: take results (*leat_poll*), try again.

LEAT_EACCESS
	The log is another user's, who has not let this one append (*leat_log_allow*(3)). Of a result too, when that was
	withdrawn meanwhile: certainly not appended.

LEAT_ETOOBIG, LEAT_ENOLOG, LEAT_ELEVEL, LEAT_EINVAL
	The record is larger than the log takes; there is no such log; it refuses replicated appends; an argument is
	not valid, or a claim or a batch is open.

Of a result, beside these:

LEAT_ECONDITION, LEAT_EFENCEDOUT
	Certainly not appended: the log's next offset, or its fence epoch, is _detail_.

LEAT_EDEADLINE, LEAT_ECLOSED, LEAT_ESESSION, LEAT_ENOSESSION, LEAT_ESESSIONS, LEAT_ENOSPACE, LEAT_EDELETED, LEAT_ENOLEADER, LEAT_EPROTO, LEAT_ERESTORED, LEAT_EDIVERGED
	Unknown: it may be in the log. With LEAT_ESESSION, what was acknowledged before, in the same session and log,
	with a sequence above _last_sequence_ is lost, and nothing else.

Of *leat_wait* and *leat_flush*: LEAT_EDEADLINE, nothing or not everything ended in time. Of all, in a child after
*fork*: LEAT_EFORK.

# SEE ALSO

*leat_batch*(3), *leat_fence*(3), *leat_poll_fd*(3)
