/* SPDX-License-Identifier: Apache-2.0
 *
 * See access.h. Tests: tests/unit/test_access.c.
 */
#include "base/layout/access.h"

static bool grant_is_legal(uint8_t grant, uint32_t id)
{
    unsigned who = grant & ~(unsigned)LEAT_ACCESS_VERBS, verbs = grant & LEAT_ACCESS_VERBS;
    switch (who) {
    case 0:
        return verbs == 0 && id == 0;
    case LEAT_ACCESS_USER:
        return true;
    case LEAT_ACCESS_GROUP:
        return (verbs & LEAT_ACCESS_ADMIN) == 0;
    case LEAT_ACCESS_EVERYONE:
        return (verbs & LEAT_ACCESS_ADMIN) == 0 && id == 0;
    default:
        return false;
    }
}

bool leat_access_is_legal(const struct leat_access *access)
{
    for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++) {
        if (!grant_is_legal(access->grants[i], access->ids[i]))
            return false;
    }
    return true;
}

bool leat_access_has_invoke(const struct leat_access *access)
{
    for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++) {
        if (leat_grant_is_invoke(access->grants[i]))
            return true;
    }
    return false;
}

static bool grant_is_for(uint8_t grant, uint32_t id, uint32_t uid, const uint32_t *groups,
                         uint32_t group_count)
{
    unsigned who = grant & ~(unsigned)LEAT_ACCESS_VERBS;
    if (who != LEAT_ACCESS_GROUP)
        return who == LEAT_ACCESS_EVERYONE || (who == LEAT_ACCESS_USER && id == uid);
    for (uint32_t i = 0; i < group_count; i++) {
        if (groups[i] == id)
            return true;
    }
    return false;
}

unsigned leat_access_verbs(const struct leat_access *access, uint32_t uid, const uint32_t *groups,
                           uint32_t group_count)
{
    unsigned verbs = uid == access->owner_uid ? LEAT_ACCESS_ADMIN : 0;
    for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++) {
        if (grant_is_for(access->grants[i], access->ids[i], uid, groups, group_count))
            verbs |= access->grants[i] & LEAT_ACCESS_VERBS;
    }
    if (verbs & LEAT_ACCESS_ADMIN)
        return LEAT_ACCESS_VERBS;
    return verbs & LEAT_ACCESS_APPEND ? verbs | LEAT_ACCESS_READ : verbs;
}
