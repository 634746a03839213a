/* SPDX-License-Identifier: Apache-2.0
 *
 * The peers of a kernel UDP port, which come and go while it is open. See udp.h. A peer's memory is
 * first touched here. Threads: the opening thread, then the worker.
 */
#include <unistd.h>

#include "base/assert.h"
#include "leat/error.h"
#include "udp.h"

static void peer_publish_address(struct udp_port *port, unsigned index, uint32_t node_id)
{
    const struct udp_peer *peer = &port->peers[index];
    sources_set(&port->sources, index, node_id, (struct source){peer->ipv4, peer->port_base});
}

void udp_peer_follow_name(struct udp_port *port, unsigned index)
{
    struct udp_peer *peer = &port->peers[index];
    uint32_t ipv4 = atomic_load_explicit(&peer->name->ipv4, memory_order_relaxed);
    if (ipv4 == peer->ipv4)
        return;
    peer->ipv4 = ipv4;
    peer_publish_address(port, index, port->sources.node_ids[index]);
}

static bool peer_has_address(const struct udp_peer *peer, const struct leat_port_peer *given,
                             uint16_t port_base)
{
    if (peer->port_base != port_base || !peer->name != !given->host)
        return false;
    return peer->name ? strcmp(peer->name->text, given->host) == 0 : peer->ipv4 == given->ipv4;
}

/* Leaves the peer's socket open. */
static void peer_forget(struct udp_port *port, unsigned index)
{
    struct udp_peer *peer = &port->peers[index];
    for (unsigned i = 0; i < peer->queued; i++)
        port->counters->tx_drop_no_link += !peer->queue[i].is_flow;
    peer->queued = 0;
    port->unsent &= ~(1ull << index);
    if (peer->name)
        udp_name_release(peer->name);
    peer->name = NULL;
    sources_remove(&port->sources, index);
}

static void peer_remove(struct udp_port *port, unsigned index)
{
    if (!sources_have(&port->sources, index))
        return;
    peer_forget(port, index);
    if (port->peers[index].fd != port->fd)
        close(port->peers[index].fd);
}

int udp_set_peer(struct udp_port *port, unsigned index, const struct leat_port_peer *given)
{
    LEAT_ASSERT(index < LEAT_PORT_PEERS_MAX);
    if (!given) {
        peer_remove(port, index);
        return LEAT_OK;
    }
    struct udp_peer *peer = &port->peers[index];
    uint16_t port_base = given->udp_port_base ? given->udp_port_base : port->port_base;
    bool was_used = sources_have(&port->sources, index);
    bool same_node = was_used && port->sources.node_ids[index] == given->node_id;
    if (same_node && peer_has_address(peer, given, port_base))
        return LEAT_OK;
    struct udp_name *name = given->host ? udp_name_follow(given->host) : NULL;
    if (given->host && !name)
        return LEAT_ENOMEM;
    if (was_used)
        peer_forget(port, index);
    *peer = (struct udp_peer){
        .ipv4 = name ? atomic_load_explicit(&name->ipv4, memory_order_relaxed) : given->ipv4,
        .port_base = port_base,
        .name = name,
        .fd = was_used ? peer->fd : udp_open_sender(port),
        .offloads = was_used && peer->offloads,
        .bundle_max = same_node ? peer->bundle_max : UINT32_MAX,
    };
    for (unsigned slot = 0; slot < UDP_QUEUE_MAX; slot++)
        peer->queue[slot].bytes = port->slots + (index * UDP_QUEUE_MAX + slot) * port->slot_bytes;
    peer_publish_address(port, index, given->node_id);
    return LEAT_OK;
}
