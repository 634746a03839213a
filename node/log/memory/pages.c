/* SPDX-License-Identifier: Apache-2.0
 *
 * A sparse arena's range of pages, its growth, and the account against memory.budget (pages.h).
 * Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include "base/assert.h"
#include "base/system/pages.h"
#include "logs.h"
#include "pager.h"
#include "storage/blocks.h"

#define AHEAD_BYTES_MIN (16u << 10)
#define AHEAD_BYTES_MAX (4u << 20)
#define AHEAD_SHARE     64u /* of the memory that is left, at most */
#define RETRY_NS        5000000u
#define STARVED_NS      50000000u /* a write that waits so long for memory suspends all shares */
#define SHORT_NS        1000000000u

/* ---- the account ---- */

static void pages_charge(struct node_log *log, uint64_t bytes)
{
    struct node_pager *pager = log->env->pager;
    struct log_pages *pages = &log->pages;
    if (!pager) /* a benchmark's worker has no node */
        return;
    bytes = min_u64(bytes, log->arena.arena_bytes);
    LEAT_ASSERT(atomic_load(pages->is_sparse ? &pager->sparse_bytes : &pager->whole_bytes) >=
                pages->charged_bytes);
    atomic_fetch_add(pages->is_sparse ? &pager->sparse_bytes : &pager->whole_bytes,
                     bytes - pages->charged_bytes);
    if (pages->is_sparse)
        atomic_fetch_add(&pager->sparse_count,
                         (uint64_t)(bytes != 0) - (pages->charged_bytes != 0));
    pages->charged_bytes = bytes;
}

void pages_set(struct node_log *log, uint64_t begin_pos, uint64_t end_pos)
{
    struct log_pages *pages = &log->pages;
    pages->begin_pos = begin_pos;
    pages->end_pos = end_pos;
    pages->ask_pos = end_pos - (end_pos - min_u64(end_pos, log->chain.position)) / 2;
    if (pages->fold != FOLD_FLAT) /* the sweep moves its range */
        pages->ask_pos = end_pos;
    pages->has_holes = end_pos - begin_pos < log->arena.arena_bytes;
}

bool pages_open(struct node_log *log, uint64_t begin_pos, uint64_t end_pos)
{
    if (!log->pages.is_sparse) {
        pages_charge(log, log->arena.arena_bytes);
        return true;
    }
    log->pages.rested_pos = end_pos;
    begin_pos = block_of(begin_pos);
    end_pos = block_end(end_pos + 1) + PAGES_SPARE_BYTES;
    pager_free_outside(&log->arena, begin_pos, end_pos);
    pages_set(log, begin_pos, end_pos);
    pages_charge(log, end_pos - begin_pos);
    return pager_reserve(&log->arena, begin_pos, end_pos);
}

void pages_close(struct node_log *log)
{
    pages_set_busy(log, false);
    pages_set_fold(log, FOLD_FLAT);
    if (log->pages.charged_bytes != 0)
        pages_charge(log, 0);
}

/* ---- jobs ---- */

static struct pager_queue *queue_of(const struct node_env *env)
{
    return &env->pager->queues[env->number];
}

bool pages_can_ask(const struct node_log *log)
{
    const struct pager_queue *queue = queue_of(log->env);
    return !log->pages.has_job && !log->pages.is_frozen &&
           atomic_load_explicit(&queue->asked, memory_order_relaxed) - queue->taken < PAGER_JOBS;
}

static void pages_ask(struct pager_job job)
{
    struct node_log *log = job.log;
    struct pager_queue *queue = queue_of(log->env);
    uint32_t asked = atomic_load_explicit(&queue->asked, memory_order_relaxed);
    LEAT_ASSERT(pages_can_ask(log));
    log->pages.has_job = true;
    log->table->pages.due_ns = 0;
    queue->jobs[asked % PAGER_JOBS] = job;
    /* release: pairs with pager_step() */
    atomic_store_explicit(&queue->asked, asked + 1, memory_order_release);
    leat_doorbell_ring(&log->env->pager->pause.bell);
}

void pages_reserve(const struct pager_job *job, uint64_t charge_bytes)
{
    job->log->pages.charged_before = job->log->pages.charged_bytes;
    pages_charge(job->log, charge_bytes);
    pages_ask(*job);
}

void pages_watch(struct node_log *log)
{
    struct pages_table *table = &log->table->pages;
    uint64_t bit = UINT64_C(1) << log->index % 64;
    log->pages.seen_ns = log->env->now_ns;
    table->watched_count += !(table->watched[log->index / 64] & bit);
    table->watched[log->index / 64] |= bit;
    table->due_ns = 0;
}

static void pages_lack(struct node_log *log, const char *what)
{
    static _Thread_local struct logger_rate rate;
    struct node_env *env = log->env;
    log->pages.retry_ns = env->now_ns + RETRY_NS;
    atomic_store(&env->pager->short_until_ns, env->now_ns + SHORT_NS);
    if (log->pages.refused_pos == 0)
        return;
    if (log->pages.lacks_ns == 0)
        log->pages.lacks_ns = env->now_ns;
    if (env->now_ns - log->pages.lacks_ns >= STARVED_NS)
        atomic_store(&env->pager->starved_until_ns, env->now_ns + SHORT_NS);
    atomic_fetch_add(&env->pager->refusals, 1);
    logger_limited(env->out, &rate, env->now_ns, LEAT_LOG_WARNING,
                   "log %u: appends are waiting for memory: %s", log->id, what);
}

/* A log gets more ahead the more it has grown. Large steps end where a huge page does. */
static uint64_t pages_wish(const struct node_log *log, uint64_t needed_pos, uint64_t left_bytes)
{
    uint64_t grown = needed_pos - min_u64(needed_pos, log->pages.rested_pos);
    uint64_t ahead =
        min_u64(min_u64(AHEAD_BYTES_MIN + 4 * grown, AHEAD_BYTES_MAX), left_bytes / AHEAD_SHARE);
    uint64_t end_pos = block_of(needed_pos + (log->pages.retry_ns != 0 ? 0 : ahead));
    if (end_pos >= needed_pos + AHEAD_BYTES_MAX)
        end_pos -= (end_pos + LEAT_ARENA_HEADER_BYTES) % LEAT_HUGE_PAGE_BYTES;
    return min_u64(end_pos, log->pages.begin_pos + log->arena.arena_bytes);
}

static void pages_grow(struct node_log *log)
{
    struct log_pages *pages = &log->pages;
    struct node_pager *pager = log->env->pager;
    uint64_t allowance = pages_allowance(log);
    uint64_t left_bytes = pages_left_bytes(log);
    uint64_t end_pos =
        pages_wish(log, block_end(max_u64(pages->refused_pos, pages->end_pos + 1)), left_bytes);
    uint64_t charge =
        min_u64(pages->charged_bytes + end_pos - pages->end_pos, log->arena.arena_bytes);
    if (left_bytes < allowance / 4)
        atomic_store(&pager->short_until_ns, log->env->now_ns + SHORT_NS);
    if (charge - pages->charged_bytes > left_bytes) {
        pages_lack(log, "raise memory.budget");
        return;
    }
    pages_reserve(
        &(struct pager_job){
            .log = log, .begin_pos = pages->end_pos, .end_pos = end_pos, .reserves = true},
        charge);
}

bool pages_admit(struct node_log *log, uint64_t end_pos)
{
    struct log_pages *pages = &log->pages;
    if (end_pos > pages->end_pos || pages->is_frozen)
        pages->refused_pos = max_u64(pages->refused_pos, end_pos);
    if (pages->is_frozen)
        return false;
    pages_watch(log); /* also while a job is in flight: no further frame may follow */
    if (pages->fold == FOLD_FLAT && pages_can_ask(log) && log->env->now_ns >= pages->retry_ns)
        pages_grow(log);
    return end_pos <= pages->end_pos;
}

/* The old pages stay until the sweep frees them: storage may still be writing from them. */
void pages_reset(struct node_log *log, uint64_t position)
{
    log->pages.refused_pos = 0;
    if (!log->pages.has_holes)
        return;
    if (log->arena.header->fold.value != 0) { /* V1 guards the old bytes, as in a whole ring */
        pages_set_fold(log, FOLD_FOLDED);
        pages_set(log, position, position + log->shape.segment_bytes);
        return;
    }
    pages_set_fold(log, FOLD_FLAT);
    pages_set(log, position, position);
    (void)pages_admit(log, position);
}

void pages_keep_only(struct node_log *log, uint64_t begin_pos, uint64_t end_pos)
{
    pages_set(log, begin_pos, end_pos);
    pages_ask(
        (struct pager_job){.log = log, .begin_pos = begin_pos, .end_pos = end_pos, .frees = true});
}

const struct pager_job *pages_take_done(struct log_table *logs)
{
    struct pager_queue *queue = queue_of(logs->env);
    /* acquire: pairs with pager_step() */
    if (queue->taken == atomic_load_explicit(&queue->done, memory_order_acquire))
        return NULL;
    const struct pager_job *job = &queue->jobs[queue->taken++ % PAGER_JOBS];
    struct node_log *log = job->log;
    LEAT_ASSERT(log->pages.has_job);
    log->pages.has_job = false;
    if (job->reserves && !job->failed)
        atomic_fetch_add(&logs->env->pager->allocated_bytes, job->end_pos - job->begin_pos);
    if (job->frees) {
        pages_charge(log, job->end_pos - job->begin_pos);
    } else if (job->failed) {
        pages_charge(log, log->pages.charged_before);
        pages_lack(log, "memory.arena_dir is full");
    } else if (log->pages.fold == FOLD_FLAT &&
               job->begin_pos == log->pages.end_pos) { /* else the log was reset meanwhile */
        log->pages.retry_ns = log->pages.lacks_ns = 0;
        pages_set(log, log->pages.begin_pos, job->end_pos);
    }
    return job;
}
