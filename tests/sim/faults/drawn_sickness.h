/* SPDX-License-Identifier: Apache-2.0
 *
 * The faults of the profile "cures": one or two lasting faults of a port, a link or a disk, and the
 * distances between three nodes, all drawn from the seed. checks/cures.c counts what they cost.
 */
#ifndef LEAT_SIM_DRAWN_SICKNESS_H
#define LEAT_SIM_DRAWN_SICKNESS_H

#include "world.h"

#define DRAWN_NODES 3u

enum drawn_kind {
    DRAWN_DELAY,
    DRAWN_LOSS,
    DRAWN_SHAPER,  /* a rate limit that queues */
    DRAWN_POLICER, /* one that drops */
    DRAWN_FLAPPING,
    DRAWN_SLOW_DISK,
    DRAWN_HUNG_DISK,
    DRAWN_KINDS,
};

struct drawn_fault {
    enum drawn_kind kind;
    unsigned node;
    unsigned partner;    /* `node` itself: the fault is its port's, or its disk's */
    unsigned directions; /* 1: from the node, 2: to it, 3: both */
    uint64_t amount;     /* microseconds, ppm or kbit/s */
    uint64_t period_us;  /* of a link that is down for `amount` */
};

struct drawn_sickness {
    uint64_t far_us[DRAWN_NODES]; /* one way, on the link opposite each node; 0: one site */
    unsigned count;
    struct drawn_fault faults[2];
};

/* Lays the distances out. */
struct drawn_sickness drawn_sites(void);
/* Half of the faults hit the leader. */
void drawn_faults(struct drawn_sickness *sickness, unsigned leader);
void drawn_begin(const struct drawn_sickness *sickness);
/* As members of a JSON object. */
void drawn_print(const struct drawn_sickness *sickness);

void cures_draw(void);
void cures_run(void);

#endif
