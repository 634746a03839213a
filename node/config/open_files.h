/* SPDX-License-Identifier: Apache-2.0
 *
 * The node's budget of file descriptors. A worker that cannot open a segment stops the node, so
 * logs and clients each get a fixed share of RLIMIT_NOFILE and are refused beyond it.
 *
 * The limit belongs to the process, so this state does too. Until leatd calls
 * leat_descriptors_raise() there is no limit: the simulator and unit tests run without a budget.
 * Tests: tests/system/tools/test_environment.py.
 */
#ifndef LEAT_NODE_OPEN_FILES_H
#define LEAT_NODE_OPEN_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "node/config.h"

/* The most descriptors that a client of the control socket needs at one time. */
#define OPEN_FILES_CONNECTION 2u /* its socket and the descriptor of one reply */
#define OPEN_FILES_RINGS                                                                           \
    4u                     /* both regions, and the unsealed region, the eventfd or two doorbells */
#define OPEN_FILES_LEFT 2u /* both regions, while a client that has left still maps them */

#define OPEN_FILES_REMEDY "raise it (LimitNOFILE=, ulimit -n, prlimit)"

struct open_files_budget {
    uint32_t limit;              /* RLIMIT_NOFILE; 0: none is known */
    uint32_t logs_max;           /* logs 0 and 1 included */
    uint32_t client_descriptors; /* for all clients together */
};

/* Records what the node needs for itself. Called once, after the workers have opened `log_count`
 * logs and before other threads start. */
void open_files_measure(const struct leat_config *config, uint32_t log_count);

/* Any thread. Makes no system call. */
struct open_files_budget open_files_budget(const struct leat_config *config);

/* Whether this node has descriptors for `log_count` logs. If not, `why` names the limit. Any
 * thread. Makes no system call. */
bool open_files_hold_logs(const struct leat_config *config, uint32_t log_count, char *why,
                          unsigned why_bytes);

/* How many entries of the segment cache may have a descriptor. */
uint32_t open_files_cached_segments(void);

#endif
