/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller appends its calls to NAME.in, and picks its replies out of NAME.out or a ring. It never
 * sends a call twice: libleat's own session carries an append over a failover, and if that fails,
 * this session ends (SV7).
 *
 * `lock` guards everything. The keeper's thread takes it only while the program is idle, so a
 * program with one thread finds it free.
 */
#ifndef LEAT_CALLER_PRIVATE_H
#define LEAT_CALLER_PRIVATE_H

#include <assert.h>
#include <stdatomic.h>
#include <unistd.h>

#include "leat/caller.h"
#include "leat/channel.h"
#include "machine/queue.h"
#include "protocol/calls.h"
#include "protocol/ring.h"
#include "query/asker.h"
#include "store/cursor.h"
#include "store/store.h"
#include "store/system.h"

#define COARSE_LAG_NS (10 * MILLISECOND)             /* so that no call ends early */
#define INBOX_BYTES   SERVICE_LIMIT(16u << 20, 512u) /* above it, replies wait where they are */
#define RUN_BYTES     SERVICE_LIMIT(32u << 10, 400u)
/* Of the stream, after which an acknowledgement goes with the next call, or else alone. */
#define ACK_BYTES       SERVICE_LIMIT(16u << 10, 200u)
#define ACK_ALONE_BYTES SERVICE_LIMIT(512u << 10, 600u)

/* An entry of the inbox. Its key and its value follow. */
struct queued_reply {
    uint16_t kind, has_key;
    int32_t error;
    uint32_t key_length, length;
    uint64_t number, offset;
};

struct caller_route {
    struct leat_channel channel; /* its memory is NULL while there is no ring */
    struct ring ring;
    bool has_hung_up;
    bool owes_request; /* TAG_USE_LOG is not sent yet */
    uint32_t overdue_looks, idle_looks;
    uint64_t beats, looked_ns;
    uint64_t acknowledged_pos;
    uint64_t backlog_ns; /* until then, replies are coming that did not fit into the ring */
    uint64_t joined_ns;  /* 0: the ring is not used yet */
    uint64_t connect_ns, pause_ns;
};

struct caller_queries {
    struct asker *asker;         /* NULL: the next query connects. Then none is waiting */
    uint64_t sent, ended, taken; /* as for calls */
    uint64_t awaited;
    uint64_t *deadlines_ns;
    uint64_t connections, look_ns;
    bool is_connecting, has_rung;
};

struct leat_caller {
    pthread_mutex_t lock;
    struct caller_remote *remote; /* NULL: it uses the node on its host, through `client` */
    struct leat_client *client;
    int descriptor;
    struct calls calls;
    uint64_t timeout_ns, session_timeout_ns, spin_ns;
    uint32_t in_flight_max, deadline_mask;
    bool wants_events, is_direct, has_no_session;

    uint64_t taken;         /* calls whose reply the program has */
    uint64_t *deadlines_ns; /* by number */
    uint8_t *claim;         /* its tag */
    size_t claim_length;
    struct queue draft; /* the room of a claim with direct replies */
    size_t draft_length;
    bool has_draft;
    uint64_t pumped;    /* `sent` at the last pump */
    uint64_t durable;   /* calls that are known to be in the log */
    bool is_blocked;    /* the client has refused the last append */
    bool polls_soon;    /* the program has polled after its last offers, before the keeper came */
    uint64_t peeked_ns; /* of the last poll without a timeout */
    uint64_t held_ns;   /* such a poll first left the run open; 0: none has */
    struct leat_run_writer run; /* records that are not appended yet */
    uint64_t sent_ns;           /* by the coarse clock */

    struct cursor output;
    struct caller_route route;
    struct caller_queries queries;
    uint64_t reopen_ns, misses;
    /* The program holds pointers into `given`, so replies are added to `inbox`. */
    struct queue inbox, given, reply;
    uint64_t awaited; /* the call whose reply goes to `reply` */
    bool is_sleeping, has_lost_reply;
    int connection; /* as in LEAT_REPLY_CONNECTION */
    char why[320];

    pid_t pid; /* 0: the keeper does not run */
    pthread_t keeper;
    int keeper_wake, sleeper_wake;
    atomic_uint activity; /* since the keeper last looked */
    atomic_bool is_closing;
    struct store store;
    uint8_t run_bytes[RUN_BYTES];
};

enum caller_activity {
    CALLER_SENT = 1,
    CALLER_POLLED = 2,
    CALLER_BEGAN_RUN = 4,
    CALLER_WANTS_RING = 8,
    CALLER_KEEPER_RESTS = 16, /* the two above must wake it */
};

static inline void caller_note(struct leat_caller *caller, enum caller_activity activity)
{
    if (!(atomic_load_explicit(&caller->activity, memory_order_relaxed) & activity) &&
        (atomic_fetch_or(&caller->activity, activity) & CALLER_KEEPER_RESTS) &&
        activity >= CALLER_BEGAN_RUN)
        system_signal(caller->keeper_wake);
}

static inline bool caller_has_ended(const struct leat_caller *caller)
{
    return caller->calls.error != LEAT_OK;
}

static inline bool caller_has_room(const struct leat_caller *caller)
{
    return queue_bytes(&caller->inbox) <= INBOX_BYTES || caller->awaited != 0 ||
           caller->queries.awaited != 0;
}

static inline void caller_post(struct leat_caller *caller, struct queued_reply head,
                               struct span key, struct span value)
{
    bool is_awaited = head.kind == LEAT_REPLY_CALL
                          ? head.number == caller->awaited
                          : head.kind == LEAT_REPLY_QUERY && head.number == caller->queries.awaited;
    struct queued_reply *reply = queue_add(is_awaited ? &caller->reply : &caller->inbox,
                                           sizeof(head) + key.length + value.length);
    if (!reply) {
        caller->has_lost_reply = true;
        return;
    }
    head.has_key = key.data != NULL;
    head.key_length = (uint32_t)key.length;
    head.length = (uint32_t)value.length;
    *reply = head;
    span_put(span_put((uint8_t *)(reply + 1), key), value);
}

/* Of the oldest call that has not ended. */
static inline uint64_t caller_deadline_ns(const struct leat_caller *caller)
{
    return caller->calls.ended < caller->calls.sent
               ? caller->deadlines_ns[(caller->calls.ended + 1) & caller->deadline_mask]
               : UINT64_MAX;
}

static inline void caller_end_call(struct leat_caller *caller, int error, uint64_t offset,
                                   struct span value)
{
    assert(caller->calls.ended < caller->calls.sent);
    const struct queued_reply head = {
        .kind = LEAT_REPLY_CALL, .error = error, .number = ++caller->calls.ended, .offset = offset};
    caller_post(caller, head, (struct span){0}, value);
}

/* False: the lock is held by a thread that fork() has not copied. */
static inline bool caller_lock(struct leat_caller *caller)
{
    return pthread_mutex_trylock(&caller->lock) == 0 ||
           (caller->pid == getpid() && pthread_mutex_lock(&caller->lock) == 0);
}

static inline struct leat_reply caller_take_reply(struct leat_caller *caller, struct queue *queue)
{
    const struct queued_reply *reply = queue_at(queue, queue->head_pos);
    const uint8_t *key = (const uint8_t *)(reply + 1);
    queue->head_pos += queue_extent(sizeof(*reply) + reply->key_length + reply->length);
    caller->taken += reply->kind == LEAT_REPLY_CALL;
    caller->queries.taken += reply->kind == LEAT_REPLY_QUERY;
    return (struct leat_reply){.kind = reply->kind,
                               .error = reply->error,
                               .number = reply->number,
                               .offset = reply->offset,
                               .data = key + reply->key_length,
                               .length = reply->length,
                               .key = reply->has_key ? key : NULL,
                               .key_length = reply->key_length};
}

/* ---- inbox.c ---- */

/* Ends the session, and its pending calls as unknown. `why` is a static text. */
void caller_end(struct leat_caller *caller, int error, const char *why);
/* It also ends the session. A child must not touch its parent's channel for queries. */
bool caller_is_forked(struct leat_caller *caller);
/* Takes results and output, and keeps the deadlines. Returns true if more output is waiting.
 * Otherwise the descriptor is armed. */
bool caller_pump(struct leat_caller *caller);
/* Pumps until `is_done`, the deadline or a signal. It sleeps without the lock. */
void caller_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns);

/* ---- call.c ---- */

/* Starts to append a record of the session that is no call. */
int caller_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value);
/* The same within a pump. It returns libleat's error. */
int caller_try_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value);
/* leat_caller_offer and leat_caller_call with a deadline, which is 0 for none. */
int64_t caller_lock_and_offer(struct leat_caller *caller, struct span value, uint64_t deadline_ns);
int caller_lock_and_call(struct leat_caller *caller, struct span value, uint64_t deadline_ns,
                         struct leat_reply *reply);
struct leat_reply caller_reply_of_error(const struct leat_caller *caller, int error,
                                        uint64_t number);
/* Hands the open run to the node. After an error it stays open for a later attempt. */
int caller_flush(struct leat_caller *caller);

/* ---- answers.c ---- */

/* Sends queries, takes their answers, and keeps their deadlines. It needs an asker. */
void queries_pump(struct leat_caller *caller, uint64_t now_ns);
uint64_t queries_deadline_ns(const struct leat_caller *caller);
void queries_disconnect(struct caller_queries *queries);
/* Ends the oldest query. */
void query_end(struct leat_caller *caller, int error, struct span value);
void queries_end(struct leat_caller *caller, int error, const char *why);
/* system_channel_sleep that answers and sleeper_wake end too. It waits without the lock. */
bool caller_sleep(struct leat_caller *caller, int ring, int descriptor, uint64_t timeout_ns,
                  bool *ret_has_rung);

static inline bool queries_are_waiting(const struct leat_caller *caller)
{
    return caller->queries.ended < caller->queries.sent;
}

/* ---- route.c ---- */

bool route_wants_ring(const struct leat_caller *caller);
/* Asks the node for a ring. It waits without the lock. */
void route_connect(struct leat_caller *caller);
/* Asks the service to use that ring, if there is one. */
void route_join(struct leat_caller *caller);
/* Moves the ring's new bytes to calls.stream, or leaves the ring. EAGAIN: neither was due. */
int route_read(struct leat_caller *caller, uint64_t now_ns);
/* Output was trimmed unread, while the caller awaited neither a reply nor events. */
void route_pass_trim(struct leat_caller *caller);
/* Sends what is due. */
void route_step(struct leat_caller *caller, uint64_t now_ns);
void route_acknowledge(struct leat_caller *caller);
/* system_sleep for a caller that uses a ring. It waits without the lock. */
bool route_sleep(struct leat_caller *caller, uint64_t waited_ns, uint64_t sleep_ns);

static inline uint64_t route_unacknowledged(const struct leat_caller *caller)
{
    const struct calls *calls = &caller->calls;
    return calls->route == ROUTE_RING ? calls->read.position - caller->route.acknowledged_pos : 0;
}

#endif
