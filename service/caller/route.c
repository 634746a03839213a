/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves a caller with direct replies between the log and a ring (SD2). protocol/calls.h has the
 * states. Tests: tests/service_sim, tests/apps/service/test_service_direct.py.
 */
#include <assert.h>

#include "caller/caller_private.h"

#define CALL_BYTES     128u /* of the ring, for each call that may be in flight */
#define RING_MIN_BYTES SERVICE_LIMIT(64u << 10, 0u)
#define RING_MAX_BYTES SERVICE_LIMIT(512u << 10, 328u)
#define READ_BYTES     SERVICE_LIMIT(128u << 10, 136u) /* in one pump */
#define CONNECT_NS     (150 * MILLISECOND)             /* keepalives wait meanwhile */
#define BACKLOG_NS     SECOND /* for a backlog to come through the log instead */
#define RETRY_MIN_NS   (10 * MILLISECOND)
#define RETRY_MAX_NS   (2 * SECOND)

/* Silence is counted in looks, so that a stall of the whole host does not look like one. */
#define LOOK_NS       (16 * MILLISECOND)
#define OVERDUE_LOOKS 2u  /* without a beat, while a durable call has no reply */
#define IDLE_LOOKS    16u /* without a beat, at any time */

/* A ring that has served for a while is worth another attempt soon. */
static void route_drop_ring(struct caller_route *route, uint64_t now_ns)
{
    bool has_served = route->joined_ns != 0 && now_ns > route->joined_ns + RETRY_MAX_NS / 8;
    leat_channel_close(&route->channel);
    route->pause_ns = has_served ? 0 : lesser(2 * route->pause_ns + RETRY_MIN_NS, RETRY_MAX_NS);
    route->connect_ns = now_ns + route->pause_ns;
    route->joined_ns = 0;
}

bool route_wants_ring(const struct leat_caller *caller)
{
    const struct calls *calls = &caller->calls;
    return caller->is_direct && calls->state == CALLER_OPEN && calls->format >= 2 &&
           calls->route == ROUTE_LOG && !caller->route.channel.memory &&
           system_now_ns() >= caller->route.connect_ns;
}

void route_connect(struct leat_caller *caller)
{
    struct caller_route *route = &caller->route;
    struct leat_channel channel = {
        .size = sizeof(channel),
        .name = {caller->calls.session, system_random_id()},
        .bytes = lesser(greater((uint64_t)caller->in_flight_max * CALL_BYTES, RING_MIN_BYTES),
                        RING_MAX_BYTES)};
    route->connect_ns = UINT64_MAX; /* no other thread connects meanwhile */
    pthread_mutex_unlock(&caller->lock);
    int rc = leat_channel_connect(caller->store.socket, caller->store.logs[STORE_IN], CONNECT_NS,
                                  &channel);
    pthread_mutex_lock(&caller->lock);
    route->has_hung_up = false;
    if (rc == LEAT_OK)
        route->channel = channel;
    if (rc != LEAT_OK || !ring_init(&route->ring, channel.memory, channel.bytes))
        route_drop_ring(route, system_now_ns());
}

void route_join(struct leat_caller *caller)
{
    struct caller_route *route = &caller->route;
    if (!route->channel.memory || caller->calls.route != ROUTE_LOG ||
        caller->calls.state != CALLER_OPEN ||
        caller_try_send(caller, TAG_USE_RING, route->channel.name[1], (struct span){0}) != LEAT_OK)
        return;
    calls_join_ring(&caller->calls, route->channel.name[1]);
    route->joined_ns = caller->sent_ns;
    route->acknowledged_pos = route->overdue_looks = route->idle_looks = 0;
}

void route_acknowledge(struct leat_caller *caller)
{
    const struct acknowledgement *read = &caller->calls.read;
    if (caller_try_send(caller, TAG_ACK, 0, (struct span){read, sizeof(*read)}) == LEAT_OK)
        caller->route.acknowledged_pos = read->position;
}

/* For a ring that has nothing new. */
static bool ring_is_silent(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_route *route = &caller->route;
    if (now_ns - route->looked_ns < LOOK_NS)
        return false;
    uint64_t beats = atomic_load(&route->ring.header->beats);
    route->looked_ns = now_ns;
    route->overdue_looks = beats == route->beats && caller->durable > caller->calls.ended
                               ? route->overdue_looks + 1
                               : 0;
    route->idle_looks = beats == route->beats ? route->idle_looks + 1 : 0;
    route->beats = beats;
    return route->overdue_looks >= OVERDUE_LOOKS || route->idle_looks >= IDLE_LOOKS ||
           system_channel_has_hung_up(route->channel.descriptor);
}

int route_read(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_route *route = &caller->route;
    struct ring_header *header = route->ring.header;
    uint64_t state = atomic_load(&header->state), position = route->ring.position;
    assert(caller->calls.route == ROUTE_RING && route->channel.memory);
    int rc = state == RING_DOUBTED ? LEAT_EDIFFERS
                                   : ring_read(&route->ring, &caller->calls.stream, READ_BYTES);
    route->backlog_ns =
        atomic_load(&header->end_pos) > route->ring.position ? now_ns + BACKLOG_NS : 0;
    if (route->ring.position != position) {
        route->looked_ns = now_ns;
        route->beats = atomic_load(&header->beats);
        route->overdue_looks = route->idle_looks = 0;
        return LEAT_OK;
    }
    if (rc == LEAT_OK && state == RING_OPEN && !route->has_hung_up &&
        !ring_is_silent(caller, now_ns))
        return LEAT_EAGAIN;
    if (state == RING_DOUBTED)
        calls_doubt(&caller->calls, atomic_load(&header->checked_number));
    calls_leave_ring(&caller->calls, atomic_load(&header->output_offset));
    route_drop_ring(route, now_ns);
    route->owes_request = true;
    return LEAT_OK;
}

/* The answer to its last request may be gone, but that request decides the route of later calls. */
void route_pass_trim(struct leat_caller *caller)
{
    enum route_state *state = &caller->calls.route;
    if (*state == ROUTE_JOINING)
        route_move(state, ROUTE_RING);
    else if (*state == ROUTE_LEAVING && !caller->route.owes_request)
        route_move(state, ROUTE_LOG);
}

/* The process beats in a new ring once it keeps up. */
static void route_await_process(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_route *route = &caller->route;
    if (route->looked_ns == now_ns)
        return;
    route->looked_ns = now_ns;
    if (system_channel_has_hung_up(route->channel.descriptor))
        route_drop_ring(route, now_ns);
    else if (atomic_load(&route->ring.header->beats) != 0)
        route_join(caller);
}

void route_step(struct leat_caller *caller, uint64_t now_ns)
{
    struct caller_route *route = &caller->route;
    const struct calls *calls = &caller->calls;
    if (calls->state != CALLER_OPEN)
        return;
    if (calls->route == ROUTE_LOG && route->channel.memory)
        route_await_process(caller, now_ns);
    else if (calls->route == ROUTE_LEAVING && route->owes_request)
        route->owes_request =
            caller_try_send(caller, TAG_USE_LOG, 0,
                            (struct span){&calls->read, sizeof(calls->read)}) != LEAT_OK;
    else if (route_unacknowledged(caller) >= ACK_ALONE_BYTES)
        route_acknowledge(caller);
    if (route_wants_ring(caller))
        caller_note(caller, CALLER_WANTS_RING);
}

/* A call's result would wake the caller shortly before its reply does. So it leaves the client's
 * descriptor out while replies come promptly and nothing waits to be sent. */
bool route_sleep(struct leat_caller *caller, uint64_t waited_ns, uint64_t sleep_ns)
{
    struct caller_route *route = &caller->route;
    bool is_waiting = caller->calls.ended < caller->calls.sent, has_rung = false;
    bool needs_client = !is_waiting || waited_ns >= LOOK_NS || caller->is_blocked ||
                        caller->run.count > 0 || caller->calls.state != CALLER_OPEN;
    int descriptor = route->channel.descriptor;
    uint64_t ring = caller->calls.read.ring;
    if (!ring_may_sleep(&route->ring))
        sleep_ns = 0;
    bool goes_on =
        caller_sleep(caller, descriptor, needs_client ? caller->descriptor : -1,
                     lesser(sleep_ns, is_waiting ? LOOK_NS + LOOK_NS / 4 : SECOND), &has_rung);
    if (caller->calls.route != ROUTE_RING || caller->calls.read.ring != ring)
        return goes_on; /* another thread has closed the channel */
    atomic_store_explicit(&route->ring.header->ticket, 0, memory_order_relaxed);
    if (has_rung && !system_channel_drain(descriptor))
        route->has_hung_up = true;
    return goes_on;
}
