/* SPDX-License-Identifier: Apache-2.0
 *
 * See sources.h.
 */
#include "sources.h"

#include "base/assert.h"

static void sources_changed(struct sources *sources)
{
    memset(sources->cache, 0, sizeof(sources->cache));
    sources->shares_address = false;
    for (uint64_t later = sources->used; later != 0;) {
        uint32_t ipv4 = sources->bases[sources_take_first(&later)].ipv4;
        for (uint64_t others = later; others != 0;)
            sources->shares_address |= sources->bases[sources_take_first(&others)].ipv4 == ipv4;
    }
}

void sources_set(struct sources *sources, unsigned peer, uint32_t node_id, struct source base)
{
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX);
    sources->used |= 1ull << peer;
    sources->bases[peer] = base;
    sources->node_ids[peer] = node_id;
    sources_changed(sources);
}

void sources_remove(struct sources *sources, unsigned peer)
{
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX);
    sources->used &= ~(1ull << peer);
    sources_changed(sources);
}

unsigned sources_search(struct sources *sources, struct source source, uint32_t from_node)
{
    bool any_port = sources->ports_optional && !sources->shares_address;
    unsigned found = SOURCES_NONE;
    uint32_t closest = UINT32_MAX;
    for (uint64_t left = sources->used; left != 0;) {
        unsigned peer = sources_take_first(&left);
        uint32_t worker = any_port ? 0 : (uint32_t)source.udp_port - sources->bases[peer].udp_port;
        if (sources->bases[peer].ipv4 != source.ipv4 || worker >= LEAT_WORKERS_MAX)
            continue; /* a port below the base has wrapped */
        if (from_node != 0 && sources->node_ids[peer] == from_node) {
            found = peer;
            break;
        }
        if (worker < closest) {
            closest = worker;
            found = peer;
        }
    }
    if (found != SOURCES_NONE)
        sources->cache[sources_slot(source)] =
            (struct sources_cached){source.ipv4, source.udp_port, (uint16_t)found};
    return found;
}
