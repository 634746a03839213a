/* SPDX-License-Identifier: Apache-2.0
 *
 * The memory budget. POLICY_OLDEST evicts along the list. The other policies take the best of a few
 * neighbours in the hash table, at a place that follows from the revision. So all replicas evict
 * the same keys.
 *
 * An entry's `use` has the low 28 bits of store_more.uses at its last use, and then 4 bits of hits.
 * Hits are about the logarithm of the number of uses, and fade with age. Reads count only when a
 * gateway reports them in the log, as touches.
 */
#include "state/store.h"

#define HIT_BITS       4u
#define HITS_MAX       15u
#define AGE_MASK       0x0fffffffu
#define SAMPLES        16u
#define VISITS_MAX     256u /* in search of keys with an expiry */
#define VISIT_STEPS    16u
#define LOCK_BYTES_MIN (16u << 20) /* that locks may take, whatever the budget is */

const char *const policy_names[POLICY_COUNT] = {"oldest-write", "noeviction",      "allkeys-lru",
                                                "allkeys-lfu",  "allkeys-random",  "volatile-lru",
                                                "volatile-lfu", "volatile-random", "volatile-ttl"};

static bool is_volatile(const struct store *store)
{
    return store->more.policy >= POLICY_VOLATILE_LRU;
}

static bool is_lru(const struct store *store)
{
    return store->more.policy == POLICY_ALLKEYS_LRU || store->more.policy == POLICY_VOLATILE_LRU;
}

static bool is_lfu(const struct store *store)
{
    return store->more.policy == POLICY_ALLKEYS_LFU || store->more.policy == POLICY_VOLATILE_LFU;
}

/* ---- uses ---- */

static uint32_t age_of(const struct store *store, uint32_t use)
{
    return ((uint32_t)store->more.uses - (use >> HIT_BITS)) & AGE_MASK;
}

static uint32_t hits_of(const struct store *store, uint32_t use)
{
    uint32_t hits = use & HITS_MAX, age = age_of(store, use);
    uint64_t half_life = 8 * store->key_count + 1024;
    uint32_t faded = age < half_life ? 0 : (uint32_t)(age / half_life);
    return hits > faded ? hits - faded : 0;
}

uint32_t store_use(struct store *store, uint32_t former)
{
    if (store->head.version < 2)
        return 0;
    uint32_t hits = hits_of(store, former);
    uint64_t uses = ++store->more.uses;
    hits += hits < HITS_MAX && (store_mix(uses) & ((1u << hits) - 1)) == 0;
    return (uint32_t)uses << HIT_BITS | hits;
}

void store_touch(struct store *store, struct entry *entry)
{
    if (snapshot_needs(store, entry) && !(entry->flags & ENTRY_SAVED)) {
        entry->flags |= ENTRY_SAVED;
        entry->saved_use = entry->use;
    }
    entry->use = store_use(store, entry->use);
}

bool store_wants_touch(const struct store *store, const struct entry *entry)
{
    if ((entry->flags & ENTRY_INTERNAL) || (is_volatile(store) && entry->expiry_ms == 0))
        return false;
    return is_lfu(store) || (is_lru(store) && age_of(store, entry->use) > store->key_count / 16);
}

/* ---- room ---- */

bool store_has_room(const struct store *store, uint64_t cost, uint32_t flags,
                    const struct entry *former, uint64_t excess_bytes)
{
    uint64_t budget_bytes = store->head.budget_bytes, kept_bytes = store->lock_bytes;
    uint64_t former_cost = former ? entry_whole_cost(former) : 0;
    bool keeps_size = former && cost <= former_cost;
    if ((flags & ENTRY_LOCK) && store->head.version >= 2)
        return keeps_size ||
               kept_bytes + cost <= (budget_bytes > LOCK_BYTES_MIN ? budget_bytes : LOCK_BYTES_MIN);
    /* A set that exceeds the budget alone would evict all keys, and then itself. */
    if (!(flags & ENTRY_SETS) || cost <= budget_bytes || store->more.policy == POLICY_NOEVICTION)
        budget_bytes += excess_bytes;
    if (store->more.policy == POLICY_OLDEST && former && (flags & ENTRY_SETS) &&
        (former->flags & ENTRY_PINNED))
        budget_bytes += former_cost; /* a set can be most of the budget, so it must count once */
    if (store->more.policy == POLICY_OLDEST) /* a lease can be extended whatever the budget is */
        return (keeps_size && (former->flags & ENTRY_PINNED)) ||
               store->pinned_bytes + cost <= budget_bytes;
    if (store->more.policy == POLICY_NOEVICTION)
        kept_bytes = store->used_bytes - former_cost;
    else if (is_volatile(store))
        kept_bytes = store->used_bytes - store->expiring_bytes -
                     (former && former->expiry_ms == 0 ? former_cost : 0);
    return keeps_size || kept_bytes + cost <= budget_bytes;
}

/* The entry with the highest score goes. The key that was just written goes last. */
static uint64_t score_of(const struct store *store, const struct entry *entry)
{
    if (entry->revision == store->head.revision)
        return 0;
    if (is_lfu(store))
        return 1 + ((uint64_t)(HITS_MAX - hits_of(store, entry->use)) << 32) +
               age_of(store, entry->use);
    return 1 + (is_lru(store) ? age_of(store, entry->use)
                              : store_mix(entry->revision ^ store->head.evicted << 32) >> 1);
}

/* NULL: the policy may evict nothing. */
static struct entry *victim_sample(struct store *store)
{
    struct entry *best = is_volatile(store) ? heap_top(&store->heaps[HEAP_KEYS]) : NULL;
    if (store->more.policy == POLICY_NOEVICTION || store->key_count == 0)
        return NULL;
    if (store->more.policy == POLICY_VOLATILE_TTL || (is_volatile(store) && !best))
        return best;
    uint64_t visits = best && store->entry_count > VISITS_MAX ? VISITS_MAX : store->entry_count;
    struct entry *entry = store_seek(store, (uint32_t)store_mix(store->head.revision));
    for (unsigned found = 0; visits > 0 && found < SAMPLES;
         visits--, entry = store_next(store, entry)) {
        entry = entry ? entry : store_seek(store, 0);
        store_breathe(store, VISIT_STEPS);
        if ((entry->flags & ENTRY_INTERNAL) || (is_volatile(store) && entry->expiry_ms == 0))
            continue;
        found++;
        if (!best || score_of(store, entry) > score_of(store, best))
            best = entry;
    }
    return best;
}

static struct entry *victim_oldest(struct store *store)
{
    while (store->evict_from &&
           (store->evict_from->flags & (ENTRY_PINNED | ENTRY_DEAD | ENTRY_INTERNAL))) {
        store->evict_from = store->evict_from->newer;
        store_breathe(store, VISIT_STEPS);
    }
    return store->evict_from;
}

void store_evict(struct store *store)
{
    while (store->used_bytes > store->head.budget_bytes) {
        struct entry *entry =
            store->more.policy == POLICY_OLDEST ? victim_oldest(store) : victim_sample(store);
        if (!entry)
            return;
        store_remove(store, entry, CHANGE_EVICTED);
    }
}
