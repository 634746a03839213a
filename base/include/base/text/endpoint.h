/* SPDX-License-Identifier: Apache-2.0
 *
 * The one parser of HOST:PORT. It is inline, because libleat-service links nothing of base/. Any
 * thread. Tests: tests/unit/test_parse.c.
 */
#ifndef LEAT_BASE_ENDPOINT_H
#define LEAT_BASE_ENDPOINT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

struct leat_endpoint {
    char host[256]; /* without brackets; may be empty */
    uint16_t port;  /* may be 0 */
    bool has_port;
};

/* HOST or [HOST], and optionally :PORT. Only brackets let a host have colons, because ::1:80 is
 * both an address with a port and one without. */
static inline bool leat_split_endpoint(const char *text, struct leat_endpoint *ret_endpoint)
{
    const bool has_brackets = text[0] == '[';
    const char *host = text + has_brackets;
    const size_t length = strcspn(host, has_brackets ? "[],/ \t\r\n" : "[],/ \t\r\n:");
    if (length >= sizeof(ret_endpoint->host) ||
        (has_brackets && (length == 0 || host[length] != ']')))
        return false;
    const char *rest = host + length + has_brackets;
    const size_t digits = rest[0] == ':' ? strspn(rest + 1, "0123456789") : 0;
    const unsigned long port = digits > 0 ? strtoul(rest + 1, NULL, 10) : 0;
    if (rest[digits > 0 ? 1 + digits : 0] != 0 || port > UINT16_MAX)
        return false;
    *ret_endpoint = (struct leat_endpoint){.port = (uint16_t)port, .has_port = digits > 0};
    memcpy(ret_endpoint->host, host, length);
    return true;
}

/* An address to connect to: it has a host, and a port above 0. `default_port` 0: the text must name
 * one. */
static inline bool leat_parse_server(const char *text, uint16_t default_port,
                                     struct leat_endpoint *ret_endpoint)
{
    struct leat_endpoint given;
    if (!leat_split_endpoint(text, &given))
        return false;
    given.port = given.has_port ? given.port : default_port;
    if (!given.host[0] || given.port == 0)
        return false;
    *ret_endpoint = given;
    return true;
}

#endif
