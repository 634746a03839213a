/* SPDX-License-Identifier: Apache-2.0
 *
 * The receiving side of a port: bursts from its devices, each frame judged by net.c, datagrams
 * handed to the worker, ARP and ICMP answered on the way.
 *
 * A worker polls, of each device, the queues that are its (port_dpdk.h), and the rings of the other
 * workers. What it finds for another worker it hands over, judged already.
 *
 * Threads: the worker. Ownership: a handed-out packet's cookie is its mbuf, freed by release.
 * Tests: tests/dataplane/.
 */
#include "port_dpdk.h"

#include <string.h>

#include "base/assert.h"

static enum leat_net_checksum receive_checksum(const struct rte_mbuf *mbuf)
{
    return (mbuf->ol_flags & RTE_MBUF_F_RX_L4_CKSUM_MASK) == RTE_MBUF_F_RX_L4_CKSUM_GOOD
               ? LEAT_NET_CHECKSUM_GOOD
               : LEAT_NET_CHECKSUM_UNKNOWN;
}

/* To the worker whose port it came to. True when that one owns the mbuf now. */
static bool receive_hand_over(struct leat_port *port, const struct leat_net_datagram *datagram,
                              struct rte_mbuf *mbuf)
{
    uint8_t *payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, datagram->payload_offset);
    struct port_item item = {.mbuf = mbuf,
                             .data = payload,
                             .length_bytes = datagram->length_bytes,
                             .kind = PORT_ITEM_DATAGRAM};
    if (port_handover_push(port, datagram->worker, &item)) {
        port->counters.rx_handed_over++;
        return true;
    }
    port->counters.rx_drop_handover++;
    return false;
}

/* A memif link speaks for one peer. That peer is a stranger while it is muted. */
static bool receive_fits_link(const struct leat_port *port, const struct port_lane *lane,
                              const struct leat_net_datagram *datagram)
{
    unsigned peer = lane->device->peer;
    return datagram->peer == peer || (datagram->peer >= LEAT_PORT_PEERS_MAX &&
                                      datagram->source.ipv4 == port->config.peers[peer].ipv4);
}

/* Removes the tag, unless the driver has. False: the frame is not in the port's VLAN. */
static bool receive_untag(const struct leat_port *port, struct rte_mbuf *mbuf)
{
    if (leat_net_untag(&port->net, rte_pktmbuf_mtod(mbuf, uint8_t *), rte_pktmbuf_data_len(mbuf)))
        return rte_pktmbuf_adj(mbuf, LEAT_NET_TAG_BYTES) != NULL;
    if (port->config.kind == LEAT_PORT_AF_XDP)
        return true; /* most kernel drivers remove the tag, and XDP is not told */
    return (mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED) != 0 &&
           (mbuf->vlan_tci & RTE_ETHER_MAX_VLAN_ID) == port->net.vlan;
}

/* The 82574L fills only 8 KiB of a buffer, and puts the rest of a longer frame into the next. */
static bool receive_join(struct leat_port *port, struct rte_mbuf *mbuf)
{
    uint32_t rest_bytes = mbuf->pkt_len - mbuf->data_len;
    if (port->config.kind != LEAT_PORT_PCI || rte_pktmbuf_linearize(mbuf) != 0)
        return false;
    port->counters.rx_moved_bytes += rest_bytes;
    return true;
}

enum receive_fate {
    RECEIVE_DONE,        /* the mbuf is to be freed */
    RECEIVE_TAKEN,       /* `packet` was filled and owns the mbuf */
    RECEIVE_HANDED_OVER, /* another worker owns it */
};

static enum receive_fate receive_one(struct leat_port *port, struct port_lane *lane,
                                     struct rte_mbuf *mbuf, struct leat_packet *packet)
{
    struct leat_net_datagram datagram;
    if (mbuf->nb_segs != 1 && !receive_join(port, mbuf)) {
        port->counters.rx_drop_segmented++;
        return RECEIVE_DONE;
    }
    if (port->net.vlan != 0 && !receive_untag(port, mbuf)) {
        port->counters.rx_drop_vlan++;
        return RECEIVE_DONE;
    }
    uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
    uint64_t arp_before = port->counters.rx_arp;
    switch (leat_net_receive(&port->net, &port->counters, frame, rte_pktmbuf_data_len(mbuf),
                             receive_checksum(mbuf), &datagram)) {
    case LEAT_NET_NOTHING:
        /* ARP to this card alone answers a request of this node. */
        lane->has_heard |=
            port->counters.rx_arp != arp_before && !(frame[0] & RTE_ETHER_GROUP_ADDR);
        port_handover_learned(port);
        return RECEIVE_DONE;
    case LEAT_NET_REPLY:
        port_handover_learned(port);
        port_send_frame(port, port_lane_of(port, lane->device->peer), frame, datagram.length_bytes);
        return RECEIVE_DONE;
    case LEAT_NET_DATAGRAM:
        break;
    }
    if (port_is_memif(port) && !receive_fits_link(port, lane, &datagram)) {
        port->counters.rx_drop_source++;
        return RECEIVE_DONE;
    }
    lane->has_heard = true;
    port_keep_source(mbuf, datagram.source);
    if (datagram.worker != port->worker)
        return receive_hand_over(port, &datagram, mbuf) ? RECEIVE_HANDED_OVER : RECEIVE_DONE;
    *packet = (struct leat_packet){
        .data = frame + datagram.payload_offset,
        .length_bytes = datagram.length_bytes,
        .peer = (uint16_t)datagram.peer,
        .cookie = mbuf,
    };
    port->counters.rx_packets++;
    port->counters.rx_bytes += datagram.length_bytes;
    return RECEIVE_TAKEN;
}

static unsigned receive_queue(struct leat_port *port, struct port_lane *lane, uint16_t queue,
                              struct leat_packet *packets, unsigned max)
{
    struct rte_mbuf *burst[LEAT_PORT_BURST_MAX];
    unsigned taken = 0;
    unsigned received = rte_eth_rx_burst(lane->device->ethdev, queue, burst, (uint16_t)max);
    port->may_hold_more |= received == max;
    for (unsigned i = 0; i < received; i++) {
        enum receive_fate fate = receive_one(port, lane, burst[i], &packets[taken]);
        if (fate == RECEIVE_TAKEN)
            taken++;
        else if (fate == RECEIVE_DONE)
            rte_pktmbuf_free(burst[i]);
    }
    return taken;
}

/* The queues that are this worker's: w, w + workers, ... They take turns in being first. */
static unsigned receive_lane(struct leat_port *port, struct port_lane *lane,
                             struct leat_packet *packets, unsigned max)
{
    uint16_t queues = lane->device->rx_queue_count, step = port->worker_count;
    unsigned taken = 0;
    if (queues <= port->worker)
        return 0;
    if (queues <= port->worker + step)
        return receive_queue(port, lane, port->worker, packets, max);
    uint16_t own = (uint16_t)((queues - port->worker + step - 1) / step);
    uint16_t first = lane->next_queue++;
    for (uint16_t i = 0; i < own && taken < max; i++) {
        uint16_t queue = (uint16_t)(port->worker + (first + i) % own * step);
        taken += receive_queue(port, lane, queue, packets + taken, max - taken);
    }
    return taken;
}

/* Takes over which device sends, and its hardware address. */
static void receive_follow_active(struct leat_port *port)
{
    unsigned active = atomic_load(&port->host->active);
    uint64_t mac = atomic_load(&port->lanes[active].device->mac);
    if (active != port->active) {
        port_send_drop_all(port);
        for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++)
            port->bundles[i].flushes = UINT64_MAX; /* they were places in the other lane */
        port->counters.failovers++;
    }
    if (active != port->active || memcmp(&mac, port->net.mac, sizeof(port->net.mac)) != 0)
        leat_net_change_mac(&port->net, (const uint8_t *)&mac);
    port->active = active;
}

static void receive_note_links(struct leat_port *port)
{
    for (unsigned i = 0; i < port->device_count; i++) {
        struct port_lane *lane = &port->lanes[i];
        bool up = atomic_load_explicit(&lane->device->up, memory_order_acquire);
        if (up == lane->was_up)
            continue;
        lane->was_up = up;
        if (port->host->has_backup)
            port->look_ns = 0; /* fail over in this pass */
        port_bell_follow_link(port, lane);
        if (up)
            port->counters.link_up++;
        else
            port->counters.link_down++;
    }
}

/* What need not be done in each pass: ARP requests that are due, the devices' own drops. */
static void receive_look(struct leat_port *port, uint64_t now_ns)
{
    uint8_t request[LEAT_NET_ARP_BYTES];
    uint64_t no_buffer = 0, missed = 0, resets = 0;
    port->look_ns = now_ns + PORT_LOOK_NS;
    for (unsigned i = 0; i < port->device_count; i++) {
        struct port_device *device = port->lanes[i].device;
        if (port->config.kind == LEAT_PORT_PCI && port->via == port->worker)
            port_reset_if_stalled(&port->lanes[i]);
        /* pairs with port_reset_step, which stops the device before it raises the round */
        atomic_store(&device->reset.seen[port->worker], atomic_load(&device->reset.round));
        resets += atomic_load_explicit(&device->reset.count, memory_order_relaxed);
        no_buffer += atomic_load_explicit(&device->rx_no_buffer, memory_order_relaxed);
        missed += atomic_load_explicit(&device->rx_missed, memory_order_relaxed);
    }
    if (port->rx_pool != NULL && rte_mempool_avail_count(port->rx_pool) < LEAT_PORT_BURST_MAX)
        port->counters.rx_pool_empty++; /* not every driver counts what it cannot receive */
    if (port->worker == 0) {
        port->counters.rx_no_buffer = no_buffer;
        port->counters.rx_missed = missed;
        port->counters.device_resets = resets;
        port->counters.dma_maps = atomic_load(&port->host->dma.maps);
        port->counters.dma_unmaps = atomic_load(&port->host->dma.unmaps);
        port->counters.dma_refusals = atomic_load(&port->host->dma.refusals);
    }
    if (!port_is_memif(port))
        receive_follow_active(port);
    if (port->config.kind == LEAT_PORT_PCI)
        port_silence_look(port);
    while (leat_net_arp_due(&port->net, now_ns, request)) {
        port_send_frame(port, &port->lanes[port->active], request, sizeof(request));
        port->counters.tx_arp++;
    }
}

static unsigned receive_lanes(struct leat_port *port, struct leat_packet *packets, unsigned max)
{
    unsigned taken = 0, count = port->device_count;
    if (count == 0)
        return 0;
    if (port_is_memif(port) && !port_memif_enter(port)) {
        port->may_hold_more = true;
        return 0;
    }
    if (++port->first_device >= count) /* a busy link must not starve the others */
        port->first_device = 0;
    for (unsigned i = 0; i < count && taken < max; i++) {
        unsigned at = port->first_device + i;
        struct port_lane *lane = &port->lanes[at < count ? at : at - count];
        if (atomic_load_explicit(&lane->device->running, memory_order_acquire))
            taken += receive_lane(port, lane, packets + taken, max - taken);
        if (taken == 1 && !port->config.sleeps && i + 1 < count) {
            port->may_hold_more = true; /* a lone datagram does not wait for the other links */
            break;
        }
    }
    if (port_is_memif(port))
        port_memif_leave(port);
    return taken;
}

unsigned leat_port_receive(struct leat_port *port, uint64_t now_ns, struct leat_packet *packets,
                           unsigned max)
{
    LEAT_ASSERT(max <= LEAT_PORT_BURST_MAX);
    if (port->udp)
        return udp_receive(port->udp, now_ns, packets, max);
    unsigned taken = 0;
    port->net.now_ns = now_ns;
    receive_note_links(port);
    if (now_ns >= port->look_ns)
        receive_look(port, now_ns);
    if (port->worker_count > 1) /* half at most, or busy rings would starve the devices */
        taken = port_handover_take(port, packets, (max + 1) / 2);
    port->may_hold_more = taken > 0;
    taken += receive_lanes(port, packets + taken, max - taken);
    return taken;
}

void leat_port_release(struct leat_port *port, const struct leat_packet *packets, unsigned count)
{
    if (port->udp) {
        udp_release(port->udp, count);
        return;
    }
    for (unsigned i = 0; i < count; i++)
        rte_pktmbuf_free(packets[i].cookie);
}

/* The count is the pool's, because a packet that was handed over is from another worker's pool. */
static bool receive_retain(const struct port_host *host, struct rte_mbuf *mbuf)
{
    struct port_pool *pool = rte_mempool_get_priv(mbuf->pool);
    if (atomic_fetch_add_explicit(&pool->retained, 1, memory_order_relaxed) >= host->retained_max) {
        atomic_fetch_sub_explicit(&pool->retained, 1, memory_order_relaxed);
        return false;
    }
    rte_mbuf_refcnt_update(mbuf, 1);
    return true;
}

bool leat_port_retain(struct leat_port *port, const struct leat_packet *packet, uint32_t used_bytes)
{
    if (!port->udp && receive_retain(port->host, packet->cookie))
        return true;
    port->counters.rx_moved_bytes += used_bytes;
    return false;
}

void leat_port_release_retained(struct leat_port *port, void *const *cookies, unsigned count)
{
    LEAT_ASSERT(!port->udp);
    for (unsigned i = 0; i < count; i++) {
        struct rte_mbuf *mbuf = cookies[i];
        struct port_pool *pool = rte_mempool_get_priv(mbuf->pool);
        rte_pktmbuf_free(mbuf);
        atomic_fetch_sub_explicit(&pool->retained, 1, memory_order_relaxed);
    }
}

bool leat_port_peer_is_up(const struct leat_port *port, unsigned peer)
{
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX);
    if (port->udp)
        return udp_peer_is_up(port->udp, peer);
    if (!leat_net_peer_is_known(&port->net, peer))
        return false;
    const struct port_device *device =
        port->lanes[port_is_memif(port) ? peer : port->active].device;
    return atomic_load_explicit(&device->up, memory_order_acquire);
}

const struct leat_port_counters *leat_port_counters(const struct leat_port *port)
{
    return &port->counters;
}
