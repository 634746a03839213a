/* SPDX-License-Identifier: Apache-2.0
 *
 * Who takes part in a log: its configuration by member index, a leader's guests, the replica's name
 * and its floor (docs/internals/membership.md). The caller reads and writes the CONFIG frames.
 * Tests: tests/replication/test_members.c, tests/sim/.
 */
#include <string.h>

#include "core_private.h"

#define GUEST_SILENT_NS 5000000000u /* and two election timeouts: a guest may sleep for one */

void members_forget_match(struct leat_core_peer *peer)
{
    peer->matched = false;
    peer->misnamed = false;
    peer->amnesiac = false;
    peer->damaged = false;
    peer->reconcile_reply = false;
    peer->backoff = 0;
    peer->memory_pos = 0;
    peer->durable_pos = 0;
    peer->next_pos = 0;
    peer->known_commit_r = 0;
    peer->known_commit_d = 0;
    peer->untold_ns = 0;
    peer->progress_ns = 0;
    peer->resend_begin = 0;
    peer->resend_end = 0;
    peer->round_acked = 0;
    peer->clearing_round = 0;
    peer->paced_ns = 0;
    peer->notice = true;
}

/* ---- the configuration ---- */

void members_set_guests(struct leat_core *core, uint64_t guests)
{
    uint64_t self = member_bit(core->config.self);
    core->guests = guests & ~core->members & ~self;
    core->followers = (core->members | core->guests) & ~self;
}

static unsigned mask_count(uint64_t mask)
{
    return (unsigned)__builtin_popcountll(mask);
}

/* What a leader knew of another replica on that node does not hold for this one (MB6). */
static void members_take_names(struct leat_core *core, const struct leat_core_members *members,
                               uint64_t all)
{
    for (uint64_t left = all & ~member_bit(core->config.self); left != 0;) {
        unsigned i = leat_member_take(&left);
        struct leat_core_peer *peer = &core->peers[i];
        if ((core->followers >> i & 1) && peer->name == members->names[i])
            continue;
        peer->name = members->names[i];
        peer->vote_granted = peer->vote_answered = false;
        members_forget_match(peer);
    }
}

/* A misnamed voter takes quorum_position() off its short path. */
void members_note_trio(struct leat_core *core)
{
    uint64_t left = core->voters.mask;
    core->is_trio = core->voters.count == 3 && mask_count(left) == 3 && core->old_voters.count == 0;
    for (unsigned i = 0; core->is_trio && i < 3; i++) {
        core->trio[i] = leat_member_take(&left);
        core->is_trio = !core->peers[core->trio[i]].misnamed;
    }
}

void leat_core_set_members(struct leat_core *core, const struct leat_core_members *members)
{
    uint64_t both = members->voters | members->old_voters, all = both | members->learners;
    uint64_t dropped = core->role == LEAT_LEADER ? core->members & ~all : 0;
    bool knows_voters = mask_count(members->voters) == members->voter_count &&
                        mask_count(members->old_voters) == members->old_count;
    LEAT_ASSERT(mask_count(members->voters) <= members->voter_count);
    LEAT_ASSERT(mask_count(members->old_voters) <= members->old_count);
    LEAT_ASSERT(members->voter_count <= LEAT_MEMBERS_MAX && members->old_count <= LEAT_MEMBERS_MAX);
    members_take_names(core, members, all);
    core->voters = (struct leat_core_half){members->voters, members->voter_count};
    core->old_voters = (struct leat_core_half){members->old_voters, members->old_count};
    core->members = all;
    core->learners = members->learners;
    core->whole = knows_voters && both != 0 ? both : UINT64_MAX;
    core->members_end = members->end_pos;
    core->chosen = members->chosen;
    core->chosen_term = members->chosen_term;
    core->reconfigured = members->reconfigured;
    core->knows_members = knows_voters && mask_count(members->learners) == members->learner_count;
    core->is_voter = both >> core->config.self & 1;
    core->is_member = all >> core->config.self & 1;
    for (uint64_t left = dropped;
         left != 0;) /* their clients go on, and they learn of the commit */
        core->peers[leat_member_take(&left)].spoke_ns = core->now_ns;
    for (uint64_t left = both | dropped; left != 0;) {
        struct leat_core_peer *peer = &core->peers[leat_member_take(&left)];
        peer->paced_ns = 0;
        if (peer->misnamed)
            members_forget_match(peer);
    }
    members_note_trio(core);
    members_set_guests(core, core->guests | dropped);
}

void members_init(struct leat_core *core, const struct leat_core_boot *boot)
{
    const struct leat_core_members first = {.voters = member_bit(core->config.member_count) - 1,
                                            .voter_count = core->config.member_count};
    core->name = core->name_wanted = boot->name;
    core->floor_term = boot->floor_term;
    core->floor_pos = boot->floor_pos;
    leat_core_set_members(core, &first);
    for (uint64_t left = core->followers; left != 0;)
        core->peers[leat_member_take(&left)].notice = false;
}

void leat_core_forget_member(struct leat_core *core, uint8_t member)
{
    LEAT_ASSERT(member < LEAT_NODES_MAX && member != core->config.self);
    if (core->voted_for == member) /* the index's next node must not inherit the vote */
        core->voted_for = LEAT_CORE_FORGOTTEN;
    if (core->transfer_to == member)
        core->transfer_to = LEAT_CORE_NOBODY;
    if (core->leader == member)
        core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
    memset(&core->peers[member], 0, sizeof(core->peers[member]));
    core->members &= ~member_bit(member);
    members_set_guests(core, core->guests & ~member_bit(member));
}

bool leat_core_may_reconfigure(const struct leat_core *core)
{
    return leat_core_may_append(core) && core->commit_d >= core->term_end &&
           core->commit_d >= core->members_end;
}

static bool member_is_heard(const struct leat_core *core, const struct leat_core_peer *peer)
{
    return leat_core_peer_counts(peer) &&
           core->now_ns - peer->heard_ns < core->config.election_min_ns;
}

uint64_t leat_core_caught_up(const struct leat_core *core)
{
    uint64_t ready = core->members & member_bit(core->config.self);
    for (uint64_t left = core->members & core->followers; left != 0;) {
        unsigned i = leat_member_take(&left);
        const struct leat_core_peer *peer = &core->peers[i];
        if (member_is_heard(core, peer) && !peer->amnesiac && !peer->damaged &&
            peer->durable_pos >= core->members_end &&
            peer->durable_pos + core->config.window_bytes >= core->commit_d)
            ready |= member_bit(i);
    }
    return ready;
}

int leat_core_best_voter(const struct leat_core *core, uint64_t among)
{
    int best = -1;
    for (uint64_t left = core->voters.mask & core->followers & among; left != 0;) {
        unsigned i = leat_member_take(&left);
        if (member_is_heard(core, &core->peers[i]) &&
            (best < 0 || core->peers[i].memory_pos > core->peers[best].memory_pos))
            best = (int)i;
    }
    return best;
}

/* ---- guests ---- */

/* A mirror may be deleted and created again under the same name, so its newest word counts. */
static void members_admit_guest(struct leat_core *core, const struct leat_message *message)
{
    struct leat_core_peer *peer = &core->peers[message->from];
    if (!(core->guests >> message->from & 1) || peer->name != message->from_name ||
        message->memory_pos < peer->memory_pos)
        members_forget_match(peer);
    peer->name = message->from_name;
    peer->spoke_ns = core->now_ns;
    members_set_guests(core, core->guests | member_bit(message->from));
}

/* A learner of log 0 reads its new name from log 0 itself, so it gets frames under its former name
 * too. A voter's tail cache gets them as well (TC5). What they acknowledge never counts. */
bool members_admit_other(struct leat_core *core, const struct leat_message *message)
{
    struct leat_core_peer *peer = &core->peers[message->from];
    bool misnamed = message->from_name != peer->name;
    if (!(core->members >> message->from & 1)) {
        members_admit_guest(core, message);
        return true;
    }
    bool stands_in = message->from_name == LEAT_NAME_MIRROR && !core->config.is_catalogue;
    if (misnamed && !stands_in && !(core->learners >> message->from & 1))
        return false;
    if (misnamed != peer->misnamed || message->memory_pos < peer->memory_pos)
        members_forget_match(peer);
    peer->misnamed = misnamed;
    members_note_trio(core);
    return true;
}

/* A guest of log 0 that still has a name may take itself for a member, and then it speaks only when
 * it is spoken to. No other log can tell it, so the leader keeps it. */
void members_expire_guests(struct leat_core *core)
{
    for (uint64_t left = core->guests; left != 0;) {
        unsigned i = leat_member_take(&left);
        if (core->config.is_catalogue && core->peers[i].name != LEAT_NAME_MIRROR)
            continue;
        if (core->now_ns - core->peers[i].spoke_ns <
            GUEST_SILENT_NS + 2 * core->config.election_max_ns)
            continue;
        members_forget_match(&core->peers[i]);
        members_set_guests(core, core->guests & ~member_bit(i));
    }
}

/* ---- the name and the floor ---- */

void leat_core_rename(struct leat_core *core, uint32_t name)
{
    if (name == core->name_wanted)
        return;
    core->name_wanted = name;
    core->name_seq = disk_vote(core);
}

void members_vote_persisted(struct leat_core *core)
{
    if (core->name == core->name_wanted || core->vote_done_seq < core->name_seq)
        return;
    if (core->role == LEAT_PRE_CANDIDATE || core->role == LEAT_CANDIDATE)
        core_follow(core, core->term, LEAT_CORE_NOBODY, 0);
    core->name = core->name_wanted;
    core->notices |= LEAT_NOTICE_RENAMED;
    core->ack_due = true;
}

/* A truncation may remove committed frames, CONFIG frames among them (ADR 0004, or an install). The
 * floor is a committed position that covers all of those. */
bool members_may_truncate(struct leat_core *core, const struct leat_message *reply,
                          const struct leat_run *runs)
{
    if (reply->last_term == 0 && !core->reconfigured)
        return true;
    if (core->floor_pos < min_u64(core->memory_pos, reply->commit_d)) {
        core->floor_term = runs_term_at(runs, reply->run_count, reply->commit_d - 1);
        core->floor_pos = reply->commit_d;
        core->floor_seq = disk_vote(core);
    }
    return core->vote_done_seq >= core->floor_seq;
}
