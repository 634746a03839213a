/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's life, and its deadlines. It has a slot until it is closed, and is freed when the
 * program takes its LEAT_REPLY_CLOSED. A caller's only session has no such reply, and stays.
 * Tests: tests/service_sim, tests/apps/service/test_service_sessions.py.
 */
#include <stdio.h>

#include "caller/caller_private.h"
#include "machine/sessions.h"

#define REVIEW_NS (100 * MILLISECOND) /* of a late call whose reply may be on its way */

/* ---- ending ---- */

static void slot_free(struct caller_session *session)
{
    struct leat_caller *caller = session->caller;
    uint32_t slot = (uint32_t)(session->handle % CALLER_SLOTS);
    assert(caller->slots[slot] == session);
    caller->slots[slot] = NULL;
    caller->free_slot = (uint32_t)lesser(caller->free_slot, slot);
    while (caller->slot_end > 0 && !caller->slots[caller->slot_end - 1])
        caller->slot_end--;
}

void session_free(struct caller_session *session)
{
    free(session->deadlines_ns);
    free(session);
}

/* Its carrier has forgotten it, or is not used any more. */
static void session_finish(struct caller_session *session, int error, const char *why)
{
    struct leat_caller *caller = session->caller;
    caller_move(&session->state, CALLER_CLOSED);
    session->error = error;
    session->widen_bytes = INT64_MAX;
    slot_free(session);
    if (!caller_has_ended(caller) && (session->is_awaited || !caller->has_many))
        snprintf(caller->why, sizeof(caller->why), "%s", why);
    while (session->ended < session->sent)
        session_end_call(session, LEAT_ENOSESSION, why);
    if (caller->has_many) {
        caller_post(caller,
                    (struct queued_reply){
                        .session = session, .kind = LEAT_REPLY_CLOSED, .error = (int16_t)error},
                    (struct span){why, strlen(why)});
    } else {
        caller->error = error != LEAT_OK ? error : LEAT_ENOSESSION;
        queries_end(caller, LEAT_ENOSESSION, why);
    }
}

void session_take_ended(void *owner, int error, bool is_resumable, const char *why)
{
    struct caller_session *session = owner;
    char text[WHY_BYTES];
    (void)is_resumable;
    snprintf(text, sizeof(text), "the session %s: %.280s",
             session->id != 0 ? "has ended" : "was not opened", why);
    session_finish(session,
                   error < 0 || (error == LEAT_OK && session->state == CALLER_CLOSING)
                       ? error
                       : LEAT_ENOSESSION,
                   text);
}

static void session_leave(struct caller_session *session)
{
    if (session->caller->remote)
        remote_leave(session->remote);
    else
        local_leave(session->local);
    caller_hold(session->caller);
}

void caller_end(struct leat_caller *caller, int error, const char *why)
{
    if (caller_has_ended(caller))
        return;
    caller->error = error;
    snprintf(caller->why, sizeof(caller->why), "the %s has ended: %.280s",
             caller->has_many ? "caller" : "session", why);
    while (caller->slot_end > 0) {
        struct caller_session *session = caller->slots[caller->slot_end - 1];
        session_leave(session);
        session_finish(session, error, caller->why);
    }
    queries_end(caller, LEAT_ENOSESSION, caller->why);
}

void session_close(struct caller_session *session)
{
    struct leat_caller *caller = session->caller;
    if (session->state == CALLER_OPENING) {
        session_leave(session);
        session_finish(session, LEAT_OK, "the caller has closed the session before it was open");
    } else if (session->state == CALLER_OPEN) {
        caller_move(&session->state, CALLER_CLOSING);
        session->changed_ns = system_now_ns();
        caller->deadline_ns =
            lesser(caller->deadline_ns, time_after(session->changed_ns, caller->timeout_ns));
        if (caller->remote)
            remote_end(session->remote);
        else
            proxy_end(session->local);
    }
}

/* ---- deadlines ---- */

/* Many opens at once take turns at the gateway's password check, so each gives the others time. */
static uint64_t session_deadline_ns(const struct caller_session *session)
{
    const struct leat_caller *caller = session->caller;
    if (session->ended < session->sent)
        return session->deadlines_ns[(session->ended + 1) & session->deadline_mask];
    if (session->state == CALLER_OPEN)
        return UINT64_MAX;
    return time_after(
        greater(session->changed_ns, session->state == CALLER_OPENING ? caller->opened_ns : 0),
        caller->timeout_ns);
}

static void session_time_out(struct caller_session *session, bool has_gateway)
{
    const struct leat_caller *caller = session->caller;
    char why[WHY_BYTES];
    if (has_gateway)
        snprintf(why, sizeof(why),
                 "no process of the service '%.200s' has answered: see 'leat service info'",
                 caller->store.name);
    else
        snprintf(why, sizeof(why), "no gateway has %s the session: %s",
                 session->id != 0 ? "closed" : "opened", remote_why(caller->remote));
    session_leave(session);
    session_finish(session, has_gateway ? LEAT_EDEADLINE : LEAT_ENONODE, why);
}

/* Returns its next deadline. A reply that the program was too slow to take is not late. */
static uint64_t session_keep_deadlines(struct caller_session *session, uint64_t now_ns)
{
    const struct leat_caller *caller = session->caller;
    if (session->taken_bytes >= session->widen_bytes)
        session_widen(session, session->taken_bytes);
    if (session->posted_bytes >= session->window)
        return UINT64_MAX;
    if (session_deadline_ns(session) >= now_ns || session->excused_ns >= now_ns)
        return greater(session_deadline_ns(session), session->excused_ns);
    if (!caller->remote && local_has_backlog(session->local, now_ns))
        return now_ns + REVIEW_NS;
    bool has_gateway = !caller->remote || remote_has_gateway(session->remote);
    while (session->ended < session->sent && session_deadline_ns(session) < now_ns)
        session_end_call(session, LEAT_EDEADLINE,
                         has_gateway ? "no reply came in time: see 'leat service info'"
                                     : "no reply came in time: no gateway has the session");
    if (session_deadline_ns(session) >= now_ns)
        return session_deadline_ns(session);
    session_time_out(session, has_gateway);
    return UINT64_MAX;
}

void sessions_keep_deadlines(struct leat_caller *caller, uint64_t now_ns)
{
    uint64_t first_ns = UINT64_MAX;
    for (uint32_t slot = 0; slot < caller->slot_end; slot++) {
        if (caller->slots[slot])
            first_ns = lesser(first_ns, session_keep_deadlines(caller->slots[slot], now_ns));
    }
    caller->deadline_ns = first_ns;
}

/* ---- opening ---- */

void session_take_opened(void *owner, uint64_t id, uint64_t last_number)
{
    struct caller_session *session = owner;
    struct leat_caller *caller = session->caller;
    assert(last_number == 0 && id != 0);
    caller_move(&session->state, CALLER_OPEN);
    session->id = id;
    caller->opened_ns = system_now_ns();
    if (!session->is_awaited)
        caller_post(
            caller,
            (struct queued_reply){.session = session, .kind = LEAT_REPLY_OPENED, .number = id},
            (struct span){0});
}

static int check_options(struct leat_caller *caller, const struct leat_session_options *options)
{
    uint64_t timeout_ns = options->session_timeout_ns;
    if (timeout_ns != 0 &&
        (timeout_ns < SESSION_TIMEOUT_MIN_NS || timeout_ns > SESSION_TIMEOUT_MAX_NS))
        return store_explain(&caller->store, LEAT_EINVAL,
                             "the session's timeout is %g s, expected 1 s to 1 h",
                             (double)timeout_ns / SECOND);
    if (options->label && strlen(options->label) > SESSION_LABEL_BYTES)
        return store_explain(&caller->store, LEAT_EINVAL, "the label has more than %u bytes",
                             SESSION_LABEL_BYTES);
    if (!caller->remote && (options->user || options->password))
        return store_explain(&caller->store, LEAT_EINVAL, "a login and TLS need gateways");
    while (caller->free_slot < caller->slot_end && caller->slots[caller->free_slot])
        caller->free_slot++;
    return caller->free_slot < CALLER_SLOTS
               ? LEAT_OK
               : store_explain(&caller->store, LEAT_ESESSIONS, "a caller has at most %u sessions",
                               CALLER_SLOTS);
}

static int session_attach(struct caller_session *session,
                          const struct leat_session_options *options)
{
    struct leat_caller *caller = session->caller;
    const char *label = options->label ? options->label : "";
    const struct proxy_request request = {.wants_events = caller->wants_events,
                                          .label = {label, strlen(label)},
                                          .timeout_ns = options->session_timeout_ns != 0
                                                            ? options->session_timeout_ns
                                                            : caller->session_timeout_ns,
                                          .window = (uint64_t)session->window};
    char why[REMOTE_WHY_BYTES];
    if (!caller->remote)
        return proxy_attach(caller->proxy, &request, session, &session->local);
    int rc = remote_add(caller->remote, &request, options->user, options->password, session,
                        &session->remote, why);
    return rc != LEAT_OK ? store_explain(&caller->store, rc, "%s", why) : LEAT_OK;
}

/* A caller's only session never allocates for a call. One of many grows its table as it needs. */
static int session_begin(struct leat_caller *caller, const struct leat_session_options *options,
                         struct caller_session **ret_session)
{
    const uint32_t mask = caller->has_many ? 3 : caller->queries.deadline_mask;
    int rc = caller_has_ended(caller) ? LEAT_ENOSESSION : check_options(caller, options);
    if (rc != LEAT_OK)
        return rc;
    struct caller_session *session = malloc(sizeof(*session));
    if (!session)
        return LEAT_ENOMEM;
    *session =
        (struct caller_session){.caller = caller,
                                .handle = ++caller->last_serial * CALLER_SLOTS + caller->free_slot,
                                .context = options->context,
                                .deadline_mask = mask,
                                .deadlines_ns = calloc(mask + 1, sizeof(uint64_t)),
                                .window = caller->window_bytes,
                                .widen_bytes = caller->window_bytes / 4,
                                .changed_ns = system_now_ns()};
    rc = session->deadlines_ns ? session_attach(session, options) : LEAT_ENOMEM;
    if (rc != LEAT_OK) {
        free(session->deadlines_ns);
        free(session);
        return rc;
    }
    caller->slots[caller->free_slot] = *ret_session = session;
    caller->slot_end = (uint32_t)greater(caller->slot_end, caller->free_slot + 1);
    caller->deadline_ns = lesser(caller->deadline_ns, session_deadline_ns(session));
    return LEAT_OK;
}

static bool awaited_is_answered(const struct leat_caller *caller)
{
    return caller->awaited->state != CALLER_OPENING;
}

int session_add(struct leat_caller *caller, const struct leat_session_options *options, bool waits,
                struct caller_session **ret_session)
{
    uint64_t until_ns = time_after(system_now_ns(), caller->timeout_ns);
    caller->store.why[0] = 0;
    int rc = session_begin(caller, options, ret_session);
    while (rc == LEAT_EAGAIN && waits && system_now_ns() < until_ns) {
        caller_await(caller, caller_has_ended, MILLISECOND);
        rc = session_begin(caller, options, ret_session);
    }
    if (rc != LEAT_OK || !waits)
        return rc;
    struct caller_session *session = caller->awaited = *ret_session;
    session->is_awaited = true;
    while (!awaited_is_answered(caller))
        caller_await(caller, awaited_is_answered, UINT64_MAX);
    caller->awaited = NULL;
    if (session->id == 0)
        return store_explain(&caller->store, session->error, "%s", caller->why);
    session->is_awaited = false;
    return LEAT_OK;
}

static int64_t add_locked(struct leat_caller *caller, const struct leat_session_options *options,
                          struct leat_reply *reply)
{
    struct caller_session *session = NULL;
    if (!options || options->size < sizeof(*options) || !caller->has_many ||
        (reply && caller->is_sleeping))
        return store_explain(&caller->store, LEAT_EINVAL,
                             "invalid argument, a caller without LEAT_CALLER_SESSIONS, or another "
                             "thread waits");
    int rc = session_add(caller, options, reply != NULL, &session);
    if (rc == LEAT_EAGAIN)
        caller_make_room(caller);
    else if (reply)
        watch_arm(caller);
    else if (rc == LEAT_OK)
        caller_stir(caller);
    if (rc == LEAT_OK && reply)
        *reply = (struct leat_reply){
            .kind = LEAT_REPLY_OPENED, .number = session->id, .offset = UINT64_MAX, .data = ""};
    return rc == LEAT_OK ? session->handle : rc;
}

int64_t leat_caller_add(struct leat_caller *caller, const struct leat_session_options *options,
                        struct leat_reply *reply)
{
    bool is_locked = caller_lock(caller);
    int64_t rc = is_locked ? add_locked(caller, options, reply) : LEAT_EFORK;
    if (rc < 0 && reply) {
        *reply = caller_reply_of_error(caller, (int)rc, 0);
        reply->kind = LEAT_REPLY_CLOSED;
        if (rc != LEAT_EFORK && !caller_has_ended(caller))
            reply->data = store_why(&caller->store, (int)rc);
        reply->length = strlen(reply->data);
    }
    if (is_locked)
        pthread_mutex_unlock(&caller->lock);
    return rc;
}
