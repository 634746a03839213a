/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader: acks, both commits (W2, G2), pipelined sends and retransmission, nonce rounds and
 * the end of others' amnesia and damage (W5), check-quorum (thesis 6.2), transfer (3.10).
 */
#include "core_private.h"

#include <string.h>

#define LEADER_BACKOFF_MAX   6u
#define LEADER_STALL_BACKOFF 3u

bool core_note_incarnation(struct leat_core *core, uint8_t index, uint64_t incarnation)
{
    struct leat_core_peer *peer = &core->peers[index];
    if (incarnation > peer->incarnation) {
        peer->incarnation = incarnation;
        peer->owes_vote_reply = false;
        members_forget_match(peer);
        members_note_trio(core);
    }
    return incarnation == peer->incarnation;
}

bool core_accept_incarnations(struct leat_core *core, const struct leat_message *message)
{
    struct leat_core_peer *peer = &core->peers[message->from];
    bool echoes =
        message->kind != LEAT_MESSAGE_VOTE_REQUEST && message->kind != LEAT_MESSAGE_APPEND;

    if (!core_note_incarnation(core, message->from, message->from_incarnation)) {
        core->counters.stale_messages++;
        return false;
    }
    if (message->to_incarnation == core->incarnation || (!echoes && message->to_incarnation == 0))
        return true;
    /* a live peer that knows only a past incarnation of this node: tell it of the present one */
    core->counters.stale_messages++;
    peer->notice = true;
    return false;
}

void leader_begin(struct leat_core *core)
{
    core_set_role(core, LEAT_LEADER);
    core->leader = core->config.self;
    core->counters.elections_won++;
    core->leaderless_terms = 0;
    core->awaits_absent = false;
    core->clear_at = core->memory_pos; /* U1: from here on, its own log is the cluster's */
    core->append_term_due = true;
    core->term_end = 0;
    core->commit_limit = UINT64_MAX;
    core->round = 1;
    core->transfer_to = LEAT_CORE_NOBODY;
    core->leaving = false;
    members_set_guests(core, 0);
    for (uint64_t left = core->members | member_bit(core->config.self); left != 0;) {
        unsigned i = leat_member_take(&left);
        members_forget_match(&core->peers[i]);
        core->peers[i].heard_ns = core->now_ns;
    }
    members_note_trio(core);
    if (core->amnesiac)
        core->peers[core->config.self].clearing_round = ++core->round;
}

uint64_t leat_core_begin_round(struct leat_core *core)
{
    LEAT_ASSERT(core->role == LEAT_LEADER);
    core->round++;
    for (uint64_t left = core->followers; left != 0;)
        core->peers[leat_member_take(&left)].notice = true;
    return core->round;
}

static void leader_note_loss(struct leat_core *core, struct leat_core_peer *peer, uint8_t flags)
{
    if (!(flags & (LEAT_MESSAGE_AMNESIAC | LEAT_MESSAGE_DAMAGED))) {
        peer->amnesiac = peer->damaged = false;
        peer->clearing_round = 0;
        return;
    }
    peer->amnesiac = flags & LEAT_MESSAGE_AMNESIAC;
    peer->damaged = flags & LEAT_MESSAGE_DAMAGED;
    if (peer->clearing_round == 0)
        peer->clearing_round = leat_core_begin_round(core);
}

/* Everything that a lost datagram can leave open, in either direction: the reconcile, bytes, the
 * word that they are durable, a nonce round, a commit that was told. Nothing else repeats them in
 * a log without traffic. */
static bool leader_awaits(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return !peer->matched || peer->misnamed || peer->next_pos > peer->memory_pos ||
           peer->durable_pos < peer->memory_pos || peer->clearing_round != 0 ||
           peer->round_acked < core->round || peer->known_commit_r < core->commit_r ||
           peer->known_commit_d < core->commit_d;
}

/* A learner pays for the old frames that it has received with a pause. New frames are free, so that
 * it catches up whatever the rate of appends. */
__attribute__((noinline)) static void leader_pace(struct leat_core *core,
                                                  struct leat_core_peer *peer, uint64_t memory_pos)
{
    uint64_t rate = core->config.rebuild_bytes_per_s;
    uint64_t from = max_u64(peer->memory_pos, core->base_pos);
    if (memory_pos >= core->members_end)
        peer->paced_ns = 0;
    if (rate == 0 || memory_pos <= from || memory_pos >= core->members_end)
        return;
    uint64_t cost_ns = min_u64(memory_pos - from, core->config.window_bytes) * 1000000000u / rate;
    /* the time that the frames took to arrive counts */
    uint64_t credit_ns = min_u64(core->config.window_bytes * 1000000000u / rate, core->now_ns);
    peer->paced_ns = max_u64(peer->paced_ns, core->now_ns - credit_ns) + cost_ns;
}

/* An acknowledgement is the peer's own word that it reconciled in this term (G1). */
void leader_ack(struct leat_core *core, const struct leat_message *ack)
{
    struct leat_core_peer *peer = &core->peers[ack->from];
    if (core->role != LEAT_LEADER || ack->term != core->term ||
        ack->memory_pos > core->memory_pos || ack->durable_pos > ack->memory_pos ||
        !members_admit(core, ack)) {
        core->counters.stale_messages++;
        return;
    }
    peer->heard_ns = core->now_ns;
    if (!peer->matched) {
        peer->matched = true;
        peer->next_pos = ack->memory_pos;
        peer->progress_ns = core->now_ns;
    } else if (core->learners >> ack->from & 1) {
        leader_pace(core, peer, ack->memory_pos);
    }
    if (ack->memory_pos > peer->memory_pos || ack->durable_pos > peer->durable_pos) {
        peer->progress_ns = core->now_ns;
        peer->backoff = 0;
    }
    peer->memory_pos = max_u64(peer->memory_pos, ack->memory_pos);
    peer->durable_pos = max_u64(peer->durable_pos, ack->durable_pos);
    peer->known_commit_r = max_u64(peer->known_commit_r, ack->commit_r);
    peer->known_commit_d = max_u64(peer->known_commit_d, ack->commit_d);
    peer->next_pos = max_u64(peer->next_pos, peer->memory_pos);
    if (ack->round <= core->round && !peer->misnamed)
        peer->round_acked = max_u64(peer->round_acked, ack->round);
    leader_note_loss(core, peer, ack->flags);
    if (peer->backoff != 0 && !leader_awaits(core, peer))
        peer->backoff = 0;
}

void leader_nak(struct leat_core *core, const struct leat_message *nak)
{
    struct leat_core_peer *peer = &core->peers[nak->from];
    uint64_t begin = max_u64(nak->begin_pos, peer->memory_pos);
    uint64_t end = min_u64(nak->end_pos, peer->next_pos);
    if (core->role != LEAT_LEADER || nak->term != core->term || !peer->matched || begin >= end ||
        (nak->from_name != peer->name && !peer->misnamed)) {
        core->counters.stale_messages++;
        return;
    }
    peer->heard_ns = core->now_ns;
    peer->resend_begin = begin;
    peer->resend_end = end;
    core->counters.naks++;
}

void leader_reconcile_request(struct leat_core *core, const struct leat_message *message)
{
    struct leat_core_peer *peer = &core->peers[message->from];
    if (core->role != LEAT_LEADER || message->term != core->term || !members_admit(core, message)) {
        core->counters.stale_messages++;
        return;
    }
    peer->heard_ns = core->now_ns;
    peer->reconcile_reply = true;
    peer->reconcile_request = message->request;
}

void leader_transfer(struct leat_core *core, uint8_t to, uint64_t more_ns)
{
    if (core->role != LEAT_LEADER || to >= LEAT_NODES_MAX || !(core->voters.mask >> to & 1) ||
        to == core->config.self || core->peers[to].misnamed ||
        core->transfer_to != LEAT_CORE_NOBODY)
        return;
    core->transfer_to = to;
    core->transfer_sent_ns = 0;
    core->transfer_deadline_ns = core->now_ns + core->config.election_max_ns + more_ns;
    core->counters.transfers++;
}

static bool leader_hears(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return core->now_ns - peer->heard_ns < core->config.election_max_ns;
}

/* The peer has all that was sent, and this node's own disk has not written it yet either. A
 * question could only confirm that, unless this disk is the slow one. */
static bool leader_awaits_disks(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return peer->matched && !peer->misnamed && peer->next_pos == peer->memory_pos &&
           peer->clearing_round == 0 && peer->round_acked == core->round &&
           max_u64(core->durable_pos, peer->durable_pos) < peer->memory_pos &&
           peer->backoff < LEADER_STALL_BACKOFF;
}

static void leader_retransmit(struct leat_core *core, struct leat_core_peer *peer)
{
    if (core->now_ns - peer->progress_ns < core->config.retransmit_ns << peer->backoff ||
        !leader_awaits(core, peer))
        return;
    if (!core->config.caller_resends || !leader_hears(core, peer)) {
        core->counters.retransmits += peer->next_pos > peer->memory_pos;
        peer->next_pos = peer->memory_pos;
    }
    peer->progress_ns = core->now_ns;
    if (!leader_awaits_disks(core, peer))
        peer->notice = peer->asked = true;
    if (peer->backoff < LEADER_BACKOFF_MAX)
        peer->backoff++;
}

/* MB5: a leader that does not vote leads until its configuration is committed. It then tries once
 * to hand over. */
static void leader_leave(struct leat_core *core)
{
    if (!leat_core_may_reconfigure(core))
        return;
    int best = leat_core_best_voter(core, UINT64_MAX);
    if (core->leaving || best < 0) {
        core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
        return;
    }
    core->leaving = true;
    leader_transfer(core, (uint8_t)best, 0);
}

void leader_tick(struct leat_core *core)
{
    uint64_t heard = member_bit(core->config.self);
    if (core->role != LEAT_LEADER)
        return;
    if (core->guests != 0)
        members_expire_guests(core);
    for (uint64_t left = core->followers; left != 0;) {
        unsigned i = leat_member_take(&left);
        struct leat_core_peer *peer = &core->peers[i];
        if (!peer->misnamed &&
            (leader_hears(core, peer) || core->now_ns - peer->heard_ns < core->patience_ns))
            heard |= member_bit(i);
        leader_retransmit(core, peer);
    }
    if (core->transfer_to != LEAT_CORE_NOBODY && core->now_ns >= core->transfer_deadline_ns)
        core->transfer_to = LEAT_CORE_NOBODY;
    if (!quorum_is_met(core, heard)) {
        core->counters.stepped_down_quorum++;
        core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
    } else if (!core->is_voter) {
        leader_leave(core);
    }
}

/* Retransmissions while something is awaited; else when the first of the peers that are heard may
 * fall silent. A leader of an idle log asks for no more than that. */
uint64_t leader_deadline_ns(const struct leat_core *core)
{
    uint64_t soon = core->now_ns + core->config.retransmit_ns;
    uint64_t deadline = core->now_ns + core->config.election_max_ns;
    LEAT_ASSERT(core->role == LEAT_LEADER);
    if (core->term_end == 0 || core->transfer_to != LEAT_CORE_NOBODY || core->amnesiac ||
        !core->is_voter)
        return soon;
    for (uint64_t left = core->learners & core->followers; left != 0;) {
        const struct leat_core_peer *peer = &core->peers[leat_member_take(&left)];
        deadline = min_u64(deadline, peer->paced_ns > core->now_ns ? peer->paced_ns : soon);
    }
    for (uint64_t left = core->followers; left != 0;) {
        const struct leat_core_peer *peer = &core->peers[leat_member_take(&left)];
        if (peer->notice || peer->reconcile_reply)
            return soon;
        if (peer->untold_ns != 0)
            deadline = min_u64(deadline, peer->untold_ns + core->hold_ns);
        if (leader_hears(core, peer))
            deadline = min_u64(deadline, peer->heard_ns + core->config.election_max_ns);
        if (leader_awaits(core, peer))
            deadline = min_u64(deadline,
                               max_u64(core->now_ns, peer->progress_ns + (core->config.retransmit_ns
                                                                          << peer->backoff)));
    }
    return deadline;
}

bool leader_rests(const struct leat_core *core)
{
    if (core->term_end == 0 || core->transfer_to != LEAT_CORE_NOBODY || core->amnesiac ||
        core->durable_pos < core->memory_pos || !core->is_voter || core->learners != 0)
        return false;
    for (uint64_t left = core->followers; left != 0;) {
        const struct leat_core_peer *peer = &core->peers[leat_member_take(&left)];
        if (peer->notice || peer->reconcile_reply || peer->untold_ns != 0 ||
            peer->next_pos < core->memory_pos || leader_awaits(core, peer))
            return false;
    }
    return true;
}

bool leat_core_awaits_followers(const struct leat_core *core)
{
    return core->role == LEAT_LEADER && core->write_issued_end == core->memory_pos &&
           !core->damage_ended && core->notices == 0 && core->commit_d < core->durable_pos &&
           quorum_position(core, true) <= core->commit_d;
}

static bool leader_round_is_answered(const struct leat_core *core, uint64_t round)
{
    uint64_t answered = member_bit(core->config.self);
    for (uint64_t left = core->followers; left != 0;) {
        unsigned i = leat_member_take(&left);
        answered |= core->peers[i].round_acked >= round ? member_bit(i) : 0;
    }
    return quorum_is_met(core, answered);
}

bool leat_core_round_is_answered(const struct leat_core *core, uint64_t round)
{
    return core->role == LEAT_LEADER && leader_round_is_answered(core, round);
}

/* W5 (b) and (c): the TERM frame is commitR and a quorum answered a round begun after the
 * incarnation that forgot became known. */
static bool leader_clears(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return peer->clearing_round != 0 && core->term_end != 0 && core->commit_r >= core->term_end &&
           leader_round_is_answered(core, peer->clearing_round);
}

void leat_core_limit_commits(struct leat_core *core, uint64_t position)
{
    LEAT_ASSERT(core->role == LEAT_LEADER && position >= core->commit_r);
    core->commit_limit = position;
}

__attribute__((always_inline)) inline void leader_advance(struct leat_core *core)
{
    if (core->role != LEAT_LEADER || core->term_end == 0)
        return;
    uint64_t memory = quorum_position(core, false);
    uint64_t durable = quorum_position(core, true);
    LEAT_ASSERT(durable <= memory && memory <= core->memory_pos);
    if (memory > core->commit_limit) {
        memory = core->commit_limit;
        durable = min_u64(durable, memory);
    }
    if (memory >= core->term_end) /* G2: nothing commits before the own TERM frame does */
        core->commit_r = max_u64(core->commit_r, memory);
    if (durable >= core->term_end)
        core->commit_d = max_u64(core->commit_d, durable);
    LEAT_ASSERT(core->commit_d <= core->commit_r);
    if (core->amnesiac && leader_clears(core, &core->peers[core->config.self])) {
        core->amnesiac = false;
        core->amnesia_changed = true;
        core->counters.amnesia_cleared++;
        core->peers[core->config.self].clearing_round = 0;
    }
}

bool leat_core_commit(struct leat_core *core)
{
    uint64_t commit_r = core->commit_r, commit_d = core->commit_d;
    leader_advance(core);
    return core->commit_r != commit_r || core->commit_d != commit_d;
}

__attribute__((always_inline)) static inline void
leader_emit_append(struct leat_core *core, struct leat_core_effects *effects, uint8_t to,
                   uint64_t begin, uint64_t end)
{
    struct leat_core_peer *peer = &core->peers[to];
    struct leat_message *message = core_message(core, effects, LEAT_MESSAGE_APPEND, to);
    message->begin_pos = begin;
    message->end_pos = end;
    message->round = core->round;
    message->flags = leader_clears(core, peer) ? LEAT_MESSAGE_CLEARS : 0;
    if (peer->asked)
        message->request = ++core->request;
    peer->notice = false;
    peer->asked = false;
    peer->told_commit_r = core->commit_r;
    peer->told_commit_d = core->commit_d;
    peer->untold_ns = 0;
}

static bool leader_untold(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return peer->matched &&
           (peer->told_commit_r != core->commit_r || peer->told_commit_d != core->commit_d);
}

__attribute__((noinline)) static void
leader_emit_resend(struct leat_core *core, struct leat_core_effects *effects, uint8_t to)
{
    struct leat_core_peer *peer = &core->peers[to];
    if (peer->resend_end > peer->memory_pos)
        leader_emit_append(core, effects, to, max_u64(peer->resend_begin, peer->memory_pos),
                           peer->resend_end);
    peer->resend_end = peer->resend_begin;
}

static void leader_emit_sends(struct leat_core *core, struct leat_core_effects *effects, uint8_t to)
{
    struct leat_core_peer *peer = &core->peers[to];
    uint64_t limit = min_u64(core->memory_pos, peer->memory_pos + core->config.window_bytes);

    if (peer->matched && peer->memory_pos < core->base_pos) {
        if (peer->notice) /* what it needs was trimmed: it shall reconcile again, and install */
            leader_emit_append(core, effects, to, core->base_pos, core->base_pos);
        peer->untold_ns = 0;
        return;
    }
    if (peer->paced_ns > core->now_ns)
        limit = min_u64(limit, peer->next_pos);
    if (peer->matched && leader_hears(core, peer)) {
        if (peer->resend_begin < peer->resend_end)
            leader_emit_resend(core, effects, to);
        if (peer->next_pos < limit) {
            bool retransmits = peer->asked;
            leader_emit_append(core, effects, to, peer->next_pos, limit);
            /* a wait for durability alone ends here; a retransmission keeps its backoff */
            if (peer->next_pos == peer->memory_pos && !retransmits) {
                peer->progress_ns = core->now_ns;
                peer->backoff = 0;
            }
            peer->next_pos = limit;
        }
    }
    bool untold = leader_untold(core, peer);
    if (untold && peer->untold_ns == 0)
        peer->untold_ns = core->now_ns;
    if (peer->notice || (untold && core->now_ns - peer->untold_ns >= core->hold_ns))
        leader_emit_append(core, effects, to, 0, 0);
}

/* ADR 0079: a follower with a full disk may have no room for the TRIM frame that would free it. */
__attribute__((noinline)) static void
leader_emit_base(struct leat_core *core, struct leat_core_effects *effects, uint8_t to)
{
    const struct leat_core_peer *peer = &core->peers[to];
    if (core->base_pos > 0 && peer->matched && peer->memory_pos >= core->base_pos)
        leader_emit_append(core, effects, to, core->base_pos, core->base_pos);
}

static void leader_emit_transfer(struct leat_core *core, struct leat_core_effects *effects)
{
    if (core->transfer_to == LEAT_CORE_NOBODY)
        return;
    const struct leat_core_peer *peer = &core->peers[core->transfer_to];
    if (!leat_core_peer_counts(peer) || peer->memory_pos != core->memory_pos ||
        (core->transfer_sent_ns != 0 &&
         core->now_ns - core->transfer_sent_ns < core->config.retransmit_ns))
        return;
    core->transfer_sent_ns = core->now_ns;
    core_message(core, effects, LEAT_MESSAGE_TIMEOUT_NOW, core->transfer_to);
}

void leader_emit(struct leat_core *core, struct leat_core_effects *effects)
{
    if (core->role != LEAT_LEADER || core->term_end == 0)
        return;
    for (uint64_t left = core->followers; left != 0;) {
        uint8_t i = leat_member_take(&left);
        struct leat_core_peer *peer = &core->peers[i];
        if (peer->reconcile_reply) {
            peer->reconcile_reply = false;
            struct leat_message *message =
                core_message(core, effects, LEAT_MESSAGE_RECONCILE_REPLY, i);
            message->request = peer->reconcile_request;
            message->begin_pos = core->base_pos;
            message->end_pos = core->memory_pos;
            message->round = core->round;
            message->run_count = core->run_count;
            message->last_term = core->reconfigured;
        }
        uint32_t backoff = peer->asked ? peer->backoff : 0;
        leader_emit_sends(core, effects, i);
        if (backoff >= LEADER_STALL_BACKOFF)
            leader_emit_base(core, effects, i);
    }
    leader_emit_transfer(core, effects);
}
