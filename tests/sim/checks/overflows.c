/* SPDX-License-Identifier: Apache-2.0
 *
 * Counts how often a worker's bounded tables are full. tools/gates.py requires of the simulator
 * with small tables that each of them was. check_txn.c counts the bars that give way to a floor.
 */
#include "check_private.h"
#include "network.h"
#include "traffic.h"

static bool reassembly_is_full(const struct client_table *clients)
{
    unsigned used = 0;
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++)
        used += clients->reassembly.all[i].total_bytes != 0;
    return used == NODE_REASSEMBLY_MAX;
}

/* Each packet that the port retains belongs to a record that is still arriving. */
static void retained_look(const struct node_worker *worker)
{
    unsigned used = 0;
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        const struct node_reassembly *record = &worker->clients.reassembly.all[i];
        used += record->total_bytes != 0 ? record->retained : 0;
        reached.full_pieces += record->scatter.count == NODE_PIECES_MAX;
    }
    if (used != port_retained_count(worker->env.port))
        world_fail("RETAINED", "node %u retains %u packets, and its records use %u",
                   worker->env.config->node_id, port_retained_count(worker->env.port), used);
}

static void log_look(const struct node_log *log)
{
    reached.full_rows += log->committed.parts->count == LEAT_PARTS_MAX;
    reached.full_sessions += log->committed.sessions->count == LEAT_SESSIONS_MAX;
    reached.full_intervals += log->assembler.count == NODE_INTERVALS_MAX;
}

static void share_look(const struct node_env *env, const struct node_wait *wait)
{
    const struct node_command *command = wait->command;
    uint32_t own = 0;
    if (!command->user || command->user->operates)
        return;
    for (const struct node_wait *other = wait; other; other = other->next)
        own += other->command->user && other->command->uid == command->uid;
    if (2 * own > wait->row->places)
        world_fail("WAITING", "user %u holds %u of node %u's %u places of kind %u", command->uid,
                   own, env->config->node_id, wait->row->places, wait->row->kind);
}

void check_waiting(const struct node_worker *worker, const struct wait_queue *before)
{
    const struct node_env *env = &worker->env;
    for (enum wait_kind kind = 0; kind < WAIT_KINDS; kind++) {
        uint32_t kept = 0;
        WAITS_EACH (wait, env, kind) {
            share_look(env, wait);
            kept += before && wait->request <= before[kind].request;
        }
        /* A pass ends one of the commands that wait for a copy. */
        if (kept > 0 && (kind != WAIT_COPY || kept == before[kind].count))
            world_fail("WAITING", "node %u %s, and a command of kind %u still waits",
                       env->config->node_id, env->closing ? "closes" : "is expelled", kind);
    }
}

void check_overflows(struct node_worker *worker)
{
    const struct txn_counters txn = worker->txns.counters;
    worker->txns.counters = (struct txn_counters){0};
    reached.txn_relayed += txn.notes_relayed;
    const struct wait_queue *waits = worker->env.waits;
    reached.waiting_changes += waits[WAIT_CHANGE].count;
    reached.waiting_tails += waits[WAIT_TAIL].count;
    reached.waiting_operations += waits[WAIT_OPERATION].count;
    reached.waiting_figures += waits[WAIT_FIGURES].count;
    reached.waiting_fetches += waits[WAIT_FETCH].count;
    reached.waiting_cuts += waits[WAIT_CUT].count;
    reached.waiting_for_copies += waits[WAIT_COPY].count;
    retained_look(worker);
    check_transport(worker->env.config->node_id - 1, worker);
    if (LEAT_TABLE_SIZE(true, false))
        return;
    reached.full_memos += txn.memos_evicted;
    reached.full_note_queue += txn.notes_dropped;
    reached.full_questions += txn.questions_dropped;
    reached.full_drains += txn.drains_delayed;
    reached.full_tails += waits[WAIT_TAIL].count == NODE_TAILS_MAX;
    reached.full_operations += waits[WAIT_OPERATION].count == NODE_OPERATIONS_MAX;
    reached.full_parking += waits[WAIT_COPY].count == NODE_PARKED_MAX;
    reached.full_catchups += __builtin_popcount(worker->logs.catchup_used) == NODE_CATCHUPS_MAX;
    reached.full_reassembly += reassembly_is_full(&worker->clients);
    reached.full_admin += waits[WAIT_CHANGE].count == NODE_ADMIN_REQUESTS;
    for (uint32_t i = 0; i < worker->env.config->worker_count; i++)
        reached.full_handover += worker->clients.handed[i] == HANDOVER_RECORDS_MAX;
    for (uint32_t i = 0; i < worker->logs.active_count; i++)
        log_look(worker->logs.active[i]);
}
