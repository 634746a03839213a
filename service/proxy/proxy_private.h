/* SPDX-License-Identifier: Apache-2.0
 *
 * What the proxy's files share. See proxy.h, and machine/remote.h for the records.
 *
 * The `front` reader follows the end of NAME.out, and serves every session that is not behind. A
 * session falls behind when it resumes, or when output arrives while it is paused. Such sessions
 * take turns with the `rear` reader. A turn begins at one session's position, and serves all others
 * whose position it passes. They are no longer behind when it reaches the front.
 */
#ifndef LEAT_SERVICE_PROXY_PRIVATE_H
#define LEAT_SERVICE_PROXY_PRIVATE_H

#include "leat/channel.h"
#include "machine/sessions.h"
#include "protocol/direct_stream.h"
#include "protocol/ring.h"
#include "proxy/local.h"
#include "store/cursor.h"
#include "store/store.h"
#include "store/system.h"

#define PROXY_SLOTS     (2 * SESSIONS_MAX) /* a session can be here twice while it resumes */
#define PROXY_RUN_BYTES SERVICE_LIMIT(32u << 10, 400u)

#define LOOK_AGAIN_NS (50 * MILLISECOND) /* for what no descriptor announces */
/* Of direct replies, after which the acknowledgements go with the next call. Each session needs its
 * own, so many of them wait for ACK_EACH_BYTES on average. One of them may have all the bytes, so
 * ACK_MAX_BYTES is half of what a machine keeps for a session. */
#define ACK_BYTES      SERVICE_LIMIT(16u << 10, 200u)
#define ACK_EACH_BYTES SERVICE_LIMIT(2u << 10, 150u)
#define ACK_MAX_BYTES  SERVICE_LIMIT(2u << 20, 400u)

struct proxy_reader {
    struct cursor cursor;
    uint64_t offset; /* everything below it was seen. After a rollback, the cursor is lower */
    uint64_t reopen_ns, misses;
    uint32_t session_count;
};

struct session_route {
    bool is_cut;       /* it takes no more from the ring, and leaves that as soon as it can */
    bool owes_request; /* TAG_USE_LOG is not sent yet */
    uint64_t acknowledged_pos;
    /* With a shared ring. Its replies up to checked_number were published, and those up to
     * mark_number lie below mark_pos in the ring. Its last chunk ends at chunk_pos. */
    uint64_t checked_number, mark_number, mark_pos, chunk_pos;
    struct direct_stream stream;
};

struct proxy_session {
    struct proxy *proxy;
    void *owner;
    struct proxy_session *next;  /* in its bucket */
    struct proxy_reader *reader; /* NULL: it is behind, and waits */
    enum proxy_state state;
    bool wants_events, is_paused;
    bool is_ending;    /* proxy_end was called, perhaps before it was confirmed */
    bool is_announced; /* its first handler has returned */
    bool has_output;   /* while it opens */
    int16_t epoch;
    uint32_t slot;
    uint64_t id, serial, timeout_ns;
    uint64_t sent;
    uint64_t answered;      /* the last reply's number. UINT64_MAX: not known yet after a resume */
    uint64_t position;      /* a reader delivers nothing below it */
    uint64_t opened_offset; /* of the output that has confirmed it */
    uint64_t window, delivered_bytes;
    uint64_t sent_ns; /* its last record is no older */
    struct session_route route;
};

/* A local caller's ring, and what its sessions' routes have in common. */
struct proxy_route {
    struct leat_channel channel; /* its memory is NULL while there is no ring */
    struct ring ring;
    struct queue chunks; /* of a shared ring, which are not taken yet */
    bool has_hung_up, is_armed;
    bool is_ready;     /* sessions may join it */
    bool was_silent;   /* the ring that the only session has left last */
    bool wants_events; /* a session that has joined does */
    bool may_await;    /* false: no session awaits a reply from a shared ring */
    bool needs_review; /* a session has changed since the next two were set */
    bool needs_ring;   /* a session would join one */
    bool needs_log;    /* a session expects something there */
    uint32_t overdue_looks, idle_looks;
    uint64_t beats, looked_ns;
    uint64_t backlog_ns; /* until then, replies are coming that did not fit into the ring */
    uint64_t joined_ns;  /* 0: the ring is not used yet */
    uint64_t connect_ns, pause_ns, connections;
    /* What has come since the last acknowledgements, and the slots of its sessions. */
    uint64_t owed_bytes;
    uint32_t owing_count;
    uint64_t owing[BITS_WORDS(PROXY_SLOTS)];
};

struct proxy_follow {
    uint64_t marked_ns, offset; /* of the front */
    uint64_t span_ns;           /* after a step, until the next one is due for the output's sake */
};

struct proxy {
    struct proxy_handlers handlers;
    struct leat_client *client;
    int descriptor;
    int error;
    uint64_t id, serial;
    uint64_t format;       /* of the service */
    uint64_t stepped_ns;   /* when the last step began */
    uint64_t history;      /* of NAME.in, when the proxy was opened */
    bool has_seen_history; /* its node has published that */
    uint64_t worked_ns;
    bool has_worked;

    struct proxy_session *slots[PROXY_SLOTS];
    struct proxy_session *buckets[PROXY_SLOTS]; /* by id. A resuming session is in none */
    uint32_t slot_end, free_slot;               /* all used ones are below; no free one is below */
    struct proxy_session *served;               /* by the running handler. NULL: it has detached */

    struct leat_run_writer run; /* records that are not appended yet */
    uint64_t last_call_serial;  /* of the session whose call ends the run; 0: none */
    uint64_t attempt;           /* counts failures, so that each ends the sessions once */
    int append_error;           /* that has yet to end them */
    bool is_blocked;            /* the client has refused the run */
    bool owes_closes;
    uint8_t *claim;       /* the head of a record that is being written; NULL: none */
    uint64_t appended_ns; /* of the first append since results were taken; 0: none */
    uint64_t waiting_ns;  /* since then, appends wait and none has ended; 0: none waits */
    uint64_t report_ns;   /* when `heard` is due; UINT64_MAX: it is empty */
    uint8_t heard[(PROXY_SLOTS + 7) / 8];

    struct proxy_reader front, rear;
    uint64_t command_hash; /* of the front's last output; 0: not known */
    uint64_t turn_end;     /* the rear's offset at which a waiting session gets its turn */
    uint64_t turn_end_ns;
    uint32_t turn_slot;
    bool has_waiting; /* false: no session waits for a turn */

    bool is_local; /* then it has these: */
    struct local_options local;
    struct proxy_session *sole; /* with has_one_session */
    uint64_t durable;           /* the number of its last call that is known to be in the log */
    uint64_t keepalive_ns;      /* none is due earlier */
    struct proxy_follow follow;
    struct proxy_route route;

    struct store *store;
    uint8_t run_bytes[PROXY_RUN_BYTES];
};

static inline bool session_is_confirmed(const struct proxy_session *session)
{
    return session->state >= PROXY_OPEN;
}

/* Its replies and events wait in the log. */
static inline bool session_is_held(const struct proxy_session *session)
{
    return session->is_paused || session->delivered_bytes >= session->window;
}

static inline bool session_uses_ring(const struct proxy_session *session)
{
    const struct session_route *own = &session->route;
    return own->stream.route == ROUTE_RING || (own->stream.route == ROUTE_JOINING && !own->is_cut);
}

/* Then the proxy reads no output. With many sessions it always does. */
static inline bool sole_is_on_ring(const struct proxy *proxy)
{
    return proxy->sole && proxy->sole->route.stream.route == ROUTE_RING;
}

static inline bool proxy_reads_ring(const struct proxy *proxy)
{
    return proxy->local.has_one_session ? sole_is_on_ring(proxy) && !session_is_held(proxy->sole)
                                        : proxy->route.joined_ns != 0;
}

/* A caller's only session is never left behind: its output waits, or comes through a ring. */
static inline bool proxy_may_read(const struct proxy *proxy)
{
    return !proxy->local.has_one_session ||
           (proxy->sole && !session_is_held(proxy->sole) && !sole_is_on_ring(proxy));
}

static inline struct proxy_session *proxy_find(const struct proxy *proxy, uint64_t id)
{
    struct proxy_session *session = proxy->buckets[id % PROXY_SLOTS];
    while (session && session->id != id)
        session = session->next;
    return session;
}

/* ---- proxy.c ---- */

/* NULL: out of memory. */
struct proxy *proxy_new(struct store *store, const struct proxy_handlers *handlers);
/* With the store's client, at the output's end. */
int proxy_begin(struct proxy *proxy);
/* Ends the sessions that an error or a stall concerns. */
void sessions_review(struct proxy *proxy, uint64_t now_ns);
/* Makes proxy_find give it. */
void session_list(struct proxy_session *session);
/* These two run its last handler, and free it. The first leaves it resumable. */
void session_lose(struct proxy_session *session, int error, const char *why);
void session_finish(struct proxy_session *session, int error, const char *why);
/* Likewise, for a session that the service may still have. */
void session_fail(struct proxy_session *session, const char *why);

/* ---- history.c ---- */

/* Sets proxy->error if NAME.in has a new history. True: the history is still the proxy's. */
bool history_check(struct proxy *proxy);
/* True if the session with this stored timeout was opened in another history of NAME.in (HI8). */
bool history_has_forked(const struct proxy *proxy, uint64_t timeout_ns);

/* ---- send.c ---- */

/* These add a record to the run. Error: EAGAIN. */
int send_attachment(struct proxy_session *session, const struct proxy_request *request);
int send_close(struct proxy_session *session, uint64_t reason);
int send_own(struct proxy_session *session, uint8_t kind, uint64_t number, struct span value);
/* As proxy_call. */
int send_call(struct proxy_session *session, uint64_t number, struct span data,
              uint64_t deadline_ns);
/* These two append one record, behind the run. Errors: EAGAIN, ETOOBIG, ENOMEM. */
int send_claim(struct proxy *proxy, size_t length, uint64_t deadline_ns, void **ret_bytes);
int send_claimed(struct proxy *proxy, struct tag tag, uint64_t deadline_ns);
/* Appends the run. False: it stays for a later attempt. */
bool send_flush(struct proxy *proxy);
/* Appends what is due, and takes the results. Returns when it must run again. */
uint64_t send_step(struct proxy *proxy, uint64_t now_ns, bool holds_run);

/* A short cut for a call without a deadline that directly follows its session's last one in the
 * run. Its entry has no flags. */
static inline bool run_takes_next(const struct proxy_session *session, struct span data)
{
    const struct leat_run_writer *run = &session->proxy->run;
    return session->proxy->last_call_serial == session->serial && run->count < LEAT_RUN_RECORDS &&
           data.length <= PROXY_RUN_BYTES &&
           LEAT_RUN_ENTRY_BYTES + data.length <= (size_t)(run->end - run->at);
}

static inline int run_add_next(struct proxy_session *session, struct span data)
{
    struct leat_run_writer *run = &session->proxy->run;
    const struct leat_run_entry entry = {.value_bytes = (uint16_t)data.length, .kind = TAG_CALL};
    uint8_t *to = leat_run_put(run->at, &entry, sizeof(entry));
    run->at = to + data.length;
    run->count++;
    run->context.number = ++session->sent;
    (void)leat_run_put(to, data.data, data.length);
    return LEAT_OK;
}

/* ---- route.c ---- */

/* For an output of a session with direct replies. False: it is an ordinary one. */
bool route_take_output(struct proxy_session *session, const struct output *output, uint64_t offset);
/* Delivers the whole items of `bytes`, which continue its stream. False: the session has ended. */
bool route_take_items(struct proxy_session *session, struct queue *bytes);
/* For the chunk that ends at the head of route.chunks. `checked_pos` is the ring's. */
void route_take_chunk(struct proxy *proxy, struct ring_chunk *chunk, uint64_t checked_pos);
/* Fails its stream if it has got a chunk beyond that position. */
void route_doubt(struct proxy_session *session, uint64_t checked_pos);
/* The ring has nothing more for this session. */
void route_leave(struct proxy_session *session);
/* For output that was trimmed unread. False: the session may have needed it. */
bool route_pass_trim(struct proxy_session *session);
/* These add what is due to the run. False: it had no room. */
void route_step(struct proxy *proxy);
bool route_acknowledge(struct proxy_session *session);
bool routes_acknowledge(struct proxy *proxy);

static inline bool routes_owe_acknowledgements(const struct proxy *proxy)
{
    const struct proxy_route *route = &proxy->route;
    return route->owed_bytes >= ACK_BYTES &&
           route->owed_bytes >=
               lesser((uint64_t)route->owing_count * ACK_EACH_BYTES, ACK_MAX_BYTES);
}

/* ---- reply_ring.c ---- */

void reply_ring_await_process(struct proxy *proxy, uint64_t now_ns);
/* Delivers the ring's new items, or leaves the ring. False: nothing more is due at once. */
bool reply_ring_read(struct proxy *proxy, uint64_t now_ns);
void reply_ring_wait(const struct proxy *proxy, struct system_wait *wait);

/* ---- deliver.c ---- */

/* Moves it to a reader, or to none. */
void session_seat(struct proxy_session *session, struct proxy_reader *reader);
/* Returns true if more output is waiting. Otherwise the descriptor is armed. */
bool deliver_step(struct proxy *proxy, uint64_t now_ns);

#endif
