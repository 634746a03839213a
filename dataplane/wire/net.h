/* SPDX-License-Identifier: Apache-2.0
 *
 * Ethernet, IPv4, UDP, ARP and ICMP echo, as much as a port between known peers needs.
 * Pure: no device, no clock (now_ns comes in), no allocation. Private to dataplane/.
 *
 * Threads: the worker that owns the port. State: one ARP entry per peer,
 *
 *   UNUSED   the index stands for no peer
 *   FIXED    the configuration names the address; never overwritten
 *   ASKING   not known; a request goes out every LEAT_NET_ARP_RETRY_NS until an answer came
 *   LEARNED  an ARP packet of the peer named it; a later one replaces it (the peer was replaced).
 *            A peer that says nothing for LEAT_NET_ARP_SILENCE_NS is asked for again, at most that
 *            often, and sent to as before: its card may have been replaced
 *
 * For a peer outside the subnet, the entry holds the gateway's hardware address.
 *
 * Tests: tests/dataplane/test_net.c.
 */
#ifndef LEAT_DATAPLANE_NET_H
#define LEAT_DATAPLANE_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/port.h"
#include "dataplane/wire.h"
#include "sources.h"

#define LEAT_NET_ETHERNET_BYTES 14u
#define LEAT_NET_TAG_BYTES      4u /* 802.1Q */
#define LEAT_NET_ANNOUNCEMENTS  3u /* of a new hardware address, LEAT_NET_ARP_RETRY_NS apart */
#define LEAT_NET_IPV4_BYTES     20u
#define LEAT_NET_UDP_BYTES      8u
#define LEAT_NET_ARP_BYTES      42u /* frame of an ARP packet, without padding */
#define LEAT_NET_ARP_RETRY_NS   100000000u
#define LEAT_NET_ARP_SILENCE_NS 2000000000u
_Static_assert(LEAT_NET_ETHERNET_BYTES + LEAT_NET_IPV4_BYTES + LEAT_NET_UDP_BYTES ==
                   LEAT_NET_HEADERS_BYTES,
               "headers");

enum leat_net_arp_state {
    LEAT_NET_ARP_UNUSED,
    LEAT_NET_ARP_ASKING,
    LEAT_NET_ARP_FIXED,
    LEAT_NET_ARP_LEARNED,
};

struct leat_net_peer {
    uint32_t ipv4;     /* host byte order */
    uint32_t next_hop; /* the address that ARP asks for: `ipv4` or the gateway */
    uint16_t udp_port_base;
    uint8_t mac[6];
    uint8_t state; /* enum leat_net_arp_state */
    bool was_asked;
    uint64_t asked_ns;
    uint64_t heard_ns; /* a datagram or an ARP packet of the peer */
};

struct leat_net {
    uint8_t mac[6];
    uint32_t ipv4;
    uint32_t netmask, gateway;
    uint16_t vlan;
    uint16_t tag_bytes;     /* LEAT_NET_TAG_BYTES with a VLAN, else 0 */
    unsigned announcements; /* still to send */
    uint64_t announce_ns;   /* when the next is due */
    uint64_t to_tell;       /* a bit for each peer that is yet to get this announcement */
    uint16_t udp_port_base;
    uint16_t worker;
    uint16_t worker_count; /* datagrams to the ports of all of these are taken */
    struct {
        uint32_t ipv4; /* 0: none; who reads it sets it to 0 */
        uint8_t mac[6];
    } spoke;            /* the sender of the last ARP packet that the other workers need */
    uint64_t now_ns;    /* the caller's clock, of this pass */
    uint64_t learnable; /* a bit for each peer that is ASKING or LEARNED */
    struct sources sources;
    struct leat_net_peer peers[LEAT_PORT_PEERS_MAX];
};

enum leat_net_action {
    LEAT_NET_NOTHING,  /* dropped or taken, and counted */
    LEAT_NET_DATAGRAM, /* for the worker that ret->worker names */
    LEAT_NET_REPLY,    /* the frame was turned into an answer: send ret->length_bytes of it back */
};

struct leat_net_datagram {
    uint32_t payload_offset; /* DATAGRAM: in the frame */
    uint32_t length_bytes;   /* DATAGRAM: of the payload; REPLY: of the frame */
    struct source source;
    /* An index or LEAT_PORT_STRANGER. SOURCES_NONE only for a HELLO to another worker, which may
     * admit it. */
    unsigned peer;
    unsigned worker; /* DATAGRAM: whose UDP port it came to; under worker_count */
};

/* What the device says about a received frame's checksums. */
enum leat_net_checksum { LEAT_NET_CHECKSUM_UNKNOWN, LEAT_NET_CHECKSUM_GOOD };

void leat_net_init(struct leat_net *net, const struct leat_port_config *config,
                   const uint8_t mac[6]);

/* As leat_port_set_peer(), for a peer that has an `ipv4`. */
void leat_net_set_peer(struct leat_net *net, unsigned index, const struct leat_port_peer *given);
/* True if `index` stands for exactly this peer. */
bool leat_net_has_peer(const struct leat_net *net, unsigned index,
                       const struct leat_port_peer *given);

/* Judges one frame, hostile until proven otherwise. May rewrite it in place (REPLY); a reply is
 * never longer than what it answers, but an ARP packet's padding is dropped. */
enum leat_net_action leat_net_receive(struct leat_net *net, struct leat_port_counters *counters,
                                      uint8_t *frame, uint32_t frame_bytes,
                                      enum leat_net_checksum checksum,
                                      struct leat_net_datagram *ret);

static inline bool leat_net_peer_is_known(const struct leat_net *net, unsigned peer)
{
    return net->peers[peer].state >= LEAT_NET_ARP_FIXED;
}

/* What another worker of this process learned of an address. */
void leat_net_learn(struct leat_net *net, uint32_t ipv4, const uint8_t mac[6]);

/* True if leat_net_write_headers() addressed `headers` to `peer`, or to a node at a port just above
 * its own. */
bool leat_net_headers_are_to(const struct leat_net *net, unsigned peer,
                             const uint8_t headers[LEAT_NET_HEADERS_BYTES]);

/* The 42 bytes in front of a payload of `payload_bytes` to worker `worker` of `peer`, whose
 * hardware address is known. */
void leat_net_write_headers(const struct leat_net *net, unsigned peer, unsigned worker,
                            uint32_t payload_bytes, uint8_t headers[LEAT_NET_HEADERS_BYTES]);

/* Sends from `mac` from now on. Worker 0 announces it by gratuitous ARP, and by a request to each
 * peer, since af_xdp takes only the ARP packets for its own address. */
void leat_net_change_mac(struct leat_net *net, const uint8_t mac[6]);

/* Tags the frame that begins at `tagged` + LEAT_NET_TAG_BYTES. It then begins at `tagged`. */
void leat_net_tag(const struct leat_net *net, uint8_t *tagged);

/* The reverse. False: the frame is not in this port's VLAN, and is unchanged. */
bool leat_net_untag(const struct leat_net *net, uint8_t *tagged, uint32_t frame_bytes);

/* True when an ARP request is due: `frame` holds it. Call until it is false. */
bool leat_net_arp_due(struct leat_net *net, uint64_t now_ns, uint8_t frame[LEAT_NET_ARP_BYTES]);

/* The Internet checksum (RFC 1071) of `length_bytes`, in network order, on top of the running
 * `sum`; not yet complemented. */
uint32_t leat_net_sum(uint32_t sum, const uint8_t *bytes, uint32_t length_bytes);
uint16_t leat_net_fold(uint32_t sum);

#endif
