/* SPDX-License-Identifier: Apache-2.0
 *
 * The life of entries. A live entry is in the list, the table, the counts, and a heap if it has an
 * expiry. A dead one is only in the list.
 */
#include "state/store.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define CHANGE_STEPS 32u

/* FNV-1a, which is the same on all replicas. The database must not cancel a key's first byte. */
static size_t removal_slot(struct text key, uint32_t space)
{
    uint32_t hash = 2166136261u ^ (space >> ENTRY_DB_SHIFT) * 0x9e3779b9u;
    for (size_t i = 0; i < key.length; i++)
        hash = (hash ^ key.bytes[i]) * 16777619u;
    return (hash ^ hash >> 16) % STORE_REMOVALS;
}

uint64_t store_removal(const struct store *store, struct text key, uint32_t space)
{
    return store->head.removals[removal_slot(key, space)];
}

/* ---- entries ---- */

struct entry *store_live(struct entry *entry)
{
    while (entry && (entry->flags & ENTRY_DEAD))
        entry = entry->newer;
    return entry;
}

static void list_take(struct store *store, const struct entry *entry)
{
    if (store->evict_from == entry)
        store->evict_from = entry->newer;
    *(entry->older ? &entry->older->newer : &store->oldest) = entry->newer;
    *(entry->newer ? &entry->newer->older : &store->newest) = entry->older;
}

static void entry_free(struct entry *entry)
{
    if (entry->flags & ENTRY_SETS)
        set_release(entry_set(entry));
    free(entry);
}

void store_unlist(struct store *store, struct entry *entry)
{
    list_take(store, entry);
    entry_free(entry);
}

/* Adds the entry to the counts and its heap if `sign` is 1, and takes it out if it is -1. */
static void entry_count(struct store *store, struct entry *entry, int64_t sign)
{
    uint64_t one = (uint64_t)sign, bytes = one * entry_whole_cost(entry);
    bool expires = entry->expiry_ms != 0;
    store->entry_count += one;
    if (expires && sign > 0)
        heap_add(&store->heaps[entry_heap(entry->flags)], entry);
    else if (expires)
        heap_take(&store->heaps[entry_heap(entry->flags)], entry);
    if (store->undo.is_open && entry->revision > store->undo.revision)
        store->undo.added_bytes += one * entry_cost(entry->key_bytes, entry->value_bytes);
    if (entry->flags & (ENTRY_SCRIPT | ENTRY_PART)) {
        *(entry->flags & ENTRY_SCRIPT ? &store->script_bytes : &store->part_bytes) += bytes;
        return;
    }
    store->used_bytes += bytes;
    store->pinned_bytes += entry->flags & ENTRY_PINNED ? bytes : 0;
    if (entry->flags & ENTRY_LOCK) {
        store->lock_count += one;
        store->lock_bytes += bytes;
        return;
    }
    store->key_count += one;
    store->db_keys[entry_db(entry)] += one;
    store->db_expiring[entry_db(entry)] += expires ? one : 0;
    store->expiring_bytes += expires ? bytes : 0;
}

static bool undo_needs(const struct store *store, const struct entry *entry)
{
    return store->undo.is_open && entry->revision <= store->undo.revision;
}

/* The entry has left the table. */
static void entry_retire(struct store *store, struct entry *entry)
{
    entry_count(store, entry, -1);
    if (undo_needs(store, entry)) {
        entry->flags |= ENTRY_DEAD | ENTRY_HELD;
        gateway_buffer_add(&store->undo.held, &entry, sizeof(struct entry *));
    } else if (snapshot_needs(store, entry)) {
        entry->flags |= ENTRY_DEAD;
    } else {
        store_unlist(store, entry);
    }
}

/* Makes the entry the newest, in place of any with its key. */
static void entry_install(struct store *store, struct entry *entry, enum change change,
                          bool is_unused)
{
    entry->revision = ++store->head.revision;
    entry->older = store->newest;
    entry->newer = NULL;
    *(store->newest ? &store->newest->newer : &store->oldest) = entry;
    store->newest = entry;
    if (!store->evict_from)
        store->evict_from = entry;
    struct entry *former = table_put(store, entry);
    if (is_unused)
        entry->use = store_use(store, former ? former->use : 0);
    if (former)
        entry_retire(store, former);
    entry_count(store, entry, 1);
    table_fit(store);
    if (store->keeps_history && !(entry->flags & ENTRY_INTERNAL))
        history_add(change, entry, entry->revision);
}

struct entry *store_put(struct store *store, struct text key, struct text value, uint64_t expiry_ms,
                        uint32_t flags)
{
    struct entry *entry = heap_reserve(&store->heaps[entry_heap(flags)])
                              ? malloc(sizeof(*entry) + key.length + value.length)
                              : NULL;
    if (!entry) {
        store->error = LEAT_ENOMEM;
        return NULL;
    }
    *entry = (struct entry){.hash = store_hash(store, key),
                            .expiry_ms = expiry_ms,
                            .flags = (uint16_t)(flags & ~(uint32_t)ENTRY_LOCAL),
                            .key_bytes = (uint16_t)key.length,
                            .value_bytes = (uint32_t)value.length};
    memcpy(entry->bytes, key.bytes, key.length);
    memcpy(entry->bytes + key.length, value.bytes, value.length);
    enum change change = flags & ENTRY_HASH ? CHANGE_HSET : CHANGE_SET;
    if (flags & ENTRY_SETS) {
        (void)set_retain(entry_set(entry));
        change = flags & ENTRY_SET ? CHANGE_SADD : CHANGE_ZADD;
    }
    entry_install(store, entry, change, true);
    store_spend(store, CHANGE_STEPS + (key.length + value.length) / STORE_STEP_BYTES);
    return entry;
}

bool store_splice(struct store *store, struct entry *entry, size_t at, struct text part)
{
    size_t former_bytes = entry->value_bytes, head_bytes = sizeof(*entry) + entry->key_bytes;
    size_t value_bytes = at + part.length > former_bytes ? at + part.length : former_bytes;
    size_t work_bytes =
        part.length + (undo_needs(store, entry) ? value_bytes : value_bytes - former_bytes);
    uint32_t use = store_use(store, entry->use); /* while the counts are the same on both paths */
    struct entry *fresh;
    if (undo_needs(store, entry) || snapshot_needs(store, entry)) {
        fresh = malloc(head_bytes + value_bytes);
        if (fresh)
            memcpy(fresh, entry, head_bytes + former_bytes);
    } else {
        table_take(store, entry);
        entry_count(store, entry, -1);
        list_take(store, entry);
        fresh = realloc(entry, head_bytes + value_bytes);
        if (!fresh)
            free(entry);
    }
    if (!fresh) {
        store->error = LEAT_ENOMEM;
        return false;
    }
    fresh->flags &= (uint16_t)~ENTRY_LOCAL;
    fresh->use = use;
    fresh->value_bytes = (uint32_t)value_bytes;
    memset(fresh->bytes + fresh->key_bytes + former_bytes, 0, value_bytes - former_bytes);
    memcpy(fresh->bytes + fresh->key_bytes + at, part.bytes, part.length);
    entry_install(store, fresh, at >= former_bytes ? CHANGE_APPENDED : CHANGE_SET, false);
    store_spend(store, CHANGE_STEPS + work_bytes / STORE_STEP_BYTES);
    store_breathe(store, value_bytes / STORE_STEP_BYTES); /* the history may have copied it */
    return true;
}

void store_remove(struct store *store, struct entry *entry, enum change change)
{
    uint64_t steps = CHANGE_STEPS + entry->key_bytes / sizeof(uint32_t);
    table_take(store, entry);
    store->head.revision++;
    if (!(entry->flags & ENTRY_INTERNAL)) {
        size_t slot = removal_slot(entry_key(entry), entry->flags & ENTRY_SPACE);
        const uint64_t former[2] = {slot, store->head.removals[slot]};
        if (store->undo.is_open && former[1] <= store->undo.revision)
            gateway_buffer_add(&store->undo.removals, former, sizeof(former));
        store->head.removals[slot] = store->head.revision;
        store->head.expired += change == CHANGE_EXPIRED;
        store->head.evicted += change == CHANGE_EVICTED;
        if (store->keeps_history)
            history_add(change, entry, store->head.revision);
    }
    entry_retire(store, entry);
    table_fit(store);
    store_spend(store, steps);
}

/* ---- undoing ---- */

void store_undo_begin(struct store *store)
{
    struct undo *undo = &store->undo;
    undo->is_open = true;
    undo->revision = store->head.revision;
    undo->token = store->head.token;
    undo->uses = store->more.uses;
    undo->added_bytes = 0;
}

static void newer_discard(struct store *store)
{
    const struct undo *undo = &store->undo;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): store_unlist replaces the newest */
    while (store->newest && store->newest->revision > undo->revision) {
        table_take(store, store->newest);
        entry_count(store, store->newest, -1);
        store_unlist(store, store->newest);
        store_breathe(store, CHANGE_STEPS);
    }
    const uint64_t *removals = (const uint64_t *)undo->removals.bytes;
    for (size_t i = 0; i < undo->removals.length / sizeof(uint64_t); i += 2)
        store->head.removals[removals[i]] = removals[i + 1];
    store->head.revision = undo->revision;
    store->head.token = undo->token;
    store->more.uses = undo->uses;
    if (store->keeps_history)
        history_undo(undo->revision);
}

void store_undo_end(struct store *store, bool keeps_changes)
{
    struct undo *undo = &store->undo;
    undo->is_open = false;
    if (undo->held.has_failed || undo->removals.has_failed)
        store->error = LEAT_ENOMEM;
    if (!keeps_changes)
        newer_discard(store);
    for (size_t i = 0; i < undo->held.length / sizeof(struct entry *); i++) {
        struct entry *entry = ((struct entry **)undo->held.bytes)[i];
        entry->flags &= (uint16_t)~(ENTRY_HELD | (keeps_changes ? 0 : ENTRY_DEAD));
        if (!keeps_changes) {
            (void)table_put(store, entry);
            entry_count(store, entry, 1);
            table_fit(store);
        } else if (!snapshot_needs(store, entry)) {
            store_unlist(store, entry);
        }
        store_breathe(store, CHANGE_STEPS);
    }
    gateway_buffer_drop(&undo->held, undo->held.length);
    gateway_buffer_drop(&undo->removals, undo->removals.length);
}

/* ---- the store ---- */

void store_upgrade(struct store *store, const uint64_t secret[2])
{
    store->head.version = 2;
    memcpy(store->more.secret, secret, sizeof(store->more.secret));
    memset(store->buckets, 0, sizeof(struct entry *) << store->bucket_bits);
    for (struct entry *entry = store_live(store->oldest); entry; entry = store_live(entry->newer)) {
        entry->hash = store_hash(store, entry_key(entry));
        entry->use = store_use(store, 0);
        (void)table_put(store, entry);
        store_breathe(store, CHANGE_STEPS + entry->key_bytes / sizeof(uint64_t));
    }
}

struct store *store_new(void)
{
    struct store *store = calloc(1, sizeof(*store));
    if (!store)
        return NULL;
    store->head.version = 1;
    store->head.budget_bytes = STORE_BUDGET_BYTES;
    if (table_open(store) &&
        getrandom(store->more.secret, sizeof(store->more.secret), 0) == sizeof(store->more.secret))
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
        entry_free(entry);
    }
    set_release(store->members);
    for (unsigned i = 0; i < HEAP_COUNT; i++)
        free(store->heaps[i].entries);
    gateway_buffer_release(&store->undo.held);
    gateway_buffer_release(&store->undo.removals);
    gateway_buffer_release(&store->staged);
    free(store->buckets);
    free(store);
}
