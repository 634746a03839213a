/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench: measures a Leat cluster on this host, and in the same run the limits of the host that
 * its figures are to be read against.
 *
 *   limits.c   the machine: raw port pair, bare durable write, shared words between two processes
 *   cluster.c  a private cluster in a temporary directory
 *   place.c    which process runs where
 *   logs.c     many logs in it, all led by one node
 *   load.c     clients that append and measure
 *   cpu.c      what processes took of it
 *   tail.c     readers that follow, and that replay
 *   breakdown.c where an append is when, by the nodes' own notes
 *   sustain.c  a log whose segments roll, are trimmed and made anew all the time
 *   failover.c the leader goes, by kill, pause or transfer, again and again
 *   txn.c      transactions over two logs, beside plain appends
 *   length.c   a log that grows
 *   members.h  nodes that join, logs that move
 *   sweep.c    one measurement after another: sizes, windows, clients, logs, nodes
 *   call.h     calls to a service: the user's, or that of echo.h
 *   standard.c the loads of a report on a deployed cluster
 *   compare.c  two files of results, side by side
 *   hdr.c      HdrHistogram's formats, from the seconds of intervals.h
 *   report.c   the tables and the JSON objects, of the pieces of parts.c
 *   html.c     the page, page.html
 *   options.c  the command line
 *   logbench.c the commands
 */
#ifndef LEAT_BENCH_BENCH_H
#define LEAT_BENCH_BENCH_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/layout/base_frame.h"
#include "base/histogram.h"
#include "base/text/json.h"
#include "launch.h"

#define BENCH_NODES_MAX     7u /* of --local; a cluster may grow to LEAT_NODES_MAX */
#define BENCH_ADDRESS_BYTES 32u
#define BENCH_CLIENTS_MAX   64u
#define BENCH_PATH_BYTES    256u
#define BENCH_INTERVAL_NS   100000000u /* of the time line */
#define BENCH_LOOK_NS       200000000u /* who waits longer looks whether a signal came */
#define BENCH_LOG           1u
#define BENCH_LIST_MAX      16u
#define BENCH_LOGS_MAX      (LEAT_LOGS_FEW - 2u) /* beside the catalogue and the default log */

enum bench_over { BENCH_OVER_LOGS, BENCH_OVER_NODES, BENCH_OVER_CLIENTS, BENCH_OVER_LENGTH };
enum bench_fault { BENCH_KILL, BENCH_PAUSE, BENCH_TRANSFER };

struct bench_call_options {
    const char *service;  /* NULL: logbench's own echo */
    const char *commands; /* a file; NULL: one command of size_bytes */
    bool is_hex;
    bool is_direct;
    unsigned sessions; /* of all clients together */
    double timeout_seconds, spin_seconds;
    const char *gateways; /* NULL: the caller is local, and the rest is not set */
    const char *user, *password, *password_file, *ca_file;
    bool has_tls;
};

struct intervals;

struct bench_options {
    struct bench_call_options call;
    struct intervals *intervals; /* gets each second's latencies; NULL: they are not kept */
    const char *hdr;             /* the prefix of HdrHistogram's files; NULL: none */
    const char *config;          /* of the attached node, for leat doctor; NULL: its default */
    unsigned nodes;              /* --local; 0 with --attach */
    unsigned founders;           /* of the nodes, those that are formatted first; 0: all */
    unsigned throttle_mib;       /* with `founders`: placement.rebuild_rate */
    unsigned mtu_bytes;          /* with udp; 0: the nodes' default */
    unsigned election_ms;        /* the shortest election timeout; 0: the profile's */
    bool has_switch;             /* between the nodes, with the next three */
    double loss_percent, delay_seconds;
    unsigned bottleneck_mbit; /* 0: none */
    bool at_follower;         /* the clients' node does not lead */
    const char *attach;
    const char *target;  /* its log, or its topic with `partitions`; NULL: one of logbench's own */
    bool replays;        /* the log is read from its start, so it has no retention */
    const char *net;     /* the nodes' port; NULL with --attach: not asked for */
    const char *profile; /* of the nodes' settings */
    const char *pace;    /* of their workers; NULL: none */
    const char *idle;    /* of their workers; NULL: as fits this host */
    const char *directory; /* where the temporary directory is made */
    enum bench_fault fault;
    int over;            /* what a scale goes over: enum bench_over; -1: all */
    unsigned runs;       /* so many faults */
    unsigned keys;       /* of a compacted topic */
    unsigned idle_logs;  /* of logbench many; else 0 */
    unsigned readers;    /* that follow */
    unsigned share;      /* per cent of the top rate that is offered; 0: all that the window lets */
    unsigned retain_mib; /* of the log */
    bool replicated;
    uint32_t size_bytes;
    uint32_t in_flight;
    uint32_t clients;
    uint32_t logs;    /* appends go round over so many; 1: the default log */
    bool logs_alike;  /* one log too is made as many are, not the default log: for who compares */
    uint32_t workers; /* of each node */
    uint32_t partitions; /* the logs are those of a topic, and records have keys; 0: no topic */
    double linger_seconds;
    double seconds;
    double warm_seconds;
    unsigned rate; /* appends a second, all clients together; 0: as fast as the window lets */
    bool json;
    const char *html; /* a page of what was measured; NULL: none */
    bool quiet;       /* no progress line */
    bool no_limits;
    bool encrypt;
    const char *rekey;  /* security.rekey; NULL: the default */
    bool trace;         /* nodes note how far their logs are, and each append is kept (breakdown) */
    bool scrub_hurries; /* no rate holds it back */
    bool no_pin;        /* the scheduler places nodes and clients */
};

/* What a sweep goes over. */
struct bench_list {
    unsigned count;
    uint32_t values[BENCH_LIST_MAX];
};

struct bench_lists {
    struct bench_list nodes, logs, levels /* 1: replicated */, sizes, in_flights, clients;
    struct bench_list lengths; /* GiB, rising */
};

struct bench_limits {
    unsigned writers;        /* of the figures that several share: the nodes on this disk */
    uint64_t net_rtt_ns_p50; /* 0: the port is not memif, or there is one node */
    uint64_t net_rtt_ns_p99;
    uint64_t disk_ns_p50; /* one writer */
    uint64_t disk_ns_p99;
    uint64_t disk_shared_ns_p50; /* as many writers as nodes */
    uint64_t disk_shared_ns_p99;
    uint64_t disk_majority_ns_p50; /* the same, begun together: until a majority is durable */
    uint64_t disk_majority_ns_p99;
    uint64_t disk_crowded_ns_p50; /* of more spinning writers than cores; 0: there are enough */
    uint64_t shm_rtt_ns_p50;
    uint64_t shm_rtt_ns_p99;
    uint32_t disk_block_bytes;       /* the records' size, in whole blocks */
    double disk_write_bytes_s;       /* durable, of as many writers as nodes, all together */
    double disk_write_large_bytes_s; /* the same by 1 MiB */
    double disk_read_bytes_s;        /* of one reader, by 1 MiB */
    uint64_t hiccup_ns_max;          /* of a thread that spins, nothing else running */
};

/* Which limits are measured; that of shared words always, and that of the port only for memif. */
#define BENCH_LIMIT_NET       1u
#define BENCH_LIMIT_WRITE     2u
#define BENCH_LIMIT_BANDWIDTH 4u
#define BENCH_LIMIT_HICCUP    8u
#define BENCH_LIMIT_ALL                                                                            \
    (BENCH_LIMIT_NET | BENCH_LIMIT_WRITE | BENCH_LIMIT_BANDWIDTH | BENCH_LIMIT_HICCUP)

struct leat_client;

/* network.c: the namespaces of the nodes' interfaces, with af_packet and af_xdp. */
struct bench_network {
    bool exists;
    int net, user; /* descriptors; user is -1 for root */
};

/* Makes interfaces leat1, leat2, ... if options->net needs them. Returns 0, or 1 after its line. */
int network_make(const struct bench_options *options, struct bench_network *network);
/* In a child process. False: errno says why. */
bool network_enter(const void *bench_network);
void network_close(struct bench_network *network);

struct bench_cluster {
    struct bench_network network;
    unsigned count;
    char directory[BENCH_PATH_BYTES]; /* empty: there is none */
    char uuid[LEAT_UUID_TEXT_BYTES];
    uint32_t ipv4;    /* plus a node's id */
    int lock;         /* on it */
    pid_t switch_pid; /* 0: there is none */
    pid_t pids[LEAT_NODES_MAX];
    char sockets[LEAT_NODES_MAX][BENCH_PATH_BYTES + 32];
    unsigned leader;   /* index */
    uint32_t *log_ids; /* options.logs many; the caller's to free() */
};

/* switch.c. With udp, a node reaches its peer at the address of that id plus BENCH_STAND_IN. */
#define BENCH_STAND_IN 8u
pid_t switch_start(const struct bench_options *options, const struct bench_cluster *cluster);

/* One interval of the time line. */
struct bench_interval {
    uint64_t appends; /* that were acknowledged within it */
    uint64_t max_ns;  /* the longest wait among them, and of what still waited at its end */
    uint8_t marks;    /* BENCH_MARK_...: seen by then, of the first log, since the one before */
};

#define BENCH_MARK_ROLL     1u /* its newest committed byte lies in another segment */
#define BENCH_MARK_TRIM     2u /* it begins elsewhere */
#define BENCH_MARK_ELECTION 4u /* another leader, or the same in another term */
#define BENCH_MARKS         3u

/* One append that was acknowledged. */
struct bench_sample {
    uint64_t sent_ns;
    uint64_t seen_ns;
    uint64_t position;
};

struct bench_result {
    struct leat_histogram latency;   /* of what was meant to be sent within the window */
    struct bench_interval *timeline; /* the caller's to free() */
    unsigned interval_count;
    struct bench_sample
        *samples; /* with options.trace, the first so many; the caller's to free() */
    uint32_t sample_count;
    uint64_t appends;       /* acknowledged within the window */
    uint64_t errors;        /* within it and after it, until all have ended */
    bool nothing_ended;     /* within the window, though nothing failed */
    uint64_t behind;        /* open loop: due within the window and not started in it */
    uint64_t log_bytes;     /* that were committed within it, of the first log, frames and all */
    uint64_t segment_bytes; /* of the first log */
    uint64_t away_ns_max;   /* the longest that a client's own thread, which looks all the time, did
                             * not look: others had its core, or it had much to do */
    double seconds;
    double cpu_seconds;        /* of all nodes together */
    double client_cpu_seconds; /* of this process */
    double stolen_share;       /* of all cores' time: the host of a virtual machine had it */
    double cpu_us_per_append;
    double rss_mib_per_node;
    uint32_t log_gib;         /* of a scale over lengths; 0: not */
    double restart_seconds;   /* of the whole cluster, killed, to its first acknowledged append */
    double verify_bytes_s;    /* of `leat verify` over the longest; 0: not measured */
    double bare_read_bytes_s; /* of another replica's segments, with nothing checked */
    double scrub_bytes_s;     /* of a scrub over it that no rate holds back */
};

struct bench_replay {
    uint64_t records;
    uint64_t bytes; /* of their payloads */
    double seconds;
};

struct bench_tail {
    struct leat_histogram latency; /* from when a record was meant to be sent until it is read */
    struct bench_replay files;     /* nothing: the log is not longer than two arenas */
    struct bench_replay memory;
};

/* What held appends up. */
struct bench_sustain {
    uint64_t top_rate; /* closed loop, before, where a share of it is offered; 0: not measured */
    uint64_t prepared_bytes;          /* what a node may have of segments made ahead */
    uint64_t rolls, trims, elections; /* intervals of the time line with such a mark */
    double copies;              /* of the log that were written: as many as nodes, if all kept up */
    unsigned offered_rate;      /* 0: closed loop */
    uint64_t disk_write_ns_max; /* of small durable writes beside the load */
    uint64_t hiccup_ns_max;     /* of a thread that only spins and yields beside an open loop */
    uint64_t campaigns;         /* for a new term, in any log of any node, under the load */
    uint64_t worker_away_ns_max; /* of any node since it started; 0: none for half an election
                                  * timeout */
};

#define BENCH_FAILOVER_INTERVALS 6000u

struct bench_failover {
    /* From the fault until an append started after it is acknowledged by another leader; none of a
     * transfer, whose old leader still acknowledges. */
    struct leat_histogram first;
    /* The longest time without an acknowledgement until one by another leader. */
    struct leat_histogram gap;
    /* The tries one behind the other, as far as there is room, without the mending in between. */
    struct bench_interval timeline[BENCH_FAILOVER_INTERVALS];
    unsigned interval_count;
    unsigned runs;
    unsigned stayed;  /* of them: transfers that began and failed; their gaps count */
    unsigned spoiled; /* tries beside them: leadership had moved by itself, or none could take it */
    uint64_t errors;  /* appends that failed, in any try */
};

/* The points of an append's way, in the order in which they are told. */
enum bench_point {
    BENCH_PICKED,
    BENCH_SENT,
    BENCH_RECEIVED, /* by as many followers as make a majority with the leader */
    BENCH_LEADER_DURABLE,
    BENCH_FOLLOWER_DURABLE,
    BENCH_COMMITTED,
    BENCH_SEEN,
    BENCH_POINTS,
};

/* Negative: it was noted before what it waited for, whose thread was held up in between. */
struct bench_spread {
    int64_t p50_ns;
    int64_t p99_ns;
};

struct bench_breakdown {
    uint32_t appends; /* traced from end to end */
    uint32_t missed;  /* some point of theirs was not found */
    bool passed[BENCH_POINTS];
    struct bench_spread own[BENCH_POINTS];   /* since the point that it waits for */
    struct bench_spread since[BENCH_POINTS]; /* since the append was published */
};

/* The core of a private cluster's node (index; 0 leads) or of a client; -1: any. */
int place_node(const struct bench_options *options, unsigned index);
int place_client(const struct bench_options *options, unsigned index);
int place_spread(unsigned index); /* of processes that are placed evenly */
unsigned place_cores(void);       /* that this thread may run on */
/* The idle strategy of a private cluster's workers, as its configuration names it. */
const char *place_idle(const struct bench_options *options);
void place_pin_this_thread(int core);

/* Each returns 0, or 1 after a line on stderr. */
int limits_measure(const struct bench_options *options, unsigned which,
                   struct bench_limits *limits);

/* scratch.c: a new directory in --directory, where those of killed runs are removed; returns a lock
 * on it, or -1 after a line on stderr. */
int scratch_make(const struct bench_options *options, char path[BENCH_PATH_BYTES]);
/* Where the shared memory of its nodes lies. */
void scratch_memory(const char *path, char memory[BENCH_PATH_BYTES]);
/* Both, with all in them. */
void scratch_remove(const char *path, int lock);

/* A signal asked for the end: what loops or waits looks at it. */
extern volatile sig_atomic_t bench_interrupted;

/* --attach: sets the network, the profile and how many nodes there are, without client nodes.
 * Nonzero after a line that says why: none answers, or --net names another. */
int cluster_look(struct bench_options *options);
/* Nonzero, and a line that says so: nothing is durable in --directory. */
int refuse_tmpfs(const struct bench_options *options);
int cluster_start(const struct bench_options *options, struct bench_cluster *cluster);
/* Returns a child's status. After an interrupt it is killed: nothing may write where we remove. */
int child_wait(pid_t pid);
/* Says what failed, unless the run was interrupted. Returns 1. */
int bench_fail(const char *what, int rc);
const char *cluster_address(const struct bench_cluster *cluster, unsigned node_id,
                            char address[BENCH_ADDRESS_BYTES]);
/* Formats and starts one more node, which was added already. */
int cluster_join(const struct bench_options *options, struct bench_cluster *cluster,
                 const char *token);
/* A line of a node's /proc/PID/status, like "VmRSS"; 0: there is none. */
double cluster_memory_bytes(const struct bench_cluster *cluster, unsigned index, const char *name);
/* The node that leads the default log by its own word (index), or -1. */
int cluster_leader(const struct bench_cluster *cluster);
int cluster_start_node(struct bench_cluster *cluster, unsigned index);
/* Kills all nodes and starts them again, which begins at *ret_begin_ns; until one leads. */
int cluster_restart(const struct bench_options *options, struct bench_cluster *cluster,
                    uint64_t *ret_begin_ns);
/* Their directories stay. */
void cluster_stop_nodes(struct bench_cluster *cluster);
/* After that: the bytes a second that `leat verify` checks of one; 0: it failed, said. */
double cluster_verify(struct bench_cluster *cluster, unsigned index, uint64_t log_bytes);
/* After that: starts the node alone, with a scrub that no rate holds back, until it has read
 * `log_bytes`. Bytes a second; 0: it failed. */
double cluster_scrub(const struct bench_options *options, struct bench_cluster *cluster,
                     unsigned index, uint64_t log_bytes);
/* A number in a node's status of its disk, or of a log. Negative: it has none. */
double cluster_disk_number(const struct bench_cluster *cluster, unsigned index, const char *name);
double cluster_log_number(const struct bench_cluster *cluster, unsigned index, uint32_t log,
                          const char *name);
/* What `leat status --json` says, the caller's to cJSON_Delete(); NULL: nothing. */
struct cJSON *cluster_status(const struct bench_cluster *cluster, unsigned index);
/* Until all nodes have as much of the default log, and know a leader of each; sets `leader`. */
int cluster_level(struct bench_cluster *cluster);
/* The last line of each node's log, on stderr: for a failure that the nodes may explain. */
void cluster_say_logs(const struct bench_cluster *cluster);
/* How much a node has written into its log. */
long cluster_said_bytes(const struct bench_cluster *cluster, unsigned index);
/* On stderr, its first changes of role behind so many bytes, each with the lines around it. */
void cluster_say_roles(const struct bench_cluster *cluster, unsigned index, long from_bytes);
void cluster_stop(struct bench_cluster *cluster);
int logs_make(const struct bench_options *options, struct bench_cluster *cluster);
/* The first eight bytes of each record that has them are when it was meant to be sent, by the
 * monotonic clock, XOR load_stamp_key. load_began_ns: from then on it is measured; 0: not known
 * yet. */
int load_run(const struct bench_options *options, const struct bench_cluster *cluster,
             struct bench_result *result);
extern uint64_t load_stamp_key;
extern _Atomic uint64_t load_began_ns;
/* A machine may stand still for as long as a point lasts, which must not end an hour of others:
 * then it is measured for longer, and stderr says so. */
int load_run_patiently(const struct bench_options *options, const struct bench_cluster *cluster,
                       struct bench_result *result);
/* A signal ends it early. `what` is for the progress line. */
void load_sleep_until(const struct bench_options *options, uint64_t end_ns, const char *what);
/* leat_flush(), which a signal ends: LEAT_OK then, and what it waited for is nobody's any more. */
int load_flush(struct leat_client *client, uint64_t timeout_ns);
int tail_run(const struct bench_options *options, const struct bench_cluster *cluster,
             struct bench_result *load, struct bench_tail *ret_tail);
int breakdown_run(const struct bench_options *options, const struct bench_cluster *cluster,
                  struct bench_result *load, struct bench_breakdown *ret_breakdown);
int sustain_run(const struct bench_options *options, struct bench_cluster *cluster,
                struct bench_result *load, struct bench_sustain *ret_sustain);
int failover_run(const struct bench_options *options, struct bench_cluster *cluster,
                 struct bench_failover *ret_failover);
/* Measures, reports and stops its cluster. */
int txn_run(const struct bench_options *options, struct bench_cluster *cluster);
int sweep_run(const struct bench_options *options, const struct bench_lists *lists,
              struct bench_cluster *cluster, struct bench_limits *limits);
/* Is there room for a log of `gib` on each node? Says so on stderr if not. */
int length_has_room(const struct bench_options *options, uint32_t gib);
/* Appends to the first log until it ends at `end_pos` or beyond. */
int length_fill(const struct bench_options *options, const struct bench_cluster *cluster,
                uint64_t end_pos);
int length_run(const struct bench_options *options, const struct bench_list *lengths,
               struct bench_cluster *cluster, struct bench_limits *limits);
/* One thing at a time: logs, nodes, clients, the log's length. */
int scale_run(const struct bench_options *options, const struct bench_list *lengths,
              struct bench_cluster *cluster, struct bench_limits *limits);
void report_limits(const struct bench_options *options, const struct bench_limits *limits);
void report_append(const struct bench_options *options, const struct bench_limits *limits,
                   const struct bench_result *result);
/* Only the JSON object, and the page's. */
void report_append_json(const struct bench_options *options, const struct bench_limits *limits,
                        const struct bench_result *result);
/* A row of a sweep. False: nobody reads it, or it cannot be written. */
bool report_point(const struct bench_options *options, const struct bench_limits *limits,
                  const struct bench_result *result);
void report_tail(const struct bench_options *options, const struct bench_result *load,
                 const struct bench_tail *tail);
void report_sustain(const struct bench_options *options, const struct bench_limits *limits,
                    const struct bench_result *load, const struct bench_sustain *sustain);
void report_breakdown(const struct bench_options *options, const struct bench_result *load,
                      const struct bench_breakdown *breakdown);
void report_failover(const struct bench_options *options, const struct bench_failover *failover);

/* A line that stands only while work goes on, on a terminal. */
void progress(const struct bench_options *options, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
