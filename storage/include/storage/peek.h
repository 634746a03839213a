/* SPDX-License-Identifier: Apache-2.0
 *
 * Read-only views of a running storage, for the simulator's checks and faults. Nothing else looks
 * inside from another module (tests/style/storage.py). The product does not call these.
 */
#ifndef LEAT_STORAGE_PEEK_H
#define LEAT_STORAGE_PEEK_H

#include "storage/blocks.h"
#include "storage/storage.h"

struct leat_disk;
struct log;

struct leat_peek {
    struct leat_disk *disk;
    int journal_fd;
    uint32_t log_count;
    bool read_only;
    bool serving;
    uint64_t ring_head;
    uint64_t witnessed_sequence; /* of the newest record that an acknowledgement rests on */
    /* Of the journal as open found it; 0 once the storage serves. */
    uint64_t newest_sequence;
    uint64_t gap_sequence;
};

/* storage/write/positions.h defines the positions. */
struct leat_peek_log {
    uint32_t log_id;
    bool begun;
    struct leat_log_shape shape;
    uint64_t arena_bytes;
    uint64_t start_pos;
    uint64_t commit_d;
    uint64_t recorded_floor;
    uint64_t durable_pos;
    uint64_t placed_done;
    uint64_t placed_pos;
    uint64_t behind_pos; /* where the write behind the rounds is; UINT64_MAX: none of this epoch */
    uint64_t cut_epoch;
    uint64_t cut_pos;
    uint64_t noted_base; /* UINT64_MAX: none */
    uint64_t sealed_end;
    uint32_t vote_term;
    uint32_t voted_for;
    bool vote_is_pending;
    const struct leat_journal_entry *found; /* the newest entry at open */
    const struct leat_journal_claim *found_claim;
};

struct leat_peek_request {
    const struct log *placed; /* whose blocks it writes; NULL: it writes none */
    uint64_t begin_pos;
    uint64_t end_pos;
    uint64_t record_end_at; /* of a journal record, in the ring that never ends; else 0 */
};

struct leat_peek leat_peek(const struct leat_storage *storage);
const struct log *leat_peek_log_at(const struct leat_storage *storage, uint32_t index);
struct leat_peek_log leat_peek_log(const struct log *log);
/* `tag` is that of a request to the disk. */
struct leat_peek_request leat_peek_request(const struct leat_storage *storage, uint64_t tag);

void leat_peek_segment_path(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos, char path[LEAT_PATH_BYTES]);
void leat_peek_index_path(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos, char path[LEAT_PATH_BYTES]);

/* One of the log's entries as open found it. */
struct leat_peek_entry {
    const struct leat_journal_entry *entry;
    uint64_t record_at;
    uint64_t offset; /* in its record */
};

/* Until the storage serves. Stores up to `most` entries, newest first, and returns their count. */
uint32_t leat_peek_entries(const struct leat_storage *storage, const struct log *log,
                           struct leat_peek_entry *entries, uint32_t most);
uint32_t leat_peek_entry_bytes(const struct leat_journal_entry *entry);
/* Not reentrant. */
bool leat_peek_slot_is_valid(const uint8_t *bytes, uint32_t slot, const struct leat_uuid *node);

#endif
