/* SPDX-License-Identifier: Apache-2.0
 *
 * The other nodes as a worker knows them, and what it says to them beside its logs' messages:
 *
 *   peers.c       links, and the way out for datagrams
 *   roster.c      which nodes there are, and their addresses
 *   hello.c       who is there: hello, pins
 *   probe.c       clocks and attached clients
 *   marks.c       what shows an older copy of a disk
 *   transport.h   repair, order and congestion control
 *   seal.h        encryption
 *   conflict.h    nodes of another history
 *   path.c        what the way to a peer carries
 *   monitor.h     which links are bad, and the routes around them
 *
 * `peer` is an index of peer_table.all, `other` a worker of that peer. Worker's thread.
 */
#ifndef LEAT_NODE_PEERS_H
#define LEAT_NODE_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "conflicts.h"
#include "dataplane/wire_items.h"
#include "directory.h"
#include "env.h"
#include "forced.h"
#include "monitor.h"
#include "replay.h"
#include "replication/cluster_clock.h"
#include "replication/core.h"
#include "replication/leases.h"
#include "replication/link.h"

#define NODE_HELLO_ANSWER 1u /* a flag of HELLO: the receiver shall answer with its own */
#define NODE_HELLO_CLIENT 2u /* the sender's node table pins its disk as that of a client node */

/* This worker and one worker of a peer. Both speak in the name of their nodes' incarnations. */
struct node_link {
    bool known;             /* hello accepted: identity checked against the pin */
    bool refused;           /* identity wrong: said once */
    bool no_space;          /* its disk is full, as it said last */
    bool is_reliable;       /* the link layer is in use (transport.h) */
    bool is_timed;          /* transport.due_ns covers it */
    uint32_t probe_mark;    /* behind the last padded probe */
    uint32_t questions;     /* of transactions, repeated since the link last had none (TX14) */
    uint32_t question_mark; /* behind the last of them */
    uint64_t peer_bit;
    struct leat_link *layer; /* once it has been known */
    uint64_t incarnation;
    struct node_replay taken; /* of its messages in this incarnation */
    uint64_t hello_sent_ns;
    uint64_t heartbeat_sent_ns;
    uint64_t heard_ns;
    uint32_t heartbeats_sent, heartbeats_heard; /* directly, for the monitor */
    uint32_t fitness_flags, write_us;           /* of its newest FITNESS message */
    uint64_t pinned_ns;
    uint32_t mark_given; /* to be written there and said back (marks.c); 0: none */
    uint64_t mark_given_ns;
    uint64_t mark_writes; /* of the journal here, when the peer's newest mark came */
    uint32_t asks;        /* of its word for our set, in a row */
    /* the logs it leads, as it said */
    bool set_is_held;
    uint64_t set_counter;
    uint32_t set_hash;
    uint32_t set_count;
    uint32_t set_turn;         /* the next entry to be told to its log, where not all are */
    uint32_t set_filled;       /* of a set that comes in parts; == set_count: whole */
    struct leat_wire_led *set; /* in the table's `sets`, once one has come */
    bool agreed;               /* each log here follows it as the set says, and no other does */
    uint64_t agreed_ns;        /* when it was last heard of since, for all of them (heartbeats.c) */
    uint64_t answered_ns; /* when it last answered a heartbeat in time: to all that lead here */
    /* our own set, as it holds it */
    uint64_t told_counter;
    uint64_t set_sent_ns;
    bool asked;
};

/* The large record whose pieces are being forwarded to a peer. One at a time, because the leader
 * reassembles only a few. */
struct node_forwarding {
    struct leat_uuid client;
    uint64_t sequence;
    uint32_t log_id;
    uint32_t sent_bytes; /* 0: there is none */
    uint64_t tried_ns;
    uint64_t missed_ns; /* since when others have waited without an attempt of it; else 0 */
    bool is_wanted;     /* by another client, who gets the next turn */
};

/* The LOGS message that is being filled for a peer (items.c). */
struct node_items {
    uint32_t used_bytes;
    uint32_t room_bytes; /* 0 while there is none */
    uint32_t worker;
    uint32_t last_log_id;
    bool has_appends, has_records;
    uint64_t to_incarnation;
    uint8_t bytes[LEAT_TABLE_SIZE(8192u, 320u)];
};

/* Where a peer's address comes from (MB12). */
enum peer_address {
    PEER_ADDRESS_FILE,
    PEER_ADDRESS_TABLE,
    PEER_ADDRESS_HEARD,
    PEER_ADDRESS_SOURCES
};

struct node_peer {
    uint32_t node_id;     /* 0: a free place, all zeros */
    uint32_t outsider_id; /* who has borrowed the free place (outsiders.c); 0: nobody */
    uint64_t sent_count;  /* messages to it */
    uint8_t member;       /* its index in the logs' cores */
    uint8_t via;          /* the index of the relay for it, plus one; 0: none */
    bool is_client;       /* by the node table */
    uint8_t worker_count; /* 0: not known yet */
    uint32_t budget_mib;  /* likewise; of its memory.budget */
    struct node_link links[LEAT_WORKERS_MAX]; /* by its worker */
    uint32_t port_bytes;     /* the longest datagram that the port took for it last; 0: not asked */
    bool is_short;           /* the way there seems to lose long datagrams (path.c) */
    uint64_t short_until_ns; /* short ones go until then, or went */
    uint64_t short_ns;       /* for how long */
    struct node_forwarding forwarding;
    struct leat_presence presence; /* its attached clients */
    uint16_t feature_level;        /* the highest that it supports; 0: it has sent no probe */
    uint16_t founding_level;       /* likewise, of its founding record */
    uint64_t too_old_incarnation;  /* its present one, if that is refused for its release */
    uint8_t address;               /* enum peer_address: the one in use, */
    uint64_t address_ns;           /* and since when */
    bool unreachable;              /* the port refused an address of it */
    uint32_t heard_ipv4; /* where its last HELLO as a stranger came from; 0: there was none */
    uint16_t heard_port;
    uint8_t heard_workers;
    uint64_t added_ns;
    uint64_t met_ns;     /* when its present incarnation was first heard; 0: none has been */
    uint64_t retired_ns; /* when the node table was first found without it */
    struct node_items items;
    struct monitor_peer monitor;
};

/* What the workers of a node share about MB15. */
struct node_standing {
    _Atomic uint8_t expelled;               /* by worker 0, once: enum leat_conflict */
    atomic_bool is_empty[LEAT_WORKERS_MAX]; /* by each worker: a lone founder's, without records */
    atomic_bool is_current;   /* by the lifecycle thread: the catalogue has caught up (CN3) */
    atomic_bool is_recovered; /* by worker 0: log 0 has committed all of a forced recovery (HI4) */
    atomic_bool restarts;     /* by worker 0, once: this client node must start again (CN4, CN5), */
    struct leat_uuid next_disk; /* and with this disk; zero: with its present one */
};

/* What a worker has sent for live appends. It alone writes this cache line. */
struct node_live_traffic {
    _Alignas(64) _Atomic uint64_t bytes;
    _Atomic uint64_t sent_ns;
};

/* What the workers of a node share about its port (transport_budget.c). */
struct node_port_budget {
    _Alignas(64) struct node_live_traffic *workers[LEAT_WORKERS_MAX]; /* set before they run */
    _Atomic uint64_t spent_bytes; /* by any worker: of the credit for bulk data, */
    _Atomic uint64_t spent_ns;    /* and when last */
};

struct node_transport {
    uint64_t due_ns;
    uint64_t busy;  /* a bit for each index whose links may have something due */
    uint64_t waits; /* times that a window held a message back */
    struct leat_link_pool pool;
    struct transport_memory *memory;
    struct node_port_budget *port; /* worker 0's `own_port` */
    uint64_t surveyed_ns;          /* when the next two were taken from the workers' `live` */
    uint64_t yielded_ns;           /* when bulk data last waited for credit */
    uint64_t earned_bytes;
    bool is_port_live;
    struct node_live_traffic live;
    struct node_port_budget own_port;
};

struct sealer;

struct peer_table {
    struct node_env *env;
    struct sealer *sealer; /* NULL: links are cleartext */
    uint32_t count;        /* the highest index in use, plus one */
    uint8_t of_member[LEAT_NODES_MAX];
    uint32_t node_ids[LEAT_NODES_MAX]; /* by member index, this node's too; 0: free */
    bool collects_items;               /* until items_flush() */
    uint64_t has_items;                /* a bit for each index */
    struct node_transport transport;
    struct node_monitor monitor;
    uint64_t probe_due_ns;
    uint32_t founding_level; /* this node's */
    uint64_t probed_ns;
    bool wall_is_off;     /* the wall clock disagrees with cluster time, as logged last */
    uint64_t short_paths; /* how often long datagrams seemed not to arrive (path.c) */
    struct leat_cluster_clock clock;
    uint64_t freed, added;          /* member indexes that the logs have yet to follow */
    uint64_t sent_high;             /* of messages to any former peer */
    uint32_t cluster_size;          /* nodes that have joined, without client nodes */
    bool is_client;                 /* this node is one, by the node table */
    bool lacks_index;               /* for a node of the table */
    bool doubts_level;              /* peers_note_leader() */
    uint64_t led_ns;                /* when log 0 last had a leader here */
    bool admits_strangers;          /* to the roster (MB12) */
    uint64_t outsiders;             /* a bit for each index that one has borrowed */
    struct node_standing *standing; /* worker 0's `own_standing` */
    struct node_standing own_standing;
    struct node_conflict conflicts[LEAT_NODES_MAX]; /* of worker 0 */
    uint64_t directory_version;
    struct node_directory directory;
    struct node_peer all[LEAT_PORT_PEERS_MAX]; /* by the port's index */
    /* Of the links. Only what they have received takes memory. */
    struct leat_wire_led (*sets)[LEAT_WORKERS_MAX][NODE_LOGS_MAX];
};

/* What a hello says of logs 0 and 1, by id. */
struct hello_logs {
    bool is_here[2]; /* this worker hosts the log */
    uint32_t genesis_crc[2];
    uint64_t durable_high[2];
};

/* Do this worker and worker `other` of a peer host logs in common? */
static inline bool link_is_needed(const struct peer_table *peers, const struct node_peer *peer,
                                  unsigned other)
{
    unsigned a = peers->env->config->worker_count, b = peer->worker_count;
    if (b == 0)
        return other == 0 && peer->node_id != 0;
    if (a == 1 || b == 1) /* asked in every pass, and the rest divides */
        return other < b;
    while (b != 0) {
        unsigned rest = a % b;
        a = b;
        b = rest;
    }
    return other < peer->worker_count && peers->env->number % a == other % a;
}

/* The id of the node with that member index; 0 for LEAT_CORE_NOBODY. */
static inline uint32_t peers_node_id(const struct peer_table *peers, uint8_t member)
{
    return member < LEAT_NODES_MAX ? peers->node_ids[member] : 0;
}

/* The index at whose port queue the peer's messages leave. */
static inline unsigned peers_next_hop(const struct peer_table *peers, unsigned peer)
{
    return peers->all[peer].via != 0 ? peers->all[peer].via - 1u : peer;
}

/* Whom the index's datagrams name: a node of the roster, or an outsider. */
static inline uint32_t peer_link_id(const struct node_peer *peer)
{
    return peer->node_id | peer->outsider_id;
}

/* Why this node must stop serving. Any thread. */
static inline enum leat_conflict peers_expulsion(const struct peer_table *peers)
{
    return (enum leat_conflict)atomic_load(&peers->standing->expelled);
}

/* Hands all queued datagrams to the device. */
void peers_flush(struct peer_table *peers);

/* True: a flush is only a store to the device, and no other log's message could share a datagram.
 */
static inline bool peers_flush_early(const struct peer_table *peers)
{
    return peers->env->config->idle == LEAT_IDLE_SPIN && peers->env->config->net != LEAT_NET_UDP &&
           !peers->collects_items;
}

/* roster.c */
/* The node was removed or banned. */
bool peers_is_retired(const struct peer_table *peers, uint32_t node_id);
bool peers_is_founder(const struct peer_table *peers, uint32_t node_id);
/* This node is a client node, or has not found its own row yet. */
bool peers_may_be_client(const struct peer_table *peers);
/* This node has founded its cluster alone, and has never added a node. */
bool peers_is_alone(const struct peer_table *peers);
/* Worker 0. Each worker then stops serving at its next probe or command. The first cause stays. */
void peers_expel(struct peer_table *peers, enum leat_conflict cause);
/* Takes all links down. The caller passes `added` on to the logs. */
void peers_leave(struct peer_table *peers);
/* Gives the nodes of the configuration file their indexes, as the port was opened with them. */
void peers_open(struct peer_table *peers);
/* Adds and frees peers as the node table says, and tries other addresses of silent ones. The caller
 * then passes `freed` and `added` on to the logs. */
void peers_follow_table(struct peer_table *peers, const struct node_directory_table *table,
                        bool at_start);
/* A founder without a node table admits no strangers, until log 0 has lacked a leader for a while.
 * The cluster may have raised its feature level without this node (MB12). */
void peers_note_leader(struct peer_table *peers, bool lacks_leader);
/* A message from an unknown address. Returns its sender's peer index, or -1 to drop it. `is_lost`:
 * log 0 has no leader here, so the node table may be out of date. */
int peers_take_stranger(struct peer_table *peers, const struct leat_packet *packet,
                        const struct leat_wire_view *view, bool is_lost);
/* The same for a handshake, which nobody has authenticated. Its source only becomes one of the
 * addresses at which a silent node is tried in turn, or an outsider's. */
void peers_propose_address(struct peer_table *peers, const struct leat_packet *packet,
                           uint32_t node_id, uint8_t worker_count, bool is_lost);
/* The same for a HELLO that came through a relay, while log 0 has no leader here. Its sender has no
 * address until the node table lists it. */
void peers_admit_relayed(struct peer_table *peers, uint32_t node_id);
/* -1: the node has no index. */
int peers_member_of(const struct peer_table *peers, uint32_t node_id);
/* NULL: the node table does not list it. */
const struct leat_node_row *peers_row(const struct peer_table *peers, uint32_t node_id);
/* What this node remembers of the peer's disk; NULL: it never met it. */
const struct leat_peer_pin *peers_pinned(const struct peer_table *peers, uint32_t node_id);
/* The node's data directory, by the node table or else by its pin; NULL: not known. */
const struct leat_uuid *peers_known_disk(const struct peer_table *peers, uint32_t node_id);
uint64_t peers_silent_ns(const struct peer_table *peers, const struct node_peer *peer);
bool peers_is_live(const struct peer_table *peers, const struct node_peer *peer);
/* config->nodes[index], for the node table and for the port. Any thread. */
void peers_describe(const struct leat_config *config, uint32_t index,
                    struct leat_node_row *ret_row);
void peers_port_peer(const struct leat_config *config, uint32_t index,
                     struct leat_port_peer *ret_peer);

/* peers.c */
/* Header fields of a datagram to `peer`; kind, log and lengths are the caller's. */
void peers_header(struct peer_table *peers, unsigned peer, unsigned kind,
                  struct leat_wire_header *header);
/* Every datagram leaves through this function, which seals it. The body lies directly behind
 * `header`. `arena` and `payload_pos` are leat_port_send()'s, and so is the result. */
int peers_transmit(struct peer_table *peers, unsigned peer, unsigned to_worker,
                   struct leat_wire_header *header, const void *payload, uint32_t arena,
                   uint64_t payload_pos);
/* Over the peer's own link, also if it has a relay. */
int peers_transmit_direct(struct peer_table *peers, unsigned peer, unsigned to_worker,
                          struct leat_wire_header *header, const void *payload);
void peers_send_link(struct peer_table *peers, unsigned peer, unsigned to_worker,
                     const struct leat_wire_header *header, const void *body, uint16_t body_bytes,
                     const void *payload, uint32_t payload_bytes);
void peers_send_note(struct peer_table *peers, unsigned peer, const struct leat_wire_note *note);
/* The same count of starts with other random bits is another life of the same disk: a copy that
 * runs beside the first, or an old one restored. */
bool peers_life_is_older(uint64_t known, uint64_t said);
/* False, and counted: the message was taken before. To be asked last, of one that is well. */
bool peers_take_once(struct peer_table *peers, struct node_link *link,
                     const struct leat_wire_header *header);
/* The worker of a peer that hosts a log (0 while its count is not known), and the link to it. */
unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id);
struct node_link *peers_link(struct peer_table *peers, unsigned peer, uint32_t log_id);

/* items.c, while `collects_items` is set. False: the message needs a header of its own. `payload`
 * holds the message's whole range. */
bool items_add(struct peer_table *peers, unsigned index, uint32_t log_id, uint32_t log_generation,
               const struct leat_message *message, const void *payload);
/* Before a message that is no item, so that a log's messages stay in order. */
void items_make_way(struct peer_table *peers, unsigned index, uint32_t log_id);
void items_flush(struct peer_table *peers);

/* hello.c */
void peers_send_hello(struct peer_table *peers, const struct hello_logs *own, unsigned peer,
                      unsigned other, bool ask);
bool peers_genesis_differs(const struct hello_logs *own, const uint32_t genesis_crc[2]);
/* CN5: the sender has joined as a client node, and this node's table does not say so. */
bool peers_is_unlisted_client(const struct peer_table *peers, uint32_t node_id,
                              const struct leat_wire_hello *hello);
/* False, and counted: the hello is malformed, replayed, or from a disk that is refused. */
bool peers_judge_hello(struct peer_table *peers, const struct hello_logs *own, unsigned index,
                       const struct leat_wire_view *view);
/* FL4: ends the peer's links, until it starts again. */
void peers_refuse_release(struct peer_table *peers, struct node_peer *peer, uint64_t incarnation);
/* A valid hello brings a link up, or announces a new incarnation: pins the peer's disk. */
void peers_greet(struct peer_table *peers, unsigned index, const struct leat_wire_view *view);

/* probe.c */
/* Once, before the first probe. floor_ns: the newest timestamp in the worker's logs. */
void peers_begin_clock(struct peer_table *peers, uint64_t floor_ns);
/* Updates cluster time and probes the peers. Due at probe_due_ns. */
void peers_probe(struct peer_table *peers, uint64_t wall_ns);

/* NULL for this node, and for one that is no peer. */
const struct node_peer *peers_other(const struct peer_table *peers, uint32_t node_id);

/* `fingerprints` are those of this node's attached clients, for the answer. */
void peers_take_probe(struct peer_table *peers, unsigned index, const struct leat_wire_view *view,
                      const uint32_t *fingerprints, uint32_t fingerprint_count);

/* marks.c */
/* The newest mark of the peer's that is on this disk; 0: none. */
uint32_t marks_held(const struct peer_table *peers, uint32_t node_id, unsigned other);
/* The newest of this worker's that the peer's had on its disk, as both slots here say; 0: none. */
uint32_t marks_kept(const struct peer_table *peers, uint32_t node_id, unsigned other);
/* To a new life of the peer, which said that it has `held`. */
void marks_greet(struct peer_table *peers, unsigned peer, unsigned other, uint32_t held);
void marks_say(const struct peer_table *peers, unsigned peer, unsigned other,
               struct leat_wire_heartbeat *heartbeat);
void marks_hear(struct peer_table *peers, unsigned peer, unsigned other,
                const struct leat_wire_heartbeat *heartbeat);

/* path.c: the longest datagram for the peer now, and a shorter one if long ones do not arrive. */
uint32_t path_datagram_bytes(struct peer_table *peers, unsigned peer);
void path_shorten(struct peer_table *peers, unsigned peer);

#endif
