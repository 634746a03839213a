/* SPDX-License-Identifier: Apache-2.0
 *
 * See fitness.h.
 */
#include "replication/fitness.h"

#include "core_private.h"

#define TRAIN_FIRST_BYTES (4u << 10) /* the link may be very slow */

/* FT3. A rating that may not change yet waits one sample before it. */
static void rating_take(struct leat_rating *rating, bool contradicts, bool may_change)
{
    LEAT_ASSERT(rating->against < LEAT_FITNESS_SAMPLES);
    if (!contradicts)
        rating->against = 0;
    else if (rating->against + 1u < LEAT_FITNESS_SAMPLES)
        rating->against++;
    else if (may_change)
        *rating = (struct leat_rating){.is_bad = !rating->is_bad};
}

static uint64_t threshold_of(uint32_t floor, uint32_t reference)
{
    return max_u64(floor, (uint64_t)LEAT_FITNESS_TIMES * reference);
}

void leat_rating_compare(struct leat_rating *rating, uint32_t sample, uint32_t floor,
                         struct leat_reference reference)
{
    uint64_t threshold = threshold_of(floor, reference.value);
    if (rating->is_bad)
        rating_take(rating, sample < threshold / 2, true);
    else
        rating_take(rating, reference.value != 0 && sample >= threshold,
                    reference.fresh != 0 && sample >= threshold_of(floor, reference.fresh));
}

/* ---- trains ---- */

uint32_t leat_train_ask(struct leat_link_health *health, uint64_t now_ns)
{
    if (health->train.asked_ns != 0) /* the last one was lost, perhaps for its size */
        health->train_bytes = 0;
    health->train = (struct leat_train){.asked_ns = now_ns};
    return health->train_bytes != 0 ? health->train_bytes : TRAIN_FIRST_BYTES;
}

/* FT1: only a gap in which the receiver waited is the link's. */
void leat_train_arrive(struct leat_train *train, uint64_t now_ns, uint32_t bytes,
                       uint64_t backlog_ns)
{
    if (train->count > 0 && backlog_ns < train->last_ns) {
        train->gaps_ns += now_ns - train->last_ns;
        train->longest_gap_ns = max_u64(train->longest_gap_ns, now_ns - train->last_ns);
    }
    train->last_ns = now_ns;
    train->datagram_bytes = bytes;
    train->count++;
}

static uint32_t unit_ns(uint64_t elapsed_ns, uint64_t bytes)
{
    return (uint32_t)min_u64(min_u64(elapsed_ns, UINT32_MAX) * LEAT_TRAIN_UNIT_BYTES / bytes,
                             UINT32_MAX);
}

/* FT1: the gaps are a lower bound of the link's time, without their longest, which may be a stall,
 * and without the sender's own time. The time since the request is an upper bound. The first
 * accuses, and the second is a reference.
 */
static void train_time(struct leat_link_health *health, uint64_t now_ns, uint64_t sending_ns,
                       const struct leat_train_limits *limits)
{
    const struct leat_train *train = &health->train;
    uint64_t waited_ns = now_ns - train->asked_ns, size = train->datagram_bytes;
    uint64_t gaps_ns = train->gaps_ns - train->longest_gap_ns;
    health->least_ns = unit_ns(gaps_ns - min_u64(gaps_ns, sending_ns), (train->count - 2) * size);
    health->most_ns = (uint32_t)max_u64(
        unit_ns(waited_ns - min_u64(waited_ns, limits->min_rtt_ns), train->count * size),
        max_u64(health->least_ns, 1));
    if (health->best_ns == 0 || health->most_ns < health->best_ns)
        health->best_ns = health->most_ns;
    health->measured_ns = now_ns;
    leat_rating_compare(&health->slow, health->least_ns, limits->floor_ns, limits->reference);
    if (health->slow.is_bad && health->slow.against == 0)
        health->was_faster = health->best_ns <= health->least_ns / LEAT_FITNESS_TIMES;
    uint64_t fits = limits->budget_ns * LEAT_TRAIN_UNIT_BYTES / max_u64(health->least_ns, 1);
    health->train_bytes =
        (uint32_t)max_u64(min_u64(fits, min_u64(2 * size * train->count, LEAT_TRAIN_BYTES_MAX)), 1);
}

/* A train's last message is short. If it comes alone, the path loses long datagrams. */
void leat_train_end(struct leat_link_health *health, uint64_t now_ns, uint64_t sending_ns,
                    const struct leat_train_limits *limits)
{
    struct leat_train *train = &health->train;
    LEAT_ASSERT(train->asked_ns != 0 && train->asked_ns <= now_ns);
    bool is_small = train->count == 0 || train->datagram_bytes < health->datagram_bytes;
    health->datagram_bytes = (uint32_t)max_u64(health->datagram_bytes, train->datagram_bytes);
    rating_take(&health->small_mtu, is_small != health->small_mtu.is_bad, true);
    if (train->count >= LEAT_TRAIN_DATAGRAMS_MIN - 1)
        train_time(health, now_ns, sending_ns, limits);
    else
        health->slow.against = 0;
    train->asked_ns = 0;
}

/* ---- the result ---- */

unsigned leat_health_troubles(const struct leat_link_health *health, bool may_be_slower)
{
    unsigned troubles = health->slow.is_bad ? LEAT_TROUBLE_AVOID : 0;
    if (leat_health_is_in_doubt(health))
        troubles |= LEAT_TROUBLE_SUSPECT;
    if (health->slow.is_bad && (!may_be_slower || health->was_faster))
        troubles |= LEAT_TROUBLE_SLOW;
    return troubles | (health->small_mtu.is_bad ? LEAT_TROUBLE_SMALL_MTU | LEAT_TROUBLE_AVOID : 0u);
}
