/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of the handshake thread:
 *
 *   handshaker.c   the thread, the credentials, when to begin a handshake
 *   attempt.c      one handshake and its flights
 *   sessions.c     keys, from their derivation until they are wiped
 */
#ifndef LEAT_NODE_HANDSHAKER_PRIVATE_H
#define LEAT_NODE_HANDSHAKER_PRIVATE_H

#include <pthread.h>

#include "crypto/tls.h"
#include "handshaker.h"

#define FLIGHT_BYTES_MAX (LEAT_PIECES_MAX * LEAT_PIECE_BYTES)
_Static_assert(FLIGHT_BYTES_MAX == LEAT_TLS_FLIGHT_BYTES_MAX, "one limit");
#define RETIRED_MAX (2 * LEAT_PORT_PEERS_MAX * KEYRING_SESSIONS_MAX)

/* What both sides must agree on. It travels inside TLS, because the datagrams' headers are not
 * authenticated. */
struct handshake_terms {
    uint32_t session;
    uint8_t initiator_workers;
    uint8_t responder_workers;
    uint16_t reserved;
};

enum attempt_role { ATTEMPT_INITIATOR, ATTEMPT_RESPONDER };

/* One handshake. A peer has one in each role, so neither side's handshake displaces the other's. */
struct attempt {
    uint64_t id;          /* 0: none */
    struct leat_tls *tls; /* NULL before the first flight and after the last */
    struct handshake_terms terms;
    uint64_t began_ns, sent_ns;
    uint64_t reloads; /* of the credentials, when it began */
    uint8_t awaited;  /* the next flight; above LEAT_FLIGHT_CONFIRM: none */
    uint8_t peer_workers;
    uint8_t out_flight;
    uint32_t in_pieces; /* a bit for each that has arrived */
    uint32_t in_bytes, out_bytes;
    uint8_t *in, *out; /* FLIGHT_BYTES_MAX each */
};

/* The thread's own part of a session, beside keyring_peer.sessions. */
struct session_facts {
    struct leat_tls *tls; /* has the peer's certificate; NULL until the session is confirmed */
    uint64_t made_ns;
    uint64_t reloads;
};

struct secure_peer {
    uint32_t index;
    uint32_t node_id; /* 0: none */
    bool was_opened;  /* a sealed datagram of it has arrived */
    uint64_t retry_ns;
    uint64_t confirmed_ns;
    uint64_t refusal_ends_ns; /* the keyring's `refusal` is forgotten then */
    struct logger_rate rate;
    struct attempt attempts[2]; /* by role */
    struct session_facts facts[KEYRING_SESSIONS_MAX];
};

struct retired_session {
    struct keyring_session *session;
    uint64_t generation;
};

struct handshaker {
    struct keyring keyring;
    const struct leat_config *config;
    struct node_logger *out;
    uint64_t now_ns;
    struct leat_credentials *credentials;
    uint64_t stamp;         /* of the files that were read last, */
    uint64_t failed_stamp;  /* and of those that were refused once */
    uint64_t put_off_stamp; /* of files that would end the quorum */
    uint64_t looked_ns;
    bool is_stored; /* the requirement */
    struct logger_rate store_rate;
    bool has_thread;
    atomic_bool stop;
    pthread_t thread;
    _Alignas(128) _Atomic uint32_t bell_state;
    uint32_t retired_count;
    struct retired_session retired[RETIRED_MAX];
    struct secure_peer peers[LEAT_PORT_PEERS_MAX];
    uint8_t flights[LEAT_PORT_PEERS_MAX][2][2][FLIGHT_BYTES_MAX]; /* by peer, role, direction */
};

static inline void handshaker_count(struct handshaker *handshaker, enum keyring_counter counter)
{
    atomic_fetch_add(&handshaker->keyring.counters[counter], 1);
}

static inline uint64_t handshaker_reloads(struct handshaker *handshaker)
{
    return atomic_load(&handshaker->keyring.counters[KEYRING_reloads]);
}

/* attempt.c */
void attempt_initiate(struct handshaker *handshaker, struct secure_peer *peer);
void attempt_take(struct handshaker *handshaker, struct secure_peer *peer,
                  const struct leat_handshake *handshake);
/* Retransmits and times out. */
void attempt_tick(struct handshaker *handshaker, struct secure_peer *peer);
void attempt_end(struct attempt *attempt);

/* sessions.c */
/* Derives a session's keys, and lets the workers receive with them. False: no memory. */
bool sessions_add(struct handshaker *handshaker, struct secure_peer *peer,
                  const struct attempt *attempt);
/* Lets them send with it too, and takes the attempt's TLS state. False: the session is gone. */
bool sessions_confirm(struct handshaker *handshaker, struct secure_peer *peer,
                      struct attempt *attempt);
void sessions_drop(struct handshaker *handshaker, struct secure_peer *peer, unsigned place);
/* The place of the session that is used for sending; -1: none. */
int sessions_sending(struct handshaker *handshaker, const struct secure_peer *peer);
/* When a datagram of the peer's was last opened; 0: with none of its present sessions. */
uint64_t sessions_opened_ns(struct handshaker *handshaker, const struct secure_peer *peer);
/* Derives keys ahead, and drops sessions that are revoked or unused for `idle_ns`. */
void sessions_tick(struct handshaker *handshaker, struct secure_peer *peer, uint64_t idle_ns);
/* Wipes dropped sessions that no worker can see any more; with `all`, every one. */
void sessions_reclaim(struct handshaker *handshaker, bool all);

#endif
