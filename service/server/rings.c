/* SPDX-License-Identifier: Apache-2.0
 *
 * Copies the streams that the machine keeps into the rings of the callers on this node. Nothing
 * here changes the machine (SD1). Whatever goes wrong, the process closes the ring, and its caller
 * asks for the log. Tests: tests/service_sim, tests/apps/service/test_service_direct.py.
 */
#include <assert.h>
#include <unistd.h>

#include "server/live.h"

#define BEAT_NS      (10 * MILLISECOND) /* at least; an idle process wakes less often */
#define UNUSED_NS    (2 * SECOND)       /* for which a ring waits for its TAG_USE_RING */
#define FULL_NS      (MILLISECOND / 4)  /* between two looks at a full ring, while it empties */
#define ACCEPTED_MAX RINGS_MAX          /* in one step */

static void ring_remove(struct rings *rings, struct served_ring *served, enum ring_state state)
{
    assert(served >= rings->items && served < rings->items + rings->count);
    atomic_store(&served->ring.header->checked_number, served->checked.number);
    atomic_store(&served->ring.header->state, state);
    system_channel_wake(served->channel.descriptor); /* a forked child would prevent the hang-up */
    rings->shared_count -= ring_is_shared(served);
    leat_channel_close(&served->channel);
    free(served->chunks.bytes);
    *served = rings->items[--rings->count];
}

void rings_close(struct live *live, bool has_differed)
{
    struct rings *rings = &live->rings;
    while (rings->count > 0) {
        struct served_ring *served = &rings->items[rings->count - 1];
        bool is_doubted = has_differed && served->checked.position < served->ring.position;
        ring_remove(rings, served, is_doubted ? RING_DOUBTED : RING_CLOSED);
    }
}

void rings_release(struct live *live)
{
    int listener = atomic_exchange(&live->agent.listener, -1);
    if (listener >= 0)
        close(listener);
    while (live->rings.count > 0) { /* without a write, since this may be a forked child */
        struct served_ring *served = &live->rings.items[--live->rings.count];
        leat_channel_close(&served->channel);
        free(served->chunks.bytes);
    }
    live->rings.shared_count = 0;
}

static void ring_add(struct rings *rings, struct leat_channel *channel, uint64_t now_ns)
{
    struct ring ring;
    if (rings->count == RINGS_MAX || !ring_init(&ring, channel->memory, channel->bytes)) {
        leat_channel_close(channel);
        return;
    }
    struct served_ring *served = &rings->items[rings->count++];
    *served = (struct served_ring){.channel = *channel, .ring = ring, .moved_ns = now_ns};
    rings->shared_count += ring_is_shared(served);
    atomic_store(&ring.header->is_shared, ring_is_shared(served));
}

static void rings_accept(struct live *live)
{
    struct rings *rings = &live->rings;
    int listener = atomic_load(&live->agent.listener), rc = listener >= 0;
    if (listener >= 0 && !rings->is_watching)
        rings->is_watching = system_watch_add(live->queries.watch, listener, NULL);
    for (unsigned i = 0; i < ACCEPTED_MAX && rc == 1; i++) {
        struct leat_channel channel = {.size = sizeof(channel)};
        if ((rc = leat_channel_accept(listener, &channel)) != 1)
            break;
        if (channel.name[0] == 0)
            queries_accept(live, &channel);
        else
            ring_add(rings, &channel, live->now_ns);
    }
    if (rc >= 0)
        return;
    system_watch_remove(live->queries.watch, listener);
    rings->is_watching = false;
    close(atomic_exchange(&live->agent.listener, -1));
}

/* The session whose stream belongs into the ring, or NULL. Anyone can read a ring's id in the log,
 * so the user must match too (SD5). */
static const struct session *session_of(struct sessions *sessions, struct served_ring *served)
{
    const struct leat_channel *channel = &served->channel;
    const struct session *session = sessions_find_at(sessions, channel->name[0], &served->place);
    return session && session->route.ring != 0 && session->route.ring == channel->name[1] &&
                   session->user == channel->user
               ? session
               : NULL;
}

/* Follows how much of the stream has been compared with the log. That takes the digest which covers
 * it, and then the confirmation of all output up to there. */
static void note_checked(struct served_ring *served, const struct machine *machine,
                         struct stream_mark end)
{
    const struct direct *direct = &machine->direct;
    if (served->next_output_offset == UINT64_MAX &&
        (direct->digest_ns == 0 || direct->digest_offset >= served->next_offset))
        served->next_output_offset = machine->progress.output_offset;
    if (outbox_offset(machine) < served->next_output_offset)
        return;
    served->checked = served->next;
    served->next = end;
    atomic_store(&served->ring.header->checked_pos, served->checked.position);
    served->next_offset = machine->progress.offset;
    served->next_output_offset = UINT64_MAX;
}

/* False: the ring is to be closed. */
static bool ring_serve(struct live *live, struct served_ring *served, bool is_beat)
{
    struct machine *machine = &live->server.first;
    struct ring *ring = &served->ring;
    const bool is_shared = ring_is_shared(served);
    const struct session *session =
        is_shared ? shared_ring_session(machine, served) : session_of(&machine->sessions, served);
    const struct queue *stream = session && !is_shared ? &session->kept : &served->chunks;
    uint64_t position = ring->position;
    if (is_shared && !shared_ring_gather(&machine->sessions, served))
        return false;
    if (live->server.error != LEAT_OK && (!session || position == stream->tail_pos))
        return false; /* the process stops, and this caller has all that it can get */
    if (is_beat)      /* only once, until the ring is used */
        atomic_store(&ring->header->beats, session ? live->rings.beats : 1);
    if (!session)
        return !served->is_used && live->now_ns - served->moved_ns < UNUSED_NS;
    if (!served->is_used)
        served->checked.number = served->next.number = session->route.checked_number;
    served->is_used = true;
    if (is_beat)
        note_checked(served, machine, (struct stream_mark){stream->tail_pos, session->number});
    if (is_beat || position != stream->tail_pos)
        atomic_store_explicit(&ring->header->output_offset, outbox_offset(machine),
                              memory_order_relaxed);
    if (is_beat && live->now_ns - served->moved_ns > UNUSED_NS)
        queue_shrink(&served->chunks);
    if (position == stream->tail_pos)
        return true;
    /* A process that stops records its failure, which protects these replies from a skip too. */
    if (!live->instructions.may_fill_rings && live->server.error == LEAT_OK) {
        live_wake_at(live, live->now_ns + MILLISECOND);
        return true;
    }
    if (!ring_write(ring, stream))
        return false;
    if (ring->position != position) {
        served->moved_ns = live->now_ns;
        if (ring_must_wake(ring))
            system_channel_wake(served->channel.descriptor);
    }
    if (ring->position < stream->tail_pos)
        live_wake_at(live,
                     live->now_ns + lesser(FULL_NS + (live->now_ns - served->moved_ns), BEAT_NS));
    return true;
}

void rings_step(struct live *live)
{
    struct rings *rings = &live->rings;
    const struct machine *machine = &live->server.first;
    bool is_due = live->now_ns >= rings->beat_ns;
    if (queries_listen(live) || is_due || !rings->is_watching ||
        rings->begun != machine->rings_begun)
        rings_accept(live);
    rings->begun = machine->rings_begun;
    if (live->status.state != PROCESS_SERVING)
        rings_close(live, false);
    if (rings->count > 0 && !live->status.has_rings)
        live->exchange_ns = 0;
    rings->has_kept_up |= live->reading == READING_AT_END || live->publisher.state == PUBLISHER_ON;
    bool is_beat = is_due && rings->has_kept_up;
    if (is_due) {
        rings->beat_ns = live->now_ns + BEAT_NS;
        rings->beats++;
        rings->has_kept_up = false;
    }
    if (rings->shared_count > 0)
        shared_rings_sort(rings, &live->server.first.sessions);
    for (uint32_t i = rings->count; i-- > 0;) {
        if (!ring_serve(live, &rings->items[i], is_beat))
            ring_remove(rings, &rings->items[i], RING_CLOSED);
    }
}
