/* SPDX-License-Identifier: Apache-2.0
 *
 * The program's thread of a process that serves in a cluster. It never waits for the node.
 */
#ifndef LEAT_SERVICE_LIVE_H
#define LEAT_SERVICE_LIVE_H

#include "server/agent.h"

#define READS_MAX 4096u

enum publisher_state {
    PUBLISHER_OFF,
    PUBLISHER_TRYING, /* one batch finds out whether the output is really missing */
    PUBLISHER_ON,
};

struct publisher {
    enum publisher_state state;
    struct leat_reader *reader; /* of the durable output */
    bool is_at_end;
    uint64_t trimmed_offset;
    uint64_t send_pos;    /* in the outbox */
    uint64_t sent_offset; /* behind the last batch */
    uint64_t attempt;     /* results of earlier ones are ignored */
    uint32_t in_flight;
    uint64_t missing_offset, missing_ns; /* output below that offset is missing since then */
    uint64_t still_position, still_ns;   /* the log has not moved since then */
    uint64_t yield_ns;
    struct leat_log_info log;
};

struct ticker {
    bool is_in_flight;
    uint64_t guessed_ns; /* the last deadline for which the wall clock caused a tick */
    uint64_t rest_ns;
};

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
    struct waiting_read items[READS_MAX];
};

struct live {
    struct leat_server server;
    struct leat_client *client;
    int descriptor;
    uint32_t command_log, output_log;
    struct leat_reader *commands;
    bool is_running;  /* the machine has a state of the current generation */
    bool is_verified; /* the reader continues the commands of that state */
    bool is_at_end, is_caught_up, is_connected;
    bool has_worked; /* since the descriptor was armed */
    uint32_t budget; /* of records until the next upkeep */
    uint64_t slice_ns, now_ns, exchange_ns, due_ns, spin_ns;
    uint64_t worked_offset, worked_ns; /* the machine reached that offset at that local time */
    uint64_t goal_offset, goal_output_offset; /* for catching up */
    int told_role;
    int base_file;
    struct status status;
    struct instructions instructions;
    struct publisher publisher;
    struct ticker ticker;
    struct reads reads;
    struct agent agent;
};

static inline void live_wake_at(struct live *live, uint64_t due_ns)
{
    live->due_ns = lesser(live->due_ns, due_ns);
}

/* Gives up the state. The agent reports `fault`, which may be NULL, and loads another. */
static inline void live_abandon(struct live *live, const struct fault *fault)
{
    if (fault)
        live->status.fault = *fault;
    live->status.wants_load = live->has_worked = true;
    live->is_running = live->is_caught_up = false;
    live->exchange_ns = 0;
}

/* Handles an error of a reader or of its opening. Returns it if it stops the server. */
static inline int live_reader_failed(struct live *live, struct leat_reader **reader, int error)
{
    if (error == LEAT_ETRIMMED || error == LEAT_EROLLBACK)
        live_abandon(live, NULL);
    if (error == LEAT_ENOLOG || error == LEAT_ECLOSED) { /* the replica may have moved */
        leat_reader_close(*reader);
        *reader = NULL;
        live_wake_at(live, live->now_ns + 10 * MILLISECOND);
    }
    return client_error_is_final(error) ? error : LEAT_OK;
}

/* ---- publish.c ---- */

void publisher_reset(struct live *live);
/* How long this process leaves missing output or a due tick to another one. */
uint64_t publisher_patience_ns(const struct live *live);
void publisher_send(struct live *live);
void publisher_take_result(struct live *live, const struct leat_result *result);
/* Compares the durable output, and decides whether to publish. */
int publisher_watch(struct live *live);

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
