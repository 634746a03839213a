/* SPDX-License-Identifier: Apache-2.0 */
#include "place.h"

#include <errno.h>

#include "../state.h"
#include "../segments/segments.h"

struct operation *place_issue(struct leat_storage *storage, uint32_t index, uint64_t *io_pos,
                              uint64_t end_pos)
{
    struct log *log = &storage->logs[index];
    uint64_t base_pos = leat_segment_base(&log->shape, *io_pos);
    /* An arena is a multiple of a segment, so this write does not wrap in it. */
    uint64_t length =
        min_u64(min_u64(end_pos, base_pos + log->shape.segment_bytes) - *io_pos, PIECE_BYTES_MAX);
    struct segment_fd *segment = segment_for_write(storage, index, base_pos);
    if (!segment) {
        if (errno != EAGAIN)
            storage_fence(storage, "opening a segment", errno);
        return NULL;
    }
    struct operation *operation = operation_take(storage, OPERATION_PLACE);
    LEAT_ASSERT(length > 0 && length % LEAT_BLOCK_BYTES == 0);
    segment->users++;
    operation->segment = segment;
    operation->file = (struct leat_disk_file){segment->fd, LEAT_DISK_NO_SLOT};
    operation->bytes = log->arena + (*io_pos & (log->ring_bytes - 1));
    operation->left_bytes = (uint32_t)length;
    operation->offset = *io_pos - base_pos;
    operation->buffer = log->arena_buffer;
    *io_pos += length;
    storage->counters.segment_writes++;
    storage->counters.segment_bytes += length;
    operation_issue(storage, operation);
    return operation;
}
