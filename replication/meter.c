/* SPDX-License-Identifier: Apache-2.0
 *
 * See meter.h.
 */
#include "replication/meter.h"

#include "core_private.h"
#include "replication/window.h"

#define LOSSY_SHARE 25u /* a link that loses one heartbeat in so many is a problem for health */
#define ONE         256u
#define MILLION     1000000u

/* ---- times ---- */

static void samples_add(struct leat_samples *samples, uint32_t sample_us, bool is_first)
{
    for (unsigned i = LEAT_FITNESS_SAMPLES - 1; i > 0; i--)
        samples->all[i] = is_first ? sample_us : samples->all[i - 1];
    samples->all[0] = sample_us;
}

static struct leat_estimate samples_range(const struct leat_samples *samples)
{
    struct leat_estimate range = {.least_us = LEAT_ESTIMATE_UNKNOWN};
    for (unsigned i = 0; i < LEAT_FITNESS_SAMPLES; i++) {
        range.least_us = (uint32_t)min_u64(range.least_us, samples->all[i]);
        range.most_us = (uint32_t)max_u64(range.most_us, samples->all[i]);
    }
    return range;
}

static void peak_note(struct leat_link_meter *meter, uint64_t time_us,
                      const struct leat_meter_limits *limits)
{
    if (time_us < leat_meter_peak_us(meter, limits->now_ns))
        return;
    meter->peak_us = (uint32_t)min_u64(time_us, LEAT_ESTIMATE_UNKNOWN);
    meter->peak_until_ns = limits->now_ns + limits->memory_ns;
}

void leat_meter_take_round_trip(struct leat_link_meter *meter, uint32_t round_trip_us,
                                uint32_t queue_us, const struct leat_meter_limits *limits)
{
    bool is_first = meter->best_us == 0;
    round_trip_us = (uint32_t)min_u64(max_u64(round_trip_us, 1), LEAT_ESTIMATE_UNKNOWN);
    if (is_first || round_trip_us < meter->best_us)
        meter->best_us = round_trip_us;
    uint32_t excused_us = (uint32_t)min_u64(queue_us, round_trip_us - meter->best_us);
    samples_add(&meter->round_trips, round_trip_us, is_first);
    samples_add(&meter->unqueued, round_trip_us - excused_us, is_first);
    if (meter->sample_count == LEAT_FITNESS_SAMPLES)
        peak_note(meter, samples_range(&meter->round_trips).least_us, limits);
    /* On a path with jitter, the shortest round trip ever is luck, and no measure of lateness. */
    uint32_t most_us = samples_range(&meter->round_trips).most_us;
    if (meter->sample_count < LEAT_FITNESS_SAMPLES || most_us < meter->usual_us)
        meter->usual_us = most_us;
    meter->sample_count += meter->sample_count < LEAT_FITNESS_SAMPLES;
    bool is_long =
        samples_range(&meter->unqueued).least_us > 2 * (uint64_t)meter->usual_us + limits->noise_us;
    meter->is_late = leat_has_lasted(&meter->late_ns, is_long, limits->now_ns, LEAT_WHILE_NS);
}

/* ---- losses ---- */

/* Counts fade within about two whiles, so that the default timers have a hundred heartbeats. */
static void losses_fade(struct leat_losses *losses, uint64_t elapsed_ns)
{
    uint64_t kept = 2 * LEAT_WHILE_NS * 1024 / (2 * LEAT_WHILE_NS + elapsed_ns);
    *losses = (struct leat_losses){losses->sent * kept / 1024, losses->lost * kept / 1024};
}

static void losses_add(struct leat_losses *losses, uint32_t sent, uint32_t lost)
{
    losses->sent += (uint64_t)sent * ONE;
    losses->lost += (uint64_t)lost * ONE;
}

/* More than one in `share` is lost, by a margin of two standard deviations. */
static bool losses_exceed(const struct leat_losses *losses, unsigned share)
{
    uint64_t excess = losses->lost - min_u64(losses->lost, losses->sent / share);
    return min_u64(excess, UINT32_MAX) * min_u64(excess, UINT32_MAX) > losses->lost * ONE * 4;
}

static uint32_t losses_ppm(const struct leat_losses *losses)
{
    return losses->sent == 0 ? 0
                             : (uint32_t)min_u64(losses->lost * MILLION / losses->sent, MILLION);
}

/* A loss that is known lasts for as long as it is merely likely. */
static void meter_judge_losses(struct leat_link_meter *meter, const struct leat_losses *losses,
                               const struct leat_meter_limits *limits)
{
    if (losses_exceed(losses, LEAT_LOSS_TOLERANCE) ||
        (leat_memory_holds(&meter->loss, limits->now_ns) &&
         losses_ppm(losses) > MILLION / LEAT_LOSS_TOLERANCE))
        leat_memory_note(&meter->loss, limits->now_ns, limits->memory_ns);
}

void leat_meter_take_heartbeats(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                                const struct leat_meter_limits *limits)
{
    LEAT_ASSERT(lost <= sent);
    losses_add(&meter->heartbeats, sent, lost);
    meter->is_lossy = meter->is_lossy ? leat_meter_loss_ppm(meter) > MILLION / LOSSY_SHARE / 2
                                      : losses_exceed(&meter->heartbeats, LOSSY_SHARE);
    if (lost > 0)
        meter_judge_losses(meter, &meter->heartbeats, limits);
}

/* One outage is over once it has ended. A second one shows that more will come. */
void leat_meter_take_outage(struct leat_link_meter *meter, uint64_t silence_ns,
                            const struct leat_meter_limits *limits)
{
    meter->flaps =
        leat_memory_holds(&meter->outage, limits->now_ns - min_u64(silence_ns, limits->now_ns));
    if (meter->flaps) /* the memory does not end during an outage */
        meter->outage.until_ns = limits->now_ns + 1;
    leat_memory_note(&meter->outage, limits->now_ns, limits->memory_ns);
    peak_note(meter, silence_ns / 1000, limits);
}

void leat_meter_take_traffic(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                             uint32_t lag_us, const struct leat_meter_limits *limits)
{
    uint64_t elapsed_ns = limits->now_ns - meter->counted_ns;
    meter->counted_ns = limits->now_ns;
    losses_fade(&meter->heartbeats, elapsed_ns);
    losses_fade(&meter->messages, elapsed_ns);
    losses_add(&meter->messages, sent, lost);
    if (lost > 0)
        meter_judge_losses(meter, &meter->messages, limits);
    samples_add(&meter->lags, lag_us, false);
    uint32_t lasting_us = samples_range(&meter->lags).least_us;
    if (lasting_us == 0)
        return;
    meter->lag_us = lasting_us;
    leat_memory_note(&meter->lag, limits->now_ns, limits->memory_ns);
}

/* The window keeps the losses at a rate limit below what it tolerates. But they never end. */
void leat_meter_take_light_traffic(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                                   const struct leat_meter_limits *limits)
{
    uint64_t now_ns = limits->now_ns;
    if (now_ns - meter->last_loss_ns > LEAT_WHILE_NS / 2) {
        meter->series = (struct leat_losses){0};
        meter->first_loss_ns = now_ns;
    }
    losses_add(&meter->series, sent, lost);
    if (lost == 0)
        return;
    meter->last_loss_ns = now_ns;
    if (now_ns - meter->first_loss_ns < LEAT_WHILE_NS)
        return;
    if (losses_exceed(&meter->series, LEAT_LOSS_TOLERANCE * LEAT_FITNESS_TIMES))
        leat_memory_note(&meter->loss, now_ns, limits->memory_ns);
    meter->series = (struct leat_losses){0};
    meter->first_loss_ns = now_ns;
}

/* ---- the result ---- */

uint32_t leat_meter_loss_ppm(const struct leat_link_meter *meter)
{
    return losses_ppm(&meter->heartbeats);
}

unsigned leat_meter_troubles(const struct leat_link_meter *meter, uint64_t now_ns)
{
    unsigned troubles = meter->is_late ? LEAT_TROUBLE_LATE : 0;
    if (meter->is_lossy)
        troubles |= LEAT_TROUBLE_LOSSY | LEAT_TROUBLE_AVOID;
    else if (leat_memory_holds(&meter->loss, now_ns))
        troubles |= LEAT_TROUBLE_LIMITED | LEAT_TROUBLE_AVOID;
    if (leat_memory_holds(&meter->outage, now_ns))
        troubles |=
            meter->flaps ? LEAT_TROUBLE_FLAPPING | LEAT_TROUBLE_AVOID : LEAT_TROUBLE_SUSPECT;
    return troubles;
}

/* The lag is what the last message of a burst waits, so the middle one waits for half of it. */
struct leat_estimate leat_meter_under_load(const struct leat_link_meter *meter, uint64_t now_ns)
{
    uint32_t lag_us = leat_memory_holds(&meter->lag, now_ns) ? meter->lag_us : 0;
    return (struct leat_estimate){lag_us / 2, lag_us, leat_memory_holds(&meter->loss, now_ns)};
}

/* Each datagram of a unit that is lost costs another round trip. */
struct leat_estimate leat_meter_estimate(const struct leat_link_meter *meter,
                                         const struct leat_link_health *health, uint64_t now_ns)
{
    uint64_t datagrams = LEAT_TRAIN_UNIT_BYTES / max_u64(health->datagram_bytes, 1024);
    uint64_t sending_us = health->slow.is_bad ? health->least_ns / 1000 : 0;
    struct leat_estimate lag = leat_meter_under_load(meter, now_ns);
    uint64_t least_us = samples_range(&meter->unqueued).least_us + sending_us / datagrams;
    uint64_t most_us = samples_range(&meter->round_trips).most_us;
    if (leat_memory_holds(&meter->loss, now_ns))
        most_us += most_us * datagrams *
                   max_u64(losses_ppm(&meter->heartbeats), losses_ppm(&meter->messages)) / MILLION;
    most_us = meter->best_us == 0 ? LEAT_ESTIMATE_UNKNOWN : most_us + sending_us;
    return (struct leat_estimate){
        .least_us = (uint32_t)min_u64(max_u64(least_us, lag.least_us), LEAT_ESTIMATE_UNKNOWN),
        .most_us = (uint32_t)min_u64(max_u64(most_us, lag.most_us), LEAT_ESTIMATE_UNKNOWN)};
}
