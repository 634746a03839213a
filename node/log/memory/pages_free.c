/* SPDX-License-Identifier: Apache-2.0
 *
 * The sweep that takes pages back from sparse arenas (pages.h, rule LG3).
 * Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include "base/assert.h"
#include "logs.h"
#include "pager.h"
#include "storage/blocks.h"
#include "storage/sparse.h"
#include "gap_repair.h"

#define SWEEP_NS          20000000u
#define SWEEP_SHORT_NS    2000000u                           /* while memory is short */
#define BUSY_BYTES        LEAT_TABLE_SIZE(256u << 10, 8192u) /* of growth since a log was idle */
#define AWAITED_NS        5000000000u /* for a write that waited to be sent again */
#define BUSY_AHEAD_BYTES  (64u << 10) /* that a busy log keeps while memory is short */
#define LAST_FRAMES_BYTES (8u << 10)  /* an idle log frees longer ones behind a PAD frame */

/* ---- the new horizon ---- */

/* A hint may be left from frames that were dropped. */
static bool frame_begins_at(const struct node_log *log, uint64_t position)
{
    const struct leat_frame *frame = (const void *)log_at(log, position);
    uint64_t room =
        min_u64(log->applied.position - position, leat_segment_room(&log->shape, position));
    return room >= sizeof(*frame) && frame->length_bytes >= sizeof(*frame) &&
           frame->length_bytes <= room &&
           leat_frame_crc(&log->shape, position, frame, frame + 1) == frame->crc;
}

/* The last end of a batch or frame in (position, limit_pos]; 0: there is none. */
static uint64_t walk_to_boundary(const struct node_log *log, uint64_t position, uint64_t limit_pos)
{
    uint64_t found_pos = 0;
    for (;;) {
        const struct leat_frame *frame = (const void *)log_at(log, position);
        if (frame->length_bytes < sizeof(*frame) ||
            frame->length_bytes > leat_segment_room(&log->shape, position))
            return 0;
        position += leat_frame_extent(&log->shape, position, frame->length_bytes);
        if (position > limit_pos)
            return found_pos;
        if (!(frame->type_flags & LEAT_FRAME_FLAG_CONTINUES))
            found_pos = position;
    }
}

/* Every frame below the result lies wholly below stored_pos, so a reader finds it in one place.
 * The last committed frame stays, by which recovery knows the arena (row A4). */
static uint64_t next_horizon(const struct node_log *log, uint64_t horizon_pos, uint64_t stored_pos,
                             uint64_t durable_pos)
{
    const uint64_t step = LEAT_ARENA_HINT_STEP_BYTES;
    uint64_t safe_pos = min_u64(log->applied.position, durable_pos);
    if (min_u64(stored_pos, safe_pos) <= horizon_pos)
        return horizon_pos;
    uint64_t limit_pos = min_u64(stored_pos, safe_pos - 1);
    for (uint64_t piece = limit_pos / step + 1; piece-- > horizon_pos / step;) {
        uint64_t hint = log->arena.hints[piece % leat_arena_hint_count(log->arena.arena_bytes)];
        uint64_t from_pos = max_u64(hint / step == piece ? hint : 0, horizon_pos);
        if (from_pos / step != piece || from_pos > limit_pos || !frame_begins_at(log, from_pos))
            continue;
        uint64_t found_pos = walk_to_boundary(log, from_pos, limit_pos);
        if (found_pos != 0)
            return found_pos;
    }
    return horizon_pos;
}

bool pages_open_recovered(struct node_log *log, struct leat_recovered *recovered)
{
    uint64_t horizon_pos = node_arena_low(&log->arena);
    uint64_t placed_pos = leat_storage_placed_pos(log->env->storage, log->index);
    /* LG3: a truncation at the commit takes that block out of its place again. */
    uint64_t stored_pos = min_u64(placed_pos, block_of(recovered->commit_d));
    if (log->pages.is_sparse && recovered->kind == LEAT_RECOVERED_DISK)
        horizon_pos = recovered->horizon_pos =
            next_horizon(log, recovered->horizon_pos, stored_pos, recovered->durable_pos);
    if (log->pages.is_sparse)
        leat_storage_free_below(log->env->storage, log->index, horizon_pos);
    return pages_open(log, horizon_pos, recovered->chain.position);
}

/* ---- one log ---- */

/* True: the horizon will rise no further, unless the log grows. */
static bool horizon_raise(struct node_log *log)
{
    bool is_final = true;
    uint64_t horizon_pos = node_arena_low(&log->arena);
    uint64_t sent_pos = leat_port_lowest_referenced(log->env->port, log->index);
    /* A tail cache's readers fetch from a replica. */
    uint64_t stored_pos = log_is_cache(log) ? log->applied.position
                                            : leat_storage_read_back(log->env->storage, log->index,
                                                                     horizon_pos, &is_final);
    uint64_t next_pos =
        next_horizon(log, horizon_pos, min_u64(stored_pos, sent_pos), log->core.durable_pos);
    if (next_pos > horizon_pos) {
        if (!log_is_cache(log))
            leat_storage_free_below(log->env->storage, log->index, next_pos);
        store_release(&log->arena.header->horizon, next_pos);
    }
    return is_final && sent_pos == UINT64_MAX;
}

/* The end of all bytes that lie in the arena, verified or not. */
static uint64_t written_end(const struct node_log *log)
{
    const struct node_assembler *assembler = &log->assembler;
    uint64_t end_pos =
        max_u64(max_u64(log->chain.position, log->kept_end), assembler->ahead.position);
    return assembler->count > 0 ? max_u64(end_pos, assembler->intervals[assembler->count - 1].end)
                                : end_pos;
}

static void shrink(struct node_log *log, bool is_idle, uint64_t share_bytes)
{
    const struct log_pages *pages = &log->pages;
    uint64_t begin_pos = block_of(node_arena_low(&log->arena));
    uint64_t end_pos = block_end(written_end(log) + 1) + PAGES_SPARE_BYTES;
    if (!is_idle)
        end_pos = max_u64(end_pos, block_end(pages->admitted_pos)) +
                  max_u64(BUSY_AHEAD_BYTES, block_of(share_bytes / 2));
    if (pages->has_holes)
        end_pos = min_u64(end_pos, pages->end_pos);
    if (begin_pos < end_pos && end_pos - begin_pos < pages->charged_bytes)
        pages_keep_only(log, begin_pos, end_pos);
}

/* A PAD frame fills the last block, so that the frames before it go to their file whole. */
static bool pad_last_block(struct node_log *log)
{
    uint64_t position = log->chain.position;
    uint64_t end_pos = block_end(position + LEAT_FRAME_HEADER_BYTES);
    if (!log_rules(log) || position == log->pages.padded_pos ||
        position - node_arena_low(&log->arena) <= LAST_FRAMES_BYTES)
        return false;
    worker_wake(log);
    if (log_append(log, LEAT_FRAME_PAD, 0, 0, NULL,
                   (uint32_t)(end_pos - position - LEAT_FRAME_HEADER_BYTES)) == LEAT_OK)
        log->pages.seen_pos = log->pages.padded_pos = log->chain.position;
    return true;
}

void pages_resume(struct node_log *log)
{
    uint64_t refused_pos = log->pages.refused_pos;
    if (refused_pos == 0 || !log_has_pages(log, refused_pos))
        return;
    log->pages.admitted_pos = refused_pos;
    log->pages.awaited_pos = log->chain.position;
    log->pages.refused_pos = 0;
    worker_wake(log);
    log_ask_again(log, refused_pos);
}

/* A folded log makes room when half of its ring is in use. */
static void sweep_folded(struct node_log *log)
{
    const struct log_pages *pages = &log->pages;
    struct pages_table *table = &log->table->pages;
    uint64_t written_pos = written_end(log), begin_pos = pages->begin_pos;
    bool is_tight =
        pages->refused_pos != 0 || written_pos >= begin_pos + log->shape.segment_bytes / 2;
    if (pages->fold == FOLD_FOLDED && (is_tight || !pages->is_busy) && !horizon_raise(log) &&
        !is_tight)
        return; /* an idle log first frees what it would have to copy */
    fold_step(log, written_pos);
    pages_resume(log);
    if (is_tight || pages->fold != FOLD_FOLDED)
        table->sweep_ns = min_u64(table->sweep_ns, log->env->now_ns + SWEEP_SHORT_NS);
}

/* True: the log rests, and needs no further look until it asks for pages. */
static bool sweep_log(struct node_log *log, bool is_short)
{
    struct log_pages *pages = &log->pages;
    if (pages->seen_pos != log->chain.position) {
        pages->seen_pos = log->chain.position;
        pages->seen_ns = log->env->now_ns;
    }
    uint64_t awaited_ns = pages->awaited_pos == log->chain.position ? AWAITED_NS : 0;
    bool is_idle =
        log->env->now_ns - pages->seen_ns >= max_u64(log->env->config->idle_after_ns, awaited_ns);
    pages_set_busy(log, !is_idle && log->chain.position >= pages->rested_pos + BUSY_BYTES);
    if (!pages_can_ask(log) || log->installing || log->core.cut_settling)
        return false;
    if (pages->fold != FOLD_FLAT) {
        sweep_folded(log);
        return false;
    }
    if (pages->is_busy && fold_is_wanted(log)) {
        (void)horizon_raise(log);
        if (fold_enter(log, written_end(log)))
            return false;
    }
    if ((!is_idle && !is_short) || log->env->draining)
        return false;
    /* Half of a share is for the pages ahead. Each freeing costs a write and a read. */
    uint64_t share_bytes = pages_share(log);
    if (pages->charged_bytes < share_bytes &&
        log->chain.position - node_arena_low(&log->arena) < share_bytes / 2)
        return false;
    bool is_final = horizon_raise(log) && log->applied.position == log->chain.position &&
                    log->core.durable_pos == log->chain.position;
    if (is_final && pad_last_block(log))
        return false;
    shrink(log, is_idle, share_bytes);
    if (!is_idle || !is_final ||
        !(log_is_cache(log) || leat_storage_rest(log->env->storage, log->index)))
        return false;
    pages->rested_pos = log->chain.position;
    pages->refused_pos = pages->lacks_ns = 0;
    if (log->chain.position - node_arena_low(&log->arena) > LAST_FRAMES_BYTES)
        pages->ask_pos = 0; /* its leader's PAD frame brings another look */
    return pages->has_holes;
}

/* ---- all logs ---- */

static uint32_t sweep_next(struct pages_table *table)
{
    uint32_t word = table->next_index / 64;
    uint64_t bits = table->watched[word] & ~UINT64_C(0) << table->next_index % 64;
    while (bits == 0) {
        word = (word + 1) % (NODE_LOGS_MAX / 64);
        bits = table->watched[word];
    }
    uint32_t index = word * 64 + (uint32_t)__builtin_ctzll(bits);
    table->next_index = (index + 1) % NODE_LOGS_MAX;
    return index;
}

static void sweep(struct log_table *logs)
{
    struct pages_table *table = &logs->pages;
    bool is_short = logs->env->now_ns < atomic_load(&logs->env->pager->short_until_ns);
    if (logs->env->now_ns >= table->sweep_ns) {
        table->sweep_ns = logs->env->now_ns + (is_short ? SWEEP_SHORT_NS : SWEEP_NS) /
                                                  (table->watched_count > NODE_STEP_LOGS ? 2 : 1);
        table->sweep_left = (uint32_t)min_u64(table->watched_count, NODE_STEP_LOGS);
    }
    LEAT_ASSERT(table->sweep_left <= table->watched_count);
    for (uint32_t i = 0; i < logs->chore_logs && table->sweep_left > 0; i++) {
        table->sweep_left--;
        uint32_t index = sweep_next(table);
        struct node_log *log = logs->all[index];
        if (log && log->pages.is_sparse && !sweep_log(log, is_short))
            continue;
        table->watched[index / 64] &= ~(UINT64_C(1) << index % 64);
        LEAT_ASSERT(table->watched_count > 0);
        table->watched_count--;
    }
}

void pages_tick(struct log_table *logs)
{
    struct pages_table *table = &logs->pages;
    table->due_ns = UINT64_MAX;
    if (!logs->env->pager)
        return;
    for (const struct pager_job *job; (job = pages_take_done(logs)) != NULL;) {
        if (logs->all[job->log->index] != job->log) /* it is being deleted */
            continue;
        fold_take_job(job);
        pages_resume(job->log);
    }
    if (logs->env->now_ns >= table->sweep_ns || table->sweep_left > 0)
        sweep(logs);
    const struct pager_queue *queue = &logs->env->pager->queues[logs->env->number];
    if (table->sweep_left > 0 ||
        queue->taken != atomic_load_explicit(&queue->asked, memory_order_relaxed))
        table->due_ns = 0;
    else if (table->watched_count > 0)
        table->due_ns = table->sweep_ns;
}
