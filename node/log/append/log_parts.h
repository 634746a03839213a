/* SPDX-License-Identifier: Apache-2.0
 *
 * What a log's leader keeps about transactions beside the replicated table of parts. None of it is
 * durable. node/txn/ uses it.
 */
#ifndef LEAT_NODE_LOG_PARTS_H
#define LEAT_NODE_LOG_PARTS_H

#include "dataplane/wire.h"
#include "replication/parts.h"

enum part_duty {
    PART_TELL = 1, /* send what is known, by way of the hub */
    PART_ASK = 2,  /* ask those that were not heard of */
};

/* The masks have a bit for each other participant. */
struct part_votes {
    uint64_t prepared;
    uint64_t published;
    uint64_t since_ns;  /* the beginning of the wait for its next question */
    uint64_t waited_ns; /* the earlier waits, since its session last made progress */
    bool is_aborted;
    bool insists;
    uint8_t asks;   /* so far; it wraps */
    uint8_t duties; /* enum part_duty */
};

#define VOTES_SESSION_WORDS ((LEAT_SESSIONS_MAX + 63) / 64)

struct log_votes {
    uint32_t term; /* of the leadership that the rest belongs to */
    uint32_t turn; /* the slot at which the next step begins */
    uint64_t since_ns;
    uint64_t due_ns; /* no row asks before */
    bool has_news;
    bool is_incomplete;                   /* the last step lacked room or a frame */
    bool parts_follow_closely;            /* the last came before the decision ahead was durable */
    uint64_t decided_pos;                 /* the end of the records that were published last */
    bool may_commit;                      /* some row was prepared by everybody */
    uint32_t bars_sealed, bars_committed; /* in this term; they index `askers` */
    /* Sessions, since the last look for due rows: */
    uint64_t advanced[VOTES_SESSION_WORDS];  /* one of their rows committed */
    uint64_t abandoned[VOTES_SESSION_WORDS]; /* one aborted after a long wait */
    uint64_t marked[(LEAT_PARTS_MAX + 63) / 64];
    struct part_votes of[LEAT_PARTS_MAX];         /* by slot of the tail's table */
    struct leat_wire_note askers[LEAT_PARTS_MAX]; /* answered when their bars are committed */
};

/* One mapping for each log. Only what transactions touch takes memory. */
struct log_parts_memory {
    struct leat_parts committed;
    struct leat_parts tail;
    struct log_votes votes;
};

struct log_parts {
    bool are_present;           /* the committed table or the tail's has a row */
    bool needs_room;            /* a decision waits for the window, and goes before all appends */
    bool append_waits;          /* a plain append was delayed by the lock */
    uint64_t unlocked_until_ns; /* no part locks the log before, unless that append has come */
    uint64_t fence_ns;          /* when a fence last waited for undecided parts; 0: none waits */
    uint64_t wanted_trim_pos;   /* of size retention, if a row holds it up; else 0 */
    uint64_t delayed_peers;     /* whose forwarded appends were dropped to wait for a decision */
    struct log_votes *votes;
};

#endif
