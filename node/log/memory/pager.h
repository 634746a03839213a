/* SPDX-License-Identifier: Apache-2.0
 *
 * The pager: the thread that gives sparse arenas their pages and takes them back, so that the
 * append path makes no system call (LG4). Each worker has a queue to it, and decides everything
 * itself (pages.h). The pager also holds the node's account of arena memory.
 */
#ifndef LEAT_NODE_PAGER_H
#define LEAT_NODE_PAGER_H

#include <pthread.h>

#include "log.h"
#include "pause.h"
#include "pool.h"

#define PAGER_JOBS LEAT_TABLE_SIZE(256u, 2u) /* of a worker; a power of two */

struct pager_job {
    struct node_log *log;
    uint64_t begin_pos, end_pos; /* whole blocks */
    bool frees;                  /* all pages outside the range */
    bool reserves;               /* the range, after that */
    bool failed;                 /* the pager writes */
};

struct pager_queue {
    _Alignas(128) _Atomic uint32_t asked; /* the worker writes */
    uint32_t taken;                       /* the worker's own */
    const struct leat_doorbell *bell;     /* the worker's */
    _Atomic(struct log_pool *) busy_pool; /* it may have a chunk for pool_make_huge() */
    _Alignas(128) _Atomic uint32_t done;  /* the pager writes */
    struct pager_job jobs[PAGER_JOBS];
};

struct node_pager {
    struct pager_queue queues[LEAT_WORKERS_MAX];
    struct node_pause pause;
    _Atomic uint64_t whole_bytes;  /* of the arenas that are not sparse */
    _Atomic uint64_t sparse_bytes; /* reserved in the others */
    _Atomic uint64_t sparse_count;
    _Atomic uint64_t short_until_ns;         /* until then busy logs give pages back too */
    _Atomic uint64_t starved_until_ns;       /* and all that they can, whatever their shares */
    _Atomic uint64_t busy_bytes, busy_count; /* the sizes of busy logs' arenas */
    _Atomic uint64_t folded_bytes, folded_count;
    _Atomic uint64_t allocated_bytes; /* by all reservations so far */
    _Atomic uint64_t refusals;        /* of reservations that appends waited for */
    pthread_t thread;
    atomic_bool stop;
};

/* `pager` is zeroed. */
int pager_start(struct node_pager *pager);
/* Does nothing if it was not started. */
void pager_stop(struct node_pager *pager);

/* The two jobs themselves, for a log that does not serve yet. They block. */
bool pager_reserve(const struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos);
void pager_free_outside(const struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos);

#endif
