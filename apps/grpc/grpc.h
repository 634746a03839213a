/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of leat-grpc (docs/gateways/grpc.md). Tests: tests/apps/grpc/.
 *
 *   main.c            options, the turn, the tick, shutdown
 *   client.c          a connection: nghttp2's callbacks, and the limits on its frames
 *   request.c         takes a stream through its login to its method, and checks its deadlines
 *   session_stream.c, call.c, query.c, health.c, reflection.c     the methods
 *   shared_*.c        the method Sessions. See shared.h
 *   sessions.c        the sessions that the gateway carries, and their limits
 *   targets.c         the open services
 *   logins.c          a connection's checked credentials
 *   stream.c          a stream's messages and its status
 *
 * nghttp2's callbacks only store input. A stream that can go on is in the queue `grpc.due`. One
 * that waits for input is in no queue, and any other is in the queue of what it waits for.
 */
#ifndef LEAT_GRPC_H
#define LEAT_GRPC_H

#include <nghttp2/nghttp2.h>
#include <utlist.h>

#include "base/assert.h"
#include "gateway.h"
#include "leat.pb-c.h"
#include "leat/stream.h"
#include "proxy/proxy.h"
#include "wire.h"

#define NEVER              UINT64_MAX
#define TICK_MS            100u
#define SESSION_TIMEOUT_NS (10 * SECOND)
#define TEXT_BYTES         1024u /* of a status. Clients refuse trailers above 8 KiB */
#define WHY_BYTES          512u
#define UNREAD_BYTES       (1u << 20) /* of a stream's output, at which its session is paused */
#define HELD_MS            100u       /* between two responses, while a stream's input waits */

#define UNFINISHED "the request ended without a complete message"

#define SHARES 2048u /* one for each login, and some that clients without one divide */

/* What one login has in a service's queue, so that it cannot delay the others for long. */
struct share {
    uint32_t waiting; /* calls or queries without an answer */
    /* Calls of sessions that have left. They count until a later call has its reply. */
    uint32_t dropped, drop_count;
};

struct streams {
    struct stream *first;
};

struct client {
    struct gateway_connection *connection;
    nghttp2_session *http;
    struct client *prev, *next;
    struct client *next_due; /* it may have output */
    struct stream *streams;
    struct unary_session *unary_sessions;
    size_t input_bytes;    /* of all streams */
    size_t withheld_bytes; /* of the connection's window, until a login is checked */
    size_t granted_bytes;  /* of all streams */
    struct streams awaiting_window;
    uint64_t moved_ms; /* when much input last came, or a stream gave its window to the others */
    unsigned offences;
    bool is_due, is_dismissed, is_wide;

    struct login *logins, *checked; /* the cache, and those that are being checked */
    struct presence *presences;
    struct streams awaiting_login;
    unsigned check_count, refused_logins;
    unsigned proven_slots; /* of the method Sessions, whose login was accepted */
};

/* The check of some credentials, and its result. */
struct login {
    struct gateway_check check;
    struct login *prev, *next; /* in the cache, the most recently used is first */
    struct client *client;
    struct presence *presence;
    unsigned references;
    /* EAGAIN: it is being checked. ECLOSED: the connection had too many refusals. */
    int error;
    const char *why;
    bool has_token, is_by_token;
    uint64_t checked_ms;
    struct gateway_identity identity;
    struct credentials credentials;
};

/* Of the method Session. */
struct numbering {
    struct session *session;
    uint64_t sent, answered;         /* the highest numbers */
    uint64_t position, responded_ms; /* of the last response */
    /* What is left of a request: calls, each behind its length. */
    struct gateway_buffer backlog;
    size_t backlog_taken;
    uint64_t number, deadline_ns;
    bool has_request, wants_close, is_resumed, answers_early;
};

struct stream {
    struct client *client;
    int32_t id;
    struct stream *prev, *next;
    struct streams *queue;
    struct stream *queue_prev, *queue_next;

    struct head head;
    struct login *login;
    struct gateway_identity identity;
    bool has_head, is_admitted;
    uint64_t deadline_ms; /* from grpc-timeout */
    uint64_t patience_ms; /* from --timeout-ms */
    uint64_t attach_ms;   /* of the first attempt to open its session */
    struct target *target;
    uint64_t refresh; /* of the catalogue, after which a refusal stands; 0: none was asked for */

    struct gateway_buffer input;
    size_t taken_bytes, message_bytes;
    size_t granted_bytes; /* by which its input and its window may exceed the first window */
    uint64_t heard_ms;    /* of its last frame */
    uint64_t silence_ms;  /* that the client of its sessions may keep */
    bool is_at_eof, ignores_input;

    struct gateway_buffer output;
    size_t sent_bytes;
    size_t open_bytes; /* of the output's last message, while that can grow; else 0 */
    uint64_t moved_ms; /* when the output was last empty, or some was sent */
    bool has_responded, is_deferred;
    bool is_paused; /* its sessions are, because of UNREAD_BYTES */

    bool has_appended; /* so it cannot end with UNAVAILABLE (SN4) */
    bool has_ended;
    enum status status;
    int error;
    char *text;

    /* Set by the method, and optional. `release` runs once, when the stream ends or is reset. */
    void (*release)(struct stream *stream);
    void (*drained)(struct stream *stream);
    /* Its target cannot be opened. True: the stream has left the target, and goes on. */
    bool (*refused)(struct stream *stream, int error, const char *why);
    uint64_t number;                     /* of a unary call whose outcome is not known yet */
    const struct unary_session *awaited; /* whose open it has waited for */
    uint64_t query_id;
    struct numbering numbering;
    struct shared *shared; /* of the method Sessions */
};

/* How the gateway reaches a service: with a proxy for sessions, or to ask queries. */
struct target_kind {
    /* On another thread. Sets `handle` and `descriptor`, or `why`. */
    int (*open)(struct target *target);
    void (*close)(void *handle);
    /* Returns the nanoseconds until the next step. It sets `error` and `why` to be closed. */
    uint64_t (*step)(struct target *target);
    /* Optional. Its users that are not streams must leave it now. */
    void (*lose)(struct target *target, int error, const char *why);
};

struct target {
    const struct target_kind *kind;
    void *handle;
    struct target *prev, *next;
    char name[LEAT_LONG_NAME_BYTES];
    uint32_t log; /* NAME.in */
    int descriptor;
    bool is_open, is_due, is_readable;
    unsigned users;
    uint64_t used_ms, step_ns;
    uint64_t answered_ms; /* its last query */
    /* Streams that wait for the open, and for room: without progress, and after some. */
    struct streams awaiting_open, starved, blocked;
    uv_poll_t watcher;
    int error;
    char why[WHY_BYTES];
    struct share shares[SHARES];
};

struct session {
    struct proxy_session *carried;
    struct target *target;
    struct session *prev, *next;
    const struct proxy_handlers *handlers; /* NULL: it has no owner, and only waits for its end */
    void *owner;
    uint64_t id; /* of a new one: 0 until it is open */
    struct share *share;
    uint64_t sent, answered;   /* the highest numbers */
    uint64_t first_after_drop; /* its first call after the share's `drop_count` got this value */
    uint32_t drop_count;
    bool is_open, is_closing;
    uint64_t abandoned_ms;
    struct gateway_token token; /* of a new session with a login */
    struct gateway_identity identity;
};

struct grpc_options {
    uint64_t client_bytes, sessions_max, user_sessions_max, user_calls_max, services_max;
    uint64_t user_connections_max;
};

struct grpc_counters {
    uint64_t streams, sessions, requests, failed_requests, exhausted_requests;
    uint64_t calls, queries, revoked_sessions, floods;
};

struct grpc {
    struct grpc_options options;
    struct grpc_counters counters;
    uint64_t timeout_ms;
    struct client *clients, *due_clients;
    struct streams due;
    bool is_stopping;
};

extern struct grpc grpc;

static inline uint64_t now_ms(void)
{
    return uv_now(gateway_loop());
}

static inline size_t stream_unsent_bytes(const struct stream *stream)
{
    return stream->output.length - stream->sent_bytes;
}

static inline bool stream_has_sessions(const struct stream *stream)
{
    return stream->head.method == METHOD_SESSION || stream->head.method == METHOD_SESSIONS;
}

static inline bool stream_is_unary(const struct stream *stream)
{
    return stream->head.method == METHOD_CALL || stream->head.method == METHOD_QUERY;
}

/* ---- stream.c ---- */

void client_touch(struct client *client);
/* Takes no new streams, and closes when the others have ended. */
void client_dismiss(struct client *client);
/* Moves the stream to the end of a queue, or with NULL out of its queue. */
void stream_park(struct stream *stream, struct streams *queue);
void streams_wake(struct streams *queue);
/* The first unread message, until another is unpacked. NULL: it is incomplete, or the stream has
 * ended. */
void *stream_peek(struct stream *stream, const ProtobufCMessageDescriptor *type);
void stream_take(struct stream *stream);
void stream_reject(struct stream *stream, struct problem problem);
/* Drops the input that was taken, and gives the client a window until the stream has `needed_bytes`
 * of input. False: the stream waits for that window. */
bool stream_invite(struct stream *stream, size_t needed_bytes);
void stream_ignore_input(struct stream *stream);
/* Sends the response's headers, unless they are sent. */
void stream_respond(struct stream *stream);
void stream_send(struct stream *stream, const ProtobufCMessage *message);
/* True if the client has given no window for a tick or longer. */
bool stream_is_stuck(const struct stream *stream);
/* The status follows the stream's output. `error` is a code of leat/error.h, or 0. */
__attribute__((format(printf, 4, 5))) void stream_fail(struct stream *stream, enum status status,
                                                       int error, const char *format, ...);
/* With the status that fits the error. */
void stream_refuse(struct stream *stream, int error, const char *why);
void stream_succeed(struct stream *stream);
/* Gives up all but the output. */
void stream_release(struct stream *stream);

/* ---- logins.c ---- */

/* True while the connection must begin no further check. */
bool logins_are_busy(const struct client *client);
/* Gives a reference, or NULL without memory. The end of a check wakes the connection's streams of
 * the method Sessions, and those in `awaiting_login`. */
struct login *login_take(struct client *client, const struct credentials *given,
                         const struct gateway_token *token);
void login_drop(struct login *login);
/* Sets stream->identity. False: the stream waits, or has ended. */
bool login_find(struct stream *stream);
/* Its place among a target's shares. */
uint32_t login_share(const struct client *client, const struct gateway_identity *identity);
/* 0, or the error after a revocation, for which it writes WHY_BYTES. The target may be NULL. */
int login_review(const struct gateway_identity *identity, const struct target *target, char *why);
bool logins_are_valid(const struct client *client);
void logins_free(struct client *client);
/* False if the stream has lost its login or its right. It has then ended, and so has its session.
 */
bool login_holds(struct stream *stream);

/* ---- targets.c ---- */

extern struct streams awaiting_catalogue;

/* Sets stream->target, if the identity may invoke the service. `refresh` is 0 at first. Returns 0,
 * EAGAIN (repeat it after `awaiting_catalogue`), or a refusal, for which it writes WHY_BYTES. */
int target_admit(struct stream *stream, const struct target_kind *kind, const char *name,
                 const struct gateway_identity *identity, uint64_t *refresh, char *why);
/* Sets stream->target, if its login may invoke the service. False: it waits, or has ended. */
bool target_find(struct stream *stream, const struct target_kind *kind, const char *name);
void targets_step(void);
uint64_t targets_wait_ns(void); /* until the next step is due */
void targets_tick(void);
uint64_t targets_count(void);
void targets_stop(void);

/* ---- sessions.c ---- */

extern const struct target_kind session_target;

/* Why the Open is not valid, or NULL. */
const char *open_problem(const Leat__V1__Open *open);
/* The result points into the Open. It also sets the stream's `silence_ms`. */
struct proxy_request open_take(struct stream *stream, const Leat__V1__Open *open);
/* For the stream's target. Errors: as proxy_attach. A limit sets `ret_why`. */
int session_start(const struct stream *stream, const struct gateway_identity *identity,
                  struct proxy_request request, const struct proxy_handlers *handlers, void *owner,
                  struct session **ret_session, const char **ret_why);
/* In the handler `opened`. The result points to `token`. */
Leat__V1__Opened session_opened(const struct session *session, char token[TOKEN_TEXT_BYTES]);
/* For the stream's login and target. NULL: the stream waits, or has ended. */
struct session *session_open(struct stream *stream, struct proxy_request request,
                             const struct proxy_handlers *handlers, void *owner);
/* As proxy_call. EAGAIN also while the login has too many calls without a reply. */
int session_call(struct session *session, uint64_t number, struct span data, uint64_t deadline_ns);
/* Explains session_call's EINVAL or ETOOBIG in WHY_BYTES. */
void session_explain(const struct session *session, int error, uint64_t number, size_t bytes,
                     char *why);
void session_hear(struct session *session);
void session_close(struct session *session);
/* Its handlers are not called again. Unless it is closing, it can be resumed. */
void session_leave(struct session *session);
void sessions_tick(void);

/* ---- the methods. Each goes on with a stream that is due. ---- */

void session_stream_serve(struct stream *stream);
void shared_serve(struct stream *stream);
void call_serve(struct stream *stream);
void query_serve(struct stream *stream);
void health_serve(struct stream *stream);
void reflection_serve(struct stream *stream);

void session_stream_tick(struct stream *stream);
void shared_tick(struct stream *stream);
size_t shared_held_bytes(const struct shared *shared);
/* Sends the replies that a proxy's step has gathered. */
void replies_send(void);
/* Closes the client's unary sessions: those that are idle or revoked, or all. */
void calls_review(struct client *client, bool closes_all);
void health_publish(void);
/* False: there is no memory. */
bool reflection_start(void);
void reflection_stop(void);

/* ---- request.c ---- */

void requests_serve(void);
void requests_tick(struct client *client);
/* Ends the streams that need the cluster. Unary ones may be spared. */
void requests_end(const char *why, bool spares_unary);

/* ---- client.c ---- */

bool clients_start(void);
void clients_stop(void);
void *client_open(struct gateway_connection *connection);
size_t client_input(void *session, const uint8_t *data, size_t length);
void client_drained(void *session);
bool client_has_login(void *session);
size_t client_held_bytes(void *session);
void client_closed(void *session);
void clients_send(void);
void client_tick(struct client *client);

#endif
