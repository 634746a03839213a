leat_attach(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_attach - connect to the node on this host

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_attach(const struct leat_options *options, struct leat_client **ret_client);
void leat_detach(struct leat_client *client);
unsigned leat_close(struct leat_client *client, uint64_t timeout_ns, struct leat_result *failures,
        unsigned max);
unsigned leat_state(const struct leat_client *client, unsigned flags);
const char *leat_error_text(int error);
const char *leat_error_name(int error);
const struct leat_limits *leat_limits(void);
```

# DESCRIPTION

*leat_attach* creates a client, which shares two rings with the node. _options_ may be NULL, and a
zero field selects the default. One thread at a time may use a client. In a child after *fork*(2),
every call that can fail returns LEAT_EFORK. If the attach fails, _options->explanation_ gets the
reason, such as the quota that is exhausted.

A NULL socket, here and in every other function, stands for the first of these:

. *$LEAT_SOCKET*, unless it is empty.
. A running node of the default cluster of *leat-cluster*(1), under *$XDG_STATE_HOME* or *$HOME*. Its
  cluster.json and its socket must belong to the program's user. A setuid program skips this step.
  So does every program on a host that has _/run/leat_, whose node may only be restarting.
. _/run/leat/leat.sock_.

A client stays with the node that it attached to.

Add LEAT_RING_ON_DEMAND to _ring_bytes_, or give it alone, for a client that is mostly idle. Only
448 KiB of its ring then have memory. The first append that needs more asks the node for the rest,
and waits a few milliseconds for it, even in a non-blocking client. It waits up to 2 s for each
answer of a node that hangs. A poll gives that memory back, in the same way, after 3 to 6 s with few
appends. While the node is away or lacks memory, an append that needs the rest gets LEAT_EAGAIN. One
that is larger than 443 KiB gets LEAT_ENOMEM if the node lacks memory. Quotas count the whole ring.
The flag excludes _linger_ns_.

When the node restarts, the client reconnects and resubmits its pending appends. If the node's data
directory was restored or formatted meanwhile, appends and readers fail with LEAT_ERESTORED.

The library has no thread, so it reconnects only within a call: in one that polls or waits, and in
*leat_detach*. Starting an append also does if the client has no *leat_poll_fd*(3) and was not polled
for 100 ms. That waits up to 2 s for a node that listens. Call *leat_flush* before going idle.

*leat_close* waits up to _timeout_ns_ for all appends, and then detaches. It returns how many of the
results that were not taken are failures, and writes up to _max_ of them. An append that has not
ended in time fails with LEAT_ECLOSED, and its outcome is unknown.

*leat_state* returns those of _flags_ that hold:

LEAT_STATE_NODE_UP
	A node listens at the socket. After a reader's timeout, this tells a quiet log from a dead node.

LEAT_STATE_NODE_SILENT
	The node has shown this client no sign of life for 3 s: it hangs or is down, or the client has not
	attached again since its restart.

LEAT_STATE_NO_LEADER
	The node knows no leader of a log that has an open reader, so newer records may be missing. The
	node is cut off, the log has no majority, or an election is under way.

LEAT_STATE_BUSY
	Appends, or members that leave their groups, need further calls of *leat_poll*.

LEAT_STATE_OPENING
	The client is attaching again, or asking the node about a log or a feature.

*leat_detach* disconnects. Pending appends may still commit; their results are not delivered. Close
all readers first (*leat_reader_close*). *leat_detach* asks the node to close the client's sessions,
and waits for up to 200 ms. Sessions that stay open, such as those of a killed process, expire after
*sessions.expire* (*leat.yaml*(5)). They are closed sooner if a new client finds the table full.

An attached client keeps its sessions however long it is idle, and needs to make no call. A client
takes a new identity before its next append if it was disconnected for *sessions.expire*, has no
append outstanding, and had none acknowledged at the replicated level. *leat_append_start* then
returns LEAT_EAGAIN until *leat_poll* has reconnected, and sequences restart at 1.

A function that can fail returns 0 or a count on success, and a negative *enum leat_error* on
failure. *leat_error_text* describes the error, and *leat_error_name* returns its name.
*leat_limits* returns the limits that apply to every log and client.

# ERRORS

LEAT_ENONODE
	No node answers at the socket. Check that *leatd*(8) is running.

LEAT_EPERM
	This user may not attach. See *clients* in *leat.yaml*(5).

LEAT_EVERSION
	The library and the node use different protocol versions.

LEAT_EQUOTA, LEAT_EAGAIN, LEAT_EDEADLINE
	This user's quota was exhausted, or the node was busy, until the attach timed out.

LEAT_ECLOSED
	The node had no room for another client until then. The explanation names the limit.

LEAT_EINVAL, LEAT_ENOMEM, LEAT_ESYSTEM
	An option is invalid, memory ran out, or a system call failed.

# SEE ALSO

*libleat*(3), *leat_append*(3)
