/* SPDX-License-Identifier: Apache-2.0
 *
 * A switch between DPDK's virtual ports, for nodes with virtual_card.c. It forwards IPv4 to the
 * port where it last saw the address, floods ARP, and drops the rest. A frame keeps its queue.
 *
 *   virtual_switch EAL-ARGUMENTS     prints "ready", and runs until it is killed
 *   SIGUSR1   cuts off the IPv4 of port 0, or connects it again
 *   SIGHUP    delivers nothing to port 0 any more, whose other end keeps its link
 *   SIGUSR2   closes port 0, whose other end loses its link
 */
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/assert.h"
#include "port_dpdk.h"

#define QUEUES      2u
#define DESCRIPTORS 1024u
#define BURST       32u
#define BUFFERS     16383u
#define IDLE_US     100u
#define AT_SOURCE   29u /* the last bytes of the IPv4 addresses in a frame */
#define AT_TARGET   33u

static volatile sig_atomic_t is_cut, is_deaf, is_closed;
static uint16_t first_port, port_count;
static uint16_t port_of[UINT8_MAX + 1];
static struct rte_mempool *pool;

static void note_signal(int number)
{
    if (number == SIGUSR1)
        is_cut = !is_cut;
    else if (number == SIGHUP)
        is_deaf = 1;
    else
        is_closed = 1;
}

static void port_start(uint16_t port)
{
    const struct rte_eth_conf conf = {.link_speeds = RTE_ETH_LINK_SPEED_AUTONEG};
    int rc = rte_eth_dev_configure(port, QUEUES, QUEUES, &conf);
    for (uint16_t queue = 0; rc == 0 && queue < QUEUES; queue++) {
        rc = rte_eth_rx_queue_setup(port, queue, DESCRIPTORS, 0, NULL, pool);
        if (rc == 0)
            rc = rte_eth_tx_queue_setup(port, queue, DESCRIPTORS, 0, NULL);
    }
    if (rc == 0)
        rc = rte_eth_dev_start(port);
    LEAT_ASSERT(rc == 0);
}

static void deliver(uint16_t port, uint16_t queue, struct rte_mbuf *frame)
{
    if (frame != NULL && (port < first_port || (port == 0 && is_deaf) ||
                          rte_eth_tx_burst(port, queue, &frame, 1) == 0))
        rte_pktmbuf_free(frame);
}

static void forward(uint16_t from, uint16_t queue, struct rte_mbuf *frame)
{
    const uint8_t *bytes = rte_pktmbuf_mtod(frame, const uint8_t *);
    if (((unsigned)bytes[12] << 8 | bytes[13]) == RTE_ETHER_TYPE_VLAN)
        bytes += LEAT_NET_TAG_BYTES;
    unsigned type = (unsigned)bytes[12] << 8 | bytes[13];
    if (type == RTE_ETHER_TYPE_IPV4 && !(is_cut && (from == 0 || port_of[bytes[AT_TARGET]] == 0))) {
        port_of[bytes[AT_SOURCE]] = from;
        deliver(port_of[bytes[AT_TARGET]], queue, frame);
        return;
    }
    for (uint16_t port = 0; type == RTE_ETHER_TYPE_ARP && port < port_count; port++) {
        if (port != from)
            deliver(port, queue, rte_pktmbuf_copy(frame, pool, 0, UINT32_MAX));
    }
    rte_pktmbuf_free(frame);
}

static unsigned poll_all(void)
{
    struct rte_mbuf *frames[BURST];
    unsigned work = 0;
    for (unsigned i = first_port * QUEUES; i < port_count * QUEUES; i++) {
        uint16_t port = (uint16_t)(i / QUEUES);
        uint16_t queue = i % QUEUES;
        unsigned count = rte_eth_rx_burst(port, queue, frames, BURST);
        for (unsigned j = 0; j < count; j++)
            forward(port, queue, frames[j]);
        work += count;
    }
    return work;
}

int main(int argc, char **argv)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (rte_eal_init(argc, argv) < 0)
        return 1;
    pool = rte_pktmbuf_pool_create("frames", BUFFERS, 0, 0, RTE_MBUF_DEFAULT_BUF_SIZE, 0);
    LEAT_ASSERT(pool != NULL);
    port_count = rte_eth_dev_count_avail();
    for (uint16_t port = 0; port < port_count; port++)
        port_start(port);
    (void)signal(SIGUSR1, note_signal);
    (void)signal(SIGUSR2, note_signal);
    (void)signal(SIGHUP, note_signal);
    (void)puts("ready");
    (void)fflush(stdout);
    for (;;) {
        if (is_closed && first_port == 0) {
            first_port = 1;
            if (rte_eth_dev_stop(0) != 0 || rte_eth_dev_close(0) != 0)
                return 1;
        }
        if (poll_all() == 0)
            usleep(IDLE_US);
    }
}
