/* SPDX-License-Identifier: Apache-2.0
 *
 * See sleep.h. Worker's thread. Tests: tests/system/clients/test_block.py, tests/sim/ (rules WK1 to
 * WK4).
 */
#include "sleep.h"

#include <sys/eventfd.h>
#include <unistd.h>

#define SLEEP_PORT_FDS_MAX  16u
#define SLEEP_POLL_NS       50000u   /* the shortest sleep while a source cannot wake the worker */
#define SLEEP_POLL_MAX_NS   4000000u /* and the longest */
#define SLEEP_TICK_NS       1000000u /* while a request with a retry timer is in flight */
#define SLEEP_MAX_NS        100000000u /* warnings about disk space have no deadline of their own */
#define SLEEP_AWAITED_BYTES 1024u

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- open and close ---- */

int sleep_open(struct node_sleep *sleep, struct node_worker *worker, struct leat_idle *idle)
{
    int fds[SLEEP_PORT_FDS_MAX + 1];
    struct node_env *env = &worker->env;
    sleep->worker = worker;
    sleep->idle = idle;
    int rc = leat_waitset_open(&env->waitset);
    if (rc != LEAT_OK)
        return rc;
    sleep->bell.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (sleep->bell.fd < 0)
        return LEAT_ESYSTEM;
    sleep->bell.state = &sleep->bell_state;
    for (unsigned i = 0; i < NODE_COMMAND_QUEUES; i++)
        worker->commands[i].bell = sleep->bell;
    rc = leat_waitset_add(env->waitset, sleep->bell.fd, LEAT_WAIT_WRITTEN);
    unsigned count = leat_port_wait_fds(env->port, fds, SLEEP_PORT_FDS_MAX);
    fds[count++] = leat_storage_wait_fd(env->storage);
    for (unsigned i = 0; i < count && rc == LEAT_OK; i++)
        rc = leat_waitset_add(env->waitset, fds[i], LEAT_WAIT_READABLE);
    return rc;
}

void sleep_close(struct node_sleep *sleep)
{
    if (sleep->bell.state)
        close(sleep->bell.fd);
    if (sleep->worker)
        leat_waitset_close(sleep->worker->env.waitset);
}

/* ---- waking other threads ---- */

static void sleep_wake_background(const struct node_sleep *sleep)
{
    for (unsigned i = 0; i < NODE_BACKGROUND_THREADS; i++)
        leat_doorbell_ring(&sleep->background[i].bell);
}

static void sleep_wake_workers(struct node_sleep *sleep)
{
    const struct node_worker *worker = sleep->worker;
    const struct leat_port_counters *port = leat_port_counters(worker->env.port);
    uint64_t handovers = port->rx_handed_over + port->tx_handed_over + worker->txns.queued;
    for (uint32_t i = 0; i < worker->env.config->worker_count; i++) {
        if (!sleep->others[i])
            continue;
        uint32_t tail =
            atomic_load_explicit(&worker->clients.outbox[i]->tail, memory_order_relaxed);
        if (tail != sleep->outbox_tails[i] || handovers != sleep->port_handovers)
            leat_doorbell_ring(sleep->others[i]);
        sleep->outbox_tails[i] = tail;
    }
    sleep->port_handovers = handovers;
}

/* ---- how long to sleep (WK4) ---- */

/* These have retry timers of many milliseconds. A tick serves them all. */
static bool sleep_has_requests(const struct node_worker *worker)
{
    for (unsigned kind = 0; kind < WAIT_KINDS; kind++) {
        if (worker->env.waits[kind].first)
            return true;
    }
    const struct node_repair *repair = &worker->logs.repair;
    bool repairs = repair->count > 0 && repair->pause_until_ns != UINT64_MAX;
    return repairs || worker->logs.fetch.count > 0 || worker->deletion || worker->cache_deletion ||
           worker->cuts.is_busy || worker->env.draining;
}

/* A source that cannot wake the worker is polled, less often the longer nothing has happened. */
static uint64_t sleep_poll_ns(const struct node_sleep *sleep)
{
    const struct node_env *env = &sleep->worker->env;
    uint64_t poll_ns = earlier((env->now_ns - sleep->idle->worked_ns) / 8,
                               earlier(SLEEP_POLL_MAX_NS, env->config->heartbeat_ns / 4));
    return poll_ns > SLEEP_POLL_NS ? poll_ns : SLEEP_POLL_NS;
}

static uint64_t sleep_deadline_ns(const struct node_sleep *sleep)
{
    const struct node_worker *worker = sleep->worker;
    const struct node_env *env = &worker->env;
    enum clients_need need = doorbells_need(&worker->clients);
    /* A pass that is half an election timeout late counts as a stall. */
    uint64_t longest_ns = earlier(SLEEP_MAX_NS, env->config->election_min_ns / 4);
    if (need == CLIENTS_NEED_POLLING || worker->logs.active_count > 0 ||
        !leat_port_wakes(env->port))
        longest_ns = earlier(longest_ns, sleep_poll_ns(sleep));
    if (need == CLIENTS_NEED_TICKS || sleep_has_requests(worker))
        longest_ns = earlier(longest_ns, SLEEP_TICK_NS);
    uint64_t until_ns = earlier(env->now_ns + longest_ns, worker->logs.due_next_ns);
    until_ns = earlier(until_ns, earlier(worker->logs.walks.due_ns, worker->peers.probe_due_ns));
    if (worker->requests.admin)
        until_ns = earlier(until_ns, worker->requests.admin->plan_due_ns);
    if (worker->logs.pages.sweep_left > 0)
        return env->now_ns;
    if (worker->logs.pages.watched_count > 0)
        until_ns = earlier(until_ns, worker->logs.pages.sweep_ns);
    /* Wake in time to look at the bursts that are held (BU1). */
    if (worker->clients.burst_look_ns != 0)
        until_ns = earlier(until_ns, worker->clients.burst_look_ns);
    until_ns = earlier(until_ns, worker->peers.transport.due_ns);
    until_ns = earlier(until_ns, links_deadline_ns(&worker->logs));
    return earlier(until_ns, leat_storage_deadline_ns(env->storage));
}

/* Many durable appends wait for disks, and nobody for memory. A spin would gain them little. */
static bool sleep_awaits_disks(const struct node_worker *worker)
{
    return worker->logs.awaited_bytes >= SLEEP_AWAITED_BYTES && worker->logs.active_count == 0 &&
           !worker_awaits_memory(&worker->env);
}

/* ---- sleeping ---- */

static void sleep_wait(struct node_sleep *sleep, uint64_t until_ns, bool writing)
{
    struct node_worker *worker = sleep->worker;
    bool port_wakes = !writing || worker->logs.led_count > 0; /* a leader needs the acks */
    if (!leat_doorbell_sleep_begin(&sleep->bell))
        return;
    if (leat_port_sleep_begin(worker->env.port, port_wakes)) {
        if (worker->env.now_ns < worker->clients.paced_until_ns) { /* no client wakes it */
            worker->sleeps++;
            leat_waitset_wait(worker->env.waitset, worker->env.now_ns,
                              earlier(until_ns, worker->clients.paced_until_ns));
        } else if (doorbells_sleep_begin(&worker->clients, !writing)) {
            worker->sleeps++;
            leat_waitset_wait(worker->env.waitset, worker->env.now_ns, until_ns);
            doorbells_sleep_end(&worker->clients);
        }
        leat_port_sleep_end(worker->env.port, port_wakes);
    }
    (void)leat_doorbell_sleep_end(&sleep->bell);
}

void sleep_after_pass(struct node_sleep *sleep, unsigned work)
{
    struct node_worker *worker = sleep->worker;
    uint64_t now_ns = worker->env.now_ns;
    if (worker->env.config->worker_count > 1)
        sleep_wake_workers(sleep);
    if (work > 0)
        sleep_wake_background(sleep);
    bool awaits_disks = work == 0 && sleep_awaits_disks(worker);
    bool spins = worker->env.config->pace_ns == 0;
    if (!leat_idle_blocks(sleep->idle, now_ns, work, spins ? worker->env.expect_ns : 0,
                          spins && !awaits_disks))
        return;
    /* A durable append that arrives during a journal write waits for that write anyway. The worker
     * sleeps until the write completes, and takes all such appends in one pass. */
    bool writing = awaits_disks && leat_storage_is_writing(worker->env.storage);
    uint64_t until_ns = sleep_deadline_ns(sleep);
    if (writing)
        until_ns = earlier(until_ns, now_ns + SLEEP_TICK_NS);
    if (until_ns > now_ns)
        sleep_wait(sleep, until_ns, writing);
}
