/* SPDX-License-Identifier: Apache-2.0
 *
 * dataplane/port.h between the nodes of one process and one thread: a message is copied when it is
 * sent, as over memif, into the datagram that its receiver then reads. Nothing is lost. With
 * MICRO_RACK it stands for a card, which takes long payloads from the arenas that were registered.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "dataplane/port.h"
#include "leat/error.h"
#include "micro.h"

#ifdef MICRO_RACK
#define DATAGRAM_BYTES 8972u
#define HAS_DMA        true
#define SHIFT_BYTES    micro_port_shift_bytes
#else
#define DATAGRAM_BYTES  1472u
#define HAS_DMA         false
#define SHIFT_BYTES     0
#define micro_wire_copy memcpy
#endif

#define QUEUE_MAX 1024u /* datagrams; a power of two */
#define NODES_MAX 3u

struct datagram {
    uint32_t from; /* node id */
    uint32_t length_bytes;
    bool is_retained;
    _Alignas(64) uint8_t bytes[DATAGRAM_BYTES + LEAT_PORT_BUNDLE_ALIGN];
};

struct leat_port {
    struct leat_port_config config;
    struct leat_port_counters counters;
    bool has_arenas;
    uint32_t head, tail; /* of what comes in */
    struct datagram queue[QUEUE_MAX];
    struct datagram draft;
    struct datagram pending[LEAT_PORT_PEERS_MAX]; /* what goes to a peer, until the flush */
    uint16_t index_of[NODES_MAX + 1];             /* by node id; LEAT_PORT_STRANGER: no peer */
};

unsigned micro_port_shift_bytes;
static struct leat_port *ports[NODES_MAX + 1]; /* by node id */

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
    return 0;
}

int leat_port_open(const struct leat_port_config *config, struct leat_port **ret_port, char *error,
                   unsigned error_bytes)
{
    (void)error, (void)error_bytes;
    LEAT_ASSERT(config->node_id <= NODES_MAX);
    struct leat_port *port = aligned_alloc(64, (sizeof(*port) + 63) & ~63ul);
    if (!port)
        return LEAT_ENOMEM;
    memset(port, 0, sizeof(*port));
    port->config = *config;
    port->config.peer_count = 0;
    for (unsigned id = 0; id <= NODES_MAX; id++)
        port->index_of[id] = LEAT_PORT_STRANGER;
    for (unsigned i = 0; i < config->peer_count; i++)
        leat_port_set_peer(port, i, &config->peers[i]);
    *ret_port = ports[config->node_id] = port;
    return LEAT_OK;
}

/* The configuration's peer_count stays above every index that was used. */
int leat_port_set_peer(struct leat_port *port, unsigned index, const struct leat_port_peer *peer)
{
    LEAT_ASSERT(index < LEAT_PORT_PEERS_MAX && (!peer || peer->node_id <= NODES_MAX));
    if (peer && port->index_of[peer->node_id] == index)
        return LEAT_OK;
    for (unsigned id = 0; id <= NODES_MAX; id++) {
        if (port->index_of[id] == index)
            port->index_of[id] = LEAT_PORT_STRANGER;
    }
    port->pending[index].length_bytes = 0;
    port->config.peers[index].node_id = peer ? peer->node_id : 0;
    if (!peer)
        return LEAT_OK;
    port->index_of[peer->node_id] = (uint16_t)index;
    if (index >= port->config.peer_count)
        port->config.peer_count = (uint16_t)(index + 1);
    return LEAT_OK;
}

/* The benchmark's nodes all know each other, so this port delivers nothing from a stranger. */
void leat_port_admit_strangers(struct leat_port *port, bool admit)
{
    (void)port, (void)admit;
}

void leat_port_source(const struct leat_port *port, const struct leat_packet *packet,
                      uint32_t *ret_ipv4, uint16_t *ret_udp_port)
{
    (void)port, (void)packet;
    *ret_ipv4 = 0;
    *ret_udp_port = 0;
}

void leat_port_close(struct leat_port *port)
{
    ports[port->config.node_id] = NULL;
    free(port);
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
    return "within one process";
}

uint32_t leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer)
{
    (void)peer;
    (void)port;
    return DATAGRAM_BYTES;
}

unsigned leat_port_receive(struct leat_port *port, uint64_t now_ns, struct leat_packet *packets,
                           unsigned max)
{
    unsigned count = 0;
    (void)now_ns;
    for (; port->head != port->tail && count < max; port->head++) {
        struct datagram *datagram = &port->queue[port->head & (QUEUE_MAX - 1)];
        uint16_t peer = port->index_of[datagram->from];
        if (peer == LEAT_PORT_STRANGER)
            continue;
        packets[count++] = (struct leat_packet){.data = datagram->bytes + SHIFT_BYTES,
                                                .length_bytes = datagram->length_bytes,
                                                .peer = peer,
                                                .cookie = datagram};
    }
    return count;
}

void leat_port_release(struct leat_port *port, const struct leat_packet *packets, unsigned count)
{
    (void)port, (void)packets, (void)count;
}

bool leat_port_retain(struct leat_port *port, const struct leat_packet *packet, uint32_t used_bytes)
{
    (void)port, (void)used_bytes;
    ((struct datagram *)packet->cookie)->is_retained = true;
    return true;
}

void leat_port_release_retained(struct leat_port *port, void *const *cookies, unsigned count)
{
    (void)port;
    for (unsigned i = 0; i < count; i++)
        ((struct datagram *)cookies[i])->is_retained = false;
}

/* The referenced bytes follow the pending ones. */
static void pending_send(struct leat_port *port, unsigned peer, const void *referenced,
                         uint32_t referenced_bytes)
{
    struct datagram *pending = &port->pending[peer];
    struct leat_port *to = ports[port->config.peers[peer].node_id];
    if (to) {
        LEAT_ASSERT(to->tail - to->head < QUEUE_MAX);
        struct datagram *datagram = &to->queue[to->tail++ & (QUEUE_MAX - 1)];
        uint8_t *bytes = datagram->bytes + SHIFT_BYTES;
        LEAT_ASSERT(!datagram->is_retained);
        datagram->from = port->config.node_id;
        datagram->length_bytes = pending->length_bytes + referenced_bytes;
        micro_wire_copy(bytes, pending->bytes, pending->length_bytes);
        if (referenced_bytes > 0)
            micro_wire_copy(bytes + pending->length_bytes, referenced, referenced_bytes);
    }
    pending->length_bytes = 0;
    port->counters.tx_packets++;
}

void *leat_port_draft(struct leat_port *port, uint32_t length_bytes)
{
    return length_bytes <= DATAGRAM_BYTES ? port->draft.bytes : NULL;
}

int leat_port_send(struct leat_port *port, unsigned peer, unsigned worker, const void *header,
                   uint32_t header_bytes, const void *payload, uint32_t payload_bytes,
                   uint32_t arena, uint64_t payload_pos)
{
    struct datagram *pending = &port->pending[peer];
    uint32_t align = LEAT_PORT_BUNDLE_ALIGN, bytes = header_bytes + payload_bytes;
    (void)worker, (void)payload_pos;
    LEAT_ASSERT(bytes <= DATAGRAM_BYTES);
    bool refers = HAS_DMA && port->has_arenas && arena != LEAT_PORT_NO_ARENA &&
                  payload_bytes >= LEAT_PORT_REFERENCE_BYTES_MIN;
    uint32_t at = (pending->length_bytes + align - 1) & ~(align - 1);
    if (at + bytes > DATAGRAM_BYTES ||
        ((micro_certificates || refers) && at > 0)) { /* a sealer bundles itself */
        pending_send(port, peer, NULL, 0);
        at = 0;
    }
    if (HAS_DMA && header == port->draft.bytes) {
        pending_send(port, peer, header, header_bytes);
        return LEAT_OK;
    }
    memset(pending->bytes + pending->length_bytes, 0, at - pending->length_bytes);
    memcpy(pending->bytes + at, header, header_bytes);
    if (payload_bytes > 0 && !refers)
        memcpy(pending->bytes + at + header_bytes, payload, payload_bytes);
    pending->length_bytes = at + bytes - (refers ? payload_bytes : 0);
    if (refers)
        pending_send(port, peer, payload, payload_bytes);
    return LEAT_OK;
}

void leat_port_bundle_limit(struct leat_port *port, unsigned peer, uint32_t bytes_max)
{
    (void)port, (void)peer, (void)bytes_max;
}

bool leat_port_is_full(struct leat_port *port, unsigned peer)
{
    (void)port, (void)peer;
    return false;
}

unsigned leat_port_wait_fds(const struct leat_port *port, int *fds, unsigned max)
{
    (void)port, (void)fds, (void)max;
    return 0;
}

bool leat_port_wakes(const struct leat_port *port)
{
    (void)port;
    return false;
}

bool leat_port_sleep_begin(struct leat_port *port, bool wake)
{
    (void)port, (void)wake;
    return false;
}

void leat_port_sleep_end(struct leat_port *port, bool wake)
{
    (void)port, (void)wake;
}

void leat_port_flush(struct leat_port *port)
{
    for (unsigned peer = 0; peer < port->config.peer_count; peer++) {
        if (port->pending[peer].length_bytes > 0)
            pending_send(port, peer, NULL, 0);
    }
}

uint64_t leat_port_lowest_referenced(struct leat_port *port, uint32_t arena)
{
    (void)port, (void)arena;
    return UINT64_MAX;
}

void leat_port_recall(struct leat_port *port, uint32_t arena, uint64_t below_pos)
{
    (void)port, (void)arena, (void)below_pos;
}

bool leat_port_map(struct leat_port *port, void *bytes, uint64_t length_bytes,
                   char ret_why[LEAT_PORT_WHY_BYTES])
{
    (void)bytes, (void)length_bytes;
    ret_why[0] = 0;
    return port->has_arenas = HAS_DMA && !micro_certificates;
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
