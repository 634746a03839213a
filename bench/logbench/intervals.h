/* SPDX-License-Identifier: Apache-2.0
 *
 * The latencies of each second of a load. A latency belongs to the second in which its request
 * ended. The last second takes the rest of the measured time, and what ends after it.
 *
 * Each client's thread has a recorder. After that thread has ended, the main thread collects it.
 * Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_INTERVALS_H
#define LEAT_BENCH_INTERVALS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/histogram.h"
#include "base/text/json.h"

/* A bucket that is not empty. */
struct interval_entry {
    uint32_t second;
    uint64_t value_ns; /* the bucket's highest value, or the second's maximum */
    uint64_t count;
};

struct intervals {
    struct interval_entry *entries; /* once collected, in the order of second and value */
    size_t count, capacity;
    bool lacks_memory;
    double seconds; /* the measured time */
    double began_s; /* its start, since 1970 */
};

struct interval_recorder {
    struct intervals ended;
    uint32_t second;
    struct leat_histogram current;
};

/* Empties it, for a measured time that begins `delay_seconds` from now. */
void intervals_begin(struct intervals *intervals, double delay_seconds, double seconds);
void intervals_release(struct intervals *intervals);
uint32_t intervals_of(double seconds);

/* `elapsed_ns` counts from the start of the measured time, which lasts `seconds`. */
void intervals_record(struct interval_recorder *recorder, double seconds, uint64_t elapsed_ns,
                      uint64_t latency_ns);
/* Moves the recorder's entries to `all`. */
void intervals_collect(struct intervals *all, struct interval_recorder *recorder);

/* Adds "seconds_us", with an array for each percentile. It leaves out seconds without a value. */
void intervals_add_json(cJSON *object, const struct intervals *intervals);

/* The highest value that `histogram` cannot tell from those in this bucket. */
uint64_t intervals_bucket_ns(const struct leat_histogram *histogram, unsigned bucket);

struct percentile {
    const char *key, *name;
    double fraction;
};

/* From p50 to the maximum. */
#define PERCENTILES 6u
extern const struct percentile percentiles[PERCENTILES];

/* False: so few values say nothing about this percentile. */
bool percentile_is_known(double fraction, uint64_t count);

#endif
