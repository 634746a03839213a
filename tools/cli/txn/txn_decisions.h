/* SPDX-License-Identifier: Apache-2.0
 *
 * Joins the PREPARE and DECIDE frames of several logs by transaction, for leat verify
 * --transactions. A transaction is dropped as soon as all its logs have committed it or one has
 * refused it, so memory holds only those of which some log is still to be read. One thread.
 */
#ifndef LEAT_TOOLS_TXN_DECISIONS_H
#define LEAT_TOOLS_TXN_DECISIONS_H

#include "base/layout/frame.h"
#include "base/layout/txn.h"

enum part_decision { PART_UNSEEN, PART_PREPARED, PART_REFUSED, PART_COMMITTED, PART_ABORTED };

struct decided_part {
    uint64_t began_pos;    /* its frames lie at or above it; 0 if that is not known */
    uint64_t first_offset; /* of its records, if it is committed */
    uint32_t log_id;
    uint16_t record_count;
    uint8_t decision; /* enum part_decision */
};

struct decided_txn {
    struct leat_txn_name name;
    uint64_t time_ns;
    uint8_t count;
    bool is_whole;     /* `parts` lists every participant, because a PREPARE frame was read */
    bool is_due;       /* a log had committed it before the ends of all logs were taken */
    bool is_forgotten; /* by a log, which then answers "absent" (TX4) */
    struct decided_part *parts;
};

struct decisions {
    void *open; /* a tsearch() tree of struct decided_txn */
    uint64_t agreed;
    bool lacks_memory;
};

/* `is_due`: the frame was committed before the ends of all logs were taken. */
void decisions_take(struct decisions *decisions, uint32_t log_id, bool is_due,
                    const struct leat_frame *frame, const void *payload);
/* Visits the transactions that are left, and frees them. */
void decisions_end(struct decisions *decisions,
                   void (*visit)(void *context, const struct decided_txn *txn), void *context);

unsigned decided_count(const struct decided_txn *txn, enum part_decision decision);

#endif
