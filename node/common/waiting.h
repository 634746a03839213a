/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of commands that wait, for another node or for a copy of a log. Each kind has a row:
 * its places, its times, how it asks and how it gives up. The table shares the places among the
 * users. It gives up every command when the node is expelled, and when it closes: it then takes no
 * packets, and stops only when every command has its answer. A node that only drains still asks.
 * Worker's thread. Tests: tests/node/test_waiting.c, tests/sim/.
 */
#ifndef LEAT_NODE_WAITING_H
#define LEAT_NODE_WAITING_H

#include <stdbool.h>
#include <stdint.h>

struct node_command;
struct node_env;

enum wait_kind {
    WAIT_CHANGE,    /* request/admin.c */
    WAIT_TAIL,      /* request/tail.c */
    WAIT_OPERATION, /* request/operate.c */
    WAIT_FIGURES,   /* status_leaders.c */
    WAIT_FETCH,     /* log/segments/fetch_ask.c */
    WAIT_CUT,       /* backup/cut_coordinate.c */
    WAIT_COPY,      /* lifecycle/mirrors.c */
    WAIT_KINDS
};

/* Part of its command, unless the workers share that. */
struct node_wait {
    struct node_wait *next; /* of its kind, by place */
    const struct wait_row *row;
    struct node_env *env;
    void *owner; /* the state of the row's file */
    struct node_command *command;
    uint32_t place;
    uint64_t request;  /* a number that no other wait of its kind had, in any life of the node */
    uint64_t asked_ns; /* 0: not yet */
    uint64_t deadline_ns;
};

/* `ask` and `give_up` return the command's result. `ask` may also return NODE_COMMAND_LATER. */
struct wait_row {
    enum wait_kind kind;
    uint32_t places;
    uint64_t retry_ns;
    uint64_t deadline_ns;               /* 0: none */
    int (*ask)(struct node_wait *wait); /* in every pass; see wait_is_due() */
    /* `reason` is LEAT_EREMOVED, LEAT_ECLOSED or LEAT_EDEADLINE. NULL: it is the result. */
    int (*give_up)(struct node_wait *wait, int reason);
    void (*end)(struct node_wait *wait, int result); /* NULL: the command is done */
};

struct wait_queue {
    struct node_wait *first;
    uint32_t count;
    uint64_t request; /* the newest */
};

/* The body may end `wait`. */
#define WAITS_EACH(wait, env, kind)                                                                \
    for (struct node_wait * (wait) = (env)->waits[kind].first, *following;                         \
         (wait) && (following = (wait)->next, true); (wait) = following)

/* Returns NODE_COMMAND_LATER, or LEAT_EAGAIN if the command gets no place. */
int wait_begin(struct node_wait *wait, const struct wait_row *row, struct node_env *env,
               void *owner, struct node_command *command);
/* Does nothing for NODE_COMMAND_LATER. Otherwise `wait` may be freed as soon as this returns. */
void wait_end(struct node_wait *wait, int result);
/* True at first, and then once in each retry time: the caller asks now. */
bool wait_is_due(struct node_wait *wait);
/* A row's own `end` is work, of which a pass does one. Returns the work done. */
unsigned waits_tick(struct node_env *env, enum wait_kind kind);

#endif
