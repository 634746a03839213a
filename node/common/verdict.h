/* SPDX-License-Identifier: Apache-2.0
 *
 * The one verdict on a worker's disk (docs/internals/fitness.md). Heartbeats, USAGE and FITNESS
 * messages repeat it, and nothing else moves a log for a disk's speed. symptoms.h derives further
 * warnings for health. Worker's thread. Tests: tests/sim/test_sick.py,
 * tests/system/storage/test_sick_host.py.
 */
#ifndef LEAT_NODE_VERDICT_H
#define LEAT_NODE_VERDICT_H

#include "dataplane/wire_fitness.h"
#include "replication/fitness.h"

struct node_env;

struct node_verdict {
    uint32_t flags;    /* LEAT_FITNESS_DISK_SLOW, _STUCK and _FULL */
    bool hangs;        /* a write has been in flight for half a second; STUCK follows later */
    bool lacks_space;  /* a write waits for space; FULL comes earlier */
    uint32_t write_us; /* 0: the disk is idle */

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

#endif
