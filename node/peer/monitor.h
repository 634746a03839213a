/* SPDX-License-Identifier: Apache-2.0
 *
 * Each worker measures the links to it, tells its peers, and takes a relay where that is
 * better (docs/internals/fitness.md).
 *
 *   monitor.c         the tick and the references
 *   monitor_link.c    samples and troubles of one link
 *   monitor_report.c  FITNESS messages
 *   monitor_times.c   the length of a tick, and the noise
 *   monitor_train.c   packet trains
 *   route.c           the way to each peer
 *   relay.c           RELAY messages
 *
 * No record's safety depends on any of it. Worker's thread. Tests: tests/sim/test_sick.py,
 * tests/sim/test_cures.py, tests/system/network/test_bad_links.py.
 */
#ifndef LEAT_NODE_MONITOR_H
#define LEAT_NODE_MONITOR_H

#include "base/limits.h"
#include "dataplane/wire_fitness.h"
#include "replication/meter.h"

#define MONITOR_SILENT_TICKS    4u                  /* without a direct message: the link is cut */
#define MONITOR_TRAINS_MAX      4u                  /* asked for in a tick, and sent */
#define MONITOR_REPORT_NS       (2 * LEAT_WHILE_NS) /* for which a report counts */
#define MONITOR_NOISE_US        128u                /* as a train's unit: 2 Gbit/s */
#define MONITOR_NOISE_SHARED_US 1600u /* 160 Mbit/s, where the scheduler also spaces datagrams */

struct peer_table;
struct node_peer;

/* A peer's newest FITNESS message. The tables are by this worker's member indexes. */
struct monitor_report {
    uint64_t heard_ns; /* 0: there is none of its present incarnation */
    struct leat_wire_fitness figures;
    struct leat_estimate link; /* to this worker, as the peer measures it */
    struct monitor_route {
        struct leat_estimate way;
        uint16_t inbound, both;
        uint8_t hops;
        bool is_offered;
    } routes[LEAT_NODES_MAX];
};

struct monitor_peer {
    bool was_heard;                 /* directly, since the last tick */
    bool was_cut;                   /* at the last choice of its route */
    uint8_t silent_ticks;           /* up to MONITOR_SILENT_TICKS */
    uint16_t inbound, both, logged; /* enum leat_link_trouble */
    uint8_t logged_via;
    uint8_t hops;                   /* of the route */
    uint64_t direct_ns, relayed_ns; /* when a message last came each way */
    uint64_t uncut_ns;              /* the last tick at which the link was not cut */
    uint64_t heartbeat_ns;          /* when the last direct one came, */
    uint64_t silence_ns;            /* and the longest time without one since the last report */
    bool is_counted;                /* the next two are those of a report */
    uint32_t counted_sent, counted_heard;
    bool was_direct; /* the link was the route, and was heard, when the next two were noted */
    uint32_t layer_sent, layer_lost;
    struct leat_link_health health;
    struct leat_link_meter meter;
    struct leat_link_meter detour; /* the losses and the lag of what has taken a relay */
    uint8_t counted_via;           /* the relay of the last tick */
    struct leat_estimate measured; /* the link, by this worker's samples */
    struct leat_estimate link;     /* and by the peer's too */
    struct leat_estimate way;      /* the route in use */
    uint32_t told_most_us;         /* its upper bound for the peers (FT18) */
    uint64_t rerouted_ns;          /* since when another route has been wanted */
    struct monitor_report report;
};

struct node_monitor {
    uint64_t due_ns;
    uint64_t backlog_ns; /* the last pass that received a full burst */
    bool is_sound;       /* no other node could be a better leader for its disk's or links' sake */
    bool plans_remedy;   /* since the last tick; all nodes then measure their links (FT21) */
    uint32_t in_flight_bytes;
    struct leat_wire_fitness own;
    struct leat_reference train_reference;
    uint32_t others_write_us; /* the shortest; 0: not known */
    uint32_t turn;            /* the index that was last asked for a train in turn */
    uint64_t turn_ns;
    uint32_t trains_sent;        /* in this tick */
    struct leat_memory sickness; /* delays the return of its logs (FT7) */
    uint64_t relayed;            /* messages of other nodes */
    uint64_t train_bytes;        /* the padding of the trains that this worker has sent */
};

static inline void monitor_hear_heartbeat(struct monitor_peer *monitor, uint64_t now_ns)
{
    if (now_ns - monitor->heartbeat_ns > monitor->silence_ns)
        monitor->silence_ns = now_ns - monitor->heartbeat_ns;
    monitor->heartbeat_ns = now_ns;
}

/* FT4. The link has been cut for so short a time that it may be back soon. */
static inline bool monitor_is_outage(const struct monitor_peer *monitor, uint64_t now_ns)
{
    return (monitor->both & LEAT_TROUBLE_CUT) && now_ns - monitor->uncut_ns < LEAT_WHILE_NS;
}

/* For timers: how long to wait for what is estimated. Nobody waits for what has no way. */
static inline uint64_t monitor_wait_ns(struct leat_estimate estimate)
{
    uint64_t time_ns = leat_estimate_is_never(estimate) ? 0 : estimate.least_us * UINT64_C(1000);
    return time_ns < LEAT_WHILE_NS ? time_ns : LEAT_WHILE_NS;
}

/* monitor_times.c */
uint64_t monitor_tick_ns(const struct peer_table *peers);
/* A difference in time that the hosts' scheduling alone may cause. */
uint32_t monitor_noise_us(const struct peer_table *peers);
/* NULL: the peer has not reported lately. */
const struct monitor_report *monitor_report_of(const struct peer_table *peers,
                                               const struct node_peer *peer);

/* monitor.c */
/* Due at monitor.due_ns. */
void monitor_tick(struct peer_table *peers);
/* The round trip on the route between two members, of which either may be this node. */
struct leat_estimate monitor_way(const struct peer_table *peers, unsigned from, unsigned to);
/* FT18. That way's upper bound and trouble, as `from` tells them. Zeros: it tells no bound. */
struct leat_estimate monitor_told_way(const struct peer_table *peers, unsigned from, unsigned to);
/* The peer has a new incarnation. */
void monitor_forget(struct peer_table *peers, unsigned index);
/* A heartbeat or a reply is about to be sent. */
void monitor_count_heartbeat(struct peer_table *peers, unsigned index, unsigned other);

/* monitor_link.c */
void monitor_take_round_trip(struct peer_table *peers, struct node_peer *peer,
                             uint64_t round_trip_ns, uint32_t peer_in_flight_bytes);
/* The heartbeats that the peer says it has sent so far, and those that have come. */
void monitor_take_counts(struct peer_table *peers, struct monitor_peer *monitor,
                         uint32_t sent_total, uint32_t heard_total);
/* Once in a tick, before and after the choice of its route. */
void monitor_judge_link(struct peer_table *peers, unsigned index);
void monitor_log_link(struct peer_table *peers, struct node_peer *peer);

/* monitor_report.c */
void monitor_send_reports(struct peer_table *peers, unsigned index, uint32_t train_bytes);
void monitor_take_report(struct peer_table *peers, unsigned index,
                         const struct leat_wire_view *view);

/* monitor_train.c */
/* The indexes that are to be asked for a train in this tick. `median`: an index, or -1. */
uint64_t monitor_choose_trains(struct peer_table *peers, int median, bool anyone_tests);
void monitor_send_train(struct peer_table *peers, unsigned index, unsigned other,
                        const struct leat_wire_fitness *request);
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
/* For a peer with a relay. False: that has fallen silent, or the cut is new, so the message shall
 * take the link. If the link is cut, this has sent a copy to the relay. */
bool relay_is_enough(struct peer_table *peers, unsigned index, unsigned to_worker,
                     const struct leat_wire_header *header, const void *payload);
/* In place of peers_transmit_direct(), for a finished message to a peer with a relay. */
int relay_send(struct peer_table *peers, unsigned index, unsigned to_worker,
               const struct leat_wire_header *header, const void *payload);
/* A RELAY message from the peer at `index`. Returns the index of the node whose message is in
 * *ret_view, or -1 if that was passed on or dropped. `is_lost` is as for peers_take_stranger(). */
int relay_take(struct peer_table *peers, unsigned index, bool was_sealed, bool is_lost,
               const struct leat_wire_view *view, struct leat_wire_view *ret_view);

#endif
