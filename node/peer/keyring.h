/* SPDX-License-Identifier: Apache-2.0
 *
 * What the handshake thread (secure/) shares with the workers: the sessions' keys, and the
 * handshake datagrams of worker 0 (docs/internals/encryption.md). Nothing here is ever stored
 * (SE1).
 *
 * A worker holds no pointer to a session between two passes. The thread unlinks a session, raises
 * `generation`, and frees the session when every worker has ended a pass with that generation.
 */
#ifndef LEAT_NODE_KEYRING_H
#define LEAT_NODE_KEYRING_H

#include <stdatomic.h>

#include "crypto/aead.h"
#include "dataplane/doorbell.h"
#include "dataplane/port.h"
#include "dataplane/sealed.h"
#include "replay.h"

#define KEYRING_SESSIONS_MAX                                                                       \
    4u                       /* with one peer: both may initiate, before and after a rotation      \
                              */
#define KEYRING_EPOCHS    3u /* keys of a channel: the previous, the current and the next */
#define KEYRING_QUEUE_MAX 512u

/* One direction between one of this node's workers and one of the peer's. */
struct keyring_channel {
    struct leat_aead_key keys[KEYRING_EPOCHS]; /* by epoch modulo their count */
    uint8_t secret[LEAT_AEAD_SECRET_BYTES];    /* the thread's */
    _Atomic uint64_t derived;                  /* by the thread: epochs that have had a key */
    _Atomic uint64_t epoch;                    /* by the worker: the newest in use */
    uint64_t counter;                          /* the worker's, sending: the last one used */
    struct node_replay window;                 /* the worker's, receiving */
};

struct keyring_session {
    uint32_t id;
    uint32_t node_id;
    uint32_t peer_workers;
    uint32_t channel_count;
    _Atomic uint64_t opened_ns; /* by worker 0: when it last opened a datagram; 0: never */
    struct keyring_channel channels[];
};

enum keyring_direction { KEYRING_SENDS, KEYRING_RECEIVES };

static inline struct keyring_channel *keyring_channel(struct keyring_session *session, unsigned own,
                                                      unsigned other,
                                                      enum keyring_direction direction)
{
    return &session->channels[(own * session->peer_workers + other) * 2 + direction];
}

enum keyring_refusal {
    KEYRING_NO_REFUSAL,
    KEYRING_UNTRUSTED, /* this node has refused the peer's certificate */
    KEYRING_REVOKED,   /* likewise */
    KEYRING_REJECTED,  /* the peer has refused this node */
};

/* By worker 0's index of the peer. */
struct keyring_peer {
    _Atomic uint32_t wanted_id;  /* by worker 0: the node; 0: none */
    _Atomic uint64_t serial_min; /* by worker 0: of the node table */
    atomic_bool only_answers;    /* by worker 0: this node begins no handshake with it */
    _Atomic uint32_t node_id;    /* by the thread, like the rest: whose the sessions are */
    _Atomic uint64_t serial;     /* of the certificate behind `sending`; 0: no session */
    _Atomic uint8_t refusal;     /* enum keyring_refusal, of the last seconds */
    _Atomic(struct keyring_session *) sending; /* the newest that is confirmed */
    _Atomic(struct keyring_session *) sessions[KEYRING_SESSIONS_MAX];
};

struct keyring_datagram {
    uint32_t peer;
    struct leat_handshake handshake;
};

/* One writer and one reader. */
struct keyring_queue {
    _Alignas(128) _Atomic uint32_t head;
    _Alignas(128) _Atomic uint32_t tail;
    struct keyring_datagram items[KEYRING_QUEUE_MAX];
};

#define KEYRING_COUNTERS(X)                                                                        \
    X(handshakes)                                                                                  \
    X(refused_untrusted)                                                                           \
    X(refused_revoked)                                                                             \
    X(refused_malformed)                                                                           \
    X(rejected_by_peer)                                                                            \
    X(reloads)                                                                                     \
    X(reload_failures)

enum keyring_counter {
#define KEYRING_COUNTER_ENUM(name) KEYRING_##name,
    KEYRING_COUNTERS(KEYRING_COUNTER_ENUM)
#undef KEYRING_COUNTER_ENUM
        KEYRING_COUNTER_COUNT
};

struct keyring {
    uint32_t epoch_bits;
    atomic_bool required;        /* by the thread: cleartext is refused; never cleared (SE5) */
    atomic_bool disk_failed;     /* by the thread: a flush of the data directory failed (V4) */
    atomic_bool knows_peers;     /* by worker 0: `wanted_id` is set for all of them */
    _Atomic uint64_t generation; /* by the thread: rises when a session comes or goes */
    _Atomic uint64_t own_serial;
    _Atomic uint64_t counters[KEYRING_COUNTER_COUNT];
    struct leat_doorbell thread_bell;
    struct {
        _Alignas(128) _Atomic uint64_t generation; /* as of the end of its last pass */
        const struct leat_doorbell *bell;
    } workers[LEAT_WORKERS_MAX];
    struct keyring_peer peers[LEAT_PORT_PEERS_MAX];
    struct keyring_queue received, to_send;
};

/* False: the queue is full. */
static inline bool keyring_push(struct keyring_queue *queue, const struct keyring_datagram *item)
{
    uint32_t tail = atomic_load_explicit(&queue->tail, memory_order_relaxed);
    /* acquire: pairs with the release in keyring_pop() */
    if (tail - atomic_load_explicit(&queue->head, memory_order_acquire) == KEYRING_QUEUE_MAX)
        return false;
    queue->items[tail % KEYRING_QUEUE_MAX] = *item;
    atomic_store_explicit(&queue->tail, tail + 1, memory_order_release);
    return true;
}

static inline bool keyring_pop(struct keyring_queue *queue, struct keyring_datagram *ret_item)
{
    uint32_t head = atomic_load_explicit(&queue->head, memory_order_relaxed);
    /* acquire: pairs with the release in keyring_push() */
    if (head == atomic_load_explicit(&queue->tail, memory_order_acquire))
        return false;
    *ret_item = queue->items[head % KEYRING_QUEUE_MAX];
    atomic_store_explicit(&queue->head, head + 1, memory_order_release);
    return true;
}

#endif
