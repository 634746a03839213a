leat_status(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_status - inspect and operate a node

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_status(const char *socket, char **ret_json);
int leat_status_log(const char *socket, uint32_t log, char **ret_json);
int leat_transfer(const char *socket, uint32_t log, uint32_t to_node, char *explanation,
        size_t explanation_bytes);
int leat_trim(const char *socket, uint32_t log, uint64_t position, char *explanation,
        size_t explanation_bytes);
int leat_session_close(const char *socket, uint32_t log, const char *client,
        char *explanation, size_t explanation_bytes);
int leat_amnesia_accept(const char *socket, uint32_t log, char *explanation,
        size_t explanation_bytes);
int leat_damage_accept(const char *socket, uint32_t log, char *explanation,
        size_t explanation_bytes);
```

# DESCRIPTION

*leat_status* returns the node's state as a JSON object, which the caller frees. *leat_status_log*
returns the state of one log, with its sessions. Both cover only the logs that this node has a copy
of; *leat_cluster*(3) covers all.

*leat_trim* removes the whole segments below _position_. With LEAT_TRIM_OFFSET added, _position_ is an
offset, at most the log's end. No reader then gets a record below it, and *leat_log_info* shows it as
_start_offset_. That frees no segment, and gives LEAT_EINVAL below feature level 8.

*leat_transfer* transfers leadership to
_to_node_, or to the most up-to-date follower if that is 0. Any node forwards these requests to the
log's leader, and waits for up to 3 s.

*leat_session_close* closes the session of _client_, a UUID from *leat_status_log*. Any node may be
asked. It returns 0 once the committed log has no such session. Users may close their own sessions.
Closing another user's needs the right to administer the log.

*leat_amnesia_accept* lets a log continue although replicas lost their memory.
*leat_damage_accept* lets a replica that lost acknowledged data, or may have, vote and lead again. Both can lose
records.

Transfers and both accept functions need the node's user or root. A log's owner may also trim it.

# ERRORS

LEAT_EPERM, LEAT_EACCESS
	This user may not use the node, or may not do this to the log.

LEAT_ENOTLEADER
	The log has no leader, or no follower took over.

LEAT_EDEADLINE, LEAT_ECLOSED
	There was no answer in time. An operation may have taken effect, or may do so later.

LEAT_EINVAL
	The _position_ of a trim is not committed yet, or the replica has no loss to accept.

LEAT_ENOLOG
	This node has no such log.

LEAT_EAGAIN
	The node is busy. Try again.

LEAT_ENONODE
	No node answers at the socket.

# SEE ALSO

*leat*(1)
