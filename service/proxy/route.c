/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves each of a local caller's sessions between the log and the caller's ring (SD2, SD6).
 * protocol/direct_stream.h has the states, and reply_ring.c the ring. Tests: tests/service_sim,
 * tests/apps/service/test_service_direct.py.
 */
#include <assert.h>

#include "proxy/proxy_private.h"

#define ACK_ALONE_BYTES SERVICE_LIMIT(512u << 10, 600u) /* as ACK_BYTES, but without a call */

/* ---- replies and events ---- */

bool route_take_items(struct proxy_session *session, struct queue *bytes)
{
    struct proxy *proxy = session->proxy;
    struct direct_stream *stream = &session->route.stream;
    const uint64_t begin_pos = stream->read.position;
    for (const struct stream_item *item; (item = stream_take_item(stream, bytes));) {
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
    if (stream->failure) {
        session_fail(session, stream->failure);
        return false;
    }
    if (stream->route == ROUTE_RING && stream->read.position != begin_pos) {
        proxy->route.owed_bytes += stream->read.position - begin_pos;
        proxy->route.owing_count += !bits_have(proxy->route.owing, session->slot);
        bits_set(proxy->route.owing, session->slot);
    }
    return true;
}

void route_leave(struct proxy_session *session)
{
    struct session_route *own = &session->route;
    session->proxy->route.needs_review = true;
    own->is_cut = true;
    if (own->stream.route == ROUTE_JOINING) {
        own->stream.bytes.tail_pos = own->stream.bytes.head_pos;
    } else if (own->stream.route == ROUTE_RING) {
        stream_leave_ring(&own->stream);
        own->owes_request = true;
    }
}

/* Before its TAG_RING_BEGIN, a session must keep the chunks that it gets. */
static bool keeps_too_much(const struct proxy_session *session)
{
    size_t bytes = queue_bytes(&session->route.stream.bytes);
    return bytes > 0 && session->delivered_bytes + bytes > session->window;
}

bool route_take_output(struct proxy_session *session, const struct output *output, uint64_t offset)
{
    struct session_route *own = &session->route;
    const enum route_state before = own->stream.route;
    if (!stream_take_output(&own->stream, output, offset))
        return false;
    session->proxy->route.needs_review |= own->stream.route != before;
    if (before == ROUTE_JOINING && (own->is_cut || keeps_too_much(session)))
        route_leave(session);
    if (own->stream.route == ROUTE_LOG) {
        own->owes_request = false;
        queue_shrink(&own->stream.bytes);
    }
    (void)route_take_items(session, &own->stream.bytes);
    return true;
}

/* ---- chunks of a shared ring ---- */

/* Follows up to which call the process has compared the session's replies with the log (SD4). */
static void note_checked(struct session_route *own, uint64_t checked_pos)
{
    if (own->mark_pos > checked_pos)
        return;
    own->checked_number = own->mark_number;
    own->mark_pos = own->chunk_pos;
    own->mark_number = own->stream.read.number;
}

void route_doubt(struct proxy_session *session, uint64_t checked_pos)
{
    struct session_route *own = &session->route;
    if (own->stream.route < ROUTE_RING || own->chunk_pos <= checked_pos)
        return;
    note_checked(own, checked_pos);
    stream_doubt(&own->stream, own->checked_number);
}

/* The ring never waits for a session. One that has no room leaves it, and the log gets the rest. */
static bool has_room(const struct proxy_session *session)
{
    return session->route.stream.route == ROUTE_RING ? !session_is_held(session)
                                                     : !keeps_too_much(session);
}

/* A chunk usually has whole items, which are taken where they lie. */
static void take_bytes(struct proxy_session *session, struct queue *chunk)
{
    struct direct_stream *stream = &session->route.stream;
    if (stream->route == ROUTE_RING && queue_bytes(&stream->bytes) == 0) {
        if (!route_take_items(session, chunk))
            return;
        stream->bytes.head_pos = stream->bytes.tail_pos = chunk->head_pos;
    }
    if (queue_bytes(chunk) == 0)
        return;
    void *to = queue_add(&stream->bytes, queue_bytes(chunk));
    if (!to) {
        route_leave(session);
        return;
    }
    memcpy(to, queue_at(chunk, chunk->head_pos), queue_bytes(chunk));
    if (stream->route == ROUTE_RING && route_take_items(session, &stream->bytes) &&
        queue_bytes(&stream->bytes) == 0)
        queue_shrink(&stream->bytes);
}

void route_take_chunk(struct proxy *proxy, struct ring_chunk *chunk, uint64_t checked_pos)
{
    struct proxy_session *session = proxy_find(proxy, chunk->session);
    if (!session || !session_uses_ring(session) ||
        chunk->serial != (uint16_t)session->route.stream.read.ring)
        return;
    const uint64_t position = session->route.stream.bytes.tail_pos;
    if (chunk->position != (uint32_t)position || !has_room(session)) {
        route_leave(session);
        return;
    }
    note_checked(&session->route, checked_pos);
    session->route.chunk_pos = proxy->route.chunks.head_pos;
    take_bytes(session, &(struct queue){(uint8_t *)(chunk + 1), chunk->bytes, position, position,
                                        position + chunk->bytes});
}

/* ---- requests ---- */

static bool request_ring(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    struct session_route *own = &session->route;
    const uint16_t serial = proxy->sole ? 0 : (uint16_t)(own->stream.read.ring + 1);
    const uint64_t ring = proxy->route.channel.name[1] | serial;
    if (send_own(session, TAG_USE_RING, ring, (struct span){0}) != LEAT_OK)
        return false;
    stream_join_ring(&own->stream, ring, session->sent);
    own->is_cut = false;
    own->acknowledged_pos = own->chunk_pos = own->mark_pos = 0;
    own->mark_number = session->sent;
    proxy->route.wants_events |= session->wants_events;
    if (proxy->route.joined_ns == 0)
        proxy->route.joined_ns = proxy->stepped_ns;
    return true;
}

/* A CLOSE ends the ring too. */
static bool request_log(struct proxy_session *session)
{
    struct session_route *own = &session->route;
    const struct span read = {&own->stream.read, sizeof(own->stream.read)};
    if (own->owes_request && session->state == PROXY_OPEN)
        own->owes_request = send_own(session, TAG_USE_LOG, 0, read) != LEAT_OK;
    return !own->owes_request || session->state != PROXY_OPEN;
}

/* A session that is behind joins once it has caught up. */
static void routes_review(struct proxy *proxy)
{
    struct proxy_route *route = &proxy->route;
    route->needs_review = route->needs_ring = route->needs_log = false;
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (!session)
            continue;
        const enum route_state state = session->route.stream.route;
        bool joins =
            state == ROUTE_LOG && session->state == PROXY_OPEN && !proxy_is_behind(session);
        route->needs_ring |= joins;
        route->needs_log |=
            session->reader && (state != ROUTE_RING || session->state != PROXY_OPEN);
        route->needs_review |=
            joins && route->is_ready ? !request_ring(session) : !request_log(session);
    }
}

/* A ring that was only silent still has its replies kept in every machine, however long ago its
 * process has stopped. Otherwise the answer to the session's last request may be gone, but that
 * request decides the route of later calls. One of many may also have missed the end of its ring,
 * so it asks for the log. */
bool route_pass_trim(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    enum route_state *state = &session->route.stream.route;
    if (session->wants_events || session->answered < session->sent)
        return !session->wants_events && *state == ROUTE_LEAVING && proxy->route.was_silent;
    proxy->route.needs_review = true;
    if (*state == ROUTE_JOINING)
        route_move(state, ROUTE_RING);
    if (!proxy->sole) {
        route_leave(session);
        if (!request_log(session))
            return false;
    }
    if (*state == ROUTE_LEAVING && !session->route.owes_request)
        route_move(state, ROUTE_LOG);
    return true;
}

bool route_acknowledge(struct proxy_session *session)
{
    struct session_route *own = &session->route;
    const struct acknowledgement *read = &own->stream.read;
    if (own->stream.route != ROUTE_RING || own->stream.failure ||
        read->position == own->acknowledged_pos || session->state == PROXY_CLOSING)
        return true;
    if (send_own(session, TAG_ACK, 0, (struct span){read, sizeof(*read)}) != LEAT_OK)
        return false;
    own->acknowledged_pos = read->position;
    return true;
}

/* The acknowledgements leave together, because each of them ends a run of calls (SR2). */
bool routes_acknowledge(struct proxy *proxy)
{
    struct proxy_route *route = &proxy->route;
    for (uint32_t slot = 0; route->owing_count > 0; route->owing_count--) {
        slot = bits_next(route->owing, slot, PROXY_SLOTS);
        assert(slot < PROXY_SLOTS);
        if (proxy->slots[slot] && !route_acknowledge(proxy->slots[slot]))
            return false;
        bits_clear(route->owing, slot);
    }
    route->owed_bytes = 0;
    return true;
}

void route_step(struct proxy *proxy)
{
    struct proxy_route *route = &proxy->route;
    if (route->needs_review)
        routes_review(proxy);
    if (route->owed_bytes >= ACK_ALONE_BYTES && routes_owe_acknowledgements(proxy))
        (void)routes_acknowledge(proxy);
}
