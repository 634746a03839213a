/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench topics: groups (topics_group.c) and compaction (topics_compact.c) on one cluster.
 * Each function returns 0, or 1 after its line on stderr. Tests: tests/bench/test_topics.py.
 */
#ifndef LEAT_BENCH_TOPICS_H
#define LEAT_BENCH_TOPICS_H

#include "leat/leat.h"
#include "parts.h"

#define TOPICS_TIMEOUT_NS UINT64_C(60000000000)
#define TOPICS_LEASE_NS   UINT64_C(1000000000)

/* The longest times without a record, over all kills. */
struct group_figures {
    uint64_t orphaned_ns; /* in the killed member's partitions */
    uint64_t others_ns;
};

struct compact_figures {
    double log_bytes; /* of the partition before its compaction */
    double seconds;
    double resident_bytes; /* the compacting process's peak */
    double appends_alone_per_s, appends_beside_per_s;
};

/* topics.c */
int topics_run(const struct bench_options *options, struct bench_cluster *cluster);
/* A client of one node, with the topic open. Returns an error of libleat. */
int topics_open(const char *socket, const char *name, struct leat_client **ret_client,
                struct leat_topic **ret_topic);
/* A child that ends with this process, or -1. */
pid_t topics_fork(void);
void topics_kill(pid_t child);

int group_measure(const struct bench_options *options, const struct bench_cluster *cluster,
                  struct group_figures *ret_figures);
int compact_measure(const struct bench_options *options, struct bench_cluster *cluster,
                    struct compact_figures *ret_figures);

#endif
