/* SPDX-License-Identifier: Apache-2.0
 *
 * Consensus for one log: Raft over runs of terms, with two watermarks.
 *
 * The core knows no payloads. A log, to it, is a list of runs (term, first position) and an end;
 * two logs agree up to the first point where their runs differ. Sources: Ongaro and Ousterhout,
 * "In Search of an Understandable Consensus Algorithm" (2014), figure 2 and section 5; Ongaro's
 * thesis (2014), 3.10 (transfer), 6.2 (check-quorum), 9.6 (pre-vote); the rules G1-G4 and W1-W8
 * of docs/internals/consensus.md, which are where this departs from them.
 *
 * Pure: no I/O, no clock, no allocation, no logging; the same inputs give the same bits. One way
 * in, leat_core_step(); one way out, leat_core_poll(), called once per pass, so that a burst of
 * packets merges into one disk write, one send per peer and one commit advance.
 *
 * Threads: none of its own; a core belongs to one worker.
 *
 * Roles and moves (asserted in core_set_role):
 *   FOLLOWER -> PRE_CANDIDATE -> CANDIDATE -> LEADER;  any -> FOLLOWER;
 *   FOLLOWER -> CANDIDATE on leadership transfer;  PRE_CANDIDATE -> PRE_CANDIDATE,
 *   CANDIDATE -> PRE_CANDIDATE on a timeout.
 */
#ifndef LEAT_REPLICATION_CORE_H
#define LEAT_REPLICATION_CORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/base_frame.h"
#include "base/layout/message.h"

#define LEAT_CORE_WRITES_MAX 128u
#define LEAT_CORE_NOBODY     UINT8_MAX
#define LEAT_CORE_FORGOTTEN  (UINT8_MAX - 1) /* as voted_for: a node that has no index any more */
/* per peer: one vote message, one reconcile message, an append, a resend, the base, an ack */
#define LEAT_CORE_MESSAGES_MAX (LEAT_NODES_MAX * 6u)

/* A node's member index is the caller's choice, below LEAT_NODES_MAX. A set of nodes is a mask. */
static inline uint64_t leat_member_bit(unsigned member)
{
    return (uint64_t)1 << member;
}

/* Removes the lowest member from a set that is not empty, and returns it. */
static inline uint8_t leat_member_take(uint64_t *set)
{
    uint8_t member = (uint8_t)__builtin_ctzll(*set);
    *set &= *set - 1;
    return member;
}

enum leat_role {
    LEAT_FOLLOWER,
    LEAT_PRE_CANDIDATE,
    LEAT_CANDIDATE,
    LEAT_LEADER,
};

struct leat_core_config {
    uint8_t member_count;    /* the lowest indexes vote, until leat_core_set_members() */
    uint8_t self;            /* member index */
    bool accepts_replicated; /* else amnesia means nothing (W5) */
    bool is_catalogue;       /* log 0, from which every replica learns its name */
    uint8_t reserved[4];
    uint64_t election_min_ns; /* a follower campaigns between min and max without a leader */
    uint64_t election_max_ns;
    uint64_t retransmit_ns; /* without progress of a peer everything unacknowledged is sent again */
    bool caller_resends;    /* instead, a peer that is heard only gets an APPEND with a request */
    uint64_t window_bytes;  /* sent and not acknowledged, per peer */
    uint64_t seed;          /* of the jitter; differs per node and log */
    uint64_t rebuild_bytes_per_s; /* of a learner's catch-up; 0: no limit */
    uint64_t cache_segment_bytes; /* not 0: a tail cache, which has no disk */
};

/* A log's configuration by member index. A replica without an index is in no mask, but is counted.
 * This replica is in a mask only if the configuration lists it under its present name. */
struct leat_core_members {
    uint64_t voters;
    uint64_t old_voters;
    uint64_t learners;
    uint8_t voter_count;
    uint8_t old_count; /* 0: the configuration is not joint */
    uint8_t learner_count;
    bool reconfigured; /* it is not the genesis frame's */
    uint64_t end_pos;  /* of its frame */
    /* MB13: a log without a frame of this term elects only `chosen`. 0: no recovery was forced. */
    uint32_t chosen_term;
    uint8_t chosen;
    uint32_t names[LEAT_NODES_MAX];
};

/* The voters of one half of a configuration. */
struct leat_core_half {
    uint64_t mask;
    uint8_t count;
};

/* What recovery found. */
struct leat_core_boot {
    uint64_t now_ns;
    uint64_t incarnation;
    uint32_t vote_term;
    uint8_t voted_for; /* member index or LEAT_CORE_NOBODY */
    bool amnesiac;
    bool damaged;   /* claim_* say what the replica had before (V2) */
    bool uncertain; /* it may have lost its newest acknowledged appends (U1) */
    bool diverged;  /* its committed data contradicted a leader (U2) */
    const struct leat_run *runs;
    uint32_t run_count; /* at least 1 */
    uint32_t claim_term;
    uint64_t claim_end;
    uint64_t base_pos;    /* lowest position held */
    uint64_t memory_pos;  /* M */
    uint64_t durable_pos; /* D */
    uint64_t commit_d;
    uint64_t cut_epoch;  /* of the newest cut on record, or start behind a life that died: the next
                            one's is higher */
    uint32_t name;       /* MB6 */
    uint32_t floor_term; /* MB8 */
    uint64_t floor_pos;
};

enum leat_input_kind {
    LEAT_INPUT_TICK,           /* time passed */
    LEAT_INPUT_MESSAGE,        /* message, runs */
    LEAT_INPUT_HEARTBEAT,      /* peer says it leads in `term`, incarnation (G4) */
    LEAT_INPUT_PEER_ALIVE,     /* peer said hello, or answered a heartbeat of this node */
    LEAT_INPUT_APPENDED,       /* leader: own frames lie below `position`, published */
    LEAT_INPUT_VERIFIED,       /* follower: frames checked below `position`, published */
    LEAT_INPUT_RUN,            /* a TERM frame of `term` lies at `position`, to be covered next */
    LEAT_INPUT_PERSISTED,      /* write `sequence` and all before it are durable */
    LEAT_INPUT_VOTE_PERSISTED, /* vote record `sequence` is durable */
    LEAT_INPUT_CUT_SETTLED,    /* cut epoch `sequence`: nothing covers the range any more */
    LEAT_INPUT_TRANSFER,       /* hand leadership to `peer`; `sequence`: ns beyond the usual wait */
    LEAT_INPUT_AMNESIA_ACCEPT, /* the operator accepts that replicated appends may be lost */
    LEAT_INPUT_DAMAGE_ACCEPT,  /* and that what this replica has lost, or may have lost, may be */
    LEAT_INPUT_BASE,           /* the log was trimmed: `position` is the lowest held */
    LEAT_INPUT_DIVERGED,       /* the caller proved that committed data contradicts the leader */
};

/* Rare events, as bits of leat_core_effects.notices. */
enum leat_core_notice {
    LEAT_NOTICE_WAITING = 1,  /* an election began to wait for the other members (U1) */
    LEAT_NOTICE_CERTAIN = 4,  /* journal that the replica is no longer uncertain */
    LEAT_NOTICE_DIVERGED = 8, /* journal that, and stop serving the log (U2) */
    LEAT_NOTICE_RENAMED = 16, /* the new name is in use: set the members again */
    LEAT_NOTICE_CONTACT = 32, /* leat_core_reachable_leader() has changed, and the role has not */
};

struct leat_core_input {
    enum leat_input_kind kind;
    uint8_t peer;
    uint32_t term;
    uint64_t now_ns;
    uint64_t position;
    uint64_t sequence;
    uint64_t incarnation;
    uint64_t heard_ns; /* HEARTBEAT, PEER_ALIVE: when, if that was before now; else 0 */
    const struct leat_message *message;
    const struct leat_run *runs; /* of a RECONCILE_REPLY; checked by the caller to be
                                    message->run_count <= LEAT_RUNS_MAX many */
};

/* What shall be done; valid until the next poll. */
struct leat_core_effects {
    bool vote;  /* persist (term, voted_for) as vote record vote_seq, with core->name_wanted and the
                   floor */
    bool write; /* make frames below write_end durable as write write_seq */
    bool cut;   /* first of all: the log ends at cut_pos; report CUT_SETTLED */
    bool reset; /* with cut: drop everything, the log begins at cut_pos (install) */
    bool append_term; /* seal a TERM frame for `term` at the end; report RUN, then APPENDED */
    bool role_changed;
    bool amnesia_changed;  /* journal core->amnesiac */
    bool damage_ended;     /* journal the claim no more */
    bool won_by_amnesiacs; /* W5 (ii): replicated appends may be lost since commit_d: report it */
    uint8_t notices;       /* enum leat_core_notice */
    uint8_t voted_for;
    uint32_t vote_term;
    uint64_t vote_seq;
    uint64_t write_seq;
    uint64_t write_end;
    uint32_t write_last_term;
    uint32_t message_count;
    uint64_t cut_pos;
    uint64_t cut_epoch;
    struct leat_message messages[LEAT_CORE_MESSAGES_MAX]; /* an APPEND's range goes out as
                                                             datagrams of that range */
};

struct leat_core_write {
    uint64_t sequence;
    uint64_t end_pos;
};

struct leat_core_peer {
    uint64_t incarnation; /* newest seen; 0 never */
    /* as a leader sees it, for this term and incarnation */
    bool matched;  /* it reconciled: memory_pos and durable_pos are its own words */
    bool misnamed; /* its words came under another name than `name`, and never count (MB6) */
    bool amnesiac;
    bool damaged;
    bool notice;     /* owed an APPEND, if only an empty one */
    bool asked;      /* that APPEND wants an acknowledgement, whatever it carries */
    uint8_t backoff; /* retransmissions without progress, as a power of two */
    bool reconcile_reply;
    uint64_t reconcile_request; /* echoed by that reply */
    uint64_t memory_pos;
    uint64_t durable_pos;
    uint64_t next_pos;
    uint64_t told_commit_r; /* last stated to it */
    uint64_t told_commit_d;
    uint64_t untold_ns;      /* since when a commit is to be told; 0: all are */
    uint64_t known_commit_r; /* as it stated itself */
    uint64_t known_commit_d;
    uint64_t resend_begin;
    uint64_t resend_end;
    uint64_t heard_ns;
    uint64_t progress_ns;
    uint64_t round_acked;
    uint64_t clearing_round; /* begun after its amnesia or damage became known; 0 none */
    uint64_t spoke_ns;       /* a guest: when its replica last sent a message */
    uint64_t paced_ns;       /* a learner: it is sent no old frames before */
    uint32_t name;           /* by the configuration; a guest's own word */
    /* as a voter or candidate */
    bool vote_granted;
    bool vote_answered;
    bool vote_amnesiac;
    bool vote_uncertain;
    bool owes_vote_reply;
    bool owes_term; /* it spoke in a past term: tell it this one */
    uint8_t vote_reply_flags;
    uint32_t vote_reply_term;
    uint32_t vote_reply_name;
    uint64_t vote_reply_request;
    uint64_t vote_reply_after; /* vote record that justifies it; 0: none */
};

/* Its positions are those of the replica that the configuration lists. */
static inline bool leat_core_peer_counts(const struct leat_core_peer *peer)
{
    return peer->matched && !peer->misnamed;
}

struct leat_core_counters {
    uint64_t elections;
    uint64_t elections_won;
    uint64_t won_by_amnesiacs;
    uint64_t uncertainty_accepted;
    uint64_t amnesia_accepted;
    uint64_t damage_accepted;
    uint64_t amnesia_cleared;
    uint64_t stepped_down_quorum;
    uint64_t cuts;
    uint64_t resets;
    uint64_t retransmits;
    uint64_t naks;
    uint64_t stale_messages;
    uint64_t transfers;
};

/* Of a follower with its leader. It only informs clients: the protocol does not depend on it. */
enum leat_contact {
    LEAT_CONTACT_GOOD,
    LEAT_CONTACT_LATE, /* an election timeout has passed, and no campaign began */
    LEAT_CONTACT_LOST, /* so has another one, and LEAT_CORE_SILENCE_NS */
};
#define LEAT_CORE_SILENCE_NS 1000000000u

struct leat_core {
    struct leat_core_config config;
    uint64_t incarnation;
    uint64_t now_ns;
    uint64_t random;
    uint64_t hold_ns;     /* leat_core_hold() */
    uint64_t patience_ns; /* leat_core_be_patient() */
    bool retired;         /* leat_core_retire() */

    enum leat_role role;
    uint8_t leader; /* member index or LEAT_CORE_NOBODY */
    uint8_t voted_for;
    bool amnesiac;
    bool damaged;
    bool role_changed;
    bool amnesia_changed;
    bool damage_ended;
    bool uncertain;
    bool diverged;
    uint8_t notices;
    uint32_t term;
    uint32_t claim_term;
    uint64_t claim_end;

    /* members (members.c) */
    struct leat_core_half voters;
    struct leat_core_half old_voters;
    uint64_t members; /* both halves and the learners */
    uint64_t learners;
    uint64_t guests;      /* a leader's followers that are not members */
    uint64_t followers;   /* members and guests, without this replica */
    uint64_t whole;       /* both halves; all ones if a voter has no index */
    uint64_t owed;        /* peers that may be owed a vote reply or the term */
    uint64_t members_end; /* of the configuration's frame */
    uint8_t trio[3];      /* the voters, if is_trio */
    bool is_trio;         /* there are three, each with an index, none misnamed, and no old ones */
    bool is_voter;
    bool is_member;
    bool knows_members; /* each has an index */
    bool reconfigured;
    uint32_t name;
    uint8_t chosen;
    uint32_t chosen_term;
    uint32_t name_wanted;
    uint32_t voted_name;
    uint32_t floor_term;
    uint64_t floor_pos;
    uint64_t floor_seq; /* the vote records that make these durable */
    uint64_t name_seq;

    uint32_t run_count;
    struct leat_run run_announced; /* a TERM frame behind memory_pos, not covered yet */
    uint64_t base_pos;
    uint64_t memory_pos;  /* M */
    uint64_t durable_pos; /* D */
    uint64_t commit_r;
    uint64_t commit_d;

    /* disk */
    uint64_t write_next_seq;
    uint64_t write_issued_end;
    uint32_t write_count;
    uint64_t vote_next_seq;
    uint64_t vote_done_seq;
    bool vote_due;
    bool cut_due;
    bool reset_due;
    bool cut_settling;
    bool installing; /* after a reset nothing is on disk yet: a crash brings the old log back */
    uint64_t cut_pos;
    uint64_t cut_epoch;

    /* timers */
    uint64_t election_deadline_ns;
    uint64_t leader_heard_ns; /* 0: never in this term */
    uint64_t candidacy_ns;    /* when its own began, or when it voted for another */
    bool awaits_absent;       /* an election has waited by U1 since the last leader */
    uint8_t leaderless_terms; /* in a row, up to a limit */
    bool is_candidacy_open;   /* it has campaigned in this term, and followed nobody since */
    uint64_t votes_asked_ns;
    uint64_t unnamed_learners; /* in this round, they have answered under another name */
    uint64_t own_vote_seq;
    uint64_t request;

    /* follower */
    bool reconciled; /* with (term, leader, its incarnation) */
    bool reconcile_wanted;
    bool ack_due;
    uint8_t contact;       /* enum leat_contact */
    uint64_t ack_since_ns; /* what may wait for hold_ns to be acknowledged came then; 0: nothing */
    uint64_t guest_acked_ns; /* a guest: when it last reminded the leader of itself */
    uint64_t durable_wanted; /* somebody waits for the word that what lies below is durable */
    uint64_t memory_wanted;  /* somebody may wait for the word that it is in memory */
    bool behind_base;        /* the leader no longer has what follows memory_pos */
    uint64_t leader_incarnation;
    uint64_t reconcile_sent_ns;
    uint64_t reconcile_request;
    uint64_t leader_base_pos; /* the highest at which some leader's log began (ADR 0079) */
    uint64_t leader_commit_r;
    uint64_t leader_commit_d;
    uint64_t round_seen;
    uint64_t clear_at; /* the M that ends amnesia, the D that ends damage; UINT64_MAX: not told */
    uint32_t leader_run_count;

    /* leader */
    bool append_term_due;
    bool won_by_amnesiacs;
    uint64_t term_end;     /* end of the own TERM frame; 0 until it is appended */
    uint64_t commit_limit; /* leat_core_limit_commits() */
    uint64_t round;
    uint8_t transfer_to;
    bool leaving;           /* it does not vote, and has tried to hand over */
    bool transfer_campaign; /* the old leader asked this node to campaign */
    uint64_t transfer_sent_ns;
    uint64_t transfer_deadline_ns;

    struct leat_core_peer peers[LEAT_NODES_MAX];

    /* The tables come last: a pass over many logs touches little of them, and each line of the
     * cache that lies between what it does touch is one more. */
    struct leat_run runs[LEAT_RUNS_MAX];                 /* run_count */
    struct leat_core_write writes[LEAT_CORE_WRITES_MAX]; /* write_count */
    struct leat_run leader_runs[LEAT_RUNS_MAX];          /* leader_run_count */
    struct leat_core_counters counters;
};

void leat_core_init(struct leat_core *core, const struct leat_core_config *config,
                    const struct leat_core_boot *boot);

void leat_core_step(struct leat_core *core, const struct leat_core_input *input);

void leat_core_poll(struct leat_core *core, uint64_t now_ns, struct leat_core_effects *effects);

/* A leader advances its commits now, and not only at the next poll. True: one has moved. */
bool leat_core_commit(struct leat_core *core);
/* A follower gives its due acknowledgement now. Only the messages of `effects` are set, and there
 * are none while a poll has a change of role or of the log to tell first. */
void leat_core_acknowledge(struct leat_core *core, struct leat_core_effects *effects);

/* MB1: call it whenever the newest configuration in the log, the replica's name or the member
 * indexes change. */
void leat_core_set_members(struct leat_core *core, const struct leat_core_members *members);

/* The index no longer stands for its node. Set the members afterwards. */
void leat_core_forget_member(struct leat_core *core, uint8_t member);

/* The replica keeps its log and its vote, and takes the name once that is durable (MB7). */
void leat_core_rename(struct leat_core *core, uint32_t name);

/* MB3: this leader may append a CONFIG frame. */
bool leat_core_may_reconfigure(const struct leat_core *core);

/* Leader only. The members that it hears, that are intact, and whose D is within a window of
 * commitD. */
uint64_t leat_core_caught_up(const struct leat_core *core);

/* Leader only. The voter that is furthest among those that it hears; -1: there is none. */
int leat_core_best_voter(const struct leat_core *core, uint64_t among);

/* A leader tells a commit with the bytes that it sends next, and if there are none for `hold_ns`
 * (half the retransmission time at most), by itself. A follower of a log that does not accept the
 * replicated level acknowledges bytes when they are durable, and if that takes longer, that it has
 * them in memory. Above LEAT_CORE_HOLD_BRIEF_NS, so does a follower of any log while nobody waits
 * for memory. 0, as from leat_core_init(): at once. With many busy logs the word by itself, and
 * its acknowledgement, cost more than the bytes. It decides when a follower knows of a commit, so
 * when its own clients and readers do; safety does not depend on it. */
void leat_core_hold(struct leat_core *core, uint64_t hold_ns);
#define LEAT_CORE_HOLD_BRIEF_NS 1u

/* A leader that has written all that it has, and can commit no more of it until a follower
 * acknowledges. A completed write then gives the next poll nothing to do. */
bool leat_core_awaits_followers(const struct leat_core *core);

/* This replica did not run for `away_ns` until now: that it heard nobody meanwhile says nothing of
 * the others. A leader does not step down for it, nor does a follower campaign. */
void leat_core_excuse(struct leat_core *core, uint64_t now_ns, uint64_t away_ns);

/* Who was heard less than `patience_ns` ago is not missed yet, though the election timeout is over:
 * a follower does not campaign against its leader, a leader does not step down. Votes are given as
 * ever, and safety does not depend on it. 0, as from leat_core_init(): the timeout alone counts. */
void leat_core_be_patient(struct leat_core *core, uint64_t patience_ns);

/* The election timeout is over, and no campaign begins. The core calls this for a replica that may
 * not campaign, and the node for one whose campaign it puts off. */
void leat_core_miss_leader(struct leat_core *core);

/* The leader to name to clients. A follower that has lost contact goes on following, so that one
 * heartbeat restores it. */
static inline uint8_t leat_core_reachable_leader(const struct leat_core *core)
{
    return core->role == LEAT_FOLLOWER && core->contact == LEAT_CONTACT_LOST ? LEAT_CORE_NOBODY
                                                                             : core->leader;
}

/* From now on it wins no election, not even the one that it stands in: its node stops, and a new
 * leader would begin to write. It goes on voting, and leading if it leads. */
void leat_core_retire(struct leat_core *core);

/* Another copy on the same node takes the log's messages from now on. `from` follows no leader and
 * does not campaign, until it is handed the log again. */
void leat_core_hand_over(struct leat_core *from, struct leat_core *to, uint64_t now_ns);

/* The leader becomes a follower of nobody in the same term, as if it had lost its majority. */
void leat_core_step_down(struct leat_core *core, uint64_t now_ns);

/* When poll wants to be called again though nothing happens. */
uint64_t leat_core_deadline_ns(const struct leat_core *core);

/* Nothing is under way: the deadline is that of hearing from the leader, or from a majority. */
bool leat_core_rests(const struct leat_core *core);

/* Campaigns at the next poll, if nothing forbids it: for a new log, whose members would all wait
 * for a leader that never was. */
void leat_core_campaign_soon(struct leat_core *core);

/* May bytes of an APPEND with this header be stored (G1: term, leader, incarnations, reconciled,
 * no cut settling)? Its positions are the caller's to check. */
bool leat_core_admits(const struct leat_core *core, const struct leat_message *append);

/* The term that a frame at `position` must carry by the leader's runs; 0: not known, any. */
uint32_t leat_core_expected_term(const struct leat_core *core, uint64_t position);

/* A nonce round: proof that this node still led when it was begun. leat_core_begin_round() gives
 * its number; it is answered once a quorum of this term has echoed it (in a later pass). Leader
 * only. */
uint64_t leat_core_begin_round(struct leat_core *core);
bool leat_core_round_is_answered(const struct leat_core *core, uint64_t round);

/* The leader commits nothing beyond `position`, a batch's end, until the next call or its next
 * term. It goes on appending and replicating. UINT64_MAX: no limit. */
void leat_core_limit_commits(struct leat_core *core, uint64_t position);

/* True when this node leads and its TERM frame is in: it may append up to
 * leat_core_append_limit(). During a transfer the limit stands at the end. */
bool leat_core_may_append(const struct leat_core *core);
uint64_t leat_core_append_limit(const struct leat_core *core);

#endif
