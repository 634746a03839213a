/* SPDX-License-Identifier: Apache-2.0
 *
 * What each node's disk has free and what its copies of logs take, for the planner and the cluster
 * view. Every worker publishes the sizes of its copies. Worker 0 sends them to the other nodes in
 * USAGE messages, when they change and once a second.
 *
 * The figures are hints, and up to two seconds old. Tests: tests/node/test_view.c,
 * tests/system/tools/test_health.py.
 */
#ifndef LEAT_NODE_USAGE_H
#define LEAT_NODE_USAGE_H

#include "log.h"
#include "placement.h"

struct node_disk {
    bool is_known;   /* the sizes are set */
    bool is_awaited; /* the node may send figures, and has not done so since its start */
    uint32_t flags;  /* enum leat_wire_disk_flag */
    uint64_t free_bytes;
    uint64_t total_bytes;
};

static inline bool disk_is_writable(struct node_disk disk)
{
    return (disk.flags & (LEAT_DISK_FULL | LEAT_DISK_STUCK)) == 0;
}

/* Written by one worker, and read by worker 0. Each word stands alone. */
struct usage_worker {
    _Atomic uint32_t flags;
    _Atomic uint32_t count;
    _Atomic uint64_t copies[NODE_LOGS_MAX]; /* by index: log id << 32 | MiB; 0: nothing to list */
    _Atomic uint64_t listed[NODE_LOGS_MAX / 64]; /* a bit for each of those that is not 0 */
    /* The rest is the worker's own. */
    uint64_t segment_bytes;            /* the largest of its logs, as of the last round, */
    uint64_t round_segment_bytes;      /* and so far in this one */
    bool has_damage, round_has_damage; /* likewise */
};

struct usage_node {
    uint32_t node_id;
    uint64_t incarnation;
    struct node_disk disk;
    uint32_t count;
    struct leat_wire_copy copies[NODE_LOGS_MAX];
};

/* One for all workers of a node. All but `workers` belongs to worker 0. */
struct usage_table {
    struct usage_worker workers[LEAT_WORKERS_MAX];
    struct usage_node own;
    uint32_t sent_crc;
    uint64_t sent_ns;
    uint64_t told[LEAT_PORT_PEERS_MAX]; /* the incarnation of each peer that was sent the figures */
    struct usage_node peers[LEAT_PORT_PEERS_MAX];
};

/* Any worker, during and after a survey (walks.h). A round ends when all logs were visited. */
void usage_visit(const struct log_table *logs, uint32_t index);
void usage_tick(struct log_table *logs, bool ends_round);

/* The rest is for worker 0. */
void usage_take(struct log_table *logs, unsigned peer, const struct leat_wire_view *view);
/* All zeros for a node that is not heard. */
struct node_disk usage_disk(const struct log_table *logs, uint32_t node_id);
/* The figures by the rows of this catalogue. */
void usage_space(const struct log_table *logs, const struct node_catalogue *catalogue,
                 struct node_space *ret_space);

/* Zeroed at the start. */
struct space_cursor {
    bool is_cleared;
    uint32_t node; /* 0: this one; then the peers */
    uint32_t next_copy;
};

/* The same for up to `rows` copies of one node. True: the figures are complete. A report that
 * arrives between two steps can make them miss a copy, or count one twice. */
bool usage_space_step(const struct log_table *logs, const struct node_catalogue *catalogue,
                      struct space_cursor *cursor, uint32_t rows, struct node_space *space);

#endif
