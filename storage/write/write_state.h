/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of the write path.
 *
 * Positions of a log, in order:
 *   start_pos <= durable_pos <= issued_end <= want.end
 *   placed_done <= placed_pos <= block of issued_end
 * A batch is one journal record and the blocks that go in place with it. Batches are issued and
 * completed in order; durable_pos moves only when the oldest batch is complete.
 *
 * A log's entry in a record is whole or continues the entries before it (ADR 0025). One that
 * continues has the log's bytes from issued_end on. A whole one places all full blocks and has the
 * partial one: when it is complete, older records of the log are needed no more. A covering
 * one does the same by repeating what is not in place (ADR 0118). The bytes from
 * placed_done on are in the tails of the records from live_at on.
 *
 * The journal's ring is addressed by a "virtual" offset that only grows; the place in the file
 * is that modulo ring_bytes. live_at of a log is where its newest completed record with a
 * whole entry is; as open finds it, the newest that is known to be that, or begins at or below what
 * is known to be in place.
 */
#ifndef LEAT_STORAGE_WRITE_WRITE_STATE_H
#define LEAT_STORAGE_WRITE_WRITE_STATE_H

#include "storage/storage.h"

#define IN_FLIGHT_DEFAULT 1u
#define IN_FLIGHT_MAX     4u
#define PIECE_BYTES_MAX   (1u << 20) /* of a write in place */
#define WHOLE_PER_RECORD  16u        /* logs begun anew in a record before they have to be */
#define PIECES_PER_SUBMIT 8u         /* with hundreds of logs a submit else takes milliseconds */
#define IDLE_FLOOR_NS     1000000ull
#define NO_LOG            UINT32_MAX
#define BATCH_HEAD_BYTES  sizeof(struct leat_journal_record)

/* The whole entries of the smallest journal's logs, at their longest. */
#define JOURNAL_STATE_BYTES                                                                        \
    (LEAT_JOURNAL_LOGS *                                                                           \
     (sizeof(struct leat_journal_entry) + sizeof(struct leat_journal_claim) + LEAT_BLOCK_BYTES))

/* A log's whole entry as it is re-emitted while its arena is another log's already: between an
 * install's cut and its start record. The first record with it places what was not placed yet. */
struct frozen_entry {
    struct leat_journal_entry entry;
    struct leat_journal_claim claim;
    uint8_t *tail; /* a block; from the log's first install on */
    uint64_t place_pos;
    uint64_t place_end;
};

/* What was asked for and is in no record yet. */
struct log_want {
    uint64_t end;
    uint32_t crc;
    bool whole; /* the next entry has to be whole */
    uint64_t seq;
    bool report; /* seq is to be reported */
    bool say;    /* the next record shall name the log */
    bool cut;    /* a cut waits for its record */
    uint64_t cut_pos;
    bool trim;
};

/* The log's place in the queues and in the journal's ring. */
struct log_journal {
    bool queued;              /* in the queue of logs with something to say */
    bool floor_queued;        /* in the queue of logs whose floor is behind */
    uint8_t saturated_rounds; /* counts down from a large round */
    uint32_t next_queued;
    uint32_t next_floor;
    uint32_t younger; /* list by issued_at */
    uint32_t older;
    uint64_t issued_at; /* virtual offset of the newest issued record with a whole entry */
    uint64_t live_at;   /* of the newest completed one */
    uint64_t in_batch;  /* sequence of the newest record that names the log */
};

/* ---- a batch ---- */

struct batch_item {
    uint32_t log_index;
    bool report_write;
    bool report_cut;
    bool frozen; /* says what an older record said */
    bool whole;
    bool renews;      /* once it is complete, the log needs no older record */
    bool start_moved; /* the record's start_pos lets older files go */
    uint64_t end_pos; /* lowered by a cut */
    uint32_t end_crc;
    uint64_t write_seq;
    uint64_t cut_epoch;
    uint64_t floor_pos;
    uint64_t start_pos;
    uint64_t place_pos; /* next byte to be written in place */
    uint64_t place_end;
};

struct batch {
    uint8_t *record; /* LEAT_JOURNAL_RECORD_BYTES_MAX, block-aligned */
    uint32_t record_bytes;
    uint64_t at; /* virtual offset */
    uint64_t sequence;
    uint64_t oldest_live_at; /* of its logs, before it completes */
    uint64_t issued_ns;
    struct batch_item *items;
    unsigned item_count;
    uint32_t entry_count; /* in the record: an item with a long tail has several */
    uint64_t new_bytes;   /* of all its logs */
    unsigned placing;     /* item whose blocks are being issued */
    unsigned reporting;
    unsigned operations; /* in flight */
    bool place_first;    /* the record only after all blocks in place (install, recovery) */
    bool record_issued;
};

/* The journal's ring and the batches in flight. */
struct storage_journal {
    uint32_t ring_bytes;
    uint64_t ring_head;       /* virtual */
    uint64_t record_sequence; /* of the next record */
    struct batch batches[IN_FLIGHT_MAX];
    unsigned batch_first;
    unsigned batch_count;
    unsigned batch_max;
    bool exclusive;     /* a place_first batch is in flight */
    uint64_t active_ns; /* when a batch was last issued or completed */
};

/* The logs that wait for a record, and all logs by the age of theirs (log.c). */
struct storage_queues {
    uint32_t queue_head, queue_tail, queue_length;
    bool urgent;            /* something in the queue does not wait */
    uint64_t lazy_since_ns; /* when the oldest of what may wait was queued; 0: nothing */
    uint64_t lazy_bytes;
    uint32_t floor_head, floor_tail;
    uint32_t oldest, youngest;
    uint32_t ageing; /* the oldest log whose renewal has not begun */
};

#endif
