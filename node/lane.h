/* SPDX-License-Identifier: Apache-2.0
 *
 * A running node, as node.c starts and stops it and lane.c runs its workers.
 */
#ifndef LEAT_NODE_LANE_H
#define LEAT_NODE_LANE_H

#include <pthread.h>

#include "helper.h"
#include "pager.h"
#include "sleep.h"
#include "worker.h"

enum node_phase { NODE_SERVING, NODE_DRAINING, NODE_CLOSING, NODE_STOPPED };

struct node;

/* A worker and its thread. */
struct node_lane {
    struct node *node;
    struct node_worker *worker;
    struct handover_queue *queues[LEAT_WORKERS_MAX]; /* a pair for each worker before it */
    struct leat_idle idle;
    struct node_sleep sleep;
    uint64_t restless_ns; /* it could rest since then; 0: it could not */
    uint64_t yield_ns;    /* it does not yield for a late write again before */
    pthread_t thread;
    int phase; /* as this worker has taken it */
    uint64_t deadline_ns;
    uint64_t transfer_asked_ns;
    atomic_int reached; /* the phase that it is done with */
    atomic_bool durable;
};

struct node {
    const struct leat_config *config;
    uint32_t lane_count;
    struct node_lane lanes[LEAT_WORKERS_MAX];
    struct node_control *control;
    struct node_lifecycle *lifecycle;
    struct handshaker *handshaker; /* NULL: links are cleartext */
    struct node_logger out;
    struct leat_uuid instance;
    struct recovery_order *recovery; /* NULL: none was ever forced */
    bool recovery_is_new;
    atomic_int phase;         /* raised by worker 0 */
    atomic_int fatal;         /* a negative enum leat_error, of any worker: all stop at once (V4) */
    atomic_bool stop_wanted;  /* by the supervisor: a signal came */
    int stop_signal;          /* which one; SIGUSR1 is worker 0's, for a restart */
    bool restarts;            /* by worker 0: it has sent that */
    atomic_bool control_gone; /* by the supervisor: every client is detached */
    pthread_t supervisor;
    struct node_helper helper;
    struct node_pause background[NODE_BACKGROUND_THREADS];
    struct node_pager pager;
};

void node_wake_workers(const struct node *node);
/* One pass, and the wait behind it. Returns the work done. */
unsigned lane_step(struct node_lane *lane);
/* Pins the calling thread, and runs the lane until the node stops. */
void *lane_run(void *context);

#endif
