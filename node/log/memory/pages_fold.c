/* SPDX-License-Identifier: Apache-2.0
 *
 * Folded arenas (pages.h, rules LG7 and LG8). A busy log whose ring does not fit the memory wraps
 * at one segment. Its range of positions then moves without the pager: what LG3 would free is used
 * again. A log that needs a longer range unfolds. Worker's thread.
 * Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include "logs.h"
#include "pager.h"
#include "storage/blocks.h"
#include "storage/sparse.h"

/* A log unfolds if a write waits so long while nothing moves. It then stays flat for a while. */
#define STUCK_NS LEAT_TABLE_SIZE(1000000000ull, 50000000ull)
#define FLAT_NS  (5 * STUCK_NS)
/* Of a segment, that a log writes before it folds. */
#define GROWN_SHARE LEAT_TABLE_SIZE(2u, 128u)

static void storage_follow(struct node_log *log)
{
    leat_storage_move_ring(log->env->storage, log->index, log->arena.bytes,
                           log->arena.ring_mask + 1);
}

/* LG7: only bytes below the horizon are overwritten. */
static void fold_advance(struct node_log *log)
{
    struct log_pages *pages = &log->pages;
    uint64_t begin_pos = block_of(node_arena_low(&log->arena));
    if (begin_pos != pages->begin_pos || pages->refused_pos == 0)
        pages->moved_ns = log->env->now_ns;
    atomic_thread_fence(memory_order_release); /* H3: pairs with the reader's acquire fence */
    pages_set_fold(log, FOLD_FOLDED);
    pages_set(log, begin_pos, begin_pos + log->shape.segment_bytes);
}

/* ---- folding ---- */

bool fold_is_wanted(const struct node_log *log)
{
    return log->arena.header->may_fold.value && !log_is_cache(log) &&
           log->env->now_ns >= log->pages.flat_until_ns &&
           log->chain.position >= log->pages.rested_pos + log->shape.segment_bytes / GROWN_SHARE &&
           pages_favour_fold(log);
}

/* The bytes in use must lie in one segment. They then stay where they are. */
bool fold_enter(struct node_log *log, uint64_t written_pos)
{
    struct log_pages *pages = &log->pages;
    uint64_t begin_pos = block_of(node_arena_low(&log->arena));
    uint64_t base_pos = leat_segment_base(&log->shape, begin_pos);
    uint64_t end_pos = base_pos + log->shape.segment_bytes;
    uint64_t charge = max_u64(pages->charged_bytes, log->shape.segment_bytes);
    if (written_pos > end_pos || charge - pages->charged_bytes > pages_left_bytes(log))
        return false;
    pages_set_fold(log, FOLD_ENTERING);
    pages_set(log, begin_pos, pages->has_holes ? min_u64(pages->end_pos, end_pos) : end_pos);
    pages_reserve(
        &(struct pager_job){
            .log = log, .begin_pos = base_pos, .end_pos = end_pos, .frees = true, .reserves = true},
        charge);
    return true;
}

/* ---- unfolding ---- */

static void fold_end(struct node_log *log)
{
    pages_set_fold(log, FOLD_FLAT);
    log->pages.flat_until_ns = log->env->now_ns + FLAT_NS;
}

/* The log takes no further pages until it is flat. If the budget has shrunk below what the folded
 * logs hold, only an overdraft lets any of them give memory back. */
static void fold_leave(struct node_log *log, uint64_t written_pos)
{
    struct log_pages *pages = &log->pages;
    struct node_pager *pager = log->env->pager;
    uint64_t end_pos = min_u64(block_end(written_pos + 1), pages->end_pos);
    uint64_t bytes = end_pos - pages->begin_pos;
    LEAT_ASSERT(pages->begin_pos < end_pos);
    uint64_t held_bytes = atomic_load(&pager->folded_bytes) +
                          atomic_load(&pager->sparse_count) * LEAT_SPARSE_CHARGE_BYTES;
    if (bytes > pages_left_bytes(log) && held_bytes + bytes <= pages_allowance(log)) {
        atomic_store(&pager->short_until_ns, log->env->now_ns + STUCK_NS);
        atomic_store(&pager->starved_until_ns, log->env->now_ns + STUCK_NS);
        return;
    }
    pages_set_fold(log, FOLD_LEAVING);
    pages_set(log, pages->begin_pos, end_pos);
    pages_reserve(
        &(struct pager_job){
            .log = log, .begin_pos = pages->begin_pos, .end_pos = end_pos, .reserves = true},
        pages->charged_bytes + bytes);
}

/* LG7: the old place goes only when nothing reads it. */
static void fold_release(struct node_log *log)
{
    if (leat_storage_reads_arena(log->env->storage, log->index) ||
        leat_port_lowest_referenced(log->env->port, log->index) != UINT64_MAX)
        return;
    fold_end(log);
    pages_keep_only(log, log->pages.begin_pos, log->pages.end_pos);
}

void fold_step(struct node_log *log, uint64_t written_pos)
{
    const struct log_pages *pages = &log->pages;
    if (pages->fold == FOLD_LEFT) {
        fold_release(log);
        return;
    }
    LEAT_ASSERT(pages->fold == FOLD_FOLDED);
    fold_advance(log);
    bool is_stuck = pages->refused_pos > pages->end_pos &&
                    (pages->owes_term || log->env->now_ns - pages->moved_ns >= STUCK_NS);
    if ((is_stuck || !pages_favour_fold(log)) && log->env->now_ns >= pages->retry_ns)
        fold_leave(log, written_pos);
}

/* A reset has taken a log out of either state. */
void fold_take_job(const struct pager_job *job)
{
    struct node_log *log = job->log;
    enum fold_state state = log->pages.fold;
    if (state == FOLD_ENTERING && job->failed) {
        fold_end(log);
    } else if (state == FOLD_ENTERING) {
        node_arena_fold(&log->arena, job->begin_pos);
        storage_follow(log);
        log->pages.moved_ns = log->env->now_ns;
        fold_advance(log);
    } else if (state == FOLD_LEAVING && job->failed) {
        fold_advance(log);
    } else if (state == FOLD_LEAVING) {
        node_arena_unfold(&log->arena, job->begin_pos, job->end_pos);
        storage_follow(log);
        pages_set_fold(log, FOLD_LEFT);
    }
}

bool fold_recover(struct node_log *log, bool is_valid)
{
    if (log->arena.header->version != LEAT_ARENA_VERSION_FOLDED)
        return true;
    uint64_t begin_pos = block_of(node_arena_low(&log->arena));
    uint64_t end_pos = begin_pos + (is_valid ? log->shape.segment_bytes : 0);
    if (!pager_reserve(&log->arena, begin_pos, end_pos))
        return false;
    node_arena_unfold(&log->arena, begin_pos, end_pos);
    return true;
}
