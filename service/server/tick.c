/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends a tick when a timer or a session needs the time to move on a quiet log (SV2). The log's
 * time is at least its last record's, plus what has passed since that was read. The record may have
 * been old then, so the wall clock may cause one earlier tick for each deadline.
 * Tests: tests/apps/service/test_service_failover.py.
 */
#include "server/live.h"

#define TICK_REST_NS MILLISECOND

static bool tick_append(struct live *live)
{
    const struct tagged tick = tagged_of((struct tag){.kind = TAG_TICK});
    void *bytes;
    if (leat_claim(live->client, live->command_log, sizeof(tick), &bytes) != LEAT_OK)
        return false;
    memcpy(bytes, &tick, sizeof(tick));
    if (leat_publish(live->client, LEAT_ACK_DURABLE | LEAT_STORED, UINT64_MAX, 0, NULL) == LEAT_OK)
        return true;
    leat_claim_abort(live->client);
    return false;
}

void ticker_step(struct live *live)
{
    struct ticker *ticker = &live->ticker;
    const struct machine *machine = &live->server.first;
    uint64_t deadline_ns = machine_tick_ns(machine);
    if (deadline_ns == UINT64_MAX || ticker->is_in_flight || !live->is_at_end ||
        !live->is_caught_up || !live->is_connected)
        return;
    uint64_t patience_ns = live->publisher.state == PUBLISHER_ON ? 0 : publisher_patience_ns(live);
    uint64_t wanted_ns = time_after(greater(deadline_ns, machine->progress.time_ns), patience_ns);
    uint64_t log_ns = machine->progress.time_ns + (live->now_ns - live->worked_ns);
    uint64_t timer_ns = timers_due_ns(&machine->timers);
    if (deadline_ns == timer_ns && ticker->guessed_ns != timer_ns)
        log_ns = greater(log_ns, system_clock_ns(CLOCK_REALTIME));
    uint64_t due_ns =
        greater(time_after(live->now_ns, wanted_ns - lesser(wanted_ns, log_ns)), ticker->rest_ns);
    if (live->now_ns < due_ns) {
        live_wake_at(live, due_ns);
        return;
    }
    ticker->is_in_flight = tick_append(live);
    if (ticker->is_in_flight)
        ticker->guessed_ns = deadline_ns;
    ticker->rest_ns = live->now_ns + TICK_REST_NS;
    live->has_worked = true;
}
