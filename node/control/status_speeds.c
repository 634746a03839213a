/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether a bad disk or link delays a log's commits, and which one does most. The commit is
 * estimated twice: as it is, and with the bad disks and links made as fast as the sound ones.
 * Distance is in both estimates, so it is never a cause. Control thread. Tests:
 * tests/node/test_view.c.
 */
#include "base/compare.h"
#include "replication/estimate.h"
#include "replication/fitness.h"
#include "status.h"

/* A voter's disk, or the route from the leader to it. */
struct part {
    uint32_t time_us;
    bool is_troubled; /* as in struct leat_estimate */
    bool is_bad;      /* leat health names it */
    bool is_steady;   /* `time_us` shows all that its fault costs */
};

struct voters {
    unsigned count;
    uint32_t node_ids[LEAT_MEMBERS_MAX];
    struct part disks[LEAT_MEMBERS_MAX], ways[LEAT_MEMBERS_MAX];
};

int status_speeds_place(const struct status_speeds *speeds, uint32_t node_id)
{
    for (unsigned place = 0; place < speeds->count; place++) {
        if (speeds->nodes[place].node_id == node_id)
            return (int)place;
    }
    return -1;
}

/* A rating outlasts the writes that caused it. */
bool status_speed_is_steady(const struct status_speed *speed)
{
    return speed->is_slow && speed->write_us >= VERDICT_SLOW_MIN_NS / 1000;
}

struct status_way status_speeds_way(const struct status_speeds *speeds, unsigned one,
                                    unsigned other)
{
    struct status_way there = speeds->ways[one][other], back = speeds->ways[other][one];
    return (struct status_way){(uint32_t)larger(there.round_trip_us, back.round_trip_us),
                               there.troubles | back.troubles,
                               there.is_troubled || back.is_troubled};
}

/* A voter that is down or cannot write has no part in a commit. */
static void voter_add(struct voters *voters, const struct status_speeds *speeds, unsigned leader,
                      uint32_t node_id)
{
    int place = status_speeds_place(speeds, node_id);
    unsigned at = voters->count++;
    voters->node_ids[at] = node_id;
    voters->disks[at] = voters->ways[at] =
        (struct part){.time_us = LEAT_ESTIMATE_NEVER, .is_troubled = true};
    if (place < 0 || !speeds->nodes[place].can_write)
        return;
    const struct status_speed *disk = &speeds->nodes[place];
    struct status_way way = status_speeds_way(speeds, leader, (unsigned)place);
    unsigned faults = way.troubles & (LEAT_TROUBLE_NAMED | LEAT_TROUBLE_WARNED);
    voters->disks[at] =
        (struct part){disk->write_us, disk->is_slow, disk->is_slow, status_speed_is_steady(disk)};
    voters->ways[at] =
        (struct part){way.round_trip_us, way.is_troubled, faults != 0, faults == LEAT_TROUBLE_LATE};
}

/* A repaired part would be like the slowest sound one that is faster. */
static struct leat_estimate part_estimate(const struct part *parts, unsigned count, unsigned at,
                                          bool is_repaired)
{
    if (!is_repaired || !parts[at].is_bad)
        return (struct leat_estimate){parts[at].time_us, parts[at].time_us, parts[at].is_troubled};
    uint32_t time_us = 0;
    for (unsigned i = 0; i < count; i++) {
        if (!parts[i].is_bad && parts[i].time_us < parts[at].time_us && parts[i].time_us > time_us)
            time_us = parts[i].time_us;
    }
    return (struct leat_estimate){time_us, time_us, false};
}

static struct leat_estimate commit_estimate(const struct voters *voters, bool is_repaired)
{
    struct leat_estimate votes[LEAT_MEMBERS_MAX];
    for (unsigned i = 0; i < voters->count; i++)
        votes[i] = leat_estimate_add(part_estimate(voters->ways, voters->count, i, is_repaired),
                                     part_estimate(voters->disks, voters->count, i, is_repaired));
    return leat_estimate_commit(votes, voters->count);
}

/* The longest bad part that a commit waits for. If it waits for none, because a more distant voter
 * answers first, then the shortest. */
static bool cause_is_larger(uint32_t time_us, uint32_t other_us, uint32_t commit_us)
{
    if ((time_us <= commit_us) != (other_us <= commit_us))
        return time_us <= commit_us;
    return time_us <= commit_us ? time_us > other_us : time_us < other_us;
}

bool status_speeds_find_delay(const struct status_speeds *speeds, uint32_t leader_id,
                              const uint32_t *voter_ids, unsigned count, struct status_delay *ret)
{
    struct voters voters = {.count = 0};
    int leader = speeds->has_faults ? status_speeds_place(speeds, leader_id) : -1;
    if (leader < 0 || count > LEAT_MEMBERS_MAX)
        return false;
    for (unsigned i = 0; i < count; i++)
        voter_add(&voters, speeds, (unsigned)leader, voter_ids[i]);
    struct leat_estimate commit = commit_estimate(&voters, false);
    if (leat_estimate_is_never(commit) ||
        !leat_estimate_is_better(commit_estimate(&voters, true), commit, speeds->noise_us))
        return false;
    const struct part *cause = NULL;
    for (unsigned i = 0; i < 2 * count; i++) {
        bool is_disk = i < count;
        const struct part *part = &(is_disk ? voters.disks : voters.ways)[i % count];
        if (!part->is_bad ||
            (cause && !cause_is_larger(part->time_us, cause->time_us, commit.least_us)))
            continue;
        cause = part;
        *ret = (struct status_delay){commit.least_us, voters.node_ids[i % count], is_disk,
                                     part->is_steady};
    }
    return cause != NULL;
}
