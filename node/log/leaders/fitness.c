/* SPDX-License-Identifier: Apache-2.0
 *
 * One measure of who should lead a log (docs/internals/fitness.md). Handovers, the balancer and
 * elections all use it. Worker's thread. Tests: tests/sim/test_sick.py.
 */
#include "fitness.h"

#include "base/compare.h"
#include "logs.h"
#include "replication/quorum.h"

#define DISK_CANNOT_WRITE (LEAT_FITNESS_DISK_FULL | LEAT_FITNESS_DISK_STUCK)
#define DEFERRED_TIMEOUTS 4u

/* ---- ranks ---- */

static enum fitness_rank rank_of(const struct node_log *log, uint32_t node_id, bool has_bad_disk,
                                 uint64_t bad_links)
{
    const struct leat_node_row *row = peers_row(log->peers, node_id);
    const struct leat_core_half *voters = &log->core.voters;
    unsigned reached = (unsigned)__builtin_popcountll(voters->mask & ~bad_links);
    if (row && (row->flags & LEAT_NODE_DRAINED))
        return FITNESS_DRAINED;
    if (has_bad_disk || (bad_links != 0 && reached < leat_quorum_size(voters->count)))
        return FITNESS_UNFIT;
    return log->peers->directory.has_preferred_racks && !leat_node_is_preferred(row)
               ? FITNESS_REMOTE
               : FITNESS_FIT;
}

static uint32_t flags_of(const struct node_log *log, unsigned member)
{
    const struct node_link *link = log_link(log, member);
    return link->fitness_flags | (link->no_space ? LEAT_FITNESS_DISK_FULL : 0u);
}

/* A peer of an older release reports nothing, and is taken to be fit. */
static enum fitness_rank rank_of_peer(const struct node_log *log, unsigned member)
{
    const struct node_peer *peer = &log->peers->all[log->peers->of_member[member]];
    const struct monitor_report *report = monitor_report_of(log->peers, peer);
    bool is_unknown = report ? (report->figures.flags & LEAT_FITNESS_INCOMPLETE) != 0
                             : peer->wire_version >= LEAT_WIRE_VERSION_FITNESS;
    uint64_t bad_links = is_unknown ? UINT64_MAX : report ? report->avoided : 0;
    return rank_of(log, peer->node_id, flags_of(log, member) & LEAT_FITNESS_DISK_TROUBLES,
                   bad_links);
}

/* FT3: a leader is accused only by what its newest samples confirm. Whether its disk is full or
 * stuck alone, slow_disk.c finds out. */
enum fitness_rank fitness_of_leader(const struct node_log *log)
{
    const struct node_monitor *monitor = &log->peers->monitor;
    return rank_of(log, log->env->config->node_id,
                   monitor->slow_disk.is_bad && monitor->slow_disk.against == 0,
                   monitor->confirmed);
}

bool fitness_has_relapsed(const struct node_log *log, unsigned member)
{
    return flags_of(log, member) & LEAT_FITNESS_RELAPSED;
}

bool fitness_is_in_doubt(const struct node_log *log, unsigned member)
{
    return flags_of(log, member) & LEAT_FITNESS_TESTING;
}

/* ---- successors ---- */

struct fitness_choice fitness_choose(const struct node_log *log, uint64_t among)
{
    struct fitness_choice choice = {.rank = FITNESS_DRAINED};
    for (uint64_t left = among & log->core.voters.mask & log->core.followers; left != 0;) {
        uint8_t member = leat_member_take(&left);
        enum fitness_rank rank = rank_of_peer(log, member);
        if (rank > choice.rank || (flags_of(log, member) & DISK_CANNOT_WRITE) ||
            !peers_is_live(log->peers, &log->peers->all[log->peers->of_member[member]]))
            continue;
        choice.members = (rank == choice.rank ? choice.members : 0) | leat_member_bit(member);
        choice.rank = rank;
    }
    return choice;
}

int log_best_follower(const struct node_log *log)
{
    int best = leat_core_best_voter(&log->core, fitness_choose(log, UINT64_MAX).members);
    return best >= 0 ? best : leat_core_best_voter(&log->core, UINT64_MAX);
}

/* ---- elections ---- */

/* FT8. The delay is bounded, because this replica may be the only one that can win. */
__attribute__((noinline)) void fitness_defer_campaign(struct node_log *log)
{
    struct leat_core *core = &log->core;
    const struct node_monitor *monitor = &log->peers->monitor;
    const struct leat_config *config = log->env->config;
    uint64_t now_ns = log->env->now_ns,
             led_ns = larger(core->leader_heard_ns, log->leading.left_ns);
    enum fitness_rank own = rank_of(
        log, config->node_id, monitor->own.flags & LEAT_FITNESS_DISK_TROUBLES, monitor->avoided);
    if (own == FITNESS_FIT || core->role != LEAT_FOLLOWER || !core->is_voter || led_ns == 0 ||
        now_ns - led_ns >= DEFERRED_TIMEOUTS * config->election_max_ns + config->patience_ns)
        return;
    uint64_t others =
        core->leader == LEAT_CORE_NOBODY ? UINT64_MAX : ~leat_member_bit(core->leader);
    if (fitness_choose(log, others).rank >= own)
        return;
    leat_core_excuse(core, now_ns, now_ns - core->election_deadline_ns + config->election_min_ns);
    leat_core_miss_leader(core);
}
