/* SPDX-License-Identifier: Apache-2.0
 *
 * A remote caller's session, which moves from gateway to gateway (SN2). It keeps each call until it
 * knows that the call was applied. After a resume it sends the others again, and the replies and
 * events continue at its position. Nothing here waits.
 */
#ifndef LEAT_SERVICE_REMOTE_SESSION_H
#define LEAT_SERVICE_REMOTE_SESSION_H

#include "remote/uplink.h"

#define REMOTE_BATCH_BYTES (32u << 10) /* of calls in one message */

struct remote_session {
    struct uplink link;
    struct uplink_stream stream;
    /* The owner sets these, and keeps the strings. Its two handlers get `owner`. */
    char *service, *label;
    uint64_t timeout_ns;
    bool wants_events;
    void *owner;
    void (*reply)(void *owner, uint64_t number, int error, uint64_t offset, struct span value);
    void (*event)(void *owner, uint64_t offset, struct span key, struct span value);

    uint64_t id; /* 0: it has never been open */
    uint64_t position;
    bool is_open;     /* on the present stream */
    bool was_reached; /* a gateway has taken a stream */
    bool wants_close, has_sent_close;
    bool has_ended;
    int error; /* why it has ended; 0: it was closed. Before that, why the last gateway failed */
    char why[REMOTE_WHY_BYTES];

    struct queue calls; /* those above `applied` */
    uint64_t unsent_pos;
    uint64_t offered, sent, applied, answered; /* numbers of calls */
    uint64_t heard_ns; /* of the last response, or the last request that asks for one */
    uint64_t asked_ns; /* of the first such request without a response; 0: none */
    uint64_t sent_ns;
    bool was_refused; /* by a gateway, for a cause that is likely to last */
    uint8_t *arena;
    size_t arena_used;
};

/* Copies the call `offered` + 1. Errors: ETOOBIG, ENOMEM, and EAGAIN if `count_max` calls or many
 * bytes are not applied yet. */
int remote_session_add(struct remote_session *session, struct span value, uint64_t deadline_ns,
                       uint64_t count_max);
/* Runs the handlers, and moves to the next gateway if this one has failed. */
void remote_session_receive(struct remote_session *session, uint64_t now_ns);
/* Sends the calls that wait, or a sign of life if one is due. */
void remote_session_send(struct remote_session *session, uint64_t now_ns);
/* As uplink_wait, for both of these. */
uint64_t remote_session_wait(const struct remote_session *session, struct pollfd *ret_wait);
void remote_session_release(struct remote_session *session);

static inline size_t remote_session_unsent_bytes(const struct remote_session *session)
{
    return session->calls.tail_pos - session->unsent_pos;
}

#endif
