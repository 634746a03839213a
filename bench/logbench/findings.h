/* SPDX-License-Identifier: Apache-2.0
 *
 * What logbench report says about the cluster beside its loads: the findings of leat doctor, and
 * the round trips to the other nodes. Main thread only. Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_FINDINGS_H
#define LEAT_BENCH_FINDINGS_H

#include "bench.h"

/* Runs leat doctor. Returns the report's last object, which findings_end takes. */
cJSON *findings_begin(const struct bench_options *options, const struct bench_limits *limits);
/* Keeps the lowest round trip to each peer that the node has told so far. Under load, those that
 * it tells include queues. */
void findings_look(cJSON *findings, const char *socket);
void findings_end(const struct bench_options *options, const struct bench_limits *limits,
                  cJSON *findings);

#endif
