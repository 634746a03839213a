/* SPDX-License-Identifier: Apache-2.0
 *
 * See entry.h. Tests: tests/storage/test_behind.c, tests/sim/.
 */
#include "entry.h"

#include <string.h>

#include "../state.h"

static uint8_t *part_lay(const struct log *log, const struct leat_journal_entry *part, uint8_t *to)
{
    uint64_t at = (part->end_pos - part->tail_bytes) & (log->ring_bytes - 1);
    uint64_t unwrapped = min_u64(part->tail_bytes, log->ring_bytes - at);
    LEAT_ASSERT(part->tail_bytes % LEAT_FRAME_ALIGN == 0); /* so no padding follows */
    memcpy(to, part, sizeof(*part));
    to += sizeof(*part);
    memcpy(to, log->arena + at, unwrapped);
    if (unwrapped < part->tail_bytes)
        memcpy(to + unwrapped, log->arena, part->tail_bytes - unwrapped);
    to += part->tail_bytes;
    if (!(part->flags & LEAT_JOURNAL_DAMAGED))
        return to;
    memcpy(to, &log->claim, sizeof(log->claim));
    return to + sizeof(log->claim);
}

/* Only the tail of an older part counts. Its positions stay in order, as recovery requires. */
static void part_make_older(struct leat_journal_entry *part)
{
    part->end_pos -= part->tail_bytes;
    part->flags &= ~(uint32_t)LEAT_JOURNAL_DAMAGED;
    part->floor_pos = min_u64(part->floor_pos, part->end_pos);
    part->floor_crc = 0;
    part->commit_d = min_u64(part->commit_d, part->floor_pos);
}

uint32_t entry_lay(const struct log *log, const struct leat_journal_entry *entry, uint8_t *to)
{
    if (entry->tail_bytes <= LEAT_JOURNAL_TAIL_BYTES_MAX)
        return (uint32_t)(part_lay(log, entry, to) - to);
    struct leat_journal_entry part = *entry;
    uint8_t *end = to;
    LEAT_ASSERT(!(entry->flags & LEAT_JOURNAL_WHOLE));
    for (uint32_t left = entry->tail_bytes; left > 0; left -= part.tail_bytes) {
        part.tail_bytes = (uint32_t)min_u64(left, LEAT_JOURNAL_TAIL_BYTES_MAX);
        end = part_lay(log, &part, end);
        part_make_older(&part);
    }
    return (uint32_t)(end - to);
}
