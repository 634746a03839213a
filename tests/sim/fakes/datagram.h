/* SPDX-License-Identifier: Apache-2.0
 *
 * Datagrams on their way, what may become of one, and what nobody of the cluster sent.
 */
#ifndef LEAT_SIM_DATAGRAM_H
#define LEAT_SIM_DATAGRAM_H

#include "system.h"

#define DATAGRAM_BYTES       9216u
#define DATAGRAM_SHIFT_BYTES 8u /* behind its bytes, so that a port can misalign them */
#define RANGES_MAX           16u

/* Of a payload that is read from where it lies when the datagram leaves. */
struct datagram_range {
    const uint8_t *from;
    uint32_t at; /* in the datagram */
    uint32_t length_bytes;
    uint32_t arena;
    uint64_t position;
    uint32_t crc; /* of what was to be sent */
};

struct datagram_ranges {
    unsigned count;
    struct datagram_range list[RANGES_MAX];
};

struct datagram {
    struct datagram *next;
    uint8_t from, to, worker;
    uint32_t from_address, to_address; /* less SIM_IPV4_FIRST */
    uint32_t *counts; /* when it arrives: it is there once more; NULL: it is the first */
    uint32_t length_bytes;
    uint32_t holders; /* of a received one: the burst, and each leat_port_retain() */
    uint64_t sent_ns, read_ns;
    struct datagram_ranges ranges;
    _Alignas(8) uint8_t bytes[];
};

struct datagram *datagram_new(uint32_t bytes);
void datagram_free(struct datagram *datagram);
/* The last holder overwrites and frees it. */
void datagram_release(struct datagram *datagram);
struct datagram *datagram_copy(const struct datagram *from);
/* N4: a bit or a run of bytes is another. */
void datagram_damage(struct datagram *datagram);
/* N11: what comes the same way, and is garbage, or a message that is whole and not of this cluster,
 * not for this node, not from that one or about a log that is gone; to believe it would do harm. */
struct datagram *datagram_of_strangers(const struct datagram *beside);

/* False: there are too many, it has to be copied now. */
bool datagram_refer(struct datagram_ranges *ranges, const struct datagram_range *range);
/* Reads all ranges. V1: until then nobody writes there. */
void datagram_read(struct datagram *datagram);
/* Lowers *lowest to the lowest position of an arena that is still to be read. */
void datagram_lowest(const struct datagram_ranges *ranges, uint32_t arena, uint64_t *lowest);

#endif
