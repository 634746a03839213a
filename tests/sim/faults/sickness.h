/* SPDX-License-Identifier: Apache-2.0
 *
 * Lasting faults of one node's port, links or disk. sickness.c keeps one node sick in a run's
 * liveness phase (L5). checks/recovery_rate.c is the profile "sick", which counts what such a fault
 * costs. test_sick.py has its budgets.
 */
#ifndef LEAT_SIM_SICKNESS_H
#define LEAT_SIM_SICKNESS_H

#include "world.h"

/* With more, a sound link's trains take too long to be a reference. */
#define SICK_JITTER_US_MAX 500u

enum sickness {
    SICK_NONE,
    SICK_SLOW_SENDING, /* its port has sick_mbit in that direction */
    SICK_SLOW_RECEIVING,
    SICK_LOSSY,     /* all its links lose sick_loss_ppm */
    SICK_SMALL_MTU, /* they lose long datagrams */
    /* These concern only its link to one partner. */
    SICK_CUT,
    SICK_CUT_SENDING,
    SICK_CUT_RECEIVING,
    SICK_LOSSY_LINK,
    SICK_LIVENESS_LAST = SICK_LOSSY_LINK,
    SICK_CHAIN, /* it reaches only one node, and that one does not reach the partner */
    SICK_SLOW_DISK,
    SICK_STUCK_DISK,
    SICK_DEAD,
};

void sickness_begin(enum sickness sickness, unsigned node, unsigned partner);
/* Of all nodes. A dead one stays dead. */
void sickness_end(void);

/* L5. False: the run has no room for a sick node. */
bool sickness_phase_begin(void);
bool sickness_is_handled(const char **ret_why);
/* For as long as the balancer would need, the sick node must get no log back. */
void sickness_phase_watch(void);

/* The profile. The run takes the place of a run's faults and audits. */
void recovery_rate_draw(void);
void recovery_rate_run(void);
/* By the highest term. -1: nobody leads. */
int sick_leader(uint32_t id);
/* Returns the appends that ended meanwhile. */
uint64_t sick_run_for(uint64_t span_ns, uint64_t in_flight, uint64_t gap_ns);
/* Of one log's leader, since the last call. */
uint64_t sick_most_changes(void);

#define SICK_LOG              2u /* an id that the ledger does not know */
#define SICK_WAIT_NS          (60 * SIM_S)
#define SICK_RECORD_BYTES     1000u
#define SICK_RECORD_BYTES_MAX 60000u

/* actors/sick_client.c. The client fills its window after each `gap_ns`. */
struct sick_load {
    bool is_created, is_placing;
    uint64_t in_flight, gap_ns, ended;
    uint32_t time_count;
    uint64_t ended_ns;           /* when an append last ended */
    uint32_t times_us[1u << 18]; /* of the appends that have ended */
};
extern struct sick_load sick_load;
void *sick_creator_main(void *context);
/* `context` is the node that shall lead. */
void *sick_placer_main(void *context);
/* `context` is its node. */
void *sick_client_main(void *context);

#endif
