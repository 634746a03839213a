/* SPDX-License-Identifier: Apache-2.0
 *
 * See lifecycle.h. A round: take the catalogue when its version has moved (or something is left to
 * be done), then start what the workers have slots for: first what may make room. What
 * fails is tried again after a pause and said once.
 *
 * It begins when the catalogue is known not to be older than this start. Even so, a log that runs
 * here is deleted only when the catalogue has it no more and has given an id at
 * least as high: a catalogue that was recovered short of its commit knows less than the disk.
 * Tests: tests/node/test_lifecycle.c, tests/system/clients/test_logs.py, test_disk.py.
 */
#include "lifecycle_private.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/system/descriptors.h"
#include "base/system/pages.h"
#include "held.h"
#include "locality.h"
#include "open_files.h"
#include "pause.h"
#include "removed.h"

#define LIFE_PAUSE_NS   2000000
#define LIFE_ROW_NS     2000u /* between two rounds, for each row that they look at */
#define LIFE_CONVERT_NS 20000000u
#define LIFE_CHECK_NS   1000000000u
#define LIFE_HELD_SHARE 4u /* of memory.budget, that a user may hold of deleted logs */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void life_pause(void)
{
    struct timespec pause = {.tv_nsec = LIFE_PAUSE_NS};
    nanosleep(&pause, NULL);
}

/* ---- the environment ---- */

static void life_warn(void *context, const char *line)
{
    const struct node_lifecycle *life = context;
    struct logger_rate unlimited = {0}; /* the callers report each finding once */
    logger_limited(life->out, &unlimited, 0, LEAT_LOG_WARNING, "%s", line);
}

/* A node may start with more logs than its limit allows, or have its limit lowered. */
static void life_check_limit(struct node_lifecycle *life)
{
    char why[256], line[384];
    if (leat_descriptors_limit() == 0)
        return;
    leat_descriptors_raise();
    if (leat_descriptors_limit() == life->checked_limit)
        return;
    life->checked_limit = leat_descriptors_limit();
    if (open_files_hold_logs(life->config, life->running_count, why, sizeof(why)))
        return;
    snprintf(line, sizeof(line), "%s. The node stops if it cannot open a segment", why);
    life_warn(life, line);
}

static void life_check_environment(struct node_lifecycle *life)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    if (now_ns - life->checked_ns < LIFE_CHECK_NS)
        return;
    life->checked_ns = now_ns;
    life_check_limit(life);
    removed_check(life->removed);
}

/* ---- the logs that run here ---- */

/* The place of the first whose id is not below. */
static uint32_t running_place(const struct node_lifecycle *life, uint32_t log_id)
{
    uint32_t low = 0, high = life->running_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (life->running[middle].log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t running_find(const struct node_lifecycle *life, uint32_t log_id)
{
    uint32_t at = running_place(life, log_id);
    return at < life->running_count && life->running[at].log_id == log_id ? at : UINT32_MAX;
}

uint32_t running_add(struct node_lifecycle *life, struct node_log *log, uint32_t log_id,
                     uint32_t worker)
{
    LEAT_ASSERT(life->running_count < 2 * NODE_LOGS_MAX);
    uint32_t at = running_place(life, log_id);
    memmove(&life->running[at + 1], &life->running[at],
            (life->running_count++ - at) * sizeof(life->running[0]));
    memset(&life->running[at], 0, sizeof(life->running[at]));
    life->running[at].log_id = log_id;
    life->running[at].worker = worker;
    life->worker_logs[worker]++;
    life->running[at].log = log;
    life->running[at].arena_bytes =
        log->pages.is_sparse ? LEAT_SPARSE_CHARGE_BYTES : log->arena.arena_bytes;
    return at;
}

static void running_told(struct node_lifecycle *life, uint32_t at,
                         const struct leat_catalogue_row *row, struct life_slot *slot)
{
    life->running[at].owner_uid = row->access.owner_uid;
    life->running[at].retention_bytes = row->retention_bytes;
    life->running[at].retention_ns = row->retention_ns;
    life->running[at].row_flags = row->flags;
    life->running[at].is_service =
        catalogue_is_service(&life->catalogue, (uint32_t)(row - life->catalogue.rows));
    slot->command.topic.label.role =
        life->running[at].is_service ? LEAT_LABEL_SERVICE : LEAT_LABEL_PLAIN;
    life->running[at].placement = life_placement(life, (uint32_t)(row - life->catalogue.rows));
    slot->placement = life->running[at].placement;
    slot->command.placement = &slot->placement;
    life->running[at].history = life_history(life, (uint32_t)(row - life->catalogue.rows));
    slot->history = life->running[at].history;
    slot->command.history = &slot->history;
}

void running_remove(struct node_lifecycle *life, uint32_t log_id)
{
    uint32_t at = running_find(life, log_id);
    LEAT_ASSERT(at != UINT32_MAX);
    life->worker_logs[life->running[at].worker]--;
    memmove(&life->running[at], &life->running[at + 1],
            (--life->running_count - at) * sizeof(life->running[0]));
}

/* Hands life->command to worker 0 and waits for it; false: the node stops. */
static bool life_ask(struct node_lifecycle *life)
{
    struct node_command *command = &life->command;
    while (!node_commands_push(&life->workers[0]->commands[NODE_QUEUE_LIFECYCLE], command))
        life_pause();
    while (!atomic_load_explicit(&command->done, memory_order_acquire)) {
        if (atomic_load(&life->stop))
            return false;
        life_check_environment(life); /* without a leader, the thread waits here */
        life_pause();
    }
    return true;
}

/* ---- the catalogue ---- */

static bool life_take_catalogue(struct node_lifecycle *life)
{
    uint64_t version = atomic_load(&life->workers[0]->catalogue.version);
    life->command = (struct node_command){
        .kind = NODE_COMMAND_CATALOGUE, .catalogue = &life->catalogue, .forks = &life->forks};
    if (!life_ask(life))
        return false;
    life->version = version;
    return true;
}

static void life_store_expulsion(struct node_lifecycle *life)
{
    enum leat_conflict cause = atomic_load(&life->workers[0]->peers.own_standing.expelled);
    if (cause != LEAT_CONFLICT_NONE && !life->stored_expulsion)
        expulsion_store(life->config, life->out, cause);
    life->stored_expulsion = cause != LEAT_CONFLICT_NONE;
}

/* Waits until the catalogue here is not older than this start, by a read index of log 0: one that
 * was recovered short of its commit would make a log again that was deleted. False: the node stops.
 */
static bool life_catch_up(struct node_lifecycle *life)
{
    while (!atomic_load(&life->stop)) {
        life_store_expulsion(life);
        life->command = (struct node_command){
            .kind = NODE_COMMAND_TAIL, .log_id = 0, .node_id = LEAT_LEVEL_DURABLE};
        if (!life_ask(life))
            return false;
        if (life->command.error == LEAT_OK)
            return true;
        life_pause();
    }
    return false;
}

/* ---- creating ---- */

static void retry_later(struct life_retries *retries, uint32_t log_id)
{
    retries->failed[log_id % NODE_LOGS_MAX] = true;
    retries->next_ns = leat_clock_monotonic_ns() + LIFE_RETRY_NS;
}

bool life_waits(struct node_lifecycle *life, const struct life_retries *retries, uint32_t log_id)
{
    if (!retries->failed[log_id % NODE_LOGS_MAX] || retries->next_ns <= leat_clock_monotonic_ns())
        return false;
    if (retries->next_ns < life->next_ns)
        life->next_ns = retries->next_ns;
    return true;
}

struct life_slot *slot_free(struct node_lifecycle *life, uint32_t worker)
{
    struct life_slot *slot = life->slots[worker];
    if (life->busy_slots[worker] == NODE_LIFE_COMMANDS)
        return NULL;
    while (slot->busy)
        slot++;
    return slot;
}

void slot_start(struct node_lifecycle *life, struct life_slot *slot)
{
    struct life_running *running = &life->running[running_find(life, slot->command.log_id)];
    uint32_t worker = running->worker;
    running->has_command = true;
    life->busy_slots[worker]++;
    slot->busy = true;
    while (
        !node_commands_push(&life->workers[worker]->commands[NODE_QUEUE_LIFECYCLE], &slot->command))
        life_pause();
}

static int life_prepare(struct node_lifecycle *life, struct node_log *log,
                        const struct leat_catalogue_row *row, char *error, unsigned error_bytes)
{
    struct node_worker *worker = life->workers[row->log_id % life->config->worker_count];
    /* a deleted log that clients still map holds one descriptor, a quarter of a log's share */
    if (!open_files_hold_logs(life->config, life->running_count + life->held.count / 4 + 1, error,
                              error_bytes))
        return LEAT_EBUDGET;
    if (row->access.owner_uid == 0 || held_bytes(&life->held, row->access.owner_uid) <=
                                          life->config->arena_budget_bytes / LIFE_HELD_SHARE)
        return log_prepare(log, worker, &life->boot, row, error, error_bytes);
    snprintf(error, error_bytes, "clients still map too many deleted logs of its owner, user %u",
             row->access.owner_uid);
    return LEAT_EQUOTA;
}

void slot_fill_creation(const struct node_lifecycle *life, struct life_slot *slot,
                        const struct leat_catalogue_row *row, struct node_log *log)
{
    memset(&slot->command, 0, sizeof(slot->command));
    slot->command.kind = NODE_COMMAND_LOG_CREATE;
    slot->command.log_id = row->log_id;
    slot->command.change.row = *row;
    slot->command.log = log;
    slot->founding = life->catalogue.placements[row - life->catalogue.rows];
    slot->command.founding = catalogue_has_nodes(&life->catalogue) ? &slot->founding : NULL;
}

void life_create_log(struct node_lifecycle *life, const struct leat_catalogue_row *row,
                     enum life_creation kind)
{
    uint32_t worker = row->log_id % life->config->worker_count;
    struct life_slot *slot = slot_free(life, worker);
    char error[512];
    locality_enter(life->config, worker);
    struct node_log *log = log_new(&life->workers[worker]->logs);
    if (log)
        log->arena.is_second = kind == LIFE_INTERIM;
    int rc = log ? life_prepare(life, log, row, error, sizeof(error)) : LEAT_ENOMEM;
    locality_leave();
    if (rc != LEAT_OK) {
        static struct logger_rate rate;
        logger_limited(life->out, &rate, leat_clock_monotonic_ns(), LEAT_LOG_ERROR,
                       "log %u (%s) cannot be created on this node: %s; will retry", row->log_id,
                       row->name, log ? error : "out of memory");
        log_free(log);
        life->wanted_bytes = leat_row_memory_bytes(row);
        retry_later(&life->creating, row->log_id);
        return;
    }
    slot_fill_creation(life, slot, row, log);
    uint32_t at = running_add(life, log, row->log_id, worker);
    running_told(life, at, row, slot);
    life->running[at].is_interim = kind == LIFE_INTERIM;
    log->stand_in.is_claimed = kind == LIFE_ASIDE;
    life_choose_kind(life, log, &life->running[at]);
    if (!log_is_cache(log))
        removed_watch_arena(life->removed, log->arena.path, log->arena.descriptor);
    slot_start(life, slot);
    if (kind == LIFE_ASIDE)
        life_set_aside(life, slot);
}

/* Tells the worker of a running log what retention and placement it has now. False: it has it
 * already. */
static bool life_configure_log(struct node_lifecycle *life, uint32_t at,
                               const struct leat_catalogue_row *row)
{
    struct life_slot *slot = slot_free(life, life->running[at].worker);
    const struct log_placement placement =
        life_placement(life, (uint32_t)(row - life->catalogue.rows));
    const struct leat_history history = life_history(life, (uint32_t)(row - life->catalogue.rows));
    life->has_moves |= placement.moving;
    life->running[at].owner_uid = row->access.owner_uid;
    if (life->running[at].retention_bytes == row->retention_bytes &&
        memcmp(&life->running[at].placement, &placement, sizeof(placement)) == 0 &&
        memcmp(&life->running[at].history, &history, sizeof(history)) == 0 &&
        life->running[at].retention_ns == row->retention_ns &&
        life->running[at].is_service ==
            catalogue_is_service(&life->catalogue, (uint32_t)(row - life->catalogue.rows)) &&
        life->running[at].row_flags == row->flags)
        return false;
    if (!slot || life->running[at].has_command)
        return true;
    memset(&slot->command, 0, sizeof(slot->command));
    slot->command.kind = NODE_COMMAND_LOG_CONFIGURE;
    slot->command.log_id = row->log_id;
    slot->command.change.row = *row;
    running_told(life, at, row, slot);
    slot_start(life, slot);
    return true;
}

/* The flag that is set while the worker deletes a copy of this kind. */
static bool *deletion_flag(struct node_lifecycle *life, const struct life_running *running)
{
    bool *flags = running->is_cache || running->stands_in ? life->deletes_cache : life->deletes;
    return &flags[running->worker];
}

static void life_delete_log(struct node_lifecycle *life, uint32_t log_id, uint32_t worker,
                            enum node_command_kind kind, bool evicts)
{
    struct life_slot *slot = slot_free(life, worker);
    memset(&slot->command, 0, sizeof(slot->command));
    slot->command.kind = kind;
    slot->command.evicts = evicts;
    const struct life_running *running = &life->running[running_find(life, log_id)];
    slot->command.converts = kind == NODE_COMMAND_MIRROR_DELETE && life_is_misfit(life, running);
    *deletion_flag(life, running) = true;
    slot->command.log_id = log_id;
    slot_start(life, slot);
}

static void life_forget(struct node_lifecycle *life, const struct node_command *command)
{
    struct life_slot *aside = life_aside(life, command->log_id);
    if (aside)
        aside->command.log->stand_in.served_pos = command->log->stand_in.served_pos;
    if (!log_is_cache(command->log)) {
        removed_forget_arena(life->removed, command->log->arena.path);
        unlink(command->log->arena.path);
    }
    log_free(command->log);
    running_remove(life, command->log_id);
}

static void life_finish(struct node_lifecycle *life, struct life_slot *slot)
{
    struct node_command *command = &slot->command;
    bool deletes =
        command->kind == NODE_COMMAND_LOG_DELETE || command->kind == NODE_COMMAND_MIRROR_DELETE;
    struct life_running *running = &life->running[running_find(life, command->log_id)];
    running->has_command = false;
    life->busy_slots[running->worker]--;
    LEAT_ASSERT(!deletes || *deletion_flag(life, running));
    *deletion_flag(life, running) &= !deletes;
    slot->busy = false;
    life->left = true;
    if (command->log && command->log == running->stand_in) {
        running->stands_in = command->error == LEAT_OK;
        running->convert_ns = leat_clock_monotonic_ns() + LIFE_CONVERT_NS;
        if (deletes)
            life_free_stand_in(life, running);
    } else if (command->kind == NODE_COMMAND_LOG_CREATE && command->error != LEAT_OK) {
        static struct logger_rate rate;
        logger_limited(life->out, &rate, leat_clock_monotonic_ns(), LEAT_LOG_ERROR,
                       "log %u (%s) cannot be created on this node: %s; will retry",
                       command->log_id, command->change.row.name, leat_error_text(command->error));
        retry_later(&life->creating, command->log_id);
        life_forget(life, command);
    } else if (deletes && command->log) {
        held_keep(&life->held, command->log->arena.path, running->owner_uid,
                  leat_clock_monotonic_ns());
        life_forget(life, command);
    } else if (command->converts) {
        running->convert_ns = leat_clock_monotonic_ns() + LIFE_CONVERT_NS;
    } else if (deletes) {
        retry_later(&life->deleting, command->log_id);
    } else if (command->kind == NODE_COMMAND_LOG_CREATE) {
        life->creating.failed[command->log_id % NODE_LOGS_MAX] = false;
    }
}

/* ---- a round ---- */

static void life_settle(struct node_lifecycle *life)
{
    for (uint32_t w = 0; w < life->config->worker_count; w++) {
        for (unsigned i = 0; i < NODE_LIFE_COMMANDS && life->busy_slots[w] > 0; i++) {
            struct life_slot *slot = &life->slots[w][i];
            if (slot->busy && atomic_load_explicit(&slot->command.done, memory_order_acquire) &&
                (!slot->is_aside || life_settle_aside(life, slot)))
                life_finish(life, slot);
        }
    }
}

/* Each of these three starts what the workers' slots allow. True: something is left to be done. */
static bool life_delete_some(struct node_lifecycle *life)
{
    bool left = false;
    uint64_t now_ns = leat_clock_monotonic_ns();
    const struct life_running *victim = life_victim(life, now_ns);
    life->wanted_bytes = 0;
    life->wanted_workers = 0;
    for (uint32_t i = 0; i < life->running_count; i++) {
        bool evicts = victim == &life->running[i];
        uint32_t id = life->running[i].log_id, worker = life->running[i].worker;
        bool is_gone = id >= 2 && id <= catalogue_last_id(&life->catalogue) &&
                       !catalogue_find(&life->catalogue, id);
        if (life->running[i].stand_in && !life->running[i].stands_in)
            continue;
        bool converts = !is_gone && life_is_misfit(life, &life->running[i]);
        if (converts && now_ns < life->running[i].convert_ns) {
            life->next_ns = earlier(life->next_ns, life->running[i].convert_ns);
            continue;
        }
        if ((!is_gone && !evicts && !converts &&
             !life_is_idle_mirror(life, &life->running[i], now_ns)) ||
            life_waits(life, &life->deleting, id))
            continue;
        if (!*deletion_flag(life, &life->running[i]) && !life->running[i].has_command &&
            slot_free(life, worker))
            life_delete_log(life, id, worker,
                            is_gone ? NODE_COMMAND_LOG_DELETE : NODE_COMMAND_MIRROR_DELETE, evicts);
        left = true;
    }
    return left;
}

static bool life_configure_some(struct node_lifecycle *life)
{
    bool left = false;
    life->has_moves = false;
    for (uint32_t i = 0; i < life->catalogue.count; i++) {
        const struct leat_catalogue_row *row = &life->catalogue.rows[i];
        uint32_t at = running_find(life, row->log_id);
        if (at != UINT32_MAX && !(row->flags & LEAT_CATALOGUE_DELETED))
            left |= life_configure_log(life, at, row);
    }
    return left;
}

static bool life_create_some(struct node_lifecycle *life)
{
    bool left = false;
    uint32_t count = life->catalogue.count, from = life->create_from;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = (from + i) % count;
        const struct leat_catalogue_row *row = &life->catalogue.rows[at];
        if (row->log_id == 0 || (row->flags & LEAT_CATALOGUE_DELETED) ||
            running_find(life, row->log_id) != UINT32_MAX || !life_wants(life, at) ||
            life_aside(life, row->log_id) || life_waits(life, &life->creating, row->log_id))
            continue;
        left = true;
        uint32_t worker = row->log_id % life->config->worker_count;
        bool is_retry = life->creating.failed[row->log_id % NODE_LOGS_MAX];
        if (life->deletes[worker] || life->deletes_cache[worker] ||
            life->busy_slots[worker] >= LIFE_CREATIONS ||
            (is_retry && life->busy_slots[worker] > 0) || life_makes_place(life, worker))
            continue;
        life->create_from = at + 1;
        life_create_log(life, row, LIFE_PLAIN);
    }
    return left;
}

/* What may make room comes first: a creation that fails for want of it is tried again for ever. */
static bool life_start_some(struct node_lifecycle *life)
{
    life->next_ns = UINT64_MAX;
    if (life->catalogue.count > LEAT_LOGS_FEW)
        life->round_ns = leat_clock_monotonic_ns() + (uint64_t)life->catalogue.count * LIFE_ROW_NS;
    bool left = life_delete_some(life);
    if (!life_is_member(life))
        return left;
    left |= life_configure_some(life);
    left |= life_interim_some(life);
    left |= life_create_some(life);
    left |= life_stand_in_some(life);
    /* Mirrors fall idle without any event. */
    life->next_ns = earlier(life->next_ns, leat_clock_monotonic_ns() + LIFE_CHECK_NS);
    return left;
}

static bool life_is_busy(const struct node_lifecycle *life)
{
    for (uint32_t w = 0; w < life->config->worker_count; w++) {
        if (life->busy_slots[w] > 0)
            return true;
    }
    return false;
}

static void *lifecycle_thread(void *context)
{
    struct node_lifecycle *life = context;
    life->pause->pause_ns = LIFE_PAUSE_NS;
    if (!life_catch_up(life))
        return NULL;
    life->left = true;
    while (!atomic_load(&life->stop)) {
        life_settle(life);
        life_check_environment(life);
        life_store_expulsion(life);
        life_replace_arenas(life);
        held_look(&life->held, leat_clock_monotonic_ns());
        if (leat_clock_monotonic_ns() < life->round_ns) {
            life_pause();
            continue;
        }
        if (atomic_load(&life->workers[0]->catalogue.version) != life->version) {
            if (!life_take_catalogue(life))
                break;
            life->left = true;
        }
        if (!recovery_is_applied(life->workers[0]->env.recovery, &life->catalogue)) {
            node_pause(life->pause, true); /* its placements are from before the recovery */
            continue;
        }
        if (life_is_member(life))
            life_note_current(life);
        life_tell_leader(life);
        life->has_waiters = life_has_waiters(life);
        life->left |= life_hears_of_stand_ins(life);
        if (life->left || life->has_waiters || leat_clock_monotonic_ns() >= life->next_ns)
            life->left = life_start_some(life);
        node_pause(life->pause, life->left || life->reports || life_is_busy(life));
    }
    return NULL;
}

int lifecycle_start(const struct leat_config *config, struct node_logger *out,
                    struct node_worker *const *workers, struct node_pause *pause,
                    struct node_lifecycle **ret_lifecycle)
{
    struct node_lifecycle *life = leat_pages_map(sizeof(*life));
    if (!life || node_boot_id(&life->boot) != LEAT_OK) {
        leat_pages_unmap(life, sizeof(*life));
        return LEAT_ESYSTEM;
    }
    life->config = config;
    life->out = out;
    life->pause = pause;
    life->removed = removed_new(config, life_warn, life);
    if (!life->removed) {
        leat_pages_unmap(life, sizeof(*life));
        return LEAT_ENOMEM;
    }
    memcpy(life->workers, workers, config->worker_count * sizeof(*workers));
    for (uint32_t w = 0; w < config->worker_count; w++) {
        for (uint32_t i = 0; i < workers[w]->logs.count; i++) {
            struct node_log *log = workers[w]->logs.all[i];
            if (!log)
                continue;
            running_add(life, log, log->id, w);
            removed_watch_arena(life->removed, log->arena.path, log->arena.descriptor);
        }
    }
    life_check_limit(life);
    if (pthread_create(&life->thread, NULL, lifecycle_thread, life) != 0) {
        lifecycle_free(life);
        return LEAT_ENOMEM;
    }
    *ret_lifecycle = life;
    return LEAT_OK;
}

void lifecycle_stop(struct node_lifecycle *lifecycle)
{
    atomic_store(&lifecycle->stop, true);
    leat_doorbell_ring(&lifecycle->pause->bell);
    pthread_join(lifecycle->thread, NULL);
    life_store_expulsion(lifecycle);
}

void lifecycle_free(struct node_lifecycle *lifecycle)
{
    /* a creation or deletion that was under way is finished at the next start */
    if (lifecycle)
        removed_free(lifecycle->removed);
    leat_pages_unmap(lifecycle, sizeof(*lifecycle));
}
