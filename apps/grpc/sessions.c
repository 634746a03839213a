/* SPDX-License-Identifier: Apache-2.0
 *
 * The sessions that the gateway carries: one for each stream of the method Session, and those of
 * unary calls. A session that is closing outlives its owner, so that its CLOSE reaches the log.
 */
#include <stdlib.h>

#include "grpc.h"

#define ATTACH_MS 500u /* of waiting for room, after which another gateway is a better choice */

#define OWN_CALLS 16u /* that a session may have without a reply, whatever its login has */

static struct session *sessions;

static void session_free(struct session *session)
{
    struct share *share = session->share;
    uint32_t waiting = (uint32_t)(session->sent - session->answered);
    LEAT_ASSERT(waiting <= share->waiting);
    share->waiting -= waiting;
    share->dropped = (uint32_t)lesser((uint64_t)share->dropped + waiting, INT32_MAX);
    share->drop_count += waiting > 0;
    DL_DELETE(sessions, session);
    grpc.counters.sessions--;
    session->target->users--;
    free(session);
}

static void on_opened(void *owner, uint64_t id, uint64_t last_number)
{
    struct session *session = owner;
    session->id = id;
    session->sent = session->answered = last_number;
    session->is_open = true;
    if (session->handlers)
        session->handlers->opened(session->owner, id, last_number);
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    struct session *session = owner;
    if (number > session->answered) { /* else it is from before a resume */
        session->answered = number;
        session->share->waiting--;
    }
    if (number == session->first_after_drop && session->drop_count == session->share->drop_count)
        session->share->dropped = 0;
    if (session->handlers)
        session->handlers->reply(session->owner, number, offset, error, value);
}

static void on_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    const struct session *session = owner;
    if (session->handlers && session->handlers->event)
        session->handlers->event(session->owner, offset, key, value);
}

/* The owner forgets the session. */
static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    struct session *session = owner;
    if (session->handlers)
        session->handlers->ended(session->owner, error, is_resumable, why ? why : "");
    session_free(session);
}

/* Which option refuses another session, or NULL. One that is being resumed gives its place up. */
static const char *limit_reached(const struct stream *stream, uint64_t resumed)
{
    const struct session *session;
    uint64_t all = 0, own = 0;
    DL_FOREACH (sessions, session) {
        bool is_own = session->identity.version == stream->identity.version;
        if (is_own && resumed != 0 && session->id == resumed && session->target == stream->target)
            continue;
        all++;
        own += is_own;
    }
    if (stream->identity.is_user && own >= grpc.options.user_sessions_max)
        return "this login has as many sessions as the gateway's --user-sessions allows";
    return all >= grpc.options.sessions_max
               ? "the gateway has as many sessions as its --max-sessions allows"
               : NULL;
}

struct session *session_open(struct stream *stream, struct proxy_request request,
                             const struct proxy_handlers *handlers, void *owner)
{
    struct target *target = stream->target;
    const char *limit = limit_reached(stream, request.session);
    struct session *session = limit ? NULL : malloc(sizeof(*session));
    if (!session) {
        stream_refuse(stream, limit ? LEAT_ESESSIONS : LEAT_ENOMEM, limit);
        return NULL;
    }
    *session = (struct session){.target = target,
                                .handlers = handlers,
                                .owner = owner,
                                .identity = stream->identity,
                                .share = &target->shares[login_share(stream)]};
    request.user = gateway_identity_uid(&stream->identity);
    int rc = proxy_attach(target->handle, &request, session, &session->carried);
    if (rc != LEAT_OK) {
        free(session);
        stream->attach_ms = stream->attach_ms ? stream->attach_ms : now_ms();
        if (rc == LEAT_EAGAIN && now_ms() - stream->attach_ms < ATTACH_MS)
            stream_park(stream, &target->starved);
        else
            stream_refuse(stream, rc, NULL);
        return NULL;
    }
    DL_APPEND(sessions, session);
    grpc.counters.sessions++;
    target->users++;
    target->is_due = true;
    return session;
}

int session_call(struct session *session, uint64_t number, struct span data, uint64_t deadline_ns)
{
    struct share *share = session->share;
    bool is_next = number == session->sent + 1;
    if (is_next && session->sent - session->answered >= OWN_CALLS &&
        share->waiting + share->dropped >= grpc.options.user_calls_max) {
        proxy_heard(session->carried);
        return LEAT_EAGAIN;
    }
    int rc = proxy_call(session->carried, number, data, deadline_ns);
    if (rc != LEAT_OK || !is_next)
        return rc;
    session->sent = number;
    share->waiting++;
    if (session->drop_count != share->drop_count) {
        session->drop_count = share->drop_count;
        session->first_after_drop = number;
    }
    return LEAT_OK;
}

void session_hear(struct session *session)
{
    proxy_heard(session->carried);
    session->target->is_due = true;
}

void session_close(struct session *session)
{
    if (!session->is_closing)
        proxy_end(session->carried);
    session->is_closing = session->target->is_due = true;
}

void session_leave(struct session *session)
{
    session->target->is_due = true;
    if (session->is_closing) {
        session->handlers = NULL;
        session->abandoned_ms = now_ms();
        proxy_pause(session->carried, false);
    } else {
        proxy_detach(session->carried);
        session_free(session);
    }
}

void sessions_tick(void)
{
    struct session *session, *next;
    DL_FOREACH_SAFE (sessions, session, next) {
        if (!session->handlers && now_ms() - session->abandoned_ms >= grpc.timeout_ms) {
            proxy_detach(session->carried);
            session_free(session);
        }
    }
}

/* ---- the proxy as a target ---- */

static int target_open(struct target *target)
{
    static const struct proxy_handlers handlers = {on_opened, on_reply, on_event, on_ended, NULL};
    struct proxy *proxy;
    int rc = proxy_open(gateway_socket(), target->name, &handlers, &proxy, target->why,
                        sizeof(target->why));
    if (rc != LEAT_OK)
        return rc;
    target->handle = proxy;
    target->descriptor = proxy_descriptor(proxy);
    if (proxy_command_log(proxy) == target->log)
        return LEAT_OK;
    (void)snprintf(target->why, sizeof(target->why), "the service has just been created again");
    return LEAT_EAGAIN; /* the rights were checked on the old one */
}

static void target_release(void *handle)
{
    proxy_close(handle);
}

static uint64_t target_step(struct target *target)
{
    uint64_t wait_ns = proxy_step(target->handle);
    replies_send();
    target->error = proxy_error(target->handle);
    if (target->error == LEAT_EROLLBACK) { /* the next request opens a new proxy */
        target->error = LEAT_EAGAIN;
        (void)snprintf(target->why, sizeof(target->why),
                       "the service's commands have a new history");
    }
    return wait_ns;
}

static void target_lose(struct target *target, int error, const char *why)
{
    struct session *session, *next;
    DL_FOREACH_SAFE (sessions, session, next) {
        if (session->target == target) {
            proxy_detach(session->carried);
            on_ended(session, error, error != LEAT_ENOLOG, why);
        }
    }
}

const struct target_kind session_target = {target_open, target_release, target_step, target_lose};
