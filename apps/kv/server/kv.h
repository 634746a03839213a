/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv's sessions and its way to the log. One thread. Tests: tests/apps/test_kv*.py.
 * A file calls only those above it:
 *
 *   executor.c  the fiber on which commands run, in slices
 *   session.c   a connection's state and replies
 *   clock.c     this gateway's view of the keyspace's time
 *   batch.c     one record for all commands of a turn; large commands in parts
 *   waiters.c   commands with WAIT; channels.c: subscriptions
 *   roster.c    the other gateways; sentinel.c: the commands with which clients find them
 *   apply.c     applying records; reads.c: reads outside the log
 *   gate.c      holding a request back until the cluster and the keyspace can take it
 *   info.c      INFO and CONFIG; local.c: the other commands of the connection or the server
 *   requests.c  requests, in the order of a connection
 *
 * Replies keep the order of requests. A session's requests are of three sorts:
 *   logged  run when their record is applied: writes, reads behind writes, and reads that met a key
 *           that is due, because only a record may expire it;
 *   reads   run after a barrier. A write waits until the session has no such read;
 *   local   answered at once, so they wait until the session has no other request.
 *
 * Stock clients send a command again if they get no reply, which would apply a write twice. So a
 * write gets one within kv.write_ms, and before the gateway closes its connection or stops.
 */
#ifndef LEAT_KV_H
#define LEAT_KV_H

#include "commands/commands.h"

#define KV_REDIS_VERSION "7.0.0"                         /* whose commands clients may assume */
#define KV_NOTE_BYTES    (8 + sizeof(struct clock_note)) /* the command that begins a record */

/* A command on its way to the log in parts. */
struct upload {
    struct gateway_buffer head, body; /* its bytes */
    size_t sent_bytes;
    struct part_name name; /* of the next part */
    unsigned flying;
    bool is_open, has_failed;
};

/* A barrier that the next request waits for, and then the steps of an upgrade that it has tried. */
enum sync { SYNC_NONE, SYNC_ASKED, SYNC_PASSED, SYNC_FAILED, SYNC_UPGRADED, SYNC_SECURED };

struct session {
    struct gateway_connection *connection; /* NULL: it has closed */
    struct session *next, **link;          /* among the open ones */
    bool is_resp3;
    unsigned db;
    char name[64];

    unsigned logged, logged_reads; /* requests in batches; reads among them since it was quiet */
    size_t logged_bytes;
    struct upload upload;
    struct gateway_buffer reads;
    unsigned read_count;
    unsigned reads_asked, reads_cleared; /* of the first reads: in the barrier, and past it */
    bool is_queued, is_running;          /* its cleared reads, for the executor */
    struct session *next_queued;
    bool is_stalled;   /* the connection is paused until requests end */
    bool is_exclusive; /* no request may join the unanswered one */

    uint64_t silent_since_ms; /* its client has waited for the next reply since then */
    bool is_deferred;         /* the next request has been seen before */
    bool has_write;           /* among its requests since it was quiet */

    enum sync sync;
    bool was_healthy;       /* the gateway, at any of this connection's commands */
    bool is_held;           /* the next request waits for health or the roster, */
    uint64_t held_until_ms; /* but no longer than this; 0: it has not waited yet */

    struct gateway_buffer waiting; /* a command that may wait; it is the only request */
    bool is_parked;
    uint64_t wait_until_ms; /* 0: it has not waited yet */
    uint64_t resume_from;
    struct session *next_parked;

    bool in_multi, multi_has_failed;
    unsigned multi_flags, multi_db;
    bool multi_selects;
    struct gateway_buffer multi, watched;

    struct subscription *subscriptions;
    unsigned subscription_count;
    size_t subscription_bytes;

    bool hello_is_resp3; /* during the login of a HELLO */
    char hello_name[64];
};

struct kv {
    const char *log_name;
    uint32_t log;
    struct leat_service *service;
    struct store *store;
    struct session *sessions;
    size_t command_bytes; /* of the largest record */
    uint64_t timeout_ms, write_ms;
    bool is_stopping;
    uint64_t commands, records, malformed_records, started_ms;
};

extern struct kv kv;

/* A command that the gateway answers by itself. Its session is quiet. */
struct local_call {
    struct session *session;
    struct reply *reply;
    const char *name;
    const struct text *arguments;
    unsigned count;
};

/* executor.c. While it is busy, others may read the store's counters, and nothing else of it. */
bool executor_start(void);
bool executor_is_busy(void);
bool executor_is_inside(void); /* the caller is a job */
/* Runs the job until it ends or the slice is over. The service is paused until it ends. */
void executor_run(void (*job)(void));
void executor_rest(void); /* in a job, lets the loop turn if the slice is over */
void executor_turn(void); /* begins a slice, and continues the job */
void executor_stop(void); /* finishes the job */
/* While it is held, the service stays paused after the job. */
void executor_hold(bool holds);
bool executor_is_held(void);

/* session.c */
void *session_open(struct gateway_connection *connection);
void session_detach(struct session *session);
bool session_is_quiet(const struct session *session);   /* it has no unanswered request */
bool session_is_overdue(const struct session *session); /* its client may have given up */
/* Returns the caller's reply, empty. `session` is NULL for a command of another gateway. */
struct reply *session_reply(const struct session *session);
void session_send(struct session *session);
/* After a request ended: resumes the input, or frees a closed session. */
void session_settle(struct session *session);
bool session_has_right(const struct session *session, unsigned flags);
bool session_may(struct session *session, unsigned flags); /* false: it wrote the error */
void session_unwatch(struct session *session);
void session_reset(struct session *session); /* ends a transaction */
void sessions_release(void);

/* clock.c */
uint64_t clock_now_ms(void); /* monotonic */
void clock_reset(void);      /* the store is new */
/* After record_begin. `sent_ms` is when this gateway appended the record; 0: it did not. */
void clock_observe(uint64_t former_log_ns, uint64_t sent_ms);
void clock_estimate(struct call *call); /* for a call outside the log */
struct clock_note clock_note(void);
bool clock_wants_record(void);

/* batch.c */
enum member_kind { MEMBER_REPLY, MEMBER_SILENT, MEMBER_PART };

/* A command of a batch. */
struct member {
    struct session *session; /* NULL: the gateway's own */
    size_t bytes;
    enum member_kind kind;
};

struct batch {
    struct batch *next;
    struct gateway_buffer members;
    uint64_t sent_ms;
    /* By the loop's clock. 0: it has no client's write. UINT64_MAX: at the service's timeout. */
    uint64_t answer_by_ms;
    uint64_t history; /* that its note names */
    int error;        /* it has failed */
    bool is_answered;
};

bool batch_is_large(size_t command_bytes); /* it may need parts, and must be the only request */
/* A large EXEC takes the session's `multi` with it. */
void batch_add(struct session *session, const struct order *order);
void batch_add_silent(const struct order *order); /* of the gateway itself */
/* The session waits for these two, and gets no reply. The second needs STORE_VERSION. */
void batch_upgrade(struct session *session);
void batch_secure(struct session *session); /* sets the guard, and replaces POLICY_OLDEST */
void batch_set_policy(struct session *session, enum policy policy); /* likewise; it may be NULL */
uint64_t batch_history(void); /* the log's id now; 0: not known */
void batch_note_read(const struct entry *entry);
void batch_tick(bool needs_record); /* unless a record is on its way */
void batch_flush(void);
/* Its record is being applied. Returns its members, unless they were answered. */
const struct member *batch_take(struct batch *batch, size_t *ret_count);
void member_end(const struct member *member, bool has_run);
void batch_free(struct batch *batch);
void batch_failed(struct batch *batch, int error);
bool batches_are_awaited(void); /* by a client that has sent a write */
void batches_give_up(void);     /* answers those as unknown */
void batches_release(void);

/* waiters.c */
/* Sends the reply of a command that ran, or parks the session. */
void waiter_conclude(struct session *session, const struct call *call);
void waiter_leave(struct session *session);
void waiters_look(void);
unsigned waiters_count(void);

/* channels.c */
void serve_subscribe(const struct local_call *call);
void serve_unsubscribe(const struct local_call *call);
void serve_pubsub(const struct local_call *call);
int64_t channels_publish(struct text channel, struct text message);
void channels_leave(struct session *session);
void channels_interrupt(void); /* messages were missed */
uint64_t channels_count(bool of_patterns);

/* roster.c */
#define ROSTER_MAX 64u
/* With a wildcard address, the gateway takes no part. */
void roster_open(const struct gateway_address *address, uint64_t log_created_ns);
void roster_turn(void);
void roster_leave(void);
void roster_observe(struct text bytes); /* the argument of an ECHO in the log */
void roster_ask(void);                  /* a client uses Sentinel */
bool roster_is_used(void);              /* one ever did, at any gateway */
bool roster_is_settled(void);           /* the others have had the time to answer roster_ask */
const struct gateway_address *roster_master(void); /* NULL: no gateway is live */
unsigned roster_others(const struct gateway_address *ret_addresses[ROSTER_MAX]);

/* sentinel.c */
struct sentinel_options {
    const char *name, *announce;
};
extern struct sentinel_options sentinel_options;
bool sentinel_options_check(void); /* prints what is wrong */
void sentinel_start(uint64_t log_created_ns);
unsigned sentinel_needs(const struct text *arguments, unsigned count);
void serve_sentinel(const struct local_call *call);

/* apply.c */
extern const struct call_hooks apply_hooks;
int apply_record(const struct leat_command *command, struct batch *batch);
void apply_release(void);

/* reads.c */
void reads_add(struct session *session, const struct order *order);
void reads_ask(struct session *session);
void reads_resume(struct session *session);
void reads_run(void); /* those that passed their barrier */

/* gate.c */
enum need {
    NEEDS_CLUSTER = 1,
    NEEDS_UPGRADE = 2, /* to STORE_VERSION, with the guard and without POLICY_OLDEST */
    NEEDS_BARRIER = 4,
    NEEDS_ROSTER = 8,
    NEEDS_HASTE = 16, /* it writes, so kv.write_ms limits its wait */
};
enum gate { GATE_OPEN, GATE_WAIT, GATE_REFUSED /* it wrote the error */ };
enum gate gate_check(struct session *session, unsigned needs);
void gate_look(void);
void gate_health_changed(bool is_healthy);

/* info.c */
void serve_info(const struct local_call *call);
void serve_config(const struct local_call *call);
void serve_role(const struct local_call *call);
unsigned config_needs(const struct text *arguments, unsigned count);

/* local.c */
struct local_command {
    const char *name;
    void (*serve)(const struct local_call *call);
    unsigned fewest, most, flags, needs;
    bool is_open;         /* needs no login */
    bool is_for_listener; /* a subscribed RESP2 connection may send it */
    unsigned (*needs_of)(const struct text *arguments, unsigned count); /* replaces `needs` */
};
const struct local_command *local_find(struct text name); /* NULL: none */

/* requests.c: the callbacks of struct gateway_program. */
size_t requests_input(void *state, const uint8_t *data, size_t length);
void requests_drained(void *state);
bool requests_are_working(void *state);
size_t requests_held_bytes(void *state);
void requests_close(void *state);

#endif
