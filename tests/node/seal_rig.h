/* SPDX-License-Identifier: Apache-2.0
 *
 * Two nodes of one worker each, with the real sealer, gate, handshake code and TLS. The caller is
 * their network and their clock. One thread.
 */
#ifndef LEAT_TESTS_SEAL_RIG_H
#define LEAT_TESTS_SEAL_RIG_H

#include "handshaker.h"
#include "seal.h"

#define RIG_DATAGRAM_BYTES 1472u
#define RIG_QUEUE_MAX      256u
#define RIG_ROUND_NS       10000000u

struct rig_datagram {
    unsigned to;
    uint32_t length_bytes;
    _Alignas(8) uint8_t bytes[RIG_DATAGRAM_BYTES];
};

struct rig_node {
    struct leat_config config;
    struct node_env env;
    struct node_logger out;
    struct leat_doorbell bell;
    struct handshaker *handshaker;
    struct peer_table *peers;
    uint64_t admitted;
};

struct rig {
    struct rig_node nodes[2];
    uint64_t now_ns;
    bool is_full; /* what the ports say */
    unsigned queued;
    struct rig_datagram queue[RIG_QUEUE_MAX]; /* sent, and not delivered yet */
};
extern struct rig rig;

/* Starts both nodes without sessions. The certificates are made once for each process. */
void rig_open(uint32_t epoch_bits);
void rig_close(void);
/* Replaces one node by a new process with the same files. */
void rig_restart(unsigned node);

/* Advances the time, and runs each node's handshake thread and a pass. Delivers nothing. */
void rig_step(void);
bool rig_deliver(const struct rig_datagram *datagram);
void rig_deliver_all(void);
/* Steps and delivers until both nodes can send. */
void rig_connect(void);

/* Seals a message with a payload. `said` overrides the sender that it names, unless it is NULL.
 * False: the node had no key. */
bool rig_seal(unsigned from, const void *payload, uint32_t payload_bytes,
              const struct leat_wire_header *said, struct rig_datagram *ret_datagram);
uint64_t rig_counter(unsigned node, enum keyring_counter counter);

#endif
