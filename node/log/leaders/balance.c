/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves leaders by the ranks of fitness.h. A drained or unfit node hands over all of its logs at
 * once. Other leaders go where the placement prefers them, one log a second. Worker's thread.
 * Tests: tests/system/changes/test_placement.py, tests/sim/test_sick.py.
 */
#include "base/compare.h"
#include "fitness.h"
#include "logs.h"

#define BALANCE_INTERVAL_NS 1000000000u
#define BALANCE_SHARE       128u /* one log in so many may change its leader in an interval */
#define UNFIT_TICKS         8u   /* of the monitor, in which the other nodes renew their ratings */
#define UNFIT_NS_MIN        UINT64_C(1000000000)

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

/* True if `holds` has been true at every visit for so long. */
static bool has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns)
{
    if (!holds || *since_ns == 0)
        *since_ns = holds ? now_ns : 0;
    return holds && now_ns - *since_ns >= wanted_ns;
}

/* FT9: a transfer needs the successor to have every byte, which a bad link may never achieve. So
 * the second attempt steps down, and the others elect a leader as if this node had died. */
static void balance_give_up(struct node_log *log, struct fitness_choice choice)
{
    static _Thread_local struct logger_rate rates[2];
    bool has_tried = log->leading.unfit_term == log->core.term;
    logger_limited(log->env->out, &rates[has_tried], log->env->now_ns, LEAT_LOG_WARNING,
                   "log %u: another node has a better disk or better links: %s", log->id,
                   has_tried ? "stepping down" : "transferring leadership");
    log->leading.unfit_term = log->core.term;
    if (!has_tried) {
        balance_transfer(log,
                         balance_target(log, choice.members & leat_core_caught_up(&log->core)));
        return;
    }
    worker_wake(log);
    log_publish(log);
    log->leading.left_ns = log->env->now_ns;
    leat_core_step_down(&log->core, log->env->now_ns);
}

/* Voters that hold what is committed. A bad link may have kept them from being heard just now. */
static uint64_t balance_successors(const struct node_log *log)
{
    uint64_t members = 0;
    for (uint64_t left = log->core.voters.mask & log->core.followers; left != 0;) {
        uint8_t member = leat_member_take(&left);
        const struct leat_core_peer *peer = &log->core.peers[member];
        if (leat_core_peer_counts(peer) && !peer->amnesiac && !peer->damaged &&
            peer->durable_pos + log->core.config.window_bytes >= log->core.commit_d)
            members |= leat_member_bit(member);
    }
    return members;
}

/* True: a fitter node is about to get the log. With balance_after 0, an operator places leaders. */
static bool balance_unfit(struct node_log *log, enum fitness_rank own)
{
    struct fitness_choice choice = {.rank = FITNESS_UNFIT};
    if (own == FITNESS_UNFIT && log->env->config->placement.balance_after_ns != 0)
        choice = fitness_choose(log, balance_successors(log));
    uint64_t wanted_ns = larger(UNFIT_TICKS * monitor_tick_ns(log->peers), UNFIT_NS_MIN);
    bool has_better = choice.rank < FITNESS_UNFIT;
    if (!has_better)
        log->leading.unfit_term = 0;
    if (has_lasted(&log->leading.unfit_ns, has_better, log->env->now_ns, wanted_ns))
        balance_give_up(log, choice);
    return has_better;
}

/* -1: the log stays. Equal trouble moves nothing, so an unfit node is no target. */
static int balance_wanted(struct node_log *log, enum fitness_rank own)
{
    struct fitness_choice choice = fitness_choose(log, leat_core_caught_up(&log->core));
    if (choice.rank > own || choice.rank >= FITNESS_UNFIT)
        return -1;
    int target = balance_target(log, choice.members);
    bool is_preferred =
        target >= 0 && peers_node_id(log->peers, (uint8_t)target) == log->group.placement.leader_id;
    if (target < 0 || (choice.rank == own && !is_preferred))
        return -1;
    return fitness_has_relapsed(log, (unsigned)target) ? -1 : target;
}

static void balance_spread(struct node_log *log, enum fitness_rank own)
{
    struct log_table *logs = log->table;
    bool is_placed =
        own == FITNESS_FIT && log->group.placement.leader_id == log->env->config->node_id;
    int target = -1;
    if (logs->walks.balances && !is_placed && !log->group.changes) {
        heartbeat_catch_up(log);
        target = balance_wanted(log, own);
    }
    if (!has_lasted(&log->leading.preferred_ns, target >= 0, log->env->now_ns,
                    log->env->config->placement.balance_after_ns) ||
        logs->walks.transfers_left == 0 || fitness_is_in_doubt(log, (unsigned)target))
        return;
    logs->walks.transfers_left--;
    logs->balanced_ns = log->env->now_ns;
    balance_transfer(log, target);
}

static void balance_drain(struct node_log *log)
{
    struct fitness_choice choice = fitness_choose(log, leat_core_caught_up(&log->core));
    if (choice.rank < FITNESS_DRAINED)
        balance_transfer(log, balance_target(log, choice.members));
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

bool balance_visit(struct log_table *logs, uint32_t index)
{
    struct node_log *log = logs->all[index];
    if (logs->env->draining || logs->reigns[index].term == 0)
        return false;
    if (!leat_core_may_append(&log->core))
        return true;
    enum fitness_rank own = fitness_of_leader(log);
    if (own >= FITNESS_UNFIT)
        heartbeat_catch_up(log);
    if (own == FITNESS_DRAINED)
        balance_drain(log);
    else if (!balance_unfit(log, own))
        balance_spread(log, own);
    return true;
}
