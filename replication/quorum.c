/* SPDX-License-Identifier: Apache-2.0
 *
 * All quorum arithmetic. The other files of the core collect sets of members, as bit masks by
 * member index, and ask here whether a set suffices. Every member votes, and any majority is a
 * quorum (Raft section 5.2). Tests: tests/replication/.
 */
#include "replication/quorum.h"

#include "core_private.h"

_Static_assert(LEAT_MEMBERS_MAX < 32, "a set of members is a uint32_t");

unsigned leat_quorum_size(unsigned member_count)
{
    return member_count / 2u + 1u;
}

static unsigned core_majority(const struct leat_core *core)
{
    return leat_quorum_size(core->config.member_count);
}

bool quorum_is_unanimous(const struct leat_core *core, uint32_t members)
{
    return members == member_bit(core->config.member_count) - 1;
}

bool quorum_is_met(const struct leat_core *core, uint32_t members)
{
    unsigned count = 0;
    if (quorum_is_unanimous(core, members)) /* the usual case, in every poll of a leader */
        return true;
    for (; members != 0; members &= members - 1)
        count++;
    return count >= core_majority(core);
}

static uint64_t member_position(const struct leat_core *core, unsigned member, bool durable)
{
    if (member == core->config.self)
        return durable ? core->durable_pos : core->memory_pos;
    return durable ? core->peers[member].durable_pos : core->peers[member].memory_pos;
}

/* The position that a majority has reached: the majority-th largest. */
uint64_t quorum_position(const struct leat_core *core, bool durable)
{
    uint64_t sorted[LEAT_MEMBERS_MAX] = {0};
    unsigned count = core->config.member_count;
    if (count == 3) { /* at each poll of each log: the middle one */
        uint64_t a = member_position(core, 0, durable), b = member_position(core, 1, durable);
        uint64_t c = member_position(core, 2, durable);
        return max_u64(min_u64(a, b), min_u64(max_u64(a, b), c));
    }
    for (unsigned i = 0; i < count; i++) {
        uint64_t value = member_position(core, i, durable);
        unsigned at = i;
        for (; at > 0 && sorted[at - 1] < value; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = value;
    }
    return sorted[core_majority(core) - 1];
}
