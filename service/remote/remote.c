/* SPDX-License-Identifier: Apache-2.0
 *
 * A remote caller's stream, which moves from gateway to gateway. See remote_private.h.
 * Tests: tests/service_sim, tests/apps/grpc/test_remote_caller.py.
 */
#include <assert.h>

#include "machine/sessions.h"
#include "remote/remote_private.h"

#define STREAM_BYTES SERVICE_LIMIT(1u << 20, 600u) /* that wait, at which no more are encoded */
#define REACH_NS     (5 * SECOND) /* for a new session to reach any gateway, as for a node */
#define RESOLVE_NS   SECOND

/* Shares of the sessions' timeout: */
#define ANSWER_SHARE    3 /* for a response that is due at once */
#define PATIENCE_SHARE  8 /* for which a gateway may be silent */
#define PATIENCE_MIN_NS (200 * MILLISECOND)
#define PATIENCE_MAX_NS (2 * SECOND)

static uint64_t patience_ns(const struct remote_link *remote)
{
    return lesser(greater(remote->timeout_ns / PATIENCE_SHARE, PATIENCE_MIN_NS), PATIENCE_MAX_NS);
}

/* ---- opening and closing ---- */

static int remote_init(struct remote_link *remote, const struct leat_caller_remote_options *options,
                       char *why)
{
    const char *name = options->base.name;
    uplink_init(&remote->link, &remote->gateways, patience_ns(remote));
    uplink_init(&remote->queries.link, &remote->gateways, patience_ns(remote));
    if (!name || !name[0])
        return remote_explain(why, LEAT_EINVAL, "the service's name is missing");
    if (!(remote->service = remote->queries.service = strdup(name)))
        return LEAT_ENOMEM;
    int rc = login_init(&remote->login, options->user, options->password, why);
    return rc == LEAT_OK ? gateways_init(&remote->gateways, options, why) : rc;
}

int remote_open(const struct leat_caller_remote_options *options, uint64_t session_timeout_ns,
                const struct remote_handlers *handlers, struct remote_link **ret_remote, char *why)
{
    struct remote_link *remote = calloc(1, sizeof(*remote));
    (void)remote_explain(why, LEAT_ENOMEM, "out of memory");
    if (!remote)
        return LEAT_ENOMEM;
    remote->handlers = handlers->session;
    remote->method = options->base.flags & LEAT_CALLER_SESSIONS ? &shared_stream : &single_stream;
    remote->timeout_ns = session_timeout_ns;
    remote->queries.owner = handlers->owner;
    remote->queries.answer = handlers->answer;
    int rc = remote_init(remote, options, why);
    if (rc == LEAT_OK)
        *ret_remote = remote;
    else
        remote_close(remote);
    return rc;
}

static void stream_close(struct remote_link *remote)
{
    uplink_close(&remote->link);
    uplink_stream_release(&remote->stream);
    remote->asked_ns = 0;
}

void remote_close(struct remote_link *remote)
{
    stream_close(remote);
    while (remote->slot_end > 0) {
        remote->slots[remote->slot_end - 1]->owner = NULL;
        remote_session_detach(remote->slots[remote->slot_end - 1]);
    }
    remote_queries_release(&remote->queries);
    gateways_release(&remote->gateways);
    login_release(&remote->login);
    free(remote->service);
    free(remote->arena);
    free(remote);
}

/* ---- changing the gateway ---- */

/* A session that has been open tries for ever, since only the service can say that it has expired.
 * A new one fails if all gateways refuse it, or if none can be reached. */
static void review_new_session(struct remote_session *session, uint64_t now_ns)
{
    struct remote_link *remote = session->remote;
    char why[REMOTE_WHY_BYTES];
    if (remote->was_refused && uplink_has_tried_all(&remote->link) && !remote->link.was_silent)
        remote_session_conclude(session, remote->error, remote->why);
    else if (!session->was_asked && now_ns >= session->added_ns + REACH_NS)
        remote_session_conclude(
            session, remote_explain(why, LEAT_ENONODE, "no gateway answers: %s", remote->why), why);
    else
        remote_session_detach(session);
}

static void leave_gateway(struct remote_link *remote, uint64_t now_ns)
{
    struct uplink *link = &remote->link;
    remote->old_count = link->error == LEAT_EVERSION ? remote->old_count + 1 : 0;
    bool is_lasting = link->error == LEAT_EPERM || link->error == LEAT_EPROTO ||
                      link->error == LEAT_EQUOTA || link->error == LEAT_ESESSIONS ||
                      remote->old_count >= remote->gateways.endpoints.count;
    if (is_lasting || !remote->was_refused)
        remote->error = remote_explain(remote->why, link->error, "%s", link->why);
    remote->was_refused |= is_lasting;
    stream_close(remote);
    uplink_drop(link, now_ns);
    for (uint32_t slot = 0; slot < remote->slot_end; slot++) {
        struct remote_session *session = remote->slots[slot];
        if (session && session->id == 0)
            review_new_session(session, now_ns);
        else if (session)
            remote_session_detach(session);
    }
    assert(remote->open_count == 0 && remote->opening_count == 0);
}

/* A shared stream has no login of its own, and another gateway may know its method. */
static void take_end_of_stream(struct remote_link *remote)
{
    const struct uplink_stream *stream = &remote->stream;
    bool is_shared = remote->method == &shared_stream;
    int error = uplink_stream_error(stream);
    if (is_shared && stream->error == LEAT_OK && error == LEAT_EVERSION) {
        uplink_fail(&remote->link, error, "many sessions need a leat-grpc newer than release 0.5");
        return;
    }
    if (uplink_stream_is_refused(stream) && !(is_shared && error == LEAT_EPERM)) {
        while (remote->slot_end > 0)
            remote_session_conclude(remote->slots[remote->slot_end - 1], error,
                                    uplink_stream_why(stream));
    }
    uplink_fail(&remote->link, error, uplink_stream_why(stream));
}

/* A gateway of 0.5.0 is silent until a session is open, which can take as long as the service's
 * backlog. So each round of gateways gets more time, and a first open has no limit here: a second
 * attempt would make a second session. */
static uint64_t answer_due_ns(const struct remote_link *remote)
{
    return remote->asked_ns != 0 && remote->resumable_count > 0
               ? remote->asked_ns +
                     (remote->timeout_ns / ANSWER_SHARE << uplink_doublings(&remote->link))
               : UINT64_MAX;
}

/* ---- receiving ---- */

/* Unread replies and events of a caller's only session wait in its stream, and at the gateway. If
 * the stream has ended well, so has the session, and no gateway would send them again. */
static bool stream_is_held(const struct remote_link *remote)
{
    const struct remote_session *session = remote->slots[0];
    return remote->method == &single_stream && session && session->owner &&
           remote->stream.status != 0 && session->state == ATTACHMENT_OPEN &&
           session->received_bytes >= session->window;
}

static void note_waiting(struct remote_link *remote)
{
    remote->link.is_waiting = remote->open_count + remote->refused_count < remote->count ||
                              remote->unanswered > 0 ||
                              remote->sent_ns >= remote->link.heard_ns; /* it must arrive too */
}

static void sessions_receive(struct remote_link *remote, uint64_t now_ns)
{
    struct uplink *link = &remote->link;
    struct uplink_stream *stream = &remote->stream;
    uint64_t received_pos = stream->received.tail_pos;
    struct span message;
    link->patience_ns = patience_ns(remote);
    uplink_receive(link, now_ns);
    int error = link->error; /* what has come before it still counts */
    link->error = LEAT_OK;
    while (remote->count > 0 && link->error == LEAT_OK && !stream_is_held(remote) &&
           uplink_take(link, stream, &message))
        remote->method->take(remote, message);
    link->error = link->error != LEAT_OK ? link->error : error;
    uplink_heed_retirement(link);
    if (stream->received.tail_pos != received_pos || stream_is_held(remote))
        remote->asked_ns = 0;
    if (now_ns >= answer_due_ns(remote)) /* a proxy answers the PINGs for a gateway that hangs */
        uplink_fail(link, LEAT_ENONODE, "it does not answer");
    if (stream->has_ended)
        take_end_of_stream(remote);
    if (link->error != LEAT_OK)
        leave_gateway(remote, now_ns);
    if (remote->count == 0) {
        stream_close(remote);
        link->is_wanted = link->is_waiting = false;
    }
}

/* ---- sending ---- */

static bool may_send(const struct remote_link *remote)
{
    return remote->due_head != remote->due_tail && uplink_is_up(&remote->link) &&
           queue_bytes(&remote->stream.unsent) < STREAM_BYTES;
}

static uint64_t keepalive_ns(const struct remote_link *remote)
{
    return remote->stream.id > 0 && uplink_is_up(&remote->link)
               ? remote->signed_ns + remote->timeout_ns / SESSION_KEEPALIVE_SHARE
               : UINT64_MAX;
}

static void admit_deferred(struct remote_link *remote)
{
    remote->has_deferred = false;
    for (uint32_t slot = 0; slot < remote->slot_end; slot++) {
        if (remote->slots[slot] && remote->slots[slot]->state == ATTACHMENT_NONE)
            session_note_due(remote->slots[slot]);
    }
}

/* At each keepalive. Each of many sessions may once have had a burst, or may have been refused. */
static void sessions_tidy(struct remote_link *remote)
{
    for (uint32_t slot = 0; slot < remote->slot_end && remote->method == &shared_stream; slot++) {
        struct remote_session *session = remote->slots[slot];
        if (session && session->calls.capacity > BATCH_BYTES + QUEUE_FIRST_BYTES)
            queue_shrink(&session->calls);
        if (session && session->awaits_keepalive) {
            session->awaits_keepalive = false;
            session_note_due(session);
        }
    }
}

/* The sessions take turns, so that one with many calls delays the others by one batch at most. */
static void sessions_send(struct remote_link *remote, uint64_t now_ns)
{
    struct uplink *link = &remote->link;
    struct uplink_stream *stream = &remote->stream;
    uint64_t unsent_pos = stream->unsent.tail_pos;
    bool is_new = stream->id == 0;
    while (may_send(remote)) {
        uint32_t slot = remote->due[remote->due_head++ % ENTRY_SLOTS];
        remote->is_due[slot] = false;
        if (remote->slots[slot])
            remote_session_send(remote->slots[slot]);
        if (stream->message_bytes >= BATCH_BYTES)
            uplink_end_message(link, stream);
    }
    if (stream->message_bytes > 0)
        uplink_end_message(link, stream);
    /* An empty request is due a response, which also moves the positions of idle sessions. */
    bool is_asking = is_new ? stream->id > 0 : now_ns >= keepalive_ns(remote);
    if (is_asking && !is_new) {
        uplink_end_message(link, stream);
        sessions_tidy(remote);
    }
    if (is_asking) {
        remote->signed_ns = now_ns;
        remote->asked_ns = remote->asked_ns != 0 ? remote->asked_ns : now_ns;
    }
    if (stream->unsent.tail_pos != unsent_pos)
        remote->sent_ns = now_ns;
    remote->unsent_bytes = 0;
    uplink_flush(link);
    note_waiting(remote);
}

void remote_flush(struct remote_link *remote, uint64_t now_ns)
{
    if (remote->count > 0)
        sessions_send(remote, now_ns);
    remote_queries_send(&remote->queries, now_ns);
}

int remote_query(struct remote_link *remote, const struct remote_session *session,
                 struct span value, uint64_t until_ns)
{
    const struct login *login = session ? session_login(session) : &remote->login;
    return remote_queries_add(&remote->queries, value, login->authorization, until_ns);
}

/* ---- steps ---- */

bool remote_step(struct remote_link *remote, uint64_t now_ns, bool takes_answers)
{
    uint32_t opening_count = remote->opening_count;
    if (remote->link.is_wanted)
        sessions_receive(remote, now_ns);
    if (remote->has_deferred && remote->opening_count < opening_count)
        admit_deferred(remote);
    if (takes_answers)
        remote_queries_receive(&remote->queries, now_ns);
    remote_flush(remote, now_ns);
    return remote->link.has_more;
}

/* After a round in which every gateway has failed, their names may have other addresses. */
static uint64_t resolve_due_ns(const struct remote_link *remote, const struct uplink *link)
{
    return uplink_is_up(link) || link->failures < remote->gateways.endpoints.count ||
                   link->retry_ns < remote->resolved_ns
               ? UINT64_MAX
               : remote->resolved_ns + RESOLVE_NS;
}

static uint64_t chore_due_ns(const struct remote_link *remote)
{
    return resolve_due_ns(remote, remote->count > 0 ? &remote->link : &remote->queries.link);
}

void remote_wait(const struct remote_link *remote, bool takes_answers, struct system_wait *wait)
{
    uplink_wait(&remote->link, 0, wait);
    if (takes_answers)
        remote_queries_wait(&remote->queries, wait);
    wait->due_ns = lesser(wait->due_ns, lesser(keepalive_ns(remote), answer_due_ns(remote)));
    if (may_send(remote) && remote->unsent_bytes == 0) /* calls that were offered since can wait */
        wait->due_ns = 0;
    wait->chore_ns = lesser(wait->chore_ns, chore_due_ns(remote));
}

void remote_resolve(struct remote_link *remote, pthread_mutex_t *lock)
{
    struct endpoints endpoints;
    char why[REMOTE_WHY_BYTES];
    uint64_t now_ns = system_now_ns();
    if (now_ns < chore_due_ns(remote))
        return;
    remote->resolved_ns = now_ns;
    pthread_mutex_unlock(lock);
    bool is_resolved = gateways_resolve(&remote->gateways, &endpoints, why);
    pthread_mutex_lock(lock);
    if (is_resolved)
        remote->gateways.endpoints = endpoints;
}

bool remote_has_batch(const struct remote_link *remote)
{
    return remote->unsent_bytes >= BATCH_BYTES;
}

bool remote_is_settled(const struct remote_link *remote)
{
    return remote->count == 0;
}

int remote_connection(const struct remote_link *remote)
{
    return remote->open_count + remote->refused_count == remote->resumable_count ? LEAT_OK
                                                                                 : LEAT_ENONODE;
}

const char *remote_why(const struct remote_link *remote)
{
    return remote->why[0] ? remote->why : "none answers";
}
