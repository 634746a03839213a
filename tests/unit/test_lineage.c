/* SPDX-License-Identifier: Apache-2.0 */
/* after the others */

#include "../unit_test.h"
#include "base/layout/lineage.h"

static struct leat_lineage_stamp stamp(uint64_t starts, uint32_t random, uint64_t round)
{
    return (struct leat_lineage_stamp){starts << 32 | random, round};
}

static void a_lineage_contains_its_past_only(void **state)
{
    struct leat_lineage lineage = {0};
    (void)state;
    leat_lineage_add(&lineage, stamp(1, 7, 10));
    leat_lineage_add(&lineage, stamp(2, 7, 15));
    leat_lineage_add(&lineage, stamp(2, 7, 20));
    assert_true(leat_lineage_contains(&lineage, stamp(0, 0, 0)));
    assert_true(leat_lineage_contains(&lineage, stamp(1, 7, 10)));
    assert_true(leat_lineage_contains(&lineage, stamp(2, 7, 20)));
    assert_false(leat_lineage_contains(&lineage, stamp(1, 7, 11))); /* restored, then restarted */
    assert_false(leat_lineage_contains(&lineage, stamp(2, 7, 21))); /* a snapshot */
    assert_false(leat_lineage_contains(&lineage, stamp(2, 6, 15))); /* another second start */
    assert_false(leat_lineage_contains(&lineage, stamp(3, 7, 21))); /* a later start */
}

static void a_directory_that_never_ran_contains_no_stamp(void **state)
{
    struct leat_lineage lineage = {0};
    (void)state;
    assert_false(leat_lineage_contains(&lineage, stamp(1, 7, 1)));
}

static void what_is_older_than_all_entries_passes(void **state)
{
    struct leat_lineage lineage = {0};
    (void)state;
    for (uint64_t starts = 1; starts <= LEAT_LINEAGE_STAMPS + 1; starts++)
        leat_lineage_add(&lineage, stamp(starts, 7, 10 * starts));
    assert_true(leat_lineage_contains(&lineage, stamp(1, 6, 99)));
    assert_false(leat_lineage_contains(&lineage, stamp(2, 6, 0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lineage_contains_its_past_only),
        cmocka_unit_test(a_directory_that_never_ran_contains_no_stamp),
        cmocka_unit_test(what_is_older_than_all_entries_passes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
