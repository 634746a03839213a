/* SPDX-License-Identifier: Apache-2.0
 *
 * The program's thread of a process that serves in a cluster. It never waits for the node.
 */
#ifndef LEAT_SERVICE_LIVE_H
#define LEAT_SERVICE_LIVE_H

#include "leat/channel.h"
#include "protocol/publisher.h"
#include "protocol/ring.h"
#include "server/agent.h"

#define READS_MAX   SERVICE_LIMIT(4096u, 4u)
#define RINGS_MAX   SERVICE_LIMIT(512u, 3u) /* two for each client of a node */
#define ASKERS_MAX  SERVICE_LIMIT(512u, 4u)
#define BATCH_BYTES SERVICE_LIMIT(128u << 10, 256u) /* of output in one append */

/* The reader of the commands. A new one starts at the last applied record, which a forced recovery
 * may have replaced. */
enum reading { READING_UNVERIFIED, READING_BEHIND, READING_AT_END };

struct waiting_read {
    uint64_t id, deadline_ns;
    uint64_t offset; /* UINT64_MAX: not known yet */
    bool is_done;
};

/* A ring. Other threads add at `end`. Reads below `answered` have their offset, and those below
 * `asked` get it from the query that is out. */
struct reads {
    pthread_mutex_t adding;
    _Atomic uint64_t first, end;
    uint64_t answered, asked;
    bool is_asking;
    struct waiting_read items[READS_MAX];
};

struct stream_mark {
    uint64_t position;
    uint64_t number; /* of the last call before it */
};

struct served_ring {
    struct leat_channel channel; /* its name is the session and the ring's id */
    struct ring ring;
    bool is_used;      /* the log has named it */
    uint32_t place;    /* of its session, when that was last found */
    uint64_t moved_ns; /* when it was accepted, or last written */
    /* The published output agrees with the stream up to `checked`. `next` follows when the outputs
     * below next_output_offset are confirmed. That is UINT64_MAX until a digest covers the commands
     * below next_offset. */
    struct stream_mark checked, next;
    uint64_t next_offset, next_output_offset;
    /* Of a shared ring, whose stream is its chunks: */
    struct queue chunks; /* that are not written yet */
    uint64_t begun;      /* machine.rings_begun, at the last search for a session */
    uint32_t turn;       /* the place of the session whose chunk is next */
    uint64_t waiting[BITS_WORDS(SESSIONS_MAX)]; /* the places of those that may have one */
};

static inline bool ring_is_shared(const struct served_ring *served)
{
    return served->channel.name[0] == RING_SHARED;
}

struct rings {
    uint32_t count, shared_count;
    bool has_kept_up; /* with the commands or the published output, since the last beat */
    bool is_watching; /* the listener is in queries.watch */
    uint64_t beats, beat_ns;
    uint64_t begun; /* machine.rings_begun, at the last step */
    struct served_ring items[RINGS_MAX];
};

struct served_asker {
    struct leat_channel channel;
    struct link link;
    uint64_t asked_pos, ready_pos; /* see queries.c */
    uint64_t asked_count, accepted_ns;
    uint32_t slice_limit;   /* it falls when the queries are slow */
    enum link_state ending; /* the next step closes it for this reason */
    bool is_armed;
};

enum query_tail { TAIL_UNASKED, TAIL_ASKING, TAIL_KNOWN };

struct queries {
    int watch; /* the askers' channels, and the listener */
    bool has_rung;
    enum query_tail tail;
    uint64_t tail_offset;
    uint64_t wanted_ns;                    /* since then, queries wait for a tail; 0: none do */
    uint64_t turn_ns, slice_ns;            /* when each began */
    uint64_t look_ns, paced_ns, rested_ns; /* when the next look, tail query and turn are due */
    struct served_asker *current;          /* the program has its queries, or has just ended them */
    uint32_t count, place;
    struct served_asker *items[ASKERS_MAX];
};

/* For a record whose timers have much output. See live_drain(). */
struct draining {
    uint64_t due_pos;  /* of the outbox's tail, at which the output is next passed on */
    uint64_t head_pos; /* of the outbox, which has stood there since moved_ns */
    uint64_t moved_ns;
    struct queue command; /* a copy of the record's key and value */
    bool has_copy;
    int error; /* stops the server after the record */
};

struct live {
    struct leat_server server;
    struct leat_client *client;
    int descriptor;
    uint32_t command_log, output_log;
    struct cursor commands;
    enum reading reading;
    struct cursor outputs;   /* at the durable level */
    uint64_t trimmed_offset; /* of the output */
    bool is_connected;
    bool has_served;
    bool is_disk_full;                       /* the next snapshot goes into memory */
    bool has_worked;                         /* since the descriptor was armed */
    uint64_t slice_offset, slice_end_offset; /* the records until the next upkeep */
    uint64_t slice_output_offset;            /* of the first output of the meter's slice */
    uint64_t slice_ns, now_ns, exchange_ns, due_ns, spin_ns, settled_ns;
    uint64_t worked_offset, worked_ns; /* the machine reached that offset at that local time */
    uint64_t goal_offset, goal_output_offset; /* for catching up */
    struct progress reference; /* see instructions.reference; zeros once it is passed */
    struct draining draining;
    int told_role;
    int base_file;
    struct status status;
    struct instructions instructions;
    struct publisher publisher;
    struct ticker ticker;
    struct reads reads;
    struct rings rings;
    struct queries queries;
    struct agent agent;
    uint8_t run[BATCH_BYTES];
};

/* ---- shared_rings.c ---- */

/* Any session that uses the ring, or NULL. */
const struct session *shared_ring_session(const struct machine *machine,
                                          struct served_ring *served);
/* Tells each shared ring which of its sessions have new bytes. */
void shared_rings_sort(struct rings *rings, struct sessions *sessions);
/* Adds those to served->chunks, until that has more than the ring can take. False: the ring is to
 * be closed. */
bool shared_ring_gather(struct sessions *sessions, struct served_ring *served);

/* ---- rings.c ---- */

/* Accepts new channels, and writes to all rings. */
void rings_step(struct live *live);
/* Sends all callers to the log. */
void rings_close(struct live *live, bool has_differed);
/* After the agent has stopped. */
void rings_release(struct live *live);

/* ---- queries.c ---- */

/* Takes the channel over. */
void queries_accept(struct live *live, struct leat_channel *channel);
/* Consumes the askers' wake-ups. True: the listener has rung. */
bool queries_listen(struct live *live);
/* Moves the askers' bytes. */
void queries_step(struct live *live);
bool queries_want_tail(struct live *live);
void queries_tail_began(struct live *live);
void queries_tail_ended(struct live *live, uint64_t offset);
void queries_tail_failed(struct live *live, int error);
/* Both return 1 with a slice of queries, or 0. The second follows each slice. */
int queries_begin_turn(struct live *live, struct leat_input *input);
int queries_continue_turn(struct live *live, struct leat_input *input);
/* Asks for wake-ups through the watch. False: there is work. */
bool queries_may_sleep(struct live *live);
/* The state is given up. The waiting queries need a new tail query once another state serves. */
void queries_hold(struct live *live);
/* Ends the impatient askers, since the program is about to write or load a snapshot (SQ3). */
void queries_send_away(struct live *live);
/* Ends all askers, since the state no longer serves. */
void queries_close(struct live *live);
void queries_release(struct live *live);

static inline void live_wake_at(struct live *live, uint64_t due_ns)
{
    live->due_ns = lesser(live->due_ns, due_ns);
}

static inline bool live_runs(const struct live *live)
{
    return process_runs(live->status.state);
}

/* Stops the commands and the output. The agent reports `difference`, which may be NULL. */
static inline void live_freeze(struct live *live, const struct fault *difference)
{
    if (difference)
        live->status.fault = *difference;
    rings_close(live, difference != NULL);
    queries_close(live);
    process_move(&live->status.state, PROCESS_FROZEN);
    live->has_worked = true;
    live->exchange_ns = 0;
}

/* Gives up the state. The agent reports `fault`, which may be NULL, and loads another. */
static inline void live_abandon(struct live *live, const struct fault *fault)
{
    if (fault)
        live->status.fault = *fault;
    rings_close(live, false);
    queries_hold(live);
    process_move(&live->status.state, PROCESS_DISCARDED);
    live->has_worked = true;
    live->exchange_ns = 0;
}

/* Handles an error of a reader or of its opening. Returns it if it stops the server. */
static inline int live_reader_failed(struct live *live, struct cursor *cursor, int error)
{
    if (error == LEAT_ETRIMMED || error == LEAT_EROLLBACK)
        live_abandon(live, NULL);
    if (error == LEAT_ENOLOG || error == LEAT_ECLOSED) { /* the replica may have moved */
        cursor_close(cursor);
        live_wake_at(live, live->now_ns + 10 * MILLISECOND);
    }
    return client_error_is_final(error) ? error : LEAT_OK;
}

/* ---- publish.c ---- */

void output_reset(struct live *live);
void output_send(struct live *live);
/* Compares the durable output, and decides whether to publish. */
int output_watch(struct live *live);

/* ---- tick.c ---- */

void ticker_step(struct live *live);

/* ---- reads.c ---- */

int reads_enqueue(struct leat_server *server, uint64_t id, uint64_t timeout_ns);
void reads_query(struct live *live);
/* Returns 1 with a read that has ended, or 0. */
int reads_give(struct live *live, struct leat_input *input);

static inline bool reads_are_waiting(const struct live *live)
{
    return live->reads.first != live->reads.end;
}

#endif
