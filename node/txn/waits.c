/* SPDX-License-Identifier: Apache-2.0
 *
 * When a row asks, and when it insists (TX13). The links repair lost notes, so under load a missing
 * vote is nearly always in a queue, which a question would only lengthen. So most rows ask
 * slowly, and none insists while older rows of its session commit. Those are finite.
 *
 * A row adds up the waits that it had planned, so a stall of this worker counts as one. See txn.h.
 */
#include <string.h>

#include "base/assert.h"
#include "base/rng.h"
#include "txn.h"

/* Neither follows a short heartbeat: a node forwards a dropped part again only after 20 ms. */
#define SLOW_WAIT_NS_MIN 20000000u
#define PATIENCE_NS_MIN  100000000u
#define TURN_STRIDE      389u /* odd, so that the turn visits every slot */

static uint64_t slow_wait_ns(const struct leat_config *config)
{
    return config->heartbeat_ns > SLOW_WAIT_NS_MIN ? config->heartbeat_ns : SLOW_WAIT_NS_MIN;
}

uint64_t waits_patience_ns(const struct leat_config *config)
{
    return config->election_min_ns > PATIENCE_NS_MIN ? config->election_min_ns : PATIENCE_NS_MIN;
}

static void look_within(struct node_log *log, uint64_t wait_ns)
{
    if (log->env->now_ns + wait_ns < log->parts.votes->due_ns)
        log->parts.votes->due_ns = log->env->now_ns + wait_ns;
}

void waits_begin(struct node_log *log, const struct leat_part_row *row)
{
    struct log_votes *votes = log->parts.votes;
    LEAT_ASSERT(row->slot < LEAT_PARTS_MAX && votes->term == log->core.term);
    votes->of[row->slot] = (struct part_votes){.since_ns = log->env->now_ns};
    look_within(log, log->env->config->heartbeat_ns / 4);
}

/* The other logs' votes may take as long as this one did. */
void waits_note_vote(struct node_log *log, const struct leat_part_row *row)
{
    struct part_votes *known = &log->parts.votes->of[row->slot];
    uint64_t now_ns = log->env->now_ns, most_ns = slow_wait_ns(log->env->config);
    uint64_t took_ns = now_ns > known->since_ns ? now_ns - known->since_ns : 0;
    known->waited_ns = took_ns < most_ns ? took_ns : most_ns;
    known->since_ns = now_ns;
    look_within(log, log->env->config->heartbeat_ns / 4);
}

void waits_note_commit(struct node_log *log, const struct leat_part_row *row)
{
    struct part_votes *known = &log->parts.votes->of[row->slot];
    known->since_ns = log->env->now_ns;
    known->waited_ns = 0;
    known->insists = false;
    sessions_add(log->parts.votes->advanced, row);
    look_within(log, log->env->config->heartbeat_ns / 4);
}

static bool has_waited_long(const struct node_log *log, const struct leat_part_row *row)
{
    return log->parts.votes->of[row->slot].waited_ns >= waits_patience_ns(log->env->config) / 2;
}

void waits_note_abort(struct node_log *log, const struct leat_part_row *row)
{
    if (has_waited_long(log, row))
        sessions_add(log->parts.votes->abandoned, row);
    look_within(log, log->env->config->heartbeat_ns / 4);
}

/* Only the row that holds its session up is in a hurry. Its waits double. */
static uint64_t row_wait_ns(const struct node_log *log, const struct leat_part_row *row,
                            bool is_next)
{
    uint64_t slow_ns = slow_wait_ns(log->env->config);
    uint64_t short_ns =
        log->parts.votes->of[row->slot].waited_ns + log->env->config->heartbeat_ns / 4;
    bool has_voted = votes_prepared(log, row) >> row->self & 1;
    return is_next && has_voted && short_ns < slow_ns ? short_ns : slow_ns;
}

/* A session's parts travel in order. So only its next row can tell that parts are lost, and then
 * those that have waited with it need not find that out one after the other. */
static void row_follow_session(struct node_log *log, const struct leat_part_row *row, bool is_next)
{
    const struct log_votes *votes = log->parts.votes;
    struct part_votes *known = &log->parts.votes->of[row->slot];
    if (sessions_have(votes->abandoned, row) && has_waited_long(log, row))
        known->insists = true;
    if (!sessions_have(votes->advanced, row))
        return;
    known->waited_ns = 0;
    if (is_next)
        known->since_ns = log->env->now_ns;
}

/* `is_next`: it is its session's oldest undecided row. Returns the time of its next question. */
static uint64_t row_look(struct node_log *log, const struct leat_part_row *row, bool is_next)
{
    struct part_votes *known = &log->parts.votes->of[row->slot];
    uint64_t now_ns = log->env->now_ns;
    bool is_committed = (row->flags & LEAT_PART_COMMITTED) != 0;
    if (!is_committed)
        row_follow_session(log, row, is_next);
    uint64_t wait_ns = row_wait_ns(log, row, is_next);
    if (known->since_ns + wait_ns > now_ns)
        return known->since_ns + wait_ns;
    known->waited_ns += wait_ns;
    if ((is_next || is_committed) && known->waited_ns >= waits_patience_ns(log->env->config))
        known->insists = true;
    votes_mark(log, row->slot, PART_ASK);
    /* Rows that asked in step would always find their link full behind the same others (TX14). */
    struct leat_rng rng = {now_ns + row->position + log->id};
    known->since_ns = now_ns + leat_rng_below(&rng, wait_ns / 4 + 1);
    return known->since_ns + row_wait_ns(log, row, is_next);
}

void waits_mark_due(struct node_log *log)
{
    const struct leat_parts *parts = log->tail.parts;
    struct log_votes *votes = log->parts.votes;
    uint64_t seen[VOTES_SESSION_WORDS] = {0};
    uint64_t due_ns = UINT64_MAX;
    uint64_t soonest_ns = log->env->now_ns + log->env->config->heartbeat_ns / 8;
    for (const struct leat_part_row *row = leat_parts_linked(parts, parts->oldest); row;
         row = leat_parts_newer(parts, row)) {
        bool is_next = !(row->flags & LEAT_PART_COMMITTED) && !sessions_have(seen, row);
        if (is_next)
            sessions_add(seen, row);
        uint64_t ask_ns = row_look(log, row, is_next);
        due_ns = ask_ns < due_ns ? ask_ns : due_ns;
    }
    memset(votes->advanced, 0, sizeof(votes->advanced));
    memset(votes->abandoned, 0, sizeof(votes->abandoned));
    votes->due_ns = due_ns > soonest_ns ? due_ns : soonest_ns;
    if (!votes->is_incomplete) /* a full queue drops the last notes, so the order varies */
        votes->turn = (votes->turn + TURN_STRIDE) % LEAT_PARTS_MAX;
}
