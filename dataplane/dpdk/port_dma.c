/* SPDX-License-Identifier: Apache-2.0
 *
 * Maps arenas for the cards of a host, at their virtual addresses. A mapping pins its pages.
 *
 *   mapped --leat_port_unmap--> gone
 *   mapped --its port is closed--> left --the cards are stopped--> gone
 *
 * Threads: any but a serving worker's, because these calls block. One lock guards the table.
 * Tests: tests/pci.
 */
#define ALLOW_EXPERIMENTAL_API /* rte_dev_dma_map, in DPDK 22.11 */
#include "port_dpdk.h"

#include <stdio.h>
#include <string.h>

#include <rte_dev.h>
#include <rte_errno.h>
#include <rte_memory.h>

#include "base/assert.h"
#include "card.h"

#define DMA_PAGE_BYTES 4096u
/* Each takes one of DPDK's 128 memory segment lists, of which its own memory needs some. */
#define DMA_REGIONS_MAX 96u

struct dma_region {
    struct port_host *host; /* NULL: free */
    struct leat_port *port; /* NULL: closed, while a card may still read */
    void *bytes;
    uint64_t length_bytes;
    unsigned devices; /* a bit for each one that maps it */
};

static pthread_mutex_t dma_lock = PTHREAD_MUTEX_INITIALIZER;
static struct dma_region dma_regions[DMA_REGIONS_MAX];

const char *port_dma_obstacle(const struct leat_port *port)
{
    if (!port_is_memif(port) && rte_eal_iova_mode() != RTE_IOVA_VA)
        return "the card has no IOMMU";
    if (port->via != port->worker)
        return "the card has fewer send queues than the node has workers";
    for (unsigned i = 0; i < port->device_count; i++) {
        if (!port->lanes[i].device->chains)
            return "the card's driver cannot send a frame from two buffers";
    }
    return NULL;
}

static void dma_undo(struct dma_region *region)
{
    struct port_log_capture capture;
    port_log_capture_begin(&capture);
    /* After a failure the pages stay pinned, and the next mapping at this address replaces them. */
    for (unsigned i = 0; i < region->host->device_count; i++) {
        if ((region->devices >> i & 1) != 0)
            (void)rte_dev_dma_unmap(region->host->devices[i].handle, region->bytes,
                                    (uintptr_t)region->bytes, region->length_bytes);
    }
    (void)rte_extmem_unregister(region->bytes, region->length_bytes);
    port_log_capture_end();
    *region = (struct dma_region){.host = NULL};
}

/* Cards that are bound to vfio-pci share one container, and so one mapping. */
static bool dma_map_devices(struct dma_region *region)
{
    bool is_in_container = false;
    for (unsigned i = 0; i < region->host->device_count; i++) {
        const struct port_device *device = &region->host->devices[i];
        struct card card;
        card_look(device->interface, &card);
        if (card.access == CARD_IOMMU && is_in_container)
            continue;
        if (rte_dev_dma_map(device->handle, region->bytes, (uintptr_t)region->bytes,
                            region->length_bytes) != 0)
            return false;
        is_in_container |= card.access == CARD_IOMMU;
        region->devices |= 1u << i;
    }
    return true;
}

static bool dma_map(const struct dma_region *wanted, char *why, unsigned why_bytes)
{
    struct port_log_capture capture;
    struct dma_region *region = dma_regions;
    while (region < dma_regions + DMA_REGIONS_MAX && region->host != NULL)
        region++;
    if (region == dma_regions + DMA_REGIONS_MAX) {
        snprintf(why, why_bytes, "%u arenas are registered, which is the maximum", DMA_REGIONS_MAX);
        return false;
    }
    if (rte_extmem_register(wanted->bytes, wanted->length_bytes, NULL, 0, DMA_PAGE_BYTES) != 0) {
        snprintf(why, why_bytes, "DPDK takes no more memory: %s", rte_strerror(rte_errno));
        return false;
    }
    *region = *wanted;
    port_log_capture_begin(&capture);
    bool is_mapped = dma_map_devices(region);
    const char *cause = capture.lines[0] != 0 ? capture.lines : rte_strerror(rte_errno);
    port_log_capture_end();
    if (is_mapped)
        return true;
    snprintf(why, why_bytes,
             "the card cannot map it (%.160s): check LimitMEMLOCK, and dma_entry_limit of "
             "vfio_iommu_type1",
             cause);
    dma_undo(region);
    return false;
}

bool leat_port_map(struct leat_port *port, void *bytes, uint64_t length_bytes,
                   char ret_why[LEAT_PORT_WHY_BYTES])
{
    struct port_host *host = port->host;
    ret_why[0] = 0;
    if (port->config.kind != LEAT_PORT_PCI || !port->config.reference_payloads)
        return port->references != NULL; /* memif's driver reads through the CPU */
    /* A card's ring would hold so much of a smaller arena that it were recalled all the time. */
    if (length_bytes < 2ull * BUFFERS_RING * host->mtu_bytes)
        return false;
    const struct dma_region wanted = {host, port, bytes, length_bytes, 0};
    pthread_mutex_lock(&dma_lock);
    if (port->obstacle != NULL)
        snprintf(ret_why, LEAT_PORT_WHY_BYTES, "%s", port->obstacle);
    bool is_mapped = port->obstacle == NULL && dma_map(&wanted, ret_why, LEAT_PORT_WHY_BYTES);
    atomic_fetch_add(is_mapped ? &host->dma.maps : &host->dma.refusals, 1);
    if (strcmp(ret_why, host->dma.last_why) == 0)
        ret_why[0] = 0;
    else if (!is_mapped)
        snprintf(host->dma.last_why, sizeof(host->dma.last_why), "%s", ret_why);
    pthread_mutex_unlock(&dma_lock);
    return is_mapped;
}

void leat_port_unmap(const void *bytes)
{
    pthread_mutex_lock(&dma_lock);
    for (struct dma_region *region = dma_regions; region < dma_regions + DMA_REGIONS_MAX;
         region++) {
        if (region->port == NULL || region->bytes != bytes)
            continue;
        struct port_host *host = region->host;
        dma_undo(region);
        atomic_fetch_add(&host->dma.unmaps, 1);
    }
    pthread_mutex_unlock(&dma_lock);
}

void port_dma_leave(const struct leat_port *port)
{
    pthread_mutex_lock(&dma_lock);
    for (unsigned i = 0; i < DMA_REGIONS_MAX; i++) {
        if (dma_regions[i].port == port)
            dma_regions[i].port = NULL;
    }
    pthread_mutex_unlock(&dma_lock);
}

void port_dma_close(const struct port_host *host)
{
    pthread_mutex_lock(&dma_lock);
    for (unsigned i = 0; i < DMA_REGIONS_MAX; i++) {
        if (dma_regions[i].host == host)
            dma_undo(&dma_regions[i]);
    }
    pthread_mutex_unlock(&dma_lock);
}
