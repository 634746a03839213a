/* SPDX-License-Identifier: Apache-2.0
 *
 * The service's class, with the mistakes that an author can make.
 */
#ifndef SERVICE_SIM_LEDGER_H
#define SERVICE_SIM_LEDGER_H

#include "leat/server.h"
#include "world.h"

enum verb {
    VERB_ADD,    /* adds `amount` to the total */
    VERB_TELL,   /* the same, after an event for the caller */
    VERB_TIMER,  /* sets a timer `amount` ns ahead, which adds 1 */
    VERB_LEAVE,  /* the service closes the caller's session */
    VERB_SET,    /* sets the limit */
    VERB_GET,    /* replies with the limit */
    VERB_SPELL,  /* a wrong build replies differently */
    VERB_POISON, /* kills the process */
    VERB_FUSE,   /* sets a timer that kills the process */
    VERB_FAIL,   /* fails, after an event for the caller */
    VERB_FLOOD,  /* emits `amount` events for the caller */
    VERB_REMIND, /* sets a timer that emits one */
    VERB_TIMERS, /* sets `amount` timers that fire before the next record */
};

struct order {
    uint64_t id; /* unique among all calls */
    uint64_t verb, amount, deadline_ns;
};

struct receipt {
    uint64_t id, value;
};

enum ask {
    ASK_TOTAL,
    ASK_FAIL, /* after a reply */
    ASK_ACT,  /* tries what only a command may do */
    ASK_LONG, /* `amount` more bytes follow the answer */
    ASK_SLOW, /* takes `amount` ns */
    ASKS
};

struct question {
    uint64_t id, ask, amount;
    uint64_t floor; /* the total that was known when it was asked */
};

struct finding {
    uint64_t id, total, user;
};

#define GREETING_ID UINT64_MAX /* of the event with which the session of an odd uid opens */

enum flaw {
    FLAW_FORGETS_LIMIT = 1 << 0, /* in its snapshot */
    FLAW_SPELLS_WRONG = 1 << 1,
    FLAW_EXTRA_EVENT = 1 << 2, /* when a session closes */
    FLAW_DIES_WRITING = 1 << 3,
    FLAW_DIES_LOADING = 1 << 4,
    FLAW_FAILS_LOADING = 1 << 5,
    FLAW_NO_SNAPSHOTS = 1 << 6,
    FLAW_NO_QUERIES = 1 << 7,
};

struct ledger {
    unsigned flaws;
    uint64_t total, limit;
    uint64_t timers_together; /* how many of VERB_TIMERS have fired; no part of the state */
    int (*act)(void *context, const struct leat_action *action);
    void *context;
};

void ledger_take(struct ledger *ledger, const struct leat_input *input);

#endif
