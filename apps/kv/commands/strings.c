/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for strings and counters.
 *
 * A key that is set with NX and an expiry is the usual Redis lock, so it is pinned: the default
 * policy does not evict it. So is a key to which a script gives an expiry. It stays pinned while it
 * has an expiry, unless a SET without XX replaces it.
 */
#include <ctype.h>
#include <string.h>

#include "commands/commands.h"

static const struct text empty = {(const uint8_t *)"", 0};

static void reply_entry(struct reply *reply, const struct entry *entry)
{
    if (entry)
        reply_bulk(reply, entry_value(entry));
    else
        reply_null(reply);
}

void run_get(struct call *call)
{
    struct entry *entry;
    if (call_value(call, 0, &entry))
        reply_entry(call->reply, entry);
}

void run_mget(struct call *call)
{
    reply_array(call->reply, call->count);
    for (unsigned i = 0; i < call->count; i++) {
        const struct entry *entry = call_find(call, call->arguments[i], 0);
        call_use(call, entry);
        reply_entry(call->reply, entry && !(entry->flags & ENTRY_TYPE) ? entry : NULL);
    }
}

void run_strlen(struct call *call)
{
    struct entry *entry;
    if (call_value(call, 0, &entry))
        reply_integer(call->reply, entry ? entry->value_bytes : 0);
}

void run_getrange(struct call *call)
{
    struct entry *entry;
    int64_t first, last;
    if (!call_integer(call, call->arguments[1], &first) ||
        !call_integer(call, call->arguments[2], &last) || !call_value(call, 0, &entry))
        return;
    struct text value = entry ? entry_value(entry) : empty;
    int64_t length = (int64_t)value.length;
    bool is_reversed = first < 0 && last < 0 && first > last;
    first = first >= 0 ? first : first + length > 0 ? first + length : 0;
    last = last >= 0 ? last : last + length > 0 ? last + length : 0;
    last = last < length ? last : length - 1;
    reply_bulk(call->reply, is_reversed || first > last
                                ? empty
                                : (struct text){value.bytes + first, (size_t)(last - first + 1)});
}

/* ---- SET and its relatives ---- */

struct set_options {
    bool if_absent, if_present, gets, keeps_ttl, persists;
    uint64_t expiry_ms;
};

/* The options of SET and of GETEX, from argument `at` on. */
static bool options_parse(struct call *call, unsigned at, struct set_options *options)
{
    bool is_set = call->code == CODE_SET;
    for (; at < call->count; at++) {
        struct text word = call->arguments[at];
        bool is_relative = text_is(word, "ex") || text_is(word, "px");
        bool has_time = options->expiry_ms != 0 || options->keeps_ttl || options->persists;
        if (is_set && text_is(word, "nx") && !options->if_present) {
            options->if_absent = true;
        } else if (is_set && text_is(word, "xx") && !options->if_absent) {
            options->if_present = true;
        } else if (is_set && text_is(word, "get")) {
            options->gets = true;
        } else if (text_is(word, is_set ? "keepttl" : "persist") && !has_time) {
            *(is_set ? &options->keeps_ttl : &options->persists) = true;
        } else if ((is_relative || text_is(word, "exat") || text_is(word, "pxat")) && !has_time &&
                   at + 1 < call->count) {
            if (!call_expiry(call, call->arguments[++at], tolower(word.bytes[0]) == 'e' ? 1000 : 1,
                             is_relative ? EXPIRY_TTL : EXPIRY_DATE, true, &options->expiry_ms))
                return false;
        } else {
            reply_error(call->reply, ERROR_SYNTAX);
            return false;
        }
    }
    return true;
}

/* The write frees the former value, so that is replied first. An error replaces the reply. */
static void reply_and_put(struct call *call, const struct entry *former, struct text value,
                          uint64_t expiry_ms, uint32_t flags)
{
    struct gateway_buffer *buffer = &call->reply->buffer;
    size_t begin = buffer->length;
    reply_entry(call->reply, former);
    size_t end = buffer->length;
    if (call_put(call, call->arguments[0], value, expiry_ms, flags) || end == begin)
        return;
    memmove(buffer->bytes + begin, buffer->bytes + end, buffer->length - end);
    buffer->length -= end - begin;
}

void run_set(struct call *call)
{
    struct set_options options = {0};
    struct entry *former = NULL;
    if (!options_parse(call, 2, &options) || (options.gets && !call_value(call, 0, &former)))
        return;
    if (options.if_absent || options.if_present || options.keeps_ttl)
        former = call_find(call, call->arguments[0], 0);
    if (former ? options.if_absent : options.if_present) {
        reply_entry(call->reply, options.gets ? former : NULL);
        return;
    }
    uint64_t expiry_ms = options.keeps_ttl && former ? former->expiry_ms : options.expiry_ms;
    uint32_t flags = expiry_ms == 0      ? 0
                     : options.if_absent ? ENTRY_PINNED
                     : former && (options.if_present || options.keeps_ttl)
                         ? former->flags & ENTRY_PINNED
                         : 0;
    flags |= options.expiry_ms != 0 ? call_pin(call) : 0;
    if (options.gets)
        reply_and_put(call, former, call->arguments[1], expiry_ms, flags);
    else if (call_put(call, call->arguments[0], call->arguments[1], expiry_ms, flags))
        reply_status(call->reply, "OK");
}

void run_setex(struct call *call)
{
    uint64_t expiry_ms;
    if (call_expiry(call, call->arguments[1], call->code == CODE_SETEX ? 1000 : 1, EXPIRY_TTL, true,
                    &expiry_ms) &&
        call_put(call, call->arguments[0], call->arguments[2], expiry_ms, call_pin(call)))
        reply_status(call->reply, "OK");
}

void run_getset(struct call *call)
{
    struct entry *former;
    if (call_value(call, 0, &former))
        reply_and_put(call, former, call->arguments[1], 0, 0);
}

void run_getdel(struct call *call)
{
    struct entry *entry;
    if (!call_value(call, 0, &entry))
        return;
    reply_entry(call->reply, entry);
    if (entry)
        store_remove(call->store, entry, CHANGE_DEL);
}

void run_getex(struct call *call)
{
    struct set_options options = {0};
    struct entry *entry;
    if (!options_parse(call, 1, &options) || !call_value(call, 0, &entry))
        return;
    if (entry && (options.expiry_ms != 0 || (options.persists && entry->expiry_ms != 0)))
        reply_and_put(call, entry, entry_value(entry), options.expiry_ms,
                      options.persists ? 0 : entry->flags | call_pin(call));
    else
        reply_entry(call->reply, entry);
}

/* Also MSETNX and SETNX. Every check comes before the first write. */
void run_mset(struct call *call)
{
    const struct text *arguments = call->arguments;
    uint64_t cost = 0;
    if (call->count % 2 != 0) {
        reply_error(call->reply, ERROR_ARITY, call->name);
        return;
    }
    for (unsigned i = 0; i < call->count; i += 2) {
        if (!call_sizes(call, arguments[i].length, arguments[i + 1].length))
            return;
        if (call->code != CODE_MSET && call_find(call, arguments[i], 0)) {
            reply_integer(call->reply, 0);
            return;
        }
        cost += entry_cost(arguments[i].length, arguments[i + 1].length);
    }
    if (!call_has_room(call, cost, 0, NULL))
        return;
    for (unsigned i = 0; i < call->count; i += 2)
        store_put(call->store, arguments[i], arguments[i + 1], 0, call_space(call));
    if (call->code == CODE_MSET)
        reply_status(call->reply, "OK");
    else
        reply_integer(call->reply, 1);
}

/* ---- changing a value ---- */

static bool value_replace(struct call *call, const struct entry *former, const char *digits)
{
    return call_put(call, call->arguments[0], text_of(digits), former ? former->expiry_ms : 0,
                    former ? former->flags : 0);
}

static bool padded_put(struct call *call, size_t at, struct text part)
{
    static uint8_t bytes[STORE_VALUE_BYTES];
    memset(bytes, 0, at);
    memcpy(bytes + at, part.bytes, part.length);
    return store_put(call->store, call->arguments[0], (struct text){bytes, at + part.length}, 0,
                     call_space(call));
}

/* APPEND and SETRANGE. */
void run_splice(struct call *call)
{
    struct text key = call->arguments[0], part = call->arguments[call->count - 1];
    struct entry *entry;
    int64_t at = 0;
    if (call->code == CODE_SETRANGE && !call_integer(call, call->arguments[1], &at))
        return;
    if (at < 0) {
        reply_error(call->reply, "ERR offset is out of range");
        return;
    }
    if (!call_value(call, 0, &entry))
        return;
    size_t length = entry ? entry->value_bytes : 0;
    at = call->code == CODE_APPEND ? (int64_t)length : at;
    if (part.length == 0 && (entry || call->code == CODE_SETRANGE)) {
        reply_integer(call->reply, (int64_t)length);
        return;
    }
    length = (size_t)at + part.length > length ? (size_t)at + part.length : length;
    if (!call_sizes(call, key.length, length) ||
        !call_has_room(call, entry_cost(key.length, length), 0, entry))
        return;
    if (entry ? store_splice(call->store, entry, (size_t)at, part)
              : padded_put(call, (size_t)at, part))
        reply_integer(call->reply, (int64_t)length);
}

/* Also DECR, INCRBY and DECRBY. */
void run_incr(struct call *call)
{
    struct entry *former;
    int64_t step = 1, sum;
    char digits[NUMBER_BYTES];
    if ((call->count > 1 && !call_integer(call, call->arguments[1], &step)) ||
        !call_value(call, 0, &former))
        return;
    struct text value = former ? entry_value(former) : empty;
    if (call_add_integer(call, former ? &value : NULL, step,
                         call->code == CODE_DECR || call->code == CODE_DECRBY, digits, &sum) &&
        value_replace(call, former, digits))
        reply_integer(call->reply, sum);
}

void run_incrbyfloat(struct call *call)
{
    struct entry *former;
    long double step;
    char digits[NUMBER_BYTES];
    if (!call_value(call, 0, &former) || !call_float(call, call->arguments[1], &step))
        return;
    struct text value = former ? entry_value(former) : empty;
    if (call_add_float(call, former ? &value : NULL, step, digits) &&
        value_replace(call, former, digits))
        reply_string(call->reply, digits);
}
