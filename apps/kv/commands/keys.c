/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for keys whatever their value: removal, renaming and expiry. None sees a lock.
 */
#include "commands/commands.h"

#define VISIT_STEPS 8u

void run_del(struct call *call)
{
    int64_t count = 0;
    for (unsigned i = 0; i < call->count; i++) {
        struct entry *entry = call_find(call, call->arguments[i], 0);
        count += entry != NULL;
        if (entry)
            store_remove(call->store, entry, CHANGE_DEL);
    }
    reply_integer(call->reply, count);
}

/* Also TOUCH. */
void run_exists(struct call *call)
{
    int64_t count = 0;
    for (unsigned i = 0; i < call->count; i++) {
        const struct entry *entry = call_find(call, call->arguments[i], 0);
        count += entry != NULL;
        call_use(call, call->code == CODE_TOUCH ? entry : NULL);
    }
    reply_integer(call->reply, count);
}

void run_type(struct call *call)
{
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    reply_status(call->reply, entry ? entry_type(entry) : "none");
}

/* With a policy of Redis, or of a set, a rename needs no room for its copy. */
static bool key_copy(struct call *call, const struct entry *from, struct text to)
{
    if (call->store->more.policy == POLICY_OLDEST && !(from->flags & ENTRY_SETS))
        return call_put(call, to, entry_value(from), from->expiry_ms, from->flags);
    return call_sizes(call, to.length, 0) &&
           store_put(call->store, to, entry_value(from), from->expiry_ms, from->flags);
}

void run_rename(struct call *call)
{
    struct entry *from = call_find(call, call->arguments[0], 0);
    const struct entry *to = call_find(call, call->arguments[1], 0);
    bool moves = from != to && (call->code == CODE_RENAME || !to);
    if (!from) {
        reply_error(call->reply, "ERR no such key");
        return;
    }
    if (moves && !key_copy(call, from, call->arguments[1]))
        return;
    if (moves)
        store_remove(call->store, from, CHANGE_DEL);
    if (call->code == CODE_RENAME)
        reply_status(call->reply, "OK");
    else
        reply_integer(call->reply, moves);
}

/* Also FLUSHALL. */
void run_flush(struct call *call)
{
    if (!call_flush_option(call))
        return;
    for (struct entry *entry = store_live(call->store->oldest), *newer; entry; entry = newer) {
        newer = store_live(entry->newer);
        store_spend(call->store, VISIT_STEPS);
        if (!(entry->flags & ENTRY_INTERNAL) &&
            (call->code == CODE_FLUSHALL || (entry->flags & ENTRY_DB) == call_space(call)))
            store_remove(call->store, entry, CHANGE_DEL);
    }
    reply_status(call->reply, "OK");
}

/* ---- expiry ---- */

enum condition { IF_NONE = 1, IF_SOME = 2, IF_LATER = 4, IF_EARLIER = 8 };

static bool conditions_parse(struct call *call, unsigned *ret_conditions)
{
    unsigned all = 0;
    for (unsigned i = 2; i < call->count; i++) {
        struct text word = call->arguments[i];
        unsigned one = text_is(word, "nx")   ? IF_NONE
                       : text_is(word, "xx") ? IF_SOME
                       : text_is(word, "gt") ? IF_LATER
                       : text_is(word, "lt") ? IF_EARLIER
                                             : 0;
        all |= one;
        if (one == 0 || ((all & IF_NONE) && all != IF_NONE) || all == (IF_LATER | IF_EARLIER)) {
            reply_error(call->reply, "ERR expected NX, or XX and one of GT and LT");
            return false;
        }
    }
    *ret_conditions = all;
    return true;
}

void run_expire(struct call *call)
{
    enum code code = call->code;
    unsigned conditions;
    uint64_t expiry_ms;
    if (!conditions_parse(call, &conditions) ||
        !call_expiry(call, call->arguments[1],
                     code == CODE_EXPIRE || code == CODE_EXPIREAT ? 1000 : 1,
                     code == CODE_EXPIRE || code == CODE_PEXPIRE ? EXPIRY_TTL : EXPIRY_DATE, false,
                     &expiry_ms))
        return;
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    uint64_t former_ms = entry && entry->expiry_ms != 0 ? entry->expiry_ms : UINT64_MAX;
    unsigned met = (former_ms == UINT64_MAX ? IF_NONE : IF_SOME) |
                   (expiry_ms > former_ms ? IF_LATER : 0) |
                   (expiry_ms < former_ms ? IF_EARLIER : 0);
    if (!entry || (conditions & ~met) != 0)
        reply_integer(call->reply, 0);
    else if (call_put(call, call->arguments[0], entry_value(entry), expiry_ms,
                      entry->flags | call_pin(call)))
        reply_integer(call->reply, 1);
}

void run_persist(struct call *call)
{
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    if (!entry || entry->expiry_ms == 0)
        reply_integer(call->reply, 0);
    else if (call_put(call, call->arguments[0], entry_value(entry), 0, entry->flags & ENTRY_TYPE))
        reply_integer(call->reply, 1);
}

/* Also PTTL, EXPIRETIME and PEXPIRETIME. */
void run_ttl(struct call *call)
{
    enum code code = call->code;
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    if (!entry || entry->expiry_ms == 0) {
        reply_integer(call->reply, entry ? -1 : -2);
        return;
    }
    uint64_t ms =
        entry->expiry_ms -
        (code == CODE_TTL || code == CODE_PTTL ? call->time.keys_ms : (uint64_t)call->time.skew_ms);
    reply_integer(call->reply,
                  (int64_t)(code == CODE_TTL || code == CODE_EXPIRETIME ? (ms + 500) / 1000 : ms));
}
