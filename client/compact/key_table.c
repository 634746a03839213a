/* SPDX-License-Identifier: Apache-2.0
 *
 * An open-addressing table of 128-bit hashes, at most three quarters full (compact_private.h). Keys
 * with one hash count as one key. Each compaction draws its own seed.
 */
#include <sys/mman.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/assert.h"
#include "base/rng.h"
#include "compact/compact_private.h"

_Static_assert(3 * (size_t)KEY_BYTES == 4 * sizeof(struct key_slot), "the load factor");

int key_table_open(struct key_table *table, uint64_t keys, uint64_t bytes_max)
{
    struct leat_rng rng;
    if (leat_rng_seed_from_system(&rng) != LEAT_OK)
        return LEAT_ESYSTEM;
    table->seed = rng.state;
    table->room = keys < bytes_max / KEY_BYTES ? keys : bytes_max / KEY_BYTES;
    table->room += table->room == 0;
    table->slot_count = table->room * 4 / 3 + 1;
    void *slots = mmap(NULL, table->slot_count * sizeof(table->slots[0]), PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (slots == MAP_FAILED)
        return LEAT_ENOMEM;
    (void)madvise(slots, table->slot_count * sizeof(table->slots[0]), MADV_HUGEPAGE);
    table->slots = slots;
    return LEAT_OK;
}

void key_table_close(struct key_table *table)
{
    if (table->slots)
        (void)munmap(table->slots, table->slot_count * sizeof(table->slots[0]));
    table->slots = NULL;
}

static struct key_slot key_hash(const struct key_table *table, const void *key, size_t length)
{
    XXH128_hash_t hash = XXH3_128bits_withSeed(key, length, table->seed);
    return (struct key_slot){{hash.low64, hash.high64}, 0};
}

static uint64_t home_of(const struct key_table *table, const struct key_slot *key)
{
    __extension__ typedef unsigned __int128 wide;
    return (uint64_t)((wide)key->hash[0] * table->slot_count >> 64);
}

/* The slot of the key, or the free one where it belongs. */
static struct key_slot *slot_of(const struct key_table *table, const struct key_slot *key)
{
    for (uint64_t at = home_of(table, key);; at = at + 1 < table->slot_count ? at + 1 : 0) {
        struct key_slot *slot = &table->slots[at];
        if (slot->end_offset == 0 ||
            (slot->hash[0] == key->hash[0] && slot->hash[1] == key->hash[1]))
            return slot;
    }
}

/* Stores the oldest waiting keys, until `most` are left. */
static void waiting_store(struct key_table *table, uint64_t most)
{
    for (; table->put_count - table->stored_count > most; table->stored_count++) {
        const struct key_slot *key = &table->waiting[table->stored_count % KEYS_AHEAD];
        struct key_slot *slot = slot_of(table, key);
        LEAT_DASSERT(table->room > 0 || slot->end_offset != 0);
        table->room -= slot->end_offset == 0;
        *slot = *key;
    }
}

/* A key waits only while the table has room for all that wait. */
bool key_table_put(struct key_table *table, const void *key, size_t length, uint64_t offset)
{
    struct key_slot hashed = key_hash(table, key, length);
    hashed.end_offset = offset + 1;
    waiting_store(table, table->room > KEYS_AHEAD ? KEYS_AHEAD - 1 : 0);
    if (table->room == 0 && slot_of(table, &hashed)->end_offset == 0)
        return false;
    __builtin_prefetch(&table->slots[home_of(table, &hashed)], 1);
    LEAT_DASSERT(table->put_count - table->stored_count < KEYS_AHEAD);
    table->waiting[table->put_count++ % KEYS_AHEAD] = hashed;
    return true;
}

void key_table_finish(struct key_table *table, uint64_t first, uint64_t *bits)
{
    waiting_store(table, 0);
    LEAT_ASSERT(table->room < table->slot_count);
    for (uint64_t i = 0; i < table->slot_count; i++) {
        uint64_t bit = table->slots[i].end_offset - 1 - first;
        if (table->slots[i].end_offset != 0)
            bits[bit / 64] |= UINT64_C(1) << bit % 64;
    }
}

bool key_table_has(const struct key_table *table, const void *key, size_t length)
{
    const struct key_slot hashed = key_hash(table, key, length);
    return slot_of(table, &hashed)->end_offset != 0;
}

uint64_t *key_table_find(struct key_table *table, const void *key, size_t length)
{
    const struct key_slot hashed = key_hash(table, key, length);
    waiting_store(table, 0);
    struct key_slot *slot = slot_of(table, &hashed);
    return slot->end_offset != 0 ? &slot->end_offset : NULL;
}
