/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench compare: sets the figures of two files of --json output side by side.
 * Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_COMPARE_H
#define LEAT_BENCH_COMPARE_H

#include "bench.h"

/* Returns 0, or 1 after a line on stderr. */
int compare_run(const struct bench_options *options, const char *const paths[2]);

#endif
