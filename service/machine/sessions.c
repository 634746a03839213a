/* SPDX-License-Identifier: Apache-2.0
 *
 * See sessions.h. Tests: tests/apps/service/test_service_sessions.py.
 */
#include "machine/sessions.h"

#include <assert.h>

uint32_t sessions_place(const struct sessions *sessions, uint64_t id)
{
    uint32_t low = 0, high = sessions->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (sessions->items[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct session *sessions_search(struct sessions *sessions, uint64_t id, uint16_t places[2])
{
    uint32_t place = sessions_place(sessions, id);
    if (place == sessions->count || sessions->items[place].id != id)
        return NULL;
    places[1] = places[0];
    places[0] = (uint16_t)place;
    return &sessions->items[place];
}

void sessions_clear(struct sessions *sessions)
{
    while (sessions->count > 0)
        free(sessions->items[--sessions->count].kept.bytes);
    sessions->old_count = 0;
}

static void note_move(struct sessions *sessions)
{
    memset(sessions->grown, 0xff, sizeof(sessions->grown));
}

struct session *sessions_insert(struct sessions *sessions, const struct session *session)
{
    assert(sessions->count < SESSIONS_MAX && !sessions_find(sessions, session->id));
    uint32_t place = sessions_place(sessions, session->id);
    memmove(&sessions->items[place + 1], &sessions->items[place],
            (sessions->count++ - place) * sizeof(*session));
    sessions->items[place] = *session;
    note_move(sessions);
    sessions->old_count += !session->reads_runs;
    sessions->safe_ns =
        lesser(sessions->safe_ns, time_after(session->heard_ns, session->timeout_ns));
    if (sessions->count == 1 || session->timeout_ns < sessions->shortest_ns)
        sessions->shortest_ns = session->timeout_ns;
    return &sessions->items[place];
}

void sessions_remove(struct sessions *sessions, struct session *session)
{
    size_t place = (size_t)(session - sessions->items);
    assert(place < sessions->count && !session->kept.bytes);
    assert(session->reads_runs || sessions->old_count > 0);
    sessions->old_count -= !session->reads_runs;
    memmove(session, session + 1, (--sessions->count - place) * sizeof(*session));
    note_move(sessions);
    sessions->shortest_ns = UINT64_MAX;
    for (uint32_t i = 0; i < sessions->count; i++)
        sessions->shortest_ns = lesser(sessions->shortest_ns, sessions->items[i].timeout_ns);
}

void sessions_pass_time(struct sessions *sessions, uint64_t before_ns, uint64_t now_ns)
{
    uint64_t gap_ns = now_ns - before_ns;
    if (gap_ns <= sessions->shortest_ns / SESSION_OUTAGE_SHARE)
        return;
    for (uint32_t i = 0; i < sessions->count; i++) {
        if (gap_ns > sessions->items[i].timeout_ns / SESSION_OUTAGE_SHARE)
            sessions->items[i].heard_ns = now_ns;
    }
}

struct session *sessions_expired(struct sessions *sessions, uint64_t now_ns)
{
    uint64_t safe_ns = UINT64_MAX;
    if (now_ns < sessions->safe_ns)
        return NULL;
    for (uint32_t i = 0; i < sessions->count; i++) {
        struct session *session = &sessions->items[i];
        safe_ns = lesser(safe_ns, time_after(session->heard_ns, session->timeout_ns));
        if (safe_ns <= now_ns)
            return session;
    }
    sessions->safe_ns = safe_ns;
    return NULL;
}
