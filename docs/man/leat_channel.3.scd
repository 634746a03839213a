leat_channel(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_channel - share memory with another program on the same host

# SYNOPSIS

*#include <leat/channel.h>*

```
int leat_channel_listen(const char *socket, uint32_t log, uint64_t timeout_ns);
int leat_channel_accept(int listener, struct leat_channel *channel);
int leat_channel_connect(const char *socket, uint32_t log, uint64_t timeout_ns,
        struct leat_channel *channel);
void leat_channel_close(struct leat_channel *channel);
```

# DESCRIPTION

A channel is shared memory and a pair of stream sockets. A node sets it up after it has checked both
users' rights on a log, and then takes no part in it. libleat-service uses channels for direct
replies and queries. These functions need no client, and work on any thread. All descriptors are
non-blocking and close-on-exec.

*leat_channel_listen* returns a descriptor that becomes readable when a channel waits. The user must
have the right to administer the log. Close the descriptor to stop listening. A node has at most 256
listeners. Each user but the node's own and root may have 32.

*leat_channel_connect* opens a channel to one of the log's listeners at this node. They take turns.
The user must have the right to append to the log. Set _size_, any _name_, and _bytes_, which is at
most LEAT_CHANNEL_BYTES. The call does not wait for the listener to accept.

*leat_channel_accept* returns 1 with the next channel, or 0. It never waits. _user_ is the uid that
has connected, or 0 for root and the node's user. A channel for which the process has no descriptors
or memory is closed.

Both sides can write _memory_, and neither can change its size. _descriptor_ hangs up when the other
side calls *leat_channel_close* or dies. A channel outlives the node and the rights that allowed it.

# ERRORS

LEAT_EACCESS
	The user lacks the right.

LEAT_ENOTFOUND
	Nobody listens for this log at this node.

LEAT_EAGAIN
	The node has no room for a listener, every listener's queue is full, or the node has no
	descriptors left.

LEAT_EDEADLINE
	The node did not answer in time, or had no free connection. A request takes one of its
	connections until the reply.

LEAT_ECLOSED
	From *leat_channel_accept*: the node has stopped, or the user has lost the right to listen. Close
	the descriptor, and listen again.

LEAT_ESYSTEM, LEAT_ENOMEM
	This process has no descriptors or memory left.

# SEE ALSO

*libleat*(3), *leat_owner*(3)
