/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that run against a store, and their form in the log. No I/O and no clock.
 *
 * A record of the log is a row of commands. Each is a 16-bit code, a 16-bit count of arguments, and
 * for each argument a 32-bit length and its bytes. An empty record only advances the time.
 */
#ifndef LEAT_KV_COMMANDS_H
#define LEAT_KV_COMMANDS_H

#include "store.h"

enum command_flag {
    READS = 1,
    WRITES = 2,
    ADMIN = 4,  /* needs the right to administer the log */
    HIDDEN = 8, /* a client cannot name it */
};

#define ANY RESP_ARGUMENTS_MAX

/* X(code's name, function, name, fewest arguments, most arguments, flags)
 * A row's place is its code in the log. Add rows only at the end. */
#define COMMANDS(X)                                                                                \
    X(GET, run_get, "get", 1, 1, READS)                                                            \
    X(SET, run_set, "set", 2, ANY, WRITES)                                                         \
    X(INCR, run_incr, "incr", 1, 1, WRITES)                                                        \
    X(DEL, run_del, "del", 1, ANY, WRITES)                                                         \
    X(LOCK, run_lock, "leat.lock", 2, 4, WRITES)                                                   \
    X(UNLOCK, run_unlock, "leat.unlock", 2, 2, WRITES)                                             \
    X(RENEW, run_renew, "leat.renew", 3, 3, WRITES)                                                \
    X(HOLDER, run_holder, "leat.holder", 1, 1, READS)                                              \
    X(CHANGES, run_changes, "leat.watch", 2, 6, READS)                                             \
    X(REVISION, run_revision, "leat.revision", 0, 0, READS)                                        \
    X(MGET, run_mget, "mget", 1, ANY, READS)                                                       \
    X(MSET, run_mset, "mset", 2, ANY, WRITES)                                                      \
    X(MSETNX, run_mset, "msetnx", 2, ANY, WRITES)                                                  \
    X(SETNX, run_mset, "setnx", 2, 2, WRITES)                                                      \
    X(SETEX, run_setex, "setex", 3, 3, WRITES)                                                     \
    X(PSETEX, run_setex, "psetex", 3, 3, WRITES)                                                   \
    X(GETSET, run_getset, "getset", 2, 2, WRITES)                                                  \
    X(GETDEL, run_getdel, "getdel", 1, 1, WRITES)                                                  \
    X(GETEX, run_getex, "getex", 1, 3, WRITES)                                                     \
    X(APPEND, run_splice, "append", 2, 2, WRITES)                                                  \
    X(SETRANGE, run_splice, "setrange", 3, 3, WRITES)                                              \
    X(GETRANGE, run_getrange, "getrange", 3, 3, READS)                                             \
    X(STRLEN, run_strlen, "strlen", 1, 1, READS)                                                   \
    X(DECR, run_incr, "decr", 1, 1, WRITES)                                                        \
    X(INCRBY, run_incr, "incrby", 2, 2, WRITES)                                                    \
    X(DECRBY, run_incr, "decrby", 2, 2, WRITES)                                                    \
    X(INCRBYFLOAT, run_incrbyfloat, "incrbyfloat", 2, 2, WRITES)                                   \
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
    X(WATCH, run_watch, "watch", 1, ANY, READS)                                                    \
    X(EXEC, run_exec, "exec", 2, 2, HIDDEN) /* the watched keys, the commands */                   \
    X(BUDGET, run_budget, "budget", 1, 1, WRITES | ADMIN | HIDDEN)                                 \
    X(PING, run_ping, "ping", 0, 1, 0)                                                             \
    X(ECHO, run_ping, "echo", 1, 1, 0)                                                             \
    X(UNWATCH, run_watch, "unwatch", 0, 0, 0)

/* CODE_ is pasted at once, because system headers define some of the names. */
enum code {
#define COMMAND_CODE(code, function, name, fewest, most, flags) CODE_##code,
    COMMANDS(COMMAND_CODE)
#undef COMMAND_CODE
        CODE_COUNT
};

struct call {
    struct store *store;
    struct reply *reply;
    enum code code;
    unsigned count;
    const struct text *arguments;
    uint64_t now_ms;      /* log time, or the gateway's clock for a read outside the log */
    uint64_t offset;      /* of the record */
    bool met_due;         /* the reply depends on an entry whose expiry is not after now_ms */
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

/* commands.c */
const struct command *command_find(struct text name); /* NULL: none */
size_t command_bytes(const struct text *arguments, unsigned count);
void command_encode(struct gateway_buffer *buffer, enum code code, const struct text *arguments,
                    unsigned count);
/* Takes a command from the front of `rest`. Its arguments are valid until the next call. False: it
 * is malformed or unknown. */
bool command_decode(struct text *rest, struct call *call);
/* Runs a decoded command, and then evicts. */
void command_run(struct call *call);
/* Adds a key to the first argument of EXEC. */
void watched_encode(struct gateway_buffer *buffer, struct text key, uint64_t revision);

/* For the commands. Those that return bool have replied with an error if they return false. */
#define ERROR_SYNTAX "ERR syntax error"
struct entry *call_find(struct call *call, struct text key, uint32_t space);
bool call_integer(struct call *call, struct text text, int64_t *ret_number);
/* The time that `text` gives in units of `unit_ms` after `base_ms`; at least 1. */
bool call_expiry(struct call *call, struct text text, int64_t unit_ms, uint64_t base_ms,
                 bool must_be_positive, uint64_t *ret_ms);
/* Whether `cost` more bytes fit beside the entries that cannot be evicted. */
bool call_has_room(struct call *call, uint64_t cost);
/* Checks the limits, and writes. An expiry that has passed removes the key instead. */
bool call_put(struct call *call, struct text key, struct text value, uint64_t expiry_ms,
              uint32_t flags);

#endif
