/* SPDX-License-Identifier: Apache-2.0
 *
 * A store as a stream of bytes: its head, from version 2 on struct store_more, from version 4 on
 * struct store_forks, then each entry in the order of revisions. A set's members precede its entry.
 * While a snapshot is read, store.c keeps the removed entries that it has not reached. This file
 * frees them.
 */
#include <math.h>
#include <string.h>

#include "state/store.h"

struct stored_entry {
    uint64_t revision, expiry_ms;
    uint32_t flags, key_bytes, value_bytes, use;
};
_Static_assert(sizeof(struct stored_entry) == 32, "no padding");

int store_snapshot_begin(struct store *store)
{
    gateway_buffer_release(&store->staged);
    gateway_buffer_add(&store->staged, &store->head, sizeof(store->head));
    if (store->head.version >= 2)
        gateway_buffer_add(&store->staged, &store->more, sizeof(store->more));
    if (store->head.version >= 4)
        gateway_buffer_add(&store->staged, &store->forks, sizeof(store->forks));
    store->snapshot_version = store->head.version;
    store->snapshot_revision = store->head.revision;
    store->unread = store->oldest;
    return LEAT_OK;
}

static void unread_pass(struct store *store)
{
    struct entry *entry = store->unread;
    store->unread =
        entry->newer && entry->newer->revision <= store->snapshot_revision ? entry->newer : NULL;
    store->unread_rank = 0;
    entry->flags &= (uint16_t)~ENTRY_SAVED;
    if ((entry->flags & (ENTRY_DEAD | ENTRY_HELD)) == ENTRY_DEAD)
        store_unlist(store, entry);
}

/* False: the next entry has no member left. */
static bool member_stage(struct store *store)
{
    const struct set set = entry_set(store->unread);
    if (store->unread_rank == set_count(&set))
        return false;
    const struct element *element = set_at(&set, BY_HASH, store->unread_rank++);
    struct stored_entry stored = {.flags = ENTRY_MEMBER | (store->unread->flags & ENTRY_SETS),
                                  .value_bytes = element->length};
    memcpy(&stored.expiry_ms, &element->score, sizeof(element->score));
    gateway_buffer_add(&store->staged, &stored, sizeof(stored));
    gateway_buffer_add(&store->staged, element->bytes, element->length);
    return true;
}

int store_snapshot_read(struct store *store, void *buffer, size_t capacity, size_t *ret_length)
{
    struct gateway_buffer *staged = &store->staged;
    while (store->unread && staged->length < capacity) {
        if (member_stage(store))
            continue;
        const struct entry *entry = store->unread;
        uint32_t use = entry->flags & ENTRY_SAVED ? entry->saved_use : entry->use;
        struct stored_entry stored = {.revision = entry->revision,
                                      .expiry_ms = entry->expiry_ms,
                                      .flags = entry->flags & ~(uint32_t)ENTRY_LOCAL,
                                      .key_bytes = entry->key_bytes,
                                      .value_bytes =
                                          entry->flags & ENTRY_SETS ? 0 : entry->value_bytes,
                                      .use = store->snapshot_version >= 2 ? use : 0};
        gateway_buffer_add(staged, &stored, sizeof(stored));
        gateway_buffer_add(staged, entry->bytes, (size_t)entry->key_bytes + stored.value_bytes);
        unread_pass(store);
    }
    if (staged->has_failed)
        return LEAT_ENOMEM;
    *ret_length = staged->length < capacity ? staged->length : capacity;
    if (*ret_length > 0)
        memcpy(buffer, staged->bytes, *ret_length);
    gateway_buffer_drop(staged, *ret_length);
    return LEAT_OK;
}

void store_snapshot_end(struct store *store)
{
    while (store->unread)
        unread_pass(store);
    gateway_buffer_release(&store->staged);
}

/* The type of the members that were loaded for the next entry; 0: there are none. */
static uint32_t members_type(const struct store *store)
{
    return store->members.roots[BY_SCORE]  ? ENTRY_SORTED
           : store->members.roots[BY_HASH] ? ENTRY_SET
                                           : 0;
}

/* Returns as entry_load. */
static long member_load(struct store *store, const struct stored_entry *stored, struct text rest)
{
    uint32_t type = stored->flags & ~(uint32_t)ENTRY_MEMBER;
    struct set_key key = {.name = {rest.bytes, stored->value_bytes}};
    memcpy(&key.score, &stored->expiry_ms, sizeof(key.score));
    if (store->head.version < 3 || (type != ENTRY_SET && type != ENTRY_SORTED) ||
        (members_type(store) & ~type) || isnan(key.score) || key.name.length > STORE_VALUE_BYTES)
        return LEAT_ECORRUPT;
    if (rest.length < key.name.length)
        return 0;
    key.hash = store_hash(store, key.name);
    if (set_find(&store->members, key))
        return LEAT_ECORRUPT;
    return set_add(&store->members, key, type == ENTRY_SORTED)
               ? (long)(sizeof(*stored) + key.name.length)
               : LEAT_ENOMEM;
}

static bool flags_are_legal(const struct store *store, const struct stored_entry *stored)
{
    uint32_t flags = stored->flags;
    if (members_type(store) != 0)
        return (flags & ~(ENTRY_PINNED | ENTRY_DB)) == members_type(store) &&
               stored->value_bytes == 0;
    if (flags & ENTRY_LOCK)
        return (flags & ~(uint32_t)ENTRY_PINNED) == ENTRY_LOCK &&
               stored->value_bytes == sizeof(uint64_t);
    if (store->head.version < 2)
        return (flags & ~(uint32_t)ENTRY_PINNED) == 0;
    if (flags == ENTRY_SCRIPT || flags == ENTRY_PART)
        return stored->expiry_ms != 0;
    return (flags & ~(ENTRY_PINNED | ENTRY_HASH | ENTRY_DB)) == 0;
}

/* Returns the bytes of the entry, 0 if it is incomplete, or an error. */
static long entry_load(struct store *store, const uint8_t *bytes, size_t length)
{
    struct stored_entry stored;
    uint64_t revision = store->head.revision, uses = store->more.uses;
    if (length < sizeof(stored))
        return 0;
    memcpy(&stored, bytes, sizeof(stored));
    if (stored.flags & ENTRY_MEMBER)
        return member_load(store, &stored,
                           (struct text){bytes + sizeof(stored), length - sizeof(stored)});
    if (stored.key_bytes > STORE_KEY_BYTES || stored.value_bytes > STORE_VALUE_BYTES ||
        !flags_are_legal(store, &stored) || stored.revision > revision ||
        stored.revision <= (store->newest ? store->newest->revision : 0))
        return LEAT_ECORRUPT;
    struct text key = {bytes + sizeof(stored), stored.key_bytes};
    size_t total = sizeof(stored) + key.length + stored.value_bytes;
    if (length < total)
        return 0;
    store->head.revision = stored.revision - 1;
    struct text value = {key.bytes + key.length, stored.value_bytes};
    struct entry *entry =
        store_put(store, key, stored.flags & ENTRY_SETS ? set_value(&store->members) : value,
                  stored.expiry_ms, stored.flags);
    set_release(store->members);
    store->members = (struct set){.cost = 0};
    store->head.revision = revision;
    store->more.uses = uses;
    if (!entry)
        return LEAT_ENOMEM;
    entry->use = stored.use;
    return (long)total;
}

/* Returns as entry_load. */
static long head_load(struct store *store, const uint8_t *bytes, size_t length)
{
    uint64_t version;
    if (length < sizeof(store->head))
        return 0;
    memcpy(&version, bytes, sizeof(version));
    if (version < 1 || version > STORE_VERSION)
        return LEAT_EVERSION;
    size_t more_bytes = version >= 2 ? sizeof(store->more) : 0;
    size_t forks_bytes = version >= 4 ? sizeof(store->forks) : 0;
    size_t total = sizeof(store->head) + more_bytes + forks_bytes;
    if (length < total)
        return 0;
    memcpy(&store->head, bytes, sizeof(store->head));
    memcpy(&store->more, bytes + sizeof(store->head), more_bytes);
    memcpy(&store->forks, bytes + sizeof(store->head) + more_bytes, forks_bytes);
    store->has_head = true;
    return store->more.policy < POLICY_COUNT ? (long)total : LEAT_ECORRUPT;
}

int store_load(struct store *store, const void *data, size_t length)
{
    struct gateway_buffer *staged = &store->staged;
    size_t at = 0;
    long used = 0;
    gateway_buffer_add(staged, data, length);
    if (staged->has_failed)
        return LEAT_ENOMEM;
    while (at < staged->length && (used = (store->has_head ? entry_load : head_load)(
                                       store, staged->bytes + at, staged->length - at)) > 0)
        at += (size_t)used;
    gateway_buffer_drop(staged, at);
    return used < 0 ? (int)used : LEAT_OK;
}

int store_load_end(struct store *store)
{
    return store->staged.length == 0 && members_type(store) == 0 ? LEAT_OK : LEAT_ECORRUPT;
}
