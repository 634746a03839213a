/* SPDX-License-Identifier: Apache-2.0
 *
 * What lies in a data directory beside the frames themselves (docs/internals/format.md has the byte
 * tables). Little-endian, reserved bytes zero, every write 4 KiB-aligned.
 *
 *   DIR/identity                      struct leat_identity, one block, written once by format
 *   DIR/lock                          flocked before anything else is touched (V3); a worker
 *                                     above 0 has its own, DIR/w<worker>/lock
 *   DIR/w<worker>/votes               two slots: LEAT_VOTE_SLOT_BYTES for each 1,024 logs
 *   DIR/w<worker>/journal             a ring of records, leat_journal_bytes()
 *   DIR/w<worker>/log-<id>.<generation>/<base, 16 hex digits>.segment
 *                                       <base, 16 hex digits>.index (base/layout/segment_index.h)
 *   DIR/w<worker>/new-<id>.<generation>/ a log in the making: no log's until the journal names it
 *   DIR/w<worker>/kept-<id>.<generation>.<n>/ the former files of a rebuilt replica; never read
 */
#ifndef LEAT_STORAGE_FORMAT_H
#define LEAT_STORAGE_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "base/layout/base_frame.h"
#include "base/layout/frame.h"
#include "base/layout/lineage.h"
#include "base/uuid.h"

#define LEAT_STORAGE_VERSION 8u
#define LEAT_IDENTITY_MAGIC  0x314449544145544cULL
#define LEAT_JOURNAL_FILLER  0xa5u /* every byte of the ring that no record has reached yet */
#define LEAT_JOURNAL_MAGIC   0x4c4e524au
#define LEAT_VOTES_MAGIC     0x45544f56u
#define LEAT_WITNESS_MAGIC   0x4e544957u

#define LEAT_JOURNAL_TAIL_BYTES_MAX (16u << 10) /* of an entry that continues older ones */

struct leat_identity {
    uint64_t magic;
    uint32_t version;
    uint32_t crc; /* of this struct with this word zero */
    struct leat_uuid cluster;
    struct leat_uuid node;
    uint32_t node_id;
    uint32_t worker_count;
    uint32_t member_count;
    uint32_t member_ids[LEAT_MEMBERS_MAX]; /* the cluster's founders, sorted */
    uint64_t created_ns;
    uint32_t
        journal_secret; /* random, and told to nobody: the CRC of a journal record begins with it */
    uint32_t journal_doublings; /* of LEAT_JOURNAL_BYTES: the size of each worker's ring */
};
_Static_assert(sizeof(struct leat_identity) == 104, "no padding");

/* Follows the identity in its block. Releases before 0.5 leave it zero, and do not read it. */
struct leat_founding_record {
    uint32_t feature_level; /* the newest of the release that has formatted this founder */
    uint32_t crc;           /* of feature_level, seeded with the identity's */
};
_Static_assert(sizeof(struct leat_founding_record) == 8, "no padding");

struct leat_identity_block {
    struct leat_identity identity;
    struct leat_founding_record founding;
};

/* ---- journal ---- */

static inline uint32_t leat_journal_bytes(const struct leat_identity *identity)
{
    return LEAT_JOURNAL_BYTES << identity->journal_doublings;
}

/* A record: this header, `entry_count` entries each followed by its tail bytes (8-byte aligned),
 * zeros to a whole number of blocks. */
struct leat_journal_record {
    uint32_t magic;
    uint32_t version;
    uint32_t crc;          /* of the whole record, `record_bytes`, with this word zero; begins with
                            * the identity's secret: clients' bytes can not look like a record */
    uint32_t record_bytes; /* multiple of LEAT_BLOCK_BYTES */
    struct leat_uuid node;
    uint64_t incarnation;
    uint64_t sequence; /* counts up by one, for ever */
    uint64_t at;       /* grows for ever; modulo the ring's size, where it was written: one that was
                        * misdirected shows, and so does one of an older round */
    uint32_t entry_count;
    uint32_t in_flight; /* records before this one that were not complete when it was issued: these
                         * may be missing without being damage, until one says less of them */
};
_Static_assert(sizeof(struct leat_journal_record) == 64, "no padding");

enum leat_journal_flag {
    LEAT_JOURNAL_CLEAN = 1,     /* clean stop: floor == end and nothing was acknowledged since */
    LEAT_JOURNAL_AMNESIAC = 2,  /* memory was lost and not cleared yet (W5) */
    LEAT_JOURNAL_DELETED = 4,   /* the log was deleted: its directory goes */
    LEAT_JOURNAL_INSTALLED = 8, /* the log began anew at start_pos: no older record counts */
    LEAT_JOURNAL_DAMAGED = 16,  /* a struct leat_journal_claim follows the tail bytes */
    LEAT_JOURNAL_BASE = 64,     /* base_pos and base_crc are known */
    LEAT_JOURNAL_WHOLE = 32, /* all blocks below the tail are in place when the batch is complete */
    LEAT_JOURNAL_UNCERTAIN = 128, /* a start could not rule out that newer records were lost (U1) */
    LEAT_JOURNAL_DIVERGED = 256,  /* committed data contradicts a leader: not served (U2) */
};

/* What a damaged replica had, kept until (last_term, floor) reaches it: it says no less when it
 * compares votes (V2). */
struct leat_journal_claim {
    uint64_t end_pos;
    uint32_t term;
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_journal_claim) == 16, "no padding");

/* The state of one log as of a record; the newest valid record that names a log counts. */
struct leat_journal_entry {
    struct leat_uuid log;
    uint32_t log_id;
    uint32_t generation;
    uint64_t cut_epoch;
    uint64_t start_pos;  /* a segment base; files wholly below it are ignored */
    uint64_t floor_pos;  /* contiguous durable position when issued */
    uint64_t placed_pos; /* all blocks below were in place when issued; of a block boundary */
    uint64_t end_pos;    /* of what this record and all in-place writes below it make durable */
    uint64_t commit_d;   /* as known, at most floor_pos (W6) */
    struct leat_uuid arena;
    struct leat_uuid boot; /* the kernel's boot id under which the arena was made */
    uint32_t last_term;    /* of the frames below end_pos */
    uint32_t flags;        /* enum leat_journal_flag */
    uint32_t tail_bytes;   /* the log's bytes [end_pos - tail_bytes, end_pos) follow */
    uint32_t segment_log2;
    uint32_t floor_crc; /* of the last frame below floor_pos, which stands for all below it; 0: not
                         * known */
    uint32_t base_crc;  /* of the last frame below base_pos */
    uint64_t base_pos;  /* of a segment whose BASE frame was committed and in place */
};
_Static_assert(sizeof(struct leat_journal_entry) == 136, "no padding");

/* ---- vote slots ---- */

/* An incarnation: a count of starts, and random bits that tell two lives with the same count apart
 * (a disk that was copied or restored; with 16 of them a copy was once heard as its original).
 * Still rising with the count. */
#define LEAT_INCARNATION_RANDOM_BITS 32u

#define LEAT_VOTE_SLOT_BYTES (64u << 10)
#define LEAT_VOTED_NONE      UINT32_MAX
#define LEAT_VOTED_RETIRED   (UINT32_MAX - 1) /* for a node that has left the cluster */
/* A slot has this version only if it needs it: for a name, a floor, or a node that is no founder.
 */
#define LEAT_VOTES_VERSION_MEMBERSHIP 9u

struct leat_vote_slot {
    uint32_t magic;
    uint32_t version;
    uint32_t crc;  /* of head, peers and votes, with this word zero */
    uint32_t slot; /* 0 or 1 */
    struct leat_uuid node;
    uint64_t sequence;
    uint64_t incarnation;
    uint32_t vote_count;
    uint32_t peer_count;
};
_Static_assert(sizeof(struct leat_vote_slot) == 56, "no padding");

#define LEAT_WORKERS_MAX 16u

/* A number that a worker gives to one of a peer now and then, to be written and said back: whoever
 * comes without the newest that it said it had, has an older disk (node/peer/marks.c). */
struct leat_peer_mark {
    uint32_t kept; /* the newest of this worker's that the peer's has on its disk */
    uint32_t held; /* the newest of the peer's that is here */
};
_Static_assert(sizeof(struct leat_peer_mark) == 8, "no padding");

/* What this node remembers of a peer: another uuid, a lower incarnation, a lower durable position
 * or an older mark under the same node id is refused (a cloned, wiped or rolled-back disk). */
struct leat_peer_pin {
    struct leat_uuid node;
    uint64_t incarnation;
    uint64_t durable_high[2]; /* of logs 0 and 1: acknowledged as durable and committed */
    uint32_t node_id;
    uint32_t reserved;
    struct leat_peer_mark marks[LEAT_WORKERS_MAX]; /* by the peer's worker */
};
_Static_assert(sizeof(struct leat_peer_pin) == 176, "no padding");

struct leat_vote {
    uint32_t log_id;
    uint32_t generation;
    uint32_t term;
    uint32_t voted_for; /* node id, or LEAT_VOTED_NONE */
};
_Static_assert(sizeof(struct leat_vote) == 16, "no padding");

/* In version 9, one for each vote follows the votes. */
struct leat_vote_replica {
    uint32_t name;       /* MB6 */
    uint32_t floor_term; /* MB8 */
    uint64_t floor_pos;
};
_Static_assert(sizeof(struct leat_vote_replica) == 16, "no padding");

/* Optional, at the end of a slot. The slot's own CRC does not cover it. */
struct leat_vote_witness {
    uint32_t magic;
    uint32_t crc;              /* of this struct with this word zero; seeded with the slot's CRC */
    uint64_t journal_sequence; /* the newest complete record that an acknowledgement rests on */
    struct leat_lineage lineage; /* the incarnations before the slot's own */
};
_Static_assert(sizeof(struct leat_vote_witness) == 144, "no padding");

_Static_assert(sizeof(struct leat_vote_slot) + LEAT_NODES_MAX * sizeof(struct leat_peer_pin) +
                       LEAT_LOGS_FEW *
                           (sizeof(struct leat_vote) + sizeof(struct leat_vote_replica)) +
                       sizeof(struct leat_vote_witness) <=
                   LEAT_VOTE_SLOT_BYTES,
               "a slot holds every peer and every log");

#endif
