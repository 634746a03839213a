/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes the devices that the workers of a node share (memif: one per peer; else one and its
 * backup), their queues and the pools that they receive into, and undoes it.
 *
 *   pools -> devices attached, configured -> started (memif: the control thread does that)
 *
 *   receive queues    memif: as many as the larger node has workers; af_packet: one per worker;
 *                     af_xdp: what the interface has; PCI: port_steer.c
 *   send queues       one per worker, or as many as there are: then worker w % queues sends
 *
 * Threads: open's and close's. Tests: tests/dataplane/.
 */
#include "port_dpdk.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <rte_bus_vdev.h>
#include <rte_dev.h>
#include <rte_errno.h>
#include <rte_mbuf_pool_ops.h>
#include <rte_mempool.h>

#include "base/assert.h"
#include "card.h"
#include "leat/error.h"

#define DEVICE_ARGUMENT_BYTES 640u
#define DEVICE_POOL_CACHE     64u
/* Received frames are shifted by less than this, so that the UDP payload is aligned to it. */
#define DEVICE_SHIFT_ROOM     8u
#define DEVICE_SLOTS_IN_BLOCK 16u

const char *const port_device_drivers[] = {
    [LEAT_PORT_MEMIF] = "net_memif",
    [LEAT_PORT_AF_PACKET] = "net_af_packet",
    [LEAT_PORT_AF_XDP] = "net_af_xdp",
    [LEAT_PORT_PCI] = "pci",
};

/* --- what is asked for */

static unsigned device_peer_port(const struct leat_port_config *config, unsigned peer)
{
    unsigned own = config->peers[peer].udp_port_base;
    return own != 0 ? own : config->udp_port_base;
}

static const char *device_peers_fault(const struct leat_port_config *config)
{
    for (unsigned i = 0; i < config->peer_count; i++) {
        if (config->peers[i].node_id == config->node_id || config->peers[i].ipv4 == config->ipv4)
            return "a peer has this node's id or address";
        if (config->peers[i].worker_count > LEAT_WORKERS_MAX)
            return "a peer has too many workers";
        for (unsigned j = 0; j < i; j++) {
            if (config->peers[i].node_id == config->peers[j].node_id ||
                (config->peers[i].ipv4 == config->peers[j].ipv4 &&
                 device_peer_port(config, i) == device_peer_port(config, j)))
                return "two peers have the same id or address";
        }
    }
    return NULL;
}

const char *port_device_fault(const struct leat_port_config *config)
{
    if (!port_eal_is_running())
        return "leat_dataplane_start was not called";
    if ((unsigned)config->kind > LEAT_PORT_PCI)
        return "unknown kind";
    if (config->mtu_bytes < LEAT_PORT_MTU_MIN || config->mtu_bytes > LEAT_PORT_MTU_MAX)
        return "mtu_bytes is not 1280 to 9000";
    if (config->kind == LEAT_PORT_AF_XDP && config->mtu_bytes > LEAT_PORT_MTU_AF_XDP_MAX)
        return "mtu_bytes is over 1500, the most that af_xdp takes";
    if (config->peer_count >
        (config->kind == LEAT_PORT_MEMIF ? LEAT_PORT_MEMIF_PEERS_MAX : LEAT_PORT_PEERS_MAX))
        return "too many peers";
    if (config->worker_count > LEAT_WORKERS_MAX)
        return "too many workers";
    if (config->worker >= (config->worker_count > 0 ? config->worker_count : 1))
        return "worker is not under worker_count";
    if (config->udp_port_base == 0 || config->udp_port_base + LEAT_WORKERS_MAX > UINT16_MAX)
        return "no UDP port for each worker";
    if (config->kind == LEAT_PORT_MEMIF ? config->memif_dir == NULL : config->interface == NULL)
        return "memif_dir or interface is missing";
    if (config->kind != LEAT_PORT_MEMIF && strpbrk(config->interface, ",[]\"") != NULL)
        return "the interface's name holds one of ,[]\"";
    if (config->backup != NULL &&
        ((config->kind != LEAT_PORT_AF_PACKET && config->kind != LEAT_PORT_PCI) ||
         strpbrk(config->backup, ",[]\"") != NULL))
        return "only af_packet and pci take a backup, and its name holds none of ,[]\"";
    return device_peers_fault(config);
}

/* --- pools */

static void device_shift_buffer(struct rte_mempool *pool, void *context, void *object,
                                unsigned index)
{
    struct rte_mbuf *mbuf = object;
    const struct port_host *host = context;
    /* The kernel removes a tag before af_packet's driver copies the frame. */
    bool is_tagged = host->vlan != 0 && host->kind == LEAT_PORT_PCI;
    unsigned headers_bytes = LEAT_NET_HEADERS_BYTES + (is_tagged ? LEAT_NET_TAG_BYTES : 0);
    unsigned shift_bytes = -headers_bytes % DEVICE_SHIFT_ROOM;
    (void)pool, (void)index;
    mbuf->buf_addr = (char *)mbuf->buf_addr + shift_bytes;
    mbuf->buf_iova += shift_bytes;
    mbuf->buf_len = (uint16_t)(mbuf->buf_len - DEVICE_SHIFT_ROOM);
}

/* The pool's stated room shrinks with the buffers': drivers trust it. */
static void device_shift_pool(struct port_host *host, struct rte_mempool *pool)
{
    struct rte_pktmbuf_pool_private *private = rte_mempool_get_priv(pool);
    private->mbuf_data_room_size = (uint16_t)(private->mbuf_data_room_size - DEVICE_SHIFT_ROOM);
    rte_mempool_obj_iter(pool, device_shift_buffer, host);
}

/* Buffers of a card lie within pages; those of virtual ports lie one after another, across pages
 * too. That saves 40 % of the memory, and af_xdp needs it: the driver registers count times size
 * bytes with the kernel, and what lies beyond is refused there and lost to the ring for good. */
static struct rte_mempool *device_pool_make(const char *name, unsigned count, unsigned room_bytes,
                                            bool packed)
{
    struct rte_pktmbuf_pool_private private = {.mbuf_data_room_size = (uint16_t)room_bytes};
    unsigned cache = count >= 4 * DEVICE_POOL_CACHE ? DEVICE_POOL_CACHE : 0;
    struct rte_mempool *pool = rte_mempool_create_empty(
        name, count, (unsigned)sizeof(struct rte_mbuf) + room_bytes, cache,
        sizeof(struct port_pool), port_eal_numa_node(), packed ? RTE_MEMPOOL_F_NO_IOVA_CONTIG : 0);
    if (pool == NULL)
        return NULL;
    if (rte_mempool_set_ops_byname(pool, rte_mbuf_best_mempool_ops(), NULL) != 0) {
        rte_mempool_free(pool);
        return NULL;
    }
    rte_pktmbuf_pool_init(pool, &private);
    atomic_init(&((struct port_pool *)rte_mempool_get_priv(pool))->retained, 0);
    if (rte_mempool_populate_default(pool) < 0) {
        rte_mempool_free(pool);
        return NULL;
    }
    rte_mempool_obj_iter(pool, rte_pktmbuf_init, NULL);
    return pool;
}

static struct rte_mempool *device_pool(const struct port_host *host, const char *name,
                                       unsigned queue, unsigned count, unsigned room_bytes)
{
    char full[RTE_MEMPOOL_NAMESIZE];
    snprintf(full, sizeof(full), "leat-%s-%u-%u", name, host->slot, queue);
    return device_pool_make(full, count, room_bytes, host->kind != LEAT_PORT_PCI);
}

static unsigned device_room_bytes(const struct port_host *host)
{
    return RTE_PKTMBUF_HEADROOM + buffers_slot_bytes(host->mtu_bytes);
}

struct rte_mempool *port_device_pool(const struct port_host *host, const char *name, unsigned queue,
                                     unsigned count)
{
    return device_pool(host, name, queue, count, device_room_bytes(host));
}

struct rte_mempool *port_device_tail_pool(const struct port_host *host, unsigned worker)
{
    return device_pool(host, "tail", worker, BUFFERS_TAILS, 0);
}

/* One per worker, but af_xdp makes a queue's memory of its pool. */
static unsigned device_pool_of(const struct port_host *host, unsigned queue)
{
    return host->kind == LEAT_PORT_AF_XDP ? queue : queue % host->worker_count;
}

static struct rte_mempool *device_rx_pool(struct port_host *host, unsigned queue)
{
    struct rte_mempool **pool = &host->rx_pools[device_pool_of(host, queue)];
    if (*pool != NULL)
        return *pool;
    /* Cards round a buffer's size down to whole KiB, so the shift must not take from it. */
    *pool = device_pool(host, "rx", device_pool_of(host, queue),
                        buffers_rx_count(host->kind, host->worker_count, host->has_backup) +
                            host->retained_max - BUFFERS_RETAINED,
                        device_room_bytes(host) +
                            (host->kind == LEAT_PORT_PCI ? DEVICE_SHIFT_ROOM : 0));
    if (*pool != NULL && host->kind != LEAT_PORT_AF_XDP)
        device_shift_pool(host, *pool); /* af_xdp computes addresses from the object's */
    return *pool;
}

/* --- devices */

static int device_xdp_queues(struct port_device *device, char *error, unsigned error_bytes)
{
    unsigned rx, combined;
    interface_queues(device->interface, &rx, &combined);
    if (rx > combined)
        return port_error(error, error_bytes, device->interface, NULL,
                          "it spreads packets over receive queues that the driver cannot take: "
                          "ethtool -L makes them one",
                          LEAT_EINVAL);
    if (combined > PORT_QUEUES_MAX)
        return port_error(error, error_bytes, device->interface, NULL,
                          "it has more than 16 queues: ethtool -L makes them fewer", LEAT_EINVAL);
    device->rx_queue_count = device->tx_queue_count = (uint16_t)combined;
    return 0;
}

/* Leat's own arguments for the driver. `program_fd` is af_xdp's object file. */
static int device_arguments(const struct port_host *host, const struct leat_port_config *config,
                            struct port_device *device, int program_fd, char *arguments,
                            char *error, unsigned error_bytes)
{
    unsigned slot_bytes = buffers_slot_bytes(config->mtu_bytes);
    int used, rc;
    device->rx_queue_count = device->tx_queue_count = host->worker_count;
    switch (config->kind) {
    case LEAT_PORT_MEMIF:
        return port_memif_arguments(config, device, arguments, DEVICE_ARGUMENT_BYTES, error,
                                    error_bytes);
    case LEAT_PORT_AF_PACKET:
        used = snprintf(arguments, DEVICE_ARGUMENT_BYTES,
                        "iface=%s,qpairs=%u,blocksz=%u,framesz=%u,framecnt=1024", device->interface,
                        device->rx_queue_count, slot_bytes * DEVICE_SLOTS_IN_BLOCK, slot_bytes);
        break;
    case LEAT_PORT_AF_XDP:
        rc = device_xdp_queues(device, error, error_bytes);
        if (rc != 0)
            return rc;
        /* In zero-copy mode the kernel discards buffers that span two pages, as these do. */
        used =
            snprintf(arguments, DEVICE_ARGUMENT_BYTES,
                     "iface=%s,start_queue=0,queue_count=%u,force_copy=1,xdp_prog=/proc/self/fd/%d",
                     device->interface, device->rx_queue_count, program_fd);
        break;
    default:
        used = snprintf(arguments, DEVICE_ARGUMENT_BYTES, "%s", "");
        break;
    }
    if (used < 0 || (unsigned)used >= DEVICE_ARGUMENT_BYTES)
        return port_error(error, error_bytes, "interface", NULL, "its name is too long",
                          LEAT_EINVAL);
    return 0;
}

static bool device_has_argument(const char *arguments, const char *key, size_t key_bytes)
{
    for (const char *at = arguments; *at != 0; at += strcspn(at, ","), at += *at == ',') {
        if (strncmp(at, key, key_bytes) == 0 && at[key_bytes] == '=')
            return true;
    }
    return false;
}

/* Appends the configured arguments. They must not replace one of Leat's. */
static int device_add_arguments(const char *added, char *arguments, char *error,
                                unsigned error_bytes)
{
    size_t used = strlen(arguments);
    for (const char *at = added; *at != 0; at += strcspn(at, ","), at += *at == ',') {
        size_t key_bytes = strcspn(at, "=,");
        if (!device_has_argument(arguments, at, key_bytes))
            continue;
        snprintf(error, error_bytes, "net.arguments: Leat sets '%.*s' itself: remove it",
                 (int)key_bytes, at);
        return LEAT_EINVAL;
    }
    if (used + 1 + strlen(added) >= DEVICE_ARGUMENT_BYTES)
        return port_error(error, error_bytes, "net.arguments", NULL, "too long", LEAT_EINVAL);
    snprintf(arguments + used, DEVICE_ARGUMENT_BYTES - used, "%s%s", used > 0 ? "," : "", added);
    return 0;
}

/* The drivers' own errors name neither a missing interface nor a missing privilege. */
static int device_check_interface(const struct leat_port_config *config,
                                  const struct port_device *device, char *error,
                                  unsigned error_bytes)
{
    bool xdp = config->kind == LEAT_PORT_AF_XDP;
    if (config->kind != LEAT_PORT_AF_PACKET && !xdp)
        return 0;
    if (if_nametoindex(device->interface) == 0 && errno == ENODEV) {
        snprintf(error, error_bytes,
                 "net.%s: there is no interface '%.40s': name one that `ip link` lists",
                 device->peer == 0 ? "interface" : "backup", device->interface);
        return LEAT_EINVAL;
    }
    int fd = socket(xdp ? AF_XDP : AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        close(fd);
        return 0;
    }
    if (errno != EPERM && errno != EACCES && errno != EAFNOSUPPORT)
        return 0; /* the driver says what is wrong */
    snprintf(error, error_bytes, "net.kind %s %s, or use net.kind udp",
             xdp ? "af_xdp" : "af_packet",
             errno == EAFNOSUPPORT ? "is missing from this kernel: use another kernel"
             : xdp                 ? "needs root: run leatd as root"
                                   : "needs root or CAP_NET_RAW: give leatd one of them");
    return LEAT_ESYSTEM;
}

/* A kernel interface must carry what is sent: it would be dropped, later and silently. */
static int device_check_mtu(const struct leat_port_config *config, const struct port_device *device,
                            char *error, unsigned error_bytes)
{
    char why[PORT_ERROR_BYTES];
    if (config->kind != LEAT_PORT_AF_PACKET && config->kind != LEAT_PORT_AF_XDP)
        return 0;
    unsigned mtu = interface_mtu(device->interface);
    if (mtu == 0 || mtu >= config->mtu_bytes) /* 0: the driver says what is wrong */
        return 0;
    snprintf(why, sizeof(why), "its MTU is %u, configured are %u: ip link set %.15s mtu %u", mtu,
             config->mtu_bytes, device->interface, config->mtu_bytes);
    return port_error(error, error_bytes, device->interface, NULL, why, LEAT_EINVAL);
}

static int device_attach(const struct port_host *host, struct port_device *device,
                         const char *arguments)
{
    int rc;
    if (host->kind == LEAT_PORT_PCI) {
        memcpy(device->name, device->interface, sizeof(device->name));
        rc = rte_eal_hotplug_add("pci", device->name, arguments);
    } else {
        snprintf(device->name, sizeof(device->name), "%s_%u_%u", port_device_drivers[host->kind],
                 host->slot, device->peer);
        rc = rte_vdev_init(device->name, arguments);
    }
    if (rc != 0 || rte_eth_dev_get_port_by_name(device->name, &device->ethdev) != 0) {
        device->name[0] = '\0';
        return LEAT_ESYSTEM;
    }
    return 0;
}

/* Virtual drivers copy inside themselves: gathering is faster there. af_packet's must not get
 * chains at all: port_send.c holds one reference per frame. */
static bool device_wants_chains(const struct leat_port_config *config)
{
    return (config->kind == LEAT_PORT_PCI || config->kind == LEAT_PORT_MEMIF) &&
           config->reference_payloads;
}

/* What a PCI device does by itself, each where it is advertised. */
static void device_offloads(struct port_device *device, const struct rte_eth_dev_info *info,
                            struct rte_eth_conf *conf)
{
    device->sums_ip = (info->tx_offload_capa & RTE_ETH_TX_OFFLOAD_IPV4_CKSUM) != 0;
    device->sums_udp =
        device->sums_ip && (info->tx_offload_capa & RTE_ETH_TX_OFFLOAD_UDP_CKSUM) != 0;
    conf->rxmode.offloads =
        info->rx_offload_capa & (RTE_ETH_RX_OFFLOAD_IPV4_CKSUM | RTE_ETH_RX_OFFLOAD_UDP_CKSUM);
    conf->txmode.offloads |=
        info->tx_offload_capa & (RTE_ETH_TX_OFFLOAD_IPV4_CKSUM | RTE_ETH_TX_OFFLOAD_UDP_CKSUM);
}

static int device_queues(struct port_host *host, struct port_device *device)
{
    uint16_t rx_ring = BUFFERS_RING, tx_ring = BUFFERS_RING;
    if (rte_eth_dev_adjust_nb_rx_tx_desc(device->ethdev, &rx_ring, &tx_ring) != 0)
        return LEAT_ESYSTEM;
    for (uint16_t queue = 0; queue < device->rx_queue_count; queue++) {
        struct rte_mempool *pool = device_rx_pool(host, queue);
        if (pool == NULL)
            return LEAT_ENOMEM;
        if (rte_eth_rx_queue_setup(device->ethdev, queue, rx_ring, (unsigned)port_eal_numa_node(),
                                   NULL, pool) != 0)
            return LEAT_ESYSTEM;
    }
    for (uint16_t queue = 0; queue < device->tx_queue_count; queue++) {
        if (rte_eth_tx_queue_setup(device->ethdev, queue, tx_ring, (unsigned)port_eal_numa_node(),
                                   NULL) != 0)
            return LEAT_ESYSTEM;
    }
    return 0;
}

static int device_configure(struct port_host *host, struct port_device *device)
{
    struct rte_eth_dev_info info;
    struct rte_eth_conf conf = {0};
    if (rte_eth_dev_info_get(device->ethdev, &info) != 0)
        return LEAT_ESYSTEM;
    bool is_ena = strcmp(info.driver_name, "net_ena") == 0;
    if (host->kind == LEAT_PORT_PCI) {
        conf.rxmode.mtu = host->mtu_bytes;
        device_offloads(device, &info, &conf);
        /* A virtual function receives only the VLANs that it asks for. */
        device->filters_vlans =
            host->vlan != 0 && (info.rx_offload_capa & RTE_ETH_RX_OFFLOAD_VLAN_FILTER) != 0;
        if (device->filters_vlans)
            conf.rxmode.offloads |= RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
        port_steer_configure(device, &info, host->worker_count, &conf);
    }
    if (device->handle == NULL) { /* not after a reset, when other threads read both */
        device->handle = info.device;
        device->reset.may_repeat = is_ena || strcmp(info.driver_name, "net_iavf") == 0 ||
                                   strcmp(info.driver_name, "net_ixgbe_vf") == 0;
        host->watch.runs_timers |= is_ena;
        device->chains &= (info.tx_offload_capa & RTE_ETH_TX_OFFLOAD_MULTI_SEGS) != 0;
    }
    if (device->chains)
        conf.txmode.offloads |= RTE_ETH_TX_OFFLOAD_MULTI_SEGS;
    if ((host->kind == LEAT_PORT_AF_XDP || host->kind == LEAT_PORT_PCI) &&
        info.max_mtu < host->mtu_bytes)
        return LEAT_EINVAL;
    /* ENA's driver knows the link only from events, and does not pass rxmode.mtu to the card. Other
     * drivers are polled, which also works where a card's interrupts do not. */
    conf.intr_conf.lsc = is_ena;
    if (rte_eth_dev_configure(device->ethdev, device->rx_queue_count, device->tx_queue_count,
                              &conf) != 0)
        return LEAT_ESYSTEM;
    if (is_ena && rte_eth_dev_set_mtu(device->ethdev, host->mtu_bytes) != 0)
        return LEAT_EINVAL;
    return device_queues(host, device);
}

static int device_start(struct port_host *host, struct port_device *device,
                        const char **ret_steering)
{
    struct rte_ether_addr address;
    uint64_t mac = 0;
    if (rte_eth_dev_start(device->ethdev) != 0 ||
        rte_eth_macaddr_get(device->ethdev, &address) != 0)
        return LEAT_ESYSTEM;
    if (device->filters_vlans && rte_eth_dev_vlan_filter(device->ethdev, host->vlan, 1) != 0)
        return LEAT_ESYSTEM;
    if (host->kind == LEAT_PORT_PCI)
        *ret_steering = port_steer_start(device, host->udp_port_base, host->worker_count);
    memcpy(&mac, address.addr_bytes, sizeof(address.addr_bytes));
    atomic_store(&device->mac, mac);
    atomic_store(&device->running, true); /* whether it is up is port_watch.c's to say */
    return 0;
}

static void device_nothing(void *unused)
{
    (void)unused;
}

/* Also waits for the interrupts that the stop has caused. ENA's driver would free what its running
 * handler reads. The first call may overtake a pending interrupt, and the second cannot. */
static int device_stop(const struct port_device *device)
{
    int rc = rte_eth_dev_stop(device->ethdev);
    for (unsigned i = 0; i < 2 && device->host->kind == LEAT_PORT_PCI; i++)
        (void)port_control_do(device_nothing, NULL);
    return rc;
}

int port_device_restart(struct port_device *device)
{
    const char *steering;
    struct rte_flow_error flow_error;
    uint16_t tx_queue_count = device->tx_queue_count;
    rte_flow_flush(device->ethdev, &flow_error);
    int stopped = device_stop(device);
    int rc = rte_eth_dev_reset(device->ethdev);
    if (rc == -ENOTSUP) /* such a driver resets the card when it stops and starts it */
        rc = stopped;
    else if (rc != 0 && !device->reset.may_repeat)
        return LEAT_ECLOSED;
    rc = rc == 0 ? device_configure(device->host, device) : LEAT_ESYSTEM;
    if (device->tx_queue_count < tx_queue_count) { /* the workers keep their send queues */
        device->tx_queue_count = tx_queue_count;
        rc = LEAT_ESYSTEM;
    }
    return rc == 0 ? device_start(device->host, device, &steering) : rc;
}

static int device_set_up(struct port_host *host, struct port_device *device, const char *arguments,
                         char *error, unsigned error_bytes)
{
    struct port_log_capture capture;
    port_log_capture_begin(&capture);
    int rc = device_attach(host, device, arguments);
    bool attached = rc == 0;
    if (attached) {
        host->device_count++;
        rc = device_configure(host, device);
    }
    if (rc == 0 && host->kind != LEAT_PORT_MEMIF)
        rc = device_start(host, device, &host->steering);
    port_log_capture_end();
    if (rc == 0)
        return 0;
    port_error(error, error_bytes, "opening the port", &capture,
               rc == LEAT_EINVAL   ? "the device does not take this MTU"
               : rc == LEAT_ENOMEM ? "no memory for packet buffers: raise the dataplane's"
                                   : "the device cannot be set up",
               rc);
    if (!attached && host->kind == LEAT_PORT_PCI)
        port_eal_explain(device->interface, error, error_bytes);
    return rc;
}

/* `index`: memif's peer; else 1 for the backup. */
static int device_device(struct port_host *host, const struct leat_port_config *config,
                         unsigned index, char *error, unsigned error_bytes)
{
    char arguments[DEVICE_ARGUMENT_BYTES];
    struct port_device *device = &host->devices[host->device_count];
    int program_fd = -1;
    *device =
        (struct port_device){.host = host, .peer = index, .chains = device_wants_chains(config)};
    if (host->kind != LEAT_PORT_MEMIF)
        snprintf(device->interface, sizeof(device->interface), "%s",
                 index == 0 ? config->interface : config->backup);
    atomic_store(&device->datagram_bytes_max,
                 config->mtu_bytes - LEAT_NET_IPV4_BYTES - LEAT_NET_UDP_BYTES);
    int rc = device_check_interface(config, device, error, error_bytes);
    if (rc == 0)
        rc = device_check_mtu(config, device, error, error_bytes);
    if (rc == 0 && host->kind == LEAT_PORT_AF_XDP)
        rc = port_xdp_open(host, config->ipv4, &program_fd, error, error_bytes);
    if (rc == 0)
        rc = device_arguments(host, config, device, program_fd, arguments, error, error_bytes);
    if (rc == 0 && config->arguments != NULL)
        rc = device_add_arguments(config->arguments, arguments, error, error_bytes);
    if (rc == 0 && host->kind == LEAT_PORT_PCI)
        card_add_default(device->interface, arguments, sizeof(arguments));
    if (rc == 0)
        rc = device_set_up(host, device, arguments, error, error_bytes);
    if (program_fd >= 0)
        close(program_fd);
    return rc;
}

int port_device_open_all(struct port_host *host, const struct leat_port_config *config, char *error,
                         unsigned error_bytes)
{
    static const char *const steering[] = {[LEAT_PORT_MEMIF] = "a queue each",
                                           [LEAT_PORT_AF_PACKET] = "fanout, the rest handed over",
                                           [LEAT_PORT_AF_XDP] = "by interface queue, handed over",
                                           [LEAT_PORT_PCI] = ""};
    unsigned count = host->kind == LEAT_PORT_MEMIF ? config->peer_count : 1u + host->has_backup;
    int rc = 0;
    host->steering = steering[host->kind];
    for (unsigned i = 0; i < count && rc == 0; i++)
        rc = device_device(host, config, i, error, error_bytes);
    return rc;
}

void port_device_close_all(struct port_host *host)
{
    struct port_log_capture capture;
    unsigned count = host->kind != LEAT_PORT_MEMIF ? host->device_count : 0;
    port_log_capture_begin(&capture);
    for (unsigned i = 0; i < count; i++) {
        if (!host->devices[i].reset.is_abandoned)
            (void)device_stop(&host->devices[i]);
    }
    port_log_capture_end();
    port_dma_close(host);
    port_log_capture_begin(&capture);
    for (unsigned i = 0; i < count; i++) {
        struct port_device *device = &host->devices[i];
        if (device->reset.is_abandoned)
            continue;
        if (host->kind == LEAT_PORT_PCI)
            rte_eal_hotplug_remove("pci", device->name);
        else
            rte_vdev_uninit(device->name);
    }
    port_log_capture_end();
    if (host->xdp_claim >= 0)
        close(host->xdp_claim);
    for (unsigned i = 0; i < PORT_QUEUES_MAX; i++)
        rte_mempool_free(host->rx_pools[i]);
}
