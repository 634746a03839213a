/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the DPDK port share. Private to dataplane/dpdk/port_*.c, the only files of the
 * project that see an rte type (rule X1).
 *
 *   port_eal.c     starts and ends the EAL, quietly and without a file left behind
 *   port_plugins.c which drivers a shared EAL loads
 *   port_open.c    opens and closes a worker's port, and the host of all workers' ports
 *   port_device.c  makes the host's devices, their queues and buffer pools
 *   port_steer.c   a PCI device's queues: flow rules, RSS, or one queue
 *   port_peers.c   changes the peers of an open port
 *   port_receive.c the receiving side of a pass
 *   port_send.c    the sending side
 *   port_references.c payloads that a device reads from an arena
 *   port_dma.c     maps arenas for a card
 *   port_handover.c what one worker's port gives to another's
 *   port_memif.c   memif's links: exclusion of control path and bursts, reconnection (rule X2)
 *   port_bell.c    doorbells between sleeping nodes of memif links
 *   port_sockets.c the kernel sockets of af_packet and af_xdp, for a sleeping worker
 *   port_reset.c   starts a card again after it was reset
 *   port_silence.c notices a card that has stopped receiving
 *   port_xdp.c     the XDP program that leaves the host's traffic to the kernel
 *   port_watch.c   what is looked at now and then, off the workers: links, MTUs, the device's drops
 */
#ifndef LEAT_DATAPLANE_PORT_DPDK_H
#define LEAT_DATAPLANE_PORT_DPDK_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <rte_alarm.h>
#include <rte_ethdev.h>
#include <rte_flow.h>
#include <rte_mbuf.h>

#include "buffers.h"
#include "dataplane/doorbell.h"
#include "dataplane/port.h"
#include "interface.h"
#include "net.h"
#include "udp.h"

#define PORT_COUNT_MAX      64u /* ports of one process: its workers */
#define PORT_NAME_BYTES     64u
#define PORT_PATH_BYTES     108u /* sockaddr_un's */
#define PORT_DESCRIBE_BYTES 256u
#define PORT_QUEUES_MAX     LEAT_WORKERS_MAX /* of one device, in each direction */
#define PORT_LOOK_NS        100000000u       /* between looks at what is not looked at per pass */
#define PORT_ERROR_BYTES    160u
#define PORT_CAPTURE_BYTES  320u

/* A card's recovery: see port_reset.c. */
struct port_reset {
    const char *_Atomic wanted;         /* why; NULL: it is not */
    atomic_uint round;                  /* raised once `running` and `up` are false */
    atomic_uint seen[LEAT_WORKERS_MAX]; /* each worker's copy of `round`, made outside any burst */
    atomic_bool done;                   /* by the thread */
    atomic_uint count;                  /* of completed recoveries */
    enum { PORT_RESET_IDLE, PORT_RESET_WAITING, PORT_RESET_WORKING, PORT_RESET_ABANDONED } state;
    unsigned failed_looks; /* in a row, at the card's statistics */
    pthread_t thread;
    atomic_bool cancelled;
    bool may_repeat;       /* its driver takes another reset after one that failed */
    bool is_abandoned;     /* by the thread, before `done`: the driver must not be called again */
    atomic_bool has_heard; /* a peer, since worker 0's last look */
};

/* A device, shared by the workers. Workers write only to its `reset`. */
struct port_device {
    struct port_host *host;
    char name[PORT_NAME_BYTES];
    char interface[PORT_NAME_BYTES]; /* its name or PCI address; memif: empty */
    _Atomic uint64_t mac;            /* its six bytes; a reset may change them */
    uint16_t ethdev;
    uint16_t rx_queue_count; /* queue q is polled by worker q % workers */
    uint16_t tx_queue_count; /* worker w sends on queue w, or through worker w % queues */
    unsigned peer;           /* memif: whom the link leads to */
    struct rte_device *handle;
    bool chains;            /* is set up to send a frame from several buffers */
    bool sums_ip, sums_udp; /* computes checksums of what is sent */
    bool filters_vlans;
    /* memif: written by the control thread, see port_memif.c */
    bool client;
    char path[PORT_PATH_BYTES]; /* of the link's socket */
    atomic_bool running;        /* bursts are allowed */
    atomic_bool up;             /* memif: the peer is connected; else: the link is up */
    atomic_uint connections;    /* memif: how often the link came up */
    /* written by port_watch.c */
    atomic_uint datagram_bytes_max; /* behind UDP, by the interface's MTU and the configured */
    _Atomic uint64_t rx_no_buffer, rx_missed;
    struct port_reset reset;
};

/* A wait for a card to free buffers: see port_references.c. */
struct port_recall {
    uint64_t taken_first, taken_last; /* the lane's `taken` at the recall, and at the last look */
    uint64_t moved_ns;
};

/* One worker's end of a device. */
struct port_lane {
    struct port_device *device;
    bool was_up;
    uint16_t next_queue; /* whose turn it is to be polled first */
    unsigned queued;
    struct rte_mbuf *queue[LEAT_PORT_BURST_MAX];
    uint32_t queued_bytes[LEAT_PORT_BURST_MAX]; /* behind UDP; 0: a frame of ours, not a datagram */
    uint64_t flushes;       /* what was queued before the last one is the device's */
    uint64_t taken;         /* frames, by the device */
    uint64_t taken_seen;    /* at the last look */
    unsigned stalled_looks; /* in a row, with frames queued and none taken */
    bool has_heard;         /* a peer, since the last look */
    struct port_recall recall;
    struct port_bell_page *bells; /* the peer's; NULL: it has none */
    struct leat_doorbell bell;    /* of the peer's worker that receives from this one */
    unsigned bells_of;            /* the device's `connections` when they were opened */
};

/* The newest datagram to a peer: while it is queued, more may be put into it. */
struct port_bundle {
    unsigned place;   /* in its lane's queue */
    unsigned worker;  /* of the peer */
    uint64_t flushes; /* of its lane, when it was queued; UINT64_MAX: none yet */
};

/* What goes from one worker's port to another's. It names no peer, because each worker changes its
 * peers at its own time. */
enum port_item_kind { PORT_ITEM_DATAGRAM, PORT_ITEM_SEND, PORT_ITEM_ARP };
struct port_item {
    struct rte_mbuf *mbuf;
    union {
        void *data;      /* DATAGRAM */
        uint8_t mac[6];  /* ARP */
        uint64_t device; /* SEND: index */
    };
    union {
        uint32_t length_bytes; /* behind UDP */
        uint32_t ipv4;         /* ARP */
    };
    uint16_t kind; /* enum port_item_kind */
};

/* One producer, one consumer. Positions count on for ever; each end keeps a copy of the other's. */
struct port_ring {
    _Alignas(64) atomic_uint filled; /* the producer's */
    unsigned freed_seen;
    _Alignas(64) atomic_uint freed; /* the consumer's */
    unsigned filled_seen;
    _Alignas(64) struct port_item items[LEAT_PORT_HANDOVER_MAX];
};

#define PORT_SOCKETS_MAX PORT_COUNT_MAX

struct port_sockets {
    unsigned count;
    int fds[PORT_SOCKETS_MAX];
};

/* Written under port_dma.c's lock. */
struct port_dma {
    _Atomic uint64_t maps, unmaps, refusals;
    char last_why[LEAT_PORT_WHY_BYTES];
};

/* The private data of a pool of packet buffers. */
struct port_pool {
    struct rte_pktmbuf_pool_private mbufs; /* DPDK expects it first */
    atomic_uint retained;
};

/* The thread that looks after a host's cards: see port_watch.c. */
struct port_watch {
    pthread_t thread;
    sem_t stop;
    bool has_thread;
    unsigned grace_looks; /* that are left for the first card's link to come up */
    bool runs_timers;     /* a driver needs DPDK's timers */
    atomic_bool switches; /* by worker 0: the other card is to send, if it has a link */
};

/* How long the active card has received nothing: see port_silence.c. Worker 0's. */
struct port_silence {
    unsigned device;      /* the index of the one that is watched */
    bool has_heard;       /* since it became active and got its link */
    bool is_on_trial;     /* it replaces a silent card, and has not heard a peer yet */
    unsigned looks;       /* in a row */
    unsigned doublings;   /* of the looks that a card is given */
    unsigned sound_looks; /* since the last reset */
};

/* What the ports of one node's workers share. */
struct port_host {
    struct port_host *next; /* of the process */
    enum leat_port_kind kind;
    uint32_t node_id;
    uint16_t worker_count;
    uint16_t mtu_bytes;
    uint16_t udp_port_base;
    uint16_t vlan;
    unsigned retained_max;       /* buffers of one receive pool */
    int xdp_claim;               /* a socket that claims the interface; -1: none */
    bool has_backup;             /* devices[1] is the backup of devices[0] */
    atomic_uint active;          /* which of the two sends; stored before their `up` */
    char where[PORT_PATH_BYTES]; /* interface or directory */
    unsigned slot;               /* worker 0's, for names */
    unsigned device_count;
    struct port_device devices[LEAT_PORT_MEMIF_PEERS_MAX];
    struct rte_mempool *rx_pools[PORT_QUEUES_MAX]; /* by queue number, of all devices */
    struct rte_mempool
        *tx_pools[LEAT_WORKERS_MAX]; /* outlive a worker's port: devices hold buffers */
    const char *steering;            /* several workers: how datagrams find theirs */
    struct port_ring *rings;         /* [to][from]; NULL with one worker */
    struct leat_port *ports[LEAT_WORKERS_MAX];
    struct port_sockets sockets;  /* af_packet and af_xdp with one sleeping worker; else none */
    struct port_bell_page *bells; /* memif */
    struct port_references *references[LEAT_WORKERS_MAX]; /* outlive a worker's port too */
    struct port_dma dma;
    struct port_watch watch;
    struct port_silence silence;
};

struct leat_port {
    struct udp_port *udp; /* kind UDP: it does the work, and there is no host, lane or pool */
    struct leat_port_config config; /* its strings are not kept */
    unsigned slot;                  /* of the process's ports: names, memif gate */
    struct port_host *host;
    bool registered; /* the worker's thread, with DPDK, by us */
    struct leat_net net;
    struct leat_port_counters counters;
    struct rte_mempool *rx_pool; /* the host's, of the worker's first queue; NULL: it has none */
    struct rte_mempool *tx_pool; /* never the RX pool: af_xdp takes RX buffers for its own memory */
    struct rte_mbuf *draft;      /* leat_port_draft(); NULL: none is taken */
    uint16_t worker, worker_count;
    uint16_t via;          /* the worker whose queue is sent on: mostly this one */
    unsigned device_count; /* the host's */
    unsigned active;       /* the lane that sends; not used by memif */
    unsigned first_device; /* whose turn it is to be asked first */
    uint64_t look_ns;      /* when to look at what is not looked at per pass */
    struct port_lane lanes[LEAT_PORT_MEMIF_PEERS_MAX];
    struct port_bundle bundles[LEAT_PORT_PEERS_MAX];
    uint32_t bundle_max[LEAT_PORT_PEERS_MAX];
    struct port_references *references; /* NULL: all payloads are copied */
    const char *obstacle;               /* why, if references were asked for */
    unsigned recalling;                 /* a bit for each lane */
    bool may_hold_more;                 /* the last receive may have left datagrams in a queue */
    unsigned bell_rings;                /* that are still to be read from the FIFO */
    unsigned bell_sleeps;
    struct leat_doorbell bell;
    char describe[PORT_DESCRIBE_BYTES];
};

static inline struct port_lane *port_lane_of(struct leat_port *port, unsigned peer)
{
    return &port->lanes[port->config.kind == LEAT_PORT_MEMIF ? peer : port->active];
}

static inline bool port_is_memif(const struct leat_port *port)
{
    return port->config.kind == LEAT_PORT_MEMIF;
}

/* A received mbuf keeps its source here. */
static inline void port_keep_source(struct rte_mbuf *mbuf, struct source source)
{
    mbuf->hash.fdir.hi = source.ipv4;
    mbuf->hash.fdir.lo = source.udp_port;
}

static inline struct source port_source(const struct rte_mbuf *mbuf)
{
    return (struct source){mbuf->hash.fdir.hi, (uint16_t)mbuf->hash.fdir.lo};
}

/* --- port_eal.c */

/* Errors that DPDK logs on this thread between the two calls, joined into one line. Nested
 * captures are not allowed. */
struct port_log_capture {
    char lines[PORT_CAPTURE_BYTES];
};
void port_log_capture_begin(struct port_log_capture *capture);
void port_log_capture_end(void);

/* Writes "what: the captured lines or `why`". Returns `result`. */
int port_error(char *error, unsigned error_bytes, const char *what,
               const struct port_log_capture *capture, const char *why, int result);

bool port_eal_is_running(void);
/* True if the dataplane got its `spare_mib`. */
bool port_eal_has_spare(void);

/* The NUMA node of packet memory, or SOCKET_ID_ANY. */
int port_eal_numa_node(void);

/* Adds the likely cause and its remedy to the error of a card that could not be opened. */
void port_eal_explain(const char *address, char *error, unsigned error_bytes);

/* --- port_plugins.c */

void port_plugins_hide(bool hidden);

/* How this build gets a driver that it lacks. */
const char *port_plugins_remedy(void);

/* --- port_reset.c */

/* Before the host is watched, and after. */
void port_reset_open(struct port_device *device);
void port_reset_close(struct port_device *device);

/* Any thread. `why` is a literal that follows the card's name in the log. */
void port_reset_ask(struct port_device *device, const char *why);

/* On a worker, at each of its looks: asks for a reset if the card has stopped taking frames. */
void port_reset_if_stalled(struct port_lane *lane);

/* On the watch thread, at each look. True: the card is out of service and must not be touched. */
bool port_reset_step(struct port_device *device);

/* True if any card of the process was given up. */
bool port_reset_has_abandoned(void);

/* --- port_silence.c */

/* On each worker of a card, at each of its looks. */
void port_silence_look(struct leat_port *port);

/* --- port_xdp.c */

/* Claims the host's interface, and builds the program for the node's address. The caller closes
 * the descriptor of its object file. */
int port_xdp_open(struct port_host *host, uint32_t ipv4, int *ret_program_fd, char *error,
                  unsigned error_bytes);

/* --- port_device.c */

/* Why the configuration cannot be; NULL: it can. */
const char *port_device_fault(const struct leat_port_config *config);

/* Makes all devices of `host` (its device_count grows as they come) and their receive pools;
 * memif's are left to be started. The other undoes it; of memif's, which the control thread has
 * closed, the pools. */
int port_device_open_all(struct port_host *host, const struct leat_port_config *config, char *error,
                         unsigned error_bytes);
void port_device_close_all(struct port_host *host);

/* Resets a card that no worker uses, and starts it again. Returns 0 or a negative error.
 * LEAT_ECLOSED: the driver is left in a state in which no call is safe. */
int port_device_restart(struct port_device *device);

struct rte_mempool *port_device_pool(const struct port_host *host, const char *name, unsigned queue,
                                     unsigned count);
/* Of mbufs without a buffer. */
struct rte_mempool *port_device_tail_pool(const struct port_host *host, unsigned worker);

extern const char *const port_device_drivers[]; /* by kind */

/* --- port_steer.c */

/* Queues and RSS for a PCI device of `worker_count` workers. */
void port_steer_configure(struct port_device *device, const struct rte_eth_dev_info *info,
                          uint16_t worker_count, struct rte_eth_conf *conf);

/* Once it is started: flow rules by UDP port where it has them. Says in a few words what it does.
 */
const char *port_steer_start(const struct port_device *device, uint16_t udp_port_base,
                             uint16_t worker_count);

/* --- port_sockets.c */

/* The process's sockets of the kind's address family, without those of `except` (or NULL). */
void port_sockets_list(enum leat_port_kind kind, const struct port_sockets *except,
                       struct port_sockets *ret_sockets);

/* An interface that goes down leaves an error on its sockets, which would end every wait. */
void port_sockets_clear_errors(const struct port_sockets *sockets);

/* --- port_watch.c */

/* Begins and ends looking after the host's devices. Calling thread: open's and close's. Adding
 * returns 0, or LEAT_ESYSTEM without a thread. The host is to be removed in either case. */
int port_watch_add(struct port_host *host);
void port_watch_remove(struct port_host *host);

/* --- port_handover.c */

int port_handover_open(struct port_host *host);
void port_handover_close(struct port_host *host); /* frees what waits */

/* To worker `to` of the same host. False: its ring is full, and `item` is still the caller's. */
bool port_handover_push(struct leat_port *port, unsigned to, const struct port_item *item);

/* Takes what other workers gave, up to `max` datagrams. */
unsigned port_handover_take(struct leat_port *port, struct leat_packet *packets, unsigned max);

/* Tells the other workers what the last frame said of its sender, if it was an ARP packet. */
void port_handover_learned(struct leat_port *port);

/* --- port_memif.c */

/* Runs `function` on the control thread and waits for it. Returns 0 or LEAT_ESYSTEM. */
int port_control_do(void (*function)(void *), void *argument);

/* Called by leat_dataplane_start: finds the control thread and the interposed functions. */
int port_memif_start(void);
void port_memif_stop(void);

/* Settles the device's role and socket and makes its arguments. Removes a dead server's socket
 * file. */
int port_memif_arguments(const struct leat_port_config *config, struct port_device *device,
                         char *arguments, unsigned bytes, char *error, unsigned error_bytes);

/* Hands configured links to the control thread, which starts them and keeps them connected; and
 * takes them back, stopped and closed. Calling thread: open's and close's. */
void port_memif_add(struct port_host *host);
void port_memif_remove(struct port_host *host);

/* The worker's side of the exclusion, around each burst: false means that the control path has
 * the links now and the burst is to be skipped. */
bool port_memif_enter(const struct leat_port *port);
void port_memif_leave(const struct leat_port *port);

/* --- port_bell.c */

/* Worker 0's call creates the files of all workers. */
int port_bell_open(struct leat_port *port, char *error, unsigned error_bytes);
void port_bell_close(struct leat_port *port);
void port_bell_remove(struct port_host *host);

/* Opens the peer's doorbell after its link came up. */
void port_bell_connect(struct leat_port *port, struct port_lane *lane);

static inline void port_bell_follow_link(struct leat_port *port, struct port_lane *lane)
{
    if (lane->bells_of != atomic_load_explicit(&lane->device->connections, memory_order_relaxed))
        port_bell_connect(port, lane);
}

/* --- port_dma.c */

/* Why the port cannot send by reference; NULL: it can. */
const char *port_dma_obstacle(const struct leat_port *port);

/* The closing port's mappings stay until port_dma_close(), when the cards are stopped. */
void port_dma_leave(const struct leat_port *port);
void port_dma_close(const struct port_host *host);

/* --- port_references.c */

int port_references_open(struct leat_port *port);
void port_references_free(struct port_references *references);

/* Chains the payload to `head` where it lies. False: it must be copied. */
bool port_references_chain(struct leat_port *port, const struct port_lane *lane,
                           struct rte_mbuf *head, const void *payload, uint32_t payload_bytes,
                           uint32_t arena, uint64_t payload_pos);

/* After a flush, while `recalling` is not 0. */
void port_references_recall(struct leat_port *port);

/* --- port_send.c */

void port_send_init(struct leat_port *port);

/* Queues a finished frame of ours (ARP, ICMP) on a lane. */
void port_send_frame(struct leat_port *port, struct port_lane *lane, const uint8_t *frame,
                     uint32_t frame_bytes);

/* Queues what another worker sends through this one's queue. False: that is full. */
bool port_send_for_other(struct leat_port *port, const struct port_item *item);

/* Frees what is still queued. */
void port_send_drop_all(struct leat_port *port);
void port_send_drop_peer(struct leat_port *port, unsigned peer);

#endif
