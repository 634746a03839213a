/* SPDX-License-Identifier: Apache-2.0
 *
 * The sending side of a kernel UDP port. Messages are copied into their peer's queue. A flush hands
 * a queue to the kernel in one sendmmsg. A series of datagrams of equal length to one worker
 * becomes one packet, which the kernel or the card segments. What a full socket does not take stays
 * queued. See udp.h.
 */
#include <errno.h>
#include <netinet/udp.h>

#include "base/assert.h"
#include "leat/error.h"
#include "udp.h"

#define SEND_GSO_RETRY_NS 10000000000u /* a route or its MTU may change */

struct send_batch {
    unsigned count;
    struct mmsghdr messages[UDP_QUEUE_MAX];
    struct iovec vectors[UDP_QUEUE_MAX];
    struct sockaddr_in targets[UDP_QUEUE_MAX];
    _Alignas(struct cmsghdr) char controls[UDP_QUEUE_MAX][CMSG_SPACE(sizeof(uint16_t))];
};

/* ---- flush ---- */

/* GSO needs UDP checksums, and a DPDK peer on a veth cannot use them. */
static void flush_choose_offloads(const struct udp_port *port, struct udp_peer *peer)
{
    /* a shared socket cannot have checksums for some peers only */
    bool offloads = port->gso && peer->fd != port->fd && port->now_ns >= peer->gso_retry_ns &&
                    udp_flow_is_known(&peer->flows[peer->queue[0].worker], port->now_ns);
    int no_check = !offloads;
    if (offloads != peer->offloads &&
        setsockopt(peer->fd, SOL_SOCKET, SO_NO_CHECK, &no_check, sizeof(no_check)) == 0)
        peer->offloads = offloads;
}

/* How many datagrams from `first` on make one packet. Only the last may be shorter. */
static unsigned flush_series(const struct udp_peer *peer, unsigned first)
{
    const struct udp_datagram *series = &peer->queue[first];
    unsigned count = 1, bytes = series->length_bytes;
    while (peer->offloads && first + count < peer->queued && count < UDP_SEGMENTS_MAX &&
           series[count].worker == series->worker &&
           series[count - 1].length_bytes == series->length_bytes &&
           series[count].length_bytes <= series->length_bytes &&
           bytes + series[count].length_bytes <= UDP_PAYLOAD_MAX)
        bytes += series[count++].length_bytes;
    return count;
}

static void flush_add_packet(struct send_batch *batch, const struct udp_peer *peer, unsigned first,
                             unsigned count)
{
    const struct udp_datagram *series = &peer->queue[first];
    unsigned at = batch->count++;
    struct msghdr *message = &batch->messages[at].msg_hdr;
    for (unsigned i = 0; i < count; i++)
        batch->vectors[first + i] = (struct iovec){series[i].bytes, series[i].length_bytes};
    batch->targets[at] = (struct sockaddr_in){.sin_family = AF_INET,
                                              .sin_port = htons(peer->port_base + series->worker),
                                              .sin_addr.s_addr = htonl(peer->ipv4)};
    *message = (struct msghdr){.msg_name = &batch->targets[at],
                               .msg_namelen = sizeof(batch->targets[at]),
                               .msg_iov = &batch->vectors[first],
                               .msg_iovlen = count};
    if (count == 1)
        return;
    memset(batch->controls[at], 0, sizeof(batch->controls[at]));
    message->msg_control = batch->controls[at];
    message->msg_controllen = sizeof(batch->controls[at]);
    struct cmsghdr *control = (struct cmsghdr *)batch->controls[at];
    control->cmsg_level = SOL_UDP;
    control->cmsg_type = UDP_SEGMENT;
    control->cmsg_len = CMSG_LEN(sizeof(series->length_bytes));
    memcpy(CMSG_DATA(control), &series->length_bytes, sizeof(series->length_bytes));
}

/* Takes `count` datagrams off the queue's front. Slots are swapped, so each keeps one owner. */
static void flush_remove(struct udp_peer *peer, unsigned count, uint64_t *datagrams,
                         uint64_t *bytes)
{
    LEAT_ASSERT(count <= peer->queued);
    for (unsigned i = 0; i < count; i++) {
        *datagrams += !peer->queue[i].is_flow;
        if (bytes && !peer->queue[i].is_flow)
            *bytes += peer->queue[i].length_bytes;
    }
    peer->queued -= count;
    for (unsigned i = 0; i < peer->queued; i++) {
        struct udp_datagram spare = peer->queue[i];
        peer->queue[i] = peer->queue[i + count];
        peer->queue[i + count] = spare;
    }
}

static void flush_note_route(struct udp_port *port, struct udp_peer *peer, bool unreachable)
{
    port->counters->link_down += unreachable && !peer->unreachable;
    port->counters->link_up += !unreachable && peer->unreachable;
    peer->unreachable = unreachable;
}

/* The kernel refused the first packet, of `count` datagrams. False: try again later. */
static bool flush_refused(struct udp_port *port, struct udp_peer *peer, unsigned count, int reason)
{
    struct leat_port_counters *counters = port->counters;
    if (reason == EAGAIN || reason == EINTR)
        return false;
    if (udp_path_take_errors(port, peer))
        return true;
    if (count > 1 && (reason == EIO || reason == EINVAL || reason == EMSGSIZE)) {
        /* The device computes no checksums, or the route's MTU is smaller than a datagram. */
        peer->gso_retry_ns = port->now_ns + SEND_GSO_RETRY_NS;
        flush_choose_offloads(port, peer);
        return !peer->offloads;
    }
    if (reason == EMSGSIZE) {
        flush_remove(peer, count, &counters->tx_drop_size, NULL);
    } else if (reason == ENOBUFS || reason == ENOMEM) {
        flush_remove(peer, count, &counters->tx_drop_no_buffer, NULL);
    } else {
        flush_note_route(port, peer, reason != EPERM); /* a firewall may drop single packets */
        flush_remove(peer, count, &counters->tx_drop_no_link, NULL);
    }
    return true;
}

static void flush_peer(struct udp_port *port, struct udp_peer *peer)
{
    struct send_batch batch;
    flush_choose_offloads(port, peer);
    while (peer->queued > 0) {
        batch.count = 0;
        unsigned first_count = flush_series(peer, 0), taken = 0;
        for (unsigned first = 0, count; first < peer->queued; first += count) {
            count = flush_series(peer, first);
            flush_add_packet(&batch, peer, first, count);
        }
        int sent = sendmmsg(peer->fd, batch.messages, batch.count, MSG_DONTWAIT);
        if (sent <= 0 && !flush_refused(port, peer, first_count, sent < 0 ? errno : EAGAIN))
            return;
        if (sent <= 0)
            continue;
        if ((unsigned)sent < batch.count) /* the call has swallowed an error */
            (void)udp_path_take_errors(port, peer);
        for (unsigned i = 0; i < batch.count && i < (unsigned)sent; i++)
            taken += (unsigned)batch.messages[i].msg_hdr.msg_iovlen;
        flush_note_route(port, peer, false);
        flush_remove(peer, taken, &port->counters->tx_packets, &port->counters->tx_bytes);
    }
}

void udp_flush(struct udp_port *port)
{
    for (uint64_t left = port->unsent; left != 0;) {
        unsigned index = sources_take_first(&left);
        if (port->peers[index].queued > 0)
            flush_peer(port, &port->peers[index]);
        if (port->peers[index].queued == 0)
            port->unsent &= ~(1ull << index);
    }
}

bool udp_has_unsent(const struct udp_port *port)
{
    for (uint64_t left = port->unsent; left != 0;) {
        if (port->peers[sources_take_first(&left)].queued > 0)
            return true;
    }
    return false;
}

/* ---- queue ---- */

/* A new, empty datagram at the queue's end. NULL: the queue and the socket are full. */
static struct udp_datagram *queue_add(struct udp_port *port, struct udp_peer *peer, unsigned worker)
{
    if (peer->queued == UDP_QUEUE_MAX)
        flush_peer(port, peer);
    if (peer->queued == UDP_QUEUE_MAX)
        return NULL;
    struct udp_datagram *datagram = &peer->queue[peer->queued++];
    port->unsent |= 1ull << (peer - port->peers);
    *datagram = (struct udp_datagram){.bytes = datagram->bytes, .worker = (uint8_t)worker};
    return datagram;
}

bool udp_send_flow(struct udp_port *port, struct udp_peer *peer, unsigned worker,
                   const struct udp_flow_message *message)
{
    const struct leat_flow_guard *guard = &port->guard;
    uint8_t sealed[LEAT_SEALED_FLOW_BYTES];
    uint32_t bytes = sizeof(*message);
    if (guard->context)
        bytes =
            guard->seal(guard->context, (unsigned)(peer - port->peers), worker, message, sealed);
    if (bytes == 0)
        return false;
    struct udp_datagram *datagram = queue_add(port, peer, worker);
    if (!datagram)
        return true; /* as if it were lost */
    memcpy(datagram->bytes, guard->context ? (const void *)sealed : message, bytes);
    datagram->length_bytes = (uint16_t)bytes;
    datagram->is_flow = true;
    return true;
}

static void queue_mark_if_due(struct udp_port *port, struct udp_peer *peer, unsigned worker)
{
    if (!udp_flow_mark_is_due(&peer->flows[worker], port->now_ns))
        return;
    struct udp_flow_message mark =
        udp_flow_mark(&peer->flows[worker], port->now_ns, port->budget_bytes);
    /* Without a key it stays due, so that a new session is limited from its first datagram. */
    peer->flows[worker].was_marked = udp_send_flow(port, peer, worker, &mark);
}

bool udp_is_full(struct udp_port *port, unsigned index)
{
    struct udp_peer *peer = &port->peers[index];
    if (!sources_have(&port->sources, index))
        return false;
    if (peer->queued >= UDP_QUEUE_PATIENT)
        flush_peer(port, peer);
    bool full = peer->queued >= UDP_QUEUE_PATIENT;
    for (unsigned worker = 0; worker < peer->worker_end && !full; worker++) {
        full = udp_flow_is_blocked(&peer->flows[worker], port->now_ns);
        if (full)
            queue_mark_if_due(port, peer, worker);
    }
    port->counters->tx_full += full;
    return full;
}

/* The newest datagram, padded for another message, if `bytes` more fit into it. */
static struct udp_datagram *queue_bundle(const struct udp_port *port, struct udp_peer *peer,
                                         unsigned worker, uint32_t bytes)
{
    if (!port->bundles || peer->queued == 0)
        return NULL;
    struct udp_datagram *last = &peer->queue[peer->queued - 1];
    uint32_t begin =
        (last->length_bytes + LEAT_PORT_BUNDLE_ALIGN - 1) & ~(LEAT_PORT_BUNDLE_ALIGN - 1);
    if (last->is_flow || last->worker != worker || begin + bytes > udp_path_bytes(port, peer) ||
        begin + bytes > peer->bundle_max)
        return NULL;
    memset(last->bytes + last->length_bytes, 0, begin - last->length_bytes);
    last->length_bytes = (uint16_t)begin;
    return last;
}

static int send_refuse(uint64_t *counter)
{
    (*counter)++;
    return LEAT_EAGAIN;
}

int udp_send(struct udp_port *port, unsigned index, unsigned worker, const void *header,
             uint32_t header_bytes, const void *payload, uint32_t payload_bytes)
{
    struct udp_peer *peer = &port->peers[index];
    struct leat_port_counters *counters = port->counters;
    if ((uint64_t)header_bytes + payload_bytes > port->datagram_bytes_max)
        return send_refuse(&counters->tx_drop_size);
    if (!sources_have(&port->sources, index) || peer->ipv4 == 0)
        return send_refuse(&counters->tx_drop_no_link);
    uint32_t bytes = header_bytes + payload_bytes;
    struct udp_datagram *datagram = queue_bundle(port, peer, worker, bytes);
    counters->tx_bundled += datagram != NULL;
    peer->flows[worker].sent += bytes + (datagram ? 0 : UDP_FLOW_OVERHEAD);
    if (!datagram)
        datagram = queue_add(port, peer, worker);
    if (!datagram)
        return send_refuse(&counters->tx_drop_full);
    uint8_t *at = datagram->bytes + datagram->length_bytes;
    memcpy(at, header, header_bytes);
    if (payload_bytes > 0)
        memcpy(at + header_bytes, payload, payload_bytes);
    datagram->length_bytes = (uint16_t)(datagram->length_bytes + bytes);
    counters->tx_gathered += payload_bytes > 0;
    counters->tx_gathered_bytes += payload_bytes;
    if (worker >= peer->worker_end)
        peer->worker_end = worker + 1;
    queue_mark_if_due(port, peer, worker);
    return 0;
}
