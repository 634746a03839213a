leat_cluster(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_cluster - add and remove nodes, and move logs between them

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_cluster_status(const char *socket, char **ret_json);
int leat_cluster_add(const char *socket, const struct leat_new_node *node, uint32_t *ret_node,
        char *explanation, size_t explanation_bytes);
int leat_cluster_remove(const char *socket, uint32_t node, char *explanation,
        size_t explanation_bytes);
int leat_cluster_cancel(const char *socket, uint32_t node, char *explanation,
        size_t explanation_bytes);
int leat_cluster_drain(const char *socket, uint32_t node, int drained, char *explanation,
        size_t explanation_bytes);
int leat_cluster_revoke(const char *socket, uint32_t node, uint64_t below_serial,
        char *explanation, size_t explanation_bytes);
int leat_cluster_upgrade(const char *socket, uint32_t *ret_level, char *explanation,
        size_t explanation_bytes);
int leat_log_move(const char *socket, uint32_t log, const uint32_t *nodes, unsigned count,
        char *explanation, size_t explanation_bytes);
int leat_log_move_cancel(const char *socket, uint32_t log, char *explanation,
        size_t explanation_bytes);
int leat_log_unpin(const char *socket, uint32_t log, char *explanation, size_t explanation_bytes);
```

# DESCRIPTION

Any node accepts these requests. A change needs the node's user or root. It returns when log 0 has
committed it, or after 12 s. The data moves afterwards, and *leat_cluster_status* shows the
progress.

*leat_cluster_upgrade* raises the cluster's feature level to the highest that all nodes support. If
that is not the newest, _explanation_ says why.

*leat_cluster_add* registers a node and returns its id. The node's *token* in the cluster view is
the argument of *leat format --join*. If _replaces_ is set, the new node takes over that node's
replicas, and that node leaves. *LEAT_NEW_NODE_CLIENT* in _flags_ adds a client node, which never
holds a replica. The successor of a client node is one too.

*leat_cluster_remove* moves a node's replicas to other nodes and then removes it. Its id is never
used again. *leat_cluster_cancel* cancels a node's join, replacement or removal.

*leat_cluster_drain* makes a node transfer the leadership of its logs. It keeps its replicas. The
drain lasts until a call with _drained_ 0.

*leat_cluster_revoke* revokes a node's certificates whose serials are below _below_serial_. This
cannot be undone. Like a removal or a move, it is refused if it would end a log's quorum.

*leat_log_move* makes the _count_ nodes in _nodes_ the log's replicas. *leat_log_move_cancel*
returns a moving log to its previous replicas. Both pin the log: the cluster then moves it only away
from nodes that die or leave. *leat_log_unpin* lets the cluster rebalance it again.

# THE CLUSTER VIEW

*leat_cluster_status* returns a JSON object, which the caller frees. It has *cluster* (the UUID),
*node_id* (the node that answered), *feature_level*, *last_node_id* (the highest id that was ever
given), *last_log_id* (the same for logs), and seven arrays. *expelled* is empty, or says why the
node has stopped serving: removed, banned or not_joined. *expelled_text* says so in words.

*recovering*
	The ids of the survivors of a forced recovery, until the view shows its placements. Otherwise empty.

*nodes*
	*id*, *state* (joining, active or leaving), *client*, *drained*, *up*, *address*, *port*, *rack*,
	*preferred* (its rack should lead),
	*feature_level* (the highest that it supports; 0 if unknown), *replaces*, the numbers of
	*replicas* and *leaders*, and the *token* of a joining node. *disk_bytes* and *disk_free_bytes* are
	0 if they are not known. *too_old*, *disk_full*, *disk_stuck* and *unreported* are as in *leat health*.
	*disk_slow* is its problem slow-disk, and *disk_write_ns* the time of a recent write, or 0.
	*disk_steady* is true if that time shows the slowness, and *disk_stalls* if the slowness comes and goes.
	*known_ns* is the time since the answering node first heard that node after its last start, or 0.

*logs*
	*id*, *name*, *replication_factor*, *version* (of its placement), *moving*, *leader* (0 if there
	is none) and *preferred_leader*. *replicas*, *target* and *damaged* are arrays of node ids.
	*restoring* is true while *leat restore* has not finished the log.
	*rebuilding* has *node*, *done_bytes* and *total_bytes* for each replica that is being copied.
	*disk_bytes* is the size of the largest copy's files, or 0 if it is not known. *pinned* is true
	after an operator's move. The array *behind*, and *stalled*, *blocked* and *crowded*, are as in
	*leat health*. A log whose commits are slow has the object *slow_commits*, with the
	lowest estimate *commit_ns*, the largest *cause* (disk or link), and the *nodes* of that disk or link.
	If no bad disk or link explains them, the cause is unknown, and the node is the leader.
	Its *steady* is false if the cause comes and goes, so that commits may take much longer.

*bad_links*
	Links between two running nodes that have a fault: the two *nodes*, and *cut*, *slow*, *lossy* and
	*small_mtu*. At most 256 are listed.

*degraded_links*
	Likewise for further faults: the two *nodes*, and *late*, *flapping* and *limited*.
	A link can be in both arrays.

*refusals*
	Silent nodes whose handshake has failed lately: *node*, and the *cause* as in *leat health*.

*conflicts*
	Nodes of another history that this node hears: *node*, *address* (empty for a listed node), *found*
	(what this node holds against it), *said* (the reverse), *stopped* and *text*.

# ERRORS

LEAT_EDEADLINE, LEAT_ECLOSED
	There was no answer in time. The change may have taken effect, or may do so later.

LEAT_EPERM
	The caller is neither the node's user nor root.

LEAT_ENONODE
	No node answers at the socket.

Any other error is a refusal: nothing has changed, and _explanation_ says why.

# SEE ALSO

*leat*(1), *leat_log*(3), *leat_status*(3)
