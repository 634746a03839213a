/* SPDX-License-Identifier: Apache-2.0
 *
 * A node knows a client's libleat by the highest feature level that it reads.
 */
#ifndef LEAT_BASE_LIBRARY_LEVEL_H
#define LEAT_BASE_LIBRARY_LEVEL_H

#include "base/local/control.h"
#include "base/layout/membership.h"

/* As the `count` of LEAT_CLUSTER_UPGRADE: old clients do not prevent it. */
#define LEAT_UPGRADE_FORCED 1u

/* A library states its level as the position of its ATTACH. Those before 0.5 leave that 0. That of
 * 0.4 differs from all older ones in how it opens a log. 0: this request does not tell. */
static inline uint32_t leat_library_level(const struct leat_control_request *request)
{
    if (request->kind == LEAT_CONTROL_ATTACH)
        return request->position < LEAT_FEATURE_LEVEL_MAX ? (uint32_t)request->position
                                                          : LEAT_FEATURE_LEVEL_MAX;
    if (request->kind != LEAT_CONTROL_LOG)
        return 0;
    return request->ring_bytes == LEAT_CONTROL_READS_FOLDED ? LEAT_FEATURE_LEVEL_PACKED
                                                            : LEAT_FEATURE_LEVEL_TOPICS;
}

/* What a running reader needs in a cluster at `level`. Level 6 changes the frames of ordinary
 * batches. The other levels affect only the logs that use a new feature. */
static inline uint32_t leat_library_level_needed(uint32_t level)
{
    return level >= LEAT_FEATURE_LEVEL_PACKED ? LEAT_FEATURE_LEVEL_PACKED : 0;
}

static inline const char *leat_library_release(uint32_t level)
{
    return level < LEAT_FEATURE_LEVEL_PACKED ? "0.3 or older" : "0.4";
}

#endif
