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

#define TAIL_RETRY_NS    20000000u
#define TAIL_DEADLINE_NS 5000000000u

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
    for (unsigned i = 0; i < NODE_TAILS_MAX; i++) {
        struct node_tail_question *question = &requests->tails[i];
        if (!question->command || question->log_id != log->id || question->answered ||
            question->request > request)
            continue;
        question->answered = true;
        question->target_pos = question->replicated ? commit_r : commit_d;
        question->durable_pos = commit_d;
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
    if (log->core.role == LEAT_FOLLOWER && reply->request <= requests->tail_request)
        tail_answered(requests, log, reply->request, reply->commit_d, reply->commit_r);
}

/* ---- who asks here ---- */

int tail_begin(struct request_table *requests, struct node_log *log, struct node_command *command)
{
    if (requests->tail_request == 0) /* an answer to a former life answers nothing of this one */
        requests->tail_request = worker_first_request(requests->env);
    struct node_tail_question *room = NULL;
    uint32_t own = 0;
    for (unsigned i = 0; i < NODE_TAILS_MAX; i++) {
        struct node_tail_question *question = &requests->tails[i];
        own += question->command && question->command->uid == command->uid;
        if (!question->command)
            room = question;
    }
    if (!node_may_take_place(command->uid, own, NODE_TAILS_MAX - requests->env->tail_count))
        return LEAT_EAGAIN;
    *room = (struct node_tail_question){
        .command = command,
        .log_id = log->id,
        .replicated = command->node_id == LEAT_LEVEL_REPLICATED,
        .request = ++requests->tail_request,
        .began_ns = requests->env->now_ns,
    };
    requests->env->tail_count++;
    log->counters.tail_questions++;
    return NODE_COMMAND_LATER;
}

static void tail_finish(struct request_table *requests, struct node_tail_question *question,
                        int error)
{
    struct node_command *command = question->command;
    question->command = NULL;
    requests->env->tail_count--;
    command->error = error;
    atomic_store_explicit(&command->done, true, memory_order_release);
}

/* TX9: an acknowledged transaction is prepared below commitD, and its records come later. */
static bool tail_awaits_parts(const struct node_log *log, uint64_t durable_pos)
{
    const struct leat_parts *parts = log->committed.parts;
    return log->applied.position < durable_pos ||
           leat_parts_position(parts, parts->oldest_undecided) < durable_pos;
}

static void tail_step(struct request_table *requests, struct node_tail_question *question)
{
    struct node_log *log = worker_log(requests->logs, question->log_id);
    if (requests->env->is_expelled) {
        tail_finish(requests, question, LEAT_EREMOVED);
        return;
    }
    /* Its client is dismissed only after an answer. */
    if (requests->env->closing || (log && log->group.leaves)) {
        tail_finish(requests, question, LEAT_EAGAIN);
        return;
    }
    if (!log || requests->env->now_ns - question->began_ns > TAIL_DEADLINE_NS) {
        tail_finish(requests, question,
                    !log                                                         ? LEAT_ENOLOG
                    : leat_core_reachable_leader(&log->core) == LEAT_CORE_NOBODY ? LEAT_ENOLEADER
                                                                                 : LEAT_EDEADLINE);
        return;
    }
    const struct leat_chain *reached = question->replicated ? &log->completed : &log->applied;
    if (question->answered) {
        /* A replica that is being installed has a position, but no offset yet. */
        if (log->installing || reached->position < question->target_pos ||
            tail_awaits_parts(log, question->durable_pos)) {
            worker_wake(log); /* what is committed in memory is gone over for whoever asks */
            return;
        }
        question->command->ret_position = reached->position;
        question->command->ret_offset = reached->next_offset;
        tail_finish(requests, question, LEAT_OK);
        return;
    }
    if (question->asked_ns != 0 && requests->env->now_ns - question->asked_ns < TAIL_RETRY_NS)
        return;
    question->asked_ns = requests->env->now_ns;
    if (log->core.role == LEAT_LEADER) {
        tail_ask(log, requests->env->self, question->request);
    } else if (log->core.role == LEAT_FOLLOWER && log->core.leader != LEAT_CORE_NOBODY) {
        struct leat_wire_tail body = {.request = question->request};
        peers_send(log, requests->logs->peers->of_member[log->core.leader], LEAT_WIRE_TAIL, &body,
                   sizeof(body), NULL, 0);
    }
}

void tail_tick(struct request_table *requests)
{
    for (unsigned i = 0, left = requests->env->tail_count; i < NODE_TAILS_MAX && left > 0; i++) {
        if (!requests->tails[i].command)
            continue;
        left--;
        tail_step(requests, &requests->tails[i]);
    }
}
