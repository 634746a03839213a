/* SPDX-License-Identifier: Apache-2.0
 *
 * Which peer a datagram came from, for the UDP port and for net.c. Private to dataplane/.
 *
 * A source belongs to the peer at its address whose ports begin closest below its UDP port. Several
 * peers may fit: a node can have the address of the one that it replaces. The node id in the
 * datagram's first message then decides. That id is not verified here; the node verifies it.
 *
 * The answers are cached, so a datagram costs the same with 2 peers and with 63.
 *
 * Pure; the worker that owns the port. Tests: tests/dataplane/test_peers.c.
 */
#ifndef LEAT_DATAPLANE_SOURCES_H
#define LEAT_DATAPLANE_SOURCES_H

#include <string.h>

#include "dataplane/port.h"
#include "dataplane/sealed.h"
#include "dataplane/wire.h"

#define SOURCES_CACHE_LOG2 8u
#define SOURCES_NONE       LEAT_PORT_PEERS_MAX

struct source {
    uint32_t ipv4; /* host byte order; 0: none */
    uint16_t udp_port;
};

struct sources_cached {
    uint32_t ipv4; /* 0: empty */
    uint16_t udp_port;
    uint16_t peer;
};

/* All zeros is a table without peers. */
struct sources {
    uint64_t used;       /* a bit for each index that stands for a peer */
    bool admits;         /* strangers */
    bool ports_optional; /* any UDP port fits, while no two peers share an address */
    bool shares_address;
    struct source bases[LEAT_PORT_PEERS_MAX]; /* of worker 0 */
    uint32_t node_ids[LEAT_PORT_PEERS_MAX];
    struct sources_cached cache[1u << SOURCES_CACHE_LOG2];
};
_Static_assert(LEAT_PORT_PEERS_MAX <= 64, "a bit for each");

/* `base.ipv4` is 0 while the peer's name is not resolved. */
void sources_set(struct sources *sources, unsigned peer, uint32_t node_id, struct source base);
void sources_remove(struct sources *sources, unsigned peer);

/* sources_find() without the cache, which it fills. `from_node` 0: not known. */
unsigned sources_search(struct sources *sources, struct source source, uint32_t from_node);

/* Takes the lowest index out of a set that is not empty. */
static inline unsigned sources_take_first(uint64_t *set)
{
    unsigned peer = (unsigned)__builtin_ctzll(*set);
    *set &= *set - 1;
    return peer;
}

static inline bool sources_have(const struct sources *sources, unsigned peer)
{
    return (sources->used >> peer & 1) != 0;
}

static inline unsigned sources_slot(struct source source)
{
    uint32_t key = source.ipv4 + source.udp_port * 0x9e3779b1u;
    return key * 0x9e3779b1u >> (32 - SOURCES_CACHE_LOG2);
}

/* The sender that a sealed or handshake datagram names; 0 for any other. */
static inline uint32_t sources_named_sealed(const uint8_t *data, uint32_t length_bytes)
{
    uint32_t words[2];
    if (length_bytes < sizeof(struct leat_handshake_header))
        return 0;
    memcpy(words, data, sizeof(words));
    return words[0] == LEAT_SEALED_MAGIC || words[0] == LEAT_HANDSHAKE_MAGIC ? words[1] : 0;
}

/* The sender that a datagram names; 0 if it names none. */
static inline uint32_t sources_named(const uint8_t *data, uint32_t length_bytes)
{
    uint32_t magic, from_node;
    if (length_bytes < sizeof(struct leat_wire_header))
        return sources_named_sealed(data, length_bytes);
    memcpy(&magic, data + offsetof(struct leat_wire_header, magic), sizeof(magic));
    memcpy(&from_node, data + offsetof(struct leat_wire_header, from_node), sizeof(from_node));
    return magic == LEAT_WIRE_MAGIC ? from_node : sources_named_sealed(data, length_bytes);
}

/* Or a CONFLICT, or might be one: only the node can look into a sealed datagram. */
static inline bool sources_is_hello(const uint8_t *data, uint32_t length_bytes)
{
    uint16_t kind;
    if (sources_named_sealed(data, length_bytes) != 0)
        return true;
    if (sources_named(data, length_bytes) == 0)
        return false;
    memcpy(&kind, data + offsetof(struct leat_wire_header, kind), sizeof(kind));
    return kind == LEAT_WIRE_HELLO || kind == LEAT_WIRE_CONFLICT;
}

/* A peer's index, LEAT_PORT_STRANGER or SOURCES_NONE. A HELLO that names another node than the
 * peer at its source is a stranger's too. */
static inline unsigned sources_find(struct sources *sources, struct source source,
                                    const uint8_t *data, uint32_t length_bytes)
{
    const struct sources_cached *cached = &sources->cache[sources_slot(source)];
    uint32_t from_node = sources_named(data, length_bytes);
    if (source.ipv4 == 0)
        return SOURCES_NONE;
    if (cached->ipv4 == source.ipv4 && cached->udp_port == source.udp_port &&
        (from_node == 0 || from_node == sources->node_ids[cached->peer]))
        return cached->peer;
    unsigned peer = sources_search(sources, source, from_node);
    if (sources->admits && sources_is_hello(data, length_bytes) &&
        (peer == SOURCES_NONE || sources->node_ids[peer] != from_node))
        return LEAT_PORT_STRANGER;
    return peer;
}

#endif
