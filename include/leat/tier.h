/* SPDX-License-Identifier: Apache-2.0
 *
 * Tiered storage: a log's older segments lie in an object store. Readers need none of these calls.
 * leat-keeper makes those on a struct leat_tier, with an S3 store. See leat_tier(3).
 */
#ifndef LEAT_TIER_H
#define LEAT_TIER_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Sets how much of a log, or of each partition of a topic, stays on the nodes. It is rounded down
 * to MiB, and is two segments at least. 0 ends the uploads; what is stored stays readable. `topic`
 * is NULL for a log. Errors: as leat_log_configure, and ENOTFOUND. */
LEAT_API int leat_local_bytes_set(const char *socket, uint32_t log, const char *topic,
                                  uint64_t local_bytes, char *explanation,
                                  size_t explanation_bytes);
/* Errors: ENOLOG, and those of leat_logs. */
LEAT_API int leat_local_bytes(const char *socket, uint32_t log, uint64_t *ret_local_bytes);

/* These two return 0 to go on. The store's function returns any other result as it is. */
typedef int leat_store_sink(void *target, uint64_t offset, const void *bytes, size_t length);
typedef int leat_store_visit(void *target, const char *name, uint64_t bytes);

/* An object store. Each function blocks, and returns LEAT_EIO if the store fails. */
struct leat_store {
    uint32_t size; /* sizeof(struct leat_store) */
    uint32_t reserved;
    void *context;
    /* Gives the object's first `bytes` to the sink. ENOTFOUND; ECORRUPT: it is shorter. */
    int (*get)(void *context, const char *name, uint64_t bytes, leat_store_sink *sink,
               void *target);
    /* EEXISTS: there is such an object, and `replaces` is 0. */
    int (*put)(void *context, const char *name, const void *data, uint64_t bytes, int replaces);
    /* Visits the names with this prefix, in ascending order. `visit` may call `remove`. */
    int (*list)(void *context, const char *prefix, leat_store_visit *visit, void *target);
    int (*remove)(void *context, const char *name);
    /* Gets one line about a problem. */
    void (*warn)(void *context, const char *line);
};

/* Each call sets `size` bytes of it, and zeroes what it does not count. */
struct leat_tier_report {
    uint32_t size;
    uint32_t logs, failed_logs; /* tiered logs that the node leads */
    uint32_t logs_digest; /* of an upload: it changes with those logs, and when the node restarts */
    uint64_t segments, bytes; /* that the call has stored, supplied or deleted */
    uint64_t backlog_bytes;
    uint64_t lost_segments;
};

/* For one thread at a time, of the node's user or root (EPERM). It outlasts the node's restarts. */
struct leat_tier;

LEAT_API int leat_tier_open(const char *socket, const struct leat_store *store,
                            struct leat_tier **ret_tier);
LEAT_API void leat_tier_close(struct leat_tier *tier);

/* The next three fail if the node does not answer, or with LEAT_EIO if the store does not. */

/* Stores the next segment of each tiered log that the node leads, and applies its age limit. With
 * `shares` callers, each takes the logs whose id is `share` modulo that. */
LEAT_API int leat_tier_upload(struct leat_tier *tier, uint32_t share, uint32_t shares,
                              struct leat_tier_report *report);
/* Waits until a reader needs a stored segment, and gives it to the node. EDEADLINE: none did. */
LEAT_API int leat_tier_supply(struct leat_tier *tier, uint64_t timeout_ns,
                              struct leat_tier_report *report);
/* Deletes the objects that a sweep found trimmed or deleted `delay_ns` ago, and finds lost ones. */
LEAT_API int leat_tier_sweep(struct leat_tier *tier, uint64_t delay_ns,
                             struct leat_tier_report *report);

#ifdef __cplusplus
}
#endif

#endif
