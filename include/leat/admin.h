/* SPDX-License-Identifier: Apache-2.0
 *
 * Logs and topics by name, as calls (leat/async.h); replicas and leaders; the library's version.
 * leat_call_start gives every other administrative function a timeout too.
 * leat/stream.h explains `size`.
 */
#ifndef LEAT_ADMIN_H
#define LEAT_ADMIN_H

#include "leat/async.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The library's release, such as "0.3.0". Any thread. */
LEAT_API const char *leat_version(void);

/* The path that a NULL socket stands for now: $LEAT_SOCKET; else, on a host without /run/leat, a
 * running node of this user's `leat cluster up`; else LEAT_DEFAULT_SOCKET. Any thread.
 * Errors: EINVAL (it does not fit). */
LEAT_API int leat_default_socket(char *ret_path, size_t path_bytes);

struct leat_topic_info;

/* leat_topic_describe (leat/stream.h), which gives LEAT_EDEADLINE after the timeout. */
LEAT_API int leat_topic_describe_within(const char *socket, const char *name, uint64_t timeout_ns,
                                        struct leat_topic_info *info, uint32_t *logs, size_t max);

/* Frees what the library has allocated for the caller, such as leat_status's text. */
LEAT_API void leat_free(void *memory);

/* Asks whether a copy is out of date, without reading the catalogue. Ask first, and then read.
 * *ret_catalogue changes with any log's or topic's settings, grants or replicas. *ret_leaders,
 * which may be NULL, changes with any log's leader or lagging replicas, and with the nodes that are
 * up. Only equality has a meaning. 0: the node is too old to tell. Errors: as leat_logs. */
LEAT_API int leat_logs_version(const char *socket, uint64_t *ret_catalogue, uint64_t *ret_leaders);

/* The most grants of leat_log_allow and leat_topic_allow. Only LEAT_LOG_GRANTS of them may
 * have LEAT_MAY_ADMIN. A leat_log_entry shows the first ones. */
#define LEAT_ALLOW_GRANTS 32u

struct leat_log_grants {
    uint32_t log;
    uint32_t count;
    struct leat_grant grants[LEAT_ALLOW_GRANTS];
};

/* Up to `max` of the logs that have grants, in order of id; *ret_count: how many there are. A
 * topic's grants are those of its partitions. Errors: as leat_logs. */
LEAT_API int leat_logs_grants(const char *socket, struct leat_log_grants *logs, size_t max,
                              size_t *ret_count);

/* Whether a log with this retention_ns is being restored. */
static inline int leat_is_restoring(uint64_t retention_ns)
{
    return retention_ns == LEAT_RETENTION_RESTORING;
}

struct leat_placement {
    uint32_t size;
    uint32_t log;
    char name[LEAT_LOG_NAME_BYTES];
    uint32_t leader_node; /* 0: none */
    uint32_t is_moving;
    uint32_t replica_count;
    uint32_t replicas[LEAT_REPLICAS_MAX]; /* node ids */
};

/* The replicas and the leader of up to `max` logs, in order of id; *ret_count: how many there are.
 * All of `placements` have the size of the first. Errors: as leat_logs, and EINVAL. */
LEAT_API int leat_placements(const char *socket, struct leat_placement *placements, size_t max,
                             size_t *ret_count);

enum leat_resource_flag {
    LEAT_RESOURCE_REPLICATED = 1, /* takes appends at LEAT_ACK_REPLICATED */
    LEAT_RESOURCE_COMPACTED = 2,  /* topics only */
};

/* A log or a topic. In a request, 0 stands for the default. */
struct leat_resource {
    uint32_t size;
    uint32_t flags; /* enum leat_resource_flag */
    char name[LEAT_LONG_NAME_BYTES];
    uint32_t log;        /* output only; 0 for a topic */
    uint32_t partitions; /* 0 for a log */
    uint32_t replicas;   /* input only: see leat_placements */
    uint32_t entry_bytes_max;
    uint64_t segment_bytes;
    uint64_t arena_bytes;
    uint64_t retention_bytes;
    uint64_t retention_ns;
    uint64_t compact_lag_ns;
    uint64_t tombstone_ns;
    uint64_t created_ns; /* output only */
};

/* The answer's items are struct leat_resource, unless the comment says otherwise. */
enum leat_admin_operation {
    LEAT_ADMIN_LOG_OPEN = 1,     /* finds the log, and makes its first use for this client */
    LEAT_ADMIN_LOG_LIST = 2,     /* `resource` may be NULL. Topics' and groups' logs are listed */
    LEAT_ADMIN_LOG_CREATE = 3,   /* one item */
    LEAT_ADMIN_LOG_DELETE = 4,   /* no item */
    LEAT_ADMIN_LOG_RETAIN = 5,   /* sets both retentions; no item */
    LEAT_ADMIN_TOPIC_LIST = 6,   /* `resource` may be NULL */
    LEAT_ADMIN_TOPIC_CREATE = 7, /* no item */
    LEAT_ADMIN_TOPIC_DELETE = 8, /* no item */
    LEAT_ADMIN_TOPIC_RETAIN = 9, /* sets both retentions; no item */
    LEAT_ADMIN_TOPIC_GROW = 10,  /* to `partitions`; no item */
    LEAT_ADMIN_PLACEMENTS = 11,  /* `resource` may be NULL. The items are struct leat_placement */
};

/* Starts an operation on the log or topic `resource->name`. The answer's errors are those of
 * leat_log_create, leat_topic_define and their like. A missing log gives ENOLOG, and a missing
 * topic ENOTFOUND. */
LEAT_API int leat_admin_start(struct leat_client *client, enum leat_admin_operation operation,
                              const struct leat_resource *resource, uint64_t timeout_ns,
                              struct leat_call **ret_call);

#ifdef __cplusplus
}
#endif

#endif
