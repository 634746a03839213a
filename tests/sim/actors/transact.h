/* SPDX-License-Identifier: Apache-2.0
 *
 * Transactions. transact.c starts them. check_txn.c compares what their clients were told with the
 * committed frames of all their logs, and uses none of the product's tables for that.
 */
#ifndef LEAT_SIM_TXN_H
#define LEAT_SIM_TXN_H

#include "base/layout/frame.h"
#include "base/layout/txn.h"
#include "ledger.h"
#include "world.h"

struct leat_client;
struct leat_result;

#define TXN_PARTS_MAX 5u
#define TXN_USER_BIT  (1ull << 62) /* in a result's `user`, beside the transaction's index */

struct sim_part {
    uint32_t log;
    uint32_t records;
    uint64_t number;    /* of its first record in the ledger */
    uint64_t condition; /* LEDGER_NOWHERE: none */
    uint64_t began_pos;
    bool is_followed; /* the ledger sees its log; else the rest stays zero */
    /* by committed frames */
    bool prepared, published, aborted, has_row, barred;
    uint64_t prepared_pos, offset;
    uint64_t order; /* among the log's published parts */
};

struct sim_txn {
    unsigned count;
    struct sim_part parts[TXN_PARTS_MAX];
    int told;            /* enum leat_end */
    uint64_t visible_ns; /* when it was acknowledged or first published; 0: not yet */
};

/* transact.c */
/* Of a client's next append. */
bool txn_is_drawn(void);
/* Returns how many records it has, at least 1; 0: it was not started. `extra_log`, unless 0, is a
 * log that the ledger does not follow. */
unsigned txn_start(struct leat_client *client, uint32_t identity, uint32_t extra_log);
/* One that the ledger does not know, for the dishonest client. */
int txn_start_unknown(struct leat_client *client);
/* Attaches a client, calls `before`, commits a few transactions and waits for their results. */
void txn_commit_some(const char *socket, void (*before)(void));

/* check_txn.c */
/* The `user` for a transaction that is about to be started. */
uint64_t check_txn_user(void);
void check_txn_started(uint64_t user, const struct sim_txn *txn, const struct leat_txn_name *name);
/* False: it is the result of a plain append. */
bool check_txn_result(const struct leat_result *result);
/* Each committed frame of a followed log, in order. */
void check_txn_frame(uint32_t log, uint64_t position, const struct leat_frame *frame);
/* NULL: it is the dishonest client's. */
const struct sim_txn *check_txn_named(const struct leat_txn_name *name);
/* NULL: fewer were started. */
const struct sim_txn *check_txn_at(uint64_t index);
/* A leader of the log has said that the part is absent. */
void check_txn_absent(uint32_t log, const struct leat_txn_name *name);
/* A tail query that began at asked_ns has returned this next offset. */
void check_txn_tail(uint32_t log, uint64_t asked_ns, uint64_t offset);
bool check_txn_rows_are_gone(const char **ret_why);
void check_txn_audit(void);

#endif
