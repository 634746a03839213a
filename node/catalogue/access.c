/* SPDX-License-Identifier: Apache-2.0
 *
 * See access.h. Tests: tests/node/test_access.c.
 */
#include "access.h"

#define ROW_WORDS(part_count)                                                                      \
    ((offsetof(struct node_access_row, access.parts) +                                             \
      (part_count) * sizeof(struct leat_access)) /                                                 \
     sizeof(uint32_t))

/* Both sides touch a row at once now and then: word by word that is defined, and the version tells.
 */
static void row_copy(uint32_t *to, const uint32_t *from, size_t words)
{
    for (unsigned i = 0; i < words; i++)
        __atomic_store_n(&to[i], __atomic_load_n(&from[i], __ATOMIC_RELAXED), __ATOMIC_RELAXED);
}

static uint32_t row_place(const struct node_access_table *table, uint32_t count, uint32_t log_id)
{
    uint32_t low = 0, high = count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (__atomic_load_n(&table->rows[middle].log_id, __ATOMIC_RELAXED) < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void further_publish(struct node_access_table *table, uint32_t count,
                            const struct leat_title_row *title)
{
    uint32_t place = row_place(table, count, title->log_id);
    if (place == count || table->rows[place].log_id != title->log_id)
        return;
    const struct node_access_row row = {
        title->log_id, leat_grant_set_of(&table->rows[place].access.parts[0], title)};
    row_copy((uint32_t *)&table->rows[place], (const uint32_t *)&row, ROW_WORDS(row.access.count));
}

void access_publish(struct node_access_table *table, const struct node_catalogue *catalogue)
{
    uint64_t version = atomic_load_explicit(&table->version, memory_order_relaxed);
    uint32_t count = 0;
    struct node_access_row access = {.access.count = 1};
    atomic_store_explicit(&table->version, version + 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_catalogue_row *row = &catalogue->rows[i];
        access.log_id = row->log_id;
        access.access.parts[0] = row->access;
        if (!(row->flags & LEAT_CATALOGUE_DELETED))
            row_copy((uint32_t *)&table->rows[count++], (const uint32_t *)&access, ROW_WORDS(1));
    }
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        if (catalogue->titles[i].name[0] == 0)
            further_publish(table, count, &catalogue->titles[i]);
    }
    __atomic_store_n(&table->count, count, __ATOMIC_RELAXED);
    atomic_store_explicit(&table->version, version + 2, memory_order_release);
    atomic_store_explicit(&table->last_id, catalogue_last_id(catalogue), memory_order_release);
}

enum access_look access_read(const struct node_access_table *table, uint32_t log_id,
                             uint64_t *version, struct leat_grant_set *ret_access,
                             bool *ret_is_known)
{
    uint64_t now = atomic_load_explicit(&table->version, memory_order_acquire);
    if (now == *version)
        return ACCESS_SAME;
    if (now & 1)
        return ACCESS_BUSY;
    uint32_t count = __atomic_load_n(&table->count, __ATOMIC_RELAXED);
    uint32_t low = row_place(table, count, log_id);
    struct node_access_row row = {0};
    if (low < count)
        row_copy((uint32_t *)&row, (const uint32_t *)&table->rows[low],
                 ROW_WORDS(__atomic_load_n(&table->rows[low].access.count, __ATOMIC_RELAXED)));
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
    struct leat_grant_set access;
    uint64_t version = 0;
    bool is_known;
    return access_was_created(table, log_id) &&
           access_read(table, log_id, &version, &access, &is_known) == ACCESS_NEW && !is_known;
}
