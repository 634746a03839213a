/* SPDX-License-Identifier: Apache-2.0
 *
 * A binary heap of entries. Its top is the same on all replicas; the rest of its order is not.
 */
#include <stdlib.h>

#include "state/store.h"

#define FIRST_COUNT 64u

static bool expires_before(const struct entry *left, const struct entry *right)
{
    return left->expiry_ms != right->expiry_ms ? left->expiry_ms < right->expiry_ms
                                               : left->revision < right->revision;
}

static void heap_set(struct heap *heap, uint32_t at, struct entry *entry)
{
    heap->entries[at] = entry;
    entry->heap_at = at;
}

/* Puts the entry into the hole at `at`, and restores the order. */
static void heap_place(struct heap *heap, uint32_t at, struct entry *entry)
{
    struct entry **entries = heap->entries;
    for (; at > 0 && expires_before(entry, entries[(at - 1) / 2]); at = (at - 1) / 2)
        heap_set(heap, at, entries[(at - 1) / 2]);
    for (uint32_t child; (child = 2 * at + 1) < heap->count; at = child) {
        child += child + 1 < heap->count && expires_before(entries[child + 1], entries[child]);
        if (!expires_before(entries[child], entry))
            break;
        heap_set(heap, at, entries[child]);
    }
    heap_set(heap, at, entry);
}

bool heap_reserve(struct heap *heap)
{
    if (heap->count < heap->capacity)
        return true;
    uint32_t capacity = heap->capacity ? 2 * heap->capacity : FIRST_COUNT;
    struct entry **entries =
        capacity <= INT32_MAX ? realloc(heap->entries, capacity * sizeof(struct entry *)) : NULL;
    if (!entries)
        return false;
    heap->entries = entries;
    heap->capacity = capacity;
    return true;
}

void heap_add(struct heap *heap, struct entry *entry)
{
    heap_place(heap, heap->count++, entry);
}

void heap_take(struct heap *heap, const struct entry *entry)
{
    if (entry->heap_at < --heap->count)
        heap_place(heap, entry->heap_at, heap->entries[heap->count]);
}
