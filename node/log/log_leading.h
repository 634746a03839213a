/* SPDX-License-Identifier: Apache-2.0
 *
 * The part of a log's state that only its leader uses. See log.h.
 */
#ifndef LEAT_NODE_LOG_LEADING_H
#define LEAT_NODE_LOG_LEADING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/membership.h"
#include "replication/estimate.h"
#include "verdict.h"

/* Who asked where the log ends, at its leader (tail.c): by member, the highest question. */
struct node_tail {
    uint64_t round; /* under way; 0: none */
    uint64_t pending_members;
    uint64_t flying_members;
    uint64_t pending[LEAT_NODES_MAX];
    uint64_t flying[LEAT_NODES_MAX];
};

/* What only a leader uses. */
struct log_leading {
    uint64_t append_limit;    /* as of now: log_share() */
    uint64_t crowded_ns[2];   /* when an append of another host [0], of this one [1], had to wait */
    uint64_t commit_moved_ns; /* when commitD last rose, or began to have to */
    uint64_t timed_pos;       /* the end whose durable commit is being timed; 0: none */
    uint64_t timed_ns;        /* when it was published */
    struct verdict_delays delays; /* of the timed commits */
    uint64_t expired_ns;          /* when sessions were last looked through */
    uint64_t hosts;               /* members whose clients have appended in this term and period */
    uint64_t earlier_hosts;       /* and in the period before */
    uint64_t period_ns;           /* when this one began */
    uint64_t transfer_request;    /* the last that began a transfer here, */
    uint32_t transfer_tries;      /* and how often */
    uint64_t preferred_ns;      /* since when the preferred leader could take over; 0: it cannot */
    uint32_t predecessor_id;    /* the last other node that has led it; 0: none */
    uint64_t full_pos;          /* its end when an append last found no room */
    uint64_t unfit_ns;          /* since when a better voter could take over */
    uint64_t better;            /* the voters that have been better ever since */
    uint32_t unfit_term;        /* in which it has tried a transfer for that reason */
    uint64_t left_ns;           /* when it last began a transfer, or stepped down for that reason */
    struct leat_memory failure; /* of such a handover (FT7) */
    struct node_tail tail_asked;
};

#endif
