/* SPDX-License-Identifier: Apache-2.0
 *
 * Cluster time (replication/cluster_clock.h). Tests: tests/replication/test_cluster_clock.c.
 */
#include "replication/cluster_clock.h"

#include "base/assert.h"
#include "replication/quorum.h"

/* The offsets that are fresh at one moment. */
struct clock_view {
    uint32_t wall_count, confirmed_count;
    uint64_t walls[LEAT_NODES_MAX + 1]; /* this node's first */
    uint64_t confirmed[LEAT_NODES_MAX]; /* cluster times of CONFIRMED peers */
};

static uint64_t minus_or_zero(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t distance(uint64_t a_ns, uint64_t b_ns)
{
    return (int64_t)(a_ns - b_ns) < 0 ? b_ns - a_ns : a_ns - b_ns;
}

static uint32_t count_agreeing(const uint64_t *offsets, uint32_t count, uint64_t offset_ns)
{
    uint32_t agreeing = 0;
    for (uint32_t i = 0; i < count; i++)
        agreeing += leat_clocks_agree(offsets[i], offset_ns);
    return agreeing;
}

void leat_cluster_clock_init(struct leat_cluster_clock *clock, uint32_t member_count,
                             uint64_t step_after_ns, uint64_t floor_ns)
{
    LEAT_ASSERT(member_count >= 1 && member_count <= LEAT_NODES_MAX);
    *clock = (struct leat_cluster_clock){
        .member_count = member_count, .step_after_ns = step_after_ns, .floor_ns = floor_ns};
}

void leat_cluster_clock_hear(struct leat_cluster_clock *clock, unsigned peer, uint64_t asked_ns,
                             uint64_t now_ns, const struct leat_clock_reading *reading)
{
    LEAT_ASSERT(peer < LEAT_NODES_MAX);
    if (now_ns - asked_ns > LEAT_CLOCK_ROUND_TRIP_NS)
        return;
    uint64_t middle_ns = asked_ns + (now_ns - asked_ns) / 2;
    clock->samples[peer] = (struct leat_clock_sample){
        .received_ns = now_ns,
        .wall_offset_ns = reading->wall_ns - middle_ns,
        .time_offset_ns = reading->time_ns - middle_ns,
        .has_time = reading->time_ns != 0,
        .confirmed = reading->confirmed,
    };
    /* Any node may lead next, so all must know of a step. A step to a time that lies ahead of
     * this node's is one that it has not taken yet, or has taken back. */
    if (clock->state != LEAT_CLOCK_UNSET &&
        reading->step_to_ns > now_ns + clock->offset_ns + LEAT_CLOCK_TOLERANCE_NS)
        return;
    if (clock->step_to_ns < reading->step_to_ns)
        clock->step_to_ns = reading->step_to_ns;
    if (clock->step_sum_ns < reading->step_sum_ns)
        clock->step_sum_ns = reading->step_sum_ns;
}

static struct clock_view clock_look(const struct leat_cluster_clock *clock, uint64_t now_ns,
                                    uint64_t wall_ns)
{
    struct clock_view view = {.wall_count = 1, .walls = {wall_ns - now_ns}};
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        const struct leat_clock_sample *sample = &clock->samples[i];
        if (sample->received_ns == 0 || now_ns - sample->received_ns > LEAT_CLOCK_SAMPLE_NS)
            continue;
        view.walls[view.wall_count++] = sample->wall_offset_ns;
        if (sample->confirmed)
            view.confirmed[view.confirmed_count++] = sample->time_offset_ns;
    }
    return view;
}

/* The index of a wall clock with which a majority agrees, or -1. This node's own is preferred
 * unless it would be a step; then the one nearest to cluster time is. */
static int clock_majority(const struct leat_cluster_clock *clock, const struct clock_view *view)
{
    unsigned quorum = leat_quorum_size(clock->member_count);
    int best = -1;
    for (uint32_t i = 0; i < view->wall_count; i++) {
        uint64_t offset_ns = view->walls[i];
        if (count_agreeing(view->walls, view->wall_count, offset_ns) < quorum)
            continue;
        if (i == 0 &&
            (clock->state == LEAT_CLOCK_UNSET || leat_clocks_agree(offset_ns, clock->offset_ns)))
            return 0;
        if (best < 0 ||
            distance(offset_ns, clock->offset_ns) < distance(view->walls[best], clock->offset_ns))
            best = (int)i;
    }
    return best;
}

/* A time that lies before a timestamp in the logs is refuted by it. */
static bool clock_is_plausible(const struct leat_cluster_clock *clock, uint64_t time_ns)
{
    return time_ns + 2 * LEAT_CLOCK_TOLERANCE_NS >= clock->floor_ns;
}

/* May PROVISIONAL time move to this offset at once? A time that is too late spoils log time for
 * good. So it moves forward only to where it has been, or away from a time that is refuted. */
static bool clock_is_correction(const struct leat_cluster_clock *clock, uint64_t now_ns,
                                uint64_t offset_ns)
{
    uint64_t time_ns = now_ns + offset_ns;
    return clock->state == LEAT_CLOCK_PROVISIONAL && clock_is_plausible(clock, time_ns) &&
           (time_ns <= now_ns + clock->ceiling_ns + LEAT_CLOCK_TOLERANCE_NS ||
            !clock_is_plausible(clock, now_ns + clock->offset_ns));
}

/* Nothing tells which clock is right. Log time cannot go back, so a time that is too late does
 * lasting harm: take the earliest that the log's own timestamps do not refute. */
static uint64_t clock_guess(const struct leat_cluster_clock *clock, const struct clock_view *view,
                            uint64_t now_ns)
{
    uint64_t earliest_ns = UINT64_MAX, latest_ns = 0;
    for (uint32_t i = 0; i < view->wall_count; i++) {
        uint64_t time_ns = now_ns + view->walls[i];
        if (clock_is_plausible(clock, time_ns) && time_ns < earliest_ns)
            earliest_ns = time_ns;
        if (time_ns > latest_ns)
            latest_ns = time_ns;
    }
    return (earliest_ns != UINT64_MAX ? earliest_ns : latest_ns) - now_ns;
}

static int64_t clock_set(struct leat_cluster_clock *clock, uint64_t now_ns, uint64_t offset_ns,
                         enum leat_clock_state state)
{
    bool steps =
        clock->state != LEAT_CLOCK_UNSET && !leat_clocks_agree(offset_ns, clock->offset_ns);
    int64_t step_ns = steps ? (int64_t)(offset_ns - clock->offset_ns) : 0;
    uint64_t time_ns = now_ns + offset_ns;
    if (clock->state == LEAT_CLOCK_UNSET)
        clock->guessed_ns = time_ns;
    clock->guessed_ns += (uint64_t)step_ns;
    if (clock->state == LEAT_CLOCK_UNSET || (step_ns > 0 && time_ns > now_ns + clock->ceiling_ns))
        clock->ceiling_ns = offset_ns;
    if (step_ns > 0)
        clock->step_sum_ns += (uint64_t)step_ns;
    if (step_ns > 0 || clock->step_to_ns > time_ns)
        clock->step_to_ns = time_ns;
    clock->offset_ns = offset_ns;
    clock->state = state;
    return step_ns;
}

/* Notes what the wall clocks propose. True: they have proposed it for step_after_ns. */
static bool clock_candidate_lasted(struct leat_cluster_clock *clock, uint64_t now_ns,
                                   uint64_t offset_ns)
{
    if (clock->candidate_since_ns == 0 || !leat_clocks_agree(offset_ns, clock->candidate_ns))
        clock->candidate_since_ns = now_ns;
    clock->candidate_ns = offset_ns;
    return now_ns - clock->candidate_since_ns >= clock->step_after_ns;
}

/* A majority of the wall clocks agrees with this offset. */
static int64_t clock_follow(struct leat_cluster_clock *clock, const struct clock_view *view,
                            uint64_t now_ns, uint64_t offset_ns)
{
    bool lasted = clock_candidate_lasted(clock, now_ns, offset_ns);
    bool accepted = count_agreeing(view->confirmed, view->confirmed_count, offset_ns) > 0;
    if (lasted || accepted)
        return clock_set(clock, now_ns, offset_ns, LEAT_CLOCK_CONFIRMED);
    if (clock->member_count > 1 && clock->state != LEAT_CLOCK_CONFIRMED) {
        /* confirmed peers that disagree are waiting out a step of the wall clocks */
        return clock_set(clock, now_ns, view->confirmed_count > 0 ? view->confirmed[0] : offset_ns,
                         LEAT_CLOCK_CONFIRMED);
    }
    if (clock->state == LEAT_CLOCK_UNSET)
        return clock_set(clock, now_ns, offset_ns, LEAT_CLOCK_PROVISIONAL);
    if (leat_clocks_agree(offset_ns, clock->offset_ns) ||
        clock_is_correction(clock, now_ns, offset_ns))
        return clock_set(clock, now_ns, offset_ns, clock->state);
    return 0;
}

/* No majority of the wall clocks agrees. A time that is set runs on the monotonic clock. */
static int64_t clock_coast(struct leat_cluster_clock *clock, const struct clock_view *view,
                           uint64_t now_ns)
{
    bool replied = view->wall_count >= leat_quorum_size(clock->member_count);
    uint64_t wait_ns = replied ? LEAT_CLOCK_DISAGREE_NS : LEAT_CLOCK_UNANSWERED_NS;
    clock->candidate_since_ns = 0;
    if (clock->state != LEAT_CLOCK_CONFIRMED && view->confirmed_count > 0)
        return clock_set(clock, now_ns, view->confirmed[0], LEAT_CLOCK_CONFIRMED);
    uint64_t guess_ns = clock_guess(clock, view, now_ns);
    bool waited = clock->linked_ns != 0 && now_ns - clock->linked_ns >= wait_ns;
    if (clock->state == LEAT_CLOCK_UNSET ? waited
                                         : replied && clock_is_correction(clock, now_ns, guess_ns))
        return clock_set(clock, now_ns, guess_ns, LEAT_CLOCK_PROVISIONAL);
    return 0;
}

/* Is PROVISIONAL time behind a wall clock, or behind an earlier guess? Either may be right. */
static bool clock_may_be_early(const struct leat_cluster_clock *clock,
                               const struct clock_view *view, uint64_t now_ns)
{
    uint64_t latest_ns = now_ns + clock->ceiling_ns;
    for (uint32_t i = 0; i < view->wall_count; i++) {
        if (now_ns + view->walls[i] > latest_ns)
            latest_ns = now_ns + view->walls[i];
    }
    return latest_ns > now_ns + clock->offset_ns + LEAT_CLOCK_TOLERANCE_NS;
}

int64_t leat_cluster_clock_update(struct leat_cluster_clock *clock, uint64_t now_ns,
                                  uint64_t wall_ns, enum leat_clock_reach reach)
{
    struct clock_view view = clock_look(clock, now_ns, wall_ns);
    int backed = clock_majority(clock, &view);
    if (reach != LEAT_CLOCK_ALONE && clock->linked_ns == 0)
        clock->linked_ns = now_ns;
    int64_t step_ns = backed >= 0 ? clock_follow(clock, &view, now_ns, view.walls[backed])
                                  : clock_coast(clock, &view, now_ns);
    /* In a cluster the doubt stays, because the later clock may only have gone out of sight. */
    clock->doubtful =
        clock->state == LEAT_CLOCK_PROVISIONAL &&
        ((clock->doubtful && clock->member_count > 1) || clock_may_be_early(clock, &view, now_ns));
    clock->follows_own = backed == 0 && clock->offset_ns == view.walls[0] && !clock->doubtful;
    return step_ns;
}

int64_t leat_cluster_clock_adopt(struct leat_cluster_clock *clock, uint64_t now_ns,
                                 uint64_t wall_ns)
{
    const struct leat_clock_sample *best = NULL;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        const struct leat_clock_sample *sample = &clock->samples[i];
        if (sample->received_ns != 0 && now_ns - sample->received_ns <= LEAT_CLOCK_SAMPLE_NS &&
            sample->has_time && (!best || sample->confirmed > best->confirmed))
            best = sample;
    }
    if (!best)
        return 0;
    clock->doubtful = false;
    clock->follows_own = leat_clocks_agree(wall_ns - now_ns, best->time_offset_ns);
    return clock_set(clock, now_ns, best->time_offset_ns,
                     best->confirmed ? LEAT_CLOCK_CONFIRMED : LEAT_CLOCK_PROVISIONAL);
}

uint64_t leat_cluster_clock_age(const struct leat_cluster_clock *clock, uint64_t time_ns,
                                uint64_t stamp_ns)
{
    uint64_t age_ns = minus_or_zero(time_ns, stamp_ns);
    if (stamp_ns < clock->step_to_ns) {
        uint64_t since_step_ns = minus_or_zero(time_ns, clock->step_to_ns);
        age_ns = minus_or_zero(age_ns, clock->step_sum_ns);
        if (age_ns < since_step_ns)
            age_ns = since_step_ns;
    }
    uint64_t running_ns = minus_or_zero(time_ns, clock->guessed_ns);
    return clock->state != LEAT_CLOCK_CONFIRMED && running_ns < age_ns ? running_ns : age_ns;
}
