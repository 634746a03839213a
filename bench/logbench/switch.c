/* SPDX-License-Identifier: Apache-2.0
 *
 * A process between the nodes of a private cluster, which loses, delays and limits their datagrams.
 * With udp it has a socket that stands in for each node. Otherwise it takes the bridge's place.
 * Each node has one queue, for all that it receives. Tests: tests/bench/test_switch.py.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/rng.h"
#include "bench.h"
#include "dataplane/clock.h"

#define NODE_PORT    7400
#define FRAME_BYTES  1536u
#define FRAMES_MAX   16384u /* on their way to one node */
#define QUEUE_BYTES  (128u << 10)
#define SEGMENTS_MAX 42u
#define BURST_MAX    64u

struct frame {
    uint64_t due_ns;
    uint16_t length_bytes, from;
    uint8_t bytes[FRAME_BYTES];
};

struct packet {
    struct sockaddr_in source;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    uint8_t bytes[65536];
};

struct port {
    uint8_t mac[ETH_ALEN];
    uint64_t free_ns;
    uint32_t first, count;
    struct frame frames[FRAMES_MAX];
};

static struct {
    const struct bench_options *options;
    const struct bench_cluster *cluster;
    struct leat_rng rng;
    struct pollfd sockets[BENCH_NODES_MAX];
    struct port ports[BENCH_NODES_MAX];
} self;

static struct sockaddr_in address_of(unsigned host)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons(NODE_PORT),
                                .sin_addr.s_addr = htonl(self.cluster->ipv4 + host)};
}

static int port_open(unsigned index)
{
    const int on = 1, buffer_bytes = 16 << 20;
    bool is_raw = self.cluster->network.exists;
    char name[IF_NAMESIZE];
    (void)snprintf(name, sizeof(name), "port%u", index + 1);
    const struct sockaddr_in address = address_of(BENCH_STAND_IN + index + 1);
    const struct sockaddr_ll link = {.sll_family = AF_PACKET,
                                     .sll_protocol = htons(ETH_P_ALL),
                                     .sll_ifindex = is_raw ? (int)if_nametoindex(name) : 0};
    int fd = is_raw ? socket(AF_PACKET, SOCK_RAW, 0) : socket(AF_INET, SOCK_DGRAM, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof(int)) != 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof(int));
    if (is_raw) {
        (void)setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof(on));
        return bind(fd, (const struct sockaddr *)&link, sizeof(link)) == 0 ? fd : -1;
    }
    (void)setsockopt(fd, SOL_UDP, UDP_GRO, &on, sizeof(on));
    return bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ? fd : -1;
}

static uint64_t wire_ns(uint64_t bytes)
{
    return self.options->bottleneck_mbit > 0 ? bytes * 8000 / self.options->bottleneck_mbit : 0;
}

static void port_queue(unsigned from, unsigned to, const uint8_t *bytes, size_t length_bytes)
{
    struct port *port = &self.ports[to];
    uint64_t now_ns = leat_clock_monotonic_ns();
    uint64_t leaves_ns = (port->free_ns > now_ns ? port->free_ns : now_ns) + wire_ns(length_bytes);
    if (length_bytes > FRAME_BYTES || port->count == FRAMES_MAX ||
        leaves_ns - now_ns > wire_ns(QUEUE_BYTES) ||
        (double)leat_rng_below(&self.rng, 100000000) < self.options->loss_percent * 1e6)
        return;
    if (port->count == 0)
        port->first = 0;
    struct frame *frame = &port->frames[(port->first + port->count++) % FRAMES_MAX];
    port->free_ns = leaves_ns;
    frame->due_ns = leaves_ns + (uint64_t)(self.options->delay_seconds * 1e9);
    frame->from = (uint16_t)from;
    frame->length_bytes = (uint16_t)length_bytes;
    memcpy(frame->bytes, bytes, length_bytes);
}

static void take_frame(unsigned from, const uint8_t *bytes, size_t length_bytes)
{
    memcpy(self.ports[from].mac, bytes + ETH_ALEN, ETH_ALEN);
    for (unsigned to = 0; to < self.cluster->count; to++) {
        if (to != from && ((bytes[0] & 1) || memcmp(bytes, self.ports[to].mac, ETH_ALEN) == 0))
            port_queue(from, to, bytes, length_bytes);
    }
}

/* The datagrams of one packet are lost one by one. */
static void take_packet(unsigned to, const struct msghdr *message, size_t length_bytes)
{
    const struct sockaddr_in *source = message->msg_name;
    const uint8_t *bytes = message->msg_iov->iov_base;
    unsigned from = ntohl(source->sin_addr.s_addr) - self.cluster->ipv4 - 1;
    unsigned segment = (unsigned)length_bytes;
    if (message->msg_controllen > 0)
        memcpy(&segment, (const char *)message->msg_control + CMSG_LEN(0), sizeof(segment));
    for (size_t at = 0; at < length_bytes && from < self.cluster->count; at += segment)
        port_queue(from, to, bytes + at, length_bytes - at < segment ? length_bytes - at : segment);
}

static void port_receive(unsigned index)
{
    static struct packet packets[BURST_MAX];
    struct mmsghdr messages[BURST_MAX];
    struct iovec vectors[BURST_MAX];
    for (unsigned i = 0; i < BURST_MAX; i++) {
        vectors[i] = (struct iovec){packets[i].bytes, sizeof(packets[i].bytes)};
        messages[i].msg_hdr = (struct msghdr){.msg_name = &packets[i].source,
                                              .msg_namelen = sizeof(packets[i].source),
                                              .msg_iov = &vectors[i],
                                              .msg_iovlen = 1,
                                              .msg_control = packets[i].control,
                                              .msg_controllen = sizeof(packets[i].control)};
    }
    int count = recvmmsg(self.sockets[index].fd, messages, BURST_MAX, MSG_DONTWAIT, NULL);
    for (int i = 0; i < count; i++) {
        if (self.cluster->network.exists)
            take_frame(index, packets[i].bytes, messages[i].msg_len);
        else
            take_packet(index, &messages[i].msg_hdr, messages[i].msg_len);
    }
}

static void send_frames(unsigned index, struct iovec *vectors, size_t count)
{
    struct mmsghdr messages[SEGMENTS_MAX];
    for (size_t i = 0; i < count; i++)
        messages[i].msg_hdr = (struct msghdr){.msg_iov = &vectors[i], .msg_iovlen = 1};
    (void)sendmmsg(self.sockets[index].fd, messages, (unsigned)count, 0);
}

/* Sends due frames in one call. With udp, they must have the same sender and length. */
static void port_send(unsigned index, uint64_t now_ns)
{
    struct port *port = &self.ports[index];
    const struct frame *first = &port->frames[port->first];
    struct iovec vectors[SEGMENTS_MAX];
    struct sockaddr_in target = address_of(index + 1);
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(uint16_t))] = {0};
    const struct cmsghdr head = {
        .cmsg_len = CMSG_LEN(sizeof(uint16_t)), .cmsg_level = SOL_UDP, .cmsg_type = UDP_SEGMENT};
    struct msghdr message = {&target, sizeof(target), vectors, 0, control, sizeof(control), 0};
    bool is_raw = self.cluster->network.exists;
    while (port->count > 0 && message.msg_iovlen < SEGMENTS_MAX) {
        struct frame *frame = &port->frames[port->first];
        if (frame->due_ns > now_ns ||
            (!is_raw && (frame->from != first->from || frame->length_bytes != first->length_bytes)))
            break;
        vectors[message.msg_iovlen++] = (struct iovec){frame->bytes, frame->length_bytes};
        port->first = (port->first + 1) % FRAMES_MAX;
        port->count--;
    }
    memcpy(control, &head, sizeof(head));
    memcpy(control + CMSG_LEN(0), &first->length_bytes, sizeof(first->length_bytes));
    if (is_raw)
        send_frames(index, vectors, message.msg_iovlen);
    else
        (void)sendmsg(self.sockets[first->from].fd, &message, 0);
}

static void switch_pass(void)
{
    uint64_t due_ns = leat_clock_monotonic_ns() + BENCH_LOOK_NS;
    for (unsigned i = 0; i < self.cluster->count; i++) {
        if (self.sockets[i].revents)
            port_receive(i);
    }
    uint64_t now_ns = leat_clock_monotonic_ns();
    for (unsigned i = 0; i < self.cluster->count; i++) {
        const struct port *port = &self.ports[i];
        while (port->count > 0 && port->frames[port->first].due_ns <= now_ns)
            port_send(i, now_ns);
        if (port->count > 0 && port->frames[port->first].due_ns < due_ns)
            due_ns = port->frames[port->first].due_ns;
    }
    now_ns = leat_clock_monotonic_ns();
    const struct timespec wait = {.tv_nsec = due_ns > now_ns ? (long)(due_ns - now_ns) : 0};
    (void)ppoll(self.sockets, self.cluster->count, &wait, NULL);
}

pid_t switch_start(const struct bench_options *options, const struct bench_cluster *cluster)
{
    pid_t pid = launch_fork(SIGKILL);
    if (pid != 0)
        return pid;
    self.options = options;
    self.cluster = cluster;
    bool is_open = network_enter(&cluster->network);
    for (unsigned i = 0; i < cluster->count && is_open; i++) {
        self.sockets[i] = (struct pollfd){.fd = port_open(i), .events = POLLIN};
        is_open = self.sockets[i].fd >= 0;
    }
    if (!is_open) {
        dprintf(STDERR_FILENO, "logbench: cannot open the switch: %s\n", strerror(errno));
        _exit(1);
    }
    (void)prctl(PR_SET_TIMERSLACK, 1);
    /* A frame that is due must not wait for a node's time slice. */
    (void)sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
    for (;;)
        switch_pass();
}
