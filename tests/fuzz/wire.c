/* SPDX-License-Identifier: Apache-2.0
 *
 * A datagram of one message or several, gone over as node/pass.c does. FUZZ_FIT: a message whose
 * only fault is a CRC is sealed and looked at again.
 */
#include "dataplane/wire.h"
#include "dataplane/sealed.h"
#include "fuzz.h"

#define SELF_NODE 2u

static const struct leat_uuid cluster = {{7, 7, 7}};

static int wire_parse(uint8_t *bytes, uint32_t length, bool fit, struct leat_wire_view *ret_view)
{
    int drop = leat_wire_parse(bytes, length, &cluster, SELF_NODE, ret_view);
    if (!fit || (drop != LEAT_WIRE_DROP_CRC && drop != LEAT_WIRE_DROP_PAYLOAD_CRC))
        return drop;
    struct leat_wire_header *header = (void *)bytes; /* its lengths were checked before its CRC */
    const uint8_t *body = bytes + sizeof(*header);
    leat_wire_seal(header, body, body + header->body_bytes);
    drop = leat_wire_parse(bytes, length, &cluster, SELF_NODE, ret_view);
    LEAT_ASSERT(drop != LEAT_WIRE_DROP_CRC && drop != LEAT_WIRE_DROP_PAYLOAD_CRC);
    return drop;
}

/* What a worker reads of an accepted message lies in the datagram. */
static void wire_accepted(const uint8_t *bytes, uint32_t length, const struct leat_wire_view *view)
{
    const uint8_t *end = view->payload + view->payload_bytes;
    LEAT_ASSERT((const uint8_t *)view->header == bytes);
    LEAT_ASSERT((const uint8_t *)view->body == bytes + sizeof(*view->header));
    LEAT_ASSERT(view->payload == (const uint8_t *)view->body + view->header->body_bytes);
    LEAT_ASSERT(end <= bytes + length && end <= bytes + view->extent_bytes);
    LEAT_ASSERT(view->payload_bytes == view->header->payload_bytes);
    fuzz_touch(view->body, view->header->body_bytes);
    fuzz_touch(view->payload, view->payload_bytes);
}

/* At an unaligned address the message has the same fate, unless its table exceeds every MTU. */
static void wire_unaligned(const uint8_t *bytes, uint32_t length, int drop,
                           const struct leat_wire_view *aligned)
{
    static struct leat_wire_room room;
    struct leat_wire_view view;
    uint8_t *shifted = malloc(length + 1);
    LEAT_ASSERT(shifted);
    memcpy(shifted + 1, bytes, length);
    int own = leat_wire_parse_unaligned(shifted + 1, length, &cluster, SELF_NODE, &room, &view);
    LEAT_ASSERT((own == drop && view.extent_bytes == aligned->extent_bytes) ||
                (own == LEAT_WIRE_DROP_LONG && length > sizeof(room)));
    LEAT_ASSERT(own >= 0 || memcmp(view.payload, aligned->payload, view.payload_bytes) == 0);
    free(shifted);
}

/* The same bytes as a datagram of an encrypted link. */
static void wire_encrypted(const uint8_t *bytes, uint32_t length, bool fit)
{
    struct leat_sealed_header sealed;
    struct leat_handshake made = {.piece = {0}};
    struct leat_handshake read;
    if (leat_sealed_parse(bytes, length, &sealed))
        LEAT_ASSERT(length > LEAT_SEALED_OVERHEAD_BYTES);
    if (fit) {
        memcpy(&made, bytes, length < sizeof(made) ? length : sizeof(made));
        length = leat_handshake_finish(&made);
        bytes = (const uint8_t *)&made;
    }
    if (leat_handshake_parse(bytes, length, SELF_NODE, &read) &&
        read.header.flight != LEAT_FLIGHT_CHALLENGE)
        LEAT_ASSERT(read.header.piece < LEAT_PIECES_MAX &&
                    read.header.piece * LEAT_PIECE_BYTES + length - sizeof(read.header) <=
                        read.header.flight_bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    struct fuzz_input input = {input_bytes, input_length};
    struct leat_wire_view view;
    size_t length;
    bool fit = fuzz_u8(&input) & FUZZ_FIT;
    uint8_t *bytes = fuzz_rest(&input, &length);
    uint32_t at = 0;
    wire_encrypted(bytes, (uint32_t)length, fit);
    do {
        uint32_t left = (uint32_t)length - at;
        int drop = wire_parse(bytes + at, left, fit, &view);
        LEAT_ASSERT(drop < LEAT_WIRE_DROP_COUNT);
        LEAT_ASSERT(view.extent_bytes <= left && (view.extent_bytes > 0 || left == 0));
        LEAT_ASSERT(view.extent_bytes == left || view.extent_bytes % LEAT_WIRE_ALIGN == 0);
        wire_unaligned(bytes + at, left, drop, &view);
        if (drop < 0)
            wire_accepted(bytes + at, left, &view);
        at += view.extent_bytes;
    } while (at < length);
    free(bytes);
    return 0;
}
