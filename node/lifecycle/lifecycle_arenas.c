/* SPDX-License-Identifier: Apache-2.0
 *
 * Copies the arenas that a worker must replace, and takes the old ones (log/memory/revocation.h).
 * Lifecycle thread. Tests: tests/system/security/test_revocation.py, tests/sim/.
 */
#include "lifecycle_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "held.h"
#include "locality.h"
#include "pager.h"
#include "removed.h"

/* A new file with the bytes of the frozen ring. */
static int ring_copy(const struct node_log *log, struct node_arena *ret_copy, char *error,
                     unsigned error_bytes)
{
    const struct leat_storage_log_info info = {.log_id = log->id,
                                               .arena_bytes = log->arena.arena_bytes,
                                               .is_sparse = log->pages.is_sparse};
    const uint64_t begin_pos = log->replacement.begin_pos, end_pos = log->replacement.end_pos;
    struct node_arena copy = {.is_copy = true, .is_second = log_is_cache(log)};
    bool is_valid;
    int rc = node_arena_open(&copy, log->env->config->arena_dir, &log->env->node, &info,
                             &(struct leat_uuid){0}, &is_valid, error, error_bytes);
    if (rc == LEAT_OK && info.is_sparse && !pager_reserve(&copy, begin_pos, end_pos)) {
        snprintf(error, error_bytes, "memory.arena_dir is full");
        node_arena_close(&copy);
        rc = LEAT_ESYSTEM;
    }
    if (rc != LEAT_OK) {
        unlink(copy.path);
        return rc;
    }
    if (log_is_cache(log))
        node_arena_unlink(&copy);
    for (uint64_t position = begin_pos; position < end_pos; position += LEAT_BLOCK_BYTES) {
        uint64_t at = LEAT_ARENA_HEADER_BYTES + position % copy.arena_bytes;
        memcpy((uint8_t *)copy.header + at, (const uint8_t *)log->arena.header + at,
               LEAT_BLOCK_BYTES);
    }
    *ret_copy = copy;
    return LEAT_OK;
}

/* Other logs' appends wait for that memory, so the old arenas' readers get no grace period. */
static void held_give_back(struct node_held *held)
{
    for (uint32_t i = 0; i < held->count; i++)
        held->arenas[i].empty_ns = held->arenas[i].empty_ns != 0;
    held->looked_ns = 0;
    held_look(held, leat_clock_monotonic_ns());
}

static void arena_copy(struct node_lifecycle *life, uint32_t worker, struct node_log *log)
{
    static struct logger_rate rate;
    struct node_arena *copy = calloc(1, sizeof(*copy));
    char error[512] = "out of memory";
    locality_enter(life->config, worker);
    int rc = copy ? ring_copy(log, copy, error, sizeof(error)) : LEAT_ENOMEM;
    if (rc == LEAT_ESYSTEM && life->held.count > 0) {
        held_give_back(&life->held);
        rc = ring_copy(log, copy, error, sizeof(error));
    }
    locality_leave();
    if (rc != LEAT_OK) {
        free(copy);
        logger_limited(life->out, &rate, leat_clock_monotonic_ns(), LEAT_LOG_ERROR,
                       "log %u takes no appends on this node until its arena is replaced, which a "
                       "user may no longer read: %s; will retry",
                       log->id, error);
        life->arenas_ns = leat_clock_monotonic_ns() + LIFE_RETRY_NS;
        return;
    }
    if (!log_is_cache(log))
        log_dma_open(log, copy);
    log->replacement.other = copy;
    atomic_store(&log->replacement.state, REPLACEMENT_COPIED);
}

static void arena_retire(struct node_lifecycle *life, uint32_t owner_uid, struct node_log *log)
{
    if (!log_is_cache(log)) {
        removed_forget_arena(life->removed, log->arena.path);
        removed_watch_arena(life->removed, log->arena.path, log->arena.descriptor);
    }
    held_keep(&life->held, log->replacement.other->path, owner_uid, leat_clock_monotonic_ns());
    log_free_other_arena(log);
    atomic_store(&log->replacement.state, REPLACEMENT_NONE);
}

static void arena_step(struct node_lifecycle *life, const struct life_running *running,
                       struct node_log *log, enum replacement_state state)
{
    if (!log || atomic_load(&log->replacement.state) != state)
        return;
    if (state == REPLACEMENT_WANTED)
        arena_copy(life, running->worker, log);
    else
        arena_retire(life, running->owner_uid, log);
    leat_doorbell_ring(&life->workers[running->worker]->commands[NODE_QUEUE_LIFECYCLE].bell);
}

static void arenas_step(struct node_lifecycle *life, enum replacement_state state)
{
    for (uint32_t i = 0; i < life->running_count && !atomic_load(&life->stop); i++) {
        arena_step(life, &life->running[i], life->running[i].log, state);
        arena_step(life, &life->running[i], life->running[i].stand_in, state);
    }
}

void life_note_current(struct node_lifecycle *life)
{
    if (atomic_exchange(&life->workers[0]->peers.own_standing.is_current, true))
        return;
    for (uint32_t w = 0; w < life->config->worker_count; w++)
        leat_doorbell_ring(&life->workers[w]->commands[NODE_QUEUE_LIFECYCLE].bell);
}

void life_replace_arenas(struct node_lifecycle *life)
{
    uint32_t changes = 0;
    for (uint32_t w = 0; w < life->config->worker_count; w++)
        changes += atomic_load(&life->workers[w]->logs.revocations.changes);
    if (changes == life->arena_changes &&
        (life->arenas_ns == 0 || leat_clock_monotonic_ns() < life->arenas_ns))
        return;
    life->arena_changes = changes;
    life->arenas_ns = 0;
    arenas_step(life, REPLACEMENT_REPLACED); /* first, because the copies may need their memory */
    arenas_step(life, REPLACEMENT_WANTED);
}
