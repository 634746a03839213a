/* SPDX-License-Identifier: Apache-2.0
 *
 * Adds a session to a caller. Tests: tests/service_sim, tests/apps/grpc/test_many_sessions.py.
 */
#include "caller/caller_private.h"
#include "machine/sessions.h"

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
    uint64_t timeout_ns =
        options->session_timeout_ns != 0 ? options->session_timeout_ns : caller->session_timeout_ns;
    const struct proxy_request request = {.wants_events = caller->wants_events,
                                          .label = {label, strlen(label)},
                                          .timeout_ns =
                                              greater(timeout_ns, caller->least_session_timeout_ns),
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
