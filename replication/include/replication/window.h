/* SPDX-License-Identifier: Apache-2.0
 *
 * A link's round trip, its two windows and its pace (docs/internals/transport.md). Pure.
 * Tests: tests/replication/test_link.c, tests/sim/test_links.py.
 */
#ifndef LEAT_REPLICATION_WINDOW_H
#define LEAT_REPLICATION_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_HARMLESS_BYTES (16u << 10) /* in flight: they cause no delay that matters */
#define LEAT_LOSS_TOLERANCE 64u         /* one byte in so many */

/* All zeros before the first sample. */
struct leat_rtt {
    uint64_t smoothed_ns, variation_ns, latest_ns;
    uint64_t min_ns;      /* of this period and the last */
    uint64_t next_min_ns; /* of this one */
    uint64_t period_end_ns;
};

struct leat_window {
    uint32_t bytes;
    uint32_t datagram_bytes;
    int32_t credit_bytes;       /* that may be lost without a reduction */
    bool in_slow_start;         /* it grows by half in each round trip */
    uint64_t pacing_ns_per_kib; /* the pace; 0: none */
    uint64_t queue_ns;          /* the longest delay that it may add */
    uint64_t queued_ns;         /* since when every sample has shown more; 0: the last did not */
    uint32_t queued_bytes;      /* in flight at that time */
    uint64_t excused_ns;
    uint64_t recovery_start_ns;
    struct leat_rtt rtt;
};

/* LK10: the bulk data that may be in flight while the port also carries live traffic. It follows
 * the delay in queues, like LEDBAT (RFC 6817), so it opens no further than the path is long. */
struct leat_bulk_window {
    uint32_t bytes;
    uint32_t datagram_bytes;
    uint32_t queued_rounds; /* round trips in a row in which every sample showed a queue */
    bool in_slow_start;
    uint64_t tolerance_ns; /* the hosts' jitter, which is no queue */
    uint64_t round_start_ns;
    uint64_t queued_min_ns; /* the shortest sample of those rounds */
    struct leat_rtt rtt;    /* of bulk data, whose datagrams are long */
};

void leat_window_init(struct leat_window *window, uint32_t datagram_bytes, uint64_t queue_ns);
/* After a silence: from the smallest size. */
void leat_window_restart(struct leat_window *window);
void leat_window_update_rtt(struct leat_window *window, uint64_t now_ns, uint64_t latest_rtt_ns,
                            uint32_t bytes_in_flight);
/* `was_limit`: the window held something back after these bytes were sent. */
void leat_window_on_acked(struct leat_window *window, uint64_t sent_ns, uint32_t bytes,
                          bool was_limit);
void leat_window_on_lost(struct leat_window *window, uint64_t now_ns, uint64_t sent_ns,
                         uint32_t bytes);

void leat_bulk_window_init(struct leat_bulk_window *window, uint32_t datagram_bytes,
                           uint64_t tolerance_ns);
/* Bulk data that was sent at `sent_ns` is acknowledged. `in_flight` includes its `bytes`. */
void leat_bulk_window_on_acked(struct leat_bulk_window *window, uint64_t now_ns, uint64_t sent_ns,
                               uint32_t bytes, uint32_t in_flight);

#endif
