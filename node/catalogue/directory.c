/* SPDX-License-Identifier: Apache-2.0
 *
 * See directory.h. Tests: tests/sim/, tests/system/changes/test_membership.py.
 */
#include "directory.h"

#include <string.h>

typedef uint32_t __attribute__((may_alias)) word;

static void words_copy(void *to, const void *from, size_t bytes)
{
    for (size_t i = 0; i < bytes / sizeof(word); i++)
        __atomic_store_n((word *)to + i, __atomic_load_n((const word *)from + i, __ATOMIC_RELAXED),
                         __ATOMIC_RELAXED);
}

void directory_publish(struct node_directory_table *table, const struct node_catalogue *catalogue)
{
    struct node_directory *directory = &table->directory;
    if (catalogue->feature_level < LEAT_FEATURE_LEVEL_MEMBERSHIP ||
        (directory->feature_level == catalogue->feature_level &&
         directory->last_node_id == catalogue->last_node_id &&
         memcmp(directory->nodes, catalogue->nodes, sizeof(directory->nodes)) == 0))
        return;
    uint64_t version = atomic_load_explicit(&table->version, memory_order_relaxed);
    atomic_store_explicit(&table->version, version + 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    __atomic_store_n(&directory->feature_level, catalogue->feature_level, __ATOMIC_RELAXED);
    __atomic_store_n(&directory->last_node_id, catalogue->last_node_id, __ATOMIC_RELAXED);
    uint32_t has_preferred_racks = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        has_preferred_racks |= leat_node_is_preferred(&catalogue->nodes[i]);
    __atomic_store_n(&directory->has_preferred_racks, has_preferred_racks, __ATOMIC_RELAXED);
    words_copy(directory->nodes, catalogue->nodes, sizeof(directory->nodes));
    atomic_store_explicit(&table->version, version + 2, memory_order_release);
}

bool directory_read(const struct node_directory_table *table, uint64_t *version,
                    struct node_directory *ret_directory)
{
    struct node_directory copy;
    /* acquire: pairs with the release in directory_publish() */
    uint64_t now = atomic_load_explicit(&table->version, memory_order_acquire);
    if (now == *version || (now & 1))
        return false;
    words_copy(&copy, &table->directory, sizeof(copy));
    atomic_thread_fence(memory_order_acquire);
    if (atomic_load_explicit(&table->version, memory_order_relaxed) != now)
        return false;
    *version = now;
    *ret_directory = copy;
    return true;
}
