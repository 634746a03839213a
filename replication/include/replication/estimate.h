/* SPDX-License-Identifier: Apache-2.0
 *
 * How long a round trip on a route or a commit under a leader would take, and when another route
 * or leader is the better one (docs/internals/fitness.md). Every relay and every handover for a
 * fault is decided with these functions. Pure.
 * Tests: tests/replication/test_estimate.c, tests/sim/test_cures.py.
 */
#ifndef LEAT_REPLICATION_ESTIMATE_H
#define LEAT_REPLICATION_ESTIMATE_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_ESTIMATE_NEVER   UINT32_MAX       /* there is no way */
#define LEAT_ESTIMATE_UNKNOWN (UINT32_MAX - 1) /* as an upper bound; also the longest time */

/* For so long a remedy must have been the better choice. */
#define LEAT_WHILE_NS UINT64_C(1000000000)

/* The monitor's shortest tick. No write is slow that takes less. */
#define LEAT_TICK_NS_MIN UINT64_C(25000000)

/* Measurements scatter, above all on a busy host. So a time is known only between two bounds. */
struct leat_estimate {
    uint32_t least_us;
    uint32_t most_us;
    bool is_troubled; /* it has a fault that costs more than its usual time shows */
};

#define LEAT_NO_WAY ((struct leat_estimate){LEAT_ESTIMATE_NEVER, LEAT_ESTIMATE_NEVER, true})

static inline bool leat_estimate_is_never(struct leat_estimate estimate)
{
    return estimate.least_us == LEAT_ESTIMATE_NEVER;
}

/* One after the other. */
struct leat_estimate leat_estimate_add(struct leat_estimate first, struct leat_estimate second);
/* Both at the same time, such as the two directions of a link. */
struct leat_estimate leat_estimate_worse(struct leat_estimate one, struct leat_estimate other);

/* `votes` has an entry for each voter: the round trip from the leader to it, and its write. The
 * commit is troubled if no majority is free of trouble. */
struct leat_estimate leat_estimate_commit(const struct leat_estimate *votes, unsigned count);

/* FT11. `other` is clearly faster, or it avoids a trouble and is not clearly slower. `noise_us` is
 * a difference that the hosts' scheduling alone may cause. */
bool leat_estimate_is_better(struct leat_estimate other, struct leat_estimate present,
                             uint32_t noise_us);
/* `other` is within half of the margin by which `present` would be clearly faster. A choice that
 * lies between the two margins is neither left nor returned to. */
bool leat_estimate_is_as_good(struct leat_estimate other, struct leat_estimate present,
                              uint32_t noise_us);

/* True if `holds` has been true at every call for `wanted_ns`. `*since_ns` is 0 at first. */
bool leat_has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns);

/* FT7. Remembers a fault that cannot be seen all the time. All zeros: there was none. */
struct leat_memory {
    uint64_t until_ns;
    uint8_t relapses;
};

/* The fault is seen now. It is remembered for `span_ns`, and twice as long after each relapse. */
void leat_memory_note(struct leat_memory *memory, uint64_t now_ns, uint64_t span_ns);

static inline bool leat_memory_holds(const struct leat_memory *memory, uint64_t now_ns)
{
    return now_ns < memory->until_ns;
}

#endif
