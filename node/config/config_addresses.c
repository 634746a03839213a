/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes' addresses, host names and UDP ports: each node must be told apart by them, and this
 * node's kind of port must be able to reach them. Tests: tests/client/test_config.c.
 */
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "config_private.h"

bool config_value_host(const char *text, struct leat_config_node *node)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    size_t length = strlen(text);
    if (text[strspn(text, "0123456789.")] == 0) /* the resolver would read 10.0.1 as 10.0.0.1 */
        return config_value_ipv4(text, &node->ipv4);
    if (length >= sizeof(node->host) || strspn(text, allowed) != length)
        return false;
    memcpy(node->host, text, length + 1);
    return true;
}

uint16_t leat_config_node_port(const struct leat_config *config, uint32_t index)
{
    uint16_t own = config->nodes[index].udp_port_base;
    return own != 0 ? own : config->udp_port_base;
}

bool config_same_address(const struct leat_config_node *one, const struct leat_config_node *other)
{
    return one->ipv4 == other->ipv4 && strcasecmp(one->host, other->host) == 0;
}

static uint32_t node_last_port(const struct leat_config *config, uint32_t index)
{
    uint32_t own = config->nodes[index].worker_count;
    return leat_config_node_port(config, index) + (own != 0 ? own : config->worker_count) - 1;
}

static int check_pair(struct config_reader *reader, uint32_t later, uint32_t earlier)
{
    const struct leat_config *config = reader->config;
    uint32_t id = config->nodes[earlier].id;
    if (!config_same_address(&config->nodes[later], &config->nodes[earlier]))
        return LEAT_OK;
    if (leat_config_node_port(config, later) <= node_last_port(config, earlier) &&
        leat_config_node_port(config, earlier) <= node_last_port(config, later))
        return config_fail(reader, reader->node_lines[later],
                           "the %s of node %" PRIu32 " appears twice, expected another address, or "
                           "ports outside %u to %" PRIu32 " (one for each worker)",
                           config->nodes[later].host[0] ? "host" : "ip", id,
                           leat_config_node_port(config, earlier), node_last_port(config, earlier));
    if (config->net != LEAT_NET_UDP &&
        (id == config->node_id || config->nodes[later].id == config->node_id))
        return config_fail(reader, reader->node_lines[later],
                           "this node shares its ip with another, expected an address of its own, "
                           "or net.kind udp");
    return LEAT_OK;
}

int config_check_addresses(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < config->node_count && rc == LEAT_OK; i++) {
        if (config->nodes[i].host[0] && config->net != LEAT_NET_UDP)
            return config_fail(reader, reader->node_lines[i],
                               "host is '%.40s', expected an ip: only net.kind udp resolves names",
                               config->nodes[i].host);
        for (uint32_t j = 0; j < i && rc == LEAT_OK; j++)
            rc = check_pair(reader, i, j);
    }
    return rc;
}
