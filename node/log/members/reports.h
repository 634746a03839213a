/* SPDX-License-Identifier: Apache-2.0
 *
 * Which replicas are damaged or behind, which logs take no appends, and how far new replicas are,
 * for the cluster view on every node. A replica reports its own state. A leader also reports its
 * log's, its voters' and its learners'. No decision depends on a report.
 *
 * A worker sends REPORT messages a few times a second, but only while it has something to report,
 * and once more afterwards. Each round replaces the one before. A receiver forgets a round after
 * REPORTS_EXPIRY_NS. Worker's thread. Tests: tests/node/test_view.c.
 */
#ifndef LEAT_NODE_REPORTS_H
#define LEAT_NODE_REPORTS_H

#include "log.h"

#define REPORTS_EXPIRY_NS 2000000000u
#define NODE_REPORTS_MAX  (2u * LEAT_LOGS_FEW) /* sent, and kept; the rest is left out */

struct node_report {
    struct leat_wire_replica replica;
    uint64_t heard_ns;
    uint32_t from_node;
    uint32_t from_worker;
};

struct report_table {
    uint64_t watched[NODE_LOGS_MAX / 64]; /* by index: logs that had something to report */
    uint32_t next_peer;
    uint64_t told; /* peers whose last round was not empty */
    uint32_t own_count, heard_count;
    struct leat_wire_replica own[NODE_REPORTS_MAX];
    struct node_report heard[NODE_REPORTS_MAX];
};

/* Of this copy itself: enum leat_wire_replica_flag. */
uint32_t reports_own_flags(const struct node_log *log);
/* What this copy of the log has to report now. Returns how many. */
unsigned reports_of_log(const struct node_log *log,
                        struct leat_wire_replica ret_replicas[LEAT_HOLDERS_MAX]);

/* The survey (walks.h) collects the reports log by log, and then sends them. */
bool reports_visit(struct log_table *logs, uint32_t index, bool is_sampled);
void reports_tick(struct log_table *logs);
void reports_take(struct log_table *logs, unsigned peer, const struct leat_wire_view *view);

static inline bool report_is_current(const struct node_report *report, uint64_t now_ns)
{
    return now_ns - report->heard_ns < REPORTS_EXPIRY_NS;
}

#endif
