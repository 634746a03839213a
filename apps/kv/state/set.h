/* SPDX-License-Identifier: Apache-2.0
 *
 * Sets and sorted sets, as trees that share their nodes. A copy takes constant time, and a change
 * copies only its path. So a write can replace a whole entry, while a snapshot or an undo keeps the
 * former one. A tree's shape can differ between replicas, and no result depends on it.
 */
#ifndef LEAT_KV_SET_H
#define LEAT_KV_SET_H

#include "resp.h"

#define SET_STEPS 64u /* of work, for one search or change */

struct element {
    double score;
    uint32_t hash, references, length;
    uint8_t bytes[];
};

/* Ties are ordered by name. Only a sorted set has the second order. */
enum set_order { BY_HASH, BY_SCORE };

struct set {
    struct set_node *roots[2];
    uint64_t cost; /* in the memory budget */
};
_Static_assert(sizeof(struct set) == 24, "it counts in the budget too");

/* An element's place in either order. */
struct set_key {
    struct text name;
    uint32_t hash;
    double score;
};

static inline struct set_key element_key(const struct element *element)
{
    return (struct set_key){{element->bytes, element->length}, element->hash, element->score};
}

/* Each copy that is changed or kept must be retained, and released at its end. */
struct set set_retain(struct set set);
void set_release(struct set set);

uint32_t set_count(const struct set *set);
const struct element *set_at(const struct set *set, enum set_order order, uint32_t rank);
uint32_t set_rank(const struct set *set, enum set_order order,
                  struct set_key key);                                     /* those below */
const struct element *set_find(const struct set *set, struct set_key key); /* NULL: none */
/* The name must be absent, and the element present. False: memory ran out, and nothing changed. */
bool set_add(struct set *set, struct set_key key, bool is_sorted);
bool set_take(struct set *set, const struct element *element);

#endif
