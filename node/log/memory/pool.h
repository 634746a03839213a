/* SPDX-License-Identifier: Apache-2.0
 *
 * The memory of a worker's `struct node_log`s. They lie side by side in chunks of one huge page. A
 * chunk begins with small pages, of which an idle log touches about half. The pager makes it a huge
 * page when one of its logs is busy, so that a pass over many logs needs few TLB entries.
 * Tests: tests/node/test_pool.c.
 */
#ifndef LEAT_NODE_POOL_H
#define LEAT_NODE_POOL_H

#include "base/system/pages.h"
#include "log.h"

/* An odd number of cache lines, so that the logs do not compete for the same cache sets. */
#define POOL_SLOT_BYTES (((sizeof(struct node_log) + 63) / 64 | 1) * 64)
#define POOL_CHUNK_LOGS LEAT_TABLE_SIZE(LEAT_HUGE_PAGE_BYTES / POOL_SLOT_BYTES, 2u)
/* Logs that are being created or deleted have a slot too. */
#define POOL_CHUNKS   ((NODE_LOGS_MAX + LEAT_LOGS_FEW) / POOL_CHUNK_LOGS)
#define POOL_HUGE_MAX 32u /* chunks. It bounds what logs cost that were busy once */

struct pool_chunk {
    _Atomic(uint8_t *) map; /* stays until pool_close() */
    _Atomic uint64_t used;  /* by slot */
    atomic_bool is_busy;    /* the worker sets it */
    bool is_huge;           /* the pager's own */
};

struct log_pool {
    uint32_t busy_count; /* the worker's own */
    struct pool_chunk chunks[POOL_CHUNKS];
};

/* Any thread but a running worker. The log is zeroed but for its slot. NULL: no memory. */
struct node_log *pool_take(struct log_pool *pool);
void pool_give(struct log_pool *pool, struct node_log *log);
void pool_close(struct log_pool *pool);

/* Worker's thread, in the survey (walks.h): notices a busy log. */
void pool_visit(struct node_log *log);
/* Pager's thread: makes one busy chunk a huge page. Blocks. False: there was none. */
bool pool_make_huge(struct log_pool *pool);

#endif
