/* SPDX-License-Identifier: Apache-2.0
 *
 * What the commands share: finding keys, parsing arguments, and writing within the limits.
 */
#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "commands/commands.h"

#define FIND_STEPS  16u
#define FLOAT_STEPS 200u
#define SCAN_COUNT  10

/* ---- finding ---- */

void call_notice(struct call *call, const struct entry *entry)
{
    call->met_due |=
        entry && entry->expiry_ms != 0 && (call->is_time_stale || entry_is_due(entry, &call->time));
}

struct entry *call_find(struct call *call, struct text key, uint32_t space)
{
    store_spend(call->store, FIND_STEPS + key.length / sizeof(uint64_t));
    struct entry *entry = store_find(call->store, key, space ? space : call_space(call));
    call_notice(call, entry);
    return entry;
}

void call_use(struct call *call, const struct entry *entry)
{
    if (entry && call->is_own && store_wants_touch(call->store, entry))
        call->hooks->read(entry);
}

bool call_value(struct call *call, uint32_t type, struct entry **ret_entry)
{
    struct entry *entry = call_find(call, call->arguments[0], 0);
    if (entry && (entry->flags & ENTRY_TYPE) != type) {
        reply_error(call->reply,
                    "WRONGTYPE Operation against a key holding the wrong kind of value");
        return false;
    }
    call_use(call, entry);
    *ret_entry = entry;
    return true;
}

/* ---- numbers ---- */

bool call_integer(struct call *call, struct text text, int64_t *ret_number)
{
    if (text_to_integer(text, ret_number))
        return true;
    reply_error(call->reply, "ERR value is not an integer or out of range");
    return false;
}

bool call_expiry(struct call *call, struct text text, int64_t unit_ms, enum expiry_kind kind,
                 bool must_be_positive, uint64_t *ret_ms)
{
    int64_t time;
    if (!call_integer(call, text, &time))
        return false;
    int64_t base_ms =
        kind == EXPIRY_DATE ? call->time.skew_ms
        : time <= 0
            ? (int64_t)call->time.keys_ms
            : (int64_t)time_start_ms(&call->time, kind == EXPIRY_LEASE ? HEAP_LEASES : HEAP_KEYS);
    if ((must_be_positive && time <= 0) || __builtin_mul_overflow(time, unit_ms, &time) ||
        __builtin_add_overflow(time, base_ms, &time)) {
        reply_error(call->reply, "ERR invalid expire time in '%s' command", call->name);
        return false;
    }
    *ret_ms = time < 1 ? 1 : (uint64_t)time;
    return true;
}

bool call_add_integer(struct call *call, const struct text *value, int64_t step, bool subtracts,
                      char *digits, int64_t *ret_sum)
{
    int64_t sum = 0;
    if (value && !call_integer(call, *value, &sum))
        return false;
    if (subtracts ? __builtin_sub_overflow(sum, step, &sum)
                  : __builtin_add_overflow(sum, step, &sum)) {
        reply_error(call->reply, "ERR increment or decrement would overflow");
        return false;
    }
    (void)snprintf(digits, NUMBER_BYTES, "%" PRId64, sum);
    *ret_sum = sum;
    return true;
}

bool call_float(struct call *call, struct text text, long double *ret_number)
{
    char digits[NUMBER_BYTES], *end;
    if (text.length > 0 && text.length < sizeof(digits) && !isspace(text.bytes[0])) {
        memcpy(digits, text.bytes, text.length);
        digits[text.length] = 0;
        *ret_number = strtold(digits, &end);
        store_spend(call->store, FLOAT_STEPS + 8 * text.length);
        if (end == digits + text.length && !isnan(*ret_number))
            return true;
    }
    reply_error(call->reply, "ERR value is not a valid float");
    return false;
}

bool call_add_float(struct call *call, const struct text *value, long double step, char *digits)
{
    long double number = 0;
    if (value && !call_float(call, *value, &number))
        return false;
    if (!isfinite(number + step)) {
        reply_error(call->reply, "ERR increment would produce NaN or Infinity");
        return false;
    }
    size_t length = (size_t)snprintf(digits, NUMBER_BYTES, "%.17Lf", number + step);
    store_spend(call->store, FLOAT_STEPS + 8 * length);
    while (digits[length - 1] == '0')
        length--;
    digits[length - (digits[length - 1] == '.')] = 0;
    if (call->store->head.version >= 2 && strcmp(digits, "-0") == 0)
        memcpy(digits, "0", 2);
    return true;
}

/* ---- options ---- */

bool call_pattern(struct call *call, struct text pattern)
{
    if (pattern.length > PATTERN_BYTES)
        reply_error(call->reply, "ERR a pattern has at most %u bytes", PATTERN_BYTES);
    return pattern.length <= PATTERN_BYTES;
}

bool call_matches(struct call *call, struct text pattern, struct text text)
{
    store_spend(call->store, 1 + pattern.length * text.length / 8);
    return text_matches(pattern, text);
}

bool call_scan_options(struct call *call, unsigned at, struct scan_options *ret_options)
{
    struct scan_options options = {.pattern = text_of("*"), .count = SCAN_COUNT};
    for (; at < call->count; at += 2) {
        const struct text *pair = &call->arguments[at];
        bool is_whole = at + 1 < call->count;
        if (is_whole && text_is(pair[0], "match")) {
            options.pattern = pair[1];
        } else if (is_whole && call->code == CODE_SCAN && text_is(pair[0], "type")) {
            options.type = pair[1];
        } else if (!is_whole || !text_is(pair[0], "count") ||
                   !text_to_integer(pair[1], &options.count) || options.count < 1) {
            reply_error(call->reply, ERROR_SYNTAX);
            return false;
        }
    }
    *ret_options = options;
    return call_pattern(call, options.pattern);
}

bool call_flush_option(struct call *call)
{
    if (call->count == 0 || text_is(call->arguments[0], "sync") ||
        text_is(call->arguments[0], "async"))
        return true;
    reply_error(call->reply, ERROR_SYNTAX);
    return false;
}

/* ---- writing ---- */

bool call_sizes(struct call *call, size_t key_bytes, size_t value_bytes)
{
    if (key_bytes <= STORE_KEY_BYTES && value_bytes <= STORE_VALUE_BYTES)
        return true;
    reply_error(call->reply,
                "ERR a key has at most %u bytes, and for a value or a hash the limit is %u",
                STORE_KEY_BYTES, STORE_VALUE_BYTES);
    return false;
}

bool call_has_room(struct call *call, uint64_t cost, uint32_t flags, const struct entry *former)
{
    if (store_has_room(call->store, cost, flags, former, call->excess_bytes))
        return true;
    call->lacks_room = true;
    reply_error(call->reply, "OOM command not allowed when used memory > 'maxmemory', and %s",
                flags & ENTRY_LOCK ? "locks fill it" : "maxmemory-policy can evict no more");
    return false;
}

bool call_put(struct call *call, struct text key, struct text value, uint64_t expiry_ms,
              uint32_t flags)
{
    struct store *store = call->store;
    uint64_t cost = entry_cost(key.length, value.length) + value_set(value, flags).cost;
    bool is_lock = flags & ENTRY_LOCK;
    bool has_passed = !is_lock && expiry_ms != 0 && expiry_ms <= call->time.keys_ms;
    bool is_tight = !store_has_room(store, cost, flags, NULL, call->excess_bytes);
    if (!call_sizes(call, key.length, value.length))
        return false;
    flags |= is_lock ? 0 : call_space(call);
    struct entry *former =
        has_passed || is_tight ? store_find(store, key, flags & ENTRY_SPACE) : NULL;
    if (has_passed) {
        if (former)
            store_remove(store, former, CHANGE_DEL);
        return true;
    }
    return (!is_tight || call_has_room(call, cost, flags, former)) &&
           store_put(store, key, value, expiry_ms, flags);
}
