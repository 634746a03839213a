leat_poll_fd(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_poll_fd - wait for a client in an event loop

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_poll_fd(struct leat_client *client);
```

# DESCRIPTION

*leat_poll_fd* returns a descriptor for *poll*(2) or *epoll*(7). It becomes readable when results may
be available, a log that the client watches or reads has changed, a deadline has passed, or the node
has stopped or returned.

After each wake-up, drain everything to arm the descriptor again. Call *leat_poll* until it returns
0, *leat_reader_next* until it returns LEAT_EAGAIN or LEAT_ENONODE, and *leat_events* until it
returns 0.

Waiting may be level-triggered or edge-triggered. With a topic reader, the descriptor becomes
readable once a second, so that the reader looks for added partitions.

The node wakes the client at once.

# ERRORS

LEAT_ESYSTEM
	A system call failed, usually because the process has no free descriptors.

# SEE ALSO

*leat_append*(3), *leat_reader*(3)
