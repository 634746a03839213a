/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the way to each peer, by distance vectors. See monitor.h.
 */
#include "base/assert.h"
#include "peers.h"

#define COST_AVOIDED (LEAT_RELAY_HOPS_MAX + 1) /* any way over good links is cheaper */

static unsigned link_cost(const struct node_peer *peer)
{
    unsigned troubles = peer->monitor.both;
    return troubles & LEAT_TROUBLE_CUT     ? LEAT_ROUTE_NONE
           : troubles & LEAT_TROUBLE_AVOID ? COST_AVOIDED
                                           : 1;
}

/* NULL: the peer cannot be a relay. */
static const struct monitor_report *relay_report(const struct peer_table *peers,
                                                 const struct node_peer *relay)
{
    const struct monitor_report *report = monitor_report_of(peers, relay);
    bool is_usable = report && !(report->figures.flags & LEAT_FITNESS_INCOMPLETE) &&
                     !relay->is_client && !(relay->monitor.both & LEAT_TROUBLE_NO_RELAY);
    return is_usable ? report : NULL;
}

/* FT4: the cheapest way. Among equals that is the link itself, and then the present relay. */
void relay_choose_route(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    unsigned cost = link_cost(peer), hops = 1, via = 0;
    for (unsigned i = 0; i < peers->count && link_cost(peer) > 1; i++) {
        const struct monitor_report *report = relay_report(peers, &peers->all[i]);
        if (i == index || !report || report->routes[peer->member].hops >= LEAT_RELAY_HOPS_MAX)
            continue;
        unsigned through = link_cost(&peers->all[i]) + report->routes[peer->member].cost;
        if (through < cost || (through == cost && via != 0 && i + 1 == peer->via)) {
            cost = through;
            hops = report->routes[peer->member].hops + 1u;
            via = i + 1;
        }
    }
    LEAT_ASSERT(via != index + 1 && cost <= LEAT_ROUTE_NONE);
    if (via != peer->via)
        peer->short_until_ns = 0; /* that was another path */
    peer->via = (uint8_t)via;
    peer->monitor.cost = (uint8_t)cost;
    peer->monitor.hops = (uint8_t)hops;
}
