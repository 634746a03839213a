/* SPDX-License-Identifier: Apache-2.0
 *
 * Locks with leases and fencing tokens. A token is its record's offset plus one, or the next free
 * number if a record grants several locks. So tokens rise over all locks of a log. state/forks.c
 * can raise them further.
 */
#include <string.h>

#include "commands/commands.h"

static uint64_t lock_token(const struct entry *lock)
{
    uint64_t token;
    memcpy(&token, entry_value(lock).bytes, sizeof(token));
    return token;
}

static bool lock_put(struct call *call, uint64_t token, uint64_t expiry_ms)
{
    return call_put(call, call->arguments[0], (struct text){(const uint8_t *)&token, sizeof(token)},
                    expiry_ms, ENTRY_LOCK | ENTRY_PINNED);
}

/* LEAT.LOCK name lease-ms [WAIT ms] */
void run_lock(struct call *call)
{
    struct store_head *head = &call->store->head;
    uint64_t expiry_ms;
    int64_t wait_ms = 0;
    if (call->count > 2 && (call->count != 4 || !text_is(call->arguments[2], "wait") ||
                            !text_to_integer(call->arguments[3], &wait_ms) || wait_ms < 0)) {
        reply_error(call->reply, ERROR_SYNTAX);
        return;
    }
    if (!call_expiry(call, call->arguments[1], 1, EXPIRY_LEASE, true, &expiry_ms))
        return;
    if (call_find(call, call->arguments[0], ENTRY_LOCK)) {
        call->wait_ms = (uint64_t)wait_ms;
        reply_null(call->reply);
        return;
    }
    uint64_t token = store_next_token(call->store, call->offset);
    if (!lock_put(call, token, expiry_ms))
        return;
    head->token = token;
    reply_integer(call->reply, (int64_t)token);
}

/* The lock, if the second argument is its token. Otherwise it has replied. */
static struct entry *lock_held(struct call *call)
{
    int64_t token;
    if (!call_integer(call, call->arguments[1], &token))
        return NULL;
    struct entry *lock = call_find(call, call->arguments[0], ENTRY_LOCK);
    if (lock && lock_token(lock) == (uint64_t)token)
        return lock;
    reply_integer(call->reply, 0);
    return NULL;
}

/* LEAT.UNLOCK name token */
void run_unlock(struct call *call)
{
    struct entry *lock = lock_held(call);
    if (!lock)
        return;
    store_remove(call->store, lock, CHANGE_DEL);
    reply_integer(call->reply, 1);
}

/* LEAT.RENEW name token lease-ms */
void run_renew(struct call *call)
{
    uint64_t expiry_ms;
    if (!call_expiry(call, call->arguments[2], 1, EXPIRY_LEASE, true, &expiry_ms))
        return;
    const struct entry *lock = lock_held(call);
    if (lock && lock_put(call, lock_token(lock), expiry_ms))
        reply_integer(call->reply, 1);
}

/* LEAT.HOLDER name */
void run_holder(struct call *call)
{
    const struct entry *lock = call_find(call, call->arguments[0], ENTRY_LOCK);
    if (!lock) {
        reply_null_array(call->reply);
        return;
    }
    reply_array(call->reply, 2);
    reply_integer(call->reply, (int64_t)lock_token(lock));
    reply_integer(call->reply, (int64_t)(lock->expiry_ms - call->time.leases_ms));
}
