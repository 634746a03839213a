/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads and verifies the segments that are to be adopted. See storage/adopt.h.
 */
#include "adopt_read.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/layout/label.h"
#include "disk/files.h"
#include "recovery/recovery.h"
#include "state.h"

const char *adopt_segment_path(const char *directory, uint64_t base_pos,
                               char path[ADOPT_PATH_BYTES])
{
    (void)snprintf(path, ADOPT_PATH_BYTES, "%s/%016" PRIx64 ".segment", directory, base_pos);
    return path;
}

struct leat_log_shape adopt_shape(const struct leat_uuid *cluster,
                                  const struct leat_format_log *log)
{
    const struct leat_uuid uuid = leat_uuid_of_log(cluster, log->log_id);
    return (struct leat_log_shape){leat_frame_salt(&uuid, log->generation), log->entry_bytes_max,
                                   log->segment_bytes};
}

static int damaged(const struct leat_adopted_log *log, uint64_t base_pos, uint64_t position,
                   char *error, unsigned error_bytes)
{
    char path[ADOPT_PATH_BYTES];
    return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                       "%s is damaged at position %" PRIu64 " of log %" PRIu32,
                       adopt_segment_path(log->directory, base_pos, path), position, log->log_id);
}

static int bytes_read(const struct leat_adopted_log *log, struct adopt_segment *segment,
                      uint64_t length_bytes, char *error, unsigned error_bytes)
{
    char path[ADOPT_PATH_BYTES];
    segment->bytes = leat_block_alloc(length_bytes + LEAT_BLOCK_BYTES);
    if (!segment->bytes)
        return leat_refuse(error, error_bytes, LEAT_ENOMEM, "out of memory");
    int fd =
        open(adopt_segment_path(log->directory, segment->base_pos, path), O_RDONLY | O_CLOEXEC);
    int rc = fd >= 0 ? leat_file_read(fd, segment->bytes, block_end(length_bytes), 0) : LEAT_EIO;
    if (rc != LEAT_OK)
        rc = leat_refuse(error, error_bytes,
                         errno == ENOENT || errno == EIO ? LEAT_ECORRUPT : LEAT_ESYSTEM,
                         "cannot read %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return rc;
}

static bool base_describe(const struct leat_adopted_log *log, uint64_t base_pos,
                          const uint8_t *bytes, uint64_t length_bytes,
                          struct leat_format_config *ret_config, struct leat_format_log *ret_log)
{
    const struct leat_frame *frame = (const void *)bytes;
    struct leat_base base;
    struct leat_chain chain;
    if (frame->length_bytes < sizeof(*frame) || frame->length_bytes > length_bytes ||
        leat_base_parse(frame + 1, frame->length_bytes - LEAT_FRAME_HEADER_BYTES, &base) != LEAT_OK)
        return false;
    const struct leat_base_head *head = base.head;
    const struct leat_format_log found = {
        .log_id = log->log_id,
        .entry_bytes_max = head->entry_bytes_max,
        .segment_bytes = head->segment_bytes,
        .arena_bytes = head->arena_bytes,
        .accepts_replicated = (head->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0,
        .is_sparse = (head->flags & LEAT_BASE_SPARSE) != 0,
        .service_flag = (uint8_t)(head->flags & LEAT_LABEL_OF_SERVICE),
        .generation = head->generation};
    const struct leat_log_shape shape = adopt_shape(&head->cluster, &found);
    if (shape.segment_bytes != log->segment_bytes ||
        leat_chain_at_base(&shape, base_pos, bytes, length_bytes, &chain) != LEAT_OK)
        return false;
    *ret_log = found;
    ret_config->cluster = head->cluster;
    ret_config->member_count = head->member_count;
    for (unsigned i = 0; i < head->member_count; i++)
        ret_config->member_ids[i] = base.members[i].node_id;
    return true;
}

static int segment_describe(const struct leat_adopted_log *log, uint64_t base_pos,
                            struct leat_format_config *ret_config, struct leat_format_log *ret_log,
                            char *error, unsigned error_bytes)
{
    struct adopt_segment segment = {.base_pos = base_pos};
    uint64_t length_bytes = min_u64(BASE_READ_BYTES, log->end_pos - base_pos);
    int rc = bytes_read(log, &segment, length_bytes, error, error_bytes);
    if (rc == LEAT_OK &&
        !base_describe(log, base_pos, segment.bytes, length_bytes, ret_config, ret_log))
        rc = damaged(log, base_pos, base_pos, error, error_bytes);
    leat_block_free(segment.bytes);
    return rc;
}

int leat_adopted_describe(const struct leat_adopted_log *log, struct leat_format_config *ret_config,
                          struct leat_format_log *ret_log, char *error, unsigned error_bytes)
{
    LEAT_ASSERT(log->start_pos < log->end_pos && log->start_pos % log->segment_bytes == 0);
    uint64_t last_pos = (log->end_pos - 1) / log->segment_bytes * log->segment_bytes;
    int rc = segment_describe(log, log->start_pos, ret_config, ret_log, error, error_bytes);
    return rc == LEAT_ECORRUPT && last_pos > log->start_pos
               ? segment_describe(log, last_pos, ret_config, ret_log, error, error_bytes)
               : rc;
}

int adopt_segment_read(const struct leat_adopted_log *log, const struct leat_log_shape *shape,
                       struct adopt_segment *segment, char *error, unsigned error_bytes)
{
    uint64_t base_pos = segment->base_pos, extent;
    uint64_t end_pos = min_u64(log->end_pos, base_pos + shape->segment_bytes);
    segment->begin = segment->end = (struct leat_chain){.position = base_pos};
    int rc = bytes_read(log, segment, end_pos - base_pos, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_chain_at_base(shape, base_pos, segment->bytes, end_pos - base_pos, &segment->begin);
    struct leat_chain chain = segment->begin;
    while (rc == LEAT_OK && chain.position < end_pos) {
        rc = leat_frame_check(shape, &chain, segment->bytes + (chain.position - base_pos),
                              end_pos - chain.position, &extent);
        if (rc == LEAT_OK && !leat_chain_in_batch(&chain))
            segment->end = chain;
    }
    if (rc == LEAT_EVERSION)
        return leat_refuse(error, error_bytes, rc,
                           "log %" PRIu32 " has a frame of a newer release: upgrade leat",
                           log->log_id);
    if (rc == LEAT_OK && end_pos == log->end_pos && chain.crc != log->end_crc) {
        segment->end = segment->begin; /* its frames are another history's */
        return damaged(log, base_pos, base_pos, error, error_bytes);
    }
    if (rc != LEAT_OK || segment->end.position != end_pos)
        return damaged(log, base_pos, chain.position, error, error_bytes);
    return LEAT_OK;
}

int leat_adopted_shorten(struct leat_adopted_log *log, uint64_t *ret_next_offset, char *error,
                         unsigned error_bytes)
{
    struct leat_format_config founding = {0};
    struct leat_format_log sizes = {0};
    int rc = leat_adopted_describe(log, &founding, &sizes, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    const struct leat_log_shape shape = adopt_shape(&founding.cluster, &sizes);
    for (uint64_t base_pos = leat_segment_base(&shape, log->end_pos - 1);;
         base_pos -= shape.segment_bytes) {
        struct adopt_segment segment = {.base_pos = base_pos};
        rc = adopt_segment_read(log, &shape, &segment, error, error_bytes);
        leat_block_free(segment.bytes);
        if (rc != LEAT_OK && rc != LEAT_ECORRUPT)
            return rc;
        if (segment.end.position > base_pos) {
            log->end_pos = segment.end.position;
            log->end_crc = segment.end.crc;
            *ret_next_offset = segment.end.next_offset;
            return LEAT_OK;
        }
        if (base_pos == log->start_pos)
            return rc;
    }
}

static void segment_visit(const struct leat_log_shape *shape, const struct adopt_segment *segment,
                          leat_frame_visit *visit, void *context)
{
    for (uint64_t position = segment->base_pos; position < segment->end.position;) {
        const struct leat_frame *frame =
            (const void *)(segment->bytes + (position - segment->base_pos));
        visit(context, position, frame, frame + 1);
        position += leat_frame_extent(shape, position, frame->length_bytes);
    }
}

int leat_adopted_walk(const struct leat_adopted_log *log, leat_frame_visit *visit, void *context,
                      char *error, unsigned error_bytes)
{
    struct leat_format_config founding = {0};
    struct leat_format_log sizes = {0};
    int rc = leat_adopted_describe(log, &founding, &sizes, error, error_bytes);
    const struct leat_log_shape shape = adopt_shape(&founding.cluster, &sizes);
    uint32_t crc = 0;
    for (uint64_t base_pos = log->start_pos; rc == LEAT_OK && base_pos < log->end_pos;
         base_pos += shape.segment_bytes) {
        struct adopt_segment segment = {.base_pos = base_pos};
        rc = adopt_segment_read(log, &shape, &segment, error, error_bytes);
        if (rc == LEAT_OK && base_pos != log->start_pos && segment.begin.crc != crc)
            rc = damaged(log, base_pos, base_pos, error, error_bytes);
        if (rc == LEAT_OK)
            segment_visit(&shape, &segment, visit, context);
        crc = segment.end.crc;
        leat_block_free(segment.bytes);
    }
    return rc;
}
