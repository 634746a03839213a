/* SPDX-License-Identifier: Apache-2.0
 *
 * A keyspace has one clock for keys and one for leases. In version 1 both are log time. From
 * version 2 on they advance with log time, except where the writers' monotonic clocks refute it:
 *
 * - A step of log time that the writer did not expect does not count for leases. It counts for keys
 *   only if the writer has just started, because it then looks like downtime.
 * - Log time stands still after it has been in the future. Ticks then move both clocks. A tick is a
 *   record whose writer has waited since it applied the previous tick.
 */
#include <stdlib.h>

#include "state/store.h"

#define LEASE_SLACK_MS 2000u
#define TICK_MS_MIN    20u
#define TICK_MS_MAX    100u /* a tick counts at most this, so a frozen clock lags no more */
#define SKEW_SLACK_MS  1000
#define TIME_MS_MAX    (1ull << 46) /* a note's times are outside input */

uint64_t time_start_ms(const struct store_time *time, enum heap_kind kind)
{
    return (kind == HEAP_KEYS ? time->keys_ms : time->leases_ms) +
           (time->is_frozen ? TICK_MS_MAX : 0);
}

/* How long ago the entry expired; negative if it has not. */
static int64_t overdue_ms(const struct entry *entry, const struct store_time *time)
{
    if (!entry || entry->expiry_ms == 0 || (entry->flags & ENTRY_SCRIPT))
        return -1;
    return (int64_t)((entry->flags & ENTRY_INTERNAL ? time->leases_ms : time->keys_ms) -
                     entry->expiry_ms);
}

bool entry_is_due(const struct entry *entry, const struct store_time *time)
{
    return overdue_ms(entry, time) >= 0;
}

bool store_has_due(const struct store *store, const struct store_time *time)
{
    return entry_is_due(heap_top(&store->heaps[HEAP_KEYS]), time) ||
           entry_is_due(heap_top(&store->heaps[HEAP_LEASES]), time);
}

/* Version 1 had one heap, so the order over both is that of expiry and then revision. */
static void due_remove(struct store *store)
{
    const struct store_time *time = &store->more.time;
    while (store_has_due(store, time)) {
        struct entry *key = heap_top(&store->heaps[HEAP_KEYS]);
        struct entry *lease = heap_top(&store->heaps[HEAP_LEASES]);
        int64_t key_ms = overdue_ms(key, time), lease_ms = overdue_ms(lease, time);
        bool is_key =
            !lease ||
            (key && (key_ms != lease_ms ? key_ms > lease_ms : key->revision < lease->revision));
        store_remove(store, is_key ? key : lease, CHANGE_EXPIRED);
    }
}

static void log_follow(struct store_more *more, uint64_t log_ns, const struct clock_note *note)
{
    uint64_t former_ms = more->log_ns / 1000000, step_ms = log_ns / 1000000 - former_ms;
    uint64_t expected_ms = !note                      ? step_ms
                           : note->log_ms > former_ms ? note->log_ms - former_ms
                                                      : 0;
    uint64_t excess_ms = step_ms > expected_ms ? step_ms - expected_ms : 0;
    more->time.leases_ms += excess_ms > LEASE_SLACK_MS ? expected_ms : step_ms;
    more->time.keys_ms +=
        note && note->slack_ms != 0 && excess_ms > note->slack_ms ? expected_ms : step_ms;
    more->time.skew_ms = (int64_t)(more->time.keys_ms - log_ns / 1000000);
    more->time.is_frozen = false;
    more->log_ns = log_ns;
}

static void tick_take(struct store_more *more, const struct clock_note *note)
{
    struct store_time *time = &more->time;
    if (time->is_frozen) {
        uint64_t step_ms = note->elapsed_ms < TICK_MS_MAX ? note->elapsed_ms : TICK_MS_MAX;
        time->keys_ms += step_ms;
        time->leases_ms += step_ms;
    }
    time->is_frozen = more->tick_log_ns == more->log_ns;
    int64_t skew_ms = (int64_t)(time->keys_ms - note->wall_ms % TIME_MS_MAX);
    if (time->is_frozen && llabs(skew_ms - time->skew_ms) > SKEW_SLACK_MS)
        time->skew_ms = skew_ms; /* log time no longer tells the date */
    more->ticks++;
    more->tick_log_ns = more->log_ns;
}

void store_advance(struct store *store, uint64_t log_ns, const struct clock_note *note)
{
    struct store_more *more = &store->more;
    if (store->head.version < 2) {
        more->log_ns = log_ns;
        more->time.keys_ms = more->time.leases_ms = log_ns / 1000000;
    } else {
        if (log_ns > more->log_ns)
            log_follow(more, log_ns, note);
        if (note && note->ticks == more->ticks && note->elapsed_ms >= TICK_MS_MIN)
            tick_take(more, note);
    }
    due_remove(store);
}
