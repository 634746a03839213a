/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that run against a store, and their form in the log. No I/O and no clock.
 *
 * A record of the log is a row of commands. Each is a 12-bit code, a 4-bit database, a 16-bit count
 * of arguments, and for each argument a 32-bit length and its bytes. An empty record only advances
 * the time.
 */
#ifndef LEAT_KV_COMMANDS_H
#define LEAT_KV_COMMANDS_H

#include "state/store.h"

#define COMMAND_BYTES_MAX (65u << 20) /* 64 MiB of values, and their keys */

enum command_flag {
    READS = 1,
    WRITES = 2,
    ADMIN = 4,     /* needs the right to administer the log */
    HIDDEN = 8,    /* a client cannot name it */
    LOGGED = 16,   /* with READS: it changes the state, but needs only the right to read */
    NOSCRIPT = 32, /* a script cannot call it */
    ALONE = 64,    /* a transaction cannot hold it */
    KEEPS = 128,   /* with READS: in the log, it stores its script */
    GROWS = 256,   /* it adds data, so a transaction with it needs room */
};

#define ANY RESP_ARGUMENTS_MAX

/* X(code's name, function, name, fewest arguments, most arguments, flags)
 * A row's place is its code in the log. Add rows only at the end, and only for a new version. */
#define COMMANDS(X)                                                                                \
    X(GET, run_get, "get", 1, 1, READS)                                                            \
    X(SET, run_set, "set", 2, ANY, WRITES | GROWS)                                                 \
    X(INCR, run_incr, "incr", 1, 1, WRITES | GROWS)                                                \
    X(DEL, run_del, "del", 1, ANY, WRITES)                                                         \
    X(LOCK, run_lock, "leat.lock", 2, 4, WRITES)                                                   \
    X(UNLOCK, run_unlock, "leat.unlock", 2, 2, WRITES)                                             \
    X(RENEW, run_renew, "leat.renew", 3, 3, WRITES)                                                \
    X(HOLDER, run_holder, "leat.holder", 1, 1, READS)                                              \
    X(CHANGES, run_changes, "leat.watch", 2, 6, READS | NOSCRIPT)                                  \
    X(REVISION, run_revision, "leat.revision", 0, 0, READS)                                        \
    X(MGET, run_mget, "mget", 1, ANY, READS)                                                       \
    X(MSET, run_mset, "mset", 2, ANY, WRITES | GROWS)                                              \
    X(MSETNX, run_mset, "msetnx", 2, ANY, WRITES | GROWS)                                          \
    X(SETNX, run_mset, "setnx", 2, 2, WRITES | GROWS)                                              \
    X(SETEX, run_setex, "setex", 3, 3, WRITES | GROWS)                                             \
    X(PSETEX, run_setex, "psetex", 3, 3, WRITES | GROWS)                                           \
    X(GETSET, run_getset, "getset", 2, 2, WRITES | GROWS)                                          \
    X(GETDEL, run_getdel, "getdel", 1, 1, WRITES)                                                  \
    X(GETEX, run_getex, "getex", 1, 3, WRITES)                                                     \
    X(APPEND, run_splice, "append", 2, 2, WRITES | GROWS)                                          \
    X(SETRANGE, run_splice, "setrange", 3, 3, WRITES | GROWS)                                      \
    X(GETRANGE, run_getrange, "getrange", 3, 3, READS)                                             \
    X(STRLEN, run_strlen, "strlen", 1, 1, READS)                                                   \
    X(DECR, run_incr, "decr", 1, 1, WRITES | GROWS)                                                \
    X(INCRBY, run_incr, "incrby", 2, 2, WRITES | GROWS)                                            \
    X(DECRBY, run_incr, "decrby", 2, 2, WRITES | GROWS)                                            \
    X(INCRBYFLOAT, run_incrbyfloat, "incrbyfloat", 2, 2, WRITES | GROWS)                           \
    X(UNLINK, run_del, "unlink", 1, ANY, WRITES)                                                   \
    X(EXISTS, run_exists, "exists", 1, ANY, READS)                                                 \
    X(TYPE, run_type, "type", 1, 1, READS)                                                         \
    X(RENAME, run_rename, "rename", 2, 2, WRITES)                                                  \
    X(RENAMENX, run_rename, "renamenx", 2, 2, WRITES)                                              \
    X(EXPIRE, run_expire, "expire", 2, 4, WRITES)                                                  \
    X(PEXPIRE, run_expire, "pexpire", 2, 4, WRITES)                                                \
    X(EXPIREAT, run_expire, "expireat", 2, 4, WRITES)                                              \
    X(PEXPIREAT, run_expire, "pexpireat", 2, 4, WRITES)                                            \
    X(TTL, run_ttl, "ttl", 1, 1, READS)                                                            \
    X(PTTL, run_ttl, "pttl", 1, 1, READS)                                                          \
    X(EXPIRETIME, run_ttl, "expiretime", 1, 1, READS)                                              \
    X(PEXPIRETIME, run_ttl, "pexpiretime", 1, 1, READS)                                            \
    X(PERSIST, run_persist, "persist", 1, 1, WRITES)                                               \
    X(SCAN, run_scan, "scan", 1, 7, READS)                                                         \
    X(KEYS, run_keys, "keys", 1, 1, READS)                                                         \
    X(DBSIZE, run_dbsize, "dbsize", 0, 0, READS)                                                   \
    X(FLUSHDB, run_flush, "flushdb", 0, 1, WRITES)                                                 \
    X(FLUSHALL, run_flush, "flushall", 0, 1, WRITES)                                               \
    X(WATCH, run_watch, "watch", 1, ANY, READS | NOSCRIPT)                                         \
    X(EXEC, run_exec, "exec", 2, 2, HIDDEN | ALONE) /* the watched keys, the commands */           \
    X(BUDGET, run_budget, "budget", 1, 1, WRITES | ADMIN | HIDDEN)                                 \
    X(PING, run_ping, "ping", 0, 1, 0)                                                             \
    X(ECHO, run_ping, "echo", 1, 1, 0)                                                             \
    X(UNWATCH, run_watch, "unwatch", 0, 0, NOSCRIPT)                                               \
    X(UPGRADE, run_upgrade, "upgrade", 2, 2, WRITES | HIDDEN | ALONE) /* the version, a secret */  \
    /* The rest needs version 2. */                                                                \
    X(CLOCK, run_nothing, "clock", 1, 1, HIDDEN | ALONE)     /* struct clock_note */               \
    X(PART, run_part, "part", 2, 2, WRITES | HIDDEN | ALONE) /* an id with an index, bytes */      \
    X(JOIN, run_join, "join", 1, 1, WRITES | HIDDEN | ALONE) /* an id with a count */              \
    X(USED, run_used, "used", 1, 1, WRITES | HIDDEN | ALONE) /* keys that were read */             \
    X(CONFIGURE, run_configure, "configure", 2, 2,                                                 \
      WRITES | HIDDEN | ALONE) /* a budget, a policy */                                            \
    X(SELECT, run_select, "select", 1, 1, 0)                                                       \
    X(TIME, run_time, "time", 0, 0, 0)                                                             \
    X(TOUCH, run_exists, "touch", 1, ANY, READS)                                                   \
    X(PUBLISH, run_publish, "publish", 2, 2, WRITES)                                               \
    X(EVALSHA, run_eval, "evalsha", 2, ANY, WRITES | GROWS | NOSCRIPT)                             \
    X(EVAL, run_eval, "eval", 2, ANY, WRITES | GROWS | NOSCRIPT)                                   \
    X(EVALSHA_RO, run_eval, "evalsha_ro", 2, ANY, READS | NOSCRIPT)                                \
    X(EVAL_RO, run_eval, "eval_ro", 2, ANY, READS | KEEPS | NOSCRIPT)                              \
    X(EVALSHA_READER, run_eval, "evalsha", 2, ANY,                                                 \
      READS | HIDDEN) /* of a user who may not write */                                            \
    X(EVAL_READER, run_eval, "eval", 2, ANY, READS | KEEPS | HIDDEN)                               \
    X(SCRIPT_LOAD, run_script_load, "script|load", 1, 1, READS | LOGGED | NOSCRIPT)                \
    X(SCRIPT_EXISTS, run_script_exists, "script|exists", 1, ANY, READS | NOSCRIPT)                 \
    X(SCRIPT_FLUSH, run_script_flush, "script|flush", 0, 1, WRITES | NOSCRIPT)                     \
    X(HSET, run_hset, "hset", 3, ANY, WRITES | GROWS)                                              \
    X(HMSET, run_hset, "hmset", 3, ANY, WRITES | GROWS)                                            \
    X(HSETNX, run_hset, "hsetnx", 3, 3, WRITES | GROWS)                                            \
    X(HDEL, run_hdel, "hdel", 2, ANY, WRITES)                                                      \
    X(HINCRBY, run_hincr, "hincrby", 3, 3, WRITES | GROWS)                                         \
    X(HINCRBYFLOAT, run_hincr, "hincrbyfloat", 3, 3, WRITES | GROWS)                               \
    X(HGET, run_hget, "hget", 2, 2, READS)                                                         \
    X(HMGET, run_hget, "hmget", 2, ANY, READS)                                                     \
    X(HEXISTS, run_hget, "hexists", 2, 2, READS)                                                   \
    X(HSTRLEN, run_hget, "hstrlen", 2, 2, READS)                                                   \
    X(HLEN, run_hlist, "hlen", 1, 1, READS)                                                        \
    X(HGETALL, run_hlist, "hgetall", 1, 1, READS)                                                  \
    X(HKEYS, run_hlist, "hkeys", 1, 1, READS)                                                      \
    X(HVALS, run_hlist, "hvals", 1, 1, READS)                                                      \
    X(HSCAN, run_hscan, "hscan", 2, ANY, READS)                                                    \
    /* The rest needs version 3. */                                                                \
    X(SADD, run_sadd, "sadd", 2, ANY, WRITES | GROWS)                                              \
    X(SREM, run_sadd, "srem", 2, ANY, WRITES)                                                      \
    X(SPOP, run_spop, "spop", 1, 2, WRITES)                                                        \
    X(SCARD, run_scard, "scard", 1, 1, READS)                                                      \
    X(SISMEMBER, run_sismember, "sismember", 2, 2, READS)                                          \
    X(SMISMEMBER, run_sismember, "smismember", 2, ANY, READS)                                      \
    X(SMEMBERS, run_smembers, "smembers", 1, 1, READS)                                             \
    X(SUNION, run_smembers, "sunion", 1, ANY, READS)                                               \
    X(SINTER, run_smembers, "sinter", 1, ANY, READS)                                               \
    X(SDIFF, run_smembers, "sdiff", 1, ANY, READS)                                                 \
    X(SSCAN, run_sscan, "sscan", 2, ANY, READS)                                                    \
    X(ZADD, run_zadd, "zadd", 3, ANY, WRITES | GROWS)                                              \
    X(ZINCRBY, run_zadd, "zincrby", 3, 3, WRITES | GROWS)                                          \
    X(ZREM, run_sadd, "zrem", 2, ANY, WRITES)                                                      \
    X(ZREMRANGEBYRANK, run_zcount, "zremrangebyrank", 3, 3, WRITES)                                \
    X(ZREMRANGEBYSCORE, run_zcount, "zremrangebyscore", 3, 3, WRITES)                              \
    X(ZPOPMIN, run_zpop, "zpopmin", 1, 2, WRITES)                                                  \
    X(ZPOPMAX, run_zpop, "zpopmax", 1, 2, WRITES)                                                  \
    X(ZCARD, run_scard, "zcard", 1, 1, READS)                                                      \
    X(ZSCORE, run_sismember, "zscore", 2, 2, READS)                                                \
    X(ZMSCORE, run_sismember, "zmscore", 2, ANY, READS)                                            \
    X(ZRANK, run_zrank, "zrank", 2, 2, READS)                                                      \
    X(ZREVRANK, run_zrank, "zrevrank", 2, 2, READS)                                                \
    X(ZCOUNT, run_zcount, "zcount", 3, 3, READS)                                                   \
    X(ZRANGE, run_zrange, "zrange", 3, ANY, READS)                                                 \
    X(ZREVRANGE, run_zrange, "zrevrange", 3, ANY, READS)                                           \
    X(ZRANGEBYSCORE, run_zrange, "zrangebyscore", 3, ANY, READS)                                   \
    X(ZREVRANGEBYSCORE, run_zrange, "zrevrangebyscore", 3, ANY, READS)                             \
    X(ZSCAN, run_sscan, "zscan", 2, ANY, READS)                                                    \
    X(SUNIONSTORE, run_sstore, "sunionstore", 2, ANY, WRITES | GROWS)                              \
    X(SINTERSTORE, run_sstore, "sinterstore", 2, ANY, WRITES | GROWS)                              \
    X(SDIFFSTORE, run_sstore, "sdiffstore", 2, ANY, WRITES | GROWS)                                \
    /* The rest needs version 4. */                                                                \
    X(GUARD, run_guard, "guard", 1, 1, WRITES | HIDDEN | ALONE) /* yes or no */

/* CODE_ is pasted at once, because system headers define some of the names. */
enum code {
#define COMMAND_CODE(code, function, name, fewest, most, flags) CODE_##code,
    COMMANDS(COMMAND_CODE)
#undef COMMAND_CODE
        CODE_COUNT
};

/* The first version of a keyspace that has the command. */
static inline unsigned code_version(unsigned code)
{
    return code >= CODE_GUARD ? 4 : code >= CODE_SADD ? 3 : code > CODE_UPGRADE ? 2 : 1;
}

/* What commands do to the gateway that runs them. The state must not depend on it. */
struct call_hooks {
    int64_t (*publish)(struct text channel, struct text message); /* returns the receivers */
    void (*read)(const struct entry *entry);
};

struct call {
    struct store *store;
    const struct call_hooks *hooks;
    struct reply *reply;
    enum code code;
    const char *name;
    unsigned db; /* SELECT changes it */
    unsigned count;
    const struct text *arguments;
    struct store_time time; /* the store's, or the gateway's estimate for a read outside the log */
    bool is_time_stale;     /* that estimate may be far too early */
    uint64_t offset;        /* of the record */
    bool is_logged;         /* it is in a record */
    bool is_own;            /* a client of this gateway sent it */
    struct gateway_buffer *outbox; /* in a script: the messages to publish if it is not undone */
    bool met_due;                  /* it must run in the log: an entry may have expired */
    bool lacks_room;               /* it got OOM */
    uint64_t excess_bytes;         /* by which its writes may exceed the budget */
    uint64_t wait_ms;     /* the reply is a refusal, and the client would wait this long instead */
    uint64_t resume_from; /* LEAT.WATCH: the revision reached, plus one; 0: as the argument says */
};

struct command {
    const char *name;
    void (*run)(struct call *call);
    unsigned fewest, most, flags;
};

extern const struct command commands[CODE_COUNT];

#define COMMAND_FUNCTION(code, function, name, fewest, most, flags) void function(struct call *);
COMMANDS(COMMAND_FUNCTION)
#undef COMMAND_FUNCTION

/* A command as a client sent it, without its name. */
struct order {
    enum code code;
    unsigned db;
    const struct text *arguments;
    unsigned count;
};

/* commands.c */
/* Fills in all but `db`. False: no such command. The number of arguments is not checked. */
bool command_find(const struct text *words, unsigned count, struct order *order);
size_t command_bytes(const struct order *order);
void command_encode(struct gateway_buffer *buffer, const struct order *order);
/* Takes a command from the front of `rest`, and puts its arguments into an array of ANY. False: it
 * is malformed, or the store's version does not have it. */
bool command_decode(struct text *rest, struct call *call, struct text *arguments);
void command_run(struct call *call);
/* Adds a key to the first argument of EXEC. */
void watched_encode(struct gateway_buffer *buffer, struct text key, unsigned db, uint64_t revision);

/* record.c: one record at a time is applied. */
struct record {
    struct text rest;
    struct gateway_buffer joined; /* the present command, if it came in parts */
    bool has_later_version;       /* it has ended at an upgrade that this program does not know */
};

/* The first argument of PART and JOIN. */
struct part_name {
    uint64_t id[2];
    uint64_t number; /* PART: its index; JOIN: their count */
};

/* Moves the store to the record's time. */
void record_begin(struct record *record, struct store *store, struct text bytes, uint64_t log_ns);
/* Runs the next command, and then evicts. False: the record has ended, or its rest is malformed.
 * The call's arguments are valid until the next one. */
bool record_run(struct record *record, struct call *call);
void record_end(struct record *record);

/* call.c, for the commands. Those that return bool have replied with an error if they return
 * false. */
#define ERROR_SYNTAX  "ERR syntax error"
#define ERROR_ARITY   "ERR wrong number of arguments for '%s' command"
#define NUMBER_BYTES  5120 /* the longest long double without an exponent */
#define PATTERN_BYTES 256u
#define CHANNEL_BYTES 1024u

static inline uint32_t call_space(const struct call *call)
{
    return call->db << ENTRY_DB_SHIFT;
}

/* The flag for a key to which the call gives an expiry. Libraries take locks with scripts. */
static inline uint32_t call_pin(const struct call *call)
{
    return call->outbox ? ENTRY_PINNED : 0;
}

void call_notice(struct call *call, const struct entry *entry); /* updates `met_due` */
/* `space` is ENTRY_LOCK, or 0 for a key of the call's database. */
struct entry *call_find(struct call *call, struct text key, uint32_t space);
void call_use(struct call *call, const struct entry *entry); /* for eviction; NULL is fine */
/* Finds and uses the key in the first argument, which may be absent. `type` is of ENTRY_TYPE. */
bool call_value(struct call *call, uint32_t type, struct entry **ret_entry);
bool call_integer(struct call *call, struct text text, int64_t *ret_number);
/* The expiry that `text` gives in units of `unit_ms`, as a duration or a date; at least 1. */
enum expiry_kind { EXPIRY_TTL, EXPIRY_DATE, EXPIRY_LEASE };
bool call_expiry(struct call *call, struct text text, int64_t unit_ms, enum expiry_kind kind,
                 bool must_be_positive, uint64_t *ret_ms);
/* Write the sum of a stored value, which may be NULL, and a step into NUMBER_BYTES of digits. */
bool call_add_integer(struct call *call, const struct text *value, int64_t step, bool subtracts,
                      char *digits, int64_t *ret_sum);
bool call_add_float(struct call *call, const struct text *value, long double step, char *digits);
bool call_float(struct call *call, struct text text, long double *ret_number);
/* Whether a pattern is short enough; and whether it matches, which counts as work. */
bool call_pattern(struct call *call, struct text pattern);
bool call_matches(struct call *call, struct text pattern, struct text text);
/* The options of SCAN and HSCAN, from argument `at` on. A type of NULL means any. */
struct scan_options {
    struct text pattern, type;
    int64_t count;
};
bool call_scan_options(struct call *call, unsigned at, struct scan_options *ret_options);
bool call_flush_option(struct call *call); /* SYNC or ASYNC, or none */
bool call_sizes(struct call *call, size_t key_bytes, size_t value_bytes);
bool call_has_room(struct call *call, uint64_t cost, uint32_t flags, const struct entry *former);
/* Checks the limits, and writes. An expiry that has passed removes the key instead. */
bool call_put(struct call *call, struct text key, struct text value, uint64_t expiry_ms,
              uint32_t flags);

#endif
