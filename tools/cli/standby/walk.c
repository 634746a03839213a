/* SPDX-License-Identifier: Apache-2.0
 *
 * See walk.h.
 */
#include "standby/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compare.h"

bool standby_buffer_reserve(struct standby_buffer *buffer, size_t bytes)
{
    if (buffer->bytes && bytes <= buffer->room_bytes)
        return true;
    free(buffer->bytes);
    buffer->room_bytes = larger(bytes, STANDBY_PIECE_BYTES);
    buffer->bytes = malloc(buffer->room_bytes);
    return buffer->bytes != NULL;
}

struct leat_log_shape standby_log_shape(const struct standby_log *log)
{
    return (struct leat_log_shape){leat_frame_salt(&log->uuid, log->row.generation),
                                   log->row.entry_bytes_max, log->row.segment_bytes};
}

static uint64_t first_extent(const struct standby_walk *walk)
{
    struct leat_frame frame;
    memcpy(&frame, walk->buffer.bytes, sizeof(frame));
    return leat_frame_extent(&walk->shape, walk->range.chain.position, frame.length_bytes);
}

static int zeros_check(const struct standby_walk *walk, uint64_t position, uint64_t end_pos)
{
    static const uint8_t zeros[16 * LEAT_BLOCK_BYTES];
    uint8_t bytes[sizeof(zeros)];
    int rc = LEAT_OK;
    for (; rc == LEAT_OK && position < end_pos; position += sizeof(zeros)) {
        size_t length_bytes = least(end_pos - position, sizeof(zeros));
        rc = walk->fetch(walk->source, walk->range.log_id,
                         leat_segment_base(&walk->shape, position), position, length_bytes, bytes);
        if (rc == LEAT_OK && memcmp(bytes, zeros, length_bytes) != 0)
            rc = LEAT_ECHAIN;
    }
    return rc;
}

/* A bad frame behind good ones is left to the next step. The piece may reach beyond what the node
 * has written to its file, and that step then finds the frame in the arena. */
static int piece_visit(struct standby_walk *walk, uint64_t length_bytes)
{
    struct standby_range *range = &walk->range;
    uint64_t from_pos = range->chain.position;
    if (!(range->flags & STANDBY_RANGE_CONTINUES) &&
        !standby_frames_begin(&walk->shape, &range->chain, walk->buffer.bytes, length_bytes))
        return LEAT_ECHAIN;
    if (range->flags & STANDBY_RANGE_FIRST) {
        length_bytes = first_extent(walk);
        range->end_pos = from_pos + length_bytes;
    }
    range->flags = STANDBY_RANGE_CONTINUES;
    for (uint64_t at = 0; at < length_bytes; at = range->chain.position - from_pos) {
        struct leat_chain chain = range->chain;
        size_t used_bytes;
        const uint8_t *bytes = walk->buffer.bytes + at;
        int rc = standby_frames_check(&walk->shape, &chain, bytes, length_bytes - at, &used_bytes);
        if (used_bytes == 0)
            return at > 0 ? LEAT_OK : rc;
        rc = walk->visit ? walk->visit(walk->visitor, bytes, used_bytes) : LEAT_OK;
        if (rc == LEAT_OK && walk->checks_pads)
            rc = zeros_check(walk, range->chain.position + used_bytes, chain.position);
        if (rc != LEAT_OK)
            return rc;
        range->chain = chain;
    }
    return LEAT_OK;
}

int standby_walk_step(struct standby_walk *walk)
{
    uint64_t position = walk->range.chain.position;
    uint64_t base_pos = leat_segment_base(&walk->shape, position);
    uint64_t most =
        least(walk->range.end_pos - position, leat_segment_room(&walk->shape, position));
    if (most < LEAT_FRAME_HEADER_BYTES ||
        (!(walk->range.flags & STANDBY_RANGE_CONTINUES) && position != base_pos))
        return LEAT_ECHAIN;
    for (uint64_t bytes = least(most, STANDBY_PIECE_BYTES);; bytes = first_extent(walk)) {
        if (!standby_buffer_reserve(&walk->buffer, bytes))
            return LEAT_ENOMEM;
        int rc = walk->fetch(walk->source, walk->range.log_id, base_pos, position, bytes,
                             walk->buffer.bytes);
        if (rc != LEAT_OK)
            return rc;
        rc = piece_visit(walk, bytes);
        if (rc != LEAT_EAGAIN)
            return rc;
        if (first_extent(walk) <= bytes || first_extent(walk) > most)
            return LEAT_ECHAIN;
    }
}

int standby_fetch_file(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                       size_t length_bytes, void *to)
{
    struct standby_directory *directory = source;
    char name[STANDBY_NAME_BYTES];
    int file = openat(directory->descriptor, standby_segment_name(log_id, base_pos, name),
                      O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return standby_fail_file(directory, "open", name);
    errno = ENODATA; /* of a file that is too short */
    int rc = pread(file, to, length_bytes, (off_t)(position - base_pos)) == (ssize_t)length_bytes
                 ? LEAT_OK
                 : standby_fail_file(directory, "read", name);
    close(file);
    return rc;
}
