/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-keeper compacts the partitions that its node leads, and connects the node to the object
 * store of tiered logs (tiering.h). It keeps no state of its own.
 *
 *   main.c     options, signals and the loop
 *   round.c    one pass over the compacted topics
 *   metrics.c  /metrics and /health, on a thread of their own
 *   services.c  the metrics of services
 *   lag.c      the metrics of consumers and groups
 *
 * Tests: tests/system/topics/test_compaction.py.
 */
#ifndef LEAT_KEEPER_H
#define LEAT_KEEPER_H

#include <leat/leat.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>

#define KEEPER_NICENESS 10 /* workers and clients come first */

struct keeper_counters {
    _Atomic uint64_t compactions, failures;
    _Atomic uint64_t read_bytes, kept_bytes, dropped_records;
    /* As of the last round: */
    _Atomic uint64_t partitions, lost_partitions, failing_partitions;
    _Atomic uint64_t has_node;
    /* Of tiered storage: */
    _Atomic uint64_t tiered_logs, backlog_bytes, lost_segments, store_failing;
    _Atomic uint64_t uploaded_bytes, downloaded_bytes, deleted_bytes, sweeps;
    _Atomic uint64_t store_requests, store_retries, store_throttles, store_failures;
};

struct keeper {
    const char *socket; /* NULL: the library's default */
    uint64_t memory_bytes, bytes_per_s;
    const atomic_int *stops;
    atomic_bool wants_sweep;
    atomic_bool has_services;
    atomic_bool leads_others;   /* other tiered logs than at the last sweep */
    struct leat_client *client; /* NULL while it leads no compacted partition */
    struct kept_topic *topics;  /* the compacted ones */
    uint64_t catalogue_version; /* of `topics`; 0: not known */
    int said_error;             /* of its node */
    uint64_t said_ns;           /* when it last reported a partition's failure */
    struct keeper_counters counters;
};

void keeper_round(struct keeper *keeper);
void keeper_detach(struct keeper *keeper);
void keeper_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* threads.c. A warning is said once in a minute. A rest ends when the keeper stops. */
void keeper_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
uint64_t keeper_now_ms(void);
void keeper_rest(const struct keeper *keeper, uint64_t rest_ms);

/* `address` is HOST:PORT. False: it has said why not. */
bool keeper_metrics_start(const char *address, const struct keeper *keeper);
void keeper_services_write(const struct keeper *keeper, FILE *out);
void keeper_lag_write(const struct keeper *keeper, FILE *out);
bool keeper_leads(const char *socket, uint32_t log); /* does its node? */

#endif
