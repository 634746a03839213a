/* SPDX-License-Identifier: Apache-2.0
 *
 * The coordinator of Kafka's classic group protocol. It keeps a group in memory while that has
 * members. The state has the last complete rebalance, so another gateway can go on without a new
 * one.
 *
 *     EMPTY or STABLE -> PREPARING (all join) -> COMPLETING (the leader assigns) -> STABLE
 *
 * A group or member can go during any wait. JoinGroup and SyncGroup therefore park their request at
 * the member, and whoever ends the phase fills in the reply.
 */
#ifndef LEAT_KAFKA_GROUP_H
#define LEAT_KAFKA_GROUP_H

#include "api/request.h"

#define GROUP_MEMBERS_MAX 1000u
#define GROUP_METADATA_BYTES                                                                       \
    (512u << 10) /* of all members; a command holds their assignments too */
#define MEMBER_PROTOCOLS_MAX 16u

enum group_phase { GROUP_EMPTY, GROUP_PREPARING, GROUP_COMPLETING, GROUP_STABLE };

struct member {
    struct member *prev, *next;
    struct pool pool;
    struct member_row row;
    size_t bytes; /* of its JoinGroup */
    int64_t heard_ms;
    bool has_joined, has_synced; /* in this rebalance */
    struct request *joining, *syncing;
};

struct group {
    UT_hash_handle hh;
    char *name, *type, *protocol; /* the last two may be empty */
    int64_t uid;
    enum group_phase phase;
    int32_t generation;
    struct member *members;         /* the first one leads */
    struct member *invited;         /* they have an id, and have not joined with it yet */
    int64_t earliest_ms, latest_ms; /* for the end of the phase */
    int64_t stored_ms;              /* when it was last sent as empty */
};

/* ---- members.c ---- */

void text_replace(char **text, const char *with);
struct member *member_new(struct member **list, const struct member_row *row);
void member_update(struct member *member, const struct member_row *row);
struct member *member_find(struct member *list, const char *id);
struct member *member_of_instance(const struct group *group, const char *instance);
/* `group` may be NULL. */
enum kafka_error member_check(const struct group *group, const char *id, const char *instance,
                              struct member **ret_member);
const struct blob *member_metadata(const struct member_row *row,
                                   const char *protocol); /* NULL: not supported */
void request_park(struct request *request, struct request **place);
/* Waits until the parked request is answered, or its peer has gone. */
void request_await_group(struct request *request);
/* Returns the request that was parked there, or NULL. The caller fills in its reply. */
struct request *request_unpark(struct request **place);
/* Answers its parked requests. */
void member_refuse(struct member *member, enum kafka_error error);
void member_free(struct member **list, struct member *member, enum kafka_error error);

/* ---- rebalance.c ---- */

/* Its row lasts until the group changes. */
struct group_row group_row_of(const struct group *group, struct pool *pool);
bool group_supports(const struct group *group, const char *protocol, const struct member *except);
/* The members' favourite among the protocols that all support, or "". */
const char *group_vote(const struct group *group);
void group_answer_join(const struct group *group, const struct member *member,
                       struct request *request);
/* Begins a rebalance, unless one is being prepared. */
void group_prepare(struct group *group);
/* Ends the preparation, if it can end. */
void group_advance(struct group *group);
/* Ends silent members. True: the group is empty and stored, and can leave memory. */
bool group_expire(struct group *group);

/* ---- groups.c ---- */

extern struct group *groups;

/* Checks the name, the coordinator and the right. *group is NULL if it does not exist. */
enum kafka_error group_open(struct request *request, const char *name, enum acl_operation operation,
                            struct group **group);
int64_t group_owner(const char *name);      /* a uid, or NO_OWNER */
struct group *group_find(const char *name); /* in memory */
struct group *group_add(const struct group_row *row);
void group_drop(struct group *group, enum kafka_error error);
void groups_turn(bool is_tick);

/* ---- refusals.c ---- */

/* For the result of a request that names a generation. */
void refusal_note(struct request *request, const char *name, int32_t generation,
                  enum kafka_error error);
/* The connection joins that group again, or reads its offsets. */
void refusal_forget(struct request *request, const char *name);
/* For a commit without a generation. `group` may be NULL. */
bool refusal_forbids_commit(const struct request *request, const char *name,
                            const struct group *group, const struct listing *listing);

/* ---- access.c ---- */

bool group_allows(const struct request *request, const char *name, int64_t owner,
                  enum acl_operation operation);
/* For a member that joins. A grantee does not become the owner, so its grant can be revoked. */
void group_claim(const struct request *request, struct group *group);
/* request_command() for a command about this group. */
struct outcome group_command(struct request *request, const char *name, enum command_kind kind,
                             const void *body);

#endif
