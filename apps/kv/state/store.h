/* SPDX-License-Identifier: Apache-2.0
 *
 * The replicated state: keys, locks, scripts, and the parts of large commands. No I/O and no clock.
 * docs/internals/kv.md has the formats, and what the versions of a keyspace differ in.
 *
 *   store.c     entries, and undoing a script's writes
 *   table.c     the hash table; heap.c: the heaps; set.c: the members of a set
 *   evict.c     the memory budget
 *   clock.c     the keyspace's clocks, and expiry
 *   forks.c     raises tokens and revisions after a restore or a forced recovery
 *   snapshot.c  the state as a stream of bytes
 *   history.c   the newest changes, which are not replicated
 *
 * A write replaces an entry by a new one at the end of a list, so the list is in the order of
 * revisions. Everything that a write can observe is the same on all replicas. From version 2 on,
 * that includes the order of the hash table.
 *
 * Any function that does much work calls `rest`, which may let a snapshot read on and free dead
 * entries. So a caller holds pointers only to live ones.
 */
#ifndef LEAT_KV_STORE_H
#define LEAT_KV_STORE_H

#include <string.h>

#include "state/set.h"

/* These constants affect how a log is applied. Changing one needs a new version. */
#define STORE_VERSION      4u
#define STORE_KEY_BYTES    (16u << 10)
#define STORE_VALUE_BYTES  (1u << 20)
#define STORE_ENTRY_BYTES  96u /* counted for each entry beside its key and value */
#define STORE_BUDGET_BYTES (256u << 20)
#define STORE_REMOVALS     4096u
#define STORE_DATABASES    16u
#define STORE_STEP_BYTES   64u /* copying so many counts as one step of work */

enum entry_flag {
    ENTRY_LOCK = 1,       /* in the locks' namespace; the value is the token */
    ENTRY_PINNED = 2,     /* not evicted by POLICY_OLDEST */
    ENTRY_DEAD = 4,       /* removed, and kept in the list for a snapshot or an undo */
    ENTRY_HASH = 8,       /* the value is a row of fields */
    ENTRY_SCRIPT = 16,    /* the key is the SHA-1 of the value */
    ENTRY_PART = 32,      /* of a command that is larger than a record */
    ENTRY_HELD = 64,      /* dead, and an undo would revive it */
    ENTRY_SAVED = 128,    /* the snapshot takes `saved_use` */
    ENTRY_SET = 4096,     /* the value is a struct set, which the entry retains */
    ENTRY_SORTED = 8192,  /* likewise */
    ENTRY_MEMBER = 16384, /* only in a snapshot: a member of the next set */
};

#define ENTRY_DB_SHIFT 8u
#define ENTRY_DB       ((STORE_DATABASES - 1) << ENTRY_DB_SHIFT)
#define ENTRY_INTERNAL (ENTRY_LOCK | ENTRY_SCRIPT | ENTRY_PART) /* no key */
#define ENTRY_SPACE    (ENTRY_INTERNAL | ENTRY_DB)              /* the namespace */
#define ENTRY_SETS     (ENTRY_SET | ENTRY_SORTED)
#define ENTRY_TYPE     (ENTRY_HASH | ENTRY_SETS)
#define ENTRY_LOCAL    (ENTRY_DEAD | ENTRY_HELD | ENTRY_SAVED) /* not replicated */

struct entry {
    struct entry *chain, *older, *newer;
    uint64_t revision;
    uint64_t expiry_ms; /* by the clock of its heap; 0: none */
    uint32_t hash;
    uint32_t heap_at;
    uint32_t use, saved_use; /* how lately and how often it was used; see evict.c */
    uint32_t value_bytes;
    uint16_t key_bytes, flags;
    uint8_t bytes[];
};
_Static_assert(sizeof(struct entry) == 64, "it adds to the memory of every key");

/* CHANGE_APPENDED is a CHANGE_SET whose value begins with the former one. */
enum change {
    CHANGE_SET,
    CHANGE_DEL,
    CHANGE_EXPIRED,
    CHANGE_EVICTED,
    CHANGE_HSET,
    CHANGE_SADD,
    CHANGE_ZADD,
    CHANGE_APPENDED
};

/* A policy's number is stored. Every keyspace begins with POLICY_OLDEST, and only earlier releases
 * have written under it. */
enum policy {
    POLICY_OLDEST,
    POLICY_NOEVICTION,
    POLICY_ALLKEYS_LRU,
    POLICY_ALLKEYS_LFU,
    POLICY_ALLKEYS_RANDOM,
    POLICY_VOLATILE_LRU,
    POLICY_VOLATILE_LFU,
    POLICY_VOLATILE_RANDOM,
    POLICY_VOLATILE_TTL,
    POLICY_COUNT
};

/* The part of the state beside the entries, as a snapshot begins with it. */
struct store_head {
    uint64_t version;  /* of the keyspace */
    uint64_t revision; /* counts changes */
    uint64_t token;    /* the highest given */
    uint64_t budget_bytes;
    uint64_t expired, evicted;
    uint64_t removals[STORE_REMOVALS]; /* the newest removal's revision, by a hash of the key */
};

struct store_time {
    uint64_t keys_ms;
    uint64_t leases_ms; /* of locks and parts */
    int64_t skew_ms;    /* keys_ms minus the time since 1970 */
    uint64_t is_frozen; /* log time stands still, and the gateways' ticks move the clocks */
};

/* It follows the head in a snapshot of version 2. */
struct store_more {
    uint64_t secret[2]; /* of the hash table; in version 1 each process has its own */
    uint64_t policy;
    uint64_t uses; /* counts writes and touches */
    struct store_time time;
    uint64_t log_ns;             /* of the newest record */
    uint64_t ticks, tick_log_ns; /* their count, and the newest one's log time */
};
_Static_assert(sizeof(struct store_more) == 88, "no padding");

/* It follows struct store_more in a snapshot of version 4. */
struct store_forks {
    uint64_t is_guarded; /* a gateway sets it before it writes */
    uint64_t history;    /* the log's history id, as the last record that knew it has noted */
};

/* What the writer of a record knew of the time. */
struct clock_note {
    uint64_t log_ms;     /* the log time that it expected */
    uint64_t slack_ms;   /* by which that may be too early; 0: by any amount */
    uint64_t ticks;      /* that it had applied, */
    uint64_t elapsed_ms; /* and its monotonic time since the last of them */
    uint64_t wall_ms;
};
_Static_assert(sizeof(struct clock_note) == 40, "no padding");

/* Entries by their expiry, and then by their revision. Scripts never expire. */
enum heap_kind { HEAP_KEYS, HEAP_LEASES, HEAP_SCRIPTS, HEAP_COUNT };

struct heap {
    struct entry **entries;
    uint32_t count, capacity;
};

struct undo {
    bool is_open;
    uint64_t revision, token, uses; /* at its start */
    uint64_t added_bytes;           /* of the live entries that are newer, and of added members */
    struct gateway_buffer held;     /* pointers to entries */
    struct gateway_buffer removals; /* pairs of a slot and its former revision */
};

struct store {
    struct store_head head;
    struct store_more more;
    struct store_forks forks;
    bool lacks_history;     /* the present record's writer knew no history id */
    struct entry **buckets; /* by the hash's highest bits; a chain is sorted */
    unsigned bucket_bits;
    struct entry *oldest, *newest;
    struct entry *evict_from; /* POLICY_OLDEST may evict no older entry */
    struct heap heaps[HEAP_COUNT];
    uint64_t entry_count, key_count, lock_count;
    uint64_t db_keys[STORE_DATABASES], db_expiring[STORE_DATABASES];
    uint64_t used_bytes; /* of keys and locks; the next three are parts of it */
    uint64_t pinned_bytes, expiring_bytes, lock_bytes;
    uint64_t script_bytes, part_bytes;
    struct undo undo;
    int error; /* memory ran out, so this replica is wrong */

    uint64_t steps;     /* of work; within a script, they grow alike on all replicas */
    uint64_t fatigue;   /* steps since `rest` */
    void (*rest)(void); /* optional */
    bool keeps_history; /* its changes go to history.c */

    struct entry *unread;       /* the next for the snapshot; NULL: none */
    uint32_t unread_rank;       /* its next member */
    uint64_t snapshot_revision; /* its last */
    uint64_t snapshot_version;
    struct gateway_buffer staged; /* bytes of a snapshot that is read or loaded */
    bool has_head;                /* loading: the head was complete */
    struct set members;           /* loading: those of the next entry */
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

static inline struct text set_value(const struct set *set)
{
    return (struct text){(const uint8_t *)set, sizeof(*set)};
}

/* Empty for another type. */
static inline struct set value_set(struct text value, uint32_t flags)
{
    struct set set = {.cost = 0};
    if (flags & ENTRY_SETS)
        memcpy(&set, value.bytes, sizeof(set));
    return set;
}

static inline struct set entry_set(const struct entry *entry)
{
    return value_set(entry_value(entry), entry->flags);
}

static inline uint64_t entry_whole_cost(const struct entry *entry)
{
    return entry_cost(entry->key_bytes, entry->value_bytes) + entry_set(entry).cost;
}

static inline uint8_t entry_db(const struct entry *entry)
{
    return (uint8_t)((entry->flags & ENTRY_DB) >> ENTRY_DB_SHIFT);
}

static inline const char *entry_type(const struct entry *entry)
{
    uint32_t type = entry->flags & ENTRY_TYPE;
    return type == 0 ? "string" : type == ENTRY_HASH ? "hash" : type == ENTRY_SET ? "set" : "zset";
}

static inline enum heap_kind entry_heap(uint32_t flags)
{
    return flags & ENTRY_SCRIPT ? HEAP_SCRIPTS : flags & ENTRY_INTERNAL ? HEAP_LEASES : HEAP_KEYS;
}

static inline struct entry *heap_top(const struct heap *heap)
{
    return heap->count > 0 ? heap->entries[0] : NULL;
}

static inline bool snapshot_needs(const struct store *store, const struct entry *entry)
{
    return store->unread && entry->revision >= store->unread->revision &&
           entry->revision <= store->snapshot_revision;
}

#define STORE_REST_STEPS 20000u /* between two calls of `rest` */

/* For work that may differ between replicas. A step takes a few nanoseconds. */
static inline void store_breathe(struct store *store, uint64_t steps)
{
    store->fatigue += steps;
    if (store->fatigue < STORE_REST_STEPS)
        return;
    store->fatigue = 0;
    if (store->rest)
        store->rest();
}

/* For work that is the same on all replicas. It counts against a script's limit. */
static inline void store_spend(struct store *store, uint64_t steps)
{
    store->steps += steps;
    store_breathe(store, steps);
}

/* Spreads a counter's bits, as a source of chance that all replicas share. */
static inline uint64_t store_mix(uint64_t number)
{
    number = (number ^ number >> 31) * 0x9e3779b97f4a7c15u;
    number = (number ^ number >> 29) * 0xbf58476d1ce4e5b9u;
    return number ^ number >> 32;
}

/* table.c. A `space` has the bits ENTRY_SPACE of an entry's flags. */
uint32_t store_hash(const struct store *store, struct text key);
struct entry *store_find(const struct store *store, struct text key, uint32_t space);
/* In the order of hashes: the first entry from this hash on, and the next one. NULL: none. */
struct entry *store_seek(const struct store *store, uint32_t hash);
struct entry *store_next(const struct store *store, const struct entry *entry);
bool table_open(struct store *store);
struct entry *table_put(struct store *store, struct entry *entry); /* returns the replaced one */
void table_take(struct store *store, const struct entry *entry);
void table_fit(struct store *store);

/* heap.c */
bool heap_reserve(struct heap *heap); /* room for one more */
void heap_add(struct heap *heap, struct entry *entry);
void heap_take(struct heap *heap, const struct entry *entry);

/* store.c */
struct store *store_new(void);
void store_free(struct store *store);
/* Raises the keyspace to version 2. */
void store_upgrade(struct store *store, const uint64_t secret[2]);
/* In the order of revisions: the first live entry from this one on. */
struct entry *store_live(struct entry *entry);
/* Replaces the key's entry. `key` and `value` may point into it. NULL: see `error`. */
struct entry *store_put(struct store *store, struct text key, struct text value, uint64_t expiry_ms,
                        uint32_t flags);
/* Replaces the entry by one with `part` at byte `at`, and zeros in any gap. False: see `error`. */
bool store_splice(struct store *store, struct entry *entry, size_t at, struct text part);
void store_remove(struct store *store, struct entry *entry, enum change change);
void store_unlist(struct store *store, struct entry *entry);
/* Not below the revision at which the absent key was last removed. */
uint64_t store_removal(const struct store *store, struct text key, uint32_t space);
/* Between these two, nothing may expire, be evicted or be touched, and no snapshot may begin. */
void store_undo_begin(struct store *store);
void store_undo_end(struct store *store, bool keeps_changes);

/* evict.c */
extern const char *const policy_names[POLICY_COUNT];
/* The `use` of an entry that is written or read now. `former` is its last, or 0 for a new key. */
uint32_t store_use(struct store *store, uint32_t former);
void store_touch(struct store *store, struct entry *entry);
/* Whether a read of the entry is worth a touch in the log. */
bool store_wants_touch(const struct store *store, const struct entry *entry);
/* Whether entries of this cost fit beside those that cannot be evicted. `former`, which may be
 * NULL, is replaced by them. Keys may exceed the budget by `excess_bytes`. */
bool store_has_room(const struct store *store, uint64_t cost, uint32_t flags,
                    const struct entry *former, uint64_t excess_bytes);
void store_evict(struct store *store);

/* clock.c */
/* Moves the clocks to a record's time, and removes what has expired. `note` may be NULL. */
void store_advance(struct store *store, uint64_t log_ns, const struct clock_note *note);
bool entry_is_due(const struct entry *entry, const struct store_time *time);
bool store_has_due(const struct store *store, const struct store_time *time);
/* The time from which a new lease or time to live counts. */
uint64_t time_start_ms(const struct store_time *time, enum heap_kind kind);

/* forks.c. These two need version 4, and follow store_advance. */
void store_guard(struct store *store, bool is_guarded);
/* The record's writer has seen this history id. 0: it knew none. */
void store_note_history(struct store *store, uint64_t history);
/* For a lock in the record at this offset. */
uint64_t store_next_token(const struct store *store, uint64_t offset);

/* snapshot.c; the functions have the contracts of struct leat_machine. */
int store_snapshot_begin(struct store *store);
int store_snapshot_read(struct store *store, void *buffer, size_t capacity, size_t *ret_length);
void store_snapshot_end(struct store *store);
int store_load(struct store *store, const void *data, size_t length);
int store_load_end(struct store *store);

/* history.c: the newest changes of keys, in this process's memory. */
struct event {
    uint64_t revision;
    enum change change;
    uint32_t space;
    struct text key, value;
};
bool history_open(size_t bytes);
void history_close(void);
void history_reset(uint64_t revision);
void history_add(enum change change, const struct entry *entry, uint64_t revision);
void history_undo(uint64_t revision); /* forgets the changes after it */
/* The revisions between these two are skipped. Only a keyspace that is lost can have had them. */
void history_skip(uint64_t before, uint64_t after);
bool history_has_skipped(uint64_t revision);
/* The history has every change after this revision. */
uint64_t history_floor(void);
/* The number of the first event after the revision, for history_get. */
uint64_t history_seek(uint64_t revision);
bool history_get(uint64_t number, struct event *ret_event);

#endif
