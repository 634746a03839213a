/* SPDX-License-Identifier: Apache-2.0
 *
 * Measurements of membership and placement, on a private cluster that three nodes found over UDP:
 *
 *   members.c  adds nodes, and makes, moves and looks at logs
 *   grow.c     what further nodes cost a busy log, and what an idle node costs
 *   rebuild.c  how fast a new replica is filled, and what that costs its log's clients
 *   move.c     how long a client waits while its log moves
 *   many.c     what thousands of idle logs cost
 *   cache.c    a client on a node without a replica
 *   tier.c     tiered storage
 *
 * Node ids are indexes plus 1. Unless it says otherwise, a function returns 0, or 1 after a line on
 * stderr. Tests: tests/bench/test_members.py.
 */
#ifndef LEAT_BENCH_MEMBERS_H
#define LEAT_BENCH_MEMBERS_H

#include "bench.h"

#define MEMBERS_FOUNDERS 3u
#define MEMBERS_REPLICAS 3u

/* What a node's cluster view says of a log. */
struct members_log {
    bool moving;
    uint32_t leader;
    uint64_t replicas;   /* a bit for each node's index */
    uint64_t done_bytes; /* of the replicas that are being rebuilt */
};

/* Starts the founders and makes the log that load_run() appends to. Node 1 leads it. */
int members_start(const struct bench_options *options, struct bench_cluster *cluster);
/* Stops the cluster and frees its log ids. */
void members_stop(struct bench_cluster *cluster);
/* Adds nodes until there are `count`, and waits until all are active and no log moves. */
int members_grow(const struct bench_options *options, struct bench_cluster *cluster,
                 unsigned count);
/* Waits until all nodes are active, no log moves and each has a leader. */
int members_settle(const struct bench_options *options, const struct bench_cluster *cluster);

/* These are about the first of the cluster's log ids. */
int members_look(const struct bench_cluster *cluster, unsigned index, struct members_log *ret_log);
int members_lead(const struct bench_cluster *cluster, uint32_t node_id);
int members_move(const struct bench_cluster *cluster, const uint32_t node_ids[MEMBERS_REPLICAS]);
/* Waits until node `index` sees the log at rest on these nodes. Looks every `look_us`. */
int members_await(const struct bench_cluster *cluster, unsigned index,
                  const uint32_t node_ids[MEMBERS_REPLICAS], unsigned look_us);

/* Reads the log on a node, from its start to `end_pos`. */
int cache_read(const struct bench_cluster *cluster, unsigned index, uint64_t end_pos,
               double *ret_bytes_s);
/* Sorts the values. */
double members_median(double *values, unsigned count);

/* Each measures, reports and stops its cluster. */
int grow_run(const struct bench_options *options, struct bench_cluster *cluster);
int idle_run(const struct bench_options *options, struct bench_cluster *cluster);
int rebuild_run(const struct bench_options *options, uint32_t length_gib,
                struct bench_cluster *cluster);
int cache_run(const struct bench_options *options, uint32_t length_gib,
              struct bench_cluster *cluster);
int tier_run(const struct bench_options *options, uint32_t length_gib,
             struct bench_cluster *cluster);
int many_run(const struct bench_options *options, struct bench_cluster *cluster);
int move_run(const struct bench_options *options, struct bench_cluster *cluster);

#endif
