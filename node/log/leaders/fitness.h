/* SPDX-License-Identifier: Apache-2.0
 *
 * See fitness.c.
 */
#ifndef LEAT_NODE_FITNESS_H
#define LEAT_NODE_FITNESS_H

#include "log.h"

/* The lowest should lead. */
enum fitness_rank {
    FITNESS_FIT,
    FITNESS_REMOTE, /* outside the racks that should lead */
    FITNESS_UNFIT,  /* its disk is bad, or it has good links to no majority of the voters */
    FITNESS_DRAINED,
};

struct fitness_choice {
    uint64_t members; /* 0: nobody can take over */
    enum fitness_rank rank;
};

enum fitness_rank fitness_of_leader(const struct node_log *log);
/* The other voters of the lowest rank, among those that are live and can write. */
struct fitness_choice fitness_choose(const struct node_log *log, uint64_t among);
/* FT7: the balancer leaves that voter alone for now. */
bool fitness_has_relapsed(const struct node_log *log, unsigned member);
/* That voter suspects one of its links, and will know within a few ticks. */
bool fitness_is_in_doubt(const struct node_log *log, unsigned member);
/* For a follower whose election timeout has passed: it waits if a fitter voter could win. */
void fitness_defer_campaign(struct node_log *log);

#endif
