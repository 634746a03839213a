libleat(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

libleat - client library of Leat, a replicated log

# SYNOPSIS

*#include <leat/leat.h>*++
*#include <leat/admin.h>*++
*#include <leat/bulk.h>*

cc ... $(pkg-config --cflags --libs leat)

# DESCRIPTION

libleat appends to and reads from logs through shared memory with the node on this host. The headers
document each function's units, errors and thread rules.

# THE CORE

An application needs only these functions. A new client blocks, which is enough for plain logs:

Connect, and handle errors
	*leat_attach*(3), *leat_close*(3), *leat_detach*(3),
	*leat_outcome*(3), *leat_error_text*(3)

Find a log and append to it
	*leat_log_find*(3), *leat_append*(3), *leat_append_if*(3),
	*leat_fence*(3)

Keep many appends in flight, also with keys, headers and atomic batches
	*leat_append_start*(3), *leat_bulk_append*(3), *leat_poll*(3),
	*leat_wait*(3)

Read a log
	*leat_reader_open*(3), *leat_reader_next*(3), *leat_reader_wait*(3),
	*leat_reader_close*(3), *leat_tail*(3)

Append to several logs atomically
	*leat_txn_begin*(3), *leat_txn_add*(3), *leat_txn_expect*(3),
	*leat_txn_commit*(3), *leat_txn_abort*(3)

Topics, groups and event loops use a non-blocking client. It keeps appends in flight as above. Every
other operation that takes time is a _call_, which the program polls or waits for:

Stop blocking, and finish calls
	*leat_nonblocking*(3), *leat_call_poll*(3), *leat_call_wait*(3),
	*leat_call_close*(3)

Create, list, change and delete logs and topics; find a log's end
	*leat_admin_start*(3), *leat_log_end_start*(3)

Choose a topic's partitions for records
	*leat_topic_open_start*(3), *leat_topic_refresh_start*(3), *leat_topic_close*(3),
	*leat_bulk_route*(3)

Read a log, a topic, or a group's share of a topic
	*leat_feed_open_start*(3), *leat_feed_read*(3), *leat_feed_close*(3)

Store a group's offsets, renew its lease, or read again
	*leat_feed_commit_start*(3), *leat_feed_renew_start*(3), *leat_feed_rewind*(3)

Commit a transaction, optionally with a group's offsets
	*leat_bulk_commit_start*(3)

An operator trims logs, grants access, and resets or deletes groups with *leat*(1).

# EXAMPLE

```
struct leat_client *client;
struct leat_result result;
if (leat_attach(NULL, &client) == LEAT_OK) {
	leat_append(client, LEAT_DEFAULT_LOG, "hello", 5, LEAT_ACK_DURABLE, 1000000000, &result);
	leat_detach(client);
}
```

# BEYOND THE CORE

All other functions remain supported. The pages of the core also describe variants, such as
*leat_claim*(3), which saves a copy.

## Alternatives to the core

*leat_batch*(3), *leat_message*(3), *leat_stream*(3)
	Batches, keys, headers and null values, one record at a time. The core uses flat records.

*leat_log*(3), *leat_topic*(3)
	Blocking administration, and grants. The core uses *leat_admin*(3).

*leat_group*(3), *leat_consumer*(3)
	Blocking readers of topics. The core uses feeds. Prefer a group to a consumer.

*leat_poll_fd*(3)
	A descriptor for a client that may block. The core uses *leat_async*(3).

## For programs that store their own place

*leat_bookmark*(3)
	Resume reading without missing a record, also after a restore. The core uses groups.

## Services, in libleat-service

*leat_server*(3), *leat_caller*(3), *leat_output*(3)
	Run a replicated service, call it, and read its events.

*leat_service*(3)
	Replay single logs into state machines, in the program's own event loop.

## For operators' tools

*leat_status*(3), *leat_watch*(3)
	Inspect and operate a node, and watch the leadership of a log.

*leat_cluster*(3)
	Add and remove nodes, and move logs between them.

## For Leat's own programs

*leat_channel*(3)
	Share memory with another program on the same host.

*leat_owner*(3)
	Append on behalf of remote producers, as a gateway does.

*leat_restore*(3)
	Append records with their original offsets and timestamps.

*leat_tier*(3)
	Move segments to and from an object store.

# WHAT WAITS

The times are the longest waits, with a node that is alive and silent. A first use comes again after
each restart of the node. Inside a call (*leat_async*(3)), every wait suspends the call instead.

A function that waits for a timeout also ends its requests to the node by then. A request that begins
near the end still gets up to 250 ms, so a timeout of 0 makes one attempt. A repair or a group's
renewal that takes longer goes on, and a later call sees its result.

[< *functions*
:< *an ordinary client waits*
:< *a non-blocking client*
|  leat_attach
:  for its timeout
:  the same
|  leat_detach
:  200 ms
:  the same, and 1 s for groups
|  leat_wait, leat_call_wait, leat_close
:  for the timeout
:  the same
|  leat_append_start, leat_bulk_append, leat_claim, leat_batch_begin, leat_txn_add, leat_log_info, leat_watch, leat_tail_start
:  2 s at a log's first use
:  LEAT_EAGAIN
|  leat_txn_begin, and records with keys or headers
:  12 s at the first use
:  LEAT_EAGAIN
|  leat_poll, leat_events
:  2 s at a log's first use
:  never waits
|  leat_publish, leat_batch_add, leat_batch_commit, leat_tail_poll
:  never
:  never waits
|  leat_reader_open, leat_topic_reader_open
:  2 s for each request; 5 s at the end, for the node or for its copy
:  LEAT_EAGAIN; LEAT_EBLOCKS for the end
|  leat_reader_next, leat_topic_reader_next
:  2 s for a segment, a repair, the check of an offset, or added partitions
:  LEAT_EPENDING
|  leat_group_next
:  the same, and 1 s for a renewal
:  LEAT_EPENDING
|  leat_group_leave
:  1 s
:  leaves in leat_poll
|  leat_tail, leat_topic_open, leat_topic_refresh
:  7 s for each request
:  LEAT_EBLOCKS
|  leat_append, leat_fence, leat_flush, leat_txn_commit, leat_reader_wait, leat_group_join, and all others with a client and a timeout
:  for the timeout
:  LEAT_EBLOCKS
|  all that take a socket
:  for the timeout; without one, 5 to 12 s for each request
:  the same; use leat_call_start

# SEE ALSO

*leat*(1), docs/start/guide.md
