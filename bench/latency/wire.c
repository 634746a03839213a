/* SPDX-License-Identifier: Apache-2.0
 *
 * The memif links between the nodes. The driver's two burst functions are replaced in DPDK's table,
 * so the product needs no hook. This is the benchmark's only file that sees DPDK's types.
 */
#include <string.h>

#include "latency.h"
#include "port_dpdk.h"

/* One node's end of a link. */
struct link_end {
    const struct port_device *device;
    unsigned node, peer;
    void *rx_queue, *tx_queue;
};

static struct leat_port *ports[NODES_MAX];
static struct link_end ends[NODES_MAX * (NODES_MAX - 1)];
static unsigned end_count, traced_receiver;
static eth_rx_burst_t driver_rx;
static eth_tx_burst_t driver_tx;

static const struct port_device *device_of(unsigned node, unsigned peer)
{
    return ports[node]->lanes[peer < node ? peer : peer - 1].device;
}

void wire_open(unsigned node, struct leat_port *port)
{
    ports[node] = port;
    for (unsigned peer = 0; peer < NODES_MAX; peer++) {
        if (peer != node)
            ends[end_count++] =
                (struct link_end){.device = device_of(node, peer), .node = node, .peer = peer};
    }
}

bool wire_is_up(void)
{
    for (unsigned i = 0; i < end_count; i++) {
        if (!ends[i].device->up || !ends[i].device->running)
            return false;
    }
    return true;
}

UNCOUNTED static const struct link_end *end_of(const void *queue)
{
    const struct link_end *end = ends;
    while (end->rx_queue != queue && end->tx_queue != queue)
        end++;
    return end;
}

/* The timed path leads through FOLLOWER, so the other links have no events. */
UNCOUNTED static void note(const struct link_end *end, enum point point)
{
    if (end->node != SECOND_FOLLOWER && end->peer != SECOND_FOLLOWER)
        events_note(end->node, point);
}

UNCOUNTED static uint16_t watched_rx(void *queue, struct rte_mbuf **mbufs, uint16_t most)
{
    size_t begin = tracer_position();
    uint16_t count = driver_rx(queue, mbufs, most);
    if (count == 0)
        return 0;
    note(end_of(queue), POINT_RX_END);
    if (tracer_pass(POINT_RX_BEGIN, begin))
        tracer_pass(POINT_RX_END, tracer_position());
    return count;
}

UNCOUNTED static uint16_t watched_tx(void *queue, struct rte_mbuf **mbufs, uint16_t count)
{
    const struct link_end *end = end_of(queue);
    note(end, POINT_TX_BEGIN);
    if (tracer_pass(POINT_TX_BEGIN, tracer_position()))
        traced_receiver = end->peer;
    uint16_t sent = driver_tx(queue, mbufs, count);
    tracer_pass(POINT_TX_END, tracer_position());
    return sent;
}

void wire_watch(bool on)
{
    for (struct link_end *end = ends; end < ends + end_count; end++) {
        struct rte_eth_fp_ops *operations = &rte_eth_fp_ops[end->device->ethdev];
        if (!driver_rx) {
            driver_rx = operations->rx_pkt_burst;
            driver_tx = operations->tx_pkt_burst;
        }
        end->rx_queue = operations->rxq.data[0];
        end->tx_queue = operations->txq.data[0];
        operations->rx_pkt_burst = on ? watched_rx : driver_rx;
        operations->tx_pkt_burst = on ? watched_tx : driver_tx;
    }
}

unsigned wire_traced_receiver(void)
{
    return traced_receiver;
}

bool wire_look_is_due(unsigned node, uint64_t now_ns)
{
    return ports[node] && now_ns >= ports[node]->look_ns;
}

void wire_send(unsigned from, unsigned to, const void *bytes, uint16_t frame_bytes)
{
    struct rte_mbuf *mbuf = rte_pktmbuf_alloc(ports[from]->tx_pool);
    char *frame = mbuf ? rte_pktmbuf_append(mbuf, frame_bytes) : NULL;
    if (!frame)
        fail("no packet buffer is free");
    memcpy(frame, bytes, frame_bytes);
    if (rte_eth_tx_burst(device_of(from, to)->ethdev, 0, &mbuf, 1) == 0)
        fail("a memif link took no packet");
}

unsigned wire_discard(unsigned at, unsigned from)
{
    struct rte_mbuf *mbufs[LEAT_PORT_BURST_MAX];
    unsigned count = rte_eth_rx_burst(device_of(at, from)->ethdev, 0, mbufs, LEAT_PORT_BURST_MAX);
    for (unsigned i = 0; i < count; i++)
        rte_pktmbuf_free(mbufs[i]);
    return count;
}
