/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller's queries. They go through an asker, which the first of them opens, and have nothing to
 * do with the session. See caller_private.h. Tests: tests/apps/service/test_service_queries.py.
 */
#include <unistd.h>

#include "caller/remote.h"

#define BURST_QUERIES SERVICE_LIMIT(32u, 2u)  /* that leave one by one */
#define FLUSH_QUERIES SERVICE_LIMIT(256u, 4u) /* further ones leave together */
#define CONNECT_NS    (5 * SECOND)
#define LOOK_NS       (16 * MILLISECOND) /* for the process's death, without a sleep */

void query_end(struct leat_caller *caller, int error, struct span value)
{
    const struct queued_reply head = {.kind = LEAT_REPLY_QUERY,
                                      .error = error,
                                      .number = ++caller->queries.ended,
                                      .offset = UINT64_MAX};
    caller_post(caller, head, (struct span){0}, value);
}

static void drop_asker(struct caller_queries *queries)
{
    asker_close(queries->asker);
    queries->asker = NULL;
    queries->has_rung = false;
}

void queries_end(struct leat_caller *caller, int error, const char *why)
{
    while (queries_are_waiting(caller))
        query_end(caller, error, (struct span){why, strlen(why)});
    drop_asker(&caller->queries);
}

/* A child must not touch its parent's channel. */
static bool is_forked(struct leat_caller *caller)
{
    if (caller->pid != getpid())
        caller_end(caller, LEAT_EFORK, leat_error_text(LEAT_EFORK));
    return caller->calls.error == LEAT_EFORK;
}

uint64_t queries_deadline_ns(const struct leat_caller *caller)
{
    const struct caller_queries *queries = &caller->queries;
    return queries_are_waiting(caller)
               ? queries->deadlines_ns[(queries->ended + 1) & caller->deadline_mask]
               : UINT64_MAX;
}

static void take_answers(struct leat_caller *caller, uint64_t now_ns)
{
    static const char late[] = "no answer came in time: see 'leat service info'";
    struct caller_queries *queries = &caller->queries;
    struct asker_answer answer;
    bool looks = queries->has_rung || (!caller->is_sleeping && now_ns >= queries->look_ns);
    if (looks)
        queries->look_ns = now_ns + LOOK_NS;
    queries->has_rung = false;
    asker_step(queries->asker, looks);
    while (asker_take(queries->asker, &answer)) {
        if (answer.id > queries->ended)
            query_end(caller, answer.error, answer.data);
    }
    while (queries_deadline_ns(caller) < now_ns)
        query_end(caller, LEAT_EDEADLINE, (struct span){late, sizeof(late) - 1});
    /* If only late answers are left, the next query may find a better process. */
    if (asker_error(queries->asker) != LEAT_OK ||
        (!queries_are_waiting(caller) && asker_waiting(queries->asker) > 0))
        drop_asker(queries);
}

void queries_pump(struct leat_caller *caller, uint64_t now_ns)
{
    if ((queries_are_waiting(caller) || caller->queries.has_rung) && caller_has_room(caller) &&
        !is_forked(caller))
        take_answers(caller, now_ns);
}

/* Leaves an asker for the next query, or else says why not. It waits without the lock. */
static int prepare_asker(struct leat_caller *caller, uint64_t now_ns, const char **ret_why)
{
    struct caller_queries *queries = &caller->queries;
    struct asker *asker = NULL;
    if (is_forked(caller))
        return LEAT_EFORK;
    if (queries->asker)
        take_answers(caller, now_ns);
    if (queries->asker && !asker_is_old(queries->asker, now_ns))
        return LEAT_OK;
    drop_asker(queries);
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

int64_t query_offer(struct leat_caller *caller, struct span value, bool is_awaited)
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
    else if (waiting == 1 || !is_forked(caller))
        asker_flush(queries->asker);
    return (int64_t)queries->sent;
}

bool caller_sleep(struct leat_caller *caller, int ring, int descriptor, uint64_t timeout_ns,
                  bool *ret_has_rung)
{
    struct caller_queries *queries = &caller->queries;
    uint64_t connections = queries->connections;
    bool watches = queries->asker && caller_has_room(caller), has_rung[2];
    const int channels[2] = {ring, watches ? asker_descriptor(queries->asker) : -1};
    if (watches && timeout_ns > 0 && !asker_may_sleep(queries->asker)) {
        queries->has_rung |= !queries_are_waiting(caller); /* or no pump would look */
        timeout_ns = 0;
    }
    pthread_mutex_unlock(&caller->lock);
    bool goes_on =
        system_channels_sleep(channels, descriptor, caller->sleeper_wake, timeout_ns, has_rung);
    pthread_mutex_lock(&caller->lock);
    queries->has_rung |= has_rung[1] && queries->asker && queries->connections == connections;
    *ret_has_rung = has_rung[0];
    return goes_on;
}
