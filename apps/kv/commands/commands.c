/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of commands, their encoding, and EXEC.
 */
#include "commands/commands.h"

#include <string.h>

#define OVERDRAFT_BYTES  (32u << 20)  /* of a transaction; it affects how a log is applied */
#define EXCESS_BYTES     (128u << 20) /* likewise, of what cannot be evicted */
#define CODE_BITS        12u
#define WATCHED_DB_SHIFT 60u
#define COMMAND_STEPS    32u

const struct command commands[CODE_COUNT] = {
#define COMMAND_ROW(code, function, name, fewest, most, flags)                                     \
    {name, function, fewest, most, flags},
    COMMANDS(COMMAND_ROW)
#undef COMMAND_ROW
};

bool command_find(const struct text *words, unsigned count, struct order *order)
{
    unsigned named = count > 1 && text_is(words[0], "script") ? 2 : 1;
    size_t skipped = named == 2 ? strlen("script|") : 0;
    struct text name = words[named - 1];
    char initial = name.length > 0 ? (char)(name.bytes[0] | 0x20) : 0;
    for (enum code code = 0; code < CODE_COUNT; code++) {
        bool is_script = code >= CODE_SCRIPT_LOAD && code <= CODE_SCRIPT_FLUSH;
        if (is_script != (named == 2) || commands[code].name[skipped] != initial ||
            !text_is(name, commands[code].name + skipped) || (commands[code].flags & HIDDEN))
            continue;
        *order = (struct order){code, order->db, words + named, count - named};
        return true;
    }
    return false;
}

/* ---- encoding ---- */

size_t command_bytes(const struct order *order)
{
    size_t bytes = 2 * sizeof(uint16_t);
    for (unsigned i = 0; i < order->count; i++)
        bytes += sizeof(uint32_t) + order->arguments[i].length;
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

void command_encode(struct gateway_buffer *buffer, const struct order *order)
{
    const uint16_t head[2] = {(uint16_t)(order->code | order->db << CODE_BITS),
                              (uint16_t)order->count};
    size_t bytes = command_bytes(order);
    uint8_t *at = gateway_buffer_reserve(buffer, bytes);
    if (!at)
        return;
    memcpy(at, head, sizeof(head));
    at += sizeof(head);
    for (unsigned i = 0; i < order->count; i++)
        at = text_encode(at, order->arguments[i]);
    buffer->length += bytes;
}

void watched_encode(struct gateway_buffer *buffer, struct text key, unsigned db, uint64_t revision)
{
    revision |= (uint64_t)db << WATCHED_DB_SHIFT;
    gateway_buffer_add(buffer, &revision, sizeof(revision));
    text_add(buffer, key);
}

bool command_decode(struct text *rest, struct call *call, struct text *arguments)
{
    uint16_t head[2];
    if (!bytes_take(rest, head, sizeof(head)) ||
        (call->store->head.version < 2 && head[0] > CODE_UPGRADE))
        return false;
    unsigned code = head[0] & ((1u << CODE_BITS) - 1);
    if (code >= CODE_COUNT || code_version(code) > call->store->head.version ||
        head[1] < commands[code].fewest || head[1] > commands[code].most)
        return false;
    call->code = code;
    call->db = head[0] >> CODE_BITS;
    call->count = head[1];
    call->arguments = arguments;
    for (unsigned i = 0; i < call->count; i++) {
        if (!text_take(rest, &arguments[i]))
            return false;
    }
    return true;
}

void command_run(struct call *call)
{
    const struct command *command = &commands[call->code];
    size_t replied_bytes = call->reply->buffer.length;
    call->name = command->name;
    if (!call->reply->is_muted || (command->flags & (READS | LOGGED | KEEPS)) != READS)
        command->run(call);
    store_spend(call->store,
                COMMAND_STEPS + (call->reply->buffer.length - replied_bytes) / STORE_STEP_BYTES);
}

/* ---- transactions ---- */

static bool watched_has_changed(struct call *call, struct text watched)
{
    struct call each = *call;
    uint64_t revision;
    struct text key;
    bool has_changed = false;
    while (!has_changed && bytes_take(&watched, &revision, sizeof(revision)) &&
           text_take(&watched, &key)) {
        each.db = call->store->head.version < 2 ? 0 : revision >> WATCHED_DB_SHIFT;
        revision -= (uint64_t)each.db << WATCHED_DB_SHIFT;
        const struct entry *entry = call_find(&each, key, 0);
        has_changed = (entry ? entry->revision
                             : store_removal(call->store, key, call_space(&each))) > revision;
    }
    call->met_due |= each.met_due;
    return has_changed;
}

/* A transaction must not stop halfway for lack of memory. It starts only if its largest write fits,
 * and may then exceed the budget. Version 1 checks each write when it runs. */
static bool transaction_fits(const struct call *call, struct text *arguments)
{
    struct text rest = call->arguments[1];
    struct call each = *call;
    uint64_t largest_cost = 0;
    while (command_decode(&rest, &each, arguments)) {
        uint64_t cost = entry_cost(0, 0);
        for (unsigned i = 0; i < each.count; i++)
            cost += arguments[i].length;
        if ((commands[each.code].flags & GROWS) && cost > largest_cost)
            largest_cost = cost;
        store_breathe(call->store, 1 + each.count);
    }
    return largest_cost == 0 || store_has_room(call->store, largest_cost, 0, NULL, 0);
}

/* The call ends with the database of the last SELECT. */
void run_exec(struct call *call)
{
    static struct text arguments[ANY];
    struct store *store = call->store;
    struct text rest = call->arguments[1];
    struct call inner = *call;
    size_t at = call->reply->buffer.length, count = 0;
    if (watched_has_changed(call, call->arguments[0])) {
        reply_null_array(call->reply);
        return;
    }
    if (store->head.version >= 2 && !transaction_fits(call, arguments)) {
        reply_error(call->reply, "EXECABORT Transaction discarded because of: OOM command not "
                                 "allowed when used memory > 'maxmemory'");
        return;
    }
    inner.excess_bytes = store->head.version >= 2 ? EXCESS_BYTES : 0;
    call->reply->is_exec = true;
    for (; store->error == LEAT_OK && command_decode(&rest, &inner, arguments) &&
           !(commands[inner.code].flags & ALONE);
         count++) {
        inner.resume_from = 0;
        command_run(&inner);
        call->db = inner.db;
        /* A short command such as SETRANGE can create a large value. */
        if (store->used_bytes > store->head.budget_bytes + OVERDRAFT_BYTES &&
            (commands[inner.code].flags & WRITES))
            store_evict(store);
    }
    call->met_due |= inner.met_due;
    reply_array_at(call->reply, at, count);
}
