/* SPDX-License-Identifier: Apache-2.0
 *
 * A local caller's ring: gets it from the node, reads it, and gives it up when it is closed or
 * silent (SD2). The ring of a caller's only session has that session's stream. A shared one has
 * chunks of many streams (SD6). Tests: tests/service_sim,
 * tests/apps/service/test_service_direct.py.
 */
#include <assert.h>

#include "proxy/proxy_private.h"

#define CALL_BYTES     128u /* of the ring, for each call that may be in flight */
#define RING_MIN_BYTES SERVICE_LIMIT(64u << 10, 0u)
#define RING_MAX_BYTES SERVICE_LIMIT(512u << 10, 328u)
#define READ_BYTES     SERVICE_LIMIT(128u << 10, 136u) /* in one step */
#define CONNECT_NS     (150 * MILLISECOND)             /* keepalives wait meanwhile */
#define BACKLOG_NS     SECOND /* for a backlog to come through the log instead */
#define RETRY_MIN_NS   (10 * MILLISECOND)
#define RETRY_MAX_NS   (2 * SECOND)

/* Silence is counted in looks, so that a stall of the whole host does not look like one. */
#define OVERDUE_LOOKS 2u  /* without a beat, while a durable call has no reply */
#define IDLE_LOOKS    16u /* without a beat, at any time */

/* ---- connecting ---- */

/* A ring that has served for a while is worth another attempt soon. */
static void route_drop_ring(struct proxy_route *route, uint64_t now_ns)
{
    bool has_served = route->joined_ns != 0 && now_ns > route->joined_ns + RETRY_MAX_NS / 8;
    leat_channel_close(&route->channel);
    route->pause_ns = has_served ? 0 : lesser(2 * route->pause_ns + RETRY_MIN_NS, RETRY_MAX_NS);
    route->connect_ns = now_ns + route->pause_ns;
    route->joined_ns = route->overdue_looks = route->idle_looks = 0;
    route->chunks.head_pos = route->chunks.tail_pos = 0;
    route->is_ready = false;
    route->needs_review = true;
}

static uint64_t connect_due_ns(const struct proxy *proxy)
{
    const struct proxy_route *route = &proxy->route;
    return route->needs_ring && proxy->slot_end > 0 && proxy->format >= 2 && !route->channel.memory
               ? route->connect_ns
               : UINT64_MAX;
}

static struct leat_channel channel_wanted(const struct proxy *proxy)
{
    const uint64_t bytes =
        greater((uint64_t)proxy->local.in_flight_max * CALL_BYTES, RING_MIN_BYTES);
    struct leat_channel channel = {.size = sizeof(channel), .bytes = RING_MAX_BYTES};
    channel.name[0] = proxy->sole ? proxy->sole->id : RING_SHARED;
    channel.name[1] = proxy->sole ? system_random_id() : ring_shared_id(system_random_id());
    if (proxy->sole)
        channel.bytes = lesser(bytes, RING_MAX_BYTES);
    return channel;
}

void local_connect_ring(struct proxy *proxy, pthread_mutex_t *lock, bool is_first)
{
    struct proxy_route *route = &proxy->route;
    route->connect_ns = is_first ? 0 : route->connect_ns;
    if (system_now_ns() < connect_due_ns(proxy))
        return;
    struct leat_channel channel = channel_wanted(proxy);
    route->connect_ns = UINT64_MAX; /* no other thread connects meanwhile */
    pthread_mutex_unlock(lock);
    int rc =
        leat_channel_connect(proxy->store->socket, proxy_command_log(proxy), CONNECT_NS, &channel);
    pthread_mutex_lock(lock);
    route->has_hung_up = false;
    route->connections++;
    if (rc == LEAT_OK)
        route->channel = channel;
    if (rc != LEAT_OK || !ring_init(&route->ring, channel.memory, channel.bytes)) {
        route_drop_ring(route, system_now_ns());
    } else if (is_first) {
        route->is_ready = route->needs_review = true;
        route_step(proxy);
        (void)send_flush(proxy);
    }
}

/* The process beats in a new ring once it keeps up. One of release 0.5 does that also in a shared
 * ring, which it would never fill. */
void reply_ring_await_process(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    const struct ring_header *header = route->ring.header;
    if (now_ns - route->looked_ns < RING_LOOK_NS / 4)
        return;
    route->looked_ns = now_ns;
    bool has_beaten = atomic_load(&header->beats) != 0;
    if (system_channel_has_hung_up(route->channel.descriptor) ||
        (has_beaten && !proxy->local.has_one_session && atomic_load(&header->is_shared) == 0))
        route_drop_ring(route, now_ns);
    else if (has_beaten)
        route->is_ready = route->needs_review = true;
}

/* ---- reading ---- */

/* With many sessions, a call counts as durable unless the appends have waited for a whole look. */
static bool reply_is_overdue(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    if (proxy->sole)
        return proxy->durable > proxy->sole->answered;
    route->may_await = false;
    for (uint32_t slot = 0; slot < proxy->slot_end && !route->may_await; slot++) {
        const struct proxy_session *session = proxy->slots[slot];
        route->may_await =
            session && session_uses_ring(session) && session->answered < session->sent;
    }
    return route->may_await &&
           (proxy->waiting_ns == 0 || now_ns - proxy->waiting_ns < RING_LOOK_NS);
}

/* For a ring that has nothing new. */
static bool ring_is_silent(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    if (now_ns - route->looked_ns < RING_LOOK_NS)
        return false;
    uint64_t beats = atomic_load(&route->ring.header->beats);
    route->looked_ns = now_ns;
    route->overdue_looks =
        reply_is_overdue(proxy, now_ns) && beats == route->beats ? route->overdue_looks + 1 : 0;
    route->idle_looks = beats == route->beats ? route->idle_looks + 1 : 0;
    route->beats = beats;
    return route->overdue_looks >= OVERDUE_LOOKS || route->idle_looks >= IDLE_LOOKS ||
           system_channel_has_hung_up(route->channel.descriptor);
}

/* A caller with one session has read no output meanwhile, and skips what it cannot need. */
static void sole_leave_ring(struct proxy *proxy, uint64_t state, bool is_silent)
{
    const struct ring_header *header = proxy->route.ring.header;
    uint64_t output_offset = atomic_load(&header->output_offset);
    if (state == RING_DOUBTED)
        stream_doubt(&proxy->sole->route.stream, atomic_load(&header->checked_number));
    proxy->route.was_silent = is_silent;
    if (output_offset > proxy->front.offset) {
        proxy->front.offset = output_offset;
        proxy->command_hash = 0;
    }
}

static void sessions_leave_ring(struct proxy *proxy, uint64_t state)
{
    const uint64_t checked_pos = atomic_load(&proxy->route.ring.header->checked_pos);
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (!session)
            continue;
        if (state == RING_DOUBTED)
            route_doubt(session, checked_pos);
        session->route.chunk_pos = 0;
        route_leave(session);
        (void)route_take_items(session, &session->route.stream.bytes); /* it ends a doubted one */
    }
}

/* Error: ECORRUPT. */
static int chunks_take(struct proxy *proxy)
{
    struct queue *chunks = &proxy->route.chunks;
    const uint64_t checked_pos = atomic_load(&proxy->route.ring.header->checked_pos);
    while (queue_bytes(chunks) >= sizeof(struct ring_chunk)) {
        struct ring_chunk *chunk = queue_at(chunks, chunks->head_pos);
        if (chunk->bytes != queue_extent(chunk->bytes))
            return LEAT_ECORRUPT;
        if (queue_bytes(chunks) < sizeof(*chunk) + chunk->bytes)
            break;
        chunks->head_pos += sizeof(*chunk) + chunk->bytes;
        route_take_chunk(proxy, chunk, checked_pos);
    }
    return LEAT_OK;
}

bool reply_ring_read(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_route *route = &proxy->route;
    struct proxy_session *sole = proxy->sole;
    struct queue *bytes = sole ? &sole->route.stream.bytes : &route->chunks;
    struct ring_header *header = route->ring.header;
    assert(route->channel.memory);
    uint64_t state = atomic_load(&header->state), position = route->ring.position;
    int rc = state == RING_DOUBTED ? LEAT_EDIFFERS : ring_read(&route->ring, bytes, READ_BYTES);
    route->backlog_ns =
        atomic_load(&header->end_pos) > route->ring.position ? now_ns + BACKLOG_NS : 0;
    if (route->ring.position != position) {
        route->looked_ns = now_ns;
        route->beats = atomic_load(&header->beats);
        route->overdue_looks = route->idle_looks = 0;
        if (sole)
            (void)route_take_items(sole, bytes);
        if (sole || (rc = chunks_take(proxy)) == LEAT_OK)
            return route->backlog_ns != 0 || state != RING_OPEN || route->has_hung_up;
    } else if (rc == LEAT_OK && state == RING_OPEN && !route->has_hung_up &&
               !ring_is_silent(proxy, now_ns)) {
        return false;
    }
    if (sole)
        sole_leave_ring(proxy, state, rc == LEAT_OK && state == RING_OPEN);
    sessions_leave_ring(proxy, state);
    route_drop_ring(route, now_ns);
    return true;
}

/* ---- sleeping ---- */

/* Only a look shows that a process hangs. So a caller that awaits events keeps looking while it is
 * idle, and does so quickly once it has missed a beat. */
void reply_ring_wait(const struct proxy *proxy, struct system_wait *wait)
{
    const struct proxy_route *route = &proxy->route;
    const struct proxy_session *sole = proxy->sole;
    uint64_t span_ns = UINT64_MAX;
    wait->chore_ns = lesser(wait->chore_ns, connect_due_ns(proxy));
    if (proxy_reads_ring(proxy)) {
        bool is_waiting = sole ? sole->answered < sole->sent : route->may_await;
        wait->descriptors[1].fd = route->channel.descriptor;
        wait->generation += route->connections;
        wait->is_on_ring = sole || !(route->needs_log || route->needs_review);
        if (is_waiting || route->wants_events || route->idle_looks > 0)
            span_ns = is_waiting || route->idle_looks > 0 ? RING_LOOK_NS + RING_LOOK_NS / 4
                                                          : IDLE_LOOKS * RING_LOOK_NS;
    } else if (route->needs_ring && route->channel.memory && route->joined_ns == 0) {
        span_ns = RING_LOOK_NS;
    }
    wait->due_ns =
        lesser(wait->due_ns, time_after(greater(proxy->stepped_ns, proxy->appended_ns), span_ns));
}

bool local_arm(struct proxy *proxy)
{
    proxy->route.is_armed = proxy_reads_ring(proxy);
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
