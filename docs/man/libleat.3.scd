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

*leat_status*(3)
	Inspect and operate a node.

*leat_cluster*(3)
	Add and remove nodes, and move logs between them.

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
