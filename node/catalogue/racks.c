/* SPDX-License-Identifier: Apache-2.0
 *
 * How a set of nodes is spread over racks. A node without a rack counts as a rack of its own. See
 * placement.h. Tests: tests/node/test_placement.c.
 */
#include <string.h>

#include "placement.h"

uint64_t racks_named(const struct node_catalogue *catalogue, const char name[LEAT_RACK_BYTES])
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX && name[0] != 0; i++)
        nodes |= strncmp(name, catalogue->nodes[i].rack, LEAT_RACK_BYTES) == 0 ? node_bit(i) : 0;
    return nodes;
}

uint64_t racks_preferred(const struct node_catalogue *catalogue)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        nodes |= leat_node_is_preferred(&catalogue->nodes[i]) ? node_bit(i) : 0;
    return nodes;
}

void racks_of(const struct node_catalogue *catalogue, struct node_racks *ret_racks)
{
    uint64_t left = ~catalogue_nodes_in(catalogue, LEAT_NODE_FREE);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        ret_racks->mates[i] = node_bit(i);
    while (left != 0) {
        unsigned first = node_take(&left);
        const char *name = catalogue->nodes[first].rack;
        uint64_t rack = node_bit(first);
        for (uint64_t others = name[0] != 0 ? left : 0; others != 0;) {
            unsigned other = node_take(&others);
            if (strncmp(name, catalogue->nodes[other].rack, LEAT_RACK_BYTES) == 0)
                rack |= node_bit(other);
        }
        left &= ~rack;
        for (uint64_t members = rack; members != 0;)
            ret_racks->mates[node_take(&members)] = rack;
    }
}

uint64_t racks_wider(const struct node_racks *racks, uint64_t nodes, unsigned from,
                     uint64_t candidates)
{
    uint64_t wider = 0;
    unsigned crowd = racks_count(racks, nodes, from);
    for (uint64_t left = crowd > 1 ? candidates & ~nodes : 0; left != 0;) {
        unsigned to = node_take(&left);
        wider |= racks_count(racks, nodes, to) + 2 <= crowd ? node_bit(to) : 0;
    }
    return wider;
}

/* The nodes of the set that are in its largest rack. */
static uint64_t racks_largest(const struct node_racks *racks, uint64_t nodes)
{
    uint64_t largest = 0;
    for (uint64_t left = nodes; left != 0;) {
        uint64_t rack = racks->mates[node_take(&left)] & nodes;
        largest = node_set_count(rack) > node_set_count(largest) ? rack : largest;
    }
    return largest;
}

/* How many racks may fail, whichever they are, while a majority of the set is left. */
static unsigned racks_tolerated(const struct node_racks *racks, uint64_t nodes)
{
    unsigned count = 0;
    for (uint64_t left = nodes & ~racks_largest(racks, nodes); node_set_has_majority(nodes, left);
         left &= ~racks_largest(racks, left))
        count++;
    return count;
}

bool racks_are_crowded(const struct node_racks *racks, uint64_t nodes, uint64_t available)
{
    uint64_t best = nodes;
    while (best != 0) {
        unsigned from = (unsigned)__builtin_ctzll(racks_largest(racks, best));
        uint64_t wider = racks_wider(racks, best, from, available);
        if (wider == 0)
            break;
        best ^= node_bit(from) | node_bit(node_take(&wider));
    }
    return racks_tolerated(racks, best) > racks_tolerated(racks, nodes) ||
           node_set_count(racks_largest(racks, best)) < node_set_count(racks_largest(racks, nodes));
}
