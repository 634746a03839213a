/* SPDX-License-Identifier: Apache-2.0
 *
 * See grants.h. Each setting of the title holds two grants. Its key has their six bits each, below
 * the setting's number, which keeps the keys apart. Its value has their ids.
 */
#include "base/layout/grants.h"

#define GRANT_BITS 6u
#define GRANT_MASK ((1u << GRANT_BITS) - 1)

_Static_assert((LEAT_GRANT_PARTS - 1) * LEAT_GRANTS_MAX == 2 * LEAT_TITLE_SETTINGS, "they fit");

struct leat_grant_set leat_grant_set_of(const struct leat_access *row,
                                        const struct leat_title_row *title)
{
    struct leat_grant_set set = {1, {*row}};
    if (!title || title->name[0] != 0)
        return set;
    for (unsigned i = 0; i < 2 * LEAT_TITLE_SETTINGS && title->keys[i / 2] != 0; i++) {
        set.count = 2 + i / LEAT_GRANTS_MAX;
        struct leat_access *part = &set.parts[set.count - 1];
        part->owner_uid = row->owner_uid;
        part->grants[i % LEAT_GRANTS_MAX] = title->keys[i / 2] >> i % 2 * GRANT_BITS & GRANT_MASK;
        part->ids[i % LEAT_GRANTS_MAX] = (uint32_t)(title->values[i / 2] >> i % 2 * 32);
    }
    return set;
}

struct leat_title_row leat_grant_set_title(const struct leat_grant_set *set, uint32_t log_id)
{
    struct leat_title_row title = {.log_id = log_id};
    for (unsigned i = 0; 1 + i / LEAT_GRANTS_MAX < set->count; i++) {
        const struct leat_access *part = &set->parts[1 + i / LEAT_GRANTS_MAX];
        unsigned grant = part->grants[i % LEAT_GRANTS_MAX];
        title.keys[i / 2] |=
            (uint16_t)((i / 2 + 1) << 2 * GRANT_BITS | grant << i % 2 * GRANT_BITS);
        title.values[i / 2] |= (uint64_t)part->ids[i % LEAT_GRANTS_MAX] << i % 2 * 32;
    }
    return title;
}

bool leat_grant_set_is_legal(const struct leat_grant_set *set)
{
    bool is_legal = true;
    for (uint32_t i = 0; i < set->count; i++) {
        is_legal &= leat_access_is_legal(&set->parts[i]);
        for (unsigned k = 0; i > 0 && k < LEAT_GRANTS_MAX; k++)
            is_legal &= !(set->parts[i].grants[k] & LEAT_ACCESS_ADMIN);
    }
    return is_legal;
}
