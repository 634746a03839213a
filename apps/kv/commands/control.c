/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that change no key: settings, the gateways' own commands, and PUBLISH.
 */
#include <inttypes.h>
#include <string.h>

#include "commands/commands.h"

#define BUDGET_BYTES_MIN (64u << 10)
#define PARTS_BYTES      (256u << 20) /* of all unfinished commands */
#define PART_LEASE_MS    120000u

/* ---- settings ---- */

static bool budget_set(struct call *call, struct text text)
{
    int64_t bytes;
    if (!call_integer(call, text, &bytes))
        return false;
    if (bytes < BUDGET_BYTES_MIN) {
        reply_error(call->reply, "ERR maxmemory must be at least %u bytes", BUDGET_BYTES_MIN);
        return false;
    }
    call->store->head.budget_bytes = (uint64_t)bytes;
    return true;
}

void run_budget(struct call *call)
{
    if (budget_set(call, call->arguments[0]))
        reply_status(call->reply, "OK");
}

/* An empty budget stays as it is. */
void run_configure(struct call *call)
{
    unsigned policy = 0;
    while (policy < POLICY_COUNT && !text_is(call->arguments[1], policy_names[policy]))
        policy++;
    if (policy == POLICY_COUNT) {
        reply_error(call->reply, "ERR maxmemory-policy must be noeviction, allkeys-lru, "
                                 "allkeys-lfu, allkeys-random, volatile-lru, volatile-lfu, "
                                 "volatile-random or volatile-ttl");
    } else if (call->arguments[0].length == 0 || budget_set(call, call->arguments[0])) {
        call->store->more.policy = policy;
        reply_status(call->reply, "OK");
    }
}

void run_guard(struct call *call)
{
    store_guard(call->store, text_is(call->arguments[0], "yes"));
    reply_status(call->reply, "OK");
}

void run_upgrade(struct call *call)
{
    uint64_t secret[2];
    int64_t version;
    if (!text_to_integer(call->arguments[0], &version) ||
        call->arguments[1].length != sizeof(secret)) {
        reply_error(call->reply, ERROR_SYNTAX);
        return;
    }
    memcpy(secret, call->arguments[1].bytes, sizeof(secret));
    if (version > (int64_t)call->store->head.version) {
        if (call->store->head.version == 1)
            store_upgrade(call->store, secret);
        call->store->head.version = (uint64_t)version; /* record.c has refused a later one */
    }
    reply_integer(call->reply, (int64_t)call->store->head.version);
}

/* ---- the gateways' own ---- */

void run_nothing(struct call *call)
{
    reply_status(call->reply, "OK");
}

void run_part(struct call *call)
{
    struct text name = call->arguments[0], bytes = call->arguments[1];
    if (name.length == sizeof(struct part_name) && bytes.length <= STORE_VALUE_BYTES &&
        call->store->part_bytes + entry_cost(name.length, bytes.length) <= PARTS_BYTES)
        (void)store_put(call->store, name, bytes, call->time.leases_ms + PART_LEASE_MS, ENTRY_PART);
    reply_status(call->reply, "OK");
}

/* record.c has found a part missing. */
void run_join(struct call *call)
{
    reply_error(call->reply,
                "TRYAGAIN the command had no effect: unfinished large commands exceed "
                "%u MiB, or it took more than %u s to append",
                PARTS_BYTES >> 20, PART_LEASE_MS / 1000);
}

/* Each key is its database in a byte, and a text. */
void run_used(struct call *call)
{
    struct text rest = call->arguments[0], key;
    for (uint8_t db; bytes_take(&rest, &db, 1) && db < STORE_DATABASES && text_take(&rest, &key);) {
        call->db = db;
        struct entry *entry = call_find(call, key, 0);
        if (entry)
            store_touch(call->store, entry);
    }
    reply_status(call->reply, "OK");
}

/* ---- the connection's ---- */

/* The session notes the revision. The lookups make it wait for keys that are due. */
void run_watch(struct call *call)
{
    for (unsigned i = 0; i < call->count; i++)
        (void)call_find(call, call->arguments[i], 0);
    reply_status(call->reply, "OK");
}

void run_ping(struct call *call)
{
    if (call->count == 0)
        reply_status(call->reply, "PONG");
    else
        reply_bulk(call->reply, call->arguments[0]);
}

void run_select(struct call *call)
{
    int64_t db;
    if (!call_integer(call, call->arguments[0], &db))
        return;
    if (db < 0 || db >= STORE_DATABASES) {
        reply_error(call->reply, "ERR DB index is out of range");
        return;
    }
    call->db = (unsigned)db;
    reply_status(call->reply, "OK");
}

void run_time(struct call *call)
{
    uint64_t now_ms = call->time.keys_ms - (uint64_t)call->time.skew_ms;
    char digits[24];
    call->met_due |= call->is_time_stale;
    reply_array(call->reply, 2);
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, now_ms / 1000);
    reply_string(call->reply, digits);
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, now_ms % 1000 * 1000);
    reply_string(call->reply, digits);
}

/* The receivers differ between gateways, so a script must not learn their number. */
void run_publish(struct call *call)
{
    if (call->arguments[0].length > CHANNEL_BYTES) {
        reply_error(call->reply, "ERR a channel has at most %u bytes", CHANNEL_BYTES);
    } else if (!call->outbox) {
        reply_integer(call->reply, call->hooks->publish(call->arguments[0], call->arguments[1]));
    } else if (call_sizes(call, 0, call->arguments[1].length)) {
        text_add(call->outbox, call->arguments[0]);
        text_add(call->outbox, call->arguments[1]);
        reply_integer(call->reply, 0);
    }
}
