/* SPDX-License-Identifier: Apache-2.0
 *
 * The port of kind LEAT_PORT_UDP: the datagrams of the DPDK ports, through kernel sockets. Each
 * udp_x() does what port.h says of leat_port_x(), which calls it. Private to dataplane/.
 *
 *   udp_open.c     the sockets
 *   udp_peers.c    adds, changes and removes peers
 *   udp_names.c    host names, resolved in the background
 *   udp_send.c     a queue for each peer, sent with sendmmsg and segmentation offload (GSO)
 *   udp_path.c     the route's MTU, and errors that the kernel reports later
 *   udp_receive.c  recvmmsg, and the splitting of coalesced datagrams (GRO)
 *   udp_flow.c     keeps a sender from overflowing the receiver's socket buffer
 *
 * Worker w has one receiving socket at the node's port + w, so workers share nothing. It sends
 * through a further socket for each peer, bound to the same port. The kernel charges a socket for
 * datagrams that wait for ARP, so with one socket a dead peer would hold up the living ones.
 *
 * GSO is used only to a peer that takes part in flow control, which shows that it is a kernel
 * socket too. On a veth, a DPDK node would get the unsegmented packet and an unfinished checksum.
 * Other peers get single datagrams without a UDP checksum, as from a DPDK node.
 *
 * Threads: the worker. Tests: tests/dataplane/test_udp.c, tests/system/network/test_udp.py.
 */
#ifndef LEAT_DATAPLANE_UDP_H
#define LEAT_DATAPLANE_UDP_H

#include <netinet/in.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "dataplane/port.h"
#include "sources.h"
#include "udp_flow.h"

_Static_assert(sizeof(struct udp_flow_message) == LEAT_PORT_FLOW_BYTES, "as the guard expects");

#define UDP_HEADERS_BYTES 28u    /* IPv4 and UDP */
#define UDP_PAYLOAD_MAX   65507u /* of one packet before segmentation */
#define UDP_SEGMENTS_MAX  64u    /* the least limit of any kernel with GSO */
/* Two full packets of 44 datagrams for senders who can wait, and 16 places for those who cannot. */
#define UDP_QUEUE_PATIENT 88u
#define UDP_QUEUE_MAX     (UDP_QUEUE_PATIENT + 16u)
#define UDP_RECEIVE_MAX   LEAT_PORT_BURST_MAX /* packets of one recvmmsg */
#define UDP_RECEIVE_BYTES 65536u

/* A host name and its current address. */
struct udp_name {
    struct udp_name *next; /* with `users`, under udp_names.c's lock */
    unsigned users;
    _Atomic uint32_t ipv4; /* host byte order; 0: not resolved yet */
    atomic_bool tried;
    char text[];
};

struct udp_datagram {
    uint8_t *bytes; /* its own slot of the port's memory */
    uint16_t length_bytes;
    uint8_t worker;
    bool is_flow; /* a message of udp_flow.h */
};

struct udp_peer {
    uint32_t ipv4; /* host byte order; 0: not resolved yet */
    uint16_t port_base;
    struct udp_name *name;  /* NULL: the address is fixed */
    int fd;                 /* for sending; the port's own if the kernel refused another */
    bool offloads;          /* `fd` is set up for GSO */
    bool unreachable;       /* the last send failed for lack of a route */
    uint64_t gso_retry_ns;  /* the kernel refused GSO: none until then */
    uint64_t busy_ns;       /* when it last sent much */
    uint64_t path_until_ns; /* path_bytes holds until then */
    uint32_t path_bytes;    /* the longest datagram that the route takes */
    uint32_t bundle_max;
    unsigned worker_end; /* flows[] from here on were never sent on */
    unsigned queued;
    struct udp_datagram queue[UDP_QUEUE_MAX];
    struct udp_flow flows[LEAT_WORKERS_MAX];
    uint32_t received_bytes; /* since the last look */
};

/* What the last recvmmsg returned, and how much of it was handed out. */
struct udp_inbox {
    unsigned count, next;
    uint32_t offset;  /* in packet `next` */
    unsigned held;    /* datagrams handed out and not released; they pin the buffers */
    uint8_t *buffers; /* UDP_RECEIVE_MAX of UDP_RECEIVE_BYTES */
    struct mmsghdr messages[UDP_RECEIVE_MAX];
    struct iovec vectors[UDP_RECEIVE_MAX];
    struct sockaddr_in sources[UDP_RECEIVE_MAX];
    _Alignas(struct cmsghdr) char controls[UDP_RECEIVE_MAX][2 * CMSG_SPACE(sizeof(uint32_t))];
};

/* The largest datagram of any peer, whatever this node's MTU. */
#define UDP_DATAGRAM_BYTES_MAX LEAT_PORT_MTU_MAX

struct udp_port {
    int fd;
    struct leat_port_counters *counters;
    struct leat_flow_guard guard;
    uint64_t now_ns, look_ns;
    uint32_t datagram_bytes_max;
    uint32_t buffer_bytes; /* for receiving, as the kernel counts */
    uint32_t budget_bytes; /* of it for one sender */
    bool bundles, gso, gro;
    void *memory;
    size_t memory_bytes;
    uint8_t *slots; /* in `memory`: UDP_QUEUE_MAX for each index, touched when first used */
    size_t slot_bytes;
    struct sockaddr_in address; /* that the sockets are bound to */
    uint16_t port_base;
    uint32_t asked_buffer_bytes;
    bool shares;            /* the kernel lets further sockets join the port */
    bool slept;             /* since the last recvmmsg */
    uint64_t unsent;        /* a bit for each peer whose queue may hold something */
    struct sources sources; /* also says which entries of `peers` are valid */
    struct udp_peer peers[LEAT_PORT_PEERS_MAX];
    struct udp_inbox inbox;
};

/* ---- udp_open.c ---- */

int udp_open(const struct leat_port_config *config, struct leat_port_counters *counters,
             struct udp_port **ret_port, char *error, unsigned error_bytes);
void udp_close(struct udp_port *port);
void udp_describe(const struct udp_port *port, char *text, size_t text_bytes);

/* A socket for one more peer; the port's own where the kernel refuses another. */
int udp_open_sender(const struct udp_port *port);

/* ---- udp_path.c ---- */

/* Empties the error queue of the peer's socket. True: it held an ICMP error, so the last send may
 * have failed for another datagram. */
bool udp_path_take_errors(struct udp_port *port, struct udp_peer *peer);

static inline uint32_t udp_path_bytes(const struct udp_port *port, const struct udp_peer *peer)
{
    return port->now_ns < peer->path_until_ns && peer->path_bytes < port->datagram_bytes_max
               ? peer->path_bytes
               : port->datagram_bytes_max;
}

/* ---- udp_peers.c ---- */

int udp_set_peer(struct udp_port *port, unsigned index, const struct leat_port_peer *given);
/* Takes the newest address of a peer that has a name. */
void udp_peer_follow_name(struct udp_port *port, unsigned index);

/* ---- udp_names.c ---- */

/* Blocks. Returns 0 or getaddrinfo's error. */
int udp_name_resolve(const char *text, uint32_t *ret_ipv4);
/* The resolving threads will run on the CPUs of the caller, not on a worker's. Opening thread. */
void udp_names_prepare(void);
/* Keeps resolving a name in the background until its last user releases it. Neither waits for a
 * lookup. NULL: out of memory or threads. Any thread. */
struct udp_name *udp_name_follow(const char *text);
void udp_name_release(struct udp_name *name);

/* ---- udp_send.c ---- */

int udp_send(struct udp_port *port, unsigned peer, unsigned worker, const void *header,
             uint32_t header_bytes, const void *payload, uint32_t payload_bytes);
bool udp_is_full(struct udp_port *port, unsigned peer);
void udp_flush(struct udp_port *port);
bool udp_has_unsent(const struct udp_port *port);
/* False: the guard has no key for it. */
bool udp_send_flow(struct udp_port *port, struct udp_peer *peer, unsigned worker,
                   const struct udp_flow_message *message);

static inline bool udp_peer_is_up(const struct udp_port *port, unsigned peer)
{
    return sources_have(&port->sources, peer) && port->peers[peer].ipv4 != 0 &&
           !port->peers[peer].unreachable;
}

/* ---- udp_receive.c ---- */

void udp_receive_init(struct udp_port *port);
unsigned udp_receive(struct udp_port *port, uint64_t now_ns, struct leat_packet *packets,
                     unsigned max);
void udp_release(struct udp_port *port, unsigned count);

/* A packet's cookie is its entry of the inbox's `sources`. */
static inline struct source udp_source(const struct sockaddr_in *address)
{
    return (struct source){ntohl(address->sin_addr.s_addr), ntohs(address->sin_port)};
}

static inline bool udp_has_received(const struct udp_port *port)
{
    return port->inbox.next < port->inbox.count;
}

#endif
