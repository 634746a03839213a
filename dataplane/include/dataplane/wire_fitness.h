/* SPDX-License-Identifier: Apache-2.0
 *
 * The messages with which workers measure their links, and route around bad ones
 * (docs/internals/fitness.md). They have version 18 or 19, and are never relayed themselves.
 *
 *   kind     body                      payload
 *   FITNESS  struct leat_wire_fitness  struct leat_wire_route for each peer that is not as usual
 *            version 19:               struct leat_wire_times, and struct leat_wire_way for each
 *   TRAIN    struct leat_wire_train    padding; none in a train's last message
 *   RELAY    struct leat_wire_relay    one whole message
 */
#ifndef LEAT_DATAPLANE_WIRE_FITNESS_H
#define LEAT_DATAPLANE_WIRE_FITNESS_H

#include "dataplane/wire.h"

#define LEAT_RELAY_HOPS_MAX 3u /* to a node that reaches a majority, and through that to any */
#define LEAT_ROUTE_NONE     UINT8_MAX

enum leat_wire_fitness_flag {
    LEAT_FITNESS_DISK_FULL = 1,
    LEAT_FITNESS_DISK_STUCK = 2,
    LEAT_FITNESS_DISK_SLOW = 4,
    LEAT_FITNESS_RELAPSED = 8,    /* it was sick again soon after it had recovered */
    LEAT_FITNESS_TESTING = 16,    /* it suspects a link: all shall measure theirs now */
    LEAT_FITNESS_FRESH = 32,      /* train_ns was just measured */
    LEAT_FITNESS_INCOMPLETE = 64, /* the datagram has no room for all routes */
};

#define LEAT_FITNESS_DISK_TROUBLES                                                                 \
    (LEAT_FITNESS_DISK_FULL | LEAT_FITNESS_DISK_STUCK | LEAT_FITNESS_DISK_SLOW)

/* A figure of 0 is not known. A receiver ignores unknown flags. */
struct leat_wire_fitness {
    uint64_t to_incarnation;
    uint64_t sent_ns;     /* by the sender's clock; a train repeats it */
    uint32_t flags;       /* enum leat_wire_fitness_flag */
    uint32_t heartbeats;  /* sent directly on this link so far, replies included; wraps */
    uint32_t train_bytes; /* that the receiver shall send now; 0: none */
    uint32_t train_ns;    /* for 32 KiB, on the sender's median link */
    uint32_t loss_ppm;    /* likewise; here 0 is a figure */
    uint32_t write_us;    /* of the sender's disk, within the last seconds */
};
_Static_assert(sizeof(struct leat_wire_fitness) == 40, "no padding");

struct leat_wire_route {
    uint32_t node_id;
    uint8_t inbound; /* enum leat_link_trouble, as the sender measures what that node sends */
    uint8_t both;    /* with what that node reports of the other direction */
    uint8_t cost;    /* of the sender's way there, or LEAT_ROUTE_NONE */
    uint8_t hops;
};
_Static_assert(sizeof(struct leat_wire_route) == 8, "no padding");

/* Times are round trips, as in replication/estimate.h. */
struct leat_wire_times {
    uint64_t echo_ns;  /* the receiver's newest sent_ns, plus the time since it came; 0: none has */
    uint32_t least_us; /* of this link, as the sender measures it */
    uint32_t most_us;
    uint32_t usual_us;        /* no way that is not listed takes longer */
    uint32_t in_flight_bytes; /* on all links of the sender */
};
_Static_assert(sizeof(struct leat_wire_times) == 24, "no padding");

struct leat_wire_way {
    struct leat_wire_route route;
    uint32_t least_us; /* of the sender's way there, also if it offers none */
    uint32_t most_us;
    uint8_t inbound, both; /* the upper bytes of the route's fields */
    uint8_t is_troubled;
    uint8_t reserved;
};
_Static_assert(sizeof(struct leat_wire_way) == 20, "no padding");

struct leat_wire_train {
    uint64_t asked_ns;   /* 0: it stands for a heartbeat that was relayed */
    uint64_t sending_ns; /* in the last message: how long the sender needed for the others */
};

struct leat_wire_relay {
    uint32_t to_node; /* of the message within */
    uint8_t to_worker;
    uint8_t hops; /* links that it has crossed on arrival */
    uint16_t reserved;
};
_Static_assert(sizeof(struct leat_wire_relay) == 8, "no padding");

#define LEAT_RELAY_OVERHEAD_BYTES                                                                  \
    ((uint32_t)(sizeof(struct leat_wire_header) + sizeof(struct leat_wire_relay)))

#define LEAT_WIRE_DIRECT_KINDS                                                                     \
    (1u << LEAT_WIRE_FITNESS | 1u << LEAT_WIRE_TRAIN | 1u << LEAT_WIRE_RELAY |                     \
     1u << LEAT_WIRE_CONFLICT)

#endif
