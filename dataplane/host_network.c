/* SPDX-License-Identifier: Apache-2.0
 *
 * Which cards and addresses the host's own network needs. See dataplane/host.h.
 */
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <limits.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "card.h"
#include "dataplane/host.h"

#define ROUTES_BUFFER_BYTES 32768u /* the most that the kernel puts into one part of a dump */

/* ---- routes ---- */

enum route_kind { ROUTE_NONE, ROUTE_DIRECT, ROUTE_GATEWAY };

static bool hops_have(struct rtattr *hops, int interface)
{
    int left = (int)RTA_PAYLOAD(hops);
    for (struct rtnexthop *hop = RTA_DATA(hops); left >= (int)sizeof(*hop) && RTNH_OK(hop, left);
         left -= RTNH_ALIGN(hop->rtnh_len), hop = RTNH_NEXT(hop)) {
        if (hop->rtnh_ifindex == interface)
            return true;
    }
    return false;
}

static enum route_kind route_judge(struct nlmsghdr *message, int interface)
{
    struct rtmsg *route = NLMSG_DATA(message);
    enum route_kind kind = ROUTE_DIRECT;
    bool is_through = false;
    long left = (long)RTM_PAYLOAD(message);
    /* The kernel's own routes only follow from addresses. */
    if (route->rtm_type != RTN_UNICAST || route->rtm_protocol == RTPROT_KERNEL)
        return ROUTE_NONE;
    for (struct rtattr *part = RTM_RTA(route); RTA_OK(part, left); part = RTA_NEXT(part, left)) {
        unsigned type = part->rta_type;
        is_through |= type == RTA_OIF && *(const int *)RTA_DATA(part) == interface;
        is_through |= type == RTA_MULTIPATH && hops_have(part, interface);
        if (type == RTA_GATEWAY || type == RTA_VIA || type == RTA_MULTIPATH)
            kind = ROUTE_GATEWAY;
    }
    return is_through ? kind : ROUTE_NONE;
}

/* The highest kind among the interface's routes, in all tables and address families. */
static enum route_kind routes_of(const char *name)
{
    const struct {
        struct nlmsghdr header;
        struct rtmsg route;
    } request = {.header = {.nlmsg_len = sizeof(request),
                            .nlmsg_type = RTM_GETROUTE,
                            .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP}};
    struct nlmsghdr buffer[ROUTES_BUFFER_BYTES / sizeof(struct nlmsghdr)];
    enum route_kind highest = ROUTE_NONE;
    int interface = (int)if_nametoindex(name);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return ROUTE_NONE;
    bool has_more = send(fd, &request, sizeof(request), 0) > 0;
    for (ssize_t left; has_more && (left = recv(fd, buffer, sizeof(buffer), 0)) > 0;) {
        for (struct nlmsghdr *one = buffer; NLMSG_OK(one, left); one = NLMSG_NEXT(one, left)) {
            has_more = one->nlmsg_type == RTM_NEWROUTE;
            enum route_kind kind = has_more ? route_judge(one, interface) : ROUTE_NONE;
            highest = kind > highest ? kind : highest;
        }
    }
    close(fd);
    return highest;
}

/* ---- addresses ---- */

/* An IPv4 address may have a label, such as eth0:1, in place of its interface's name. */
static const char *address_interface(const struct ifaddrs *one, char name[IF_NAMESIZE])
{
    (void)snprintf(name, IF_NAMESIZE, "%.*s", (int)strcspn(one->ifa_name, ":"), one->ifa_name);
    return name;
}

static const struct ifaddrs *address_first(const struct ifaddrs *all, const char *interface,
                                           int family)
{
    char name[IF_NAMESIZE];
    for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        const struct sockaddr_in6 *address = (const void *)one->ifa_addr;
        if (address != NULL && one->ifa_addr->sa_family == family &&
            !(family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&address->sin6_addr)) &&
            strcmp(address_interface(one, name), interface) == 0)
            return one;
    }
    return NULL;
}

enum leat_host_address leat_host_uses_address(uint32_t ipv4, struct leat_objection *ret_objection)
{
    enum leat_host_address use = LEAT_HOST_ADDRESS_FREE;
    struct ifaddrs *all;
    char name[IF_NAMESIZE];
    if (getifaddrs(&all) != 0)
        return use;
    for (const struct ifaddrs *one = all; one && use != LEAT_HOST_ADDRESS_UPLINK;
         one = one->ifa_next) {
        const struct sockaddr_in *address = (const void *)one->ifa_addr;
        if (!address || address->sin_family != AF_INET || ntohl(address->sin_addr.s_addr) != ipv4)
            continue;
        bool is_uplink = address_first(all, address_interface(one, name), AF_INET) == one &&
                         routes_of(name) == ROUTE_GATEWAY;
        use = is_uplink ? LEAT_HOST_ADDRESS_UPLINK : LEAT_HOST_ADDRESS_HELD;
        *ret_objection = (struct leat_objection){
            .fix = "ip -brief address  # and give the node an ip of its own, or use net.kind udp"};
        (void)snprintf(ret_objection->text, sizeof(ret_objection->text),
                       "the host uses this node's ip on %s, and would lose %s", name,
                       is_uplink ? "its network" : "the traffic to that address");
    }
    freeifaddrs(all);
    return use;
}

/* ---- cards ---- */

/* What shows that the host uses the interface with this directory in sysfs; NULL: nothing. */
static const char *interface_use(const char *directory, const char *name)
{
    char pattern[PATH_MAX];
    struct ifaddrs *all;
    glob_t above = {.gl_pathc = 0};
    (void)snprintf(pattern, sizeof(pattern), "%s/{master,upper_*}", directory);
    bool is_below = glob(pattern, GLOB_BRACE, NULL, &above) == 0;
    globfree(&above);
    if (is_below)
        return "carries a bond, bridge or VLAN";
    if (getifaddrs(&all) != 0)
        return "may have an address (netlink is not available)";
    bool has_address = address_first(all, name, AF_INET) || address_first(all, name, AF_INET6);
    freeifaddrs(all);
    if (has_address)
        return "has an address";
    return routes_of(name) != ROUTE_NONE ? "has a route" : NULL;
}

bool leat_host_uses_card(const char *card, struct leat_objection *ret_objection)
{
    struct card seen;
    glob_t interfaces;
    const char *use = NULL;
    card_look(card, &seen);
    if (seen.access != CARD_ABSENT && !seen.is_network) {
        *ret_objection = (struct leat_objection){
            .fix = "lspci -D -d ::0200  # and name one of these: addresses differ between hosts"};
        (void)snprintf(ret_objection->text, sizeof(ret_objection->text),
                       "%s is no network card, and is bound to %s", card,
                       seen.driver[0] ? seen.driver : "no driver");
        return true;
    }
    /* A card loses its virtual functions when it leaves its kernel driver. An mlx5 stays there. */
    bool will_leave = seen.access == CARD_KERNEL && seen.vendor != CARD_VENDOR_MELLANOX;
    card_list(card, will_leave ? "{.,virtio*,virtfn*}/net/*" : "net/*", &interfaces);
    for (size_t i = 0; i < interfaces.gl_pathc && use == NULL; i++) {
        const char *name = basename(interfaces.gl_pathv[i]);
        use = interface_use(interfaces.gl_pathv[i], name);
        if (use == NULL)
            continue;
        *ret_objection =
            (struct leat_objection){.fix = "lspci -D -d ::0200  # and name another card or a "
                                           "virtual function, or use net.kind udp"};
        (void)snprintf(ret_objection->text, sizeof(ret_objection->text),
                       "the host uses %s as %s, which %s, and would lose that network", card, name,
                       use);
    }
    globfree(&interfaces);
    return use != NULL;
}
