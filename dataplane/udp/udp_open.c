/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens and closes a worker's kernel UDP port. See udp.h. Opening thread; udp_open_sender() also on
 * the worker.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <netdb.h>
#include <netinet/udp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "leat/error.h"
#include "udp.h"

#define OPEN_BUFFER_BYTES  (8u << 20)
#define OPEN_NAMES_WAIT_MS 500u
#define OPEN_HOSTNAME_IPV4 0x7f000101u /* 127.0.1.1: Debian's /etc/hosts entry for the own name */

static bool socket_set(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof(value)) == 0;
}

/* The kernel doubles the size for its own bookkeeping, and limits it for the unprivileged. */
static int socket_make(const struct udp_port *port)
{
    uint32_t bytes = port->asked_buffer_bytes ? port->asked_buffer_bytes : OPEN_BUFFER_BYTES;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    if (!socket_set(fd, SOL_SOCKET, SO_RCVBUFFORCE, (int)(bytes / 2)))
        socket_set(fd, SOL_SOCKET, SO_RCVBUF, (int)(bytes / 2));
    socket_set(fd, SOL_SOCKET, SO_SNDBUF, (int)(bytes / 2));
    socket_set(fd, SOL_SOCKET, SO_NO_CHECK, 1);
    return fd;
}

static bool peer_shares_name(const struct leat_port_config *config)
{
    for (unsigned i = 0; i < config->peer_count; i++) {
        if (config->peers[i].host && strcmp(config->peers[i].host, config->host) == 0)
            return true;
    }
    return false;
}

static bool is_loopback(uint32_t ipv4)
{
    return ipv4 >> 24 == IN_LOOPBACKNET;
}

static bool has_remote_peer(const struct leat_port_config *config)
{
    for (unsigned i = 0; i < config->peer_count; i++) {
        uint32_t ipv4 = config->peers[i].ipv4;
        if (config->peers[i].host && udp_name_resolve(config->peers[i].host, &ipv4) != 0)
            continue;
        if (ipv4 != 0 && !is_loopback(ipv4))
            return true;
    }
    return false;
}

static int open_address(const struct leat_port_config *config, struct sockaddr_in *ret_address,
                        char *error, unsigned error_bytes)
{
    uint32_t ipv4 = config->ipv4;
    int rc = config->host ? udp_name_resolve(config->host, &ipv4) : 0;
    if (rc != 0) {
        snprintf(error, error_bytes,
                 "nodes: this node's host '%s' does not resolve to an IPv4 address (%s): correct "
                 "the name, or give ip instead",
                 config->host, gai_strerror(rc));
        return LEAT_ESYSTEM;
    }
    if (config->host && is_loopback(ipv4) && !peer_shares_name(config) &&
        (ipv4 == OPEN_HOSTNAME_IPV4 || has_remote_peer(config)))
        ipv4 = INADDR_ANY; /* other hosts know this one by another address */
    *ret_address = (struct sockaddr_in){.sin_family = AF_INET,
                                        .sin_port = htons(config->udp_port_base + config->worker),
                                        .sin_addr.s_addr = htonl(ipv4)};
    return LEAT_OK;
}

static int open_fail_bind(const struct sockaddr_in *address, char *error, unsigned error_bytes)
{
    char text[INET_ADDRSTRLEN];
    int reason = errno;
    inet_ntop(AF_INET, &address->sin_addr, text, sizeof(text));
    snprintf(error, error_bytes, "cannot bind UDP %s:%u: %s%s", text, ntohs(address->sin_port),
             strerror(reason),
             reason == EADDRINUSE ? ": stop what uses it, or change this node's port in nodes"
             : reason == EADDRNOTAVAIL
                 ? ": this node's ip or host in nodes must be an address of this host"
                 : "");
    return reason == EADDRINUSE ? LEAT_EINUSE : LEAT_ESYSTEM;
}

/* Joins the receiving socket's port. The program gives every datagram to the group's first socket,
 * which is the receiving one. The kernel's lookup for GRO skips that program, and may find any
 * socket of the group. Without IP_RECVERR, a full device queue would drop datagrams silently. */
int udp_open_sender(const struct udp_port *port)
{
    struct sock_filter first = BPF_STMT(BPF_RET | BPF_K, 0);
    const struct sock_fprog program = {.len = 1, .filter = &first};
    int fd = port->shares ? socket_make(port) : -1;
    if (fd < 0)
        return port->fd;
    socket_set(fd, SOL_UDP, UDP_GRO, port->gro);
    socket_set(fd, SOL_IP, IP_RECVERR, 1);
    socket_set(fd, SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO);
    if (socket_set(fd, SOL_SOCKET, SO_REUSEPORT, 1) &&
        bind(fd, (const struct sockaddr *)&port->address, sizeof(port->address)) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof(program)) == 0)
        return fd;
    close(fd);
    return port->fd;
}

static int open_sockets(struct udp_port *port, const struct leat_port_config *config, char *error,
                        unsigned error_bytes)
{
    struct sockaddr_in address;
    socklen_t bytes = sizeof(port->buffer_bytes);
    int rc = open_address(config, &address, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    port->address = address;
    port->fd = socket_make(port);
    /* Without SO_REUSEPORT so far: a port that is in use must fail. */
    if (port->fd < 0 || bind(port->fd, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        getsockopt(port->fd, SOL_SOCKET, SO_RCVBUF, &port->buffer_bytes, &bytes) != 0)
        return open_fail_bind(&address, error, error_bytes);
    socket_set(port->fd, SOL_SOCKET, SO_RXQ_OVFL, 1);
    port->gro = socket_set(port->fd, SOL_UDP, UDP_GRO, 1);
    port->gso = socket_set(port->fd, SOL_UDP, UDP_SEGMENT, 0);
    port->shares = socket_set(port->fd, SOL_SOCKET, SO_REUSEPORT, 1);
    port->gso &= port->shares;
    return LEAT_OK;
}

static bool open_memory(struct udp_port *port)
{
    port->slot_bytes = (port->datagram_bytes_max + 63u) & ~63u;
    size_t receive_bytes = (size_t)UDP_RECEIVE_MAX * UDP_RECEIVE_BYTES;
    size_t queue_bytes = port->slot_bytes * UDP_QUEUE_MAX * LEAT_PORT_PEERS_MAX;
    size_t bytes = receive_bytes + queue_bytes;
    uint8_t *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED)
        return false;
    /* A huge page would make a dozen unused queues resident. */
    (void)madvise(at + receive_bytes, queue_bytes, MADV_NOHUGEPAGE);
    port->memory = port->inbox.buffers = at;
    port->memory_bytes = bytes;
    port->slots = at + receive_bytes;
    return true;
}

/* Waits briefly for the first lookups, so that the start line can name those that failed. */
static void open_names(struct udp_port *port, unsigned wait_ms)
{
    for (uint64_t left = port->sources.used; left != 0;) {
        unsigned index = sources_take_first(&left);
        const struct udp_name *name = port->peers[index].name;
        if (!name)
            continue;
        for (; wait_ms > 0 && !atomic_load(&name->tried); wait_ms--)
            usleep(1000);
        udp_peer_follow_name(port, index);
    }
}

int udp_open(const struct leat_port_config *config, struct leat_port_counters *counters,
             struct udp_port **ret_port, char *error, unsigned error_bytes)
{
    LEAT_ASSERT(config->peer_count <= LEAT_PORT_PEERS_MAX && config->worker < LEAT_WORKERS_MAX);
    LEAT_ASSERT(config->mtu_bytes >= LEAT_PORT_MTU_MIN && config->mtu_bytes <= LEAT_PORT_MTU_MAX);
    struct udp_port *port = calloc(1, sizeof(*port));
    snprintf(error, error_bytes, "opening the UDP port: out of memory or threads");
    if (!port)
        return LEAT_ENOMEM;
    port->fd = -1;
    port->counters = counters;
    port->guard = config->flow_guard;
    port->datagram_bytes_max = config->mtu_bytes - UDP_HEADERS_BYTES;
    port->bundles = config->bundles;
    port->port_base = config->udp_port_base;
    port->asked_buffer_bytes = config->socket_buffer_bytes;
    udp_names_prepare();
    int rc = open_memory(port) ? open_sockets(port, config, error, error_bytes) : LEAT_ENOMEM;
    for (unsigned i = 0; i < config->peer_count && rc == LEAT_OK; i++)
        rc = udp_set_peer(port, i, &config->peers[i]);
    if (rc != LEAT_OK) {
        udp_close(port);
        return rc;
    }
    open_names(port, config->worker == 0 ? OPEN_NAMES_WAIT_MS : 0);
    udp_receive_init(port);
    *ret_port = port;
    return LEAT_OK;
}

void udp_close(struct udp_port *port)
{
    for (uint64_t left = port->sources.used; left != 0;)
        udp_set_peer(port, sources_take_first(&left), NULL);
    if (port->fd >= 0)
        close(port->fd);
    if (port->memory)
        munmap(port->memory, port->memory_bytes);
    free(port);
}

void udp_describe(const struct udp_port *port, char *text, size_t text_bytes)
{
    const char *before = "; not resolved yet: ";
    size_t used = (size_t)snprintf(text, text_bytes,
                                   "kernel UDP, %u bytes, GSO %s, GRO %s, receive buffer %u KiB",
                                   port->datagram_bytes_max, port->gso ? "on" : "off",
                                   port->gro ? "on" : "off", port->buffer_bytes >> 10);
    for (uint64_t left = port->sources.used; left != 0 && used < text_bytes;) {
        unsigned i = sources_take_first(&left);
        if (port->peers[i].ipv4 != 0 || !port->peers[i].name)
            continue;
        used += (size_t)snprintf(text + used, text_bytes - used, "%s%s", before,
                                 port->peers[i].name->text);
        before = ", ";
    }
}
