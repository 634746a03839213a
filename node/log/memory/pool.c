/* SPDX-License-Identifier: Apache-2.0
 *
 * See pool.h.
 */
#include <sys/mman.h>

#include "base/system/untouched.h"
#include "logs.h"
#include "pager.h"

#define BUSY_BYTES LEAT_TABLE_SIZE(16u << 10, 1u) /* that a log grows between two visits */

_Static_assert(POOL_CHUNK_LOGS < 64, "one word has the slots of a chunk");

static uint8_t *chunk_map(struct pool_chunk *chunk)
{
    uint8_t *known = atomic_load(&chunk->map);
    if (known)
        return known;
    uint8_t *map = mmap(leat_pages_hint(LEAT_HUGE_PAGE_BYTES), LEAT_HUGE_PAGE_BYTES,
                        PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (map == MAP_FAILED)
        return NULL;
    (void)madvise(map, LEAT_HUGE_PAGE_BYTES, MADV_NOHUGEPAGE);
    if (atomic_compare_exchange_strong(&chunk->map, &known, map))
        return map;
    munmap(map, LEAT_HUGE_PAGE_BYTES);
    return known;
}

struct node_log *pool_take(struct log_pool *pool)
{
    for (size_t i = 0; i < POOL_CHUNKS; i++) {
        struct pool_chunk *chunk = &pool->chunks[i];
        uint8_t *map = chunk_map(chunk);
        if (!map)
            return NULL;
        for (uint64_t used = atomic_load(&chunk->used);
             used + 1 != UINT64_C(1) << POOL_CHUNK_LOGS;) {
            unsigned slot = (unsigned)__builtin_ctzll(~used);
            if (!atomic_compare_exchange_strong(&chunk->used, &used, used | UINT64_C(1) << slot))
                continue;
            struct node_log *log = (void *)(map + slot * POOL_SLOT_BYTES);
            log->pool_slot = (uint32_t)(i * POOL_CHUNK_LOGS + slot);
            return log;
        }
    }
    return NULL;
}

void pool_give(struct log_pool *pool, struct node_log *log)
{
    struct pool_chunk *chunk = &pool->chunks[log->pool_slot / POOL_CHUNK_LOGS];
    uint64_t bit = UINT64_C(1) << log->pool_slot % POOL_CHUNK_LOGS, only = bit;
    LEAT_ASSERT(atomic_load(&chunk->used) & bit);
    leat_clear_changes(log, sizeof(*log));
    /* The last log holds all slots while it gives the pages back. */
    if (atomic_compare_exchange_strong(&chunk->used, &only, (UINT64_C(1) << POOL_CHUNK_LOGS) - 1)) {
        (void)madvise(atomic_load(&chunk->map), LEAT_HUGE_PAGE_BYTES, MADV_DONTNEED);
        atomic_store(&chunk->used, 0);
    } else {
        atomic_fetch_and(&chunk->used, ~bit);
    }
}

void pool_close(struct log_pool *pool)
{
    for (size_t i = 0; i < POOL_CHUNKS && atomic_load(&pool->chunks[i].map); i++)
        munmap(atomic_load(&pool->chunks[i].map), LEAT_HUGE_PAGE_BYTES);
}

void pool_visit(struct node_log *log)
{
    struct log_pool *pool = &log->table->pool;
    struct pool_chunk *chunk = &pool->chunks[log->pool_slot / POOL_CHUNK_LOGS];
    struct node_pager *pager = log->env->pager;
    uint64_t before_pos = log->visited_pos;
    log->visited_pos = log->chain.position;
    if (!pager || log->id == 0 || log->table->count <= LEAT_BUSY_LOGS_FEW || before_pos == 0 ||
        log->chain.position < before_pos + BUSY_BYTES || pool->busy_count == POOL_HUGE_MAX ||
        atomic_exchange(&chunk->is_busy, true))
        return;
    pool->busy_count++;
    atomic_store(&pager->queues[log->env->number].busy_pool, pool);
    leat_doorbell_ring(&pager->pause.bell);
}

bool pool_make_huge(struct log_pool *pool)
{
    for (size_t i = 0; i < POOL_CHUNKS; i++) {
        struct pool_chunk *chunk = &pool->chunks[i];
        if (chunk->is_huge || !atomic_load(&chunk->is_busy))
            continue;
        leat_pages_collapse(atomic_load(&chunk->map), LEAT_HUGE_PAGE_BYTES);
        chunk->is_huge = true;
        return true;
    }
    return false;
}
