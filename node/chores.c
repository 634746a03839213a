/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker's housekeeping, and how much of it one pass may do (LG6). None of it is inlined, because
 * that would make every pass longer. Worker's thread. Tests: tests/bench/test_latency.py,
 * tests/sim/.
 */
#include "storage/blocks.h"
#include "worker.h"

#define CHORE_LOGS_MIN   LEAT_TABLE_SIZE(2u, 1u)
#define CHORE_NS_PER_LOG 2048u
#define CHORE_WAIT_NS    1000000000u

enum chore { CHORE_WALKS, CHORE_PAGES, CHORE_DEADLINES, CHORE_PLAN, CHORES };

/* False: it is not due. */
static bool chore_run(struct node_worker *worker, enum chore chore)
{
    struct log_table *logs = &worker->logs;
    const struct node_admin *admin = worker->requests.admin;
    uint64_t now_ns = worker->env.now_ns;
    if (chore == CHORE_WALKS && now_ns >= logs->walks.due_ns)
        walks_step(logs);
    else if (chore == CHORE_PAGES && now_ns >= logs->pages.due_ns)
        pages_tick(logs);
    else if (chore == CHORE_DEADLINES && now_ns >= logs->due_next_ns)
        worker_wake_due(logs);
    else if (chore == CHORE_PLAN && admin && now_ns >= admin->plan_due_ns)
        cluster_plan(&worker->requests);
    else
        return false;
    return true;
}

/* The kinds take turns. Without the full allowance, a pass does one of them, or else probes. */
__attribute__((noinline)) void chores_step(struct node_worker *worker)
{
    struct log_table *logs = &worker->logs;
    logs->chore_logs = (uint32_t)min_u64(
        CHORE_LOGS_MIN + (worker->env.now_ns - worker->previous_ns) / CHORE_NS_PER_LOG,
        NODE_STEP_LOGS);
    if (logs->chore_logs < NODE_STEP_LOGS && worker->peers.probed_ns == worker->env.now_ns)
        return;
    for (unsigned i = 0; i < CHORES; i++) {
        worker->chore_turn = (worker->chore_turn + 1) % CHORES;
        if (chore_run(worker, worker->chore_turn) && logs->chore_logs < NODE_STEP_LOGS)
            return;
    }
}

/* A disk that is full, or has room again, is said when it has been so for a moment. */
static void chores_tell_space(struct node_worker *worker)
{
    bool full = leat_storage_is_full(worker->env.storage);
    if (full == worker->full_told) {
        worker->full_changed_ns = 0;
    } else if (worker->full_changed_ns == 0) {
        worker->full_changed_ns = worker->env.now_ns;
    } else if (worker->env.now_ns - worker->full_changed_ns > CHORE_WAIT_NS) {
        worker->full_told = full;
        worker->full_changed_ns = 0;
        if (full)
            logger_line(worker->env.out, LEAT_LOG_WARNING,
                        "no space left in %s: this node cannot store more records; trim logs or "
                        "free some space",
                        worker->env.config->data_dir);
        else
            logger_line(worker->env.out, LEAT_LOG_INFO, "there is space in %s again",
                        worker->env.config->data_dir);
    }
}

/* A wait for a segment is normal for a moment; one that lasts explains itself. */
__attribute__((noinline)) void chores_watch_space(struct node_worker *worker)
{
    static _Thread_local struct logger_rate rate;
    worker->space_due_ns = worker->env.now_ns + CHORE_WAIT_NS / 100;
    chores_tell_space(worker);
    uint64_t waits = leat_storage_counters(worker->env.storage)->segment_waits;
    if (waits == worker->segment_waits_seen && worker->segment_wait_began_ns == 0)
        return;
    if (waits != worker->segment_waits_seen) {
        worker->segment_waits_seen = waits;
        worker->segment_waited_ns = worker->env.now_ns;
        if (worker->segment_wait_began_ns == 0)
            worker->segment_wait_began_ns = worker->env.now_ns;
    } else if (worker->env.now_ns - worker->segment_waited_ns > CHORE_WAIT_NS) {
        worker->segment_wait_began_ns = 0;
    }
    if (worker->segment_wait_began_ns != 0 &&
        worker->env.now_ns - worker->segment_wait_began_ns > CHORE_WAIT_NS)
        logger_limited(worker->env.out, &rate, worker->env.now_ns, LEAT_LOG_WARNING,
                       "appends are waiting for a new segment: check the free space in %s",
                       worker->env.config->data_dir);
}
