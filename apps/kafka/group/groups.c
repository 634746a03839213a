/* SPDX-License-Identifier: Apache-2.0
 *
 * The groups that this gateway coordinates.
 */
#include "group/group.h"

#define STALL_MS 1000

struct group *groups;

struct group *group_find(const char *name)
{
    struct group *group;
    HASH_FIND_STR(groups, name, group);
    return group;
}

struct group *group_add(const struct group_row *row)
{
    struct group *group = memory_take(sizeof(*group));
    text_replace(&group->name, row->key);
    text_replace(&group->type, row->type);
    text_replace(&group->protocol, row->protocol);
    group->uid = row->uid;
    group->generation = row->generation;
    group->phase = row->members_count > 0 ? GROUP_STABLE : GROUP_EMPTY;
    for (size_t i = 0; i < row->members_count; i++)
        (void)member_new(&group->members, &row->members[i]);
    HASH_ADD_KEYPTR(hh, groups, group->name, strlen(group->name), group);
    return group;
}

void group_drop(struct group *group, enum kafka_error error)
{
    while (group->members)
        member_free(&group->members, group->members, error);
    while (group->invited)
        member_free(&group->invited, group->invited, error);
    HASH_DEL(groups, group);
    free(group->name);
    free(group->type);
    free(group->protocol);
    free(group);
}

int64_t group_owner(const char *name)
{
    const struct group_row *row = table_find(&kafka.state, TABLE_GROUPS, name);
    const struct group *group = group_find(name);
    return row && row->uid != NO_OWNER ? row->uid : group ? group->uid : NO_OWNER;
}

/* Clients do not retry a refusal, so it follows a barrier and a look at the catalogue. */
enum kafka_error group_open(struct request *request, const char *name, enum acl_operation operation,
                            struct group **group)
{
    bool can_judge = group_allows(request, name, group_owner(name), operation) ||
                     (request_barrier(request) && request_sync(request));
    enum kafka_error error = can_judge ? request_coordinator(request, name) : KAFKA_NOT_COORDINATOR;
    *group = NULL;
    if (error)
        return error;
    if (!group_allows(request, name, group_owner(name), operation))
        return request_deny(request, KAFKA_GROUP_AUTHORIZATION_FAILED, name);
    const struct group_row *row = table_find(&kafka.state, TABLE_GROUPS, name);
    *group = group_find(name);
    if (!*group && row)
        *group = group_add(row);
    return KAFKA_OK;
}

/* It changes whenever a lease begins or ends. */
static uint64_t roster_digest(void)
{
    uint64_t digest = (uint64_t)kafka.incarnation;
    TABLE_EACH (&kafka.state, TABLE_GATEWAYS, gateway_row, gateway)
        digest = digest * 1000003 + (uint64_t)gateway->incarnation;
    return digest;
}

static void groups_adopt(void)
{
    HASH_EACH (groups, group) {
        const struct group_row *row = table_find(&kafka.state, TABLE_GROUPS, group->name);
        if (!kafka_coordinates(group->name) || (row && row->generation > group->generation))
            group_drop(group, KAFKA_NOT_COORDINATOR);
    }
    TABLE_EACH (&kafka.state, TABLE_GROUPS, group_row, row) {
        if (row->members_count > 0 && !group_find(row->key) && kafka_coordinates(row->key))
            (void)group_add(row);
    }
}

void groups_turn(bool is_tick)
{
    static uint64_t seen_digest;
    static int64_t ticked_ms, adopted_ms;
    if (roster_digest() != seen_digest || kafka.now_ms - adopted_ms >= STALL_MS) {
        seen_digest = roster_digest();
        adopted_ms = kafka.now_ms;
        groups_adopt();
    }
    if (!is_tick)
        return;
    /* Members cannot be heard while the gateway stands still or refuses connections. */
    bool was_deaf = kafka.now_ms - ticked_ms > STALL_MS || !gateway_is_healthy();
    HASH_EACH (groups, group) {
        for (struct member *member = was_deaf ? group->members : NULL; member;
             member = member->next)
            member->heard_ms = MIN(kafka.now_ms, member->heard_ms + kafka.now_ms - ticked_ms);
        if (group_expire(group))
            group_drop(group, KAFKA_NOT_COORDINATOR);
    }
    ticked_ms = kafka.now_ms;
}
