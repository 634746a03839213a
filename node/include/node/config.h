/* SPDX-License-Identifier: Apache-2.0
 *
 * A node's configuration: one YAML file (docs/leat.example.yaml has every key explained). Read
 * once at start; nothing is touched before it is whole and valid.
 */
#ifndef LEAT_NODE_CONFIG_H
#define LEAT_NODE_CONFIG_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/layout/base_frame.h"
#include "base/uuid.h"
#include "dataplane/idle.h"

#define LEAT_CONFIG_TEXT_BYTES 256u
#define LEAT_CONFIG_IDS_MAX    16u

enum leat_config_net {
    LEAT_NET_MEMIF,
    LEAT_NET_AF_PACKET,
    LEAT_NET_AF_XDP,
    LEAT_NET_PCI,
    LEAT_NET_UDP
};
enum leat_config_severity { LEAT_LOG_ERROR, LEAT_LOG_WARNING, LEAT_LOG_INFO, LEAT_LOG_DEBUG };

enum leat_config_mirrors { LEAT_MIRRORS_CACHE, LEAT_MIRRORS_FULL };

enum leat_config_io { LEAT_IO_AUTO, LEAT_IO_URING, LEAT_IO_THREADS };

struct leat_config_node {
    uint32_t id;                       /* from 1 */
    uint32_t ipv4;                     /* host byte order */
    uint8_t mac[6];                    /* zero: asked for by ARP */
    uint16_t worker_count;             /* 0: as many as this node */
    uint16_t udp_port_base;            /* 0: net.udp_port */
    char host[LEAT_CONFIG_TEXT_BYTES]; /* a name instead of `ipv4`; empty: none */
    char rack[LEAT_RACK_BYTES];        /* empty: none */
};

struct leat_config {
    char path[LEAT_CONFIG_TEXT_BYTES]; /* of the file itself */
    struct leat_uuid cluster;
    uint32_t node_id;
    uint32_t node_count; /* this node included, sorted by id */
    struct leat_config_node nodes[LEAT_NODES_MAX];

    char data_dir[LEAT_CONFIG_TEXT_BYTES];
    char arena_dir[LEAT_CONFIG_TEXT_BYTES];  /* on tmpfs; default /dev/shm/leat-<uid> */
    uint32_t arena_dir_line;                 /* where the file names it; 0: nowhere */
    char socket[LEAT_CONFIG_TEXT_BYTES];     /* control socket */
    char log_file[LEAT_CONFIG_TEXT_BYTES];   /* empty: stderr */
    char audit_file[LEAT_CONFIG_TEXT_BYTES]; /* empty: the node's own log */
    enum leat_config_severity log_severity;
    char metrics_listen[LEAT_CONFIG_TEXT_BYTES]; /* empty: off */
    bool is_rack;                                /* the profile, which has only chosen defaults */
    bool is_drill;                               /* SB10 */

    enum leat_config_net net;
    char interface[LEAT_CONFIG_TEXT_BYTES]; /* af_packet, af_xdp, pci */
    char backup[LEAT_CONFIG_TEXT_BYTES];    /* a second interface; empty: none */
    char arguments[LEAT_CONFIG_TEXT_BYTES]; /* for DPDK's driver */
    uint32_t netmask, gateway;              /* host byte order; 0: none */
    uint16_t vlan;                          /* 0: untagged */
    char memif_dir[LEAT_CONFIG_TEXT_BYTES];
    uint16_t udp_port_base;
    uint16_t mtu_bytes;
    uint32_t socket_buffer_bytes; /* udp */
    bool huge_pages;
    bool zero_copy; /* pci */

    uint32_t worker_count; /* fixed at format */
    enum leat_idle_strategy idle;
    int32_t lcore;        /* worker 0 is pinned to it; -1: floats */
    uint32_t lcore_count; /* 0: by `lcore`; else one per worker */
    uint32_t lcores[LEAT_CONFIG_IDS_MAX];
    uint64_t pace_ns;     /* the least time between two looks at the clients' rings; 0: none */
    uint64_t trace_bytes; /* of events for each worker (base/local/trace.h); 0: off */
    enum leat_config_io io;
    int32_t poll_lcore; /* of io_uring's submission thread; -1: the workers submit */
    uint32_t writes_in_flight_max;
    uint32_t segments_ahead;
    bool zero_segments;
    uint64_t journal_bytes;     /* of each worker; taken at format */
    uint64_t scrub_bytes_per_s; /* 0: off */

    uint64_t election_min_ns;
    uint64_t election_max_ns;
    uint64_t heartbeat_ns;
    uint64_t patience_ns; /* the most that absence.c waits for a silent peer; 0: off */
    uint64_t window_bytes;
    uint64_t session_ttl_ns;
    uint64_t clock_step_after_ns;

    struct {
        uint64_t dead_after_ns;       /* a silent node's replicas are rebuilt elsewhere; 0: never */
        uint64_t rebuild_bytes_per_s; /* of each new replica's catch-up; 0: no limit */
        uint64_t balance_after_ns;    /* the receiver of a leader or replica is intact so long */
        uint64_t mirror_idle_ns;      /* a mirror without clients is deleted */
        enum leat_config_mirrors mirrors;
    } placement;

    uint64_t idle_after_ns; /* without appends, until a sparse arena gives its pages back */
    uint64_t segment_cache_bytes;
    uint64_t arena_budget_bytes; /* of all logs' arenas together */

    struct {
        uint64_t segment_bytes;
        uint64_t arena_bytes;
        uint32_t entry_bytes_max;
        bool accepts_replicated;
    } default_log; /* log 1, at format */

    struct {
        uint32_t sessions;
        uint32_t logs;
        uint64_t memory_bytes; /* of rings */
        uint64_t disk_bytes;   /* of what its logs keep; 0: no limit */
    } quota;                   /* per uid that is neither the node's nor root */

    struct {
        uint32_t uid_count;
        uint32_t gid_count;
        uid_t uids[LEAT_CONFIG_IDS_MAX]; /* beside the node's own uid and root */
        gid_t gids[LEAT_CONFIG_IDS_MAX];
    } client;

    struct {
        char ca[LEAT_CONFIG_TEXT_BYTES]; /* empty: links are cleartext */
        char certificate[LEAT_CONFIG_TEXT_BYTES];
        char key[LEAT_CONFIG_TEXT_BYTES];
        bool allows_cleartext; /* net.cleartext: also beyond loopback */
        bool migrate;          /* cleartext is accepted until all peers encrypt */
        uint64_t rekey_ns;
        uint32_t epoch_bits; /* 0: LEAT_SEALED_EPOCH_BITS; the file has no key for it */
    } security;
};

static inline bool leat_config_is_secure(const struct leat_config *config)
{
    return config->security.ca[0] != 0;
}

/* Reads and checks a file. On failure `error` is one line: file, line, what was found and what was
 * expected; nothing else happened. Returns 0, LEAT_ECONFIG or LEAT_ESYSTEM (cannot be read). */
int leat_config_read(const char *path, struct leat_config *ret_config, char *error,
                     unsigned error_bytes);

struct sockaddr_storage;

/* Reads ADDRESS:PORT. The address is IPv4, IPv6 in brackets, "localhost", or empty for all IPv4
 * addresses. */
bool leat_config_listen_address(const char *text, struct sockaddr_storage *ret_address);

/* As the file calls it. */
const char *leat_config_net_name(enum leat_config_net net);

/* The UDP port of worker 0 of nodes[index]. */
uint16_t leat_config_node_port(const struct leat_config *config, uint32_t index);

/* Place of `node_id` in nodes[], or -1. */
int leat_config_node_index(const struct leat_config *config, uint32_t node_id);

#endif
