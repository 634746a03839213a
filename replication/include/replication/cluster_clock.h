/* SPDX-License-Identifier: Apache-2.0
 *
 * Cluster time: the time that stamps records and ages them (ADR 0110). It is the monotonic clock
 * plus an offset. The offset follows a wall clock only while a majority of the nodes' wall clocks
 * agree with it, and follows a step only after the step has lasted. Pure: the caller passes in
 * every clock reading. One instance per worker. Tests: tests/replication/test_cluster_clock.c.
 *
 *   UNSET -> CONFIRMED         a majority of wall clocks agree, or a peer is CONFIRMED
 *   UNSET -> PROVISIONAL       a single node at once; a cluster when its clocks keep disagreeing
 *   PROVISIONAL -> CONFIRMED   as from UNSET; a single node after step_after_ns without a step
 *
 * PROVISIONAL time follows a correction at once. If it may be too early, it is *doubtful*, and its
 * timestamps carry a mark that tells retention so.
 *
 * Offsets are relative to this node's monotonic clock, modulo 2^64.
 */
#ifndef LEAT_REPLICATION_CLUSTER_CLOCK_H
#define LEAT_REPLICATION_CLUSTER_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/base_frame.h"

#define LEAT_CLOCK_TOLERANCE_NS  1000000000ull  /* two clocks this close agree */
#define LEAT_CLOCK_ROUND_TRIP_NS 500000000ull   /* a slower reply is not a sample */
#define LEAT_CLOCK_SAMPLE_NS     3000000000ull  /* a sample counts for this long */
#define LEAT_CLOCK_DISAGREE_NS   2000000000ull  /* UNSET waits this long for a deciding clock, */
#define LEAT_CLOCK_UNANSWERED_NS 10000000000ull /* and this long for a majority to reply at all */

/* A doubtful timestamp has these bits set, which rounds it up by about a millisecond at most. */
#define LEAT_CLOCK_DOUBT_BITS 0xfffffull

/* What can be expected of the peers. */
enum leat_clock_reach {
    LEAT_CLOCK_ALONE,  /* no majority is linked */
    LEAT_CLOCK_LINKED, /* a majority is linked and may reply to probes */
};

enum leat_clock_state { LEAT_CLOCK_UNSET, LEAT_CLOCK_PROVISIONAL, LEAT_CLOCK_CONFIRMED };

/* A node's reply to a probe. */
struct leat_clock_reading {
    uint64_t wall_ns;
    uint64_t time_ns; /* its cluster time */
    uint64_t step_to_ns, step_sum_ns;
    bool confirmed;
};

struct leat_clock_sample {
    uint64_t received_ns; /* 0: none */
    uint64_t wall_offset_ns, time_offset_ns;
    bool has_time;
    bool confirmed;
};

struct leat_cluster_clock {
    enum leat_clock_state state;
    bool follows_own; /* this node's wall clock is the reference */
    bool doubtful;    /* PROVISIONAL, and a later wall clock has been seen */
    uint32_t member_count;
    uint64_t offset_ns;
    uint64_t ceiling_ns; /* PROVISIONAL: the greatest offset that it has had */
    uint64_t step_after_ns;
    uint64_t floor_ns;     /* the newest timestamp in the logs; single node: at its start */
    uint64_t linked_ns;    /* UNSET: when a majority was first reachable; 0: not yet */
    uint64_t guessed_ns;   /* PROVISIONAL: the cluster time at which it began */
    uint64_t candidate_ns; /* the offset that the wall clocks propose, */
    uint64_t candidate_since_ns;
    uint64_t step_to_ns;  /* the cluster time after the newest forward step; 0: none */
    uint64_t step_sum_ns; /* of all forward steps */
    struct leat_clock_sample samples[LEAT_NODES_MAX]; /* by peer */
};

void leat_cluster_clock_init(struct leat_cluster_clock *clock, uint32_t member_count,
                             uint64_t step_after_ns, uint64_t floor_ns);

/* Takes the reply to a probe that was sent at asked_ns. */
void leat_cluster_clock_hear(struct leat_cluster_clock *clock, unsigned peer, uint64_t asked_ns,
                             uint64_t now_ns, const struct leat_clock_reading *reading);

/* Moves the offset. Returns the step that cluster time took, or 0 if it moved by no more than the
 * tolerance or was UNSET. */
int64_t leat_cluster_clock_update(struct leat_cluster_clock *clock, uint64_t now_ns,
                                  uint64_t wall_ns, enum leat_clock_reach reach);

/* The same for a client node, whose wall clock has no say. It takes the cluster time of a peer. */
int64_t leat_cluster_clock_adopt(struct leat_cluster_clock *clock, uint64_t now_ns,
                                 uint64_t wall_ns);

/* A lower bound of the age of a timestamp at cluster time time_ns. A forward step ages nothing,
 * and neither does the downtime before an unconfirmed start. */
uint64_t leat_cluster_clock_age(const struct leat_cluster_clock *clock, uint64_t time_ns,
                                uint64_t stamp_ns);

static inline bool leat_clocks_agree(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns - b_ns + LEAT_CLOCK_TOLERANCE_NS <= 2 * LEAT_CLOCK_TOLERANCE_NS;
}

/* True: the record may be much younger than its timestamp. One in a million other timestamps looks
 * the same, which only delays a trim. */
static inline bool leat_stamp_is_doubtful(uint64_t stamp_ns)
{
    return (stamp_ns & LEAT_CLOCK_DOUBT_BITS) == LEAT_CLOCK_DOUBT_BITS;
}

/* Cluster time; 0 while UNSET. On a healthy node it is exactly the wall clock. */
static inline uint64_t leat_cluster_clock_time(const struct leat_cluster_clock *clock,
                                               uint64_t now_ns, uint64_t wall_ns)
{
    uint64_t time_ns = now_ns + clock->offset_ns;
    if (clock->follows_own && leat_clocks_agree(wall_ns, time_ns))
        return wall_ns;
    if (clock->doubtful)
        return time_ns | LEAT_CLOCK_DOUBT_BITS;
    return clock->state == LEAT_CLOCK_UNSET ? 0 : time_ns;
}

#endif
