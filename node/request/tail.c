/* SPDX-License-Identifier: Apache-2.0
 *
 * Where does a log end, for certain? A read index (Ongaro's thesis, 6.4): the leader answers with
 * its commit once a nonce round that began after the question proves that it still leads; there
 * are no leases. Questions that come while a round is on its way share the next one, so any number
 * of them costs a round per round trip. A follower's node asks its leader, and answers when its
 * own replica has committed that far.
 *
 *   asked -> pending (at the leader) -> flying (a round begun since) -> answered -> reached here
 *
 * Worker's thread. Tests: tests/system/clients/test_tail.py.
 */
#include <string.h>

#include "base/assert.h"
#include "requests.h"

/* ---- at the leader ---- */

static void tail_ask(struct node_log *log, unsigned member, uint64_t request)
{
    struct node_tail *tail = &log->leading.tail_asked;
    if (request <= tail->pending[member] || request <= tail->flying[member])
        return;
    tail->pending[member] = request;
    tail->pending_members |= leat_member_bit(member);
    worker_wake(log);
}

/* This node's own questions up to `request` are answered. */
static void tail_answered(struct request_table *requests, struct node_log *log, uint64_t request,
                          uint64_t commit_d, uint64_t commit_r)
{
    WAITS_EACH (wait, requests->env, WAIT_TAIL) {
        struct node_command *command = wait->command;
        if (command->log_id != log->id || command->is_answered || wait->request > request)
            continue;
        command->is_answered = true;
        command->target_pos = command->node_id == LEAT_LEVEL_REPLICATED ? commit_r : commit_d;
        command->durable_pos = commit_d;
    }
}

static void tail_land(struct request_table *requests, struct node_log *log)
{
    struct node_tail *tail = &log->leading.tail_asked;
    const struct leat_core *core = &log->core;
    for (uint64_t left = tail->flying_members; left != 0;) {
        unsigned member = leat_member_take(&left);
        uint64_t request = tail->flying[member];
        tail->flying[member] = 0;
        if (request == 0)
            continue;
        if (member == core->config.self) {
            tail_answered(requests, log, request, core->commit_d, core->commit_r);
            continue;
        }
        struct leat_wire_tail_reply reply = {
            .request = request, .commit_d = core->commit_d, .commit_r = core->commit_r};
        peers_send(log, log->peers->of_member[member], LEAT_WIRE_TAIL_REPLY, &reply, sizeof(reply),
                   NULL, 0);
    }
    tail->round = 0;
}

void tail_lead(struct request_table *requests, struct node_log *log)
{
    struct node_tail *tail = &log->leading.tail_asked;
    if (tail->round != 0 && leat_core_round_is_answered(&log->core, tail->round))
        tail_land(requests, log);
    /* before its own TERM frame is committed a leader does not know what is (G2) */
    if (tail->round != 0 || tail->pending_members == 0 || log->core.term_end == 0 ||
        log->core.commit_d < log->core.term_end)
        return;
    tail->flying_members = tail->pending_members;
    while (tail->pending_members != 0) {
        unsigned member = leat_member_take(&tail->pending_members);
        tail->flying[member] = tail->pending[member];
        tail->pending[member] = 0;
    }
    tail->round = leat_core_begin_round(&log->core);
    log->counters.tail_rounds++;
}

void tail_clear(struct node_log *log)
{
    memset(&log->leading.tail_asked, 0, sizeof(log->leading.tail_asked)); /* the askers ask again */
}

bool tail_is_busy(const struct node_log *log)
{
    return log->leading.tail_asked.round != 0 || log->leading.tail_asked.pending_members != 0;
}

void tail_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_tail *asked = view->body;
    if (log->core.role == LEAT_LEADER)
        tail_ask(log, log->peers->all[peer].member, asked->request);
}

void tail_take_reply(struct request_table *requests, struct node_log *log,
                     const struct leat_wire_view *view)
{
    const struct leat_wire_tail_reply *reply = view->body;
    if (log->core.role == LEAT_FOLLOWER &&
        reply->request <= requests->env->waits[WAIT_TAIL].request)
        tail_answered(requests, log, reply->request, reply->commit_d, reply->commit_r);
}

/* ---- who asks here ---- */

/* TX9: an acknowledged transaction is prepared below commitD, and its records come later. */
static bool tail_awaits_parts(const struct node_log *log, uint64_t durable_pos)
{
    const struct leat_parts *parts = log->committed.parts;
    return log->applied.position < durable_pos ||
           leat_parts_position(parts, parts->oldest_undecided) < durable_pos;
}

static int tail_give_up(struct node_wait *wait, int reason)
{
    const struct node_log *log = worker_log(wait->owner, wait->command->log_id);
    if (reason == LEAT_EREMOVED)
        return reason;
    /* Its client is dismissed only after an answer. */
    if (reason == LEAT_ECLOSED || (log && log->group.leaves))
        return LEAT_EAGAIN;
    if (!log)
        return LEAT_ENOLOG;
    return leat_core_reachable_leader(&log->core) == LEAT_CORE_NOBODY ? LEAT_ENOLEADER : reason;
}

static int tail_step(struct node_wait *wait)
{
    struct node_command *command = wait->command;
    struct node_log *log = worker_log(wait->owner, command->log_id);
    if (!log || log->group.leaves)
        return tail_give_up(wait, LEAT_EDEADLINE);
    if (command->is_answered) {
        const struct leat_chain *reached =
            command->node_id == LEAT_LEVEL_REPLICATED ? &log->completed : &log->applied;
        /* A replica that is being installed has a position, but no offset yet. */
        if (log->installing || reached->position < command->target_pos ||
            tail_awaits_parts(log, command->durable_pos)) {
            worker_wake(log); /* what is committed in memory is gone over for whoever asks */
            return NODE_COMMAND_LATER;
        }
        command->ret_position = reached->position;
        command->ret_offset = reached->next_offset;
        return LEAT_OK;
    }
    if (!wait_is_due(wait))
        return NODE_COMMAND_LATER;
    const struct leat_wire_tail body = {.request = wait->request};
    if (log->core.role == LEAT_LEADER)
        tail_ask(log, log->env->self, wait->request);
    else if (log->core.role == LEAT_FOLLOWER && log->core.leader != LEAT_CORE_NOBODY)
        peers_send(log, log->peers->of_member[log->core.leader], LEAT_WIRE_TAIL, &body,
                   sizeof(body), NULL, 0);
    return NODE_COMMAND_LATER;
}

static const struct wait_row tail_row = {
    .kind = WAIT_TAIL,
    .places = NODE_TAILS_MAX,
    .retry_ns = 20000000,
    .deadline_ns = 5000000000,
    .ask = tail_step,
    .give_up = tail_give_up,
};

int tail_begin(struct request_table *requests, struct node_log *log, struct node_command *command)
{
    int rc = wait_begin(&command->wait, &tail_row, requests->env, requests->logs, command);
    command->is_answered = false;
    log->counters.tail_questions += rc == NODE_COMMAND_LATER;
    return rc;
}
