/* SPDX-License-Identifier: Apache-2.0
 *
 * Translates the node's configuration into its port's. The leat command uses it too, so it calls
 * nothing that needs DPDK. Any thread.
 */
#include "port_config.h"

#include "node/node.h"

#define RETAINED_RECORDS         4u         /* as many as a leader reassembles at one time */
#define RETAINED_ENTRY_BYTES_MIN (1u << 20) /* the default of a new log */

static uint32_t port_config_retained_bytes(const struct leat_config *config)
{
    uint64_t entry_bytes = config->default_log.entry_bytes_max;
    uint64_t bytes =
        RETAINED_RECORDS *
        (entry_bytes > RETAINED_ENTRY_BYTES_MIN ? entry_bytes : RETAINED_ENTRY_BYTES_MIN);
    return (uint32_t)(bytes < config->window_bytes ? bytes : config->window_bytes);
}

void port_config_own(const struct leat_config *config, struct leat_port_config *ret_port)
{
    static const enum leat_port_kind kinds[] = {
        [LEAT_NET_MEMIF] = LEAT_PORT_MEMIF,   [LEAT_NET_AF_PACKET] = LEAT_PORT_AF_PACKET,
        [LEAT_NET_AF_XDP] = LEAT_PORT_AF_XDP, [LEAT_NET_PCI] = LEAT_PORT_PCI,
        [LEAT_NET_UDP] = LEAT_PORT_UDP,
    };
    *ret_port = (struct leat_port_config){
        .kind = kinds[config->net],
        .node_id = config->node_id,
        .netmask = config->netmask,
        .gateway = config->gateway,
        .vlan = config->vlan,
        .udp_port_base = config->udp_port_base,
        .worker_count = (uint16_t)config->worker_count,
        .mtu_bytes = config->mtu_bytes,
        .socket_buffer_bytes = config->socket_buffer_bytes,
        .retained_bytes = port_config_retained_bytes(config),
        .bundles = !leat_config_is_secure(config), /* the sealer bundles (peer/seal.c) */
        .sleeps = config->idle == LEAT_IDLE_BLOCK,
        .reference_payloads =
            config->net == LEAT_NET_PCI && config->zero_copy && !leat_config_is_secure(config),
        .interface = config->interface,
        .backup = config->backup[0] ? config->backup : NULL,
        .arguments = config->arguments[0] ? config->arguments : NULL,
        .memif_dir = config->memif_dir,
    };
}

void port_config_dataplane(const struct leat_config *config,
                           struct leat_dataplane_config *ret_dataplane)
{
    bool pci = config->net == LEAT_NET_PCI;
    struct leat_port_config port;
    port_config_own(config, &port);
    *ret_dataplane = (struct leat_dataplane_config){
        .without_dpdk = config->net == LEAT_NET_UDP,
        .pci = pci,
        .card = pci ? config->interface : NULL,
        .huge_pages = config->huge_pages,
        .memory_mib = leat_port_memory_mib(&port),
        .spare_mib = leat_port_spare_mib(&port),
    };
}

unsigned leat_node_packet_memory_mib(const struct leat_config *config)
{
    struct leat_port_config port;
    port_config_own(config, &port);
    return leat_port_memory_mib(&port);
}
