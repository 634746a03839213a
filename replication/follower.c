/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader's messages as a follower takes them: the reconcile gate (G1), the cut, commits
 * clamped to what this replica verified itself (W2), the end of amnesia (W5 a-c) and of damage.
 */
#include "core_private.h"

#include <string.h>

#define GUEST_ACK_NS          1000000000u
#define CACHE_BEHIND_SEGMENTS 8u

/* True when `peer` is the leader of this term, taking it on as that if none was known. */
static bool follower_takes_leader(struct leat_core *core, uint8_t peer, uint32_t term,
                                  uint64_t incarnation)
{
    if (core->diverged)
        return false;
    if (term < core->term) {
        core->peers[peer].owes_term = true;
        core->owed |= member_bit(peer);
        return false;
    }
    if (term > core->term || (core->role != LEAT_LEADER && core->leader == LEAT_CORE_NOBODY))
        core_follow(core, term, peer, incarnation);
    if (core->role != LEAT_FOLLOWER || core->leader != peer ||
        core->leader_incarnation != incarnation) {
        core->counters.stale_messages++;
        return false;
    }
    core->leader_heard_ns = core->now_ns;
    if (__builtin_expect(core->contact != LEAT_CONTACT_GOOD, 0)) {
        core->notices |= core->contact == LEAT_CONTACT_LOST ? LEAT_NOTICE_CONTACT : 0;
        core->contact = LEAT_CONTACT_GOOD;
    }
    election_reset_timer(core);
    if (!core->reconciled)
        core->reconcile_wanted = true;
    return true;
}

/* It may be told late: what counts is when the leader was heard. */
void follower_heartbeat(struct leat_core *core, const struct leat_core_input *input)
{
    if (!follower_takes_leader(core, input->peer, input->term, input->incarnation))
        return;
    uint64_t ago_ns = core->now_ns - core_heard_ns(core, input);
    core->leader_heard_ns -= ago_ns;
    core->election_deadline_ns -= ago_ns;
}

void follower_append(struct leat_core *core, const struct leat_message *message)
{
    if (!follower_takes_leader(core, message->from, message->term, message->from_incarnation))
        return;
    if (!core->reconciled || message->to_incarnation != core->incarnation)
        return;
    core->leader_commit_r = max_u64(core->leader_commit_r, message->commit_r);
    core->leader_commit_d = max_u64(core->leader_commit_d, message->commit_d);
    if (message->round > core->round_seen) {
        core->round_seen = message->round;
        core->ack_due = true;
    }
    if (message->flags & LEAT_MESSAGE_CLEARS)
        core->clear_at = min_u64(core->clear_at, message->commit_r); /* each is enough */
    if (message->begin_pos == message->end_pos && message->begin_pos > 0) {
        if (message->begin_pos > core->memory_pos)
            core->behind_base = true;
        else
            core->leader_base_pos = max_u64(core->leader_base_pos, message->begin_pos);
    }
    if (!(message->flags & LEAT_MESSAGE_LAZY))
        core->durable_wanted = max_u64(core->durable_wanted, message->end_pos);
    if (message->flags & (LEAT_MESSAGE_LAZY | LEAT_MESSAGE_WAKEFUL))
        core->memory_wanted = max_u64(core->memory_wanted, message->end_pos);
    /* what goes on from here is acknowledged when it is verified (core_extend); bytes that were
     * there already, or that leave a gap, at once: an acknowledgement was lost, or bytes were.
     * A caller that resends finds gaps itself, and most are only the pieces of one frame. */
    bool goes_on = (message->begin_pos <= core->memory_pos || core->config.caller_resends) &&
                   message->end_pos > core->memory_pos;
    if ((message->begin_pos < message->end_pos && !goes_on) || message->request != 0)
        core->ack_due = true;
}

static bool leader_runs_are_sane(const struct leat_core *core, const struct leat_message *message,
                                 const struct leat_run *runs)
{
    if (message->run_count == 0 || message->run_count > LEAT_RUNS_MAX ||
        message->begin_pos > message->end_pos)
        return false;
    for (uint32_t i = 1; i < message->run_count; i++) {
        if (runs[i].term <= runs[i - 1].term || runs[i].first_pos <= runs[i - 1].first_pos)
            return false;
    }
    const struct leat_run *last = &runs[message->run_count - 1];
    return last->term == core->term && last->first_pos < message->end_pos;
}

static void follower_cut(struct leat_core *core, uint64_t position)
{
    LEAT_ASSERT(position >= core->commit_d); /* W3: what is committed is never cut */
    LEAT_ASSERT(position < core->memory_pos);
    core->memory_pos = position;
    runs_cut(core, position);
    disk_cut(core, position);
    core->commit_r = min_u64(core->commit_r, position); /* W6: legal, told to readers */
    core->cut_due = true;
    core->cut_settling = true;
    core->cut_pos = position;
    core->cut_epoch++;
    core->counters.cuts++;
}

/* Install: the leader no longer has what this replica lacks. Everything below its base is
 * committed, and committed by a quorum without this replica. */
static void follower_reset(struct leat_core *core, uint64_t base)
{
    LEAT_ASSERT(base > core->commit_d);
    core->run_count = 0;
    for (uint32_t i = 0; i < core->leader_run_count; i++) {
        if (core->leader_runs[i].first_pos < base)
            core->runs[core->run_count++] = core->leader_runs[i];
    }
    if (core->run_count == 0)
        core->runs[core->run_count++] = (struct leat_run){.first_pos = base, .term = 0};
    disk_cut(core, 0);
    core->base_pos = base;
    core->memory_pos = base;
    core->durable_pos = base;
    core->installing = true;
    core->write_issued_end = base;
    core->write_count = 0;
    core->commit_d = base;
    core->commit_r = base;
    core->cut_due = true;
    core->reset_due = true;
    core->cut_settling = true;
    core->cut_pos = base;
    core->cut_epoch++;
    core->counters.resets++;
}

/* U2: the replica leaves the protocol with its log as it is. Only a rebuild brings it back. */
void follower_diverge(struct leat_core *core)
{
    LEAT_ASSERT(core->role == LEAT_FOLLOWER && !core->diverged);
    core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
    core->diverged = true;
    core->notices |= LEAT_NOTICE_DIVERGED;
}

/* A follower that agrees only below this is installed here. A tail cache takes the newest committed
 * BASE frame, unless it is only a little behind: its clients' appends end when it sees their
 * frames. */
static uint64_t follower_start(const struct leat_core *core, const struct leat_message *reply,
                               uint64_t agreed)
{
    uint64_t segment_bytes = core->config.cache_segment_bytes;
    if (segment_bytes == 0 || reply->commit_d <= reply->begin_pos ||
        reply->commit_d > reply->end_pos)
        return reply->begin_pos;
    uint64_t newest = (reply->commit_d - 1) & ~(segment_bytes - 1);
    bool is_near = runs_last(core).term != 0 && agreed >= reply->begin_pos &&
                   agreed + CACHE_BEHIND_SEGMENTS * segment_bytes >= newest;
    return is_near ? reply->begin_pos : newest;
}

__attribute__((noinline)) void follower_reconcile_reply(struct leat_core *core,
                                                        const struct leat_message *message,
                                                        const struct leat_run *runs)
{
    if (core->role != LEAT_FOLLOWER || core->reconciled || core->leader != message->from ||
        message->term != core->term || message->from_incarnation != core->leader_incarnation ||
        message->request != core->reconcile_request || core->cut_settling ||
        !leader_runs_are_sane(core, message, runs)) {
        core->counters.stale_messages++;
        return;
    }
    if (runs_contradict_commit(core, runs, message->run_count, message->end_pos)) {
        follower_diverge(core);
        return;
    }
    uint64_t agreed = runs_agreement(core, runs, message->run_count, message->end_pos);
    uint64_t start = follower_start(core, message, agreed);
    if (agreed < max_u64(start, core->memory_pos) && !members_may_truncate(core, message, runs))
        return; /* it asks again */
    core->leader_run_count = message->run_count;
    memcpy(core->leader_runs, runs, message->run_count * sizeof(runs[0]));
    if (agreed < start)
        follower_reset(core, start);
    else if (agreed < core->memory_pos)
        follower_cut(core, agreed);
    runs_adopt(core, runs, message->run_count);
    core->reconciled = true;
    core->reconcile_wanted = false;
    core->leader_commit_r = message->commit_r;
    core->leader_commit_d = message->commit_d;
    core->round_seen = message->round;
    core->ack_due = true;
}

void follower_cut_settled(struct leat_core *core, uint64_t cut_epoch)
{
    if (core->cut_settling && cut_epoch == core->cut_epoch)
        core->cut_settling = false;
}

static void follower_heal(struct leat_core *core)
{
    if (core->amnesiac && core->clear_at <= core->memory_pos) {
        core->amnesiac = false;
        core->amnesia_changed = true;
        core->ack_due = true;
        core->counters.amnesia_cleared++;
    }
}

/* U1: the replica is certain again when it durably holds what a leader says is committed. */
static void follower_heal_uncertainty(struct leat_core *core)
{
    if (!core->uncertain || core->installing || core->clear_at > core->durable_pos)
        return;
    core->uncertain = false;
    core->notices |= LEAT_NOTICE_CERTAIN;
    core->ack_due = true;
}

/* Whoever repaired it: a log that is durable to a later term, or as far in the claim's own, holds
 * what the replica had (Ongaro's thesis, section 3.5, Log Matching) or what a leader had instead.
 * That needs no leader: memory that was whole is written again before there is one. And what the
 * replica had and nobody knows any more is committed up to where a leader says so, as by W5
 * (ADR 0081). */
void follower_heal_damage(struct leat_core *core)
{
    follower_heal_uncertainty(core);
    if (!core->damaged || core->installing || core->durable_pos == 0)
        return;
    uint32_t term = runs_term_at(core->runs, core->run_count, core->durable_pos - 1);
    bool has_claim = term > core->claim_term ||
                     (term == core->claim_term && core->durable_pos >= core->claim_end);
    if (!has_claim && core->clear_at > core->durable_pos)
        return;
    core->damaged = false;
    core->damage_ended = true;
    core->ack_due = true;
}

/* The leader trimmed what this replica needs next: from the reconcile on, once more. At the poll,
 * so that the caller has dealt with the frames of its burst; role_changed tells it. */
void follower_begin_again(struct leat_core *core)
{
    if (!core->behind_base)
        return;
    core->behind_base = false;
    if (core->role != LEAT_FOLLOWER || !core->reconciled)
        return;
    core->reconciled = false;
    core->reconcile_wanted = true;
    core->reconcile_sent_ns = 0;
    core->role_changed = true;
}

__attribute__((always_inline)) inline void follower_advance(struct leat_core *core)
{
    if (core->role != LEAT_FOLLOWER || !core->reconciled)
        return;
    core->commit_r = max_u64(core->commit_r, min_u64(core->leader_commit_r, core->memory_pos));
    core->commit_d = max_u64(core->commit_d, min_u64(core->leader_commit_d, core->memory_pos));
    core->commit_r = max_u64(core->commit_r, core->commit_d);
    LEAT_ASSERT(core->commit_r <= core->memory_pos);
    follower_heal(core);
    follower_heal_damage(core);
}

static void follower_emit_reconcile(struct leat_core *core, struct leat_core_effects *effects)
{
    if (core->reconcile_sent_ns != 0 &&
        core->now_ns - core->reconcile_sent_ns < core->config.retransmit_ns)
        return;
    if (core->reconcile_sent_ns == 0) /* one number for all of this leader's: any answer will do */
        core->reconcile_request = ++core->request;
    core->reconcile_sent_ns = core->now_ns;
    struct leat_message *message =
        core_message(core, effects, LEAT_MESSAGE_RECONCILE_REQUEST, core->leader);
    message->request = core->reconcile_request;
}

/* Tells a leader of the past the present term. Not as an acknowledgement: by the time it arrives
 * the other may lead that term, and this M is not reconciled with it (G1). An empty NAK asks for
 * nothing. */
static void follower_emit_terms(struct leat_core *core, struct leat_core_effects *effects)
{
    for (uint64_t left = core->owed; left != 0;) {
        uint8_t i = leat_member_take(&left);
        if (!core->peers[i].owes_vote_reply)
            core->owed &= ~member_bit(i);
        if (!core->peers[i].owes_term)
            continue;
        core->peers[i].owes_term = false;
        core_message(core, effects, LEAT_MESSAGE_NAK, i);
    }
}

__attribute__((always_inline)) inline void follower_emit(struct leat_core *core,
                                                         struct leat_core_effects *effects)
{
    if (core->owed != 0)
        follower_emit_terms(core, effects);
    if (core->role != LEAT_FOLLOWER || core->leader == LEAT_CORE_NOBODY || core->cut_settling)
        return;
    if (core->reconcile_wanted && !core->reconciled)
        follower_emit_reconcile(core, effects);
    if (!core->is_member && core->now_ns - core->guest_acked_ns >= GUEST_ACK_NS) {
        core->guest_acked_ns = core->now_ns;
        core->ack_due = true;
    }
    bool waited = core->ack_since_ns != 0 && core->now_ns - core->ack_since_ns >= core->hold_ns;
    if ((!core->ack_due && !waited) || !core->reconciled)
        return;
    core->ack_due = false;
    core->ack_since_ns = 0;
    struct leat_message *ack = core_message(core, effects, LEAT_MESSAGE_APPEND_ACK, core->leader);
    ack->round = core->round_seen;
    ack->flags = (uint8_t)((core->amnesiac ? LEAT_MESSAGE_AMNESIAC : 0) |
                           ((core->damaged | core->uncertain) ? LEAT_MESSAGE_DAMAGED : 0));
}

void leat_core_acknowledge(struct leat_core *core, struct leat_core_effects *effects)
{
    effects->message_count = 0;
    if (core->role != LEAT_FOLLOWER || !core->ack_due ||
        (core->role_changed | core->vote_due | core->cut_due | core->behind_base | core->amnesiac |
         core->damaged | core->uncertain))
        return;
    follower_advance(core);
    follower_emit(core, effects);
}
