/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes the peers of an open port, and tells where a stranger's datagram came from. A memif port
 * keeps the links and addresses that it was opened with, so its peers are only muted and restored.
 *
 * Threads: the worker. Tests: tests/dataplane/test_peers.c, test_memif.c, test_veth.c.
 */
#include "port_dpdk.h"

#include "base/assert.h"
#include "leat/error.h"

static bool peers_can_reach(const struct leat_port *port, unsigned index,
                            const struct leat_port_peer *peer)
{
    if (port_is_memif(port))
        return index < port->device_count && port->config.peers[index].node_id == peer->node_id;
    return peer->host == NULL && peer->ipv4 != 0 && peer->ipv4 != port->config.ipv4;
}

int leat_port_set_peer(struct leat_port *port, unsigned index, const struct leat_port_peer *peer)
{
    LEAT_ASSERT(index < LEAT_PORT_PEERS_MAX);
    if (port->udp)
        return udp_set_peer(port->udp, index, peer);
    if (peer && !peers_can_reach(port, index, peer))
        return LEAT_EINVAL;
    if (peer && port_is_memif(port))
        peer = &port->config.peers[index];
    if (peer && leat_net_has_peer(&port->net, index, peer))
        return LEAT_OK;
    bool was_used = sources_have(&port->net.sources, index);
    if (was_used)
        port_send_drop_peer(port, index);
    if (!was_used || !peer || port->net.sources.node_ids[index] != peer->node_id)
        port->bundle_max[index] = UINT32_MAX;
    leat_net_set_peer(&port->net, index, peer);
    port->look_ns = 0; /* ask for its hardware address in the next pass */
    return LEAT_OK;
}

void leat_port_admit_strangers(struct leat_port *port, bool admit)
{
    (port->udp ? &port->udp->sources : &port->net.sources)->admits = admit;
}

void leat_port_source(const struct leat_port *port, const struct leat_packet *packet,
                      uint32_t *ret_ipv4, uint16_t *ret_udp_port)
{
    LEAT_ASSERT(packet->peer == LEAT_PORT_STRANGER);
    struct source source = port->udp ? udp_source(packet->cookie) : port_source(packet->cookie);
    *ret_ipv4 = source.ipv4;
    *ret_udp_port = source.udp_port;
}
