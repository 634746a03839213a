/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_BENCH_STANDARD_H
#define LEAT_BENCH_STANDARD_H

#include "bench.h"

#define STANDARD_SECONDS 10
#define STANDARD_PAGE    "logbench.html"

/* Returns 0, or 1 after a line on stderr. */
int standard_run(const struct bench_options *options, struct bench_cluster *cluster,
                 const struct bench_limits *limits);

#endif
