/* SPDX-License-Identifier: Apache-2.0
 *
 * JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
 */
#include <inttypes.h>

#include "group/group.h"

#define SESSION_MS_MIN      1000
#define SESSION_MS_MAX      1800000
#define ID_REQUIRED_VERSION 4

/* Stores the group. Returns it, unless it has moved on meanwhile. After an error it is loaded
 * again. */
static struct group *group_store(struct request *request, struct group *group)
{
    const char *name = pool_string(&request->pool, group->name);
    const struct group_row row = group_row_of(group, &request->pool);
    enum group_phase phase = group->phase;
    enum kafka_error error = command_run(command_head(COMMAND_GROUP), &row).error;
    group = group_find(name);
    if (!group || group->generation != row.generation || group->phase != phase)
        return NULL;
    if (error)
        group_drop(group, error == KAFKA_INVALID_COMMIT_OFFSET_SIZE ? KAFKA_GROUP_MAX_SIZE_REACHED
                                                                    : error);
    return error ? NULL : group;
}

/* ---- joining ---- */

static bool protocols_are_same(const struct member_row *left, const struct member_row *right)
{
    bool are_same = left->protocols_count == right->protocols_count;
    for (size_t i = 0; are_same && i < left->protocols_count; i++) {
        const struct named_bytes *one = &left->protocols[i], *other = &right->protocols[i];
        are_same = is_same(one->name, other->name) && one->data.length == other->data.length &&
                   memcmp(one->data.bytes, other->data.bytes, one->data.length) == 0;
    }
    return are_same;
}

static enum kafka_error join_check(const struct request *request,
                                   const struct join_group_request *asked,
                                   const struct group *group, const struct member *joiner)
{
    const struct member *member;
    size_t count, bytes = request->bytes.length;
    bool has_common = false;
    for (size_t i = 0; i < asked->protocols_count; i++)
        has_common |= group_supports(group, asked->protocols[i].name, joiner);
    if (!has_common || !asked->type[0] || (group->members && !is_same(asked->type, group->type)))
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    DL_COUNT(asked->member[0] ? NULL : group->invited, member, count);
    DL_FOREACH (group->members, member) {
        count += member != joiner;
        bytes += member != joiner ? member->bytes : 0;
    }
    return count >= GROUP_MEMBERS_MAX || bytes > GROUP_METADATA_BYTES ? KAFKA_GROUP_MAX_SIZE_REACHED
                                                                      : KAFKA_OK;
}

static struct member_row row_of_join(struct request *request,
                                     const struct join_group_request *asked)
{
    const struct blob *client = &request->head.client;
    struct member_row row = {.id = asked->member,
                             .instance = asked->instance,
                             .client = pool_copy(&request->pool, client->bytes, client->length),
                             .host = request->session->host,
                             .session_ms = asked->session_ms,
                             .rebalance_ms =
                                 asked->rebalance_ms < 0 ? asked->session_ms : asked->rebalance_ms,
                             .protocols = asked->protocols,
                             .protocols_count = asked->protocols_count};
    uint64_t random[2];
    if (!row.id[0]) {
        const char *stem = row.instance ? row.instance : row.client;
        arc4random_buf(random, sizeof(random));
        row.id = pool_print(&request->pool, "%s-%016" PRIx64 "%016" PRIx64,
                            strlen(stem) < LEAT_LONG_NAME_BYTES ? stem : "", random[0], random[1]);
    }
    return row;
}

/* A restarted static member gets its assignment back. It is not told that it leads, because it
 * would then compute another one. */
static enum kafka_error instance_resume(struct request *request, struct group *group,
                                        const char *id, const char *former_leader)
{
    if (!(group = group_store(request, group)))
        return KAFKA_NOT_COORDINATOR;
    *(struct join_group_response *)request->response =
        (struct join_group_response){.generation = group->generation,
                                     .protocol = pool_string(&request->pool, group->protocol),
                                     .leader = former_leader,
                                     .member = id};
    return KAFKA_OK;
}

/* `member` is NULL for a new one. */
static enum kafka_error join_enter(struct request *request, struct group *group,
                                   struct member *member, struct member_row *row)
{
    if (member) {
        const char *leader = pool_string(&request->pool, group->members->row.id);
        bool is_restarted = !is_same(member->row.id, row->id),
             is_unchanged = protocols_are_same(&member->row, row);
        member_refuse(member,
                      is_restarted ? KAFKA_FENCED_INSTANCE_ID : KAFKA_REBALANCE_IN_PROGRESS);
        row->assignment = member->row.assignment;
        member_update(member, row);
        if (is_restarted && group->phase == GROUP_STABLE &&
            is_same(group_vote(group), group->protocol))
            return instance_resume(request, group, row->id, leader);
        if (!is_restarted && is_unchanged &&
            (group->phase == GROUP_COMPLETING ||
             (group->phase == GROUP_STABLE && member != group->members))) {
            group_answer_join(group, member, request);
            return KAFKA_OK;
        }
    } else {
        member = member_new(&group->members, row);
    }
    member->bytes = request->bytes.length;
    group_prepare(group);
    member->has_joined = true;
    request_park(request, &member->joining);
    group_advance(group);
    request_await_group(request);
    return KAFKA_OK;
}

static enum kafka_error join(struct request *request, const struct join_group_request *asked,
                             struct join_group_response *answer)
{
    struct group *group;
    enum kafka_error error = asked->group[0] ? group_open(request, asked->group, ACL_READ, &group)
                                             : KAFKA_INVALID_GROUP_ID;
    if (error)
        return error;
    if (asked->session_ms < SESSION_MS_MIN || asked->session_ms > SESSION_MS_MAX)
        return KAFKA_INVALID_SESSION_TIMEOUT;
    if (asked->protocols_count > MEMBER_PROTOCOLS_MAX ||
        (!group && HASH_COUNT(groups) >= GROUPS_MAX))
        return KAFKA_POLICY_VIOLATION;
    if (!group)
        group = group_add(
            &(struct group_row){.key = asked->group, .uid = NO_OWNER, .type = "", .protocol = ""});
    struct member *member = member_of_instance(group, asked->instance);
    struct member *invited = asked->instance ? NULL : member_find(group->invited, asked->member);
    if (asked->member[0] && !invited)
        error = member_check(group, asked->member, asked->instance, &member);
    if (error || (error = join_check(request, asked, group, member)))
        return error;
    struct member_row row = row_of_join(request, asked);
    if (!asked->member[0] && !asked->instance && request->head.version >= ID_REQUIRED_VERSION) {
        (void)member_new(&group->invited,
                         &(struct member_row){.id = row.id, .session_ms = row.session_ms});
        answer->member = row.id;
        return KAFKA_MEMBER_ID_REQUIRED;
    }
    if (invited)
        member_free(&group->invited, invited, KAFKA_OK);
    group_claim(request, group);
    refusal_forget(request, asked->group);
    text_replace(&group->type, asked->type);
    return join_enter(request, group, member, &row);
}

void handle_join_group(struct request *request, const struct join_group_request *asked,
                       struct join_group_response *answer)
{
    *answer = (struct join_group_response){.generation = -1, .member = asked->member};
    enum kafka_error error = join(request, asked, answer);
    if (error)
        answer->error = error;
}

/* ---- members of the present generation ---- */

static enum kafka_error member_hear(struct request *request, const struct heartbeat_request *asked,
                                    struct group **group, struct member **member)
{
    enum kafka_error error = asked->group[0] ? group_open(request, asked->group, ACL_READ, group)
                                             : KAFKA_INVALID_GROUP_ID;
    if (error || (error = member_check(*group, asked->member, asked->instance, member)))
        return error;
    if (asked->generation != (*group)->generation)
        return KAFKA_ILLEGAL_GENERATION;
    (*member)->heard_ms = kafka.now_ms;
    return (*group)->phase == GROUP_PREPARING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_OK;
}

void handle_heartbeat(struct request *request, const struct heartbeat_request *asked,
                      struct heartbeat_response *answer)
{
    struct group *group;
    struct member *member;
    answer->error = member_hear(request, asked, &group, &member);
    refusal_note(request, asked->group, asked->generation, answer->error);
}

static void sync_answer(struct member *member)
{
    struct request *request = request_unpark(&member->syncing);
    const struct blob *assignment = &member->row.assignment;
    if (request)
        ((struct sync_group_response *)request->response)->assignment = (struct blob){
            pool_copy(&request->pool, assignment->bytes, assignment->length), assignment->length};
}

/* No member learns its assignment before that is durable. */
static void assignments_publish(struct request *request, const struct sync_group_request *asked,
                                struct group *group)
{
    struct member *member;
    DL_FOREACH (group->members, member) {
        struct member_row row = member->row;
        row.assignment = (struct blob){0};
        for (size_t i = 0; i < MIN(asked->assignments_count, 2 * GROUP_MEMBERS_MAX); i++) {
            if (is_same(asked->assignments[i].name, row.id))
                row.assignment = asked->assignments[i].data;
        }
        member_update(member, &row);
    }
    if (!(group = group_store(request, group)))
        return;
    group->phase = GROUP_STABLE;
    DL_FOREACH (group->members, member)
        sync_answer(member);
}

void handle_sync_group(struct request *request, const struct sync_group_request *asked,
                       struct sync_group_response *answer)
{
    const struct heartbeat_request who = {asked->group, asked->generation, asked->member,
                                          asked->instance};
    struct group *group;
    struct member *member;
    enum kafka_error error = member_hear(request, &who, &group, &member);
    answer->error = error;
    if (error)
        return;
    bool assigns = member == group->members && !member->has_synced;
    member_refuse(member, KAFKA_REBALANCE_IN_PROGRESS);
    member->has_synced = true;
    request_park(request, &member->syncing);
    if (group->phase == GROUP_STABLE)
        sync_answer(member);
    else if (assigns)
        assignments_publish(request, asked, group);
    request_await_group(request);
}

/* ---- leaving ---- */

static enum kafka_error leave(struct group *group, const char *id, const char *instance)
{
    if (!group)
        return KAFKA_UNKNOWN_MEMBER_ID;
    struct member *member = member_find(group->invited, id);
    if (member) {
        member_free(&group->invited, member, KAFKA_OK);
        return KAFKA_OK;
    }
    member = id[0] ? NULL : member_of_instance(group, instance); /* an administrator names no id */
    enum kafka_error error = member ? KAFKA_OK : member_check(group, id, instance, &member);
    if (!error) {
        member_free(&group->members, member, KAFKA_UNKNOWN_MEMBER_ID);
        group_prepare(group);
    }
    return error;
}

void handle_leave_group(struct request *request, const struct leave_group_request *asked,
                        struct leave_group_response *answer)
{
    struct group *group;
    if ((answer->error = group_open(request, asked->group, ACL_READ, &group)))
        return;
    if (!asked->members)
        answer->error = leave(group, asked->member, NULL);
    POOL_ARRAY(&request->pool, answer->members, asked->members_count);
    for (size_t i = 0; asked->members && i < asked->members_count; i++) {
        const struct leaving_member *who = &asked->members[i];
        answer->members[i] =
            (struct left_member){who->id, who->instance, leave(group, who->id, who->instance)};
    }
    if (group)
        group_advance(group);
}
