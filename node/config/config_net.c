/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the keys that describe a DPDK port's link: gateway, VLAN, backup and driver arguments.
 * Tests: tests/client/test_config.c.
 */
#include <net/if.h>
#include <string.h>
#include <strings.h>

#include "config_private.h"

#define KIND(name)    (1u << LEAT_NET_##name)
#define KINDS_ON_WIRE (KIND(AF_PACKET) | KIND(AF_XDP) | KIND(PCI))

static int check_kinds(struct config_reader *reader)
{
    static const struct {
        const char *name;
        unsigned kinds;
        const char *expected;
    } keys[] = {
        {"gateway", KINDS_ON_WIRE, "af_packet, af_xdp or pci"},
        {"netmask", KINDS_ON_WIRE, "af_packet, af_xdp or pci"},
        {"vlan", KINDS_ON_WIRE, "af_packet, af_xdp or pci"},
        {"arguments", KINDS_ON_WIRE, "af_packet, af_xdp or pci"},
        {"backup", KIND(AF_PACKET) | KIND(PCI), "af_packet or pci"},
        {"zero_copy", KIND(PCI), "pci"},
    };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        size_t line = config_line(reader, "net", keys[i].name, 0);
        if (line != 0 && (keys[i].kinds & 1u << reader->config->net) == 0)
            return config_fail(
                reader, line, "net.%s is set with kind %s, expected kind %s: remove it",
                keys[i].name, leat_config_net_name(reader->config->net), keys[i].expected);
    }
    return LEAT_OK;
}

static int check_gateway(struct config_reader *reader, const struct leat_config_node *own)
{
    const struct leat_config *config = reader->config;
    size_t line = config_line(reader, "net", "gateway", config_line(reader, "net", "netmask", 0));
    if (line == 0)
        return LEAT_OK;
    if (config->gateway == 0 || config->netmask == 0)
        return config_fail(reader, line, "no net.%s, expected net.gateway and net.netmask together",
                           config->gateway == 0 ? "gateway" : "netmask");
    if (config->gateway == own->ipv4)
        return config_fail(reader, line, "net.gateway is this node's ip, expected the router's");
    if (((config->gateway ^ own->ipv4) & config->netmask) != 0)
        return config_fail(reader, line,
                           "net.gateway is outside this node's subnet, expected an address that "
                           "matches the node's ip under net.netmask");
    return LEAT_OK;
}

static int check_backup(struct config_reader *reader, const struct leat_config_node *own)
{
    static const uint8_t no_mac[6];
    const struct leat_config *config = reader->config;
    size_t line = config_line(reader, "net", "backup", 0);
    bool pci = config->net == LEAT_NET_PCI;
    if (line == 0)
        return LEAT_OK;
    if (pci ? !config_is_pci_address(config->backup) : strlen(config->backup) >= IFNAMSIZ)
        return config_fail(reader, line, "net.backup is '%.40s', expected %s", config->backup,
                           pci ? "a card's address like 0000:3b:00.1"
                               : "a name of at most 15 bytes");
    if ((pci ? strcasecmp : strcmp)(config->backup, config->interface) == 0)
        return config_fail(reader, line, "net.backup is net.interface, expected another interface");
    if (memcmp(own->mac, no_mac, sizeof(no_mac)) != 0)
        return config_fail(reader, line,
                           "net.backup is set and this node has a mac in nodes, expected none: a "
                           "failover changes it");
    return LEAT_OK;
}

static int check_arguments(struct config_reader *reader)
{
    const char *text = reader->config->arguments;
    size_t line = config_line(reader, "net", "arguments", 0);
    if (line == 0 || (strchr(text, '=') && !strchr(text, ' ') && !strchr(",=", text[0])))
        return LEAT_OK;
    return config_fail(
        reader, line,
        "net.arguments is '%.40s', expected KEY=VALUE pairs, separated by commas without spaces",
        text);
}

int config_check_link(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    const struct leat_config_node *own =
        &config->nodes[leat_config_node_index(config, config->node_id)];
    int rc = check_kinds(reader);
    if (rc == LEAT_OK)
        rc = check_gateway(reader, own);
    if (rc == LEAT_OK)
        rc = check_backup(reader, own);
    return rc == LEAT_OK ? check_arguments(reader) : rc;
}
