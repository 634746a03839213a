/* SPDX-License-Identifier: Apache-2.0
 *
 * What an owner derives from a partition's records: the producers' last batches, the open
 * transactions, and an index of create times. It does no I/O. Tests: tests/fuzz/kafka.c,
 * tests/apps/kafka.
 */
#ifndef LEAT_KAFKA_LEDGER_H
#define LEAT_KAFKA_LEDGER_H

#include <uthash.h>

#include "kafka_messages.h"
#include "leat/owner.h"
#include "protocol/batch.h"

#define LEDGER_BATCHES   5u    /* a client has no more in flight */
#define LEDGER_PRODUCERS 4096u /* the one that was silent for longest is forgotten first */
#define LEDGER_MARKS     512u
#define NO_OFFSET        (-1)

struct producer {
    struct producer_row row;
    struct batch_row batches[LEDGER_BATCHES]; /* the newest first */
    UT_hash_handle hh;
    struct producer *prev, *next; /* among those with an open transaction */
};

struct ledger {
    int64_t end;                /* the next offset */
    struct producer *producers; /* the longest silent first */
    struct producer *open;      /* the oldest transaction first */

    int64_t split_offset;    /* of an incomplete batch, or NO_OFFSET */
    struct leat_stamp first; /* of the newest batch or marker */
    struct batch_row newest;

    /* Between `indexed_from` and a mark, no create time exceeds the mark's. */
    int64_t indexed_from, highest_ms;
    struct time_mark marks[LEDGER_MARKS];
    size_t mark_count;
    uint64_t unmarked_bytes, unsaved_bytes;
    int64_t saved_end; /* of the last checkpoint */
};

struct ledger_record {
    int64_t offset, create_ms, append_ms;
    int64_t more; /* the further offsets of a compressed batch */
    size_t bytes;
    struct leat_stamp stamp;
};

/* An empty or malformed checkpoint gives an empty ledger. */
struct ledger *ledger_load(struct blob checkpoint);
/* Not while a batch is incomplete. */
void ledger_save(struct ledger *ledger, struct gateway_buffer *out);
void ledger_free(struct ledger *ledger);

/* True if the record completes a batch or is a marker. `first` and `newest` then describe that. */
bool ledger_add(struct ledger *ledger, const struct ledger_record *record);
/* The records below `offset` were trimmed before the ledger got them. */
void ledger_skip(struct ledger *ledger, int64_t offset);
void ledger_drop_marks(struct ledger *ledger, int64_t start);

const struct producer *ledger_producer(const struct ledger *ledger, int64_t id);
int32_t sequence_after(int32_t sequence, int32_t count);
/* KF4. *duplicate is the batch's first copy, or NULL. */
enum kafka_error ledger_judge(const struct ledger *ledger, const struct batch *batch,
                              const struct batch_row **duplicate);
/* Does the whole batch precede its producer's next sequence? */
bool ledger_has_passed(const struct ledger *ledger, const struct batch *batch);
/* The high watermark (KF3), or the last stable offset (KF10). */
int64_t ledger_limit(const struct ledger *ledger, bool is_committed);
/* No record from `offset` to the result has a create time of `time_ms` or later. */
int64_t ledger_seek(const struct ledger *ledger, int64_t offset, int64_t time_ms);

#endif
