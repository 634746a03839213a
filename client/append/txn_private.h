/* SPDX-License-Identifier: Apache-2.0
 *
 * The transaction that a client builds (txn.c), and then waits for (txn_read.c).
 */
#ifndef LEAT_CLIENT_TXN_PRIVATE_H
#define LEAT_CLIENT_TXN_PRIVATE_H

#include <stdlib.h>

#include "client_private.h"

struct client_txn_part {
    uint32_t place; /* of its log */
    uint32_t record_count;
    bool conditional;
    uint64_t condition;
    uint64_t records_bytes; /* that its RECORD frames take in the log */
    uint8_t *items;         /* kept for later transactions */
    size_t items_bytes, items_room;
    /* TXN_COMMITTED: its records are at this offset or above; once `is_found`, at this one */
    uint64_t offset;
    bool is_found;
};

enum client_txn_state { TXN_NONE, TXN_OPEN, TXN_COMMITTED };

struct client_txn {
    enum client_txn_state state;
    int error;          /* TXN_OPEN: of an add or a condition, for the commit */
    uint32_t error_log; /* likewise */
    struct leat_txn_name name;
    uint64_t first; /* once it is started: the count of its first part in the client's table */
    unsigned count;
    struct client_txn_part parts[LEAT_TXN_LOGS_MAX];
};

static inline void client_txn_free(struct client_txn *txn)
{
    for (unsigned i = 0; txn && i < LEAT_TXN_LOGS_MAX; i++)
        free(txn->parts[i].items);
    free(txn);
}

/* May attach again, so it comes before the parts' logs are looked up. */
void client_parts_prepare(struct leat_client *client);

#endif
