/* SPDX-License-Identifier: Apache-2.0
 *
 * The memory of a worker's logs (node/log/memory/pool.h).
 */
#include "../unit_test.h"
#include "logs.h"
#include "pager.h"

#define LOGS 2000u

static struct node_pager pager;
static struct node_env env = {.pager = &pager};
static struct log_table table;
static struct node_log *logs[LOGS];

void __wrap_leat_pages_collapse(void *map, size_t bytes);
void __wrap_leat_pages_collapse(void *map, size_t bytes)
{
    assert_int_equal((uintptr_t)map % bytes, 0);
}

/* Returns how many chunks become huge pages. */
static unsigned grow(unsigned count, uint64_t bytes)
{
    unsigned huge = 0;
    for (unsigned i = 0; i < count; i++) {
        logs[i]->chain.position += bytes;
        pool_visit(logs[i]);
    }
    while (pool_make_huge(&table.pool))
        huge++;
    return huge;
}

static void only_busy_logs_get_huge_pages(void **state)
{
    (void)state;
    table.env = &env;
    for (unsigned i = 0; i < LOGS; i++) {
        logs[i] = pool_take(&table.pool);
        log_bind(logs[i], &table);
        logs[i]->id = ++table.count;
    }
    assert_int_equal(grow(LOGS, 1u << 30), 0); /* as recovered */
    assert_int_equal(grow(LOGS, 100), 0);
    unsigned huge = grow(256, 1u << 20);
    assert_in_range(huge, 1, 8);
    assert_int_equal(huge + grow(LOGS, 1u << 20), POOL_HUGE_MAX);
    pool_close(&table.pool);
}

static void a_slot_returns_zeroed(void **state)
{
    static struct log_pool pool;
    static const struct node_log zeros;
    (void)state;
    struct node_log *first = pool_take(&pool), *second = pool_take(&pool);
    memset(first, 1, sizeof(*first));
    first->pool_slot = 0;
    second->id = 7;
    pool_give(&pool, first);
    assert_ptr_equal(pool_take(&pool), first);
    assert_memory_equal(first, &zeros, sizeof(zeros));
    assert_int_equal(second->id, 7);
    pool_close(&pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_busy_logs_get_huge_pages),
        cmocka_unit_test(a_slot_returns_zeroed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
