/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for keys whatever their value: removal, expiry and listing. None sees a lock.
 */
#include <inttypes.h>

#include "commands.h"

#define PATTERN_BYTES    256u
#define SCAN_COUNT       10
#define SCAN_COUNT_MAX   100000
#define SCAN_CURSOR_BITS 48u /* the highest of a hash; fits a JavaScript number */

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

void run_exists(struct call *call)
{
    int64_t count = 0;
    for (unsigned i = 0; i < call->count; i++)
        count += call_find(call, call->arguments[i], 0) != NULL;
    reply_integer(call->reply, count);
}

void run_type(struct call *call)
{
    reply_status(call->reply, call_find(call, call->arguments[0], 0) ? "string" : "none");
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
    if (moves &&
        !call_put(call, call->arguments[1], entry_value(from), from->expiry_ms, from->flags))
        return;
    if (moves)
        store_remove(call->store, from, CHANGE_DEL);
    if (call->code == CODE_RENAME)
        reply_status(call->reply, "OK");
    else
        reply_integer(call->reply, moves);
}

void run_flush(struct call *call)
{
    if (call->count > 0 && !text_is(call->arguments[0], "sync") &&
        !text_is(call->arguments[0], "async")) {
        reply_error(call->reply, ERROR_SYNTAX);
        return;
    }
    for (struct entry *entry = call->store->oldest, *newer; entry; entry = newer) {
        newer = entry->newer;
        if (!(entry->flags & (ENTRY_LOCK | ENTRY_DEAD)))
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
        !call_expiry(
            call, call->arguments[1], code == CODE_EXPIRE || code == CODE_EXPIREAT ? 1000 : 1,
            code == CODE_EXPIRE || code == CODE_PEXPIRE ? call->now_ms : 0, false, &expiry_ms))
        return;
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    uint64_t former_ms = entry && entry->expiry_ms != 0 ? entry->expiry_ms : UINT64_MAX;
    unsigned met = (former_ms == UINT64_MAX ? IF_NONE : IF_SOME) |
                   (expiry_ms > former_ms ? IF_LATER : 0) |
                   (expiry_ms < former_ms ? IF_EARLIER : 0);
    if (!entry || (conditions & ~met) != 0)
        reply_integer(call->reply, 0);
    else if (call_put(call, call->arguments[0], entry_value(entry), expiry_ms, entry->flags))
        reply_integer(call->reply, 1);
}

void run_persist(struct call *call)
{
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    if (!entry || entry->expiry_ms == 0)
        reply_integer(call->reply, 0);
    else if (call_put(call, call->arguments[0], entry_value(entry), 0, 0))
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
    uint64_t ms = entry->expiry_ms - (code == CODE_TTL || code == CODE_PTTL ? call->now_ms : 0);
    reply_integer(call->reply,
                  (int64_t)(code == CODE_TTL || code == CODE_EXPIRETIME ? (ms + 500) / 1000 : ms));
}

/* ---- listing ---- */

void run_dbsize(struct call *call)
{
    call->met_due |= store_next_expiry(call->store) <= call->now_ms;
    reply_integer(call->reply, (int64_t)call->store->key_count);
}

static bool pattern_is_legal(struct call *call, struct text pattern)
{
    if (pattern.length > PATTERN_BYTES)
        reply_error(call->reply, "ERR a pattern has at most %u bytes", PATTERN_BYTES);
    return pattern.length <= PATTERN_BYTES;
}

static void buckets_reply(struct call *call, size_t begin, size_t end, struct text pattern)
{
    size_t at = call->reply->buffer.length, count = 0;
    for (size_t bucket = begin; bucket < end && !call->reply->is_too_long; bucket++) {
        for (const struct entry *entry = call->store->buckets[bucket]; entry;
             entry = entry->chain) {
            if ((entry->flags & ENTRY_LOCK) || !text_matches(pattern, entry_key(entry)))
                continue;
            call->met_due |= entry->expiry_ms != 0 && entry->expiry_ms <= call->now_ms;
            reply_bulk(call->reply, entry_key(entry));
            count++;
        }
    }
    reply_array_at(call->reply, at, count);
}

void run_keys(struct call *call)
{
    if (pattern_is_legal(call, call->arguments[0]))
        buckets_reply(call, 0, (size_t)1 << call->store->bucket_bits, call->arguments[0]);
}

/* The cursor is a hash, and the table is in the order of hashes. A growing table keeps it valid. */
void run_scan(struct call *call)
{
    const struct store *store = call->store;
    struct text pattern = {(const uint8_t *)"*", 1};
    int64_t cursor, count = SCAN_COUNT;
    bool wants_strings = true;
    char digits[24];
    if (!text_to_integer(call->arguments[0], &cursor) ||
        (uint64_t)cursor >> SCAN_CURSOR_BITS != 0) {
        reply_error(call->reply, "ERR invalid cursor");
        return;
    }
    for (unsigned i = 1; i < call->count; i += 2) {
        const struct text *pair = &call->arguments[i];
        bool is_whole = i + 1 < call->count;
        if (is_whole && text_is(pair[0], "match")) {
            pattern = pair[1];
        } else if (is_whole && text_is(pair[0], "type")) {
            wants_strings = text_is(pair[1], "string");
        } else if (!is_whole || !text_is(pair[0], "count") || !text_to_integer(pair[1], &count) ||
                   count < 1) {
            reply_error(call->reply, ERROR_SYNTAX);
            return;
        }
    }
    if (!pattern_is_legal(call, pattern))
        return;
    unsigned shift = SCAN_CURSOR_BITS - store->bucket_bits;
    size_t total = (size_t)1 << store->bucket_bits, begin = (uint64_t)cursor >> shift, end = begin;
    for (count = count < SCAN_COUNT_MAX ? count : SCAN_COUNT_MAX; end < total && count > 0; end++)
        count -= store->buckets[end] != NULL;
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, end < total ? (uint64_t)end << shift : 0);
    reply_array(call->reply, 2);
    reply_string(call->reply, digits);
    buckets_reply(call, begin, wants_strings ? end : begin, pattern);
}
