/* SPDX-License-Identifier: Apache-2.0
 *
 * The receiving side of a kernel UDP port. One recvmmsg fills the inbox with packets. With GRO a
 * packet holds several datagrams of one length, of which the last may be shorter. The worker gets
 * them in place, a burst at a time; the inbox is filled again when it has released them all. See
 * udp.h.
 */
#include <netinet/udp.h>

#include "base/assert.h"
#include "udp.h"

#define RECEIVE_LOOK_NS 100000000u
#define RECEIVE_BUSY_NS 1000000000u

/* What is known of the packet that is being split. */
struct receive_packet {
    uint8_t *bytes;
    uint32_t length_bytes, segment_bytes;
    struct source source;
};

/* Busy senders share three quarters of the buffer. The rest is for acknowledgements and heartbeats,
 * which never wait, and for memory that the kernel gives back late. */
static void receive_share_buffer(struct udp_port *port)
{
    unsigned senders = 0;
    for (uint64_t left = port->sources.used; left != 0;) {
        struct udp_peer *peer = &port->peers[sources_take_first(&left)];
        if (peer->received_bytes >= port->buffer_bytes / 8)
            peer->busy_ns = port->now_ns;
        peer->received_bytes = 0;
        if (peer->busy_ns == 0 || port->now_ns - peer->busy_ns >= RECEIVE_BUSY_NS)
            continue;
        for (unsigned worker = 0; worker < LEAT_WORKERS_MAX; worker++)
            senders += udp_flow_is_known(&peer->flows[worker], port->now_ns);
    }
    port->budget_bytes = port->buffer_bytes / 4 * 3 / (senders > 0 ? senders : 1);
}

static void receive_look(struct udp_port *port)
{
    port->look_ns = port->now_ns + RECEIVE_LOOK_NS;
    for (uint64_t left = port->sources.used; left != 0;) {
        unsigned index = sources_take_first(&left);
        if (port->peers[index].name)
            udp_peer_follow_name(port, index);
    }
    receive_share_buffer(port);
}

/* The kernel changes these lengths in the messages that it fills. */
static void receive_reset(struct udp_inbox *inbox, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        inbox->messages[i].msg_hdr.msg_namelen = sizeof(inbox->sources[i]);
        inbox->messages[i].msg_hdr.msg_controllen = sizeof(inbox->controls[i]);
    }
}

void udp_receive_init(struct udp_port *port)
{
    struct udp_inbox *inbox = &port->inbox;
    for (unsigned i = 0; i < UDP_RECEIVE_MAX; i++) {
        inbox->vectors[i] =
            (struct iovec){inbox->buffers + (size_t)i * UDP_RECEIVE_BYTES, UDP_RECEIVE_BYTES};
        inbox->messages[i].msg_hdr = (struct msghdr){.msg_name = &inbox->sources[i],
                                                     .msg_iov = &inbox->vectors[i],
                                                     .msg_iovlen = 1,
                                                     .msg_control = inbox->controls[i]};
    }
    receive_reset(inbox, UDP_RECEIVE_MAX);
    receive_share_buffer(port);
}

static void receive_fill(struct udp_port *port)
{
    struct udp_inbox *inbox = &port->inbox;
    receive_reset(inbox, inbox->count);
    int count = recvmmsg(port->fd, inbox->messages, UDP_RECEIVE_MAX, MSG_DONTWAIT, NULL);
    inbox->count = count > 0 ? (unsigned)count : 0;
    inbox->next = inbox->offset = 0;
    port->slept = false;
}

/* A node without peers saves the system call in most passes. It reads after each sleep, or a stray
 * datagram would end all further sleeps. */
static bool receive_is_due(const struct udp_port *port, bool looked)
{
    return port->sources.used != 0 || looked || port->slept;
}

static struct receive_packet receive_next_packet(struct udp_port *port)
{
    struct udp_inbox *inbox = &port->inbox;
    struct mmsghdr *message = &inbox->messages[inbox->next];
    struct receive_packet packet = {.bytes = inbox->vectors[inbox->next].iov_base,
                                    .length_bytes = message->msg_len,
                                    .segment_bytes = message->msg_len};
    for (struct cmsghdr *control = CMSG_FIRSTHDR(&message->msg_hdr); control;
         control = CMSG_NXTHDR(&message->msg_hdr, control)) {
        uint32_t value;
        memcpy(&value, CMSG_DATA(control), sizeof(value));
        if (control->cmsg_level == SOL_UDP && control->cmsg_type == UDP_GRO && value > 0)
            packet.segment_bytes = value;
        else if (control->cmsg_level == SOL_SOCKET && control->cmsg_type == SO_RXQ_OVFL)
            port->counters->rx_missed = value;
    }
    packet.source = udp_source(&inbox->sources[inbox->next]);
    return packet;
}

static bool receive_is_flow(const struct udp_port *port, const uint8_t *data, uint32_t length_bytes)
{
    const uint32_t magic = LEAT_SEALED_MAGIC;
    return udp_flow_is_message(data, length_bytes) ||
           (length_bytes == LEAT_SEALED_FLOW_BYTES && port->guard.context &&
            memcmp(data, &magic, sizeof(magic)) == 0);
}

static void receive_flow(struct udp_port *port, const struct receive_packet *packet, unsigned index,
                         void *data, uint32_t length_bytes)
{
    struct udp_peer *peer = &port->peers[index];
    unsigned worker = packet->source.udp_port - peer->port_base;
    LEAT_DASSERT(worker < LEAT_WORKERS_MAX);
    const struct leat_packet came = {
        .data = data, .length_bytes = length_bytes, .peer = (uint16_t)index};
    const void *message =
        port->guard.context ? port->guard.open(port->guard.context, &came, worker) : data;
    if (!message)
        return; /* the guard has counted it */
    struct udp_flow_message echo;
    enum udp_flow_result result =
        udp_flow_take(&peer->flows[worker], message, port->now_ns, port->budget_bytes, &echo);
    if (result == UDP_FLOW_ANSWER)
        (void)udp_send_flow(port, peer, worker, &echo);
    port->counters->rx_drop_udp += result == UDP_FLOW_INVALID;
}

/* True: *ret is a datagram for the worker. */
static bool receive_datagram(struct udp_port *port, const struct receive_packet *packet,
                             uint8_t *data, uint32_t length_bytes, struct leat_packet *ret)
{
    struct udp_inbox *inbox = &port->inbox;
    unsigned peer = sources_find(&port->sources, packet->source, data, length_bytes);
    if (peer == SOURCES_NONE) {
        port->counters->rx_drop_source++;
        return false;
    }
    if (length_bytes == 0 || length_bytes > UDP_DATAGRAM_BYTES_MAX) {
        port->counters->rx_drop_udp++;
        return false;
    }
    if (peer != LEAT_PORT_STRANGER && receive_is_flow(port, data, length_bytes)) {
        receive_flow(port, packet, peer, data, length_bytes);
        return false;
    }
    *ret = (struct leat_packet){.data = data,
                                .length_bytes = length_bytes,
                                .peer = (uint16_t)peer,
                                .cookie = &inbox->sources[inbox->next]};
    if (peer != LEAT_PORT_STRANGER)
        port->peers[peer].received_bytes += length_bytes;
    port->counters->rx_packets++;
    port->counters->rx_bytes += length_bytes;
    return true;
}

unsigned udp_receive(struct udp_port *port, uint64_t now_ns, struct leat_packet *packets,
                     unsigned max)
{
    struct udp_inbox *inbox = &port->inbox;
    unsigned taken = 0;
    port->now_ns = now_ns;
    bool looks = now_ns >= port->look_ns;
    if (looks)
        receive_look(port);
    if (inbox->held == 0 && !udp_has_received(port) && receive_is_due(port, looks))
        receive_fill(port);
    while (taken < max && udp_has_received(port)) {
        struct receive_packet packet = receive_next_packet(port);
        do {
            uint32_t left = packet.length_bytes - inbox->offset;
            uint32_t bytes = left < packet.segment_bytes ? left : packet.segment_bytes;
            taken += receive_datagram(port, &packet, packet.bytes + inbox->offset, bytes,
                                      &packets[taken]);
            inbox->offset += bytes;
        } while (taken < max && inbox->offset < packet.length_bytes);
        if (inbox->offset == packet.length_bytes) {
            inbox->next++;
            inbox->offset = 0;
        }
    }
    inbox->held += taken;
    return taken;
}

void udp_release(struct udp_port *port, unsigned count)
{
    LEAT_ASSERT(count <= port->inbox.held);
    port->inbox.held -= count;
}
