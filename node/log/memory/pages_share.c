/* SPDX-License-Identifier: Apache-2.0
 *
 * How busy logs divide the memory of sparse arenas when it is short (pages.h). A log that has its
 * whole ring reuses the pages, and so does a folded one. So all keep their rings if these fit.
 * Otherwise as many as fit are folded, and the others share the rest.
 * Tests: tests/system/clients/test_sparse.py.
 */
#include "base/assert.h"
#include "logs.h"
#include "pager.h"
#include "storage/blocks.h"

#define WHOLE_RINGS_MAX                                                                            \
    LEAT_TABLE_SIZE(UINT64_MAX, 0u) /* busy logs beyond these count as too many */

uint64_t pages_allowance(const struct node_log *log)
{
    const struct node_pager *pager = log->env->pager;
    uint64_t budget = log->env->arena_budget_bytes;
    return max_u64(budget - min_u64(budget, atomic_load(&pager->whole_bytes)),
                   atomic_load(&pager->sparse_count) * LEAT_SPARSE_CHARGE_BYTES +
                       log->arena.arena_bytes);
}

uint64_t pages_left_bytes(const struct node_log *log)
{
    uint64_t allowance = pages_allowance(log);
    return allowance - min_u64(allowance, atomic_load(&log->env->pager->sparse_bytes));
}

void pages_set_busy(struct node_log *log, bool is_busy)
{
    uint64_t change = (uint64_t)is_busy - log->pages.is_busy;
    log->pages.is_busy = is_busy;
    if (change == 0)
        return;
    LEAT_ASSERT(is_busy || atomic_load(&log->env->pager->busy_bytes) >= log->arena.arena_bytes);
    atomic_fetch_add(&log->env->pager->busy_count, change);
    atomic_fetch_add(&log->env->pager->busy_bytes, change * log->arena.arena_bytes);
}

void pages_set_fold(struct node_log *log, enum fold_state state)
{
    uint64_t change = (uint64_t)(state != FOLD_FLAT) - (log->pages.fold != FOLD_FLAT);
    LEAT_ASSERT(state != FOLD_ENTERING || log->pages.fold == FOLD_FLAT);
    LEAT_ASSERT(state != FOLD_LEAVING || log->pages.fold == FOLD_FOLDED);
    LEAT_ASSERT(state != FOLD_LEFT || log->pages.fold == FOLD_LEAVING);
    log->pages.fold = (uint8_t)state;
    if (change == 0)
        return;
    LEAT_ASSERT(state != FOLD_FLAT || atomic_load(&log->env->pager->folded_count) > 0);
    atomic_fetch_add(&log->env->pager->folded_count, change);
    atomic_fetch_add(&log->env->pager->folded_bytes, change * log->shape.segment_bytes);
}

/* What the idle logs leave. Other workers change all sums, so a result holds for one sweep. */
static uint64_t busy_room_bytes(const struct node_log *log)
{
    const struct node_pager *pager = log->env->pager;
    uint64_t allowance = pages_allowance(log), count = atomic_load(&pager->sparse_count);
    count -= min_u64(count, atomic_load(&pager->busy_count));
    return allowance - min_u64(allowance, count * LEAT_SPARSE_CHARGE_BYTES);
}

static bool rings_fit(const struct node_log *log)
{
    const struct node_pager *pager = log->env->pager;
    uint64_t count = atomic_load(&pager->busy_count);
    return min_u64(count, WHOLE_RINGS_MAX) == count &&
           atomic_load(&pager->busy_bytes) <= busy_room_bytes(log);
}

/* The flat logs keep a quarter of the room, and enough for one of them to fill. */
bool pages_favour_fold(const struct node_log *log)
{
    uint64_t room = busy_room_bytes(log), folded = atomic_load(&log->env->pager->folded_bytes);
    if (log->pages.fold == FOLD_FLAT)
        folded += log->shape.segment_bytes;
    return log->pages.is_busy && !rings_fit(log) &&
           folded + max_u64(room / 4, log->arena.arena_bytes) <= room;
}

uint64_t pages_share(const struct node_log *log)
{
    const struct node_pager *pager = log->env->pager;
    if (!log->pages.is_busy || log->env->now_ns < atomic_load(&pager->starved_until_ns))
        return 0;
    if (rings_fit(log))
        return UINT64_MAX;
    uint64_t room = busy_room_bytes(log), count = atomic_load(&pager->busy_count);
    room -= min_u64(room, atomic_load(&pager->folded_bytes));
    count -= min_u64(count, atomic_load(&pager->folded_count));
    return min_u64(room / (count + 1), log->arena.arena_bytes);
}
