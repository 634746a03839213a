leat_attach(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_attach - connect to the node on this host

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_attach(const struct leat_options *options, struct leat_client **ret_client);
void leat_detach(struct leat_client *client);
const char *leat_error_text(int error);
const char *leat_error_name(int error);
const struct leat_limits *leat_limits(void);
```

# DESCRIPTION

*leat_attach* makes a client: shared rings with the node. _options_ may be NULL; zeroes are defaults.
The client belongs to one thread at a time and to the process that attached it: after *fork* every call
on it in the child returns LEAT_EFORK, but for *leat_detach*. When the node restarts the client attaches
again by itself and hands over what had not ended. If the node's data directory was restored or
formatted meanwhile, the client's appends and readers fail with LEAT_ERESTORED.

*leat_detach* lets go: what has not ended by then ends as unknown, and is not reported. The node is asked to close
the client's sessions, and waited for: for a commit as a rule, for 200 ms at most (a log without a leader, a full disk,
appends that do not end). Readers are closed before (*leat_reader_close*). Those that were not closed, and those of a process that was killed, expire (*sessions: expire* in *leat.yaml*(5)),
or give way sooner to a new client that finds the table full.

An attached client keeps its sessions however long it is idle, and needs to make no call. If it was
disconnected for *sessions: expire*, has no append outstanding and had none acknowledged at the
replicated level, it takes a new identity before its next append: *leat_append_start* returns
LEAT_EAGAIN until *leat_poll* has attached again, and sequences begin at 1.

A function that can fail returns 0 (or a count), or a negative *enum leat_error*, whose sentence is
*leat_error_text* and whose name *leat_error_name*. *leat_limits* has what holds for every log and client.

# ERRORS

LEAT_ENONODE
	No node answers at the socket: is *leatd*(8) running?

LEAT_EPERM
	This user may not attach (*clients* in *leat.yaml*(5)).

LEAT_EVERSION
	Library and node are of different versions.

LEAT_EQUOTA, LEAT_EAGAIN, LEAT_EDEADLINE
	This user's clients take as much as they may, or the node is busy, until the attach's time was over.

LEAT_EINVAL, LEAT_ENOMEM, LEAT_ESYSTEM
	An option is not valid; memory or a system call failed.

# SEE ALSO

*libleat*(3), *leat_append*(3)
