/* SPDX-License-Identifier: Apache-2.0
 *
 * Cuts the streams of a shared ring's sessions into chunks (SD6), which rings.c then writes like
 * one stream. Tests: tests/service_sim, tests/apps/service/test_service_direct.py.
 */
#include "server/live.h"

/* Anyone can read a ring's id in the log, so the user must match too (SD5). */
static bool session_shares(const struct session *session, const struct served_ring *served)
{
    const struct leat_channel *channel = &served->channel;
    return ring_ids_match(session->route.ring, channel->name[1]) && session->route.ring != 0 &&
           session->user == channel->user;
}

const struct session *shared_ring_session(const struct machine *machine, struct served_ring *served)
{
    const struct sessions *sessions = &machine->sessions;
    if (served->place < sessions->count && session_shares(&sessions->items[served->place], served))
        return &sessions->items[served->place];
    if (!served->is_used && served->begun == machine->rings_begun)
        return NULL;
    served->begun = machine->rings_begun;
    for (served->place = 0; served->place < sessions->count; served->place++) {
        if (session_shares(&sessions->items[served->place], served))
            return &sessions->items[served->place];
    }
    return NULL;
}

void shared_rings_sort(struct rings *rings, struct sessions *sessions)
{
    uint32_t last = 0; /* the next session probably has the same ring */
    for (uint32_t place = 0;
         (place = bits_next(sessions->grown, place, sessions->count)) < sessions->count; place++) {
        const struct session *session = &sessions->items[place];
        for (uint32_t left = rings->count; left > 0 && session->route.ring != 0; left--) {
            struct served_ring *served = &rings->items[last];
            if (ring_is_shared(served) && session_shares(session, served)) {
                bits_set(served->waiting, place);
                break;
            }
            last = last + 1 < rings->count ? last + 1 : 0;
        }
    }
    memset(sessions->grown, 0, sizeof(sessions->grown));
}

/* False: out of memory, or the caller has acknowledged what it cannot have. */
static bool chunk_add(struct queue *chunks, struct session *session)
{
    const struct queue *kept = &session->kept;
    const struct ring_chunk head = {
        .session = session->id,
        .position = (uint32_t)session->copied_pos,
        .serial = (uint16_t)session->route.ring,
        .bytes = (uint16_t)lesser(kept->tail_pos - session->copied_pos, RING_CHUNK_BYTES)};
    struct ring_chunk *chunk =
        kept->head_pos <= session->copied_pos ? queue_add(chunks, sizeof(head) + head.bytes) : NULL;
    if (!chunk)
        return false;
    *chunk = head;
    memcpy(chunk + 1, queue_at(kept, session->copied_pos), head.bytes);
    session->copied_pos += head.bytes;
    return true;
}

/* The sessions take turns, with one chunk each, so a long stream delays no other (SM2). */
bool shared_ring_gather(struct sessions *sessions, struct served_ring *served)
{
    struct queue *chunks = &served->chunks;
    chunks->head_pos = served->ring.position;
    while (queue_bytes(chunks) <= served->ring.bytes) {
        uint32_t place = bits_next(served->waiting, served->turn, sessions->count);
        if (place == sessions->count &&
            (place = bits_next(served->waiting, 0, sessions->count)) == sessions->count)
            break;
        struct session *session = &sessions->items[place];
        bool has_bytes =
            session_shares(session, served) && session->copied_pos < session->kept.tail_pos;
        if (has_bytes && !chunk_add(chunks, session))
            return false;
        if (!has_bytes || session->copied_pos == session->kept.tail_pos)
            bits_clear(served->waiting, place);
        served->turn = place + 1;
    }
    return true;
}
