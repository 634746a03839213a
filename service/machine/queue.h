/* SPDX-License-Identifier: Apache-2.0
 *
 * A growing queue of bytes. A position counts all bytes ever added, so it survives a move.
 */
#ifndef LEAT_SERVICE_QUEUE_H
#define LEAT_SERVICE_QUEUE_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define QUEUE_FIRST_BYTES (4u << 10)
#define QUEUE_AHEAD_BYTES                                                                          \
    1024u /* that are prefetched, since a busy queue is larger than the cache */

struct queue {
    uint8_t *bytes;
    size_t capacity;
    uint64_t base_pos, head_pos, tail_pos;
};

static inline size_t queue_extent(size_t length)
{
    return (length + 7) & ~(size_t)7;
}

static inline size_t queue_bytes(const struct queue *queue)
{
    return queue->tail_pos - queue->head_pos;
}

static inline void *queue_at(const struct queue *queue, uint64_t pos)
{
    return queue->bytes + (pos - queue->base_pos);
}

__attribute__((noinline, unused)) static bool queue_make_room(struct queue *queue, size_t extent)
{
    size_t used = queue_bytes(queue);
    assert(queue->head_pos <= queue->tail_pos && used <= queue->capacity);
    if (used > 0)
        memmove(queue->bytes, queue_at(queue, queue->head_pos), used);
    queue->base_pos = queue->head_pos;
    if (3 * (used + extent) <= queue->capacity)
        return true;
    size_t capacity = 4 * (used + extent) + QUEUE_FIRST_BYTES;
    uint8_t *bytes = realloc(queue->bytes, capacity);
    if (!bytes)
        return false;
    queue->bytes = bytes;
    queue->capacity = capacity;
    return true;
}

/* Gives memory back, if the queue uses little of it. */
static inline void queue_shrink(struct queue *queue)
{
    size_t used = queue_bytes(queue);
    if (used > queue->capacity / 16)
        return;
    uint8_t *bytes = used > 0 ? malloc(used) : NULL;
    if (bytes)
        memcpy(bytes, queue_at(queue, queue->head_pos), used);
    else if (used > 0)
        return;
    free(queue->bytes);
    *queue = (struct queue){bytes, used, queue->head_pos, queue->head_pos, queue->tail_pos};
}

/* Adds queue_extent(length) bytes, and may move the others. NULL: out of memory. */
static inline void *queue_add(struct queue *queue, size_t length)
{
    size_t extent = queue_extent(length);
    if (queue_bytes(queue) == 0)
        queue->base_pos = queue->head_pos;
    if (queue->tail_pos - queue->base_pos + extent > queue->capacity &&
        !queue_make_room(queue, extent))
        return NULL;
    queue->tail_pos += extent;
    uint8_t *added = queue_at(queue, queue->tail_pos - extent);
    __builtin_prefetch(added + QUEUE_AHEAD_BYTES, 1);
    __builtin_prefetch(added + QUEUE_AHEAD_BYTES + 64, 1);
    return added;
}

#endif
