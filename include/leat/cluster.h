/* SPDX-License-Identifier: Apache-2.0
 *
 * Nodes and placement. leat/leat.h includes this header.
 *
 * Any node accepts these requests. A change needs the node's user or root (EPERM). It returns when
 * log 0 has committed it; the data moves afterwards. After EDEADLINE (12 s) or ECLOSED it may still
 * take effect. Every other error is a refusal that changed nothing; `explanation` (may be NULL)
 * receives the reason.
 */
#ifndef LEAT_CLUSTER_H
#define LEAT_CLUSTER_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The cluster view: the nodes, and the replicas and leader of every log, as one JSON object that
 * the caller frees. leat_cluster(3) lists the fields. Errors: as of leat_logs. */
LEAT_API int leat_cluster_status(const char *socket, char **ret_json);

/* A client node serves the applications of its host, and never holds a replica. The successor of
 * a client node is one too. */
#define LEAT_NEW_NODE_CLIENT 1u

struct leat_new_node {
    const char *address;   /* an IPv4 address or a host name; NULL: that of `replaces` */
    const char *rack;      /* NULL: none, or that of `replaces` */
    uint32_t node;         /* its id, above all that were ever used; 0: the next one */
    uint32_t replaces;     /* the node that it takes over from, which then leaves; 0: none */
    uint16_t port;         /* UDP port of its first worker; 0: as `replaces`, or another node */
    uint16_t worker_count; /* 0: the node reports it when it joins */
    uint32_t reserved_word;
    uint64_t flags;       /* LEAT_NEW_NODE_CLIENT, or 0 */
    uint64_t reserved[3]; /* for later settings; not zero: EINVAL */
};

/* Registers a node. Its "token" in the cluster view is the argument of leat format --join. */
LEAT_API int leat_cluster_add(const char *socket, const struct leat_new_node *node,
                              uint32_t *ret_node, char *explanation, size_t explanation_bytes);

/* Moves a node's replicas to other nodes. The node then disappears from the cluster view. */
LEAT_API int leat_cluster_remove(const char *socket, uint32_t node, char *explanation,
                                 size_t explanation_bytes);

/* Cancels a node's join, replacement or removal. */
LEAT_API int leat_cluster_cancel(const char *socket, uint32_t node, char *explanation,
                                 size_t explanation_bytes);

/* A drained node transfers the leadership of its logs and keeps its replicas. 0 ends the drain. */
LEAT_API int leat_cluster_drain(const char *socket, uint32_t node, int drained, char *explanation,
                                size_t explanation_bytes);

/* Revokes the node's certificates whose serials are below `below_serial`. This cannot be undone. */
LEAT_API int leat_cluster_revoke(const char *socket, uint32_t node, uint64_t below_serial,
                                 char *explanation, size_t explanation_bytes);

/* Raises the feature level to the highest that all nodes support. If that is below this node's
 * highest, `explanation` says why. Older versions of leatd cannot run in the cluster afterwards. */
LEAT_API int leat_cluster_upgrade(const char *socket, uint32_t *ret_level, char *explanation,
                                  size_t explanation_bytes);

/* Makes `count` nodes (at most LEAT_REPLICAS_MAX) the log's replicas, and pins it there. */
LEAT_API int leat_log_move(const char *socket, uint32_t log, const uint32_t *nodes, unsigned count,
                           char *explanation, size_t explanation_bytes);

/* Returns a moving log to the replicas that it had before. */
LEAT_API int leat_log_move_cancel(const char *socket, uint32_t log, char *explanation,
                                  size_t explanation_bytes);

/* Lets the cluster move a pinned log again to even out racks, disks and load. */
LEAT_API int leat_log_unpin(const char *socket, uint32_t log, char *explanation,
                            size_t explanation_bytes);

#ifdef __cplusplus
}
#endif

#endif
