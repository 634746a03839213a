/* SPDX-License-Identifier: Apache-2.0
 *
 * The layouts of transactions (docs/internals/transactions.md). A transaction has one part for each
 * of its logs. A part has the same layout in a client's ring, in a FORWARD message and in a PREPARE
 * frame: a head, every participant, then each record behind a struct leat_part_item.
 */
#ifndef LEAT_BASE_TXN_H
#define LEAT_BASE_TXN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/uuid.h"

#define LEAT_TXN_LOGS_MAX     64u
#define LEAT_PART_RECORDS_MAX 1024u

struct leat_txn_name {
    struct leat_uuid client;
    uint64_t number; /* chosen by the client */
};
_Static_assert(sizeof(struct leat_txn_name) == 24, "no padding");

static inline bool leat_txn_name_equal(const struct leat_txn_name *a, const struct leat_txn_name *b)
{
    return a->number == b->number && leat_uuid_equal(&a->client, &b->client);
}

/* A mask with a bit for each participant. */
static inline uint64_t leat_txn_everyone(unsigned count)
{
    return count >= LEAT_TXN_LOGS_MAX ? UINT64_MAX : (1ull << count) - 1;
}

enum leat_part_flag {
    LEAT_PART_LOCKS = 1,     /* it has a condition, and locks the log until it is decided */
    LEAT_PART_COMMITTED = 2, /* in a row: its records were published */
};

/* The client sets name.number, record_count, count and self. The log's leader sets the rest. */
struct leat_part_head {
    struct leat_txn_name name;
    uint64_t detail; /* of `error`, as in a REFUSED frame */
    int32_t error;   /* 0: the log votes yes. Otherwise it votes no, and the part has no records. */
    uint32_t record_count;
    uint16_t slot; /* of its row in the log's table */
    uint8_t count; /* of participants */
    uint8_t self;  /* this log's index among them */
    uint8_t flags; /* enum leat_part_flag */
    uint8_t reserved[3];
};
_Static_assert(sizeof(struct leat_part_head) == 48, "no padding");

struct leat_participant {
    uint32_t log_id;
    uint32_t record_count;
    uint64_t began_pos; /* how far that log was committed when the transaction began, or less */
};
_Static_assert(sizeof(struct leat_participant) == 16, "no padding");

enum leat_part_item_flag {
    LEAT_PART_ITEM_KEYED = 1, /* becomes LEAT_FRAME_FLAG_KEYED */
};

/* The record's bytes follow, zero-padded to 8. */
struct leat_part_item {
    uint32_t payload_bytes;
    uint32_t flags; /* enum leat_part_item_flag */
};
_Static_assert(sizeof(struct leat_part_item) == 8, "no padding");

static inline uint64_t leat_part_item_extent(uint64_t payload_bytes)
{
    return sizeof(struct leat_part_item) + ((payload_bytes + 7) & ~(uint64_t)7);
}

static inline uint32_t leat_part_items_at(unsigned count)
{
    return (uint32_t)(sizeof(struct leat_part_head) + count * sizeof(struct leat_participant));
}

enum leat_verdict {
    LEAT_VERDICT_COMMIT = 1, /* the part's records follow, in the same batch */
    LEAT_VERDICT_ABORT = 2,
    LEAT_VERDICT_FORGET = 3, /* every participant has published its records */
    LEAT_VERDICT_BAR = 4,    /* the part has not arrived, and will be refused */
    LEAT_VERDICT_CLOSE = 5,  /* the log is about to be deleted, and refuses all parts */
};

/* The payload of a DECIDE frame. Behind a COMMIT with records follow `log_count` uint32_t: the logs
 * that get records from the transaction. */
struct leat_decide_payload {
    struct leat_txn_name name;
    uint64_t position; /* of the PREPARE frame; BAR: the part's began_pos */
    uint32_t record_count;
    uint16_t slot;
    uint8_t verdict; /* enum leat_verdict */
    uint8_t log_count;
};
_Static_assert(sizeof(struct leat_decide_payload) == 40, "no padding");

#define LEAT_DECIDE_BYTES_MAX                                                                      \
    (sizeof(struct leat_decide_payload) + LEAT_TXN_LOGS_MAX * sizeof(uint32_t))

/* A part from its PREPARE frame until it is aborted or forgotten. */
struct leat_part_row {
    struct leat_txn_name name;
    uint64_t position;     /* of the PREPARE frame */
    uint32_t length_bytes; /* likewise */
    uint32_t session;      /* likewise */
    uint16_t slot;
    uint8_t count;
    uint8_t self;
    uint8_t flags; /* enum leat_part_flag */
    uint8_t reserved[3];
};
_Static_assert(sizeof(struct leat_part_row) == 48, "no padding");

struct leat_part_bar {
    struct leat_txn_name name;
    uint64_t began_pos;
};
_Static_assert(sizeof(struct leat_part_bar) == 32, "no padding");

/* In a BASE frame of version 6. The bars follow, then the rows, both oldest first. */
struct leat_base_txn {
    uint64_t floor_pos; /* parts that began below it are barred */
    uint32_t is_closed;
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_base_txn) == 16, "no padding");

/* A copy of all of a part but its records' bytes. */
struct leat_part_view {
    struct leat_part_head head;
    struct leat_participant participants[LEAT_TXN_LOGS_MAX];
    struct leat_part_item items[LEAT_PART_RECORDS_MAX];
    uint64_t records_bytes; /* that its RECORD frames take in the log */
};

/* The payload may lie in a client's memory and change meanwhile; the view is bounded all the same.
 * False: it is not a part. */
bool leat_part_parse(const void *payload, uint32_t payload_bytes, struct leat_part_view *ret_view);
bool leat_part_is_sane(const void *payload, uint32_t payload_bytes);
bool leat_decide_is_sane(const void *payload, uint32_t payload_bytes);

/* Does the part fit one entry, and do its DECIDE and RECORD frames fit the room of one? */
bool leat_part_fits(uint64_t payload_bytes, uint64_t records_bytes, unsigned count,
                    uint32_t entry_bytes_max);

#endif
