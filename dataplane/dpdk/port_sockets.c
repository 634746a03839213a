/* SPDX-License-Identifier: Apache-2.0
 *
 * The kernel sockets of DPDK's af_packet and af_xdp drivers, on which a sleeping worker waits. DPDK
 * has no call that returns them, so they are looked for among the process's descriptors: sockets of
 * the driver's family that were not there before the device was opened. If there is not exactly one
 * for each receive queue, none is used, and the worker polls.
 *
 * Opening thread. Tests: tests/system/network/test_udp.py.
 */
#include "port_dpdk.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/socket.h>

static bool sockets_have(const struct port_sockets *sockets, int fd)
{
    for (unsigned i = 0; i < sockets->count; i++) {
        if (sockets->fds[i] == fd)
            return true;
    }
    return false;
}

void port_sockets_list(enum leat_port_kind kind, const struct port_sockets *except,
                       struct port_sockets *ret_sockets)
{
    int wanted = kind == LEAT_PORT_AF_XDP ? AF_XDP : AF_PACKET;
    ret_sockets->count = 0;
    if (kind != LEAT_PORT_AF_PACKET && kind != LEAT_PORT_AF_XDP)
        return;
    DIR *directory = opendir("/proc/self/fd");
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        int fd = (int)strtol(entry->d_name, NULL, 10), family = 0;
        socklen_t bytes = sizeof(family);
        if (entry->d_name[0] != '.' && ret_sockets->count < PORT_SOCKETS_MAX &&
            getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &bytes) == 0 && family == wanted &&
            !(except && sockets_have(except, fd)))
            ret_sockets->fds[ret_sockets->count++] = fd;
    }
    closedir(directory);
}

void port_sockets_clear_errors(const struct port_sockets *sockets)
{
    for (unsigned i = 0; i < sockets->count; i++) {
        int error;
        socklen_t bytes = sizeof(error);
        (void)getsockopt(sockets->fds[i], SOL_SOCKET, SO_ERROR, &error, &bytes);
    }
}
