/* SPDX-License-Identifier: Apache-2.0
 *
 * Lays a log's entry and its tail into a journal record. A tail that is longer than one entry holds
 * is split over several, newest bytes first. Recovery takes the first entry that names a log for
 * its state, and the others for older ones (docs/internals/format.md). Worker's thread.
 */
#ifndef LEAT_STORAGE_WRITE_ENTRY_H
#define LEAT_STORAGE_WRITE_ENTRY_H

#include <stdint.h>

#include "storage/format.h"

struct log;

static inline uint32_t entry_parts(uint64_t tail_bytes)
{
    return tail_bytes <= LEAT_JOURNAL_TAIL_BYTES_MAX
               ? 1
               : (uint32_t)((tail_bytes - 1) / LEAT_JOURNAL_TAIL_BYTES_MAX) + 1;
}

/* The most that an entry with such a tail takes in a record. */
static inline uint64_t entry_room_bytes(uint64_t tail_bytes)
{
    return entry_parts(tail_bytes) * sizeof(struct leat_journal_entry) + tail_bytes +
           sizeof(struct leat_journal_claim);
}

/* The tail comes from the arena. Returns the bytes that were laid. */
uint32_t entry_lay(const struct log *log, const struct leat_journal_entry *entry, uint8_t *to);

#endif
