/* SPDX-License-Identifier: Apache-2.0
 *
 * Sessions whose LEAT.LOCK or LEAT.WATCH waits, oldest first. They are looked at when the store has
 * changed, and every few milliseconds for their deadlines. Waiting is not replicated: a waiter for
 * a lock appends its command again when the lock is free. An unhealthy gateway would notice neither
 * a change nor a free lock, so it ends the wait with an error.
 */
#include "server/kv.h"

#define LOOK_MS 10u

static struct session *parked, **parked_end = &parked;
static unsigned count;
static uint64_t seen_revision, looked_ms;

unsigned waiters_count(void)
{
    return count;
}

static void waiter_park(struct session *session)
{
    session->is_parked = true;
    session->next_parked = NULL;
    *parked_end = session;
    parked_end = &session->next_parked;
    count++;
    gateway_follow(1);
}

void waiter_conclude(struct session *session, const struct call *call)
{
    if (call->wait_ms != 0 && session->waiting.length > 0 && session->connection) {
        if (session->wait_until_ms == 0)
            session->wait_until_ms = uv_now(gateway_loop()) + call->wait_ms;
        session->resume_from = call->resume_from;
        waiter_park(session);
        return;
    }
    for (unsigned i = 0; call->code == CODE_WATCH && i < call->count; i++) {
        if (session->watched.length <= COMMAND_BYTES_MAX) /* beyond that, EXEC is refused */
            watched_encode(&session->watched, call->arguments[i], call->db,
                           kv.store->head.revision);
    }
    if (call->code == CODE_EXEC)
        session->db = call->db;
    session->waiting.length = 0;
    session_send(session);
}

static void waiter_unlink(struct session **link)
{
    struct session *session = *link;
    *link = session->next_parked;
    if (!*link)
        parked_end = link;
    session->is_parked = false;
    count--;
    gateway_follow(-1);
}

void waiter_leave(struct session *session)
{
    struct session **link = &parked;
    while (*link != session)
        link = &(*link)->next_parked;
    waiter_unlink(link);
}

/* Returns true while the session is to stay parked. */
static bool waiter_retry(struct session *session, uint64_t now_ms)
{
    static struct text arguments[ANY];
    struct text rest = {session->waiting.bytes, session->waiting.length};
    struct call call = {
        .store = kv.store, .reply = session_reply(session), .resume_from = session->resume_from};
    bool has_time = now_ms < session->wait_until_ms;
    if (!gateway_is_healthy()) {
        reply_error(call.reply, "TRYAGAIN the wait has ended: " GATEWAY_UNHEALTHY);
    } else if (!command_decode(&rest, &call, arguments)) {
        reply_error(call.reply, "TRYAGAIN the wait has ended: the keyspace was replaced");
    } else if (session_may(session, commands[call.code].flags)) {
        if (call.code == CODE_CHANGES) {
            command_run(&call);
            session->resume_from = call.resume_from;
            if (call.wait_ms != 0 && has_time)
                return true;
        } else if (!has_time) {
            reply_null(call.reply);
        } else if (store_find(kv.store, call.arguments[0], ENTRY_LOCK)) {
            return true;
        } else {
            session->silent_since_ms = now_ms; /* its client has asked for the wait */
            batch_add(session, &(struct order){call.code, call.db, call.arguments, call.count});
            return false;
        }
    }
    session->waiting.length = 0;
    session_send(session);
    return false;
}

void waiters_look(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if (!parked || executor_is_busy() ||
        (seen_revision == kv.store->head.revision && now_ms - looked_ms < LOOK_MS))
        return;
    seen_revision = kv.store->head.revision;
    looked_ms = now_ms;
    for (struct session **link = &parked; *link;) {
        struct session *session = *link;
        if (waiter_retry(session, now_ms)) {
            link = &session->next_parked;
            continue;
        }
        waiter_unlink(link);
        session_settle(session);
    }
}
