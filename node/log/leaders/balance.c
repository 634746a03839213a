/* SPDX-License-Identifier: Apache-2.0
 *
 * Every handover that no operator has asked for. balance_decide() returns its reason and the
 * successor, and balance_hand_over() logs and begins it. A drained leader, one with a bad disk, or
 * one for which fitness.h knows a better voter, hands over all of its logs at once. Other leaders
 * go where the placement prefers them, one log a second. Worker's thread.
 * Tests: tests/node/test_handovers.c, tests/sim/test_sick.py, tests/sim/test_cures.py,
 * tests/system/changes/test_placement.py.
 */
#include "base/compare.h"
#include "fitness.h"
#include "logs.h"
#include "replication/quorum.h"

#define BALANCE_INTERVAL_NS 1000000000u
#define BALANCE_SHARE       128u /* one log in so many may change its leader in an interval */

/* The table of handovers in docs/internals/fitness.md has a row for each. */
enum balance_reason {
    REASON_NONE,
    REASON_DRAINED,
    REASON_RANK,
    REASON_PLACEMENT,
    REASON_DISK_FULL, /* from here on, the reason is a fault */
    REASON_DISK_BEHIND,
    REASON_DISK_HANGS,
    REASON_CATCH_UP,
    REASON_COMMITS,
    REASON_NEARER,
    REASON_SOUND_WAY,
    REASON_SLOW_PORT,
    REASON_COUNT,
};

static const char *const reason_texts[REASON_COUNT] = {
    [REASON_DRAINED] = "this node is drained",
    [REASON_RANK] = "that node is in a preferred rack",
    [REASON_PLACEMENT] = "the placement prefers that node",
    [REASON_DISK_FULL] = "this node's disk is full",
    [REASON_DISK_BEHIND] = "this node's disk is so far behind that an append finds no room",
    [REASON_DISK_HANGS] = "a write to this node's disk hangs",
    [REASON_CATCH_UP] = "this node's disk hangs, and another node needs records from it",
    [REASON_COMMITS] = "that node commits sooner, with a better disk or better links",
    [REASON_NEARER] = "this node's links have become longer than that node's",
    [REASON_SOUND_WAY] = "that node has a sound link to a host that appends",
    [REASON_SLOW_PORT] = "this node's port sends slowly",
};

struct handover {
    enum balance_reason reason;
    int successor;   /* a member; -1: there is none, and the log stays */
    bool steps_down; /* FT9: in place of a transfer */
};

#define STAYS ((struct handover){REASON_NONE, -1, false})

/* The preferred node if it is among them, or else the one that is furthest. -1: there is none. */
static int balance_target(const struct node_log *log, uint64_t members)
{
    int preferred = peers_member_of(log->peers, log->group.placement.leader_id);
    return preferred >= 0 && (members >> preferred & 1) ? preferred
                                                        : leat_core_best_voter(&log->core, members);
}

/* ---- a better leader ---- */

/* Voters that hold what is committed. A bad link may have kept them from being heard just now. */
static uint64_t balance_successors(const struct node_log *log)
{
    uint64_t members = 0;
    for (uint64_t left = fitness_candidates(log); left != 0;) {
        uint8_t member = leat_member_take(&left);
        const struct leat_core_peer *peer = &log->core.peers[member];
        if (leat_core_peer_counts(peer) && !peer->amnesiac && !peer->damaged &&
            peer->durable_pos + log->core.config.window_bytes >= log->core.commit_d)
            members |= leat_member_bit(member);
    }
    return members;
}

/* Those of `members` under which the hosts that append would be served about as fast as by `hosts`
 * (FT14). */
static uint64_t balance_as_good(const struct node_log *log, uint64_t members,
                                struct leat_estimate hosts)
{
    for (uint64_t left = members; left != 0;) {
        uint8_t member = leat_member_take(&left);
        struct leat_estimate other = fitness_for_hosts(log, member, fitness_of(log, member).commit);
        if (!leat_estimate_is_as_good(other, hosts, monitor_noise_us(log->peers)))
            members &= ~leat_member_bit(member);
    }
    return members;
}

/* A leader loads all of its links, and the next one may have the same fault. */
static uint64_t balance_soundest(const struct node_log *log, uint64_t members)
{
    uint64_t soundest = 0;
    for (unsigned fewest = LEAT_MEMBERS_MAX; members != 0;) {
        uint8_t member = leat_member_take(&members);
        unsigned count = fitness_troubled_count(log, member);
        if (count <= fewest)
            soundest = (count < fewest ? 0 : soundest) | leat_member_bit(member);
        fewest = count < fewest ? count : fewest;
    }
    return soundest;
}

/* The fittest of them, and among those the best for the hosts that append. One of these hosts wins
 * a tie, except against the placement's leader, to which the balancer would move the log on. */
static uint64_t balance_best(const struct node_log *log, uint64_t members)
{
    members = fitness_choose(log, members);
    for (uint64_t left = members; left != 0; left &= members) {
        uint8_t member = leat_member_take(&left);
        members = balance_as_good(log, members,
                                  fitness_for_hosts(log, member, fitness_of(log, member).commit));
    }
    members = balance_soundest(log, members);
    int placed = peers_member_of(log->peers, log->group.placement.leader_id);
    uint64_t appending = members & fitness_hosts(log);
    return appending == 0 || (placed >= 0 && (members >> placed & 1)) ? members : appending;
}

/* That voter commits sooner, or has a sound or a shorter way to a host that appends (FT19). Or this
 * node's port sends slowly, and would have to send each byte only once. */
static enum balance_reason balance_gains(const struct node_log *log, unsigned member,
                                         struct fitness own)
{
    struct fitness theirs = fitness_of(log, member);
    if (fitness_is_suspect(log, member))
        return REASON_NONE;
    if (fitness_is_better(log, theirs, own) &&
        leat_estimate_is_better(theirs.commit, own.commit, monitor_noise_us(log->peers)) &&
        (own.commit.is_troubled || fitness_troubled_count(log, member) == 0))
        return REASON_COMMITS;
    uint64_t bit = leat_member_bit(member);
    uint64_t soundest = balance_soundest(log, bit | leat_member_bit(log->env->self));
    if (!(soundest & bit) || theirs.rank > own.rank ||
        (fitness_flags(log, member) & LEAT_FITNESS_DISK_TROUBLES))
        return REASON_NONE;
    if (fitness_is_delayed(log) &&
        leat_estimate_is_better(fitness_for_hosts(log, member, theirs.commit),
                                fitness_for_hosts(log, log->env->self, own.commit),
                                monitor_noise_us(log->peers)))
        return REASON_NEARER;
    if (fitness_relieves_host(log, member))
        return REASON_SOUND_WAY;
    return soundest == bit && fitness_sends_slowly(log) ? REASON_SLOW_PORT : REASON_NONE;
}

/* The voters that are better than this leader. One that only has a better rank waits for the
 * balancer. */
static uint64_t balance_better(const struct node_log *log, struct fitness own)
{
    uint64_t better = 0;
    /* FT14: this host's appends would still cross its links. That gains only where its port sends
     * slowly, because each byte then leaves once. */
    if (fitness_serves_itself(log, log->env->self) && !fitness_sends_slowly(log))
        return 0;
    for (uint64_t left = balance_successors(log); left != 0;) {
        uint8_t member = leat_member_take(&left);
        if (balance_gains(log, member, own) != REASON_NONE)
            better |= leat_member_bit(member);
    }
    return fitness_harmless(log, better);
}

/* FT9: a transfer needs the successor to have every byte, which a bad link may never achieve. So
 * the second attempt steps down, and the others elect a leader as if this node had died. */
static struct handover balance_give_up(struct node_log *log, uint64_t better)
{
    bool has_tried = log->leading.unfit_term == log->core.term;
    int first = __builtin_ctzll(better);
    struct fitness own = fitness_of(log, log->env->self);
    log->leading.unfit_term = log->core.term;
    heartbeat_catch_up(log);
    int target = has_tried ? first : balance_target(log, better);
    if (target < 0)
        return STAYS;
    return (struct handover){balance_gains(log, (unsigned)target, own), target, has_tried};
}

/* Leaves `leading.better` empty unless a better node is about to get the log. With balance_after 0,
 * an operator places leaders. */
static struct handover balance_unfit(struct node_log *log)
{
    struct log_leading *leading = &log->leading;
    uint64_t better = 0, now_ns = log->env->now_ns;
    if (!log->peers->monitor.is_sound && log->env->config->placement.balance_after_ns != 0)
        better = balance_better(log, fitness_of(log, log->env->self));
    /* FT7: this node has won the election that its handover caused. */
    if (leading->unfit_term != 0 && leading->unfit_term != log->core.term)
        leat_memory_note(&leading->failure, now_ns, LEAT_WHILE_NS);
    if (better == 0 || leading->unfit_term != log->core.term)
        leading->unfit_term = 0;
    /* FT11: the best voter must have been a better one all the time. */
    uint64_t best = balance_best(log, better);
    if (!(leading->better & best))
        leading->unfit_ns = 0;
    leading->better = leading->unfit_ns != 0 ? leading->better & better : better;
    bool is_due = leat_has_lasted(&leading->unfit_ns, better != 0, now_ns, LEAT_WHILE_NS) &&
                  !leat_memory_holds(&leading->failure, now_ns);
    log->peers->monitor.plans_remedy |= leading->unfit_ns != 0;
    return is_due ? balance_give_up(log, leading->better & best) : STAYS;
}

/* ---- the leader's disk ---- */

/* The others commit without this leader's disk. Where they cannot, an election would mostly wait
 * too (ADR 0082). */
static bool balance_disk_is_passed(const struct node_log *log)
{
    return log->core.commit_d > log->core.durable_pos;
}

/* CM9: its arena has filled. */
static bool balance_disk_blocks(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct node_verdict *disk = &log->env->disk;
    uint64_t unwritten_bytes = core->memory_pos - core->durable_pos;
    if (core->commit_d - core->durable_pos <= unwritten_bytes / 2 ||
        log->leading.full_pos != log->chain.position)
        return false;
    /* FT14: as a follower's, this host would be held to the disk's rate too. */
    if (fitness_serves_itself(log, log->env->self))
        return disk->flags & LEAT_FITNESS_DISK_STUCK;
    return disk->hangs || unwritten_bytes > log->arena.arena_bytes / 2;
}

/* One write has lasted as long as any remedy waits. It has also left time for the disk's rating,
 * and then for those of the links (FT21). The other voters' disks and links are far faster. */
static bool balance_disk_hangs(const struct node_log *log)
{
    const struct node_verdict *disk = &log->env->disk;
    uint64_t ratings_ns = monitor_tick_ns(log->peers) * 2 * LEAT_FITNESS_SAMPLES;
    return disk->hangs && disk->write_us >= larger(LEAT_WHILE_NS, ratings_ns) / 1000 &&
           disk->write_us / LEAT_FITNESS_TIMES > fitness_of(log, log->env->self).commit.least_us &&
           !fitness_is_in_outage(log);
}

/* A follower that could write lacks bytes that have left the arena, or has only a tail cache in
 * place of its replica (TC9). It waits for this disk, and so may every commit. The other voters
 * must be able to elect a leader without this one, whose vote needs its disk too. */
static bool balance_disk_is_awaited(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t able = 0, waiting = 0;
    for (uint64_t left = fitness_writers(log, UINT64_MAX); left != 0;) {
        uint8_t member = leat_member_take(&left);
        const struct leat_core_peer *peer = &core->peers[member];
        if (!peer->amnesiac && !peer->damaged)
            able |= leat_member_bit(member);
        if (peer->misnamed || (peer->matched && peer->memory_pos < node_arena_low(&log->arena)))
            waiting |= leat_member_bit(member);
    }
    return waiting != 0 && leat_quorum_is_met(core, able);
}

static enum balance_reason balance_disk_reason(const struct node_log *log)
{
    bool is_passed = balance_disk_is_passed(log);
    if (is_passed && log->env->disk.lacks_space &&
        leat_storage_lacks_space(log->env->storage, log->index))
        return REASON_DISK_FULL;
    if (is_passed && balance_disk_blocks(log))
        return REASON_DISK_BEHIND;
    if (!balance_disk_hangs(log))
        return REASON_NONE;
    if (balance_disk_is_awaited(log))
        return REASON_CATCH_UP;
    return is_passed && !fitness_serves_itself(log, log->env->self) ? REASON_DISK_HANGS
                                                                    : REASON_NONE;
}

static struct handover balance_leave_disk(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    enum balance_reason reason = balance_disk_reason(log);
    if (reason == REASON_NONE)
        return STAYS;
    /* FT2: a disk that still writes is not exchanged for another trouble. */
    bool still_writes = !(log->env->disk.flags & FITNESS_CANNOT_WRITE);
    uint64_t ahead = 0;
    for (uint64_t left = balance_successors(log); left != 0;) {
        uint8_t member = leat_member_take(&left);
        const struct leat_core_peer *peer = &core->peers[member];
        bool has_enough = reason == REASON_CATCH_UP
                              ? peer->memory_pos >= node_arena_low(&log->arena)
                              : peer->durable_pos > core->durable_pos;
        if (has_enough && !(still_writes && fitness_of(log, member).commit.is_troubled))
            ahead |= leat_member_bit(member);
    }
    if (reason == REASON_DISK_HANGS)
        ahead = fitness_harmless(log, ahead);
    if (ahead == 0)
        return STAYS;
    return (struct handover){reason, balance_target(log, balance_best(log, ahead)), false};
}

/* ---- the placement's leader ---- */

/* -1: the log stays. A voter with a trouble is no target, and neither is one that would soon have
 * to hand the log on. */
static int balance_wanted(struct node_log *log)
{
    uint64_t members = fitness_candidates(log) & leat_core_caught_up(&log->core);
    int target = balance_target(log, fitness_choose(log, members));
    if (target < 0 || (fitness_flags(log, (unsigned)target) &
                       (LEAT_FITNESS_RELAPSED | LEAT_FITNESS_DISK_TROUBLES)))
        return -1;
    struct fitness own = fitness_of(log, log->env->self), other = fitness_of(log, (unsigned)target);
    if (other.commit.is_troubled || other.rank > own.rank)
        return -1;
    bool is_placed = peers_node_id(log->peers, (uint8_t)target) == log->group.placement.leader_id;
    bool is_as_good =
        leat_estimate_is_as_good(other.commit, own.commit, monitor_noise_us(log->peers));
    return other.rank < own.rank || (is_placed && is_as_good) ? target : -1;
}

/* FT16: the log's last leader runs, and its disk or the link to it has a fault. */
static bool balance_sees_fault(const struct node_log *log)
{
    const struct node_peer *peer = peers_other(log->peers, log->leading.predecessor_id);
    return peer && !(peer->monitor.both & LEAT_TROUBLE_CUT) &&
           ((peer->monitor.both & (LEAT_TROUBLE_AVOID | LEAT_TROUBLE_LATE)) ||
            (fitness_flags(log, peer->member) & LEAT_FITNESS_DISK_SLOW));
}

/* FT14: the hosts that append would be worse off, or have a troubled way. */
static bool balance_spares_hosts(const struct node_log *log, unsigned target)
{
    return fitness_troubled_ways(log, target, fitness_hosts(log)) != 0 ||
           (fitness_hosts(log) != 0 && fitness_harmless(log, leat_member_bit(target)) == 0);
}

static struct handover balance_spread(struct node_log *log, enum fitness_rank own)
{
    struct log_table *logs = log->table;
    bool is_placed =
        own == FITNESS_PREFERRED && log->group.placement.leader_id == log->env->config->node_id;
    int target = -1;
    if (logs->walks.balances && !is_placed && !log->group.changes) {
        heartbeat_catch_up(log);
        target = balance_wanted(log);
    }
    bool keeps_rank = target >= 0 && fitness_rank(log, (unsigned)target) == own;
    if (keeps_rank && balance_spares_hosts(log, (unsigned)target))
        target = -1;
    /* A voter that suspects one of its links will know within a few ticks. */
    if (!leat_has_lasted(&log->leading.preferred_ns, target >= 0, log->env->now_ns,
                         log->env->config->placement.balance_after_ns) ||
        target < 0 || logs->walks.transfers_left == 0 ||
        (fitness_flags(log, (unsigned)target) & LEAT_FITNESS_TESTING) ||
        (keeps_rank && balance_sees_fault(log)))
        return STAYS;
    logs->walks.transfers_left--;
    logs->balanced_ns = log->env->now_ns;
    return (struct handover){keeps_rank ? REASON_PLACEMENT : REASON_RANK, target, false};
}

static struct handover balance_drain(struct node_log *log)
{
    heartbeat_catch_up(log);
    uint64_t members = fitness_candidates(log) & leat_core_caught_up(&log->core);
    int target = balance_target(log, fitness_choose(log, members));
    if (target < 0 || fitness_rank(log, (unsigned)target) == FITNESS_DRAINED)
        return STAYS;
    return (struct handover){REASON_DRAINED, target, false};
}

/* ---- deciding ---- */

/* A pass looks only at the disk, because such a fault has lasted already and cannot wait for the
 * next survey. A survey looks at all else, and at the disk of a log that no pass visits. */
static struct handover balance_decide(struct node_log *log, bool is_survey)
{
    if (!leat_core_may_append(&log->core))
        return STAYS;
    if (!is_survey)
        return balance_leave_disk(log);
    if (log->env->disk.hangs && !log->active) {
        heartbeat_catch_up(log);
        struct handover handover = balance_leave_disk(log);
        if (handover.successor >= 0)
            return handover;
    }
    enum fitness_rank own = fitness_rank(log, log->env->self);
    if (own == FITNESS_DRAINED)
        return balance_drain(log);
    struct handover handover = balance_unfit(log);
    if (log->leading.better == 0)
        return balance_spread(log, own);
    log->leading.preferred_ns = 0;
    return handover;
}

static void balance_hand_over(struct node_log *log, struct handover handover)
{
    static _Thread_local struct logger_rate rates[REASON_COUNT][2];
    if (handover.successor < 0)
        return;
    LEAT_ASSERT(handover.reason != REASON_NONE);
    logger_limited(log->env->out, &rates[handover.reason][handover.steps_down], log->env->now_ns,
                   handover.reason < REASON_DISK_FULL ? LEAT_LOG_INFO : LEAT_LOG_WARNING,
                   "log %u: %s node %u: %s", log->id,
                   handover.steps_down ? "stepping down for" : "transferring leadership to",
                   peers_node_id(log->peers, (uint8_t)handover.successor),
                   reason_texts[handover.reason]);
    log->leading.preferred_ns = 0;
    worker_wake(log);
    if (!handover.steps_down) {
        log_transfer(log, handover.successor);
        return;
    }
    log_publish(log);
    log->leading.left_ns = log->env->now_ns;
    leat_core_step_down(&log->core, log->env->now_ns);
}

__attribute__((noinline)) void balance_for_disk(struct node_log *log)
{
    balance_hand_over(log, balance_decide(log, false));
}

void balance_begin(struct log_table *logs)
{
    struct walk_table *walks = &logs->walks;
    walks->balances = logs->peers->directory.feature_level != 0 &&
                      logs->env->config->placement.balance_after_ns != 0;
    walks->transfers_left = logs->env->now_ns - logs->balanced_ns < BALANCE_INTERVAL_NS
                                ? 0
                                : 1 + logs->count / BALANCE_SHARE;
}

/* FT14: a host that has not appended for a whole period no longer counts. */
static void balance_forget_hosts(struct node_log *log)
{
    struct log_leading *leading = &log->leading;
    if (log->env->now_ns - leading->period_ns < worker_fault_memory_ns(log->env))
        return;
    leading->earlier_hosts = leading->hosts;
    leading->hosts = 0;
    leading->period_ns = log->env->now_ns;
}

bool balance_visit(struct log_table *logs, uint32_t index)
{
    struct node_log *log = logs->all[index];
    if (logs->env->draining || logs->reigns[index].term == 0)
        return false;
    balance_forget_hosts(log);
    balance_hand_over(log, balance_decide(log, true));
    return true;
}
