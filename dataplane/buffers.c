/* SPDX-License-Identifier: Apache-2.0 */
#include "buffers.h"

#include <stddef.h>

#include "interface.h"

#define BUFFERS_EXTRA_BYTES 448u /* headroom, an mbuf, the pool's own */
#define BUFFERS_PAGE_BYTES  4096u
#define BUFFERS_SPARE_MIB   24u /* the EAL's and the drivers' */
/* What the device's ring holds and what the worker has not given back (16 bursts). */
#define BUFFERS_RX 2047u
/* af_xdp: fill ring 4096, sends copied into the same memory 2048, held by the worker. */
#define BUFFERS_RX_AF_XDP 8191u
/* A queue of 64 per device (448), a card's ring, and what another worker is to send. */
#define BUFFERS_TX (1535u + LEAT_PORT_HANDOVER_MAX)
/* A frame and af_packet's header fit one slot of its ring, 16 slots are whole pages, and a buffer
 * takes what the driver thinks a slot can hold; af_xdp's least is 2 KiB. */
#define BUFFERS_SLOT_SMALL    2048u /* up to an MTU of BUFFERS_MTU_SMALL */
#define BUFFERS_SLOT_LARGE    9216u
#define BUFFERS_MTU_SMALL     1500u
#define BUFFERS_HEADERS_BYTES 256u /* of an IP datagram, more than a sealed piece leaves unused */

unsigned buffers_slot_bytes(unsigned mtu_bytes)
{
    return mtu_bytes <= BUFFERS_MTU_SMALL ? BUFFERS_SLOT_SMALL : BUFFERS_SLOT_LARGE;
}

/* Also what waits in other workers' rings. */
unsigned buffers_rx_count(enum leat_port_kind kind, unsigned worker_count, bool has_backup)
{
    unsigned own = kind == LEAT_PORT_AF_XDP ? BUFFERS_RX_AF_XDP : BUFFERS_RX;
    return own + (has_backup ? BUFFERS_RING : 0) + (worker_count - 1) * LEAT_PORT_HANDOVER_MAX;
}

/* A card that has lost its link keeps the buffers in its ring. */
unsigned buffers_tx_count(bool has_backup)
{
    return BUFFERS_TX + (has_backup ? BUFFERS_RING : 0);
}

unsigned buffers_spare_count(const struct leat_port_config *config)
{
    unsigned count = config->retained_bytes / (config->mtu_bytes - BUFFERS_HEADERS_BYTES);
    return count > BUFFERS_RETAINED ? count - BUFFERS_RETAINED : 0;
}

static unsigned buffers_workers(const struct leat_port_config *config)
{
    return config->worker_count > 0 ? config->worker_count : 1;
}

static uint64_t buffers_rx_pools(const struct leat_port_config *config)
{
    unsigned workers = buffers_workers(config), pools = workers, rx_queues;
    if (config->kind == LEAT_PORT_AF_XDP && config->interface != NULL)
        interface_queues(config->interface, &rx_queues, &pools);
    return pools > workers ? pools : workers;
}

static unsigned buffers_mib(const struct leat_port_config *config, uint64_t buffers)
{
    uint64_t buffer_bytes = buffers_slot_bytes(config->mtu_bytes) + BUFFERS_EXTRA_BYTES;
    if (config->kind == LEAT_PORT_PCI) /* without huge pages none shares a page with another */
        buffer_bytes =
            (buffer_bytes + BUFFERS_PAGE_BYTES - 1) / BUFFERS_PAGE_BYTES * BUFFERS_PAGE_BYTES;
    return (unsigned)(buffers * buffer_bytes >> 20);
}

unsigned leat_port_memory_mib(const struct leat_port_config *config)
{
    unsigned workers = buffers_workers(config);
    bool has_backup = config->backup != NULL;
    uint64_t buffers =
        buffers_rx_pools(config) * buffers_rx_count(config->kind, workers, has_backup) +
        (uint64_t)workers * buffers_tx_count(has_backup);
    return buffers_mib(config, buffers) + BUFFERS_SPARE_MIB;
}

unsigned leat_port_spare_mib(const struct leat_port_config *config)
{
    uint64_t buffers = buffers_rx_pools(config) * buffers_spare_count(config);
    return buffers > 0 ? buffers_mib(config, buffers) + 1 : 0;
}
