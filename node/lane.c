/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker's loop: a pass, the node's phase (node.c), and the wait of an idle worker. Worker's
 * thread. Tests: tests/system/, tests/sim/.
 */
#include "lane.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <string.h>

#include "locality.h"

#define NODE_DRAIN_NS    5000000000u
#define NODE_TRANSFER_NS 50000000u
#define NODE_POLL_NS     5000u  /* without work, before it sleeps until its disk is done */
#define NODE_LATE_NS     30000u /* longer than a write that needs no kernel thread */
#define NODE_YIELD_NS    10000u /* between the yields for a late write */

void node_wake_workers(const struct node *node)
{
    for (uint32_t i = 0; i < node->lane_count; i++)
        leat_doorbell_ring(&node->lanes[i].sleep.bell);
}

static bool lane_leads(const struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && log->core.role == LEAT_LEADER && (log->core.voters.mask & log->core.followers))
            return true;
    }
    return false;
}

static bool lane_is_durable(const struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && log->core.durable_pos != log->core.memory_pos)
            return false;
    }
    return true;
}

static void lane_hand_over(struct node_lane *lane)
{
    struct node_worker *worker = lane->worker;
    if (worker->env.now_ns - lane->transfer_asked_ns < NODE_TRANSFER_NS)
        return;
    lane->transfer_asked_ns = worker->env.now_ns;
    for (uint32_t l = 0; l < worker->logs.count; l++) {
        struct node_log *log = worker->logs.all[l];
        if (!log || log->core.role != LEAT_LEADER)
            continue;
        worker_wake(log);
        int best = log_best_follower(log);
        if (best >= 0)
            log_transfer(log, best);
    }
}

static void lane_enter_phase(struct node_lane *lane, int phase)
{
    struct node_worker *worker = lane->worker;
    lane->phase = phase;
    if (phase != NODE_STOPPED || atomic_load_explicit(&lane->durable, memory_order_relaxed))
        lane->deadline_ns = worker->env.now_ns + NODE_DRAIN_NS;
    worker->env.draining = true;
    worker->env.closing = phase >= NODE_CLOSING;
    for (uint32_t l = 0; l < worker->logs.count && worker->env.closing; l++) {
        if (worker->logs.all[l])
            leat_core_retire(&worker->logs.all[l]->core);
    }
}

/* Takes the node's phase over and does what it asks of this worker. */
static void lane_follow_phase(struct node_lane *lane)
{
    struct node_worker *worker = lane->worker;
    int phase = atomic_load_explicit(&lane->node->phase, memory_order_relaxed);
    if (phase == NODE_SERVING)
        return;
    if (phase != lane->phase)
        lane_enter_phase(lane, phase);
    bool late = worker->env.now_ns > lane->deadline_ns;
    if (phase == NODE_DRAINING && !late && lane_leads(worker)) {
        lane_hand_over(lane);
        return;
    }
    /* A log can still grow after NODE_CLOSING was reached, as by its retention. */
    bool durable = lane_is_durable(worker);
    if (phase >= NODE_CLOSING && !durable && !late)
        return;
    atomic_store_explicit(&lane->durable, durable, memory_order_relaxed);
    atomic_store_explicit(&lane->reached, phase, memory_order_release);
}

static bool node_all_reached(const struct node *node, int phase)
{
    for (uint32_t i = 0; i < node->lane_count; i++) {
        if (atomic_load_explicit(&node->lanes[i].reached, memory_order_acquire) < phase)
            return false;
    }
    return true;
}

static void node_advance_phase(struct node *node)
{
    int phase = atomic_load_explicit(&node->phase, memory_order_relaxed);
    if (node->lanes[0].worker->peers.own_standing.restarts && !node->restarts && !node->stop_wanted)
        node->restarts = pthread_kill(node->supervisor, SIGUSR1) == 0;
    if (phase == NODE_SERVING && atomic_load_explicit(&node->stop_wanted, memory_order_relaxed)) {
        logger_line(&node->out, LEAT_LOG_INFO,
                    "stopping: transferring leadership and draining writes");
        atomic_store(&node->phase, NODE_DRAINING);
        node_wake_workers(node);
    } else if (phase == NODE_DRAINING && node_all_reached(node, NODE_DRAINING)) {
        atomic_store(&node->phase, NODE_CLOSING);
    } else if (phase == NODE_CLOSING && node_all_reached(node, NODE_CLOSING) &&
               atomic_load_explicit(&node->control_gone, memory_order_acquire)) {
        atomic_store(&node->phase, NODE_STOPPED);
    }
}

/* Who yields its core and has much on its way to disks sleeps until something is done there, and
 * does not poll (ADR 0084): packets and clients do not wake it, and wait for the same disks. */
static bool lane_rests(struct node_lane *lane, unsigned work)
{
    struct node_worker *worker = lane->worker;
    bool yields = work == 0 && lane->idle.strategy == LEAT_IDLE_YIELD;
    uint64_t rest_ns = yields ? worker_rest_ns(worker) : 0;
    if (rest_ns == 0) {
        lane->restless_ns = 0;
        return false;
    }
    if (lane->restless_ns == 0)
        lane->restless_ns = worker->env.now_ns;
    if (worker->env.now_ns - lane->restless_ns < NODE_POLL_NS)
        return false;
    worker->rests++;
    if (!leat_storage_wait(worker->env.storage, rest_ns))
        leat_idle_sleep(&lane->idle); /* for others' disks, or a segment */
    return true;
}

/* A kernel thread completes a write that needs a flush, on the core of the disk's interrupt. Behind
 * a worker that spins there, it would wait for the scheduler's next tick. */
static void lane_yield_to_disk(struct node_lane *lane)
{
    const struct node_env *env = &lane->worker->env;
    if (lane->idle.strategy != LEAT_IDLE_SPIN || env->now_ns < lane->yield_ns ||
        env->config->poll_lcore >= 0 ||
        leat_storage_oldest_write_ns(env->storage, env->now_ns) < NODE_LATE_NS)
        return;
    lane->yield_ns = env->now_ns + NODE_YIELD_NS;
    sched_yield();
}

unsigned lane_step(struct node_lane *lane)
{
    struct node *node = lane->node;
    struct node_worker *worker = lane->worker;
    unsigned work = node_pass(worker);
    if (worker->fatal) {
        atomic_store(&node->fatal, worker->fatal);
        node_wake_workers(node);
        return work;
    }
    doorbells_wake_clients(&worker->clients);
    lane_yield_to_disk(lane);
    if (worker->env.number == 0)
        node_advance_phase(node);
    lane_follow_phase(lane);
    if (worker->env.waitset)
        sleep_after_pass(&lane->sleep, work);
    else if (!lane_rests(lane, work))
        leat_idle_step(&lane->idle, worker->env.now_ns, work, worker->env.expect_ns);
    if (worker->clients.move && work > 0 && node->config->pace_ns == 0)
        leat_idle_give_way(&lane->idle);
    return work;
}

static void lane_pin(struct node_lane *lane)
{
    uint32_t number = lane->worker->env.number;
    int lcore = locality_lcore(lane->node->config, number);
    cpu_set_t set;
    if (lcore < 0)
        return;
    CPU_ZERO(&set);
    CPU_SET((unsigned)lcore, &set);
    if (sched_setaffinity(0, sizeof(set), &set) == 0)
        return;
    node_fatal(lane->worker, LEAT_ESYSTEM, "worker %u: lcore %d cannot be used: %s", number, lcore,
               strerror(errno));
    atomic_store(&lane->node->fatal, LEAT_ESYSTEM);
}

void *lane_run(void *context)
{
    struct node_lane *lane = context;
    lane_pin(lane);
    leat_port_thread_begin(lane->worker->env.port);
    while (atomic_load_explicit(&lane->reached, memory_order_relaxed) != NODE_STOPPED &&
           atomic_load_explicit(&lane->node->fatal, memory_order_relaxed) == 0)
        (void)lane_step(lane);
    if (atomic_load(&lane->node->fatal) == 0)
        leat_port_thread_end(lane->worker->env.port);
    return NULL;
}
