/* SPDX-License-Identifier: Apache-2.0
 *
 * Weight-balanced trees with reference counts. A function that returns a node takes over the
 * reference to the node that it was given.
 */
#include "state/set.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ELEMENT_COST 32u /* these two affect how a log is applied */
#define NODE_COST    48u
#define SPARE_NODES  512u /* a change copies three nodes at each of 78 levels of two trees */

struct set_node {
    struct set_node *sides[2];
    struct element *element;
    uint32_t count, references;
};

static struct set_node *spares[SPARE_NODES];
static unsigned spare_count;

/* ---- nodes ---- */

static bool spares_fill(void)
{
    while (spare_count < SPARE_NODES && (spares[spare_count] = malloc(sizeof(struct set_node))))
        spare_count++;
    return spare_count == SPARE_NODES;
}

static uint32_t count_of(const struct set_node *node)
{
    return node ? node->count : 0;
}

static uint64_t weight_of(const struct set_node *node)
{
    return (uint64_t)count_of(node) + 1;
}

static struct set_node *node_retain(struct set_node *node)
{
    if (node)
        node->references++;
    return node;
}

static struct set_node *node_new(struct element *element, struct set_node *low,
                                 struct set_node *high)
{
    assert(spare_count > 0);
    struct set_node *node = spares[--spare_count];
    *node = (struct set_node){{low, high}, element, count_of(low) + 1 + count_of(high), 1};
    element->references++;
    return node;
}

static void element_release(struct element *element)
{
    if (--element->references == 0)
        free(element);
}

static void node_release(struct set_node *node)
{
    if (!node || --node->references > 0)
        return;
    node_release(node->sides[0]);
    node_release(node->sides[1]);
    element_release(node->element);
    if (spare_count < SPARE_NODES)
        spares[spare_count++] = node;
    else
        free(node);
}

/* An equal node that may be changed. */
static struct set_node *node_own(struct set_node *node)
{
    assert(node);
    if (node->references == 1)
        return node;
    node->references--;
    return node_new(node->element, node_retain(node->sides[0]), node_retain(node->sides[1]));
}

/* ---- trees ---- */

/* Makes the child on that side the root. */
static struct set_node *tree_rotate(struct set_node *node, bool side)
{
    node = node_own(node);
    struct set_node *child = node_own(node->sides[side]);
    node->sides[side] = child->sides[!side];
    child->sides[!side] = node;
    child->count = node->count;
    node->count = count_of(node->sides[0]) + 1 + count_of(node->sides[1]);
    return child;
}

/* No side may weigh more than three times the other. The node is owned. */
static struct set_node *tree_balance(struct set_node *node)
{
    bool side = count_of(node->sides[1]) > count_of(node->sides[0]);
    struct set_node *heavy = node->sides[side];
    node->count = count_of(heavy) + 1 + count_of(node->sides[!side]);
    if (!heavy || weight_of(heavy) <= 3 * weight_of(node->sides[!side]))
        return node;
    if (weight_of(heavy->sides[!side]) >= 2 * weight_of(heavy->sides[side]))
        node->sides[side] = tree_rotate(heavy, !side);
    node = tree_rotate(node, side);
    assert(weight_of(node->sides[!side]) <= 3 * weight_of(node->sides[side]));
    return node;
}

static int key_compare(enum set_order order, const struct set_key *key,
                       const struct element *element)
{
    if (order == BY_HASH && key->hash != element->hash)
        return key->hash < element->hash ? -1 : 1;
    if (order == BY_SCORE && key->score != element->score)
        return key->score < element->score ? -1 : 1;
    size_t length = key->name.length, shared = length < element->length ? length : element->length;
    int sign = shared > 0 ? memcmp(key->name.bytes, element->bytes, shared) : 0;
    return sign != 0 ? sign : (length > element->length) - (length < element->length);
}

static struct set_node *tree_add(struct set_node *node, uint32_t rank, struct element *element)
{
    if (!node)
        return node_new(element, NULL, NULL);
    node = node_own(node);
    uint32_t below = count_of(node->sides[0]);
    bool side = rank > below;
    node->sides[side] = tree_add(node->sides[side], side ? rank - below - 1 : rank, element);
    return tree_balance(node);
}

static struct element *tree_at(const struct set_node *node, uint32_t rank)
{
    for (;;) {
        assert(node && rank < node->count);
        uint32_t below = count_of(node->sides[0]);
        if (rank == below)
            return node->element;
        node = node->sides[rank > below];
        rank -= rank > below ? below + 1 : 0;
    }
}

static struct set_node *tree_take(struct set_node *node, uint32_t rank)
{
    node = node_own(node);
    uint32_t below = count_of(node->sides[0]);
    if (rank == below && (!node->sides[0] || !node->sides[1])) {
        struct set_node *child = node->sides[!node->sides[0]];
        node->sides[0] = node->sides[1] = NULL;
        node_release(node);
        return child;
    }
    if (rank == below) { /* the next element moves here */
        struct element *next = tree_at(node, ++rank);
        next->references++;
        element_release(node->element);
        node->element = next;
    }
    bool side = rank > below;
    node->sides[side] = tree_take(node->sides[side], side ? rank - below - 1 : rank);
    return tree_balance(node);
}

/* ---- sets ---- */

struct set set_retain(struct set set)
{
    return (struct set){{node_retain(set.roots[0]), node_retain(set.roots[1])}, set.cost};
}

void set_release(struct set set)
{
    node_release(set.roots[BY_HASH]);
    node_release(set.roots[BY_SCORE]);
}

uint32_t set_count(const struct set *set)
{
    return count_of(set->roots[BY_HASH]);
}

const struct element *set_at(const struct set *set, enum set_order order, uint32_t rank)
{
    return tree_at(set->roots[order], rank);
}

uint32_t set_rank(const struct set *set, enum set_order order, struct set_key key)
{
    uint32_t rank = 0;
    for (const struct set_node *node = set->roots[order]; node;) {
        bool side = key_compare(order, &key, node->element) > 0;
        rank += side ? count_of(node->sides[0]) + 1 : 0;
        node = node->sides[side];
    }
    return rank;
}

const struct element *set_find(const struct set *set, struct set_key key)
{
    const struct set_node *node = set->roots[BY_HASH];
    for (int sign; node && (sign = key_compare(BY_HASH, &key, node->element)) != 0;)
        node = node->sides[sign > 0];
    return node ? node->element : NULL;
}

static uint64_t cost_of(struct set_key key, bool is_sorted)
{
    return key.name.length + ELEMENT_COST + NODE_COST + (is_sorted ? NODE_COST : 0);
}

bool set_add(struct set *set, struct set_key key, bool is_sorted)
{
    struct element *element = spares_fill() && set_count(set) < UINT32_MAX
                                  ? malloc(sizeof(*element) + key.name.length)
                                  : NULL;
    if (!element)
        return false;
    *element = (struct element){key.score, key.hash, 0, (uint32_t)key.name.length};
    memcpy(element->bytes, key.name.bytes, key.name.length);
    set->roots[BY_HASH] = tree_add(set->roots[BY_HASH], set_rank(set, BY_HASH, key), element);
    if (is_sorted)
        set->roots[BY_SCORE] =
            tree_add(set->roots[BY_SCORE], set_rank(set, BY_SCORE, key), element);
    assert(count_of(set->roots[BY_SCORE]) == (is_sorted ? set_count(set) : 0));
    set->cost += cost_of(key, is_sorted);
    return true;
}

bool set_take(struct set *set, const struct element *element)
{
    const struct set_key key = element_key(element);
    uint32_t rank = set_rank(set, BY_HASH, key);
    if (!spares_fill())
        return false;
    set->cost -= cost_of(key, set->roots[BY_SCORE] != NULL);
    if (set->roots[BY_SCORE])
        set->roots[BY_SCORE] = tree_take(set->roots[BY_SCORE], set_rank(set, BY_SCORE, key));
    set->roots[BY_HASH] = tree_take(set->roots[BY_HASH], rank);
    assert((set->cost == 0) == (set_count(set) == 0));
    return true;
}
