/* SPDX-License-Identifier: Apache-2.0
 *
 * Leaders go where the placement prefers them, one log a second. A drained node hands over all of
 * its logs at once. Worker's thread. Tests: tests/system/test_placement.py, tests/sim/.
 */
#include "logs.h"

#define BALANCE_INTERVAL_NS 1000000000u
#define BALANCE_SHARE       128u /* one log in so many may change its leader in an interval */

static bool node_is_drained(const struct peer_table *peers, uint32_t node_id)
{
    const struct leat_node_row *row = peers_row(peers, node_id);
    return row && (row->flags & LEAT_NODE_DRAINED);
}

/* The other voters that could take over now. */
static uint64_t balance_candidates(struct node_log *log)
{
    uint64_t candidates = 0;
    heartbeat_catch_up(log);
    for (uint64_t left =
             leat_core_caught_up(&log->core) & log->core.voters.mask & log->core.followers;
         left != 0;) {
        uint8_t member = leat_member_take(&left);
        const struct node_peer *peer = &log->peers->all[log->peers->of_member[member]];
        if (peers_is_live(log->peers, peer) && !node_is_drained(log->peers, peer->node_id) &&
            !peer->links[peers_worker_of(peer, log->id)].no_space)
            candidates |= leat_member_bit(member);
    }
    return candidates;
}

static void balance_transfer(struct node_log *log, int member)
{
    if (member < 0)
        return;
    log->leading.preferred_ns = 0;
    worker_wake(log);
    log_transfer(log, member);
}

static void balance_log(struct node_log *log, bool drained, uint32_t *transfers_left)
{
    struct log_table *logs = log->table;
    uint64_t now_ns = log->env->now_ns, after_ns = log->env->config->placement.balance_after_ns;
    uint64_t candidates = balance_candidates(log);
    int preferred = peers_member_of(log->peers, log->group.placement.leader_id);
    bool is_ready = preferred >= 0 && (candidates >> preferred & 1);
    if (drained) {
        balance_transfer(log, is_ready ? preferred : leat_core_best_voter(&log->core, candidates));
        return;
    }
    if (!is_ready || log->leading.preferred_ns == 0)
        log->leading.preferred_ns = is_ready ? now_ns : 0;
    if (!is_ready || now_ns - log->leading.preferred_ns < after_ns || *transfers_left == 0)
        return;
    (*transfers_left)--;
    logs->balanced_ns = now_ns;
    balance_transfer(log, preferred);
}

void balance_begin(struct log_table *logs)
{
    struct walk_table *walks = &logs->walks;
    walks->is_drained = node_is_drained(logs->peers, logs->env->config->node_id);
    walks->balances = logs->peers->directory.feature_level != 0 &&
                      (walks->is_drained || logs->env->config->placement.balance_after_ns != 0);
    walks->transfers_left = logs->env->now_ns - logs->balanced_ns < BALANCE_INTERVAL_NS
                                ? 0
                                : 1 + logs->count / BALANCE_SHARE;
}

bool balance_visit(struct log_table *logs, uint32_t index)
{
    struct walk_table *walks = &logs->walks;
    struct node_log *log = logs->all[index];
    if (!walks->balances || logs->env->draining || logs->reigns[index].term == 0)
        return false;
    if (!leat_core_may_append(&log->core))
        return true;
    if (walks->is_drained ||
        (log->group.placement.leader_id != logs->env->config->node_id && !log->group.changes))
        balance_log(log, walks->is_drained, &walks->transfers_left);
    else
        log->leading.preferred_ns = 0;
    return true;
}
