/* SPDX-License-Identifier: Apache-2.0
 *
 * See intervals.h.
 */
#include "intervals.h"

#include <stdlib.h>
#include <time.h>

const struct percentile percentiles[PERCENTILES] = {
    {"p50", "p50", 0.5},      {"p90", "p90", 0.9},         {"p99", "p99", 0.99},
    {"p999", "p99.9", 0.999}, {"p9999", "p99.99", 0.9999}, {"max", "max", 1},
};

bool percentile_is_known(double fraction, uint64_t count)
{
    if (fraction == 1 || fraction == 0.5)
        return count > 0;
    return (1 - fraction) * ((double)count + 0.5) >= 1;
}

void intervals_begin(struct intervals *intervals, double delay_seconds, double seconds)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    intervals_release(intervals);
    intervals->seconds = seconds;
    intervals->began_s = (double)now.tv_sec + (double)now.tv_nsec / 1e9 + delay_seconds;
}

void intervals_release(struct intervals *intervals)
{
    free(intervals->entries);
    *intervals = (struct intervals){0};
}

uint32_t intervals_of(double seconds)
{
    return seconds < 1 ? 1 : (uint32_t)seconds;
}

uint64_t intervals_bucket_ns(const struct leat_histogram *histogram, unsigned bucket)
{
    if (bucket < LEAT_HISTOGRAM_SUB_COUNT)
        return bucket;
    uint64_t next = bucket % LEAT_HISTOGRAM_SUB_COUNT + LEAT_HISTOGRAM_SUB_COUNT + 1;
    uint64_t last_ns = (next << (bucket / LEAT_HISTOGRAM_SUB_COUNT - 1)) - 1;
    return last_ns < histogram->max_ns ? last_ns : histogram->max_ns;
}

static void entry_add(struct intervals *intervals, struct interval_entry entry)
{
    if (intervals->count == intervals->capacity) {
        size_t capacity = intervals->capacity ? 2 * intervals->capacity : 4096;
        struct interval_entry *entries = reallocarray(intervals->entries, capacity, sizeof(entry));
        intervals->lacks_memory |= !entries;
        if (!entries)
            return;
        intervals->entries = entries;
        intervals->capacity = capacity;
    }
    intervals->entries[intervals->count++] = entry;
}

static void second_end(struct interval_recorder *recorder)
{
    struct leat_histogram *current = &recorder->current;
    for (unsigned bucket = 0; bucket < LEAT_HISTOGRAM_BUCKETS; bucket++) {
        if (current->buckets[bucket] > 0)
            entry_add(&recorder->ended, (struct interval_entry){
                                            recorder->second, intervals_bucket_ns(current, bucket),
                                            current->buckets[bucket]});
    }
    leat_histogram_reset(current);
}

void intervals_record(struct interval_recorder *recorder, double seconds, uint64_t elapsed_ns,
                      uint64_t latency_ns)
{
    uint64_t second = elapsed_ns / 1000000000u;
    if (second > recorder->second && recorder->second + 1 < intervals_of(seconds)) {
        second_end(recorder);
        recorder->second =
            second < intervals_of(seconds) ? (uint32_t)second : intervals_of(seconds) - 1;
    }
    leat_histogram_record(&recorder->current, latency_ns);
}

static int entry_order(const void *one, const void *other)
{
    const struct interval_entry *a = one, *b = other;
    if (a->second != b->second)
        return a->second < b->second ? -1 : 1;
    return (a->value_ns > b->value_ns) - (a->value_ns < b->value_ns);
}

void intervals_collect(struct intervals *all, struct interval_recorder *recorder)
{
    second_end(recorder);
    for (size_t i = 0; i < recorder->ended.count; i++)
        entry_add(all, recorder->ended.entries[i]);
    all->lacks_memory |= recorder->ended.lacks_memory;
    intervals_release(&recorder->ended);
    if (all->count > 0)
        qsort(all->entries, all->count, sizeof(*all->entries), entry_order);
}

static uint64_t value_at(const struct interval_entry *entry, uint64_t total, double fraction)
{
    uint64_t wanted = (uint64_t)(fraction * (double)total + 0.5);
    for (uint64_t seen = entry->count; seen < wanted; seen += entry->count)
        entry++;
    return entry->value_ns;
}

void intervals_add_json(cJSON *object, const struct intervals *intervals)
{
    cJSON *seconds = cJSON_AddObjectToObject(object, "seconds_us");
    for (unsigned p = 0; p < PERCENTILES; p++) {
        cJSON *list = cJSON_AddArrayToObject(seconds, percentiles[p].key);
        size_t at = 0;
        for (uint32_t second = 0; second < intervals_of(intervals->seconds); second++) {
            size_t first = at;
            uint64_t total = 0;
            while (at < intervals->count && intervals->entries[at].second == second)
                total += intervals->entries[at++].count;
            if (!percentile_is_known(percentiles[p].fraction, total)) {
                cJSON_AddItemToArray(list, cJSON_CreateNull());
                continue;
            }
            double value_us =
                (double)value_at(&intervals->entries[first], total, percentiles[p].fraction) / 1e3;
            cJSON_AddItemToArray(list, cJSON_CreateNumber(value_us));
        }
    }
}
