/* SPDX-License-Identifier: Apache-2.0
 *
 * A group is one log, whose last record is its whole state (docs/internals/topics.md).
 *
 *   group_state.c  that record, and how a member changes it; pure
 *   group_log.c    finds, follows and writes the log
 *   group.c        a member
 *   group_admin.c  describing and resetting a group
 */
#ifndef LEAT_CLIENT_GROUP_PRIVATE_H
#define LEAT_CLIENT_GROUP_PRIVATE_H

#include "topic/consumer_private.h"

#define GROUP_MAGIC       0x3172474cu /* "LGr1" */
#define GROUP_MEMBERS_MAX LEAT_TABLE_SIZE(LEAT_GROUP_MEMBERS, 3u)
#define GROUP_NOBODY      0xffu

/* The members follow, then for each partition an offset, then a stamp for each, then for each its
 * owner's index in one byte. A reader ignores further bytes. */
struct group_head {
    uint32_t magic;
    uint16_t partition_count;
    uint16_t member_count;
};
_Static_assert(sizeof(struct group_head) == 8, "no padding");

struct group_member {
    uint64_t id;         /* random; a member that joins again draws another */
    uint64_t renewed_ns; /* log time. In a record, 0 stands for that record's own */
    uint64_t lease_ns;
    char name[LEAT_MEMBER_NAME_BYTES];
};
_Static_assert(sizeof(struct group_member) == 64, "no padding");

#define GROUP_RECORD_BYTES_MAX                                                                     \
    (sizeof(struct group_head) + LEAT_GROUP_MEMBERS * sizeof(struct group_member) +                \
     LEAT_TOPIC_PARTITIONS_MAX * (2 * sizeof(uint64_t) + 1))

struct group_state {
    struct consumer_stored stored; /* version, time_ns, count and places */
    uint32_t member_count;
    struct group_member members[LEAT_GROUP_MEMBERS];
    uint8_t owners[LEAT_TOPIC_PARTITIONS_MAX];
};

/* ---- group_state.c ---- */

/* False: the record is not a group's, and only the version has changed. */
bool group_parse(const struct leat_record *record, struct group_state *state);
size_t group_format(const struct group_state *state, uint8_t to[GROUP_RECORD_BYTES_MAX]);

/* The member's index, or GROUP_NOBODY. */
unsigned group_find(const struct group_state *state, uint64_t id);
/* When the first lease of a member other than `id` ends; UINT64_MAX: there is none. */
uint64_t group_first_expiry(const struct group_state *state, uint64_t id);
/* How many partitions a member is to have. */
uint32_t group_share(const struct group_state *state, unsigned member);
/* Marks the partitions that a member holds above its share. Returns how many it may still take. */
uint32_t group_surplus(const struct group_state *state, unsigned member,
                       bool ret_surplus[LEAT_TOPIC_PARTITIONS_MAX]);

/* These make the next record of a state. */
void group_remove(struct group_state *state, unsigned member);
/* CG2: removes the members but `id` whose leases had run out at the time of the state's record. */
void group_evict(struct group_state *state, uint64_t id);
/* CG3: added partitions are free, at their beginning. */
void group_widen(struct group_state *state, uint32_t partitions);
/* Renews the lease or joins, releases the surplus that is not `is_held`, and takes free partitions.
 * False: the group is full. */
bool group_renew(struct group_state *state, const struct group_member *own,
                 const bool is_held[LEAT_TOPIC_PARTITIONS_MAX]);

/* ---- group_log.c ---- */

struct group_log {
    struct leat_client *client;
    uint32_t id;
    uint64_t created_ns; /* 0: this process created it */
    struct leat_reader *reader;
    uint64_t known_version; /* the log has this many records at least */
    uint64_t seen_ns;       /* on this process's clock, when it read the state */
    bool is_corrupt;        /* the last record is */
    struct group_state state;
};

/* Opens the group's log at its end. Errors: ENOTFOUND unless it `creates`; as leat_group_join. */
int group_log_open(struct group_log *log, struct leat_topic *topic, const char *name, bool creates,
                   uint64_t deadline_ns, const struct topic_why *why);
void group_log_close(struct group_log *log);
/* Reads what is new, and waits for known_version. Errors: EDEADLINE, ECORRUPT, ETRIMMED, ENOLOG. */
int group_log_follow(struct group_log *log, uint64_t deadline_ns);
/* CG1: appends `next` if the log still ends with the state that it was made of. */
int group_log_append(struct group_log *log, const struct group_state *next, uint64_t deadline_ns);
/* The same in the client's open transaction, which it commits. After group_lost_race(), that
 * transaction is open again as it was. */
int group_log_commit(struct group_log *log, const struct group_state *next, uint64_t deadline_ns,
                     struct leat_result *result);

/* Nothing was stored, and another attempt on a newer state may succeed. */
static inline bool group_lost_race(const struct group_log *log, const struct leat_result *result)
{
    return result->error == LEAT_ECONFLICT ||
           (result->error == LEAT_ECONDITION && result->log == log->id);
}

/* ---- group.c ---- */

/* leat_group_next. A caller whose record `is_copied` before the next leat_poll also gets records
 * while a task renews the lease. */
int group_next(struct leat_group *group, bool is_copied, struct leat_record *ret_record,
               uint32_t *partition);

#endif
