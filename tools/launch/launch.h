/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts the processes of a cluster on this host, for leat cluster and logbench.
 * Tests: tests/system/tools/test_cluster.py, tests/bench/test_logbench.py.
 */
#ifndef LEAT_TOOLS_LAUNCH_H
#define LEAT_TOOLS_LAUNCH_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/uuid.h"

struct launch {
    const char **words;   /* the first is a name such as "leatd" or "leat-kv" */
    const char *remedy;   /* what to do if the program cannot be run */
    int output;           /* its stdout and stderr */
    const char *pid_path; /* it locks this file and outlives the caller; NULL: neither */
    int death_signal;     /* without `pid_path`: it gets this when the caller ends */
    bool (*prepare)(const void *context); /* runs in the child; may be NULL. False: see errno */
    const void *context;
};

/* Returns when the child has executed the program, or has ended with a reason in its output. */
pid_t launch_spawn(const struct launch *launch);
/* A child without the caller's signal handlers. It gets `death_signal` when the caller ends. */
pid_t launch_fork(int death_signal);
const char *launch_last_line(const char *path, char *text, size_t text_bytes);
/* With udp each cluster has its own loopback addresses, so two need no agreement on ports. */
uint32_t launch_ipv4(const struct leat_uuid *cluster, bool uses_udp, uint32_t node_id);
/* One node's share of /dev/shm. Both are UINT64_MAX if it has no limit. */
struct launch_memory {
    uint64_t total_mib, free_mib;
};
struct launch_memory launch_memory_share(unsigned node_count);
bool launch_remove_tree(const char *path);

#endif
