/* SPDX-License-Identifier: Apache-2.0
 *
 * The datagrams of encrypted links (docs/internals/encryption.md). Little-endian.
 *
 *   sealed      struct leat_sealed_header / messages of wire.h, encrypted / tag
 *   sealed flow the same, with one message of udp_flow.h; its length tells it from the others
 *   handshake   struct leat_handshake_header / a piece of a TLS flight
 *
 * Both begin with a magic number and the sender's node id. Pure; any thread.
 */
#ifndef LEAT_DATAPLANE_SEALED_H
#define LEAT_DATAPLANE_SEALED_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_SEALED_MAGIC          0x4c41534cu /* "LSAL" */
#define LEAT_HANDSHAKE_MAGIC       0x4b48534cu /* "LSHK" */
#define LEAT_SEALED_VERSION        1u
#define LEAT_SEALED_OVERHEAD_BYTES 40u /* header and tag */
#define LEAT_SEALED_FLOW_BYTES     64u
#define LEAT_SEALED_EPOCH_BITS     24u /* a key seals 2^24 datagrams (SE4) */

#define LEAT_PIECE_BYTES 480u /* with its header, a piece fits the smallest IPv4 path */
#define LEAT_PIECES_MAX  32u  /* of a flight */

/* The associated data of AES-256-GCM. */
struct leat_sealed_header {
    uint32_t magic;
    uint32_t from_node;
    uint32_t session;
    uint8_t version;
    uint8_t from_worker;
    uint8_t to_worker;
    uint8_t reserved;
    uint64_t counter; /* the nonce: 1, 2, ... for each session, direction and pair of workers */
};
_Static_assert(sizeof(struct leat_sealed_header) == 24, "no padding");

enum leat_flight {
    LEAT_FLIGHT_CHALLENGE = 0, /* no TLS: it only carries the sender's token */
    LEAT_FLIGHT_HELLO = 1,     /* initiator: ClientHello */
    LEAT_FLIGHT_ANSWER = 2,    /* responder: ServerHello up to Finished */
    LEAT_FLIGHT_PROOF = 3,     /* initiator: Certificate up to Finished, and the terms */
    LEAT_FLIGHT_CONFIRM = 4,   /* responder: the terms */
};

struct leat_handshake_header {
    uint32_t magic;
    uint32_t from_node;
    uint32_t to_node;
    uint8_t version;
    uint8_t flight; /* enum leat_flight */
    uint8_t worker_count;
    uint8_t piece;
    uint64_t token;   /* the sender's, for the receiver to echo */
    uint64_t echo;    /* the receiver's token, as the sender knows it */
    uint64_t attempt; /* random; names one handshake */
    uint16_t flight_bytes;
    uint16_t reserved;
    uint32_t crc; /* CRC32C of the fields above and of the piece */
};
_Static_assert(sizeof(struct leat_handshake_header) == 48, "no padding");

struct leat_handshake {
    struct leat_handshake_header header;
    uint8_t piece[LEAT_PIECE_BYTES];
};

uint32_t leat_handshake_piece_bytes(const struct leat_handshake_header *header);

/* Fills magic, version and crc. Returns the datagram's length. */
uint32_t leat_handshake_finish(struct leat_handshake *handshake);

/* Copies a datagram and checks its form. Nothing in it is authenticated. */
bool leat_handshake_parse(const void *bytes, uint32_t length_bytes, uint32_t self_node,
                          struct leat_handshake *handshake);

/* Checks the form of a sealed datagram's header, but not the tag. */
bool leat_sealed_parse(const void *bytes, uint32_t length_bytes,
                       struct leat_sealed_header *ret_header);

#endif
