/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends a tick when a timer or a session needs the time to move on a quiet log (SV2).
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
    if (deadline_ns == UINT64_MAX || ticker->is_in_flight || live->reading != READING_AT_END ||
        live->status.state != PROCESS_SERVING || !live->is_connected)
        return;
    uint64_t due_ns =
        ticker_due_ns(ticker, &live->publisher, machine, live->now_ns - live->worked_ns,
                      live->now_ns, system_clock_ns(CLOCK_REALTIME));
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
