leat_status(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_status - look at a node, operate it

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

*leat_status* gives the state as a JSON object, to be freed by the caller; *leat_status_log* that of one log, with its
sessions. The others ask for something to be done to a log, and take the node's user or root; a trim, its owner too. Any node may be asked for
*leat_trim*, which lets go of whole segments below _position_, and for *leat_transfer*, which hands leadership to
_to_node_ (0: to the follower that is furthest): they go on to the log's leader, whose word is waited for 3 s at most.

*leat_session_close* closes the session of _client_, a UUID from *leat_status_log*. Any node may be
asked. It returns 0 once the committed log has no such session. Users may close their own sessions;
another user's takes the right to administer the log (LEAT_EACCESS).

*leat_amnesia_accept* lets a log go on after a majority lost its memory; *leat_damage_accept* lets a replica that lost
what it had acknowledged vote and lead again: both may give records up.

# ERRORS

LEAT_EPERM, LEAT_EACCESS
	This takes the node's user or root, or this user may not ask at all; it may not trim this log.

LEAT_ENOTLEADER
	There is no leader, or nobody took over.

LEAT_EDEADLINE, LEAT_ECLOSED
	It may have been done, or be done later; of a status: no answer in time.

LEAT_EINVAL
	A trim's _position_ is not committed yet; a loss is to be accepted of a replica that has none.

LEAT_ENOLOG, LEAT_EAGAIN, LEAT_ENONODE
	No such log here; the node is busy: try again; no node answers at the socket.

# SEE ALSO

*leat*(1)
