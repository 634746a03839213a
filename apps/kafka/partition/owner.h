/* SPDX-License-Identifier: Apache-2.0
 *
 * A partition that this gateway serves. Its owner follows the log into a ledger. It claims the log
 * before its first append, and again after a failed one (KF1).
 *
 * An owner can end during any wait. Callers therefore keep the partition, and ask owner_of() again.
 */
#ifndef LEAT_KAFKA_OWNER_H
#define LEAT_KAFKA_OWNER_H

#include "partition/ledger.h"
#include "server/topics.h"

/* A producer's batch, or a marker. It is appended as one or more pieces. */
struct write {
    struct batch batch; /* a marker has no records */
    struct leat_stamp stamp;
    bool uses_log_time;
    /* The write is no longer used then. `placed` is NULL after an error. */
    void (*done)(struct write *write, enum kafka_error error, const struct batch_row *placed);

    struct write *prev, *next;
    int64_t deadline_ms;
    int32_t sent_records;
    unsigned sent_pieces, ended_pieces;
    bool is_sent, is_read;
    int failure; /* enum leat_error */
    struct batch_row placed;
};

/* Tickets come from one counter, so a later owner's answer serves an earlier ticket too. */
struct tail {
    uint64_t wanted, asked, answered;
    int64_t offset, retry_ms;
    bool is_out;
};

struct record_deletion {
    const struct partition *partition;
    uint64_t offset; /* of the first record that stays */
};

struct owner {
    struct owner *prev, *next;
    struct partition *partition;
    int64_t incarnation, history;
    int32_t leader_epoch; /* Kafka's, of that history */
    bool is_open;         /* the ledger has reached the log's end once */
    bool is_ending;
    struct queue idle; /* its fiber, while that has no work */
    struct owner *awake_prev, *awake_next;
    int64_t awake_until_ms; /* 0: it rests, and only ticks look at it */
    struct leat_reader *reader;
    struct ledger *ledger;
    struct tail tail;
    uint64_t begin_position; /* of the log, when `trimmed` was found */
    int64_t trimmed;         /* the log lacks the offsets below */
    bool was_trimmed;        /* since then */
    bool start_is_lost;      /* the oldest segment is corrupt, so `trimmed` is only a lower bound */
    struct record_deletion owed; /* that the state has, and the log lacks; offset 0: none */
    struct leat_call *start_call;
    int64_t start_retry_ms;

    bool wants_claim, is_claimed;
    uint64_t epoch;               /* the log's owner epoch, as far as it is known */
    uint64_t tag;                 /* of the appends whose results count */
    struct submission raise;      /* of the epoch */
    enum kafka_error claim_error; /* of the last attempt */
    struct write *writes, *unsent;

    struct reading *readings; /* the last used first */
};

extern struct owner *owners;

static inline struct owner *owner_of(const struct partition *partition)
{
    struct owner *owner = partition->owner;
    return owner && owner->is_open && !owner->is_ending ? owner : NULL;
}

/* Kafka's log start offset. */
static inline int64_t owner_start(const struct owner *owner)
{
    return MAX(owner->trimmed, state_partition(&kafka.state, owner->partition->key).start);
}

/* ---- awake.c ---- */

extern struct owner *awake_owners;

/* Whoever gives it work or waits for its records calls this. */
void owner_wake(struct owner *owner);
void owner_rest(struct owner *owner);

/* ---- tail.c ---- */

/* Asks for the log's end, and returns a ticket. */
uint64_t tail_ask(struct owner *owner);
/* True when the ledger has every record that was acknowledged before the ticket (KF5). */
bool tail_await(struct partition *partition, uint64_t ticket, int64_t deadline_ms,
                const bool *canceled);
void tail_turn(struct owner *owner);
void tail_cancel(struct owner *owner);

/* ---- writer.c ---- */

/* The owner must have its claim. */
void writer_add(struct owner *owner, struct write *write);
/* Takes a batch off `rest` that writer_add() does not split. */
struct batch writer_divide(const struct partition *partition, struct batch *rest);
void writer_add_marker(struct owner *owner, struct leat_stamp stamp);
/* The producer's last write that has not ended, or NULL. */
const struct write *writer_last_of(const struct owner *owner, int64_t producer);
void writer_take_result(struct owner *owner, const struct leat_result *result);
/* The ledger has got a whole batch or a marker. */
void writer_read_back(struct owner *owner);
void writer_turn(struct owner *owner);
/* Gives up the claim, and ends every write. */
void writer_fail(struct owner *owner, int error);
enum kafka_error append_error(int error);

/* ---- reading.c ---- */

enum scan_end {
    SCAN_AT_LIMIT,
    SCAN_REFUSED, /* `take` did not take the record at *offset */
    SCAN_LATER,   /* the node is being asked */
    SCAN_TRIMMED,
    SCAN_CORRUPT, /* no good copy is left, such as after the loss of a stored object */
    SCAN_FAILED,
};

/* Clients retry a storage error silently, and report a corrupt message to their application. */
static inline enum kafka_error scan_error(enum scan_end end)
{
    return end == SCAN_CORRUPT  ? KAFKA_CORRUPT_MESSAGE
           : end == SCAN_FAILED ? KAFKA_STORAGE_ERROR
                                : KAFKA_OK;
}

typedef bool record_taker(void *context, int64_t offset, const struct leat_envelope *envelope,
                          const struct leat_stamp *stamp);

struct scan_mode {
    bool is_committed;
    uint32_t keeps; /* as for leat_reader_keep_compressed */
};

/* Gives the records that a consumer may see from *offset on, and moves *offset. */
enum scan_end owner_scan(struct owner *owner, struct scan_mode mode, int64_t *offset,
                         record_taker *take, void *context);
bool read_is_for_later(int error);
void readings_close(struct owner *owner, int64_t unused_since_ms);

/* ---- owner.c ---- */

void owner_begin(struct partition *partition);
/* Wakes it, and reads what native clients have appended during its rest. */
void owner_rouse(struct owner *owner);
void owners_turn(bool is_tick);
void owner_checkpoint(struct owner *owner);

/* ---- history.c ---- */

/* Tells the state of the log's history and gives it an epoch, if it is new. False: try again with
 * a new owner. */
bool history_adopt(struct owner *owner);
bool history_has_changed(const struct owner *owner);
/* True when the state's offsets of the partition are those of its log's present history. */
bool history_await(struct partition *partition, int64_t deadline_ms);

/* ---- start.c ---- */

/* A call: trims the log to that offset. Below feature level 8 it trims only whole segments. */
int deletion_apply(void *deletion);
void start_turn(struct owner *owner);
/* A condition: `trimmed` is as exact as it can be, or the partition has no owner. */
bool partition_knows_start(void *partition);

/* ---- assign.c, markers.c ---- */

void assign_turn(bool is_tick);
void markers_turn(bool is_tick);

#endif
