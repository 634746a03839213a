/* SPDX-License-Identifier: Apache-2.0
 *
 * Which logs a worker has, and which of them a pass goes over. A log is woken by whatever touches
 * it (a packet, a completion, a client, a command) and stays active while it has something to do;
 * then it sleeps until its core's deadline. So a pass costs what is busy, not what exists.
 *
 * Deadlines lie in one array that is read through when the lowest may have come: a thousand words,
 * a few times per election timeout and log. Worker's thread. Tests: tests/system/.
 */
#include <string.h>

#include "base/assert.h"
#include "worker.h"

#define REST_BYTES_MIN   16384u /* on their way to disks; for less a worker keeps looking */
#define REST_NS_PER_BYTE 4u
#define REST_NS_MIN      100000u
#define REST_NS_MAX      1000000u
#define REST_MEMORY_NS   1000000000u /* after a replicated append rests are short for so long */

/* ---- by id: open addressing, index + 1 or 0 ---- */

static uint32_t place_of(uint32_t log_id)
{
    return (log_id * 0x9e3779b1u >> 16) & (NODE_PLACES - 1);
}

static uint32_t place_find(const struct node_worker *worker, uint32_t log_id)
{
    uint32_t place = place_of(log_id);
    while (worker->places[place] != 0 && worker->logs[worker->places[place] - 1]->id != log_id)
        place = (place + 1) & (NODE_PLACES - 1);
    return place;
}

struct node_log *worker_log(const struct node_worker *worker, uint32_t log_id)
{
    uint16_t index = worker->places[place_find(worker, log_id)];
    return index ? worker->logs[index - 1] : NULL;
}

void worker_add_log(struct node_worker *worker, struct node_log *log)
{
    LEAT_ASSERT(log->index < NODE_LOGS_MAX && !worker->logs[log->index]);
    LEAT_ASSERT(!worker_log(worker, log->id));
    worker->logs[log->index] = log;
    worker->places[place_find(worker, log->id)] = (uint16_t)(log->index + 1);
    if (log->index >= worker->log_count)
        worker->log_count = log->index + 1;
    worker->due_ns[log->index] = UINT64_MAX;
    worker->led_changed = true; /* peers may have named it in their sets already */
    worker_wake(log);
}

void worker_remove_log(struct node_worker *worker, struct node_log *log)
{
    LEAT_ASSERT(worker->logs[log->index] == log);
    memset(worker->places, 0, sizeof(worker->places));
    worker->logs[log->index] = NULL;
    for (uint32_t i = 0; i < worker->log_count; i++) {
        if (worker->logs[i])
            worker->places[place_find(worker, worker->logs[i]->id)] = (uint16_t)(i + 1);
    }
    worker->due_ns[log->index] = UINT64_MAX;
    for (uint32_t i = 0; i < worker->active_count; i++) {
        if (worker->active[i] == log)
            worker->active[i] = worker->active[--worker->active_count];
    }
    if (!log->active)
        worker->awaited_bytes -= log->awaited_bytes;
    log->awaited_bytes = 0;
    log->active = false;
}

/* ---- what a pass goes over ---- */

/* What clients wait for to be durable: on a majority's disks where the log leads, else on its own.
 */
static uint64_t log_awaited_bytes(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t durable = core->role == LEAT_LEADER ? core->commit_d : core->durable_pos;
    return log->durable_wanted > durable ? log->durable_wanted - durable : 0;
}

/* Not where somebody waits for memory only, for whom a sleep is long; nor one of several workers,
 * which bring each other what clients wait for. */
uint64_t worker_rest_ns(const struct node_worker *worker)
{
    if (worker->awaited_bytes < REST_BYTES_MIN || worker->active_count > 0 ||
        worker->config->worker_count > 1 || worker_awaits_memory(worker) || worker->clients_answer)
        return 0;
    if (worker->now_ns - worker->memory_ns < REST_MEMORY_NS)
        return REST_NS_MIN;
    uint64_t rest_ns = worker->awaited_bytes * REST_NS_PER_BYTE;
    if (rest_ns > REST_NS_MAX)
        rest_ns = REST_NS_MAX;
    if (rest_ns > worker->config->heartbeat_ns / 4)
        rest_ns = worker->config->heartbeat_ns / 4;
    return rest_ns > REST_NS_MIN ? rest_ns : REST_NS_MIN;
}

/* Sessions that nobody uses end, and what is too old goes. */
static bool log_looks_after_itself(const struct node_log *log)
{
    return log->core.role == LEAT_LEADER &&
           (log->tail->count > 0 || log->retention_bytes > 0 || log->retention_ns > 0);
}

void worker_put_to_sleep(struct node_log *log, uint64_t due_ns)
{
    struct node_worker *worker = log->worker;
    LEAT_DASSERT(log->active && worker->due_ns[log->index] == UINT64_MAX);
    log->active = false;
    log->awaited_bytes = log_awaited_bytes(log);
    worker->awaited_bytes += log->awaited_bytes;
    if (log_looks_after_itself(log) && due_ns > worker->now_ns + NODE_LOOK_NS)
        due_ns = worker->now_ns + NODE_LOOK_NS;
    worker->due_ns[log->index] = due_ns;
    worker->sleepers[log->index].known = false;
    if (due_ns < worker->due_next_ns)
        worker->due_next_ns = due_ns;
}

void worker_wake(struct node_log *log)
{
    struct node_worker *worker = log->worker;
    if (log->active)
        return;
    LEAT_ASSERT(worker->active_count < NODE_LOGS_MAX);
    LEAT_DASSERT(worker->awaited_bytes >= log->awaited_bytes);
    if (worker->spoken_ns > log->core.now_ns)
        heartbeat_catch_up(log);
    log->active = true;
    worker->awaited_bytes -= log->awaited_bytes;
    worker->active[worker->active_count++] = log;
    worker->due_ns[log->index] = UINT64_MAX;
    log->needed_from = log_needed_from(log);
    log->append_limit = forward_share(log, true);
}

static struct node_sleeper log_sleeper(const struct node_log *log)
{
    struct node_worker *worker = log->worker;
    const struct leat_core *core = &log->core;
    if (!leat_core_rests(core) || log_looks_after_itself(log))
        return (struct node_sleeper){.known = true};
    if (core->role == LEAT_LEADER)
        return (struct node_sleeper){.known = true,
                                     .leads = true,
                                     .log_id = log->id,
                                     .wait_ns = worker->config->election_max_ns};
    uint64_t wait_ns = core->election_deadline_ns - core->leader_heard_ns;
    uint64_t least_ns = worker->config->election_min_ns, most_ns = worker->config->election_max_ns;
    if (wait_ns > most_ns) /* an excuse or patience counts once; and each keeps a time of its own */
        wait_ns = least_ns + wait_ns % (most_ns - least_ns + 1);
    return (struct node_sleeper){
        .known = true,
        .leader = peers_link(worker, worker->peer_of_member[core->leader], log->id),
        .wait_ns = wait_ns};
}

/* How long the log may sleep on by what was heard meanwhile; 0: it has more to do than to listen.
 * The log itself is looked at once: a thousand that sleep are in no cache. */
static uint64_t sleeps_until_ns(struct node_worker *worker, uint32_t index)
{
    struct node_sleeper *sleeper = &worker->sleepers[index];
    if (!sleeper->known)
        *sleeper = log_sleeper(worker->logs[index]);
    if (sleeper->leader)
        return sleeper->leader->agreed ? sleeper->leader->agreed_ns + sleeper->wait_ns : 0;
    if (!sleeper->leads)
        return 0;
    uint64_t heard_ns = worker->now_ns;
    for (unsigned i = 0; i < worker->peer_count; i++) {
        uint64_t answered_ns = peers_link(worker, i, sleeper->log_id)->answered_ns;
        heard_ns = answered_ns < heard_ns ? answered_ns : heard_ns;
    }
    return heard_ns + sleeper->wait_ns;
}

void worker_wake_due(struct node_worker *worker)
{
    uint64_t next_ns = UINT64_MAX;
    if (worker->now_ns < worker->due_next_ns)
        return;
    for (uint32_t i = 0; i < worker->log_count; i++) {
        if (worker->due_ns[i] <= worker->now_ns) {
            uint64_t due_ns = sleeps_until_ns(worker, i);
            worker->due_ns[i] = due_ns > worker->now_ns ? due_ns : UINT64_MAX;
            if (due_ns <= worker->now_ns)
                worker_wake(worker->logs[i]);
        }
        if (worker->due_ns[i] < next_ns)
            next_ns = worker->due_ns[i];
    }
    worker->due_next_ns = next_ns;
}

/* ---- catch-up buffers ---- */

uint8_t *worker_catchup_take(struct node_worker *worker)
{
    uint32_t free_bits = ~worker->catchup_used & ((1u << NODE_CATCHUPS_MAX) - 1);
    if (free_bits == 0)
        return NULL;
    unsigned i = (unsigned)__builtin_ctz(free_bits);
    worker->catchup_used |= 1u << i;
    return worker->catchup + (size_t)i * NODE_CATCHUP_BYTES;
}

void worker_catchup_give(struct node_worker *worker, uint8_t *buffer)
{
    size_t i = (size_t)(buffer - worker->catchup) / NODE_CATCHUP_BYTES;
    LEAT_ASSERT(i < NODE_CATCHUPS_MAX && (worker->catchup_used & 1u << i));
    worker->catchup_used &= ~(1u << i);
}
