/* SPDX-License-Identifier: Apache-2.0
 *
 * See estimate.h.
 */
#include "replication/estimate.h"

#include "core_private.h"
#include "replication/quorum.h"

#define MARGIN_PARTS 8u /* a time is clearly longer if it exceeds another by one of so many */
#define RELAPSES_MAX 4u

static uint32_t time_add(uint32_t first_us, uint32_t second_us)
{
    if (first_us == LEAT_ESTIMATE_NEVER || second_us == LEAT_ESTIMATE_NEVER)
        return LEAT_ESTIMATE_NEVER;
    return (uint32_t)min_u64((uint64_t)first_us + second_us, LEAT_ESTIMATE_UNKNOWN);
}

struct leat_estimate leat_estimate_add(struct leat_estimate first, struct leat_estimate second)
{
    return (struct leat_estimate){time_add(first.least_us, second.least_us),
                                  time_add(first.most_us, second.most_us),
                                  first.is_troubled || second.is_troubled};
}

struct leat_estimate leat_estimate_worse(struct leat_estimate one, struct leat_estimate other)
{
    return (struct leat_estimate){(uint32_t)max_u64(one.least_us, other.least_us),
                                  (uint32_t)max_u64(one.most_us, other.most_us),
                                  one.is_troubled || other.is_troubled};
}

static void sorted_insert(uint32_t *sorted, unsigned count, uint32_t value)
{
    for (; count > 0 && sorted[count - 1] > value; count--)
        sorted[count] = sorted[count - 1];
    sorted[count] = value;
}

struct leat_estimate leat_estimate_commit(const struct leat_estimate *votes, unsigned count)
{
    uint32_t least_us[LEAT_MEMBERS_MAX], most_us[LEAT_MEMBERS_MAX];
    unsigned majority = leat_quorum_size(count), sound = 0;
    LEAT_ASSERT(count <= LEAT_MEMBERS_MAX);
    if (count == 0)
        return LEAT_NO_WAY;
    for (unsigned i = 0; i < count; i++) {
        sorted_insert(least_us, i, votes[i].least_us);
        sorted_insert(most_us, i, votes[i].most_us);
        sound += !votes[i].is_troubled;
    }
    return (struct leat_estimate){least_us[majority - 1], most_us[majority - 1], sound < majority};
}

static uint64_t margin_us(uint32_t time_us, uint32_t noise_us)
{
    return (uint64_t)time_us / MARGIN_PARTS + noise_us;
}

/* Speed is judged by the bounds that speak against a change. A trouble has been judged already,
 * so there it is enough to compare like with like. */
bool leat_estimate_is_better(struct leat_estimate other, struct leat_estimate present,
                             uint32_t noise_us)
{
    if (leat_estimate_is_never(other) || leat_estimate_is_never(present))
        return !leat_estimate_is_never(other);
    if (other.is_troubled && !present.is_troubled)
        return false;
    if (other.most_us + margin_us(other.most_us, noise_us) < present.least_us)
        return true;
    return present.is_troubled && !other.is_troubled &&
           other.least_us <= present.least_us + margin_us(present.least_us, noise_us);
}

bool leat_estimate_is_as_good(struct leat_estimate other, struct leat_estimate present,
                              uint32_t noise_us)
{
    return other.least_us <= present.most_us + margin_us(present.most_us, noise_us) / 2;
}

bool leat_has_lasted(uint64_t *since_ns, bool holds, uint64_t now_ns, uint64_t wanted_ns)
{
    if (!holds || *since_ns == 0)
        *since_ns = holds ? now_ns : 0;
    return holds && now_ns - *since_ns >= wanted_ns;
}

/* A fault that returns while it is remembered is still the same one. */
void leat_memory_note(struct leat_memory *memory, uint64_t now_ns, uint64_t span_ns)
{
    LEAT_ASSERT(memory->relapses <= RELAPSES_MAX);
    if (!leat_memory_holds(memory, now_ns)) {
        bool is_soon = memory->until_ns != 0 && now_ns - memory->until_ns < span_ns << RELAPSES_MAX;
        memory->relapses = is_soon ? (uint8_t)min_u64(memory->relapses + 1u, RELAPSES_MAX) : 0;
    }
    memory->until_ns = now_ns + (span_ns << memory->relapses);
}
