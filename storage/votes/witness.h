/* SPDX-License-Identifier: Apache-2.0
 *
 * The vote slots' witness of the journal (witness.c).
 */
#ifndef LEAT_STORAGE_WITNESS_H
#define LEAT_STORAGE_WITNESS_H

#include <stdint.h>

#include "storage/format.h"

struct leat_storage;
struct vote_state;

struct witness {
    uint64_t due_ns;           /* of the next round; UINT64_MAX: the slots are up to date */
    uint64_t acknowledged;     /* the newest complete record that an acknowledgement rests on */
    uint64_t pending_since_ns; /* when the slots fell behind it */
    uint64_t paced_ns;         /* when the rounds so far would have ended at the average rate */
    struct leat_lineage_stamp stamp; /* of the newest complete round */
    struct leat_lineage lineage;
};

/* A record that an acknowledgement rests on is complete. */
void witness_schedule(struct witness *witness, uint64_t now_ns);
void witness_capture(struct leat_storage *storage, struct leat_vote_witness *to, uint64_t now_ns);
uint32_t witness_crc(const struct leat_vote_witness *witness, uint32_t slot_crc);
/* `other` is the second slot, all zero if it is invalid. */
void witness_adopt(struct leat_storage *storage, const struct vote_state *newest,
                   const struct vote_state *other);
/* Decides whether the journal's newest records are gone, or may be. Reads only. */
void witness_judge(struct leat_storage *storage);

#endif
