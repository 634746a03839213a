/* SPDX-License-Identifier: Apache-2.0
 *
 * Between records, a gateway estimates log time with its monotonic clock. Its wall clock decides
 * nothing. The estimate is fresh once a record of its own has come back quickly. Before that, the
 * newest record may be of any age.
 */
#include <time.h>

#include "server/kv.h"

#define FRESH_MS      500u
#define SLACK_MS      30000u /* beyond the time that a record may wait for the cluster */
#define TICK_MS       25u    /* while log time may be standing still */
#define LEASE_TICK_MS 1000u  /* so that a gateway's restart prolongs a lease by no more */

static int64_t offset_ms; /* log time minus the monotonic clock */
static bool has_offset, is_fresh, may_be_frozen;
static uint64_t observed_ms, ticked_ms, seen_ticks;

static uint64_t clock_read_ms(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t clock_now_ms(void)
{
    return clock_read_ms(CLOCK_BOOTTIME);
}

void clock_reset(void)
{
    has_offset = is_fresh = may_be_frozen = false;
    ticked_ms = clock_now_ms() + 1;
}

void clock_observe(uint64_t former_log_ns, uint64_t sent_ms)
{
    const struct store_more *more = &kv.store->more;
    observed_ms = clock_now_ms();
    int64_t seen_ms = (int64_t)(more->log_ns / 1000000 - observed_ms);
    if (sent_ms != 0)
        is_fresh = observed_ms - sent_ms < FRESH_MS;
    if (!has_offset || (sent_ms != 0 && is_fresh) || more->time.is_frozen || seen_ms > offset_ms)
        offset_ms = seen_ms;
    has_offset = true;
    may_be_frozen = more->log_ns == former_log_ns && kv.store->head.version >= 2;
    if (more->ticks != seen_ticks)
        ticked_ms = observed_ms + 1; /* rounded up, so that a tick never counts too much */
    seen_ticks = more->ticks;
}

/* How far log time is thought to have moved since the newest record. */
static uint64_t ahead_ms(uint64_t now_ms)
{
    int64_t ahead = (int64_t)(now_ms - kv.store->more.log_ns / 1000000) + offset_ms;
    return has_offset && ahead > 0 ? (uint64_t)ahead : 0;
}

void clock_estimate(struct call *call)
{
    uint64_t ahead = ahead_ms(clock_now_ms());
    call->time = kv.store->more.time;
    call->time.keys_ms += ahead;
    call->time.leases_ms += ahead;
    call->is_time_stale = !is_fresh;
    if (!is_fresh) /* for TIME, which a session answers at once */
        call->time.skew_ms = (int64_t)(call->time.keys_ms - clock_read_ms(CLOCK_REALTIME));
}

struct clock_note clock_note(void)
{
    uint64_t now_ms = clock_now_ms();
    return (struct clock_note){.log_ms = kv.store->more.log_ns / 1000000 + ahead_ms(now_ms),
                               .slack_ms = is_fresh ? kv.timeout_ms + SLACK_MS : 0,
                               .ticks = seen_ticks,
                               .elapsed_ms = now_ms > ticked_ms ? now_ms - ticked_ms : 0,
                               .wall_ms = clock_read_ms(CLOCK_REALTIME)};
}

bool clock_wants_record(void)
{
    const struct store *store = kv.store;
    uint64_t now_ms = clock_now_ms();
    bool has_leases = store->heaps[HEAP_LEASES].count > 0;
    struct call call;
    if (!has_leases && store->heaps[HEAP_KEYS].count == 0)
        return false;
    clock_estimate(&call);
    return !is_fresh || store_has_due(store, &call.time) ||
           (may_be_frozen && now_ms >= ticked_ms + TICK_MS) ||
           (has_leases && store->head.version >= 2 && now_ms - observed_ms >= LEASE_TICK_MS);
}
