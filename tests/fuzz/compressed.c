/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a COMPRESSED frame. Every replica must accept the frame. A reader refuses it, or
 * gives a sound record for each offset. tests/apps/kafka/seeds.py makes the seeds.
 */
#include "base/layout/run.h"
#include "client/expansion.h"
#include "client/stamp.h"
#include "fuzz.h"

#define ENTRY_BYTES (64u << 10)

static void frame_check(struct leat_frame *frame, const uint8_t *payload, uint32_t count)
{
    static uint64_t sealed[ENTRY_BYTES / 4];
    const struct leat_log_shape shape = {1, ENTRY_BYTES, LEAT_SEGMENT_BYTES_MIN};
    struct leat_chain leader = {.position = LEAT_BLOCK_BYTES, .term = 1}, follower = leader;
    uint64_t extent = leat_frame_seal(&shape, &leader, sealed, frame, payload);
    LEAT_ASSERT(leat_frame_check(&shape, &follower, sealed, extent, &extent) == LEAT_OK);
    LEAT_ASSERT(leader.next_offset == count && follower.next_offset == count);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    static struct leat_decompressor decompressor;
    struct expansion *expansion = NULL;
    if (length == 0 || length > ENTRY_BYTES)
        return 0;
    uint32_t count = leat_compressed_count(bytes, length);
    struct leat_frame frame = {LEAT_FRAME_HEADER_BYTES + (uint32_t)length,
                               LEAT_FRAME_RECORD | LEAT_FRAME_COMPRESSED(count - 1), .session = 1,
                               .sequence = 1};
    frame_check(&frame, bytes, count);
    if (leat_run_open(&(struct leat_run_reader){0}, bytes, length) > 0)
        return 0; /* see run.c */
    int rc = expansion_open(&decompressor, &frame, bytes, ENTRY_BYTES, &expansion);
    LEAT_ASSERT(rc == LEAT_OK || rc == LEAT_EMALFORMED);
    uint32_t flags = stamp_parse(bytes, length).flags;
    for (uint32_t i = 0; rc == LEAT_OK && i < count; i++, flags &= LEAT_STAMP_TXN) {
        const struct leat_part record = expansion_next(expansion);
        LEAT_ASSERT(record.length_bytes <= ENTRY_BYTES &&
                    leat_keyed_parse(record.bytes, record.length_bytes).value_at > 0);
        LEAT_ASSERT(stamp_parse(record.bytes, record.length_bytes).flags == flags);
    }
    expansion_close(expansion);
    return 0;
}
