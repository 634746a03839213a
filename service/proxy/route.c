/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves a local caller's only session between the log and a ring (SD2). protocol/direct_stream.h
 * has the states. Tests: tests/service_sim, tests/apps/service/test_service_direct.py.
 */
#include <assert.h>

#include "proxy/proxy_private.h"

#define CALL_BYTES      128u /* of the ring, for each call that may be in flight */
#define RING_MIN_BYTES  SERVICE_LIMIT(64u << 10, 0u)
#define RING_MAX_BYTES  SERVICE_LIMIT(512u << 10, 328u)
#define READ_BYTES      SERVICE_LIMIT(128u << 10, 136u) /* in one step */
#define ACK_ALONE_BYTES SERVICE_LIMIT(512u << 10, 600u) /* as ACK_BYTES, but without a call */
#define CONNECT_NS      (150 * MILLISECOND)             /* keepalives wait meanwhile */
#define BACKLOG_NS      SECOND /* for a backlog to come through the log instead */
#define RETRY_MIN_NS    (10 * MILLISECOND)
#define RETRY_MAX_NS    (2 * SECOND)

/* Silence is counted in looks, so that a stall of the whole host does not look like one. */
#define OVERDUE_LOOKS 2u  /* without a beat, while a durable call has no reply */
#define IDLE_LOOKS    16u /* without a beat, at any time */

/* ---- joining ---- */

/* A ring that has served for a while is worth another attempt soon. */
static void route_drop_ring(struct proxy_route *route, uint64_t now_ns)
{
    bool has_served = route->joined_ns != 0 && now_ns > route->joined_ns + RETRY_MAX_NS / 8;
    leat_channel_close(&route->channel);
    route->pause_ns = has_served ? 0 : lesser(2 * route->pause_ns + RETRY_MIN_NS, RETRY_MAX_NS);
    route->connect_ns = now_ns + route->pause_ns;
    route->joined_ns = 0;
}

static bool is_open(const struct proxy *proxy)
{
    return proxy->sole && proxy->sole->state == PROXY_OPEN;
}

static uint64_t connect_due_ns(const struct proxy *proxy)
{
    const struct proxy_route *route = &proxy->route;
    return proxy->local.is_direct && is_open(proxy) && proxy->format >= 2 &&
                   route->stream.route == ROUTE_LOG && !route->channel.memory
               ? route->connect_ns
               : UINT64_MAX;
}

static void route_join(struct proxy *proxy)
{
    struct proxy_route *route = &proxy->route;
    if (!is_open(proxy) ||
        send_own(proxy->sole, TAG_USE_RING, route->channel.name[1], (struct span){0}) != LEAT_OK)
        return;
    stream_join_ring(&route->stream, route->channel.name[1], proxy->sole->sent);
    route->joined_ns = proxy->stepped_ns;
    route->acknowledged_pos = route->overdue_looks = route->idle_looks = 0;
    (void)send_flush(proxy);
}

void local_connect_ring(struct proxy *proxy, pthread_mutex_t *lock, bool is_first)
{
    struct proxy_route *route = &proxy->route;
    route->connect_ns = is_first ? 0 : route->connect_ns;
    if (system_now_ns() < connect_due_ns(proxy))
        return;
    struct leat_channel channel = {
        .size = sizeof(channel),
        .name = {proxy->sole->id, system_random_id()},
        .bytes = lesser(greater((uint64_t)proxy->local.in_flight_max * CALL_BYTES, RING_MIN_BYTES),
                        RING_MAX_BYTES)};
    route->connect_ns = UINT64_MAX; /* no other thread connects meanwhile */
    pthread_mutex_unlock(lock);
    int rc =
        leat_channel_connect(proxy->store->socket, proxy_command_log(proxy), CONNECT_NS, &channel);
    pthread_mutex_lock(lock);
    route->has_hung_up = false;
    route->connections++;
    if (rc == LEAT_OK)
        route->channel = channel;
    if (rc != LEAT_OK || !ring_init(&route->ring, channel.memory, channel.bytes))
        route_drop_ring(route, system_now_ns());
    else if (is_first)
        route_join(proxy);
}

/* The process beats in a new ring once it keeps up. */
static void route_await_process(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    if (now_ns - route->looked_ns < RING_LOOK_NS / 4)
        return;
    route->looked_ns = now_ns;
    if (system_channel_has_hung_up(route->channel.descriptor))
        route_drop_ring(route, now_ns);
    else if (atomic_load(&route->ring.header->beats) != 0)
        route_join(proxy);
}

/* ---- reading ---- */

static void take_items(struct proxy *proxy)
{
    struct direct_stream *stream = &proxy->route.stream;
    struct proxy_session *session = proxy->sole;
    for (const struct stream_item *item; (item = stream_take_item(stream));) {
        const uint8_t *key = (const uint8_t *)(item + 1);
        const struct span value = {key + item->key_bytes, item->value_bytes};
        if (item->kind == TAG_EVENT && session->wants_events) {
            session->delivered_bytes += window_bytes(item->key_bytes, value.length);
            proxy->handlers.event(session->owner, stream->ring_offset + item->number,
                                  (struct span){item->has_key ? key : NULL, item->key_bytes},
                                  value);
        } else if (item->kind == TAG_EVENT) {
            continue;
        } else if (item->number != session->answered + 1 || item->number > session->sent) {
            stream->failure = "replies were lost";
        } else {
            session->delivered_bytes += window_bytes(0, value.length);
            proxy->handlers.reply(session->owner, ++session->answered, UINT64_MAX, item->error,
                                  value);
        }
    }
    if (stream->failure)
        session_fail(session, stream->failure);
}

bool route_take_output(struct proxy *proxy, const struct output *output, uint64_t offset)
{
    if (!stream_take_output(&proxy->route.stream, output, offset))
        return false;
    take_items(proxy);
    return true;
}

/* For a ring that has nothing new. */
static bool ring_is_silent(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    if (now_ns - route->looked_ns < RING_LOOK_NS)
        return false;
    uint64_t beats = atomic_load(&route->ring.header->beats);
    route->looked_ns = now_ns;
    route->overdue_looks = beats == route->beats && proxy->durable > proxy->sole->answered
                               ? route->overdue_looks + 1
                               : 0;
    route->idle_looks = beats == route->beats ? route->idle_looks + 1 : 0;
    route->beats = beats;
    return route->overdue_looks >= OVERDUE_LOOKS || route->idle_looks >= IDLE_LOOKS ||
           system_channel_has_hung_up(route->channel.descriptor);
}

static void route_leave(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    uint64_t output_offset = atomic_load(&route->ring.header->output_offset);
    stream_leave_ring(&route->stream);
    if (output_offset > proxy->front.offset) {
        proxy->front.offset = output_offset;
        proxy->command_hash = 0;
    }
    route_drop_ring(route, now_ns);
    route->owes_request = true;
}

bool route_read(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    if (!proxy->sole || session_is_held(proxy->sole))
        return false;
    assert(route->stream.route == ROUTE_RING && route->channel.memory);
    struct ring_header *header = route->ring.header;
    uint64_t state = atomic_load(&header->state), position = route->ring.position;
    int rc = state == RING_DOUBTED ? LEAT_EDIFFERS
                                   : ring_read(&route->ring, &route->stream.bytes, READ_BYTES);
    route->backlog_ns =
        atomic_load(&header->end_pos) > route->ring.position ? now_ns + BACKLOG_NS : 0;
    if (route->ring.position != position) {
        route->looked_ns = now_ns;
        route->beats = atomic_load(&header->beats);
        route->overdue_looks = route->idle_looks = 0;
    } else if (rc == LEAT_OK && state == RING_OPEN && !route->has_hung_up &&
               !ring_is_silent(proxy, now_ns)) {
        return false;
    } else {
        if (state == RING_DOUBTED)
            stream_doubt(&route->stream, atomic_load(&header->checked_number));
        route->was_silent = rc == LEAT_OK && state == RING_OPEN;
        route_leave(proxy, now_ns);
    }
    take_items(proxy);
    return route->stream.route != ROUTE_RING || route->backlog_ns != 0 || rc != LEAT_OK ||
           state != RING_OPEN || route->has_hung_up;
}

/* A ring that was only silent still has its replies kept in every machine, however long ago its
 * process has stopped. Otherwise the answer to the session's last request may be gone, but that
 * request decides the route of later calls. */
bool route_pass_trim(struct proxy_session *session)
{
    struct proxy_route *route = &session->proxy->route;
    enum route_state *state = &route->stream.route;
    if (session->wants_events || session->answered < session->sent)
        return !session->wants_events && *state == ROUTE_LEAVING && route->was_silent;
    if (*state == ROUTE_JOINING)
        route_move(state, ROUTE_RING);
    else if (*state == ROUTE_LEAVING && !route->owes_request)
        route_move(state, ROUTE_LOG);
    return true;
}

/* ---- sending and sleeping ---- */

bool route_acknowledge(struct proxy *proxy)
{
    const struct acknowledgement *read = &proxy->route.stream.read;
    if (send_own(proxy->sole, TAG_ACK, 0, (struct span){read, sizeof(*read)}) != LEAT_OK)
        return false;
    proxy->route.acknowledged_pos = read->position;
    return true;
}

void route_step(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    const struct direct_stream *stream = &route->stream;
    if (!is_open(proxy))
        return;
    if (stream->route == ROUTE_LOG && route->channel.memory)
        route_await_process(proxy, now_ns);
    else if (stream->route == ROUTE_LEAVING && route->owes_request)
        route->owes_request =
            send_own(proxy->sole, TAG_USE_LOG, 0,
                     (struct span){&stream->read, sizeof(stream->read)}) != LEAT_OK;
    else if (route_unacknowledged(proxy) >= ACK_ALONE_BYTES)
        (void)route_acknowledge(proxy);
}

static bool reads_ring(const struct proxy *proxy)
{
    return proxy->route.stream.route == ROUTE_RING && proxy->sole && !session_is_held(proxy->sole);
}

/* Only a look shows that a process hangs. So a caller that awaits events keeps looking while it is
 * idle, and does so quickly once it has missed a beat. */
void route_wait(const struct proxy *proxy, struct system_wait *wait)
{
    const struct proxy_route *route = &proxy->route;
    const struct proxy_session *session = proxy->sole;
    uint64_t span_ns = UINT64_MAX;
    wait->chore_ns = lesser(wait->chore_ns, connect_due_ns(proxy));
    if (reads_ring(proxy)) {
        bool is_waiting = session->answered < session->sent;
        wait->descriptors[1].fd = route->channel.descriptor;
        wait->generation += route->connections;
        wait->is_on_ring = true;
        if (is_waiting || session->wants_events || route->idle_looks > 0)
            span_ns = is_waiting || route->idle_looks > 0 ? RING_LOOK_NS + RING_LOOK_NS / 4
                                                          : IDLE_LOOKS * RING_LOOK_NS;
    } else if (is_open(proxy) && route->stream.route == ROUTE_LOG && route->channel.memory) {
        span_ns = RING_LOOK_NS;
    }
    wait->due_ns =
        lesser(wait->due_ns, time_after(greater(proxy->stepped_ns, proxy->appended_ns), span_ns));
}

bool local_arm(struct proxy *proxy)
{
    proxy->route.is_armed = reads_ring(proxy);
    return !proxy->route.is_armed || ring_may_sleep(&proxy->route.ring);
}

void local_disarm(struct proxy *proxy, bool has_rung)
{
    struct proxy_route *route = &proxy->route;
    if (!route->is_armed)
        return;
    route->is_armed = false;
    atomic_store_explicit(&route->ring.header->ticket, 0, memory_order_relaxed);
    if (has_rung && !system_channel_drain(route->channel.descriptor))
        route->has_hung_up = true;
}
