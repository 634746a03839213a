/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller numbers the calls of its sessions, keeps their deadlines, and queues their replies. A
 * proxy (proxy/local.h) or a link to gateways (remote/remote.h) carries them. A caller without
 * LEAT_CALLER_SESSIONS is the same with one session, and ends with that.
 *
 *   caller.c, add.c, call.c, poll.c, query.c    the program's functions
 *   keeper.c                                    the thread that pumps when nobody else does
 *   wait.c                                      the pump, and the ways to wait for it
 *   session.c, inbox.c, answers.c               what the pump finds: ends, deadlines, replies
 *   due.c                                       when the next pump is needed
 *
 * `lock` guards everything. While the program's thread sleeps in a wait, no other one pumps.
 */
#ifndef LEAT_CALLER_PRIVATE_H
#define LEAT_CALLER_PRIVATE_H

#include <assert.h>
#include <stdatomic.h>

#include "leat/caller.h"
#include "leat/server.h"
#include "machine/queue.h"
#include "protocol/states.h"
#include "proxy/local.h"
#include "query/asker.h"
#include "remote/remote.h"

#define COARSE_LAG_NS (10 * MILLISECOND) /* so that no call ends early */
#define HOLD_NS (8 * MILLISECOND / 10)   /* that a call waits for others, before a thread wakes */
#define BURST   SERVICE_LIMIT(32u, 2u)   /* unanswered calls or queries that leave one by one */
/* Of replies that the program has not taken. Above it, they wait where they are. */
#define INBOX_BYTES   SERVICE_LIMIT(16u << 20, 512u)
#define SESSION_BYTES SERVICE_LIMIT(256u << 10, 256u) /* the same for one of many sessions */
#define CALLER_SLOTS  SERVICE_LIMIT(4096u, 8u)
#define ASKER         2u /* its place among the descriptors of a wait */
#define WHY_BYTES     320u

struct caller_session {
    struct leat_caller *caller;
    union {
        struct proxy_session *local;
        struct remote_session *remote;
    }; /* until it is closed */
    int64_t handle; /* its remainder by CALLER_SLOTS is its slot */
    uint64_t context;
    enum caller_state state;
    uint32_t deadline_mask;
    uint64_t *deadlines_ns;      /* by number */
    uint64_t sent, ended, taken; /* counts of calls. The program has the replies of those taken */
    /* By window_bytes: what has come, what the program has taken of it, and what may come. */
    int64_t posted_bytes, taken_bytes, window;
    int64_t widen_bytes; /* of those taken, at which the window moves on */

    uint64_t id;
    uint64_t changed_ns; /* when it began to open or to close */
    uint64_t excused_ns; /* until then, replies are coming that the program was too slow for */
    bool is_paused;
    bool is_awaited; /* by leat_caller_add, so the program has no handle for it */
    int error;       /* why it is closed */
};

/* An entry of the inbox. Its key and its value follow. */
struct queued_reply {
    struct caller_session *session;
    uint8_t kind, has_key;
    int16_t error;
    uint32_t key_length;
    uint64_t length, number, offset;
};

struct caller_queries {
    struct asker *asker;         /* NULL: the next query connects. Then none is waiting */
    uint64_t sent, ended, taken; /* as for calls */
    uint64_t awaited;
    uint64_t *deadlines_ns;
    uint32_t deadline_mask;
    uint64_t connections, look_ns;
    bool is_connecting, has_rung;
};

/* For leat_caller_fd. */
struct caller_watch {
    int descriptor; /* -1: the program has not asked for it */
    int event;      /* a member, which is set while a poll has work that no other member shows */
    bool is_set;
    struct system_wait members;
};

struct leat_caller {
    pthread_mutex_t lock;
    struct proxy *proxy; /* one of these two, or none for a local caller without a session */
    struct remote_link *remote;
    struct caller_session *sole; /* NULL: it has many sessions, or is only for queries */
    uint64_t timeout_ns, session_timeout_ns, spin_ns;
    uint64_t least_session_timeout_ns; /* from the environment; 0: none */
    uint32_t in_flight_max;
    int64_t window_bytes; /* of each session */
    bool wants_events, is_direct, has_many;
    int error; /* the caller has ended */

    uint64_t sent, ended; /* calls of all sessions */
    uint64_t pumped;      /* `sent` at the last pump */
    bool polls_soon;      /* the program has polled after its last offers, before the keeper came */
    uint64_t sent_ns;     /* of the last call, by the coarse clock */
    uint64_t call_deadline_ns; /* of the calls that wait; 0: none does */
    uint64_t held_ns;          /* since then, something waits to be sent; 0: nothing does */
    uint64_t peeked_ns;        /* of the last poll without a timeout */
    uint64_t deadline_ns;      /* no call, open or close times out earlier */
    uint64_t opened_ns;        /* of the last session that has opened */
    void *claim;               /* the room of a claim: in shared memory, or else in `draft` */
    size_t claim_length;
    struct queue draft;

    /* The program holds pointers into `given`, so replies are added to `inbox`. */
    struct queue inbox, given, reply;
    struct caller_session *awaited; /* whose call with this number has its reply go to `reply`: */
    uint64_t awaited_number;
    struct caller_session nobody; /* of the replies that belong to no session */
    bool has_lost_reply, is_woken;
    int connection; /* as in LEAT_REPLY_CONNECTION */
    struct caller_queries queries;

    bool is_sleeping;
    struct system_wait sleep; /* what that thread waits for */
    int sleeper_wake;
    uint64_t pumped_ns;
    bool has_more; /* for the next pump */
    struct caller_watch watch;

    unsigned forks; /* system_forks at the open */
    bool has_keeper;
    bool is_watched; /* the keeper sleeps on the descriptors */
    pthread_t keeper;
    int keeper_wake;
    _Atomic uint64_t due_ns;    /* when the keeper must take the lock */
    _Atomic uint64_t keeper_ns; /* when it will look at that */
    _Atomic uint64_t alert_ns;  /* until then, it looks every HOLD_NS without being woken */
    atomic_bool is_closing;

    uint32_t slot_end, free_slot;
    int64_t last_serial;
    struct caller_session **slots;
    char why[WHY_BYTES]; /* why the caller has ended, or else why its last open has failed */
    struct store store;
};

static inline bool caller_has_ended(const struct leat_caller *caller)
{
    return caller->error != LEAT_OK;
}

/* For answers to queries. */
static inline bool caller_has_room(const struct leat_caller *caller)
{
    return queue_bytes(&caller->inbox) <= INBOX_BYTES || caller->awaited ||
           caller->queries.awaited != 0;
}

/* False in the child of a fork(), where a thread that was not copied may hold the lock. A child
 * must not touch its parent's connections and channels either. */
static inline bool caller_lock(struct leat_caller *caller)
{
    if (caller->forks != system_forks)
        return false;
    pthread_mutex_lock(&caller->lock);
    return true;
}

static inline bool caller_takes_answers(const struct leat_caller *caller)
{
    return !caller_has_ended(caller) && caller_has_room(caller);
}

static inline struct caller_session *caller_find(const struct leat_caller *caller, int64_t handle)
{
    uint32_t slot = (uint32_t)((uint64_t)handle % CALLER_SLOTS);
    struct caller_session *session = slot < caller->slot_end ? caller->slots[slot] : NULL;
    return session && session->handle == handle ? session : NULL;
}

/* ---- inbox.c ---- */

/* What a proxy or a link calls. The owner is a caller_session. */
extern const struct proxy_handlers caller_handlers;

/* For a reply that takes nothing of its session's window. */
void caller_post(struct leat_caller *caller, struct queued_reply head, struct span value);
/* Ends the oldest query. `owner` is the caller. */
void query_end(void *owner, int error, struct span value);
/* Ends the session's oldest call without a reply from the service. */
void session_end_call(struct caller_session *session, int error, const char *why);
/* Lets the session get its window's worth beyond this much of what has come. */
void session_widen(struct caller_session *session, int64_t beyond_bytes);

/* ---- poll.c ---- */

/* The reply that a call or a query has waited for. */
struct leat_reply caller_take_awaited(struct leat_caller *caller, uint64_t number);
struct leat_reply caller_reply_of_error(const struct leat_caller *caller, int error,
                                        uint64_t number);
/* Frees the sessions whose last reply nobody has taken. Returns how many calls they had left. */
uint64_t inbox_release(struct leat_caller *caller);

/* ---- add.c ---- */

/* If it `waits`, it returns 0 once the session is open. It explains an error in the store. After
 * one it may still have given a session, which is closed. */
int session_add(struct leat_caller *caller, const struct leat_session_options *options, bool waits,
                struct caller_session **ret_session);

/* ---- session.c ---- */

void session_take_opened(void *owner, uint64_t id, uint64_t last_number);
void session_take_ended(void *owner, int error, bool is_resumable, const char *why);
void session_close(struct caller_session *session);
void session_free(struct caller_session *session);
/* Of its oldest call, or else of its open or its close. */
uint64_t session_deadline_ns(const struct caller_session *session);
/* Ends the calls, opens and closes that are late. */
void sessions_keep_deadlines(struct leat_caller *caller, uint64_t now_ns);
/* Ends all sessions, and their pending calls as unknown. `why` is a static text. */
void caller_end(struct leat_caller *caller, int error, const char *why);

/* ---- wait.c ---- */

/* Sends, takes results and output, and keeps the deadlines. It sets caller->has_more. */
void caller_pump(struct leat_caller *caller, uint64_t now_ns);
/* The same after a refused offer, which a program may only repeat. It leaves that to a sleeper. */
void caller_make_room(struct leat_caller *caller);
/* Sends what waits. */
void caller_flush(struct leat_caller *caller);
/* Asks the processes to ring those descriptors. False: pump again instead of sleeping. */
bool caller_arm(struct leat_caller *caller, const struct system_wait *wait);
/* After the sleep, with the descriptors' results. */
void caller_disarm(struct leat_caller *caller, const struct system_wait *wait,
                   const struct pollfd *descriptors);
/* Pumps until `is_done`, the deadline or a signal. It sleeps without the lock. */
void caller_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns);
/* Before the program waits on leat_caller_fd's descriptor. */
void watch_arm(struct leat_caller *caller);

/* ---- keeper.c ---- */

int keeper_start(struct leat_caller *caller);
void keeper_stop(struct leat_caller *caller);

/* ---- due.c ---- */

struct system_wait caller_wait(const struct leat_caller *caller);
void sleeper_wake(struct leat_caller *caller);
/* After anything that changes what the caller waits for. Tells the keeper, and a sleeper. */
void caller_publish(struct leat_caller *caller, const struct system_wait *wait);
void caller_republish(struct leat_caller *caller);
/* Something waits for the next pump, or for HOLD_NS. */
void caller_hold(struct leat_caller *caller);
/* The same for work that a sleeper must do at once. */
void caller_stir(struct leat_caller *caller);

/* ---- query.c and answers.c ---- */

/* leat_caller_submit with the lock. `session` has the login, and may be NULL. */
int64_t query_submit(struct leat_caller *caller, const struct caller_session *session,
                     struct span value, struct leat_reply *reply);
/* Sends queries, takes their answers, and keeps their deadlines. It needs an asker. */
void queries_pump(struct leat_caller *caller, uint64_t now_ns);
void queries_disconnect(struct caller_queries *queries);
void queries_end(struct leat_caller *caller, int error, const char *why);

static inline bool queries_are_waiting(const struct leat_caller *caller)
{
    return caller->queries.ended < caller->queries.sent;
}

static inline uint64_t queries_deadline_ns(const struct leat_caller *caller)
{
    const struct caller_queries *queries = &caller->queries;
    return queries_are_waiting(caller)
               ? queries->deadlines_ns[(queries->ended + 1) & queries->deadline_mask]
               : UINT64_MAX;
}

#endif
