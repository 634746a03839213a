/* SPDX-License-Identifier: Apache-2.0
 *
 * See remote.h. While the program's thread sleeps on the connections, no other thread reads or
 * replaces them. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "caller/remote.h"

#include <sched.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "remote/queries.h"
#include "remote/session.h"

#define BURST           32u /* calls or queries that leave one by one */
#define REACH_NS        (5 * SECOND)
#define RESOLVE_NS      SECOND
#define SLEEP_MAX_NS    (100 * MILLISECOND)
#define PATIENCE_SHARE  8 /* of the session's timeout, for which a gateway may be silent */
#define PATIENCE_MIN_NS (200 * MILLISECOND)
#define PATIENCE_MAX_NS (2 * SECOND)

struct caller_remote {
    struct gateways gateways;
    struct remote_session session;
    struct remote_queries queries;
    pid_t pid;
    uint64_t resolved_ns;
};

/* ---- replies ---- */

/* A call that has timed out has ended already. */
static void take_reply(void *owner, uint64_t number, int error, uint64_t offset, struct span value)
{
    struct leat_caller *caller = owner;
    if (number > caller->calls.ended && !caller->has_lost_reply)
        caller_end_call(caller, error, offset, value);
}

static void take_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    struct leat_caller *caller = owner;
    if (!caller_has_ended(caller) && !caller->has_lost_reply)
        caller_post(caller, (struct queued_reply){.kind = LEAT_REPLY_EVENT, .offset = offset}, key,
                    value);
}

static void take_answer(void *owner, int error, struct span value)
{
    query_end(owner, error, value);
}

static void follow_session(struct leat_caller *caller)
{
    const struct remote_session *session = &caller->remote->session;
    struct calls *calls = &caller->calls;
    if (session->id != 0 && calls->state == CALLER_OPENING) {
        caller_move(&calls->state, CALLER_OPEN);
        calls->session = session->id;
        calls->format = SERVICE_FORMAT;
    }
    if (session->has_ended)
        caller_end(caller, session->error < 0 ? session->error : LEAT_ENOSESSION, session->why);
    int connection = session->is_open ? LEAT_OK : LEAT_ENONODE;
    const struct queued_reply head = {
        .kind = LEAT_REPLY_CONNECTION, .error = connection, .offset = UINT64_MAX};
    if (!caller->wants_events || calls->state != CALLER_OPEN || connection == caller->connection)
        return;
    caller_post(caller, head, (struct span){0}, (struct span){0});
    caller->connection = connection;
}

/* ---- the connections ---- */

/* A child must not touch its parent's connections. */
static bool is_forked(struct leat_caller *caller)
{
    bool is_child = caller->remote->pid != getpid();
    if (is_child)
        caller_end(caller, LEAT_EFORK, leat_error_text(LEAT_EFORK));
    return is_child;
}

static void pump_session(struct leat_caller *caller, uint64_t now_ns)
{
    struct remote_session *session = &caller->remote->session;
    const char *late = session->is_open ? "no reply came in time: see 'leat service info'"
                                        : "no reply came in time: no gateway has the session";
    session->wants_close |= caller_has_ended(caller);
    /* Unread replies and events wait at the gateway, and are not late. */
    bool may_read = caller_has_room(caller) || !session->is_open || session->wants_close ||
                    session->link.error != LEAT_OK;
    if (may_read)
        remote_session_receive(session, now_ns);
    remote_session_send(session, now_ns);
    follow_session(caller);
    while (may_read && !session->link.has_more && caller_deadline_ns(caller) < now_ns)
        caller_end_call(caller, LEAT_EDEADLINE, UINT64_MAX, (struct span){late, strlen(late)});
}

static void pump(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_remote *remote = caller->remote;
    if (is_forked(caller))
        return;
    caller->pumped = caller->calls.sent;
    if (!caller->has_no_session)
        pump_session(caller, now_ns);
    if (!caller_has_ended(caller) && caller_has_room(caller)) {
        remote_queries_receive(&remote->queries, now_ns);
        remote_queries_send(&remote->queries);
    }
    if (caller->has_lost_reply)
        caller_end(caller, LEAT_ENOMEM, leat_error_text(LEAT_ENOMEM));
}

/* False: a signal has ended the sleep. */
static bool sleep_until(struct leat_caller *caller, uint64_t now_ns, uint64_t until_ns)
{
    const struct caller_remote *remote = caller->remote;
    struct pollfd waits[] = {{caller->sleeper_wake, POLLIN, 0}, {.fd = -1}, {.fd = -1}};
    eventfd_t count;
    until_ns = lesser(lesser(until_ns, now_ns + SLEEP_MAX_NS),
                      time_after(caller_deadline_ns(caller), MILLISECOND));
    if (!caller->has_no_session)
        until_ns = lesser(until_ns, remote_session_wait(&remote->session, &waits[1]));
    if (!caller_has_ended(caller))
        until_ns = lesser(until_ns, remote_queries_wait(&remote->queries, &waits[2]));
    const struct timespec timeout = {0, (long)(greater(until_ns, now_ns) - now_ns)};
    caller->is_sleeping = true;
    pthread_mutex_unlock(&caller->lock);
    int ready = until_ns > now_ns ? ppoll(waits, 3, &timeout, NULL) : sched_yield();
    if (waits[0].revents != 0)
        (void)eventfd_read(caller->sleeper_wake, &count);
    pthread_mutex_lock(&caller->lock);
    caller->is_sleeping = false;
    return ready >= 0;
}

void remote_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns)
{
    uint64_t now_ns = system_now_ns(), until_ns = now_ns + lesser(timeout_ns, UINT64_MAX - now_ns);
    uint64_t spun_ns = time_after(now_ns, caller->spin_ns);
    for (bool goes_on = true; goes_on; now_ns = system_now_ns()) {
        pump(caller, now_ns);
        if (is_done(caller) || now_ns >= until_ns || caller->calls.error == LEAT_EFORK)
            return;
        goes_on = sleep_until(caller, now_ns, now_ns < spun_ns ? now_ns : until_ns);
    }
}

/* A gateway's name may have another address by now. No session is kept alive meanwhile. */
static void resolve_again(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_remote *remote = caller->remote;
    const struct uplink *link =
        caller->has_no_session ? &remote->queries.link : &remote->session.link;
    struct endpoints endpoints;
    char why[REMOTE_WHY_BYTES];
    if (caller_has_ended(caller) || uplink_is_up(link) ||
        link->failures < remote->gateways.endpoints.count || link->retry_ns < remote->resolved_ns ||
        now_ns < remote->resolved_ns + RESOLVE_NS)
        return;
    pthread_mutex_unlock(&caller->lock);
    bool is_resolved = gateways_resolve(&remote->gateways, &endpoints, why);
    pthread_mutex_lock(&caller->lock);
    remote->resolved_ns = now_ns;
    if (is_resolved)
        remote->gateways.endpoints = endpoints;
}

bool remote_keep(struct leat_caller *caller)
{
    const struct caller_remote *remote = caller->remote;
    resolve_again(caller, system_now_ns());
    caller->polls_soon &= caller->calls.sent == caller->pumped;
    if (!caller->is_sleeping)
        pump(caller, system_now_ns());
    else if (remote_session_unsent_bytes(&remote->session) > 0 || remote->queries.unstarted)
        system_signal(caller->sleeper_wake);
    return !caller->is_sleeping && caller_has_room(caller) &&
           (remote->session.link.has_more || remote->session.link.transport.is_blocked);
}

/* ---- offers ---- */

/* After a send from outside a pump. */
static void hand_to_sleeper(struct leat_caller *caller, const struct uplink *link)
{
    if (caller->is_sleeping && (!uplink_is_up(link) || link->transport.is_blocked))
        system_signal(caller->sleeper_wake);
}

/* A program may only repeat its offer. */
static int refuse(struct leat_caller *caller, int error)
{
    if (error == LEAT_EAGAIN && !caller->is_sleeping)
        pump(caller, system_now_ns());
    return error;
}

/* A call waits only behind others, whose replies the program is going to poll for (SR3). */
int remote_call(struct leat_caller *caller, struct span value, uint64_t deadline_ns)
{
    struct remote_session *session = &caller->remote->session;
    const struct calls *calls = &caller->calls;
    bool is_first = remote_session_unsent_bytes(session) == 0;
    bool may_wait = calls->sent - calls->ended >= BURST ||
                    (calls->sent > caller->pumped && caller->polls_soon && !caller->is_sleeping);
    if (caller_has_ended(caller) || ((is_first || !may_wait) && is_forked(caller)))
        return calls->error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION;
    if (calls->sent - caller->taken >= caller->in_flight_max)
        return LEAT_EAGAIN;
    int rc = remote_session_add(session, value, deadline_ns, caller->in_flight_max);
    if (rc != LEAT_OK)
        return refuse(caller, rc);
    caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    if (may_wait && remote_session_unsent_bytes(session) < REMOTE_BATCH_BYTES) {
        caller_note(caller, CALLER_BEGAN_RUN);
    } else if (!may_wait || (session->is_open && !is_forked(caller))) {
        remote_session_send(session, caller->sent_ns);
        hand_to_sleeper(caller, &session->link);
    }
    return LEAT_OK;
}

int remote_query(struct leat_caller *caller, struct span value, uint64_t until_ns)
{
    struct remote_queries *queries = &caller->remote->queries;
    if (is_forked(caller))
        return LEAT_EFORK;
    int rc = remote_queries_add(queries, value, until_ns);
    if (rc != LEAT_OK)
        return refuse(caller, rc);
    caller_note(caller, CALLER_BEGAN_RUN);
    if (caller->queries.sent - caller->queries.ended < BURST) {
        remote_queries_send(queries);
        hand_to_sleeper(caller, &queries->link);
    }
    return LEAT_OK;
}

/* ---- opening and closing ---- */

static int remote_init(struct leat_caller *caller, const struct leat_caller_remote_options *options)
{
    struct caller_remote *remote = caller->remote;
    const char *name = options->base.name, *label = options->base.label;
    uint64_t patience_ns = lesser(
        greater(caller->session_timeout_ns / PATIENCE_SHARE, PATIENCE_MIN_NS), PATIENCE_MAX_NS);
    char why[REMOTE_WHY_BYTES] = "";
    remote->pid = getpid();
    remote->session = (struct remote_session){.service = strdup(name ? name : ""),
                                              .label = strdup(label ? label : ""),
                                              .timeout_ns = caller->session_timeout_ns,
                                              .wants_events = caller->wants_events,
                                              .owner = caller,
                                              .reply = take_reply,
                                              .event = take_event};
    remote->queries = (struct remote_queries){
        .service = remote->session.service, .owner = caller, .answer = take_answer};
    uplink_init(&remote->session.link, &remote->gateways, patience_ns);
    uplink_init(&remote->queries.link, &remote->gateways, patience_ns);
    if (!remote->session.service || !remote->session.label)
        return LEAT_ENOMEM;
    if (!remote->session.service[0])
        return store_explain(&caller->store, LEAT_EINVAL, "the service's name is missing");
    int rc = gateways_init(&remote->gateways, options, why);
    return rc != LEAT_OK ? store_explain(&caller->store, rc, "%s", why) : LEAT_OK;
}

static bool is_answered(const struct leat_caller *caller)
{
    return caller->calls.state != CALLER_OPENING;
}

int remote_open(struct leat_caller *caller, const struct leat_caller_remote_options *options)
{
    struct store *store = &caller->store;
    if (!(caller->remote = calloc(1, sizeof(*caller->remote))))
        return LEAT_ENOMEM;
    struct remote_session *session = &caller->remote->session;
    int rc = remote_init(caller, options);
    if (rc != LEAT_OK || caller->has_no_session)
        return rc;
    caller_move(&caller->calls.state, CALLER_OPENING);
    session->link.is_wanted = true;
    /* Gateways that refuse connections fail the open sooner, as a missing node does. */
    for (uint64_t start_ns = system_now_ns(), waited_ns = 0;
         !is_answered(caller) && waited_ns < caller->timeout_ns &&
         (waited_ns < REACH_NS || session->was_reached || session->link.http);
         waited_ns = system_now_ns() - start_ns)
        remote_await(caller, is_answered, lesser(caller->timeout_ns - waited_ns, SLEEP_MAX_NS));
    if (caller_has_ended(caller))
        return store_explain(store, caller->calls.error, "%s", caller->why);
    if (is_answered(caller))
        return LEAT_OK;
    if (session->stream.id != 0)
        return store_explain(store, LEAT_EDEADLINE,
                             "no process of the service '%s' has answered: see 'leat service info'",
                             session->service);
    return store_explain(store, LEAT_ENONODE, "no gateway has opened the session: %s",
                         session->why[0] ? session->why : "none answers");
}

static bool is_closed(const struct leat_caller *caller)
{
    return caller->remote->session.has_ended;
}

void remote_close(struct leat_caller *caller, uint64_t deadline_ns)
{
    caller->remote->session.wants_close = true;
    for (uint64_t now_ns; !is_closed(caller) && (now_ns = system_now_ns()) < deadline_ns;)
        remote_await(caller, is_closed, deadline_ns - now_ns);
}

void remote_free(struct caller_remote *remote)
{
    if (!remote)
        return;
    remote_queries_release(&remote->queries);
    remote_session_release(&remote->session);
    free(remote->session.service);
    free(remote->session.label);
    gateways_release(&remote->gateways);
    free(remote);
}
