/* SPDX-License-Identifier: Apache-2.0
 *
 * See window.h. The estimator is that of RFC 9002, section 5.
 */
#include "replication/window.h"

#include "core_private.h"

#define WINDOW_INITIAL_BYTES (16u << 10)
#define WINDOW_BYTES_MAX     (32u << 20)
#define WINDOW_STEP_BYTES    1024u /* for each round trip, beside a 64th of the window */
#define CREDIT_DATAGRAMS     12
#define DEBT_DATAGRAMS       2
#define PERIOD_NS            5000000000u
#define OUTLIER_NS           1000000u
#define PACED_FROM_NS        500000u /* the acknowledgements of a shorter path pace it enough */
#define BULK_DATAGRAMS_MIN   2u
#define BULK_QUEUED_ROUNDS   3u  /* a stalled process delays one round, and a queue all of them */
#define BULK_QUEUE_PARTS     16u /* bulk data may lengthen the round trip by one of so many */

static uint32_t window_min_bytes(const struct leat_window *window)
{
    return 2 * window->datagram_bytes;
}

static void window_set(struct leat_window *window, uint64_t bytes)
{
    const struct leat_rtt *rtt = &window->rtt;
    window->bytes = (uint32_t)min_u64(max_u64(bytes, window_min_bytes(window)), WINDOW_BYTES_MAX);
    LEAT_ASSERT(window->bytes > 0);
    uint64_t spread_ns = window->in_slow_start ? rtt->min_ns / 2 : rtt->min_ns * 4 / 5;
    window->pacing_ns_per_kib = rtt->min_ns < PACED_FROM_NS ? 0 : spread_ns * 1024 / window->bytes;
}

void leat_window_init(struct leat_window *window, uint32_t datagram_bytes, uint64_t queue_ns)
{
    *window = (struct leat_window){.datagram_bytes = datagram_bytes,
                                   .credit_bytes = CREDIT_DATAGRAMS * (int32_t)datagram_bytes,
                                   .in_slow_start = true,
                                   .queue_ns = queue_ns};
    window_set(window, WINDOW_INITIAL_BYTES);
}

void leat_window_restart(struct leat_window *window)
{
    window->in_slow_start = true;
    window->credit_bytes = CREDIT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window_set(window, 0);
}

static void window_on_congestion(struct leat_window *window, uint64_t now_ns)
{
    uint64_t tenths = window->in_slow_start ? 5 : 7;
    window->in_slow_start = false;
    window->recovery_start_ns = now_ns;
    window_set(window, window->bytes * tenths / 10);
}

/* A stalled process gives samples that say nothing about the path, so each counts only so much. */
static void rtt_update(struct leat_rtt *rtt, uint64_t now_ns, uint64_t sample_ns)
{
    if (rtt->smoothed_ns == 0 || sample_ns < rtt->min_ns / 4)
        *rtt = (struct leat_rtt){
            .smoothed_ns = sample_ns, .variation_ns = sample_ns / 2, .next_min_ns = sample_ns};
    if (now_ns >= rtt->period_end_ns) {
        rtt->min_ns = rtt->next_min_ns;
        rtt->next_min_ns = sample_ns;
        rtt->period_end_ns = now_ns + PERIOD_NS;
    }
    rtt->latest_ns = sample_ns;
    rtt->min_ns = min_u64(rtt->min_ns, sample_ns);
    rtt->next_min_ns = min_u64(rtt->next_min_ns, sample_ns);
    sample_ns = min_u64(sample_ns, 4 * rtt->smoothed_ns + OUTLIER_NS);
    uint64_t error_ns = max_u64(sample_ns, rtt->smoothed_ns) - min_u64(sample_ns, rtt->smoothed_ns);
    rtt->variation_ns = (3 * rtt->variation_ns + error_ns) / 4;
    rtt->smoothed_ns = (7 * rtt->smoothed_ns + sample_ns) / 8;
}

/* LK5. A delay with little in flight is jitter or another sender's, and is not held against
 * this one for the rest of the period. */
void leat_window_update_rtt(struct leat_window *window, uint64_t now_ns, uint64_t latest_rtt_ns,
                            uint32_t bytes_in_flight)
{
    struct leat_rtt *rtt = &window->rtt;
    if (now_ns >= rtt->period_end_ns)
        window->excused_ns = 0;
    rtt_update(rtt, now_ns, max_u64(latest_rtt_ns, 1));
    if (latest_rtt_ns <= max_u64(rtt->min_ns, window->excused_ns) + window->queue_ns) {
        window->queued_ns = 0;
    } else if (window->queued_ns == 0) {
        window->queued_ns = now_ns;
        window->queued_bytes = bytes_in_flight;
    } else if (now_ns - latest_rtt_ns >= window->queued_ns) {
        window->queued_ns = now_ns;
        if (max_u64(bytes_in_flight, window->queued_bytes) <=
            LEAT_HARMLESS_BYTES + window->datagram_bytes) {
            window->excused_ns = latest_rtt_ns;
        } else {
            window->recovery_start_ns = now_ns;
            window->bytes = (uint32_t)max_u64(window->bytes / 10 * 7ULL,
                                              min_u64(window->bytes, LEAT_HARMLESS_BYTES));
        }
        window->queued_bytes = bytes_in_flight;
    }
    window_set(window, window->bytes);
}

void leat_window_on_acked(struct leat_window *window, uint64_t sent_ns, uint32_t bytes,
                          bool was_limit)
{
    int32_t most = CREDIT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window->credit_bytes += (int32_t)(bytes / LEAT_LOSS_TOLERANCE);
    if (window->credit_bytes > most)
        window->credit_bytes = most;
    if (!was_limit || sent_ns < window->recovery_start_ns || window->queued_ns != 0)
        return;
    uint64_t step =
        window->in_slow_start ? window->bytes / 2 : WINDOW_STEP_BYTES + window->bytes / 64;
    window_set(window, window->bytes + step * min_u64(bytes, window->bytes) / window->bytes);
}

/* LK4: at most one reduction for each round trip. */
void leat_window_on_lost(struct leat_window *window, uint64_t now_ns, uint64_t sent_ns,
                         uint32_t bytes)
{
    int32_t least = -DEBT_DATAGRAMS * (int32_t)window->datagram_bytes;
    window->credit_bytes -= (int32_t)bytes;
    if (window->credit_bytes < least)
        window->credit_bytes = least;
    if (window->credit_bytes < 0 && sent_ns >= window->recovery_start_ns)
        window_on_congestion(window, now_ns);
}

/* ---- bulk data ---- */

static void bulk_window_set(struct leat_bulk_window *window, uint64_t bytes)
{
    window->bytes = (uint32_t)min_u64(
        max_u64(bytes, (uint64_t)BULK_DATAGRAMS_MIN * window->datagram_bytes), WINDOW_BYTES_MAX);
}

void leat_bulk_window_init(struct leat_bulk_window *window, uint32_t datagram_bytes,
                           uint64_t tolerance_ns)
{
    *window = (struct leat_bulk_window){
        .datagram_bytes = datagram_bytes, .in_slow_start = true, .tolerance_ns = tolerance_ns};
    bulk_window_set(window, 0);
}

/* A lasting queue is drained: the window shrinks to a little less than the path holds. */
static void bulk_window_on_queue(struct leat_bulk_window *window, uint64_t now_ns, uint64_t sent_ns)
{
    const struct leat_rtt *rtt = &window->rtt;
    window->queued_min_ns = window->queued_rounds == 0
                                ? rtt->latest_ns
                                : min_u64(window->queued_min_ns, rtt->latest_ns);
    if (window->queued_rounds > 0 && sent_ns < window->round_start_ns)
        return;
    window->round_start_ns = now_ns;
    if (++window->queued_rounds < BULK_QUEUED_ROUNDS)
        return;
    uint64_t path_ns = rtt->min_ns - rtt->min_ns / BULK_QUEUE_PARTS;
    window->queued_rounds = 0;
    window->in_slow_start = false;
    LEAT_ASSERT(window->queued_min_ns > 0);
    uint64_t share = min_u64(1024 * path_ns / window->queued_min_ns, 1024);
    bulk_window_set(window, window->bytes * share / 1024);
}

void leat_bulk_window_on_acked(struct leat_bulk_window *window, uint64_t now_ns, uint64_t sent_ns,
                               uint32_t bytes, uint32_t in_flight)
{
    struct leat_rtt *rtt = &window->rtt;
    rtt_update(rtt, now_ns, max_u64(now_ns - sent_ns, 1));
    if (rtt->latest_ns > rtt->min_ns + rtt->min_ns / BULK_QUEUE_PARTS + window->tolerance_ns) {
        bulk_window_on_queue(window, now_ns, sent_ns);
        return;
    }
    window->queued_rounds = 0;
    if (in_flight < window->bytes / 2)
        return;
    uint64_t step =
        window->in_slow_start ? window->bytes / 2 : window->datagram_bytes / 2 + window->bytes / 32;
    bulk_window_set(window, window->bytes + step * min_u64(bytes, window->bytes) / window->bytes);
}
