/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of the core:
 *   core.c      init, step, poll, deadlines: the one way in and out
 *   runs.c      the list of runs: where two logs part
 *   disk.c      what was asked of the disk and what is durable (sequence numbers, clamped)
 *   members.c   the configuration, guests, names and the floor (MB1, MB5, MB6, MB8)
 *   quorum.c    which sets of members are quorums, and what a quorum has
 *   election.c  timeouts, pre-vote, votes, who wins (W1, W5, W7)
 *   follower.c  the leader's messages: reconcile gate (G1), commit clamps (W2), amnesia cleared
 *   leader.c    acks, commits, sends, check-quorum, transfer
 */
#ifndef LEAT_REPLICATION_CORE_PRIVATE_H
#define LEAT_REPLICATION_CORE_PRIVATE_H

#include "base/assert.h"
#include "replication/core.h"

static inline uint64_t member_bit(unsigned member)
{
    return leat_member_bit(member);
}

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* What a peer said may be told late. */
static inline uint64_t core_heard_ns(const struct leat_core *core,
                                     const struct leat_core_input *input)
{
    return input->heard_ns ? min_u64(input->heard_ns, core->now_ns) : core->now_ns;
}

/* core.c */
void core_set_role(struct leat_core *core, enum leat_role role);
/* Adopts `term` (not lower) as a follower of `leader` (or nobody). */
void core_follow(struct leat_core *core, uint32_t term, uint8_t leader, uint64_t incarnation);
struct leat_message *core_message(struct leat_core *core, struct leat_core_effects *effects,
                                  unsigned kind, uint8_t to);
/* Notes a peer's incarnation; what an earlier one said no longer counts (W7). False: it is of the
 * past. */
bool core_note_incarnation(struct leat_core *core, uint8_t peer, uint64_t incarnation);
/* Notes the newest incarnation of a peer. False: the message is of a past one, or echoes a past
 * one of this node, and is to be dropped. */
bool core_accept_incarnations(struct leat_core *core, const struct leat_message *message);

/* runs.c */
struct leat_run runs_last(const struct leat_core *core);
void runs_add(struct leat_core *core, uint32_t term, uint64_t first_pos);
void runs_cut(struct leat_core *core, uint64_t end_pos);
bool runs_full(const struct leat_core *core);
/* The term at `position` by a list; 0 below its first run. */
uint32_t runs_term_at(const struct leat_run *runs, uint32_t count, uint64_t position);
/* A log that ends where it begins, in an unknown term, takes that from the leader's list (ADR
 * 0083). */
void runs_adopt(struct leat_core *core, const struct leat_run *leader_runs, uint32_t leader_count);
/* True if the leader's runs prove that its log does not contain this replica's committed prefix. */
bool runs_contradict_commit(const struct leat_core *core, const struct leat_run *leader_runs,
                            uint32_t leader_count, uint64_t leader_end);
/* Where this log and the leader's part: all below agrees. */
uint64_t runs_agreement(const struct leat_core *core, const struct leat_run *leader_runs,
                        uint32_t leader_count, uint64_t leader_end);

/* disk.c */
void disk_issue(struct leat_core *core, struct leat_core_effects *effects);
void disk_persisted(struct leat_core *core, uint64_t sequence);
void disk_cut(struct leat_core *core, uint64_t end_pos);
uint64_t disk_vote(struct leat_core *core);

/* members.c */
void members_init(struct leat_core *core, const struct leat_core_boot *boot);
/* Forgets what a leader knows of a peer's log. */
void members_forget_match(struct leat_core_peer *peer);
/* MB6. False: the message is about an election of another replica than this one. Any copy takes
 * frames, and answers under its own name. */
static inline bool members_is_addressed(const struct leat_core *core,
                                        const struct leat_message *message)
{
    return message->to_name == core->name ||
           (message->kind != LEAT_MESSAGE_VOTE_REQUEST &&
            message->kind != LEAT_MESSAGE_VOTE_REPLY && message->kind != LEAT_MESSAGE_TIMEOUT_NOW);
}
/* MB6, at a leader. False: the sender is a voter under another replica's name. Admits a guest. */
bool members_admit_other(struct leat_core *core, const struct leat_message *message);
static inline bool members_admit(struct leat_core *core, const struct leat_message *message)
{
    const struct leat_core_peer *peer = &core->peers[message->from];
    return ((core->members >> message->from & 1) && message->from_name == peer->name &&
            !peer->misnamed) ||
           members_admit_other(core, message);
}
void members_note_trio(struct leat_core *core);
void members_set_guests(struct leat_core *core, uint64_t guests);
void members_expire_guests(struct leat_core *core);
void members_vote_persisted(struct leat_core *core);
/* MB8. False: the truncation that this reply asks for must wait for a vote record. */
bool members_may_truncate(struct leat_core *core, const struct leat_message *reply,
                          const struct leat_run *runs);

/* quorum.c */
bool quorum_is_met(const struct leat_core *core, uint64_t members);
/* The set holds every member, the learners too. */
bool quorum_is_unanimous(const struct leat_core *core, uint64_t members);
/* W5 in each half (MB4). `amnesiac` is a subset of `granted`. */
bool quorum_elects(const struct leat_core *core, uint64_t granted, uint64_t amnesiac,
                   bool by_amnesiacs);
/* Leader only. The highest position that a quorum has, on disk or in memory. */
uint64_t quorum_position(const struct leat_core *core, bool durable);

/* election.c */
void election_reset_timer(struct leat_core *core);
/* One more term, and no leader of it known. */
void election_note_term(struct leat_core *core);
bool election_may_campaign(const struct leat_core *core);
void election_tick(struct leat_core *core);
void election_campaign(struct leat_core *core, bool transfer);
void election_vote_request(struct leat_core *core, const struct leat_message *message);
void election_refuse_for_other_name(struct leat_core *core, const struct leat_message *request);
void election_vote_reply(struct leat_core *core, const struct leat_message *message);
void election_vote_persisted(struct leat_core *core);
void election_emit(struct leat_core *core, struct leat_core_effects *effects);

/* follower.c */
void follower_append(struct leat_core *core, const struct leat_message *message);
void follower_heartbeat(struct leat_core *core, const struct leat_core_input *input);
void follower_reconcile_reply(struct leat_core *core, const struct leat_message *message,
                              const struct leat_run *runs);
void follower_advance(struct leat_core *core);
void follower_heal_damage(struct leat_core *core);
void follower_diverge(struct leat_core *core);
void follower_begin_again(struct leat_core *core);
void follower_cut_settled(struct leat_core *core, uint64_t cut_epoch);
void follower_emit(struct leat_core *core, struct leat_core_effects *effects);

/* leader.c */
void leader_begin(struct leat_core *core);
void leader_ack(struct leat_core *core, const struct leat_message *message);
void leader_nak(struct leat_core *core, const struct leat_message *message);
void leader_reconcile_request(struct leat_core *core, const struct leat_message *message);
void leader_tick(struct leat_core *core);
uint64_t leader_deadline_ns(const struct leat_core *core);
bool leader_rests(const struct leat_core *core);
void leader_advance(struct leat_core *core);
void leader_transfer(struct leat_core *core, uint8_t peer, uint64_t more_ns);
void leader_emit(struct leat_core *core, struct leat_core_effects *effects);

#endif
