/* SPDX-License-Identifier: Apache-2.0
 *
 * The other nodes as a worker knows them, and what it says to them beside its logs' messages:
 *
 *   peers.c       who is there: hello, pins; probes of clocks and attached clients
 *   heartbeats.c  which logs lead and who hears them, said for all at once (G4)
 *   marks.c       what shows an older copy of a disk
 *   path.c        what the way to a peer carries
 *
 * `peer` is an index of worker->peers, `other` a worker of that peer. Worker's thread.
 */
#ifndef LEAT_NODE_PEERS_H
#define LEAT_NODE_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire.h"
#include "log.h"
#include "node/config.h"
#include "replay.h"

struct node_worker;

/* This worker and one worker of a peer. Both speak in the name of their nodes' incarnations. */
struct node_link {
    bool known;    /* hello accepted: identity checked against the pin */
    bool refused;  /* identity wrong: said once */
    bool no_space; /* its disk is full, as it said last */
    uint64_t incarnation;
    struct node_replay taken; /* of its messages in this incarnation */
    uint64_t hello_sent_ns;
    uint64_t heartbeat_sent_ns;
    uint64_t heard_ns;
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
    uint32_t set_filled; /* of a set that comes in parts; == set_count: whole */
    struct leat_wire_led set[NODE_LOGS_MAX];
    bool agreed;          /* each log here follows it as the set says, and no other does */
    uint64_t agreed_ns;   /* when it was last heard of since, for all of them (heartbeats.c) */
    uint64_t answered_ns; /* when it last answered a heartbeat in time: to all that lead here */
    /* our own set, as it holds it */
    uint64_t told_counter;
    bool asked;
};

struct node_peer {
    uint32_t node_id;
    uint64_t sent_count;                      /* messages to it */
    uint8_t member;                           /* index in the sorted list of nodes */
    uint8_t worker_count;                     /* 0: not known yet */
    uint32_t budget_mib;                      /* likewise; of its memory.budget */
    struct node_link links[LEAT_WORKERS_MAX]; /* by its worker */
    bool is_short;                 /* the way there seems to lose long datagrams (path.c) */
    uint64_t short_until_ns;       /* short ones go until then, or went */
    uint64_t short_ns;             /* for how long */
    struct leat_presence presence; /* its attached clients */
};

/* peers.c */
void peers_tick(struct node_worker *worker);
bool peers_take_hello(struct node_worker *worker, unsigned peer, const struct leat_wire_view *view);
void peers_take_probe(struct node_worker *worker, unsigned peer, const struct leat_wire_view *view);
/* Updates cluster time and probes the peers. Due at worker->probe_due_ns. */
void peers_probe(struct node_worker *worker, uint64_t wall_ns);
/* The clients that are attached to this node or to a reachable peer. */
const struct leat_roll *peers_roll(struct node_worker *worker);
/* Of a datagram of a life that this link does not know: counted, and asked about if it may be
 * newer. */
void peers_hear_stranger(struct node_worker *worker, unsigned peer,
                         const struct leat_wire_header *header);
/* Header fields of a datagram to `peer`; kind, log and lengths are the caller's. */
void peers_header(struct node_worker *worker, unsigned peer, unsigned kind,
                  struct leat_wire_header *header);
void peers_send_link(struct node_worker *worker, unsigned peer, unsigned to_worker,
                     struct leat_wire_header *header, const void *body, uint16_t body_bytes,
                     const void *payload, uint32_t payload_bytes);
/* The same count of starts with other random bits is another life of the same disk: a copy that
 * runs beside the first, or an old one restored. */
bool peers_life_is_older(uint64_t known, uint64_t said);
/* False, and counted: the message was taken before. To be asked last, of one that is well. */
bool peers_take_once(struct node_worker *worker, struct node_link *link,
                     const struct leat_wire_header *header);
/* The worker of a peer that hosts a log (0 while its count is not known), and the link to it. */
unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id);
struct node_link *peers_link(struct node_worker *worker, unsigned peer, uint32_t log_id);
/* Sends a datagram about a log to the worker of `peer` that hosts it: header fields but kind, log
 * and generation are filled here. */
void peers_send(struct node_log *log, unsigned peer, unsigned kind, const void *body,
                uint16_t body_bytes, const void *payload, uint32_t payload_bytes);

/* heartbeats.c */
/* The set of logs that lead here, if some role changed. */
void heartbeat_update_led(struct node_worker *worker);
void heartbeat_send(struct node_worker *worker, unsigned peer, unsigned other, uint32_t flags,
                    uint64_t sent_ns);
void heartbeat_take(struct node_worker *worker, unsigned peer, const struct leat_wire_view *view);
/* The log takes what peers said of all their logs at once since it was last gone over: before
 * anything else happens to one that slept. */
void heartbeat_catch_up(struct node_log *log);
/* Before what was said of all logs ends to hold for all. */
void heartbeat_catch_up_all(struct node_worker *worker);
/* The peer's worker lives anew, as it said: every log that it hosts too learns of it, since one
 * that is damaged and has no leader would ask for its vote by its former name for ever. */
void heartbeat_new_life(struct node_worker *worker, unsigned peer, unsigned other,
                        uint64_t incarnation);

/* marks.c */
/* The newest mark of the peer's that is on this disk; 0: none. */
uint32_t marks_held(const struct node_worker *worker, uint32_t node_id, unsigned other);
/* The newest of this worker's that the peer's had on its disk, as both slots here say; 0: none. */
uint32_t marks_kept(const struct node_worker *worker, uint32_t node_id, unsigned other);
/* To a new life of the peer, which said that it has `held`. */
void marks_greet(struct node_worker *worker, unsigned peer, unsigned other, uint32_t held);
void marks_say(const struct node_worker *worker, unsigned peer, unsigned other,
               struct leat_wire_heartbeat *heartbeat);
void marks_hear(struct node_worker *worker, unsigned peer, unsigned other,
                const struct leat_wire_heartbeat *heartbeat);

/* path.c: the longest datagram for the peer now; bytes for its worker `other` go again and again,
 * and do not arrive. */
uint32_t path_datagram_bytes(struct node_worker *worker, unsigned peer);
void path_stalls(struct node_worker *worker, unsigned peer, unsigned other);

#endif
