/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts calls, and takes the program's other requests. See caller_private.h.
 */
#include "caller/caller_private.h"

/* ---- offers ---- */

/* A call waits for the next pump only behind others, whose replies the program is going to poll for
 * (SR3). */
static inline bool call_may_wait(const struct leat_caller *caller)
{
    return caller->sent - caller->ended >= BURST ||
           (caller->sent > caller->pumped && caller->polls_soon && !caller->is_sleeping);
}

/* Leaves only the errors that leat_caller_offer names. */
__attribute__((noinline)) static int refuse(struct leat_caller *caller,
                                            const struct caller_session *session, int error)
{
    if (error == LEAT_EAGAIN)
        caller_make_room(caller);
    if (error == LEAT_EAGAIN && session->state > CALLER_OPEN)
        return LEAT_ENOSESSION;
    return error;
}

__attribute__((noinline)) static bool deadlines_grow(struct caller_session *session)
{
    const uint32_t mask = 2 * session->deadline_mask + 1;
    uint64_t *deadlines_ns = calloc(mask + 1, sizeof(*deadlines_ns));
    if (!deadlines_ns)
        return false;
    for (uint64_t number = session->ended + 1; number <= session->sent; number++)
        deadlines_ns[number & mask] = session->deadlines_ns[number & session->deadline_mask];
    free(session->deadlines_ns);
    session->deadlines_ns = deadlines_ns;
    session->deadline_mask = mask;
    return true;
}

static inline int call_admit(struct leat_caller *caller, struct caller_session *session)
{
    if (session->state != CALLER_OPEN)
        return session->state == CALLER_OPENING ? LEAT_EAGAIN : LEAT_ENOSESSION;
    if (caller->claim || session->sent - session->taken >= caller->in_flight_max)
        return LEAT_EAGAIN;
    return session->sent - session->ended <= session->deadline_mask || deadlines_grow(session)
               ? LEAT_OK
               : LEAT_ENOMEM;
}

/* A process of format 1 would apply such a call whatever its deadline. */
__attribute__((noinline)) static bool takes_deadlines(struct leat_caller *caller)
{
    if (caller->remote)
        return true;
    for (bool goes_on = !caller->is_sleeping; goes_on && local_format(caller->proxy) < 2;
         goes_on = caller->has_more)
        caller_make_room(caller);
    return local_format(caller->proxy) >= 2 || caller_has_ended(caller);
}

/* For a call that is the first to wait, or leaves now. Returns its deadline, which is also that of
 * the calls that wait with it. */
__attribute__((noinline)) static uint64_t call_dispatch(struct leat_caller *caller, bool waits)
{
    caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    const uint64_t deadline_ns = time_after(caller->sent_ns + COARSE_LAG_NS, caller->timeout_ns);
    const bool is_first = deadline_ns < caller->deadline_ns;
    caller->deadline_ns = lesser(caller->deadline_ns, deadline_ns);
    if (waits) {
        caller->call_deadline_ns = deadline_ns;
        caller_hold(caller);
        return deadline_ns;
    }
    caller_flush(caller);
    if (is_first || caller->is_sleeping || caller->watch.descriptor >= 0 || caller->remote)
        caller_republish(caller);
    return deadline_ns;
}

static inline int64_t call_count(struct leat_caller *caller, struct caller_session *session,
                                 bool waits)
{
    caller->sent++;
    session->sent++;
    session->deadlines_ns[session->sent & session->deadline_mask] =
        waits && caller->call_deadline_ns != 0 ? caller->call_deadline_ns
                                               : call_dispatch(caller, waits);
    return (int64_t)session->sent;
}

static inline int64_t call_offer(struct leat_caller *caller, struct caller_session *session,
                                 struct span value, uint64_t deadline_ns)
{
    if (deadline_ns != 0 && session->state == CALLER_OPEN && !takes_deadlines(caller))
        return LEAT_EVERSION;
    bool waits = call_may_wait(caller);
    int rc = call_admit(caller, session);
    if (rc != LEAT_OK)
        return rc;
    if (caller->remote) {
        rc = remote_call(session->remote, value, deadline_ns, caller->in_flight_max);
        waits &= !remote_has_batch(caller->remote);
    } else {
        rc = waits ? local_hold_call(session->local, value, deadline_ns)
                   : local_call(session->local, value, deadline_ns);
    }
    return rc == LEAT_OK ? call_count(caller, session, waits) : refuse(caller, session, rc);
}

/* ---- claims ---- */

static void claim_end(struct leat_caller *caller)
{
    if (caller->claim != caller->draft.bytes)
        local_abort_claim(caller->proxy);
    caller->claim = NULL;
}

/* A caller with direct replies must be able to ask for the log at any time. So it leaves the client
 * free once that has shown that it has room, and gives memory of its own. */
static int claim_begin(struct leat_caller *caller, size_t length, void **ret_bytes)
{
    void *room = NULL;
    int rc = caller->sole ? call_admit(caller, caller->sole) : LEAT_EINVAL;
    if (rc != LEAT_OK)
        return rc;
    rc = !caller->remote              ? local_claim(caller->proxy, length, &room)
         : length > LEAT_OUTPUT_BYTES ? LEAT_ETOOBIG
                                      : LEAT_OK;
    if (rc != LEAT_OK)
        return refuse(caller, caller->sole, rc);
    if (room && caller->is_direct) {
        local_abort_claim(caller->proxy);
        room = NULL;
    }
    if (!room && length >= caller->draft.capacity && !queue_make_room(&caller->draft, length + 1))
        return LEAT_ENOMEM;
    *ret_bytes = caller->claim = room ? room : caller->draft.bytes;
    caller->claim_length = length;
    return LEAT_OK;
}

int leat_caller_claim(struct leat_caller *caller, size_t length, void **ret_bytes)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int rc = ret_bytes ? claim_begin(caller, length, ret_bytes) : LEAT_OK;
    if (!ret_bytes && caller->claim)
        claim_end(caller);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}

/* It ends the claim even if it fails. */
__attribute__((noinline)) static int64_t claim_offer(struct leat_caller *caller, struct span value,
                                                     uint64_t deadline_ns)
{
    struct caller_session *session = caller->sole;
    bool is_valid = value.length == caller->claim_length && deadline_ns == 0;
    if (caller->claim == caller->draft.bytes || !is_valid || caller_has_ended(caller)) {
        claim_end(caller);
        return is_valid || caller_has_ended(caller) ? call_offer(caller, session, value, 0)
                                                    : LEAT_EINVAL;
    }
    caller->claim = NULL;
    int rc = local_call_claimed(session->local);
    return rc == LEAT_OK ? call_count(caller, session, false) : refuse(caller, session, rc);
}

/* ---- calls ---- */

static inline int64_t offer(struct leat_caller *caller, struct caller_session *session,
                            struct span value, uint64_t deadline_ns)
{
    if (!session || (value.length > 0 && !value.data))
        return LEAT_EINVAL;
    return caller->claim && value.data == caller->claim
               ? claim_offer(caller, value, deadline_ns)
               : call_offer(caller, session, value, deadline_ns);
}

__attribute__((flatten)) int64_t leat_caller_offer(struct leat_caller *caller, const void *data,
                                                   size_t length)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int64_t number = offer(caller, caller->sole, (struct span){data, length}, 0);
    pthread_mutex_unlock(&caller->lock);
    return number;
}

static bool awaited_has_ended(const struct leat_caller *caller)
{
    return caller->awaited->ended >= caller->awaited_number;
}

/* Only a poll frees a session, and none runs while this thread waits. */
__attribute__((noinline)) static struct leat_reply call_and_wait(struct leat_caller *caller,
                                                                 struct caller_session *session,
                                                                 struct span value,
                                                                 uint64_t deadline_ns)
{
    if (caller->is_sleeping)
        return caller_reply_of_error(caller, LEAT_EINVAL, 0);
    uint64_t until_ns = time_after(system_now_ns(), caller->timeout_ns);
    bool may_repeat =
        !caller->claim || value.data != caller->claim || caller->claim == caller->draft.bytes;
    int64_t number;
    while ((number = offer(caller, session, value, deadline_ns)) == LEAT_EAGAIN && may_repeat &&
           session->sent - session->taken < caller->in_flight_max && system_now_ns() < until_ns)
        caller_await(caller, caller_has_ended, MILLISECOND);
    if (number < 0)
        return caller_reply_of_error(caller, (int)number, 0);
    caller->awaited = session;
    caller->awaited_number = (uint64_t)number;
    while (!awaited_has_ended(caller))
        caller_await(caller, awaited_has_ended, UINT64_MAX);
    caller->awaited = NULL;
    return caller_take_awaited(caller, (uint64_t)number);
}

int leat_caller_call(struct leat_caller *caller, const void *data, size_t length,
                     struct leat_reply *reply)
{
    if (!caller_lock(caller)) {
        *reply = caller_reply_of_error(caller, LEAT_EFORK, 0);
        return LEAT_EFORK;
    }
    *reply = call_and_wait(caller, caller->sole, (struct span){data, length}, 0);
    pthread_mutex_unlock(&caller->lock);
    return reply->error;
}

/* ---- requests ---- */

__attribute__((noinline)) static int control_submit(struct leat_caller *caller,
                                                    struct caller_session *session, uint32_t flag)
{
    if (flag == LEAT_REQUEST_WAKE) {
        caller->is_woken = true;
        if (caller->is_sleeping)
            system_signal(caller->sleeper_wake);
        else
            watch_arm(caller);
        return LEAT_OK;
    }
    if (!caller->has_many || !session ||
        (flag != LEAT_REQUEST_CLOSE && flag != LEAT_REQUEST_PAUSE && flag != LEAT_REQUEST_CONTINUE))
        return LEAT_EINVAL;
    session->is_paused = flag == LEAT_REQUEST_PAUSE && session->state != CALLER_CLOSING;
    session->widen_bytes = session->is_paused ? INT64_MAX : session->taken_bytes + 1;
    if (session->is_paused)
        return LEAT_OK;
    session_widen(session, session->taken_bytes);
    if (flag == LEAT_REQUEST_CLOSE)
        session_close(session);
    caller_stir(caller);
    return LEAT_OK;
}

/* Returns 0, or why the request names no session although it must. */
static inline int request_session(const struct leat_caller *caller,
                                  const struct leat_request *request,
                                  struct caller_session **ret_session)
{
    int64_t handle = caller->has_many && request->size >= sizeof(struct leat_session_request)
                         ? ((const struct leat_session_request *)request)->handle
                         : 0;
    *ret_session = handle > 0 ? caller_find(caller, handle) : caller->sole;
    return *ret_session || handle == 0                                  ? LEAT_OK
           : handle > 0 && handle / CALLER_SLOTS <= caller->last_serial ? LEAT_ENOSESSION
                                                                        : LEAT_EINVAL;
}

static inline int64_t submit(struct leat_caller *caller, const struct leat_request *request,
                             struct leat_reply *reply)
{
    const struct span value = {request->data, request->length};
    struct caller_session *session;
    int rc = request_session(caller, request, &session);
    if (rc == LEAT_OK && request->flags == 0 && !reply)
        return offer(caller, session, value, request->deadline_ns);
    if (rc == LEAT_OK && request->flags == 0)
        return (*reply = call_and_wait(caller, session, value, request->deadline_ns)).error;
    if (rc == LEAT_OK && request->flags == LEAT_REQUEST_QUERY && request->deadline_ns == 0)
        return query_submit(caller, session, value, reply);
    if (rc == LEAT_OK)
        rc = reply || request->length > 0 || request->deadline_ns != 0
                 ? LEAT_EINVAL
                 : control_submit(caller, session, request->flags);
    if (reply)
        *reply = caller_reply_of_error(caller, rc, 0);
    return rc;
}

__attribute__((flatten)) int64_t leat_caller_submit(struct leat_caller *caller,
                                                    const struct leat_request *request,
                                                    struct leat_reply *reply)
{
    bool is_valid = request && request->size >= sizeof(*request);
    if (is_valid && caller_lock(caller)) {
        int64_t rc = submit(caller, request, reply);
        pthread_mutex_unlock(&caller->lock);
        return rc;
    }
    int rc = is_valid ? LEAT_EFORK : LEAT_EINVAL;
    if (reply) {
        *reply = caller_reply_of_error(caller, rc, 0);
        reply->kind =
            is_valid && request->flags == LEAT_REQUEST_QUERY ? LEAT_REPLY_QUERY : LEAT_REPLY_CALL;
    }
    return rc;
}
