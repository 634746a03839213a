/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may do what with a log: its owner everything, others what the catalogue grants them. Pure.
 */
#ifndef LEAT_BASE_ACCESS_H
#define LEAT_BASE_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_GRANTS_MAX 4u

enum leat_access_verb {
    LEAT_ACCESS_READ = 1,
    LEAT_ACCESS_APPEND = 2, /* and read: who appends maps the log's arena */
    LEAT_ACCESS_TRIM = 4,
    LEAT_ACCESS_ADMIN = 8, /* everything the owner may; users only */
    LEAT_ACCESS_VERBS = 15,
};

enum leat_access_who {
    LEAT_ACCESS_USER = 1 << 4,
    LEAT_ACCESS_GROUP = 2 << 4,
    LEAT_ACCESS_EVERYONE = 3 << 4, /* whom the nodes let attach; its id is 0 */
};

/* Part of the catalogue's rows (base_frame.h). */
struct leat_access {
    uint32_t owner_uid;
    uint8_t grants[LEAT_GRANTS_MAX]; /* enum leat_access_who, leat_access_verb; 0: none */
    uint32_t ids[LEAT_GRANTS_MAX];   /* the grant's uid or gid */
};

/* From feature level 7 on, a grant may have no verb. It stands for LEAT_MAY_INVOKE, which only a
 * gateway honours. So code that does not know it, in an older program too, allows nothing. */
static inline bool leat_grant_is_invoke(uint8_t grant)
{
    return grant != 0 && (grant & LEAT_ACCESS_VERBS) == 0;
}

bool leat_access_has_invoke(const struct leat_access *access);

/* Of a row that was read, or is asked for. */
bool leat_access_is_legal(const struct leat_access *access);

/* What a user may do: enum leat_access_verb. `groups` may be few: who judges on another node's word
 * knows none. */
unsigned leat_access_verbs(const struct leat_access *access, uint32_t uid, const uint32_t *groups,
                           uint32_t group_count);

#endif
