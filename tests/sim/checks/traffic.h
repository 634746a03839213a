/* SPDX-License-Identifier: Apache-2.0
 *
 * The link layer's checks, and the profile "traffic". That profile sends streams of records through
 * a switch with finite queues, and prints what they cost. test_links.py has the budgets.
 */
#ifndef LEAT_SIM_TRAFFIC_H
#define LEAT_SIM_TRAFFIC_H

#include "datagram.h"

struct node_worker;
struct leat_wire_header;

#define FIRST_STREAM       2u /* a log id that the ledger does not know */
#define TRAFFIC_NS         (5 * SIM_S)
#define LATENCIES_MAX      8192u
#define BACKLOG_RECORD_KIB 16u

/* actors/senders.c. They begin when `counts` is set. */
struct sim_senders {
    bool counts, fills; /* `fills`: node 3 is down, and its backlog may be appended */
    unsigned ready, filled, done;
    uint64_t began_ns, ended_ns;          /* of the first that was done */
    uint64_t latencies_ns[LATENCIES_MAX]; /* of stream 0 */
    unsigned latency_count;
};
extern struct sim_senders senders;
/* `context` is the node that leads the stream. */
void *sender_main(void *context);

/* traffic.c */
bool traffic_is_led(unsigned node, uint32_t log_id);
void traffic_draw(void);
/* Takes the place of a run's faults and audits. */
void traffic_run(void);
/* True: the switch has taken the datagram over. */
bool traffic_carries(struct datagram *datagram);

/* check_transport.c */
void check_transport(unsigned node, const struct node_worker *worker);
/* A copy of what was sent before: it was true then. */
bool transport_is_copy(const struct leat_wire_header *header);
/* Until the faults end, the probes of node 1 announce a release that its peers must refuse. */
void transport_disguise(unsigned from, unsigned to, uint8_t *message);

#endif
