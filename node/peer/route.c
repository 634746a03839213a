/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the way to each peer, by distance vectors of estimates. See monitor.h.
 */
#include "base/assert.h"
#include "base/compare.h"
#include "peers.h"

struct route {
    unsigned via; /* as node_peer.via */
    unsigned hops;
    struct leat_estimate way;
};

/* NULL: the peer cannot be a relay. */
static const struct monitor_report *relay_report(const struct peer_table *peers,
                                                 const struct node_peer *relay)
{
    const struct monitor_report *report = monitor_report_of(peers, relay);
    bool is_usable = report && !(report->figures.flags & LEAT_FITNESS_INCOMPLETE) &&
                     !relay->is_client && !(relay->monitor.both & LEAT_TROUBLE_NO_RELAY);
    return is_usable ? report : NULL;
}

static struct route route_through(const struct peer_table *peers, const struct node_peer *peer,
                                  unsigned via)
{
    if (via == 0)
        return (struct route){.hops = 1, .way = peer->monitor.link};
    const struct node_peer *relay = &peers->all[via - 1];
    const struct monitor_report *report = relay == peer ? NULL : relay_report(peers, relay);
    const struct monitor_route *onward = report ? &report->routes[peer->member] : NULL;
    if (!onward || !onward->is_offered || onward->hops >= LEAT_RELAY_HOPS_MAX)
        return (struct route){.via = via, .way = LEAT_NO_WAY};
    struct leat_estimate way = leat_estimate_add(relay->monitor.link, onward->way);
    if ((relay->monitor.both | onward->both) & LEAT_TROUBLE_SLOW) /* it would delay their traffic */
        way.most_us = (uint32_t)larger(way.most_us, LEAT_ESTIMATE_UNKNOWN);
    if (via != peer->via && ((relay->monitor.both | onward->both) & LEAT_TROUBLE_SUSPECT))
        way.is_troubled = true;
    /* FT15: its links looked sound while they were idle. */
    struct leat_estimate loaded = leat_meter_under_load(&peer->monitor.detour, peers->env->now_ns);
    return (struct route){via, onward->hops + 1u, leat_estimate_worse(way, loaded)};
}

/* Among relays that are alike, the present one stays, unless another has fewer hops. */
static struct route route_best_relay(const struct peer_table *peers, const struct node_peer *peer,
                                     uint32_t noise_us)
{
    struct route best = {.way = LEAT_NO_WAY};
    if (peer->via != 0)
        best = route_through(peers, peer, peer->via);
    for (unsigned via = 1; via <= peers->count; via++) {
        struct route other = route_through(peers, peer, via);
        if (leat_estimate_is_better(other.way, best.way, noise_us) ||
            (other.hops < best.hops && !leat_estimate_is_better(best.way, other.way, noise_us)))
            best = other;
    }
    return best;
}

/* FT2. A troubled relay probably has the link's fault, and has its own traffic to deliver. */
static bool link_needs_any_relay(const struct peer_table *peers, const struct monitor_peer *monitor)
{
    return (monitor->both & (LEAT_TROUBLE_SLOW | LEAT_TROUBLE_CUT)) &&
           !monitor_is_outage(monitor, peers->env->now_ns);
}

/* FT4: the link itself, unless a relay is better. */
static struct route route_wanted(const struct peer_table *peers, const struct node_peer *peer,
                                 uint32_t noise_us)
{
    struct route direct = route_through(peers, peer, 0);
    if (!leat_estimate_is_better((struct leat_estimate){0}, direct.way, noise_us))
        return direct;
    struct route relayed = route_best_relay(peers, peer, noise_us);
    if (relayed.way.is_troubled && !link_needs_any_relay(peers, &peer->monitor))
        return direct;
    return leat_estimate_is_better(relayed.way, direct.way, noise_us) ? relayed : direct;
}

/* A detour that gains nothing ends at once, because it can only fail. So does one that was only for
 * a cut: a link that keeps failing would never end the wait. */
static bool detour_is_needless(const struct node_peer *peer, struct leat_estimate link,
                               struct leat_estimate detour, uint32_t noise_us)
{
    if (peer->monitor.was_cut || detour.is_troubled)
        return true;
    const struct leat_estimate times = {link.least_us, link.most_us, false};
    return link.is_troubled ? leat_estimate_is_better(times, detour, noise_us)
                            : leat_estimate_is_as_good(link, detour, noise_us);
}

void relay_choose_route(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    uint32_t noise_us = monitor_noise_us(peers);
    struct route route = route_through(peers, peer, peer->via);
    struct route wanted = route_wanted(peers, peer, noise_us);
    bool is_urgent = leat_estimate_is_never(route.way) ||
                     (wanted.via == 0 && detour_is_needless(peer, wanted.way, route.way, noise_us));
    peer->monitor.was_cut = peer->monitor.both & LEAT_TROUBLE_CUT;
    if (leat_has_lasted(&peer->monitor.rerouted_ns, wanted.via != route.via, peers->env->now_ns,
                        is_urgent ? 0 : LEAT_WHILE_NS)) {
        route = wanted;
        peer->monitor.rerouted_ns = 0;
        peer->short_until_ns = 0; /* that was another path */
    }
    peers->monitor.plans_remedy |= peer->monitor.rerouted_ns != 0;
    LEAT_ASSERT(route.via != index + 1 && route.hops <= LEAT_RELAY_HOPS_MAX);
    peer->via = (uint8_t)route.via;
    peer->monitor.way = route.way;
    uint32_t peak_us = leat_meter_peak_us(&peer->monitor.meter, peers->env->now_ns);
    peer->monitor.told_most_us = (uint32_t)larger(route.way.most_us, route.via == 0 ? peak_us : 0);
    peer->monitor.hops = (uint8_t)route.hops;
}
