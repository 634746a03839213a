/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv's sessions and its way to the log. One thread. Tests: tests/apps/test_kv.py.
 *
 *   main.c     options, the state machine's callbacks, metrics
 *   kv.c       the shared state, and the clock
 *   session.c  requests, in the order of a connection
 *   server.c   commands that concern the connection or the server
 *   batch.c    one record for all commands of a turn, and their replies
 *   waiters.c  commands with WAIT
 *
 * Replies keep the order of requests. A session's requests are of three sorts:
 *   logged  run when their record is applied: writes, reads behind writes, and reads that met a key
 *           that is due, because only log time may expire it;
 *   reads   run after a barrier. A write waits until the session has no such read;
 *   local   answered at once, so they wait until the session has no other request.
 */
#ifndef LEAT_KV_H
#define LEAT_KV_H

#include "commands.h"

#define KV_REDIS_VERSION "7.0.0" /* whose commands clients may assume */

struct session {
    struct gateway_connection *connection; /* NULL: it has closed */
    bool is_resp3;
    char name[64];

    unsigned logged; /* requests in batches */
    size_t logged_bytes;
    struct gateway_buffer reads;
    unsigned read_count;
    unsigned reads_asked, reads_cleared; /* of the first reads: in the barrier, and past it */
    bool is_stalled;                     /* the connection is paused until requests end */

    struct gateway_buffer waiting; /* a command that may wait; it is the only request */
    bool is_parked;
    uint64_t wait_until_ms; /* 0: it has not waited yet */
    uint64_t resume_from;
    struct session *next_parked;

    bool in_multi, multi_has_failed;
    unsigned multi_flags;
    struct gateway_buffer multi, watched;

    bool hello_is_resp3; /* during the login of a HELLO */
    char hello_name[64];
};

struct kv {
    uint32_t log;
    struct leat_service *service;
    struct store *store;
    size_t command_bytes; /* the largest */
    uint64_t commands, records, started_ms;
};

extern struct kv kv;

/* kv.c: milliseconds since 1970 by this host's clock. */
uint64_t kv_clock_ms(void);

/* session.c */
void *session_open(struct gateway_connection *connection);
size_t session_input(void *state, const uint8_t *data, size_t length);
void session_drained(void *state);
void session_close(void *state);
/* Returns the one reply, empty. `session` is NULL for a command of another gateway. */
struct reply *session_reply(const struct session *session);
void session_send(struct session *session);
/* Sends the reply of a command that ran, or parks the session. */
void session_conclude(struct session *session, const struct call *call);
/* After a request ended: resumes the input, or frees a closed session. */
void session_settle(struct session *session);
bool session_may(struct session *session, unsigned flags); /* false: it wrote the error */
void session_unwatch(struct session *session);
void session_reset(struct session *session);
void sessions_release(void);

/* server.c: writes the reply, unless the command continues later. False: no such command. */
bool server_run(struct session *session, const struct text *words, unsigned count);

/* batch.c */
void batch_add(struct session *session, enum code code, const struct text *arguments,
               unsigned count);
void batch_tick(void); /* appends an empty record, unless a record is on its way */
void batch_flush(void);
int batch_apply(void *context, const struct leat_command *command);
void batch_failed(void *context, void *user, int error);
void batches_release(void);

/* waiters.c */
void waiter_park(struct session *session);
void waiter_leave(struct session *session);
void waiters_look(void);
unsigned waiters_count(void);

#endif
