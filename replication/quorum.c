/* SPDX-License-Identifier: Apache-2.0
 *
 * All quorum arithmetic. The other files of the core collect sets of members, as bit masks by
 * member index, and ask here whether a set suffices. A quorum is a majority of the voters (Raft
 * section 5.2), and in a joint configuration also of the old voters (MB2).
 * Tests: tests/replication/.
 */
#include "replication/quorum.h"

#include "core_private.h"

_Static_assert(LEAT_NODES_MAX <= 64, "a set of members is a uint64_t");

unsigned leat_quorum_size(unsigned member_count)
{
    return member_count / 2u + 1u;
}

static unsigned half_majority(const struct leat_core_half *half)
{
    return leat_quorum_size(half->count);
}

static unsigned half_count(const struct leat_core_half *half, uint64_t members)
{
    unsigned count = 0;
    for (members &= half->mask; members != 0; members &= members - 1)
        count++;
    return count;
}

static bool half_is_met(const struct leat_core_half *half, uint64_t members)
{
    return half_count(half, members) >= half_majority(half);
}

bool quorum_is_unanimous(const struct leat_core *core, uint64_t members)
{
    return core->knows_members && (members & core->members) == core->members;
}

bool quorum_is_met(const struct leat_core *core, uint64_t members)
{
    if (members == core->whole &&
        members != UINT64_MAX) /* the usual case, in every poll of a leader */
        return true;
    return half_is_met(&core->voters, members) &&
           (core->old_voters.count == 0 || half_is_met(&core->old_voters, members));
}

bool leat_quorum_is_met(const struct leat_core *core, uint64_t members)
{
    return quorum_is_met(core, members);
}

/* Half of an even number of voters meets every majority, so that many intact ones suffice. */
static bool half_elects(const struct leat_core_half *half, uint64_t granted, uint64_t amnesiac,
                        bool by_amnesiacs)
{
    if (by_amnesiacs && half_is_met(half, amnesiac))
        return true;
    return half_is_met(half, granted) &&
           half_count(half, granted & ~amnesiac) >= (half->count + 1u) / 2;
}

bool quorum_elects(const struct leat_core *core, uint64_t granted, uint64_t amnesiac,
                   bool by_amnesiacs)
{
    return half_elects(&core->voters, granted, amnesiac, by_amnesiacs) &&
           (core->old_voters.count == 0 ||
            half_elects(&core->old_voters, granted, amnesiac, by_amnesiacs));
}

static uint64_t member_position(const struct leat_core *core, unsigned member, bool durable)
{
    if (member == core->config.self)
        return durable ? core->durable_pos : core->memory_pos;
    return durable ? core->peers[member].durable_pos : core->peers[member].memory_pos;
}

/* The position that a majority has reached: the majority-th largest. */
__attribute__((noinline)) static uint64_t
half_position(const struct leat_core *core, const struct leat_core_half *half, bool durable)
{
    uint64_t sorted[LEAT_MEMBERS_MAX] = {0};
    unsigned count = 0;
    for (uint64_t left = half->mask; left != 0;) {
        unsigned member = leat_member_take(&left);
        uint64_t value = core->peers[member].misnamed ? 0 : member_position(core, member, durable);
        unsigned at = count++;
        for (; at > 0 && sorted[at - 1] < value; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = value;
    }
    return sorted[half_majority(half) - 1];
}

__attribute__((always_inline)) inline uint64_t quorum_position(const struct leat_core *core,
                                                               bool durable)
{
    if (core->is_trio) { /* at each poll of each log: the middle one */
        uint64_t a = member_position(core, core->trio[0], durable);
        uint64_t b = member_position(core, core->trio[1], durable);
        uint64_t c = member_position(core, core->trio[2], durable);
        return max_u64(min_u64(a, b), min_u64(max_u64(a, b), c));
    }
    uint64_t position = half_position(core, &core->voters, durable);
    if (core->old_voters.count == 0)
        return position;
    return min_u64(position, half_position(core, &core->old_voters, durable));
}
