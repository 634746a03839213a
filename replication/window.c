/* SPDX-License-Identifier: Apache-2.0
 *
 * See window.h. The estimator is that of RFC 9002, section 5.
 */
#include "replication/window.h"

#include "core_private.h"

#define WINDOW_FIRST_BYTES (16u << 10)
#define WINDOW_BYTES_MAX   (32u << 20)
#define WINDOW_STEP_BYTES  1024u       /* for each round trip, beside a 64th of the window */
#define HARMLESS_BYTES     (16u << 10) /* in flight: they cause no delay that matters */
#define LOSS_TOLERANCE     64u         /* one byte in so many */
#define CREDIT_DATAGRAMS   12
#define DEBT_DATAGRAMS     2
#define PERIOD_NS          5000000000u
#define OUTLIER_NS         1000000u
#define BULK_QUEUE_NS      2000000u
#define PACED_FROM_NS      500000u /* the acknowledgements of a shorter path pace it enough */

static uint32_t window_least(const struct leat_window *window)
{
    return 2 * window->datagram_bytes;
}

static void window_set(struct leat_window *window, uint64_t bytes)
{
    const struct leat_round_trip *trip = &window->trip;
    window->bytes = (uint32_t)min_u64(max_u64(bytes, window_least(window)), WINDOW_BYTES_MAX);
    LEAT_ASSERT(window->bytes > 0);
    window->is_queued = trip->latest_ns > trip->least_ns + BULK_QUEUE_NS;
    uint64_t spread_ns = window->is_starting ? trip->least_ns / 2 : trip->least_ns * 4 / 5;
    window->ns_per_kib = trip->least_ns < PACED_FROM_NS ? 0 : spread_ns * 1024 / window->bytes;
}

void leat_window_init(struct leat_window *window, uint32_t datagram_bytes, uint64_t queue_ns)
{
    *window = (struct leat_window){.datagram_bytes = datagram_bytes,
                                   .credit_bytes = CREDIT_DATAGRAMS * (int32_t)datagram_bytes,
                                   .is_starting = true,
                                   .queue_ns = queue_ns};
    window_set(window, WINDOW_FIRST_BYTES);
}

void leat_window_restart(struct leat_window *window)
{
    window->is_starting = true;
    window->credit_bytes = CREDIT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window_set(window, 0);
}

static void window_reduce(struct leat_window *window, uint64_t now_ns)
{
    uint64_t tenths = window->is_starting ? 5 : 7;
    window->is_starting = false;
    window->reduced_ns = now_ns;
    window_set(window, window->bytes * tenths / 10);
}

/* A stalled process gives samples that say nothing about the path, so each counts only so much. */
static void trip_sample(struct leat_round_trip *trip, uint64_t now_ns, uint64_t sample_ns)
{
    if (trip->smooth_ns == 0 || sample_ns < trip->least_ns / 4)
        *trip = (struct leat_round_trip){
            .smooth_ns = sample_ns, .deviation_ns = sample_ns / 2, .next_least_ns = sample_ns};
    if (now_ns >= trip->period_end_ns) {
        trip->least_ns = trip->next_least_ns;
        trip->next_least_ns = sample_ns;
        trip->period_end_ns = now_ns + PERIOD_NS;
    }
    trip->latest_ns = sample_ns;
    trip->least_ns = min_u64(trip->least_ns, sample_ns);
    trip->next_least_ns = min_u64(trip->next_least_ns, sample_ns);
    sample_ns = min_u64(sample_ns, 4 * trip->smooth_ns + OUTLIER_NS);
    uint64_t error_ns = max_u64(sample_ns, trip->smooth_ns) - min_u64(sample_ns, trip->smooth_ns);
    trip->deviation_ns = (3 * trip->deviation_ns + error_ns) / 4;
    trip->smooth_ns = (7 * trip->smooth_ns + sample_ns) / 8;
}

/* LK5. A delay with little in flight is jitter or another sender's, and is not held against
 * this one for the rest of the period. */
void leat_window_sample(struct leat_window *window, uint64_t now_ns, uint64_t round_trip_ns,
                        uint32_t flying_bytes)
{
    struct leat_round_trip *trip = &window->trip;
    if (now_ns >= trip->period_end_ns)
        window->excused_ns = 0;
    trip_sample(trip, now_ns, max_u64(round_trip_ns, 1));
    if (round_trip_ns <= max_u64(trip->least_ns, window->excused_ns) + window->queue_ns) {
        window->queued_ns = 0;
    } else if (window->queued_ns == 0) {
        window->queued_ns = now_ns;
        window->queued_bytes = flying_bytes;
    } else if (now_ns - round_trip_ns >= window->queued_ns) {
        window->queued_ns = now_ns;
        if (max_u64(flying_bytes, window->queued_bytes) <=
            HARMLESS_BYTES + window->datagram_bytes) {
            window->excused_ns = round_trip_ns;
        } else {
            window->reduced_ns = now_ns;
            window->bytes = (uint32_t)max_u64(window->bytes / 10 * 7ULL,
                                              min_u64(window->bytes, HARMLESS_BYTES));
        }
        window->queued_bytes = flying_bytes;
    }
    window_set(window, window->bytes);
}

void leat_window_delivered(struct leat_window *window, uint64_t sent_ns, uint32_t bytes,
                           bool was_limit)
{
    int32_t most = CREDIT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window->credit_bytes += (int32_t)(bytes / LOSS_TOLERANCE);
    if (window->credit_bytes > most)
        window->credit_bytes = most;
    if (!was_limit || sent_ns < window->reduced_ns || window->queued_ns != 0)
        return;
    uint64_t step =
        window->is_starting ? window->bytes / 2 : WINDOW_STEP_BYTES + window->bytes / 64;
    window_set(window, window->bytes + step * min_u64(bytes, window->bytes) / window->bytes);
}

/* LK4: at most one reduction for each round trip. */
void leat_window_lost(struct leat_window *window, uint64_t now_ns, uint64_t sent_ns, uint32_t bytes)
{
    int32_t least = -DEBT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window->credit_bytes -= (int32_t)bytes;
    if (window->credit_bytes < least)
        window->credit_bytes = least;
    if (window->credit_bytes < 0 && sent_ns >= window->reduced_ns)
        window_reduce(window, now_ns);
}
