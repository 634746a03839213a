/* SPDX-License-Identifier: Apache-2.0
 *
 * The rings between a client process and its node (rule H1). Two sealed memfds:
 *
 *   client region (client writes, node reads): struct leat_ring_client, one page; then ring_bytes
 *     of records, each a struct leat_ring_record and its payload, aligned to 32 bytes, never
 *     wrapping: a SKIP record fills the rest of the ring.
 *   node region (node writes, client reads; sealed before the client maps it): struct
 *     leat_ring_node, one page; then completion_count struct leat_completion.
 *
 * Positions are counts of bytes (records) and of completions since attach; the place is position
 * modulo size, both powers of two. A record's bytes stay the node's until head passes them: it
 * passes when the append has ended, so that the node can read it again after a leader change.
 *
 * A record of kind BATCH holds up to LEAT_BATCH_RECORDS_MAX records that are appended all or not at
 * all: one sequence, one completion (position and offset of the last). Its payload is a row of
 * struct leat_batch_item, each with its bytes behind it, zero-padded to 8. A FENCE record has no
 * payload; `writer_epoch` is the epoch that it asks for. A CLOSE record has none of either: it asks
 * for the end of the client's session in the log, behind what the client appended before, and is
 * answered as what comes behind that end is: ENOSESSION.
 *
 * Two kinds restore a backup, and only an operator may use them. ORIGIN has no payload; `condition`
 * is the offset at which an empty log begins. RESTORED is a record: `condition` is its timestamp,
 * and `writer_epoch` holds the low 32 bits of the offset that it must get.
 *
 * A PART record is one log's part of a transaction (base/layout/txn.h). It completes when the log's
 * vote is durable. Its completion has the position of the PREPARE frame, and the log's next offset
 * there.
 *
 * An OWN record is like a FENCE, for the log's owner epoch. The high bits of a record's kind are
 * its traits.
 *
 * A node gives a client that asks for them (LEAT_CONTROL_DOORBELLS) two doorbells
 * (docs/adr/0113-doorbells.md). Each sleeper stores a ticket and checks for work once more.
 * Each waker publishes its work and then loads the ticket. Both have a full fence between the two
 * steps, so at least one sees the other. A worker that polls has no ticket, and says so in
 * `worker_polls`.
 *
 *   the worker sleeps: `worker_sleeps` is its ticket. The client writes to an eventfd, once for
 *     each ticket.
 *   the client sleeps: `sleeps` is `woken` + 1. A worker that has results for it, or a change in a
 *     log that it `follows`, raises `woken` to that ticket and writes one byte to a pipe.
 *
 * A client that has doorbells may say in `burst` that more durable appends follow at once. It still
 * stores `tail` and loads the ticket after each. The worker may leave such records in the ring for
 * a moment (node/request/bursts.c). Only then does its ticket say that they need no doorbell.
 *
 * The client region of a ring on demand ends after LEAT_RING_RESIDENT_BYTES of records. A third
 * memfd, the extension, holds the rest while the client wants it (LEAT_CONTROL_EXTENSION). Without
 * it, the client writes its SKIP early, and the node has zeros mapped in its place (ADR 0128).
 *
 * The node trusts nothing in the client region: each shared word is loaded once, bounded, then
 * used; payload is copied once into the arena and that copy is what is hashed, sent and written.
 */
#ifndef LEAT_BASE_RING_H
#define LEAT_BASE_RING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/layout/frame.h"
#include "base/layout/lineage.h"
#include "base/uuid.h"

#define LEAT_RING_HEADER_BYTES    4096u
#define LEAT_RING_ALIGN           32u
#define LEAT_RING_BYTES_MIN       (64u << 10)
#define LEAT_RING_BYTES_MAX       (256u << 20)
#define LEAT_RING_COMPLETIONS_MIN 64u
#define LEAT_RING_COMPLETIONS_MAX (64u << 10)
/* With the header, a multiple of every page size. */
#define LEAT_RING_RESIDENT_BYTES ((448u << 10) - LEAT_RING_HEADER_BYTES)

struct leat_ring_word {
    uint64_t value;
    uint64_t pad[15]; /* two cache lines: adjacent-line prefetch */
};

struct leat_ring_client {
    struct leat_ring_word tail;            /* release by client; acquire by node */
    struct leat_ring_word completion_head; /* completions taken; release by client */
    struct leat_ring_word unused;
    struct leat_ring_word sleeps;  /* doorbells: the client's ticket */
    struct leat_ring_word follows; /* doorbells: leat_ring_log_bit() of each log */
    struct leat_ring_word burst;   /* doorbells: where its burst began, plus 1; 0: none */
};

/* Logs whose ids are equal modulo 64 share a bit. That costs only needless wake-ups. */
static inline uint64_t leat_ring_log_bit(uint32_t log_id)
{
    return 1ull << log_id % 64;
}

/* In the worker's ticket: a journal write will wake it, so a durable append need not. */
#define LEAT_RING_TICKET_WRITING 1u
#define LEAT_RING_TICKET_STEP    2u
/* It holds this client's burst, and looks again soon. Only the end of a burst need wake it. */
#define LEAT_RING_TICKET_HOLDS (1ull << 63)

struct leat_ring_node {
    struct leat_uuid instance; /* of the node's process: a restart makes another */
    uint64_t ring_bytes;
    uint64_t completion_count;
    uint64_t session_closed; /* 1: a session of this client was closed; set by any worker */
    uint64_t pulse_ns;       /* the worker's monotonic clock, a few times a second; 0: never */
    uint64_t worker_polls;   /* 1: it needs no doorbell; written before the answer to READY */
    uint64_t reserved[9];
    struct leat_ring_word head;            /* record bytes given back; release by node */
    struct leat_ring_word completion_tail; /* release by node; acquire by client */
    struct leat_ring_word closed;          /* a negative enum leat_error: the node let go */
    struct leat_ring_word unused;
    struct leat_node_lineage lineage; /* written before the answer to READY */
    uint8_t padding[128 - sizeof(struct leat_node_lineage) % 128];
    struct leat_ring_word worker_sleeps; /* doorbells: its ticket; 0: it is awake */
    struct leat_ring_word woken;         /* doorbells: the client's last ticket that was served */
};
_Static_assert(offsetof(struct leat_ring_node, head) == 128, "own cache lines");
_Static_assert(sizeof(struct leat_ring_node) <= LEAT_RING_HEADER_BYTES, "one page");

enum leat_ring_kind {
    LEAT_RING_APPEND = 1,
    LEAT_RING_SKIP = 2,
    LEAT_RING_BATCH = 3,
    LEAT_RING_FENCE = 4,
    LEAT_RING_CLOSE = 5,
    LEAT_RING_ORIGIN = 6,
    LEAT_RING_RESTORED = 7,
    LEAT_RING_PART = 8,
    LEAT_RING_OWN = 9,
    LEAT_RING_RESTORED_BATCH = 10, /* RESTORED, with the payload of a BATCH */
};

#define LEAT_RING_KIND_MASK 15u

enum leat_ring_trait {
    LEAT_RING_OWNED = 16,       /* `writer_epoch` is an owner epoch */
    LEAT_RING_PROVISIONAL = 32, /* becomes LEAT_FRAME_FLAG_PROVISIONAL; needs the flag KEYED */
    LEAT_RING_MARKERS = 64,     /* with both others: it passes a fence */
    LEAT_RING_COMPRESSED = 128, /* a keyed APPEND or RESTORED: base/layout/compressed.h */
};

static inline bool leat_ring_kind_restores(unsigned kind)
{
    return kind == LEAT_RING_ORIGIN || kind == LEAT_RING_RESTORED ||
           kind == LEAT_RING_RESTORED_BATCH;
}

static inline bool leat_ring_kind_is_batch(unsigned kind)
{
    return kind == LEAT_RING_BATCH || kind == LEAT_RING_RESTORED_BATCH;
}

enum leat_ring_flag {
    LEAT_RING_FLAG_CONDITION =
        1, /* APPEND, BATCH, PART: only if the log's next offset is `condition` */
    LEAT_RING_FLAG_AGAIN = 2, /* a former node had it: it may be on its way into the log */
    LEAT_RING_FLAG_KEYED = 4, /* APPEND, BATCH, RESTORED: becomes LEAT_FRAME_FLAG_KEYED */
    LEAT_RING_FLAG_WIDE = 8,  /* the epoch has more than 32 bits: see leat_ring_widen() */
};

/* In the condition of an APPEND or a BATCH: also only if the session's previous append stored the
 * log's last record. */
#define LEAT_RING_CHAINED (1ull << 63)

static inline bool leat_ring_traits_are_legal(unsigned kind, unsigned traits, unsigned flags)
{
    const unsigned both = LEAT_RING_OWNED | LEAT_RING_PROVISIONAL;
    if (((traits & LEAT_RING_PROVISIONAL) && !(flags & LEAT_RING_FLAG_KEYED)) ||
        ((traits & LEAT_RING_OWNED) && (flags & LEAT_RING_FLAG_CONDITION)))
        return false;
    if ((kind == LEAT_RING_APPEND || kind == LEAT_RING_RESTORED) &&
        (flags & LEAT_RING_FLAG_KEYED) && !(traits & LEAT_RING_MARKERS))
        traits &= ~(unsigned)LEAT_RING_COMPRESSED;
    if (kind == LEAT_RING_APPEND || kind == LEAT_RING_BATCH)
        return (traits & ~both) == 0 || traits == (both | LEAT_RING_MARKERS);
    if (kind == LEAT_RING_OWN)
        return traits == LEAT_RING_OWNED;
    return traits == 0 || (leat_ring_kind_restores(kind) && kind != LEAT_RING_ORIGIN &&
                           traits == LEAT_RING_PROVISIONAL);
}

enum leat_level {
    LEAT_LEVEL_DURABLE = 1,    /* on disk on a majority */
    LEAT_LEVEL_REPLICATED = 2, /* in the memory of a majority */
};

struct leat_ring_record {
    uint32_t payload_bytes;
    uint8_t kind;   /* enum leat_ring_kind */
    uint8_t level;  /* enum leat_level */
    uint16_t flags; /* enum leat_ring_flag */
    uint32_t log_id;
    uint32_t writer_epoch; /* refused when the log's fence epoch is above it; 0: none; FENCE: new */
    uint64_t sequence;     /* per client and log, from 1 */
    /* FLAG_CONDITION: the offset; else of sequence 1 how far the log was committed when it was
     * appended, or less (ADR 0076); else zero */
    uint64_t condition;
};
_Static_assert(sizeof(struct leat_ring_record) == LEAT_RING_ALIGN, "one alignment unit");

/* An epoch's bits 32 to 51 travel above the sequence's 44 bits, and its bits 52 to 63 in the flags.
 * A smaller epoch needs neither. FORWARD messages do the same. */
#define LEAT_WIDE_SEQUENCE_BITS 44u
#define LEAT_WIDE_SEQUENCE_MASK ((1ull << LEAT_WIDE_SEQUENCE_BITS) - 1)
#define LEAT_WIDE_TOP_SHIFT     52u
#define LEAT_RING_WIDE_SHIFT    4u

static inline uint64_t leat_wide_sequence(uint64_t sequence, uint64_t epoch)
{
    return (sequence & LEAT_WIDE_SEQUENCE_MASK) | epoch >> 32 << LEAT_WIDE_SEQUENCE_BITS;
}

static inline uint64_t leat_wide_epoch(uint32_t low, uint64_t sequence, uint64_t top)
{
    return low | sequence >> LEAT_WIDE_SEQUENCE_BITS << 32 | top << LEAT_WIDE_TOP_SHIFT;
}

static inline void leat_ring_widen(struct leat_ring_record *record, uint64_t epoch)
{
    record->sequence = leat_wide_sequence(record->sequence, epoch);
    record->flags |= LEAT_RING_FLAG_WIDE | epoch >> LEAT_WIDE_TOP_SHIFT << LEAT_RING_WIDE_SHIFT;
}

/* Undoes leat_ring_widen(), and returns the epoch. An invalid record keeps the flag. */
static inline uint64_t leat_ring_narrow(struct leat_ring_record *record)
{
    uint64_t epoch = leat_wide_epoch(record->writer_epoch, record->sequence,
                                     record->flags >> LEAT_RING_WIDE_SHIFT);
    if (epoch <= UINT32_MAX || record->kind == LEAT_RING_CLOSE ||
        leat_ring_kind_restores(record->kind & LEAT_RING_KIND_MASK))
        return record->writer_epoch;
    record->sequence &= LEAT_WIDE_SEQUENCE_MASK;
    record->flags &= LEAT_RING_FLAG_WIDE - 1;
    return epoch;
}

#define LEAT_BATCH_RECORDS_MAX 1024u

/* Before each record of a batch. The frames that become of them, headers and padding included,
 * take no more of the log than one entry of the largest size (leat_batch_fits). */
struct leat_batch_item {
    uint32_t payload_bytes;
    uint32_t zero;
};
_Static_assert(sizeof(struct leat_batch_item) == 8, "no padding");

/* Bytes that a record of a batch takes in the composite payload. */
static inline uint64_t leat_batch_item_extent(uint32_t payload_bytes)
{
    return sizeof(struct leat_batch_item) + (((uint64_t)payload_bytes + 7) & ~(uint64_t)7);
}

/* Bytes that it takes in the log. */
static inline uint64_t leat_batch_frame_extent(uint32_t payload_bytes)
{
    return LEAT_FRAME_HEADER_BYTES + (((uint64_t)payload_bytes + 7) & ~(uint64_t)7);
}

/* `payload_bytes` of the composite, `frames_bytes` in the log. */
static inline bool leat_batch_fits(uint64_t payload_bytes, uint64_t frames_bytes,
                                   uint32_t entry_bytes_max)
{
    return payload_bytes <= entry_bytes_max &&
           frames_bytes <= LEAT_FRAME_HEADER_BYTES + (uint64_t)entry_bytes_max;
}

/* The composite payload's records: their lengths, and how many. It may change while it is read
 * (it lies in a client's memory): what is returned was bounded against `bytes` and holds for
 * whatever lies there later. 0: not a batch (none, too many, an overrun, a byte left over). */
uint32_t leat_batch_parse(const void *payload, uint32_t payload_bytes, uint32_t *lengths);

struct leat_completion {
    uint32_t log_id;
    int32_t error; /* enum leat_error; ESESSION: `sequence` and on are lost or not recorded */
    uint64_t sequence;
    uint64_t
        position;    /* of a batch: its last record's, like offset; refused: of its REFUSED frame */
    uint64_t offset; /* FENCE: the next record's */
    uint64_t last_sequence; /* ESESSION, ENOSESSION: the session's last durable one */
    uint8_t level;          /* enum leat_level that was reached */
    uint8_t reserved[7];
    uint64_t detail; /* ECONDITION: the next offset; EFENCEDOUT: the log's fence epoch */
    uint64_t reserved_word;
};
_Static_assert(sizeof(struct leat_completion) == 64, "one cache line");

/* Bytes that a record takes in the ring. */
static inline uint64_t leat_ring_extent(uint32_t payload_bytes)
{
    return (sizeof(struct leat_ring_record) + (uint64_t)payload_bytes + LEAT_RING_ALIGN - 1) &
           ~(uint64_t)(LEAT_RING_ALIGN - 1);
}

#endif
