/* SPDX-License-Identifier: Apache-2.0
 *
 * See stand_in.h.
 */
#include "logs.h"
#include "replication/estimate.h"
#include "storage/blocks.h"

/* Only the disk ends each of these. */
static bool replica_awaits_disk(const struct leat_core *core)
{
    return core->durable_pos < core->memory_pos || core->cut_settling ||
           core->vote_done_seq < core->vote_next_seq;
}

static bool copy_hears_leader(const struct leat_core *core)
{
    return core->role == LEAT_FOLLOWER && core->leader != LEAT_CORE_NOBODY &&
           core->contact == LEAT_CONTACT_GOOD;
}

/* A leader that has committed nothing in its own term may need this replica's answers. One that
 * cannot reconcile, because a cut or its floor waits for the disk, does not learn the commit. */
static bool replica_is_left_behind(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (!copy_hears_leader(core))
        return false;
    if (!core->reconciled)
        return core->cut_settling || core->vote_done_seq < core->floor_seq;
    return core->leader_commit_d >
           max_u64(core->memory_pos, core->leader_runs[core->leader_run_count - 1].first_pos);
}

static bool copy_is_used(const struct node_log *log)
{
    return !log_is_unused(atomic_load_explicit(&log->group.unused_ns, memory_order_relaxed),
                          log->env->now_ns, log->env->config);
}

/* TC11: it took the place of a cache without catching up, because it is new or its vote was needed.
 */
static bool replica_is_outrun(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return !log->stand_in.has_caught_up && core->is_voter && core->reconciled &&
           core->memory_pos + core->config.window_bytes < log->stand_in.served_pos;
}

static bool replica_needs_cache(struct node_log *log)
{
    struct log_stand_in *state = &log->stand_in;
    bool is_still =
        state->memory_pos == log->core.memory_pos && state->durable_pos == log->core.durable_pos;
    state->memory_pos = log->core.memory_pos;
    state->durable_pos = log->core.durable_pos;
    bool is_left_behind = replica_is_left_behind(log);
    bool is_held_up = verdict_holds_up(
        log->env, &state->since_ns, is_still && is_left_behind && replica_awaits_disk(&log->core));
    return (is_held_up || (is_left_behind && replica_is_outrun(log))) && !log->env->draining &&
           (state->is_wanted || copy_is_used(log));
}

/* It was rebuilt elsewhere meanwhile, and a tail cache is about to replace it. */
static bool replica_is_obsolete(const struct node_log *log)
{
    return log->core.name_wanted == LEAT_NAME_MIRROR &&
           log->env->config->placement.mirrors == LEAT_MIRRORS_CACHE;
}

/* TC7. A log without a leader may need the replica's vote. Clients wait for a cache that is behind,
 * and do not use it yet. */
static bool replica_keeps_cache(struct node_log *log)
{
    struct node_log *cache = log->stand_in.cache;
    bool is_served = copy_hears_leader(&cache->core) && cache->core.reconciled;
    if (leat_has_lasted(&cache->stand_in.since_ns, !is_served, log->env->now_ns,
                        LEAT_WHILE_NS / 2 + log->env->config->election_max_ns) ||
        !(copy_is_used(cache) || stand_in_is_behind(cache)))
        return false;
    if (!is_served)
        return true;
    if (!replica_awaits_disk(&log->core) && (replica_is_obsolete(log) || !catch_up_goes_on(log))) {
        log->stand_in.has_caught_up = true;
        return false;
    }
    catch_up_visit(log);
    return true;
}

/* TC8: a trim may be what frees a full disk (ADR 0079). */
static void replica_follow_trims(struct node_log *log)
{
    const struct replicated_state *committed = &log->stand_in.cache->committed;
    uint64_t trim_pos = max_u64(committed->trim_pos, committed->tier.local_start_pos);
    if (trim_pos <= log->core.leader_base_pos)
        return;
    log->core.leader_base_pos = trim_pos;
    worker_wake(log);
}

void stand_in_visit(struct node_log *log)
{
    struct log_stand_in *state = &log->stand_in;
    if (log->id == 0 || log_is_cache(log))
        return;
    if (state->cache)
        replica_follow_trims(log);
    bool is_wanted =
        state->cache ? state->is_wanted && replica_keeps_cache(log) : replica_needs_cache(log);
    if (is_wanted == state->is_wanted)
        return;
    state->is_wanted = is_wanted;
    log->group.leaves = false;
    log->table->stand_in_changes++;
}

void stand_in_note_end(struct node_log *log)
{
    log->stand_in.served_pos =
        max_u64(log->stand_in.served_pos, max_u64(log->applied.position, log->told_commit_r));
}

bool stand_in_is_behind(const struct node_log *log)
{
    return log->applied.position < log->stand_in.served_pos;
}

void stand_in_begin(struct node_log *cache)
{
    struct node_log *replica = cache->stand_in.replica;
    LEAT_ASSERT(log_is_cache(cache) && cache->core.name == LEAT_NAME_MIRROR);
    LEAT_ASSERT(worker_log(replica->table, replica->id) == replica && !replica->stand_in.cache);
    worker_wake(replica);
    leat_core_hand_over(&replica->core, &cache->core, replica->env->now_ns);
    replica->stand_in.cache = cache;
    replica->stand_in.has_caught_up = false;
    replica->stand_in.catch_up = (struct log_catch_up){0};
    stand_in_note_end(replica);
    cache->stand_in.served_pos = replica->stand_in.served_pos;
    worker_hide_log(replica->table, replica);
    logger_line(replica->env->out, LEAT_LOG_WARNING,
                "log %u: this node's disk has fallen behind at position %lu: a tail cache serves "
                "the host's clients until it has caught up",
                replica->id, (unsigned long)replica->core.durable_pos);
}

void stand_in_end(struct node_log *cache)
{
    struct node_log *replica = cache->stand_in.replica;
    LEAT_ASSERT(replica->stand_in.cache == cache);
    worker_show_log(replica->table, replica);
    leat_core_hand_over(&cache->core, &replica->core, replica->env->now_ns);
    if (replica->env->closing)
        leat_core_retire(&replica->core);
    replica->stand_in.cache = NULL;
    replica->stand_in.served_pos = cache->stand_in.served_pos;
    replica->stand_in.is_wanted = false;
    replica->stand_in.since_ns = 0;
    replica->group.leaves = false;
    /* TC13: otherwise a mirror is deleted as unused before its clients have attached again. */
    uint64_t unused_ns = atomic_load_explicit(&cache->group.unused_ns, memory_order_relaxed);
    atomic_store_explicit(&replica->group.unused_ns,
                          unused_ns != 0 ? unused_ns : replica->env->now_ns, memory_order_relaxed);
    logger_line(replica->env->out, LEAT_LOG_INFO, "log %u: this node's replica serves again",
                replica->id);
}
