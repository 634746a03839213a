/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes latencies in HdrHistogram's formats. PREFIX.hgrm is the percentile distribution, in
 * microseconds. PREFIX.hlog is the interval log, version 1.3, with values in nanoseconds. Debian
 * has no package of HdrHistogram's C library. Main thread only.
 * Tests: tests/bench/test_calls.py, where the Java library reads both.
 */
#ifndef LEAT_BENCH_HDR_H
#define LEAT_BENCH_HDR_H

#include "intervals.h"

/* Each returns 0, or 1 after a line on stderr. */

/* Whether the files can be written. It changes neither. */
int hdr_check(const char *prefix);
int hdr_write(const char *prefix, const struct leat_histogram *latency,
              const struct intervals *intervals);

#endif
