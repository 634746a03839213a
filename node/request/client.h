/* SPDX-License-Identifier: Apache-2.0
 *
 * What a worker knows of an attached client: the records that it took from its ring, by number, and
 * as a list for each log. Worker's thread: intake.c takes them, submit.c hands them on and
 * complete.c ends them.
 */
#ifndef LEAT_NODE_CLIENT_H
#define LEAT_NODE_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "commands.h"
#include "log.h"
#include "node/config.h"

#define CLIENT_NO_SLOT     UINT64_MAX
#define CLIENT_FOREIGN_LOG UINT16_MAX /* of a slot whose log is another worker's */

/* Per client and log: its unended slots are a list, by number. */
struct client_log {
    uint64_t next_sequence;    /* the lowest that the ring may bring next */
    uint64_t sent_sequence;    /* the highest that was sealed or forwarded, by a former node too */
    uint64_t former_sequence;  /* the highest that a former leader may have: LEAT_ENOSPACE of a
                                * leader that does not rule yet says nothing of these */
    uint64_t judged_sequence;  /* the highest that was handed on while its user might append */
    uint64_t taken_sequence;   /* up to here the leader has them, as it said: none is sent again */
    uint64_t decided_sequence; /* up to here it knows how they ended: that is asked for */
    uint64_t first;            /* the oldest unended slot; the words here hold while unended > 0 */
    uint64_t last;
    uint64_t found;        /* the highest that was looked for, or any number */
    uint64_t submit;       /* the slot to be sealed or forwarded next, or none */
    uint64_t forwarded_ns; /* when the oldest was last forwarded, or one last ended */
    uint32_t forwards;     /* how often some were forwarded again since one ended */
    bool spares;           /* this time only the oldest ones, and what was never sent */
    bool gathered;         /* at the last look `submit` waited for its like */
    bool is_asking;        /* this time none is sent again: the leader is asked what it has */
    bool is_answered;
    uint32_t asked_mark;     /* on the link, behind that question */
    uint64_t asked_sequence; /* the oldest at that time; 0: no question is open */
    uint32_t unended;
    uint32_t submitted;  /* about: of the unended ones */
    uint32_t role_epoch; /* of the log when `submit` was set */
    bool is_joined;      /* clients_join() */
};

/* bursts.c */
struct client_burst {
    uint64_t look_ns;   /* of the next look at the held one; 0: none is held */
    uint64_t word;      /* the client's `burst`, as it was when the hold began */
    uint64_t seen_pos;  /* the ring's tail at the last look */
    uint64_t freed_pos; /* nothing below is held any more */
    uint32_t looks;
};

/* An attached client at its home, or its guest at another worker (handover.h). */
struct node_client {
    struct node_rings *rings; /* NULL: free */
    uint32_t home;            /* the worker that has its ring */
    bool let_go;              /* broke the protocol: waits to be detached */
    uint32_t detach_waits;
    uint32_t detach_asked; /* bits of workers */
    uint32_t submit_turn;  /* index of the log that comes first when all cannot in a pass */
    uint32_t handed[LEAT_WORKERS_MAX]; /* its records that are out, by worker */
    struct node_command *detaching;
    uint64_t taken;    /* ring position up to which records were taken */
    uint64_t released; /* ring position given back */
    uint64_t completion_tail;
    uint64_t
        completion_told; /* as the client was told: the line is on its core, so not each time */
    uint64_t answer_ns;  /* until when it is waited for to take them; 0: it had taken all */
    uint64_t news_seen;  /* clients_tell() */
    bool has_news;       /* it is in the table's `told` */
    uint64_t tail_seen;  /* the ring's tail when it last kept the worker from sleeping */
    struct client_burst burst;
    uint64_t slot_first; /* count of the oldest slot not given back */
    uint64_t slot_next;
    uint64_t slot_mask;
    struct client_slot *slots; /* completion_count many */
    uint32_t busy_count;
    uint64_t busy[NODE_LOGS_MAX / 64]; /* logs with unended slots */
    struct client_log logs[NODE_LOGS_MAX];
    uint64_t joined[NODE_LOGS_MAX / 64]; /* logs whose is_joined may be set */
};

static inline struct client_slot *client_slot_at(const struct node_client *client, uint64_t number)
{
    return &client->slots[number & client->slot_mask];
}

#endif
