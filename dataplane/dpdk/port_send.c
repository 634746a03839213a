/* SPDX-License-Identifier: Apache-2.0
 *
 * The sending side of a port: datagrams become mbufs on their device's queue, a flush hands the
 * queue to the device. What it does not take stays queued, so that a full device holds its senders
 * up (leat_port_is_full) instead of losing what they sent.
 *
 * An mbuf of the TX pool holds all headers. The payload is copied behind them, or chained to it
 * (port_references.c). Threads: the worker. Tests: tests/dataplane/test_memif.c.
 */
#include "port_dpdk.h"

#include <string.h>

#include <rte_ip.h>
#include <rte_udp.h>

#include "base/assert.h"
#include "leat/error.h"

#define SEND_ATTEMPTS_MAX 4u /* of a flush whose device takes nothing more */
#define SEND_PATIENT_MAX  (LEAT_PORT_BURST_MAX - 16u) /* places in a queue for who can wait */

void port_send_init(struct leat_port *port)
{
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        port->bundles[i].flushes = UINT64_MAX;
        port->bundle_max[i] = UINT32_MAX;
    }
}

/* --- flush */

/* From place `first` on. */
static void send_drop(struct port_lane *lane, unsigned first, uint64_t *counter)
{
    for (unsigned i = first; i < lane->queued; i++) {
        *counter += lane->queued_bytes[i] > 0;
        rte_pktmbuf_free(lane->queue[i]);
    }
    lane->queued = first;
    lane->flushes++;
}

/* The first `count` have left the queue; the others move to its front. */
static void send_remove(struct port_lane *lane, unsigned count)
{
    unsigned left = lane->queued - count;
    memmove(lane->queue, lane->queue + count, left * sizeof(lane->queue[0]));
    memmove(lane->queued_bytes, lane->queued_bytes + count, left * sizeof(lane->queued_bytes[0]));
    lane->queued = left;
}

/* The first `count` are the device's now. */
static void send_sent(struct leat_port *port, struct port_lane *lane, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        port->counters.tx_packets += lane->queued_bytes[i] > 0;
        port->counters.tx_bytes += lane->queued_bytes[i];
    }
    send_remove(lane, count);
    lane->taken += count;
}

/* af_packet frees what it took and then, when the interface is down, says that it took nothing:
 * to believe it is to free twice. A reference of ours on each mbuf tells what it really did. */
static unsigned send_burst_guarded(struct leat_port *port, struct port_lane *lane)
{
    unsigned count = lane->queued, taken = 0;
    for (unsigned i = 0; i < count; i++)
        rte_mbuf_refcnt_update(lane->queue[i], 1);
    unsigned sent =
        rte_eth_tx_burst(lane->device->ethdev, port->worker, lane->queue, (uint16_t)count);
    while (taken < count && rte_mbuf_refcnt_read(lane->queue[taken]) == 1)
        taken++;
    for (unsigned i = 0; i < count; i++) {
        if (i < taken)
            rte_pktmbuf_free(lane->queue[i]);
        else
            rte_mbuf_refcnt_update(lane->queue[i], -1);
    }
    for (unsigned i = sent; i < taken; i++) {
        port->counters.tx_drop_full += lane->queued_bytes[i] > 0;
        lane->queued_bytes[i] = 0;
    }
    return taken;
}

static unsigned send_burst(struct leat_port *port, struct port_lane *lane)
{
    if (port->config.kind == LEAT_PORT_AF_PACKET)
        return send_burst_guarded(port, lane);
    return rte_eth_tx_burst(lane->device->ethdev, port->worker, lane->queue,
                            (uint16_t)lane->queued);
}

/* The device has fewer queues than there are workers: another one sends. What its ring does not
 * take stays queued. */
static void send_through_other(struct leat_port *port, struct port_lane *lane)
{
    unsigned count = 0;
    for (; count < lane->queued; count++) {
        struct port_item item = {.mbuf = lane->queue[count],
                                 .device = (uint64_t)(lane - port->lanes),
                                 .length_bytes = lane->queued_bytes[count],
                                 .kind = PORT_ITEM_SEND};
        if (!port_handover_push(port, port->via, &item))
            break;
        port->counters.tx_handed_over += item.length_bytes > 0;
    }
    send_remove(lane, count);
}

/* Within the gate, if there is one. */
static void send_flush_device(struct leat_port *port, struct port_lane *lane)
{
    lane->flushes++;
    if (!atomic_load_explicit(&lane->device->up, memory_order_acquire)) {
        send_drop(lane, 0, &port->counters.tx_drop_no_link);
        return;
    }
    if (port->via != port->worker) {
        send_through_other(port, lane);
        return;
    }
    for (unsigned i = 0; i < SEND_ATTEMPTS_MAX && lane->queued > 0; i++)
        send_sent(port, lane, send_burst(port, lane));
    port_bell_follow_link(port, lane);
    leat_doorbell_ring(&lane->bell);
}

/* False: the control path has the links, and the queue stays as it is. */
static bool send_try_flush(struct leat_port *port, struct port_lane *lane)
{
    if (!port_is_memif(port)) {
        send_flush_device(port, lane);
        return true;
    }
    if (!port_memif_enter(port))
        return false;
    send_flush_device(port, lane);
    port_memif_leave(port);
    return true;
}

static void send_flush_all(struct leat_port *port)
{
    for (unsigned i = 0; i < port->device_count; i++) {
        if (port->lanes[i].queued > 0)
            send_try_flush(port, &port->lanes[i]);
    }
}

void leat_port_flush(struct leat_port *port)
{
    if (port->udp)
        udp_flush(port->udp);
    send_flush_all(port);
    if (port->recalling == 0)
        return;
    port_references_recall(port);
    send_flush_all(port);
}

void port_send_drop_all(struct leat_port *port)
{
    for (unsigned i = 0; i < port->device_count; i++)
        send_drop(&port->lanes[i], 0, &port->counters.tx_drop_no_link);
}

void port_send_drop_peer(struct leat_port *port, unsigned peer)
{
    struct port_lane *lane = port_lane_of(port, peer);
    unsigned kept = 0;
    for (unsigned i = 0; i < lane->queued; i++) {
        if (lane->queued_bytes[i] > 0 &&
            leat_net_headers_are_to(
                &port->net, peer,
                rte_pktmbuf_mtod_offset(lane->queue[i], uint8_t *, port->net.tag_bytes))) {
            port->counters.tx_drop_no_link++;
            rte_pktmbuf_free(lane->queue[i]);
        } else {
            lane->queue[kept] = lane->queue[i];
            lane->queued_bytes[kept++] = lane->queued_bytes[i];
        }
    }
    lane->queued = kept;
    lane->flushes++; /* the places have moved: nothing more is bundled into them */
}

/* --- queue */

/* Who cannot wait has places that nobody else takes. When a full device leaves those taken too, the
 * newer words replace the older ones there, and what waits before them (the log's bytes, from
 * senders who asked first) stays. False: the control path has the links. */
static bool send_make_room(struct leat_port *port, struct port_lane *lane)
{
    if (lane->queued < LEAT_PORT_BURST_MAX)
        return true;
    if (!send_try_flush(port, lane))
        return false;
    if (lane->queued == LEAT_PORT_BURST_MAX)
        send_drop(lane, SEND_PATIENT_MAX,
                  port->via == port->worker ? &port->counters.tx_drop_full
                                            : &port->counters.tx_drop_handover);
    return true;
}

static bool send_is_full(struct leat_port *port, struct port_lane *lane)
{
    return lane->queued >= SEND_PATIENT_MAX &&
           (!send_try_flush(port, lane) || lane->queued >= SEND_PATIENT_MAX);
}

bool leat_port_is_full(struct leat_port *port, unsigned peer)
{
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX);
    if (port->udp)
        return udp_is_full(port->udp, peer);
    if (!sources_have(&port->net.sources, peer))
        return false;
    bool full = send_is_full(port, port_lane_of(port, peer));
    port->counters.tx_full += full;
    return full;
}

static void send_queue(struct port_lane *lane, struct rte_mbuf *mbuf, uint32_t datagram_bytes)
{
    LEAT_DASSERT(lane->queued < LEAT_PORT_BURST_MAX);
    lane->queue[lane->queued] = mbuf;
    lane->queued_bytes[lane->queued++] = datagram_bytes;
}

void port_send_frame(struct leat_port *port, struct port_lane *lane, const uint8_t *frame,
                     uint32_t frame_bytes)
{
    /* answered within the receiving burst: no flush here, a full queue drops it */
    struct rte_mbuf *mbuf =
        lane->queued < LEAT_PORT_BURST_MAX ? rte_pktmbuf_alloc(port->tx_pool) : NULL;
    if (mbuf == NULL)
        return;
    uint8_t *start =
        (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)(port->net.tag_bytes + frame_bytes));
    memcpy(start + port->net.tag_bytes, frame, frame_bytes);
    if (port->net.tag_bytes != 0)
        leat_net_tag(&port->net, start);
    send_queue(lane, mbuf, 0);
}

bool port_send_for_other(struct leat_port *port, const struct port_item *item)
{
    struct port_lane *lane = &port->lanes[item->device];
    if (send_is_full(port, lane))
        return false;
    send_queue(lane, item->mbuf, item->length_bytes);
    return true;
}

static void send_count_copy(struct leat_port *port, uint32_t payload_bytes)
{
    port->counters.tx_gathered += payload_bytes > 0;
    port->counters.tx_gathered_bytes += payload_bytes;
}

/* The device fills in the IP header's checksum, and the UDP checksum from that of the pseudo header
 * that it finds there. Else UDP datagrams carry none: their own CRC is stronger. */
static void send_offload(const struct port_device *device, struct rte_mbuf *mbuf, uint8_t *frame,
                         unsigned tag_bytes)
{
    struct rte_ipv4_hdr *ip = (struct rte_ipv4_hdr *)(frame + LEAT_NET_ETHERNET_BYTES + tag_bytes);
    struct rte_udp_hdr *udp = (struct rte_udp_hdr *)(ip + 1);
    mbuf->l2_len = LEAT_NET_ETHERNET_BYTES + tag_bytes;
    mbuf->l3_len = LEAT_NET_IPV4_BYTES;
    mbuf->ol_flags |= RTE_MBUF_F_TX_IPV4 | RTE_MBUF_F_TX_IP_CKSUM;
    mbuf->packet_type = RTE_PTYPE_L4_NONFRAG; /* ENA's descriptor must repeat the header's DF bit */
    ip->hdr_checksum = 0;
    if (!device->sums_udp)
        return;
    mbuf->ol_flags |= RTE_MBUF_F_TX_UDP_CKSUM;
    udp->dgram_cksum = rte_ipv4_phdr_cksum(ip, mbuf->ol_flags);
}

static int send_refuse(uint64_t *counter)
{
    (*counter)++;
    return LEAT_EAGAIN;
}

static void send_headers(struct leat_port *port, const struct port_device *device, unsigned peer,
                         unsigned worker, uint32_t datagram_bytes, struct rte_mbuf *mbuf)
{
    uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
    leat_net_write_headers(&port->net, peer, worker, datagram_bytes, frame + port->net.tag_bytes);
    if (port->net.tag_bytes != 0)
        leat_net_tag(&port->net, frame);
    if (device->sums_ip)
        send_offload(device, mbuf, frame, port->net.tag_bytes);
}

/* Puts the message into the datagram that was queued last for the same worker. False: it is not of
 * this burst, or full. */
static bool send_bundled(struct leat_port *port, struct port_lane *lane, unsigned peer,
                         unsigned worker, const void *header, uint32_t header_bytes,
                         const void *payload, uint32_t payload_bytes, uint32_t bytes_max)
{
    const struct port_bundle *bundle = &port->bundles[peer];
    if (bundle->flushes != lane->flushes || bundle->worker != worker)
        return false;
    struct rte_mbuf *mbuf = lane->queue[bundle->place];
    uint32_t held = lane->queued_bytes[bundle->place];
    uint32_t begin = (held + LEAT_PORT_BUNDLE_ALIGN - 1) & ~(LEAT_PORT_BUNDLE_ALIGN - 1);
    uint32_t whole = begin + header_bytes + payload_bytes;
    if (mbuf->nb_segs != 1 || whole > bytes_max || whole > port->bundle_max[peer])
        return false;
    char *at = rte_pktmbuf_append(mbuf, (uint16_t)(whole - held));
    if (at == NULL)
        return false;
    memset(at, 0, begin - held);
    memcpy(at + (begin - held), header, header_bytes);
    if (payload_bytes > 0)
        memcpy(at + (begin - held) + header_bytes, payload, payload_bytes);
    send_headers(port, lane->device, peer, worker, whole, mbuf);
    lane->queued_bytes[bundle->place] = whole;
    send_count_copy(port, payload_bytes);
    port->counters.tx_bundled++;
    return true;
}

void leat_port_bundle_limit(struct leat_port *port, unsigned peer, uint32_t bytes_max)
{
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX);
    port->bundle_max[peer] = bytes_max;
    if (port->udp)
        port->udp->peers[peer].bundle_max = bytes_max;
}

static bool send_refers(const struct leat_port *port, uint32_t payload_bytes, uint32_t arena)
{
    return arena != LEAT_PORT_NO_ARENA && payload_bytes >= LEAT_PORT_REFERENCE_BYTES_MIN &&
           port->references != NULL;
}

static uint32_t send_net_bytes(const struct leat_port *port)
{
    return LEAT_NET_HEADERS_BYTES + port->net.tag_bytes;
}

static void *send_datagram_of(const struct leat_port *port, struct rte_mbuf *mbuf)
{
    return rte_pktmbuf_mtod_offset(mbuf, void *, send_net_bytes(port));
}

void *leat_port_draft(struct leat_port *port, uint32_t length_bytes)
{
    if (port->udp)
        return NULL;
    if (port->draft == NULL)
        port->draft = rte_pktmbuf_alloc(port->tx_pool);
    if (port->draft == NULL ||
        send_net_bytes(port) + length_bytes > rte_pktmbuf_tailroom(port->draft))
        return NULL;
    return send_datagram_of(port, port->draft);
}

int leat_port_send(struct leat_port *port, unsigned peer, unsigned worker, const void *header,
                   uint32_t header_bytes, const void *payload, uint32_t payload_bytes,
                   uint32_t arena, uint64_t payload_pos)
{
    uint64_t bytes = (uint64_t)header_bytes + payload_bytes;
    LEAT_ASSERT(peer < LEAT_PORT_PEERS_MAX && worker < LEAT_WORKERS_MAX);
    LEAT_ASSERT(arena < LEAT_PORT_ARENAS_MAX || arena == LEAT_PORT_NO_ARENA);
    if (port->udp)
        return udp_send(port->udp, peer, worker, header, header_bytes, payload, payload_bytes);
    if (!sources_have(&port->net.sources, peer))
        return send_refuse(&port->counters.tx_drop_no_link);
    struct port_lane *lane = port_lane_of(port, peer);
    struct port_device *device = lane->device;
    uint32_t bytes_max = atomic_load_explicit(&device->datagram_bytes_max, memory_order_relaxed);
    if (bytes > bytes_max)
        return send_refuse(&port->counters.tx_drop_size);
    if (!atomic_load_explicit(&device->up, memory_order_acquire))
        return send_refuse(&port->counters.tx_drop_no_link);
    if (!leat_net_peer_is_known(&port->net, peer))
        return send_refuse(&port->counters.tx_drop_no_mac);
    bool refers = send_refers(port, payload_bytes, arena);
    bool is_draft = port->draft != NULL && header == send_datagram_of(port, port->draft);
    if (port->config.bundles && !refers && !is_draft &&
        send_bundled(port, lane, peer, worker, header, header_bytes, payload, payload_bytes,
                     bytes_max))
        return 0;
    if (!send_make_room(port, lane))
        return send_refuse(&port->counters.tx_drop_full);
    struct rte_mbuf *mbuf = is_draft ? port->draft : rte_pktmbuf_alloc(port->tx_pool);
    if (mbuf == NULL)
        return send_refuse(&port->counters.tx_drop_no_buffer);
    send_headers(port, device, peer, worker, (uint32_t)bytes, mbuf);
    if (is_draft)
        port->draft = NULL;
    else
        memcpy(send_datagram_of(port, mbuf), header, header_bytes);
    mbuf->data_len = (uint16_t)(send_net_bytes(port) + header_bytes);
    mbuf->pkt_len = mbuf->data_len;
    if (refers &&
        port_references_chain(port, lane, mbuf, payload, payload_bytes, arena, payload_pos)) {
        port->counters.tx_referenced++;
        port->counters.tx_referenced_bytes += payload_bytes;
    } else if (payload_bytes > 0) {
        memcpy(rte_pktmbuf_append(mbuf, (uint16_t)payload_bytes), payload, payload_bytes);
        send_count_copy(port, payload_bytes);
    }
    port->bundles[peer] = (struct port_bundle){lane->queued, worker, lane->flushes};
    send_queue(lane, mbuf, (uint32_t)bytes);
    return 0;
}
