/* SPDX-License-Identifier: Apache-2.0
 *
 * Each worker measures its disk and the links to it, tells its peers, and routes around the links
 * that are bad (docs/internals/fitness.md).
 *
 *   monitor.c         the tick, references and ratings
 *   monitor_report.c  FITNESS messages
 *   monitor_train.c   packet trains
 *   route.c           the way to each peer
 *   relay.c           RELAY messages
 *
 * No record's safety depends on any of it. Worker's thread. Tests: tests/sim/test_sick.py,
 * tests/system/test_links.py.
 */
#ifndef LEAT_NODE_MONITOR_H
#define LEAT_NODE_MONITOR_H

#include "base/limits.h"
#include "dataplane/wire_fitness.h"
#include "replication/fitness.h"

#define MONITOR_SILENT_TICKS 4u /* without a direct message: the link is cut */
#define MONITOR_TRAINS_MAX   4u /* asked for in a tick, and sent */

struct peer_table;
struct node_peer;

/* A peer's newest FITNESS message. The tables are by this worker's member indexes. */
struct monitor_report {
    uint64_t heard_ns; /* 0: there is none of its present incarnation */
    struct leat_wire_fitness figures;
    uint64_t avoided; /* its links with LEAT_TROUBLE_AVOID */
    struct monitor_route {
        uint8_t inbound, both, cost, hops;
    } routes[LEAT_NODES_MAX];
};

struct monitor_peer {
    bool was_heard;                 /* directly, since the last tick */
    uint8_t silent_ticks;           /* up to MONITOR_SILENT_TICKS */
    uint8_t inbound, both, logged;  /* enum leat_link_trouble */
    uint8_t cost, hops;             /* of the route */
    uint64_t direct_ns, relayed_ns; /* when a message last came each way */
    uint64_t counted_ns;            /* when the present sample of loss began; 0: none has */
    uint32_t counted_sent, counted_heard;
    struct monitor_hold { /* FT10: a link that fails again at once stays avoided */
        bool is_failing;
        uint8_t relapses;
        uint64_t until_ns; /* 0: the link has never failed */
    } hold;
    struct leat_link_health health;
    struct monitor_report report;
};

struct node_monitor {
    uint64_t due_ns;
    uint64_t backlog_ns; /* the last pass that received a full burst */
    uint64_t avoided;    /* members whose links have LEAT_TROUBLE_AVOID, */
    uint64_t confirmed;  /* and LEAT_TROUBLE_CONFIRMED */
    struct leat_wire_fitness own;
    struct leat_reference train_reference, write_reference;
    uint32_t loss_reference_ppm;
    uint32_t turn; /* the index that was last asked for a train in turn */
    uint64_t turn_ns;
    uint32_t trains_sent; /* in this tick */
    struct leat_rating slow_disk;
    uint64_t write_count, write_sum_ns, written_ns;
    uint64_t sick_ns, relapsed_until_ns; /* the last tick at which it was sick; FT7 */
    uint32_t relapses;
    uint64_t relayed;     /* messages of other nodes */
    uint64_t train_bytes; /* the padding of the trains that this worker has sent */
};

/* monitor.c */
uint64_t monitor_tick_ns(const struct peer_table *peers);
/* Due at monitor.due_ns. `disk_flags`: LEAT_FITNESS_DISK_FULL and LEAT_FITNESS_DISK_STUCK. */
void monitor_tick(struct peer_table *peers, uint32_t disk_flags);
/* The peer has a new incarnation. */
void monitor_forget(struct peer_table *peers, unsigned index);
/* A heartbeat or a reply is about to be sent. */
void monitor_count_heartbeat(struct peer_table *peers, unsigned index, unsigned other);

/* monitor_report.c */
/* NULL: the peer has not reported lately. */
const struct monitor_report *monitor_report_of(const struct peer_table *peers,
                                               const struct node_peer *peer);
void monitor_send_reports(struct peer_table *peers, unsigned index, uint32_t train_bytes);
void monitor_take_report(struct peer_table *peers, unsigned index,
                         const struct leat_wire_view *view);

/* monitor_train.c */
/* The indexes that are to be asked for a train in this tick. `median`: an index, or -1. */
uint64_t monitor_choose_trains(struct peer_table *peers, int median, bool anyone_tests);
void monitor_send_train(struct peer_table *peers, unsigned index, unsigned other,
                        const struct leat_wire_fitness *request);
/* Later messages begin new datagrams. */
void monitor_flush(struct peer_table *peers);
/* A train's message without padding, in place of a heartbeat that takes a relay. */
void monitor_send_short(struct peer_table *peers, unsigned index, unsigned other);
void monitor_take_train(struct peer_table *peers, unsigned index,
                        const struct leat_wire_view *view);

/* route.c */
void relay_choose_route(struct peer_table *peers, unsigned index);

/* relay.c */
bool relay_is_possible(struct peer_table *peers, unsigned index);
/* The worker of the peer whose link stands for all that this worker has to it. */
unsigned monitor_worker(const struct peer_table *peers, const struct node_peer *peer);
/* For a peer with a relay. False: that has fallen silent, and the link itself is not cut. */
bool relay_is_better(const struct peer_table *peers, unsigned index);
/* In place of peers_transmit_direct(), for a finished message to a peer with a relay. */
int relay_send(struct peer_table *peers, unsigned index, unsigned to_worker,
               const struct leat_wire_header *header, const void *payload);
/* A RELAY message from the peer at `index`. Returns the index of the node whose message is in
 * *ret_view, or -1 if that was passed on or dropped. */
int relay_take(struct peer_table *peers, unsigned index, bool was_sealed,
               const struct leat_wire_view *view, struct leat_wire_view *ret_view);

#endif
