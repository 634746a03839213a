/* SPDX-License-Identifier: Apache-2.0 */
#include "interface.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* One question to the kernel about an interface. Returns true when `request` holds the answer. */
static bool interface_ask(const char *interface, unsigned long question, struct ifreq *request)
{
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    snprintf(request->ifr_name, sizeof(request->ifr_name), "%.15s", interface);
    int rc = ioctl(fd, question, request);
    close(fd);
    return rc == 0;
}

unsigned interface_mtu(const char *interface)
{
    struct ifreq request = {.ifr_mtu = 0};
    return interface_ask(interface, SIOCGIFMTU, &request) && request.ifr_mtu > 0
               ? (unsigned)request.ifr_mtu
               : 0;
}

void interface_queues(const char *interface, unsigned *ret_rx, unsigned *ret_combined)
{
    struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
    struct ifreq request = {.ifr_data = (void *)&channels};
    if (!interface_ask(interface, SIOCETHTOOL, &request))
        channels = (struct ethtool_channels){.rx_count = 1};
    /* the driver knows combined channels only, and takes everything else for one */
    *ret_combined =
        channels.max_combined > 0 && channels.combined_count > 0 ? channels.combined_count : 1;
    *ret_rx = channels.rx_count + channels.combined_count;
}

bool interface_is_up(const char *interface)
{
    struct ifreq request = {.ifr_flags = 0};
    return interface_ask(interface, SIOCGIFFLAGS, &request) && (request.ifr_flags & IFF_UP) != 0 &&
           (request.ifr_flags & IFF_RUNNING) != 0;
}
