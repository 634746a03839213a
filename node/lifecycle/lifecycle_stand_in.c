/* SPDX-License-Identifier: Apache-2.0
 *
 * The lifecycle thread's part in tail caches that stand in for a replica: for one that runs
 * (stand_in.h), and for one that the disk has not yet created (TC9 in docs/internals/tiering.md).
 *
 * In the second case the cache is the log's entry in `running`, and is configured and deleted like
 * any other. The replica's creation is set aside in its slot. The worker makes its files, but
 * begins it only when it gets the command again, after the cache is gone.
 * Tests: tests/sim/, tests/system/storage/test_sick_host.py.
 */
#include "base/assert.h"
#include "lifecycle_private.h"

/* ---- a replica that runs ---- */

/* The worker refuses the cache until the replica's clients have left. */
static void life_offer_stand_in(struct node_lifecycle *life, struct life_running *running,
                                const struct leat_catalogue_row *row)
{
    static struct logger_rate rate;
    struct life_slot *slot = slot_free(life, running->worker);
    char error[512];
    if (!running->stand_in && !life_prepare_stand_in(life, running, row, error, sizeof(error))) {
        logger_limited(life->out, &rate, leat_clock_monotonic_ns(), LEAT_LOG_ERROR,
                       "log %u (%s): no tail cache can stand in for this replica: %s; will retry",
                       row->log_id, row->name, error);
        running->convert_ns = leat_clock_monotonic_ns() + LIFE_RETRY_NS;
        return;
    }
    slot_fill_creation(life, slot, row, running->stand_in);
    slot->placement = running->placement;
    slot->command.placement = &slot->placement;
    slot->history = running->history;
    slot->command.history = &slot->history;
    slot->command.topic.label.role = running->is_service ? LEAT_LABEL_SERVICE : LEAT_LABEL_PLAIN;
    slot_start(life, slot);
}

bool life_stand_in_some(struct node_lifecycle *life)
{
    bool left = false;
    for (uint32_t i = 0; i < life->running_count && life->has_stand_ins; i++) {
        struct life_running *running = &life->running[i];
        const struct leat_catalogue_row *row = catalogue_find(&life->catalogue, running->log_id);
        bool is_wanted = row && running->log->stand_in.is_wanted;
        if (running->stands_in || (!is_wanted && !running->stand_in))
            continue;
        left = true;
        if (running->has_command || leat_clock_monotonic_ns() < running->convert_ns)
            continue;
        if (!is_wanted)
            life_free_stand_in(life, running);
        else if (slot_free(life, running->worker))
            life_offer_stand_in(life, running, row);
    }
    return life->has_stand_ins = left;
}

/* ---- a replica that is not yet created ---- */

void life_set_aside(struct node_lifecycle *life, struct life_slot *slot)
{
    slot->aside = life->running[running_find(life, slot->command.log_id)];
    LEAT_ASSERT(slot->aside.log == slot->command.log && slot->aside.log->stand_in.is_claimed);
    slot->is_aside = true;
    running_remove(life, slot->aside.log_id);
    life->worker_logs[slot->aside.worker]++; /* it keeps its place in storage */
}

struct life_slot *life_aside(const struct node_lifecycle *life, uint32_t log_id)
{
    LEAT_ASSERT(life->config->worker_count > 0);
    uint32_t worker = log_id % life->config->worker_count;
    for (unsigned i = 0; i < NODE_LIFE_COMMANDS && life->busy_slots[worker] > 0; i++) {
        const struct life_slot *slot = &life->slots[worker][i];
        if (slot->is_aside && slot->aside.log_id == log_id)
            return (struct life_slot *)slot;
    }
    return NULL;
}

bool life_settle_aside(struct node_lifecycle *life, struct life_slot *slot)
{
    const struct life_running *aside = &slot->aside;
    life->left = true;
    if (slot->command.error == LEAT_OK && running_find(life, aside->log_id) != UINT32_MAX)
        return false; /* the cache goes first: life_is_misfit() */
    slot->is_aside = false;
    life->worker_logs[aside->worker]--;
    life->running[running_add(life, aside->log, aside->log_id, aside->worker)] = *aside;
    if (slot->command.error != LEAT_OK)
        return true;
    atomic_store_explicit(&slot->command.done, false, memory_order_relaxed);
    life->busy_slots[aside->worker]--;
    slot_start(life, slot);
    return false;
}

/* NULL: the log is deleted, or this node is to have no replica of it. */
static const struct leat_catalogue_row *row_of_replica(const struct node_lifecycle *life,
                                                       uint32_t log_id)
{
    const struct leat_catalogue_row *row = catalogue_find(&life->catalogue, log_id);
    if (!row || (row->flags & LEAT_CATALOGUE_DELETED))
        return NULL;
    if (!catalogue_has_nodes(&life->catalogue))
        return row;
    const struct log_placement placement =
        life_placement(life, (uint32_t)(row - life->catalogue.rows));
    return placement_name(&placement, life->config->node_id) != LEAT_NAME_MIRROR ? row : NULL;
}

bool life_aside_is_ready(const struct node_lifecycle *life, uint32_t log_id)
{
    const struct life_slot *slot = life_aside(life, log_id);
    return slot && atomic_load_explicit(&slot->command.done, memory_order_acquire) &&
           slot->command.error == LEAT_OK;
}

/* True: the log has no copy here, and the disk holds up its replica. */
static bool life_makes_way(struct node_lifecycle *life, const struct leat_catalogue_row *row,
                           uint32_t worker, bool is_held_up)
{
    bool has_entry = running_find(life, row->log_id) != UINT32_MAX;
    /* Another cache would keep a replica whose files are made from ever beginning. */
    if (life_aside_is_ready(life, row->log_id) ||
        !life_has_room(life, leat_row_memory_bytes(row) * (has_entry ? 1 : 2)))
        return false;
    for (unsigned i = 0; i < NODE_LIFE_COMMANDS && is_held_up; i++) {
        struct life_slot *slot = &life->slots[worker][i];
        struct node_command *command = &slot->command;
        if (slot->busy && command->log_id == row->log_id &&
            command->kind == NODE_COMMAND_LOG_CREATE && !log_is_cache(command->log) &&
            !atomic_exchange(&command->log->stand_in.is_claimed, true)) {
            life_set_aside(life, slot);
            return true;
        }
    }
    return (is_held_up || life->creating.failed[row->log_id % NODE_LOGS_MAX]) && !has_entry;
}

static void life_serve_waiters(struct node_lifecycle *life, uint32_t worker)
{
    for (unsigned i = 0; i < NODE_PARKED_MAX; i++) {
        const struct node_parked *parked = &life->workers[worker]->parked[i];
        uint32_t log_id = atomic_load_explicit(&parked->led_log, memory_order_relaxed);
        const struct leat_catalogue_row *row = log_id != 0 ? row_of_replica(life, log_id) : NULL;
        if (!row || !slot_free(life, worker) || !life_has_place(life, worker) ||
            life_waits(life, &life->creating, log_id) ||
            !life_makes_way(life, row, worker,
                            atomic_load_explicit(&parked->is_held_up, memory_order_relaxed)))
            continue;
        life->has_interims = true;
        life_create_log(life, row, LIFE_INTERIM);
    }
}

bool life_interim_some(struct node_lifecycle *life)
{
    bool has_interims = false, left = false;
    for (uint32_t w = 0; w < life->config->worker_count && life->has_waiters; w++)
        life_serve_waiters(life, w);
    for (uint32_t i = 0; i < life->running_count && life->has_interims; i++) {
        uint32_t log_id = life->running[i].log_id, worker = life->running[i].worker;
        if (!life->running[i].is_interim)
            continue;
        has_interims = true;
        const struct leat_catalogue_row *row = row_of_replica(life, log_id);
        if (!row || life_aside(life, log_id) || life_waits(life, &life->creating, log_id))
            continue;
        left = true;
        /* one slot stays free, to delete the cache with */
        if (!life->deletes[worker] && !life->deletes_cache[worker] &&
            life->busy_slots[worker] + 1 < NODE_LIFE_COMMANDS && !life_makes_place(life, worker))
            life_create_log(life, row, LIFE_ASIDE);
    }
    life->has_interims = has_interims;
    return left;
}
