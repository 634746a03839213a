/* SPDX-License-Identifier: Apache-2.0
 *
 * A member of a group. group.c joins and reads, and group_commit.c commits and renews.
 */
#ifndef LEAT_CLIENT_MEMBER_PRIVATE_H
#define LEAT_CLIENT_MEMBER_PRIVATE_H

#include "base/rng.h"
#include "group/group_private.h"

struct leat_group {
    struct leat_topic *topic;
    struct leat_topic_reader *reader;
    struct client_task *step; /* of a non-blocking client: group_step() */
    struct leat_rng rng;
    struct group_member own;
    bool was_member;   /* under this id */
    bool is_unsettled; /* a write of this member may still be appended */
    bool needs_rewind; /* once that is settled */
    bool wants_change; /* it can take or release a partition */
    bool is_revoked;   /* a renewal has found that, and no read has followed */
    uint64_t synced_version;
    uint64_t renewed_ns; /* when its last successful write began */
    uint64_t look_ns, refresh_ns;
    /* The first write with an unknown outcome, until the log shows whether it was stored. */
    struct {
        uint64_t began_ns;   /* 0: there is none */
        uint64_t version;    /* on which it is conditional */
        uint64_t renewed_ns; /* of this member in that version, in log time */
    } unknown;
    uint64_t stepped_ns;                     /* when its step last began, or wrote */
    bool is_held[LEAT_TOPIC_PARTITIONS_MAX]; /* it has given records there since its last commit */
    struct topic_outputs outputs;
    struct group_log log;
    struct group_state next;
};

static inline bool is_transient(int error)
{
    return error == LEAT_EAGAIN || error == LEAT_ENONODE || error == LEAT_EVERIFYING ||
           error == LEAT_ENOLEADER || error == LEAT_EDEADLINE || error == LEAT_ECLOSED;
}

/* Reads the group's log to its end, and opens and closes partitions by it. */
int member_look(struct leat_group *group, uint64_t deadline_ns);
/* Makes `next` of the state. False: the group is full. */
bool member_next_make(struct leat_group *group, bool commits);
void member_write_ended(struct leat_group *group, int rc, uint64_t began_ns);
/* After a lost race. False: the deadline has passed. */
bool member_backs_off(struct leat_group *group, unsigned races, uint64_t deadline_ns);

#endif
