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

#include "machine/sessions.h"
#include "proxy/proxy.h"
#include "store/cursor.h"
#include "store/store.h"
#include "store/system.h"

#define PROXY_SLOTS     (2 * SESSIONS_MAX) /* a session can be here twice while it resumes */
#define PROXY_RUN_BYTES SERVICE_LIMIT(32u << 10, 400u)

enum proxy_state {
    PROXY_OPENING,
    PROXY_RESUMING,
    PROXY_OPEN,
    PROXY_OWES_CLOSE,
    PROXY_CLOSING,
    PROXY_ENDED, /* during its last handler */
};

struct proxy_reader {
    struct cursor cursor;
    uint64_t offset; /* everything below it was seen. After a rollback, the cursor is lower */
    uint64_t reopen_ns, misses;
    uint32_t session_count;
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
    int16_t epoch;
    uint32_t slot;
    uint64_t id, serial, timeout_ns;
    uint64_t sent;
    uint64_t answered;      /* the last reply's number. UINT64_MAX: not known yet after a resume */
    uint64_t position;      /* a reader delivers nothing below it */
    uint64_t opened_offset; /* of the output that has confirmed it */
    uint64_t window, delivered_bytes;
};

struct proxy {
    struct proxy_handlers handlers;
    struct leat_client *client;
    int descriptor;
    int error;
    uint64_t id, serial;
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
    uint64_t waiting_ns; /* since then, appends wait and none has ended; 0: none waits */
    uint64_t report_ns;  /* when `heard` is due; UINT64_MAX: it is empty */
    uint8_t heard[(PROXY_SLOTS + 7) / 8];

    struct proxy_reader front, rear;
    uint64_t command_hash; /* of the front's last output; 0: not known */
    uint64_t turn_end;     /* the rear's offset at which a waiting session gets its turn */
    uint64_t turn_end_ns;
    uint32_t turn_slot;
    bool has_waiting; /* false: no session waits for a turn */

    struct store store;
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

static inline struct proxy_session *proxy_find(const struct proxy *proxy, uint64_t id)
{
    struct proxy_session *session = proxy->buckets[id % PROXY_SLOTS];
    while (session && session->id != id)
        session = session->next;
    return session;
}

/* ---- proxy.c ---- */

/* Makes proxy_find give it. */
void session_list(struct proxy_session *session);
/* These two run its last handler, and free it. The first leaves it resumable. */
void session_lose(struct proxy_session *session, int error, const char *why);
void session_finish(struct proxy_session *session, int error, const char *why);

/* ---- history.c ---- */

/* Sets proxy->error if NAME.in has a new history. True: the history is still the proxy's. */
bool history_check(struct proxy *proxy);
/* True if the session with this stored timeout was opened in another history of NAME.in (HI8). */
bool history_has_forked(const struct proxy *proxy, uint64_t timeout_ns);

/* ---- send.c ---- */

/* These two add a record to the run. Error: EAGAIN. */
int send_attachment(struct proxy_session *session, const struct proxy_request *request);
int send_close(struct proxy_session *session, uint64_t reason);
/* Appends what is due, and takes the results. Returns when it must run again. */
uint64_t send_step(struct proxy *proxy, uint64_t now_ns);

/* ---- deliver.c ---- */

/* Moves it to a reader, or to none. */
void session_seat(struct proxy_session *session, struct proxy_reader *reader);
/* Returns true if more output is waiting. Otherwise the descriptor is armed. */
bool deliver_step(struct proxy *proxy, uint64_t now_ns);

#endif
