/* SPDX-License-Identifier: Apache-2.0
 *
 * libleat's rooms:
 *
 *   attach.c          the connection's state machine: attach, notice the end, attach again
 *   connection.c      its rings and its end
 *   clock.c           the time, deadlines, pauses
 *   request.c         one request and its reply on a control socket
 *   log.c             what is known of each log: limits, sequences
 *   append.c          claim and publish in the ring, the table of appends
 *   batch.c           batches, built in a claim
 *   txn.c             transactions; txn_read.c finds their records
 *   message.c         keys and headers
 *   topic*.c          topics, and consumer.c: see topic_private.h
 *   watch.c           limits, positions, leaders: what a log's arena header says
 *   results.c         completions, deadlines, results
 *   poll.c            the calls that poll or wait for them
 *   session.c         an identity ends
 *   reader.c          the next record; reader_seek.c: where to begin; reader_bytes.c: arena, files
 *   sleep.c           doorbells: waking a sleeping worker, and sleeping until woken
 *   wake.c            the descriptor for event loops
 *   task.c            runs waiting code for a non-blocking client (task_private.h)
 *   call/             calls, flat records and feeds (call_private.h)
 *   release.c         unmaps the arenas that the node has deleted
 *   lineage.c         notices that the node's data was restored or formatted
 *   fork.c            a child's copy of a client is none
 *   admin.c           status and operating; logs.c: the catalogue's logs
 *
 * Everything of a client belongs to one thread at a time. Words that the node writes are loaded
 * with acquire, those it reads are stored with release; the partner is node/request/.
 */
#ifndef LEAT_CLIENT_PRIVATE_H
#define LEAT_CLIENT_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "append/chain.h"
#include "append/linger.h"
#include "append/table.h"
#include "connection/arena_header.h"
#include "base/layout/base_frame.h"
#include "base/layout/compressed.h"
#include "base/local/control.h"
#include "base/layout/frame.h"
#include "base/local/ring.h"
#include "base/local/spin.h"
#include "connection/extension.h"
#include "connection/task_private.h"
#include "include/client/deadline.h"
#include "include/client/local.h"
#include "leat/async.h"

#define CLIENT_MS               1000000ull
#define CLIENT_RING_BYTES       (8u << 20)
#define CLIENT_IN_FLIGHT        4096u
#define CLIENT_ATTACH_NS        (5000 * CLIENT_MS)
#define CLIENT_REQUEST_NS       (2000 * CLIENT_MS) /* the worker answers within a pass or two */
#define CLIENT_TAIL_NS          (7000 * CLIENT_MS) /* ... but asks others first, for 5 s at most */
#define CLIENT_LOOK_NS          (10 * CLIENT_MS)   /* between looks at the socket */
#define CLIENT_UNPOLLED_NS      (100 * CLIENT_MS)  /* then a start drives the connection */
#define CLIENT_LOG_PLACES       16u                /* at first; a power of two */
#define CLIENT_SPINS            64u
#define CLIENT_YIELD_NS         (CLIENT_MS / 2) /* ADR 0016 */
#define CLIENT_SLEEP_NS         50000
#define CLIENT_GOODBYE_NS       (200 * CLIENT_MS) /* for the node to close sessions */
#define CLIENT_BACKOFF_FIRST_NS (5 * CLIENT_MS)
#define CLIENT_BACKOFF_LAST_NS  (500 * CLIENT_MS)

/*
 *   DOWN -> ASKED      connected, ATTACH sent
 *   ASKED -> MAPPED    both regions mapped, READY sent
 *   MAPPED -> UP       the worker looks into the ring; the logs of unended appends are opened,
 *                      and those appends are put into the ring again
 *   any -> DOWN        hung up, refused for now: again after a pause
 *   any -> FAILED      the node let this client go for good
 */
enum client_state { CLIENT_DOWN, CLIENT_ASKED, CLIENT_MAPPED, CLIENT_UP, CLIENT_FAILED };

/*
 * A sequence never names two payloads: copies of an append may reach the leader long after its
 * session ended. So an identity in use by a session that ended takes no append any more.
 *
 *   GOOD -> SPENT   a log's session ended
 *   SPENT -> FRESH  all appends ended and were taken, and its other sessions were closed or that
 *                   took too long: forgotten; hung up, a new random identity
 *   FRESH -> GOOD   UP with it, in new rings: the old ones' node still reads for the old identity
 *
 * Appends are accepted in GOOD only.
 */
enum client_identity { CLIENT_ID_GOOD, CLIENT_ID_SPENT, CLIENT_ID_FRESH };

/* See base/local/ring.h. */
struct client_doorbells {
    bool are_open;
    bool worker_sleeps; /* they are open, and the worker needs its own rung */
    int worker_fd;
    int own_fd;
    uint64_t worker_ticket; /* the last one that was rung */
    uint64_t drained;       /* bytes read from own_fd */
    bool newest_is_durable; /* of the records in the ring */
    uint32_t burst_log_id;
    uint64_t burst_end_pos; /* no record of the open burst ends there or behind; 0: none is open */
    uint64_t polled_pos;    /* the tail at the last leat_poll */
};

struct client_rings {
    struct leat_ring_client *shared;
    uint8_t *records;
    const struct leat_ring_node *answers;
    const struct leat_completion *completions;
    uint64_t tail;            /* ours; the shared word is for the node */
    uint64_t head;            /* the node's, as of the last look: its line is on the node's core */
    uint64_t completion_head; /* ours */
    struct client_doorbells doorbells;
    struct client_extension extension;
};

struct client_tail {
    bool is_connected;
    int socket;
    uint64_t deadline_ns; /* of the query that is out; 0: none is */
};

struct client_log {
    uint32_t log_id;
    uint32_t place;        /* in client.logs */
    uint64_t attach_count; /* of the client when the limits were read; 0: never */
    uint32_t entry_bytes_max;
    bool accepts_replicated;
    unsigned verbs;     /* enum leat_access_verb: what this user might do when it was asked */
    bool session_ended; /* with this identity */
    bool watched;
    int16_t reopened;                         /* the new node's answer to a request for it */
    uint32_t readers;                         /* open ones */
    uint64_t writer_epoch;                    /* that appends carry */
    const struct leat_arena_header *header;   /* one page, of the newest attach; NULL: released */
    struct leat_lineage_stamp released_stamp; /* of that header */
    struct leat_event told;                   /* the last event; kinds 0: none yet */
    uint64_t seen_version;                    /* client_arena_version() at the last leat_events */
    uint64_t next_sequence;
    uint64_t deliver;     /* the sequence whose result comes next */
    uint32_t held;        /* appends of this log in the table */
    bool ready;           /* in the client's queue */
    uint32_t ready_next;  /* place + 1 of the log behind it there; 0: it is the last */
    uint32_t places_mask; /* of as many places as it ever needed: see log_hold() */
    uint64_t *places;     /* sequence & places_mask -> count of the append; table_count of them */
    struct linger_reservation reservation;
    struct client_tail tail;
    struct client_chain chain;
};

struct leat_client {
    uint64_t process; /* client_process() when it was made: another in a child */
    enum client_state state;
    int error;  /* FAILED: why; DOWN: why not yet */
    int socket; /* -1: none */
    char path[108];
    struct leat_uuid id;
    enum client_identity identity;
    uint64_t goodbye_ns;   /* its sessions are being closed, for no longer than this; 0: not */
    uint32_t goodbye_next; /* place of the log whose session is the next to be closed */
    uint64_t expire_ns;    /* the node's sessions.expire; 0: it did not say */
    bool acked_replicated; /* this identity has appends that were acknowledged from memory only */
    bool is_on_demand;     /* LEAT_RING_ON_DEMAND was asked for */
    uint64_t ring_bytes;
    uint32_t in_flight_max;
    uint64_t table_count; /* power of two; also the completion count */
    uint64_t attach_count;
    struct leat_uuid node;     /* of the last attach */
    uint64_t node_incarnation; /* likewise; 0: not known */
    uint32_t node_recovery;    /* likewise */
    bool has_used_cache;       /* a tail cache, whose records no forced recovery keeps (TC2) */
    uint32_t reopens;          /* MAPPED: place + 1 of the log that is asked for; 0: READY is */
    uint64_t looked_ns;
    uint64_t driven_ns;
    uint64_t pulse_offset_ns; /* from the node's clock to this one: time namespaces may differ */
    char refusal[128];        /* the node's explanation of the last failed attach */
    uint64_t asked_ns;
    uint64_t retry_ns;
    uint64_t backoff_ns;

    struct client_rings rings;       /* of the newest attach; stay mapped until replaced */
    struct client_rings fresh;       /* MAPPED: to replace them */
    struct client_rings claim_rings; /* replaced ones that hold an open claim */

    struct client_append *appends; /* table_count many, by count of starts */
    struct leat_result *outcomes;  /* as many: see append/table.h */
    uint64_t first;                /* oldest still held */
    uint64_t next;
    unsigned in_flight;        /* not ended */
    uint64_t deadline_next_ns; /* no deadline before it */
    struct client_linger linger;

    bool claimed;
    uint64_t claim_pos;
    uint32_t claim_bytes;
    uint32_t claim_room; /* BATCH: claim_bytes grows up to it */
    uint32_t claim_log;  /* place */
    bool claim_is_batch;
    bool batch_is_keyed; /* as its first record */
    bool batch_is_compressed;
    uint32_t batch_count;
    uint16_t batch_provisional; /* of its records, those that are provisional or markers */
    uint16_t batch_markers;
    uint64_t batch_frames_bytes; /* what it takes in the log */

    uint64_t txn_count;     /* that were started */
    struct client_txn *txn; /* NULL: none was begun yet */
    struct leat_decompressor decompressor;

    struct client_log *logs;
    uint32_t log_count;
    uint32_t *log_places; /* place + 1, at the id modulo the size or behind it; 0: none. Ids are
                             never reused, so they outgrow any table by id */
    uint32_t log_places_mask;
    uint32_t maps_until_sweep;        /* release.c */
    uint32_t ready_first, ready_last; /* logs of which an append ended: place + 1; 0: none */

    int wake;       /* epoll: what follows, and the socket; -1: never asked for */
    int wake_event; /* the node's eventfd; -1 */
    int wake_timer;
    uint64_t wake_timer_ns; /* it is set to; 0: not set */
    uint64_t wake_look_ns;
    uint64_t wake_look_count;   /* how often the timer was set for that look */
    uint32_t wake_checks;       /* of the socket, since the look before that one */
    uint64_t wake_attach_count; /* that wake_event is of */
    struct leat_spin spin;
    uint64_t wake_follows;       /* leat_ring_log_bit() of the logs that are watched or read */
    uint64_t wake_unread_ns;     /* since when a log has news that no call has seen; 0: none has */
    struct leat_reader *readers; /* the open ones, as a list */
    uint32_t topic_readers;      /* open ones */

    bool is_nonblocking;
    struct client_tasks tasks;
};

static inline struct client_append *client_at(const struct leat_client *client, uint64_t count)
{
    return &client->appends[count & (client->table_count - 1)];
}

/* NULL: it was not used yet. */
static inline struct client_log *client_log_find(const struct leat_client *client, uint32_t log_id)
{
    for (uint32_t at = log_id;; at++) { /* half of the places at least are empty */
        uint32_t place = client->log_places[at & client->log_places_mask];
        if (place == 0)
            return NULL;
        if (client->logs[place - 1].log_id == log_id)
            return &client->logs[place - 1];
    }
}

/* False: the node may write to another file than this one, which was mapped in that attach. */
static inline bool client_arena_is_current(const struct leat_client *client,
                                           const struct leat_arena_header *arena,
                                           uint64_t attach_count)
{
    return attach_count == client->attach_count && !client_arena_is_replaced(arena);
}

uint64_t client_now_ns(void);

/* now + timeout, without wrapping. */
static inline uint64_t client_deadline(uint64_t now_ns, uint64_t timeout_ns)
{
    return timeout_ns > UINT64_MAX - now_ns ? UINT64_MAX : now_ns + timeout_ns;
}

/* The deadline has passed, or the task that runs is late. */
bool client_is_late(uint64_t deadline_ns);
/* Sleeps for less than a second, or suspends the task that runs. */
void client_sleep(uint64_t sleep_ns);

/* A wait between two looks: spins CLIENT_SPINS times, yields for CLIENT_YIELD_NS, then sleeps
 * CLIENT_SLEEP_NS each time. Begin with zeros. */
struct client_pace {
    unsigned looks;
    uint64_t yields_until_ns;
    uint64_t spins_since_ns;       /* client_await() */
    uint64_t ticket, attach_count; /* of the last client_await() */
    bool keeps_linger;             /* else a client_await() for results alone ends it */
};
void client_pause(struct client_pace *pace);
/* The same without the sleep. False: its time has come. */
bool client_spin(struct client_pace *pace);

/* ---- sleep.c ---- */

/* After the ring's tail was stored, if the worker sleeps. It ends a burst. */
void client_ring_doorbell(struct client_rings *rings, bool durable);
static inline void client_ring_publish(struct client_rings *rings, uint64_t tail, bool durable)
{
    rings->tail = tail;
    __atomic_store_n(&rings->shared->tail.value, tail, __ATOMIC_RELEASE); /* the records first */
    if (rings->doorbells.worker_sleeps)
        client_ring_doorbell(rings, durable);
}
/* client_ring_publish() of a durable append under load, which may begin or continue a burst. */
void client_burst_publish(struct leat_client *client, const struct client_log *log, uint64_t tail);
static inline void client_burst_end(struct client_rings *rings)
{
    if (rings->doorbells.burst_end_pos != 0)
        client_ring_doorbell(rings, true);
}
/* Asks to be woken by results and by the logs in `follows`. Returns the ticket. The caller must
 * check for news afterwards. */
uint64_t client_sleep_arm(struct leat_client *client, uint64_t follows);
/* client_pause() for a loop that waits for results or for the logs in `follows`. With doorbells it
 * sleeps until the node has such news, or `until_ns` at most. */
void client_await(struct leat_client *client, struct client_pace *pace, uint64_t follows,
                  uint64_t until_ns);

/* For client_await() in a loop that calls leat_poll(), which has deadlines to keep. */
static inline uint64_t client_next_deadline(const struct leat_client *client, uint64_t deadline_ns)
{
    return client->deadline_next_ns < deadline_ns ? client->deadline_next_ns : deadline_ns;
}

/* ---- fork.c ---- */

extern const uint64_t *client_process_word; /* 0 in a child that attached nothing yet */
/* What tells this process from those it was forked from; 0: no memory. */
uint64_t client_process(void);
static inline bool client_is_forked(const struct leat_client *client)
{
    return *client_process_word != client->process;
}

static inline bool client_may_wait(const struct leat_client *client)
{
    return !client->is_nonblocking || client->tasks.running;
}

/* At the top of a function whose job is to wait. Errors: EFORK, EBLOCKS. */
static inline int client_check_wait(const struct leat_client *client)
{
    return client_is_forked(client) ? LEAT_EFORK : client_may_wait(client) ? LEAT_OK : LEAT_EBLOCKS;
}

/* Keys of client_task_attempt(). A log's id is added to the first two. */
#define CLIENT_ATTEMPT_LOG    (1ull << 32)
#define CLIENT_ATTEMPT_APPEND (2ull << 32)

/* ---- lineage.c ---- */

/* At each attach. Returns LEAT_ERESTORED if the node lacks the history that the client knew. */
int client_check_lineage(struct leat_client *client, const struct leat_node_lineage *lineage);

/* ---- wake.c ---- */

/* Nothing was there to be seen: the descriptor shall say when there is. */
void client_arm(struct leat_client *client, uint64_t now_ns);
void client_wake_close(struct leat_client *client);

/* ---- attach.c ---- */

/* Drives the connection; never blocks. */
void client_drive(struct leat_client *client, uint64_t now_ns);
/* Attaches again if the node has restarted. It waits only for a node that listens. */
void client_reconnect(struct leat_client *client, uint64_t timeout_ns);

/* ---- connection.c ---- */

int client_rings_map(const struct leat_client *client, const int descriptors[2],
                     struct client_rings *ret_rings);
void client_socket_close(struct leat_client *client);
/* Closes the socket and unmaps the rings that are not in use yet. The client is DOWN. */
void client_disconnect(struct leat_client *client);
void client_hang_up(struct leat_client *client, int error, uint64_t now_ns);
/* Has the node closed the connection? One system call. */
bool client_node_is_gone(const struct leat_client *client);
/* UP: hangs up if the node went or let go. */
void client_look(struct leat_client *client, uint64_t now_ns);
void client_rings_unmap(const struct leat_client *client, struct client_rings *rings);
/* For a client with no append in its table. Its identity is spent if the node says that one of
 * its sessions was closed, or if it has been without a connection for so long that they may have
 * expired. The next append then gets a new session. */
void client_check_expiry(struct leat_client *client, uint64_t now_ns);

/* ---- request.c ---- */

struct client_reply {
    struct leat_control_reply head;
    char *text; /* text_bytes + 1, a zero behind; the caller's; NULL: not wanted */
    int descriptors[2];
    char brief[128]; /* the beginning of the text, if `text` is NULL */
};

/* Returns a non-blocking descriptor, or ESYSTEM (nobody there), EPERM, EAGAIN, EINVAL (too long).
 */
int client_connect(const char *path);
/* A request of a longer kind is the head of its struct. */
int client_send(int socket, const struct leat_control_request *request);

/* 0 (a whole reply, which may carry an error), EAGAIN, ECLOSED, EPROTO. Descriptors are the
 * caller's on 0. `text`: LEAT_CONTROL_TEXT_BYTES_MAX + 1, or NULL. */
int client_receive(int socket, unsigned kind, struct client_reply *ret_reply, char *text);

/* Send and receive, waiting. Also EDEADLINE. */
int client_exchange(int socket, const struct leat_control_request *request,
                    struct client_reply *ret_reply, char *text, uint64_t timeout_ns);

/* cluster.c: gives the request a fresh uuid and sends it over a connection of its own. Returns the
 * reply's error. `ret_result` and `explanation` may be NULL. */
int client_cluster_ask(const char *socket, struct leat_control_request *request,
                       uint64_t timeout_ns, uint32_t *ret_result, char *explanation,
                       size_t explanation_bytes);
/* Writes the explanation, if there is room for one, and returns LEAT_EINVAL. */
int client_invalid(char *explanation, size_t explanation_bytes, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

struct leat_control_request client_request(enum leat_control_kind kind, uint32_t log_id);

/* On an attached client's socket; the reply's error is returned too. EAGAIN while it is not UP, and
 * when no answer comes in time: that hangs up, unless the call's deadline has cut the wait short.
 * Also EAGAIN unless client_may_wait(). */
int client_ask(struct leat_client *client, const struct leat_control_request *request,
               struct client_reply *ret_reply);

void client_reply_close(struct client_reply *reply);

/* logs.c: waits until the node has applied what log 0 has committed, if it lets this user ask. */
void client_logs_refresh(const char *socket);

/* ---- log.c ---- */

/* Maps `bytes` (0: all) of the log's arena, checks the header. */
int client_map_arena(struct leat_client *client, uint32_t log_id, size_t bytes,
                     const struct leat_arena_header **ret_header, size_t *ret_bytes,
                     unsigned *ret_verbs);

/* The log's entry, its limits read in this attach. Errors: ENOLOG, EAGAIN, ENOMEM, ... */
int client_log(struct leat_client *client, uint32_t log_id, uint32_t *ret_place);
/* As above, and EACCESS: who may not append is told before a sequence is given. */
int client_log_to_append(struct leat_client *client, uint32_t log_id, uint32_t *ret_place);

void client_log_unmap(struct client_log *log);

/* ---- release.c ---- */

void client_release_if_deleted(struct leat_client *client, uint32_t place);
/* Called for each header that is mapped. Only some calls look for deleted arenas. */
void client_release_deleted(struct leat_client *client);

/* Sequences of all logs begin at 1. */
void client_logs_begin(struct leat_client *client);

/* ---- append.c ---- */

/* What is appended, beside its bytes. */
struct client_wish {
    enum leat_ring_kind kind;
    bool conditional;
    bool keyed;
    uint8_t traits; /* enum leat_ring_trait */
    uint64_t condition;
    union {
        uint64_t offset;      /* RESTORED: the one that the record must get */
        uint64_t owner_epoch; /* LEAT_RING_OWNED */
    };
    uint32_t record_count;
    uint64_t fence_epoch;
    enum leat_ack ack;
    uint64_t timeout_ns;
    uint64_t user;
};

static inline struct client_wish wish_of_one(enum leat_ack ack, uint64_t timeout_ns, uint64_t user)
{
    return (struct client_wish){.kind = LEAT_RING_APPEND,
                                .record_count = 1,
                                .ack = ack,
                                .timeout_ns = timeout_ns,
                                .user = user};
}

/* For a wish whose `ack` has LEAT_STORED. */
static inline void wish_stored(struct client_wish *wish)
{
    wish->ack &= ~LEAT_STORED;
    wish->keyed = true;
}

static inline bool client_may_hold(const struct leat_client *client, size_t length)
{
    return client->linger.most_ns != 0 && !client->claimed && !client_is_forked(client) &&
           length + sizeof(struct leat_ring_record) <= client->ring_bytes / LINGER_RING_SHARE;
}

static inline void client_linger_check(struct leat_client *client, uint64_t now_ns)
{
    if (now_ns >= client->linger.due_ns)
        client_linger_end(client);
}

/* Copies a record into the ring and hands it over. */
int client_start(struct leat_client *client, uint32_t log_id, const void *data, size_t length,
                 const struct client_wish *wish, uint64_t *ret_sequence);
/* Starts one record, keyed or under a condition if the wish says so, for a client that is neither
 * forked nor claimed. The caller writes its bytes before any other call. The node gets the record
 * by client_staged_publish() at the latest. */
int client_stage(struct leat_client *client, uint32_t log_id, size_t length,
                 const struct client_wish *wish, uint64_t now_ns, uint8_t **ret_bytes);
void client_staged_publish(struct leat_client *client, enum leat_ack ack, unsigned count);
int client_claim(struct leat_client *client, uint32_t log_id, size_t length);
/* Where the open claim's bytes are. */
uint8_t *client_claimed(const struct leat_client *client);
int client_publish(struct leat_client *client, const struct client_wish *wish,
                   uint64_t *ret_sequence);

/* A transaction's parts lie side by side in the ring, and are published together. After room for
 * all is reserved, each is entered in order, and its payload is written to the returned place. */
int client_parts_reserve(struct leat_client *client, unsigned count, uint64_t extent);
uint8_t *client_part_enter(struct leat_client *client, uint32_t place, uint32_t payload_bytes,
                           const struct client_wish *wish, unsigned index);
void client_parts_publish(struct leat_client *client);

/* Asks the node to close the identity's session in a log, behind what was appended to it. Nobody is
 * told of the answer. EAGAIN: no room. */
int client_close_session(struct leat_client *client, uint32_t place);

/* Copies what the node has not answered from the former ring into the present, empty one. It fits:
 * it lay in a ring of the same size, and from the beginning it needs no SKIP. */
void client_resubmit(struct leat_client *client, const struct client_rings *from);

/* ---- tail.c ---- */

void client_tail_close(struct leat_client *client, struct client_log *log);

/* ---- batch.c ---- */

/* leat_batch_reserve. LEAT_EINVAL: the batch's earlier records differ in `keyed`. */
int client_batch_reserve(struct leat_client *client, size_t length, bool keyed, void **ret_bytes);
int client_batch_reserve_compressed(struct leat_client *client, size_t length, void **ret_bytes);

/* ---- txn.c ---- */

/* Adds a record to the open transaction. Its bytes are to be written before the next call. */
int client_txn_reserve(struct leat_client *client, uint32_t log_id, size_t length, bool keyed,
                       void **ret_bytes);
/* Makes the open transaction's commit fail with `error`, unless that is EAGAIN. Returns it. */
int client_txn_fail(struct leat_client *client, uint32_t log_id, int error);

/* ---- session.c ---- */

/* The identity is not used again: has its sessions closed. False: not yet, look again; true: they
 * are, or it took too long. */
bool client_goodbye(struct leat_client *client, uint64_t now_ns);
void client_goodbye_and_wait(struct leat_client *client);

/* ---- poll.c ---- */

/* client_start until there is room, then until it ended. */
int client_start_and_wait(struct leat_client *client, uint32_t log_id, const void *data,
                          size_t length, const struct client_wish *wish,
                          struct leat_result *result);
/* The same with another function in the place of client_start. */
typedef int client_starter(struct leat_client *client, uint32_t log_id, const void *data,
                           size_t length, const struct client_wish *wish, uint64_t *ret_sequence);
int client_run(struct leat_client *client, client_starter *start, uint32_t log_id, const void *data,
               size_t length, const struct client_wish *wish, struct leat_result *result);
/* Waits until an append that was just started has ended. The caller retires it. */
void client_append_await(struct leat_client *client, struct client_append *append,
                         struct leat_result *result);
/* As of an append that never started: nothing is known. */
void client_result_begin(struct leat_result *result, uint32_t log, const struct client_wish *wish);

/* ---- results.c ---- */

/* Ends everything unended; the client is FAILED, or about to detach. */
void client_end_all(struct leat_client *client, int error, uint64_t now_ns);
/* All appends ended and their results were taken. */
bool client_all_taken(const struct leat_client *client);
void client_end_refused_logs(struct leat_client *client, uint64_t now_ns);
void client_take_completions(struct leat_client *client, uint64_t now_ns);
/* NULL: the table does not hold that sequence of the log. */
struct client_append *client_append_find(struct leat_client *client, const struct client_log *log,
                                         uint64_t sequence);
void client_append_take(struct leat_client *client, struct client_log *log,
                        struct client_append *append);
/* Of an append that has ended. */
void client_append_result(const struct leat_client *client, const struct client_append *append,
                          struct leat_result *ret_result);
/* Ends the appends whose deadline has passed, and takes up to `max` results. */
unsigned client_take_results(struct leat_client *client, struct leat_result *results, unsigned max,
                             uint64_t now_ns);
/* Gives back the places of what has all three ends. */
void client_retire(struct leat_client *client);

#endif
