/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether bytes for an address stay on this host, so that they need no TLS.
 */
#ifndef LEAT_BASE_LOOPBACK_H
#define LEAT_BASE_LOOPBACK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

static inline bool leat_is_loopback(const struct sockaddr_storage *address)
{
    const struct in_addr *ipv4 = &((const struct sockaddr_in *)address)->sin_addr;
    const struct in6_addr *ipv6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
    if (address->ss_family == AF_INET)
        return ntohl(ipv4->s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return address->ss_family == AF_INET6 &&
           (IN6_IS_ADDR_LOOPBACK(ipv6) ||
            (IN6_IS_ADDR_V4MAPPED(ipv6) && ipv6->s6_addr[12] == IN_LOOPBACKNET));
}

#endif
