/* SPDX-License-Identifier: Apache-2.0
 *
 * Retention: ten times a second while a log is busy, else once, its leader trims what exceeds the
 * log's budget of bytes or is older than its age, whole segments at a time, by a committed TRIM
 * frame: every replica lets go of the same. The budget of bytes never trims the last two segments.
 * The age spares only the active segment, and closes that one early, with PAD frames, when its
 * oldest record has expired: so a quiet log loses its old records too (ADR 0110).
 *
 * How old a segment is says the BASE frame of the next one (its last log time); it is read once per
 * segment, verified, and remembered. What was trimmed leaves the log here too, on every replica.
 * Worker's thread. Tests: tests/system/clients/test_logs.py.
 */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "logs.h"
#include "storage/blocks.h"

#define RETENTION_LOOK_NS 100000000u
#define RETENTION_ROLL_NS 5000000000u /* between early closes: each writes up to a segment */

/* ---- letting go ---- */

/* What may go is what committed TRIM and TIER frames say. While this log waits for room on a full
 * disk none of its frames commits: there one counts that a majority has in memory, and so does the
 * leader's base (ADR 0079). */
static uint64_t retention_trimmed_to(const struct node_log *log)
{
    const struct node_trim *seen = &log->retention.trim_seen;
    uint64_t early_pos = log->core.leader_base_pos;
    if (seen->trim_pos > early_pos && seen->frame_pos < log->core.commit_r)
        early_pos = seen->trim_pos;
    const struct node_trim *stored = &log->retention.tier_seen;
    if (stored->trim_pos > early_pos && stored->frame_pos < log->core.commit_r &&
        leat_tier_is_used(&log->committed.tier))
        early_pos = stored->trim_pos;
    uint64_t committed_pos = max_u64(log->committed.trim_pos, log->committed.tier.local_start_pos);
    bool counts =
        early_pos > committed_pos && leat_storage_lacks_space(log->env->storage, log->index);
    return counts ? early_pos : committed_pos;
}

__attribute__((noinline)) static void retention_drop_below(struct node_log *log, uint64_t trim_pos)
{
    const struct leat_core *core = &log->core;
    uint64_t held_end =
        core->durable_pos < log->applied.position ? core->durable_pos : log->applied.position;
    if (log->installing || held_end <= core->base_pos)
        return;
    uint64_t last_base = leat_segment_base(&log->shape, held_end - 1);
    if (trim_pos > last_base)
        trim_pos = last_base;
    trim_pos = holds_limit(log, trim_pos);
    if (trim_pos == core->base_pos)
        return;
    LEAT_ASSERT(trim_pos > core->base_pos && trim_pos < held_end);
    struct leat_core_input input = {
        .kind = LEAT_INPUT_BASE, .now_ns = log->env->now_ns, .position = trim_pos};
    leat_core_step(&log->core, &input);
    log_publish_first(log); /* readers find an empty file where it was trimmed */
    if (log_is_cache(log))
        return;
    leat_storage_trim(log->env->storage, log->index, trim_pos);
    if (core->role != LEAT_LEADER && trim_pos > log->committed.tier.local_start_pos)
        logger_line(log->env->out, LEAT_LOG_INFO,
                    "log %u: dropping data below position %lu: its leader committed a trim",
                    log->id, (unsigned long)trim_pos);
}

void retention_let_go(struct node_log *log)
{
    uint64_t trim_pos = retention_trimmed_to(log);
    if (trim_pos > log->core.base_pos)
        retention_drop_below(log, trim_pos);
}

/* ---- trimming, at the leader ---- */

uint64_t log_trim_limit(const struct node_log *log)
{
    const struct leat_parts *committed = log->committed.parts, *tail = log->tail.parts;
    if (!tail->was_used)
        return UINT64_MAX;
    /* Between what is applied and commitD may lie a row that only the tail has removed. */
    uint64_t limit = log->applied.position;
    if (leat_parts_position(committed, committed->oldest) < limit)
        limit = leat_parts_position(committed, committed->oldest);
    return leat_segment_base(&log->shape, limit);
}

static uint64_t retention_limit(const struct node_log *log)
{
    uint64_t end = leat_segment_base(&log->shape, log->core.commit_d);
    return end > log->shape.segment_bytes ? end - log->shape.segment_bytes : 0;
}

/* Does a committed record lie where no budget of bytes reaches? */
static bool retention_has_new_record(const struct node_log *log)
{
    const struct leat_chain *base = &log->retention.newest_base;
    return base->position >= retention_limit(log) && base->position < log->applied.position &&
           base->next_offset < log->applied.next_offset;
}

/* The segment base below which bytes exceed the budget. */
static uint64_t retention_by_bytes(const struct node_log *log)
{
    uint64_t held = log->core.commit_d - log_first_pos(log);
    if (log->retention.bytes == 0 || held <= log->retention.bytes)
        return 0;
    if (log->service_flag == LEAT_LABEL_CONTROL && !retention_has_new_record(log))
        return 0; /* frames without records must not push out the last control record */
    uint64_t excess = held - log->retention.bytes;
    return leat_segment_base(&log->shape,
                             log_first_pos(log) + excess + log->shape.segment_bytes - 1);
}

static uint64_t retention_oldest_end_pos(const struct node_log *log)
{
    return leat_segment_base(&log->shape, max_u64(log->core.base_pos, log_first_pos(log))) +
           log->shape.segment_bytes;
}

/* Asks for the BASE frame behind a segment; the answer comes to retention_read_done(). */
static void retention_read(struct node_log *log, uint64_t next_base)
{
    struct node_retention *retention = &log->table->retention;
    if (retention->log)
        return; /* one at a time per worker */
    if (leat_storage_read(log->env->storage, log->index, next_base, NODE_BASE_BLOCKS_BYTES,
                          retention->block, retention) != LEAT_OK)
        return;
    retention->log = log;
    retention->base_pos = next_base;
}

void retention_read_done(struct log_table *logs, int64_t result)
{
    struct node_retention *retention = &logs->retention;
    struct node_log *log = retention->log;
    struct leat_chain chain;
    retention->log = NULL;
    if (!log || logs->all[log->index] != log || result < (int64_t)LEAT_BLOCK_BYTES)
        return;
    if (leat_chain_at_base(&log->shape, retention->base_pos, retention->block, (uint64_t)result,
                           &chain) != LEAT_OK) {
        leat_storage_suspect(logs->env->storage, log->index, retention->base_pos);
        return; /* nothing is let go on the word of a damaged frame */
    }
    if (chain.position == retention_oldest_end_pos(log))
        log->retention.oldest_end = chain;
    else
        log->retention.later_end = chain;
    log->retention.looked_ns = 0; /* at once */
    worker_wake(log);
}

/* Notes the committed end, so that the ring of marks spans two retention ages. */
static void retention_mark(struct node_log *log)
{
    uint64_t now_ns = log->env->now_ns;
    const struct node_mark *newest =
        &log->retention.marks[(log->retention.mark_count + NODE_MARKS - 1) % NODE_MARKS];
    if (log->retention.mark_count == 0 ||
        now_ns - newest->ns >= log->retention.ns / (NODE_MARKS / 2))
        log->retention.marks[log->retention.mark_count++ % NODE_MARKS] =
            (struct node_mark){now_ns, log->applied.next_offset, log->applied.last_time_ns};
}

/* Are all records below next_offset, the last one stamped time_ns, older than the retention age? */
static bool retention_has_expired(const struct node_log *log, uint64_t next_offset,
                                  uint64_t time_ns)
{
    if (time_ns <= log->env->stamp_ns + LEAT_CLOCK_TOLERANCE_NS && !leat_stamp_is_doubtful(time_ns))
        return leat_cluster_clock_age(&log->peers->clock, log->env->stamp_ns, time_ns) >
               log->retention.ns;
    /* A timestamp that is doubtful or in the future tells no age. The monotonic clock does. */
    for (uint32_t i = 0; i < NODE_MARKS && i < log->retention.mark_count; i++) {
        const struct node_mark *mark = &log->retention.marks[i];
        if (mark->next_offset >= next_offset && log->env->now_ns - mark->ns > log->retention.ns)
            return true;
    }
    return false;
}

/* Is `end` the chain before the committed BASE frame at base_pos? If not, it may be later. */
static bool retention_load_end(struct node_log *log, struct leat_chain *end, uint64_t base_pos)
{
    if (base_pos >= log->applied.position)
        return false;
    if (log->retention.newest_base.position == base_pos)
        *end = log->retention.newest_base;
    if (end->position != base_pos && base_pos <= retention_limit(log))
        retention_read(log, base_pos);
    return end->position == base_pos;
}

/* Records with doubtful timestamps are at least as old as the next segment that ends with a
 * trusted one. Without this, a node that restarts often would never trim them. */
static uint64_t retention_by_later_age(struct node_log *log, uint64_t oldest_end_pos)
{
    struct log_retention *retention = &log->retention;
    const struct leat_chain *end = &retention->later_end;
    if (retention->later_pos <= oldest_end_pos)
        retention->later_pos = oldest_end_pos + log->shape.segment_bytes;
    if (!retention_load_end(log, &retention->later_end, retention->later_pos))
        return 0;
    if (!leat_stamp_is_doubtful(end->last_time_ns))
        return retention_has_expired(log, end->next_offset, end->last_time_ns) ? end->position : 0;
    retention->later_pos += log->shape.segment_bytes;
    return 0;
}

static uint64_t retention_by_age(struct node_log *log)
{
    const struct leat_chain *end = &log->retention.oldest_end;
    uint64_t end_pos = retention_oldest_end_pos(log);
    if (!retention_load_end(log, &log->retention.oldest_end, end_pos))
        return 0;
    if (retention_has_expired(log, end->next_offset, end->last_time_ns))
        return end_pos;
    return leat_stamp_is_doubtful(end->last_time_ns) ? retention_by_later_age(log, end_pos) : 0;
}

/* Does the active segment hold a record that has expired? */
static bool retention_wants_roll(const struct node_log *log, uint64_t active_pos)
{
    /* after a cut across a BASE frame it is not known at which offset the segment begins */
    uint64_t first_offset = log->retention.newest_base.position == active_pos
                                ? log->retention.newest_base.next_offset
                                : 0;
    if (log->applied.next_offset <= first_offset)
        return false;
    for (uint32_t i = 0; i < NODE_MARKS && i < log->retention.mark_count; i++) {
        const struct node_mark *mark = &log->retention.marks[i];
        if (mark->next_offset > first_offset &&
            retention_has_expired(log, mark->next_offset, mark->time_ns))
            return true;
    }
    return retention_has_expired(log, log->applied.next_offset, log->applied.last_time_ns);
}

static void retention_begin_roll(struct node_log *log)
{
    uint64_t active_pos = leat_segment_base(&log->shape, log->chain.position - 1);
    if (log->retention.roll_to_pos != 0 || leat_storage_is_full(log->env->storage) ||
        (log->retention.rolled_ns != 0 &&
         log->env->now_ns - log->retention.rolled_ns < RETENTION_ROLL_NS) ||
        !retention_wants_roll(log, active_pos))
        return;
    log->retention.rolled_ns = log->env->now_ns;
    log->retention.roll_to_pos = active_pos + log->shape.segment_bytes;
}

/* One PAD frame a pass, within half of the window: the rest is the clients'. Each commit brings
 * the next pass. */
static void retention_roll(struct node_log *log)
{
    if (log->chain.position > log->retention.roll_to_pos)
        log->retention.roll_to_pos = 0;
    else if (log->chain.position - log->core.commit_d < log->core.config.window_bytes / 2)
        (void)log_pad_segment(log, log->retention.roll_to_pos);
}

static void retention_trim(struct node_log *log, uint64_t trim_pos, const char *key, uint64_t limit,
                           const char *unit)
{
    if (trim_pos > log_trim_limit(log))
        trim_pos = log_trim_limit(log);
    struct leat_trim_payload trim = {.trim_pos = trim_pos};
    if (trim_pos <= log->tail.trim_pos || trim_pos <= log_first_pos(log) ||
        log_append(log, LEAT_FRAME_TRIM, 0, 0, &trim, sizeof(trim)) != LEAT_OK)
        return;
    logger_line(log->env->out, LEAT_LOG_INFO,
                "log %u: trimmed to position %lu, by retention: the records below exceed its %s "
                "of %lu %s",
                log->id, (unsigned long)trim_pos, key, (unsigned long)limit, unit);
}

void retention_judge_age(struct node_log *log, const struct leat_chain *end)
{
    if (!log->env->clock_is_pending &&
        retention_has_expired(log, end->next_offset, end->last_time_ns))
        retention_trim(log, end->position, "age", log->retention.ns / 1000000u, "ms");
}

void retention_tick(struct node_log *log)
{
    if ((log->retention.bytes | log->retention.ns | log->retention.tier_flags |
         log->retention.roll_to_pos) == 0 ||
        !leat_core_may_append(&log->core) || !log->tail_is_valid)
        return;
    if (log->retention.roll_to_pos != 0)
        retention_roll(log);
    if (log->env->now_ns - log->retention.looked_ns < RETENTION_LOOK_NS)
        return;
    log->retention.looked_ns = log->env->now_ns;
    if (log->retention.tier_flags != 0)
        tiering_tick(log);
    uint64_t by_bytes = retention_by_bytes(log), limit = retention_limit(log);
    by_bytes = by_bytes < limit ? by_bytes : limit;
    log->parts.wanted_trim_pos = by_bytes > log_trim_limit(log) ? by_bytes : 0;
    retention_trim(log, by_bytes, "size", log->retention.bytes, "bytes");
    if (log->retention.ns == 0 || log->env->clock_is_pending)
        return;
    retention_mark(log);
    retention_trim(log, retention_by_age(log), "age", log->retention.ns / 1000000u, "ms");
    retention_begin_roll(log);
}
