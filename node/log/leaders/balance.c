/* SPDX-License-Identifier: Apache-2.0
 *
 * Every handover that no operator has asked for. A drained leader, or one for which fitness.h knows
 * a better voter, hands over all of its logs at once. Other leaders go where the placement prefers
 * them, one log a second. Worker's thread.
 * Tests: tests/sim/test_sick.py, tests/sim/test_cures.py,
 * tests/system/changes/test_placement.py.
 */
#include "base/compare.h"
#include "fitness.h"
#include "logs.h"

#define BALANCE_INTERVAL_NS 1000000000u
#define BALANCE_SHARE       128u /* one log in so many may change its leader in an interval */

/* The preferred node if it is among them, or else the one that is furthest. -1: there is none. */
static int balance_target(const struct node_log *log, uint64_t members)
{
    int preferred = peers_member_of(log->peers, log->group.placement.leader_id);
    return preferred >= 0 && (members >> preferred & 1) ? preferred
                                                        : leat_core_best_voter(&log->core, members);
}

static void balance_transfer(struct node_log *log, int member)
{
    if (member < 0)
        return;
    log->leading.preferred_ns = 0;
    worker_wake(log);
    log_transfer(log, member);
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
static bool balance_gains(const struct node_log *log, unsigned member, struct fitness own)
{
    struct fitness theirs = fitness_of(log, member);
    if (fitness_is_suspect(log, member))
        return false;
    if (fitness_is_better(log, theirs, own) &&
        leat_estimate_is_better(theirs.commit, own.commit, monitor_noise_us(log->peers)) &&
        (own.commit.is_troubled || fitness_troubled_count(log, member) == 0))
        return true;
    uint64_t bit = leat_member_bit(member);
    uint64_t soundest = balance_soundest(log, bit | leat_member_bit(log->env->self));
    if (!(soundest & bit) || theirs.rank > own.rank ||
        (fitness_flags(log, member) & LEAT_FITNESS_DISK_TROUBLES))
        return false;
    if (fitness_is_delayed(log) &&
        leat_estimate_is_better(fitness_for_hosts(log, member, theirs.commit),
                                fitness_for_hosts(log, log->env->self, own.commit),
                                monitor_noise_us(log->peers)))
        return true;
    return fitness_relieves_host(log, member) || (soundest == bit && fitness_sends_slowly(log));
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
        if (balance_gains(log, member, own))
            better |= leat_member_bit(member);
    }
    return fitness_harmless(log, better);
}

/* FT9: a transfer needs the successor to have every byte, which a bad link may never achieve. So
 * the second attempt steps down, and the others elect a leader as if this node had died. */
static void balance_give_up(struct node_log *log, uint64_t better)
{
    static _Thread_local struct logger_rate rates[2];
    bool has_tried = log->leading.unfit_term == log->core.term;
    logger_limited(log->env->out, &rates[has_tried], log->env->now_ns, LEAT_LOG_WARNING,
                   "log %u: another node has a better disk or better links: %s", log->id,
                   has_tried ? "stepping down" : "transferring leadership");
    log->leading.unfit_term = log->core.term;
    heartbeat_catch_up(log);
    if (!has_tried) {
        balance_transfer(log, balance_target(log, better));
        return;
    }
    worker_wake(log);
    log_publish(log);
    log->leading.left_ns = log->env->now_ns;
    leat_core_step_down(&log->core, log->env->now_ns);
}

/* True: a better node is about to get the log. With balance_after 0, an operator places leaders. */
static bool balance_unfit(struct node_log *log)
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
    if (leat_has_lasted(&leading->unfit_ns, better != 0, now_ns, LEAT_WHILE_NS) &&
        !leat_memory_holds(&leading->failure, now_ns))
        balance_give_up(log, leading->better & best);
    log->peers->monitor.plans_remedy |= leading->unfit_ns != 0;
    return better != 0;
}

/* CM9: the others commit without this leader's disk, and its arena has filled. Where they cannot
 * commit, an election would only wait too (ADR 0102). */
static bool balance_disk_blocks(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct node_verdict *disk = &log->env->disk;
    uint64_t unwritten_bytes = core->memory_pos - core->durable_pos;
    if (disk->lacks_space && leat_storage_lacks_space(log->env->storage, log->index))
        return true;
    if (core->commit_d - core->durable_pos <= unwritten_bytes / 2 ||
        log->leading.full_pos != log->chain.position)
        return false;
    /* FT14: as a follower's, this host would be held to the disk's rate too. */
    if (fitness_serves_itself(log, log->env->self))
        return disk->flags & LEAT_FITNESS_DISK_STUCK;
    return disk->hangs || unwritten_bytes > log->arena.arena_bytes / 2;
}

/* One write has lasted as long as any remedy waits. It has also left time for the disk's rating,
 * and then for those of the links (FT21). */
static bool balance_disk_hangs(const struct node_log *log)
{
    const struct node_verdict *disk = &log->env->disk;
    uint64_t ratings_ns = monitor_tick_ns(log->peers) * 2 * LEAT_FITNESS_SAMPLES;
    return disk->hangs && disk->write_us >= larger(LEAT_WHILE_NS, ratings_ns) / 1000 &&
           disk->write_us / LEAT_FITNESS_TIMES > fitness_of(log, log->env->self).commit.least_us &&
           !fitness_serves_itself(log, log->env->self) && !fitness_is_in_outage(log);
}

/* Such a fault has lasted already, and cannot wait for the next survey. */
__attribute__((noinline)) void balance_for_disk(struct node_log *log)
{
    static _Thread_local struct logger_rate rate;
    const struct leat_core *core = &log->core;
    if (core->commit_d <= core->durable_pos || !leat_core_may_append(core))
        return;
    bool blocks = balance_disk_blocks(log);
    if (!blocks && !balance_disk_hangs(log))
        return;
    /* FT2: a disk that still writes is not exchanged for another trouble. */
    bool still_writes = !(log->env->disk.flags & FITNESS_CANNOT_WRITE);
    uint64_t ahead = 0;
    for (uint64_t left = balance_successors(log); left != 0;) {
        uint8_t member = leat_member_take(&left);
        if (core->peers[member].durable_pos > core->durable_pos &&
            !(still_writes && fitness_of(log, member).commit.is_troubled))
            ahead |= leat_member_bit(member);
    }
    if (!blocks)
        ahead = fitness_harmless(log, ahead);
    if (ahead == 0)
        return;
    logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_WARNING,
                   "log %u: this node's disk is %lu KiB behind: transferring leadership", log->id,
                   (unsigned long)((core->memory_pos - core->durable_pos) >> 10));
    balance_transfer(log, balance_target(log, balance_best(log, ahead)));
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

static void balance_spread(struct node_log *log, enum fitness_rank own)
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
        return;
    logs->walks.transfers_left--;
    logs->balanced_ns = log->env->now_ns;
    balance_transfer(log, target);
}

static void balance_drain(struct node_log *log)
{
    heartbeat_catch_up(log);
    uint64_t members = fitness_candidates(log) & leat_core_caught_up(&log->core);
    int target = balance_target(log, fitness_choose(log, members));
    if (target >= 0 && fitness_rank(log, (unsigned)target) != FITNESS_DRAINED)
        balance_transfer(log, target);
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
    if (logs->env->disk.hangs && !log->active) { /* no pass looks at a log that sleeps */
        heartbeat_catch_up(log);
        balance_for_disk(log);
    }
    if (!leat_core_may_append(&log->core))
        return true;
    enum fitness_rank own = fitness_rank(log, logs->env->self);
    if (own == FITNESS_DRAINED)
        balance_drain(log);
    else if (balance_unfit(log))
        log->leading.preferred_ns = 0;
    else
        balance_spread(log, own);
    return true;
}
