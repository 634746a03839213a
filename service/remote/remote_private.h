/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of a remote caller share. See remote.h.
 *
 * All sessions are on one stream. Each keeps its calls until it knows that they were applied. After
 * a resume it sends the others again, and its replies and events continue at its position. Only the
 * messages differ between a caller with many sessions, which uses the method Sessions, and a caller
 * with one, which uses Session because gateways of 0.5.0 have that too.
 */
#ifndef LEAT_SERVICE_REMOTE_PRIVATE_H
#define LEAT_SERVICE_REMOTE_PRIVATE_H

#include "leat.pb-c.h"
#include "protocol/states.h"
#include "remote/entries.h"
#include "remote/queries.h"

#define BATCH_BYTES SERVICE_LIMIT(32u << 10, 100u) /* of calls in one message, or in one turn */

/* Its bytes follow. */
struct kept_call {
    uint64_t length, deadline_ns;
};

struct remote_session {
    struct remote_link *remote;
    void *owner; /* NULL: it has none any more, and only waits for its end */
    uint32_t slot;
    enum attachment_state state;
    struct queue calls; /* those above `applied` */
    uint64_t unsent_pos;
    uint64_t offered, sent, applied, answered; /* numbers of calls */
    uint64_t position;
    /* By window_bytes, since it was opened. A gateway counts from `base_bytes`. */
    uint64_t window, received_bytes, base_bytes, told_window;

    uint64_t id; /* 0: it has never been open */
    bool wants_events, wants_close, has_sent_close;
    bool awaits_replies;   /* before its close */
    bool may_be_closed;    /* through a gateway that has failed before it said so */
    bool is_refused;       /* by a limit of the present gateway */
    bool awaits_keepalive; /* before it tries there again */
    bool was_asked;        /* a gateway has got its request to open */
    uint64_t timeout_ns, added_ns;
    char *label, *token;
    struct login login; /* none: it has the caller's */
};

/* The messages of a method. */
struct method {
    /* Starts the stream, before the first session's attach. */
    void (*start)(struct remote_link *remote, const struct remote_session *session);
    void (*attach)(struct remote_session *session, Leat__V1__Open *open);
    /* Sends a batch of its calls, and then its window or its close if that is due. */
    void (*send)(struct remote_session *session);
    /* Runs remote_session_take_opened and the others. */
    void (*take)(struct remote_link *remote, struct span message);
};

extern const struct method single_stream, shared_stream;

struct remote_link {
    struct proxy_handlers handlers;
    const struct method *method;
    struct gateways gateways;
    struct login login;
    char *service;
    struct uplink link;
    struct uplink_stream stream;
    struct remote_queries queries;
    uint64_t resolved_ns;

    uint32_t count, slot_end, free_slot; /* as in a proxy */
    uint32_t open_count;                 /* on the present stream */
    uint32_t resumable_count;            /* that have been open */
    uint32_t opening_count;              /* new ones whose request is on the stream */
    uint32_t refused_count;
    bool has_deferred;           /* further new ones wait for those */
    uint64_t unanswered;         /* calls */
    size_t unsent_bytes;         /* of calls that were offered since the last flush */
    uint64_t timeout_ns;         /* the shortest that a session has had */
    uint64_t sent_ns, signed_ns; /* of the last request, and of the last empty one */
    uint64_t asked_ns;  /* of the first request that is due a response and has none; 0: none */
    unsigned old_count; /* gateways in a row that lack the method */
    bool was_refused;   /* by a gateway, for a cause that is likely to last */
    int error;          /* why the last gateway has failed */
    char why[REMOTE_WHY_BYTES];

    /* The slots that may have something to send, in the order of their turns. */
    uint32_t due_head, due_tail;
    uint16_t due[ENTRY_SLOTS];
    bool is_due[ENTRY_SLOTS];
    struct remote_session *slots[ENTRY_SLOTS];

    uint8_t *arena; /* for protobuf-c */
    size_t arena_used;
};

static inline size_t call_extent(const struct kept_call *call)
{
    return queue_extent(sizeof(*call) + call->length);
}

static inline const struct login *session_login(const struct remote_session *session)
{
    return session->login.user ? &session->login : &session->remote->login;
}

static inline void session_note_due(const struct remote_session *session)
{
    struct remote_link *remote = session->remote;
    if (remote->is_due[session->slot])
        return;
    remote->is_due[session->slot] = true;
    remote->due[remote->due_tail++ % ENTRY_SLOTS] = (uint16_t)session->slot;
}

/* Its close follows its calls. A closed session cannot be resumed, so a gateway that failed then
 * would take their replies with it. One without an owner has no more use for either. */
static inline bool session_owes_close(const struct remote_session *session)
{
    return session->wants_close && !session->has_sent_close &&
           (!session->owner ||
            (session->state == ATTACHMENT_OPEN &&
             (session->awaits_replies ? session->answered : session->sent) == session->offered));
}

/* ---- session.c. A function that takes something may free the session ---- */

/* Runs its last handler, and frees it. */
void remote_session_conclude(struct remote_session *session, int error, const char *why);
/* Its stream is gone. */
void remote_session_detach(struct remote_session *session);
/* Its turn to send. */
void remote_session_send(struct remote_session *session);
void remote_session_take_opened(struct remote_session *session, const Leat__V1__Opened *opened,
                                uint64_t position);
void remote_session_take_closed(struct remote_session *session, const Leat__V1__Closed *closed);
/* These two need a session that is open. False: it has failed. */
bool remote_session_take_reply(struct remote_session *session, uint64_t number, uint64_t offset,
                               int error, struct span value);
void remote_session_take_event(struct remote_session *session, uint64_t offset, struct span key,
                               struct span value);

#endif
