/* SPDX-License-Identifier: Apache-2.0
 *
 * See sleep.h. A thread is preempted between its last check for work and its announcement, and
 * between the announcement and its wait. A lost wake-up would only cost time, because every sleep
 * has a deadline. So each sleep that nothing triggered is checked:
 *
 *   WK1  no command and no message of another worker waits
 *   WK2  no client has published a record that had to wake the worker
 *   WK3  no result and no committed record waits for a client
 *   WK4  a worker that wakes before its deadline has nothing to send or write
 *
 * It also checks the rules of bursts (BU1, BU3) and rounds (RD1).
 */
#include "sleep.h"

#include <stdlib.h>

#include "check_private.h"
#include "dataplane/waitset.h"
#include "rounds.h"

#define SOURCES_MAX    (NODE_CLIENTS_MAX + 1u)
#define PASS_NS        2000u
#define PREEMPT_NS     100000u
#define PREEMPT_PPM    100000u
#define EARLY_PPM      200000u
#define EARLY_AFTER_NS (5 * SIM_MS) /* a longer sleep than any worker's that polls or ticks */
#define BURST_WAIT_NS  (200 * SIM_US)
#define HELD_BURSTS    1021u
#define ROUND_LOGS_MAX 32u /* with more, the check would slow every pass */

struct leat_waitset {
    unsigned count;
    int fds[SOURCES_MAX];
};

/* ---- the checks ---- */

static void check_queues(const struct node_worker *worker, unsigned node)
{
    for (unsigned i = 0; i < NODE_COMMAND_QUEUES; i++) {
        if (worker->commands[i].head != worker->commands[i].tail)
            world_fail("WK1", "a worker of node %u sleeps while a command waits", node + 1);
    }
    for (unsigned i = 0; i < LEAT_WORKERS_MAX; i++) {
        const struct handover_queue *inbox = worker->clients.inbox[i];
        if (inbox && inbox->head != inbox->tail)
            world_fail("WK1", "a worker of node %u sleeps on a message of worker %u", node + 1, i);
    }
}

static void check_rings(const struct node_worker *worker, unsigned node)
{
    for (uint32_t i = 0; i < worker->clients.high; i++) {
        const struct node_client *client = &worker->clients.all[i];
        const struct node_rings *rings = client->rings;
        if (!rings || !rings->has_doorbells || client->home != worker->env.number ||
            client->let_go || client->detaching || rings->shared->tail.value == client->taken ||
            rings->shared->tail.value == client->tail_seen)
            continue;
        if (draw.scribble_ms > 0 && rings->ring_bytes == LEAT_RING_BYTES_MIN)
            continue; /* the dishonest client moves its tail without ringing */
        if (client->burst.look_ns != 0 && rings->shared->burst.value != 0)
            continue; /* check_looks() */
        /* Records that the worker has seen wait for room, and not for a doorbell. */
        uint64_t unseen = client->tail_seen > client->taken ? client->tail_seen : client->taken;
        const struct leat_ring_record *record =
            (const void *)(rings->records + (unseen & (rings->ring_bytes - 1)));
        if (record->level == LEAT_LEVEL_REPLICATED || !leat_storage_is_writing(worker->env.storage))
            world_fail("WK2", "a worker of node %u sleeps while a client's record waits", node + 1);
    }
}

/* What the worker has planned to wait, since a client's ring last grew. */
static struct held_burst {
    const struct node_client *client;
    uint64_t tail, look_ns, waits_ns;
} held_bursts[HELD_BURSTS];

static void check_burst(const struct node_worker *worker, const struct node_client *client)
{
    const struct node_rings *rings = client->rings;
    struct held_burst *held = &held_bursts[(uintptr_t)client / sizeof(*client) % HELD_BURSTS];
    uint64_t tail = rings->shared->tail.value, look_ns = client->burst.look_ns;
    if (look_ns == 0 || held->client != client || held->tail != tail)
        *held = (struct held_burst){.client = look_ns != 0 ? client : NULL, .tail = tail};
    if (look_ns == 0 || held->look_ns == look_ns)
        return;
    held->look_ns = look_ns;
    held->waits_ns += look_ns - worker->env.now_ns;
    reached.bursts_held++;
    if (held->waits_ns > BURST_WAIT_NS)
        world_fail("BU1", "a burst that has stopped waits for %lu us",
                   (unsigned long)held->waits_ns / 1000);
}

static bool client_is_honest(const struct node_worker *worker, const struct node_client *client)
{
    return client->rings && client->home == worker->env.number && !client->let_go &&
           !client->detaching &&
           (draw.scribble_ms == 0 || client->rings->ring_bytes != LEAT_RING_BYTES_MIN);
}

static void check_looks(const struct node_worker *worker, uint64_t until_ns)
{
    for (uint32_t i = 0; i < worker->clients.high; i++) {
        const struct node_client *client = &worker->clients.all[i];
        if (!client_is_honest(worker, client))
            continue;
        uint64_t look_ns = client->burst.look_ns;
        if (look_ns != 0 && until_ns > look_ns)
            world_fail("BU1", "a worker sleeps beyond its next look at a burst");
        if (look_ns != 0 && client->rings->shared->burst.value != client->burst.word)
            world_fail("BU4", "a worker goes to sleep on a burst that has ended");
        if (look_ns == 0 && (client->rings->answers->worker_sleeps.value & LEAT_RING_TICKET_HOLDS))
            world_fail("BU3", "a worker that holds no burst excuses one from its doorbell");
    }
}

static void check_holds(const struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->clients.high; i++) {
        if (client_is_honest(worker, &worker->clients.all[i]))
            check_burst(worker, &worker->clients.all[i]);
    }
    for (uint32_t i = 0; i < worker->logs.count && worker->logs.count <= ROUND_LOGS_MAX; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (!log || log->round.write_ns == 0)
            continue;
        reached.writes_delayed++;
        if (!log->active || log->round.write_ns - worker->env.now_ns > ROUND_WAIT_NS)
            world_fail("RD1", "a write of log %u waits too long for its round", log->id);
    }
}

static uint64_t output_count(const struct node_worker *worker)
{
    return leat_port_counters(worker->env.port)->tx_packets +
           leat_storage_counters(worker->env.storage)->submits;
}

void sleep_check_pass(const struct node_worker *worker, unsigned work)
{
    struct sim_thread *thread = sim_current;
    if (worker->env.now_ns < thread->sleep.quiet_until_ns && !worker->fatal &&
        (work > 0 || output_count(worker) != thread->sleep.output_count))
        world_fail("WK4", "a worker of node %u has work %lu us before its deadline",
                   thread->process->host->number + 1,
                   (unsigned long)(thread->sleep.quiet_until_ns - worker->env.now_ns) / 1000);
    if (!worker->fatal)
        check_holds(worker);
    thread->sleep.quiet_until_ns = 0;
    thread->sleep.worker = worker;
}

/* A spinning worker sees a link's timer at once. The logs' timers matter only where rates are
 * compared, and its others are far longer than a pass. */
uint64_t sleep_idle_ns(const struct leat_idle *idle)
{
    const struct node_worker *worker = sim_current->sleep.worker;
    if (idle->strategy != LEAT_IDLE_SPIN || !worker)
        return idle->longest_ns;
    uint64_t due_ns = worker->peers.transport.due_ns, now_ns = worker->env.now_ns;
    if (draw.counts_sickness != 0 && worker->logs.due_next_ns < due_ns)
        due_ns = worker->logs.due_next_ns;
    if (due_ns >= now_ns + idle->longest_ns)
        return idle->longest_ns;
    return due_ns > now_ns + PASS_NS ? due_ns - now_ns : PASS_NS;
}

/* ---- preemption ---- */

void sleep_preempt(uint32_t ppm)
{
    if (world_chance(STREAM_SLEEP, ppm))
        thread_sleep(world_exponential(STREAM_SLEEP, PREEMPT_NS));
}

/* ---- dataplane/idle.h ---- */

bool leat_idle_blocks(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                      uint64_t expected_until_ns, bool may_spin)
{
    (void)expected_until_ns, (void)may_spin;
    if (work_count > 0)
        idle->worked_ns = now_ns;
    sim_current->works = true;
    if (work_count > 0 || !sim_current->sleep.has_waited)
        thread_sleep(PASS_NS);
    sim_current->sleep.has_waited = false;
    if (work_count == 0)
        sleep_preempt(PREEMPT_PPM);
    return work_count == 0;
}

/* ---- dataplane/waitset.h: eventfds; the port and the disk know their threads ---- */

int leat_waitset_open(struct leat_waitset **ret_set)
{
    *ret_set = calloc(1, sizeof(**ret_set));
    return *ret_set ? LEAT_OK : LEAT_ENOMEM;
}

void leat_waitset_close(struct leat_waitset *set)
{
    free(set);
}

int leat_waitset_add(struct leat_waitset *set, int fd, enum leat_wait_trigger trigger)
{
    if (trigger == LEAT_WAIT_READABLE)
        return LEAT_OK;
    LEAT_ASSERT(set->count < SOURCES_MAX && open_of(fd));
    set->fds[set->count++] = fd;
    return LEAT_OK;
}

void leat_waitset_remove(struct leat_waitset *set, int fd)
{
    for (unsigned i = 0; i < set->count; i++) {
        if (set->fds[i] == fd)
            set->fds[i] = set->fds[--set->count];
    }
}

void sleep_trigger(struct sim_thread *thread)
{
    if (!thread)
        return;
    thread->sleep.is_triggered = true;
    thread_wake_poller(thread);
}

static bool waitset_take(const struct leat_waitset *set)
{
    bool triggered = sim_current->sleep.is_triggered || disk_has_completions(sim_current);
    sim_current->sleep.is_triggered = false;
    for (unsigned i = 0; i < set->count; i++) {
        struct sim_open *open = open_of(set->fds[i]);
        triggered |= open->count > 0;
        open->count = 0;
        open->poller = sim_current;
    }
    return triggered;
}

void leat_waitset_wait(struct leat_waitset *set, uint64_t now_ns, uint64_t until_ns)
{
    struct sim_thread *thread = sim_current;
    const struct node_worker *worker = thread->sleep.worker;
    check_looks(worker, until_ns);
    sleep_preempt(PREEMPT_PPM);
    uint64_t host_ns = host_monotonic_ns(thread->process->host);
    uint64_t sleep_ns = until_ns > host_ns ? until_ns - host_ns : 0;
    bool early = until_ns - now_ns > EARLY_AFTER_NS && world_chance(STREAM_SLEEP, EARLY_PPM);
    bool triggered = waitset_take(set);
    if (!triggered) {
        thread_poll_wait(world.now_ns +
                         (early ? world_draw(STREAM_SLEEP, sleep_ns + 1) : sleep_ns));
        triggered = waitset_take(set);
    }
    thread->sleep.has_waited = !triggered && sleep_ns >= PASS_NS;
    if (triggered)
        return;
    check_queues(worker, thread->process->host->number);
    /* A paced worker reads the rings when its pause ends. */
    if (until_ns > worker->clients.paced_until_ns ||
        until_ns > now_ns + worker->env.config->pace_ns)
        check_rings(worker, thread->process->host->number);
    if (early && !thread->process->signaled) {
        thread->sleep.quiet_until_ns = until_ns;
        thread->sleep.output_count = output_count(worker);
    }
}
