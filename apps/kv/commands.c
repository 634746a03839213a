/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of commands, their encoding, EXEC, and what all commands share.
 */
#include "commands.h"

#include <string.h>

#define BUDGET_BYTES_MIN (64u << 10)
#define OVERDRAFT_BYTES  (32u << 20) /* of a transaction; it affects how a log is applied */

const struct command commands[CODE_COUNT] = {
#define COMMAND_ROW(code, function, name, fewest, most, flags)                                     \
    {name, function, fewest, most, flags},
    COMMANDS(COMMAND_ROW)
#undef COMMAND_ROW
};

const struct command *command_find(struct text name)
{
    for (const struct command *command = commands; command < commands + CODE_COUNT; command++) {
        if (text_is(name, command->name) && !(command->flags & HIDDEN))
            return command;
    }
    return NULL;
}

/* ---- encoding ---- */

size_t command_bytes(const struct text *arguments, unsigned count)
{
    size_t bytes = 2 * sizeof(uint16_t);
    for (unsigned i = 0; i < count; i++)
        bytes += sizeof(uint32_t) + arguments[i].length;
    return bytes;
}

static uint8_t *text_encode(uint8_t *at, struct text text)
{
    uint32_t length = (uint32_t)text.length;
    memcpy(at, &length, sizeof(length));
    if (length > 0)
        memcpy(at + sizeof(length), text.bytes, length);
    return at + sizeof(length) + length;
}

void command_encode(struct gateway_buffer *buffer, enum code code, const struct text *arguments,
                    unsigned count)
{
    const uint16_t head[2] = {(uint16_t)code, (uint16_t)count};
    size_t bytes = command_bytes(arguments, count);
    uint8_t *at = gateway_buffer_reserve(buffer, bytes);
    if (!at)
        return;
    memcpy(at, head, sizeof(head));
    at += sizeof(head);
    for (unsigned i = 0; i < count; i++)
        at = text_encode(at, arguments[i]);
    buffer->length += bytes;
}

void watched_encode(struct gateway_buffer *buffer, struct text key, uint64_t revision)
{
    uint32_t length = (uint32_t)key.length;
    gateway_buffer_add(buffer, &revision, sizeof(revision));
    gateway_buffer_add(buffer, &length, sizeof(length));
    gateway_buffer_add(buffer, key.bytes, key.length);
}

static bool bytes_take(struct text *rest, void *ret_bytes, size_t length)
{
    if (rest->length < length)
        return false;
    memcpy(ret_bytes, rest->bytes, length);
    *rest = (struct text){rest->bytes + length, rest->length - length};
    return true;
}

static bool text_take(struct text *rest, struct text *ret_text)
{
    uint32_t length;
    if (!bytes_take(rest, &length, sizeof(length)) || rest->length < length)
        return false;
    *ret_text = (struct text){rest->bytes, length};
    *rest = (struct text){rest->bytes + length, rest->length - length};
    return true;
}

static bool decode_into(struct text *rest, struct call *call, struct text *arguments)
{
    uint16_t head[2];
    if (!bytes_take(rest, head, sizeof(head)) || head[0] >= CODE_COUNT ||
        head[1] < commands[head[0]].fewest || head[1] > commands[head[0]].most)
        return false;
    call->code = head[0];
    call->count = head[1];
    call->arguments = arguments;
    for (unsigned i = 0; i < call->count; i++) {
        if (!text_take(rest, &arguments[i]))
            return false;
    }
    return true;
}

bool command_decode(struct text *rest, struct call *call)
{
    static struct text arguments[RESP_ARGUMENTS_MAX];
    return decode_into(rest, call, arguments);
}

static void call_run(struct call *call)
{
    if (!call->reply->is_muted || !(commands[call->code].flags & READS))
        commands[call->code].run(call);
}

void command_run(struct call *call)
{
    call_run(call);
    store_evict(call->store);
}

/* ---- transactions and settings ---- */

static bool watched_has_changed(struct call *call, struct text watched)
{
    uint64_t revision;
    struct text key;
    while (bytes_take(&watched, &revision, sizeof(revision)) && text_take(&watched, &key)) {
        const struct entry *entry = call_find(call, key, 0);
        if ((entry ? entry->revision : store_removal(call->store, key)) > revision)
            return true;
    }
    return false;
}

void run_exec(struct call *call)
{
    static struct text arguments[RESP_ARGUMENTS_MAX];
    struct text rest = call->arguments[1];
    struct call inner = *call;
    size_t at = call->reply->buffer.length, count = 0;
    if (watched_has_changed(call, call->arguments[0])) {
        reply_null_array(call->reply);
        return;
    }
    for (; decode_into(&rest, &inner, arguments) && inner.code != CODE_EXEC; count++) {
        inner.resume_from = 0;
        call_run(&inner);
        /* A short command such as SETRANGE can create a large value. */
        if (call->store->used_bytes > call->store->head.budget_bytes + OVERDRAFT_BYTES &&
            (commands[inner.code].flags & WRITES))
            store_evict(call->store);
    }
    call->met_due |= inner.met_due;
    reply_array_at(call->reply, at, count);
}

/* The session notes the revision. The lookups make it wait for keys that are due. */
void run_watch(struct call *call)
{
    for (unsigned i = 0; i < call->count; i++)
        (void)call_find(call, call->arguments[i], 0);
    reply_status(call->reply, "OK");
}

void run_budget(struct call *call)
{
    int64_t bytes;
    if (!call_integer(call, call->arguments[0], &bytes))
        return;
    if (bytes < BUDGET_BYTES_MIN) {
        reply_error(call->reply, "ERR maxmemory must be at least %u bytes", BUDGET_BYTES_MIN);
        return;
    }
    call->store->head.budget_bytes = (uint64_t)bytes;
    reply_status(call->reply, "OK");
}

void run_ping(struct call *call)
{
    if (call->count == 0)
        reply_status(call->reply, "PONG");
    else
        reply_bulk(call->reply, call->arguments[0]);
}

/* ---- for all commands ---- */

struct entry *call_find(struct call *call, struct text key, uint32_t space)
{
    struct entry *entry = store_find(call->store, key, space);
    call->met_due |= entry && entry->expiry_ms != 0 && entry->expiry_ms <= call->now_ms;
    return entry;
}

bool call_integer(struct call *call, struct text text, int64_t *ret_number)
{
    if (text_to_integer(text, ret_number))
        return true;
    reply_error(call->reply, "ERR value is not an integer or out of range");
    return false;
}

bool call_expiry(struct call *call, struct text text, int64_t unit_ms, uint64_t base_ms,
                 bool must_be_positive, uint64_t *ret_ms)
{
    int64_t time;
    if (!call_integer(call, text, &time))
        return false;
    if ((must_be_positive && time <= 0) || __builtin_mul_overflow(time, unit_ms, &time) ||
        __builtin_add_overflow(time, base_ms, &time)) {
        reply_error(call->reply, "ERR invalid expire time in '%s' command",
                    commands[call->code].name);
        return false;
    }
    *ret_ms = time < 1 ? 1 : (uint64_t)time;
    return true;
}

bool call_has_room(struct call *call, uint64_t cost)
{
    if (call->store->pinned_bytes + cost <= call->store->head.budget_bytes)
        return true;
    reply_error(call->reply, "OOM the write does not fit into maxmemory beside the locks");
    return false;
}

bool call_put(struct call *call, struct text key, struct text value, uint64_t expiry_ms,
              uint32_t flags)
{
    struct store *store = call->store;
    uint64_t cost = entry_cost(key.length, value.length);
    bool has_passed = expiry_ms != 0 && expiry_ms <= call->now_ms;
    bool is_tight = store->pinned_bytes + cost > store->head.budget_bytes;
    if (key.length > STORE_KEY_BYTES || value.length > STORE_VALUE_BYTES) {
        reply_error(call->reply, "ERR a key has at most %u bytes, and a value at most %u",
                    STORE_KEY_BYTES, STORE_VALUE_BYTES);
        return false;
    }
    struct entry *former =
        has_passed || is_tight ? store_find(store, key, flags & ENTRY_LOCK) : NULL;
    if (has_passed) {
        if (former)
            store_remove(store, former, CHANGE_DEL);
        return true;
    }
    /* A lease can be extended whatever the budget is. */
    bool extends = former && (former->flags & ENTRY_PINNED) && value.length <= former->value_bytes;
    return (extends || call_has_room(call, cost)) && store_put(store, key, value, expiry_ms, flags);
}
