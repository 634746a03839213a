/* SPDX-License-Identifier: Apache-2.0
 *
 * What users feel of a disk while its verdict (verdict.h) is good: writes that are slow but within
 * an election timeout, and a bad verdict that keeps returning. The figures and limits are the
 * verdict's. They count only if another node's disk does much better at the same time, because all
 * nodes may share one busy disk. Only leat health and the metrics depend on symptoms.
 * Worker's thread. Tests: tests/node/test_symptoms.c, tests/system/tools/test_health.py.
 */
#ifndef LEAT_NODE_SYMPTOMS_H
#define LEAT_NODE_SYMPTOMS_H

#include "env.h"
#include "replication/estimate.h"

/* All zeros at first. */
struct disk_symptoms {
    uint64_t sampled_ns; /* the verdict's written_ns of the newest sample */
    struct disk_lag {
        struct leat_rating rating;
        uint32_t other_us; /* that peer's figure at the last comparison, */
        uint64_t rated_ns; /* and its time */
    } lags[LEAT_PORT_PEERS_MAX];
    struct disk_stall {
        uint64_t began_ns; /* 0: the verdict is good */
        uint32_t most_us;  /* the longest write since then, */
        uint32_t other_us; /* and the longest that the fastest peer has reported */
        bool was_stuck;
    } stall;
    struct leat_memory stalls;
    bool has_recurred;
};

/* After verdict_renew(). `others_us` has the write time that each of `count` peers reports, or 0.
 * Returns LEAT_DISK_LAGS and LEAT_DISK_STALLS. */
uint32_t symptoms_take(struct disk_symptoms *symptoms, const struct node_env *env,
                       const uint32_t *others_us, unsigned count);

#endif
