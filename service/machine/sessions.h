/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's sessions, in the order of their ids. They expire by log time alone (SV7).
 *
 * An idle caller appends a record after a sixth of its timeout. If the log is quiet for a fifth, a
 * process appends a tick. So a gap of more than a third between two records is an outage, and the
 * session's timeout starts again after it.
 */
#ifndef LEAT_SERVICE_SESSIONS_H
#define LEAT_SERVICE_SESSIONS_H

#include "machine/bits.h"
#include "machine/queue.h"
#include "machine/remote.h"

#define SESSIONS_MAX            SERVICE_LIMIT(4096u, 6u)
#define SESSIONS_OF_USER_MAX    SERVICE_LIMIT(1024u, 3u) /* of remote ones */
#define SESSION_HASH_BITS       SERVICE_LIMIT(13u, 1u)
#define SESSION_LABEL_BYTES     255u
#define SESSION_TIMEOUT_MIN_NS  SECOND
#define SESSION_TIMEOUT_MAX_NS  (3600 * SECOND)
#define SESSION_KEEPALIVE_SHARE 6
#define SESSION_TICK_SHARE      5
#define SESSION_OUTAGE_SHARE    3

/* Where a session's replies go. All zeros: to the log. */
struct route {
    uint64_t ring;
    uint64_t hash;           /* of the stream's last item */
    uint64_t output_count;   /* of the machine, before the TAG_RING_BEGIN */
    uint64_t checked_number; /* the caller has shown that it got the right replies up to here */
};

/* A call uses the fields from remote.epoch to route.ring, so these lie together. image.c has the
 * stored form. */
struct session {
    struct remote remote;
    uint64_t id;
    uint64_t number; /* of its last call */
    uint64_t heard_ns;
    uint64_t user;
    struct route route;
    struct queue kept;   /* the part of its stream that is not acknowledged */
    uint64_t copied_pos; /* the driver's: a shared ring has got the stream up to here */
    uint64_t timeout_ns, opened_ns;
    bool reads_runs;
    uint8_t label_bytes;
    char label[SESSION_LABEL_BYTES];
};

struct sessions {
    uint32_t count;
    uint32_t old_count;   /* of those whose caller cannot read runs */
    uint64_t shortest_ns; /* of the timeouts */
    uint64_t safe_ns;     /* none expires earlier. It only saves work */
    /* For each hash of an id, where the last two such sessions were found. A wrong place only costs
     * a binary search, so neither a move of the sessions nor chosen ids need any care. */
    uint16_t places[1u << SESSION_HASH_BITS][2];
    /* For the driver: the places of the sessions whose streams may have grown beyond copied_pos. */
    uint64_t grown[BITS_WORDS(SESSIONS_MAX)];
    struct session items[SESSIONS_MAX];
};

static inline bool session_is_remote(const struct session *session)
{
    return session->remote.epoch != 0;
}

static inline uint64_t session_timeout_ns(uint64_t asked_ns)
{
    return lesser(greater(asked_ns, SESSION_TIMEOUT_MIN_NS), SESSION_TIMEOUT_MAX_NS);
}

/* Where the session is, or would be inserted. */
uint32_t sessions_place(const struct sessions *sessions, uint64_t id);

/* Looks at *place first, and updates that. */
static inline struct session *sessions_find_at(struct sessions *sessions, uint64_t id,
                                               uint32_t *place)
{
    if (*place >= sessions->count || sessions->items[*place].id != id)
        *place = sessions_place(sessions, id);
    return *place < sessions->count && sessions->items[*place].id == id ? &sessions->items[*place]
                                                                        : NULL;
}

/* A binary search, which notes the session's place in `places`. */
struct session *sessions_search(struct sessions *sessions, uint64_t id, uint16_t places[2]);

static inline struct session *sessions_find(struct sessions *sessions, uint64_t id)
{
    uint16_t *places = sessions->places[id * 0x9e3779b97f4a7c15u >> (64 - SESSION_HASH_BITS)];
    for (unsigned i = 0; i < 2; i++) {
        if (places[i] < sessions->count && sessions->items[places[i]].id == id)
            return &sessions->items[places[i]];
    }
    return sessions_search(sessions, id, places);
}

void sessions_clear(struct sessions *sessions);
struct session *sessions_insert(struct sessions *sessions, const struct session *session);
void sessions_remove(struct sessions *sessions, struct session *session);
/* For each record, with the time of the one before it. */
void sessions_pass_time(struct sessions *sessions, uint64_t before_ns, uint64_t now_ns);
/* The expired session with the lowest id, or NULL. */
struct session *sessions_expired(struct sessions *sessions, uint64_t now_ns);

#endif
