/* SPDX-License-Identifier: Apache-2.0
 *
 * A log's table of transaction parts: a pure function of its PREPARE and DECIDE frames
 * (docs/internals/transactions.md). All zeros is an empty table. A table that no transaction has
 * used is never written, so it takes no memory.
 */
#ifndef LEAT_REPLICATION_PARTS_H
#define LEAT_REPLICATION_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/base_frame.h"

/* Links hold a slot plus one; 0 is none. */
struct leat_part_links {
    uint16_t older, newer;
    uint16_t same_bucket;
};

struct leat_parts {
    uint32_t count;
    uint32_t undecided;
    uint32_t bar_count;
    uint32_t bar_next;
    uint64_t floor_pos;
    uint16_t oldest, newest, oldest_undecided;
    bool is_locked; /* by the only undecided part */
    bool is_closed;
    bool was_used;
    uint64_t used[(LEAT_PARTS_MAX + 63) / 64];
    struct leat_part_bar bars[LEAT_PARTS_BARRED];
    uint16_t undecided_of[LEAT_SESSIONS_MAX]; /* by session - 1 */
    uint16_t buckets[LEAT_PARTS_MAX];
    struct leat_part_links links[LEAT_PARTS_MAX];
    struct leat_part_row rows[LEAT_PARTS_MAX];
};

/* Goes over a frame that leat_frame_check() accepted. Returns 0, or LEAT_ECORRUPT if no correct
 * leader writes it here. */
int leat_parts_apply(struct leat_parts *parts, uint64_t position, const struct leat_frame *frame,
                     const void *payload);

void leat_parts_copy(struct leat_parts *to, const struct leat_parts *from);
void leat_parts_load(struct leat_parts *parts, const struct leat_base *base);
/* Writes the table's section of a BASE frame. */
void leat_parts_store(const struct leat_parts *parts, void *to);

/* A BASE frame has that section only if this is false. */
static inline bool leat_parts_are_empty(const struct leat_parts *parts)
{
    return parts->count == 0 && parts->bar_count == 0 && !parts->is_closed;
}

/* These return NULL if there is no such row. */
const struct leat_part_row *leat_parts_find(const struct leat_parts *parts,
                                            const struct leat_txn_name *name);

static inline const struct leat_part_row *leat_parts_linked(const struct leat_parts *parts,
                                                            uint16_t link)
{
    return link != 0 ? &parts->rows[link - 1] : 0;
}

static inline const struct leat_part_row *leat_parts_newer(const struct leat_parts *parts,
                                                           const struct leat_part_row *row)
{
    return leat_parts_linked(parts, parts->links[row->slot].newer);
}

static inline const struct leat_part_row *leat_parts_at(const struct leat_parts *parts,
                                                        uint32_t slot)
{
    return parts->used[slot / 64] >> slot % 64 & 1 ? &parts->rows[slot] : 0;
}

/* The position of the row's PREPARE frame; UINT64_MAX for link 0. */
static inline uint64_t leat_parts_position(const struct leat_parts *parts, uint16_t link)
{
    return link != 0 ? parts->rows[link - 1].position : UINT64_MAX;
}

/* LEAT_PARTS_MAX: the table is full. */
uint32_t leat_parts_free_slot(const struct leat_parts *parts);

/* TX3: will the log refuse this part from now on? */
bool leat_parts_bar(const struct leat_parts *parts, const struct leat_txn_name *name,
                    uint64_t began_pos);

uint32_t leat_txn_name_hash(const struct leat_txn_name *name);

#endif
