/* SPDX-License-Identifier: Apache-2.0
 *
 * The network between hosts: directed links, each with faults of its own. port.c implements
 * dataplane/port.h on it.
 */
#ifndef LEAT_SIM_NETWORK_H
#define LEAT_SIM_NETWORK_H

#include "system.h"

/* Node 1's. The others have the next ones. A host that moves gets the one SIM_HOSTS_MAX higher. */
#define SIM_IPV4_FIRST 0x0a000001u

/* One direction of a host's port, which all its links share; or a rate limit of one link. */
struct sim_port {
    uint64_t mbit; /* 0: no bound */
    uint64_t free_ns;
    bool drops; /* it lets a queue's worth pass at once, and drops the rest */
};

struct sim_link {
    bool cut;
    uint32_t bytes_max;              /* longer datagrams are lost; 0: no bound */
    uint64_t clogged_until_ns;       /* what is sent meanwhile arrives after that */
    uint64_t burst_until_ns;         /* everything is lost */
    uint64_t bad_until_ns, loss_ppm; /* so much is lost until then, beside what all links lose */
    uint64_t lag_from_ns, lag_to_ns; /* it becomes longer and longer meanwhile, by lag_ns at most */
    uint64_t lag_ns;
    uint64_t far_ns;             /* that it always takes more */
    uint64_t down_ns, period_ns; /* it is down for so long in each period; 0: never */
    struct sim_port limit;
    uint64_t free_ns; /* when the last datagram had left, at its bandwidth */
    uint64_t last_ns; /* when the last one arrives: none comes before, but for reordering */
};

/* Of all links, as the run drew them; the healing turns all off. */
struct sim_network {
    uint64_t delay_ns;  /* least */
    uint64_t jitter_ns; /* mean of what is added */
    uint64_t loss_ppm;
    uint64_t burst_ppm; /* begins at a datagram; lasts burst_ns on average */
    uint64_t burst_ns;
    uint64_t twice_ppm;  /* delivered again, a little later */
    uint64_t replay_ppm; /* kept, and delivered again up to replay_ns later */
    uint64_t replay_ns;
    uint64_t reorder_ppm; /* delayed by up to reorder_ns more */
    uint64_t reorder_ns;
    uint64_t damage_ppm;   /* a bit or a run of bytes is changed */
    uint64_t bytes_per_ms; /* of a link; 0: no bound */
    uint64_t mtu_ppm;      /* a datagram above a small MTU is lost */
    uint64_t full_ppm;     /* the sender's queue is found full */
    uint64_t stray_ppm;    /* datagrams beside which a stranger's comes */
    uint64_t card_ns;      /* payloads are read up to so much after they were sent; 0: copied */
    struct sim_link (*links)[SIM_HOSTS_MAX]; /* by sender and receiver */
    struct sim_port ports[SIM_HOSTS_MAX][2]; /* sending, receiving */
    uint64_t power_cut_ns[SIM_HOSTS_MAX];    /* a host's last: what waited in its card is lost */
    uint64_t sent, sent_bytes, delivered, lost;
};
extern struct sim_network network;

/* The port of a worker that is up; NULL: none. */
void network_attach(unsigned host, unsigned worker, struct leat_port *port);
struct datagram;
/* Puts a datagram on its link, which takes it over. */
void network_transmit(struct datagram *datagram);
/* port.c: the event of its arrival. `context` is the datagram. */
unsigned port_retained_count(const struct leat_port *port);
void port_deliver(void *context, uint64_t argument);
/* Resets every link. */
void network_clear(void);
/* The hosts that exist, from 0 on: the nodes', then the clone's, then SIM_HOSTS_MAX. */
unsigned network_next_host(unsigned host);
/* No link is cut any more. */
void network_join(void);
/* Nothing comes to the host or from it until then. */
void network_cut_off(unsigned host);
/* A node that is away and cut off does not reach the new host either. */
void network_add_host(void);
void network_heal(void);

#endif
