/* SPDX-License-Identifier: Apache-2.0
 *
 * The configuration's scalars: text to number and address. Pure; any thread.
 * Tests: tests/client/test_config.c.
 */
#include <arpa/inet.h>
#include <string.h>

#include "config_private.h"
#include "node/config.h"

bool config_value_unsigned(const char *text, uint64_t *ret_value)
{
    return text[strspn(text, "0123456789")] == 0 &&
           leat_parse_size(text, 1, ret_value) == LEAT_PARSED;
}

bool config_value_signed(const char *text, int64_t *ret_value)
{
    uint64_t magnitude;
    bool negative = *text == '-';
    if (!config_value_unsigned(text + negative, &magnitude) || magnitude > INT64_MAX)
        return false;
    *ret_value = negative ? -(int64_t)magnitude : (int64_t)magnitude;
    return true;
}

bool config_value_ipv4(const char *text, uint32_t *ret_ipv4)
{
    struct in_addr address;
    if (inet_pton(AF_INET, text, &address) != 1)
        return false;
    uint32_t ipv4 = ntohl(address.s_addr);
    if (ipv4 == 0 || ipv4 >> 28 >= 14) /* no host has these: any, multicast, broadcast */
        return false;
    *ret_ipv4 = ipv4;
    return true;
}

bool config_value_netmask(const char *text, uint32_t *ret_netmask)
{
    struct in_addr address;
    uint64_t bits;
    uint32_t netmask = 0;
    if (inet_pton(AF_INET, text, &address) == 1)
        netmask = ntohl(address.s_addr);
    else if (config_value_unsigned(text, &bits) && bits >= 1 && bits <= 32)
        netmask = UINT32_MAX << (32 - bits);
    if (netmask == 0 || (~netmask & (~netmask + 1)) != 0) /* ones, then zeros */
        return false;
    *ret_netmask = netmask;
    return true;
}

bool config_value_rack(const char *text, char ret_rack[LEAT_RACK_BYTES])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_/:";
    size_t length = strlen(text);
    if (length == 0 || length >= LEAT_RACK_BYTES || strspn(text, allowed) != length)
        return false;
    memset(ret_rack, 0, LEAT_RACK_BYTES);
    memcpy(ret_rack, text, length);
    return true;
}

static int value_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -1;
}

bool config_value_mac(const char *text, uint8_t ret_mac[6])
{
    uint8_t mac[6];
    if (strlen(text) != 17)
        return false;
    for (unsigned i = 0; i < 6; i++) {
        int high = value_hex_digit(text[3 * i]);
        int low = value_hex_digit(text[3 * i + 1]);
        if (high < 0 || low < 0 || (i < 5 && text[3 * i + 2] != ':'))
            return false;
        mac[i] = (uint8_t)(high << 4 | low);
    }
    static const uint8_t none[6];
    if (mac[0] & 1 || memcmp(mac, none, sizeof(mac)) == 0) /* a group's, or nobody's */
        return false;
    memcpy(ret_mac, mac, sizeof(mac));
    return true;
}
