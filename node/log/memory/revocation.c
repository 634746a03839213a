/* SPDX-License-Identifier: Apache-2.0
 *
 * See revocation.h.
 */
#include "revocation.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/crc.h"
#include "commands.h"
#include "logs.h"
#include "storage/sparse.h"

/* ---- who may have the arena ---- */

static bool grant_reads(uint8_t grant)
{
    return grant & (LEAT_ACCESS_READ | LEAT_ACCESS_APPEND | LEAT_ACCESS_ADMIN);
}

static bool grants_let_read(const struct leat_grant_set *set, unsigned who, uint32_t id)
{
    for (uint32_t i = 0; i < set->count * LEAT_GRANTS_MAX; i++) {
        const struct leat_access *part = &set->parts[i / LEAT_GRANTS_MAX];
        uint8_t grant = part->grants[i % LEAT_GRANTS_MAX];
        unsigned whom = grant & ~(unsigned)LEAT_ACCESS_VERBS;
        if (grant_reads(grant) &&
            (whom == LEAT_ACCESS_EVERYONE || (whom == who && part->ids[i % LEAT_GRANTS_MAX] == id)))
            return true;
    }
    return who == LEAT_ACCESS_USER && id == set->parts[0].owner_uid;
}

static bool grants_still_hold(const struct leat_grant_set *former, const struct leat_grant_set *now)
{
    for (uint32_t i = 0; i < former->count * LEAT_GRANTS_MAX; i++) {
        const struct leat_access *part = &former->parts[i / LEAT_GRANTS_MAX];
        uint8_t grant = part->grants[i % LEAT_GRANTS_MAX];
        if (grant_reads(grant) && !grants_let_read(now, grant & ~(unsigned)LEAT_ACCESS_VERBS,
                                                   part->ids[i % LEAT_GRANTS_MAX]))
            return false;
    }
    return former->count == 0 || grants_let_read(now, LEAT_ACCESS_USER, former->parts[0].owner_uid);
}

static uint32_t clients_crc(const struct leat_config *config)
{
    uint32_t crc = leat_crc32c(config->client.uid_count, config->client.uids,
                               config->client.uid_count * sizeof(config->client.uids[0]));
    crc = leat_crc32c(crc, config->client.gids,
                      config->client.gid_count * sizeof(config->client.gids[0]));
    return crc != 0 ? crc : 1;
}

/* ---- freezing ---- */

static bool catalogue_is_current(const struct log_table *logs)
{
    return atomic_load(&logs->peers->standing->is_current);
}

static void log_freeze(struct node_log *log)
{
    log->pages.is_frozen = log->table->revocations.has_frozen = true;
}

static void log_watch(struct node_log *log)
{
    struct revocation_table *table = &log->table->revocations;
    uint64_t bit = UINT64_C(1) << log->index % 64;
    table->count += !(table->watched[log->index / 64] & bit);
    table->watched[log->index / 64] |= bit;
    if (!catalogue_is_current(log->table)) /* it may have missed a revocation */
        log_freeze(log);
}

/* The mark outlives the process, so a start finishes the replacement. */
static void log_judge_readers(struct node_log *log)
{
    struct leat_arena_readers *readers = &log->arena.header->readers;
    if (log->access.is_known && !grants_still_hold(&readers->grants, &log->access.rights))
        readers->is_revoked = 1;
    if (readers->is_revoked)
        log_freeze(log);
}

/* Release 0.6.0 has recorded nothing, so any of the node's ordinary users may have its arena. */
static bool readers_are_unknown(const struct node_log *log)
{
    const struct leat_config *config = log->env->config;
    return log->arena.header->readers.clients_crc == 0 && log->id != 0 &&
           log->arena.header->instance.value > 1 &&
           config->client.uid_count + config->client.gid_count > 0;
}

void revocation_boot(struct node_log *log)
{
    struct leat_arena_readers *readers = &log->arena.header->readers;
    uint32_t crc = clients_crc(log->env->config);
    if (readers_are_unknown(log) || readers->grants.count > LEAT_GRANT_PARTS ||
        (readers->grants.count > 0 && readers->clients_crc != crc)) {
        readers->grants.count = 1;
        readers->is_revoked = 1;
    }
    readers->clients_crc = crc;
    if (readers->grants.count > 0)
        log_watch(log);
}

void revocation_note_reader(struct node_log *log, const struct node_command *command)
{
    struct leat_arena_readers *readers = &log->arena.header->readers;
    if (command->rings) {
        uint64_t *word = &log->replacement.followers[command->rings->connection / 64];
        uint64_t bit = UINT64_C(1) << command->rings->connection % 64;
        *word = command->follows_arena ? *word | bit : *word & ~bit;
    }
    if (command->user->operates)
        return;
    LEAT_ASSERT(log->access.is_known && log->access.rights.count > 0);
    log_judge_readers(log);
    readers->grants = log->access.rights; /* they include the former ones, or it is marked */
    log_watch(log);
}

/* ---- replacing ---- */

static void replacement_move(struct node_log *log, enum replacement_state state)
{
    atomic_store(&log->replacement.state, state);
    atomic_fetch_add(&log->table->revocations.changes, 1);
}

static void replacement_want(struct node_log *log)
{
    struct log_replacement *replacement = &log->replacement;
    uint64_t fold = log->arena.header->fold.value;
    LEAT_ASSERT(log->pages.is_frozen && !log->pages.has_job && !replacement->other);
    replacement->begin_pos = fold != 0 ? fold - 1 : log->pages.has_holes ? log->pages.begin_pos : 0;
    replacement->end_pos = fold != 0              ? fold - 1 + log->shape.segment_bytes
                           : log->pages.has_holes ? log->pages.end_pos
                                                  : log->arena.arena_bytes;
    replacement_move(log, REPLACEMENT_WANTED);
}

static bool arena_is_read(const struct node_log *log)
{
    leat_port_recall(log->env->port, log->index, UINT64_MAX);
    return leat_port_lowest_referenced(log->env->port, log->index) != UINT64_MAX ||
           (!log_is_cache(log) && leat_storage_reads_arena(log->env->storage, log->index));
}

static void replacement_finish(struct node_log *log, _Atomic uint64_t *dismissed)
{
    static _Thread_local struct logger_rate rate;
    struct node_arena *other = log->replacement.other;
    if (!node_arena_exchange(&log->arena, other)) {
        logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_ERROR,
                       "log %u takes no appends on this node: cannot rename %s: %s", log->id,
                       other->path, strerror(errno));
        return;
    }
    leat_storage_stamp_at(log->env->storage, log->index, &log->arena.header->stamp);
    if (!log_is_cache(log))
        leat_storage_move_ring(log->env->storage, log->index, log->arena.bytes,
                               log->arena.ring_mask + 1);
    for (unsigned i = 0; i < NODE_CLIENTS_MAX / 64; i++)
        atomic_fetch_or(&dismissed[i], log->group.users[i] & ~log->replacement.followers[i]);
    log_wake_readers(log);
    logger_line(log->env->out, LEAT_LOG_INFO,
                "log %u: replaced its arena, because a user may no longer read it", log->id);
    replacement_move(log, REPLACEMENT_REPLACED);
}

static void frozen_step(struct node_log *log, _Atomic uint64_t *dismissed)
{
    enum replacement_state state = atomic_load(&log->replacement.state);
    if (log->arena.header->readers.is_revoked && state == REPLACEMENT_NONE && !log->pages.has_job)
        replacement_want(log);
    else if (state == REPLACEMENT_COPIED && !arena_is_read(log))
        replacement_finish(log, dismissed);
    log->pages.is_frozen = log->arena.header->readers.is_revoked;
    if (log->pages.is_frozen)
        return;
    worker_wake(log);
    pages_resume(log);
}

void revocation_step(struct log_table *logs, _Atomic uint64_t *dismissed)
{
    struct revocation_table *table = &logs->revocations;
    uint64_t version = atomic_load(&logs->catalogue->access->version);
    if ((version == table->version && !table->has_frozen) || !catalogue_is_current(logs))
        return;
    table->version = version;
    table->has_frozen = false;
    for (uint32_t index = 0; log_set_next(table->watched, &index); index++) {
        struct node_log *log = logs->all[index];
        if (!log || log->arena.header->readers.grants.count == 0) {
            LEAT_ASSERT(table->count > 0 && (!log || !log->pages.is_frozen));
            table->watched[index / 64] &= ~(UINT64_C(1) << index % 64);
            table->count--;
        } else if (!log_read_access(log)) {
            table->has_frozen = true; /* the next pass looks again */
        } else {
            log_judge_readers(log);
            if (log->pages.is_frozen)
                frozen_step(log, dismissed);
        }
    }
}
