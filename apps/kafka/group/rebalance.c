/* SPDX-License-Identifier: Apache-2.0
 *
 * The phases of a rebalance, and their timeouts.
 */
#include "group/group.h"

#define STORE_AGAIN_MS 1000

struct group_row group_row_of(const struct group *group, struct pool *pool)
{
    struct group_row row = {.key = group->name,
                            .uid = group->uid,
                            .generation = group->generation,
                            .type = group->type,
                            .protocol = group->protocol};
    const struct member *member;
    size_t count;
    DL_COUNT(group->members, member, count);
    POOL_ROOM(pool, row.members, count);
    DL_FOREACH (group->members, member)
        row.members[row.members_count++] = member->row;
    return row;
}

bool group_supports(const struct group *group, const char *protocol, const struct member *except)
{
    const struct member *member = group->members;
    while (member && (member == except || member_metadata(&member->row, protocol)))
        member = member->next;
    return !member;
}

const char *group_vote(const struct group *group)
{
    const char *names[MEMBER_PROTOCOLS_MAX];
    size_t votes[MEMBER_PROTOCOLS_MAX] = {0}, count = 0, best = 0;
    const struct member *member = group->members;
    for (size_t i = 0; member && i < member->row.protocols_count && count < MEMBER_PROTOCOLS_MAX;
         i++) {
        if (group_supports(group, member->row.protocols[i].name, NULL))
            names[count++] = member->row.protocols[i].name;
    }
    for (; member && count > 0; member = member->next) {
        size_t favourite = 0;
        for (size_t i = 1; i < count;
             i++) { /* a member's protocols are in the order of its liking */
            if (member_metadata(&member->row, names[i]) <
                member_metadata(&member->row, names[favourite]))
                favourite = i;
        }
        best = ++votes[favourite] > votes[best] ? favourite : best;
    }
    return count > 0 ? names[best] : "";
}

void group_answer_join(const struct group *group, const struct member *member,
                       struct request *request)
{
    struct join_group_response answer = {.generation = group->generation,
                                         .protocol = group->protocol,
                                         .leader = group->members->row.id,
                                         .member = member->row.id};
    struct group_row row =
        member == group->members ? group_row_of(group, &request->pool) : (struct group_row){0};
    POOL_ARRAY(&request->pool, answer.members, row.members_count);
    for (size_t i = 0; i < row.members_count; i++) {
        const struct blob *metadata = member_metadata(&row.members[i], group->protocol);
        answer.members[i] = (struct joined_member){row.members[i].id, row.members[i].instance,
                                                   metadata ? *metadata : (struct blob){0}};
    }
    memcpy(request->response, codec_copy(&join_group_response_layout, &answer, &request->pool),
           sizeof(answer));
}

static void phase_enter(struct group *group, enum group_phase phase)
{
    struct member *member;
    group->phase = phase;
    group->latest_ms = kafka.now_ms;
    DL_FOREACH (group->members, member) {
        group->latest_ms = MAX(group->latest_ms, kafka.now_ms + member->row.rebalance_ms);
        member->has_joined = member->has_synced = false;
    }
}

void group_prepare(struct group *group)
{
    struct member *member;
    if (group->phase == GROUP_PREPARING)
        return;
    group->earliest_ms =
        group->phase == GROUP_EMPTY ? kafka.now_ms + (int64_t)kafka.options.rebalance_delay_ms : 0;
    phase_enter(group, GROUP_PREPARING);
    DL_FOREACH (group->members, member)
        member_refuse(member, KAFKA_REBALANCE_IN_PROGRESS);
}

static void empty_store(struct group *group)
{
    struct pool pool = {0};
    const struct group_row row = group_row_of(group, &pool);
    command_start(command_head(COMMAND_GROUP), &row, NULL);
    pool_release(&pool);
    group->stored_ms = kafka.now_ms;
}

/* A static member that has not joined keeps its place until its session ends, but cannot lead.
 * False: only such members are left. */
static bool latecomers_drop(struct group *group)
{
    struct member *member, *next;
    DL_FOREACH_SAFE (group->members, member, next) {
        if (!member->has_joined && !member->row.instance)
            member_free(&group->members, member, KAFKA_UNKNOWN_MEMBER_ID);
    }
    DL_SEARCH_SCALAR(group->members, member, has_joined, true);
    if (member) {
        DL_DELETE(group->members, member);
        DL_PREPEND(group->members, member);
    }
    return member || !group->members;
}

void group_advance(struct group *group)
{
    struct member *member;
    DL_SEARCH_SCALAR(group->members, member, has_joined, false);
    bool is_complete = !member && !group->invited && kafka.now_ms >= group->earliest_ms;
    if (group->phase != GROUP_PREPARING ||
        (group->members && !is_complete && kafka.now_ms < group->latest_ms) ||
        !latecomers_drop(group))
        return;
    group->generation++;
    kafka.counters.rebalances++;
    text_replace(&group->protocol, group_vote(group));
    phase_enter(group, group->members ? GROUP_COMPLETING : GROUP_EMPTY);
    DL_FOREACH (group->members, member) {
        struct request *request = request_unpark(&member->joining);
        if (request) {
            member->heard_ms = kafka.now_ms;
            group_answer_join(group, member, request);
        }
    }
    if (!group->members)
        empty_store(group);
}

/* A member's session stands still while it waits for the group. */
static bool members_expire(struct member **list, bool needs_sync)
{
    struct member *member, *next;
    bool has_expired = false;
    DL_FOREACH_SAFE (*list, member, next) {
        if (member->joining || member->syncing) {
            member->heard_ms = kafka.now_ms;
        } else if (kafka.now_ms - member->heard_ms > member->row.session_ms ||
                   (needs_sync && !member->has_synced)) {
            member_free(list, member, KAFKA_UNKNOWN_MEMBER_ID);
            has_expired = true;
        }
    }
    return has_expired;
}

bool group_expire(struct group *group)
{
    (void)members_expire(&group->invited, false);
    if (members_expire(&group->members,
                       group->phase == GROUP_COMPLETING && kafka.now_ms > group->latest_ms))
        group_prepare(group);
    group_advance(group);
    if (group->phase != GROUP_EMPTY || group->invited ||
        kafka.now_ms - group->stored_ms < STORE_AGAIN_MS)
        return false;
    const struct group_row *row = table_find(&kafka.state, TABLE_GROUPS, group->name);
    if (!row || row->generation >= group->generation)
        return true;
    empty_store(group);
    return false;
}
