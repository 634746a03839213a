/* SPDX-License-Identifier: Apache-2.0
 *
 * One measure of who should lead a log (docs/internals/fitness.md): the operator's ranks, and the
 * estimate of a commit under each voter. Handovers, the balancer and elections all use it.
 * Worker's thread. Tests: tests/sim/test_sick.py, tests/sim/test_cures.py.
 */
#include "fitness.h"

#include "base/compare.h"
#include "logs.h"
#include "replication/quorum.h"

#define DEFERRED_TIMEOUTS 4u
#define SOUND_WRITE_US    (LEAT_TICK_NS_MIN / 1000) /* no shorter write makes a disk slow */

/* ---- estimates ---- */

uint32_t fitness_flags(const struct node_log *log, unsigned member)
{
    if (member == log->env->self)
        return log->env->disk.flags;
    const struct node_link *link = log_link(log, member);
    return link->fitness_flags | (link->no_space ? LEAT_FITNESS_DISK_FULL : 0u);
}

static struct leat_estimate write_of(const struct node_log *log, unsigned member)
{
    uint32_t write_us =
        member == log->env->self ? log->env->disk.write_us : log_link(log, member)->write_us;
    return (struct leat_estimate){write_us, write_us,
                                  fitness_flags(log, member) & LEAT_FITNESS_DISK_TROUBLES};
}

/* The shortest figure among the voters' sound disks, or 0 if none has written lately. */
static uint32_t usual_write_us(const struct node_log *log)
{
    uint32_t usual_us = 0;
    for (uint64_t left = log->core.voters.mask; left != 0;) {
        unsigned voter = leat_member_take(&left);
        if (log->peers->node_ids[voter] == 0)
            continue;
        struct leat_estimate write = write_of(log, voter);
        if (!write.is_troubled && write.least_us != 0 &&
            (usual_us == 0 || write.least_us < usual_us))
            usual_us = write.least_us;
    }
    return usual_us;
}

/* Sound disks count as equal. The figure of an idle one is a single write, so the writes of each
 * election could otherwise cause the next handover. */
static struct leat_estimate write_levelled(struct leat_estimate write, uint32_t usual_us)
{
    if (write.is_troubled ||
        write.least_us > larger(SOUND_WRITE_US, (uint64_t)usual_us * LEAT_FITNESS_TIMES))
        return write;
    uint32_t write_us = (uint32_t)least(usual_us, larger(write.least_us, SOUND_WRITE_US));
    return (struct leat_estimate){write_us, write_us, false};
}

enum fitness_rank fitness_rank(const struct node_log *log, unsigned member)
{
    const struct leat_node_row *row = peers_row(log->peers, log->peers->node_ids[member]);
    if (row && (row->flags & LEAT_NODE_DRAINED))
        return FITNESS_DRAINED;
    return log->peers->directory.has_preferred_racks && !leat_node_is_preferred(row)
               ? FITNESS_REMOTE
               : FITNESS_PREFERRED;
}

/* FT18: another voter's way has the upper bound and the trouble that either end tells. */
static struct leat_estimate way_of(const struct node_log *log, unsigned member, unsigned voter)
{
    struct leat_estimate way = monitor_way(log->peers, member, voter);
    return member == log->env->self
               ? way
               : leat_estimate_worse(way, monitor_told_way(log->peers, voter, member));
}

/* A commit need not wait for its leader's disk. A bad one is a trouble all the same, because the
 * leader's arena fills. FT2: a disk that has not written lately is no proof of a better one. */
static struct fitness fitness_without(const struct node_log *log, unsigned member, unsigned absent)
{
    struct leat_estimate votes[LEAT_MEMBERS_MAX];
    unsigned count = 0, proven = 0;
    const uint32_t usual_us = usual_write_us(log);
    for (uint64_t left = log->core.voters.mask; left != 0; count++) {
        unsigned voter = leat_member_take(&left);
        if (voter == absent || log->peers->node_ids[voter] == 0) {
            votes[count] = LEAT_NO_WAY;
            continue;
        }
        struct leat_estimate write = write_of(log, voter);
        votes[count] =
            leat_estimate_add(way_of(log, member, voter), write_levelled(write, usual_us));
        proven += !write.is_troubled && write.least_us != 0;
    }
    struct fitness fitness = {fitness_rank(log, member), leat_estimate_commit(votes, count)};
    if (write_of(log, member).is_troubled && proven >= leat_quorum_size(count) &&
        !fitness_serves_itself(log, member))
        fitness.commit.is_troubled = true;
    /* A successor must write, also if its disk has no bad rating. Equal disks scatter. */
    uint32_t write_us = member != log->env->self ? write_of(log, member).most_us : 0;
    fitness.commit = leat_estimate_worse(
        fitness.commit, (struct leat_estimate){write_us / LEAT_FITNESS_TIMES, write_us, false});
    return fitness;
}

struct fitness fitness_of(const struct node_log *log, unsigned member)
{
    return fitness_without(log, member, LEAT_CORE_NOBODY);
}

/* Distance alone never takes a log out of the preferred racks. */
bool fitness_is_better(const struct node_log *log, struct fitness other, struct fitness present)
{
    uint32_t noise_us = monitor_noise_us(log->peers);
    if (other.rank == present.rank)
        return leat_estimate_is_better(other.commit, present.commit, noise_us);
    if (other.rank == FITNESS_DRAINED || present.rank == FITNESS_DRAINED)
        return present.rank == FITNESS_DRAINED;
    struct leat_estimate preferred =
        other.rank == FITNESS_PREFERRED ? other.commit : present.commit;
    struct leat_estimate remote = other.rank == FITNESS_REMOTE ? other.commit : present.commit;
    bool remote_wins =
        preferred.is_troubled && leat_estimate_is_better(remote, preferred, noise_us);
    return remote_wins == (other.rank == FITNESS_REMOTE);
}

/* A host that this leader no longer reaches does not count. Nor does its own while its disk hangs,
 * or that host's short way would keep the log here against the others. */
struct leat_estimate fitness_for_hosts(const struct node_log *log, unsigned member,
                                       struct leat_estimate commit)
{
    uint64_t least_us = 0, most_us = 0, count = 0;
    uint64_t left = fitness_hosts(log);
    if (log->env->disk.hangs && !fitness_serves_itself(log, log->env->self))
        left &= ~leat_member_bit(log->env->self);
    while (left != 0) {
        unsigned host = leat_member_take(&left);
        if (log->peers->node_ids[host] == 0 ||
            leat_estimate_is_never(monitor_way(log->peers, log->env->self, host)))
            continue;
        struct leat_estimate way = monitor_way(log->peers, member, host);
        least_us += way.least_us;
        most_us += way.most_us;
        count++;
    }
    const struct leat_estimate mean = {.least_us = (uint32_t)(least_us / larger(count, 1)),
                                       .most_us = (uint32_t)(most_us / larger(count, 1))};
    return leat_estimate_add(mean, commit);
}

/* Each end chooses its own route, and measures only what it sends on a detour. */
static struct leat_estimate way_between(const struct node_log *log, unsigned member, unsigned host)
{
    struct leat_estimate way = monitor_way(log->peers, member, host);
    way.is_troubled |= monitor_way(log->peers, host, member).is_troubled;
    return way;
}

uint64_t fitness_troubled_ways(const struct node_log *log, unsigned member, uint64_t among)
{
    uint64_t troubled = 0;
    while (among != 0) {
        unsigned other = leat_member_take(&among);
        if (log->peers->node_ids[other] != 0 && way_between(log, member, other).is_troubled &&
            !leat_estimate_is_never(monitor_way(log->peers, log->env->self, other)))
            troubled |= leat_member_bit(other);
    }
    return troubled;
}

unsigned fitness_troubled_count(const struct node_log *log, unsigned member)
{
    return (unsigned)__builtin_popcountll(
        fitness_troubled_ways(log, member, log->core.voters.mask));
}

/* FT2: what a trouble costs shows only under load, so no troubled successor is harmless. FT21: nor
 * is one that may be the sick end of a link, beside this leader's own trouble. */
uint64_t fitness_harmless(const struct node_log *log, uint64_t among)
{
    unsigned self = log->env->self;
    struct leat_estimate own = fitness_for_hosts(log, self, fitness_of(log, self).commit);
    own.most_us = own.least_us; /* a troubled leader's upper bound would excuse any successor */
    for (uint64_t left = among; left != 0;) {
        unsigned member = leat_member_take(&left);
        struct leat_estimate other = fitness_for_hosts(log, member, fitness_of(log, member).commit);
        bool may_be_sick = own.is_troubled && fitness_troubled_count(log, member) >=
                                                  larger(fitness_troubled_count(log, self), 1);
        if (other.is_troubled || may_be_sick ||
            !leat_estimate_is_as_good(other, own, monitor_noise_us(log->peers)))
            among &= ~leat_member_bit(member);
    }
    return among;
}

bool fitness_is_suspect(const struct node_log *log, unsigned member)
{
    const struct monitor_report *report =
        monitor_report_of(log->peers, &log->peers->all[log->peers->of_member[member]]);
    for (uint64_t left = log->core.voters.mask | fitness_hosts(log); report && left != 0;) {
        if (report->routes[leat_member_take(&left)].both & LEAT_TROUBLE_SUSPECT)
            return true;
    }
    return false;
}

/* A relay comes first: it costs less, and shows whether the host's other links have the fault. */
bool fitness_relieves_host(const struct node_log *log, unsigned member)
{
    uint64_t present = fitness_troubled_ways(log, log->env->self, fitness_hosts(log));
    uint64_t other = fitness_troubled_ways(log, member, fitness_hosts(log));
    for (uint64_t left = other & ~present ? 0 : present & ~other; left != 0;) {
        unsigned host = leat_member_take(&left);
        const struct monitor_peer *monitor = &log->peers->all[log->peers->of_member[host]].monitor;
        if (monitor->rerouted_ns == 0 &&
            leat_estimate_is_better(way_between(log, member, host),
                                    way_between(log, log->env->self, host),
                                    monitor_noise_us(log->peers)))
            return true;
    }
    return false;
}

bool fitness_sends_slowly(const struct node_log *log)
{
    for (uint64_t left = fitness_candidates(log); left != 0;) {
        const struct node_peer *peer =
            &log->peers->all[log->peers->of_member[leat_member_take(&left)]];
        const struct monitor_report *report = monitor_report_of(log->peers, peer);
        if (!report || !(report->routes[log->env->self].inbound & LEAT_TROUBLE_SLOW))
            return false;
        /* A leader sends each byte twice, and a follower receives it once. */
        if (report->link.least_us != 0 &&
            peer->monitor.measured.least_us / 2 > report->link.least_us)
            return false;
    }
    return true;
}

bool fitness_is_delayed(const struct node_log *log)
{
    for (uint64_t left = fitness_candidates(log); left != 0;) {
        const struct monitor_peer *monitor =
            &log->peers->all[log->peers->of_member[leat_member_take(&left)]].monitor;
        const struct leat_estimate usual = {.most_us = monitor->meter.usual_us};
        if (monitor->link.is_troubled ||
            !leat_estimate_is_better(usual, monitor->link, monitor_noise_us(log->peers)))
            return false;
    }
    return true;
}

bool fitness_is_in_outage(const struct node_log *log)
{
    for (uint64_t left = fitness_candidates(log); left != 0;) {
        if (monitor_is_outage(
                &log->peers->all[log->peers->of_member[leat_member_take(&left)]].monitor,
                log->env->now_ns))
            return true;
    }
    return false;
}

/* ---- successors ---- */

uint64_t fitness_writers(const struct node_log *log, uint64_t among)
{
    uint64_t members = 0;
    for (uint64_t left = among & log->core.followers; left != 0;) {
        uint8_t member = leat_member_take(&left);
        if (peers_is_live(log->peers, &log->peers->all[log->peers->of_member[member]]) &&
            !(fitness_flags(log, member) & FITNESS_CANNOT_WRITE))
            members |= leat_member_bit(member);
    }
    return members;
}

uint64_t fitness_candidates(const struct node_log *log)
{
    return fitness_writers(log, log->core.voters.mask);
}

uint64_t fitness_choose(const struct node_log *log, uint64_t among)
{
    struct fitness all[LEAT_MEMBERS_MAX];
    uint8_t members[LEAT_MEMBERS_MAX];
    unsigned count = 0;
    uint64_t chosen = among & log->core.voters.mask, beaten = 0;
    for (uint64_t left = chosen; left != 0; count++) {
        members[count] = leat_member_take(&left);
        all[count] = fitness_of(log, members[count]);
    }
    for (unsigned i = 0; i < count * count; i++) {
        if (fitness_is_better(log, all[i / count], all[i % count]))
            beaten |= leat_member_bit(members[i % count]);
    }
    return beaten == chosen ? chosen : chosen & ~beaten; /* three can beat each other in a circle */
}

int log_best_follower(const struct node_log *log)
{
    int best = leat_core_best_voter(&log->core, fitness_choose(log, fitness_candidates(log)));
    return best >= 0 ? best : leat_core_best_voter(&log->core, UINT64_MAX);
}

/* ---- elections ---- */

/* The silent leader's times are from before its fault. Its links still tell at which end another
 * link's trouble lies. */
static struct fitness fitness_as_successor(const struct node_log *log, unsigned member)
{
    struct fitness fitness = fitness_without(log, member, log->core.leader);
    fitness.commit.is_troubled = fitness_of(log, member).commit.is_troubled;
    return fitness;
}

/* FT8. The delay is bounded, because this replica may be the only one that can win. It includes
 * the time in which the better voter can be elected. */
static void fitness_defer_campaign(struct node_log *log)
{
    struct leat_core *core = &log->core;
    const struct leat_config *config = log->env->config;
    uint64_t now_ns = log->env->now_ns,
             led_ns = larger(core->leader_heard_ns, log->leading.left_ns);
    LEAT_ASSERT(core->role == LEAT_FOLLOWER);
    if (!core->is_voter || led_ns == 0 ||
        (log->peers->monitor.is_sound && fitness_rank(log, log->env->self) == FITNESS_PREFERRED))
        return;
    uint64_t others = fitness_candidates(log);
    if (core->leader != LEAT_CORE_NOBODY)
        others &= ~leat_member_bit(core->leader);
    struct fitness own = fitness_as_successor(log, log->env->self);
    bool defers = false, has_left = log->leading.left_ns > core->leader_heard_ns;
    while (others != 0 && !defers) {
        unsigned member = leat_member_take(&others);
        uint64_t way_ns = monitor_wait_ns(leat_estimate_add(
            monitor_way(log->peers, log->env->self, member), write_of(log, member)));
        defers = now_ns - led_ns <
                     DEFERRED_TIMEOUTS * (config->election_max_ns + way_ns) + config->patience_ns &&
                 (has_left || fitness_is_better(log, fitness_as_successor(log, member), own));
    }
    if (!defers)
        return;
    leat_core_excuse(core, now_ns, now_ns - core->election_deadline_ns + config->election_min_ns);
    leat_core_miss_leader(core);
}

/* EL5. An answer to an earlier attempt does not count, so a distant voter's would never do. */
static void fitness_await_answers(struct node_log *log)
{
    struct leat_core *core = &log->core;
    uint64_t now_ns = log->env->now_ns, until_ns = 0;
    for (uint64_t left = fitness_candidates(log); left != 0;) {
        unsigned member = leat_member_take(&left);
        uint64_t way_ns = monitor_wait_ns(monitor_way(log->peers, log->env->self, member));
        if (!core->peers[member].vote_answered)
            until_ns = larger(until_ns, core->candidacy_ns + 2 * way_ns);
    }
    if (until_ns > now_ns)
        leat_core_excuse(core, now_ns, until_ns - core->election_deadline_ns);
}

__attribute__((noinline)) void fitness_review_timeout(struct node_log *log)
{
    if (log->core.role == LEAT_FOLLOWER)
        fitness_defer_campaign(log);
    else
        fitness_await_answers(log);
}
