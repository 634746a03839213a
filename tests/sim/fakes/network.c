/* SPDX-License-Identifier: Apache-2.0
 *
 * The links between hosts: what they delay, lose, repeat and damage.
 */
#include "network.h"

#include <string.h>

#include "base/compare.h"
#include "cluster.h"
#include "datagram.h"
#include "draw.h"
#include "faults.h"
#include "traffic.h"

#define PORT_QUEUE_BYTES (128u << 10)

static struct sim_link links[SIM_HOSTS_MAX][SIM_HOSTS_MAX];
struct sim_network network = {.links = links};

unsigned network_next_host(unsigned host)
{
    return host + 1 < cluster.count || host == SIM_CLONE ? host + 1 : SIM_CLONE;
}

void network_clear(void)
{
    network = (struct sim_network){.links = links};
    for (unsigned i = 0; i < SIM_HOSTS_MAX; i = network_next_host(i))
        memset(links[i], 0, sizeof(links[i]));
}

void network_join(void)
{
    for (unsigned i = 0; i < SIM_HOSTS_MAX; i = network_next_host(i)) {
        for (unsigned j = 0; j < SIM_HOSTS_MAX; j++)
            network.links[i][j].cut = false;
    }
}

void network_cut_off(unsigned host)
{
    for (unsigned i = 0; i < SIM_HOSTS_MAX; i = network_next_host(i))
        network.links[host][i].cut = network.links[i][host].cut = true;
}

void network_add_host(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        if (cluster.nodes[i].away && network.links[i][i].cut)
            network_cut_off(i);
    }
}

void network_heal(void)
{
    struct sim_network healed = {.links = links,
                                 .delay_ns = network.delay_ns,
                                 .jitter_ns = network.jitter_ns,
                                 .sent = network.sent,
                                 .delivered = network.delivered,
                                 .lost = network.lost};
    network_clear();
    network = healed;
}

/* A queue on the way that fills: what is sent at one rate arrives at half of it. */
static uint64_t link_lag(const struct sim_link *link)
{
    if (world.now_ns >= link->lag_to_ns)
        return 0;
    uint64_t grown_ns = world.now_ns - link->lag_from_ns;
    return grown_ns < link->lag_ns ? grown_ns : link->lag_ns;
}

static uint64_t link_delay(struct sim_link *link, uint32_t bytes)
{
    uint64_t at_ns = world.now_ns;
    if (network.bytes_per_ms > 0) {
        if (link->free_ns < at_ns)
            link->free_ns = at_ns;
        link->free_ns += bytes * SIM_MS / network.bytes_per_ms;
        at_ns = link->free_ns;
    }
    at_ns +=
        network.delay_ns + world_exponential(STREAM_NETWORK, network.jitter_ns) + link_lag(link);
    at_ns += link->far_ns;
    if (link->clogged_until_ns > at_ns)
        at_ns = link->clogged_until_ns;
    if (link->last_ns > at_ns)
        at_ns = link->last_ns;
    link->last_ns = at_ns;
    if (world_chance(STREAM_NETWORK, network.reorder_ppm)) {
        fault_counts.reorder++;
        at_ns += world_draw(STREAM_NETWORK, network.reorder_ns + 1);
    }
    return at_ns;
}

static bool link_is_full(const struct sim_link *link)
{
    uint64_t queued_ns = link->free_ns > world.now_ns ? link->free_ns - world.now_ns : 0;
    return queued_ns > 100 * SIM_MS ||
           (draw.queue_kib > 0 && queued_ns * network.bytes_per_ms / SIM_MS > draw.queue_kib << 10);
}

static bool link_loses(struct sim_link *link, uint32_t bytes)
{
    if (link->cut || link->burst_until_ns > world.now_ns ||
        (link->period_ns != 0 && world.now_ns % link->period_ns < link->down_ns))
        return true;
    if (link->bytes_max > 0 && bytes > link->bytes_max)
        return ++fault_counts.too_long;
    if (world_chance(STREAM_NETWORK, network.burst_ppm)) {
        fault_counts.burst++;
        link->burst_until_ns = world.now_ns + world_exponential(STREAM_NETWORK, network.burst_ns);
        return true;
    }
    if (link_is_full(link))
        return ++fault_counts.overflow;
    if (world_chance(STREAM_NETWORK, network.loss_ppm))
        return ++fault_counts.loss;
    if (link->bad_until_ns > world.now_ns && world_chance(STREAM_LINKS, link->loss_ppm))
        return ++fault_counts.bad_link;
    return bytes > 600 && world_chance(STREAM_NETWORK, network.mtu_ppm) && ++fault_counts.too_long;
}

/* Returns how long the datagram stays in the port's queue, or UINT64_MAX if that is full. */
static uint64_t port_wait_ns(struct sim_port *port, uint32_t bytes)
{
    if (port->mbit == 0)
        return 0;
    uint64_t queued_ns = port->free_ns > world.now_ns ? port->free_ns - world.now_ns : 0;
    if (queued_ns * port->mbit / 8000 + bytes > PORT_QUEUE_BYTES)
        return UINT64_MAX;
    port->free_ns = world.now_ns + queued_ns + bytes * 8000ULL / port->mbit;
    return port->drops ? 0 : port->free_ns - world.now_ns;
}

static void repeat(const struct datagram *datagram, uint64_t at_ns, uint32_t *counts)
{
    struct datagram *copy = datagram_copy(datagram);
    copy->counts = counts;
    world_at(at_ns, port_deliver, copy, 0);
}

void network_transmit(struct datagram *datagram)
{
    struct sim_link *link = &network.links[datagram->from][datagram->to];
    network.sent++;
    if (traffic_carries(datagram))
        return;
    if (world_chance(STREAM_NETWORK, network.replay_ppm))
        repeat(datagram, world.now_ns + world_draw(STREAM_NETWORK, network.replay_ns + 1),
               &fault_counts.replay);
    uint64_t wait_ns =
        larger(port_wait_ns(&network.ports[datagram->from][0], datagram->length_bytes),
               port_wait_ns(&network.ports[datagram->to][1], datagram->length_bytes));
    wait_ns = larger(wait_ns, port_wait_ns(&link->limit, datagram->length_bytes));
    if (wait_ns == UINT64_MAX || link_loses(link, datagram->length_bytes)) {
        network.lost++;
        datagram_free(datagram);
        return;
    }
    if (world_chance(STREAM_NETWORK, network.twice_ppm))
        repeat(datagram, link_delay(link, datagram->length_bytes), &fault_counts.twice);
    if (world_chance(STREAM_NETWORK, network.stray_ppm))
        world_at(world.now_ns + network.delay_ns, port_deliver, datagram_of_strangers(datagram), 0);
    if (world_chance(STREAM_NETWORK, network.damage_ppm))
        datagram_damage(datagram);
    world_at(link_delay(link, datagram->length_bytes) + wait_ns, port_deliver, datagram, 0);
}
