/* SPDX-License-Identifier: Apache-2.0
 *
 * The node's state as its workers hand it to the control thread, and its JSON form (leat status).
 * Each worker fills its part, a slice of its logs (or, asked of one log, of its sessions) per
 * command, so that no pass stands still for a thousand of them: `cursor` says where it goes on. How
 * it is gathered: commands.h.
 */
#ifndef LEAT_NODE_STATUS_H
#define LEAT_NODE_STATUS_H

#include "catalogue.h"
#include "conflicts.h"
#include "dataplane/wire_figures.h"
#include "keyring.h"
#include "log.h"
#include "usage.h"
#include "walks.h"

#define STATUS_LOGS_PER_PASS     NODE_STEP_LOGS
#define STATUS_ROWS_PER_PASS     LEAT_TABLE_SIZE(512u, 2u) /* of the catalogue, copied as a block */
#define STATUS_SESSIONS_PER_PASS 128u
#define STATUS_PARTS_MAX         128u /* the oldest of a log */
#define STATUS_CURSOR_END        UINT32_MAX

struct node_status_log {
    uint32_t id;
    uint32_t worker;
    uint32_t term;
    uint32_t leader_node; /* 0: none known */
    uint32_t sessions;
    uint32_t parts, undecided_parts;
    uint32_t damaged_segments;
    uint32_t flags; /* enum leat_wire_replica_flag */
    uint8_t role;
    bool amnesiac, damaged, uncertain, diverged, reconciled, accepts_replicated, mirror;
    uint64_t memory_pos, durable_pos, commit_r, commit_d, base_pos, next_offset, epoch,
        writer_epoch, time_ns;
    bool cache;
    bool has_leader_commit;   /* a follower has, in memory, all that its leader says is committed */
    uint64_t leader_commit_d; /* as last heard; commit_d stays below it while this copy is behind */
    uint64_t start_offset, local_start_pos, stored_end_pos, unstored_bytes;
    struct leat_core_counters core;
    struct node_log_counters log;
    uint32_t peer_count;
    struct {
        uint32_t node_id;
        bool matched, amnesiac, damaged;
        uint64_t memory_pos, durable_pos;
    } peers[LEAT_HOLDERS_MAX];
};

struct node_status_session {
    struct leat_session_row row;
    bool attached; /* its client is attached to this node now */
};

struct node_status_part {
    struct leat_part_row row;
    uint64_t age_ns;                     /* since this leader has the row; 0 on a follower */
    uint64_t waits_for;                  /* participants, as far as this node knows */
    uint32_t log_ids[LEAT_TXN_LOGS_MAX]; /* zeros if its PREPARE frame is not in memory */
};

#define STATUS_LATENCY_BOUNDS 19u
extern const uint64_t status_latency_bounds_ns[STATUS_LATENCY_BOUNDS];

struct node_status_latency {
    uint64_t count, sum_ns;
    uint64_t within[STATUS_LATENCY_BOUNDS]; /* cumulative */
};

/* Of all links to one peer: the longest round trip, the window of the busiest, and sums. */
struct node_status_link {
    uint64_t round_trip_ns, window_bytes, sent, lost, sent_most;
};

#define STATUS_BAD_LINKS_MAX 256u /* further ones are left out */

/* A link between two nodes that are up, as either has reported it. */
struct node_status_bad_link {
    uint32_t node_ids[2]; /* ascending */
    uint32_t troubles;    /* of LEAT_TROUBLE_NAMED */
};

/* The route from one node to another, and the link between them. */
struct status_way {
    uint32_t round_trip_us; /* the lower bound of its estimate */
    uint16_t troubles;      /* of the link: enum leat_link_trouble */
    bool is_troubled;       /* the route's estimate is */
};

/* The disks and routes of the nodes that are up: the worst that any worker knows of each. */
struct status_speeds {
    uint32_t count;
    uint32_t noise_us; /* as for leat_estimate_is_better() */
    bool has_faults;
    struct status_speed {
        uint32_t node_id;
        uint32_t write_us; /* 0: not known */
        bool is_slow, can_write;
    } nodes[LEAT_NODES_MAX];
    struct status_way ways[LEAT_NODES_MAX][LEAT_NODES_MAX]; /* by places in `nodes` */
};

/* Commits that a bad disk or link delays. */
struct status_delay {
    uint32_t commit_us;
    uint32_t node_id;
    bool is_disk; /* the largest cause is that node's disk; otherwise its link to the leader */
    bool
        is_steady; /* that cause adds its time to every commit; otherwise commits may take longer */
};

struct node_status_worker {
    uint32_t clients, log_count;
    uint64_t passes, busy_passes, rests, sleeps, client_violations, short_paths, relayed;
    uint64_t train_bytes;
    uint64_t absences, absence_max_ns;
    uint64_t unsent_without_key;
    uint64_t drops[LEAT_WIRE_DROP_COUNT];
    struct leat_port_counters port;
    struct leat_storage_counters storage;
    uint64_t disk_p50_ns, disk_p99_ns, disk_max_ns;
    struct node_status_latency commit_latency, disk_latency;
};

/* What the workers know of a log's replicas on all nodes. */
struct node_view_log {
    uint32_t leader; /* a node id; 0: none is known */
    uint32_t term;
    uint32_t report_count;
    struct leat_wire_replica reports[LEAT_HOLDERS_MAX]; /* one for each node at most */
};

/* A log that another node leads, as that node has described it. */
struct node_status_led {
    struct leat_wire_figure figure;
    uint32_t node_id;   /* 0: no node has */
    uint64_t uptime_ns; /* of this node, when the reply came */
};

/* A link that has not described all of its logs yet. */
struct status_question {
    uint8_t peer, worker;
    uint32_t first; /* as in struct leat_wire_figures */
    uint64_t asked_ns, heard_ns;
};

/* The present worker's questions to the leaders (status_leaders.c). */
struct status_asking {
    uint64_t deadline_ns; /* the first worker's counts for all */
    uint64_t silent;      /* peers that later workers do not wait for again */
    uint32_t count;
    struct status_question questions[LEAT_PORT_PEERS_MAX * LEAT_WORKERS_MAX];
};

struct node_status {
    /* asked */
    bool cluster;      /* the cluster view: `view` is filled instead of `logs` */
    bool one;          /* only the log `log_id` */
    bool asks_leaders; /* `led` is filled too */
    uint32_t log_id;
    /* how far it is */
    uint32_t worker;
    uint32_t cursor; /* 0: the worker begins; of all logs: its next; of one: 1 + its next session */
    uint32_t rows_copied, rows_total; /* of the catalogue, before worker 0 begins */
    uint64_t rows_version;
    /* told */
    const struct leat_config *config;
    uint32_t founder_count;
    uint32_t founders[LEAT_MEMBERS_MAX];
    uint32_t node_id;
    struct leat_uuid node;
    enum leat_config_net net;
    bool has_disk_threads; /* some worker uses them instead of io_uring */
    uint64_t incarnation, uptime_ns;
    uint64_t cluster_time_ns; /* 0: not set yet */
    bool draining, is_client;
    struct node_disk disk;
    const struct recovery_order *recovery; /* constant while the node runs; may be NULL */
    uint8_t expelled;                      /* enum leat_conflict */
    uint32_t conflict_count;
    struct node_conflict conflicts[LEAT_NODES_MAX];
    struct {
        bool is_configured, is_required;
        uint64_t serial;
        uint64_t counters[KEYRING_COUNTER_COUNT];
    } encryption;
    uint32_t peer_count;
    struct {
        uint32_t node_id;
        bool known, refused, heard, is_client, is_too_old;
        uint8_t refusal;        /* enum keyring_refusal */
        uint32_t feature_level; /* 0: not known */
        uint32_t worker_count;
        uint32_t relay_id; /* the node through which worker 0 sends to it; 0: none */
        uint64_t incarnation, heard_ago_ns;
        uint64_t known_ns; /* for how long that incarnation has been known */
        uint64_t serial;   /* of its certificate; 0: there is no session */
        uint32_t mark;     /* the newest of this node's that is known to be on its disk (marks.c) */
        struct node_disk disk;
        struct node_status_link link;
    } peers[LEAT_NODES_MAX];
    struct {
        uint64_t budget_bytes, whole_bytes, sparse_bytes, sparse_count, refusals;
        uint64_t allocated_bytes, folded_count;
    } memory; /* of arenas */
    uint32_t worker_count;
    struct node_status_worker workers[LEAT_WORKERS_MAX];
    uint32_t log_count;
    struct node_status_log logs[NODE_LOGS_MAX];
    uint32_t session_count; /* asked of one log */
    struct node_status_session sessions[LEAT_SESSIONS_MAX];
    uint32_t part_count; /* asked of one log */
    struct node_status_part parts[STATUS_PARTS_MAX];
    struct node_catalogue catalogue;          /* names, sizes, retention; filled by worker 0 */
    struct node_view_log view[LEAT_LOGS_MAX]; /* by row of the catalogue */
    uint32_t bad_link_count;
    struct node_status_bad_link bad_links[STATUS_BAD_LINKS_MAX];
    struct status_speeds speeds;
    struct node_space space; /* for the cluster view */
    struct status_asking asking;
    struct node_status_led led[LEAT_LOGS_MAX]; /* by row of the catalogue */
};

/* status_cluster.c: node_status_json() of the cluster view. */
char *status_cluster_json(struct node_status *status);
/* Of its leaders, lagging replicas and nodes that are up. */
uint64_t status_cluster_digest(const struct node_status *status);

/* status_speeds.c: -1 if the node is not up. */
int status_speeds_place(const struct status_speeds *speeds, uint32_t node_id);
/* The disk is slow, and `write_us` shows by how much. */
bool status_speed_is_steady(const struct status_speed *speed);
/* The worse of both directions, between two places. */
struct status_way status_speeds_way(const struct status_speeds *speeds, unsigned one,
                                    unsigned other);
/* False: no bad disk or link delays the commits of such a log, or it cannot commit at all. */
bool status_speeds_find_delay(const struct status_speeds *speeds, uint32_t leader_id,
                              const uint32_t *voter_ids, unsigned count, struct status_delay *ret);

#endif
