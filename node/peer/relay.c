/* SPDX-License-Identifier: Apache-2.0
 *
 * A relayed message travels whole within a RELAY
 * message, which is sealed for each link anew. The link layer lies above, and repairs from end to
 * end, so a relay keeps nothing. See monitor.h.
 */
#include <string.h>

#include "seal.h"

/* FT6: a node that encrypts relays only over sealed links. */
bool relay_is_possible(struct peer_table *peers, unsigned index)
{
    if (peers->all[index].feature_level == 0)
        return false;
    return !peers->sealer ||
           (seal_peer(peers, index)->sends_sealed && seal_peer(peers, index)->hears_sealed);
}

unsigned monitor_worker(const struct peer_table *peers, const struct node_peer *peer)
{
    for (unsigned other = 0; other < peer->worker_count; other++) {
        if (link_is_needed(peers, peer, other))
            return other;
    }
    return 0;
}

/* FT4: the routes notice a dead relay only after ticks, which is too late to prevent an election.
 */
__attribute__((noinline)) bool relay_is_enough(struct peer_table *peers, unsigned index,
                                               unsigned to_worker,
                                               const struct leat_wire_header *header,
                                               const void *payload)
{
    const struct node_peer *peer = &peers->all[index];
    if (peers_silent_ns(peers, &peers->all[peer->via - 1]) <=
            peers->env->config->heartbeat_ns * 3 / 2 &&
        !monitor_is_outage(&peer->monitor, peers->env->now_ns))
        return true;
    /* The relay may still work, and the link may be back. The receiver drops one copy. */
    if (peer->monitor.both & LEAT_TROUBLE_CUT)
        (void)relay_send(peers, index, to_worker, header, payload);
    return false;
}

static int relay_pass_on(struct peer_table *peers, unsigned index, struct leat_wire_relay body,
                         const void *message, uint32_t message_bytes)
{
    struct {
        struct leat_wire_header header;
        struct leat_wire_relay body;
    } head = {.body = body};
    unsigned hop = peers_next_hop(peers, index);
    if (peers->all[hop].node_id == 0 || !relay_is_possible(peers, hop))
        return LEAT_OK; /* as if it were lost */
    peers_header(peers, hop, LEAT_WIRE_RELAY, &head.header);
    head.header.version = LEAT_WIRE_VERSION_FITNESS;
    head.header.body_bytes = sizeof(head.body);
    head.header.payload_bytes = message_bytes;
    head.body.hops++;
    return peers_transmit_direct(
        peers, hop, hop == index ? body.to_worker : monitor_worker(peers, &peers->all[hop]),
        &head.header, message);
}

__attribute__((noinline)) int relay_send(struct peer_table *peers, unsigned index,
                                         unsigned to_worker, const struct leat_wire_header *header,
                                         const void *payload)
{
    uint8_t message[LEAT_PORT_MTU_MAX];
    size_t head_bytes = sizeof(*header) + header->body_bytes;
    if (head_bytes + header->payload_bytes > sizeof(message))
        return LEAT_EAGAIN;
    memcpy(message, header, head_bytes);
    if (header->payload_bytes > 0)
        memcpy(message + head_bytes, payload, header->payload_bytes);
    const struct leat_wire_relay body = {.to_node = header->to_node,
                                         .to_worker = (uint8_t)to_worker};
    return relay_pass_on(peers, index, body, message, (uint32_t)head_bytes + header->payload_bytes);
}

/* -1: it is this node, or no peer. */
static int index_of(const struct peer_table *peers, uint32_t node_id)
{
    int member = node_id != 0 ? peers_member_of(peers, node_id) : -1;
    return member >= 0 && member != peers->env->self ? peers->of_member[member] : -1;
}

/* Returns -1, or why the message is dropped. The relay's worker need not have a link to this one.
 */
static int relay_judge(struct peer_table *peers, const struct node_peer *peer, bool was_sealed,
                       const struct leat_wire_view *view)
{
    const struct leat_wire_header *inner = (const void *)view->payload;
    const struct node_link *link = &peer->links[monitor_worker(peers, peer)];
    if (!link->known || link->incarnation != view->header->from_incarnation)
        return LEAT_WIRE_DROP_INCARNATION;
    /* A node that encrypts accepts relayed messages only on sealed links (FT6). */
    if (peers->sealer && !was_sealed)
        return LEAT_WIRE_DROP_CLEARTEXT;
    return peer->is_client && inner->from_node != peer->node_id ? LEAT_WIRE_DROP_FROM : -1;
}

static int relay_unwrap(struct peer_table *peers, bool is_lost, const struct leat_wire_view *view,
                        struct leat_wire_view *ret_view)
{
    const struct node_env *env = peers->env;
    const struct leat_wire_relay *body = view->body;
    int drop = leat_wire_parse(view->payload, view->payload_bytes, &env->cluster,
                               env->config->node_id, ret_view);
    if (drop >= 0)
        return drop;
    if (body->to_worker != env->number || ret_view->header->worker >= LEAT_WORKERS_MAX)
        return LEAT_WIRE_DROP_WORKER;
    if (LEAT_WIRE_DIRECT_KINDS >> ret_view->header->kind & 1)
        return LEAT_WIRE_DROP_KIND;
    if (is_lost && ret_view->header->kind == LEAT_WIRE_HELLO)
        peers_admit_relayed(peers, ret_view->header->from_node);
    return index_of(peers, ret_view->header->from_node) < 0 ? LEAT_WIRE_DROP_FROM : -1;
}

int relay_take(struct peer_table *peers, unsigned index, bool was_sealed, bool is_lost,
               const struct leat_wire_view *view, struct leat_wire_view *ret_view)
{
    const struct leat_wire_relay *body = view->body;
    int drop = relay_judge(peers, &peers->all[index], was_sealed, view);
    if (drop < 0 && body->to_node == peers->env->config->node_id) {
        drop = relay_unwrap(peers, is_lost, view, ret_view);
        if (drop < 0) {
            int origin = index_of(peers, ret_view->header->from_node);
            /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): relay_unwrap knows the origin */
            peers->all[origin].monitor.relayed_ns = peers->env->now_ns;
            return origin;
        }
    }
    int next = index_of(peers, body->to_node);
    if (drop >= 0) {
        peers->env->drops[drop]++;
    } else if (next >= 0 && body->hops < LEAT_RELAY_HOPS_MAX) {
        /* Limit the hops, so that no message circles while routes disagree (FT5). */
        peers->monitor.relayed++;
        (void)relay_pass_on(peers, (unsigned)next, *body, view->payload, view->payload_bytes);
    }
    return -1;
}
