/* SPDX-License-Identifier: Apache-2.0
 *
 * The messages of the method Sessions, for a caller with many. Each session has its own login and
 * its own window, so the stream itself is always read. Tests: tests/service_sim,
 * tests/apps/grpc/test_many_sessions.py.
 */
#include <assert.h>

#include "remote/remote_private.h"

/* ---- requests. remote.c ends each message ---- */

/* Returns where the body is, or NULL. */
ENTRY_INLINE uint8_t *input_send(struct remote_link *remote, struct input_entry input)
{
    uint8_t *room =
        uplink_reserve(&remote->link, &remote->stream, ENTRY_HEAD_BYTES + input.body.length);
    if (!room)
        return NULL;
    uint8_t *end = input_put(room, &input);
    uplink_commit(&remote->stream, (size_t)(end - room));
    return end - input.body.length;
}

static void shared_start(struct remote_link *remote, const struct remote_session *session)
{
    (void)session;
    uplink_start(&remote->link, &remote->stream,
                 &(struct http_head){.path = "/leat.v1.Services/Sessions"});
}

static void shared_attach(struct remote_session *session, Leat__V1__Open *open)
{
    Leat__V1__Attach attach = LEAT__V1__ATTACH__INIT;
    const struct login *login = session_login(session);
    attach.open = open;
    attach.window = session->told_window - session->base_bytes;
    if (login->user) {
        attach.user = login->user;
        attach.password =
            (ProtobufCBinaryData){strlen(login->password), (uint8_t *)login->password};
    }
    if (session->token)
        attach.token = session->token;
    uint8_t *body =
        input_send(session->remote,
                   (struct input_entry){.kind = INPUT_ATTACH,
                                        .slot = session->slot,
                                        .body.length = leat__v1__attach__get_packed_size(&attach)});
    if (body)
        (void)leat__v1__attach__pack(&attach, body);
}

static void send_calls(struct remote_session *session)
{
    uint64_t end_pos = lesser(session->calls.tail_pos, session->unsent_pos + BATCH_BYTES);
    while (session->unsent_pos < end_pos) {
        const struct kept_call *call = queue_at(&session->calls, session->unsent_pos);
        (void)input_send(session->remote, (struct input_entry){.kind = INPUT_CALL,
                                                               .slot = session->slot,
                                                               .number = ++session->sent,
                                                               .deadline_ns = call->deadline_ns,
                                                               .body = {call + 1, call->length}});
        session->unsent_pos += call_extent(call);
    }
    assert((session->sent == session->offered) == (session->unsent_pos == session->calls.tail_pos));
}

static void shared_send(struct remote_session *session)
{
    struct remote_link *remote = session->remote;
    if (session->state == ATTACHMENT_OPEN && session->window > session->told_window) {
        session->told_window = session->window;
        (void)input_send(remote,
                         (struct input_entry){.kind = INPUT_WINDOW,
                                              .slot = session->slot,
                                              .number = session->window - session->base_bytes});
    }
    if (session->state == ATTACHMENT_OPEN && session->owner)
        send_calls(session);
    if (!session_owes_close(session))
        return;
    session->has_sent_close = true;
    if (!session->owner) /* its `closed` must not wait behind output that nobody takes */
        (void)input_send(
            remote,
            (struct input_entry){.kind = INPUT_WINDOW, .slot = session->slot, .number = INT64_MAX});
    (void)input_send(remote, (struct input_entry){.kind = INPUT_CLOSE, .slot = session->slot});
}

/* ---- responses. These functions return false for a malformed one ---- */

static bool take_opened(struct remote_session *session, const struct output_entry *output)
{
    Leat__V1__Opened *opened =
        leat__v1__opened__unpack(NULL, output->body.length, output->body.data);
    if (!opened)
        return false;
    remote_session_take_opened(session, opened, output->position);
    leat__v1__opened__free_unpacked(opened, NULL);
    return true;
}

static bool take_closed(struct remote_session *session, const struct output_entry *output)
{
    Leat__V1__Closed *closed =
        leat__v1__closed__unpack(NULL, output->body.length, output->body.data);
    if (!closed)
        return false;
    remote_session_take_closed(session, closed);
    leat__v1__closed__free_unpacked(closed, NULL);
    return true;
}

static inline bool take_output(struct remote_link *remote, const struct output_entry *output)
{
    struct remote_session *session =
        output->slot < ENTRY_SLOTS ? remote->slots[output->slot] : NULL;
    if (!session || session->state == ATTACHMENT_NONE)
        return false;
    if (output->kind == OUTPUT_OPENED)
        return take_opened(session, output);
    if (output->kind == OUTPUT_CLOSED)
        return take_closed(session, output);
    if (session->state != ATTACHMENT_OPEN) /* it has refused its `opened`, and is being closed */
        return !session->owner;
    if (output->kind == OUTPUT_REPLY)
        (void)remote_session_take_reply(session, output->number, output->position - 1,
                                        output->error, output->body);
    else if (output->kind == OUTPUT_EVENT)
        remote_session_take_event(session, output->position - 1, output->key, output->body);
    else
        session->position = greater(session->position, output->position);
    return true;
}

static void shared_take(struct remote_link *remote, struct span message)
{
    struct wire wire = wire_of(message);
    struct output_entry output;
    bool has_served = remote->open_count > 0 && remote->open_count == remote->resumable_count;
    for (int rc; remote->link.error == LEAT_OK && (rc = output_take_entry(&wire, &output)) != 0;) {
        if (rc < 0 || !take_output(remote, &output))
            uplink_fail(&remote->link, LEAT_EPROTO, "it has sent a malformed message");
    }
    if (has_served && remote->link.error == LEAT_OK)
        remote->link.failures = 0;
}

const struct method shared_stream = {shared_start, shared_attach, shared_send, shared_take};
