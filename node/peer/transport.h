/* SPDX-License-Identifier: Apache-2.0
 *
 * Connects the link layer (replication/link.h) to the wire. It lies above the sealer and the port.
 * Until the first probe of a link, messages have no trailer, and only the timers
 * of their senders repair them. Worker's thread. Tests: tests/sim/.
 */
#ifndef LEAT_NODE_TRANSPORT_H
#define LEAT_NODE_TRANSPORT_H

#include "peers.h"

#define TRANSPORT_POOL_BYTES LEAT_TABLE_SIZE(32u << 20, 96u << 10)

/* Mapped, and touched only as far as it is used. */
struct transport_memory {
    uint8_t pool[TRANSPORT_POOL_BYTES];
    struct leat_link links[LEAT_PORT_PEERS_MAX][LEAT_WORKERS_MAX];
};

/* A message with room for the longest body and its trailer. */
struct transport_head {
    struct leat_wire_header header;
    struct leat_message message;
    struct leat_link_trailer trailer;
};

/* Fills in the message of an entry without a copy, and returns its payload. NULL: it is gone. */
typedef const void *transport_rebuild(void *context, unsigned peer,
                                      const struct leat_link_entry *entry,
                                      struct transport_head *head);

void transport_open(struct peer_table *peers, struct transport_memory *memory);
/* Forgets what is under way: the peer has a new incarnation, or is gone. */
void transport_reset(struct peer_table *peers, unsigned peer, unsigned other);

/* These three come before peers_transmit(), on a link that `is_reliable`. They add the trailer, for
 * which the body must leave room. The first leaves the message unreliable. */
struct leat_link_trailer *transport_stamp(struct node_link *link, struct leat_wire_header *header);
/* The caller says in the entry how the message is rebuilt. NULL: it stays unreliable. */
struct leat_link_entry *transport_track(struct peer_table *peers, struct node_link *link,
                                        struct leat_wire_header *header,
                                        enum leat_link_share share);
void transport_keep(struct peer_table *peers, struct node_link *link,
                    struct leat_wire_header *header, const void *payload,
                    enum leat_link_share share);

/* A message with a trailer. True: it is the caller's to handle now. */
bool transport_take(struct peer_table *peers, struct node_link *link,
                    const struct leat_wire_view *view);
/* The held message in a buffer of the link. */
struct leat_wire_view transport_view(const struct node_link *link, uint16_t buffer);
/* Sends repairs, and at the end of a pass also pings and reports. Due at transport.due_ns. */
void transport_tick(struct peer_table *peers, bool ends_pass, transport_rebuild *rebuild,
                    void *context);

/* Something long goes to the worker `other` again and again, and seems not to arrive. */
void transport_doubt_path(struct peer_table *peers, unsigned peer, unsigned other);
/* The round trip within which a majority of the live nodes answers. */
uint64_t transport_majority_rtt_ns(const struct peer_table *peers);

/* transport_budget.c. True: the link's bulk data must wait for the port's live traffic. */
bool transport_bulk_yields(struct peer_table *peers, const struct node_link *link);
void transport_charge_bulk(struct peer_table *peers, uint32_t bytes);

/* An append waits for what is being sent. Its `bytes` earn credit for bulk data. */
static inline void transport_note_live(struct peer_table *peers, uint32_t bytes)
{
    struct node_live_traffic *live = &peers->transport.live;
    uint64_t before = atomic_load_explicit(&live->bytes, memory_order_relaxed);
    atomic_store_explicit(&live->bytes, before + bytes, memory_order_relaxed);
    atomic_store_explicit(&live->sent_ns, peers->env->now_ns, memory_order_relaxed);
}

static inline uint32_t transport_bytes(const struct leat_wire_header *header)
{
    return (uint32_t)sizeof(*header) + header->body_bytes + header->payload_bytes;
}

static inline void transport_wake(struct peer_table *peers, const struct node_link *link,
                                  uint64_t due_ns)
{
    peers->transport.busy |= link->peer_bit;
    if (due_ns < peers->transport.due_ns)
        peers->transport.due_ns = due_ns;
}

/* After a message with live records was tracked. The peer answers it without being asked. */
static inline void transport_sent_records(struct peer_table *peers, struct node_link *link,
                                          const struct leat_wire_header *header)
{
    bool was_awaiting = link->layer->out.is_awaiting;
    transport_note_live(peers, transport_bytes(header));
    leat_link_await_answer(link->layer, peers->env->now_ns);
    if (!was_awaiting) /* else the timer is set, for an earlier time */
        transport_wake(peers, link, leat_link_early_probe_ns(link->layer));
}

/* Whoever can wait for a later pass asks before each message. */
__attribute__((always_inline)) static inline bool transport_is_full(struct peer_table *peers,
                                                                    unsigned peer,
                                                                    const struct node_link *link,
                                                                    enum leat_link_share share)
{
    if (!link->is_reliable || ((share != LEAT_LINK_BULK || !transport_bulk_yields(peers, link)) &&
                               leat_link_may_send(link->layer, peers->env->now_ns, share)))
        return leat_port_is_full(peers->env->port, peers_next_hop(peers, peer));
    peers->transport.waits++;
    if (link->layer->out.paced_ns > peers->env->now_ns)
        transport_wake(peers, link, link->layer->out.paced_ns);
    return true;
}

static inline uint64_t transport_rtt_ns(const struct node_link *link)
{
    return link->layer ? link->layer->window.rtt.smoothed_ns : 0;
}

static inline uint64_t transport_min_rtt_ns(const struct node_link *link)
{
    return link->layer ? link->layer->window.rtt.min_ns : 0;
}

/* A mark behind all that was sent so far. */
static inline uint32_t transport_mark(const struct node_link *link)
{
    return link->layer ? link->layer->out.next : 0;
}

static inline bool transport_has_passed(const struct node_link *link, uint32_t mark)
{
    return !link->is_reliable || leat_link_is_settled(link->layer, mark);
}

#endif
