/* SPDX-License-Identifier: Apache-2.0
 *
 * See ring.h. The positions and the ticket are sequentially consistent. So either the process sees
 * the ticket after its write, or the caller sees that write before it sleeps.
 */
#include "protocol/ring.h"

#define WORD_BYTES 8u /* every position is a multiple */

bool ring_init(struct ring *ring, void *memory, size_t memory_bytes)
{
    *ring = (struct ring){.header = memory, .bytes = memory_bytes - sizeof(struct ring_header)};
    return memory_bytes > sizeof(struct ring_header) && memory_bytes % WORD_BYTES == 0;
}

static bool ring_holds(const struct ring *ring, uint64_t head_pos, uint64_t tail_pos)
{
    return tail_pos - head_pos <= ring->bytes && (head_pos | tail_pos) % WORD_BYTES == 0;
}

bool ring_write(struct ring *ring, const struct queue *stream)
{
    uint8_t *bytes = (uint8_t *)(ring->header + 1);
    uint64_t head_pos = atomic_load(&ring->header->head_pos);
    if (!ring_holds(ring, head_pos, ring->position) || stream->head_pos > ring->position ||
        stream->tail_pos < ring->position)
        return false;
    atomic_store_explicit(&ring->header->end_pos, stream->tail_pos, memory_order_relaxed);
    size_t length =
        lesser(stream->tail_pos - ring->position, ring->bytes - (ring->position - head_pos));
    if (length == 0)
        return true;
    size_t at = ring->position % ring->bytes, first = lesser(length, ring->bytes - at);
    memcpy(bytes + at, queue_at(stream, ring->position), first);
    memcpy(bytes, queue_at(stream, ring->position + first), length - first);
    ring->position += length;
    atomic_store(&ring->header->tail_pos, ring->position);
    return true;
}

bool ring_must_wake(struct ring *ring)
{
    uint64_t answered = ring->ticket;
    ring->ticket = atomic_load(&ring->header->ticket);
    return ring->ticket != 0 && ring->ticket != answered;
}

int ring_read(struct ring *ring, struct queue *stream, size_t bytes_max)
{
    const uint8_t *bytes = (const uint8_t *)(ring->header + 1);
    uint64_t tail_pos = atomic_load(&ring->header->tail_pos);
    if (!ring_holds(ring, ring->position, tail_pos))
        return LEAT_ECORRUPT;
    size_t length = lesser(tail_pos - ring->position, bytes_max);
    if (length == 0)
        return LEAT_OK;
    uint8_t *to = queue_add(stream, length);
    if (!to)
        return LEAT_ENOMEM;
    size_t at = ring->position % ring->bytes, first = lesser(length, ring->bytes - at);
    memcpy(to, bytes + at, first);
    memcpy(to + first, bytes, length - first);
    ring->position += length;
    atomic_store(&ring->header->head_pos, ring->position);
    return LEAT_OK;
}

bool ring_may_sleep(struct ring *ring)
{
    atomic_store(&ring->header->ticket, ++ring->ticket);
    return atomic_load(&ring->header->tail_pos) == ring->position &&
           atomic_load(&ring->header->state) == RING_OPEN;
}
