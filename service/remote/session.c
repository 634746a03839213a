/* SPDX-License-Identifier: Apache-2.0
 *
 * One session of a remote caller. See remote_private.h. Tests: tests/service_sim,
 * tests/apps/grpc/test_remote_caller.py.
 */
#include <assert.h>

#include "leat/server.h"
#include "remote/remote_private.h"

/* Of calls that are not applied yet: for a caller's only session, and for one among many. */
#define KEPT_BYTES        (64u << 20)
#define SHARED_KEPT_BYTES (4u << 20)
/* New sessions whose passwords a gateway may be checking. It holds a stream with too many back. */
#define OPENING_MAX SERVICE_LIMIT(64u, 2u)

/* ---- its life ---- */

static void session_release(struct remote_session *session)
{
    login_release(&session->login);
    secret_free(session->token);
    free(session->label);
    free(session->calls.bytes);
    free(session);
}

int remote_add(struct remote_link *remote, const struct proxy_request *request, const char *user,
               const char *password, void *owner, struct remote_session **ret_session, char *why)
{
    while (remote->free_slot < ENTRY_SLOTS && remote->slots[remote->free_slot])
        remote->free_slot++;
    if (remote->free_slot == ENTRY_SLOTS)
        return remote_explain(why, LEAT_ESESSIONS, "the caller has too many sessions");
    struct remote_session *session = malloc(sizeof(*session));
    if (!session)
        return remote_explain(why, LEAT_ENOMEM, "out of memory");
    *session =
        (struct remote_session){.remote = remote,
                                .owner = owner,
                                .slot = remote->free_slot,
                                .window = request->window,
                                .wants_events = request->wants_events,
                                .timeout_ns = request->timeout_ns,
                                .added_ns = system_now_ns(),
                                .label = strndup(request->label.data, request->label.length)};
    int rc = session->label ? login_init(&session->login, user, password, why)
                            : remote_explain(why, LEAT_ENOMEM, "out of memory");
    if (rc != LEAT_OK) {
        session_release(session);
        return rc;
    }
    assert(remote->method == &shared_stream || remote->count == 0);
    if (remote->count++ == 0) { /* a new round of gateways, and at once */
        remote->link.failures = 0, remote->link.retry_ns = 0;
        remote->was_refused = false;
    }
    remote->slots[session->slot] = *ret_session = session;
    remote->slot_end = (uint32_t)greater(remote->slot_end, session->slot + 1);
    remote->timeout_ns = lesser(remote->timeout_ns, session->timeout_ns);
    remote->link.is_wanted = true;
    session_note_due(session);
    return LEAT_OK;
}

static void session_move(struct remote_session *session, enum attachment_state to)
{
    struct remote_link *remote = session->remote;
    remote->open_count -= session->state == ATTACHMENT_OPEN;
    remote->opening_count -= session->state == ATTACHMENT_ASKED && session->id == 0;
    attachment_move(&session->state, to);
    remote->open_count += to == ATTACHMENT_OPEN;
    remote->opening_count += to == ATTACHMENT_ASKED && session->id == 0;
    assert(remote->open_count + remote->opening_count <= remote->count);
}

static void session_free(struct remote_session *session)
{
    struct remote_link *remote = session->remote;
    assert(remote->slots[session->slot] == session);
    if (session->state != ATTACHMENT_NONE)
        session_move(session, ATTACHMENT_NONE);
    remote->count--;
    remote->refused_count -= session->is_refused;
    remote->resumable_count -= session->id != 0;
    remote->unanswered -= session->offered - session->answered;
    remote->slots[session->slot] = NULL;
    remote->free_slot = (uint32_t)lesser(remote->free_slot, session->slot);
    while (remote->slot_end > 0 && !remote->slots[remote->slot_end - 1])
        remote->slot_end--;
    assert(remote->count > 0 || (remote->unanswered == 0 && remote->resumable_count == 0));
    session_release(session);
}

void remote_session_conclude(struct remote_session *session, int error, const char *why)
{
    if (session->owner)
        session->remote->handlers.ended(session->owner, error, false, why);
    session_free(session);
}

void remote_end(struct remote_session *session, bool awaits_replies)
{
    session->wants_close = true;
    session->awaits_replies = awaits_replies;
    session_note_due(session);
}

/* Without a gateway it cannot be closed, and expires. */
void remote_leave(struct remote_session *session)
{
    session->owner = NULL;
    if (session->state == ATTACHMENT_NONE)
        session_free(session);
    else
        remote_end(session, false);
}

/* For a gateway that contradicts what the session knows. A shared stream goes on. */
static void session_refuse(struct remote_session *session, int error, const char *why)
{
    if (session->remote->method == &single_stream) {
        remote_session_conclude(session, error, why);
        return;
    }
    if (session->owner)
        session->remote->handlers.ended(session->owner, error, false, why);
    remote_leave(session);
}

static void session_set_refused(struct remote_session *session, bool is_refused)
{
    session->remote->refused_count += (uint32_t)is_refused - session->is_refused;
    session->is_refused = session->awaits_keepalive = is_refused;
}

void remote_session_detach(struct remote_session *session)
{
    session_set_refused(session, false);
    session->may_be_closed |= session->has_sent_close;
    if (session->state != ATTACHMENT_NONE)
        session_move(session, ATTACHMENT_NONE);
    session->has_sent_close = false;
    if (session->owner)
        session_note_due(session);
    else
        session_free(session);
}

/* ---- sending ---- */

int remote_call(struct remote_session *session, struct span value, uint64_t deadline_ns,
                uint64_t count_max)
{
    struct remote_link *remote = session->remote;
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (session->offered - session->applied >= count_max ||
        queue_bytes(&session->calls) >
            (remote->method == &shared_stream ? SHARED_KEPT_BYTES : KEPT_BYTES))
        return LEAT_EAGAIN;
    struct kept_call *call = queue_add(&session->calls, sizeof(*call) + value.length);
    if (!call)
        return LEAT_ENOMEM;
    *call = (struct kept_call){value.length, deadline_ns};
    span_put((uint8_t *)(call + 1), value);
    session->offered++;
    remote->unanswered++;
    remote->unsent_bytes += sizeof(*call) + value.length;
    session_note_due(session);
    return LEAT_OK;
}

void remote_widen(struct remote_session *session, uint64_t window)
{
    session->window = greater(session->window, window);
    session_note_due(session);
}

static void session_attach(struct remote_session *session)
{
    struct remote_link *remote = session->remote;
    Leat__V1__Open open = LEAT__V1__OPEN__INIT;
    if (session->awaits_keepalive)
        return;
    if (session->id == 0 && remote->opening_count >= OPENING_MAX) {
        remote->has_deferred = true;
        return;
    }
    open.service = remote->service;
    open.label = session->label;
    open.timeout_ns = session->timeout_ns;
    open.events = session->wants_events;
    open.session = session->id;
    open.position = session->id != 0 ? session->position : 0;
    open.answers_early = true;
    if (remote->stream.id == 0)
        remote->method->start(remote, session);
    session->base_bytes = session->received_bytes;
    session->told_window = greater(session->window, session->base_bytes + 1);
    session->was_asked = true;
    session_move(session, ATTACHMENT_ASKED);
    remote->method->attach(session, &open);
}

void remote_session_send(struct remote_session *session)
{
    if (session->state == ATTACHMENT_NONE) {
        session_attach(session);
        return;
    }
    assert(session->answered <= session->applied && session->sent <= session->offered);
    session->remote->method->send(session);
    if (session->state == ATTACHMENT_OPEN && session->owner && session->sent < session->offered)
        session_note_due(session);
}

/* ---- receiving ---- */

static inline void forget_applied(struct remote_session *session, uint64_t number)
{
    struct queue *calls = &session->calls;
    assert(number <= session->offered);
    for (; session->applied < number; session->applied++)
        calls->head_pos += call_extent(queue_at(calls, calls->head_pos));
    assert((session->applied == session->offered) == (queue_bytes(calls) == 0));
}

void remote_session_take_opened(struct remote_session *session, const Leat__V1__Opened *opened,
                                uint64_t position)
{
    struct remote_link *remote = session->remote;
    bool is_new = session->id == 0;
    if (session->state != ATTACHMENT_ASKED || opened->session == 0 ||
        opened->last_number > session->offered || (!is_new && opened->session != session->id)) {
        session_refuse(session, LEAT_EPROTO, "a gateway has answered for another session");
        return;
    }
    if (opened->last_number < session->applied) {
        session_refuse(session, LEAT_ENOSESSION, "the service has lost some of its calls");
        return;
    }
    forget_applied(session, opened->last_number);
    session_move(session, ATTACHMENT_OPEN);
    session_set_refused(session, false);
    session->id = opened->session;
    session->position = position;
    session->sent = opened->last_number;
    session->unsent_pos = session->calls.head_pos;
    remote->resumable_count += is_new;
    remote->was_refused = false;
    session_note_due(session);
    if (is_new && opened->token[0]) /* without memory for it, a resume only takes longer */
        session->token = strdup(opened->token);
    if (is_new && session->owner)
        remote->handlers.opened(session->owner, session->id, 0);
}

/* A resume that an abandoned stream has sent can still take the session from this one. One session
 * that meets a limit tries again at the next keepalive, since the others are served here (SN5). */
void remote_session_take_closed(struct remote_session *session, const Leat__V1__Closed *closed)
{
    struct remote_link *remote = session->remote;
    bool is_limit = closed->error == LEAT_ESESSIONS || closed->error == LEAT_EQUOTA;
    if (!closed->can_resume && session->state == ATTACHMENT_ASKED && session->may_be_closed) {
        remote_session_conclude(session, LEAT_ENOSESSION,
                                "its gateway has failed during the close. All its calls have their "
                                "replies, but later events may be missing");
    } else if (!closed->can_resume) {
        remote_session_conclude(session, closed->error, closed->reason);
    } else if (closed->error == LEAT_EFENCEDOUT || !session->owner) {
        remote_session_detach(session);
    } else if (is_limit && remote->refused_count + !session->is_refused < remote->resumable_count) {
        remote->error = remote_explain(remote->why, closed->error, "%s", closed->reason);
        remote_session_detach(session);
        session_set_refused(session, true);
    } else {
        uplink_fail(&remote->link, closed->error < 0 ? closed->error : LEAT_ENONODE,
                    closed->reason);
    }
}

bool remote_session_take_reply(struct remote_session *session, uint64_t number, uint64_t offset,
                               int error, struct span value)
{
    if (!session->owner)
        return true;
    if (number != session->answered + 1 || number > session->sent) {
        session_refuse(session, LEAT_ENOSESSION, "replies were lost");
        return false;
    }
    session->answered = number;
    session->position = offset + 1;
    session->received_bytes += window_bytes(0, value.length);
    session->remote->unanswered--;
    forget_applied(session, number);
    if (session->wants_close)
        session_note_due(session);
    session->remote->handlers.reply(session->owner, number, offset, error, value);
    return true;
}

void remote_session_take_event(struct remote_session *session, uint64_t offset, struct span key,
                               struct span value)
{
    session->position = offset + 1;
    session->received_bytes += window_bytes(key.length, value.length);
    if (session->owner)
        session->remote->handlers.event(session->owner, offset, key, value);
}

bool remote_has_gateway(const struct remote_session *session)
{
    return session->state == (session->id != 0 ? ATTACHMENT_OPEN : ATTACHMENT_ASKED);
}
