/* SPDX-License-Identifier: Apache-2.0
 *
 * Grants on groups. They have the form of Kafka's ACLs, so that each reads back as it was given.
 */
#include "state/change.h"

bool grant_covers(const struct group_grant *grant, const char *group)
{
    return grant->is_prefix ? strncmp(group, grant->name, strlen(grant->name)) == 0
                            : is_same(grant->name, group) || is_same(grant->name, ANY_NAME);
}

static bool grant_allows(const struct group_grant *grant, enum acl_operation operation)
{
    return grant->operation == (int8_t)operation || grant->operation == ACL_ALL ||
           operation == ACL_DESCRIBE;
}

bool state_grants(const struct state *state, const char *user, const char *group,
                  enum acl_operation operation)
{
    const char *const keys[] = {user, ANY_NAME};
    for (size_t k = 0; user && k < COUNT_OF(keys); k++) {
        const struct grants_row *row = table_find(state, TABLE_GRANTS, keys[k]);
        for (size_t i = 0; row && i < row->grants_count; i++) {
            if (grant_covers(&row->grants[i], group) && grant_allows(&row->grants[i], operation))
                return true;
        }
    }
    return false;
}

bool state_reserves(const struct state *state, const char *group)
{
    TABLE_EACH (state, TABLE_GRANTS, grants_row, row) {
        for (size_t i = 0; i < row->grants_count; i++) {
            const struct group_grant *grant = &row->grants[i];
            if (grant_allows(grant, ACL_READ) && !is_same(grant->name, ANY_NAME) &&
                grant_covers(grant, group))
                return true;
        }
    }
    return false;
}

static size_t grants_count(const struct state *state)
{
    size_t count = 0;
    TABLE_EACH (state, TABLE_GRANTS, grants_row, row)
        count += row->grants_count;
    return count;
}

enum kafka_error apply_grant(struct change *change, const struct grant_command *command)
{
    const struct grants_row *present = table_find(change->state, TABLE_GRANTS, command->user);
    size_t count = present ? present->grants_count : 0;
    struct grants_row row = {command->user, POOL_NEW(&change->pool, struct group_grant, count + 1),
                             0};
    for (size_t i = 0; i < count; i++) {
        const struct group_grant *grant = &present->grants[i];
        if (!is_same(grant->name, command->name) || grant->is_prefix != command->is_prefix ||
            grant->operation != command->operation)
            row.grants[row.grants_count++] = *grant;
    }
    if (!command->revokes)
        row.grants[row.grants_count++] =
            (struct group_grant){command->name, command->is_prefix, command->operation};
    if (row.grants_count > count && grants_count(change->state) >= GROUP_GRANTS_MAX)
        return KAFKA_POLICY_VIOLATION;
    if (row.grants_count > 0)
        table_put(change->state, TABLE_GRANTS, &row);
    else
        table_remove(change->state, TABLE_GRANTS, row.key);
    return KAFKA_OK;
}
