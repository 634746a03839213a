/* SPDX-License-Identifier: Apache-2.0
 *
 * The states of a process's two threads, of its publisher, and of a caller. states.c has the table
 * of moves for each. Every change of state goes through a function here, which asserts the move.
 */
#ifndef LEAT_SERVICE_STATES_H
#define LEAT_SERVICE_STATES_H

#include <stdbool.h>

/* The program's thread. */
enum process_state {
    PROCESS_EMPTY,     /* it waits for its first state */
    PROCESS_RESTORING, /* the program reads a snapshot, or creates the empty state */
    PROCESS_RESTORED,  /* it waits until the agent has reported that, so that a command which
                          kills it casts no suspicion on the snapshot */
    PROCESS_REPLAYING, /* it applies the commands that existed when it loaded */
    PROCESS_SERVING,
    PROCESS_FROZEN, /* a difference or a halt has stopped it. It keeps its state, which may be the
 only correct one (SC1) */
    PROCESS_DISCARDED, /* its state no longer counts, and it waits for another */
};

/* The agent's thread. */
enum agent_state {
    AGENT_UNLOADED,  /* it looks for a state to load */
    AGENT_LOADING,   /* the program has the state's file */
    AGENT_RUNNING,   /* it reports and trims */
    AGENT_CLAIMED,   /* it has the turn for a snapshot or a check, and waits for relief (SC4) */
    AGENT_TAKING,    /* the program writes a snapshot, and the output up to it is confirmed */
    AGENT_STORING,   /* it appends the snapshot's pieces */
    AGENT_DISPUTING, /* the output differs, and it waits for the others' reports (SC2) */
    AGENT_STOPPED,
};

enum publisher_state {
    PUBLISHER_OFF,
    PUBLISHER_TRYING, /* one batch finds out whether the output is really missing */
    PUBLISHER_ON,
};

/* A session as its caller's program sees it. */
enum caller_state {
    CALLER_OPENING,
    CALLER_OPEN,
    CALLER_CLOSING, /* the program has closed it */
    CALLER_CLOSED,
};

/* A session as a proxy sees it. */
enum proxy_state {
    PROXY_OPENING,
    PROXY_RESUMING,
    PROXY_OPEN,
    PROXY_OWES_CLOSE,
    PROXY_CLOSING,
    PROXY_ENDED, /* during its last handler */
};

/* A remote caller's session on the present stream to a gateway. */
enum attachment_state {
    ATTACHMENT_NONE,
    ATTACHMENT_ASKED, /* its open or resume is sent */
    ATTACHMENT_OPEN,
};

/* Where a caller finds its replies and events. */
enum route_state {
    ROUTE_LOG,
    ROUTE_JOINING, /* in the log, until the TAG_RING_BEGIN that it has asked for */
    ROUTE_RING,
    ROUTE_LEAVING, /* in the log's TAG_RING_BYTES, until the TAG_RING_END */
};

void process_move(enum process_state *state, enum process_state to);
void agent_move(enum agent_state *state, enum agent_state to);
void publisher_move(enum publisher_state *state, enum publisher_state to);
void caller_move(enum caller_state *state, enum caller_state to);
void proxy_move(enum proxy_state *state, enum proxy_state to);
void attachment_move(enum attachment_state *state, enum attachment_state to);
void route_move(enum route_state *state, enum route_state to);

/* The machine holds a valid state, and takes commands. */
static inline bool process_runs(enum process_state state)
{
    return state == PROCESS_REPLAYING || state == PROCESS_SERVING;
}

#endif
