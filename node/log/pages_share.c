/* SPDX-License-Identifier: Apache-2.0
 *
 * How busy logs divide the memory of sparse arenas when it is short (pages.h). A log that has its
 * whole ring reuses the pages. So all keep their rings if these fit, and otherwise as many as fit
 * three quarters of the memory. The others share the rest. Tests: tests/system/test_sparse.py.
 */
#include "logs.h"
#include "pager.h"
#include "storage/blocks.h"

uint64_t pages_allowance(const struct node_log *log)
{
    const struct node_pager *pager = log->env->pager;
    uint64_t budget = log->env->arena_budget_bytes;
    return max_u64(budget - min_u64(budget, atomic_load(&pager->whole_bytes)),
                   atomic_load(&pager->sparse_count) * LEAT_SPARSE_CHARGE_BYTES +
                       log->arena.arena_bytes);
}

static void count_arena(const struct node_log *log, _Atomic uint64_t *sum_bytes, bool *io_counts,
                        bool counts)
{
    if (counts && !*io_counts)
        atomic_fetch_add(sum_bytes, log->arena.arena_bytes);
    if (!counts && *io_counts) {
        uint64_t before = atomic_fetch_sub(sum_bytes, log->arena.arena_bytes);
        LEAT_ASSERT(before >= log->arena.arena_bytes);
    }
    *io_counts = counts;
}

void pages_set_busy(struct node_log *log, bool is_busy)
{
    if (is_busy == log->pages.is_busy)
        return;
    count_arena(log, &log->env->pager->kept_bytes, &log->pages.keeps_ring, false);
    count_arena(log, &log->env->pager->busy_bytes, &log->pages.is_busy, is_busy);
}

/* Other workers change the sums meanwhile. A wrong share lasts until the next sweep. */
uint64_t pages_share(struct node_log *log)
{
    struct node_pager *pager = log->env->pager;
    struct log_pages *pages = &log->pages;
    if (!pages->is_busy || log->env->now_ns < atomic_load(&pager->starved_until_ns))
        return 0;
    uint64_t ring_bytes = log->arena.arena_bytes, room = pages_allowance(log);
    uint64_t busy = atomic_load(&pager->busy_bytes), kept = atomic_load(&pager->kept_bytes);
    room -= min_u64(room, atomic_load(&pager->sparse_count) * LEAT_SPARSE_CHARGE_BYTES);
    bool keeps =
        busy <= room ||
        kept + (pages->keeps_ring ? 0 : ring_bytes) + max_u64(room / 4, ring_bytes) <= room;
    count_arena(log, &pager->kept_bytes, &pages->keeps_ring, keeps);
    if (keeps)
        return UINT64_MAX;
    return kept < room ? (room - kept) / ((busy - kept) / ring_bytes + 1) : 0;
}
