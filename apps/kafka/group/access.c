/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may use a group, and who becomes its owner (KF13). An operator or a grantee that stores the
 * offsets of a new group is its guest. The group then has no owner until an application uses it.
 */
#include "group/group.h"

#define ROOT_UID 0

static bool is_granted(const struct request *request, const char *name,
                       enum acl_operation operation)
{
    const struct gateway_connection *connection = request->session->connection;
    return connection && state_grants(&kafka.state, gateway_user_name(connection), name, operation);
}

static bool reads_a_topic_of(const struct request *request, const char *name)
{
    const struct offsets_row *row = table_find(&kafka.state, TABLE_OFFSETS, name);
    size_t live = 0;
    for (size_t i = 0; row && i < row->offsets_count; i++) {
        const struct partition *partition = partition_find(row->offsets[i].partition);
        if (partition && request_may(request, partition->log, LEAT_MAY_READ))
            return true;
        live += !partition_is_deleted(row->offsets[i].partition);
    }
    return live == 0;
}

bool group_allows(const struct request *request, const char *name, int64_t owner,
                  enum acl_operation operation)
{
    if (request_may_use(request, owner) || is_granted(request, name, operation) ||
        (operation == ACL_DESCRIBE && request_is_monitor(request)))
        return true;
    if (owner != NO_OWNER ||
        (operation == ACL_DELETE && table_find(&kafka.state, TABLE_GROUPS, name)))
        return false;
    return !state_reserves(&kafka.state, name) && reads_a_topic_of(request, name);
}

void group_claim(const struct request *request, struct group *group)
{
    if (group->uid == NO_OWNER)
        group->uid = is_granted(request, group->name, ACL_READ) ? ROOT_UID : request_uid(request);
}

struct outcome group_command(struct request *request, const char *name, enum command_kind kind,
                             const void *body)
{
    bool deletes = kind == COMMAND_DELETE_GROUP || kind == COMMAND_DELETE_OFFSETS;
    struct command_head head = request_command_head(request, kind);
    head.is_guest = head.is_operator ? !table_find(&kafka.state, TABLE_GROUPS, name)
                                     : is_granted(request, name, deletes ? ACL_DELETE : ACL_READ);
    return request_run_command(request, head, body);
}
