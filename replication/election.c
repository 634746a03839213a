/* SPDX-License-Identifier: Apache-2.0
 *
 * Elections: Raft section 5.2 and 5.4.1 with pre-vote (thesis 9.6) and check-quorum (6.2), votes
 * by (last run's term, M) on both sides (W1), amnesiacs (W5), uncertain replicas (U1).
 * Tests: tests/replication/.
 */
#include "core_private.h"

#define LEADERLESS_TERMS_FREE 2u
#define LEADERLESS_TERMS_MAX  (LEADERLESS_TERMS_FREE + 4u)

static uint64_t core_random(struct leat_core *core)
{
    core->random = core->random * 6364136223846793005ULL + 1442695040888963407ULL;
    return core->random >> 33;
}

/* Where messages take longer than the timeout, no candidacy would ever end but by the next one; so
 * after two terms in a row without a leader each further one doubles the wait, on whoever saw it.
 */
void election_reset_timer(struct leat_core *core)
{
    uint64_t spread = core->config.election_max_ns - core->config.election_min_ns;
    uint64_t wait_ns = core->config.election_min_ns + (spread ? core_random(core) % spread : 0);
    if (__builtin_expect(core->leaderless_terms > LEADERLESS_TERMS_FREE, 0))
        wait_ns <<= core->leaderless_terms - LEADERLESS_TERMS_FREE;
    core->election_deadline_ns = core->now_ns + wait_ns;
}

void election_note_term(struct leat_core *core)
{
    if (core->leaderless_terms < LEADERLESS_TERMS_MAX)
        core->leaderless_terms++;
}

/* EL1: a replica that is writing its vote begins no candidacy, and supports none. So a term cannot
 * end before a majority has written, however slow their disks are. */
static bool election_is_writing(const struct leat_core *core)
{
    return core->vote_done_seq < core->vote_next_seq;
}

static bool log_is_up_to_date(uint32_t term, uint64_t end, uint32_t own_term, uint64_t own_end)
{
    return term > own_term || (term == own_term && end >= own_end);
}

/* MB13: the recovery has chosen a copy by more than W1 compares, and this one has not followed yet.
 */
static bool election_is_forced(const struct leat_core *core)
{
    return runs_last(core).term < core->chosen_term;
}

/* MB5: a non-voter may hold the only copy of a frame, and then no voter can win. MB8. */
static bool election_is_eligible(const struct leat_core *core)
{
    if (election_is_forced(core) && core->chosen != core->config.self)
        return false;
    return core->name != LEAT_NAME_MIRROR &&
           (core->is_voter || core->memory_pos > core->commit_d) &&
           log_is_up_to_date(runs_last(core).term, core->memory_pos, core->floor_term,
                             core->floor_pos);
}

/* A replica that installs would count memory that its own death may still lose (ADR 0067). */
bool election_may_campaign(const struct leat_core *core)
{
    return !core->retired && !core->damaged && !core->installing && !runs_full(core) &&
           !core->diverged && core->term < UINT32_MAX - 1 && !core->cut_settling &&
           election_is_eligible(core);
}

static bool counts_as_amnesiac(const struct leat_core *core, bool amnesiac)
{
    return amnesiac && core->config.accepts_replicated;
}

static void election_clear_votes(struct leat_core *core)
{
    for (uint64_t left = core->members | member_bit(core->config.self); left != 0;) {
        unsigned i = leat_member_take(&left);
        core->peers[i].vote_granted = false;
        core->peers[i].vote_answered = false;
        core->peers[i].vote_amnesiac = false;
        core->peers[i].vote_uncertain = false;
    }
    core->unnamed_learners = 0;
    core->request++;
    core->candidacy_ns = core->now_ns;
    core->votes_asked_ns = 0;
}

static void election_grant_self(struct leat_core *core)
{
    struct leat_core_peer *self = &core->peers[core->config.self];
    self->vote_granted = true;
    self->vote_answered = true;
    self->vote_amnesiac = core->amnesiac;
    self->vote_uncertain = core->uncertain;
}

/* Sets of members. The last two are subsets of `granted`. */
struct vote_sets {
    uint64_t answered;
    uint64_t granted;
    uint64_t amnesiac;
    uint64_t uncertain;
};

static struct vote_sets election_votes(const struct leat_core *core)
{
    struct vote_sets votes = {0};
    for (uint64_t left = core->members; left != 0;) {
        unsigned i = leat_member_take(&left);
        const struct leat_core_peer *peer = &core->peers[i];
        uint64_t granted = peer->vote_granted ? member_bit(i) : 0;
        votes.answered |= peer->vote_answered ? member_bit(i) : 0;
        votes.granted |= granted;
        votes.amnesiac |= counts_as_amnesiac(core, peer->vote_amnesiac) ? granted : 0;
        votes.uncertain |= peer->vote_uncertain ? granted : 0;
    }
    return votes;
}

/* W5: (i) a majority of intact grants, or (ii) any majority when the amnesiac granters are one
 * by themselves; (ii) waits for intact replicas to answer first. */
static bool election_is_won(const struct leat_core *core, bool *ret_by_amnesiacs)
{
    struct vote_sets votes = election_votes(core);
    bool waited = quorum_is_unanimous(core, votes.answered) ||
                  core->now_ns >= core->candidacy_ns + core->config.election_min_ns;

    *ret_by_amnesiacs = false;
    if (quorum_elects(core, votes.granted, votes.amnesiac, false))
        return true;
    *ret_by_amnesiacs = true;
    return quorum_elects(core, votes.granted, votes.amnesiac, true) && waited;
}

/* U1: the majority needs a voter that may have lost acknowledged appends, and some member has not
 * granted. That member may hold the only other copy, so no time limit ends the wait. */
static bool election_awaits_absent(struct leat_core *core)
{
    struct vote_sets votes = election_votes(core);
    if (quorum_is_met(core, votes.granted & ~votes.uncertain) ||
        quorum_is_unanimous(core, votes.granted | core->unnamed_learners))
        return false;
    if (!core->awaits_absent)
        core->notices |= LEAT_NOTICE_WAITING;
    core->awaits_absent = true;
    return true;
}

static void election_try_win(struct leat_core *core)
{
    bool by_amnesiacs;
    if (core->retired || core->role == LEAT_FOLLOWER || core->role == LEAT_LEADER ||
        !election_is_won(core, &by_amnesiacs) || election_awaits_absent(core))
        return;
    if (core->role == LEAT_PRE_CANDIDATE) {
        election_campaign(core, false);
        return;
    }
    if (by_amnesiacs) {
        core->won_by_amnesiacs = true;
        core->counters.won_by_amnesiacs++;
        core->amnesia_changed = core->amnesia_changed || core->amnesiac;
        core->amnesiac = false;
    }
    leader_begin(core);
}

static void election_pre_campaign(struct leat_core *core)
{
    core_set_role(core, LEAT_PRE_CANDIDATE);
    core->leader = LEAT_CORE_NOBODY;
    core->transfer_campaign = false;
    election_clear_votes(core);
    election_reset_timer(core);
    election_grant_self(core);
    election_try_win(core);
}

void election_campaign(struct leat_core *core, bool transfer)
{
    LEAT_ASSERT(election_may_campaign(core));
    core_set_role(core, LEAT_CANDIDATE);
    core->term++;
    election_note_term(core);
    core->leader = LEAT_CORE_NOBODY;
    core->reconciled = false;
    core->voted_for = core->config.self;
    core->own_vote_seq = disk_vote(core);
    core->transfer_campaign = transfer;
    core->counters.elections++;
    election_clear_votes(core);
    election_reset_timer(core);
    core->is_candidacy_open = true;
}

/* EL2: a vote that comes after the timeout still counts. The candidate has followed nobody since,
 * so it asks again in the same term, and those who have written their vote answer at once. */
static void election_resume(struct leat_core *core)
{
    LEAT_ASSERT(core->voted_for == core->config.self && !election_is_writing(core));
    core_set_role(core, LEAT_CANDIDATE);
    election_clear_votes(core);
    election_reset_timer(core);
    election_grant_self(core);
}

/* It looks again soon, at a time of its own: followers still do not campaign all at once. */
static bool election_waits_on(struct leat_core *core)
{
    if (core->role != LEAT_FOLLOWER || core->leader == LEAT_CORE_NOBODY ||
        core->now_ns - core->leader_heard_ns >= core->patience_ns)
        return false;
    core->election_deadline_ns =
        core->now_ns + 1 + core_random(core) % core->config.election_min_ns;
    return true;
}

/* The first timeout is not enough: it may have passed while this replica did not run. */
void leat_core_miss_leader(struct leat_core *core)
{
    uint64_t silent_ns = core->now_ns - core->leader_heard_ns;
    if (core->role != LEAT_FOLLOWER || core->leader == LEAT_CORE_NOBODY)
        return;
    if (core->contact == LEAT_CONTACT_GOOD) {
        core->contact = LEAT_CONTACT_LATE;
    } else if (core->contact == LEAT_CONTACT_LATE && silent_ns >= LEAT_CORE_SILENCE_NS &&
               silent_ns >= core->patience_ns) {
        core->contact = LEAT_CONTACT_LOST;
        core->notices |= LEAT_NOTICE_CONTACT;
    }
}

void election_tick(struct leat_core *core)
{
    if (core->role == LEAT_LEADER)
        return;
    if (core->role != LEAT_FOLLOWER) /* saves a call in every poll of a follower */
        election_try_win(core);
    if (core->role == LEAT_LEADER || core->now_ns < core->election_deadline_ns ||
        election_waits_on(core))
        return;
    if (election_may_campaign(core) && !election_is_writing(core)) {
        election_pre_campaign(core);
    } else {
        leat_core_miss_leader(core);
        election_reset_timer(core);
    }
}

/* A leader was heard recently, or this node is one: the thesis' check against disruption. */
static bool election_is_sticky(const struct leat_core *core, const struct leat_message *message)
{
    if (message->flags & LEAT_MESSAGE_TRANSFER)
        return false;
    if (core->role == LEAT_LEADER)
        return true;
    return core->leader != LEAT_CORE_NOBODY && core->leader_heard_ns != 0 &&
           core->now_ns - core->leader_heard_ns < core->config.election_min_ns;
}

/* W1; a damaged replica answers for what it had (V2), and any replica for its floor (MB8). */
static bool election_log_is_up_to_date(const struct leat_core *core,
                                       const struct leat_message *request)
{
    bool is_newer = election_is_forced(core)
                        ? request->from == core->chosen || request->last_term >= core->chosen_term
                        : log_is_up_to_date(request->last_term, request->memory_pos,
                                            runs_last(core).term, core->memory_pos);
    return !core->diverged && is_newer &&
           log_is_up_to_date(request->last_term, request->memory_pos, core->floor_term,
                             core->floor_pos) &&
           (!core->damaged || log_is_up_to_date(request->last_term, request->memory_pos,
                                                core->claim_term, core->claim_end));
}

static struct leat_core_peer *election_owe_reply(struct leat_core *core,
                                                 const struct leat_message *request)
{
    struct leat_core_peer *peer = &core->peers[request->from];
    peer->owes_vote_reply = true;
    core->owed |= member_bit(request->from);
    peer->vote_reply_name = request->from_name;
    peer->vote_reply_request = request->request;
    peer->vote_reply_after = 0;
    peer->vote_reply_flags = request->flags & LEAT_MESSAGE_PRE;
    return peer;
}

static void election_reply(struct leat_core *core, const struct leat_message *request, bool granted,
                           uint64_t after_vote)
{
    struct leat_core_peer *peer = election_owe_reply(core, request);
    peer->vote_reply_after = after_vote;
    peer->vote_reply_term = granted ? request->term : core->term;
    peer->vote_reply_flags |= (uint8_t)((granted ? LEAT_MESSAGE_GRANTED : 0) |
                                        (core->amnesiac ? LEAT_MESSAGE_AMNESIAC : 0) |
                                        (core->uncertain ? LEAT_MESSAGE_DAMAGED : 0));
}

/* U1: a learner of log 0 learns its name from log 0, and so only from a leader. Until then it
 * refuses under its former name, and the candidate need not wait for it. The refusal has a term
 * that does not disturb the candidate, and changes nothing here (MB6). */
__attribute__((noinline)) void election_refuse_for_other_name(struct leat_core *core,
                                                              const struct leat_message *request)
{
    core->counters.stale_messages++;
    if (!core->peers[request->from].owes_vote_reply && request->term > 0)
        election_owe_reply(core, request)->vote_reply_term = request->term - 1;
}

/* EL3: the candidate that has this vote may have won, and its first heartbeat be in flight. */
static bool election_awaits_winner(const struct leat_core *core, uint8_t rival)
{
    return core->role == LEAT_FOLLOWER && core->leader == LEAT_CORE_NOBODY &&
           core->voted_for != LEAT_CORE_NOBODY && core->voted_for != core->config.self &&
           core->voted_for != rival &&
           core->now_ns - core->candidacy_ns < core->config.election_min_ns;
}

static void election_pre_vote_request(struct leat_core *core, const struct leat_message *request)
{
    const struct leat_core_peer *peer = &core->peers[request->from];
    if (peer->owes_vote_reply && peer->vote_reply_after != 0)
        return; /* EL2: an answer would take the place of the vote that this peer is owed */
    bool granted = request->term > core->term && !election_is_sticky(core, request) &&
                   !election_is_writing(core) && !election_awaits_winner(core, request->from) &&
                   election_log_is_up_to_date(core, request);
    election_reply(core, request, granted, 0);
}

/* Table of figure 2, RequestVote: term, one vote a term, log up to date; then the vote is made
 * durable before the reply leaves (R3). */
__attribute__((noinline)) void election_vote_request(struct leat_core *core,
                                                     const struct leat_message *request)
{
    if (request->flags & LEAT_MESSAGE_PRE) {
        election_pre_vote_request(core, request);
        return;
    }
    if (request->term > core->term && !election_is_sticky(core, request))
        core_follow(core, request->term, LEAT_CORE_NOBODY, 0);
    /* EL4: the request may come after the timeout, because its candidate had to write first. */
    bool may_vote = core->role == LEAT_FOLLOWER || core->role == LEAT_PRE_CANDIDATE;
    bool granted = request->term == core->term && may_vote &&
                   (core->voted_for == LEAT_CORE_NOBODY ||
                    (core->voted_for == request->from && core->voted_name == request->from_name)) &&
                   election_log_is_up_to_date(core, request);
    if (granted && core->role == LEAT_PRE_CANDIDATE)
        core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
    if (granted && core->voted_for == LEAT_CORE_NOBODY) {
        core->voted_for = request->from;
        core->voted_name = request->from_name;
        core->candidacy_ns = core->now_ns;
        disk_vote(core);
        election_reset_timer(core);
    }
    election_reply(core, request, granted, granted ? core->vote_next_seq : 0);
}

__attribute__((noinline)) void election_vote_reply(struct leat_core *core,
                                                   const struct leat_message *reply)
{
    struct leat_core_peer *peer = &core->peers[reply->from];
    bool pre = (reply->flags & LEAT_MESSAGE_PRE) != 0;

    if (!(reply->flags & LEAT_MESSAGE_GRANTED) && reply->term > core->term) {
        core_follow(core, reply->term, LEAT_CORE_NOBODY, 0);
        return;
    }
    if (core->role == LEAT_PRE_CANDIDATE && !pre && (reply->flags & LEAT_MESSAGE_GRANTED) &&
        core->is_candidacy_open && reply->term == core->term && !election_is_writing(core) &&
        election_may_campaign(core)) {
        election_resume(core);
        return;
    }
    uint32_t asked_term = pre ? core->term + 1 : core->term;
    bool is_asking = core->role == (pre ? LEAT_PRE_CANDIDATE : LEAT_CANDIDATE);
    if (is_asking && reply->from_name != peer->name && reply->request == core->request)
        core->unnamed_learners |= core->learners & member_bit(reply->from);
    if (!is_asking || reply->request != core->request || reply->from_name != peer->name ||
        ((reply->flags & LEAT_MESSAGE_GRANTED) && reply->term != asked_term)) {
        core->counters.stale_messages++;
        return;
    }
    peer->vote_answered = true;
    peer->vote_granted = (reply->flags & LEAT_MESSAGE_GRANTED) != 0;
    peer->vote_amnesiac = (reply->flags & LEAT_MESSAGE_AMNESIAC) != 0;
    peer->vote_uncertain = (reply->flags & LEAT_MESSAGE_DAMAGED) != 0;
    peer->heard_ns = core->now_ns;
    election_try_win(core);
}

void election_vote_persisted(struct leat_core *core)
{
    if (core->role != LEAT_LEADER && core->leader == LEAT_CORE_NOBODY)
        election_reset_timer(core); /* EL1: the answers can only come from now on */
    if (core->role != LEAT_CANDIDATE || core->vote_done_seq < core->own_vote_seq ||
        core->peers[core->config.self].vote_granted)
        return;
    election_grant_self(core);
    election_try_win(core);
}

static void election_emit_requests(struct leat_core *core, struct leat_core_effects *effects)
{
    bool pre = core->role == LEAT_PRE_CANDIDATE;
    if (!pre && core->vote_done_seq < core->own_vote_seq)
        return; /* a candidate speaks only when its own vote cannot be forgotten */
    if (core->votes_asked_ns != 0 &&
        core->now_ns - core->votes_asked_ns < core->config.retransmit_ns)
        return;
    core->votes_asked_ns = core->now_ns;
    for (uint64_t left = core->members & core->followers; left != 0;) {
        uint8_t i = leat_member_take(&left);
        if (core->peers[i].vote_answered)
            continue;
        struct leat_message *message = core_message(core, effects, LEAT_MESSAGE_VOTE_REQUEST, i);
        message->term = pre ? core->term + 1 : core->term;
        message->last_term = runs_last(core).term;
        message->request = core->request;
        message->flags = (uint8_t)((pre ? LEAT_MESSAGE_PRE : 0) |
                                   (core->transfer_campaign ? LEAT_MESSAGE_TRANSFER : 0) |
                                   (core->amnesiac ? LEAT_MESSAGE_AMNESIAC : 0));
    }
}

void election_emit(struct leat_core *core, struct leat_core_effects *effects)
{
    for (uint64_t left = core->owed; left != 0;) {
        uint8_t i = leat_member_take(&left);
        struct leat_core_peer *peer = &core->peers[i];
        if (!peer->owes_vote_reply || peer->vote_reply_after > core->vote_done_seq)
            continue;
        peer->owes_vote_reply = false;
        struct leat_message *message = core_message(core, effects, LEAT_MESSAGE_VOTE_REPLY, i);
        message->term = peer->vote_reply_term;
        message->to_name = peer->vote_reply_name;
        message->flags = peer->vote_reply_flags;
        message->request = peer->vote_reply_request;
    }
    if (core->role == LEAT_PRE_CANDIDATE || core->role == LEAT_CANDIDATE)
        election_emit_requests(core, effects);
}
