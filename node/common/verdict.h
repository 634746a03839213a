/* SPDX-License-Identifier: Apache-2.0
 *
 * The one verdict on a worker's disk (docs/internals/fitness.md). Heartbeats, USAGE and FITNESS
 * messages repeat it, and nothing else moves a log for a disk's speed. Health reads the same write
 * times, but waits until their delays last. Worker's thread. Tests: tests/node/test_verdict.c,
 * tests/sim/test_sick.py, tests/system/storage/test_sick_host.py.
 */
#ifndef LEAT_NODE_VERDICT_H
#define LEAT_NODE_VERDICT_H

#include "dataplane/wire_fitness.h"
#include "replication/fitness.h"

struct node_env;

#define VERDICT_SLOW_NS     (LEAT_WHILE_NS / 2) /* a write or a commit is slow on any host */
#define VERDICT_SLOW_MIN_NS 50000000u           /* a busy host alone may delay a write so long */

/* Whether writes, or a log's commits, are slow for more than a tenth of the time. Each slow moment
 * is remembered ten times as long as it took, one after the other. All zeros at first. */
struct verdict_delays {
    uint64_t sampled_ns;
    uint64_t remembered_ns; /* until when */
};

struct node_verdict {
    uint32_t flags;    /* LEAT_FITNESS_DISK_SLOW, _STUCK and _FULL */
    bool hangs;        /* a write has been in flight for half a second; STUCK follows later */
    bool lacks_space;  /* a write waits for space; FULL comes earlier */
    uint32_t write_us; /* 0: the disk is idle */
    struct verdict_delays delays; /* for health */

    uint64_t segment_bytes; /* the caller's: of the largest log */
    struct leat_rating slow;
    uint32_t best_us;
    uint64_t write_count, write_sum_ns, written_ns;
};

/* Whenever the verdict is about to be sent. */
void verdict_renew(struct node_env *env);
/* Once in a tick of the monitor. `others_us`: the shortest write of another node; 0: not known. */
void verdict_take_writes(struct node_env *env, uint32_t others_us);
/* For what waits for the disk without a write in flight: a new file, space or a truncation. True:
 * it `waits`, and the disk hangs or has kept it waiting for as long. `*since_ns` is 0 after
 * progress. */
bool verdict_holds_up(const struct node_env *env, uint64_t *since_ns, bool waits);

void verdict_delays_note_slow(struct verdict_delays *delays, uint64_t now_ns);
/* True after about six seconds of delays, and until ten seconds after their end. */
bool verdict_delays_last(const struct verdict_delays *delays, uint64_t now_ns);

/* A sample stands for the time since the one before it. */
static inline void verdict_delays_take(struct verdict_delays *delays, uint64_t now_ns, bool is_slow)
{
    if (is_slow)
        verdict_delays_note_slow(delays, now_ns);
    delays->sampled_ns = now_ns;
}

#endif
