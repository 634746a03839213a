/* SPDX-License-Identifier: Apache-2.0
 *
 * See meter.h. Tests: tests/unit/test_figures.c. tests/apps/service/test_service_counts.py counts
 * the instructions of the functions that are not inlined.
 */
#include "server/meter.h"

#include "store/system.h"

#define SLICE_POINTS    4u     /* latencies that stand for a slice, at most */
#define CLOCKS_AGREE_NS SECOND /* as between nodes (ADR 0110) */

#define LOAD(word)         atomic_load_explicit(&(word), memory_order_relaxed)
#define STORE(word, value) atomic_store_explicit(&(word), value, memory_order_relaxed)
#define ADD(word, more)    STORE(word, LOAD(word) + (more))

static uint64_t time_since(uint64_t then_ns, uint64_t now_ns)
{
    return now_ns - lesser(then_ns, now_ns);
}

/* ---- the program's thread ---- */

static inline void note_work(struct meter *meter, uint64_t now_ns)
{
    uint64_t busy = LOAD(meter->busy);
    if (busy % 2 == 0)
        STORE(meter->busy, busy + 1 - 2 * now_ns);
}

__attribute__((noinline)) void meter_begin(struct meter *meter, uint64_t record_ns)
{
    meter->began_ns = system_now_ns();
    meter->first_ns = record_ns;
    STORE(meter->oldest_ns, record_ns);
    note_work(meter, meter->began_ns);
}

/* A slice's replies leave together, and its commands count as spread evenly over its log time. No
 * latency is shorter than the slice, even if this host's clock is behind the leader's. */
static void note_latencies(struct meter *meter, uint64_t count, uint64_t last_ns, uint64_t now_ns)
{
    uint64_t log_now_ns = now_ns + LOAD(meter->log_clock_ns);
    uint64_t latency_ns = greater(time_since(last_ns, log_now_ns), now_ns - meter->began_ns);
    uint64_t spread_ns = count > 1 ? time_since(meter->first_ns, last_ns) : 0;
    for (uint64_t left = spread_ns > 0 ? lesser(count, SLICE_POINTS) : 1; left > 1; left--) {
        uint64_t share = count / left, step_ns = spread_ns / (left - 1);
        ADD(meter->latencies[latency_bucket(latency_ns)], (uint32_t)share);
        count -= share;
        latency_ns += step_ns;
        spread_ns -= step_ns;
    }
    ADD(meter->latencies[latency_bucket(latency_ns)], (uint32_t)count);
}

__attribute__((noinline)) static void slice_end(struct meter *meter, const struct machine *machine,
                                                uint64_t now_ns, enum meter_slice slice)
{
    uint64_t count = machine->commands - meter->seen_commands;
    if (slice != SLICE_OLD && count > 0) {
        meter->counted_offset = machine->progress.offset;
        ADD(meter->handler_ns, now_ns - meter->began_ns);
        ADD(meter->commands, count);
        ADD(meter->rejections, machine->rejections - meter->seen_rejections);
        if (slice == SLICE_AWAITED)
            note_latencies(meter, count, machine->progress.time_ns, now_ns);
    }
    meter->seen_commands = machine->commands;
    meter->seen_rejections = machine->rejections;
    meter->began_ns = 0;
}

__attribute__((noinline)) void meter_pass(struct meter *meter, const struct machine *machine,
                                          uint64_t now_ns, enum meter_slice slice, bool is_behind)
{
    STORE(meter->oldest_ns,
          is_behind ? machine->progress.time_ns : now_ns + LOAD(meter->log_clock_ns));
    if (meter->began_ns != 0)
        slice_end(meter, machine, now_ns, slice);
    else
        note_work(meter, now_ns);
}

__attribute__((noinline)) void meter_rest(struct meter *meter, uint64_t now_ns, bool is_behind)
{
    if (LOAD(meter->busy) % 2 == 1)
        ADD(meter->busy, 2 * now_ns - 1);
    if (!is_behind)
        STORE(meter->oldest_ns, 0);
}

/* ---- the agent ---- */

/* The wall clock is more precise than an append, so it counts unless it is clearly wrong. */
void meter_set_clock(struct meter *meter, uint64_t recent_ns, uint64_t asked_ns)
{
    uint64_t wall_ns = system_clock_ns(CLOCK_REALTIME), now_ns = system_now_ns();
    bool is_wrong = recent_ns != 0 && (wall_ns + CLOCKS_AGREE_NS < recent_ns ||
                                       wall_ns > recent_ns + (now_ns - asked_ns) + CLOCKS_AGREE_NS);
    STORE(meter->log_clock_ns, (is_wrong ? recent_ns + (now_ns - asked_ns) / 2 : wall_ns) - now_ns);
}

uint64_t meter_lag_ns(const struct meter *meter)
{
    uint64_t log_now_ns = system_now_ns() + LOAD(meter->log_clock_ns);
    uint64_t oldest_ns = LOAD(meter->oldest_ns);
    return oldest_ns != 0 ? time_since(oldest_ns, log_now_ns) : 0;
}

static void reading_take(const struct meter *meter, struct meter_reading *reading)
{
    uint64_t busy = LOAD(meter->busy);
    reading->time_ns = system_now_ns();
    reading->busy_ns = (busy + busy % 2 * 2 * reading->time_ns) / 2;
    reading->commands = LOAD(meter->commands);
    reading->rejections = LOAD(meter->rejections);
    reading->handler_ns = LOAD(meter->handler_ns);
    for (unsigned i = 0; i < LATENCY_BUCKETS; i++)
        reading->latencies[i] = LOAD(meter->latencies[i]);
}

/* The ring keeps a reading of each second. Its next place holds the present one. The first
 * reading leaves out the time of the first load, but not the commands that have waited for it. */
void meter_describe(struct meter *meter, struct member *member, bool has_rings)
{
    const uint64_t places = FIGURES_SECONDS + 1;
    bool serves = member_serves(member, 0);
    if (!serves)
        member->figures.lag_us = 0;
    if (meter->reading_count == 0) {
        struct meter_reading *start = &meter->readings[0];
        reading_take(meter, start);
        *start = (struct meter_reading){.time_ns = start->time_ns, .busy_ns = start->busy_ns};
        meter->reading_count = serves;
    }
    uint64_t count = meter->reading_count, first = count - lesser(count, FIGURES_SECONDS);
    struct meter_reading *now = &meter->readings[count % places];
    reading_take(meter, now);
    figures_between(&member->figures, &meter->readings[first % places], now);
    member->figures.flags = (serves ? FIGURES_MEASURED : 0) | (has_rings ? FIGURES_HAS_RINGS : 0);
    meter->reading_count +=
        count > 0 && now->time_ns - meter->readings[(count - 1) % places].time_ns >= SECOND;
}
