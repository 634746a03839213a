/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells a restart from a restore (rule U3 of docs/internals/consensus.md). A stamp names a moment
 * in the history of one worker's directory. Whatever outlives a process (arenas, attached clients)
 * remembers a stamp. A directory that was restored from an older copy has a lineage without that
 * stamp. Pure; any thread. Tests: tests/unit/test_lineage.c.
 */
#ifndef LEAT_BASE_LINEAGE_H
#define LEAT_BASE_LINEAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

#define LEAT_LINEAGE_STAMPS  8u
#define LEAT_LINEAGE_WORKERS 16u

struct leat_lineage_stamp {
    uint64_t incarnation; /* 0: no stamp */
    uint64_t round;       /* sequence of a vote round that is in both vote slots */
};
_Static_assert(sizeof(struct leat_lineage_stamp) == 16, "no padding");

/* The last stamp of each recent incarnation, newest first. Unused entries are zero. */
struct leat_lineage {
    struct leat_lineage_stamp stamps[LEAT_LINEAGE_STAMPS];
};

/* What a node found at its start. It shows this to each client that attaches. */
struct leat_node_lineage {
    struct leat_uuid node;
    uint64_t incarnation; /* the running one; 0: the node does not publish its lineage */
    uint32_t worker_count;
    uint32_t recovery; /* the id of its newest forced recovery; 0: none */
    struct leat_lineage workers[LEAT_LINEAGE_WORKERS];
};
_Static_assert(sizeof(struct leat_node_lineage) == 2080, "no padding");

/* Makes `stamp` the newest entry. It replaces an entry of the same incarnation. */
void leat_lineage_add(struct leat_lineage *lineage, struct leat_lineage_stamp stamp);

/* False if the directory provably never passed through `stamp`. A stamp that is older than every
 * entry cannot be checked, and counts as contained. */
bool leat_lineage_contains(const struct leat_lineage *lineage, struct leat_lineage_stamp stamp);

/* A stamp in shared memory has one writer. A torn read pairs the new incarnation with an older
 * round, which is a valid stamp too. */
static inline void leat_stamp_store(struct leat_lineage_stamp *to, struct leat_lineage_stamp stamp)
{
    __atomic_store_n(&to->incarnation, stamp.incarnation, __ATOMIC_RELAXED);
    __atomic_store_n(&to->round, stamp.round, __ATOMIC_RELEASE); /* pairs with leat_stamp_load() */
}

static inline struct leat_lineage_stamp leat_stamp_load(const struct leat_lineage_stamp *from)
{
    struct leat_lineage_stamp stamp = {.round = __atomic_load_n(&from->round, __ATOMIC_ACQUIRE)};
    stamp.incarnation = __atomic_load_n(&from->incarnation, __ATOMIC_RELAXED);
    return stamp;
}

#endif
