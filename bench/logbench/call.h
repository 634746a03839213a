/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls to a replicated service: the load (call_load.c), and the command with its output (call.c).
 * Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_CALL_H
#define LEAT_BENCH_CALL_H

#include "input.h"

#define CALL_SESSIONS_MAX  4096u      /* of a service */
#define CALL_IN_FLIGHT_MAX 32768u     /* of a session */
#define CALL_WINDOW_MAX    (1u << 20) /* calls in flight in all sessions */
#define CALL_REASON_BYTES  256u

enum call_outcome { CALL_APPLIED, CALL_REJECTED, CALL_FAILED, CALL_OUTCOMES };

struct call_result {
    /* CALL_APPLIED: the calls that were due within the measured time, with those `behind`.
     * CALL_REJECTED: those that ended after the warm-up. CALL_FAILED: all of the run. */
    struct leat_histogram latencies[CALL_OUTCOMES];
    char first_reasons[CALL_OUTCOMES][CALL_REASON_BYTES]; /* printable ASCII */
    uint64_t calls;          /* that were applied and ended within the measured time */
    uint64_t direct_replies; /* among them */
    uint64_t behind;         /* due within the measured time, and never sent */
    uint32_t sessions_lost;
    struct bench_interval *timeline; /* the caller's to free() */
    unsigned interval_count;
    double client_cpu_seconds;
};

/* Returns 0 if the load ran, whatever became of its calls. Else 1, after a line on stderr. */
int call_load(const struct bench_options *options, const char *socket, const char *service,
              const struct input *commands, struct call_result *result);

/* The JSON object of one load, for emit(). */
cJSON *call_json(const struct bench_options *options, const struct input *commands,
                 const struct call_result *result);

/* logbench call. Returns its exit code. */
int call_run(struct bench_options *options, struct bench_cluster *cluster);

#endif
