/* SPDX-License-Identifier: Apache-2.0
 *
 * See access.h. Tests: tests/node/test_access.c.
 */
#include "access.h"

#define ROW_WORDS (sizeof(struct node_access_row) / sizeof(uint32_t))

/* Both sides touch a row at once now and then: word by word that is defined, and the version tells.
 */
static void row_copy(uint32_t *to, const uint32_t *from)
{
    for (unsigned i = 0; i < ROW_WORDS; i++)
        __atomic_store_n(&to[i], __atomic_load_n(&from[i], __ATOMIC_RELAXED), __ATOMIC_RELAXED);
}

void access_publish(struct node_access_table *table, const struct node_catalogue *catalogue)
{
    uint64_t version = atomic_load_explicit(&table->version, memory_order_relaxed);
    uint32_t count = 0;
    atomic_store_explicit(&table->version, version + 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_catalogue_row *row = &catalogue->rows[i];
        const struct node_access_row access = {row->log_id, row->access};
        if (!(row->flags & LEAT_CATALOGUE_DELETED))
            row_copy((uint32_t *)&table->rows[count++], (const uint32_t *)&access);
    }
    __atomic_store_n(&table->count, count, __ATOMIC_RELAXED);
    atomic_store_explicit(&table->version, version + 2, memory_order_release);
    atomic_store_explicit(&table->last_id, catalogue_last_id(catalogue), memory_order_release);
}

enum access_look access_read(const struct node_access_table *table, uint32_t log_id,
                             uint64_t *version, struct leat_access *ret_access, bool *ret_is_known)
{
    uint64_t now = atomic_load_explicit(&table->version, memory_order_acquire);
    if (now == *version)
        return ACCESS_SAME;
    if (now & 1)
        return ACCESS_BUSY;
    uint32_t low = 0, high = __atomic_load_n(&table->count, __ATOMIC_RELAXED), count = high;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (__atomic_load_n(&table->rows[middle].log_id, __ATOMIC_RELAXED) < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    struct node_access_row row = {0};
    if (low < count)
        row_copy((uint32_t *)&row, (const uint32_t *)&table->rows[low]);
    atomic_thread_fence(memory_order_acquire);
    if (atomic_load_explicit(&table->version, memory_order_relaxed) != now)
        return ACCESS_BUSY;
    *version = now;
    *ret_is_known = low < count && row.log_id == log_id;
    *ret_access = row.access;
    return ACCESS_NEW;
}

bool access_was_deleted(const struct node_access_table *table, uint32_t log_id)
{
    struct leat_access access;
    uint64_t version = 0;
    bool is_known;
    return access_was_created(table, log_id) &&
           access_read(table, log_id, &version, &access, &is_known) == ACCESS_NEW && !is_known;
}
