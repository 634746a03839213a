/* SPDX-License-Identifier: Apache-2.0
 *
 * What the kernel reports about the path to a peer. A peer's socket never fragments, so the kernel
 * refuses a datagram above the route's MTU and queues an error with that MTU. The same queue gets
 * ICMP errors. The kernel gives those to any socket of the port, whichever peer they concern, and
 * fails that socket's next send. See udp.h.
 */
#include <errno.h>
#include <time.h>

#include <linux/errqueue.h>

#include "udp.h"

#define PATH_KEEP_NS    600000000000u /* as long as the kernel keeps a learned MTU */
#define PATH_MTU_MIN    576u          /* every message fits it */
#define PATH_ERRORS_MAX 64u           /* that one call takes */

static void path_note_mtu(struct udp_port *port, struct udp_peer *peer, uint32_t mtu_bytes)
{
    if (mtu_bytes < PATH_MTU_MIN) { /* a forged ICMP error may say so */
        const int fragments = IP_PMTUDISC_WANT;
        (void)setsockopt(peer->fd, SOL_IP, IP_MTU_DISCOVER, &fragments, sizeof(fragments));
        mtu_bytes = PATH_MTU_MIN;
    }
    peer->path_bytes = mtu_bytes - UDP_HEADERS_BYTES;
    peer->path_until_ns = port->now_ns + PATH_KEEP_NS;
}

bool udp_path_take_errors(struct udp_port *port, struct udp_peer *peer)
{
    bool is_stray = false;
    for (unsigned taken = 0; taken < PATH_ERRORS_MAX; taken++) {
        struct sock_extended_err error;
        _Alignas(struct cmsghdr) char space[CMSG_SPACE(sizeof(error) + sizeof(struct sockaddr_in))];
        struct msghdr message = {.msg_control = space, .msg_controllen = sizeof(space)};
        if (recvmsg(peer->fd, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0)
            return is_stray;
        const struct cmsghdr *control = CMSG_FIRSTHDR(&message);
        if (!control || control->cmsg_level != SOL_IP || control->cmsg_type != IP_RECVERR)
            continue;
        memcpy(&error, CMSG_DATA(control), sizeof(error));
        is_stray |= error.ee_origin == SO_EE_ORIGIN_ICMP;
        if (error.ee_origin == SO_EE_ORIGIN_LOCAL && error.ee_errno == EMSGSIZE)
            path_note_mtu(port, peer, error.ee_info);
    }
    return false; /* a flood of errors must not keep the worker here */
}
