/* SPDX-License-Identifier: Apache-2.0
 *
 * A tail cache stands in for a replica whose disk is stuck or full, so that its host's clients go
 * on (TC5 to TC8 in docs/internals/tiering.md). The replica keeps its index, its arena and its
 * writes in flight. No other node hears it, and the log's id leads to the cache. When the disk
 * works again, it catches up before it returns (catch_up.h).
 *
 * The worker decides here, in its survey. The lifecycle thread creates and deletes the cache.
 * Tests: tests/sim/, tests/system/storage/test_sick_host.py.
 */
#ifndef LEAT_NODE_STAND_IN_H
#define LEAT_NODE_STAND_IN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "catch_up.h"

struct node_log;

struct log_stand_in {
    struct node_log *cache;   /* of a replica: what stands in for it; NULL: it serves */
    struct node_log *replica; /* of that cache */
    _Atomic bool is_wanted;   /* of a replica, for the lifecycle thread */
    uint64_t since_ns;        /* the replica stands still, or the cache has no leader; 0: no */
    uint64_t memory_pos, durable_pos; /* of the replica at that time */
    uint64_t served_pos; /* the end that another copy has shown to this host's clients (TC10) */
    /* Of a replica in creation. Whoever sets it first decides: the worker begins the replica, or
     * the lifecycle thread sets it aside (TC9). */
    _Atomic bool is_claimed;
    uint64_t genesis_end; /* not 0: it was set aside, and has its files now */
    bool has_caught_up;   /* behind its last cache, as far as it could */
    struct log_catch_up catch_up;
};

/* For the survey. */
void stand_in_visit(struct node_log *log);
/* The cache has begun, and takes the log's id. The replica has no clients. */
void stand_in_begin(struct node_log *cache);
/* The cache has left the table, and its replica takes the id again. */
void stand_in_end(struct node_log *cache);
/* The copy stops serving: served_pos takes in its own end. */
void stand_in_note_end(struct node_log *log);
/* TC10: this copy ends before what the host's clients have seen. */
bool stand_in_is_behind(const struct node_log *log);

#endif
