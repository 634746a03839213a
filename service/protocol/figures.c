/* SPDX-License-Identifier: Apache-2.0
 *
 * See figures.h. Tests: tests/unit/test_figures.c.
 */
#include "protocol/figures.h"

/* The middle of the bucket. It is never 0, which stands for no latency. */
static uint32_t bucket_us(unsigned bucket)
{
    unsigned shift = (unsigned)greater(bucket >> LATENCY_BITS, 1) - 1;
    uint32_t least_us = (bucket - (shift << LATENCY_BITS)) << shift;
    return (uint32_t)greater(least_us + (1u << shift) / 2, 1);
}

static void latencies_between(struct figures *figures, const uint32_t *begin, const uint32_t *end)
{
    uint64_t total = 0, below = 0;
    figures->p50_us = figures->p99_us = figures->max_us = 0;
    for (unsigned i = 0; i < LATENCY_BUCKETS; i++)
        total += end[i] - begin[i];
    for (unsigned i = 0; below < total; below += end[i] - begin[i], i++) {
        figures->max_us = bucket_us(i);
        if (100 * below < 50 * total)
            figures->p50_us = figures->max_us;
        if (100 * below < 99 * total)
            figures->p99_us = figures->max_us;
    }
}

/* A single one does not round to nothing. */
static uint32_t per_10_s(uint64_t count, uint64_t span_ns)
{
    uint64_t span_ms = span_ns / MILLISECOND;
    return saturated_32(greater((count * 10000 + span_ms / 2) / span_ms, count > 0));
}

void figures_between(struct figures *figures, const struct meter_reading *begin,
                     const struct meter_reading *end)
{
    uint64_t span_ns = greater(end->time_ns - begin->time_ns, SECOND);
    uint64_t commands = end->commands - begin->commands;
    uint64_t busy_ns = end->busy_ns - lesser(begin->busy_ns, end->busy_ns);
    figures->commands = end->commands;
    figures->rejections = end->rejections;
    figures->command_rate = per_10_s(commands, span_ns);
    figures->rejection_rate = per_10_s(end->rejections - begin->rejections, span_ns);
    figures->handler_ns = commands > 0 ? (end->handler_ns - begin->handler_ns) / commands : 0;
    figures->busy_permille = (uint32_t)lesser((1000 * busy_ns + span_ns / 2) / span_ns, 1000);
    latencies_between(figures, begin->latencies, end->latencies);
}

static void figures_raise(struct figures *worst, const struct figures *other)
{
    worst->flags = FIGURES_MEASURED;
    worst->commands = greater(worst->commands, other->commands);
    worst->rejections = greater(worst->rejections, other->rejections);
    worst->handler_ns = greater(worst->handler_ns, other->handler_ns);
    worst->command_rate = (uint32_t)greater(worst->command_rate, other->command_rate);
    worst->rejection_rate = (uint32_t)greater(worst->rejection_rate, other->rejection_rate);
    worst->busy_permille = (uint32_t)greater(worst->busy_permille, other->busy_permille);
    worst->p50_us = (uint32_t)greater(worst->p50_us, other->p50_us);
    worst->p99_us = (uint32_t)greater(worst->p99_us, other->p99_us);
    worst->max_us = (uint32_t)greater(worst->max_us, other->max_us);
}

/* A standby works in batches and may be writing a snapshot, and no caller waits for it. */
struct figures service_figures(const struct control *control, const bool runs[CONTROL_MEMBERS])
{
    struct figures answering = {0}, all = {0};
    bool has_publisher = false;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &control->members[i];
        has_publisher |= runs[i] && member->role == LEAT_SERVER_PUBLISHER;
        if (!runs[i] || !member_serves(member, 0) || !member_measures(member))
            continue;
        figures_raise(&all, &member->figures);
        if (member->role == LEAT_SERVER_PUBLISHER || (member->figures.flags & FIGURES_HAS_RINGS))
            figures_raise(&answering, &member->figures);
    }
    if (has_publisher) /* the only process is a standby from a load until its next output */
        all.p50_us = all.p99_us = all.max_us = 0;
    answering.commands = all.commands; /* of the process that has served longest */
    answering.rejections = all.rejections;
    return answering.flags ? answering : all;
}
