leat_watch(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_watch - watch the leadership of a log

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_watch(struct leat_client *client, uint32_t log);
int leat_events(struct leat_client *client, struct leat_event *events, unsigned max);
```

# DESCRIPTION

*leat_watch* adds a log to the client's watched logs. *leat_events* reports their changes since the
last call: the leader, this node's role, and rollbacks. The first event describes the current state.
*leat_events* reads only shared memory, except for its first check of a log after the node restarts.

# ERRORS

LEAT_ENOLOG
	There is no such log.

LEAT_EAGAIN
	The client is reconnecting, and the log was not used before.

LEAT_ECLOSED
	The node has disconnected this client.

# SEE ALSO

*leat_poll_fd*(3)
