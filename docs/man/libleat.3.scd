libleat(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

libleat - client library of Leat, a replicated log

# SYNOPSIS

*#include <leat/leat.h>*

cc ... $(pkg-config --cflags --libs leat)

# DESCRIPTION

libleat appends to and reads from logs through shared memory with the node on this host. leat/leat.h
and the headers that it includes document each function's units, errors and thread rules. These
pages group the functions:

*leat_attach*(3)
	Connect to the node on this host.

*leat_append*(3)
	Append records to a log.

*leat_batch*(3)
	Append several records atomically.

*leat_fence*(3)
	Exclude older writers from a log.

*leat_reader*(3)
	Read and follow a log.

*leat_txn*(3)
	Append to several logs atomically.

*leat_message*(3)
	Write and read keys and headers.

*leat_topic*(3)
	Create topics and append to them.

*leat_consumer*(3)
	Read a topic, and store offsets in the cluster.

*leat_group*(3)
	Share a topic among several processes.

*leat_stream*(3)
	Null values, labels, growing and compacted topics.

*leat_log*(3)
	Create, delete, configure and list logs.

*leat_restore*(3)
	Append records with their original offsets and timestamps.

*leat_watch*(3)
	Watch the leadership of a log.

*leat_poll_fd*(3)
	Wait for a client in an event loop.

*leat_async*(3)
	Use a client without blocking.

*leat_admin*(3)
	Administer logs and topics by name, with timeouts.

*leat_bulk*(3)
	Append and read many records with one function call.

*leat_tier*(3)
	Tiered storage.

*leat_owner*(3)
	Append on behalf of remote producers, as a gateway does.

*leat_status*(3)
	Inspect and operate a node.

*leat_cluster*(3)
	Add and remove nodes, and move logs between them.

# WHAT WAITS

The times are the longest waits, with a node that is alive and silent. A first use comes again after
each restart of the node. Inside a call (*leat_async*(3)), every wait suspends the call instead.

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
:  2 s for each request; 5 s at the end of a log that is being copied
:  LEAT_EAGAIN; LEAT_EBLOCKS for the end
|  leat_reader_next, leat_topic_reader_next
:  2 s for a segment or a repair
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
:  5 to 12 s for each request, or the timeout
:  the same; use leat_call_start

# NAMES

leat/names.h has consistent names for some functions and errors:

[[ *name*
:[ *stands for*
|  leat_append_at_start
:  leat_append_at
|  leat_append_at_wait
:  leat_append_if
|  leat_publish_start
:  leat_publish
|  leat_batch_commit_start
:  leat_batch_commit
|  leat_batch_commit_at_start
:  leat_batch_commit_at
|  LEAT_ERECORDED
:  LEAT_EUNKNOWN, which is a success
|  LEAT_ESTOPPED
:  LEAT_EFENCED, which is about a node

# EXAMPLE

```
struct leat_client *client;
struct leat_result result;
if (leat_attach(NULL, &client) == LEAT_OK) {
	leat_append(client, LEAT_DEFAULT_LOG, "hello", 5, LEAT_ACK_DURABLE, 1000000000, &result);
	leat_detach(client);
}
```

# SEE ALSO

*leat*(1), docs/guide.md
