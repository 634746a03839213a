/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts a caller's queries. They go through an asker, which the first of them opens, and have
 * nothing to do with the session. See caller_private.h. Tests:
 * tests/apps/service/test_service_queries.py.
 */
#include "caller/remote.h"

#define BURST_QUERIES SERVICE_LIMIT(32u, 2u)  /* that leave one by one */
#define FLUSH_QUERIES SERVICE_LIMIT(256u, 4u) /* further ones leave together */
#define CONNECT_NS    (5 * SECOND)

/* Leaves an asker for the next query, or else says why not. It waits without the lock. */
static int prepare_asker(struct leat_caller *caller, uint64_t now_ns, const char **ret_why)
{
    struct caller_queries *queries = &caller->queries;
    struct asker *asker = NULL;
    if (caller_is_forked(caller))
        return LEAT_EFORK;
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
    if (caller->is_sleeping) /* for the new descriptor, or the error */
        system_signal(caller->sleeper_wake);
    return rc;
}

static int64_t query_offer_remotely(struct leat_caller *caller, struct span value, bool is_awaited,
                                    uint64_t now_ns)
{
    struct caller_queries *queries = &caller->queries;
    if (caller->calls.error != LEAT_OK)
        return caller->calls.error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION;
    if (queries->sent - queries->taken >= caller->in_flight_max)
        return LEAT_EAGAIN;
    int rc = remote_query(caller, value, time_after(now_ns + COARSE_LAG_NS, caller->timeout_ns));
    if (rc != LEAT_OK)
        return rc;
    queries->sent++;
    if (is_awaited)
        queries->awaited = queries->sent;
    return (int64_t)queries->sent;
}

/* Returns as leat_caller_offer. The answer to an awaited query goes to caller->reply. */
static int64_t query_offer(struct leat_caller *caller, struct span value, bool is_awaited)
{
    struct caller_queries *queries = &caller->queries;
    uint64_t now_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    const char *why = "";
    int rc = LEAT_OK;
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (caller->remote)
        return query_offer_remotely(caller, value, is_awaited, now_ns);
    if (!queries->deadlines_ns &&
        !(queries->deadlines_ns = calloc(caller->deadline_mask + 1, sizeof(uint64_t))))
        return LEAT_ENOMEM;
    if (caller->calls.error == LEAT_OK) {
        if (queries->is_connecting || queries->sent - queries->taken >= caller->in_flight_max ||
            (queries_are_waiting(caller) && asker_is_old(queries->asker, now_ns)))
            return LEAT_EAGAIN;
        if (!queries_are_waiting(caller))
            rc = prepare_asker(caller, now_ns, &why);
    }
    if (caller->calls.error != LEAT_OK)
        return caller->calls.error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION;
    int refusal = rc == LEAT_OK ? asker_send(queries->asker, queries->sent + 1, 0, value) : LEAT_OK;
    if (refusal != LEAT_OK) {
        (void)caller_pump(caller); /* a program may only repeat its offer */
        return refusal == LEAT_ENOMEM ? refusal : LEAT_EAGAIN;
    }
    uint64_t waiting = ++queries->sent - queries->ended;
    queries->deadlines_ns[queries->sent & caller->deadline_mask] =
        time_after(now_ns + COARSE_LAG_NS, caller->timeout_ns);
    if (is_awaited)
        queries->awaited = queries->sent;
    if (rc != LEAT_OK)
        query_end(caller, rc, (struct span){why, strlen(why)});
    else if (waiting > BURST_QUERIES && queries->sent % FLUSH_QUERIES != 0 && !caller->is_sleeping)
        caller_note(caller, CALLER_BEGAN_RUN);
    else if (waiting == 1 || !caller_is_forked(caller))
        asker_flush(queries->asker);
    return (int64_t)queries->sent;
}

static bool awaited_query_has_ended(const struct leat_caller *caller)
{
    return caller->queries.ended >= caller->queries.awaited;
}

static struct leat_reply query_and_wait(struct leat_caller *caller, struct span value)
{
    struct caller_queries *queries = &caller->queries;
    uint64_t until_ns = time_after(system_now_ns(), caller->timeout_ns);
    int64_t number;
    while ((number = query_offer(caller, value, true)) == LEAT_EAGAIN &&
           queries->sent - queries->taken < caller->in_flight_max && system_now_ns() < until_ns)
        caller_await(caller, caller_has_ended, MILLISECOND);
    if (number < 0)
        return caller_reply_of_error(caller, (int)number, 0);
    while (!awaited_query_has_ended(caller))
        caller_await(caller, awaited_query_has_ended, UINT64_MAX);
    queries->awaited = 0;
    return queue_bytes(&caller->reply) > 0
               ? caller_take_reply(caller, &caller->reply)
               : caller_reply_of_error(caller, LEAT_ENOSESSION, (uint64_t)number);
}

static int64_t lock_and_query(struct leat_caller *caller, struct span value,
                              struct leat_reply *reply)
{
    bool is_locked = caller_lock(caller);
    int64_t rc = is_locked ? LEAT_EINVAL : LEAT_EFORK;
    bool is_valid = is_locked && (value.data || value.length == 0);
    if (reply) {
        *reply = is_valid && !caller->is_sleeping ? query_and_wait(caller, value)
                                                  : caller_reply_of_error(caller, (int)rc, 0);
        reply->kind = LEAT_REPLY_QUERY;
        rc = reply->error;
    } else if (is_valid) {
        rc = query_offer(caller, value, false);
    }
    if (is_locked)
        pthread_mutex_unlock(&caller->lock);
    return rc;
}

int64_t leat_caller_submit(struct leat_caller *caller, const struct leat_request *request,
                           struct leat_reply *reply)
{
    if (!request || request->size < sizeof(*request) ||
        (request->flags != 0 &&
         (request->flags != LEAT_REQUEST_QUERY || request->deadline_ns != 0))) {
        if (reply)
            *reply = caller_reply_of_error(caller, LEAT_EINVAL, 0);
        return LEAT_EINVAL;
    }
    const struct span value = {request->data, request->length};
    if (request->flags == LEAT_REQUEST_QUERY)
        return lock_and_query(caller, value, reply);
    return reply ? caller_lock_and_call(caller, value, request->deadline_ns, reply)
                 : caller_lock_and_offer(caller, value, request->deadline_ns);
}
