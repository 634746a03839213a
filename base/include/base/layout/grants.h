/* SPDX-License-Identifier: Apache-2.0
 *
 * All grants of a log. Its row holds four. From feature level 6 on, a title without a name holds
 * the further ones, which never include LEAT_ACCESS_ADMIN. Pure; any thread.
 * Tests: tests/system/security/test_grants.py.
 */
#ifndef LEAT_BASE_GRANTS_H
#define LEAT_BASE_GRANTS_H

#include "base/layout/label.h"

#define LEAT_GRANT_PARTS          8u
#define LEAT_FEATURE_LEVEL_GRANTS 6u

struct leat_grant_set {
    uint32_t count;
    struct leat_access parts[LEAT_GRANT_PARTS]; /* the row's comes first; all have its owner */
};

/* `title` is the log's, or NULL. */
struct leat_grant_set leat_grant_set_of(const struct leat_access *row,
                                        const struct leat_title_row *title);
/* The title with all parts but the first. */
struct leat_title_row leat_grant_set_title(const struct leat_grant_set *set, uint32_t log_id);
bool leat_grant_set_is_legal(const struct leat_grant_set *set);

/* As leat_access_verbs(). */
static inline unsigned leat_grant_set_verbs(const struct leat_grant_set *set, uint32_t uid,
                                            const uint32_t *groups, uint32_t group_count)
{
    unsigned verbs = 0;
    for (uint32_t i = 0; i < set->count; i++)
        verbs |= leat_access_verbs(&set->parts[i], uid, groups, group_count);
    return verbs;
}

#endif
