/* SPDX-License-Identifier: Apache-2.0
 *
 * The sessions that the gateway carries: those of the methods Session and Sessions, and those of
 * unary calls. A session that is closing outlives its owner, so that its CLOSE reaches the log.
 */
#include <stdlib.h>

#include "grpc.h"

#define ATTACH_MS 500u /* of waiting for room, after which another gateway is a better choice */

#define OWN_CALLS 16u /* that a session may have without a reply, whatever its login has */

#define LABEL_BYTES_MAX 255u
#define TIMEOUT_MAX_NS  (3600 * SECOND)

#define COPIES_MAX 2u /* of a session, which a further resume may replace */

static struct session *sessions;

/* Of the login's sessions. Those without a login are counted too, but have no limit. */
static uint32_t *count_of(const struct gateway_identity *identity)
{
    static uint32_t counts[SHARES / 2 + 1];
    return &counts[identity->is_user ? identity->slot % (SHARES / 2) : SHARES / 2];
}

static void session_free(struct session *session)
{
    struct share *share = session->share;
    uint32_t waiting = (uint32_t)(session->sent - session->answered);
    LEAT_ASSERT(waiting <= share->waiting);
    share->waiting -= waiting;
    share->dropped = (uint32_t)lesser((uint64_t)share->dropped + waiting, INT32_MAX);
    share->drop_count += waiting > 0;
    DL_DELETE(sessions, session);
    LEAT_ASSERT(*count_of(&session->identity) > 0);
    --*count_of(&session->identity);
    grpc.counters.sessions--;
    session->target->users--;
    explicit_bzero(&session->token, sizeof(session->token));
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

/* The call has left the service's queue, whether or not its caller reads the reply. */
static void on_passed(void *owner, uint64_t number)
{
    struct session *session = owner;
    struct share *share = session->share;
    if (number <= session->answered || number > session->sent)
        return; /* it is from before a resume, or has passed already */
    share->waiting -= (uint32_t)(number - session->answered);
    if (session->answered < session->first_after_drop && session->first_after_drop <= number &&
        session->drop_count == share->drop_count)
        share->dropped = 0;
    session->answered = number;
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    struct session *session = owner;
    on_passed(session, number);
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

/* The stream that has had a session may be dead without the gateway's knowing, and so may one that
 * has begun to resume it. A resume takes their place. */
static bool has_place(const struct target *target, const struct gateway_identity *identity,
                      uint64_t resumed)
{
    const struct session *session;
    unsigned copies = 0;
    DL_FOREACH (sessions, session) {
        copies += session->id == resumed && session->target == target &&
                  session->identity.version == identity->version &&
                  session->identity.uid == identity->uid;
    }
    return copies > 0 && copies <= COPIES_MAX;
}

/* Which option refuses another session, or NULL. */
static const char *limit_reached(const struct target *target,
                                 const struct gateway_identity *identity, uint64_t resumed)
{
    const char *why = NULL;
    if (identity->is_user && *count_of(identity) >= grpc.options.user_sessions_max)
        why = "this login has as many sessions as the gateway's --user-sessions allows";
    else if (grpc.counters.sessions >= grpc.options.sessions_max)
        why = "the gateway has as many sessions as its --max-sessions allows";
    return why && resumed != 0 && has_place(target, identity, resumed) ? NULL : why;
}

const char *open_problem(const Leat__V1__Open *open)
{
    if (strlen(open->label) > LABEL_BYTES_MAX)
        return "the label has more than 255 bytes";
    if (open->timeout_ns != 0 && (open->timeout_ns < SECOND || open->timeout_ns > TIMEOUT_MAX_NS))
        return "timeout_ns must be 0, or from 1 s to 1 h";
    return NULL;
}

struct proxy_request open_take(struct stream *stream, const Leat__V1__Open *open)
{
    uint64_t timeout_ns = open->timeout_ns ? open->timeout_ns : SESSION_TIMEOUT_NS;
    stream->silence_ms = greater(stream->silence_ms, timeout_ns / 2 / MILLISECOND);
    return (struct proxy_request){.wants_events = open->events,
                                  .label = {open->label, strlen(open->label)},
                                  .timeout_ns = timeout_ns,
                                  .session = open->session,
                                  .position = open->position};
}

int session_start(const struct stream *stream, const struct gateway_identity *identity,
                  struct proxy_request request, const struct proxy_handlers *handlers, void *owner,
                  struct session **ret_session, const char **ret_why)
{
    struct target *target = stream->target;
    LEAT_ASSERT(gateway_identity_is_valid(identity));
    *ret_why = limit_reached(target, identity, request.session);
    struct session *session = *ret_why ? NULL : malloc(sizeof(*session));
    if (!session)
        return *ret_why ? LEAT_ESESSIONS : LEAT_ENOMEM;
    *session = (struct session){.target = target,
                                .handlers = handlers,
                                .owner = owner,
                                .identity = *identity,
                                .id = request.session,
                                .share = &target->shares[login_share(stream->client, identity)]};
    if (request.session != 0 || !identity->is_user ||
        !gateway_token_draw(identity, &session->token))
        session->token.id = 0;
    request.user = gateway_identity_uid(identity);
    request.new_id = session->token.id;
    int rc = proxy_attach(target->handle, &request, session, &session->carried);
    if (rc != LEAT_OK) {
        free(session);
        return rc;
    }
    DL_APPEND(sessions, session);
    ++*count_of(identity);
    grpc.counters.sessions++;
    target->users++;
    target->is_due = true;
    *ret_session = session;
    return LEAT_OK;
}

struct session *session_open(struct stream *stream, struct proxy_request request,
                             const struct proxy_handlers *handlers, void *owner)
{
    struct session *session;
    const char *why;
    int rc = session_start(stream, &stream->identity, request, handlers, owner, &session, &why);
    if (rc == LEAT_OK)
        return session;
    stream->attach_ms = stream->attach_ms ? stream->attach_ms : now_ms();
    if (rc == LEAT_EAGAIN && now_ms() - stream->attach_ms < ATTACH_MS)
        stream_park(stream, &stream->target->starved);
    else
        stream_refuse(stream, rc, why);
    return NULL;
}

Leat__V1__Opened session_opened(const struct session *session, char token[TOKEN_TEXT_BYTES])
{
    Leat__V1__Opened opened = LEAT__V1__OPENED__INIT;
    opened.session = session->id;
    opened.last_number = session->sent;
    if (session->token.id != 0) {
        LEAT_ASSERT(session->token.id == session->id);
        token_format(&session->token, token);
        opened.token = token;
    }
    return opened;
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

void session_explain(const struct session *session, int error, uint64_t number, size_t bytes,
                     char *why)
{
    if (error == LEAT_EINVAL)
        (void)snprintf(why, WHY_BYTES, "call %llu leaves a gap after call %llu",
                       (unsigned long long)number, (unsigned long long)session->sent);
    else if (error == LEAT_ETOOBIG)
        (void)snprintf(why, WHY_BYTES,
                       "call %llu has %zu bytes, which is more than the service takes",
                       (unsigned long long)number, bytes);
    else
        (void)snprintf(why, WHY_BYTES, "%s", leat_error_text(error));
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
        proxy_widen(session->carried, UINT64_MAX);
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
    static const struct proxy_handlers handlers = {on_opened, on_reply, on_event, on_ended,
                                                   on_passed};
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
