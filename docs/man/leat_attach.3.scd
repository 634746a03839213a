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

*leat_attach* creates a client, which shares two rings with the node. _options_ may be NULL, and a
zero field selects the default. One thread at a time may use a client. In a child after *fork*(2),
every call except *leat_detach* returns LEAT_EFORK.

When the node restarts, the client reconnects and resubmits its pending appends. If the node's data
directory was restored or formatted meanwhile, appends and readers fail with LEAT_ERESTORED.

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

LEAT_EINVAL, LEAT_ENOMEM, LEAT_ESYSTEM
	An option is invalid, memory ran out, or a system call failed.

# SEE ALSO

*libleat*(3), *leat_append*(3)
