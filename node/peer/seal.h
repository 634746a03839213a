/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker's side of encrypted links (docs/internals/encryption.md). It lies above the port, so it
 * is the same for every kind of port. A node without `security` has no sealer and calls nothing
 * here.
 *
 *   seal.c   bundles messages, seals and opens datagrams
 *   gate.c   worker 0: lets handshake datagrams through to the handshake thread
 *
 * Worker's thread. Tests: tests/node/test_seal.c, tests/sim/,
 * tests/system/security/test_encryption.py.
 */
#ifndef LEAT_NODE_SEAL_H
#define LEAT_NODE_SEAL_H

#include "keyring.h"
#include "peers.h"

struct seal_peer {
    uint32_t node_id;  /* whose the rest is */
    uint32_t slot;     /* in the keyring, as found last */
    bool sends_sealed; /* once set, nothing goes to the peer in cleartext */
    bool hears_sealed; /* once set, nothing is taken from it in cleartext */
    uint8_t staged_worker;
    uint32_t staged_bytes; /* of messages, behind the room for the header */
    /* gate.c */
    uint64_t own_tokens[2]; /* for its listed addresses, and for one that was only heard */
    uint64_t tokens_ns;
    uint64_t peer_token;
    uint64_t challenged_ns;
    uint64_t excused_ns;
    uint64_t budget_ns;
    uint32_t budget;
};

/* All zeros but the keyring at first. */
struct sealer {
    struct keyring *keyring;
    uint64_t generation; /* of the keyring, at the end of the last pass */
    uint64_t staged;     /* a bit for each peer with staged messages */
    uint64_t unsent;     /* datagrams dropped for lack of a key */
    struct seal_peer peers[LEAT_PORT_PEERS_MAX];
    _Alignas(64) uint8_t stages[LEAT_PORT_PEERS_MAX][LEAT_PORT_MTU_MAX];
};

/* seal.c */
struct seal_peer *seal_peer(struct peer_table *peers, unsigned peer);
/* NULL: the handshake thread does not know the peer. */
struct keyring_peer *seal_keys(struct peer_table *peers, unsigned peer);
/* Adds a finished message to the peer's next datagram. Returns 0 or LEAT_EAGAIN. */
int seal_stage(struct peer_table *peers, unsigned peer, unsigned to_worker,
               const struct leat_wire_header *header, const void *payload);
/* Passes all staged messages to the port. */
void seal_flush(struct peer_table *peers);
/* Decrypts the packet in place, and points it at its messages. False: the datagram was
 * refused and counted, or was part of a handshake. `is_lost` is as for peers_take_stranger(). */
bool seal_admit(struct peer_table *peers, struct leat_packet *packet, bool is_lost);
/* Flushes, and releases the sessions. True: they have changed, and hellos may be due. */
bool seal_end_pass(struct peer_table *peers);
/* Lets a UDP port seal and open its flow control messages. */
struct leat_flow_guard seal_flow_guard(struct peer_table *peers);

/* gate.c */
/* Tells the handshake thread which peers there are, and which certificates are revoked. */
void gate_publish_peers(struct peer_table *peers);
void gate_take(struct peer_table *peers, const struct leat_packet *packet, bool is_lost);
/* Sends what the handshake thread has queued. */
void gate_send(struct peer_table *peers);

#endif
