/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls a replicated service (docs/develop/services.md). A caller has one session, or with
 * LEAT_CALLER_SESSIONS many. A session's calls are numbered from 1. Each is applied at most once,
 * in that order, and ends with one reply, in that order:
 *
 *   0                applied
 *   LEAT_ETOOBIG     applied, but the reply was too large to publish
 *   LEAT_EREJECTED   the service rejected it, an operator skipped it, or it missed its deadline;
 *                    the data is the reason
 *   LEAT_EDEADLINE   unknown: no reply came in time. The session goes on
 *   LEAT_ENOSESSION  unknown: the session has ended, and the data says why. Open a new one
 *
 * A caller uses one of the node's clients, and has a thread that keeps its sessions alive. Any
 * thread may offer. One thread at a time may poll, or wait for a reply. leat/stream.h explains
 * `size`.
 */
#ifndef LEAT_CALLER_H
#define LEAT_CALLER_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

struct leat_caller;

enum leat_caller_flag {
    LEAT_CALLER_EVENTS = 1, /* leat_caller_poll also gives events and the connection's changes */
    /* Replies come through shared memory from a process on the caller's node, and are not logged.
     * While there is no such process, they come through the log. */
    LEAT_CALLER_DIRECT = 2,
    LEAT_CALLER_TLS = 4, /* to gateways, with the system's certificates unless there is a ca_file */
    /* Opens no session, and so appends nothing. Calls and claims give LEAT_EINVAL. The caller uses
     * none of the node's clients, and its session is 0. */
    LEAT_CALLER_QUERIES_ONLY = 8,
    /* Begins without a session, and takes up to 4,096 from leat_caller_add. They share one client
     * or connection. The options hold for each of them, but `label` is
     * ignored. Use leat_caller_submit and leat_caller_poll_sessions; offers, claims, calls and
     * leat_caller_poll give LEAT_EINVAL. A remote caller connects at its first session. */
    LEAT_CALLER_SESSIONS = 16,
};

struct leat_caller_options {
    uint32_t size;
    uint32_t flags;     /* enum leat_caller_flag */
    const char *socket; /* as in leat_options */
    const char *name;
    const char *label;           /* for the service, at most 255 bytes; may be NULL */
    uint64_t timeout_ns;         /* of the open and of each call; 0: 30 s */
    uint64_t session_timeout_ns; /* 1 s to 1 h of silence, after which it expires; 0: 10 s */
    uint64_t spin_ns;            /* busy-wait for this long before sleeping */
    uint32_t in_flight_max;      /* calls whose reply was not taken, up to 32,768; 0: 4,096 */
    uint32_t reserved_word;
    char *explanation; /* gets one line about why leat_caller_open failed; may be NULL */
    size_t explanation_bytes;
};

/* For a caller that reaches the service through leat-grpc, and needs no node on its host. Pass
 * `base` to leat_caller_open, with the size of this struct.
 *
 * It tries the gateways in this order, and takes its session to the next when one fails. Each call
 * is still applied at most once. It ignores `socket` and LEAT_CALLER_DIRECT, and a claim is private
 * memory. A command has at most LEAT_OUTPUT_BYTES. ENONODE means that no gateway answers. Further
 * errors of the open: EPERM (the login, or a gateway's certificate), EPROTO, EQUOTA.
 * With LEAT_CALLER_QUERIES_ONLY, the first query connects and gets these. */
struct leat_caller_remote_options {
    struct leat_caller_options base;
    const char *gateways; /* "HOST:PORT,HOST:PORT"; NULL: the caller is a local one */
    const char *user;     /* NULL: no login */
    const char *password;
    const char *ca_file; /* in PEM, to verify the gateways; it implies LEAT_CALLER_TLS */
};

enum leat_reply_kind {
    LEAT_REPLY_CALL = 1,
    LEAT_REPLY_EVENT = 2,      /* that the service has emitted for this session */
    LEAT_REPLY_CONNECTION = 3, /* error: ENONODE, ENOLEADER, or 0 when both are back */
    LEAT_REPLY_QUERY = 4,      /* see LEAT_REQUEST_QUERY */
    /* With LEAT_CALLER_SESSIONS: */
    LEAT_REPLY_OPENED = 5, /* number: the session's id. Its first events can precede this */
    /* The last reply of a session, also of one that never opened. Its calls have ended before. The
     * error is 0 after LEAT_REQUEST_CLOSE, and otherwise the data says why. */
    LEAT_REPLY_CLOSED = 6,
};

/* The pointers are valid until the next poll or call, and are not aligned. */
struct leat_reply {
    uint32_t kind; /* enum leat_reply_kind */
    int32_t error;
    uint64_t number; /* of the call or the query */
    uint64_t offset; /* in NAME.out; UINT64_MAX: none, as for a direct reply */
    const void *data;
    size_t length;
    const void *key; /* of an event; NULL: none */
    size_t key_length;
};

/* Opens a session, and waits until the service has seen it. `ret_session` may be NULL. Errors:
 * ENOTFOUND, EACCESS, EDEADLINE (no process answers), ESESSIONS, EREJECTED (an operator skipped
 * the session), EINVAL, and those of leat_attach. */
LEAT_API int leat_caller_open(const struct leat_caller_options *options,
                              struct leat_caller **ret_caller, uint64_t *ret_session);

/* Closes the sessions, and waits up to 2 s until that is in the log. Returns how many calls had no
 * reply taken: their outcome is unknown. No other thread may use the caller. NULL is fine. */
LEAT_API unsigned leat_caller_close(struct leat_caller *caller);

/* Starts a call without waiting, and returns its number. After an error nothing was sent: EAGAIN
 * (poll, and try again), ETOOBIG, ENOSESSION, ENOMEM, EINVAL, EFORK. A lone call leaves at once.
 * Those behind it in a burst may leave together, when a poll looks for new replies or within 1 ms.
 * With LEAT_CALLER_DIRECT, a tight loop of polls without a timeout sends them every 200 us. */
LEAT_API int64_t leat_caller_offer(struct leat_caller *caller, const void *data, size_t length);

/* Gives room for a command in shared memory. Fill it, and pass the same pointer and length to
 * leat_caller_offer, which ends the claim even if it fails. Until then, other claims and offers
 * give EAGAIN, and the session is not kept alive. With LEAT_CALLER_DIRECT, the room is private
 * memory and the session stays alive. A NULL `ret_bytes` abandons the claim. Errors: as
 * leat_caller_offer. */
LEAT_API int leat_caller_claim(struct leat_caller *caller, size_t length, void **ret_bytes);

/* Takes up to `max` replies, and waits up to `timeout_ns` for the first. Returns how many; a signal
 * can end the wait early. Errors: EINVAL, EFORK, and ENOSESSION when the session has ended and all
 * replies are taken. The data of replies[0] then says why. */
LEAT_API int leat_caller_poll(struct leat_caller *caller, struct leat_reply *replies, unsigned max,
                              uint64_t timeout_ns);

/* One call from start to end. Returns reply->error. If reply->number is 0, nothing was sent, and
 * the error is leat_caller_offer's. Other replies stay to be taken. */
LEAT_API int leat_caller_call(struct leat_caller *caller, const void *data, size_t length,
                              struct leat_reply *reply);

enum leat_request_flag {
    /* Reads the state of a process on the caller's node, and appends nothing. The answer includes
     * every call that had ended anywhere before. Queries are numbered from 1, apart from calls, and
     * have an in_flight_max of their own. Each ends with one LEAT_REPLY_QUERY, in their order:
     *
     *   0                answered
     *   LEAT_EREJECTED   the handler rejected it or failed; the data is the reason
     *   LEAT_ETOOBIG     the answer was too large
     *   LEAT_EVERSION    the program has no query handler
     *   LEAT_ENOPROCESS  no process serves on this node now
     *   or EDEADLINE, ENOLEADER, ENONODE, ENOLOG, EACCESS, ENOSESSION; the data says why
     *
     * A query may always be repeated. One that has to connect to the process waits for that, even
     * without `reply`. */
    LEAT_REQUEST_QUERY = 1,
    /* The others take no data and no `reply`, and return 0. */
    LEAT_REQUEST_WAKE = 2, /* ends the wait of the present poll, or else of the next one */
    /* With LEAT_CALLER_SESSIONS. Closes the session behind its calls, or cancels its opening. Their
     * replies and LEAT_REPLY_CLOSED follow, also if it was paused. */
    LEAT_REQUEST_CLOSE = 4,
    /* Likewise, for a session whose consumer is slow. After about 256 KiB more, its replies and
     * events wait in the log. It stays alive, its calls do not time out, and the others go on. */
    LEAT_REQUEST_PAUSE = 8,
    LEAT_REQUEST_CONTINUE = 16,
};

struct leat_request {
    uint32_t size;
    uint32_t flags; /* 0, or one of enum leat_request_flag */
    const void *data;
    size_t length;
    /* If the call's log time, since 1970, is later than this, the call is rejected and not applied.
     * 0: no deadline. */
    uint64_t deadline_ns;
};

/* leat_caller_call with options, or leat_caller_offer if `reply` is NULL. It returns as they do.
 * Errors with a deadline: also EVERSION (no process has raised a stored service of format 1 yet),
 * and EINVAL for a claim or a query. */
LEAT_API int64_t leat_caller_submit(struct leat_caller *caller, const struct leat_request *request,
                                    struct leat_reply *reply);

/* A descriptor for an event loop, which the caller owns. When it is readable, poll without a
 * timeout until that returns 0. Do so once before the first wait too. Errors: ESYSTEM, EFORK. */
LEAT_API int leat_caller_fd(struct leat_caller *caller);

/* ---- many sessions: LEAT_CALLER_SESSIONS ---- */

struct leat_session_options {
    uint32_t size;
    uint32_t reserved_word;
    const char *label;           /* as in leat_caller_options */
    uint64_t session_timeout_ns; /* 0: the caller's */
    const char *user;            /* only for a remote caller; NULL: the caller's login */
    const char *password;
    uint64_t context; /* the program's own value, which each of the session's replies has */
};

/* Pass `base` to leat_caller_submit, with the size of this struct. A call gives EAGAIN until the
 * session is open, and ENOSESSION once it is closing or has ended. Queries are numbered for the
 * whole caller. The handle only chooses their login, and may be 0 for the caller's. */
struct leat_session_request {
    struct leat_request base;
    int64_t handle;
};

/* The handle and the context are 0 for a query or a change of the connection. */
struct leat_session_reply {
    struct leat_reply base;
    int64_t handle;
    uint64_t context;
};

/* Adds a session, and returns its handle, which is above 0 and never used again. Without `reply` it
 * does not wait, and a poll gives LEAT_REPLY_OPENED or LEAT_REPLY_CLOSED. With it, it waits for one
 * of these and returns the error of the second. Errors: EINVAL, ENOMEM, ESESSIONS, ENOSESSION (the
 * caller has failed), EFORK, and without `reply` EAGAIN. LEAT_REPLY_CLOSED has the errors of
 * leat_caller_open, and EVERSION if no gateway is newer than release 0.5. An open times out when
 * the caller has opened no session for `timeout_ns`. */
LEAT_API int64_t leat_caller_add(struct leat_caller *caller,
                                 const struct leat_session_options *options,
                                 struct leat_reply *reply);

/* leat_caller_poll for all sessions. ENOSESSION means that the caller itself has failed, as a local
 * one does when its service is removed. Every session has had its LEAT_REPLY_CLOSED by then. */
LEAT_API int leat_caller_poll_sessions(struct leat_caller *caller,
                                       struct leat_session_reply *replies, unsigned max,
                                       uint64_t timeout_ns);

#ifdef __cplusplus
}
#endif

#endif
