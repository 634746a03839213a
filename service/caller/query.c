/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts a caller's queries. They go through an asker, which the first of them opens, and have
 * nothing to do with a session. See caller_private.h. Tests:
 * tests/apps/service/test_service_queries.py.
 */
#include "caller/caller_private.h"

#define FLUSH_QUERIES SERVICE_LIMIT(256u, 4u) /* that leave together, behind a burst */
#define CONNECT_NS    (5 * SECOND)

/* Leaves an asker for the next query, or else says why not. It waits without the lock. */
__attribute__((noinline)) static int prepare_asker(struct leat_caller *caller, uint64_t now_ns,
                                                   const char **ret_why)
{
    struct caller_queries *queries = &caller->queries;
    struct asker *asker = NULL;
    if (queries->asker)
        queries_pump(caller, now_ns);
    if (queries->asker && !asker_is_old(queries->asker, now_ns))
        return LEAT_OK;
    queries_disconnect(queries);
    queries->is_connecting = true;
    pthread_mutex_unlock(&caller->lock);
    int rc = asker_open(caller->store.socket, caller->store.logs[STORE_IN],
                        lesser(caller->timeout_ns, CONNECT_NS), &asker, ret_why);
    pthread_mutex_lock(&caller->lock);
    queries->is_connecting = false;
    queries->asker = asker;
    queries->connections++;
    caller_stir(caller); /* for the new descriptor, or the error */
    return rc;
}

__attribute__((noinline)) static int offer_remotely(struct leat_caller *caller,
                                                    const struct caller_session *session,
                                                    struct span value, uint64_t until_ns)
{
    const struct caller_queries *queries = &caller->queries;
    int rc = remote_query(caller->remote, session ? session->remote : NULL, value, until_ns);
    if (rc == LEAT_OK && queries->sent - queries->ended < BURST) {
        caller_flush(caller);
        caller_republish(caller);
    } else if (rc == LEAT_OK) {
        caller_hold(caller);
    }
    return rc;
}

/* For a query that the asker has taken. */
static void dispatch_locally(struct leat_caller *caller)
{
    const struct caller_queries *queries = &caller->queries;
    uint64_t waiting = queries->sent - queries->ended;
    if (waiting > BURST && queries->sent % FLUSH_QUERIES != 0 && !caller->is_sleeping)
        caller_hold(caller);
    else
        asker_flush(queries->asker);
    if (waiting == 1 && (caller->is_sleeping || caller->watch.descriptor >= 0)) {
        caller_republish(caller);
        watch_arm(caller);
    }
}

/* Returns as leat_caller_offer. The answer to an awaited query goes to caller->reply. */
static int64_t query_offer(struct leat_caller *caller, const struct caller_session *session,
                           struct span value, bool is_awaited)
{
    struct caller_queries *queries = &caller->queries;
    uint64_t now_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    uint64_t until_ns = time_after(now_ns + COARSE_LAG_NS, caller->timeout_ns);
    const char *why = "";
    int rc = LEAT_OK;
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (!queries->deadlines_ns &&
        !(queries->deadlines_ns = calloc(queries->deadline_mask + 1, sizeof(uint64_t))))
        return LEAT_ENOMEM;
    if (!caller_has_ended(caller)) {
        if (queries->is_connecting || queries->sent - queries->taken >= caller->in_flight_max ||
            (queries->asker && queries_are_waiting(caller) && asker_is_old(queries->asker, now_ns)))
            return LEAT_EAGAIN;
        if (!caller->remote && !queries_are_waiting(caller))
            rc = prepare_asker(caller, now_ns, &why);
    }
    if (caller_has_ended(caller) || (caller->remote && session && session->state == CALLER_CLOSED))
        return LEAT_ENOSESSION;
    int refusal = caller->remote  ? offer_remotely(caller, session, value, until_ns)
                  : rc == LEAT_OK ? asker_send(queries->asker, queries->sent + 1, 0, value)
                                  : LEAT_OK;
    if (refusal == LEAT_ENOMEM)
        return refusal;
    if (refusal != LEAT_OK) {
        caller_make_room(caller);
        return LEAT_EAGAIN;
    }
    queries->deadlines_ns[++queries->sent & queries->deadline_mask] = until_ns;
    if (is_awaited)
        queries->awaited = queries->sent;
    if (rc != LEAT_OK)
        query_end(caller, rc, (struct span){why, strlen(why)});
    else if (!caller->remote)
        dispatch_locally(caller);
    return (int64_t)queries->sent;
}

static bool awaited_query_has_ended(const struct leat_caller *caller)
{
    return caller->queries.ended >= caller->queries.awaited;
}

__attribute__((noinline)) static struct leat_reply
query_and_wait(struct leat_caller *caller, const struct caller_session *session, struct span value)
{
    struct caller_queries *queries = &caller->queries;
    uint64_t until_ns = time_after(system_now_ns(), caller->timeout_ns);
    int64_t number;
    while ((number = query_offer(caller, session, value, true)) == LEAT_EAGAIN &&
           queries->sent - queries->taken < caller->in_flight_max && system_now_ns() < until_ns)
        caller_await(caller, caller_has_ended, MILLISECOND);
    if (number < 0)
        return caller_reply_of_error(caller, (int)number, 0);
    while (!awaited_query_has_ended(caller))
        caller_await(caller, awaited_query_has_ended, UINT64_MAX);
    queries->awaited = 0;
    return caller_take_awaited(caller, (uint64_t)number);
}

__attribute__((flatten)) int64_t query_submit(struct leat_caller *caller,
                                              const struct caller_session *session,
                                              struct span value, struct leat_reply *reply)
{
    bool is_valid = value.data || value.length == 0;
    if (!reply)
        return is_valid ? query_offer(caller, session, value, false) : LEAT_EINVAL;
    *reply = is_valid && !caller->is_sleeping ? query_and_wait(caller, session, value)
                                              : caller_reply_of_error(caller, LEAT_EINVAL, 0);
    reply->kind = LEAT_REPLY_QUERY;
    return reply->error;
}
