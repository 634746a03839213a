/* SPDX-License-Identifier: Apache-2.0
 *
 * The links to other nodes, and the one function through which datagrams leave.
 *
 * Nodes may have different counts of workers. A log lives on worker id modulo count on each, so
 * worker w here and worker v there share logs if w and v agree modulo the counts' greatest common
 * divisor: those pairs keep a link. A peer's count is asked of its worker 0, which is always there.
 * Worker's thread. Tests: tests/system/.
 */
#include "peers.h"

#include <string.h>

#include "base/assert.h"
#include "leat/error.h"
#include "seal.h"
#include "transport.h"

#define PEER_BODY_MAX 72u

void peers_header(struct peer_table *peers, unsigned peer, unsigned kind,
                  struct leat_wire_header *header)
{
    memset(header, 0, sizeof(*header));
    header->kind = (uint16_t)kind;
    header->cluster = peers->env->cluster;
    header->from_node = peers->env->config->node_id;
    header->to_node = peer_link_id(&peers->all[peer]);
    header->from_incarnation = peers->env->incarnation;
    header->worker = (uint8_t)peers->env->number;
    header->worker_count = (uint8_t)peers->env->config->worker_count;
    header->number = ++peers->all[peer].sent_count;
}

__attribute__((always_inline)) static inline int
transmit_by_route(struct peer_table *peers, unsigned peer, unsigned to_worker,
                  struct leat_wire_header *header, const void *payload, uint32_t arena,
                  uint64_t payload_pos, bool may_relay)
{
    if (peers->env->is_expelled && header->kind != LEAT_WIRE_CONFLICT)
        return LEAT_OK; /* as if it were lost */
    leat_wire_seal(header, header + 1, payload);
    if (may_relay && peers->all[peer].via != 0 && !(LEAT_WIRE_DIRECT_KINDS >> header->kind & 1) &&
        relay_is_enough(peers, peer, to_worker, header, payload))
        return relay_send(peers, peer, to_worker, header, payload);
    if (peers->sealer)
        return seal_stage(peers, peer, to_worker, header, payload);
    return leat_port_send(peers->env->port, peer, to_worker, header,
                          (uint32_t)sizeof(*header) + header->body_bytes, payload,
                          header->payload_bytes, arena, payload_pos);
}

int peers_transmit(struct peer_table *peers, unsigned peer, unsigned to_worker,
                   struct leat_wire_header *header, const void *payload, uint32_t arena,
                   uint64_t payload_pos)
{
    return transmit_by_route(peers, peer, to_worker, header, payload, arena, payload_pos, true);
}

int peers_transmit_direct(struct peer_table *peers, unsigned peer, unsigned to_worker,
                          struct leat_wire_header *header, const void *payload)
{
    return transmit_by_route(peers, peer, to_worker, header, payload, LEAT_PORT_NO_ARENA, 0, false);
}

void peers_send_link(struct peer_table *peers, unsigned peer, unsigned to_worker,
                     const struct leat_wire_header *header, const void *body, uint16_t body_bytes,
                     const void *payload, uint32_t payload_bytes)
{
    struct {
        struct leat_wire_header header;
        uint8_t body[PEER_BODY_MAX + sizeof(struct leat_link_trailer)];
    } datagram;
    LEAT_ASSERT(body_bytes <= PEER_BODY_MAX);
    datagram.header = *header;
    datagram.header.body_bytes = body_bytes;
    datagram.header.payload_bytes = payload_bytes;
    memcpy(datagram.body, body, body_bytes);
    struct node_link *link = &peers->all[peer].links[to_worker];
    if (link->is_reliable && (LEAT_WIRE_LINKED_KINDS >> header->kind & 1))
        transport_keep(peers, link, &datagram.header, payload,
                       header->kind == LEAT_WIRE_REPAIR_DATA ? LEAT_LINK_BULK : LEAT_LINK_REQUEST);
    peers_transmit(peers, peer, to_worker, &datagram.header, payload, LEAT_PORT_NO_ARENA, 0);
}

void peers_send_note(struct peer_table *peers, unsigned peer, const struct leat_wire_note *note)
{
    struct leat_wire_header header;
    peers_header(peers, peer, LEAT_WIRE_NOTE, &header);
    header.version = note->reach != 0 ? LEAT_WIRE_VERSION_RELAY : LEAT_WIRE_VERSION_NAMES;
    peers_send_link(peers, peer, peers_worker_of(&peers->all[peer], note->to_log), &header, note,
                    sizeof(*note), NULL, 0);
}

__attribute__((always_inline)) inline void peers_flush(struct peer_table *peers)
{
    if (peers->sealer)
        seal_flush(peers);
    leat_port_flush(peers->env->port);
}

unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id)
{
    return node_worker_of(log_id, peer->worker_count);
}

struct node_link *peers_link(struct peer_table *peers, unsigned peer, uint32_t log_id)
{
    return &peers->all[peer].links[peers_worker_of(&peers->all[peer], log_id)];
}

/* What comes again, of a dead leader for one, would pass for a sign of life. */
bool peers_take_once(struct peer_table *peers, struct node_link *link,
                     const struct leat_wire_header *header)
{
    if (replay_take(&link->taken, header->number))
        return true;
    peers->env->drops[LEAT_WIRE_DROP_REPLAYED]++;
    return false;
}

bool peers_life_is_older(uint64_t known, uint64_t said)
{
    return said != known &&
           said >> LEAT_INCARNATION_RANDOM_BITS <= known >> LEAT_INCARNATION_RANDOM_BITS;
}
