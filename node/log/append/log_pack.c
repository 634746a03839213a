/* SPDX-License-Identifier: Apache-2.0
 *
 * See log_pack.h.
 */
#include "log_pack.h"

#include "base/assert.h"
#include "log_service.h"
#include "logs.h"

#define RECORDS_MAX LEAT_TABLE_SIZE(LEAT_RECORDS_MAX, 3u)

void log_seal_pack(struct node_log *log, uint32_t flags, uint32_t session, uint64_t sequence,
                   struct leat_pack *pack)
{
    while (pack->count > 0) {
        uint32_t count = leat_pack_count(pack, RECORDS_MAX, flags & LEAT_FRAME_FLAG_PROVISIONAL);
        uint32_t bytes = leat_pack_bytes(pack, count);
        uint8_t *payload = log_at(log, log->chain.position) + LEAT_FRAME_HEADER_BYTES;
        LEAT_ASSERT(bytes <= log->shape.entry_bytes_max);
        node_arena_horizon(&log->arena, log->chain.position + leat_batch_frame_extent(bytes));
        log_count_appends(log, count, leat_pack_take(pack, count, payload));
        if (log->service_flag == LEAT_LABEL_COMMANDS && (flags & LEAT_FRAME_FLAG_KEYED))
            log_service_stamp(log, session, payload, bytes, count);
        log_seal(log,
                 LEAT_FRAME_RECORD | flags | LEAT_FRAME_MORE(count - 1) |
                     (count > 1 ? LEAT_FRAME_FLAG_PACKED : 0u) |
                     (pack->count > 0 ? LEAT_FRAME_FLAG_CONTINUES : 0u),
                 session, sequence, payload, bytes);
    }
}
