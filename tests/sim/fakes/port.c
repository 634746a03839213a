/* SPDX-License-Identifier: Apache-2.0
 *
 * dataplane/port.h over simulated links. A payload is copied when it is sent, as memif does, or
 * read later from where it lies, as a card does.
 */
#include "dataplane/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crc.h"
#include "check.h"
#include "cluster.h"
#include "datagram.h"
#include "dataplane/sealed.h"
#include "dataplane/wire.h"
#include "draw.h"
#include "faults.h"
#include "leat/error.h"
#include "network.h"
#include "sealing.h"
#include "sleep.h"
#include "traffic.h"

#define RING_MAX     1024u /* datagrams that wait for a worker: more are dropped */
#define REPLAYS_MAX  64u
#define UDP_IP_BYTES 28u
#define FULL_NS_MAX  5000000u
#define KEPT_MAX     512u
#define RETAINED_MAX 12u   /* so that large records are partly copied */
#define SHIFT_PERIOD 5u    /* one in so many packets lies at an unaligned address */
#define CARD_NS      1000u /* what is sent leaves the card after that */
#define ARENAS_MAX   32u   /* the payloads of further ones are copied */
#define STANDS_PPM   10000 /* of the datagrams that a card reads late: its queue stands first */

struct pending { /* what goes to one peer's worker in this burst */
    uint32_t length_bytes;
    uint8_t peer, worker;
    struct datagram_ranges ranges;
    _Alignas(8) uint8_t bytes[DATAGRAM_BYTES];
};

/* What waits to be read for one peer, in the order in which it was sent; of a port that may be
 * gone.
 */
static struct queue {
    struct datagram *first, *last;
    uint64_t last_ns;
    uint64_t lowest[ARENAS_MAX]; /* that is still to be read */
    uint32_t stale;              /* bits of arenas: to be looked for again */
} queues[SIM_HOSTS_MAX][LEAT_WORKERS_MAX][SIM_HOSTS_MAX];
static unsigned queued_count; /* in all of them */

struct leat_port {
    struct sim_process *process;
    struct leat_port *next;
    struct leat_port_config config;
    unsigned host;
    bool admits_strangers;
    struct datagram *first, *last;
    unsigned waiting;
    unsigned retained_count;
    struct datagram *retained[RETAINED_MAX];
    struct sim_thread *sleeper; /* that a datagram wakes */
    unsigned pending_count;
    struct pending pending[LEAT_PORT_PEERS_MAX * 2];
    uint32_t bundle_max[LEAT_PORT_PEERS_MAX];
    uint64_t full_until_ns[LEAT_PORT_PEERS_MAX];
    struct leat_port_counters counters;
};

static struct leat_port *attached[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];
static unsigned addresses[SIM_HOSTS_MAX]; /* less SIM_IPV4_FIRST; a clone has its original's */

/* ---- addresses and arrivals ---- */

void network_attach(unsigned host, unsigned worker, struct leat_port *port)
{
    attached[host][worker] = port;
}

/* Where the port's node believes a peer to be. */
static unsigned address_of(const struct leat_port *port, unsigned peer)
{
    return port->config.peers[peer].ipv4 - SIM_IPV4_FIRST;
}

/* Of two hosts with one address a switch sends to the one that it heard last: either. */
static unsigned host_at(unsigned address, unsigned worker)
{
    bool is_there = attached[SIM_CLONE][worker] && addresses[SIM_CLONE] == address;
    return is_there && world_draw(STREAM_LATER, 2) ? SIM_CLONE : address % SIM_HOSTS_MAX;
}

static bool never_left(const struct datagram *datagram)
{
    return network.power_cut_ns[datagram->from] - datagram->sent_ns < CARD_NS;
}

void port_deliver(void *context, uint64_t argument)
{
    struct datagram *datagram = context;
    struct leat_port *port = attached[datagram->to][datagram->worker];
    (void)argument;
    world.events[EVENT_PACKET]++;
    if (!port || port->waiting == RING_MAX || never_left(datagram) ||
        addresses[datagram->to] != datagram->to_address ||
        network.links[datagram->from][datagram->to].cut) {
        network.lost++;
        datagram_free(datagram);
        return;
    }
    network.delivered++;
    if (datagram->counts)
        ++*datagram->counts;
    check_heard(datagram->to, datagram->from);
    world_note((uint64_t)leat_crc32c(0, datagram->bytes, datagram->length_bytes) << 32 |
               (uint64_t)datagram->from << 24 | (uint64_t)datagram->to << 16 |
               datagram->length_bytes);
    if (port->last)
        port->last->next = datagram;
    else
        port->first = datagram;
    port->last = datagram;
    port->waiting++;
    process_wake_workers(port->process);
    sleep_trigger(port->sleeper);
}

/* ---- what a card reads late ---- */

static void queue_event(void *context, uint64_t argument)
{
    struct queue *queue = context;
    (void)argument;
    while (queue->first && queue->first->read_ns <= world.now_ns) {
        struct datagram *datagram = queue->first;
        queue->first = datagram->next;
        queued_count--;
        datagram->next = NULL;
        for (unsigned i = 0; i < datagram->ranges.count; i++)
            queue->stale |= 1u << datagram->ranges.list[i].arena;
        datagram_read(datagram);
        datagram->sent_ns = world.now_ns;
        network_transmit(datagram);
    }
}

static uint64_t queue_lowest(struct queue *queue, uint32_t arena)
{
    uint64_t *lowest = &queue->lowest[arena];
    if (!queue->first)
        return UINT64_MAX;
    if (!(queue->stale >> arena & 1))
        return *lowest;
    *lowest = UINT64_MAX;
    queue->stale &= ~(1u << arena);
    for (const struct datagram *at = queue->first; at; at = at->next)
        datagram_lowest(&at->ranges, arena, lowest);
    return *lowest;
}

static void queue_take(struct queue *queue, struct datagram *datagram)
{
    if (!queue->first) {
        memset(queue->lowest, 0xff, sizeof(queue->lowest));
        queue->stale = 0;
    }
    for (unsigned i = 0; i < datagram->ranges.count; i++) {
        const struct datagram_range *range = &datagram->ranges.list[i];
        if (range->position < queue->lowest[range->arena])
            queue->lowest[range->arena] = range->position;
    }
    bool stands = world_chance(STREAM_NETWORK, STANDS_PPM);
    uint64_t read_ns =
        world.now_ns + world_draw(STREAM_NETWORK, (stands ? network.card_ns : CARD_NS) + 1);
    if (read_ns > queue->last_ns)
        queue->last_ns = read_ns;
    datagram->read_ns = queue->last_ns;
    datagram->next = NULL;
    if (queue->first)
        queue->last->next = datagram;
    else
        queue->first = datagram;
    queue->last = datagram;
    queued_count++;
    fault_counts.late_read++;
    world_at(datagram->read_ns, queue_event, queue, 0);
}

static void queue_forget(struct queue *queue)
{
    while (queue->first) {
        struct datagram *datagram = queue->first;
        queue->first = datagram->next;
        queued_count--;
        datagram_free(datagram);
    }
    queue->last_ns = 0;
}

static struct queue *queues_of(const struct leat_port *port)
{
    return queues[port->host][port->config.worker];
}

/* ---- port.h ---- */

int leat_dataplane_start(const struct leat_dataplane_config *config, char *error,
                         unsigned error_bytes)
{
    (void)config, (void)error, (void)error_bytes;
    return LEAT_OK;
}

void leat_dataplane_stop(void)
{
}

unsigned leat_port_spare_mib(const struct leat_port_config *config)
{
    (void)config;
    return 0;
}

unsigned leat_port_memory_mib(const struct leat_port_config *config)
{
    (void)config;
    return 1;
}

int leat_port_open(const struct leat_port_config *config, struct leat_port **ret_port, char *error,
                   unsigned error_bytes)
{
    (void)error, (void)error_bytes;
    struct leat_port *port = sim_new(sizeof(*port));
    struct sim_process *process = sim_current->process;
    port->process = process;
    port->next = process->ports;
    process->ports = port;
    port->config = *config;
    for (unsigned i = config->peer_count; i < LEAT_PORT_PEERS_MAX; i++)
        port->config.peers[i] = (struct leat_port_peer){0};
    port->host = process->host->number;
    addresses[port->host] = config->ipv4 - SIM_IPV4_FIRST;
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++)
        port->bundle_max[i] = UINT32_MAX;
    network_attach(port->host, config->worker, port);
    *ret_port = port;
    return LEAT_OK;
}

static void port_end(struct leat_port *port)
{
    while (port->first) {
        struct datagram *datagram = port->first;
        port->first = datagram->next;
        datagram_free(datagram);
    }
    while (port->retained_count > 0)
        datagram_release(port->retained[--port->retained_count]);
    if (attached[port->host][port->config.worker] == port)
        network_attach(port->host, port->config.worker, NULL);
    for (unsigned to = 0; to < SIM_HOSTS_MAX; to = network_next_host(to))
        queue_forget(&queues_of(port)[to]);
    __real_free(port);
}

void leat_port_close(struct leat_port *port)
{
    struct leat_port **at = &port->process->ports;
    while (*at != port)
        at = &(*at)->next;
    *at = port->next;
    port_end(port);
}

void port_orphan(struct sim_process *process)
{
    while (process->ports) {
        struct leat_port *port = process->ports;
        process->ports = port->next;
        port_end(port);
    }
}

void leat_port_thread_begin(struct leat_port *port)
{
    (void)port;
}

void leat_port_thread_end(struct leat_port *port)
{
    (void)port;
}

bool leat_dataplane_has_huge_pages(void)
{
    return false;
}

const char *leat_port_describe(const struct leat_port *port)
{
    (void)port;
    return "simulated";
}

uint32_t leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer)
{
    (void)peer;
    return port->config.mtu_bytes - UDP_IP_BYTES;
}

int leat_port_set_peer(struct leat_port *port, unsigned index, const struct leat_port_peer *peer)
{
    if (peer && (peer->host || peer->ipv4 < SIM_IPV4_FIRST))
        return LEAT_EINVAL;
    for (unsigned i = 0; i < port->pending_count; i++) {
        if (port->pending[i].peer == index)
            port->pending[i].length_bytes = port->pending[i].ranges.count = 0;
    }
    port->config.peers[index] = peer ? *peer : (struct leat_port_peer){0};
    port->bundle_max[index] = UINT32_MAX;
    return LEAT_OK;
}

void leat_port_admit_strangers(struct leat_port *port, bool admit)
{
    port->admits_strangers = admit;
}

void leat_port_source(const struct leat_port *port, const struct leat_packet *packet,
                      uint32_t *ret_ipv4, uint16_t *ret_udp_port)
{
    const struct datagram *datagram = packet->cookie;
    struct leat_wire_header header = {.worker = 0};
    if (sealing_is_cleartext(packet->data)) /* a sealed one is decrypted by now */
        memcpy(&header, packet->data, sizeof(header));
    *ret_ipv4 = SIM_IPV4_FIRST + datagram->from_address;
    *ret_udp_port = (uint16_t)(port->config.udp_port_base + header.worker);
}

static uint16_t peer_of(const struct leat_port *port, const struct datagram *datagram)
{
    for (uint16_t peer = 0; peer < LEAT_PORT_PEERS_MAX; peer++) {
        if (address_of(port, peer) == datagram->from_address)
            return peer;
    }
    return LEAT_PORT_STRANGER;
}

static bool is_hello(const struct datagram *datagram)
{
    const struct leat_wire_header *header = (const void *)datagram->bytes;
    if (datagram->length_bytes >= sizeof(struct leat_handshake_header) &&
        (header->magic == LEAT_SEALED_MAGIC || header->magic == LEAT_HANDSHAKE_MAGIC))
        return true;
    return datagram->length_bytes >= sizeof(*header) &&
           (header->kind == LEAT_WIRE_HELLO || header->kind == LEAT_WIRE_CONFLICT);
}

unsigned leat_port_receive(struct leat_port *port, uint64_t now_ns, struct leat_packet *packets,
                           unsigned max)
{
    unsigned count = 0;
    (void)now_ns;
    while (port->first && count < max) {
        struct datagram *datagram = port->first;
        port->first = datagram->next;
        port->waiting--;
        uint16_t peer = peer_of(port, datagram);
        if (peer == LEAT_PORT_STRANGER && !(port->admits_strangers && is_hello(datagram))) {
            port->counters.rx_drop_source++;
            datagram_free(datagram);
            continue;
        }
        uint64_t turn = port->counters.rx_packets;
        uint8_t *data =
            datagram->bytes + (turn % SHIFT_PERIOD == 0 ? turn % DATAGRAM_SHIFT_BYTES : 0);
        memmove(data, datagram->bytes, datagram->length_bytes);
        datagram->holders = 1;
        packets[count++] = (struct leat_packet){
            .data = data, .length_bytes = datagram->length_bytes, .peer = peer, .cookie = datagram};
        port->counters.rx_packets++;
        port->counters.rx_bytes += datagram->length_bytes;
    }
    if (!port->first)
        port->last = NULL;
    return count;
}

void leat_port_release(struct leat_port *port, const struct leat_packet *packets, unsigned count)
{
    (void)port;
    for (unsigned i = 0; i < count; i++)
        datagram_release(packets[i].cookie);
}

bool leat_port_retain(struct leat_port *port, const struct leat_packet *packet, uint32_t used_bytes)
{
    struct datagram *datagram = packet->cookie;
    if (port->retained_count == RETAINED_MAX) {
        port->counters.rx_moved_bytes += used_bytes;
        reached.pieces_copied++;
        return false;
    }
    datagram->holders++;
    port->retained[port->retained_count++] = datagram;
    reached.pieces_retained++;
    return true;
}

void leat_port_release_retained(struct leat_port *port, void *const *cookies, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        unsigned at = 0;
        while (at < port->retained_count && port->retained[at] != cookies[i])
            at++;
        if (at == port->retained_count)
            world_fail("RETAINED", "node %u releases a packet that it has not retained",
                       port->host + 1);
        port->retained[at] = port->retained[--port->retained_count];
        datagram_release(cookies[i]);
    }
}

unsigned port_retained_count(const struct leat_port *port)
{
    return port->retained_count;
}

static void pending_send(struct leat_port *port, struct pending *pending)
{
    struct datagram *datagram = datagram_new(pending->length_bytes);
    datagram->from = (uint8_t)port->host;
    datagram->to = (uint8_t)host_at(address_of(port, pending->peer), pending->worker);
    datagram->from_address = addresses[port->host];
    datagram->to_address = address_of(port, pending->peer);
    datagram->worker = pending->worker;
    memcpy(datagram->bytes, pending->bytes, pending->length_bytes);
    datagram->ranges.count = pending->ranges.count;
    for (unsigned i = 0; i < pending->ranges.count; i++)
        datagram->ranges.list[i] = pending->ranges.list[i];
    pending->length_bytes = 0;
    pending->ranges.count = 0;
    port->counters.tx_packets++;
    network.sent_bytes += datagram->length_bytes;
    struct queue *queue = &queues_of(port)[datagram->to];
    if (datagram->ranges.count > 0 || queue->first)
        queue_take(queue, datagram);
    else
        network_transmit(datagram);
}

static struct pending *pending_for(struct leat_port *port, unsigned peer, unsigned worker)
{
    for (unsigned i = 0; i < port->pending_count; i++) {
        if (port->pending[i].peer == peer && port->pending[i].worker == worker)
            return &port->pending[i];
    }
    if (port->pending_count == sizeof(port->pending) / sizeof(port->pending[0]))
        leat_port_flush(port);
    struct pending *pending = &port->pending[port->pending_count++];
    pending->peer = (uint8_t)peer;
    pending->worker = (uint8_t)worker;
    pending->length_bytes = 0;
    pending->ranges.count = 0;
    return pending;
}

/* Half of the lengths get a buffer, so that both ways of sealing run. */
void *leat_port_draft(struct leat_port *port, uint32_t length_bytes)
{
    static uint8_t draft[LEAT_PORT_MTU_MAX];
    (void)port;
    return length_bytes <= sizeof(draft) && length_bytes / 8 % 2 == 0
               ? memset(draft, 0xa5, length_bytes)
               : NULL;
}

int leat_port_send(struct leat_port *port, unsigned peer, unsigned worker, const void *header,
                   uint32_t header_bytes, const void *payload, uint32_t payload_bytes,
                   uint32_t arena, uint64_t payload_pos)
{
    uint32_t bytes = header_bytes + payload_bytes, most = leat_port_datagram_bytes_max(port, peer);
    if (bytes > most) {
        port->counters.tx_drop_size++;
        return LEAT_EAGAIN;
    }
    if (port->config.peers[peer].ipv4 == 0) {
        port->counters.tx_drop_no_link++;
        return LEAT_EAGAIN;
    }
    if (port->config.bundles) /* else the node seals, and sealing.c sees its messages */
        check_sent(port->host, port->process, header, header_bytes, payload);
    sealing_check_sent(port->host, header);
    struct pending *pending = pending_for(port, peer, worker);
    uint32_t at =
        (pending->length_bytes + LEAT_PORT_BUNDLE_ALIGN - 1) & ~(LEAT_PORT_BUNDLE_ALIGN - 1);
    if (pending->length_bytes > 0 &&
        (!port->config.bundles || at + bytes > most || at + bytes > port->bundle_max[peer])) {
        pending_send(port, pending);
        at = 0;
    }
    memset(pending->bytes + pending->length_bytes, 0, at - pending->length_bytes);
    memcpy(pending->bytes + at, header, header_bytes);
    const struct datagram_range range = {.from = payload,
                                         .at = at + header_bytes,
                                         .length_bytes = payload_bytes,
                                         .arena = arena,
                                         .position = payload_pos};
    if (payload_bytes > 0 &&
        (network.card_ns == 0 || arena >= ARENAS_MAX || !datagram_refer(&pending->ranges, &range)))
        memcpy(pending->bytes + range.at, payload, payload_bytes);
    if (draw.too_old)
        transport_disguise(port->host, address_of(port, peer) % SIM_HOSTS_MAX, pending->bytes + at);
    pending->length_bytes = at + bytes;
    port->counters.tx_bytes += bytes;
    return LEAT_OK;
}

void leat_port_bundle_limit(struct leat_port *port, unsigned peer, uint32_t bytes_max)
{
    port->bundle_max[peer] = bytes_max;
}

bool leat_port_is_full(struct leat_port *port, unsigned peer)
{
    uint64_t now_ns = world.now_ns;
    if (network.full_ppm > 0 && world_chance(STREAM_NETWORK, (uint32_t)network.full_ppm))
        port->full_until_ns[peer] = now_ns + world_draw(STREAM_NETWORK, (uint32_t)FULL_NS_MAX);
    bool full = network.full_ppm > 0 && now_ns < port->full_until_ns[peer];
    port->counters.tx_full += full;
    fault_counts.full_queue += full;
    return full;
}

void leat_port_flush(struct leat_port *port)
{
    for (unsigned i = 0; i < port->pending_count; i++) {
        if (port->pending[i].length_bytes > 0)
            pending_send(port, &port->pending[i]);
    }
    port->pending_count = 0;
    thread_yield_point();
}

unsigned leat_port_wait_fds(const struct leat_port *port, int *fds, unsigned max)
{
    (void)port, (void)fds, (void)max;
    return 0;
}

bool leat_port_wakes(const struct leat_port *port)
{
    (void)port;
    return true;
}

bool leat_port_sleep_begin(struct leat_port *port, bool wake)
{
    port->sleeper = wake && !port->first ? sim_current : NULL;
    return !wake || !port->first;
}

void leat_port_sleep_end(struct leat_port *port, bool wake)
{
    (void)wake;
    port->sleeper = NULL;
}

uint64_t leat_port_lowest_referenced(struct leat_port *port, uint32_t arena)
{
    uint64_t lowest = UINT64_MAX;
    if (arena >= ARENAS_MAX)
        return lowest;
    for (unsigned i = 0; i < port->pending_count; i++)
        datagram_lowest(&port->pending[i].ranges, arena, &lowest);
    for (unsigned to = 0; to < SIM_HOSTS_MAX && queued_count > 0; to = network_next_host(to)) {
        uint64_t waits = queue_lowest(&queues_of(port)[to], arena);
        lowest = waits < lowest ? waits : lowest;
    }
    return lowest;
}

void leat_port_recall(struct leat_port *port, uint32_t arena, uint64_t below_pos)
{
    (void)port, (void)arena, (void)below_pos;
}

bool leat_port_map(struct leat_port *port, void *bytes, uint64_t length_bytes,
                   char ret_why[LEAT_PORT_WHY_BYTES])
{
    (void)port, (void)bytes, (void)length_bytes;
    ret_why[0] = 0;
    return draw.card_us != 0; /* network.card_ns is set only after the first start */
}

void leat_port_unmap(const void *bytes)
{
    (void)bytes;
}

bool leat_port_peer_is_up(const struct leat_port *port, unsigned peer)
{
    (void)port, (void)peer;
    return true;
}

const struct leat_port_counters *leat_port_counters(const struct leat_port *port)
{
    return &port->counters;
}
