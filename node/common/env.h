/* SPDX-License-Identifier: Apache-2.0
 *
 * What every part of a worker needs: its configuration and identity, the time of the current pass,
 * its port and its storage. Worker's thread.
 */
#ifndef LEAT_NODE_ENV_H
#define LEAT_NODE_ENV_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/lineage.h"
#include "dataplane/clock.h"
#include "dataplane/idle.h"
#include "dataplane/port.h"
#include "dataplane/waitset.h"
#include "dataplane/wire.h"
#include "logger.h"
#include "node/config.h"
#include "storage/storage.h"
#include "verdict.h"
#include "waiting.h"

#define NODE_LOGS_MAX    LEAT_LOGS_MAX
#define NODE_CLIENTS_MAX 256u     /* as many as control connections; of any home */
#define NODE_MEMORY_NS   1000000u /* who waited for memory may again */

struct keyring;
struct node_pager;
struct recovery_order;

struct node_env {
    const struct leat_config *config;
    uint64_t now_ns;
    uint64_t realtime_ns; /* cluster time; the wall clock until that is set */
    uint64_t stamp_ns;    /* cluster time; 0 until it is set */
    struct leat_port *port;
    struct keyring *keyring; /* NULL: links are cleartext */
    struct leat_storage *storage;
    struct node_logger *out; /* the log for people */
    uint32_t number;         /* of the node's workers: it hosts the logs id % worker_count */
    uint8_t self;            /* member index */
    bool stamp_is_old;       /* an append may have been submitted since stamp_ns was read */
    bool clock_is_pending;   /* cluster time is not set yet: appends wait */
    bool draining;           /* SIGTERM: no new appends */
    bool is_expelled;        /* MB15: it serves no client, and sends only CONFLICTs */
    bool closing;            /* no packets taken any more */

    uint32_t await_memory; /* unended appends here of clients that wait for memory's commit */
    uint64_t memory_ns;    /* when an append that waits for memory only last came or went */
    uint64_t expect_ns;    /* what is waited for may come any moment, until then; 0: not */
    uint64_t moved_logs;   /* leat_ring_log_bit() of logs whose readers have news */
    struct leat_waitset *waitset; /* NULL: the worker does not block */
    struct wait_queue waits[WAIT_KINDS];

    struct node_verdict disk;
    struct node_pager *pager;
    struct leat_uuid instance;
    struct leat_uuid cluster;
    struct leat_uuid node;
    uint64_t incarnation;
    struct leat_node_lineage *lineage;     /* worker 0's; constant once all workers have booted */
    uint64_t arena_budget_bytes;           /* of all logs of the node */
    const struct recovery_order *recovery; /* of the newest forced recovery; NULL: there was none */
    bool recovery_is_new;                  /* this is the first start since */
    bool was_restored;                     /* U3: this start found an older data directory */
    uint64_t drops[LEAT_WIRE_DROP_COUNT];
};

/* The worker of a node with so many that hosts the log. */
static inline uint32_t node_worker_of(uint32_t log_id, uint32_t worker_count)
{
    return worker_count <= 1 ? 0 : log_id % worker_count; /* no division where there is one */
}

/* Bytes that nobody awaits on disk came or went: what answers them may come any moment. */
static inline void worker_expects(struct node_env *env)
{
    env->memory_ns = env->now_ns;
    env->expect_ns = env->now_ns + LEAT_IDLE_EXPECT_NS;
}

/* Does anybody wait for what takes microseconds, or did until a moment ago? */
static inline bool worker_awaits_memory(const struct node_env *env)
{
    return env->await_memory > 0 || env->waits[WAIT_TAIL].count > 0 ||
           env->now_ns - env->memory_ns < NODE_MEMORY_NS;
}

/* For how long a fault is remembered that cannot be seen all the time. */
static inline uint64_t worker_fault_memory_ns(const struct node_env *env)
{
    uint64_t after_ns = env->config->placement.balance_after_ns;
    return after_ns != 0 ? after_ns : UINT64_C(30000000000);
}

/* Numbers of questions to leaders rise from here on: above those of all former lives. */
static inline uint64_t worker_first_request(const struct node_env *env)
{
    return env->incarnation >> LEAT_INCARNATION_RANDOM_BITS << 32;
}

#endif
