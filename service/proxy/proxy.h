/* SPDX-License-Identifier: Apache-2.0
 *
 * Carries any number of sessions to one service. All of them share one of the node's clients and
 * one reader of NAME.out. A gateway's proxy has the sessions of remote callers. Their replies are
 * logged, so a caller's position is an offset in NAME.out, and any gateway can continue there
 * (SN2). local.h has what differs for a local caller's proxy.
 *
 * A proxy belongs to one thread at a time. Only proxy_open waits. Handlers run inside proxy_step,
 * and may call any function here except proxy_step and proxy_close.
 */
#ifndef LEAT_SERVICE_PROXY_H
#define LEAT_SERVICE_PROXY_H

#include "machine/record.h"

#define SESSION_TIMEOUT_NS (10 * SECOND) /* by default */

struct proxy;
struct proxy_session;

/* `owner` is the pointer given to proxy_attach. The spans are valid during the call. */
struct proxy_handlers {
    /* First. The session's calls up to `last_number` are applied, and no later one that another
     * gateway has sent ever will be. */
    void (*opened)(void *owner, uint64_t session, uint64_t last_number);
    /* `error` is 0, LEAT_EREJECTED or LEAT_ETOOBIG. */
    void (*reply)(void *owner, uint64_t number, uint64_t offset, int error, struct span value);
    void (*event)(void *owner, uint64_t offset, struct span key, struct span value);
    /* Last, and the proxy_session is freed afterwards. With `is_resumable`, only this gateway has
     * lost the session: an append failed or has waited for a third of the session's timeout, or
     * another stream has resumed it. Otherwise the session has ended, with the error 0 after
     * proxy_end. It can come without `opened`. A refused resume has LEAT_ENOSESSION. */
    void (*ended)(void *owner, int error, bool is_resumable, const char *why);
    /* Optional. This call has its reply, which waits because the session is paused or behind. */
    void (*passed)(void *owner, uint64_t number);
};

/* What a reply or an event takes of its session's window. */
static inline uint64_t window_bytes(size_t key_bytes, size_t value_bytes)
{
    return 32 + key_bytes + value_bytes;
}

struct proxy_request {
    uint32_t user; /* the login's uid (SN1) */
    bool wants_events;
    struct span label;
    uint64_t timeout_ns; /* 0: 10 s. It is brought into the range of 1 s to 1 h */
    uint64_t session;    /* 0: open a new one */
    uint64_t position;   /* to resume: from proxy_position, or one above an output's offset */
    uint64_t new_id;     /* for a new session, from 1 to INT64_MAX; 0: a random one */
    /* The session is paused while its replies and events add up to this, by window_bytes. 0: no
     * limit. */
    uint64_t window;
};

/* Errors: as store_open, and EACCESS (this is not the node's user). `why` explains each. */
int proxy_open(const char *socket, const char *name, const struct proxy_handlers *handlers,
               struct proxy **ret_proxy, char *why, size_t why_bytes);
/* Detaches the remaining sessions. */
void proxy_close(struct proxy *proxy);

/* Sends what was given since the last step, and delivers a bounded amount of output. Returns the
 * nanoseconds after which to call it again. Also call it when the descriptor is readable. */
uint64_t proxy_step(struct proxy *proxy);
int proxy_descriptor(const struct proxy *proxy);
/* 0, or why the proxy must be closed, such as LEAT_ENOLOG after the service's removal, or
 * LEAT_EROLLBACK after a forced recovery. The step that finds the error ends all sessions. */
int proxy_error(const struct proxy *proxy);
uint32_t proxy_command_log(const struct proxy *proxy); /* NAME.in, which holds the grants */

/* Opens or resumes a session. Errors, after which nothing was appended: EINVAL, ENOMEM, ESESSIONS,
 * EAGAIN (the node takes no appends now), and proxy_error. */
int proxy_attach(struct proxy *proxy, const struct proxy_request *request, void *owner,
                 struct proxy_session **ret_session);
/* Frees the proxy_session without a handler. The session can be resumed until it expires. */
void proxy_detach(struct proxy_session *session);
/* Closes the session behind its calls. Their replies and `ended` follow. */
void proxy_end(struct proxy_session *session);

/* After `opened`. A number that is applied or sent already is ignored. Errors, after which nothing
 * was sent: EAGAIN (repeat it after a step), ETOOBIG, EINVAL (the number leaves a gap, or
 * proxy_end was called). */
int proxy_call(struct proxy_session *session, uint64_t number, struct span data,
               uint64_t deadline_ns);
/* The remote caller has given a sign of life (SN3). A call counts as one. Also before `opened`. */
void proxy_heard(struct proxy_session *session);
/* All of the session's output below this offset has been delivered. */
uint64_t proxy_position(const struct proxy_session *session);
/* True while output that the proxy has seen may still wait for this session, as after a resume or a
 * pause. Always true until `opened` has returned. */
bool proxy_is_behind(const struct proxy_session *session);
/* A paused session gets no replies or events. They wait in the log, and delay no other session. */
void proxy_pause(struct proxy_session *session, bool is_paused);
/* Raises the session's window to this value, if it is lower. */
void proxy_widen(struct proxy_session *session, uint64_t window);

#endif
