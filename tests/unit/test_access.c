/* SPDX-License-Identifier: Apache-2.0 */

#include "../unit_test.h"
#include "base/layout/access.h"

#define OWNER 1000u
#define USER  1001u
#define GROUP 50u

static const uint32_t groups[] = {49, GROUP, 51};

static unsigned verbs_of(uint8_t grant, uint32_t id, uint32_t uid)
{
    const struct leat_access access = {OWNER, {0, grant}, {0, id}};
    assert_true(leat_access_is_legal(&access));
    return leat_access_verbs(&access, uid, groups, 3);
}

static void who_is_not_named_may_nothing(void **state)
{
    (void)state;
    const struct leat_access none = {.owner_uid = OWNER};
    assert_true(leat_access_is_legal(&none));
    assert_int_equal(leat_access_verbs(&none, OWNER, NULL, 0), LEAT_ACCESS_VERBS);
    assert_int_equal(leat_access_verbs(&none, USER, groups, 3), 0);
    assert_int_equal(leat_access_verbs(&none, 0, groups, 3), 0); /* an empty grant is no uid 0 */
    assert_int_equal(verbs_of(LEAT_ACCESS_USER | LEAT_ACCESS_READ, USER + 1, USER), 0);
    assert_int_equal(verbs_of(LEAT_ACCESS_USER | LEAT_ACCESS_READ, GROUP, USER), 0);
    assert_int_equal(verbs_of(LEAT_ACCESS_GROUP | LEAT_ACCESS_READ, USER, USER), 0);
}

static void grants_are_for_users_groups_and_everyone(void **state)
{
    (void)state;
    assert_int_equal(verbs_of(LEAT_ACCESS_USER | LEAT_ACCESS_TRIM, USER, USER), LEAT_ACCESS_TRIM);
    assert_int_equal(verbs_of(LEAT_ACCESS_GROUP | LEAT_ACCESS_READ, GROUP, USER), LEAT_ACCESS_READ);
    assert_int_equal(verbs_of(LEAT_ACCESS_EVERYONE | LEAT_ACCESS_READ, 0, USER), LEAT_ACCESS_READ);
    assert_int_equal(verbs_of(LEAT_ACCESS_USER | LEAT_ACCESS_APPEND, USER, USER),
                     LEAT_ACCESS_APPEND | LEAT_ACCESS_READ);
    assert_int_equal(verbs_of(LEAT_ACCESS_USER | LEAT_ACCESS_ADMIN, USER, USER), LEAT_ACCESS_VERBS);
}

static void several_grants_add_up(void **state)
{
    (void)state;
    const struct leat_access access = {OWNER,
                                       {LEAT_ACCESS_EVERYONE | LEAT_ACCESS_READ,
                                        LEAT_ACCESS_USER | LEAT_ACCESS_TRIM,
                                        LEAT_ACCESS_GROUP | LEAT_ACCESS_APPEND},
                                       {0, USER, GROUP}};
    assert_int_equal(leat_access_verbs(&access, USER, groups, 3),
                     LEAT_ACCESS_READ | LEAT_ACCESS_TRIM | LEAT_ACCESS_APPEND);
    assert_int_equal(leat_access_verbs(&access, USER, groups, 1),
                     LEAT_ACCESS_READ | LEAT_ACCESS_TRIM);
}

/* Every grant with an id and without, against the rule in words. */
static void what_makes_no_sense_is_not_legal(void **state)
{
    (void)state;
    for (unsigned grant = 0; grant < 256; grant++) {
        for (uint32_t id = 0; id < 2; id++) {
            const struct leat_access access = {OWNER, {(uint8_t)grant}, {id}};
            unsigned who = grant >> 4, verbs = grant & 15;
            bool is_legal = who == 0   ? verbs == 0 && id == 0
                            : who == 1 ? true
                            : who == 2 ? verbs < 8
                                       : who == 3 && verbs < 8 && id == 0;
            assert_int_equal(leat_access_has_invoke(&access), who != 0 && verbs == 0);
            assert_int_equal(leat_access_is_legal(&access), is_legal);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_not_named_may_nothing),
        cmocka_unit_test(grants_are_for_users_groups_and_everyone),
        cmocka_unit_test(several_grants_add_up),
        cmocka_unit_test(what_makes_no_sense_is_not_legal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
