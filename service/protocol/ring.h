/* SPDX-License-Identifier: Apache-2.0
 *
 * The shared memory through which a process gives a caller its stream (machine/stream.h). Each side
 * has its own position in private memory, and checks the other's before use (SD5). The caller
 * copies bytes out before it parses them. Tests: tests/fuzz/reply_ring.c, tests/service_sim.
 */
#ifndef LEAT_SERVICE_RING_H
#define LEAT_SERVICE_RING_H

#include <stdatomic.h>

#include "machine/queue.h"
#include "machine/record.h"

enum ring_state {
    RING_OPEN = 0,
    RING_CLOSED = 1,  /* the rest of the stream comes through the log */
    RING_DOUBTED = 2, /* and the process's output differs from the published one (SD4) */
};

/* The stream's bytes follow, at their position modulo the remaining size. */
struct ring_header {
    /* The process writes: */
    _Atomic uint64_t tail_pos;
    _Atomic uint64_t state;          /* enum ring_state */
    _Atomic uint64_t beats;          /* rises while the process keeps up with the others */
    _Atomic uint64_t output_offset;  /* no TAG_RING_BYTES or TAG_RING_END of this ring lies below */
    _Atomic uint64_t checked_number; /* RING_DOUBTED: the replies up to this call were published */
    _Atomic uint64_t end_pos;        /* of the stream; above the tail while the rest does not fit */
    _Atomic uint64_t is_shared;      /* 1: the process will write chunks */
    _Atomic uint64_t checked_pos;    /* of a shared ring: the chunks below it were published */
    /* The caller writes: */
    _Atomic uint64_t head_pos;
    _Atomic uint64_t ticket; /* a new number for each sleep; 0: it is awake */
    uint64_t reserved_too[6];
};

_Static_assert(sizeof(struct ring_header) == 128, "a cache line for each side");

/* The first word of a shared ring's name, where any other ring has its session's id (SD6). */
#define RING_SHARED      UINT64_MAX
#define RING_SERIAL_BITS 16
#define RING_CHUNK_BYTES SERVICE_LIMIT(32u << 10, 88u)

/* A shared ring has a list of these. Each is followed by the next bytes of one session's stream. */
struct ring_chunk {
    uint64_t session;
    uint32_t position; /* of those bytes in the stream, modulo 2^32 */
    uint16_t serial;
    uint16_t bytes;
};

_Static_assert(sizeof(struct ring_chunk) == 16, "shared with other releases");

/* A session may leave a shared ring and join it again, with a new stream. So it names the ring by
 * this id plus a serial number, which tells the chunks of those streams apart. */
static inline uint64_t ring_shared_id(uint64_t random)
{
    return random << RING_SERIAL_BITS | 1ull << 63;
}

static inline bool ring_ids_match(uint64_t named, uint64_t shared)
{
    return (named ^ shared) >> RING_SERIAL_BITS == 0;
}

struct ring {
    struct ring_header *header;
    size_t bytes;
    uint64_t position; /* that this side has reached */
    uint64_t ticket;   /* the last that this side has made or answered */
};

/* False: no ring has that size. */
bool ring_init(struct ring *ring, void *memory, size_t memory_bytes);
/* Writes as much of the stream as fits. False: the caller has broken the ring. */
bool ring_write(struct ring *ring, const struct queue *stream);
/* After a write: true once for each sleep of the caller. */
bool ring_must_wake(struct ring *ring);
/* Adds up to `bytes_max` of the new bytes to `stream`. Errors: ECORRUPT, ENOMEM. */
int ring_read(struct ring *ring, struct queue *stream, size_t bytes_max);
/* Announces the caller's sleep. False: there is something to read. */
bool ring_may_sleep(struct ring *ring);

#endif
