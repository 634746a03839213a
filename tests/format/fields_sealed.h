/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the datagrams of encrypted links, as in fields.h.
 */
#include "dataplane/sealed.h"
#include "field.h"

static const struct field leat_sealed_header_fields[] = {
    F(leat_sealed_header, magic, "LSAL"),
    F(leat_sealed_header, from_node, "the sender"),
    F(leat_sealed_header, session, "from the TLS exporter"),
    F(leat_sealed_header, version, "1"),
    F(leat_sealed_header, from_worker, "the sender's worker"),
    F(leat_sealed_header, to_worker, "the receiver's worker"),
    F(leat_sealed_header, reserved, "zero"),
    F(leat_sealed_header, counter, "from 1, for each session, direction and pair of workers"),
};

static const struct field leat_handshake_header_fields[] = {
    F(leat_handshake_header, magic, "LSHK"),
    F(leat_handshake_header, from_node, "the sender"),
    F(leat_handshake_header, to_node, "the receiver"),
    F(leat_handshake_header, version, "1"),
    F(leat_handshake_header, flight, "0 CHALLENGE, 1 HELLO, 2 ANSWER, 3 PROOF, 4 CONFIRM"),
    F(leat_handshake_header, worker_count, "of the sender"),
    F(leat_handshake_header, piece, "below 32; it begins at this multiple of 480 bytes"),
    F(leat_handshake_header, token, "the sender's, for the receiver to echo"),
    F(leat_handshake_header, echo, "the receiver's token, as the sender knows it"),
    F(leat_handshake_header, attempt, "random; names one handshake"),
    F(leat_handshake_header, flight_bytes, "of the whole flight; 0 in a CHALLENGE"),
    F(leat_handshake_header, reserved, "zero"),
    F(leat_handshake_header, crc, "CRC32C of the fields above and of the piece"),
};
