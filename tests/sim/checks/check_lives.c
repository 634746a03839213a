/* SPDX-License-Identifier: Apache-2.0
 *
 * Where the checkers meet a node: its boots, its passes and its end.
 */
#include <string.h>

#include "check_private.h"
#include "notes.h"
#include "client_nodes.h"
#include "disaster.h"
#include "expulsion.h"
#include "sleep.h"
#include "stand_ins.h"
#include "starts.h"

#define DRAIN_NS (4 * SIM_S) /* a node takes five before it stops with something in memory only */

static struct leat_uuid disks_met[SIM_HOSTS_MAX][SIM_HOSTS_MAX]; /* by node, of its peers */
static bool stopping_clean[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];     /* and its disk may say so */
/* Booted since the node's memory was lost, though another of its workers may have failed to. */
static bool memory_is_back[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];

const struct node_log *check_log_of(unsigned node, uint32_t log)
{
    const struct node_worker *worker = check_workers[node][log % draw.workers];
    for (uint32_t i = 0; worker && i < worker->logs.count; i++) {
        if (worker->logs.all[i] && worker->logs.all[i]->id == log &&
            !worker->logs.all[i]->stand_in.replica)
            return worker->logs.all[i];
    }
    return NULL;
}

/* ---- disks ---- */

/* PR9: who was met with one disk is not heard with another. */
static void disks_look(const struct node_worker *worker, bool starts)
{
    unsigned node = sim_current->process->host->number; /* a clone has another's id */
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct leat_peer_pin *pin = leat_storage_peer_pin(worker->env.storage, i + 1);
        struct leat_uuid *met = &disks_met[node][i];
        struct leat_uuid now = pin ? pin->node : (struct leat_uuid){{0}};
        if (leat_uuid_equal(met, &now) || cluster.nodes[i].removed)
            continue;
        /* MB10: the disk that log 0 has committed replaces one that was met without the table. */
        const struct leat_node_row *row = roster_row(i);
        bool is_corrected = row && !leat_uuid_is_zero(&now) && leat_uuid_equal(&row->disk, &now);
        if (!starts && !leat_uuid_is_zero(met) && !is_corrected)
            world_fail("PR9", "node %u takes another disk for that of node %u", node + 1, i + 1);
        *met = now;
    }
}

/* MB10: a node whose table pins a peer's disk has no link to another disk under that id. */
static void pins_look(unsigned node, const struct node_worker *worker)
{
    for (unsigned i = 0; i < worker->peers.count; i++) {
        const struct node_peer *peer = &worker->peers.all[i];
        if (!peer->links[0].known || !cluster.nodes[peer->node_id - 1].lost)
            continue;
        const struct leat_node_row *row = peers_row(&worker->peers, peer->node_id);
        const struct leat_peer_pin *pin = leat_storage_peer_pin(worker->env.storage, peer->node_id);
        if (row && pin && !leat_uuid_is_zero(&row->disk) &&
            !leat_uuid_equal(&row->disk, &pin->node))
            world_fail("MB10", "node %u hears node %u on another disk than its table pins",
                       node + 1, peer->node_id);
    }
}

/* ---- the product's calls that are looked at (see wraps.txt) ---- */

/* By id, with NULL for a log that the worker does not have. */
static void logs_list(const struct node_worker *worker, struct node_log *ret_logs[LEDGER_LOGS_MAX])
{
    for (uint32_t id = 0; id <= draw.logs; id++)
        ret_logs[id] = NULL;
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        struct node_log *log = worker->logs.all[i];
        if (log && ledger_follows(log->id) && !log->stand_in.replica)
            ret_logs[log->id] = log;
    }
}

static void logs_look(unsigned node, const struct node_worker *worker)
{
    struct node_log *logs[LEDGER_LOGS_MAX];
    logs_list(worker, logs);
    for (uint32_t id = worker->env.number; id <= draw.logs && !world.failed; id += draw.workers) {
        const struct replica *replica = &check_replicas[node][id];
        if (replica->log && replica->log != logs[id])
            check_names_deleted(node, id);
        if (logs[id] && (!replica->known || replica->deleted))
            check_names_created(node, logs[id]);
        if (logs[id])
            check_log(node, logs[id]);
        if (logs[id] && logs[id]->stand_in.cache)
            stand_ins_check(node, logs[id]->stand_in.cache);
    }
}

unsigned __real_node_pass(struct node_worker *worker);
unsigned __wrap_node_pass(struct node_worker *worker);
unsigned __wrap_node_pass(struct node_worker *worker)
{
    unsigned node = sim_current->process->host->number;
    check_workers[node][worker->env.number] = worker;
    bool gives_up = worker->env.closing || worker->env.is_expelled;
    struct wait_queue waits[WAIT_KINDS];
    if (gives_up)
        memcpy(waits, worker->env.waits, sizeof(waits));
    unsigned work = __real_node_pass(worker);
    check_flush_told(node, worker);
    sleep_check_pass(worker, work);
    if (worker->fatal)
        return work;
    check_links(node, worker);
    check_silence(node, worker);
    if (draw.wipe_ms > 0 && worker->env.number == 0) {
        disks_look(worker, false);
        pins_look(node, worker);
    }
    logs_look(node, worker);
    client_nodes_check(node, worker);
    disaster_check(node, worker);
    notes_check();
    check_overflows(worker);
    check_waiting(worker, gives_up ? waits : NULL);
    expulsion_check(node, worker);
    return work;
}

/* J4, W4, R2: a new life has what the former one told others that it had. */
static void boot_look(unsigned node, unsigned worker, const struct node_log *log)
{
    struct replica *replica = &check_replicas[node][log->id];
    const struct leat_core *core = &log->core;
    if (!core->damaged && !cluster.nodes[node].host.hurt &&
        core->durable_pos < replica->said_durable_pos)
        world_fail("J4", "node %u comes back with log %u durable to %lu and had said %lu", node + 1,
                   log->id, (unsigned long)core->durable_pos,
                   (unsigned long)replica->said_durable_pos);
    if (core->damaged && !cluster.nodes[node].host.hurt)
        world_fail("J4", "node %u comes back with log %u damaged, and nobody hurt its disk",
                   node + 1, log->id);
    bool kept = !cluster.nodes[node].memory_lost || memory_is_back[node][worker];
    if (log->accepts_replicated && replica->known && !kept && !stopping_clean[node][worker] &&
        !core->amnesiac)
        world_fail("W5", "node %u lost its memory of log %u and comes back as intact", node + 1,
                   log->id);
    if (replica->amnesiac && !core->amnesiac)
        world_fail("W5", "node %u was amnesiac of log %u and comes back as intact", node + 1,
                   log->id);
    if (kept && /* only its process died (ADR 0060) */
        !cluster.nodes[node].died_in_pass && !core->damaged &&
        core->memory_pos < replica->said_memory_pos)
        world_fail("W4",
                   "node %u lost its process only and comes back with log %u to %lu, and had "
                   "said %lu",
                   node + 1, log->id, (unsigned long)core->memory_pos,
                   (unsigned long)replica->said_memory_pos);
    if (core->term < replica->granted_term ||
        (replica->granted_term > 0 && core->term == replica->granted_term &&
         core->voted_for != LEAT_CORE_FORGOTTEN &&
         check_host_of(log, core->voted_for) != replica->granted_to))
        world_fail("R3", "node %u comes back in term %u of log %u and had voted in term %u",
                   node + 1, core->term, log->id, replica->granted_term);
    if (replica->said_memory_pos > core->memory_pos)
        replica->said_memory_pos = core->memory_pos;
    replica->log = NULL;
    replica->known = true;
    check_frames_anew(replica, log);
    replica->cuts = core->counters.cuts + core->counters.resets;
    replica->resets = core->counters.resets;
    replica->amnesiac = core->amnesiac;
    replica->damaged = core->damaged;
    replica->role = core->role;
    replica->memory_pos = core->memory_pos;
    replica->durable_pos = core->durable_pos;
    check_words_life(node, log->id, check_replicated(log->id), replica);
}

int __real_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes);
int __wrap_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes);
int __wrap_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes)
{
    unsigned node = sim_current->process->host->number;
    int rc = __real_worker_boot(worker, error, error_bytes);
    if (rc != LEAT_OK) {
        world_trace("node %u does not start: %s", node + 1, error);
        return rc;
    }
    struct node_log *logs[LEDGER_LOGS_MAX];
    logs_list(worker, logs);
    /* A damaged log 0 may have lost a membership change. Only worker 0 can tell. */
    if (!starts_may_run(&cluster.nodes[node], roster.is_on || !logs[0] || logs[0]->core.damaged))
        world_fail("O1", "node %u runs, and its configuration is not what its disk was made for",
                   node + 1);
    if (worker->env.number == 0)
        disks_look(worker, true);
    check_life(node, worker);
    for (uint32_t id = worker->env.number; id <= draw.logs; id += draw.workers) {
        check_names_boot(node, id, logs[id]);
        if (logs[id])
            boot_look(node, worker->env.number, logs[id]);
    }
    stopping_clean[node][worker->env.number] = false;
    memory_is_back[node][worker->env.number] = true;
    if (worker->env.number + 1 == worker->env.config->worker_count) {
        for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++)
            check_memory_majority(i);
        cluster.nodes[node].memory_lost = false;
    }
    return rc;
}

/* All that its logs have is durable. */
int __real_leat_storage_clean_stop(struct leat_storage *storage);
int __wrap_leat_storage_clean_stop(struct leat_storage *storage);
int __wrap_leat_storage_clean_stop(struct leat_storage *storage)
{
    for (unsigned i = 0; i < SIM_HOSTS_MAX * LEAT_WORKERS_MAX; i++) {
        const struct node_worker *worker =
            check_workers[i / LEAT_WORKERS_MAX][i % LEAT_WORKERS_MAX];
        if (!worker || worker->env.storage != storage)
            continue;
        stopping_clean[i / LEAT_WORKERS_MAX][i % LEAT_WORKERS_MAX] = true;
        for (uint32_t l = 0; l < worker->logs.count; l++) {
            const struct node_log *log = worker->logs.all[l];
            if (log && log->core.durable_pos != log->core.memory_pos)
                world_fail("STOP", "node %u stops clean, with some of log %u in memory only",
                           i / LEAT_WORKERS_MAX + 1, log->id);
        }
    }
    return __real_leat_storage_clean_stop(storage);
}

/* Its logs' memory goes before its process ends. */
void __real_worker_shut(struct node_worker *worker);
void __wrap_worker_shut(struct node_worker *worker);
void __wrap_worker_shut(struct node_worker *worker)
{
    unsigned node = sim_current->process->host->number;
    check_node_dying(node);
    check_node_down(node);
    __real_worker_shut(worker);
}

/* ---- what others tell ---- */

/* What it came to have in its last pass it may have told others. */
void check_node_dying(unsigned node)
{
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++) {
        struct replica *replica = &check_replicas[node][i];
        if (!replica->log)
            continue;
        const struct leat_core *core = &replica->log->core;
        replica->amnesiac = core->amnesiac;
        replica->damaged = core->damaged;
        check_log_reached(replica->log);
        if (replica->durable_pos < core->durable_pos)
            replica->durable_pos = core->durable_pos;
        check_held(replica, core);
        if (!replica->log->installing)
            check_commit(node, replica->log); /* clients may have been told */
    }
}

void check_node_down(unsigned node)
{
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++) {
        check_replicas[node][i].log = NULL;
        check_replicas[node][i].role = LEAT_FOLLOWER;
    }
    memset(check_workers[node], 0, sizeof(check_workers[node]));
}

void check_memory_lost(unsigned node)
{
    cluster.nodes[node].memory_lost = true;
    memset(memory_is_back[node], 0, sizeof(memory_is_back[node]));
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++)
        check_memory_majority(i);
}

void check_node_lost(unsigned node)
{
    check_said_forget(node);
    for (unsigned i = 0; i < LEDGER_LOGS_MAX; i++) {
        struct replica *replica = &check_replicas[node][i];
        *replica = (struct replica){.once_durable_pos = replica->once_durable_pos,
                                    .once_memory_pos = replica->once_memory_pos};
    }
}

void check_node_ended(unsigned node, const struct sim_process *process, int result)
{
    const struct sim_node *which = &cluster.nodes[node];
    if (result != LEAT_OK && result == starts_refusal(which))
        return;
    if (process->memory_failed && (result == LEAT_ENOMEM || result == LEAT_ESYSTEM))
        return;
    if (result == LEAT_EFENCED && !process->disk_failed && !process->flush_failed &&
        !process->memory_failed && !which->host.hurt)
        world_fail("B1", "node %u gives up, and no write or flush of it failed", node + 1);
    if (result == LEAT_OK || result == LEAT_EFENCED || result == LEAT_EINUSE ||
        (result == LEAT_EDEADLINE && world.now_ns - process->signaled_ns > DRAIN_NS) ||
        which->host.disk_full || which->host.flush_error_ppm > 0 || which->host.hurt)
        return; /* for what its disk is, it may */
    if (result == LEAT_EDEADLINE)
        world_fail("STOP", "node %u stops early, with something in memory only", node + 1);
    else
        world_fail("START", "node %u does not start: %s", node + 1, leat_error_name(result));
}

void check_disk_failed(struct sim_process *process)
{
    process->disk_failed = true;
}

void check_late_write(const struct sim_open *lock)
{
    const struct sim_open *holder = file_locker(lock);
    if (holder && holder != lock)
        world_fail("V3", "a write of a dead process lands when another has its directory's lock");
}
