/* SPDX-License-Identifier: Apache-2.0
 *
 * The access to each log (base/layout/access.h), from worker 0, which applies the catalogue, to all
 * workers: a table that one writes and the others read without waiting, by a version that is odd
 * while it is written (a seqlock: Boehm, "Can seqlocks get along with programming
 * language memory models?", 2012).
 */
#ifndef LEAT_NODE_ACCESS_H
#define LEAT_NODE_ACCESS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/layout/grants.h"
#include "directory.h"

struct node_access_row {
    uint32_t log_id;
    struct leat_grant_set access;
};

struct node_access_table {
    _Atomic uint64_t version; /* 0: nothing was told yet */
    uint32_t count;
    _Atomic uint32_t last_id;                   /* the highest that was ever given; it only rises */
    struct node_access_row rows[LEAT_LOGS_MAX]; /* by id */
    struct node_directory_table nodes;          /* has a version of its own */
};

/* Worker 0. */
void access_publish(struct node_access_table *table, const struct node_catalogue *catalogue);

enum access_look { ACCESS_SAME, ACCESS_NEW, ACCESS_BUSY };

/* What the table has of a log, if it is another version than *version: NEW, and *ret_is_known says
 * whether there is such a log. BUSY: it is being written, look again. Any worker. */
enum access_look access_read(const struct node_access_table *table, uint32_t log_id,
                             uint64_t *version, struct leat_grant_set *ret_access,
                             bool *ret_is_known);

/* Any worker. Both are false while this node does not know. */
static inline bool access_was_created(const struct node_access_table *table, uint32_t log_id)
{
    /* acquire: pairs with access_publish(), which has written the log's row by then */
    return log_id <= atomic_load_explicit(&table->last_id, memory_order_acquire);
}
bool access_was_deleted(const struct node_access_table *table, uint32_t log_id);

#endif
