/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's members, and their parked requests.
 */
#include "group/group.h"

void text_replace(char **text, const char *with)
{
    char *copy = memcpy(memory_take(strlen(with) + 1), with, strlen(with) + 1);
    free(*text);
    *text = copy;
}

void member_update(struct member *member, const struct member_row *row)
{
    struct pool pool = {0};
    member->row = *(struct member_row *)codec_copy(&member_row_layout, row, &pool);
    pool_release(&member->pool);
    member->pool = pool;
    member->heard_ms = kafka.now_ms;
}

struct member *member_new(struct member **list, const struct member_row *row)
{
    struct member *member = memory_take(sizeof(*member));
    member_update(member, row);
    DL_APPEND(*list, member);
    return member;
}

struct member *member_find(struct member *list, const char *id)
{
    while (list && !is_same(list->row.id, id))
        list = list->next;
    return list;
}

struct member *member_of_instance(const struct group *group, const char *instance)
{
    struct member *member = group->members;
    while (member && !is_same(member->row.instance, instance))
        member = member->next;
    return member;
}

enum kafka_error member_check(const struct group *group, const char *id, const char *instance,
                              struct member **ret_member)
{
    struct member *member = !group     ? NULL
                            : instance ? member_of_instance(group, instance)
                                       : member_find(group->members, id);
    if (!member)
        return KAFKA_UNKNOWN_MEMBER_ID;
    if (!is_same(member->row.id, id))
        return KAFKA_FENCED_INSTANCE_ID;
    *ret_member = member;
    return KAFKA_OK;
}

const struct blob *member_metadata(const struct member_row *row, const char *protocol)
{
    for (size_t i = 0; i < row->protocols_count; i++) {
        if (is_same(row->protocols[i].name, protocol))
            return &row->protocols[i].data;
    }
    return NULL;
}

void request_park(struct request *request, struct request **place)
{
    *place = request;
    request->parked = place;
}

struct request *request_unpark(struct request **place)
{
    struct request *request = *place;
    if (request)
        request->parked = NULL;
    *place = NULL;
    return request;
}

static bool request_is_answered(void *request)
{
    return !((struct request *)request)->parked;
}

void request_await_group(struct request *request)
{
    if (wait_for(request_is_answered, request, NEVER, &request->session->is_at_end))
        return;
    (void)request_unpark(request->parked);
    request->response = NULL;
}

void member_refuse(struct member *member, enum kafka_error error)
{
    struct request *request;
    if ((request = request_unpark(&member->joining)))
        ((struct join_group_response *)request->response)->error = error;
    if ((request = request_unpark(&member->syncing)))
        ((struct sync_group_response *)request->response)->error = error;
}

void member_free(struct member **list, struct member *member, enum kafka_error error)
{
    member_refuse(member, error);
    DL_DELETE(*list, member);
    pool_release(&member->pool);
    free(member);
}
