/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's life, and its deadlines. It has a slot until it is closed, and is freed when the
 * program takes its LEAT_REPLY_CLOSED. A caller's only session has no such reply, and stays.
 * Tests: tests/service_sim, tests/apps/service/test_service_sessions.py.
 */
#include <stdio.h>

#include "caller/caller_private.h"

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
            remote_end(session->remote, true);
        else
            proxy_end(session->local);
    }
}

/* ---- deadlines ---- */

/* Many opens at once take turns at the gateway's password check, so each gives the others time. */
uint64_t session_deadline_ns(const struct caller_session *session)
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
                 "no process of the service '%.200s' has answered%s: see 'leat service info'",
                 caller->store.name,
                 caller->remote && session->id == 0 ? ", or the gateway still checks passwords"
                                                    : "");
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
