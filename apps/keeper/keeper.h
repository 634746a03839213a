/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-keeper compacts the partitions that its node leads. It keeps no state of its own.
 *
 *   main.c     options, signals and the loop
 *   round.c    one pass over the compacted topics
 *   metrics.c  /metrics and /health, on a thread of their own
 *
 * Tests: tests/system/test_compaction.py.
 */
#ifndef LEAT_KEEPER_H
#define LEAT_KEEPER_H

#include <leat/leat.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>

struct keeper_counters {
    _Atomic uint64_t compactions, failures;
    _Atomic uint64_t read_bytes, kept_bytes, dropped_records;
    /* As of the last round: */
    _Atomic uint64_t partitions, lost_partitions, failing_partitions;
    _Atomic uint64_t has_node;
};

struct keeper {
    const char *socket; /* NULL: the library's default */
    uint64_t memory_bytes, bytes_per_s;
    const volatile sig_atomic_t *stops;
    struct leat_client *client; /* NULL while it leads no compacted partition */
    int said_error;             /* of its node */
    uint64_t said_ns;           /* when it last reported a partition's failure */
    struct keeper_counters counters;
};

void keeper_round(struct keeper *keeper);
void keeper_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* `address` is HOST:PORT. False: it has said why not. */
bool keeper_metrics_start(const char *address, struct keeper_counters *counters);
void keeper_metrics_stop(void);

#endif
