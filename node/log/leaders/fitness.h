/* SPDX-License-Identifier: Apache-2.0
 *
 * See fitness.c.
 */
#ifndef LEAT_NODE_FITNESS_H
#define LEAT_NODE_FITNESS_H

#include "log.h"
#include "replication/estimate.h"

#define FITNESS_CANNOT_WRITE (LEAT_FITNESS_DISK_FULL | LEAT_FITNESS_DISK_STUCK)

/* What the operator has said of a node. The lowest should lead. */
enum fitness_rank {
    FITNESS_PREFERRED,
    FITNESS_REMOTE, /* outside the racks that should lead */
    FITNESS_DRAINED,
};

/* Of one voter as the leader of one log. */
struct fitness {
    enum fitness_rank rank;
    struct leat_estimate commit;
};

/* FT14. The members whose clients have appended lately. */
static inline uint64_t fitness_hosts(const struct node_log *log)
{
    return log->leading.hosts | log->leading.earlier_hosts;
}

/* FT14. This leader's host is the only one that appends. Any other leader would cost it a further
 * round trip, so few faults are a reason to hand over. */
static inline bool fitness_serves_itself(const struct node_log *log, unsigned member)
{
    return member == log->env->self && log->core.role == LEAT_LEADER &&
           fitness_hosts(log) == leat_member_bit(member);
}

enum fitness_rank fitness_rank(const struct node_log *log, unsigned member);
struct fitness fitness_of(const struct node_log *log, unsigned member);
bool fitness_is_better(const struct node_log *log, struct fitness other, struct fitness present);
/* The mean time of an append under that voter, on the hosts that append. */
struct leat_estimate fitness_for_hosts(const struct node_log *log, unsigned member,
                                       struct leat_estimate commit);
/* FT14. Those of `among` that would serve these hosts as well as this leader does. */
uint64_t fitness_harmless(const struct node_log *log, uint64_t among);
/* Those of `among` to which that voter's way is troubled. Unreachable nodes are left out. */
uint64_t fitness_troubled_ways(const struct node_log *log, unsigned member, uint64_t among);
/* The number of such ways to the log's voters. */
unsigned fitness_troubled_count(const struct node_log *log, unsigned member);
/* FT21. A link of that other voter, to a voter or a host that appends, may soon be troubled. */
bool fitness_is_suspect(const struct node_log *log, unsigned member);
/* The other voters all find the link from this node slow, and the way back is not far slower. */
bool fitness_sends_slowly(const struct node_log *log);
/* The links to all other voters are sound, but clearly longer than they were. */
bool fitness_is_delayed(const struct node_log *log);
/* The way to a voter is a detour that may end soon, so this leader's estimate may be too long. */
bool fitness_is_in_outage(const struct node_log *log);
/* FT19. Under that voter, a host that appends would have a way without trouble in place of a
 * troubled one, and no host the reverse. */
bool fitness_relieves_host(const struct node_log *log, unsigned member);
/* The followers of `among` that are live and can write. */
uint64_t fitness_writers(const struct node_log *log, uint64_t among);
/* The other voters that are live and can write. */
uint64_t fitness_candidates(const struct node_log *log);
/* Those of `among` than which none of them is better. */
uint64_t fitness_choose(const struct node_log *log, uint64_t among);
/* enum leat_wire_fitness_flag, of the voter's worker that hosts the log. */
uint32_t fitness_flags(const struct node_log *log, unsigned member);
/* The election timeout has passed. A follower waits on if a better voter could win (FT8), and a
 * candidate if an answer may be in flight (EL5). */
void fitness_review_timeout(struct node_log *log);

#endif
