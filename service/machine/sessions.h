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

#include "machine/record.h"

#define SESSIONS_MAX            SERVICE_LIMIT(4096u, 6u)
#define SESSION_LABEL_BYTES     255u
#define SESSION_TIMEOUT_MIN_NS  SECOND
#define SESSION_TIMEOUT_MAX_NS  (3600 * SECOND)
#define SESSION_KEEPALIVE_SHARE 6
#define SESSION_TICK_SHARE      5
#define SESSION_OUTAGE_SHARE    3

struct session {
    uint64_t id;
    uint64_t number; /* of its last call */
    uint64_t heard_ns, timeout_ns;
    uint64_t user;
    /* Format 2: */
    uint64_t opened_ns;
    uint8_t label_bytes;
    char label[SESSION_LABEL_BYTES];
};

struct sessions {
    uint32_t count;
    uint64_t shortest_ns; /* of the timeouts */
    uint64_t safe_ns;     /* none expires earlier. It only saves work */
    struct session items[SESSIONS_MAX];
};

struct session *sessions_find(struct sessions *sessions, uint64_t id);
struct session *sessions_insert(struct sessions *sessions, const struct session *session);
void sessions_remove(struct sessions *sessions, struct session *session);
/* For each record, with the time of the one before it. */
void sessions_pass_time(struct sessions *sessions, uint64_t before_ns, uint64_t now_ns);
/* The expired session with the lowest id, or NULL. */
struct session *sessions_expired(struct sessions *sessions, uint64_t now_ns);

#endif
