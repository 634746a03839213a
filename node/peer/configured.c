/* SPDX-License-Identifier: Apache-2.0
 *
 * A node as the configuration file lists it. `leat recover` links this without DPDK.
 */
#include <string.h>

#include "peers.h"

void peers_describe(const struct leat_config *config, uint32_t index, struct leat_node_row *ret_row)
{
    const struct leat_config_node *node = &config->nodes[index];
    size_t host_bytes = strlen(node->host);
    *ret_row = (struct leat_node_row){
        .node_id = node->id,
        .state = LEAT_NODE_ACTIVE,
        .worker_count =
            node->id == config->node_id ? (uint16_t)config->worker_count : node->worker_count,
        .address = {.ipv4 = node->ipv4, .port = leat_config_node_port(config, index)},
    };
    memcpy(ret_row->address.mac, node->mac, sizeof(node->mac));
    memcpy(ret_row->rack, node->rack, sizeof(node->rack));
    if (host_bytes < LEAT_HOST_BYTES) /* a longer name works only from the files that have it */
        memcpy(ret_row->address.host, node->host, host_bytes);
}

void peers_port_peer(const struct leat_config *config, uint32_t index,
                     struct leat_port_peer *ret_peer)
{
    const struct leat_config_node *node = &config->nodes[index];
    *ret_peer = (struct leat_port_peer){.node_id = node->id,
                                        .ipv4 = node->ipv4,
                                        .host = node->host[0] ? node->host : NULL,
                                        .udp_port_base = leat_config_node_port(config, index),
                                        .worker_count = node->worker_count};
    memcpy(ret_peer->mac, node->mac, sizeof(node->mac));
}
