/* SPDX-License-Identifier: Apache-2.0
 *
 * The network port of one worker: UDP datagrams to and from peers, without the kernel's network
 * stack. Plain functions over an opaque struct, chosen at link time (rule X1): production links
 * dataplane/dpdk/, the simulator its own. No rte type is visible here.
 *
 * One process, one EAL: leat_dataplane_start() once, then one port per worker. The workers of a
 * node share its devices and nothing that needs a lock (docs/adr/0013): each sends on a queue of
 * its own and polls the receive queues that are its; a datagram that comes to another worker is
 * handed over in memory. So the ports of one node are opened by ONE thread, worker 0's first, and
 * closed by one thread in the reverse order, after their workers have stopped using them.
 *
 * Threads: everything else only on the worker that owns the port. A worker's thread brackets its
 * use of the port with leat_port_thread_begin and _end.
 *
 * Ownership: received packets are the port's and must be given back by leat_port_release(); what
 * `leat_port_send` takes as `header` is copied at once, the payload range may be referenced until
 * the port no longer reports it (leat_port_lowest_referenced).
 */
#ifndef LEAT_DATAPLANE_PORT_H
#define LEAT_DATAPLANE_PORT_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_WORKERS_MAX          16u
#define LEAT_PORT_PEERS_MAX       63u
#define LEAT_PORT_MEMIF_PEERS_MAX 7u         /* each is a device that every pass polls */
#define LEAT_PORT_STRANGER        UINT16_MAX /* as a packet's peer: leat_port_admit_strangers() */
#define LEAT_PORT_BURST_MAX       64u
#define LEAT_WORKERS_MAX          16u /* of one process */
/* Datagrams, or ARP news, that wait for one worker from one other: four bursts. */
#define LEAT_PORT_HANDOVER_MAX 256u

enum leat_port_kind {
    LEAT_PORT_MEMIF,     /* same host, one link per pair of nodes; one trust domain */
    LEAT_PORT_AF_PACKET, /* any kernel interface */
    LEAT_PORT_AF_XDP,    /* any kernel interface with an XDP program */
    LEAT_PORT_PCI,       /* a device bound to vfio-pci */
    LEAT_PORT_UDP,       /* kernel sockets, without DPDK (dataplane/udp/) */
};

struct leat_port_peer {
    uint32_t node_id;
    uint32_t ipv4;  /* host byte order */
    uint8_t mac[6]; /* all zero: ask by ARP */
    /* 0: as many as this node has. memif makes as many queue pairs as the larger of both nodes'
     * counts: two nodes that were told different things do not connect (the link stays down). */
    uint16_t worker_count;
    uint16_t udp_port_base; /* 0: the same as this node's */
    const char *host;       /* UDP: a name to resolve instead of `ipv4`; NULL: none */
};

/* What mtu_bytes may be. A frame of af_xdp's memory is a page at most. */
#define LEAT_PORT_MTU_MIN        1280u
#define LEAT_PORT_MTU_MAX        9000u
#define LEAT_PORT_MTU_AF_XDP_MAX 1500u

/* MEMIF: a link's socket in memif_dir, of the lower id, the higher one, and the count of queues. */
#define LEAT_PORT_MEMIF_SOCKET "%s/%u-%u-q%u.sock"

/* UDP: the port's flow control messages (udp_flow.h) pass through the node, which has the
 * keys. The port calls both functions on the worker, also from within leat_port_send(). */
#define LEAT_PORT_FLOW_BYTES 24u
struct leat_packet;
struct leat_flow_guard {
    void *context; /* NULL: the messages travel as they are */
    /* Writes a message's datagram, of at most LEAT_SEALED_FLOW_BYTES. Returns its length, or 0 if
     * there is no key. */
    uint32_t (*seal)(void *context, unsigned peer, unsigned worker, const void *message,
                     uint8_t *ret_datagram);
    /* Returns the message in a datagram from the port of the peer's `worker`, or NULL if the
     * datagram is refused. */
    const void *(*open)(void *context, const struct leat_packet *packet, unsigned worker);
};

struct leat_port_config {
    enum leat_port_kind kind;
    uint32_t node_id;
    uint32_t ipv4;    /* host byte order */
    uint32_t netmask; /* peers outside it are reached through `gateway`; 0: all are on the link */
    uint32_t gateway;
    uint16_t vlan; /* 802.1Q id of every frame; 0: untagged */
    uint16_t udp_port_base;
    uint16_t worker;       /* under worker_count */
    uint16_t worker_count; /* of this process; 0 means 1. The same in each of its ports */
    uint16_t mtu_bytes;    /* of the IP datagram; the interface must carry as much */
    uint16_t peer_count;
    uint16_t tx_buffer_count; /* packet buffers for sending; 0: the default (tests) */
    bool bundles; /* what goes to one worker in one burst shares datagrams: leat_port_send() */
    bool sleeps;  /* the worker sleeps until the port wakes it: leat_port_sleep_begin() */
    bool reference_payloads;      /* PCI, and MEMIF in tests: send from arenas, leat_port_map() */
    const char *interface;        /* AF_PACKET, AF_XDP: kernel interface; PCI: device address */
    const char *backup;           /* AF_PACKET, PCI: takes over when the link is down; NULL: none */
    const char *arguments;        /* for DPDK's driver, as KEY=VALUE,...; NULL: none */
    const char *memif_dir;        /* MEMIF: directory of the links' sockets, shared by all nodes */
    const char *host;             /* UDP: this node's name, instead of `ipv4`; NULL: none */
    uint32_t socket_buffer_bytes; /* UDP: asked of the kernel, each way; 0: the default */
    uint32_t retained_bytes;      /* that a worker wants to retain, see leat_port_retain() */
    struct leat_flow_guard flow_guard;
    struct leat_port_peer peers[LEAT_PORT_PEERS_MAX];
};

struct leat_port;

/* A received datagram: the UDP payload of a known peer to this worker's port. */
struct leat_packet {
    void *data; /* at any address; the worker may overwrite it */
    uint32_t length_bytes;
    uint16_t peer;   /* its index, by source address; or LEAT_PORT_STRANGER */
    bool was_sealed; /* the worker has decrypted it, so its sender has a valid certificate */
    void *cookie;    /* the port's */
};

/* Why a packet never reached the worker, and what became of those sent. One writer: the worker. */
#define LEAT_PORT_COUNTERS(X)                                                                      \
    X(rx_packets, "datagrams delivered to the worker")                                             \
    X(rx_handed_over, "datagrams passed to another worker")                                        \
    X(rx_taken_over, "datagrams received from another worker; included in rx_packets")             \
    X(rx_drop_handover, "not passed on: the other worker's ring was full")                         \
    X(rx_bytes, "their bytes")                                                                     \
    X(rx_doorbells, "sleeps that a memif peer ended")                                              \
    X(rx_arp, "ARP packets received")                                                              \
    X(rx_icmp, "ICMP echo requests answered")                                                      \
    X(rx_drop_runt, "shorter than its headers")                                                    \
    X(rx_drop_segmented, "in more than one buffer")                                                \
    X(rx_drop_ethertype, "neither IPv4 nor ARP")                                                   \
    X(rx_drop_ip, "IPv4 header damaged, with options, or a fragment")                              \
    X(rx_drop_address, "for another address")                                                      \
    X(rx_drop_protocol, "not UDP")                                                                 \
    X(rx_drop_udp, "UDP length or checksum wrong")                                                 \
    X(rx_drop_port, "for another UDP port")                                                        \
    X(rx_drop_source, "from an address that is not a peer's")                                      \
    X(rx_no_buffer, "not received: no packet buffer (all workers; worker 0 counts)")               \
    X(rx_pool_empty, "100 ms intervals in which no receive buffer was free")                       \
    X(rx_missed, "not received: the device dropped it (all workers; worker 0 counts)")             \
    X(tx_packets, "datagrams sent")                                                                \
    X(tx_bundled, "messages added to an already queued datagram")                                  \
    X(tx_bytes, "their bytes")                                                                     \
    X(tx_arp, "ARP requests sent")                                                                 \
    X(tx_handed_over, "datagrams sent through another worker's queue")                             \
    X(tx_drop_handover, "not sent: the other worker's ring was full")                              \
    X(tx_drop_size, "not sent: larger than the path's MTU")                                        \
    X(tx_drop_full, "not sent: the device's queue was full")                                       \
    X(tx_full, "times a sender waited because the device's queue was full")                        \
    X(tx_drop_no_buffer, "not sent: no packet buffer")                                             \
    X(tx_drop_no_link, "not sent: no link to the peer")                                            \
    X(tx_drop_no_mac, "not sent: the peer's hardware address is not known yet")                    \
    X(tx_gathered, "payloads copied into the packet buffer")                                       \
    X(tx_referenced, "payloads sent by reference")                                                 \
    X(link_up, "times a link came up")                                                             \
    X(link_down, "times a link went down")                                                         \
    X(rx_drop_vlan, "not in the configured VLAN")                                                  \
    X(failovers, "times sending moved to the other interface")                                     \
    X(device_resets, "times a card was reset and started again (worker 0 counts)")                 \
    X(tx_gathered_bytes, "bytes of the payloads that were copied")                                 \
    X(tx_referenced_bytes, "bytes of the payloads that were sent by reference")                    \
    X(tx_fillers, "empty frames sent so that the card frees its buffers")                          \
    X(rx_moved_bytes, "received bytes that were copied on their way to an arena")                  \
    X(dma_maps, "arenas registered for DMA (worker 0 counts)")                                     \
    X(dma_unmaps, "arenas unregistered (worker 0 counts)")                                         \
    X(dma_refusals, "arenas that could not be registered (worker 0 counts)")

struct leat_port_counters {
#define LEAT_PORT_COUNTER_FIELD(name, text) uint64_t name;
    LEAT_PORT_COUNTERS(LEAT_PORT_COUNTER_FIELD)
#undef LEAT_PORT_COUNTER_FIELD
};

struct leat_dataplane_config {
    bool without_dpdk; /* only ports of kind LEAT_PORT_UDP will be opened: no EAL */
    bool pci;          /* a port of kind LEAT_PORT_PCI will be opened */
    const char *card;  /* its address, which decides where packet memory lies; NULL: unknown */
    bool huge_pages;   /* take them when the system has some; else always without */
    const char *file_prefix; /* distinguishes processes; NULL: made from the process id */
    unsigned memory_mib;     /* for packet buffers, see leat_port_memory_mib; 0: 64 */
    unsigned spare_mib;      /* is added if the same kind of pages has room: leat_port_spare_mib */
};

/* Starts the EAL in this process, as any user. `error` receives one line on failure. Returns 0,
 * LEAT_EINVAL, LEAT_ENOMEM or LEAT_ESYSTEM. */
int leat_dataplane_start(const struct leat_dataplane_config *config, char *error,
                         unsigned error_bytes);

/* Do the packet buffers lie in huge pages? Since the start, by any thread. */
bool leat_dataplane_has_huge_pages(void);

/* Ends it and removes every file it made. */
void leat_dataplane_stop(void);

/* What the packet buffers of all workers of such a port need: for leat_dataplane_config. */
unsigned leat_port_memory_mib(const struct leat_port_config *config);
/* What `retained_bytes` adds to that. Without this memory a port retains fewer packets. */
unsigned leat_port_spare_mib(const struct leat_port_config *config);

/* Worker 0's opens the devices, the others' attach to them by kind, node id and where. Of all
 * ports of a node only `worker`, `reference_payloads` and `flow_guard` may differ. */
int leat_port_open(const struct leat_port_config *config, struct leat_port **ret_port, char *error,
                   unsigned error_bytes);
void leat_port_close(struct leat_port *port);

/* The worker's thread says so before its first and after its last call: DPDK then gives it a cache
 * of packet buffers (without one it works, slower). Nothing to do for the thread that started the
 * dataplane, which may call them all the same. */
void leat_port_thread_begin(struct leat_port *port);
void leat_port_thread_end(struct leat_port *port);

/* One line for the log at start: PMD, offloads used, payload bytes per datagram, and
 * with several workers how a datagram finds its worker. */
const char *leat_port_describe(const struct leat_port *port);

/* The most bytes (header and payload of ours, behind UDP) that one datagram to the peer carries. A
 * kernel UDP port lowers it to what the route takes, once the kernel has refused a datagram. */
uint32_t leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer);

/* Up to `max` (at most LEAT_PORT_BURST_MAX) datagrams. `now_ns`: the pass's monotonic time (for
 * ARP). Answers ARP and ICMP echo on the way. Never blocks. */
unsigned leat_port_receive(struct leat_port *port, uint64_t now_ns, struct leat_packet *packets,
                           unsigned max);

/* Makes `index` (below LEAT_PORT_PEERS_MAX) stand for this peer, or for none if `peer` is NULL.
 * Drops what is queued for the former one. Copies `peer->host`. Each worker calls it for its own
 * port. Returns 0, or LEAT_EINVAL if the port cannot reach such a peer: memif reaches only the node
 * that had this index when the port was opened, and only UDP resolves names. LEAT_ENOMEM: no thread
 * for a name. After an error, or if the index stands for the same peer already, nothing changes.
 * Two peers may have one address: a datagram's first message then says whose it is. Sending to an
 * index without a peer drops the message. */
int leat_port_set_peer(struct leat_port *port, unsigned index, const struct leat_port_peer *peer);

/* While set, a datagram from an unknown address is delivered if it begins with a HELLO or a
 * CONFLICT. Its peer is LEAT_PORT_STRANGER. So is that of a HELLO from a peer's address that names
 * another node. */
void leat_port_admit_strangers(struct leat_port *port, bool admit);

/* The address and UDP port that a stranger's packet came from. Before the packet is released. */
void leat_port_source(const struct leat_port *port, const struct leat_packet *packet,
                      uint32_t *ret_ipv4, uint16_t *ret_udp_port);

/* Gives packets back. */
void leat_port_release(struct leat_port *port, const struct leat_packet *packets, unsigned count);

/* Keeps a packet's data valid after leat_port_release(), until its cookie is passed to
 * leat_port_release_retained(). False: the port cannot spare the buffer, and a UDP port never can.
 * The caller then copies the `used_bytes` that it needs, which count as `rx_moved_bytes`. */
bool leat_port_retain(struct leat_port *port, const struct leat_packet *packet,
                      uint32_t used_bytes);
void leat_port_release_retained(struct leat_port *port, void *const *cookies, unsigned count);

/* Queues one message to worker `worker` of peer `peer` (index): the destination, by UDP port:
 * `header` (copied now), then `payload`, which lies at position `payload_pos` of arena `arena` (a
 * small number of the caller's, under LEAT_PORT_ARENAS_MAX; UINT32_MAX: no arena, copied now).
 * Only an arena for which leat_port_map() returned true may be named.
 * Returns 0, or LEAT_EAGAIN when it was dropped (counted): the caller's timers make up for it. What
 * is larger than the path's MTU is dropped and counted too, never fragmented.
 *
 * A message is a datagram of its own, or with `bundles` one of several in it: each begins at a
 * multiple of LEAT_PORT_BUNDLE_ALIGN bytes, in the order in which they were sent, with zeros
 * between; they say themselves how long they are. */
#define LEAT_PORT_BUNDLE_ALIGN        8u
#define LEAT_PORT_ARENAS_MAX          16384u
#define LEAT_PORT_NO_ARENA            UINT32_MAX
#define LEAT_PORT_REFERENCE_BYTES_MIN 1024u /* a shorter payload is cheaper to copy */
int leat_port_send(struct leat_port *port, unsigned peer, unsigned worker, const void *header,
                   uint32_t header_bytes, const void *payload, uint32_t payload_bytes,
                   uint32_t arena, uint64_t payload_pos);

/* Room for a message in a buffer of the port, or NULL. If it is the `header` of the next
 * leat_port_send(), it is sent without a copy, and begins a datagram. */
void *leat_port_draft(struct leat_port *port, uint32_t length_bytes);

/* Messages to the peer share datagrams of so many bytes at most from now on (UINT32_MAX: of what
 * one carries). One that is longer by itself goes as it is. */
void leat_port_bundle_limit(struct leat_port *port, unsigned peer, uint32_t bytes_max);

/* Whether the queue to `peer` is full and its device takes nothing now. Who can wait for a later
 * pass asks first, and is counted; who cannot has some places more, and then takes those of others
 * who did not ask. A worker that sends through another one's queue is told so when the ring between
 * them is full too. */
bool leat_port_is_full(struct leat_port *port, unsigned peer);

/* Hands everything queued to the device. What it does not take now stays queued for the next
 * flush. */
void leat_port_flush(struct leat_port *port);

/* The lowest arena position that a queued or in-flight datagram still references; UINT64_MAX:
 * none. Reclaims what the device is done with. */
uint64_t leat_port_lowest_referenced(struct leat_port *port, uint32_t arena);

/* The caller waits for the references below `below_pos` to end. A card keeps them indefinitely
 * otherwise. The following flushes see to it. */
void leat_port_recall(struct leat_port *port, uint32_t arena, uint64_t below_pos);

/* Lets the device read an arena: whole pages, which must keep their memory until
 * leat_port_unmap(). False: the arena's payloads must be copied. `ret_why` then has the cause of a
 * failure, unless the previous failure had the same. Blocks; any thread. */
#define LEAT_PORT_WHY_BYTES 256u
bool leat_port_map(struct leat_port *port, void *bytes, uint64_t length_bytes,
                   char ret_why[LEAT_PORT_WHY_BYTES]);

/* Once nothing references the arena, or its port is closed. Blocks; any thread. */
void leat_port_unmap(const void *bytes);

/* True when a datagram can reach the peer's host now (link up, hardware address known). */
bool leat_port_peer_is_up(const struct leat_port *port, unsigned peer);

/* --- a worker that sleeps (`worker.idle: block`) */

/* The descriptors that become readable when a datagram arrives for this worker. Returns how many.
 */
unsigned leat_port_wait_fds(const struct leat_port *port, int *fds, unsigned max);

/* False: the worker must poll. A datagram may arrive without making one of them readable, or one
 * waits to be sent. */
bool leat_port_wakes(const struct leat_port *port);

/* False: the port may hold received datagrams, so the worker must run another pass.
 * With `wake` false the worker returns soon by itself, and the port need not wake it. A call that
 * returned true is followed by leat_port_sleep_end() with the same `wake`. */
bool leat_port_sleep_begin(struct leat_port *port, bool wake);
void leat_port_sleep_end(struct leat_port *port, bool wake);

const struct leat_port_counters *leat_port_counters(const struct leat_port *port);

#endif
