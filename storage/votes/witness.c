/* SPDX-License-Identifier: Apache-2.0
 *
 * Evidence about the journal from outside the journal (docs/internals/recovery.md, table E). The
 * journal alone cannot show that its newest records are gone. Each vote slot therefore ends in a
 * witness: the newest record that an acknowledgement rests on, and the directory's lineage. At
 * open, the witness and the segments are checked against the journal.
 *
 * Worker's thread. Tests: tests/storage/test_witness.c.
 */
#include "../state.h"
#include "../segments/segments.h"
#include "../recovery/recovery.h"
#include "votes.h"

#include <string.h>

#include "base/crc.h"

#define WITNESS_BUSY_NS     100000000ull  /* longest wait for an idle moment */
#define WITNESS_INTERVAL_NS 1000000000ull /* between rounds, on average */
#define WITNESS_BURST       16u           /* rounds that may follow each other faster */

_Static_assert(LEAT_INCARNATION_RANDOM_BITS == 32 && LEAT_WORKERS_MAX == LEAT_LINEAGE_WORKERS,
               "as base/layout/lineage.h assumes");

/* ---- writing ---- */

void witness_schedule(struct witness *witness, uint64_t now_ns)
{
    const uint64_t burst_ns = WITNESS_BURST * WITNESS_INTERVAL_NS;
    if (witness->due_ns == UINT64_MAX)
        witness->pending_since_ns = now_ns;
    uint64_t wanted_ns =
        min_u64(now_ns + IDLE_FLOOR_NS, witness->pending_since_ns + WITNESS_BUSY_NS);
    witness->due_ns = max_u64(wanted_ns, max_u64(witness->paced_ns, burst_ns) - burst_ns);
}

void witness_capture(struct leat_storage *storage, struct leat_vote_witness *to, uint64_t now_ns)
{
    struct witness *witness = &storage->witness;
    *to = (struct leat_vote_witness){
        .magic = LEAT_WITNESS_MAGIC,
        .journal_sequence = witness->acknowledged,
        .lineage = witness->lineage,
    };
    if (now_ns >= witness->due_ns)
        witness->paced_ns = max_u64(witness->paced_ns, now_ns) + WITNESS_INTERVAL_NS;
    witness->due_ns = UINT64_MAX;
}

uint32_t witness_crc(const struct leat_vote_witness *witness, uint32_t slot_crc)
{
    struct leat_vote_witness blank = *witness;
    blank.crc = 0;
    return leat_crc32c(slot_crc, &blank, sizeof(blank));
}

const struct leat_lineage *leat_storage_lineage(const struct leat_storage *storage)
{
    return &storage->witness.lineage;
}

void leat_storage_stamp_at(struct leat_storage *storage, uint32_t index,
                           struct leat_lineage_stamp *stamp)
{
    LEAT_ASSERT(
        (leat_storage_log_exists(storage, index) || storage->logs[index].state == LOG_LENT) &&
        storage->serving);
    storage->logs[index].stamp = stamp;
    leat_stamp_store(stamp, storage->witness.stamp);
}

/* ---- reading ---- */

void witness_adopt(struct leat_storage *storage, const struct vote_state *newest,
                   const struct vote_state *other)
{
    struct witness *witness = &storage->witness;
    /* A torn write can leave a valid slot without its witness. */
    bool has_own = newest->witness.magic == LEAT_WITNESS_MAGIC;
    witness->acknowledged =
        max_u64(newest->witness.journal_sequence, other->witness.journal_sequence);
    witness->lineage = has_own ? newest->witness.lineage : other->witness.lineage;
    if (!has_own && other->witness.magic == LEAT_WITNESS_MAGIC)
        leat_lineage_add(&witness->lineage, (struct leat_lineage_stamp){other->head.incarnation,
                                                                        other->head.sequence});
    leat_lineage_add(&witness->lineage,
                     (struct leat_lineage_stamp){newest->head.incarnation, newest->head.sequence});
}

/* ---- judging the journal ---- */

static bool block_is_all(const uint8_t *block, uint8_t byte)
{
    return block[0] == byte && memcmp(block, block + 1, LEAT_BLOCK_BYTES - 1) == 0;
}

/* How far behind offset `at` the next valid record of the lap before begins; UINT64_MAX: none does.
 */
static uint64_t older_record_distance(const struct journal_image *image, uint64_t at)
{
    uint64_t distance = UINT64_MAX;
    for (unsigned row = 0; row < image->row_count; row++) {
        uint64_t lap_later = image->rows[row].at + image->ring_bytes;
        if (lap_later >= at)
            distance = min_u64(distance, lap_later - at);
    }
    return distance;
}

/* True if the block at offset `at` still holds what it held before a record was due there: the
 * format's filler, or a part of an older record. Zeros never count. They are what a lost write
 * leaves, and what the image shows where the disk returned an error. */
static bool place_is_unwritten(const struct journal_image *image, uint64_t at)
{
    const uint8_t *block = image->bytes + at % image->ring_bytes;
    struct leat_journal_record head;
    if (block_is_all(block, LEAT_JOURNAL_FILLER))
        return true;
    if (at < image->ring_bytes || block_is_all(block, 0))
        return false;
    memcpy(&head, block, sizeof(head));
    if (head.at == at || head.sequence == image->rows[image->row_count - 1].sequence + 1)
        return false; /* the next record, corrupt */
    /* The lap before may have skipped the ring's end. */
    uint64_t left = image->ring_bytes - at % image->ring_bytes;
    return older_record_distance(image, at) <= LEAT_JOURNAL_RECORD_BYTES_MAX ||
           left < LEAT_JOURNAL_RECORD_BYTES_MAX;
}

/* A record does not wrap, so near the ring's end the next one has two possible places. */
static bool next_record_is_unwritten(struct leat_storage *storage)
{
    uint64_t at = storage->journal.ring_head,
             left = storage->journal.ring_bytes - at % storage->journal.ring_bytes;
    return place_is_unwritten(&storage->image, at) &&
           (left >= LEAT_JOURNAL_RECORD_BYTES_MAX ||
            place_is_unwritten(&storage->image, at + left));
}

/* True if a segment holds a frame at the position where the journal says the log ends. */
static bool segment_continues(struct leat_storage *storage, struct log *log)
{
    const struct leat_journal_entry *found = &log->recovery.found;
    uint64_t begin_pos = block_of(found->end_pos), missing_pos;
    uint64_t room = leat_segment_room(&log->shape, found->end_pos);
    const struct leat_frame *frame =
        (const void *)(storage->segment_buffer + (found->end_pos - begin_pos));
    if (found->end_pos % LEAT_FRAME_ALIGN != 0 || room < sizeof(*frame) ||
        overlay_read(storage, log, storage->segment_buffer, begin_pos,
                     block_end(found->end_pos + sizeof(*frame)), &missing_pos) != LEAT_OK)
        return false;
    if (frame->length_bytes < sizeof(*frame) || frame->length_bytes > room)
        return false;
    if (found->floor_pos == found->end_pos && found->floor_crc != 0)
        return frame->previous_crc == found->floor_crc; /* its last block need not be in place */
    uint32_t length_bytes = frame->length_bytes;
    return overlay_read(storage, log, storage->segment_buffer, begin_pos,
                        block_end(found->end_pos + length_bytes), &missing_pos) == LEAT_OK &&
           frame->length_bytes == length_bytes &&
           leat_frame_crc(&log->shape, found->end_pos, frame, frame + 1) == frame->crc;
}

void witness_judge(struct leat_storage *storage)
{
    struct witness *witness = &storage->witness;
    const struct journal_index_row *newest = &storage->image.rows[storage->image.row_count - 1];
    /* The witness has seen a later record than the journal has, so records are lost (E1). */
    bool lost = witness->acknowledged > newest->sequence;
    /* Something was written where the next record belongs, so it may be lost (E3). */
    bool uncertain = !next_record_is_unwritten(storage);
    for (uint32_t i = 0; i < storage->log_count && !lost; i++) {
        struct log *log = &storage->logs[i];
        /* Recovery leaves a damaged log shorter than its files. */
        if ((log->recovery.found.flags & LEAT_JOURNAL_DAMAGED) || !segment_continues(storage, log))
            continue;
        /* A segment continues the log beyond its end, as after a power cut too (E4). */
        uncertain = true;
        /* Only committed segments get an index, so with one the loss is certain (E2). */
        lost = segment_index_holds(storage, log,
                                   leat_segment_base(&log->shape, log->recovery.found.end_pos));
    }
    if (lost) {
        /* The gap in the sequence keeps the loss visible to a start that follows a crash of this
         * one (J3). */
        witness->acknowledged = max_u64(witness->acknowledged, newest->sequence + 1);
        storage->journal.record_sequence = witness->acknowledged + 1;
    }
    /* Every start writes the vote slots before its first record. */
    bool started_since = storage->incarnation != newest->incarnation;
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        bool stopped = (log->recovery.found.flags & LEAT_JOURNAL_CLEAN) && !started_since;
        log->recovery.lost_newest = lost;
        log->recovery.newest_is_uncertain = uncertain && !stopped;
    }
}
