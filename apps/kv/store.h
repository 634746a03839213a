/* SPDX-License-Identifier: Apache-2.0
 *
 * The replicated state: keys and locks. No I/O and no clock.
 *
 * An entry never changes. A write replaces it by a new one at the end of a list, so the list is in
 * the order of revisions. Eviction and snapshots both walk that list. Everything that a write can
 * observe is the same on all replicas; only the hash table's order differs.
 */
#ifndef LEAT_KV_STORE_H
#define LEAT_KV_STORE_H

#include "resp.h"

/* These five constants affect how a log is applied. Changing one changes its meaning. */
#define STORE_KEY_BYTES    (16u << 10)
#define STORE_VALUE_BYTES  (1u << 20)
#define STORE_ENTRY_BYTES  96u /* counted for each entry beside its key and value */
#define STORE_BUDGET_BYTES (256u << 20)
#define STORE_REMOVALS     4096u

enum entry_flag {
    ENTRY_LOCK = 1,   /* in the locks' namespace; the value is the token */
    ENTRY_PINNED = 2, /* never evicted */
    ENTRY_DEAD = 4,   /* removed, and kept in the list until the snapshot has read it */
};

struct entry {
    struct entry *chain, *older, *newer;
    uint64_t hash;
    uint64_t revision;
    uint64_t expiry_ms; /* log time; 0: none */
    uint32_t heap_at;
    uint32_t flags;
    uint32_t key_bytes, value_bytes;
    uint8_t bytes[];
};

enum change { CHANGE_SET, CHANGE_DEL, CHANGE_EXPIRED, CHANGE_EVICTED };

/* The part of the state beside the entries, as a snapshot begins with it. */
struct store_head {
    uint64_t version;  /* of the snapshot's format: 1 */
    uint64_t revision; /* counts changes */
    uint64_t token;    /* the highest given */
    uint64_t budget_bytes;
    uint64_t expired, evicted;
    uint64_t removals[STORE_REMOVALS]; /* the newest removal's revision, by a hash of the key */
};

struct store {
    struct store_head head;
    struct entry **buckets; /* by the hash's highest bits */
    unsigned bucket_bits;
    uint64_t hash_key[2];
    struct entry *oldest, *newest;
    struct entry *evict_from; /* all older entries are pinned or dead */
    struct entry **heap;      /* of the entries that expire */
    uint32_t heap_count, heap_capacity;
    uint64_t key_count, lock_count, used_bytes, pinned_bytes;
    bool has_failed; /* memory ran out, so this replica is wrong */
    void (*changed)(enum change change, const struct entry *entry, uint64_t revision); /* of keys */

    struct entry *unread;         /* the next for the snapshot; NULL: none */
    uint64_t snapshot_revision;   /* its last */
    struct gateway_buffer staged; /* bytes of a snapshot that is read or loaded */
    bool has_head;                /* loading: the head was complete */
};

static inline struct text entry_key(const struct entry *entry)
{
    return (struct text){entry->bytes, entry->key_bytes};
}

static inline struct text entry_value(const struct entry *entry)
{
    return (struct text){entry->bytes + entry->key_bytes, entry->value_bytes};
}

static inline uint64_t entry_cost(size_t key_bytes, size_t value_bytes)
{
    return STORE_ENTRY_BYTES + key_bytes + value_bytes;
}

/* store.c */
struct store *store_new(void);
void store_free(struct store *store);
/* `space` is ENTRY_LOCK or 0. */
struct entry *store_find(const struct store *store, struct text key, uint32_t space);
/* Replaces the key's entry. `key` and `value` may point into it. NULL: see has_failed. */
struct entry *store_put(struct store *store, struct text key, struct text value, uint64_t expiry_ms,
                        uint32_t flags);
void store_remove(struct store *store, struct entry *entry, enum change change);
void store_unlist(struct store *store, struct entry *entry);
void store_expire(struct store *store, uint64_t now_ms);
void store_evict(struct store *store);
uint64_t store_next_expiry(const struct store *store); /* UINT64_MAX: none */
/* Not below the revision at which the absent key was last removed. */
uint64_t store_removal(const struct store *store, struct text key);

/* store_snapshot.c; the functions have the contracts of struct leat_machine. */
int store_snapshot_begin(struct store *store);
int store_snapshot_read(struct store *store, void *buffer, size_t capacity, size_t *ret_length);
void store_snapshot_end(struct store *store);
int store_load(struct store *store, const void *data, size_t length);
int store_load_end(struct store *store);

/* history.c: the newest changes of keys, in this process's memory. */
struct event {
    uint64_t revision;
    enum change change;
    struct text key, value;
};
bool history_open(size_t bytes);
void history_close(void);
void history_reset(uint64_t revision);
void history_add(enum change change, const struct entry *entry, uint64_t revision);
/* The history has every change after this revision. */
uint64_t history_floor(void);
/* The number of the first event after the revision, for history_get. */
uint64_t history_seek(uint64_t revision);
bool history_get(uint64_t number, struct event *ret_event);

#endif
