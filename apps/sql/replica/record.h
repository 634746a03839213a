/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of a database's log: a header, then changed byte ranges of pages. A snapshot is a
 * series of the same records. docs/internals/sql.md has the format.
 */
#ifndef SQL_RECORD_H
#define SQL_RECORD_H

#include "replica/store.h"

/* Release 0.2.0 wrote the first kind, which has the same layout as the second. */
#define RECORD_MAGIC_OLD 0x3151534cu /* "LSQ1" */
#define RECORD_MAGIC     0x3251534cu /* "LSQ2" */
#define CLAIM_MAGIC      0x3243534cu /* "LSC2" */
/* The least room in which record_encode makes progress. */
#define RECORD_BYTES_MIN (2 * PAGE_BYTES)

enum record_flag {
    RECORD_FIRST = 1, /* begins a transaction, and discards an unfinished one */
    RECORD_LAST = 2,  /* commits it */
};

struct record_header {
    uint32_t magic;
    uint32_t flags;
    uint64_t id;     /* random */
    uint64_t parent; /* the id of the record that must be the last one applied; 0: none */
    uint32_t page_count;
    uint32_t reserved;
};

struct record_range {
    uint32_t page;
    uint16_t offset, length;
};

enum claim_kind {
    CLAIM_WANT = 1, /* the gateway `subject` wants to write */
    CLAIM_PASS,     /* if it is `object`'s turn, it becomes `subject`'s */
    CLAIM_LOCK,     /* `subject` takes or renews the named lock `object`, unless another holds it */
    CLAIM_UNLOCK,
};

/* A record that changes no page. */
struct claim {
    uint32_t magic;
    uint32_t kind;
    uint64_t subject, object;
    union {                   /* release 0.3 knows only the first, and sends 0 for the others */
        uint64_t duration_ns; /* of a lock; in a snapshot, the log time at which it ends */
        uint64_t is_modest;   /* of WANT: no idle writer is to be rolled back for it */
        uint64_t writer;      /* of a PASS to the holder itself: the writer's connection, or 0 */
    };
};

_Static_assert(sizeof(struct claim) == 32, "a claim has no padding");
_Static_assert(sizeof(struct record_header) == 32, "the header has no padding");
_Static_assert(sizeof(struct record_range) == 8, "a range has no padding");
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "records are little-endian");

/* Validates the whole record. */
bool record_parse(const void *data, size_t length, struct record_header *ret_header);
bool claim_parse(const void *data, size_t length, struct claim *ret_claim);
/* Writes a valid record's ranges into the top layer. Returns false if the store failed. */
bool record_apply(struct store *store, const void *data, size_t length);
/* Adds the layer's changes from image *cursor on, while `out` stays within `bytes_max`. Returns
 * false if the store failed. */
bool record_encode(struct store *store, const struct layer *layer, uint32_t *cursor,
                   struct gateway_buffer *out, size_t bytes_max);

#endif
