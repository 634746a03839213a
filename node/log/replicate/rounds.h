/* SPDX-License-Identifier: Apache-2.0
 *
 * A follower takes a large round whole: with one write, and one acknowledgement. Each APPEND names
 * the leader's end, so the follower knows when more is on its way. Worker's thread.
 * Tests: tests/sim/test_rounds.py.
 *
 *   RD1  A write waits for the rest of its round only if that is large, and for ROUND_WAIT_NS at
 *        most.
 *   RD2  The acknowledgement of M waits for that of D only while a large write is owed.
 */
#ifndef LEAT_NODE_ROUNDS_H
#define LEAT_NODE_ROUNDS_H

#include "logs.h"

#define ROUND_BYTES_MIN (16u << 10)
#define ROUND_WAIT_NS   200000u
#define ROUND_ACK_NS    2000000u
/* Commits of more busy logs than these are told at most once in so long and log. */
#define HOLD_FEW_LOGS  LEAT_TABLE_SIZE(4u, 1u)
#define HOLD_COMMIT_NS 16000u

/* The leader has sent, or is about to send, more of a large round than is verified here. */
static inline bool round_is_incomplete(const struct node_log *log)
{
    return log->round.leader_pos > log->chain.position && log->core.role == LEAT_FOLLOWER &&
           log->round.leader_pos >= log->core.durable_pos + ROUND_BYTES_MIN;
}

/* For a write that is wanted: whether it waits. Each such wait ends with a call that says no. */
static inline bool round_delays_write(struct node_log *log)
{
    bool delays = round_is_incomplete(log) && !log->core.installing &&
                  (log->round.write_ns == 0 || log->env->now_ns < log->round.write_ns);
    if (!delays)
        log->round.write_ns = 0;
    else if (log->round.write_ns == 0)
        log->round.write_ns = log->env->now_ns + ROUND_WAIT_NS;
    return delays;
}

/* The leader's window counts from M, so the wait ends before that could fill. */
static inline bool round_delays_ack(const struct node_log *log)
{
    uint64_t owed_bytes = log->round.leader_pos - log->core.durable_pos;
    return log->core.role == LEAT_FOLLOWER && log->durable_wanted > log->core.durable_pos &&
           owed_bytes >= ROUND_BYTES_MIN && owed_bytes <= log->core.config.window_bytes / 2;
}

/* For leat_core_hold(). A few logs tell their commits in the next pass: clients hear first, and
 * what they append at once takes it along. */
static inline uint64_t log_hold_ns(const struct node_log *log)
{
    uint32_t active_count = log->table->active_count;
    uint64_t hold_ns = active_count > HOLD_FEW_LOGS ? (uint64_t)active_count * HOLD_COMMIT_NS
                                                    : LEAT_CORE_HOLD_BRIEF_NS;
    return round_delays_ack(log) && hold_ns < ROUND_ACK_NS ? ROUND_ACK_NS : hold_ns;
}

#endif
