/* SPDX-License-Identifier: Apache-2.0
 *
 * Logs that come and go while the node serves. The lifecycle thread has made a log's memory and
 * arena; here it is given its files and begins to serve, or it ends:
 *
 *   CREATE  storage makes the files (its helper writes them) -> CREATED -> the core begins at the
 *           genesis frame -> the command is done
 *   DELETE  its clients' appends end, it is found no more -> no packet and no read refers to its
 *           arena -> storage forgets it -> DELETED -> the command is done
 *
 * Worker's thread. Tests: tests/system/clients/test_logs.py.
 */
#include <string.h>

#include "arena_history.h"
#include "base/assert.h"
#include "worker.h"

/* ---- creating ---- */

static void life_serve(struct node_worker *worker, struct node_command *command,
                       uint64_t genesis_end)
{
    const struct leat_catalogue_row *row = &command->change.row;
    struct node_log *log = command->log;
    log_configure(log, command);
    log_begin_created(worker, log, genesis_end, command->placement);
    log_tell_history(log, command->history);
    if (log->core.request < worker->cache_request) /* TC6 */
        log->core.request = worker->cache_request;
    if (stand_in_is_behind(log))
        mirrors_mark_copying(log);
    logger_line(worker->env.out, LEAT_LOG_INFO, "log %u (%s): created on worker %u%s", row->log_id,
                row->name, worker->env.number,
                log_is_cache(log)                    ? ", as a tail cache"
                : log->core.name == LEAT_NAME_MIRROR ? ", as a mirror"
                                                     : "");
}

int life_create(struct node_worker *worker, struct node_command *command)
{
    const struct leat_catalogue_row *row = &command->change.row;
    struct node_log *log = command->log;
    struct leat_storage_create create = {
        .log = {.log_id = row->log_id,
                .generation = row->generation,
                .entry_bytes_max = row->entry_bytes_max,
                .segment_bytes = row->segment_bytes,
                .arena_bytes = row->arena_bytes,
                .is_sparse = log->pages.is_sparse,
                .service_flag = log->service_flag,
                .accepts_replicated = log->accepts_replicated},
        .arena_bytes = log->arena.bytes,
        .arena = log->arena.header->arena,
        .boot = log->arena.header->boot,
    };
    if (log->stand_in.genesis_end != 0) { /* it was set aside */
        life_serve(worker, command, log->stand_in.genesis_end);
        return LEAT_OK;
    }
    if (log->stand_in.replica && !(log->stand_in.replica->stand_in.is_wanted &&
                                   caches_vacate(worker, log->stand_in.replica)))
        return LEAT_EAGAIN;
    if (command->founding) {
        worker->peers.probe_due_ns = 0; /* the peers follow the node table first (MB10) */
        create.name = placement_name(command->placement, worker->env.config->node_id);
        create.founder_count = command->founding->founder_count;
        memcpy(create.founders, command->founding->founders, sizeof(create.founders));
    }
    if (log_is_cache(log)) {
        int extent = leat_storage_lend(worker->env.storage, &create, &log->index);
        if (extent > 0)
            life_serve(worker, command, (uint64_t)extent);
        return extent > 0 ? LEAT_OK : extent;
    }
    unsigned place = 0;
    while (place < NODE_LIFE_COMMANDS && worker->creations[place])
        place++;
    if (place == NODE_LIFE_COMMANDS)
        return LEAT_EAGAIN;
    int rc = leat_storage_log_create(worker->env.storage, &create, &log->index);
    if (rc != LEAT_OK)
        return rc;
    worker->creations[place] = command;
    return NODE_COMMAND_LATER;
}

void life_created(struct node_worker *worker, const struct leat_storage_event *event)
{
    unsigned place = 0;
    while (place < NODE_LIFE_COMMANDS &&
           !(worker->creations[place] && worker->creations[place]->log->index == event->log_index))
        place++;
    LEAT_ASSERT(place < NODE_LIFE_COMMANDS);
    struct node_command *command = worker->creations[place];
    worker->creations[place] = NULL;
    worker->files_since_ns = 0;
    command->error = (int32_t)event->result;
    if (event->result == LEAT_OK && atomic_exchange(&command->log->stand_in.is_claimed, true))
        command->log->stand_in.genesis_end = event->sequence; /* TC9 */
    else if (event->result == LEAT_OK)
        life_serve(worker, command, event->sequence);
    atomic_store_explicit(&command->done, true, memory_order_release);
}

/* ---- deleting ---- */

#define LIFE_RETURN_NS 10000000000u /* for the clients of the node's last incarnation */

static bool life_may_drop(struct node_worker *worker, struct node_log *log,
                          const struct node_command *command)
{
    uint64_t unused_ns = atomic_load_explicit(&log->group.unused_ns, memory_order_relaxed);
    uint64_t age_ns = worker->env.now_ns - worker->started_ns;
    if (!log_is_cache(log) && age_ns < LIFE_RETURN_NS &&
        age_ns < worker->env.config->placement.mirror_idle_ns)
        return false;
    if (command->converts)
        return !log->stand_in.is_wanted && caches_vacate(worker, log);
    return log->core.name == LEAT_NAME_MIRROR && log->core.name_wanted == LEAT_NAME_MIRROR &&
           log->core.role != LEAT_LEADER &&
           (command->evicts ? unused_ns != 0
                            : log_is_unused(unused_ns, worker->env.now_ns, worker->env.config)) &&
           !clients_have_appended(&worker->clients, log);
}

int life_delete(struct node_worker *worker, struct node_command *command)
{
    struct node_log *log = worker_log(&worker->logs, command->log_id);
    if (!log)
        return LEAT_ENOLOG;
    struct node_command **deletion =
        log_is_cache(log) ? &worker->cache_deletion : &worker->deletion;
    if (*deletion ||
        (command->kind == NODE_COMMAND_MIRROR_DELETE && !life_may_drop(worker, log, command)))
        return LEAT_EAGAIN;
    clients_drop_log(&worker->clients, log);
    /* A client of an earlier incarnation may still map an unused copy. It must ask for a new one.
     */
    uint32_t lives_on = command->kind == NODE_COMMAND_MIRROR_DELETE ? LEAT_ARENA_REPLACED : 0;
    if (!command->converts)
        __atomic_fetch_or(&log->arena.header->flags, LEAT_ARENA_DELETED | lives_on,
                          __ATOMIC_RELEASE);
    /* whoever watches is woken: nobody leads it */
    node_arena_leadership(&log->arena, log->core.term, 0, LEAT_ARENA_FOLLOWER);
    log_wake_readers(log);
    log_assembler_clear(log);
    log_send_clear(log);
    leat_port_recall(worker->env.port, log->index, UINT64_MAX);
    worker_remove_log(&worker->logs, log);
    worker->logs.led_changed = true;
    stand_in_note_end(log);
    if (log_is_cache(log) && worker->cache_request < log->core.request)
        worker->cache_request = log->core.request;
    if (log->stand_in.replica) {
        stand_in_end(log);
        mirrors_mark_copying(log->stand_in.replica);
    }
    *deletion = command;
    command->log = log;
    logger_line(worker->env.out, LEAT_LOG_INFO, "log %u: %s", log->id,
                command->kind == NODE_COMMAND_MIRROR_DELETE ? "this node's unused copy is deleted"
                                                            : "deleted");
    return NODE_COMMAND_LATER;
}

/* A read that its catch-up still had in flight. */
void life_read_done(struct node_worker *worker, const struct leat_storage_event *event)
{
    const struct node_command *deletion = worker->deletion;
    if (!deletion || deletion->log->index != event->log_index)
        deletion = worker->cache_deletion;
    LEAT_ASSERT(deletion && deletion->log->index == event->log_index);
    struct node_log *log = deletion->log;
    log_send_read_done(log, (unsigned)((struct node_send *)event->cookie - log->sends), event);
}

static bool life_still_uses(struct node_worker *worker, struct node_log *log)
{
    return log_send_pending(log) || log->pages.has_job || worker->logs.retention.log == log ||
           worker->txns.fetch.reading == log ||
           leat_port_lowest_referenced(worker->env.port, log->index) != UINT64_MAX;
}

static void life_end_deletion(struct node_command **deletion)
{
    command_end(*deletion, LEAT_OK);
    *deletion = NULL;
}

/* TC7: a cache makes way for its replica even while another log's deletion waits for the disk. */
void life_tick(struct node_worker *worker)
{
    if (worker->cache_deletion && !life_still_uses(worker, worker->cache_deletion->log)) {
        leat_storage_take_back(worker->env.storage, worker->cache_deletion->log->index);
        life_end_deletion(&worker->cache_deletion);
    }
    if (worker->deletion && !worker->deletion_asked &&
        !life_still_uses(worker, worker->deletion->log)) {
        leat_storage_log_delete(worker->env.storage, worker->deletion->log->index);
        worker->deletion_asked = true;
    }
}

void life_deleted(struct node_worker *worker, uint32_t index)
{
    LEAT_ASSERT(worker->deletion && worker->deletion->log->index == index);
    worker->deletion_asked = false;
    worker->files_since_ns = 0;
    life_end_deletion(&worker->deletion);
}
