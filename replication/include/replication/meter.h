/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the round trips, losses and lag of one link into an estimate (docs/internals/fitness.md).
 * Pure. Tests: tests/replication/test_meter.c, tests/sim/test_cures.py.
 */
#ifndef LEAT_REPLICATION_METER_H
#define LEAT_REPLICATION_METER_H

#include "replication/estimate.h"
#include "replication/fitness.h"

/* The newest samples of a time, in microseconds. */
struct leat_samples {
    uint32_t all[LEAT_FITNESS_SAMPLES];
};

/* Datagrams in 256ths, so that they can fade. */
struct leat_losses {
    uint64_t sent, lost;
};

/* All zeros at first. */
struct leat_link_meter {
    struct leat_samples round_trips, unqueued, lags;
    uint32_t best_us;     /* the shortest round trip so far; 0: none was measured */
    uint32_t usual_us;    /* the lowest upper bound so far */
    uint8_t sample_count; /* of round trips, up to LEAT_FITNESS_SAMPLES */
    uint32_t lag_us;      /* while `lag` holds */
    struct leat_losses heartbeats, messages, series;
    uint32_t peak_us; /* until `peak_until_ns` */
    uint64_t counted_ns, peak_until_ns;
    uint64_t late_ns;                     /* since when the round trip has been long */
    uint64_t first_loss_ns, last_loss_ns; /* of the present series under light traffic */
    struct leat_memory loss, lag, outage;
    bool is_lossy, is_late, flaps;
};

struct leat_meter_limits {
    uint64_t now_ns;
    uint64_t memory_ns; /* for which a fault is remembered at first */
    uint32_t noise_us;
};

/* FT12. `queue_us`: how much of it the bytes that both ends have in flight may have caused. */
void leat_meter_take_round_trip(struct leat_link_meter *meter, uint32_t round_trip_us,
                                uint32_t queue_us, const struct leat_meter_limits *limits);
/* The heartbeats that the peer sent since the last call, and how many of them are missing. */
void leat_meter_take_heartbeats(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                                const struct leat_meter_limits *limits);
/* In place of that, if the missing ones came in a row, and lasted for an election timeout. */
void leat_meter_take_outage(struct leat_link_meter *meter, uint64_t silence_ns,
                            const struct leat_meter_limits *limits);
/* Once in a tick: what the link layer sent and lost, and for how long it has been behind. */
void leat_meter_take_traffic(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                             uint32_t lag_us, const struct leat_meter_limits *limits);
/* FT20. What was sent and lost at a rate far below that of the trains. */
void leat_meter_take_light_traffic(struct leat_link_meter *meter, uint32_t sent, uint32_t lost,
                                   const struct leat_meter_limits *limits);

/* FT18. The longest outage or lasting round trip that is remembered. */
static inline uint32_t leat_meter_peak_us(const struct leat_link_meter *meter, uint64_t now_ns)
{
    return now_ns < meter->peak_until_ns ? meter->peak_us : 0;
}

uint32_t leat_meter_loss_ppm(const struct leat_link_meter *meter);
/* Bits of enum leat_link_trouble. */
unsigned leat_meter_troubles(const struct leat_link_meter *meter, uint64_t now_ns);
/* What leat_meter_take_traffic() alone has shown: the lag, and whether there were losses. */
struct leat_estimate leat_meter_under_load(const struct leat_link_meter *meter, uint64_t now_ns);
/* The round trip of one datagram at least, and of a train's unit at most. */
struct leat_estimate leat_meter_estimate(const struct leat_link_meter *meter,
                                         const struct leat_link_health *health, uint64_t now_ns);

#endif
