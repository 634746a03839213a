/* SPDX-License-Identifier: Apache-2.0
 *
 * How fast a service answers: a process's figures from two readings of its counters, and the
 * service's from those of its processes. No decision of a process depends on them.
 */
#ifndef LEAT_SERVICE_FIGURES_H
#define LEAT_SERVICE_FIGURES_H

#include "machine/control.h"

#define FIGURES_SECONDS    10u  /* that they cover */
#define SATURATED_PERMILLE 900u /* as in deploy/monitoring/service-alerts.yml */

/* A histogram of microseconds has 16 buckets for each power of two. */
#define LATENCY_BITS    4u
#define LATENCY_BUCKETS ((33 - LATENCY_BITS) << LATENCY_BITS)

/* Only the differences between two readings mean anything. */
struct meter_reading {
    uint64_t time_ns;
    uint64_t commands, rejections;
    uint64_t handler_ns, busy_ns;
    uint32_t latencies[LATENCY_BUCKETS];
};

static inline uint32_t saturated_32(uint64_t value)
{
    return (uint32_t)lesser(value, UINT32_MAX);
}

static inline unsigned latency_bucket(uint64_t latency_ns)
{
    uint32_t us = saturated_32(latency_ns / 1000);
    unsigned shift = 31 - LATENCY_BITS - (unsigned)__builtin_clz(us | 1u << LATENCY_BITS);
    return (shift << LATENCY_BITS) + (us >> shift);
}

/* Sets all but the lag and the flags. */
void figures_between(struct figures *figures, const struct meter_reading *begin,
                     const struct meter_reading *end);

/* The worst of each figure among the serving processes that answer callers. If none of those
 * measures, the other processes give them, but no latencies beside a publisher. `runs` says which
 * members run. */
struct figures service_figures(const struct control *control, const bool runs[CONTROL_MEMBERS]);

static inline bool member_measures(const struct member *member)
{
    return member->figures.flags & FIGURES_MEASURED;
}

/* For how long a command has waited for the process. */
static inline uint64_t member_lag_ns(const struct member *member)
{
    return greater(member->lag_ns, member->figures.lag_us * 1000ull);
}

#endif
