/* SPDX-License-Identifier: Apache-2.0
 *
 * A store's hash table. Buckets and chains are in the order of hashes, so the order of the entries
 * does not depend on the table's size or history. SCAN and eviction rely on that.
 */
#include <stdlib.h>
#include <string.h>

#include "state/store.h"

#define BUCKET_BITS_MIN 8u
#define BUCKET_BITS_MAX 31u
#define SPARSE_BITS     4u /* the table shrinks below one entry in 16 buckets */
#define MOVE_STEPS      16u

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

uint32_t store_hash(const struct store *store, struct text key)
{
    return (uint32_t)(secret_hash(store->more.secret, key) >> 32);
}

static size_t bucket_of(const struct store *store, uint32_t hash)
{
    return hash >> (32 - store->bucket_bits);
}

static int entry_compare(const struct entry *entry, uint32_t hash, struct text key, uint32_t space)
{
    if (entry->hash != hash)
        return entry->hash < hash ? -1 : 1;
    if ((entry->flags & ENTRY_SPACE) != space)
        return (entry->flags & ENTRY_SPACE) < space ? -1 : 1;
    if (entry->key_bytes != key.length)
        return entry->key_bytes < key.length ? -1 : 1;
    return memcmp(entry->bytes, key.bytes, key.length);
}

/* The link at which the entry is, or would be. */
static struct entry **link_find(const struct store *store, uint32_t hash, struct text key,
                                uint32_t space, struct entry **ret_entry)
{
    struct entry **link = &store->buckets[bucket_of(store, hash)];
    int order = 1;
    while (*link && (order = entry_compare(*link, hash, key, space)) < 0)
        link = &(*link)->chain;
    *ret_entry = order == 0 ? *link : NULL;
    return link;
}

struct entry *store_find(const struct store *store, struct text key, uint32_t space)
{
    struct entry *entry;
    (void)link_find(store, store_hash(store, key), key, space, &entry);
    return entry;
}

struct entry *table_put(struct store *store, struct entry *entry)
{
    struct entry *former;
    struct entry **link =
        link_find(store, entry->hash, entry_key(entry), entry->flags & ENTRY_SPACE, &former);
    entry->chain = former ? former->chain : *link;
    *link = entry;
    return former;
}

void table_take(struct store *store, const struct entry *entry)
{
    struct entry **link = &store->buckets[bucket_of(store, entry->hash)];
    while (*link != entry)
        link = &(*link)->chain;
    *link = entry->chain;
}

static struct entry *first_from(const struct store *store, size_t bucket)
{
    for (; bucket >> store->bucket_bits == 0; bucket++) {
        if (store->buckets[bucket])
            return store->buckets[bucket];
    }
    return NULL;
}

struct entry *store_next(const struct store *store, const struct entry *entry)
{
    return entry->chain ? entry->chain : first_from(store, bucket_of(store, entry->hash) + 1);
}

struct entry *store_seek(const struct store *store, uint32_t hash)
{
    struct entry *entry = first_from(store, bucket_of(store, hash));
    while (entry && entry->hash < hash)
        entry = store_next(store, entry);
    return entry;
}

bool table_open(struct store *store)
{
    store->bucket_bits = BUCKET_BITS_MIN;
    store->buckets = calloc((size_t)1 << BUCKET_BITS_MIN, sizeof(struct entry *));
    return store->buckets != NULL;
}

/* Without memory the chains only get longer. */
static void table_resize(struct store *store, unsigned bits)
{
    struct entry **buckets = calloc((size_t)1 << bits, sizeof(struct entry *)), *last = NULL;
    if (!buckets)
        return;
    for (struct entry *entry = first_from(store, 0), *next; entry; last = entry, entry = next) {
        size_t bucket = entry->hash >> (32 - bits);
        next = store_next(store, entry);
        *(last && buckets[bucket] ? &last->chain : &buckets[bucket]) = entry;
        entry->chain = NULL;
        store_breathe(store, MOVE_STEPS);
    }
    free(store->buckets);
    store->buckets = buckets;
    store->bucket_bits = bits;
}

void table_fit(struct store *store)
{
    unsigned bits = store->bucket_bits;
    if (store->entry_count >> bits != 0 && bits < BUCKET_BITS_MAX)
        table_resize(store, bits + 1);
    else if (store->entry_count >> (bits - SPARSE_BITS) == 0 && bits > BUCKET_BITS_MIN + 1)
        table_resize(store, bits - 2);
}
