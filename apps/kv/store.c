/* SPDX-License-Identifier: Apache-2.0
 *
 * The hash table, the list and the expiry heap of a store.
 */
#include "store.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define FIRST_BUCKET_BITS 8u
#define FIRST_HEAP_COUNT  64u

/* ---- hashes ---- */

static inline uint64_t rotate(uint64_t word, unsigned bits)
{
    return word << bits | word >> (64 - bits);
}

static inline void sip_round(uint64_t v[4])
{
    v[0] += v[1];
    v[2] += v[3];
    v[1] = rotate(v[1], 13) ^ v[0];
    v[3] = rotate(v[3], 16) ^ v[2];
    v[0] = rotate(v[0], 32) + v[3];
    v[2] += v[1];
    v[1] = rotate(v[1], 17) ^ v[2];
    v[3] = rotate(v[3], 21) ^ v[0];
    v[2] = rotate(v[2], 32);
}

/* SipHash-1-3 with a secret key, so that a client cannot choose keys that collide. */
static uint64_t secret_hash(const uint64_t secret[2], struct text key)
{
    uint64_t v[4] = {secret[0] ^ 0x736f6d6570736575, secret[1] ^ 0x646f72616e646f6d,
                     secret[0] ^ 0x6c7967656e657261, secret[1] ^ 0x7465646279746573};
    for (size_t at = 0; at <= key.length; at += 8) {
        uint64_t word = (uint64_t)key.length << 56;
        if (key.length - at >= 8)
            memcpy(&word, key.bytes + at, 8);
        for (size_t i = at; key.length - at < 8 && i < key.length; i++)
            word |= (uint64_t)key.bytes[i] << 8 * (i - at);
        v[3] ^= word;
        sip_round(v);
        v[0] ^= word;
    }
    v[2] ^= 0xff;
    for (unsigned i = 0; i < 3; i++)
        sip_round(v);
    return v[0] ^ v[1] ^ v[2] ^ v[3];
}

/* FNV-1a, which is the same on all replicas. */
static size_t removal_slot(struct text key)
{
    uint32_t hash = 2166136261u;
    for (size_t i = 0; i < key.length; i++)
        hash = (hash ^ key.bytes[i]) * 16777619u;
    return (hash ^ hash >> 16) % STORE_REMOVALS;
}

uint64_t store_removal(const struct store *store, struct text key)
{
    return store->head.removals[removal_slot(key)];
}

/* ---- the table ---- */

/* The link that points to the entry, or the null link at the end of its chain. */
static struct entry **link_find(const struct store *store, uint64_t hash, struct text key,
                                uint32_t space)
{
    struct entry **link = &store->buckets[hash >> (64 - store->bucket_bits)];
    for (const struct entry *entry; (entry = *link) != NULL; link = &(*link)->chain) {
        if (entry->hash == hash && entry->key_bytes == key.length &&
            (entry->flags & ENTRY_LOCK) == space &&
            memcmp(entry->bytes, key.bytes, key.length) == 0)
            break;
    }
    return link;
}

struct entry *store_find(const struct store *store, struct text key, uint32_t space)
{
    return *link_find(store, secret_hash(store->hash_key, key), key, space);
}

/* Without memory the chains only get longer. */
static void table_grow(struct store *store)
{
    unsigned bits = store->bucket_bits + 1;
    struct entry **buckets = calloc((size_t)1 << bits, sizeof(struct entry *));
    if (!buckets)
        return;
    for (struct entry *entry = store->oldest; entry; entry = entry->newer) {
        if (entry->flags & ENTRY_DEAD)
            continue;
        entry->chain = buckets[entry->hash >> (64 - bits)];
        buckets[entry->hash >> (64 - bits)] = entry;
    }
    free(store->buckets);
    store->buckets = buckets;
    store->bucket_bits = bits;
}

/* ---- the heap ---- */

static bool expires_before(const struct entry *left, const struct entry *right)
{
    return left->expiry_ms != right->expiry_ms ? left->expiry_ms < right->expiry_ms
                                               : left->revision < right->revision;
}

static void heap_set(struct store *store, uint32_t at, struct entry *entry)
{
    store->heap[at] = entry;
    entry->heap_at = at;
}

/* Puts the entry into the hole at `at`, and restores the order. */
static void heap_place(struct store *store, uint32_t at, struct entry *entry)
{
    struct entry **heap = store->heap;
    for (; at > 0 && expires_before(entry, heap[(at - 1) / 2]); at = (at - 1) / 2)
        heap_set(store, at, heap[(at - 1) / 2]);
    for (uint32_t child; (child = 2 * at + 1) < store->heap_count; at = child) {
        child += child + 1 < store->heap_count && expires_before(heap[child + 1], heap[child]);
        if (!expires_before(heap[child], entry))
            break;
        heap_set(store, at, heap[child]);
    }
    heap_set(store, at, entry);
}

static bool heap_reserve(struct store *store)
{
    if (store->heap_count < store->heap_capacity)
        return true;
    uint32_t capacity = store->heap_capacity ? 2 * store->heap_capacity : FIRST_HEAP_COUNT;
    struct entry **heap =
        capacity <= INT32_MAX ? realloc(store->heap, capacity * sizeof(struct entry *)) : NULL;
    if (!heap)
        return false;
    store->heap = heap;
    store->heap_capacity = capacity;
    return true;
}

uint64_t store_next_expiry(const struct store *store)
{
    return store->heap_count > 0 ? store->heap[0]->expiry_ms : UINT64_MAX;
}

/* ---- entries ---- */

void store_unlist(struct store *store, struct entry *entry)
{
    if (store->evict_from == entry)
        store->evict_from = entry->newer;
    *(entry->older ? &entry->older->newer : &store->oldest) = entry->newer;
    *(entry->newer ? &entry->newer->older : &store->newest) = entry->older;
    free(entry);
}

/* `sign` is 1 or -1. */
static void entry_count(struct store *store, const struct entry *entry, int64_t sign)
{
    uint64_t bytes = (uint64_t)sign * entry_cost(entry->key_bytes, entry->value_bytes);
    *(entry->flags & ENTRY_LOCK ? &store->lock_count : &store->key_count) += (uint64_t)sign;
    store->used_bytes += bytes;
    store->pinned_bytes += entry->flags & ENTRY_PINNED ? bytes : 0;
}

/* The entry has left the table. */
static void entry_retire(struct store *store, struct entry *entry)
{
    entry_count(store, entry, -1);
    if (entry->expiry_ms != 0 && entry->heap_at < --store->heap_count)
        heap_place(store, entry->heap_at, store->heap[store->heap_count]);
    if (store->unread && entry->revision >= store->unread->revision &&
        entry->revision <= store->snapshot_revision)
        entry->flags |= ENTRY_DEAD;
    else
        store_unlist(store, entry);
}

struct entry *store_put(struct store *store, struct text key, struct text value, uint64_t expiry_ms,
                        uint32_t flags)
{
    struct entry *entry =
        heap_reserve(store) ? malloc(sizeof(*entry) + key.length + value.length) : NULL;
    if (!entry) {
        store->has_failed = true;
        return NULL;
    }
    *entry = (struct entry){.older = store->newest,
                            .hash = secret_hash(store->hash_key, key),
                            .revision = ++store->head.revision,
                            .expiry_ms = expiry_ms,
                            .flags = flags,
                            .key_bytes = (uint32_t)key.length,
                            .value_bytes = (uint32_t)value.length};
    memcpy(entry->bytes, key.bytes, key.length);
    memcpy(entry->bytes + key.length, value.bytes, value.length);
    *(store->newest ? &store->newest->newer : &store->oldest) = entry;
    store->newest = entry;
    if (!store->evict_from)
        store->evict_from = entry;
    struct entry **link = link_find(store, entry->hash, key, flags & ENTRY_LOCK), *former = *link;
    entry->chain = former ? former->chain : NULL;
    *link = entry;
    if (former)
        entry_retire(store, former);
    entry_count(store, entry, 1);
    if (expiry_ms != 0)
        heap_place(store, store->heap_count++, entry);
    if ((store->key_count + store->lock_count) >> store->bucket_bits != 0)
        table_grow(store);
    if (store->changed && !(flags & ENTRY_LOCK))
        store->changed(CHANGE_SET, entry, entry->revision);
    return entry;
}

void store_remove(struct store *store, struct entry *entry, enum change change)
{
    *link_find(store, entry->hash, entry_key(entry), entry->flags & ENTRY_LOCK) = entry->chain;
    store->head.revision++;
    if (!(entry->flags & ENTRY_LOCK)) {
        store->head.removals[removal_slot(entry_key(entry))] = store->head.revision;
        store->head.expired += change == CHANGE_EXPIRED;
        store->head.evicted += change == CHANGE_EVICTED;
        if (store->changed)
            store->changed(change, entry, store->head.revision);
    }
    entry_retire(store, entry);
}

void store_expire(struct store *store, uint64_t now_ms)
{
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a removal replaces the heap's top */
    while (store->heap_count > 0 && store->heap[0]->expiry_ms <= now_ms)
        store_remove(store, store->heap[0], CHANGE_EXPIRED);
}

void store_evict(struct store *store)
{
    while (store->used_bytes > store->head.budget_bytes && store->evict_from) {
        struct entry *entry = store->evict_from;
        store->evict_from = entry->newer;
        if (!(entry->flags & (ENTRY_PINNED | ENTRY_DEAD)))
            store_remove(store, entry, CHANGE_EVICTED);
    }
}

struct store *store_new(void)
{
    struct store *store = calloc(1, sizeof(*store));
    if (!store)
        return NULL;
    store->head.version = 1;
    store->head.budget_bytes = STORE_BUDGET_BYTES;
    store->bucket_bits = FIRST_BUCKET_BITS;
    store->buckets = calloc((size_t)1 << FIRST_BUCKET_BITS, sizeof(struct entry *));
    if (store->buckets &&
        getrandom(store->hash_key, sizeof(store->hash_key), 0) == sizeof(store->hash_key))
        return store;
    store_free(store);
    return NULL;
}

void store_free(struct store *store)
{
    if (!store)
        return;
    for (struct entry *entry = store->oldest, *newer; entry; entry = newer) {
        newer = entry->newer;
        free(entry);
    }
    gateway_buffer_release(&store->staged);
    free(store->buckets);
    free(store->heap);
    free(store);
}
