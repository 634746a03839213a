/* SPDX-License-Identifier: Apache-2.0
 *
 * Rule H4: a user who may no longer read a log gets no later record. Nobody can take a mapping away
 * from a process, so the log moves to a copy of its arena, and the other clients map that.
 *
 * The arena's header records the grants under which ordinary users got the file. The arena is
 * *frozen*, and takes no bytes, unless the node knows that all those grants still hold.
 *
 *   NONE -> WANTED      the worker: a grant is gone, and the pager has no job for the log
 *   WANTED -> COPIED    the lifecycle thread (lifecycle/lifecycle_arenas.c)
 *   COPIED -> REPLACED  the worker, when no write or packet reads the old arena; it thaws the log
 *   REPLACED -> NONE    the lifecycle thread, which has taken the old arena
 *
 * Worker's thread. Tests: tests/system/security/test_revocation.py, tests/sim/actors/guests.c.
 */
#ifndef LEAT_NODE_REVOCATION_H
#define LEAT_NODE_REVOCATION_H

#include <stdatomic.h>

#include "env.h"

struct log_table;
struct node_arena;
struct node_command;
struct node_log;

enum replacement_state {
    REPLACEMENT_NONE,
    REPLACEMENT_WANTED,
    REPLACEMENT_COPIED,
    REPLACEMENT_REPLACED,
};

struct log_replacement {
    _Atomic enum replacement_state state; /* its stores pass the next three between the threads */
    uint64_t begin_pos, end_pos;          /* the range of the ring that has pages */
    struct node_arena *other;             /* COPIED: the copy. REPLACED: the old arena */
    /* The connections whose library maps the copy by itself. The others must attach again. */
    uint64_t followers[NODE_CLIENTS_MAX / 64];
};

struct revocation_table {
    uint32_t count;           /* of `watched` */
    bool has_frozen;          /* one of them may be frozen */
    _Atomic uint32_t changes; /* for the lifecycle thread: of any log's state */
    uint64_t version;         /* of the access table, when they were last compared with it */
    uint64_t watched[NODE_LOGS_MAX / 64]; /* by index: ordinary users may have these arenas */
};

/* Before a log that was recovered serves. */
void revocation_boot(struct node_log *log);
/* A client gets the arena's file. log->access has the grants that let it. */
void revocation_note_reader(struct node_log *log, const struct node_command *command);
/* At the start of a pass, while any log is watched. */
void revocation_step(struct log_table *logs, _Atomic uint64_t *dismissed);

#endif
