/* SPDX-License-Identifier: Apache-2.0
 *
 * Session leases (ADR 0111): a session lives while its client is attached to any node. Each worker
 * probes its peers for the fingerprints of their clients (a presence), merges them with its own
 * (the roll), and a log's leader notes since when each session's client is missing (the leases).
 *
 * Leases are volatile and only decide when a leader writes SESSION_CLOSE. Exactly-once does not
 * depend on them. Two clients with one fingerprint only make a session live longer. Pure. All
 * times are this node's monotonic clock. Tests: tests/replication/test_leases.c.
 */
#ifndef LEAT_REPLICATION_LEASES_H
#define LEAT_REPLICATION_LEASES_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/sessions.h"

#define LEAT_PRESENCE_MAX 256u   /* clients of one node */
#define LEAT_ROLL_SLOTS   32768u /* power of two */
_Static_assert(LEAT_ROLL_SLOTS >= 2 * LEAT_NODES_MAX * LEAT_PRESENCE_MAX, "half stay empty");
_Static_assert(LEAT_ROLL_SLOTS <= UINT16_MAX + 1, "a slot's number has 16 bits");

/* The clients of one peer. */
struct leat_presence {
    uint64_t asked_ns;  /* the list was made after this; 0: there is none yet */
    uint64_t silent_ns; /* how long probes have gone unanswered, without this node's own stalls */
    uint32_t count;
    uint32_t fingerprints[LEAT_PRESENCE_MAX];
    uint64_t parts_asked_ns; /* a list that is arriving in parts */
    uint32_t parts_count;
    uint32_t parts[LEAT_PRESENCE_MAX];
};

/* The clients of all reachable nodes. It begins as zeros. */
struct leat_roll {
    uint64_t as_of_ns; /* a client that is not listed was detached at some moment after this */
    uint32_t count;
    uint16_t taken[LEAT_ROLL_SLOTS / 2]; /* the slots in use, so that a pass need not clear all */
    uint32_t slots[LEAT_ROLL_SLOTS];
};

/* Of one log, at its leader. */
struct leat_leases {
    uint64_t scanned_ns;                   /* 0: not in this term */
    uint64_t scanned_pos;                  /* the log's end at that time */
    uint64_t as_of_ns;                     /* of the roll that the scan used */
    uint64_t absent_ns[LEAT_SESSIONS_MAX]; /* [session - 1]: first found missing; 0: attached */
};

/* Never 0. */
uint32_t leat_client_fingerprint(const struct leat_uuid *client);

/* Takes fingerprints [first, first + count) of a reply that lists `total`. Parts must arrive in
 * order. A reply to an older probe than the last one answered is ignored. */
void leat_presence_take(struct leat_presence *presence, uint64_t asked_ns, uint32_t first,
                        uint32_t total, const uint32_t *fingerprints, uint32_t count);

/* Starts a roll with this node's own clients. */
void leat_roll_begin(struct leat_roll *roll, uint64_t now_ns, const uint32_t *fingerprints,
                     uint32_t count);

/* Adds a peer's clients, unless the peer has been silent for silent_max_ns. */
void leat_roll_add(struct leat_roll *roll, const struct leat_presence *presence,
                   uint64_t silent_max_ns);

/* Compares the sessions with the roll. end_pos: the end of the log that `sessions` describes. */
void leat_leases_scan(struct leat_leases *leases, const struct leat_sessions *sessions,
                      const struct leat_roll *roll, uint64_t now_ns, uint64_t end_pos);

/* The session whose client has been missing longest, or 0 if all are attached. With `uid`, only
 * among the clients whose identity ends in it. */
uint32_t leat_leases_oldest(const struct leat_leases *leases, const struct leat_sessions *sessions,
                            const uint32_t *uid);

/* The session's client was missing at every scan for at least span_ns. */
bool leat_lease_lapsed(const struct leat_leases *leases, uint32_t session, uint64_t span_ns);

/* The session is being opened: its number has no history. */
static inline void leat_lease_reset(struct leat_leases *leases, uint32_t session)
{
    leases->absent_ns[session - 1] = 0;
}

#endif
