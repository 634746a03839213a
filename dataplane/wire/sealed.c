/* SPDX-License-Identifier: Apache-2.0
 *
 * See dataplane/sealed.h. Tests: tests/node/test_seal.c, tests/fuzz/handshake.c.
 */
#include "dataplane/sealed.h"

#include <stddef.h>
#include <string.h>

#include "base/crc.h"
#include "dataplane/port.h"
#include "dataplane/wire.h"

_Static_assert(LEAT_SEALED_FLOW_BYTES == LEAT_SEALED_OVERHEAD_BYTES + LEAT_PORT_FLOW_BYTES &&
                   LEAT_SEALED_FLOW_BYTES < sizeof(struct leat_wire_header),
               "no other message, sealed or not, has that length");

uint32_t leat_handshake_piece_bytes(const struct leat_handshake_header *header)
{
    uint32_t begin = header->piece * LEAT_PIECE_BYTES;
    uint32_t left = header->flight_bytes > begin ? header->flight_bytes - begin : 0;
    return left < LEAT_PIECE_BYTES ? left : LEAT_PIECE_BYTES;
}

static uint32_t handshake_crc(const struct leat_handshake *handshake)
{
    uint32_t crc = leat_crc32c(0, &handshake->header, offsetof(struct leat_handshake_header, crc));
    return leat_crc32c(crc, handshake->piece, leat_handshake_piece_bytes(&handshake->header));
}

uint32_t leat_handshake_finish(struct leat_handshake *handshake)
{
    handshake->header.magic = LEAT_HANDSHAKE_MAGIC;
    handshake->header.version = LEAT_SEALED_VERSION;
    handshake->header.crc = handshake_crc(handshake);
    return (uint32_t)sizeof(handshake->header) + leat_handshake_piece_bytes(&handshake->header);
}

bool leat_handshake_parse(const void *bytes, uint32_t length_bytes, uint32_t self_node,
                          struct leat_handshake *handshake)
{
    const struct leat_handshake_header *header = &handshake->header;
    if (length_bytes < sizeof(*header) || length_bytes > sizeof(*handshake))
        return false;
    memcpy(handshake, bytes, length_bytes);
    uint32_t piece_bytes = leat_handshake_piece_bytes(header);
    return header->magic == LEAT_HANDSHAKE_MAGIC && header->version == LEAT_SEALED_VERSION &&
           header->to_node == self_node && header->from_node != self_node &&
           header->from_node != 0 && header->flight <= LEAT_FLIGHT_CONFIRM &&
           header->worker_count >= 1 && header->worker_count <= LEAT_WORKERS_MAX &&
           header->reserved == 0 && header->flight_bytes <= LEAT_PIECES_MAX * LEAT_PIECE_BYTES &&
           (piece_bytes == 0) == (header->flight == LEAT_FLIGHT_CHALLENGE) &&
           length_bytes == sizeof(*header) + piece_bytes && header->crc == handshake_crc(handshake);
}

bool leat_sealed_parse(const void *bytes, uint32_t length_bytes,
                       struct leat_sealed_header *ret_header)
{
    struct leat_sealed_header header;
    if (length_bytes != LEAT_SEALED_FLOW_BYTES &&
        (length_bytes < LEAT_SEALED_OVERHEAD_BYTES + sizeof(struct leat_wire_header) ||
         length_bytes > LEAT_PORT_MTU_MAX))
        return false;
    memcpy(&header, bytes, sizeof(header));
    if (header.magic != LEAT_SEALED_MAGIC || header.version != LEAT_SEALED_VERSION ||
        header.reserved != 0 || header.from_worker >= LEAT_WORKERS_MAX ||
        header.to_worker >= LEAT_WORKERS_MAX)
        return false;
    *ret_header = header;
    return true;
}
