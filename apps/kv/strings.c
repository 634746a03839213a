/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for strings and counters.
 *
 * A key that is set with NX and an expiry is the usual Redis lock, so it is pinned. It stays pinned
 * while it has an expiry, unless a SET without XX replaces it.
 */
#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"

#define FLOAT_BYTES 5120 /* the longest long double without an exponent */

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
    reply_entry(call->reply, call_find(call, call->arguments[0], 0));
}

void run_mget(struct call *call)
{
    reply_array(call->reply, call->count);
    for (unsigned i = 0; i < call->count; i++)
        reply_entry(call->reply, call_find(call, call->arguments[i], 0));
}

void run_strlen(struct call *call)
{
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    reply_integer(call->reply, entry ? entry->value_bytes : 0);
}

void run_getrange(struct call *call)
{
    int64_t first, last;
    if (!call_integer(call, call->arguments[1], &first) ||
        !call_integer(call, call->arguments[2], &last))
        return;
    const struct entry *entry = call_find(call, call->arguments[0], 0);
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
                             is_relative ? call->now_ms : 0, true, &options->expiry_ms))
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
    if (!options_parse(call, 2, &options))
        return;
    const struct entry *former = call->count > 2 ? call_find(call, call->arguments[0], 0) : NULL;
    if (former ? options.if_absent : options.if_present) {
        reply_entry(call->reply, options.gets ? former : NULL);
        return;
    }
    uint64_t expiry_ms = options.keeps_ttl && former ? former->expiry_ms : options.expiry_ms;
    uint32_t flags = expiry_ms == 0                                        ? 0
                     : options.if_absent                                   ? ENTRY_PINNED
                     : former && (options.if_present || options.keeps_ttl) ? former->flags
                                                                           : 0;
    if (options.gets)
        reply_and_put(call, former, call->arguments[1], expiry_ms, flags);
    else if (call_put(call, call->arguments[0], call->arguments[1], expiry_ms, flags))
        reply_status(call->reply, "OK");
}

void run_setex(struct call *call)
{
    uint64_t expiry_ms;
    if (call_expiry(call, call->arguments[1], call->code == CODE_SETEX ? 1000 : 1, call->now_ms,
                    true, &expiry_ms) &&
        call_put(call, call->arguments[0], call->arguments[2], expiry_ms, 0))
        reply_status(call->reply, "OK");
}

void run_getset(struct call *call)
{
    reply_and_put(call, call_find(call, call->arguments[0], 0), call->arguments[1], 0, 0);
}

void run_getdel(struct call *call)
{
    struct entry *entry = call_find(call, call->arguments[0], 0);
    reply_entry(call->reply, entry);
    if (entry)
        store_remove(call->store, entry, CHANGE_DEL);
}

void run_getex(struct call *call)
{
    struct set_options options = {0};
    if (!options_parse(call, 1, &options))
        return;
    const struct entry *entry = call_find(call, call->arguments[0], 0);
    if (entry && (options.expiry_ms != 0 || (options.persists && entry->expiry_ms != 0)))
        reply_and_put(call, entry, entry_value(entry), options.expiry_ms,
                      options.persists ? 0 : entry->flags);
    else
        reply_entry(call->reply, entry);
}

/* Also MSETNX and SETNX. Every check comes before the first write. */
void run_mset(struct call *call)
{
    const struct text *arguments = call->arguments;
    uint64_t cost = 0;
    if (call->count % 2 != 0) {
        reply_error(call->reply, "ERR wrong number of arguments for '%s' command",
                    commands[call->code].name);
        return;
    }
    for (unsigned i = 0; i < call->count; i += 2) {
        if (arguments[i].length > STORE_KEY_BYTES || arguments[i + 1].length > STORE_VALUE_BYTES) {
            (void)call_put(call, arguments[i], arguments[i + 1], 0, 0); /* gives the error */
            return;
        }
        if (call->code != CODE_MSET && call_find(call, arguments[i], 0)) {
            reply_integer(call->reply, 0);
            return;
        }
        cost += entry_cost(arguments[i].length, arguments[i + 1].length);
    }
    if (!call_has_room(call, cost))
        return;
    for (unsigned i = 0; i < call->count; i += 2)
        store_put(call->store, arguments[i], arguments[i + 1], 0, 0);
    if (call->code == CODE_MSET)
        reply_status(call->reply, "OK");
    else
        reply_integer(call->reply, 1);
}

/* ---- changing a value ---- */

static bool value_replace(struct call *call, const struct entry *former, const void *bytes,
                          size_t length)
{
    return call_put(call, call->arguments[0], (struct text){bytes, length},
                    former ? former->expiry_ms : 0, former ? former->flags : 0);
}

/* APPEND and SETRANGE. */
void run_splice(struct call *call)
{
    static uint8_t bytes[STORE_VALUE_BYTES];
    const struct entry *former = call_find(call, call->arguments[0], 0);
    struct text value = former ? entry_value(former) : empty;
    struct text part = call->arguments[call->count - 1];
    int64_t at = (int64_t)value.length;
    if (call->code == CODE_SETRANGE && !call_integer(call, call->arguments[1], &at))
        return;
    if (at >= 0 && part.length == 0 && (former || call->code == CODE_SETRANGE)) {
        reply_integer(call->reply, (int64_t)value.length);
        return;
    }
    if (at < 0 || (uint64_t)at + part.length > sizeof(bytes)) {
        reply_error(call->reply, "ERR offset is out of range: a value has at most %u bytes",
                    STORE_VALUE_BYTES);
        return;
    }
    size_t end = (size_t)at + part.length, length = end > value.length ? end : value.length;
    memcpy(bytes, value.bytes, value.length);
    memset(bytes + value.length, 0, length - value.length);
    memcpy(bytes + at, part.bytes, part.length);
    if (value_replace(call, former, bytes, length))
        reply_integer(call->reply, (int64_t)length);
}

/* Also DECR, INCRBY and DECRBY. */
void run_incr(struct call *call)
{
    const struct entry *former = call_find(call, call->arguments[0], 0);
    int64_t number = 0, step = 1;
    char digits[24];
    if ((call->count > 1 && !call_integer(call, call->arguments[1], &step)) ||
        (former && !call_integer(call, entry_value(former), &number)))
        return;
    if (call->code == CODE_DECR || call->code == CODE_DECRBY
            ? __builtin_sub_overflow(number, step, &number)
            : __builtin_add_overflow(number, step, &number)) {
        reply_error(call->reply, "ERR increment or decrement would overflow");
        return;
    }
    int length = snprintf(digits, sizeof(digits), "%" PRId64, number);
    if (value_replace(call, former, digits, (size_t)length))
        reply_integer(call->reply, number);
}

static bool float_parse(struct text text, long double *ret_number)
{
    char digits[FLOAT_BYTES], *end;
    if (text.length == 0 || text.length >= sizeof(digits) || isspace(text.bytes[0]))
        return false;
    memcpy(digits, text.bytes, text.length);
    digits[text.length] = 0;
    *ret_number = strtold(digits, &end);
    return end == digits + text.length && !isnan(*ret_number);
}

void run_incrbyfloat(struct call *call)
{
    const struct entry *former = call_find(call, call->arguments[0], 0);
    long double number = 0, step;
    char digits[FLOAT_BYTES];
    if (!float_parse(call->arguments[1], &step) ||
        (former && !float_parse(entry_value(former), &number))) {
        reply_error(call->reply, "ERR value is not a valid float");
        return;
    }
    if (!isfinite(number + step)) {
        reply_error(call->reply, "ERR increment would produce NaN or Infinity");
        return;
    }
    size_t length = (size_t)snprintf(digits, sizeof(digits), "%.17Lf", number + step);
    while (digits[length - 1] == '0')
        length--;
    length -= digits[length - 1] == '.';
    if (value_replace(call, former, digits, length))
        reply_bulk(call->reply, (struct text){(const uint8_t *)digits, length});
}
