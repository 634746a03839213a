/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes DPDK's vhost and virtio-user ports the cards of a leatd, through the linker's --wrap. The
 * device number of a card's address chooses the port, and `net.arguments` configures it:
 *
 *   ffff:00:01.F  vhost. It keeps each payload until its descriptor is used again, as Intel's
 *                 drivers do. It aborts if the payload has changed by then.
 *   ffff:00:02.F  virtio-user. It maps nothing, because its other end sees only DPDK's memory.
 *   ffff:00:03.F  vhost, which does not admit that it sends a frame from several buffers.
 *   ffff:00:04.F  vhost, whose reset fails. It aborts at any later reset, stop or removal, which
 *                 would use freed memory in the ice driver.
 *
 * A port's `iface` or `path` gets the suffix .F, so that a backup has a socket of its own.
 * No card has a link until the file $VIRTUAL_SWITCH_READY exists.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/crc.h"
#include "port_dpdk.h"

#define CARDS_MAX   2u
#define QUEUES_MAX  4u
#define DESCRIPTORS 1024u
#define NAME_BYTES  32u

enum card_kind { CARD_LAZY = '1', CARD_VIRTIO = '2', CARD_PLAIN = '3', CARD_BRITTLE = '4' };

struct ring {
    unsigned next;
    struct rte_mbuf *held[DESCRIPTORS];
    uint32_t crcs[DESCRIPTORS];
    bool is_watched;
};

static enum card_kind kind; /* of all cards of the process */
static struct ring rings[CARDS_MAX][QUEUES_MAX];
static bool is_broken[CARDS_MAX];

#define WRAPPED(type, name, ...)                                                                   \
    type __real_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

WRAPPED(int, rte_eal_hotplug_add, const char *bus, const char *address, const char *arguments);
WRAPPED(int, rte_eal_hotplug_remove, const char *bus, const char *address);
WRAPPED(int, rte_eth_dev_get_port_by_name, const char *name, uint16_t *ret_port);
WRAPPED(int, rte_eth_dev_info_get, uint16_t port, struct rte_eth_dev_info *ret_info);
WRAPPED(int, rte_eth_dev_start, uint16_t port);
WRAPPED(int, rte_eth_dev_stop, uint16_t port);
WRAPPED(int, rte_eth_dev_reset, uint16_t port);
WRAPPED(int, rte_eth_link_get_nowait, uint16_t port, struct rte_eth_link *ret_link);
WRAPPED(int, rte_dev_dma_map, struct rte_device *device, void *bytes, uint64_t iova, size_t length);

static char function_of(const char *address)
{
    return address[strlen(address) - 1];
}

static const char *name_of(const char *address, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, "%s%c", kind == CARD_VIRTIO ? "net_virtio_user" : "net_vhost",
                   function_of(address));
    return name;
}

/* The socket is the last of the arguments. */
int __wrap_rte_eal_hotplug_add(const char *bus, const char *address, const char *arguments)
{
    char name[NAME_BYTES];
    char own[512];
    (void)bus;
    kind = (enum card_kind)address[strlen("ffff:00:0")];
    (void)snprintf(own, sizeof(own), "%s.%c", arguments, function_of(address));
    return __real_rte_eal_hotplug_add("vdev", name_of(address, name), own);
}

int __wrap_rte_eal_hotplug_remove(const char *bus, const char *address)
{
    char name[NAME_BYTES];
    (void)bus;
    LEAT_ASSERT(!is_broken[function_of(address) - '0']);
    return __real_rte_eal_hotplug_remove("vdev", name_of(address, name));
}

int __wrap_rte_eth_dev_get_port_by_name(const char *name, uint16_t *ret_port)
{
    char own[NAME_BYTES];
    return __real_rte_eth_dev_get_port_by_name(strchr(name, ':') ? name_of(name, own) : name,
                                               ret_port);
}

int __wrap_rte_eth_dev_info_get(uint16_t port, struct rte_eth_dev_info *ret_info)
{
    int rc = __real_rte_eth_dev_info_get(port, ret_info);
    if (kind == CARD_PLAIN)
        ret_info->tx_offload_capa &= ~RTE_ETH_TX_OFFLOAD_MULTI_SEGS;
    return rc;
}

/* vhost has its link before the switch has buffers, and a node resets a card that takes no frame.
 * Only the first card looks for the file, so that its backup never gets a link before it. */
int __wrap_rte_eth_link_get_nowait(uint16_t port, struct rte_eth_link *ret_link)
{
    static bool is_ready;
    const char *path = getenv("VIRTUAL_SWITCH_READY");
    is_ready = is_ready || (port == 0 && path != NULL && access(path, F_OK) == 0);
    int rc = __real_rte_eth_link_get_nowait(port, ret_link);
    if (!is_ready)
        ret_link->link_status = RTE_ETH_LINK_DOWN;
    return rc;
}

int __wrap_rte_dev_dma_map(struct rte_device *device, void *bytes, uint64_t iova, size_t length)
{
    if (kind != CARD_VIRTIO)
        return __real_rte_dev_dma_map(device, bytes, iova, length);
    rte_errno = ENOTSUP;
    return -1;
}

static uint32_t crc_of(const struct rte_mbuf *mbuf)
{
    return leat_crc32c(0, rte_pktmbuf_mtod(mbuf, const void *), mbuf->data_len);
}

static void ring_free(struct ring *ring, unsigned place)
{
    struct rte_mbuf *mbuf = ring->held[place];
    if (mbuf == NULL)
        return;
    LEAT_ASSERT(crc_of(mbuf) == ring->crcs[place]); /* V1 */
    rte_pktmbuf_free_seg(mbuf);
    ring->held[place] = NULL;
}

static uint16_t ring_take(uint16_t port, uint16_t queue, struct rte_mbuf **frames, uint16_t count,
                          void *context)
{
    struct ring *ring = context;
    (void)port, (void)queue;
    for (unsigned i = 0; i < count; i++) {
        for (struct rte_mbuf *mbuf = frames[i]; mbuf != NULL; mbuf = mbuf->next) {
            unsigned place = ring->next++ % DESCRIPTORS;
            ring_free(ring, place);
            if (!RTE_MBUF_HAS_EXTBUF(mbuf))
                continue;
            rte_mbuf_refcnt_update(mbuf, 1);
            ring->held[place] = mbuf;
            ring->crcs[place] = crc_of(mbuf);
        }
    }
    return count;
}

int __wrap_rte_eth_dev_start(uint16_t port)
{
    struct rte_eth_dev_info info;
    int rc = rte_eth_dev_info_get(port, &info);
    LEAT_ASSERT(rc == 0 && port < CARDS_MAX && info.nb_tx_queues <= QUEUES_MAX);
    for (uint16_t queue = 0; kind == CARD_LAZY && queue < info.nb_tx_queues; queue++) {
        struct ring *ring = &rings[port][queue];
        if (!ring->is_watched)
            ring->is_watched = rte_eth_add_tx_callback(port, queue, ring_take, ring) != NULL;
        LEAT_ASSERT(ring->is_watched);
    }
    return __real_rte_eth_dev_start(port);
}

int __wrap_rte_eth_dev_reset(uint16_t port)
{
    LEAT_ASSERT(!is_broken[port]);
    is_broken[port] = kind == CARD_BRITTLE;
    return is_broken[port] ? -ENXIO : __real_rte_eth_dev_reset(port);
}

/* A node that stops has unmapped the arenas of all workers but the first, so nothing is compared.
 */
int __wrap_rte_eth_dev_stop(uint16_t port)
{
    LEAT_ASSERT(!is_broken[port]);
    for (unsigned i = 0; i < QUEUES_MAX * DESCRIPTORS; i++) {
        struct rte_mbuf **held = &rings[port][i / DESCRIPTORS].held[i % DESCRIPTORS];
        if (*held != NULL)
            rte_pktmbuf_free_seg(*held);
        *held = NULL;
    }
    return __real_rte_eth_dev_stop(port);
}
