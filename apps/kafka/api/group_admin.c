/* SPDX-License-Identifier: Apache-2.0
 *
 * DescribeGroups, ListGroups and DeleteGroups.
 */
#include <strings.h>

#include "group/group.h"

static const char *const phase_names[] = {"Empty", "PreparingRebalance", "CompletingRebalance",
                                          "Stable"};

static void group_describe(struct request *request, const struct group *group,
                           struct described_group *described)
{
    const struct group_row present = group_row_of(group, &request->pool);
    const struct group_row *row = codec_copy(&group_row_layout, &present, &request->pool);
    bool is_stable = group->phase == GROUP_STABLE;
    described->state = phase_names[group->phase];
    described->type = row->type;
    described->protocol = is_stable ? row->protocol : "";
    POOL_ARRAY(&request->pool, described->members, row->members_count);
    for (size_t i = 0; i < row->members_count; i++) {
        const struct member_row *member = &row->members[i];
        const struct blob none = {0},
                          *metadata = is_stable ? member_metadata(member, row->protocol) : NULL;
        described->members[i] = (struct described_member){member->id,
                                                          member->instance,
                                                          member->client,
                                                          member->host,
                                                          metadata ? *metadata : none,
                                                          is_stable ? member->assignment : none};
    }
}

void handle_describe_groups(struct request *request, const struct describe_groups_request *asked,
                            struct describe_groups_response *answer)
{
    POOL_ARRAY(&request->pool, answer->groups, asked->groups_count);
    for (size_t i = 0; i < asked->groups_count && request_has_room(request); i++) {
        struct described_group *described = &answer->groups[i];
        struct group *group;
        described->name = asked->groups[i];
        described->error = group_open(request, described->name, ACL_DESCRIBE, &group);
        if (!described->error && group)
            group_describe(request, group, described);
        else if (!described->error)
            described->state = "Dead";
    }
}

static void group_list(struct request *request, const struct list_groups_request *asked,
                       int64_t uid, struct listed_group listed)
{
    struct list_groups_response *answer = request->response;
    bool is_wanted = asked->states_count == 0;
    for (size_t i = 0; i < MIN(asked->states_count, 64); i++)
        is_wanted |= strcasecmp(asked->states[i], listed.state) == 0;
    if (is_wanted && group_allows(request, listed.name, uid, ACL_DESCRIBE))
        answer->groups[answer->groups_count++] =
            *(struct listed_group *)codec_copy(&listed_group_layout, &listed, &request->pool);
}

void handle_list_groups(struct request *request, const struct list_groups_request *asked,
                        struct list_groups_response *answer)
{
    if (!request_barrier(request)) {
        answer->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        return;
    }
    POOL_ROOM(&request->pool, answer->groups,
              HASH_COUNT(groups) + table_count(&kafka.state, TABLE_GROUPS));
    HASH_EACH (groups, group)
        group_list(request, asked, group_owner(group->name),
                   (struct listed_group){group->name, group->type, phase_names[group->phase]});
    TABLE_EACH (&kafka.state, TABLE_GROUPS, group_row, row) {
        if (!group_find(row->key) && kafka_coordinates(row->key))
            group_list(request, asked, row->uid,
                       (struct listed_group){
                           row->key, row->type,
                           phase_names[row->members_count > 0 ? GROUP_STABLE : GROUP_EMPTY]});
    }
}

static enum kafka_error group_delete(struct request *request, const char *name)
{
    struct group *group;
    enum kafka_error error = group_open(request, name, ACL_DELETE, &group);
    if (error || (group && group->members))
        return error ? error : KAFKA_NON_EMPTY_GROUP;
    error = group_command(request, name, COMMAND_DELETE_GROUP, &(struct name_command){name}).error;
    if (!error && (group = group_find(name)))
        group_drop(group, KAFKA_NOT_COORDINATOR);
    return error;
}

void handle_delete_groups(struct request *request, const struct delete_groups_request *asked,
                          struct delete_groups_response *answer)
{
    POOL_ARRAY(&request->pool, answer->groups, asked->groups_count);
    for (size_t i = 0; i < asked->groups_count; i++)
        answer->groups[i] =
            (struct name_error){asked->groups[i], group_delete(request, asked->groups[i])};
}
